//! Benchmarks of growth: what queries cost with 1, 10 and 100 times the data, what a day costs at an object store, and how
//! catalogue, ring and gossip bear large numbers.
//!
//! `cargo x bench --growth [--signal NAME] [--percent 100] [--days 1,10,100] [--data FOLDER] [--trefoil PROGRAM]`,
//! `cargo x bench --bill` and `cargo x bench --scale`; see `docs/internals/design/growth.md`.

mod bill;
mod copies;
mod deployment;
mod questions;
mod scale;

use anyhow::{Context as _, Result, bail};
use base::unit::HOUR_NS;
use bench::{corpus, pushes, scrapes, shop, usage};
use copies::Day;
use deployment::{Cost, Deployment};
use model::Signal;
use questions::Question;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Copies of blocks are encoded in this process.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Time that each request to a distant object store takes.
const LATENCY: Duration = Duration::from_millis(30);
/// Starts of the server after which a query is measured, without latency.
const COLD_RUNS: usize = 3;
/// Queries of each kind that follow the first one.
const LATER_RUNS: usize = 20;

struct Options {
    bill: bool,
    scale: bool,
    signals: Vec<Signal>,
    /// Size of a day, as a share of the usual one.
    percent: usize,
    days: Vec<usize>,
    /// Folder in which data is kept for later runs.
    data: Option<PathBuf>,
    server: PathBuf,
}

fn options() -> Result<Options> {
    let server = bench::built_server()?;
    let signals = Signal::ALL.to_vec();
    let days = vec![1, 10, 100];
    let mut options = Options { bill: false, scale: false, signals, percent: 100, days, data: None, server };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let mut value = || args.next().with_context(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--growth" => {}
            "--bill" => options.bill = true,
            "--scale" => options.scale = true,
            "--signal" => {
                let name = value()?;
                let signal = Signal::ALL.into_iter().find(|signal| signal.name() == name);
                options.signals = vec![signal.context("--signal is logs, metrics or traces")?];
            }
            "--percent" => options.percent = value()?.parse()?,
            "--days" => options.days = value()?.split(',').map(str::parse).collect::<Result<_, _>>()?,
            "--data" => options.data = Some(value()?.into()),
            "--trefoil" | "--server" => options.server = value()?.into(),
            _ => bail!("unknown option {arg}; known are --signal, --percent, --days, --data, --trefoil"),
        }
    }
    Ok(options)
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = options()?;
    if options.bill {
        return bill::run(&options).await;
    }
    if options.scale {
        return scale::run(&options).await;
    }
    for signal in &options.signals {
        let temporary = tempfile::tempdir()?;
        bench_signal(*signal, options.data.as_deref().unwrap_or(temporary.path()), &options).await?;
    }
    Ok(())
}

/// Bodies of pushes with the rows of one day, in the order of their times.
fn bodies(signal: Signal, percent: usize) -> Vec<Vec<u8>> {
    let now_ns = base::Clock::System.now_ns();
    match signal {
        Signal::Line => pushes::bodies(&corpus::generate((2 << 20) * percent, 1000)).collect(),
        Signal::Sample => scrapes::Scrapes::new(percent, 40).bodies().collect(),
        Signal::Span => shop::Traces::between(now_ns - 6 * HOUR_NS, now_ns, 250 * percent, 1).bodies,
    }
}

/// Reads the first day from `folder`. A server writes it there if it is missing.
async fn first_day(signal: Signal, folder: &Path, options: &Options) -> Result<Day> {
    if !folder.exists() {
        let deployment = Deployment::start(&options.server, folder).await?;
        for body in bodies(signal, options.percent) {
            deployment.write(signal, body).await?;
        }
        deployment.post("flush").await?;
        deployment.post("compact").await?;
    }
    Day::read(signal, folder).await
}

async fn bench_signal(signal: Signal, data: &Path, options: &Options) -> Result<()> {
    let folder = |name: &str| data.join(format!("{}-{name}", signal.name()));
    let day = first_day(signal, &folder("first"), options).await?;
    let mut rows: Vec<(&str, Vec<Figures>)> = Vec::new();
    println!("\n{}: {} rows a day", signal.name(), day.row_count());
    for days in &options.days {
        let bucket = folder(&days.to_string());
        let blocks = day.copy(*days, &folder("copies"), &bucket)?;
        let mut deployment = Deployment::start(&options.server, &bucket).await?;
        let indexing = deployment.post("compact").await?;
        let start = deployment.restart().await?;
        let size_mb = |folder: &str| usage::size_of_directory(&bucket.join(folder)).unwrap_or(0) as f64 / 1e6;
        println!(
            "  {days} days: {blocks} blocks of {:.1} MB; {:.1} MB of key indexes, written in {:.1} CPU s; \
             a start takes {:.0} CPU ms and {} requests",
            size_mb(model::Tenant::single().as_str()),
            deployment.index_bytes(signal) as f64 / 1e6,
            indexing.cpu_ms / 1e3,
            start.cpu_ms,
            start.requests,
        );
        for (at, question) in questions::all(signal, &day, *days).iter().enumerate() {
            let figures = measure(&mut deployment, question).await.context(question.name)?;
            match rows.get_mut(at) {
                Some((_, row)) => row.push(figures),
                None => rows.push((question.name, vec![figures])),
            }
        }
    }
    print(&options.days, &rows);
    Ok(())
}

/// Values of the [`COLUMNS`].
type Figures = [f64; 8];

const COLUMNS: [&str; 8] =
    ["cold: CPU ms", "requests", "MB", "wall ms", "at 30 ms", "later: CPU ms", "requests", "again: CPU ms"];

/// Measures a query after a start with empty caches, then for other ids, and then for these once more.
async fn measure(deployment: &mut Deployment, question: &Question) -> Result<Figures> {
    let mut variants = question.variants.iter().cycle();
    let mut cold = Vec::new();
    for (run, variant) in variants.by_ref().take(COLD_RUNS + 1).enumerate() {
        deployment.restart().await?;
        deployment.set_latency(if run == 0 { LATENCY } else { Duration::ZERO });
        cold.push(deployment.ask(variant).await?);
        deployment.set_latency(Duration::ZERO);
    }
    let distant = cold.remove(0);
    cold.sort_by(|one, other| one.cpu_ms.total_cmp(&other.cpu_ms));
    let Cost { cpu_ms, requests, bytes, wall_ms } = cold[COLD_RUNS / 2];
    let later: Vec<_> = variants.take(LATER_RUNS.min(question.variants.len() + 2)).collect();
    let mut sums = [Cost::default(); 2];
    for sum in &mut sums {
        for variant in &later {
            *sum += deployment.ask(variant).await?;
        }
    }
    let [later_ms, later_requests, again_ms] =
        [sums[0].cpu_ms, sums[0].requests as f64, sums[1].cpu_ms].map(|sum| sum / later.len() as f64);
    Ok([
        cpu_ms,
        requests as f64,
        bytes as f64 / 1e6,
        wall_ms,
        distant.wall_ms,
        later_ms,
        later_requests,
        again_ms,
    ])
}

fn print(days: &[usize], rows: &[(&str, Vec<Figures>)]) {
    let line = |name: &str, size: &str, cells: [String; 8]| {
        println!("  {name:<36}{size:>7}{}", cells.map(|cell| format!("{cell:>15}")).concat());
    };
    line("", "days", COLUMNS.map(str::to_owned));
    for (name, row) in rows {
        for (at, (days, figures)) in days.iter().zip(row).enumerate() {
            line(
                if at == 0 { name } else { "" },
                &days.to_string(),
                figures.map(|value| format!("{value:.1}")),
            );
        }
        if let [first, .., last] = row.as_slice() {
            let factor = |at: usize| Some(last[at] / first[at]).filter(|factor| factor.is_finite());
            line(
                "",
                "factor",
                std::array::from_fn(|at| factor(at).map_or_else(String::new, |f| format!("{f:.2}"))),
            );
        }
    }
}
