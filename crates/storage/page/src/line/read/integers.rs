//! Decodes the byte planes of integer columns.
//!
//! The first plane holds the lowest byte of every stored number, the second plane the next byte, and so on. A
//! stored number is the difference from the column's base or, with deltas, the zigzag-encoded difference from
//! the previous number.

use super::positions::{Positions, select};
use crate::line::layout::integers::IntegerLayout;

/// If fewer than one number in this many is needed, the deltas between them are only summed.
const SPARSE_ONE_IN: usize = 16;

/// The one or two byte planes of a column without deltas. Equal numbers have equal bytes, so they can be
/// compared without being decoded.
#[derive(Clone, Copy, Debug)]
pub struct NarrowPlanes<'p> {
    /// Lower byte of each number.
    pub low: &'p [u8],
    /// Upper byte of each number; empty in a column with one plane.
    pub high: &'p [u8],
    /// Upper bound, exclusive, of `low` and `high` combined.
    pub limit: usize,
}

impl IntegerLayout {
    /// Decodes the `count` numbers of `planes`, which have [`IntegerLayout::planes_len`] bytes.
    pub fn decode(&self, planes: &[u8], count: usize) -> Vec<u64> {
        let stored = self.stored_count(count);
        let mut numbers = Vec::with_capacity(count);
        if self.is_delta && count > 0 {
            numbers.push(self.base);
        }
        let first_stored = numbers.len();
        let mut planes = planes.chunks_exact(stored.max(1)).enumerate().take(8);
        // Most columns have one or two planes, which need no buffer of zeros.
        match (planes.next(), planes.next()) {
            (Some((_, low)), Some((_, high))) => numbers
                .extend(low.iter().zip(high).map(|(low, high)| u64::from(*low) | u64::from(*high) << 8)),
            (Some((_, low)), None) => numbers.extend(low.iter().copied().map(u64::from)),
            (None, _) => {}
        }
        numbers.resize(first_stored + stored, 0);
        for (plane, bytes) in planes {
            for (number, byte) in numbers[first_stored..].iter_mut().zip(bytes) {
                *number |= u64::from(*byte) << (8 * plane);
            }
        }
        if self.is_delta {
            let mut previous = self.base;
            for number in &mut numbers[first_stored..] {
                previous = previous.wrapping_add(unzigzag(*number));
                *number = previous;
            }
        } else {
            numbers.iter_mut().for_each(|number| *number = number.wrapping_add(self.base));
        }
        numbers
    }

    /// Decodes only the numbers at `positions`. Otherwise like [`IntegerLayout::decode`].
    pub fn decode_selected(&self, planes: &[u8], count: usize, positions: Positions<'_>) -> Vec<u64> {
        if let Some(few) = positions.filter(|few| self.is_delta && few.len() * SPARSE_ONE_IN < count) {
            return self.sum_deltas(planes, count, few);
        }
        let Some(selected) = positions.filter(|_| !self.is_delta) else {
            return select(self.decode(planes, count).into(), positions).into_owned();
        };
        let selected = || selected.iter().map(|at| *at as usize).filter(|at| *at < count);
        let mut numbers = vec![0; selected().count()];
        for (plane, bytes) in planes.chunks_exact(count.max(1)).enumerate().take(8) {
            let bytes = selected().filter_map(|at| bytes.get(at));
            numbers
                .iter_mut()
                .zip(bytes)
                .for_each(|(number, byte)| *number |= u64::from(*byte) << (8 * plane));
        }
        numbers.iter_mut().for_each(|number: &mut u64| *number = number.wrapping_add(self.base));
        numbers
    }

    /// Decodes the numbers at `positions` of a delta-encoded column by summing the deltas between them, one
    /// plane at a time.
    ///
    /// In zigzag encoding, the lowest bit is the sign. So a delta is its lowest byte, unzigzagged, plus or
    /// minus each higher byte times 2^(8 × plane - 1).
    fn sum_deltas(&self, planes: &[u8], count: usize, positions: &[u32]) -> Vec<u64> {
        let mut higher = planes.chunks_exact(self.stored_count(count).max(1)).take(8);
        let lowest = higher.next().unwrap_or_default();
        let mut number = self.base;
        let mut summed = 0;
        let number_at = |at: &u32| {
            let between = std::mem::replace(&mut summed, *at as usize)..*at as usize;
            let lowest = lowest.get(between.clone())?;
            let deltas = lowest.iter().map(|byte| i64::from((byte >> 1) as i8 ^ -((byte & 1) as i8)));
            number = number.wrapping_add_signed(deltas.sum());
            for (plane, bytes) in (1..).zip(higher.clone()) {
                let signed =
                    |(low, byte): (&u8, &u8)| i64::from(i16::from(*byte) * (1 - 2 * i16::from(low & 1)));
                let sum: i64 = lowest.iter().zip(bytes.get(between.clone())?).map(signed).sum();
                number = number.wrapping_add_signed(sum << (8 * plane - 1));
            }
            Some(number)
        };
        positions.iter().map_while(number_at).collect()
    }

    /// The planes of `count` numbers, if there are one or two without deltas.
    pub fn narrow_planes<'p>(&self, planes: &'p [u8], count: usize) -> Option<NarrowPlanes<'p>> {
        let (low, high) =
            planes.split_at_checked(count).filter(|_| !self.is_delta && self.plane_count <= 2)?;
        let high_max = high.iter().max().map_or(0, |byte| usize::from(*byte));
        Some(NarrowPlanes { low, high, limit: (high_max + 1) << 8 })
    }
}

fn unzigzag(stored: u64) -> u64 {
    (stored >> 1) ^ (stored & 1).wrapping_neg()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn summed_deltas_equal_the_decoded_numbers(
            bytes in prop::collection::vec(any::<u8>(), 0..400),
            (base, plane_count) in (any::<u64>(), 1u8..=8),
            positions in prop::collection::btree_set(0u32..60, 0..9),
        ) {
            let layout = IntegerLayout { base, is_delta: true, plane_count, fixed_digits: 0 };
            let count = bytes.len() / usize::from(plane_count) + 1;
            let planes = &bytes[..layout.planes_len(count)];
            let positions = Vec::from_iter(positions);
            let all = layout.decode(planes, count);
            let expected: Vec<u64> = positions.iter().filter_map(|at| all.get(*at as usize).copied()).collect();
            prop_assert_eq!(layout.sum_deltas(planes, count, &positions), expected);
        }
    }
}
