//! Matchers as written in Alertmanager's configuration and API: `severity="page"`, `{a=~"b|c", d!=e}`.

use base::{Error, Result};
use model::{Labels, MatchOp, Matcher};
use std::collections::BTreeMap;
use template::go;

/// Conditions on labels; all must match.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Matchers(pub Vec<Matcher>);

impl Matchers {
    /// Parses a list of matchers, with or without braces around it. Values need quotes only if they contain commas or
    /// quotes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the matcher that is malformed.
    pub fn parse(text: &str) -> Result<Self> {
        let text = text.trim();
        let inner = text.strip_prefix('{').and_then(|text| text.strip_suffix('}')).unwrap_or(text);
        let parts = inner.split(unquoted(',')).filter(|part| !part.trim().is_empty());
        Ok(Self(parts.map(|part| parse_one(part.trim())).collect::<Result<_>>()?))
    }

    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Whether all conditions hold for `labels`. A missing label counts as an empty one.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.0.iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
    }
}

/// Formats the matchers as in group keys: `{a="b",c=~"d"}`. They are sorted as in Alertmanager, because
/// incident keys are derived from this text.
impl std::fmt::Display for Matchers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut sorted = Vec::from_iter(&self.0);
        sorted.sort_by_key(|matcher| (&matcher.name, &matcher.value, matcher.op as u8));
        write!(f, "{{{}}}", sorted.into_iter().map(Matcher::to_string).collect::<Vec<_>>().join(","))
    }
}

/// Estimates the memory of [`all_matchers`] for the same arguments, without compiling a regular expression.
pub fn estimated_bytes(
    equal: &BTreeMap<String, String>,
    regex: &BTreeMap<String, String>,
    matchers: &[String],
) -> usize {
    let of_text = |text: &str| {
        size_of::<Matcher>() + text.len() + if text.contains('~') { regex_bytes(text) } else { 0 }
    };
    let pairs =
        equal.iter().chain(regex).map(|(name, value)| size_of::<Matcher>() + name.len() + value.len());
    let texts = matchers.iter().flat_map(|text| text.split(unquoted(','))).map(of_text);
    pairs.chain(regex.values().map(|pattern| regex_bytes(pattern))).chain(texts).sum()
}

/// Estimates the memory of a compiled regular expression. Unicode classes are large, and a counted repetition
/// such as `{50}` copies the part that it repeats.
fn regex_bytes(pattern: &str) -> usize {
    const BASE_BYTES: usize = 6000;
    const BYTES_MAX: usize = 20 << 20;
    let count = |text: &str| pattern.matches(text).count();
    let once = pattern.len() * 60 + (count(".") + count("[^")) * 800 + (count("\\p") + count("\\P")) * 45_000;
    // Repetitions of groups can nest, so their counts are multiplied. Of all other repetitions, only the
    // largest count is used.
    let mut of_groups = 1_usize;
    let mut of_others = 1;
    for (at, _) in pattern.match_indices('{') {
        let bounds = pattern[at + 1..].split(['{', '}']).next().unwrap_or_default().split(',');
        let times = bounds.filter_map(|bound| bound.parse().ok()).fold(1, usize::max);
        if pattern[..at].ends_with(')') {
            of_groups = of_groups.saturating_mul(times);
        } else {
            of_others = of_others.max(times);
        }
    }
    BASE_BYTES + once.saturating_mul(of_groups).saturating_mul(of_others).min(BYTES_MAX)
}

/// Returns a stateful predicate, for `split` or `find`, that matches `separator` outside double quotes. A
/// closing quote counts as outside, and an opening quote does not.
fn unquoted(separator: char) -> impl FnMut(char) -> bool {
    let mut is_quoted = false;
    let mut is_escaped = false;
    move |c| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && is_quoted && !is_escaped;
        c == separator && !is_quoted
    }
}

fn parse_one(text: &str) -> Result<Matcher> {
    let invalid = || Error::invalid(format!("bad matcher format: {text}"));
    let (name, rest) = if text.starts_with('"') {
        let end = closing_quote(text).ok_or_else(invalid)?;
        (go::unquote(&text[..=end]).ok_or_else(invalid)?, &text[end + 1..])
    } else {
        let end = text.find(['=', '!', '~']).ok_or_else(invalid)?;
        (text[..end].trim().to_owned(), &text[end..])
    };
    let rest = rest.trim_start();
    let operators =
        [("=~", MatchOp::Regex), ("!~", MatchOp::NotRegex), ("!=", MatchOp::NotEqual), ("=", MatchOp::Equal)];
    let (op, value) = operators
        .into_iter()
        .find_map(|(text, op)| Some((op, rest.strip_prefix(text)?.trim())))
        .ok_or_else(invalid)?;
    let value = match value.starts_with('"') {
        true if closing_quote(value) == Some(value.len() - 1) => go::unquote(value).ok_or_else(invalid)?,
        true => return Err(invalid()),
        false if value.contains('"') => return Err(invalid()),
        false => value.to_owned(),
    };
    if name.is_empty() {
        return Err(invalid());
    }
    Matcher::new(&name, op, &value)
}

/// Position of the quote that ends the quoted text at the start of `text`.
fn closing_quote(text: &str) -> Option<usize> {
    text.find(unquoted('"'))
}

/// Combines the three ways of writing matchers: a map of exact values, a map of regular expressions, and
/// matcher strings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a malformed matcher.
pub fn all_matchers(
    equal: &BTreeMap<String, String>,
    regex: &BTreeMap<String, String>,
    matchers: &[String],
) -> Result<Matchers> {
    let mut all = Matchers::default();
    for (values, op) in [(equal, MatchOp::Equal), (regex, MatchOp::Regex)] {
        for (name, value) in values {
            all.0.push(Matcher::new(name, op, value)?);
        }
    }
    for text in matchers {
        all.extend(Matchers::parse(text)?);
    }
    Ok(all)
}

#[cfg(test)]
mod tests;
