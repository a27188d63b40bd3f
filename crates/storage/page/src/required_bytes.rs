//! A byte string that every matching row must contain. In heads, whose rows are not in pages yet, one search for it can rule out many rows.

use crate::condition::{Condition, Literals, TextPattern};
use memchr::memmem::Finder;
use model::MatchOp;

/// Bytes that each matching row contains in its body or in its metadata.
#[derive(Debug)]
pub struct RequiredBytes<'r> {
    searcher: Searcher<'r>,
    in_metadata: bool,
}

#[derive(Debug)]
enum Searcher<'r> {
    One(Box<Finder<'r>>),
    /// At least one of several literals.
    Any(&'r Literals),
}

impl<'r> Searcher<'r> {
    fn one(finder: Finder<'r>) -> Self {
        Self::One(Box::new(finder))
    }
}

impl<'r> RequiredBytes<'r> {
    /// Returns the bytes that a row must contain to match `condition`, or `None` if the condition requires none.
    pub(crate) fn new(condition: &'r Condition) -> Option<Self> {
        let (searcher, in_metadata) = match condition {
            Condition::Text(text) if !text.negated && text.record.is_none() => match text.patterns.as_slice()
            {
                [TextPattern::Text(needle)] => (Searcher::one(needle.finder().as_ref()), false),
                [TextPattern::Regex(regex)] => (Searcher::Any(regex.literals.as_ref()?), false),
                _ => return None,
            },
            Condition::Metadata(matcher) if matcher.op == MatchOp::Equal => {
                (Searcher::one(Finder::new(&matcher.value)), true)
            }
            Condition::Key(key) => (Searcher::one(Finder::new(key)), false),
            _ => return None,
        };
        Some(Self { searcher, in_metadata }).filter(|required| required.len() > 0)
    }

    /// Length of the bytes, or of the shortest literal if there are several.
    pub(crate) fn len(&self) -> usize {
        match &self.searcher {
            Searcher::One(finder) => finder.needle().len(),
            Searcher::Any(literals) => literals.all().iter().map(Vec::len).min().unwrap_or(0),
        }
    }

    /// Whether the bytes are in the metadata of rows and not in their bodies.
    pub fn in_metadata(&self) -> bool {
        self.in_metadata
    }

    /// Whether `haystack` contains the required bytes. The haystack is the concatenated bodies or metadata of
    /// many rows.
    pub fn is_in(&self, haystack: &[u8]) -> bool {
        match &self.searcher {
            Searcher::One(finder) => finder.find(haystack).is_some(),
            Searcher::Any(literals) => literals.find(haystack).is_some(),
        }
    }
}
