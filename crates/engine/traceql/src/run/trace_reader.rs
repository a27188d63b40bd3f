//! Reads the complete traces of candidates, newest first.
//!
//! Traces are read together, as many as the caller probably needs: a search that soon has enough results reads little, and one
//! that has to look at all traces goes over the spans of its time range only a few times. A batch that exceeds the memory of the
//! query is divided.

use super::candidates::Candidates;
use super::fetch::SpanFetcher;
use super::needed_columns::NeededColumns;
use super::overlapping::{nearby_traces, overlapping_traces};
use super::trace_batch::TraceBatch;
use super::with_margin;
use base::{ErrorKind, Result};
use model::BoxFuture;
use model::TimeRange;
use model::span::TraceId;
use std::collections::VecDeque;
use traceql_syntax::prefilter::Prefilter;

/// Fewest traces of a batch.
const BATCH_LEN_MIN: usize = 8;

/// Most traces of a batch.
const BATCH_LEN_MAX: usize = 1 << 20;

/// Number of parts into which a batch is divided that exceeds the memory.
const DIVISION: usize = 8;

/// Iterator over the complete traces of candidates.
pub(super) struct TraceReader<'a> {
    fetcher: &'a SpanFetcher<'a>,
    candidates: Candidates<'a>,
    columns: NeededColumns,
    /// Time range of the query.
    range: TimeRange,
    /// Most traces of a batch for which the memory suffices, as far as known.
    batch_len_max: usize,
    /// Candidates that a batch had no memory for.
    postponed: VecDeque<TraceId>,
    /// Prefilters for traces that overlap the time range; `None` if they are not wanted, or were found already.
    overlapping: Option<Vec<Prefilter>>,
}

impl<'a> TraceReader<'a> {
    /// Creates a reader of the traces with a span in `range` that passes any of `prefilters`. `limit_hint` is the
    /// number of traces after which the caller will probably stop.
    pub fn new(
        fetcher: &'a SpanFetcher<'a>,
        prefilters: &[Prefilter],
        range: TimeRange,
        columns: NeededColumns,
        limit_hint: Option<usize>,
    ) -> Self {
        let candidates = Candidates::new(fetcher, prefilters, range, limit_hint);
        let columns = columns.with_relations();
        let (batch_len_max, postponed) = (BATCH_LEN_MAX, VecDeque::new());
        Self { fetcher, candidates, columns, range, batch_len_max, postponed, overlapping: None }
    }

    /// Returns also the traces that overlap the time range, and whose spans that pass any of `prefilters` start near it. They come
    /// after the others.
    pub fn with_overlapping(self, prefilters: Vec<Prefilter>) -> Self {
        Self { overlapping: Some(prefilters), ..self }
    }

    /// Returns traces early, in more batches. See [`Candidates::in_slices`].
    pub fn in_slices(self) -> Self {
        Self { candidates: self.candidates.in_slices(), ..self }
    }

    async fn find_overlapping(&mut self, prefilters: &[Prefilter]) -> Result<Vec<TraceId>> {
        let mut nearby = nearby_traces(self.fetcher, prefilters, self.range).await?;
        nearby.retain(|id| !self.candidates.contains(id));
        overlapping_traces(self.fetcher, nearby, self.range).await
    }

    /// Number of candidates found so far.
    pub fn candidate_count(&self) -> u64 {
        self.candidates.count()
    }

    /// Returns about `count` traces, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] if there are too many candidates for the memory of the query.
    pub fn next_batch(&mut self, count: usize) -> BoxFuture<'_, Result<Option<TraceBatch>>> {
        Box::pin(async move {
            let count = count.max(BATCH_LEN_MIN).min(self.batch_len_max);
            let mut ids: Vec<TraceId> = self.postponed.drain(..count.min(self.postponed.len())).collect();
            if ids.is_empty() {
                ids = self.candidates.next_batch(count).await?;
            }
            if ids.is_empty()
                && let Some(prefilters) = self.overlapping.take()
            {
                match self.find_overlapping(&prefilters).await {
                    Ok(found) => self.postponed.extend(found),
                    // The traces that were returned so far form a partial answer.
                    Err(error) if error.kind() == ErrorKind::Limit => {}
                    Err(error) => return Err(error),
                }
                ids = self.postponed.drain(..count.min(self.postponed.len())).collect();
            }
            if ids.is_empty() {
                return Ok(None);
            }
            loop {
                match self.fetcher.traces(&ids, with_margin(self.range), &self.columns).await {
                    Err(error) if error.kind() == ErrorKind::Limit && ids.len() > 1 => {
                        let rest = ids.split_off(ids.len().div_ceil(DIVISION));
                        self.batch_len_max = ids.len();
                        rest.into_iter().rev().for_each(|id| self.postponed.push_front(id));
                    }
                    batch => {
                        // One large trace must not make all later batches small.
                        self.batch_len_max = self.batch_len_max.saturating_mul(2).min(BATCH_LEN_MAX);
                        return batch.map(Some);
                    }
                }
            }
        })
    }
}
