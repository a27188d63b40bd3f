//! Streams that a selector would match, but that did not occur in the time range. For example, an alert on
//! `requests_total{code="500"}` waits for such a stream. The preview synthesises its labels, so that the
//! rules can be applied to them.
//!
//! `streams` splits the matchers into *fixed* ones, such as the metric name, and *changing* ones, such as
//! `code`. `siblings` finds stored streams that match only the fixed ones, such as
//! `requests_total{code="200", pod="a"}`. `values` picks a value that satisfies each matcher, and `adapted`
//! substitutes it, giving `requests_total{code="500", pod="a"}`.

use super::selectors::Selector;
use crate::trial::Trial;
use base::Result;
use base::pool::check_cancelled;
use model::log_fields::LEVEL_LABELS;
use model::span::is_span_metric;
use model::{Labels, LabelsBuilder, MatchOp, Matcher, Signal};
use query::promql::parse::ast::METRIC_NAME;
use regex_syntax::hir::{Class, Hir, HirKind};
use std::collections::{BTreeSet, HashSet};

/// Maximum number of stored streams from which example streams are derived for one selector.
const SIBLINGS_MAX: usize = 16;

/// Maximum number of values that are tried for one regular expression, and their maximum length.
const EXAMPLES_MAX: usize = 16;
const EXAMPLE_BYTES_MAX: usize = 1024;

/// Label value to use when a selector only excludes values of that label.
const OTHER_VALUE: &str = "other";

/// Labels that say where a service runs.
const PLACE_LABELS: [&str; 10] = [
    "cluster",
    "env",
    "environment",
    "host",
    "instance",
    "k8s_namespace_name",
    "k8s_pod_name",
    "namespace",
    "node",
    "pod",
];

/// Whether `label` identifies the source of a stream. The value of such a label does not change when something fails.
fn names_source(label: &str) -> bool {
    label == METRIC_NAME
        || PLACE_LABELS.contains(&label)
        || rules::failure::name_labels().any(|name| name == label)
}

/// Returns the labels of streams that `selector` may match in the future. `has_streams` is true if it already matches a stream in the
/// trial.
pub fn streams(selector: &Selector, trial: &Trial, has_streams: bool) -> Result<HashSet<Labels>> {
    match selector.signal {
        // A failure changes the status of spans, but not their resource.
        Signal::Span => return Ok(HashSet::new()),
        Signal::Line | Signal::Sample => {}
    }
    let sources = Vec::from_iter(
        selector.matchers.iter().filter(|one| names_source(&one.name) && !one.matches_empty()),
    );
    // If no matcher identifies the source, only a log level label is assumed to change.
    let may_change = |matcher: &&Matcher| {
        if sources.is_empty() {
            LEVEL_LABELS.contains(&matcher.name.as_str())
        } else {
            !names_source(&matcher.name)
        }
    };
    let (changing, fixed): (Vec<&Matcher>, Vec<&Matcher>) = selector.matchers.iter().partition(may_change);
    let mut starts = siblings(trial, &fixed, &changing)?;
    if starts.is_empty() && !has_streams {
        starts.push(Labels::default());
        // The rules may select only streams that did not occur either. If they match on one of the same
        // source labels, also start from a stream that they would select.
        let is_shared = |source: &&Matcher| trial.rule_matchers.iter().any(|one| one.name == source.name);
        if trial.streams.is_empty() && sources.iter().any(is_shared) {
            let mut selected = LabelsBuilder::default();
            for (name, value) in values(&trial.rule_matchers, &[]) {
                selected.set(name, &value);
            }
            starts.push(selected.build());
        }
    }
    if starts.is_empty() {
        return Ok(HashSet::new());
    }
    let mut found = HashSet::new();
    for values in [values(&selector.matchers, &[]), values(&selector.matchers, &trial.rule_matchers)] {
        found.extend(starts.iter().filter_map(|start| adapted(start, &selector.matchers, &values)));
    }
    found.retain(|labels| !trial.streams.contains_key(labels) && can_be_pushed(trial, labels));
    Ok(found)
}

/// Whether a client could push a stream with `labels`, so that ingest rules would apply to it.
fn can_be_pushed(trial: &Trial, labels: &Labels) -> bool {
    let is_named =
        !trial.signal.has_series() || labels.get(METRIC_NAME).is_some_and(|name| !is_span_metric(name));
    is_named && !labels.is_empty() && (trial.is_pushed)(labels)
}

/// Returns stored streams that match all of `fixed`, but not all of `changing`. Streams that the rules drop
/// or relabel come first.
fn siblings(trial: &Trial, fixed: &[&Matcher], changing: &[&Matcher]) -> Result<Vec<Labels>> {
    let mut found = Vec::new();
    for (labels, fate) in trial.streams.iter().take_while(|_| !changing.is_empty()) {
        check_cancelled()?;
        let matches = |matchers: &[&Matcher]| matchers.iter().all(|one| one.matches_labels(labels.as_ref()));
        if matches(fixed) && !matches(changing) {
            found.push((fate.outputs.contains(labels), labels));
        }
    }
    found.sort_unstable_by_key(|&(stays, labels)| (stays, labels.bytes()));
    Ok(found.into_iter().take(SIBLINGS_MAX).map(|(_, labels)| labels.clone()).collect())
}

/// Copies `start` and replaces each label that fails `matchers` with its entry from `values`. Returns `None` if the result still does not
/// match.
fn adapted(start: &Labels, matchers: &[Matcher], values: &[(&str, String)]) -> Option<Labels> {
    let mut labels = LabelsBuilder::from(start.as_ref());
    for (name, value) in values {
        if matchers.iter().any(|one| one.name == *name && !one.matches_labels(start.as_ref())) {
            labels.remove(name);
            if !value.is_empty() {
                labels.set(name, value);
            }
        }
    }
    Some(labels.build()).filter(|labels| matchers.iter().all(|one| one.matches_labels(labels.as_ref())))
}

/// Picks, for each label in `matchers`, a value that they accept. A value required by `preferred` is used if it is acceptable.
fn values<'a>(matchers: &'a [Matcher], preferred: &[Matcher]) -> Vec<(&'a str, String)> {
    let value = |name: &'a str| {
        let asked = preferred.iter().chain(matchers).filter(|one| one.name == name).flat_map(|one| match one
            .op
        {
            MatchOp::Equal => vec![one.value.clone()],
            MatchOp::Regex => regex_syntax::parse(&one.value).map(|hir| examples(&hir)).unwrap_or_default(),
            MatchOp::NotEqual | MatchOp::NotRegex => Vec::new(),
        });
        let fits = |value: &String| matchers.iter().all(|one| one.name != name || one.matches(value));
        Some((name, asked.chain([OTHER_VALUE.to_owned(), String::new()]).find(fits)?))
    };
    BTreeSet::from_iter(matchers.iter().map(|one| one.name.as_str())).into_iter().filter_map(value).collect()
}

/// Returns some short texts that a regular expression is likely to match. For example, `5..|429` gives `500`
/// and `429`.
fn examples(hir: &Hir) -> Vec<String> {
    let texts = match hir.kind() {
        HirKind::Empty | HirKind::Look(_) | HirKind::Class(Class::Bytes(_)) => vec![String::new()],
        HirKind::Literal(literal) => vec![String::from_utf8_lossy(&literal.0).into_owned()],
        HirKind::Class(Class::Unicode(class)) => {
            let has = |c: &char| class.iter().any(|range| (range.start()..=range.end()).contains(c));
            let chosen =
                ('0'..='9').chain('a'..='z').find(has).or(class.iter().next().map(|range| range.start()));
            Vec::from_iter(chosen.map(String::from))
        }
        HirKind::Capture(capture) => examples(&capture.sub),
        HirKind::Repetition(repetition) => {
            let count = (repetition.min as usize).min(EXAMPLE_BYTES_MAX);
            examples(&repetition.sub).iter().map(|text| text.repeat(count)).collect()
        }
        HirKind::Alternation(choices) => choices.iter().flat_map(examples).take(EXAMPLES_MAX).collect(),
        HirKind::Concat(parts) => parts.iter().fold(vec![String::new()], |starts, part| {
            let ends = examples(part);
            let joined = starts.iter().flat_map(|start| ends.iter().map(move |end| format!("{start}{end}")));
            joined.take(EXAMPLES_MAX).filter(|text| text.len() <= EXAMPLE_BYTES_MAX).collect()
        }),
    };
    texts.into_iter().filter(|text| text.len() <= EXAMPLE_BYTES_MAX).collect()
}
