mod lines;
mod samples;
mod spans;

use api_common::context::Context;
use axum::body::{Body, HttpBody as _};
use base::{Clock, Pool};
use http::{HeaderValue, Request, StatusCode, header};
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
use std::sync::Arc;
use tower::ServiceExt as _;
use wire::port::grpc::PREFIX_BYTES;
use wire::protobuf::{put_bytes, put_varint};

const EXPORT_LOGS: &str = "/opentelemetry.proto.collector.logs.v1.LogsService/Export";
const EXPORT_METRICS: &str = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export";
const EXPORT_TRACES: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
const POST_SPANS: &str = "/jaeger.api_v2.CollectorService/PostSpans";
const PUSH_LINES: &str = "/logproto.Pusher/Push";

const NOW_NS: i64 = 1_741_640_400_000_000_000;

/// An export of `records`, each a time and a body, as the collector encodes it.
fn export_of(records: &[(u64, &str)]) -> Vec<u8> {
    let mut scope = Vec::new();
    for (time_ns, text) in records {
        let mut value = Vec::new();
        let mut record = Vec::new();
        put_bytes(&mut value, 1, text.as_bytes());
        record.push(1 << 3 | 1);
        record.extend_from_slice(&time_ns.to_le_bytes());
        put_bytes(&mut record, 5, &value);
        put_bytes(&mut scope, 2, &record);
    }
    let mut resource = Vec::new();
    let mut request = Vec::new();
    put_bytes(&mut resource, 2, &scope);
    put_bytes(&mut request, 1, &resource);
    request
}

fn framed(flag: u8, message: &[u8]) -> Vec<u8> {
    let mut out = vec![flag];
    out.extend_from_slice(&(message.len() as u32).to_be_bytes());
    out.extend_from_slice(message);
    out
}

struct GrpcResponse {
    status: String,
    message: String,
    body: Vec<u8>,
}

async fn call(store: &MemoryStore, path: &str, encoding: Option<&str>, body: Vec<u8>) -> GrpcResponse {
    let mut context = Context::with_store(Arc::new(store.clone()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = Clock::manual(NOW_NS));
    let mut request = Request::post(path).header("content-type", "application/grpc");
    if let Some(encoding) = encoding {
        request = request.header("grpc-encoding", encoding);
    }
    let response =
        crate::router::otlp_grpc(&context).oneshot(request.body(Body::from(body)).unwrap()).await.unwrap();
    assert_eq!(response.status(), StatusCode::OK);
    assert_eq!(response.headers()[header::CONTENT_TYPE], "application/grpc");
    let (parts, body) = response.into_parts();
    let length = body.size_hint().exact();
    let collected = body.collect().await.unwrap();
    assert!(
        collected.trailers().is_none() || length.is_none(),
        "some clients ignore trailers after a known length"
    );
    let trailers = collected.trailers().cloned().unwrap_or(parts.headers);
    let text = |name| trailers.get(name).map_or("", |value: &HeaderValue| value.to_str().unwrap()).to_owned();
    GrpcResponse {
        status: text("grpc-status"),
        message: text("grpc-message"),
        body: collected.to_bytes().to_vec(),
    }
}

#[tokio::test]
async fn records_are_stored_in_every_compression() {
    let store = MemoryStore::new();
    let message = export_of(&[(NOW_NS as u64, "one")]);
    let called = call(&store, EXPORT_LOGS, None, framed(0, &message)).await;
    assert_eq!((called.status.as_str(), called.body), ("0", framed(0, b"")));
    for (encoding, at) in [("gzip", 1), ("deflate", 2), ("zstd", 3), ("snappy", 4)] {
        let message = export_of(&[(NOW_NS as u64 + at, "more")]);
        let mut packed = Vec::new();
        use std::io::Read as _;
        match encoding {
            "gzip" => drop(
                flate2::read::GzEncoder::new(&message[..], flate2::Compression::fast())
                    .read_to_end(&mut packed),
            ),
            "deflate" => drop(
                flate2::read::ZlibEncoder::new(&message[..], flate2::Compression::fast())
                    .read_to_end(&mut packed),
            ),
            "snappy" => packed = snap::raw::Encoder::new().compress_vec(&message).unwrap(),
            // A zstd frame with one uncompressed block.
            _ => {
                packed = vec![0x28, 0xb5, 0x2f, 0xfd, 0x20, message.len() as u8];
                packed.extend_from_slice(&((message.len() as u32) << 3 | 1).to_le_bytes()[..3]);
                packed.extend_from_slice(&message);
            }
        }
        let called = call(&store, EXPORT_LOGS, Some(encoding), framed(1, &packed)).await;
        assert_eq!((called.status.as_str(), called.message.as_str()), ("0", ""), "{encoding}");
    }
    assert_eq!(store.row_count(), 5);
    assert_eq!(call(&store, EXPORT_LOGS, None, framed(0, b"")).await.status, "0", "an export of nothing");
}

#[tokio::test]
async fn rejected_records_are_reported() {
    let store = MemoryStore::new();
    let both = export_of(&[(NOW_NS as u64, "good"), (1, "old")]);
    let called = call(&store, EXPORT_LOGS, None, framed(0, &both)).await;
    assert_eq!(called.status, "0");
    assert!(String::from_utf8_lossy(&called.body).contains("has timestamp too old"));
    assert_eq!(&called.body[PREFIX_BYTES + 3..PREFIX_BYTES + 5], &[1 << 3, 1], "one record was rejected");
    let called = call(&store, EXPORT_LOGS, None, framed(0, &export_of(&[(1, "old")]))).await;
    assert_eq!(called.status, "3");
    assert!(
        called.message.starts_with("entry for stream '{service_name=\"unknown_service\"}' has timestamp")
    );
    assert_eq!(store.row_count(), 1);
}

#[tokio::test]
async fn invalid_calls_have_status_codes() {
    let store = MemoryStore::new();
    let code = async |path: &str, encoding, body| call(&store, path, encoding, body).await.status;
    assert_eq!(code("/some.Service/Method", None, framed(0, b"")).await, "12");
    assert_eq!(code(EXPORT_LOGS, Some("br"), framed(1, b"x")).await, "12");
    assert_eq!(code(EXPORT_LOGS, None, b"\0\0".to_vec()).await, "13");
    assert_eq!(code(EXPORT_LOGS, None, b"\0\0\0\0\x09cut".to_vec()).await, "13");
    assert_eq!(code(EXPORT_LOGS, None, [framed(0, b""), framed(0, b"")].concat()).await, "13");
    let called = call(&store, EXPORT_LOGS, None, framed(0, b"\x0a\x09cut")).await;
    assert_eq!((called.status.as_str(), called.message.as_str()), ("3", "unexpected EOF"));
}

#[tokio::test]
async fn spans_are_stored_and_rejected_ones_reported() {
    let store = MemoryStore::new();
    let span = |id: u8| model::span::Span {
        trace_id: [1; 16],
        span_id: [id; 8],
        start_ns: NOW_NS,
        ..Default::default()
    };
    let scopes = [model::trace::ScopeSpans { spans: vec![span(1), span(0)], ..Default::default() }];
    let body = framed(0, &wire::otlp::traces::encode_proto::traces(&scopes));
    let called = call(&store, EXPORT_TRACES, None, body).await;
    assert_eq!((called.status.as_str(), store.row_count()), ("0", 1));
    let text = String::from_utf8_lossy(&called.body).into_owned();
    assert!(text.contains("it has no span id"), "{text}");
    let called = call(&store, EXPORT_TRACES, None, framed(0, b"\xff")).await;
    assert_eq!(called.status, "3");
}

#[tokio::test]
async fn points_are_stored_and_rejected_ones_reported() {
    let store = MemoryStore::new();
    // Two sums with one point each. The second has delta temporality, which is rejected.
    let mut scope = Vec::new();
    for (name, temporality) in [("kept", 2), ("delta", 1)] {
        let mut point = vec![3 << 3 | 1];
        let mut sum = Vec::new();
        let mut metric = Vec::new();
        point.extend_from_slice(&(NOW_NS as u64).to_le_bytes());
        put_bytes(&mut sum, 1, &point);
        put_varint(&mut sum, 2, temporality);
        put_bytes(&mut metric, 1, name.as_bytes());
        put_bytes(&mut metric, 7, &sum);
        put_bytes(&mut scope, 2, &metric);
    }
    let mut resource = Vec::new();
    let mut message = Vec::new();
    put_bytes(&mut resource, 2, &scope);
    put_bytes(&mut message, 1, &resource);
    let called = call(&store, EXPORT_METRICS, None, framed(0, &message)).await;
    assert_eq!((called.status.as_str(), store.row_count()), ("0", 1));
    let text = String::from_utf8_lossy(&called.body).into_owned();
    assert!(text.contains("metric \"delta\": its aggregation temporality"), "{text}");
    assert_eq!(call(&store, EXPORT_METRICS, None, framed(0, b"")).await.status, "0");
    assert_eq!(call(&store, EXPORT_METRICS, None, framed(0, b"\x0a\x09x")).await.status, "3");
}

#[tokio::test]
async fn lines_are_stored_as_by_lokis_distributor() {
    let store = MemoryStore::new();
    let mut time = Vec::new();
    let mut entry = Vec::new();
    let mut stream = Vec::new();
    let mut push = Vec::new();
    put_varint(&mut time, 1, NOW_NS as u64 / 1_000_000_000);
    put_bytes(&mut entry, 1, &time);
    put_bytes(&mut entry, 2, b"a line");
    put_bytes(&mut stream, 1, br#"{app="syslog-ng"}"#);
    put_bytes(&mut stream, 2, &entry);
    put_bytes(&mut push, 1, &stream);
    let called = call(&store, PUSH_LINES, None, framed(0, &push)).await;
    assert_eq!((called.status.as_str(), called.body, store.row_count()), ("0", framed(0, b""), 1));
    let called = call(&store, PUSH_LINES, None, framed(0, b"")).await;
    assert_eq!((called.status.as_str(), called.message.starts_with("error at least one")), ("3", true));
}

#[tokio::test]
async fn spans_of_jaegers_agents_are_stored() {
    let store = MemoryStore::new();
    let mut time = Vec::new();
    let mut span = Vec::new();
    let mut process = Vec::new();
    put_varint(&mut time, 1, NOW_NS as u64 / 1_000_000_000);
    put_bytes(&mut span, 1, &[1; 16]);
    put_bytes(&mut span, 2, &[1; 8]);
    put_bytes(&mut span, 6, &time);
    put_bytes(&mut process, 1, b"shop");
    let mut batch = Vec::new();
    let mut request = Vec::new();
    put_bytes(&mut batch, 1, &span);
    put_bytes(&mut batch, 2, &process);
    put_bytes(&mut request, 1, &batch);
    let called = call(&store, POST_SPANS, None, framed(0, &request)).await;
    assert_eq!((called.status.as_str(), called.body, store.row_count()), ("0", framed(0, b""), 1));
}
