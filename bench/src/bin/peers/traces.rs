//! Six hours of generated traces beside VictoriaTraces.

use crate::Run;
use crate::contest::{self, Contest, SENDERS, check};
use crate::report::Figures;
use anyhow::{Context as _, Result};
use base::unit::{HOUR_NS, SECOND_NS};
use bench::object_store::ObjectStore;
use bench::queries::traces::{QUERIES, QueryKind, trace_size};
use bench::server::{Kind, Server};
use bench::shop::Traces;
use bench::usage::files_below;
use bytes::Bytes;
use model::Signal;
use std::path::Path;

const TRACES: usize = 250_000;
const RANGE_NS: i64 = 6 * HOUR_NS;
pub const BY_ID: &str = "100 traces by id";
const REQUEST_ROWS: [&str; 2] = ["object store, first trace by id", "object store, later traces by id"];

pub async fn measure(run: &Run) -> Result<()> {
    let (mut contest, traces) = fill(run, "traces", run.scaled(TRACES)).await?;
    let range = ((run.end_ns - RANGE_NS) / SECOND_NS - 60, run.end_ns / SECOND_NS + 60);
    for (kind, name) in [(QueryKind::Search, "searches"), (QueryKind::Series, "metric queries")] {
        for query in QUERIES.iter().filter(|query| query.kind == kind && query.logsql.is_some()) {
            let ask = async |server: &Server, _| {
                let found = query.ask(server, range).await?.context("the server lacks this query")?;
                check(found, query.expected(&traces.counts))
            };
            contest.warm_and_cold(query.name, ask).await?;
        }
        contest.summarize(name);
    }
    let cpu_ms = contest.warm(BY_ID, async |server, round| read(server, &traces, round, 100).await).await?;
    contest.cold("a trace by id", async |server, round| read(server, &traces, round, 1).await).await?;
    if REQUEST_ROWS.iter().any(|name| run.report.wants(name)) {
        count_requests(run, &contest.servers[0].data().join("bucket"), &traces).await?;
    }
    contest.finish().await?;
    let Some(cpu_ms) = cpu_ms else { return Ok(()) };
    let (mut contest, traces) = fill(run, "traces-tenth", run.scaled(TRACES / 10)).await?;
    let tenth_ms = contest.warm(BY_ID, async |server, round| read(server, &traces, round, 100).await).await?;
    if let Some(tenth_ms) = tenth_ms {
        println!("  ten times the spans cost Trefoil {:.1} times the CPU", cpu_ms / tenth_ms);
    }
    contest.finish().await
}

async fn fill<'a>(run: &'a Run, name: &str, count: usize) -> Result<(Contest<'a>, Traces)> {
    let mut traces = Traces::wide(run.end_ns - RANGE_NS, run.end_ns, count);
    let (spans, services) = (traces.counts.spans, traces.counts.services);
    let title = format!("{spans} spans in {count} traces of {services} services over six hours");
    let mut contest = Contest::start(run, name, &title, Kind::VictoriaTraces).await?;
    let bodies: Vec<Bytes> = traces.bodies.drain(..).map(Bytes::from).collect();
    contest.ingest(Signal::Span, SENDERS, |_| bodies.clone()).await?;
    Ok((contest, traces))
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

/// Counts the requests of a new server that finds the objects of `bucket` in an object store, and keeps no pages.
async fn count_requests(run: &Run, bucket: &Path, traces: &Traces) -> Result<()> {
    const LATER_TRACES: usize = 20;
    let copy = tempfile::tempdir_in(&run.folder)?;
    // With the objects of the cluster, the server would miss the disk of the first one.
    for file in files_below(bucket)?.iter().filter(|file| !file.starts_with(bucket.join("cluster"))) {
        let link = copy.path().join(file.strip_prefix(bucket)?);
        std::fs::create_dir_all(link.parent().unwrap_or(copy.path()))?;
        std::fs::hard_link(file, link)?;
    }
    let (store, port) = ObjectStore::start(copy.path()).await?;
    let launch = contest::trefoil(run)?.with_object_store(port);
    let server = launch.set("trefoil.cache_size", 0).set("trefoil.page_cache", 0).start().await?;
    contest::wait_until_idle(&server).await?;
    let mut costs = Vec::new();
    for round in 0..=LATER_TRACES {
        store.traffic.lock().clear();
        read(&server, traces, round, 1).await?;
        let traffic = store.traffic.lock().remove(Signal::Span.name()).unwrap_or_default();
        costs.push((traffic.reads + traffic.writes, traffic.bytes));
    }
    let (first, later) = costs.split_at_mut(1);
    for (name, costs) in REQUEST_ROWS.iter().zip([first, later]) {
        costs.sort_unstable();
        let ((requests, bytes), (most, _)) = (costs[costs.len() / 2], costs[costs.len() - 1]);
        let note = format!("{:.2} MB; at most {most} requests", bytes as f64 / 1e6);
        run.report.row(name, "requests", Figures::new(requests as f64, None), &note);
    }
    Ok(())
}
