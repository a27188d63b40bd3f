use api_common::context::Context;
use base::{Clock, Pool};
use http::{HeaderMap, Request};
use http_body_util::BodyExt as _;
use limits::Limits;
use model::append::UsedBy;
use model::memory_store::MemoryStore;
use model::{Ack, Append, Batch, BoxFuture, RejectReason, RejectedStream, Tenant};
use std::sync::Arc;
use tower::ServiceExt as _;
use wire::prometheus::encode::write_request;
use wire::protobuf::{put_bytes, put_varint};
use wire::series::{MetricMetadata, MetricType, Series};

const NOW_MS: i64 = 1_741_640_400_000;

fn context(store: &MemoryStore) -> Context {
    let mut context = Context::with_store(Arc::new(store.clone()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = Clock::manual(NOW_MS * 1_000_000));
    context
}

struct Answer {
    status: u16,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Answer {
    fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Numbers of stored samples, histograms and exemplars in the headers of remote write 2.0.
    fn written(&self) -> Option<[u64; 3]> {
        let count = |kind: &str| {
            let value = self.headers.get(format!("x-prometheus-remote-write-{kind}-written"))?;
            value.to_str().ok()?.parse().ok()
        };
        Some([count("samples")?, count("histograms")?, count("exemplars")?])
    }
}

type Headers<'a> = &'a [(&'a str, &'a str)];

async fn post(context: &Context, path: &str, headers: Headers<'_>, body: Vec<u8>) -> Answer {
    let mut request = Request::post(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let router = crate::router::http(context, "");
    let response = router.oneshot(request.body(axum::body::Body::from(body)).unwrap()).await.unwrap();
    let (parts, body) = response.into_parts();
    let body = body.collect().await.unwrap().to_bytes().to_vec();
    Answer { status: parts.status.as_u16(), headers: parts.headers, body }
}

/// `bytes` as a snappy block of literals.
fn snappy(bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    model::varint::put(&mut out, bytes.len() as u64);
    for chunk in bytes.chunks(1 << 16) {
        out.push(61 << 2);
        out.extend_from_slice(&((chunk.len() - 1) as u16).to_le_bytes());
        out.extend_from_slice(chunk);
    }
    out
}

fn series<'a>(labels: &[(&'a [u8], &'a [u8])], floats: &[(i64, f64)]) -> Series<'a> {
    Series { labels: labels.to_vec(), floats: floats.to_vec(), ..Series::default() }
}

fn up() -> Series<'static> {
    series(&[(b"__name__", b"up")], &[(NOW_MS, 1.0), (NOW_MS - 1, 0.0)])
}

const V1: &[(&str, &str)] = &[("content-encoding", "snappy"), ("content-type", "application/x-protobuf")];
const V2: &[(&str, &str)] = &[
    ("content-encoding", "snappy"),
    ("content-type", "application/x-protobuf;proto=io.prometheus.write.v2.Request"),
    ("x-prometheus-remote-write-version", "2.0.0"),
];

/// A request of remote write 2.0 with one sample in each of the series `names`.
fn v2(names: &[&str]) -> Vec<u8> {
    let mut out = Vec::new();
    for symbol in ["", "__name__"].iter().chain(names) {
        out.extend([4 << 3 | 2, symbol.len() as u8]);
        out.extend_from_slice(symbol.as_bytes());
    }
    for at in 0..names.len() {
        let mut sample = vec![1 << 3 | 1];
        let mut series = Vec::new();
        sample.extend_from_slice(&1.5f64.to_le_bytes());
        put_varint(&mut sample, 2, NOW_MS as u64);
        put_bytes(&mut series, 1, &[1, at as u8 + 2]);
        put_bytes(&mut series, 2, &sample);
        put_bytes(&mut out, 5, &series);
    }
    out
}

#[tokio::test]
async fn remote_write_has_four_paths() {
    let store = MemoryStore::new();
    let context = context(&store);
    let up_metadata = MetricMetadata { name: b"up", kind: MetricType::Gauge, help: b"Is it?", unit: b"" };
    let body = snappy(&write_request(&[up()], &[up_metadata]));
    for (path, headers) in [
        ("/api/v1/push", V1),
        ("/api/v1/write", &[]),
        ("/prometheus/api/v1/write", V1),
        ("/mimir/api/v1/write", V1),
    ] {
        let answer = post(&context, path, headers, body.clone()).await;
        assert_eq!((answer.status, answer.text().as_str(), answer.written()), (204, "", None), "{path}");
    }
    assert_eq!(store.row_count(), 2);
    let metadata = context.admission().metric_metadata.get(&Tenant::single(), "up").unwrap();
    assert_eq!((metadata.help.as_str(), metadata.kind), ("Is it?", MetricType::Gauge));
    let answer = post(&context, "/api/v1/write", V2, snappy(&v2(&["a", "b"]))).await;
    assert_eq!((answer.status, answer.written()), (204, Some([2, 0, 0])));
    assert_eq!(store.row_count(), 4);
    let metrics = context.registry().render();
    assert!(metrics.contains("cortex_distributor_received_samples_total{user=\"fake\"} 10"), "{metrics}");
}

#[tokio::test]
async fn valid_samples_are_stored_and_others_reported() {
    let store = MemoryStore::new();
    let context = context(&store);
    let bad = series(&[(b"a", b"b")], &[(NOW_MS, 1.0)]);
    let answer = post(&context, "/api/v1/push", V1, snappy(&write_request(&[bad, up()], &[]))).await;
    assert_eq!((answer.status, store.row_count()), (400, 2));
    assert!(answer.text().contains("(err-mimir-missing-metric-name)"), "{}", answer.text());
    let answer = post(&context, "/api/v1/push", V2, snappy(&v2(&["good", ""]))).await;
    assert_eq!((answer.status, answer.written(), store.row_count()), (400, Some([1, 0, 0]), 3));
    let metrics = context.registry().render();
    let discarded = "cortex_discarded_samples_total{reason=\"missing_metric_name\",user=\"fake\"} 2";
    assert!(metrics.contains(discarded), "{metrics}");
}

#[tokio::test]
async fn a_pair_of_replicas_counts_once() {
    let store = MemoryStore::new();
    let mut context = context(&store);
    let request = |replica: &'static [u8], ts_ms| {
        let labels: [(&[u8], &[u8]); 3] =
            [(b"__name__", b"up"), (b"__replica__", replica), (b"cluster", b"c1")];
        snappy(&write_request(&[series(&labels, &[(ts_ms, 1.0)])], &[]))
    };
    for at in 0..3 {
        for (replica, ts_ms) in [(&b"a"[..], NOW_MS + at), (&b"b"[..], NOW_MS + at + 100)] {
            assert_eq!(post(&context, "/api/v1/push", V1, request(replica, ts_ms)).await.status, 204);
        }
    }
    assert_eq!(store.row_count(), 6, "off by default");
    context = context
        .with(|parts| parts.core.limits = Limits { accept_ha_samples: true, ..Limits::default() }.fixed());
    for at in 10..13 {
        for (replica, ts_ms) in [(&b"a"[..], NOW_MS + at), (&b"b"[..], NOW_MS + at + 100)] {
            assert_eq!(post(&context, "/api/v1/push", V1, request(replica, ts_ms)).await.status, 204);
        }
    }
    assert_eq!(store.row_count(), 9);
    let metrics = context.registry().render();
    assert!(metrics.contains("cortex_distributor_deduped_samples_total{user=\"fake\"} 3"), "{metrics}");
}

#[tokio::test]
async fn a_change_of_replicas_leaves_no_gap() {
    let store = MemoryStore::new();
    let mut context = context(&store);
    context = context
        .with(|parts| parts.core.limits = Limits { accept_ha_samples: true, ..Limits::default() }.fixed());
    let labels = |replica: &'static [u8]| -> [(&[u8], &[u8]); 3] {
        [(b"__name__", b"up"), (b"__replica__", replica), (b"cluster", b"c1")]
    };
    // The server `a` sends twice and then no more. Only after 30 seconds is `b` chosen.
    for (seconds, replica) in
        [(0, "a"), (1, "b"), (15, "a"), (16, "b"), (31, "b"), (46, "b"), (61, "b"), (62, "a")]
    {
        let now_ms = NOW_MS + seconds * 1000;
        context.clock().advance(now_ms * 1_000_000 - context.clock().now_ns());
        let body = write_request(&[series(&labels(replica.as_bytes()), &[(now_ms, 1.0)])], &[]);
        assert_eq!(post(&context, "/api/v1/push", V1, snappy(&body)).await.status, 204);
    }
    let form = format!("query=up[5m]&time={}", NOW_MS / 1000 + 62);
    let headers = [("content-type", "application/x-www-form-urlencoded")];
    let answer = post(&context, "/api/v1/query", &headers, form.into_bytes()).await.text();
    let answer: serde_json::Value = serde_json::from_str(&answer).unwrap();
    let values = answer["data"]["result"][0]["values"].as_array().unwrap();
    let times: Vec<_> = values.iter().map(|value| value[0].as_i64().unwrap() - NOW_MS / 1000).collect();
    assert_eq!(times, [0, 15, 16, 31, 46, 61]);
}

#[tokio::test]
async fn other_encodings_and_messages_are_not_supported() {
    let store = MemoryStore::new();
    let context = context(&store);
    let proto = "application/x-protobuf";
    let cases: [(Headers<'_>, Vec<u8>, u16); 8] = [
        (&[("content-encoding", "gzip")], Vec::new(), 415),
        (&[("content-type", "application/json")], Vec::new(), 415),
        (&[("content-type", "application/x-protobuf;proto=other")], Vec::new(), 415),
        (&[("content-type", "Application/X-Protobuf; proto=prometheus.WriteRequest")], snappy(b""), 204),
        (&[("content-type", proto)], b"plain".to_vec(), 400),
        (&[("content-type", proto)], snappy(b"\x0a\x09x"), 400),
        (V2, snappy(b"\x2a\x03\x0a\x01\x05"), 400),
        // A block whose header claims 3 GB.
        (&[], [&[0x80, 0x80, 0x80, 0xe0, 0x0b][..], &[0; 64]].concat(), 400),
    ];
    for (headers, body, status) in cases {
        let answer = post(&context, "/api/v1/push", headers, body).await;
        assert_eq!(answer.status, status, "{headers:?} {}", answer.text());
    }
    assert_eq!(store.row_count(), 0);
    let mut config = config::Config::for_tests();
    config.distributor.max_recv_msg_size = base::unit::ByteSize(100);
    let small = context.with(|parts| parts.core.config = Arc::new(config));
    let answer = post(&small, "/api/v1/push", V1, snappy(&[0; 98])).await;
    assert_eq!(answer.status, 413, "{}", answer.text());
}

#[tokio::test]
async fn a_request_above_the_rate_limit_is_rejected_as_a_whole_and_may_be_repeated() {
    let store = MemoryStore::new();
    let mut context = context(&store);
    context = context.with(|parts| {
        parts.core.limits =
            Limits { ingestion_rate: 1.0, ingestion_burst_size: 3, ..Limits::default() }.fixed();
    });
    let body = snappy(&write_request(&[up()], &[]));
    assert_eq!(post(&context, "/api/v1/push", V1, body.clone()).await.status, 204);
    let answer = post(&context, "/api/v1/push", V2, snappy(&v2(&["a", "b"]))).await;
    assert_eq!((answer.status, answer.written(), store.row_count()), (503, Some([0, 0, 0]), 2));
    assert_eq!(answer.headers["retry-after"], "1");
    assert!(answer.text().contains("(err-mimir-tenant-max-ingestion-rate)"), "{}", answer.text());
    let answer = post(&context, "/v1/metrics", &[("content-type", "application/json")], otlp(2).into()).await;
    assert_eq!((answer.status, answer.headers["retry-after"].as_bytes()), (429, &b"1"[..]));
    context = context.with(|parts| parts.core.clock = Clock::manual((NOW_MS + 3000) * 1_000_000));
    let answer = post(&context, "/api/v1/push", V2, snappy(&v2(&["a", "b", "c", "d"]))).await;
    assert_eq!((answer.status, store.row_count()), (204, 6), "a full bucket is enough for any request");
}

#[tokio::test]
async fn by_default_a_sender_catches_up_at_full_speed() {
    let store = MemoryStore::new();
    let context = context(&store);
    let times: Vec<_> = (0..1000).map(|at| (NOW_MS - at, 1.0)).collect();
    let names: Vec<_> = (0..300).map(|at| format!("metric_{at}")).collect();
    let series: Vec<_> = names.iter().map(|name| series(&[(b"__name__", name.as_bytes())], &times)).collect();
    for part in series.chunks(100) {
        let answer = post(&context, "/api/v1/push", V1, snappy(&write_request(part, &[]))).await;
        assert_eq!(answer.status, 204, "{}", answer.text());
    }
    assert_eq!(store.row_count(), 300_000);
}

/// A store that accepts one series per batch. The fourth exceeds the limit of its metric, and the others that of the tenant.
struct OneSeries(MemoryStore);

impl Append for OneSeries {
    fn append(&self, batch: Batch) -> BoxFuture<'_, base::Result<Ack>> {
        let reason = |stream| match stream {
            3 => RejectReason::OwnerLimit { limit: 1 },
            _ => RejectReason::StreamLimit { limit: 1, used_by: UsedBy::All },
        };
        let rejected =
            (1..batch.stream_count()).map(|stream| RejectedStream { stream, reason: reason(stream) });
        let rejected: Vec<_> = rejected.collect();
        let positions: Vec<_> = rejected.iter().map(|rejected| rejected.stream).collect();
        let accepted = batch.without_streams(&positions);
        Box::pin(async move { self.0.append(accepted).await.map(|_| Ack { rejected }) })
    }
}

#[tokio::test]
async fn series_rejected_by_the_store_are_counted_and_reported() {
    let store = MemoryStore::new();
    let mut context = context(&store);
    context = context.with(|parts| parts.core.stores.metrics.append = Arc::new(OneSeries(store.clone())));
    let answer = post(&context, "/api/v1/push", V2, snappy(&v2(&["a", "b", "c"]))).await;
    assert_eq!((answer.status, answer.written(), store.row_count()), (400, Some([1, 0, 0]), 1));
    assert!(answer.text().contains("2 new series were rejected"), "{}", answer.text());
    assert!(answer.text().contains("(err-mimir-max-series-per-user)"), "{}", answer.text());

    let text = post(&context, "/api/v1/push", V2, snappy(&v2(&["a", "b", "c", "d"]))).await.text();
    for (line, parts) in
        text.lines().zip([["2 new", "per_user", "per-user)"], ["1 new", "per_metric", "per-metric)"]])
    {
        assert!(parts.iter().all(|part| line.contains(part)), "{text}");
    }
    assert_eq!(text.lines().count(), 2, "{text}");
}

#[tokio::test]
async fn a_delete_request_with_an_empty_value_does_not_select_all_series() {
    let context = context(&MemoryStore::new());
    let form = [("content-type", "application/x-www-form-urlencoded")];
    for (selector, status) in [(r#"{user=""}"#, 400), ("{}", 400), (r#"up{user=""}"#, 200)] {
        let body = format!("dry_run=true&metrics={selector}").into_bytes();
        let answer = post(&context, "/trefoil/api/v1/deletes", &form, body).await;
        assert_eq!(answer.status, status, "{selector}: {}", answer.text());
    }
}

/// A store that cannot append.
struct FailingStore;

impl Append for FailingStore {
    fn append(&self, _batch: Batch) -> BoxFuture<'_, base::Result<Ack>> {
        Box::pin(async { Err(base::Error::unavailable("no room")) })
    }
}

#[tokio::test]
async fn failures_of_the_store_are_503() {
    let store = MemoryStore::new();
    let mut context = context(&store);
    context = context.with(|parts| parts.core.stores.metrics.append = Arc::new(FailingStore));
    let answer = post(&context, "/api/v1/push", V2, snappy(&v2(&["a"]))).await;
    assert_eq!((answer.status, answer.written()), (503, Some([0, 0, 0])));
    assert_eq!(answer.headers["retry-after"], "1");
}

fn otlp(temporality: u8) -> String {
    format!(
        r#"{{"resourceMetrics":[{{"resource":{{"attributes":[{{"key":"service.name","value":{{"stringValue":"shop"}}}}]}},
        "scopeMetrics":[{{"metrics":[
          {{"name":"load","gauge":{{"dataPoints":[{{"timeUnixNano":"{NOW_MS}000000","asDouble":0.5}}]}}}},
          {{"name":"hits","sum":{{"aggregationTemporality":{temporality},"isMonotonic":true,
            "dataPoints":[{{"timeUnixNano":"{NOW_MS}000000","asInt":"3"}}]}}}}]}}]}}]}}"#
    )
}

#[tokio::test]
async fn otlp_has_three_paths_and_partial_success() {
    let store = MemoryStore::new();
    let context = context(&store);
    let json = &[("content-type", "application/json")];
    for path in ["/otlp/v1/metrics", "/v1/metrics", "/api/v1/otlp/v1/metrics"] {
        let answer = post(&context, path, json, otlp(2).into_bytes()).await;
        assert_eq!((answer.status, answer.text().as_str()), (200, "{}"), "{path}");
    }
    assert_eq!(store.row_count(), 2);
    assert!(context.admission().metric_metadata.get(&Tenant::single(), "hits_total").is_some());
    let answer = post(&context, "/v1/metrics", json, otlp(0).into_bytes()).await;
    assert_eq!(answer.status, 200);
    let start = r#"{"partialSuccess":{"rejectedDataPoints":"1","errorMessage":"metric \"hits\": "#;
    assert!(answer.text().starts_with(start), "{}", answer.text());
    let metrics = context.registry().render();
    let discarded = "cortex_discarded_samples_total{reason=\"otlp_parse_error\",user=\"fake\"} 1";
    assert!(metrics.contains(discarded), "{metrics}");
    let proto = &[("content-type", "application/x-protobuf")];
    let answer = post(&context, "/v1/metrics", proto, Vec::new()).await;
    assert_eq!((answer.status, answer.body.len()), (200, 0));
    let nothing_kept = otlp(0).replace("gauge", "other");
    let answer = post(&context, "/v1/metrics", json, nothing_kept.into_bytes()).await;
    assert_eq!(answer.status, 400);
    let answer = post(&context, "/v1/metrics", proto, b"\x0a\x09x".to_vec()).await;
    assert_eq!(
        (answer.status, answer.headers["content-type"].as_bytes()),
        (400, &b"application/x-protobuf"[..])
    );
    assert_eq!(
        post(&context, "/v1/metrics", &[("content-type", "text/plain")], Vec::new()).await.status,
        400
    );
}
