//! Six hours of generated traces beside VictoriaTraces.

use crate::contest::{Contest, DataSet};
use crate::figures::Figures;
use crate::ingest::SENDERS;
use crate::report::Table;
use crate::timing::{self, Cache, check};
use crate::{Program, Run, drilldown};
use anyhow::{Context as _, Result, ensure};
use base::unit::{HOUR_NS, SECOND_NS};
use bench::object_store::ObjectStore;
use bench::queries::traces::{HOUR_QUERIES, QUERIES, QueryKind, WIDE_QUERIES, trace_size};
use bench::server::{Kind, Server};
use bench::shop::Traces;
use bench::usage::files_below;
use bytes::Bytes;
use model::Signal;
use std::path::Path;

const USUAL: DataSet = DataSet::main("traces", Table::Traces, Kind::VictoriaTraces);
const TENTH: DataSet = DataSet { folder: "traces-tenth", prefix: "a tenth of the spans: ", ..USUAL };
const TRACES: usize = 250_000;
const RANGE_NS: i64 = 6 * HOUR_NS;
pub const BY_ID: &str = "100 traces by id";
const REQUEST_ROWS: [&str; 2] = ["object store, first trace by id", "object store, later traces by id"];
/// Kinds of queries that are summed up together.
const GROUPS: [(&str, &[QueryKind]); 2] = [
    ("searches", &[QueryKind::Search, QueryKind::FullSearch]),
    ("metrics queries and lists of values", &[QueryKind::Series, QueryKind::TagValues]),
];

pub async fn measure(run: &Run) -> Result<()> {
    let (mut contest, traces, bodies) = start(run, USUAL, run.scaled(TRACES)).await?;
    contest.ingest(Signal::Span, SENDERS, move |_| bodies.clone()).await?;
    let range_seconds = ((run.end_ns - RANGE_NS) / SECOND_NS, run.end_ns / SECOND_NS);
    for (cache, by_id, count) in [(Cache::Warm, BY_ID, 100), (Cache::Cold, "a trace by id", 1)] {
        measure_queries(&mut contest, &traces, range_seconds, cache).await?;
        contest
            .measure(by_id, cache, async |server, round| read(server, &traces, round, count).await)
            .await?;
        contest.summarize("traces by id");
        if cache == Cache::Warm {
            contest.report_peak_memory()?;
        }
    }
    drilldown::measure_traces(&contest, range_seconds, traces.counts.spans).await?;
    if REQUEST_ROWS.iter().any(|name| contest.wants(name)) {
        report_requests(run, &contest, &traces).await?;
    }
    contest.finish().await?;
    if !run.report.wants(&format!("{}{BY_ID}, warm", TENTH.prefix)) {
        return Ok(());
    }
    let (mut contest, traces, bodies) = start(run, TENTH, run.scaled(TRACES / 10)).await?;
    contest.fill(Signal::Span, SENDERS, move |_| bodies.clone()).await?;
    contest
        .measure(BY_ID, Cache::Warm, async |server, round| read(server, &traces, round, 100).await)
        .await?;
    contest.finish().await
}

/// Starts the servers, and generates `count` traces and their pushes.
async fn start(run: &Run, data: DataSet, count: usize) -> Result<(Contest<'_>, Traces, Vec<Bytes>)> {
    let mut traces = Traces::wide(run.end_ns - RANGE_NS, run.end_ns, count);
    let spans = traces.counts.spans;
    let services = traces.counts.services;
    let title = format!("{spans} spans in {count} traces of {services} services over six hours");
    let bodies = traces.bodies.drain(..).map(Bytes::from).collect();
    Ok((Contest::start(run, data, &title).await?, traces, bodies))
}

async fn measure_queries(
    contest: &mut Contest<'_>,
    traces: &Traces,
    (start, end): (i64, i64),
    cache: Cache,
) -> Result<()> {
    for (group, kinds) in GROUPS {
        let queries = QUERIES.iter().chain(WIDE_QUERIES);
        for query in queries.filter(|query| kinds.contains(&query.kind) && query.logsql.is_some()) {
            let ask = async |server: &Server, _| {
                let found = query.ask(server, (start - 60, end + 60)).await?;
                check(found.context("the server lacks this query")?, query.expected(&traces.counts))
            };
            contest.measure(query.name, cache, ask).await?;
        }
        contest.summarize(group);
    }
    for query in HOUR_QUERIES {
        let ask = async |server: &Server, _| {
            let found = query.ask(server, (end - HOUR_NS / SECOND_NS, end)).await?;
            let found = found.context("the server lacks this query")?;
            let expected = query.expected(&traces.counts) / (RANGE_NS / HOUR_NS) as usize;
            // Failures are evenly spaced, but one may straddle the start of the hour.
            ensure!(found.abs_diff(expected) <= 1, "the answer has {found} traces instead of {expected}");
            Ok(())
        };
        match query.logsql {
            Some(_) => contest.measure(query.name, cache, ask).await?,
            None => contest.measure_without_peer(query.name, cache, ask).await?,
        }
    }
    contest.summarize("searches for all traces of an hour");
    Ok(())
}

/// Positions of `count` among `all` traces. They differ between rounds, and jump in time, so that neighbours share no page.
pub fn sample(all: usize, round: usize, count: usize) -> impl Iterator<Item = usize> {
    let mut random = bench::line::Random::default();
    std::iter::repeat_with(move || random.below(all as u64) as usize).skip(round * count).take(count)
}

async fn read(server: &Server, traces: &Traces, round: usize, count: usize) -> Result<()> {
    for at in sample(traces.ids.len(), round, count) {
        check(trace_size(server, &traces.ids[at]).await?, traces.sizes[at])?;
    }
    Ok(())
}

async fn report_requests(run: &Run, contest: &Contest<'_>, traces: &Traces) -> Result<()> {
    let mut costs = Vec::new();
    for (program, (_, server)) in run.programs().iter().zip(contest.trefoils()) {
        costs.push(count_requests(run, program, &server.data().join("bucket"), traces).await?);
    }
    for (at, name) in REQUEST_ROWS.iter().enumerate() {
        let requests = contest.trefoils().zip(&costs).map(|((role, _), cost)| (role, cost[at].0 as f64));
        contest.row(name, "requests", Figures::of(requests), &costs[0][at].1);
    }
    Ok(())
}

/// Counts the requests of a new server that finds the objects of `bucket` in an object store, and keeps no pages. Returns the number and
/// a note for each of the [`REQUEST_ROWS`].
async fn count_requests(
    run: &Run,
    program: &Program<'_>,
    bucket: &Path,
    traces: &Traces,
) -> Result<[(u64, String); 2]> {
    const LATER_TRACES: usize = 20;
    let copy = tempfile::tempdir_in(&run.folder)?;
    // With the objects of the cluster, the server would miss the disk of the first one.
    for file in files_below(bucket)?.iter().filter(|file| !file.starts_with(bucket.join("cluster"))) {
        let link = copy.path().join(file.strip_prefix(bucket)?);
        std::fs::create_dir_all(link.parent().unwrap_or(copy.path()))?;
        std::fs::hard_link(file, link)?;
    }
    let (store, port) = ObjectStore::start(copy.path()).await?;
    let launch = program.launch_without_limits()?.with_object_store(port);
    let server = launch.set("trefoil.cache_size", 0).set("trefoil.page_cache", 0).start().await?;
    timing::wait_until_idle(&server).await?;
    let mut costs = Vec::new();
    for round in 0..=LATER_TRACES {
        store.traffic.lock().clear();
        read(&server, traces, round, 1).await?;
        let traffic = store.traffic.lock().remove(Signal::Span.name()).unwrap_or_default();
        costs.push((traffic.reads + traffic.writes, traffic.bytes));
    }
    let (first, later) = costs.split_at_mut(1);
    Ok([first, later].map(|costs| {
        costs.sort_unstable();
        let (requests, bytes) = costs[costs.len() / 2];
        let (most, _) = costs[costs.len() - 1];
        (requests, format!("{:.2} MB; at most {most} requests", bytes as f64 / 1e6))
    }))
}
