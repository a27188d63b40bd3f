//! Spans linked into trees.

use crate::observations::{Span, SpanKind};
use crate::timeline::Timeline;
use std::collections::HashMap;

/// Maximum number of ancestors searched for a span's request. The limit also stops parent cycles.
pub const DEPTH_MAX: usize = 64;

/// The observed spans. A span is identified by its index in the observations.
pub struct Traces<'a> {
    pub spans: &'a [Span],
    /// Spans within the grid, without duplicates, ordered by trace.
    pub order: Vec<usize>,
    /// The step in which each span starts; `usize::MAX` for a span outside the grid.
    pub steps: Vec<usize>,
    pub parents: Vec<Option<usize>>,
    /// An operation id for each span. Spans with the same service and name have the same id.
    pub operations: Vec<usize>,
    /// The children of span `i` are `children[offsets[i]..offsets[i + 1]]`.
    children: Vec<usize>,
    offsets: Vec<usize>,
}

impl<'a> Traces<'a> {
    /// Links each span within the grid to its parent and its children.
    pub fn new(spans: &'a [Span], timeline: &Timeline) -> Self {
        let steps: Vec<usize> =
            spans.iter().map(|span| timeline.grid.step_of(span.start_ns).unwrap_or(usize::MAX)).collect();
        let within = spans.iter().enumerate().filter(|(index, _)| steps[*index] != usize::MAX);
        let mut keys: Vec<(u128, u64, usize)> =
            within.map(|(index, span)| (span.trace_id, span.span_id, index)).collect();
        keys.sort_unstable();
        keys.dedup_by_key(|key| (key.0, key.1));
        let mut parents = vec![None; spans.len()];
        let mut offsets = vec![0; spans.len() + 1];
        let mut operations = vec![0; spans.len()];
        let mut ids: HashMap<(&str, &str), usize> = HashMap::new();
        for trace in keys.chunk_by(|a, b| a.0 == b.0) {
            for &(_, id, index) in trace {
                let span = &spans[index];
                let next = ids.len();
                operations[index] = *ids.entry((&span.source.service, &span.name)).or_insert(next);
                if span.parent_id != 0
                    && span.parent_id != id
                    && let Ok(position) = trace.binary_search_by_key(&span.parent_id, |key| key.1)
                {
                    parents[index] = Some(trace[position].2);
                    offsets[trace[position].2] += 1;
                }
            }
        }
        // A counting sort groups the children by parent. `offsets` now holds the number of children of each
        // span. The running sum turns that into the end of the span's slice, and filling the slice backwards
        // leaves its start.
        for index in 1..offsets.len() {
            offsets[index] += offsets[index - 1];
        }
        let order: Vec<usize> = keys.into_iter().map(|key| key.2).collect();
        let mut children = vec![0; offsets[spans.len()]];
        for (index, parent) in order.iter().filter_map(|index| Some((*index, parents[*index]?))) {
            offsets[parent] -= 1;
            children[offsets[parent]] = index;
        }
        Self { spans, order, steps, parents, operations, children, offsets }
    }

    pub fn children(&self, span: usize) -> &[usize] {
        &self.children[self.offsets[span]..self.offsets[span + 1]]
    }

    /// Returns the step of an arbitrary span of the trace; `None` if the trace has no span within the grid.
    pub fn step_of_trace(&self, trace_id: u128) -> Option<usize> {
        let position = self.order.binary_search_by_key(&trace_id, |span| self.spans[*span].trace_id).ok()?;
        Some(self.steps[self.order[position]])
    }

    pub fn seconds(&self, span: usize) -> f64 {
        self.spans[span].duration_ns.max(0) as f64 / 1e9
    }

    pub fn weight(&self, span: usize) -> f64 {
        self.spans[span].weight.0
    }

    /// The amount by which one sampled span changes a weighted count of `spans`; `None` without spans. It is also the factor by which
    /// sampling multiplies the variance of that count.
    pub fn unit(&self, spans: impl Iterator<Item = usize>) -> Option<f64> {
        let weights = spans.map(|span| self.weight(span));
        let (sum, squares) =
            weights.fold((0.0, 0.0), |(sum, squares), weight| (sum + weight, squares + weight * weight));
        (sum > 0.0).then(|| squares / sum)
    }

    /// Whether a span is a request, message or job that its service handles. A call never is, even without a parent.
    pub fn is_request(&self, index: usize) -> bool {
        let span = &self.spans[index];
        match self.parents[index].map(|parent| &self.spans[parent]) {
            _ if self.is_call(index) => false,
            // The parent is in another service, so the request enters this service here.
            Some(parent) if parent.source.service != span.source.service => true,
            // The service calls itself, or consumes its own message.
            Some(parent) => {
                matches!(span.kind, SpanKind::Server | SpanKind::Consumer)
                    && matches!(parent.kind, SpanKind::Client | SpanKind::Producer)
            }
            // The span is a root, or its parent was not observed.
            None => span.parent_id == 0 || matches!(span.kind, SpanKind::Server | SpanKind::Consumer),
        }
    }

    pub fn is_call(&self, span: usize) -> bool {
        matches!(self.spans[span].kind, SpanKind::Client | SpanKind::Producer)
    }

    /// Returns the number of distinct traces among `spans`, divided by the number of spans. The result is 1
    /// if each span belongs to a different trace.
    pub fn independence(&self, spans: impl Iterator<Item = usize>) -> f64 {
        let mut ids: Vec<u128> = spans.map(|span| self.spans[span].trace_id).collect();
        let count = ids.len().max(1) as f64;
        ids.sort_unstable();
        ids.dedup();
        ids.len() as f64 / count
    }

    /// Returns the request that a span is part of.
    pub fn request_of(&self, span: usize) -> Option<usize> {
        std::iter::successors(Some(span), |span| self.parents[*span])
            .take(DEPTH_MAX)
            .find(|span| self.is_request(*span))
    }
}

/// Length of the union of intervals, so that parallel calls count once.
pub fn union_length(intervals: &mut [(i64, i64)]) -> i64 {
    intervals.sort_unstable();
    let mut length = 0_i64;
    let mut reached = i64::MIN;
    for &(start, end) in intervals.iter().filter(|(start, end)| start < end) {
        length = length.saturating_add(end.saturating_sub(start.max(reached)).max(0));
        reached = reached.max(end);
    }
    length
}
