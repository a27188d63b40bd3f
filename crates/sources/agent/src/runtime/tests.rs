mod delivery;
mod reload;
mod sampling;

use super::*;
use serde_json::json;

fn config(value: serde_json::Value) -> AgentConfig {
    serde_json::from_value(value).unwrap()
}

fn options(directory: &Path) -> AgentOptions {
    AgentOptions {
        directory: directory.to_owned(),
        registry: Registry::default(),
        clock: Clock::System,
        predicate_compiler: crate::stage::reject_filters,
    }
}

/// Waits until the status fulfils `condition`.
async fn wait(agent: &Agent, condition: impl Fn(&AgentStatus) -> bool) -> AgentStatus {
    for _ in 0..2000 {
        let status = agent.status();
        if condition(&status) {
            return status;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("{:?}", agent.status());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reload_changes_only_what_differs() {
    let dir = tempfile::tempdir().unwrap();
    let log = |name: &str| dir.path().join(name);
    for name in ["a.log", "b.log", "c.log"] {
        std::fs::write(log(name), "1\n2\n").unwrap();
    }
    let job = |name: &str, file: &str| json!({"job_name": name, "static_configs": [{"labels": {"__path__": log(file), "job": name}}]});
    // Nobody listens there, so everything stays in the outbox.
    let clients = json!([{"url": "http://127.0.0.1:9/loki/api/v1/push"}]);
    let first = config(json!({"clients": clients, "scrape_configs": [job("a", "a.log"), job("b", "b.log")]}));
    let agent = Agent::start(first, options(dir.path())).await.unwrap();
    wait(&agent, |status| status.sources.iter().map(|source| source.lines).sum::<u64>() == 4).await;

    let wrong = config(
        json!({"clients": clients, "scrape_configs": [{"job_name": "a", "pipeline_stages": [{"x": {}}]}]}),
    );
    let error = agent.apply(wrong).await.unwrap_err().to_string();
    assert!(error.starts_with("job \"a\": stage x: there is no such stage"), "{error}");
    assert_eq!(agent.status().reload_error, Some(error));
    assert_eq!(agent.status().sources.len(), 2, "everything goes on");

    let second =
        config(json!({"clients": clients, "scrape_configs": [job("a", "a.log"), job("c", "c.log")]}));
    agent.apply(second).await.unwrap();
    let mut file = std::fs::OpenOptions::new().append(true).open(log("a.log")).unwrap();
    std::io::Write::write_all(&mut file, b"3\n").unwrap();
    let status =
        wait(&agent, |status| status.sources.iter().map(|source| source.lines).sum::<u64>() == 5).await;
    let jobs: Vec<_> = status.sources.iter().map(|source| (source.job.as_str(), source.lines)).collect();
    assert_eq!(jobs, [("a", 3), ("c", 2)], "a goes on, b has ended, c is new");
    assert!(agent.metrics().contains("promtail_read_lines_total{job=\"a\""), "{}", agent.metrics());
    agent.stop(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn positions_of_promtail_are_taken_over_and_kept_up_to_date() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("a.log");
    let positions = dir.path().join("positions.yaml");
    std::fs::write(&log, "old\nnew\n").unwrap();
    std::fs::write(&positions, format!("positions:\n  {}: \"4\"\n  cursor-journal: x\n", log.display()))
        .unwrap();
    let config = config(json!({
        "clients": [{"url": "http://127.0.0.1:9"}],
        "positions": {"filename": positions},
        "scrape_configs": [{"static_configs": [{"labels": {"__path__": log}}]}],
    }));
    let agent = Agent::start(config, options(dir.path())).await.unwrap();
    wait(&agent, |status| status.sources.iter().any(|source| source.lines == 1)).await;
    agent.stop(Duration::ZERO).await;
    let text = std::fs::read_to_string(&positions).unwrap();
    assert!(text.contains("\"8\"") || text.contains("'8'"), "{text}");
    assert!(text.contains("cursor-journal"), "{text}");
    assert!(dir.path().join("trefoil-agent/wal").is_dir(), "the outbox is beside the positions");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_outbox_drops_nothing_and_lets_the_agent_end() {
    let dir = tempfile::tempdir().unwrap();
    let agent = full_agent(dir.path(), "auto").await;
    assert_eq!(agent.outbox.losses(), None, "the file waits");
    tokio::time::timeout(Duration::from_secs(60), agent.stop(Duration::ZERO)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_outbox_takes_a_new_server_and_yields_to_it_unless_told_to_wait() {
    for when_full in ["auto", "wait"] {
        let dir = tempfile::tempdir().unwrap();
        let agent = full_agent(dir.path(), when_full).await;
        let drops_later = || agent.outbox.may_drop(std::time::Instant::now() + Duration::from_hours(1));
        assert!(!drops_later(), "the only server is down");
        let clients =
            json!([{"url": "http://127.0.0.1:9"}, {"name": "new", "url": "http://127.0.0.1:9/new"}]);
        let reload = agent.apply(config(json!({"clients": clients})));
        tokio::time::timeout(Duration::from_secs(60), reload).await.unwrap().unwrap();
        wait(&agent, |_| drops_later() == (when_full == "auto")).await;
        agent.stop(Duration::ZERO).await;
    }
}

/// Starts an agent whose server is down, and returns when its file waits for room in the outbox.
async fn full_agent(directory: &Path, when_full: &str) -> Arc<Agent> {
    let log = directory.join("a.log");
    // Text that hardly shrinks, in more records than sources can have on their way.
    let line = || (0..1000).map(|_| format!("{:016x}", rand::random::<u64>())).collect::<String>() + "\n";
    std::fs::write(&log, (0..1500).map(|_| line()).collect::<String>()).unwrap();
    let config = config(json!({
        "clients": [{"url": "http://127.0.0.1:9"}],
        "disk_buffer": {"max_size": "1MB", "when_full": when_full},
        "scrape_configs": [{"static_configs": [{"labels": {"__path__": log}}]}],
    }));
    let agent = Agent::start(config, options(directory)).await.unwrap();
    wait(&agent, |status| status.outbox_warning.is_some() && status.clients[0].error.is_some()).await;
    agent
}

#[tokio::test(flavor = "multi_thread")]
async fn what_no_server_gets_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let [port] = testkit::free_ports().unwrap();
    let with = |signals: &[&str]| {
        let clients = json!([{"url": "http://127.0.0.1:9", "signals": signals}]);
        config(json!({"clients": clients, "otlp": {"http_port": port}}))
    };
    let agent = Agent::start(with(&["logs", "metrics"]), options(dir.path())).await.unwrap();
    wait(&agent, |status| !status.sources.is_empty()).await;
    let push = async |path: &str, body: &'static str| {
        let url = format!("http://127.0.0.1:{port}{path}");
        let push = reqwest::Client::new().post(url).header("content-type", "application/json").body(body);
        push.send().await.unwrap().status().as_u16()
    };
    let span = r#"[{"traceId":"1a","id":"1","name":"get","timestamp":5}]"#;
    let metric = r#"{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"clicks"}]}]}]}"#;
    assert_eq!((push("/api/v2/spans", span).await, push("/v1/metrics", metric).await), (404, 200));
    agent.apply(with(&["traces"])).await.unwrap();
    assert_eq!((push("/api/v2/spans", span).await, push("/v1/metrics", metric).await), (202, 404));
    agent.stop(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn spans_are_received_as_soon_as_the_disk_can_take_them() {
    let dir = tempfile::tempdir().unwrap();
    let [port] = testkit::free_ports().unwrap();
    // A file where the spans that wait for a decision would be.
    let obstacle = dir.path().join("outbox/sampling");
    std::fs::create_dir(dir.path().join("outbox")).unwrap();
    std::fs::write(&obstacle, "").unwrap();
    let config = config(json!({
        "clients": [{"url": "http://127.0.0.1:9"}],
        "otlp": {"http_port": port, "sampling": {"percent": 10}},
    }));
    let agent = Agent::start(config, options(dir.path())).await.unwrap();
    wait(&agent, |status| status.sources.iter().any(|source| source.error.is_some())).await;
    std::fs::remove_file(obstacle).unwrap();
    wait(&agent, |status| status.sources.iter().any(|source| source.name.ends_with(&port.to_string()))).await;
    agent.stop(Duration::ZERO).await;
}

/// A server that counts the requests to each path.
async fn server() -> (String, Arc<Mutex<BTreeMap<String, usize>>>) {
    let counts = Arc::new(Mutex::new(BTreeMap::new()));
    let counted = counts.clone();
    let app = axum::Router::new().fallback(async move |url: axum::http::Uri| {
        *counted.lock().entry(url.path().to_owned()).or_default() += 1;
        axum::http::StatusCode::NO_CONTENT
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, app).await });
    (url, counts)
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_one_pipeline_never_reach_the_server_of_another() {
    let dir = tempfile::tempdir().unwrap();
    let (first, of_first) = server().await;
    let (second, of_second) = server().await;
    for name in ["a", "b"] {
        std::fs::write(dir.path().join(name), "1\n2\n").unwrap();
    }
    let job = |name: &str, to: &str| {
        let labels = json!({"__path__": dir.path().join(name), "job": name});
        json!({"job_name": name, "static_configs": [{"labels": labels}], "send_to": [to]})
    };
    let clients = json!([{"name": "x", "url": first}, {"name": "y", "url": second, "batchwait": "10ms"}]);
    let step = json!({"name": "few", "type": "stages", "settings": [{"drop": {"expression": "1"}}], "send_to": ["y"]});
    let host = json!({"enabled": true, "interval": "1s", "send_to": ["x"]});
    let config = config(json!({
        "clients": clients, "scrape_configs": [job("a", "x"), job("b", "few")], "processors": [step], "host_metrics": host,
    }));
    let agent = Agent::start(config, options(dir.path())).await.unwrap();
    let lines = |status: &AgentStatus| -> Vec<u64> {
        status.clients.iter().map(|client| client.sent_lines).collect()
    };
    let status = wait(&agent, |status| lines(status).iter().sum::<u64>() >= 3).await;
    let by_name: BTreeMap<&str, u64> = status
        .clients
        .iter()
        .filter(|client| client.sent_lines > 0)
        .map(|client| (client.name.as_str(), client.sent_lines))
        .collect();
    assert_eq!(by_name, BTreeMap::from([("x", 2), ("y", 1)]));
    wait(&agent, |_| of_first.lock().contains_key("/api/v1/write")).await;
    agent.stop(Duration::from_secs(5)).await;
    assert!(!of_second.lock().contains_key("/api/v1/write"), "{of_second:?}");
}

#[test]
fn the_disk_buffer_is_in_the_folder_of_the_replaced_collector() {
    let dir = tempfile::tempdir().unwrap();
    let config = config(json!({"positions": {"take_over": [dir.path().join("missing"), dir.path()]}}));
    assert_eq!(outbox_directory(&config, Path::new("data/agent")), dir.path().join("trefoil-agent/outbox"));
    assert_eq!(outbox_directory(&config, Path::new("/chosen")), Path::new("/chosen/outbox"));
}

#[test]
fn agents_with_positions_in_one_folder_have_separate_disk_buffers() {
    let dir = tempfile::tempdir().unwrap();
    let start = |positions: serde_json::Value| {
        let config = config(json!({"positions": positions}));
        let place = place::OutboxPlace::find(&config, Path::new(DEFAULT_DIRECTORY));
        std::fs::create_dir_all(place.directory.join("wal")).unwrap();
        place.claim();
        place.directory
    };
    let of_promtail = |name: &str| start(json!({"filename": dir.path().join(name)}));
    let usual = dir.path().join("trefoil-agent");
    std::fs::create_dir_all(usual.join("wal")).unwrap();
    assert_eq!(of_promtail("a.yaml"), usual, "the buffer of an earlier release stays in use");
    let second = of_promtail("b.yaml");
    assert_ne!(second, usual);
    assert_eq!([of_promtail("b.yaml"), of_promtail("a.yaml")], [second, usual.clone()]);

    // An agent with `--storage.path` has its buffer here.
    std::fs::create_dir_all(usual.join("outbox/wal")).unwrap();
    let of_alloy = start(json!({"take_over": [dir.path()]}));
    assert!(of_alloy.starts_with(dir.path()) && !of_alloy.starts_with(&usual), "{}", of_alloy.display());
    assert_eq!(start(json!({"take_over": [dir.path()]})), of_alloy);
}

#[test]
fn the_disk_buffer_is_not_put_into_a_folder_for_temporary_files() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::os::unix::fs::PermissionsExt::from_mode(0o1777)).unwrap();
    let config = config(json!({"positions": {"take_over": [dir.path()]}}));
    assert_eq!(outbox_directory(&config, Path::new("data/agent")), Path::new("data/agent/outbox"));
}

#[test]
fn filters_of_jobs_and_processors_use_the_compiler_that_is_passed_in() {
    use logql_syntax::predicate::{LinePredicate, StreamIndex};
    struct AnyLine;
    impl LinePredicate for AnyLine {
        fn add_stream(&mut self, _: &Labels) -> StreamIndex {
            StreamIndex(0)
        }
        fn clear_streams(&mut self) {}
        fn passes(&mut self, _: StreamIndex, _: model::RowRef<'_>) -> bool {
            true
        }
    }
    let predicate_compiler: PredicateCompiler = |_| Ok(Box::new(AnyLine));
    let dir = tempfile::tempdir().unwrap();
    let stages = json!([{"match": {"selector": "{job=`a`} |= `x`", "action": "drop"}}]);
    let files = json!([{"labels": {"__path__": dir.path().join("a.log")}}]);
    let config = config(json!({
        "clients": [{"url": "http://127.0.0.1:9/loki/api/v1/push"}],
        "processors": [{"name": "shared", "type": "stages", "settings": stages}],
        "scrape_configs": [{"static_configs": files, "pipeline_stages": stages, "send_to": ["shared"]}],
    }));
    check(&config, predicate_compiler).unwrap();
    assert!(check(&config, crate::stage::reject_filters).is_err());
    crate::dry_run::run(&config, predicate_compiler, &mut |_| {}).unwrap();
}
