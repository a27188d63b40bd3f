//! Evaluates the past windows in a rule's backlogs, and queues the results that nobody has been notified
//! about.
//!
//! `evaluate_windows` runs the rule as a range query. `enter_results` drops the results that the ledger
//! already has. For windows that the ledger does not cover, `recorded_alerts` looks in the alerts metric
//! instead. `keep_result` queues the rest, so that they take part in the next regular evaluations.

use super::ledger::{Novelty, SeriesId};
use super::{AGE_NS_MAX, LateResult};
use crate::alert::AlertState;
use crate::engines::Scope;
use crate::evaluator::{ALERTS_FOR_STATE, GroupEvaluator, alert_labels};
use crate::expand::{ALERT_NAME, ResultSample};
use crate::expression::{Ambiguous, Expression};
use crate::group::ParsedRule;
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{ErrorKind, Result};
use model::Labels;
use model::labels::GoQuoted;
use query::promql::run::MetricSeries;
use query::shared::eval::window::Steps;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// Time after which windows that could not be read are tried again.
pub(super) const RETRY_PAUSE_NS: i64 = MINUTE_NS;

/// Longest time and most windows that one query covers.
const QUERY_NS_MAX: i64 = HOUR_NS;
const QUERY_STEPS_MAX: i64 = 1000;

/// Maximum number of queries for each backlog in one evaluation.
const QUERIES_MAX: usize = 16;

/// A rule starts no further query after this fraction (1/N) of the interval, so that the other alerts of its
/// group are not delayed. Each backlog still gets one query.
const INTERVAL_PARTS: u64 = 4;

/// Maximum number of late results that are queued for later evaluations.
const WAITING_MAX: usize = 10_000;

/// An alert that was active up to this long after a window, plus the rule's grace period, counts as having
/// reported that window.
const REPORT_DELAY_NS: i64 = MINUTE_NS;

/// The reason why a window is in a backlog: it was never evaluated, or late rows have arrived in it.
#[derive(Clone, Copy, PartialEq)]
enum Cause {
    Missed,
    Changed,
}

/// A series with the results that are not in the ledger.
struct Candidate {
    labels: Labels,
    /// Each window's end, its value, and whether the ledger considers it new.
    points: Vec<(i64, f64, Novelty)>,
}

impl GroupEvaluator {
    /// Works on the backlogs of the rule at the position `at`, in the evaluation for `ts_ns`.
    pub(super) async fn catch_up(&mut self, at: usize, ts_ns: i64) {
        let group = self.group.clone();
        let Some(rule) = group.rules.get(at) else { return };
        let deadline =
            Instant::now() + Duration::from_nanos(self.interval_ns.unsigned_abs() / INTERVAL_PARTS);
        for cause in [Cause::Missed, Cause::Changed] {
            for _ in 0..QUERIES_MAX {
                let Some(steps) = self.next_windows(at, cause) else { break };
                if let Err(error) = self.evaluate_windows(at, rule, (steps, cause), ts_ns).await {
                    self.warn_of_late_events(at, format!("late lines or spans cannot be evaluated: {error}"));
                }
                if Instant::now() > deadline {
                    break;
                }
            }
        }
    }

    fn next_windows(&mut self, at: usize, cause: Cause) -> Option<Steps> {
        let events = self.late_events(at)?;
        let step_ns = events.windows.step_ns;
        let newest_ns = events.newest_ns;
        let grid = Steps { start_ns: newest_ns - AGE_NS_MAX, end_ns: newest_ns - step_ns, step_ns };
        let backlog = if cause == Cause::Missed { &mut events.missed } else { &mut events.changed };
        backlog.take(grid, (QUERY_NS_MAX / step_ns).clamp(1, QUERY_STEPS_MAX))
    }

    async fn evaluate_windows(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        (steps, cause): (Steps, Cause),
        ts_ns: i64,
    ) -> Result<()> {
        let environment = self.environment.clone();
        let mut series = environment.engines.range(&self.scope, &rule.expression, steps).await;
        if series.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable) {
            if let Some(events) = self.late_events(at) {
                events.unreadable.add(steps.start_ns..=steps.end_ns, steps.step_ns);
                events.retry_ns = events.newest_ns + RETRY_PAUSE_NS;
            }
            // For a rule with late-event windows, missing rows cannot produce a false result, so evaluate the
            // readable rows now.
            series = environment
                .engines
                .tolerating_missing_data()
                .range(&self.scope, &rule.expression, steps)
                .await;
        }
        let candidates = self.enter_results(at, series?);
        let sample = |candidate: &Candidate| {
            let value = candidate.points.last().map_or(0.0, |(_, value, _)| *value);
            ResultSample { labels: candidate.labels.clone(), value: value.into() }
        };
        let alerts = self.expand_labels(rule, candidates.iter().map(sample).collect(), ts_ns).await?;
        let is_unknown =
            |candidate: &Candidate| candidate.points.iter().any(|point| point.2 == Novelty::Unknown);
        let recorded = match candidates.iter().any(is_unknown) {
            // If the recorded alerts cannot be read, a notification is repeated rather than lost.
            true => self.recorded_alerts(at, rule, steps).await.unwrap_or_default(),
            false => BTreeMap::new(),
        };
        let firing = self.rules.get(at).into_iter().flat_map(|state| state.alerts.active());
        let firing = firing.filter(|alert| cause == Cause::Missed && alert.state == AlertState::Firing);
        // The receivers of these alerts have had an open incident during all missed windows.
        let open: BTreeSet<Labels> = firing.map(|alert| alert.texts.labels.clone()).collect();
        let Some(grace_ns) = self.late_events(at).map(|events| events.windows.grace_ns) else {
            return Ok(());
        };
        for (mut candidate, alert) in
            candidates.into_iter().zip(alerts).filter(|(_, alert)| !open.contains(alert))
        {
            let was_reported = |end_ns: i64| {
                let times_ns = end_ns..=end_ns + grace_ns + REPORT_DELAY_NS;
                recorded.get(&alert).is_some_and(|active_ns| active_ns.range(times_ns).next().is_some())
            };
            candidate
                .points
                .retain(|(end_ns, _, novelty)| *novelty != Novelty::Unknown || !was_reported(*end_ns));
            self.keep_result(at, candidate, alert, ts_ns);
        }
        Ok(())
    }

    /// Records `series` in the ledger, and returns the results that were not already known.
    fn enter_results(&mut self, at: usize, series: Vec<MetricSeries>) -> Vec<Candidate> {
        let Some(events) = self.late_events(at) else { return Vec::new() };
        let mut candidates = Vec::new();
        for MetricSeries { labels, points } in series {
            let id = SeriesId::of(&labels);
            let judge = |(end_ns, value): (i64, f64)| {
                (end_ns, value, events.ledger.novelty(&events.windows, id, end_ns, value))
            };
            let mut points: Vec<_> =
                points.iter().map(|(end_ns, value)| judge((*end_ns, value.float().unwrap_or(0.0)))).collect();
            points
                .iter()
                .for_each(|(end_ns, value, _)| events.ledger.note(id, *end_ns, *value, events.newest_ns));
            points.retain(|(.., novelty)| *novelty != Novelty::Known);
            if !points.is_empty() {
                candidates.push(Candidate { labels, points });
            }
        }
        candidates
    }

    /// Reads the alerts metric to find the windows, from `steps` on, in which each alert of `rule` was
    /// active. Returns only the windows that the ledger does not cover.
    async fn recorded_alerts(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        steps: Steps,
    ) -> Result<BTreeMap<Labels, BTreeSet<i64>>> {
        let Some(events) = self.late_events(at) else { return Ok(BTreeMap::new()) };
        let step_ns = events.windows.interval_ns;
        let lag_ns = events.windows.lag_ns;
        // The time of the last regular evaluation whose window ends at or before `end_ns`.
        let evaluated_until = |end_ns: i64| end_ns - (end_ns - events.newest_ns).rem_euclid(step_ns) + lag_ns;
        let last_ns = (steps.end_ns + events.windows.grace_ns + REPORT_DELAY_NS).min(events.newest_ns);
        let times =
            Steps { start_ns: evaluated_until(steps.start_ns), end_ns: evaluated_until(last_ns), step_ns };
        let selector = format!("{ALERTS_FOR_STATE}{{{ALERT_NAME}={}}}", GoQuoted(&rule.definition.alert));
        let selector = Expression::parse(&selector, Ambiguous::PromQl)?;
        let scope = Scope { tenants: vec![self.group.key.tenant.clone()], ..self.scope.clone() };
        let engines = self.unrestricted.engines.tolerating_missing_data().with_lookback(step_ns);
        let recorded = engines.range(&scope, &selector, times).await?;
        let Some(events) = self.late_events(at) else { return Ok(BTreeMap::new()) };
        let active = |series: MetricSeries| {
            let ends_ns = series.points.iter().map(|(ts_ns, _)| ts_ns - lag_ns);
            (
                alert_labels(&series.labels),
                ends_ns.filter(|end_ns| events.ledger.is_unknown(*end_ns)).collect(),
            )
        };
        Ok(recorded.into_iter().map(active).collect())
    }

    /// Queues the new results of `candidate`, so that they count towards `alert` from the evaluation at
    /// `ts_ns` on.
    fn keep_result(&mut self, at: usize, candidate: Candidate, alert: Labels, ts_ns: i64) {
        let Some(state) = self.rules.get_mut(at) else { return };
        let Some(events) = state.late.events.as_deref_mut() else { return };
        let id = SeriesId::of(&candidate.labels);
        let windows = &events.windows;
        // An episode is a run of consecutive windows with a result, given by its first and last end time.
        // `count` is the number of new results in episodes that last as long as `for`, and `peak` is the
        // highest of them.
        let mut episode_ns = (0, i64::MIN);
        let mut count = 0;
        let mut peak = None;
        for (end_ns, value, novelty) in candidate.points {
            if end_ns > episode_ns.1 {
                episode_ns = events.ledger.episode_ns(id, end_ns);
            }
            let length_ns = episode_ns.1 - episode_ns.0;
            let has_fired = novelty != Novelty::Overlapped && length_ns >= windows.hold_ns;
            if windows.hold_ns > 0 && (has_fired || episode_ns.1 == events.newest_ns) {
                state.alerts.backdate(&alert, length_ns.min(windows.hold_ns), ts_ns);
            }
            if has_fired {
                count += 1;
                peak = peak.filter(|(_, highest)| *highest >= value).or(Some((end_ns, value)));
            }
        }
        let Some((window_ns, value)) = peak else { return };
        // The result stays in force for as many evaluations as its windows span: at least one, and otherwise
        // no longer than the rule's longest range.
        let evaluations = ((count * windows.step_ns).min(windows.reach_ns) / windows.interval_ns).max(1);
        let known = events.results.get(&candidate.labels).map(|known| known.evaluations_left);
        if known.is_none() && events.results.len() >= WAITING_MAX {
            let text = format!(
                "late lines or spans would begin more than {WAITING_MAX} alerts; the others are left out"
            );
            return self.warn_of_late_events(at, text);
        }
        let evaluations_left = known.unwrap_or(0).max(evaluations);
        events
            .results
            .insert(candidate.labels, LateResult { value, window_ns, alert_labels: alert, evaluations_left });
    }
}
