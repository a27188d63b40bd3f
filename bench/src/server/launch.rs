//! Command line and configuration of each kind of server.

use super::{Kind, LOG_FILE, Server};
use anyhow::Result;
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use testkit::{ChildGuard, free_ports};

const SERVE_CHDB: &str = include_str!("../../../deploy/tests/measurements/serve_chdb.py");

/// A server before its start.
pub struct Launch {
    pub(super) kind: Kind,
    pub(super) command: Command,
    /// Holds the configuration file and the folder `data`.
    pub(super) folder: PathBuf,
    pub(super) temporary: tempfile::TempDir,
    /// Ports for HTTP, and for Tempo's OTLP and gRPC.
    pub(super) ports: [u16; 3],
    settings: Vec<(&'static str, Value)>,
    /// Whether limits, caches and the server's own log keep their defaults.
    has_defaults: bool,
}

impl Launch {
    /// Prepares `program` to run on an empty folder.
    pub fn new(kind: Kind, program: &Path) -> Result<Self> {
        Self::of_command(kind, Command::new(program))
    }

    /// Like [`Launch::new`], for a command that ends with the program.
    pub fn of_command(kind: Kind, command: Command) -> Result<Self> {
        let temporary = tempfile::tempdir()?;
        let folder = temporary.path().into();
        Ok(Self {
            kind,
            command,
            folder,
            temporary,
            ports: free_ports()?,
            settings: Vec::new(),
            has_defaults: false,
        })
    }

    /// Uses `folder`, which may hold data and is not removed.
    pub fn in_folder(self, folder: PathBuf) -> Self {
        Self { folder, ..self }
    }

    /// Sets a key of the configuration file, such as `server.log_level`. Servers without such a file ignore it.
    pub fn set(mut self, key: &'static str, value: impl Into<Value>) -> Self {
        self.settings.push((key, value.into()));
        self
    }

    pub fn args(mut self, args: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.command.args(args);
        self
    }

    /// Adds settings of Trefoil in the form `KEY=VALUE`.
    pub fn with_settings(self, settings: &[String]) -> Self {
        self.args(settings.iter().map(|setting| format!("--set={setting}")))
    }

    /// Sets only addresses and folders, as an ordinary installation does.
    pub fn with_defaults(self) -> Self {
        Self { has_defaults: true, ..self }
    }

    /// Stores Trefoil's blocks in the [`crate::object_store`] at `port`.
    pub fn with_object_store(self, port: u16) -> Self {
        let endpoint = format!("http://127.0.0.1:{port}");
        let s3 = json!({"endpoint": endpoint, "bucketnames": "bench", "access_key_id": "bench", "secret_access_key": "bench"});
        self.set("common.storage.s3", s3)
    }

    /// Turns span metrics off, whose collection would count as CPU time of other work.
    pub fn without_span_metrics(self) -> Self {
        self.set("limits_config.metrics_generator_processors", json!([]))
    }

    /// Writes the configuration file, and returns the flag that names it.
    pub fn write_config(&self) -> Result<String> {
        let mut config = match self.kind {
            Kind::Trefoil if self.has_defaults => default_trefoil_config(&self.folder, self.ports[0]),
            Kind::Trefoil => trefoil_config(&self.folder, self.ports[0]),
            Kind::Tempo => tempo_config(&self.folder.join("data"), self.ports),
            _ => json!({}),
        };
        for (key, value) in &self.settings {
            *key.split('.').fold(&mut config, |section, name| &mut section[name]) = value.clone();
        }
        let file = self.folder.join("config.yaml");
        std::fs::write(&file, format!("{config:#}"))?;
        Ok(format!("--config.file={}", file.display()))
    }

    fn arguments(&self) -> Result<Vec<String>> {
        let data = self.folder.join("data").display().to_string();
        let port = self.ports[0];
        let victoria = vec![
            format!("-storageDataPath={data}"),
            format!("-httpListenAddr=127.0.0.1:{port}"),
            "-loggerLevel=ERROR".to_owned(),
        ];
        Ok(match self.kind {
            Kind::Trefoil | Kind::Tempo => vec![self.write_config()?],
            // These two have no cache of results.
            Kind::VictoriaLogs | Kind::VictoriaTraces => victoria,
            Kind::VictoriaMetrics if self.has_defaults => victoria,
            Kind::VictoriaMetrics => [victoria, vec!["-search.disableCache".to_owned()]].concat(),
            Kind::Prometheus => vec![
                self.write_config()?,
                format!("--storage.tsdb.path={data}"),
                format!("--web.listen-address=127.0.0.1:{port}"),
                "--web.enable-remote-write-receiver".to_owned(),
                "--web.enable-admin-api".to_owned(),
                "--log.level=error".to_owned(),
            ],
            Kind::ClickHouse => {
                let script = self.folder.join("serve_chdb.py");
                std::fs::write(&script, SERVE_CHDB)?;
                vec![script.display().to_string(), data, port.to_string()]
            }
        })
    }

    /// Starts the server, and waits until it is ready.
    pub async fn start(mut self) -> Result<Server> {
        std::fs::create_dir_all(&self.folder)?;
        if self.kind != Kind::Trefoil || self.has_defaults {
            // These servers log at each start, which would break up the tables.
            self.command.stderr(std::fs::File::create(self.folder.join(LOG_FILE))?);
        }
        let arguments = self.arguments()?;
        let http = reqwest::Client::builder().no_proxy().build()?;
        let child = ChildGuard::spawn(self.command.args(arguments).stdout(Stdio::null()))?;
        let url = format!("http://127.0.0.1:{}", self.ports[0]);
        let mut server = Server { launch: self, child, url, http };
        server.wait_until_ready().await?;
        Ok(server)
    }
}

fn default_trefoil_config(folder: &Path, port: u16) -> Value {
    json!({
        "server": {
            "http_listen_address": "127.0.0.1", "http_listen_port": port,
            "otlp_http_port": 0, "otlp_grpc_port": 0, "grpc_listen_port": 0,
        },
        "common": {"path_prefix": folder.join("data")},
    })
}

/// Limits that would reject the load are lifted, and a repeated query is computed again. All sizes keep their defaults.
fn trefoil_config(folder: &Path, port: u16) -> Value {
    let mut config = default_trefoil_config(folder, port);
    config["server"]["log_level"] = "error".into();
    config["ingester"] = json!({"wal": {"dir": folder.join("wal")}});
    config["query_range"] = json!({"cache_results": false});
    config["limits_config"] = json!({
        "ingestion_rate_mb": 10000, "ingestion_burst_size_mb": 10000, "ingestion_rate_limit_bytes": 0,
        "per_stream_rate_limit": "10GB", "per_stream_rate_limit_burst": "10GB",
        "max_global_streams_per_user": 0, "max_global_series_per_user": 0,
    });
    config
}

/// Configuration of a Tempo that keeps spans of any time in local files, and sends no statistics.
fn tempo_config(data: &Path, [port, otlp_port, grpc_port]: [u16; 3]) -> Value {
    let rate = 10_000_000_000u64;
    json!({
        "server": {
            "http_listen_address": "127.0.0.1", "http_listen_port": port, "log_level": "error",
            "grpc_listen_address": "127.0.0.1", "grpc_listen_port": grpc_port,
        },
        "usage_report": {"reporting_enabled": false},
        "distributor": {"receivers": {"otlp": {"protocols": {"http": {"endpoint": format!("127.0.0.1:{otlp_port}")}}}}},
        "ingester": {"lifecycler": {"address": "127.0.0.1", "ring": {"replication_factor": 1, "kvstore": {"store": "inmemory"}}}},
        "memberlist": {"bind_addr": ["127.0.0.1"]},
        "query_frontend": {
            "search": {"query_backend_after": "0s", "query_ingesters_until": "0s"},
            "metrics": {"query_backend_after": "0s", "max_duration": "24h"},
        },
        "storage": {"trace": {
            "backend": "local", "blocklist_poll": "5s", "local": {"path": data.join("blocks")},
            "wal": {"path": data.join("wal"), "ingestion_time_range_slack": "24h"},
        }},
        "overrides": {"defaults": {
            "ingestion": {"rate_limit_bytes": rate, "burst_size_bytes": rate, "max_traces_per_user": 0},
            "global": {"max_bytes_per_trace": 0},
        }},
    })
}
