//! Carries states over from the groups of earlier releases, which had other fingerprints (`docs/internals/design/errors.md`).
//!
//! Every occurrence also has its former fingerprint, and a group inherits the marks of its former groups. A failure that has
//! begun after the upgrade inherits nothing if another failure explains the mark.

use crate::group::GroupStats;
use crate::id;
use crate::marks::{Marks, UPGRADE_KEY};
use std::collections::HashMap;

/// Returns the time since which the current fingerprints have been in use.
pub(crate) fn upgrade_ms(marks: &Marks) -> Option<i64> {
    marks.get(UPGRADE_KEY).map(|mark| mark.time_ms)
}

/// The time of each former group's first occurrence in a range, keyed by the group's location-specific number.
#[derive(Default)]
pub struct FormerGroups(HashMap<u64, i64>);

impl FormerGroups {
    /// Adds the former groups of `group`.
    pub fn add(&mut self, group: &GroupStats) {
        for number in numbers_of(group) {
            self.0.entry(number).or_insert(i64::MAX);
            self.see(number, group.first.ts_ns);
        }
    }

    /// Notes an occurrence of the former group `number`.
    pub fn see(&mut self, number: u64, ts_ns: i64) {
        if let Some(first_ns) = self.0.get_mut(&number) {
            *first_ns = ts_ns.min(*first_ns);
        }
    }

    /// Whether `group` began after `cutoff_ns`, and clearly later than another failure of one of its former
    /// groups. That other failure must have begun before `cutoff_ns`, or have preceded `group` by more than
    /// the duration of `group`. Otherwise `group` may only seem to be later because of where the read data
    /// starts.
    pub fn has_begun_later(&self, group: &GroupStats, cutoff_ns: i64) -> bool {
        let first_ns = group.first.ts_ns;
        let last_ns = group.last.ts_ns;
        let quiet_since_ns = first_ns.saturating_sub(last_ns.saturating_sub(first_ns));
        first_ns > cutoff_ns && self.of(group).any(|former_ns| *former_ns < cutoff_ns.max(quiet_since_ns))
    }

    fn of(&self, group: &GroupStats) -> impl Iterator<Item = &i64> {
        numbers_of(group).filter_map(|number| self.0.get(&number))
    }
}

fn numbers_of(group: &GroupStats) -> impl Iterator<Item = u64> {
    let place_hash = id::place_hash(&group.service.place);
    group.formers.iter().map(move |former| id::in_place(*former, place_hash))
}

#[cfg(test)]
mod tests;
