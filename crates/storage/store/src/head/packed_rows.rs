//! Timestamps and text lengths of the rows of a full run, packed into as few bytes as the largest value
//! needs. This takes about half of the memory of plain numbers. Unpacking is cheap compared to searching the
//! text of a run.

/// Padding at the end. Numbers are written and read as whole words, and the word of the last number reaches
/// beyond it.
const PADDING_BYTES: usize = size_of::<u64>();

/// Packed timestamps and text lengths.
#[derive(Debug, Default)]
pub struct PackedRows {
    /// Timestamp of the first row. The others are stored as differences to the row before.
    first_ns: i64,
    /// Smallest difference between two timestamps. The stored differences are relative to it.
    least_step: i64,
    /// Bytes per timestamp and bytes per length, each from 0 to 8.
    widths: (u8, u8),
    rows: u32,
    /// Timestamp differences, with 0 for the first row, followed by the lengths.
    bytes: Box<[u8]>,
}

impl PackedRows {
    /// Packs rows with the timestamps `ts_ns`, whose texts end at `ends`.
    pub fn new(ts_ns: impl Iterator<Item = i64> + Clone, ends: impl Iterator<Item = u32> + Clone) -> Self {
        let Some(first_ns) = ts_ns.clone().next() else { return Self::default() };
        let steps = ts_ns.clone().skip(1).zip(ts_ns).map(|(next, before)| next.wrapping_sub(before));
        let lengths = ends.clone().scan(0, |start, end| Some(u64::from(end - std::mem::replace(start, end))));
        let mut least_step = i64::MAX;
        let mut largest_step = i64::MIN;
        for step in steps.clone() {
            (least_step, largest_step) = (least_step.min(step), largest_step.max(step));
        }
        // A single row has no steps, so `largest_step` is still below `least_step`. The `max` makes the width
        // 0 then.
        let widths = (
            byte_width(largest_step.max(least_step).wrapping_sub(least_step) as u64),
            byte_width(lengths.clone().max().unwrap_or(0)),
        );
        let rows = ends.count();
        let mut bytes = vec![0; rows * usize::from(widths.0 + widths.1) + PADDING_BYTES];
        let steps = steps.map(|step| step.wrapping_sub(least_step) as u64);
        write_numbers(&mut bytes, widths.0, std::iter::once(0).chain(steps));
        write_numbers(&mut bytes[rows * usize::from(widths.0)..], widths.1, lengths);
        Self { first_ns, least_step, widths, rows: rows as u32, bytes: bytes.into() }
    }

    /// Number of rows.
    pub fn len(&self) -> usize {
        self.rows as usize
    }

    /// Timestamps of the first `rows` rows, and the ends of their texts.
    pub fn prefix(&self, rows: usize) -> (Vec<i64>, Vec<u32>) {
        let rows = rows.min(self.len());
        let lengths = self.bytes.get(self.len() * usize::from(self.widths.0)..).unwrap_or(&[]);
        // The first row has the stored difference 0, so start one `least_step` early to arrive at `first_ns`.
        let mut last_ns = self.first_ns.wrapping_sub(self.least_step);
        let time = |step: u64| {
            last_ns = last_ns.wrapping_add(self.least_step).wrapping_add(step as i64);
            last_ns
        };
        let mut end = 0;
        let end_of = |length: u64| {
            end += length as u32;
            end
        };
        let steps = (0..rows).map(read_number(&self.bytes, self.widths.0));
        let lengths = (0..rows).map(read_number(lengths, self.widths.1));
        (steps.map(time).collect(), lengths.map(end_of).collect())
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.bytes.len() as u64
    }
}

/// Number of bytes that can hold `largest`.
fn byte_width(largest: u64) -> u8 {
    (u64::BITS - largest.leading_zeros()).div_ceil(8) as u8
}

/// Writes numbers of `byte_width` bytes to the start of `out`. Each is written as a whole word, whose excess
/// bytes the next number overwrites.
fn write_numbers(out: &mut [u8], byte_width: u8, numbers: impl Iterator<Item = u64>) {
    let mut at = 0;
    for read_number in numbers {
        out[at..at + PADDING_BYTES].copy_from_slice(&read_number.to_le_bytes());
        at += usize::from(byte_width);
    }
}

/// Returns a function that reads the number at an index.
fn read_number(bytes: &[u8], byte_width: u8) -> impl Fn(usize) -> u64 + '_ {
    let mask = u64::MAX.checked_shr(u64::BITS - 8 * u32::from(byte_width)).unwrap_or(0);
    move |index| {
        let word = bytes.get(index * usize::from(byte_width)..).and_then(<[u8]>::first_chunk);
        word.map_or(0, |word| u64::from_le_bytes(*word) & mask)
    }
}

#[cfg(test)]
mod tests;
