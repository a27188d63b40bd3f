//! Histogram functions, for native histograms and for classic ones, which have one series per bucket with the
//! label `le`.

use super::evaluator::{Evaluator, Operand, Series, map_values, merge_equal_labels};
use super::sample::bucket;
use super::sample::bucket::CumulativeBucket;
use super::sample::histogram::Histogram;
use super::sample::{Annotation, AnnotationSink, Value};
use base::{Error, Result};
use hashbrown::{HashMap, HashSet};
use model::labels::GoQuoted;
use model::{Labels, LabelsBuilder};
use promql_syntax::ast::{Call, Expr, Grouping};
use promql_syntax::functions::Function;
use query_shared::eval::aggregate::aggregate_groups;
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use query_shared::eval::window::Steps;
use query_shared::go;
use std::cell::RefCell;

/// Label with the upper bound of a classic bucket.
const BUCKET_LABEL: &str = "le";

impl Evaluator<'_> {
    /// Evaluates `histogram_count`, `_sum`, `_avg`, `_stdvar` and `_stddev`. Floats are ignored.
    pub fn histogram_statistic(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let inner = call.args.last().ok_or_else(|| Error::bug("arguments are missing"))?;
        let statistic = |histogram: &Histogram| match call.function {
            Function::HistogramCount => histogram.count,
            Function::HistogramSum => histogram.sum,
            Function::HistogramAvg => histogram.sum / histogram.count,
            Function::HistogramStdvar => bucket::native_variance(histogram),
            _ => bucket::native_variance(histogram).sqrt(),
        };
        let saw_resets = self.sees_resets.replace(crate::plan::sees_resets(call.function) == Some(true));
        let series = self.vector(inner, steps);
        self.sees_resets.set(saw_resets);
        Ok(Operand::Vector(map_values(series?, |_, value| {
            value.histogram().map(|histogram| Value::Float(statistic(histogram)))
        })))
    }

    /// Evaluates `histogram_quantile(q, v)`.
    pub fn histogram_quantile(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let [q, inner] = call.args.as_slice() else { return Err(Error::bug("arguments are missing")) };
        let quantiles = self.scalar(q, steps)?;
        self.quantile_series(inner, q, &quantiles, steps).map(Operand::Vector)
    }

    /// Evaluates `histogram_quantiles(v, "label", q…)`. Each `q` gives its own series, in which `label` is
    /// set to that quantile.
    pub fn histogram_quantiles(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let [inner, label, quantile_args @ ..] = call.args.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        let label = self.string(label, steps)?;
        let mut series = Vec::new();
        for q in quantile_args {
            let quantiles = self.scalar(q, steps)?;
            let value = open_metrics_float(quantiles.first().copied().unwrap_or(f64::NAN));
            for mut one in self.quantile_series(inner, q, &quantiles, steps)? {
                one.labels = LabelsBuilder::from(one.labels.as_ref()).set(&label, &value).build();
                series.push(one);
            }
        }
        merge_equal_labels(series).map(Operand::Vector)
    }

    /// Computes the quantiles of `inner`. `quantiles` has one `q` for each step; annotations refer to the argument `q`.
    fn quantile_series(
        &self,
        inner: &Expr,
        q: &Expr,
        quantiles: &[f64],
        steps: &Steps,
    ) -> Result<Vec<Series>> {
        quantiles.iter().for_each(|value| self.check_quantile(q.span(), *value));
        let quantile_at = |step: u32| quantiles.get(step as usize).copied().unwrap_or(f64::NAN);
        let was_fixed = RefCell::new(false);
        let series = self.map_histograms(
            inner,
            steps,
            |step, classic| {
                let estimate = bucket::quantile(quantile_at(step), classic);
                *was_fixed.borrow_mut() |= estimate.forced_monotonicity;
                estimate.value
            },
            |step, histogram, annotate| {
                let q = quantile_at(step);
                let value = bucket::native_quantile(quantile_at(step), histogram);
                if (0.0..=1.0).contains(&q) && bucket::has_nan_observations(histogram) {
                    annotate(if value.is_nan() {
                        Annotation::QuantileIsNan
                    } else {
                        Annotation::QuantileIsSkewed
                    });
                }
                value
            },
        )?;
        if was_fixed.take() {
            let message = "input to histogram_quantile needed to be fixed for monotonicity (see \
                           https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile)";
            let name = series.first().and_then(|one| one.labels.get(METRIC_NAME)).unwrap_or("");
            self.inform(inner.span(), &format!("{message}{}", for_metric(name)));
        }
        Ok(series)
    }

    /// Evaluates `histogram_fraction(lower, upper, v)`.
    pub fn histogram_fraction(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let [lower, upper, inner] = call.args.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        let lower = self.scalar(lower, steps)?;
        let upper = self.scalar(upper, steps)?;
        let at = |bounds: &[f64], step: u32| bounds.get(step as usize).copied().unwrap_or(f64::NAN);
        let series = self.map_histograms(
            inner,
            steps,
            |step, classic| bucket::fraction(at(&lower, step), at(&upper, step), classic),
            |step, histogram, annotate| {
                let lower = at(&lower, step);
                let upper = at(&upper, step);
                if lower < upper && bucket::has_nan_observations(histogram) {
                    annotate(Annotation::FractionWithoutNan);
                }
                bucket::native_fraction(lower, upper, histogram)
            },
        )?;
        Ok(Operand::Vector(series))
    }

    /// Maps each classic and each native histogram to a number. If a label set has both kinds at the same
    /// step, it has no value at that step.
    fn map_histograms(
        &self,
        inner: &Expr,
        steps: &Steps,
        classic: impl Fn(u32, Vec<CumulativeBucket>) -> f64,
        native: impl Fn(u32, &Histogram, AnnotationSink<'_>) -> f64,
    ) -> Result<Vec<Series>> {
        let mut buckets = Vec::new();
        let mut histograms = Vec::new();
        for one in self.vector(inner, steps)? {
            let (floats, others): (Vec<_>, Vec<_>) =
                one.points.into_iter().partition(|point| point.1.float().is_some());
            let with_points = |points| Series { labels: one.labels.clone(), points, drops_name: true };
            if !others.is_empty() {
                histograms.push(with_points(others));
            }
            if !floats.is_empty() {
                buckets.push(with_points(floats));
            }
        }
        let natives = histograms.into_iter().flat_map(|one| {
            let labels = one.labels.clone();
            let mut annotate = |annotation| {
                self.annotate(|annotations, text| {
                    annotations.add(text, inner.span(), labels.get(METRIC_NAME), annotation);
                });
            };
            map_values(vec![one], |step, value| {
                Some(Value::Float(native(step, value.histogram()?, &mut annotate)))
            })
        });
        let natives = natives.collect();
        let classics = self.map_classic_histograms(inner, buckets, classic);
        Ok(self.remove_mixed(inner, natives, classics))
    }

    /// Groups buckets by all labels except `le`, and maps each group to a number.
    fn map_classic_histograms(
        &self,
        inner: &Expr,
        buckets: Vec<Series>,
        value: impl Fn(u32, Vec<CumulativeBucket>) -> f64,
    ) -> Vec<Series> {
        let mut with_bounds: Vec<StepSeries<CumulativeBucket>> = Vec::new();
        for one in buckets {
            let le = one.labels.get(BUCKET_LABEL).unwrap_or("");
            let Ok(upper) = go::parse_float(le) else {
                let name = one.labels.get(METRIC_NAME).unwrap_or("");
                let label = GoQuoted(BUCKET_LABEL);
                let le = GoQuoted(le);
                let message = format!("bucket label {label} is missing or has a malformed value of {le}");
                self.warn(inner.span(), &format!("{message}{}", for_metric(name)));
                continue;
            };
            let points = one.points.into_iter();
            let points = points
                .filter_map(|(step, value)| Some((step, CumulativeBucket { upper, count: value.float()? })));
            let points = points.collect();
            with_bounds.push(StepSeries { labels: one.labels, points, drops_name: true });
        }
        let grouping = Grouping { without: true, labels: vec![BUCKET_LABEL.to_owned()] };
        let update = |group: &mut Option<Vec<CumulativeBucket>>, _: u32, bucket: &CumulativeBucket| {
            group.get_or_insert_default().push(*bucket);
        };
        let finish = |step, group| Some(Value::Float(value(step, group)));
        aggregate_groups(Some(&grouping), &with_bounds, update, finish)
    }

    /// Joins the results of native and classic histograms, without the steps at which a label set has both.
    fn remove_mixed(&self, inner: &Expr, natives: Vec<Series>, classics: Vec<Series>) -> Vec<Series> {
        let mut native_steps: HashMap<Labels, HashSet<u32>> = HashMap::new();
        for one in &natives {
            let steps = native_steps.entry(one.labels.clone()).or_default();
            steps.extend(one.points.iter().map(|point| point.0));
        }
        let mut mixed_steps: HashMap<Labels, HashSet<u32>> = HashMap::new();
        for one in &classics {
            let Some(steps) = native_steps.get(&one.labels) else { continue };
            let common = one.points.iter().map(|point| point.0).filter(|step| steps.contains(step));
            let common: HashSet<u32> = common.collect();
            if !common.is_empty() {
                let name = one.labels.get(METRIC_NAME).unwrap_or("");
                let message = "vector contains a mix of classic and native histograms";
                self.warn(inner.span(), &format!("{message}{}", for_metric(name)));
                mixed_steps.insert(one.labels.clone(), common);
            }
        }
        let mut series: Vec<Series> = natives.into_iter().chain(classics).collect();
        for one in &mut series {
            if let Some(steps) = mixed_steps.get(&one.labels) {
                one.points.retain(|point| !steps.contains(&point.0));
            }
        }
        series.retain(|one| !one.points.is_empty());
        merge_equal_labels(series).unwrap_or_default()
    }
}

/// Returns the annotation suffix that names the metric, or an empty string if there is no name.
fn for_metric(name: &str) -> String {
    match name {
        "" => String::new(),
        name => format!(" for metric name {}", GoQuoted(name)),
    }
}

/// Formats a number as OpenMetrics does: with a point or an exponent, which marks it as a float.
fn open_metrics_float(value: f64) -> String {
    let text = go::format_g(value);
    let is_marked = !value.is_finite() || text.contains(['.', 'e']);
    if is_marked { text } else { text + ".0" }
}
