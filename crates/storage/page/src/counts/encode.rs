//! Counts the rows of a page that is being sealed.

use super::{LEVELS_MAX, MINUTE_NS, NAMES_MAX, WIDTHS};
use crate::codec::{self, Codec};
use crate::section::{SectionWriter, Tag};
use base::Result;
use hashbrown::HashSet;
use model::{DETECTED_LEVEL, varint};

/// Assumed maximum compression ratio. Sections that would need a higher one to fit are not compressed at all.
const RATIO_MAX: usize = 16;

/// Encodes the COUNTS section with the narrowest cells that take at most `limit` stored bytes; `None` if the widest cells
/// take more.
///
/// `run_times` has the ascending times of each run. `sets` has the pairs of each distinct metadata set, and `set_numbers` the
/// set of each row: 0 for no metadata, otherwise 1 + its position in `sets`.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if a codec fails.
pub fn encode<'t, 's, 'a: 's>(
    run_times: impl Iterator<Item = &'t [i64]>,
    sets: impl Iterator<Item = &'s [(&'a [u8], &'a [u8])]>,
    set_numbers: &[u32],
    limit: usize,
) -> Result<Option<SectionWriter>> {
    let Some(summary) = MetadataSummary::new(sets) else { return Ok(None) };
    let mut cells = RunCells::new(run_times, set_numbers, &summary);
    let mut last_minutes = 1;
    for minutes in WIDTHS {
        cells = cells.widen(minutes / last_minutes);
        last_minutes = minutes;
        // Each cell and each of its counts takes a byte or more.
        if cells.numbers.len() * (1 + cells.stride) > limit.saturating_mul(RATIO_MAX) {
            continue;
        }
        let raw = raw_section(&summary, &cells, minutes);
        if raw.len() > limit.saturating_mul(RATIO_MAX) {
            continue;
        }
        let mut stored = Vec::new();
        let codec: Codec = codec::compress(&raw, &mut stored)?;
        if stored.len() <= limit {
            let mut writer = SectionWriter::default();
            writer.add(Tag::COUNTS, raw.len(), |out| {
                out.append(&mut stored);
                Ok(codec)
            })?;
            return Ok(Some(writer));
        }
    }
    Ok(None)
}

/// Metadata names and levels of a page.
struct MetadataSummary<'a> {
    /// Distinct names, ascending.
    names: Vec<&'a [u8]>,
    /// Distinct levels, in the order in which they first occur.
    levels: Vec<&'a [u8]>,
    /// Level of each set number: 0 for none, otherwise 1 + its position in `levels`.
    set_levels: Vec<u8>,
}

impl<'a> MetadataSummary<'a> {
    /// `None` if there are too many names or levels.
    fn new<'s>(sets: impl Iterator<Item = &'s [(&'a [u8], &'a [u8])]>) -> Option<Self>
    where
        'a: 's,
    {
        let mut summary = Self { names: Vec::new(), levels: Vec::new(), set_levels: vec![0] };
        let mut seen: HashSet<&[u8], foldhash::fast::RandomState> = HashSet::default();
        for set in sets {
            let mut level = None;
            for (at, (name, value)) in set.iter().copied().enumerate() {
                // Most sets have the same names as the first one, which saves a lookup.
                if summary.names.get(at) != Some(&name) && seen.insert(name) {
                    summary.names.push(name);
                }
                if name == DETECTED_LEVEL.as_bytes() {
                    level = Some(value);
                }
            }
            if summary.names.len() > NAMES_MAX {
                return None;
            }
            let number = summary.level_number(level)?;
            summary.set_levels.push(number);
        }
        summary.names.sort_unstable();
        Some(summary)
    }

    fn level_number(&mut self, level: Option<&'a [u8]>) -> Option<u8> {
        let Some(level) = level else { return Some(0) };
        let at = self.levels.iter().position(|known| *known == level).unwrap_or_else(|| {
            self.levels.push(level);
            self.levels.len() - 1
        });
        (at < LEVELS_MAX).then_some(at as u8 + 1)
    }
}

/// Row counts of all runs by cell and level.
struct RunCells {
    /// End of each run in `numbers`.
    run_ends: Vec<usize>,
    /// Numbers of the cells with rows, ascending within a run.
    numbers: Vec<i64>,
    /// For each cell, the number of rows without a level, followed by the number for each level.
    counts: Vec<u32>,
    /// Number of counts per cell.
    stride: usize,
}

impl RunCells {
    /// Counts rows in cells of one minute.
    fn new<'a>(
        run_times: impl Iterator<Item = &'a [i64]>,
        set_numbers: &[u32],
        summary: &MetadataSummary<'_>,
    ) -> Self {
        let mut set_numbers = set_numbers.iter();
        let mut cells = Self::empty(summary.levels.len() + 1);
        for run_times in run_times {
            // The current cell has the times after `start_ns` and up to `end_ns`.
            let mut start_ns = i64::MAX;
            let mut end_ns = i64::MIN;
            for (ts_ns, set) in run_times.iter().zip(set_numbers.by_ref()) {
                let level = summary.set_levels.get(*set as usize).copied().unwrap_or_default();
                if *ts_ns <= start_ns || *ts_ns > end_ns {
                    let number = ts_ns.saturating_sub(1).div_euclid(MINUTE_NS);
                    start_ns = number.saturating_mul(MINUTE_NS);
                    end_ns = (number + 1).saturating_mul(MINUTE_NS);
                    cells.start(number);
                }
                if let Some(count) = cells.last_counts().get_mut(usize::from(level)) {
                    *count += 1;
                }
            }
            cells.run_ends.push(cells.numbers.len());
        }
        cells
    }

    fn empty(stride: usize) -> Self {
        Self { run_ends: Vec::new(), numbers: Vec::new(), counts: Vec::new(), stride }
    }

    /// Starts a cell of the last run, unless it is the current one. Cells must be started in ascending order.
    fn start(&mut self, number: i64) {
        let run_start = self.run_ends.last().copied().unwrap_or(0);
        if self.numbers.len() == run_start || self.numbers.last() != Some(&number) {
            self.numbers.push(number);
            self.counts.extend(std::iter::repeat_n(0, self.stride));
        }
    }

    /// Counts of the current cell.
    fn last_counts(&mut self) -> &mut [u32] {
        let start = self.counts.len().saturating_sub(self.stride);
        self.counts.get_mut(start..).unwrap_or_default()
    }

    /// Merges each `factor` neighbouring cells into one.
    fn widen(self, factor: i64) -> Self {
        if factor == 1 {
            return self;
        }
        let mut wide = Self::empty(self.stride);
        let mut from = 0;
        for end in &self.run_ends {
            let cells = self.numbers.iter().zip(self.counts.chunks_exact(self.stride));
            for (number, counts) in cells.take(*end).skip(from) {
                wide.start(number.div_euclid(factor));
                wide.last_counts().iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
            }
            wide.run_ends.push(wide.numbers.len());
            from = *end;
        }
        wide
    }
}

/// Builds the raw content of the section: the names, the levels, the cell width in minutes, the cell numbers
/// of each run, and the counts.
///
/// A run's first cell number is stored as the zigzag-encoded difference from the first cell number of the
/// previous run. Each further one is stored as the number of cells that it skips.
fn raw_section(summary: &MetadataSummary<'_>, cells: &RunCells, minutes: i64) -> Vec<u8> {
    let mut out = Vec::new();
    for list in [&summary.names, &summary.levels] {
        varint::put(&mut out, list.len() as u64);
        list.iter().for_each(|text| varint::put_bytes(&mut out, text));
    }
    varint::put(&mut out, minutes.unsigned_abs());
    let mut from = 0;
    let mut last_first = 0i64;
    for end in &cells.run_ends {
        let numbers = cells.numbers.get(from..*end).unwrap_or(&[]);
        from = *end;
        varint::put(&mut out, numbers.len() as u64);
        let Some(first) = numbers.first() else { continue };
        varint::put(&mut out, varint::zigzag(first.wrapping_sub(last_first)));
        last_first = *first;
        for pair in numbers.windows(2) {
            varint::put(&mut out, pair[1].wrapping_sub(pair[0]) as u64 - 1);
        }
    }
    // Counts are written level by level, so that unused levels become long runs of zeros.
    for level in 0..cells.stride {
        for counts in cells.counts.chunks_exact(cells.stride) {
            match counts.get(level).copied().unwrap_or_default() {
                small @ ..0x80 => out.push(small as u8),
                large => varint::put(&mut out, u64::from(large)),
            }
        }
    }
    out
}
