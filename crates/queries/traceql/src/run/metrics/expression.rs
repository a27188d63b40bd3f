//! Evaluates the expression around the aggregates of a metrics query: arithmetic, comparisons, `topk` and `bottomk`.
//! Each step is evaluated on its own.

use base::{Error, Result};
use hashbrown::HashSet;
use model::{Labels, LabelsBuilder};
use query_shared::eval::aggregate::aggregate_points;
use query_shared::eval::binary::{Operand, binary};
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use query_shared::operators::{BinaryOp, VectorOp};
use traceql_syntax::ast::{Arithmetic, Comparison, Literal, MetricsExpr, SecondStage};

/// Evaluates `expr` over `step_count` steps. `aggregates` are the series of its aggregates from left to right.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if there are fewer `aggregates` than in `expr`.
pub(super) fn evaluate(
    expr: &MetricsExpr,
    aggregates: Vec<Vec<StepSeries>>,
    step_count: u32,
) -> Result<Vec<StepSeries>> {
    let series = match operand(expr, &mut aggregates.into_iter())? {
        Operand::Vector(series) => series,
        Operand::Scalar(number) => vec![StepSeries::constant(number, step_count)],
    };
    // NaN results, such as 0/0, are dropped.
    Ok(series.into_iter().map(|one| one.map_values(|value| (!value.is_nan()).then_some(value))).collect())
}

fn operand(expr: &MetricsExpr, aggregates: &mut std::vec::IntoIter<Vec<StepSeries>>) -> Result<Operand> {
    match expr {
        MetricsExpr::Aggregate(_) => {
            let series = aggregates.next().ok_or_else(|| Error::bug("an aggregate has no series"))?;
            Ok(Operand::Vector(series))
        }
        MetricsExpr::Number(number) => Ok(Operand::Scalar(value(number))),
        MetricsExpr::Binary(sides) => {
            let mut left = without_name(operand(&sides.left, aggregates)?);
            let mut right = without_name(operand(&sides.right, aggregates)?);
            if let (Operand::Vector(left), Operand::Vector(right)) = (&mut left, &mut right) {
                if right.iter().any(is_total) { repeat_total(right, left) } else { repeat_total(left, right) }
            }
            binary(arithmetic(sides.op), false, None, left, right)
        }
        MetricsExpr::SecondStages(inner, stages) => {
            let inner = operand(inner, aggregates)?;
            stages.iter().try_fold(inner, second_stage)
        }
    }
}

/// Removes the name of series, such as `rate`. The result of an operator is not a rate, and the operands of a
/// ratio must match although their names differ.
fn without_name(operand: Operand) -> Operand {
    let Operand::Vector(mut series) = operand else { return operand };
    for one in &mut series {
        one.labels = LabelsBuilder::from(one.labels.as_ref()).remove(METRIC_NAME).build();
    }
    Operand::Vector(series)
}

/// Whether a series has no labels: it is the total of all groups.
fn is_total(series: &StepSeries) -> bool {
    series.labels.is_empty()
}

/// If `series` contains a total (a series without labels), adds a copy of it for each label set that only
/// `others` has. The operator then combines each of these groups with the total.
fn repeat_total(series: &mut Vec<StepSeries>, others: &[StepSeries]) {
    let Some(total) = series.iter().find(|one| is_total(one)).cloned() else { return };
    let known: HashSet<Labels> = series.iter().map(|one| one.labels.clone()).collect();
    let missing = others.iter().filter(|other| !known.contains(&other.labels));
    series.extend(missing.map(|other| StepSeries { labels: other.labels.clone(), ..total.clone() }));
}

fn second_stage(operand: Operand, stage: &SecondStage) -> Result<Operand> {
    let (op, k) = match stage {
        SecondStage::Filter(op, number) => {
            return binary(comparison(*op), false, None, operand, Operand::Scalar(value(number)));
        }
        SecondStage::TopK(k) => (VectorOp::Topk, *k),
        SecondStage::BottomK(k) => (VectorOp::Bottomk, *k),
    };
    let k = usize::try_from(k).unwrap_or(0);
    Ok(match operand {
        Operand::Vector(series) => Operand::Vector(aggregate_points(op, k, None, series)),
        number @ Operand::Scalar(_) => number,
    })
}

/// Value of a number literal; durations are in seconds.
fn value(literal: &Literal) -> f64 {
    match literal {
        Literal::Int(number) => *number as f64,
        Literal::Float(number) => *number,
        Literal::Duration(ns) => *ns as f64 / 1e9,
        // The parser accepts only numbers here.
        _ => f64::NAN,
    }
}

fn arithmetic(op: Arithmetic) -> BinaryOp {
    match op {
        Arithmetic::Add => BinaryOp::Add,
        Arithmetic::Sub => BinaryOp::Sub,
        Arithmetic::Mul => BinaryOp::Mul,
        Arithmetic::Div => BinaryOp::Div,
        Arithmetic::Mod => BinaryOp::Mod,
        Arithmetic::Pow => BinaryOp::Pow,
    }
}

fn comparison(op: Comparison) -> BinaryOp {
    match op {
        Comparison::Equal => BinaryOp::Equal,
        Comparison::NotEqual => BinaryOp::NotEqual,
        Comparison::Less => BinaryOp::Less,
        Comparison::LessEqual => BinaryOp::LessEqual,
        Comparison::Greater => BinaryOp::Greater,
        Comparison::GreaterEqual => BinaryOp::GreaterEqual,
    }
}
