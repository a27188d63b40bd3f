//! Turns classic histograms into native ones with custom buckets.

use super::labels::{LabelText, series_labels, write_series};
use super::{Description, ExpositionVisitor, Sample, SampleExemplar, SampleValue};
use crate::WireError;
use crate::series::MetricType;
use model::sample::{Buckets, CUSTOM_SCHEMA, Histogram, ResetHint};
use std::borrow::Cow;

/// Collects the series of each classic histogram and passes them on as one native histogram. Call [`CustomBuckets::finish`] to flush the
/// last one.
pub struct CustomBuckets<'v> {
    visitor: &'v mut dyn ExpositionVisitor,
    /// Whether the classic series are passed on, too.
    keeps_classic: bool,
    current: Option<BucketSeries>,
}

/// The series of one classic histogram that have been collected so far.
struct BucketSeries {
    /// The name and labels of the series, without bucket labels.
    series: String,
    kind: MetricType,
    ts_ms: Option<i64>,
    /// Upper bounds with cumulative counts.
    buckets: Vec<(f64, f64)>,
    sum: f64,
    count: Option<f64>,
    exemplars: Vec<SampleExemplar<'static>>,
}

/// Part of a classic histogram that a series holds.
enum Part {
    Bucket(f64),
    Sum,
    Count,
}

impl<'v> CustomBuckets<'v> {
    /// Passes on native histograms to `visitor`, and the classic series if `keeps_classic`.
    pub fn new(visitor: &'v mut dyn ExpositionVisitor, keeps_classic: bool) -> Self {
        Self { visitor, keeps_classic, current: None }
    }

    /// Passes on the last histogram.
    ///
    /// # Errors
    /// The errors of the visitor.
    pub fn finish(&mut self) -> Result<(), WireError> {
        let Some(collected) = self.current.take() else { return Ok(()) };
        let BucketSeries { series, kind, ts_ms, exemplars, .. } = &collected;
        let Some(histogram) = collected.histogram() else { return Ok(()) };
        let value = SampleValue::Histogram(Box::new(histogram));
        self.visitor.visit_sample(Sample {
            series,
            kind: *kind,
            ts_ms: *ts_ms,
            value,
            exemplars: exemplars.clone(),
        })
    }
}

impl BucketSeries {
    /// Builds the native histogram, or returns `None` if there were no buckets.
    ///
    /// A native histogram has a count per bucket, and its `+Inf` bucket is implicit. For example, the
    /// cumulative counts 2, 5 and 6 for the bounds 1, 10 and `+Inf` become the counts 2, 3 and 1 with the
    /// `custom_values` 1 and 10.
    fn histogram(&self) -> Option<Histogram> {
        let mut buckets = self.buckets.clone();
        buckets.sort_by(|a, b| a.0.total_cmp(&b.0));
        buckets.dedup_by_key(|bucket| bucket.0);
        let last = buckets.last()?;
        let count = self.count.unwrap_or(last.1).max(last.1);
        let (custom_values, mut cumulative): (Vec<f64>, Vec<f64>) =
            buckets.into_iter().filter(|(bound, _)| bound.is_finite()).unzip();
        cumulative.push(count);
        let mut previous = 0.0;
        let counts: Vec<f64> =
            cumulative.into_iter().map(|total| total - std::mem::replace(&mut previous, total)).collect();
        let is_integer = counts.iter().all(|count| count.fract() == 0.0);
        Some(Histogram {
            schema: CUSTOM_SCHEMA,
            is_integer,
            reset_hint: ResetHint::Unknown,
            zero_threshold: 0.0,
            zero_count: 0.0,
            count,
            sum: self.sum,
            positive: Buckets { spans: vec![(0, counts.len() as u32)], counts },
            negative: Buckets::default(),
            custom_values,
        })
    }
}

/// Returns the name of the histogram that a series belongs to, and which part of it the series is. Removes
/// `__name__` from `labels`, and also `le` for a bucket.
fn part(labels: &mut Vec<LabelText<'_>>) -> Option<(String, Part)> {
    let at = labels.iter().position(|(name, _)| name == "__name__")?;
    let name = labels[at].1.clone();
    let (name, part) = if let Some(name) = name.strip_suffix("_bucket") {
        let le = labels.iter().position(|(name, _)| name == "le")?;
        let bound = labels[le].1.parse().ok()?;
        labels.remove(le);
        (name.to_owned(), Part::Bucket(bound))
    } else if let Some(name) = name.strip_suffix("_sum") {
        (name.to_owned(), Part::Sum)
    } else {
        (name.strip_suffix("_count")?.to_owned(), Part::Count)
    };
    labels.retain(|(name, _)| name != "__name__");
    Some((name, part))
}

impl ExpositionVisitor for CustomBuckets<'_> {
    fn visit_sample(&mut self, sample: Sample<'_>) -> Result<(), WireError> {
        let SampleValue::Float(value) = sample.value else { return self.visitor.visit_sample(sample) };
        if sample.kind != MetricType::Histogram {
            self.finish()?;
            return self.visitor.visit_sample(sample);
        }
        let mut labels = series_labels(sample.series, sample.kind)?;
        let Some((name, part)) = part(&mut labels) else { return self.visitor.visit_sample(sample) };
        let mut series = String::new();
        write_series(&mut series, &name, &labels);
        if self.current.as_ref().is_none_or(|current| current.series != series) {
            self.finish()?;
            self.current = Some(BucketSeries {
                series,
                kind: sample.kind,
                ts_ms: sample.ts_ms,
                buckets: Vec::new(),
                sum: 0.0,
                count: None,
                exemplars: Vec::new(),
            });
        }
        if let Some(current) = &mut self.current {
            match part {
                Part::Bucket(bound) => current.buckets.push((bound, value)),
                Part::Sum => current.sum = value,
                Part::Count => current.count = Some(value),
            }
            current.exemplars.extend(sample.exemplars.iter().map(owned));
        }
        if self.keeps_classic { self.visitor.visit_sample(sample) } else { Ok(()) }
    }

    fn visit_description(&mut self, metric: &str, description: Description<'_>) {
        self.visitor.visit_description(metric, description);
    }
}

fn owned(exemplar: &SampleExemplar<'_>) -> SampleExemplar<'static> {
    let own = |text: &Cow<'_, str>| Cow::Owned(text.clone().into_owned());
    SampleExemplar {
        labels: exemplar.labels.iter().map(|(name, value)| (own(name), own(value))).collect(),
        value: exemplar.value,
        ts_ms: exemplar.ts_ms,
    }
}
