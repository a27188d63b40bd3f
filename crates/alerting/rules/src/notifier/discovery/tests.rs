use super::*;
use config::alerting::RelabelConfig;
use config::discovery::StaticTargetsConfig;

async fn urls(discovery: &Discovery) -> Vec<String> {
    let found = discovery.find().await.unwrap();
    found.iter().map(|url| format!("{url} {:?}", url.user)).collect()
}

#[tokio::test]
async fn addresses_of_prometheus_settings() {
    let relabeling = RelabelConfig {
        source_labels: vec!["__address__".to_owned()],
        regex: "old.*".to_owned(),
        action: "drop".to_owned(),
        ..RelabelConfig::default()
    };
    let config = AlertmanagerTargetConfig {
        path_prefix: "/am/".to_owned(),
        static_configs: vec![StaticTargetsConfig {
            targets: vec!["a:9093".to_owned(), "old:9093".to_owned()],
            ..StaticTargetsConfig::default()
        }],
        relabel_configs: vec![relabeling],
        ..AlertmanagerTargetConfig::default()
    };
    let discovery = Discovery::new(&config).unwrap();
    let found = discovery.watch().unwrap().unwrap().targets();
    let urls: Vec<_> = discovery.urls(&found).iter().map(|url| format!("{url} {:?}", url.user)).collect();
    assert_eq!(urls, ["http://a:9093/am/api/v2/alerts None"]);
    assert_eq!(discovery.refresh_interval(), None);
}

#[tokio::test]
async fn urls_of_loki_and_mimir() {
    let parse = |url: &str| {
        let config = RulerConfig { alertmanager_url: url.to_owned(), ..RulerConfig::default() };
        from_urls(&config)
            .map(|groups| groups.into_iter().map(|(_, discovery)| discovery).collect::<Vec<_>>())
    };
    let groups = parse("http://me:p%40ss@am:9093/alertmanager, https://other").unwrap();
    assert_eq!(
        urls(&groups[0]).await,
        ["http://am:9093/alertmanager/api/v2/alerts Some((\"me\", \"p@ss\"))"]
    );
    assert_eq!(urls(&groups[1]).await, ["https://other/api/v2/alerts None"]);
    let groups = parse("dnssrv+http://_http._tcp.am/x,dns+http://am:9093").unwrap();
    assert_eq!(groups[0].source, Some(Source::Service("_http._tcp.am".to_owned())));
    assert_eq!(groups[1].source, Some(Source::Host("am".to_owned(), 9093)));
    assert!(groups[1].refresh_interval().is_some());
    assert!(parse("").unwrap().is_empty());
    for url in ["am:9093", "ftp://am", "http://", "dnsx+http://am"] {
        assert!(parse(url).is_err(), "{url}");
    }
}

#[tokio::test]
async fn a_password_is_decoded_once_and_keeps_a_percent_sign_that_begins_no_escape() {
    for (written, password) in
        [("100%", "100%"), ("a%zz", "a%zz"), ("a%4", "a%4"), ("%ä", "%ä"), ("a%25b", "a%b"), ("%2540", "%40")]
    {
        let discovery =
            from_url(&format!("http://me:{written}@127.0.0.1:9"), &RulerConfig::default()).unwrap();
        let expected = format!("http://127.0.0.1:9/api/v2/alerts {:?}", Some(("me", password)));
        assert_eq!(urls(&discovery).await, [expected]);
    }
}
