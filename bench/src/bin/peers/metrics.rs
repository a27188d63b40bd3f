//! Six hours of generated scrapes beside VictoriaMetrics.

use crate::contest::{Contest, DataSet};
use crate::ingest::SENDERS;
use crate::report::Table;
use crate::timing::{Cache, check};
use crate::{Run, drilldown};
use anyhow::{Result, bail, ensure};
use bench::queries::metrics::{Answer, COUNT_OF_ALL, QUERIES, Query, QueryKind, TOLERANCE, difference};
use bench::scrapes::{Scrapes, compress};
use bench::server::{Kind, Server};
use model::Signal;
use std::cell::{LazyCell, OnceCell};

const USUAL: DataSet = DataSet::main("metrics", Table::Metrics, Kind::VictoriaMetrics);
const LARGE: DataSet = DataSet { folder: "metrics-large", prefix: "ten times the series: ", ..USUAL };
const TARGETS: usize = 20;
const MINUTES: usize = 6 * 60;
const STEP_SECONDS: i64 = 60;
/// The queries name the first eight targets.
const TARGETS_MIN: usize = 8;
/// Allowed relative difference of rates, which VictoriaMetrics computes from one more sample.
const RATE_TOLERANCE: f64 = 0.1;

pub async fn measure(run: &Run) -> Result<()> {
    measure_targets(run, USUAL, TARGETS).await?;
    drilldown::measure_metrics(run).await
}

pub async fn measure_large(run: &Run) -> Result<()> {
    measure_targets(run, LARGE, 10 * TARGETS).await
}

async fn measure_targets(run: &Run, data: DataSet, targets: usize) -> Result<()> {
    // Small runs get shorter once they cannot have fewer targets.
    let target_minutes = run.scaled(targets * MINUTES);
    let targets = run.scaled(targets).max(TARGETS_MIN);
    let minutes = (target_minutes / targets).max(40);
    let scrapes = Scrapes::with_rollout(targets, minutes, run.end_ns / 1_000_000);
    let samples = scrapes.sample_count();
    let series = scrapes.series_count();
    let title = format!("{samples} samples of {series} series over {minutes} minutes");
    let mut contest = Contest::start(run, data, &title).await?;
    let bodies = LazyCell::new(|| scrapes.bodies().map(|body| compress(&body)).collect::<Vec<_>>());
    // With more senders, a scrape could overtake the one before it.
    let senders = SENDERS.min(scrapes.requests_per_scrape());
    contest.ingest(Signal::Sample, senders, move |_| bodies.to_vec()).await?;
    let (start, end) = scrapes.range_seconds();
    for server in &contest.servers {
        check(count_scrapes(server, end + STEP_SECONDS).await?, targets * minutes * 4)?;
    }
    // VictoriaMetrics hides the newest samples.
    let range = (start, end - STEP_SECONDS);
    for query in QUERIES.iter().chain([&COUNT_OF_ALL]) {
        let first = OnceCell::new();
        let ask = async |server: &Server, _| {
            let answer = since(query.ask(server, range, STEP_SECONDS).await?, end - (end - start) / 5);
            compare(query, first.get_or_init(|| answer.clone()), &answer)
        };
        contest.measure(query.name, Cache::Warm, ask).await?;
    }
    contest.report_peak_memory()?;
    contest.finish().await
}

/// Number of stored samples of `up`.
async fn count_scrapes(server: &Server, end_seconds: i64) -> Result<usize> {
    let parameters = [("query", "up[7h]".to_owned()), ("time", end_seconds.to_string())];
    let answer: serde_json::Value = serde_json::from_str(&server.get("api/v1/query", &parameters).await?)?;
    let series = answer["data"]["result"].as_array().into_iter().flatten();
    Ok(series.map(|series| bench::queries::length(&series["values"])).sum())
}

/// Leaves out earlier points, because the servers disagree about series that begin or end in a window.
fn since(mut answer: Answer, seconds: i64) -> Answer {
    answer.values_mut().for_each(|points| points.retain(|(time, _)| *time >= seconds as f64));
    answer
}

fn compare(query: &Query, first: &Answer, answer: &Answer) -> Result<()> {
    let points = |answer: &Answer| answer.values().flatten().filter(|(_, value)| value.is_finite()).count();
    let size = if query.kind == QueryKind::Range { points(answer) } else { answer.len() };
    ensure!(size > 0, "the answer is empty");
    check(points(answer), points(first))?;
    match difference(first, answer, if query.is_common { TOLERANCE } else { RATE_TOLERANCE }) {
        // Slightly different rates select other series.
        Some(difference) if !query.text.starts_with("topk") => bail!("the answer has {difference}"),
        _ => Ok(()),
    }
}
