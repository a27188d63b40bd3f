use crate::runtime::{Agent, AgentOptions};
use axum::body::Body;
use axum::http::{StatusCode, Uri};
use futures_util::{StreamExt as _, stream};
use parking_lot::Mutex;
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Discovery rejects answers of another type.
const JSON: [(&str, &str); 1] = [("content-type", "application/json")];

/// A daemon with one container.
#[derive(Default)]
struct StandIn {
    is_stopped: bool,
    /// Stream and Unix second of each line.
    lines: Vec<(u8, i64)>,
    last_since: i64,
}

impl StandIn {
    fn answer(&mut self, uri: &Uri) -> (StatusCode, Vec<u8>) {
        let value = match uri.path() {
            "/containers/json" if !self.is_stopped => {
                let ports = [80, 81].map(|port| json!({"Type": "tcp", "PrivatePort": port}));
                json!([{"Id": "c1", "Names": ["/shop"], "Ports": ports, "NetworkSettings": {"Networks": {"a": {}}}}])
            }
            "/containers/c1/json" => json!({"Name": "/shop", "State": {"Running": !self.is_stopped}}),
            "/containers/c1/logs" => {
                self.last_since = uri.query().unwrap().rsplit_once("since=").unwrap().1.parse().unwrap();
                let frame = |(stream, second): &(u8, i64)| {
                    let text = format!("{} text\n", jiff::Timestamp::from_second(*second).unwrap());
                    [&[*stream, 0, 0, 0, 0, 0, 0, text.len() as u8], text.as_bytes()].concat()
                };
                let lines = self.lines.iter().filter(|(_, second)| *second >= self.last_since);
                return (StatusCode::OK, lines.flat_map(frame).collect());
            }
            _ => json!([]),
        };
        (StatusCode::OK, value.to_string().into())
    }
}

async fn start(directory: &Path) -> Arc<Agent> {
    let host = format!("unix://{}", directory.join("socket").display());
    let groups = json!([{"docker_discovery": [{"host": host, "refresh_interval": "100ms"}]}]);
    let source = json!({"host": host, "labels": {"job": "a"}, "container_groups": groups});
    start_job(directory, json!({"docker_source": source})).await
}

async fn start_job(directory: &Path, job: serde_json::Value) -> Arc<Agent> {
    let config = json!({"clients": [{"url": "http://127.0.0.1:9"}], "scrape_configs": [job]});
    let options = AgentOptions {
        directory: directory.to_owned(),
        registry: Default::default(),
        clock: base::Clock::System,
        predicate_compiler: crate::stage::reject_filters,
    };
    Agent::start(serde_json::from_value::<agent_config::AgentConfig>(config).unwrap(), options).await.unwrap()
}

/// Waits until the status shows this many lines of the container, or no container.
async fn wait_for(agent: &Agent, lines: Option<u64>) {
    for _ in 0..2000 {
        let container = agent.status().sources.into_iter().find(|source| source.lines > 0);
        if container.as_ref().map(|source| source.lines) == lines {
            assert!(
                container.is_none_or(|source| source.known_name() == "shop" && source.time_format.is_some())
            );
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("expected {lines:?} lines: {:?}", agent.status());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_is_read_once_across_restarts_of_the_agent_and_the_container() {
    let directory = tempfile::tempdir().unwrap();
    let lines = vec![(2, 10), (1, 100), (1, 100), (1, 100)];
    let daemon = Arc::new(Mutex::new(StandIn { lines, ..StandIn::default() }));
    let listener = tokio::net::UnixListener::bind(directory.path().join("socket")).unwrap();
    let shared = daemon.clone();
    let router =
        axum::Router::new().fallback(move |uri: Uri| std::future::ready((JSON, shared.lock().answer(&uri))));
    base::task::spawn_job("daemon", axum::serve(listener, router).into_future());

    let agent = start(directory.path()).await;
    wait_for(&agent, Some(4)).await;
    agent.stop(Duration::ZERO).await;
    drop(agent);

    daemon.lock().lines.extend([(1, 100), (2, 100)]);
    let agent = start(directory.path()).await;
    wait_for(&agent, Some(2)).await;
    assert_eq!(daemon.lock().last_since, 99, "a quiet stream does not hold the position back");

    daemon.lock().is_stopped = true;
    daemon.lock().lines.push((1, 101));
    wait_for(&agent, Some(3)).await;
    wait_for(&agent, None).await;

    daemon.lock().lines.push((1, 102));
    daemon.lock().is_stopped = false;
    wait_for(&agent, Some(1)).await;
    agent.stop(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_of_a_removed_container_is_read_to_its_end() {
    let directory = tempfile::tempdir().unwrap();
    let daemon = Arc::new(Mutex::new(StandIn { lines: vec![(1, 100)], ..StandIn::default() }));
    let shared = daemon.clone();
    let removal = Arc::new(tokio::sync::Notify::new());
    let answer = move |uri: Uri| {
        let (status, bytes) = shared.lock().answer(&uri);
        if shared.lock().is_stopped && uri.path().starts_with("/containers/c1/") {
            removal.notify_one();
            return (StatusCode::NOT_FOUND, Body::empty());
        }
        if uri.path() != "/containers/c1/logs" {
            return (status, Body::from(bytes));
        }
        let first = stream::iter([bytes.clone()]);
        let removal = removal.clone();
        let last = stream::once(async move {
            removal.notified().await;
            bytes
        });
        (status, Body::from_stream(first.chain(last).map(Ok::<_, std::io::Error>)))
    };
    let listener = tokio::net::UnixListener::bind(directory.path().join("socket")).unwrap();
    let router = axum::Router::new().fallback(move |uri: Uri| std::future::ready((JSON, answer(uri))));
    base::task::spawn_job("daemon", axum::serve(listener, router).into_future());

    let agent = start(directory.path()).await;
    wait_for(&agent, Some(1)).await;
    daemon.lock().is_stopped = true;
    wait_for(&agent, Some(2)).await;
    agent.stop(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cursor_of_alloy_is_taken_over() {
    let directory = tempfile::tempdir().unwrap();
    let folder = directory.path().join("loki.source.docker.test");
    std::fs::create_dir(&folder).unwrap();
    let text = "positions:\n  ? path: cursor-c1\n    labels: '{}'\n  : \"100\"\n";
    std::fs::write(folder.join("positions.yml"), text).unwrap();
    let mut imported = crate::source::file::OldPositions::default();
    imported.add(directory.path());
    let mut context = crate::source::job::JobContext::for_test(&directory.path().join("outbox"));
    context.imported = Arc::new(imported);
    let job = super::Job::new("test", Default::default(), crate::outbox::Importance::Normal, &context);
    let cursor = |id| format!("{:?}", super::Cursor::imported(&job, id));
    assert!(cursor("c1").contains("100000000000"), "{}", cursor("c1"));
    assert!(!cursor("c2").contains("100000000000"));
}

#[tokio::test(flavor = "multi_thread")]
async fn docker_sd_configs_reads_other_log_drivers_from_the_daemon() {
    let directory = tempfile::tempdir().unwrap();
    let folders = directory.path().join("containers");
    let socket = directory.path().join("socket");
    for (id, driver) in [("c1", "journald"), ("c2", "json-file"), ("c3", "none")] {
        let container = json!({"ID": id, "Name": format!("/{driver}"), "State": {"Running": true}});
        std::fs::create_dir_all(folders.join(id)).unwrap();
        for (name, content) in
            [("config.v2.json", container), ("hostconfig.json", json!({"LogConfig": {"Type": driver}}))]
        {
            std::fs::write(folders.join(id).join(name), content.to_string()).unwrap();
        }
    }
    let job = json!({"docker_sd_configs": [{"host": format!("unix://{}", socket.display()), "directory": folders}]});
    let targets = super::Targets::new(&serde_json::from_value(job.clone()).unwrap()).unwrap();
    let labels = Some(model::Labels::from_pairs([("container", "journald")]));
    assert_eq!(Vec::from_iter(targets.find_in_daemon()), [("c1".to_owned(), [labels.clone(), labels])]);

    let daemon = Arc::new(Mutex::new(StandIn::default()));
    let listener = tokio::net::UnixListener::bind(socket).unwrap();
    let shared = daemon.clone();
    let router =
        axum::Router::new().fallback(move |uri: Uri| std::future::ready((JSON, shared.lock().answer(&uri))));
    base::task::spawn_job("daemon", axum::serve(listener, router).into_future());
    for lines in [&[(1, 100), (2, 100)][..], &[(1, 101)]] {
        daemon.lock().lines.extend(lines);
        let agent = start_job(directory.path(), job.clone()).await;
        wait_for(&agent, Some(lines.len() as u64)).await;
        agent.stop(Duration::ZERO).await;
    }
}
