//! Predicates, prepared for pages: with literals and keys that rule out rows and pages without testing each row.

mod literals;

use crate::filter::{self, Filter, gram, word};
pub use literals::{Literals, lowercase_pieces, pieces_of_alternatives};
use model::filter::{BodyKey, KeySet, SearchText, TimeSet};
use model::go_regex::GoRegex;
use model::{DETECTED_LEVEL, LineFilter, MatchOp, Matcher, Needle, Predicate, RecordFilter};
use std::sync::Arc;

/// Maximum number of body keys to look up in a filter. Each lookup has a false positive rate of 1 in 256.
const PROBED_KEYS_MAX: usize = 256;
/// If an expression has at most this many literals, they are searched one by one. With more, its lower-case
/// texts are searched.
const SEARCHED_LITERALS_MAX: usize = 4;

/// A prepared predicate.
#[derive(Clone, Debug)]
pub enum Condition {
    /// Condition on the text of the body.
    Text(TextCondition),
    /// Condition on a value of structured metadata.
    Metadata(Matcher),
    /// Prefix of the body.
    Key(BodyKey),
    /// Prefix of the body that is one of several.
    Keys(KeySet),
    /// Exact times.
    Times(TimeSet),
}

/// A prepared line filter.
#[derive(Clone, Debug)]
pub struct TextCondition {
    /// Whether rows that match a pattern are dropped. Otherwise rows that match none are.
    pub negated: bool,
    /// Searched texts and expressions.
    pub patterns: Vec<TextPattern>,
    /// If set, a row also counts as matching a pattern if its metadata matches this filter.
    pub record: Option<Arc<RecordFilter>>,
}

impl TextCondition {
    fn new(filter: &LineFilter, record: Option<Arc<RecordFilter>>) -> Self {
        Self { negated: filter.negated, patterns: filter.any.iter().map(TextPattern::new).collect(), record }
    }

    /// Returns the filter keys of the metadata name and id pairs that satisfy this condition.
    pub fn id_keys(&self) -> impl Iterator<Item = u64> {
        let pairs = self.record.iter().flat_map(|record| record.id_pairs());
        pairs.map(|(name, id)| filter::value_key(name.as_bytes(), id.as_bytes()))
    }

    /// Whether metadata can satisfy the condition in a page that `has_attributes`, or else has only the detected level.
    pub fn tests_metadata(&self, has_attributes: bool) -> bool {
        self.record.as_ref().is_some_and(|record| has_attributes || record.tests(DETECTED_LEVEL.as_bytes()))
    }
}

/// A prepared needle.
#[derive(Clone, Debug)]
pub enum TextPattern {
    /// Literal bytes.
    Text(SearchText),
    /// Regular expression, not anchored.
    Regex(PreparedRegex),
}

/// Regular expression with texts that each match contains.
#[derive(Clone, Debug)]
pub struct PreparedRegex {
    /// The expression.
    pub regex: Arc<GoRegex>,
    /// Every match contains at least one of these literals. `None` if no such set is known.
    pub literals: Option<Literals>,
    /// Lower-case texts such that every match contains at least one of them, ignoring case. `None` if no such texts are known.
    pub lowercase_texts: Option<Vec<Vec<u8>>>,
    /// Whether a match in a part of a text is also a match in the whole text, because the expression has no
    /// anchors and no word boundaries.
    pub is_unanchored: bool,
    /// Letters with which each match begins, so that the text in front of them does not matter.
    pub first_word: Option<Vec<u8>>,
}

impl PreparedRegex {
    fn new(regex: &Arc<GoRegex>) -> Self {
        Self {
            regex: regex.clone(),
            literals: Literals::new(regex),
            lowercase_texts: literals::lowercase_texts(regex),
            is_unanchored: literals::is_unanchored(regex),
            first_word: literals::first_word(regex),
        }
    }

    /// Returns a small set of texts such that every match contains one of them, or `None` if no such set is known.
    pub fn required_texts(&self) -> Option<RequiredTexts<'_>> {
        match self
            .literals
            .as_ref()
            .map(Literals::all)
            .filter(|literals| literals.len() <= SEARCHED_LITERALS_MAX)
        {
            Some(any_of) => Some(RequiredTexts { any_of, is_lowercase: false }),
            None => Some(RequiredTexts { any_of: self.lowercase_texts.as_ref()?, is_lowercase: true }),
        }
    }
}

/// Texts of which each match of an expression contains at least one.
#[derive(Clone, Copy, Debug)]
pub struct RequiredTexts<'r> {
    pub any_of: &'r [Vec<u8>],
    /// Whether the texts are in lower case, and a match may have them in any case.
    pub is_lowercase: bool,
}

/// Filter keys by which a page can be ruled out. A matching row has all keys of at least one alternative.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilterProbe {
    alternatives: Vec<FilterKeys>,
    /// Whether the keys come from bodies. Not all filters have such keys.
    pub has_body_keys: bool,
    /// Whether metadata values can match too. The word filter does not cover them.
    searches_values: bool,
}

/// Keys for the filters of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct FilterKeys {
    /// Keys for the filter of ids, metadata values and body keys.
    ids: Vec<u64>,
    words: Vec<u64>,
}

impl FilterKeys {
    /// Keys of texts that a row contains.
    fn from_texts<'n>(texts: impl Iterator<Item = &'n [u8]>) -> Self {
        let mut keys = Self::default();
        for text in texts {
            keys.ids.extend(gram::needle_keys(text));
            keys.words.extend(word::needle_keys(text));
        }
        keys
    }

    fn from_id_key(key: u64) -> Self {
        Self { ids: vec![key], words: Vec::new() }
    }

    fn is_empty(&self) -> bool {
        self.ids.is_empty() && self.words.is_empty()
    }
}

/// Filters of a page. `None` if the page has no such filter, or if it was not read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Filters<'a> {
    /// Filter of ids, metadata values and body keys.
    pub ids: Option<Filter<'a>>,
    pub words: Option<Filter<'a>>,
    /// Whether the body keys are in the summary of the page instead of `ids`.
    pub lacks_body_keys: bool,
    /// See [`crate::rows::has_attributes`].
    pub has_attributes: bool,
}

impl Filters<'_> {
    fn may_contain(&self, keys: &FilterKeys) -> bool {
        let may_contain_all = |filter: &Option<Filter<'_>>, keys: &[u64]| {
            filter.is_none_or(|filter| keys.iter().all(|key| filter.may_contain(*key)))
        };
        may_contain_all(&self.ids, &keys.ids) && may_contain_all(&self.words, &keys.words)
    }
}

impl Condition {
    /// Prepares `predicate`.
    pub fn new(predicate: &Predicate) -> Self {
        match predicate {
            Predicate::Line(filter) => Self::Text(TextCondition::new(filter, None)),
            Predicate::Record(record) => Self::Text(TextCondition::new(&record.text, Some(record.clone()))),
            Predicate::Metadata(matcher) => Self::Metadata(matcher.clone()),
            Predicate::Key(key) => Self::Key(*key),
            Predicate::Keys(keys) => Self::Keys(keys.clone()),
            Predicate::Times(times) => Self::Times(times.clone()),
        }
    }

    /// Prefix of the body, if the condition is one.
    pub fn key(&self) -> Option<&BodyKey> {
        match self {
            Self::Key(key) => Some(key),
            _ => None,
        }
    }

    /// The filter on text and metadata, if the condition is one.
    pub fn record(&self) -> Option<&RecordFilter> {
        match self {
            Self::Text(text) => text.record.as_deref(),
            _ => None,
        }
    }

    /// Filter keys of matching rows; `None` if filters cannot rule out any page.
    pub fn filter_probe(&self) -> Option<FilterProbe> {
        let alternatives: Vec<FilterKeys> = match self {
            Self::Text(text) if text.negated || text.tests_metadata(false) => return None,
            Self::Text(text) => {
                let of_ids = text.id_keys().map(FilterKeys::from_id_key);
                text.patterns.iter().flat_map(TextPattern::filter_keys).chain(of_ids).collect()
            }
            // A missing value matches "" and has no key.
            Self::Metadata(m) if m.op == MatchOp::Equal && !m.value.is_empty() => {
                vec![FilterKeys::from_id_key(filter::value_key(m.name.as_bytes(), m.value.as_bytes()))]
            }
            Self::Metadata(_) | Self::Times(_) => return None,
            // With more keys, nearly every page would have a false positive.
            Self::Keys(keys) if keys.len() > PROBED_KEYS_MAX => return None,
            Self::Keys(keys) => {
                keys.iter().map(|key| FilterKeys::from_id_key(filter::row_key(key))).collect()
            }
            Self::Key(key) => vec![FilterKeys::from_id_key(filter::row_key(key))],
        };
        let is_useful = !alternatives.is_empty() && alternatives.iter().all(|keys| !keys.is_empty());
        let has_body_keys = matches!(self, Self::Key(_) | Self::Keys(_));
        let searches_values = self.record().is_some();
        is_useful.then_some(FilterProbe { alternatives, has_body_keys, searches_values })
    }
}

impl FilterProbe {
    /// Whether a page with these filters may have a matching row.
    pub fn may_match(&self, filters: &Filters<'_>) -> bool {
        // The page cannot be ruled out if its filters do not cover what is searched: its body keys, or its
        // attribute values.
        self.has_body_keys && filters.lacks_body_keys
            || self.searches_values && filters.has_attributes
            || self.alternatives.iter().any(|keys| filters.may_contain(keys))
    }

    /// Whether there are keys for the filter of ids, metadata values and body keys.
    pub fn has_ids(&self) -> bool {
        self.alternatives.iter().any(|keys| !keys.ids.is_empty())
    }

    /// Whether there are keys for the filter of words.
    pub fn has_words(&self) -> bool {
        self.alternatives.iter().any(|keys| !keys.words.is_empty())
    }
}

impl TextPattern {
    pub(crate) fn new(needle: &Needle) -> Self {
        match needle {
            Needle::Text(text) => Self::Text(text.clone()),
            Needle::Regex(regex) => Self::Regex(PreparedRegex::new(regex)),
        }
    }

    /// Filter keys of matching texts, for each alternative of the expression.
    fn filter_keys(&self) -> Vec<FilterKeys> {
        match self {
            Self::Text(text) => vec![FilterKeys::from_texts([text.bytes()].into_iter())],
            Self::Regex(prepared) => lowercase_pieces(&prepared.regex)
                .iter()
                .map(|pieces| FilterKeys::from_texts(pieces.iter().map(Vec::as_slice)))
                .collect(),
        }
    }

    /// Whether `text` contains a match.
    pub fn is_match(&self, text: &[u8]) -> bool {
        match self {
            Self::Text(needle) => needle.finder().find(text).is_some(),
            Self::Regex(prepared) => prepared.regex.is_match(text),
        }
    }
}

#[cfg(test)]
mod tests;
