use super::*;
use crate::server::{Sources, load};

const PROMETHEUS: &str = "
global:
  scrape_interval: 15s
  evaluation_interval: 30s
  external_labels: {monitor: example, shard: 1}
alerting:
  alertmanagers:
    - static_configs:
      - targets: ['localhost:9093']
rule_files:
  - rules/*.yml
  - missing.yml
scrape_config_files: [jobs.yml]
scrape_configs:
  - job_name: prometheus
    scrape_interval: 5s
    static_configs:
      - targets: ['localhost:9090']
        labels: {port: 9090, is_main: true}
  - job_name: node
    basic_auth: {username: me, password_file: secret}
    static_configs:
    file_sd_configs: [{files: [targets.json]}]
    relabel_configs:
      - {target_label: a, replacement: 5}
";

fn load_text(text: &str) -> Result<config::Config> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("prometheus.yml");
    std::fs::write(&path, text).unwrap();
    let jobs = "scrape_configs: [{job_name: other, file_sd_configs: [{files: [x.yml]}]}]";
    std::fs::write(directory.path().join("jobs.yml"), jobs).unwrap();
    let loaded = load(Sources { file: Some(&path), ..Sources::default() })?;
    scrape::Scraper::check(&loaded.config.global, &loaded.config.scrape_configs)?;
    forward::check(&loaded.config.global, &loaded.config.remote_write)?;
    let text = serde_json::to_string(&loaded.config)?.replace(&*directory.path().to_string_lossy(), "DIR");
    Ok(serde_json::from_str(&text)?)
}

#[test]
fn a_file_of_prometheus_is_read_as_it_is() {
    let config = load_text(PROMETHEUS).unwrap();
    assert_eq!((config.server.http_listen_port, config.server.otlp_grpc_port), (9090, 0));
    assert_eq!(config.common.path_prefix, "data/trefoil");
    assert_eq!(config.ruler.evaluation_interval.to_string(), "30s");
    let labels: Vec<_> =
        config.ruler.external_labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(labels, ["monitor=example", "shard=1"]);
    assert_eq!(config.rule_files, ["DIR/rules/*.yml", "DIR/[m]issing.yml"]);
    assert_eq!(config.alerting.alertmanagers[0].static_configs[0].targets, ["localhost:9093"]);
    let names: Vec<_> = config.scrape_configs.iter().map(|job| job.job_name.as_str()).collect();
    assert_eq!(names, ["prometheus", "node", "other"]);
    let labels = &config.scrape_configs[0].static_configs[0].labels;
    assert_eq!((labels["port"].as_str(), labels["is_main"].as_str()), ("9090", "true"));
    let node = &config.scrape_configs[1];
    assert_eq!(*node.basic_auth.password_file, "DIR/secret");
    assert_eq!(node.file_sd_configs[0].files, ["DIR/targets.json"]);
    assert_eq!(node.relabel_configs[0].replacement, "5");
    assert_eq!(config.scrape_configs[2].file_sd_configs[0].files, ["DIR/x.yml"]);
    let shown = prometheus_form(&config).unwrap();
    assert_eq!(shown["rule_files"], json!(["DIR/rules/*.yml", "DIR/missing.yml"]));
    let alertmanagers = json!([{"static_configs": [{"targets": ["localhost:9093"]}]}]);
    assert_eq!(shown["alerting"]["alertmanagers"], alertmanagers);
}

#[test]
fn faults_are_named() {
    for (text, error) in [
        (
            "scrape_configs: [{job_name: a, openstack_sd_configs: [{region: x}]}]",
            "scrape_configs[0].openstack_sd_configs: Trefoil does not discover targets in openstack",
        ),
        (
            "scrape_configs: [{job_name: a}, {job_name: a}]",
            "found multiple scrape configs with job name \"a\"",
        ),
        ("scrape_configs: [{job_name: a, scrape_intervall: 5s}]", "scrape_intervall"),
        (
            "scrape_configs: [{job_name: a, relabel_configs: [{action: rename}]}]",
            "unknown relabel action \"rename\"",
        ),
        (
            "scrape_configs: [{job_name: a, scrape_interval: 5s, scrape_timeout: 6s}]",
            "scrape_timeout (6s) is greater",
        ),
        ("remote_write: [{url: 'http://a', azuread: {certificate: {}}}]", "certificate"),
        ("remote_write: [{url: 'http://a', sigv4: {}, basic_auth: {username: u}}]", "at most one of sigv4"),
    ] {
        let found = format!("{:#}", load_text(text).unwrap_err());
        assert!(found.contains(error), "{found}");
    }
}

#[test]
fn a_section_of_trefoil_in_a_file_of_prometheus_changes_only_its_settings() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("prometheus.yml");
    let load_with = |sections: &str, set: &[&str]| {
        let jobs = "global: {evaluation_interval: 15s}\nrule_files: [rules.yml]";
        std::fs::write(&path, format!("{jobs}\n{sections}")).unwrap();
        let set: Vec<String> = set.iter().map(|pair| (*pair).to_owned()).collect();
        let product = Some(product::Product::Prometheus);
        load(Sources { file: Some(&path), product, set: &set, ..Sources::default() })
    };
    for (sections, pair) in [
        (
            "limits_config: {downsampling: [{after: 2d, interval: 5m}]}",
            r#"limits_config.downsampling=[{"after": "2d", "interval": "5m"}]"#,
        ),
        ("limits_config: {query_timeout: 5m}", "limits_config.query_timeout=5m"),
        ("trefoil: {dashboards_directory: files}", "trefoil.dashboards_directory=files"),
        ("trefoil: {token_file: tokens}", "trefoil.token_file=tokens"),
        ("server: {otlp_grpc_port: 4317}", "server.otlp_grpc_port=4317"),
        ("auth_enabled: true", "auth_enabled=true"),
    ] {
        let loaded = load_with(sections, &[]).unwrap();
        assert_eq!(loaded.config, load_with("", &[pair]).unwrap().config, "{sections}");
        assert_eq!((loaded.config.server.http_listen_port, loaded.warnings.len()), (9090, 0), "{sections}");
    }
    assert_eq!(load_with("server: {http_listen_prot: 1}", &[]).unwrap().warnings.len(), 1);
    for sections in ["trefoil: {require_tokn: true}", "trefoil: {require_token: }", "limits_confg: {a: 1}"] {
        assert!(load_with(sections, &[]).is_err(), "{sections}");
    }
}
