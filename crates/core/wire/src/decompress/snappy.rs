//! Decoder for snappy blocks, about twice as fast as that of the `snap` crate.
//!
//! A block is a sequence of elements. A literal holds bytes of the output; a copy repeats earlier output. Which of them
//! comes next is random, so a branch on it is mispredicted every few bytes, and that takes longer than copying the bytes.
//! This decoder avoids the branch:
//!
//! - Literals and copies are both a copy from an address that is selected without a branch.
//! - Each copy moves 32 or 64 bytes. Surplus bytes are overwritten by the next element.
//! - The first byte of an element tells where the next one begins, so that the processor reads ahead while it copies.
//!
//! This is possible for short literals and for copies from less than 64 KiB back, which are almost all elements. They are
//! decoded within a [`Window`], an array of fixed length, where one comparison per element replaces the bounds checks. Other
//! elements, and those at the end of a block, are decoded one by one.

use super::{DecompressError, charge_output, damaged, over_limit};
use std::hint::select_unpredictable;

/// Maximum ratio of output to input: a copy of three bytes makes at most 64.
const RATIO_MAX: usize = 22;
/// Longest element that is copied at once.
const COPY: usize = 64;
/// Length that is copied for short elements.
const HALF: usize = COPY / 2;
/// Input that is needed to decode an element and to find the next one.
const LOOKAHEAD: usize = COPY + 2;
/// Maximum offset of copies in the fast path.
const OFFSET_MAX: usize = 1 << 16;
/// Length of a window without the surplus that copies write.
const WINDOW: usize = OFFSET_MAX + (32 << 10);
/// Part of the output in which elements are decoded without bounds checks.
type Window = [u8; WINDOW + COPY];

/// The upper six bits of a literal's tag byte hold its length minus 1. Values from this one on mean that the
/// length is in the following one to four bytes instead.
const LONG_LITERAL: u8 = 60;

/// The properties of an element that follow from its tag byte.
#[derive(Clone, Copy)]
#[repr(align(8))]
struct Element {
    /// Length of the output. Elements that the fast path cannot decode (long literals, and copies with an
    /// offset of four bytes) get the length 255 and the offset 0, so that the check `offset < len` stops the
    /// fast path.
    len: u8,
    /// For a copy, the upper bits of its offset. For a literal, a dummy value that passes the offset check.
    offset_high: u16,
    /// Mask for the bits of the offset in the two bytes after the first one; 0 for a literal.
    offset_mask: u16,
}

/// The `Element` for each tag byte. The lowest two bits of a tag give the kind: 0 is a literal, and 1, 2 and
/// 3 are copies followed by one, two and four bytes of offset.
const ELEMENTS: [Element; 256] = {
    let mut elements = [Element { len: u8::MAX, offset_high: 0, offset_mask: 0 }; 256];
    let mut first = 0;
    while first < 256 {
        let upper = (first >> 2) as u8;
        elements[first] = match first & 3 {
            0 if upper < LONG_LITERAL => Element { len: upper + 1, offset_high: COPY as u16, offset_mask: 0 },
            1 => Element { len: (upper & 7) + 4, offset_high: (upper as u16 >> 3) << 8, offset_mask: 0xff },
            2 => Element { len: upper + 1, offset_high: 0, offset_mask: 0xffff },
            _ => elements[first],
        };
        first += 1;
    }
    elements
};

/// Decompresses a snappy block into `buffer` and returns the output, which is the front of `buffer`. Reusing the buffer for
/// many blocks saves allocating and clearing it.
///
/// # Errors
/// The errors of [`decompress`](super::decompress).
pub fn snappy<'b>(
    body: &[u8],
    limit_bytes: u64,
    buffer: &'b mut Vec<u8>,
) -> Result<&'b [u8], DecompressError> {
    let corrupt = || damaged(None, "snappy: corrupt input");
    // The snap crate accepts an empty block, Go does not.
    if body.is_empty() {
        return Err(corrupt());
    }
    let size = snap::raw::decompress_len(body).map_err(|_| corrupt())?;
    // Checked before the buffer is allocated.
    if size / RATIO_MAX > body.len() {
        return Err(corrupt());
    }
    if size as u64 > limit_bytes {
        return Err(over_limit(size as u64, limit_bytes));
    }
    charge_output(size)?;
    // The block starts with its decompressed size as a varint.
    let header_len = body.iter().position(|byte| *byte < 0x80).map_or(body.len(), |last| last + 1);
    // The last window begins up to OFFSET_MAX before the end of the output.
    let buffer_len = size.max(OFFSET_MAX) - OFFSET_MAX + size_of::<Window>();
    if buffer.len() < buffer_len {
        buffer.resize(buffer_len, 0);
    }
    let mut decoder = Decoder { rest: body.get(header_len..).unwrap_or(&[]), written: 0, size };
    decoder.run(buffer).ok_or_else(corrupt)?;
    if decoder.written != size {
        return Err(corrupt());
    }
    buffer.get(..size).ok_or_else(corrupt)
}

/// State of a block that is being decoded.
struct Decoder<'b> {
    /// Elements that are left.
    rest: &'b [u8],
    /// Length of the output so far.
    written: usize,
    /// Length of the whole output. The fast path may exceed it in a damaged block, which is noticed at the end.
    size: usize,
}

impl Decoder<'_> {
    /// Decodes all elements. `None` when the block is damaged.
    fn run(&mut self, buffer: &mut [u8]) -> Option<()> {
        while !self.rest.is_empty() {
            let start = self.written.saturating_sub(OFFSET_MAX);
            self.decode_window(buffer.get_mut(start..)?.first_chunk_mut()?, start);
            if !self.rest.is_empty() {
                self.decode_element(buffer)?;
            }
        }
        Some(())
    }

    /// Decodes elements into `window`, which begins at `start` of the output. Stops at the end of the window, near the end of
    /// the input, and at elements that [`Decoder::decode_element`] has to decode or reject.
    fn decode_window(&mut self, window: &mut Window, start: usize) {
        let Self { mut rest, written, size } = *self;
        let mut written = written - start;
        let mut first = rest.first().copied().unwrap_or(0);
        while let Some(ahead) = rest.first_chunk::<LOOKAHEAD>() {
            let element = ELEMENTS[usize::from(first)];
            let len = usize::from(element.len);
            let is_literal = element.offset_mask == 0;
            // The three bytes after the tag byte.
            let word = u32::from_le_bytes([ahead[0], ahead[1], ahead[2], ahead[3]]) >> 8;
            let offset = usize::from(word as u16 & element.offset_mask | element.offset_high);
            // A copy that overlaps its own output (offset < len) repeats bytes and cannot be copied at once.
            if offset < len || offset > written || written >= WINDOW {
                break;
            }
            let from = written - offset;
            let source = select_unpredictable(is_literal, &ahead[1..=COPY], &window[from..from + COPY]);
            match source.first_chunk::<COPY>() {
                Some(all) if len > HALF => {
                    let all = *all;
                    window[written..written + COPY].copy_from_slice(&all);
                }
                Some(all) => {
                    let half: [u8; HALF] = std::array::from_fn(|at| all[at]);
                    window[written..written + HALF].copy_from_slice(&half);
                }
                None => break,
            }
            written += len;
            // For a copy, `kind` equals the number of bytes after the tag byte. Both candidates for the next tag byte are loaded before it
            // is known which one is right.
            let kind = usize::from(first & 3);
            let upper = usize::from(first >> 2);
            first = select_unpredictable(kind == 0, ahead[upper + 2], (word >> (8 * kind)) as u8);
            rest = &rest[select_unpredictable(kind == 0, upper + 2, kind + 1)..];
        }
        *self = Self { rest, written: start + written, size };
    }

    /// Decodes one element of any kind. `None` when it is damaged.
    #[cold]
    #[inline(never)]
    fn decode_element(&mut self, buffer: &mut [u8]) -> Option<()> {
        let (first, rest) = self.rest.split_first()?;
        let kind = first & 3;
        let upper = first >> 2;
        // The bytes after the first one are the length of a long literal or the offset of a copy.
        let number_len = match kind {
            0 => usize::from((upper + 1).saturating_sub(LONG_LITERAL)),
            3 => 4,
            _ => usize::from(kind),
        };
        let (number, rest) = rest.split_at_checked(number_len)?;
        let number = number.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte));
        let len = match kind {
            0 if number_len > 0 => number.checked_add(1)?,
            1 => usize::from(upper & 7) + 4,
            _ => usize::from(upper) + 1,
        };
        let end = self.written.checked_add(len).filter(|end| *end <= self.size)?;
        if kind == 0 {
            let (literal, rest) = rest.split_at_checked(len)?;
            buffer.get_mut(self.written..end)?.copy_from_slice(literal);
            self.rest = rest;
        } else {
            let offset = if kind == 1 { usize::from(upper >> 3) << 8 | number } else { number };
            if offset == 0 || offset > self.written {
                return None;
            }
            // Byte by byte, because a copy may overlap its own output and then repeats it.
            for at in self.written..end {
                let byte = *buffer.get(at - offset)?;
                *buffer.get_mut(at)? = byte;
            }
            self.rest = rest;
        }
        self.written = end;
        Some(())
    }
}

#[cfg(test)]
mod tests;
