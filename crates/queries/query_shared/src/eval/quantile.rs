//! Quantiles, interpolated as in Prometheus.

use std::cmp::Ordering;

/// Computes the `q` quantile of `values`, which are reordered. NaN counts as the smallest value.
pub fn quantile(q: f64, values: &mut [f64]) -> f64 {
    if values.is_empty() || q.is_nan() {
        return f64::NAN;
    }
    if q < 0.0 {
        return f64::NEG_INFINITY;
    }
    if q > 1.0 {
        return f64::INFINITY;
    }
    let rank = q * (values.len() - 1) as f64;
    let lower = rank.floor() as usize;
    let weight = rank - rank.floor();
    // A full sort is not needed: only the two values next to the rank matter.
    let (_, low, above) = values.select_nth_unstable_by(lower.min(values.len() - 1), nan_first);
    let low = *low;
    let high = above.iter().copied().min_by(nan_first).unwrap_or(low);
    low * (1.0 - weight) + high * weight
}

/// Computes the `q` quantile of `values`, which are reordered. Each item is a value and its number of
/// occurrences, which must be at least one. NaN counts as the smallest value.
pub fn weighted_quantile(q: f64, values: &mut [(f64, u64)]) -> f64 {
    let count: u64 = values.iter().map(|(_, count)| *count).sum();
    if count == 0 || q.is_nan() {
        return f64::NAN;
    }
    if q < 0.0 {
        return f64::NEG_INFINITY;
    }
    if q > 1.0 {
        return f64::INFINITY;
    }
    let rank = q * (count - 1) as f64;
    let weight = rank - rank.floor();
    let lower = (rank.floor() as u64).min(count - 1);
    let (low, high) = values_at_rank(values, lower);
    low * (1.0 - weight) + high * weight
}

/// Returns the value at the zero-based `rank`, counting occurrences, and the value at the next rank (the same
/// if there is none). This is a weighted quickselect: each round partitions at the middle entry and continues
/// in the half that holds the rank.
fn values_at_rank(mut values: &mut [(f64, u64)], mut rank: u64) -> (f64, f64) {
    // Smallest value above the current slice: it follows the largest value of the slice.
    let mut next_above = None;
    loop {
        let middle = values.len() / 2;
        let (below, (value, count), above) =
            values.select_nth_unstable_by(middle, |a, b| nan_first(&a.0, &b.0));
        let value = *value;
        let count = *count;
        let before: u64 = below.iter().map(|(_, count)| *count).sum();
        if rank < before {
            next_above = Some(value);
            values = below;
        } else if rank < before + count {
            let smallest_above = || above.iter().map(|(value, _)| *value).min_by(nan_first);
            let next = if rank + 1 < before + count { Some(value) } else { smallest_above().or(next_above) };
            return (value, next.unwrap_or(value));
        } else {
            rank -= before + count;
            if above.is_empty() {
                return (value, value);
            }
            values = above;
        }
    }
}

fn nan_first(a: &f64, b: &f64) -> Ordering {
    b.is_nan().cmp(&a.is_nan()).then_with(|| a.total_cmp(b))
}

#[cfg(test)]
mod tests;
