//! `trefoil canary`: writes test lines, reads them back and fails when lines are missing, duplicated or out of
//! order.

use super::client::{Client, Rejection, refusal};
use super::lines::{Line, parse_lines};
use super::time::parse_duration;
use super::upload::PUSH_PATH;
use crate::args::CanaryOptions;
use crate::terminal::Colors;
use anyhow::{Context as _, Result, bail};
use base::unit::SECOND_NS;
use model::{Labels, LabelsRef, RowRef};
use outbox::Verdict;
use reqwest::StatusCode;
use std::collections::{BTreeMap, HashSet};
use std::time::{Duration, Instant};

/// Lines are only checked after this time, when their pushes are acknowledged.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// Time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Lines per request; fewer than the limit of any server.
const PAGE_LINES: usize = 1000;
/// Attempts for each push, which cover half a minute.
const PUSH_ATTEMPTS_MAX: u32 = 60;
/// Attempts for each query. They cover ten minutes, so that a server can restart and replay its log.
const QUERY_ATTEMPTS_MAX: u32 = 1200;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Result of a check.
#[derive(Debug, Default, PartialEq, Eq)]
struct Report {
    /// Lines read back.
    read: u64,
    /// Acknowledged lines that were not read back.
    missing: u64,
    /// Lines that were read back more than once.
    duplicated: u64,
    /// Lines that were read back after a newer one.
    out_of_order: u64,
}

impl Report {
    fn is_ok(&self) -> bool {
        self.missing + self.duplicated + self.out_of_order == 0
    }

    fn print(&self, written: usize, failed_pushes: u64) {
        let text = format!(
            "{written} written, {} read, {} missing, {} duplicated, {} out of order, {failed_pushes} failed pushes",
            self.read, self.missing, self.duplicated, self.out_of_order
        );
        let colors = Colors::stdout();
        println!("{}", if self.is_ok() { colors.success(&text) } else { colors.error(&text) });
    }
}

/// Runs `trefoil canary`.
pub async fn run(options: CanaryOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let duration = parse_duration("--for", &options.duration)?.duration();
    let interval = parse_duration("--interval", &options.interval)?.duration();
    // Each run has a stream of its own.
    let name = format!("{}-{}", std::process::id(), base::Clock::System.now_ns() / SECOND_NS);
    let labels = Labels::from_pairs([("job", "trefoil-canary"), ("name", name.as_str())]);
    let mut written = BTreeMap::new();
    let mut failed_pushes = 0u64;
    let mut last_failure = None;
    let started = Instant::now();
    let mut last_check = Instant::now();
    while started.elapsed() < duration {
        let ts_ns = base::Clock::System.now_ns();
        let text = format!("{} {ts_ns} {}", written.len(), "p".repeat(options.size));
        match with_retries(PUSH_ATTEMPTS_MAX, async || push(&client, &labels, ts_ns, &text).await).await {
            Ok(()) => _ = written.insert(ts_ns, text),
            Err(error) => {
                failed_pushes += 1;
                last_failure = Some(error);
            }
        }
        if last_check.elapsed() > CHECK_INTERVAL {
            last_check = Instant::now();
            check(&client, &labels, &written).await?.print(written.len(), failed_pushes);
        }
        tokio::time::sleep(interval).await;
    }
    match last_failure {
        Some(error) if written.is_empty() => return Err(error.context("the server has accepted no line")),
        Some(error) => client.warn(&format!("the last failed push: {error:#}")),
        None => {}
    }
    tokio::time::sleep(SETTLE_TIME).await;
    let report = check(&client, &labels, &written).await?;
    report.print(written.len(), failed_pushes);
    if !report.is_ok() {
        bail!("the server lost, duplicated or reordered acknowledged lines: {report:?}");
    }
    Ok(())
}

/// Repeats a failed `request`, because the server may be restarting. A rejection of the sender or of the request
/// itself is final.
async fn with_retries<T>(attempts_max: u32, request: impl AsyncFn() -> Result<T>) -> Result<T> {
    let is_final = |rejection: &Rejection| {
        matches!(Verdict::of_status(rejection.status.as_u16()), Verdict::Denied | Verdict::Refused)
    };
    for _ in 1..attempts_max {
        match request().await {
            Err(error) if !error.downcast_ref().is_some_and(is_final) => {
                tokio::time::sleep(RETRY_PAUSE).await
            }
            result => return result,
        }
    }
    request().await
}

async fn push(client: &Client, labels: &Labels, ts_ns: i64, text: &str) -> Result<()> {
    let line = RowRef { ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
    let body = wire::loki::encode::push_body(&[(labels.as_ref(), vec![line])]);
    let (status, text) = client.push(PUSH_PATH, body, false).await?;
    if Verdict::of_status(status) != Verdict::Accepted {
        bail!(Rejection { status: StatusCode::from_u16(status)?, text: refusal(status, &text, PUSH_PATH) });
    }
    Ok(())
}

/// Reads all settled lines and compares them with the `written` ones.
async fn check(client: &Client, labels: &Labels, written: &BTreeMap<i64, String>) -> Result<Report> {
    let end_ns = base::Clock::System.now_ns() - SETTLE_TIME.as_nanos() as i64;
    let expected: BTreeMap<&i64, &String> = written.range(..end_ns).collect();
    let Some((&&first_ns, _)) = expected.first_key_value() else { return Ok(Report::default()) };
    let mut start_ns = first_ns;
    let mut lines = Vec::new();
    loop {
        let params = [
            ("query", labels.to_string()),
            ("start", start_ns.to_string()),
            ("end", end_ns.to_string()),
            ("limit", PAGE_LINES.to_string()),
            ("direction", "forward".to_owned()),
        ];
        let query = async || client.get("/loki/api/v1/query_range", &params).await;
        let response = with_retries(QUERY_ATTEMPTS_MAX, query).await.context("cannot read the lines back")?;
        let page = parse_lines(&response["data"])?;
        let is_full = page.len() >= PAGE_LINES;
        start_ns = page.last().map_or(end_ns, |line| line.ts_ns + 1);
        lines.extend(page);
        if !is_full || start_ns >= end_ns {
            return Ok(compare(&expected, &lines));
        }
    }
}

fn compare(expected: &BTreeMap<&i64, &String>, lines: &[Line]) -> Report {
    let mut counts: BTreeMap<i64, u64> = BTreeMap::new();
    for line in lines {
        *counts.entry(line.ts_ns).or_default() += 1;
    }
    let found: HashSet<(i64, &str)> = lines.iter().map(|line| (line.ts_ns, line.text.as_str())).collect();
    let is_missing = |(ts_ns, text): &(&&i64, &&String)| !found.contains(&(***ts_ns, text.as_str()));
    Report {
        read: lines.len() as u64,
        missing: expected.iter().filter(is_missing).count() as u64,
        duplicated: counts.values().filter(|count| **count > 1).count() as u64,
        out_of_order: lines.windows(2).filter(|pair| pair[0].ts_ns > pair[1].ts_ns).count() as u64,
    }
}

#[cfg(test)]
mod tests;
