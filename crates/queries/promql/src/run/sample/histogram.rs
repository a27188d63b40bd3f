//! Native histograms in the form that functions compute with: buckets with their index, without the spans of the stored
//! form.
//!
//! The upper bound of bucket `i` of schema `s` is `2^(i·2^-s)`. Custom buckets (schema -53) are numbered from 0 and
//! have explicit bounds; the last one ends at infinity. Results, including the counter reset hints, are the same as in
//! Prometheus.

mod align;
mod sum;
mod trim;

use super::{Annotation, AnnotationSink, HistogramOperation};
pub use model::sample::CUSTOM_SCHEMA;
use model::sample::{Buckets as StoredBuckets, Histogram as Stored, ResetHint};
use std::sync::Arc;
pub use sum::HistogramSum;
pub use trim::TrimRange;

/// Index and number of observations of each bucket, ascending by index.
pub type Buckets = Vec<(i32, f64)>;

/// Native histogram.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Histogram {
    /// Resolution: each bucket is 2^(2^-schema) times as wide as the one before. [`CUSTOM_SCHEMA`] for custom buckets.
    pub schema: i32,
    /// Upper bound of the zero bucket. Its lower bound is the negative of this value.
    pub zero_threshold: f64,
    /// Number of observations in the zero bucket.
    pub zero_count: f64,
    /// Number of all observations.
    pub count: f64,
    /// Sum of all observations.
    pub sum: f64,
    /// Buckets of positive observations.
    pub positive: Buckets,
    /// Buckets of negative observations, indexed by absolute value.
    pub negative: Buckets,
    /// Upper bounds of custom buckets, ascending, without infinity.
    pub bounds: Vec<f64>,
    /// Whether the counter was reset since the previous sample, if known.
    pub hint: ResetHint,
}

/// Bucket with its bounds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bucket {
    /// Lower bound.
    pub lower: f64,
    /// Upper bound.
    pub upper: f64,
    /// Number of observations.
    pub count: f64,
    /// Whether the lower and the upper bound are part of the bucket.
    pub closed: (bool, bool),
}

/// Error: a histogram with exponential and one with custom buckets cannot be combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncompatibleSchemas;

impl Histogram {
    /// Converts from the stored form.
    pub fn from_stored(stored: &Stored) -> Self {
        Self {
            schema: stored.schema,
            zero_threshold: stored.zero_threshold,
            zero_count: stored.zero_count,
            count: stored.count,
            sum: stored.sum,
            positive: expand_spans(&stored.positive),
            negative: expand_spans(&stored.negative),
            bounds: stored.custom_values.clone(),
            hint: stored.reset_hint,
        }
    }

    /// Converts to the stored form. Counts may be fractions, because functions computed them.
    pub fn to_stored(&self) -> Stored {
        Stored {
            schema: self.schema,
            is_integer: false,
            reset_hint: self.hint,
            zero_threshold: self.zero_threshold,
            zero_count: self.zero_count,
            count: self.count,
            sum: self.sum,
            positive: collect_spans(&self.positive),
            negative: collect_spans(&self.negative),
            custom_values: self.bounds.clone(),
        }
    }

    /// Whether the buckets have custom bounds.
    pub fn is_custom(&self) -> bool {
        self.schema == CUSTOM_SCHEMA
    }

    /// Memory in bytes, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        (size_of::<Self>()
            + (self.positive.len() + self.negative.len()) * size_of::<(i32, f64)>()
            + self.bounds.len() * 8) as u64
    }

    /// The number of samples that this histogram counts as: one per 16 bytes, as in Prometheus.
    pub fn sample_count(&self) -> u64 {
        1 + self.held_bytes() / 16
    }

    /// Key of an arbitrary total order. It decides which of several histograms at the same time is kept.
    pub fn sort_key(&self) -> (u64, u64, Vec<u64>) {
        let numbers = [self.zero_count.to_bits(), self.zero_threshold.to_bits(), self.schema as u64];
        let buckets = self.positive.iter().chain(&self.negative);
        let buckets = buckets.flat_map(|(index, count)| [*index as u64, count.to_bits()]);
        let rest = numbers.into_iter().chain([self.hint as u64]);
        let bounds = self.bounds.iter().map(|bound| bound.to_bits());
        (self.count.to_bits(), self.sum.to_bits(), rest.chain(buckets).chain(bounds).collect())
    }

    /// Whether both have the same observations. Empty buckets and reset hints do not matter.
    pub fn equals(&self, other: &Self) -> bool {
        let a = self.without_empty_buckets();
        let b = other.without_empty_buckets();
        let has_same_zero_bucket =
            a.is_custom() || a.zero_threshold == b.zero_threshold && a.zero_count == b.zero_count;
        a.schema == b.schema
            && has_same_zero_bucket
            && a.count == b.count
            && (a.sum == b.sum || a.sum.is_nan() && b.sum.is_nan())
            && a.positive == b.positive
            && a.negative == b.negative
            && a.bounds == b.bounds
    }

    /// Returns the histogram with its counter reset hint set to unknown. This is needed when the sample that the hint refers to no longer
    /// directly precedes it.
    #[must_use]
    pub fn without_reset_hint(self: &Arc<Self>) -> Arc<Self> {
        match self.hint {
            ResetHint::Unknown | ResetHint::Gauge => self.clone(),
            ResetHint::Reset | ResetHint::NotReset => {
                Arc::new(Self { hint: ResetHint::Unknown, ..(**self).clone() })
            }
        }
    }

    /// Returns the histogram with the reset hint that Prometheus would see when reading it. Only functions
    /// that need no buckets, such as `histogram_count`, see resets, and they pass `sees_resets`. For all
    /// others, a `Reset` hint becomes `Unknown`.
    #[must_use]
    pub fn as_stored(self: &Arc<Self>, sees_resets: bool) -> Arc<Self> {
        if self.hint == ResetHint::Reset && !sees_resets { self.without_reset_hint() } else { self.clone() }
    }

    /// Whether a count or the sum is infinite.
    fn has_overflow(&self) -> bool {
        let buckets = self.positive.iter().chain(&self.negative).map(|bucket| bucket.1);
        [self.zero_count, self.count, self.sum].into_iter().chain(buckets).any(f64::is_infinite)
    }

    /// Returns a copy without empty buckets.
    #[must_use]
    pub fn without_empty_buckets(&self) -> Self {
        let filled = |buckets: &Buckets| buckets.iter().filter(|bucket| bucket.1 != 0.0).copied().collect();
        Self { positive: filled(&self.positive), negative: filled(&self.negative), ..self.clone() }
    }

    /// Multiplies all counts and the sum by `factor`. A negative factor makes the result a gauge.
    #[must_use]
    pub fn multiply(&self, factor: f64) -> Self {
        self.map_counts(|count| count * factor, if factor < 0.0 { ResetHint::Gauge } else { self.hint })
    }

    /// Divides all counts and the sum by `divisor`. Division by zero removes all buckets.
    #[must_use]
    pub fn divide(&self, divisor: f64) -> Self {
        let hint = if divisor < 0.0 { ResetHint::Gauge } else { self.hint };
        let mut result = self.map_counts(|count| count / divisor, hint);
        if divisor == 0.0 {
            result.positive.clear();
            result.negative.clear();
        }
        result
    }

    /// Applies `map` to all counts and to the sum.
    fn map_counts(&self, map: impl Fn(f64) -> f64, hint: ResetHint) -> Self {
        let buckets =
            |buckets: &Buckets| buckets.iter().map(|(index, count)| (*index, map(*count))).collect();
        Self {
            zero_count: map(self.zero_count),
            count: map(self.count),
            sum: map(self.sum),
            positive: buckets(&self.positive),
            negative: buckets(&self.negative),
            bounds: self.bounds.clone(),
            hint,
            ..*self
        }
    }

    /// Adds `other`.
    ///
    /// # Errors
    /// [`IncompatibleSchemas`] if only one of them has custom buckets.
    pub fn add(&self, other: &Self, annotate: AnnotationSink<'_>) -> Result<Self, IncompatibleSchemas> {
        self.combine(other, HistogramOperation::Addition, annotate)
    }

    /// Subtracts `other`. The result is a gauge.
    ///
    /// # Errors
    /// [`IncompatibleSchemas`] if only one of them has custom buckets.
    pub fn subtract(&self, other: &Self, annotate: AnnotationSink<'_>) -> Result<Self, IncompatibleSchemas> {
        self.combine(other, HistogramOperation::Subtraction, annotate)
    }

    fn combine(
        &self,
        other: &Self,
        operation: HistogramOperation,
        annotate: AnnotationSink<'_>,
    ) -> Result<Self, IncompatibleSchemas> {
        let sign = if operation == HistogramOperation::Subtraction { -1.0 } else { 1.0 };
        let (mut a, b) = self.align(other, operation, annotate)?;
        let is_conflict = matches!(
            (a.hint, b.hint),
            (ResetHint::Reset, ResetHint::NotReset) | (ResetHint::NotReset, ResetHint::Reset)
        );
        if is_conflict {
            annotate(Annotation::ResetConflict(operation));
        }
        a.hint = match (a.hint, b.hint) {
            _ if sign < 0.0 => ResetHint::Gauge,
            (ResetHint::Gauge, _) | (_, ResetHint::Gauge) => ResetHint::Gauge,
            (x, y) if x == y => x,
            _ => ResetHint::Unknown,
        };
        a.zero_count += sign * b.zero_count;
        a.count += sign * b.count;
        a.sum += sign * b.sum;
        a.positive = add_buckets(&a.positive, &b.positive, sign);
        a.negative = add_buckets(&a.negative, &b.negative, sign);
        Ok(a)
    }

    /// Whether the counter was reset between the sample `before` and this one.
    pub fn is_reset_after(&self, before: &Self) -> bool {
        match self.hint {
            ResetHint::Reset => return true,
            ResetHint::NotReset => return false,
            ResetHint::Gauge | ResetHint::Unknown => {}
        }
        if self.count < before.count || self.is_custom() != before.is_custom() {
            return true;
        }
        if self.is_custom() {
            // With fewer bounds than before, only the common ones can be compared.
            let common = self.common_bounds(before);
            let a = self.with_bounds(&common);
            let b = before.with_bounds(&common);
            return has_decrease(&b.positive, &a.positive);
        }
        // A finer schema or a narrower zero bucket counts as a reset. Otherwise `before` is converted to this
        // layout and compared.
        if self.schema > before.schema || self.zero_threshold < before.zero_threshold {
            return true;
        }
        let (zero_count, threshold) = before.zero_count_for(self.zero_threshold);
        if threshold != self.zero_threshold || self.zero_count < zero_count {
            return true;
        }
        let before = before.with_schema(self.schema).with_zero_threshold(self.zero_threshold);
        has_decrease(&before.positive, &self.positive) || has_decrease(&before.negative, &self.negative)
    }

    /// Returns all buckets, including empty ones, from the smallest to the largest values.
    pub fn buckets(&self) -> Vec<Bucket> {
        let mut buckets = Vec::with_capacity(self.positive.len() + self.negative.len() + 1);
        for (index, count) in self.negative.iter().rev() {
            let (lower, upper) = self.bucket_bounds(*index);
            buckets.push(Bucket { lower: -upper, upper: -lower, count: *count, closed: (true, false) });
        }
        if !self.is_custom() && self.zero_count != 0.0 {
            let lower = -self.zero_threshold;
            let upper = self.zero_threshold;
            let count = self.zero_count;
            buckets.push(Bucket { lower, upper, count, closed: (true, true) });
        }
        for (index, count) in &self.positive {
            let (lower, upper) = self.bucket_bounds(*index);
            let closed = (self.is_custom() && *index == 0, true);
            buckets.push(Bucket { lower, upper, count: *count, closed });
        }
        buckets
    }

    /// Lower and upper bound of the positive bucket `index`.
    pub fn bucket_bounds(&self, index: i32) -> (f64, f64) {
        if !self.is_custom() {
            return (
                exponential_bound(self.schema, index.saturating_sub(1)),
                exponential_bound(self.schema, index),
            );
        }
        let at = |index: i32| usize::try_from(index).ok().and_then(|at| self.bounds.get(at)).copied();
        let lower = if index <= 0 { f64::NEG_INFINITY } else { at(index - 1).unwrap_or(f64::INFINITY) };
        (lower, at(index).unwrap_or(f64::INFINITY))
    }
}

/// Formats as Prometheus: `{count:3, sum:4.5, [-2,-1):1, [0,0]:1, (1,2]:1}`.
impl std::fmt::Display for Histogram {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let number = query_shared::go::format_g;
        write!(f, "{{count:{}, sum:{}", number(self.count), number(self.sum))?;
        for bucket in self.buckets().into_iter().filter(|bucket| bucket.count != 0.0) {
            let open = if bucket.closed.0 { '[' } else { '(' };
            let close = if bucket.closed.1 { ']' } else { ')' };
            let lower = number(bucket.lower);
            let upper = number(bucket.upper);
            write!(f, ", {open}{lower},{upper}{close}:{}", number(bucket.count))?;
        }
        f.write_str("}")
    }
}

/// Upper bound of bucket `index` of an exponential schema. The bound of the last bucket before infinity is `f64::MAX`.
fn exponential_bound(schema: i32, index: i32) -> f64 {
    let exponent = f64::from(index) * 2f64.powi(-schema);
    // Exact for whole exponents. Others may differ in the last digit from host to host.
    let bound = exponent.exp2();
    if bound.is_infinite() && exponent <= 1024.0 { f64::MAX } else { bound }
}

/// Converts spans of consecutive buckets to buckets with indices. A span is an offset from the end of the
/// previous span and a length, so `[(1, 2), (3, 1)]` covers the indices 1, 2 and 6.
fn expand_spans(stored: &StoredBuckets) -> Buckets {
    let mut buckets = Vec::with_capacity(stored.counts.len());
    let mut counts = stored.counts.iter();
    let mut index = 0i32;
    for (offset, length) in &stored.spans {
        index = index.saturating_add(*offset);
        // In damaged data spans may be longer than the list of counts.
        for count in counts.by_ref().take(*length as usize) {
            buckets.push((index, *count));
            index = index.saturating_add(1);
        }
    }
    buckets
}

/// Converts buckets with indices to spans of consecutive buckets.
fn collect_spans(buckets: &Buckets) -> StoredBuckets {
    let mut stored = StoredBuckets::default();
    let mut next = 0i32;
    for (index, count) in buckets {
        match stored.spans.last_mut() {
            Some((_, length)) if *index == next => *length += 1,
            _ => stored.spans.push((index.saturating_sub(next), 1)),
        }
        next = index.saturating_add(1);
        stored.counts.push(*count);
    }
    stored
}

/// Adds the counts of `b`, multiplied by `sign`, to those of `a`.
fn add_buckets(a: &Buckets, b: &Buckets, sign: f64) -> Buckets {
    let mut out = Buckets::with_capacity(a.len().max(b.len()));
    let mut a = a.iter().peekable();
    let mut b = b.iter().peekable();
    loop {
        match (a.peek(), b.peek()) {
            (Some(x), Some(y)) if x.0 == y.0 => {
                out.push((x.0, x.1 + sign * y.1));
                a.next();
                b.next();
            }
            (Some(x), y) if y.is_none_or(|y| x.0 < y.0) => {
                out.push(**x);
                a.next();
            }
            (_, Some(y)) => {
                out.push((y.0, sign * y.1));
                b.next();
            }
            _ => return out,
        }
    }
}

/// Whether any bucket has fewer observations in `after` than in `before`.
fn has_decrease(before: &Buckets, after: &Buckets) -> bool {
    before.iter().any(|(index, count)| {
        let found = after.binary_search_by_key(index, |bucket| bucket.0).ok().and_then(|at| after.get(at));
        found.map_or(0.0, |bucket| bucket.1) < *count
    })
}

#[cfg(test)]
mod tests;
