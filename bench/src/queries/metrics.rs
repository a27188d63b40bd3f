//! Queries of dashboards and editors.

use crate::server::Server;
use anyhow::Result;
use serde_json::Value;
use std::collections::BTreeMap;

/// Allowed difference of two numbers that should be equal, relative to the larger one.
pub const TOLERANCE: f64 = 1e-9;

/// Query with the path that answers it.
pub struct Query {
    pub name: &'static str,
    /// PromQL; for label values the name of the label.
    pub text: &'static str,
    pub kind: QueryKind,
    /// Whether VictoriaMetrics means the same. Its `rate` does not extrapolate.
    pub is_common: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub enum QueryKind {
    Range,
    LabelValues,
}

const fn range(name: &'static str, text: &'static str, is_common: bool) -> Query {
    Query { name, text, kind: QueryKind::Range, is_common }
}

pub const QUERIES: &[Query] = &[
    range("sum by (job) (rate())", "sum by (job) (rate(http_requests_total[5m]))", false),
    range("topk", "topk(5, sum by (instance) (rate(node_cpu_seconds_total{mode=\"user\"}[5m])))", false),
    range(
        "p99 of histograms",
        "histogram_quantile(0.99, sum by (le, job) (rate(http_request_duration_seconds_bucket[5m])))",
        false,
    ),
    range("gauges", "sum by (instance) (node_memory_Cached_bytes)", true),
    range("max_over_time", "max by (job) (max_over_time(node_memory_MemFree_bytes[10m]))", false),
    range(
        "join",
        "sum by (instance, handler) (http_request_duration_seconds_sum) \
         / on (instance, handler) sum by (instance, handler) (http_request_duration_seconds_count)",
        true,
    ),
    range(
        "regular expressions",
        "sum by (mode) (rate(node_cpu_seconds_total{mode=~\"us.*|sys.*\", instance=~\"10.0.0.1.*\"}[5m]))",
        false,
    ),
    range("one series", "up{instance=\"10.0.0.7:9100\"}", true),
    Query { name: "values of instance", text: "instance", kind: QueryKind::LabelValues, is_common: true },
    Query { name: "names of metrics", text: "__name__", kind: QueryKind::LabelValues, is_common: true },
];

/// Reads every series, so it is too heavy for a dashboard.
pub const COUNT_OF_ALL: Query = range("count of all series", "count({__name__!=\"\"})", false);

impl Query {
    /// Answer over the 30 minutes before `end_seconds`, in steps of 15 s.
    pub async fn ask_recent(&self, server: &Server, end_seconds: i64) -> Result<Answer> {
        self.ask(server, (end_seconds - 30 * 60, end_seconds), 15).await
    }

    /// Answer at the multiples of `step`. All times are in seconds.
    pub async fn ask(&self, server: &Server, (start, end): (i64, i64), step: i64) -> Result<Answer> {
        let aligned = |seconds: i64| (seconds / step * step).to_string();
        let mut params = vec![("start", aligned(start)), ("end", aligned(end))];
        let path = match self.kind {
            QueryKind::LabelValues => format!("api/v1/label/{}/values", self.text),
            QueryKind::Range => {
                params.extend([("query", self.text.to_owned()), ("step", step.to_string())]);
                "api/v1/query_range".to_owned()
            }
        };
        Ok(answer(&serde_json::from_str::<Value>(&server.get(&path, &params).await?)?["data"]))
    }
}

/// Points of each series by its labels; label values are series without points.
pub type Answer = BTreeMap<String, Vec<(f64, f64)>>;

/// Reads the field `data` of a response.
pub fn answer(data: &Value) -> Answer {
    let Some(series) = data["result"].as_array() else {
        let texts = data.as_array().into_iter().flatten().filter_map(Value::as_str);
        return texts.map(|text| (text.to_owned(), Vec::new())).collect();
    };
    let number = |value: &Value| value.as_str().and_then(|text| text.parse().ok()).unwrap_or(f64::NAN);
    let point = |point: &Value| (point[0].as_f64().unwrap_or(f64::NAN), number(&point[1]));
    let points = |one: &Value| one["values"].as_array().into_iter().flatten().map(point).collect();
    series.iter().map(|one| (one["metric"].to_string(), points(one))).collect()
}

/// Describes the first difference of two answers. `tolerance` is relative to the larger number.
pub fn difference(own: &Answer, other: &Answer, tolerance: f64) -> Option<String> {
    if own.len() != other.len() {
        return Some(format!("{} series instead of {}", other.len(), own.len()));
    }
    for ((labels, points), (other_labels, other_points)) in own.iter().zip(other) {
        if labels != other_labels || points.len() != other_points.len() {
            return Some(format!(
                "{other_labels} with {} points instead of {labels} with {}",
                other_points.len(),
                points.len()
            ));
        }
        let is_other = |((a_time, a), (b_time, b)): &(&(f64, f64), &(f64, f64))| {
            a_time != b_time || (a - b).abs() > tolerance * a.abs().max(b.abs())
        };
        if let Some((a, b)) = points.iter().zip(other_points).find(is_other) {
            return Some(format!("{b:?} instead of {a:?} in {labels}"));
        }
    }
    None
}
