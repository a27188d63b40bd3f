//! Comparisons with ids. Tempo omits the leading zeros of trace ids, so queries contain ids both with and without them.

use super::Value;
use traceql_syntax::ast::{Field, FieldExpr, Intrinsic};
use traceql_syntax::prefilter::{TRACE_ID_DIGITS, complete_id};

/// Number of hexadecimal digits of a span id.
const SPAN_ID_DIGITS: usize = 16;

/// Prepares `value` for a comparison with `other`. If `other` is an id field, the value is padded to the full length of that id.
pub fn comparable<'a>(value: Value<'a>, other: &FieldExpr) -> Value<'a> {
    match (&value, id_digits(other)) {
        (Value::Text(text), Some(digits)) => match complete_id(text, digits) {
            Some(id) => Value::Text(id.into()),
            None => value,
        },
        _ => value,
    }
}

/// Prepares the `value` of `expr` for a regular expression. A trace id with leading zeros becomes an array of
/// its forms with and without these zeros, so that the expression may match either form.
pub fn matchable<'a>(value: Value<'a>, expr: &FieldExpr) -> Value<'a> {
    if id_digits(expr) != Some(TRACE_ID_DIGITS) {
        return value;
    }
    let ids = match value {
        Value::Array(ids) => ids,
        id => vec![id],
    };
    let both_forms = |id| match &id {
        Value::Text(text) if text.starts_with('0') => {
            let short = Value::Text(text.trim_start_matches('0').to_owned().into());
            vec![id, short]
        }
        _ => vec![id],
    };
    Value::Array(ids.into_iter().flat_map(both_forms).collect())
}

/// Number of digits of the id that `expr` returns; `None` for other expressions.
fn id_digits(expr: &FieldExpr) -> Option<usize> {
    let FieldExpr::Field(Field::Intrinsic(intrinsic)) = expr else { return None };
    match intrinsic {
        Intrinsic::TraceId | Intrinsic::LinkTraceId => Some(TRACE_ID_DIGITS),
        Intrinsic::SpanId | Intrinsic::ParentId | Intrinsic::LinkSpanId => Some(SPAN_ID_DIGITS),
        _ => None,
    }
}
