//! OTLP metrics arrive whole: different senders stay apart, and a counter's first increase counts.

use crate::harness::{Random, Server, http_client, now_ns, wait_for_value};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

const MINUTE_MS: i64 = 60_000;
const DELTA: u8 = 1;
const CUMULATIVE: u8 = 2;

type Pairs = Vec<(&'static str, String)>;

fn attributes<T: AsRef<str>>(pairs: &[(&str, T)]) -> Value {
    pairs.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value.as_ref()}})).collect()
}

fn point(attributes: Value, (start_ms, time_ms): (i64, i64), value: u64) -> Value {
    json!({
        "attributes": attributes, "startTimeUnixNano": format!("{start_ms}000000"), "timeUnixNano": format!("{time_ms}000000"),
        "asInt": value, "count": value, "sum": value, "zeroCount": value, "bucketCounts": [0, value], "explicitBounds": [1],
    })
}

fn metric(name: &str, kind: &str, temporality: u8, points: &[Value]) -> Value {
    json!({"name": name, kind: {"aggregationTemporality": temporality, "isMonotonic": true, "dataPoints": points}})
}

fn resource(attributes: Value, metrics: &[Value]) -> Value {
    json!({"resource": {"attributes": attributes}, "scopeMetrics": [{"metrics": metrics}]})
}

/// Returns the body of the response.
async fn export(server: &Server, resources: &[Value]) -> String {
    let request = http_client().post(format!("{}/otlp/v1/metrics", server.url()));
    let request = request.header("content-type", "application/json");
    let answer = request.body(json!({"resourceMetrics": resources}).to_string()).send().await.unwrap();
    let status = answer.status();
    let text = answer.text().await.unwrap();
    assert_eq!(status, 200, "{text}");
    text
}

async fn value(server: &Server, query: &str, at_ms: i64) -> f64 {
    let time = (at_ms as f64 / 1e3).to_string();
    let answer = server.get("/api/v1/query", &[("query", query), ("time", &time)]).await;
    answer["result"][0]["value"][1].as_str().unwrap_or_else(|| panic!("{query}: {answer}")).parse().unwrap()
}

async fn started(mut server: Server) -> (Server, i64) {
    server.start().await;
    (server, now_ns() / 1_000_000)
}

/// Each of `keys` or none, with one of few values, so that many results differ in one attribute only.
fn some_of(random: &mut Random, keys: &[&'static str]) -> Pairs {
    let values = ["a".to_owned(), "b".to_owned(), "я".repeat(3000) + "a", "я".repeat(3000) + "b"];
    let mut pairs = Pairs::new();
    for key in keys {
        if random.below(keys.len() as u64) == 0 {
            pairs.push((key, values[random.index(values.len())].clone()));
        }
    }
    pairs
}

/// Generates requests, and knows what the server must have made of them.
#[derive(Default)]
struct Senders {
    /// The values of each series, by resource, metric and attributes.
    series: BTreeMap<(Pairs, &'static str, Pairs), Vec<u64>>,
    point_count: u64,
}

impl Senders {
    const METRICS: [(&str, &str, u8); 6] = [
        ("load", "gauge", 0),
        ("заказы", "sum", CUMULATIVE),
        ("ошибки", "sum", CUMULATIVE),
        ("заказы.size", "histogram", CUMULATIVE),
        ("ответы.size", "histogram", CUMULATIVE),
        ("rows", "sum", DELTA),
    ];

    /// A resource with its metrics, and the number of its points that cannot be stored.
    fn resource(&mut self, random: &mut Random, from_ms: i64) -> (Value, u64) {
        let keys = [
            "host.name",
            "process.pid",
            "container.id",
            "k8s.pod.name",
            "deployment.environment",
            "db.table",
            "узел",
        ];
        let mut sender = some_of(random, &keys);
        sender.push(("service.name", "shop".to_owned()));
        let mut metrics = Vec::new();
        let mut invalid_count = 0;
        for _ in 0..=random.below(8) {
            let (name, kind, temporality) = Self::METRICS[random.index(Self::METRICS.len())];
            let own = some_of(random, &["route", "заказ", "товар", "заказ.id", "товар.id", "-", "job"]);
            // Each point has its own time, so that merged series do not show as rejected duplicates.
            self.point_count += 1;
            let time_ms = from_ms + 10 * self.point_count as i64;
            let mut valid = point(attributes(&own), (time_ms - 5, time_ms), self.point_count);
            valid["exemplars"] =
                json!([{"traceId": "no id", "asInt": 1, "timeUnixNano": valid["timeUnixNano"]}]);
            let values = self.series.entry((sender.clone(), name, own)).or_default();
            let earlier = values.last().copied().filter(|_| temporality == DELTA);
            values.push(earlier.unwrap_or(0) + self.point_count);
            metrics.push(metric(name, kind, temporality, &vec![valid; 1 + random.index(2)]));
            if random.below(5) == 0 {
                let many = Value::from_iter(
                    (0..300).map(|at| json!({"key": format!("k{at}"), "value": {"intValue": 1}})),
                );
                let faults = [(attributes(&[("", "a")]), CUMULATIVE), (many, CUMULATIVE), (json!([]), 0)];
                let (own, temporality) = faults[random.index(faults.len())].clone();
                metrics.push(metric("invalid", "sum", temporality, &[point(own, (time_ms - 5, time_ms), 1)]));
                invalid_count += 1;
            }
        }
        random.shuffle(&mut sender);
        (resource(attributes(&sender), &metrics), invalid_count)
    }
}

#[tokio::test]
async fn each_point_is_found_apart_from_the_others_or_counted_as_dropped() {
    let (server, now_ms) = started(Server::with_defaults()).await;
    let mut random = Random(124);
    let mut senders = Senders::default();
    let mut dropped = 0;
    for _ in 0..40 {
        let generated = (0..=random.below(4)).map(|_| senders.resource(&mut random, now_ms - MINUTE_MS));
        let (resources, invalid_counts): (Vec<_>, Vec<_>) = generated.unzip();
        for _attempt in 0..=random.below(2) {
            export(&server, &resources).await;
            dropped += invalid_counts.iter().sum::<u64>();
        }
    }
    let query = r#"{job="shop", __name__!~"target_info|.*_count|.*_bucket"}[1h]"#;
    let answer = server.get("/api/v1/query", &[("query", query)]).await;
    let values = |series: &Value| {
        let samples = series["values"].as_array().unwrap().iter();
        let mut values: Vec<u64> =
            samples.map(|sample| sample[1].as_str().unwrap().parse().unwrap()).collect();
        // The server adds zeros, and repeats a sum of deltas after a pause.
        values.retain(|value| *value > 0);
        values.dedup();
        values
    };
    let mut found: Vec<_> = answer["result"].as_array().unwrap().iter().map(values).collect();
    let mut sent: Vec<_> = senders.series.into_values().collect();
    found.sort();
    sent.sort();
    assert_eq!(found, sent);
    assert_eq!(server.metric("cortex_discarded_samples_total", "").await, dropped as f64);
}

/// An export of a process whose counters have one start time, as in Go's SDK. Each status has a counter and two histograms.
fn process(host: &str, times_ms: (i64, i64), counts: &[(&str, u64)]) -> [Value; 1] {
    let points =
        counts.iter().map(|(status, count)| point(attributes(&[("status", status)]), times_ms, *count));
    let points: Vec<_> = points.collect();
    let kinds = [("requests", "sum"), ("classic", "histogram"), ("native", "exponentialHistogram")];
    let metrics = kinds.map(|(name, kind)| metric(name, kind, CUMULATIVE, &points));
    [resource(attributes(&[("service.name", "web"), ("host.name", host)]), &metrics)]
}

/// The increase of the last ten minutes, which must be the same in all three metrics of [`process`].
async fn increase(server: &Server, matchers: &str, at_ms: i64) -> f64 {
    let of = |name: &str| format!("sum(increase({name}{{{matchers}}}[10m] anchored))");
    let counter = value(server, &of("requests_total"), at_ms).await;
    for query in [of("classic_count"), of("classic_bucket"), format!("histogram_count({})", of("native"))] {
        assert_eq!(value(server, &query, at_ms).await, counter, "{query}");
    }
    counter
}

#[tokio::test]
async fn the_first_errors_of_a_new_counter_count_and_the_past_of_an_old_one_does_not() {
    let (mut server, now_ms) = started(Server::with_defaults()).await;
    let day_ago_ms = now_ms - 1440 * MINUTE_MS;
    let at = |minute: i64| now_ms - (9 - minute) * MINUTE_MS;
    for minute in 0..8 {
        if minute == 5 {
            server.kill();
            server.start().await;
        }
        let old = (day_ago_ms, at(minute));
        let requests = 1_000_000 + minute as u64;
        let with_errors = [("200", requests), ("500", 5)];
        export(&server, &process("young", (at(0) - 20_000, at(minute)), &[("500", 3)])).await;
        export(&server, &process("old", old, &with_errors[..if minute < 3 { 1 } else { 2 }])).await;
        // A Collector renames an attribute's value.
        export(&server, &process("renamed", old, &[(if minute < 3 { "200" } else { "ok" }, requests)])).await;
        // A Collector splits the exports, and the part with the errors is lost or goes to another node for a while.
        let is_whole = minute == 0 || minute > 3;
        export(&server, &process("split", old, &with_errors[..if is_whole { 2 } else { 1 }])).await;
    }
    for (matchers, expected) in [
        (r#"host_name="young""#, 3.0),
        (r#"host_name="old", status="500""#, 5.0),
        (r#"host_name="old", status="200""#, 7.0),
        (r#"host_name="renamed""#, 6.0),
        (r#"host_name="split", status="500""#, 0.0),
    ] {
        assert_eq!(increase(&server, matchers, now_ms).await, expected, "{matchers}");
    }
    let rate = value(&server, r#"rate(requests_total{host_name="old", status="500"}[5m])"#, at(4)).await;
    assert!((5.0..7.0).contains(&(rate * 300.0)), "{rate}");
}

#[tokio::test]
async fn replicas_of_micrometer_differ_by_their_start() {
    let (server, now_ms) = started(Server::with_defaults()).await;
    let sender = attributes(&[("service.name", "web"), ("telemetry.sdk.name", "io.micrometer")]);
    for (minute, replica) in (1..4).flat_map(|minute| [(minute, 1), (minute, 2)]) {
        let start_ms = now_ms - 4 * MINUTE_MS + replica;
        // Each export has one more meter, which was created after the others.
        let meter = |at: i64| {
            let times_ms = (start_ms + at * MINUTE_MS, start_ms + minute * MINUTE_MS);
            point(attributes(&[("route", at.to_string())]), times_ms, (replica * (minute - at)) as u64)
        };
        let requests = metric("requests", "sum", CUMULATIVE, &Vec::from_iter((0..minute).rev().map(meter)));
        export(&server, &[resource(sender.clone(), &[requests])]).await;
    }
    assert_eq!(value(&server, "count(count by (instance) (requests_total))", now_ms).await, 2.0);
    assert_eq!(value(&server, "sum(increase(requests_total[10m] anchored))", now_ms).await, 18.0);
}

/// An export of Go's SDK with its default resource. Each instrument is its number, which is also its place in the order of their
/// creation, and its count.
fn go_export((start_ms, time_ms): (i64, i64), instruments: &[(i64, u64)]) -> Value {
    let instrument = |(number, count): &(i64, u64)| {
        let points = [point(json!([]), (start_ms + number, time_ms), *count)];
        metric(&format!("events_{number}"), "sum", CUMULATIVE, &points)
    };
    let sender = attributes(&[("service.name", "web"), ("telemetry.sdk.language", "go")]);
    resource(sender, &Vec::from_iter(instruments.iter().map(instrument)))
}

#[tokio::test(flavor = "multi_thread")]
async fn each_process_of_go_keeps_one_instance_on_all_nodes() {
    const INSTRUMENTS: i64 = 6;
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes = two_nodes(bucket.path()).await;
    let now_ms = now_ns() / 1_000_000;
    let mut random = Random(124);
    // The start of each process, and its counts by instrument. It begins to use them in any order.
    let mut processes = Vec::from_iter((0..8).map(|at| (now_ms - 4 * MINUTE_MS + 10 * at, BTreeMap::new())));
    for round in 1..=6 {
        if round == 4 {
            nodes[1].terminate().await;
            nodes[1].start().await;
            for node in &nodes {
                node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
            }
        }
        for (start_ms, counts) in &mut processes {
            // A Collector's batch can have several exports of one process.
            let exports = Vec::from_iter((0..=random.below(2) as i64).map(|at| {
                *counts.entry(random.below(INSTRUMENTS as u64) as i64).or_insert(0) += 1 + random.below(100);
                let time_ms = *start_ms + round * 30_000 + at * 15_000;
                go_export((*start_ms, time_ms), &Vec::from_iter(counts.clone()))
            }));
            for _attempt in 0..=random.below(2) {
                export(&nodes[random.index(2)], &exports).await;
            }
        }
    }
    assert_eq!(value(&nodes[0], r#"count(count by (instance) ({job="web"}))"#, now_ms).await, 8.0);
    for number in 0..INSTRUMENTS {
        let sent: u64 = processes.iter().filter_map(|(_, counts)| counts.get(&number)).sum();
        let query = format!("sum(increase(events_{number}_total[10m] anchored))");
        assert_eq!(value(&nodes[1], &query, now_ms).await, sent as f64, "{query}");
    }
}

#[tokio::test]
async fn the_parts_of_a_split_export_of_go_have_the_instance_of_the_whole() {
    let (server, now_ms) = started(Server::with_defaults()).await;
    let start_ms = now_ms - 4 * MINUTE_MS;
    for (minute, part) in [(1, &[(1, 1), (2, 1)][..]), (2, &[(2, 5), (3, 5)]), (2, &[(1, 5)]), (3, &[(3, 9)])]
    {
        export(&server, &[go_export((start_ms, start_ms + minute * MINUTE_MS), part)]).await;
    }
    assert_eq!(value(&server, r#"count(count by (instance) ({job="web"}))"#, now_ms).await, 1.0);
}

#[tokio::test]
async fn the_first_errors_of_a_new_counter_count_once_in_an_slo() {
    let server = Server::with_defaults();
    let slo = |host: &str| {
        let [requests, errors] =
            ["", r#", status="500""#].map(|more| format!(r#"requests_total{{host_name="{host}"{more}}}"#));
        json!({"service": host, "target": 99, "requests": requests, "errors": errors})
    };
    let path = server.dir().join("slos.yaml");
    let group = json!({"name": "g", "interval": "1s", "slos": [slo("young"), slo("old")]});
    std::fs::write(&path, json!({"groups": [group]}).to_string()).unwrap();
    server.add_config(&format!("rule_files: [{}]\n", path.display()));
    let (server, now_ms) = started(server).await;
    // Both have 500 errors in one interval. The estimate for counters without a start time would take so many for old ones.
    for second in (-600..=0).step_by(15) {
        let time_ms = now_ms + second * 1000;
        let counts = [("200", (100_000 + second) as u64), ("500", 500)];
        let counts = &counts[..if second < -60 { 1 } else { 2 }];
        export(&server, &process("old", (now_ms - 1440 * MINUTE_MS, time_ms), counts)).await;
        if second >= -60 {
            export(&server, &process("young", (now_ms - 75_000, time_ms), &[("500", 500)])).await;
        }
    }
    for name in ["young", "old"] {
        let queries = [
            // `rate` extrapolates by up to one interval.
            format!(r#"300 * slo:errors:rate5m{{slo="{name}"}} >= 499 <= 620"#),
            format!(r#"slo:budget_left:ratio{{slo="{name}"}} < 0"#),
            format!(r#"ALERTS{{slo="{name}", alertname="ErrorBudgetBurnsFast"}}"#),
        ];
        for query in queries {
            let found =
                async || server.get("/api/v1/query", &[("query", &query)]).await["result"][0].is_object();
            wait_for_value(&query, true, found).await;
        }
    }
}

#[tokio::test]
async fn a_sum_of_deltas_is_exact_or_names_the_exact_form() {
    let (server, now_ms) = started(Server::with_defaults()).await;
    for (run, length_ms) in [20_000, 30 * MINUTE_MS].into_iter().enumerate() {
        let end_ms = now_ms - 120 * MINUTE_MS;
        let rows = metric("rows", "sum", DELTA, &[point(json!([]), (end_ms - length_ms, end_ms), 100)]);
        export(&server, &[resource(attributes(&[("process.pid", run.to_string())]), &[rows])]).await;
    }
    assert_eq!(value(&server, "sum(increase(rows_total[1d] anchored))", now_ms).await, 200.0);
    let answer = server.get_as("fake", "/api/v1/query?query=sum(increase(rows_total[1d]))").await.unwrap();
    assert!(answer["infos"][0].as_str().unwrap().contains("anchored"), "{answer}");
}

/// Two nodes with one bucket, which know each other.
async fn two_nodes(bucket: &Path) -> [Server; 2] {
    let mut nodes = ["a", "b"].map(|name| Server::node(name, "all", bucket, 0, &["bucket".to_owned()]));
    for node in &mut nodes {
        node.change_config(|config| config["auth_enabled"] = json!(false));
        node.start().await;
    }
    for node in &nodes {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
    }
    nodes
}

#[tokio::test(flavor = "multi_thread")]
async fn a_very_late_delta_is_rejected_alone_on_any_node() {
    let bucket = tempfile::tempdir().unwrap();
    let nodes = two_nodes(bucket.path()).await;
    let now_ms = now_ns() / 1_000_000;
    let rows = |ends_ms: &[i64]| {
        let points = ends_ms.iter().map(|end_ms| point(json!([]), (end_ms - 1000, *end_ms), 7));
        [resource(json!([]), &[metric("rows", "sum", DELTA, &Vec::from_iter(points))])]
    };
    export(&nodes[0], &rows(&[now_ms - 9000])).await;
    // One of the nodes passes its deltas to the other.
    for (node, end_ms) in nodes.iter().zip([now_ms - 8000, now_ms - 7000]) {
        let answer = export(node, &rows(&[now_ms - 3000 * MINUTE_MS, end_ms])).await;
        let partial = &serde_json::from_str::<Value>(&answer).unwrap()["partialSuccess"];
        assert_eq!(partial["rejectedDataPoints"], "1", "{answer}");
        assert!(answer.contains("more than a day older"), "{answer}");
        assert_eq!(node.metric("cortex_discarded_samples_total", "sample_out_of_order").await, 1.0);
        let listed = node.get_as("fake", "/trefoil/api/v1/discards").await.unwrap().to_string();
        assert!(listed.contains("sample_out_of_order") && !listed.contains("invalid_request"), "{listed}");
    }
    assert_eq!(value(&nodes[0], "rows_total", now_ms).await, 21.0);
}

#[tokio::test]
async fn a_server_with_a_file_of_prometheus_keeps_its_translation_and_warns_of_two_senders() {
    let mut server = Server::unconfigured();
    server.write_config("global: {scrape_interval: 1m}\n");
    server.config_name = None;
    server.flags = vec![
        format!("--config.file={}", server.dir().join("trefoil.yaml").display()),
        "-config.from=prometheus".to_owned(),
        "--web.enable-otlp-receiver".to_owned(),
        format!("--web.listen-address=127.0.0.1:{}", server.http_port),
        format!("--storage.tsdb.path={}", server.data().display()),
    ];
    let (server, now_ms) = started(server).await;
    for (at, host) in [(1, "a"), (2, "b"), (3, "a")] {
        assert!(!server.log_tail().contains("write the same series"));
        export(&server, &process(host, (now_ms - MINUTE_MS, now_ms - 10_000 + at * 1000), &[("200", 5)]))
            .await;
    }
    assert!(server.log_tail().contains("write the same series"), "{}", server.log_tail());
    let answer = server.get("/api/v1/query", &[("query", "requests_total[1h]")]).await;
    assert_eq!(
        answer["result"][0]["metric"],
        json!({"__name__": "requests_total", "job": "web", "status": "200"})
    );
    assert_eq!(answer["result"][0]["values"].as_array().unwrap().len(), 3);
}
