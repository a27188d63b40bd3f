//! The view for reading a whole trace. Spans that the policy does not permit are replaced by placeholders that keep only their ids and
//! times.

use crate::Policy;
use base::{Error, Pool, Result};
use futures_util::TryStreamExt as _;
use model::attribute::Value;
use model::row::RowColumnsBuilder;
use model::span::{Origin, Span};
use model::{
    BoxFuture, LabelsRef, Predicate, RowRef, Run, RunRows, RunStream, Select, Selection, Signal, SpanColumns,
    SpanRef, SpanRows, Stream, StreamQuery, StreamStats,
};
use std::sync::{Arc, LazyLock};

/// Resource attribute that marks placeholders.
const MARK: &str = "trefoil.placeholder";

/// Name of a placeholder, and of its service.
const NAME: &str = "(restricted)";

/// Maximum number of spans that are replaced inline instead of on the pool.
const SHORT_RUN_SPANS: usize = 256;

/// All placeholders share one stream, so that they do not reveal how many services there are.
static STREAM: LazyLock<Arc<Stream>> = LazyLock::new(|| {
    let mut origin = Origin::default();
    origin.resource.attributes = vec![
        ("service.name".to_owned(), Value::String(NAME.to_owned())),
        (MARK.to_owned(), Value::Bool(true)),
    ];
    Arc::new(Stream::new(origin.labels()))
});

/// Whether the spans of `origin` are placeholders.
pub fn is_placeholder(origin: &Origin) -> bool {
    origin.resource.attributes.iter().any(|(name, _)| name == MARK)
}

pub struct PlaceholderSelect {
    pub store: Arc<dyn Select>,
    /// The permitted streams of `store`.
    pub permitted: Arc<dyn Select>,
    pub policy: Policy,
    pub pool: Pool,
}

impl Select for PlaceholderSelect {
    fn select(&self, selection: Selection) -> RunStream {
        // Placeholders are returned only for lookups by id. With any other condition, a placeholder would reveal that its span meets the
        // condition.
        let is_by_id = selection.signal.forms_traces()
            && selection.matchers.is_empty()
            && selection.fields.is_empty()
            && selection.reduction.as_ref().and_then(|reduction| reduction.spans?.status).is_none()
            && matches!(selection.predicates.as_slice(), [Predicate::Key(_) | Predicate::Keys(_)]);
        if !is_by_id {
            return self.permitted.select(selection);
        }
        let policy = self.policy.clone();
        let pool = self.pool.clone();
        Box::pin(self.store.select(selection).and_then(move |run| {
            let is_permitted = policy.permits(Signal::Span, run.stream.labels.as_ref());
            let pool = pool.clone();
            async move {
                if is_permitted {
                    return Ok(run);
                }
                let Run { rows, bound_ns, .. } = run;
                let rows =
                    pool.run_unless_short(rows.len() <= SHORT_RUN_SPANS, move || replace(&rows)).await?;
                let rows = rows.ok_or_else(|| Error::corrupt("a span of the trace cannot be read"))?;
                Ok(Run { stream: STREAM.clone(), rows, new_streams: 0, bound_ns })
            }
        }))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.permitted.streams(query)
    }
}

/// Returns a placeholder for each span, in the same form of rows; `None` if a span is damaged.
fn replace(rows: &RunRows) -> Option<RunRows> {
    let spans: Vec<Span> = match rows {
        RunRows::Spans(spans) => spans.spans().map(SpanRef::to_span).collect(),
        rows => rows.rows().map(|row| Span::decode_body(row.ts_ns, row.body)).collect::<Option<_>>()?,
    };
    let mut replaced = RowColumnsBuilder::default();
    let mut body = Vec::new();
    for Span { trace_id, span_id, parent_id, start_ns, duration_ns, .. } in spans {
        let name = NAME.to_owned();
        body.clear();
        Span { trace_id, span_id, parent_id, start_ns, duration_ns, name, ..Span::default() }
            .encode_body(&mut body);
        replaced.push(RowRef { ts_ns: start_ns, body: &body, metadata: LabelsRef::EMPTY });
    }
    let RunRows::Spans(SpanRows { arrival, shared_ns, .. }) = *rows else {
        return Some(replaced.build().into());
    };
    Some(RunRows::Spans(SpanRows {
        arrival,
        shared_ns,
        ..SpanRows::new(SpanColumns::from_rows(&replaced.build())?)
    }))
}

#[cfg(test)]
mod tests;
