//! Converts two histograms to the same buckets before they are combined: to the coarser schema and the wider zero
//! bucket, or to the common custom bounds.

use super::{Buckets, Histogram, IncompatibleSchemas};
use crate::run::sample::{Annotation, AnnotationSink, HistogramOperation};

impl Histogram {
    /// Returns both histograms with the same buckets.
    ///
    /// # Errors
    /// [`IncompatibleSchemas`] if only one of them has custom buckets.
    pub(super) fn align(
        &self,
        other: &Self,
        operation: HistogramOperation,
        annotate: AnnotationSink<'_>,
    ) -> Result<(Self, Self), IncompatibleSchemas> {
        if self.is_custom() != other.is_custom() {
            return Err(IncompatibleSchemas);
        }
        if self.is_custom() {
            if self.bounds == other.bounds {
                return Ok((self.clone(), other.clone()));
            }
            annotate(Annotation::BoundsReconciled(operation));
            let common = self.common_bounds(other);
            return Ok((self.with_bounds(&common), other.with_bounds(&common)));
        }
        let schema = self.schema.min(other.schema);
        let mut a = self.with_schema(schema);
        let mut b = other.with_schema(schema);
        // Widening may overshoot to a bucket boundary, in which case the other histogram has to be widened in
        // turn.
        while a.zero_threshold != b.zero_threshold {
            if a.zero_threshold < b.zero_threshold {
                a = a.with_zero_threshold(b.zero_threshold);
            } else {
                b = b.with_zero_threshold(a.zero_threshold);
            }
        }
        Ok((a, b))
    }

    /// Converts to a coarser schema. Histograms with a coarser schema or custom buckets stay as they are.
    #[must_use]
    pub fn with_schema(&self, schema: i32) -> Self {
        if schema >= self.schema || self.is_custom() {
            return self.clone();
        }
        let shift = (self.schema - schema).min(31) as u32;
        // Each step down in schema merges pairs of buckets: indices 1 and 2 become 1, and 3 and 4 become 2.
        let coarser = |buckets: &Buckets| reindex(buckets, |index| (index.wrapping_sub(1) >> shift) + 1);
        Self {
            schema,
            positive: coarser(&self.positive),
            negative: coarser(&self.negative),
            bounds: Vec::new(),
            ..*self
        }
    }

    /// Returns the observation count and the actual threshold of a zero bucket that is widened to
    /// `threshold`. The actual threshold is larger if `threshold` lies within a non-empty bucket, because the
    /// zero bucket must absorb whole buckets.
    pub fn zero_count_for(&self, threshold: f64) -> (f64, f64) {
        let mut threshold = threshold;
        // Widening the threshold for a positive bucket may split a negative one, and vice versa, so this
        // repeats until no bucket is split.
        loop {
            let mut count = self.zero_count;
            let mut wider = threshold;
            for (index, observed) in self.positive.iter().chain(&self.negative) {
                let (lower, upper) = self.bucket_bounds(*index);
                if lower < threshold {
                    count += observed;
                    if upper > threshold && *observed != 0.0 {
                        wider = wider.max(upper);
                    }
                }
            }
            if wider == threshold {
                return (count, threshold);
            }
            threshold = wider;
        }
    }

    /// Returns a copy with a wider zero bucket; see [`Histogram::zero_count_for`] for its actual threshold.
    #[must_use]
    pub fn with_zero_threshold(&self, threshold: f64) -> Self {
        let (zero_count, zero_threshold) = self.zero_count_for(threshold);
        let outside = |buckets: &Buckets| {
            let outside = |bucket: &&(i32, f64)| self.bucket_bounds(bucket.0).0 >= zero_threshold;
            buckets.iter().filter(outside).copied().collect()
        };
        Self {
            zero_count,
            zero_threshold,
            positive: outside(&self.positive),
            negative: outside(&self.negative),
            bounds: Vec::new(),
            ..*self
        }
    }

    /// Custom bounds that both histograms have.
    pub(super) fn common_bounds(&self, other: &Self) -> Vec<f64> {
        self.bounds.iter().filter(|bound| other.bounds.contains(bound)).copied().collect()
    }

    /// Returns a copy whose custom buckets are merged to `bounds`, which must be a subset of the current
    /// bounds.
    pub(super) fn with_bounds(&self, bounds: &[f64]) -> Self {
        let new_index = |index: i32| {
            let (_, upper) = self.bucket_bounds(index);
            bounds.partition_point(|bound| *bound < upper) as i32
        };
        Self {
            positive: reindex(&self.positive, new_index),
            negative: Vec::new(),
            bounds: bounds.to_vec(),
            ..*self
        }
    }
}

/// Moves buckets to new indices and adds those that get the same index.
fn reindex(buckets: &Buckets, new_index: impl Fn(i32) -> i32) -> Buckets {
    let mut out = Buckets::new();
    for (index, count) in buckets {
        let index = new_index(*index);
        match out.last_mut().filter(|last| last.0 == index) {
            Some(last) => last.1 += count,
            None => out.push((index, *count)),
        }
    }
    out
}
