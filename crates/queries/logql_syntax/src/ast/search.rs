//! The stages that search the text of a line together with its structured metadata.

use crate::print::JoinedItems;
use model::labels::GoQuoted;
use std::fmt::{Display, Formatter, Result};

/// A filter on the line as it is stored, wherever the stage stands in a pipeline.
#[derive(Clone, Debug, PartialEq)]
pub enum Search {
    /// `| search "timeout -health"`, with the text as it was typed. See [`terms`].
    Words(String),
    /// `| trace "ID" or "ID"`
    Traces(Vec<String>),
    /// `| span "ID" or "ID"`
    Spans(Vec<String>),
}

impl Display for Search {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let (keyword, texts) = match self {
            Self::Words(text) => ("search", std::slice::from_ref(text)),
            Self::Traces(ids) => ("trace", ids.as_slice()),
            Self::Spans(ids) => ("span", ids.as_slice()),
        };
        let texts = Vec::from_iter(texts.iter().map(|text| GoQuoted(text)));
        write!(f, "{keyword} {}", JoinedItems(&texts, " or "))
    }
}

/// A word or a phrase of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Term<'t> {
    /// The word, or the phrase without its quotes.
    pub text: &'t str,
    /// Whether a `-` stands before it.
    pub is_excluded: bool,
}

/// Splits `timeout -health "card refused"` into its three terms. A quote without a partner is part of a word.
pub fn terms(text: &str) -> Vec<Term<'_>> {
    let mut terms = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let excluded =
            rest.strip_prefix('-').filter(|after| after.starts_with(|next: char| !next.is_whitespace()));
        let term = excluded.unwrap_or(rest);
        let phrase = term.strip_prefix('"').and_then(|quoted| quoted.split_once('"'));
        let (text, after) = phrase.or_else(|| term.split_once(char::is_whitespace)).unwrap_or((term, ""));
        terms.extend((!text.is_empty()).then_some(Term { text, is_excluded: excluded.is_some() }));
        rest = after.trim_start();
    }
    terms
}
