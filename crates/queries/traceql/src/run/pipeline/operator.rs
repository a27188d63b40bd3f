//! Operators between values.

use super::value::Value;
use std::cmp::Ordering;
use traceql_syntax::ast::{Arithmetic, Comparison, Match};

/// Evaluates `left op right`.
///
/// Comparisons with nil are false, also `!=`. So are comparisons between different types, except that integers, floats
/// and durations can be compared. An array matches if one element does; for `!=` all elements must match.
pub fn compare(op: Comparison, left: &Value<'_>, right: &Value<'_>) -> bool {
    match (left, right) {
        (Value::Nil, _) | (_, Value::Nil) => false,
        (Value::Array(values), right) => compare_array(op, values, |value| compare(op, value, right)),
        (left, Value::Array(values)) => compare_array(op, values, |value| compare(op, left, value)),
        (left, right) => compare_single(op, left, right),
    }
}

fn compare_array(op: Comparison, values: &[Value<'_>], matches: impl Fn(&Value<'_>) -> bool) -> bool {
    if op == Comparison::NotEqual { values.iter().all(matches) } else { values.iter().any(matches) }
}

fn compare_single(op: Comparison, left: &Value<'_>, right: &Value<'_>) -> bool {
    let order = match (left, right) {
        (Value::Text(left), Value::Text(right)) => Some(left.cmp(right)),
        (Value::Bool(left), Value::Bool(right)) => Some(left.cmp(right)),
        (Value::Status(left), Value::Status(right)) => Some(left.cmp(right)),
        (Value::Kind(left), Value::Kind(right)) => Some(left.cmp(right)),
        _ => match (left.as_i64(), right.as_i64(), left.as_f64(), right.as_f64()) {
            (Some(left), Some(right), ..) => Some(left.cmp(&right)),
            (_, _, Some(left), Some(right)) => left.partial_cmp(&right),
            _ => return false,
        },
    };
    match op {
        Comparison::Equal => order == Some(Ordering::Equal),
        Comparison::NotEqual => order != Some(Ordering::Equal),
        Comparison::Less => order == Some(Ordering::Less),
        Comparison::LessEqual => matches!(order, Some(Ordering::Less | Ordering::Equal)),
        Comparison::Greater => order == Some(Ordering::Greater),
        Comparison::GreaterEqual => matches!(order, Some(Ordering::Greater | Ordering::Equal)),
    }
}

/// Evaluates `value =~ regex` or `value !~ regex`. Both are false for values that are not strings. An array matches if
/// one element does; for `!~` all elements must match.
pub fn matches(regex_match: &Match, value: &Value<'_>) -> bool {
    match value {
        Value::Text(text) => regex_match.regex.is_match(text.as_bytes()) != regex_match.negated,
        Value::Array(values) if regex_match.negated => values.iter().all(|value| matches(regex_match, value)),
        Value::Array(values) => values.iter().any(|value| matches(regex_match, value)),
        _ => false,
    }
}

/// Evaluates `left op right` between numbers.
///
/// Nil for other values, and for a division of integers by zero. Integers that would overflow become floats. The result
/// of a duration and an integer, or of two durations, is a duration, except for `/`, `^` and the product of two
/// durations.
pub fn compute<'a>(op: Arithmetic, left: &Value<'_>, right: &Value<'_>) -> Value<'a> {
    let (Some(x), Some(y)) = (left.as_f64(), right.as_f64()) else { return Value::Nil };
    // The constructor for the result of integer arithmetic; `None` if the result is computed as a float.
    let integer_result: Option<fn(i64) -> Value<'a>> = match (left, right) {
        (Value::Int(_), Value::Int(_)) => Some(Value::Int),
        (Value::Duration(_), Value::Duration(_)) if op == Arithmetic::Mul => None,
        (Value::Duration(_), Value::Duration(_) | Value::Int(_)) | (Value::Int(_), Value::Duration(_)) => {
            let is_duration = !matches!(op, Arithmetic::Div | Arithmetic::Pow);
            is_duration.then_some(Value::Duration)
        }
        _ => None,
    };
    let float = || match op {
        Arithmetic::Add => x + y,
        Arithmetic::Sub => x - y,
        Arithmetic::Mul => x * y,
        Arithmetic::Div => x / y,
        Arithmetic::Mod => x % y,
        Arithmetic::Pow => x.powf(y),
    };
    match (integer_result, left.as_i64(), right.as_i64()) {
        (Some(_), _, Some(0)) if matches!(op, Arithmetic::Div | Arithmetic::Mod) => Value::Nil,
        (Some(result), Some(x), Some(y)) => {
            compute_integers(op, x, y).map_or_else(|| Value::Float(float()), result)
        }
        _ => Value::Float(float()),
    }
}

/// Evaluates `x op y`; `None` if the result does not fit into 64 bits or is not an integer.
fn compute_integers(op: Arithmetic, x: i64, y: i64) -> Option<i64> {
    match op {
        Arithmetic::Add => x.checked_add(y),
        Arithmetic::Sub => x.checked_sub(y),
        Arithmetic::Mul => x.checked_mul(y),
        Arithmetic::Div => x.checked_div(y),
        Arithmetic::Mod => Some(x.wrapping_rem(y)),
        Arithmetic::Pow => x.checked_pow(u32::try_from(y).ok()?),
    }
}

/// Evaluates `-value`. Nil for values that are not numbers.
pub fn negate<'a>(value: &Value<'_>) -> Value<'a> {
    match value {
        Value::Duration(ns) => ns.checked_neg().map_or(Value::Float(-(*ns as f64)), Value::Duration),
        Value::Int(value) => value.checked_neg().map_or(Value::Float(-(*value as f64)), Value::Int),
        Value::Float(value) => Value::Float(-value),
        _ => Value::Nil,
    }
}
