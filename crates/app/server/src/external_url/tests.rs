use super::*;

#[test]
fn links_use_the_address_of_sign_in_unless_the_ruler_has_one() {
    let mut config = Config::for_tests();
    config.server.http_path_prefix = "/obs".to_owned();
    config.trefoil.sign_in.external_url = "https://example.org/obs/".to_owned();
    assert_eq!(external_url(&config), "https://example.org/obs");
    config.ruler.external_url = "https://grafana.example.org".to_owned();
    assert_eq!(external_url(&config), "https://grafana.example.org");
}

#[test]
fn the_address_of_the_port_follows_its_tls() {
    let mut config = Config::for_tests();
    (config.server.http_listen_address, config.server.http_listen_port) = ("::1".to_owned(), 3200);
    assert_eq!(external_url(&config), "http://[::1]:3200");
    config.server.http_tls_config.cert_file = "server.pem".to_owned();
    assert_eq!([external_url(&config), local_url(&config)], ["https://[::1]:3200"; 2]);
}
