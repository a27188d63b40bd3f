//! Benchmark beside the best peer for each signal, and beside another Trefoil: ingest, memory, stored bytes, and warm and cold queries.
//!
//! `cargo x bench --peers`; see `docs/internals/design/speed.md`.

mod contest;
mod counting_proxy;
mod drilldown;
mod figures;
mod hidden_fields;
mod ingest;
mod logs;
mod metrics;
mod nezha;
mod node_traffic;
mod real;
mod report;
mod small_pushes;
mod timing;
mod traces;

use anyhow::{Context as _, Result, bail, ensure};
use base::unit::MINUTE_NS;
use bench::server::{Kind, Launch};
use clap::{Parser, ValueEnum};
use figures::Role;
use report::Report;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// Generating the data allocates a lot.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures Trefoil beside its peers.
#[derive(Parser)]
struct Options {
    /// Program to measure, instead of the one of this build
    #[arg(long)]
    trefoil: Option<PathBuf>,
    /// Another program of Trefoil to compare it with
    #[arg(long)]
    baseline: Option<PathBuf>,
    /// Setting of Trefoil, as for its `--set`. The baseline does not get it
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
    /// Runs of each warm query; short queries get more
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Runs of each cold query
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    cold_rounds: u16,
    /// Measured time of the small pushes, after 20 seconds that are not measured
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u16).range(15..))]
    seconds: u16,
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
    NestedLogs,
    Metrics,
    Traces,
    SmallPushes,
    HiddenFields,
    Cluster,
    LargeMetrics,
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

    /// Trefoil, and the baseline if there is one.
    fn programs(&self) -> Vec<Program<'_>> {
        let own = Program { role: Role::Trefoil, path: &self.trefoil, settings: &self.options.set };
        let baseline = self.options.baseline.as_deref();
        let baseline = baseline.map(|path| Program { role: Role::Baseline, path, settings: &[] });
        std::iter::once(own).chain(baseline).collect()
    }

    /// Prepares a peer, or reports that it is missing.
    fn peer(&self, kind: Kind) -> Result<Option<Launch>> {
        let (program, option) = match kind {
            Kind::VictoriaLogs => (&self.options.victoria_logs, "--victoria-logs"),
            Kind::VictoriaMetrics => (&self.options.victoria_metrics, "--victoria-metrics"),
            Kind::VictoriaTraces => (&self.options.victoria_traces, "--victoria-traces"),
            Kind::ClickHouse => (&self.options.chdb_python, "--chdb-python"),
            _ => bail!("{kind:?} is no peer of this benchmark"),
        };
        if program.is_none() {
            self.report.missing(format!("{kind:?}; name its program with {option}"));
        }
        program.as_ref().map(|program| Launch::new(kind, program)).transpose()
    }
}

/// A program of Trefoil that is measured.
struct Program<'a> {
    role: Role,
    path: &'a Path,
    settings: &'a [String],
}

impl Program<'_> {
    fn launch(&self) -> Result<Launch> {
        Ok(Launch::new(Kind::Trefoil, self.path)?.with_settings(self.settings))
    }

    /// Prepares a server that accepts data and queries of any time, and computes no span metrics.
    fn launch_without_limits(&self) -> Result<Launch> {
        Ok(self
            .launch()?
            .without_span_metrics()
            .set("compactor.retention_delete_delay", "0s")
            .set("limits_config.reject_old_samples", false)
            .set("limits_config.max_query_series", 100_000)
            .set("limits_config.max_query_length", "0s")
            .set("limits_config.max_search_duration", "0s")
            .set("limits_config.max_metrics_duration", "0s"))
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse();
    let temporary = tempfile::tempdir()?;
    let folder = std::path::absolute(options.data.as_deref().unwrap_or(temporary.path()))?;
    let folder = folder.join(format!("{}-percent", options.percent));
    std::fs::create_dir_all(&folder)?;
    ensure!(
        base::platform::file_system_kind(&folder)? != base::platform::FileSystemKind::Memory,
        "{} is in memory, where files cannot be cold; name a folder on a disk with TMPDIR or --data",
        folder.display()
    );
    let trefoil = options.trefoil.clone().map_or_else(bench::built_server, Ok)?;
    for program in options.baseline.iter().chain([&trefoil]) {
        ensure!(program.is_file(), "there is no program {}", program.display());
    }
    let report = Report::new(options.rows.clone(), options.baseline.is_some());
    let run = Run { end_ns: end_ns(&folder)?, options, trefoil, folder, report };
    let parts = if run.options.signal.is_empty() { Part::value_variants() } else { &run.options.signal };
    let mut failed = Vec::new();
    for part in parts {
        let started = Instant::now();
        let measured = match part {
            Part::Logs => logs::measure(&run).await,
            Part::NestedLogs => logs::measure_nested(&run).await,
            Part::Metrics => metrics::measure(&run).await,
            Part::Traces => traces::measure(&run).await,
            Part::SmallPushes => small_pushes::measure(&run).await,
            Part::HiddenFields => hidden_fields::measure(&run).await,
            Part::Cluster => node_traffic::measure(&run).await,
            Part::LargeMetrics => metrics::measure_large(&run).await,
            Part::RealLogs => real::measure_logs(&run).await,
            Part::RealTraces => real::measure_traces(&run).await,
        };
        match measured {
            Ok(()) => eprintln!("{part:?} took {:.0?}", started.elapsed()),
            Err(error) => {
                eprintln!("{part:?} failed: {error:#}");
                failed.push(format!("{part:?}: {error:#}"));
            }
        }
    }
    let rows = run.report.finish();
    ensure!(failed.is_empty(), "{}", failed.join("\n"));
    ensure!(rows > 0, "no row was measured; check --signal and --rows");
    let regressions = run.report.regressions();
    ensure!(regressions == 0, "{regressions} rows cost over a tenth more than in the baseline");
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
