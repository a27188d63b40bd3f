//! Limits of a tenant. Names and units follow Loki's `limits_config`; metric limits have Mimir's names, and
//! trace limits have Tempo's. For limits that grow with the memory of the server, the default here is the
//! lowest; `config::DerivedLimit` has the formula.

mod combine;
mod filter_policies;
mod ingestion_policy;
mod lines;
mod networks;
mod policies;
mod raw_setting;
mod signals;

pub use filter_policies::FilterPolicies;
pub use ingestion_policy::{IngestionPolicies, IngestionPolicy};
pub use networks::Networks;
pub use policies::{FilterAttribute, FilterMatch, FilterPolicy, FilterValue, PolicyLimits, PolicySelector};
pub use raw_setting::RawSetting;

use base::setting::{list, settings};
use base::unit::{ByteSize, DAY_NS, HOUR_NS, MINUTE_NS, Period};
use combine::limits;
use model::{Tenant, log_fields};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Current limits of each tenant. Look them up for every request: overrides are reloaded while the process runs.
pub type TenantLimits = Arc<dyn Fn(&Tenant) -> Arc<Limits> + Send + Sync>;

/// Default of the longest time ranges of queries: two years with a leap day, and a day for their alignment to steps. Memory budgets and
/// timeouts bound the work of a query, so this only rejects mistakes, such as a start in 1970.
const QUERY_RANGE_MAX: Period = Period(732 * DAY_NS);

fn strings(items: &[&str]) -> Vec<String> {
    items.iter().map(|item| (*item).to_owned()).collect()
}

fn field_names(field: log_fields::Field) -> Vec<String> {
    field.names(log_fields::DOCUMENTS).map(str::to_owned).collect()
}

limits! {
    /// Limits of one tenant.
    pub struct Limits {
        /// `global`: a rate limit holds for all distributors of a cluster together. `local`: each distributor allows the whole rate.
        ingestion_rate_strategy: String = "global".to_owned() => first,
        /// Maximum log data that a tenant can push per second, in MB. Beyond it pushes are rejected with status 429.
        /// The default grows with `trefoil.head_memory`.
        ingestion_rate_mb: f64 = 4.0 => first,
        /// Maximum log data that a tenant can push in a burst, in MB. The default grows with `trefoil.head_memory`.
        ingestion_burst_size_mb: f64 = 6.0 => first,
        /// Maximum data that one log stream can receive per second.
        per_stream_rate_limit: ByteSize = ByteSize(3 << 20) => first,
        /// Maximum data that one log stream can receive in a burst.
        per_stream_rate_limit_burst: ByteSize = ByteSize(15 << 20) => first,
        /// Maximum number of active log streams of a tenant (cardinality); 0 disables the limit. A further 20 % is reserved for sources
        /// with few streams. The default grows with `trefoil.head_memory`.
        max_global_streams_per_user: u64 = 5000 => first,
        /// Maximum number of active log streams of a tenant on one server; 0 disables the limit. The smaller of
        /// the two limits applies.
        max_streams_per_user: u64 = 0 => first,
        /// Maximum number of active metric series of a tenant (cardinality); 0 disables the limit. A further 20 % is reserved for metrics
        /// with few series. The default grows with `trefoil.head_memory`.
        max_global_series_per_user: u64 = 150_000 => first,
        /// Maximum number of active series with the same metric name; 0 disables the limit.
        max_global_series_per_metric: u64 = 0 => first,
        /// Maximum number of samples, native histograms and exemplars that a tenant can push per second; 0 disables the limit. Beyond it
        /// remote write gets status 503 and OTLP 429; senders retry both.
        ingestion_rate: f64 = 0.0 => first,
        /// Maximum number of samples, native histograms and exemplars that a tenant can push in a burst.
        ingestion_burst_size: u64 = 200_000 => first,
        /// Deduplicate high-availability (HA) Prometheus replicas: store the samples of one replica, without its replica label. Another
        /// replica takes over after 30 seconds without samples.
        accept_ha_samples: bool = false => first,
        /// Label that names the HA cluster of Prometheus replicas, for `accept_ha_samples`.
        ha_cluster_label: String = "cluster".to_owned() => first,
        /// Label that names the replica in its HA cluster, for `accept_ha_samples`.
        ha_replica_label: String = "__replica__".to_owned() => first,
        /// Maximum number of HA clusters, for `accept_ha_samples`; 0 disables the limit.
        ha_max_clusters: usize = 0 => first,
        /// Relabelling rules for received series, with the keys of Prometheus' `relabel_config`. They run after HA deduplication.
        metric_relabel_configs: Vec<RawSetting> = Vec::new() => first,
        /// Apply `metric_relabel_configs` and `drop_labels`.
        metric_relabeling_enabled: bool = true => first,
        /// Labels that are removed from received series, after `metric_relabel_configs`.
        drop_labels: Vec<String> = Vec::new() => first,
        /// Rules that drop or change logs, metrics and traces before they are stored, in order. Each has a `name`, a `signal`, a
        /// `selector` and an `action`: `drop`, `sample`, `parse`, `relabel`, `transform`, `mask` or `hash`.
        ingest_rules: Vec<RawSetting> = Vec::new() => first,
        /// Maximum number of labels of a metric series. (Mimir calls it `max_label_names_per_series`, which is the limit for log
        /// streams here.) It is 30 with a configuration file of Mimir.
        max_label_names_per_metric_series: usize = 256 => first,
        /// Maximum number of labels of a series whose metric name ends with `_info`. It is 80 with a configuration file of Mimir.
        max_label_names_per_info_series: usize = 256 => first,
        /// Maximum length in bytes of a metric's help text and unit; longer ones are cut. Metadata of metrics
        /// with a longer name is dropped.
        max_metadata_length: usize = 1024 => first,
        /// Maximum age of a sample; 0 accepts any age.
        past_grace_period: Period = Period(0) => first,
        /// Accept native histograms.
        native_histograms_ingestion_enabled: bool = true => first,
        /// Maximum number of buckets of a native histogram; 0 disables the limit.
        max_native_histogram_buckets: usize = 0 => first,
        /// Reduce the resolution of native histograms with too many buckets instead of rejecting them.
        reduce_native_histogram_over_max_buckets: bool = true => first,
        /// Append unit and type to names of OTLP metrics, as in `requests_seconds_total`.
        otel_metric_suffixes_enabled: bool = true => first,
        /// Keep dots and other special characters in the names of OTLP metrics and attributes, instead of replacing them with `_`.
        otel_utf8_names_enabled: bool = false => first,
        /// Give OTLP metrics only the labels that Prometheus and Mimir give them. Senders without `service.instance.id` then write the
        /// same series. It is on with a configuration file of these products.
        otel_prometheus_translation_enabled: bool = false => first,
        /// Store a 0 before the first sample of a new cumulative OTLP counter or histogram, so that its first increase counts. It is off
        /// with a configuration file of Prometheus or Mimir.
        otel_created_timestamp_zero_ingestion_enabled: bool = true => first,
        /// Further OTLP resource attributes that become labels of every series, separated by commas.
        promote_otel_resource_attributes: String = String::new() => first,
        /// Keep the attributes that `job` and `instance` are made of as labels of `target_info`, too.
        otel_keep_identifying_resource_attributes: bool = false => first,
        /// Add name, version and attributes of the OTLP scope to the labels of every series.
        otel_promote_scope_metadata: bool = false => first,
        /// Maximum size of a log line; 0 disables the limit.
        max_line_size: ByteSize = ByteSize(256 << 10) => first,
        /// Shorten log lines above `max_line_size`, and end them with `...[truncated]`. It is off by default where `max_line_size` or
        /// `max_line_size_truncate` is set, and with a configuration file of Loki.
        shorten_long_lines: bool = true => first,
        /// Truncate log lines that are too long as Loki does, with `max_line_size_truncate_identifier` at their end.
        max_line_size_truncate: bool = false => first,
        /// Text at the end of truncated lines.
        max_line_size_truncate_identifier: String = String::new() => first,
        /// Maximum number of labels of a log stream. With 0, a stream keeps 15 of up to 256 labels, and the others become structured
        /// metadata. It is 15 with a configuration file of Loki.
        max_label_names_per_series: usize = 0 => first,
        /// Maximum length of a label name in bytes.
        max_label_name_length: usize = 1024 => first,
        /// Maximum length of a label value in bytes. With 0, a value above 2,048 bytes is shortened, or becomes structured metadata of a
        /// log stream. It is 2,048 with a configuration file of Loki or Mimir.
        max_label_value_length: usize = 0 => first,
        /// Reject log lines older than `reject_old_samples_max_age`.
        reject_old_samples: bool = true => first,
        /// Maximum age of a log line. Lines can arrive in any order. 0 accepts any time after 1970; with several tenants it stands for a
        /// year, or for a longer `retention_period`. The default is a week if `reject_old_samples` is set, and with a configuration file
        /// of Loki.
        reject_old_samples_max_age: Period = Period(0) => first,
        /// Accept pushes with the header `X-Trefoil-Backfill: true` at any age and rate, as `trefoil load` and `trefoil import`
        /// send them: `always`, `never`, or `single-tenant`, while the server has one tenant and from tokens with the permission `admin`.
        /// Only the server's memory limits these pushes.
        backfill: String = "single-tenant".to_owned() => first,
        /// Maximum time that a log line or sample can be in the future.
        creation_grace_period: Period = Period(10 * MINUTE_NS) => first,
        /// If a log line has the same timestamp as the line before it in a push, add one nanosecond.
        increment_duplicate_timestamp: bool = false => first,
        /// Accept structured metadata.
        allow_structured_metadata: bool = true => first,
        /// Maximum size of the structured metadata of a log line.
        max_structured_metadata_size: ByteSize = ByteSize(64 << 10) => first,
        /// Maximum number of structured metadata entries of a log line. It is 128 with a configuration file of Loki.
        max_structured_metadata_entries_count: usize = 1024 => first,
        /// Labels from which `service_name` is copied; the first one present wins. An empty list disables it.
        discover_service_name: Vec<String> = strings(&[
            "service", "app", "application", "app_name", "name", "app_kubernetes_io_name", "container",
            "container_name", "k8s_container_name", "component", "workload", "job", "k8s_job_name",
        ]) => first,
        /// Detect the level of each log line and store it as `detected_level` in structured metadata.
        discover_log_levels: bool = true => first,
        /// Names of labels, structured metadata and fields of a line that can hold its level.
        log_level_fields: Vec<String> = field_names(log_fields::LEVEL) => first,
        /// Maximum depth in JSON lines at which a level is searched.
        log_level_from_json_max_depth: usize = 2 => first,
        /// Fields that can hold the message of a document from Elasticsearch's `_bulk`, JSON lines or Splunk HEC; the first one present
        /// wins. A document without any is stored whole, as JSON.
        document_message_fields: Vec<String> = field_names(log_fields::MESSAGE) => first,
        /// Fields that can hold the time of such a document; the first valid one wins. Without any, the time of arrival is used.
        document_time_fields: Vec<String> = field_names(log_fields::TIME) => first,
        /// Fields of such a document from which the label `service_name` is taken; the first one present wins.
        document_service_fields: Vec<String> = field_names(log_fields::SERVICE) => first,
        /// Fields of such a document that become labels, each as `field` or `label=field`; the first one present wins for each label.
        /// Other fields become structured metadata.
        document_label_fields: Vec<String> = field_names(log_fields::LABELS) => first,
        /// Labels that every log stream must have.
        enforced_labels: Vec<String> = Vec::new() => first,
        /// Reject all log pushes until this time (RFC 3339). Empty: accept them.
        block_ingestion_until: String = String::new() => first,
        /// HTTP status for pushes rejected by `block_ingestion_until` or `block_ingestion_policy_until`.
        block_ingestion_status_code: u16 = 260 => first,
        /// Ingestion policies by name, each with a list of `selector` and `priority`. A log stream belongs to the policy of the matching
        /// selector with the highest priority; among equal priorities, to the first by name.
        policy_stream_mapping: BTreeMap<String, Vec<PolicySelector>> = BTreeMap::new() => first,
        /// Selectors that are added to `policy_stream_mapping`, unless the same policy has the same selector there.
        default_policy_stream_mappings: BTreeMap<String, Vec<PolicySelector>> = BTreeMap::new() => first,
        /// Labels that the log streams of each ingestion policy must have. The labels under `*` apply to all streams.
        policy_enforced_labels: BTreeMap<String, Vec<String>> = BTreeMap::new() => first,
        /// Time (RFC 3339) until which the log streams of each ingestion policy are rejected. `*` stands for streams without a policy.
        block_ingestion_policy_until: BTreeMap<String, String> = BTreeMap::new() => first,
        /// Limits of each ingestion policy, in place of the tenant's: `ingestion_rate_mb`, `ingestion_burst_size_mb`,
        /// `max_global_streams_per_user`, `max_streams_per_user`, `per_stream_rate_limit` and `per_stream_rate_limit_burst`.
        policy_override_limits: BTreeMap<String, PolicyLimits> = BTreeMap::new() => first,
        /// Maximum span data that a tenant can push per second; 0 disables the limit. The default grows with `trefoil.head_memory`.
        ingestion_rate_limit_bytes: ByteSize = ByteSize(30_000_000) => first,
        /// Maximum span data that a tenant can push in a burst. The default grows with `trefoil.head_memory`.
        ingestion_burst_size_bytes: ByteSize = ByteSize(30_000_000) => first,
        /// Maximum length of names and values of span attributes; longer ones are truncated. 0 disables the
        /// limit. It is 2KB with a configuration file of Tempo.
        ingestion_max_attribute_bytes: ByteSize = ByteSize(256 << 10) => first,
        /// Maximum size of a trace; further spans are rejected. 0 disables the limit. It is 5 MB with a configuration file of Tempo.
        max_bytes_per_trace: ByteSize = ByteSize(0) => first,
        /// Age at which stored traces are sampled, at least an hour. Sampling keeps traces with errors, the slowest traces, traces of rare
        /// operations, and `trace_sampling_share` of the rest. 0 keeps all traces.
        trace_sampling_after: Period = Period(0) => first,
        /// Fraction of ordinary traces that sampling keeps, from 0 to 1.
        trace_sampling_share: f64 = 0.1 => first,
        /// Metrics to generate from spans: `span-metrics` (or only `span-metrics-count`, `span-metrics-latency`, `span-metrics-size`) and
        /// `service-graphs`. An empty list generates none.
        metrics_generator_processors: Vec<String> = strings(&["service-graphs", "span-metrics"]) => first,
        /// Interval between samples of span metrics and the service graph.
        metrics_generator_collection_interval: Period = Period::seconds(15) => first,
        /// Spans that ended longer ago than this are late: span metrics count them at their own time in separate series, and the
        /// service graph leaves them out. 0 counts all spans when they arrive.
        metrics_generator_ingestion_time_range_slack: Period = Period::seconds(120) => first,
        /// Late spans that ended longer ago than this are stored but excluded from span metrics. 0 excludes all late spans, as in Tempo.
        metrics_generator_max_late_span_age: Period = Period::seconds(86_400) => first,
        /// Maximum number of series generated from spans, for the whole cluster; 0 disables the limit. Spans beyond it are counted in
        /// series with `metric_overflow="true"`. The default grows with `trefoil.head_memory`, up to a fifth of
        /// `max_global_series_per_user`.
        metrics_generator_max_active_series: usize = 30_000 => first shared,
        /// Label of exemplars with the id of the trace.
        metrics_generator_trace_id_label_name: String = "traceID".to_owned() => first,
        /// Switches for the built-in labels of span metrics: `service`, `span_name`, `span_kind`, `status_code` (on) and
        /// `status_message` (off).
        metrics_generator_processor_span_metrics_intrinsic_dimensions: BTreeMap<String, bool> = BTreeMap::new() => first,
        /// Attributes of resources and spans that become labels of span metrics.
        metrics_generator_processor_span_metrics_dimensions: Vec<String> = Vec::new() => first,
        /// Policies that choose the spans which span metrics count; all spans are stored. Each has `include`, `include_any` or `exclude`,
        /// with a `match_type` (`strict` or `regex`) and `attributes`, a list of `key` and `value`.
        metrics_generator_processor_span_metrics_filter_policies: Vec<FilterPolicy> = Vec::new() => first,
        /// Upper bounds in seconds of the buckets of `traces_spanmetrics_latency`. Empty: 14 bounds from 0.002 to 16.384.
        metrics_generator_processor_span_metrics_histogram_buckets: Vec<f64> = Vec::new() => first,
        /// Add the labels `job` and `instance` to span metrics, and make `traces_target_info` with the other attributes of
        /// resources.
        metrics_generator_processor_span_metrics_enable_target_info: bool = false => first,
        /// Weigh each span by the sampling probability in its trace state (`ot=th:…`), in span metrics, SLOs, TraceQL metrics and
        /// findings.
        metrics_generator_processor_span_metrics_enable_tracestate_span_multiplier: bool = true => first,
        /// Attribute of spans or resources with the sampling probability, such as 0.1, for spans whose trace state has none. It applies
        /// to span metrics, SLOs, TraceQL metrics and findings.
        metrics_generator_processor_span_metrics_span_multiplier_key: String = String::new() => first,
        /// Weigh each request of the service graph by the sampling probability in the trace state of its spans.
        metrics_generator_processor_service_graphs_enable_tracestate_span_multiplier: bool = true => first,
        /// Attribute of spans or resources with the sampling probability, for the service graph.
        metrics_generator_processor_service_graphs_span_multiplier_key: String = String::new() => first,
        /// Attributes of resources and spans that become labels of the service graph.
        metrics_generator_processor_service_graphs_dimensions: Vec<String> = Vec::new() => first,
        /// Filter policies like those of span metrics. The service graph omits a request if the policies exclude one of its spans.
        metrics_generator_processor_service_graphs_filter_policies: Vec<FilterPolicy> = Vec::new() => first,
        /// Prefix the dimensions of the service graph with `client_` and `server_`.
        metrics_generator_processor_service_graphs_enable_client_server_prefix: bool = false => first,
        /// Upper bounds in seconds of the buckets of the service graph. Empty: 8 bounds from 0.1 to 12.8.
        metrics_generator_processor_service_graphs_histogram_buckets: Vec<f64> = Vec::new() => first,
        /// Attributes that name a service which sends no spans. The first one present counts. Former names, such as `peer.service`, count too.
        metrics_generator_processor_service_graphs_peer_attributes: Vec<String> = strings(&[
            "service.peer.name", "db.namespace", "db.system.name",
        ]) => first,
        /// Time for which a client or server span waits for its counterpart.
        metrics_generator_processor_service_graphs_wait: Period = Period::seconds(10) => first,
        /// Maximum number of spans that wait for their counterpart on one server. Further spans are not counted in the service graph.
        metrics_generator_processor_service_graphs_max_items: usize = 50_000 => first,
        /// Maximum size of a response with the values of a tag; 0 disables the limit.
        max_bytes_per_tag_values_query: ByteSize = ByteSize(1_000_000) => smallest,
        /// Maximum time range of a trace search; 0 disables the limit.
        max_search_duration: Period = QUERY_RANGE_MAX => smallest,
        /// Number of traces that a search of Tempo's API returns without the parameter `limit`; 0 means as many as are allowed.
        search_default_result_limit: u32 = 20 => first,
        /// Maximum `limit` of such a search; 0 disables the limit.
        search_max_result_limit: u32 = 262_144 => smallest,
        /// Number of spans of each spanset that such a search returns without the parameter `spss`; 0 means as many as are allowed.
        search_default_spans_per_span_set: u32 = 3 => first,
        /// Maximum `spss` of such a search; 0 disables the limit.
        search_max_spans_per_span_set: u32 = 100 => smallest,
        /// Maximum time range of a TraceQL metrics query; 0 disables the limit.
        max_metrics_duration: Period = QUERY_RANGE_MAX => smallest,
        /// Maximum number of exemplars in the result of a TraceQL metrics query, and their number by default; 0 turns them off.
        max_metrics_exemplars: usize = 100 => lowest,
        /// Mapping of OTLP log attributes to labels and structured metadata.
        otlp_config: OtlpConfig => first,
        /// Maximum number of lines that a log query can request; 0 disables the limit.
        max_entries_limit_per_query: usize = 5000 => smallest,
        /// Maximum number of series in the result of a metric query in LogQL or TraceQL; 0 disables the limit.
        max_query_series: usize = 500 => smallest,
        /// Maximum time range of a request to Loki's API, and of errors, findings, usage and exports; 0 disables the limit. It does not
        /// apply to PromQL.
        max_query_length: Period = QUERY_RANGE_MAX => smallest,
        /// Maximum time range of a PromQL range query; 0 disables the limit.
        max_total_query_length: Period = Period(0) => smallest,
        /// Maximum time range of a request for the series, label names or label values of metrics; 0 disables the limit. Of a longer
        /// range only the end is read, with a warning.
        max_labels_query_length: Period = Period(0) => smallest,
        /// Maximum number of series in a response of Prometheus' `series`; 0 disables the limit. A longer list is cut, with a warning.
        max_series_query_limit: usize = 0 => smallest,
        /// Limit like `max_series_query_limit` for the label names of metrics.
        max_label_names_limit: usize = 0 => smallest,
        /// Limit like `max_series_query_limit` for the label values of metrics.
        max_label_values_limit: usize = 0 => smallest,
        /// Maximum size of the text of a PromQL or TraceQL query in a request; 0 disables the limit.
        max_query_expression_size_bytes: ByteSize = ByteSize(0) => smallest,
        /// Maximum number of distinct series that a PromQL query can read; 0 disables the limit.
        max_fetched_series_per_query: usize = 0 => smallest,
        /// Maximum number of samples that a PromQL query can hold at one time; 0 leaves only the limit `max_query_memory`.
        max_query_samples: u64 = 0 => smallest,
        /// Maximum `[range]` in a metric query; 0 disables the limit.
        max_query_range: Period = Period(0) => smallest,
        /// Maximum age of data that queries can read; 0 disables the limit.
        max_query_lookback: Period = Period(0) => smallest,
        /// Maximum duration of a query.
        query_timeout: Period = Period(MINUTE_NS) => smallest,
        /// Maximum number of matchers in a stream selector.
        max_streams_matchers_per_query: usize = 1000 => smallest,
        /// Maximum number of live tails that a tenant can have open.
        max_concurrent_tail_requests: usize = 10 => smallest,
        /// Findings leave out a metric with more series than this, with a note. It limits no query, as in Loki with a TSDB index;
        /// `max_query_memory` and `max_fetched_series_per_query` do.
        cardinality_limit: usize = 150_000 => smallest,
        /// Maximum size of data that a query can read, as estimated before it starts; 0 disables the limit.
        max_query_bytes_read: ByteSize = ByteSize(0) => smallest,
        /// Maximum size of data that one split of a query can read, as counted while it runs; 0 disables the limit. As in Loki, it applies
        /// to each shard of 600 MiB, so a larger value rejects nothing. `max_query_bytes_read` limits the whole query.
        max_querier_bytes_read: ByteSize = ByteSize(150 << 30) => smallest,
        /// Maximum memory for a query.
        max_query_memory: ByteSize = ByteSize(1 << 30) => smallest,
        /// Range queries are executed in intervals of this length.
        split_queries_by_interval: Period = Period(HOUR_NS) => longest,
        /// Enable `/loki/api/v1/index/volume`.
        volume_enabled: bool = true => every,
        /// Maximum number of series in a response of `/loki/api/v1/index/volume`.
        volume_max_series: usize = 1000 => smallest,
        /// Label or resource attribute that names the team in usage reports, such as `namespace`.
        usage_team_label: String = "team".to_owned() => first,
        /// Accepted for compatibility and without effect: all aggregations are exact, `approx_topk` included.
        shard_aggregations: Vec<String> = Vec::new() => first,
        /// LogQL and PromQL queries to reject. Each rule can have a `pattern` (the whole query, or a regular expression with
        /// `regex: true`), a `hash` (FNV-1 of the query) and `types` (`metric`, `filter`, `limited`).
        blocked_queries: Vec<BlockedQuery> = Vec::new() => joined,
        /// Labels that every stream selector must contain.
        required_labels: Vec<String> = Vec::new() => joined,
        /// Minimum number of matchers in a stream selector.
        minimum_labels_number: usize = 0 => largest,
        /// Maximum number of rules in a group that is sent to the API; 0 disables the limit.
        ruler_max_rules_per_rule_group: usize = 10_000 => first,
        /// Overrides of `ruler_max_rules_per_rule_group` by namespace.
        ruler_max_rules_per_rule_group_by_namespace: BTreeMap<String, usize> = BTreeMap::new() => first,
        /// Maximum number of rule groups that a tenant can have in the API; 0 disables the limit.
        ruler_max_rule_groups_per_tenant: usize = 10_000 => first,
        /// Overrides of `ruler_max_rule_groups_per_tenant` by the namespace that a request changes.
        ruler_max_rule_groups_per_tenant_by_namespace: BTreeMap<String, usize> = BTreeMap::new() => first,
        /// Maximum size of a rule group that is sent to the API.
        ruler_max_rule_group_size_bytes: ByteSize = ByteSize(2 << 20) => first,
        /// Maximum number of rules that a tenant can have in the API, including rules generated from SLOs; 0 disables the limit.
        ruler_max_rules_per_tenant: usize = 50_000 => first,
        /// Maximum number of SLOs that a tenant can have in the API; 0 disables the limit.
        ruler_max_slos_per_tenant: usize = 1000 => first,
        /// Maximum number of ingest rules that a tenant can have in the API; 0 disables the limit.
        max_ingest_rules_count: usize = 100 => first,
        /// Namespaces whose rule groups the API changes only for a request with the namespace in the header
        /// `X-Mimir-Ruler-Override-Namespace-Protection`, separated by commas.
        ruler_protected_namespaces: String = String::new() => first,
        /// Minimum interval of a rule group. The API rejects shorter intervals; stored groups and files with a shorter interval are
        /// evaluated at this minimum.
        ruler_min_rule_evaluation_interval: Period = Period(100_000_000) => first,
        /// Maximum number of alerts or series that one evaluation of a rule can make; 0 disables the limit.
        ruler_max_rule_evaluation_results: usize = 0 => first,
        /// Maximum number of pending and firing alerts of all rules of a tenant; 0 disables the limit.
        ruler_max_alerts_count: usize = 200_000 => first,
        /// Maximum size of the labels and annotations of one alert after their templates are expanded; 0 disables the limit.
        ruler_max_alert_size_bytes: ByteSize = ByteSize(256 << 10) => first,
        /// Offset into the past at which rules query and record, to allow for late data. A group's `query_offset` overrides it.
        ruler_evaluation_delay_duration: Period = Period(0) => first,
        /// Evaluate the tenant's recording rules. If `false`, their series end.
        ruler_recording_rules_evaluation_enabled: bool = true => first,
        /// Evaluate the tenant's alerting rules. If `false`, their alerts are resolved.
        ruler_alerting_rules_evaluation_enabled: bool = true => first,
        /// Report rules whose selectors have stopped matching, in the rules API and with the alert `RuleBlind`.
        ruler_blind_rule_detection_enabled: bool = true => first,
        /// Networks that the receivers of a tenant cannot reach, such as `10.0.0.0/8,fd00::/8`.
        alertmanager_receivers_firewall_block_cidr_networks: Networks = Networks::default() => first,
        /// Block connections from the receivers of a tenant to private, loopback and link-local addresses.
        alertmanager_receivers_firewall_block_private_addresses: bool = false => first,
        /// Maximum number of notifications per second, for each kind of integration. 0 disables the limit; a negative value allows none.
        alertmanager_notification_rate_limit: f64 = 0.0 => first,
        /// Overrides of `alertmanager_notification_rate_limit` by integration, such as `{email: 1, webhook: 10}`.
        alertmanager_notification_rate_limit_per_integration: BTreeMap<String, f64> = BTreeMap::new() => first,
        /// Maximum size of the Alertmanager configuration that a tenant sets, with its templates.
        alertmanager_max_config_size_bytes: ByteSize = ByteSize(2 << 20) => first,
        /// Maximum number of template files in a tenant's Alertmanager configuration; 0 disables the limit.
        alertmanager_max_templates_count: usize = 1000 => first,
        /// Maximum size of one template file; 0 disables the limit.
        alertmanager_max_template_size_bytes: ByteSize = ByteSize(1 << 20) => first,
        /// Maximum number of silences, including silences that expired in the last five days; 0 disables the limit.
        alertmanager_max_silences_count: usize = 20_000 => first,
        /// Maximum size of a silence.
        alertmanager_max_silence_size_bytes: ByteSize = ByteSize(256 << 10) => first,
        /// Maximum number of alerts in the Alertmanager of a tenant; 0 disables the limit.
        alertmanager_max_alerts_count: usize = 200_000 => first,
        /// Maximum total size of the labels, annotations and generator URLs of a tenant's alerts; 0 disables the limit.
        alertmanager_max_alerts_size_bytes: ByteSize = ByteSize(256 << 20) => first,
        /// Maximum number of alert groups in the Alertmanager of a tenant; 0 disables the limit.
        alertmanager_max_dispatcher_aggregation_groups: usize = 200_000 => first,
        /// Maximum number of dashboards of a tenant; 0 disables the limit. Folders and saved views each have the same limit.
        max_dashboards_count: usize = 10_000 => first,
        /// Maximum size of one dashboard.
        max_dashboard_size_bytes: ByteSize = ByteSize(4 << 20) => first,
        /// Maximum size of all dashboards, folders and saved views of a tenant, without earlier versions; 0 disables the limit.
        max_dashboards_size_bytes: ByteSize = ByteSize(1 << 30) => first,
        /// Maximum number of agents in the list of a tenant; 0 disables the limit.
        max_agents_count: usize = 20_000 => first,
        /// Maximum number of groups that a tenant keeps through the Pushgateway API; 0 disables the limit.
        pushgateway_max_groups_count: usize = 10_000 => first,
        /// Maximum size of one push to the Pushgateway API, before and after decompression.
        pushgateway_max_push_size_bytes: ByteSize = ByteSize(4 << 20) => first,
        /// Time between two samples of a series in a Pushgateway group. Values below 100ms count as 100ms. Keep it below the lookback
        /// of queries.
        pushgateway_sample_interval: Period = Period(MINUTE_NS / 4) => first,
        /// Time after its last push at which a Pushgateway group is deleted; 0 keeps groups until a client deletes them.
        pushgateway_group_expiry: Period = Period(0) => first,
        /// Maximum number of requests per second that create or change rule groups, silences, dashboards or other objects, for each kind of
        /// object and each node; 0 disables the limit. The burst size is the number of requests allowed in one minute.
        object_change_rate: f64 = 200.0 => first,
        /// Rate limit like `object_change_rate` for posted alerts and for reports of agents.
        object_report_rate: f64 = 2000.0 => first,
        /// Rate limit like `object_change_rate` for previews, tests of receivers, and reports that are sent on request.
        object_preview_rate: f64 = 5.0 => first,
        /// Handling of delete requests: `disabled`, `filter-only` or `filter-and-delete`.
        deletion_mode: String = "filter-and-delete".to_owned() => first,
        /// Retention period of logs; 0 keeps them forever. Requires `compactor.retention_enabled`.
        retention_period: Period = Period(0) => first,
        /// Retention periods of selected logs, metrics or traces, in place of the period of their signal. Each rule has a `selector`, a
        /// `period` of at least 24 hours, a `priority`, and a `signal`: `logs` (the default), `metrics` or `traces`. Of the rules that
        /// match a stream, the one with the highest priority applies; among equal priorities, the one with the shortest period. For
        /// logs, a condition on structured metadata behind the selector, such as `{app="shop"} | detected_level="debug"`, makes a rule
        /// for single lines.
        retention_stream: Vec<StreamRetention> = Vec::new() => first,
        /// Retention period of metrics; 0 keeps them forever. Requires `compactor.retention_enabled`.
        compactor_blocks_retention_period: Period = Period(0) => first,
        /// Rules that downsample old metrics. Each rule has an age `after`, an `interval` and a `selector`. A few samples remain for each
        /// interval. A rule without a selector applies to all series. If several rules match a series, the longest interval applies.
        downsampling: Vec<DownsamplingRule> = Vec::new() => first,
        /// Rules that replace old series of metrics by their sums. Each rule has a `selector`, an age `after`, the labels to remove in
        /// `without`, the `interval` between the samples of a sum, and optionally a `metric_type`. This cannot be undone.
        label_aggregation: Vec<AggregationRule> = Vec::new() => first,
        /// Retention period of traces; 0 keeps them forever. Requires `compactor.retention_enabled`.
        block_retention: Period = Period(0) => first,
        /// Maximum uncompressed size of the data that pins keep beyond retention; 0 disables new pins. Pins of alerts can use half of this
        /// size.
        max_pinned_size_bytes: ByteSize = ByteSize(0) => first,
        /// Maximum time for which a new pin keeps data, counted from the start of its time range.
        max_pin_age: Period = Period(365 * DAY_NS) => first,
        /// Maximum number of pins; 0 disables the limit. Alerts can create half of this number.
        max_pins_count: usize = 2000 => first,
        /// Time before and after the start of a firing alert that is pinned; 0 disables pins for alerts. Requires
        /// `max_pinned_size_bytes`.
        alert_pin_window: Period = Period(15 * MINUTE_NS) => first,
    }
}

settings! {
    /// Mapping of OTLP log attributes to labels and structured metadata. Each rule has an `action`
    /// (`index_label`, `structured_metadata` or `drop`) and applies to the names in `attributes` or to those
    /// that match `regex`.
    pub struct OtlpConfig {
        /// Rules for resource attributes.
        resource_attributes: OtlpResourceConfig,
        /// Rules for scope attributes.
        scope_attributes: Vec<OtlpAttributeRule> = Vec::new(),
        /// Rules for attributes of log records.
        log_attributes: Vec<OtlpAttributeRule> = Vec::new(),
        /// Store `severity_text` as a label.
        severity_text_as_label: bool = false,
    }
}

settings! {
    /// Rules for resource attributes.
    pub struct OtlpResourceConfig {
        /// Do not store the default set of resource attributes as labels.
        ignore_defaults: bool = false,
        /// Additional rules.
        attributes_config: Vec<OtlpAttributeRule> = Vec::new(),
    }
}

settings! {
    /// Rule for some OTLP attributes.
    pub struct OtlpAttributeRule {
        /// `index_label`, `structured_metadata` or `drop`.
        action: String = "structured_metadata".to_owned(),
        /// Names of attributes.
        attributes: Vec<String> = Vec::new(),
        /// Regular expression for names of attributes.
        regex: String = String::new(),
    }
}

settings! {
    /// Rule that rejects queries.
    pub struct BlockedQuery {
        /// Text of the query, or a regular expression if `regex` is set. Empty: every query.
        pattern: String = String::new(),
        /// Treat `pattern` as a regular expression.
        regex: bool = false,
        /// FNV-1 hash of the query text; 0: compare `pattern`.
        hash: u32 = 0,
        /// Types of queries that the rule applies to: `metric`, `filter`, `limited`. Empty: all.
        #[read_with(list)]
        types: Vec<String> = Vec::new(),
    }
}

settings! {
    /// Retention period of some streams of one signal.
    pub struct StreamRetention {
        /// `logs`, `metrics` or `traces`.
        signal: String = "logs".to_owned(),
        /// Selector of the streams in the query language of the signal, such as `{app="shop"}`.
        selector: String = String::new(),
        /// Precedence over other rules that match a stream. The highest one applies.
        priority: i64 = 0,
        /// Time for which rows of the streams are kept.
        period: Period = Period(0),
    }
}

settings! {
    /// Rule that removes labels from old metrics by adding up their series.
    pub struct AggregationRule {
        /// Selector of the series, such as `{job="shop"}`.
        selector: String = String::new(),
        /// Age from which on series are aggregated.
        after: Period = Period(0),
        /// Labels to remove.
        without: Vec<String> = Vec::new(),
        /// Time between the samples of a sum.
        interval: Period = Period(MINUTE_NS),
        /// `counter` or `gauge`; empty to infer the type from the name and the samples of each metric.
        metric_type: String = String::new(),
    }
}

settings! {
    /// Rule that downsamples old samples of metrics.
    pub struct DownsamplingRule {
        /// Selector of the series, such as `{job="node"}`; empty for all.
        selector: String = String::new(),
        /// Age from which on samples are downsampled.
        after: Period = Period(0),
        /// Length of the intervals of which few samples remain.
        interval: Period = Period(0),
    }
}

/// Current limits of each tenant.
pub type LimitsByTenant<Tenant> = Arc<dyn Fn(&Tenant) -> Arc<Limits> + Send + Sync>;

impl Limits {
    /// Limits that are equal for every tenant, as `model::TenantLimits`. The type of tenants is not known in
    /// this crate.
    pub fn fixed<Tenant: 'static>(self) -> LimitsByTenant<Tenant> {
        let limits = Arc::new(self);
        Arc::new(move |_| limits.clone())
    }
}

#[cfg(test)]
mod tests;
