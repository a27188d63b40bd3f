//! Metrics from Prometheus (the program `prometheus` on the PATH, see `.ci/servers`) and from the OpenTelemetry
//! SDK (see `.ci/clients`). Prometheus sends its samples by remote write. Both servers then have the same
//! samples and must return the same results.

use crate::harness::{Log, Process, Server, free_ports, http_client, wait_for};
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

/// Length of the queried time range.
const RANGE_SECONDS: u64 = 15;

/// A Prometheus process. It is killed when this is dropped.
struct Prometheus {
    url: String,
    _process: Process,
    _log: Log,
    _dir: tempfile::TempDir,
}

impl Prometheus {
    /// Starts Prometheus with remote write to `server`.
    fn start(server: &Server) -> Self {
        let program = program().expect("there is no program prometheus on the PATH (see .ci/servers)");
        let dir = tempfile::tempdir().unwrap();
        let [port] = free_ports();
        let config = format!(
            "global: {{scrape_interval: 1s}}\n\
             scrape_configs:\n\
             - {{job_name: prometheus, static_configs: [{{targets: ['127.0.0.1:{port}']}}]}}\n\
             - {{job_name: trefoil, static_configs: [{{targets: ['127.0.0.1:{}']}}]}}\n\
             remote_write:\n\
             - url: {}/api/v1/push\n  \
               send_exemplars: true\n  \
               send_native_histograms: true\n  \
               metadata_config: {{send_interval: 1s}}\n  \
               queue_config: {{max_shards: 1, batch_send_deadline: 1s}}\n",
            server.http_port,
            server.url()
        );
        std::fs::write(dir.path().join("prometheus.yml"), config).unwrap();
        let log = Log::new("Prometheus", dir.path().join("stderr"));
        let mut command = Command::new(program);
        command
            .current_dir(&dir)
            .arg("--config.file=prometheus.yml")
            .arg("--storage.tsdb.path=data")
            .arg("--enable-feature=exemplar-storage,native-histograms")
            .arg(format!("--web.listen-address=127.0.0.1:{port}"))
            .stdout(Stdio::null())
            .stderr(log.open());
        Self {
            url: format!("http://127.0.0.1:{port}"),
            _process: Process::spawn(&mut command),
            _log: log,
            _dir: dir,
        }
    }

    /// Largest value of one of Prometheus' own metrics, or 0.
    async fn metric(&self, name: &str) -> f64 {
        let Ok(answer) = http_client().get(format!("{}/metrics", self.url)).send().await else { return 0.0 };
        let text = answer.text().await.unwrap();
        let rows = text
            .lines()
            .filter(|row| row.strip_prefix(name).is_some_and(|rest| rest.starts_with(['{', ' '])));
        rows.map(|row| row.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).fold(0.0, f64::max)
    }

    /// Waits until all samples up to `unix_seconds` are sent.
    async fn wait_until_sent(&self, unix_seconds: u64) {
        let newest_sent = "prometheus_remote_storage_queue_highest_sent_timestamp_seconds";
        wait_for("Prometheus sends its samples", async || {
            self.metric(newest_sent).await >= unix_seconds as f64
        })
        .await;
    }
}

/// A millisecond of the second at which no sample lies. Prometheus 2 includes a sample at the start of a window, while
/// Prometheus 3 and Trefoil exclude it.
pub async fn millisecond_without_scrape(prometheus_url: &str) -> i64 {
    let scrapes = get(prometheus_url, "/api/v1/query", &[("query", "up[1h]".to_owned())]).await;
    let times_ms = points(&scrapes["result"]).into_values().flatten().map(|(ts_ms, _)| ts_ms % 1000);
    let used: Vec<_> = times_ms.collect();
    (0..1000).find(|ms| !used.contains(ms)).unwrap()
}

fn program() -> Option<std::path::PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).map(|dir| dir.join("prometheus")).find(|file| file.is_file())
}

fn now_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

/// Points by series: timestamps in milliseconds and values.
type Points = BTreeMap<String, Vec<(i64, f64)>>;

fn points(result: &Value) -> Points {
    let point = |pair: &Value| {
        let ts_ms = (pair[0].as_f64().unwrap() * 1000.0).round() as i64;
        (ts_ms, pair[1].as_str().unwrap().parse::<f64>().unwrap())
    };
    let mut out = Points::new();
    for series in result.as_array().unwrap() {
        let values = series["values"].as_array().map(|values| values.iter().map(point).collect());
        let values = values.unwrap_or_else(|| vec![point(&series["value"])]);
        let labels: BTreeMap<_, _> = series["metric"].as_object().unwrap().iter().collect();
        assert!(out.insert(format!("{labels:?}"), values).is_none(), "a series twice: {labels:?}");
    }
    out
}

async fn get(url: &str, path: &str, params: &[(&str, String)]) -> Value {
    let answer = http_client().get(format!("{url}{path}")).query(params).send().await.unwrap();
    let status = answer.status();
    let text = answer.text().await.unwrap();
    assert_eq!(status, 200, "{url}{path} {params:?}: {text}");
    serde_json::from_str::<Value>(&text).unwrap()["data"].take()
}

fn assert_same(query: &str, ours: &Points, theirs: &Points) {
    assert_eq!(ours.keys().collect::<Vec<_>>(), theirs.keys().collect::<Vec<_>>(), "{query}");
    for (labels, expected) in theirs {
        let found = &ours[labels];
        let times = |points: &[(i64, f64)]| points.iter().map(|point| point.0).collect::<Vec<_>>();
        assert_eq!(times(found), times(expected), "{query} {labels}");
        for ((ts_ms, a), (_, b)) in found.iter().zip(expected) {
            let same = a.to_bits() == b.to_bits()
                || (a.is_nan() && b.is_nan())
                || (a - b).abs() <= 1e-9 * a.abs().max(b.abs());
            assert!(same, "{query} {labels} at {ts_ms}: {a}, Prometheus has {b}");
        }
    }
}

const QUERIES: [&str; 16] = [
    "up",
    "count by (job) ({__name__=~\".+\"})",
    "sum by (job) (scrape_samples_scraped)",
    "process_resident_memory_bytes{job=\"prometheus\"} / 1024",
    "rate(prometheus_http_requests_total[5s])",
    "sum by (handler) (increase(prometheus_http_request_duration_seconds_count[10s]))",
    "histogram_quantile(0.9, sum by (le) (rate(prometheus_http_request_duration_seconds_bucket[10s])))",
    "topk(3, go_memstats_alloc_bytes)",
    "max_over_time(go_goroutines[10s]) - min_over_time(go_goroutines[10s])",
    "avg_over_time(scrape_duration_seconds[7s])",
    "irate(process_cpu_seconds_total[10s])",
    "prometheus_build_info * on (instance) group_left () up",
    "label_replace(up, \"port\", \"$1\", \"instance\", \".*:(.*)\")",
    "deriv(process_cpu_seconds_total[10s]) > bool 0.5",
    "quantile_over_time(0.5, prometheus_tsdb_head_series[10s] offset 2s)",
    "cortex_distributor_received_samples_total",
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Prometheus"]
async fn results_equal_those_of_prometheus() {
    let mut server = Server::new("");
    server.start().await;
    let prometheus = Prometheus::start(&server);
    wait_for("Prometheus is ready", async || prometheus.metric("prometheus_ready").await >= 1.0).await;
    let start = now_seconds() + 2;
    let end = start + RANGE_SECONDS;
    prometheus.wait_until_sent(end + 3).await;

    // Prometheus has sent all samples without errors.
    for lost in ["failed", "dropped", "retried"] {
        let name = format!("prometheus_remote_storage_samples_{lost}_total");
        assert_eq!(prometheus.metric(&name).await, 0.0, "{lost}");
    }
    let sent = prometheus.metric("prometheus_remote_storage_samples_total").await;
    assert!(sent > 1000.0, "{sent}");
    // Prometheus counts samples when it begins their request.
    wait_for("the server receives the samples that were sent", async || {
        server.metric("cortex_distributor_received_samples_total", "fake").await >= sent
    })
    .await;
    assert_eq!(server.metric("cortex_discarded_samples_total", "").await, 0.0);

    let offset_ms = millisecond_without_scrape(&prometheus.url).await;
    let [start, end] = [start, end].map(|seconds| format!("{seconds}.{offset_ms:03}"));
    for flushed in [false, true] {
        if flushed {
            server.flush().await;
        }
        for query in QUERIES {
            compare(&server, &prometheus, query, &start, &end).await;
        }
    }
}

/// Compares the results of a range query and of an instant query at its end.
async fn compare(server: &Server, prometheus: &Prometheus, query: &str, start: &str, end: &str) {
    let range = [
        ("query", query.to_owned()),
        ("start", start.to_owned()),
        ("end", end.to_owned()),
        ("step", "1".to_owned()),
    ];
    let instant = [("query", query.to_owned()), ("time", end.to_owned())];
    for (path, params) in [("query_range", &range[..]), ("query", &instant)] {
        let ours = get(&server.url(), &format!("/prometheus/api/v1/{path}"), params).await;
        let theirs = get(&prometheus.url, &format!("/api/v1/{path}"), params).await;
        assert_eq!(ours["resultType"], theirs["resultType"], "{path} {query}");
        let theirs = points(&theirs["result"]);
        assert!(!theirs.is_empty(), "{path} {query} finds nothing in Prometheus");
        assert_same(query, &points(&ours["result"]), &theirs);
    }
}

const OTLP_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/otlp_metrics.py");

/// Samples in one export: three numbers, a histogram of 16 buckets with count and sum, a native histogram and
/// `target_info`.
const OTLP_SAMPLES: f64 = (3 + 18 + 1 + 1) as f64;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Python clients"]
async fn opentelemetry_sdk_exports_metrics_to_every_endpoint() {
    let python =
        std::env::var_os("TREFOIL_TEST_PYTHON").expect("TREFOIL_TEST_PYTHON is not set (see .ci/clients)");
    let mut server = Server::new("");
    server.start().await;
    let endpoints = [
        ("http", format!("{}/otlp/v1/metrics", server.url()), "main-port"),
        ("http", format!("http://127.0.0.1:{}/v1/metrics", server.otlp_http_port), "http-port"),
        ("grpc", format!("http://127.0.0.1:{}", server.otlp_grpc_port), "grpc-port"),
    ];
    for (protocol, address, service) in &endpoints {
        let done = Command::new(&python).args([OTLP_SCRIPT, protocol, address, service]).output().unwrap();
        assert!(done.status.success(), "{service}: {}", String::from_utf8_lossy(&done.stderr));
    }
    let received = server.metric("cortex_distributor_received_samples_total", "fake").await;
    assert_eq!(received, OTLP_SAMPLES * endpoints.len() as f64);
    assert_eq!(server.metric("cortex_discarded_samples_total", "").await, 0.0);
    let expected = [
        ("orders_placed_total{payment_kind=\"card\"}", 3.0),
        ("carts", -2.0),
        ("cpu_utilization_ratio", 0.25),
        ("request_duration_milliseconds_sum", 30.0),
        ("request_duration_milliseconds_bucket{le=\"25\"}", 0.0),
        ("request_duration_milliseconds_bucket{le=\"50\"}", 1.0),
        ("histogram_count(payload_bytes)", 1.0),
        ("histogram_sum(payload_bytes)", 300.0),
        ("target_info{host_name=\"machine-7\"}", 1.0),
    ];
    for (_, _, service) in &endpoints {
        for (query, value) in expected {
            let query = format!("sum(({query}) and on (job) target_info{{job=\"shop/{service}\"}})");
            let answer = get(&server.url(), "/prometheus/api/v1/query", &[("query", query.clone())]).await;
            let found: Vec<_> =
                points(&answer["result"]).into_values().flatten().map(|point| point.1).collect();
            assert_eq!(found, [value], "{query}");
        }
    }
}
