//! `trefoil cluster`: reports whether the data of a cluster is safe, and creates the cluster secret.

mod confirm_time;
mod forget;
mod format_version;
mod secret;

use super::client::Client;
use super::time::parse_duration;
use crate::args::{ClusterCommand, ClusterStatusOptions, ConfirmLossOptions};
use crate::terminal::Colors;
use anyhow::{Context as _, Result, bail, ensure};
use api::manual::section_url;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Longest time in seconds that the server is asked to wait in one status request.
const WAIT_S: u64 = 10;
/// Pause after a request that failed: the node may be starting.
const PAUSE: Duration = Duration::from_secs(1);
/// How long `--wait` waits for a healthy cluster's warnings to clear. Warnings from a node's start clear
/// within this time, and the others need a person.
const WARNINGS_WAIT: Duration = Duration::from_secs(10);

const SAFE: &str = "healthy: all acknowledged data survives the loss of one more node";

#[derive(Deserialize)]
struct Status {
    healthy: bool,
    problems: Vec<String>,
    #[serde(default)]
    only_lost_blocks: bool,
    notes: Vec<String>,
    #[serde(default)]
    warnings: Vec<String>,
    findings: Vec<Finding>,
    ingesters: Vec<Ingester>,
    format: Option<api::format_version::FormatInfo>,
}

impl Status {
    fn parse(answer: serde_json::Value) -> Result<Self> {
        serde_json::from_value(answer)
            .context("cannot read the status; use the program of the server's release")
    }
}

#[derive(Deserialize)]
struct Finding {
    /// The section of the manual.
    guide: String,
}

#[derive(Deserialize)]
struct Ingester {
    name: String,
    state: String,
}

/// Runs `trefoil cluster`.
pub async fn run(command: ClusterCommand) -> Result<()> {
    match command {
        ClusterCommand::Status(options) => status(options).await,
        ClusterCommand::ConfirmLoss(options) => confirm_loss(options).await,
        ClusterCommand::Forget(options) => forget::run(&options.connection, &options.node).await,
        ClusterCommand::RaiseFormat(connection) => format_version::raise(&connection).await,
        ClusterCommand::ConfirmTime(connection) => confirm_time::run(&connection).await,
        ClusterCommand::CreateSecret(options) => secret::create(&options).await,
    }
}

async fn status(options: ClusterStatusOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let timeout = parse_duration("--timeout", &options.timeout)?.duration();
    let started = Instant::now();
    let mut shown = Vec::new();
    let mut healthy_since = None;
    loop {
        let left = timeout.saturating_sub(started.elapsed());
        let wait_s = if options.wait { WAIT_S.min(left.as_secs()) } else { 0 };
        let answer = client.get_quietly("/cluster/status", &[("wait", wait_s.to_string())]).await;
        let is_last = !options.wait || left.is_zero();
        match answer.and_then(Status::parse) {
            Ok(status) if status.only_lost_blocks || is_last => {
                return print(&status, &client.shown_url(), options.allow_warnings);
            }
            Ok(status) if status.healthy => {
                let has_waited = healthy_since.get_or_insert_with(Instant::now).elapsed() >= WARNINGS_WAIT;
                if status.warnings.is_empty() || options.allow_warnings || has_waited {
                    return print(&status, &client.shown_url(), options.allow_warnings);
                }
                tokio::time::sleep(PAUSE).await;
            }
            Ok(status) => {
                if shown != status.problems {
                    status.problems.iter().for_each(|problem| eprintln!("waiting: {problem}"));
                    // An outage of the bucket is a note, and may be the cause of the wait.
                    status.notes.iter().for_each(|note| eprintln!("note: {note}"));
                    shown = status.problems;
                }
            }
            Err(error) if is_last => return Err(error),
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

fn print(status: &Status, server_url: &str, allows_warnings: bool) -> Result<()> {
    for Ingester { name, state } in &status.ingesters {
        println!("{name}  {}", state.to_lowercase());
    }
    status.format.iter().for_each(format_version::print);
    let colors = Colors::stdout();
    for note in status.notes.iter().filter(|note| !status.warnings.contains(note)) {
        println!("note: {note}");
    }
    status.warnings.iter().for_each(|warning| println!("{}", colors.warning(&format!("warning: {warning}"))));
    status.problems.iter().for_each(|problem| println!("{}", colors.warning(problem)));
    let guides: BTreeSet<&str> = status.findings.iter().map(|finding| finding.guide.as_str()).collect();
    for guide in guides {
        println!("manual: {}", section_url(server_url, guide));
    }
    ensure!(status.healthy, "the cluster is not healthy, for the reasons above");
    ensure!(
        allows_warnings || status.warnings.is_empty(),
        "the cluster is healthy, but the warnings above need attention; a rollout can go on with --allow-warnings"
    );
    println!("{}", if status.notes.is_empty() { SAFE } else { "healthy" });
    Ok(())
}

async fn confirm_loss(options: ConfirmLossOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let path = match options.node {
        Some(node) if !node.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.')) => {
            bail!("{node:?} is no name of a node; `trefoil cluster status` lists them");
        }
        Some(node) => format!("/cluster/confirm-loss?node={node}"),
        None if options.retention => "/cluster/confirm-loss?retention=true".to_owned(),
        None => "/cluster/confirm-loss?all=true".to_owned(),
    };
    match client.push(&path, Vec::new(), false).await? {
        (200..=299, _) if options.retention => {
            println!("confirmed; the running servers delete by their own retention from now on");
            Ok(())
        }
        (200..=299, _) => {
            println!("confirmed the loss; queries will stop warning about the lost data");
            Ok(())
        }
        (status, text) => bail!(super::client::refusal(status, &text, "/cluster/confirm-loss")),
    }
}
