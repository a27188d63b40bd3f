//! Buckets of Prometheus' native histograms.
//!
//! In a histogram of schema `s`, the upper bound of bucket `i` is `2^(i * 2^-s)`, and its lower bound is the upper bound of
//! bucket `i - 1`. So the next lower schema merges every two neighbouring buckets.

use model::sample::{Buckets, Histogram};

/// Schema with the highest resolution that is stored.
pub const SCHEMA_MAX: i32 = 8;

/// Schema with the lowest resolution.
pub const SCHEMA_MIN: i32 = -4;

/// Encodes buckets as spans. `counts` are pairs of index and count with ascending indices. `None` when a distance between
/// buckets exceeds 32 bits.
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

/// Merges each group of `2^steps` neighbouring buckets.
fn merge_buckets(side: &Buckets, steps: u32) -> Buckets {
    let mut merged: Vec<(i64, f64)> = Vec::new();
    for (index, count) in iter_counts(side) {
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
