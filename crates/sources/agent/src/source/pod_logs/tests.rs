use super::lines::{LINE_BYTES_MAX, LineSplitter};
use super::position::Resumption;
use super::*;
use crate::outbox::{Content, Importance};
use crate::source::job::JobContext;
use crate::stage::Pipeline;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use base::unit::SECOND_NS;
use model::time::parse_rfc3339;
use parking_lot::Mutex;
use proptest::prelude::*;
use serde_json::json;

const START_NS: i64 = 1_700_000_000 * SECOND_NS;

/// The answer of the kubelet to a request from `position` on.
fn answer(log: &[Line], position: Position) -> Vec<Line> {
    let since_ns = position.since().map_or(0, |time| parse_rfc3339(&time).unwrap());
    log.iter().filter(|line| line.ts_ns >= since_ns).cloned().collect()
}

proptest! {
    /// Times repeat and pass each other; the log is cut anywhere, and may be rotated there.
    #[test]
    fn a_log_goes_on_behind_its_position(
        steps in prop::collection::vec((0..3_i64, 0..3_i64), 1..40), cut in 0..40_usize, is_rotated: bool,
    ) {
        let mut now_ns = START_NS;
        let mut log = Vec::new();
        for (number, (step, delay)) in steps.into_iter().enumerate() {
            now_ns += step * SECOND_NS / 3;
            log.push(Line { ts_ns: now_ns - delay * SECOND_NS / 3, text: number.to_string() });
        }
        log.push(Line { ts_ns: now_ns + 1, text: "last".to_owned() });
        let (read, rest) = log.split_at(cut.min(log.len()));
        let mut position = Position::default();
        read.iter().for_each(|line| position.advance(line.ts_ns));
        let newest_ns = read.iter().map(|line| line.ts_ns).max();
        // Lines of one moment in two files cannot be told apart.
        let is_rotated = is_rotated && rest.iter().all(|line| Some(line.ts_ns) != newest_ns);
        let position = Position::parse(&position.to_string()).unwrap();
        let mut resumption = Resumption::new(position);
        let mut new = Vec::new();
        for line in answer(if is_rotated { rest } else { &log }, position) {
            resumption.take(line, &mut new);
        }
        prop_assert_eq!(new, rest);
    }

    #[test]
    fn no_answer_makes_the_splitter_panic(parts in prop::collection::vec(any::<Vec<u8>>(), 0..5)) {
        let mut splitter = LineSplitter::default();
        let _ = splitter.push(b"2024-05-01T10:00:00Z ", &mut drop);
        let _ = parts.iter().try_for_each(|part| splitter.push(part, &mut drop));
        let _ = splitter.finish();
    }
}

#[test]
fn long_lines_are_split_at_the_same_places_whatever_the_chunks() {
    let long = "é".repeat(LINE_BYTES_MAX);
    let text = format!("2024-05-01T10:00:00.5Z {long}\n2024-05-01T10:00:01Z \n2024-05-01T10:00:02Z end");
    let split = |size: usize| {
        let mut splitter = LineSplitter::default();
        let mut lines = Vec::new();
        for chunk in text.as_bytes().chunks(size) {
            splitter.push(chunk, &mut |line| lines.push(line)).unwrap();
        }
        lines.extend(splitter.finish().unwrap());
        lines
    };
    let lines = split(1001);
    assert!(lines == split(text.len()));
    assert!(lines[..3].iter().map(|line| &*line.text).collect::<String>() == long);
    assert_eq!((lines[2].ts_ns, &*lines[3].text, &*lines[4].text), (lines[0].ts_ns, "", "end"));
    let error = LineSplitter::default().push(b"unable to retrieve container logs\n", &mut drop).unwrap_err();
    assert!(error.to_string().contains("unable to retrieve"), "{error}");
}

/// The runs of a container: seconds and texts.
type Runs = Arc<Mutex<Vec<Vec<(i64, &'static str)>>>>;

async fn log(State(runs): State<Runs>, Query(query): Query<HashMap<String, String>>) -> (StatusCode, String) {
    let runs = runs.lock();
    let Some(run) = runs.iter().nth_back(usize::from(query.contains_key("previous"))) else {
        return (StatusCode::BAD_REQUEST, "previous terminated container not found".to_owned());
    };
    let since_ns = query.get("sinceTime").map_or(0, |time| parse_rfc3339(time).unwrap());
    let lines = run.iter().filter(|(second, _)| START_NS + second * SECOND_NS >= since_ns);
    let time = |second: i64| jiff::Timestamp::from_second(START_NS / SECOND_NS + second).unwrap();
    (StatusCode::OK, lines.map(|(second, text)| format!("{} {text}\n", time(*second))).collect())
}

async fn api_server(runs: Runs) -> String {
    let pods = |Query(query): Query<HashMap<String, String>>| async move {
        if query.contains_key("watch") {
            std::future::pending::<()>().await;
        }
        let statuses = json!([
            {"name": "app", "containerID": "c://1", "state": {"running": {}}},
            {"name": "late", "state": {"waiting": {}}},
        ]);
        let pod = json!({
            "metadata": {"name": "web-1", "namespace": "shop", "uid": "u1"},
            "spec": {"containers": [{"name": "app"}, {"name": "late"}]},
            "status": {"containerStatuses": statuses},
        });
        Json(json!({"metadata": {"resourceVersion": "1"}, "items": [pod]}))
    };
    let app = Router::new().route("/api/v1/namespaces/shop/pods", get(pods));
    let app = app.route("/api/v1/namespaces/vault/pods", get(|| async { StatusCode::FORBIDDEN }));
    let app = app.route("/api/v1/namespaces/shop/pods/web-1/log", get(log)).with_state(runs);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, app).await });
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_comes_once_although_agent_and_container_restart_and_a_namespace_is_forbidden() {
    let runs: Runs = Arc::new(Mutex::new(vec![vec![(1, "a"), (5, "b"), (5, "b")]]));
    let namespaces = vec!["vault".to_owned(), "shop".to_owned()];
    let own =
        PodLogsConfig { namespaces, api_server: api_server(runs.clone()).await, ..PodLogsConfig::default() };
    let config = LogSourceConfig { kubernetes_logs: Some(own), ..LogSourceConfig::default() };
    let dir = tempfile::tempdir().unwrap();
    let context = JobContext::for_test(&dir.path().join("outbox"));
    let job = Arc::new(Job::new("test", Pipeline::default(), Importance::Normal, &context));
    let read_until = async |second: i64, lines: u64| {
        let (stopping, stop) = Stop::new();
        let source = source(&config, &AgentConfig::default()).unwrap().unwrap();
        let own = job.clone();
        let task = tokio::spawn(async move { source.run(own, stop).await.unwrap() });
        let expected =
            BTreeMap::from([("u1/app".to_owned(), format!("{}+{lines}", START_NS + second * SECOND_NS))]);
        let started = Instant::now();
        while job.positions(KIND) != expected {
            assert!(started.elapsed() < Duration::from_secs(60), "{:?}", job.positions(KIND));
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        stopping.send_replace(true);
        task.await.unwrap();
    };
    read_until(5, 2).await;
    runs.lock()[0].extend([(5, "c"), (6, "last words")]);
    runs.lock().push(vec![(7, "again")]);
    read_until(7, 1).await;
    runs.lock()[1].push((7, "more"));
    read_until(7, 2).await;
    context.intake.store(Delivery::default()).await;
    let mut reader = context.outbox.reader("test");
    let mut lines = Vec::new();
    while let Some(record) = reader.next_record().unwrap() {
        for part in &record.parts {
            let Content::Lines(batch) = &part.content else { continue };
            for stream in batch.streams() {
                assert_eq!(
                    stream.labels.to_owned().to_string(),
                    r#"{container="app", namespace="shop", pod="web-1"}"#
                );
                lines.extend(stream.rows().map(|row| String::from_utf8(row.body.to_vec()).unwrap()));
            }
        }
    }
    assert_eq!(lines, ["a", "b", "b", "c", "last words", "again", "more"]);
}
