//! Sums single requests or calls into series.

use super::ids::{OperationId, SpanId};
use crate::system::{Load, System};
use crate::thresholds::slow_spans::{
    EARLY_EVENTS_MIN, MEDIAN_FACTOR_MIN, P90_FACTOR_MIN, SLOWER_SECONDS_MIN,
};
use crate::timeline::weighted_quantile;
use crate::traces::Traces;

/// An operation's events are divided into this many parts. The earliest part defines the usual durations.
const EARLY_PARTS: usize = 3;

/// A request, a call, or the gap between a call and its answer.
#[derive(Clone, Copy)]
pub struct Event {
    pub span: SpanId,
    /// Events of one operation have comparable durations. Gaps have no operation, because all gaps of an edge are comparable.
    operation: Option<OperationId>,
    seconds: f64,
}

impl Event {
    pub fn of_span(traces: &Traces<'_>, span: SpanId) -> Self {
        Self { span, operation: Some(span.operation(traces)), seconds: span.seconds(traces) }
    }

    pub fn gap(span: SpanId, seconds: f64) -> Self {
        Self { span, operation: None, seconds }
    }
}

/// Sorts events by operation and then by step.
pub fn sort(events: &mut [Event], traces: &Traces<'_>) {
    events.sort_by_cached_key(|event| (event.operation, event.span.step(traces)));
}

/// Splits sorted events into those of each operation. No part is empty.
pub fn by_operation(events: &[Event]) -> impl Iterator<Item = &[Event]> {
    events.chunk_by(|a, b| a.operation == b.operation)
}

/// Returns the series of events that are in the order of [`sort`].
pub fn of_events(system: &System<'_>, events: &[Event]) -> Load {
    let traces = &system.traces;
    let [count, failed, rejected, seconds, slow] = [(); 5].map(|()| system.timeline.zeros());
    let mut load = Load { count, failed, rejected, seconds, slow, ..Load::default() };
    for of_operation in by_operation(events) {
        let limit_seconds = slow_limit_seconds(traces, of_operation);
        for event in of_operation {
            let step = event.span.step(traces);
            let weight = event.span.weight(traces);
            load.count[step] += weight;
            load.failed[step] += weight * f64::from(traces[event.span].is_failed);
            load.rejected[step] += weight * f64::from(traces[event.span].is_rejected);
            load.seconds[step] += weight * event.seconds;
            load.slow[step] += weight * f64::from(event.seconds > limit_seconds);
            load.spans.push(event.span.index());
        }
    }
    load
}

/// The duration above which an event of one operation is slow.
fn slow_limit_seconds(traces: &Traces<'_>, events: &[Event]) -> f64 {
    let early = events.iter().take((events.len() / EARLY_PARTS).max(EARLY_EVENTS_MIN));
    let mut weighted_seconds: Vec<_> =
        early.map(|event| (event.seconds, event.span.weight(traces))).collect();
    let median = weighted_quantile(&mut weighted_seconds, 0.5);
    let p90 = weighted_quantile(&mut weighted_seconds, 0.9);
    (MEDIAN_FACTOR_MIN * median).max(P90_FACTOR_MIN * p90).max(median + SLOWER_SECONDS_MIN)
}
