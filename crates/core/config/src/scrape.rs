//! Scraping of targets, with the keys of Prometheus.

use crate::alerting::RelabelConfig;
use crate::client::client_settings;
use crate::cloud::{AmazonIdentityConfig, AzureTokenConfig, GoogleTokenConfig};
use crate::discovery::target_settings;
use base::setting::settings;
use base::unit::{ByteSize, MINUTE_NS, Period};
use std::collections::BTreeMap;

/// Declares a section by the macro `$declare`, with the limits that `global` and every job have.
macro_rules! with_scrape_limits {
    ($declare:ident: $(#[$meta:meta])* pub struct $name:ident { $($fields:tt)* }) => {
        $declare! {
            $(#[$meta])*
            pub struct $name {
                $($fields)*
                /// File to which failed scrapes are written.
                scrape_failure_log_file: String = String::new(),
                /// Largest response of a target after decompression; 0 allows 1 GB.
                body_size_limit: ByteSize = ByteSize(0),
                /// Maximum number of samples in a scrape; 0 is no limit. A scrape that exceeds a limit fails as a whole.
                sample_limit: u64 = 0,
                /// Maximum number of targets of a job; 0 is no limit. If there are more, all scrapes of the job fail.
                target_limit: u64 = 0,
                /// Maximum number of labels of a series; 0 is no limit.
                label_limit: u64 = 0,
                /// Maximum length of label names; 0 is no limit.
                label_name_length_limit: u64 = 0,
                /// Maximum length of label values; 0 is no limit.
                label_value_length_limit: u64 = 0,
                /// Number of dropped targets that are listed for each job; 0 lists up to 10,000.
                keep_dropped_targets: u64 = 0,
            }
        }
    };
}

with_scrape_limits! {
    settings:
    /// Defaults of `scrape_configs`, as in Prometheus' configuration.
    pub struct GlobalConfig {
        /// Interval between scrapes of a target.
        scrape_interval: Period = Period(MINUTE_NS),
        /// Timeout of a scrape; at most `scrape_interval`.
        scrape_timeout: Period = Period::seconds(10),
        /// Labels of this server, added to alerts, `remote_write`, remote read and `/federate`. For alerts, `ruler.external_labels`
        /// overrides them.
        external_labels: BTreeMap<String, String> = BTreeMap::new(),
        /// Formats to request, in order of preference: `PrometheusProto`, `OpenMetricsText1.0.0`, `OpenMetricsText0.0.1`,
        /// `PrometheusText1.0.0`, `PrometheusText0.0.4`. Empty: all text formats, and protobuf first if `scrape_native_histograms` is on.
        scrape_protocols: Vec<String> = Vec::new(),
        /// Names of metrics that are accepted: `utf8` or `legacy`.
        metric_name_validation_scheme: String = "utf8".to_owned(),
        /// Escaping that is requested: `allow-utf-8`, `underscores`, `dots` or `values`. Empty: `allow-utf-8`, or `underscores` with the
        /// scheme `legacy`.
        metric_name_escaping_scheme: String = String::new(),
        /// Request the protobuf format and store native histograms.
        scrape_native_histograms: bool = false,
        /// Store the buckets of a histogram as series, too, if it is also a native one.
        always_scrape_classic_histograms: bool = false,
        /// Store histograms as native ones with custom buckets.
        convert_classic_histograms_to_nhcb: bool = false,
        /// Write the series `scrape_timeout_seconds`, `scrape_sample_limit` and `scrape_body_size_bytes`.
        extra_scrape_metrics: bool = false,
        /// Adaptive scraping, which takes fewer scrapes and samples of series that do not change.
        adaptive_scrape: AdaptiveScrapeConfig,
    }
}

settings! {
    /// Adaptive scraping, which takes fewer scrapes and samples of series that do not change.
    pub struct AdaptiveScrapeConfig {
        /// Scrape unchanging targets less often, and skip samples that repeat the previous value.
        enabled: bool = false,
        /// Longest interval between samples of a series; at most 2m. Ranges of `rate` must be more than twice as long.
        max_interval: Period = Period(MINUTE_NS),
        /// Shortest interval between scrapes of a target on which most series change; at least 1s. 0: `scrape_interval`.
        min_interval: Period = Period(0),
        /// Regular expression for metric names that keep every sample, for queries that count or average samples.
        keep_all_samples: String = "probe_.*|.*_up".to_owned(),
        /// Regular expression for metric names whose changes are ignored, because the scrape itself causes them.
        ignore_changes: String = "(go|process|promhttp|python|jvm|nodejs)_.*|.*scrape.*".to_owned(),
    }
}

with_scrape_limits! {
    target_settings:
    /// Targets with common settings. Keys that are not set have the values of `global`.
    pub struct ScrapeConfig {
        /// Name, which becomes the label `job`.
        job_name: String = String::new(),
        /// Interval between scrapes of a target.
        scrape_interval: Option<Period> = None,
        /// Timeout of a scrape.
        scrape_timeout: Option<Period> = None,
        /// Formats that are requested, the best first.
        scrape_protocols: Vec<String> = Vec::new(),
        /// Format of answers without a known content type.
        fallback_scrape_protocol: String = String::new(),
        /// Path of the metrics.
        metrics_path: String = "/metrics".to_owned(),
        /// `http` or `https`.
        scheme: String = "http".to_owned(),
        /// Parameters of the URL.
        #[serde(serialize_with = "crate::masked::serialize_parameters")]
        params: BTreeMap<String, Vec<String>> = BTreeMap::new(),
        /// Keep labels of the response that the target has, too. Otherwise they are renamed to `exported_…`.
        honor_labels: bool = false,
        /// Keep the times that a response has.
        honor_timestamps: bool = true,
        /// Mark the end of series with times of their own, too.
        track_timestamps_staleness: bool = false,
        /// Request compressed responses.
        enable_compression: bool = true,
        /// Maximum number of buckets of a native histogram. More are merged.
        native_histogram_bucket_limit: u64 = 0,
        /// Smallest factor between neighbouring buckets of native histograms. Finer ones are merged.
        native_histogram_min_bucket_factor: f64 = 0.0,
        /// Names of metrics that are accepted.
        metric_name_validation_scheme: String = String::new(),
        /// Escaping that is requested.
        metric_name_escaping_scheme: String = String::new(),
        /// Request the protobuf format and store native histograms.
        scrape_native_histograms: Option<bool> = None,
        /// Store the buckets of a histogram as series, too, if it is also a native one.
        always_scrape_classic_histograms: Option<bool> = None,
        /// Older name of `always_scrape_classic_histograms`.
        scrape_classic_histograms: Option<bool> = None,
        /// Store histograms as native ones with custom buckets.
        convert_classic_histograms_to_nhcb: Option<bool> = None,
        /// Write further series about scrapes.
        extra_scrape_metrics: Option<bool> = None,
        /// Fewer scrapes and samples for what does not change, with the keys of `global.adaptive_scrape`.
        adaptive_scrape: Option<AdaptiveScrapeConfig> = None,
        /// Changes of the labels of targets, which can drop some.
        relabel_configs: Vec<RelabelConfig> = Vec::new(),
        /// Changes of the labels of series, which can drop some.
        metric_relabel_configs: Vec<RelabelConfig> = Vec::new(),
    }
}

client_settings! {
    /// Server that gets all samples.
    pub struct RemoteWriteConfig {
        /// URL, such as `http://HOST:3100/api/v1/push`.
        url: String = String::new(),
        /// Name for metrics and logs.
        name: String = String::new(),
        /// Timeout of a request.
        remote_timeout: Period = Period::seconds(30),
        /// Additional headers of requests.
        #[serde(serialize_with = "crate::headers::serialize")]
        headers: BTreeMap<String, String> = BTreeMap::new(),
        /// Version of the protocol: `prometheus.WriteRequest` (1.0), or `io.prometheus.write.v2.Request` (2.0).
        protobuf_message: String = "prometheus.WriteRequest".to_owned(),
        /// Changes of the labels of series, which can drop some.
        write_relabel_configs: Vec<RelabelConfig> = Vec::new(),
        /// Send exemplars.
        send_exemplars: bool = false,
        /// Send native histograms.
        send_native_histograms: bool = false,
        /// Accepted for compatibility.
        round_robin_dns: bool = false,
        /// Size and timing of requests.
        queue_config: QueueConfig = QueueConfig::default(),
        /// Sending of type, help and unit of metrics.
        metadata_config: MetadataConfig = MetadataConfig::default(),
        /// Signature for Amazon Managed Service for Prometheus. `{}` takes the credentials of the environment or this host.
        sigv4: Option<AmazonIdentityConfig> = None,
        /// Tokens for Azure Monitor.
        azuread: Option<AzureTokenConfig> = None,
        /// Tokens for Google Cloud Monitoring. `{}` takes the credentials of the environment or this host.
        google_iam: Option<GoogleTokenConfig> = None,
    }
}

settings! {
    /// Size and timing of requests.
    pub struct QueueConfig {
        /// Accepted for compatibility: samples wait on disk.
        capacity: u64 = 10_000,
        /// Maximum number of concurrent requests.
        max_shards: u64 = 50,
        /// Accepted for compatibility.
        min_shards: u64 = 1,
        /// Maximum number of samples in a request.
        max_samples_per_send: u64 = 2000,
        /// Time after which samples are sent even if there are few.
        batch_send_deadline: Period = Period::seconds(5),
        /// Pause before the first retry.
        min_backoff: Period = Period(30_000_000),
        /// Longest pause between retries.
        max_backoff: Period = Period::seconds(5),
        /// Send samples again after status 429.
        retry_on_http_429: bool = false,
        /// Age up to which samples are sent; 0 is no limit.
        sample_age_limit: Period = Period(0),
    }
}

settings! {
    /// Sending of type, help and unit of metrics.
    pub struct MetadataConfig {
        /// Send the metadata.
        send: bool = true,
        /// Interval between requests.
        send_interval: Period = Period(MINUTE_NS),
        /// Maximum number of metrics in a request.
        max_samples_per_send: u64 = 2000,
    }
}
