//! Turns a template into a pattern that works as a line filter.
//!
//! The filter `|>` takes the first occurrence of each literal and never goes back, needs at least one byte for each placeholder, and
//! rejects adjacent placeholders and names such as `<nil>`. So a template as it is may fail to match the lines that it was made from.

use super::tokens::{PLACEHOLDER, is_word_byte};
use logql_syntax::capture::{Piece, pieces};
use memchr::memmem::Finder;

/// A pattern that matches some lines.
pub struct Filter {
    pub pattern: String,
    /// Whether the pattern is guaranteed to match every other line with the same [shapes](super::shapes) too.
    pub matches_shapes: bool,
}

/// Returns `template` as a filter that matches all of `lines`, which are not empty. A literal at which the filter would fail on some line
/// becomes part of a placeholder.
pub fn matching_all(template: &str, lines: Vec<&str>) -> Filter {
    let pieces = pieces(template);
    let mut pattern = String::new();
    let mut matches_shapes = true;
    // The part of each line that follows the literals matched so far. It is never empty before the end of the pattern, so a final
    // placeholder always matches.
    let mut rests = lines;
    for (at, piece) in pieces.iter().enumerate() {
        if let Piece::Literal(literal) = *piece
            && let Some(after) = rests_after(literal, &rests, at == 0, at + 1 == pieces.len())
        {
            pattern.push_str(literal);
            matches_shapes &=
                rests.iter().zip(&after).all(|(rest, after)| is_fixed_match(literal, rest, after));
            rests = after;
        } else if !pattern.ends_with(PLACEHOLDER) {
            pattern.push_str(PLACEHOLDER);
        }
    }
    Filter { pattern, matches_shapes }
}

/// The text after `literal` in each of `rests`; `None` if the filter fails on one of them.
fn rests_after<'t>(literal: &str, rests: &[&'t str], is_first: bool, is_last: bool) -> Option<Vec<&'t str>> {
    let finder = Finder::new(literal);
    let after = |rest: &&'t str| {
        // The first literal must start the line, and the last one must end it. Elsewhere, a placeholder needs
        // at least one byte.
        let position = finder.find(rest.as_bytes()).filter(|position| (*position == 0) == is_first)?;
        rest.get(position + literal.len()..).filter(|after| after.is_empty() == is_last)
    };
    rests.iter().map(after).collect()
}

/// Whether `literal` first occurs at the same token in every line of this shape. `after` is the part of `rest` after the first occurrence.
/// A literal has no digits, so only its first or last word can overlap a word that has a digit.
fn is_fixed_match(literal: &str, rest: &str, after: &str) -> bool {
    let skipped = &rest.as_bytes()[..rest.len() - after.len() - literal.len()];
    let (Some(first), Some(last)) = (literal.bytes().next(), literal.bytes().next_back()) else {
        return true;
    };
    let has_fixed_start = skipped.is_empty() || !is_word_byte(first);
    let ends_word = !after.bytes().next().is_some_and(is_word_byte);
    has_fixed_start && (!is_word_byte(last) || ends_word && !skipped.contains(&first))
}
