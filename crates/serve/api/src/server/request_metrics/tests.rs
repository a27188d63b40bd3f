use super::*;

#[test]
fn route_names_have_no_slashes() {
    assert_eq!(route_name("/loki/api/v1/label/{name}/values"), "loki_api_v1_label_name_values");
    assert_eq!(route_name("/loki/loki/api/v1/query"), "loki_api_v1_query");
    assert_eq!(route_name("/mimir/api/v1/query"), "prometheus_api_v1_query");
    assert_eq!(route_name("/ready"), "ready");
    assert_eq!(route_name("/"), "root");
}

#[test]
fn requests_count_for_the_product_of_their_path() {
    let name = |path: &str| metric_of_product(&route_name(path)).map(|metric| metric.name);
    for (path, expected) in [
        ("/prometheus/api/v1/query_range", Some("cortex_request_duration_seconds")),
        ("/api/v1/push", Some("cortex_request_duration_seconds")),
        ("/api/traces/{id}", Some("tempo_request_duration_seconds")),
        ("/api/v2/search/tags", Some("tempo_request_duration_seconds")),
        ("/tempo/api/search", Some("tempo_request_duration_seconds")),
        ("/otlp/v1/traces", Some("tempo_request_duration_seconds")),
        ("/loki/api/v1/push", None),
        ("/api/prom/push", None),
        ("/ready", None),
    ] {
        assert_eq!(name(path), expected, "{path}");
    }
}
