//! Benchmark of access policies: the server's CPU time for the same answers without a policy, with selectors, and with hidden fields.
//!
//! `cargo x bench --policy`; see `docs/internals/design/access.md#access-by-label`. With `--usage` it measures the recording of reads instead.

use anyhow::{Result, ensure};
use bench::policy::{Fixture, HIDDEN_FIELDS, WORKLOADS};
use bench::row::Row;
use clap::Parser;
use std::path::PathBuf;

/// Most CPU time that selectors may add to the queries of a signal together, in percent.
const OVERHEAD_MAX: f64 = 5.0;

/// The same for the recording of reads.
const RECORDING_OVERHEAD_MAX: f64 = 2.0;

#[derive(Parser)]
struct Options {
    /// The server's program
    #[arg(long)]
    trefoil: Option<PathBuf>,
    /// Size of the data; 1 stands for 2 MB of logs, 6 scrape targets and 500 traces
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    size: u16,
    /// Time for the runs of each query
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
    /// Measure the recording of reads for usage reports
    #[arg(long)]
    usage: bool,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse();
    let program = options.trefoil.map_or_else(bench::built_server, Ok)?;
    let bench = Fixture::start(&program, &[], options.size.into()).await?;
    let free = bench.admin.reader(&[], &[]).await?;
    let hidden = bench.admin.reader(&[], &[HIDDEN_FIELDS]).await?;
    if options.usage {
        return compare_recording(&bench, &free, options.seconds).await;
    }
    let mut missed = Vec::new();
    for workload in &WORKLOADS {
        let matcher = format!("{},", workload.matcher);
        let mut sums = [0.0; 3];
        let team = bench.admin.reader(&[&format!("{{{}}}", workload.matcher)], &[]).await?;
        println!("{} under {{{}}}", workload.name, workload.matcher);
        for query in workload.queries {
            let pair = bench
                .measure(workload, query, &[(&free, &matcher, true), (&team, "", true)], options.seconds)
                .await?;
            // Masking is measured apart, because it would push the data of the others out of the processor's caches.
            let masked =
                bench.measure(workload, query, &[(&hidden, &matcher, true)], options.seconds / 4.0).await?;
            let costs = [pair[0], pair[1], masked[0]];
            sums.iter_mut().zip(costs).for_each(|(sum, cost)| *sum += cost);
            print(query.0, costs);
        }
        print("all", sums);
        missed.extend((overhead(sums[0], sums[1]) > OVERHEAD_MAX).then_some(workload.name));
    }
    ensure!(missed.is_empty(), "selectors add more than {OVERHEAD_MAX} % for {}", missed.join(", "));
    Ok(())
}

/// Uses one server for both kinds of queries, because two processes differ by more than the cost that is measured.
async fn compare_recording(bench: &Fixture, token: &str, seconds: f64) -> Result<()> {
    let print = |name: &str, without: f64, with: f64| {
        let note = format!("recording {:+6.1} %", overhead(without, with));
        Row::new(name, "ms CPU", without * 1000.0).with_note(note).print();
    };
    let mut missed = Vec::new();
    for workload in &WORKLOADS {
        let matcher = format!("{},", workload.matcher);
        let mut sums = [0.0; 2];
        println!("{}", workload.name);
        for query in workload.queries {
            let readers = [false, true].map(|is_recorded| (token, matcher.as_str(), is_recorded));
            let costs = bench.measure(workload, query, &readers, seconds).await?;
            print(query.0, costs[0], costs[1]);
            sums.iter_mut().zip(costs).for_each(|(sum, cost)| *sum += cost);
        }
        print("all", sums[0], sums[1]);
        missed.extend((overhead(sums[0], sums[1]) > RECORDING_OVERHEAD_MAX).then_some(workload.name));
    }
    ensure!(
        missed.is_empty(),
        "recording adds more than {RECORDING_OVERHEAD_MAX} % for {}",
        missed.join(", ")
    );
    Ok(())
}

fn overhead(free: f64, restricted: f64) -> f64 {
    (restricted / free - 1.0) * 100.0
}

fn print(name: &str, [free, team, hidden]: [f64; 3]) {
    let note =
        format!("selectors {:+6.1} %   hidden fields {:6.2} times", overhead(free, team), hidden / free);
    Row::new(name, "ms CPU", free * 1000.0).with_note(note).print();
}
