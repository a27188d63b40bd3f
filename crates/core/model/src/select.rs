//! Traits by which query engines and operators use a store.

use crate::batch::Batch;
use crate::completeness::Completeness;
use crate::deletion::Deletion;
use crate::estimate::{Estimate, RowsEstimate};
use crate::filter::Predicate;
use crate::matcher::Matcher;
use crate::projection::Projection;
use crate::reduction::Reduction;
use crate::row_shard::RowShard;
use crate::run_rows::RunRows;
pub use crate::run_stats::RunStats;
pub use crate::scan_stats::{ScanCounts, ScanStats};
use crate::signal::Signal;
use crate::stream::Stream;
use crate::tenant::Tenant;
use crate::time::TimeRange;
use base::{ByteBudget, Error, Result};
use futures_util::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

/// A boxed future that can be sent to other threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Stream of runs. Dropping it cancels the selection.
pub type RunStream = Pin<Box<dyn futures_util::Stream<Item = Result<Run>> + Send>>;

/// Deletions that are applied together.
pub type Deletions = Arc<[Arc<dyn Deletion>]>;

/// Reads stored rows.
pub trait Select: Send + Sync {
    /// Returns the rows of `selection`.
    ///
    /// Runs of one stream do not overlap in time and contain no duplicates (rows with equal time, body and metadata), no
    /// matter whether rows are in heads, blocks or both. Runs come roughly in the selection's direction; [`Run::bound_ns`]
    /// limits the times of later runs.
    fn select(&self, selection: Selection) -> RunStream;

    /// Returns statistics of the streams that match `query`, without reading rows.
    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>>;

    /// Returns the rows that match `selection`, without the rows that `deletions` remove.
    /// [`Deletion::received_until_ns`] applies only as far as the store knows when rows were received. The
    /// selection must be [`Selection::complete`] unless every deletion has a [`Deletion::id`].
    fn select_remaining(&self, selection: Selection, deletions: Deletions) -> RunStream {
        let projection = selection.projection;
        let remaining = move |run: Run| {
            let mut run = run.without(&deletions);
            if let Some(run) = &mut run {
                run.rows.project(projection);
            }
            std::future::ready(Ok(run))
        };
        Box::pin(self.select(selection.complete()).try_filter_map(remaining))
    }

    /// Like [`Select::streams`], but omits the runs that `deletions` remove entirely.
    fn remaining_streams(
        &self,
        query: StreamQuery,
        deletions: Deletions,
    ) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        let streams = self.streams(query);
        Box::pin(async move {
            let mut streams = streams.await?;
            streams.iter_mut().for_each(|stream| stream.remove_runs(&deletions));
            streams.retain(|stream| !stream.runs.is_empty());
            Ok(streams)
        })
    }

    /// Returns the sorted label names from the streams that match `query`. Without matchers, the result may
    /// include names from streams whose rows lie within a day of the time range.
    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        let streams = self.streams(query);
        Box::pin(async move {
            let streams = streams.await?;
            let names = streams.iter().flat_map(|stats| stats.stream.labels.iter().map(|(name, _)| name));
            Ok(sorted(names))
        })
    }

    /// Returns the values of the label `name` in the streams that match `query`, sorted, with the same exception as
    /// [`Select::label_names`].
    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        let streams = self.streams(query);
        let name = name.to_owned();
        Box::pin(async move {
            let streams = streams.await?;
            Ok(sorted(streams.iter().filter_map(|stats| stats.stream.labels.get(&name))))
        })
    }

    /// Estimates how much `selection` would read, without reading rows. The cost of estimating is added to the selection's
    /// statistics. By default the estimate is the size of all runs that [`Select::streams`] returns.
    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        let streams = self.streams(selection.stream_query());
        Box::pin(async move {
            let streams = streams.await?;
            let mut heads = RowsEstimate::default();
            for run in streams.iter().flat_map(|stream| &stream.runs) {
                heads.add(RowsEstimate { rows: run.rows, bytes: run.bytes });
            }
            Ok(Estimate { streams: streams.len() as u64, heads, ..Estimate::default() })
        })
    }
}

/// Distinct texts, ascending.
fn sorted<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<String> {
    let texts: BTreeSet<&str> = texts.collect();
    texts.into_iter().map(str::to_owned).collect()
}

/// Subscribes to the batches that are appended to a store, for example for live tailing.
pub trait Follow: Send + Sync {
    /// Returns the batches of `tenant` that are acknowledged from now on.
    fn follow(&self, tenant: &Tenant) -> Pin<Box<dyn futures_util::Stream<Item = FollowEvent> + Send>>;
}

/// Event that a follower receives.
#[derive(Clone, Debug)]
pub enum FollowEvent {
    /// An acknowledged batch.
    Batch(Batch),
    /// Number of batches that were dropped because the follower was too slow. 0 means that an unknown number
    /// was missed, because another node could not be followed.
    Missed(u64),
}

/// A step in emptying the WALs of all nodes before a deletion. Every node finishes a step before any node begins
/// the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EraseStep {
    /// Starts new files for the copies of other nodes' rows that arrive from now on.
    Rotate,
    /// Flushes the rows in memory to blocks, and empties the node's own WAL.
    Flush,
    /// Copies of rows that are in blocks are deleted.
    Clean,
}

impl EraseStep {
    /// All steps in their order.
    pub const ALL: [Self; 3] = [Self::Rotate, Self::Flush, Self::Clean];
}

/// Returns a tenant's separation times in ascending order. Rows received up to such a time are stored apart
/// from rows received later.
pub type SeparationTimes = Arc<dyn Fn(&Tenant) -> Result<Vec<i64>> + Send + Sync>;

/// A deletion whose rows have been counted but not removed yet.
pub struct PlannedDeletion<'a> {
    /// Number of rows that the deletion will remove; 0 if the store cannot count them.
    pub rows: u64,
    /// Removes the rows, as [`Operate::delete`] does.
    pub run: BoxFuture<'a, Result<u64>>,
}

/// Administrative operations on a store, such as flushing, compaction and deletion.
pub trait Operate: Send + Sync {
    /// Writes the heads of one tenant, or of all tenants, to blocks.
    fn flush(&self, tenant: Option<Tenant>) -> BoxFuture<'_, Result<()>>;

    /// Reads what other nodes have written to blocks, so that later queries find it. Copies of these rows are dropped.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the bucket does not answer.
    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Compacts small blocks, if there are any.
    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Makes sure that rows of `tenant` that were received until `until_ns` are stored apart from later ones, so that a deletion can
    /// tell them apart.
    fn separate(&self, tenant: &Tenant, until_ns: i64) -> BoxFuture<'_, Result<()>> {
        let _ = (tenant, until_ns);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Ensures that rows that [`Operate::separate`] has separated stay apart from now on. Only the first call
    /// has an effect.
    fn keep_separate(&self, times: SeparationTimes) {
        drop(times);
    }

    /// Informs the store that the rows of `deletion` are hidden from queries. Streams on this node that have
    /// no other recent rows stop counting as active.
    fn end_streams(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<()>> {
        drop(deletion);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Removes the rows of `deletion` from everything that is stored, and returns their number. Queries see the rows until
    /// this is done.
    fn delete(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<u64>> {
        drop(deletion);
        Box::pin(std::future::ready(Err(Error::invalid(
            "this store cannot delete individual log lines, samples or spans",
        ))))
    }

    /// Counts the rows of `deletion` before any is removed, so that the caller can persist the count and
    /// still report it after a crash.
    fn plan_deletion(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<PlannedDeletion<'_>>> {
        Box::pin(std::future::ready(Ok(PlannedDeletion { rows: 0, run: self.delete(deletion) })))
    }

    /// Runs one step of emptying the WALs. After the last step, the rows that arrived before the first step exist
    /// only in blocks.
    fn erase_logs(&self, step: EraseStep) -> BoxFuture<'_, Result<()>> {
        let _ = step;
        Box::pin(std::future::ready(Ok(())))
    }

    /// Copies the blocks of `tenant` to `folder`, which is created.
    fn snapshot(&self, tenant: Tenant, folder: PathBuf) -> BoxFuture<'_, Result<()>> {
        drop((tenant, folder));
        Box::pin(std::future::ready(Err(Error::invalid("this store has no blocks that could be copied"))))
    }

    /// Whether the node can serve requests; the error is one line with the reason why it cannot.
    fn ready(&self) -> Result<()>;
}

/// Order in which a selection returns runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Direction {
    /// Newest first.
    #[default]
    Backward,
    /// Oldest first.
    Forward,
}

/// A named value of a row. It may come from a stream label, from metadata, or from a JSON or logfmt field in
/// the text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldValue {
    /// Name by which the query refers to the value. The key of a field in the text may be spelled
    /// differently.
    pub name: String,
    /// Text after escapes are resolved.
    pub value: String,
}

/// Request for rows.
#[derive(Clone, Debug)]
pub struct Selection {
    /// Tenant whose rows are read.
    pub tenant: Tenant,
    /// Logs, metrics or traces.
    pub signal: Signal,
    /// Time range of the rows.
    pub range: TimeRange,
    /// Conditions on stream labels; all must match.
    pub matchers: Vec<Matcher>,
    /// Conditions on rows; all must match. The store tests every row that it returns.
    pub predicates: Vec<Predicate>,
    /// The client needs only rows that have all of these values. A hint: the store may return other rows.
    pub fields: Vec<FieldValue>,
    /// The client needs only spans of more than [`crate::span::LONG_SPAN_NS`] that run at this time. A hint, like `fields`.
    pub running_at_ns: Option<i64>,
    /// Parts of rows that are returned.
    pub projection: Projection,
    /// Hint that the caller does not need complete rows.
    pub reduction: Option<Arc<Reduction>>,
    /// Order of the returned runs.
    pub direction: Direction,
    /// Number of rows after which the client is likely to stop. A hint: the store begins with few reads at a time.
    pub limit_hint: Option<usize>,
    /// Only this many rows are needed, counted from the start in the read direction. A hint: the store may return more. It
    /// returns all rows with the same timestamp as the last needed row, because it does not know how the caller orders streams.
    pub row_limit: Option<usize>,
    /// Restricts the selection to the rows of one shard. Requires complete rows, without a reduction or a row limit.
    pub shard: Option<RowShard>,
    /// Memory that the selection may use.
    pub budget: ByteBudget,
    /// Counters of the work done, updated while the selection runs.
    pub stats: Arc<ScanStats>,
    /// Decides whether the read fails or returns a partial result when rows may be missing.
    pub completeness: Completeness,
}

impl Selection {
    /// All complete rows of `signal` in `range`, oldest first. The read fails if some may be missing.
    pub fn new(tenant: Tenant, signal: Signal, range: TimeRange, budget: ByteBudget) -> Self {
        Self {
            tenant,
            signal,
            range,
            matchers: Vec::new(),
            predicates: Vec::new(),
            fields: Vec::new(),
            projection: Projection::ALL,
            reduction: None,
            direction: Direction::Forward,
            limit_hint: None,
            row_limit: None,
            shard: None,
            running_at_ns: None,
            budget,
            stats: Arc::default(),
            completeness: Completeness::REQUIRED,
        }
    }

    /// Returns this selection without projection, reduction or row limit, because a deletion needs complete
    /// rows.
    #[must_use]
    pub fn complete(self) -> Self {
        Self { projection: Projection::ALL, reduction: None, row_limit: None, ..self }
    }

    /// Request for the streams that this selection reads.
    pub fn stream_query(&self) -> StreamQuery {
        StreamQuery {
            matchers: self.matchers.clone(),
            completeness: self.completeness.clone(),
            ..StreamQuery::new(self.tenant.clone(), self.signal, self.range, self.budget.clone())
        }
    }
}

/// Rows of one stream, oldest first.
#[derive(Clone, Debug)]
pub struct Run {
    /// Stream of the rows.
    pub stream: Arc<Stream>,
    /// At least one row. If the selection has a [`Reduction::grid`], some may be rows of other streams.
    pub rows: RunRows,
    /// Number of streams whose first rows appear in this run.
    pub new_streams: u32,
    /// Limit for the rows of later runs, in Unix nanoseconds: none is newer if the selection reads backward, and none is older
    /// if it reads forward.
    pub bound_ns: i64,
}

impl Run {
    /// The run without the rows that `deletions` remove; `None` if no row is left.
    pub fn without(mut self, deletions: &[Arc<dyn Deletion>]) -> Option<Self> {
        self.rows = self.rows.without(self.stream.labels.as_ref(), deletions)?;
        Some(self)
    }
}

/// Request for streams.
#[derive(Clone, Debug)]
pub struct StreamQuery {
    /// Tenant whose streams are read.
    pub tenant: Tenant,
    /// Logs, metrics or traces.
    pub signal: Signal,
    /// Time range in which streams must have rows.
    pub range: TimeRange,
    /// Conditions on stream labels; all must match.
    pub matchers: Vec<Matcher>,
    /// Decides whether the read fails or returns a partial result when streams may be missing.
    pub completeness: Completeness,
    /// Memory that the streams may take while they are collected. A caller that keeps the result must account for it separately.
    pub budget: ByteBudget,
    /// If set, the query finds only late log lines or spans (at least [`LATE_NS_MIN`] old on arrival) that
    /// arrived within this duration before now. The returned runs then have no counts: they are time ranges
    /// that include these rows and perhaps others. A duration is used because node clocks may differ. Rows
    /// that are over two days old are found only until they are flushed.
    pub arrived_within_ns: Option<i64>,
    /// Whether runs stay as they are stored, even if they then exceed the budget. Otherwise a store may add them up to save memory,
    /// and a run that two nodes have written can no longer be recognised.
    pub keeps_runs: bool,
}

/// A row counts as late if it is at least this old when it arrives.
pub const LATE_NS_MIN: i64 = 2 * base::unit::SECOND_NS;

impl StreamQuery {
    /// All streams of `signal` with rows in `range`. The read fails if some may be missing.
    pub fn new(tenant: Tenant, signal: Signal, range: TimeRange, budget: ByteBudget) -> Self {
        let matchers = Vec::new();
        let completeness = Completeness::REQUIRED;
        Self {
            tenant,
            signal,
            range,
            matchers,
            completeness,
            budget,
            arrived_within_ns: None,
            keeps_runs: false,
        }
    }
}

/// Statistics of one stream in a time range.
#[derive(Clone, Debug)]
pub struct StreamStats {
    /// The stream.
    pub stream: Arc<Stream>,
    /// Stored runs that overlap the time range, in any order.
    pub runs: Vec<RunStats>,
}

/// Approximate bytes of a stream in a list, besides its labels and runs: list entry and allocations.
const STREAM_BYTES: usize = 128;

impl StreamStats {
    /// Approximate bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        held_bytes(&self.stream, &self.runs)
    }

    /// Removes the runs that `deletions` remove as a whole.
    pub fn remove_runs(&mut self, deletions: &[Arc<dyn Deletion>]) {
        let labels = self.stream.labels.as_ref();
        self.runs.retain(|run| !deletions.iter().any(|deletion| deletion.removes_run(labels, run)));
    }
}

/// Approximate bytes of memory that `stream` and its `runs` take in a list.
pub fn held_bytes(stream: &Stream, runs: &Vec<RunStats>) -> u64 {
    (STREAM_BYTES + stream.labels.bytes().len() + runs.capacity() * size_of::<RunStats>()) as u64
}
