//! Projects templates for the `| pattern` and `| regexp` parsers, which read a line as literal texts with captures between them.
//!
//! With `<ip> - <_> "<method> <path>" <status>` and the field `status`, the template `<0> - - "GET <1>" <2>` becomes ` -  " " <2>`: the
//! texts of the pattern stay, so that each is still found after the one before it, and the captures that nobody reads become empty. Where a
//! regular expression needs at least one byte, a single byte replaces the capture.
//!
//! A text of the pattern might also occur within a value, which would end a capture earlier. To rule that out, the projector first checks
//! which bytes occur in the value's column. If that is inconclusive and the column is a nested table, it repeats the check with each
//! template of that table in place of the value, and succeeds if all of them give the same projection.
//!
//! A value that spans several captures is kept whole if any of them is projected. Otherwise it is replaced by the pattern texts between
//! these captures.
//!
//! If the projection cannot be proven correct, the start of the line is still shortened, up to the first position that depends on a value.

mod elements;
mod expression;

use super::flat_template::{FlatTemplate, Position, Segment};
use crate::line::read::Reader;
use base::Result;
use elements::{Ambiguity, Element, Elements};
use expression::{CaptureExpression, Unproven};
use model::FieldProjection;
use model::fields::{ByteSet, PatternPiece, RegexpPiece};
use std::ops::Range;

/// Maximum number of nested templates that are tried for one template.
const VARIANTS_MAX: usize = 512;
/// Longest template in bytes and slots.
const TEMPLATE_LEN_MAX: usize = 16 << 10;
/// Maximum number of bytes and slots to examine across all templates of a page.
pub const PAGE_BUDGET: usize = 4 << 20;

/// A piece of the pattern or expression.
#[derive(Clone, Copy, Debug)]
struct Piece<'p> {
    kind: PieceKind<'p>,
    /// Whether the bytes that it matches must stay as they are.
    is_projected: bool,
}

#[derive(Clone, Copy, Debug)]
enum PieceKind<'p> {
    /// Literal bytes.
    Text(&'p [u8]),
    /// Matches any bytes. If the bytes are left out, `replacement` is used instead.
    Capture { replacement: &'p [u8] },
}

/// Segments of `template` with the projected captures of a pattern and the texts around them. `None` if
/// nothing can be left out.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn project_pattern<'p>(
    template: &FlatTemplate,
    pattern: &'p [PatternPiece],
    fields: &FieldProjection,
    (reader, budget): (&Reader<'_>, &mut usize),
) -> Result<Option<Vec<Segment<'p>>>> {
    let piece = |piece: &'p PatternPiece| match piece {
        PatternPiece::Text(text) => Piece { kind: PieceKind::Text(text), is_projected: false },
        PatternPiece::Capture(name) => {
            let is_projected = name.as_ref().is_some_and(|name| fields.contains(name));
            Piece { kind: PieceKind::Capture { replacement: &[] }, is_projected }
        }
    };
    let mut pieces: Vec<Piece<'p>> = pattern.iter().map(piece).collect();
    // Only the pieces up to the last projected capture matter, plus the text that ends that capture. Leading text is always needed.
    let needed_len = pieces.iter().rposition(|piece| piece.is_projected).map_or(0, |last| last + 2);
    let leading_texts = pieces.iter().take_while(|piece| matches!(piece.kind, PieceKind::Text(_))).count();
    pieces.truncate(needed_len.max(leading_texts));
    let expression = CaptureExpression::Pattern(pattern);
    CaptureProjector { pieces, expression, reader, variants: VARIANTS_MAX, budget }.project(template)
}

/// Variant of [`project_pattern`] for a regular expression.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn project_regexp<'p>(
    template: &FlatTemplate,
    regexp: &'p [RegexpPiece],
    fields: &FieldProjection,
    (reader, budget): (&Reader<'_>, &mut usize),
) -> Result<Option<Vec<Segment<'p>>>> {
    let mut previous_run = ByteSet::default();
    let piece = |piece: &'p RegexpPiece| {
        // The preceding run would consume a replacement byte that is in its byte set.
        let swallowed = std::mem::take(&mut previous_run);
        match piece {
            RegexpPiece::Text(text) => Piece { kind: PieceKind::Text(text), is_projected: false },
            // A single-byte match and the end anchor have no replacement, so they are kept.
            RegexpPiece::One(_) | RegexpPiece::End => {
                Piece { kind: PieceKind::Capture { replacement: &[] }, is_projected: true }
            }
            RegexpPiece::Run { bytes, at_least_one, names } => {
                previous_run = *bytes;
                let replacement =
                    if *at_least_one { expression::printable_byte(bytes, &swallowed) } else { &[] };
                let lacks_replacement = *at_least_one && replacement.is_empty();
                let is_projected = lacks_replacement || names.iter().any(|name| fields.contains(name));
                Piece { kind: PieceKind::Capture { replacement }, is_projected }
            }
        }
    };
    // The text before the match is replaced by one byte, not removed, because the expression may be anchored at the line start.
    let starts_with_space = matches!(regexp.first(), Some(RegexpPiece::Text(text)) if text.starts_with(b" "));
    let front = PieceKind::Capture { replacement: if starts_with_space { b"-" } else { b" " } };
    let front = Piece { kind: front, is_projected: false };
    let pieces = std::iter::once(front).chain(regexp.iter().map(piece)).collect();
    let expression = CaptureExpression::Regexp(regexp);
    CaptureProjector { pieces, expression, reader, variants: VARIANTS_MAX, budget }.project(template)
}

struct CaptureProjector<'p, 'r> {
    pieces: Vec<Piece<'p>>,
    expression: CaptureExpression<'p>,
    reader: &'r Reader<'r>,
    /// Nested templates that may still be tried.
    variants: usize,
    /// Remaining budget of the page.
    budget: &'r mut usize,
}

/// The range of elements that each piece matches. Pieces beyond the end of the line have no entry.
type PieceRanges = Vec<Range<usize>>;

impl<'p> CaptureProjector<'p, '_> {
    fn project(mut self, template: &FlatTemplate) -> Result<Option<Vec<Segment<'p>>>> {
        if template.len() > TEMPLATE_LEN_MAX {
            return Ok(None);
        }
        let mut elements = Elements::new(template, &self.reader.lines().table);
        Ok(self.project_elements(&mut elements)?.or_else(|| self.project_front(&elements)))
    }

    /// Returns segments that shorten only the pieces before the first piece whose position is uncertain.
    fn project_front(&mut self, elements: &Elements<'_>) -> Option<Vec<Segment<'p>>> {
        let Unproven { front: mut ranges, .. } =
            self.expression.find_pieces(elements, self.pieces.len()).err()?;
        let is_left_out = |(range, piece): (&Range<usize>, &Piece<'_>)| {
            !range.is_empty() && !piece.is_projected && matches!(piece.kind, PieceKind::Capture { .. })
        };
        if !ranges.iter().zip(&self.pieces).any(is_left_out) {
            return None;
        }
        self.pieces.truncate(ranges.len());
        self.pieces.push(Piece { kind: PieceKind::Capture { replacement: &[] }, is_projected: true });
        ranges.push(ranges.last()?.end..elements.len());
        let mut segments = self.segments(elements, &ranges)?;
        segments.push(Segment::Unproven);
        Some(segments)
    }

    /// Locates the pieces in `elements`, and returns the projected segments, or `None` if they cannot be
    /// proven correct.
    ///
    /// If a position depends on a value, the bytes that occur in its column are read, and the search is
    /// repeated. If it still does, each nested template of that value is tried in its place, and all must
    /// give the same segments.
    fn project_elements(&mut self, elements: &mut Elements<'_>) -> Result<Option<Vec<Segment<'p>>>> {
        let ambiguous_value = loop {
            match self.budget.checked_sub(elements.len()) {
                Some(rest) => *self.budget = rest,
                None => return Ok(None),
            }
            match self
                .expression
                .find_pieces(elements, self.pieces.len())
                .map_err(|unproven| unproven.ambiguity)
            {
                Ok(ranges) => return Ok(self.segments(elements, &ranges)),
                Err(None) => return Ok(None),
                Err(Some(Ambiguity { value })) if elements.read_bytes_of(value, self.reader)? => {}
                Err(Some(Ambiguity { value })) => break value,
            }
        };
        let mut common: Option<Vec<Segment<'p>>> = None;
        for mut variant in elements.variants(ambiguous_value, &self.reader.lines().literals) {
            let Some(variants) = self.variants.checked_sub(1) else { return Ok(None) };
            self.variants = variants;
            let Some(segments) = self.project_elements(&mut variant)? else { return Ok(None) };
            if common.as_ref().is_some_and(|common| *common != segments) {
                return Ok(None);
            }
            common = Some(segments);
        }
        Ok(common)
    }

    /// Segments for `elements`, whose pieces lie at `ranges`. `None` if a text lies across the end of a value
    /// that is left out.
    fn segments(&self, elements: &Elements<'_>, ranges: &PieceRanges) -> Option<Vec<Segment<'p>>> {
        let mut pieces = self.pieces.clone();
        let mut segments = SegmentBuilder::default();
        let mut at = 0;
        let end = ranges.last().map_or(0, |last| last.end);
        while at < end {
            let group = elements.group(at);
            let element = elements.get(at)?;
            let mut overlapping = (0..ranges.len()).filter(|piece| overlaps(&ranges[*piece], &group));
            if overlapping.clone().any(|piece| pieces.get(piece).is_some_and(|piece| piece.is_projected)) {
                segments.add_element(element);
                // A piece that starts within the value is now partly kept. The rest must follow, or the text after the piece would be found
                // too early.
                if let Some(last) = overlapping.next_back().filter(|last| ranges[*last].start >= group.start)
                    && let Some(piece) = pieces.get_mut(last)
                {
                    piece.is_projected = true;
                }
            } else {
                for number in overlapping {
                    let range = &ranges[number];
                    let piece = pieces.get(number)?;
                    let is_inside = group.start <= range.start && range.end <= group.end;
                    match piece.kind {
                        PieceKind::Text(_) if !element.is_nested => segments.add_element(element),
                        PieceKind::Text(text) if is_inside => segments.add_replacement(text),
                        PieceKind::Text(_) => return None,
                        PieceKind::Capture { replacement } if group.contains(&range.start) => {
                            segments.add_replacement(replacement);
                        }
                        PieceKind::Capture { .. } => {}
                    }
                }
            }
            at = group.end;
        }
        Some(segments.finish())
    }
}

fn overlaps(one: &Range<usize>, other: &Range<usize>) -> bool {
    one.start.max(other.start) < one.end.min(other.end)
}

/// Joins neighbouring elements to segments.
#[derive(Default)]
struct SegmentBuilder<'p> {
    segments: Vec<Segment<'p>>,
    /// Start and end of the segment that may still grow.
    open: Option<(Position, Position)>,
}

impl<'p> SegmentBuilder<'p> {
    fn add_element(&mut self, element: &Element<'_>) {
        match &mut self.open {
            Some((_, end)) if *end == element.start => *end = element.end,
            _ => {
                self.close();
                self.open = Some((element.start, element.end));
            }
        }
    }

    fn add_replacement(&mut self, text: &'p [u8]) {
        if !text.is_empty() {
            self.close();
            self.segments.push(Segment::Replacement(text));
        }
    }

    fn close(&mut self) {
        self.segments.extend(self.open.take().map(|(start, end)| Segment::Between(start, end)));
    }

    fn finish(mut self) -> Vec<Segment<'p>> {
        self.close();
        self.segments
    }
}
