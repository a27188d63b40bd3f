//! The store access of one diagnosis. It enforces the limits, accounts for memory and collects notes.

use crate::Reader;
use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use base::{Error, ErrorKind, Lease, Result};
use diagnosis::observations::Grid;
use futures_util::{FutureExt as _, StreamExt as _};
use logql::run::limits::check_bytes_to_read;
use model::{
    Matcher, Run, RunStream, ScanCounts, Selection, Signal, StreamQuery, StreamStats, Tenant, TimeRange,
};
use parking_lot::Mutex;
use query_shared::engine::check_scanned_bytes;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

/// Extra minutes at the end of an earlier day's grid. If today's grid ends at 14:00, the earlier one ends at 14:10.
pub const LEAD_MINUTES: usize = 10;
/// Time that SDKs and agents may take to deliver their data.
const DELIVERY_NS: i64 = 20 * SECOND_NS;
/// Approximate number of rows in one pool job. With one job per run, scheduling would cost more than the
/// work.
const JOB_ROWS: usize = 16_384;

/// Consumes the runs of a scan on the thread pool.
pub trait Sink: Send + 'static {
    /// Consumes one run. `tenant` is an index into the reader's tenants. An error ends the scan.
    fn add(&mut self, tenant: usize, run: &Run) -> Result<()>;
}

pub struct Context<'a> {
    pub reader: &'a Reader,
    pub grid: Grid,
    /// Time that the grid covers.
    pub range: TimeRange,
    pub now_ns: i64,
    /// Whether the grid covers an earlier day. Only counts and means are compared with such a day.
    pub is_earlier: bool,
    /// Whether the grid is read for an overview, which has no pods, processes or percentiles.
    pub is_overview: bool,
    /// Whether some data was left out.
    pub is_incomplete: AtomicBool,
    /// Oldest time that the tenant may read.
    oldest_ns: i64,
    notes: Mutex<BTreeSet<String>>,
    /// Memory of the observations.
    leases: Mutex<Vec<Lease>>,
}

impl<'a> Context<'a> {
    pub fn new(reader: &'a Reader, grid: Grid, oldest_ns: i64, now_ns: i64) -> Self {
        let range = TimeRange::new(grid.start_ns, grid.start_of(grid.steps));
        let (is_earlier, is_overview, is_incomplete, notes, leases) = Default::default();
        Self { reader, grid, range, now_ns, is_earlier, is_overview, is_incomplete, oldest_ns, notes, leases }
    }

    /// Returns a context for the `minutes` before the same time `days` earlier; `None` if that window
    /// overlaps this grid or is too old to be read.
    pub fn earlier(&self, days: i64, minutes: usize) -> Option<Self> {
        let start_ns = self.range.end_ns - days * DAY_NS - minutes as i64 * MINUTE_NS;
        let grid = Grid { start_ns, step_ns: MINUTE_NS, steps: minutes + LEAD_MINUTES };
        let context = Self { is_earlier: true, ..Self::new(self.reader, grid, self.oldest_ns, self.now_ns) };
        (start_ns >= self.oldest_ns.max(0) && context.range.end_ns <= self.range.start_ns).then_some(context)
    }

    /// Takes over the memory leases of the context `earlier`, and those of its notes that this context does not have yet.
    pub fn take_over(&self, earlier: Self) {
        self.leases.lock().extend(earlier.leases.into_inner());
        let new = &earlier.notes.into_inner() - &self.notes.lock();
        new.iter().for_each(|note| self.note(format!("For earlier days: {note}")));
    }

    pub fn unsettled_ns(&self) -> i64 {
        (DELIVERY_NS - self.now_ns.saturating_sub(self.range.end_ns)).clamp(0, DELIVERY_NS)
    }

    pub fn note(&self, sentence: String) {
        self.notes.lock().insert(sentence);
    }

    pub fn notes(&self) -> Vec<String> {
        self.notes.lock().iter().cloned().collect()
    }

    /// Turns an exceeded limit into a note about `part`, which must be a plural noun. The caller must then use none of that
    /// part's data, because incomplete data would look as if a service had gone silent.
    pub fn optional<T>(&self, part: &str, result: Result<T>) -> Result<Option<T>> {
        match result {
            Err(error) if error.kind() == ErrorKind::Limit => {
                self.note(format!("{part} were not read: {}.", error.message()));
                self.is_incomplete.store(true, Ordering::Relaxed);
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    pub fn lease(&self) -> Result<Lease> {
        self.reader.memory.lease(0)
    }

    /// Holds `lease` until the diagnosis is done.
    pub fn keep(&self, lease: Lease) {
        self.leases.lock().push(lease);
    }

    /// Counts `bytes` as used until the diagnosis is done.
    pub fn hold(&self, bytes: usize) -> Result<()> {
        self.reader.memory.lease(bytes as u64).map(|lease| self.keep(lease))
    }

    fn permitted(&self, range: TimeRange) -> TimeRange {
        TimeRange::new(range.start_ns.max(self.oldest_ns).min(range.end_ns), range.end_ns)
    }

    /// Selects all complete rows of the first tenant. [`Context::scan`] applies the same selection to the other tenants.
    pub fn selection(&self, signal: Signal, range: TimeRange) -> Result<Selection> {
        let tenant = self.reader.tenants.first().ok_or_else(|| Error::bug("a diagnosis without a tenant"))?;
        Ok(Selection::new(tenant.clone(), signal, self.permitted(range), self.reader.memory.clone()))
    }

    fn stream_query(&self, tenant: &Tenant, signal: Signal) -> StreamQuery {
        StreamQuery::new(tenant.clone(), signal, self.permitted(self.range), self.reader.memory.clone())
    }

    /// The streams with rows in the grid, from the indexes.
    pub async fn streams(&self, signal: Signal, matchers: Vec<Matcher>) -> Result<Vec<StreamStats>> {
        let mut streams = Vec::new();
        let mut lease = self.lease()?;
        for tenant in &self.reader.tenants {
            let query = StreamQuery { matchers: matchers.clone(), ..self.stream_query(tenant, signal) };
            let own = self.reader.stores[signal].streams(query).await?;
            lease.grow(own.iter().map(StreamStats::held_bytes).sum())?;
            streams.extend(own);
        }
        self.keep(lease);
        Ok(streams)
    }

    /// The values of a label among the series that match `matchers`, from the indexes.
    pub async fn label_values(&self, name: &str, matchers: Vec<Matcher>) -> Result<BTreeSet<String>> {
        let mut values = BTreeSet::new();
        for tenant in &self.reader.tenants {
            let query =
                StreamQuery { matchers: matchers.clone(), ..self.stream_query(tenant, Signal::Sample) };
            values.extend(self.reader.stores.metrics.label_values(query, name).await?);
        }
        Ok(values)
    }

    /// Runs `selection` for each tenant, and passes the rows to `sink`.
    pub async fn scan<S: Sink>(&self, selection: Selection, mut sink: S) -> Result<S> {
        for (position, tenant) in self.reader.tenants.iter().enumerate() {
            let own = Selection { tenant: tenant.clone(), ..selection.clone() };
            let mut runs: RunStream = Box::pin(self.reader.stores[selection.signal].select(own).fuse());
            while let Some(ready) = self.next_runs(&mut runs, &selection).await? {
                let job = move || ready.iter().try_for_each(|run| sink.add(position, run)).map(|()| sink);
                sink = self.reader.pool.run(job).await??;
            }
        }
        Ok(sink)
    }

    /// Waits for the next run, and batches it with further runs that are already available. Returns `None` at
    /// the end of the scan.
    async fn next_runs(&self, runs: &mut RunStream, selection: &Selection) -> Result<Option<Vec<Run>>> {
        let mut next = runs.next().await;
        let mut ready = Vec::new();
        let mut rows = 0;
        while let Some(run) = next.take().transpose()? {
            rows += run.rows.len();
            ready.push(run);
            if rows < JOB_ROWS {
                next = runs.next().now_or_never().flatten();
            }
        }
        let counts = ScanCounts::from(&*selection.stats);
        check_scanned_bytes(&selection.stats, &self.reader.limits)?;
        match selection.signal {
            Signal::Line => check_bytes_to_read(&self.reader.limits, counts.head_bytes + counts.block_bytes)?,
            Signal::Sample | Signal::Span => {}
        }
        Ok((!ready.is_empty()).then_some(ready))
    }
}

/// Error for a part that exceeds one of the reader's own bounds.
pub fn too_many(limit: usize, things: &str) -> Error {
    Error::limit(format!(
        "there are more than {limit} {things}; choose a shorter range, an environment or a namespace"
    ))
}
