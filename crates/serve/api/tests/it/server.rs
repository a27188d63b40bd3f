//! The server over sockets: tails, compression, limits and shutdown.

use api::context::Context;
use api::server::Server;
use base::unit::Period;
use base::{Clock, Pool};
use config::Config;
use futures_util::StreamExt as _;
use model::memory_store::MemoryStore;
use model::{
    Append as _, BatchBuilder, BoxFuture, Labels, LabelsRef, RowRef, RunStream, Select, Selection, Signal,
    StreamQuery, StreamStats, Tenant,
};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

const START_NS: i64 = 1_741_640_400_000_000_000;
const SECOND_NS: i64 = 1_000_000_000;

struct Running {
    store: MemoryStore,
    address: SocketAddr,
    stop: oneshot::Sender<()>,
    ended: JoinHandle<()>,
}

impl Running {
    async fn start(config: Config) -> Self {
        Self::start_with(|parts| parts.core.config = Arc::new(config)).await
    }

    async fn start_with(change: impl FnOnce(&mut api::context::ContextParts)) -> Self {
        let store = MemoryStore::new();
        let mut context = Context::with_store(Arc::new(store.clone()), Pool::new(1).unwrap());
        context = context.with(|parts| parts.core.clock = Clock::manual(START_NS + 60 * SECOND_NS));
        context = context.with(change);
        let server = Server::bind(context).await.unwrap();
        let address = server.addresses()[0].1;
        let (stop, stopped) = oneshot::channel::<()>();
        let ended = tokio::spawn(server.run(async {
            let _ = stopped.await;
        }));
        Self { store, address, stop, ended }
    }

    async fn push(&self, app: &str, second: i64, text: &str) {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        let labels = Labels::from_pairs([("app", app)]);
        let metadata = Labels::from_pairs([("m", "1")]);
        let ts_ns = START_NS + second * SECOND_NS;
        let line = RowRef { ts_ns, body: text.as_bytes(), metadata: metadata.as_ref() };
        batch.add_rows(labels.as_ref(), [line]);
        self.store.append(batch.build()).await.unwrap();
    }

    async fn tail(&self, path_and_params: &str) -> Tail {
        let url = format!("ws://{}{path_and_params}", self.address);
        Tail(connect_async(url).await.unwrap().0)
    }

    /// Sends `request` unchanged and returns all bytes until the server closes the connection.
    async fn raw(&self, request: &str) -> Vec<u8> {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await.unwrap();
        answer
    }
}

/// A store whose requests for streams never end, or panic.
#[derive(Default)]
struct BrokenStore {
    panics: bool,
    started: Arc<Notify>,
    cancelled: Arc<Notify>,
}

impl Select for BrokenStore {
    fn select(&self, _: Selection) -> RunStream {
        Box::pin(futures_util::stream::pending())
    }

    fn streams(&self, _: StreamQuery) -> BoxFuture<'_, base::Result<Vec<StreamStats>>> {
        struct NotifyOnDrop(Arc<Notify>);
        impl Drop for NotifyOnDrop {
            fn drop(&mut self) {
                self.0.notify_one();
            }
        }
        assert!(!self.panics, "broken store");
        let notify = NotifyOnDrop(self.cancelled.clone());
        Box::pin(async move {
            let _notify = notify;
            self.started.notify_one();
            std::future::pending().await
        })
    }
}

struct Tail(WebSocketStream<MaybeTlsStream<TcpStream>>);

impl Tail {
    /// The next frame with lines.
    async fn frame(&mut self) -> Value {
        loop {
            match self.0.next().await.unwrap().unwrap() {
                Message::Text(text) => return serde_json::from_str(&text).unwrap(),
                Message::Ping(_) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    /// Code and reason of the close frame.
    async fn end(&mut self) -> (u16, String) {
        loop {
            if let Message::Close(Some(frame)) = self.0.next().await.unwrap().unwrap() {
                return (frame.code.into(), frame.reason.to_string());
            }
        }
    }
}

async fn plain() -> Running {
    Running::start(Config::for_tests()).await
}

/// `{app="a"} |= "x"`
const QUERY: &str = "query=%7Bapp%3D%22a%22%7D%20%7C%3D%20%22x%22";

#[tokio::test]
async fn a_tail_sends_past_lines_and_then_new_ones() {
    let running = plain().await;
    running.push("a", 1, "x1").await;
    running.push("a", 2, "x2").await;
    running.push("a", 3, "y").await;
    let mut tail = running.tail(&format!("/loki/api/v1/tail?limit=1&{QUERY}")).await;
    let line = |second: i64, text: &str| {
        let ts_ns = (START_NS + second * SECOND_NS).to_string();
        json!({"stream": {"app": "a", "m": "1"}, "values": [[ts_ns, text]]})
    };
    assert_eq!(tail.frame().await, json!({"streams": [line(2, "x2")]}));
    running.push("b", 4, "x").await;
    running.push("a", 5, "y").await;
    running.push("a", 6, "x6").await;
    assert_eq!(tail.frame().await, json!({"streams": [line(6, "x6")]}));
    tail.0.close(None).await.unwrap();
}

#[tokio::test]
async fn a_tail_can_be_delayed_and_has_a_legacy_format() {
    let running = plain().await;
    let mut tail = running.tail(&format!("/api/prom/tail?delay_for=1&{QUERY}")).await;
    // After the first ping the tail is subscribed to new lines.
    assert!(matches!(tail.0.next().await.unwrap().unwrap(), Message::Ping(_)));
    running.push("a", 1, "x1").await;
    let pushed = tokio::time::Instant::now();
    let entry = json!({"ts": "2025-03-10T21:00:01Z", "line": "x1"});
    assert_eq!(
        tail.frame().await,
        json!({"streams": [{"labels": "{app=\"a\", m=\"1\"}", "entries": [entry]}]})
    );
    assert!(pushed.elapsed() > Duration::from_millis(900), "{:?}", pushed.elapsed());
}

#[tokio::test]
async fn a_tail_sends_lines_in_the_order_of_their_time() {
    let running = plain().await;
    let mut tail = running.tail(&format!("/loki/api/v1/tail?delay_for=1&{QUERY}")).await;
    assert!(matches!(tail.0.next().await.unwrap().unwrap(), Message::Ping(_)));
    // One push with two streams, then a line between theirs.
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for (host, seconds) in [("1", [2, 5]), ("2", [1, 4])] {
        let texts = seconds.map(|second| (START_NS + second * SECOND_NS, format!("x{second}")));
        let rows = texts.iter().map(|(ts_ns, text)| RowRef {
            ts_ns: *ts_ns,
            body: text.as_bytes(),
            metadata: LabelsRef::EMPTY,
        });
        batch.add_rows(Labels::from_pairs([("app", "a"), ("host", host)]).as_ref(), rows);
    }
    running.store.append(batch.build()).await.unwrap();
    running.push("a", 3, "x3").await;
    let mut texts = Vec::new();
    while texts.len() < 5 {
        let frame = tail.frame().await;
        let streams = frame["streams"].as_array().unwrap().clone();
        texts.extend(streams.iter().map(|stream| stream["values"][0][1].as_str().unwrap().to_owned()));
    }
    assert_eq!(texts, ["x1", "x2", "x3", "x4", "x5"]);
}

#[tokio::test]
async fn tails_and_contexts_order_the_lines_of_one_time_as_lists_do() {
    let running = plain().await;
    let query = "query=%7Bapp%3D~%22.%2B%22%7D%7Clogfmt";
    let mut live = running.tail(&format!("/loki/api/v1/tail?{query}")).await;
    assert!(matches!(live.0.next().await.unwrap().unwrap(), Message::Ping(_)));
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for app in ["a", "b", "c", "d"] {
        let texts = [5, 9, 2].map(|number| format!("n={app}{number}"));
        let rows = texts.iter().map(|text| RowRef {
            ts_ns: START_NS,
            body: text.as_bytes(),
            metadata: LabelsRef::EMPTY,
        });
        batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), rows);
    }
    running.store.append(batch.build()).await.unwrap();
    let lines = |json: String| Vec::from_iter(json.split("\"n=").skip(1).map(|rest| rest[..2].to_owned()));
    let get = async |path: String| {
        // Without their labels, the lines are in one list.
        let request = format!("GET /loki/api/v1/{path}&{query}%7Ckeep%20x HTTP/1.0\r\n\r\n");
        lines(String::from_utf8(running.raw(&request).await).unwrap())
    };
    let listed = get("query_range?direction=forward".to_owned()).await;
    assert_eq!(listed.len(), 12);
    assert_eq!(get(format!("context?before=12&time={}", START_NS + 1)).await, listed);
    assert_eq!(lines(live.frame().await.to_string()), listed);
    let mut past = running.tail(&format!("/loki/api/v1/tail?{query}")).await;
    assert_eq!(lines(past.frame().await.to_string()), listed);
}

#[tokio::test]
async fn an_empty_alternative_gets_a_warning() {
    let request = format!("GET /loki/api/v1/query_range?{QUERY}%20or%20%22%22 HTTP/1.0\r\n\r\n");
    let response = String::from_utf8(plain().await.raw(&request).await).unwrap();
    assert!(response.contains("an empty alternative of a line filter matches every line"), "{response}");
}

/// A store without lines whose ingesters are down: its past may lack lines, and its subscriptions have a gap.
struct UnreachableStore;

impl Select for UnreachableStore {
    fn select(&self, selection: Selection) -> RunStream {
        selection.completeness.report_missing("all ingesters are down".to_owned()).unwrap();
        Box::pin(futures_util::stream::empty())
    }

    fn streams(&self, _: StreamQuery) -> BoxFuture<'_, base::Result<Vec<StreamStats>>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }
}

impl model::Follow for UnreachableStore {
    fn follow(&self, _: &Tenant) -> futures_util::stream::BoxStream<'static, model::FollowEvent> {
        futures_util::stream::iter([model::FollowEvent::Missed(0)])
            .chain(futures_util::stream::pending())
            .boxed()
    }
}

#[tokio::test]
async fn a_tail_tells_of_missing_lines_without_waiting_for_a_line() {
    let running =
        Running::start_with(|parts| parts.core.stores.logs.select = Arc::new(UnreachableStore)).await;
    let reason = "all ingesters are down";
    let now_ns = (START_NS + 60 * SECOND_NS).to_string();
    let dropped = json!({"timestamp": now_ns, "labels": {"trefoil_warning": reason}});
    let frame = running.tail(&format!("/loki/api/v1/tail?{QUERY}")).await.frame().await;
    assert_eq!(frame, json!({"streams": [], "dropped_entries": [dropped], "warnings": [reason]}));
    let legacy = running.tail(&format!("/api/prom/tail?{QUERY}")).await.frame().await;
    assert_eq!(legacy["dropped_entries"][0]["Labels"], format!("{{trefoil_warning={reason:?}}}"));
}

#[tokio::test]
async fn grafana_gets_the_gap_in_a_tail_as_a_line() {
    let running =
        Running::start_with(|parts| parts.core.stores.logs.follow = Arc::new(UnreachableStore)).await;
    let mut request =
        format!("ws://{}/loki/api/v1/tail?{QUERY}", running.address).into_client_request().unwrap();
    request.headers_mut().insert("user-agent", "Grafana/12.0.0".parse().unwrap());
    let frame = Tail(connect_async(request).await.unwrap().0).frame().await;
    let line = frame["streams"][0]["values"][0][1].as_str().unwrap();
    assert!(line.starts_with("Trefoil: lines may be missing, because an ingester"), "{frame}");
}

#[tokio::test]
async fn tails_end_with_a_reason() {
    let mut config = Config::for_tests();
    config.querier.tail_max_duration = Period(SECOND_NS / 10);
    let running = Running::start(config).await;
    let mut tail = running.tail(&format!("/loki/api/v1/tail?{QUERY}")).await;
    assert_eq!(tail.end().await, (1011, "reached tail max duration limit".to_owned()));
    let mut metric = running.tail("/loki/api/v1/tail?query=vector(1)").await;
    assert_eq!(metric.end().await, (1011, "only log selector is supported".to_owned()));
}

#[tokio::test]
async fn tails_of_a_tenant_are_limited() {
    let running = plain().await;
    let mut open = Vec::new();
    for _ in 0..10 {
        let mut tail = running.tail(&format!("/loki/api/v1/tail?{QUERY}")).await;
        assert!(matches!(tail.0.next().await.unwrap().unwrap(), Message::Ping(_)));
        open.push(tail);
    }
    let mut refused = running.tail(&format!("/loki/api/v1/tail?{QUERY}")).await;
    let reason = "max concurrent tail requests limit exceeded, count > limit (11 > 10)".to_owned();
    assert_eq!(refused.end().await, (1011, reason));
}

#[tokio::test]
async fn shutdown_ends_tails_and_idle_connections() {
    let running = plain().await;
    let mut tail = running.tail(&format!("/loki/api/v1/tail?{QUERY}")).await;
    assert!(matches!(tail.0.next().await.unwrap().unwrap(), Message::Ping(_)));
    let idle = TcpStream::connect(running.address).await.unwrap();
    running.stop.send(()).unwrap();
    assert_eq!(tail.end().await, (1011, "the server is stopping".to_owned()));
    tokio::time::timeout(Duration::from_secs(10), running.ended).await.unwrap().unwrap();
    drop(idle);
}

#[tokio::test]
async fn long_responses_are_compressed_for_clients_that_accept_it() {
    let running = plain().await;
    for second in 0..100 {
        running.push("a", second, "x marks the spot, again and again").await;
    }
    let path = format!("/loki/api/v1/query_range?start=1741640400&{QUERY}");
    let ask = |more: &str| format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{more}\r\n");
    let plain = running.raw(&ask("")).await;
    let packed = running.raw(&ask("Accept-Encoding: gzip\r\n")).await;
    assert!(packed.len() < plain.len() / 3, "{} {}", packed.len(), plain.len());
    assert!(String::from_utf8_lossy(&packed).contains("content-encoding: gzip"));
}

#[tokio::test]
async fn queries_need_not_escape_quotes() {
    let running = plain().await;
    running.push("a", 1, "<found>").await;
    let path = r#"/loki/api/v1/query_range?start=1741640400&query={app="a"}|="<found>""#;
    // All requests come on one connection, whose upgrade the server declines.
    let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\n");
    let requests = format!("{request}Upgrade: h2c\r\n\r\n{request}\r\n{request}Connection: close\r\n\r\n");
    let answers = running.raw(&requests).await;
    let answers = String::from_utf8_lossy(&answers);
    assert_eq!(answers.matches("HTTP/1.1 200").count(), 3, "{answers}");
    assert_eq!(answers.matches("found").count(), 3, "{answers}");
}

#[tokio::test]
async fn queries_longer_than_a_url_are_answered() {
    let running = plain().await;
    running.push("a7", 1, "found").await;
    let apps: Vec<_> = (0..13_000).map(|at| format!("a{at}")).collect();
    let path =
        format!("/loki/api/v1/query_range?start=1741640400&query=%7Bapp%3D~%22{}%22%7D", apps.join("%7C"));
    assert!(path.len() > 90_000);
    // The second request comes on the same connection.
    let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\n");
    let answer = running.raw(&format!("{request}\r\n{request}Connection: close\r\n\r\n")).await;
    let answer = String::from_utf8_lossy(&answer);
    assert_eq!(answer.matches("found").count(), 2, "{answer}");
}

#[tokio::test]
async fn connections_beyond_the_limit_wait() {
    let mut config = Config::for_tests();
    config.server.http_listen_conn_limit = 1;
    let running = Running::start(config).await;
    let mut first = TcpStream::connect(running.address).await.unwrap();
    first.write_all(b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    let mut head = [0; 15];
    first.read_exact(&mut head).await.unwrap();
    assert_eq!(&head, b"HTTP/1.1 200 OK");
    let second = running.raw("GET /ready HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    tokio::pin!(second);
    assert!(tokio::time::timeout(Duration::from_millis(200), &mut second).await.is_err());
    drop(first);
    assert!(second.await.starts_with(b"HTTP/1.1 200 OK"));
}

#[tokio::test]
async fn http2_works_without_tls() {
    let running = plain().await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    // The preface and an empty SETTINGS frame. The server responds with its own SETTINGS frame, type 4.
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await.unwrap();
    let mut frame = [0; 9];
    stream.read_exact(&mut frame).await.unwrap();
    assert_eq!(frame[3], 4, "{frame:?}");
}

#[tokio::test]
async fn a_query_is_cancelled_when_its_client_disconnects() {
    let store = Arc::new(BrokenStore::default());
    let started = store.started.clone();
    let cancelled = store.cancelled.clone();
    let running = Running::start_with(|parts| parts.core.stores.logs.select = store).await;
    let mut client = TcpStream::connect(running.address).await.unwrap();
    client.write_all(b"GET /loki/api/v1/labels HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    started.notified().await;
    assert!(tokio::time::timeout(Duration::from_millis(200), cancelled.notified()).await.is_err());
    drop(client);
    tokio::time::timeout(Duration::from_secs(10), cancelled.notified()).await.unwrap();
    let metrics = running.raw("GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await;
    let counted = r#"_count{method="GET",route="loki_api_v1_labels",status_code="499",ws="false"} 1"#;
    assert!(String::from_utf8_lossy(&metrics).contains(counted));
}

#[tokio::test]
async fn shutdown_ends_running_queries() {
    let store = Arc::new(BrokenStore::default());
    let started = store.started.clone();
    let cancelled = store.cancelled.clone();
    let running = Running::start_with(|parts| parts.core.stores.logs.select = store).await;
    let mut client = TcpStream::connect(running.address).await.unwrap();
    client.write_all(b"GET /loki/api/v1/labels HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    started.notified().await;
    assert!(tokio::time::timeout(Duration::from_millis(200), cancelled.notified()).await.is_err());
    running.stop.send(()).unwrap();
    tokio::time::timeout(Duration::from_secs(10), running.ended).await.unwrap().unwrap();
    let mut answer = String::new();
    client.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 503 ") && answer.contains("the server is stopping"), "{answer}");
}

#[tokio::test]
async fn a_panic_answers_500_and_is_counted() {
    let store = Arc::new(BrokenStore { panics: true, ..BrokenStore::default() });
    let running = Running::start_with(|parts| parts.core.stores.logs.select = store).await;
    let get = |path: &str| format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    let answer = running.raw(&get("/loki/api/v1/labels")).await;
    assert!(answer.starts_with(b"HTTP/1.1 500 "), "{}", String::from_utf8_lossy(&answer));
    let metrics = running.raw(&get("/metrics")).await;
    assert!(String::from_utf8_lossy(&metrics).contains("\nloki_panic_total 1\n"));
}

#[tokio::test]
async fn other_protocols_have_ports_of_their_own() {
    // Both listeners stay open until both ports are known, so that these differ.
    let [grpc_port, http_port] = testkit::free_ports().unwrap();
    let mut config = Config::for_tests();
    config.server.otlp_grpc_port = grpc_port;
    config.server.otlp_http_port = http_port;
    let receivers = &mut config.distributor.receivers;
    receivers.otlp.protocols.http.endpoint = "127.0.0.1:0".to_owned();
    receivers.otlp.protocols.grpc.endpoint = format!("127.0.0.1:{grpc_port}");
    receivers.zipkin.endpoint = "127.0.0.1:0".to_owned();
    receivers.jaeger.protocols.thrift_binary.endpoint = "127.0.0.1:0".to_owned();
    let mut context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.config = Arc::new(config));
    let server = Server::bind(context).await.unwrap();
    let addresses = server.addresses();
    assert_eq!(
        addresses.iter().map(|(name, _)| *name).collect::<Vec<_>>(),
        ["http", "otlp-grpc", "otlp-http", "otlp-http", "zipkin", "jaeger-binary"],
        "the port of a receiver is open beside another one that is set"
    );
    tokio::spawn(server.run(std::future::pending()));
    let status = |at: usize, path: &'static str| {
        let address = addresses[at].1;
        async move {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let head = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
            stream.write_all(head.as_bytes()).await.unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await.unwrap();
            answer.split(' ').nth(1).unwrap().to_owned()
        }
    };
    assert_eq!(status(0, "/ready").await, "200");
    assert_eq!(status(0, "/otlp/v1/logs").await, "405");
    assert_eq!(status(2, "/v1/logs").await, "405");
    assert_eq!(status(2, "/ready").await, "404");
    assert_eq!(status(3, "/v1/logs").await, "405");
    assert_eq!(status(4, "/api/v2/spans").await, "400", "Zipkin's list of spans needs a service");
}
