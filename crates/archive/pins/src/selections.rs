//! Translates the subjects of a pin into conditions on stored rows.

use crate::pin::Pin;
use base::unit::{MINUTE_NS, MS_NS};
use base::{Error, Result};
use model::{MatchOp, Matcher, PerSignal, PinnedRows, PinnedSelection, Predicate, Signal, TimeRange};
use query::join::{Language, joined_queries};
use query::shared::join::trace_id;
use query::traceql::SpanFilter;
use query::traceql::parse::ast::{Expr, FieldExpr, FieldOp, Pipeline, SpansetExpr, Stage};
use query::{logql, promql, traceql};
use std::sync::Arc;

/// Time before a pin whose samples are kept too, because the first points of a graph are computed from them.
pub const SAMPLES_LEAD_NS: i64 = 5 * MINUTE_NS;

/// Maximum number of selections of a pin. Each costs a lookup in the index when the pin is measured.
const SELECTIONS_MAX: usize = 2000;

type Selector = (Signal, Vec<Matcher>);

/// Returns the rows of a new pin. This compiles regular expressions, so it belongs on a blocking thread.
pub fn compile(pin: &Pin) -> Result<PerSignal<PinnedRows>> {
    compile_up_to(pin, SELECTIONS_MAX)
}

/// Compiles a stored pin without limiting its selections. It may now need more selections than the release that accepted it counted, and an
/// error would suspend the tenant's retention.
pub fn compile_stored(pin: &Pin) -> Result<PerSignal<PinnedRows>> {
    compile_up_to(pin, usize::MAX)
}

fn compile_up_to(pin: &Pin, selections_max: usize) -> Result<PerSignal<PinnedRows>> {
    let mut selectors = Vec::new();
    for (signal, query) in pin.subjects.queries() {
        add_query(signal, query, &mut selectors).map_err(|error| {
            Error::invalid(format!("the query {query:?} is invalid for {}: {error}", signal.name()))
        })?;
    }
    // Drop matchers on hidden values, because the pin's size would reveal whether a guess is right. The pin then keeps more data.
    if !pin.policy.hidden().is_empty() {
        let is_safe = |one: &Matcher| one.op == MatchOp::Equal && is_visible(pin, &one.name, &one.value);
        selectors.iter_mut().for_each(|(_, matchers)| matchers.retain(is_safe));
    }
    add_services(pin, &mut selectors)?;
    let predicates = add_traces(pin, &mut selectors)?;
    let streams = selectors.into_iter().map(|(signal, matchers)| (signal, matchers, None));
    let traces = predicates.into_iter().map(|(signal, one)| (signal, Vec::new(), Some(one)));
    let mut rows = PerSignal::<PinnedRows>::default();
    let mut count = 0;
    let hash = pin.fingerprint();
    for (signal, matchers, predicate) in streams.chain(traces) {
        let lead_ns = if signal.has_series() { SAMPLES_LEAD_NS } else { 0 };
        let start_ns = pin.start_ms.saturating_mul(MS_NS).saturating_sub(lead_ns);
        let range = TimeRange::new(start_ns, pin.end_ms.saturating_add(1).saturating_mul(MS_NS));
        for matchers in pin.policy.conditions(signal, &matchers)? {
            if !rows[signal].0.iter().any(|known| known.matchers == matchers && known.predicate == predicate)
            {
                rows[signal].0.push(Arc::new(PinnedSelection {
                    hash,
                    range,
                    matchers,
                    predicate: predicate.clone(),
                }));
                count += 1;
            }
        }
        if count > selections_max {
            return Err(Error::limit(format!(
                "the pin needs {count} selectors or more, but the limit is {selections_max}; divide it into several pins"
            )));
        }
    }
    Ok(rows)
}

/// Whether the pin's access policy shows `value` of `label` unmasked.
pub fn is_visible(pin: &Pin, label: &str, value: &str) -> bool {
    pin.policy.hidden().mask_value(label, value) == value
}

/// The labels that name a service in each signal, including both sides of a service graph edge.
pub fn named_streams() -> impl Iterator<Item = (&'static str, Signal)> {
    let shared =
        rules::failure::name_labels().flat_map(|label| [(label, Signal::Line), (label, Signal::Sample)]);
    shared.chain([
        ("client", Signal::Sample),
        ("server", Signal::Sample),
        ("resource.service.name", Signal::Span),
    ])
}

/// A matcher for the services `names` in `label`; `None` without names.
pub fn name_matcher(label: &str, names: &[&str]) -> Result<Option<Matcher>> {
    // OpenTelemetry and Kubernetes prefix the `job` label with the namespace.
    any_of(label, if label == "job" { "(?:[^/]*/)?" } else { "" }, names)
}

fn add_services(pin: &Pin, selectors: &mut Vec<Selector>) -> Result<()> {
    let mut previous: Option<Matcher> = None;
    for (label, signal) in named_streams() {
        let names = pin.subjects.services.iter().map(String::as_str);
        let names: Vec<&str> = names.filter(|name| is_visible(pin, label, name)).collect();
        // The signals share the regular expression of a label.
        if previous.as_ref().is_none_or(|matcher| matcher.name != label) {
            previous = name_matcher(label, &names)?;
        }
        selectors.extend(previous.clone().map(|matcher| (signal, vec![matcher])));
    }
    Ok(())
}

/// A matcher for one of `values` after the regular expression `prefix`; `None` without values.
fn any_of(label: &str, prefix: &str, values: &[&str]) -> Result<Option<Matcher>> {
    match values {
        [] => Ok(None),
        [value] if prefix.is_empty() => Matcher::new(label, MatchOp::Equal, value).map(Some),
        _ => {
            let values = Vec::from_iter(values.iter().map(|value| model::go_regex::quote_meta(value)));
            Matcher::new(label, MatchOp::Regex, &format!("{prefix}(?:{})", values.join("|"))).map(Some)
        }
    }
}

/// Adds selectors for the log streams that have a pinned trace ID as a label. Returns predicates for the other spans and log lines of these
/// traces; a row is pinned if it passes any predicate.
fn add_traces(pin: &Pin, selectors: &mut Vec<Selector>) -> Result<Vec<(Signal, Predicate)>> {
    let ids = &pin.subjects.trace_ids;
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let lines = trace_id::lines_of_traces(ids)?;
    let keys = ids.iter().filter_map(|text| trace_id::parse(text.as_bytes()));
    let mut predicates = vec![(Signal::Span, Predicate::Keys(keys.collect()))];
    // A hidden value in a line, such as a card number, can look like an id.
    let may_search_texts = pin.policy.hidden().is_empty();
    for label in trace_id::LABELS {
        let texts = lines.ids.iter().map(String::as_str);
        let visible: Vec<&str> = texts.filter(|text| is_visible(pin, label, text)).collect();
        if let Some(matcher) = any_of(label, "", &visible)? {
            selectors.push((Signal::Line, vec![matcher.clone()]));
            predicates.extend((!may_search_texts).then_some((Signal::Line, Predicate::Metadata(matcher))));
        }
    }
    predicates.extend(may_search_texts.then(|| (Signal::Line, Predicate::Record(Arc::new(lines)))));
    Ok(predicates)
}

/// Returns the stream selectors in the LogQL `query`, each as a query of its own. The list is empty if `query` is invalid.
pub fn stream_selectors(query: &str) -> Vec<String> {
    let mut selectors = Vec::new();
    let _ = add_query(Signal::Line, query, &mut selectors);
    let text = |matchers: Vec<Matcher>| Vec::from_iter(matchers.iter().map(Matcher::to_string)).join(", ");
    let texts = selectors.into_iter().filter_map(|(signal, matchers)| match signal {
        Signal::Line => Some(format!("{{{}}}", text(matchers))),
        Signal::Sample | Signal::Span => None,
    });
    // A query that does not compile would suspend the retention of the tenant.
    texts.filter(|text| add_query(Signal::Line, text, &mut Vec::new()).is_ok()).collect()
}

/// Adds the selectors of the streams that `query` and the queries in it read.
fn add_query(signal: Signal, query: &str, selectors: &mut Vec<Selector>) -> Result<()> {
    let languages = PerSignal { logs: Language::LogQl, metrics: Language::PromQl, traces: Language::TraceQl };
    query::join::check(languages[signal], query)?;
    match signal {
        Signal::Line => {
            let plan = logql::plan::Plan::new(logql::parse(query)?)?;
            selectors.extend(plan.selectors().map(|matchers| (signal, matchers.to_vec())));
        }
        Signal::Sample => {
            rules::expression::all_selectors(&promql::parse(query)?, &mut |selector| {
                selectors.push((signal, selector.matchers.clone()));
                true
            });
        }
        Signal::Span => match traceql::parse(query)?.expr {
            Expr::Spans(spans) => add_spans(&spans, selectors),
            Expr::Metrics(expr) => {
                traceql::run::aggregates(&expr).iter().for_each(|one| add_spans(&one.spans, selectors));
            }
        },
    }
    for joined in joined_queries(languages[signal], query)? {
        let mut signals = Signal::ALL.into_iter().filter(|signal| languages[*signal] == joined.language);
        signals.try_for_each(|signal| add_query(signal, &joined.text, selectors))?;
    }
    Ok(())
}

/// Adds one selector for each span filter in the first stage of `pipeline`. A pipeline that begins otherwise
/// selects all spans.
fn add_spans(pipeline: &Pipeline, selectors: &mut Vec<Selector>) {
    let Some(Stage::Spansets(first)) = pipeline.stages.first() else {
        return selectors.push((Signal::Span, Vec::new()));
    };
    let mut waiting = vec![first];
    while let Some(expr) = waiting.pop() {
        match expr {
            SpansetExpr::Pipeline(pipeline) => add_spans(pipeline, selectors),
            SpansetExpr::Binary(binary) => waiting.extend([&binary.right, &binary.left]),
            SpansetExpr::Filter(filter) => selectors.push((Signal::Span, resource_matchers(filter))),
        }
    }
}

/// Returns the resource matchers that every span matching `filter` must satisfy.
fn resource_matchers(filter: &FieldExpr) -> Vec<Matcher> {
    match filter {
        FieldExpr::Binary(both) if both.op == FieldOp::And => {
            [resource_matchers(&both.left), resource_matchers(&both.right)].concat()
        }
        _ => {
            let filter = SpanFilter::parse(&format!("{{ {filter} }}")).ok();
            filter.as_ref().and_then(SpanFilter::whole_streams).unwrap_or_default().to_vec()
        }
    }
}
