//! Parses queries that contain dashboard variables.
//!
//! A variable inside a string can have any value, so it is replaced by `UNKNOWN`. Elsewhere its role is not
//! known, so `selectors` tries combinations of substitutes until the query parses: the current value, a name,
//! a duration, a number and the empty text. For example, `rate(x{job="$job"}[$range])` becomes
//! `rate(x{job="any__variable"}[5m])`.

use super::Query;
use super::needs::Needs;
use super::selectors::{self, Selector};
use base::{Error, Result};
use model::Signal;
use query::join::Language;
use std::collections::BTreeMap;

/// Placeholder for an unknown value. It is valid both as a name and in a regular expression.
pub const UNKNOWN: &str = "any__variable";

/// At most this many value combinations are tried.
const ATTEMPTS_MAX: usize = 125;

/// Longest current value that is used, so that a query cannot grow without bound.
const VALUE_BYTES_MAX: usize = 256;
const QUERY_BYTES_MAX: usize = 64 << 10;

/// Returns the selectors of `query`. If its language is unknown, the languages are tried in an order that
/// depends on `signal`.
pub(super) fn selectors(query: &Query, signal: Signal) -> Result<Vec<Selector>> {
    let languages = match (query.language, signal) {
        (Some(language), _) => vec![language],
        (None, Signal::Line) => vec![Language::LogQl, Language::PromQl, Language::TraceQl],
        (None, Signal::Sample | Signal::Span) => vec![Language::PromQl, Language::LogQl, Language::TraceQl],
    };
    let Some(values) = &query.variables else {
        return selectors::parse(languages[0], &query.text, &query.result);
    };
    if query.text.is_empty() {
        return Err(Error::invalid("it was made in a form, and has no text"));
    } else if query.text.len() > QUERY_BYTES_MAX {
        return Err(Error::invalid(format!("it has more than {QUERY_BYTES_MAX} bytes")));
    }
    let mut first_error = None;
    for text in (0..ATTEMPTS_MAX).map_while(|attempt| substitute(&query.text, values, attempt)) {
        base::pool::check_cancelled()?;
        for language in &languages {
            match parse(*language, &text, &query.result) {
                Ok(selectors) => return Ok(selectors),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
    }
    Err(first_error.unwrap_or_else(|| Error::bug("no value was tried for its variables")))
}

/// Parses a query, or Grafana's `label_values(selector, label)`.
fn parse(language: Language, text: &str, result: &Needs) -> Result<Vec<Selector>> {
    let arguments = || text.strip_prefix("label_values")?.trim_start().strip_prefix('(')?.strip_suffix(')');
    let Some(arguments) = arguments() else { return selectors::parse(language, text, result) };
    let Some((selector, label)) = arguments.rsplit_once(',') else {
        return selectors::parse(language, &format!("{{{arguments}=~\".+\"}}"), result);
    };
    let mut selectors = selectors::parse(language, selector, result)?;
    selectors.iter_mut().for_each(|selector| selector.needs.named.push(label.trim().to_owned()));
    Ok(selectors)
}

/// Substitutes the variables using value combination number `attempt`. Returns `None` if there are fewer
/// combinations.
///
/// `attempt` is read as a number in base 5, with one digit for each distinct variable that needs a guess. If
/// a remainder is left at the end, all combinations have been tried.
fn substitute(mut rest: &str, values: &BTreeMap<String, String>, mut attempt: usize) -> Option<String> {
    let mut out = String::new();
    let mut chosen = BTreeMap::new();
    let mut quote = None;
    let mut is_escaped = false;
    while let Some(next) = rest.chars().next() {
        if let Some((name, after)) = variable(rest).filter(|_| !is_escaped) {
            let value = match quote {
                Some(_) => UNKNOWN,
                // Built-in variables such as `$__range_s` and `$__interval_ms` are numbers.
                None if name.starts_with("__") && name.ends_with('s') => "1",
                None if out.ends_with('[') && after.starts_with([']', ':']) => "5m",
                None => *chosen.entry(name).or_insert_with(|| {
                    let current = values.get(name).filter(|value| value.len() <= VALUE_BYTES_MAX);
                    let choices = [current.map_or(UNKNOWN, String::as_str), UNKNOWN, "5m", "1", ""];
                    let choice = choices[attempt % choices.len()];
                    attempt /= choices.len();
                    choice
                }),
            };
            out.push_str(value);
            rest = after;
            continue;
        }
        // `quote` is the character that ends the current string or comment.
        quote = match (quote, next) {
            (None, '"' | '\'' | '`') => Some(next),
            (None, '#') => Some('\n'),
            _ => quote.filter(|end| *end != next || is_escaped),
        };
        is_escaped = !is_escaped && next == '\\' && matches!(quote, Some('"' | '\''));
        out.push(next);
        rest = &rest[next.len_utf8()..];
    }
    (attempt == 0).then_some(out)
}

/// The name in `$name`, `${name:format}` or `[[name]]` at the start of `text`, and the text after it.
fn variable(text: &str) -> Option<(&str, &str)> {
    let (inner, close) = [("${", "}"), ("[[", "]]"), ("$", "")]
        .iter()
        .find_map(|(open, close)| Some((text.strip_prefix(open)?, close)))?;
    let (name, after) =
        inner.split_at(inner.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(inner.len()));
    // `$1` refers to a group of a regular expression.
    let is_name = name.starts_with(|c: char| !c.is_ascii_digit());
    Some((name, after.split_once(close).filter(|_| is_name)?.1))
}
