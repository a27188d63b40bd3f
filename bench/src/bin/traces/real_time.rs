//! Spans that arrive in real time while people search: whether a server keeps up, and whether its memory stays flat.

use anyhow::Result;
use bench::queries::traces::QUERIES;
use bench::server::{Kind, Server};
use bench::shop::{SECOND_NS, Traces};
use bench::usage::Usage;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Traces that are generated and sent at once.
const BATCH_TRACES: usize = 180;
/// Time between two searches.
const PAUSE: Duration = Duration::from_secs(2);
/// Time between two lines of the report.
const REPORT: Duration = Duration::from_secs(30);
/// Range of a search.
const SEARCHED_SECONDS: i64 = 3_600;

/// Counts since the last line of the report.
#[derive(Default)]
struct Progress {
    spans: AtomicUsize,
    searches: AtomicUsize,
    search_ms: AtomicUsize,
}

/// Sends `spans_per_second` for `minutes`, and prints what the server uses.
pub async fn run(program: &Path, spans_per_second: usize, minutes: usize) -> Result<()> {
    println!("{spans_per_second} spans a second for {minutes} minutes");
    println!(
        "{:>8}{:>14}{:>12}{:>12}{:>12}{:>14}",
        "s", "spans/s", "CPU, cores", "memory, MB", "searches", "ms/search"
    );
    let server = crate::start(Kind::Trefoil, program).await?;
    let progress = Progress::default();
    let started = Instant::now();
    let end = started + Duration::from_secs(minutes as u64 * 60);
    tokio::select! {
        sent = send(&server, &progress, spans_per_second, end) => sent?,
        searched = search(&server, &progress) => searched?,
        reported = report(&server, &progress, started) => reported?,
    }
    println!("peak memory {:.0} MB", server.usage()?.peak_memory_mb);
    Ok(())
}

fn now_ns() -> Result<i64> {
    Ok(SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos() as i64)
}

/// Sends batches at the times when they are due, until `end`.
async fn send(server: &Server, progress: &Progress, spans_per_second: usize, end: Instant) -> Result<()> {
    let started = Instant::now();
    let mut sent = 0;
    for seed in 0.. {
        let due = started + Duration::from_secs_f64(sent as f64 / spans_per_second as f64);
        if due >= end {
            break;
        }
        tokio::time::sleep_until(due.into()).await;
        let now_ns = now_ns()?;
        let traces = Traces::between(now_ns - SECOND_NS, now_ns, BATCH_TRACES, seed);
        for body in traces.bodies {
            server.write(model::Signal::Span, body).await?;
        }
        sent += traces.counts.spans;
        progress.spans.fetch_add(traces.counts.spans, Relaxed);
    }
    Ok(())
}

/// Runs one query after the other.
async fn search(server: &Server, progress: &Progress) -> Result<()> {
    for query in QUERIES.iter().cycle() {
        let asked = Instant::now();
        let now = now_ns()? / SECOND_NS;
        query.ask(server, (now - SEARCHED_SECONDS, now)).await?;
        progress.searches.fetch_add(1, Relaxed);
        progress.search_ms.fetch_add(asked.elapsed().as_millis() as usize, Relaxed);
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}

async fn report(server: &Server, progress: &Progress, started: Instant) -> Result<()> {
    let mut before = server.usage()?;
    loop {
        tokio::time::sleep(REPORT).await;
        let now = server.usage()?;
        print(progress, started, &before, &now);
        before = now;
    }
}

fn print(progress: &Progress, started: Instant, before: &Usage, now: &Usage) {
    let spans = progress.spans.swap(0, Relaxed) as f64 / REPORT.as_secs_f64();
    let searches = progress.searches.swap(0, Relaxed);
    let search_ms = progress.search_ms.swap(0, Relaxed);
    println!(
        "{:>8}{spans:>14.0}{:>12.2}{:>12.0}{searches:>12}{:>14}",
        started.elapsed().as_secs(),
        (now.cpu_seconds - before.cpu_seconds) / REPORT.as_secs_f64(),
        now.memory_mb,
        search_ms.checked_div(searches).unwrap_or(0),
    );
}
