//! Encoding of a frozen head as blocks. The work is divided into steps, so that the compute threads can serve
//! queries in between.

mod slices;

use crate::block::{BlockBuilder, BlockMeta, BlockOptions, LABEL_BYTES_MAX, Layout, SortedRows, sort_key};
use crate::head::{Head, Run, StreamId};
use base::Result;
use bytes::Bytes;
use model::{RowColumns, Signal, Stream, Tenant};
use page::index_keys::BlockKeys;
use slices::{HeadSlices, SliceRows};
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Approximate bytes of rows per step.
const STEP_BYTES: u64 = 8 << 20;

/// Runs of one stream that overlap each other in time, but no other run of the stream.
type RunGroup = Vec<Arc<Run>>;

/// Consecutive rows of one stream.
struct Piece {
    stream: Arc<Stream>,
    rows: Vec<SortedRows>,
    /// Memory of the rows, as a measure of the work.
    held_bytes: u64,
}

/// Encoder for the rows of a frozen head.
pub struct HeadEncoder {
    tenant: Tenant,
    signal: Signal,
    received_ns: RangeInclusive<i64>,
    limit_bytes: u64,
    options: BlockOptions,
    head: Arc<Head>,
    /// Remaining rows, if the blocks have time slices.
    slices: Option<HeadSlices>,
    /// Remaining streams otherwise, in the order of a block.
    streams: VecDeque<(StreamId, Arc<Stream>)>,
    /// Remaining groups of the current stream, oldest rows first.
    groups: Option<(Arc<Stream>, VecDeque<RunGroup>)>,
    builder: Option<BlockBuilder>,
    /// Collector for the keys of the next block that is begun.
    pub next_keys: Option<Box<BlockKeys>>,
    /// Approximate bytes of labels in the block that is being built.
    label_bytes: usize,
    duplicates: u64,
    /// Bytes of text and metadata in the blocks that were returned.
    returned_bytes: u64,
}

/// Result of one step.
pub enum EncodeStep {
    /// No block is complete yet.
    Continue,
    /// A complete block: its catalogue data, its bytes, and the keys of its rows.
    Block(Box<BlockMeta>, Bytes, Option<Box<BlockKeys>>),
    /// All blocks were returned.
    End,
}

impl HeadEncoder {
    /// Creates an encoder for the frozen `head`. A block is cut when it has about `limit_bytes` of rows.
    pub fn new(
        tenant: Tenant,
        signal: Signal,
        head: Arc<Head>,
        received_ns: RangeInclusive<i64>,
        limit_bytes: u64,
        options: BlockOptions,
    ) -> Self {
        let mut streams = head.streams();
        streams.sort_by_cached_key(|(_, stream)| sort_key(&stream.labels));
        let slices = (options.layout == Layout::TimeSlices).then(|| {
            HeadSlices::new(&Vec::from_iter(streams.drain(..).map(|(id, stream)| (stream, head.runs(id)))))
        });
        let streams = streams.into();
        Self {
            tenant,
            signal,
            received_ns,
            limit_bytes,
            options,
            head,
            slices,
            streams,
            groups: None,
            builder: None,
            next_keys: None,
            label_bytes: 0,
            duplicates: 0,
            returned_bytes: 0,
        }
    }

    /// Number of duplicate rows removed so far.
    pub fn duplicates(&self) -> u64 {
        self.duplicates
    }

    /// Bytes of text and metadata that have been encoded so far. If there are no duplicates, the final value
    /// is [`Head::raw_bytes`].
    pub fn encoded_bytes(&self) -> u64 {
        self.returned_bytes + self.builder.as_ref().map_or(0, BlockBuilder::raw_bytes)
    }

    /// Runs the next step. Returns the encoder for the step after it.
    pub fn step(mut self) -> (Self, Result<EncodeStep>) {
        let step = self.advance();
        if let Ok(EncodeStep::Block(meta, ..)) = &step {
            self.returned_bytes += meta.raw_bytes;
        }
        (self, step)
    }

    fn advance(&mut self) -> Result<EncodeStep> {
        let mut done_bytes = 0;
        while done_bytes < STEP_BYTES {
            let Some((piece, ends_slice)) = self.next_piece() else {
                return match self.builder.take() {
                    Some(builder) => finish(builder),
                    None => Ok(EncodeStep::End),
                };
            };
            done_bytes += piece.held_bytes;
            let builder = self.builder.get_or_insert_with(|| {
                BlockBuilder::with_options(
                    self.tenant.clone(),
                    self.signal,
                    self.received_ns.clone(),
                    self.options,
                )
                .with_keys(self.next_keys.take())
            });
            builder.push(&piece.stream, piece.rows)?;
            if ends_slice {
                builder.end_slice()?;
            }
            self.label_bytes += piece.stream.labels.bytes().len();
            let is_full = builder.raw_bytes() >= self.limit_bytes || self.label_bytes >= LABEL_BYTES_MAX;
            if is_full && let Some(builder) = self.builder.take() {
                self.label_bytes = 0;
                return finish(builder);
            }
        }
        Ok(EncodeStep::Continue)
    }

    /// Returns the next rows, and whether they are the last of a time slice.
    fn next_piece(&mut self) -> Option<(Piece, bool)> {
        if let Some(slices) = &mut self.slices {
            let SliceRows { stream, rows, duplicates, ends_slice } = slices.next_rows()?;
            self.duplicates += duplicates;
            let piece = Piece { stream, held_bytes: rows.held_bytes(), rows: vec![rows.into()] };
            return Some((piece, ends_slice));
        }
        let (stream, groups) = self.next_groups()?;
        let held_bytes = groups.iter().flatten().map(|run| run.held_bytes).sum();
        let rows = groups.iter().flat_map(|group| self.merge_group(group)).collect();
        Some((Piece { stream, rows, held_bytes }, false))
    }

    /// Returns the next groups of one stream, up to the size of one step. Passing many groups at once lets
    /// the block builder fill its pages.
    fn next_groups(&mut self) -> Option<(Arc<Stream>, Vec<RunGroup>)> {
        loop {
            if let Some((stream, left)) = &mut self.groups {
                let mut next = Vec::new();
                let mut bytes = 0;
                while bytes < STEP_BYTES
                    && let Some(group) = left.pop_front()
                {
                    bytes += group.iter().map(|run| run.held_bytes).sum::<u64>();
                    next.push(group);
                }
                if !next.is_empty() {
                    return Some((stream.clone(), next));
                }
                self.groups = None;
            }
            let (key, stream) = self.streams.pop_front()?;
            self.groups = Some((stream, groups(self.head.runs(key)).into()));
        }
    }

    /// Rows of a group, sorted by time and without duplicates.
    fn merge_group(&mut self, group: &RunGroup) -> Vec<SortedRows> {
        let runs: Vec<_> = group.iter().map(|run| run.rows_and_metadata()).collect();
        let is_ascending = matches!(group.as_slice(), [run] if run.is_ascending);
        // Times in milliseconds or seconds often repeat, although the rows are in order and need no copy.
        if is_ascending || page::are_sorted_and_distinct(&Vec::from_iter(runs.iter().map(|(rows, _)| rows))) {
            return runs.into_iter().map(|(rows, sets)| SortedRows { rows, sets: Some(sets) }).collect();
        }
        let rows: Vec<RowColumns> = runs.iter().map(|(rows, sets)| sets.add_to(rows)).collect();
        let (sorted, duplicates) = page::sort(&rows.iter().collect::<Vec<_>>());
        self.duplicates += duplicates;
        vec![sorted.into()]
    }
}

fn finish(builder: BlockBuilder) -> Result<EncodeStep> {
    let (meta, bytes, keys) = builder.finish_with_keys()?;
    Ok(EncodeStep::Block(Box::new(meta), bytes, keys))
}

/// Groups runs that overlap in time. Groups are sorted by time; runs in a group stay in the order of their
/// arrival, which is also the order of rows with equal time.
fn groups(runs: Vec<Arc<Run>>) -> Vec<RunGroup> {
    let mut by_time: Vec<(usize, Arc<Run>)> = runs.into_iter().enumerate().collect();
    by_time.sort_by_key(|(came, run)| (run.stats.min_ns, *came));
    let mut groups: Vec<Vec<(usize, Arc<Run>)>> = Vec::new();
    let mut max_ns = None;
    for (came, run) in by_time {
        let apart = max_ns.is_none_or(|max_ns| max_ns < run.stats.min_ns);
        max_ns = max_ns.max(Some(run.stats.max_ns));
        match groups.last_mut() {
            Some(group) if !apart => group.push((came, run)),
            _ => groups.push(vec![(came, run)]),
        }
    }
    for group in &mut groups {
        group.sort_unstable_by_key(|(came, _)| *came);
    }
    groups.into_iter().map(|group| group.into_iter().map(|(_, run)| run).collect()).collect()
}

#[cfg(test)]
mod tests;
