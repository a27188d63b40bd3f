//! Parses and type-checks the expressions inside braces, which apply to a single span.

use super::{Parser, negated};
use crate::ast::{Comparison, Field, FieldBinary, FieldExpr, FieldOp, Intrinsic, Literal, Match, Scope};
use crate::precedence::{COMPARISON, NEGATION, NOT, field as binding};
use crate::token::{Token, Word};
use crate::types;
use crate::types::Type;
use base::{Error, Result};
use model::go_regex::GoRegex;
use query_shared::join::{Join, label_of_attribute};
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::pratt;
use query_shared::syntax::pratt::{Binding, Operators};
use query_shared::syntax::{Position, parse_error, tree_depth};

/// Expression with its type.
pub struct TypedExpr {
    pub expr: FieldExpr,
    pub ty: Type,
    /// Depth of the tree of operators.
    pub depth: usize,
    /// Whether the expression has a field, so that its value depends on the span.
    pub has_field: bool,
}

/// Grammar of expressions over a span for the precedence parser.
struct FieldExpressions<'p, 't>(&'p mut Parser<'t>);

/// A binary operator. Regular expression matches are separate, because their right operand is not an
/// expression.
#[derive(Clone, Copy)]
enum Op {
    Field(FieldOp),
    /// `=~` or `!~`, whose right operand is a string literal.
    Match {
        negated: bool,
    },
}

impl Operators for FieldExpressions<'_, '_> {
    type Operand = TypedExpr;
    type Operator = Op;

    fn operand(&mut self) -> Result<TypedExpr> {
        self.0.nesting.enter()?;
        let position = self.0.position()?;
        let operand = match self.0.peek()? {
            Token::Literal(_) | Token::Field(_) => self.0.leaf(),
            Token::Word(Word::OpenParen) => self.parenthesized(),
            Token::Word(Word::Not) => self.not(position),
            Token::Word(Word::Sub) => self.negate(position),
            Token::Parent => Err(self.0.parent_error()),
            _ => Err(self.0.unexpected(&[])),
        }?;
        self.0.nesting.leave();
        Ok(operand)
    }

    fn next_operator(&mut self) -> Result<Option<(Op, Binding)>> {
        let Some(word) = self.0.word()? else { return Ok(None) };
        let comparison = word.comparison().map(FieldOp::Compare);
        let op = match word {
            Word::Matches => return Ok(Some((Op::Match { negated: false }, COMPARISON))),
            Word::NotMatches => return Ok(Some((Op::Match { negated: true }, COMPARISON))),
            Word::And => Some(FieldOp::And),
            Word::Or => Some(FieldOp::Or),
            _ => comparison.or_else(|| word.arithmetic().map(FieldOp::Compute)),
        };
        Ok(op.map(|op| (Op::Field(op), binding(op))))
    }

    fn apply(&mut self, op: Op, left: TypedExpr, min_power: u8) -> Result<TypedExpr> {
        let position = self.0.position()?;
        self.0.next()?;
        let op = match op {
            Op::Match { negated } => return self.0.regex_match(left, negated, position),
            Op::Field(op) => op,
        };
        self.0.nesting.enter()?;
        let right = pratt::parse(self, min_power)?;
        self.0.nesting.leave();
        let depth = tree_depth(left.depth, right.depth)?;
        let has_field = left.has_field || right.has_field;
        let left_type = left.ty;
        let right_type = right.ty;
        let binary = FieldBinary { op, left: left.expr, right: right.expr };
        if let Some(field) = compared_with_nil(&binary).filter(|field| is_never_missing(field)) {
            let message = format!("{field} = nil selects nothing: every span has {field}");
            return Err(parse_error(position, &message));
        }
        let expr = FieldExpr::Binary(Box::new(binary));
        match types::binary_type(op, left_type, right_type) {
            Some(ty) => Ok(TypedExpr { expr, ty, depth, has_field }),
            None => {
                let left = left_type.name();
                let right = right_type.name();
                let act = if matches!(op, FieldOp::Compare(_)) { "compare" } else { "join" };
                let message = format!("{op} cannot {act} {left} and {right}: {expr}");
                Err(parse_error(position, &message))
            }
        }
    }
}

impl FieldExpressions<'_, '_> {
    fn parenthesized(&mut self) -> Result<TypedExpr> {
        let mark = self.0.tree.mark();
        self.0.next()?;
        let inner = pratt::parse(self, 0)?;
        self.0.expect(Word::CloseParen)?;
        self.0.tree.wrap(mark, Kind::Parentheses);
        Ok(inner)
    }

    fn not(&mut self, position: Position) -> Result<TypedExpr> {
        self.0.next()?;
        let inner = pratt::parse(self, NOT.right)?;
        if !inner.ty.is_boolean() {
            return Err(type_error(position, "!", "a boolean", &inner));
        }
        let depth = tree_depth(inner.depth, 0)?;
        Ok(TypedExpr {
            expr: FieldExpr::Not(Box::new(inner.expr)),
            ty: Type::Bool,
            depth,
            has_field: inner.has_field,
        })
    }

    fn negate(&mut self, position: Position) -> Result<TypedExpr> {
        self.0.next()?;
        let inner = pratt::parse(self, NEGATION.right)?;
        if !inner.ty.is_numeric() {
            return Err(type_error(position, "-", "a number", &inner));
        }
        if let FieldExpr::Literal(literal) = &inner.expr
            && let Some(literal) = negated(literal)
        {
            return Ok(TypedExpr { expr: FieldExpr::Literal(literal), ..inner });
        }
        let ty = if inner.ty == Type::Any { Type::Number } else { inner.ty };
        let depth = tree_depth(inner.depth, 0)?;
        Ok(TypedExpr { expr: FieldExpr::Negate(Box::new(inner.expr)), ty, depth, has_field: inner.has_field })
    }
}

/// The field in `field = nil` or `nil = field`.
fn compared_with_nil(binary: &FieldBinary) -> Option<&Field> {
    match (binary.op, &binary.left, &binary.right) {
        (FieldOp::Compare(Comparison::Equal), FieldExpr::Field(field), FieldExpr::Literal(Literal::Nil))
        | (FieldOp::Compare(Comparison::Equal), FieldExpr::Literal(Literal::Nil), FieldExpr::Field(field)) => {
            Some(field)
        }
        _ => None,
    }
}

/// Whether every span has a value for `field`. The root of a trace may be missing, and a span may have no events or links.
fn is_never_missing(field: &Field) -> bool {
    match field {
        Field::Attribute(attribute) => attribute.scope == Scope::Resource && attribute.name == "service.name",
        Field::Intrinsic(intrinsic) => !matches!(
            intrinsic,
            Intrinsic::RootName
                | Intrinsic::RootServiceName
                | Intrinsic::EventName
                | Intrinsic::EventTimeSinceStart
                | Intrinsic::LinkTraceId
                | Intrinsic::LinkSpanId
        ),
    }
}

fn type_error(position: Position, op: &str, expected: &str, inner: &TypedExpr) -> Error {
    parse_error(position, &format!("{op} takes {expected}, not {}: {}", inner.ty.name(), inner.expr))
}

impl Parser<'_> {
    /// Reads an expression with its operators.
    pub fn field_expression(&mut self) -> Result<TypedExpr> {
        pratt::parse(&mut FieldExpressions(self), 0)
    }

    /// Reads a filter: `{ … }`.
    pub fn filter(&mut self) -> Result<TypedExpr> {
        self.expect(Word::OpenBrace)?;
        if self.accept(Word::CloseBrace)? {
            let expr = FieldExpr::Literal(Literal::Bool(true));
            return Ok(TypedExpr { expr, ty: Type::Bool, depth: 0, has_field: false });
        }
        let position = self.position()?;
        let condition = self.field_expression()?;
        self.expect(Word::CloseBrace)?;
        if condition.ty.is_boolean() {
            Ok(condition)
        } else {
            Err(type_error(position, "a filter", "a condition", &condition))
        }
    }

    fn leaf(&mut self) -> Result<TypedExpr> {
        match self.next()? {
            Token::Literal(literal) => {
                let ty = Type::of_literal(&literal);
                Ok(TypedExpr { expr: FieldExpr::Literal(literal), ty, depth: 0, has_field: false })
            }
            Token::Field(field) => {
                if let Some(join) = self.join(&field)? {
                    let expr = FieldExpr::Join(field, Box::new(join));
                    return Ok(TypedExpr { expr, ty: Type::Bool, depth: 0, has_field: true });
                }
                let ty = Type::of_field(&field);
                Ok(TypedExpr { expr: FieldExpr::Field(field), ty, depth: 0, has_field: true })
            }
            _ => Err(Error::bug("the token ahead changed")),
        }
    }

    /// Reads `in logql(…)` after `field`, if it follows.
    fn join(&mut self, field: &Field) -> Result<Option<Join>> {
        let label = match field {
            Field::Attribute(attribute) => label_of_attribute(&format!(".{}", attribute.name)),
            Field::Intrinsic(intrinsic) => label_of_attribute(intrinsic.text()),
        };
        let is_by_trace = matches!(field, Field::Intrinsic(Intrinsic::TraceId | Intrinsic::LinkTraceId));
        let read = self.joined.read_join(self.lexer.rest(), &label, is_by_trace);
        let Some((join, len)) = read.map_err(|error| parse_error(self.lexer.position(), error.message()))?
        else {
            return Ok(None);
        };
        self.lexer.skip(len);
        self.tree.join(len);
        Ok(Some(join))
    }

    /// Reads the regular expression after `value =~`, which must be a string literal.
    fn regex_match(&mut self, value: TypedExpr, negated: bool, position: Position) -> Result<TypedExpr> {
        if !value.ty.is_text() {
            return Err(type_error(position, if negated { "!~" } else { "=~" }, "a string", &value));
        }
        let at = self.position()?;
        let text = match self.peek()? {
            Token::Literal(Literal::Text(text)) => text.clone(),
            _ => return Err(self.unexpected(&["STRING"])),
        };
        self.next()?;
        let regex = GoRegex::anchored(&text).map_err(|error| parse_error(at, error.message()))?;
        let depth = tree_depth(value.depth, 0)?;
        let expr = FieldExpr::Match(Box::new(Match { value: value.expr, negated, regex }));
        Ok(TypedExpr { expr, ty: Type::Bool, depth, has_field: value.has_field })
    }
}
