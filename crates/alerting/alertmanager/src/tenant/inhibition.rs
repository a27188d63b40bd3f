//! Inhibition: firing alerts that suppress others. An index of source alerts is updated with each change, so
//! a lookup does not scan the alerts.
//!
//! An alert has one `Source` entry for each inhibition rule whose source it matches. The entry's key is a
//! hash of the rule and the values of its `equal` labels. `Inhibitors::of` computes the same key for a target
//! alert, and a range query then finds a source that has not ended.

use crate::alert::Alert;
use crate::config::InhibitRule;
use base::Result;
use label_access::Policy;
use model::{Labels, Signal};
use quota::Charge;
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Memory of a [`Source`] in the index.
const SOURCE_BYTES: u64 = 56;

/// An alert that matches the source of an inhibition rule. The field order sorts the alert that ends last
/// first, among those with equal `key` and `is_target`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Source {
    /// Hash over the rule's position and the label values that must be equal.
    key: u64,
    /// Whether it also matches the target of the rule.
    is_target: bool,
    ends_ns: Reverse<i64>,
    fingerprint: u64,
}

/// Index of the alerts that can inhibit others. All calls must pass the same rules.
#[derive(Debug)]
pub(super) struct Inhibitors {
    /// The sources, by the access policy of the alerting rule that made them. A source inhibits only alerts
    /// that its policy permits.
    sources: HashMap<Policy, BTreeSet<Source>>,
    charge: Charge,
}

impl Inhibitors {
    pub(super) fn new(charge: Charge) -> Self {
        Self { sources: HashMap::new(), charge }
    }

    /// Adds `alert` in place of its `older` version.
    ///
    /// # Errors
    /// The errors of [`Charge::grow`]. The alert is then missing from the index for some rules.
    pub(super) fn replace(
        &mut self,
        rules: &[InhibitRule],
        older: Option<&Alert>,
        alert: &Alert,
    ) -> Result<()> {
        if let Some(older) = older.filter(|older| older.policy() != alert.policy()) {
            self.remove(rules, older);
        }
        let mut result = Ok(());
        for source in sources(rules, alert) {
            let known = self.sources.entry(alert.policy()).or_default();
            let is_known = older
                .is_some_and(|older| known.remove(&Source { ends_ns: Reverse(older.ends_ns), ..source }));
            if !is_known && result.is_ok() {
                result = self.charge.grow(SOURCE_BYTES);
            }
            if is_known || result.is_ok() {
                known.insert(source);
            }
        }
        result
    }

    pub(super) fn remove(&mut self, rules: &[InhibitRule], alert: &Alert) {
        let policy = alert.policy();
        let Some(known) = self.sources.get_mut(&policy) else { return };
        let count = sources(rules, alert).filter(|source| known.remove(source)).count();
        if known.is_empty() {
            self.sources.remove(&policy);
        }
        self.charge.shrink(count as u64 * SOURCE_BYTES);
    }

    /// Fingerprints of the alerts that inhibit one with `labels` at `now_ns`, one for each rule.
    pub(super) fn of(
        &self,
        rules: &[InhibitRule],
        labels: &Labels,
        now_ns: i64,
    ) -> impl Iterator<Item = u64> {
        let rules = rules.iter().enumerate().filter(|(_, rule)| rule.target.matches(labels));
        rules.filter_map(move |(at, rule)| {
            let key = key(at, rule, labels);
            let firing = |is_target| {
                // Ends are sorted in descending order, so `first..last` holds the sources that end after
                // `now_ns`.
                let first = Source { key, is_target, ends_ns: Reverse(i64::MAX), fingerprint: 0 };
                let last = Source { ends_ns: Reverse(now_ns), ..first };
                let permitted =
                    self.sources.iter().filter(|(policy, _)| policy.permits(Signal::Sample, labels.as_ref()));
                permitted
                    .filter_map(|(_, sources)| sources.range(first..last).next())
                    .min()
                    .map(|source| source.fingerprint)
            };
            // An alert that matches both the source and the target is not inhibited by other alerts that match both.
            firing(false).or_else(|| firing(true).filter(|_| !rule.source.matches(labels)))
        })
    }
}

fn sources(rules: &[InhibitRule], alert: &Alert) -> impl Iterator<Item = Source> {
    let rules = rules.iter().enumerate().filter(|(_, rule)| rule.source.matches(&alert.labels));
    rules.map(|(at, rule)| Source {
        key: key(at, rule, &alert.labels),
        is_target: rule.target.matches(&alert.labels),
        ends_ns: Reverse(alert.ends_ns),
        fingerprint: alert.fingerprint(),
    })
}

/// Hashes the position of `rule` and the values of its `equal` labels. A missing label counts as empty.
fn key(position: usize, rule: &InhibitRule, labels: &Labels) -> u64 {
    let values = rule.equal.iter().map(|name| labels.get(name).unwrap_or_default());
    values.fold(position as u64, |hash, value| xxh3_64_with_seed(value.as_bytes(), hash))
}
