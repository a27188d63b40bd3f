//! Floats as integers.
//!
//! Most values of metrics were written in decimal digits, or are whole numbers of small units. Scaled by a
//! power of ten they are small integers, although the 52 bits of their fraction look random. For example,
//! 12.34 is stored as 1234 with the scale `Divided(2)`.

/// Largest exponent of the power of ten that values are scaled by.
const EXPONENT_MAX: u8 = 18;
/// Floats represent all integers below this exactly.
const EXACT_INTEGERS_END: f64 = 9_007_199_254_740_992.0;

const POWERS: [f64; 19] =
    [1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18];
const FRACTIONS: [f64; 19] = [
    1e0, 1e-1, 1e-2, 1e-3, 1e-4, 1e-5, 1e-6, 1e-7, 1e-8, 1e-9, 1e-10, 1e-11, 1e-12, 1e-13, 1e-14, 1e-15,
    1e-16, 1e-17, 1e-18,
];

/// The function that converts a stored integer to a float.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    /// Integer divided by 10 to this power: restores values that were parsed from decimal digits.
    Divided(u8),
    /// Integer multiplied by 10 to minus this power, at least 1: restores values that were computed from a count of small
    /// units, such as seconds from milliseconds. They differ from the quotient in the last bit.
    Multiplied(u8),
    /// Bits of the float, transformed so that integers have the order of their floats.
    Bits,
}

impl Scale {
    /// Returns the byte that represents this scale in a page.
    pub fn to_byte(self) -> u8 {
        match self {
            Self::Divided(exponent) => exponent,
            Self::Multiplied(exponent) => EXPONENT_MAX + exponent,
            Self::Bits => 2 * EXPONENT_MAX + 1,
        }
    }

    /// The scale with this stored byte.
    pub fn from_byte(byte: u8) -> Option<Self> {
        match byte {
            0..=EXPONENT_MAX => Some(Self::Divided(byte)),
            _ if byte <= 2 * EXPONENT_MAX => Some(Self::Multiplied(byte - EXPONENT_MAX)),
            _ => (byte == Self::Bits.to_byte()).then_some(Self::Bits),
        }
    }

    /// The integer for which this scale gives exactly `value`, bit by bit; `None` if there is none.
    pub fn to_integer(self, value: f64) -> Option<i64> {
        let exponent = match self {
            Self::Bits => return Some(ordered_bits(value)),
            Self::Divided(exponent) | Self::Multiplied(exponent) => exponent,
        };
        let scaled = value * POWERS[usize::from(exponent)];
        if scaled.is_nan() || scaled.abs() >= EXACT_INTEGERS_END {
            return None;
        }
        let integer = round_ties_even(scaled);
        (self.to_float(integer).to_bits() == value.to_bits()).then_some(integer)
    }

    fn to_float(self, integer: i64) -> f64 {
        match self {
            Self::Divided(0) => integer as f64,
            Self::Divided(exponent) => integer as f64 / POWERS[usize::from(exponent)],
            Self::Multiplied(exponent) => integer as f64 * FRACTIONS[usize::from(exponent)],
            Self::Bits => from_ordered_bits(integer),
        }
    }

    /// Scales stored integers, already converted to floats, in place. Has no effect for [`Scale::Bits`].
    pub fn apply<'a>(self, floats: impl Iterator<Item = &'a mut f64>) {
        match self {
            Self::Divided(0) | Self::Bits => {}
            Self::Divided(exponent) => {
                let power = POWERS[usize::from(exponent)];
                floats.for_each(|float| *float /= power);
            }
            Self::Multiplied(exponent) => {
                let fraction = FRACTIONS[usize::from(exponent)];
                floats.for_each(|float| *float *= fraction);
            }
        }
    }

    /// Smallest exponent with which `scale` can represent `value`. The search begins at `guess`.
    fn least_exponent(scale: impl Fn(u8) -> Self, value: f64, guess: u8) -> Option<u8> {
        let fits = |exponent: u8| scale(exponent).to_integer(value).is_some();
        if !fits(guess) {
            return (guess + 1..=EXPONENT_MAX).find(|exponent| fits(*exponent));
        }
        let mut least = guess;
        while least > 0 && fits(least - 1) {
            least -= 1;
        }
        Some(least)
    }
}

/// Does the same as [`f64::round_ties_even`], which calls a library function unless the program is compiled for newer processors.
fn round_ties_even(value: f64) -> i64 {
    /// Floats of at least this magnitude have no fractional part, so adding this constant to a smaller float rounds it.
    const WHOLE: f64 = (1u64 << 52) as f64;
    let shift = if value.abs() < WHOLE { WHOLE.copysign(value) } else { 0.0 };
    (value + shift - shift) as i64
}

/// Bits of `value`, transformed so that signed integers have the total order of floats.
fn ordered_bits(value: f64) -> i64 {
    let bits = value.to_bits() as i64;
    // For a negative float, flip all bits but the sign, so that a larger magnitude gives a smaller integer.
    bits ^ ((bits >> 63) as u64 >> 1) as i64
}

/// The float with these [`ordered_bits`].
pub fn from_ordered_bits(bits: i64) -> f64 {
    f64::from_bits((bits ^ ((bits >> 63) as u64 >> 1) as i64) as u64)
}

/// Number of values that are examined to find candidate scales.
const EXAMINED_VALUES: usize = 32;
/// Maximum number of candidates for each of division and multiplication.
const CANDIDATES_MAX: usize = 3;

/// Returns scales that can represent at least three quarters of a sample of `values`, the largest exponent
/// first. With `is_multiplied`, only scales that multiply are returned, otherwise only scales that divide.
pub fn candidates(values: &[f64], is_multiplied: bool) -> Vec<Scale> {
    let scale = |exponent: u8| match exponent {
        1.. if is_multiplied => Scale::Multiplied(exponent),
        _ => Scale::Divided(exponent),
    };
    // `counts[e]` is the number of examined values whose smallest usable exponent is `e`.
    let mut counts = [0usize; EXPONENT_MAX as usize + 1];
    let mut last = 0;
    let mut examined = 0;
    for value in values.iter().step_by(values.len().div_ceil(EXAMINED_VALUES).max(1)) {
        examined += 1;
        if let Some(exponent) = Scale::least_exponent(scale, *value, last) {
            last = exponent;
            counts[usize::from(exponent)] += 1;
        }
    }
    let mut representable: usize = counts.iter().sum();
    let mut candidates = Vec::new();
    for exponent in (0..=EXPONENT_MAX).rev() {
        let count = counts[usize::from(exponent)];
        // Values that need a larger exponent become exceptions, and at most a quarter of the values may be exceptions.
        if count > 0 && candidates.len() < CANDIDATES_MAX && representable * 4 >= examined * 3 {
            candidates.push(scale(exponent));
        }
        representable -= count;
    }
    if is_multiplied {
        candidates.retain(|scale| matches!(scale, Scale::Multiplied(_)));
    }
    candidates
}

#[cfg(test)]
mod tests;
