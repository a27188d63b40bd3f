//! Grafana's variables for windows, such as `$__rate_interval`, in the text of a query.

use base::unit::MS_NS;
use std::ops::Range;

/// A duration variable, whose value is chosen by whoever runs the query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variable {
    /// `$__interval`: the time that one point stands for.
    Interval,
    /// `$__rate_interval`: a window with enough samples for a rate.
    RateInterval,
}

/// Each variable's name without `$`, and whether it expands to a number of milliseconds instead of a duration.
const NAMES: [(&str, Variable, bool); 5] = [
    ("__interval", Variable::Interval, false),
    ("__auto", Variable::Interval, false),
    ("__interval_ms", Variable::Interval, true),
    ("__rate_interval", Variable::RateInterval, false),
    ("__rate_interval_ms", Variable::RateInterval, true),
];

struct Occurrence {
    bytes: Range<usize>,
    variable: Variable,
    is_number: bool,
}

/// Finds the variables outside of strings and comments. A query that is already valid therefore never contains any.
fn occurrences(text: &str) -> Vec<Occurrence> {
    // `closing` is the byte that ends the current string or comment, and `None` outside of them.
    let mut found = Vec::new();
    let mut closing = None;
    let mut bytes = text.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match (closing, byte) {
            (Some(b'"' | b'\''), b'\\') => _ = bytes.next(),
            (Some(end), _) if end == byte => closing = None,
            (None, b'"' | b'\'' | b'`') => closing = Some(byte),
            (None, b'#') => closing = Some(b'\n'),
            (None, b'$') => found.extend(occurrence_at(text, at)),
            _ => {}
        }
    }
    found
}

fn occurrence_at(text: &str, dollar_at: usize) -> Option<Occurrence> {
    let rest = text.get(dollar_at + 1..)?;
    NAMES.iter().find_map(|&(name, variable, is_number)| {
        let after = match rest.strip_prefix('{') {
            Some(braced) => braced.strip_prefix(name)?.strip_prefix('}')?,
            None => rest.strip_prefix(name).filter(|after| {
                !after.starts_with(|next: char| next.is_ascii_alphanumeric() || next == '_')
            })?,
        };
        Some(Occurrence { bytes: dollar_at..text.len() - after.len(), variable, is_number })
    })
}

fn replace(text: &str, value: impl Fn(&Occurrence) -> String) -> String {
    let mut result = String::new();
    let mut copied = 0;
    for occurrence in occurrences(text) {
        result.push_str(text.get(copied..occurrence.bytes.start).unwrap_or_default());
        result.push_str(&value(&occurrence));
        copied = occurrence.bytes.end;
    }
    result + text.get(copied..).unwrap_or_default()
}

/// The variables of a query, in their order.
pub fn used(text: &str) -> Vec<Variable> {
    occurrences(text).iter().map(|occurrence| occurrence.variable).collect()
}

/// Replaces each variable with the duration that `length_ns` returns for it, such as `30s`. A variable whose
/// name ends in `_ms` becomes a plain number of milliseconds.
pub fn expand(text: &str, length_ns: impl Fn(Variable) -> i64) -> String {
    replace(text, |occurrence| match length_ns(occurrence.variable) / MS_NS {
        ms if occurrence.is_number => ms.to_string(),
        ms if ms % 1000 == 0 => format!("{}s", ms / 1000),
        ms => format!("{ms}ms"),
    })
}

/// Replaces the variables with placeholders so that the query can be parsed. Each placeholder is as long as its variable, so positions in
/// errors and syntax trees match `text`.
pub fn with_placeholders(text: &str) -> String {
    replace(text, |occurrence| {
        let placeholder = if occurrence.is_number { "1" } else { "1m" };
        format!("{placeholder:0>width$}", width = occurrence.bytes.len())
    })
}

#[cfg(test)]
mod tests;
