//! Expressions over a single span, such as the condition of a filter.

use super::field::Items;
use super::field_test::{self, FieldTest};
use super::value::Value;
use super::{Trace, field, id_text, operator};
use query_shared::go;
use query_shared::join::Keys;
use traceql_syntax::ast::{Comparison, Field, FieldBinary, FieldExpr, FieldOp, Intrinsic, Literal};
use traceql_syntax::prefilter::is_root_condition;

/// Whether `expr` is true for the span at `at`. Unknown is not true.
pub fn is_true(trace: &Trace<'_>, expr: &FieldExpr, at: usize) -> bool {
    value(trace, expr, at).as_bool() == Some(true)
}

/// Evaluates `expr` for the span at `at`.
pub fn value<'q>(trace: &'q Trace<'_>, expr: &'q FieldExpr, at: usize) -> Value<'q> {
    // A test on an event or link field is true if any event or link passes it.
    if let Some(test) = FieldTest::of(expr).filter(|test| Items::of(test.field).is_some()) {
        let test = test.for_span(trace, at);
        return Value::Bool(field::values(trace, test.field, at).any(|(_, value)| test.passes(value)));
    }
    match expr {
        FieldExpr::Literal(literal) => Value::from_literal(literal),
        FieldExpr::Field(field) => field::value(trace, field, at),
        FieldExpr::Not(inner) => value(trace, inner, at).as_bool().map(|is_true| !is_true).into(),
        FieldExpr::Negate(inner) => operator::negate(&value(trace, inner, at)),
        FieldExpr::Match(regex) => {
            let value = id_text::matchable(value(trace, &regex.value, at), &regex.value);
            Value::Bool(operator::matches(regex, &value))
        }
        FieldExpr::Join(field, join) => {
            let is_in = |keys: &Keys| match field {
                Field::Intrinsic(Intrinsic::TraceId) => keys.ids().contains(&trace.spans[at].span.trace_id()),
                field => field::values(trace, field, at).any(|(_, value)| is_among(&value, keys)),
            };
            join.keys.as_deref().map(|keys| is_in(keys) != join.is_negated).into()
        }
        FieldExpr::Binary(binary) => binary_value(trace, binary, at),
    }
}

/// Whether the text of `value`, or of one of its elements, is among `keys`.
fn is_among(value: &Value<'_>, keys: &Keys) -> bool {
    match value {
        Value::Nil | Value::Opaque => false,
        Value::Text(text) => keys.contains(text),
        Value::Int(number) | Value::Duration(number) => keys.contains(&number.to_string()),
        Value::Float(number) => keys.contains(&go::format_g(*number)) || keys.contains(&number.to_string()),
        Value::Bool(flag) => keys.contains(&flag.to_string()),
        Value::Status(status) => keys.contains(status.text()),
        Value::Kind(kind) => keys.contains(kind.text()),
        Value::Array(values) => values.iter().any(|value| is_among(value, keys)),
    }
}

fn binary_value<'q>(trace: &'q Trace<'_>, binary: &'q FieldBinary, at: usize) -> Value<'q> {
    let FieldBinary { op, left, right } = binary;
    match op {
        // Clients use this condition to select root spans. It can be evaluated without building the span tree.
        _ if is_root_condition(binary) => Value::Bool(trace.spans[at].span.parent_id() == [0; 8]),
        FieldOp::And => match logical(trace, binary, at, false) {
            Value::Bool(true) => Value::Bool(field_test::pass_together(trace, binary, at)),
            other => other,
        },
        FieldOp::Or => logical(trace, binary, at, true),
        FieldOp::Compare(op) => match comparison_with_nil(*op, left, right) {
            Some((operand, must_exist)) => {
                Value::Bool((value(trace, operand, at) != Value::Nil) == must_exist)
            }
            None => {
                let left_value = id_text::comparable(value(trace, left, at), right);
                let right_value = id_text::comparable(value(trace, right, at), left);
                Value::Bool(operator::compare(*op, &left_value, &right_value))
            }
        },
        FieldOp::Compute(op) => operator::compute(*op, &value(trace, left, at), &value(trace, right, at)),
    }
}

/// Detects comparisons with the literal `nil`, which test whether a value exists. Returns the other operand, and
/// whether it must exist.
fn comparison_with_nil<'q>(
    op: Comparison,
    left: &'q FieldExpr,
    right: &'q FieldExpr,
) -> Option<(&'q FieldExpr, bool)> {
    const NIL: FieldExpr = FieldExpr::Literal(Literal::Nil);
    let operand = match (left, right) {
        (operand, nil) | (nil, operand) if *nil == NIL => operand,
        _ => return None,
    };
    Some((operand, op == Comparison::NotEqual))
}

/// Evaluates `&&` or `||` in three-valued logic. One operand that is `decisive` (false for `&&`, true for `||`) decides
/// the result, even if the other is unknown.
fn logical<'q>(trace: &'q Trace<'_>, binary: &'q FieldBinary, at: usize, decisive: bool) -> Value<'q> {
    let left = value(trace, &binary.left, at).as_bool();
    if left == Some(decisive) {
        return Value::Bool(decisive);
    }
    match value(trace, &binary.right, at).as_bool() {
        Some(right) if right == decisive => Value::Bool(decisive),
        right => left.and(right).into(),
    }
}
