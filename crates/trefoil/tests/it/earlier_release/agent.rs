//! The disk buffer of an agent that follows one file. It has delivered the first lines, and was killed while the others waited.

use super::rows::{self, START_S};
use super::{files, new_server};
use crate::harness::{Agent, Server, file_holds, wait_for, wait_for_value};
use serde_json::json;
use std::fs::{self, File};
use std::io::Write as _;
use std::ops::Range;
use std::path::Path;

/// Both paths are relative to the working directory of the agent, so the stored positions hold in any folder.
const LOG_FILE: &str = "shop.log";
const BUFFER: &str = "buffer";

/// Numbers of the lines. Even the delivered ones have more than the 1,024 bytes from which the agent recognises a file with a new inode.
const DELIVERED: Range<i64> = 0..30;
const UNSENT: Range<i64> = 30..60;

/// The line `number`, which has its time in it. Recorded positions hold a hash of these texts, so they must not change.
fn line(number: i64) -> String {
    format!(r#"{{"time":{},"message":"order {number} was packed for the evening truck"}}"#, START_S + number)
}

fn lines(numbers: Range<i64>) -> Vec<String> {
    numbers.map(line).collect()
}

fn append(agent: &Agent, numbers: Range<i64>) {
    let mut file = File::options().create(true).append(true).open(agent.dir().join(LOG_FILE)).unwrap();
    let text = lines(numbers).join("\n") + "\n";
    file.write_all(text.as_bytes()).unwrap();
}

/// An agent that sends to `server`. It is not started.
fn new_agent(server: &Server) -> Agent {
    Agent::new(&json!({
        "server": {"disable": true},
        "disk_buffer": {"directory": BUFFER},
        // The buffer belongs to the name of a client, whatever its port is.
        "clients": [{"name": "main", "url": format!("{}/loki/api/v1/push", server.url())}],
        "scrape_configs": [{
            "job_name": "shop",
            "static_configs": [{"labels": {"app": "packing", "__path__": LOG_FILE}}],
            "pipeline_stages": [
                {"json": {"expressions": {"time": "time"}}},
                {"timestamp": {"source": "time", "format": "Unix"}},
            ],
        }],
    }))
}

/// The lines of the agent that `server` has, oldest first.
async fn stored_lines(server: &Server) -> Vec<String> {
    let params = [("query", r#"{app="packing"}"#), ("limit", "1000")];
    let response = rows::get(server, "/loki/api/v1/query_range", &params).await;
    let mut lines = Vec::new();
    for stream in response["data"]["result"].as_array().unwrap() {
        for value in stream["values"].as_array().unwrap() {
            lines.push(value[1].as_str().unwrap().to_owned());
        }
    }
    // Each line begins with its time.
    lines.sort();
    lines
}

fn is_buffered(agent: &Agent, text: &str) -> bool {
    let mut segments = fs::read_dir(agent.dir().join(BUFFER).join("wal")).unwrap();
    segments.any(|segment| file_holds(&segment.unwrap().path(), text))
}

/// Lets an agent fill its disk buffer, and copies that to `directory`.
pub async fn record(directory: &Path) {
    let mut server = new_server();
    server.start().await;
    let mut agent = new_agent(&server);
    append(&agent, DELIVERED);
    agent.spawn();
    wait_for_value("the first lines", lines(DELIVERED), async || stored_lines(&server).await).await;
    agent.process_mut().terminate().await;
    agent.kill();

    server.kill();
    append(&agent, UNSENT);
    agent.spawn();
    let last_line = line(UNSENT.end - 1);
    wait_for("the last line is in the buffer", async || is_buffered(&agent, &last_line)).await;
    agent.kill();
    files::copy(&agent.dir().join(BUFFER), directory);
}

/// Checks that an agent with a copy of `directory` sends the unsent lines once, and reads only the lines that its file gets later.
pub async fn check(directory: &Path) {
    let mut server = new_server();
    server.start().await;
    let mut agent = new_agent(&server);
    files::copy(directory, &agent.dir().join(BUFFER));
    append(&agent, DELIVERED.start..UNSENT.end);
    // The second start shows that the agent has noted the delivery.
    for new_number in [UNSENT.end, UNSENT.end + 1] {
        agent.spawn();
        append(&agent, new_number..new_number + 1);
        let new_line = line(new_number);
        wait_for("the new line arrives", async || stored_lines(&server).await.contains(&new_line)).await;
        agent.process_mut().terminate().await;
        agent.kill();

        let expected = lines(UNSENT.start..new_number + 1);
        assert_eq!(stored_lines(&server).await, expected);
        // A query shows a line that has arrived twice only once.
        let received = server.metric("loki_distributor_lines_received_total", "").await;
        assert_eq!(received, expected.len() as f64);
    }
}
