//! Servers that get the data: the entries of `clients`.

use crate::TextMap;
use base::setting::settings;
use base::unit::{ByteSize, MINUTE_NS, Period};
use config::client::client_settings;
use config::cloud::{AmazonIdentityConfig, AzureTokenConfig, GoogleTokenConfig};
use config::kafka::KafkaProducerConfig;

client_settings! {
    /// A server that gets lines.
    pub struct ClientConfig {
        /// Name in metrics and in the status. Empty: the host of the URL.
        name: String = String::new(),
        /// URL of the push API, such as `http://loki:3100/loki/api/v1/push`. Without a path, `/loki/api/v1/push` is meant.
        url: String = String::new(),
        /// Additional headers of each request.
        #[serde(serialize_with = "config::headers::serialize")]
        headers: TextMap = TextMap::default(),
        /// Tenant of lines for which no stage chooses one, sent as `X-Scope-OrgID`.
        tenant_id: String = String::new(),
        /// Lines wait at most this long for others that are sent with them.
        batchwait: Period = Period::seconds(1),
        /// Size of a request, in bytes of text.
        batchsize: ByteSize = ByteSize(1 << 20),
        /// Pauses between two attempts. Attempts never end: lines wait in the outbox.
        backoff_config: BackoffConfig = BackoffConfig::default(),
        /// Drop lines that the server refuses with 429, instead of sending them again.
        drop_rate_limited_batches: bool = false,
        /// Labels that all streams get unless they have them.
        external_labels: TextMap = TextMap::default(),
        /// Time for a request.
        timeout: Period = Period::seconds(10),
        /// Kinds of data that the server gets: `logs`, `metrics` and `traces`. Empty: all.
        signals: Vec<String> = Vec::new(),
        /// URL for metrics in remote write. Empty: `/api/v1/write` of the same server.
        metrics_url: String = String::new(),
        /// URL for traces in OTLP. Empty: `/v1/traces` of the same server.
        traces_url: String = String::new(),
        /// URL of any other OTLP server, such as `http://collector:4318`, instead of `url`. Lines, traces and metrics in OTLP go to
        /// `/v1/logs`, `/v1/traces` and `/v1/metrics` below it. Metrics that the agent scrapes need `metrics_url`, or the processor
        /// `otlp` before this client.
        otlp_url: String = String::new(),
        /// Topics of Kafka that get the data, instead of `url`. `tenant_id` and `headers` become headers of the records.
        kafka_producer: Option<KafkaProducerConfig> = None,
        /// Time between two reports about this agent, from which a server of Trefoil lists its agents. 0: no reports.
        report_interval: Period = Period::seconds(30),
        /// Signature for Amazon Managed Service for Prometheus. `{}` takes the credentials of the environment or this machine.
        sigv4: Option<AmazonIdentityConfig> = None,
        /// Tokens for Azure Monitor.
        azuread: Option<AzureTokenConfig> = None,
        /// Tokens for Google Cloud Monitoring. `{}` takes the credentials of the environment or this machine.
        google_iam: Option<GoogleTokenConfig> = None,
    }
}

impl ClientConfig {
    /// URL by which the server is known.
    pub fn server_url(&self) -> &str {
        match &self.kafka_producer {
            Some(kafka) => kafka.brokers.first().map_or("", String::as_str),
            None if self.otlp_url.is_empty() => &self.url,
            None => &self.otlp_url,
        }
    }

    /// Whether the server takes logs in OTLP, and not as lines.
    pub fn takes_otlp_logs(&self) -> bool {
        self.kafka_producer
            .as_ref()
            .map_or(!self.otlp_url.is_empty(), |kafka| kafka.logs.encoding.starts_with("otlp"))
    }

    /// Whether the server takes remote write.
    pub fn takes_remote_write(&self) -> bool {
        match &self.kafka_producer {
            Some(kafka) => kafka.metrics.encoding.is_empty(),
            None => self.otlp_url.is_empty() || !self.metrics_url.is_empty(),
        }
    }
}

settings! {
    /// Pauses between attempts.
    pub struct BackoffConfig {
        /// First pause. Each further one is twice as long.
        min_period: Period = Period(500_000_000),
        /// Longest pause.
        max_period: Period = Period(5 * MINUTE_NS),
    }
}
