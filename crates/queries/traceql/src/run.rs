//! Evaluation of TraceQL over any [`Select`]: traces by id, search, span metrics, and lists of tags.
//!
//! A trace is not stored as one object. Its spans are rows of several streams, one for each origin (resource and
//! instrumentation scope), and are joined by their trace id. All queries read spans in columns, and only the columns that they
//! need.
//!
//! A search first looks for spans that pass the prefilters of the query ([`traceql_syntax::prefilter`]), newest first. Then it reads the
//! complete traces of these spans and evaluates the query on them, until enough traces match. If they do not suffice, it goes on with
//! traces that overlap the time range, but whose matching spans lie outside of it. Metrics ([`SpanMetricsRequest`])
//! read complete traces only if the query depends on relations between spans.
//!
//! A trace is read by its id, whatever the time range of the query. The key indexes of the store know its blocks.
//!
//! A span may be sent several times, for example when it begins and when it ends. Only the last version counts.

mod candidates;
mod fetch;
mod field_keys;
mod join;
mod long_traces;
mod margins;
mod metrics;
mod needed_columns;
mod note;
pub mod pipeline;
mod run_filter;
mod scan;
mod search;
mod tags;
mod trace_batch;
mod trace_part;
mod trace_reader;

pub use join::explained_joins;
pub use long_traces::{Extents, Side};
pub use metrics::NIL;
pub use metrics::aggregates;
pub use metrics::{ChartOptions, SpanMetricsOutcome, SpanMetricsRequest};
pub use note::{NoteLevel, NoteSink};
pub use scan::{SpanMatches, SpanScan};
pub use search::{EarlyResults, SearchOutcome, SearchRequest};
pub use tags::{TagScope, TagsRequest};
pub use trace_part::TracePart;

use base::unit::HOUR_NS;
use base::{ByteBudget, Lease, Pool, Result};
use fetch::SpanFetcher;
use indexmap::IndexMap;
use limits::Limits;
use model::span::{Origin, Span, TraceId};
use model::trace::ScopeSpans;
use model::{BoxFuture, Completeness, ScanStats, Select, Tenant, TimeRange};
use needed_columns::NeededColumns;
use pipeline::{OriginSpan, Trace};
use query_shared::engine::memory;
use query_shared::join::Joins;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Distance from a time range within which a span counts as near it.
const NEAR_NS: i64 = HOUR_NS;

/// Default of [`TraceEngine::with_lookups_max`]. Key indexes take up to 4,096 ids at once.
const LOOKUPS_MAX: usize = 4096;

/// Query engine of TraceQL. Clones share the store and the compute pool.
#[derive(Clone)]
pub struct TraceEngine {
    select: Arc<dyn Select>,
    pool: Pool,
    memory: Option<ByteBudget>,
    joins: Joins,
    lookups_max: usize,
    notes: NoteSink,
}

/// Statistics of one query.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TraceQueryStats {
    /// Traces that were read completely and evaluated.
    pub traces: u64,
    /// Traces with a span that passed a prefilter.
    pub candidates: u64,
    /// Rows scanned.
    pub spans: u64,
    /// Bytes of the scanned rows.
    pub bytes: u64,
    /// Blocks that were searched.
    pub blocks: u64,
    /// Compressed bytes of the pages that were read.
    pub compressed_bytes: u64,
    /// Bytes fetched from the bucket.
    pub fetched_bytes: u64,
    pub bucket_requests: u64,
}

/// Selects which span ids a returned trace has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpanIds {
    /// If a call's server span has the same id as its client span, the server span gets a new id. TraceQL
    /// sees the same tree.
    Unique,
    /// Both sides of a call may have one id, which only Zipkin's clients understand.
    AsSent,
}

/// Spans of one trace.
#[derive(Debug)]
pub struct TraceOutcome {
    /// Spans by origin, sorted by time; empty if there is no such trace.
    pub groups: Vec<ScopeSpans>,
    /// Number of spans in the trace that were not requested.
    pub left_out: usize,
    /// Reason why spans are missing; `None` if the trace is complete.
    pub partial: Option<String>,
    /// Statistics of the query.
    pub stats: TraceQueryStats,
    /// Lease on the memory of the spans.
    pub memory: Lease,
}

impl TraceEngine {
    /// Creates an engine that reads from `select` and computes on `pool`.
    pub fn new(select: Arc<dyn Select>, pool: Pool) -> Self {
        Self {
            select,
            pool,
            memory: None,
            joins: Joins::default(),
            lookups_max: LOOKUPS_MAX,
            notes: Arc::new(|_, _| {}),
        }
    }

    /// Sets the sink that receives notes about the limitations of each result.
    #[must_use]
    pub fn with_notes(self, notes: NoteSink) -> Self {
        Self { notes, ..self }
    }

    /// Enables joins in the queries of this engine.
    #[must_use]
    pub fn with_joins(self, joins: Joins) -> Self {
        Self { joins, ..self }
    }

    /// Sets the memory for all queries of the engine together. Without it each query has `max_query_memory` for itself.
    #[must_use]
    pub fn with_memory(self, memory: ByteBudget) -> Self {
        Self { memory: Some(memory), ..self }
    }

    /// Sets the maximum number of trace ids per lookup over all stored data, so that tests can exceed it with few traces.
    #[must_use]
    pub fn with_lookups_max(self, lookups_max: usize) -> Self {
        Self { lookups_max, ..self }
    }

    /// Reads the spans of a trace, of all `tenants`. With `near`, a trace that lies more than an hour from that range is not found.
    ///
    /// # Errors
    /// Errors of the store. A trace that exceeds `max_query_memory` is returned partially, without an error.
    pub fn trace_by_id<'a>(
        &'a self,
        tenants: &'a [Tenant],
        id: TraceId,
        near: Option<TimeRange>,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<TraceOutcome>> {
        Box::pin(async move { self.trace_part_by_id(tenants, id, near, None, SpanIds::Unique, limits).await })
    }

    /// Reads the spans of a trace that belong to `part`, or all spans if `part` is `None`. See [`TraceEngine::trace_by_id`].
    ///
    /// # Errors
    /// Errors of the store.
    pub fn trace_part_by_id<'a>(
        &'a self,
        tenants: &'a [Tenant],
        id: TraceId,
        near: Option<TimeRange>,
        part: Option<TracePart>,
        span_ids: SpanIds,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<TraceOutcome>> {
        Box::pin(async move {
            let fetcher = self.fetcher(tenants, limits);
            let range = near.map_or(TimeRange::ALL, surroundings);
            let batch = fetcher.traces(&[id], range, &NeededColumns::all()).await?;
            let partial = batch.partial.clone();
            let held_bytes = batch.held_bytes();
            let evaluate = move |_, spans: &[OriginSpan<'_>]| {
                if !overlaps(spans, range) {
                    return Default::default();
                }
                let marks = part.as_ref().map_or_else(|| vec![true; spans.len()], |part| part.marks(spans));
                (groups(spans, &marks, span_ids), marks.iter().filter(|is_kept| !**is_kept).count())
            };
            let (groups, left_out) = batch.evaluate(&self.pool, evaluate).await?.pop().unwrap_or_default();
            // Complete spans take about twice the memory of their columns.
            let memory = fetcher.budget.lease(2 * held_bytes).or_else(|_| fetcher.budget.lease(0))?;
            let is_found = !groups.is_empty() || left_out > 0;
            let stats = TraceQueryStats { traces: u64::from(is_found), ..fetcher.stats() };
            Ok(TraceOutcome { groups, left_out, partial, stats, memory })
        })
    }

    fn fetcher<'a>(&'a self, tenants: &'a [Tenant], limits: &'a Limits) -> SpanFetcher<'a> {
        SpanFetcher {
            select: &*self.select,
            pool: &self.pool,
            limits,
            tenants,
            lookups_max: self.lookups_max,
            notes: &self.notes,
            running_at_ns: None,
            budget: memory(self.memory.as_ref(), limits),
            scan_stats: self.joins.scan_stats(),
            completeness: Completeness::REQUIRED,
        }
    }
}

/// The times in `range` or near it.
fn surroundings(range: TimeRange) -> TimeRange {
    range.widened(NEAR_NS)
}

/// Whether a trace begins before the end of `range`, and ends after its start.
fn overlaps(spans: &[OriginSpan<'_>], range: TimeRange) -> bool {
    spans.iter().any(|one| one.span.start_ns() < range.end_ns)
        && spans.iter().any(|one| one.span.start_ns().max(one.span.end_ns()) >= range.start_ns)
}

/// The marked spans of a trace by origin. Spans are sorted by time, and origins by their first span.
fn groups(spans: &[OriginSpan<'_>], marks: &[bool], span_ids: SpanIds) -> Vec<ScopeSpans> {
    let unique_ids = (span_ids == SpanIds::Unique).then(|| pipeline::unique_ids(spans));
    let mut groups: IndexMap<*const Origin, ScopeSpans> = IndexMap::new();
    for (at, OriginSpan { span, origin }) in spans.iter().enumerate().filter(|(at, _)| marks[*at]) {
        let mut span = span.to_span();
        if let Some(ids) = &unique_ids {
            (span.span_id, span.parent_id) = ids[at];
        }
        let new = || ScopeSpans { origin: (*origin).clone(), spans: Vec::new() };
        groups.entry(std::ptr::from_ref(*origin)).or_insert_with(new).spans.push(span);
    }
    // The groups above are keyed by the address of the origin. Spans that were read separately can have equal
    // origins at different addresses, so these groups are merged.
    let mut merged: Vec<ScopeSpans> = Vec::new();
    for (_, group) in groups {
        match merged.iter_mut().find(|known| known.origin == group.origin) {
            Some(known) => {
                known.spans.extend(group.spans);
                known.spans.sort_by_key(|span: &Span| (span.start_ns, span.span_id, span.kind));
            }
            None => merged.push(group),
        }
    }
    merged.sort_by_key(|group| group.spans.first().map(|span| span.start_ns));
    merged
}

/// Name of the service that sent a span; empty if the resource has none.
fn service_name<'t>(span: &OriginSpan<'t>) -> &'t str {
    let attributes = &span.origin.resource.attributes;
    let attribute = attributes.iter().find(|(name, _)| name == "service.name");
    match attribute {
        Some((_, model::attribute::Value::String(service))) => service,
        _ => "",
    }
}

/// Service of the root span; `None` if the root span is missing.
fn root_service_name(trace: &Trace<'_>) -> Option<String> {
    trace.root().map(|root| service_name(root).to_owned())
}

impl From<&ScanStats> for TraceQueryStats {
    fn from(scan: &ScanStats) -> Self {
        let get = |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed);
        Self {
            traces: 0,
            candidates: 0,
            spans: get(&scan.head_rows) + get(&scan.block_rows),
            bytes: get(&scan.head_bytes) + get(&scan.block_bytes),
            blocks: get(&scan.blocks),
            compressed_bytes: get(&scan.compressed_bytes),
            fetched_bytes: get(&scan.fetched_bytes),
            bucket_requests: get(&scan.bucket_requests),
        }
    }
}

#[cfg(test)]
mod tests;
