//! Makes up for missed evaluations: after a restart or a freeze, or when an evaluation took longer than the
//! interval.
//!
//! `add_missed` notes the times that the whole group missed, and `add_gap` those of one frozen rule.
//! `make_up_missed` later runs each rule as a range query over these times (`evaluate_range`). Recording
//! rules backfill their samples. Alerting rules only move back the start of their pending alerts
//! (`extend_alerts`).

use super::freeze::Freeze;
use super::{GroupEvaluator, series_bytes};
use crate::expand::ResultSample;
use crate::group::ParsedRule;
use base::{ErrorKind, Result};
use model::TimeRange;
use query::promql::run::MetricSeries;
use query::shared::eval::window::Steps;
use std::ops::Range;

/// Maximum number of evaluations that are made up for at once.
pub(super) const STEPS_MAX: i64 = 10_000;

/// Maximum number of separate ranges of missed evaluations.
const RANGES_MAX: usize = 16;

/// Evaluation times that were missed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct MissedSteps {
    steps: Steps,
    /// Time from which the data is expected to be complete.
    not_before_ns: i64,
}

/// A finished freeze of one rule, whose missed evaluations must still be backfilled.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gap {
    pub freeze: Freeze,
    /// First evaluation after the freeze.
    pub thawed_ns: i64,
}

impl GroupEvaluator {
    /// Remembers that the evaluations from `first_ns` to `last_ns` were missed. They are made up for after
    /// `not_before_ns`, when senders have delivered the data.
    pub fn add_missed(&mut self, first_ns: i64, last_ns: i64, not_before_ns: i64) {
        let step_ns = self.interval_ns;
        if last_ns < first_ns {
            return;
        }
        self.metrics.count_missed((last_ns - first_ns) / step_ns + 1);
        // Only the most recent evaluations, within the outage tolerance, are made up for.
        let tolerance_ns = self.environment.outage_tolerance_ns.min(STEPS_MAX.saturating_mul(step_ns));
        let skipped = (last_ns - tolerance_ns - first_ns).max(0) / step_ns;
        let start_ns = first_ns + skipped * step_ns;
        // The interval may have changed since `first_ns`.
        let end_ns = last_ns - (last_ns - start_ns) % step_ns;
        let steps = Steps { start_ns, end_ns, step_ns };
        if self.missed.len() < RANGES_MAX {
            self.missed.push(MissedSteps { steps, not_before_ns });
        }
    }

    /// Remembers that the `freeze` of the rule at the position `at` has ended with the evaluation for `thawed_ns`.
    pub(super) fn add_gap(&mut self, at: usize, freeze: Freeze, thawed_ns: i64) {
        let Some(state) = self.rules.get_mut(at) else { return };
        let since_ns = state.gap.map_or(freeze.since_ns, |earlier| earlier.freeze.since_ns);
        state.gap = Some(Gap { freeze: Freeze { since_ns, ..freeze }, thawed_ns });
    }

    /// Evaluates rules for the times at which they were frozen, as far as the data can be read now.
    async fn fill_gaps(&mut self) {
        let step_ns = self.interval_ns;
        let count_max = (self.environment.outage_tolerance_ns / step_ns).clamp(1, STEPS_MAX);
        for at in 0..self.rules.len() {
            let thawed = self.rules.get(at).filter(|state| state.freeze.is_none());
            let Some(Gap { freeze, thawed_ns }) = thawed.and_then(|state| state.gap) else { continue };
            if self.recorder.is_failing() {
                return;
            }
            let count = ((thawed_ns - freeze.since_ns) / step_ns).clamp(1, count_max);
            let steps = Steps { start_ns: thawed_ns - count * step_ns, end_ns: thawed_ns - step_ns, step_ns };
            if let Err(error) = self.evaluate_range(at..at + 1, steps).await {
                tracing::warn!(%error, group = %self.group.key, "cannot make up for the evaluations of a frozen rule");
                if error.kind() == ErrorKind::Unavailable {
                    continue;
                }
            }
            if let Some(state) = self.rules.get_mut(at) {
                state.gap = None;
            }
        }
    }

    /// Makes up for missed evaluations whose data is complete at `now_ns`.
    pub async fn make_up_missed(&mut self, now_ns: i64) {
        self.fill_gaps().await;
        // Rules that read the results of a frozen rule would record wrong values, because those results are missing.
        if self.frozen_count() > 0 {
            return;
        }
        let due: Vec<_> = self.missed.extract_if(.., |missed| missed.not_before_ns <= now_ns).collect();
        for missed in due {
            let result = self.evaluate_range(0..self.rules.len(), missed.steps).await;
            let Err(error) = result else { continue };
            tracing::warn!(%error, group = %self.group.key, "cannot make up for missed evaluations of rules");
            if error.kind() == ErrorKind::Unavailable && self.missed.len() < RANGES_MAX {
                let not_before_ns = now_ns + self.interval_ns;
                self.missed.push(MissedSteps { not_before_ns, ..missed });
            }
        }
    }

    async fn evaluate_range(&mut self, rules: Range<usize>, steps: Steps) -> Result<()> {
        let group = self.group.clone();
        let environment = self.environment.clone();
        let share = self.share.clone();
        let offset_ns = steps.start_ns - self.data_ns(steps.start_ns);
        let data_steps =
            Steps { start_ns: steps.start_ns - offset_ns, end_ns: steps.end_ns - offset_ns, ..steps };
        for (at, rule) in group.rules.iter().enumerate().take(rules.end).skip(rules.start) {
            let is_alert = rule.definition.is_alert();
            if rule.is_paused
                || !crate::computed::Computation::of(&rule.expression).is_empty()
                || !self.is_enabled(rule)
                || (is_alert && !self.can_extend_alerts(rule, data_steps).await?)
            {
                continue;
            }
            let mut stored = Ok(());
            self.write_inputs_of(rule, &mut stored).await.and(stored)?;
            let _permit = environment.shares.evaluation(&share).await;
            let series = environment.engines.range(&self.scope, &rule.expression, data_steps).await?;
            if is_alert {
                self.extend_alerts(at, rule, series, steps, offset_ns).await?;
                continue;
            }
            let limits = self.limits();
            let limit = quota::limit!(limits.ruler_max_rule_evaluation_results);
            self.check(limit, series.len(), "the number of series of the rule")?;
            let mut charge = self.new_charge();
            for series in series {
                if self.recorder.is_full() {
                    self.recorder.flush(environment.clock.now_ns()).await?;
                    charge.set(0);
                }
                let labels = rule.recorded_labels(&series.labels)?;
                charge.grow(series_bytes(&labels) as u64)?;
                for (ts_ns, value) in &series.points {
                    self.recorder.add(labels.clone(), *ts_ns, value);
                }
            }
        }
        self.recorder.flush(environment.clock.now_ns()).await
    }

    /// Whether the missed evaluations at `steps` can show since when the alerts of `rule` are pending. If there are no rows for
    /// that time, an expression may seem to hold only because its window includes older rows.
    async fn can_extend_alerts(&self, rule: &ParsedRule, steps: Steps) -> Result<bool> {
        // An alert without `for` has no state that the past could change.
        if rule.timing.hold_ns == 0 {
            return Ok(false);
        }
        let range = TimeRange::new(steps.start_ns.saturating_add(1), steps.end_ns.saturating_add(1));
        self.environment.engines.has_rows(&self.scope, &rule.expression, range).await
    }

    /// Moves the start of pending alerts back to the first missed evaluation since which the expression has held.
    async fn extend_alerts(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        series: Vec<MetricSeries>,
        steps: Steps,
        offset_ns: i64,
    ) -> Result<()> {
        let last_ns = steps.end_ns - offset_ns;
        let mut samples = Vec::new();
        let mut starts = Vec::new();
        for MetricSeries { labels, points } in series {
            // Only series that still had a result at the last step matter. Their start is the first step of
            // the unbroken run that ends there.
            let Some((_, value)) = points.last().filter(|(ts_ns, _)| *ts_ns == last_ns).cloned() else {
                continue;
            };
            let newest_first = (0..).zip(points.iter().rev());
            let held = newest_first.take_while(|(step, (ts_ns, _))| *ts_ns == last_ns - step * steps.step_ns);
            starts.push(held.last().map_or(last_ns, |(_, (ts_ns, _))| *ts_ns) + offset_ns);
            samples.push(ResultSample { labels, value });
        }
        let labels = self.expand_labels(rule, samples, steps.end_ns).await?;
        let Some(state) = self.rules.get_mut(at) else { return Ok(()) };
        for (labels, start_ns) in labels.iter().zip(starts) {
            state.alerts.extend_back(labels, steps.end_ns + steps.step_ns, start_ns);
        }
        Ok(())
    }
}
