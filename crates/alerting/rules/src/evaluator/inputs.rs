//! Spreads a freeze from a recording rule to the rules that read its results. A frozen rule records nothing,
//! so its readers would wrongly conclude that its series are absent.
//!
//! Another node may evaluate the reader, so each group announces its frozen recording rules in the metric
//! [`RULE_FROZEN`] (`announce_frozen`). A sample's value is the Unix time, in seconds, until which the
//! announcement holds. Other groups query that metric (`frozen_elsewhere`), and `frozen_input` decides
//! whether a rule must freeze too.

use super::freeze::freezes;
use super::{GroupEvaluator, RULE_FROZEN, RULE_GROUP};
use crate::expand::{METRIC_NAME, ResultSample};
use crate::expression::{Ambiguous, Expression};
use crate::file::slo::SLO;
use crate::group::{Group, GroupRule, ParsedRule};
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Error, ErrorKind, Result};
use model::Labels;
use query::promql::query::LOOKBACK_NS;
use std::collections::BTreeSet;

/// Labels of [`RULE_FROZEN`]: the metric of a recording rule, and [`super::freeze::Freeze::depth`].
const RECORD: &str = "record";
const DEPTH: &str = "depth";

/// Label on [`RULE_FROZEN`] that identifies the group owner's selectors, so that a team's rule freezes only
/// that team's rules.
const POLICY: &str = "policy";

/// Maximum length of a chain of rules along which a freeze spreads. Without this limit, rules that read each
/// other would never thaw.
const DEPTH_MAX: u32 = 5;

/// Time for which an announcement holds beyond two intervals, so that it outlasts the move of its group to another node.
const ANNOUNCEMENT_GRACE_NS: i64 = 30 * SECOND_NS;

/// Frozen recording rule, on whose stored results others must not rely.
#[derive(Clone, Debug)]
pub(super) struct FrozenRule {
    name: String,
    /// All SLOs record the same metrics, and only this label tells them apart.
    slo: Option<String>,
    depth: u32,
}

/// The frozen recording rules that a group knows of during an evaluation.
#[derive(Default)]
pub(super) struct FrozenRules {
    known: Vec<FrozenRule>,
    /// The error that prevented reading the announcements of other groups. Every rule in those groups then
    /// counts as frozen.
    failure: Option<Error>,
}

impl FrozenRule {
    fn of(rule: &ParsedRule, depth: u32) -> Self {
        Self { name: rule.definition.record.clone(), slo: rule.definition.labels.get(SLO).cloned(), depth }
    }

    fn is(&self, rule: &GroupRule) -> bool {
        let definition = &rule.parsed().definition;
        self.name == definition.record && self.slo.as_ref() == definition.labels.get(SLO)
    }

    fn is_read_by(&self, expression: &Expression) -> bool {
        expression.names_metric(&self.name, self.slo.as_deref().map(|slo| (SLO, slo)))
    }

    fn from_sample(sample: &ResultSample) -> Option<Self> {
        let name = sample.labels.get(RECORD)?.to_owned();
        let slo = sample.labels.get(SLO).map(str::to_owned);
        Some(Self { name, slo, depth: sample.labels.get(DEPTH)?.parse().ok()? })
    }

    fn labels(&self, group: &Group) -> Labels {
        let key = group.key.to_string();
        let policy = group.definition.policy().selectors_id();
        let depth = self.depth.to_string();
        let pairs = [(METRIC_NAME, RULE_FROZEN), (RULE_GROUP, &key), (RECORD, &self.name), (DEPTH, &depth)];
        let optional = [policy.as_deref().map(|id| (POLICY, id)), self.slo.as_deref().map(|slo| (SLO, slo))];
        group.own_labels(Labels::from_pairs(pairs.into_iter().chain(optional.into_iter().flatten())))
    }
}

impl GroupEvaluator {
    /// Returns the rule at the position `at` if it is a recording rule whose stored results are incomplete at
    /// `ts_ns`, and its freeze may still spread.
    fn frozen_rule(&self, at: usize, ts_ns: i64) -> Option<FrozenRule> {
        let rule = self.group.rules.get(at)?;
        let state = self.rules.get(at)?;
        // The samples for the time of a freeze are written after the evaluation that ends it.
        let freeze = state.freeze.or(state.gap.filter(|gap| gap.thawed_ns == ts_ns).map(|gap| gap.freeze))?;
        (!rule.definition.is_alert() && freeze.depth < DEPTH_MAX).then(|| FrozenRule::of(rule, freeze.depth))
    }

    /// Writes which rules of the group are frozen at `ts_ns`.
    pub(super) fn announce_frozen(&mut self, ts_ns: i64) {
        let count = if self.is_covered(ts_ns) { 0 } else { self.rules.len() };
        let frozen = (0..count).filter_map(|at| self.frozen_rule(at, ts_ns));
        let announced: BTreeSet<Labels> = frozen.map(|rule| rule.labels(&self.group)).collect();
        let valid_ns = self.interval_ns.saturating_mul(2).saturating_add(ANNOUNCEMENT_GRACE_NS);
        for labels in &announced {
            self.recorder.add(labels.clone(), ts_ns, &(ts_ns.saturating_add(valid_ns) as f64 / 1e9).into());
        }
        for ended in self.announced.difference(&announced) {
            self.recorder.end_series(ended.clone(), ts_ns);
        }
        self.announced = announced;
    }

    /// Whether `rule` reads results of another group.
    fn reads_other_groups(&self, rule: &ParsedRule) -> bool {
        self.scope.tenants.iter().any(|tenant| {
            let share = self.environment.shares.of(tenant);
            share.records.any_read_by(&rule.expression, |input| input.group.key != self.group.key)
        })
    }

    /// Frozen rules of other groups at `ts_ns`.
    pub(super) async fn frozen_elsewhere(&self, ts_ns: i64) -> FrozenRules {
        match self.read_announcements(ts_ns).await {
            Ok(known) => FrozenRules { known, failure: None },
            Err(error) => FrozenRules { known: Vec::new(), failure: Some(error).filter(freezes) },
        }
    }

    /// Reads which rules other groups have announced as frozen. Skips the query if no rule here reads another
    /// group.
    async fn read_announcements(&self, ts_ns: i64) -> Result<Vec<FrozenRule>> {
        if !self.group.rules.iter().any(|rule| self.reads_other_groups(rule)) {
            return Ok(Vec::new());
        }
        let engines = &self.unrestricted.engines;
        let selector = Expression::parse(RULE_FROZEN, Ambiguous::PromQl)?;
        let _permit = self.environment.shares.evaluation(&self.share).await;
        let mut samples = engines.newest(&self.scope, &selector, ts_ns, LOOKBACK_NS).await;
        if samples.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable) {
            // Retries with a lookback of one minute, which may not need object storage.
            samples = engines.newest(&self.scope, &selector, ts_ns, MINUTE_NS).await;
        }
        let group = self.group.key.to_string();
        let policy = self.group.definition.policy().selectors_id();
        let holds = |sample: &&ResultSample| {
            sample.labels.get(RULE_GROUP) != Some(&group)
                && sample.labels.get(POLICY).is_none_or(|id| Some(id) == policy.as_deref())
                && sample.value.float().is_some_and(|until_s| until_s * 1e9 > ts_ns as f64)
        };
        Ok(samples?.iter().filter(holds).filter_map(FrozenRule::from_sample).collect())
    }

    /// Combines the frozen rules `elsewhere` with this group's frozen rules, except the rule at position
    /// `at`.
    pub(super) fn frozen_beside(&self, at: usize, elsewhere: &FrozenRules, ts_ns: i64) -> FrozenRules {
        let own =
            (0..self.rules.len()).filter(|other| *other != at).filter_map(|at| self.frozen_rule(at, ts_ns));
        let failure = elsewhere.failure.as_ref().map(|error| Error::unavailable(error.to_string()));
        FrozenRules { known: own.chain(elsewhere.known.iter().cloned()).collect(), failure }
    }

    /// Returns the error and the freeze depth for `rule` if it may read the results of a frozen rule.
    pub(super) fn frozen_input(&self, rule: &ParsedRule, frozen: &FrozenRules) -> Option<(Error, u32)> {
        if let Some(error) = frozen.failure.as_ref().filter(|_| self.reads_other_groups(rule)) {
            return Some((Error::unavailable(error.to_string()), 0));
        }
        let inputs = frozen.known.iter().filter(|input| input.is_read_by(&rule.expression));
        let FrozenRule { name, depth, .. } = inputs.min_by_key(|input| input.depth)?;
        let error = Error::unavailable(format!("the expression reads the results of the frozen rule {name}"));
        Some((error, depth.saturating_add(1)))
    }

    /// The `frozen` rules that `reader` reads; `None` if this node lacks the definition of one.
    pub(super) fn frozen_inputs(&self, reader: &GroupRule, frozen: &FrozenRules) -> Option<Vec<GroupRule>> {
        let expression = &reader.parsed().expression;
        let mut inputs = Vec::new();
        let read = Vec::from_iter(frozen.known.iter().filter(|known| known.is_read_by(expression)));
        for tenant in &reader.group.source_tenants {
            // The callback always returns false, so that `any_read_by` visits every rule that the expression
            // reads.
            self.environment.shares.of(tenant).records.any_read_by(expression, |input| {
                let may_be_frozen = || {
                    read.iter().any(|known| known.is(input))
                        || (frozen.failure.is_some() && input.group.key != self.group.key)
                };
                let is_read = || FrozenRule::of(input.parsed(), 0).is_read_by(expression);
                if may_be_frozen() && is_read() && !input.parsed().is_paused && !inputs.contains(input) {
                    inputs.push(input.clone());
                }
                false
            });
        }
        let has_all = read.iter().all(|known| inputs.iter().any(|input| known.is(input)));
        inputs.retain(|input| input != reader);
        has_all.then_some(inputs)
    }

    /// Flushes the results of earlier rules if `rule` may read them, or if many are waiting. `stored`
    /// remembers a failure for the rest of the evaluation, so that a store that is down is not tried again.
    /// Returns an error if `rule` names a metric whose newest samples could not be stored.
    pub(super) async fn write_inputs_of(&mut self, rule: &ParsedRule, stored: &mut Result<()>) -> Result<()> {
        let is_down = stored.is_err() && self.recorder.is_failing();
        let is_read = self.recorder.metric_names().any(|name| rule.expression.may_read(name));
        if !is_down
            && (is_read || self.recorder.is_full())
            && let Err(error) = self.recorder.flush(self.environment.clock.now_ns()).await
        {
            if is_read && !self.recorder.is_failing() {
                return Err(error);
            }
            *stored = Err(error);
        }
        let Err(error) = stored else { return Ok(()) };
        match self.recorder.metric_names().find(|name| rule.expression.names_metric(name, None)) {
            Some(name) => {
                Err(Error::unavailable(format!("the newest samples of {name} are not stored: {error}")))
            }
            None => Ok(()),
        }
    }
}
