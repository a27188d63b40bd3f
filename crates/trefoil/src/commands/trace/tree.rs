//! The spans of a trace as a tree, and which of them are shown when there are too many.

use model::span::{Origin, Span, SpanId};
use model::trace::ScopeSpans;
use std::cmp::Reverse;
use std::collections::HashMap;

/// A span and its position in the tree.
pub struct Row<'a> {
    pub span: &'a Span,
    /// Its resource and scope.
    pub origin: &'a Origin,
    /// Number of ancestors.
    pub depth: usize,
    /// Number of spans directly below it that are not shown.
    pub hidden: usize,
}

/// Orders the spans depth-first, with siblings sorted by start time. If there are more than `spans_max`, only the failed and longest spans
/// are kept, along with their ancestors.
pub fn rows(scopes: &[ScopeSpans], spans_max: usize) -> Vec<Row<'_>> {
    let spans: Vec<(&Span, &Origin)> =
        scopes.iter().flat_map(|scope| scope.spans.iter().map(|span| (span, &scope.origin))).collect();
    let mut positions: HashMap<SpanId, usize> = HashMap::new();
    for (at, (span, _)) in spans.iter().enumerate() {
        positions.entry(span.span_id).or_insert(at);
    }
    // A span is a root if its parent is missing, or is the span itself.
    let parents: Vec<Option<usize>> = spans
        .iter()
        .enumerate()
        .map(|(at, (span, _))| positions.get(&span.parent_id).copied().filter(|parent| *parent != at))
        .collect();
    let shown = shown(&spans, &parents, spans_max);
    let mut children: Vec<Vec<usize>> = vec![Vec::new(); spans.len()];
    let mut roots = Vec::new();
    for (at, parent) in parents.iter().enumerate() {
        match parent {
            Some(parent) => children[*parent].push(at),
            None => roots.push(at),
        }
    }
    roots.sort_by_key(|at| spans[*at].0.start_ns);
    // Spans in a cycle of parents have no root, so every span is also tried as a root.
    roots.extend(0..spans.len());
    children.iter_mut().for_each(|list| list.sort_by_key(|at| Reverse(spans[*at].0.start_ns)));
    let mut rows = Vec::new();
    let mut is_done = vec![false; spans.len()];
    for root in roots {
        // The next span is at the end of the stack.
        let mut stack = vec![(root, 0)];
        while let Some((at, depth)) = stack.pop() {
            if !shown[at] || std::mem::replace(&mut is_done[at], true) {
                continue;
            }
            let hidden = children[at].iter().filter(|child| !shown[**child]).count();
            let (span, origin) = spans[at];
            rows.push(Row { span, origin, depth, hidden });
            stack.extend(children[at].iter().map(|child| (*child, depth + 1)));
        }
    }
    rows
}

/// Returns one flag per span, which says whether it is shown. The first `spans_max` spans are chosen, failed
/// ones first and then by duration, together with their ancestors.
fn shown(spans: &[(&Span, &Origin)], parents: &[Option<usize>], spans_max: usize) -> Vec<bool> {
    if spans.len() <= spans_max {
        return vec![true; spans.len()];
    }
    let mut order: Vec<usize> = (0..spans.len()).collect();
    order.sort_by_key(|at| {
        let span = spans[*at].0;
        (Reverse(span.status == model::span::STATUS_ERROR), Reverse(span.duration_ns))
    });
    let mut shown = vec![false; spans.len()];
    for at in order.into_iter().take(spans_max) {
        let mut next = Some(at);
        // Ends at a shown ancestor, so the work is bounded, also for spans that are their own ancestors.
        while let Some(at) = next.filter(|at| !shown[*at]) {
            shown[at] = true;
            next = parents[at];
        }
    }
    shown
}
