//! Sums of row counts over runs and pages.

use crate::scan_request::ScanRequest;
use bytes::Bytes;
use hashbrown::HashMap;
use model::{DETECTED_LEVEL, Labels, ReducedBodies, ReducedRows};

/// Maximum number of distinct levels across all pages of a request. A page with additional levels must be read instead of counted.
const CONTENTS_MAX: usize = 16;

/// Row counts by merge group, grid cell and content. The *content* of a row is its level, if the request needs levels;
/// otherwise all rows have the same content.
#[derive(Debug)]
pub struct CountAccumulator {
    needs_levels: bool,
    /// Level of each content, if the request needs levels.
    levels: Vec<Option<String>>,
    positions: HashMap<CellKey, CellIndex, foldhash::fast::RandomState>,
    /// Consecutive counts often belong to one cell, which then needs no lookup.
    last_used: Option<(CellKey, CellIndex)>,
    cells: Vec<Cell>,
    /// The row counts of all cells, with one count per content in each cell.
    sums: Vec<u64>,
    sums_per_cell: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct CellKey {
    group: u32,
    end_ns: i64,
}

/// Position in [`CountAccumulator::cells`].
#[derive(Clone, Copy, Debug)]
struct CellIndex(usize);

#[derive(Debug)]
struct Cell {
    group: u32,
    newest_ns: i64,
    /// Start of its counts in [`CountAccumulator::sums`].
    first_sum: usize,
}

impl CountAccumulator {
    /// Makes an accumulator without rows for `request`.
    pub fn new(request: &ScanRequest) -> Self {
        let needs_levels = request.returns_metadata(DETECTED_LEVEL);
        Self {
            needs_levels,
            levels: Vec::new(),
            positions: HashMap::default(),
            last_used: None,
            cells: Vec::new(),
            sums: Vec::new(),
            sums_per_cell: if needs_levels { CONTENTS_MAX } else { 1 },
        }
    }

    /// Content of rows with this level; `None` if there are too many levels.
    pub(super) fn content(&mut self, level: Option<&str>) -> Option<usize> {
        if !self.needs_levels {
            return Some(0);
        }
        let known = self.levels.iter().position(|known| known.as_deref() == level);
        known.or_else(|| {
            self.levels.push(level.map(str::to_owned));
            (self.levels.len() <= CONTENTS_MAX).then(|| self.levels.len() - 1)
        })
    }

    /// Adds row counts, by content, to the cell of merge group `group` that ends at `end_ns`. `last_ns` is an upper bound for the
    /// timestamps of these rows.
    pub(super) fn add(
        &mut self,
        group: u32,
        end_ns: i64,
        last_ns: i64,
        rows: impl IntoIterator<Item = (usize, u64)>,
    ) {
        let CellIndex(index) = self.find_or_add(CellKey { group, end_ns });
        let cell = &mut self.cells[index];
        cell.newest_ns = cell.newest_ns.max(last_ns);
        let sums = &mut self.sums[cell.first_sum..];
        for (content, count) in rows {
            if let Some(sum) = sums.get_mut(content) {
                *sum += count;
            }
        }
    }

    fn find_or_add(&mut self, key: CellKey) -> CellIndex {
        if let Some((last_key, index)) = self.last_used
            && last_key == key
        {
            return index;
        }
        let index = *self.positions.entry(key).or_insert_with(|| {
            let first_sum = self.sums.len();
            self.sums.resize(first_sum + self.sums_per_cell, 0);
            self.cells.push(Cell { group: key.group, newest_ns: i64::MIN, first_sum });
            CellIndex(self.cells.len() - 1)
        });
        self.last_used = Some((key, index));
        index
    }

    /// Rows of each merge group, groups ascending: one row for each cell and content, with the number of stored rows as its
    /// count. `None` if a count exceeds `u32`.
    pub fn into_rows(mut self) -> Option<Vec<(u32, ReducedRows)>> {
        self.cells.sort_unstable_by_key(|cell| (cell.group, cell.newest_ns, cell.first_sum));
        let (metadata, metadata_ends) = self.metadata();
        let mut groups = Vec::new();
        for cells in self.cells.chunk_by(|one, next| one.group == next.group) {
            let mut ts_ns = Vec::new();
            let mut contents = Vec::new();
            let mut counts = Vec::new();
            for cell in cells {
                let sums = &self.sums[cell.first_sum..][..self.sums_per_cell];
                for (content, sum) in (0u32..).zip(sums).filter(|(_, sum)| **sum > 0) {
                    ts_ns.push(cell.newest_ns);
                    contents.push(content);
                    counts.push(u32::try_from(*sum).ok()?);
                }
            }
            let Some(Cell { group, .. }) = cells.first().filter(|_| !ts_ns.is_empty()) else { continue };
            // Without metadata there is nothing to share.
            let contents = (!metadata_ends.is_empty()).then_some(contents);
            let content_count = if contents.is_some() { metadata_ends.len() } else { ts_ns.len() };
            let rows = ReducedRows {
                ts_ns,
                bodies: ReducedBodies::Texts { bytes: Bytes::new(), ends: vec![0; content_count] },
                metadata: metadata.clone(),
                metadata_ends: metadata_ends.clone(),
                contents,
                counts: Some(counts),
            };
            groups.push((*group, rows));
        }
        Some(groups)
    }

    /// Metadata of each content, and the end of each; empty if no content has a level.
    fn metadata(&self) -> (Bytes, Vec<u32>) {
        if self.levels.iter().all(Option::is_none) {
            return Default::default();
        }
        let mut metadata = Vec::new();
        let mut ends = Vec::new();
        for level in &self.levels {
            let set = Labels::from_pairs(level.iter().map(|level| (DETECTED_LEVEL, level.as_str())));
            metadata.extend_from_slice(set.bytes());
            ends.push(metadata.len() as u32);
        }
        (metadata.into(), ends)
    }
}
