//! Results of PromQL queries as numbers.

use super::bounds::Points;
use super::deployment::{get, items};
use crate::harness::Server;
use base::unit::{MS_NS, SECOND_NS};
use serde_json::Value;

/// The labels and values of each series in a response. A histogram gives its count.
fn series(answer: &Value) -> Vec<(Value, Points)> {
    let point = |point: &Value| {
        let value = point[1].as_str().or(point[1]["count"].as_str()).unwrap();
        ((point[0].as_f64().unwrap() * 1e3).round() as i64 * MS_NS, value.parse().unwrap())
    };
    let points =
        |series: &Value| items(&series["values"]).chain(items(&series["histograms"])).map(point).collect();
    items(&answer["data"]["result"]).map(|series| (series["metric"].clone(), points(series))).collect()
}

/// The result of `query` at each step from `start_ns` to `end_ns`.
pub async fn range(
    server: &Server,
    query: &str,
    [start_ns, end_ns, step_ns]: [i64; 3],
) -> Vec<(Value, Points)> {
    let [start, end, step] = [start_ns, end_ns, step_ns].map(|ns| (ns / SECOND_NS).to_string());
    let query = [("query", query), ("start", &start), ("end", &end), ("step", &step)];
    series(&get(server, "/prometheus/api/v1/query_range", &query).await)
}

/// The samples of the series of `selector` from `start_ns` to `end_ns`.
pub async fn samples(server: &Server, selector: &str, start_ns: i64, end_ns: i64) -> Vec<(Value, Points)> {
    let query = format!("{selector}[{}s]", (end_ns - start_ns) / SECOND_NS);
    let time = (end_ns / SECOND_NS).to_string();
    series(&get(server, "/prometheus/api/v1/query", &[("query", &query), ("time", &time)]).await)
}
