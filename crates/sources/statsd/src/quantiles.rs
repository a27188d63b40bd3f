//! Approximate quantiles over a sliding window.
//!
//! The window is divided into `age_buckets` parts of equal length, and old parts are dropped whole. Each part
//! counts its values in logarithmic bins. `values` sorts the bins of all parts and finds each quantile by
//! their cumulative weight.

use crate::mapping::Options;

/// A bin holds the numbers with the same sign, exponent and first five mantissa bits. They differ by less than 1/32.
const BIN_SHIFT: u32 = 52 - 5;
/// Bins that are allocated at once. Doubling would leave much of the memory limit unused.
const GROWTH: usize = 16;

#[derive(Clone, Copy, Debug)]
struct Bin {
    /// The first value that fell into the bin. Reporting it makes the quantiles of a constant series exact.
    value: f64,
    weight: f64,
}

/// The parts of the window, oldest first: the number of each (see `part_at`) and its bins.
#[derive(Debug, Default)]
pub struct Quantiles(Vec<(i64, Vec<Bin>)>);

fn part_at(now_ns: i64, options: &Options) -> i64 {
    now_ns / (options.max_age_ns / i64::from(options.age_buckets)).max(1)
}

impl Quantiles {
    /// Adds a value. Returns false if it needs more memory and `can_grow` is false.
    pub fn add(&mut self, value: f64, weight: f64, now_ns: i64, options: &Options, can_grow: bool) -> bool {
        let part = part_at(now_ns, options);
        if self.0.last().is_none_or(|(last, _)| *last != part) {
            self.expire(part, options);
            self.0.push((part, Vec::new()));
        }
        let Some((_, bins)) = self.0.last_mut() else { return false };
        match bins
            .binary_search_by_key(&(value.to_bits() >> BIN_SHIFT), |bin| bin.value.to_bits() >> BIN_SHIFT)
        {
            Ok(at) => bins[at].weight += weight,
            Err(_) if !can_grow => return false,
            Err(at) => {
                if bins.len() == bins.capacity() {
                    bins.reserve_exact(GROWTH);
                }
                bins.insert(at, Bin { value, weight });
            }
        }
        true
    }

    fn expire(&mut self, current: i64, options: &Options) {
        self.0.retain(|(part, _)| current.abs_diff(*part) < u64::from(options.age_buckets));
    }

    pub fn bytes(&self) -> usize {
        self.0.iter().map(|part| size_of_val(part) + part.1.capacity() * size_of::<Bin>()).sum()
    }

    /// Returns the quantiles of `options`, which are NaN for an empty window.
    pub fn values(&mut self, now_ns: i64, options: &Options) -> Vec<f64> {
        self.expire(part_at(now_ns, options), options);
        let mut bins: Vec<Bin> = self.0.iter().flat_map(|(_, bins)| bins).copied().collect();
        bins.sort_by(|a, b| a.value.total_cmp(&b.value));
        // Turn the weights into running totals, which can be searched for each quantile.
        let mut total = 0.0;
        for bin in &mut bins {
            total += bin.weight;
            bin.weight = total;
        }
        let bin_at = |quantile: &f64| bins.get(bins.partition_point(|bin| bin.weight < quantile * total));
        options.quantiles.iter().map(|quantile| bin_at(quantile).map_or(f64::NAN, |bin| bin.value)).collect()
    }
}
