use super::*;
use config::discovery::KubernetesDiscoveryConfig;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

#[derive(Default)]
struct Recorder {
    is_full: bool,
    bodies: Mutex<Vec<u8>>,
    errors: Mutex<String>,
    position: Mutex<Option<String>>,
}

impl Output for Recorder {
    fn emit(&self, _: Signal, body: Vec<u8>) -> BoxFuture<'_, Result<()>> {
        self.bodies.lock().extend(body);
        Box::pin(async { if self.is_full { Err(Error::unavailable("full")) } else { Ok(()) } })
    }

    fn report(&self, error: &str) {
        self.errors.lock().push_str(error);
    }

    fn now_ns(&self) -> i64 {
        1
    }

    fn position(&self, _: &str) -> Option<String> {
        self.position.lock().clone()
    }

    fn store_position(&self, _: &str, position: String) -> BoxFuture<'_, ()> {
        Box::pin(async { *self.position.lock() = Some(position) })
    }
}

/// Runs one watch from version 1 against a server that sends `messages`, and returns the version for the next one.
async fn watch(messages: &[Value], output: &Recorder) -> Option<String> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let api_server = format!("http://{}", listener.local_addr().unwrap());
    let api = &KubernetesApi::new(&KubernetesDiscoveryConfig { api_server, ..Default::default() }).unwrap();
    let server = async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut lines = BufReader::new(&mut stream).lines();
        while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
        let body = messages.iter().map(Value::to_string).collect::<Vec<_>>().join("\n");
        stream.write_all(format!("HTTP/1.1 200 OK\r\n\r\n{body}\n").as_bytes()).await.unwrap();
    };
    let settings = json!({"storage": "file", "objects": [{"name": "pods", "mode": "watch", "exclude_watch_type": ["DELETED"]}]});
    let receiver = &ObjectsReceiver::new(&Keys::new("", &settings));
    let reader =
        ObjectReader { receiver, selection: &receiver.selections[0], api, output, path: "/pods".to_owned() };
    let mut version = Some("1".to_owned());
    assert_eq!(tokio::join!(reader.watch(&mut version), server).0.is_err(), output.is_full);
    version
}

fn change(kind: &str, version: &str) -> Value {
    json!({"type": kind, "object": {"metadata": {"name": "web", "resourceVersion": version}}})
}

#[tokio::test]
async fn excluded_changes_and_bookmarks_only_advance_the_version() {
    let output = Recorder::default();
    let messages = [change("ADDED", "2"), change("DELETED", "3"), change("BOOKMARK", "4")];
    assert_eq!(watch(&messages, &output).await.as_deref(), Some("4"));
    assert_eq!(output.position("").as_deref(), Some("4"));
    assert_eq!(otel_processors::Telemetry::decode(Signal::Line, &output.bodies.lock()).unwrap().len(), 1);
}

#[tokio::test]
async fn a_change_that_was_not_stored_is_requested_again() {
    let output = Recorder { is_full: true, ..Recorder::default() };
    assert_eq!(watch(&[change("ADDED", "2")], &output).await.as_deref(), Some("1"));
}

#[tokio::test]
async fn an_expired_version_is_reported() {
    let output = Recorder::default();
    assert_eq!(watch(&[json!({"type": "ERROR", "object": {"code": 410}})], &output).await, None);
    assert!(output.errors.lock().contains("after version 1"));
}
