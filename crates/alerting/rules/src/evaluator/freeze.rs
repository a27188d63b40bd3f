//! Frozen rules. While data that a rule reads may be missing, its alerts stay as they are and it records nothing.

use super::{GroupEvaluator, RULE_FROZEN, RULE_GROUP};
use crate::alert::{AlertState, AlertTiming};
use crate::expand::{ALERT_NAME, AlertTexts};
use crate::group::ParsedRule;
use crate::sources::sources;
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Error, ErrorKind, Result};
use model::labels::GoQuoted;
use model::time::rfc3339;
use model::{Labels, TimeRange};
use stopped_sources::CATCH_UP_NS;

/// Name of the alert about a group with frozen rules.
pub const GROUP_FROZEN: &str = "RuleGroupFrozen";

/// Time for which a group has frozen rules before that alert fires. The restart of a node takes less.
const FROZEN_HOLD_NS: i64 = 5 * MINUTE_NS;

/// Evaluations for which an alert goes on firing after an outage although its expression does not hold.
const CONFIRMATION_EVALUATIONS: i64 = 4;

/// State of a frozen rule.
#[derive(Clone, Copy, Debug)]
pub(super) struct Freeze {
    /// First evaluation that had no result.
    pub since_ns: i64,
    /// Number of rules between this one and the missing data.
    pub depth: u32,
}

/// Time in which the store accepted nothing from the group, and so probably nothing from senders either.
#[derive(Clone, Copy, Debug)]
pub(super) struct WriteOutage {
    pub first_ns: i64,
    pub last_ns: i64,
}

impl WriteOutage {
    /// Time until which senders may still have data. Their pauses grow with the outage, so they are about as long as it was.
    fn catch_up_end_ns(self, interval_ns: i64) -> i64 {
        let length_ns = self.last_ns.saturating_sub(self.first_ns).saturating_add(interval_ns);
        self.last_ns.saturating_add(interval_ns).saturating_add(length_ns.min(CATCH_UP_NS))
    }
}

/// Whether a read that ends with `error` freezes its rule. A store that hangs ends a read with a timeout.
pub(super) fn freezes(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Cancelled)
}

impl GroupEvaluator {
    /// Freezes or thaws the rule at the position `at` after its evaluation for `ts_ns`, and returns the text of its `error`.
    pub(super) fn note_outcome(
        &mut self,
        at: usize,
        error: Option<&Error>,
        depth: u32,
        ts_ns: i64,
    ) -> Option<String> {
        let state = self.rules.get_mut(at)?;
        let before = state.freeze.take();
        match error {
            Some(error) if freezes(error) => {
                let since_ns = before.map_or(ts_ns, |freeze| freeze.since_ns);
                state.freeze = Some(Freeze { since_ns, depth });
                let since = rfc3339(since_ns / SECOND_NS * SECOND_NS);
                Some(format!(
                    "{error}; the rule has been frozen since {since}: it records nothing, and keeps the alerts that may depend on that data"
                ))
            }
            Some(error) => Some(error.to_string()),
            None => {
                if let Some(freeze) = before {
                    self.add_gap(at, freeze, ts_ns);
                }
                None
            }
        }
    }

    pub(super) fn frozen_count(&self) -> usize {
        self.rules.iter().filter(|state| state.freeze.is_some()).count()
    }

    /// Time until which an alert goes on firing without its expression, if an outage ends at `ts_ns`.
    pub(super) fn confirmation_end_ns(&self, ts_ns: i64) -> i64 {
        ts_ns.saturating_add(self.interval_ns.saturating_mul(CONFIRMATION_EVALUATIONS).min(CATCH_UP_NS))
    }

    fn write_outage_at(&self, ts_ns: i64) -> Option<WriteOutage> {
        self.write_outage.filter(|outage| ts_ns <= outage.catch_up_end_ns(self.interval_ns))
    }

    /// Notes that the store has not accepted the results of the evaluation for `ts_ns`.
    pub(super) fn note_write_failure(&mut self, ts_ns: i64) {
        let first_ns = self.write_outage_at(ts_ns).map_or(ts_ns, |outage| outage.first_ns);
        self.write_outage = Some(WriteOutage { first_ns, last_ns: ts_ns });
        let until_ns = self.confirmation_end_ns(ts_ns);
        self.rules.iter_mut().for_each(|state| state.alerts.await_confirmation(until_ns));
    }

    /// Fails if the `count` results of the rule at the position `at` may be caused by an outage in which pushes could not be
    /// stored, because none of the rule's input has arrived since. An alerting rule passes as long as no alert would begin or
    /// end.
    pub(super) async fn check_arrival(
        &self,
        at: usize,
        rule: &ParsedRule,
        count: usize,
        ts_ns: i64,
    ) -> Result<()> {
        let (Some(outage), Some(state)) = (self.write_outage_at(ts_ns), self.rules.get(at)) else {
            return Ok(());
        };
        let changes_alerts = match state.result_count {
            Some(before) => count != before,
            // Restored alerts wait for their data in any case.
            None => count > state.alerts.known_count(),
        };
        if (rule.definition.is_alert() && !changes_alerts) || sources(&rule.expression).is_empty() {
            return Ok(());
        }
        let range = TimeRange::new(self.data_ns(outage.last_ns), self.data_ns(ts_ns).saturating_add(1));
        if self.environment.engines.has_rows(&self.scope, &rule.expression, range).await? {
            return Ok(());
        }
        Err(Error::unavailable(
            "the server was down or could not store pushes for a while, and senders have not delivered the data of this rule yet",
        ))
    }

    /// Updates the alert about frozen rules. `cause` is the name and the error of one of them.
    pub(super) fn update_frozen_alert(&mut self, cause: Option<(&str, &str)>, ts_ns: i64) {
        let (count, group) = (self.frozen_count(), self.group.key.to_string());
        self.metrics.set_frozen(count);
        let found = cause.map(|(rule, error)| {
            let labels = [(ALERT_NAME, GROUP_FROZEN), (RULE_GROUP, &group), ("severity", "critical")];
            let summary =
                format!("The rule group {group} cannot read all of its data. Frozen rules: {count}.");
            let annotations =
                [("description".to_owned(), format!("{rule}: {error}")), ("summary".to_owned(), summary)];
            let labels = self.group.own_labels(Labels::from_pairs(labels));
            (AlertTexts { labels, annotations: annotations.into() }, count as f64)
        });
        let timing = AlertTiming { hold_ns: FROZEN_HOLD_NS, keep_firing_ns: 0 };
        // The update fails only if two alerts have the same labels.
        let _ = self.frozen_alert.update(ts_ns, timing, found.into_iter().collect());
    }

    /// Whether the alert about frozen rules is pending. It may fire already for the ruler that had the group before.
    pub(super) fn is_frozen_alert_pending(&self) -> bool {
        self.frozen_alert.active().any(|alert| alert.state == AlertState::Pending)
    }

    /// Expression to which the alert about frozen rules links.
    pub(super) fn frozen_expression(&self) -> String {
        format!("{RULE_FROZEN}{{{RULE_GROUP}={}}}", GoQuoted(&self.group.key.to_string()))
    }
}
