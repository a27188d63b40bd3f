//! `trefoil agent status` shows what became of the lines of each source.

use crate::harness::{Agent, free_ports, run, trefoil, wait_for_value};
use serde_json::json;
use std::io::Write as _;

/// The lines, joined lines, split lines and left-out lines in the row of `source`.
fn counts(port: u16, source: &str) -> String {
    let status = run(&mut trefoil(&["agent", "status", "--addr", &port.to_string()])).out;
    let row = status.lines().find(|row| row.ends_with(source)).unwrap_or_default();
    row.split_whitespace().take(4).collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn held_lines_that_a_stage_drops_count_for_their_own_source() {
    let logs = tempfile::tempdir().unwrap();
    let [port, nobody] = free_ports();
    let stages = json!([
        {"multiline": {"firstline": r"^\S", "max_wait_time": "100ms"}},
        {"match": {"selector": r#"{job="shop"}"#, "stages": [{"drop": {"expression": "DEBUG"}}]}},
    ]);
    let files = json!([{"labels": {"job": "shop", "__path__": logs.path().join("*.log")}}]);
    let config = json!({
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": port},
        "clients": [{"url": format!("http://127.0.0.1:{nobody}")}],
        "limits_config": {"max_line_size": "100B", "max_line_size_truncate": false},
        "scrape_configs": [
            {"job_name": "input", "stdin": {"job": "shop"}, "pipeline_stages": stages},
            {"job_name": "files", "static_configs": files, "pipeline_stages": stages},
        ],
    });
    let text = format!("ERROR failed\n  at pay\n  at main\n{}\nINFO paid\nDEBUG last\n", "x".repeat(200));
    std::fs::write(logs.path().join("a.log"), &text).unwrap();
    std::fs::write(logs.path().join("b.log"), "INFO quiet\n").unwrap();
    let mut agent = Agent::listening(&config, port).await;
    agent.process_mut().stdin().write_all(text.as_bytes()).unwrap();
    for (source, expected) in [("stdin", "6 2 - 2"), ("a.log", "6 2 - 2"), ("b.log", "1 - - -")] {
        wait_for_value(source, expected.to_owned(), async || counts(port, source)).await;
    }
}
