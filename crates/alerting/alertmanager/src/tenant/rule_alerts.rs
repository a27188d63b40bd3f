//! Protects the alerts of this server's rules from other senders that post the same labels. An alert comes
//! from a rule if it has a `provenance`, which only the server can set.
//!
//! A message that is ignored is no error: its sender is usually a Prometheus with the same rule, or this server's own ruler with an
//! `alertmanager_url` that leads back here, and either would report a failure with each evaluation.

use super::State;
use crate::alert::Alert;
use base::unit::HOUR_NS;

/// Minimum time between two warnings about the ignored messages of a tenant.
const WARNING_INTERVAL_NS: i64 = HOUR_NS;

/// State for the rate-limited warning about ignored messages.
#[derive(Debug, Default)]
pub(super) struct RuleAlerts {
    /// Messages that were ignored since the last warning.
    ignored: u64,
    next_warning_ns: i64,
}

/// Whether `alert` is a firing alert of a rule and `older` comes from another sender. In that case nothing of `older` is kept,
/// not even its times.
pub(super) fn displaces(alert: &Alert, older: &Alert, now_ns: i64) -> bool {
    alert.provenance.is_some() && older.provenance.is_none() && !alert.is_resolved(now_ns)
}

impl State {
    /// Whether `message` must be ignored, because it comes from another sender and is about the alert of a
    /// rule. Logs a rate-limited warning if so.
    pub(super) fn ignores(&mut self, message: &Alert, now_ns: i64) -> bool {
        if message.provenance.is_some() || !self.is_about_rule_alert(message, now_ns) {
            return false;
        }
        let RuleAlerts { ignored, next_warning_ns } = &mut self.rule_alerts;
        *ignored += 1;
        if now_ns >= *next_warning_ns {
            *next_warning_ns = now_ns.saturating_add(WARNING_INTERVAL_NS);
            let messages = std::mem::take(ignored);
            let alertname = message.labels.get("alertname");
            tracing::warn!(
                tenant = %self.tenant, messages, alertname,
                "posted alerts are ignored, because alerts of this server's rules have the same labels; to get both, give the sender an external label"
            );
        }
        true
    }

    /// Whether `message` is a rule's resolution of an alert that is already resolved, or that another sender
    /// has since started. A rule resends a resolution for 15 minutes, and must not mute that sender for so
    /// long.
    pub(super) fn is_repeated_end(&self, message: &Alert, now_ns: i64) -> bool {
        let is_settled =
            |stored: &std::sync::Arc<Alert>| stored.provenance.is_none() || stored.ends_ns == message.ends_ns;
        message.provenance.is_some()
            && message.is_resolved(now_ns)
            && self.alerts.get(&message.labels).is_some_and(is_settled)
    }

    fn is_about_rule_alert(&self, message: &Alert, now_ns: i64) -> bool {
        let Some(stored) = self.alerts.get(&message.labels) else { return false };
        // Once receivers know of its end, another sender may begin an alert with these labels.
        stored.provenance.is_some()
            && (!stored.is_resolved(now_ns)
                || message.is_resolved(now_ns)
                || self.dispatcher.contains(&self.setup().config.route, &stored.labels))
    }
}

#[cfg(test)]
mod tests;
