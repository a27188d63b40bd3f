//! `/trefoil/api/v1/service-map`: requests between services in a range, from the metrics that are made of spans. Grafana computes its
//! service graph from the same metrics.

use crate::error::HttpResult;
use crate::query::prometheus::instant_values;
use crate::query::{QueryRequest, json_text};
use base::unit::SECOND_NS;
use rules::service::graph::request_rate;
use serde::Serialize;
use std::collections::BTreeMap;

/// Labels that tell requests apart.
const LABELS: &str = "client, server, connection_type";

/// Requests from one service to another.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Calls {
    client: String,
    server: String,
    /// `database`, `messaging_system`, `virtual_node` for a side that sends no spans, or empty.
    connection_type: String,
    requests_per_second: f64,
    failures_per_second: f64,
    /// Mean duration that the server measured or, if it sends no spans, the client.
    mean_seconds: f64,
    /// 95% of the requests are quicker, by the same measure.
    p95_seconds: f64,
}

/// Body of the response.
#[derive(Serialize)]
struct ServiceMap {
    calls: Vec<Calls>,
}

/// Returns the requests between all services.
pub async fn service_map(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let seconds = (range.length_ns() / SECOND_NS).max(1);
    let mut calls: BTreeMap<[String; 3], Calls> = BTreeMap::new();
    // Measures of clients come first, those of servers replace them.
    for (text, set) in queries(seconds) {
        for (labels, value) in instant_values(&request, text, range.end_ns).await? {
            let label = |name: &str| labels.get(name).unwrap_or_default().to_owned();
            let key = [label("client"), label("server"), label("connection_type")];
            if value.is_finite() {
                set(calls.entry(key).or_default(), value);
            }
        }
    }
    let calls = calls.into_iter().filter(|(_, calls)| calls.requests_per_second > 0.0);
    let calls = calls.map(|([client, server, connection_type], calls)| Calls {
        client,
        server,
        connection_type,
        ..calls
    });
    request.json_with_warnings(json_text(&ServiceMap { calls: calls.collect() })?)
}

/// Stores a value of a query.
type Set = fn(&mut Calls, f64);

/// Queries over the last `seconds`, and where their values belong.
fn queries(seconds: i64) -> Vec<(String, Set)> {
    let rate = |metric: &str| request_rate(metric, LABELS, seconds);
    let mut queries: Vec<(String, Set)> = vec![
        (rate("total"), |calls, value| calls.requests_per_second = value),
        (rate("failed_total"), |calls, value| calls.failures_per_second = value),
    ];
    for side in ["client", "server"] {
        let mean =
            format!("{} / {}", rate(&format!("{side}_seconds_sum")), rate(&format!("{side}_seconds_count")));
        let p95 = format!(
            "histogram_quantile(0.95, sum by (le, {LABELS}) \
             (rate(traces_service_graph_request_{side}_seconds_bucket[{seconds}s])))"
        );
        queries.push((mean, |calls, value| calls.mean_seconds = value));
        queries.push((p95, |calls, value| calls.p95_seconds = value));
    }
    queries
}

#[cfg(test)]
mod tests;
