//! Semantic checks of a query whose syntax is valid. The error texts are Loki's.

use super::ast::{BinaryOp, Expr, MetricExpr, RangeAggregation, RangeOp, Stage, VectorAggregation, VectorOp};
use base::{Error, Result};
use model::Matcher;
use model::go_regex::GoRegex;
use query_shared::go;
use query_shared::syntax::{Position, parse_error};

fn refuse<T>(message: &str) -> Result<T> {
    Err(parse_error(Position::NOWHERE, message))
}

/// Rejects a selector that would match a stream with none of its labels. At least one matcher must reject the
/// empty value.
pub fn matchers(matchers: &[Matcher]) -> Result<()> {
    if matchers.iter().all(Matcher::matches_empty) { Err(selects_everything_error()) } else { Ok(()) }
}

fn selects_everything_error() -> Error {
    parse_error(
        Position::NOWHERE,
        "queries require at least one regexp or equality matcher that does not have an empty-compatible \
         value. For instance, app=~\".*\" does not meet this requirement, but app=~\".+\" will",
    )
}

/// Rejects log queries as operands, and numbers as operands of `and`, `or` and `unless`.
pub fn binary_operands(op: BinaryOp, left: Expr, right: Expr) -> Result<(MetricExpr, MetricExpr)> {
    let left = binary_operand(op, left, "left")?;
    let right = binary_operand(op, right, "right")?;
    if matches!(op, BinaryOp::And | BinaryOp::Or | BinaryOp::Unless) {
        for (operand, side) in [(&left, "left"), (&right, "right")] {
            if let MetricExpr::Literal(value) = operand {
                let value = go::format_float(*value, b'f', 6);
                let message = format!(
                    "unexpected literal for {side} leg of logical/set binary operation ({}): {value}",
                    op.text()
                );
                return refuse(&message);
            }
        }
    }
    Ok((left, right))
}

fn binary_operand(op: BinaryOp, operand: Expr, side: &str) -> Result<MetricExpr> {
    let kind = match operand {
        Expr::Metric(metric) => return Ok(metric),
        Expr::Log(log) if log.stages.is_empty() => "MatchersExpr",
        Expr::Log(_) | Expr::Table(_) => "PipelineExpr",
    };
    refuse(&format!("unexpected type for {side} leg of binary operation ({}): *syntax.{kind}", op.text()))
}

/// Parses the parameter of a range aggregation. Only `quantile_over_time` has one.
pub fn range_parameter(op: RangeOp, number: Option<&str>) -> Result<Option<f64>> {
    match (op, number) {
        (RangeOp::QuantileOverTime, Some(number)) => match go::parse_float(number) {
            Ok(value) => Ok(Some(value)),
            Err(reason) => refuse(&format!("invalid parameter for operation {}: {reason}", op.text())),
        },
        (RangeOp::QuantileOverTime, None) => {
            refuse(&format!("parameter required for operation {}", op.text()))
        }
        (_, Some(number)) => refuse(&format!("parameter {number} not supported for operation {}", op.text())),
        (_, None) => Ok(None),
    }
}

/// Error of a `count_distinct_over_time` with `unwrap`: its first argument already names the label.
pub fn unwrap_in_count_distinct() -> Error {
    let op = RangeOp::CountDistinctOverTime.text();
    parse_error(
        Position::NOWHERE,
        &format!("invalid aggregation {op} with unwrap: its first argument names the label"),
    )
}

/// Rejects repeated `distinct` or `sort by` stages, and any other stage after them, because they are evaluated on the whole result.
pub fn result_stages(stages: &[Stage]) -> Result<()> {
    let first = stages.iter().position(Stage::is_result_stage).unwrap_or(stages.len());
    let result_stages = &stages[first..];
    if let Some(late) = result_stages.iter().find(|stage| !stage.is_result_stage()) {
        return refuse(&format!("stage '{late}' after '{}', which must come last", result_stages[0]));
    }
    for (at, stage) in result_stages.iter().enumerate() {
        let is_same_kind = |other| std::mem::discriminant(stage) == std::mem::discriminant(other);
        if result_stages[..at].iter().any(is_same_kind) {
            return refuse("distinct and sort by may each be given once");
        }
    }
    Ok(())
}

/// Checks whether the function allows a grouping, and whether it needs or rejects `unwrap`.
pub fn range_aggregation(aggregation: &RangeAggregation) -> Result<()> {
    use RangeOp::{
        AbsentOverTime, AvgOverTime, BytesOverTime, BytesRate, CountDistinctOverTime, CountOverTime,
        FirstOverTime, LastOverTime, MaxOverTime, MinOverTime, QuantileOverTime, Rate, StddevOverTime,
        StdvarOverTime,
    };
    let op = aggregation.op;
    let allows_grouping = matches!(
        op,
        AvgOverTime
            | StddevOverTime
            | StdvarOverTime
            | QuantileOverTime
            | MaxOverTime
            | MinOverTime
            | FirstOverTime
            | LastOverTime
            | CountDistinctOverTime
    );
    if aggregation.grouping.is_some() && !allows_grouping {
        return refuse(&format!("grouping not allowed for {} aggregation", op.text()));
    }
    let refuses_unwrap = matches!(op, BytesOverTime | BytesRate | CountOverTime);
    let needs_unwrap = !refuses_unwrap && !matches!(op, Rate | AbsentOverTime);
    if aggregation.unwrap.is_some() && refuses_unwrap {
        return refuse(&format!("invalid aggregation {} with unwrap", op.text()));
    }
    if aggregation.unwrap.is_none() && needs_unwrap {
        return refuse(&format!("invalid aggregation {} without unwrap", op.text()));
    }
    if let Some(stage) = aggregation.log.stages.iter().find(|stage| stage.is_result_stage()) {
        return refuse(&format!(
            "stage '{stage}' is for queries of lines; count_distinct_over_time counts values"
        ));
    }
    matchers(&aggregation.log.matchers)
}

/// Parses the parameter of a vector aggregation: the number of series for `topk` and the like.
pub fn vector_parameter(op: VectorOp, number: Option<&str>) -> Result<Option<u64>> {
    let name = op.text();
    let Some(number) = number else {
        return if takes_parameter(op) {
            refuse(&format!("parameter required for operation {name}"))
        } else {
            Ok(None)
        };
    };
    if !takes_parameter(op) {
        return refuse(&format!("unsupported parameter for operation {name}({number},"));
    }
    match number.parse::<i64>() {
        Err(_) => refuse(&format!("invalid parameter {name}({number},")),
        Ok(..=0) => refuse(&format!("invalid parameter (must be greater than 0) {name}({number}")),
        Ok(k) => Ok(Some(k.unsigned_abs())),
    }
}

fn takes_parameter(op: VectorOp) -> bool {
    matches!(op, VectorOp::Topk | VectorOp::Bottomk | VectorOp::ApproxTopk)
}

/// Rejects a grouping for functions that allow none, and a number as the argument of a sum and the like.
pub fn vector_aggregation(aggregation: &VectorAggregation) -> Result<()> {
    match aggregation.op {
        VectorOp::ApproxTopk if aggregation.grouping.is_some() => {
            refuse("grouping not allowed for approx_topk aggregation")
        }
        VectorOp::Sort | VectorOp::SortDesc if aggregation.grouping.is_some() => {
            refuse("sort and sort_desc doesn't allow grouping by ")
        }
        VectorOp::Sum | VectorOp::Avg | VectorOp::Count | VectorOp::Max | VectorOp::Min
            if matches!(*aggregation.inner, MetricExpr::Literal(_)) =>
        {
            Err(selects_everything_error())
        }
        _ => Ok(()),
    }
}

/// Rejects an invalid expression in `label_replace`. Loki anchors it before parsing, so its messages show the
/// anchors.
pub fn label_replace_regex(regex: &str) -> Result<()> {
    match GoRegex::new(&format!("^(?:{regex})$")) {
        Ok(_) => Ok(()),
        Err(reason) => refuse(&format!("invalid regex in label_replace: {reason}")),
    }
}
