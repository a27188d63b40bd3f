//! Reads a sample of whole traces from short slices of time.
//!
//! A slice is read twice: first for the traces that begin in it, then for all spans of these traces. A single read would cut off
//! exactly the slow traces.

use super::Streams;
use super::collector::{CollectedSpans, Collector, mixed};
use crate::context::{Context, Sink};
use crate::inventory::Inventory;
use base::Result;
use base::unit::{MS_NS, SECOND_NS};
use model::span::{CONSUMER, SERVER, SpanHead, TraceId};
use model::{Predicate, Projection, Run, Selection, TimeRange};
use std::collections::BTreeMap;

/// Target number of spans in a sample.
const SAMPLE_SPANS: usize = 60_000;
/// Minimum and maximum number of slices.
const SLICES: (u64, u64) = (3, 24);
/// Approximate limit on the rows in all pages that the slices touch. A whole page is decoded even for a few
/// rows, so this bounds the cost of a sample.
const TOUCHED_ROWS_MAX: u64 = 12_000_000;
/// Maximum number of traces of a slice.
const TRACES_MAX: usize = 10_000;
/// Longest time after a slice in which spans of its traces may start.
const TAIL_NS_MAX: i64 = 30 * SECOND_NS;
/// Margin around a trace, for clock skew and for the consumers of its messages.
const MARGIN_NS: i64 = SECOND_NS;

/// The end time of each trace in a slice. The key starts with a hash, so the first entries are a random
/// sample.
type Traces = BTreeMap<(u64, TraceId), i64>;

/// A sink that collects the traces that begin in a slice.
#[derive(Default)]
struct Beginnings {
    roots: Traces,
    /// Traces with a request in the slice. Their root span may be outside the slice or missing.
    requests: Traces,
}

impl Sink for Beginnings {
    fn add(&mut self, _tenant: usize, run: &Run) -> Result<()> {
        for row in run.rows.rows() {
            let Some(span) = SpanHead::read(row.body) else { continue };
            let is_root = span.parent_id == [0; 8];
            let lists =
                [(&mut self.roots, is_root), (&mut self.requests, matches!(span.kind, SERVER | CONSUMER))];
            for (traces, _) in lists.into_iter().filter(|(_, belongs)| *belongs) {
                let end_ns = traces.entry((mixed(span.trace_id), span.trace_id)).or_insert(row.ts_ns);
                *end_ns = (*end_ns).max(row.ts_ns.saturating_add(span.duration_ns));
                if traces.len() > TRACES_MAX {
                    traces.pop_last();
                }
            }
        }
        Ok(())
    }
}

/// Reads about `SAMPLE_SPANS` spans, as whole traces.
pub async fn read(context: &Context<'_>, inventory: &Inventory, streams: &Streams) -> Result<CollectedSpans> {
    let selection = |range| streams.selection(context, range);
    let Some(data) = time_with_spans(context, streams) else { return Ok(CollectedSpans::default()) };
    // The estimate for one second in the middle shows how many rows a slice touches. Each slice is read
    // twice.
    let middle_ns = data.start_ns + data.length_ns() / 2;
    let probe = selection(TimeRange::new(middle_ns, middle_ns + SECOND_NS))?;
    let touched_rows = context.reader.stores.traces.estimate(probe).await?.rows.rows;
    let count = (TOUCHED_ROWS_MAX / (2 * touched_rows).max(1)).clamp(SLICES.0, SLICES.1);
    let wanted = SAMPLE_SPANS.min(streams.spans_max / 2).max(1);
    let mut collector = Collector::new(context, inventory, streams.spans_max * 3 / 2, 1)?;
    for slice in slices(context, streams, data, count, wanted) {
        let heads = Selection { projection: Projection { body: true, metadata: false }, ..selection(slice)? };
        let Beginnings { roots, requests } = context.scan(heads, Beginnings::default()).await?;
        // Falls back to the traces with a request if there are few roots. A filter may exclude the services
        // with the roots, and a gateway may not send its spans.
        let mut traces = if roots.len() * 10 >= requests.len() { roots } else { requests };
        // Traces may be larger than the estimate of the index suggests. Once the sample is too large, only
        // one in eight is kept.
        let is_ahead = collector.span_count() > wanted * 3 / 2;
        traces.retain(|(hash, _), _| !is_ahead || hash.is_multiple_of(8));
        let Some(last_ns) = traces.values().copied().max() else { continue };
        let end_ns = last_ns.clamp(slice.end_ns, slice.end_ns + TAIL_NS_MAX) + MARGIN_NS;
        let whole = Selection {
            predicates: vec![Predicate::Keys(traces.into_keys().map(|(_, id)| id).collect())],
            ..selection(TimeRange::new(slice.start_ns - MARGIN_NS, end_ns))?
        };
        collector = context.scan(whole, collector).await?;
    }
    collector.finish(context).await
}

/// Returns the time from the first step with spans to the last, without the end of the grid for which data
/// may still arrive.
fn time_with_spans(context: &Context<'_>, streams: &Streams) -> Option<TimeRange> {
    let first = streams.rows.iter().position(|rows| *rows > 0.0)?;
    let last = streams.rows.iter().rposition(|rows| *rows > 0.0)?;
    // The first and the last step with spans may be nearly empty, so they are left out if there are enough
    // steps. The last one stays if it is the end of the grid.
    let (first, end) = if last - first >= 4 {
        (first + 1, last + usize::from(last + 1 == streams.rows.len()))
    } else {
        (first, last + 1)
    };
    let end_ns = context.grid.start_of(end).min(context.range.end_ns - context.unsettled_ns());
    Some(TimeRange::new(context.grid.start_of(first), end_ns)).filter(|range| range.length_ns() > 0)
}

/// Returns up to `count` slices that hold about `wanted` spans in total, newest first. They are denser
/// towards the end, because an ongoing failure shows there.
///
/// The distance from the end grows quadratically: four slices end 0, 1/16, 4/16 and 9/16 of the length of
/// `data` before its end. Each is just wide enough for its share of the spans, and never overlaps the next.
fn slices(
    context: &Context<'_>,
    streams: &Streams,
    data: TimeRange,
    count: u64,
    wanted: usize,
) -> Vec<TimeRange> {
    let end_of =
        |slice: u64| data.end_ns - (data.length_ns() as f64 * (slice as f64 / count as f64).powi(2)) as i64;
    let mean_rows = crate::grid::total(&streams.rows) * context.grid.step_ns as f64 / data.length_ns() as f64;
    let slice = |slice: u64| {
        let end_ns = end_of(slice);
        let rows = context.grid.step_of(end_ns - 1).map_or(0.0, |step| streams.rows[step]).max(mean_rows);
        let width_ns = (context.grid.step_ns as f64 * wanted as f64 / count as f64 / rows) as i64;
        TimeRange::new(end_ns.saturating_sub(width_ns.max(MS_NS)).max(end_of(slice + 1)), end_ns)
    };
    (0..count).map(slice).filter(|slice| slice.length_ns() > 0).collect()
}
