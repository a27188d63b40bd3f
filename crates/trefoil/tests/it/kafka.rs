//! Agents and servers with Kafka between them, and librdkafka as another client.

pub mod broker;
mod files;
mod soak;

use crate::harness::{Agent, Server, free_ports, http_client, wait_for, wait_for_value};
use base::Clock;
use broker::Broker;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const COMPRESSIONS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
/// An unsigned JWT for the user `ann`, which the default validator of Kafka accepts.
const TOKEN: &str = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbm4iLCJleHAiOjQxMDI0NDQ4MDB9.";

/// The keys of a consumer of `broker` that misses a member soon, and `more`.
fn consumer(broker: &Broker, mut more: Value) -> Value {
    more["brokers"] = json!([broker.address()]);
    (more["session_timeout"], more["heartbeat_interval"]) = ("5s".into(), "300ms".into());
    more
}

/// Starts an agent with `config`, its outbox in its own directory, and a port for its metrics.
async fn start_agent(mut config: Value) -> Agent {
    let [port] = free_ports();
    config["server"] = json!({"http_listen_address": "127.0.0.1", "http_listen_port": port});
    config["disk_buffer"] = json!({"directory": "outbox"});
    Agent::listening(&config, port).await
}

async fn server_with(consumers: &[Value]) -> Server {
    let mut server = Server::with_limits("ingestion_rate: 0");
    server.add_config(&format!("kafka_consumers: {}\n", json!(consumers)));
    server.start().await;
    server
}

/// The sum of the values of an instant query.
async fn value(server: &Server, path: &str, query: &str) -> u64 {
    let data = server.get(path, &[("query", query)]).await;
    let values = data["result"].as_array().unwrap().iter().map(|series| series["value"][1].as_str().unwrap());
    values.map(|value| value.parse::<f64>().unwrap() as u64).sum()
}

async fn lines(server: &Server, selector: &str) -> u64 {
    value(server, "/loki/api/v1/query", &format!("sum(count_over_time({selector}[1h]))")).await
}

/// Sends `body` until it is taken.
async fn post(url: &str, content_type: &str, body: Vec<u8>) {
    static CLIENT: std::sync::LazyLock<reqwest::Client> = std::sync::LazyLock::new(|| {
        // Each test has a runtime of its own, with which its connections end.
        reqwest::Client::builder().pool_max_idle_per_host(0).build().unwrap()
    });
    let send = async || {
        let answer = CLIENT.post(url).header("content-type", content_type).body(body.clone()).send().await;
        answer.is_ok_and(|answer| answer.status().is_success())
    };
    wait_for(url, send).await;
}

async fn post_json(port: u16, path: &str, body: &Value) {
    post(&format!("http://127.0.0.1:{port}{path}"), "application/json", body.to_string().into()).await;
}

/// A push with `count` lines in each of eight streams.
fn push(job: &str, count: i64) -> Value {
    let start_ns = Clock::System.now_ns() - 1_000_000_000;
    let values: Vec<_> =
        (0..count).map(|at| json!([(start_ns + at).to_string(), format!("line {at}")])).collect();
    let stream = |at: i32| json!({"stream": {"job": job, "pod": at.to_string()}, "values": values});
    json!({"streams": (0..8).map(stream).collect::<Vec<_>>()})
}

/// Twenty traces of three spans, whose ids follow `first`.
fn spans(first: u64, start_ns: i64) -> Value {
    let span = |at: u64| {
        json!({"traceId": format!("{:032x}", first + at % 20 + 1), "spanId": format!("{:016x}", at + 1), "name": "get",
            "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": (start_ns + 1000).to_string()})
    };
    let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
    json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": (0..60).map(span).collect::<Vec<_>>()}]}]})
}

async fn stored_spans(server: &Server) -> u64 {
    let now = Clock::System.now_ns() / 1_000_000_000;
    let start = (now - 3600).to_string();
    let end = (now + 120).to_string();
    let request = http_client().get(format!("{}/tempo/api/metrics/query_range", server.url()));
    let request =
        request.query(&[("q", "{} | count_over_time()"), ("start", &start), ("end", &end), ("step", "60s")]);
    let text = request.send().await.unwrap().text().await.unwrap();
    let answer: Value = serde_json::from_str(&text).expect(&text);
    let samples = answer["series"][0]["samples"].as_array().into_iter().flatten();
    samples.map(|sample| sample["value"].as_f64().unwrap_or(0.0) as u64).sum()
}

/// Sends one sample of each of `series` series by remote write.
async fn post_samples(port: u16, series: usize, time_ms: i64) {
    let names: Vec<String> = (0..series).map(|at| at.to_string()).collect();
    let all = names.iter().map(|name| wire::series::Series {
        labels: vec![(&b"__name__"[..], &b"queue"[..]), (b"shard", name.as_bytes())],
        floats: vec![(time_ms, 1.0)],
        ..Default::default()
    });
    let request = wire::prometheus::encode::write_request(&all.collect::<Vec<_>>(), &[]);
    let body = snap::raw::Encoder::new().compress_vec(&request).unwrap();
    post(&format!("http://127.0.0.1:{port}/api/v1/write"), "application/x-protobuf", body).await;
}

async fn stored_samples(server: &Server) -> u64 {
    value(server, "/prometheus/api/v1/query", "sum(count_over_time(queue[1h]))").await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn all_signals_pass_in_each_encoding_and_compression() {
    let broker = Broker::mock().await;
    let [port] = free_ports();
    let encodings = ["", "loki_json", "otlp_proto", "otlp_json", "raw"];
    let clients = encodings.iter().zip(COMPRESSIONS).map(|(encoding, compression)| {
        let traces = if *encoding == "otlp_json" { json!({"topic": "json_spans", "encoding": encoding}) } else { json!({}) };
        json!({"name": compression, "batchwait": "50ms", "external_labels": {"via": compression}, "kafka_producer": {
            "brokers": [broker.address()], "compression": compression, "max_message_bytes": 4096, "traces": traces,
            "logs": {"topic": format!("logs-{compression}"), "encoding": encoding},
        }})
    });
    let _agent =
        start_agent(json!({"otlp": {"http_port": port}, "clients": clients.collect::<Vec<_>>()})).await;
    let now_ns = Clock::System.now_ns();
    post_json(port, "/loki/api/v1/push", &push("shop", 200)).await;
    post_json(port, "/v1/traces", &spans(0, now_ns)).await;
    post_samples(port, 50, now_ns / 1_000_000).await;
    for compression in COMPRESSIONS {
        let topic = format!("logs-{compression}");
        wait_for_value(&topic, 1600, async || broker.consume(&topic, "%s").matches("line ").count()).await;
    }
    wait_for_value("spans in JSON", 60, async || {
        broker.consume("json_spans", "%s").matches("traceId").count()
    })
    .await;
    let mut partitions: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for record in broker.consume("json_spans", "%p %s\n").lines() {
        for id in record.split("\"traceId\":\"").skip(1) {
            partitions.entry(id[..32].to_owned()).or_default().insert(record[..1].to_owned());
        }
    }
    assert!(partitions.values().all(|partitions| partitions.len() == 1), "a trace stays together");
    assert!(partitions.values().collect::<BTreeSet<_>>().len() > 1, "traces are spread");

    let topics = json!({"logs": {"topics": ["^logs-"]}, "metrics": {"topics": ["otlp_metrics"]}, "traces": {"topics": ["^.*_spans"]}});
    let server = server_with(&[consumer(&broker, topics)]).await;
    for via in &COMPRESSIONS[..4] {
        wait_for_value(via, 1600, async || lines(&server, &format!("{{job=\"shop\", via=\"{via}\"}}")).await)
            .await;
    }
    // Without their labels, equal lines of one time in one partition are one.
    let used: BTreeSet<char> = broker.consume("logs-zstd", "%p").chars().collect();
    wait_for_value("raw lines", 200 * used.len() as u64, async || {
        lines(&server, "{topic=\"logs-zstd\"}").await
    })
    .await;
    wait_for_value("spans, written five times", 60, async || stored_spans(&server).await).await;
    wait_for_value("samples, written five times", 50, async || stored_samples(&server).await).await;
    assert_eq!(server.metric("trefoil_kafka_broken_records_total", "").await, 0.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn records_that_are_read_twice_are_stored_once_and_broken_ones_are_kept_aside() {
    let broker = Broker::mock().await;
    for (partition, compression) in ["0", "1", "2", "3", "0"].into_iter().zip(COMPRESSIONS) {
        broker.produce(
            "raw",
            &["-p", partition, "-z", compression],
            "the same line\n".repeat(300).as_bytes(),
        );
    }
    let log =
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"without a time"}}]}]}]}"#;
    broker.produce(
        "json",
        &["-p", "2"],
        format!("{log}\n{log}\n{{\"resourceLogs\": [oops\n{log}\n").as_bytes(),
    );
    let reader = |group: &str, topic: &str, encoding: &str| {
        consumer(&broker, json!({"group_id": group, "logs": {"topics": [topic], "encoding": encoding}}))
    };
    let consumers =
        [("a", "raw", "raw"), ("b", "raw", "raw"), ("c", "json", "otlp_json"), ("d", "json", "otlp_json")];
    let server = server_with(&consumers.map(|(group, topic, encoding)| reader(group, topic, encoding))).await;
    wait_for_value("records", 2.0 * 1503.0, async || server.metric("trefoil_kafka_records_total", "").await)
        .await;
    assert_eq!(lines(&server, "{job=\"raw\"}").await, 1500);
    assert_eq!(lines(&server, "{service_name=~\".+\"} |= \"without a time\"").await, 3);
    assert_eq!(server.metric("trefoil_kafka_broken_records_total", "group=\"c\"").await, 1.0);
    let file = server.data().join("kafka-broken/c/json-2-2");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "{\"resourceLogs\": [oops");
    assert!(server.log_tail().contains(file.to_str().unwrap()), "{}", server.log_tail());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn a_partition_waits_until_its_broken_record_is_in_a_file() {
    let broker = Broker::mock().await;
    let server =
        server_with(&[consumer(&broker, json!({"logs": {"topics": ["app"], "encoding": "loki_json"}}))])
            .await;
    let folder = server.data().join("kafka-broken");
    std::fs::write(&folder, "a file stands where the folder belongs").unwrap();
    broker.produce("app", &["-p", "0"], format!("oops\n{}\n", push("shop", 1)).as_bytes());
    wait_for("failures", async || server.metric("trefoil_kafka_errors_total", "store").await > 1.0).await;
    assert_eq!(lines(&server, "{job=\"shop\"}").await, 0);
    std::fs::remove_file(&folder).unwrap();
    wait_for_value("lines", 8, async || lines(&server, "{job=\"shop\"}").await).await;
    assert_eq!(std::fs::read_to_string(folder.join("trefoil/app-0-0")).unwrap(), "oops");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn spans_of_jaeger_and_zipkin_are_read() {
    use wire::protobuf::{put_bytes, put_message, put_varint};
    let broker = Broker::mock().await;
    let now = Clock::System.now_ns() as u64 / 1_000_000_000;
    for id in [1, 2] {
        let mut span = Vec::new();
        put_bytes(&mut span, 1, &[id; 16]);
        put_bytes(&mut span, 2, &[id; 8]);
        put_bytes(&mut span, 3, b"get");
        put_message(&mut span, 6, |time| put_varint(time, 1, now));
        put_message(&mut span, 10, |process| put_bytes(process, 1, b"shop"));
        broker.produce("jaeger", &["-p", "0", "-D", "no such bytes"], &span);
        let id = format!("{:016x}", id + 2);
        let span =
            json!([{"traceId": id, "id": id, "name": "get", "timestamp": now * 1_000_000, "duration": 5}]);
        broker.produce("zipkin", &["-p", "0"], span.to_string().as_bytes());
    }
    let reader = |(topic, encoding)| {
        consumer(&broker, json!({"group_id": topic, "traces": {"topics": [topic], "encoding": encoding}}))
    };
    let server = server_with(&[("jaeger", "jaeger_proto"), ("zipkin", "zipkin_json")].map(reader)).await;
    wait_for_value("spans", 4, async || stored_spans(&server).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn the_nodes_of_a_cluster_share_a_topic_and_outlast_a_kill() {
    let broker = Broker::mock().await;
    let mut written = Vec::new();
    let mut produce = |round: &str| {
        for partition in ["0", "1", "2", "3"] {
            let texts: Vec<String> = (0..25).map(|at| format!("{round} {partition} {at}")).collect();
            broker.produce("app", &["-p", partition], texts.join("\n").as_bytes());
            written.extend(texts);
        }
        written.sort();
        written.clone()
    };
    let keys =
        json!({"tenant_id": "a", "labels": {"app": "shop"}, "logs": {"topics": ["app"], "encoding": "raw"}});
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes =
        ["a", "b", "c"].map(|name| Server::node(name, "all", bucket.path(), 0, &["bucket".to_owned()]));
    // The first records are there before the cluster can store them.
    produce("early");
    for node in &mut nodes {
        node.change_config(|config| {
            config["kafka_consumers"] = json!([consumer(&broker, keys.clone())]);
        });
        node.start().await;
    }
    nodes[0].wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    let stored = async |node: &Server| {
        let answer = node
            .get_as("a", "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&limit=1000")
            .await
            .ok()?;
        let rows = answer["data"]["result"]
            .as_array()?
            .iter()
            .flat_map(|stream| stream["values"].as_array().unwrap());
        let mut texts: Vec<String> = rows.map(|row| row[1].as_str().unwrap().to_owned()).collect();
        texts.sort();
        Some(texts)
    };
    for node in &nodes {
        let has_partitions = async || {
            let metrics = http_client()
                .get(format!("{}/metrics", node.url()))
                .send()
                .await
                .unwrap()
                .text()
                .await
                .unwrap();
            metrics
                .lines()
                .any(|line| line.starts_with("trefoil_kafka_partitions{") && line.ends_with(['1', '2']))
        };
        wait_for("a share of the partitions", has_partitions).await;
    }
    wait_for_value("lines", Some(produce("shared")), async || stored(&nodes[0]).await).await;
    produce("last");
    nodes[2].kill();
    wait_for_value("lines", Some(produce("left")), async || stored(&nodes[0]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn members_share_partitions_and_take_them_over() {
    let broker = Broker::mock().await;
    let produce = |text: &str| {
        for partition in ["0", "1", "2", "3"] {
            broker.produce("app", &["-p", partition], format!("{text}\n").repeat(50).as_bytes());
        }
    };
    let settings = [consumer(&broker, json!({"logs": {"topics": ["app"], "encoding": "raw"}}))];
    let count =
        async |server: &Server, text: &str| lines(server, &format!("{{job=\"app\"}} |= \"{text}\"")).await;
    produce("alone");
    let committed = async || [0, 1, 2, 3].map(|partition| broker.committed("app", partition));
    assert_eq!(committed().await, [-1; 4]);
    let first = server_with(&settings).await;
    wait_for_value("lines", 200, async || count(&first, "alone").await).await;
    wait_for_value("commits", [50; 4], committed).await;
    let mut second = server_with(&settings).await;
    for server in [&second, &first] {
        wait_for_value("partitions", 2.0, async || server.metric("trefoil_kafka_partitions{", "").await)
            .await;
    }
    produce("shared");
    wait_for_value("lines", (100, 100), async || {
        (count(&first, "shared").await, count(&second, "shared").await)
    })
    .await;
    assert_eq!(count(&second, "alone").await, 0, "the offsets were committed");
    second.terminate().await;
    produce("left");
    wait_for_value("lines", 200, async || count(&first, "left").await).await;
    assert_eq!(count(&first, "shared").await, 100);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn records_that_retention_has_removed_are_counted() {
    let broker = Broker::mock().await;
    let record = |at: usize| {
        let now_ns = Clock::System.now_ns() - 1_000_000_000;
        let values: Vec<_> = (0..5)
            .map(|row| json!([(now_ns + row).to_string(), format!("{at} {}", "x".repeat(10_000))]))
            .collect();
        format!("{}\n", json!({"streams": [{"stream": {"job": "app"}, "values": values}]}))
    };
    broker.produce("app", &["-p", "0"], record(0).as_bytes());
    let mut server =
        server_with(&[consumer(&broker, json!({"logs": {"topics": ["app"], "encoding": "loki_json"}}))])
            .await;
    wait_for_value("lines", 5, async || lines(&server, "{job=\"app\"}").await).await;
    server.terminate().await;
    // The mock cluster keeps 5 MB of a partition.
    broker.produce("app", &["-p", "0"], (1..=140).map(record).collect::<String>().as_bytes());
    let kept = broker.consume("app", "x").len() as u64;
    assert!(kept < 140);
    server.start().await;
    wait_for_value("lines", 5 + kept * 5, async || lines(&server, "{job=\"app\"}").await).await;
    assert_eq!(server.metric("trefoil_kafka_lost_records_total", "").await as u64, 140 - kept);
    assert_eq!(server.metric("trefoil_kafka_lost_rows_total", "").await as u64, (140 - kept) * 5);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn a_rate_limit_holds_records_back_for_their_tenant() {
    let broker = Broker::mock().await;
    let text: String = (0..300).map(|at| format!("{at} {}\n", "x".repeat(1000))).collect();
    broker.produce("app", &["-p", "0", "-H", "X-Scope-OrgID=shop"], text.as_bytes());
    broker.produce("app", &["-p", "1"], b"of nobody\n");
    let mut server = Server::new("");
    let settings = consumer(&broker, json!({"logs": {"topics": ["app"], "encoding": "raw"}}));
    server.add_config(&format!("auth_enabled: true\nkafka_consumers: [{settings}]\n"));
    let limits = ["per_stream_rate_limit=100KB", "per_stream_rate_limit_burst=100KB"];
    server.flags = limits.map(|limit| format!("--set=limits_config.{limit}")).to_vec();
    server.start().await;
    wait_for_value("records", 300.0, async || server.metric("trefoil_kafka_records_total", "").await).await;
    broker.produce("app", &["-p", "0", "-H", "X-Scope-OrgID=shop"], text.as_bytes());
    wait_for_value("records", 600.0, async || server.metric("trefoil_kafka_records_total", "").await).await;
    assert!(server.metric("trefoil_kafka_errors_total", "store").await > 0.0);
    assert_eq!(server.metric("trefoil_kafka_broken_records_total", "").await, 1.0);
    let request =
        http_client().get(format!("{}/loki/api/v1/query", server.url())).header("X-Scope-OrgID", "shop");
    let answer = request.query(&[("query", "sum(count_over_time({job=\"app\"}[1h]))")]).send().await.unwrap();
    let answer = answer.text().await.unwrap();
    assert!(answer.contains(",\"600\"]"), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn too_many_streams_do_not_stop_a_partition() {
    let broker = Broker::mock().await;
    let mut server = Server::with_limits("max_global_streams_per_user: 8");
    let settings = consumer(&broker, json!({"logs": {"topics": ["app"], "encoding": "loki_json"}}));
    server.add_config(&format!("kafka_consumers: [{settings}]\n"));
    let records =
        [("shop", 1), ("accident", 2), ("shop", 3)].map(|(job, count)| push(job, count).to_string());
    broker.produce("app", &["-p", "0"], records.join("\n").as_bytes());
    server.start().await;
    wait_for_value("records", 3.0, async || server.metric("trefoil_kafka_records_total", "").await).await;
    let refused = server.metric("trefoil_kafka_refused_rows_total", "").await as u64;
    assert!(refused > 0);
    assert_eq!(lines(&server, "{job=~\".+\"}").await + refused, 48);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn an_agent_reads_as_promtail_and_as_the_collector() {
    let broker = Broker::mock().await;
    broker.produce("app", &["-K", ":"], "web:level=warn\n".repeat(100).as_bytes());
    broker.produce("text", &[], "plain\n".repeat(100).as_bytes());
    broker.produce("spans", &[], spans(0, Clock::System.now_ns()).to_string().as_bytes());
    let server = server_with(&[]).await;
    let topics = json!({"labels": {"service.name": "text"}, "logs": {"topics": ["text"], "encoding": "text"},
        "traces": {"topics": ["spans"], "encoding": "otlp_json"}});
    let _agent = start_agent(json!({
        "clients": [{"name": "server", "url": server.url(), "batchwait": "50ms"}],
        "receivers": [{"name": "topics", "kafka_consumer": consumer(&broker, topics), "send_to": ["server"]}],
        "scrape_configs": [{
            "job_name": "app",
            "kafka": {"brokers": [broker.address()], "topics": ["app"], "labels": {"job": "app"}, "version": "2.2.1"},
            "relabel_configs": [{"source_labels": ["__meta_kafka_topic", "__meta_kafka_message_key"], "target_label": "from"}],
            "pipeline_stages": [{"logfmt": {"mapping": {"level": ""}}}, {"labels": {"level": ""}}],
        }],
    }))
    .await;
    wait_for_value("lines", 100, async || {
        lines(&server, "{job=\"app\", from=\"app;web\", level=\"warn\"}").await
    })
    .await;
    wait_for_value("logs", 100, async || lines(&server, "{service_name=\"text\"}").await).await;
    wait_for_value("spans", 60, async || stored_spans(&server).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Apache Kafka"]
async fn brokers_get_credentials_over_tls() {
    let mut broker = Broker::apache_kafka(1, &["otlp_logs"]);
    broker.use_listener("SECURE");
    check_each_mechanism(&broker).await;
    broker.use_listener("MUTUAL");
    check_client_certificate_and_oauth(&broker).await;
}

async fn check_each_mechanism(broker: &Broker) {
    let file =
        |name: &str| format!("{}/../../tests/fixtures/certificates/{name}", env!("CARGO_MANIFEST_DIR"));
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] {
        let secret = if mechanism == "OAUTHBEARER" { TOKEN } else { "secret" };
        let keys = |password: &str, ca_file: &str| json!({"type": "sasl", "sasl_config": {"mechanism": mechanism, "user": "ann", "password": password, "use_tls": true, "ca_file": ca_file}});
        let [port] = free_ports();
        let authority = file("authority.pem");
        let producer = json!({"brokers": [broker.address()], "authentication": keys(secret, &authority)});
        let _agent = start_agent(json!({"otlp": {"http_port": port}, "clients": [{"batchwait": "50ms", "kafka_producer": producer}]})).await;
        post_json(port, "/loki/api/v1/push", &push(mechanism, 1)).await;
        let readers = [
            (mechanism, secret, authority.as_str()),
            ("wrong", "guess", &authority),
            ("distrustful", secret, ""),
        ];
        let readers = readers.map(|(group, password, ca)| {
            consumer(broker, json!({"group_id": group, "authentication": keys(password, ca)}))
        });
        let server = server_with(&readers).await;
        wait_for_value(mechanism, 8, async || lines(&server, &format!("{{job=\"{mechanism}\"}}")).await)
            .await;
        for group in ["wrong", "distrustful"] {
            wait_for(group, async || server.metric("trefoil_kafka_errors_total", group).await > 0.0).await;
            assert_eq!(server.metric("trefoil_kafka_records_total", group).await, 0.0);
        }
        assert!(!server.log_tail().contains("guess"));
    }
}

async fn check_client_certificate_and_oauth(broker: &Broker) {
    let file =
        |name: &str| format!("{}/../../tests/fixtures/certificates/{name}", env!("CARGO_MANIFEST_DIR"));
    let authority = file("authority.pem");
    let issuer = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let token_url = format!("http://{}/token", issuer.local_addr().unwrap());
    let issue =
        async || axum::Json(json!({"access_token": TOKEN, "token_type": "Bearer", "expires_in": 3600}));
    tokio::spawn(async move { axum::serve(issuer, axum::Router::new().fallback(issue)).await });
    let keys = |tls: Value| {
        let oauth2 = json!({"client_id": "a", "client_secret": "b", "token_url": token_url});
        json!({"type": "sasl", "tls_config": tls, "sasl_config": {"use_tls": true, "oauth2": oauth2}})
    };
    let known =
        keys(json!({"ca_file": authority, "cert_file": file("client.pem"), "key_file": file("client.key")}));
    let [port] = free_ports();
    let producer = json!({"brokers": [broker.address()], "authentication": known});
    let clients = json!([{"batchwait": "50ms", "kafka_producer": producer}]);
    let _agent = start_agent(json!({"otlp": {"http_port": port}, "clients": clients})).await;
    post_json(port, "/loki/api/v1/push", &push("shop", 1)).await;
    let readers = [("known", known), ("stranger", keys(json!({"ca_file": authority})))];
    let readers =
        readers.map(|(group, keys)| consumer(broker, json!({"group_id": group, "authentication": keys})));
    let server = server_with(&readers).await;
    wait_for_value("lines", 8, async || lines(&server, "{job=\"shop\"}").await).await;
    wait_for("failures", async || server.metric("trefoil_kafka_errors_total", "stranger").await > 0.0).await;
    assert_eq!(server.metric("trefoil_kafka_records_total", "stranger").await, 0.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs three nodes of Apache Kafka"]
async fn a_partition_without_a_leader_waits_while_the_others_go_on() {
    let mut broker = Broker::apache_kafka(3, &[]);
    // Node 3 has the only replica of partition 0.
    broker.execute("create app 3,1,2,1");
    for partition in ["0", "1", "2", "3"] {
        broker.produce("app", &["-p", partition], "early\n".repeat(10).as_bytes());
    }
    // Kafka creates the topic of group offsets only while all nodes are up.
    broker.execute("create __consumer_offsets 12");
    broker.execute("kill 3");
    let [port] = free_ports();
    let producer = json!({"brokers": [broker.address()], "logs": {"topic": "app"}});
    let agent = start_agent(
        json!({"otlp": {"http_port": port}, "clients": [{"batchwait": "50ms", "kafka_producer": producer}]}),
    )
    .await;
    let server =
        server_with(&[consumer(&broker, json!({"logs": {"topics": ["app"], "encoding": "raw"}}))]).await;
    wait_for_value("lines of the other partitions", 30, async || lines(&server, "{job=\"app\"}").await).await;
    wait_for_value("partitions without a leader", 1.0, async || {
        server.metric("trefoil_kafka_partitions_without_leader", "").await
    })
    .await;
    for job in ["a", "b", "c"] {
        post_json(port, "/loki/api/v1/push", &push(job, 10)).await;
    }
    wait_for("the agent's failure", async || agent.log().contains("partition 0 of topic app has no leader"))
        .await;
    broker.execute("start 3");
    wait_for_value("all lines", 280, async || lines(&server, "{job=~\".+\"}").await).await;
    // The partitions get other leaders.
    for change in ["0 1", "1 2", "2 1", "3 2"] {
        broker.execute(&format!("move app {change}"));
    }
    post_json(port, "/loki/api/v1/push", &push("d", 10)).await;
    wait_for_value("later lines", 360, async || lines(&server, "{job=~\".+\"}").await).await;
    assert_eq!(server.metric("trefoil_kafka_partitions_without_leader", "").await, 0.0);
}
