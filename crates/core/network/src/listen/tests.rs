use super::*;
use tokio::net::TcpStream;

/// The loopback addresses that this host has.
fn loopbacks() -> Vec<IpAddr> {
    let all = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
    all.into_iter().filter(|ip| std::net::UdpSocket::bind((*ip, 0)).is_ok()).collect()
}

#[tokio::test]
async fn an_address_without_a_host_accepts_both_families_and_names_peers_as_they_are() {
    let listener = tcp(":0").await.unwrap();
    let packets = udp(":0").await.unwrap();
    for ip in loopbacks() {
        let client = TcpStream::connect((ip, listener.local_addr().unwrap().port())).await.unwrap();
        assert_eq!(canonical(listener.accept().await.unwrap().1), client.local_addr().unwrap());

        let sender = UdpSocket::bind((ip, 0)).await.unwrap();
        sender.send_to(b"x", (ip, packets.local_addr().unwrap().port())).await.unwrap();
        assert_eq!(canonical(packets.recv_from(&mut [0]).await.unwrap().1), sender.local_addr().unwrap());
    }
}

#[tokio::test]
async fn a_port_that_is_taken_for_one_family_is_an_error() {
    for ip in loopbacks() {
        let taken = TcpListener::bind((ip, 0)).await.unwrap();
        let error = tcp(&address("", taken.local_addr().unwrap().port())).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse, "{ip}");

        let taken = UdpSocket::bind((ip, 0)).await.unwrap();
        let error = udp(&address("", taken.local_addr().unwrap().port())).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse, "{ip}");
    }
}

#[test]
fn only_a_plain_ipv6_address_gets_brackets() {
    let joined = ["", "host", "10.0.0.1", "fd00::1", "[::]"].map(|host| address(host, 80));
    assert_eq!(joined, [":80", "host:80", "10.0.0.1:80", "[fd00::1]:80", "[::]:80"]);
}
