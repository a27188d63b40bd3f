//! Expressions outside of braces: pipelines, aggregates and series.

use super::{Parser, negated};
use crate::ast::{
    Aggregate, AggregateOp, Arithmetic, Expr, FieldExpr, Literal, MetricsBinary, MetricsExpr, Pipeline,
    ScalarBinary, ScalarExpr, ScalarFilter, SecondStage, SpansetBinary, SpansetExpr, Stage,
};
use crate::constant;
use crate::precedence;
use crate::precedence::{COMPARISON, NEGATION};
use crate::token::{Token, Word};
use base::{Error, Result};
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::pratt;
use query_shared::syntax::pratt::{Binding, Operators};
use query_shared::syntax::{Position, parse_error, tree_depth};

/// Expression outside of braces.
pub enum AnyExpr {
    Spans(Pipeline),
    Scalar(ScalarExpr),
    Metrics(MetricsExpr),
}

/// Expression with the depth of its tree.
pub struct ParsedExpr {
    pub expr: AnyExpr,
    /// Depth of the tree of operators, including those inside of braces.
    pub depth: usize,
}

impl ParsedExpr {
    pub fn stage(stage: Stage, depth: usize) -> Self {
        Self { expr: AnyExpr::Spans(Pipeline { stages: vec![stage] }), depth }
    }
}

impl AnyExpr {
    /// Description in error texts.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Spans(_) => "spans",
            Self::Scalar(ScalarExpr::Literal(_)) => "a number",
            Self::Scalar(_) => "a number about spans",
            Self::Metrics(_) => "series",
        }
    }
}

/// Grammar of expressions outside of braces for the precedence parser.
struct PipelineExpressions<'p, 't> {
    parser: &'p mut Parser<'t>,
    /// Whether the last operand is a comparison such as `count() > 2` without parentheses. Such a comparison
    /// is a pipeline stage, and `apply` rejects it as the operand of a spanset operator.
    is_bare_comparison: bool,
}

impl Operators for PipelineExpressions<'_, '_> {
    type Operand = ParsedExpr;
    type Operator = Word;

    fn operand(&mut self) -> Result<ParsedExpr> {
        let parser = &mut *self.parser;
        parser.nesting.enter()?;
        let mark = parser.tree.mark();
        let expression = match parser.peek()? {
            Token::Word(Word::OpenBrace) => {
                let filter = parser.filter()?;
                parser.tree.wrap(mark, Kind::Selector);
                ParsedExpr::stage(Stage::Spansets(SpansetExpr::Filter(filter.expr)), filter.depth)
            }
            Token::Word(Word::OpenParen) => {
                parser.next()?;
                let inner = parser.expression()?;
                parser.expect(Word::CloseParen)?;
                parser.tree.wrap(mark, Kind::Parentheses);
                inner
            }
            Token::Word(Word::Sub) => self.negate()?,
            Token::Word(Word::Count | Word::Avg | Word::Max | Word::Min | Word::Sum) => parser.aggregate()?,
            Token::Literal(Literal::Int(_) | Literal::Float(_) | Literal::Duration(_)) => {
                let literal = parser.expect_number()?;
                ParsedExpr { expr: AnyExpr::Scalar(ScalarExpr::Literal(literal)), depth: 0 }
            }
            _ => return Err(parser.unexpected(&[])),
        };
        self.parser.nesting.leave();
        self.is_bare_comparison = false;
        Ok(expression)
    }

    fn next_operator(&mut self) -> Result<Option<(Word, Binding)>> {
        let Some(word) = self.parser.word()? else { return Ok(None) };
        let binding = match (word.spanset_op(), word.arithmetic()) {
            (Some(op), _) => precedence::spanset(op),
            (None, Some(op)) => precedence::arithmetic(op),
            // `=`, `!=`, `<=` and `>=` are not structural operators.
            (None, None) if word.comparison().is_some() => COMPARISON,
            (None, None) => return Ok(None),
        };
        Ok(Some((word, binding)))
    }

    fn apply(&mut self, word: Word, left: ParsedExpr, min_power: u8) -> Result<ParsedExpr> {
        let position = self.parser.position()?;
        let is_left_bare = self.is_bare_comparison;
        self.parser.next()?;
        self.parser.nesting.enter()?;
        let right = pratt::parse(self, min_power)?;
        self.parser.nesting.leave();
        let are_spans = matches!((&left.expr, &right.expr), (AnyExpr::Spans(_), AnyExpr::Spans(_)));
        if are_spans && (is_left_bare || self.is_bare_comparison) {
            let message = format!(
                "{} cannot join a comparison: pass spans on to it, as in {{}} | count() > 2",
                word.text()
            );
            return Err(parse_error(position, &message));
        }
        let depth = tree_depth(left.depth, right.depth)?;
        self.is_bare_comparison =
            matches!((&left.expr, &right.expr), (AnyExpr::Scalar(_), AnyExpr::Scalar(_)))
                && word.comparison().is_some();
        let expr =
            combine(word, left.expr, right.expr).map_err(|error| parse_error(position, error.message()))?;
        Ok(ParsedExpr { expr, depth })
    }
}

impl PipelineExpressions<'_, '_> {
    fn negate(&mut self) -> Result<ParsedExpr> {
        let position = self.parser.position()?;
        self.parser.next()?;
        let inner = pratt::parse(self, NEGATION.right)?;
        let depth = tree_depth(inner.depth, 0)?;
        match inner.expr {
            AnyExpr::Scalar(ScalarExpr::Literal(literal)) if negated(&literal).is_some() => {
                let literal = negated(&literal).unwrap_or(literal);
                Ok(ParsedExpr { expr: AnyExpr::Scalar(ScalarExpr::Literal(literal)), depth: 0 })
            }
            AnyExpr::Scalar(inner) => {
                Ok(ParsedExpr { expr: AnyExpr::Scalar(ScalarExpr::Negate(Box::new(inner))), depth })
            }
            other => Err(parse_error(position, &format!("- takes a number, not {}", other.name()))),
        }
    }
}

/// Combines two expressions with an operator. Fails if the operator does not accept these kinds of expressions.
fn combine(word: Word, left: AnyExpr, right: AnyExpr) -> Result<AnyExpr> {
    let names = (left.name(), right.name());
    let combined = match (left, right) {
        (AnyExpr::Spans(left), AnyExpr::Spans(right)) => word.spanset_op().map(|op| {
            let binary = SpansetBinary { op, left: operand(left), right: operand(right) };
            let expr = SpansetExpr::Binary(Box::new(binary));
            Ok(AnyExpr::Spans(Pipeline { stages: vec![Stage::Spansets(expr)] }))
        }),
        (AnyExpr::Scalar(left), AnyExpr::Scalar(right)) => combine_scalars(word, left, right),
        (AnyExpr::Metrics(inner), AnyExpr::Scalar(scalar))
            if let Some(op) = word.comparison()
                && let Some(value) = constant::value(&scalar) =>
        {
            Some(Ok(AnyExpr::Metrics(add_second_stage(inner, SecondStage::Filter(op, value)))))
        }
        (
            left @ (AnyExpr::Metrics(_) | AnyExpr::Scalar(_)),
            right @ (AnyExpr::Metrics(_) | AnyExpr::Scalar(_)),
        ) => word.arithmetic().map(|op| combine_metrics(op, left, right)),
        _ => None,
    };
    combined.unwrap_or_else(|| {
        Err(Error::invalid(format!("{} cannot join {} and {}", word.text(), names.0, names.1)))
    })
}

/// Converts a pipeline to the operand of an operator between spansets.
fn operand(pipeline: Pipeline) -> SpansetExpr {
    match <[Stage; 1]>::try_from(pipeline.stages) {
        Ok([Stage::Spansets(expr)]) => expr,
        Ok([stage]) => SpansetExpr::Pipeline(Pipeline { stages: vec![stage] }),
        Err(stages) => SpansetExpr::Pipeline(Pipeline { stages }),
    }
}

fn combine_scalars(word: Word, left: ScalarExpr, right: ScalarExpr) -> Option<Result<AnyExpr>> {
    if let Some(op) = word.arithmetic() {
        return Some(Ok(AnyExpr::Scalar(ScalarExpr::Binary(Box::new(ScalarBinary { op, left, right })))));
    }
    let op = word.comparison()?;
    let filter = ScalarFilter { op, left, right };
    Some(if has_aggregate(&filter.left) || has_aggregate(&filter.right) {
        Ok(AnyExpr::Spans(Pipeline { stages: vec![Stage::Scalar(filter)] }))
    } else {
        Err(Error::invalid(format!(
            "{filter} says nothing about spans: one side needs count(), avg(…) or the like"
        )))
    })
}

/// Whether `expr` contains an aggregate.
fn has_aggregate(expr: &ScalarExpr) -> bool {
    match expr {
        ScalarExpr::Literal(_) => false,
        ScalarExpr::Aggregate(_) => true,
        ScalarExpr::Negate(inner) => has_aggregate(inner),
        ScalarExpr::Binary(binary) => has_aggregate(&binary.left) || has_aggregate(&binary.right),
    }
}

fn combine_metrics(op: Arithmetic, left: AnyExpr, right: AnyExpr) -> Result<AnyExpr> {
    if matches!(op, Arithmetic::Mod | Arithmetic::Pow) {
        return Err(Error::invalid(format!("{} cannot join series: only + - * / can", op.text())));
    }
    let left = metrics_operand(op, left)?;
    let right = metrics_operand(op, right)?;
    Ok(AnyExpr::Metrics(MetricsExpr::Binary(Box::new(MetricsBinary { op, left, right }))))
}

/// Converts an expression to the operand of an operator between series.
fn metrics_operand(op: Arithmetic, value: AnyExpr) -> Result<MetricsExpr> {
    let op = op.text();
    match value {
        AnyExpr::Metrics(metrics) if metrics.is_compare() => {
            Err(Error::invalid(format!("{op} cannot join what compare() gives")))
        }
        AnyExpr::Metrics(metrics) => Ok(metrics),
        AnyExpr::Scalar(scalar) if !has_aggregate(&scalar) => match constant::value(&scalar) {
            Some(number @ (Literal::Int(_) | Literal::Float(_))) => Ok(MetricsExpr::Number(number)),
            Some(duration) => Err(Error::invalid(format!(
                "{op} cannot join series and a duration: write {duration} as a number"
            ))),
            None => Err(Error::invalid(format!(
                "{op} cannot join series and {scalar}: its value is not a finite number"
            ))),
        },
        other => Err(Error::invalid(format!("{op} cannot join series and {}", other.name()))),
    }
}

/// Adds a second stage to `metrics`.
pub fn add_second_stage(metrics: MetricsExpr, stage: SecondStage) -> MetricsExpr {
    match metrics {
        MetricsExpr::SecondStages(inner, mut stages) => {
            stages.push(stage);
            MetricsExpr::SecondStages(inner, stages)
        }
        inner => MetricsExpr::SecondStages(Box::new(inner), vec![stage]),
    }
}

impl Parser<'_> {
    /// Reads a query up to its hints.
    pub fn query_expr(&mut self) -> Result<Expr> {
        if self.word()? == Some(Word::Coalesce) {
            let message =
                "coalesce() joins groups of spans: pass some on to it, as in {} | by(name) | coalesce()";
            return Err(parse_error(self.position()?, message));
        }
        match self.expression()?.expr {
            AnyExpr::Spans(pipeline) => Ok(Expr::Spans(pipeline)),
            AnyExpr::Metrics(MetricsExpr::SecondStages(inner, _)) if inner.is_compare() => {
                let message = "compare() gives the most frequent values: no stage can follow it";
                Err(parse_error(Position::NOWHERE, message))
            }
            AnyExpr::Metrics(metrics) => Ok(Expr::Metrics(metrics)),
            scalar => {
                let message = format!("a query gives spans or series, not {}", scalar.name());
                Err(parse_error(Position::NOWHERE, &message))
            }
        }
    }

    /// Reads a pipeline up to its end or its closing parenthesis.
    fn expression(&mut self) -> Result<ParsedExpr> {
        let mut expression = self.stage()?;
        while self.word()? == Some(Word::Pipe) {
            let mark = self.tree.mark();
            self.next()?;
            let position = self.position()?;
            expression = match self.word()? {
                Some(word) if word.is_first_stage() => self.first_stage(expression)?,
                Some(Word::TopK | Word::BottomK) => self.ranking(expression)?,
                _ => {
                    let next = self.stage()?;
                    let depth = expression.depth.max(next.depth);
                    ParsedExpr { expr: append_stage(expression.expr, next.expr, position)?, depth }
                }
            };
            self.tree.wrap(mark, Kind::Stage);
        }
        Ok(expression)
    }

    /// Reads a stage that selects spans. At the beginning of a pipeline it can be any expression.
    fn stage(&mut self) -> Result<ParsedExpr> {
        match self.word()? {
            Some(Word::By) => {
                self.next()?;
                self.expect(Word::OpenParen)?;
                let (expr, depth) = self.span_value("by()")?;
                Ok(ParsedExpr::stage(Stage::By(expr), depth))
            }
            Some(Word::Coalesce) => {
                self.next()?;
                self.expect(Word::OpenParen)?;
                self.expect(Word::CloseParen)?;
                Ok(ParsedExpr::stage(Stage::Coalesce, 0))
            }
            Some(Word::Select) => {
                self.next()?;
                Ok(ParsedExpr::stage(Stage::Select(self.fields()?), 0))
            }
            _ => pratt::parse(&mut PipelineExpressions { parser: self, is_bare_comparison: false }, 0),
        }
    }

    /// Reads an expression and its `)`. The expression must depend on the span. Also returns its depth.
    fn span_value(&mut self, function: &str) -> Result<(FieldExpr, usize)> {
        let position = self.position()?;
        let value = self.field_expression()?;
        self.expect(Word::CloseParen)?;
        if value.has_field {
            Ok((value.expr, value.depth))
        } else {
            let message = format!("{function} needs a value of spans; {} is always the same", value.expr);
            Err(parse_error(position, &message))
        }
    }

    fn aggregate(&mut self) -> Result<ParsedExpr> {
        let Some(word) = self.word()? else { return Err(Error::bug("the token ahead changed")) };
        self.next()?;
        self.expect(Word::OpenParen)?;
        let (aggregate, depth) = match AggregateOp::from_text(word.text()) {
            None => {
                self.expect(Word::CloseParen)?;
                (Aggregate::Count, 0)
            }
            Some(op) => {
                let (expr, depth) = self.span_number(op.text())?;
                (Aggregate::Over(op, expr), depth)
            }
        };
        Ok(ParsedExpr { expr: AnyExpr::Scalar(ScalarExpr::Aggregate(aggregate)), depth })
    }

    /// Reads a numeric expression. See [`Parser::span_value`].
    fn span_number(&mut self, function: &str) -> Result<(FieldExpr, usize)> {
        let position = self.position()?;
        let value = self.field_expression()?;
        self.expect(Word::CloseParen)?;
        let message = match (value.ty.is_numeric(), value.has_field) {
            (true, true) => return Ok((value.expr, value.depth)),
            (false, _) => format!("{function}() takes a number, not {}: {}", value.ty.name(), value.expr),
            (true, false) => {
                format!("{function}() needs a value of spans; {} is always the same", value.expr)
            }
        };
        Err(parse_error(position, &message))
    }
}

/// Appends stages to a pipeline: `earlier | later`.
fn append_stage(earlier: AnyExpr, later: AnyExpr, position: Position) -> Result<AnyExpr> {
    match (earlier, later) {
        (AnyExpr::Spans(mut earlier), AnyExpr::Spans(later)) => {
            earlier.stages.extend(later.stages);
            Ok(AnyExpr::Spans(earlier))
        }
        (AnyExpr::Spans(_), AnyExpr::Scalar(scalar)) => {
            let message = format!("{scalar} alone selects nothing: compare it, as in {scalar} > 2");
            Err(parse_error(position, &message))
        }
        (earlier, later) => {
            let message = format!("| cannot pass {} on to {}", earlier.name(), later.name());
            Err(parse_error(position, &message))
        }
    }
}
