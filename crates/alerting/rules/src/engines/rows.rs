//! The rows behind an alert: streams, lines and traces.

use super::{Engines, Scope, with_timeout};
use base::{ByteBudget, Result};
use futures_util::StreamExt as _;
use model::attribute::Value;
use model::trace::TraceMatch;
use model::{
    BoxFuture, Completeness, Direction, Labels, LabelsBuilder, MatchOp, Matcher, PartialResponse, Projection,
    QueryResult, ResultStream, Selection, Signal, StreamQuery, StreamStats, TimeRange,
};
use query::logql::run::RangeQuery;
use query::shared::eval::window::Steps;
use query::traceql::parse::ast::Expr as TraceExpr;
use query::traceql::run::SearchRequest;

/// Number of the newest traces among which the slowest are searched.
const SLOWEST_OF: usize = 100;

impl Engines {
    /// Streams with rows in `range` that `matchers` select, without reading rows.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub fn streams<'a>(
        &'a self,
        scope: &'a Scope,
        signal: Signal,
        range: TimeRange,
        matchers: &'a [Matcher],
    ) -> BoxFuture<'a, Result<Vec<StreamStats>>> {
        Box::pin(async move {
            let limits = self.limits(scope);
            let mut streams = Vec::new();
            for tenant in &scope.tenants {
                let budget = ByteBudget::new("rule's query", limits.max_query_memory.0);
                let all = StreamQuery::new(tenant.clone(), signal, range, budget);
                let query = StreamQuery { matchers: matchers.to_vec(), ..all };
                streams.extend(with_timeout(&limits, self.stores[signal].streams(query)).await?);
            }
            Ok(streams)
        })
    }

    /// Streams whose late rows have arrived in the last `within_ns`, with the times of these rows, and whether all nodes have answered.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub(crate) async fn late_streams(
        &self,
        scope: &Scope,
        signal: Signal,
        within_ns: i64,
    ) -> Result<(Vec<StreamStats>, bool)> {
        let limits = self.limits(scope);
        let partial = PartialResponse::default();
        let mut streams = Vec::new();
        for tenant in &scope.tenants {
            let all = StreamQuery::new(
                tenant.clone(),
                signal,
                TimeRange::new(0, self.clock.now_ns()),
                self.budget(&limits),
            );
            let query = StreamQuery {
                arrived_within_ns: Some(within_ns),
                completeness: partial.completeness(),
                ..all
            };
            streams.extend(with_timeout(&limits, self.stores[signal].streams(query)).await?);
        }
        Ok((streams, partial.reasons().is_empty()))
    }

    /// The newest `count` lines in `range` of a LogQL query.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub fn newest_lines<'a>(
        &'a self,
        scope: &'a Scope,
        query: &'a str,
        range: TimeRange,
        count: usize,
    ) -> BoxFuture<'a, Result<Vec<ResultStream>>> {
        Box::pin(async move {
            let limits = self.limits(scope);
            let engines = self.for_evaluation(&limits);
            let steps =
                Steps { start_ns: range.start_ns, end_ns: range.end_ns, step_ns: range.length_ns().max(1) };
            let query = RangeQuery {
                limit: count,
                direction: Direction::Backward,
                ..self.logql_range(scope, query, steps)
            };
            match with_timeout(&limits, engines.logs.range(query, &limits)).await?.answer {
                QueryResult::Streams(streams) => Ok(streams),
                _ => Ok(Vec::new()),
            }
        })
    }

    /// Returns the span and resource attributes, under their TraceQL names, for up to `count` spans from
    /// `service`.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub(crate) async fn span_attributes(
        &self,
        scope: &Scope,
        service: &str,
        range: TimeRange,
        count: usize,
    ) -> Result<Vec<Labels>> {
        let limits = self.limits(scope);
        let mut found = Vec::new();
        for tenant in &scope.tenants {
            let budget = ByteBudget::new("rule's query", limits.max_query_memory.0);
            let mut runs = self.stores.traces.select(Selection {
                matchers: vec![Matcher::new("resource.service.name", MatchOp::Equal, service)?],
                projection: Projection { body: false, metadata: true },
                direction: Direction::Backward,
                limit_hint: Some(count),
                row_limit: Some(count),
                ..Selection::new(tenant.clone(), Signal::Span, range, budget)
            });
            while found.len() < count
                && let Some(run) = with_timeout(&limits, async { runs.next().await.transpose() }).await?
            {
                for row in run.rows.rows().take(count - found.len()) {
                    let mut attributes = LabelsBuilder::default();
                    for (prefix, labels) in [("", run.stream.labels.as_ref()), ("span.", row.metadata)] {
                        for (name, text) in labels.iter() {
                            attributes.set(&format!("{prefix}{}", Value::from_label(name, text).0), text);
                        }
                    }
                    found.push(attributes.build());
                }
            }
        }
        Ok(found)
    }

    /// Returns the newest traces in `range` that match a TraceQL query, sorted from slowest to fastest.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub fn slowest_traces<'a>(
        &'a self,
        scope: &'a Scope,
        query: &'a str,
        range: TimeRange,
    ) -> BoxFuture<'a, Result<Vec<TraceMatch>>> {
        Box::pin(async move {
            let limits = self.limits(scope);
            let engines = self.for_evaluation(&limits);
            let Ok(TraceExpr::Spans(pipeline)) = query::traceql::parse(query).map(|query| query.expr) else {
                return Ok(Vec::new());
            };
            let request = SearchRequest {
                tenants: scope.tenants.clone(),
                pipeline,
                range,
                duration_ns: 0..=i64::MAX,
                limit: SLOWEST_OF,
                spans_per_spanset: 1,
                completeness: Completeness::REQUIRED,
            };
            let mut traces = with_timeout(&limits, engines.traces.search(&request, &limits)).await?.traces;
            traces.sort_by_key(|trace| std::cmp::Reverse(trace.duration_ns));
            Ok(traces)
        })
    }
}
