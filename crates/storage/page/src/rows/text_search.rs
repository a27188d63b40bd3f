//! Searches the texts of many rows, which are stored without separators.

use crate::bitmap::Bitmap;
use crate::condition::{PreparedRegex, TextCondition, TextPattern};
use model::filter::{BodyKey, KeySet};
use std::ops::Range;

/// If fewer than one row in this many is left, each row is tested individually. Otherwise a single search runs over all texts.
const SPARSE_ONE_IN: usize = 8;

/// Texts of rows without separators.
#[derive(Clone, Copy, Debug)]
pub struct TextBlock<'a> {
    pub bytes: &'a [u8],
    /// End of each row's text in `bytes`, ascending.
    pub ends: &'a [u32],
}

impl<'a> TextBlock<'a> {
    /// Start of the text of `row`.
    pub fn start(&self, row: usize) -> usize {
        row.checked_sub(1).and_then(|last| self.ends.get(last)).map_or(0, |end| *end as usize)
    }

    /// Text of `row`.
    pub fn row(&self, row: usize) -> &'a [u8] {
        let end = self.ends.get(row).map_or(0, |end| *end as usize);
        self.bytes.get(self.start(row)..end).unwrap_or(&[])
    }

    /// Length of the text of `row` in bytes.
    pub fn length(&self, row: usize) -> u32 {
        let end = self.ends.get(row).map_or(0, |end| *end as usize);
        end.saturating_sub(self.start(row)) as u32
    }

    /// Byte range of the texts of `rows`.
    pub fn byte_range(&self, rows: &Range<usize>) -> Range<usize> {
        let start = self.start(rows.start);
        start..self.start(rows.end).max(start)
    }
}

/// Removes from `matching` the rows whose body does not begin with `key`. `row_count` is the number of rows of the page.
pub fn filter_by_key<'a>(
    key: &BodyKey,
    row_count: usize,
    body: impl Fn(usize) -> &'a [u8],
    matching: &mut Bitmap,
) {
    filter_by_body(|body| body.starts_with(key), row_count, body, matching);
}

/// Removes from `matching` the rows whose body does not begin with one of `keys`.
pub fn filter_by_keys<'a>(
    keys: &KeySet,
    row_count: usize,
    body: impl Fn(usize) -> &'a [u8],
    matching: &mut Bitmap,
) {
    let has_key = |body: &[u8]| body.first_chunk().is_some_and(|key| keys.contains(key));
    filter_by_body(has_key, row_count, body, matching);
}

fn filter_by_body<'a>(
    matches: impl Fn(&[u8]) -> bool,
    row_count: usize,
    body: impl Fn(usize) -> &'a [u8],
    matching: &mut Bitmap,
) {
    let mut with_match = matching.to_empty();
    matching.iter(0..row_count).filter(|row| matches(body(*row))).for_each(|row| with_match.insert(row));
    matching.intersect_with(&with_match);
}

/// Removes from `matching` the rows for which `condition` does not hold. All rows of `matching` must be in `ranges`.
pub fn filter_by_text(
    condition: &TextCondition,
    texts: TextBlock<'_>,
    ranges: &[Range<usize>],
    matching: &mut Bitmap,
) {
    let rows: usize = ranges.iter().map(ExactSizeIterator::len).sum();
    let mut hits = matching.to_empty();
    let is_sparse = matching.count() * SPARSE_ONE_IN < rows;
    for range in ranges {
        for pattern in &condition.patterns {
            match pattern {
                // Every row contains the empty text.
                TextPattern::Text(needle) if needle.bytes().is_empty() => hits.insert_range(range.clone()),
                _ if is_sparse => test_rows(pattern, texts, matching.iter(range.clone()), &mut hits),
                TextPattern::Text(needle) => {
                    let find = |text: &[u8]| needle.finder().find(text);
                    search(find, texts, range, |row, at| {
                        if at + needle.bytes().len() <= texts.start(row + 1) {
                            hits.insert(row);
                        }
                    });
                }
                TextPattern::Regex(PreparedRegex { regex, literals: Some(literals), .. }) => {
                    let find = |text: &[u8]| literals.find(text);
                    search(find, texts, range, |row, _| {
                        if matching.contains(row) && !hits.contains(row) && regex.is_match(texts.row(row)) {
                            hits.insert(row);
                        }
                    });
                }
                TextPattern::Regex(_) => test_rows(pattern, texts, matching.iter(range.clone()), &mut hits),
            }
        }
    }
    if condition.negated { matching.subtract(&hits) } else { matching.intersect_with(&hits) }
}

fn test_rows(
    pattern: &TextPattern,
    texts: TextBlock<'_>,
    rows: impl Iterator<Item = usize>,
    hits: &mut Bitmap,
) {
    for row in rows {
        if pattern.is_match(texts.row(row)) {
            hits.insert(row);
        }
    }
}

/// Calls `visit` with each row of `range` in whose text a match of `find` starts, and with the position of that match.
///
/// A match may extend into the next row. A later match in the same row would extend even further, so the search continues with
/// the next row.
fn search(
    find: impl Fn(&[u8]) -> Option<usize>,
    texts: TextBlock<'_>,
    range: &Range<usize>,
    mut visit: impl FnMut(usize, usize),
) {
    let bytes = texts.byte_range(range);
    let mut at = bytes.start;
    let mut row = range.start;
    while let Some(offset) = texts.bytes.get(at..bytes.end).and_then(&find) {
        let start = at + offset;
        row += texts.ends.get(row..range.end).map_or(0, |ends| count_ends_before(ends, start));
        visit(row, start);
        row += 1;
        at = texts.start(row);
        if row >= range.end {
            return;
        }
    }
}

/// Returns the number of `ends` that are at most `position`. It scans the first few linearly, because matches are often close together.
fn count_ends_before(ends: &[u32], position: usize) -> usize {
    let is_before = |end: &u32| *end as usize <= position;
    let near = ends.len().min(8);
    let count = ends[..near].iter().take_while(|end| is_before(end)).count();
    if count < near { count } else { near + ends[near..].partition_point(is_before) }
}
