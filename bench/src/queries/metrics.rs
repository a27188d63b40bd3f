//! Queries of dashboards and editors.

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
    /// 30 minutes in steps of 15 s.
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
