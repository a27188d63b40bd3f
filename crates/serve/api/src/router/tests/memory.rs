//! No endpoint allocates much more than it leases. Each row of the table is called under a counting allocator: reading rows over the
//! data of many services, and rows that can have a body with bodies of many tiny items.

use super::isolation::requests;
use super::isolation::server::{DataSet, TestServer, escaped};
use super::outage::NOW_NS;
use super::{Effect, Row, rows};
use base::unit::SECOND_NS;
use http::{Method, Request, header};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use testkit::allocations::{CountingAllocator, PeakMeter, is_alone};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// A request may allocate this many times what it leases. Leases are estimates, and lists have spare room.
const FACTOR_MAX: u64 = 4;
/// Memory that any request may take without a lease.
const UNLEASED_BYTES: u64 = 4 << 20;

const SERVICES: usize = 400;
/// Bodies up to 256 KiB need no lease.
const BODY_BYTES: usize = 264 << 10;
/// A request that waits for an event is measured up to this time.
const WAIT: Duration = Duration::from_secs(20);

const JSON: &str = "application/json";

struct Payload {
    name: &'static str,
    content_type: &'static str,
    body: Vec<u8>,
}

struct Measurement {
    request: String,
    /// `None` if the request has not ended.
    status: Option<u16>,
    allocated_bytes: u64,
    leased_bytes: u64,
}

impl Measurement {
    fn ratio(&self) -> f64 {
        self.allocated_bytes.saturating_sub(UNLEASED_BYTES) as f64 / self.leased_bytes.max(1) as f64
    }
}

fn bodies_of_tiny_items() -> [Payload; 5] {
    let many = |item: &str| item.repeat(BODY_BYTES / item.len());
    let nested = |message: Vec<u8>, field: u32| {
        let mut out = Vec::new();
        wire::protobuf::put_bytes(&mut out, field, &message);
        out
    };
    let objects = format!("[{}{{}}]", many("{},"));
    let records = nested(nested(many("\x12\0").into_bytes(), 2), 1);
    [
        Payload {
            name: "streams",
            content_type: JSON,
            body: format!(r#"{{"streams":{objects}}}"#).into_bytes(),
        },
        Payload { name: "objects", content_type: JSON, body: objects.into_bytes() },
        Payload { name: "broken lines", content_type: JSON, body: many("{\n").into_bytes() },
        Payload { name: "records", content_type: "application/x-protobuf", body: records },
        Payload {
            name: "form",
            content_type: "application/x-www-form-urlencoded",
            body: many("a=b&").into_bytes(),
        },
    ]
}

/// Pushes a line, a sample and a span of each service.
async fn push_services(server: &TestServer) {
    let time = (NOW_NS - 30 * SECOND_NS).to_string();
    let names = Vec::from_iter((0..SERVICES).map(|number| format!("service-{number}")));
    let resource =
        |name: &str| json!({"attributes": [{"key": "service.name", "value": {"stringValue": name}}]});
    let mut streams = Vec::new();
    let mut metrics = Vec::new();
    let mut spans = Vec::new();
    for (number, name) in names.iter().enumerate() {
        streams.push(json!({"stream": {"app": name}, "values": [[time, format!("ERROR {name} failed")]]}));
        let metric = json!({"name": "up", "gauge": {"dataPoints": [{"timeUnixNano": time, "asDouble": 1}]}});
        metrics.push(json!({"resource": resource(name), "scopeMetrics": [{"metrics": [metric]}]}));
        let span = json!({
            "traceId": format!("{:032x}", number + 1), "spanId": format!("{:016x}", 1), "kind": 2, "name": "get",
            "startTimeUnixNano": time, "endTimeUnixNano": time,
        });
        spans.push(json!({"resource": resource(name), "scopeSpans": [{"spans": [span]}]}));
    }
    let pushes: [(&str, Value); 3] = [
        ("/loki/api/v1/push", json!({"streams": streams})),
        ("/v1/metrics", json!({"resourceMetrics": metrics})),
        ("/v1/traces", json!({"resourceSpans": spans})),
    ];
    for (path, body) in pushes {
        let answer = server.send(&server.admin, Request::post(path), body.to_string().into_bytes()).await;
        assert!(answer.0 < 300, "{path}: {answer:?}");
    }
}

/// The rows of the table, without those that repeat another one below a prefix.
fn distinct_rows(server: &TestServer) -> Vec<Row> {
    let mut rows = rows(&server.context);
    let paths = BTreeSet::from_iter(rows.iter().map(|row| row.path.clone()));
    let is_alias = |path: &str| {
        let of_loki = path.strip_prefix("/loki").filter(|rest| rest.starts_with("/loki/"));
        let rest = of_loki.or(path.strip_prefix("/prometheus")).or(path.strip_prefix("/mimir"));
        rest.is_some_and(|rest| paths.contains(rest))
    };
    rows.retain(|row| !is_alias(&row.path));
    rows
}

async fn measure(server: &TestServer, row: &Row, path: &str, sent: &Payload) -> Measurement {
    let request = Request::builder().method(&row.method).uri(escaped(path));
    let request = request.header(header::CONTENT_TYPE, sent.content_type);
    let body = sent.body.clone();
    let budgets = [server.context.query_memory(), server.context.pushes().memory()];
    budgets.iter().for_each(|budget| budget.reset_peak());
    let meter = PeakMeter::start();
    let answer = tokio::time::timeout(WAIT, server.send(&server.admin, request, body)).await;
    Measurement {
        allocated_bytes: meter.peak_bytes(),
        leased_bytes: budgets.iter().map(|budget| budget.peak_bytes()).sum(),
        status: answer.ok().map(|(status, _)| status),
        request: format!("{} {path} {}", row.method, sent.name),
    }
}

#[tokio::test]
async fn endpoints_allocate_little_more_than_they_lease() {
    if !is_alone("endpoints_allocate_little_more_than_they_lease") {
        return;
    }
    let data = DataSet { teams: &["shop"], partner: "post", email: "buyer@first.test", card: "k1111" };
    let server = TestServer::start(data).await;
    push_services(&server).await;
    let mut rows = distinct_rows(&server);
    // Reads come before anything changes their data, and calls that can stop the server come last.
    rows.sort_by_key(|row| (row.effect != Effect::Reads, matches!(row.effect, Effect::Operates(_))));
    let bodies = bodies_of_tiny_items();
    let mut measured = Vec::new();
    for row in &rows {
        let is_get = row.method == Method::GET;
        // A row for POST with the handler of GET would only repeat the queries of that row.
        if is_get || (row.effect == Effect::Reads && !row.has_get_handler) {
            for (path, body) in requests::groups(row).into_iter().flatten() {
                measured.push(
                    measure(&server, row, &path, &Payload { name: "", content_type: JSON, body }).await,
                );
            }
        }
        if !is_get {
            for sent in &bodies {
                measured.push(measure(&server, row, &row.path.replace(['{', '}'], ""), sent).await);
            }
        }
    }
    // These start the work of the stores, which has budgets of its own.
    measured.retain(|one| !one.request.contains(" /flush") && !one.request.contains(" /compact "));
    measured.sort_by(|one, other| other.ratio().total_cmp(&one.ratio()));
    println!("ratio, allocated KiB, leased KiB, status, request");
    for one in &measured {
        let Measurement { request, status, allocated_bytes, leased_bytes } = one;
        println!(
            "{:12.1} {:8} {:8} {status:?} {request}",
            one.ratio(),
            allocated_bytes >> 10,
            leased_bytes >> 10
        );
    }
    let excessive = measured.iter().filter(|one| one.ratio() > FACTOR_MAX as f64).count();
    assert!(
        excessive == 0,
        "the first {excessive} requests of the table allocate too much beyond their leases"
    );
}
