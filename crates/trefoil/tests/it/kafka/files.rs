//! Files of Alloy and of the Collector, from a topic through another one to a server.

use super::*;

/// Starts an agent with the file of another program, whose name says which.
fn spawn_agent_with_file(name: &str, text: &str) -> Agent {
    let mut agent =
        Agent::with_args(&[&format!("-config.file={name}"), "--data=data", "--set=server.disable=true"]);
    std::fs::write(agent.dir().join(name), text).unwrap();
    agent.spawn();
    agent
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn the_collector_writes_what_alloy_reads() {
    let broker = Broker::mock().await;
    let address = broker.address();
    let [port] = free_ports();
    let server = server_with(&[]).await;
    let url = server.url();
    let now_ns = Clock::System.now_ns();
    broker.produce("text", &[], b"card=4711\ncard=4712\n");
    broker.produce("app", &[], "level=warn\n".repeat(3).as_bytes());
    let collector = format!(
        r#"
receivers:
  otlp: {{protocols: {{http: {{endpoint: "127.0.0.1:{port}"}}}}}}
  kafka: {{brokers: ["{address}"], initial_offset: earliest, logs: {{topics: [text], encoding: text}}}}
processors:
  transform: {{log_statements: ['replace_pattern(log.body, "[0-9]+", "hidden")']}}
exporters:
  kafka:
    brokers: ["{address}"]
    traces: {{topic: spans, encoding: otlp_json}}
    producer: {{compression: zstd}}
service:
  pipelines:
    logs: {{receivers: [kafka], processors: [transform], exporters: [kafka]}}
    metrics: {{receivers: [otlp], exporters: [kafka]}}
    traces: {{receivers: [otlp], exporters: [kafka]}}
"#
    );
    let _collector = spawn_agent_with_file("otel.yaml", &collector);
    post_json(port, "/v1/traces", &spans(0, now_ns)).await;
    let gauge = json!({"name": "queue", "gauge": {"dataPoints": [{"timeUnixNano": now_ns.to_string(), "asInt": "1"}]}});
    post_json(port, "/v1/metrics", &json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [gauge]}]}]}))
        .await;
    for (topic, text, count) in
        [("spans", "traceId", 60), ("otlp_logs", "card=hidden", 2), ("otlp_metrics", "queue", 1)]
    {
        wait_for_value(topic, count, async || broker.consume(topic, "%s").matches(text).count()).await;
    }

    let alloy = format!(
        r#"
loki.source.kafka "app" {{
    brokers                = ["{address}"]
    topics                 = ["app"]
    labels                 = {{job = "app"}}
    use_incoming_timestamp = true
    relabel_rules          = loki.relabel.topic.rules
    forward_to             = [loki.write.server.receiver]
}}
loki.relabel "topic" {{
    forward_to = []
    rule {{
        source_labels = ["__meta_kafka_topic"]
        target_label  = "from"
    }}
}}
loki.write "server" {{ endpoint {{ url = "{url}/loki/api/v1/push" }} }}
otelcol.receiver.kafka "topics" {{
    brokers        = ["{address}"]
    group_id       = "alloy"
    initial_offset = "earliest"
    traces {{
        topic    = "spans"
        encoding = "otlp_json"
    }}
    output {{
        logs    = [otelcol.exporter.otlphttp.server.input]
        metrics = [otelcol.exporter.otlphttp.server.input]
        traces  = [otelcol.exporter.otlphttp.server.input, otelcol.exporter.kafka.copy.input]
    }}
}}
otelcol.exporter.otlphttp "server" {{ client {{ endpoint = "{url}" }} }}
otelcol.exporter.kafka "copy" {{
    brokers = ["{address}"]
    traces {{
        topic    = "copy"
        encoding = "otlp_json"
    }}
}}
"#
    );
    let _alloy = spawn_agent_with_file("config.alloy", &alloy);
    wait_for_value("lines", 3, async || lines(&server, "{job=\"app\", from=\"app\"}").await).await;
    wait_for_value("logs", 2, async || lines(&server, "{service_name=~\".+\"} |= \"card=hidden\"").await)
        .await;
    wait_for_value("samples", 1, async || stored_samples(&server).await).await;
    wait_for_value("spans", 60, async || stored_spans(&server).await).await;
    wait_for_value("copies", 60, async || broker.consume("copy", "%s").matches("traceId").count()).await;
}
