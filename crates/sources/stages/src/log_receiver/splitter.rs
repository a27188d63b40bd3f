//! Splits the bytes of a file or a connection into the bodies of log records.
//!
//! `Splitter::split` decodes the input to UTF-8 and then takes one record at a time: `cut` finds the
//! boundary, `cut_within_limit` applies `max_log_size`, and `body` trims the text. Positions refer to the
//! original input, so `encoded_length` converts each decoded length back.

use super::{filled, is_on, regex};
use base::unit::ByteSize;
use config::keys::Keys;
use logfile::Encoding;
use model::go_regex::GoRegex;
use std::ops::Range;

/// Default of `max_log_size`.
const DEFAULT_BYTES: usize = 1 << 20;
/// Upper limit for `max_log_size`.
const RECORD_BYTES_MAX: u64 = 16 << 20;
/// Maximum number of records returned by one call. A record takes far more memory than a short line.
const TOKENS_MAX: usize = 1024;
/// Maximum number of digits of an octet count.
const DIGITS_MAX: usize = 9;

/// The boundary between two records.
#[derive(Clone)]
pub(super) enum Boundary {
    Newline,
    Start(GoRegex),
    End(GoRegex),
    /// Each record begins with its length (RFC 6587).
    OctetCount,
    /// The whole input is one record.
    None,
}

/// The settings `multiline`, `max_log_size`, `encoding` and `preserve_*_whitespaces`.
#[derive(Clone)]
pub struct Splitter {
    pub(super) boundary: Boundary,
    /// Whether the rest of a long record is dropped, instead of becoming further records.
    pub(super) truncates: bool,
    pub encoding: Option<Encoding>,
    omits_pattern: bool,
    bytes_max: usize,
    keeps_leading: bool,
    keeps_trailing: bool,
    keeps_invalid_utf8: bool,
}

/// The state of a splitter for one input.
#[derive(Default)]
pub struct SplitState {
    /// Whether the next bytes are the rest of a truncated record, and are dropped up to the next boundary.
    is_in_truncated_record: bool,
}

/// The body of a record, which may be empty.
#[derive(Debug)]
pub struct Token {
    /// Position in the input.
    pub start: usize,
    pub body: Vec<u8>,
}

/// The byte range of the first record's body in a text, and the offset at which the next record starts.
type Cut = (Range<usize>, usize);

impl Splitter {
    pub fn new(keys: &Keys) -> Self {
        let multiline = keys.section("multiline");
        let boundary =
            match ["line_start_pattern", "line_end_pattern"].map(|key| regex(&multiline, key, "(?m)")) {
                [Some(start), None] => Boundary::Start(start),
                [None, Some(end)] => Boundary::End(end),
                [None, None] => Boundary::Newline,
                [Some(_), Some(_)] => {
                    multiline.refuse("line_end_pattern", "set either line_start_pattern or line_end_pattern");
                    Boundary::Newline
                }
            };
        let name = filled(keys, "encoding").unwrap_or_default().to_lowercase();
        let label = match name.as_str() {
            "utf-8-raw" | "utf8-raw" | "ascii" | "us-ascii" => "utf-8",
            "utf16" => "utf-16",
            other => other,
        };
        let parse = |label: &str| {
            label.parse::<Encoding>().map_err(|error| keys.refuse("encoding", error.message())).ok()
        };
        let size = keys.read::<ByteSize>("max_log_size").filter(|size| size.0 > 0);
        Self {
            boundary,
            truncates: false,
            encoding: Some(label).filter(|label| !label.is_empty()).and_then(parse),
            omits_pattern: is_on(&multiline, "omit_pattern"),
            bytes_max: size.map_or(DEFAULT_BYTES, |size| size.0.min(RECORD_BYTES_MAX) as usize),
            keeps_leading: is_on(keys, "preserve_leading_whitespaces"),
            keeps_trailing: is_on(keys, "preserve_trailing_whitespaces"),
            keeps_invalid_utf8: name.ends_with("-raw"),
        }
    }

    /// Returns the first complete records of `input`, and the number of bytes consumed. With `is_final`, the
    /// end of the input also ends a record. Call it again with the remaining input until it consumes nothing.
    pub fn split(
        &self,
        input: &[u8],
        encoding: Option<Encoding>,
        is_final: bool,
        state: &mut SplitState,
    ) -> (Vec<Token>, usize) {
        let encoding = encoding.filter(|encoding| !encoding.is_utf8());
        // Hold back an incomplete UTF-16 code unit, or all later text would be misread.
        let input = if encoding.is_some_and(Encoding::is_utf16) { &input[..input.len() & !1] } else { input };
        let decoded = encoding.map(|encoding| encoding.decode(input));
        let mut text = decoded.as_ref().map_or(input, |text| text.as_bytes());
        let mut tokens = Vec::new();
        let mut start = 0;
        while !text.is_empty() && tokens.len() < TOKENS_MAX {
            let is_dropped = state.is_in_truncated_record;
            let unmarked = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
            let Some((body, next)) = self.cut_within_limit(unmarked, is_final, state) else { break };
            if !is_dropped {
                tokens.push(Token { start, body: self.body(&unmarked[body]) });
            }
            let (used, rest) = text.split_at(text.len() - unmarked.len() + next);
            start += encoding.map_or(used.len(), |encoding| encoded_length(used, &input[start..], encoding));
            text = rest;
        }
        (tokens, start)
    }

    /// Cuts the first record and limits its body to `bytes_max`. The excess is skipped if `truncates` is set,
    /// and otherwise becomes the next record. Returns `None` if more input is needed.
    fn cut_within_limit(&self, text: &[u8], is_final: bool, state: &mut SplitState) -> Option<Cut> {
        let cut = self.cut(text).or_else(|| is_final.then_some((0..text.len(), text.len())));
        if cut.is_none() && text.len() <= self.bytes_max {
            return None;
        }
        state.is_in_truncated_record = self.truncates && cut.is_none();
        let body = cut.as_ref().map_or(0..text.len(), |(body, _)| body.clone());
        if body.len() <= self.bytes_max {
            return cut;
        }
        let limit = body.start + self.bytes_max;
        // Step back by up to three bytes so that no UTF-8 character is split.
        let end =
            (body.start + 1..=limit).rev().take(4).find(|at| !is_continuation(text[*at])).unwrap_or(limit);
        Some((body.start..end, cut.filter(|_| self.truncates).map_or(end, |(_, next)| next)))
    }

    /// Finds the first record in `text`, regardless of its size. Returns `None` if its end has not arrived
    /// yet.
    fn cut(&self, text: &[u8]) -> Option<Cut> {
        match &self.boundary {
            Boundary::Newline => cut_line(text),
            Boundary::Start(pattern) => {
                let mut matches = pattern.find_all(text);
                let first = matches.next()?;
                // Text before the first start pattern is a record of its own.
                if first.start() > 0 {
                    return Some((0..first.start(), first.start()));
                }
                let next = matches.find(|next| next.start() > first.end())?.start();
                Some((if self.omits_pattern { first.end() } else { 0 }..next, next))
            }
            Boundary::End(pattern) => {
                let end = pattern.find_all(text).find(|end| end.end() > 0)?;
                Some((0..if self.omits_pattern { end.start() } else { end.end() }, end.end()))
            }
            Boundary::OctetCount => {
                let digits = text.iter().take(DIGITS_MAX).take_while(|byte| byte.is_ascii_digit()).count();
                if digits == 0 || !text.get(digits)?.is_ascii_whitespace() {
                    return cut_line(text);
                }
                let end = digits + 1 + str::from_utf8(&text[..digits]).ok()?.parse::<usize>().ok()?;
                (end <= text.len()).then_some((0..end, end))
            }
            Boundary::None => None,
        }
    }

    fn body(&self, mut text: &[u8]) -> Vec<u8> {
        let is_space = |byte: &&u8| matches!(byte, b' ' | b'\t' | b'\r' | b'\n');
        // A log that was truncated while it was written can begin with zeros.
        text = &text[text.iter().take_while(|byte| **byte == 0).count()..];
        if !self.keeps_leading {
            text = &text[text.iter().take_while(is_space).count()..];
        }
        // The octet count includes trailing white space.
        if !self.keeps_trailing && !matches!(self.boundary, Boundary::OctetCount) {
            text = &text[..text.len() - text.iter().rev().take_while(is_space).count()];
        }
        if self.keeps_invalid_utf8 || str::from_utf8(text).is_ok() {
            return text.to_vec();
        }
        String::from_utf8_lossy(text).into_owned().into_bytes()
    }
}

fn cut_line(text: &[u8]) -> Option<Cut> {
    let end = memchr::memchr(b'\n', text)?;
    Some((0..end - usize::from(text[..end].ends_with(b"\r")), end + 1))
}

fn is_continuation(byte: u8) -> bool {
    byte & 0xc0 == 0x80
}

/// Returns how many bytes at the start of `input` were decoded to `text`.
fn encoded_length(text: &[u8], input: &[u8], encoding: Encoding) -> usize {
    if encoding.is_utf16() {
        // A character that takes four bytes in UTF-8 is a surrogate pair in UTF-16. Every other one takes two
        // bytes.
        let characters = text.iter().filter(|byte| !is_continuation(**byte));
        return characters.map(|byte| if *byte >= 0xf0 { 4 } else { 2 }).sum::<usize>().min(input.len());
    }
    if text.is_ascii() && input.starts_with(text) {
        return text.len();
    }
    // Encoding the text again would not restore invalid bytes, so search for the shortest input that yields it.
    let mut low = 0;
    let mut high = input.len().min(4 * text.len());
    while low < high {
        let middle = low.midpoint(high);
        if encoding.decode(&input[..middle]).as_bytes().starts_with(text) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    low
}
