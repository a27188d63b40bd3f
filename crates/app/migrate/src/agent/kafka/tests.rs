use crate::agent::{AgentFile, Sources, load, parse};
use anyhow::Result;

/// Loads a file with this name and text, and checks that the agent starts with it.
fn loaded(name: &str, text: &str) -> Result<AgentFile> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join(name);
    std::fs::write(&path, text).unwrap();
    let file = load(Sources { file: Some(&path), ..Sources::default() })?;
    agent::runtime::check(&file.config, agent::stage::reject_filters)?;
    Ok(file)
}

const COLLECTOR: &str = "
extensions: {oauth2client: {client_id: a, client_secret: b, token_url: 'http://127.0.0.1:9/token'}}
receivers:
  kafka:
    brokers: in:9092
    protocol_version: 2.0.0
    logs: {topics: [^app-.*], exclude_topics: [app-test], encoding: text}
    tls: {insecure: false}
    auth: {sasl: {username: u, password: 123, mechanism: SCRAM-SHA-512}}
  prometheus: {config: {scrape_configs: [{job_name: a}]}}
exporters:
  kafka:
    brokers: [out:9092]
    traces: {topic: spans, encoding: otlp_json}
    producer: {compression: zstd, max_message_bytes: 2000000}
    auth: {sasl: {mechanism: OAUTHBEARER, oauthbearer_token_source: oauth2client}}
    #more
service:
  pipelines:
    logs: {receivers: [kafka], exporters: [kafka]}
    traces: {receivers: [kafka], exporters: [kafka]}
    metrics: {receivers: [prometheus], exporters: [kafka]}
";

#[test]
fn the_collector_reads_the_signals_of_its_pipelines_and_writes_otlp() {
    let config = loaded("otel.yaml", COLLECTOR).unwrap().config;
    let consumer = config.receivers[0].kafka_consumer.as_ref().unwrap();
    assert_eq!((consumer.group_id.as_str(), consumer.initial_offset.as_str()), ("otel-collector", "latest"));
    assert_eq!(
        [&consumer.logs.topics[..], &consumer.metrics.topics, &consumer.traces.topics].concat(),
        ["^app-.*", "otlp_spans"]
    );
    let sasl = &consumer.authentication.sasl_config;
    assert_eq!((sasl.use_tls, sasl.password.reveal()), (true, "123"));
    let [client] = &config.clients[..] else { panic!("{:?}", config.clients) };
    let producer = client.kafka_producer.as_ref().unwrap();
    assert_eq!((producer.traces.topic.as_str(), producer.metrics.encoding.as_str()), ("spans", "otlp_proto"));
    assert!(
        !producer.authentication.sasl_config.use_tls && producer.authentication.sasl_config.oauth2.is_some()
    );
    assert_eq!(config.processors[0].r#type, "otlp", "scraped samples are converted");
}

#[test]
fn keys_that_choose_or_protect_are_refused_by_name() {
    for (old, new, named) in [
        ("#more", "topic_from_attribute: team", "topic_from_attribute"),
        ("#more", "include_metadata_keys: [team]", "team"),
        ("SCRAM-SHA-512}", "PLAIN}, kerberos: {realm: a}", "kerberos"),
        ("SCRAM-SHA-512", "AWS_MSK_IAM_OAUTHBEARER", "AWS_MSK_IAM_OAUTHBEARER"),
        ("encoding: text", "encoding: azure_resource_logs", "azure_resource_logs"),
    ] {
        let error = loaded("otel.yaml", &COLLECTOR.replace(old, new)).err().unwrap();
        assert!(format!("{error:#}").contains(named), "{error:#}");
    }
}

#[test]
fn alloy_reads_lines_and_otlp() {
    let text = r#"
loki.source.kafka "app" {
    brokers = ["a:9092"]
    topics  = ["app"]
    version = "2.2.1"
    authentication {
        type = "sasl"
        sasl_config {
            user     = "u"
            password = "p"
            use_tls  = true
            tls_config { server_name = "kafka" }
        }
    }
    forward_to = [loki.write.a.receiver]
}
loki.write "a" { endpoint { url = "http://a" } }
otelcol.receiver.kafka "in" {
    brokers = ["a:9092"]
    topic   = "spans"
    authentication {
        plaintext {
            username = "u"
            password = "p"
        }
    }
    output { traces = [otelcol.exporter.kafka.out.input] }
}
otelcol.exporter.kafka "out" {
    brokers = ["b:9092"]
    tls { server_name = "b" }
}
"#;
    let config = loaded("config.alloy", text).unwrap().config;
    let lines = config.scrape_configs[0].kafka.as_ref().unwrap();
    assert_eq!(
        (lines.group_id.as_str(), lines.authentication.tls_config.server_name.as_str()),
        ("loki.source.kafka", "kafka")
    );
    let consumer = config.receivers[0].kafka_consumer.as_ref().unwrap();
    assert_eq!(
        (
            consumer.logs.topics.len(),
            &consumer.traces.topics[0][..],
            &consumer.authentication.sasl_config.user[..]
        ),
        (0, "spans", "u")
    );
    let producer = config.clients.iter().find_map(|client| client.kafka_producer.as_ref()).unwrap();
    assert_eq!(
        (&producer.authentication.r#type[..], &producer.authentication.tls_config.server_name[..]),
        ("ssl", "b")
    );
    let of_azure = text.replace("use_tls  = true", "oauth_config { token_provider = \"azure\" }");
    assert!(format!("{:#}", loaded("config.alloy", &of_azure).err().unwrap()).contains("oauth_config"));
}

#[test]
fn promtail_keeps_its_keys() {
    let file = |more: &str| {
        let text = format!(
            "scrape_configs: [{{job_name: k, kafka: {{brokers: [a], topics: [b], version: 2.2.1, authentication: {{type: sasl, \
             sasl_config: {{user: u, password: p, use_tls: true, server_name: kafka, {more}}}}}}}}}]"
        );
        parse(&config::yaml::parse(&text).unwrap())
    };
    let config = file("").unwrap().config;
    assert_eq!(
        config.scrape_configs[0].kafka.as_ref().unwrap().authentication.sasl_config.server_name,
        "kafka"
    );
    assert!(file("use_tsl: true").is_err(), "a misspelt key must not leave the password unprotected");
}
