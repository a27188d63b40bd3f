//! Keys of Grafana Mimir.

use super::stored_objects::{CONFIGURATIONS_NOT_READ, warn_for_mimir};
use super::{FIXED_QUEUE, NO_SUCH_SETTING, STORE_OF_ONE_RING, keep_backend, replace_effect};
use crate::effect::{KeyEffect, ignored, not_needed, refused, used_as};
use crate::tree::{self, set_default};
use crate::walk::{Table, Translation};
use serde_json::Value;

const NOT_NEEDED: KeyEffect = not_needed("Trefoil's nodes do not need it");
const IN_BLOCKS: KeyEffect =
    not_needed("blocks contain their index, and parts of them are cached by themselves");
const HTTP_CLIENT: KeyEffect = not_needed("connections to the store have fixed limits");
const UNSUPPORTED_STORE: KeyEffect = refused("the store is not supported; use s3, azure, gcs or filesystem");

const NO_EXPORTER: &str =
    "the metrics of the overrides-exporter (cortex_limits_overrides and cortex_limits_defaults) do not exist";

/// Cortex uses this name for the limit on PromQL ranges, but it is read as Loki's limit of the same name.
const MAX_QUERY_LENGTH: (&str, KeyEffect) =
    ("limits_config.max_query_length", ignored("it limits only LogQL; max_total_query_length limits PromQL"));

/// The effect of each key. A store can be configured in `common.storage` or in `blocks_storage`, so its keys
/// are listed for both.
pub const KEYS: &Table<'_> = &[
    ("target", used_as("target")),
    ("multitenancy_enabled", used_as("auth_enabled")),
    ("no_auth_tenant", ignored("without tenants, data belongs to the tenant `fake`")),
    ("tenant_federation.enabled", used_as("querier.multi_tenant_queries_enabled")),
    ("tenant_federation.max_concurrent", NOT_NEEDED),
    ("tenant_federation", NO_SUCH_SETTING),
    ("shutdown_delay", used_as("shutdown_delay")),
    ("server", used_as("server")),
    ("runtime_config", used_as("runtime_config")),
    ("common.storage.backend", KeyEffect::Used),
    ("common.storage.s3", used_as("common.storage.s3")),
    ("common.storage.s3.bucket_name", used_as("common.storage.s3.bucketnames")),
    ("common.storage.s3.bucket_lookup_type", KeyEffect::Used),
    ("common.storage.s3.http", HTTP_CLIENT),
    (
        "common.storage.s3.http.insecure_skip_verify",
        used_as("common.storage.s3.http_config.insecure_skip_verify"),
    ),
    ("common.storage.s3.http.tls_ca_path", used_as("common.storage.s3.http_config.ca_file")),
    ("common.storage.gcs", used_as("common.storage.gcs")),
    ("common.storage.azure", used_as("common.storage.azure")),
    ("common.storage.gcs.http", HTTP_CLIENT),
    ("common.storage.azure.http", HTTP_CLIENT),
    ("common.storage.filesystem.dir", used_as("common.storage.filesystem.chunks_directory")),
    ("common.storage.swift", UNSUPPORTED_STORE),
    ("blocks_storage.backend", KeyEffect::Used),
    ("blocks_storage.storage_prefix", used_as("common.storage.object_store.storage_prefix")),
    ("blocks_storage.s3", used_as("common.storage.s3")),
    ("blocks_storage.s3.bucket_name", used_as("common.storage.s3.bucketnames")),
    ("blocks_storage.s3.bucket_lookup_type", KeyEffect::Used),
    ("blocks_storage.s3.http", HTTP_CLIENT),
    (
        "blocks_storage.s3.http.insecure_skip_verify",
        used_as("common.storage.s3.http_config.insecure_skip_verify"),
    ),
    ("blocks_storage.s3.http.tls_ca_path", used_as("common.storage.s3.http_config.ca_file")),
    ("blocks_storage.gcs", used_as("common.storage.gcs")),
    ("blocks_storage.azure", used_as("common.storage.azure")),
    ("blocks_storage.gcs.http", HTTP_CLIENT),
    ("blocks_storage.azure.http", HTTP_CLIENT),
    ("blocks_storage.filesystem.dir", used_as("common.storage.filesystem.chunks_directory")),
    ("blocks_storage.swift", UNSUPPORTED_STORE),
    ("blocks_storage.tsdb.dir", used_as("common.path_prefix")),
    (
        "blocks_storage.tsdb.block_ranges_period|retention_period|ship_|head_|wal_|stripe_size|flush_blocks_on_shutdown\
         |close_idle_tsdb_timeout|memory_snapshot_on_shutdown|series_hash_cache_|block_postings_|early_head_|timely_head_\
         |out_of_order_",
        not_needed("set trefoil.flush_bytes and ingester.max_chunk_age for the size of blocks"),
    ),
    ("blocks_storage.tsdb", NO_SUCH_SETTING),
    ("blocks_storage.bucket_store", IN_BLOCKS),
    ("limits", used_as("limits_config")),
    // Loki's limit of this name is about log streams.
    ("limits.max_label_names_per_series", used_as("limits_config.max_label_names_per_metric_series")),
    ("limits.max_estimated_memory_consumption_per_query", used_as("limits_config.max_query_memory")),
    ("compactor.compaction_interval", used_as("compactor.compaction_interval")),
    ("compactor.deletion_delay", used_as("compactor.retention_delete_delay")),
    (
        "compactor.enabled_tenants|disabled_tenants",
        refused(
            "the metrics of all tenants are deleted after their retention period; set compactor_blocks_retention_period to 0 for \
             those that keep theirs, and remove the key",
        ),
    ),
    (
        "compactor.data_dir|sharding_ring|block_ranges|block_sync_concurrency|meta_sync_concurrency|compaction_|cleanup_\
         |tenant_cleanup_delay|first_level_|max_compaction_time|max_opening_|max_closing_|symbols_flushers_concurrency",
        not_needed("small blocks are compacted automatically"),
    ),
    ("compactor", NO_SUCH_SETTING),
    ("distributor.max_recv_msg_size", used_as("distributor.max_recv_msg_size")),
    ("distributor.ha_tracker.enable_ha_tracker", used_as("distributor.ha_tracker.enable_ha_tracker")),
    (
        "distributor.ha_tracker.ha_tracker_update_timeout",
        used_as("distributor.ha_tracker.ha_tracker_update_timeout"),
    ),
    (
        "distributor.ha_tracker.ha_tracker_failover_timeout",
        used_as("distributor.ha_tracker.ha_tracker_failover_timeout"),
    ),
    (
        "distributor.ha_tracker",
        not_needed("the elected replicas are stored in the bucket, which all nodes share"),
    ),
    (
        "distributor.ring|pool|remote_timeout|reusable_ingester_push_workers|write_requests_buffer_pooling_enabled",
        NOT_NEEDED,
    ),
    ("distributor", NO_SUCH_SETTING),
    ("querier.max_concurrent", used_as("querier.max_concurrent")),
    ("querier.lookback_delta", used_as("querier.lookback_delta")),
    ("querier.timeout", used_as("limits_config.query_timeout")),
    ("querier.max_samples", used_as("limits_config.max_query_samples")),
    (
        "querier.query_store_after|query_ingesters_within|store_gateway_client|shuffle_sharding_|prefer_streaming_\
         |streaming_chunks_|minimize_ingester_|query_engine|enable_query_engine_fallback",
        not_needed("all blocks and recent samples are queried"),
    ),
    ("querier", NO_SUCH_SETTING),
    (
        "ingester.ring|partition_ring|metadata_retain_period|rate_update_period|tsdb_config_update_period",
        NOT_NEEDED,
    ),
    ("ingester.ring.kvstore.etcd|consul", STORE_OF_ONE_RING),
    ("ingester", NO_SUCH_SETTING),
    ("ingester_client.grpc_client_config", NOT_NEEDED),
    ("ingester_client", NO_SUCH_SETTING),
    ("store_gateway.sharding_ring|dynamic_replication", NOT_NEEDED),
    ("store_gateway", NO_SUCH_SETTING),
    ("frontend.cache_results", used_as("query_range.cache_results")),
    (
        "frontend.scheduler_|grpc_client_config|instance_|address|port|results_cache|cache_|max_retries\
         |parallelize_shardable_queries|query_sharding_|split_queries_by_interval|query_stats_enabled\
         |query_result_response_format",
        NOT_NEEDED,
    ),
    ("frontend", NO_SUCH_SETTING),
    ("frontend_worker", NOT_NEEDED),
    ("query_scheduler.max_outstanding_requests_per_tenant", FIXED_QUEUE),
    (
        "query_scheduler.ring|grpc_client_config|service_discovery_mode|querier_forget_delay|max_used_instances",
        NOT_NEEDED,
    ),
    ("query_scheduler", NO_SUCH_SETTING),
    ("ingest_storage", ignored("data is ingested directly, not through Kafka")),
    ("memberlist", used_as("memberlist")),
    ("overrides_exporter", ignored(NO_EXPORTER)),
    ("api", ignored("paths are fixed; server.http_path_prefix adds a prefix to all of them")),
    ("activity_tracker", not_needed("the log names running queries")),
    ("vault", ignored("certificates are read from files, not from Vault")),
    ("usage_stats", not_needed("Trefoil sends no usage statistics")),
    ("ruler.rule_evaluation_write_enabled", KeyEffect::Used),
    ("ruler", used_as("ruler")),
    ("ruler_storage", used_as("ruler_storage")),
    ("alertmanager", used_as("alertmanager")),
    ("alertmanager.data_dir", not_needed("silences are in the bucket, and sent notifications in the logs")),
    ("alertmanager.sharding_ring", NOT_NEEDED),
    ("alertmanager.alertmanager_client", NOT_NEEDED),
    ("alertmanager.peer_timeout", NOT_NEEDED),
    (
        "alertmanager_storage.local",
        ignored("files of tenants are not read; use alertmanager.fallback_config_file, or upload them again"),
    ),
    ("alertmanager_storage", CONFIGURATIONS_NOT_READ),
];

const EXPORTER_TARGET: &str = "target overrides-exporter";

fn has_exporter(target: &str) -> bool {
    target.split(',').any(|name| name.trim() == "overrides-exporter")
}

/// Returns the warning about a component in `target` that is accepted but does nothing.
pub fn target_warning(target: &str) -> Option<String> {
    has_exporter(target).then(|| format!("{EXPORTER_TARGET}: {NO_EXPORTER}"))
}

/// Translates the keys whose meaning depends on others.
pub fn complete(original: &Value, translation: &mut Translation) {
    let Translation { file, effects } = translation;
    let text = |path: &str| tree::text(original, path);
    warn_for_mimir(original, effects);
    replace_effect(effects, MAX_QUERY_LENGTH);
    if text("target").is_some_and(has_exporter) {
        effects.push((EXPORTER_TARGET.to_owned(), ignored(NO_EXPORTER)));
    }
    let lookup = ["blocks_storage.s3.bucket_lookup_type", "common.storage.s3.bucket_lookup_type"];
    match lookup.into_iter().find_map(text) {
        Some("path") => tree::set(file, "common.storage.s3.s3forcepathstyle", true.into()),
        Some("virtual-hosted") => tree::set(file, "common.storage.s3.s3forcepathstyle", false.into()),
        _ => {}
    }
    let backend = text("blocks_storage.backend").or_else(|| text("common.storage.backend"));
    keep_backend(file, backend.unwrap_or("filesystem"));
    if backend != text("common.storage.backend")
        && let Some((_, effect)) = effects.iter_mut().find(|(key, _)| key == "common.storage.backend")
    {
        *effect = not_needed("blocks_storage.backend chooses the store");
    }
    // A file that spells out all defaults has a section for each kind of store, so an unsupported store is
    // rejected only if no other backend is chosen.
    for (key, effect) in effects.iter_mut().filter(|(_, effect)| *effect == UNSUPPORTED_STORE) {
        if backend.is_some_and(|backend| !key.ends_with(backend)) {
            *effect = not_needed("another backend is chosen");
        }
    }
    if original.get("alertmanager").is_some() {
        set_default(file, "alertmanager.enable_api", true.into());
    }
    // There is no point in evaluating recording rules if their results are not written.
    if tree::at(original, "ruler.rule_evaluation_write_enabled") == Some(&false.into()) {
        tree::set(file, "limits_config.ruler_recording_rules_evaluation_enabled", false.into());
    }
    if tree::at(original, "limits.compactor_blocks_retention_period").is_some() {
        set_default(file, "compactor.retention_enabled", true.into());
    }
}
