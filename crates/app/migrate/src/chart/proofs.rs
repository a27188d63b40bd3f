//! No table calls a key about retention, storage, rules, access or masks "not needed" unless a test shows that Trefoil does without it.

use super::{stacks, tables};
use crate::effect::KeyEffect;
use crate::product::{self, Product};
use crate::protective::is_protective;
use std::collections::BTreeSet;

/// Parts of the names of such keys, beside the protective ones.
const WORDS: [&str; 8] = ["retention", "delet", "storage", "bucket", "rule", "mask", "redact", "identity"];

/// Names of keys, and the file and name of the test of what Trefoil does instead.
const PROOFS: &[(&str, &str, &str)] = &[
    (
        "apply_retention_interval compacted_block_retention deletion_marker_object_store_prefix empty_tenant_deletion_ \
         retention_backoff_config retention_concurrency retention_delete_worker_count retention_table_timeout",
        "engine/store/src/store/tests/requests.rs",
        "retention_removes_a_block_first_and_its_object_later",
    ),
    (
        "backup_delete_request_store_db_type delete_batch_size delete_max_interval delete_request_store \
         delete_request_store_db_type delete_request_store_key_prefix",
        "engine/deletion/src/deletes/hidden/tests.rs",
        "the_first_query_after_a_pause_or_a_restart_in_an_outage_knows_the_requests",
    ),
    (
        "bucket_store retention_period traces_query_storage traces_storage",
        "engine/store/src/store/tests/signals.rs",
        "each_signal_returns_its_own_rows_after_flush_and_restart",
    ),
    (
        "rule_path ruler_client ruler_sync_rules_on_changes_enabled ruler_tenant_shard_size",
        "alerting/rules/src/store/tests.rs",
        "groups_are_shared_by_all_servers",
    ),
    (
        "ruler ruler_storage storage",
        "app/migrate/src/server/tests.rs",
        "rules_and_configurations_that_another_product_has_stored_get_a_warning",
    ),
    (
        "ruler_enable_wal_replay ruler_evaluation_consistency_max_delay ruler_remote_evaluation_max_response_size \
         ruler_remote_evaluation_timeout",
        "alerting/rules/src/evaluator/tests.rs",
        "alerts_are_recorded_and_sent",
    ),
    (
        "inhibit_rules",
        "alerting/alertmanager/src/tenant/tests.rs",
        "alerts_inhibit_only_those_with_equal_labels",
    ),
    (
        "tail_tls_config tls_insecure_skip_verify",
        "engine/cluster/src/rpc/tests.rs",
        "only_nodes_with_a_certificate_are_answered",
    ),
    (
        "tls_enabled",
        "core/connect/src/tls/tests.rs",
        "a_certificate_that_signs_itself_is_trusted_where_it_is_named",
    ),
    ("tls_cipher_suites", "collect/probe/src/tests.rs", "a_server_with_old_tls_is_explained"),
    (
        "use_federated_token use_managed_identity",
        "engine/bucket/src/backend/azure/tests.rs",
        "credentials_are_recognised",
    ),
];

/// Keys that only have such a word, or limit something that Trefoil lacks.
const UNRELATED: &str = "disable_rule_group_label engine_results_cache_time_bucket_interval override_ring_key \
         grpc_server_ping_without_stream_allowed max_allowed_line_length alertmanager_max_grafana_config_size_bytes \
         alertmanager_max_grafana_state_size_bytes";

#[test]
fn each_sensitive_key_that_is_not_needed_has_a_test() {
    let of_charts =
        [tables::COMMON, tables::LOKI_STACK, tables::POD, stacks::PROMETHEUS_STACK, stacks::K8S_MONITORING]
            .concat();
    let rows =
        [Product::ALL.map(Product::table).concat(), product::other_keys().to_vec(), of_charts].concat();
    let names: BTreeSet<_> = rows
        .iter()
        .filter(|(_, effect)| matches!(effect, KeyEffect::NotNeeded(_)))
        .flat_map(|(entry, _)| entry.rsplit('.').next().unwrap().split('|'))
        .filter(|name| is_protective(name) || WORDS.iter().any(|word| name.to_lowercase().contains(word)))
        .collect();
    assert_eq!(
        names,
        PROOFS
            .iter()
            .flat_map(|(names, ..)| names.split_whitespace())
            .chain(UNRELATED.split_whitespace())
            .collect()
    );
    for (_, file, test) in PROOFS {
        let text = std::fs::read_to_string(format!("../../{file}")).unwrap();
        assert!(text.contains(&format!("fn {test}(")), "{file} has no test {test}");
    }
}
