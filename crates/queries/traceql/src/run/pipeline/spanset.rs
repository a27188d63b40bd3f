//! Spanset expressions: filters in braces, and operators between spansets.

use super::stage::{self, Spanset};
use super::{Trace, expression};
use traceql_syntax::ast::{Form, Relation, SpansetBinary, SpansetExpr, SpansetOp};

/// Returns the `spans` that `expr` selects, ascending.
pub fn select(trace: &Trace<'_>, expr: &SpansetExpr, spans: &[usize]) -> Vec<usize> {
    match expr {
        SpansetExpr::Filter(filter) => {
            spans.iter().copied().filter(|at| expression::is_true(trace, filter, *at)).collect()
        }
        SpansetExpr::Pipeline(inner) => {
            let input = Spanset { spans: spans.to_vec(), attributes: Vec::new() };
            let output = stage::run(trace, inner, vec![input]);
            let selected: Vec<usize> = output.into_iter().flat_map(|set| set.spans).collect();
            marked_spans(&marks(trace, &selected))
        }
        SpansetExpr::Binary(binary) => {
            let SpansetBinary { op, left, right } = &**binary;
            combine(trace, *op, &select(trace, left, spans), &select(trace, right, spans))
        }
    }
}

fn combine(trace: &Trace<'_>, op: SpansetOp, left: &[usize], right: &[usize]) -> Vec<usize> {
    match op {
        SpansetOp::And if left.is_empty() || right.is_empty() => Vec::new(),
        SpansetOp::And | SpansetOp::Or => marked_spans(&union(&marks(trace, left), &marks(trace, right))),
        SpansetOp::Structural(relation, form) => {
            let left = marks(trace, left);
            let right = marks(trace, right);
            let related = intersection(&related_to(trace, relation, &left), &right);
            match form {
                Form::Plain => marked_spans(&related),
                Form::Negated => {
                    let unrelated = right.iter().zip(&related).map(|(right, related)| *right && !related);
                    marked_spans(&unrelated.collect::<Vec<_>>())
                }
                Form::Union => {
                    let related_left = related_to(trace, inverse(relation), &right);
                    marked_spans(&union(&related, &intersection(&related_left, &left)))
                }
            }
        }
    }
}

/// Returns the relation of the left span to the right one.
fn inverse(relation: Relation) -> Relation {
    match relation {
        Relation::Child => Relation::Parent,
        Relation::Descendant => Relation::Ancestor,
        Relation::Parent => Relation::Child,
        Relation::Ancestor => Relation::Descendant,
        Relation::Sibling => Relation::Sibling,
    }
}

/// Marks the spans that are in `relation` to a span in `marks`.
fn related_to(trace: &Trace<'_>, relation: Relation, marks: &[bool]) -> Vec<bool> {
    match relation {
        Relation::Child => trace.tree().children_of(marks),
        Relation::Descendant => trace.tree().descendants_of(marks, usize::MAX),
        Relation::Parent => trace.tree().parents_of(marks),
        Relation::Ancestor => trace.tree().ancestors_of(marks, usize::MAX),
        Relation::Sibling => trace.tree().siblings_of(marks),
    }
}

/// Converts indices of spans to one flag for each span of the trace.
fn marks(trace: &Trace<'_>, spans: &[usize]) -> Vec<bool> {
    let mut marks = vec![false; trace.spans.len()];
    spans.iter().for_each(|at| marks[*at] = true);
    marks
}

/// Converts flags back to indices of spans.
fn marked_spans(marks: &[bool]) -> Vec<usize> {
    marks.iter().enumerate().filter(|(_, mark)| **mark).map(|(at, _)| at).collect()
}

fn intersection(left: &[bool], right: &[bool]) -> Vec<bool> {
    left.iter().zip(right).map(|(left, right)| *left && *right).collect()
}

fn union(left: &[bool], right: &[bool]) -> Vec<bool> {
    left.iter().zip(right).map(|(left, right)| *left || *right).collect()
}
