use super::*;
use base::{Clock, Pool};
use model::memory_store::MemoryStore;
use wire::protobuf::{put_bytes, put_varint};

const NOW_NS: i64 = 1_741_640_400_000_000_000;

fn message(texts: &[(u32, &str)], numbers: &[(u32, u64)]) -> Vec<u8> {
    let mut out = Vec::new();
    texts.iter().for_each(|(field, text)| put_bytes(&mut out, *field, text.as_bytes()));
    numbers.iter().for_each(|(field, number)| put_varint(&mut out, *field, *number));
    out
}

#[test]
fn calls_become_requests_over_http() {
    let mut tags = Vec::new();
    put_bytes(&mut tags, 1, &message(&[(1, "a"), (2, "b c")], &[]));
    for (method, message, url) in [
        (
            "Search",
            message(&[(8, "{ }")], &[(4, 20), (5, 7), (6, 9), (9, 3)]),
            "/api/search?q=%7B%20%7D&limit=20&start=7&end=9&spss=3",
        ),
        ("Search", tags, "/api/search?tags=a%3D%22b%20c%22%20"),
        (
            "SearchTagsV2",
            message(&[(1, "span"), (2, "{}")], &[(3, 7)]),
            "/api/v2/search/tags?scope=span&q=%7B%7D&start=7",
        ),
        (
            "SearchTagValuesV2",
            message(&[(1, "span.a b")], &[(6, 5)]),
            "/api/v2/search/tag/span.a%2520b/values?limit=5",
        ),
        (
            "MetricsQueryRange",
            message(&[(1, "x")], &[(4, 60_000_000_000)]),
            "/api/metrics/query_range?q=x&step=60",
        ),
        ("MetricsQueryInstant", message(&[(1, "x")], &[(2, 1)]), "/api/metrics/query?q=x&start=1"),
    ] {
        let endpoint = endpoint(method, &message).unwrap().unwrap();
        assert_eq!(format!("{}?{}", endpoint.path, endpoint.query), url, "{method}");
    }
    assert_eq!(endpoint("Other", b"").unwrap(), None);
}

async fn answer_to(method: &str, message: &[u8]) -> (String, Vec<u8>) {
    let mut context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = Clock::manual(NOW_NS));
    let router = crate::router::http(&context, "/base");
    let span = r#"[{"traceId":"1a","id":"1","name":"get","timestamp":1741640390000000,"localEndpoint":{"serviceName":"shop"}}]"#;
    let push = Request::post("/base/api/v2/spans").body(Body::from(span)).unwrap();
    assert_eq!(router.clone().oneshot(push).await.unwrap().status(), 202);
    let mut body = vec![0];
    body.extend((message.len() as u32).to_be_bytes());
    body.extend(message);
    let request =
        Request::post(format!("/tempopb.StreamingQuerier/{method}")).body(Body::from(body)).unwrap();
    // The port of OTLP passes such calls on to the router.
    let (parts, body) = forwarded_to(router).oneshot(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap();
    let status =
        body.trailers().cloned().unwrap_or(parts.headers)["grpc-status"].to_str().unwrap().to_owned();
    (status, body.to_bytes().to_vec())
}

#[tokio::test]
async fn every_method_answers_in_protobuf() {
    let text = |text: &str| message(&[(8, text)], &[]);
    for (method, message, content) in [
        ("Search", text("{ }"), "shop"),
        ("SearchTags", Vec::new(), "service.name"),
        ("SearchTagsV2", Vec::new(), "resource"),
        ("SearchTagValues", message(&[(1, "service.name")], &[]), "shop"),
        ("SearchTagValuesV2", message(&[(1, "resource.service.name")], &[]), "string"),
        ("MetricsQueryRange", message(&[(1, "{ } | rate() by(resource.service.name)")], &[]), "shop"),
        ("MetricsQueryInstant", message(&[(1, "{ } | rate() by(resource.service.name)")], &[]), "shop"),
    ] {
        let (status, answer) = answer_to(method, &message).await;
        let answer = String::from_utf8_lossy(&answer).into_owned();
        assert!(status == "0" && answer.contains(content), "{method}: {status} {answer}");
    }
    assert_eq!(answer_to("Search", &text("{ nonsense")).await.0, "3");
    assert_eq!(answer_to("Other", b"").await.0, "12");
}
