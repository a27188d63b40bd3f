//! Compares the evaluation of many rules with Prometheus: the same samples and the same rule file in the same run. Run it with
//! `cargo x rules`; it needs the program `prometheus` on the PATH.
//!
//! Both servers get the samples by remote write, every 15 seconds. CPU time and missed evaluations count after a minute, when
//! both have started all groups.

mod server;

use anyhow::Result;
use clap::Parser;
use server::{Counts, Server};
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
    let servers = [trefoil(&program, dir.path(), &rules)?, prometheus(dir.path(), &rules)?];
    let http = reqwest::Client::new();
    for server in &servers {
        server.wait_until_ready(&http).await?;
    }
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    for step in (0..PAST_SAMPLES).rev() {
        push(&http, &servers, now_s - step * SAMPLE_INTERVAL.as_secs()).await?;
    }
    let started = Instant::now();
    feed(&http, &servers, started, started + WARM_UP).await?;
    let before = counts(&http, &servers).await?;
    let measured = Duration::from_secs(60 * options.minutes);
    feed(&http, &servers, started, started + WARM_UP + measured).await?;
    let after = counts(&http, &servers).await?;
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

fn trefoil(program: &Path, dir: &Path, rules: &Path) -> Result<Server> {
    let (port, config) = (server::free_port()?, dir.join("trefoil.yaml"));
    let text = format!(
        "server: {{http_listen_address: 127.0.0.1, http_listen_port: {port}, otlp_http_port: 0, otlp_grpc_port: 0, log_level: warn}}\n\
         common: {{path_prefix: '{}'}}\n\
         rule_files: ['{}']\n",
        dir.join("trefoil").display(),
        rules.display()
    );
    std::fs::write(&config, text)?;
    Server::start(
        program,
        &[format!("-config.file={}", config.display())],
        port,
        "/api/v1/push",
        "cortex_prometheus",
    )
}

fn prometheus(dir: &Path, rules: &Path) -> Result<Server> {
    let (port, config) = (server::free_port()?, dir.join("prometheus.yml"));
    std::fs::write(&config, format!("rule_files: ['{}']\n", rules.display()))?;
    let args = [
        format!("--config.file={}", config.display()),
        format!("--storage.tsdb.path={}", dir.join("prometheus").display()),
        format!("--web.listen-address=127.0.0.1:{port}"),
        "--web.enable-remote-write-receiver".to_owned(),
        "--log.level=warn".to_owned(),
    ];
    Server::start(Path::new("prometheus"), &args, port, "/api/v1/write", "prometheus")
}

/// Sends samples until `end`.
async fn feed(http: &reqwest::Client, servers: &[Server], started: Instant, end: Instant) -> Result<()> {
    loop {
        let steps = started.elapsed().as_secs() / SAMPLE_INTERVAL.as_secs() + 1;
        let next = started + SAMPLE_INTERVAL * u32::try_from(steps)?;
        if next >= end {
            sleep_until(end).await;
            return Ok(());
        }
        sleep_until(next).await;
        push(http, servers, SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs()).await?;
    }
}

/// Sends a sample of each series to all servers.
async fn push(http: &reqwest::Client, servers: &[Server], now_s: u64) -> Result<()> {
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
        server.push(http, body.clone()).await?;
    }
    Ok(())
}

async fn counts(http: &reqwest::Client, servers: &[Server; 2]) -> Result<[Counts; 2]> {
    Ok([servers[0].counts(http).await?, servers[1].counts(http).await?])
}

fn print(servers: &[Server; 2], before: &[Counts; 2], after: &[Counts; 2], measured: Duration) {
    println!(
        "| | evaluations | failed | groups missed | CPU | memory now | at most |\n|---|---|---|---|---|---|---|"
    );
    for ((server, before), after) in servers.iter().zip(before).zip(after) {
        let cpu = (after.cpu_seconds - before.cpu_seconds) / measured.as_secs_f64();
        println!(
            "| {} | {} | {} | {} | {:.1} % of a core | {:.0} MB | {:.0} MB |",
            server.name,
            after.evaluations - before.evaluations,
            after.failures - before.failures,
            after.missed - before.missed,
            100.0 * cpu,
            after.memory_mb,
            after.peak_memory_mb,
        );
    }
}
