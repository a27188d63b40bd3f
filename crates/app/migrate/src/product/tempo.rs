//! Keys of Grafana Tempo.

use super::{
    FIXED_QUEUE, NO_SUCH_SETTING, PLAIN_OBJECTS, STORE_OF_ONE_RING, keep_backend, tempo_remote_write,
};
use crate::effect::{KeyEffect, ignored, not_needed, refused, used_as};
use crate::tree::{self, set_default};
use crate::walk::{Reviewer, Table, Translation, Walk};
use base::unit::Period;
use serde_json::{Value, json};

const NOT_NEEDED: KeyEffect = not_needed("Trefoil's nodes do not need it");
const NO_GENERATOR_KEY: KeyEffect = ignored(
    "Trefoil makes metrics of spans, but without this option; `trefoil config --reference` lists the others",
);

const WHOLE_QUERY_TIMEOUT: KeyEffect =
    ignored("queries are not divided into jobs; limits_config.query_timeout limits each query as a whole");

const ONE_JOB: KeyEffect = not_needed("queries are not divided into jobs");

/// Key of the time for which traces are kept.
const BLOCK_RETENTION: &str = "limits_config.block_retention";

/// Limits for which 0 in `overrides` means that the value of the compactor or the query frontend applies.
const PERIODS_OF_COMPONENTS: [&str; 3] =
    [BLOCK_RETENTION, "limits_config.max_search_duration", "limits_config.max_metrics_duration"];

/// Ports of Jaeger and Zipkin with their usual numbers. Tempo opens one if its key is there, even without a value.
const RECEIVERS: [(&str, u16); 5] = [
    ("distributor.receivers.jaeger.protocols.grpc", 14250),
    ("distributor.receivers.jaeger.protocols.thrift_http", 14268),
    ("distributor.receivers.jaeger.protocols.thrift_compact", 6831),
    ("distributor.receivers.jaeger.protocols.thrift_binary", 6832),
    ("distributor.receivers.zipkin", 9411),
];

/// Effect of each key.
pub const KEYS: &Table<'_> = &[
    ("target", used_as("target")),
    ("multitenancy_enabled", used_as("auth_enabled")),
    ("auth_enabled", used_as("auth_enabled")),
    (
        "search_enabled|metrics_generator_enabled|autocomplete_filtering_enabled",
        not_needed("the feature is always there"),
    ),
    ("http_api_prefix", used_as("server.http_path_prefix")),
    ("shutdown_delay", used_as("shutdown_delay")),
    ("server", used_as("server")),
    ("internal_server", not_needed("the main port has all endpoints")),
    ("stream_over_http_enabled", not_needed("the main port has all endpoints")),
    ("distributor.receivers", used_as("distributor.receivers")),
    (
        "distributor.forwarders",
        refused("copies for other servers are not sent; let a collector send them, and remove the key"),
    ),
    ("distributor.max_attribute_bytes", used_as("limits_config.ingestion_max_attribute_bytes")),
    (
        "distributor.ring|override_ring_key|extend_writes|retry_after_on_resource_exhausted|ingester_write_path_enabled\
         |kafka_write_path_enabled|kafka_config",
        NOT_NEEDED,
    ),
    (
        "distributor.log_received_spans|log_received_traces|log_discarded_spans",
        ignored("single spans are not written to the log"),
    ),
    ("distributor", NO_SUCH_SETTING),
    ("storage.trace.backend", KeyEffect::Used),
    (
        "storage.trace.s3.part_size|hedge_requests_|list_blocks_concurrency|enable_dual_stack|retry_",
        not_needed("requests to the store have fixed limits"),
    ),
    ("storage.trace.s3.tags|metadata|storage_class", PLAIN_OBJECTS),
    ("storage.trace.s3.signature_v2", ignored("requests are signed with version 4")),
    (
        "storage.trace.s3.tls_cert_path|tls_key_path",
        refused("Trefoil shows no client certificate to the store; remove the key"),
    ),
    ("storage.trace.s3", NO_SUCH_SETTING),
    ("storage.trace.s3.bucket", used_as("common.storage.s3.bucketnames")),
    ("storage.trace.s3.endpoint", used_as("common.storage.s3.endpoint")),
    ("storage.trace.s3.region", used_as("common.storage.s3.region")),
    ("storage.trace.s3.access_key", used_as("common.storage.s3.access_key_id")),
    ("storage.trace.s3.secret_key", used_as("common.storage.s3.secret_access_key")),
    ("storage.trace.s3.session_token", used_as("common.storage.s3.session_token")),
    ("storage.trace.s3.insecure", used_as("common.storage.s3.insecure")),
    ("storage.trace.s3.forcepathstyle", used_as("common.storage.s3.s3forcepathstyle")),
    (
        "storage.trace.s3.tls_insecure_skip_verify",
        used_as("common.storage.s3.http_config.insecure_skip_verify"),
    ),
    ("storage.trace.s3.tls_ca_path", used_as("common.storage.s3.http_config.ca_file")),
    ("storage.trace.s3.prefix", used_as("common.storage.object_store.storage_prefix")),
    ("storage.trace.s3.sse", used_as("common.storage.s3.sse")),
    (
        "storage.trace.s3.sse.encryption_key",
        refused("keys of the client are not supported; use SSE-S3 or SSE-KMS"),
    ),
    (
        "storage.trace.gcs.chunk_buffer_size|hedge_requests_|list_blocks_concurrency|max_retries",
        not_needed("requests to the store have fixed limits"),
    ),
    ("storage.trace.gcs.object_metadata|object_cache_control", PLAIN_OBJECTS),
    ("storage.trace.gcs", NO_SUCH_SETTING),
    ("storage.trace.gcs.bucket_name", used_as("common.storage.gcs.bucket_name")),
    ("storage.trace.gcs.prefix", used_as("common.storage.object_store.storage_prefix")),
    ("storage.trace.gcs.endpoint", refused("another endpoint of Google Cloud Storage is not supported")),
    (
        "storage.trace.azure.max_buffers|buffer_size|hedge_requests_|use_v2_sdk",
        not_needed("requests to the store have fixed limits"),
    ),
    (
        "storage.trace.azure.use_managed_identity|use_federated_token",
        not_needed("the host's identity is used when there is no key"),
    ),
    ("storage.trace.azure", NO_SUCH_SETTING),
    ("storage.trace.azure.storage_account_name", used_as("common.storage.azure.account_name")),
    ("storage.trace.azure.storage_account_key", used_as("common.storage.azure.account_key")),
    ("storage.trace.azure.container_name", used_as("common.storage.azure.container_name")),
    ("storage.trace.azure.endpoint_suffix", used_as("common.storage.azure.endpoint_suffix")),
    ("storage.trace.azure.user_assigned_id", used_as("common.storage.azure.user_assigned_id")),
    ("storage.trace.azure.prefix", used_as("common.storage.object_store.storage_prefix")),
    ("storage.trace.local.path", used_as("common.storage.filesystem.chunks_directory")),
    ("storage.trace.wal.path", used_as("common.path_prefix")),
    (
        "storage.trace.block|wal|pool|search|blocklist_poll|blocklist_poll_|cache|cache_|background_cache|memcached|redis\
         |empty_tenant_deletion_",
        not_needed("blocks have one format, and parts of them are cached by themselves"),
    ),
    ("storage.trace", NO_SUCH_SETTING),
    ("compactor.compaction.block_retention", used_as("limits_config.block_retention")),
    ("backend_worker.compaction.block_retention", used_as("limits_config.block_retention")),
    (
        "backend_scheduler.provider.compaction.compaction.block_retention",
        used_as("limits_config.block_retention"),
    ),
    ("compactor.ring|override_ring_key", NOT_NEEDED),
    (
        "compactor.compaction.compaction_window|compaction_cycle|compacted_block_retention|retention_concurrency\
         |max_block_bytes|max_compaction_objects|max_time_per_tenant|chunk_size_bytes|flush_size_bytes\
         |iterator_buffer_size|v2_",
        not_needed("small blocks are compacted automatically"),
    ),
    (
        "compactor.disabled",
        refused("compaction and retention would run; remove the key and block_retention to keep all traces"),
    ),
    ("compactor", NO_SUCH_SETTING),
    (
        "backend_worker.backend_scheduler_addr|backoff|compaction|ring|override_ring_key|finish_on_shutdown_timeout",
        not_needed("small blocks are compacted automatically"),
    ),
    ("backend_worker", NO_SUCH_SETTING),
    (
        "backend_scheduler.work|maintenance_interval|backend_flush_interval|provider|job_timeout|local_work_path",
        not_needed("small blocks are compacted automatically"),
    ),
    ("backend_scheduler", NO_SUCH_SETTING),
    ("overrides.defaults.ingestion.rate_limit_bytes", used_as("limits_config.ingestion_rate_limit_bytes")),
    ("overrides.defaults.ingestion.burst_size_bytes", used_as("limits_config.ingestion_burst_size_bytes")),
    (
        "overrides.defaults.ingestion.max_attribute_bytes",
        used_as("limits_config.ingestion_max_attribute_bytes"),
    ),
    ("overrides.defaults.global.max_bytes_per_trace", used_as("limits_config.max_bytes_per_trace")),
    (
        "overrides.defaults.read.max_bytes_per_tag_values_query",
        used_as("limits_config.max_bytes_per_tag_values_query"),
    ),
    ("overrides.defaults.read.max_search_duration", used_as("limits_config.max_search_duration")),
    ("overrides.defaults.read.max_metrics_duration", used_as("limits_config.max_metrics_duration")),
    (
        "overrides.defaults.read.max_blocks_per_tag_values_query|max_condition_groups_per_tag_query",
        ignored(
            "max_bytes_per_tag_values_query, max_search_duration and query_timeout limit queries of tags",
        ),
    ),
    ("overrides.defaults.compaction.block_retention", used_as("limits_config.block_retention")),
    (
        "overrides.defaults.metrics_generator.processors",
        used_as("limits_config.metrics_generator_processors"),
    ),
    (
        "overrides.defaults.metrics_generator.collection_interval",
        used_as("limits_config.metrics_generator_collection_interval"),
    ),
    (
        "overrides.defaults.metrics_generator.ingestion_time_range_slack",
        used_as("limits_config.metrics_generator_ingestion_time_range_slack"),
    ),
    (
        "overrides.defaults.metrics_generator.max_active_series",
        used_as("limits_config.metrics_generator_max_active_series"),
    ),
    (
        "overrides.defaults.metrics_generator.trace_id_label_name",
        used_as("limits_config.metrics_generator_trace_id_label_name"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.intrinsic_dimensions",
        used_as("limits_config.metrics_generator_processor_span_metrics_intrinsic_dimensions"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.dimensions",
        used_as("limits_config.metrics_generator_processor_span_metrics_dimensions"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.histogram_buckets",
        used_as("limits_config.metrics_generator_processor_span_metrics_histogram_buckets"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.enable_target_info",
        used_as("limits_config.metrics_generator_processor_span_metrics_enable_target_info"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.dimensions",
        used_as("limits_config.metrics_generator_processor_service_graphs_dimensions"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.enable_client_server_prefix",
        used_as("limits_config.metrics_generator_processor_service_graphs_enable_client_server_prefix"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.histogram_buckets",
        used_as("limits_config.metrics_generator_processor_service_graphs_histogram_buckets"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.peer_attributes",
        used_as("limits_config.metrics_generator_processor_service_graphs_peer_attributes"),
    ),
    (
        "overrides.defaults.metrics_generator.disable_collection",
        refused(
            "metrics of spans would be stored; leave metrics_generator.processors empty, and remove the key",
        ),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.span_multiplier_key",
        used_as("limits_config.metrics_generator_processor_span_metrics_span_multiplier_key"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.enable_tracestate_span_multiplier",
        used_as("limits_config.metrics_generator_processor_span_metrics_enable_tracestate_span_multiplier"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.span_multiplier_key",
        used_as("limits_config.metrics_generator_processor_service_graphs_span_multiplier_key"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.enable_tracestate_span_multiplier",
        used_as("limits_config.metrics_generator_processor_service_graphs_enable_tracestate_span_multiplier"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.span_metrics.filter_policies",
        used_as("limits_config.metrics_generator_processor_span_metrics_filter_policies"),
    ),
    (
        "overrides.defaults.metrics_generator.processor.service_graphs.filter_policies",
        used_as("limits_config.metrics_generator_processor_service_graphs_filter_policies"),
    ),
    ("overrides.defaults.metrics_generator", NO_GENERATOR_KEY),
    ("overrides.defaults", ignored("Trefoil has no such limit; `trefoil config --reference` lists them")),
    ("overrides.per_tenant_override_config", used_as("runtime_config.file")),
    ("overrides.per_tenant_override_period", used_as("runtime_config.period")),
    ("overrides.user_configurable_overrides", ignored("tenants cannot change their limits")),
    (
        "overrides.max_traces_per_user|max_global_traces_per_user",
        ignored(
            "traces are not counted; ingestion_rate_limit_bytes and trefoil.head_memory limit the spans in memory",
        ),
    ),
    // Older files have the limits without groups.
    ("overrides", used_as("limits_config")),
    ("querier.max_concurrent_queries", used_as("querier.max_concurrent")),
    ("querier.search.query_timeout", WHOLE_QUERY_TIMEOUT),
    ("querier.trace_by_id.query_timeout", WHOLE_QUERY_TIMEOUT),
    (
        "querier.frontend_worker|partition_ring|shuffle_sharding_|query_relevant_ingesters|extra_query_delay|metrics",
        NOT_NEEDED,
    ),
    ("querier", NO_SUCH_SETTING),
    ("query_frontend.api_timeout", ignored("limits_config.query_timeout limits the queries of all signals")),
    ("query_frontend.max_outstanding_per_tenant", FIXED_QUEUE),
    (
        "query_frontend.max_query_expression_size_bytes",
        used_as("limits_config.max_query_expression_size_bytes"),
    ),
    ("query_frontend.search.default_result_limit", used_as("limits_config.search_default_result_limit")),
    ("query_frontend.search.max_result_limit", used_as("limits_config.search_max_result_limit")),
    (
        "query_frontend.search.default_spans_per_span_set",
        used_as("limits_config.search_default_spans_per_span_set"),
    ),
    ("query_frontend.search.max_spans_per_span_set", used_as("limits_config.search_max_spans_per_span_set")),
    ("query_frontend.metrics.max_response_series", used_as("limits_config.max_query_series")),
    ("query_frontend.metrics.max_exemplars", used_as("limits_config.max_metrics_exemplars")),
    (
        "query_frontend.metrics.max_intervals",
        ignored(
            "a query can have 11,000 steps; limits_config.max_query_memory limits the size of its result",
        ),
    ),
    ("query_frontend.search.max_duration", used_as("limits_config.max_search_duration")),
    ("query_frontend.metrics.max_duration", used_as("limits_config.max_metrics_duration")),
    ("query_frontend.multi_tenant_queries_enabled", used_as("querier.multi_tenant_queries_enabled")),
    (
        "query_frontend.search.concurrent_jobs|target_bytes_per_job|query_backend_after|query_ingesters_until\
         |ingester_shards|most_recent_shards|duration_slo|throughput_bytes_slo|metadata_slo",
        ONE_JOB,
    ),
    (
        "query_frontend.metrics.concurrent_jobs|target_bytes_per_job|query_backend_after|interval|streaming_shards\
         |duration_slo|throughput_bytes_slo",
        ONE_JOB,
    ),
    (
        "query_frontend.trace_by_id.query_shards|concurrent_shards|hedge_requests_|duration_slo|throughput_bytes_slo",
        ONE_JOB,
    ),
    ("query_frontend.max_batch_size|max_retries|response_consumers|weights|rf1_after", ONE_JOB),
    (
        "query_frontend.mcp_server",
        ignored("Trefoil has an MCP server of its own, with other tools and at another path"),
    ),
    ("query_frontend", NO_SUCH_SETTING),
    (
        "metrics_generator.metrics_ingestion_time_range_slack",
        used_as("limits_config.metrics_generator_ingestion_time_range_slack"),
    ),
    (
        "metrics_generator.registry.collection_interval",
        used_as("limits_config.metrics_generator_collection_interval"),
    ),
    (
        "metrics_generator.processor.span_metrics.intrinsic_dimensions",
        used_as("limits_config.metrics_generator_processor_span_metrics_intrinsic_dimensions"),
    ),
    (
        "metrics_generator.processor.span_metrics.dimensions",
        used_as("limits_config.metrics_generator_processor_span_metrics_dimensions"),
    ),
    (
        "metrics_generator.processor.span_metrics.histogram_buckets",
        used_as("limits_config.metrics_generator_processor_span_metrics_histogram_buckets"),
    ),
    (
        "metrics_generator.processor.span_metrics.enable_target_info",
        used_as("limits_config.metrics_generator_processor_span_metrics_enable_target_info"),
    ),
    (
        "metrics_generator.processor.service_graphs.dimensions",
        used_as("limits_config.metrics_generator_processor_service_graphs_dimensions"),
    ),
    (
        "metrics_generator.processor.service_graphs.enable_client_server_prefix",
        used_as("limits_config.metrics_generator_processor_service_graphs_enable_client_server_prefix"),
    ),
    (
        "metrics_generator.processor.service_graphs.histogram_buckets",
        used_as("limits_config.metrics_generator_processor_service_graphs_histogram_buckets"),
    ),
    (
        "metrics_generator.processor.service_graphs.peer_attributes",
        used_as("limits_config.metrics_generator_processor_service_graphs_peer_attributes"),
    ),
    (
        "metrics_generator.processor.service_graphs.wait",
        used_as("limits_config.metrics_generator_processor_service_graphs_wait"),
    ),
    (
        "metrics_generator.processor.service_graphs.max_items",
        used_as("limits_config.metrics_generator_processor_service_graphs_max_items"),
    ),
    (
        "metrics_generator.processor.span_metrics.span_multiplier_key",
        used_as("limits_config.metrics_generator_processor_span_metrics_span_multiplier_key"),
    ),
    (
        "metrics_generator.processor.span_metrics.enable_tracestate_span_multiplier",
        used_as("limits_config.metrics_generator_processor_span_metrics_enable_tracestate_span_multiplier"),
    ),
    (
        "metrics_generator.processor.service_graphs.span_multiplier_key",
        used_as("limits_config.metrics_generator_processor_service_graphs_span_multiplier_key"),
    ),
    (
        "metrics_generator.processor.service_graphs.enable_tracestate_span_multiplier",
        used_as("limits_config.metrics_generator_processor_service_graphs_enable_tracestate_span_multiplier"),
    ),
    (
        "metrics_generator.processor.span_metrics.filter_policies",
        used_as("limits_config.metrics_generator_processor_span_metrics_filter_policies"),
    ),
    (
        "metrics_generator.processor.service_graphs.filter_policies",
        used_as("limits_config.metrics_generator_processor_service_graphs_filter_policies"),
    ),
    ("metrics_generator.processor", NO_GENERATOR_KEY),
    ("metrics_generator.processor.local_blocks", not_needed("TraceQL metrics read the stored spans")),
    (tempo_remote_write::KEY, used_as("remote_write")),
    (tempo_remote_write::LABELS, KeyEffect::Used),
    (
        "metrics_generator.storage.path|wal|remote_write_flush_deadline",
        not_needed("span metrics wait in the data directory"),
    ),
    (
        "metrics_generator.storage.remote_write_add_org_id_header",
        not_needed("only a server with one tenant sends span metrics"),
    ),
    (
        "metrics_generator.ring|traces_storage|traces_query_storage|query_timeout|override_ring_key|codec\
         |disable_local_blocks|disable_grpc|ingest_concurrency|instance_id",
        NOT_NEEDED,
    ),
    ("metrics_generator", NO_SUCH_SETTING),
    (
        "ingester.lifecycler|partition_ring|concurrent_flushes|flush_|trace_idle_period|trace_live_period\
         |max_block_duration|max_block_bytes|complete_block_timeout|override_ring_key",
        NOT_NEEDED,
    ),
    ("ingester.lifecycler.ring.kvstore.etcd|consul", STORE_OF_ONE_RING),
    ("ingester", NO_SUCH_SETTING),
    ("ingester_client.pool_config|remote_timeout|grpc_client_config", NOT_NEEDED),
    ("ingester_client", NO_SUCH_SETTING),
    ("live_store", NOT_NEEDED),
    ("live_store_client|metrics_generator_client", NOT_NEEDED),
    ("block_builder", NOT_NEEDED),
    ("ingest", ignored("data is ingested directly, not through Kafka")),
    ("memberlist", used_as("memberlist")),
    ("backend_scheduler_client", NOT_NEEDED),
    ("cache", not_needed("set trefoil.cache_size for the size of the disk cache")),
    ("memory", not_needed("memory is bounded by trefoil.head_memory and limits_config.max_query_memory")),
    ("usage_report", not_needed("Trefoil sends no usage statistics")),
];

/// Translates `file` with `walk`, which has [`KEYS`]. If a limit is set both in a component of Tempo and in `overrides`,
/// `overrides` wins.
pub fn translate(walk: &Walk<'_>, file: &Value, reviewer: Reviewer<'_>) -> Translation {
    let mut translation = walk.translate_with(&with_endpoints(file), reviewer);
    let mut limits = walk.translate(&json!({ "overrides": file.get("overrides") })).file;
    for key in PERIODS_OF_COMPONENTS {
        if is_zero_period(&limits, key) {
            tree::take(&mut limits, key);
        }
    }
    // The walk over the whole file lets a 0 in `overrides` take precedence over the query frontend, so apply the frontend's values again.
    let of_frontend = walk.translate(&json!({ "query_frontend": file.get("query_frontend") })).file;
    tree::merge(&mut translation.file, of_frontend);
    tree::merge(&mut translation.file, limits);
    translation
}

/// Removes from `translated` the query duration limits that a tenant's grouped `limits` set to 0. In Tempo, 0 means the query frontend's
/// value.
pub fn inherit_zero_durations(limits: &Value, translated: &mut Value) {
    for name in ["max_search_duration", "max_metrics_duration"] {
        if is_zero_period(limits, &format!("read.{name}")) {
            tree::take(translated, name);
        }
    }
}

fn is_zero_period(file: &Value, key: &str) -> bool {
    let period = tree::at(file, key).cloned();
    period.is_some_and(|period| config::yaml::read(period).is_ok_and(|period: Period| period.is_zero()))
}

/// Returns the file with default endpoints added for the receivers that have none.
fn with_endpoints(file: &Value) -> Value {
    let mut file = file.clone();
    for (receiver, port) in RECEIVERS {
        if file.pointer(&format!("/{}", receiver.replace('.', "/"))).is_some() {
            set_default(&mut file, &format!("{receiver}.endpoint"), format!(":{port}").into());
        }
    }
    file
}

/// Translates the keys whose meaning depends on others.
pub fn complete(original: &Value, translation: &mut Translation) {
    // Either key separates the tenants.
    if ["auth_enabled", "multitenancy_enabled"].iter().any(|key| tree::is_true(original, key)) {
        tree::set(&mut translation.file, "auth_enabled", true.into());
    }
    tempo_remote_write::complete(original, translation);
    let file = &mut translation.file;
    keep_backend(file, tree::text(original, "storage.trace.backend").unwrap_or("local"));
    if tree::at(file, BLOCK_RETENTION).is_some() {
        set_default(file, "compactor.retention_enabled", true.into());
    }
}

/// Effects of a tenant's limits in a runtime file, where they are in the same groups as in `overrides.defaults`.
pub fn grouped_limits() -> impl Iterator<Item = (&'static str, KeyEffect)> {
    KEYS.iter().filter_map(|(path, effect)| Some((path.strip_prefix("overrides.defaults.")?, effect.clone())))
}
