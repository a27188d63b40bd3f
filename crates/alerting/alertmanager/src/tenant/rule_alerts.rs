//! Protection of the alerts of rules from other senders. Only the server gives an alert a provenance, and the log of notifications
//! keeps it through restarts.
//!
//! A message that is ignored is no error: its sender is usually a Prometheus with the same rule, or this server's own ruler with an
//! `alertmanager_url` that leads back here, and either would report a failure with each evaluation.

use super::State;
use crate::alert::{Alert, fingerprint};
use base::unit::HOUR_NS;
use model::Labels;
use std::collections::BTreeSet;

/// Least time between two warnings about the ignored messages of a tenant.
const WARNING_INTERVAL_NS: i64 = HOUR_NS;

/// State of the protection, beside the provenance of each alert.
#[derive(Debug, Default)]
pub(super) struct RuleAlerts {
    /// Fingerprints of the alerts of rules that fire according to the notification log. It is cleared once they are restored.
    expected: BTreeSet<u64>,
    /// Messages that were ignored since the last warning.
    ignored: u64,
    next_warning_ns: i64,
}

impl RuleAlerts {
    pub(super) fn expect_none(&mut self) {
        self.expected.clear();
    }
}

/// Whether `alert` is a firing alert of a rule and `older` comes from another sender. In that case nothing of `older` is kept,
/// not even its times.
pub(super) fn displaces(alert: &Alert, older: &Alert, now_ns: i64) -> bool {
    alert.provenance.is_some() && older.provenance.is_none() && !alert.is_resolved(now_ns)
}

impl State {
    /// Whether `message` is from another sender and about an alert of a rule. The server's log then says so.
    pub(super) fn ignores(&mut self, message: &Alert, now_ns: i64) -> bool {
        if message.provenance.is_some() || !self.is_about_rule_alert(message, now_ns) {
            return false;
        }
        let RuleAlerts { ignored, next_warning_ns, .. } = &mut self.rule_alerts;
        *ignored += 1;
        if now_ns >= *next_warning_ns {
            *next_warning_ns = now_ns.saturating_add(WARNING_INTERVAL_NS);
            let (messages, alertname) = (std::mem::take(ignored), message.labels.get("alertname"));
            tracing::warn!(
                tenant = %self.tenant, messages, alertname,
                "posted alerts are ignored, because alerts of this server's rules have the same labels; to get both, give the sender an external label"
            );
        }
        true
    }

    /// Whether `message` is a rule's end of an alert that has ended already, or that another sender has begun since. A rule repeats
    /// its end for a quarter of an hour, and must not mute that sender for so long.
    pub(super) fn is_repeated_end(&self, message: &Alert, now_ns: i64) -> bool {
        let is_settled =
            |stored: &std::sync::Arc<Alert>| stored.provenance.is_none() || stored.ends_ns == message.ends_ns;
        message.provenance.is_some()
            && message.is_resolved(now_ns)
            && self.alerts.get(&message.labels).is_some_and(is_settled)
    }

    fn is_about_rule_alert(&self, message: &Alert, now_ns: i64) -> bool {
        let Some(stored) = self.alerts.get(&message.labels) else {
            return self.rule_alerts.expected.contains(&message.fingerprint());
        };
        // Once receivers know of its end, another sender may begin an alert with these labels.
        stored.provenance.is_some()
            && (!stored.is_resolved(now_ns)
                || message.is_resolved(now_ns)
                || self.dispatcher.contains(&self.setup().config.route, &stored.labels))
    }

    /// Protects the alerts of rules in the part of the log that was just read, and removes what others have posted about them while
    /// the log was not known.
    pub(super) fn expect_rule_alerts(&mut self) {
        self.rule_alerts.expected = self.log.restored_rule_alerts().map(fingerprint).collect();
        let is_posted =
            |labels: &&Labels| self.alerts.get(labels).is_some_and(|one| one.provenance.is_none());
        let posted: BTreeSet<Labels> = self.log.restored_rule_alerts().filter(is_posted).cloned().collect();
        for labels in &posted {
            if let Some(alert) = self.alerts.get(labels).cloned() {
                self.remove_alert(&alert);
            }
        }
    }
}

#[cfg(test)]
mod tests;
