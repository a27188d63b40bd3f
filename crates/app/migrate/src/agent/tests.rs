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

/// Reads a file with the top-level `keys` and one `stage`, with variables replaced, and returns the stage.
fn expanded_stage(keys: &str, stage: &str) -> Value {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("promtail.yaml");
    std::fs::write(&path, format!("{keys}\nscrape_configs: [{{pipeline_stages: [{stage}]}}]")).unwrap();
    assert_eq!(Collector::at(&path, true).unwrap(), Some(Collector::Agent));
    let translated = translate(&path, true, AlloyEnvironment::default()).unwrap();
    translated.settings["scrape_configs"][0]["pipeline_stages"][0].clone()
}

#[test]
fn backslashes_that_were_doubled_for_promtail_are_halved() {
    for (keys, written, expected) in [
        ("", r"'password=(\\S+)'", r"password=(\S+)"),
        ("", r#""n=(\\\\d+)""#, r"n=(\d+)"),
        ("", r"'^\\[\d+\\]\\\\'", r"^\[\d+\]\\"),
        ("", r#""a\\"b""#, "a\"b"),
        ("disk_buffer: {directory: /d}", r"'password=(\\S+)'", r"password=(\S+)"),
    ] {
        let stage = expanded_stage(keys, &format!("{{regex: {{expression: {written}}}}}"));
        assert_eq!(stage["regex"]["expression"], expected, "{written}");
    }
}

#[test]
fn backslashes_that_were_not_doubled_for_promtail_stay() {
    for (keys, stage) in [
        ("", r"{regex: {expression: '\d+\.\S'}}"),
        ("", r#"{regex: {expression: "\\d+"}}"#),
        ("", r#"{regex: {expression: "\\bword\\b"}}"#),
        ("", r#"{regex: {expression: '"(?:[^"\\]|\\.)*"'}}"#),
        ("", r#"{match: {selector: '{a="b"} |~ "\\d+"'}}"#),
        ("disk_buffer: {directory: /d}", r"{replace: {expression: '(\\n|C:\\Windows)'}}"),
        ("positions: {take_over: [/d]}", r"{replace: {expression: '(\\n)'}}"),
    ] {
        assert_eq!(expanded_stage(keys, stage), config::yaml::parse(stage).unwrap(), "{stage}");
    }
}

#[test]
fn credentials_keep_their_backslashes() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("promtail.yaml");
    let text = r#"
clients:
  - {url: a, basic_auth: {username: 'corp\\ann', password: "a\\nb"}, headers: {X-Key: 'a\\b'}}
  - {url: b, bearer_token: 'a\/b\\c'}
scrape_configs: [{relabel_configs: [{regex: '\\d+'}]}]
"#;
    std::fs::write(&path, text).unwrap();
    let settings = translate(&path, true, AlloyEnvironment::default()).unwrap().settings;
    assert_eq!(settings["clients"], config::yaml::parse(text).unwrap()["clients"]);
    assert_eq!(settings["scrape_configs"][0]["relabel_configs"][0]["regex"], r"\d+");
}

#[test]
fn names_of_groups_and_of_template_variables_stay() {
    let path = std::env::var("PATH").unwrap();
    for (written, expected) in [
        ("{{ $v := .job }}{{ $v }}", "{{ $v := .job }}{{ $v }}"),
        ("v-$zone $$zone $1 ${NOWHERE:-$zone}", "v-$zone $zone $1 $zone"),
        ("$NOWHERE${nowhere}", ""),
        ("$PATH", path.as_str()),
    ] {
        let stage = expanded_stage("", &format!("{{template: {{template: '{written}'}}}}"));
        assert_eq!(stage["template"]["template"], expected, "{written}");
    }
}

#[test]
fn a_key_that_changes_no_setting_does_not_stay_used() {
    let file = json!({"server": {"http_listen_port": 9080, "grpc_listen_port": 9095}});
    let mut claimed = ["server.http_listen_port", "server.grpc_listen_port"]
        .map(|key| (key.to_owned(), crate::KeyEffect::Used))
        .to_vec();
    crate::verdicts::verify_agent(&file, &mut claimed);
    assert!(
        matches!(claimed[..], [(_, crate::KeyEffect::Used), (_, crate::KeyEffect::Ignored(_))]),
        "{claimed:?}"
    );
}
