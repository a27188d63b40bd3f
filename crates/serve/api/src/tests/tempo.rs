mod awkward_spans;

use api_common::context::Context;
use axum::body::Body;
use base::unit::SECOND_NS;
use base::{Clock, Pool};
use http::{Request, header};
use http_body_util::BodyExt as _;
use limits::Limits;
use model::memory_store::MemoryStore;
use serde_json::{Value, json};
use std::sync::Arc;
use tower::ServiceExt as _;

const NOW_S: i64 = 1_741_640_400;
const NOW_NS: i64 = NOW_S * SECOND_NS;
const ID: &str = "000000000000000000000000000abcde";

fn context() -> Context {
    let mut context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = Clock::manual(NOW_NS));
    context
}

struct Answer {
    status: u16,
    content_type: String,
    body: Vec<u8>,
}

impl Answer {
    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| panic!("{}", self.text()))
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }
}

async fn call(context: &Context, request: Request<Body>) -> Answer {
    let response = crate::router::http(context, "").oneshot(request).await.unwrap();
    let status = response.status().as_u16();
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let content_type = content_type.map_or("", |value| value.to_str().unwrap()).to_owned();
    let body = response.into_body().collect().await.unwrap().to_bytes().to_vec();
    Answer { status, content_type, body }
}

async fn get(context: &Context, path: &str) -> Answer {
    call(context, Request::get(path).body(Body::empty()).unwrap()).await
}

async fn get_protobuf(context: &Context, path: &str) -> Answer {
    let request = Request::get(path).header(header::ACCEPT, "application/protobuf");
    call(context, request.body(Body::empty()).unwrap()).await
}

/// Exports with two traces. One has spans of two services, which arrive in different exports.
fn exports() -> [Value; 2] {
    let resource =
        |service: &str| json!({"attributes": [{"key": "service.name", "value": {"stringValue": service}}]});
    let ns = |ms: i64| (NOW_NS - 60 * SECOND_NS + ms * 1_000_000).to_string();
    let root = json!({
        "traceId": ID, "spanId": "0000000000000001", "name": "GET /", "kind": 2,
        "startTimeUnixNano": ns(0), "endTimeUnixNano": ns(250),
        "attributes": [{"key": "http.status_code", "value": {"intValue": "500"}}],
        "status": {"code": 2, "message": "boom"},
        "events": [{"timeUnixNano": ns(5), "name": "exception",
            "attributes": [{"key": "exception.type", "value": {"stringValue": "Oops"}}]}],
    });
    let other = json!({
        "traceId": "1".repeat(32), "spanId": "0000000000000009", "name": "tick",
        "startTimeUnixNano": ns(10), "endTimeUnixNano": ns(11),
    });
    let child = json!({
        "traceId": ID, "spanId": "0000000000000002", "parentSpanId": "0000000000000001", "name": "query", "kind": 3,
        "startTimeUnixNano": ns(30_000), "endTimeUnixNano": ns(30_040),
        "attributes": [{"key": "db.system", "value": {"stringValue": "pg"}}],
    });
    let scope = json!({"name": "lib", "version": "1"});
    [
        json!({"resourceSpans": [{"resource": resource("shop"), "scopeSpans": [{"scope": scope, "spans": [root, other]}]}]}),
        json!({"resourceSpans": [{"resource": resource("db"), "scopeSpans": [{"scope": scope, "spans": [child]}]}]}),
    ]
}

async fn filled() -> Context {
    let context = context();
    for export in exports() {
        let request = Request::post("/v1/traces").header("content-type", "application/json");
        let answer = call(&context, request.body(Body::from(export.to_string())).unwrap()).await;
        assert_eq!((answer.status, answer.text().as_str()), (200, "{}"));
    }
    context
}

#[tokio::test]
async fn traces_are_returned_as_they_were_pushed() {
    let context = filled().await;
    let expected: Vec<_> = exports()
        .iter()
        .map(|export| wire::otlp::traces::json::traces(export.to_string().as_bytes()).unwrap().scopes)
        .map(|mut groups| {
            groups[0].spans.truncate(1);
            groups.remove(0)
        })
        .collect();
    for path in ["/api/traces/", "/tempo/api/traces/"] {
        let answer = get_protobuf(&context, &format!("{path}{ID}")).await;
        assert_eq!((answer.status, answer.content_type.as_str()), (200, "application/protobuf"));
        assert_eq!(wire::otlp::traces::proto::traces(&answer.body).unwrap().scopes, expected);
    }
    let second = get_protobuf(&context, "/tempo/api/v2/traces/abcde?start=1&end=9999999999").await;
    assert_eq!(second.status, 200);
    let trace = wire::otlp::traces::encode_proto::traces(&expected);
    let status = wire::response::tempo::ResponseStatus::default();
    let inspected = wire::response::tempo::trace_v2_proto(&expected, &status);
    assert!(second.body.len() > trace.len() && second.body[..trace.len()] == inspected[..trace.len()]);
    let first = get(&context, "/tempo/api/traces/ABCDE").await.json();
    assert_eq!(first["batches"][0]["resource"]["attributes"][0]["value"]["stringValue"], "shop");
    let span = &first["batches"][0]["scopeSpans"][0]["spans"][0];
    assert_eq!(
        (&span["traceId"], &span["kind"]),
        (&json!("AAAAAAAAAAAAAAAAAAq83g=="), &json!("SPAN_KIND_SERVER"))
    );
    assert_eq!(span["status"], json!({"message": "boom", "code": "STATUS_CODE_ERROR"}));
    assert_eq!(first["batches"][1]["scopeSpans"][0]["spans"][0]["name"], "query");
    let second = get(&context, &format!("/api/v2/traces/{ID}")).await.json();
    assert_eq!(second["trace"]["resourceSpans"], first["batches"]);
    assert_eq!(second["status"], "COMPLETE");
    assert!(second["metrics"]["inspectedBytes"].as_str().unwrap().parse::<u64>().unwrap() > 0);
}

#[tokio::test]
async fn unknown_traces_and_invalid_ids_are_errors() {
    let context = filled().await;
    for (path, status, text) in [
        ("/tempo/api/traces/77", 404, "trace not found\n"),
        ("/tempo/api/traces/xyz", 400, "a trace id has only hexadecimal digits, not \"xyz\"\n"),
        ("/tempo/api/traces/77?start=9&end=3", 400, "start (9000000000 ns) lies after end (3000000000 ns)\n"),
    ] {
        let answer = get(&context, path).await;
        assert_eq!((answer.status, answer.text().as_str()), (status, text), "{path}");
    }
    let small = context.with(|parts| {
        parts.core.limits =
            Limits { max_query_memory: base::unit::ByteSize(500), ..Limits::default() }.fixed();
    });
    let first = get(&small, &format!("/tempo/api/traces/{ID}")).await;
    assert_eq!(first.status, 422, "{}", first.text());
}

/// Sends a trace whose spans are 1 ─ 2 ─ 3 ─ 5 ─ 6 and 1 ─ 4. Only 3 and 4 have a status code.
async fn with_branches() -> Context {
    let span = |(id, parent, status): (u8, u8, u16)| {
        let attribute = json!({"key": "http.status_code", "value": {"intValue": status.to_string()}});
        json!({
            "traceId": ID, "spanId": format!("{id:016x}"), "name": id.to_string(),
            "parentSpanId": if parent == 0 { String::new() } else { format!("{parent:016x}") },
            "startTimeUnixNano": (NOW_NS - 60 * SECOND_NS).to_string(),
            "attributes": if status == 0 { json!([]) } else { json!([attribute]) },
        })
    };
    let spans = [(1, 0, 0), (2, 1, 0), (3, 2, 500), (4, 1, 200), (5, 3, 0), (6, 5, 0)].map(span);
    let context = context();
    let export = json!({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]});
    let request = Request::post("/v1/traces").header("content-type", "application/json");
    assert_eq!(call(&context, request.body(Body::from(export.to_string())).unwrap()).await.status, 200);
    context
}

#[tokio::test]
async fn a_filter_selects_spans_of_a_trace_with_their_relatives() {
    let context = with_branches().await;
    let failed = query("{ .http.status_code = 500 }");
    let both = query(" { .http.status_code > 0 } ");
    for (q, others, expected) in [
        ("", "&match_depth=x", "123456"),
        (&*failed, "", "3"),
        (&failed, "&ancestor_depth=x&keep_hierarchy=false", "3"),
        (&failed, "&match_depth=1", "35"),
        (&failed, "&match_depth=-1", "356"),
        (&failed, "&keep_hierarchy=true", "123"),
        (&failed, "&keep_hierarchy=1&ancestor_depth=1&match_depth=2", "2356"),
        (&failed, "&keep_hierarchy=true&ancestor_depth=0", "3"),
        (&both, "&keep_hierarchy=true&ancestor_depth=1", "1234"),
        (&both, "&keep_hierarchy=true&ancestor_depth=-1&match_depth=-1", "123456"),
        (&query("{ name = \"7\" }"), "", ""),
    ] {
        let answer = get(&context, &format!("/api/v2/traces/{ID}?q={q}{others}")).await;
        assert_eq!(answer.status, 200, "{q}{others}: {}", answer.text());
        let answer = answer.json();
        let spans = answer["trace"]["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array();
        let names = spans.into_iter().flatten().map(|span| span["name"].as_str().unwrap());
        let mut names: Vec<_> = names.collect();
        names.sort_unstable();
        assert_eq!(names.concat(), expected, "{q}{others}");
        let status = if expected.len() == 6 { "COMPLETE" } else { "PARTIAL" };
        assert_eq!(answer["status"], status, "{q}{others}");
    }
    for (parameters, text) in [
        (format!("{failed}&match_depth=-2"), "match_depth must be a number of levels, or -1 for all, not"),
        (format!("{failed}&keep_hierarchy=yes"), "keep_hierarchy must be true or false, not \"yes\""),
        (format!("{failed}&keep_hierarchy=true&ancestor_depth=x"), "ancestor_depth must be"),
        (query("{} | count() > 1"), "the query must be one filter for single spans"),
        (query("{ .a = }"), "parse error"),
    ] {
        let answer = get(&context, &format!("/api/v2/traces/{ID}?q={parameters}")).await;
        assert_eq!(answer.status, 400, "{parameters}");
        assert!(answer.text().contains(text), "{}", answer.text());
    }
}

fn query(text: &str) -> String {
    let escape = |byte: u8| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' => char::from(byte).to_string(),
        other => format!("%{other:02X}"),
    };
    text.bytes().map(escape).collect()
}

#[tokio::test]
async fn searches_answer_as_tempo_does() {
    let context = filled().await;
    let q = query("{ status = error && span.http.status_code >= 500 } >> { .db.system = \"pg\" }");
    let answer =
        get(&context, &format!("/tempo/api/search?q={q}&limit=5&start={}&end={NOW_S}", NOW_S - 600)).await;
    assert_eq!((answer.status, answer.content_type.as_str()), (200, "application/json; charset=UTF-8"));
    let start_ns = NOW_NS - 60 * SECOND_NS;
    let spanset = json!({"spans": [{
        "spanID": "0000000000000002", "name": "query", "startTimeUnixNano": (start_ns + 30 * SECOND_NS).to_string(),
        "durationNanos": "40000000",
        "attributes": [{"key": "db.system", "value": {"stringValue": "pg"}}],
    }], "matched": 1});
    let found = answer.json();
    let expected = json!([{
        "traceID": ID, "rootServiceName": "shop", "rootTraceName": "GET /",
        "startTimeUnixNano": start_ns.to_string(), "durationMs": 30_040,
        "spanSet": spanset, "spanSets": [spanset],
        "serviceStats": {"db": {"spanCount": 1}, "shop": {"spanCount": 1, "errorCount": 1}},
    }]);
    assert_eq!(found["traces"], expected);
    let metrics = &found["metrics"];
    assert_eq!((&metrics["inspectedTraces"], &metrics["completedJobs"]), (&json!(1), &metrics["totalJobs"]));
    for (parameters, ids) in [
        (String::new(), vec!["1".repeat(32), ID.to_owned()]),
        ("?tags=service.name%3Ddb".to_owned(), vec![ID.to_owned()]),
        ("?tags=name%3Dtick".to_owned(), vec!["1".repeat(32)]),
        ("?minDuration=2ms".to_owned(), vec![ID.to_owned()]),
        ("?maxDuration=1.5ms".to_owned(), vec!["1".repeat(32)]),
        ("?limit=1&q=%7B%7D&spss=0".to_owned(), vec![ID.to_owned()]),
        (format!("?start={}&end={}", NOW_S - 3, NOW_S), vec![]),
    ] {
        let found = get(&context, &format!("/tempo/api/search{parameters}")).await.json();
        let found: Vec<_> = found["traces"]
            .as_array()
            .unwrap()
            .iter()
            .map(|trace| trace["traceID"].as_str().unwrap().to_owned())
            .collect();
        assert_eq!(found, ids, "{parameters}");
    }
}

#[tokio::test]
async fn invalid_searches_have_clear_errors() {
    let context = filled().await;
    for (parameters, words) in [
        ("q=%7B", "parse error"),
        ("q=%7B%7D%20%7C%20rate()", "/api/metrics/query_range"),
        ("q=%7B%7D&tags=a%3Db", "exclude each other"),
        ("tags=a", "expected name=value"),
        ("limit=0", "limit must be"),
        ("limit=x", "limit must be"),
        ("spss=101", "spss is 101, the most is 100"),
        ("minDuration=5", "minDuration"),
        ("start=1&end=1741640400", "max_search_duration (732d)"),
        ("start=yesterday", "could not parse \"start\""),
    ] {
        let answer = get(&context, &format!("/tempo/api/search?{parameters}")).await;
        assert_eq!(answer.status, 400, "{parameters}");
        assert!(answer.text().contains(words), "{parameters}: {}", answer.text());
    }
    let boards = get(&context, "/api/search").await;
    assert!(
        boards.text().contains("stores no documents"),
        "this path lists Grafana's boards: {}",
        boards.text()
    );
}

#[tokio::test]
async fn tags_and_their_values() {
    let context = filled().await;
    let names = get(&context, "/tempo/api/search/tags").await.json();
    assert_eq!(names["tagNames"], json!(["db.system", "exception.type", "http.status_code", "service.name"]));
    let scoped = get(&context, "/tempo/api/v2/search/tags").await.json();
    let scopes: Vec<_> =
        scoped["scopes"].as_array().unwrap().iter().map(|scope| scope["name"].as_str().unwrap()).collect();
    assert_eq!(scopes, ["resource", "span", "event", "intrinsic"]);
    assert!(scoped["scopes"][3]["tags"].as_array().unwrap().contains(&json!("rootServiceName")));
    let of_span =
        get(&context, "/api/v2/search/tags?scope=span&q=%7Bresource.service.name%3D%22db%22").await.json();
    assert_eq!(of_span["scopes"], json!([{"name": "span", "tags": ["db.system"]}]));
    assert_eq!(get(&context, "/tempo/api/v2/search/tags?scope=x").await.status, 400);
    let typed = |kind: &str, value: &str| json!([{"type": kind, "value": value}]);
    for (name, parameters, expected) in [
        ("span.http.status_code", "", typed("int", "500")),
        ("span.http.status%255Fcode", "", typed("int", "500")),
        ("resource.service.name", "?q=%7Bname%3D%22query%22%7D", typed("string", "db")),
        (".db.system", "", typed("string", "pg")),
        ("rootName", "", json!([{"type": "string", "value": "GET /"}, {"type": "string", "value": "tick"}])),
    ] {
        let values =
            get(&context, &format!("/tempo/api/v2/search/tag/{name}/values{parameters}")).await.json();
        assert_eq!(values["tagValues"], expected, "{name}");
    }
    let values = get(&context, "/tempo/api/search/tag/service.name/values").await.json();
    assert_eq!(values["tagValues"], json!(["db", "shop"]));
    assert_eq!(values["metrics"]["completedJobs"], values["metrics"]["totalJobs"]);
}

#[tokio::test]
async fn echo_and_build_info() {
    let context = context();
    for path in ["/tempo/api/echo", "/api/echo"] {
        let answer = get(&context, path).await;
        assert_eq!((answer.status, answer.text().as_str()), (200, "echo"), "{path}");
    }
    let build = get(&context, "/tempo/api/status/buildinfo").await.json();
    // Grafana switches streaming on from 2.2.0 on.
    assert_eq!(build["version"], "2.9.0");
}

#[tokio::test]
async fn series_of_spans() {
    let context = filled().await;
    let q = query("{} | count_over_time() by(resource.service.name)");
    let times = format!("&start={}&end={NOW_S}", NOW_S - 60);
    for prefix in ["/tempo", ""] {
        let answer =
            get(&context, &format!("{prefix}/api/metrics/query_range?q={q}{times}&step=30s&exemplars=0"))
                .await;
        assert_eq!((answer.status, answer.content_type.as_str()), (200, "application/json; charset=UTF-8"));
        let samples = |values: [i64; 3]| {
            let sample = |(at, value): (i64, i64)| json!({"timestampMs": ((NOW_S - 60 + at * 30) * 1000).to_string(), "value": value});
            (0..).zip(values).map(sample).collect::<Vec<_>>()
        };
        let series = |service: &str, values| {
            json!({
                "labels": [{"key": "resource.service.name", "value": {"stringValue": service}}],
                "samples": samples(values),
            })
        };
        let found = answer.json();
        assert_eq!(found["series"], json!([series("db", [0, 1, 0]), series("shop", [1, 1, 0])]));
        assert_eq!((&found["status"], &found["metrics"]["inspectedSpans"]), (&Value::Null, &json!("3")));
    }
    let by_either_name = async |name: &str| {
        let path = format!("/tempo/api/metrics/query_range?{name}={q}{times}&step=30s");
        get(&context, &path).await.json()["series"].clone()
    };
    assert_eq!(by_either_name("query").await, by_either_name("q").await);
    let q = query("{} | quantile_over_time(duration, 0.5)");
    let instant = get(&context, &format!("/tempo/api/metrics/query?q={q}&end={NOW_S}&since=2m")).await.json();
    let labels = json!([{"key": "p", "value": {"doubleValue": 0.5}}]);
    assert_eq!(instant["series"], json!([{"labels": labels, "value": 0.04}]));
    let q = query("{ status = error } | rate()");
    let default = get(&context, &format!("/tempo/api/metrics/query_range?q={q}")).await.json();
    let name = json!([{"key": "__name__", "value": {"stringValue": "rate"}}]);
    assert_eq!(default["series"][0]["labels"], name);
    let samples = default["series"][0]["samples"].as_array().unwrap();
    let total: f64 = samples.iter().map(|sample| sample["value"].as_f64().unwrap()).sum();
    assert!((total * 15.0 - 1.0).abs() < 1e-9, "an hour has 240 steps of 15 s, one has a span: {total}");
}

#[tokio::test]
async fn invalid_metrics_queries_have_clear_errors() {
    let context = filled().await;
    let rate = query("{} | rate()");
    for (parameters, status, words) in [
        (String::new(), 400, "parse error"),
        ("q=%7B%7D".to_owned(), 400, "send it to /api/search"),
        (format!("q={rate}&start=9&end=9"), 400, "must lie before end"),
        (
            format!("q={rate}&start={}&end={NOW_S}", NOW_S - 732 * 86_400 - 1),
            400,
            "max_metrics_duration (732d)",
        ),
        (format!("q={rate}&step=0"), 400, "step"),
        (format!("q={rate}&step=1ms"), 400, "11,000 points"),
        (format!("q={rate}&since=x"), 400, "since: "),
    ] {
        let answer = get(&context, &format!("/tempo/api/metrics/query_range?{parameters}")).await;
        assert_eq!(answer.status, status, "{parameters}");
        assert!(answer.text().contains(words), "{parameters}: {}", answer.text());
    }
}

#[tokio::test]
async fn every_path_answers_without_the_tempo_prefix_as_with_it() {
    let context = filled().await;
    let start = format!("start={}", NOW_S - 3600);
    let end = format!("end={NOW_S}");
    let filters = [
        "q=%7B%7D",
        "q=",
        "q=%7B",
        "tags=name%3Dtick",
        "minDuration=5ms",
        "maxDuration=5ms",
        "spss=1",
        start.as_str(),
        end.as_str(),
    ];
    let mut paths = vec!["/api/echo".to_owned(), "/api/status/buildinfo".to_owned()];
    for filter in filters {
        paths.extend([format!("/api/search?{filter}"), format!("/api/search?limit=1&{filter}&{end}")]);
    }
    for api in ["/api", "/api/v2"] {
        paths.extend([
            format!("{api}/traces/{ID}"),
            format!("{api}/search/tags"),
            format!("{api}/search/tag/name/values"),
        ]);
    }
    paths.extend(
        ["query", "query_range"].map(|name| format!("/api/metrics/{name}?q=%7B%7D%7Crate()&{start}&{end}")),
    );
    for prefix in ["", "/below"] {
        let router = crate::router::http(&context, prefix);
        let answer = async |path: String| {
            let request = Request::get(format!("{prefix}{path}")).body(Body::empty()).unwrap();
            let response = router.clone().oneshot(request).await.unwrap();
            (response.status().as_u16(), response.into_body().collect().await.unwrap().to_bytes())
        };
        for path in &paths {
            let expected = answer(format!("/tempo{path}")).await;
            assert_ne!(expected.0, 404, "{prefix}{path}");
            assert_eq!(answer(path.clone()).await, expected, "{prefix}{path}");
        }
        let dashboards = answer("/api/search".to_owned()).await;
        for query in ["limit=5", "query=q", "tag=start", "type=dash-db&tags=a", "start=0&query="] {
            assert_eq!(answer(format!("/api/search?{query}")).await, dashboards, "{query}");
            let request = Request::get(format!("{prefix}/api/search?{query}")).body(Body::empty()).unwrap();
            let response = router.clone().oneshot(request).await.unwrap();
            assert_eq!(response.headers().contains_key("warning"), query == "limit=5", "{query}");
        }
    }
}
