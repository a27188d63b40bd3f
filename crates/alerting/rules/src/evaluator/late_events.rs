//! Lets an alerting rule see the log lines and spans that its regular evaluations have missed
//! (`docs/internals/design/alerts.md#late-events`).
//!
//! ```text
//! late rows, missed evaluations ─▶ Backlog ─▶ evaluate those windows ─▶ Ledger: is it new? ─▶ results of this evaluation
//! ```
//!
//! Apart from arrival times, every time in this module is the end of an evaluation window.

mod arrivals;
mod backlog;
mod catch_up;
mod ledger;
mod windows;

use super::GroupEvaluator;
use super::inputs::FrozenRules;
use super::missing_data::Lack;
use crate::expand::ResultSample;
use arrivals::Questions;
use backlog::Backlog;
use base::unit::{DAY_NS, HOUR_NS};
use base::{Error, Result};
use ledger::{Ledger, SeriesId};
use model::{Labels, PartialResponse, PerSignal};
use std::collections::{BTreeMap, BTreeSet};
use windows::Windows;

/// Only events up to this age can start an alert. Older events are historical data that somebody is loading.
const AGE_NS_MAX: i64 = DAY_NS;

/// Time for which the rule shows a warning about late events.
const WARNING_NS: i64 = HOUR_NS;

/// Maximum number of late results in one evaluation. The rest wait for later evaluations.
const RESULTS_MAX: usize = 1000;

/// Memory of a late result without its labels.
const LATE_RESULT_BYTES: usize = 150;

/// Late-event state of a rule over log lines or spans. It is empty for other rules, and outside of a ruler.
#[derive(Default)]
pub(super) struct LateState {
    /// The interval for which the rule's windows were derived; `None` if that is still to be done.
    interval_ns: Option<i64>,
    events: Option<Box<LateEvents>>,
}

struct LateEvents {
    windows: Windows,
    questions: PerSignal<Questions>,
    /// The newest window that has been evaluated, or added to a backlog.
    newest_ns: i64,
    is_newest_complete: bool,
    /// Windows that had no evaluation over complete data.
    missed: Backlog,
    /// Windows that have got rows since their evaluation, or lie between two evaluations.
    changed: Backlog,
    /// Windows whose rows could not be read. They are tried again at `retry_ns`.
    unreadable: Backlog,
    retry_ns: i64,
    ledger: Ledger,
    /// New results of earlier windows, by their labels.
    results: BTreeMap<Labels, LateResult>,
    /// The warning, and the end of the first window in which it is no longer shown.
    warning: Option<(String, i64)>,
}

/// A result of an earlier window. It is added to as many evaluations as would have seen it had it arrived on
/// time.
struct LateResult {
    value: f64,
    /// The first window with its highest value, which has the best evidence.
    window_ns: i64,
    alert_labels: Labels,
    evaluations_left: i64,
}

impl LateState {
    /// Makes the next evaluation compare the rule's windows with the windows from its earlier version.
    pub fn note_new_version(&mut self) {
        self.interval_ns = None;
    }

    /// Drops the queued late results, because their labels may come from deleted rows.
    pub fn drop_results(&mut self) {
        self.events.iter_mut().for_each(|events| events.results.clear());
    }

    pub fn bytes(&self) -> usize {
        let of_result = |(labels, result): (&Labels, &LateResult)| {
            LATE_RESULT_BYTES + labels.bytes().len() + result.alert_labels.bytes().len()
        };
        let of_events =
            |events: &LateEvents| events.ledger.bytes() + events.results.iter().map(of_result).sum::<usize>();
        self.events.as_deref().map_or(0, of_events)
    }

    pub fn warning(&self) -> Option<String> {
        let events = self.events.as_ref()?;
        let (text, until_ns) = events.warning.as_ref()?;
        (events.newest_ns < *until_ns).then(|| text.clone())
    }

    /// The end of the window in which the alert with `labels` was found; `None` for a rule that is not about events.
    pub fn window_ns(&self, labels: &Labels) -> Option<i64> {
        let events = self.events.as_ref()?;
        let late = events.results.values().find(|result| result.alert_labels == *labels);
        Some(late.map_or(events.newest_ns, |result| result.window_ns))
    }
}

impl LateEvents {
    /// Sets `text` as the rule's warning. Returns false if the same warning was already being shown.
    fn warn(&mut self, text: String) -> bool {
        let earlier = self.warning.replace((text.clone(), self.newest_ns.saturating_add(WARNING_NS)));
        earlier.is_none_or(|(known, until_ns)| known != text || until_ns <= self.newest_ns)
    }

    /// Advances to the window that ends at `end_ns`, and adds the windows before it to the backlogs.
    fn advance(&mut self, end_ns: i64) {
        let Windows { interval_ns, step_ns, .. } = self.windows;
        let previous_ns = end_ns - interval_ns;
        let was_complete = std::mem::take(&mut self.is_newest_complete);
        // The previous newest window counts as missed too, unless it was evaluated over complete data.
        self.missed.add(self.newest_ns + i64::from(was_complete)..=previous_ns, step_ns);
        if step_ns < interval_ns {
            self.changed.add(previous_ns + 1..=end_ns - 1, step_ns);
        }
        // Retry the unreadable windows, unless the pause before `retry_ns` is still running.
        if !(self.retry_ns - catch_up::RETRY_PAUSE_NS..self.retry_ns).contains(&end_ns) {
            self.missed.append(std::mem::take(&mut self.unreadable), step_ns);
        }
        self.newest_ns = end_ns;
        self.results.retain(|_, result| result.evaluations_left > 0);
        self.ledger.prune(end_ns);
    }

    /// Adds late results to the `samples` of the newest window, as long as there are fewer than `count_max`
    /// samples.
    fn add_results(&mut self, samples: &mut Vec<ResultSample>, count_max: usize) {
        let present: BTreeSet<Labels> = match self.results.is_empty() {
            true => return,
            false => samples.iter().map(|sample| sample.labels.clone()).collect(),
        };
        let count_max = count_max.min(samples.len() + RESULTS_MAX);
        for (labels, result) in &mut self.results {
            if present.contains(labels) {
                result.window_ns = self.newest_ns;
            } else if samples.len() < count_max {
                samples.push(ResultSample { labels: labels.clone(), value: result.value.into() });
            } else {
                continue;
            }
            result.evaluations_left -= 1;
        }
    }
}

impl GroupEvaluator {
    fn late_events(&mut self, at: usize) -> Option<&mut LateEvents> {
        self.rules.get_mut(at)?.late.events.as_deref_mut()
    }

    fn warn_of_late_events(&mut self, at: usize, text: String) {
        if self.late_events(at).is_some_and(|events| events.warn(text.clone())) {
            let rule = self.group.rules.get(at).map(|rule| rule.definition.name());
            tracing::warn!(tenant = %self.group.key.tenant, group = %self.group.key, rule, "{text}");
        }
    }

    /// Like [`GroupEvaluator::query_rule`], and adds the new results of earlier windows.
    pub(super) async fn query_with_late_events(
        &mut self,
        at: usize,
        frozen_input: Option<Error>,
        frozen: &FrozenRules,
        doubts: &PartialResponse,
        ts_ns: i64,
    ) -> Result<(Vec<ResultSample>, Option<Lack>)> {
        let Some(lag_ns) = self.late_events(at).map(|events| events.windows.lag_ns) else {
            return self.query_rule(at, frozen_input, frozen, doubts, ts_ns).await;
        };
        let found = self.query_rule(at, frozen_input, frozen, doubts, ts_ns - lag_ns).await;
        let Some(events) = self.late_events(at) else { return found };
        let end_ns = events.newest_ns;
        events.is_newest_complete = matches!(found, Ok((_, None)));
        // If this ruler cannot read the window, another ruler may evaluate it instead.
        if !matches!(found, Ok((_, None | Some(Lack { freezes: false, .. })))) {
            events.ledger.note_stand_in(end_ns..=end_ns);
        }
        let (mut samples, lack) = found?;
        for sample in &samples {
            events.ledger.note(
                SeriesId::of(&sample.labels),
                end_ns,
                sample.value.float().unwrap_or(0.0),
                end_ns,
            );
        }
        if !self.is_cut_off && !self.is_importing() {
            Box::pin(self.catch_up(at, ts_ns)).await;
        }
        let limits = [self.group.definition.limit, self.limits().ruler_max_rule_evaluation_results];
        let count_max = limits.into_iter().filter(|limit| *limit > 0).min().unwrap_or(usize::MAX);
        if let Some(events) = self.late_events(at) {
            events.add_results(&mut samples, count_max);
        }
        Ok((samples, lack))
    }
}

#[cfg(test)]
mod tests;
