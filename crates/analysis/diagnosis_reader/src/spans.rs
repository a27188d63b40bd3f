//! Decides how requests are read: from all spans, or from span metrics and a sample of traces.
//!
//! `read_grid` uses the first of these ways that works:
//!
//! - Read all spans, if they fit in memory and the range is short enough.
//! - Read one in N traces, if span metrics do not cover the range and N is at most `THINNING_MAX`.
//! - Take the counts from metrics, and read sample traces as examples. A note says if the metrics are
//!   incomplete.

mod collector;
pub mod earlier;
mod sample;

use crate::context::Context;
use crate::grid;
use crate::inventory::Inventory;
use crate::requests::MetricTraffic;
use base::unit::MINUTE_NS;
use base::{ErrorKind, Result};
use collector::{CollectedSpans, Collector, SPAN_BYTES};
use diagnosis::observations::{Aggregates, Grid, Instance, Requests, Series, SpanKind, Weight};
use model::{Matcher, Selection, Signal, TimeRange};
use std::collections::BTreeMap;

/// Maximum number of spans that are read without sampling, as estimated from the index.
const SPANS_MAX: usize = 300_000;
/// Maximum thinning factor when sampling by trace id: spans scanned per span kept.
const THINNING_MAX: f64 = 10.0;
/// Share of the spans that may lie outside the time that span metrics cover.
const UNCOUNTED_SHARE_MAX: f64 = 0.2;

#[derive(Default)]
pub struct Traffic {
    /// The spans. Exceptions are included only if the spans were read over the whole grid.
    pub collected: CollectedSpans,
    /// Whether the spans are only examples, while `aggregates` holds the counts.
    pub is_sample: bool,
    pub aggregates: Option<Aggregates>,
    /// The requests of each process, as metrics count them.
    pub instances: Vec<Instance>,
}

/// The streams of spans in the scope.
struct Streams {
    matchers: Vec<Matcher>,
    /// Estimated number of spans in each step.
    rows: Series,
    /// Maximum number of spans that may be kept in memory.
    spans_max: usize,
}

impl Streams {
    fn selection(&self, context: &Context<'_>, range: TimeRange) -> Result<Selection> {
        Ok(Selection { matchers: self.matchers.clone(), ..context.selection(Signal::Span, range)? })
    }
}

/// Reads the requests from spans and metrics.
pub async fn read(context: &Context<'_>, inventory: &Inventory) -> Result<Traffic> {
    let streams = streams(context, inventory).await?;
    let traffic = Box::pin(read_grid(context, inventory, streams.as_ref())).await?;
    if traffic.collected.spans.iter().any(|span| span.weight != Weight::default()) {
        context.note(
            "Traces were sampled, so counts of requests are estimates from their sampling probabilities."
                .to_owned(),
        );
    }
    Ok(traffic)
}

/// Counts the spans whose kind satisfies `is_request`, in a grid of one step. If there are too many, it
/// samples traces and scales the counts up.
pub async fn read_requests(
    context: &Context<'_>,
    inventory: &Inventory,
    is_request: &(dyn Fn(SpanKind) -> bool + Sync),
) -> Result<Vec<Requests>> {
    let Some(streams) = streams(context, inventory).await?.filter(|streams| grid::total(&streams.rows) > 0.0)
    else {
        return Ok(Vec::new());
    };
    let thinning = (grid::total(&streams.rows) / streams.spans_max as f64).ceil().max(1.0);
    let collector = Collector::new(context, inventory, streams.spans_max * 3 / 2, thinning as u64)?;
    let collector = context.scan(streams.selection(context, context.range)?, collector).await?;
    let mut sums = BTreeMap::<_, [f64; 3]>::new();
    for span in collector.finish(context).await?.spans.iter().filter(|span| is_request(span.kind)) {
        let own = [1.0, f64::from(span.is_failed), span.duration_ns as f64 / 1e9];
        grid::add(
            sums.entry(span.source.service.clone()).or_default(),
            &own.map(|value| value * span.weight.0 * thinning),
        );
    }
    let requests = sums.into_iter().map(|(service, sums)| {
        let [count, failed, seconds] = sums.map(|sum| vec![sum]);
        Requests { service, count, failed, seconds, ..Requests::default() }
    });
    Ok(requests.collect())
}

async fn read_grid(
    context: &Context<'_>,
    inventory: &Inventory,
    streams: Option<&Streams>,
) -> Result<Traffic> {
    let estimate = streams.map_or(f64::INFINITY, |streams| grid::total(&streams.rows));
    let longest = context.reader.limits.max_search_duration;
    // The limit applies to the requested range, which is about half of the grid; the rest is the baseline.
    let is_short = longest.is_zero() || context.range.length_ns() / 2 <= longest.ns() + context.grid.step_ns;
    let may_scan = is_short || inventory.spans.as_ref().is_some_and(|streams| streams.is_empty());
    let scannable = streams.filter(|_| may_scan);
    if let Some(streams) = scannable.filter(|streams| estimate <= streams.spans_max as f64) {
        match Box::pin(scan(context, inventory, streams, 1)).await {
            Err(error) if error.kind() == ErrorKind::Limit => {}
            other => return other,
        }
    }
    let mut counted = MetricTraffic::default();
    counted.read_span_metrics(context, inventory).await?;
    if let Some(streams) = streams.filter(|streams| !covers(context.grid, &counted.requests, &streams.rows)) {
        let thinning = (estimate / streams.spans_max as f64).ceil().max(2.0);
        if may_scan && thinning <= THINNING_MAX {
            let thinned = Box::pin(scan(context, inventory, streams, thinning as u64)).await;
            if let Some(thinned) = context.optional("Spans", thinned)? {
                context.note(format!(
                    "Span metrics do not cover the range, so one in {thinning} traces was read. Counts of requests are lower by that factor."
                ));
                return Ok(thinned);
            }
        }
        context.is_incomplete.store(true, std::sync::atomic::Ordering::Relaxed);
        let reason = if may_scan {
            format!("About {estimate:.0} spans are too many to read")
        } else {
            format!("The range is too long to read all spans within max_search_duration ({longest})")
        };
        context.note(format!(
            "{reason}, and span metrics do not cover them, so requests may be missing. \
             Choose a shorter range, an environment or a namespace, and check metrics_generator_processors."
        ));
    }
    counted.read_others(context, inventory).await?;
    let mut collected = CollectedSpans::default();
    if let Some(streams) = streams {
        let sample = Box::pin(sample::read(context, inventory, streams)).await;
        collected = context.optional("Sample traces", sample)?.unwrap_or_default();
        collected.exceptions.clear();
        context.note("Requests were counted by metrics, so exceptions that are not logged may be missing. Choose a shorter range.".into());
    }
    let MetricTraffic { requests, calls, instances, .. } = counted;
    let aggregates = Some(Aggregates { requests, calls });
    Ok(Traffic { collected, is_sample: true, aggregates, instances })
}

/// Estimates the spans in the scope from the index. Returns `None` if the inventory could not list their
/// streams.
async fn streams(context: &Context<'_>, inventory: &Inventory) -> Result<Option<Streams>> {
    let Some(streams) = inventory.spans.clone() else { return Ok(None) };
    let grid = context.grid;
    let scope = inventory.scope.clone();
    // The spans may take a third of the memory. The diagnosis needs as much again, and the rest is for the other signals.
    let affordable =
        usize::try_from(context.reader.memory.limit_bytes() / 3 / SPAN_BYTES).unwrap_or(usize::MAX);
    let job = move || {
        let rows = grid::rows(grid, streams.iter());
        let matchers = if scope.is_filtered() { scope.matchers(streams.iter())? } else { Vec::new() };
        Ok(Some(Streams { matchers, rows, spans_max: affordable.clamp(1, SPANS_MAX) }))
    };
    context.reader.pool.run(job).await?
}

/// Whether span metrics cover most of the spans. They miss spans that arrived late, such as imported ones,
/// and metrics that end early would look like an outage.
fn covers(grid: Grid, requests: &[Requests], rows: &[f64]) -> bool {
    let first = requests.iter().filter_map(|one| one.count.iter().position(|count| *count > 0.0)).min();
    let last = requests.iter().filter_map(|one| one.count.iter().rposition(|count| *count > 0.0)).max();
    let Some((first, last)) = first.zip(last) else { return false };
    // The spans more than a minute before the first counted request, and more than a minute after the last,
    // are uncounted. The former are compared with all spans, and the latter with the average for that many
    // steps.
    let delay = (MINUTE_NS / grid.step_ns) as usize;
    let before = &rows[..first.saturating_sub(delay)];
    let after = rows.get(last + 1 + delay..).unwrap_or_default();
    let all = grid::total(rows);
    let usual_after = grid::total(rows) * after.len() as f64 / rows.len() as f64;
    grid::total(before) <= UNCOUNTED_SHARE_MAX * all
        && grid::total(after) <= UNCOUNTED_SHARE_MAX * usual_after
}

/// Reads one in `thinning` traces of the whole grid, and the requests of the services without spans.
async fn scan(
    context: &Context<'_>,
    inventory: &Inventory,
    streams: &Streams,
    thinning: u64,
) -> Result<Traffic> {
    // Allows 50% more spans, because the estimate may be too low.
    let mut collector = Collector::new(context, inventory, streams.spans_max * 3 / 2, thinning)?;
    if inventory.spans.as_ref().is_some_and(|streams| !streams.is_empty()) {
        collector = context.scan(streams.selection(context, context.range)?, collector).await?;
    }
    let mut counted = MetricTraffic::default();
    counted.add_traced(collector.services());
    let collected = collector.finish(context).await?;
    if collected.spans.is_empty() {
        // Span metrics outlive their spans, and may come from a collector.
        counted.read_span_metrics(context, inventory).await?;
    }
    counted.read_others(context, inventory).await?;
    let aggregates = counted.take_aggregates();
    Ok(Traffic { collected, is_sample: false, aggregates, instances: counted.instances })
}
