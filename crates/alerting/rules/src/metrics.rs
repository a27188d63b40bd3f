//! Metrics about the evaluation of groups, under the names of Mimir's ruler and, where dashboards need them, of Loki's.

use crate::group::GroupKey;
use crate::shares::TenantShare;
use base::metrics::{Counter, Gauge, Metric, Registry};
use model::Tenant;
use std::sync::Arc;

/// Longest value of the label `rule_group`.
const LABEL_BYTES_MAX: usize = 1024;

static TRUNCATED: Metric = Metric::counter(
    "trefoil_rule_alerts_truncated_total",
    "Alerts whose annotations were truncated, counted at each evaluation.",
    &["user"],
);

static EVALUATIONS: Metric = Metric::counter(
    "cortex_prometheus_rule_evaluations_total",
    "Evaluations of rules.",
    &["user", "rule_group"],
);
static LOKI_EVALUATIONS: Metric = Metric::counter(
    "loki_prometheus_rule_evaluations_total",
    "Evaluations of rules.",
    &["user", "rule_group"],
);
static FAILURES: Metric = Metric::counter(
    "cortex_prometheus_rule_evaluation_failures_total",
    "Evaluations of rules that failed.",
    &["user", "rule_group"],
);
static LOKI_FAILURES: Metric = Metric::counter(
    "loki_prometheus_rule_evaluation_failures_total",
    "Evaluations of rules that failed.",
    &["user", "rule_group"],
);
static MISSED: Metric = Metric::counter(
    "cortex_prometheus_rule_group_iterations_missed_total",
    "Evaluations of groups that did not take place in time.",
    &["user", "rule_group"],
);
static LOKI_MISSED: Metric = Metric::counter(
    "loki_prometheus_rule_group_iterations_missed_total",
    "Evaluations of groups that did not take place in time.",
    &["user", "rule_group"],
);
static RULES: Metric =
    Metric::gauge("cortex_prometheus_rule_group_rules", "Rules in the group.", &["user", "rule_group"]);
static LAST_EVALUATION: Metric = Metric::gauge(
    "cortex_prometheus_rule_group_last_evaluation_timestamp_seconds",
    "Time of the newest evaluation, in Unix seconds.",
    &["user", "rule_group"],
);
static LAST_DURATION: Metric = Metric::gauge(
    "cortex_prometheus_rule_group_last_duration_seconds",
    "Duration of the newest evaluation.",
    &["user", "rule_group"],
);
static FROZEN: Metric = Metric::gauge(
    "trefoil_rule_group_frozen_rules",
    "Rules in the group that change no alert and record nothing, because data that they read may be missing.",
    &["user", "rule_group"],
);

/// All metrics with the label `rule_group`.
static OF_GROUP: [&Metric; 10] = [
    &EVALUATIONS,
    &LOKI_EVALUATIONS,
    &FAILURES,
    &LOKI_FAILURES,
    &MISSED,
    &LOKI_MISSED,
    &RULES,
    &LAST_EVALUATION,
    &LAST_DURATION,
    &FROZEN,
];

pub struct GroupMetrics {
    evaluations: Counter,
    failures: Counter,
    missed: Counter,
    last_evaluation: Gauge,
    last_duration: Gauge,
    frozen: Gauge,
    truncated: Counter,
    registry: Registry,
    share: Arc<TenantShare>,
    tenant: Tenant,
    /// Value of the label `rule_group`.
    group: String,
}

impl GroupMetrics {
    /// Registers the metrics of the group `key`, which has `rule_count` rules.
    pub fn new(registry: &Registry, key: &GroupKey, rule_count: usize, share: &Arc<TenantShare>) -> Self {
        let mut group = key.to_string();
        group.truncate(group.floor_char_boundary(LABEL_BYTES_MAX));
        *share.metric_groups.lock().entry(group.clone()).or_default() += 1;
        let labels = [key.tenant.as_str(), group.as_str()];
        let counter = |metric, loki_metric| {
            let counter = registry.counter(metric, &labels);
            registry.add_alias(loki_metric, &labels, &counter);
            counter
        };
        registry.gauge(&RULES, &labels).set(rule_count as f64);
        Self {
            evaluations: counter(&EVALUATIONS, &LOKI_EVALUATIONS),
            failures: counter(&FAILURES, &LOKI_FAILURES),
            missed: counter(&MISSED, &LOKI_MISSED),
            last_evaluation: registry.gauge(&LAST_EVALUATION, &labels),
            last_duration: registry.gauge(&LAST_DURATION, &labels),
            frozen: registry.gauge(&FROZEN, &labels),
            truncated: registry.counter(&TRUNCATED, &[key.tenant.as_str()]),
            registry: registry.clone(),
            share: share.clone(),
            tenant: key.tenant.clone(),
            group,
        }
    }

    pub fn count_evaluation(&self, is_ok: bool) {
        self.evaluations.inc();
        if !is_ok {
            self.failures.inc();
        }
    }

    pub fn count_truncated(&self, alerts: usize) {
        self.truncated.add(alerts as f64);
    }

    pub fn set_frozen(&self, rules: usize) {
        self.frozen.set(rules as f64);
    }

    pub fn count_missed(&self, evaluations: i64) {
        self.missed.add(evaluations.max(0) as f64);
    }

    /// Sets time and duration of the newest evaluation of the group.
    pub fn set_evaluation(&self, ts_ns: i64, seconds: f64) {
        self.last_evaluation.set(ts_ns as f64 / 1e9);
        self.last_duration.set(seconds);
    }
}

impl Drop for GroupMetrics {
    /// Removes the series, unless a newer version of the group still uses them.
    fn drop(&mut self) {
        let mut groups = self.share.metric_groups.lock();
        let Some(users) = groups.get_mut(&self.group) else { return };
        *users -= 1;
        if *users == 0 {
            groups.remove(&self.group);
            for metric in OF_GROUP {
                self.registry.remove(metric, &[self.tenant.as_str(), &self.group]);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::group::Origin;
    use crate::shares::Shares;

    #[test]
    fn the_series_of_a_group_outlive_its_change_and_end_with_it() {
        let registry = Registry::default();
        let tenant = Tenant::single();
        let share = Shares::new(1).of(&tenant);
        let key = GroupKey {
            tenant,
            origin: Origin::LokiApi,
            namespace: "shop".to_owned(),
            name: "cart".to_owned(),
        };
        let series = || {
            registry
                .render()
                .lines()
                .filter(|line| line.contains("cart"))
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        let old = GroupMetrics::new(&registry, &key, 1, &share);
        old.count_evaluation(true);
        let before = series();
        assert_eq!(before.len(), OF_GROUP.len());
        let new = GroupMetrics::new(&registry, &key, 1, &share);
        drop(old);
        assert_eq!(series(), before);
        drop(new);
        assert_eq!(series(), [""; 0]);
    }
}
