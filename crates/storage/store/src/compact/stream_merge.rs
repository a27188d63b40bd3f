//! Merge of the rows of one stream from several blocks.

use super::block_cursor::{BlockCursor, SortKey};
use model::{RowColumns, Stream};
use std::sync::Arc;

/// Merge of one stream. The stream is read run by run, so that only a few pages are in memory.
pub struct StreamMerge {
    /// Stream that is being merged.
    pub stream: Arc<Stream>,
    key: SortKey,
    /// Inputs that have the stream, in the order of the blocks.
    sources: Vec<StreamSource>,
}

/// Rows of the stream from one input.
struct StreamSource {
    /// Index of the input.
    input: usize,
    /// Rows that were read but not returned yet.
    rows: RowColumns,
}

/// Result of one step.
pub enum StreamStep {
    /// Some inputs must decode their next run before the next step.
    NeedsInput,
    /// Next rows, and the number of duplicates that were dropped.
    Rows(RowColumns, u64),
    /// All rows of the stream were returned.
    End,
}

impl StreamMerge {
    /// Starts with the first remaining stream of `inputs`. Returns `None` if there is none. All inputs must
    /// have decoded their next run.
    pub fn next(inputs: &[BlockCursor]) -> Option<Self> {
        let key = inputs.iter().filter_map(|input| Some(input.next_stream()?.1)).min()?.clone();
        let stream = inputs.iter().find(|input| is_at_stream(input, &key))?.next_stream()?.0.clone();
        let with_stream = inputs.iter().enumerate().filter(|(_, input)| is_at_stream(input, &key));
        let sources = with_stream.map(|(input, _)| StreamSource { input, rows: RowColumns::default() });
        Some(Self { stream, sources: sources.collect(), key })
    }

    /// Merges the next rows. All inputs must have decoded their next run.
    pub fn step(&mut self, inputs: &mut [BlockCursor]) -> StreamStep {
        let Self { key, sources, .. } = self;
        if refill(sources, key, inputs) {
            return StreamStep::NeedsInput;
        }
        // An input's next run may start at the same time as its last buffered row, and may hold duplicates.
        // So only rows before the earliest such time can be merged now. A single source needs no limit.
        let limit_ns = match sources.as_slice() {
            [_single] => None,
            several => {
                let unfinished = several.iter().filter(|source| is_at_stream(&inputs[source.input], key));
                unfinished.filter_map(|source| source.rows.ts_ns.last()).min().copied()
            }
        };
        let complete: Vec<RowColumns> =
            sources.iter_mut().filter_map(|source| source.take_before(limit_ns)).collect();
        match (complete.as_slice(), limit_ns) {
            ([], None) => StreamStep::End,
            ([], Some(limit_ns)) => {
                extend(sources, key, inputs, limit_ns);
                StreamStep::NeedsInput
            }
            (complete, _) => {
                let (rows, duplicates) = page::merge(&complete.iter().collect::<Vec<_>>());
                StreamStep::Rows(rows, duplicates)
            }
        }
    }
}

/// Whether the next run of `input` belongs to the stream with this key.
fn is_at_stream(input: &BlockCursor, key: &SortKey) -> bool {
    input.next_stream().is_some_and(|(_, other)| other == key)
}

/// Gives each source without rows its next run. Returns whether any source got one.
fn refill(sources: &mut [StreamSource], key: &SortKey, inputs: &mut [BlockCursor]) -> bool {
    let mut has_new_rows = false;
    for StreamSource { input, rows } in sources.iter_mut().filter(|source| source.rows.is_empty()) {
        if is_at_stream(&inputs[*input], key)
            && let Some(run) = inputs[*input].next_run()
        {
            *rows = run;
            has_new_rows = true;
        }
    }
    has_new_rows
}

/// Appends one more run to each source whose last row has the time `limit_ns`. Later steps repeat this until
/// rows after that time arrive.
fn extend(sources: &mut [StreamSource], key: &SortKey, inputs: &mut [BlockCursor], limit_ns: i64) {
    for StreamSource { input, rows } in sources {
        if rows.ts_ns.last() == Some(&limit_ns)
            && is_at_stream(&inputs[*input], key)
            && let Some(run) = inputs[*input].next_run()
        {
            *rows = RowColumns::concat(&[rows, &run]);
        }
    }
}

impl StreamSource {
    /// Takes the rows before `limit_ns`, or all rows if there is no limit.
    fn take_before(&mut self, limit_ns: Option<i64>) -> Option<RowColumns> {
        let count = self.rows.ts_ns.partition_point(|ts_ns| limit_ns.is_none_or(|limit| *ts_ns < limit));
        if count == 0 {
            return None;
        }
        if count == self.rows.len() {
            return Some(std::mem::take(&mut self.rows));
        }
        let taken = self.rows.slice(0..count);
        self.rows = self.rows.slice(count..self.rows.len());
        Some(taken)
    }
}
