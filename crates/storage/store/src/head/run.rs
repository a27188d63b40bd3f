//! Runs: rows of one stream in the order of arrival. An *open* run receives rows, a *full* run is immutable.
//!
//! The texts of a run lie one after the other, so that a search goes over them in one sweep. A small text
//! buffer grows with its contents, because most streams have only a few rows. A large buffer is allocated at
//! once and never moved; the next one is twice as large, so that a busy stream has few runs. Large capacities
//! are powers of two, which allocators serve without waste.
//!
//! An open run keeps the fields of a row together, so that appending touches few cache lines. A full run is
//! packed column by column.

use super::batch_cursor::BatchCursor;
use super::float_run::FloatRun;
use super::metadata_dictionary::MetadataDictionary;
use super::packed_rows::PackedRows;
use bytes::Bytes;
use model::{ReducedRows, RowColumns, RowRef, RunStats, ScanStats, SpanColumns, TimeRange};
use page::{MetadataSets, RequiredBytes, ScanRequest};
use std::sync::{Arc, OnceLock};

/// Text capacities up to [`GROWABLE_BYTES_MAX`] are multiples of this.
const CAPACITY_STEP_BYTES: usize = 64;
/// If less text than this arrives, the capacity is twice its size. Growing later would leave a hole in the
/// heap.
const DOUBLE_BELOW_BYTES: usize = 512;
/// Text buffers up to this size may grow. Copying them costs less than another run.
const GROWABLE_BYTES_MAX: usize = 4 << 10;
/// Largest text buffer. A longer text gets a run of its own.
const CAPACITY_MAX_BYTES: usize = 64 << 10;
/// Maximum number of rows in a run.
const ROWS_MAX: usize = 8192;

/// Full run. It is immutable and shared with queries.
#[derive(Debug)]
pub struct Run {
    content: RunContent,
    /// Statistics of the rows.
    pub stats: RunStats,
    /// Whether each row is newer than the one before. Such a run has no duplicates and needs no sorting.
    pub is_ascending: bool,
    /// Bytes of memory.
    pub held_bytes: u64,
    /// The rows as spans in columns, made when a query first needs them; `None` if one is not a valid span.
    spans: OnceLock<Option<Arc<SpanColumns>>>,
}

/// Rows of a full run, in the order of arrival.
#[derive(Debug)]
enum RunContent {
    /// Timestamps and text ends, texts, and metadata.
    Rows(PackedRows, Bytes, MetadataSets),
    /// Samples that are floats.
    Floats(FloatRun),
}

/// Run that receives rows.
#[derive(Debug)]
pub struct OpenRun {
    rows: Vec<OpenRow>,
    text: Vec<u8>,
    sets: MetadataDictionary,
    stats: RunStats,
    is_ascending: bool,
}

/// Row of an open run.
#[derive(Clone, Copy, Debug)]
struct OpenRow {
    ts_ns: i64,
    /// End of its text.
    end: u32,
    /// Number of its metadata set in the dictionary.
    set: u16,
}

impl Default for OpenRun {
    fn default() -> Self {
        Self {
            rows: Vec::new(),
            text: Vec::new(),
            sets: MetadataDictionary::default(),
            stats: RunStats { min_ns: i64::MAX, max_ns: i64::MIN, rows: 0, bytes: 0 },
            is_ascending: true,
        }
    }
}

impl OpenRun {
    /// Creates an empty run for about `expected_rows` rows with `expected_bytes` of text. The text buffer is
    /// at least twice as large as the previous run's, up to [`CAPACITY_MAX_BYTES`], and always fits a text of
    /// `first_bytes`.
    pub fn with_capacity(
        expected_bytes: usize,
        expected_rows: usize,
        previous_capacity: usize,
        first_bytes: usize,
    ) -> Self {
        let factor = if expected_bytes < DOUBLE_BELOW_BYTES { 2 } else { 1 };
        let capacity =
            (factor * expected_bytes).max(2 * previous_capacity).min(CAPACITY_MAX_BYTES).max(first_bytes);
        let capacity = round_capacity(capacity);
        let rows = (capacity * expected_rows).checked_div(expected_bytes).unwrap_or(expected_rows);
        let rows = Vec::with_capacity(rows.clamp(1, ROWS_MAX));
        Self { rows, text: Vec::with_capacity(capacity), ..Self::default() }
    }

    /// Whether the run has no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Statistics of the rows so far.
    pub fn stats(&self) -> RunStats {
        self.stats
    }

    /// Capacity of the text buffer in bytes.
    pub fn capacity(&self) -> usize {
        self.text.capacity()
    }

    /// Reads a byte of each place that appending will use, so that it is in the CPU cache.
    pub fn touch(&self) -> u64 {
        let text = self.text.last().map_or(0, |byte| u64::from(*byte));
        text ^ self.last_ns() as u64 ^ self.sets.touch()
    }

    /// Whether `row` equals the last row.
    fn repeats_last_row(&self, row: &RowRef<'_>) -> bool {
        let Some((last, before)) = self.rows.split_last() else { return false };
        let start = before.last().map_or(0, |row| row.end as usize);
        last.ts_ns == row.ts_ns
            && self.text.get(start..) == Some(row.body)
            && self.sets.get(last.set) == row.metadata.bytes()
    }

    /// Appends rows from the front of `rows` while they fit. Returns the number of rows that were dropped
    /// because they repeat the row before them. A run created by [`OpenRun::with_capacity`] for the first of
    /// `rows` accepts at least that row.
    pub fn append(&mut self, rows: &mut BatchCursor<'_, '_>) -> u64 {
        let bytes_max = self.capacity().max(GROWABLE_BYTES_MAX);
        let mut duplicates = 0;
        let mut stats = self.stats;
        let mut is_ascending = self.is_ascending;
        rows.reset_set_numbers();
        while let Some(row) = rows.peek() {
            // The text of accepted rows is copied in bulk, so it must be copied now for the comparison with
            // the last row.
            if !self.is_empty() && row.ts_ns == self.last_ns() {
                self.append_text(rows.take_accepted_text());
                if self.repeats_last_row(&rows.row(&row)) {
                    rows.skip();
                    duplicates += 1;
                    continue;
                }
            }
            let end = self.text.len() + rows.accepted_bytes() + row.len;
            if self.capacity() == 0
                || end > bytes_max
                || self.sets.len() > bytes_max
                || self.rows.len() == ROWS_MAX
            {
                break;
            }
            let (set, pair_bytes) = rows.set_number(row.set, &mut self.sets);
            is_ascending &= self.is_empty() || row.ts_ns > stats.max_ns;
            stats.min_ns = stats.min_ns.min(row.ts_ns);
            stats.max_ns = stats.max_ns.max(row.ts_ns);
            stats.rows += 1;
            stats.bytes += row.len as u64 + pair_bytes;
            self.rows.push(OpenRow { ts_ns: row.ts_ns, end: end as u32, set });
            rows.accept();
        }
        (self.stats, self.is_ascending) = (stats, is_ascending);
        self.append_text(rows.take_accepted_text());
        duplicates
    }

    fn last_ns(&self) -> i64 {
        self.rows.last().map_or(i64::MIN, |row| row.ts_ns)
    }

    /// Appends the text of accepted rows.
    fn append_text(&mut self, text: &[u8]) {
        let end = self.text.len() + text.len();
        if end > self.capacity() {
            let capacity =
                round_capacity(end.max((self.capacity() + self.capacity() / 2).min(GROWABLE_BYTES_MAX)));
            self.text.reserve_exact(capacity - self.text.len());
        }
        self.text.extend_from_slice(text);
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        (size_of::<OpenRow>() * self.rows.capacity() + self.capacity() + self.sets.held_bytes()) as u64
    }

    /// Whether a row may contain the `required` bytes.
    pub fn may_match(&self, required: &RequiredBytes<'_>) -> bool {
        required.is_in(if required.in_metadata() { self.sets.bytes() } else { &self.text })
    }

    /// Length of all texts in bytes.
    pub fn text_bytes(&self) -> u64 {
        self.text.len() as u64
    }

    /// Turns this run into a full one.
    pub fn close(mut self) -> Run {
        let text = std::mem::take(&mut self.text);
        let spare_bytes = (text.capacity() - text.len()) as u64;
        let mut run = self.pack_prefix(self.rows.len(), text.into());
        run.held_bytes += spare_bytes;
        run
    }

    /// Full run with a copy of the first `rows` rows.
    pub fn copy_prefix(&self, rows: usize) -> Run {
        let rows = rows.min(self.rows.len());
        let end = rows.checked_sub(1).map_or(0, |last| self.rows[last].end as usize);
        self.pack_prefix(rows, Bytes::copy_from_slice(&self.text[..end]))
    }

    /// Packs the first `rows` rows, whose concatenated texts are `text`.
    fn pack_prefix(&self, rows: usize, text: Bytes) -> Run {
        let first = &self.rows[..rows];
        let rows = PackedRows::new(first.iter().map(|row| row.ts_ns), first.iter().map(|row| row.end));
        let sets = if first.iter().any(|row| row.set > 0) {
            let (bytes, ends) = self.sets.columns();
            MetadataSets::new(bytes, ends, first.iter().map(|row| row.set))
        } else {
            MetadataSets::default()
        };
        Run::new(rows, text, sets, self.stats, self.is_ascending)
    }
}

impl Run {
    fn new(rows: PackedRows, text: Bytes, sets: MetadataSets, stats: RunStats, is_ascending: bool) -> Self {
        let held_bytes = rows.held_bytes() + text.len() as u64 + sets.held_bytes();
        Self::with_content(RunContent::Rows(rows, text, sets), held_bytes, stats, is_ascending)
    }

    /// Run of samples that are floats.
    pub fn of_floats(floats: FloatRun, stats: RunStats, is_ascending: bool) -> Self {
        let held_bytes = floats.held_bytes();
        Self::with_content(RunContent::Floats(floats), held_bytes, stats, is_ascending)
    }

    fn with_content(content: RunContent, held_bytes: u64, stats: RunStats, is_ascending: bool) -> Self {
        Self { content, stats, is_ascending, held_bytes, spans: OnceLock::new() }
    }

    /// All rows. The texts are shared, not copied.
    pub fn columns(&self) -> RowColumns {
        match &self.content {
            RunContent::Rows(_, _, sets) => sets.add_to(&self.rows_without_metadata()),
            RunContent::Floats(floats) => floats.columns(),
        }
    }

    /// All rows without metadata, and their metadata. The texts are shared, not copied.
    pub fn rows_and_metadata(&self) -> (RowColumns, MetadataSets) {
        let sets = match &self.content {
            RunContent::Rows(_, _, sets) => sets.clone(),
            RunContent::Floats(_) => MetadataSets::default(),
        };
        (self.rows_without_metadata(), sets)
    }

    fn rows_without_metadata(&self) -> RowColumns {
        match &self.content {
            RunContent::Rows(rows, text, _) => {
                let (ts_ns, ends) = rows.prefix(usize::MAX);
                RowColumns { ts_ns, bodies: text.clone(), ends, ..RowColumns::default() }
            }
            RunContent::Floats(floats) => floats.columns(),
        }
    }

    /// Returns the rows as spans in columns, oldest first, or `None` if a row is not a valid span. The
    /// columns are cached. The second value is the memory that this call has added, which is 0 if they were
    /// cached already.
    pub fn span_columns(&self) -> (Option<Arc<SpanColumns>>, u64) {
        let mut new_bytes = 0;
        let columns = self.spans.get_or_init(|| {
            let columns = if self.is_ascending {
                let (rows, sets) = self.rows_and_metadata();
                page::span_columns(&rows, &sets)
            } else {
                SpanColumns::from_rows(&page::sort(&[&self.columns()]).0)
            }?;
            new_bytes = columns.row_bytes() * columns.len() as u64;
            Some(Arc::new(columns))
        });
        (columns.clone(), new_bytes)
    }

    /// Returns the length of all texts in bytes if no row contains the `required` bytes, and `None` if a row
    /// may contain them.
    pub fn text_bytes_without(&self, required: &RequiredBytes<'_>) -> Option<u64> {
        let RunContent::Rows(_, text, sets) = &self.content else { return None };
        let may_match = required.is_in(if required.in_metadata() { sets.bytes() } else { text });
        (!may_match).then_some(text.len() as u64)
    }

    /// Rows that match `request`, in the order of arrival.
    pub fn scan(&self, request: &ScanRequest, stats: &ScanStats) -> RowColumns {
        let (rows, sets) = self.rows_and_metadata();
        // The statistics of a copied prefix describe the whole run, so they cannot be used for it.
        let run_stats = (self.stats.rows == rows.len() as u64).then_some(&self.stats);
        page::filter_rows(&rows, Some(&sets), run_stats, request, stats)
    }

    /// The first `rows` rows. The texts are shared, not copied.
    pub fn prefix(&self, rows: usize) -> Self {
        match &self.content {
            RunContent::Rows(all, text, sets) => {
                let (ts_ns, ends) = all.prefix(rows);
                let text = text.slice(..ends.last().map_or(0, |end| *end as usize));
                let rows = PackedRows::new(ts_ns.iter().copied(), ends.iter().copied());
                let sets = sets.truncated(rows.len());
                Self::new(rows, text, sets, self.stats, self.is_ascending)
            }
            RunContent::Floats(floats) => Self::of_floats(floats.prefix(rows), self.stats, self.is_ascending),
        }
    }

    /// Samples among the first `rows` that are in `range`. `None` if any may not be a float, or if they are not in time order.
    pub fn floats(&self, rows: usize, range: TimeRange) -> Option<ReducedRows> {
        match &self.content {
            RunContent::Floats(floats) if self.is_ascending => Some(floats.samples(rows, range)),
            _ => None,
        }
    }
}

/// Rounds up to a multiple of the step for growable buffers, and to a power of two for larger ones.
fn round_capacity(capacity: usize) -> usize {
    if capacity <= GROWABLE_BYTES_MAX {
        capacity.next_multiple_of(CAPACITY_STEP_BYTES).max(CAPACITY_STEP_BYTES)
    } else if capacity <= CAPACITY_MAX_BYTES {
        capacity.next_power_of_two()
    } else {
        capacity
    }
}

#[cfg(test)]
mod tests;
