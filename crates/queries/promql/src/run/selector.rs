//! Selectors, range selectors and subqueries: the leaves of the syntax tree, which return stored samples.

use super::MetricSeries;
use super::evaluator::{Evaluator, Series, SeriesSink, drop_names};
use super::fetched_series::FetchedSeries;
use super::sample::histogram::Histogram;
use super::sample::range::MovingWindows;
use super::sample::{Samples, Value, Window, range};
use super::sample_counts::SampleCounts;
use crate::plan::{extension_ns, positive_duration_ns, selector_time_ns};
use base::pool::check_cancelled;
use base::{Error, Result};
use model::Labels;
use promql_syntax::ast::{Call, Expr, ExtendedRange, Modifiers, Selector, ValueType};
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use query_shared::eval::window::Steps;

/// Labels of a series, and its newest sample at each step: step, Unix nanoseconds of the sample, value.
pub(super) type NewestSamples = (Labels, Vec<(u32, i64, Value)>);

/// Range vector at all steps: series whose samples are seen through one window for each step.
pub(super) struct RangeVector<'a> {
    pub series: &'a [FetchedSeries],
    pub range_ns: i64,
    /// Modifier `anchored` or `smoothed`. Windows then contain the samples next to them, too.
    pub extended_range: Option<ExtendedRange>,
    /// Nanoseconds before and after each window that are read, too; see [`extension_ns`].
    extension_ns: (i64, i64),
    /// Last nanosecond of the window of each step.
    pub ends_ns: Vec<i64>,
}

impl RangeVector<'_> {
    /// Returns the non-empty windows for a series with `samples`, each with its step. `is_counter` has the
    /// same meaning as in [`Samples::moving_window`].
    pub fn windows<'s>(
        &'s self,
        samples: &'s Samples,
        is_counter: bool,
    ) -> impl Iterator<Item = (u32, Window<'s>)> {
        let mut moving = samples.moving_window(self.range_ns, &self.ends_ns, is_counter);
        let windows = (0u32..).zip(&self.ends_ns);
        let windows = windows.filter_map(move |(step, end_ns)| {
            let window = match self.extended_range {
                None => moving.next()?,
                Some(_) => {
                    let before_ns = end_ns.saturating_sub(self.range_ns);
                    samples.extended_window(before_ns, *end_ns, self.extension_ns)
                }
            };
            Some((step, window))
        });
        windows.filter(|(_, window)| !window.is_empty())
    }

    /// Adds the samples that pruning has omitted from each window of a series to `counts`.
    pub fn count_omitted(&self, samples: &Samples, counts: &mut SampleCounts) {
        let mut before_ns = i64::MIN;
        for (step, window) in self.windows(samples, false) {
            counts.add_omitted(step, &window, before_ns);
            before_ns = window.end_ns;
        }
    }

    /// Returns the fast float windows for `samples`, or `None` if there are histograms or the range needs samples outside its windows.
    pub fn float_windows<'s>(&'s self, samples: &'s Samples) -> Option<MovingWindows<'s>> {
        let is_plain = self.extended_range.is_none() && samples.histograms.is_empty();
        let floats = samples.floats.as_slice();
        is_plain.then_some(MovingWindows { samples: floats, range_ns: self.range_ns, ends_ns: &self.ends_ns })
    }
}

/// Argument of `call` that is a range vector.
pub(super) fn range_argument(call: &Call) -> Result<&Expr> {
    let range = call.args.iter().find(|arg| arg.value_type() == ValueType::Matrix);
    range.ok_or_else(|| Error::bug("the function has no range vector"))
}

impl Evaluator<'_> {
    /// Time that a selector with `modifiers` reads at each step.
    fn selector_times(&self, modifiers: &Modifiers, steps: &Steps) -> Result<Vec<i64>> {
        let time_at_zero = selector_time_ns(modifiers, self.query, 0)?;
        let is_fixed = modifiers.at.is_some();
        let time =
            |step| if is_fixed { time_at_zero } else { steps.ts_ns(step).saturating_add(time_at_zero) };
        Ok((0..steps.count()).map(time).collect())
    }

    /// The series that an instant selector reads at `times_ns`.
    fn series_at(&self, selector: &Selector, times_ns: &[i64]) -> Result<&[FetchedSeries]> {
        let (Some(first), Some(last)) = (times_ns.first(), times_ns.last()) else { return Ok(&[]) };
        self.data.series(&selector.matchers, first.saturating_sub(self.query.lookback_ns), *last)
    }

    /// The series that an instant selector or a function of a range reads.
    pub fn stored_series(&self, expr: &Expr, steps: &Steps) -> Result<&[FetchedSeries]> {
        match expr {
            Expr::Selector(selector) => {
                self.series_at(selector, &self.selector_times(&selector.modifiers, steps)?)
            }
            Expr::Call(call) => Ok(self.range_vector(range_argument(call)?, steps)?.series),
            _ => Err(Error::bug("the expression has no stored series")),
        }
    }

    /// Evaluates an instant selector: the value of each series at each step.
    pub fn selector(&self, selector: &Selector, steps: &Steps) -> Result<Vec<Series>> {
        if selector.extended_range == Some(ExtendedRange::Smoothed)
            || self.data.has_histograms(&selector.matchers)
        {
            let newest = self.newest_samples(selector, steps)?;
            let series = newest.into_iter().map(|(labels, points)| {
                let points = points.into_iter().map(|(step, _, value)| (step, value));
                StepSeries::new(labels, points.collect())
            });
            return Ok(series.collect());
        }
        let mut result = Vec::new();
        self.each_newest_float(selector, steps, &mut |labels, points, _| {
            self.reserve(points.len())?;
            let mut own_points = Vec::with_capacity(points.len());
            own_points.append(points);
            result.push(StepSeries::new(labels.clone(), own_points));
            Ok(())
        })?;
        Ok(result)
    }

    /// Evaluates an instant selector whose series have no histograms, and passes each series that has points to `sink`.
    pub fn each_newest_float(
        &self,
        selector: &Selector,
        steps: &Steps,
        sink: &mut SeriesSink<'_>,
    ) -> Result<()> {
        let range_ns = self.query.lookback_ns;
        let ends_ns = self.selector_times(&selector.modifiers, steps)?;
        let mut points = Vec::new();
        for one in self.own_series(self.series_at(selector, &ends_ns)?) {
            check_cancelled()?;
            points.clear();
            let samples = one.samples();
            let windows = MovingWindows { samples: &samples.floats, range_ns, ends_ns: &ends_ns };
            windows.newest(|step, _, value| points.push((step, Value::Float(value))));
            if points.is_empty() {
                continue;
            }
            self.count_samples(|counts| points.iter().for_each(|(step, _)| counts.add(*step, 1, 1)));
            sink(&one.labels, &mut points, false)?;
        }
        Ok(())
    }

    /// Finds the newest sample of each series at each step, not older than the lookback.
    pub fn newest_samples(&self, selector: &Selector, steps: &Steps) -> Result<Vec<NewestSamples>> {
        if selector.extended_range == Some(ExtendedRange::Smoothed) {
            return self.smoothed_samples(selector, steps);
        }
        let lookback_ns = self.query.lookback_ns;
        let times = self.selector_times(&selector.modifiers, steps)?;
        let series = self.series_at(selector, &times)?;
        let mut newest = Vec::with_capacity(series.len());
        for one in series {
            check_cancelled()?;
            let stored = one.samples();
            let windows = stored.moving_window(lookback_ns, &times, false);
            let samples = (0u32..).zip(windows).filter_map(|(step, window)| {
                let (ts_ns, value) = window.newest()?;
                Some((step, ts_ns, self.as_stored(value)))
            });
            let samples: Vec<_> = samples.collect();
            self.reserve(samples.len())?;
            self.count_samples(|counts| {
                for (step, _, value) in &samples {
                    let count = value.histogram().map_or(1, Histogram::sample_count);
                    counts.add(*step, count, count);
                }
            });
            if !samples.is_empty() {
                newest.push((one.labels.clone(), samples));
            }
        }
        Ok(newest)
    }

    /// Value of a selector, see [`Histogram::as_stored`].
    fn as_stored(&self, value: Value) -> Value {
        match value {
            Value::Histogram(histogram) => Value::Histogram(histogram.as_stored(self.sees_resets.get())),
            float => float,
        }
    }

    /// Interpolates each series at each step between the samples next to it, for the modifier `smoothed`.
    fn smoothed_samples(&self, selector: &Selector, steps: &Steps) -> Result<Vec<NewestSamples>> {
        let extension_ns = extension_ns(selector, self.query);
        let times = self.selector_times(&selector.modifiers, steps)?;
        let (Some(first), Some(last)) = (times.first(), times.last()) else { return Ok(Vec::new()) };
        let before_ns = first.saturating_sub(extension_ns.0);
        let end_ns = last.saturating_add(extension_ns.1);
        let mut smoothed = Vec::new();
        for one in self.data.series(&selector.matchers, before_ns, end_ns)? {
            check_cancelled()?;
            let mut annotate = |annotation| {
                self.annotate(|annotations, text| {
                    annotations.add(text, selector.span, one.labels.get(METRIC_NAME), annotation);
                });
            };
            let samples = one.samples_without_markers();
            let samples = (0u32..).zip(&times).filter_map(|(step, ts_ns)| {
                let before_ns = ts_ns.saturating_sub(extension_ns.0);
                let end_ns = ts_ns.saturating_add(extension_ns.1);
                if !range::check_single_kind(samples.window(before_ns, end_ns), &mut annotate) {
                    return None;
                }
                let neighbours = samples.neighbours(*ts_ns, extension_ns);
                Some((step, *ts_ns, range::smoothed_value(neighbours, &mut annotate)?))
            });
            let samples: Vec<_> = samples.collect();
            self.reserve(samples.len())?;
            if !samples.is_empty() {
                smoothed.push((one.labels.clone(), samples));
            }
        }
        Ok(smoothed)
    }

    /// Evaluates a range selector or a subquery.
    pub fn range_vector(&self, expr: &Expr, steps: &Steps) -> Result<RangeVector<'_>> {
        match expr {
            Expr::Paren(paren) => self.range_vector(&paren.expr, steps),
            Expr::Range(range) => {
                let selector = &range.selector;
                let mut vector = RangeVector {
                    series: &[],
                    range_ns: positive_duration_ns(&range.range, self.query)?,
                    extended_range: selector.extended_range,
                    extension_ns: extension_ns(selector, self.query),
                    ends_ns: self.selector_times(&selector.modifiers, steps)?,
                };
                let (Some(first), Some(last)) = (vector.ends_ns.first(), vector.ends_ns.last()) else {
                    return Ok(vector);
                };
                let before_ns = first.saturating_sub(vector.range_ns).saturating_sub(vector.extension_ns.0);
                let end_ns = last.saturating_add(vector.extension_ns.1);
                vector.series = self.data.series(&selector.matchers, before_ns, end_ns)?;
                Ok(vector)
            }
            Expr::Subquery(subquery) => Ok(RangeVector {
                series: if steps.count() == 0 { &[] } else { self.data.subquery(subquery)? },
                range_ns: positive_duration_ns(&subquery.range, self.query)?,
                extended_range: None,
                extension_ns: (0, 0),
                ends_ns: self.selector_times(&subquery.modifiers, steps)?,
            }),
            _ => Err(Error::bug("the expression is not a range vector")),
        }
    }

    /// Evaluates a query that consists only of a range selector or a subquery. Its result is the samples themselves.
    pub fn matrix(&self, expr: &Expr, steps: &Steps) -> Result<Vec<MetricSeries>> {
        let vector = self.range_vector(expr, steps)?;
        let mut matrix = Vec::with_capacity(vector.series.len());
        for series in vector.series {
            let samples = series.samples_without_markers();
            for (_, window) in vector.windows(&samples, false).take(1) {
                let points = match vector.extended_range {
                    None => {
                        let samples = window.samples().into_iter();
                        Some(samples.map(|(ts_ns, value)| (ts_ns, self.as_stored(value))).collect())
                    }
                    Some(modifier) => {
                        let is_smoothed = modifier == ExtendedRange::Smoothed;
                        range::samples_with_ends(window, is_smoothed, &mut |_| {})
                    }
                };
                let Some(points): Option<Vec<_>> = points else { continue };
                self.reserve_bytes(size_of_val(points.as_slice()) as u64)?;
                // A dummy series lets `drop_names` remove the metric name where that is due.
                let one = StepSeries {
                    labels: series.labels.clone(),
                    points: vec![(0, Value::Float(0.0))],
                    drops_name: series.drops_name,
                };
                let labels = drop_names(vec![one])?.remove(0).labels;
                matrix.push(MetricSeries { labels, points });
            }
        }
        Ok(matrix)
    }
}
