//! `trefoil agent status` and `trefoil agent reference`.

mod run;
mod sources;

pub use run::{reject_unknown_command, run};

use crate::args::{AgentStatusOptions, ConnectionOptions};
use crate::terminal::{Colors, bytes_text, print_table};
use agent::AgentStatus;
use agent::status::ClientStatus;
use anyhow::{Context as _, Result};
use base::Clock;
use base::unit::{Period, SECOND_NS};
use wire::targets::{ScrapePool, TargetList};

/// Runs `trefoil agent status`.
pub async fn status(options: AgentStatusOptions) -> Result<()> {
    let address = super::profile::base_url(&options.addr)?;
    let shown_url = super::profile::without_credentials(&address);
    let http = super::client::builder(&ConnectionOptions::default(), true)?.build()?;
    let response = http
        .get(format!("{address}{}", agent::server::STATUS_PATH))
        .send()
        .await
        .with_context(|| format!("there is no agent at {shown_url}; name it with --addr"))?;
    let text = response.error_for_status()?.text().await?;
    if options.json {
        println!("{text}");
        return Ok(());
    }
    let status: AgentStatus = serde_json::from_str(&text).context("this is not the status of an agent")?;
    print_status(&status, Clock::System.now_ns());
    Ok(())
}

fn print_status(status: &AgentStatus, now_ns: i64) {
    let colors = Colors::stdout();
    sources::print(status, now_ns);
    print_scrapes(&status.scrapes);
    for client in &status.clients {
        println!("{}", client_text(client, now_ns));
        for problem in [&client.error, &client.last_rejection].into_iter().flatten() {
            println!("  {}", colors.error(problem));
        }
    }
    println!("disk buffer: {} on the disk", bytes_text(status.outbox_bytes));
    if let Some(warning) = &status.outbox_warning {
        println!("  {}", colors.error(warning));
    }
    if let Some(error) = &status.reload_error {
        println!("{}", colors.error(&format!("the last reload has failed: {error}")));
    }
}

/// Prints the scrape jobs, and the targets that are down.
fn print_scrapes(list: &TargetList) {
    if list.pools.is_empty() {
        return;
    }
    let row = |pool: &ScrapePool| {
        let problem = if pool.error.is_empty() { &pool.empty_reason } else { &pool.error };
        vec![
            pool.name.clone(),
            pool.up.to_string(),
            pool.down.to_string(),
            pool.unknown.to_string(),
            problem.clone(),
        ]
    };
    print_table(&["scrape job", "up", "down", "unknown", "problem"], list.pools.iter().map(row).collect());
    for warning in &list.warnings {
        println!("{warning}");
    }
    println!();
    let down = list.targets.iter().filter(|target| !target.last_error.is_empty());
    // An error can quote the answer of a target.
    let rows: Vec<_> = down
        .map(|target| {
            vec![target.pool.clone(), target.url.clone(), target.last_error.replace(char::is_control, " ")]
        })
        .collect();
    if !rows.is_empty() {
        print_table(&["scrape job", "target that is down", "error"], rows);
        println!();
    }
}

fn client_text(client: &ClientStatus, now_ns: i64) -> String {
    let waiting = match client.waiting_since_ns {
        0 if client.waiting_bytes == 0 => "nothing waits".to_owned(),
        0 => format!("{} wait", bytes_text(client.waiting_bytes)),
        since_ns => {
            format!("{} wait, the oldest for {}", bytes_text(client.waiting_bytes), age(now_ns - since_ns))
        }
    };
    // Metrics and traces have no lines.
    let sent = match client.sent_lines + client.rejected_lines {
        0 if client.sent_requests > 0 => format!("{} requests sent", client.sent_requests),
        0 => "nothing sent".to_owned(),
        _ => format!("{} lines sent, {} rejected", client.sent_lines, client.rejected_lines),
    };
    format!("{}: {sent}, {waiting}", client.url)
}

fn age(ns: i64) -> String {
    Period(ns.max(0) / SECOND_NS * SECOND_NS).to_string()
}

/// Runs `trefoil agent reference`.
pub fn reference() {
    print!("{}", agent_config::reference_page());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_names_what_waits() {
        let client = ClientStatus { url: "http://a".to_owned(), sent_lines: 3, ..ClientStatus::default() };
        assert_eq!(client_text(&client, 0), "http://a: 3 lines sent, 0 rejected, nothing waits");
        let client = ClientStatus { waiting_bytes: 2048, ..client };
        assert_eq!(client_text(&client, 0), "http://a: 3 lines sent, 0 rejected, 2.0 kB wait");
    }
}
