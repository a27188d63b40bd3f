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

/// The result when not all pieces of an expression can be located in a template with certainty.
pub struct Unproven {
    /// The elements that the first pieces match, whatever the values are. The last of these pieces may be
    /// only partly covered. Everything after these elements must be kept.
    pub front: PieceRanges,
    /// The value on which the other pieces depend, if there is one.
    pub ambiguity: Option<Ambiguity>,
}

impl CaptureExpression<'_> {
    /// Returns the elements that each piece matches. For a pattern, only the first `count` pieces are located. For a regular expression,
    /// the elements before the match count as the first piece.
    pub fn find_pieces(&self, elements: &Elements<'_>, count: usize) -> Result<PieceRanges, Unproven> {
        match self {
            Self::Pattern(pieces) => find_pattern(elements, pieces.get(..count).unwrap_or(pieces)),
            Self::Regexp(pieces) => find_regexp(elements, pieces),
        }
    }
}

fn find_pattern(elements: &Elements<'_>, pieces: &[PatternPiece]) -> Result<PieceRanges, Unproven> {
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
                Comparison::DependsOn(value) => {
                    return Err(Unproven { front: ranges, ambiguity: Some(Ambiguity { value }) });
                }
                // Lines of this template do not match, and have no fields.
                Comparison::Mismatch => return Ok(Vec::new()),
            }
            ranges.push(0..at);
            continue;
        };
        match elements.find(at, text) {
            Ok(Some(range)) => {
                (capture.end, at) = (range.start, range.end);
                ranges.push(range);
            }
            Ok(None) => break,
            Err((start, ambiguity)) => {
                capture.end = start;
                return Err(Unproven { front: ranges, ambiguity: Some(ambiguity) });
            }
        }
    }
    Ok(ranges)
}

/// Locates the pieces of a regular expression. It only tries the first place where a match can start, because
/// a match there is certain to be the leftmost one. That place is the first occurrence of the text that the
/// expression begins with, or else the start of the line.
fn find_regexp(elements: &Elements<'_>, pieces: &[RegexpPiece]) -> Result<PieceRanges, Unproven> {
    let front_until = |end: usize| Vec::from_iter(std::iter::once(0..end));
    let start = match pieces.first() {
        Some(RegexpPiece::Text(text)) => match elements.find(0, text) {
            Ok(Some(range)) => range.start,
            // Lines of this template do not match, and have no fields.
            Ok(None) => return Ok(front_until(elements.len())),
            Err((start, ambiguity)) => {
                return Err(Unproven { front: front_until(start), ambiguity: Some(ambiguity) });
            }
        },
        _ => 0,
    };
    let unproven = |ambiguity: Option<Ambiguity>| Unproven { front: front_until(start), ambiguity };
    let mut ranges = front_until(start);
    let mut at = start;
    for piece in pieces {
        let comparison = match piece {
            RegexpPiece::Text(text) => elements.compare_text(at, text),
            RegexpPiece::One(bytes) => elements.compare_byte(at, bytes),
            RegexpPiece::End if at == elements.len() => Comparison::MatchUpTo(at),
            RegexpPiece::End => Comparison::Mismatch,
            RegexpPiece::Run { bytes, at_least_one, .. } => match elements.run(at, bytes) {
                Err(Ambiguity { value }) => Comparison::DependsOn(value),
                // The run has only values that may be empty.
                Ok((end, Some(Ambiguity { value }))) if *at_least_one && end > at => {
                    Comparison::DependsOn(value)
                }
                Ok((_, Some(_))) if *at_least_one => Comparison::Mismatch,
                Ok((end, _)) => Comparison::MatchUpTo(end),
            },
        };
        match comparison {
            Comparison::MatchUpTo(end) => {
                ranges.push(at..end);
                at = end;
            }
            Comparison::DependsOn(value) => return Err(unproven(Some(Ambiguity { value }))),
            Comparison::Mismatch => return Err(unproven(None)),
        }
    }
    Ok(ranges)
}

/// A printable byte of `included` that is not in `excluded`; empty if there is none.
pub fn printable_byte(included: &ByteSet, excluded: &ByteSet) -> &'static [u8] {
    const CANDIDATES: &[u8] =
        b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_./: ,;\t\"'[](){}<>=+*&%$#@!?|\\~^`";
    let found = CANDIDATES.iter().position(|byte| included.contains(*byte) && !excluded.contains(*byte));
    found.and_then(|at| CANDIDATES.get(at..=at)).unwrap_or(&[])
}
