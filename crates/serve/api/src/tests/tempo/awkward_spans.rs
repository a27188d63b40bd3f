//! Spans as real clients send them, and the answers that Grafana needs for them.

use super::*;

fn attribute(key: &str, value: &Value) -> Value {
    json!({"key": key, "value": value})
}

fn text(text: &str) -> Value {
    json!({"stringValue": text})
}

/// A span of the trace [`ID`] that starts `id` milliseconds after the first one, with the members of `more`.
fn span(id: i64, parent: i64, name: &str, more: &Value) -> Value {
    let start_ns = NOW_NS - 60 * SECOND_NS + id * 1_000_000;
    let mut span = json!({
        "traceId": ID, "spanId": format!("{id:016x}"), "name": name,
        "parentSpanId": if parent == 0 { String::new() } else { format!("{parent:016x}") },
        "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": (start_ns + 1_500_000).to_string(),
    });
    span.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    span
}

async fn with_spans(spans: &[Value]) -> Context {
    let context = context();
    let resource = json!({"attributes": [attribute("service.name", &text("shop"))]});
    let export = json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]});
    let request = Request::post("/v1/traces").header("content-type", "application/json");
    assert_eq!(call(&context, request.body(Body::from(export.to_string())).unwrap()).await.status, 200);
    context
}

async fn spansets(context: &Context, q: &str) -> Value {
    get(context, &format!("/tempo/api/search?q={}", query(q))).await.json()["traces"][0]["spanSets"].take()
}

#[tokio::test]
async fn an_unknown_trace_is_empty_in_the_second_version() {
    let context = filled().await;
    for path in ["/tempo/api/v2/traces/77", "/api/v2/traces/77?q={}"] {
        let answer = get(&context, path).await;
        assert_eq!((answer.status, &answer.json()["trace"]), (200, &json!({"resourceSpans": []})), "{path}");
        // The fields 1 and 2, trace and metrics, with the length 0.
        assert_eq!(get_protobuf(&context, path).await.body, [0x0a, 0, 0x12, 0], "{path}");
    }
}

#[tokio::test]
async fn only_zipkin_gets_spans_that_share_an_id() {
    let server = json!({"kind": 2});
    let client = json!({"kind": 3});
    let context = with_spans(&[
        span(1, 0, "root", &server),
        span(4, 1, "call", &client),
        span(4, 1, "serve", &server),
        span(5, 4, "select", &client),
        span(6, 2, "orphan", &client),
    ])
    .await;
    let ids = async |path: &str, list: &str, id: &str, parent: &str| {
        let answer = get(&context, &format!("{path}/{ID}")).await.json();
        let digit = |span: &Value, pointer| {
            span.pointer(pointer).map_or("-", |id| &id.as_str().unwrap()[15..]).to_owned()
        };
        let spans = answer.pointer(list).unwrap().as_array().unwrap().iter();
        spans.map(|span| format!("{}<{}", digit(span, id), digit(span, parent))).collect::<Vec<_>>()
    };
    let mut as_sent = ids("/api/v2/trace", "", "/id", "/parentId").await;
    as_sent.sort();
    assert_eq!(as_sent, ["1<-", "4<1", "4<1", "5<4", "6<2"]);
    let mut unique = ids("/jaeger/api/traces", "/data/0/spans", "/spanID", "/references/0/spanID").await;
    unique.sort();
    assert_eq!(unique, ["1<-", "3<4", "4<1", "5<3", "6<2"]);
    let scopes =
        wire::otlp::traces::proto::traces(&get_protobuf(&context, &format!("/api/traces/{ID}")).await.body);
    let spans = scopes.unwrap().scopes.remove(0).spans;
    let serve = spans.iter().find(|span| span.name == "serve").unwrap();
    assert_eq!((serve.span_id[7], serve.parent_id[7]), (3, 4));
    // A part of the trace has the ids of the whole, although it lacks the client's span.
    let part =
        get(&context, &format!("/api/v2/traces/{ID}?q={}", query(r#"{ name = "serve" }"#))).await.json();
    assert_eq!(part["trace"]["resourceSpans"][0]["scopeSpans"][0]["spans"][0]["spanId"], "AAAAAAAAAAM=");
}

#[tokio::test]
async fn all_values_of_a_name_in_a_search_have_one_plain_type() {
    let items = json!({"arrayValue": {"values": [text("book"), text("pen")]}});
    let code = json!({"intValue": "500"});
    let half = json!({"doubleValue": 0.5});
    let first = [
        attribute("items", &items),
        attribute("code", &code),
        attribute("n", &code),
        attribute("user", &text("ann")),
    ];
    let second = [attribute("code", &text("none")), attribute("n", &half)];
    let context = with_spans(&[
        span(1, 0, "first", &json!({"attributes": first})),
        span(2, 1, "second", &json!({"attributes": second})),
        span(3, 1, "third", &json!({})),
    ])
    .await;
    let sets = spansets(&context, "{} | select(.items, .code, .n) | max(duration) > 1ms").await;
    let expected = [
        attribute("items", &text(r#"["book","pen"]"#)),
        attribute("code", &text("500")),
        attribute("n", &code),
    ];
    assert_eq!(sets[0]["spans"][0]["attributes"], json!(expected));
    assert_eq!(sets[0]["spans"][1]["attributes"], json!(second));
    assert_eq!(sets[0]["attributes"], json!([attribute("max(duration)", &text("1.5ms"))]));
    let by_text = spansets(&context, "{} | by(.user)").await;
    assert_eq!(by_text[1]["attributes"], json!([attribute("by(.user)", &text("nil"))]));
    let by_number = spansets(&context, "{} | by(.n)").await;
    assert_eq!((&by_number[2]["matched"], by_number[2].get("attributes")), (&json!(1), None));
}

#[tokio::test]
async fn a_span_with_several_events_counts_once_and_lists_all_values() {
    let event = |name, kind| json!({"name": name, "attributes": [attribute("type", &text(kind))]});
    let events = json!({"events": [event("first", "Timeout"), event("second", "GaveUp")]});
    let context = with_spans(&[span(1, 0, "charge", &events)]).await;
    for (filter, expected) in [
        ("event.type != nil", Some("Timeout")),
        (r#"event.type = "GaveUp""#, Some("GaveUp")),
        (r#"event.type = "GaveUp" && event:name = "first""#, None),
    ] {
        let q = query(&format!("{{ {filter} }} | count_over_time() by(event.type)"));
        let answer = get(&context, &format!("/api/metrics/query?q={q}")).await.json();
        let series = answer["series"].as_array().into_iter().flatten();
        let counts: Vec<_> = series.map(|one| (one["labels"].clone(), one["value"].as_f64())).collect();
        let expected = expected.map(|kind| (json!([attribute("event.type", &text(kind))]), Some(1.0)));
        assert_eq!(counts, Vec::from_iter(expected), "{filter}");
    }
    let values = get(&context, "/api/search/tag/event.type/values").await.json();
    assert_eq!(values["tagValues"], json!(["GaveUp", "Timeout"]));
}

#[tokio::test]
async fn metrics_measure_the_events_that_the_filters_match() {
    let event =
        |name, bytes| json!({"name": name, "attributes": [attribute("bytes", &json!({"intValue": bytes}))]});
    let events = json!({"events": [event("cache", "1"), event("upload", "200")]});
    let context = with_spans(&[span(1, 0, "save", &events)]).await;
    for (q, expected) in [
        ("{ event.bytes > 100 } | max_over_time(event.bytes)", 200.0),
        (r#"{ event.bytes = 1 } | { event:name = "upload" } | count_over_time()"#, 1.0),
    ] {
        let answer = get(&context, &format!("/tempo/api/metrics/query?q={}", query(q))).await.json();
        assert_eq!(answer["series"][0]["value"].as_f64(), Some(expected), "{q}");
    }
}

#[tokio::test]
async fn names_of_tags_may_have_slashes() {
    let attributes =
        [attribute("a.io/b/values", &text("cart")), attribute("whole", &json!({"doubleValue": 2.0}))];
    let context = with_spans(&[span(1, 0, "get", &json!({"attributes": attributes}))]).await;
    for (path, expected) in [
        ("/api/search/tag/a.io/b/values/values", json!(["cart"])),
        ("/api/v2/search/tag/span.a.io/b%2Fvalues/values", json!([{"type": "string", "value": "cart"}])),
        ("/api/v2/search/tag/span.whole/values", json!([{"type": "float", "value": "2.0"}])),
        ("/api/v2/search/tag/traceDuration/values", json!([])),
    ] {
        assert_eq!(get(&context, path).await.json()["tagValues"], expected, "{path}");
    }
    assert_eq!(get(&context, "/api/v2/search/tag/span.a.io/b").await.status, 404);
}

#[tokio::test]
async fn every_listed_intrinsic_can_be_selected() {
    let context = filled().await;
    let answer = get(&context, "/api/search/tags?scope=intrinsic").await.json();
    let names: Vec<_> =
        answer["tagNames"].as_array().unwrap().iter().map(|name| name.as_str().unwrap()).collect();
    assert!(names.contains(&"trace:rootService"), "{names:?}");
    assert_eq!(spansets(&context, &format!("{{}} | select({})", names.join(", "))).await[0]["matched"], 1);
}

#[tokio::test]
async fn tags_of_a_search_may_belong_to_different_spans() {
    let tags = query("db.system=pg http.status_code=500");
    let answer = get(&filled().await, &format!("/tempo/api/search?tags={tags}")).await.json();
    assert_eq!(answer["traces"][0]["traceID"], ID);
}

#[tokio::test]
async fn a_streaming_search_sends_each_trace_once_and_newest_first() {
    let aged = |(trace, minutes): (u8, i64)| {
        let start_ns = (NOW_NS - minutes * 60 * SECOND_NS).to_string();
        let more = json!({"traceId": format!("{trace:032x}"), "startTimeUnixNano": start_ns, "endTimeUnixNano": start_ns});
        span(1, 0, &format!("trace {trace}"), &more)
    };
    let context = with_spans(&[(1, 1), (2, 30), (3, 40)].map(aged)).await;
    // A `SearchRequest` with the limit 2 and the query `{}`.
    let body = b"\0\0\0\0\x06\x20\x02\x42\x02{}".to_vec();
    let answer =
        call(&context, Request::post("/tempopb.StreamingQuerier/Search").body(body.into()).unwrap()).await;
    let mut rest = &answer.body[..];
    let mut messages = Vec::new();
    while let Some((head, tail)) = rest.split_first_chunk::<5>() {
        let (message, tail) =
            tail.split_at(u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize);
        let message = String::from_utf8_lossy(message);
        messages.push(Vec::from_iter((1..=3).filter(|trace| message.contains(&format!("trace {trace}")))));
        rest = tail;
    }
    assert_eq!(messages, [[1], [2]]);
}
