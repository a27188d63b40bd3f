//! Benchmark of traces: the same spans and searches for Trefoil and, as baselines, for VictoriaTraces and
//! Tempo.
//!
//! `cargo x bench --traces [--victoria-traces PATH] [--tempo PATH]`; see `docs/internals/design/speed.md`.

mod real_time;

use anyhow::{Context as _, Result, bail, ensure};
use bench::queries::traces::{QUERIES, Query, trace_size};
use bench::server::{Kind, Launch, Server};
use bench::shop::{SECOND_NS, Traces};
use model::Signal;
use std::path::{Path, PathBuf};

/// Time over which traces are distributed.
const HOURS: i64 = 6;
/// Traces that are read by id.
const TRACES_BY_ID: usize = 100;
/// Runs of a query with warm caches. The one with the median CPU time counts.
const RUNS: usize = 5;
/// Seed of the generated traces.
const SEED: u64 = 7;

struct Options {
    servers: Vec<(Kind, PathBuf)>,
    traces: usize,
    /// Spans a second that arrive in real time; 0 measures queries instead.
    spans_per_second: usize,
    minutes: usize,
}

fn options() -> Result<Options> {
    let mut trefoil = None;
    let mut options = Options { servers: Vec::new(), traces: 25_000, spans_per_second: 0, minutes: 10 };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let mut value = || args.next().with_context(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--trefoil" => trefoil = Some(value()?.into()),
            "--victoria-traces" => options.servers.push((Kind::VictoriaTraces, value()?.into())),
            "--tempo" => options.servers.push((Kind::Tempo, value()?.into())),
            "--count" => options.traces = value()?.parse()?,
            "--spans-per-second" => options.spans_per_second = value()?.parse()?,
            "--minutes" => options.minutes = value()?.parse()?,
            _ => bail!(
                "unknown option {arg}; known are --trefoil, --victoria-traces, --tempo, --count, --spans-per-second, --minutes"
            ),
        }
    }
    let trefoil = trefoil.map_or_else(bench::built_server, Ok)?;
    options.servers.insert(0, (Kind::Trefoil, trefoil));
    Ok(options)
}

/// Name and unit of a measurement, and its value; `None` if the server cannot do it.
type Row = (String, &'static str, Option<f64>);

/// Costs of one server.
struct Costs {
    kind: Kind,
    rows: Vec<Row>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = options()?;
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH)?;
    let end_ns = now.as_secs() as i64 * SECOND_NS;
    if options.spans_per_second > 0 {
        let Some((_, program)) = options.servers.first() else { return Ok(()) };
        return real_time::run(program, options.spans_per_second, options.minutes).await;
    }
    let traces = Traces::between(end_ns - HOURS * 3_600 * SECOND_NS, end_ns, options.traces, SEED);
    println!("{} spans in {} traces over {HOURS} hours", traces.counts.spans, options.traces);
    let range_seconds = (end_ns / SECOND_NS - HOURS * 3_600 - 60, end_ns / SECOND_NS + 60);
    let mut all = Vec::new();
    for (kind, program) in &options.servers {
        // One after the other, so that they do not take processor and caches from each other.
        match measure(*kind, program, &traces, range_seconds).await {
            Ok(costs) => all.push(costs),
            Err(error) => eprintln!("{} is left out: {error:#}", kind.name()),
        }
    }
    print(&all);
    ensure!(all.len() == options.servers.len(), "not all servers could be measured");
    Ok(())
}

async fn start(kind: Kind, program: &Path) -> Result<Server> {
    let mut launch = Launch::new(kind, program)?;
    if kind == Kind::Trefoil {
        launch = launch
            .set("compactor.retention_delete_delay", "0s")
            .set("limits_config.max_query_series", 10_000);
    }
    launch.start().await
}

async fn measure(kind: Kind, program: &Path, traces: &Traces, range_seconds: (i64, i64)) -> Result<Costs> {
    let server = start(kind, program).await?;
    let before = server.usage()?;
    for body in &traces.bodies {
        server.write(Signal::Span, body.clone()).await?;
    }
    server.flush().await?;
    server.merge().await?;
    let stored_bytes = server.stored_bytes().await?;
    let written = server.usage()?;
    let spans = traces.counts.spans as f64;
    let mut rows: Vec<Row> = vec![
        (
            "write, flush and compact".into(),
            "us CPU/span",
            Some((written.cpu_seconds - before.cpu_seconds) * 1e6 / spans),
        ),
        ("stored".into(), "B/span", Some(stored_bytes as f64 / spans)),
        ("peak memory after writing".into(), "MB", Some(written.peak_memory_mb)),
    ];
    let by_id = traces.ids.iter().step_by((traces.ids.len() / TRACES_BY_ID).max(1)).take(TRACES_BY_ID);
    let before = server.usage()?.thread_seconds;
    for id in by_id {
        ensure!(trace_size(&server, id).await? > 0, "the trace {id} is missing");
    }
    let seconds = server.usage()?.thread_seconds - before;
    rows.push((format!("{TRACES_BY_ID} traces by id"), "ms CPU", Some(seconds * 1e3)));
    for query in QUERIES {
        let seconds = median(&server, query, range_seconds, query.expected(&traces.counts)).await?;
        rows.push((query.name.into(), "ms CPU", seconds.map(|seconds| seconds * 1e3)));
    }
    rows.push(("peak memory".into(), "MB", Some(server.usage()?.peak_memory_mb)));
    Ok(Costs { kind, rows })
}

/// Median CPU time of a query, which must find `expected` traces or series.
async fn median(
    server: &Server,
    query: &Query,
    range_seconds: (i64, i64),
    expected: usize,
) -> Result<Option<f64>> {
    let mut costs = Vec::new();
    for _ in 0..=RUNS {
        let before = server.usage()?.thread_seconds;
        let Some(found) = query.ask(server, range_seconds).await? else { return Ok(None) };
        ensure!(found == expected, "{}: {found} results instead of {expected}", query.name);
        costs.push(server.usage()?.thread_seconds - before);
    }
    // The first run fills the caches.
    costs.remove(0);
    costs.sort_unstable_by(f64::total_cmp);
    Ok(Some(costs[costs.len() / 2]))
}

/// Prints a table with a column for each server. Those of the others are followed by Trefoil's cost as a multiple of theirs.
fn print(all: &[Costs]) {
    let Some((own, others)) = all.split_first() else { return };
    let titles: Vec<String> = others.iter().map(|costs| format!("{:>26}", costs.kind.name())).collect();
    println!("{:<52}{:>12}{}", "", own.kind.name(), titles.concat());
    for (at, (name, unit, value)) in own.rows.iter().enumerate() {
        let value = value.unwrap_or(f64::NAN);
        let columns = others.iter().map(|costs| match costs.rows.get(at).and_then(|row| row.2) {
            Some(other) => format!("{other:>14.3} ({:>7.2} x)", value / other),
            None => format!("{:>26}", "-"),
        });
        println!("{name:<38}{unit:<14}{value:>12.3}{}", columns.collect::<String>());
    }
}
