//! Functions of range vectors, such as `rate` and `avg_over_time`.

use super::evaluator::{Evaluator, Operand, SeriesSink};
use super::label_functions::{absent_labels, absent_series};
use super::sample::range;
use super::sample::range::{FloatWindow, MovingWindows, map_floats};
use super::sample::{Annotation, AnnotationSink, Samples, Value, Window, trend};
use super::selector::{RangeVector, range_argument};
use super::unsupported;
use base::pool::check_cancelled;
use base::{Error, Result};
use model::labels::GoQuoted;
use model::sample::has_counter_suffix;
use promql_syntax::ast::{Call, Expr, ExtendedRange, ValueType};
use promql_syntax::functions::Function;
use query_shared::eval::quantile::quantile;
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use query_shared::eval::window::Steps;
use std::cell::RefCell;

/// Whether `function` takes a range vector.
pub(super) fn takes_range(function: Function) -> bool {
    function.signature().args.contains(&ValueType::Matrix)
}

/// Function with its arguments other than the window.
struct RangeFunction<'a> {
    function: Function,
    /// Length of the range in seconds.
    range_seconds: f64,
    /// Modifier of the range.
    extended_range: Option<ExtendedRange>,
    /// Scalar arguments, each with a number for each step.
    scalars: &'a [Vec<f64>],
    steps: &'a Steps,
    /// See [`Evaluator::sees_resets`].
    sees_resets: bool,
    /// Buffer for the floats of a window.
    scratch: RefCell<Vec<f64>>,
}

impl Evaluator<'_> {
    /// Evaluates a function of a range vector. It has a value at each step whose window has samples.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for invalid arguments.
    pub fn range_function(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        if let Some(sharded) = self.data.sharded_call(call) {
            self.count_samples(|counts| counts.add_all(&sharded.counts));
            self.reserve(sharded.series.iter().map(|series| series.points.len()).sum())?;
            return Ok(Operand::Vector(sharded.series.clone()));
        }
        let mut result = Vec::new();
        self.each_range_result(call, steps, &mut |labels, points, drops_name| {
            self.reserve(points.len())?;
            // The buffer is reused, and the result has no spare capacity.
            let mut own_points = Vec::with_capacity(points.len());
            own_points.append(points);
            result.push(StepSeries { labels: labels.clone(), points: own_points, drops_name });
            Ok(())
        })?;
        if call.function == Function::AbsentOverTime {
            result = vec![absent_series(&result, absent_labels(range_argument(call)?), steps.count())];
        }
        Ok(Operand::Vector(result))
    }

    /// Evaluates a function of a range vector, and passes each series that has points to `sink`. Each series
    /// first tries the fast path `put_floats`, and otherwise is evaluated window by window.
    ///
    /// # Errors
    /// See [`Evaluator::range_function`].
    pub fn each_range_result(&self, call: &Call, steps: &Steps, sink: &mut SeriesSink<'_>) -> Result<()> {
        let function = call.function;
        let scalars = call.args.iter().filter(|arg| arg.value_type() != ValueType::Matrix);
        let scalars = scalars.map(|arg| self.scalar(arg, steps)).collect::<Result<Vec<_>>>()?;
        let range = range_argument(call)?;
        self.check_scalars(call, &scalars)?;
        let vector = self.range_vector(range, steps)?;
        check_extended_range(function, vector.extended_range)?;
        let range_function = RangeFunction {
            function,
            range_seconds: vector.range_ns as f64 / 1e9,
            extended_range: vector.extended_range,
            scalars: &scalars,
            steps,
            sees_resets: self.sees_resets.get(),
            scratch: RefCell::default(),
        };
        let is_counter = matches!(function, Function::Rate | Function::Increase);
        let mut points = Vec::new();
        let mut found = Vec::new();
        let mut last_name = None;
        let keeps_name = matches!(function, Function::LastOverTime | Function::FirstOverTime);
        for series in self.own_series(vector.series) {
            check_cancelled()?;
            points.clear();
            let samples = series.samples_without_markers();
            if !samples.omitted.is_empty() {
                self.count_samples(|counts| vector.count_omitted(&samples, counts));
            }
            let floats = vector.float_windows(&samples);
            let is_done = floats.is_some_and(|windows| {
                self.count_samples(|counts| {
                    let count = |window| counts.add_floats(window);
                    range_function.put_floats(windows, &samples, count, &mut points)
                })
            });
            if !is_done {
                let mut before_ns = i64::MIN;
                for (step, window) in vector.windows(&samples, is_counter) {
                    // One series can have a million windows of a million samples each.
                    check_cancelled()?;
                    self.count_samples(|counts| counts.add_window(step, &window, before_ns));
                    before_ns = window.end_ns;
                    let mut annotate = |annotation: Annotation| {
                        if !found.contains(&annotation) {
                            found.push(annotation);
                        }
                    };
                    let value = range_function.value(step, window, &mut annotate)?;
                    points.extend(value.map(|value| (step, value)));
                }
            }
            if is_counter && !samples.segment_rates.is_empty() {
                range_function.add_segment_rates(&samples, &vector.ends_ns, &mut points);
            }
            let name = series.labels.get(METRIC_NAME);
            for annotation in found.drain(..) {
                self.annotate(|annotations, text| annotations.add(text, range.span(), name, annotation));
            }
            if !points.is_empty() {
                if name != last_name && points.iter().any(|point| point.1.float().is_some()) {
                    self.check_counter_name(function, range, name);
                    last_name = name;
                }
                self.check_short_counter(function, range, &vector, &samples);
                sink(&series.labels, &mut points, series.drops_name || !keeps_name)?;
            }
        }
        Ok(())
    }

    fn check_scalars(&self, call: &Call, scalars: &[Vec<f64>]) -> Result<()> {
        match (call.function, scalars) {
            (Function::QuantileOverTime, [quantiles]) => {
                let span = call.args.first().map(Expr::span).unwrap_or_default();
                quantiles.iter().for_each(|q| self.check_quantile(span, *q));
            }
            (Function::DoubleExponentialSmoothing, [levels, trends]) => {
                for (what, factors) in [("smoothing", levels), ("trend", trends)] {
                    if let Some(invalid) = factors.iter().find(|factor| **factor <= 0.0 || **factor >= 1.0) {
                        return Err(Error::invalid(format!(
                            "invalid {what} factor. Expected: 0 < {} < 1, got: {invalid:.6}",
                            if what == "smoothing" { "sf" } else { "tf" }
                        )));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Adds an info annotation if `increase` extrapolates beyond the end of a short-lived counter, such as
    /// the sum of a job's deltas.
    fn check_short_counter(
        &self,
        function: Function,
        range: &Expr,
        vector: &RangeVector<'_>,
        samples: &Samples,
    ) {
        let extrapolates = function == Function::Increase && vector.extended_range.is_none();
        if extrapolates
            && vector.ends_ns.last().is_some_and(|end_ns| range::is_short_counter(samples, *end_ns))
        {
            let message = "increase extrapolates counters that ended soon after their start, such as those of short jobs, by up \
                           to 50%; for the exact sum, add the modifier anchored to the range, as in increase(x[1d] anchored)";
            self.inform(range.span(), message);
        }
    }

    /// Adds an info annotation if a counter function, such as `rate`, is used with a metric that is not named
    /// like a counter.
    fn check_counter_name(&self, function: Function, range: &Expr, name: Option<&str>) {
        let is_of_counters = matches!(function, Function::Rate | Function::Increase | Function::Irate);
        let Some(name) = name.filter(|_| is_of_counters) else { return };
        if !has_counter_suffix(name) {
            let message = "metric might not be a counter, name does not end in _total/_sum/_count/_bucket:";
            self.inform(range.span(), &format!("{message} {}", GoQuoted(name)));
        }
    }
}

impl RangeFunction<'_> {
    /// Fast path for the most common functions over a series without histograms. Returns false if it cannot
    /// evaluate the function for these samples, in which case the caller must use the general path.
    fn put_floats(
        &self,
        windows: MovingWindows<'_>,
        samples: &Samples,
        count: impl FnMut(FloatWindow),
        points: &mut Vec<(u32, Value)>,
    ) -> bool {
        let put = |step, value| points.push((step, Value::Float(value)));
        match self.function {
            Function::MaxOverTime => windows.extremes(|value, before| value > before, count, put),
            Function::MinOverTime => windows.extremes(|value, before| value < before, count, put),
            _ if !samples.omitted.is_empty() => return false,
            Function::Rate => windows.changes(true, self.range_seconds, count, points),
            Function::Increase => windows.changes(true, 1.0, count, points),
            Function::Delta => windows.changes(false, 1.0, count, points),
            Function::SumOverTime => return windows.sums(false, count, put),
            Function::AvgOverTime if !samples.is_sparse => return windows.sums(true, count, put),
            _ => return false,
        }
        true
    }

    /// Fills in `rate` or `increase` for windows that have too few samples but end inside a segment, whose slope is known.
    fn add_segment_rates(&self, samples: &Samples, ends_ns: &[i64], points: &mut Vec<(u32, Value)>) {
        let known = points.len();
        let seconds = if self.function == Function::Rate { 1.0 } else { self.range_seconds };
        for (step, end_ns) in (0u32..).zip(ends_ns) {
            let is_missing = points[..known].binary_search_by_key(&step, |point| point.0).is_err();
            let rate = samples.segment_rate(*end_ns).filter(|_| is_missing);
            points.extend(rate.map(|rate| (step, Value::Float(rate * seconds))));
        }
        points.sort_by_key(|point| point.0);
    }

    /// Evaluates the function over `window`, which is not empty.
    fn value(&self, step: u32, window: Window<'_>, annotate: AnnotationSink<'_>) -> Result<Option<Value>> {
        let scalar = |at: usize| {
            self.scalars.get(at).and_then(|values| values.get(step as usize)).copied().unwrap_or(f64::NAN)
        };
        let float = |value: f64| Some(Value::Float(value));
        let mut scratch = self.scratch.borrow_mut();
        let unix_seconds = |ts_ns: i64| Value::Float((ts_ns / 1_000_000) as f64 / 1e3);
        Ok(match self.function {
            Function::Rate => {
                let change = self.change(window, true, annotate);
                change.map(|change| per_second(change, self.range_seconds))
            }
            Function::Increase => self.change(window, true, annotate),
            Function::Delta => self.change(window, false, annotate),
            Function::Irate => range::instant_change(window, true, annotate)
                .and_then(|(change, seconds)| (seconds > 0.0).then(|| per_second(change, seconds))),
            Function::Idelta => range::instant_change(window, false, annotate).map(|(change, _)| change),
            Function::Resets => range::resets(window).map(Value::Float),
            Function::Changes => range::changes(window).map(Value::Float),
            Function::SumOverTime => range::sum_or_mean(window, false, self.sees_resets, annotate),
            Function::AvgOverTime => range::sum_or_mean(window, true, self.sees_resets, annotate),
            Function::CountOverTime => float(range::count(window)),
            Function::PresentOverTime | Function::AbsentOverTime => float(1.0),
            Function::LastOverTime => range::newest(window).map(|(_, value)| value),
            Function::FirstOverTime => range::oldest(window).map(|(_, value)| value),
            Function::TsOfLastOverTime => range::newest(window).map(|(ts_ns, _)| unix_seconds(ts_ns)),
            Function::TsOfFirstOverTime => range::oldest(window).map(|(ts_ns, _)| unix_seconds(ts_ns)),
            Function::TsOfMaxOverTime => range::time_of_extreme(window, false).map(unix_seconds),
            Function::TsOfMinOverTime => range::time_of_extreme(window, true).map(unix_seconds),
            Function::MaxOverTime => map_floats(window, &mut scratch, annotate, |values| range::max(values)),
            Function::MinOverTime => map_floats(window, &mut scratch, annotate, |values| range::min(values)),
            Function::StdvarOverTime => {
                map_floats(window, &mut scratch, annotate, |values| range::variance(values))
            }
            Function::StddevOverTime => {
                map_floats(window, &mut scratch, annotate, |values| range::variance(values).sqrt())
            }
            Function::MadOverTime => {
                map_floats(window, &mut scratch, annotate, |values| range::median_deviation(values))
            }
            Function::QuantileOverTime => {
                map_floats(window, &mut scratch, annotate, |values| quantile(scalar(0), values))
            }
            Function::Deriv | Function::PredictLinear => {
                self.deriv_or_predict(step, window, scalar(0), annotate)
            }
            Function::DoubleExponentialSmoothing => {
                if !window.histograms.is_empty() && !window.floats.is_empty() {
                    annotate(Annotation::HistogramsIgnored);
                }
                trend::double_exponential_smoothing(window.floats, scalar(0), scalar(1)).map(Value::Float)
            }
            other => return Err(unsupported(&format!("the function {}", other.signature().name))),
        })
    }

    /// Change over the window, for `rate`, `increase` and `delta`.
    fn change(&self, window: Window<'_>, is_counter: bool, annotate: AnnotationSink<'_>) -> Option<Value> {
        match self.extended_range {
            None => range::extrapolated_change(window, is_counter, annotate),
            Some(modifier) => {
                let is_smoothed = modifier == ExtendedRange::Smoothed;
                range::change_between_ends(window, is_smoothed, is_counter, annotate)
            }
        }
    }

    /// Evaluates `deriv` or `predict_linear`, which predicts the value `ahead` seconds after the step. Both
    /// need at least two floats.
    fn deriv_or_predict(
        &self,
        step: u32,
        window: Window<'_>,
        ahead: f64,
        annotate: AnnotationSink<'_>,
    ) -> Option<Value> {
        if !window.histograms.is_empty() && !window.floats.is_empty() {
            annotate(Annotation::HistogramsIgnored);
        }
        let [first, _, ..] = window.floats else { return None };
        Some(Value::Float(match self.function {
            Function::Deriv => trend::linear_regression(window.floats, first.0).slope,
            _ => {
                let line = trend::linear_regression(window.floats, self.steps.ts_ns(step));
                line.slope * ahead + line.intercept
            }
        }))
    }
}

/// Rejects a function that does not support the modifier of its range.
fn check_extended_range(function: Function, modifier: Option<ExtendedRange>) -> Result<()> {
    let supported: &[Function] = match modifier {
        None => return Ok(()),
        Some(ExtendedRange::Anchored) => {
            &[Function::Changes, Function::Delta, Function::Increase, Function::Rate, Function::Resets]
        }
        Some(ExtendedRange::Smoothed) => &[Function::Delta, Function::Increase, Function::Rate],
    };
    if supported.contains(&function) {
        return Ok(());
    }
    let names: Vec<&str> = supported.iter().map(|function| function.signature().name).collect();
    let modifier = modifier.map_or("", ExtendedRange::text);
    Err(Error::invalid(format!(
        "{modifier} modifier can only be used with: {} - not with {}",
        names.join(", "),
        function.signature().name
    )))
}

fn per_second(change: Value, seconds: f64) -> Value {
    match change {
        Value::Float(change) => Value::Float(change / seconds),
        Value::Histogram(change) => change.multiply(1.0 / seconds).into(),
    }
}
