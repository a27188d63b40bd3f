use super::*;

#[test]
fn files_are_known_by_their_keys() {
    let kind = |text: &str| FileKind::of(&config::yaml::parse(text).unwrap()).to_string();
    for (text, name) in [
        ("{server: {http_listen_port: 1}}", "a configuration of Trefoil"),
        ("{schema_config: {}}", "a configuration of Loki"),
        (
            "{scrape_configs: [{job_name: a, pipeline_stages: []}]}",
            "a configuration of the agent or Promtail",
        ),
        ("{scrape_configs: [{job_name: a}]}", "a configuration of Prometheus"),
        ("{receivers: {}, service: {pipelines: {}}}", "a configuration of the OpenTelemetry Collector"),
        ("{overrides: {a: {max_line_size: 1}}}", "a runtime file"),
        ("{mimir: {}}", "values for the Helm chart mimir-distributed"),
        ("{groups: []}", "a file of rules"),
        ("{apiVersion: 1, groups: []}", "a file of Grafana's alerting"),
        ("{title: a, panels: []}", "a dashboard"),
        ("{dashboard: {panels: []}, overwrite: true}", "a dashboard"),
        ("{apiVersion: dashboard.grafana.app/v2, kind: Dashboard, spec: {elements: {}}}", "a dashboard"),
        ("{services: {loki: {image: a}}}", "a file of Docker Compose"),
        ("{config: {clients: []}}", "values for the Helm chart promtail"),
        ("{cluster: {name: a}, destinations: {}}", "values for the Helm chart k8s-monitoring"),
        ("{basic_auth_users: {a: b}}", "the file of --web.config.file"),
        ("{something: {else: 1}}", "no configuration"),
    ] {
        assert!(kind(text).starts_with(name), "{text}: {}", kind(text));
    }
    assert_eq!(FileKind::of(&Value::Null), FileKind::Server(Product::Trefoil));
}
