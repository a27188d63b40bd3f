//! Floats of a run: a scale, a column of integers, and the values that the scale cannot represent as *exceptions*
//! (`docs/internals/format/page.md`, "HEADS").

use super::integers::{ColumnHead, IntegerColumn};
use super::scale::{self, Scale};
use base::{Error, Result};
use model::varint;
use std::ops::Range;

/// Flag in the scale byte which indicates that exceptions follow.
const HAS_EXCEPTIONS: u8 = 0x80;
/// Estimated cost of an exception.
const EXCEPTION_BITS: u64 = 80;
/// If an encoding needs at most this many bits per value, no further kinds of scales are tried.
const GOOD_BITS: u64 = 16;

/// Floats of a run, encoded with one scale.
#[derive(Debug)]
struct ScaledFloats {
    scale: Scale,
    column: IntegerColumn,
    /// Position and value of each exception.
    exceptions: Vec<(usize, f64)>,
}

impl ScaledFloats {
    /// Encodes `values` with `scale`. Returns `None` if there would be more than `values.len() / 8 + 1`
    /// exceptions.
    fn new(scale: Scale, values: &[f64]) -> Option<Self> {
        let exceptions_max = values.len() / 8 + 1;
        let mut exceptions = Vec::new();
        let mut integers: Vec<i64> = Vec::with_capacity(values.len());
        for (at, value) in values.iter().enumerate() {
            match scale.to_integer(*value) {
                Some(integer) => {
                    // An exception's place in the column repeats the previous integer, so that it does not
                    // widen the column's range. Exceptions at the start have no previous integer, and get the
                    // first one here.
                    if integers.len() == exceptions.len() {
                        integers.fill(integer);
                    }
                    integers.push(integer);
                }
                None if exceptions.len() == exceptions_max => return None,
                None => {
                    exceptions.push((at, *value));
                    integers.push(integers.last().copied().unwrap_or(0));
                }
            }
        }
        Some(Self { scale, column: IntegerColumn::new(&integers), exceptions })
    }

    fn bits(&self) -> u64 {
        self.column.bits + EXCEPTION_BITS * self.exceptions.len() as u64
    }

    /// Encodes `values` with the scale that takes the fewest bits. It tries the families of scales in order,
    /// and stops after a family once the best encoding needs at most `GOOD_BITS` per value.
    fn with_best_scale(values: &[f64]) -> Option<Self> {
        let good_bits = GOOD_BITS * values.len() as u64;
        let mut best: Option<Self> = None;
        let families: [&dyn Fn() -> Vec<Scale>; 3] =
            [&|| scale::candidates(values, false), &|| scale::candidates(values, true), &|| {
                vec![Scale::Bits]
            }];
        for family in families {
            for scale in family() {
                let Some(scaled) = Self::new(scale, values) else { continue };
                if best.as_ref().is_none_or(|best| scaled.bits() < best.bits()) {
                    best = Some(scaled);
                }
            }
            if best.as_ref().is_some_and(|best| best.bits() <= good_bits) {
                break;
            }
        }
        best
    }
}

/// Appends the floats of a run, at least one: parameters to `heads` and numbers to `planes`.
pub fn encode(values: &[f64], heads: &mut Vec<u8>, planes: &mut Vec<u8>) {
    let is_constant = values.windows(2).all(|pair| pair[0].to_bits() == pair[1].to_bits());
    // The column of a constant has no byte planes, so it is the same for any number of values.
    let Some(scaled) =
        ScaledFloats::with_best_scale(if is_constant { &values[..values.len().min(1)] } else { values })
    else {
        return;
    };
    put_head(scaled.scale, &scaled.column.head, &scaled.exceptions, heads);
    scaled.column.put_planes(planes);
}

fn put_head(scale: Scale, column: &ColumnHead, exceptions: &[(usize, f64)], heads: &mut Vec<u8>) {
    let flag = if exceptions.is_empty() { 0 } else { HAS_EXCEPTIONS };
    heads.push(scale.to_byte() | flag);
    column.put(heads);
    if !exceptions.is_empty() {
        varint::put(heads, exceptions.len() as u64);
        for (at, value) in exceptions {
            varint::put(heads, *at as u64);
            heads.extend_from_slice(&value.to_le_bytes());
        }
    }
}

/// Encoded floats of a run, borrowed from their sections.
#[derive(Clone, Copy, Debug)]
pub struct FloatColumn<'a> {
    count: usize,
    scale: Scale,
    head: ColumnHead,
    planes: &'a [u8],
    exceptions: &'a [u8],
}

impl<'a> FloatColumn<'a> {
    /// Takes a column of `count` values, at least one, from the front of `heads` and `planes`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn take(count: usize, heads: &mut &'a [u8], planes: &mut &'a [u8]) -> Result<Self> {
        let corrupt = || Error::corrupt("values: wrong head");
        let (byte, rest) = heads.split_first().ok_or_else(corrupt)?;
        *heads = rest;
        let scale = Scale::from_byte(byte & !HAS_EXCEPTIONS).ok_or_else(corrupt)?;
        let head = ColumnHead::take(heads)?;
        let mut exceptions: &[u8] = &[];
        if byte & HAS_EXCEPTIONS != 0 {
            let number = varint::take(heads).filter(|number| *number <= count as u64).ok_or_else(corrupt)?;
            let start = *heads;
            for _ in 0..number {
                take_exception(heads).filter(|(at, _)| *at < count).ok_or_else(corrupt)?;
            }
            exceptions = &start[..start.len() - heads.len()];
        }
        Ok(Self { count, scale, head, planes: head.take_planes(count, planes)?, exceptions })
    }

    /// Appends the floats at the non-empty range `rows` as a separate column.
    pub fn put_part(&self, rows: Range<usize>, heads: &mut Vec<u8>, planes: &mut Vec<u8>) {
        let head = self.head.put_part(self.planes, self.count, rows.clone(), planes);
        let exceptions = self.exceptions().filter(|(at, _)| rows.contains(at));
        let exceptions: Vec<_> = exceptions.map(|(at, value)| (at - rows.start, value)).collect();
        put_head(self.scale, &head, &exceptions, heads);
    }

    /// Whether a value may be a staleness marker.
    pub fn may_have_markers(&self) -> bool {
        self.scale == Scale::Bits || !self.exceptions.is_empty()
    }

    /// Decodes the values into `out`, which is cleared first.
    pub fn decode(&self, out: &mut Vec<f64>) {
        out.clear();
        self.append_as(out, |value| value, |value| value);
    }

    /// Appends one item per value to `out`. `item` builds the items in order, and `value_in` returns a reference to the value inside an
    /// item.
    pub fn append_as<T>(
        &self,
        out: &mut Vec<T>,
        mut item: impl FnMut(f64) -> T,
        value_in: impl Fn(&mut T) -> &mut f64,
    ) {
        let start = out.len();
        let Self { head, planes, count, .. } = *self;
        match self.scale {
            Scale::Bits => {
                head.append_as(planes, count, out, move |bits| item(scale::from_ordered_bits(bits)));
            }
            _ => head.append_as(planes, count, out, move |integer| item(integer as f64)),
        }
        let items = &mut out[start..];
        self.scale.apply(items.iter_mut().map(&value_in));
        for (at, exception) in self.exceptions() {
            if let Some(item) = items.get_mut(at) {
                *value_in(item) = exception;
            }
        }
    }

    /// Position and value of each exception.
    fn exceptions(&self) -> impl Iterator<Item = (usize, f64)> {
        let mut rest = self.exceptions;
        std::iter::from_fn(move || take_exception(&mut rest))
    }
}

fn take_exception(input: &mut &[u8]) -> Option<(usize, f64)> {
    let at = usize::try_from(varint::take(input)?).ok()?;
    let (value, rest) = input.split_first_chunk::<8>()?;
    *input = rest;
    Some((at, f64::from_le_bytes(*value)))
}

#[cfg(test)]
mod tests;
