//! TraceQL on both sides of a join.
//!
//! As the outer query, a pipeline calls `join` before it reads its spans. This finds the traces that a join
//! by trace will test (`tested_traces`), evaluates each joined query, and stores the resulting values in the
//! syntax tree.
//!
//! As the joined query, a pipeline supplies trace ids: `trace_keys` returns the matching traces of a time
//! range, and `matching_traces` checks given traces at any time.

use super::TraceEngine;
use super::candidates::{Candidates, Pass};
use super::fetch::{SpanFetcher, SpanRun};
use super::long_traces::{Side, long_candidates};
use super::metrics::{SpanSink, is_local_pipeline, local_condition, read_last_versions};
use super::needed_columns::NeededColumns;
use super::pipeline::Trace;
use super::trace_reader::TraceReader;
use base::{ByteBudget, Error, ErrorKind, Result};
use limits::Limits;
use model::filter::KeySet;
use model::span::{LONG_SPAN_NS, TraceId};
use model::{BoxFuture, Estimate, Predicate, Selection, Signal, SpanRef, Tenant, TimeRange};
use query_shared::join::{Join, JoinScope, Keys, KeysBuilder, Language, TestedTraces};
use std::sync::Arc;
use traceql_syntax::ast::{Field, FieldExpr, FirstStage, MetricsAggregate, Pipeline, SpansetExpr, Stage};
use traceql_syntax::prefilter::{operand_prefilters, pipeline_prefilters};

/// A join with the field that it tests.
type FieldJoin<'p> = (&'p Field, &'p mut Join);

impl TraceEngine {
    /// Evaluates the joined queries of `pipeline`, which reads `range`.
    pub(super) async fn join(
        &self,
        fetcher: &SpanFetcher<'_>,
        pipeline: &mut Pipeline,
        range: TimeRange,
    ) -> Result<()> {
        let tested = Box::pin(tested_traces(fetcher, pipeline, range)).await?;
        let mut joins = Vec::new();
        pipeline_joins(pipeline, &mut joins);
        self.evaluate_joins(fetcher, joins, range, tested).await
    }

    /// Evaluates the joined queries of `aggregate`, which reads `range`.
    pub(super) async fn join_aggregate(
        &self,
        fetcher: &SpanFetcher<'_>,
        aggregate: &mut MetricsAggregate,
        range: TimeRange,
    ) -> Result<()> {
        let tested = Box::pin(tested_traces(fetcher, &mut aggregate.spans, range)).await?;
        let mut joins = Vec::new();
        pipeline_joins(&mut aggregate.spans, &mut joins);
        if let FirstStage::Compare(compare) = &mut aggregate.stage {
            field_joins(&mut compare.selection, &mut joins);
        }
        self.evaluate_joins(fetcher, joins, range, tested).await
    }

    async fn evaluate_joins(
        &self,
        fetcher: &SpanFetcher<'_>,
        joins: Vec<FieldJoin<'_>>,
        range: TimeRange,
        tested: Option<TestedTraces>,
    ) -> Result<()> {
        for (_, join) in joins {
            let budget = fetcher.budget.clone();
            let scan = fetcher.scan_stats.clone();
            let scope = JoinScope { tenants: fetcher.tenants, limits: fetcher.limits, budget, scan };
            let joiner = self.joins.joiner()?;
            let tested = tested.as_ref().filter(|_| join.query.is_by_trace);
            let mut keys = joiner.keys(join, range, tested, scope.clone()).await?;
            // The call above returned only those of the tested traces that match. A search also evaluates
            // traces near its range, so the matches of the whole range are added.
            if join.query.language == Language::TraceQl && tested.is_some_and(|tested| !tested.is_sample) {
                keys = joiner.keys(join, range, None, scope).await?.with_ids(keys.ids().iter().copied())?;
            }
            join.keys = Some(Arc::new(keys));
            // Copying many ids is slow and the planner's thread must not block, so the copy is made here on the compute pool.
            let keys = join.keys.clone();
            self.pool.run(move || keys.map(|keys| keys.ids().len())).await?;
        }
        Ok(())
    }

    /// Returns those of the traces `ids` in which `pipeline` selects a span at any time; `None` if they are too large, or some stored
    /// spans cannot be read. The joins of `pipeline` read `range`.
    pub fn matching_traces<'a>(
        &'a self,
        mut pipeline: Pipeline,
        range: TimeRange,
        ids: &'a KeySet,
        scope: &'a JoinScope<'a>,
    ) -> BoxFuture<'a, Result<Option<Keys>>> {
        Box::pin(async move {
            let fetcher = self.fetcher(scope.tenants, scope.limits);
            self.join(&fetcher, &mut pipeline, range).await?;
            let (tolerant, missing) = fetcher.tolerant();
            let mut prefilters = operand_prefilters(&pipeline);
            prefilters.iter_mut().for_each(|one| one.predicates.push(Predicate::Keys(ids.clone())));
            let pass = (TimeRange::ALL, prefilters);
            let mut keys = KeysBuilder::new(true, &scope.budget)?;
            match add_matching_traces(&tolerant, &Arc::new(pipeline), pass, Vec::new(), &mut keys).await {
                // A trace that lacks spans may have matched wrongly.
                Ok(()) => Ok(missing.reasons().is_empty().then(|| keys.build())),
                Err(error) if error.kind() == ErrorKind::Limit => Ok(None),
                Err(error) => Err(error),
            }
        })
    }

    /// Returns the traces in which `pipeline` selects a span and that have spans in `range` or extend into its `sides`.
    pub fn trace_keys<'a>(
        &'a self,
        mut pipeline: Pipeline,
        (range, sides): (TimeRange, [Side; 2]),
        scope: &'a JoinScope<'a>,
    ) -> BoxFuture<'a, Result<Keys>> {
        Box::pin(async move {
            let fetcher = self.fetcher(scope.tenants, scope.limits);
            self.join(&fetcher, &mut pipeline, range).await?;
            let pipeline = Arc::new(pipeline);
            let mut keys = KeysBuilder::new(true, &scope.budget)?;
            let prefilters = if is_local_pipeline(&pipeline) {
                let columns = NeededColumns::of(&pipeline.fields());
                let condition = local_condition(&pipeline);
                let sink = Arc::new(TraceIds);
                let add = |ids: Vec<TraceId>| ids.into_iter().try_for_each(|id| keys.insert_id(id));
                if let Some(reason) =
                    read_last_versions(&fetcher, (&condition, &columns), range, sink, add).await?
                {
                    return Err(Error::limit(reason));
                }
                Vec::new()
            } else {
                operand_prefilters(&pipeline)
            };
            let mut long = long_candidates(&fetcher, &pipeline, sides).await?;
            long.retain(|id| !keys.contains_id(*id));
            add_matching_traces(&fetcher, &pipeline, (range, prefilters), long, &mut keys).await?;
            Ok(keys.build())
        })
    }

    /// Returns the number of selections in the first pass of `pipeline`, and an estimate of how much they would read.
    pub fn estimate<'a>(
        &'a self,
        pipeline: &'a Pipeline,
        range: TimeRange,
        tenants: &'a [Tenant],
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<(u64, Estimate)>> {
        Box::pin(async move {
            let fetcher = self.fetcher(tenants, limits);
            let prefilters = pipeline_prefilters(pipeline);
            let mut estimate = Estimate::default();
            for tenant in tenants {
                for (at, prefilter) in prefilters.iter().enumerate() {
                    let selection = Selection {
                        matchers: prefilter.matchers.clone(),
                        predicates: prefilter.predicates.clone(),
                        reduction: Some(NeededColumns::of(&pipeline.fields()).reduction()),
                        ..Selection::new(tenant.clone(), Signal::Span, range, fetcher.budget.clone())
                    };
                    estimate.add(&self.select.estimate(selection).await?, at > 0);
                }
            }
            Ok(((tenants.len() * prefilters.len()) as u64, estimate))
        })
    }
}

/// Returns the traces of `range` that pass the prefilters of `pipeline`, or `None` if it has no join by
/// trace. Reading one id more than `TestedTraces::LEN_MAX` shows whether there are too many.
async fn tested_traces(
    fetcher: &SpanFetcher<'_>,
    pipeline: &mut Pipeline,
    range: TimeRange,
) -> Result<Option<TestedTraces>> {
    let mut joins = Vec::new();
    pipeline_joins(pipeline, &mut joins);
    if !joins.iter().any(|(_, join)| join.query.is_by_trace) {
        return Ok(None);
    }
    let count = TestedTraces::LEN_MAX + 1;
    let mut ids = Candidates::new(fetcher, vec![(range, operand_prefilters(pipeline))], Some(count))
        .next_batch(count)
        .await?;
    if ids.len() < count {
        ids.extend(long_candidates(fetcher, pipeline, Side::both(range, range.widened(LONG_SPAN_NS))).await?);
    }
    Ok(Some(TestedTraces::new(ids)))
}

/// Adds to `keys` the traces from `pass` and `more` in which `pipeline` selects a span.
async fn add_matching_traces(
    fetcher: &SpanFetcher<'_>,
    pipeline: &Arc<Pipeline>,
    pass: Pass,
    more: Vec<TraceId>,
    keys: &mut KeysBuilder,
) -> Result<()> {
    let columns = NeededColumns::of(&pipeline.fields());
    let mut reader = TraceReader::open(fetcher, pipeline, vec![pass], columns, None).await?;
    reader.add(more)?;
    while let Some(batch) = reader.next_whole_batch().await? {
        let pipeline = pipeline.clone();
        let ids = batch.evaluate(fetcher.pool, move |id, spans| {
            let has_spans = !Trace::new(spans).run(&pipeline).is_empty();
            has_spans.then_some(id)
        });
        ids.await?.into_iter().flatten().try_for_each(|id| keys.insert_id(id))?;
    }
    Ok(())
}

/// Text of each join of `pipeline`, and whether the store reads only the spans that pass it.
pub fn explained_joins(pipeline: &Pipeline) -> Result<Vec<(String, bool)>> {
    let no_values = Arc::new(KeysBuilder::new(true, &ByteBudget::unbounded("explanation"))?.build());
    // Gives only join number `at` a set of values, in a copy of the pipeline. The store applies that join if
    // every prefilter then has a predicate on trace ids.
    let explain = |at: usize| {
        let mut pipeline = pipeline.clone();
        let has_keys = |one: &Predicate| matches!(one, Predicate::Keys(_));
        let mut joins = Vec::new();
        pipeline_joins(&mut pipeline, &mut joins);
        let (field, join) = joins.into_iter().nth(at)?;
        let text = format!("{field} {join}");
        join.keys = Some(no_values.clone());
        Some((text, pipeline_prefilters(&pipeline).iter().all(|one| one.predicates.iter().any(has_keys))))
    };
    Ok((0..).map_while(explain).collect())
}

/// Collects the trace ids of spans.
struct TraceIds;

impl SpanSink for TraceIds {
    type Part = Vec<TraceId>;

    fn new_part(&self) -> Vec<TraceId> {
        Vec::new()
    }

    fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut Vec<TraceId>) {
        out.extend(rows.map(|row| SpanRef::new(&run.spans.columns, row).trace_id()));
    }
}

fn pipeline_joins<'p>(pipeline: &'p mut Pipeline, joins: &mut Vec<FieldJoin<'p>>) {
    for stage in &mut pipeline.stages {
        match stage {
            Stage::Spansets(expr) => spanset_joins(expr, joins),
            Stage::By(expr) => field_joins(expr, joins),
            // Aggregates take numbers, and a join is a condition.
            Stage::Coalesce | Stage::Select(_) | Stage::Scalar(_) => {}
        }
    }
}

fn spanset_joins<'p>(expr: &'p mut SpansetExpr, joins: &mut Vec<FieldJoin<'p>>) {
    match expr {
        SpansetExpr::Filter(filter) => field_joins(filter, joins),
        SpansetExpr::Pipeline(pipeline) => pipeline_joins(pipeline, joins),
        SpansetExpr::Binary(binary) => {
            spanset_joins(&mut binary.left, joins);
            spanset_joins(&mut binary.right, joins);
        }
    }
}

fn field_joins<'p>(expr: &'p mut FieldExpr, joins: &mut Vec<FieldJoin<'p>>) {
    match expr {
        FieldExpr::Literal(_) | FieldExpr::Field(_) => {}
        FieldExpr::Not(inner) | FieldExpr::Negate(inner) => field_joins(inner, joins),
        FieldExpr::Match(matched) => field_joins(&mut matched.value, joins),
        FieldExpr::Join(field, join) => joins.push((field, join)),
        FieldExpr::Binary(binary) => {
            field_joins(&mut binary.left, joins);
            field_joins(&mut binary.right, joins);
        }
    }
}
