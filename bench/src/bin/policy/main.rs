//! Benchmark of access policies: the server's CPU time for the same answers without a policy, with selectors, and with hidden fields.
//!
//! `cargo x bench --policy`; see `docs/design/access-by-label.md`. With `--usage` it measures the recording of reads instead.

mod administrator;
mod queries;

use administrator::Administrator;
use anyhow::{Result, ensure};
use bench::row::Row;
use bench::scrapes::Scrapes;
use bench::shop::{SECOND_NS, Traces};
use clap::Parser;
use model::LabelsBuilder;
use queries::{Query, WORKLOADS, Workload};
use serde_json::Value;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Most CPU time that selectors may add to the queries of a signal together, in percent.
const OVERHEAD_MAX: f64 = 5.0;

/// The same for the recording of reads.
const RECORDING_OVERHEAD_MAX: f64 = 2.0;

/// Fewest runs of each query for each reader.
const ROUNDS_MIN: usize = 3;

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

/// A server with data.
struct Bench {
    admin: Administrator,
    trace_ids: Vec<String>,
    end_ns: i64,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse();
    let admin = Administrator::of_new_server(&options.trefoil.map_or_else(bench::built_server, Ok)?).await?;
    let bench = Bench::fill(admin, options.size.into()).await?;
    let (free, hidden) = (bench.admin.reader(&[], &[]).await?, bench.admin.reader(&[], &["private"]).await?);
    if options.usage {
        return compare_recording(&bench, &free, options.seconds).await;
    }
    let mut missed = Vec::new();
    for workload in &WORKLOADS {
        let (matcher, mut sums) = (format!("{},", workload.matcher), [0.0; 3]);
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
async fn compare_recording(bench: &Bench, token: &str, seconds: f64) -> Result<()> {
    let print = |name: &str, without: f64, with: f64| {
        let note = format!("recording {:+6.1} %", overhead(without, with));
        Row::new(name, "ms CPU", without * 1000.0).with_note(note).print();
    };
    let mut missed = Vec::new();
    for workload in &WORKLOADS {
        let (matcher, mut sums) = (format!("{},", workload.matcher), [0.0; 2]);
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

impl Bench {
    /// Puts three quarters of the data into blocks, and the newest quarter into heads.
    async fn fill(admin: Administrator, size: usize) -> Result<Self> {
        let mut corpus = bench::corpus::generate(size * 2_000_000, (size * 5).max(20));
        for (stream, team) in corpus.streams.iter_mut().zip(["bank", "shop"].into_iter().cycle()) {
            stream.labels = LabelsBuilder::from(stream.labels.as_ref()).set("namespace", team).build();
        }
        let end_ns = corpus.range_ns.1;
        let traces = Traces::between(end_ns - WORKLOADS[2].range_seconds * SECOND_NS, end_ns, size * 500, 7);
        let scrapes = Scrapes::new(size * 6, 30);
        let samples = scrapes.bodies().map(|body| snap::raw::Encoder::new().compress_vec(&body));
        let mut pushes = [
            ("/loki/api/v1/push", bench::pushes::bodies(&corpus).collect()),
            ("/api/v1/write", samples.collect::<Result<_, _>>()?),
            ("/v1/traces", traces.bodies),
        ];
        for is_flushed in [true, false] {
            for (path, bodies) in &mut pushes {
                let count = if is_flushed { bodies.len() * 3 / 4 } else { bodies.len() };
                for body in bodies.drain(..count) {
                    admin.post(path, "application/x-protobuf", body).await?;
                }
            }
            for path in ["/flush", "/compact"].into_iter().filter(|_| is_flushed) {
                admin.post(path, "application/json", Vec::new()).await?;
            }
        }
        Ok(Self { admin, trace_ids: traces.ids, end_ns })
    }

    /// Returns the median CPU seconds of `query` for each reader, which is a token, the text for `TEAM`, and whether its reads are
    /// recorded. Readers take turns at being first, and each round has another range, so that no result can come from a cache.
    async fn measure(
        &self,
        workload: &Workload,
        query: &Query,
        readers: &[(&str, &str, bool)],
        seconds: f64,
    ) -> Result<Vec<f64>> {
        let (&(name, path, text, pointer), started) = (query, Instant::now());
        let mut costs = vec![Vec::new(); readers.len()];
        for round in
            (0..).take_while(|round| *round < ROUNDS_MIN || started.elapsed().as_secs_f64() < seconds)
        {
            let path = path.replace("ID", &self.trace_ids[round * 997 % self.trace_ids.len()]);
            let end_ns = self.end_ns - round as i64 * SECOND_NS / 100;
            let mut counts = Vec::new();
            for at in (0..readers.len()).map(|turn| (turn + round) % readers.len()) {
                let (token, matcher, is_recorded) = readers[at];
                let params = [
                    (if path.contains("/v1/") { "query" } else { "q" }, text.replace("TEAM", matcher)),
                    ("start", model::time::rfc3339(end_ns - workload.range_seconds * SECOND_NS)),
                    ("end", model::time::rfc3339(end_ns)),
                    ("step", (workload.range_seconds / 120).to_string()),
                ];
                let before = self.admin.server_cpu_seconds()?;
                let answer = self.admin.get(token, is_recorded, &path, &params).await?;
                // The kernel adds the time of a thread only when the thread pauses.
                tokio::time::sleep(Duration::from_millis(1)).await;
                costs[at].push(self.admin.server_cpu_seconds()? - before);
                let answer: Value = serde_json::from_str(&answer)?;
                counts.push(answer.pointer(pointer).and_then(Value::as_array).map_or(0, Vec::len));
            }
            ensure!(
                counts.iter().all(|count| *count > 0 && *count == counts[0]),
                "{name}: the readers get {counts:?} results"
            );
        }
        costs.iter_mut().for_each(|runs| runs.sort_by(f64::total_cmp));
        Ok(costs.iter().map(|runs| runs[runs.len() / 2]).collect())
    }
}
