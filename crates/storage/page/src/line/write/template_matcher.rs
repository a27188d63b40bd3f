//! Fast path for runs of lines with the same template: matches eight lines against the template, interleaved.
//!
//! In a single line, the search for the second value cannot start before the end of the first one is known,
//! so a processor mostly waits. The matcher therefore finds the first value of all eight lines, then the
//! second value of all of them, and the searches overlap. Lines that do not match are left to the
//! [trie](super::trie).

use super::byte_classes::{ALNUM, classes, digits_end, pair_value_end};
use super::digit_mask::DigitMask;
use super::tokenizer::{self, ValueKind};
use super::trie::{LiteralPrefix, Node, Trie};
use crate::line::layout::span::Span;

/// Number of texts in a batch.
pub const BATCH_LEN: usize = 8;

/// Templates with more slots are left to the trie.
const SLOTS_MAX: usize = 64;

/// The lowest [`BATCH_LEN`] bits.
const ALL_ROWS: u32 = u32::MAX >> (u32::BITS - BATCH_LEN as u32);

/// A template that batches of texts are matched with.
#[derive(Debug)]
pub struct TemplateMatcher {
    /// Number of the template.
    pub template: u32,
    /// A step for each slot, and one for the end of the text.
    steps: Vec<MatchStep>,
    /// Whether no two slots share a column. If so, values can be appended to the columns a whole batch at a time.
    pub has_distinct_columns: bool,
    /// The digit mask from the latest batch whose texts all had the same length.
    digit_mask: Option<DigitMask>,
}

/// One literal of the template, and the value (or end of text) that follows it.
#[derive(Debug)]
struct MatchStep {
    literal: Span,
    prefix: LiteralPrefix,
    /// Kind of the value after the literal.
    kind: ValueKind,
    /// Whether the value is delimited on both sides, that is, neither adjacent literal has a letter or digit next to it.
    is_delimited: bool,
    /// Column of the value.
    column: u32,
}

/// Result of matching a batch.
#[derive(Debug, Default)]
pub struct BatchMatch {
    /// For each step, the value found in each text of the batch.
    values: Vec<[Span; BATCH_LEN]>,
    /// Bit `row` is set if that text has the template.
    matched_rows: u32,
}

impl BatchMatch {
    /// Number of texts that have the template.
    pub fn count(&self) -> usize {
        self.matched_rows.count_ones() as usize
    }

    /// Whether text `row` of the batch has the template.
    pub fn has_row(&self, row: usize) -> bool {
        self.matched_rows >> row & 1 != 0
    }
}

impl TemplateMatcher {
    /// Matcher for the template that ends at `last_node`. `None` if some value cannot be found without
    /// tokenizing.
    pub fn new(all: &[u8], trie: &Trie, last_node: u32) -> Option<Self> {
        let template = trie.node(last_node)?.target;
        let mut nodes: Vec<&Node> = trie.path_up(last_node).collect();
        nodes.reverse();
        let slots = nodes.len().checked_sub(1).filter(|slots| *slots <= SLOTS_MAX)?;
        let (last, others) = nodes.split_last()?;
        let needs_tokenizer = others.iter().any(|node| node.predicted_kind == ValueKind::Unpredictable);
        if last.predicted_kind != ValueKind::EndOfText || needs_tokenizer {
            return None;
        }
        let has_distinct_columns =
            (1..slots).all(|at| nodes[..at].iter().all(|node| node.target != nodes[at].target));
        let is_delimiter = |byte: Option<&u8>| byte.is_some_and(|byte| classes(*byte) & ALNUM == 0);
        let step = |at: usize| {
            let Node { literal, prefix, predicted_kind, target, .. } = *nodes[at];
            let next_literal = nodes.get(at + 1).map(|node| node.literal.bytes_in(all));
            let is_delimited = is_delimiter(literal.bytes_in(all).last())
                && is_delimiter(next_literal.and_then(|literal| literal.first()));
            MatchStep { literal, prefix, kind: predicted_kind, is_delimited, column: target }
        };
        let steps = (0..nodes.len()).map(step).collect();
        Some(Self { template, steps, has_distinct_columns, digit_mask: None })
    }

    /// Matches the texts `rows` of `all` with the template.
    pub fn match_batch(&self, all: &[u8], rows: &[Span; BATCH_LEN], found: &mut BatchMatch) {
        found.values.resize(self.steps.len(), [Span::default(); BATCH_LEN]);
        let mut cursor = BatchCursor {
            all,
            ends: rows.map(|row| row.start + row.len),
            positions: rows.map(|row| row.start),
            matched_rows: ALL_ROWS,
        };
        for (step, values) in self.steps.iter().zip(&mut found.values) {
            cursor.match_step(step, rows, values);
            if cursor.matched_rows == 0 {
                break;
            }
        }
        found.matched_rows = cursor.matched_rows;
    }

    /// Updates the mask for [`TemplateMatcher::match_digit_mask`] if all `rows` have the same length. All `rows` must match the template.
    pub fn update_digit_mask(&mut self, all: &[u8], rows: &[Span; BATCH_LEN], found: &BatchMatch) {
        let [first, ..] = *rows;
        let is_current = self.digit_mask.as_ref().is_some_and(|mask| mask.has_text_len(first.len));
        if !is_current && rows.iter().all(|row| row.len == first.len) {
            let values = self.columns().zip(&found.values).map(|(_, [value, ..])| *value);
            self.digit_mask = DigitMask::new(all, first, values);
        }
    }

    /// Counts the leading texts in `rows` that differ from an earlier text only in digits. Also yields, for
    /// each slot, its column and its value's span within each such text.
    pub fn match_digit_mask(
        &self,
        all: &[u8],
        rows: &[Span],
    ) -> (usize, impl Iterator<Item = (u32, Span)> + '_) {
        let count = self.digit_mask.as_ref().map_or(0, |mask| mask.count_matches(all, rows));
        let values = self.digit_mask.iter().flat_map(|mask| &mask.values);
        (count, self.columns().zip(values.copied()))
    }

    /// Column and value of each slot for text `row` of a matched batch.
    pub fn row_values<'f>(
        &'f self,
        found: &'f BatchMatch,
        row: usize,
    ) -> impl Iterator<Item = (u32, Span)> + 'f {
        self.columns().zip(&found.values).map(move |(column, values)| (column, values[row]))
    }

    /// Column of each slot, and its values in all texts of a matched batch.
    pub fn column_values<'f>(
        &'f self,
        found: &'f BatchMatch,
    ) -> impl Iterator<Item = (u32, &'f [Span; BATCH_LEN])> + 'f {
        self.columns().zip(&found.values)
    }

    /// Column of each slot.
    fn columns(&self) -> impl Iterator<Item = u32> + '_ {
        self.steps.iter().take(self.steps.len().saturating_sub(1)).map(|step| step.column)
    }
}

/// Progress of a batch.
struct BatchCursor<'t> {
    all: &'t [u8],
    /// The offset at which each text's next literal starts.
    positions: [u32; BATCH_LEN],
    /// The end offset of each text.
    ends: [u32; BATCH_LEN],
    /// Bitmask of the texts that match the template so far.
    matched_rows: u32,
}

impl BatchCursor<'_> {
    /// Finds the value of `step` in all texts. `rows` are the whole texts.
    fn match_step(&mut self, step: &MatchStep, rows: &[Span; BATCH_LEN], values: &mut [Span; BATCH_LEN]) {
        let all = self.all;
        let row_start = |row: usize| rows[row].start as usize;
        match step.kind {
            ValueKind::Word => {
                self.find_values(step, values, |start, end, _| {
                    Some(tokenizer::word_value_end(all, start, end)?.0)
                });
            }
            ValueKind::PairValue => {
                self.find_values(step, values, |start, end, _| Some(pair_value_end(all, start, end)));
            }
            ValueKind::QuotedString => {
                self.find_values(step, values, |start, end, _| tokenizer::quoted_string_end(all, start, end));
            }
            ValueKind::Number if step.is_delimited => {
                self.find_values(step, values, |start, end, _| Some(digits_end(all, start, end)));
            }
            ValueKind::Number => {
                self.find_values(step, values, |start, end, row| {
                    tokenizer::number_end(all, row_start(row)..end, start)
                });
            }
            ValueKind::Id | ValueKind::LeadingDigits | ValueKind::NamePart => {
                self.find_values(step, values, |start, end, row| {
                    tokenizer::alnum_value_end(all, row_start(row)..end, start, step.kind)
                });
            }
            ValueKind::EndOfText => {
                self.find_values(step, values, |start, end, _| (start == end).then_some(start));
            }
            ValueKind::Unpredictable => self.matched_rows = 0,
        }
    }

    /// For each text checks the literal of `step` and finds the value after it. `value_end` gets the start of the value, the end of the
    /// text and the text's place in the batch.
    #[inline(always)]
    fn find_values(
        &mut self,
        step: &MatchStep,
        values: &mut [Span; BATCH_LEN],
        value_end: impl Fn(usize, usize, usize) -> Option<usize>,
    ) {
        let literal_len = step.literal.len as usize;
        let is_last = step.kind == ValueKind::EndOfText;
        let texts = self.positions.iter_mut().zip(&mut self.ends);
        for (row, (value, (position, end))) in values.iter_mut().zip(texts).enumerate() {
            let start = *position as usize + literal_len;
            let has_literal =
                start <= *end as usize && step.prefix.matches(self.all, *position as usize, step.literal);
            match if has_literal { value_end(start, *end as usize, row) } else { None } {
                // Only the end of a text may be empty.
                Some(value_end) if value_end > start || is_last => {
                    *value = Span { start: start as u32, len: (value_end - start) as u32 };
                    *position = value_end as u32;
                }
                // Setting the position past the end makes this text fail all further steps.
                _ => (*position, *end, self.matched_rows) = (1, 0, self.matched_rows & !(1 << row)),
            }
        }
    }
}

#[cfg(test)]
mod tests;
