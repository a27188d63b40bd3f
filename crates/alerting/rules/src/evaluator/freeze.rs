//! Frozen rules. While data that a rule reads may be missing, it records nothing and ends no alert.

use super::{GroupEvaluator, RULE_FROZEN, RULE_GROUP};
use crate::alert::{AlertTiming, Basis};
use alert_state::BuiltIn;
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Error, ErrorKind};
use model::labels::GoQuoted;
use model::time::rfc3339;

/// Time for which a group must have frozen rules before an alert fires. Restarting a node takes less.
const FROZEN_HOLD_NS: i64 = 5 * MINUTE_NS;

/// State of a frozen rule.
#[derive(Clone, Copy, Debug)]
pub(super) struct Freeze {
    /// First evaluation that had no result.
    pub since_ns: i64,
    /// Number of rules between this one and the missing data.
    pub depth: u32,
}

/// Whether a read that fails with `error` freezes its rule. Timeouts count, because a hanging store causes
/// them.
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
                    "{error}; the rule has been frozen since {since}: it records nothing, and ends no alert"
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

    /// Whether another ruler evaluates all rules at `ts_ns`, or may do so on the larger side of a partition.
    pub(super) fn is_covered(&self, ts_ns: i64) -> bool {
        // The alert about frozen rules has a complete evaluation only when no rule is frozen. If that
        // happened while a rule was frozen here, another ruler has evaluated the whole group.
        let complete_ns = self.frozen_alert.complete_ns;
        let is_of_other =
            self.rules.iter().filter_map(|state| state.freeze).any(|freeze| freeze.since_ns <= complete_ns);
        self.is_cut_off || (is_of_other && ts_ns - complete_ns <= self.interval_ns.saturating_mul(2))
    }

    /// Updates the alert about frozen rules. `cause` is the name and the error of one frozen rule.
    pub(super) fn update_frozen_alert(&mut self, cause: Option<(&str, &str)>, ts_ns: i64) {
        let count = self.frozen_count();
        let timing = AlertTiming { hold_ns: FROZEN_HOLD_NS, keep_firing_ns: 0 };
        if count > 0 && self.is_importing() {
            return;
        }
        self.metrics.set_frozen(count);
        // The updates fail only if two alerts have the same labels.
        let Some((rule, error)) = cause else {
            return drop(self.frozen_alert.update(ts_ns, timing, Vec::new()));
        };
        if !self.is_covered(ts_ns) {
            let summary = format!(
                "The rule group {} cannot read all of its data. Frozen rules: {count}.",
                self.group.key
            );
            let texts = self.built_in(BuiltIn::GROUP_FROZEN, None, &summary, &format!("{rule}: {error}"));
            drop(self.frozen_alert.update_part(ts_ns, timing, vec![(texts, count as f64)], Basis::Unknown));
        }
    }

    /// Expression to which the alert about frozen rules links.
    pub(super) fn frozen_expression(&self) -> String {
        format!("{RULE_FROZEN}{{{RULE_GROUP}={}}}", GoQuoted(&self.group.key.to_string()))
    }
}
