//! Finds the pieces of a pattern or regular expression in a template.

use super::PieceRanges;
use super::elements::{Ambiguity, Comparison, Elements};
use model::fields::{ByteSet, PatternPiece, RegexpPiece};

/// The expression that captures fields.
pub enum CaptureExpression<'p> {
    /// `| pattern`.
    Pattern(&'p [PatternPiece]),
    /// `| regexp`.
    Regexp(&'p [RegexpPiece]),
}

impl CaptureExpression<'_> {
    /// Elements that the pieces match; of a pattern only the first `count` pieces. `None` if that cannot be
    /// told for a regular expression.
    pub fn find_pieces(
        &self,
        elements: &Elements<'_>,
        count: usize,
    ) -> Result<Option<PieceRanges>, Ambiguity> {
        match self {
            Self::Pattern(pieces) => find_pattern(elements, pieces.get(..count).unwrap_or(pieces)).map(Some),
            Self::Regexp(pieces) => find_regexp(elements, pieces),
        }
    }
}

fn find_pattern(elements: &Elements<'_>, pieces: &[PatternPiece]) -> Result<PieceRanges, Ambiguity> {
    let mut ranges: PieceRanges = Vec::with_capacity(pieces.len());
    let mut at = 0;
    for piece in pieces {
        let PatternPiece::Text(text) = piece else {
            // The capture extends to the end for now. The text that follows it corrects its end.
            ranges.push(at..elements.len());
            continue;
        };
        let Some(capture) = ranges.last_mut() else {
            match elements.compare_text(0, text) {
                Comparison::MatchUpTo(end) => at = end,
                Comparison::DependsOn(value) => return Err(Ambiguity { value }),
                // Lines of this template do not match, and have no fields.
                Comparison::Mismatch => return Ok(Vec::new()),
            }
            ranges.push(0..at);
            continue;
        };
        let Some(range) = elements.find(at, text)? else { break };
        (capture.end, at) = (range.start, range.end);
        ranges.push(range);
    }
    Ok(ranges)
}

/// Only finds matches at the start of the line. There the first match is certain to be the leftmost one.
fn find_regexp(elements: &Elements<'_>, pieces: &[RegexpPiece]) -> Result<Option<PieceRanges>, Ambiguity> {
    let mut ranges: PieceRanges = Vec::with_capacity(pieces.len());
    let mut at = 0;
    for piece in pieces {
        let comparison = match piece {
            RegexpPiece::Text(text) => elements.compare_text(at, text),
            RegexpPiece::One(bytes) => elements.compare_byte(at, bytes),
            RegexpPiece::End if at == elements.len() => Comparison::MatchUpTo(at),
            RegexpPiece::End => Comparison::Mismatch,
            RegexpPiece::Run { bytes, at_least_one, .. } => match elements.run(at, bytes)? {
                (end, Some(Ambiguity { value })) if *at_least_one => {
                    if end > at {
                        // The run has only values that may be empty.
                        Comparison::DependsOn(value)
                    } else {
                        Comparison::Mismatch
                    }
                }
                (end, _) => Comparison::MatchUpTo(end),
            },
        };
        match comparison {
            Comparison::MatchUpTo(end) => {
                ranges.push(at..end);
                at = end;
            }
            Comparison::DependsOn(value) => return Err(Ambiguity { value }),
            Comparison::Mismatch => return Ok(None),
        }
    }
    Ok(Some(ranges))
}

/// A printable byte of `included` that is not in `excluded`; empty if there is none.
pub fn printable_byte(included: &ByteSet, excluded: &ByteSet) -> &'static [u8] {
    const CANDIDATES: &[u8] =
        b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_./: ,;\t\"'[](){}<>=+*&%$#@!?|\\~^`";
    let found = CANDIDATES.iter().position(|byte| included.contains(*byte) && !excluded.contains(*byte));
    found.and_then(|at| CANDIDATES.get(at..=at)).unwrap_or(&[])
}
