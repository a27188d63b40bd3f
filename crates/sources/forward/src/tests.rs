use super::*;
use axum::Router;
use axum::body::Bytes;
use axum::extract::State as AxumState;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::routing::post;
use base::unit::Period;
use config::alerting::RelabelConfig;
use model::sample::float_body;
use model::{BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicU16, AtomicUsize, Ordering};
use std::time::Duration;
use wire::series::{MetricMetadata, Series, SeriesVisitor};

/// Labels of a series, and its samples.
type LabelledSamples = (String, Vec<(i64, f64)>);

/// Versions of the protocol that a server knows.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Knowledge {
    #[default]
    Both,
    /// Reads all messages as 1.0 and gives this status to those that have no sample.
    OnlyV1(u16),
    /// Rejects 1.0, and does not say what it has written.
    OnlyV2,
}

/// Server that notes the samples which it gets, while it is not down.
#[derive(Clone, Default)]
struct Receiver {
    /// Status of its answers while it is down; otherwise 0.
    away: Arc<AtomicU16>,
    knowledge: Knowledge,
    requests: Arc<AtomicUsize>,
    received: Arc<Mutex<Vec<LabelledSamples>>>,
    descriptions: Arc<Mutex<Vec<String>>>,
}

impl SeriesVisitor for Receiver {
    fn visit_series(&mut self, series: &Series<'_>) -> std::result::Result<(), wire::WireError> {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        let labels: Vec<_> =
            series.labels.iter().map(|(name, value)| format!("{}={}", text(name), text(value))).collect();
        self.received.lock().push((labels.join(" "), series.floats.clone()));
        Ok(())
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        let description =
            format!("{} {}: {}", text(metadata.name), metadata.kind.name(), text(metadata.help));
        self.descriptions.lock().push(description);
    }
}

impl Receiver {
    async fn start(&self) -> String {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/write", listener.local_addr().unwrap());
        let router = Router::new().route("/write", post(receive)).with_state(self.clone());
        tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        url
    }

    /// The samples, as soon as there are `count` series.
    async fn wait_for(&self, count: usize) -> Vec<(String, Vec<(i64, f64)>)> {
        for _ in 0..6000 {
            if self.received.lock().len() >= count {
                break;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        std::mem::take(&mut *self.received.lock())
    }
}

async fn receive(
    AxumState(mut receiver): AxumState<Receiver>,
    headers: HeaderMap,
    body: Bytes,
) -> (StatusCode, HeaderMap) {
    receiver.requests.fetch_add(1, Ordering::Relaxed);
    let status = |status: u16| StatusCode::from_u16(status).unwrap();
    let away = receiver.away.load(Ordering::Relaxed);
    if away != 0 {
        let no_pause = HeaderMap::from_iter([(header::RETRY_AFTER, HeaderValue::from_static("0"))]);
        return (status(away), no_pause);
    }
    let message = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
    let is_v2 = headers["x-prometheus-remote-write-version"] == "2.0.0";
    let mut written = HeaderMap::new();
    match (receiver.knowledge, is_v2) {
        (Knowledge::OnlyV1(refusal), true) => {
            // The message has no field of version 1.0.
            wire::prometheus::write_v1::decode(&message, &mut receiver).unwrap();
            return (status(refusal), written);
        }
        (Knowledge::OnlyV2, false) => return (StatusCode::UNSUPPORTED_MEDIA_TYPE, written),
        (_, false) => wire::prometheus::write_v1::decode(&message, &mut receiver).unwrap(),
        (knowledge, true) => {
            wire::prometheus::write_v2::decode(&message, &mut receiver).unwrap();
            if knowledge == Knowledge::Both {
                written.insert("x-prometheus-remote-write-samples-written", HeaderValue::from(1));
            }
        }
    }
    (StatusCode::NO_CONTENT, written)
}

fn batch(ts_ms: i64, names: &[&str]) -> Batch {
    let mut builder = BatchBuilder::new(Tenant::single(), Signal::Sample, ts_ms * 1_000_000);
    for name in names {
        let row = RowRef { ts_ns: ts_ms * 1_000_000, body: &float_body(1.5), metadata: LabelsRef::EMPTY };
        builder.add_rows(Labels::from_pairs([("__name__", *name)]).as_ref(), [row]);
    }
    builder.build()
}

fn settings(url: &str) -> (GlobalConfig, RemoteWriteConfig) {
    let external_labels = BTreeMap::from([("cluster".to_owned(), "a".to_owned())]);
    let mut remote = RemoteWriteConfig { url: url.to_owned(), ..RemoteWriteConfig::default() };
    remote.queue_config.batch_send_deadline = Period(20_000_000);
    remote.queue_config.max_backoff = Period(50_000_000);
    remote.write_relabel_configs = vec![RelabelConfig {
        source_labels: vec!["__name__".to_owned()],
        regex: "secret.*".to_owned(),
        action: "drop".to_owned(),
        ..RelabelConfig::default()
    }];
    (GlobalConfig { external_labels, ..GlobalConfig::default() }, remote)
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_arrive_after_an_outage_and_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Receiver::default();
    let (global, remote) = settings(&receiver.start().await);
    let open = || Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
    let forwarder = open();
    forwarder.apply(&global, std::slice::from_ref(&remote)).unwrap();
    forwarder.append(&batch(1000, &["secret_a", "up"])).await.unwrap();
    let expected = |ts_ms, name: &str| (format!("__name__={name} cluster=a"), vec![(ts_ms, 1.5)]);
    assert_eq!(receiver.wait_for(1).await, [expected(1000, "up")]);
    receiver.away.store(503, Ordering::Relaxed);
    forwarder.append(&batch(2000, &["up"])).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    forwarder.shutdown().await;
    receiver.away.store(0, Ordering::Relaxed);
    let forwarder = open();
    forwarder.apply(&global, &[remote]).unwrap();
    forwarder.append(&batch(3000, &["up"])).await.unwrap();
    assert_eq!(receiver.wait_for(2).await, [expected(2000, "up"), expected(3000, "up")]);
    forwarder.shutdown().await;
}

/// Times of the samples that `receiver` gets, as soon as there are `count`.
async fn times(receiver: &Receiver, count: usize) -> Vec<i64> {
    receiver.wait_for(count).await.into_iter().map(|(_, samples)| samples[0].0).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_for_a_server_that_was_never_reached_survive_a_restart() {
    for damaged_positions in [None, Some(""), Some("{\"http://127")] {
        let directory = tempfile::tempdir().unwrap();
        let receiver = Receiver::default();
        receiver.away.store(503, Ordering::Relaxed);
        let (global, remote) = settings(&receiver.start().await);
        let open = || Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
        let forwarder = open();
        forwarder.apply(&global, std::slice::from_ref(&remote)).unwrap();
        forwarder.append(&batch(1000, &["up"])).await.unwrap();
        tokio::time::sleep(Duration::from_millis(100)).await;
        forwarder.shutdown().await;
        if let Some(text) = damaged_positions {
            std::fs::write(directory.path().join("queue/positions.json"), text).unwrap();
        }
        receiver.away.store(0, Ordering::Relaxed);
        let forwarder = open();
        forwarder.apply(&global, &[remote]).unwrap();
        forwarder.append(&batch(3000, &["up"])).await.unwrap();
        assert_eq!(times(&receiver, 2).await, [1000, 3000], "{damaged_positions:?}");
        forwarder.shutdown().await;
    }
}

/// Copies a queue that an earlier version has written.
fn earlier_queue(name: &str, directory: &Path) {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/golden").join(name);
    std::fs::create_dir(directory).unwrap();
    for file in std::fs::read_dir(golden).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), directory.join(file.file_name())).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_queue_of_earlier_versions_is_taken_over() {
    // The server has the sample of second 1 in one of them. The other has no positions, because no server was reached.
    for (name, expected) in [("reached", &[2000, 3000][..]), ("never-reached", &[1000, 3000])] {
        let directory = tempfile::tempdir().unwrap();
        earlier_queue(name, &directory.path().join("queue"));
        let receiver = Receiver::default();
        let (global, mut remote) = settings(&receiver.start().await);
        remote.name = "other".to_owned();
        let forwarder = Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
        forwarder.apply(&global, &[remote]).unwrap();
        forwarder.append(&batch(3000, &["up"])).await.unwrap();
        assert_eq!(times(&receiver, 2).await, expected, "{name}");
        forwarder.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_wait_for_a_server_that_is_busy_or_has_another_token() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Receiver::default();
    let (global, mut remote) = settings(&receiver.start().await);
    remote.queue_config.min_backoff = Period(50_000_000);
    let forwarder = Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
    forwarder.apply(&global, &[remote]).unwrap();
    for status in [503, 401] {
        receiver.away.store(status, Ordering::Relaxed);
        receiver.requests.store(0, Ordering::Relaxed);
        forwarder.append(&batch(i64::from(status), &["up"])).await.unwrap();
        while receiver.requests.load(Ordering::Relaxed) == 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        tokio::time::sleep(Duration::from_millis(400)).await;
        // The server names a pause of 0, which stands for the usual one.
        let requests = receiver.requests.load(Ordering::Relaxed);
        assert!(requests <= 30, "{requests} requests");
        receiver.away.store(0, Ordering::Relaxed);
        assert_eq!(times(&receiver, 1).await, [i64::from(status)]);
    }
    forwarder.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_password_is_used_after_a_reload() {
    let directory = tempfile::tempdir().unwrap();
    let (passwords, mut seen) = tokio::sync::mpsc::unbounded_channel();
    let note = move |headers: HeaderMap| {
        let _ = passwords.send(headers[header::AUTHORIZATION].clone());
        async { StatusCode::NO_CONTENT }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (global, mut remote) = settings(&format!("http://{}/write", listener.local_addr().unwrap()));
    tokio::spawn(async move { axum::serve(listener, Router::new().route("/write", post(note))).await });
    remote.basic_auth.username = "me".to_owned();
    let forwarder = Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
    for (password, expected) in [("old", "Basic bWU6b2xk"), ("new", "Basic bWU6bmV3")] {
        remote.basic_auth.password = config::Secret::new(password);
        forwarder.apply(&global, std::slice::from_ref(&remote)).unwrap();
        forwarder.append(&batch(1000, &["up"])).await.unwrap();
        assert_eq!(seen.recv().await.unwrap(), expected);
    }
    forwarder.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_gets_the_version_that_it_knows() {
    let kinds = [204, 400, 415].map(Knowledge::OnlyV1);
    for knowledge in kinds.into_iter().chain([Knowledge::OnlyV2, Knowledge::Both]) {
        let directory = tempfile::tempdir().unwrap();
        let receiver = Receiver { knowledge, ..Receiver::default() };
        let (global, mut remote) = settings(&receiver.start().await);
        remote.protobuf_message = "io.prometheus.write.v2.Request".to_owned();
        let forwarder = Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
        forwarder.apply(&global, &[remote]).unwrap();
        forwarder.append(&batch(1000, &["up"])).await.unwrap();
        // One that knows only 2.0 gets the first samples twice, because it does not say that it has them.
        let count = if knowledge == Knowledge::OnlyV2 { 2 } else { 1 };
        assert_eq!(times(&receiver, count).await, vec![1000; count], "{knowledge:?}");
        receiver.requests.store(0, Ordering::Relaxed);
        forwarder.append(&batch(2000, &["up"])).await.unwrap();
        assert_eq!(times(&receiver, 1).await, [2000], "{knowledge:?}");
        assert_eq!(receiver.requests.load(Ordering::Relaxed), 1, "{knowledge:?}: the version stays");
        forwarder.shutdown().await;
    }
}

#[test]
fn series_stay_in_order_and_requests_small() {
    let selection = request::Selection {
        external_labels: Vec::new(),
        relabeling: Vec::new(),
        has_exemplars: false,
        has_histograms: false,
        oldest_ms: 2000,
    };
    let names: Vec<String> = (0..50).map(|number| format!("m{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let batches = [batch(1000, &names), batch(2000, &names), batch(3000, &names)];
    let (lists, dropped) = request::RequestBuilder::default().build(&batches, &selection, 3, 10);
    assert_eq!((lists.len(), dropped), (3, 50));
    let mut seen = BTreeMap::<String, Vec<i64>>::new();
    for request in lists.iter().flatten() {
        assert!(request.samples <= 10);
        let mut receiver = Receiver::default();
        wire::prometheus::write_v1::decode(&request.message, &mut receiver).unwrap();
        for (labels, floats) in receiver.received.lock().drain(..) {
            seen.entry(labels).or_default().push(floats[0].0);
        }
    }
    assert_eq!(seen.len(), 50);
    assert!(seen.values().all(|times| times[..] == [2000, 3000]));
}

#[tokio::test(flavor = "multi_thread")]
async fn version_2_sends_descriptions_with_the_series() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Receiver::default();
    let (global, mut remote) = settings(&receiver.start().await);
    remote.protobuf_message = "io.prometheus.write.v2.Request".to_owned();
    let forwarder = Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
    forwarder.describe_with(|| {
        let name = "calls".to_owned();
        let kind = wire::series::MetricType::Counter;
        vec![MetricDescription { name, kind, help: "Calls.".to_owned(), unit: String::new() }]
    });
    forwarder.apply(&global, std::slice::from_ref(&remote)).unwrap();
    forwarder.append(&batch(1000, &["up", "calls_total"])).await.unwrap();
    let mut received = receiver.wait_for(2).await;
    received.sort_by(|a, b| a.0.cmp(&b.0));
    let expected = |name: &str| (format!("__name__={name} cluster=a"), vec![(1000, 1.5)]);
    assert_eq!(received, [expected("calls_total"), expected("up")]);
    assert_eq!(*receiver.descriptions.lock(), ["calls_total counter: Calls."]);
    remote.protobuf_message = "other".to_owned();
    assert!(check(&global, &[remote]).unwrap_err().to_string().contains("protobuf_message"));
    forwarder.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_requests_all_change_the_version() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Receiver { knowledge: Knowledge::OnlyV1(415), ..Receiver::default() };
    let (global, mut remote) = settings(&receiver.start().await);
    remote.protobuf_message = "io.prometheus.write.v2.Request".to_owned();
    remote.queue_config.max_samples_per_send = 2;
    let forwarder = Forwarder::new(directory.path().join("queue"), Registry::default(), Clock::System);
    forwarder.apply(&global, &[remote]).unwrap();
    let names: Vec<String> = (0..40).map(|number| format!("m{number}")).collect();
    forwarder.append(&batch(1000, &Vec::from_iter(names.iter().map(String::as_str)))).await.unwrap();
    assert_eq!(receiver.wait_for(40).await.len(), 40);
    forwarder.shutdown().await;
}

#[test]
fn a_conversion_to_version_2_keeps_samples_and_descriptions() {
    let series = |name: &'static str, floats| Series {
        labels: vec![(b"__name__", name.as_bytes())],
        floats,
        ..Series::default()
    };
    let all = [series("calls_total", vec![(1, 2.0), (2, 3.0)]), series("empty", Vec::new())];
    let kind = wire::series::MetricType::Counter;
    let metadata = [MetricMetadata { name: b"calls", kind, help: b"Calls.", unit: b"" }];
    let convert = |series: &[Series<'_>]| {
        message::to_version_2(
            &compressed(&wire::prometheus::encode::write_request(series, &metadata)).unwrap(),
            &[],
        )
    };
    let mut receiver = Receiver::default();
    wire::prometheus::write_v2::decode(&decompressed(&convert(&all).unwrap()).unwrap(), &mut receiver)
        .unwrap();
    assert_eq!(*receiver.received.lock(), [("__name__=calls_total".to_owned(), vec![(1, 2.0), (2, 3.0)])]);
    assert_eq!(*receiver.descriptions.lock(), ["calls_total counter: Calls."]);
    // An empty message of version 2.0 would look like one that the server has not understood.
    assert!(convert(&all[1..]).is_none() && message::to_version_2(b"damaged", &[]).is_none());
}
