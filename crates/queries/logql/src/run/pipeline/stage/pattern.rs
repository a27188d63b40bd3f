//! Pattern expressions: `| pattern "<ip> - <_> [<ts>]"` as a parser, and `|> "<_> took <_>"` as a line
//! filter.

use crate::run::pipeline::labels::Name;
use crate::run::pipeline::row::{ParserAction, Row};
use base::Result;
use logql_syntax::capture;
use logql_syntax::capture::{check_pattern, check_pattern_filter};
use memchr::memmem::Finder;
use model::fields::PatternPiece;
use std::sync::Arc;

/// Piece of a pattern. Two captures never stand side by side.
#[derive(Clone, Debug)]
enum Piece {
    Literal(Box<Finder<'static>>),
    /// Capture with its label name; `None` for `<_>`.
    Capture(Option<Box<str>>),
}

/// A compiled `| pattern`.
#[derive(Clone, Debug)]
pub struct PatternParser {
    pieces: Vec<Piece>,
}

/// A compiled operand of `|>` and `!>`, which matches whole lines.
#[derive(Clone, Debug)]
pub struct PatternMatcher {
    pieces: Vec<Piece>,
}

impl PatternParser {
    /// Compiles the pattern.
    ///
    /// # Errors
    /// Loki's message.
    pub fn compile(pattern: &str) -> Result<Self> {
        check_pattern(pattern)?;
        Ok(Self { pieces: compile(pattern) })
    }

    /// Returns the pattern in the form that pages evaluate directly on columns, or `None` if it is not ASCII.
    pub fn pieces(&self) -> Option<Arc<[PatternPiece]>> {
        let piece = |piece: &Piece| match piece {
            Piece::Literal(text) => {
                text.needle().is_ascii().then(|| PatternPiece::Text(text.needle().into()))
            }
            Piece::Capture(name) => Some(PatternPiece::Capture(name.clone())),
        };
        self.pieces.iter().map(piece).collect()
    }

    /// Makes labels of the named captures. Returns whether the line passes.
    pub fn parse(&self, text: &str, row: &mut Row<'_>, buffer: &mut String) -> bool {
        if row.hints.is_complete(row) {
            return true;
        }
        let mut passes = true;
        self.for_each_capture(text, |name, value| {
            if let Some(name) = row.label_for_field(name, buffer) {
                passes = row.set_parsed(Name::new(name.text()), value) != ParserAction::Drop;
            }
            passes
        });
        passes
    }

    /// Calls `each` for each named capture until it returns false. If a literal is missing in the text, the
    /// capture before it takes the rest of the text and the match ends.
    fn for_each_capture<'t>(&self, text: &'t str, mut each: impl FnMut(&str, &'t str) -> bool) {
        let mut rest = text;
        let mut pieces = self.pieces.iter();
        if rest.is_empty() {
            return;
        }
        if let Some(Piece::Literal(literal)) = self.pieces.first() {
            let Some(tail) = rest.as_bytes().strip_prefix(literal.needle()) else { return };
            rest = &rest[rest.len() - tail.len()..];
            pieces.next();
        }
        while let Some(Piece::Capture(name)) = pieces.next() {
            let literal = match pieces.next() {
                Some(Piece::Literal(literal)) => {
                    literal.find(rest.as_bytes()).map(|at| (at, at + literal.needle().len()))
                }
                _ => None,
            };
            let (end, next) = literal.unwrap_or((rest.len(), rest.len()));
            if name.as_ref().is_some_and(|name| !each(name, &rest[..end])) || literal.is_none() {
                return;
            }
            rest = &rest[next..];
        }
    }
}

impl PatternMatcher {
    /// Compiles the pattern.
    ///
    /// # Errors
    /// Loki's message.
    pub fn compile(pattern: &str) -> Result<Self> {
        check_pattern_filter(pattern)?;
        Ok(Self { pieces: compile(pattern) })
    }

    /// Whether the whole text matches. A capture matches at least one byte.
    pub fn matches(&self, text: &[u8]) -> bool {
        if text.is_empty() || self.pieces.is_empty() {
            return text.is_empty() && self.pieces.is_empty();
        }
        let mut rest = text;
        for (at, piece) in self.pieces.iter().enumerate() {
            let Piece::Literal(literal) = piece else { continue };
            match literal.find(rest) {
                // A leading literal must start the text. Any other literal follows a capture, which needs at
                // least one byte.
                Some(position) if (at == 0) == (position == 0) => {
                    rest = &rest[position + literal.needle().len()..];
                }
                _ => return false,
            }
        }
        let ends_with_capture = matches!(self.pieces.last(), Some(Piece::Capture(_)));
        // A final capture needs at least one byte, and a final literal must end the text.
        ends_with_capture != rest.is_empty()
    }
}

fn compile(pattern: &str) -> Vec<Piece> {
    let pieces = capture::pieces(pattern).into_iter().map(|piece| match piece {
        capture::Piece::Capture("_") => Piece::Capture(None),
        capture::Piece::Capture(name) => Piece::Capture(Some(name.into())),
        capture::Piece::Literal(text) => Piece::Literal(Box::new(Finder::new(text).into_owned())),
    });
    pieces.collect()
}
