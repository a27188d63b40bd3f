//! Aggregations such as `sum by (app) (…)`. Series are grouped by [`query_shared::eval::aggregate`].

use super::evaluator::{Evaluator, Series};
use super::sample::histogram::HistogramSum;
use super::sample::{Annotation, AnnotationSink, Value, range};
use super::streamed_aggregation::{grouping_of, is_streamed};
use base::pool::check_cancelled;
use base::{Error, Result};
use model::LabelsBuilder;
use model::labels::GoQuoted;
use promql_syntax::ast::{AggregateOp, Aggregation, Expr, Grouping};
use promql_syntax::span::Span;
use query_shared::eval::aggregate::{aggregate_groups, group_labels, groups, nan_last, top_k};
use query_shared::eval::kahan::{KahanMean, KahanSum};
use query_shared::eval::quantile::quantile;
use query_shared::eval::series::METRIC_NAME;
use query_shared::eval::window::Steps;
use query_shared::go;
use std::cell::RefCell;

impl Evaluator<'_> {
    /// Evaluates an aggregation.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a parameter that is not allowed.
    pub fn aggregation(&self, aggregation: &Aggregation, steps: &Steps) -> Result<Vec<Series>> {
        let op = aggregation.op;
        let grouping = grouping_of(aggregation);
        let grouping = grouping.as_ref();
        if op == AggregateOp::CountValues {
            return self.count_values(aggregation, grouping, steps);
        }
        let parameter = match &aggregation.parameter {
            Some(parameter) => self.scalar(parameter, steps)?,
            None => Vec::new(),
        };
        let parameter_at = |step: u32| parameter.get(step as usize).copied().unwrap_or(f64::NAN);
        if is_streamed(aggregation, self.data) {
            let groups = self.partial_groups(aggregation, steps)?;
            self.note_peak();
            return Ok(groups.into_series());
        }
        let series = self.vector(&aggregation.inner, steps)?;
        let floats = |value: fn(&[f64]) -> f64| {
            self.aggregate_floats(aggregation, grouping, &series, |_, values| value(values))
        };
        Ok(match op {
            AggregateOp::Topk | AggregateOp::Bottomk | AggregateOp::Limitk => {
                return self.first_k(aggregation, grouping, series, &parameter);
            }
            AggregateOp::LimitRatio if parameter.iter().any(|ratio| ratio.is_nan()) => {
                return Err(Error::invalid("Ratio value is NaN"));
            }
            AggregateOp::LimitRatio => self.limit_ratio(aggregation, series, &parameter_at),
            AggregateOp::Sum | AggregateOp::Avg => self.sum_or_mean(aggregation, grouping, &series),
            AggregateOp::Count => count(grouping, &series, |count| count),
            AggregateOp::Group => count(grouping, &series, |_| 1.0),
            AggregateOp::Min => floats(range::min),
            AggregateOp::Max => floats(range::max),
            AggregateOp::Stdvar => floats(range::variance),
            AggregateOp::Stddev => floats(|values| range::variance(values).sqrt()),
            AggregateOp::Quantile => {
                let span = aggregation.parameter.as_ref().map(Expr::span).unwrap_or_default();
                parameter.iter().for_each(|q| self.check_quantile(span, *q));
                self.aggregate_floats(aggregation, grouping, &series, |step, values| {
                    quantile(parameter_at(step), &mut values.to_vec())
                })
            }
            AggregateOp::CountValues => return Err(Error::bug("the parameter of count_values is a string")),
        })
    }

    /// Evaluates an aggregation that ignores histograms.
    fn aggregate_floats(
        &self,
        aggregation: &Aggregation,
        grouping: Option<&Grouping>,
        series: &[Series],
        value: impl Fn(u32, &[f64]) -> f64,
    ) -> Vec<Series> {
        let mut has_histograms = false;
        let update = |numbers: &mut Option<Vec<f64>>, _: u32, one: &Value| match one {
            Value::Float(number) => numbers.get_or_insert_default().push(*number),
            Value::Histogram(_) => has_histograms = true,
        };
        let finish = |step, numbers: Vec<f64>| Some(Value::Float(value(step, &numbers)));
        let aggregated = aggregate_groups(grouping, series, update, finish);
        if has_histograms {
            self.inform_ignored_histograms(aggregation);
        }
        aggregated.into_iter().filter(|one| !one.points.is_empty()).collect()
    }

    fn inform_ignored_histograms(&self, aggregation: &Aggregation) {
        let message = format!("ignored histogram in {} aggregation", aggregation.op.text());
        self.inform(aggregation.inner.span(), &message);
    }

    /// Evaluates `sum` and `avg`, of floats or of histograms.
    fn sum_or_mean(
        &self,
        aggregation: &Aggregation,
        grouping: Option<&Grouping>,
        series: &[Series],
    ) -> Vec<Series> {
        let is_mean = aggregation.op == AggregateOp::Avg;
        let found: RefCell<Vec<Annotation>> = RefCell::default();
        let annotate = |annotation: Annotation| {
            if !found.borrow().contains(&annotation) {
                found.borrow_mut().push(annotation);
            }
        };
        let update = |sum: &mut Option<SumOrMean>, _: u32, value: &Value| {
            let sum = sum.get_or_insert_with(|| SumOrMean::new(is_mean));
            sum.add(value, &mut |annotation| annotate(annotation));
        };
        let finish = |_, sum: SumOrMean| sum.finish(&mut |annotation| annotate(annotation));
        let aggregated = aggregate_groups(grouping, series, update, finish);
        let span = aggregation.inner.span();
        self.annotate(|annotations, text| {
            found.take().into_iter().for_each(|one| annotations.add_for_aggregation(text, span, one));
        });
        aggregated.into_iter().filter(|one| !one.points.is_empty()).collect()
    }

    /// Evaluates `topk`, `bottomk` and `limitk`. `parameter` is `k` at each step.
    fn first_k(
        &self,
        aggregation: &Aggregation,
        grouping: Option<&Grouping>,
        mut series: Vec<Series>,
        parameter: &[f64],
    ) -> Result<Vec<Series>> {
        if let Some(invalid) = parameter.iter().find(|k| k.is_nan() || k.abs() >= i64::MAX as f64) {
            return Err(Error::invalid(if invalid.is_nan() {
                "Parameter value is NaN".to_owned()
            } else {
                format!("Scalar value {} overflows int64", go::format_g(*invalid))
            }));
        }
        if aggregation.op != AggregateOp::Limitk {
            let mut has_histograms = false;
            for one in &mut series {
                let count = one.points.len();
                one.points.retain(|point| point.1.float().is_some());
                has_histograms |= one.points.len() < count;
            }
            if has_histograms {
                self.inform_ignored_histograms(aggregation);
            }
        }
        let value = |value: &Value| value.float().unwrap_or(f64::NAN);
        let order = |a: &Value, b: &Value| match aggregation.op {
            AggregateOp::Topk => nan_last(value(a), value(b), |a, b| b.total_cmp(&a)),
            AggregateOp::Bottomk => nan_last(value(a), value(b), |a, b| a.total_cmp(&b)),
            _ => std::cmp::Ordering::Equal,
        };
        let k = |step: u32| parameter.get(step as usize).map_or(0, |k| *k as usize);
        let selected = top_k(k, grouping, &series, order);
        if !self.query.instant || aggregation.op == AggregateOp::Limitk {
            return Ok(selected);
        }
        // An instant query returns the groups one after another, each sorted by value.
        let mut sorted = Vec::with_capacity(selected.len());
        for (_, members) in groups(grouping, &selected) {
            let mut members: Vec<Series> =
                members.iter().filter_map(|at| selected.get(*at)).cloned().collect();
            members.sort_by(|a, b| match (a.points.first(), b.points.first()) {
                (Some(a), Some(b)) => order(&a.1, &b.1),
                _ => std::cmp::Ordering::Equal,
            });
            sorted.append(&mut members);
        }
        Ok(sorted)
    }

    /// Evaluates `limit_ratio`. A series is selected if its label hash, scaled to the range 0 to 1, is less
    /// than the ratio. A negative ratio selects from the other end: -0.3 selects the series that 0.7 leaves
    /// out.
    fn limit_ratio(
        &self,
        aggregation: &Aggregation,
        mut series: Vec<Series>,
        ratio_at: &impl Fn(u32) -> f64,
    ) -> Vec<Series> {
        let span = aggregation.parameter.as_ref().map(Expr::span).unwrap_or_default();
        for one in &mut series {
            let fraction = labels_hash(one) as f64 / u64::MAX as f64;
            one.points.retain(|(step, _)| {
                let ratio = ratio_at(*step);
                let capped = ratio.clamp(-1.0, 1.0);
                if ratio != capped {
                    let ratio = go::format_g(ratio);
                    let capped = go::format_g(capped);
                    let message =
                        format!("ratio value should be between -1 and 1, got {ratio}, capping to {capped}");
                    self.warn(span, &message);
                }
                if capped >= 0.0 { fraction < capped } else { fraction >= 1.0 + capped }
            });
        }
        series.retain(|one| !one.points.is_empty());
        series
    }

    /// Evaluates `count_values("label", v)`.
    fn count_values(
        &self,
        aggregation: &Aggregation,
        grouping: Option<&Grouping>,
        steps: &Steps,
    ) -> Result<Vec<Series>> {
        let parameter = aggregation.parameter.as_ref().ok_or_else(|| Error::bug("a parameter is missing"))?;
        let label = self.string(parameter, steps)?;
        // Label names must be UTF-8. The parser has replaced invalid bytes with U+FFFD, so the message quotes
        // the query text instead.
        if label.contains('\u{fffd}') {
            let text = parameter.span().of(&self.query.text);
            return Err(Error::invalid(format!("invalid label name {text}")));
        }
        if label.is_empty() {
            return Err(Error::invalid(format!("invalid label name {}", GoQuoted(&label))));
        }
        // Collect the points into one series for each group and value, then count each series' points per
        // step.
        let mut by_value: Vec<Series> = Vec::new();
        let mut positions = hashbrown::HashMap::new();
        for one in self.vector(&aggregation.inner, steps)? {
            check_cancelled()?;
            let group = group_labels(one.labels.as_ref(), grouping);
            for (step, value) in one.points {
                let text = match &value {
                    Value::Float(value) => go::format_float(*value, b'f', -1),
                    Value::Histogram(histogram) => histogram.to_string(),
                };
                let labels = LabelsBuilder::from(group.as_ref()).set(&label, &text).build();
                let drops_name = one.drops_name && label != METRIC_NAME;
                let at = *positions.entry(labels.clone()).or_insert_with(|| {
                    by_value.push(Series { labels, points: Vec::new(), drops_name });
                    by_value.len() - 1
                });
                if let Some(series) = by_value.get_mut(at) {
                    series.points.push((step, value));
                }
            }
        }
        let count_points = |one: Series| {
            let mut counts = std::collections::BTreeMap::new();
            one.points.iter().for_each(|(step, _)| *counts.entry(*step).or_insert(0.0) += 1.0);
            let points = counts.into_iter().map(|(step, count)| (step, Value::Float(count)));
            Series { points: points.collect(), ..one }
        };
        Ok(by_value.into_iter().map(count_points).collect())
    }

    /// Warns if `q` is not between 0 and 1.
    pub fn check_quantile(&self, span: Span, q: f64) {
        if !(0.0..=1.0).contains(&q) {
            let message = format!("quantile value should be between 0 and 1, got {}", go::format_g(q));
            self.warn(span, &message);
        }
    }
}

/// Counts the series of each group, and maps the count to a value.
fn count(grouping: Option<&Grouping>, series: &[Series], value: impl Fn(f64) -> f64) -> Vec<Series> {
    let update = |count: &mut Option<f64>, _: u32, _: &Value| *count.get_or_insert_default() += 1.0;
    aggregate_groups(grouping, series, update, |_, count| Some(Value::Float(value(count))))
}

/// State of `sum` or `avg` over the values of a group at one step.
#[derive(Debug)]
struct SumOrMean {
    floats: FloatState,
    has_floats: bool,
    /// Sum or mean of histograms. Few groups have any.
    histograms: Option<Box<HistogramSum>>,
}

#[derive(Debug)]
enum FloatState {
    Sum(KahanSum),
    Mean(KahanMean),
}

impl SumOrMean {
    fn new(is_mean: bool) -> Self {
        let floats = if is_mean {
            FloatState::Mean(KahanMean::default())
        } else {
            FloatState::Sum(KahanSum::default())
        };
        Self { floats, has_floats: false, histograms: None }
    }

    fn add(&mut self, value: &Value, annotate: AnnotationSink<'_>) {
        match value {
            Value::Float(number) => {
                self.has_floats = true;
                match &mut self.floats {
                    FloatState::Sum(sum) => sum.add(*number),
                    FloatState::Mean(mean) => mean.add(*number),
                }
            }
            Value::Histogram(histogram) => {
                let is_mean = matches!(self.floats, FloatState::Mean(_));
                let new = || Box::new(HistogramSum::new(is_mean));
                self.histograms.get_or_insert_with(new).add(histogram, annotate);
            }
        }
    }

    /// Returns the mean or the sum, or `None` if the values cannot be combined, such as a mix of floats and histograms.
    fn finish(self, annotate: AnnotationSink<'_>) -> Option<Value> {
        let Some(histograms) = self.histograms else {
            return Some(Value::Float(match self.floats {
                FloatState::Sum(sum) => sum.value(),
                FloatState::Mean(mean) => mean.value(),
            }));
        };
        if self.has_floats {
            annotate(Annotation::MixedKinds);
            return None;
        }
        Some(histograms.finish(annotate)?.without_empty_buckets().into())
    }
}

/// Hash of the labels of a series, the same as in Prometheus, so that `limit_ratio` selects the same series.
fn labels_hash(series: &Series) -> u64 {
    let mut bytes = Vec::with_capacity(series.labels.bytes().len() + 8);
    for text in series.labels.iter().flat_map(|(name, value)| [name, value]) {
        bytes.extend_from_slice(text.as_bytes());
        bytes.push(0xff);
    }
    xxhash_rust::xxh64::xxh64(&bytes, 0)
}
