//! Summaries of one label's values within a group. Each summary has a maximum size and is exact until it reaches that size. Counts and
//! quantiles do not depend on the order of the values.

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};
use query_shared::eval::kahan::KahanSum;
use query_shared::eval::quantile::weighted_quantile;

/// Maximum number of distinct numbers that are kept for quantiles.
pub const NUMBERS_MAX: usize = 4096;
/// Maximum number of hashes that are kept for a distinct count.
pub const HASHES_MAX: usize = 16_384;
/// Number of low mantissa bits that the first reduction drops. The remaining 12 bits give almost 4 decimal digits.
const FIRST_DROPPED_BITS: u32 = 40;

/// Count, sum, extremes and spread of numbers.
#[derive(Clone, Debug, Default)]
pub struct Moments {
    count: f64,
    sum: KahanSum,
    min: f64,
    max: f64,
    /// Running mean, and the sum of the squared distances from it (Welford's method).
    mean: f64,
    squares: f64,
}

impl Moments {
    /// Adds `value` `count` times.
    pub fn add(&mut self, value: f64, count: u64) {
        let count = count as f64;
        let is_first = self.count == 0.0;
        self.min = if is_first { value } else { self.min.min(value) };
        self.max = if is_first { value } else { self.max.max(value) };
        let total = self.count + count;
        let distance = value - self.mean;
        self.squares += distance * distance * self.count * count / total;
        self.mean = if is_first { value } else { self.mean + distance * count / total };
        self.count = total;
        self.sum.add(value * count);
    }

    fn or_nan(&self, value: f64) -> f64 {
        if self.count == 0.0 { f64::NAN } else { value }
    }

    /// Returns the sum. Like all other results, it is NaN if there are no values.
    pub fn sum(&self) -> f64 {
        self.or_nan(self.sum.value())
    }

    pub fn mean(&self) -> f64 {
        self.sum() / self.count
    }

    pub fn min(&self) -> f64 {
        self.or_nan(self.min)
    }

    pub fn max(&self) -> f64 {
        self.or_nan(self.max)
    }

    pub fn stddev(&self) -> f64 {
        (self.squares / self.count).sqrt()
    }
}

/// Counts the occurrences of each number. When there are too many distinct numbers, low bits are dropped from all of them until they fit.
#[derive(Clone, Debug, Default)]
pub struct Distribution {
    counts: HashMap<u64, u64, RandomState>,
    dropped_bits: u32,
}

impl Distribution {
    /// Adds `value`, which must be finite, `count` times.
    pub fn add(&mut self, value: f64, count: u64) {
        *self.counts.entry(value.to_bits() >> self.dropped_bits).or_default() += count;
        // This ends at 52 bits at the latest: sign and exponent have 4096 values.
        while self.counts.len() > NUMBERS_MAX {
            let more_bits = if self.dropped_bits == 0 { FIRST_DROPPED_BITS } else { 1 };
            self.dropped_bits += more_bits;
            for (bits, count) in std::mem::take(&mut self.counts) {
                *self.counts.entry(bits >> more_bits).or_default() += count;
            }
        }
    }

    pub fn is_exact(&self) -> bool {
        self.dropped_bits == 0
    }

    /// The `q` quantile, interpolated as by `quantile_over_time`; NaN without numbers.
    pub fn quantile(&self, q: f64) -> f64 {
        // A rounded number stands for the middle of its bucket, except that zero stays zero.
        let half = (1u64 << self.dropped_bits) >> 1;
        let middle = |bits: u64| match f64::from_bits(bits << self.dropped_bits) {
            0.0 => 0.0,
            least => f64::from_bits(least.to_bits() | half),
        };
        let mut values: Vec<_> = self.counts.iter().map(|(bits, count)| (middle(*bits), *count)).collect();
        weighted_quantile(q, &mut values)
    }

    pub fn held_bytes(&self) -> usize {
        self.counts.allocation_size()
    }
}

/// Estimates the number of distinct values by adaptive sampling. Only the hashes that end in `zero_bits` zero
/// bits are kept, and each stands for `2^zero_bits` values. Whenever there are too many, `zero_bits` grows by
/// one, which discards about half of them.
#[derive(Clone, Debug, Default)]
pub struct DistinctValues {
    hashes: HashSet<u64, RandomState>,
    /// Number of low bits that are zero in the hashes that are kept.
    zero_bits: u32,
}

impl DistinctValues {
    pub fn add(&mut self, hash: u64) {
        if hash.trailing_zeros() < self.zero_bits {
            return;
        }
        self.hashes.insert(hash);
        while self.hashes.len() > HASHES_MAX {
            self.zero_bits += 1;
            let is_kept = |hash: &u64| hash.trailing_zeros() >= self.zero_bits;
            // Removed entries would stay as tombstones and make the table grow.
            self.hashes = self.hashes.iter().copied().filter(is_kept).collect();
        }
    }

    pub fn is_exact(&self) -> bool {
        self.zero_bits == 0
    }

    pub fn count(&self) -> f64 {
        self.hashes.len() as f64 * f64::from(self.zero_bits).exp2()
    }

    pub fn held_bytes(&self) -> usize {
        self.hashes.allocation_size()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use xxhash_rust::xxh3::xxh3_64;

    #[test]
    fn quantiles_of_many_numbers_are_close_bounded_and_independent_of_order() {
        // From a microsecond to an hour.
        let values: Vec<f64> = (0..100_000).map(|at| 1e-6 * (f64::from(at) * 22e-5).exp()).collect();
        let mut rising = Distribution::default();
        let mut falling = Distribution::default();
        values.iter().for_each(|value| rising.add(*value, 1));
        values.iter().rev().for_each(|value| falling.add(*value, 1));
        assert!(!rising.is_exact() && rising.held_bytes() < 150_000);
        for q in [0.01, 0.5, 0.9, 0.99, 0.999] {
            let exact = values[(q * 99_999.0) as usize];
            assert!((rising.quantile(q) / exact - 1.0).abs() < 0.005, "{q}");
            assert_eq!(rising.quantile(q), falling.quantile(q));
        }
    }

    #[test]
    fn distinct_counts_are_exact_up_to_their_size_and_close_beyond() {
        let mut distinct = DistinctValues::default();
        for number in 1..=300_000u32 {
            distinct.add(xxh3_64(&number.to_le_bytes()));
            distinct.add(xxh3_64(&number.div_ceil(2).to_le_bytes()));
            let allowed = if number as usize <= HASHES_MAX { 0.0 } else { 0.035 };
            assert!((distinct.count() / f64::from(number) - 1.0).abs() <= allowed, "{number}");
        }
        assert!(distinct.held_bytes() < 300_000);
    }
}
