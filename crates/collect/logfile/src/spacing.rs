//! Moves equal lines of one time apart.
//!
//! A store keeps lines with equal time and text once, because senders repeat pushes. In a log with times in whole seconds two
//! such lines are two events. The second gets a time one nanosecond later. The result depends on the file alone, so loading it
//! again stores nothing twice.

use std::collections::{HashSet, VecDeque};
use std::hash::BuildHasher as _;

/// Times that are remembered. Lines of several threads alternate between a few.
const TIMES_MAX: usize = 32;
/// Texts that are remembered for a time.
const TEXTS_MAX: usize = 1 << 20;

/// Lines of one time.
struct Moment {
    ts_ns: i64,
    /// Nanoseconds by which lines are moved now. It never falls, which keeps the order of lines.
    offset_ns: i64,
    first_text: u64,
    /// Hashes of further texts at this offset.
    texts: HashSet<u64>,
}

/// Gives equal lines of one stream different times.
pub struct DuplicateSpacer {
    /// The last times, the newest at the end.
    moments: VecDeque<Moment>,
    hasher: foldhash::fast::FixedState,
}

impl Default for DuplicateSpacer {
    fn default() -> Self {
        Self { moments: VecDeque::new(), hasher: foldhash::fast::FixedState::with_seed(0) }
    }
}

impl DuplicateSpacer {
    /// Time for the next line, which was written at `ts_ns`.
    pub fn next(&mut self, ts_ns: i64, text: &[u8]) -> i64 {
        let text = self.hasher.hash_one(text);
        let Some(moment) = self.moments.iter_mut().rev().find(|moment| moment.ts_ns == ts_ns) else {
            if self.moments.len() == TIMES_MAX {
                self.moments.pop_front();
            }
            self.moments.push_back(Moment { ts_ns, offset_ns: 0, first_text: text, texts: HashSet::new() });
            return ts_ns;
        };
        let is_repeated = moment.first_text == text || !moment.texts.insert(text);
        if is_repeated || moment.texts.len() >= TEXTS_MAX {
            moment.offset_ns += 1;
            moment.first_text = text;
            moment.texts = HashSet::new();
        }
        ts_ns.saturating_add(moment.offset_ns)
    }
}

#[cfg(test)]
mod tests;
