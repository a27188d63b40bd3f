//! Configuration of the agent. Keys and defaults are the same as in Promtail, so that its files work as they
//! are; the disk buffer and some sources have keys of their own.
//!
//! Sections in lists are described by [`ITEMS`], because the macro for settings only knows sections that stand once.

mod clients;
mod docker;
mod host;
mod kubernetes_state;
mod otlp;
mod probes;
mod processors;
mod reference;
mod sources;
mod stages;
mod statsd;
mod typed_sources;

pub use clients::*;
pub use config::operator::*;
pub use config::{SendTo, TextMap};
pub use docker::*;
pub use host::*;
pub use kubernetes_state::KubernetesStateConfig;
pub use otlp::*;
pub use probes::*;
pub use processors::*;
pub use reference::reference_page;
pub use sources::*;
pub use stages::*;
pub use statsd::StatsdConfig;
pub use typed_sources::SourceConfig;

use base::setting::{Setting, settings};
use base::unit::{ByteSize, Period};
use config::alerting::RelabelConfig;
use config::client::{BasicAuthConfig, OAuth2Config, TlsClientConfig};
use config::cloud::{
    AmazonIdentityConfig, AzureApplicationConfig, AzureEnvironmentConfig, AzureMachineConfig,
    AzureTokenConfig, AzureWorkloadConfig, GoogleTokenConfig,
};
use config::kafka::{KafkaConsumerConfig, KafkaLinesConfig, KafkaProducerConfig};
use config::kubernetes::KubernetesGroupConfig;
use config::scrape::{GlobalConfig, ScrapeConfig};
use std::collections::BTreeMap;

settings! {
    /// The configuration file of the agent.
    pub struct AgentConfig {
        /// HTTP server of the agent for `trefoil agent status`, metrics and reloads.
        server: AgentServerConfig,
        /// Additional ports for liveness probes, as the Collector's extension `health_check` has them.
        health_checks: Vec<HealthCheckConfig> = Vec::new(),
        /// Servers to which the agent sends data. Each has its own position in the disk buffer.
        clients: Vec<ClientConfig> = Vec::new(),
        /// Legacy form of `clients` for a single server.
        client: Option<ClientConfig> = None,
        /// Positions file of Promtail.
        positions: PositionsConfig,
        /// Queue on disk for data that a server has not accepted yet.
        disk_buffer: DiskBufferConfig,
        /// Debug lines and unsampled spans, which stay on this host until a server requests them.
        detail: DetailConfig,
        /// Log sources.
        scrape_configs: Vec<LogSourceConfig> = Vec::new(),
        /// Metrics of this host, under the names of node exporter.
        host_metrics: HostMetricsConfig,
        /// Additional metrics of this host, with the keys of `host_metrics`.
        host_metrics_jobs: Vec<HostMetricsConfig> = Vec::new(),
        /// Metrics of the containers on this host, under the names of cAdvisor.
        container_metrics: ContainerMetricsConfig,
        /// Additional metrics of containers, with the keys of `container_metrics`.
        container_metrics_jobs: Vec<ContainerMetricsConfig> = Vec::new(),
        /// Probes of other servers, under the names of blackbox exporter.
        probes: ProbesConfig,
        /// Additional probes, with the keys of `probes`.
        probes_jobs: Vec<ProbesConfig> = Vec::new(),
        /// Listeners for StatsD and DogStatsD.
        statsd: StatsdConfig,
        /// Additional listeners, with the keys of `statsd`.
        statsd_jobs: Vec<StatsdConfig> = Vec::new(),
        /// Programs whose metrics are scraped, with the keys of Prometheus.
        prometheus: MetricSourcesConfig,
        /// Objects of the Prometheus operator that say what is scraped.
        prometheus_operator: PrometheusOperatorConfig,
        /// Receivers for OTLP.
        otlp: OtlpReceiverConfig,
        /// Additional receivers with ports of their own, and with the keys of `otlp`.
        receivers: Vec<OtlpReceiverConfig> = Vec::new(),
        /// Receivers of the OpenTelemetry Collector that collect data by themselves, such as `hostmetrics`.
        sources: Vec<SourceConfig> = Vec::new(),
        /// Processors between sources and clients, for custom pipelines.
        processors: Vec<ProcessorConfig> = Vec::new(),
        /// Agents in a cluster of Kubernetes that elect one of them and divide targets.
        kubernetes_group: KubernetesGroupConfig,
        /// State of the objects of a Kubernetes cluster, under the names of kube-state-metrics.
        kubernetes_state: KubernetesStateConfig,
        /// Limits on all sources together.
        limits_config: AgentLimitsConfig,
        /// Search for files.
        target_config: TargetConfig,
        /// Settings of all sources.
        global: AgentGlobalConfig,
    }
}

settings! {
    /// HTTP server of the agent.
    pub struct AgentServerConfig {
        /// Disable the agent's HTTP server.
        disable: bool = false,
        /// Address to listen on. The default is `localhost`, and all addresses if a file of Promtail names the port.
        /// Empty or `::`: all addresses, IPv4 and IPv6.
        http_listen_address: String = "localhost".to_owned(),
        /// Port; 0 chooses a free one.
        http_listen_port: u16 = 9080,
        /// Lowest level of the agent's own log: `debug`, `info`, `warn` or `error`.
        log_level: String = "info".to_owned(),
        /// Allow reloads by `POST /reload`. SIGHUP always reloads.
        enable_runtime_reload: bool = false,
    }
}

settings! {
    /// Positions file of Promtail. The agent keeps its own positions in the disk buffer; it takes over this file at its first start, and
    /// keeps it up to date.
    pub struct PositionsConfig {
        /// Path of the file. Empty: none.
        filename: String = String::new(),
        /// Interval between updates.
        sync_period: Period = Period::seconds(10),
        /// Read positions of other agents to import at the first start: Promtail's files, and the folders of Alloy (`--storage.path`) and
        /// of the Collector's extension `file_storage`.
        take_over: Vec<String> = Vec::new(),
    }
}

settings! {
    /// Queue on disk for data that a server has not accepted yet.
    pub struct DiskBufferConfig {
        /// Directory of the disk buffer. Empty: `trefoil-agent` beside the positions file or in a writable folder of `positions.take_over`,
        /// or else `data/agent`.
        directory: String = String::new(),
        /// Maximum size of the disk buffer. `when_full` applies at this size.
        max_size: ByteSize = ByteSize(2 << 30),
        /// `wait`: stop reading, which loses nothing as long as the files stay. `drop`: remove the oldest lines of the least
        /// important sources and levels, and count them. `auto`, the default, waits unless a server that has failed for ten
        /// minutes holds up one that works.
        when_full: String = "auto".to_owned(),
    }
}

settings! {
    /// Debug lines and unsampled spans, which stay on this host until a server requests them. Changes need a restart.
    pub struct DetailConfig {
        /// Keep debug logs and unsampled spans on this host until a server requests them, in the folder `detail` of the disk buffer.
        enabled: bool = false,
        /// Keep log lines of the levels debug and trace on this host instead of sending them.
        debug_lines: bool = true,
        /// Keep spans that tail sampling does not select on this host instead of dropping them.
        unsampled_spans: bool = true,
        /// Maximum size on the disk, compressed. Beyond it, the oldest detail is removed.
        max_size: ByteSize = ByteSize(1 << 30),
        /// Time after which detail is removed.
        retention: Period = Period::seconds(24 * 3600),
    }
}

settings! {
    /// Limits on all sources together.
    pub struct AgentLimitsConfig {
        /// Limit the number of lines per second.
        readline_rate_enabled: bool = false,
        /// Maximum log lines per second.
        readline_rate: f64 = 10_000.0,
        /// Maximum log lines in a burst.
        readline_burst: f64 = 10_000.0,
        /// Drop log lines above the rate limit. Otherwise they are read later.
        readline_rate_drop: bool = true,
        /// Longest line; 0 means 256 KB, beyond which lines are split.
        max_line_size: ByteSize = ByteSize(0),
        /// Cut lines that are longer than `max_line_size`. Otherwise they are dropped.
        max_line_size_truncate: bool = false,
        /// Maximum memory for the pushes in progress on all ports, counted as sent, decompressed and decoded. 0: half of the memory of the
        /// container or host, at most 256 MiB; a single push that needs more can then use up to half of the memory.
        max_inflight_bytes: ByteSize = ByteSize(0),
        /// Memory limit for pushes in percent of the memory of the container or host, if `max_inflight_bytes` is 0.
        max_inflight_percent: u32 = 0,
    }
}

settings! {
    /// Search for files.
    pub struct TargetConfig {
        /// Interval between checks for new files and lines that no notification has announced.
        sync_period: Period = Period::seconds(10),
    }
}

settings! {
    /// Settings of all sources.
    pub struct AgentGlobalConfig {
        /// Interval between looks at a file.
        file_watch_config: FileWatchConfig,
    }
}

settings! {
    /// Interval between looks at a file.
    pub struct FileWatchConfig {
        /// Shortest time between two reads of a growing file.
        min_poll_frequency: Period = Period(250_000_000),
        /// Longest polling interval for idle files, where notifications of the file system are not used.
        max_poll_frequency: Period = Period::seconds(1),
    }
}

settings! {
    /// Programs whose metrics are scraped.
    pub struct MetricSourcesConfig {
        /// Defaults of `scrape_configs`, as in Prometheus. `external_labels` are added to scraped and collected series that lack them, but
        /// not to pushed series.
        global: GlobalConfig = GlobalConfig::default(),
        /// Jobs, as in Prometheus.
        scrape_configs: Vec<ScrapeConfig> = Vec::new(),
        /// Names of the clients and processors that get the samples of a job, by its `job_name`. Samples of other jobs go to all clients.
        send_to: BTreeMap<String, SendTo> = BTreeMap::new(),
        /// Names of the jobs whose targets are sharded among the members of `kubernetes_group`, which must all have these jobs.
        divided_jobs: Vec<String> = Vec::new(),
    }
}

/// Sections in lists, by the key of the list.
pub const ITEMS: &[(&str, &[Setting])] = &[
    ("clients", ClientConfig::SETTINGS),
    ("client", ClientConfig::SETTINGS),
    ("backoff_config", BackoffConfig::SETTINGS),
    ("basic_auth", BasicAuthConfig::SETTINGS),
    ("oauth2", OAuth2Config::SETTINGS),
    ("tls_config", TlsClientConfig::SETTINGS),
    ("sigv4", AmazonIdentityConfig::SETTINGS),
    ("azuread", AzureTokenConfig::SETTINGS),
    ("managed_identity", AzureMachineConfig::SETTINGS),
    ("workload_identity", AzureWorkloadConfig::SETTINGS),
    ("oauth", AzureApplicationConfig::SETTINGS),
    ("sdk", AzureEnvironmentConfig::SETTINGS),
    ("google_iam", GoogleTokenConfig::SETTINGS),
    ("scrape_configs", LogSourceConfig::SETTINGS),
    ("static_configs", StaticLogsConfig::SETTINGS),
    ("relabel_configs", RelabelConfig::SETTINGS),
    ("file_sd_configs", TargetFilesConfig::SETTINGS),
    ("receiver", LogReceiverConfig::SETTINGS),
    ("journal", JournalConfig::SETTINGS),
    ("syslog", SyslogConfig::SETTINGS),
    ("loki_push_api", LokiPushConfig::SETTINGS),
    ("kubernetes_events", KubernetesEventsConfig::SETTINGS),
    ("kubernetes_logs", PodLogsConfig::SETTINGS),
    ("kafka", KafkaLinesConfig::SETTINGS),
    ("kafka_consumer", KafkaConsumerConfig::SETTINGS),
    ("kafka_producer", KafkaProducerConfig::SETTINGS),
    ("prometheus_exporter", PrometheusExporterConfig::SETTINGS),
    ("file_exporter", FileExporterConfig::SETTINGS),
    ("rotation", FileRotationConfig::SETTINGS),
    ("command", CommandConfig::SETTINGS),
    ("kubernetes_sd_configs", KubernetesLogsConfig::SETTINGS),
    ("docker_sd_configs", DockerLogsConfig::SETTINGS),
    ("docker_source", DockerSourceConfig::SETTINGS),
    ("container_groups", ContainerGroupConfig::SETTINGS),
    ("host_metrics_jobs", HostMetricsConfig::SETTINGS),
    ("container_metrics_jobs", ContainerMetricsConfig::SETTINGS),
    ("statsd_jobs", StatsdConfig::SETTINGS),
    ("probes_jobs", ProbesConfig::SETTINGS),
    ("probes.targets", ProbeTargetConfig::SETTINGS),
    ("probes.modules", ProbeModuleConfig::SETTINGS),
    ("probes.modules.http.fail_if_header_matches", HeaderMatchConfig::SETTINGS),
    ("probes.modules.tcp.query_response", QueryResponseConfig::SETTINGS),
    ("receivers", OtlpReceiverConfig::SETTINGS),
    ("auth", ReceiverAuthConfig::SETTINGS),
    ("health_checks", HealthCheckConfig::SETTINGS),
    ("sources", SourceConfig::SETTINGS),
    ("processors", ProcessorConfig::SETTINGS),
];

impl AgentConfig {
    /// Reads the keys that [`config::yaml::parse`] has given. It is not generic, so the code of all keys is compiled only here.
    ///
    /// # Errors
    /// The errors of [`config::yaml::read`].
    pub fn from_value(keys: serde_json::Value) -> Result<Self, config::yaml::Error> {
        config::yaml::read(keys)
    }
}

impl config::yaml::ToTree for AgentConfig {
    fn to_tree(&self) -> base::Result<config::yaml::Tree> {
        config::yaml::Tree::of(self)
    }
}
