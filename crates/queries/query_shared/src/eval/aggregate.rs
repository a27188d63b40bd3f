//! Aggregation over the series of a vector, such as `sum by (app)`: at each step, separately for each group.

mod step_tree;

use super::partial_aggregate::{AggregateKind, PartialAggregate};
use super::plateau::{PlateauSeries, push_plateau};
use super::series::StepSeries;
use crate::operators::{Grouping, VectorOp};
use base::pool::is_cancelled;
use hashbrown::HashTable;
use model::{Labels, LabelsRef};
use std::cmp::Ordering;
use std::hash::BuildHasher as _;
use step_tree::StepTree;

/// Evaluates `op by (…) (series)`. `k` is the parameter of `topk`, `bottomk` and `approx_topk`.
pub fn aggregate(
    op: VectorOp,
    k: usize,
    grouping: Option<&Grouping>,
    series: &[PlateauSeries],
) -> Vec<PlateauSeries> {
    match op {
        VectorOp::Sort => sort(series.to_vec(), |a, b| a.total_cmp(&b)),
        VectorOp::SortDesc => sort(series.to_vec(), |a, b| b.total_cmp(&a)),
        // `approx_topk` is exact here: all series are in memory, so a sketch would save nothing.
        VectorOp::Topk | VectorOp::ApproxTopk => top_k_plateaus(k, grouping, series, |a, b| b.total_cmp(&a)),
        VectorOp::Bottomk => top_k_plateaus(k, grouping, series, |a, b| a.total_cmp(&b)),
        VectorOp::Sum => aggregate_numbers(AggregateKind::Sum, PartialAggregate::value, grouping, series),
        VectorOp::Avg => aggregate_numbers(AggregateKind::Mean, PartialAggregate::value, grouping, series),
        VectorOp::Max => aggregate_numbers(AggregateKind::Max, PartialAggregate::value, grouping, series),
        VectorOp::Min => aggregate_numbers(AggregateKind::Min, PartialAggregate::value, grouping, series),
        VectorOp::Stddev => {
            let deviation = |aggregate: &PartialAggregate| aggregate.variance().sqrt();
            aggregate_numbers(AggregateKind::Moments, deviation, grouping, series)
        }
        VectorOp::Stdvar => {
            aggregate_numbers(AggregateKind::Moments, PartialAggregate::variance, grouping, series)
        }
        VectorOp::Count => {
            let count = |aggregate: &PartialAggregate| match aggregate {
                PartialAggregate::Mean { count, .. } => *count,
                _ => f64::NAN,
            };
            aggregate_numbers(AggregateKind::Mean, count, grouping, series)
        }
    }
}

/// Like [`aggregate`], for series that have a point for each step.
pub fn aggregate_points(
    op: VectorOp,
    k: usize,
    grouping: Option<&Grouping>,
    series: Vec<StepSeries>,
) -> Vec<StepSeries> {
    let encoded = Vec::from_iter(series.into_iter().map(PlateauSeries::encode));
    aggregate(op, k, grouping, &encoded).iter().map(PlateauSeries::decode).collect()
}

/// Labels of the group that a series with `labels` belongs to. Without grouping all series form one group without
/// labels.
pub fn group_labels(labels: LabelsRef<'_>, grouping: Option<&Grouping>) -> Labels {
    grouping.map_or_else(Labels::default, |grouping| labels.filtered(is_in_group_labels(grouping)))
}

/// Returns a predicate that tells whether a label, given as name and value, belongs in the group's labels under `grouping`.
fn is_in_group_labels(grouping: &Grouping) -> impl Fn(&[u8], &[u8]) -> bool {
    |name, value| {
        let is_listed = grouping.labels.iter().any(|listed| listed.as_bytes() == name);
        // Like Loki and Prometheus, `without` drops labels with an empty value, and `by` keeps them.
        let is_dropped = grouping.without && value.is_empty();
        is_listed != grouping.without && !is_dropped
    }
}

/// Finds the group of each series.
pub struct GroupIndex<'g> {
    grouping: Option<&'g Grouping>,
    hasher: foldhash::fast::RandomState,
    /// Hash table of each group's label hash and its index in `groups`.
    numbers: HashTable<(u64, usize)>,
    /// Label set of each group, in the order in which the groups were first seen.
    groups: Vec<Labels>,
    /// Reused, so that only the first series of a group allocates labels.
    key: Vec<u8>,
}

impl<'g> GroupIndex<'g> {
    /// Creates an index without groups.
    pub fn new(grouping: Option<&'g Grouping>) -> Self {
        let (hasher, numbers) = Default::default();
        Self { grouping, hasher, numbers, groups: Vec::new(), key: Vec::new() }
    }

    /// Position of the group that a series with `labels` belongs to. A new group has the next position.
    pub fn position(&mut self, labels: LabelsRef<'_>) -> usize {
        let Some(grouping) = self.grouping else {
            if self.groups.is_empty() {
                self.groups.push(Labels::default());
            }
            return 0;
        };
        self.key.clear();
        labels.write_filtered(is_in_group_labels(grouping), &mut self.key);
        let hash = self.hasher.hash_one(&self.key);
        let groups = &self.groups;
        let key = self.key.as_slice();
        let has_key = |group: usize| groups.get(group).is_some_and(|labels| labels.bytes() == key);
        if let Some((_, group)) = self.numbers.find(hash, |(other, group)| *other == hash && has_key(*group))
        {
            return *group;
        }
        let position = self.groups.len();
        self.numbers.insert_unique(hash, (hash, position), |(hash, _)| *hash);
        self.groups.push(group_labels(labels, Some(grouping)));
        position
    }

    pub fn into_labels(self) -> Vec<Labels> {
        self.groups
    }
}

/// Returns the labels of each group and the indexes of its series, in the order in which the groups first occur.
pub fn groups<V>(grouping: Option<&Grouping>, series: &[StepSeries<V>]) -> Vec<(Labels, Vec<usize>)> {
    let mut index = GroupIndex::new(grouping);
    let mut members: Vec<Vec<usize>> = Vec::new();
    for (at, one) in series.iter().enumerate() {
        let group = index.position(one.labels.as_ref());
        match members.get_mut(group) {
            Some(members) => members.push(at),
            None => members.push(vec![at]),
        }
    }
    index.into_labels().into_iter().zip(members).collect()
}

/// Aggregates each group to one series. At each step `update` adds every value of the group to a state, which is `None`
/// at first, and `finish` turns the state into the value of the group.
pub fn aggregate_groups<V, S, W>(
    grouping: Option<&Grouping>,
    series: &[StepSeries<V>],
    mut update: impl FnMut(&mut Option<S>, u32, &V),
    mut finish: impl FnMut(u32, S) -> Option<W>,
) -> Vec<StepSeries<W>> {
    // Reused for all groups. It covers only the steps between the first and the last point of a group.
    let mut states: Vec<Option<S>> = Vec::new();
    // A cancelled query may stop early, because its result is discarded.
    let groups = groups(grouping, series).into_iter().take_while(|_| !is_cancelled());
    let aggregated = groups.map(|(labels, members)| {
        let members: Vec<&StepSeries<V>> = members.iter().filter_map(|at| series.get(*at)).collect();
        let drops_name = members.iter().any(|one| one.drops_name);
        let first =
            members.iter().filter_map(|one| one.points.first()).map(|point| point.0).min().unwrap_or(0);
        let last = members.iter().filter_map(|one| one.points.last()).map(|point| point.0).max().unwrap_or(0);
        states.clear();
        states.resize_with((last - first) as usize + 1, || None);
        for (step, value) in members.iter().flat_map(|one| &one.points) {
            if let Some(state) = states.get_mut((step - first) as usize) {
                update(state, *step, value);
            }
        }
        let finished = states.iter_mut().zip(first..);
        let points = finished.filter_map(|(state, step)| Some((step, finish(step, state.take()?)?)));
        StepSeries { labels, points: points.collect(), drops_name }
    });
    aggregated.collect()
}

/// Folds the plateaus of each series into its group, so neither time nor memory grows with series times steps.
fn aggregate_numbers(
    kind: AggregateKind,
    value: impl Fn(&PartialAggregate) -> f64,
    grouping: Option<&Grouping>,
    series: &[PlateauSeries],
) -> Vec<PlateauSeries> {
    let ends = series.iter().filter_map(|one| one.points.last()).map(|(_, plateau)| plateau.end);
    let mut tree = StepTree::new(ends.max().unwrap_or(0));
    let groups = groups(grouping, series).into_iter().take_while(|_| !is_cancelled());
    let aggregated = groups.map(|(labels, members)| {
        for (first, plateau) in members.iter().flat_map(|at| &series[*at].points) {
            tree.add(*first..plateau.end, &kind.of_value(plateau.value));
        }
        let mut plateaus = Vec::new();
        tree.drain(&mut |steps, aggregate| push_plateau(&mut plateaus, steps, value(aggregate)));
        PlateauSeries::new(labels, plateaus)
    });
    aggregated.collect()
}

/// Compares numbers with `order`, except that NaN comes after all others.
pub fn nan_last(a: f64, b: f64, order: impl Fn(f64, f64) -> Ordering) -> Ordering {
    a.is_nan().cmp(&b.is_nan()).then_with(|| order(a, b))
}

/// Series with more points than this are sorted by their labels once, instead of being compared at every tie.
const UNSORTED_POINTS_MAX: usize = 4;

/// A value that competes for a place among the first `k`.
#[derive(Clone, Copy)]
struct Candidate<T> {
    value: T,
    /// Index of its series.
    series: usize,
}

/// The top-k candidates at one step.
struct Ranking<T> {
    candidates: Vec<Candidate<T>>,
    /// The lowest-ranked candidate that survived the last truncation. A new one must rank before it to be added.
    bound: Option<Candidate<T>>,
}

impl<T: Copy> Ranking<T> {
    /// Keeps the first `k` candidates. Of equal ones, those that were added first stay.
    fn cut(&mut self, k: usize, order: impl Fn(Candidate<T>, Candidate<T>) -> Ordering) {
        if self.candidates.len() > k {
            self.candidates.sort_by(|a, b| order(*a, *b));
            self.candidates.truncate(k);
            self.bound = self.candidates.last().copied();
        }
    }
}

/// Keeps the first `k` values of each group in `order`, separately at each step. `values` lists the points of
/// a series, and `keep` appends a selected point to that series' result. Ties are broken by labels, because
/// the order of `series` can differ from one batch of steps to the next.
fn select_first<'s, V, T: Copy, I: Iterator<Item = (u32, T)>>(
    k: impl Fn(u32) -> usize,
    grouping: Option<&Grouping>,
    series: &'s [StepSeries<V>],
    values: impl Fn(&'s StepSeries<V>) -> I,
    order: impl Fn(T, T) -> Ordering,
    keep: impl Fn(&mut Vec<(u32, V)>, u32, T),
) -> Vec<StepSeries<V>> {
    let mut kept = Vec::from_iter(series.iter().map(|_| Vec::new()));
    let mut rankings: Vec<Ranking<T>> = Vec::new();
    for (_, mut members) in groups(grouping, series) {
        let is_sorted = members.iter().any(|at| values(&series[*at]).nth(UNSORTED_POINTS_MAX).is_some());
        if is_sorted {
            members.sort_by_key(|at| &series[*at].labels);
        }
        let rank = |a: Candidate<T>, b: Candidate<T>| match order(a.value, b.value) {
            Ordering::Equal if !is_sorted => series[a.series].labels.cmp(&series[b.series].labels),
            by_value => by_value,
        };
        for at in members.into_iter().take_while(|_| !is_cancelled()) {
            values(&series[at]).for_each(|(step, value)| {
                if rankings.len() <= step as usize {
                    rankings
                        .resize_with(step as usize + 1, || Ranking { candidates: Vec::new(), bound: None });
                }
                let ranking = &mut rankings[step as usize];
                let candidate = Candidate { value, series: at };
                if ranking.bound.is_none_or(|bound| rank(candidate, bound).is_lt()) {
                    ranking.candidates.push(candidate);
                    // Sorting only once `2 * k` candidates have accumulated spreads its cost over many
                    // values.
                    if ranking.candidates.len() / 2 >= k(step) {
                        ranking.cut(k(step), rank);
                    }
                }
            });
        }
        for (step, ranking) in (0..).zip(&mut rankings).filter(|(_, ranking)| !ranking.candidates.is_empty())
        {
            ranking.cut(k(step), rank);
            ranking.bound = None;
            ranking.candidates.drain(..).for_each(|one| keep(&mut kept[one.series], step, one.value));
        }
    }
    let selected = series.iter().zip(kept).filter(|(_, points)| !points.is_empty());
    selected
        .map(|(one, points)| StepSeries { labels: one.labels.clone(), points, drops_name: one.drops_name })
        .collect()
}

/// Keeps the first `k` values of each group in `order`, separately at each step. Labels decide between equal values.
pub fn top_k<V: Clone>(
    k: impl Fn(u32) -> usize,
    grouping: Option<&Grouping>,
    series: &[StepSeries<V>],
    order: impl Fn(&V, &V) -> Ordering,
) -> Vec<StepSeries<V>> {
    let keep = |points: &mut Vec<_>, step, value: &V| points.push((step, value.clone()));
    select_first(
        k,
        grouping,
        series,
        |one| one.points.iter().map(|(step, value)| (*step, value)),
        order,
        keep,
    )
}

fn top_k_plateaus(
    k: usize,
    grouping: Option<&Grouping>,
    series: &[PlateauSeries],
    order: impl Fn(f64, f64) -> Ordering,
) -> Vec<PlateauSeries> {
    let keep = |plateaus: &mut Vec<_>, step, value| push_plateau(plateaus, step..step + 1, value);
    select_first(|_| k, grouping, series, PlateauSeries::steps, |a, b| nan_last(a, b, &order), keep)
}

/// Bytes that [`aggregate`] needs for `step_count` steps, besides its operand and its result.
pub fn working_bytes(k: usize, series: &[PlateauSeries], step_count: u32) -> u64 {
    let ranked = k.saturating_mul(2 * size_of::<(f64, usize)>()).saturating_mul(step_count as usize) as u64;
    let all = if k == 0 { 0 } else { series.iter().map(PlateauSeries::decoded_bytes).sum() };
    ranked.min(all) + size_of_val(series) as u64
}

/// Sorts series by their value at the first step. Only instant queries, which have a single step, can be sorted.
fn sort(mut series: Vec<PlateauSeries>, order: impl Fn(f64, f64) -> Ordering) -> Vec<PlateauSeries> {
    let value = |one: &PlateauSeries| one.points.first().map_or(f64::NAN, |point| point.1.value);
    series.sort_by(|a, b| nan_last(value(a), value(b), &order).then_with(|| a.labels.cmp(&b.labels)));
    series
}

#[cfg(test)]
mod tests;
