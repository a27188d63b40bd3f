//! Reads a planned scan from the store.

use super::fetched_series::{Origin, ReadSamples};
use super::pruning::Pruning;
use super::sample::sparse::LinePoints;
use super::series_collector::{CollectedSeries, SeriesCollector};
use super::tenants::{labels_with_tenant, tenant_matchers};
use crate::plan::SeriesScan;
use base::unit::DAY_NS;
use base::{ByteBudget, Error, Pool, Result};
use futures_util::{FutureExt as _, StreamExt as _};
use hashbrown::HashSet;
use model::{
    Labels, Matcher, Projection, ReducedBodies, ReducedRows, Reduction, Run, RunRows, RunStream, ScanStats,
    Select, Selection, Signal, SparseTime, Stream, Tenant, TimeRange,
};
use query_shared::engine::time_slices;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Samples that are decoded together, about. A job for each run would cost more than its samples, because many series have
/// only a few.
const JOB_SAMPLES: usize = 4096;

/// Samples that are sorted without another thread.
pub(super) const SHORT_JOB_SAMPLES: u64 = 4096;

/// Days of one selection. The store holds a plan of all its runs, so a longer scan is read in slices.
const SLICE_DAYS: u64 = 3;
/// Number of slices beyond which they get longer, about. A window may reach back for centuries.
const SLICES_MAX: u64 = 128;

/// One of `count` parts of all series.
#[derive(Clone, Copy, Debug)]
pub(super) struct SeriesShard {
    pub index: u32,
    pub count: u32,
}

impl SeriesShard {
    /// All series.
    pub const ALL: Self = Self { index: 0, count: 1 };

    fn contains(self, stream: &Stream) -> bool {
        self.count == 1 || xxh3_64(stream.labels.bytes()) % u64::from(self.count) == u64::from(self.index)
    }
}

/// Reads the scans of a query within its limits.
pub(super) struct SeriesFetcher<'a> {
    pub select: &'a dyn Select,
    pub pool: &'a Pool,
    pub tenants: &'a [Tenant],
    pub budget: ByteBudget,
    pub scan_stats: Arc<ScanStats>,
    pub series: FetchedSeriesLimit,
    /// Most samples of a scan, and of a batch with its intermediate results.
    pub samples_max: u64,
    /// Whether long scans are read in slices of time.
    pub is_sliced: bool,
    /// Number of selections sent to the store.
    pub selections: u64,
}

impl SeriesFetcher<'_> {
    /// Reads the series of `scan` that are in `shard`.
    ///
    /// # Errors
    /// Errors of the store, and [`base::ErrorKind::Limit`] for too many series, samples or bytes.
    pub async fn fetch(&mut self, scan: &SeriesScan, shard: SeriesShard) -> Result<CollectedSeries> {
        let mut collector = self.collect(scan, shard, Pruning::new(scan.windows.clone())).await?;
        if collector.lacks_samples(self.sparse_time(scan).is_some()) {
            drop(collector);
            collector = self.collect(scan, shard, None).await?;
        }
        if let Some(time) = self.sparse_time(scan) {
            // The line at the ends of the range needs the next samples, too.
            let (TimeRange { start_ns, end_ns }, margin_ns) = (scan.range, 2 * time.interval_ns);
            let before = TimeRange::new(start_ns.saturating_sub(margin_ns), start_ns);
            let after = TimeRange::new(end_ns, end_ns.saturating_add(margin_ns));
            for range in [before, after] {
                self.read_range(scan, range, shard, &mut collector).await?;
            }
        }
        let line = self.sparse_time(scan).map(|time| LinePoints::new(time, scan.window_ns));
        let is_short = collector.samples <= SHORT_JOB_SAMPLES && line.is_none();
        self.pool.run_unless_short(is_short, move || collector.finish(Origin::Store(line))).await?
    }

    /// The downsampled period that the query has read so far, if `scan` reaches into it.
    fn sparse_time(&self, scan: &SeriesScan) -> Option<SparseTime> {
        self.scan_stats.sparse.get().filter(|time| scan.range.start_ns <= time.until_ns)
    }

    async fn collect(
        &mut self,
        scan: &SeriesScan,
        shard: SeriesShard,
        pruning: Option<Pruning>,
    ) -> Result<SeriesCollector> {
        let mut collector = SeriesCollector::new(pruning, self.samples_max, &self.budget)?;
        for slice in if self.is_sliced { slices(scan.range) } else { vec![scan.range] } {
            self.read_range(scan, slice, shard, &mut collector).await?;
            if slice.end_ns < scan.range.end_ns && self.sparse_time(scan).is_none() {
                let is_short = collector.samples <= SHORT_JOB_SAMPLES;
                let prune = move || collector.prune_again().map(|()| collector);
                collector = self.pool.run_unless_short(is_short, prune).await??;
            }
        }
        Ok(collector)
    }

    /// Reads the samples of a scan in `range`, of all tenants.
    async fn read_range(
        &mut self,
        scan: &SeriesScan,
        range: TimeRange,
        shard: SeriesShard,
        collector: &mut SeriesCollector,
    ) -> Result<()> {
        let tenants = self.tenants;
        for tenant in tenants {
            let Some(matchers) = tenant_matchers(tenants, tenant, &scan.matchers) else { continue };
            let runs = self.select_floats(tenant, matchers, range);
            let (pool, scan_stats, pruning) = (self.pool, self.scan_stats.clone(), collector.pruning.clone());
            // Several groups are decoded on the pool at the same time. Floats are decoded already.
            let decoded = group_ready(runs).map(|runs| {
                // The store reports a downsampled period before it returns its runs.
                let is_sparse =
                    scan_stats.sparse.get().is_some_and(|time| scan.range.start_ns <= time.until_ns);
                let pruning = pruning.clone().filter(|_| !is_sparse);
                let are_floats = runs.iter().flatten().all(|run| is_float_run(&run.rows));
                let decode_all = move || decode(runs, shard, pruning.as_deref());
                async move { if are_floats { decode_all() } else { pool.run(decode_all).await? } }
            });
            let mut decoded = Box::pin(decoded.buffer_unordered(pool.threads() * 2));
            while let Some(runs) = decoded.next().await {
                let with_key = |(stream, samples): (Arc<Stream>, ReadSamples)| {
                    let labels = labels_with_tenant(tenants, tenant, &stream.labels);
                    self.series.add(&labels);
                    ((labels, false), samples)
                };
                collector.add(runs?.into_iter().map(with_key))?;
                self.series.check()?;
            }
        }
        Ok(())
    }

    fn select_floats(&mut self, tenant: &Tenant, matchers: Vec<Matcher>, range: TimeRange) -> RunStream {
        self.selections += 1;
        self.select.select(Selection {
            matchers,
            projection: Projection { body: true, metadata: false },
            reduction: Some(Arc::new(Reduction::floats())),
            stats: self.scan_stats.clone(),
            ..Selection::new(tenant.clone(), Signal::Sample, range, self.budget.clone())
        })
    }
}

/// Counts the distinct series that a query reads, if they have a limit.
pub(super) struct FetchedSeriesLimit {
    /// 0 disables the limit.
    limit: usize,
    hashes: HashSet<u64>,
}

impl FetchedSeriesLimit {
    /// Creates a counter for `max_fetched_series_per_query`.
    pub fn new(limit: usize) -> Self {
        Self { limit, hashes: HashSet::new() }
    }

    fn add(&mut self, labels: &Labels) {
        if self.limit > 0 {
            self.hashes.insert(xxh3_64(labels.bytes()));
        }
    }

    /// Checks the limit.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] with the id that Mimir gives this error.
    pub fn check(&self) -> Result<()> {
        if self.hashes.len() <= self.limit {
            return Ok(());
        }
        Err(Error::limit(format!(
            "the query reads more than {} series (err-mimir-max-series-per-query); add label matchers, or raise \
             limits_config.max_fetched_series_per_query",
            self.limit
        )))
    }
}

/// Divides `range` at midnights UTC, where blocks end, so that no run is decoded twice.
fn slices(range: TimeRange) -> Vec<TimeRange> {
    let days = range.end_ns.abs_diff(range.start_ns) / DAY_NS.unsigned_abs();
    time_slices(range, SLICE_DAYS.max(days / SLICES_MAX) as i64 * DAY_NS)
}

/// Groups the runs that are ready at the same time, up to about [`JOB_SAMPLES`].
fn group_ready(runs: RunStream) -> impl futures_util::Stream<Item = Vec<Result<Run>>> + Send {
    futures_util::stream::unfold(runs.fuse(), |mut runs| async move {
        let mut next = runs.next().await;
        let (mut group, mut samples) = (Vec::new(), 0);
        while let Some(run) = next.take() {
            samples += run.as_ref().map_or(0, |run| run.rows.len());
            group.push(run);
            if samples < JOB_SAMPLES {
                next = runs.next().now_or_never().flatten();
            }
        }
        (!group.is_empty()).then_some((group, runs))
    })
}

fn is_float_run(rows: &RunRows) -> bool {
    matches!(rows, RunRows::Reduced(ReducedRows { bodies: ReducedBodies::Floats(_), .. }))
}

/// Decodes and prunes the runs that are in `shard`.
fn decode(
    runs: Vec<Result<Run>>,
    shard: SeriesShard,
    pruning: Option<&Pruning>,
) -> Result<Vec<(Arc<Stream>, ReadSamples)>> {
    let mut decoded = Vec::with_capacity(runs.len());
    for run in runs {
        let Run { stream, rows, .. } = run?;
        if shard.contains(&stream) {
            decoded.push((stream, ReadSamples::from_run(&rows, pruning)?));
        }
    }
    Ok(decoded)
}
