//! `trefoil cluster confirm-time`: confirms the current time to all nodes, using the clock of this host.

use crate::args::ConnectionOptions;
use crate::commands::client::{Client, refusal};
use crate::terminal::Colors;
use anyhow::{Result, bail, ensure};
use base::Clock;
use base::unit::SECOND_NS;
use serde::Deserialize;

const PATH: &str = "/cluster/confirm-time";

#[derive(Deserialize)]
struct Answer {
    nodes: Vec<Node>,
}

#[derive(Deserialize)]
struct Node {
    name: String,
    error: Option<String>,
}

pub async fn run(connection: &ConnectionOptions) -> Result<()> {
    let client = Client::new(connection)?;
    let time = model::time::rfc3339(Clock::System.now_ns() / SECOND_NS * SECOND_NS);
    let (status, text) = client.push(&format!("{PATH}?time={time}"), Vec::new(), false).await?;
    let Ok(Answer { nodes }) = serde_json::from_str(&text) else { bail!(refusal(status, &text, PATH)) };
    for Node { name, error } in &nodes {
        match error {
            None => println!("{name}  confirmed that it is {time}"),
            Some(error) => println!("{name}  {}", Colors::stdout().warning(error)),
        }
    }
    ensure!(nodes.iter().all(|node| node.error.is_none()), "not all nodes have confirmed that it is {time}");
    Ok(())
}
