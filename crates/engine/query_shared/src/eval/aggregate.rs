//! Aggregation over the series of a vector, such as `sum by (app)`: at each step, separately for each group.

use super::partial_aggregate::{AggregateKind, PartialAggregate};
use super::series::StepSeries;
use crate::operators::{Grouping, VectorOp};
use base::pool::is_cancelled;
use hashbrown::HashTable;
use model::{Labels, LabelsRef};
use std::cmp::Ordering;
use std::hash::BuildHasher as _;

/// Evaluates `op by (…) (series)`. `k` is the parameter of `topk`, `bottomk` and `approx_topk`.
pub fn aggregate(
    op: VectorOp,
    k: usize,
    grouping: Option<&Grouping>,
    series: Vec<StepSeries>,
) -> Vec<StepSeries> {
    match op {
        VectorOp::Sort => sort(series, |a, b| a.total_cmp(&b)),
        VectorOp::SortDesc => sort(series, |a, b| b.total_cmp(&a)),
        // `approx_topk` is exact here: all series are in memory, so a sketch would save nothing.
        VectorOp::Topk | VectorOp::ApproxTopk => {
            top_k(|_| k, grouping, series, |a, b| nan_last(*a, *b, |a, b| b.total_cmp(&a)))
        }
        VectorOp::Bottomk => top_k(|_| k, grouping, series, |a, b| nan_last(*a, *b, |a, b| a.total_cmp(&b))),
        VectorOp::Sum => aggregate_numbers(AggregateKind::Sum, PartialAggregate::value, grouping, &series),
        VectorOp::Avg => aggregate_numbers(AggregateKind::Mean, PartialAggregate::value, grouping, &series),
        VectorOp::Max => aggregate_numbers(AggregateKind::Max, PartialAggregate::value, grouping, &series),
        VectorOp::Min => aggregate_numbers(AggregateKind::Min, PartialAggregate::value, grouping, &series),
        VectorOp::Stddev => {
            let deviation = |aggregate: &PartialAggregate| aggregate.variance().sqrt();
            aggregate_numbers(AggregateKind::Moments, deviation, grouping, &series)
        }
        VectorOp::Stdvar => {
            aggregate_numbers(AggregateKind::Moments, PartialAggregate::variance, grouping, &series)
        }
        VectorOp::Count => {
            let count = |aggregate: &PartialAggregate| match aggregate {
                PartialAggregate::Mean { count, .. } => *count,
                _ => f64::NAN,
            };
            aggregate_numbers(AggregateKind::Mean, count, grouping, &series)
        }
    }
}

/// Labels of the group that a series with `labels` belongs to. Without grouping all series form one group without
/// labels.
pub fn group_labels(labels: LabelsRef<'_>, grouping: Option<&Grouping>) -> Labels {
    grouping.map_or_else(Labels::default, |grouping| labels.filtered(is_in_group_labels(grouping)))
}

/// Returns whether a label with a name and a value is one of those by which `grouping` groups.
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
    /// Hashes of labels, with the position of their group.
    numbers: HashTable<(u64, usize)>,
    /// Labels of each group, in the order of the first series of each.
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
        let (groups, key) = (&self.groups, self.key.as_slice());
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

/// Labels of each group and the positions of its series, in the order of the first series of each group.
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

fn aggregate_numbers(
    kind: AggregateKind,
    value: impl Fn(&PartialAggregate) -> f64,
    grouping: Option<&Grouping>,
    series: &[StepSeries],
) -> Vec<StepSeries> {
    let update = |state: &mut Option<PartialAggregate>, _: u32, number: &f64| {
        let sample = kind.of_sample(0, *number);
        match state {
            Some(aggregate) => aggregate.merge(&sample),
            None => *state = Some(sample),
        }
    };
    aggregate_groups(grouping, series, update, |_, aggregate| Some(value(&aggregate)))
}

/// Compares numbers with `order`, except that NaN comes after all others.
pub fn nan_last(a: f64, b: f64, order: impl Fn(f64, f64) -> Ordering) -> Ordering {
    a.is_nan().cmp(&b.is_nan()).then_with(|| order(a, b))
}

/// Largest `k` for which the first values of a step are kept in a sorted list, which takes less time than sorting all.
const SMALL_K: usize = 64;

/// Keeps the first `k` values of the series `members` in `order`, separately at each step.
fn select_few<V>(
    k: &impl Fn(u32) -> usize,
    members: &[usize],
    series: &mut [StepSeries<V>],
    order: &impl Fn(&V, &V) -> Ordering,
) {
    // The first values of each step, with the positions of their series.
    let mut selected: Vec<Vec<(V, usize)>> = Vec::new();
    for at in members {
        let Some(one) = series.get_mut(*at) else { continue };
        for (step, value) in one.points.drain(..) {
            if selected.len() <= step as usize {
                selected.resize_with(step as usize + 1, Vec::new);
            }
            let Some(first) = selected.get_mut(step as usize) else { continue };
            let k = k(step);
            if first.len() < k || first.last().is_some_and(|last| order(&value, &last.0).is_lt()) {
                // A new value goes behind equal values, because these belong to earlier series.
                let place = first.partition_point(|other| order(&other.0, &value).is_le());
                first.insert(place, (value, *at));
                first.truncate(k);
            }
        }
    }
    for (step, first) in (0u32..).zip(selected) {
        for (value, at) in first {
            if let Some(one) = series.get_mut(at) {
                one.points.push((step, value));
            }
        }
    }
}

/// Keeps the first `k` values of each group in `order`, separately at each step. Of equal values those of earlier
/// series come first.
pub fn top_k<V>(
    k: impl Fn(u32) -> usize,
    grouping: Option<&Grouping>,
    mut series: Vec<StepSeries<V>>,
    order: impl Fn(&V, &V) -> Ordering,
) -> Vec<StepSeries<V>> {
    for (_, members) in groups(grouping, &series) {
        let steps = || members.iter().filter_map(|at| series.get(*at)).flat_map(|one| &one.points);
        if steps().all(|(step, _)| k(*step) <= SMALL_K) {
            select_few(&k, &members, &mut series, &order);
            continue;
        }
        let mut points: Vec<(u32, V, usize)> = Vec::new();
        for at in members {
            if let Some(one) = series.get_mut(at) {
                points.extend(one.points.drain(..).map(|(step, value)| (step, value, at)));
            }
        }
        points.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| order(&a.1, &b.1)).then(a.2.cmp(&b.2)));
        let (mut step, mut rank) = (u32::MAX, 0);
        for (at_step, value, at) in points {
            rank = if at_step == step { rank + 1 } else { 1 };
            step = at_step;
            if rank <= k(step)
                && let Some(one) = series.get_mut(at)
            {
                one.points.push((at_step, value));
            }
        }
    }
    series.retain(|one| !one.points.is_empty());
    series
}

/// Sorts series by their value at the first step. Only instant queries, which have a single step, can be sorted.
fn sort(mut series: Vec<StepSeries>, order: impl Fn(f64, f64) -> Ordering) -> Vec<StepSeries> {
    let value = |one: &StepSeries| one.points.first().map_or(f64::NAN, |point| point.1);
    series.sort_by(|a, b| nan_last(value(a), value(b), &order).then_with(|| a.labels.cmp(&b.labels)));
    series
}

#[cfg(test)]
mod tests;
