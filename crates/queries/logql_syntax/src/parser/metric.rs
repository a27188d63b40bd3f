//! Expressions: log expressions, aggregations, functions, numbers, and operators between them.

use super::{ParsedExpr, Parser, float};
use crate::ast::{
    Binary, BinaryOp, Expr, GroupSide, Grouping, LabelReplace, LogExpr, Matching, MetricExpr,
    RangeAggregation, RangeOp, Unwrap, VectorAggregation, VectorOp,
};
use crate::precedence::binding;
use crate::token::{Function, Token, Word};
use crate::{check, literal};
use base::{Error, Result};
use query_shared::eval::binary::scalars;
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::pratt;
use query_shared::syntax::pratt::{Binding, Operators};
use query_shared::syntax::{Position, parse_error, tree_depth};

/// Parses an expression with its operators.
pub fn expression(parser: &mut Parser<'_>) -> Result<ParsedExpr> {
    pratt::parse(&mut ExprGrammar(parser), 0)
}

/// Parses an expression without operators after it.
pub fn operand(parser: &mut Parser<'_>) -> Result<ParsedExpr> {
    ExprGrammar(parser).operand()
}

/// Grammar of expressions for [`pratt::parse`].
struct ExprGrammar<'p, 't>(&'p mut Parser<'t>);

/// Placeholder for an expression with a semantic error. It is not a literal, because an operator between two
/// literals is folded into its result.
const PLACEHOLDER: MetricExpr = MetricExpr::VectorFn(f64::NAN);

impl ParsedExpr {
    fn metric(expr: MetricExpr, semantic_error: Option<Error>, depth: usize) -> Self {
        Self { expr: Expr::Metric(expr), semantic_error, depth }
    }
}

impl Operators for ExprGrammar<'_, '_> {
    type Operand = ParsedExpr;
    type Operator = BinaryOp;

    fn operand(&mut self) -> Result<ParsedExpr> {
        let parser = &mut *self.0;
        parser.nesting.enter()?;
        let mark = parser.tree.mark();
        let is_call = matches!(parser.peek()?, Token::RangeOp(_) | Token::VectorOp(_) | Token::Function(_));
        let operand = match *parser.peek()? {
            Token::Word(Word::OpenBrace) => parser.log_expression(),
            Token::Word(Word::OpenParen) => parser.in_parentheses(),
            Token::Number(_) | Token::Word(Word::Add | Word::Sub) => parser.literal(),
            Token::RangeOp(op) => {
                if parser.next_is_subquery() {
                    parser.subquery(op)
                } else {
                    parser.range_aggregation(op)
                }
            }
            Token::VectorOp(op) => parser.vector_aggregation(op),
            Token::Function(Function::Vector) => parser.vector_function(),
            Token::Function(Function::LabelReplace) => parser.label_replace(),
            _ => Err(parser.syntax_error(&[])),
        }?;
        if is_call {
            parser.tree.wrap(mark, Kind::Call);
        }
        parser.nesting.leave();
        Ok(operand)
    }

    fn next_operator(&mut self) -> Result<Option<(BinaryOp, Binding)>> {
        let op = match self.0.peek()? {
            Token::Word(word) => word.binary_op(),
            _ => None,
        };
        Ok(op.map(|op| (op, binding(op))))
    }

    fn apply(&mut self, op: BinaryOp, left: ParsedExpr, strength: u8) -> Result<ParsedExpr> {
        self.0.next()?;
        let return_bool = self.0.take(Word::Bool)?;
        let matching = self.0.matching()?;
        self.0.nesting.enter()?;
        let right = pratt::parse(self, strength)?;
        self.0.nesting.leave();
        let depth = tree_depth(left.depth, right.depth)?;
        let inner_error = left.semantic_error.or(right.semantic_error);
        Ok(match check::binary_operands(op, left.expr, right.expr) {
            Err(error) => ParsedExpr::metric(PLACEHOLDER, Some(error), depth),
            Ok((MetricExpr::Literal(a), MetricExpr::Literal(b))) => {
                ParsedExpr::metric(MetricExpr::Literal(scalars(op, a, b)), inner_error, 0)
            }
            Ok((left, right)) => {
                let binary = Binary { op, left, right, return_bool, matching };
                ParsedExpr::metric(MetricExpr::Binary(Box::new(binary)), inner_error, depth)
            }
        })
    }
}

impl<'t> Parser<'t> {
    fn log_expression(&mut self) -> Result<ParsedExpr> {
        let matchers = self.selector()?;
        let selector_error = check::matchers(&matchers).err();
        let log = LogExpr { matchers, stages: self.stages()? };
        let semantic_error = selector_error.or_else(|| check::result_stages(&log.stages).err());
        let expr =
            if self.next_is_stats()? { Expr::Table(Box::new(self.table(log)?)) } else { Expr::Log(log) };
        Ok(ParsedExpr { expr, semantic_error, depth: 0 })
    }

    fn in_parentheses(&mut self) -> Result<ParsedExpr> {
        let mark = self.tree.mark();
        self.expect(Word::OpenParen)?;
        let inner = expression(self)?;
        self.expect_among(Word::CloseParen, &[])?;
        self.tree.wrap(mark, Kind::Parentheses);
        Ok(inner)
    }

    fn literal(&mut self) -> Result<ParsedExpr> {
        let negative = self.next_is(Word::Sub)?;
        if negative || self.next_is(Word::Add)? {
            self.next()?;
        }
        let number = self.expect_number()?;
        Ok(literal_expr(number, negative))
    }

    /// Parses `vector(1)`.
    fn vector_function(&mut self) -> Result<ParsedExpr> {
        self.next()?;
        self.expect(Word::OpenParen)?;
        let number = self.expect_number()?;
        self.expect(Word::CloseParen)?;
        Ok(match query_shared::go::parse_float(number) {
            Ok(value) => {
                ParsedExpr::metric(MetricExpr::VectorFn(literal::round_vector_value(value)), None, 0)
            }
            Err(reason) => {
                let message = format!("unable to parse vectorExpr literal as a float: {reason}");
                ParsedExpr::metric(PLACEHOLDER, Some(parse_error(Position::NOWHERE, &message)), 0)
            }
        })
    }

    /// Parses `label_replace(v, "dst", "$1", "src", "(.*)")`.
    fn label_replace(&mut self) -> Result<ParsedExpr> {
        self.next()?;
        self.expect(Word::OpenParen)?;
        let inner = expression(self)?;
        let Expr::Metric(inner_expr) = inner.expr else { return Err(self.syntax_error(&[])) };
        self.expect_among(Word::Comma, &[])?;
        let dst = self.expect_text()?;
        self.expect(Word::Comma)?;
        let replacement = self.expect_text()?;
        self.expect(Word::Comma)?;
        let src = self.expect_text()?;
        self.expect(Word::Comma)?;
        let regex = self.expect_text()?;
        self.expect(Word::CloseParen)?;
        let semantic_error = check::label_replace_regex(&regex).err().or(inner.semantic_error);
        let replace = LabelReplace { inner: inner_expr, dst, replacement, src, regex };
        let depth = tree_depth(inner.depth, 0)?;
        Ok(ParsedExpr::metric(MetricExpr::LabelReplace(Box::new(replace)), semantic_error, depth))
    }

    /// Parses a range aggregation such as `quantile_over_time(0.9, {…} | unwrap x [5m]) by (a)`.
    fn range_aggregation(&mut self, op: RangeOp) -> Result<ParsedExpr> {
        self.next()?;
        self.expect(Word::OpenParen)?;
        let mut number = None;
        let mut distinct_label = None;
        let range = match *self.peek()? {
            Token::Number(text) => {
                self.next()?;
                number = Some(text);
                self.expect(Word::Comma)?;
                self.log_range(&["{", "("])?
            }
            Token::Identifier(_) if op == RangeOp::CountDistinctOverTime => {
                distinct_label = Some(self.expect_name(&["IDENTIFIER"])?);
                self.expect(Word::Comma)?;
                self.log_range(&["{", "("])?
            }
            _ if op == RangeOp::CountDistinctOverTime => return Err(self.syntax_error(&["IDENTIFIER"])),
            _ => self.log_range(&["NUMBER", "{", "("])?,
        };
        self.expect(Word::CloseParen)?;
        let grouping = self.grouping()?;
        let (parameter, parameter_error) = match check::range_parameter(op, number) {
            Ok(parameter) => (parameter, None),
            Err(error) => (None, Some(error)),
        };
        let (unwrap, unwrap_error) = match (distinct_label, range.unwrap) {
            (Some(label), None) => (Some(Unwrap::identity(label)), None),
            (Some(_), Some(unwrap)) => (Some(unwrap), Some(check::unwrap_in_count_distinct())),
            (None, unwrap) => (unwrap, None),
        };
        let aggregation = RangeAggregation {
            op,
            parameter,
            log: range.log,
            unwrap,
            range_ns: range.range_ns,
            offset_ns: range.offset_ns,
            grouping,
        };
        let semantic_error =
            parameter_error.or(unwrap_error).or_else(|| check::range_aggregation(&aggregation).err());
        Ok(ParsedExpr::metric(MetricExpr::Range(aggregation), semantic_error, 0))
    }

    /// Parses a vector aggregation such as `topk by (a) (5, …)`.
    fn vector_aggregation(&mut self, op: VectorOp) -> Result<ParsedExpr> {
        self.next()?;
        let leading = self.grouping()?;
        match leading {
            Some(_) => self.expect(Word::OpenParen)?,
            None => self.expect_among(Word::OpenParen, &["(", "by", "without"])?,
        }
        let (number, inner) = self.vector_arguments()?;
        let Expr::Metric(inner_expr) = inner.expr else { return Err(self.syntax_error(&[])) };
        self.expect_among(Word::CloseParen, &[])?;
        let grouping = match leading {
            Some(leading) => Some(leading),
            None => self.grouping()?,
        };
        // `by ()` has no effect on a vector aggregation.
        let grouping = grouping.filter(|grouping| grouping.without || !grouping.labels.is_empty());
        let (parameter, parameter_error) = match check::vector_parameter(op, number) {
            Ok(parameter) => (parameter, None),
            Err(error) => (None, Some(error)),
        };
        let aggregation = VectorAggregation { op, parameter, inner: Box::new(inner_expr), grouping };
        let own_error = parameter_error.or_else(|| check::vector_aggregation(&aggregation).err());
        let semantic_error = own_error.or(inner.semantic_error);
        let depth = tree_depth(inner.depth, 0)?;
        Ok(ParsedExpr::metric(MetricExpr::Vector(aggregation), semantic_error, depth))
    }

    /// Parses `5, v` or `v`, where `v` may itself start with a number.
    fn vector_arguments(&mut self) -> Result<(Option<&'t str>, ParsedExpr)> {
        let Token::Number(number) = *self.peek()? else { return Ok((None, expression(self)?)) };
        self.next()?;
        if self.take(Word::Comma)? {
            return Ok((Some(number), expression(self)?));
        }
        let rest = pratt::parse_after(&mut ExprGrammar(self), literal_expr(number, false), 0)?;
        Ok((None, rest))
    }

    /// Parses `by (a, b)` or `without (a)`, if there is one.
    fn grouping(&mut self) -> Result<Option<Grouping>> {
        let without = self.next_is(Word::Without)?;
        if !without && !self.next_is(Word::By)? {
            return Ok(None);
        }
        let labels = self.node(Kind::Grouping, |parser| parser.next().and_then(|_| parser.label_list()))?;
        Ok(Some(Grouping { without, labels }))
    }

    /// Parses a matching such as `on (a) group_left (b)`, if there is one.
    fn matching(&mut self) -> Result<Option<Matching>> {
        let on = self.next_is(Word::On)?;
        if !on && !self.next_is(Word::Ignoring)? {
            return Ok(None);
        }
        self.next()?;
        let labels = self.label_list()?;
        let side = match self.peek()? {
            Token::Word(Word::GroupLeft) => Some(GroupSide::Left),
            Token::Word(Word::GroupRight) => Some(GroupSide::Right),
            _ => None,
        };
        let Some(side) = side else {
            // `ignoring ()` is the default matching.
            let matching = Matching { on, labels, group: None };
            return Ok(Some(matching).filter(|matching| on || !matching.labels.is_empty()));
        };
        self.next()?;
        let include = if self.next_is(Word::OpenParen)? { self.label_list()? } else { Vec::new() };
        Ok(Some(Matching { on, labels, group: Some((side, include)) }))
    }
}

fn literal_expr(number: &str, negative: bool) -> ParsedExpr {
    match float(number) {
        Ok(value) => {
            ParsedExpr::metric(MetricExpr::Literal(if negative { 0.0 - value } else { value }), None, 0)
        }
        Err(error) => ParsedExpr::metric(MetricExpr::Literal(f64::NAN), Some(error), 0),
    }
}
