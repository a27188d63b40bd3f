//! Buckets of Prometheus' native histograms.
//!
//! In a histogram of schema `s`, the upper bound of bucket `i` is `2^(i * 2^-s)`, and its lower bound is the upper bound of
//! bucket `i - 1`. So the next lower schema merges every two neighbouring buckets.

use model::sample::{Buckets, Histogram};

/// Schema with the highest resolution that is stored.
pub const SCHEMA_MAX: i32 = 8;

/// Schema with the lowest resolution.
pub const SCHEMA_MIN: i32 = -4;

/// Encodes buckets as spans. `counts` are pairs of index and count with ascending indices. For example, the
/// indices 2, 3 and 6 become the spans `(2, 2)` and `(2, 1)`, each a gap and a length. `None` when a distance
/// between buckets exceeds 32 bits.
pub fn to_spans(counts: impl IntoIterator<Item = (i64, f64)>) -> Option<Buckets> {
    let mut out = Buckets::default();
    let mut next = 0;
    for (index, count) in counts {
        match (index.checked_sub(next)?, out.spans.last_mut()) {
            (0, Some((_, length))) => *length += 1,
            (gap, _) => out.spans.push((i32::try_from(gap).ok()?, 1)),
        }
        out.counts.push(count);
        next = index + 1;
    }
    Some(out)
}

/// Iterates over the buckets as pairs of index and count. Spans that are longer than the list of counts are cut.
pub fn iter_counts(buckets: &Buckets) -> impl Iterator<Item = (i64, f64)> + '_ {
    let mut end = 0i64;
    let indices = buckets.spans.iter().flat_map(move |(offset, length)| {
        let start = end + i64::from(*offset);
        end = start + i64::from(*length);
        start..end
    });
    indices.zip(buckets.counts.iter().copied())
}

/// Merges buckets until the histogram has the resolution of `schema`. Has no effect when its resolution is not higher.
pub fn reduce_resolution(histogram: &mut Histogram, schema: i32) {
    let steps = histogram.schema.saturating_sub(schema);
    if steps <= 0 {
        return;
    }
    let steps = steps.min(32) as u32;
    for side in [&mut histogram.positive, &mut histogram.negative] {
        *side = merge_buckets(side, steps);
    }
    histogram.schema = schema;
}

/// Number of buckets of both signs.
pub fn bucket_count(histogram: &Histogram) -> usize {
    histogram.positive.counts.len() + histogram.negative.counts.len()
}

/// Merges buckets until there are at most `buckets_max`. Returns false if even the lowest resolution has more.
pub fn reduce_to(histogram: &mut Histogram, buckets_max: usize) -> bool {
    while bucket_count(histogram) > buckets_max && histogram.schema > SCHEMA_MIN {
        reduce_resolution(histogram, histogram.schema - 1);
    }
    bucket_count(histogram) <= buckets_max
}

/// Adds two exponential histograms in the lower of their resolutions. `None` if their zero buckets differ in width, or if one has
/// custom buckets.
pub fn add(sum: &Histogram, other: &Histogram) -> Option<Histogram> {
    if sum.zero_threshold != other.zero_threshold || sum.schema.min(other.schema) < SCHEMA_MIN {
        return None;
    }
    // An empty histogram is compatible with any schema, so it must not lower the resolution.
    let schema = match (sum.count == 0.0, bucket_count(other) == 0) {
        (true, _) => other.schema,
        (false, true) => sum.schema,
        (false, false) => sum.schema.min(other.schema),
    };
    let [mut sum, mut other] = [sum.clone(), other.clone()];
    reduce_resolution(&mut sum, schema);
    reduce_resolution(&mut other, schema);
    let add_buckets = |one: &Buckets, other: &Buckets| {
        let mut counts = std::collections::BTreeMap::new();
        for (index, count) in iter_counts(one).chain(iter_counts(other)) {
            *counts.entry(index).or_insert(0.0) += count;
        }
        to_spans(counts)
    };
    Some(Histogram {
        schema,
        is_integer: sum.is_integer && other.is_integer,
        zero_count: sum.zero_count + other.zero_count,
        count: sum.count + other.count,
        sum: sum.sum + other.sum,
        positive: add_buckets(&sum.positive, &other.positive)?,
        negative: add_buckets(&sum.negative, &other.negative)?,
        ..sum
    })
}

/// Merges each group of `2^steps` neighbouring buckets.
fn merge_buckets(side: &Buckets, steps: u32) -> Buckets {
    let mut merged: Vec<(i64, f64)> = Vec::new();
    for (index, count) in iter_counts(side) {
        // Divide by `2^steps`, rounding up, because an index names the upper bound. With one step, 1 and 2
        // become 1, and 3 and 4 become 2.
        let index = ((index - 1) >> steps) + 1;
        match merged.last_mut() {
            Some((last, sum)) if *last == index => *sum += count,
            _ => merged.push((index, count)),
        }
    }
    // Merging moves all indices closer to 0, so they still fit.
    to_spans(merged).unwrap_or_default()
}

#[cfg(test)]
mod tests;
