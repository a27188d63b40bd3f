//! Sorts any number of records in bounded memory, with an external merge sort. `Sorter` appends sorted runs
//! to a temporary file, and `Merge` merges the runs with a heap.

use crate::state::failed;
use base::Result;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub type Record = [u64; 7];

const RECORD_BYTES: usize = size_of::<Record>();
/// Records that are read or written at once.
const BLOCK_RECORDS: usize = 512;

/// Collects records.
pub struct Sorter {
    buffer: Vec<Record>,
    run_records: usize,
    runs: SortedRuns,
}

/// A file with sorted runs of records.
#[derive(Clone)]
pub struct SortedRuns {
    file: Arc<File>,
    directory: PathBuf,
    ranges: Vec<Range<u64>>,
}

impl Sorter {
    /// Creates a sorter that holds `run_records` in memory. Its file has no name, so not even a crash leaves it behind.
    pub fn new(directory: &Path, run_records: usize) -> Result<Self> {
        let file = Arc::new(tempfile::tempfile_in(directory).map_err(|error| failed(directory, error))?);
        Ok(Self {
            buffer: Vec::new(),
            run_records,
            runs: SortedRuns { file, directory: directory.into(), ranges: Vec::new() },
        })
    }

    pub fn add(&mut self, record: Record) -> Result<()> {
        self.buffer.push(record);
        if self.buffer.len() >= self.run_records { self.write_run() } else { Ok(()) }
    }

    fn write_run(&mut self) -> Result<()> {
        self.buffer.sort_unstable();
        let SortedRuns { file, directory, ranges } = &mut self.runs;
        let start = ranges.last().map_or(0, |range| range.end);
        let mut end = start;
        for block in self.buffer.chunks(BLOCK_RECORDS) {
            let words: Vec<[u8; 8]> = block.as_flattened().iter().map(|word| word.to_le_bytes()).collect();
            file.write_all_at(words.as_flattened(), end).map_err(|error| failed(directory, error))?;
            end += size_of_val(block) as u64;
        }
        ranges.push(start..end);
        self.buffer.clear();
        Ok(())
    }

    pub fn finish(&mut self) -> Result<SortedRuns> {
        self.write_run()?;
        self.buffer = Vec::new();
        Ok(self.runs.clone())
    }
}

/// Reads all records in ascending order.
pub struct Merge {
    /// The parts of the runs that were not read yet.
    runs: SortedRuns,
    /// The next records of each run, in descending order.
    buffers: Vec<Vec<Record>>,
    /// A min-heap with the smallest remaining record of each run, and the index of that run.
    heads: BinaryHeap<Reverse<(Record, usize)>>,
}

impl Merge {
    pub fn new(runs: &SortedRuns) -> Result<Self> {
        let mut merge = Self {
            runs: runs.clone(),
            buffers: vec![Vec::new(); runs.ranges.len()],
            heads: BinaryHeap::new(),
        };
        (0..runs.ranges.len()).try_for_each(|run| merge.advance(run))?;
        Ok(merge)
    }

    pub fn peek(&self) -> Option<&Record> {
        self.heads.peek().map(|Reverse((record, _))| record)
    }

    pub fn pop(&mut self) -> Result<Option<Record>> {
        let Some(Reverse((record, run))) = self.heads.pop() else { return Ok(None) };
        self.advance(run).map(|()| Some(record))
    }

    /// Moves the next record of `run`, if there is one, to the heap. Refills the run's buffer from the file
    /// when it is empty.
    fn advance(&mut self, run: usize) -> Result<()> {
        let buffer = &mut self.buffers[run];
        let range = &mut self.runs.ranges[run];
        if buffer.is_empty() {
            let mut bytes =
                vec![0; (range.end - range.start).min((BLOCK_RECORDS * RECORD_BYTES) as u64) as usize];
            self.runs
                .file
                .read_exact_at(&mut bytes, range.start)
                .map_err(|error| failed(&self.runs.directory, error))?;
            range.start += bytes.len() as u64;
            let records: &[[[u8; 8]; 7]] = bytes.as_chunks().0.as_chunks().0;
            buffer.extend(records.iter().rev().map(|words| words.map(u64::from_le_bytes)));
        }
        self.heads.extend(buffer.pop().map(|record| Reverse((record, run))));
        Ok(())
    }
}
