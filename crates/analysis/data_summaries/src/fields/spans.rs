//! Fields of spans: attributes of the span and its resource, name, status and kind.

use super::counts::{FieldCounts, Origin};
use super::sample::{Sample, count_in_time};
use super::{ROWS_MAX, Selection};
use crate::Querier;
use base::{Error, Result};
use model::Series;
use model::attribute::Value;
use model::trace::SpanMatch;
use std::collections::{BTreeMap, BTreeSet};
use traceql::parse::ast::{Attribute, Expr, Field, Intrinsic, Pipeline, Scope, Stage};
use traceql::run::{SearchRequest, SpanMetricsRequest, TagScope, TagsRequest};

/// At most this many spans are examined in one trace, so that a large trace does not outweigh the others.
const SPANS_PER_TRACE: usize = 10;

/// Maximum number of resource attributes that are compared. The same limit applies to span attributes.
const ATTRIBUTES_MAX: usize = 200;

/// Counts the values of all fields in a sample of the spans of `selection`. `side` is 0 for the first
/// selection and 1 for the second.
///
/// The attribute names are listed first, so that the search can `select` them. A metric query counts the
/// matching spans over time, and the sample is then read in parts of the range, according to these counts.
pub async fn count(
    querier: &dyn Querier,
    selection: &Selection,
    side: usize,
    counts: &mut FieldCounts,
) -> Result<()> {
    let Expr::Spans(mut pipeline) = traceql::parse(&selection.query)?.expr else {
        return Err(Error::invalid("query must select spans, not compute a metric"));
    };
    let engine = querier.trace_engine();
    let tenants = querier.tenants().to_vec();
    let limits = querier.limits();
    let tags = TagsRequest {
        tenants: tenants.clone(),
        range: selection.range,
        query: selection.query.clone(),
        limit: ATTRIBUTES_MAX + 1,
        completeness: querier.completeness(),
    };
    let scopes = [TagScope::Resource, TagScope::Span];
    let (names, _) = engine.tag_names(&tags, &scopes, &limits).await?;
    let mut fields = vec![Field::Intrinsic(Intrinsic::Status), Field::Intrinsic(Intrinsic::Kind)];
    let mut origins = BTreeMap::new();
    for (tag_scope, mut names) in names {
        counts.notes.truncate(&mut names, ATTRIBUTES_MAX, || {
            format!("Only the first {ATTRIBUTES_MAX} attributes in alphabetical order are compared. Narrow the query.")
        });
        let (scope, origin) = match tag_scope {
            TagScope::Resource => (Scope::Resource, Origin::Resource),
            _ => (Scope::Span, Origin::Span),
        };
        for name in names {
            fields.push(Field::Attribute(Attribute { scope, name: name.clone() }));
            origins.entry(name).or_insert(origin);
        }
    }
    let has_joins = !traceql::parse::joined_queries(&selection.query)?.is_empty();
    let sample = Sample { range: selection.range, rows_max: ROWS_MAX / SPANS_PER_TRACE, has_joins };
    let timeout = limits.query_timeout.duration();
    let matches = count_in_time(timeout, matches_over_time(querier, &pipeline, &sample)).await;
    let parts = sample.parts(matches, &mut counts.notes);
    pipeline.stages.push(Stage::Select(fields));
    // A trace is found in each part that it overlaps.
    let mut seen = BTreeSet::new();
    for part in parts {
        let search = SearchRequest {
            tenants: tenants.clone(),
            pipeline: pipeline.clone(),
            range: part.range,
            duration_ns: i64::MIN..=i64::MAX,
            limit: part.limit,
            spans_per_spanset: SPANS_PER_TRACE,
            completeness: querier.completeness(),
        };
        let outcome = engine.search(&search, &limits).await?;
        for trace in &outcome.traces {
            if seen.insert(trace.id) {
                for span in trace.spansets.iter().flat_map(|set| &set.spans) {
                    add_span(span, &origins, side, counts);
                }
            }
        }
    }
    Ok(())
}

/// Counts the stored spans that match at the steps of `sample`.
async fn matches_over_time(querier: &dyn Querier, spans: &Pipeline, sample: &Sample) -> Result<Vec<Series>> {
    let text = format!("{spans} | count_over_time() with(extrapolate=false)");
    let Expr::Metrics(expr) = traceql::parse(&text)?.expr else {
        return Err(Error::invalid("query must select spans that can be counted"));
    };
    let tenants = querier.tenants().to_vec();
    let steps = sample.steps();
    let range_ns = steps.step_ns;
    let query = SpanMetricsRequest { tenants, expr, steps, range_ns };
    let engine = querier.trace_engine();
    let limits = querier.limits();
    let outcome = engine.metrics(query, &limits).await?;
    Ok(outcome.series)
}

fn add_span(span: &SpanMatch, origins: &BTreeMap<String, Origin>, side: usize, counts: &mut FieldCounts) {
    counts.add_row(side);
    counts.add(side, Origin::Intrinsic, "name", &span.name, None);
    for (name, value) in &span.attributes {
        let text = match value {
            Value::String(text) => text.clone(),
            Value::Int(number) => number.to_string(),
            Value::Double(number) => number.to_string(),
            Value::Bool(flag) => flag.to_string(),
            _ => continue,
        };
        let origin = origins.get(name).copied().unwrap_or(Origin::Intrinsic);
        counts.add(side, origin, name, &text, None);
    }
}
