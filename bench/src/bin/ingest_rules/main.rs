//! Benchmark of ingest rules: the CPU time that servers with and without rules take to receive and flush the same pushes.
//!
//! `cargo x bench --ingest-rules`; see `docs/internals/design/ingest-rules.md`.

mod rules;

use anyhow::{Result, ensure};
use bench::row::Row;
use bench::scrapes::Scrapes;
use bench::server::{Kind, Launch, Server};
use bench::shop::{SECOND_NS, Traces};
use clap::Parser;
use model::Signal;
use rules::Case;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// Most CPU time that ten rules which select by label may add, in percent.
const OVERHEAD_MAX: f64 = 5.0;

#[derive(Parser)]
struct Options {
    /// The server's program
    #[arg(long)]
    trefoil: Option<PathBuf>,
    /// Size of the data; 1 stands for 0.5 MB of logs, an hour of one scrape target and 100 traces
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    size: u16,
    /// Runs of the rules that select by label, of which the median counts
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
}

/// The pushes of one signal.
struct Workload {
    signal: Signal,
    rows: usize,
    bodies: Vec<Vec<u8>>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse();
    let program = options.trefoil.map_or_else(bench::built_server, Ok)?;
    let mut missed = Vec::new();
    for workload in workloads(options.size.into())? {
        println!("{}, {} rows", workload.signal.name(), workload.rows);
        let overhead =
            compare(&program, &workload, &rules::by_label(workload.signal.name()), options.rounds).await?;
        missed.extend((overhead > OVERHEAD_MAX).then_some(workload.signal.name()));
        compare(&program, &workload, &rules::on_all_rows(workload.signal.name()), 1).await?;
    }
    ensure!(missed.is_empty(), "ten label rules add more than {OVERHEAD_MAX} % for {}", missed.join(", "));
    Ok(())
}

fn workloads(size: usize) -> Result<[Workload; 3]> {
    let corpus = bench::corpus::generate(size * 500_000, (size * 2).max(20));
    let scrapes = Scrapes::new(size, 60);
    let traces = Traces::between(corpus.range_ns.1 - 600 * SECOND_NS, corpus.range_ns.1, size * 100, 7);
    let samples = scrapes.bodies().map(|body| snap::raw::Encoder::new().compress_vec(&body));
    let workloads = [
        (Signal::Line, corpus.line_count(), bench::pushes::bodies(&corpus).collect()),
        (Signal::Sample, scrapes.sample_count(), samples.collect::<Result<_, _>>()?),
        (Signal::Span, traces.counts.spans, traces.bodies),
    ];
    Ok(workloads.map(|(signal, rows, bodies)| Workload { signal, rows, bodies }))
}

/// Prints the cost of each case, and returns the largest overhead in percent.
async fn compare(program: &Path, workload: &Workload, cases: &[Case], rounds: u16) -> Result<f64> {
    let mut runs = Vec::new();
    let mut largest = f64::MIN;
    for _ in 0..rounds {
        runs.push(measure(program, workload, cases).await?);
    }
    for (at, case) in (1..).zip(cases) {
        runs.sort_by(|one, other| (one[at] / one[0]).total_cmp(&(other[at] / other[0])));
        let [free_ns, ruled_ns] = [0, at].map(|at| runs[runs.len() / 2][at] * 1e9 / workload.rows as f64);
        let overhead = (ruled_ns / free_ns - 1.0) * 100.0;
        let note = format!("{overhead:+6.1} %   {free_ns:.0} ns without rules");
        Row::new(case.name, "ns CPU/row", ruled_ns).with_note(note).print();
        largest = largest.max(overhead);
    }
    Ok(largest)
}

/// Returns the CPU seconds without rules, and then those of each case. The servers take turns, so that other load affects all.
async fn measure(program: &Path, workload: &Workload, cases: &[Case]) -> Result<Vec<f64>> {
    let mut servers = vec![start(program, &[]).await?];
    for case in cases {
        servers.push(start(program, &case.rules).await?);
    }
    let before = servers.iter().map(Server::usage).collect::<Result<Vec<_>>>()?;
    for (round, bodies) in workload.bodies.chunks(workload.bodies.len().div_ceil(30)).enumerate() {
        for server in servers.iter().cycle().skip(round).take(servers.len()) {
            for body in bodies {
                server.push(workload.signal, body.clone()).await?;
            }
        }
    }
    for server in &servers {
        server.flush().await?;
    }
    servers.iter().zip(before).map(|(server, before)| Ok(server.usage()?.cpu_since(&before))).collect()
}

async fn start(program: &Path, rules: &[Value]) -> Result<Server> {
    let launch = Launch::new(Kind::Trefoil, program)?
        .without_span_metrics()
        .set("distributor.ingest_rules_hash_key", "the key of this benchmark")
        .set("limits_config.ingest_rules", rules);
    launch.start().await
}
