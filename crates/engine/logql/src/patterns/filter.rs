//! Turns a template into a pattern that works as a line filter.
//!
//! The filter `|>` takes the first occurrence of each literal and never goes back, needs at least one byte for each placeholder, and
//! rejects adjacent placeholders and names such as `<nil>`. So a template as it is may fail to match the lines that it was made from.

use super::tokens::PLACEHOLDER;
use logql_syntax::capture::{Piece, pieces};

/// Returns `template` as a filter that matches all of `lines`, which are not empty. A literal at which the filter would fail on some line
/// becomes part of a placeholder.
pub fn matching_all(template: &str, lines: Vec<&str>) -> String {
    let pieces = pieces(template);
    let mut pattern = String::new();
    // The text of each line after the literals so far. No such text is empty before the end of the pattern, so a last placeholder
    // always matches.
    let mut rests = lines;
    for (at, piece) in pieces.iter().enumerate() {
        if let Piece::Literal(literal) = *piece
            && let Some(after) = rests_after(literal, &rests, at == 0, at + 1 == pieces.len())
        {
            pattern.push_str(literal);
            rests = after;
        } else if !pattern.ends_with(PLACEHOLDER) {
            pattern.push_str(PLACEHOLDER);
        }
    }
    pattern
}

/// The text after `literal` in each of `rests`; `None` if the filter fails on one of them.
fn rests_after<'t>(literal: &str, rests: &[&'t str], is_first: bool, is_last: bool) -> Option<Vec<&'t str>> {
    let after = |rest: &&'t str| {
        let position = rest.find(literal).filter(|position| (*position == 0) == is_first)?;
        Some(&rest[position + literal.len()..]).filter(|after| after.is_empty() == is_last)
    };
    rests.iter().map(after).collect()
}
