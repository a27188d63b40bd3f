//! Checks in the background whether rules of a group have gone blind, and keeps the alert about them.

use super::GroupEvaluator;
use crate::alert::{AlertTiming, AlertTracker};
use crate::blind::{BlindSelector, Check, Deployments, QueryWatch};
use crate::expand::AlertTexts;
use crate::group::Group;
use alert_state::BuiltIn;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::Reading;
use tokio::task::JoinHandle;

/// Maximum time to wait for a check after an evaluation. If the check takes longer, a later evaluation
/// collects its results.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// State of the checks of a group.
#[derive(Default)]
pub(super) struct BlindRules {
    /// One for each rule.
    watches: Vec<RuleWatch>,
    running: Option<JoinHandle<Vec<RuleWatch>>>,
    /// Whether a check has finished since this process took over the group.
    has_results: bool,
    pub alerts: AlertTracker,
}

#[derive(Clone, Default)]
struct RuleWatch {
    query: QueryWatch,
    /// Reason why the newest check failed.
    error: Option<String>,
}

impl Drop for BlindRules {
    fn drop(&mut self) {
        self.running.iter().for_each(JoinHandle::abort);
    }
}

impl BlindRules {
    /// The state for a new version of the group. A rule whose expression is unchanged keeps its state.
    pub(super) fn carried_over(mut self, old: &Group, new: &Group) -> Self {
        let known: HashMap<_, _> =
            old.rules.iter().map(|rule| &rule.definition.expr).zip(&self.watches).collect();
        let watches = new.rules.iter().map(|rule| match known.get(&rule.definition.expr) {
            Some(watch) if !rule.is_paused => (*watch).clone(),
            _ => RuleWatch::default(),
        });
        Self {
            watches: watches.collect(),
            running: None,
            has_results: self.has_results,
            alerts: std::mem::take(&mut self.alerts),
        }
    }

    /// Whether the state may quote rows: a blind selector has a summary, or a running check may produce one.
    pub(super) fn may_quote_rows(&self) -> bool {
        self.running.is_some() || self.watches.iter().any(|watch| !watch.query.blind().is_empty())
    }

    /// Blind selectors of the rule at the position `at`.
    pub(super) fn of_rule(&self, at: usize) -> Vec<BlindSelector> {
        self.watches.get(at).map(|watch| watch.query.blind()).unwrap_or_default()
    }

    /// Returns a warning if the rule at the position `at` could not be checked.
    pub(super) fn warning(&self, at: usize) -> Option<String> {
        Some(format!(
            "cannot check whether the rule has gone blind: {}",
            self.watches.get(at)?.error.as_ref()?
        ))
    }
}

impl GroupEvaluator {
    /// Starts a check if one is due after the evaluation for `ts_ns`, and sends the alerts about blind rules.
    pub(super) async fn check_blind_rules(&mut self, ts_ns: i64) {
        let is_enabled = self.limits().ruler_blind_rule_detection_enabled;
        self.blind
            .watches
            .resize_with(if is_enabled { self.group.rules.len() } else { 0 }, RuleWatch::default);
        if self.blind.running.is_none() {
            self.blind.running = self.start_check(self.data_ns(ts_ns));
        }
        let wait = Duration::from_nanos(self.interval_ns.unsigned_abs() / 4).min(WAIT_MAX);
        if let Some(running) = &mut self.blind.running
            && let Ok(watches) = tokio::time::timeout(wait, running).await
        {
            self.blind.running = None;
            // After a panic, which the job has logged, the earlier results stay.
            if let Ok(watches) = watches {
                self.blind.watches = watches;
            }
            self.blind.has_results = true;
            self.group.set_blind(self.blind.watches.iter().map(|watch| watch.query.blind()));
        }
        let found = self.blind_alerts();
        if let Some(reading) = self.reading.as_deref().filter(|_| !found.is_empty()) {
            let labels =
                found.iter().flat_map(|(texts, _)| texts.labels.iter()).map(|(name, _)| name.to_owned());
            let plain_labels = BTreeSet::from_iter(labels).into_iter().collect();
            self.blind.alerts.set_reading(Arc::new(Reading { plain_labels, ..reading.clone() }));
        }
        // The update fails only if two alerts have the same labels. Alerts from an earlier ruler stay until a
        // check has finished on this node.
        if self.blind.has_results || (self.blind.running.is_none() && self.frozen_count() == 0) {
            let _ = self.blind.alerts.update(ts_ns, AlertTiming::default(), found);
        }
        if !self.blind.alerts.take_changes().is_empty() {
            self.send_alerts(ts_ns);
        }
    }

    fn start_check(&self, now_ns: i64) -> Option<JoinHandle<Vec<RuleWatch>>> {
        // Skip rules with an error: a failing rule already reports its problem, and the data of a frozen rule may be missing.
        let statuses = self.group.internal_status();
        let rules = self.group.rules.iter().zip(&statuses.rules).zip(&self.blind.watches);
        let due = rules.map(|((rule, status), watch)| {
            watch.query.is_due(now_ns) && status.error.is_none() && !rule.is_paused && self.is_enabled(rule)
        });
        let due: Vec<bool> = due.collect();
        if !due.contains(&true) {
            return None;
        }
        let environment = self.environment.clone();
        let group = self.group.clone();
        let share = self.share.clone();
        let scope = self.scope.clone();
        let mut watches = self.blind.watches.clone();
        Some(base::task::spawn_job("blind_rules", async move {
            for ((rule, watch), is_due) in group.rules.iter().zip(&mut watches).zip(due) {
                if !is_due {
                    continue;
                }
                let _permits = environment.shares.blind_check(&share).await;
                let engines = &environment.engines;
                let quotes_lines = environment.evidence > 0;
                let check = Check {
                    engines,
                    deployments: environment.analysis.as_deref().map(|all| all as &dyn Deployments),
                    scope: &scope,
                    now_ns,
                    alert: &rule.definition.alert,
                    quotes_lines,
                };
                let result =
                    watch.query.update(rule.expression.language(), &rule.expression.text, check).await;
                watch.error = result.err().map(|error| error.to_string());
            }
            watches
        }))
    }

    /// Returns one alert per rule name, for the rules with a blind selector that warrants a notification.
    fn blind_alerts(&self) -> Vec<(AlertTexts, f64)> {
        let mut by_name = BTreeMap::new();
        for (at, rule) in self.group.rules.iter().enumerate() {
            let notifies = |blind: &BlindSelector| blind.has_new_name || rule.notifies_if_blind;
            let summaries: Vec<_> =
                self.blind.of_rule(at).into_iter().filter(notifies).map(|blind| blind.summary).collect();
            if !summaries.is_empty() {
                by_name.entry(rule.definition.name()).or_insert(summaries);
            }
        }
        let alert = |(rule, summaries): (&str, Vec<String>)| {
            let summary =
                format!("The rule {rule} no longer finds its data. Change its query, or remove it.");
            (self.built_in(BuiltIn::RULE_BLIND, Some(rule), &summary, &summaries.join("\n")), 1.0)
        };
        by_name.into_iter().map(alert).collect()
    }
}

#[cfg(test)]
mod tests;
