//! Agents and their servers: one that configures and lists them, and one of OTLP that rejects spans.

use crate::harness::{Agent, Server, free_ports, http_client, run, trefoil, wait_for, wait_for_text};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::path::Path;
use wire::protobuf::put_bytes;

const AGENTS: &str = "trefoil/api/v1/agents";

/// Writes a configuration for agents, which follow `logs`.
fn configure(folder: &Path, server: &Server, logs: &[&str]) {
    let jobs = logs.iter().map(|log| {
        json!({"job_name": log, "static_configs": [{"labels": {"job": log, "__path__": folder.join(log)}}]})
    });
    let config = json!({
        "server": {"disable": true},
        "clients": [{"url": server.url(), "batchwait": "50ms", "report_interval": "100ms"}],
        "scrape_configs": jobs.collect::<Vec<_>>(),
    });
    base::replace_file(&folder.join("web.yaml"), config.to_string().as_bytes()).unwrap();
}

/// Waits until the only agent in the server's list fulfils `condition`.
async fn wait_for_agent(server: &Server, condition: impl Fn(&Value) -> bool) -> Value {
    wait_for("the agent in the server's list", async || {
        let list = http_client()
            .get(format!("{}/{AGENTS}", server.url()))
            .send()
            .await
            .unwrap()
            .text()
            .await
            .unwrap();
        let list: Value = serde_json::from_str(&list).unwrap();
        if condition(&list["agents"][0]) { Ok(list["agents"][0].clone()) } else { Err(list.to_string()) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_configures_and_lists_agents() {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.add_config(&format!("trefoil: {{agents_directory: {}}}\n", folder.path().display()));
    server.start().await;
    for log in ["a.log", "b.log"] {
        std::fs::write(folder.path().join(log), "one\ntwo\n").unwrap();
    }
    configure(folder.path(), &server, &["a.log"]);
    let mut agent =
        Agent::with_args(&[&format!("-config.file={}/{AGENTS}/configurations/web", server.url())]);
    agent.command.arg("--data").arg(folder.path().join("data"));
    agent.spawn();
    let listed = wait_for_agent(&server, |agent| agent["lines"] == 2).await;
    assert_eq!(
        (&listed["sources"], &listed["isSilent"], &listed["errors"]),
        (&json!(1), &json!(false), &json!([]))
    );

    // The handler of SIGHUP is installed before this line is logged, but possibly after the first report.
    wait_for_text("sending", async || agent.log()).await;
    let reload = || agent.process().signal(Signal::HUP);
    base::replace_file(&folder.path().join("web.yaml"), b"clients: 7").unwrap();
    reload();
    let failed = wait_for_agent(&server, |agent| agent["errors"] != json!([])).await;
    assert_eq!(failed["sources"], 1, "the previous configuration stays");
    configure(folder.path(), &server, &["a.log", "b.log"]);
    reload();
    wait_for_agent(&server, |agent| agent["lines"] == 4 && agent["errors"] == json!([])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_without_logs_is_listed_and_reports_another_dialect() {
    let mut server = Server::new("");
    let [port] = free_ports();
    server.start().await;
    let clients = json!([{"url": server.url(), "signals": ["traces"], "report_interval": "100ms"}]);
    let mut agent =
        Agent::new(&json!({"server": {"disable": true}, "clients": clients, "otlp": {"http_port": port}}));
    agent.command.arg("--set=server.disable=true");
    agent.spawn();
    wait_for_agent(&server, Value::is_object).await;
    wait_for_text("sending", async || agent.log()).await;
    agent.kill();
    assert!(!agent.log().contains("another dialect"));
    agent.write_config(&json!({
        "receivers": {"otlp": {"protocols": {"http": {"endpoint": format!("127.0.0.1:{port}")}}}},
        "exporters": {"otlphttp": {"endpoint": server.url()}},
        "service": {"pipelines": {"traces": {"receivers": ["otlp"], "exporters": ["otlphttp"]}}},
    }));
    agent.spawn();
    wait_for_text("before=agent now=collector", async || agent.log()).await;
}

/// An export request with one span, whose id must have eight bytes.
fn span(id: &[u8]) -> Vec<u8> {
    let mut span = Vec::new();
    let mut scope = Vec::new();
    let mut resource = Vec::new();
    let mut body = Vec::new();
    put_bytes(&mut span, 1, &[7; 16]);
    put_bytes(&mut span, 2, id);
    put_bytes(&mut scope, 2, &span);
    put_bytes(&mut resource, 2, &scope);
    put_bytes(&mut body, 1, &resource);
    body
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_tells_what_an_otlp_server_has_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.start().await;
    let [port, otlp_port] = free_ports();
    let config = json!({
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": port},
        "disk_buffer": {"directory": folder.path().join("outbox")},
        "clients": [{"otlp_url": format!("http://127.0.0.1:{}", server.otlp_http_port), "batchwait": "50ms"}],
        "otlp": {"http_port": otlp_port},
    });
    let _agent = Agent::listening(&config, otlp_port).await;
    wait_for("the port of the status", async || {
        tokio::net::TcpStream::connect(("127.0.0.1", port)).await.is_ok()
    })
    .await;
    for id in [&[1; 8][..], &[2; 3]] {
        let url = format!("http://127.0.0.1:{otlp_port}/v1/traces");
        let post = http_client().post(url).header("content-type", "application/x-protobuf");
        assert_eq!(post.body(span(id)).send().await.unwrap().status(), 200);
    }
    let status = async || {
        let answer = http_client().get(format!("http://127.0.0.1:{port}/agent/status")).send().await.unwrap();
        answer.text().await.unwrap()
    };
    wait_for_text("its span id has 3 bytes instead of 8", status).await;
}

#[test]
fn a_configuration_behind_a_command_is_never_sent_as_a_log() {
    let folder = tempfile::tempdir().unwrap();
    let ask = |command: &str, config: &str| {
        std::fs::write(folder.path().join("agent.yaml"), config).unwrap();
        let done = trefoil(&["agent", command, "agent.yaml"]).current_dir(&folder).output().unwrap();
        let is_ok = done.status.success();
        let [out, err] = [done.stdout, done.stderr].map(|text| String::from_utf8(text).unwrap());
        if is_ok { Ok(out) } else { Err(err) }
    };
    let valid = "clients: [{url: 'http://127.0.0.1:9'}]\nhost_metrics: {enabled: true}";
    assert_eq!(ask("check", valid).unwrap(), "config is valid\n");
    assert!(ask("check", "clients: [{ulr: 'http://127.0.0.1:9'}]").unwrap_err().contains("clients.ulr"));
    assert!(ask("validate", valid).unwrap_err().contains("is neither a command of the agent nor a file"));
}

#[test]
fn the_agent_warns_if_its_configuration_overrides_the_data_flag() {
    let log = |args: &[&str]| run(trefoil(&["agent", "--verify-config"]).args(args)).err;
    for key in ["positions.filename", "disk_buffer.directory"] {
        let set = format!("--set={key}=/elsewhere/name");
        let warning = log(&["--data=/chosen", &set]);
        assert!(
            warning.contains(&format!("--data /chosen, because the configuration sets {key}")),
            "{warning}"
        );
        assert!(!log(&[&set]).contains("--data"));
    }
    assert!(!log(&["--data=/chosen"]).contains("--data"));
}

#[test]
fn no_argument_sends_a_configuration_as_a_log() {
    let promtail = "clients: [{url: 'http://127.0.0.1:9', bearer_token: hush}]\n";
    for (name, text, is_log) in [
        ("promtail.yaml", promtail, false),
        ("promtail.conf", promtail, false),
        ("broken.yml", "clients: [{bearer_token: hush\n", false),
        ("jobs.json", r#"{"scrape_configs": [{"job_name": "hush"}]}"#, false),
        ("otel.yaml", "service: {pipelines: {logs: {exporters: [hush]}}}\n", false),
        ("loki.yaml", "storage_config: {aws: {secret_access_key: hush}}\n", false),
        ("config.alloy", "loki.write \"hush\" {}\n", false),
        // Promtail keeps this file among the logs.
        ("positions.yaml", "positions: {/var/log/clients/hush: '1'}\n", true),
        ("events.yaml", "---\nevent: hush\n---\nevent: b\n", true),
        ("app.log", "{\"client\": \"hush\", \"clients\": 3}\n", true),
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("etc")).unwrap();
        let file = format!("etc/{name}");
        std::fs::write(folder.path().join(&file), text).unwrap();
        for path in [file.as_str(), "etc", "{etc,var}/*"] {
            let done = trefoil(&["agent", "--dry-run", path]).current_dir(&folder).output().unwrap();
            let out = String::from_utf8_lossy(&done.stdout);
            let err = String::from_utf8_lossy(&done.stderr);
            assert_eq!(
                (done.status.success(), out.contains("hush")),
                (is_log, is_log),
                "{name} as {path}: {err}"
            );
            assert!(is_log || (err.contains(name) && err.contains("--config.file")), "{err}");
        }
    }
}

#[test]
fn the_agent_warns_of_a_path_without_logs() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("app.log"), "a\n").unwrap();
    let log = run(trefoil(&["agent", "--dry-run", "app.log", "typo.log"]).current_dir(&folder)).err;
    assert!(log.contains("typo.log") && log.matches("no log file matches").count() == 1, "{log}");
}

#[test]
fn the_agent_names_the_flag_that_reads_utf16_without_a_mark() {
    let folder = tempfile::tempdir().unwrap();
    let utf16: Vec<u8> = "Größe\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(folder.path().join("app.log"), utf16).unwrap();
    let log = run(trefoil(&["agent", "--dry-run", "app.log"]).current_dir(&folder)).err;
    assert!(log.contains("--encoding utf-16le") && !log.contains("no log file matches"), "{log}");
    let with_flag = ["agent", "--dry-run", "--encoding", "utf-16le", "app.log"];
    let entries = run(trefoil(&with_flag).current_dir(&folder)).out;
    assert!(entries.contains("Größe"), "{entries}");
}

#[test]
fn the_agent_names_the_replacement_of_inspect() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("app.log"), "a\n").unwrap();
    for (mode, flag, succeeds) in [
        ("--dry-run", "--inspect", false),
        ("-dry-run", "-inspect=true", false),
        ("--verify-config=true", "-inspect", true),
    ] {
        let done = trefoil(&["agent", mode, flag, "app.log"]).current_dir(&folder).output().unwrap();
        let err = String::from_utf8_lossy(&done.stderr);
        assert!(err.contains("--inspect is not supported; --dry-run"), "{err}");
        assert_eq!(done.status.success(), succeeds, "{mode} {flag}: {err}");
    }
}

#[test]
fn the_check_names_differences_in_the_stages_of_a_chart() {
    let folder = tempfile::tempdir().unwrap();
    let has_note = ["a", "(a)"].map(|expression| {
        let stages = json!([{"cri": {}}, {"replace": {"expression": expression, "replace": "b"}}]);
        let values = json!({"promtail": {"config": {"snippets": {"pipelineStages": stages}}}});
        std::fs::write(folder.path().join("values.yaml"), values.to_string()).unwrap();
        let done = run(trefoil(&["check", "values.yaml", "--from", "loki-stack"]).current_dir(&folder));
        (done.out + &done.err).contains("replace has no group")
    });
    assert_eq!(has_note, [true, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_agent_stays_in_the_list_after_a_restart() {
    let mut server = Server::new("");
    server.start().await;
    let report =
        json!({"name": "web-1", "intervalMs": 1, "lines": 7, "errors": ["cannot parse anna@shop.test"]});
    let sent = http_client().post(format!("{}/{AGENTS}", server.url())).body(report.to_string()).send().await;
    assert_eq!(sent.unwrap().status(), 204);
    let file = server.data().join("agent-list");
    let saved = wait_for("the saved list", async || std::fs::read_to_string(&file).ok()).await;
    assert!(!saved.contains("anna"), "{saved}");
    server.kill();
    server.start().await;
    let listed = wait_for_agent(&server, |agent| agent["isSilent"] == true).await;
    assert_eq!((&listed["name"], &listed["lines"]), (&json!("web-1"), &json!(7)));
}
