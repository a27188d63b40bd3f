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
