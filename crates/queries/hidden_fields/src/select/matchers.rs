//! Translates matchers on masked labels to matchers on stored ones. The store never tests a reader's expression on a hidden value, because
//! the query's duration would reveal whether it matched.

use super::{MaskedStore, SHORT_JOB_ITEMS};
use crate::MASK;
use crate::masker::{LabelScope, Masker};
use crate::rule::hides_field;
use base::{ErrorKind, Result};
use model::attribute::TextType;
use model::go_regex::GoRegex;
use model::{MatchOp, Matcher, Stream, StreamQuery};

/// Maximum number of values that a translated matcher lists. With more, all streams are read and tested afterwards.
const LISTED_VALUES_MAX: usize = 1000;

/// Whether `matcher` has the same result on all stored labels as on their masked forms.
pub fn is_exact(masker: &Masker, scope: LabelScope, matcher: &Matcher) -> bool {
    let (name, text_type) = masker.field_of(&matcher.name);
    if matcher.is_hint() || masker.removes(scope, &name) {
        return false;
    }
    // A value is stable if comparing with it gives the same result before and after masking. Every changed
    // value contains the mask. So if a value has no mask and needs none, no other stored value can appear as
    // this value.
    let is_stable = |value: &str| match (value, text_type) {
        ("", TextType::Encoded) => !hides_field(&masker.rules, name.as_bytes()),
        (_, TextType::Encoded) => false,
        ("", _) => !masker.signal.has_attribute_labels(),
        _ => !value.contains(MASK) && masker.visible_value(scope, &matcher.name, value) == value,
    };
    match (matcher.op, matcher.value.as_str()) {
        (MatchOp::Equal | MatchOp::NotEqual, value) => is_stable(value),
        (_, ".*") => true,
        (_, ".+") => is_stable(""),
        (_, expression) => GoRegex::anchored(expression).is_ok_and(|regex| {
            let are_stable =
                |all: &[Vec<u8>]| all.iter().all(|value| str::from_utf8(value).is_ok_and(is_stable));
            regex.exact_literals().is_some_and(are_stable)
        }),
    }
}

/// The matchers of a query, divided between the store and the wrapper.
pub struct StreamMatchers {
    /// Matchers that pass at least the wanted streams.
    pub stored: Vec<Matcher>,
    /// Matchers that are tested on masked labels. They include the translated matchers, because a new label value may be ingested after the
    /// translation.
    pub masked: Vec<Matcher>,
}

impl StreamMatchers {
    pub async fn new(view: &MaskedStore, query: &StreamQuery) -> Result<Self> {
        let masker = view.masker(query);
        let (mut stored, masked): (Vec<_>, Vec<_>) = query
            .matchers
            .iter()
            .cloned()
            .partition(|matcher| is_exact(&masker, LabelScope::Stream, matcher));
        for matcher in &masked {
            let candidates = StreamQuery { matchers: stored.clone(), ..query.clone() };
            match translate(view, candidates, matcher.clone()).await {
                Ok(translated) => stored.extend(translated),
                // The list of all values exceeds a limit. The query may still succeed without it, because rows are read in
                // pieces.
                Err(error) if error.kind() == ErrorKind::Limit => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Self { stored, masked })
    }

    /// Whether a stream that the store has returned is wanted. Its labels are masked.
    pub fn accepts(&self, stream: &Stream) -> bool {
        self.masked.iter().all(|matcher| matcher.matches_labels(stream.labels.as_ref()))
    }
}

/// Returns a matcher for the stored values among `candidates` whose masked forms pass `matcher`. Returns
/// `None` if the selection cannot be narrowed in this way, for example because the attribute is also stored
/// with another type.
async fn translate(view: &MaskedStore, candidates: StreamQuery, matcher: Matcher) -> Result<Option<Matcher>> {
    let masker = view.masker(&candidates);
    let budget = candidates.budget.clone();
    let typed = masker.typed_labels(&matcher.name);
    if !typed.is_empty()
        && view.store.label_names(candidates.clone()).await?.iter().any(|name| typed.contains(name))
    {
        return Ok(None);
    }
    let values = view.store.label_values(candidates, &matcher.name).await?;
    let _lease = budget.lease(values.iter().map(|value| (size_of::<String>() + value.len()) as u64).sum())?;
    view.pool
        .run_unless_short(values.len() <= SHORT_JOB_ITEMS, move || for_values(&masker, matcher, &values))
        .await
}

/// Translates `matcher` to a list of stored `values`, or returns it unchanged if masking changes none of
/// them. Returns `None` if the list would be too long or would exclude nothing.
fn for_values(masker: &Masker, matcher: Matcher, values: &[String]) -> Option<Matcher> {
    let visible = |value| masker.visible_value(LabelScope::Stream, &matcher.name, value);
    let values = values.iter().map(String::as_str);
    if values.clone().all(|value| visible(value) == value) {
        return Some(matcher);
    }
    // The list has the values whose result differs from that of a missing label.
    let passes_missing = matcher.matches_empty();
    let listed = values.filter(|value| matcher.matches(&visible(value)) != passes_missing);
    let listed: Vec<String> = listed.take(LISTED_VALUES_MAX + 1).map(regex::escape).collect();
    match (listed.len(), passes_missing) {
        // No value passes, and `!~ ".*"` matches no stream.
        (0, false) => Matcher::new(&matcher.name, MatchOp::NotRegex, ".*").ok(),
        (1..=LISTED_VALUES_MAX, false) => Matcher::new(&matcher.name, MatchOp::Regex, &listed.join("|")).ok(),
        (1..=LISTED_VALUES_MAX, true) => {
            Matcher::new(&matcher.name, MatchOp::NotRegex, &listed.join("|")).ok()
        }
        _ => None,
    }
}
