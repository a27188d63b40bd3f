//! Translates a policy's matcher to the stored labels of each signal, where one label has several spellings
//! and types.
//!
//! For example, `namespace` is stored as `namespace` or `k8s_namespace_name` in logs and metrics, and as
//! `resource.k8s.namespace.name` or `resource.namespace` in spans (`stored_names`). A matcher that requires
//! the label is tested on the first spelling that a stream has (`alternatives`). A matcher that accepts a
//! missing label, such as `namespace!="x"`, must hold for all spellings (`exclusion`).

use crate::conjunction::{Conjunction, literal_values, renamed};
use base::Result;
use model::attribute::{TextType, Value};
use model::go_regex::GoRegex;
use model::span::RESOURCE;
use model::{MatchOp, Matcher, SURPLUS_LABELS, Signal, is_never_surplus};

/// Names that Prometheus and OpenTelemetry have for the same thing.
const ALIASES: [[&str; 2]; 4] = [
    ["namespace", "k8s_namespace_name"],
    ["cluster", "k8s_cluster_name"],
    ["pod", "k8s_pod_name"],
    ["container", "k8s_container_name"],
];

/// Prefixes of the labels that describe the two ends of an edge in the service graph.
const SIDES: [&str; 2] = ["client_", "server_"];

/// Maximum number of underscores in a name for which an exclusion tests all mixes of dots and underscores.
const MIXED_SEPARATORS_MAX: usize = 4;

/// Returns the name that the label `name` of a policy has in logs and metrics.
pub fn label_name(name: &str) -> String {
    name.strip_prefix(RESOURCE).unwrap_or(name).replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

/// Returns the other name that the label `name` has in Prometheus or OpenTelemetry.
pub fn alias(name: &str) -> Option<&'static str> {
    ALIASES.into_iter().find(|aliases| aliases.contains(&name))?.into_iter().find(|alias| *alias != name)
}

/// Returns the labels that stand for `name` in streams of `signal`, in the order of precedence. Span attributes that are not strings have a
/// type suffix after these names.
pub fn stored_names(signal: Signal, name: &str) -> Vec<String> {
    let written = name.strip_prefix(RESOURCE).unwrap_or(name);
    let plain = label_name(name);
    let aliases = ALIASES.iter().find(|aliases| aliases.contains(&plain.as_str()));
    let alias = alias(&plain);
    let mut names = match (signal, aliases) {
        (Signal::Span, Some([short, long])) => vec![long.replace('_', "."), (*short).to_owned()],
        (Signal::Span, None) if written == plain => vec![plain.replace('_', "."), plain],
        (Signal::Span, None) => vec![written.to_owned(), plain],
        (Signal::Sample, _) => vec![plain, written.to_owned()],
        (Signal::Line, _) => vec![plain],
    };
    names.dedup();
    match signal {
        Signal::Span => names.iter_mut().for_each(|name| name.insert_str(0, RESOURCE)),
        Signal::Line | Signal::Sample => names.extend(alias.map(str::to_owned)),
    }
    names
}

/// Returns disjoint conditions on stored labels. A stream of `signal` that passes `matcher` meets exactly one of them.
pub fn alternatives(signal: Signal, matcher: &Matcher) -> Result<Vec<Conjunction>> {
    if matcher.matches_empty() {
        return Ok(vec![exclusion(signal, matcher)?]);
    }
    let names = stored_names(signal, &matcher.name);
    // Each stored label, and whether it can hold a value that passes the matcher.
    let mut labels: Vec<(String, bool)> = names.iter().map(|name| (name.clone(), true)).collect();
    if signal.has_attribute_labels() {
        let matches_bool = matcher.matches("true") || matcher.matches("false");
        for (value, may_match) in
            [(Value::Int(0), may_match_integer(matcher)), (Value::Bool(true), matches_bool)]
        {
            labels.extend(names.iter().map(|name| (value.to_label(name).0.into_owned(), may_match)));
        }
    }
    // The first spelling that a stream has decides, so that no stream belongs to two teams.
    let mut alternatives = Vec::new();
    let mut missing = Vec::new();
    for (label, may_match) in labels {
        if may_match {
            alternatives.push([&[renamed(matcher, &label)], missing.as_slice()].concat());
        }
        missing.push(absent(&label)?);
    }
    // A service graph edge whose two ends have different values for the label is permitted if both ends are permitted.
    if signal.has_series() && matcher.op != MatchOp::Equal && !matcher.name.starts_with("__") {
        missing.push(Matcher::new("__name__", MatchOp::Regex, "traces_service_graph_.+")?);
        missing.extend(SIDES.map(|side| renamed(matcher, &format!("{side}{}", label_name(&matcher.name)))));
        alternatives.push(missing);
    }
    Ok(alternatives)
}

/// Translates a matcher that accepts a missing label. It must hold for every spelling of the label, or excluded streams would pass under
/// another spelling.
fn exclusion(signal: Signal, matcher: &Matcher) -> Result<Conjunction> {
    let mut names = stored_names(Signal::Sample, &matcher.name);
    for name in names.clone().iter().filter(|name| !name.starts_with("__")) {
        match signal {
            Signal::Line => {}
            Signal::Sample => {
                names.push(name.replace('_', "."));
                names.extend(SIDES.map(|side| format!("{side}{name}")));
            }
            Signal::Span => names.extend(with_dots(name)),
        }
    }
    names.sort_unstable();
    names.dedup();
    if !signal.has_attribute_labels() {
        let mut conditions = Vec::from_iter(names.iter().map(|name| renamed(matcher, name)));
        let name = label_name(&matcher.name);
        if signal.has_detected_labels() && !is_never_surplus(&name) {
            // A label that is stored as metadata is not missing, and may have the excluded value.
            let listed = format!("(?s:.*,)?{name}(?s:,.*)?");
            conditions.push(Matcher::new(SURPLUS_LABELS, MatchOp::NotRegex, &listed)?);
        }
        return Ok(conditions);
    }
    let labels =
        names.iter().flat_map(|name| TextType::labels_of(name)).map(|label| format!("{RESOURCE}{label}"));
    // A list may contain the excluded value, which its encoded text does not show.
    let condition = |label: String| match TextType::of_label(&label).1 {
        TextType::Encoded => absent(&label),
        _ => Ok(renamed(matcher, &label)),
    };
    labels.map(condition).collect()
}

/// Returns the names of attributes that become `name` when their dots are replaced.
fn with_dots(name: &str) -> Vec<String> {
    if name.matches('_').count() > MIXED_SEPARATORS_MAX {
        return vec![name.replace('_', ".")];
    }
    let Some((first, rest)) = name.split_once('_') else { return vec![name.to_owned()] };
    with_dots(rest).iter().flat_map(|rest| [format!("{first}.{rest}"), format!("{first}_{rest}")]).collect()
}

fn may_match_integer(matcher: &Matcher) -> bool {
    let is_numeric = |text: &[u8]| text.iter().all(|byte| byte.is_ascii_digit() || *byte == b'-');
    if matches!(matcher.op, MatchOp::NotEqual | MatchOp::NotRegex) {
        return true;
    }
    match literal_values(matcher) {
        Some(values) => values.iter().any(|value| is_numeric(value.as_bytes())),
        None => GoRegex::anchored(&matcher.value)
            .is_ok_and(|regex| regex.required_literal().is_none_or(is_numeric)),
    }
}

fn absent(label: &str) -> Result<Matcher> {
    Matcher::new(label, MatchOp::Equal, "")
}

#[cfg(test)]
mod tests;
