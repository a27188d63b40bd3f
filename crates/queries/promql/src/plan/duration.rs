//! Durations of ranges, steps and offsets. They may be expressions of the step and the range of the query.

use crate::query::MetricQuery;
use base::{Error, Result};
use promql_syntax::ast::{Duration, DurationExpr, DurationOp};

/// Evaluates `duration` to nanoseconds.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a division by zero, and for a result that is not finite or out of bounds.
pub fn duration_ns(duration: &Duration, query: &MetricQuery) -> Result<i64> {
    match duration {
        Duration::Fixed(ms) => Ok(ms.saturating_mul(1_000_000)),
        Duration::Computed(expr) => {
            let seconds = seconds(expr, query)?;
            if !seconds.is_finite() || seconds.abs() > 9e9 {
                return Err(invalid(query, expr, "duration out of range"));
            }
            Ok((seconds * 1000.0).round() as i64 * 1_000_000)
        }
    }
}

/// Evaluates the duration of a range or step to nanoseconds, which must be positive.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] as for [`duration_ns`], and for zero and negative durations.
pub fn positive_duration_ns(duration: &Duration, query: &MetricQuery) -> Result<i64> {
    let ns = duration_ns(duration, query)?;
    match duration {
        Duration::Computed(expr) if ns <= 0 => Err(invalid(query, expr, "duration must be greater than 0")),
        Duration::Fixed(_) if ns <= 0 => Err(Error::invalid("duration must be greater than 0")),
        _ => Ok(ns),
    }
}

fn invalid(query: &MetricQuery, expr: &DurationExpr, what: &str) -> Error {
    Error::invalid(format!("{}: parse error: {what}", expr.span().position(&query.text)))
}

fn seconds(expr: &DurationExpr, query: &MetricQuery) -> Result<f64> {
    Ok(match expr {
        DurationExpr::Number(number) => number.value,
        DurationExpr::Step(_) if query.instant => 0.0,
        DurationExpr::Step(_) => query.steps.step_ns as f64 / 1e9,
        DurationExpr::Range(_) => query.steps.end_ns.saturating_sub(query.steps.start_ns) as f64 / 1e9,
        DurationExpr::Negative(inner, _) => -seconds(inner, query)?,
        DurationExpr::Paren(inner, _) => seconds(inner, query)?,
        DurationExpr::Choice(choice) => {
            let left = seconds(&choice.left, query)?;
            let right = seconds(&choice.right, query)?;
            if choice.largest { left.max(right) } else { left.min(right) }
        }
        DurationExpr::Binary(binary) => {
            let left = seconds(&binary.left, query)?;
            let right = seconds(&binary.right, query)?;
            match binary.op {
                DurationOp::Add => left + right,
                DurationOp::Sub => left - right,
                DurationOp::Mul => left * right,
                DurationOp::Div if right == 0.0 => return Err(invalid(query, expr, "division by zero")),
                DurationOp::Mod if right == 0.0 => return Err(invalid(query, expr, "modulo by zero")),
                DurationOp::Div => left / right,
                DurationOp::Mod => left % right,
                DurationOp::Pow => left.powf(right),
            }
        }
    })
}
