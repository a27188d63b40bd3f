use super::*;
use crate::entry::Entry;
use crate::outbox::{Delivery, Intake, OutboxOptions};
use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use axum::response::IntoResponse as _;
use base::Clock;
use base::unit::{DAY_NS, Period};
use model::Labels;
use std::path::Path;
use tokio::sync::mpsc;

/// Status of an answer, and its headers.
type TestAnswer = (StatusCode, [(&'static str, &'static str); 1]);

const NO_HEADER: [(&str, &str); 1] = [("x-test", "")];

/// Starts a server that answers as `answer` says, and a client for it. Returns the headers of the requests.
async fn start(
    directory: &Path,
    answer: impl Fn(usize, &HeaderMap) -> TestAnswer + Clone + Send + Sync + 'static,
) -> (Arc<Outbox>, Intake, mpsc::UnboundedReceiver<HeaderMap>) {
    start_part(directory, OutboxPart::Lines, answer).await
}

/// Works like [`start`], with a client for `part`.
async fn start_part(
    directory: &Path,
    part: OutboxPart,
    answer: impl Fn(usize, &HeaderMap) -> TestAnswer + Clone + Send + Sync + 'static,
) -> (Arc<Outbox>, Intake, mpsc::UnboundedReceiver<HeaderMap>) {
    start_with(directory, part, ClientConfig::default(), answer).await
}

/// Works like [`start_part`], with further settings from `config`.
async fn start_with(
    directory: &Path,
    part: OutboxPart,
    config: ClientConfig,
    answer: impl Fn(usize, &HeaderMap) -> TestAnswer + Clone + Send + Sync + 'static,
) -> (Arc<Outbox>, Intake, mpsc::UnboundedReceiver<HeaderMap>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (sender, requests) = mpsc::unbounded_channel();
    let count = Arc::new(AtomicUsize::new(0));
    let handler = move |headers: HeaderMap| {
        let answer = answer(count.fetch_add(1, Ordering::Relaxed), &headers);
        let _ = sender.send(headers);
        async move { answer.into_response() }
    };
    tokio::spawn(async move { axum::serve(listener, Router::new().fallback(handler)).await.unwrap() });
    let (outbox, intake) = Outbox::open(OutboxOptions {
        directory: directory.to_owned(),
        bytes_max: 1 << 30,
        when_full: crate::outbox::WhenFull::Drop,
        registry: Registry::default(),
        clock: Clock::System,
    })
    .unwrap();
    let mut config = ClientConfig {
        url,
        batchwait: Period(1),
        report_interval: Period(0),
        drop_rate_limited_batches: true,
        ..config
    };
    // Only a pause that the server names is shorter than a test.
    config.backoff_config.min_period = Period::seconds(600);
    outbox.set_clients(&[client_name(&config, part)]);
    let client =
        Client::new(&config, part, outbox.clone(), AgentFacts::default(), &Registry::default()).unwrap();
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        client.run(stopped).await;
        drop(stop);
    });
    (outbox, intake, requests)
}

/// Lines of these ages.
fn lines(ages_ns: &[i64]) -> Delivery {
    let now_ns = Clock::System.now_ns();
    let labels = Labels::from_pairs([("job", "test")]);
    let entries = ages_ns.iter().map(|age_ns| Entry::new(now_ns - age_ns, age_ns.to_string(), &labels));
    Delivery { entries: entries.collect(), ..Delivery::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn buffered_samples_are_sent_in_the_version_that_the_server_knows() {
    const VERSION: &str = "x-prometheus-remote-write-version";
    for (knows_2, expected) in [(true, &["2.0.0", "2.0.0"][..]), (false, &["2.0.0", "0.1.0", "0.1.0"])] {
        let directory = tempfile::tempdir().unwrap();
        let config = ClientConfig {
            protobuf_message: "io.prometheus.write.v2.Request".to_owned(),
            ..ClientConfig::default()
        };
        let answer = move |_: usize, headers: &HeaderMap| match (headers[VERSION] == "2.0.0", knows_2) {
            (true, true) => (StatusCode::NO_CONTENT, [("x-prometheus-remote-write-samples-written", "1")]),
            (true, false) => (StatusCode::UNSUPPORTED_MEDIA_TYPE, NO_HEADER),
            (false, _) => (StatusCode::NO_CONTENT, NO_HEADER),
        };
        let (outbox, intake, mut requests) =
            start_with(directory.path(), OutboxPart::Signals, config, answer).await;
        let series = wire::series::Series {
            labels: vec![(b"__name__", b"up")],
            floats: vec![(1, 1.0)],
            ..Default::default()
        };
        let body = forward::compressed(&wire::prometheus::encode::write_request(&[series], &[])).unwrap();
        let request = crate::outbox::SignalRequest { protocol: Protocol::RemoteWrite, tenant: None, body };
        assert!(intake.store(Delivery::of_requests(vec![request; 2])).await);
        outbox.wait_until_sent(Duration::from_secs(20)).await;
        let versions =
            std::iter::from_fn(|| requests.try_recv().ok()).map(|headers| headers[VERSION].clone());
        assert_eq!(Vec::from_iter(versions), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_names_the_pause() {
    let directory = tempfile::tempdir().unwrap();
    let (outbox, intake, _requests) = start(directory.path(), |number, _| match number {
        0 => (StatusCode::SERVICE_UNAVAILABLE, [("retry-after", "1")]),
        _ => (StatusCode::NO_CONTENT, NO_HEADER),
    })
    .await;
    assert!(intake.store(lines(&[0])).await);
    let started = Instant::now();
    outbox.wait_until_sent(Duration::from_secs(30)).await;
    let seconds = started.elapsed().as_secs_f64();
    assert!((0.9..20.0).contains(&seconds), "{seconds}");
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_that_are_refused_for_their_age_are_sent_as_old_ones() {
    let directory = tempfile::tempdir().unwrap();
    let is_marked = |headers: &HeaderMap| headers.contains_key("x-trefoil-backfill");
    let (outbox, intake, mut requests) = start(directory.path(), move |number, headers| {
        let is_taken = number == 0 || is_marked(headers);
        (if is_taken { StatusCode::NO_CONTENT } else { StatusCode::BAD_REQUEST }, NO_HEADER)
    })
    .await;
    for ages_ns in [&[0][..], &[20 * DAY_NS, 0], &[30 * DAY_NS, 10 * DAY_NS], &[0]] {
        assert!(intake.store(lines(ages_ns)).await);
        outbox.wait_until_sent(Duration::from_secs(2)).await;
    }
    let mut marks = Vec::new();
    while let Ok(headers) = requests.try_recv() {
        marks.push(is_marked(&headers));
    }
    // The second request is repeated. The third has only old lines, which the server takes by now.
    assert_eq!(marks, [false, false, true, true, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_that_the_server_wants_dropped_are_sent_once() {
    for status in [260, 429] {
        let directory = tempfile::tempdir().unwrap();
        let status = StatusCode::from_u16(status).unwrap();
        let (outbox, intake, mut requests) = start(directory.path(), move |_, _| (status, NO_HEADER)).await;
        assert!(intake.store(lines(&[2 * DAY_NS, 1, 0])).await);
        outbox.wait_until_sent(Duration::from_secs(20)).await;
        requests.close();
        let mut count = 0;
        while requests.recv().await.is_some() {
            count += 1;
        }
        assert_eq!(count, 1, "{status}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_otlp_logs_are_sent_again_in_halves() {
    let directory = tempfile::tempdir().unwrap();
    let (outbox, intake, requests) = start(directory.path(), |number, _| {
        (if number == 0 { StatusCode::BAD_REQUEST } else { StatusCode::OK }, NO_HEADER)
    })
    .await;
    // One resource with one scope and two empty records.
    let body = bytes::Bytes::from_static(&[10, 6, 18, 4, 18, 0, 18, 0]);
    let request = crate::outbox::SignalRequest { protocol: Protocol::OtlpLogs, tenant: None, body };
    assert!(intake.store(Delivery::of_requests(vec![request])).await);
    outbox.wait_until_sent(Duration::from_secs(20)).await;
    assert_eq!(requests.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn spans_wait_while_a_proxy_answers_404() {
    let directory = tempfile::tempdir().unwrap();
    let (outbox, intake, requests) =
        start_part(directory.path(), OutboxPart::Signals, |number, _| match number {
            0 | 2 => (StatusCode::NOT_FOUND, [("retry-after", "1")]),
            _ => (StatusCode::OK, NO_HEADER),
        })
        .await;
    // The first two pushes are repeated.
    for expected in [2, 4, 5] {
        let body = bytes::Bytes::from_static(&[10, 6, 18, 4, 18, 0, 18, 0]);
        let request = crate::outbox::SignalRequest { protocol: Protocol::OtlpTraces, tenant: None, body };
        assert!(intake.store(Delivery::of_requests(vec![request])).await);
        outbox.wait_until_sent(Duration::from_secs(20)).await;
        assert_eq!(requests.len(), expected);
    }
}

#[test]
fn a_client_retries_before_alerts_miss_its_host() {
    // The built-in alerts wait for two minutes after the start of a server.
    assert!(ClientConfig::default().backoff_config.max_period.duration() <= Duration::from_secs(60));
}

#[test]
fn nobody_sees_the_password_of_a_server() {
    let url = "https://7:secret@logs.example/loki/api/v1/push";
    let config = ClientConfig { url: url.to_owned(), ..ClientConfig::default() };
    assert_eq!(
        client_name(&config, OutboxPart::Signals),
        "https://7:xxxxx@logs.example/loki/api/v1/push (metrics and traces)"
    );
    assert_eq!(former_client_names(&config, OutboxPart::Lines)[0], url);
    let broken = ClientConfig { url: "https://7:secret@logs:x".to_owned(), ..config };
    let error = check(&broken).unwrap_err().to_string();
    assert!(error.contains("logs:x") && !error.contains("secret"), "{error}");
}

#[test]
fn metrics_that_no_server_would_get_are_refused() {
    let of = |client: serde_json::Value| {
        let jobs = serde_json::json!({"scrape_configs": [{"job_name": "a"}]});
        let config = serde_json::json!({"clients": [client], "prometheus": jobs});
        crate::runtime::check(&serde_json::from_value(config).unwrap(), crate::stage::reject_filters)
    };
    let collector = "http://collector:4318";
    let error = of(serde_json::json!({"otlp_url": collector})).unwrap_err().to_string();
    assert!(error.contains("metrics_url"), "{error}");
    assert!(of(serde_json::json!({"url": "loki:3100", "signals": ["logs"]})).is_err());
    of(serde_json::json!({"otlp_url": collector, "metrics_url": "http://metrics/write"})).unwrap();
    of(serde_json::json!({"url": "loki:3100"})).unwrap();
}
