//! Collects the statistics of streams from many blocks, with one entry for each stream.
//!
//! A stream has a run in each block that it lives through, so a month of runs can take far more memory than
//! the streams. Once they exceed a share of the budget, the runs are therefore summed by hour, and then by
//! day, unless the query [keeps its runs](StreamQuery::keeps_runs).

use super::StreamRuns;
use base::unit::{DAY_NS, HOUR_NS};
use base::{Lease, Result};
use hashbrown::HashMap;
use model::{Labels, RunStats, StreamQuery, StreamStats, TimeRange};

/// Periods by which runs are summed, in the order in which they are tried.
const PERIODS_NS: [i64; 2] = [HOUR_NS, DAY_NS];
/// Runs may take the budget divided by this number before they are summed.
const RUN_MEMORY_PARTS: u64 = 16;

/// Statistics of streams, with a lease on their memory.
pub struct StreamTable {
    streams: Vec<StreamStats>,
    /// Indices into `streams`.
    indices: HashMap<Labels, usize, foldhash::fast::RandomState>,
    range: TimeRange,
    /// Number of [`PERIODS_NS`] that were used.
    periods: usize,
    run_count: u64,
    /// Number of runs beyond which they are added up.
    run_count_max: u64,
    lease: Lease,
}

impl StreamTable {
    /// Creates an empty table for the answer to `query`.
    ///
    /// # Errors
    /// Errors of [`base::ByteBudget::lease`].
    pub fn new(query: &StreamQuery) -> Result<Self> {
        let affordable_runs = query.budget.limit_bytes() / RUN_MEMORY_PARTS / size_of::<RunStats>() as u64;
        Ok(Self {
            streams: Vec::new(),
            indices: HashMap::default(),
            range: query.range,
            periods: 0,
            run_count: 0,
            run_count_max: if query.keeps_runs { u64::MAX } else { affordable_runs },
            lease: query.budget.lease(0)?,
        })
    }

    /// Adds the streams of one source.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if they exceed the budget.
    pub fn extend(&mut self, streams: Vec<StreamRuns>) -> Result<()> {
        let mut new_bytes = 0;
        for (stream, runs) in streams {
            self.run_count += runs.len() as u64;
            let index = *self.indices.entry(stream.labels.clone()).or_insert(self.streams.len());
            if let Some(known) = self.streams.get_mut(index) {
                let before_bytes = known.held_bytes();
                known.runs.extend(runs);
                new_bytes += known.held_bytes() - before_bytes;
            } else {
                let stats = StreamStats { stream, runs };
                new_bytes += stats.held_bytes();
                self.streams.push(stats);
            }
        }
        self.lease.grow(new_bytes)
    }

    /// Whether [`StreamTable::add_up_runs`] is due.
    pub fn has_many_runs(&self) -> bool {
        self.run_count > self.run_count_max
    }

    /// Adds up runs by the shortest period that brings their number down to half of the maximum, or else by the longest period.
    pub fn add_up_runs(&mut self) {
        self.periods = self.periods.max(1);
        self.add_up_by_period();
        while self.run_count > self.run_count_max / 2 && self.periods < PERIODS_NS.len() {
            self.periods += 1;
            self.add_up_by_period();
        }
        // The remaining runs cannot be summed, so the threshold is raised to avoid trying again after each
        // block.
        self.run_count_max = self.run_count_max.max(2 * self.run_count);
    }

    fn add_up_by_period(&mut self) {
        let range = self.range;
        let period_ns = PERIODS_NS[self.periods - 1];
        self.streams.iter_mut().for_each(|stats| add_up(&mut stats.runs, range, period_ns));
        self.run_count = self.streams.iter().map(|stats| stats.runs.len() as u64).sum();
        let held_bytes: u64 = self.streams.iter().map(StreamStats::held_bytes).sum();
        self.lease.shrink(self.lease.bytes().saturating_sub(held_bytes));
    }

    /// The streams, in the order in which they were added first.
    pub fn into_streams(self) -> Vec<StreamStats> {
        self.streams
    }
}

/// Sums the runs that lie within the same period. A run that extends beyond `range` stays separate, because
/// only some of its rows count.
fn add_up(runs: &mut Vec<RunStats>, range: TimeRange, period_ns: i64) {
    let period_of = |run: &RunStats| {
        let period = run.min_ns.div_euclid(period_ns);
        let is_inside = range.start_ns <= run.min_ns && run.max_ns < range.end_ns;
        (is_inside && period == run.max_ns.div_euclid(period_ns)).then_some(period)
    };
    runs.sort_by_key(|run| (period_of(run), run.min_ns, run.max_ns, run.rows, run.bytes));
    // Identical runs are the same rows, written by two nodes.
    runs.dedup();
    runs.dedup_by(|run, sum| {
        let is_same = period_of(run).is_some() && period_of(run) == period_of(sum);
        if is_same {
            (sum.max_ns, sum.rows, sum.bytes) =
                (sum.max_ns.max(run.max_ns), sum.rows + run.rows, sum.bytes + run.bytes);
        }
        is_same
    });
    runs.shrink_to_fit();
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::MINUTE_NS;
    use base::{ByteBudget, ErrorKind};
    use model::{Signal, Stream, Tenant};
    use std::sync::Arc;

    fn query(range: TimeRange, limit_bytes: u64) -> StreamQuery {
        StreamQuery::new(Tenant::single(), Signal::ALL[0], range, ByteBudget::new("query", limit_bytes))
    }

    /// Runs of a stream that has one every five minutes for `days`, collected within `limit_bytes`.
    fn collect(days: i64, range: TimeRange, limit_bytes: u64) -> Vec<RunStats> {
        let stream = Arc::new(Stream::new(Labels::from_pairs([("app", "shop")])));
        let mut table = StreamTable::new(&query(range, limit_bytes)).unwrap();
        for min_ns in (0..days * 288).map(|block| block * 5 * MINUTE_NS) {
            let run = RunStats { min_ns, max_ns: min_ns + 4 * MINUTE_NS, rows: 2, bytes: 30 };
            table.extend(vec![(stream.clone(), vec![run])]).unwrap();
            if table.has_many_runs() {
                table.add_up_runs();
            }
        }
        table.add_up_runs();
        table.into_streams().remove(0).runs
    }

    #[test]
    fn runs_are_added_up_by_hours_and_then_by_days() {
        let sum = |length_ns: i64, blocks: u64| RunStats {
            min_ns: 0,
            max_ns: length_ns - MINUTE_NS,
            rows: 2 * blocks,
            bytes: 30 * blocks,
        };
        let by_hours = collect(2, TimeRange::ALL, 100_000);
        assert_eq!((by_hours.len(), by_hours[0]), (48, sum(HOUR_NS, 12)));
        let by_days = collect(30, TimeRange::ALL, 100_000);
        assert_eq!((by_days.len(), by_days[0]), (30, sum(DAY_NS, 288)));
    }

    #[test]
    fn kept_runs_exceed_the_budget_instead_of_being_added_up() {
        let stream = Arc::new(Stream::new(Labels::from_pairs([("app", "shop")])));
        let runs = |count: i64| {
            let run = |min_ns| RunStats { min_ns, max_ns: min_ns, rows: 1, bytes: 1 };
            vec![(stream.clone(), (0..count).map(run).collect::<Vec<_>>())]
        };
        let table = |keeps_runs| {
            let query = StreamQuery { keeps_runs, ..query(TimeRange::ALL, 100_000) };
            let mut table = StreamTable::new(&query).unwrap();
            table.extend(runs(1000)).unwrap();
            table
        };
        assert!(table(false).has_many_runs());
        assert!(!table(true).has_many_runs());
        assert_eq!(table(true).extend(runs(10_000)).unwrap_err().kind(), ErrorKind::Limit);
    }

    #[test]
    fn a_run_that_reaches_out_of_the_range_stays() {
        let runs = collect(1, TimeRange::new(MINUTE_NS, DAY_NS), 100_000);
        assert_eq!((runs[0].rows, runs[1].min_ns, runs[1].rows), (2, 5 * MINUTE_NS, 22));
    }
}
