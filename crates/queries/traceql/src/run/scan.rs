//! Queries for callers that read all matching spans themselves, such as exports. The same spans match as in a metrics query.

use super::TraceEngine;
use super::metrics::{is_local_pipeline, local_condition, version_prefilters};
use super::needed_columns::NeededColumns;
use super::pipeline::{OriginSpan, Trace};
use super::trace_reader::TraceReader;
use base::{Error, ErrorKind, Lease, Result};
use hashbrown::HashSet;
use limits::Limits;
use model::filter::TimeSet;
use model::span::{SpanId, TraceId};
use model::{BoxFuture, Matcher, Predicate, SpanRef, Tenant, TimeRange};
use std::sync::Arc;
use traceql_syntax::ast::{Expr, Pipeline};
use traceql_syntax::prefilter::{self, Prefilter};

/// Estimated memory of a matching span: its key in a hash set, and its time.
const MATCH_BYTES: u64 = 96;

/// Start, trace, id and kind of a span. Client and server of a call may share an id.
type SpanKey = (i64, TraceId, SpanId, u8);

/// A span query whose joins have already been evaluated.
pub struct SpanScan {
    engine: TraceEngine,
    pipeline: Arc<Pipeline>,
    tenants: [Tenant; 1],
    limits: Arc<Limits>,
}

/// The spans that match within a time range.
pub struct SpanMatches {
    /// Conditions for the store. Every version of a matching span fulfils at least one entry. All entries have the same predicates.
    pub conditions: Vec<(Vec<Matcher>, Vec<Predicate>)>,
    test: SpanTest,
    _lease: Lease,
}

enum SpanTest {
    /// The query can be evaluated on each span alone.
    Local(Arc<Pipeline>),
    /// The query was evaluated on complete traces.
    Listed(HashSet<SpanKey>),
}

impl TraceEngine {
    /// Parses a query for spans and evaluates its joins.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an invalid query or a metrics query; errors of joins.
    pub fn span_scan<'a>(
        &'a self,
        query: &'a str,
        range: TimeRange,
        tenant: &'a Tenant,
        limits: &'a Arc<Limits>,
    ) -> BoxFuture<'a, Result<SpanScan>> {
        Box::pin(async move {
            let Expr::Spans(mut pipeline) = traceql_syntax::parse(query)?.expr else {
                return Err(Error::invalid("the query must return spans; remove its metrics function"));
            };
            let tenants = [tenant.clone()];
            let fetcher = self.fetcher(std::slice::from_ref(tenant), limits);
            self.join(&fetcher, &mut pipeline, range).await?;
            Ok(SpanScan {
                engine: self.clone(),
                pipeline: Arc::new(pipeline),
                tenants,
                limits: limits.clone(),
            })
        })
    }

    /// Returns the traces that have a span in `range` in a stream that passes `matchers`. Also returns
    /// `range`, extended to include the start of every span of these traces.
    ///
    /// # Errors
    /// Errors of the store; [`ErrorKind::Limit`] beyond the memory of the query.
    pub fn trace_extent<'a>(
        &'a self,
        tenant: &'a Tenant,
        matchers: Vec<Matcher>,
        range: TimeRange,
    ) -> BoxFuture<'a, Result<(Vec<TraceId>, TimeRange)>> {
        Box::pin(async move {
            let limits = Limits::default();
            let fetcher = self.fetcher(std::slice::from_ref(tenant), &limits);
            let passes = vec![(range, vec![Prefilter { matchers, ..Prefilter::default() }])];
            let mut reader = TraceReader::new(&fetcher, passes, NeededColumns::of(&[]), None);
            let mut ids = Vec::new();
            let mut extent = range;
            while let Some(batch) = reader.next_whole_batch().await? {
                let start_ns = |one: Option<&OriginSpan<'_>>| one.map(|one| one.span.start_ns());
                let ends =
                    move |id, spans: &[OriginSpan<'_>]| (id, [spans.first(), spans.last()].map(start_ns));
                for (id, ends_ns) in batch.evaluate(fetcher.pool, ends).await? {
                    ids.push(id);
                    for ns in ends_ns.into_iter().flatten() {
                        extent =
                            TimeRange::new(extent.start_ns.min(ns), extent.end_ns.max(ns.saturating_add(1)));
                    }
                }
            }
            Ok((ids, extent))
        })
    }
}

impl SpanScan {
    /// Prepares the reading of the spans that start in `range`.
    ///
    /// # Errors
    /// Errors of the store; [`ErrorKind::Limit`] if the query needs complete traces, and those of the range exceed its memory.
    pub fn matches(&self, range: TimeRange) -> BoxFuture<'_, Result<SpanMatches>> {
        Box::pin(async move {
            if !is_local_pipeline(&self.pipeline) {
                return self.evaluate_traces(range).await;
            }
            let fetcher = self.engine.fetcher(&self.tenants, &self.limits);
            let prefilters = prefilter::filter_prefilters(&local_condition(&self.pipeline));
            let (prefilters, lease) = match version_prefilters(&fetcher, prefilters, range).await {
                // Prefilters are only an optimization, so the scan continues without them if they exceed the memory limit.
                Err(error) if error.kind() == ErrorKind::Limit => {
                    (vec![Prefilter::default()], fetcher.budget.lease(0)?)
                }
                found => found?,
            };
            let conditions = prefilters.into_iter().map(|one| (one.matchers, one.predicates)).collect();
            Ok(SpanMatches { conditions, test: SpanTest::Local(self.pipeline.clone()), _lease: lease })
        })
    }

    async fn evaluate_traces(&self, range: TimeRange) -> Result<SpanMatches> {
        let fetcher = self.engine.fetcher(&self.tenants, &self.limits);
        let passes = vec![(range, prefilter::pipeline_prefilters(&self.pipeline))];
        let columns = NeededColumns::of(&self.pipeline.fields());
        let mut reader = TraceReader::open(&fetcher, &self.pipeline, passes, columns, None).await?;
        let mut keys: HashSet<SpanKey> = HashSet::new();
        let mut lease = fetcher.budget.lease(0)?;
        while let Some(batch) = reader.next_whole_batch().await? {
            let pipeline = self.pipeline.clone();
            let found = batch.evaluate(fetcher.pool, move |_, spans| matching_keys(&pipeline, spans, range));
            for of_trace in found.await? {
                lease.grow(of_trace.len() as u64 * MATCH_BYTES)?;
                keys.extend(of_trace);
            }
        }
        let starts_ns: Vec<i64> = keys.iter().map(|key| key.0).collect();
        let mut conditions = Vec::new();
        if !starts_ns.is_empty() {
            let times = fetcher.pool.run(move || TimeSet::new(starts_ns)).await?;
            conditions.push((Vec::new(), vec![Predicate::Times(times)]));
        }
        Ok(SpanMatches { conditions, test: SpanTest::Listed(keys), _lease: lease })
    }
}

impl SpanMatches {
    /// Whether `span` matches.
    pub fn contains(&self, span: OriginSpan<'_>) -> bool {
        match &self.test {
            SpanTest::Local(pipeline) => {
                let spans = [span];
                !Trace::new(&spans).run(pipeline).is_empty()
            }
            SpanTest::Listed(keys) => keys.contains(&key_of(span.span)),
        }
    }
}

fn matching_keys(pipeline: &Pipeline, spans: &[OriginSpan<'_>], range: TimeRange) -> Vec<SpanKey> {
    let trace = Trace::new(spans);
    let selected = trace.run(pipeline).into_iter().flat_map(|set| set.spans);
    selected.map(|at| key_of(spans[at].span)).filter(|key| range.contains(key.0)).collect()
}

fn key_of(span: SpanRef<'_>) -> SpanKey {
    (span.start_ns(), span.trace_id(), span.id(), span.kind())
}
