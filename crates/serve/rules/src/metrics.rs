//! Metrics about the evaluation of groups, under the names of Mimir's ruler and, where dashboards need them, of Loki's.

use crate::group::GroupKey;
use base::metrics::{Counter, Gauge, Metric, Registry};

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

pub struct GroupMetrics {
    evaluations: Counter,
    failures: Counter,
    missed: Counter,
    last_evaluation: Gauge,
    last_duration: Gauge,
}

impl GroupMetrics {
    /// Registers the metrics of the group `key`, which has `rule_count` rules.
    pub fn new(registry: &Registry, key: &GroupKey, rule_count: usize) -> Self {
        let group = key.to_string();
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
        }
    }

    /// Counts the evaluation of a rule.
    pub fn count_evaluation(&self, is_ok: bool) {
        self.evaluations.inc();
        if !is_ok {
            self.failures.inc();
        }
    }

    /// Counts missed evaluations of the group.
    pub fn count_missed(&self, evaluations: i64) {
        self.missed.add(evaluations.max(0) as f64);
    }

    /// Sets time and duration of the newest evaluation of the group.
    pub fn set_evaluation(&self, ts_ns: i64, seconds: f64) {
        self.last_evaluation.set(ts_ns as f64 / 1e9);
        self.last_duration.set(seconds);
    }
}
