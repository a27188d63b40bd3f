use super::*;
use simple_dns::ResourceRecord;
use simple_dns::rdata::SRV;

/// Answer of a DNS server to `query`, with an SRV record for each host.
fn answer(query: &[u8], hosts: &[(&str, u16)]) -> Vec<u8> {
    let query = Packet::parse(query).unwrap();
    let mut packet = Packet::new_reply(query.id());
    for (host, port) in hosts {
        let service = SRV { priority: 1, weight: 1, port: *port, target: Name::new(host).unwrap() };
        let name = query.questions[0].qname.clone();
        packet.answers.push(ResourceRecord::new(name, CLASS::IN, 30, RData::SRV(service)));
    }
    packet.build_bytes_vec().unwrap()
}

#[tokio::test]
async fn service_records_are_asked_for() {
    let server = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = server.local_addr().unwrap();
    tokio::spawn(async move {
        let mut query = vec![0; 512];
        let (length, client) = server.recv_from(&mut query).await.unwrap();
        let hosts = [("b.example.org", 9093), ("a.example.org", 9094)];
        server.send_to(&answer(&query[..length], &hosts), client).await.unwrap();
    });
    let records = ask(address, "_http._tcp.alertmanager.example.org", RecordKind::Service).await.unwrap();
    let service = |host: &str, port| Record::Service(host.to_owned(), port);
    assert_eq!(records, [service("a.example.org.", 9094), service("b.example.org.", 9093)]);
}

#[tokio::test]
async fn a_name_that_cannot_be_looked_up_may_exist() {
    let server = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let resolver = ResolverConfig {
        servers: vec![server.local_addr().unwrap()],
        domains: vec!["example.org".to_owned()],
    };
    tokio::spawn(async move {
        let mut query = vec![0; 512];
        loop {
            let (length, client) = server.recv_from(&mut query).await.unwrap();
            let query = Packet::parse(&query[..length]).unwrap();
            let mut answer = Packet::new_reply(query.id());
            *answer.rcode_mut() = match query.questions[0].qname.to_string().as_str() {
                "broken" => RCODE::ServerFailure,
                _ => RCODE::NameError,
            };
            server.send_to(&answer.build_bytes_vec().unwrap(), client).await.unwrap();
        }
    });
    assert_eq!(resolver.records("unknown", RecordKind::Ipv4).await.unwrap(), []);
    let error = resolver.records("broken", RecordKind::Ipv4).await.unwrap_err().to_string();
    assert!(error.contains("does not resolve broken"), "{error}");
}

#[test]
fn servers_and_search_domains() {
    let text = "# comment\nsearch monitoring.svc.cluster.local cluster.local\nnameserver 10.0.0.10\nnameserver bad\noptions ndots:5\n";
    let config = ResolverConfig::parse(text);
    assert_eq!(config.servers, ["10.0.0.10:53".parse().unwrap()]);
    assert_eq!(config.full_names("a.b"), ["a.b", "a.b.monitoring.svc.cluster.local", "a.b.cluster.local"]);
    assert_eq!(config.full_names("a.b."), ["a.b"]);
    assert!(parse_answer(b"no packet").is_err());
}
