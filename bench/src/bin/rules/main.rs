//! Compares the evaluation of many rules with Prometheus: the same samples and the same rule file in the same run. Run it with
//! `cargo x rules`; it needs the program `prometheus` on the PATH.
//!
//! Both servers get the samples by remote write, every 15 seconds. CPU time and missed evaluations count after a minute, when
//! both have started all groups.

use anyhow::Result;
use bench::server::{Kind, Launch, Server};
use bench::usage::Usage;
use clap::Parser;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Instant, sleep_until};
use wire::series::Series;

/// Rules in a group.
const GROUP_RULES: usize = 50;
/// Series of each metric of a job.
const INSTANCES: usize = 20;
/// Jobs. Each rule reads the series of one.
const JOBS: usize = 100;
/// Time between two samples of a series.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(15);
/// Samples of the past that both servers get first, so that all rates have values.
const PAST_SAMPLES: u64 = 24;
/// Time before the measurement.
const WARM_UP: Duration = Duration::from_secs(60);

/// Compares the evaluation of rules with Prometheus.
#[derive(Parser)]
struct Options {
    /// Number of rules; each is evaluated every minute
    #[arg(long, default_value_t = 10_000)]
    rules: usize,
    /// Length of the measurement in minutes
    #[arg(long, default_value_t = 3)]
    minutes: u64,
    /// Program to measure, instead of the one of this build
    #[arg(long, env = "TREFOIL_BINARY")]
    trefoil: Option<PathBuf>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = Options::parse();
    let dir = tempfile::tempdir()?;
    let rules = dir.path().join("rules.yaml");
    std::fs::write(&rules, rule_file(options.rules))?;
    let program = options.trefoil.clone().map_or_else(bench::built_server, Ok)?;
    let servers = [
        start(Kind::Trefoil, &program, &rules).await?,
        start(Kind::Prometheus, Path::new("prometheus"), &rules).await?,
    ];
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    for step in (0..PAST_SAMPLES).rev() {
        push(&servers, now_s - step * SAMPLE_INTERVAL.as_secs()).await?;
    }
    let started = Instant::now();
    feed(&servers, started, started + WARM_UP).await?;
    let before = counts(&servers).await?;
    let measured = Duration::from_secs(60 * options.minutes);
    feed(&servers, started, started + WARM_UP + measured).await?;
    let after = counts(&servers).await?;
    print(&servers, &before, &after, measured);
    Ok(())
}

/// Rules of which two thirds record a rate, and the others alert.
fn rule_file(rules: usize) -> String {
    let mut text = String::from("groups:\n");
    for rule in 0..rules {
        if rule % GROUP_RULES == 0 {
            let _ = writeln!(text, "- name: g{}\n  interval: 1m\n  rules:", rule / GROUP_RULES);
        }
        let job = rule % JOBS;
        let _ = match rule % 3 {
            2 => writeln!(
                text,
                "  - {{alert: A{rule}, expr: 'rate(errors_total{{job=\"j{job}\"}}[5m]) > 1.9', for: 5m, \
                 annotations: {{summary: '{{{{ $labels.instance }}}} has {{{{ $value }}}} errors'}}}}"
            ),
            _ => writeln!(
                text,
                "  - {{record: 'job:requests:rate{rule}', expr: 'sum by (job) (rate(requests_total{{job=\"j{job}\"}}[5m]))'}}"
            ),
        };
    }
    text
}

async fn start(kind: Kind, program: &Path, rules: &Path) -> Result<Server> {
    Launch::new(kind, program)?.set("rule_files", serde_json::json!([rules])).start().await
}

/// Sends samples until `end`.
async fn feed(servers: &[Server], started: Instant, end: Instant) -> Result<()> {
    loop {
        let steps = started.elapsed().as_secs() / SAMPLE_INTERVAL.as_secs() + 1;
        let next = started + SAMPLE_INTERVAL * u32::try_from(steps)?;
        if next >= end {
            sleep_until(end).await;
            return Ok(());
        }
        sleep_until(next).await;
        push(servers, SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs()).await?;
    }
}

/// Sends a sample of each series to all servers.
async fn push(servers: &[Server], now_s: u64) -> Result<()> {
    let names: Vec<_> =
        (0..JOBS.max(INSTANCES)).map(|number| (format!("i{number}"), format!("j{number}"))).collect();
    let mut series = Vec::new();
    for (_, job) in names.iter().take(JOBS) {
        for (at, (instance, _)) in names.iter().take(INSTANCES).enumerate() {
            for (name, per_second) in [("errors_total", at as f64 / 10.0), ("requests_total", 100.0)] {
                let labels = [("__name__", name), ("instance", instance.as_str()), ("job", job.as_str())];
                series.push(Series {
                    labels: labels.map(|(name, value)| (name.as_bytes(), value.as_bytes())).into(),
                    floats: vec![(i64::try_from(now_s)? * 1000, now_s as f64 * per_second)],
                    ..Series::default()
                });
            }
        }
    }
    let body =
        snap::raw::Encoder::new().compress_vec(&wire::prometheus::encode::write_request(&series, &[]))?;
    for server in servers {
        server.push(model::Signal::Sample, body.clone()).await?;
    }
    Ok(())
}

/// Counters of a server at one moment.
struct Counts {
    evaluations: f64,
    failures: f64,
    missed: f64,
    usage: Usage,
}

async fn counts(servers: &[Server; 2]) -> Result<[Counts; 2]> {
    let read = async |server: &Server, prefix: &str| {
        anyhow::Ok(Counts {
            evaluations: server.metric(&format!("{prefix}_rule_evaluations_total")).await?,
            failures: server.metric(&format!("{prefix}_rule_evaluation_failures_total")).await?,
            missed: server.metric(&format!("{prefix}_rule_group_iterations_missed_total")).await?,
            usage: server.usage()?,
        })
    };
    Ok([read(&servers[0], "cortex_prometheus").await?, read(&servers[1], "prometheus").await?])
}

fn print(servers: &[Server; 2], before: &[Counts; 2], after: &[Counts; 2], measured: Duration) {
    println!(
        "| | evaluations | failed | groups missed | CPU | memory now | at most |\n|---|---|---|---|---|---|---|"
    );
    for ((server, before), after) in servers.iter().zip(before).zip(after) {
        let cpu = after.usage.cpu_since(&before.usage) / measured.as_secs_f64();
        println!(
            "| {} | {} | {} | {} | {:.1} % of a core | {:.0} MB | {:.0} MB |",
            server.kind().name(),
            after.evaluations - before.evaluations,
            after.failures - before.failures,
            after.missed - before.missed,
            100.0 * cpu,
            after.usage.memory_mb,
            after.usage.peak_memory_mb,
        );
    }
}
