//! Reads volumes from the indexes of a store.

use base::unit::HOUR_NS;
use base::{ByteBudget, ErrorKind, Pool, Result};
use label_access::Policy;
use limits::Limits;
use model::{RunStats, Select, Signal, StreamQuery, StreamStats, Tenant, TimeRange};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// An amount of data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// Bytes of bodies and metadata before compression.
    pub bytes: u64,
    /// Lines, samples or spans.
    pub rows: u64,
    /// Streams or series.
    pub series: u64,
}

impl Volume {
    pub(crate) fn add(&mut self, other: Self) {
        self.bytes += other.bytes;
        self.rows += other.rows;
        self.series += other.series;
    }

    /// Returns the part of `run` in `range` if its rows are evenly spread. The parts of adjacent ranges add up exactly.
    pub(crate) fn of_run(run: &RunStats, range: TimeRange) -> Self {
        let length = (i128::from(run.max_ns) - i128::from(run.min_ns)).max(0) + 1;
        let before = |count: u64, time_ns: i64| {
            let elapsed = (i128::from(time_ns) - i128::from(run.min_ns)).clamp(0, length);
            (u128::from(count) * elapsed as u128).div_ceil(length as u128) as u64
        };
        let part = |count| before(count, range.end_ns).saturating_sub(before(count, range.start_ns));
        Self { bytes: part(run.bytes), rows: part(run.rows), series: 0 }
    }
}

/// How far an estimated number of rows can be from the truth. The index does not say where in a run its rows lie, so a run that
/// crosses an end of the range may have all of them inside, or none.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Uncertainty {
    fewer_rows: u64,
    more_rows: u64,
}

impl Uncertainty {
    /// A report states the bounds if one of them differs from the estimate by more than this factor.
    const NOTABLE_FACTOR: u64 = 2;

    pub(crate) fn of_run(run: &RunStats, range: TimeRange) -> Self {
        if range.covers(run.min_ns, run.max_ns) {
            return Self::default();
        }
        let counted = Volume::of_run(run, range).rows;
        Self { fewer_rows: counted, more_rows: run.rows.saturating_sub(counted) }
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.fewer_rows += other.fewer_rows;
        self.more_rows += other.more_rows;
    }

    /// Returns the minimum and maximum number of rows, if either is far from the estimate `rows`.
    pub(crate) fn notable_bounds(self, rows: u64) -> Option<[u64; 2]> {
        let least = rows.saturating_sub(self.fewer_rows);
        let most = rows.saturating_add(self.more_rows);
        (least.saturating_mul(Self::NOTABLE_FACTOR) < rows
            || most > rows.saturating_mul(Self::NOTABLE_FACTOR))
        .then_some([least, most])
    }
}

/// One signal of a tenant as a reader sees it.
#[derive(Clone)]
pub struct Source {
    /// The store, which already applies `policy`.
    pub store: Arc<dyn Select>,
    pub policy: Policy,
    pub tenant: Tenant,
    pub signal: Signal,
    pub limits: Arc<Limits>,
    pub memory: ByteBudget,
    pub pool: Pool,
    pub now_ns: i64,
}

impl Source {
    /// The age up to which no limit of the tenant removes or hides a row.
    pub(crate) fn lifetime_ns(&self) -> i64 {
        let Self { limits, signal, .. } = self;
        let mut ages = vec![limits.retention(*signal), limits.max_query_lookback];
        ages.extend(limits.stream_retention(*signal).iter().map(|rule| rule.period));
        match signal {
            Signal::Line => {}
            Signal::Sample => {
                ages.extend(limits.downsampling.iter().map(|rule| rule.after));
                ages.extend(limits.label_aggregation.iter().map(|rule| rule.after));
            }
            Signal::Span => ages.push(limits.trace_sampling_after),
        }
        ages.iter().map(|age| age.ns()).filter(|age_ns| *age_ns > 0).min().unwrap_or(i64::MAX)
    }

    /// The time from which the store still has all rows.
    pub(crate) fn complete_from_ns(&self) -> i64 {
        self.now_ns.saturating_sub(self.lifetime_ns())
    }

    /// Calls `add` on the pool for each stream in each slice of `range`. Slices are `slice_ns` long, and that length shrinks if memory runs
    /// short.
    pub(crate) async fn fold<S: Send + 'static>(
        &self,
        range: TimeRange,
        slice_ns: &mut i64,
        mut state: S,
        add: fn(&mut S, &StreamStats, TimeRange) -> Result<()>,
    ) -> Result<S> {
        let mut start_ns = range.start_ns;
        while start_ns < range.end_ns {
            let slice = TimeRange::new(start_ns, start_ns.saturating_add(*slice_ns).min(range.end_ns));
            let all = StreamQuery::new(self.tenant.clone(), self.signal, slice, self.memory.clone());
            let query = StreamQuery { keeps_runs: true, ..all };
            let streams = match self.store.streams(query).await {
                Err(error) if error.kind() == ErrorKind::Limit && slice.length_ns() > HOUR_NS => {
                    *slice_ns = slice.length_ns() / 3;
                    continue;
                }
                streams => streams?,
            };
            let mut lease = self.memory.lease(0)?;
            let job = move || -> Result<S> {
                lease.grow(streams.iter().map(StreamStats::held_bytes).sum())?;
                for mut stats in streams {
                    lease.shrink(stats.held_bytes());
                    // After a failure, two nodes can write the same run to blocks.
                    stats.runs.sort_unstable_by_key(|run| (run.min_ns, run.max_ns, run.rows, run.bytes));
                    stats.runs.dedup();
                    add(&mut state, &stats, slice)?;
                }
                Ok(state)
            };
            (state, start_ns) = (self.pool.run(job).await??, slice.end_ns);
        }
        Ok(state)
    }
}
