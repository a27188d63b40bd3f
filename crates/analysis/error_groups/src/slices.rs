//! Reads a long range with a lot of data in slices of hours and days, newest first. Unchanged slices come
//! from the cache (`docs/internals/design/errors.md`).
//!
//! `Slices::read` divides the range, and gets a `Summary` of each part from the cache (`cached`) or the
//! stores (`read_slice`). A day with too much data is built from its hours. `keep` caches a summary under the
//! *revision* of its rows, which changes when they do. If time runs out, the older slices are left out, and a
//! repeated request gets further because it finds the newer ones in the cache.

mod examples;

use crate::cache::{CacheAccess, Dependencies, Key};
use crate::collector::{Collector, MARGIN_NS, Summary};
use crate::scan::Scope;
use crate::{Histogram, Marks, Reader, Request};
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use model::{Signal, StreamQuery, TimeRange};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Lengths of the ranges that may be sliced. Shorter ones are read in one piece. The upper bound limits the
/// number of slices even if `max_query_length` is not set.
const SLICED_NS: std::ops::RangeInclusive<i64> = 2 * HOUR_NS + 1..=3650 * DAY_NS;
/// The shortest range that is sliced into days. Its histogram has steps of whole hours.
const DAYS_NS_MIN: i64 = 60 * HOUR_NS;
/// At most this many bytes from a range or a day are read at once.
const SLICE_BYTES_MAX: u64 = 256 << 20;
/// Time after which a request starts no further slice.
const PATIENCE: Duration = Duration::from_secs(15);

/// The state of reading one range slice by slice.
pub struct Slices<'a> {
    reader: &'a Reader,
    access: &'a CacheAccess,
    request: &'a Request,
    /// The part of the request's range that may be read.
    range: TimeRange,
    dependencies: Dependencies,
    has_logs: bool,
    /// Start of the oldest slice whose spans are read.
    pub spans_since_ns: i64,
    began: Instant,
    /// Whether a slice was read that a later request finds in the cache. Until then, the request keeps reading even after
    /// [`PATIENCE`] has passed.
    pub has_advanced: bool,
    /// Start of the time that was read without a gap.
    pub covered_since_ns: i64,
}

/// Divides `range` at the multiples of `unit_ns` and at `border_ns`, newest part first.
fn divide(range: TimeRange, unit_ns: i64, border_ns: i64) -> Vec<TimeRange> {
    let mut parts = Vec::new();
    let mut end_ns = range.end_ns;
    while end_ns > range.start_ns {
        let aligned_ns = (end_ns - 1).saturating_sub((end_ns - 1).rem_euclid(unit_ns)).max(range.start_ns);
        let start_ns = if border_ns < end_ns { aligned_ns.max(border_ns) } else { aligned_ns };
        parts.push(TimeRange::new(start_ns, end_ns));
        end_ns = start_ns;
    }
    parts
}

fn with_margins(slice: TimeRange) -> TimeRange {
    TimeRange::new(slice.start_ns.saturating_sub(MARGIN_NS), slice.end_ns.saturating_add(MARGIN_NS))
}

impl Reader {
    async fn dependencies(&self, access: &CacheAccess, range: TimeRange) -> Result<Dependencies> {
        let queries = self.tenants.iter().flat_map(|tenant| {
            [Signal::Line, Signal::Span]
                .map(|signal| StreamQuery::new(tenant.clone(), signal, range, self.memory.clone()))
        });
        let queries: Vec<StreamQuery> = queries.collect();
        access.cache.dependencies(queries).await
    }

    /// A slice stays well below `max_querier_bytes_read`, unless one hour exceeds it.
    fn slice_bytes_max(&self) -> u64 {
        match self.limits.max_querier_bytes_read.0 {
            0 => SLICE_BYTES_MAX,
            bytes => SLICE_BYTES_MAX.min(bytes / 4),
        }
    }
}

impl<'a> Slices<'a> {
    /// Plans the slices. Returns `None` if `range` is better read in one piece.
    pub async fn plan(
        reader: &'a Reader,
        request: &'a Request,
        range: TimeRange,
        scope: &Scope,
    ) -> Result<Option<Self>> {
        let Some(access) = reader.cache.as_ref().filter(|_| SLICED_NS.contains(&range.length_ns())) else {
            return Ok(None);
        };
        let began = Instant::now();
        let dependencies = reader.dependencies(access, range).await?;
        if dependencies.bytes(range) <= reader.slice_bytes_max() {
            return Ok(None);
        }
        // Rounds the time from which spans are read up to a whole day or hour. If it moved with each request,
        // the slice that contains it could never be reused from the cache.
        let spans_ns = range.end_ns.saturating_sub(scope.spans_since_ns);
        let unit_ns = [DAY_NS, HOUR_NS].into_iter().find(|unit_ns| spans_ns >= 4 * unit_ns).unwrap_or(1);
        let spans_since_ns = match scope.spans_since_ns {
            since_ns if since_ns <= range.start_ns => i64::MIN,
            since_ns => since_ns.saturating_add((-since_ns).rem_euclid(unit_ns)),
        };
        Ok(Some(Self {
            reader,
            access,
            request,
            range,
            dependencies,
            has_logs: scope.has_logs,
            spans_since_ns,
            began,
            has_advanced: false,
            covered_since_ns: range.end_ns,
        }))
    }

    /// Adds the slices to `all`, until the range is covered or the time is up.
    pub async fn read(&mut self, mut all: Collector) -> Result<Collector> {
        let has_days = self.range.length_ns() >= DAYS_NS_MIN;
        all.steps = Histogram::aligned(self.request.range, if has_days { HOUR_NS } else { MINUTE_NS });
        for part in divide(self.range, if has_days { DAY_NS } else { HOUR_NS }, self.spans_since_ns) {
            let is_large = self.dependencies.bytes(part) > self.reader.slice_bytes_max();
            let summary = match self.cached(part) {
                Some(summary) => Some(summary),
                None if is_large && part.length_ns() > HOUR_NS => Some(self.read_hours(part).await?),
                None => self.read_slice(part).await?,
            };
            let Some(summary) = summary else { break };
            all = self.add(all, summary).await?;
            if self.covered_since_ns > part.start_ns {
                break;
            }
        }
        Ok(all)
    }

    /// Summarises as many hours of `day` as the time limit allows.
    async fn read_hours(&mut self, day: TimeRange) -> Result<Arc<Summary>> {
        let mut hours = self.collector(day)?;
        for hour in divide(day, HOUR_NS, i64::MIN) {
            let summary = match self.cached(hour) {
                Some(summary) => Some(summary),
                None => self.read_slice(hour).await?,
            };
            let Some(summary) = summary else { return Ok(Arc::new(hours.into_summary())) };
            hours = self.add(hours, summary).await?;
        }
        self.keep(day, hours).await
    }

    /// Reads `slice` from the stores. `None` if the time is up.
    async fn read_slice(&mut self, slice: TimeRange) -> Result<Option<Arc<Summary>>> {
        if self.has_advanced && !self.is_patient() {
            return Ok(None);
        }
        let scan = Box::pin(self.scan(slice));
        // The newest slice has no timeout, because an answer without it would be worthless.
        let collector = if self.covered_since_ns == self.range.end_ns {
            Some(scan.await?)
        } else {
            self.before_timeout(scan).await?
        };
        let Some(collector) = collector else { return Ok(None) };
        self.covered_since_ns = slice.start_ns;
        self.keep(slice, collector).await.map(Some)
    }

    /// Scans `slice`. If some of its spans have events after its margin, it is scanned again with the log lines of these times.
    async fn scan(&self, slice: TimeRange) -> Result<Collector> {
        let scope = self.scope(slice, &self.request.service);
        let range = self.read_range(slice);
        let first = self.reader.scan(self.collector(slice)?, range, &scope).await?;
        if first.late_minutes.is_empty() {
            return Ok(first);
        }
        let minutes = Vec::from_iter(first.into_summary().late_minutes);
        let lines = Scope::of_service(&self.request.service, self.has_logs, i64::MAX);
        let mut collector = self.collector(slice)?;
        for run in minutes.chunk_by(|a, b| b - a == MINUTE_NS) {
            let bounds = [run[0], run[run.len() - 1] + MINUTE_NS];
            let [start_ns, end_ns] = bounds.map(|ns| ns.clamp(range.end_ns, self.range.end_ns));
            collector = self.reader.scan(collector, TimeRange::new(start_ns, end_ns), &lines).await?;
        }
        self.reader.scan(collector, range, &scope).await
    }

    /// The revision of the late minutes of `summary`. `None` if their rows may change, or lie after the range.
    fn late_revision(&self, summary: &Summary) -> Option<u64> {
        summary.late_minutes.iter().try_fold(0_u64, |sum, start_ns| {
            let minute = TimeRange::new(*start_ns, start_ns + MINUTE_NS);
            let revision = self.dependencies.revision(minute).filter(|_| minute.end_ns <= self.range.end_ns);
            Some(sum.wrapping_add(revision?))
        })
    }

    /// Whether there is still time to start another slice.
    fn is_patient(&self) -> bool {
        let timeout = self.reader.limits.query_timeout;
        self.began.elapsed() < if timeout.is_zero() { PATIENCE } else { PATIENCE.min(timeout.duration() / 4) }
    }

    /// The result of `scan`, or `None` if it takes so long that the rest of the request might exceed `query_timeout`.
    async fn before_timeout(
        &self,
        scan: impl Future<Output = Result<Collector>>,
    ) -> Result<Option<Collector>> {
        let timeout = self.reader.limits.query_timeout;
        if timeout.is_zero() {
            return scan.await.map(Some);
        }
        tokio::time::timeout_at(self.began + timeout.duration() * 2 / 3, scan).await.ok().transpose()
    }

    async fn add(&self, mut collector: Collector, summary: Arc<Summary>) -> Result<Collector> {
        self.reader.pool.run(move || collector.add_summary(&summary).map(|()| collector)).await?
    }

    fn read_range(&self, slice: TimeRange) -> TimeRange {
        let TimeRange { start_ns, end_ns } = with_margins(slice);
        TimeRange::new(start_ns.max(self.range.start_ns), end_ns.min(self.range.end_ns))
    }

    /// Returns the scope for scanning `slice`. A `spans_since_ns` of `i64::MIN` reads all spans, and
    /// `i64::MAX` reads none.
    fn scope(&self, slice: TimeRange, service: &str) -> Scope {
        let spans_since_ns = if slice.start_ns >= self.spans_since_ns { i64::MIN } else { i64::MAX };
        Scope::of_service(service, self.has_logs, spans_since_ns)
    }

    fn collector(&self, slice: TimeRange) -> Result<Collector> {
        let request = Request { range: self.read_range(slice), ..self.request.clone() };
        let mut collector = self.reader.collector(&request, &Marks::new(), None)?;
        let cell_ns = if slice.length_ns() > HOUR_NS { HOUR_NS } else { MINUTE_NS };
        (collector.counted, collector.steps) = (slice, Histogram::of_cells(request.range, cell_ns));
        Ok(collector)
    }

    /// Returns the revision under which `slice` is cached. Returns `None` if it cannot be cached, because its
    /// rows may change or it is not a whole hour or day with both margins inside the range.
    fn revision(&self, slice: TimeRange) -> Option<u64> {
        let read = with_margins(slice);
        let is_whole = [HOUR_NS, DAY_NS].contains(&slice.length_ns()) && self.read_range(slice) == read;
        self.dependencies.revision(read).filter(|_| is_whole)
    }

    fn key(&self, slice: TimeRange, service: &str) -> Key {
        let Request { environment, namespace, cluster, search, .. } = self.request;
        Key {
            tenants: self.reader.tenants.clone(),
            view: self.access.view.clone(),
            filters: [
                service.to_owned(),
                environment.clone(),
                namespace.clone(),
                cluster.clone(),
                search.clone(),
            ],
            start_ns: slice.start_ns,
            end_ns: slice.end_ns,
            has_logs: self.has_logs,
            has_spans: slice.start_ns >= self.spans_since_ns,
            attribute_bytes_max: self.reader.attribute_bytes_max(),
        }
    }

    /// The summary of `slice` from the cache, which then counts as covered. A summary of all services can also answer a request
    /// for a single service.
    fn cached(&mut self, slice: TimeRange) -> Option<Arc<Summary>> {
        let revision = self.revision(slice)?;
        let service = &self.request.service;
        let cache = &self.access.cache;
        let summary = cache.get(&self.key(slice, service), revision).or_else(|| {
            let all = cache.get(&self.key(slice, ""), revision).filter(|all| all.has_all_of(service))?;
            Some(Arc::new(all.of_service(service)))
        });
        let summary = summary.filter(|summary| summary.late_revision == self.late_revision(summary))?;
        self.covered_since_ns = slice.start_ns;
        Some(summary)
    }

    /// Returns the summary of `slice`, and caches it if it is made of all the rows of one revision.
    async fn keep(&mut self, slice: TimeRange, collector: Collector) -> Result<Arc<Summary>> {
        // If a limit has ended the scan, the summary is not cached, because the limit may be raised later.
        let is_complete = !collector.gaps.has_exceeded_limit && (self.access.is_complete)();
        let mut summary = collector.into_summary();
        summary.late_revision = self.late_revision(&summary);
        let summary = Arc::new(summary);
        if let Some(revision) =
            self.revision(slice).filter(|_| is_complete && summary.late_revision.is_some())
        {
            let read = with_margins(slice);
            // Checks the revision again, because the rows may have changed during the scan.
            if self.reader.dependencies(self.access, read).await?.revision(read) == Some(revision) {
                self.access.cache.insert(self.key(slice, &self.request.service), revision, summary.clone());
                self.has_advanced = true;
            }
        }
        Ok(summary)
    }
}

#[cfg(test)]
mod tests;
