//! The stages that search the text of a line together with its structured metadata.

use crate::print::JoinedItems;
use model::filter::FieldTerm;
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

/// Minimum length of an id, after which a full stop belongs to the sentence from which the id was copied.
const ID_BYTES_MIN: usize = 6;

/// A condition of a search. A line must meet all of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term<'t> {
    /// The words that `OR` joins, or one word; never empty.
    pub any: Vec<SearchWord<'t>>,
    /// Whether a `-` stands before it.
    pub is_excluded: bool,
}

/// A word or a phrase of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchWord<'t> {
    /// The word, or the phrase without its quotes.
    pub text: &'t str,
    /// The field that matches too, if the text has the form `name:value` or `name=value`.
    pub field: Option<FieldTerm<'t>>,
}

/// A word or a phrase as it was typed.
struct Token<'t> {
    text: &'t str,
    is_phrase: bool,
    is_excluded: bool,
    /// Whether a parenthesis stands before it.
    opens_group: bool,
}

impl<'t> Token<'t> {
    fn is_keyword(&self, keyword: &str) -> bool {
        self.text == keyword && !self.is_phrase && !self.is_excluded
    }

    fn to_word(&self) -> SearchWord<'t> {
        if self.is_phrase {
            return SearchWord { text: self.text, field: field_of(self.text, false) };
        }
        // Every word also matches as a part of a longer one, so stars around it add nothing.
        let bare = Some(self.text.trim_matches('*')).filter(|bare| bare.contains(char::is_alphanumeric));
        let text = without_full_stop(bare.unwrap_or(self.text));
        SearchWord { text, field: field_of(text, self.text.ends_with('*')) }
    }
}

/// Splits `timeout OR refused -health "card refused"` into its three terms. A quote without a partner is part of a word.
///
/// `OR` joins its two neighbours. An excluded word is no alternative, except in `-(a OR b)`, which excludes both.
pub fn terms(text: &str) -> Vec<Term<'_>> {
    let tokens = tokens(text);
    let mut terms: Vec<Term<'_>> = Vec::new();
    let mut follows_or = false;
    let mut takes_alternatives = false;
    for (at, token) in tokens.iter().enumerate() {
        let has_neighbours = at > 0 && at + 1 < tokens.len();
        if has_neighbours && (token.is_keyword("OR") || token.is_keyword("AND")) {
            follows_or = token.is_keyword("OR");
            continue;
        }
        let is_alternative = follows_or && takes_alternatives && !token.is_excluded;
        if let Some(last) = terms.last_mut().filter(|_| is_alternative) {
            last.any.push(token.to_word());
        } else {
            terms.push(Term { any: vec![token.to_word()], is_excluded: token.is_excluded });
            takes_alternatives = !token.is_excluded || token.opens_group;
        }
        follows_or = false;
    }
    terms
}

fn tokens(text: &str) -> Vec<Token<'_>> {
    // Without `OR`, parentheses have nothing to group, and are searched.
    let has_groups = text.split_whitespace().any(|word| word == "OR");
    let mut tokens = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let excluded =
            rest.strip_prefix('-').filter(|after| after.starts_with(|next: char| !next.is_whitespace()));
        let signless = excluded.unwrap_or(rest);
        let start = signless.trim_start_matches(|first: char| has_groups && first == '(');
        let phrase = start.strip_prefix('"').and_then(|quoted| quoted.split_once('"'));
        let (text, after) = phrase.unwrap_or_else(|| start.split_at(word_bytes(start)));
        let is_phrase = phrase.is_some();
        let text = text.trim_end_matches(|last: char| has_groups && !is_phrase && last == ')');
        let opens_group = start.len() < signless.len();
        let token = Token { text, is_phrase, is_excluded: excluded.is_some(), opens_group };
        tokens.extend((!text.is_empty()).then_some(token));
        rest = after.trim_start();
    }
    tokens
}

/// Length of the word with which `text` begins. The value in `name="a b"` belongs to it.
fn word_bytes(text: &str) -> usize {
    let after_quote = after_name(text).and_then(|rest| rest.strip_prefix('"')?.split_once('"'));
    match after_quote {
        Some((_, after)) => text.len() - after.len(),
        None => text.find(char::is_whitespace).unwrap_or(text.len()),
    }
}

/// The text after `name:` or `name=`, if `text` begins so.
fn after_name(text: &str) -> Option<&str> {
    let rest = text.trim_start_matches(|letter: char| is_id_letter(letter) || letter == '.');
    rest.strip_prefix([':', '=']).filter(|_| text.starts_with(|first: char| first.is_ascii_alphabetic()))
}

fn field_of(text: &str, is_prefix: bool) -> Option<FieldTerm<'_>> {
    let typed = after_name(text)?;
    let (name, rest) = text.split_at(text.len() - typed.len() - 1);
    let value = typed.strip_prefix('"').and_then(|quoted| quoted.strip_suffix('"')).unwrap_or(typed);
    let is_address_or_path = rest.starts_with("://") || rest.starts_with("::");
    (!value.is_empty() && !is_address_or_path).then_some(FieldTerm { name, value, is_prefix })
}

/// Removes the full stop or comma after an id. Other words keep theirs, as `10.0.1.` needs it.
fn without_full_stop(word: &str) -> &str {
    let bare = word.trim_end_matches(['.', ',', ';']);
    let last_part = &bare[bare.trim_end_matches(is_id_letter).len()..];
    let is_id = last_part.len() >= ID_BYTES_MIN && last_part.contains(|letter: char| letter.is_ascii_digit());
    if is_id { bare } else { word }
}

fn is_id_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '_' | '-')
}

#[cfg(test)]
mod tests;
