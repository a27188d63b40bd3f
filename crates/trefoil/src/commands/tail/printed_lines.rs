//! Remembers printed lines, so that a tail neither repeats nor misses lines after it reconnects.

use crate::commands::lines::Line;
use base::unit::SECOND_NS;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};

/// Maximum time by which a line may arrive late. A new connection starts this long before the newest printed
/// line.
const LATE_NS_MAX: i64 = 30 * SECOND_NS;
/// Maximum number of lines to remember.
const LINES_MAX: usize = 50_000;

/// Remembers the last printed lines.
pub struct PrintedLines {
    /// Time and hash of each line.
    lines: BTreeSet<(i64, u64)>,
    hasher: RandomState,
    /// Lines before this time predate what the user asked for, so they never count as missed.
    first_ns: i64,
    /// Number of requested historical lines that have not arrived yet.
    history: usize,
}

impl PrintedLines {
    /// Creates the tracker for a tail that starts at `now_ns` with at most `history` older lines.
    pub fn new(now_ns: i64, history: usize) -> Self {
        Self { lines: BTreeSet::new(), hasher: RandomState::new(), first_ns: now_ns, history }
    }

    /// Adds a line. Returns whether it is new.
    pub fn add(&mut self, line: &Line) -> bool {
        if self.history > 0 {
            self.history -= 1;
            self.first_ns = self.first_ns.min(line.ts_ns);
        }
        let is_new = self.lines.insert((line.ts_ns, self.hasher.hash_one(line)));
        if self.lines.len() > LINES_MAX {
            self.lines.pop_first();
        }
        is_new
    }

    /// Returns the timestamp just after the newest printed line, or the start of the tail if none was printed.
    pub fn unprinted_ns(&self) -> i64 {
        self.lines.last().map_or(self.first_ns, |(ts_ns, _)| ts_ns.saturating_add(1))
    }

    /// Time from which a new connection must return lines.
    pub fn resume_ns(&self) -> i64 {
        let last_ns = self.lines.last().map_or(self.first_ns, |(ts_ns, _)| *ts_ns);
        let oldest_known_ns = match self.lines.first() {
            // Printed lines up to this time may have been forgotten, and would be printed again.
            Some((ts_ns, _)) if self.lines.len() >= LINES_MAX => *ts_ns + 1,
            _ => i64::MIN,
        };
        last_ns.saturating_sub(LATE_NS_MAX).max(self.first_ns).max(oldest_known_ns)
    }
}

#[cfg(test)]
mod tests;
