//! Exposes this server's metrics under the names that Prometheus, Loki, Mimir and Tempo use, so that their bundled alerts and dashboards
//! work. docs/guide/operate/monitoring.md lists the replacements for their other metrics.

use base::metrics::Twin;

/// Creates a twin without labels: the metric `name`, which mirrors the metric `of`.
const fn of(name: &'static str, of: &'static str) -> Twin {
    Twin { name, of, labels: &[], only: None, is_largest: false }
}

const fn with(labels: &'static [(&'static str, &'static str)], twin: Twin) -> Twin {
    Twin { labels, ..twin }
}

/// Counts only the store of `signal`.
const fn in_store(signal: &'static str, twin: Twin) -> Twin {
    Twin { only: Some(("signal", signal)), ..twin }
}

const fn largest(twin: Twin) -> Twin {
    Twin { is_largest: true, ..twin }
}

const GROUP: &[(&str, &str)] = &[("rule_group", "rule_group")];
const GROUP_OF_USER: &[(&str, &str)] = &[("user", "user"), ("rule_group", "rule_group")];
const BUILD: &[(&str, &str)] =
    &[("version", "version"), ("revision", "revision"), ("branch", "branch"), ("goversion", "goversion")];
const ALERTMANAGER: &[(&str, &str)] = &[("alertmanager", "alertmanager")];
const MEMBER: &[(&str, &str)] = &[("name", "name"), ("state", "state")];

/// All twin metrics. An entry starts from `of(twin, source)`. `with` sets its labels, `in_store` restricts
/// the source to one signal, and `largest` takes the maximum of the source series instead of their sum.
pub const TWINS: &[Twin] = &[
    with(BUILD, largest(of("prometheus_build_info", "cortex_build_info"))),
    // Rules.
    with(GROUP, of("prometheus_rule_evaluations_total", "cortex_prometheus_rule_evaluations_total")),
    with(
        GROUP,
        of("prometheus_rule_evaluation_failures_total", "cortex_prometheus_rule_evaluation_failures_total"),
    ),
    with(
        GROUP,
        of(
            "prometheus_rule_group_iterations_missed_total",
            "cortex_prometheus_rule_group_iterations_missed_total",
        ),
    ),
    with(GROUP, of("prometheus_rule_group_rules", "cortex_prometheus_rule_group_rules")),
    with(
        GROUP,
        largest(of(
            "prometheus_rule_group_last_duration_seconds",
            "cortex_prometheus_rule_group_last_duration_seconds",
        )),
    ),
    with(
        GROUP,
        largest(of(
            "prometheus_rule_group_last_evaluation_timestamp_seconds",
            "cortex_prometheus_rule_group_last_evaluation_timestamp_seconds",
        )),
    ),
    with(GROUP_OF_USER, of("loki_prometheus_rule_group_rules", "cortex_prometheus_rule_group_rules")),
    // Alerts only test whether there are any metadata entries. Every target has some, so the number of targets is used instead.
    with(
        &[("scrape_job", "scrape_job")],
        of("prometheus_target_metadata_cache_entries", "prometheus_target_scrape_pool_targets"),
    ),
    // Alerts for other Alertmanagers.
    of(
        "prometheus_notifications_alertmanagers_discovered",
        "cortex_prometheus_notifications_alertmanagers_discovered",
    ),
    of("prometheus_notifications_queue_length", "cortex_prometheus_notifications_queue_length"),
    of("prometheus_notifications_queue_capacity", "cortex_prometheus_notifications_queue_capacity"),
    with(
        ALERTMANAGER,
        of("prometheus_notifications_sent_total", "cortex_prometheus_notifications_sent_total"),
    ),
    with(
        ALERTMANAGER,
        of("prometheus_notifications_errors_total", "cortex_prometheus_notifications_errors_total"),
    ),
    of("prometheus_notifications_dropped_total", "cortex_prometheus_notifications_dropped_total"),
    // Stores.
    in_store("metrics", of("prometheus_tsdb_head_samples_appended_total", "trefoil_store_rows_total")),
    in_store("metrics", of("prometheus_tsdb_head_series", "trefoil_store_streams")),
    in_store("metrics", of("prometheus_tsdb_head_chunks", "trefoil_store_runs")),
    in_store("metrics", of("prometheus_tsdb_compactions_total", "trefoil_store_compactions_total")),
    in_store(
        "metrics",
        of("prometheus_tsdb_compactions_failed_total", "trefoil_store_compaction_failures_total"),
    ),
    in_store("traces", of("tempodb_compaction_errors_total", "trefoil_store_compaction_failures_total")),
    in_store("traces", of("tempodb_blocklist_length", "trefoil_store_blocks")),
    // Limits of tenants.
    of("cortex_runtime_config_last_reload_successful", "loki_runtime_config_last_reload_successful"),
    of("tempo_runtime_config_last_reload_successful", "loki_runtime_config_last_reload_successful"),
    // Members of a cluster.
    with(MEMBER, of("cortex_ring_members", "loki_ring_members")),
    with(MEMBER, of("tempo_ring_members", "loki_ring_members")),
    of("cortex_memberlist_client_cluster_members_count", "loki_memberlist_client_cluster_members_count"),
    of("tempo_memberlist_client_cluster_members_count", "loki_memberlist_client_cluster_members_count"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_name_stands_once() {
        let names: BTreeSet<_> = TWINS.iter().map(|twin| twin.name).collect();
        assert_eq!(names.len(), TWINS.len());
    }
}
