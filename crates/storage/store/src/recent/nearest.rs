//! Selection of the rows that come first in the read direction, in bounded memory.
//!
//! Runs are read nearest first. When twice as much was read as is wanted, `Nearest::cut` drops the rows
//! beyond the limit, and runs that begin after the cut are not read at all. The position of the cut is
//! returned, so that the next request can continue there.

mod estimate;

use crate::head::{Head, RunView, StreamId};
use crate::select::{ReadOrder, hash_bodies};
use base::{Error, Pool, Result};
use estimate::{Extent, end_of_part};
use futures_util::future::try_join_all;
use model::{Direction, Projection, RecentPosition, RecentQuery, RowColumns, ScanStats, Stream, TimeRange};
use page::ScanRequest;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Maximum number of bytes that are returned, also if more rows have the same time. An answer must fit into a message between
/// nodes.
const BYTES_MAX: u64 = 40 << 20;
/// Memory of a row in an answer, in addition to its body and metadata.
const ROW_BYTES: u64 = 32;
/// Runs that each thread reads before the rows are compared with the limit.
const RUNS_PER_THREAD: usize = 8;
/// Replaces [`RUNS_PER_THREAD`] when all samples are read, because samples come in many small runs.
const RUNS_PER_THREAD_ALL: usize = 256;

/// Sort key of a row in the read order: its time, then the fingerprint of its stream. Smaller places are read
/// first. The time is `!order.key(ts_ns)`, which is `ts_ns` when reading forward and `!ts_ns` when reading
/// backward. `order.key(!time)` gives the timestamp back.
type Place = (i64, u64);

/// Origin of a run: number of the head, and of the run in it. Rows with equal times are returned in this order.
type Origin = (usize, u32);

/// Run that may have wanted rows.
struct Candidate {
    near: Place,
    origin: Origin,
    id: StreamId,
    stream: Arc<Stream>,
    view: RunView,
}

/// Rows of one run, oldest first.
struct FoundRun {
    origin: Origin,
    stream: Arc<Stream>,
    rows: RowColumns,
}

/// Collects rows up to a limit.
struct Nearest {
    order: ReadOrder,
    /// First place to return.
    from: Place,
    /// First place that is not returned. `None` while everything is.
    end: Option<Place>,
    rows_enough: usize,
    bytes_enough: u64,
    runs: Vec<FoundRun>,
    rows: usize,
    bytes: u64,
}

/// Runs to choose from, and how to read them. Clones share them.
#[derive(Clone)]
struct Source {
    heads: Arc<[Arc<Head>]>,
    /// Nearest first.
    candidates: Arc<[Candidate]>,
    request: ScanRequest,
    /// Whether all samples of the streams are needed, so that the statistics of runs give the size of a part.
    reads_all: bool,
    /// The time of the first `Place` that is not read, as estimated from these statistics.
    end: Option<i64>,
    hashes_bodies: bool,
    stats: Arc<ScanStats>,
}

/// Rows of each stream, and the position of the first row that is missing.
pub type NearestRows = (Vec<(Arc<Stream>, RowColumns)>, Option<RecentPosition>);

/// Returns the first rows of `heads` in the read direction of `query`, and counts the work in `stats`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] when a single stream has too many rows with the same time.
pub async fn read_nearest(
    pool: &Pool,
    heads: Vec<Arc<Head>>,
    mut query: RecentQuery,
    stats: Arc<ScanStats>,
) -> Result<NearestRows> {
    loop {
        match read_part(pool, heads.clone(), query.clone(), stats.clone()).await? {
            // The estimated end has fallen into a gap between rows.
            (streams, Some(next)) if streams.is_empty() => query.from = Some(next),
            part => return Ok(part),
        }
    }
}

async fn read_part(
    pool: &Pool,
    heads: Vec<Arc<Head>>,
    query: RecentQuery,
    stats: Arc<ScanStats>,
) -> Result<NearestRows> {
    let mut nearest = Nearest::new(&query);
    let source = pool.run(move || Source::new(heads, &query, stats)).await?;
    nearest.end = source.end.map(|time| (time, 0));
    let runs_per_thread = if source.reads_all { RUNS_PER_THREAD_ALL } else { RUNS_PER_THREAD };
    let mut next = 0;
    while source.candidates.get(next).is_some_and(|candidate| nearest.is_wanted(candidate.near)) {
        let parts = (0..pool.threads()).map(|part| {
            let source = source.clone();
            let start = next + part * runs_per_thread;
            pool.run(move || source.read(start..start + runs_per_thread))
        });
        let found = try_join_all(parts).await?;
        next += pool.threads() * runs_per_thread;
        let add = move || {
            found.into_iter().flatten().for_each(|run| nearest.add(run));
            if nearest.rows / 2 >= nearest.rows_enough || nearest.bytes / 2 >= nearest.bytes_enough {
                nearest.cut()?;
            }
            Ok::<_, Error>(nearest)
        };
        nearest = pool.run(add).await??;
    }
    let finish = move || {
        nearest.cut()?;
        Ok(nearest.finish())
    };
    pool.run(finish).await?
}

impl Source {
    fn new(heads: Vec<Arc<Head>>, query: &RecentQuery, stats: Arc<ScanStats>) -> Self {
        let order = ReadOrder(query.direction);
        let mut range = remaining_range(query);
        let candidates: Arc<[Candidate]> = candidates(&heads, query, range).into();
        let reads_all = query.signal.has_floats() && query.predicates.is_empty() && query.row_limit.is_none();
        let end = order.keys_in(range).filter(|_| reads_all).and_then(|keys| {
            let extents: Vec<_> = candidates.iter().map(|candidate| candidate.extent(order)).collect();
            // Aim at 7/8 of the limit, so that a part that turns out a little larger needs no cut.
            end_of_part(&extents, !keys.near, !keys.far, query.bytes_enough.min(BYTES_MAX) / 8 * 7 + 1)
        });
        match (query.direction, end.map(|time| order.key(!time))) {
            (Direction::Forward, Some(end_ns)) => range.end_ns = end_ns,
            (Direction::Backward, Some(end_ns)) => range.start_ns = end_ns + 1,
            (_, None) => {}
        }
        let request = ScanRequest::new(range, &query.predicates, Projection::ALL);
        let hashes_bodies = query.hashes_bodies;
        Self { heads: heads.into(), candidates, request, reads_all, end, hashes_bodies, stats }
    }

    /// Reads the runs with these numbers, as far as they exist.
    fn read(&self, numbers: Range<usize>) -> Vec<FoundRun> {
        let read = |candidate: &Candidate| {
            let run = self.heads.get(candidate.origin.0)?.read_run(candidate.id, &candidate.view)?;
            let rows = run.scan(&self.request, &self.stats);
            let rows = if self.hashes_bodies { hash_bodies(&rows) } else { rows };
            let rows = if run.is_ascending { rows } else { page::sort(&[&rows]).0 };
            Some(FoundRun { origin: candidate.origin, stream: candidate.stream.clone(), rows })
        };
        self.candidates.iter().skip(numbers.start).take(numbers.len()).filter_map(read).collect()
    }
}

impl Candidate {
    fn extent(&self, order: ReadOrder) -> Extent {
        let stats = self.view.stats;
        let far = !order.key_range(stats.min_ns, stats.max_ns).far;
        Extent { near: self.near.0, far, bytes: stats.bytes + ROW_BYTES * stats.rows }
    }
}

/// The part of `query`'s range that earlier responses have not covered.
fn remaining_range(query: &RecentQuery) -> TimeRange {
    let TimeRange { start_ns, end_ns } = query.range;
    match (query.direction, query.from) {
        (Direction::Forward, Some(from)) => TimeRange::new(start_ns.max(from.ts_ns), end_ns),
        (Direction::Backward, Some(from)) => {
            TimeRange::new(start_ns, end_ns.min(from.ts_ns.saturating_add(1)))
        }
        (_, None) => query.range,
    }
}

/// Runs of `heads` that may have matching rows in `range`, nearest first.
fn candidates(heads: &[Arc<Head>], query: &RecentQuery, range: TimeRange) -> Vec<Candidate> {
    let order = ReadOrder(query.direction);
    let mut candidates = Vec::new();
    for (number, head) in heads.iter().enumerate() {
        for stream in head.view(&query.matchers, range) {
            for view in stream.runs {
                let near = order.key_range(view.stats.min_ns, view.stats.max_ns).near;
                let near = (!near, stream.stream.fingerprint);
                let origin = (number, view.run);
                let stream_ref = stream.stream.clone();
                candidates.push(Candidate { near, origin, id: stream.id, stream: stream_ref, view });
            }
        }
    }
    candidates.sort_by_key(|candidate| candidate.near);
    candidates
}

impl Nearest {
    fn new(query: &RecentQuery) -> Self {
        let order = ReadOrder(query.direction);
        Self {
            order,
            from: query.from.map_or((i64::MIN, 0), |from| (!order.key(from.ts_ns), from.fingerprint)),
            end: None,
            rows_enough: query.row_limit.unwrap_or(usize::MAX).max(1),
            bytes_enough: query.bytes_enough.clamp(1, BYTES_MAX),
            runs: Vec::new(),
            rows: 0,
            bytes: 0,
        }
    }

    /// Whether rows at `place` may be returned.
    fn is_wanted(&self, place: Place) -> bool {
        self.end.is_none_or(|end| place < end)
    }

    fn place(&self, ts_ns: i64, fingerprint: u64) -> Place {
        (!self.order.key(ts_ns), fingerprint)
    }

    /// Adds the rows of a run that are between start and end.
    fn add(&mut self, run: FoundRun) {
        if let Some(run) = self.wanted_part(run) {
            self.rows += run.rows.len();
            self.bytes += cost_bytes(&run.rows);
            self.runs.push(run);
        }
    }

    fn wanted_part(&self, run: FoundRun) -> Option<FoundRun> {
        let is_wanted = |ts_ns: &i64| {
            let place = self.place(*ts_ns, run.stream.fingerprint);
            place >= self.from && self.is_wanted(place)
        };
        // Rows are sorted by time, so the wanted ones are neighbours.
        let first = run.rows.ts_ns.iter().position(is_wanted)?;
        let last = run.rows.ts_ns.iter().rposition(is_wanted)?;
        let is_whole = first == 0 && last + 1 == run.rows.len();
        let rows = if is_whole { run.rows } else { run.rows.slice(first..last + 1) };
        Some(FoundRun { rows, ..run })
    }

    /// Drops the rows beyond the limit. All rows with the time of the last wanted row stay, if they fit.
    fn cut(&mut self) -> Result<()> {
        if self.rows <= self.rows_enough && self.bytes <= self.bytes_enough {
            return Ok(());
        }
        let mut places: Vec<(Place, u64)> = Vec::with_capacity(self.rows);
        for run in &self.runs {
            let row_bytes = |row: usize| {
                let row = run.rows.row(row);
                ROW_BYTES + (row.body.len() + row.metadata.bytes().len()) as u64
            };
            let times = run.rows.ts_ns.iter().enumerate();
            places.extend(
                times.map(|(row, ts_ns)| (self.place(*ts_ns, run.stream.fingerprint), row_bytes(row))),
            );
        }
        places.sort_unstable();
        let Some(end) = self.end_of(&places)? else { return Ok(()) };
        self.end = Some(end);
        (self.rows, self.bytes) = (0, 0);
        std::mem::take(&mut self.runs).into_iter().for_each(|run| self.add(run));
        Ok(())
    }

    /// Returns the first place that is not wanted, or `None` if all are. `places` is sorted, and has the
    /// bytes of each row.
    fn end_of(&self, places: &[(Place, u64)]) -> Result<Option<Place>> {
        // `last_time` is set when the limit is reached. Further rows with that time are still included.
        let mut bytes = 0;
        let mut last_time = None;
        for (rows, (place, row_bytes)) in places.iter().enumerate() {
            if last_time.is_some_and(|last_time| last_time != place.0) {
                return Ok(Some(*place));
            }
            bytes += row_bytes;
            if bytes > BYTES_MAX {
                return self.end_within_time(places, *place).map(Some);
            }
            if rows + 1 >= self.rows_enough || bytes >= self.bytes_enough {
                last_time = Some(place.0);
            }
        }
        Ok(None)
    }

    /// Returns where to cut if the row at `overflow` exceeds `BYTES_MAX`. The cut is before all rows with
    /// that time if there are earlier rows, and otherwise before that row's stream. Fails if this would leave
    /// no rows.
    fn end_within_time(&self, places: &[(Place, u64)], overflow: Place) -> Result<Place> {
        let first = places.first().map(|(place, _)| *place);
        if first.is_some_and(|first| first.0 != overflow.0) {
            let time = places.iter().map(|(place, _)| *place).find(|place| place.0 == overflow.0);
            return Ok(time.unwrap_or(overflow));
        }
        if first != Some(overflow) {
            return Ok(overflow);
        }
        let ts_ns = self.order.key(!overflow.0);
        Err(Error::limit(format!(
            "one stream has more than {BYTES_MAX} bytes of matching data with the time {}; add a filter",
            model::time::rfc3339(ts_ns)
        )))
    }

    /// The rows of each stream, and the position of the first row that is missing.
    fn finish(self) -> NearestRows {
        let mut by_stream: BTreeMap<(u64, &[u8]), Vec<&FoundRun>> = BTreeMap::new();
        for run in &self.runs {
            by_stream.entry((run.stream.fingerprint, run.stream.labels.bytes())).or_default().push(run);
        }
        let merged = by_stream.into_values().filter_map(|mut runs| {
            runs.sort_by_key(|run| run.origin);
            let rows: Vec<&RowColumns> = runs.iter().map(|run| &run.rows).collect();
            Some((runs.first()?.stream.clone(), page::merge(&rows).0))
        });
        let merged = merged.collect();
        let position =
            |(time, fingerprint): Place| RecentPosition { ts_ns: self.order.key(!time), fingerprint };
        (merged, self.end.map(position))
    }
}

fn cost_bytes(rows: &RowColumns) -> u64 {
    (rows.bodies.len() + rows.metadata.len()) as u64 + ROW_BYTES * rows.len() as u64
}

#[cfg(test)]
mod tests;
