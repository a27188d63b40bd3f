//! Tokenizer: finds the values of a text, which go to columns. The literals between them are the text's
//! template.
//!
//! `GET /a?id=17 took 5ms` has the values `17` (after `=`) and `5ms` (a word with a digit), and thus the template `GET /a?id=<0> took <1>`.
//! The values of a column are tokenized once more, in a finer mode: `5ms` then has the value `5`.
//!
//! The encoder finds values in two ways, with the same result. [`next_word_value`] and [`next_name_part`]
//! search from left to right. [`value_at`] only checks that a value of a known kind starts at a known place,
//! which is enough, and much faster, for a line that follows a known template.

use super::byte_classes::{
    ALNUM, DIGIT, EQUALS, JOINER, QUOTE, ShortRun, WORD, alnum_end, classes, classes_at, closing_quote,
    digits_end, pair_value_end, word_end,
};
use crate::line::layout::span::Span;
use std::ops::Range;

/// Rule by which values are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenizerMode {
    /// Quoted strings, values after `=`, and words with a digit. For lines, and values that look like lines.
    Words,
    /// Runs of digits and hexadecimal ids within a word: `10`, `0` and `17` in `10.0.17`.
    Digits,
    /// Runs of letters and digits: `kube`, `system` and `web_1` in `kube-system/web_1`. For values that have
    /// too few templates in common otherwise.
    NameParts,
}

/// Maximum number of values of one text. The last one takes the rest of the text.
pub const VALUES_MAX: usize = 128;

/// The kind of a value, which determines how its end is found from its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ValueKind {
    /// Word with a digit, without the punctuation at its ends.
    Word,
    /// Value after `=`.
    PairValue,
    /// Content of a quoted string.
    QuotedString,
    /// Digits with neither a letter nor a digit beside them.
    Number,
    /// Run of letters and digits that looks like an id: `04f3a`.
    Id,
    /// Digits at the start of a run of letters and digits that does not look like an id: `5` in `5ms`.
    LeadingDigits,
    /// Any run of letters and digits.
    NamePart,
    /// The end does not follow from the start. This is the case for the last of [`VALUES_MAX`] values.
    Unpredictable,
    /// No value: the text ends.
    EndOfText,
}

/// A value found in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    pub kind: ValueKind,
    /// Position in the text.
    pub range: Range<usize>,
    /// Position from which the next value is searched.
    pub next: usize,
}

/// Returns the kind with which [`value_at`] recognizes this [`TokenizerMode::Digits`] value in later texts.
pub fn kind_of_digits(text: &[u8], value: &Range<usize>) -> ValueKind {
    let finds_value = |kind: &ValueKind| {
        value_at(text, 0..text.len(), value.start, *kind).is_some_and(|found| found.range == *value)
    };
    let kinds = [ValueKind::Number, ValueKind::Id, ValueKind::LeadingDigits];
    kinds.into_iter().find(finds_value).unwrap_or(ValueKind::Unpredictable)
}

/// Values of a text in [`TokenizerMode::Digits`].
pub fn tokenize_digits(text: &[u8]) -> Vec<Span> {
    let mut values = Vec::new();
    tokenize(text, Span::new(0..text.len()), TokenizerMode::Digits, &mut values);
    values
}

/// Tokenizes the text at `span` into `values`, which is cleared first. The values are ascending, disjoint and non-empty. A word of letters
/// is never split between a literal and a value.
pub fn tokenize(text: &[u8], span: Span, mode: TokenizerMode, values: &mut Vec<Span>) {
    values.clear();
    let mut values = ValueList { offset: span.start, values };
    let text = span.bytes_in(text);
    match mode {
        TokenizerMode::Words => values.add_words(text),
        TokenizerMode::Digits => values.add_digits(text),
        TokenizerMode::NameParts => values.add_name_parts(text),
    }
}

struct ValueList<'a> {
    /// Offset of this text in the buffer of all texts.
    offset: u32,
    values: &'a mut Vec<Span>,
}

impl ValueList<'_> {
    /// Adds a value unless it is empty. Returns false when the text has [`VALUES_MAX`] values and is done.
    #[inline]
    fn push(&mut self, text: &[u8], range: Range<usize>) -> bool {
        if range.is_empty() {
            return true;
        }
        let has_room = self.values.len() + 1 < VALUES_MAX;
        let range = if has_room { range } else { range.start..text.len() };
        self.values.push(Span { start: self.offset + range.start as u32, len: range.len() as u32 });
        has_room
    }

    fn add_words(&mut self, text: &[u8]) {
        let mut at = 0;
        let mut may_have_quotes = true;
        while let Some(value) = next_word_value(text, at, &mut may_have_quotes) {
            if !self.push(text, value.range) {
                return;
            }
            at = value.next;
        }
    }

    fn add_name_parts(&mut self, text: &[u8]) {
        let mut at = 0;
        while let Some(value) = next_name_part(text, at) {
            if !self.push(text, value.range) {
                return;
            }
            at = value.next;
        }
    }

    fn add_digits(&mut self, text: &[u8]) {
        let mut at = 0;
        while let Some(byte) = text.get(at) {
            if classes(*byte) & ALNUM == 0 {
                at += 1;
                continue;
            }
            let end = alnum_end(text, at, text.len());
            if is_id(&text[at..end]) {
                if !self.push(text, at..end) {
                    return;
                }
                at = end;
                continue;
            }
            while at < end {
                if classes_at(text, at) & DIGIT == 0 {
                    at += 1;
                    continue;
                }
                let digits_end = digits_end(text, at, text.len());
                if !self.push(text, at..digits_end) {
                    return;
                }
                at = digits_end;
            }
        }
    }
}

/// Finds the next value in [`TokenizerMode::Words`], starting at `at`, where the previous search stopped. Returns `None` if there is no
/// further value.
///
/// Every value is marked by a digit, a quote or `=`, so the search jumps from one of these bytes to the next. `may_have_quotes` is per-text
/// state that starts as true and becomes false at the first unclosed quote.
#[inline]
pub fn next_word_value(text: &[u8], mut at: usize, may_have_quotes: &mut bool) -> Option<Value> {
    // A word may start before its first digit, but not before this position.
    let mut word_start_min = at;
    while let Some(skipped) = text.get(at..).and_then(first_value_mark) {
        at += skipped;
        let class = classes_at(text, at);
        let (kind, range, next) = if class & DIGIT != 0 {
            let (range, end) = word_around_digit(text, word_start_min, at);
            (ValueKind::Word, range, end)
        } else if class & EQUALS != 0 {
            let end = pair_value_end(text, at + 1, text.len());
            (ValueKind::PairValue, at + 1..end, end)
        } else if *may_have_quotes && let Some(close) = closing_quote(text, at + 1, text.len()) {
            // A quoted string with a colon after it is a key and belongs to the template.
            let is_key = text.get(close + 1) == Some(&b':');
            (ValueKind::QuotedString, if is_key { at..at } else { at + 1..close }, close + 1)
        } else {
            // Later quotes are not searched for their end, since that would take quadratic time.
            *may_have_quotes = false;
            (ValueKind::QuotedString, at..at, at + 1)
        };
        if !range.is_empty() {
            return Some(Value { kind, range, next });
        }
        (word_start_min, at) = (next, next);
    }
    None
}

/// Position of the first digit, quote or `=`.
#[inline]
fn first_value_mark(text: &[u8]) -> Option<usize> {
    text.iter().position(|byte| classes(*byte) & (DIGIT | QUOTE | EQUALS) != 0)
}

/// Finds the next run of letters and digits, starting at `at`, where the previous search stopped.
#[inline]
pub fn next_name_part(text: &[u8], at: usize) -> Option<Value> {
    let start = at + text.get(at..)?.iter().position(|byte| classes(*byte) & ALNUM != 0)?;
    let next = alnum_value_end(text, 0..text.len(), start, ValueKind::NamePart)?;
    Some(Value { kind: ValueKind::NamePart, next, range: start..next })
}

/// Returns the value of `kind` that starts at `start` in the text `all[row]`. If it returns `None`, a left-to-right search would not find a
/// value of this kind there either.
// This runs for every value of every line, and would take 20 % longer without inlining.
#[inline(always)]
pub fn value_at(all: &[u8], row: Range<usize>, start: usize, kind: ValueKind) -> Option<Value> {
    let end_and_next = |end: usize| (end, end);
    let (end, next) = match kind {
        ValueKind::Word => word_value_end(all, start, row.end)?,
        ValueKind::PairValue => end_and_next(pair_value_end(all, start, row.end)),
        ValueKind::QuotedString => quoted_string_end(all, start, row.end).map(|end| (end, end + 1))?,
        ValueKind::Number => end_and_next(number_end(all, row, start)?),
        ValueKind::Id | ValueKind::LeadingDigits | ValueKind::NamePart => {
            end_and_next(alnum_value_end(all, row, start, kind)?)
        }
        ValueKind::EndOfText if start == row.end => {
            return Some(Value { kind, range: start..start, next: start });
        }
        ValueKind::EndOfText | ValueKind::Unpredictable => return None,
    };
    (end > start).then_some(Value { kind, range: start..end, next })
}

/// For the [`ValueKind::Word`] that starts at `start`, returns the end of the value and the end of the word including trailing punctuation.
/// Neither exceeds `end`.
#[inline]
pub fn word_value_end(all: &[u8], start: usize, end: usize) -> Option<(usize, usize)> {
    let (word_end, has_digit) = word_end(all, start, end);
    if !has_digit || classes_at(all, start) & JOINER != 0 {
        return None;
    }
    let mut value_end = word_end;
    // The loop terminates, because the first byte is not punctuation.
    while classes_at(all, value_end - 1) & JOINER != 0 {
        value_end -= 1;
    }
    Some((value_end, word_end))
}

/// End of the quoted string whose content starts at `start`, before `end`. `None` for a key.
#[inline(always)]
pub fn quoted_string_end(all: &[u8], start: usize, end: usize) -> Option<usize> {
    let close = closing_quote(all, start, end)?;
    (close + 1 >= end || all.get(close + 1) != Some(&b':')).then_some(close)
}

/// End of the [`ValueKind::Number`] that starts at `start` of the text at `row`.
#[inline]
pub fn number_end(all: &[u8], row: Range<usize>, start: usize) -> Option<usize> {
    let end = digits_end(all, start, row.end);
    let before = if start > row.start { classes_at(all, start - 1) } else { 0 };
    let behind = if end < row.end { classes_at(all, end) } else { 0 };
    ((before | behind) & ALNUM == 0).then_some(end)
}

/// End of the value that starts at `start` of the text at `row`, of the kind [`ValueKind::Id`],
/// [`ValueKind::LeadingDigits`] or [`ValueKind::NamePart`]: these depend on the run of letters and digits.
#[inline]
pub fn alnum_value_end(all: &[u8], row: Range<usize>, start: usize, kind: ValueKind) -> Option<usize> {
    let before = if start > row.start { classes_at(all, start - 1) } else { 0 };
    if before & ALNUM != 0 {
        return None;
    }
    let Some(run) = ShortRun::at(all, start, row.end) else {
        return long_alnum_value_end(all, row.end, start, kind);
    };
    match kind {
        ValueKind::NamePart => Some(start + run.len),
        // `Id` requires a run that looks like an id, and `LeadingDigits` one that does not.
        _ if is_short_id(run) != (kind == ValueKind::Id) => None,
        ValueKind::Id => Some(start + run.len),
        _ => Some(start + run.leading_digits()),
    }
}

/// Slow path of [`alnum_value_end`] for long runs.
#[inline(never)]
fn long_alnum_value_end(all: &[u8], row_end: usize, start: usize, kind: ValueKind) -> Option<usize> {
    let end = alnum_end(all, start, row_end);
    let run = all.get(start..end)?;
    match kind {
        ValueKind::NamePart => Some(end),
        _ if is_id(run) != (kind == ValueKind::Id) => None,
        ValueKind::Id => Some(end),
        _ => Some(digits_end(all, start, end)),
    }
}

/// Finds the word whose first digit is at `digit` and that starts no earlier than `start_min`. Returns the range of its value and the end
/// of the word.
#[inline]
fn word_around_digit(text: &[u8], start_min: usize, digit: usize) -> (Range<usize>, usize) {
    let mut start = digit;
    let word_end = word_end(text, digit, text.len()).0;
    while start > start_min && classes_at(text, start - 1) & WORD != 0 {
        start -= 1;
    }
    let mut value_end = word_end;
    // Both loops stop at the digit at the latest, because it is not punctuation.
    while classes_at(text, start) & JOINER != 0 {
        start += 1;
    }
    while classes_at(text, value_end - 1) & JOINER != 0 {
        value_end -= 1;
    }
    (start..value_end, word_end)
}

/// Whether `value` has the shape of a UUID, perhaps after a short prefix such as `req-`.
pub fn is_uuid(value: &[u8]) -> bool {
    const LEN: usize = 36;
    const PREFIX_LEN_MAX: usize = 8;
    let has_dashes = |uuid: &[u8; LEN]| [8, 13, 18, 23].iter().all(|at| uuid[*at] == b'-');
    value.len() <= LEN + PREFIX_LEN_MAX && value.last_chunk().is_some_and(has_dashes)
}

/// Whether a run of letters and digits is kept as one value. It must have a digit, and either be all digits,
/// alternate between digits and letters more than twice, or consist of at least 8 hexadecimal digits. So
/// `404` and `a1b2` are one value each, but `5ms` is not.
fn is_id(run: &[u8]) -> bool {
    let digits = run.iter().filter(|byte| byte.is_ascii_digit()).count();
    if digits == 0 || digits == run.len() {
        return digits > 0;
    }
    let changes = run.windows(2).filter(|pair| pair[0].is_ascii_digit() != pair[1].is_ascii_digit()).count();
    changes > 2 || run.len() >= 8 && run.iter().all(u8::is_ascii_hexdigit)
}

/// Fast path of [`is_id`] for short runs.
#[inline]
fn is_short_id(run: ShortRun) -> bool {
    let digits = run.digits();
    digits > 0 && (digits == run.len || run.digit_letter_changes() > 2)
}

#[cfg(test)]
mod tests;
