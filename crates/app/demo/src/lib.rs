//! Sources of `trefoil demo`: a small shop with lines, metrics and traces, this host's log files, and Trefoil's own log and
//! metrics. They are pushed over HTTP like the data of any other client.

mod bodies;
mod past_metrics;
mod receiver;
mod scrape;
mod sender;
mod shop;

use agent::source::file::Targets;
use agent::{Agent, AgentOptions};
use agent_config::{AgentConfig, ClientConfig, LogSourceConfig, StaticLogsConfig, TextMap};
use anyhow::{Context as _, Result, bail};
use base::Clock;
use base::metrics::Registry;
use base::platform::check_port_is_free;
use base::unit::Period;
use config::client::TlsClientConfig;
use config::{Config, Limits, Secret};
use model::Labels;
use sender::DemoSender;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Copy of the log of this process: timestamp (Unix nanoseconds) and text of each line.
pub type LogCopy = tokio::sync::mpsc::Receiver<(i64, Vec<u8>)>;

/// Directories with log files.
const LOG_DIRECTORIES: &[&str] = &["/var/log"];
/// How long log lines wait to be batched with others.
const PUSH_WAIT: Period = Period(300_000_000);
/// Maximum number of lines of the server's own log in one batch.
const OWN_LINES_MAX: usize = 200;
/// A substring that identifies the log lines about queries. They are left out, because each page of the UI would add dozens.
const QUERY_LINE: &str = " component=querier ";

/// Adjusts the configuration for the demo. The server listens only on this host unless an address is configured, because anybody who
/// reaches it can read this host's logs. The OTLP ports are skipped if another server uses them. On-call users are added unless the
/// configuration has receivers.
///
/// # Errors
/// The server requires a client certificate, which the demo does not have for its own pushes, or the data directory cannot be written.
pub fn adjust(config: &mut Config) -> Result<()> {
    if config.server.http_tls_config.client_auth_type == "RequireAndVerifyClientCert" {
        bail!(
            "the demo has no certificate for its own pushes, which server.http_tls_config.client_auth_type requires; start \
             `trefoil` and an agent, or remove the key"
        );
    }
    if config.server.http_listen_address.is_empty() {
        config.server.http_listen_address = "127.0.0.1".to_owned();
    }
    let server = &mut config.server;
    for port in [&mut server.otlp_http_port, &mut server.otlp_grpc_port] {
        let host = server.http_listen_address.as_str();
        let is_free =
            host.parse().map_or(Ok(()), |ip| check_port_is_free(std::net::SocketAddr::new(ip, *port)));
        if is_free.and_then(|()| TcpListener::bind((host, *port))).is_err() {
            *port = 0;
        }
    }
    add_receiver(config)
}

/// Lets the server accept the history of the demo and existing log files, which are old and arrive as fast as
/// they can be read.
pub fn raise_limits(limits: &mut Limits) {
    limits.metrics_generator_ingestion_time_range_slack = Period::seconds(past_metrics::SLACK_S);
    // The demo sends the metrics of its history itself, because it needs the service graph, too.
    limits.metrics_generator_max_late_span_age = Period(0);
    limits.reject_old_samples = false;
    limits.ingestion_rate_mb = limits.ingestion_rate_mb.max(64.0);
    limits.ingestion_burst_size_mb = limits.ingestion_burst_size_mb.max(128.0);
    limits.per_stream_rate_limit.0 = limits.per_stream_rate_limit.0.max(64 << 20);
    limits.per_stream_rate_limit_burst.0 = limits.per_stream_rate_limit_burst.0.max(128 << 20);
}

fn add_receiver(config: &mut Config) -> Result<()> {
    let settings = &mut config.alertmanager;
    if settings.webhook_url.reveal().is_empty() && settings.fallback_config_file.is_empty() {
        let data = Path::new(&config.common.path_prefix);
        // Reuse the previous port, because a configuration that was edited in the UI still has the address from an earlier start.
        let file = data.join("demo-receiver-port");
        let last_port = std::fs::read_to_string(&file).ok().and_then(|text| text.parse().ok());
        let port = receiver::start(last_port)?;
        std::fs::create_dir_all(data)
            .and_then(|()| std::fs::write(&file, port.to_string()))
            .with_context(|| format!("cannot write {} in the data directory", file.display()))?;
        settings.example = receiver::config(port);
    }
    Ok(())
}

/// Agent of the demo, with the files that it follows.
pub struct DemoAgent {
    agent: Arc<Agent>,
    /// Files that were there at the start.
    pub files: Vec<PathBuf>,
}

impl DemoAgent {
    /// Stops the agent. The server has already stopped, so there is nothing to wait for.
    pub async fn stop(&self) {
        self.agent.stop(Duration::ZERO).await;
    }
}

/// Starts to push to this process's own server at `url`, which may require `token`.
///
/// # Errors
/// Errors of the agent, whose disk buffer is below `data`.
pub async fn start(
    data: &Path,
    url: &str,
    token: Option<&str>,
    own_log: Option<LogCopy>,
) -> Result<DemoAgent> {
    let client = ClientConfig {
        url: url.to_owned(),
        tenant_id: model::tenant::SINGLE_TENANT.to_owned(),
        bearer_token: Secret::new(token.unwrap_or_default()),
        batchwait: PUSH_WAIT,
        tls_config: TlsClientConfig { insecure_skip_verify: true, ..TlsClientConfig::default() },
        ..ClientConfig::default()
    };
    let groups = LOG_DIRECTORIES.iter().map(|directory| StaticLogsConfig {
        labels: TextMap(
            [("__path__", *directory), ("job", "varlogs")].map(|(n, v)| (n.into(), v.into())).into(),
        ),
        ..StaticLogsConfig::default()
    });
    let files = LogSourceConfig {
        job_name: "varlogs".to_owned(),
        static_configs: groups.collect(),
        find_times: true,
        ..LogSourceConfig::default()
    };
    let found = Targets::new(&files)?.find().into_keys().collect();
    let config = AgentConfig { clients: vec![client], scrape_configs: vec![files], ..AgentConfig::default() };
    let options = AgentOptions {
        directory: data.join("agent"),
        registry: Registry::default(),
        clock: Clock::System,
        predicate_compiler: agent::stage::reject_filters,
    };
    let agent = Agent::start(config, options).await?;
    base::task::spawn("demo_shop", DemoSender::new(url, token)?.run());
    if let Some(lines) = own_log {
        base::task::spawn("demo_own_log", push_own_log(lines, agent.clone()));
    }
    Ok(DemoAgent { agent, files: found })
}

async fn push_own_log(mut log: LogCopy, agent: Arc<Agent>) {
    let labels = Labels::from_pairs([("job", "trefoil")]);
    let mut lines = Vec::new();
    while log.recv_many(&mut lines, OWN_LINES_MAX).await > 0 {
        let texts = lines.drain(..).map(|(ts_ns, text)| (ts_ns, String::from_utf8_lossy(&text).into_owned()));
        let texts: Vec<_> = texts.filter(|(_, text)| !text.contains(QUERY_LINE)).collect();
        if !texts.is_empty() {
            agent.send_lines(&labels, texts).await;
        }
    }
}

#[cfg(test)]
mod tests;
