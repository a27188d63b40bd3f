//! Columns of integers, for timestamps and for scaled values of samples (`docs/internals/format/page.md`, "Column of integers").
//!
//! All differences within a column are multiples of its *step*. In units of that step, a column stores either
//! each value's distance from the minimum, or each value's *rise* over the previous value minus the smallest
//! rise, whichever takes fewer bits. The numbers are stored in as many byte planes as the largest one needs,
//! so constants and straight lines need none. Byte plane `n` holds byte `n` of every number. Arithmetic wraps
//! around, so any values can be stored.
//!
//! For example, `[1000, 1015, 1030, 1060]` has the step 15 and the rises `[1, 1, 2]`. It is stored as the
//! base 1000, the step 15, the smallest rise 1, and one plane with the numbers `[0, 0, 1]`.

use base::{Error, Result};
use model::varint::{self, unzigzag, zigzag};
use std::ops::Range;

/// Parameters of a column, stored apart from its byte planes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ColumnHead {
    /// The smallest value, or the first value if `rise` is set.
    base: i64,
    /// Least difference between neighbours, in steps. `None` if distances from the least value are stored.
    rise: Option<i64>,
    step: u64,
    /// Number of byte planes.
    planes: u8,
}

/// An encoded column.
#[derive(Debug)]
pub struct IntegerColumn {
    /// Parameters to decode it with.
    pub head: ColumnHead,
    /// Sum of the lengths of all numbers in bits. Estimates the stored size.
    pub bits: u64,
    numbers: Vec<u64>,
}

/// Parts of the first byte of a head: number of planes, and whether step and rise follow.
const PLANES_MASK: u8 = 15;
const HAS_STEP: u8 = 1 << 4;
const HAS_RISE: u8 = 1 << 5;

fn bit_length(value: u64) -> u64 {
    u64::from(64 - value.leading_zeros())
}

impl IntegerColumn {
    /// Encodes `values`.
    pub fn new(values: &[i64]) -> Self {
        let first = values.first().copied().unwrap_or(0);
        let step = common_step(values, first);
        let steps: Vec<i64> = match step {
            1 => values.iter().map(|value| value.wrapping_sub(first)).collect(),
            _ => values.iter().map(|value| value.wrapping_sub(first) / step as i64).collect(),
        };
        let rises: Vec<i64> = steps.windows(2).map(|pair| pair[1].wrapping_sub(pair[0])).collect();
        let (least_steps, steps) = subtract_least(steps);
        let (least_rise, rises) = subtract_least(rises);
        let cost = |numbers: &[u64]| numbers.iter().map(|number| bit_length(*number)).sum::<u64>();
        let step_bits = cost(&steps);
        let rise_bits = cost(&rises);
        let (base, rise, numbers) = if step_bits <= rise_bits {
            (first.wrapping_add(least_steps.wrapping_mul(step as i64)), None, steps)
        } else {
            (first, Some(least_rise), rises)
        };
        let planes = bit_length(numbers.iter().fold(0, |all, number| all | number)).div_ceil(8) as u8;
        Self { head: ColumnHead { base, rise, step, planes }, bits: step_bits.min(rise_bits), numbers }
    }

    /// Appends the byte planes, the lowest bytes first.
    pub fn put_planes(&self, out: &mut Vec<u8>) {
        for plane in 0..self.head.planes {
            out.extend(self.numbers.iter().map(|number| (number >> (8 * plane)) as u8));
        }
    }
}

/// The least value, and the distance of each value from it.
fn subtract_least(values: Vec<i64>) -> (i64, Vec<u64>) {
    let least = values.iter().min().copied().unwrap_or(0);
    (least, values.into_iter().map(|value| value.wrapping_sub(least) as u64).collect())
}

/// Greatest common divisor of the differences between `first` and all values; 1 if a difference overflows.
fn common_step(values: &[i64], first: i64) -> u64 {
    let least = values.iter().min();
    let greatest = values.iter().max();
    let range = least.zip(greatest).and_then(|(least, greatest)| greatest.checked_sub(*least));
    if range.is_none() {
        return 1;
    }
    let mut step = 0u64;
    for value in values {
        let distance = (value - first).unsigned_abs();
        if step == 0 || !distance.is_multiple_of(step) {
            step = greatest_common_divisor(distance, step);
            if step == 1 {
                break;
            }
        }
    }
    step.max(1)
}

fn greatest_common_divisor(mut a: u64, mut b: u64) -> u64 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}

impl ColumnHead {
    /// Appends the stored form.
    pub fn put(&self, out: &mut Vec<u8>) {
        let step = if self.step == 1 { 0 } else { HAS_STEP };
        let rise = if self.rise.is_none() { 0 } else { HAS_RISE };
        out.push(self.planes | step | rise);
        varint::put(out, zigzag(self.base));
        if self.step != 1 {
            varint::put(out, self.step);
        }
        if let Some(rise) = self.rise {
            varint::put(out, zigzag(rise));
        }
    }

    /// Reads a head from the front of `input`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn take(input: &mut &[u8]) -> Result<Self> {
        Self::try_take(input).ok_or_else(|| Error::corrupt("column of integers: wrong head"))
    }

    fn try_take(input: &mut &[u8]) -> Option<Self> {
        let (flags, rest) = input.split_first()?;
        *input = rest;
        let planes = flags & PLANES_MASK;
        if planes > 8 || flags & !(PLANES_MASK | HAS_STEP | HAS_RISE) != 0 {
            return None;
        }
        let base = unzigzag(varint::take(input)?);
        let step = if flags & HAS_STEP != 0 { varint::take(input)? } else { 1 };
        let rise = if flags & HAS_RISE != 0 { Some(unzigzag(varint::take(input)?)) } else { None };
        Some(Self { base, rise, step, planes })
    }

    /// Number of the `count` values that have no entry in the planes. If rises are stored, this is the first value, which is the base.
    fn leading_values(&self, count: usize) -> usize {
        usize::from(self.rise.is_some()).min(count)
    }

    /// Takes the byte planes of `count` values from the front of `input`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] if `input` is too short.
    pub fn take_planes<'a>(&self, count: usize, input: &mut &'a [u8]) -> Result<&'a [u8]> {
        let length = (count - self.leading_values(count)) * usize::from(self.planes);
        let too_short = || Error::corrupt("column of integers: cut planes");
        let (planes, rest) = input.split_at_checked(length).ok_or_else(too_short)?;
        *input = rest;
        Ok(planes)
    }

    /// Appends the byte planes of the values at `rows` to `out`, and returns the head that decodes them. `planes` must come from
    /// [`ColumnHead::take_planes`] for `count` values, and `rows` must be a non-empty range of these values.
    pub fn put_part(&self, planes: &[u8], count: usize, rows: Range<usize>, out: &mut Vec<u8>) -> Self {
        let leading = self.leading_values(count);
        // If rises are stored, the skipped numbers are summed to find the first value of the part. Otherwise
        // `leading` is 0, so nothing is summed and the base stays the same.
        let mut skipped = 0i64;
        for (plane, bytes) in planes.chunks_exact((count - leading).max(1)).enumerate() {
            out.extend_from_slice(&bytes[rows.start..rows.end - leading]);
            let sum: u64 = bytes[..rows.start * leading].iter().map(|byte| u64::from(*byte)).sum();
            skipped = skipped.wrapping_add((sum << (8 * plane)) as i64);
        }
        let steps = self.rise.map_or(0, |rise| rise.wrapping_mul(rows.start as i64).wrapping_add(skipped));
        Self { base: self.base.wrapping_add(steps.wrapping_mul(self.step as i64)), ..*self }
    }

    /// If the `count` values increase by a constant positive distance, returns the first value and that distance.
    pub fn straight_line(&self, count: usize) -> Option<(i64, i64)> {
        let rise = self.rise.filter(|_| self.planes == 0)?;
        let distance = rise.checked_mul(self.step as i64).filter(|distance| *distance > 0)?;
        self.base.checked_add(distance.checked_mul(count as i64)?).map(|_| (self.base, distance))
    }

    /// Decodes `count` values from `planes` into `out`, which is cleared first.
    pub fn decode(&self, planes: &[u8], count: usize, out: &mut Vec<i64>) {
        out.clear();
        self.append_as(planes, count, out, |value| value);
    }

    /// Appends `count` values to `out`, and converts them one after the other. `planes` must come from
    /// [`ColumnHead::take_planes`].
    pub fn append_as<T>(
        &self,
        planes: &[u8],
        count: usize,
        out: &mut Vec<T>,
        mut convert: impl FnMut(i64) -> T,
    ) {
        out.reserve(count);
        let leading = self.leading_values(count);
        out.extend((0..leading).map(|_| convert(self.base)));
        let length = count - leading;
        if length == 0 {
            return;
        }
        // Nearly all columns have at most two planes, and are decoded in one pass.
        match planes.split_at_checked(length) {
            None => self.put_values((0..length).map(|_| 0), out, convert),
            Some((low, [])) => self.put_values(low.iter().map(|byte| i64::from(*byte)), out, convert),
            Some((low, high)) if high.len() == length => {
                let numbers = low.iter().zip(high).map(|(low, high)| i64::from(*low) | i64::from(*high) << 8);
                self.put_values(numbers, out, convert);
            }
            Some(_) => {
                let mut numbers = vec![0; length];
                for (plane, bytes) in planes.chunks_exact(length).enumerate().take(8) {
                    for (number, byte) in numbers.iter_mut().zip(bytes) {
                        *number |= i64::from(*byte) << (8 * plane);
                    }
                }
                self.put_values(numbers.into_iter(), out, convert);
            }
        }
    }

    /// Appends the values for the stored `numbers`.
    fn put_values<T>(
        &self,
        numbers: impl Iterator<Item = i64>,
        out: &mut Vec<T>,
        mut convert: impl FnMut(i64) -> T,
    ) {
        let base = self.base;
        let step = self.step as i64;
        let Some(rise) = self.rise else {
            return out
                .extend(numbers.map(move |number| convert(base.wrapping_add(number.wrapping_mul(step)))));
        };
        let mut value = base;
        out.extend(numbers.map(move |number| {
            value = value.wrapping_add(rise.wrapping_add(number).wrapping_mul(step));
            convert(value)
        }));
    }
}

#[cfg(test)]
mod tests;
