//! Reads the requests and some measures of an earlier day.
//!
//! The requests come from the same source as today's, because spans and metrics differ in what they count as
//! a request and as a failure.

use super::Streams;
use super::collector::Collector;
use crate::context::{Context, LEAD_MINUTES};
use crate::grid;
use crate::inventory::Inventory;
use crate::measures;
use crate::requests::MetricTraffic;
use base::{Error, Result};
use diagnosis::Observations;
use diagnosis::observations::Span;
use model::{Signal, TimeRange};

/// Maximum number of spans that are scanned, and of spans that are kept, as estimated from the index.
const SCANNED_SPANS_MAX: f64 = 300_000.0;
const KEPT_SPANS_MAX: usize = 30_000;

/// Reads the earlier day. `is_sample` is true if the spans of `today` are only examples.
pub async fn read(
    context: &Context<'_>,
    inventory: &Inventory,
    today: &Observations,
    is_sample: bool,
) -> Result<Observations> {
    let mut observations = Observations { grid: context.grid, ..Observations::default() };
    let has_spans = !is_sample && !today.spans.is_empty();
    if has_spans && let Some(streams) = super::streams(context, inventory).await? {
        observations.spans = spans(context, inventory, &streams).await?;
    }
    observations.measures = Box::pin(measures::read(context, inventory)).await?;
    let Some(of_today) = &today.aggregates else { return Ok(observations) };
    let mut counted = MetricTraffic::default();
    if !has_spans {
        counted.read_span_metrics(context, inventory).await?;
    }
    // Services with spans on either day are not counted from other metrics.
    counted.add_traced(
        observations
            .spans
            .iter()
            .chain(today.spans.iter().filter(|_| has_spans))
            .map(|span| span.source.service.clone()),
    );
    if !of_today.requests.iter().all(|one| counted.knows(&one.service)) {
        counted.read_others(context, inventory).await?;
    }
    counted.calls.retain(|_| !of_today.calls.is_empty());
    observations.aggregates = counted.take_aggregates();
    Ok(observations)
}

/// Reads a sample of the traces in the grid. If the grid has too many spans to scan, the range is narrowed around the same time
/// of day.
async fn spans(context: &Context<'_>, inventory: &Inventory, streams: &Streams) -> Result<Vec<Span>> {
    let grid = context.grid;
    let rows = grid::rows(grid, &context.streams(Signal::Span, streams.matchers.clone()).await?);
    let mut first = 0;
    let mut end = grid.steps;
    // Drops a step from whichever end keeps the middle of the range nearer to the time of day at which
    // today's grid ends. That time lies `LEAD_MINUTES` one-minute steps before the end of this grid.
    while grid::total(&rows[first..end]) > SCANNED_SPANS_MAX && end - first > 1 {
        if first + end < 2 * (grid.steps - LEAD_MINUTES) { first += 1 } else { end -= 1 }
    }
    let estimate = grid::total(&rows[first..end]);
    if estimate <= 0.0 {
        return Ok(Vec::new());
    }
    if estimate > SCANNED_SPANS_MAX {
        return Err(Error::limit(format!("one minute of it has more than {SCANNED_SPANS_MAX} spans")));
    }
    let kept = KEPT_SPANS_MAX.min(streams.spans_max / 8).max(1);
    let thinning = (estimate / kept as f64).ceil();
    let collector = Collector::new(context, inventory, 2 * kept, thinning as u64)?;
    let range = TimeRange::new(grid.start_of(first), grid.start_of(end));
    let selection = streams.selection(context, range)?;
    let mut spans = context.scan(selection, collector).await?.finish(context).await?.spans;
    spans.iter_mut().for_each(|span| span.weight.0 *= thinning);
    Ok(spans)
}
