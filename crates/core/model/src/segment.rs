//! Segments: samples that are not stored, but interpolated linearly between two stored samples
//! (`docs/internals/format/batch.md`).
//!
//! The later of the two samples describes the segment in its metadata. So the description stays with its
//! series through compactions, deletions and copies, and nothing is ever interpolated where no segment says
//! so.
//!
//! For example, a segment with a `count` of 3 between the stored values 10 at 0 s and 50 at 60 s stands for
//! the values 20, 30 and 40 at 15 s, 30 s and 45 s.

use crate::labels::Labels;
use crate::row::RowRef;
use crate::sample::is_exemplar;
use base::unit::{DAY_NS, MS_NS};

/// Name of a segment in the metadata of the sample at its end.
pub const SEGMENT_NAME: &str = "__segment__";

/// Maximum number of samples in a segment. It bounds how many samples a query interpolates for one row.
pub const COUNT_MAX: u32 = 10_000;

/// Minimum distance between the samples of a segment. Their timestamps are rounded to milliseconds and must
/// remain distinct.
pub const SPACING_MIN_NS: i64 = 2 * MS_NS;

/// Evenly spaced samples on the line between two stored ones. They are numbered from 1; 0 is the start, and `count + 1` the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    /// Time of the stored sample at the start, Unix nanoseconds.
    pub start_ns: i64,
    /// Time of the stored sample at the end.
    pub end_ns: i64,
    /// Number of samples between them.
    pub count: u32,
    /// Interval of the rule that created the segment.
    pub interval_ns: i64,
    /// Whether a decrease from the start to the end may be a counter reset. The interpolated samples then
    /// keep the start value, because each decreasing sample would count as another reset.
    pub may_hide_reset: bool,
}

impl Segment {
    /// Creates a segment. Returns `None` if it would have no samples or too many, if the samples would be too
    /// close together, or if it would be longer than a day.
    pub fn new(start_ns: i64, end_ns: i64, count: u32, interval_ns: i64) -> Option<Self> {
        let lengths_ns = (i64::from(count) + 1) * SPACING_MIN_NS..=DAY_NS;
        let is_valid =
            (1..=COUNT_MAX).contains(&count) && lengths_ns.contains(&end_ns.checked_sub(start_ns)?);
        is_valid.then_some(Self { start_ns, end_ns, count, interval_ns, may_hide_reset: false })
    }

    /// Returns the segment that ends at `row`. Exemplars are ignored, because the sender controls their
    /// labels.
    pub fn of_row(row: &RowRef<'_>) -> Option<Self> {
        Self::decode(row.metadata.get(SEGMENT_NAME).filter(|_| !is_exemplar(row.body))?, row.ts_ns)
    }

    /// Parses the metadata of a segment that ends at `end_ns`: `1 COUNT LENGTH_NS INTERVAL_NS`, where 1 is
    /// the version of the format.
    pub fn decode(text: &str, end_ns: i64) -> Option<Self> {
        let (count, rest) = text.strip_prefix("1 ")?.split_once(' ')?;
        let (length_ns, interval_ns) = rest.split_once(' ')?;
        let start_ns = end_ns.checked_sub(length_ns.parse().ok()?)?;
        Self::new(start_ns, end_ns, count.parse().ok()?, interval_ns.parse().ok()?)
    }

    /// Metadata for the sample at the end.
    pub fn metadata(&self) -> Labels {
        let text = format!("1 {} {} {}", self.count, self.end_ns - self.start_ns, self.interval_ns);
        Labels::from_pairs([(SEGMENT_NAME, text.as_str())])
    }

    /// Distance between neighbouring samples, in nanoseconds.
    pub fn spacing_ns(&self) -> i64 {
        (self.end_ns - self.start_ns) / (i64::from(self.count) + 1)
    }

    /// Returns the relative position of the sample `number`: 0 at the start and 1 at the end.
    pub fn fraction(&self, number: u32) -> f64 {
        f64::from(number) / (f64::from(self.count) + 1.0)
    }

    /// Time of the sample `number`. Interpolated timestamps are rounded to whole milliseconds, like those of
    /// ingested samples.
    pub fn time_ns(&self, number: u32) -> i64 {
        if number == 0 || number > self.count {
            return if number == 0 { self.start_ns } else { self.end_ns };
        }
        let offset_ns = ((self.end_ns - self.start_ns) as f64 * self.fraction(number)) as i64;
        (self.start_ns + offset_ns + MS_NS / 2).div_euclid(MS_NS) * MS_NS
    }

    /// Interpolates the value of the sample `number` between the stored values `start` and `end`.
    pub fn value(&self, number: u32, start: f64, end: f64) -> f64 {
        let stays = start.to_bits() == end.to_bits() || self.may_hide_reset && end < start;
        if stays { start } else { start + (end - start) * self.fraction(number) }
    }

    /// Number of samples after the start and before the end that are not later than `ts_ns`.
    pub fn count_until(&self, ts_ns: i64) -> u32 {
        let offset_ns = ts_ns.clamp(self.start_ns, self.end_ns) - self.start_ns;
        // The division gives an estimate. The loops correct it, because `time_ns` rounds to milliseconds.
        let mut count = (offset_ns / self.spacing_ns()).min(i64::from(self.count)) as u32;
        while count > 0 && self.time_ns(count) > ts_ns {
            count -= 1;
        }
        while count < self.count && self.time_ns(count + 1) <= ts_ns {
            count += 1;
        }
        count
    }

    /// Returns the part of this segment between two adjacent stored samples. Each stored sample replaces the
    /// segment's nearest sample, so the parts and the stored samples add up to the segment's count.
    fn part(&self, start_ns: i64, end_ns: i64) -> Option<Self> {
        if (start_ns, end_ns) == (self.start_ns, self.end_ns) {
            return Some(*self);
        }
        let number = |ts_ns: i64| (ts_ns - self.start_ns + self.spacing_ns() / 2) / self.spacing_ns();
        let count = u32::try_from(number(end_ns) - number(start_ns) - 1).ok()?;
        Some(Self { may_hide_reset: true, ..Self::new(start_ns, end_ns, count, self.interval_ns)? })
    }
}

/// For each of the ascending `times_ns` of a series, returns the segment that leads to it from the previous sample, if there is
/// one.
///
/// A segment counts only if both of its ends are stored, so it never bridges deleted or expired samples.
/// Samples that are stored within a segment, for example from a copy of the original data, replace the
/// interpolated ones. Where segments overlap, the one with the most samples wins, because the others were
/// built when some of the same samples were sent again.
pub fn locate(segments: &[Segment], times_ns: &[i64]) -> Vec<Option<Segment>> {
    let mut located: Vec<Option<Segment>> = vec![None; times_ns.len()];
    let rank = |segment: &Segment| (segment.count, !segment.may_hide_reset, segment.interval_ns);
    for segment in segments {
        let ends = (times_ns.binary_search(&segment.start_ns), times_ns.binary_search(&segment.end_ns));
        let (Ok(start), Ok(end)) = ends else { continue };
        for at in start + 1..=end {
            let part = segment.part(times_ns[at - 1], times_ns[at]);
            located[at] = located[at].into_iter().chain(part).max_by_key(rank);
        }
    }
    located
}

#[cfg(test)]
mod tests;
