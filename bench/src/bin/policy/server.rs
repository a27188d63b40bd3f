//! A server that requires tokens.

use anyhow::{Context as _, Result, ensure};
use bench::usage::Usage;
use serde_json::{Value, json};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Span metrics are off, because their collection would count as CPU time of queries.
const SETTINGS: &str = "
trefoil: {require_token: true, hidden_fields: {private: {fields: [request_id], values: [email]}}}
limits_config:
  metrics_generator_processors: []
  ingestion_rate_mb: 10000
  ingestion_burst_size_mb: 10000
  per_stream_rate_limit: 10GB
  per_stream_rate_limit_burst: 10GB
";

/// A running server. It is killed when this is dropped.
pub struct Server {
    child: Child,
    url: String,
    admin: String,
    http: reqwest::Client,
    _folder: tempfile::TempDir,
}

impl Server {
    pub async fn start(program: &Path) -> Result<Self> {
        let (folder, address) =
            (tempfile::tempdir()?, std::net::TcpListener::bind("127.0.0.1:0")?.local_addr()?);
        let ports = json!({
            "http_listen_address": "127.0.0.1", "http_listen_port": address.port(), "log_level": "error",
            "otlp_http_port": 0, "otlp_grpc_port": 0, "grpc_listen_port": 0,
        });
        let (file, common) =
            (folder.path().join("config.yaml"), json!({"path_prefix": folder.path().join("data")}));
        std::fs::write(&file, format!("server: {ports}\ncommon: {common}{SETTINGS}"))?;
        let config = format!("--config.file={}", file.display());
        let token = Command::new(program)
            .args(["token", "create", "--admin", "--write", "--tenant=fake", &config])
            .output();
        let token = token.with_context(|| format!("{} cannot be started", program.display()))?;
        ensure!(token.status.success(), "{}", String::from_utf8_lossy(&token.stderr));
        let admin = String::from_utf8(token.stdout)?.trim().to_owned();
        let child = Command::new(program).arg(config).stdout(Stdio::null()).spawn()?;
        let server = Self {
            child,
            url: format!("http://{address}"),
            admin,
            http: reqwest::Client::new(),
            _folder: folder,
        };
        let started = Instant::now();
        while let Err(error) = server.get(&server.admin, true, "/ready", &[]).await {
            ensure!(started.elapsed().as_secs() < 30, "the server is not ready after 30 s: {error}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ok(server)
    }

    pub fn cpu_seconds(&self) -> Result<f64> {
        Ok(Usage::of_process(self.child.id())?.thread_seconds)
    }

    /// Creates a token that reads, and returns its secret.
    pub async fn reader(&self, selectors: &[&str], hide: &[&str]) -> Result<String> {
        let request =
            json!({"tenants": ["fake"], "permissions": ["read"], "selectors": selectors, "hide": hide});
        let answer =
            self.post("/trefoil/api/v1/tokens", "application/json", request.to_string().into()).await?;
        let answer: Value = serde_json::from_str(&answer)?;
        Ok(answer["token"].as_str().context("the answer has no token")?.to_owned())
    }

    pub async fn post(&self, path: &str, content_type: &str, body: Vec<u8>) -> Result<String> {
        let request = self.http.post(format!("{}{path}", self.url)).header("content-type", content_type);
        send(request.bearer_auth(&self.admin).body(body)).await
    }

    pub async fn get(
        &self,
        token: &str,
        is_recorded: bool,
        path: &str,
        params: &[(&str, String)],
    ) -> Result<String> {
        let request = self.http.get(format!("{}{path}", self.url)).bearer_auth(token).query(params);
        send(request.header("x-trefoil-reader", if is_recorded { "query" } else { "background" })).await
    }
}

async fn send(request: reqwest::RequestBuilder) -> Result<String> {
    let response = request.send().await?;
    let (url, status) = (response.url().clone(), response.status());
    let text = response.text().await?;
    ensure!(status.is_success(), "{url}: {status}: {text}");
    Ok(text)
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
