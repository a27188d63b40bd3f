//! A server process with its costs.

use anyhow::{Context as _, Result, bail};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Longest wait for the start.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Clock ticks of the kernel in a second.
const TICKS: f64 = 100.0;

/// A running server. It is killed when this is dropped.
pub struct Server {
    /// Name of the program.
    pub name: String,
    child: Child,
    url: String,
    write_path: &'static str,
    /// Beginning of the names of its metrics about rules.
    metrics: &'static str,
}

/// Counters of a server at one moment.
pub struct Counts {
    pub evaluations: f64,
    pub failures: f64,
    pub missed: f64,
    pub cpu_seconds: f64,
    pub memory_mb: f64,
    pub peak_memory_mb: f64,
}

impl Server {
    pub fn start(
        binary: &Path,
        args: &[String],
        port: u16,
        write_path: &'static str,
        metrics: &'static str,
    ) -> Result<Self> {
        let child = Command::new(binary).args(args).stdout(Stdio::null()).spawn();
        let child = child.with_context(|| format!("{} cannot be started", binary.display()))?;
        let name = binary.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Ok(Self { name, child, url: format!("http://127.0.0.1:{port}"), write_path, metrics })
    }

    pub async fn wait_until_ready(&self, http: &reqwest::Client) -> Result<()> {
        let started = Instant::now();
        while started.elapsed() < START_TIMEOUT {
            if let Ok(answer) = http.get(format!("{}/-/ready", self.url)).send().await
                && answer.status().is_success()
            {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        bail!("{} was not ready within {START_TIMEOUT:?}", self.name)
    }

    pub async fn push(&self, http: &reqwest::Client, body: Vec<u8>) -> Result<()> {
        let request = http.post(format!("{}{}", self.url, self.write_path));
        let request =
            request.header("content-type", "application/x-protobuf").header("content-encoding", "snappy");
        let answer = request.header("x-prometheus-remote-write-version", "0.1.0").body(body).send().await?;
        if !answer.status().is_success() {
            bail!("{} refuses samples: {}", self.name, answer.text().await?);
        }
        Ok(())
    }

    pub async fn counts(&self, http: &reqwest::Client) -> Result<Counts> {
        let text = http.get(format!("{}/metrics", self.url)).send().await?.text().await?;
        let sum = |name: &str| {
            let name = format!("{}_{name}", self.metrics);
            let rows = text.lines().filter(|row| row.split(['{', ' ']).next() == Some(&name));
            rows.filter_map(|row| row.rsplit(' ').next()?.parse::<f64>().ok()).sum()
        };
        let process = format!("/proc/{}", self.child.id());
        let status = std::fs::read_to_string(format!("{process}/status"))?;
        let megabytes = |field: &str| -> Result<f64> {
            let line =
                status.lines().find_map(|line| line.strip_prefix(field)).context("memory of the process")?;
            Ok(line.trim().trim_end_matches("kB").trim().parse::<f64>()? * 1.024 / 1000.0)
        };
        // The name of the program, which may contain spaces, ends with a bracket. User and system time are fields 14 and 15.
        let stat = std::fs::read_to_string(format!("{process}/stat"))?;
        let fields: Vec<&str> = stat.rsplit(") ").next().unwrap_or_default().split(' ').collect();
        let ticks = |at: usize| fields.get(at).and_then(|text| text.parse::<f64>().ok()).unwrap_or(0.0);
        Ok(Counts {
            evaluations: sum("rule_evaluations_total"),
            failures: sum("rule_evaluation_failures_total"),
            missed: sum("rule_group_iterations_missed_total"),
            cpu_seconds: (ticks(11) + ticks(12)) / TICKS,
            memory_mb: megabytes("VmRSS:")?,
            peak_memory_mb: megabytes("VmHWM:")?,
        })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn free_port() -> Result<u16> {
    Ok(std::net::TcpListener::bind("127.0.0.1:0")?.local_addr()?.port())
}
