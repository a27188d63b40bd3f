//! The process of a measured server, which is Trefoil or a peer, and requests to it.

mod launch;
mod storage;

pub use launch::Launch;

use crate::usage::Usage;
use anyhow::{Result, bail, ensure};
use reqwest::{Method, RequestBuilder};
use rustix::process::{Pid, Signal, kill_process};
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::{Duration, Instant};
use testkit::ChildGuard;

/// File with the standard error of a peer, or of a Trefoil with the default log level.
const LOG_FILE: &str = "stderr.log";
const START_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Trefoil,
    VictoriaLogs,
    VictoriaMetrics,
    VictoriaTraces,
    Prometheus,
    Tempo,
    /// Its program is a Python with the package `chdb`.
    ClickHouse,
}

impl Kind {
    pub fn name(self) -> String {
        format!("{self:?}")
    }
}

/// A running server. It is killed when this is dropped.
pub struct Server {
    /// Comes first, so that the process is killed before its temporary folder is removed.
    child: ChildGuard,
    launch: Launch,
    url: String,
    http: reqwest::Client,
}

impl Server {
    pub fn kind(&self) -> Kind {
        self.launch.kind
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// The data directory. Trefoil's write-ahead log lies beside it.
    pub fn data(&self) -> PathBuf {
        self.launch.folder.join("data")
    }

    /// Keeps a temporary data directory when this is dropped.
    pub fn keep_data(&mut self) {
        self.launch.temporary.disable_cleanup(true);
    }

    pub fn command_line(&self) -> String {
        format!("{:?}", self.launch.command)
    }

    async fn wait_until_ready(&mut self) -> Result<()> {
        let kind = self.kind();
        let started = Instant::now();
        let path = match kind {
            Kind::Trefoil | Kind::Tempo => "ready",
            Kind::Prometheus => "-/ready",
            _ => "health",
        };
        while let Err(error) = self.get(path, &[]).await {
            if let Some(status) = self.child.try_wait()? {
                let log = std::fs::read_to_string(self.launch.folder.join(LOG_FILE)).unwrap_or_default();
                bail!("{kind:?} ended at its start with {status}\n{log}");
            }
            ensure!(
                started.elapsed() < START_TIMEOUT,
                "{kind:?} was not ready within {START_TIMEOUT:?}: {error}"
            );
            // The time of a start is measured, so a short one needs short pauses.
            tokio::time::sleep(started.elapsed() / 20).await;
        }
        Ok(())
    }

    /// Lets the process shut down.
    pub async fn stop(&mut self) -> Result<()> {
        kill_process(Pid::from_child(&self.child), Signal::TERM)?;
        let status = self.end().await?;
        ensure!(status.success(), "{:?} shut down with {status}", self.kind());
        Ok(())
    }

    /// Ends the process without a warning.
    pub fn kill(&mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Waits until the process ends.
    pub async fn end(&mut self) -> Result<ExitStatus> {
        loop {
            if let Some(status) = self.child.try_wait()? {
                return Ok(status);
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Starts a process that has ended over the same directory.
    pub async fn start_again(&mut self) -> Result<()> {
        self.child = ChildGuard::spawn(&mut self.launch.command)?;
        self.wait_until_ready().await
    }

    /// Resources that the process has used so far.
    pub fn usage(&self) -> Result<Usage> {
        Usage::of_process(self.child.id())
    }

    /// Resets the recorded peak memory.
    pub fn reset_peak(&self) -> Result<()> {
        Ok(std::fs::write(format!("/proc/{}/clear_refs", self.child.id()), "5")?)
    }

    /// Sum of all series of the server's own metric `name`.
    pub async fn metric(&self, name: &str) -> Result<f64> {
        let page = self.get("metrics", &[]).await?;
        let series = page.lines().filter(|line| line.split(['{', ' ']).next() == Some(name));
        Ok(series.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).sum())
    }

    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.http.request(method, format!("{}/{}", self.url, path.trim_start_matches('/')))
    }

    /// Returns the body of the response, which must be a success.
    pub async fn send(&self, request: RequestBuilder) -> Result<String> {
        let response = request.send().await?;
        let url = response.url().clone();
        let status = response.status();
        let text = String::from_utf8_lossy(&response.bytes().await?).into_owned();
        ensure!(status.is_success(), "{:?}: {url}: {status}: {text}", self.kind());
        Ok(text)
    }

    pub async fn get(&self, path: &str, parameters: &[(&str, String)]) -> Result<String> {
        self.send(self.request(Method::GET, path).query(parameters)).await
    }

    pub async fn get_json(&self, path: &str, parameters: &[(&str, String)]) -> Result<serde_json::Value> {
        Ok(serde_json::from_str(&self.get(path, parameters).await?)?)
    }

    /// Executes an administrative operation, such as `flush`.
    pub async fn post(&self, path: &str) -> Result<()> {
        self.send(self.request(Method::POST, path)).await.map(drop)
    }

    /// Executes a statement in ClickHouse. The result has a line for each row.
    pub async fn sql(&self, statement: impl Into<reqwest::Body>) -> Result<String> {
        self.send(self.request(Method::POST, "").body(statement)).await
    }
}
