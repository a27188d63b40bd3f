//! The values that a field has in the spans of a joined query.
//!
//! They come from the iterator that comparisons use, so `v in F of traceql(Q)` holds exactly when `Q | { F = v }` finds a span.

use super::TraceEngine;
use super::fetch::{SpanFetcher, SpanRun};
use super::metrics::{SpanSink, TRACE_SLICE_NS, is_local_pipeline, local_condition, read_last_versions};
use super::needed_columns::NeededColumns;
use super::pipeline::{Items, OriginSpan, Trace, Value};
use super::run_filter::Decisive;
use super::trace_reader::TraceReader;
use base::unit::go_duration_text;
use base::{Error, Result};
use hashbrown::HashSet;
use model::{BoxFuture, SpanRef, TimeRange};
use query_shared::engine::time_slices;
use query_shared::go;
use query_shared::join::{JoinScope, KeysBuilder};
use std::sync::Arc;
use traceql_syntax::ast::{
    Comparison, Field, FieldBinary, FieldExpr, FieldOp, Literal, Pipeline, SpansetExpr, Stage,
};
use traceql_syntax::prefilter::{is_span_local_field, pipeline_prefilters};

/// The values that one job has found.
type Texts = HashSet<String>;

impl TraceEngine {
    /// Adds the values of `field` to `keys`, from all events, links and elements of the spans that `pipeline` selects and that
    /// start in `range`.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] beyond the memory of the query.
    pub fn add_field_keys<'a>(
        &'a self,
        (field, mut pipeline): (Field, Pipeline),
        range: TimeRange,
        scope: &'a JoinScope<'a>,
        keys: &'a mut KeysBuilder,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let fetcher = self.fetcher(scope.tenants, scope.limits);
            // The store can skip the spans without the field. A second filter on events or links would need whole traces.
            if Items::of(&field).is_none() || pipeline.fields().iter().all(|one| Items::of(one).is_none()) {
                pipeline.stages.push(exists(&field));
            }
            self.join(&fetcher, &mut pipeline, range).await?;
            let columns = NeededColumns::of(&[pipeline.fields(), vec![field.clone()]].concat());
            let is_local = is_local_pipeline(&pipeline) && is_span_local_field(&field);
            let values = Arc::new(FieldValues(field));
            let mut add = |texts: Texts| texts.iter().try_for_each(|text| keys.insert(text));
            if is_local {
                let condition = local_condition(&pipeline);
                let doubt = read_last_versions(&fetcher, (&condition, &columns), range, values, add).await?;
                return doubt.map_or(Ok(()), |reason| Err(Error::limit(reason)));
            }
            let pipeline = Arc::new(pipeline);
            for slice in time_slices(range, TRACE_SLICE_NS) {
                read_traces(&fetcher, (&pipeline, &columns), slice, &values, &mut add).await?;
            }
            Ok(())
        })
    }
}

/// The stage `{ field != nil }`.
fn exists(field: &Field) -> Stage {
    let left = FieldExpr::Field(field.clone());
    let right = FieldExpr::Literal(Literal::Nil);
    let comparison = FieldBinary { op: FieldOp::Compare(Comparison::NotEqual), left, right };
    Stage::Spansets(SpansetExpr::Filter(FieldExpr::Binary(Box::new(comparison))))
}

/// Evaluates whole traces, and passes the values of the selected spans that start in `slice` to `add`.
async fn read_traces(
    fetcher: &SpanFetcher<'_>,
    (pipeline, columns): (&Arc<Pipeline>, &NeededColumns),
    slice: TimeRange,
    values: &Arc<FieldValues>,
    add: &mut impl FnMut(Texts) -> Result<()>,
) -> Result<()> {
    let passes = vec![(slice, pipeline_prefilters(pipeline))];
    let mut reader = TraceReader::open(fetcher, pipeline, passes, columns.clone(), None).await?;
    while let Some(batch) = reader.next_whole_batch().await? {
        let pipeline = pipeline.clone();
        let values = values.clone();
        let add_trace = move |texts: &mut Texts, spans: &[OriginSpan<'_>]| {
            let trace = Trace::new(spans);
            let selected = trace.run(&pipeline).into_iter().flat_map(|set| set.spans);
            for at in selected.filter(|at| slice.contains(spans[*at].span.start_ns())) {
                values.add_span(&trace, at, texts);
            }
        };
        batch.fold(fetcher.pool, Texts::new, add_trace).await?.into_iter().try_for_each(&mut *add)?;
    }
    Ok(())
}

/// Collects the values of a field.
struct FieldValues(Field);

impl FieldValues {
    fn add_span(&self, trace: &Trace<'_>, at: usize, texts: &mut Texts) {
        trace.values(&self.0, at).for_each(|value| add_texts(&value, texts));
    }
}

impl SpanSink for FieldValues {
    type Part = Texts;

    fn new_part(&self) -> Texts {
        Texts::new()
    }

    fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, texts: &mut Texts) {
        // A field that depends only on the origin has the same value in all spans of the run, so one span
        // suffices.
        let count = if Decisive::of_field(&self.0) == Decisive::Origin { 1 } else { usize::MAX };
        for row in rows.take(count) {
            let spans = [OriginSpan { span: SpanRef::new(&run.spans.columns, row), origin: &run.origin }];
            self.add_span(&Trace::new(&spans), 0, texts);
        }
    }
}

/// Adds each text that `value` may have on the other side of a join: `1e+06` is also `1000000`, and `1s` is `1000000000`.
fn add_texts(value: &Value<'_>, texts: &mut Texts) {
    let mut add = |text: &str| {
        texts.get_or_insert_with(text, str::to_owned);
    };
    match value {
        Value::Nil | Value::Opaque => {}
        Value::Text(text) => add(text),
        Value::Int(number) => add(&number.to_string()),
        Value::Duration(ns) => texts.extend([ns.to_string(), go_duration_text(*ns)]),
        Value::Float(number) => texts.extend([number.to_string(), go::format_g(*number)]),
        Value::Bool(flag) => add(&flag.to_string()),
        Value::Status(status) => add(status.text()),
        Value::Kind(kind) => add(kind.text()),
        Value::Array(values) => values.iter().for_each(|value| add_texts(value, texts)),
    }
}
