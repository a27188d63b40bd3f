//! Scrapes that arrive in real time while dashboards run queries: whether a server keeps up, and whether its
//! memory stays flat.

use anyhow::Result;
use bench::queries::metrics::{Query, QueryKind};
use bench::scrapes::{INTERVAL, Scrapes};
use bench::server::{Kind, Server};
use bench::usage::Usage;
use futures_util::{StreamExt as _, TryStreamExt as _};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Concurrent requests of the sender.
const SHARDS: usize = 4;
/// Time between two loads of the dashboard.
const REFRESH: Duration = Duration::from_secs(10);
/// Time between two lines of the report.
const REPORT: Duration = Duration::from_secs(30);

const fn panel(name: &'static str, text: &'static str) -> Query {
    Query { name, text, kind: QueryKind::Range, is_common: false }
}

/// Panels of a dashboard about some of the hosts.
const DASHBOARD: &[Query] = &[
    panel("requests", "sum by (job, code) (rate(http_requests_total{instance=~\"10.0.1.1.*\"}[5m]))"),
    panel("cpu", "sum by (mode) (rate(node_cpu_seconds_total{instance=~\"10.0.1.1.*\"}[5m]))"),
    panel("memory", "max by (instance) (node_memory_Active_bytes{instance=~\"10.0.1.1.*\"})"),
    panel("targets", "count by (job) (up)"),
];

/// Counts since the start.
#[derive(Default)]
struct Progress {
    requests: AtomicUsize,
    queries: AtomicUsize,
    query_ms: AtomicUsize,
}

/// Sends the scrapes of `targets` for `minutes`, and prints what the server uses.
pub async fn run(program: &Path, targets: usize, minutes: usize) -> Result<()> {
    let scrapes = Scrapes::starting_now(targets, minutes);
    println!("{} active series, scraped every 15 s for {minutes} minutes", scrapes.series_count());
    println!(
        "{:>8}{:>14}{:>12}{:>12}{:>12}{:>14}",
        "s", "behind, s", "CPU, cores", "memory, MB", "queries", "ms/query"
    );
    let server = crate::start(Kind::Trefoil, program).await?;
    let progress = Progress::default();
    let started = Instant::now();
    let interval = INTERVAL / scrapes.requests_per_scrape() as u32;
    let send = async {
        let requests = futures_util::stream::iter(scrapes.bodies().enumerate()).map(|(number, body)| {
            let server = &server;
            let progress = &progress;
            async move {
                let due = started + interval * number as u32;
                tokio::time::sleep_until(due.into()).await;
                server.write(model::Signal::Sample, body).await?;
                progress.requests.fetch_add(1, Relaxed);
                anyhow::Ok(())
            }
        });
        requests.buffered(SHARDS).try_collect::<()>().await
    };
    tokio::select! {
        sent = send => sent?,
        asked = ask(&server, &progress) => asked?,
        reported = report(&server, &progress, started, interval) => reported?,
    }
    let usage = server.usage()?;
    println!(
        "{:.2} us CPU/sample with the queries, peak memory {:.0} MB",
        usage.cpu_seconds * 1e6 / scrapes.sample_count() as f64,
        usage.peak_memory_mb
    );
    Ok(())
}

/// Loads the dashboard again and again.
async fn ask(server: &Server, progress: &Progress) -> Result<()> {
    loop {
        for query in DASHBOARD {
            let asked = Instant::now();
            let now = SystemTime::now().duration_since(UNIX_EPOCH)?;
            query.ask_recent(server, now.as_secs() as i64).await?;
            progress.queries.fetch_add(1, Relaxed);
            progress.query_ms.fetch_add(asked.elapsed().as_millis() as usize, Relaxed);
        }
        tokio::time::sleep(REFRESH).await;
    }
}

async fn report(server: &Server, progress: &Progress, started: Instant, interval: Duration) -> Result<()> {
    let mut before = server.usage()?;
    loop {
        tokio::time::sleep(REPORT).await;
        let now = server.usage()?;
        print(progress, started, interval, &before, &now);
        before = now;
    }
}

fn print(progress: &Progress, started: Instant, interval: Duration, before: &Usage, now: &Usage) {
    let elapsed = started.elapsed();
    let sent = progress.requests.load(Relaxed);
    let behind = elapsed.saturating_sub(interval * sent as u32);
    let queries = progress.queries.swap(0, Relaxed);
    let query_ms = progress.query_ms.swap(0, Relaxed);
    println!(
        "{:>8}{:>14.1}{:>12.2}{:>12.0}{queries:>12}{:>14}",
        elapsed.as_secs(),
        behind.as_secs_f64(),
        (now.cpu_seconds - before.cpu_seconds) / REPORT.as_secs_f64(),
        now.memory_mb,
        query_ms.checked_div(queries).unwrap_or(0),
    );
}
