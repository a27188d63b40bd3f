//! Reads the complete traces of candidates, newest first.
//!
//! Traces are read in batches of as many as the caller probably needs. A search that soon has enough results
//! reads little, and a search that has to look at all traces scans its time range only a few times. A batch
//! that exceeds the memory of the query is divided.
//!
//! If a query requires several operands, as `A >> B` does, two optimisations avoid reading traces that lack
//! one of them. `rare_traces` restricts the search to the few traces of a rare operand. If there is no rare
//! operand and no limit, `keep_with_other_operands` tests each batch of ids before their traces are read.

use super::candidates::{Candidates, Pass};
use super::fetch::SpanFetcher;
use super::margins::Margin;
use super::needed_columns::NeededColumns;
use super::trace_batch::TraceBatch;
use base::{Error, ErrorKind, Result};
use model::filter::KeySet;
use model::span::TraceId;
use model::{BoxFuture, Predicate, TimeRange};
use std::collections::VecDeque;
use traceql_syntax::ast::Pipeline;
use traceql_syntax::prefilter::{Prefilter, required_prefilters};

/// Minimum number of traces of a batch.
const BATCH_LEN_MIN: usize = 8;

/// Maximum number of traces of a batch.
const BATCH_LEN_MAX: usize = 1 << 20;

/// A batch that exceeds the query's memory is divided into this many parts.
const DIVISION: usize = 8;

/// An operand counts as rare if its spans occur in at most this many stored traces.
const RARE_TRACES_MAX: usize = 64;

/// Iterator over the complete traces of candidates.
pub(super) struct TraceReader<'a> {
    fetcher: &'a SpanFetcher<'a>,
    candidates: Candidates<'a>,
    columns: NeededColumns,
    /// Time range in which the candidates have spans.
    range: TimeRange,
    /// See [`rare_traces`].
    rare: Option<Predicate>,
    /// Prefilters of the operands that every matching trace has, and that the passes do not test.
    other_operands: Vec<Vec<Prefilter>>,
    /// Number of candidates that lack one of these operands.
    dropped: u64,
    /// Current limit on the traces of a batch. It falls when a batch exceeds the memory, and doubles after
    /// each batch that fits.
    batch_len_max: usize,
    /// Candidates that were deferred because their batch did not fit into memory.
    postponed: VecDeque<TraceId>,
}

impl<'a> TraceReader<'a> {
    /// Creates a reader of the traces that `passes` find for `pipeline`. `limit_hint` is the number of traces after which the caller will
    /// probably stop.
    ///
    /// # Errors
    /// Errors of the store.
    pub async fn open(
        fetcher: &'a SpanFetcher<'a>,
        pipeline: &Pipeline,
        mut passes: Vec<Pass>,
        columns: NeededColumns,
        limit_hint: Option<usize>,
    ) -> Result<Self> {
        let rare = rare_traces(fetcher, pipeline).await?;
        let mut other_operands = required_prefilters(pipeline);
        // With a limit, batches are small and most candidates match, so testing the other operands first does not pay.
        let are_worth_testing = other_operands.len() > 1 && rare.is_none() && limit_hint.is_none();
        if !are_worth_testing {
            other_operands.clear();
        }
        other_operands.retain(|operand| {
            let matches_all = operand.contains(&Prefilter::default());
            !matches_all && passes.iter().all(|(_, tested)| tested != operand)
        });
        let prefilters = passes.iter_mut().flat_map(|(_, prefilters)| prefilters);
        prefilters.for_each(|prefilter| prefilter.predicates.extend(rare.clone()));
        Ok(Self { rare, other_operands, ..Self::new(fetcher, passes, columns, limit_hint) })
    }

    /// Creates a reader of all traces that `passes` find.
    pub fn new(
        fetcher: &'a SpanFetcher<'a>,
        passes: Vec<Pass>,
        columns: NeededColumns,
        limit_hint: Option<usize>,
    ) -> Self {
        let range = passes.iter().map(|(range, _)| *range).reduce(TimeRange::hull).unwrap_or(TimeRange::ALL);
        let candidates = Candidates::new(fetcher, passes, limit_hint);
        let columns = columns.with_relations();
        Self {
            fetcher,
            candidates,
            columns,
            range,
            rare: None,
            other_operands: Vec::new(),
            dropped: 0,
            batch_len_max: BATCH_LEN_MAX,
            postponed: VecDeque::new(),
        }
    }

    /// Sets the time range in which the candidates have spans. Use it if candidates from outside the passes
    /// will be added.
    #[must_use]
    pub fn within(self, range: TimeRange) -> Self {
        Self { range, ..self }
    }

    /// Adds candidates that the passes may not find. They are read in this order.
    pub fn add(&mut self, ids: Vec<TraceId>) -> Result<()> {
        // Candidates are read newest first. Descending times before all real ones keep the order of `ids`.
        self.candidates.add((i64::MIN..).zip(ids.into_iter().rev()).collect())
    }

    /// Adds the candidates of `margin`.
    ///
    /// # Errors
    /// See [`TraceReader::next_batch`].
    pub async fn add_margin(&mut self, margin: Margin, mut prefilters: Vec<Prefilter>) -> Result<()> {
        prefilters.iter_mut().for_each(|prefilter| prefilter.predicates.extend(self.rare.clone()));
        self.add(margin.candidates(self.fetcher, prefilters).await?)
    }

    /// Number of candidates found so far.
    pub fn candidate_count(&self) -> u64 {
        self.candidates.count() - self.dropped
    }

    /// Returns as many traces as the memory allows, or `None` at the end.
    ///
    /// # Errors
    /// Errors of [`TraceReader::next_batch`]; [`base::ErrorKind::Limit`] if a single trace exceeds the memory of the query.
    pub async fn next_whole_batch(&mut self) -> Result<Option<TraceBatch>> {
        match self.next_batch(usize::MAX).await? {
            Some(TraceBatch { partial: Some(reason), .. }) => {
                Err(Error::limit(format!("a trace cannot be read completely: {reason}")))
            }
            batch => Ok(batch),
        }
    }

    /// Drops the traces that have no span, at any time, for one of the other operands. Does nothing if there are too many ids for the key
    /// indexes.
    async fn keep_with_other_operands(&mut self, ids: &mut Vec<TraceId>) -> Result<()> {
        let (tolerant_fetcher, missing_data) = self.fetcher.tolerant();
        let count = ids.len();
        if count > tolerant_fetcher.lookups_max {
            return Ok(());
        }
        for mut prefilters in self.other_operands.iter().cloned() {
            let keys = Predicate::Keys(ids.iter().copied().collect());
            prefilters.iter_mut().for_each(|prefilter| prefilter.predicates.push(keys.clone()));
            let mut candidates = Candidates::new(&tolerant_fetcher, vec![(TimeRange::ALL, prefilters)], None);
            let found = KeySet::from_iter(candidates.next_batch(usize::MAX).await?);
            // If some data could not be read, it may have the operand of a trace that was not found.
            if missing_data.reasons().is_empty() {
                ids.retain(|id| found.contains(id));
            }
        }
        self.dropped += (count - ids.len()) as u64;
        Ok(())
    }

    /// Returns about `count` traces, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] if there are too many candidates for the memory of the query.
    pub fn next_batch(&mut self, count: usize) -> BoxFuture<'_, Result<Option<TraceBatch>>> {
        Box::pin(async move {
            let count = count.max(BATCH_LEN_MIN).min(self.batch_len_max);
            let mut ids: Vec<TraceId> = self.postponed.drain(..count.min(self.postponed.len())).collect();
            while ids.is_empty() {
                ids = self.candidates.next_batch(count).await?;
                if ids.is_empty() {
                    return Ok(None);
                }
                self.keep_with_other_operands(&mut ids).await?;
            }
            loop {
                match self.fetcher.traces(&ids, self.range, &self.columns).await {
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

/// If an operand of `pipeline` matches only a few traces, returns a predicate for those traces, so that `{ .order = "7" } >> {}` does not
/// read every trace. The operand's spans may lie at any time, so only operands that key indexes can find are tried.
async fn rare_traces(fetcher: &SpanFetcher<'_>, pipeline: &Pipeline) -> Result<Option<Predicate>> {
    let mut operands = required_prefilters(pipeline);
    if operands.len() < 2 {
        return Ok(None);
    }
    operands.retain(|prefilters| prefilters.iter().all(Prefilter::is_indexed));
    let (tolerant, missing) = fetcher.tolerant();
    for mut prefilters in operands {
        // With conditions that no index covers, the search could scan the whole history.
        prefilters.iter_mut().for_each(|prefilter| prefilter.span_condition = None);
        let mut candidates =
            Candidates::new(&tolerant, vec![(TimeRange::ALL, prefilters)], Some(RARE_TRACES_MAX));
        let ids = candidates.next_batch(RARE_TRACES_MAX + 1).await?;
        if ids.len() <= RARE_TRACES_MAX && missing.reasons().is_empty() {
            return Ok(Some(Predicate::Keys(ids.into_iter().collect())));
        }
    }
    Ok(None)
}
