//! Sums of row counts over runs and pages.

use crate::scan_request::ScanRequest;
use bytes::Bytes;
use hashbrown::HashMap;
use model::{DETECTED_LEVEL, Labels, ReducedBodies, ReducedRows};

/// Most levels of all pages of a request. Pages with further levels must be read.
const CONTENTS_MAX: usize = 16;

/// Row counts by merge group, grid cell and content. The *content* of a row is its level, if the request needs levels;
/// otherwise all rows have the same content.
#[derive(Debug)]
pub struct CountAccumulator {
    needs_levels: bool,
    /// Level of each content, if the request needs levels.
    levels: Vec<Option<String>>,
    /// Position in `cells` by merge group and end of the cell.
    positions: HashMap<(u32, i64), usize, foldhash::fast::RandomState>,
    /// Key that was used last, and its position. Consecutive counts often belong to one cell.
    last: Option<((u32, i64), usize)>,
    /// Merge group of each cell, and the time of its newest row in Unix nanoseconds.
    cells: Vec<(u32, i64)>,
    /// Sums of each cell, one for each content.
    sums: Vec<u64>,
    /// Number of sums per cell.
    stride: usize,
}

impl CountAccumulator {
    /// Makes an accumulator without rows for `request`.
    pub fn new(request: &ScanRequest) -> Self {
        let needs_levels = request.returns_metadata(DETECTED_LEVEL);
        Self {
            needs_levels,
            levels: Vec::new(),
            positions: HashMap::default(),
            last: None,
            cells: Vec::new(),
            sums: Vec::new(),
            stride: if needs_levels { CONTENTS_MAX } else { 1 },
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

    /// Adds numbers of rows, by content, to the cell of a merge group that ends at `end_ns`. The newest of these rows may be
    /// as new as `last_ns`.
    pub(super) fn add(
        &mut self,
        group: u32,
        end_ns: i64,
        last_ns: i64,
        rows: impl IntoIterator<Item = (usize, u64)>,
    ) {
        let key = (group, end_ns);
        let position = match self.last {
            Some((last, position)) if last == key => position,
            _ => {
                let position = *self.positions.entry(key).or_insert(self.cells.len());
                if position == self.cells.len() {
                    self.cells.push((group, last_ns));
                    self.sums.resize(self.sums.len() + self.stride, 0);
                }
                position
            }
        };
        self.last = Some((key, position));
        if let Some((_, newest_ns)) = self.cells.get_mut(position) {
            *newest_ns = last_ns.max(*newest_ns);
        }
        let sums = self.sums.get_mut(position * self.stride..).unwrap_or(&mut []);
        for (content, count) in rows {
            if let Some(sum) = sums.get_mut(content) {
                *sum += count;
            }
        }
    }

    /// Rows of each merge group, groups ascending: one row for each cell and content, with the number of stored rows as its
    /// count. `None` if a count exceeds `u32`.
    pub fn into_rows(self) -> Option<Vec<(u32, ReducedRows)>> {
        let cells = self.cells.iter().enumerate();
        let mut order: Vec<(u32, i64, usize)> =
            cells.map(|(position, (group, ts_ns))| (*group, *ts_ns, position)).collect();
        order.sort_unstable();
        let (metadata, metadata_ends) = self.metadata();
        let mut groups = Vec::new();
        for cells in order.chunk_by(|a, b| a.0 == b.0) {
            let (mut ts_ns, mut contents, mut counts) = (Vec::new(), Vec::new(), Vec::new());
            for (_, newest_ns, position) in cells {
                let sums = self.sums.get(position * self.stride..(position + 1) * self.stride)?;
                for (content, sum) in (0u32..).zip(sums).filter(|(_, sum)| **sum > 0) {
                    ts_ns.push(*newest_ns);
                    contents.push(content);
                    counts.push(u32::try_from(*sum).ok()?);
                }
            }
            let Some((group, ..)) = cells.first().filter(|_| !ts_ns.is_empty()) else { continue };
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
        let (mut metadata, mut ends) = (Vec::new(), Vec::new());
        for level in &self.levels {
            let set = Labels::from_pairs(level.iter().map(|level| (DETECTED_LEVEL, level.as_str())));
            metadata.extend_from_slice(set.bytes());
            ends.push(metadata.len() as u32);
        }
        (metadata.into(), ends)
    }
}
