//! Finds the past windows that the rules of a group must evaluate in addition to the newest one: windows that
//! were missed, and windows that have received late rows.
//!
//! In each evaluation, `follow_arrivals` advances every rule to its newest window. `ask_for_late_rows` then
//! queries the stores for the streams with late rows, and `note_late_rows` adds the affected windows to the
//! rule's `changed` backlog.

use super::backlog::Backlog;
use super::ledger::Ledger;
use super::windows::{CLOCK_LEAD_NS_MAX, Windows};
use super::{AGE_NS_MAX, LateEvents};
use crate::evaluator::GroupEvaluator;
use base::unit::{MS_NS, Period, SECOND_NS};
use model::{PerSignal, RunStats, Signal, StreamStats};
use std::collections::BTreeMap;

/// Margin that is added to each query for late rows, to cover the time that the query takes to reach the
/// stores.
const MARGIN_NS: i64 = SECOND_NS;

/// When a store was last queried for late rows, and when it last gave a complete response.
#[derive(Clone, Copy)]
pub(super) struct Questions {
    asked_ns: i64,
    answered_ns: i64,
}

impl LateEvents {
    /// Queues the windows that contain the late rows of `run` and were evaluated without them. Returns false
    /// if some rows are too old.
    fn note_late_rows(&mut self, run: &RunStats) -> bool {
        let Windows { interval_ns, reach_ns, grace_ns, hold_ns, .. } = self.windows;
        // Newer rows need no catching up, because a regular evaluation still includes them.
        if run.min_ns <= self.newest_ns - interval_ns - grace_ns {
            // The surrounding windows are needed to tell whether the expression held for as long as `for`
            // requires.
            let is_unknown = run.min_ns.saturating_sub(hold_ns) <= self.ledger.unknown_until_ns;
            let around_ns = if is_unknown { hold_ns } else { 0 };
            let end_ns = run.max_ns.saturating_add(reach_ns).saturating_add(around_ns);
            self.changed.add(run.min_ns.saturating_sub(around_ns)..=end_ns, reach_ns);
        }
        run.min_ns >= self.newest_ns - AGE_NS_MAX
    }
}

impl GroupEvaluator {
    /// Prepares the rules over logs and spans for the evaluation at `ts_ns`. `previous_ns` is the time of the
    /// previous evaluation by any ruler.
    pub(in crate::evaluator) async fn follow_arrivals(&mut self, previous_ns: Option<i64>, ts_ns: i64) {
        let group = self.group.clone();
        let data_ns = self.data_ns(ts_ns);
        let clock_lead_ns = self.clock_lead_ns;
        let has_paused = previous_ns.is_some_and(|previous_ns| ts_ns - previous_ns > self.interval_ns);
        for (at, rule) in group.rules.iter().enumerate() {
            let is_active = !rule.is_paused && self.is_enabled(rule);
            let interval_ns = is_active.then_some(self.interval_ns);
            let Some(state) = self.rules.get_mut(at) else { continue };
            let is_new = state.late.events.is_none();
            // The rule is new, inactive or has another interval. Keep its state only if its windows are
            // unchanged.
            if std::mem::replace(&mut state.late.interval_ns, interval_ns) != interval_ns || !is_active {
                let windows = interval_ns.and_then(|interval_ns| Windows::of(rule, interval_ns));
                let kept =
                    state.late.events.take().filter(|events| Some(&events.windows) == windows.as_ref());
                let complete_ns = state.alerts.complete_ns;
                let events = match windows.filter(|_| kept.is_none()) {
                    Some(windows) => Some(self.begin_events(windows, complete_ns, previous_ns, ts_ns).await),
                    None => kept,
                };
                let Some(state) = self.rules.get_mut(at) else { continue };
                state.late.events = events;
            }
            if let Some(events) = self.late_events(at) {
                // Another ruler may have evaluated these windows during the pause.
                if has_paused && !is_new {
                    let previous_ns = data_ns - events.windows.lag_ns - events.windows.interval_ns;
                    events.ledger.note_stand_in(events.newest_ns + 1..=previous_ns);
                }
                events.advance(data_ns - events.windows.lag_ns);
                // This clock is ahead, so the previous evaluation ran before some rows that the ingesters
                // consider on time.
                if clock_lead_ns > CLOCK_LEAD_NS_MAX {
                    let max_ns = events.newest_ns - events.windows.interval_ns;
                    events.note_late_rows(&RunStats {
                        min_ns: max_ns - clock_lead_ns,
                        max_ns,
                        rows: 0,
                        bytes: 0,
                    });
                }
            }
        }
        for signal in [Signal::Line, Signal::Span] {
            self.ask_for_late_rows(signal).await;
        }
    }

    /// Creates the late-event state of a rule that is new to this process. `complete_ns` is the last
    /// evaluation whose results are known to have been reported.
    async fn begin_events(
        &self,
        windows: Windows,
        complete_ns: i64,
        previous_ns: Option<i64>,
        ts_ns: i64,
    ) -> Box<LateEvents> {
        // A crash may have kept the results of the previous evaluation from being sent. That evaluation may have caught up with
        // an earlier gap, so only the one before it is certain.
        let earlier_ns = match previous_ns.filter(|previous_ns| complete_ns < *previous_ns) {
            Some(previous_ns) => self.last_evaluation_ns(previous_ns - MS_NS).await.unwrap_or_default(),
            None => None,
        };
        let scheduled_ns = previous_ns.unwrap_or(ts_ns) - self.interval_ns;
        let reported_ns = complete_ns.max(earlier_ns.unwrap_or(scheduled_ns).min(scheduled_ns));
        let since_ns = match previous_ns {
            // Reports are stored only if they change something, so an old `complete_ns` does not prove a gap.
            Some(previous_ns) if complete_ns >= previous_ns - self.environment.outage_tolerance_ns => {
                complete_ns
            }
            _ => reported_ns,
        };
        let window_ns = |ts_ns: i64| self.data_ns(ts_ns) - windows.lag_ns;
        // An alert that was pending may have reached its `for` in the missed windows.
        let pending_ns =
            if complete_ns > 0 && ts_ns - since_ns > self.interval_ns { windows.hold_ns } else { 0 };
        let questions = Questions { asked_ns: since_ns, answered_ns: since_ns };
        Box::new(LateEvents {
            questions: PerSignal::new(|_| questions),
            newest_ns: window_ns(since_ns) - pending_ns,
            is_newest_complete: true,
            missed: Backlog::default(),
            changed: Backlog::default(),
            unreadable: Backlog::default(),
            retry_ns: 0,
            ledger: Ledger::new(windows.step_ns, window_ns(reported_ns)),
            results: BTreeMap::new(),
            warning: None,
            windows,
        })
    }

    /// Queries the store for the late rows of `signal`, once for all rules, and queues the affected windows.
    async fn ask_for_late_rows(&mut self, signal: Signal) {
        let readers = self.rules.iter().filter_map(|state| state.late.events.as_deref());
        let questions = readers
            .filter(|events| events.windows.reads_signal(signal))
            .map(|events| events.questions[signal]);
        let asked_ns = questions.clone().map(|times| times.asked_ns).min();
        let Some((asked_ns, answered_ns)) = asked_ns.zip(questions.map(|times| times.answered_ns).min())
        else {
            return;
        };
        let now_ns = self.environment.clock.now_ns();
        let (mut streams, mut is_complete) = self.late_streams(signal, now_ns - asked_ns).await;
        // Earlier responses were partial. Now that all nodes respond, query again from the last complete
        // response.
        if is_complete && answered_ns < asked_ns {
            (streams, is_complete) = self.late_streams(signal, now_ns - answered_ns).await;
        }
        for at in 0..self.rules.len() {
            let Some(events) = self.late_events(at).filter(|events| events.windows.reads_signal(signal))
            else {
                continue;
            };
            events.questions[signal] =
                Questions { asked_ns: now_ns, answered_ns: if is_complete { now_ns } else { answered_ns } };
            let mut has_all = true;
            for stats in &streams {
                if events.windows.reads_stream(signal, &stats.stream.labels) {
                    stats.runs.iter().for_each(|run| has_all &= events.note_late_rows(run));
                }
            }
            if !has_all {
                let text = format!(
                    "the rule does not see the rows that have arrived more than {} late",
                    Period(AGE_NS_MAX)
                );
                self.warn_of_late_events(at, text);
            }
        }
    }

    /// Returns the streams that received late rows in the last `within_ns`, and whether the list is complete.
    async fn late_streams(&self, signal: Signal, within_ns: i64) -> (Vec<StreamStats>, bool) {
        let within_ns = within_ns.clamp(self.interval_ns, AGE_NS_MAX.max(self.interval_ns)) + MARGIN_NS;
        let _permit = self.environment.shares.evaluation(&self.share).await;
        self.environment.engines.late_streams(&self.scope, signal, within_ns).await.unwrap_or_else(|error| {
            tracing::warn!(%error, group = %self.group.key, "cannot look for late rows; they are looked for again");
            (Vec::new(), false)
        })
    }
}
