//! Evaluates an alerting rule over the data that remains when some is missing. The frozen recording rules
//! that it reads are computed in memory first, because storing their results would leave sums that are too
//! low.
//!
//! `stages_of` lists those rules in dependency order, followed by the alerting rule. `run_stages` then finds
//! the time at which the missing data ends (`border`), and shortens the lookback to hide the last samples
//! before it. It gives up if the missing data could itself produce a result (`effect_of`). Otherwise it
//! computes each rule into an in-memory overlay (`compute`), and evaluates the alerting rule on top.

use super::Query;
use super::effect::{Effect, MissingData};
use crate::alert::Basis;
use crate::engines::{Engines, Scope};
use crate::evaluator::inputs::FrozenRules;
use crate::evaluator::missed::STEPS_MAX;
use crate::evaluator::outage::LossKind;
use crate::evaluator::{GroupEvaluator, series_bytes};
use crate::expand::{METRIC_NAME, ResultSample};
use crate::file::slo;
use crate::recorder::Recorder;
use base::unit::{MS_NS, SECOND_NS};
use base::{ErrorKind, Result};
use model::memory_store::MemoryStore;
use model::{Labels, MatchOp, Matcher, Signal, StreamStats, TimeRange};
use query::shared::eval::window::Steps;
use quota::{Charge, limit};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// While rows are unavailable, only samples up to this age are used. An older sample has probably been
/// superseded by an unavailable one.
const FRESH_NS: i64 = 75 * SECOND_NS;

/// Maximum number of rule dependencies that are followed from one alerting rule. It stops cycles of rules
/// that read each other.
const READINGS_MAX: usize = 64;

/// Minimum time allowed for computing the frozen rules that one alerting rule reads. More is allowed until the next evaluation is
/// due. A rule may be frozen because its query never ends, and must not delay the other rules in the group of the alerting rule.
const PATIENCE_NS_MIN: i64 = 5 * SECOND_NS;

/// Memory of a computed sample.
const SAMPLE_BYTES: usize = 200;

/// A query, and how far back the rules that read it need its results.
struct Stage {
    query: Query,
    span_ns: i64,
}

/// The stored results of a frozen rule, and of others with its name and labels.
struct StoredResults {
    /// Time of the newest sample of each series.
    last_ns: BTreeMap<Labels, i64>,
    /// The newest of these times that is at least one interval old; `i64::MIN` if there is none.
    ended_ns: i64,
}

/// The point in time that separates the last rows of silent streams and frozen rules from the remaining data.
struct Border {
    /// Time of the newest row of a silent stream or frozen rule.
    last_row_ns: i64,
    /// Whether a range selector still includes such rows, or may be missing other rows.
    has_gaps: bool,
}

impl GroupEvaluator {
    /// Evaluates `alert`, the rule at the position `at`, over the remaining data. Returns `None` if the
    /// missing data itself could produce results. Also returns `None` if a query fails, because the missing
    /// data is the more useful error to report.
    pub(super) async fn query_remainder(
        &self,
        at: usize,
        alert: Query,
        frozen: &FrozenRules,
        is_readable: bool,
        ts_ns: i64,
    ) -> Option<(Vec<ResultSample>, Basis)> {
        let reads_frozen = !self.frozen_inputs(&alert.rule, frozen)?.is_empty();
        let evaluation = async {
            let stages = self.stages_of(alert, frozen, ts_ns).await?;
            // First try with only the known losses. If that is not possible, assume that any recent rows may
            // be missing.
            if is_readable && stages.iter().all(Stage::knows_its_losses) {
                match self.run_stages(&stages, None).await {
                    Err(error) if error.kind() == ErrorKind::Unavailable => {}
                    outcome => return outcome.ok()?,
                }
            }
            let frozen_ns = self.rules.get(at)?.freeze.map_or(ts_ns, |freeze| freeze.since_ns);
            self.run_stages(&stages, Some(self.data_ns(frozen_ns.max(ts_ns - FRESH_NS)))).await.ok()?
        };
        if !reads_frozen {
            return evaluation.await;
        }
        let patience_ns = (ts_ns + self.interval_ns - self.environment.clock.now_ns()).max(PATIENCE_NS_MIN);
        tokio::time::timeout(Duration::from_nanos(patience_ns.unsigned_abs()), evaluation).await.ok()?
    }

    /// Returns the frozen rules that `alert` depends on, each before the rules that read it, and then
    /// `alert`. Returns `None` if this node lacks the definition of one, or if there are too many.
    async fn stages_of(&self, alert: Query, frozen: &FrozenRules, ts_ns: i64) -> Option<Vec<Stage>> {
        // A breadth-first search. Each rule is paired with how far back its results are needed: the sum of
        // the ranges of the rules that lead to it.
        let mut readings = vec![(alert.rule.clone(), 0_i64)];
        let mut next = 0;
        while let Some((reader, span_ns)) = readings.get(next).cloned() {
            let range_ns = reader.sources().iter().filter_map(|source| source.range_ns).max().unwrap_or(0);
            let inputs = self.frozen_inputs(&reader, frozen)?;
            readings.extend(inputs.into_iter().map(|input| (input, span_ns.saturating_add(range_ns))));
            if readings.len() > READINGS_MAX {
                return None;
            }
            next += 1;
        }
        let mut stages: Vec<Stage> = Vec::new();
        for (rule, span_ns) in readings.into_iter().skip(1).rev() {
            match stages.iter_mut().find(|stage| stage.query.rule == rule) {
                Some(stage) => stage.span_ns = stage.span_ns.max(span_ns),
                None => stages.push(Stage { query: self.query_of(rule, ts_ns).await, span_ns }),
            }
        }
        stages.push(Stage { query: alert, span_ns: 0 });
        Some(stages)
    }

    /// Runs `stages` in their order. With `unavailable_ns`, any rows from that time on may be missing.
    async fn run_stages(
        &self,
        stages: &[Stage],
        unavailable_ns: Option<i64>,
    ) -> Result<Option<(Vec<ResultSample>, Basis)>> {
        let Some((Stage { query: alert, .. }, inputs)) = stages.split_last() else { return Ok(None) };
        let computed = MemoryStore::new();
        let mut engines = self.unrestricted.engines.with_overlay(&computed);
        if unavailable_ns.is_some() {
            engines = engines.tolerating_missing_data();
        }
        let mut stored = Vec::new();
        for input in inputs {
            stored.push(input.stored_results(&engines).await?);
        }
        let border = self.border(stages, &stored, unavailable_ns);
        // The shorter lookback hides the last samples of silent series.
        let lookback_ns =
            alert.data_ns.saturating_sub(border.last_row_ns).clamp(MS_NS, engines.lookback_ns());
        let may_lack_any = unavailable_ns.is_some() || lookback_ns < engines.lookback_ns();
        if effect_of(stages, border.has_gaps, may_lack_any) == Effect::Any {
            return Ok(None);
        }
        let engines = engines.with_lookback(lookback_ns);
        let mut charge = self.new_charge();
        for (input, stored) in inputs.iter().zip(&stored) {
            let step_ns = input.query.scope.window_ns;
            let end_ns = input.query.data_ns.min(alert.data_ns);
            let missing_ns = end_ns.saturating_sub(stored.ended_ns).saturating_sub(1).max(0);
            let length_ns = missing_ns.min(input.span_ns).min(self.environment.outage_tolerance_ns);
            let steps =
                Steps { start_ns: end_ns - (length_ns / step_ns).min(STEPS_MAX) * step_ns, end_ns, step_ns };
            self.compute(&input.query, &engines, (steps, stored), (&computed, &mut charge)).await?;
        }
        let engines = alert.rule.group.restrict(&engines);
        let results = engines.instant(&alert.scope, &alert.rule.parsed().expression, alert.data_ns).await?;
        Ok(Some((
            results,
            if border.has_gaps { Basis::Unknown } else { Basis::RowsAfter(border.last_row_ns) },
        )))
    }

    /// Finds the border for `stages`, whose frozen rules have the `stored` results.
    fn border(&self, stages: &[Stage], stored: &[StoredResults], unavailable_ns: Option<i64>) -> Border {
        let mut border =
            Border { last_row_ns: unavailable_ns.unwrap_or(i64::MIN), has_gaps: unavailable_ns.is_some() };
        for (at, Stage { query, span_ns }) in stages.iter().enumerate() {
            // The lookback is shortened for the newest step. Earlier steps still see the last samples of silent series.
            let reach_ns =
                if *span_ns == 0 { 0 } else { span_ns.saturating_add(query.engines.lookback_ns()) };
            let oldest_ns = query.data_ns.saturating_sub(reach_ns);
            for loss in &query.losses {
                let LossKind::SilentStreams { last_row_ns } = loss.kind else {
                    border.has_gaps = true;
                    continue;
                };
                border.last_row_ns = border.last_row_ns.max(last_row_ns);
                border.has_gaps |= last_row_ns > oldest_ns.saturating_sub(loss.range_ns);
            }
            if let Some(StoredResults { last_ns, ended_ns }) = stored.get(at) {
                border.last_row_ns = border.last_row_ns.max(*ended_ns);
                // Even a series with a new sample may lack earlier ones, because a rule that thaws is backfilled later.
                border.has_gaps |= last_ns.values().any(|last_ns| *last_ns > oldest_ns)
                    || *span_ns > self.environment.outage_tolerance_ns;
            }
        }
        border
    }

    /// Adds the results that the recording rule of `query` would have had at `steps` to `computed`, unless they are `stored`.
    async fn compute(
        &self,
        query: &Query,
        engines: &Engines,
        (steps, stored): (Steps, &StoredResults),
        (computed, charge): (&MemoryStore, &mut Charge),
    ) -> Result<()> {
        let rule = query.rule.parsed();
        let Steps { end_ns, step_ns, .. } = steps;
        let all_series =
            query.rule.group.restrict(engines).range(&query.scope, &rule.expression, steps).await?;
        let limits = self.limits();
        let limit = limit!(limits.ruler_max_rule_evaluation_results);
        self.check(limit, all_series.len(), "the number of series of the rule")?;
        let mut recorder = Recorder::new(Arc::new(computed.clone()), query.rule.group.key.tenant.clone());
        for series in all_series {
            let labels = rule.recorded_labels(&series.labels)?;
            charge.grow((series_bytes(&labels) + series.points.len() * SAMPLE_BYTES) as u64)?;
            let last_ns = stored.last_ns.get(&labels).copied().unwrap_or(i64::MIN);
            let stored_count = series.points.partition_point(|(ts_ns, _)| *ts_ns <= last_ns);
            for (at, (ts_ns, value)) in series.points.iter().enumerate().skip(stored_count) {
                recorder.add(labels.clone(), *ts_ns, value);
                let next_ns = series.points.get(at + 1).map_or(end_ns + step_ns, |(next_ns, _)| *next_ns);
                // The next step has no result, so end the series there, as a regular evaluation would.
                if next_ns > ts_ns + step_ns {
                    recorder.end_series(labels.clone(), ts_ns + step_ns);
                }
            }
            if recorder.is_full() {
                recorder.flush(end_ns).await?;
            }
        }
        recorder.flush(end_ns).await
    }
}

impl Stage {
    fn knows_its_losses(&self) -> bool {
        self.query.losses.iter().all(|loss| loss.kind != LossKind::Unknown)
    }

    /// The stored results that the readers of the recording rule can see.
    async fn stored_results(&self, engines: &Engines) -> Result<StoredResults> {
        let Query { rule, scope, data_ns, .. } = &self.query;
        let start_ns = data_ns.saturating_sub(self.span_ns).saturating_sub(engines.lookback_ns());
        let definition = &rule.parsed().definition;
        let labels = definition.labels.iter().map(|(name, value)| (name.as_str(), value));
        let labels = labels.chain([(METRIC_NAME, &definition.record)]);
        let matchers: Vec<_> =
            labels.map(|(name, value)| Matcher::new(name, MatchOp::Equal, value)).collect::<Result<_>>()?;
        let own = Scope { tenants: vec![rule.group.key.tenant.clone()], ..scope.clone() };
        let streams =
            engines.streams(&own, Signal::Sample, TimeRange::new(start_ns, data_ns + 1), &matchers).await?;
        let last_of = |stats: &StreamStats| {
            Some((stats.stream.labels.clone(), stats.runs.iter().map(|run| run.max_ns).max()?))
        };
        let last_ns = BTreeMap::from_iter(streams.iter().filter_map(last_of));
        let ended = last_ns.values().filter(|last_ns| **last_ns <= data_ns - scope.window_ns);
        Ok(StoredResults { ended_ns: ended.max().copied().unwrap_or(i64::MIN), last_ns })
    }
}

/// Returns how the missing data can affect the result of the last of `stages`, by passing each stage's effect
/// on to the stages that read its metric. If `may_lack_any` is set, every selector may be missing series.
fn effect_of(stages: &[Stage], has_gaps: bool, may_lack_any: bool) -> Effect {
    let mut effects: Vec<(&str, Effect)> = Vec::new();
    for Stage { query, .. } in stages {
        let of_selector = |matchers: &[Matcher]| {
            let is_selected =
                |name: &str| matchers.iter().all(|one| one.name != METRIC_NAME || one.matches(name));
            let of_inputs = effects.iter().filter(|(name, _)| is_selected(name));
            let has_loss = may_lack_any || query.losses.iter().any(|loss| loss.matchers == matchers);
            let own = if has_loss { Effect::Fewer } else { Effect::None };
            of_inputs.map(|(_, effect)| Effect::Fewer.max(*effect)).fold(own, Effect::max)
        };
        let rule = query.rule.parsed();
        let effect = match rule.definition.record.as_str() {
            name if slo::is_error_ratio(name) => Effect::Fewer,
            _ => MissingData { has_gaps, of_selector: &of_selector }.effect_on(&rule.expression),
        };
        effects.push((&rule.definition.record, effect));
    }
    effects.last().map_or(Effect::Any, |(_, effect)| *effect)
}
