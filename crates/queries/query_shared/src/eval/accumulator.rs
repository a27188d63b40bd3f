//! Accumulators for range functions. Each series has one accumulator, which receives its rows as they are read. The windows are evaluated
//! after all rows have been read.

mod value_counts;

use super::partial_aggregate::{AggregateKind, PartialAggregate};
use super::sliding_window::merge_panes;
use base::pool::check_cancelled;
use base::{Error, Lease, Result};
use hashbrown::HashMap;
use model::Labels;
pub use value_counts::PaneValueCounts;

/// Bytes that the allocations of a series take besides its labels and the contents of its accumulator.
const SERIES_BYTES: usize = 48;

/// The kind of state that a range function keeps for each series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccumulatorKind {
    /// One partial aggregate for each pane.
    Aggregates(AggregateKind),
    /// Time and value of every row.
    Samples,
    /// Number of occurrences of each value, for each pane.
    ValueCounts,
}

/// Rows of one series, reduced to the state that a function over windows needs.
#[derive(Clone, Debug)]
pub enum Accumulator {
    /// Partial aggregates, ascending by pane.
    Aggregates(Vec<(u64, PartialAggregate)>),
    /// Samples. If several have the same time and stream, they are in arrival order.
    Samples(Vec<WeightedSample>),
    /// Occurrences of each value by pane.
    ValueCounts(PaneValueCounts),
}

/// A value at a time, for one or more rows that have this value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct WeightedSample {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Tie-breaker between streams that have rows with this timestamp; 0 if the function does not depend on row order.
    pub stream_rank: u64,
    /// Value of each row.
    pub value: f64,
    /// Number of rows, at least one.
    pub count: u32,
}

impl AccumulatorKind {
    /// Creates an accumulator without rows.
    pub fn new_accumulator(self) -> Accumulator {
        match self {
            Self::Aggregates(_) => Accumulator::Aggregates(Vec::new()),
            Self::Samples => Accumulator::Samples(Vec::new()),
            Self::ValueCounts => Accumulator::ValueCounts(PaneValueCounts::default()),
        }
    }
}

impl Accumulator {
    /// Adds a sample to `pane`. This is fast if panes arrive in ascending or nearly ascending order. Partial
    /// aggregates ignore the `count` of the sample, unlike in [`Accumulator::update_weighted`].
    #[inline]
    pub fn update(&mut self, kind: AccumulatorKind, pane: u64, sample: WeightedSample) {
        match (self, kind) {
            (Self::Aggregates(panes), AccumulatorKind::Aggregates(kind)) => {
                update_pane(panes, pane, kind.of_row((sample.ts_ns, sample.stream_rank), sample.value));
            }
            (Self::Samples(samples), _) => samples.push(sample),
            (Self::ValueCounts(panes), _) => panes.add(pane, sample.value, sample.count.into()),
            (Self::Aggregates(_), AccumulatorKind::Samples | AccumulatorKind::ValueCounts) => {
                debug_assert!(false, "the accumulator is of another kind");
            }
        }
    }

    /// Adds a sample that stands for `weight` rows, which need not be a whole number. Its `count` is that weight rounded, for the
    /// accumulators that count occurrences.
    #[inline]
    pub fn update_weighted(&mut self, kind: AccumulatorKind, pane: u64, sample: WeightedSample, weight: f64) {
        let sum = sample.value * weight;
        match (self, kind) {
            (Self::Aggregates(panes), AccumulatorKind::Aggregates(AggregateKind::Sum)) => {
                update_pane(panes, pane, PartialAggregate::Sum(sum));
            }
            (Self::Aggregates(panes), AccumulatorKind::Aggregates(AggregateKind::Mean)) => {
                update_pane(panes, pane, PartialAggregate::Mean { sum, count: weight });
            }
            (Self::Aggregates(panes), AccumulatorKind::Aggregates(AggregateKind::Moments)) => {
                update_pane(panes, pane, PartialAggregate::moments_of_equal(sample.value, weight));
            }
            (accumulator, _) => accumulator.update(kind, pane, sample),
        }
    }

    /// Whether there are no rows.
    #[inline]
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Aggregates(panes) => panes.is_empty(),
            Self::Samples(samples) => samples.is_empty(),
            Self::ValueCounts(panes) => panes.is_empty(),
        }
    }

    /// Adds the rows of another accumulator of the same series.
    fn merge(&mut self, other: Self) -> Result<()> {
        match (self, other) {
            (Self::Aggregates(panes), Self::Aggregates(other)) => merge_panes(panes, &other),
            (Self::Samples(samples), Self::Samples(other)) => samples.extend(other),
            (Self::ValueCounts(panes), Self::ValueCounts(other)) => panes.merge(other),
            _ => return Err(Error::bug("a series has accumulators of different kinds")),
        }
        Ok(())
    }

    /// Bytes held, for memory budgets.
    #[inline]
    pub fn held_bytes(&self) -> u64 {
        let bytes = match self {
            Self::Aggregates(panes) => panes.capacity() * size_of::<(u64, PartialAggregate)>(),
            Self::Samples(samples) => samples.capacity() * size_of::<WeightedSample>(),
            Self::ValueCounts(panes) => panes.held_bytes(),
        };
        bytes as u64
    }
}

#[inline(always)]
fn update_pane(panes: &mut Vec<(u64, PartialAggregate)>, pane: u64, aggregate: PartialAggregate) {
    match panes.last_mut() {
        Some((last, known)) if *last == pane => known.merge(&aggregate),
        _ => update_other_pane(panes, pane, aggregate),
    }
}

/// Adds `aggregate` to a pane that is not the last one.
fn update_other_pane(panes: &mut Vec<(u64, PartialAggregate)>, pane: u64, aggregate: PartialAggregate) {
    match panes.last() {
        Some((last, _)) if *last > pane => match panes.binary_search_by_key(&pane, |(known, _)| *known) {
            Ok(at) => panes[at].1.merge(&aggregate),
            Err(at) => panes.insert(at, (pane, aggregate)),
        },
        Some(_) => panes.push((pane, aggregate)),
        None => {
            // Series of instant queries have a single pane, and there may be millions of them.
            panes.reserve_exact(1);
            panes.push((pane, aggregate));
        }
    }
}

/// Accumulators of all series of a query, by labels, with a lease on the memory that they hold.
pub struct SeriesAccumulators {
    series: HashMap<Labels, Accumulator>,
    lease: Lease,
}

impl SeriesAccumulators {
    /// Creates an empty map. `lease` grows with its contents.
    pub fn new(lease: Lease) -> Self {
        Self { series: HashMap::new(), lease }
    }

    /// Number of series.
    #[inline]
    pub fn series_count(&self) -> usize {
        self.series.len()
    }

    /// Bytes held.
    pub fn held_bytes(&self) -> u64 {
        self.lease.bytes()
    }

    /// Adds rows of the series `labels`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] when the budget of the lease is spent.
    pub fn merge(&mut self, labels: Labels, new: Accumulator) -> Result<()> {
        // Merging may save memory, but the amount is known only afterwards, so the full size is reserved first.
        self.lease.grow(new.held_bytes())?;
        match self.series.get_mut(&labels) {
            None => {
                self.reserve_entry()?;
                self.lease.grow((labels.bytes().len() + SERIES_BYTES) as u64)?;
                self.series.insert(labels, new);
            }
            Some(known) => {
                let separate_bytes = known.held_bytes() + new.held_bytes();
                known.merge(new)?;
                let held_bytes = self.lease.bytes() + known.held_bytes();
                self.lease.resize(held_bytes.saturating_sub(separate_bytes))?;
            }
        }
        Ok(())
    }

    /// Grows the hash table if it is full. The lease covers both the old and the new table while the entries move.
    fn reserve_entry(&mut self) -> Result<()> {
        if self.series.len() < self.series.capacity() {
            return Ok(());
        }
        let held_bytes = self.lease.bytes();
        let old_bytes = self.series.allocation_size() as u64;
        self.lease.grow(2 * old_bytes)?;
        self.series.reserve(1);
        self.lease.resize(held_bytes - old_bytes + self.series.allocation_size() as u64)
    }

    /// Keeps the first `count` series in the order of labels. Returns the labels of the first one that is removed.
    ///
    /// # Errors
    /// Errors of the lease.
    pub fn truncate(&mut self, count: usize) -> Result<Option<Labels>> {
        if self.series.len() <= count {
            return Ok(None);
        }
        let mut all: Vec<&Labels> = self.series.keys().collect();
        let first_removed = (*all.select_nth_unstable(count).1).clone();
        let removed = self.series.extract_if(|labels, _| *labels >= first_removed);
        let freed_bytes: u64 = removed
            .map(|(labels, rows)| (labels.bytes().len() + SERIES_BYTES) as u64 + rows.held_bytes())
            .sum();
        self.lease.resize(self.lease.bytes().saturating_sub(freed_bytes))?;
        Ok(Some(first_removed))
    }

    /// Returns the contents and leaves an empty map that uses the lease `empty`.
    pub fn take(&mut self, empty: Lease) -> Self {
        std::mem::replace(self, Self::new(empty))
    }

    /// Calls `each` with every series, in any order. The lease shrinks as they are passed on.
    ///
    /// # Errors
    /// The first error of `each`; [`base::ErrorKind::Cancelled`].
    pub fn try_for_each(self, mut each: impl FnMut(Labels, Accumulator) -> Result<()>) -> Result<()> {
        let Self { series, mut lease } = self;
        series.into_iter().try_for_each(|(labels, accumulator)| {
            check_cancelled()?;
            lease.shrink((labels.bytes().len() + SERIES_BYTES) as u64);
            each(labels, accumulator)
        })
    }
}
