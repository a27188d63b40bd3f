//! Reads the requests and some measures of an hour around the same time a day before.
//!
//! They come from the same source as today's, because spans and metrics differ in what they count as a request and as a failure.

use super::collector::Collector;
use super::{Streams, Traffic};
use crate::context::Context;
use crate::grid;
use crate::inventory::Inventory;
use crate::measures;
use crate::requests::MetricTraffic;
use base::unit::{DAY_NS, MINUTE_NS};
use base::{Error, ErrorKind, Result};
use diagnosis::Observations;
use diagnosis::observations::{Grid, Span};
use model::{Selection, Signal, TimeRange};
use std::collections::BTreeSet;
use std::time::Duration;

/// Minutes before and after the same time of day.
const MINUTES: (usize, usize) = (50, 10);
/// Most spans that are scanned, and most that are kept, by the estimate of the index.
const SCANNED_SPANS_MAX: f64 = 300_000.0;
const KEPT_SPANS_MAX: usize = 30_000;
/// The day before is in the bucket, whose outage must not hold up the diagnosis of recent data.
const TIMEOUT: Duration = Duration::from_secs(10);

/// `None` if the grid itself has that time, if the tenant may not read it, or, with a note, if reading fails.
pub async fn read(
    today: &Context<'_>,
    inventory: &Inventory,
    streams: Option<&Streams>,
    traffic: &Traffic,
) -> Option<Box<Observations>> {
    let start_ns = today.range.end_ns - DAY_NS - MINUTES.0 as i64 * MINUTE_NS;
    let grid = Grid { start_ns, step_ns: MINUTE_NS, steps: MINUTES.0 + MINUTES.1 };
    let context = today.of_day_before(grid)?;
    let read = tokio::time::timeout(TIMEOUT, Box::pin(observe(&context, inventory, streams, traffic))).await;
    let late = || Error::new(ErrorKind::Cancelled, format!("reading took more than {} s", TIMEOUT.as_secs()));
    match read.unwrap_or_else(|_| Err(late())) {
        Ok(observations) => {
            today.take_over(context);
            Some(Box::new(observations))
        }
        Err(error) => {
            today.note(format!("Requests were not compared with the day before: {}.", error.message()));
            None
        }
    }
}

async fn observe(
    context: &Context<'_>,
    inventory: &Inventory,
    streams: Option<&Streams>,
    today: &Traffic,
) -> Result<Observations> {
    let mut observations = Observations { grid: context.grid, ..Observations::default() };
    if let Some(streams) = streams.filter(|_| !today.is_sample && !today.spans.is_empty()) {
        observations.spans = spans(context, inventory, streams).await?;
    }
    observations.measures = Box::pin(measures::read(context, inventory)).await?;
    let Some(of_today) = &today.aggregates else { return Ok(observations) };
    let mut counted = MetricTraffic::default();
    if today.is_sample || today.spans.is_empty() {
        counted.read_span_metrics(context, inventory).await?;
    }
    counted.add_traced(observations.spans.iter().map(|span| span.source.service.clone()));
    let services: BTreeSet<_> = of_today.requests.iter().map(|one| one.service.clone()).collect();
    if !services.iter().all(|service| counted.knows(service)) {
        counted.read_others(context, inventory).await?;
    }
    counted.requests.retain(|one| services.contains(&one.service));
    counted.calls.retain(|_| !of_today.calls.is_empty());
    observations.aggregates = counted.take_aggregates();
    Ok(observations)
}

/// Reads a sample of the traces in the grid. If the grid has too many spans to scan, the range is narrowed around the same time
/// of day.
async fn spans(context: &Context<'_>, inventory: &Inventory, streams: &Streams) -> Result<Vec<Span>> {
    let (grid, mut rows) = (context.grid, grid::zeros(context.grid));
    for stats in context.streams(Signal::Span, streams.matchers.clone()).await? {
        grid::add_rows(grid, &mut rows, &stats);
    }
    let (mut first, mut end) = (0, grid.steps);
    while grid::total(&rows[first..end]) > SCANNED_SPANS_MAX && end - first > 1 {
        if MINUTES.0 - first > end - MINUTES.0 { first += 1 } else { end -= 1 }
    }
    let estimate = grid::total(&rows[first..end]);
    if estimate <= 0.0 {
        return Ok(Vec::new());
    }
    if estimate > SCANNED_SPANS_MAX {
        return Err(Error::limit(format!("one minute of it has more than {SCANNED_SPANS_MAX} spans")));
    }
    let kept = KEPT_SPANS_MAX.min(streams.spans_max / 4).max(1);
    let collector = Collector::new(context, inventory, 2 * kept, (estimate / kept as f64).ceil() as u64)?;
    let range = TimeRange::new(grid::start_of(grid, first), grid::start_of(grid, end));
    let selection =
        Selection { matchers: streams.matchers.clone(), ..context.selection(Signal::Span, range)? };
    Ok(context.scan(selection, collector).await?.finish(context).await?.0)
}
