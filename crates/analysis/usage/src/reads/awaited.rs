//! Handles rules and dashboards that wait for streams which appear only during a failure, such as `requests_total{code="500"}`. Their
//! selectors match nothing now, but they could never match if somebody dropped the metric or the service.

use super::{ReadLog, Reads, Selector, compile, is_specific};
use crate::attribution::{Attribution, Dimension, METRIC_LABEL, names_owner};
use base::Result;
use model::Signal;
use model::log_fields::LEVEL_LABELS;

impl ReadLog {
    /// Returns the reads by rules, each widened to whole rows of the report. For example, a rule on `{service_name="shop", level="error"}`
    /// counts as reading the service `shop` even while it logs no errors. A report by metric also includes the reads by dashboards.
    /// Matchers on `scope`, the labels that limit the report, are never removed.
    pub(crate) fn awaited(
        &self,
        signal: Signal,
        attribution: &Attribution,
        by: Dimension,
        scope: &[&str],
    ) -> Result<Self> {
        let names = |by, label: &str| attribution.labels(by).iter().any(|name| name == label);
        let is_by_metric = by == Dimension::Metric;
        let mut log = Self::default();
        for (selector, reads) in self.selectors.iter().filter(|(one, _)| one.signal == signal) {
            let reads =
                Reads { query_ms: None, dashboard_ms: reads.dashboard_ms.filter(|_| is_by_metric), ..*reads };
            if reads.last_ms().is_none() {
                continue;
            }
            base::pool::check_cancelled()?;
            let names_row = |label: &str| {
                label == METRIC_LABEL
                    || names(by, label)
                    || (!is_by_metric && names(Dimension::Service, label))
            };
            // If the selector names a row of the report, only the matchers that identify such rows and their
            // owners stay. Otherwise only the matchers on the log level are removed.
            let has_row =
                compile(&selector.matchers)?.iter().any(|one| names_row(&one.name) && is_specific(one));
            let stays = |label: &str| {
                if has_row {
                    names_row(label)
                        || (!is_by_metric && (names_owner(label) || names(Dimension::Team, label)))
                } else {
                    !signal.has_detected_labels() || !LEVEL_LABELS.contains(&label)
                }
            };
            let mut matchers = selector.matchers.clone();
            matchers.retain(|[label, ..]| stays(label) || scope.contains(&label.as_str()));
            if matchers.len() < selector.matchers.len() {
                log.add(Selector { signal, matchers, policy: selector.policy.clone() }, reads);
            }
        }
        Ok(log)
    }
}
