//! Starts a server, sends it spans and queries, and measures what it uses.

use crate::queries::{Query, QueryKind, SEARCH_LIMIT};
use anyhow::{Context as _, Result, bail, ensure};
use bench::usage::{Usage, size_of_directory};
use serde_json::Value;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// Time in which VictoriaTraces and Tempo write to the disk what they have in memory.
const SETTLE: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Trefoil,
    VictoriaTraces,
    Tempo,
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Trefoil => "Trefoil",
            Self::VictoriaTraces => "VictoriaTraces",
            Self::Tempo => "Tempo",
        }
    }
}

/// A running server. It is killed when this is dropped.
pub struct Server {
    kind: Kind,
    child: Child,
    dir: tempfile::TempDir,
    url: String,
    /// Address for spans as OTLP over HTTP.
    push_url: String,
    http: reqwest::Client,
}

impl Server {
    /// Starts `program` on an empty directory.
    pub async fn start(kind: Kind, program: &Path) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let [port, otlp_port, grpc_port] = free_ports()?;
        let data = dir.path().join("data");
        let (config, data) = (dir.path().join("config.yml"), data.display());
        let mut command = Command::new(program);
        let push_path = match kind {
            Kind::Trefoil => {
                let text = format!(
                    "server: {{http_listen_address: 127.0.0.1, http_listen_port: {port}, otlp_http_port: 0, otlp_grpc_port: 0, log_level: warn}}\n\
                     common: {{path_prefix: {data}}}\n\
                     compactor: {{retention_delete_delay: 0s}}\n\
                     limits_config: {{ingestion_rate_mb: 10000, ingestion_burst_size_mb: 10000, max_query_series: 10000}}\n"
                );
                std::fs::write(&config, text)?;
                command.arg(format!("-config.file={}", config.display()));
                format!("{port}/otlp/v1/traces")
            }
            Kind::VictoriaTraces => {
                command.args([
                    format!("-storageDataPath={data}"),
                    format!("-httpListenAddr=127.0.0.1:{port}"),
                    "-loggerLevel=ERROR".to_owned(),
                ]);
                format!("{port}/insert/opentelemetry/v1/traces")
            }
            Kind::Tempo => {
                std::fs::write(&config, tempo_config(&data.to_string(), [port, otlp_port, grpc_port]))?;
                command.arg(format!("-config.file={}", config.display()));
                format!("{otlp_port}/v1/traces")
            }
        };
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let child = child.with_context(|| format!("{} cannot be started", program.display()))?;
        let (url, push_url) = (format!("http://127.0.0.1:{port}"), format!("http://127.0.0.1:{push_path}"));
        let server = Self { kind, child, dir, url, push_url, http: reqwest::Client::new() };
        server.wait_until_ready().await?;
        Ok(server)
    }

    async fn wait_until_ready(&self) -> Result<()> {
        let path = if self.kind == Kind::VictoriaTraces { "health" } else { "ready" };
        for _ in 0..600 {
            if let Ok(response) = self.http.get(format!("{}/{path}", self.url)).send().await
                && response.status() == 200
            {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        bail!("{} was not ready within a minute", self.kind.name())
    }

    /// Resources that the process has used so far.
    pub fn usage(&self) -> Result<Usage> {
        Usage::of_process(self.child.id())
    }

    /// Sends an OTLP request with spans.
    pub async fn write(&self, body: Vec<u8>) -> Result<()> {
        let request = self.http.post(&self.push_url).header("content-type", "application/x-protobuf");
        let response = request.body(body).send().await?;
        let status = response.status();
        ensure!(status.is_success(), "{}: {status}: {}", self.kind.name(), response.text().await?);
        Ok(())
    }

    /// Moves all spans to long-term storage, and merges them. Returns its size.
    pub async fn flush(&self) -> Result<u64> {
        let data = self.dir.path().join("data");
        let stored = match self.kind {
            Kind::Trefoil => {
                self.post("flush").await?;
                // The second run removes what the first one has merged.
                self.post("compact").await?;
                self.post("compact").await?;
                data.join("bucket")
            }
            Kind::VictoriaTraces => {
                tokio::time::sleep(SETTLE).await;
                self.post("internal/force_merge").await?;
                tokio::time::sleep(SETTLE).await;
                data
            }
            Kind::Tempo => {
                self.post("flush").await?;
                self.wait_for_blocks().await?;
                data.join("blocks")
            }
        };
        Ok(size_of_directory(&stored)?)
    }

    /// Waits until Tempo finds traces in blocks. It writes and finds them in its own time.
    async fn wait_for_blocks(&self) -> Result<()> {
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH)?.as_secs();
        let range = [("start", (now - 24 * 3_600).to_string()), ("end", now.to_string())];
        let any = [&range[..], &[("q", "{}".to_owned()), ("limit", "1".to_owned())]].concat();
        for _ in 0..30 {
            tokio::time::sleep(SETTLE).await;
            let found: Value = serde_json::from_str(&self.get("api/search", &any).await?)?;
            if length(&found["traces"]) > 0 {
                tokio::time::sleep(SETTLE).await;
                return Ok(());
            }
        }
        bail!("Tempo has no block five minutes after it was told to flush")
    }

    async fn post(&self, path: &str) -> Result<()> {
        let response = self.http.post(format!("{}/{path}", self.url)).send().await?;
        ensure!(response.status().is_success(), "{}: {path}: {}", self.kind.name(), response.status());
        Ok(())
    }

    async fn get(&self, path: &str, parameters: &[(&str, String)]) -> Result<String> {
        let response = self.http.get(format!("{}/{path}", self.url)).query(parameters).send().await?;
        let (status, text) = (response.status(), response.text().await?);
        ensure!(status == 200, "{}: {path}: {status}: {text}", self.kind.name());
        Ok(text)
    }

    /// Reads a trace. Returns an error if there is none.
    pub async fn trace(&self, id: &str) -> Result<()> {
        let (path, field) = match self.kind {
            Kind::Trefoil => ("tempo/api/traces", "batches"),
            Kind::VictoriaTraces => ("select/jaeger/api/traces", "data"),
            Kind::Tempo => ("api/traces", "batches"),
        };
        let found: Value = serde_json::from_str(&self.get(&format!("{path}/{id}"), &[]).await?)?;
        let has_spans = found[field].as_array().is_some_and(|list| !list.is_empty());
        ensure!(has_spans, "{} has no trace {id}", self.kind.name());
        Ok(())
    }

    /// Number of traces or series that `query` finds in `range_seconds`; `None` if the server has no such query.
    pub async fn query(&self, query: &Query, range_seconds: (i64, i64)) -> Result<Option<usize>> {
        if (self.kind, query.kind) == (Kind::Tempo, QueryKind::Series) {
            // Its generator has these only for spans of the last seconds.
            return Ok(None);
        }
        let (start, end) = range_seconds;
        let mut parameters = vec![("start", start.to_string()), ("end", end.to_string())];
        match query.kind {
            QueryKind::Search => parameters.push(("limit", SEARCH_LIMIT.to_string())),
            QueryKind::Series => parameters.push(("step", "60s".to_owned())),
        }
        if self.kind == Kind::VictoriaTraces {
            let Some(text) = query.logsql else { return Ok(None) };
            parameters.push(("query", text.to_owned()));
            let path = if query.kind == QueryKind::Search {
                "select/logsql/query"
            } else {
                "select/logsql/stats_query_range"
            };
            let text = self.get(path, &parameters).await?;
            return Ok(Some(match query.kind {
                QueryKind::Search => text.lines().filter(|line| !line.is_empty()).count(),
                QueryKind::Series => length(&serde_json::from_str::<Value>(&text)?["data"]["result"]),
            }));
        }
        parameters.push(("q", query.traceql.to_owned()));
        let (path, field) = match query.kind {
            QueryKind::Search => ("api/search", "traces"),
            QueryKind::Series => ("api/metrics/query_range", "series"),
        };
        let prefix = if self.kind == Kind::Trefoil { "tempo/" } else { "" };
        let text = self.get(&format!("{prefix}{path}"), &parameters).await?;
        Ok(Some(length(&serde_json::from_str::<Value>(&text)?[field])))
    }
}

fn length(list: &Value) -> usize {
    list.as_array().map_or(0, Vec::len)
}

/// Ports that nobody listens on.
fn free_ports() -> Result<[u16; 3]> {
    let listen = |_| std::net::TcpListener::bind("127.0.0.1:0");
    let [first, second, third] = [0; 3].map(listen);
    Ok([first?.local_addr()?.port(), second?.local_addr()?.port(), third?.local_addr()?.port()])
}

/// Configuration of a Tempo that keeps spans of any time in local files, and sends no statistics.
fn tempo_config(data: &str, [port, otlp_port, grpc_port]: [u16; 3]) -> String {
    format!(
        r"
server: {{http_listen_address: 127.0.0.1, http_listen_port: {port}, grpc_listen_address: 127.0.0.1, grpc_listen_port: {grpc_port}, log_level: error}}
usage_report: {{reporting_enabled: false}}
distributor: {{receivers: {{otlp: {{protocols: {{http: {{endpoint: '127.0.0.1:{otlp_port}'}}}}}}}}}}
ingester: {{lifecycler: {{address: 127.0.0.1, ring: {{replication_factor: 1, kvstore: {{store: inmemory}}}}}}}}
memberlist: {{bind_addr: [127.0.0.1]}}
query_frontend: {{search: {{query_backend_after: 0s, query_ingesters_until: 0s}}, metrics: {{query_backend_after: 0s, max_duration: 24h}}}}
storage:
  trace:
    backend: local
    blocklist_poll: 5s
    wal: {{path: '{data}/wal', ingestion_time_range_slack: 24h}}
    local: {{path: '{data}/blocks'}}
overrides:
  defaults:
    ingestion: {{rate_limit_bytes: 10000000000, burst_size_bytes: 10000000000, max_traces_per_user: 0}}
    global: {{max_bytes_per_trace: 0}}
"
    )
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
