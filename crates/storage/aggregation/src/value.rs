//! Floats and native histograms as values that can be added and scaled.

use model::sample::{Buckets as StoredBuckets, CUSTOM_SCHEMA, Histogram, ResetHint, Sample};

/// Index and count of each bucket that is not empty, ascending by index.
type Buckets = Vec<(i32, f64)>;

/// Properties that all values of a sum must share.
#[derive(Clone, Debug, PartialEq)]
pub enum Layout {
    Float,
    Histogram { is_gauge: bool, zero_threshold: f64, custom_bounds: Option<Vec<f64>> },
}

/// A native histogram, or a float sample, whose value is stored in `count`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Value {
    pub count: f64,
    sum: f64,
    zero_count: f64,
    schema: i32,
    /// Positive and negative buckets.
    buckets: [Buckets; 2],
}

impl Layout {
    pub fn of(histogram: &Histogram) -> Self {
        Self::Histogram {
            is_gauge: histogram.reset_hint == ResetHint::Gauge,
            zero_threshold: histogram.zero_threshold,
            custom_bounds: (histogram.schema == CUSTOM_SCHEMA).then(|| histogram.custom_values.clone()),
        }
    }

    /// Converts `value` to the stored form.
    pub fn sample(&self, value: &Value) -> Sample {
        let Self::Histogram { is_gauge, zero_threshold, custom_bounds } = self else {
            return Sample::Float(value.count);
        };
        Sample::Histogram(Box::new(Histogram {
            schema: value.schema,
            is_integer: false,
            reset_hint: if *is_gauge { ResetHint::Gauge } else { ResetHint::Unknown },
            zero_threshold: *zero_threshold,
            zero_count: value.zero_count,
            count: value.count,
            sum: value.sum,
            positive: to_spans(&value.buckets[0]),
            negative: to_spans(&value.buckets[1]),
            custom_values: custom_bounds.clone().unwrap_or_default(),
        }))
    }
}

impl Value {
    pub fn float(count: f64) -> Self {
        Self { count, ..Self::default() }
    }

    pub fn histogram(stored: &Histogram) -> Self {
        let Histogram { count, sum, zero_count, schema, .. } = *stored;
        let buckets = [from_spans(&stored.positive), from_spans(&stored.negative)];
        Self { count, sum, zero_count, schema, buckets }
    }

    /// Returns zero in the same schema.
    pub fn zero(&self) -> Self {
        Self { schema: self.schema, ..Self::default() }
    }

    pub fn bucket_count(&self) -> usize {
        self.buckets[0].len() + self.buckets[1].len()
    }

    fn counts(&self) -> impl Iterator<Item = f64> {
        self.buckets.iter().flatten().map(|bucket| bucket.1).chain([self.count, self.zero_count])
    }

    pub fn is_finite(&self) -> bool {
        self.sum.is_finite() && self.counts().all(f64::is_finite)
    }

    /// Adds `other` times `factor`. The result has the coarser schema, as in PromQL.
    pub fn add(&mut self, other: &Self, factor: f64) {
        self.count += other.count * factor;
        self.sum += other.sum * factor;
        self.zero_count += other.zero_count * factor;
        let schema = self.schema.min(other.schema);
        if self.bucket_count() + other.bucket_count() > 0 {
            for (own, added) in self.buckets.iter_mut().zip(&other.buckets) {
                let mut all = coarser(own, self.schema.abs_diff(schema));
                let added = coarser(added, other.schema.abs_diff(schema));
                all.extend(added.into_iter().map(|(index, count)| (index, count * factor)));
                all.sort_by_key(|bucket| bucket.0);
                *own = coarser(&all, 0);
            }
        }
        self.schema = schema;
    }

    /// Interpolates linearly: returns the value at `fraction` of the way from `self` to `next`.
    pub fn toward(&self, next: &Self, fraction: f64) -> Self {
        let mut change = next.clone();
        let mut value = self.clone();
        change.add(self, -1.0);
        value.add(&change, fraction);
        value
    }

    /// Returns the increase of a counter since `before`, or `None` if it was reset.
    pub fn increase_since(&self, before: &Self) -> Option<Self> {
        let mut change = self.clone();
        change.add(before, -1.0);
        let is_reset = self.schema > before.schema || change.counts().any(|count| count < 0.0);
        (!is_reset).then_some(change)
    }
}

/// Lowers the schema by `steps`, each of which merges pairs of buckets: 1 and 2 become 1, and 3 and 4
/// become 2. Even with 0 steps, it adds up adjacent entries with equal indices and removes empty buckets.
fn coarser(buckets: &Buckets, steps: u32) -> Buckets {
    let mut out = Buckets::with_capacity(buckets.len());
    for (index, count) in buckets {
        let index = (index.wrapping_sub(1) >> steps.min(31)).wrapping_add(1);
        match out.last_mut() {
            Some(last) if last.0 == index => last.1 += count,
            _ => out.push((index, *count)),
        }
    }
    out.retain(|bucket| bucket.1 != 0.0);
    out
}

/// Converts the stored form to indexed buckets. Each span is (offset from the end of the previous span,
/// length), so the spans `(1, 2), (3, 1)` give the indices 1, 2 and 6.
fn from_spans(stored: &StoredBuckets) -> Buckets {
    let mut buckets = Buckets::new();
    let mut counts = stored.counts.iter();
    let mut index = 0i32;
    for (offset, length) in &stored.spans {
        index = index.saturating_add(*offset);
        for count in counts.by_ref().take(*length as usize) {
            buckets.extend((*count != 0.0).then_some((index, *count)));
            index = index.saturating_add(1);
        }
    }
    buckets.shrink_to_fit();
    buckets
}

fn to_spans(buckets: &Buckets) -> StoredBuckets {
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
