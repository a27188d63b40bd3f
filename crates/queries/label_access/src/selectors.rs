//! Sets of alternative selectors, and their translation into disjoint selections.
//!
//! A store accepts only a conjunction: a list of matchers that must all match. `split` therefore turns the
//! alternatives into several conjunctions. It merges similar selectors (`fold`), expands each matcher into
//! the spellings under which its label can be stored, and makes the results disjoint, so that no stream is
//! read or counted twice.

use crate::conjunction::{self, Conjunction};
use crate::spelling;
use base::{Error, Result};
use model::OwnStream;
use model::labels::GoQuoted;
use model::{LabelsRef, MatchOp, Matcher, PerSignal, Signal};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

/// Maximum number of selectors of a role, a token or a header, and of their intersection.
const SELECTORS_MAX: usize = 256;
/// Maximum number of matchers in one of these selectors.
const MATCHERS_MAX: usize = 16;
/// Maximum number of bytes of all these selectors together.
const TEXT_BYTES_MAX: usize = 32 << 10;

/// A set of selectors; `None` permits all streams.
#[derive(Clone)]
pub struct Selectors(Option<Arc<SelectorList>>);

struct SelectorList {
    /// Canonical texts, sorted; at least one.
    texts: Vec<String>,
    matchers: Vec<Conjunction>,
    /// Disjoint conditions on stored labels, computed on first use for each signal.
    parts: PerSignal<OnceLock<Result<Vec<Conjunction>>>>,
}

impl Selectors {
    pub const ALL: Self = Self(None);

    /// Parses `texts` and checks the limits.
    pub fn new(texts: &[String]) -> Result<Self> {
        check_limit(texts.len(), SELECTORS_MAX, "selectors")?;
        check_limit(texts.iter().map(String::len).sum(), TEXT_BYTES_MAX, "bytes of selectors")?;
        let selectors = Self::parse(texts)?;
        for matchers in selectors.matchers() {
            check_limit(matchers.len(), MATCHERS_MAX, "matchers in one selector")?;
        }
        for signal in Signal::ALL {
            selectors.parts(signal)?;
        }
        Ok(selectors)
    }

    fn parse(texts: &[String]) -> Result<Self> {
        let parse = |text: &String| {
            let reason = match promql_syntax::parse_selector(text) {
                // A bare word is rejected. It would parse as a metric name, but is more likely meant as the name of a team.
                Ok(matchers) if !matchers.is_empty() && text.contains('{') => return Ok(matchers),
                Ok(_) => "it has no matcher".to_owned(),
                Err(error) => error.message().to_owned(),
            };
            Err(Error::invalid(format!(
                "invalid selector `{text}`: {reason}; write it like {{namespace=\"shop\"}}"
            )))
        };
        Ok(Self::of(texts.iter().map(parse).collect::<Result<_>>()?))
    }

    /// Builds the canonical form, in which matchers and selectors are sorted by their text and have no
    /// duplicates. An empty list permits all streams.
    fn of(selectors: Vec<Conjunction>) -> Self {
        let canonical = |matchers: Conjunction| {
            let sorted: BTreeMap<_, _> =
                matchers.into_iter().map(|matcher| (print(&matcher), matcher)).collect();
            let (texts, matchers): (Vec<String>, Conjunction) = sorted.into_iter().unzip();
            (format!("{{{}}}", texts.join(", ")), matchers)
        };
        let sorted: BTreeMap<String, Conjunction> = selectors.into_iter().map(canonical).collect();
        let (texts, matchers): (Vec<_>, Vec<_>) = sorted.into_iter().unzip();
        Self(
            (!texts.is_empty())
                .then(|| Arc::new(SelectorList { texts, matchers, parts: PerSignal::default() })),
        )
    }

    pub fn texts(&self) -> &[String] {
        self.0.as_ref().map_or(&[], |list| &list.texts)
    }

    pub fn matchers(&self) -> &[Conjunction] {
        self.0.as_ref().map_or(&[], |list| &list.matchers)
    }

    /// Returns the streams that both sets permit. Contradictory selectors stay in the result, because an
    /// empty set would permit everything.
    pub fn intersect(&self, other: &Self) -> Result<Self> {
        if other.includes(self) {
            return Ok(self.clone());
        }
        if self.includes(other) {
            return Ok(other.clone());
        }
        check_limit(self.texts().len() * other.texts().len(), SELECTORS_MAX, "combinations of selectors")?;
        let mut pairs = Vec::new();
        for own in self.matchers() {
            pairs.extend(other.matchers().iter().map(|added| [own.as_slice(), added].concat()));
        }
        Ok(Self::of(pairs))
    }

    pub fn union(&self, other: &Self) -> Self {
        if self.0.is_some() && other.0.is_some() {
            Self::of([self.matchers(), other.matchers()].concat())
        } else {
            Self::ALL
        }
    }

    /// Whether this set is certain to contain every stream in `other`.
    pub fn includes(&self, other: &Self) -> bool {
        let is_included = |narrow: &Conjunction| {
            let is_implied = |matcher: &Matcher| narrow.iter().any(|fact| implies(fact, matcher));
            self.matchers().iter().any(|wide| wide.iter().all(is_implied))
        };
        self.0.is_none() || (other.0.is_some() && other.matchers().iter().all(is_included))
    }

    /// Whether a stream with `labels` is permitted. A set that is too complex to translate permits nothing, and its queries fail with that
    /// reason.
    pub fn permits(&self, signal: Signal, labels: LabelsRef<'_>) -> bool {
        let matches = |part: &Conjunction| part.iter().all(|matcher| matcher.matches_labels(labels));
        self.parts(signal).is_ok_and(|parts| parts.iter().any(matches))
    }

    /// Returns disjoint conditions on stored labels. Each permitted stream matches exactly one.
    pub fn parts(&self, signal: Signal) -> Result<&[Conjunction]> {
        static EVERYTHING: [Conjunction; 1] = [Vec::new()];
        let Some(list) = &self.0 else { return Ok(&EVERYTHING) };
        let make = || split(signal, &list.matchers);
        list.parts[signal].get_or_init(make).as_deref().map_err(|error| Error::invalid(error.message()))
    }
}

fn check_limit(count: usize, limit: usize, things: &str) -> Result<()> {
    if count <= limit {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "the access policy has {count} {things}, and the limit is {limit}; match several values with one regular expression"
    )))
}

/// Formats a matcher, quoting the name unless it is a plain label name.
fn print(matcher: &Matcher) -> String {
    let name = &matcher.name;
    if name.starts_with(|c: char| !c.is_ascii_digit()) && spelling::label_name(name) == *name {
        matcher.to_string()
    } else {
        format!("{}{}{}", GoQuoted(name), matcher.op.text(), GoQuoted(&matcher.value))
    }
}

/// Whether `matcher` requires the label to be present with certain values. All such matchers on one name read the same spelling of the
/// label.
fn is_inclusion(matcher: &Matcher) -> bool {
    matches!(matcher.op, MatchOp::Equal | MatchOp::Regex) && !matcher.matches_empty()
}

/// Whether a stream that matches `fact` is certain to match `matcher`.
fn implies(fact: &Matcher, matcher: &Matcher) -> bool {
    let is_one_value = fact.name == matcher.name && fact.op == MatchOp::Equal;
    fact == matcher || (is_one_value && is_inclusion(matcher) && matcher.matches(&fact.value))
}

/// Translates alternative `selectors` into disjoint conjunctions on the stored labels of `signal`.
fn split(signal: Signal, selectors: &[Conjunction]) -> Result<Vec<Conjunction>> {
    let mut alternatives = Vec::new();
    for selector in fold(selectors)? {
        // Build every combination of one spelling per matcher, dropping those that contradict themselves.
        let mut products = vec![Conjunction::new()];
        for matcher in &selector {
            let spellings = spelling::alternatives(signal, matcher)?;
            for product in std::mem::take(&mut products) {
                products.extend(spellings.iter().filter_map(|spelling| conjunction::and(&product, spelling)));
            }
            conjunction::check_count(alternatives.len() + products.len())?;
        }
        alternatives.extend(products);
    }
    // Each matcher of an earlier alternative may split the later ones, so the short alternatives come first.
    alternatives.sort_by_key(Vec::len);
    let parts = conjunction::disjoint(&alternatives)?;
    if !signal.has_own_streams() {
        return Ok(parts);
    }
    // The server's own streams contain data about all teams, so no selector permits them.
    let others = [OwnStream::matcher_of_others()?];
    Ok(parts.iter().filter_map(|part| conjunction::and(part, &others)).collect())
}

/// Merges selectors that differ only in the values of one label. For example, `{team="a"}` and `{team="b"}`
/// become one selector with a regular expression that matches both values.
fn fold(selectors: &[Conjunction]) -> Result<Vec<Conjunction>> {
    let mut rest: Vec<&Conjunction> = selectors.iter().collect();
    let mut folded = Vec::new();
    while let Some(first) = rest.pop() {
        let mut selector = first.clone();
        if let Some(at) = rest.iter().rev().find_map(|other| only_difference(first, other)) {
            let similar = rest.extract_if(.., |other| only_difference(first, other) == Some(at));
            let patterns: Vec<String> = similar.chain([first]).map(|one| pattern(&one[at])).collect();
            selector[at] = Matcher::new(&first[at].name, MatchOp::Regex, &patterns.join("|"))?;
        }
        folded.push(selector);
    }
    Ok(folded)
}

/// Returns the index of the only matcher in which two selectors differ, if one regular expression can replace both versions.
fn only_difference(one: &[Matcher], other: &[Matcher]) -> Option<usize> {
    // An open `\Q` would quote the rest of the joined expression.
    let can_join = |matcher: &Matcher| is_inclusion(matcher) && !matcher.value.contains("\\Q");
    let mut differences = one.iter().zip(other).enumerate().filter(|(_, (a, b))| a != b);
    let (at, (a, b)) = differences.next()?;
    let is_only = one.len() == other.len() && differences.next().is_none();
    (is_only && a.name == b.name && can_join(a) && can_join(b)).then_some(at)
}

fn pattern(matcher: &Matcher) -> String {
    match matcher.op {
        MatchOp::Equal => regex_syntax::escape(&matcher.value),
        _ => format!("(?:{})", matcher.value),
    }
}

impl PartialEq for Selectors {
    fn eq(&self, other: &Self) -> bool {
        self.texts() == other.texts()
    }
}

impl Eq for Selectors {}

impl Hash for Selectors {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.texts().hash(state);
    }
}

impl fmt::Debug for Selectors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.texts().fmt(f)
    }
}

impl Serialize for Selectors {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        self.texts().serialize(serializer)
    }
}

/// Limits are not checked, because a stored union may exceed them.
impl<'de> Deserialize<'de> for Selectors {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        Self::parse(&Vec::<String>::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests;
