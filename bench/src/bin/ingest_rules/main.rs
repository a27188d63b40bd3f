//! Benchmark of ingest rules: the CPU time that servers with and without rules take to receive and flush the same pushes.
//!
//! `cargo x bench --ingest-rules`; see `docs/design/ingest-rules.md`.

mod rules;

use anyhow::{Result, ensure};
use bench::row::Row;
use bench::scrapes::Scrapes;
use bench::shop::{SECOND_NS, Traces};
use bench::usage::Usage;
use clap::Parser;
use rules::Case;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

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
    signal: &'static str,
    path: &'static str,
    rows: usize,
    bodies: Vec<Vec<u8>>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = Options::parse();
    let (program, mut missed) = (options.trefoil.map_or_else(bench::built_server, Ok)?, Vec::new());
    for workload in workloads(options.size.into())? {
        println!("{}, {} rows", workload.signal, workload.rows);
        let overhead =
            compare(&program, &workload, &rules::by_label(workload.signal), options.rounds).await?;
        missed.extend((overhead > OVERHEAD_MAX).then_some(workload.signal));
        compare(&program, &workload, &rules::on_all_rows(workload.signal), 1).await?;
    }
    ensure!(missed.is_empty(), "ten label rules add more than {OVERHEAD_MAX} % for {}", missed.join(", "));
    Ok(())
}

fn workloads(size: usize) -> Result<[Workload; 3]> {
    let (corpus, scrapes) =
        (bench::corpus::generate(size * 500_000, (size * 2).max(20)), Scrapes::new(size, 60));
    let traces = Traces::between(corpus.range_ns.1 - 600 * SECOND_NS, corpus.range_ns.1, size * 100, 7);
    let samples = scrapes.bodies().map(|body| snap::raw::Encoder::new().compress_vec(&body));
    let workloads = [
        ("logs", "/loki/api/v1/push", corpus.line_count(), bench::pushes::bodies(&corpus).collect()),
        ("metrics", "/api/v1/write", scrapes.sample_count(), samples.collect::<Result<_, _>>()?),
        ("traces", "/v1/traces", traces.counts.spans, traces.bodies),
    ];
    Ok(workloads.map(|(signal, path, rows, bodies)| Workload { signal, path, rows, bodies }))
}

/// Prints the cost of each case, and returns the largest overhead in percent.
async fn compare(program: &Path, workload: &Workload, cases: &[Case], rounds: u16) -> Result<f64> {
    let (mut runs, mut largest) = (Vec::new(), f64::MIN);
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
    let mut servers = vec![Server::start(program, &[]).await?];
    for case in cases {
        servers.push(Server::start(program, &case.rules).await?);
    }
    let before = servers.iter().map(Server::cpu_seconds).collect::<Result<Vec<_>>>()?;
    for (round, bodies) in workload.bodies.chunks(workload.bodies.len().div_ceil(30)).enumerate() {
        for server in servers.iter().cycle().skip(round).take(servers.len()) {
            for body in bodies {
                server.post(workload.path, body.clone()).await?;
            }
        }
    }
    for server in &servers {
        server.post("/flush", Vec::new()).await?;
    }
    servers.iter().zip(before).map(|(server, before)| Ok(server.cpu_seconds()? - before)).collect()
}

/// A running server. It is killed when this is dropped.
struct Server {
    child: Child,
    url: String,
    http: reqwest::Client,
    _folder: tempfile::TempDir,
}

impl Server {
    async fn start(program: &Path, rules: &[Value]) -> Result<Self> {
        let (folder, address) =
            (tempfile::tempdir()?, std::net::TcpListener::bind("127.0.0.1:0")?.local_addr()?);
        let config = json!({
            "server": {
                "http_listen_address": "127.0.0.1", "http_listen_port": address.port(), "log_level": "error",
                "otlp_http_port": 0, "otlp_grpc_port": 0, "grpc_listen_port": 0,
            },
            "common": {"path_prefix": folder.path().join("data")},
            "distributor": {"ingest_rules_hash_key": "the key of this benchmark"},
            "limits_config": {
                "ingest_rules": rules, "metrics_generator_processors": [], "max_global_series_per_user": 0,
                "ingestion_rate_mb": 10000, "ingestion_burst_size_mb": 10000, "ingestion_rate_limit_bytes": 0,
                "per_stream_rate_limit": "10GB", "per_stream_rate_limit_burst": "10GB",
            },
        });
        let file = folder.path().join("config.yaml");
        std::fs::write(&file, config.to_string())?;
        let child = Command::new(program).arg("--config.file").arg(file).stdout(Stdio::null()).spawn()?;
        let server =
            Self { child, url: format!("http://{address}"), http: reqwest::Client::new(), _folder: folder };
        let (started, ready) = (Instant::now(), format!("{}/ready", server.url));
        while let Err(error) =
            server.http.get(&ready).send().await.and_then(reqwest::Response::error_for_status)
        {
            ensure!(started.elapsed().as_secs() < 30, "the server is not ready after 30 s: {error}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok(server)
    }

    /// Includes the threads that have ended, whose time is only known in coarse steps.
    fn cpu_seconds(&self) -> Result<f64> {
        Usage::of_process(self.child.id()).map(|usage| usage.thread_seconds.max(usage.cpu_seconds))
    }

    async fn post(&self, path: &str, body: Vec<u8>) -> Result<()> {
        let request =
            self.http.post(format!("{}{path}", self.url)).header("content-type", "application/x-protobuf");
        let response = request.body(body).send().await?;
        let (status, text) = (response.status(), response.text().await?);
        ensure!(status.is_success(), "{path}: {status}: {text}");
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
