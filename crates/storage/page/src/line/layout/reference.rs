//! References: columns whose values repeat the timestamp or the metadata of their rows, and are restored from
//! there.
//!
//! An id that a line shares with its metadata is not stored again. A time in a line is stored as its offset
//! from the row's timestamp: `08:43:19.125` in a row with the timestamp 08:43:19.120 UTC has an offset of 5
//! ticks of one millisecond.

use super::streams::StreamId;
use base::unit::{DAY_NS, SECOND_NS};
use std::ops::RangeInclusive;

/// The bytes allowed in an id that refers to metadata. There are no upper-case letters, so a lower-case search can use the same column.
pub const ID_BYTES: &[u8] = b"0123456789abcdef-";
/// Allowed lengths of an id that refers to metadata. A shorter value is cheaper to store directly than as a slot.
pub const ID_LENS: RangeInclusive<usize> = 8..=64;
/// Length of `hh:mm:ss`.
pub const CLOCK_LEN: usize = 8;
/// Maximum number of fractional digits of a second, which is nanosecond precision.
pub const FRACTION_DIGITS_MAX: u8 = 9;
/// Maximum number of digits of a [`TimeStyle::Number`], as many as Unix nanoseconds have.
pub const NUMBER_DIGITS_MAX: u8 = 19;

/// A column whose values are restored from the timestamps or the metadata of rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The row of each value, as the difference to the row before (varints). Empty if value `n` is in row `n`.
    pub rows: StreamId,
    pub source: Source,
}

/// Part of a row that a value repeats.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// The value of the metadata with this name. The value satisfies [`is_id`].
    Metadata(String),
    /// The time in this format. The stream is a pco file with the [offset](TimeFormat::offset) of each value.
    Time(TimeFormat, StreamId),
}

impl Source {
    /// All bytes that values may have.
    pub fn bytes(&self) -> &'static [u8] {
        match self {
            Self::Metadata(_) => ID_BYTES,
            Self::Time(TimeFormat { style: TimeStyle::Clock { .. }, .. }, _) => b"0123456789:.,",
            Self::Time(TimeFormat { style: TimeStyle::Number { .. }, .. }, _) => b"0123456789",
        }
    }
}

/// Whether a line can refer to this value of metadata.
pub fn is_id(value: &[u8]) -> bool {
    ID_LENS.contains(&value.len())
        && value.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-'))
}

/// The text format of a timestamp. The text shows a count of *ticks* (such as milliseconds) that wraps to 0 after a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeFormat {
    /// A tick is a second divided by 10 to this power, at most [`FRACTION_DIGITS_MAX`].
    pub fraction_digits: u8,
    pub style: TimeStyle,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeStyle {
    /// A time of day such as `08:43:19.125`.
    Clock {
        /// Whether a comma precedes the fraction, and not a dot.
        has_comma: bool,
        /// Whether zeros at the end of the fraction are left out, as Go does.
        is_trimmed: bool,
    },
    /// The last digits of the tick count since 1970, such as Unix milliseconds or the `125` in `08:43:19,125`.
    Number {
        /// 1 to [`NUMBER_DIGITS_MAX`].
        digits: u8,
    },
}

impl TimeFormat {
    /// Decodes a format from its three stored bytes.
    pub fn from_bytes([fraction_digits, style, detail]: [u8; 3]) -> Option<Self> {
        let style = match (style, detail) {
            (0, 0..=3) => TimeStyle::Clock { has_comma: detail & 1 != 0, is_trimmed: detail & 2 != 0 },
            (1, 1..=NUMBER_DIGITS_MAX) => TimeStyle::Number { digits: detail },
            _ => return None,
        };
        (fraction_digits <= FRACTION_DIGITS_MAX).then_some(Self { fraction_digits, style })
    }

    /// Stored bytes.
    pub fn bytes(self) -> [u8; 3] {
        match self.style {
            TimeStyle::Clock { has_comma, is_trimmed } => {
                [self.fraction_digits, 0, u8::from(has_comma) | u8::from(is_trimmed) << 1]
            }
            TimeStyle::Number { digits } => [self.fraction_digits, 1, digits],
        }
    }

    /// Length of a tick in nanoseconds.
    pub fn tick_ns(self) -> u64 {
        10u64.pow(u32::from(FRACTION_DIGITS_MAX - self.fraction_digits))
    }

    /// Number of ticks after which the value wraps to 0.
    pub fn period(self) -> u64 {
        match self.style {
            TimeStyle::Clock { .. } => DAY_NS as u64 / self.tick_ns(),
            TimeStyle::Number { digits } => 10u64.pow(u32::from(digits)),
        }
    }

    /// Returns a function that computes how many ticks a value is ahead of its row's timestamp, modulo the period. The offset comes from
    /// the time zone and the delay between a program and its collector, so it is nearly the same in all rows.
    pub fn offset(self) -> impl Fn(i64, u64) -> u64 {
        let tick_ns = self.tick_ns();
        let period = self.period();
        move |row_ns, ticks| {
            let row_ticks = row_ns as u64 / tick_ns % period;
            ticks.checked_sub(row_ticks).unwrap_or_else(|| period - row_ticks + ticks)
        }
    }

    /// Returns the inverse of [`TimeFormat::offset`]. Its result is below the period, whatever the offset is.
    pub fn ticks(self) -> impl Fn(i64, u64) -> u64 {
        let tick_ns = self.tick_ns();
        let period = self.period();
        move |row_ns, offset| {
            let row_ticks = row_ns as u64 / tick_ns % period;
            let offset = offset.min(period - 1);
            offset.checked_sub(period - row_ticks).unwrap_or_else(|| row_ticks + offset)
        }
    }

    /// Appends the text of `ticks`, which must be below the period.
    pub fn write(self, ticks: u64, out: &mut Vec<u8>) {
        let (has_comma, is_trimmed) = match self.style {
            TimeStyle::Clock { has_comma, is_trimmed } => (has_comma, is_trimmed),
            TimeStyle::Number { digits } => return write_digits(ticks, digits, out),
        };
        let day_ns = ticks * self.tick_ns();
        let seconds = (day_ns / SECOND_NS as u64) as u32;
        let fraction_ns = day_ns % SECOND_NS as u64;
        let pair = |number: u32| [b'0' + (number / 10) as u8, b'0' + (number % 10) as u8];
        let [h0, h1] = pair(seconds / 3600);
        let [m0, m1] = pair(seconds / 60 % 60);
        let [s0, s1] = pair(seconds % 60);
        out.extend_from_slice(&[h0, h1, b':', m0, m1, b':', s0, s1]);
        if self.fraction_digits == 0 || is_trimmed && fraction_ns == 0 {
            return;
        }
        out.push(if has_comma { b',' } else { b'.' });
        let end = out.len() + usize::from(self.fraction_digits);
        write_digits(fraction_ns, FRACTION_DIGITS_MAX, out);
        out.truncate(end);
        while is_trimmed && out.pop_if(|digit| *digit == b'0').is_some() {}
    }
}

/// Appends the last `digits` digits of `number`.
#[inline]
fn write_digits(mut number: u64, digits: u8, out: &mut Vec<u8>) {
    let start = out.len();
    out.resize(start + usize::from(digits), 0);
    for digit in out[start..].iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}
