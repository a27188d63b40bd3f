//! Benchmark of metrics: the same scrapes and queries for Trefoil and, as baselines, for VictoriaMetrics and
//! Prometheus.
//!
//! `cargo x bench --metrics [--victoria-metrics PATH] [--prometheus PATH]`; see `docs/internals/design/speed.md`.

mod compare;
mod real_time;

use anyhow::{Context, Result, bail, ensure};
use bench::queries::metrics::{Answer, QUERIES, Query};
use bench::scrapes::Scrapes;
use bench::server::{Kind, Launch, Server};
use std::path::PathBuf;

/// Runs of a query with warm caches. The one with the median CPU time counts.
const RUNS: usize = 5;

struct Options {
    servers: Vec<(Kind, PathBuf)>,
    targets: usize,
    minutes: usize,
    is_real_time: bool,
}

fn options() -> Result<Options> {
    let mut trefoil = None;
    let mut options = Options { servers: Vec::new(), targets: 200, minutes: 40, is_real_time: false };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let mut value = || args.next().with_context(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--trefoil" => trefoil = Some(value()?.into()),
            "--victoria-metrics" => options.servers.push((Kind::VictoriaMetrics, value()?.into())),
            "--prometheus" => options.servers.push((Kind::Prometheus, value()?.into())),
            "--targets" => options.targets = value()?.parse()?,
            "--real-time" => options.is_real_time = true,
            "--minutes" => options.minutes = value()?.parse()?,
            _ => bail!(
                "unknown option {arg}; known are --trefoil, --victoria-metrics, --prometheus, --targets, --minutes, --real-time"
            ),
        }
    }
    let trefoil = trefoil.map_or_else(bench::built_server, Ok)?;
    options.servers.insert(0, (Kind::Trefoil, trefoil));
    Ok(options)
}

/// Costs of one server.
struct Costs {
    kind: Kind,
    /// Name, unit and value of each measurement.
    rows: Vec<(String, &'static str, f64)>,
    answers: Vec<Answer>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = options()?;
    if options.is_real_time {
        let Some((_, program)) = options.servers.first() else { return Ok(()) };
        return real_time::run(program, options.targets, options.minutes).await;
    }
    let scrapes = Scrapes::new(options.targets, options.minutes);
    println!(
        "{} series of {} targets, scraped every 15 s for {} minutes: {:.1} million samples",
        scrapes.series_count(),
        options.targets,
        options.minutes,
        scrapes.sample_count() as f64 / 1e6
    );
    let mut all = Vec::new();
    for (kind, program) in &options.servers {
        // One after the other, so that they do not take processor and caches from each other.
        match measure(*kind, program, &scrapes).await {
            Ok(costs) => all.push(costs),
            Err(error) => eprintln!("{} is left out: {error:#}", kind.name()),
        }
    }
    print(&all);
    compare::check(&all.iter().map(|costs| (costs.kind, &costs.answers[..])).collect::<Vec<_>>())?;
    ensure!(all.len() == options.servers.len(), "not all servers could be measured");
    Ok(())
}

async fn start(kind: Kind, program: &std::path::Path) -> Result<Server> {
    let mut launch = Launch::new(kind, program)?;
    if kind == Kind::Trefoil {
        launch = launch.set("limits_config.max_query_series", 100_000);
    }
    launch.start().await
}

async fn measure(kind: Kind, program: &std::path::Path, scrapes: &Scrapes) -> Result<Costs> {
    let server = start(kind, program).await?;
    let mut rows = Vec::new();
    let samples = scrapes.sample_count() as f64;
    let before = server.usage()?;
    for body in scrapes.bodies() {
        server.write(model::Signal::Sample, body).await?;
    }
    if kind == Kind::VictoriaMetrics {
        // Its queries would miss the newest samples.
        server.flush().await?;
    }
    let written = server.usage()?;
    let write_seconds = written.cpu_seconds - before.cpu_seconds;
    rows.push(("write".to_owned(), "us CPU/sample", write_seconds * 1e6 / samples));
    rows.push((
        "write".to_owned(),
        "disk B/sample",
        (written.disk_bytes - before.disk_bytes) as f64 / samples,
    ));
    rows.push(("peak memory after writing".to_owned(), "MB", written.peak_memory_mb));
    let mut answers = Vec::new();
    for place in ["memory", "storage"] {
        if place == "storage" {
            let before = server.usage()?.cpu_seconds;
            server.flush().await?;
            if kind == Kind::VictoriaMetrics {
                // Its flush leaves the encoded samples in memory.
                server.merge().await?;
            }
            let stored_bytes = server.stored_bytes().await?;
            let seconds = write_seconds + server.usage()?.cpu_seconds - before;
            rows.push(("write and flush".to_owned(), "us CPU/sample", seconds * 1e6 / samples));
            rows.push(("stored".to_owned(), "B/sample", stored_bytes as f64 / samples));
        }
        for query in QUERIES {
            let (cpu_seconds, answer) = median(&server, query, scrapes).await?;
            rows.push((format!("{} from {place}", query.name), "ms CPU", cpu_seconds * 1e3));
            answers.push(answer);
        }
    }
    rows.push(("peak memory".to_owned(), "MB", server.usage()?.peak_memory_mb));
    Ok(Costs { kind, rows, answers })
}

/// Median CPU time of a query, and its answer.
async fn median(server: &Server, query: &Query, scrapes: &Scrapes) -> Result<(f64, Answer)> {
    let mut costs = Vec::new();
    let mut answer = query.ask_recent(server, scrapes.range_seconds().1).await?;
    for _ in 0..RUNS {
        let before = server.usage()?.thread_seconds;
        answer = query.ask_recent(server, scrapes.range_seconds().1).await?;
        costs.push(server.usage()?.thread_seconds - before);
    }
    costs.sort_unstable_by(f64::total_cmp);
    Ok((costs[costs.len() / 2], answer))
}

/// Prints a table with a column for each server. Those of the others are followed by Trefoil's cost as a multiple of theirs.
fn print(all: &[Costs]) {
    let Some((own, others)) = all.split_first() else { return };
    let titles: Vec<String> = others.iter().map(|costs| format!("{:>26}", costs.kind.name())).collect();
    println!("{:<52}{:>12}{}", "", own.kind.name(), titles.concat());
    for (at, (name, unit, value)) in own.rows.iter().enumerate() {
        let columns = others.iter().map(|costs| {
            let other = costs.rows.get(at).map_or(f64::NAN, |row| row.2);
            format!("{other:>14.3} ({:>7.2} x)", value / other)
        });
        println!("{name:<38}{unit:<14}{value:>12.3}{}", columns.collect::<String>());
    }
}
