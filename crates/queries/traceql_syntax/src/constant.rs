//! Computes constants that are written as expressions, such as `1024 * 1024`.

use super::ast::{Arithmetic, Literal, ScalarBinary, ScalarExpr};
use super::parser::negated;

/// Value of `expr`. `None` if it has an aggregate, computes with durations, or has no finite value.
pub fn value(expr: &ScalarExpr) -> Option<Literal> {
    match expr {
        ScalarExpr::Literal(literal) => Some(literal.clone()),
        ScalarExpr::Aggregate(_) => None,
        ScalarExpr::Negate(inner) => negated(&value(inner)?),
        ScalarExpr::Binary(binary) => {
            let ScalarBinary { op, left, right } = &**binary;
            compute(*op, &value(left)?, &value(right)?)
        }
    }
}

/// Computes with the rules for values of spans: a division of integers truncates, and integers that would overflow
/// become floats.
fn compute(op: Arithmetic, left: &Literal, right: &Literal) -> Option<Literal> {
    if let (Literal::Int(x), Literal::Int(y)) = (left, right) {
        let result = match op {
            Arithmetic::Add => x.checked_add(*y),
            Arithmetic::Sub => x.checked_sub(*y),
            Arithmetic::Mul => x.checked_mul(*y),
            Arithmetic::Div | Arithmetic::Mod if *y == 0 => return None,
            Arithmetic::Div => x.checked_div(*y),
            Arithmetic::Mod => Some(x.wrapping_rem(*y)),
            Arithmetic::Pow => u32::try_from(*y).ok().and_then(|y| x.checked_pow(y)),
        };
        if let Some(result) = result {
            return Some(Literal::Int(result));
        }
    }
    let x = float(left)?;
    let y = float(right)?;
    let result = match op {
        Arithmetic::Add => x + y,
        Arithmetic::Sub => x - y,
        Arithmetic::Mul => x * y,
        Arithmetic::Div => x / y,
        Arithmetic::Mod => x % y,
        Arithmetic::Pow => x.powf(y),
    };
    result.is_finite().then_some(Literal::Float(result))
}

fn float(literal: &Literal) -> Option<f64> {
    match literal {
        Literal::Int(number) => Some(*number as f64),
        Literal::Float(number) => Some(*number),
        _ => None,
    }
}
