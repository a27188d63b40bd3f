//! The comparisons and set operators at the top of an expression, in one form for all three languages. The parsers limit the depth of
//! queries, which bounds the recursion.

use super::quantity::{Quantity, Unit};
use api_common::outline::Outline;
use query::join::Language;
use query::logql::parse::ast as logs;
use query::promql::parse::ast as metrics;
use query::traceql::parse::ast as spans;
use rules::expression::{Expression, Syntax};
use std::ops::Range;

pub const COMPARISONS: [&str; 6] = [">", ">=", "<", "<=", "==", "!="];
const SET_OPERATORS: [&str; 3] = ["and", "unless", "or"];

pub struct Node {
    /// Byte range of the node in the expression's text, including its parentheses.
    pub place: Range<usize>,
    pub quantity: Quantity,
    /// `None` unless the node is a comparison or a set operation.
    pub operation: Option<Box<Operation>>,
}

pub struct Operation {
    pub operator: &'static str,
    pub is_bool: bool,
    pub left: Node,
    pub right: Node,
}

impl Node {
    pub fn of(Expression { text, syntax }: &Expression) -> Self {
        match syntax {
            Syntax::PromQl(expr) => promql_node(expr),
            Syntax::LogQl => logql_root(text),
            Syntax::TraceQl(expr) => traceql_root(expr, text),
        }
    }

    fn leaf(place: Range<usize>, quantity: Quantity) -> Self {
        Self { place, quantity, operation: None }
    }

    fn binary(place: Range<usize>, operation: Operation) -> Self {
        let Operation { operator, is_bool, left, right } = &operation;
        let mut quantity = left.quantity.combined(operator, right.quantity);
        if *is_bool {
            quantity = Quantity { is_filtered: false, ..quantity.through("bool") };
        }
        let is_kept = COMPARISONS.contains(operator) || SET_OPERATORS.contains(operator);
        Self { place, quantity, operation: is_kept.then(|| Box::new(operation)) }
    }

    /// The operation of this node, if it has one of these operators.
    pub fn operation(&self, operators: &[&str]) -> Option<&Operation> {
        self.operation.as_deref().filter(|operation| operators.contains(&operation.operator))
    }
}

/// Whether `grouping` can give several series. The label `le` does not count, because `histogram_quantile`
/// removes it.
fn has_groups(grouping: &metrics::Grouping) -> bool {
    grouping.without || grouping.labels.iter().any(|label| label != "le")
}

fn aggregated(inner: Quantity, name: &str, grouping: Option<&metrics::Grouping>) -> Quantity {
    let merges =
        ["sum", "avg", "min", "max", "count", "group", "stddev", "stdvar", "quantile"].contains(&name);
    Quantity { is_grouped: !merges || grouping.is_some_and(has_groups), ..inner.through(name) }
}

fn promql_node(expr: &metrics::Expr) -> Node {
    let span = expr.span();
    let place = span.start as usize..span.end as usize;
    match expr {
        metrics::Expr::Paren(paren) => Node { place, ..promql_node(&paren.expr) },
        metrics::Expr::Binary(binary) => {
            let left = promql_node(&binary.left);
            let right = promql_node(&binary.right);
            Node::binary(
                place,
                Operation { operator: binary.op.text(), is_bool: binary.return_bool, left, right },
            )
        }
        _ => Node::leaf(place, promql_quantity(expr)),
    }
}

fn promql_quantity(expr: &metrics::Expr) -> Quantity {
    use metrics::Expr;
    let of_selector = |selector: &metrics::Selector| {
        let name = selector.matchers.iter().find(|matcher| matcher.name == metrics::METRIC_NAME);
        Quantity::of_metric(name.map_or("", |matcher| &matcher.value))
    };
    match expr {
        Expr::Number(number) => Quantity::of_number(number.value),
        Expr::String(_) => Quantity::default(),
        Expr::Selector(selector) => of_selector(selector),
        Expr::Range(range) => Quantity { has_window: true, ..of_selector(&range.selector) },
        Expr::Subquery(subquery) => Quantity { has_window: true, ..promql_quantity(&subquery.expr) },
        Expr::Aggregation(one) => {
            aggregated(promql_quantity(&one.inner), one.op.text(), one.grouping.as_ref())
        }
        Expr::Unary(unary) => {
            let inner = promql_quantity(&unary.expr);
            Quantity {
                constant: inner.constant.map(|value| if unary.negative { -value } else { value }),
                ..inner
            }
        }
        Expr::Binary(_) | Expr::Paren(_) => promql_node(expr).quantity,
        Expr::Call(call) => match (call.function.joined_language(), call.args.first()) {
            (Some(Language::LogQl), Some(Expr::String(text))) => logql_root(&text.value).quantity,
            (Some(_), Some(Expr::String(text))) => match query::traceql::parse(&text.value) {
                Ok(spans::Query { expr: spans::Expr::Metrics(expr), .. }) => traceql_quantity(&expr),
                _ => Quantity::of_rows(Unit::Unknown, true),
            },
            _ => {
                let series = call.args.iter().map(promql_quantity).find(|one| one.constant.is_none());
                series.unwrap_or_default().through(call.function.signature().name)
            }
        },
    }
}

fn logql_root(text: &str) -> Node {
    let outline = Outline::of(text, Language::LogQl);
    match query::logql::parse(text) {
        Ok(logs::Expr::Metric(expr)) => logql_node(&expr, &outline, outline.whole()),
        _ => Node::leaf(outline.whole(), Quantity::of_rows(Unit::Unknown, true)),
    }
}

fn logql_node(expr: &logs::MetricExpr, outline: &Outline, place: Range<usize>) -> Node {
    if let logs::MetricExpr::Binary(binary) = expr
        && let Some([left, right]) = outline.split(&place, binary.op.text())
    {
        let left = logql_node(&binary.left, outline, left);
        let right = logql_node(&binary.right, outline, outline.without_bool(right));
        return Node::binary(
            place,
            Operation { operator: binary.op.text(), is_bool: binary.return_bool, left, right },
        );
    }
    Node::leaf(place, logql_quantity(expr))
}

fn logql_quantity(expr: &logs::MetricExpr) -> Quantity {
    use logs::MetricExpr;
    match expr {
        MetricExpr::Literal(value) => Quantity::of_number(*value),
        MetricExpr::VectorFn(_) => Quantity::default(),
        MetricExpr::LabelReplace(replace) => logql_quantity(&replace.inner),
        MetricExpr::Subquery(subquery) => logql_quantity(&subquery.inner).through(subquery.op.text()),
        MetricExpr::Vector(one) => {
            aggregated(logql_quantity(&one.inner), one.op.text(), one.grouping.as_ref())
        }
        MetricExpr::Binary(one) => {
            logql_quantity(&one.left).combined(one.op.text(), logql_quantity(&one.right))
        }
        MetricExpr::Range(range) => {
            let rows =
                Quantity::of_rows(unit_of_lines(range), range.grouping.as_ref().is_none_or(has_groups));
            if range.op == logs::RangeOp::CountOverTime { rows } else { rows.through(range.op.text()) }
        }
    }
}

fn unit_of_lines(range: &logs::RangeAggregation) -> Unit {
    use logs::{Conversion, RangeOp};
    match range.unwrap.as_ref().map(|unwrap| (unwrap.conversion, &unwrap.label)) {
        Some((Conversion::Duration | Conversion::DurationSeconds, _)) => Unit::Seconds,
        Some((Conversion::Bytes, _)) => Unit::Bytes,
        Some((_, label)) => Unit::of_name(label),
        None if matches!(range.op, RangeOp::BytesRate | RangeOp::BytesOverTime) => Unit::Bytes,
        None => Unit::Lines,
    }
}

fn traceql_root(expr: &spans::MetricsExpr, text: &str) -> Node {
    let outline = Outline::of(text, Language::TraceQl);
    // Hints follow the comparison.
    let place = outline.split(&outline.whole(), "with").map_or(outline.whole(), |[query, _]| query);
    if let spans::MetricsExpr::SecondStages(inner, stages) = expr
        && let Some(spans::SecondStage::Filter(comparison, literal)) = stages.last()
        && let Some([left, right]) = outline.split(&place, comparison.text())
    {
        let operator = if comparison.text() == "=" { "==" } else { comparison.text() };
        let left = Node::leaf(left, traceql_quantity(inner));
        let right = Node::leaf(right, traceql_number(literal));
        return Node::binary(place, Operation { operator, is_bool: false, left, right });
    }
    Node::leaf(place, traceql_quantity(expr))
}

fn traceql_number(literal: &spans::Literal) -> Quantity {
    match *literal {
        spans::Literal::Int(value) => Quantity::of_number(value as f64),
        spans::Literal::Float(value) => Quantity::of_number(value),
        spans::Literal::Duration(ns) => Quantity::of_number(ns as f64 / 1e9),
        _ => Quantity::default(),
    }
}

fn traceql_quantity(expr: &spans::MetricsExpr) -> Quantity {
    use spans::{MetricsExpr, RangeFunction};
    let unit_of = |field: &spans::Field| match field.to_string().as_str() {
        "duration" | "span:duration" | "traceDuration" | "trace:duration" => Unit::Seconds,
        name => Unit::of_name(name),
    };
    match expr {
        MetricsExpr::Number(literal) => traceql_number(literal),
        MetricsExpr::Binary(one) => {
            traceql_quantity(&one.left).combined(one.op.text(), traceql_quantity(&one.right))
        }
        MetricsExpr::SecondStages(inner, stages) => {
            let is_filtered = stages.iter().any(|stage| matches!(stage, spans::SecondStage::Filter(..)));
            Quantity { is_filtered, is_count: false, ..traceql_quantity(inner) }
        }
        MetricsExpr::Aggregate(aggregate) => {
            let spans::FirstStage::Range { function, by } = &aggregate.stage else {
                return Quantity::default();
            };
            match function {
                RangeFunction::Rate => Quantity::of_rows(Unit::Spans, !by.is_empty()).through("rate"),
                RangeFunction::Count => Quantity::of_rows(Unit::Spans, !by.is_empty()),
                RangeFunction::Histogram(_) => Quantity::of_rows(Unit::Spans, true),
                RangeFunction::Over(_, field) | RangeFunction::Quantile(field, _) => {
                    Quantity::of_rows(unit_of(field), !by.is_empty())
                }
            }
        }
    }
}
