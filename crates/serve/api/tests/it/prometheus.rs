//! Requests of Grafana's Prometheus data source and other clients of Prometheus, and the envelope of responses.

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use config::Config;
use model::memory_store::MemoryStore;
use model::sample::{Buckets, Histogram, ResetHint, Sample, exemplar_body, float_body};
use model::{Append as _, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use serde_json::{Value, json};

const BASE_S: i64 = 1_741_640_400;

async fn app() -> Router {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for (job, step) in [("a", 1.0), ("b", 2.5)] {
        for at in 0..7 {
            let body = float_body(step * at as f64);
            let ts_ns = (BASE_S + at * 10) * 1_000_000_000;
            batch.add_row(RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY });
        }
        batch.end_stream(Labels::from_pairs([("__name__", "requests_total"), ("job", job)]).as_ref());
    }
    let trace = Labels::from_pairs([("trace_id", "t1")]);
    let body = exemplar_body(0.5);
    let ts_ns = (BASE_S + 7) * 1_000_000_000;
    batch.add_row(RowRef { ts_ns, body: &body, metadata: trace.as_ref() });
    batch.end_stream(Labels::from_pairs([("__name__", "requests_total"), ("job", "a")]).as_ref());
    let histogram = Histogram {
        schema: 0,
        is_integer: true,
        reset_hint: ResetHint::Unknown,
        zero_threshold: 0.001,
        zero_count: 1.0,
        count: 4.0,
        sum: 5.5,
        positive: Buckets { spans: vec![(0, 2)], counts: vec![1.0, 2.0] },
        negative: Buckets::default(),
        custom_values: Vec::new(),
    };
    let mut body = Vec::new();
    Sample::Histogram(Box::new(histogram)).encode(&mut body);
    let ts_ns = (BASE_S + 60) * 1_000_000_000;
    batch.add_row(RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY });
    batch.end_stream(Labels::from_pairs([("__name__", "latency")]).as_ref());
    store.append(batch.build()).await.unwrap();
    crate::small_store::service(store, Config::for_tests())
}

async fn send(app: &Router, request: Request<Body>) -> (u16, Value) {
    let answer = crate::small_store::send(app, request).await;
    (answer.status.as_u16(), serde_json::from_str(&answer.body).unwrap())
}

async fn get(app: &Router, path: &str) -> (u16, Value) {
    send(app, Request::get(path).body(Body::empty()).unwrap()).await
}

async fn data(app: &Router, path: &str) -> Value {
    let (status, answer) = get(app, path).await;
    assert_eq!((status, &answer["status"]), (200, &json!("success")), "{path}: {answer}");
    answer["data"].clone()
}

#[tokio::test]
async fn instant_queries_have_four_types_of_results() {
    let app = app().await;
    let at = format!("time={}", BASE_S + 60);
    let vector = data(&app, &format!("/prometheus/api/v1/query?query=requests_total&{at}")).await;
    let point = |job: &str, value: &str| json!({"metric": {"__name__": "requests_total", "job": job}, "value": [BASE_S + 60, value]});
    assert_eq!(vector, json!({"resultType": "vector", "result": [point("a", "6"), point("b", "15")]}));
    let scalar = data(&app, &format!("/api/v1/query?query=1%2B0.5&time={BASE_S}.25")).await;
    assert_eq!(scalar, json!({"resultType": "scalar", "result": [BASE_S as f64 + 0.25, "1.5"]}));
    let text = data(&app, &format!("/api/v1/query?query=%22x%22&{at}")).await;
    assert_eq!(text, json!({"resultType": "string", "result": [BASE_S + 60, "x"]}));
    let query = "requests_total%7Bjob=%22a%22%7D%5B15s%5D";
    let matrix = data(&app, &format!("/api/v1/query?query={query}&{at}")).await;
    assert_eq!(matrix["resultType"], "matrix");
    assert_eq!(matrix["result"][0]["values"], json!([[BASE_S + 50, "5"], [BASE_S + 60, "6"]]));
    let histogram = data(&app, &format!("/api/v1/query?query=latency&{at}")).await;
    let buckets = json!([[3, "-0.001", "0.001", "1"], [0, "0.5", "1", "1"], [0, "1", "2", "2"]]);
    let shown = json!([BASE_S + 60, {"count": "4", "sum": "5.5", "buckets": buckets}]);
    assert_eq!(histogram["result"][0]["histogram"], shown);
}

#[tokio::test]
async fn range_queries_accept_get_and_forms() {
    let app = app().await;
    let form =
        format!("query=rate(requests_total%5B20s%5D)&start={}&end={}&step=20", BASE_S + 20, BASE_S + 60);
    let (_, by_get) = get(&app, &format!("/prometheus/api/v1/query_range?{form}")).await;
    let wanted = json!([[BASE_S + 20, "0.1"], [BASE_S + 40, "0.1"], [BASE_S + 60, "0.1"]]);
    assert_eq!(by_get["data"]["result"][0], json!({"metric": {"job": "a"}, "values": wanted}));
    let request = Request::post("/prometheus/api/v1/query_range")
        .header("Content-Type", "application/x-www-form-urlencoded")
        .body(Body::from(form))
        .unwrap();
    assert_eq!(send(&app, request).await.1, by_get);
}

#[tokio::test]
async fn limits_and_annotations_are_beside_the_data() {
    let app = app().await;
    let at = format!("time={}", BASE_S + 60);
    let (_, answer) = get(&app, &format!("/api/v1/query?query=requests_total&{at}&limit=1")).await;
    assert_eq!(answer["data"]["result"].as_array().unwrap().len(), 1);
    assert_eq!(answer["warnings"], json!(["results truncated due to limit"]));
    let (_, answer) = get(&app, &format!("/api/v1/query?query=quantile(2,requests_total)&{at}")).await;
    let warning = "PromQL warning: quantile value should be between 0 and 1, got 2 (1:10)";
    assert_eq!((&answer["warnings"], answer.get("infos")), (&json!([warning]), None));
    let path = format!("/api/v1/query?query=requests_total&time={}&lookback_delta=5", BASE_S + 66);
    assert_eq!(data(&app, &path).await["result"], json!([]));
}

#[tokio::test]
async fn errors_have_the_envelope() {
    let app = app().await;
    for (path, status, kind, what) in [
        ("query?query=sum(", 400, "bad_data", "invalid parameter \"query\": 1:5: parse error: "),
        (
            "query?query=up&time=x",
            400,
            "bad_data",
            "invalid parameter \"time\": cannot parse \"x\" to a valid",
        ),
        (
            "query_range?query=up&start=0&end=11001&step=1",
            400,
            "bad_data",
            "exceeded maximum resolution of 11,000",
        ),
        (
            "query_range?query=up%5B1m%5D&start=0&end=1&step=1",
            400,
            "bad_data",
            "invalid parameter \"query\": invalid expression type \"range vector\"",
        ),
        (
            "query_range?query=up&start=2&end=1&step=1",
            400,
            "bad_data",
            "invalid parameter \"end\": end timestamp must",
        ),
        ("series", 400, "bad_data", "no match[] parameter provided"),
        (
            "query?query=requests_total%2Bon()requests_total&time=1741640460",
            422,
            "execution",
            "found duplicate series for the match group {} on the right hand-side",
        ),
    ] {
        let (given, answer) = get(&app, &format!("/prometheus/api/v1/{path}")).await;
        assert_eq!(
            (given, &answer["status"], &answer["errorType"]),
            (status, &json!("error"), &json!(kind)),
            "{path}"
        );
        assert!(answer["error"].as_str().unwrap().starts_with(what), "{path}: {answer}");
    }
}

#[tokio::test]
async fn series_labels_metadata_and_build_info() {
    let app = app().await;
    let all = data(&app, "/api/v1/series?match%5B%5D=requests_total%7Bjob=%22b%22%7D").await;
    assert_eq!(all, json!([{"__name__": "requests_total", "job": "b"}]));
    assert_eq!(data(&app, "/api/v1/labels").await, json!(["__name__", "job"]));
    assert_eq!(data(&app, "/prometheus/api/v1/label/job/values").await, json!(["a", "b"]));
    let names = data(&app, "/prometheus/api/v1/label/U____name__/values").await;
    assert_eq!(names, json!([]), "U____name__ is _name_");
    let names = data(&app, "/prometheus/api/v1/label/__name__/values?match%5B%5D=%7Bjob=%22a%22%7D").await;
    assert_eq!(names, json!(["requests_total"]));
    let later = format!("/api/v1/labels?start={}", BASE_S + 61);
    assert_eq!(data(&app, &later).await, json!([]));
    assert_eq!(data(&app, "/api/v1/format_query?query=sum(a)by(b)").await, json!("sum by (b) (a)"));
    assert_eq!(data(&app, "/api/v1/metadata").await, json!({}));
    assert_eq!(data(&app, "/api/v1/metadata?limit=-1").await, json!({}));
    assert_eq!(data(&app, "/prometheus/api/v1/status/buildinfo").await["application"], "Trefoil");
    let exemplars = data(&app, "/api/v1/query_exemplars?query=rate(requests_total%5B5m%5D)").await;
    let one = json!({"labels": {"trace_id": "t1"}, "value": "0.5", "timestamp": BASE_S + 7});
    let of_a = json!({"__name__": "requests_total", "job": "a"});
    assert_eq!(exemplars, json!([{"seriesLabels": of_a, "exemplars": [one]}]));
}

#[tokio::test]
async fn status_and_cardinality() {
    let app = app().await;
    for path in
        ["targets", "scrape_pools", "status/config", "status/flags", "status/runtimeinfo", "status/walreplay"]
    {
        assert!(data(&app, &format!("/prometheus/api/v1/{path}")).await.is_object(), "{path}");
    }
    let (status, names) =
        get(&app, "/prometheus/api/v1/cardinality/label_names?selector=requests_total").await;
    assert_eq!((status, &names["label_values_count_total"]), (200, &json!(3)));
    assert_eq!(names["cardinality"][0], json!({"label_name": "job", "label_values_count": 2}));
    let path = "/prometheus/api/v1/cardinality/label_values?label_names%5B%5D=job&limit=1";
    let (_, values) = get(&app, path).await;
    assert_eq!(values["series_count_total"], 3);
    assert_eq!(values["labels"][0]["series_count"], 2);
    assert_eq!(values["labels"][0]["cardinality"], json!([{"label_value": "a", "series_count": 1}]));
    let query = format!("/api/v1/query?query=requests_total&time={}", BASE_S + 60);
    assert_eq!(data(&app, &query).await.get("stats"), None);
    let stats = data(&app, &format!("{query}&stats=all")).await["stats"].clone();
    assert!(stats["samples"]["totalQueryableSamples"].is_u64(), "{stats}");
}

/// Collects samples by the text of their labels.
#[derive(Default)]
struct SeriesSummaries(Vec<(String, usize, usize)>);

impl wire::series::SeriesVisitor for SeriesSummaries {
    fn visit_series(&mut self, series: &wire::series::Series<'_>) -> Result<(), wire::WireError> {
        let labels = series.labels.iter().map(|(name, value)| [*name, *value].concat());
        let labels = labels.map(|label| String::from_utf8(label).unwrap()).collect::<Vec<_>>().join(",");
        self.0.push((labels, series.floats.len(), series.histograms.len()));
        Ok(())
    }

    fn visit_metadata(&mut self, _: wire::series::MetricMetadata<'_>) {}
}

#[tokio::test]
async fn remote_read_returns_samples() {
    use http_body_util::BodyExt as _;
    use tower::ServiceExt as _;
    use wire::protobuf::{put_bytes, put_varint};
    let mut body = Vec::new();
    for metric in ["requests_total", "latency", "none"] {
        let mut matcher = Vec::new();
        let mut query = Vec::new();
        put_bytes(&mut matcher, 2, b"__name__");
        put_bytes(&mut matcher, 3, metric.as_bytes());
        put_varint(&mut query, 1, (BASE_S * 1000 + 10_000) as u64);
        put_varint(&mut query, 2, (BASE_S * 1000 + 60_000) as u64);
        put_bytes(&mut query, 3, &matcher);
        put_bytes(&mut body, 1, &query);
    }
    let body = snap::raw::Encoder::new().compress_vec(&body).unwrap();
    let request = Request::post("/prometheus/api/v1/read").body(Body::from(body)).unwrap();
    let response = app().await.oneshot(request).await.unwrap();
    assert_eq!(
        (response.status().as_u16(), response.headers()["content-encoding"].as_bytes()),
        (200, &b"snappy"[..])
    );
    let body = response.into_body().collect().await.unwrap().to_bytes();
    let body = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
    // Each result is a message in field 1 with the same fields as a write request.
    let mut rest = &body[..];
    let mut results = Vec::new();
    while let [0x0a, after @ ..] = rest {
        rest = after;
        let result = model::varint::take_bytes(&mut rest).unwrap();
        let mut collected = SeriesSummaries::default();
        wire::prometheus::write_v1::decode(result, &mut collected).unwrap();
        results.push(collected.0);
    }
    let requests = |job| (format!("__name__requests_total,job{job}"), 6, 0);
    let latency = ("__name__latency".to_owned(), 0, 1);
    assert_eq!(results, [vec![requests("a"), requests("b")], vec![latency], vec![]]);
}
