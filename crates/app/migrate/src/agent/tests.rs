use super::*;
use crate::KeyEffect;

fn parsed(yaml: &str) -> AgentFile {
    parse(&config::yaml::parse(yaml).unwrap()).unwrap()
}

#[test]
fn files_of_promtail_are_read() {
    let file = parsed(
        "
server: {http_listen_port: 9080, grpc_listen_port: 0}
positions: {filename: /tmp/positions.yaml}
clients:
  - url: http://loki:3100/loki/api/v1/push
    backoff_config: {max_retries: 5}
    external_labels: {zone: 1}
scrape_configs:
  - job_name: system
    pipeline_stages:
    static_configs:
      - targets: [localhost]
        labels: {job: varlogs, __path__: /var/log/*.log}
  - job_name: syslog
    syslog: {listen_address: '0.0.0.0:1514', tls_config: {cert_file: a, key_file: b, ca_file: c}}
",
    );
    assert_eq!(file.config.clients[0].external_labels.0["zone"], "1");
    assert_eq!(file.config.scrape_configs[0].static_configs[0].labels.0["__path__"], "/var/log/*.log");
    let syslog = file.config.scrape_configs[1].syslog.as_ref().unwrap();
    assert_eq!(syslog.tls_config.client_ca_file, "c", "clients must not get in without a certificate");
    let effect =
        |key: &str| file.effects.iter().find(|(path, _)| path == key).map(|(_, effect)| effect.clone());
    assert!(matches!(effect("server.grpc_listen_port"), Some(KeyEffect::NotNeeded(_))));
    assert!(matches!(effect("clients.backoff_config.max_retries"), Some(KeyEffect::NotNeeded(_))));
    assert_eq!(effect("clients.url"), Some(KeyEffect::Used));
}

#[test]
fn missing_sources_and_misspelt_keys_stop_the_start() {
    let file = json!({"clients": [{"url": "a", "tenantid": "b"}], "scrape_configs": [{"gelf": {"listen_address": "a"}}]});
    let error = parse(&file).err().unwrap().to_string();
    assert!(error.contains("clients.tenantid") && error.contains("scrape_configs.gelf"), "{error}");
}
