//! Every endpoint below the base URL of a data source has a recording in `tests/grafana`, unless Grafana never calls it.

use super::*;
use serde_json::Value;

const BASE_URLS: [&str; 7] = [
    "/loki/loki/",
    "/loki/api/prom/",
    "/loki/prometheus/",
    "/mimir/",
    "/tempo/",
    "/jaeger/",
    "/alertmanager/api/",
];

/// The methods of Tempo's streaming service that Grafana calls.
const STREAMED: [&str; 3] = ["Search", "MetricsQueryRange", "MetricsQueryInstant"];

/// Paths that no data source of Grafana and no Drilldown app calls. `(a|b)` stands for both texts.
const NOT_CALLED: &[&str] = &[
    "/loki/loki/api/v1/(explain|context|label|index/shards|index/volume_range|format_query|status/buildinfo)",
    "/loki/api/prom/(query|label|label/{name}/values|series|tail)",
    "/(loki/prometheus|mimir)/api/v1/alertmanagers",
    "/mimir(/|/api/v1/read|/api/v1/user_stats|/api/v1/format_query|/api/v1/parse_query|/api/v1/scrape_pools)",
    "/mimir/api/v1/status/(tsdb|metric_names_stats|config|flags|runtimeinfo|walreplay)",
    "/mimir/api/v1/cardinality/(label_names|label_values|active_series)",
    "/mimir/api/v1/targets(|/metadata)",
    "/mimir/api/v1/admin/tsdb/(snapshot|delete_series|cancel_delete_request|clean_tombstones)",
    "/tempo/ready",
    "/alertmanager/api/v2/receivers(|/{name}/test)",
    "/jaeger/api/(operations|v3/trace-summaries|v3/traces)",
];

/// Paths that Grafana calls, and that cannot be replayed.
const NOT_REPLAYED: [&str; 2] = [
    // A WebSocket, whose frames `tests/it/server.rs` checks.
    "/loki/loki/api/v1/tail",
    // The id is random. The tests with `amtool` call it.
    "/alertmanager/api/v2/silence/{id}",
];

/// The paths of the recorded requests that succeeded, without their parameters.
fn recorded_paths() -> Vec<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/grafana/recordings");
    let mut paths = Vec::new();
    for file in std::fs::read_dir(folder).unwrap() {
        for line in std::fs::read_to_string(file.unwrap().path()).unwrap().lines().skip(1) {
            let exchange: Value = serde_json::from_str(line).unwrap();
            if exchange["status"].as_u64().unwrap() < 300 {
                paths.extend(exchange["path"].as_str().unwrap().split('?').next().map(str::to_owned));
            }
        }
    }
    paths
}

/// Whether `path` is an instance of `route`. A placeholder stands for one segment, and `{*name}` for the rest.
fn is_instance(path: &str, route: &str) -> bool {
    let mut segments = path.split('/');
    for part in route.split('/') {
        match segments.next() {
            Some(_) if part.starts_with("{*") => return true,
            Some(segment) if segment == part || part.starts_with('{') => {}
            _ => return false,
        }
    }
    segments.next().is_none()
}

#[test]
fn every_endpoint_that_grafana_calls_has_a_recording() {
    let mut routes: Vec<_> = rows(&context(Limits::default())).into_iter().map(|row| row.path).collect();
    routes.retain(|route| BASE_URLS.iter().any(|base| route.starts_with(base)));
    routes.dedup();
    routes.extend(STREAMED.map(|method| format!("/tempopb.StreamingQuerier/{method}")));
    let exempt: Vec<_> =
        NOT_CALLED.iter().chain(&NOT_REPLAYED).flat_map(|pattern| access::expand(pattern)).collect();
    let unknown: Vec<_> = exempt.iter().filter(|path| !routes.contains(path)).collect();
    assert!(unknown.is_empty(), "the route table lacks {unknown:?}");

    let recorded = recorded_paths();
    routes.retain(|route| !exempt.contains(route) && !recorded.iter().any(|path| is_instance(path, route)));
    assert!(
        routes.is_empty(),
        "record these as tests/grafana/README.md says, or list them as not called: {routes:#?}"
    );
}
