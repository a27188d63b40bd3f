//! Decodes chunks of native histograms. All histograms in a chunk have the same bucket layout.
//!
//! A chunk has a header with the number of histograms and a reset hint, then the `Layout`, then the first
//! histogram in full. Each later histogram stores only changes: the time and integer counts as a delta of
//! deltas (`Trend`), and the sum and float counts as the XOR with their previous value (`XorState`). Integer
//! buckets are also relative to the previous bucket of the same histogram, which `Counts::absolute` undoes.

use super::bits::BitReader;
use super::start_time;
use super::xor::XorState;
use crate::error::WireError;
use crate::histogram::{SCHEMA_MAX, SCHEMA_MIN, reduce_resolution};
use model::sample::{Buckets, CUSTOM_SCHEMA, Histogram, ResetHint, STALE_BITS, is_stale};

/// Maximum number of buckets and spans of a histogram.
const PARTS_MAX: u64 = 1 << 16;

/// Maximum total number of buckets and spans in a chunk's histograms. In a chunk they take a few bits, in
/// memory 8 bytes each.
const CHUNK_PARTS_MAX: usize = 1 << 24;

/// Buckets that all histograms of a chunk have.
struct Layout {
    schema: i32,
    zero_threshold: f64,
    positive: Vec<(i32, u32)>,
    negative: Vec<(i32, u32)>,
    custom_values: Vec<f64>,
}

/// A number that is stored with delta-of-delta encoding.
#[derive(Clone, Copy, Default)]
struct Trend {
    value: i64,
    delta: i64,
}

impl Trend {
    fn read(&mut self, reader: &mut BitReader<'_>) -> Result<i64, WireError> {
        self.delta = self.delta.wrapping_add(reader.signed_number()?);
        self.value = self.value.wrapping_add(self.delta);
        Ok(self.value)
    }
}

/// Counts of a histogram, in one of two encodings.
enum Counts {
    /// Count, zero count, and each bucket as difference to the one before.
    Integers { count: Trend, zero_count: Trend, buckets: Vec<Trend> },
    /// The same numbers as floats.
    Floats { count: XorState, zero_count: XorState, buckets: Vec<XorState> },
}

/// Decodes the histograms of a chunk, whose counts are integers or floats.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for damaged bytes.
pub fn decode(
    data: &[u8],
    is_integer: bool,
    has_start_times: bool,
) -> Result<Vec<(i64, Histogram)>, WireError> {
    let mut reader = BitReader::new(data);
    let (reset, total, start_header) = if has_start_times {
        (reader.bits(2)?, reader.bits(14)?, reader.bits(8)?)
    } else {
        let total = reader.bits(16)?;
        (reader.bits(8)? >> 6, total, 0)
    };
    if total == 0 {
        return Ok(Vec::new());
    }
    let layout = Layout::read(&mut reader)?;
    let bucket_count =
        layout.positive.iter().chain(&layout.negative).map(|(_, length)| *length as usize).sum();
    let parts = bucket_count + layout.positive.len() + layout.negative.len() + layout.custom_values.len();
    if parts * total as usize > CHUNK_PARTS_MAX {
        return Err(WireError::invalid(format!(
            "a chunk has {total} histograms with {parts} buckets and spans each; together they may have {CHUNK_PARTS_MAX}"
        )));
    }
    let mut time = Trend { value: reader.signed_number()?, delta: 0 };
    let (mut counts, mut sum) = Counts::read(&mut reader, is_integer, bucket_count)?;
    let mut histograms = Vec::new();
    for at in 0..total {
        if at > 0 {
            time.read(&mut reader)?;
            counts.read_totals(&mut reader)?;
            // A staleness marker has no buckets.
            if !is_stale(sum.read(&mut reader)?) {
                counts.read_buckets(&mut reader)?;
            }
        }
        start_time::skip(&mut reader, start_header, at)?;
        let hint = match reset {
            0b11 => ResetHint::Gauge,
            // The reset hint in the header compares the first histogram with the previous chunk. Later histograms of a chunk
            // never reset.
            _ if at > 0 => ResetHint::NotReset,
            0b10 => ResetHint::Reset,
            _ => ResetHint::Unknown,
        };
        histograms.push((time.value, layout.histogram(&counts, f64::from_bits(sum.bits), hint)));
    }
    Ok(histograms)
}

impl Layout {
    fn read(reader: &mut BitReader<'_>) -> Result<Self, WireError> {
        // One byte encodes the zero threshold: 0 is zero, 255 means that a full float follows, and other
        // values are powers of two.
        let zero_threshold = match reader.bits(8)? {
            0 => 0.0,
            255 => reader.float()?,
            exponent => 2f64.powi(exponent as i32 - 244),
        };
        let schema = reader.signed_number()? as i32;
        let positive = spans(reader)?;
        let negative = spans(reader)?;
        let mut custom_values = Vec::new();
        if schema == CUSTOM_SCHEMA {
            // A custom bound is stored as its thousandths plus 1, or as 0 followed by a full float.
            for _ in 0..bounded(reader.number()?)? {
                custom_values.push(match reader.number()? {
                    0 => reader.float()?,
                    thousandths => (thousandths - 1) as f64 / 1000.0,
                });
            }
        } else if !(SCHEMA_MIN..=52).contains(&schema) {
            return Err(WireError::invalid(format!("a chunk has histograms of the unknown schema {schema}")));
        }
        Ok(Self { schema, zero_threshold, positive, negative, custom_values })
    }

    fn histogram(&self, counts: &Counts, sum: f64, reset_hint: ResetHint) -> Histogram {
        let is_integer = matches!(counts, Counts::Integers { .. });
        let mut histogram = Histogram {
            schema: self.schema,
            is_integer,
            reset_hint,
            zero_threshold: self.zero_threshold,
            sum,
            ..Histogram::default()
        };
        if sum.to_bits() == STALE_BITS {
            (histogram.schema, histogram.zero_threshold) = (0, 0.0);
            return histogram;
        }
        let (count, zero_count, positive, negative) = counts.absolute(&self.positive);
        (histogram.count, histogram.zero_count) = (count, zero_count);
        histogram.positive = Buckets { spans: self.positive.clone(), counts: positive };
        histogram.negative = Buckets { spans: self.negative.clone(), counts: negative };
        histogram.custom_values.clone_from(&self.custom_values);
        if self.schema != CUSTOM_SCHEMA {
            reduce_resolution(&mut histogram, SCHEMA_MAX);
        }
        histogram
    }
}

fn bounded(count: u64) -> Result<u64, WireError> {
    if count > PARTS_MAX {
        Err(WireError::invalid(format!("a chunk has histograms with {count} buckets or spans")))
    } else {
        Ok(count)
    }
}

fn spans(reader: &mut BitReader<'_>) -> Result<Vec<(i32, u32)>, WireError> {
    let mut spans = Vec::new();
    let mut buckets = 0u64;
    for _ in 0..bounded(reader.number()?)? {
        let length = bounded(reader.number()?)?;
        buckets = bounded(buckets + length)?;
        spans.push((reader.signed_number()? as i32, length as u32));
    }
    Ok(spans)
}

impl Counts {
    /// Reads the numbers of the first histogram, and its sum.
    fn read(
        reader: &mut BitReader<'_>,
        is_integer: bool,
        buckets: usize,
    ) -> Result<(Self, XorState), WireError> {
        if is_integer {
            let count = Trend { value: reader.number()? as i64, delta: 0 };
            let zero_count = Trend { value: reader.number()? as i64, delta: 0 };
            let sum = XorState::new(reader.float()?);
            let bucket = |_| Ok(Trend { value: reader.signed_number()?, delta: 0 });
            let buckets = (0..buckets).map(bucket).collect::<Result<_, WireError>>()?;
            return Ok((Self::Integers { count, zero_count, buckets }, sum));
        }
        let count = XorState::new(reader.float()?);
        let zero_count = XorState::new(reader.float()?);
        let sum = XorState::new(reader.float()?);
        let bucket = |_| Ok(XorState::new(reader.float()?));
        let buckets = (0..buckets).map(bucket).collect::<Result<_, WireError>>()?;
        Ok((Self::Floats { count, zero_count, buckets }, sum))
    }

    fn read_totals(&mut self, reader: &mut BitReader<'_>) -> Result<(), WireError> {
        match self {
            Self::Integers { count, zero_count, .. } => {
                count.read(reader)?;
                zero_count.read(reader)?;
            }
            Self::Floats { count, zero_count, .. } => {
                count.read(reader)?;
                zero_count.read(reader)?;
            }
        }
        Ok(())
    }

    fn read_buckets(&mut self, reader: &mut BitReader<'_>) -> Result<(), WireError> {
        match self {
            Self::Integers { buckets, .. } => {
                buckets.iter_mut().try_for_each(|bucket| bucket.read(reader).map(drop))
            }
            Self::Floats { buckets, .. } => {
                buckets.iter_mut().try_for_each(|bucket| bucket.read(reader).map(drop))
            }
        }
    }

    /// Count, zero count, and the absolute counts of positive and negative buckets.
    fn absolute(&self, positive: &[(i32, u32)]) -> (f64, f64, Vec<f64>, Vec<f64>) {
        let positive: usize = positive.iter().map(|(_, length)| *length as usize).sum();
        match self {
            Self::Integers { count, zero_count, buckets } => {
                let sums = |buckets: &[Trend]| {
                    let mut total = 0i64;
                    let sum = |bucket: &Trend| {
                        total = total.wrapping_add(bucket.value);
                        total as f64
                    };
                    buckets.iter().map(sum).collect()
                };
                let (positive, negative) = buckets.split_at(positive);
                (count.value as u64 as f64, zero_count.value as u64 as f64, sums(positive), sums(negative))
            }
            Self::Floats { count, zero_count, buckets } => {
                let float = |state: &XorState| f64::from_bits(state.bits);
                let (positive, negative) = buckets.split_at(positive);
                let floats = |buckets: &[XorState]| buckets.iter().map(float).collect();
                (float(count), float(zero_count), floats(positive), floats(negative))
            }
        }
    }
}
