//! Reads runs from the store and passes them to a sink on the compute pool as they arrive. The number of runs in flight is bounded, and
//! they count against the query's memory. Reading stops early once the remaining runs cannot change the result.

use super::context::{QueryContext, QueryCost};
use super::limits;
use base::{Error, ErrorKind, Lease, Result};
use futures_util::future::{Either, select};
use futures_util::stream::{FuturesUnordered, SelectAll};
use futures_util::{FutureExt, Stream, StreamExt};
use model::{BoxFuture, Direction, Labels, Run, RunRows, RunStream, Selection, Tenant, TimeRange};
use query_shared::engine::{check_split_bytes, scanned_bytes};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

/// Target number of rows per job. Small runs are batched up to this size, because a job per run would cost more than processing the rows.
const JOB_ROWS: usize = 4096;
/// Maximum number of runs per job.
const JOB_RUNS: usize = 512;
/// Maximum number of runs taken from a selection at once, so the store may be that far ahead.
const READY_RUNS_MAX: usize = 8;

/// Consumer of the runs of a query. Several threads feed it at once.
pub(super) trait RunSink: Send + Sync + 'static {
    /// Processes some runs.
    fn consume(&self, runs: &[FetchedRun]) -> Result<()>;

    /// Whether rows at `bound_ns` and beyond, in the direction of the selections, cannot change the result
    /// any more.
    fn is_done(&self, bound_ns: i64) -> bool;

    /// Estimates the cost of consuming `rows`, measured in rows that go through the pipeline.
    fn work(&self, rows: &RunRows) -> usize {
        rows.len()
    }
}

/// A run with the labels of its stream.
pub(super) struct FetchedRun {
    /// Labels of the stream in this query.
    pub labels: Labels,
    /// Rows of the stream.
    pub run: Run,
}

impl QueryContext<'_> {
    /// Feeds all runs of `selections` to `sink`. The selections have the same time range, direction and limit hint.
    ///
    /// For a query that may be partial, an error that leaves the runs so far usable becomes a warning.
    ///
    /// # Errors
    /// Errors of the store and of `sink`, and limits on memory and bytes.
    pub async fn fetch(&self, selections: Vec<Selection>, sink: Arc<impl RunSink>) -> Result<()> {
        match self.until_deadline(self.fetch_slices(selections, sink)).await {
            Err(error)
                if self.partial.is_some()
                    && allows_partial_answer(&error)
                    && !self.attempt.is_repeated_after(&error) =>
            {
                self.warn(format!("the answer is partial: {error}"));
                Ok(())
            }
            result => result,
        }
    }

    /// Reads the time slices of the attempt one after the other, in the direction of `selections`.
    async fn fetch_slices(&self, selections: Vec<Selection>, sink: Arc<impl RunSink>) -> Result<()> {
        let Some((range, direction)) = selections.first().map(|first| (first.range, first.direction)) else {
            return Ok(());
        };
        let mut slices = self.attempt.slices(range);
        if slices.len() == 1 {
            return self.fetch_all(selections, sink).await;
        }
        if direction == Direction::Backward {
            slices.reverse();
        }
        for range in slices {
            if sink.is_done(first_time_ns(range, direction)) {
                break;
            }
            let in_slice = selections.iter().map(|all| Selection { range, ..all.clone() });
            self.fetch_all(in_slice.collect(), sink.clone()).await?;
        }
        Ok(())
    }

    /// Reads all `selections` concurrently. The loop alternates between fetching runs and waiting for jobs.
    /// It stops fetching while two jobs per thread are in flight, and for good once the sink needs no more
    /// rows.
    async fn fetch_all(&self, selections: Vec<Selection>, sink: Arc<impl RunSink>) -> Result<()> {
        let mut fetch = RunFetcher::new(self, &selections, sink);
        let mut runs: SelectAll<_> = futures_util::stream::select_all(self.open(selections));
        let jobs_max = self.pool.threads() * 2;
        let mut has_more = true;
        while has_more || !fetch.jobs.is_empty() {
            let event = if has_more && fetch.jobs.is_empty() {
                Event::Fetched(runs.next().await)
            } else if has_more && fetch.jobs.len() < jobs_max {
                match select(runs.next(), fetch.jobs.next()).await {
                    Either::Left((fetched, _)) => Event::Fetched(fetched),
                    Either::Right((finished, _)) => Event::JobFinished(finished),
                }
            } else {
                Event::JobFinished(fetch.jobs.next().await)
            };
            match event {
                Event::Fetched(None) => has_more = false,
                Event::Fetched(Some(first)) => has_more = fetch.process(first, &mut runs).await?,
                Event::JobFinished(None) => {}
                Event::JobFinished(Some(result)) => result??,
            }
            if has_more && fetch.bounds.overall().is_some_and(|bound_ns| fetch.sink.is_done(bound_ns)) {
                has_more = false;
            }
        }
        Ok(())
    }

    /// Streams of runs, one for each selection.
    fn open(&self, selections: Vec<Selection>) -> Vec<impl Stream<Item = StoreItem> + Send + Unpin + use<>> {
        let streams = selections.into_iter().enumerate().map(|(at, selection)| {
            self.cost.selections.fetch_add(1, Ordering::Relaxed);
            // With a limit, each run may be the last one needed.
            let ready_runs_max = if selection.limit_hint.is_some() { 1 } else { READY_RUNS_MAX };
            let runs: RunStream = self.store.select(selection);
            let end = futures_util::stream::iter([(at, None)]);
            runs.ready_chunks(ready_runs_max).map(move |runs| (at, Some(runs))).chain(end)
        });
        streams.collect()
    }
}

/// Time of `range` that is read first in `direction`.
fn first_time_ns(range: TimeRange, direction: Direction) -> i64 {
    match direction {
        Direction::Backward => range.end_ns.saturating_sub(1),
        Direction::Forward => range.start_ns,
    }
}

/// Whether the results before this error are still a useful answer.
fn allows_partial_answer(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Limit | ErrorKind::Unavailable | ErrorKind::Cancelled)
}

/// Position of a selection with its next runs, or with `None` at its end.
type StoreItem = (usize, Option<Vec<Result<Run>>>);

enum Event {
    Fetched(Option<StoreItem>),
    JobFinished(Option<Result<Result<()>>>),
}

/// Runs that are consumed together by one thread.
#[derive(Default)]
struct Job {
    runs: Vec<FetchedRun>,
    leases: Vec<Lease>,
    /// Sum of the [`RunSink::work`] for the runs.
    rows: usize,
}

impl Job {
    fn is_full(&self, rows_max: usize) -> bool {
        self.rows >= rows_max || self.runs.len() >= JOB_RUNS
    }

    fn add(&mut self, run: FetchedRun, lease: Lease, work: usize) {
        self.rows += work;
        self.runs.push(run);
        self.leases.push(lease);
    }

    fn execute(self, sink: &impl RunSink, cost: &QueryCost) -> Result<()> {
        let started = Instant::now();
        let result = sink.consume(&self.runs);
        let compute_ns = u64::try_from(started.elapsed().as_nanos()).unwrap_or(u64::MAX);
        cost.compute_ns.fetch_add(compute_ns, Ordering::Relaxed);
        cost.runs.fetch_add(self.runs.len() as u64, Ordering::Relaxed);
        result
    }
}

/// State of reading selections.
struct RunFetcher<'g, 'q, S> {
    context: &'g QueryContext<'q>,
    sink: Arc<S>,
    bounds: Bounds,
    /// Tenant of each selection.
    tenants: Vec<Tenant>,
    /// Bytes that the query had scanned before these selections.
    earlier_bytes: u64,
    /// Number of splits that Loki makes of their time range.
    splits: u64,
    /// Target number of rows per job. It is below [`JOB_ROWS`] if the query has a small limit.
    job_rows: usize,
    /// Jobs on the compute pool.
    jobs: FuturesUnordered<BoxFuture<'static, Result<Result<()>>>>,
}

impl<'g, 'q, S: RunSink> RunFetcher<'g, 'q, S> {
    fn new(context: &'g QueryContext<'q>, selections: &[Selection], sink: Arc<S>) -> Self {
        let tenants = selections.iter().map(|selection| selection.tenant.clone()).collect();
        let direction = selections.first().map_or(Direction::Forward, |selection| selection.direction);
        let limit_hint = selections.first().and_then(|selection| selection.limit_hint);
        Self {
            context,
            sink,
            bounds: Bounds { selections: vec![None; selections.len()], direction },
            tenants,
            earlier_bytes: scanned_bytes(&context.scan),
            splits: selections.first().map_or(1, |first| limits::split_count(context.limits, first.range)),
            job_rows: limit_hint.map_or(JOB_ROWS, |limit| limit.clamp(1, JOB_ROWS)),
            jobs: FuturesUnordered::new(),
        }
    }

    /// Starts a job for `first` and the runs that are ready after it. Returns false at the end of all
    /// selections.
    async fn process(
        &mut self,
        first: StoreItem,
        runs: &mut (impl Stream<Item = StoreItem> + Unpin),
    ) -> Result<bool> {
        let mut job = Job::default();
        let result = self.collect(&mut job, first, runs).await;
        self.start(job);
        if result.is_err() {
            // A partial answer needs the runs that came before the error.
            while self.jobs.next().await.is_some() {}
        }
        result
    }

    /// Adds `first` to `job`, followed by further runs that are ready without waiting, until a job is full
    /// and has been started. Returns `false` at the end of all selections.
    async fn collect(
        &mut self,
        job: &mut Job,
        first: StoreItem,
        runs: &mut (impl Stream<Item = StoreItem> + Unpin),
    ) -> Result<bool> {
        // The outer `None` means that nothing is ready, and `Some(None)` that all selections have ended.
        let mut next = Some(Some(first));
        let mut has_started_job = false;
        while let Some(item) = next.take() {
            match item {
                None => return Ok(false),
                Some((selection, None)) => self.bounds.end(selection),
                Some((selection, Some(runs))) => {
                    for run in runs {
                        self.add(job, selection, run?).await?;
                        if job.is_full(self.job_rows) {
                            self.start(std::mem::take(job));
                            has_started_job = true;
                        }
                    }
                }
            }
            if !has_started_job && !job.is_full(self.job_rows) {
                next = runs.next().now_or_never();
            }
        }
        Ok(true)
    }

    async fn add(&mut self, job: &mut Job, selection: usize, run: Run) -> Result<()> {
        let context = self.context;
        context.check_deadline()?;
        self.bounds.set(selection, run.bound_ns);
        // The store does not count bytes per split. But if the mean exceeds the limit, at least one split does too.
        let scanned_bytes = scanned_bytes(&context.scan).saturating_sub(self.earlier_bytes);
        check_split_bytes(scanned_bytes / self.splits, context.limits)?;
        let bytes = run.rows.held_bytes();
        let lease = match context.budget.lease(bytes) {
            Ok(lease) => lease,
            Err(_) => {
                // Finished jobs return their memory.
                self.start(std::mem::take(job));
                while let Some(result) = self.jobs.next().await {
                    result??;
                }
                context.budget.lease(bytes)?
            }
        };
        let Some(tenant) = self.tenants.get(selection) else {
            return Err(Error::bug("a run of an unknown selection"));
        };
        let labels = context.stream_labels(tenant, &run.stream);
        let work = self.sink.work(&run.rows);
        job.add(FetchedRun { labels, run }, lease, work);
        Ok(())
    }

    fn start(&mut self, job: Job) {
        if !job.runs.is_empty() {
            let sink = self.sink.clone();
            let cost = self.context.cost.clone();
            self.jobs.push(Box::pin(self.context.pool.run(move || job.execute(&*sink, &cost))));
        }
    }
}

/// The time bound on the remaining rows of each selection: no later row is newer (backward queries) or older (forward queries).
struct Bounds {
    /// `None` until the first run of a selection came.
    selections: Vec<Option<i64>>,
    direction: Direction,
}

impl Bounds {
    fn end(&mut self, selection: usize) {
        self.set(selection, if self.direction == Direction::Backward { i64::MIN } else { i64::MAX });
    }

    fn set(&mut self, selection: usize, bound_ns: i64) {
        if let Some(bound) = self.selections.get_mut(selection) {
            *bound = Some(bound_ns);
        }
    }

    /// Bound of all selections together; `None` while one is unknown.
    fn overall(&self) -> Option<i64> {
        let bounds = self.selections.iter().copied();
        match self.direction {
            Direction::Backward => bounds.reduce(|a, b| Some(a?.max(b?)))?,
            Direction::Forward => bounds.reduce(|a, b| Some(a?.min(b?)))?,
        }
    }
}
