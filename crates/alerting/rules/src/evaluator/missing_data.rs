//! Evaluates rules while Trefoil itself lacks data that they read. An alert then fires or resolves only if
//! the remaining data justifies it.
//!
//! `query_rule` first looks for data that known outages have lost (`find_losses`). Without a loss, it runs
//! the query as usual. With a loss or an unavailable store, a recording rule gets an error, and an alerting
//! rule gets only the results that the missing data cannot have caused (`query_remainder`).

mod effect;
mod remainder;

pub(super) use effect::{Effect, effect_of_missing_rows};

use super::GroupEvaluator;
use super::inputs::FrozenRules;
use super::outage::{Loss, LossKind};
use crate::alert::Basis;
use crate::engines::{Engines, Scope};
use crate::expand::ResultSample;
use crate::group::GroupRule;
use base::{Error, ErrorKind, Result};
use model::PartialResponse;

/// Describes why and how the data of a rule is incomplete.
pub(super) struct Lack {
    pub cause: Error,
    /// Whether current data is missing, which freezes the rule. Otherwise, only the range of a selector has a
    /// gap.
    pub freezes: bool,
    pub basis: Basis,
}

/// The query of a rule, as its own group runs it in one evaluation.
pub(super) struct Query {
    pub rule: GroupRule,
    pub engines: Engines,
    pub scope: Scope,
    pub data_ns: i64,
    losses: Vec<Loss>,
}

impl Query {
    /// Summarizes the losses of the query; `None` if none matters. A recording rule ignores a gap in its
    /// range, because waiting would not fill it.
    fn lack(&self) -> Option<Lack> {
        let freezing = self.losses.iter().find(|loss| loss.kind != LossKind::Gap);
        let loss = freezing.or(self.losses.first().filter(|_| self.rule.parsed().definition.is_alert()))?;
        Some(Lack {
            cause: Error::unavailable(loss.cause.clone()),
            freezes: freezing.is_some(),
            basis: Basis::Unknown,
        })
    }
}

impl GroupEvaluator {
    /// Evaluates the rule at position `at`. If data is missing, only the results that the missing data cannot
    /// have caused are returned. `frozen_input` is the reason why the rule must not rely on the stored
    /// results of the `frozen` rules. `doubts` collects why data may be missing without a known loss.
    pub(super) async fn query_rule(
        &self,
        at: usize,
        frozen_input: Option<Error>,
        frozen: &FrozenRules,
        doubts: &PartialResponse,
        ts_ns: i64,
    ) -> Result<(Vec<ResultSample>, Option<Lack>)> {
        let freeze = |cause| Lack { cause, freezes: true, basis: Basis::Unknown };
        let is_held = self.is_importing();
        // Losses are determined before the query runs. Otherwise rows that arrive in between would hide a
        // loss that still affected the results.
        let query = self.query_of(GroupRule::new(self.group.clone(), at), ts_ns).await;
        let rule = query.rule.parsed();
        let (lack, is_readable) = match frozen_input.map(freeze).or_else(|| query.lack()) {
            Some(lack) => (lack, true),
            None => {
                let engines = query.engines.recording().reporting_doubts(doubts);
                match engines.instant(&query.scope, &rule.expression, query.data_ns).await {
                    Ok(results) => return Ok((results, None)),
                    Err(cause) if cause.kind() == ErrorKind::Unavailable => (freeze(cause), false),
                    Err(error) => return Err(error),
                }
            }
        };
        if !rule.definition.is_alert() {
            return Err(lack.cause);
        }
        // A node in a minority partition sees only the older samples in the bucket, and the majority
        // evaluates the rule anyway.
        let remainder = match self.is_cut_off || is_held {
            true => None,
            false => Box::pin(self.query_remainder(at, query, frozen, is_readable, ts_ns)).await,
        };
        let (results, basis) = remainder.unwrap_or((Vec::new(), Basis::Unknown));
        Ok((results, Some(Lack { basis, ..lack })))
    }

    /// The query of `rule` in the evaluation for `ts_ns`.
    async fn query_of(&self, rule: GroupRule, ts_ns: i64) -> Query {
        let engines = &self.unrestricted.engines;
        let group = &rule.group;
        let limits = engines.limits_of(&group.key.tenant);
        let mut query = Query {
            engines: group.restrict(engines),
            scope: Scope {
                tenants: group.source_tenants.clone(),
                window_ns: group.limited_interval_ns(&limits),
            },
            data_ns: group.data_ns(&limits, ts_ns),
            losses: Vec::new(),
            rule,
        };
        query.losses = self.find_losses(&query).await;
        query
    }
}

#[cfg(test)]
mod laws;
#[cfg(test)]
mod tests;
