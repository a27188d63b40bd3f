//! Carries states over from the groups of earlier releases, which had other fingerprints (`docs/internals/design/errors.md`).
//!
//! Every occurrence also has its former fingerprint, and a group inherits the marks of its former groups. A failure that has
//! begun after the upgrade inherits nothing if another failure explains the mark.

use crate::group::GroupStats;
use crate::id;
use crate::marks::{Marks, UPGRADE_KEY};
use std::collections::HashMap;

/// The time from which the current fingerprints were in use.
pub(crate) fn upgrade_ms(marks: &Marks) -> Option<i64> {
    marks.get(UPGRADE_KEY).map(|mark| mark.time_ms)
}

/// The occurrences with one former fingerprint in one service.
#[derive(Clone, Copy)]
struct FormerGroup {
    first_ns: i64,
    /// The key of the group that has the first occurrence.
    first_key: u64,
    /// Whether they are in several groups now.
    is_split: bool,
}

/// The former groups of the errors in a range, by their numbers in the place of their service.
#[derive(Default)]
pub struct FormerGroups(HashMap<u64, FormerGroup>);

impl FormerGroups {
    /// Adds the former groups of `group`, which has `key`.
    pub fn add(&mut self, key: u64, group: &GroupStats) {
        for number in numbers_of(group) {
            self.0.entry(number).or_insert(FormerGroup {
                first_ns: i64::MAX,
                first_key: key,
                is_split: false,
            });
            self.see(number, key, group.first.ts_ns);
        }
    }

    /// Notes an occurrence of the former group `number` that belongs to the group `key` now.
    pub fn see(&mut self, number: u64, key: u64, ts_ns: i64) {
        let Some(former) = self.0.get_mut(&number) else { return };
        former.is_split |= former.first_key != key;
        if ts_ns < former.first_ns {
            (former.first_ns, former.first_key) = (ts_ns, key);
        }
    }

    /// Whether earlier releases did not have exactly this group.
    pub fn has_changed(&self, group: &GroupStats) -> bool {
        group.formers.len() != 1 || self.of(group).any(|former| former.is_split)
    }

    /// Whether `group` began after `cutoff_ns` and clearly later than other failures of its former groups. These must have begun
    /// before `cutoff_ns`, or have preceded `group` by more than its own duration. Otherwise `group` may only seem to begin
    /// later, because of where the data that was read begins.
    pub fn has_begun_later(&self, group: &GroupStats, cutoff_ns: i64) -> bool {
        let (first_ns, last_ns) = (group.first.ts_ns, group.last.ts_ns);
        let quiet_since_ns = first_ns.saturating_sub(last_ns.saturating_sub(first_ns));
        first_ns > cutoff_ns && self.of(group).any(|former| former.first_ns < cutoff_ns.max(quiet_since_ns))
    }

    fn of(&self, group: &GroupStats) -> impl Iterator<Item = &FormerGroup> {
        numbers_of(group).filter_map(|number| self.0.get(&number))
    }
}

fn numbers_of(group: &GroupStats) -> impl Iterator<Item = u64> {
    let place_hash = id::place_hash(&group.service.place);
    group.formers.iter().map(move |former| id::in_place(*former, place_hash))
}

#[cfg(test)]
mod tests;
