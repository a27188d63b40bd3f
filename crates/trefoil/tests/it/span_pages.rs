//! Queries over pages of spans that have many streams.

use crate::harness::{Server, http_client, now_ns};
use base::unit::SECOND_NS;
use serde_json::{Value, json};

const SERVICES: i64 = 200;
const SPANS_PER_SERVICE: i64 = 20;
const NAMES: i64 = 100;

/// One half of the spans of all services. The times of both halves alternate.
fn spans(start_ns: i64, half: i64) -> Value {
    let text = |key: String, value: String| json!({"key": key, "value": {"stringValue": value}});
    let span = |service: i64, number: i64| {
        let id = (service * SPANS_PER_SERVICE + number) * 2 + half + 1;
        let time = (start_ns + (number * 2 + half) * SECOND_NS).to_string();
        let attributes = [
            text("route".into(), format!("/{}", number % 2)),
            text(format!("detail{}", service % NAMES), format!("{id:0>300}")),
        ];
        json!({
            "traceId": format!("{id:032x}"), "spanId": format!("{id:016x}"), "name": "order",
            "startTimeUnixNano": time, "endTimeUnixNano": time, "attributes": attributes,
        })
    };
    let resource = |service: i64| {
        let spans: Vec<Value> = (0..SPANS_PER_SERVICE).map(|number| span(service, number)).collect();
        let attributes = [text("service.name".into(), format!("service-{service}"))];
        json!({"resource": {"attributes": attributes}, "scopeSpans": [{"spans": spans}]})
    };
    json!({"resourceSpans": Vec::from_iter((0..SERVICES).map(resource))})
}

#[tokio::test(flavor = "multi_thread")]
async fn overlapping_blocks_of_many_services_need_little_memory_and_list_all_tags() {
    let mut server = Server::with_limits("max_query_memory: 32MB");
    server.start().await;
    let client = http_client();
    let start_ns = now_ns() - 120 * SECOND_NS;
    for half in 0..2 {
        let request = client.post(format!("{}/v1/traces", server.url()));
        let request =
            request.header("content-type", "application/json").body(spans(start_ns, half).to_string());
        request.send().await.unwrap().error_for_status().unwrap();
        server.flush().await;
    }
    let get = async |path: &str, query: &str| -> Value {
        let request = client.get(format!("{}/tempo/api/{path}", server.url())).query(&[("q", query)]);
        let text = request.send().await.unwrap().text().await.unwrap();
        serde_json::from_str(&text).unwrap_or_else(|_| panic!("{path}: {text}"))
    };
    let counts = get("metrics/query", "{} | count_over_time() by (span.route)").await;
    let values = counts["series"].as_array().unwrap().iter().map(|series| series["value"].as_f64().unwrap());
    assert_eq!(Vec::from_iter(values), [(SERVICES * SPANS_PER_SERVICE) as f64; 2], "{counts}");
    // The second answer without a condition comes from the page cache.
    for query in ["", "", "{ span.route = \"/1\" }"] {
        let tags = get("v2/search/tags", query).await.to_string();
        assert_eq!(tags.matches("\"detail").count() as i64, NAMES, "{query}: {tags}");
    }
}
