//! Records of a write-ahead log as ranges, which is how the catalogue lists them.

use crate::catalogue::TakenRecords;
use wal::Position;

/// Ranges of records without gaps.
#[derive(Debug, Default)]
pub struct RecordRanges(Vec<RecordRange>);

#[derive(Debug)]
struct RecordRange {
    segment: u64,
    from: u64,
    to: u64,
    /// Whether a record of the range had rows that were not yet in a block.
    has_new: bool,
}

impl RecordRanges {
    /// Adds the record at `position`, which must come after all others. `is_new` says that its rows were not
    /// yet in a block.
    pub fn add(&mut self, position: Position, is_new: bool) {
        let Position { segment, sequence } = position;
        match self.0.last_mut() {
            Some(last) if (last.segment, last.to + 1) == (segment, sequence) => {
                last.to = sequence;
                last.has_new |= is_new;
            }
            _ => self.0.push(RecordRange { segment, from: sequence, to: sequence, has_new: is_new }),
        }
    }

    /// Returns the ranges with new records as catalogue lines, which say that these records of the WAL
    /// `writer` have been in blocks since `at_ns`.
    pub fn taken(&self, writer: &str, at_ns: i64) -> Vec<TakenRecords> {
        let taken = |range: &RecordRange| {
            let RecordRange { segment, from, to, .. } = *range;
            TakenRecords { writer: writer.to_owned(), segment, from, to, at_ns }
        };
        self.0.iter().filter(|range| range.has_new).map(taken).collect()
    }

    /// Whether there is no record.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
