use super::*;
use tokio::net::TcpListener;

/// An answer with records for `hosts`, whose names share the suffix of the question.
fn answer(question: &[u8], flags: u16, hosts: &[&str]) -> Vec<u8> {
    let mut message = question.to_vec();
    message[2..4].copy_from_slice(&(0x8180 | flags).to_be_bytes());
    message[6..8].copy_from_slice(&(hosts.len() as u16).to_be_bytes());
    for (at, host) in hosts.iter().enumerate() {
        message.extend([0xc0, 12]); // the name of the question
        message.extend([0, 33, 0, 1, 0, 0, 0, 60]);
        let target = [&[host.len() as u8], host.as_bytes(), &[0xc0, 12]].concat();
        message.extend((6 + target.len() as u16).to_be_bytes());
        message.extend([0, 1, 0, 1]);
        message.extend((7946 + at as u16).to_be_bytes());
        message.extend(target);
    }
    message
}

#[test]
fn reads_targets_with_compressed_names() {
    let question = question(7, "_gossip._tcp.logs").unwrap();
    let found = targets(7, &answer(&question, 0, &["a", "bc"])).unwrap();
    let target = |host: &str, port| Target { host: format!("{host}._gossip._tcp.logs"), port };
    assert_eq!(found, [target("a", 7946), target("bc", 7947)]);
    assert_eq!(targets(7, &answer(&question, 3, &[])), Some(Vec::new()), "unknown name");
    assert_eq!(targets(7, &answer(&question, 2, &[])), None, "failure of the server");
    assert_eq!(targets(8, &answer(&question, 0, &["a"])), None, "answer to another question");
}

#[test]
fn damaged_answers_are_refused() {
    let whole = answer(&question(7, "a.b").unwrap(), 0, &["x", "y"]);
    for length in 0..whole.len() {
        assert_eq!(targets(7, &whole[..length]), None, "{length} bytes");
    }
    let mut endless = whole;
    let at = endless.len() - 1;
    endless[at] = at as u8 - 1; // a name that continues with itself
    assert_eq!(targets(7, &endless), None);
}

#[test]
fn reads_the_configuration_of_the_system() {
    let text =
        "# comment\nnameserver 10.0.0.10\nsearch logs.svc.cluster.local svc.cluster.local\noptions ndots:5\n";
    let resolver = Resolver::parse(text);
    assert_eq!(resolver.servers, ["10.0.0.10:53".parse().unwrap()]);
    assert_eq!(
        resolver.full_names("_gossip._tcp.trefoil"),
        [
            "_gossip._tcp.trefoil.logs.svc.cluster.local",
            "_gossip._tcp.trefoil.svc.cluster.local",
            "_gossip._tcp.trefoil"
        ]
    );
    assert_eq!(resolver.full_names("a.b."), ["a.b"]);
}

#[tokio::test]
async fn long_answers_come_over_tcp() {
    let tcp = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = tcp.local_addr().unwrap();
    let udp = UdpSocket::bind(server).await.unwrap();
    tokio::spawn(async move {
        let mut question = vec![0; 512];
        let (length, client) = udp.recv_from(&mut question).await.unwrap();
        question.truncate(length);
        udp.send_to(&answer(&question, 0x0200, &[]), client).await.unwrap();
        let (mut stream, _) = tcp.accept().await.unwrap();
        let mut again = vec![0; usize::from(stream.read_u16().await.unwrap())];
        stream.read_exact(&mut again).await.unwrap();
        let long = answer(&again, 0, &["a"; 40]);
        stream.write_u16(long.len() as u16).await.unwrap();
        stream.write_all(&long).await.unwrap();
    });
    let resolver = Resolver { servers: vec![server], search: Vec::new(), dots: 1 };
    assert_eq!(resolver.lookup("members.logs").await.unwrap().len(), 40);
}
