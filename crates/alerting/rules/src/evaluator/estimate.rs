//! Warns when an SLO has had to estimate whether the first sample of a pushed counter holds new errors.

use super::GroupEvaluator;
use crate::expression::{Ambiguous, Expression};
use crate::file::slo::{ERROR_RATE, SLO};
use crate::group::ParsedRule;
use crate::sli::uncertain_counters;
use base::unit::{DAY_NS, SECOND_NS};
use model::time::rfc3339;

/// Time for which the rule shows the warning, and for which the log does not repeat it.
const WARNING_NS: i64 = DAY_NS;

impl GroupEvaluator {
    /// Returns a warning if the rule at the position `at` records the error rate of an SLO, and one of its
    /// pushed counters has appeared with a value above 0 within the last day.
    pub(super) async fn estimate_warning(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        ts_ns: i64,
    ) -> Option<String> {
        let slo = rule.definition.labels.get(SLO).filter(|_| rule.definition.record == ERROR_RATE)?;
        if let Some(found_ns) =
            self.rules.get(at)?.estimated_ns.filter(|found_ns| ts_ns - found_ns < WARNING_NS)
        {
            return Some(warning(found_ns));
        }
        let query = Expression::parse(&uncertain_counters(&rule.expression)?, Ambiguous::PromQl).ok()?;
        // Errors are ignored here: the rule reads the same series, so it reports a lasting failure itself.
        let counters =
            self.environment.engines.instant(&self.scope, &query, self.data_ns(ts_ns)).await.ok()?;
        if counters.is_empty() {
            return None;
        }
        self.rules.get_mut(at)?.estimated_ns = Some(ts_ns);
        let text = warning(ts_ns);
        tracing::warn!(tenant = %self.group.key.tenant, group = %self.group.key, slo, "{text}");
        Some(text)
    }
}

fn warning(found_ns: i64) -> String {
    format!(
        "the errors of the SLO are an estimate, because a pushed counter appeared above 0 before {}; initialize error counters with 0",
        rfc3339(found_ns / SECOND_NS * SECOND_NS)
    )
}
