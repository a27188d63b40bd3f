//! Reads the planned scans from the store, and keeps their samples until the query is evaluated.

use super::fetched_series::{FetchedSeries, ReadSamples};
use super::join::JoinedAnswer;
use super::sample::sparse::LinePoints;
use super::tenants::{labels_with_tenant, tenant_matchers};
use crate::plan::{SeriesScan, left_open_range};
use base::{ByteBudget, Error, Lease, Pool, Result};
use futures_util::{FutureExt as _, StreamExt as _};
use indexmap::IndexMap;
use indexmap::map::Entry;
use model::{
    Labels, Matcher, Projection, ReducedBodies, ReducedRows, Reduction, Run, RunRows, RunStream, ScanStats,
    Select, Selection, Signal, Stream, Tenant, TimeRange,
};
use std::sync::Arc;

/// Bytes of a series besides its labels and samples: map entry, list entry and allocations.
const SERIES_BYTES: u64 = 256;
/// Samples that are decoded together, about. A job for each run would cost more than its samples, because many series have
/// only a few.
const JOB_SAMPLES: usize = 4096;

/// Samples that are sorted without another thread.
const SHORT_JOB_SAMPLES: u64 = 4096;

/// Samples by the labels of their series, in the order in which the store returns them. It is nearly sorted, so that sorting takes
/// little time.
type SeriesMap = IndexMap<Labels, ReadSamples, foldhash::fast::RandomState>;

/// Result of one scan.
#[derive(Debug)]
struct FetchedScan {
    scan: SeriesScan,
    series: Vec<FetchedSeries>,
    has_histograms: bool,
}

/// All series that a query reads, with leases on their memory.
#[derive(Debug, Default)]
pub(super) struct FetchedData {
    scans: Vec<FetchedScan>,
    /// Answers of the queries in `logql(…)` and `traceql(…)`.
    pub joined: Vec<JoinedAnswer>,
    /// Number of selections sent to the store.
    pub selections: u64,
    /// Number of samples held.
    pub samples: u64,
    leases: Vec<Lease>,
}

impl FetchedData {
    /// Returns the series that match `matchers`. Their samples cover at least `(before_ns, end_ns]`.
    pub fn series(&self, matchers: &[Matcher], before_ns: i64, end_ns: i64) -> Result<&[FetchedSeries]> {
        let expected = left_open_range(before_ns, end_ns);
        let covers = |fetched: &&FetchedScan| {
            let SeriesScan { matchers: scanned, range, .. } = &fetched.scan;
            scanned == matchers && range.start_ns <= expected.start_ns && expected.end_ns <= range.end_ns
        };
        let fetched = self.scans.iter().find(covers);
        fetched.map(|fetched| fetched.series.as_slice()).ok_or_else(|| Error::bug("a selector was not read"))
    }

    /// Whether a series that matches `matchers` has histograms.
    pub fn has_histograms(&self, matchers: &[Matcher]) -> bool {
        self.scans.iter().any(|fetched| fetched.has_histograms && fetched.scan.matchers == matchers)
    }
}

/// Frees the samples before their leases, so that the budget never counts less than is held.
impl Drop for FetchedData {
    fn drop(&mut self) {
        self.scans.clear();
        self.leases.clear();
    }
}

/// Reads scans within the limits of a query.
pub(super) struct SeriesFetcher<'a> {
    pub select: &'a dyn Select,
    pub pool: &'a Pool,
    pub tenants: &'a [Tenant],
    pub budget: ByteBudget,
    pub scan_stats: Arc<ScanStats>,
    /// Most series of one selector; 0 disables the limit.
    pub series_max: usize,
    /// Most samples of all selectors.
    pub samples_max: u64,
}

impl SeriesFetcher<'_> {
    /// Reads all `scans`.
    ///
    /// # Errors
    /// Errors of the store, and [`base::ErrorKind::Limit`] for too many series, samples or bytes.
    pub async fn fetch(&self, scans: Vec<SeriesScan>) -> Result<FetchedData> {
        let mut data = FetchedData::default();
        for scan in scans {
            let mut series = SeriesMap::default();
            let mut lease = self.budget.lease(0)?;
            self.fetch_range(&scan, scan.range, &mut series, &mut lease, &mut data).await?;
            let sparse = self.scan_stats.sparse.get().filter(|time| scan.range.start_ns <= time.until_ns);
            if let Some(time) = sparse {
                // The line at the ends of the range needs the next samples, too.
                let (TimeRange { start_ns, end_ns }, margin_ns) = (scan.range, 2 * time.interval_ns);
                let before = TimeRange::new(start_ns.saturating_sub(margin_ns), start_ns);
                let after = TimeRange::new(end_ns, end_ns.saturating_add(margin_ns));
                for range in [before, after] {
                    self.fetch_range(&scan, range, &mut series, &mut lease, &mut data).await?;
                }
            }
            let line = sparse.map(|time| LinePoints::new(time, scan.window_ns));
            let is_short = data.samples <= SHORT_JOB_SAMPLES && line.is_none();
            let sort = move || sort_series(series, line, lease);
            let (series, lease) = self.pool.run_unless_short(is_short, sort).await??;
            data.leases.push(lease);
            let has_histograms = series.iter().any(FetchedSeries::has_histograms);
            data.scans.push(FetchedScan { scan, series, has_histograms });
        }
        Ok(data)
    }

    /// Reads the samples of a scan in `range`, of all tenants.
    async fn fetch_range(
        &self,
        scan: &SeriesScan,
        range: TimeRange,
        series: &mut SeriesMap,
        lease: &mut Lease,
        data: &mut FetchedData,
    ) -> Result<()> {
        for tenant in self.tenants {
            let Some(matchers) = tenant_matchers(self.tenants, tenant, &scan.matchers) else { continue };
            data.selections += 1;
            self.fetch_tenant(tenant, matchers, range, series, lease, data).await?;
        }
        Ok(())
    }

    async fn fetch_tenant(
        &self,
        tenant: &Tenant,
        matchers: Vec<Matcher>,
        range: TimeRange,
        series: &mut SeriesMap,
        lease: &mut Lease,
        data: &mut FetchedData,
    ) -> Result<()> {
        let runs = self.select.select(Selection {
            matchers,
            projection: Projection { body: true, metadata: false },
            reduction: Some(Arc::new(Reduction::floats())),
            stats: self.scan_stats.clone(),
            ..Selection::new(tenant.clone(), Signal::Sample, range, self.budget.clone())
        });
        // Several groups are decoded on the pool at the same time. Floats are decoded already.
        let decoded = group_ready(runs).map(|runs| async move {
            let are_floats = runs.iter().flatten().all(|run| is_float_run(&run.rows));
            let decode_all = move || runs.into_iter().map(decode).collect::<Result<Vec<_>>>();
            if are_floats { decode_all() } else { self.pool.run(decode_all).await? }
        });
        let mut decoded = Box::pin(decoded.buffer_unordered(self.pool.threads() * 2));
        while let Some(runs) = decoded.next().await {
            self.add(tenant, runs?, series, lease, data)?;
        }
        Ok(())
    }

    /// Adds decoded runs to `series`.
    fn add(
        &self,
        tenant: &Tenant,
        runs: Vec<(Arc<Stream>, ReadSamples)>,
        series: &mut SeriesMap,
        lease: &mut Lease,
        data: &mut FetchedData,
    ) -> Result<()> {
        let mut bytes = 0;
        for (stream, samples) in runs.into_iter().filter(|(_, samples)| samples.count() > 0) {
            data.samples += samples.count();
            if data.samples > self.samples_max {
                return Err(too_many_samples(self.samples_max));
            }
            bytes += samples.held_bytes();
            let known = series.len();
            match series.entry(labels_with_tenant(self.tenants, tenant, &stream.labels)) {
                Entry::Occupied(mut entry) => entry.get_mut().append(samples),
                Entry::Vacant(_) if self.series_max > 0 && known >= self.series_max => {
                    return Err(Error::limit(format!(
                        "the query reads more than {} series of a selector; add label matchers",
                        self.series_max
                    )));
                }
                Entry::Vacant(entry) => {
                    bytes += entry.key().bytes().len() as u64 + SERIES_BYTES;
                    entry.insert(samples);
                }
            }
        }
        lease.grow(bytes)
    }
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

fn decode(run: Result<Run>) -> Result<(Arc<Stream>, ReadSamples)> {
    let run = run?;
    Ok((run.stream, ReadSamples::from_run(run.rows)?))
}

/// Error for a query that exceeds its limit of samples. It begins with the text of Prometheus.
pub(super) fn too_many_samples(limit: u64) -> Error {
    Error::limit(format!(
        "query processing would load too many samples into memory in query execution (limit {limit}); query \
         a shorter time range or fewer series"
    ))
}

/// Sorts series by labels and their samples by time, see [`FetchedSeries::new`].
fn sort_series(
    series: SeriesMap,
    line: Option<LinePoints>,
    mut lease: Lease,
) -> Result<(Vec<FetchedSeries>, Lease)> {
    // Series are unpacked one after the other, so the memory for the largest one suffices.
    lease.grow(series.values().map(ReadSamples::unpacked_bytes).max().unwrap_or(0))?;
    let sorted =
        series.into_iter().map(|(labels, samples)| FetchedSeries::new(labels, samples, line, &mut lease));
    let mut series = sorted.collect::<Result<Vec<FetchedSeries>>>()?;
    series.sort_by(|a, b| a.labels.cmp(&b.labels));
    Ok((series, lease))
}
