//! Computes and caches the part of the rules' effect that depends only on a stream's labels. A series has one sample per push, and matching
//! ten selectors against it would cost as much as storing it.

use crate::action::CompiledRule;
use crate::checks::LabelMeasures;
use hidden_fields::renaming::Renaming;
use model::{Labels, LabelsRef, Tenant};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Size of the set-associative table of untouched streams: `SETS` sets with `WAYS` keys each. It takes 4 MiB,
/// for about 300,000 streams.
const SETS: usize = 1 << 17;
const WAYS: usize = 4;

/// Memory for the plans of other streams.
const PLANS_BYTES: u64 = 32 << 20;

/// Bytes of a cached plan besides its labels, approximately.
const PLAN_BYTES: usize = 192;

/// Effects of rules on a whole stream. Rules are named by their index among those of the signal.
#[derive(Default)]
pub struct Plan {
    /// New labels, if a rule has changed them.
    pub labels: Option<Labels>,
    /// Measures of `labels`, if they are known.
    pub measures: Option<LabelMeasures>,
    /// The rules that changed the labels.
    pub changed_by: Vec<usize>,
    pub end: PlanEnd,
    /// Whether no rule affects a stream with these labels, whatever its rows are.
    pub is_untouched: bool,
}

#[derive(Clone, Copy, Default)]
pub enum PlanEnd {
    #[default]
    Keep,
    /// This rule drops the stream.
    Drop(usize),
    /// This rule needs the rows.
    Rows(usize),
}

impl Plan {
    /// Applies `rules` from the index `first` on, up to one that needs rows.
    pub fn new(
        rules: &[CompiledRule],
        first: usize,
        tenant: &Tenant,
        labels: LabelsRef<'_>,
        renamings: &[Renaming<'_>],
        has_exemplars: bool,
    ) -> Self {
        let mut plan = Self::default();
        let mut may_read_rows = false;
        for (index, rule) in rules.iter().enumerate().skip(first) {
            let current = plan.labels.as_ref().map_or(labels, Labels::as_ref);
            // Rules never apply to the audit log, and a preview must reflect that.
            if !rule.selector.matches_stream(current) || rule.signal.is_exempt_from_limits(labels) {
                continue;
            }
            if rule.reads_rows(has_exemplars) {
                return Self { end: PlanEnd::Rows(index), ..plan };
            }
            // A stream with the same labels may have exemplars in another push. If the rule would read those,
            // the stream must not be cached as untouched.
            may_read_rows |= rule.reads_rows(true);
            match rule.change_labels(tenant, current, renamings) {
                None => return Self { end: PlanEnd::Drop(index), ..plan },
                Some(new) if new.as_ref() == current => {}
                Some(new) => {
                    plan.measures = Some(LabelMeasures::new(rule.signal, new.as_ref()));
                    plan.labels = Some(new);
                    plan.changed_by.push(index);
                }
            }
        }
        Self { is_untouched: !may_read_rows && plan.labels.is_none(), ..plan }
    }
}

/// One set of the table of untouched streams. The key 0 marks a free slot.
#[derive(Default)]
#[repr(align(32))]
struct KeySet([AtomicU64; WAYS]);

/// The key of a stream, its fingerprint, and whether it has exemplars.
pub type PlanKey = (u64, u64, bool);

#[derive(Clone)]
struct PlanWeighter;

impl Weighter<PlanKey, Arc<Plan>> for PlanWeighter {
    fn weight(&self, _: &PlanKey, plan: &Arc<Plan>) -> u64 {
        let label_bytes = plan.labels.as_ref().map_or(0, |labels| labels.bytes().len());
        (PLAN_BYTES + label_bytes + size_of_val(plan.changed_by.as_slice())) as u64
    }
}

/// Caches the plans of all tenants. A stream's key is [`model::stream::label_check`], which clients cannot predict, combined with a salt
/// that identifies the rules. Entries for replaced rules are never hit again and are eventually evicted.
pub struct PlanCache {
    untouched: Box<[KeySet]>,
    plans: Cache<PlanKey, Arc<Plan>, PlanWeighter>,
    /// Counts insertions into `untouched`. It is used to choose the key to evict.
    insertions: AtomicU64,
}

impl Default for PlanCache {
    fn default() -> Self {
        Self {
            untouched: (0..SETS).map(|_| KeySet::default()).collect(),
            plans: Cache::with_weighter(PLANS_BYTES as usize / (2 * PLAN_BYTES), PLANS_BYTES, PlanWeighter),
            insertions: AtomicU64::new(0),
        }
    }
}

impl PlanCache {
    /// Whether the stream with `key` is known to be untouched. The lookup is branch-free, so that the CPU can
    /// overlap the memory loads for many keys.
    #[inline]
    pub fn is_untouched(&self, key: u64) -> bool {
        let KeySet(keys) = &self.untouched[key as usize % SETS];
        keys.iter().fold(false, |is_found, known| is_found | (known.load(Ordering::Relaxed) == key))
    }

    /// The plan of a stream that is not known to be untouched.
    pub fn plan(&self, key: PlanKey, make: impl FnOnce() -> Plan) -> Arc<Plan> {
        self.plans.get(&key).unwrap_or_else(|| {
            let plan = Arc::new(make());
            if plan.is_untouched {
                let KeySet(keys) = &self.untouched[key.0 as usize % SETS];
                // Streams arrive in the same order every time, so a plain counter could keep evicting the same slot.
                let turn = xxhash_rust::xxh3::xxh3_64(
                    &self.insertions.fetch_add(1, Ordering::Relaxed).to_le_bytes(),
                );
                let free = keys.iter().find(|known| known.load(Ordering::Relaxed) == 0);
                free.unwrap_or(&keys[turn as usize % WAYS]).store(key.0, Ordering::Relaxed);
            } else {
                self.plans.insert(key, plan.clone());
            }
            plan
        })
    }
}
