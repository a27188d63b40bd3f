//! Starts a server, sends it samples and queries, and measures what it uses.

use crate::compare::{self, Answer};
use crate::queries::{Query, QueryKind};
use anyhow::{Context, Result, bail, ensure};
use bench::usage::{Usage, size_of_directory};
use serde_json::Value;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// Seconds between two points of a range query.
const STEP_SECONDS: i64 = 15;
/// Seconds that a range query covers.
const RANGE_SECONDS: i64 = 30 * 60;
/// Time after which VictoriaMetrics has written what is in memory to the disk, or has merged it.
const VICTORIA_METRICS_FLUSH: Duration = Duration::from_secs(7);

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Trefoil,
    VictoriaMetrics,
    Prometheus,
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Trefoil => "Trefoil",
            Self::VictoriaMetrics => "VictoriaMetrics",
            Self::Prometheus => "Prometheus",
        }
    }
}

/// A running server. It is killed when this is dropped.
pub struct Server {
    kind: Kind,
    child: Child,
    dir: tempfile::TempDir,
    url: String,
    http: reqwest::Client,
}

impl Server {
    /// Starts `program` on an empty directory.
    pub async fn start(kind: Kind, program: &Path) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let port = std::net::TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        let data = dir.path().join("data");
        let (config, data) = (dir.path().join("config.yml"), data.display());
        let mut command = Command::new(program);
        match kind {
            Kind::Trefoil => {
                std::fs::write(
                    &config,
                    format!(
                        "server: {{http_listen_address: 127.0.0.1, http_listen_port: {port}, otlp_http_port: 0, otlp_grpc_port: 0, log_level: warn}}\n\
                         common: {{path_prefix: {data}}}\n\
                         limits_config: {{ingestion_rate: 0, max_query_series: 100000, max_global_series_per_user: 0}}\n"
                    ),
                )?;
                command.arg(format!("-config.file={}", config.display()));
            }
            Kind::VictoriaMetrics => {
                command.args([
                    format!("-storageDataPath={data}"),
                    format!("-httpListenAddr=127.0.0.1:{port}"),
                    "-loggerLevel=ERROR".to_owned(),
                    "-search.disableCache".to_owned(),
                ]);
            }
            Kind::Prometheus => {
                std::fs::write(&config, "global: {}\n")?;
                command.args([
                    format!("--config.file={}", config.display()),
                    format!("--storage.tsdb.path={data}"),
                    format!("--web.listen-address=127.0.0.1:{port}"),
                    "--web.enable-remote-write-receiver".to_owned(),
                    "--web.enable-admin-api".to_owned(),
                    "--log.level=error".to_owned(),
                ]);
            }
        }
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let child = child.with_context(|| format!("{} cannot be started", program.display()))?;
        let url = format!("http://127.0.0.1:{port}");
        let server = Self { kind, child, dir, url, http: reqwest::Client::new() };
        server.wait_until_ready().await?;
        Ok(server)
    }

    async fn wait_until_ready(&self) -> Result<()> {
        let path = match self.kind {
            Kind::Trefoil => "ready",
            Kind::VictoriaMetrics => "-/healthy",
            Kind::Prometheus => "-/ready",
        };
        for _ in 0..300 {
            if let Ok(response) = self.http.get(format!("{}/{path}", self.url)).send().await
                && response.status() == 200
            {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        bail!("{} was not ready within 30 s", self.kind.name())
    }

    /// Resources that the process has used so far.
    pub fn usage(&self) -> Result<Usage> {
        Usage::of_process(self.child.id())
    }

    /// Sends a request of remote write.
    pub async fn write(&self, body: Vec<u8>) -> Result<()> {
        let body = snap::raw::Encoder::new().compress_vec(&body)?;
        let request = self.http.post(format!("{}/api/v1/write", self.url));
        let request = request
            .header("content-encoding", "snappy")
            .header("content-type", "application/x-protobuf")
            .header("x-prometheus-remote-write-version", "0.1.0");
        let response = request.body(body).send().await?;
        let status = response.status();
        ensure!(status.is_success(), "{}: {status}: {}", self.kind.name(), response.text().await?);
        Ok(())
    }

    /// Waits until queries find all samples.
    pub async fn finish_writes(&self) -> Result<()> {
        match self.kind {
            Kind::VictoriaMetrics => self.post("internal/force_flush").await,
            Kind::Trefoil | Kind::Prometheus => Ok(()),
        }
    }

    /// Moves all samples to long-term storage. Returns its size.
    pub async fn flush(&self) -> Result<u64> {
        let data = self.dir.path().join("data");
        let stored = match self.kind {
            Kind::Trefoil => {
                self.post("flush").await?;
                data.join("bucket")
            }
            Kind::VictoriaMetrics => {
                tokio::time::sleep(VICTORIA_METRICS_FLUSH).await;
                self.post("internal/force_merge").await?;
                tokio::time::sleep(VICTORIA_METRICS_FLUSH).await;
                data.join("data")
            }
            Kind::Prometheus => {
                self.post("api/v1/admin/tsdb/snapshot").await?;
                data.join("snapshots")
            }
        };
        Ok(size_of_directory(&stored)?)
    }

    async fn post(&self, path: &str) -> Result<()> {
        let response = self.http.post(format!("{}/{path}", self.url)).send().await?;
        ensure!(response.status().is_success(), "{}: {path}: {}", self.kind.name(), response.status());
        Ok(())
    }

    /// Answer of a query that ends at the end of `range_seconds`.
    pub async fn query(&self, query: &Query, range_seconds: (i64, i64)) -> Result<Answer> {
        let end = range_seconds.1 / STEP_SECONDS * STEP_SECONDS;
        let start = end - RANGE_SECONDS;
        let mut params = vec![("start", start.to_string()), ("end", end.to_string())];
        let path = match query.kind {
            QueryKind::LabelValues => format!("label/{}/values", query.text),
            QueryKind::Range => {
                params.extend([("query", query.text.to_owned()), ("step", STEP_SECONDS.to_string())]);
                "query_range".to_owned()
            }
        };
        let response = self.http.get(format!("{}/api/v1/{path}", self.url)).query(&params).send().await?;
        let (status, text) = (response.status(), response.text().await?);
        ensure!(status == 200, "{}: {}: {status}: {text}", self.kind.name(), query.name);
        Ok(compare::answer(&serde_json::from_str::<Value>(&text)?["data"]))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
