//! Benchmark beside the best peer for each signal: ingest, memory, stored bytes, and warm and cold queries.
//!
//! `cargo x bench --peers`; see `docs/design/speed.md`.

mod contest;
mod logs;
mod metrics;
mod nezha;
mod real;
mod report;
mod traces;

use anyhow::{Context as _, Result, ensure};
use base::unit::MINUTE_NS;
use clap::{Parser, ValueEnum};
use report::Report;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// Generating the data allocates a lot.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Type of a tmpfs in `statfs`.
const TMPFS: rustix::fs::FsWord = 0x0102_1994;

/// Measures Trefoil beside its peers.
#[derive(Parser)]
struct Options {
    /// Program to measure, instead of the one of this build
    #[arg(long)]
    trefoil: Option<PathBuf>,
    /// Setting of Trefoil, as for its `--set`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Program of VictoriaLogs
    #[arg(long, env = "VICTORIA_LOGS")]
    victoria_logs: Option<PathBuf>,
    /// Program of VictoriaMetrics
    #[arg(long, env = "VICTORIA_METRICS")]
    victoria_metrics: Option<PathBuf>,
    /// Program of VictoriaTraces
    #[arg(long, env = "VICTORIA_TRACES")]
    victoria_traces: Option<PathBuf>,
    /// A Python with the package chdb, which runs ClickHouse
    #[arg(long, env = "CHDB_PYTHON")]
    chdb_python: Option<PathBuf>,
    /// Program of Zstandard
    #[arg(long, env = "ZSTD", default_value = "zstd")]
    zstd: PathBuf,
    /// Folder with the files *_log.csv and *_trace.csv of the Nezha data set, at any depth
    #[arg(long, env = "NEZHA_DATA")]
    nezha: Option<PathBuf>,
    /// Size of the data, as a share of the usual one
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..=1000))]
    percent: u16,
    /// Data to measure; all of it by default
    #[arg(long, value_delimiter = ',')]
    signal: Vec<Part>,
    /// Regular expression for the names of the rows to measure, such as 'by id|cold'
    #[arg(long, default_value = "")]
    rows: regex::Regex,
    /// Runs of each warm query
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Runs of each cold query
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    cold_rounds: u16,
    /// Folder that keeps the data and the figures of its ingest. A later run only queries it
    #[arg(long)]
    data: Option<PathBuf>,
    /// Let Trefoil ingest again although its data is kept
    #[arg(long, requires = "data")]
    rewrite: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Part {
    Logs,
    Metrics,
    Traces,
    RealLogs,
    RealTraces,
}

/// State that all parts of a run share.
struct Run {
    options: Options,
    trefoil: PathBuf,
    folder: PathBuf,
    /// End of the generated data, a whole minute.
    end_ns: i64,
    report: Report,
}

impl Run {
    fn scaled(&self, usual: usize) -> usize {
        (usual * usize::from(self.options.percent)).div_ceil(100)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let (options, temporary) = (Options::parse(), tempfile::tempdir()?);
    let folder = std::path::absolute(options.data.as_deref().unwrap_or(temporary.path()))?;
    let folder = folder.join(format!("{}-percent", options.percent));
    std::fs::create_dir_all(&folder)?;
    ensure!(
        rustix::fs::statfs(&folder)?.f_type != TMPFS,
        "{} is in memory, where files cannot be cold; name a folder on a disk with TMPDIR or --data",
        folder.display()
    );
    let trefoil = options.trefoil.clone().map_or_else(bench::built_server, Ok)?;
    let report = Report::new(options.rows.clone());
    let run = Run { end_ns: end_ns(&folder)?, options, trefoil, folder, report };
    let parts = if run.options.signal.is_empty() { Part::value_variants() } else { &run.options.signal };
    let mut failed = Vec::new();
    for part in parts {
        let started = Instant::now();
        let measured = match part {
            Part::Logs => logs::measure(&run).await,
            Part::Metrics => metrics::measure(&run).await,
            Part::Traces => traces::measure(&run).await,
            Part::RealLogs => real::measure_logs(&run).await,
            Part::RealTraces => real::measure_traces(&run).await,
        };
        match measured {
            Ok(()) => println!("  this took {:.0?}", started.elapsed()),
            Err(error) => failed.push(format!("{part:?}: {error:#}")),
        }
    }
    let rows = run.report.finish();
    ensure!(failed.is_empty(), "{}", failed.join("\n"));
    ensure!(rows > 0, "no row was measured; check --signal and --rows");
    Ok(())
}

/// Kept data is generated again to check answers, so it needs the times of the first run.
fn end_ns(folder: &Path) -> Result<i64> {
    let file = folder.join("end_ns");
    if !file.exists() {
        std::fs::write(&file, (base::Clock::System.now_ns() / MINUTE_NS * MINUTE_NS).to_string())?;
    }
    std::fs::read_to_string(&file)?.parse().with_context(|| format!("{} is damaged", file.display()))
}
