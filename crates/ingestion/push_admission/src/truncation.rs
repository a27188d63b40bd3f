//! Shortens values that exceed a limit, so that their log record or span can be stored.

use std::borrow::Cow;
use wire::push::MetadataPair;

/// The suffix of a truncated value.
const MARK: &str = "...[truncated]";

/// Below this size limit, [`MARK`] is omitted, because it would take up much of the value.
const MARKED_BYTES_MIN: usize = 64;

/// Cuts `text`, which is longer than `bytes_max`, at a character boundary. Returns the kept prefix and the suffix to append to it.
pub fn cut(text: &[u8], bytes_max: usize) -> (&[u8], &'static str) {
    let mark = if bytes_max < MARKED_BYTES_MIN { "" } else { MARK };
    let room = bytes_max - mark.len();
    // UTF-8 continuation bytes have the form `10xxxxxx`, and a character has at most three of them.
    let is_boundary = |at: &usize| text.get(*at).is_none_or(|byte| byte & 0xc0 != 0x80);
    let end = (room.saturating_sub(3)..=room).rfind(is_boundary).unwrap_or(room);
    (text.get(..end).unwrap_or(text), mark)
}

/// Truncates `text` to at most `bytes_max` bytes.
pub fn shortened(text: &[u8], bytes_max: usize) -> Cow<'_, [u8]> {
    if text.len() <= bytes_max {
        return text.into();
    }
    let (start, mark) = cut(text, bytes_max);
    [start, mark.as_bytes()].concat().into()
}

/// Returns the length to which the longest values of `pairs` must be cut to save `excess_bytes`, or `None` if
/// too little of them would remain.
///
/// Short values stay whole, and the others share the remaining room equally. For example, to save 600 bytes
/// from values of 100, 500 and 800 bytes, the two long ones are cut to 350.
pub fn value_bytes_max<'p, 'a: 'p>(
    pairs: impl Iterator<Item = &'p MetadataPair<'a>>,
    excess_bytes: usize,
) -> Option<usize> {
    let mut lengths: Vec<usize> = pairs.map(|(_, value)| value.len()).collect();
    lengths.sort_unstable();
    let mut room = lengths.iter().sum::<usize>().checked_sub(excess_bytes)?;
    for (at, length) in lengths.iter().enumerate() {
        let share = room / (lengths.len() - at);
        if *length > share {
            return Some(share).filter(|share| *share >= MARKED_BYTES_MIN);
        }
        room -= length;
    }
    None
}
