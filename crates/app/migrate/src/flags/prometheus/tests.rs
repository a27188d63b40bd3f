use super::*;

#[test]
fn flags_of_unit_files() {
    let expected = |flag: &str, value: &str| {
        let settings = settings(flag, value)?;
        Some(settings.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" "))
    };
    for (flag, value, settings) in [
        (
            "web.listen-address",
            "0.0.0.0:9091",
            "server.http_listen_address=0.0.0.0 server.http_listen_port=9091",
        ),
        ("web.listen-address", ":9090", "server.http_listen_address= server.http_listen_port=9090"),
        ("web.listen-address", "[::1]:9090", "server.http_listen_address=::1 server.http_listen_port=9090"),
        ("web.external-url", "http://a/", "ruler.external_url=http://a/"),
        (
            "web.external-url",
            "http://a/prom/",
            "ruler.external_url=http://a/prom/ server.http_path_prefix=/prom",
        ),
        ("web.route-prefix", "/", "server.http_path_prefix="),
        (
            "storage.tsdb.path",
            "/var/lib/prometheus/",
            "common.path_prefix=/var/lib/prometheus/trefoil ruler.prefer_promql=true",
        ),
        ("storage.tsdb.retention.time", "30d", "limits_config.compactor_blocks_retention_period=30d"),
        ("storage.tsdb.retention.size", "50GB", "compactor.blocks_retention_size=50GB"),
        ("web.enable-lifecycle", "true", "trefoil.enable_lifecycle=true"),
        ("web.enable-otlp-receiver", "true", "prometheus_receiver=otlp-receiver"),
        ("no-web.enable-otlp-receiver", "true", ""),
        ("enable-feature", "remote-write-receiver", "prometheus_receiver=remote-write-receiver"),
        ("web.console.templates", "/etc/prometheus/consoles", ""),
        ("storage.tsdb.wal-compression", "true", ""),
        ("enable-feature", "exemplar-storage,native-histograms", "global.scrape_native_histograms=true"),
    ] {
        assert_eq!(expected(flag, value).as_deref(), Some(settings), "{flag}");
    }
    assert_eq!(settings("ingester.wal-dir", "x"), None);
}

#[test]
fn only_flags_of_prometheus_are_shown() {
    let args = "run -config.file=a.yml --web.enable-lifecycle --storage.tsdb.path /data -s3.url=s3://id:key@eu/b \
                --common.storage.azure.account-key=k --set a.b=c --enable-feature=x";
    let shown = shown("/data/trefoil", args.split_whitespace().map(str::to_owned));
    let shown: Vec<_> = shown.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let expected = [
        "config.file=a.yml",
        "enable-feature=x",
        "storage.tsdb.max-block-duration=2h",
        "storage.tsdb.min-block-duration=2h",
        "storage.tsdb.path=/data",
        "web.enable-admin-api=false",
        "web.enable-lifecycle=true",
    ];
    assert_eq!(shown, expected);
}
