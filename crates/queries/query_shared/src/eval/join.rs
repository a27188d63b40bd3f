//! Vector matching: joins the series of two vectors by labels, for the binary operators of LogQL and PromQL.
//! Each language defines how an operator combines two values.
//!
//! A series' *signature* is the part of its labels that must match: under `on (app)`, that of `{app="a",
//! pod="1"}` is `{app="a"}`. `Join::join_with_fill` indexes the "one" side by signature, looks up each series
//! of the "many" side, and combines their values at the steps that both have. The "many" side is the left
//! one, except with `group_right`. The set operators use `retain` instead.

use super::series::{METRIC_NAME, StepSeries, is_metric_label};
use crate::operators::GroupSide;
use base::pool::is_cancelled;
use hashbrown::HashMap;
use model::{Labels, LabelsBuilder};

/// Labels that must be equal for two series to match: `on (…)` or `ignoring (…)`.
#[derive(Clone, Copy, Debug)]
pub struct MatchingLabels<'a> {
    /// True for `on(labels)`, false for `ignoring(labels)`.
    pub on: bool,
    /// Label names.
    pub labels: &'a [String],
    /// Treatment of the labels that describe the metric.
    pub metric_labels: MetricLabelsRule,
}

/// Treatment of the [`METRIC_LABELS`](super::series::METRIC_LABELS) by an operator. As in Prometheus, series of different types or units do not match,
/// unless the query ignores these labels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricLabelsRule {
    /// Matches and keeps them like any other label.
    Ordinary,
    /// Ignores the name for matching, unless `on` lists it. Results keep all of them.
    Keep,
    /// Ignores the name for matching, unless `on` lists it. Results lose all of them.
    Drop,
}

/// Reason why two vectors cannot be joined.
#[derive(Clone, Debug, PartialEq)]
pub enum MatchError {
    /// Two series of the "one" side have the same matching labels and a value at the same step.
    DuplicateSeries {
        /// Whether the "one" side is the right side.
        right: bool,
        /// The matching labels that both series share.
        group: Labels,
        /// The full label set of each series.
        series: Box<[Labels; 2]>,
    },
    /// Several series match one series of the other side, without `group_left` or `group_right`.
    ImplicitManyToOne,
    /// Several results of a grouped match have the same labels.
    DuplicateResult,
}

impl MatchingLabels<'_> {
    /// Returns the part of `labels` that must be equal on both sides.
    pub fn signature(&self, labels: &Labels) -> Labels {
        let ignores_name = self.metric_labels != MetricLabelsRule::Ordinary && !self.on;
        if !self.on && self.labels.is_empty() && !ignores_name {
            return labels.clone();
        }
        labels.as_ref().filtered(|name, _| {
            let is_ignored = ignores_name && name == METRIC_NAME.as_bytes();
            self.lists(name) == self.on && !is_ignored
        })
    }

    fn lists(&self, name: &[u8]) -> bool {
        self.labels.iter().any(|listed| listed.as_bytes() == name)
    }

    /// Returns the labels of the result of a one-to-one match.
    fn result_labels(&self, labels: &Labels) -> Labels {
        labels.as_ref().filtered(|name, _| {
            let is_dropped = self.metric_labels == MetricLabelsRule::Drop && is_metric_label(name);
            self.lists(name) == self.on && !is_dropped
        })
    }
}

/// Filters the points of `series` by whether `others` has a matching series at the same step. With
/// `keeps_matches`, the points that have a match are kept (`and`). Otherwise those without one are kept
/// (`unless`, and the right side of `or`).
pub fn retain<V, W>(
    matching: MatchingLabels<'_>,
    series: &mut Vec<StepSeries<V>>,
    others: &[StepSeries<W>],
    keeps_matches: bool,
) {
    let steps_by_signature = steps_by_signature(matching, others);
    for one in series.iter_mut() {
        let steps = steps_by_signature.get(&matching.signature(&one.labels));
        one.points.retain(|(step, _)| steps.is_some_and(|steps| steps.contains(*step)) == keeps_matches);
    }
    series.retain(|one| !one.points.is_empty());
}

/// Steps at which any of `series` has a value.
fn steps_of<V>(series: &[StepSeries<V>]) -> StepSet {
    series.iter().flat_map(|one| &one.points).map(|point| point.0).collect()
}

/// Maps each signature to the steps at which any series with that signature has a value.
fn steps_by_signature<V>(matching: MatchingLabels<'_>, series: &[StepSeries<V>]) -> HashMap<Labels, StepSet> {
    let mut steps: HashMap<Labels, StepSet> = HashMap::new();
    for one in series {
        let signature = matching.signature(&one.labels);
        steps.entry(signature).or_default().extend(one.points.iter().map(|point| point.0));
    }
    steps
}

/// Bitmap of steps.
#[derive(Clone, Debug, Default)]
struct StepSet(Vec<u64>);

impl StepSet {
    /// Adds `step` and returns whether it was new.
    #[inline]
    fn insert(&mut self, step: u32) -> bool {
        let word = (step / 64) as usize;
        let bit = 1u64 << (step % 64);
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        let is_new = self.0[word] & bit == 0;
        self.0[word] |= bit;
        is_new
    }

    fn extend(&mut self, steps: impl Iterator<Item = u32>) {
        steps.for_each(|step| {
            self.insert(step);
        });
    }

    #[inline]
    fn contains(&self, step: u32) -> bool {
        self.0.get((step / 64) as usize).is_some_and(|word| word & 1 << (step % 64) != 0)
    }
}

impl FromIterator<u32> for StepSet {
    fn from_iter<T: IntoIterator<Item = u32>>(steps: T) -> Self {
        let mut set = Self::default();
        set.extend(steps.into_iter());
        set
    }
}

/// Join of two vectors for an operator between values.
#[derive(Clone, Copy, Debug)]
pub struct Join<'a> {
    /// Labels by which series match.
    pub matching: MatchingLabels<'a>,
    /// The "many" side and the labels that its results take from the "one" side. `None` for one-to-one matches.
    pub group: Option<(GroupSide, &'a [String])>,
}

/// Values that replace missing series (`fill_left`, `fill_right`).
#[derive(Clone, Debug)]
pub struct FillValues<V> {
    /// Used when a series of the right side has no match on the left; with `group_right` the other way round.
    pub left: Option<V>,
    /// Used when a series of the left side has no match on the right; with `group_right` the other way round.
    pub right: Option<V>,
}

/// Results of a join while it runs.
struct JoinBuilder<'j, V, F> {
    join: &'j Join<'j>,
    /// Whether the "many" side is the right side.
    is_swapped: bool,
    combine: F,
    /// Steps that have already been matched. The key is the signature and, for grouped matches, the labels of
    /// the result.
    matched_steps: HashMap<(Labels, Option<Labels>), StepSet>,
    results: Vec<StepSeries<V>>,
}

impl Join<'_> {
    /// Calls `combine` with the left and the right value of matching series at each step that both have. Results are in
    /// the order of the series of the "many" side.
    ///
    /// # Errors
    /// [`MatchError`] if matches are not unique.
    pub fn join<V: Clone>(
        &self,
        left: &[StepSeries<V>],
        right: &[StepSeries<V>],
        combine: impl FnMut(&V, &V) -> Option<V>,
    ) -> Result<Vec<StepSeries<V>>, MatchError> {
        self.join_with_fill(left, right, FillValues { left: None, right: None }, combine)
    }

    /// Joins as [`Join::join`], with values in place of missing series. Several results may then have the same labels,
    /// at different steps.
    ///
    /// # Errors
    /// [`MatchError`] if matches are not unique.
    pub fn join_with_fill<V: Clone>(
        &self,
        left: &[StepSeries<V>],
        right: &[StepSeries<V>],
        fill: FillValues<V>,
        combine: impl FnMut(&V, &V) -> Option<V>,
    ) -> Result<Vec<StepSeries<V>>, MatchError> {
        let is_swapped = matches!(self.group, Some((GroupSide::Right, _)));
        let (many, one) = if is_swapped { (right, left) } else { (left, right) };
        // Prometheus uses `fill_left` for the "many" side, even if that side is the right operand.
        let fill_many = fill.left;
        let fill_one = fill.right;
        // Nothing can match at a step where one side is empty, so duplicate series are not an error there.
        let matching_steps = (fill_many.is_none() && fill_one.is_none()).then(|| steps_of(many));
        let one_by_signature = self.index_one_side(one, !is_swapped, matching_steps.as_ref())?;
        let mut builder = JoinBuilder {
            join: self,
            is_swapped,
            combine,
            matched_steps: HashMap::new(),
            results: Vec::new(),
        };
        // A cancelled query may stop early, because its result is discarded.
        for series in many.iter().take_while(|_| !is_cancelled()) {
            let signature = self.matching.signature(&series.labels);
            let others = one_by_signature.get(&signature).into_iter().flatten().filter_map(|at| one.get(*at));
            for other in others.clone().filter(|other| spans_overlap(&series.points, &other.points)) {
                let pairs = common_steps(&series.points, &other.points);
                let origin = (&series.labels, &other.labels, series.drops_name);
                builder.add(&signature, origin, pairs)?;
            }
            if let Some(fill) = &fill_one {
                let present: StepSet = others.flat_map(|other| &other.points).map(|point| point.0).collect();
                let missing = series.points.iter().filter(|point| !present.contains(point.0));
                let origin = (&series.labels, &signature, series.drops_name);
                builder.add(&signature, origin, missing.map(|(step, value)| (*step, value, fill)))?;
            }
        }
        if let Some(fill) = &fill_many {
            let present = steps_by_signature(self.matching, many);
            for other in one {
                let signature = self.matching.signature(&other.labels);
                let steps = present.get(&signature);
                let missing = other.points.iter();
                let missing = missing.filter(|point| !steps.is_some_and(|steps| steps.contains(point.0)));
                let origin = (&signature, &other.labels, other.drops_name);
                builder.add(&signature, origin, missing.map(|(step, value)| (*step, fill, value)))?;
            }
        }
        Ok(builder.results)
    }

    /// Indexes the series of the "one" side by signature. Only one series per signature may have a value at each of `steps`, or at any step
    /// if `steps` is `None`.
    fn index_one_side<V>(
        &self,
        series: &[StepSeries<V>],
        right: bool,
        steps: Option<&StepSet>,
    ) -> Result<HashMap<Labels, Vec<usize>>, MatchError> {
        let mut positions: HashMap<Labels, Vec<usize>> = HashMap::new();
        for (at, one) in series.iter().enumerate() {
            positions.entry(self.matching.signature(&one.labels)).or_default().push(at);
        }
        for (group, members) in positions.iter().filter(|(_, members)| members.len() > 1) {
            let mut known: HashMap<u32, usize> = HashMap::new();
            for at in members {
                let points = series.get(*at).into_iter().flat_map(|one| &one.points);
                for (step, _) in points.filter(|(step, _)| steps.is_none_or(|steps| steps.contains(*step))) {
                    if let Some(first) = known.insert(*step, *at) {
                        let labels = |at: usize| series.get(at).map(|one| one.labels.clone());
                        let mut series = [labels(*at), labels(first)].map(Option::unwrap_or_default);
                        series.sort_unstable();
                        let group = group.clone();
                        return Err(MatchError::DuplicateSeries { right, group, series: Box::new(series) });
                    }
                }
            }
        }
        Ok(positions)
    }

    /// Returns the labels of a result. A grouped match keeps the labels of `many`, and copies the included
    /// labels from `one`.
    fn result_labels(&self, many: &Labels, one: &Labels) -> Labels {
        let Some((_, included)) = self.group else { return self.matching.result_labels(many) };
        let drops_metric = self.matching.metric_labels == MetricLabelsRule::Drop;
        let kept = many.as_ref().filtered(|name, _| !drops_metric || !is_metric_label(name));
        if included.is_empty() {
            return kept;
        }
        let mut builder = LabelsBuilder::from(kept.as_ref());
        for name in included {
            match one.get(name).filter(|value| !value.is_empty()) {
                Some(value) => builder.set(name, value),
                None => builder.remove(name),
            };
        }
        builder.build()
    }
}

impl<V: Clone, F: FnMut(&V, &V) -> Option<V>> JoinBuilder<'_, V, F> {
    /// Adds the results of one pair of series, whose labels are `many` and `one`. Each item of `pairs` is a
    /// step, the value of the "many" side and the value of the "one" side.
    fn add<'a>(
        &mut self,
        signature: &Labels,
        (many, one, drops_name): (&Labels, &Labels, bool),
        pairs: impl Iterator<Item = (u32, &'a V, &'a V)>,
    ) -> Result<(), MatchError>
    where
        V: 'a,
    {
        let labels = self.join.result_labels(many, one);
        let key = (signature.clone(), self.join.group.map(|_| labels.clone()));
        let matched_steps = self.matched_steps.entry(key).or_default();
        let mut points = Vec::new();
        for (step, value, other) in pairs {
            let (left, right) = if self.is_swapped { (other, value) } else { (value, other) };
            let result = (self.combine)(left, right);
            // Matches must be unique even if the operator filters them out. Otherwise a comparison would fail or not
            // depending on the values.
            if !matched_steps.insert(step) {
                return Err(match self.join.group {
                    None => MatchError::ImplicitManyToOne,
                    Some(_) => MatchError::DuplicateResult,
                });
            }
            points.extend(result.map(|value| (step, value)));
        }
        if !points.is_empty() {
            self.results.push(StepSeries { labels, points, drops_name });
        }
        Ok(())
    }
}

/// Whether the step ranges of two series overlap. This is a cheap early test: with pod churn, most series
/// with equal signatures never coexist.
fn spans_overlap<V>(a: &[(u32, V)], b: &[(u32, V)]) -> bool {
    match (a, b) {
        ([a_first, ..], [b_first, ..]) => a_first.0 <= b[b.len() - 1].0 && b_first.0 <= a[a.len() - 1].0,
        _ => false,
    }
}

/// The points between the first and the last step of `other`.
fn within_span<'a, V>(points: &'a [(u32, V)], other: &[(u32, V)]) -> &'a [(u32, V)] {
    let Some((first, last)) = other.first().zip(other.last()) else { return &[] };
    let points = &points[points.partition_point(|point| point.0 < first.0)..];
    &points[..points.partition_point(|point| point.0 <= last.0)]
}

/// Steps at which both series have a value, with both values.
fn common_steps<'a, V>(a: &'a [(u32, V)], b: &'a [(u32, V)]) -> impl Iterator<Item = (u32, &'a V, &'a V)> {
    let mut others = within_span(b, a).iter().peekable();
    within_span(a, b).iter().filter_map(move |(step, value)| {
        while others.next_if(|other| other.0 < *step).is_some() {}
        others.peek().filter(|other| other.0 == *step).map(|other| (*step, value, &other.1))
    })
}

#[cfg(test)]
mod tests;
