//! Grafana Loki keys that Trefoil does not have, or has under a newer name. Mimir's limits are listed here too, because the runtime files
//! of both products look alike.

use super::stored_objects::{CONFIGURATIONS_NOT_READ, RULES_NOT_READ};
use super::{NO_SUCH_SETTING, PLAIN_OBJECTS, STORE_OF_ONE_RING};
use crate::effect::{KeyEffect, Reason, ignored, not_needed, refused, used_as};
use crate::tree::{self, set_default};
use crate::walk::Table;
use serde_json::Value;

const NOT_NEEDED: KeyEffect = not_needed("Trefoil's nodes do not need it");
const ADDRESS: KeyEffect =
    not_needed("set common.instance_addr, if other nodes do not reach the address that this host uses");
const OWN_METRICS: KeyEffect = not_needed("results of recording rules are in Trefoil's own metrics");
const RULES_IN_BUCKET: KeyEffect =
    not_needed("rules that are sent to Trefoil are kept in the bucket of common.storage");
const NO_ALERTMANAGERS_BY_TENANT: KeyEffect = refused(
    "all tenants have the Alertmanagers of the section ruler, which would get the alerts of this one; remove the key",
);
const NO_REQUEST_LIMITS: KeyEffect =
    ignored("limits in requests are not supported, the tenant's limits apply");
const NO_GENERIC_FIELDS: KeyEffect = ignored("no further fields are detected in pushed lines");
const INDEX_IN_BLOCKS: KeyEffect = not_needed("blocks contain their index");
const RESULT_CACHE: KeyEffect = not_needed("cached results are never outdated and need no settings");
const RETRIES: KeyEffect = not_needed("requests are repeated with fixed pauses");
const MACHINE_IDENTITY: KeyEffect = not_needed("the host's identity is used when there is no key");
const UNKNOWN_LIMIT: KeyEffect = KeyEffect::Refused(Reason::unknown_key(
    "unknown key, without which tenants would be less limited than the file says; correct or remove it",
));
const ONE_REMOTE_WRITE: KeyEffect = ignored(
    "results of recording rules are in Trefoil's own metrics, and all tenants have the clients of ruler.remote_write",
);
const SAFE_TLS: KeyEffect = ignored("only safe ciphers and TLS 1.2 or newer are used");
const ORIGINS: KeyEffect = used_as("trefoil.allowed_origins");
const NO_TLS: KeyEffect = refused(
    "the port would not be encrypted like this; set server.http_tls_config or server.grpc_tls_config instead",
);
const UNKNOWN_TLS: KeyEffect = KeyEffect::Refused(Reason::unknown_key(
    "unknown key, without which the port might be less protected than the file says; correct or remove it",
));
const SSE_BY_TENANT: KeyEffect =
    refused("encryption by tenant is not supported; set common.storage.s3.sse for all, and remove the key");
const FIXED: KeyEffect = not_needed("Trefoil has fixed values for it");
const OTHER_STORE: KeyEffect =
    not_needed("the store is not supported, and the server does not start if schema_config names it");
const GRPC: KeyEffect = not_needed("connections of nodes and of OTLP have fixed limits");
const OWN_LOG: KeyEffect = not_needed("the log names each query, and with log_level debug each request");

/// The effect of each key, by path.
pub const OTHER_KEYS: &Table<'_> = &[
    ("schema_config", KeyEffect::Used),
    ("ballast_bytes", not_needed("there is no garbage collector")),
    ("no_auth_tenant", ignored("without tenants, data belongs to the tenant `fake`")),
    ("metrics_namespace", not_needed("metrics have Loki's default names")),
    ("internal_server", not_needed("the main port has all endpoints")),
    ("ui", not_needed("the main port serves the UI")),
    ("query_engine", not_needed("there is one engine for all queries")),
    ("dataobj", not_needed("blocks have columns")),
    ("kafka_config", NOT_NEEDED),
    ("ingest_limits", NOT_NEEDED),
    ("ingest_limits_", NOT_NEEDED),
    ("compactor_grpc_client", NOT_NEEDED),
    ("operational_config", not_needed("set server.log_level")),
    ("tracing", not_needed("Trefoil sends no traces of itself")),
    ("profiling", not_needed("there is no profile of Go's runtime")),
    ("tenant_limits_allow_publish", not_needed("the limits that Grafana reads are always published")),
    ("analytics", not_needed("Trefoil sends no usage statistics")),
    ("table_manager.retention_deletes_enabled", KeyEffect::Used),
    ("table_manager.retention_period", KeyEffect::Used),
    ("table_manager", not_needed("there are no tables")),
    ("chunk_store_config.max_look_back_period", used_as("limits_config.max_query_lookback")),
    (
        "chunk_store_config",
        not_needed("Trefoil has no chunks; set trefoil.cache_size for the size of the disk cache"),
    ),
    (
        "frontend.scheduler_|grpc_client_config|instance_|address|port|compress_responses|encoding\
         |max_outstanding_per_tenant|querier_forget_delay|graceful_shutdown_timeout|downstream_url|tail_proxy_url\
         |tail_tls_config|query_stats_enabled|support_parquet_encoding",
        NOT_NEEDED,
    ),
    ("frontend.log_queries_longer_than|log_query_request_headers", OWN_LOG),
    ("frontend", NO_SUCH_SETTING),
    ("frontend_worker", NOT_NEEDED),
    (
        "query_scheduler.max_outstanding_requests_per_tenant|max_queue_hierarchy_levels|querier_forget_delay\
         |grpc_client_config|use_scheduler_ring|scheduler_ring",
        not_needed("not needed; querier.max_concurrent limits running queries"),
    ),
    ("query_scheduler", NO_SUCH_SETTING),
    ("query_range.max_retries", not_needed("queries run in one process and are not retried")),
    ("query_range.parallelise_shardable_queries", not_needed("every query uses all cores")),
    (
        "query_range.results_cache|cache_|index_stats_results_cache|volume_results_cache|instant_metric_\
         |series_results_cache|label_results_cache|split_queries_by_interval",
        RESULT_CACHE,
    ),
    ("query_range", NO_SUCH_SETTING),
    ("index_gateway", INDEX_IN_BLOCKS),
    ("ingester_client", NOT_NEEDED),
    ("ingester.lifecycler", NOT_NEEDED),
    ("ingester.lifecycler.ring.kvstore.etcd|consul", STORE_OF_ONE_RING),
    ("ingester.chunk_encoding", not_needed("encodings are chosen automatically")),
    ("ingester.chunk_target_size", not_needed("set trefoil.flush_bytes for the size of blocks")),
    ("ingester.chunk_block_size", not_needed("pages have a fixed size")),
    ("ingester.flush_check_period", not_needed("data in memory is checked every second")),
    ("ingester.sync_period", not_needed("blocks contain many streams and need no synchronization")),
    ("ingester.concurrent_flushes", not_needed("a flush writes all streams of a tenant")),
    (
        "ingester.wal.enabled",
        not_needed("the write-ahead log is always on; set trefoil.wal_sync for its durability"),
    ),
    (
        "ingester.wal.checkpoint_duration",
        not_needed("the write-ahead log is truncated whenever a block is written"),
    ),
    ("ingester.wal.replay_memory_ceiling", not_needed("replay is limited by trefoil.head_memory")),
    ("ingester.chunk_retain_period", not_needed("blocks can be queried as soon as they are written")),
    ("ingester.autoforget_unhealthy", NOT_NEEDED),
    ("distributor.ring", NOT_NEEDED),
    ("distributor.ha_tracker.kvstore", NOT_NEEDED),
    ("compactor.compactor_ring|sharding_ring", NOT_NEEDED),
    ("compactor.working_directory", not_needed("compaction and retention need no working directory")),
    ("compactor.delete_request_store", not_needed("requests to delete lines are in the bucket")),
    ("compactor.delete_max_interval", not_needed("requests to delete lines need not be split")),
    (
        "compactor.retention_delete_worker_count",
        not_needed("retention deletes whole blocks and needs only one worker"),
    ),
    ("compactor.apply_retention_interval", not_needed("retention is applied every 10 minutes")),
    ("ruler.rule_path", not_needed("rules need no temporary files")),
    ("ruler.ring", NOT_NEEDED),
    ("ruler.enable_sharding", NOT_NEEDED),
    ("ruler.client", NOT_NEEDED),
    ("ruler.evaluation", not_needed("rules are evaluated in this process")),
    ("ruler.remote_write.config_refresh_period", NOT_NEEDED),
    ("ruler.remote_write.client", used_as("ruler.remote_write.clients.default")),
    ("global.evaluation_interval", used_as("ruler.evaluation_interval")),
    ("global.rule_query_offset", used_as("limits_config.ruler_evaluation_delay_duration")),
    ("ruler.wal", OWN_METRICS),
    ("ruler.wal_cleaner", OWN_METRICS),
    ("ruler.for_grace_period", ignored("restored alerts fire as soon as `for` has passed")),
    ("ruler.enable_alertmanager_v2", not_needed("alerts are always sent to version 2 of the API")),
    ("ruler.query_frontend|frontend_client", not_needed("rules are evaluated in this process")),
    ("ruler.alertmanager_client.tls_enabled", not_needed("the scheme of the Alertmanager's URL decides it")),
    ("ruler.alertmanager_client.tls_cipher_suites|tls_min_version", SAFE_TLS),
    (
        "ruler.alertmanager_client.tls_server_name",
        ignored("the certificate must have the host name in the URL"),
    ),
    ("ruler.alertmanager_client.oauth2|proxy_url", ignored("set it in alerting.alertmanagers")),
    ("alertmanager.alertmanager_client|cluster|sharding_ring", NOT_NEEDED),
    ("alertmanager.storage", CONFIGURATIONS_NOT_READ),
    ("runtime_config.azure|gcs|s3|swift", ignored("the runtime file is read from the local disk")),
    ("compactor.deletion_mode", used_as("limits_config.deletion_mode")),
    ("ruler.storage", RULES_IN_BUCKET),
    ("ruler.storage.alibabacloud|azure|bos|cos|gcs|s3|swift", RULES_NOT_READ),
    ("ruler_storage", RULES_IN_BUCKET),
    ("ruler_storage.azure|gcs|s3|swift|filesystem", RULES_NOT_READ),
    ("memberlist", NOT_NEEDED),
    ("memberlist.advertise_addr", not_needed("set common.instance_addr")),
    ("memberlist.advertise_port", not_needed("set common.ring.instance_port")),
    ("memberlist.tls_insecure_skip_verify", not_needed("nodes always verify each other")),
    ("common.ring", NOT_NEEDED),
    ("common.ring.kvstore", not_needed("nodes find each other by memberlist.join_members, or in one store")),
    ("common.ring.kvstore.etcd", RETRIES),
    ("common.ring.kvstore.etcd.tls_cipher_suites|tls_min_version", SAFE_TLS),
    ("common.ring.kvstore.consul", RETRIES),
    ("common.ring.instance_interface_names", ADDRESS),
    ("common.instance_interface_names", ADDRESS),
    ("common.compactor_address", NOT_NEEDED),
    ("querier.per_request_limits_enabled", NO_REQUEST_LIMITS),
    ("limits_config.discover_generic_fields", NO_GENERIC_FIELDS),
    ("bloom_build", not_needed("blocks contain filters that are always on")),
    ("bloom_gateway", not_needed("blocks contain filters that are always on")),
    ("storage_config.named_stores", KeyEffect::Used),
    ("storage_config.use_thanos_objstore", KeyEffect::Used),
    ("storage_config.object_store", KeyEffect::Used),
    ("storage_config.aws.s3", KeyEffect::Used),
    ("storage_config.aws.dynamodb", INDEX_IN_BLOCKS),
    ("storage_config.aws.backoff_config", RETRIES),
    ("storage_config.aws.signature_version", not_needed("requests are signed with version 4")),
    ("storage_config.aws.storage_class", PLAIN_OBJECTS),
    ("storage_config.azure.environment", KeyEffect::Used),
    ("storage_config.azure.use_managed_identity", MACHINE_IDENTITY),
    ("storage_config.azure.use_federated_token", MACHINE_IDENTITY),
    ("storage_config.azure.use_service_principal", not_needed("client_id and client_secret suffice")),
    ("common.storage.s3.backoff_config", RETRIES),
    ("common.storage.s3.signature_version", not_needed("requests are signed with version 4")),
    ("common.storage.s3.storage_class", PLAIN_OBJECTS),
    ("common.storage.azure.environment", KeyEffect::Used),
    ("common.storage.azure.use_managed_identity", MACHINE_IDENTITY),
    ("common.storage.azure.use_federated_token", MACHINE_IDENTITY),
    ("common.storage.azure.use_service_principal", not_needed("client_id and client_secret suffice")),
    ("common.storage.hedging", RETRIES),
    ("common.storage.object_store", KeyEffect::Used),
    ("common.storage.s3.s3", KeyEffect::Used),
    ("storage_config.tsdb_shipper", INDEX_IN_BLOCKS),
    ("storage_config.boltdb_shipper", INDEX_IN_BLOCKS),
    ("storage_config.index_queries_cache_config", INDEX_IN_BLOCKS),
    (
        "server.tls_cipher_suites",
        not_needed("only suites with authenticated encryption and forward secrecy are offered"),
    ),
    ("server.register_instrumentation", not_needed("/metrics is always there")),
    ("server.log_format", not_needed("the log has one format")),
    ("server.grpc_server_max_recv_msg_size", NOT_NEEDED),
    ("server.grpc_server_max_send_msg_size", NOT_NEEDED),
    ("server.grpc_server_max_concurrent_streams", NOT_NEEDED),
    (
        "limits_config.max_query_parallelism",
        not_needed("every query uses all cores; limits_config.max_query_memory limits its memory"),
    ),
    (
        "limits_config.tsdb_max_query_parallelism",
        not_needed("every query uses all cores; limits_config.max_query_memory limits its memory"),
    ),
    ("limits_config.tsdb_max_bytes_per_shard", not_needed("queries are not sharded")),
    ("limits_config.max_cache_freshness_per_query", RESULT_CACHE),
    ("limits_config.unordered_writes", not_needed("lines are accepted in any order")),
    ("limits_config.max_chunks_per_query", not_needed("Loki does not enforce it either")),
    (
        "limits_config.max_fetched_chunks_per_query|max_fetched_chunk_bytes_per_query\
         |max_estimated_fetched_chunks_per_query_multiplier",
        ignored(
            "there are no chunks; max_query_memory, max_fetched_series_per_query and query_timeout limit a query",
        ),
    ),
    (
        "limits_config.max_partial_query_length",
        ignored(
            "PromQL has no partial queries; max_total_query_length, max_query_memory and query_timeout limit a query",
        ),
    ),
    (
        "limits_config.label_names_and_values_results_max_size_bytes|active_series_results_max_size_bytes\
         |label_values_max_cardinality_label_names_per_request|cardinality_analysis_max_results",
        ignored("max_query_memory and query_timeout limit the analysis of cardinality"),
    ),
    (
        "limits_config.limited_queries",
        ignored(
            "the rate of single queries is not limited; tenants take turns in the slots of querier.max_concurrent",
        ),
    ),
    (
        "limits_config.request_rate|request_burst_size",
        ignored(
            "pushes are not counted; ingestion_rate limits their samples, and distributor.max_inflight_bytes their memory",
        ),
    ),
    // Prometheus flags that have no key are listed under their own names.
    ("--web.cors", ignored("of these flags, only --web.cors.origin has an effect")),
    (
        "--storage.remote.read-sample-limit|read-concurrent-limit",
        ignored(
            "limits_config.max_query_memory, limits_config.query_timeout and querier.max_concurrent limit remote read",
        ),
    ),
    ("limits_config.max_metadata_cache_freshness", RESULT_CACHE),
    ("limits_config.max_stats_cache_freshness", RESULT_CACHE),
    ("limits_config.tsdb_", not_needed("queries are not sharded")),
    ("limits_config.split_", not_needed("limits_config.split_queries_by_interval applies to all queries")),
    (
        "limits_config.recent_metadata_query_window",
        not_needed("limits_config.split_queries_by_interval applies to all queries"),
    ),
    ("limits_config.max_queriers_per_tenant", NOT_NEEDED),
    ("limits_config.max_query_capacity", NOT_NEEDED),
    ("limits_config.use_owned_stream_count", NOT_NEEDED),
    ("limits_config.ingestion_partitions_tenant_shard_size", NOT_NEEDED),
    ("limits_config.shard_streams", not_needed("a stream can use the whole server")),
    ("limits_config.index_gateway_", INDEX_IN_BLOCKS),
    ("limits_config.query_ready_index_num_days", INDEX_IN_BLOCKS),
    ("limits_config.bloom_", not_needed("blocks contain filters that are always on")),
    ("limits_config.dataobj_", not_needed("blocks have columns")),
    ("limits_config.metric_aggregation_enabled", not_needed("volumes are counted from the lines themselves")),
    ("limits_config.pattern_", not_needed("patterns are found with fixed settings")),
    ("limits_config.alertmanager_max_|alertmanager_receivers_firewall_|ruler_max_|ruler_min_", UNKNOWN_LIMIT),
    (
        "limits_config.alertmanager_max_silences_size_bytes",
        used_as("limits_config.alertmanager_max_silence_size_bytes"),
    ),
    (
        "limits_config.alertmanager_max_grafana_config_size_bytes|alertmanager_max_grafana_state_size_bytes",
        not_needed("tenants cannot store the configuration or state of Grafana's Alertmanager"),
    ),
    (
        "limits_config.alertmanager_notify_hook_url|alertmanager_notify_hook_receivers|alertmanager_notify_hook_timeout",
        ignored("no hook is called before a notification"),
    ),
    ("limits_config.ruler_query_offset", used_as("limits_config.ruler_evaluation_delay_duration")),
    (
        "limits_config.ruler_tenant_shard_size",
        not_needed("the groups of each tenant are spread over all rulers"),
    ),
    ("limits_config.ruler_enable_wal_replay", OWN_METRICS),
    (
        "limits_config.ruler_evaluation_consistency_max_delay",
        not_needed("data can be queried as soon as its push is acknowledged"),
    ),
    (
        "limits_config.ruler_sync_rules_on_changes_enabled",
        not_needed("the node that changes a rule loads it at once, and others within seconds"),
    ),
    (
        "limits_config.ruler_max_independent_rule_evaluation_concurrency_per_tenant",
        ignored("ruler.max_concurrent_evals limits the evaluations of all tenants together"),
    ),
    (
        "limits_config.ruler_external_labels|ruler_external_url|ruler_alert_generator_url_template",
        ignored("the alerts of all tenants have ruler.external_labels and links to ruler.external_url"),
    ),
    (
        "limits_config.ruler_remote_evaluation_timeout|ruler_remote_evaluation_max_response_size",
        not_needed("rules are evaluated in this process"),
    ),
    ("limits_config.ruler_remote_write_", ONE_REMOTE_WRITE),
    (
        "limits_config.ruler_remote_write_disabled|ruler_remote_write_relabel_configs",
        refused(
            "the clients of ruler.remote_write would get all results of the tenant; drop them there by write_relabel_configs, and \
             remove the key",
        ),
    ),
    (
        "limits_config.disabled_rule_groups",
        refused(
            "the groups would be evaluated; delete them or set ruler.disabled_tenants, and remove the key",
        ),
    ),
    (
        "limits_config.ruler_alertmanager_client_config.tls_enabled",
        not_needed("the scheme of the Alertmanager's URL decides it"),
    ),
    ("limits_config.ruler_alertmanager_config|ruler_alertmanager_client_config", NO_ALERTMANAGERS_BY_TENANT),
    ("limits_config.per_tenant_override_config", used_as("runtime_config.file")),
    ("limits_config.per_tenant_override_period", used_as("runtime_config.period")),
    (
        "limits_config.cost_attribution_labels|cost_attribution_labels_structured|additional_cost_attribution_trackers",
        ignored("usage is reported by service and by the one label in limits_config.usage_team_label"),
    ),
    (
        "limits_config.blocked_requests",
        refused("requests are not blocked by path; let a proxy do it, and remove the key"),
    ),
    ("limits_config.max_global_exemplars_per_user", not_needed("exemplars are stored with their samples")),
    ("limits_config.out_of_order_time_window", not_needed("samples are accepted in any order")),
    ("distributor.receivers.otlp.protocols.grpc.tls", NO_TLS),
    ("distributor.receivers.otlp.protocols.http.tls", NO_TLS),
    ("distributor.receivers.jaeger.protocols.grpc.tls", NO_TLS),
    ("distributor.receivers.jaeger.protocols.thrift_http.tls", NO_TLS),
    ("distributor.receivers.zipkin.tls", NO_TLS),
    ("distributor.receivers.otlp.protocols.http.cors.allowed_origins", ORIGINS),
    ("distributor.receivers.jaeger.protocols.thrift_http.cors.allowed_origins", ORIGINS),
    ("distributor.receivers.zipkin.cors.allowed_origins", ORIGINS),
    (
        "distributor.receivers.otlp.protocols.grpc.keepalive|max_concurrent_streams|max_recv_msg_size_mib|read_buffer_size",
        GRPC,
    ),
    ("distributor.receivers.zipkin.parse_string_tags", ignored("tags of Zipkin stay texts")),
    ("distributor.receivers", ignored("spans are received in the formats of OTLP, Jaeger and Zipkin")),
    ("server.http_tls_config", UNKNOWN_TLS),
    ("server.grpc_tls_config", UNKNOWN_TLS),
    (
        "server.proxy_protocol_enabled",
        refused(
            "the protocol is not supported, so no request of the load balancer would be understood; switch it off on both sides",
        ),
    ),
    ("limits_config.s3_sse_type", SSE_BY_TENANT),
    ("limits_config.s3_sse_kms_key_id", SSE_BY_TENANT),
    ("limits_config.s3_sse_kms_encryption_context", SSE_BY_TENANT),
    ("common.compactor_grpc_address|persist_tokens|scratch_path", NOT_NEEDED),
    ("common.storage.congestion_control", RETRIES),
    ("common.storage.alibabacloud|bos|cos|swift", OTHER_STORE),
    ("storage_config.alibabacloud|bigtable|bos|cassandra|cos|swift", OTHER_STORE),
    ("storage_config.hedging|congestion_control|max_parallel_get_chunk", RETRIES),
    ("storage_config.bloom_shipper|index_cache_validity", INDEX_IN_BLOCKS),
    (
        "compactor.horizontal_scaling_mode|jobs_config|worker_config|deletion_marker_object_store_prefix",
        NOT_NEEDED,
    ),
    (
        "compactor.max_compaction_parallelism|upload_parallelism|retention_backoff_config|retention_table_timeout\
         |delete_batch_size",
        FIXED,
    ),
    (
        "compactor.skip_latest_n_tables|tables_to_compact|delete_request_store_db_type|delete_request_store_key_prefix\
         |backup_delete_request_store_db_type",
        not_needed("there are no tables"),
    ),
    ("distributor.default_policy_stream_mappings", used_as("limits_config.default_policy_stream_mappings")),
    ("distributor.otlp_config", ignored("set limits_config.otlp_config")),
    (
        "distributor.circuit_breaker|dataobj_tee|ingest_limits_dry_run_enabled|ingest_limits_enabled|ingester_writes_enabled\
         |kafka_writes_enabled|otlp_attribute_logging|push_worker_count|rate_store|write_failures_logging",
        NOT_NEEDED,
    ),
    (
        "ingester.delegate_stream_limits_enabled|flush_op_backoff|flush_op_timeout|index_shards|kafka_ingestion\
         |max_dropped_streams|max_returned_stream_errors|owned_streams_check_interval|query_store_max_look_back_period\
         |shutdown_marker_path|sync_min_utilization",
        NOT_NEEDED,
    ),
    ("ingester.wal.disk_full_threshold", not_needed("pushes get 503 as soon as the disk is full")),
    (
        "limits_config.debug_engine_streams|debug_engine_tasks|engine_results_cache_time_bucket_interval|min_sharding_lookback\
         |simulated_push_latency",
        FIXED,
    ),
    (
        "pattern_ingester.client_config|concurrent_flushes|connection_timeout|flush_check_period|lifecycler\
         |max_allowed_line_length|max_chunk_age|max_clusters|max_eviction_ratio|metric_aggregation|pattern_persistence\
         |pattern_sample_interval|retain_for|tee_config|volume_threshold",
        FIXED,
    ),
    (
        "querier.engine.timeout",
        ignored("Loki no longer has it either; limits_config.query_timeout limits a query"),
    ),
    (
        "querier.engine.max_look_back_period",
        not_needed("it applies to instant log queries, which are rejected"),
    ),
    (
        "querier.engine.max_count_min_sketch_heap_size",
        ignored("approx_topk is exact; limits_config.max_query_memory limits its memory"),
    ),
    (
        "querier.engine|extra_query_delay|query_ingester_only|query_ingesters_within|query_partition_ingesters|query_store_only",
        not_needed("all blocks and recent data are queried"),
    ),
    ("ruler.datasource_uid|disable_rule_group_label|query_stats_enabled", OWN_METRICS),
    ("ruler.flush_period|ruler_client|search_pending_for|sharding_algo|sharding_strategy", NOT_NEEDED),
    (
        "runtime_config.http_client_cluster_validation|http_client_disable_keep_alives|http_client_timeout",
        FIXED,
    ),
    (
        "server.grpc_collect_max_streams_by_conn|grpc_listen_conn_limit|grpc_listen_network|grpc_server_keepalive_time\
         |grpc_server_keepalive_timeout|grpc_server_max_connection_age|grpc_server_max_connection_age_grace\
         |grpc_server_max_connection_idle|grpc_server_min_time_between_pings|grpc_server_num_workers\
         |grpc_server_ping_without_stream_allowed|grpc_server_read_buffer_size|grpc_server_recv_buffer_pools_enabled\
         |grpc_server_stats_tracking_enabled|grpc_server_write_buffer_size",
        GRPC,
    ),
    (
        "server.http_log_closed_connections_without_response_enabled|log_request_at_info_level_enabled\
         |log_request_exclude_headers_list|log_request_headers|log_source_ips_enabled|log_source_ips_full|log_source_ips_header\
         |log_source_ips_regex|report_grpc_codes_in_instrumentation_label_enabled|trace_request_exclude_headers_list\
         |trace_request_headers|create_new_traces",
        OWN_LOG,
    ),
    ("server.cluster_validation|http_listen_network|http_server_read_header_timeout", FIXED),
    // A prefix, because a rejected key that is named in full in this section would count as protective.
    ("trefoil.boards_", refused("the key was renamed; write `trefoil.dashboards_directory`")),
    (
        "reports.boards",
        refused("the key was renamed; write `reports.dashboards`, with `dashboard` in its items"),
    ),
];

/// Adds the retention of the table manager, which older files have, unless there is a newer setting.
pub fn complete(original: &Value, file: &mut Value) {
    let period = tree::at(original, "table_manager.retention_period");
    let is_enabled = tree::is_true(original, "table_manager.retention_deletes_enabled");
    if let (true, Some(period), None) = (is_enabled, period, tree::at(file, RETENTION_PERIOD)) {
        tree::set(file, RETENTION_PERIOD, period.clone());
        set_default(file, "compactor.retention_enabled", true.into());
    }
}

const RETENTION_PERIOD: &str = "limits_config.retention_period";
