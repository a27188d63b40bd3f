//! Search for traces: evaluates the query on candidates until enough of them match.
//!
//! `search_in_parts` reads complete traces in batches, sized by `probable_need`, and runs `match_trace` on
//! each. It turns to the next source of candidates only if the previous one is exhausted before the limit is
//! reached:
//!
//! - traces with a span that passes a prefilter and starts in the time range (`SearchRequest::passes`);
//! - traces with such a span in the hour before the range, and then in the hour after it (`Margin`);
//! - long traces with such a span even further away (`long_candidates`).

use super::candidates::{Pass, growing_slices};
use super::fetch::SpanFetcher;
use super::long_traces::{Side, long_candidates};
use super::margins::Margin;
use super::needed_columns::NeededColumns;
use super::pipeline::{FieldUses, OriginSpan, Spanset, Trace, Value};
use super::trace_reader::TraceReader;
use super::{
    NoteLevel, TraceEngine, TraceQueryStats, overlaps, root_service_name, service_name, surroundings,
};
use base::unit::go_duration_text;
use base::{Error, Lease, Result};
use limits::Limits;
use model::attribute;
use model::span::TraceId;
use model::time::rfc3339;
use model::trace::{ServiceCounts, SpanMatch, SpansetMatch, TraceMatch};
use model::{BoxFuture, Completeness, Tenant, TimeRange};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use traceql_syntax::ast::{Field, Intrinsic, Pipeline};
use traceql_syntax::prefilter;

/// Search for traces.
#[derive(Clone, Debug)]
pub struct SearchRequest {
    /// Tenants whose spans are read.
    pub tenants: Vec<Tenant>,
    /// Query. A trace matches if the pipeline returns a spanset.
    pub pipeline: Pipeline,
    /// Time range that a trace must overlap. The trace is found only if a span that passes one of the filters
    /// starts within an hour of this range, or if a single span of the trace covers that whole hour.
    pub range: TimeRange,
    /// Allowed durations of the trace in nanoseconds.
    pub duration_ns: RangeInclusive<i64>,
    /// Maximum number of traces in the result.
    pub limit: usize,
    /// Maximum number of spans per spanset in the result.
    pub spans_per_spanset: usize,
    /// Receives the reason if a trace is too large to be evaluated as a whole.
    pub completeness: Completeness,
}

/// Result of a search.
#[derive(Debug)]
pub struct SearchOutcome {
    /// Matching traces, newest first.
    pub traces: Vec<TraceMatch>,
    /// Statistics of the query.
    pub stats: TraceQueryStats,
    /// Lease on the memory of the traces.
    pub memory: Lease,
}

/// A callback that receives the traces found so far while a search is still running.
pub type EarlyResults<'a> = dyn Fn(SearchOutcome) -> BoxFuture<'a, Result<()>> + Send + Sync + 'a;

impl TraceEngine {
    /// Searches for traces. If more traces match than the limit allows, the newest are returned. A trace is
    /// ranked by its newest span in the time range that passes a filter whose spans the query returns: `B` in
    /// `A > B`. The result therefore depends only on the stored data.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] beyond `max_query_memory`.
    pub fn search<'a>(
        &'a self,
        request: &'a SearchRequest,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<SearchOutcome>> {
        self.search_in_parts(request, limits, None)
    }

    /// Like [`TraceEngine::search`], but passes traces to `early` as they are found, and returns the rest. All parts together have the
    /// traces of an ordinary search, each once and in its final form.
    ///
    /// # Errors
    /// Errors of [`TraceEngine::search`] and of `early`.
    pub fn search_in_parts<'a>(
        &'a self,
        request: &'a SearchRequest,
        limits: &'a Limits,
        early: Option<&'a EarlyResults<'a>>,
    ) -> BoxFuture<'a, Result<SearchOutcome>> {
        Box::pin(async move {
            let fetcher = self.fetcher(&request.tenants, limits);
            let mut request = request.clone();
            self.join(&fetcher, &mut request.pipeline, request.range).await?;
            let passes = request.passes(early.is_some());
            let columns = NeededColumns::of(&request.pipeline.fields());
            let reader = TraceReader::open(&fetcher, &request.pipeline, passes, columns, Some(request.limit));
            let mut reader = reader.await?.within(surroundings(request.range));
            let listed: Arc<[Field]> =
                request.pipeline.fields().into_iter().filter(is_listed_field).collect();
            let request = Arc::new(request);
            let mut part = SearchOutcome::empty(&fetcher)?;
            let mut matched = 0;
            let mut evaluated = 0;
            let mut margins = vec![Margin::After(request.range), Margin::Before(request.range)];
            let mut since_match = 0;
            let mut sides = Some(Side::both(request.range, surroundings(request.range)));
            while matched < request.limit {
                if let Some(early) = early.filter(|_| !part.traces.is_empty()) {
                    let found = std::mem::replace(&mut part, SearchOutcome::empty(&fetcher)?);
                    early(found.finish(&fetcher, evaluated, reader.candidate_count())).await?;
                }
                // `since_match` counts the traces evaluated after the batch with the last match, so batches
                // grow while nothing matches.
                let count = probable_need(request.limit, matched, evaluated).max(since_match);
                let Some(batch) = reader.next_batch(count).await? else {
                    if let Some(margin) = margins.pop() {
                        reader.add_margin(margin, prefilter::operand_prefilters(&request.pipeline)).await?;
                        continue;
                    }
                    let Some(sides) = sides.take() else { break };
                    reader.add(long_candidates(&fetcher, &request.pipeline, sides).await?)?;
                    continue;
                };
                if let Some(reason) = &batch.partial {
                    let reason = format!("a trace was searched only in part: {reason}");
                    request.completeness.report_missing(reason.clone()).map_err(|_| Error::limit(reason))?;
                }
                evaluated += batch.len();
                since_match += batch.len();
                let found = {
                    let request = request.clone();
                    let listed = listed.clone();
                    batch
                        .evaluate(fetcher.pool, move |id, spans| match_trace(id, spans, &request, &listed))
                        .await?
                };
                for found in found.into_iter().flatten().take(request.limit - matched) {
                    part.memory.grow(match_bytes(&found))?;
                    part.traces.push(found);
                    (matched, since_match) = (matched + 1, 0);
                }
            }
            if matched == 0 {
                (self.notes)(NoteLevel::Scope, &request.searched_times());
            }
            let candidates =
                if matched >= request.limit { evaluated as u64 } else { reader.candidate_count() };
            Ok(part.finish(&fetcher, evaluated, candidates))
        })
    }
}

impl SearchRequest {
    /// Returns the note that explains which times an empty search covered. Without it, users could take the empty result as proof that no
    /// such trace exists.
    fn searched_times(&self) -> String {
        let near = surroundings(self.range);
        format!(
            "the search covers spans that start from {} to {}, and traces in which one span reaches from the time range beyond \
             these times",
            rfc3339(near.start_ns),
            rfc3339(near.end_ns)
        )
    }

    /// Returns the search passes. The first passes look in the range for spans that the query may return,
    /// such as those of `B` in `A > B`. With `is_sliced` there is one such pass per time slice, otherwise a
    /// single one. The last pass looks for spans of any operand, and is omitted if its prefilters are the
    /// same.
    fn passes(&self, is_sliced: bool) -> Vec<Pass> {
        let returned = prefilter::pipeline_prefilters(&self.pipeline);
        let involved = prefilter::operand_prefilters(&self.pipeline);
        let first = if is_sliced { growing_slices(self.range) } else { vec![self.range] };
        let later = (involved != returned).then_some((self.range, involved));
        first.into_iter().map(|range| (range, returned.clone())).chain(later).collect()
    }
}

impl SearchOutcome {
    fn empty(fetcher: &SpanFetcher<'_>) -> Result<Self> {
        Ok(Self { traces: Vec::new(), stats: TraceQueryStats::default(), memory: fetcher.budget.lease(0)? })
    }

    /// Sorts the traces, and adds the statistics of the search so far.
    fn finish(mut self, fetcher: &SpanFetcher<'_>, evaluated: usize, candidates: u64) -> Self {
        self.traces.sort_unstable_by_key(|trace| (Reverse(trace.start_ns), trace.id));
        Self { stats: TraceQueryStats { traces: evaluated as u64, candidates, ..fetcher.stats() }, ..self }
    }
}

/// Factor by which the batch size grows while no trace has matched.
const SEARCH_GROWTH: usize = 64;

/// Estimates how many more traces must be evaluated to reach `limit`, given that `matches` of `evaluated` traces have matched. Each batch
/// scans the stored spans again, so a slight overestimate is cheaper than another batch.
fn probable_need(limit: usize, matches: usize, evaluated: usize) -> usize {
    let missing = limit - matches;
    match (matches, evaluated) {
        (_, 0) => missing,
        (0, _) => evaluated.saturating_mul(SEARCH_GROWTH),
        _ => missing.saturating_mul(evaluated).saturating_mul(5) / (4 * matches),
    }
}

/// Approximate bytes that a match takes.
fn match_bytes(found: &TraceMatch) -> u64 {
    let attribute_bytes = |(name, value): &(String, attribute::Value)| {
        let text = if let attribute::Value::String(text) = value { text.len() } else { 0 };
        size_of::<(String, attribute::Value)>() + name.len() + text
    };
    let span_bytes = |span: &SpanMatch| {
        size_of::<SpanMatch>() + span.name.len() + span.attributes.iter().map(attribute_bytes).sum::<usize>()
    };
    let spans = found.spansets.iter().flat_map(|set| &set.spans).map(span_bytes).sum::<usize>();
    let services = found.services.iter().map(|(name, _)| size_of::<(String, ServiceCounts)>() + name.len());
    (size_of::<TraceMatch>() + size_of_val(found.spansets.as_slice()) + spans + services.sum::<usize>())
        as u64
}

/// Evaluates the query on a trace. Returns `None` if it does not match. Its spans are listed with `fields`.
fn match_trace(
    id: TraceId,
    spans: &[OriginSpan<'_>],
    request: &SearchRequest,
    fields: &[Field],
) -> Option<TraceMatch> {
    let trace = Trace::new(spans);
    if !request.duration_ns.contains(&trace.duration_ns()) || !overlaps(spans, request.range) {
        return None;
    }
    let spansets = trace.run(&request.pipeline);
    if spansets.is_empty() {
        return None;
    }
    let uses = FieldUses::of(&request.pipeline);
    let listed = |set| spanset_match(&trace, set, fields, &uses, request.spans_per_spanset);
    let spansets = spansets.into_iter().map(listed).collect();
    let mut services: BTreeMap<&str, ServiceCounts> = BTreeMap::new();
    for span in spans {
        let counts = services.entry(service_name(span)).or_default();
        counts.spans += 1;
        counts.errors += u64::from(span.span.status() == 2);
    }
    Some(TraceMatch {
        id,
        root_service: root_service_name(&trace),
        root_name: trace.root().map(|root| root.span.name().to_owned()),
        start_ns: spans.iter().map(|span| span.span.start_ns()).min().unwrap_or(0),
        duration_ns: trace.duration_ns(),
        spansets,
        services: services.into_iter().map(|(name, counts)| (name.to_owned(), counts)).collect(),
    })
}

/// Whether `field` is listed among a span's attributes in the result. The other fields always appear in dedicated result fields.
fn is_listed_field(field: &Field) -> bool {
    !matches!(
        field,
        Field::Intrinsic(
            Intrinsic::Name
                | Intrinsic::Duration
                | Intrinsic::TraceDuration
                | Intrinsic::RootName
                | Intrinsic::RootServiceName
                | Intrinsic::TraceId
                | Intrinsic::SpanId
        )
    )
}

fn spanset_match<'q>(
    trace: &'q Trace<'_>,
    set: Spanset<'_>,
    fields: &[Field],
    uses: &FieldUses<'q>,
    spans_max: usize,
) -> SpansetMatch {
    let span_match = |at: &usize| {
        let span = trace.spans()[*at].span;
        let attributes = fields.iter().filter_map(|field| {
            let value = to_attribute(trace.shown_value(uses, field, *at))?;
            Some((attribute_name(field), value))
        });
        SpanMatch {
            id: span.id(),
            name: span.name().to_owned(),
            start_ns: span.start_ns(),
            duration_ns: span.duration_ns(),
            attributes: attributes.collect(),
        }
    };
    let matched = set.spans.len() as u64;
    let mut spans = set.spans;
    spans.sort_by_key(|at| trace.spans()[*at].span.start_ns());
    let attribute = |value| to_attribute(value).unwrap_or(attribute::Value::Empty);
    let attributes = set.attributes.into_iter().map(|(name, value)| (name.to_string(), attribute(value)));
    SpansetMatch {
        spans: spans.iter().take(spans_max).map(span_match).collect(),
        matched,
        attributes: attributes.collect(),
    }
}

/// Name of a field in the result, without its scope.
fn attribute_name(field: &Field) -> String {
    match field {
        Field::Attribute(attribute) => attribute.name.clone(),
        Field::Intrinsic(intrinsic) => intrinsic.text().to_owned(),
    }
}

/// Converts a value to an attribute. `None` for missing values and those that responses cannot show.
pub(super) fn to_attribute(value: Value<'_>) -> Option<attribute::Value> {
    Some(match value {
        Value::Nil | Value::Opaque => return None,
        Value::Int(number) => attribute::Value::Int(number),
        Value::Duration(ns) => attribute::Value::String(go_duration_text(ns)),
        Value::Float(number) => attribute::Value::Double(number),
        Value::Bool(flag) => attribute::Value::Bool(flag),
        Value::Text(text) => attribute::Value::String(text.into_owned()),
        Value::Status(status) => attribute::Value::String(status.text().to_owned()),
        Value::Kind(kind) => attribute::Value::String(kind.text().to_owned()),
        Value::Array(values) => {
            attribute::Value::Array(values.into_iter().filter_map(to_attribute).collect())
        }
    })
}
