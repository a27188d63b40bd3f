//! Reads a planned scan from the store.
//!
//! `SeriesFetcher::fetch` reads the scan's range in slices of time (`collect`). For each slice, `read_range`
//! decodes the runs on the compute pool, and prunes samples that no window needs. Whether the range has been
//! downsampled becomes known only while reading. If it has, the scan is repeated with segments, margins on
//! both sides are read, and a `Restoration` is applied to the result. The scan is also repeated, without
//! pruning, if pruning dropped samples that turn out to be needed.

use super::fetched_series::{Origin, ReadSamples, is_worth_pruning};
use super::pruning::Pruning;
use super::restoration::Restoration;
use super::series_collector::{CollectedSeries, SeriesCollector};
use crate::plan::SeriesScan;
use base::unit::DAY_NS;
use base::{ByteBudget, Error, Pool, Result};
use futures_util::{FutureExt as _, StreamExt as _};
use hashbrown::HashSet;
use model::tenant_label::{labels_with_tenant, tenant_matchers};
use model::{
    Labels, Matcher, Projection, Reduction, Run, RunRows, RunStream, ScanStats, Select, Selection, Signal,
    SparseTime, Stream, Tenant, TimeRange,
};
use query_shared::engine::time_slices;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Target number of samples per decoding job. Many series have only a few samples, so one job per run would cost more than the decoding.
const JOB_SAMPLES: usize = 4096;
/// Number of encoded floats that count as one sample in [`JOB_SAMPLES`], because they take little time and memory.
const ENCODED_FLOATS_PER_SAMPLE: usize = 64;

/// Maximum number of samples that are sorted inline, without the compute pool.
pub(super) const SHORT_JOB_SAMPLES: u64 = 4096;

/// Number of days that one selection covers. The store keeps a plan of all runs in a selection, so longer scans are read in slices.
const SLICE_DAYS: u64 = 3;
/// Approximate maximum number of slices; longer ranges get longer slices. A window may reach back for centuries.
const SLICES_MAX: u64 = 128;

/// One of `count` disjoint shards into which all series are divided by label hash.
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

/// The downsampled or aggregated periods that the query has found so far and that a scan overlaps.
#[derive(Clone, Copy, Debug)]
struct SparseBlocks {
    /// The period in which series may have segments.
    with_segments: Option<SparseTime>,
    /// The period covered by blocks that were downsampled without segments.
    legacy: Option<SparseTime>,
}

impl SparseBlocks {
    fn of(stats: &ScanStats, scan_start_ns: i64) -> Self {
        let is_reached = |time: &SparseTime| scan_start_ns <= time.until_ns;
        Self {
            with_segments: stats.sparse.get().filter(is_reached),
            legacy: stats.legacy_sparse.get().filter(is_reached),
        }
    }

    fn is_empty(self) -> bool {
        self.with_segments.is_none() && self.legacy.is_none()
    }

    /// Returns the extra time ranges to read on both sides of `range`. Interpolation near the ends of `range` needs the stored samples
    /// there.
    fn margins(self, TimeRange { start_ns, end_ns }: TimeRange) -> Vec<TimeRange> {
        // No segment is longer than a day.
        let with_segments =
            self.with_segments.map(|time| (time.interval_ns.saturating_mul(2).min(DAY_NS), time));
        let legacy = self.legacy.map(|time| (time.interval_ns.saturating_mul(2), time));
        let margins = || with_segments.into_iter().chain(legacy);
        let before_ns = margins().map(|(length_ns, _)| length_ns).max();
        let after_ns =
            margins().filter(|(_, time)| end_ns <= time.until_ns).map(|(length_ns, _)| length_ns).max();
        let before = before_ns.map(|length_ns| TimeRange::new(start_ns.saturating_sub(length_ns), start_ns));
        let after = after_ns.map(|length_ns| TimeRange::new(end_ns, end_ns.saturating_add(length_ns)));
        before.into_iter().chain(after).collect()
    }
}

/// One attempt to read a scan.
#[derive(Clone, Copy)]
struct ScanPass<'a> {
    scan: &'a SeriesScan,
    shard: SeriesShard,
    /// Whether segments are read. That takes longer, so it begins only when the store has reported downsampled blocks. Blocks
    /// that are not marked as having segments may still have some, because stored catalogues can lack that mark.
    reads_segments: bool,
}

/// Reads the scans of a query within its limits.
pub(super) struct SeriesFetcher<'a> {
    pub select: &'a dyn Select,
    pub pool: &'a Pool,
    pub tenants: &'a [Tenant],
    pub budget: ByteBudget,
    pub scan_stats: Arc<ScanStats>,
    pub series: FetchedSeriesLimit,
    /// Maximum number of samples of a scan, and of a batch with its intermediate results.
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
        let mut may_prune = true;
        let collector = loop {
            let pass = ScanPass { scan, shard, reads_segments: !self.sparse(scan).is_empty() };
            let pruning = Pruning::new(scan.windows.clone()).filter(|_| may_prune);
            let mut collector = self.collect(pass, pruning).await?;
            if self.misses_segments(pass) {
                continue;
            }
            collector.pruning = None;
            for margin in self.sparse(scan).margins(scan.range) {
                self.read_range(ScanPass { reads_segments: true, ..pass }, margin, &mut collector).await?;
            }
            if !collector.lacks_samples(self.sparse(scan).legacy.is_some()) {
                break collector;
            }
            may_prune = false;
        };
        let sparse = self.sparse(scan);
        let restoration = (!sparse.is_empty()).then(|| Restoration::new(scan, sparse.legacy));
        let is_short = collector.samples <= SHORT_JOB_SAMPLES && restoration.is_none();
        let finish = move || collector.finish(Origin::Store(restoration.as_ref()));
        self.pool.run_unless_short(is_short, finish).await?
    }

    fn sparse(&self, scan: &SeriesScan) -> SparseBlocks {
        SparseBlocks::of(&self.scan_stats, scan.range.start_ns)
    }

    /// Whether `pass` skips segments that turned out to be needed. It must then be repeated, so it can stop early.
    fn misses_segments(&self, pass: ScanPass<'_>) -> bool {
        !pass.reads_segments && !self.sparse(pass.scan).is_empty()
    }

    /// Makes one pass over the scan's range. Between slices, the samples collected so far are pruned again,
    /// unless downsampled data has been found.
    async fn collect(&mut self, pass: ScanPass<'_>, pruning: Option<Pruning>) -> Result<SeriesCollector> {
        let scan = pass.scan;
        let mut collector = SeriesCollector::new(pruning, self.samples_max, &self.budget)?;
        for slice in if self.is_sliced { slices(scan.range) } else { vec![scan.range] } {
            self.read_range(pass, slice, &mut collector).await?;
            if self.misses_segments(pass) {
                break;
            }
            if slice.end_ns < scan.range.end_ns && self.sparse(scan).is_empty() {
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
        pass: ScanPass<'_>,
        range: TimeRange,
        collector: &mut SeriesCollector,
    ) -> Result<()> {
        let ScanPass { scan, shard, reads_segments } = pass;
        let tenants = self.tenants;
        for tenant in tenants {
            let Some(matchers) = tenant_matchers(tenants, tenant, &scan.matchers) else { continue };
            let runs = self.select_floats(tenant, matchers, range, reads_segments);
            let pool = self.pool;
            let scan_stats = self.scan_stats.clone();
            let pruning = collector.pruning.clone();
            // Several groups are decoded on the pool at the same time.
            let decoded = group_ready(runs).map(|runs| {
                // The store reports a downsampled period before it returns its runs.
                let legacy = SparseBlocks::of(&scan_stats, scan.range.start_ns).legacy;
                let pruning = pruning.clone().filter(|_| legacy.is_none());
                let is_short =
                    runs.iter().flatten().all(|run| needs_no_decoding(&run.rows, pruning.as_deref()));
                let decode_all = move || decode(runs, shard, pruning.as_deref());
                async move { if is_short { decode_all() } else { pool.run(decode_all).await? } }
            });
            let mut decoded = Box::pin(decoded.buffer_unordered(pool.threads() * 2));
            while let Some(runs) = decoded.next().await {
                if self.misses_segments(pass) {
                    return Ok(());
                }
                let with_key = |(stream, samples): (Arc<Stream>, ReadSamples)| {
                    let labels = labels_with_tenant(tenants, tenant, &stream.labels);
                    self.series.add(&labels);
                    // The key is the labels and whether the series drops its metric name.
                    ((labels, false), samples)
                };
                collector.add(runs?.into_iter().map(with_key))?;
                self.series.check()?;
            }
        }
        Ok(())
    }

    fn select_floats(
        &mut self,
        tenant: &Tenant,
        matchers: Vec<Matcher>,
        range: TimeRange,
        reads_segments: bool,
    ) -> RunStream {
        let reduction = if reads_segments { Reduction::floats_or_segments() } else { Reduction::floats() };
        self.selections += 1;
        self.select.select(Selection {
            matchers,
            projection: Projection { body: true, metadata: reads_segments },
            reduction: Some(Arc::new(reduction)),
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
        let mut group = Vec::new();
        let mut samples = 0;
        while let Some(run) = next.take() {
            samples += run.as_ref().map_or(0, |run| job_samples(&run.rows));
            group.push(run);
            if samples < JOB_SAMPLES {
                next = runs.next().now_or_never().flatten();
            }
        }
        (!group.is_empty()).then_some((group, runs))
    })
}

/// The amount that `rows` count towards [`JOB_SAMPLES`].
fn job_samples(rows: &RunRows) -> usize {
    match rows {
        RunRows::Encoded(_) => rows.len().div_ceil(ENCODED_FLOATS_PER_SAMPLE),
        _ => rows.len(),
    }
}

/// Whether `rows` are floats that are decoded already, or that stay encoded.
fn needs_no_decoding(rows: &RunRows, pruning: Option<&Pruning>) -> bool {
    match rows {
        RunRows::Encoded(encoded) => !is_worth_pruning(&encoded.floats, pruning),
        _ => rows.floats().is_some(),
    }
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
            decoded.push((stream, ReadSamples::from_run(rows, pruning)?));
        }
    }
    Ok(decoded)
}
