//! The memory of a server levels off. The server runs in this process, whose allocator counts the bytes that are not freed.

use crate::harness::{MINUTE, Server, TestClock, http_client, now_ns, wait_for};
use base::platform::{malloc_bytes, thread_ids, thread_state};
use base::unit::SECOND_NS;
use serde_json::{Value, json};

/// Flushes of a day, one every five minutes. Compaction and retention repeat with that period.
const DAY_FLUSHES: u32 = 288;
/// Readings of the live bytes on a measured day. The bytes rise and fall with compaction.
const DAY_READINGS: u32 = 6;
/// Pods that run at a time. A new one replaces the oldest at each flush.
const PODS: u32 = 8;

/// glibc counts the freed chunks in the cache of each thread as used, and these caches take days of flushes to fill.
const TUNABLES: (&str, &str) = ("GLIBC_TUNABLES", "glibc.malloc.tcache_count=0");

fn live_bytes() -> usize {
    malloc_bytes().expect("the C library counts allocated bytes")
}

/// Each compute thread keeps bounded buffers of the largest page that it has met, and ends after ten idle seconds of real time.
fn has_compute_threads() -> bool {
    thread_ids().into_iter().filter_map(thread_state).any(|thread| thread.name == "compute")
}

async fn post(server: &Server, path: &str, body: Value) {
    let request =
        http_client().post(format!("{}{path}", server.url())).header("content-type", "application/json");
    let answer = request.body(body.to_string()).send().await.unwrap();
    assert!(answer.status().is_success(), "{}", answer.text().await.unwrap());
}

/// Sends a line, a gauge, a delta and a span of each pod.
async fn send(server: &Server, flush: u32) {
    let [start, end] = [now_ns() - 60 * SECOND_NS, now_ns()].map(|ns| ns.to_string());
    let resources = |key: &str, items: &str, of_pod: &dyn Fn(u32) -> Value| {
        let resource = |pod: u32| {
            let attributes =
                [("service.name", "shop".to_owned()), ("service.instance.id", format!("pod-{pod}"))]
                    .map(|(key, value)| json!({"key": key, "value": {"stringValue": value}}));
            json!({"resource": {"attributes": attributes}, key: [{items: of_pod(pod)}]})
        };
        Value::from_iter((flush..flush + PODS).map(resource))
    };
    let line = |pod| json!([{"timeUnixNano": end, "body": {"stringValue": format!("order {flush} of {pod} failed")}}]);
    post(server, "/otlp/v1/logs", json!({"resourceLogs": resources("scopeLogs", "logRecords", &line)})).await;
    let points = json!([{"startTimeUnixNano": start, "timeUnixNano": end, "asInt": flush}]);
    let delta = json!({"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": points});
    let metrics =
        |_| json!([{"name": "queue", "gauge": {"dataPoints": points}}, {"name": "orders", "sum": delta}]);
    post(
        server,
        "/otlp/v1/metrics",
        json!({"resourceMetrics": resources("scopeMetrics", "metrics", &metrics)}),
    )
    .await;
    let span = |pod: u32| {
        let trace_id = format!("{:016x}{:016x}", flush + 1, pod);
        let span_id = format!("{:016x}", pod + 1);
        json!([{"traceId": trace_id, "spanId": span_id, "name": "order", "kind": 2, "startTimeUnixNano": start, "endTimeUnixNano": end}])
    };
    post(server, "/v1/traces", json!({"resourceSpans": resources("scopeSpans", "spans", &span)})).await;
}

#[tokio::test]
#[ignore = "needs a long run in a process of its own"]
async fn live_bytes_level_off_over_ten_days_of_flushes() {
    let (name, value) = TUNABLES;
    assert!(std::env::var(name).is_ok_and(|set| set == value), "run this test with {name}={value}");
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    server.add_config(
        "compactor: {retention_enabled: true}\n\
         limits_config: {retention_period: 24h, compactor_blocks_retention_period: 24h, block_retention: 24h}\n",
    );
    server.start().await;
    let mut means = Vec::new();
    for day in 0..10 {
        let mut sum = 0;
        for flush in day * DAY_FLUSHES..(day + 1) * DAY_FLUSHES {
            send(&server, flush).await;
            server.flush().await;
            if flush % 12 == 0 {
                server
                    .get("/loki/api/v1/query_range", &[("query", r#"{service_name="shop"} |= "failed""#)])
                    .await;
                server.get("/prometheus/api/v1/query", &[("query", "sum(increase(orders_total[1h]))")]).await;
                server.get_as("fake", "/tempo/api/search?q=%7B%7D").await.unwrap();
            }
            clock.advance_in_steps(5 * MINUTE, 5 * MINUTE).await;
            if day >= 4 && flush % (DAY_FLUSHES / DAY_READINGS) == 0 {
                wait_for("the end of the compute threads", async || !has_compute_threads()).await;
                sum += live_bytes();
            }
        }
        means.push(sum / DAY_READINGS as usize);
        println!("mean live bytes of each day from the fifth on: {means:?}");
    }
    assert!(
        server.metric("trefoil_store_blocks{", "").await < f64::from(DAY_FLUSHES),
        "blocks are not compacted"
    );
    // The list of deleted blocks is bounded, but takes some days to fill.
    assert!(means[9] < means[4] + means[4] / 20, "{means:?}");
}
