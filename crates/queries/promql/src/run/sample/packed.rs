//! Compact storage for the floats of a series while they wait to be evaluated.
//!
//! Scraped samples are evenly spaced, and most values are small integers, so a packed sample takes two to eight bytes instead of sixteen.
//! This matters because a query holds thousands of series but evaluates one at a time. Floats that the store returns in its own encoding
//! are even smaller and are kept as they are.

use base::unit::MS_NS;
use model::EncodedFloats;

/// Floats of a series in time order, with at most one at each time.
#[derive(Clone, Debug)]
pub enum PackedFloats {
    /// Floats in the encoding of the store.
    Stored(EncodedFloats),
    /// Floats that were packed by the query.
    Columns(FloatColumns),
}

/// Timestamps and values, each in the smallest lossless representation.
#[derive(Clone, Debug, PartialEq)]
pub struct FloatColumns {
    times: Times,
    values: Values,
}

/// Unix nanoseconds.
#[derive(Clone, Debug, PartialEq)]
enum Times {
    /// The timestamps are evenly spaced.
    Steady {
        first_ns: i64,
        step_ns: i64,
    },
    /// Milliseconds since the first time.
    Milliseconds {
        first_ns: i64,
        since_ms: Box<[u32]>,
    },
    Any(Box<[i64]>),
}

#[derive(Clone, Debug, PartialEq)]
enum Values {
    /// Values stored as integer offsets from the smallest value.
    Short {
        least: f64,
        above: Box<[u16]>,
    },
    Medium {
        least: f64,
        above: Box<[u32]>,
    },
    Any(Box<[f64]>),
}

impl PackedFloats {
    /// Packs floats. Returns `None` unless the timestamps are strictly increasing.
    pub fn new(ts_ns: &[i64], values: &[f64]) -> Option<Self> {
        Some(Self::Columns(FloatColumns { times: Times::new(ts_ns)?, values: Values::new(values) }))
    }

    /// Number of floats.
    pub fn count(&self) -> usize {
        match self {
            Self::Stored(floats) => floats.count as usize,
            Self::Columns(columns) => columns.count(),
        }
    }

    /// Times of the first and the last float.
    pub fn times_ns(&self) -> (i64, i64) {
        match self {
            Self::Stored(floats) => floats.times_ns,
            Self::Columns(columns) => columns.times_ns(),
        }
    }

    /// Appends the floats to `out`.
    pub fn unpack(&self, out: &mut Vec<(i64, f64)>) {
        match self {
            Self::Stored(floats) => floats.decode(out),
            Self::Columns(columns) => columns.unpack(out),
        }
    }

    /// Whether a float may be a staleness marker.
    pub fn may_have_markers(&self) -> bool {
        match self {
            Self::Stored(floats) => floats.may_have_markers,
            Self::Columns(columns) => columns.may_have_markers(),
        }
    }

    /// Memory in bytes, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        let heap_bytes = match self {
            Self::Stored(floats) => floats.bytes.len(),
            Self::Columns(columns) => columns.heap_bytes(),
        };
        (size_of::<Self>() + heap_bytes) as u64
    }
}

impl FloatColumns {
    fn count(&self) -> usize {
        match &self.values {
            Values::Short { above, .. } => above.len(),
            Values::Medium { above, .. } => above.len(),
            Values::Any(values) => values.len(),
        }
    }

    fn times_ns(&self) -> (i64, i64) {
        match &self.times {
            Times::Steady { first_ns, step_ns } => {
                (*first_ns, first_ns + step_ns * (self.count() as i64 - 1))
            }
            Times::Milliseconds { first_ns, since_ms } => {
                (*first_ns, first_ns + since_ms.last().map_or(0, |since_ms| i64::from(*since_ms) * MS_NS))
            }
            Times::Any(ts_ns) => (ts_ns.first().copied().unwrap_or(0), ts_ns.last().copied().unwrap_or(0)),
        }
    }

    fn unpack(&self, out: &mut Vec<(i64, f64)>) {
        match &self.values {
            Values::Short { least, above } => {
                self.times.join(above.iter().map(|above| least + f64::from(*above)), out);
            }
            Values::Medium { least, above } => {
                self.times.join(above.iter().map(|above| least + f64::from(*above)), out);
            }
            Values::Any(values) => self.times.join(values.iter().copied(), out),
        }
    }

    fn may_have_markers(&self) -> bool {
        matches!(&self.values, Values::Any(values) if values.iter().any(|value| value.is_nan()))
    }

    fn heap_bytes(&self) -> usize {
        let times = match &self.times {
            Times::Steady { .. } => 0,
            Times::Milliseconds { since_ms, .. } => size_of_val(&**since_ms),
            Times::Any(ts_ns) => size_of_val(&**ts_ns),
        };
        let values = match &self.values {
            Values::Short { above, .. } => size_of_val(&**above),
            Values::Medium { above, .. } => size_of_val(&**above),
            Values::Any(values) => size_of_val(&**values),
        };
        times + values
    }
}

impl Times {
    /// Chooses the smallest representation. Returns `None` if `ts_ns` is empty or not strictly increasing.
    fn new(ts_ns: &[i64]) -> Option<Self> {
        let first_ns = *ts_ns.first()?;
        let step_ns = ts_ns.get(1).map_or(0, |second_ns| second_ns.wrapping_sub(first_ns));
        // Without an early exit, the compiler can vectorize the loop.
        let steps_ns = ts_ns.iter().zip(ts_ns.get(1..)?).map(|(one, next)| next.wrapping_sub(*one));
        if step_ns >= 0 && steps_ns.fold(0, |bits, other_ns| bits | (other_ns ^ step_ns)) == 0 {
            let length_ns = step_ns.checked_mul(ts_ns.len() as i64 - 1);
            let last_ns = length_ns.and_then(|length_ns| first_ns.checked_add(length_ns));
            let is_ascending = ts_ns.len() == 1 || step_ns > 0 && last_ns.as_ref() == ts_ns.last();
            return is_ascending.then_some(Self::Steady { first_ns, step_ns });
        }
        if !ts_ns.is_sorted_by(|a, b| a < b) {
            return None;
        }
        let since_ms = |ts_ns: &i64| {
            let since_ns = ts_ns.wrapping_sub(first_ns) as u64;
            let is_whole = since_ns.is_multiple_of(MS_NS as u64);
            u32::try_from(since_ns / MS_NS as u64).ok().filter(|_| is_whole)
        };
        Some(match ts_ns.iter().map(since_ms).collect() {
            Some(since_ms) => Self::Milliseconds { first_ns, since_ms },
            None => Self::Any(ts_ns.into()),
        })
    }

    /// Appends `values` with their times to `out`.
    fn join(&self, values: impl ExactSizeIterator<Item = f64>, out: &mut Vec<(i64, f64)>) {
        match self {
            Self::Steady { first_ns, step_ns } => {
                let mut next_ns = *first_ns;
                let step_ns = *step_ns;
                out.extend(values.map(move |value| {
                    let ts_ns = next_ns;
                    next_ns = next_ns.wrapping_add(step_ns);
                    (ts_ns, value)
                }));
            }
            Self::Milliseconds { first_ns, since_ms } => {
                let ts_ns = since_ms.iter().map(|since_ms| first_ns + i64::from(*since_ms) * MS_NS);
                out.extend(ts_ns.zip(values));
            }
            Self::Any(ts_ns) => out.extend(ts_ns.iter().copied().zip(values)),
        }
    }
}

impl Values {
    /// Stores the values as 16-bit or 32-bit offsets from their minimum, if that restores each of them bit
    /// for bit. For example, 1000, 1003 and 1010 become 0, 3 and 10.
    fn new(values: &[f64]) -> Self {
        /// Adding 2^52 to a smaller integer puts that integer into the low bits of the float. Unlike a cast, this can be vectorized.
        const SHIFT: f64 = (1u64 << 52) as f64;
        let less = |least: f64, value: &f64| if *value < least { *value } else { least };
        // The minimum uses four explicit lanes, because the compiler may not reorder float operations to vectorize them.
        let (fours, rest) = values.as_chunks::<4>();
        let lanes = fours
            .iter()
            .fold([f64::INFINITY; 4], |least, four| std::array::from_fn(|at| less(least[at], &four[at])));
        let least = lanes.iter().chain(rest).fold(f64::INFINITY, less);
        let distance = |value: &f64| (value - least + SHIFT).to_bits() ^ SHIFT.to_bits();
        // `distance_bits` is the OR of all offsets, which gives their width. `lost_bits` is non-zero if any
        // value does not survive the round trip.
        let (distance_bits, lost_bits) = values.iter().fold((0, 0), |(distance_bits, lost_bits), value| {
            let restored = least + (value - least + SHIFT - SHIFT);
            (distance_bits | distance(value), lost_bits | (restored.to_bits() ^ value.to_bits()))
        });
        let above = values.iter().map(distance);
        match (lost_bits, distance_bits) {
            (0, 0..=0xffff) => Self::Short { least, above: above.map(|above| above as u16).collect() },
            (0, 0..=0xffff_ffff) => Self::Medium { least, above: above.map(|above| above as u32).collect() },
            _ => Self::Any(values.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn unpacked(packed: &PackedFloats) -> Vec<(i64, u64)> {
        let mut out = Vec::new();
        packed.unpack(&mut out);
        out.into_iter().map(|(ts_ns, value)| (ts_ns, value.to_bits())).collect()
    }

    fn times() -> impl Strategy<Value = Vec<i64>> {
        let steady = (any::<i64>(), 0i64..3, 1usize..9).prop_map(|(first_ns, step_ns, count)| {
            (0..count as i64).map(|at| first_ns.wrapping_add(at * step_ns * MS_NS)).collect()
        });
        let any_times = proptest::collection::vec(any::<i64>(), 1..5);
        let milliseconds = proptest::collection::btree_set(0i64..1000, 1..9)
            .prop_map(|times| times.into_iter().map(|ts_ms| ts_ms * MS_NS).collect());
        prop_oneof![steady, any_times, milliseconds]
    }

    fn value() -> impl Strategy<Value = f64> {
        let special = [0.0, -0.0, f64::NAN, f64::INFINITY, 9.3e18, -9.3e18, 9_223_372_036_854_775_808.0, 0.5];
        prop_oneof![
            (-3i64..70_000).prop_map(|value| value as f64),
            (0i64..1 << 33).prop_map(|value| value as f64),
            any::<u64>().prop_map(f64::from_bits),
            proptest::sample::select(special.to_vec()),
        ]
    }

    proptest! {
        #[test]
        fn floats_are_restored(ts_ns in times(), values in proptest::collection::vec(value(), 9)) {
            let values = &values[..ts_ns.len()];
            let packed = PackedFloats::new(&ts_ns, values);
            prop_assert_eq!(packed.is_some(), ts_ns.is_sorted_by(|a, b| a < b));
            if let Some(packed) = packed {
                let bits = values.iter().map(|value| value.to_bits());
                prop_assert_eq!(unpacked(&packed), ts_ns.iter().copied().zip(bits).collect::<Vec<_>>());
                prop_assert_eq!(packed.count(), values.len());
                prop_assert_eq!(packed.times_ns(), (ts_ns[0], ts_ns[ts_ns.len() - 1]));
            }
        }
    }

    #[test]
    fn scraped_counters_take_two_bytes() {
        let ts_ns: Vec<i64> = (0..160).map(|at| at * 15_000 * MS_NS).collect();
        let values: Vec<f64> = (0..160).map(|at| 1e12 + f64::from(at)).collect();
        let packed = PackedFloats::new(&ts_ns, &values).unwrap();
        assert_eq!(packed.held_bytes(), 2 * 160 + size_of::<PackedFloats>() as u64);
    }
}
