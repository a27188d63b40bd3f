//! Plans a sample whose rows are distributed over a time range in the same way as all matching rows.
//!
//! A query returns only the newest rows of its range. The matches are therefore counted over time first. The range is then divided
//! into parts with similar counts, and each part contributes rows in proportion to its count.

use crate::Notes;
use base::unit::MS_NS;
use base::{Error, Result};
use model::{Series, TimeRange};
use query_shared::eval::window::Steps;
use std::time::Duration;

/// Maximum number of windows in which matches are counted.
const WINDOWS_MAX: i64 = 500;

/// A part has at most `1 / PARTS` of the matches, unless it is a single window. There are at most `2 * PARTS` parts.
const PARTS: u64 = 16;

/// Counting one selection may take `query_timeout` divided by this number, which leaves most of the time for the samples.
const COUNTS_PER_TIMEOUT: u32 = 6;

/// Awaits `counts` for at most a fraction of `query_timeout`, or without a limit if that is zero.
pub async fn count_in_time(
    query_timeout: Duration,
    counts: impl Future<Output = Result<Vec<Series>>>,
) -> Result<Vec<Series>> {
    if query_timeout.is_zero() {
        return counts.await;
    }
    let time = query_timeout / COUNTS_PER_TIMEOUT;
    tokio::time::timeout(time, counts).await.unwrap_or_else(|_| {
        Err(Error::invalid(format!("this took more than {time:.1?}; choose a shorter range")))
    })
}

/// A time range, and the number of its newest rows that belong to the sample.
#[derive(Debug, PartialEq)]
pub struct Part {
    pub range: TimeRange,
    pub limit: usize,
}

/// The plan for one selection.
pub struct Sample {
    pub range: TimeRange,
    pub rows_max: usize,
    /// Whether the query has joins. A join is evaluated over the whole range of its query, so different rows would match in a part of the
    /// range.
    pub has_joins: bool,
}

impl Sample {
    /// Returns the ends of the windows in which to count. A window includes its end but not its start, unlike a range.
    pub fn steps(&self) -> Steps {
        let length_ns = self.range.length_ns().max(1);
        let step_ns = (length_ns / WINDOWS_MAX / MS_NS + 1) * MS_NS;
        let start_ns = self.range.start_ns.saturating_add(step_ns - 1);
        Steps { start_ns, end_ns: start_ns.saturating_add((length_ns - 1) / step_ns * step_ns), step_ns }
    }

    /// Divides the range by `counts`, the matches at [`Sample::steps`]. Adds a note if the sample may not be representative.
    pub fn parts(&self, counts: Result<Vec<Series>>, notes: &mut Notes) -> Vec<Part> {
        let whole = vec![Part { range: self.range, limit: self.rows_max }];
        // Counting reads all matches, so it can exceed limits that the sample does not.
        let series = match counts {
            Ok(series) => series,
            Err(error) => {
                notes.add_cut(format!(
                    "The sample may not be representative, because the matches could not be counted: {error}"
                ));
                return if self.has_joins { whole } else { self.equal_parts() };
            }
        };
        let points = series.iter().flat_map(|series| &series.points);
        let mut windows: Vec<(i64, u64)> = points.map(|&(ts_ns, count)| (ts_ns, count as u64)).collect();
        windows.retain(|(_, count)| *count > 0);
        windows.sort_unstable();
        let total: u64 = windows.iter().map(|(_, count)| count).sum();
        if total <= self.rows_max as u64 {
            return whole;
        }
        if self.has_joins {
            let note = "Only the newest matches of a query with a join are compared. Choose a shorter range.";
            notes.add_cut(note.to_owned());
            return whole;
        }
        self.proportional_parts(&windows, total)
    }

    /// Divides the range as if it had equally many matches at all times.
    fn equal_parts(&self) -> Vec<Part> {
        let length_ns = self.range.length_ns() / PARTS as i64;
        let last_ns = |part: i64| (self.range.start_ns + part * length_ns).saturating_sub(1);
        let windows: Vec<(i64, u64)> = (1..=PARTS as i64).map(|part| (last_ns(part), 1)).collect();
        self.proportional_parts(&windows, PARTS)
    }

    /// Joins `windows`, each given by its last nanosecond and its count, into parts. `total` is the positive sum of the counts.
    fn proportional_parts(&self, windows: &[(i64, u64)], total: u64) -> Vec<Part> {
        let rows_for = |matches: u64| (matches.saturating_mul(self.rows_max as u64) / total) as usize;
        let mut parts = Vec::new();
        let mut start_ns = self.range.start_ns;
        // `before` counts the matches in earlier parts, and `own` those in the current one. Each limit is a
        // difference of cumulative shares, so rounding loses no rows overall.
        let mut before = 0_u64;
        let mut own = 0_u64;
        for (at, &(last_ns, count)) in windows.iter().enumerate() {
            own += count;
            let end_ns = match windows.get(at + 1) {
                Some(&(_, next)) if own + next <= total / PARTS => continue,
                Some(_) => last_ns.saturating_add(1).min(self.range.end_ns),
                None => self.range.end_ns,
            };
            let limit = rows_for(before + own) - rows_for(before);
            if limit > 0 && start_ns < end_ns {
                parts.push(Part { range: TimeRange::new(start_ns, end_ns), limit });
            }
            (start_ns, before, own) = (end_ns, before + own, 0);
        }
        parts
    }
}

#[cfg(test)]
mod tests;
