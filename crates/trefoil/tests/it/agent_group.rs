//! A group of agents that choose traces together: spans of one trace come to different agents, and one of these is killed.

use crate::harness::{Agent, Server, free_ports, http_client, wait_for_value};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;
use wire::protobuf::{put_bytes, put_varint};

const PROTOBUF: &str = "application/x-protobuf";
/// Time in which spans of a trace must arrive.
const DECISION_WAIT: Duration = Duration::from_secs(3);
const MILLISECOND_NS: u64 = 1_000_000;
/// Status of a span that has failed.
const ERROR: u64 = 2;

/// Time from which spans count theirs. It is the same for all, so that a busy host makes no trace slow.
static BEGIN_NS: LazyLock<u64> =
    LazyLock::new(|| crate::harness::now_ns() as u64 / 1000 * 1000 - 10_000 * MILLISECOND_NS);

/// Starts the member on `port` of the group with `ports`.
async fn start_member(folder: &Path, server: &Server, port: u16, ports: &[u16]) -> Agent {
    let group: Vec<String> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    let sampling = json!({
        "percent": 0, "slower_than": "500ms", "group": group,
        "decision_wait": format!("{}s", DECISION_WAIT.as_secs()),
    });
    start_agent(folder, server, port, json!({"otlp": {"sampling": sampling}})).await
}

/// Starts an agent that takes spans on `port`, with the keys in `config` besides the usual ones.
async fn start_agent(folder: &Path, server: &Server, port: u16, mut config: Value) -> Agent {
    config["server"] = json!({"disable": true});
    config["disk_buffer"] = json!({"directory": folder.join(format!("outbox-{port}"))});
    config["clients"] =
        json!([{"name": "server", "url": server.url(), "batchwait": "50ms", "report_interval": "0s"}]);
    config["otlp"]["http_port"] = port.into();
    Agent::listening(&config, port).await
}

/// Sends one span of each trace, which begins at `start_ms` and takes a millisecond.
async fn send(agent: &Agent, traces: &[u8], span: u8, start_ms: u64, status: u64) {
    let mut scope = Vec::new();
    for trace in traces {
        let mut bytes = Vec::new();
        let mut code = Vec::new();
        put_bytes(&mut bytes, 1, &[*trace; 16]);
        put_bytes(&mut bytes, 2, &[span; 8]);
        put_bytes(&mut bytes, 5, format!("span {span}").as_bytes());
        for (field, time_ms) in [(7, start_ms), (8, start_ms + 1)] {
            bytes.push(field << 3 | 1);
            bytes.extend((*BEGIN_NS + time_ms * MILLISECOND_NS).to_le_bytes());
        }
        put_varint(&mut code, 3, status);
        put_bytes(&mut bytes, 15, &code);
        put_bytes(&mut scope, 2, &bytes);
    }
    let mut resource = Vec::new();
    let mut body = Vec::new();
    put_bytes(&mut resource, 2, &scope);
    put_bytes(&mut body, 1, &resource);
    let url = format!("http://127.0.0.1:{}/v1/traces", agent.port.unwrap());
    let post = http_client().post(url).header("content-type", PROTOBUF).body(body);
    let answer = post.send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
}

/// Number of spans of a trace that the server has.
async fn spans(server: &Server, trace: u8) -> usize {
    let url = format!("{}/tempo/api/v2/traces/{}", server.url(), format!("{trace:02x}").repeat(16));
    let text = http_client().get(url).send().await.unwrap().text().await.unwrap();
    text.matches("\"spanId\"").count()
}

/// Waits until the server has `count` spans of each trace.
async fn wait_for_spans(server: &Server, traces: &[u8], count: usize) {
    for trace in traces {
        wait_for_value(&format!("spans of trace {trace}"), count, async || spans(server, *trace).await).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn agents_of_a_group_decide_on_whole_traces() {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.start().await;
    let ports: [u16; 3] = free_ports();
    let mut agents = Vec::new();
    for port in ports {
        agents.push(start_member(folder.path(), &server, port, &ports).await);
    }
    // Each agent gets a part of every trace. Only one part has the error; only all parts together are slow.
    let failed = [1, 2, 3, 4, 5, 6];
    let slow = [11, 12, 13, 14, 15, 16];
    let ordinary = [21, 22, 23, 24];
    for (at, agent) in agents.iter().enumerate() {
        let status = if at == 1 { ERROR } else { 0 };
        send(agent, &failed, at as u8 + 1, at as u64, status).await;
        send(agent, &slow, at as u8 + 1, 300 * at as u64, 0).await;
        send(agent, &ordinary, at as u8 + 1, at as u64, 0).await;
    }
    wait_for_spans(&server, &failed, 3).await;
    wait_for_spans(&server, &slow, 3).await;
    for trace in ordinary {
        assert_eq!(spans(&server, trace).await, 0, "trace {trace} is neither slow nor failed");
    }

    // An agent is killed while it has spans on which it has not decided. The others take new traces meanwhile.
    let early = [31, 32, 33, 34, 35, 36];
    let late = [41, 42, 43, 44, 45, 46];
    send(&agents[0], &early, 1, 0, ERROR).await;
    agents[2].kill();
    send(&agents[0], &late, 1, 0, 0).await;
    send(&agents[1], &late, 2, 1, ERROR).await;
    wait_for_spans(&server, &late, 2).await;
    agents[2].start().await;
    wait_for_spans(&server, &early, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn spans_at_a_processor_outlast_a_kill_and_another_name() {
    let folder = tempfile::tempdir().unwrap();
    let [port] = free_ports();
    let mut server = Server::new("");
    server.start().await;
    let start = async |name: &str, wait: &str| {
        let policy = json!({"type": "status_code", "status_code": {"status_codes": ["ERROR"]}});
        let settings = json!({"decision_wait": wait, "policies": [policy]});
        let step =
            json!({"name": name, "type": "tail_sampling", "settings": settings, "send_to": ["server"]});
        let config = json!({"otlp": {"send_to": [name]}, "processors": [step]});
        let agent = start_agent(folder.path(), &server, port, config).await;
        let is_named = agent.log().contains("sampling-processor%20choose");
        (agent, is_named)
    };
    let (mut agent, _) = start("choose", "1h").await;
    send(&agent, &[1, 2], 1, 0, 0).await;
    send(&agent, &[2], 2, 0, ERROR).await;
    agent.kill();
    assert!(start("renamed", "1s").await.1, "the log names the spans that nobody takes");
    let (_agent, is_named) = start("choose", "1s").await;
    wait_for_spans(&server, &[2], 2).await;
    assert_eq!((spans(&server, 1).await, is_named), (0, false));
}
