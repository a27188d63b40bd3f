//! The ledger records a rule's results by series and window. When a past window is evaluated again,
//! `Ledger::novelty` uses it to distinguish a new event from one that was already reported.

use super::windows::Windows;
use base::unit::{DAY_NS, HOUR_NS};
use model::Labels;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Maximum number of results that are kept.
const RESULTS_MAX: usize = 20_000;

/// Memory of a result.
const RESULT_BYTES: usize = 48;

/// Retention of the results of regular evaluations. The alerts metric keeps them for longer.
const KEPT_NS: i64 = HOUR_NS;

/// Minimum factor for a value to count as higher. A smaller rise may be floating-point rounding.
const RISE_MIN: f64 = 1.0 + 1e-9;

/// Identifies a result by the hash of its labels, so that a delete request has no label values to erase here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SeriesId(u64);

impl SeriesId {
    pub fn of(labels: &Labels) -> Self {
        Self(model::stream::fingerprint(labels.bytes()))
    }
}

/// The number of a window, counted in steps from the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct StepNumber(i64);

#[derive(Clone, Copy, Debug)]
struct Entry {
    value: f64,
    expires_ns: i64,
}

#[derive(Debug)]
pub(super) struct Ledger {
    step_ns: i64,
    entries: BTreeMap<(SeriesId, StepNumber), Entry>,
    /// End of the newest window whose results may be missing from the ledger, because they have expired or
    /// another process evaluated them.
    pub unknown_until_ns: i64,
    /// Range of later windows that another ruler may have evaluated, because this one could not.
    stand_in_ns: Option<RangeInclusive<i64>>,
}

/// Whether a result has already been reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Novelty {
    Known,
    /// A window that ends shortly afterwards already had a result, probably from the same rows.
    Overlapped,
    New,
    /// The ledger does not know; only the alerts metric does.
    Unknown,
}

impl Ledger {
    pub fn new(step_ns: i64, unknown_until_ns: i64) -> Self {
        Self { step_ns, entries: BTreeMap::new(), unknown_until_ns, stand_in_ns: None }
    }

    /// Notes that another ruler may have evaluated the windows that end in `times_ns`.
    pub fn note_stand_in(&mut self, times_ns: RangeInclusive<i64>) {
        let start_ns = self.stand_in_ns.as_ref().map_or(i64::MAX, |known| *known.start());
        self.stand_in_ns = Some(start_ns.min(*times_ns.start())..=*times_ns.end());
    }

    /// Whether the complete results for the window that ends at `end_ns` are only in the alerts metric, and
    /// not in this ledger.
    pub fn is_unknown(&self, end_ns: i64) -> bool {
        end_ns <= self.unknown_until_ns
            || self.stand_in_ns.as_ref().is_some_and(|times_ns| times_ns.contains(&end_ns))
    }

    fn number(&self, end_ns: i64) -> StepNumber {
        StepNumber(end_ns.div_euclid(self.step_ns))
    }

    /// Notes a result of the window that ends at `end_ns`, while the newest window ends at `now_ns`.
    pub fn note(&mut self, series: SeriesId, end_ns: i64, value: f64, now_ns: i64) {
        // Keep a late result for a day. The alerts metric stores it at the time when it was reported, not at
        // its window, so a lookup there would not find it.
        let expires_ns = now_ns.saturating_add(if end_ns < now_ns { DAY_NS } else { KEPT_NS });
        let entry = self.entries.entry((series, self.number(end_ns))).or_insert(Entry { value, expires_ns });
        if value > entry.value {
            *entry = Entry { value, expires_ns };
        }
    }

    /// Classifies the result `value` of the window that ends at `end_ns`, by looking for a recorded result in
    /// that window or within the grace period after it. A window that already had a result counts as new only
    /// if a higher value proves a new row.
    pub fn novelty(&self, windows: &Windows, series: SeriesId, end_ns: i64, value: f64) -> Novelty {
        let last_ns = end_ns + if windows.grace_ns > 0 { windows.grace_ns + self.step_ns } else { 0 };
        match self.entries.range((series, self.number(end_ns))..=(series, self.number(last_ns))).next() {
            Some(((_, number), _)) if *number > self.number(end_ns) => Novelty::Overlapped,
            Some((_, entry)) if windows.has_exact_counts && value > entry.value * RISE_MIN => Novelty::New,
            Some(_) => Novelty::Known,
            None if self.is_unknown(end_ns) => Novelty::Unknown,
            None => Novelty::New,
        }
    }

    /// Finds the consecutive windows with a result around the window that ends at `end_ns`. Returns the end
    /// times of the first and the last one.
    pub fn episode_ns(&self, series: SeriesId, end_ns: i64) -> (i64, i64) {
        let StepNumber(number) = self.number(end_ns);
        let length_ns = |direction: i64| {
            let has_result =
                |steps: &i64| self.entries.contains_key(&(series, StepNumber(number + direction * steps)));
            (1..).take_while(has_result).count() as i64 * self.step_ns
        };
        (end_ns - length_ns(-1), end_ns + length_ns(1))
    }

    /// Drops the results that have expired at `now_ns`, and the oldest ones if there are too many.
    pub fn prune(&mut self, now_ns: i64) {
        self.entries.retain(|_, entry| entry.expires_ns > now_ns);
        self.unknown_until_ns = self.unknown_until_ns.max(now_ns - KEPT_NS);
        self.stand_in_ns.take_if(|times_ns| *times_ns.end() <= self.unknown_until_ns);
        // Shrink to at most three quarters of the limit. The dropped windows become unknown.
        if self.entries.len() > RESULTS_MAX {
            let mut numbers: Vec<_> = self.entries.keys().map(|(_, number)| *number).collect();
            let border = *numbers.select_nth_unstable(self.entries.len() - RESULTS_MAX * 3 / 4).1;
            self.entries.retain(|(_, number), _| *number > border);
            self.unknown_until_ns = self.unknown_until_ns.max((border.0 + 1) * self.step_ns - 1);
        }
    }

    pub fn bytes(&self) -> usize {
        self.entries.len() * RESULT_BYTES
    }
}
