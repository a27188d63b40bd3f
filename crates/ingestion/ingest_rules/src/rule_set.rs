//! The compiled rules of a tenant.

use crate::action::CompiledRule;
use crate::checks;
use crate::evaluation::{Evaluation, RuleOutcome, has_exemplars};
use crate::hash_key::HashKey;
use crate::plan::{Plan, PlanCache, PlanEnd};
use crate::rule::{IngestRule, configured_rules, named_error};
use crate::spacing::LineSpacer;
use base::Result;
use hidden_fields::renaming::Renaming;
use limits::Limits;
use model::{Batch, LabelsRef, PerSignal, Signal, Tenant};
use push_admission::lines::Repeats;
use std::sync::atomic::{AtomicU64, Ordering};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Compiled rules in their order.
pub struct RuleSet {
    /// Rules that are not disabled.
    rules: PerSignal<Vec<CompiledRule>>,
    /// Number of written rules.
    count: usize,
    /// A number that no other set of this process has.
    id: u64,
}

impl RuleSet {
    /// Compiles `rules`. Their names need not be unique.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the name of the first invalid rule.
    pub fn compile(rules: &[IngestRule], key: &HashKey) -> Result<Self> {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let mut set = Self { rules: PerSignal::default(), count: rules.len(), id };
        for (position, rule) in rules.iter().enumerate() {
            base::pool::check_cancelled()?;
            let compiled =
                CompiledRule::new(position, rule, key).map_err(|error| named_error(&rule.name, &error))?;
            if !rule.disabled {
                let signal = compiled.signal;
                set.rules[signal].push(compiled);
            }
        }
        Ok(set)
    }

    /// Checks the rules in `limits`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the name of the first invalid rule.
    pub fn check(limits: &Limits, key: &HashKey) -> Result<()> {
        Self::compile(&configured_rules(limits)?, key).map(drop)
    }

    /// Whether a rule of `signal` may read single rows, which can take long even for a small push.
    pub fn reads_rows(&self, signal: Signal) -> bool {
        self.rules[signal].iter().any(|rule| rule.reads_rows(false))
    }

    pub(crate) fn has_rules(&self, signal: Signal) -> bool {
        !self.rules[signal].is_empty()
    }

    /// Applies the rules to `batch`. Changed rows must stay within `limits`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the rules make the batch many times as large, and the cancellation of the compute job.
    pub fn apply(&self, batch: &Batch, limits: &Limits) -> Result<RuleOutcome> {
        let spacer = LineSpacer::default();
        let mut evaluation =
            Evaluation::new(&self.rules[batch.signal()], self.count, batch, &[], limits, &spacer);
        for stream in batch.streams() {
            evaluation.add(&stream, &evaluation.plan(0, stream.labels, &stream))?;
        }
        Ok(evaluation.finish(Repeats::Copies))
    }

    /// Like [`RuleSet::apply`], but reuses the plans and the line times of earlier batches. The cache key records only whether
    /// `renamings` is empty, so a signal must always use the same non-empty list.
    pub(crate) fn apply_cached(
        &self,
        batch: &Batch,
        renamings: &[Renaming<'_>],
        limits: &Limits,
        cache: &PlanCache,
        spacer: &LineSpacer,
        repeats: Repeats,
    ) -> Result<RuleOutcome> {
        let signal = batch.signal();
        // The salt makes the cache keys specific to this rule set, the renamings, the signal and the tenant.
        let seed = self.id << 9 | u64::from(renamings.is_empty()) << 8 | u64::from(signal.tag());
        let salt = xxh3_64_with_seed(batch.tenant().as_str().as_bytes(), seed);
        let untouched: Vec<bool> =
            batch.label_checks().map(|check| cache.is_untouched(check ^ salt)).collect();
        let mut evaluation =
            Evaluation::new(&self.rules[signal], self.count, batch, renamings, limits, spacer);
        if !untouched.contains(&false) {
            return Ok(evaluation.finish(repeats));
        }
        for (stream, is_untouched) in batch.streams().zip(untouched) {
            if is_untouched {
                evaluation.keep(&stream);
                continue;
            }
            let key = (stream.label_check() ^ salt, stream.fingerprint(), has_exemplars(signal, &stream));
            let plan = cache.plan(key, || evaluation.plan(0, stream.labels, &stream));
            evaluation.add(&stream, &plan)?;
        }
        Ok(evaluation.finish(repeats))
    }

    /// Whether the rules drop a series whose `labels` exceed the limits, or bring it within them. Mimir, too, checks the labels only
    /// after relabelling.
    pub fn repairs_series(&self, tenant: &Tenant, labels: LabelsRef<'_>, limits: &Limits) -> bool {
        let plan = Plan::new(&self.rules[Signal::Sample], 0, tenant, labels, &[], false);
        matches!(plan.end, PlanEnd::Drop(_))
            || plan.labels.is_some_and(|new| {
                let measures = checks::LabelMeasures::new(Signal::Sample, new.as_ref());
                checks::labels(Signal::Sample, limits, LabelsRef::EMPTY, new.as_ref(), measures).is_ok()
            })
    }
}
