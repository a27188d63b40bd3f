use api_common::context::Context;
use axum::body::Body;
use base::{Clock, Pool};
use http::{Request, header};
use http_body_util::BodyExt as _;
use limits::Limits;
use model::append::UsedBy;
use model::memory_store::MemoryStore;
use model::{Ack, Append, Batch, BoxFuture, RejectReason, RejectedStream};
use parking_lot::Mutex;
use std::io::Write as _;
use std::sync::Arc;
use tower::ServiceExt as _;

const NOW_NS: i64 = 1_741_640_400_000_000_000;
const JSON: (&str, &str) = ("content-type", "application/json");
const PROTO: (&str, &str) = ("content-type", "application/x-protobuf");

fn context(store: &MemoryStore) -> Context {
    let mut context = Context::with_store(Arc::new(store.clone()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = Clock::manual(NOW_NS));
    context
}

type Headers<'a> = &'a [(&'a str, &'a str)];

struct Answer {
    status: u16,
    content_type: String,
    text: String,
}

async fn post(context: &Context, path: &str, headers: Headers<'_>, body: impl Into<Body>) -> Answer {
    let mut request = Request::post(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let router =
        if path == "/v1/logs" { crate::router::otlp_http(context) } else { crate::router::http(context, "") };
    let response = router.oneshot(request.body(body.into()).unwrap()).await.unwrap();
    let status = response.status().as_u16();
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let content_type = content_type.map_or("", |value| value.to_str().unwrap()).to_owned();
    let bytes = response.into_body().collect().await.unwrap().to_bytes();
    Answer { status, content_type, text: String::from_utf8_lossy(&bytes).into_owned() }
}

fn json_push(line: &str) -> String {
    format!(r#"{{"streams":[{{"stream":{{"app":"a"}},"values":[["{NOW_NS}","{line}"]]}}]}}"#)
}

fn gzip(data: &[u8]) -> Vec<u8> {
    let mut writer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    writer.write_all(data).unwrap();
    writer.finish().unwrap()
}

#[tokio::test]
async fn every_format_stores_its_lines() {
    let store = MemoryStore::new();
    let context = context(&store);
    let labels = model::Labels::from_pairs([("app", "a")]);
    let line = model::RowRef { ts_ns: NOW_NS, body: b"proto", metadata: model::LabelsRef::EMPTY };
    let proto = wire::loki::encode::push_body(&[(labels.as_ref(), vec![line])]);
    let legacy =
        r#"{"streams":[{"labels":"{app=\"a\"}","entries":[{"ts":"2025-03-10T21:00:00Z","line":"legacy"}]}]}"#;
    let otlp = r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"otlp"}}]}]}]}"#;
    let pushes: [(&str, Headers<'_>, Vec<u8>); 8] = [
        ("/loki/api/v1/push", &[JSON], json_push("json").into()),
        ("/api/prom/push", &[JSON], legacy.into()),
        ("/loki/api/v1/push", &[PROTO], proto.clone()),
        ("/loki/api/v1/push", &[PROTO, ("content-encoding", "gzip")], gzip(&proto)),
        ("/loki/api/v1/push", &[JSON, ("content-encoding", "gzip")], gzip(json_push("gzip").as_bytes())),
        ("/otlp/v1/logs", &[JSON], otlp.into()),
        ("/v1/logs", &[JSON, ("content-encoding", "gzip")], gzip(otlp.as_bytes())),
        (
            "/loki/api/v1/push",
            &[("content-type", "Application/JSON; charset=utf-8")],
            json_push(&"x".repeat(100_000)).into(),
        ),
    ];
    for (path, headers, body) in pushes {
        let answer = post(&context, path, headers, body).await;
        // Loki's own path for OTLP answers as Loki does.
        let expected = if path == "/v1/logs" { (200, "{}") } else { (204, "") };
        assert_eq!((answer.status, answer.text.as_str()), expected, "{path} {headers:?}");
    }
    assert_eq!(store.row_count(), 6, "the repeated ones collapse");
    let metrics = context.registry().render();
    assert!(
        metrics.contains("loki_distributor_lines_received_total{policy=\"\",tenant=\"fake\"} 8"),
        "{metrics}"
    );
}

/// A push with six equal lines, whose stream occurs twice.
fn equal_lines() -> String {
    let line = format!(r#"["{NOW_NS}","row skipped"]"#);
    let stream = format!(r#"{{"stream":{{"app":"a"}},"values":[{line},{line},{line}]}}"#);
    format!(r#"{{"streams":[{stream},{stream}]}}"#)
}

#[tokio::test]
async fn equal_lines_of_one_request_are_events_and_a_retry_adds_none_however_it_is_cut() {
    let store = MemoryStore::new();
    let context = context(&store);
    let labels = model::Labels::from_pairs([("app", "a")]);
    let line = model::RowRef { ts_ns: NOW_NS, body: b"row skipped", metadata: model::LabelsRef::EMPTY };
    let proto = |count| wire::loki::encode::push_body(&[(labels.as_ref(), vec![line; count])]);
    let pushes = [
        (JSON, equal_lines().into_bytes(), 6),
        (JSON, equal_lines().into_bytes(), 6),
        (PROTO, proto(4), 6),
        (PROTO, proto(1), 6),
        (PROTO, proto(9), 9),
    ];
    for (at, (content_type, body, expected)) in pushes.into_iter().enumerate() {
        assert_eq!(post(&context, "/loki/api/v1/push", &[content_type], body).await.status, 204);
        assert_eq!(store.row_count(), expected, "after the push {at}");
    }
}

#[tokio::test]
async fn equal_lines_are_copies_from_an_agent_and_with_the_file_of_loki() {
    for (product, sender) in [("trefoil", "trefoil/0.3.0"), ("loki", "promtail/3.5.0")] {
        let store = MemoryStore::new();
        let context = context(&store);
        let mut config = config::Config::clone(context.config());
        config.file_product = product;
        let context = context.with(|parts| parts.core.config = Arc::new(config));
        let answer =
            post(&context, "/loki/api/v1/push", &[JSON, ("user-agent", sender)], equal_lines()).await;
        assert_eq!((answer.status, store.row_count()), (204, 1), "{product}");
    }
}

type Compress<'a> = &'a dyn Fn(&[u8]) -> Vec<u8>;

#[tokio::test]
async fn every_compression_of_the_collector_is_accepted() {
    let store = MemoryStore::new();
    let context = context(&store);
    let zlib = |data: &[u8]| {
        let mut writer = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
        writer.write_all(data).unwrap();
        writer.finish().unwrap()
    };
    let framed = |data: &[u8]| {
        let mut writer = snap::write::FrameEncoder::new(Vec::new());
        writer.write_all(data).unwrap();
        writer.into_inner().unwrap()
    };
    let block = |data: &[u8]| snap::raw::Encoder::new().compress_vec(data).unwrap();
    let compressions: [(&str, Compress<'_>); 7] = [
        ("identity", &<[u8]>::to_vec),
        ("gzip", &gzip),
        ("zlib", &zlib),
        ("deflate", &zlib),
        ("snappy", &block),
        ("snappy", &framed),
        ("x-snappy-framed", &framed),
    ];
    let json = ("content-type", "application/json; charset=utf-8");
    for (at, (name, compress)) in compressions.into_iter().enumerate() {
        let body = format!(
            r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[{{"body":{{"stringValue":"{at}"}}}}]}}]}}]}}"#
        );
        let answer =
            post(&context, "/otlp/v1/logs", &[json, ("content-encoding", name)], compress(body.as_bytes()))
                .await;
        assert_eq!((answer.status, answer.text.as_str()), (204, ""), "{name}");
        assert_eq!(store.row_count(), at + 1, "{name}");
    }
}

#[tokio::test]
async fn errors_of_invalid_bodies_are_those_of_loki() {
    let store = MemoryStore::new();
    let context = context(&store);
    let cases: [(Headers<'_>, &[u8], u16, &str); 10] = [
        (&[], b"{}", 400, "mime: no media type\n"),
        (&[("content-type", "a/b; x")], b"", 400, "mime: invalid media parameter\n"),
        (&[JSON, ("content-encoding", "br")], b"{}", 400, "Content-Encoding \"br\" not supported\n"),
        (&[JSON], b"", 400, "EOF\n"),
        (&[JSON], b"{}", 422, "error at least one valid stream is required for ingestion\n"),
        (&[JSON, ("content-encoding", "gzip")], b"notgzip", 400, "unexpected EOF\n"),
        (&[PROTO], b"{}", 400, "snappy: corrupt input\n"),
        (&[PROTO], b"\x00", 422, "error at least one valid stream is required for ingestion\n"),
        (&[PROTO], b"\x03\x08\x0a\x09x", 400, "unexpected EOF\n"),
        (&[("content-type", "text/plain")], b"{}", 400, "snappy: corrupt input\n"),
    ];
    for (headers, body, status, text) in cases {
        let answer = post(&context, "/loki/api/v1/push", headers, body.to_vec()).await;
        assert_eq!((answer.status, answer.text.as_str()), (status, text), "{headers:?}");
        assert_eq!(answer.content_type, "text/plain; charset=utf-8");
    }
    let truncated = &gzip(&json_push(&"long ".repeat(1000)).into_bytes())[..40];
    let answer =
        post(&context, "/loki/api/v1/push", &[JSON, ("content-encoding", "gzip")], truncated.to_vec()).await;
    assert!(answer.text.starts_with("loghttp.PushRequest."), "{}", answer.text);
    assert!(answer.text.ends_with("unexpected EOF\n"), "{}", answer.text);
    assert_eq!(store.row_count(), 0);
}

#[tokio::test]
async fn otlp_failures_are_status_messages() {
    let context = context(&MemoryStore::new());
    let cases: [(Headers<'_>, &[u8], u16, &str); 4] = [
        (&[("content-type", "text/plain")], b"x", 400, "content type: text/plain is not supported"),
        (
            &[PROTO, ("content-encoding", "br")],
            b"",
            400,
            "unsupported content encoding br: only deflate, gzip, lz4, snappy, zlib and zstd are supported",
        ),
        (&[PROTO], b"", 422, "error at least one valid stream is required for ingestion"),
        (&[PROTO], b"\xff", 400, "unexpected EOF"),
    ];
    for (headers, body, status, text) in cases {
        let answer = post(&context, "/otlp/v1/logs", headers, body.to_vec()).await;
        assert_eq!((answer.status, answer.content_type.as_str()), (status, "application/octet-stream"));
        assert_eq!(answer.text.as_bytes(), wire::otlp::status(text.as_bytes()), "{text}");
    }
}

#[tokio::test]
async fn otlp_refusals_have_the_format_of_the_request() {
    let mut context = context(&MemoryStore::new());
    let mut config = config::Config::for_tests();
    config.auth_enabled = true;
    context = context.with(|parts| parts.core.config = Arc::new(config));
    let json = ("content-type", "application/json; charset=utf-8");
    let tenant = ("x-scope-orgid", "t1");
    for path in ["/v1/logs", "/otlp/v1/metrics", "/otlp/v1/traces"] {
        let answer = post(&context, path, &[json, tenant], "{\"resource").await;
        assert_eq!((answer.status, answer.content_type.as_str()), (400, "application/json"), "{path}");
        assert!(
            answer.text.starts_with("{\"message\":\"") && answer.text.ends_with("\"}"),
            "{}",
            answer.text
        );
        let answer = post(&context, path, &[json], "{}").await;
        assert_eq!((answer.status, answer.text.as_str()), (401, "{\"message\":\"no org id\"}"), "{path}");
        let answer = post(&context, path, &[PROTO], "").await;
        assert_eq!(
            (answer.status, answer.text.as_bytes()),
            (401, &*wire::otlp::status(b"no org id")),
            "{path}"
        );
    }
}

#[tokio::test]
async fn sizes_are_bounded() {
    let mut context = context(&MemoryStore::new());
    let mut config = config::Config::for_tests();
    config.distributor.max_recv_msg_size = base::unit::ByteSize(2000);
    config.distributor.max_decompressed_size = base::unit::ByteSize(4000);
    config.distributor.max_inflight_bytes = base::unit::ByteSize(32_000);
    context = context.with(|parts| parts.core.config = Arc::new(config));
    let path = "/loki/api/v1/push";
    let long = json_push(&"x".repeat(3000));
    let answer = post(&context, path, &[JSON], long.clone()).await;
    assert_eq!(answer.status, 413);
    assert_eq!(
        answer.text,
        format!("request body too large: message size too large than max ({} vs 2000)\n", long.len())
    );
    let chunks = futures_util::stream::iter([Ok::<_, std::io::Error>(long.clone())]);
    let answer = post(&context, path, &[JSON], Body::from_stream(chunks)).await;
    assert_eq!(
        (answer.status, answer.text.as_str()),
        (413, "request body too large: message size too large than max (2001 vs 2000)\n")
    );
    let zipped = [JSON, ("content-encoding", "gzip")];
    assert_eq!(post(&context, path, &zipped, gzip(long.as_bytes())).await.status, 204);
    let answer = post(&context, path, &zipped, gzip(json_push(&"x".repeat(5000)).as_bytes())).await;
    assert_eq!(answer.status, 413);
    assert!(answer.text.contains("decompressed size too large than max (4001 vs 4000)"), "{}", answer.text);
    let budget = context.pushes().memory();
    assert_eq!(budget.used_bytes(), 0, "the budget is returned");
    let _others = budget.lease(31_990).unwrap();
    let answer = post(&context, path, &[JSON], json_push("x")).await;
    assert_eq!(
        (answer.status, answer.text.as_str()),
        (503, "The server cannot accept more requests at this time.\n")
    );
}

#[tokio::test]
async fn a_push_that_arrives_too_slowly_may_be_repeated() {
    let context = context(&MemoryStore::new());
    for (kind, status) in [(std::io::ErrorKind::TimedOut, 503), (std::io::ErrorKind::InvalidData, 400)] {
        let parts = [Ok("{"), Err(std::io::Error::new(kind, "no more"))];
        let body = Body::from_stream(futures_util::stream::iter(parts));
        let answer = post(&context, "/loki/api/v1/push", &[JSON], body).await;
        assert_eq!(answer.status, status, "{}", answer.text);
    }
}

#[tokio::test]
async fn a_decompressed_body_may_take_a_quarter_of_the_budget() {
    let mut context = context(&MemoryStore::new());
    let mut config = config::Config::for_tests();
    config.distributor.max_inflight_bytes = base::unit::ByteSize(8000);
    context = context.with(|parts| parts.core.config = Arc::new(config));
    let zipped = [JSON, ("content-encoding", "gzip")];
    for (length, status) in [(1000, 204), (3000, 413)] {
        let body = gzip(json_push(&"x".repeat(length)).as_bytes());
        assert_eq!(post(&context, "/loki/api/v1/push", &zipped, body).await.status, status, "{length}");
    }
}

#[tokio::test]
async fn decoding_takes_its_memory_from_the_budget() {
    let mut config = config::Config::for_tests();
    config.distributor.max_inflight_bytes = base::unit::ByteSize(4 << 20);
    let context = context(&MemoryStore::new()).with(|parts| parts.core.config = Arc::new(config));
    let push = async |empty_streams: usize| {
        let body = json_push("x").replacen('[', &format!("[{}", "{},".repeat(empty_streams)), 1);
        post(&context, "/loki/api/v1/push", &[JSON], body).await
    };
    let answer = push(200_000).await;
    assert!(answer.status == 413 && answer.text.contains("max_inflight_bytes"), "{}", answer.text);
    let budget = context.pushes().memory();
    let others = budget.lease(1700 << 10).unwrap();
    assert_eq!(push(66_000).await.status, 503);
    drop(others);
    assert!(![413, 503].contains(&push(66_000).await.status));
    assert_eq!(budget.used_bytes(), 0, "the budget is returned");
}

#[tokio::test]
async fn new_bodies_leave_room_for_the_rows_of_those_that_were_read() {
    let mut context = context(&MemoryStore::new());
    let mut config = config::Config::for_tests();
    config.distributor.max_inflight_bytes = base::unit::ByteSize(8000);
    context = context.with(|parts| parts.core.config = Arc::new(config));
    let push = async |length: usize, has_length: bool| {
        let text = json_push(&"x".repeat(length));
        let parts = text.as_bytes().chunks(100).map(|part| Ok::<_, std::io::Error>(part.to_vec()));
        let parts = futures_util::stream::iter(parts.collect::<Vec<_>>());
        let body = if has_length { Body::from(text) } else { Body::from_stream(parts) };
        post(&context, "/loki/api/v1/push", &[JSON], body).await
    };
    for has_length in [true, false] {
        assert_eq!(push(3000, has_length).await.status, 204);
        let answer = push(4500, has_length).await;
        assert_eq!(answer.status, 413, "sending it again would not help");
        assert!(answer.text.contains("more than the 4000 bytes that one may take"), "{}", answer.text);
        let _others = context.pushes().memory().lease(2000).unwrap();
        assert_eq!(push(3000, has_length).await.status, 503);
        assert_eq!(push(1500, has_length).await.status, 204);
    }
}

#[tokio::test]
async fn tenants_and_rates() {
    let mut context = context(&MemoryStore::new());
    let mut config = config::Config::for_tests();
    config.auth_enabled = true;
    config.querier.multi_tenant_queries_enabled = true;
    context = context.with(|parts| {
        parts.core.config = Arc::new(config);
        parts.core.limits = Limits { ingestion_burst_size_mb: 0.001, ..Limits::default() }.fixed();
    });
    let path = "/loki/api/v1/push";
    let answer = post(&context, path, &[JSON], json_push("x")).await;
    assert_eq!((answer.status, answer.text.as_str()), (401, "no org id\n"));
    let answer = post(&context, path, &[JSON, ("x-scope-orgid", "a|b")], json_push("x")).await;
    assert_eq!((answer.status, answer.text.as_str()), (400, "multiple org IDs present\n"));
    let tenant = [JSON, ("x-scope-orgid", "t1")];
    assert_eq!(post(&context, path, &tenant, json_push(&"x".repeat(1000))).await.status, 204);
    let answer = post(&context, path, &tenant, json_push(&"x".repeat(1000))).await;
    assert_eq!(answer.status, 429);
    assert!(answer.text.starts_with("ingestion rate limit exceeded for user t1 (limit: 4194304 bytes/sec)"));
    let other = [JSON, ("x-scope-orgid", "t2")];
    let answer = post(&context, path, &other, json_push(&"x".repeat(5000))).await;
    assert_eq!(answer.status, 204, "a push above the burst needs a full bucket: {}", answer.text);
    let metrics = context.registry().render();
    assert!(
        metrics
            .contains("loki_discarded_bytes_total{policy=\"\",reason=\"rate_limited\",tenant=\"t1\"} 1000"),
        "{metrics}"
    );
}

/// A store that answers the next append with a given result.
#[derive(Default)]
struct ScriptedStore {
    ack: Mutex<Option<base::Result<Ack>>>,
    batches: Mutex<Vec<Batch>>,
}

impl Append for ScriptedStore {
    fn append(&self, batch: Batch) -> BoxFuture<'_, base::Result<Ack>> {
        self.batches.lock().push(batch);
        let ack = self.ack.lock().take().unwrap_or_else(|| Ok(Ack::default()));
        Box::pin(std::future::ready(ack))
    }
}

#[tokio::test]
async fn old_lines_are_accepted_as_backfill_where_the_tenant_may() {
    const YEAR_NS: i64 = 365 * base::unit::DAY_NS;
    let old = json_push("x").replace(&NOW_NS.to_string(), &(NOW_NS - YEAR_NS).to_string());
    let backfill = [JSON, ("x-trefoil-backfill", "true"), ("x-scope-orgid", "t1")];
    for (has_tenants, setting, status) in [
        (false, "single-tenant", 204),
        (true, "single-tenant", 400),
        (true, "always", 204),
        (false, "never", 400),
    ] {
        let mut context = context(&MemoryStore::new());
        context = context.with(|parts| {
            parts.core.config =
                Arc::new(config::Config { auth_enabled: has_tenants, ..config::Config::default() });
            parts.access.tenancy = auth::Tenancy::open(&parts.core.config);
        });
        // No push fits this rate.
        let limits = Limits {
            backfill: setting.to_owned(),
            ingestion_burst_size_mb: 0.0,
            reject_old_samples_max_age: base::unit::Period(YEAR_NS / 2),
            ..Limits::default()
        };
        context = context.with(|parts| parts.core.limits = limits.fixed());
        for _ in 0..2 {
            let answer = post(&context, "/loki/api/v1/push", &backfill, old.clone()).await;
            assert_eq!(answer.status, status, "{has_tenants} {setting}: {}", answer.text);
        }
        assert_eq!(
            post(&context, "/loki/api/v1/push", &backfill[..1], old.clone()).await.status,
            if has_tenants { 401 } else { 400 }
        );
    }
}

#[tokio::test]
async fn surplus_labels_reach_the_store_as_metadata() {
    let store = Arc::new(ScriptedStore::default());
    let context = context(&MemoryStore::new()).with(|parts| parts.core.stores.logs.append = store.clone());
    let labels = Vec::from_iter((10..26).map(|at| format!(r#""l{at}":"v""#))).join(",");
    let push = format!(r#"{{"streams":[{{"stream":{{{labels}}},"values":[["{NOW_NS}","x"]]}}]}}"#);
    assert_eq!(post(&context, "/loki/api/v1/push", &[JSON], push).await.status, 204);
    let batch = store.batches.lock()[0].clone();
    let stream = batch.streams().next().unwrap();
    assert_eq!(stream.labels.get(model::SURPLUS_LABELS), Some("l24,l25"));
    assert_eq!(stream.rows().next().unwrap().metadata.get("l25"), Some("v"));
}

#[tokio::test]
async fn errors_of_the_store_come_before_those_of_admission() {
    let store = Arc::new(ScriptedStore::default());
    let mut context = context(&MemoryStore::new());
    context = context.with(|parts| parts.core.stores.logs.append = store.clone());
    let two =
        format!(r#"{{"streams":[{{"stream":{{"app":"a"}},"values":[["{NOW_NS}","x"],["1","old"]]}}]}}"#);
    let answer = post(&context, "/loki/api/v1/push", &[JSON], two.clone()).await;
    assert_eq!(answer.status, 400);
    assert!(answer.text.contains("has timestamp too old: 1970-01-01T00:00:00Z"), "{}", answer.text);
    assert_eq!(store.batches.lock()[0].row_count(), 1, "the good line is stored");
    let rejected = vec![RejectedStream {
        stream: 0,
        reason: RejectReason::StreamLimit { limit: 1, used_by: UsedBy::All },
    }];
    *store.ack.lock() = Some(Ok(Ack { rejected }));
    let answer = post(&context, "/loki/api/v1/push", &[JSON], two.clone()).await;
    assert_eq!(answer.status, 429);
    assert!(answer.text.starts_with("maximum active stream limit exceeded"), "{}", answer.text);
    for (path, status) in [("/loki/api/v1/push", 500), ("/otlp/v1/logs", 503)] {
        *store.ack.lock() = Some(Err(base::Error::bug("broken")));
        let otlp = r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"o"}}]}]}]}"#;
        let body = if status == 500 { json_push("x") } else { otlp.to_owned() };
        let answer = post(&context, path, &[JSON], body).await;
        assert_eq!(answer.status, status);
        assert!(answer.text.contains("broken"));
    }
    let metrics = context.registry().render();
    assert!(
        metrics
            .contains("loki_discarded_samples_total{policy=\"\",reason=\"stream_limit\",tenant=\"fake\"} 1"),
        "{metrics}"
    );
}

#[tokio::test]
async fn streams_rejected_by_the_store_are_counted_once() {
    const STREAMS: usize = 30_000;
    let store = Arc::new(ScriptedStore::default());
    let mut context = context(&MemoryStore::new());
    context = context.with(|parts| parts.core.stores.logs.append = store.clone());
    let stream = |n| format!(r#"{{"stream":{{"n":"{n}"}},"values":[["{NOW_NS}","x"]]}}"#);
    let body = format!(r#"{{"streams":[{}]}}"#, (0..STREAMS).map(stream).collect::<Vec<_>>().join(","));
    let reason = RejectReason::StreamLimit { limit: 1, used_by: UsedBy::All };
    // Every third stream is stored.
    let rejected = (1..STREAMS).filter(|at| at % 3 != 0);
    let rejected: Vec<_> = rejected.map(|stream| RejectedStream { stream, reason: reason.clone() }).collect();
    let count = rejected.len();
    *store.ack.lock() = Some(Ok(Ack { rejected }));
    assert_eq!(post(&context, "/loki/api/v1/push", &[JSON], body).await.status, 429);
    let metrics = context.registry().render();
    let line = format!(
        "loki_discarded_samples_total{{policy=\"\",reason=\"stream_limit\",tenant=\"fake\"}} {count}"
    );
    assert!(metrics.contains(&line), "{metrics}");
}
