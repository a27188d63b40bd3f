//! The open run of a stream, which holds either arbitrary rows or compressed float samples.

use super::batch_cursor::BatchCursor;
use super::float_run::OpenFloats;
use super::run::{OpenRun, Run};
use model::batch::BatchStream;
use model::{ReducedRows, RunStats, TimeRange};
use page::RequiredBytes;

/// Run that receives rows.
#[derive(Debug)]
pub enum ActiveRun {
    /// Rows of any kind.
    Rows(OpenRun),
    /// Samples that are floats.
    Floats(OpenFloats),
}

impl Default for ActiveRun {
    fn default() -> Self {
        Self::Rows(OpenRun::default())
    }
}

impl ActiveRun {
    /// Creates the successor of this run, suited to the next row of `rows`. The rows come from `batch`, and
    /// the next one is `next_bytes` long.
    pub fn next(&self, batch: &BatchStream<'_>, rows: &BatchCursor<'_, '_>, next_bytes: usize) -> Self {
        if OpenFloats::accepts(rows) {
            return Self::Floats(match self {
                Self::Floats(run) => run.successor(),
                Self::Rows(_) => OpenFloats::default(),
            });
        }
        let previous_capacity = match self {
            Self::Rows(run) => run.capacity(),
            Self::Floats(_) => 0,
        };
        let text_bytes = batch.bodies.len();
        let row_count = batch.row_count as usize;
        Self::Rows(OpenRun::with_capacity(text_bytes, row_count, previous_capacity, next_bytes))
    }

    /// Appends rows from the front of `rows` while they fit. Returns the number of rows that were dropped because they repeat
    /// the row before them.
    pub fn append(&mut self, rows: &mut BatchCursor<'_, '_>) -> u64 {
        match self {
            Self::Rows(run) => run.append(rows),
            Self::Floats(run) => run.append(rows),
        }
    }

    /// Appends a float sample, see [`OpenFloats::add`]. Returns `None` and does nothing if the run is full or
    /// is not a run of floats.
    #[inline]
    pub fn add_float(&mut self, ts_ns: i64, value: f64) -> Option<bool> {
        match self {
            Self::Floats(run) if !run.is_full() => Some(run.add(ts_ns, value)),
            _ => None,
        }
    }

    /// Whether the run has no rows.
    pub fn is_empty(&self) -> bool {
        self.stats().rows == 0
    }

    /// Statistics of the rows so far.
    pub fn stats(&self) -> RunStats {
        match self {
            Self::Rows(run) => run.stats(),
            Self::Floats(run) => run.stats(),
        }
    }

    /// Prefetches the memory that appending will use into the CPU cache, by reading a byte of each part.
    pub fn touch(&self) -> u64 {
        match self {
            Self::Rows(run) => run.touch(),
            Self::Floats(run) => run.touch(),
        }
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        match self {
            Self::Rows(run) => run.held_bytes(),
            Self::Floats(run) => run.held_bytes(),
        }
    }

    /// Length of all texts in bytes, if no row contains the `required` bytes.
    pub fn text_bytes_without(&self, required: &RequiredBytes<'_>) -> Option<u64> {
        match self {
            Self::Rows(run) => (!run.may_match(required)).then(|| run.text_bytes()),
            Self::Floats(_) => None,
        }
    }

    /// Turns this run into a full one.
    pub fn close(self) -> Run {
        match self {
            Self::Rows(run) => run.close(),
            Self::Floats(run) => {
                let stats = run.stats();
                let is_ascending = run.is_ascending();
                Run::of_floats(run.close(), stats, is_ascending)
            }
        }
    }

    /// Full run with a copy of the first `rows` rows.
    pub fn copy_prefix(&self, rows: usize) -> Run {
        match self {
            Self::Rows(run) => run.copy_prefix(rows),
            Self::Floats(run) => Run::of_floats(run.copy_prefix(rows), run.stats(), run.is_ascending()),
        }
    }

    /// Samples among the first `rows` that are in `range`. `None` if any of these is not a float, or if the run is not in
    /// time order.
    pub fn floats(&self, rows: usize, range: TimeRange) -> Option<ReducedRows> {
        match self {
            Self::Rows(_) => None,
            Self::Floats(run) => run.is_ascending().then(|| run.samples(rows, range)),
        }
    }
}
