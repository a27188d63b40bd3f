//! Histograms of durations, with explicit or exponential buckets.
//!
//! An exponential histogram starts at the finest scale, `SCALE_MAX`. Whenever its values span more buckets
//! than the layout allows, neighbouring buckets are merged in pairs, which lowers the scale by one.

use base::unit::Period;
use config::keys::Keys;
use model::varint::{self, zigzag};
use std::collections::BTreeMap;
use wire::protobuf::{put_bytes, put_message, put_varint};

const DEFAULT_BOUNDS_MS: [i64; 16] =
    [2, 4, 6, 8, 10, 50, 100, 200, 400, 800, 1000, 1400, 2000, 5000, 10_000, 15_000];
const SCALE_MAX: i32 = 20;
const SIZES: std::ops::RangeInclusive<i64> = 2..=16_384;

/// The buckets of all histograms of a metric.
#[derive(Clone, Debug)]
pub enum Layout {
    /// Upper bounds in ascending order.
    Explicit(Vec<f64>),
    /// The largest number of buckets.
    Exponential(i64),
}

impl Layout {
    /// Reads the bucket bounds from the list `key`, and expresses them in units of `unit_ns` nanoseconds.
    pub fn explicit(keys: &Keys, key: &str, unit_ns: f64) -> Self {
        let default = || DEFAULT_BOUNDS_MS.iter().map(|ms| Period(ms * 1_000_000)).collect();
        let bounds: Vec<Period> = keys.read(key).unwrap_or_else(default);
        if !bounds.is_sorted_by_key(|bound| bound.0) {
            keys.refuse(key, "write the bounds in ascending order");
        }
        Self::Explicit(bounds.iter().map(|bound| bound.0 as f64 / unit_ns).collect())
    }

    /// Reads the number of buckets from `key`; `None` if it is absent or 0.
    pub fn exponential(keys: &Keys, key: &str) -> Option<Self> {
        let size = keys.read(key).filter(|size| *size != 0)?;
        if !SIZES.contains(&size) {
            keys.refuse(key, &format!("{size} is not between {} and {}", SIZES.start(), SIZES.end()));
        }
        Some(Self::Exponential(size))
    }

    /// The largest number of buckets.
    pub fn buckets(&self) -> usize {
        match self {
            Self::Explicit(bounds) => bounds.len() + 1,
            Self::Exponential(size) => *size as usize,
        }
    }
}

/// A histogram of non-negative values.
#[derive(Debug, Default)]
pub struct Histogram {
    sum: f64,
    extremes: Option<(f64, f64)>,
    zeros: u64,
    /// The number of times that the resolution of exponential buckets was halved.
    halvings: i32,
    counts: BTreeMap<i64, u64>,
}

impl Histogram {
    /// Counts `value` `weight` times.
    pub fn observe(&mut self, layout: &Layout, value: f64, weight: u64) {
        self.sum += value * weight as f64;
        self.extremes =
            Some(self.extremes.map_or((value, value), |(min, max)| (min.min(value), max.max(value))));
        let count = match layout {
            Layout::Explicit(bounds) => {
                self.counts.entry(bounds.partition_point(|bound| *bound < value) as i64).or_default()
            }
            Layout::Exponential(_) if value == 0.0 => &mut self.zeros,
            Layout::Exponential(_) => {
                // At scale `s`, bucket `i` covers the values above `2^(i / 2^s)`, up to and including
                // `2^((i + 1) / 2^s)`. Shifting the index right by one bit lowers the scale by one.
                let finest = (value.log2() * f64::from(SCALE_MAX).exp2()).ceil() as i64 - 1;
                self.counts.entry(finest >> self.halvings).or_default()
            }
        };
        *count = count.saturating_add(weight);
        while matches!(layout, Layout::Exponential(size) if self.indexes().end - self.indexes().start > *size)
        {
            self.halvings += 1;
            for (index, count) in std::mem::take(&mut self.counts) {
                let merged = self.counts.entry(index >> 1).or_default();
                *merged = merged.saturating_add(count);
            }
        }
    }

    fn indexes(&self) -> std::ops::Range<i64> {
        let ends = self.counts.first_key_value().zip(self.counts.last_key_value());
        ends.map_or(0..0, |((first, _), (last, _))| *first..last + 1)
    }

    /// Appends the sum and the buckets to an encoded OTLP data point.
    pub fn put(&self, layout: &Layout, out: &mut Vec<u8>) {
        const SUM: u8 = 5;
        let count = |index: i64| self.counts.get(&index).copied().unwrap_or(0);
        put_fixed(out, SUM, self.sum.to_bits());
        if let Layout::Explicit(bounds) = layout {
            let bucket_counts = 6;
            let explicit_bounds = 7;
            let counts = (0..=bounds.len() as i64).flat_map(|index| count(index).to_le_bytes());
            put_message(out, bucket_counts, |out| out.extend(counts));
            let bounds: Vec<u8> = bounds.iter().flat_map(|bound| bound.to_le_bytes()).collect();
            return put_bytes(out, explicit_bounds, &bounds);
        }
        let scale = 6;
        let zero_count = 7;
        let positive = 8;
        let min = 12;
        let max = 13;
        if !self.counts.is_empty() {
            put_varint(out, scale, zigzag(i64::from(SCALE_MAX - self.halvings)));
        }
        put_fixed(out, zero_count, self.zeros);
        put_message(out, positive, |out| {
            put_varint(out, 1, zigzag(self.indexes().start));
            put_message(out, 2, |out| self.indexes().for_each(|index| varint::put(out, count(index))));
        });
        if let Some((lowest, highest)) = self.extremes {
            put_fixed(out, min, lowest.to_bits());
            put_fixed(out, max, highest.to_bits());
        }
    }
}

/// Appends a protobuf `fixed64` field. `number` must be below 16, so that the tag fits into one byte.
pub fn put_fixed(out: &mut Vec<u8>, number: u8, bits: u64) {
    out.push(number << 3 | 1);
    out.extend(bits.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exponential_buckets_count_the_values_between_their_bounds() {
        let values: Vec<f64> = (1..400).map(|step| f64::from(step).powi(3) * 0.000_7).collect();
        for size in [2, 7, 160] {
            let mut histogram = Histogram::default();
            values.iter().for_each(|value| histogram.observe(&Layout::Exponential(size), *value, 1));
            let bound = |index: i64| (index as f64 * f64::from(histogram.halvings - SCALE_MAX).exp2()).exp2();
            assert!((size / 2..=size).contains(&(histogram.indexes().count() as i64)));
            for (index, count) in &histogram.counts {
                let inside =
                    values.iter().filter(|value| bound(*index) < **value && **value <= bound(index + 1));
                assert_eq!(inside.count() as u64, *count, "bucket {index} of {size}");
            }
        }
    }
}
