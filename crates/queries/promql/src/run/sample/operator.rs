//! Binary operators between two values.

use super::histogram::TrimRange;
use super::{Annotation, AnnotationSink, Value};
use promql_syntax::ast::BinaryOp;
use std::sync::Arc;

/// Evaluates `a op b` between floats; comparisons give 0 or 1. `None` for set operators.
pub fn float_operation(op: BinaryOp, a: f64, b: f64) -> Option<f64> {
    match compare(op, a, b) {
        Some(holds) => Some(f64::from(u8::from(holds))),
        None => arithmetic(op, a, b),
    }
}

fn arithmetic(op: BinaryOp, a: f64, b: f64) -> Option<f64> {
    Some(match op {
        BinaryOp::Add => a + b,
        BinaryOp::Sub => a - b,
        BinaryOp::Mul => a * b,
        BinaryOp::Div => a / b,
        BinaryOp::Mod => a % b,
        BinaryOp::Pow => a.powf(b),
        BinaryOp::Atan2 => a.atan2(b),
        _ => return None,
    })
}

fn compare(op: BinaryOp, a: f64, b: f64) -> Option<bool> {
    Some(match op {
        BinaryOp::Equal => a == b,
        BinaryOp::NotEqual => a != b,
        BinaryOp::Greater => a > b,
        BinaryOp::GreaterEqual => a >= b,
        BinaryOp::Less => a < b,
        BinaryOp::LessEqual => a <= b,
        _ => return None,
    })
}

/// Binary operator with its `bool` modifier.
#[derive(Clone, Copy, Debug)]
pub struct Operator {
    pub op: BinaryOp,
    /// Whether comparisons return 0 or 1. Otherwise they are filters.
    pub return_bool: bool,
}

impl Operator {
    /// Evaluates `a op b`. A filter returns `filtered` if the comparison holds, and `None` if not. Operands that the
    /// operator does not support give `None` and an annotation.
    pub fn apply(
        self,
        a: &Value,
        b: &Value,
        filtered: &Value,
        annotate: AnnotationSink<'_>,
    ) -> Option<Value> {
        let compared = |holds: bool| match (self.return_bool, holds) {
            (true, _) => Some(Value::Float(f64::from(u8::from(holds)))),
            (false, true) => Some(filtered.clone()),
            (false, false) => None,
        };
        let incompatible = |annotate: AnnotationSink<'_>| {
            let left = a.histogram().is_some();
            let right = b.histogram().is_some();
            annotate(Annotation::IncompatibleKinds { left, right });
            None
        };
        match (a, b) {
            (Value::Float(x), Value::Float(y)) => match compare(self.op, *x, *y) {
                Some(holds) => compared(holds),
                None => match arithmetic(self.op, *x, *y) {
                    Some(number) => Some(Value::Float(number)),
                    None => incompatible(annotate),
                },
            },
            (Value::Float(factor), Value::Histogram(h)) | (Value::Histogram(h), Value::Float(factor))
                if self.op == BinaryOp::Mul =>
            {
                Some(h.multiply(*factor).into())
            }
            (Value::Histogram(h), Value::Float(divisor)) if self.op == BinaryOp::Div => {
                Some(h.divide(*divisor).into())
            }
            (Value::Histogram(h), Value::Float(limit)) if self.op == BinaryOp::TrimUpper => {
                Some(h.trim(TrimRange::Below(*limit)).into())
            }
            (Value::Histogram(h), Value::Float(limit)) if self.op == BinaryOp::TrimLower => {
                Some(h.trim(TrimRange::Above(*limit)).into())
            }
            (Value::Histogram(x), Value::Histogram(y)) => {
                let combined = match self.op {
                    BinaryOp::Add => x.add(y, annotate),
                    BinaryOp::Sub => x.subtract(y, annotate),
                    BinaryOp::Equal => return compared(x.equals(y)),
                    BinaryOp::NotEqual => return compared(!x.equals(y)),
                    _ => return incompatible(annotate),
                };
                match combined {
                    Ok(histogram) => Some(Value::Histogram(Arc::new(histogram.without_empty_buckets()))),
                    Err(_) => {
                        annotate(Annotation::MixedSchemas);
                        None
                    }
                }
            }
            _ => incompatible(annotate),
        }
    }
}

#[cfg(test)]
mod tests;
