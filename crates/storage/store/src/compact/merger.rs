//! Merges several blocks. The work is divided into steps, so that the compute threads can serve queries in
//! between.
//!
//! The caller repeats `Merger::step` and does all I/O: it answers `MergeStep::Fetch` with `add_fetched`, and
//! stores each `MergeStep::Block`. A step decodes the next run of each input (`prepare_inputs`), merges the
//! rows of the next stream (`StreamMerge`), applies the deletion, and passes the rows to the block builder in
//! pieces (`push`). If the output has time slices, all streams are merged once per slice.

use super::block_cursor::BlockCursor;
use super::stream_merge::{StreamMerge, StreamStep};
use crate::block::{
    BlockBuilder, BlockMeta, BlockOptions, LABEL_BYTES_MAX, Layout, SlicePlanner, SortedRows,
};
use base::{ByteBudget, Error, Lease, Result};
use bytes::Bytes;
use model::{Deletion, RowColumns, Signal, Tenant, TimeRange};
use page::index_keys::BlockKeys;
use std::collections::VecDeque;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

/// Approximate bytes of rows per step.
const STEP_BYTES: u64 = 2 << 20;
/// A stream's rows are passed to the builder in pieces of about this many bytes.
const PIECE_BYTES: u64 = 2 * page::PAGE_BYTES;

/// An input that is sorted by stream is divided into at most this many time slices, because its pages are
/// read again for each slice.
const SLICES_OF_STREAMS_MAX: u64 = 3;

/// Properties of the compacted blocks.
pub struct MergeTarget {
    /// Owner of the rows.
    pub tenant: Tenant,
    /// Kind of the rows.
    pub signal: Signal,
    /// Times at which the first and the last rows of all inputs were received.
    pub received_ns: RangeInclusive<i64>,
    /// A block is finished when it has this many bytes of rows.
    pub limit_bytes: u64,
    /// A block is also finished at this stored size, because it is held in memory.
    pub stored_bytes_max: u64,
    /// Whether a block grows beyond `limit_bytes`, until it has nearly as many keys as a key index takes.
    pub is_limited_by_keys: bool,
    /// Encoding of the new blocks. If any input has time slices, the new blocks have them too, whatever the
    /// layout given here.
    pub options: BlockOptions,
    /// Rows that are left out.
    pub deletion: Option<Arc<dyn Deletion>>,
}

/// Merges blocks stream by stream, in one time slice after the other.
pub struct Merger {
    target: MergeTarget,
    inputs: Vec<BlockCursor>,
    /// Time slices that were not begun yet; `None` before they are planned.
    slices: Option<VecDeque<TimeRange>>,
    stream_merge: Option<StreamMerge>,
    /// Merged rows of the current stream that were not passed to the builder yet.
    merged_rows: Vec<RowColumns>,
    merged_bytes: u64,
    builder: Option<BlockBuilder>,
    /// Collector for the keys of the next block that is begun.
    pub next_keys: Option<Box<BlockKeys>>,
    /// Approximate bytes of labels in the current block.
    label_bytes: usize,
    duplicates: u64,
    /// Number of rows that were left out.
    deleted: u64,
    /// Number of rows whose bodies were replaced.
    rewritten: u64,
    /// Memory of merged rows and builder.
    lease: Lease,
}

/// Result of one step.
pub enum MergeStep {
    /// No block is complete yet.
    Continue,
    /// Fetch these ranges of the input with this index, and pass them to [`Merger::add_fetched`].
    Fetch(usize, Vec<Range<u64>>),
    /// A complete block.
    Block(Box<MergedBlock>),
    /// All blocks were returned.
    End,
}

/// Block that a compaction has encoded.
pub struct MergedBlock {
    /// Its catalogue data.
    pub meta: BlockMeta,
    /// Its object.
    pub bytes: Bytes,
    /// Keys of its rows, if they were collected.
    pub keys: Option<Box<BlockKeys>>,
}

/// Reason why a compaction failed.
#[derive(Debug)]
pub enum MergeError {
    /// The input with this index cannot be read.
    Input(usize, Error),
    /// Any other error.
    Other(Error),
}

impl From<Error> for MergeError {
    fn from(error: Error) -> Self {
        Self::Other(error)
    }
}

impl Merger {
    /// Creates a merger. Rows with equal time keep the order of `inputs`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] when the budget is spent.
    pub fn new(mut target: MergeTarget, inputs: Vec<BlockCursor>, budget: &ByteBudget) -> Result<Self> {
        // The output keeps time slices. Sorting such an input by stream would read all its pages for each stream, and older
        // releases cannot read the input either.
        if inputs.iter().any(|input| input.block.layout() == Layout::TimeSlices) {
            target.options.layout = Layout::TimeSlices;
        }
        Ok(Self {
            target,
            inputs,
            slices: None,
            stream_merge: None,
            merged_rows: Vec::new(),
            merged_bytes: 0,
            builder: None,
            next_keys: None,
            label_bytes: 0,
            duplicates: 0,
            deleted: 0,
            rewritten: 0,
            lease: budget.lease(0)?,
        })
    }

    /// Number of duplicate rows that were dropped so far.
    pub fn duplicates(&self) -> u64 {
        self.duplicates
    }

    /// Number of rows that were left out so far.
    pub fn deleted(&self) -> u64 {
        self.deleted
    }

    /// Number of rows whose bodies were replaced so far.
    pub fn rewritten(&self) -> u64 {
        self.rewritten
    }

    /// Catalogue data of the input with this index.
    pub fn input(&self, number: usize) -> Option<&BlockMeta> {
        self.inputs.get(number).map(|input| input.block.meta())
    }

    /// Adds the bytes of the ranges that a step has requested.
    pub fn add_fetched(&mut self, input: usize, parts: Vec<Bytes>) {
        if let Some(input) = self.inputs.get_mut(input) {
            input.add_fetched(parts.into());
        }
    }

    /// Runs the next step. Returns the merger for the step after it.
    pub fn step(mut self) -> (Self, Result<MergeStep, MergeError>) {
        let step = self.advance();
        (self, step)
    }

    fn advance(&mut self) -> Result<MergeStep, MergeError> {
        if self.slices.is_none() {
            self.slices = Some(self.plan_slices()?.into());
            self.begin_slice();
        }
        let mut done_bytes = 0;
        while done_bytes < STEP_BYTES {
            if let Some(step) = self.prepare_inputs()? {
                return Ok(step);
            }
            if self.stream_merge.is_none() {
                self.stream_merge = StreamMerge::next(&self.inputs);
            }
            let Some(stream_merge) = &mut self.stream_merge else { return Ok(self.end_slice()?) };
            match stream_merge.step(&mut self.inputs) {
                StreamStep::NeedsInput => continue,
                StreamStep::Rows(mut rows, duplicates) => {
                    self.duplicates += duplicates;
                    // Dropped duplicates count as work, too.
                    done_bytes += rows.held_bytes() * (1 + duplicates / rows.len().max(1) as u64);
                    if !self.deletes_in_pieces() {
                        rows = self.remaining(rows);
                    }
                    if rows.is_empty() {
                        continue;
                    }
                    self.merged_bytes += rows.held_bytes();
                    self.merged_rows.push(rows);
                    self.update_lease()?;
                    if self.merged_bytes < PIECE_BYTES {
                        continue;
                    }
                    self.push()?;
                }
                StreamStep::End => {
                    self.push()?;
                    self.stream_merge = None;
                }
            }
            if let Some(builder) = self.take_full_builder() {
                return Ok(self.finish(builder)?);
            }
        }
        Ok(MergeStep::Continue)
    }

    /// Time slices of the result. Empty if it has none.
    fn plan_slices(&self) -> Result<Vec<TimeRange>, MergeError> {
        if self.target.options.layout != Layout::TimeSlices {
            return Ok(Vec::new());
        }
        let mut planner = SlicePlanner::default();
        let mut by_stream_bytes = 0u64;
        for (number, input) in self.inputs.iter().enumerate() {
            let fingerprints =
                input.block.fingerprints().map_err(|error| MergeError::Input(number, error))?;
            for run in input.planned_runs() {
                let stream = fingerprints.get(run.ordinal as usize).copied().unwrap_or_default();
                planner.add_run(stream, &run.stats());
            }
            if input.block.layout() == Layout::ByStream {
                by_stream_bytes = by_stream_bytes.max(input.block.meta().raw_bytes);
            }
        }
        Ok(planner.slices(by_stream_bytes / SLICES_OF_STREAMS_MAX))
    }

    /// Moves the inputs to the next time slice. Returns false if there is none.
    fn begin_slice(&mut self) -> bool {
        let Some(slice) = self.slices.as_mut().and_then(VecDeque::pop_front) else { return false };
        self.inputs.iter_mut().for_each(|input| input.seek(slice));
        true
    }

    /// Goes on after the last stream of a time slice, or of all inputs.
    fn end_slice(&mut self) -> Result<MergeStep> {
        self.builder.as_mut().map(BlockBuilder::end_slice).transpose()?;
        let has_more = self.begin_slice();
        match if has_more { self.take_full_builder() } else { self.builder.take() } {
            Some(builder) => self.finish(builder),
            None => Ok(if has_more { MergeStep::Continue } else { MergeStep::End }),
        }
    }

    /// Decodes the next run of each input. Returns a step if more must be fetched or decoded first.
    fn prepare_inputs(&mut self) -> Result<Option<MergeStep>, MergeError> {
        for (number, input) in self.inputs.iter_mut().enumerate() {
            let ranges = input.ranges_to_fetch().map_err(|error| MergeError::Input(number, error))?;
            if !ranges.is_empty() {
                return Ok(Some(MergeStep::Fetch(number, ranges)));
            }
            if !input.decode_next().map_err(|error| MergeError::Input(number, error))? {
                return Ok(Some(MergeStep::Continue));
            }
        }
        Ok(None)
    }

    /// Whether the deletion is applied to whole pieces instead of single runs. Downsampling cannot combine
    /// samples that it receives in separate calls, and runs end at arbitrary places, wherever a page is full.
    fn deletes_in_pieces(&self) -> bool {
        self.target.signal.has_floats() && self.target.deletion.is_some()
    }

    /// Returns the `rows` of the current stream that the deletion leaves.
    fn remaining(&mut self, rows: RowColumns) -> RowColumns {
        let (Some(deletion), Some(merge)) = (&self.target.deletion, &self.stream_merge) else { return rows };
        let Some(remaining) = deletion.apply(merge.stream.labels.as_ref(), &rows) else { return rows };
        self.deleted += (rows.len() - remaining.len()) as u64;
        self.rewritten += rewritten_count(&rows, &remaining);
        remaining
    }

    /// Passes the merged rows to the builder.
    fn push(&mut self) -> Result<()> {
        let mut rows = std::mem::take(&mut self.merged_rows);
        if self.deletes_in_pieces() && !rows.is_empty() {
            let piece = self.remaining(RowColumns::concat(&rows.iter().collect::<Vec<_>>()));
            rows = Vec::from_iter(Some(piece).filter(|piece| !piece.is_empty()));
        }
        self.merged_bytes = 0;
        let Some(stream_merge) = self.stream_merge.as_ref().filter(|_| !rows.is_empty()) else {
            return Ok(());
        };
        let target = &self.target;
        let builder = self.builder.get_or_insert_with(|| {
            BlockBuilder::with_options(
                target.tenant.clone(),
                target.signal,
                target.received_ns.clone(),
                target.options,
            )
            .with_keys(self.next_keys.take())
        });
        self.label_bytes += stream_merge.stream.labels.bytes().len();
        builder.push(&stream_merge.stream, rows.into_iter().map(SortedRows::from).collect())?;
        self.update_lease()
    }

    /// Adjusts the lease to the memory in use.
    fn update_lease(&mut self) -> Result<()> {
        let now_bytes = self.merged_bytes + self.builder.as_ref().map_or(0, BlockBuilder::held_bytes);
        let before_bytes = self.lease.bytes();
        self.lease.shrink(before_bytes.saturating_sub(now_bytes));
        self.lease.grow(now_bytes.saturating_sub(before_bytes))
    }

    /// Takes the builder if its block is full.
    fn take_full_builder(&mut self) -> Option<BlockBuilder> {
        let is_full = self.builder.as_ref().is_some_and(|builder| {
            let may_grow =
                self.target.is_limited_by_keys && !builder.keys().is_some_and(BlockKeys::is_nearly_full);
            let has_all_rows = builder.raw_bytes() >= self.target.limit_bytes && !may_grow;
            has_all_rows
                || builder.stored_bytes() >= self.target.stored_bytes_max
                || self.label_bytes >= LABEL_BYTES_MAX
        });
        if is_full { self.builder.take() } else { None }
    }

    fn finish(&mut self, builder: BlockBuilder) -> Result<MergeStep> {
        self.label_bytes = 0;
        let (meta, bytes, keys) = builder.finish_with_keys()?;
        self.update_lease()?;
        Ok(MergeStep::Block(Box::new(MergedBlock { meta, bytes, keys })))
    }
}

/// Number of rows whose bodies a deletion has replaced. A deletion either removes rows or replaces bodies, so
/// this is 0 if the row count has changed.
fn rewritten_count(before: &RowColumns, after: &RowColumns) -> u64 {
    if before.len() != after.len() {
        return 0;
    }
    before.rows().zip(after.rows()).filter(|(old, new)| old.body != new.body).count() as u64
}
