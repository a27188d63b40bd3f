//! `status >= 500 or level="error" and took > 5s, ip != ip("10.0.0.0/8")`

use super::{Parser, float};
use crate::ast::{CompareOp, LabelFilter};
use crate::token::{Function, Token, Word};
use base::Result;
use model::MatchOp;
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::pratt;
use query_shared::syntax::pratt::{Binding, Operators};
use query_shared::syntax::tree_depth;

/// A parsed label filter with the depth of its operators.
struct ParsedFilter {
    filter: LabelFilter,
    depth: usize,
}

#[derive(Clone, Copy)]
enum Connective {
    Or,
    And,
    Comma,
    /// Two filters side by side, both of which must hold.
    Adjacent,
}

/// Grammar of label filters for [`pratt::parse`].
struct FilterGrammar<'p, 't>(&'p mut Parser<'t>);

impl<'t> Parser<'t> {
    /// Parses a label filter with its operators.
    pub fn label_filter(&mut self) -> Result<LabelFilter> {
        Ok(pratt::parse(&mut FilterGrammar(self), 0)?.filter)
    }

    fn comparison(&mut self) -> Result<LabelFilter> {
        let name = self.expect_name(&["IDENTIFIER", "("])?;
        let op = match self.peek()? {
            Token::Word(Word::Equal | Word::EqualEqual) => CompareOp::Equal,
            Token::Word(Word::NotEqual) => CompareOp::NotEqual,
            Token::Word(Word::Greater) => CompareOp::Greater,
            Token::Word(Word::GreaterEqual) => CompareOp::GreaterEqual,
            Token::Word(Word::Less) => CompareOp::Less,
            Token::Word(Word::LessEqual) => CompareOp::LessEqual,
            Token::Word(Word::Matches | Word::NotMatches) => return self.text_comparison(name),
            _ => return Err(self.syntax_error(&[])),
        };
        // `==` does not compare texts.
        let match_op = match self.next()? {
            Token::Word(Word::Equal) => Some(MatchOp::Equal),
            Token::Word(Word::NotEqual) => Some(MatchOp::NotEqual),
            _ => None,
        };
        match (self.peek()?, match_op) {
            (Token::Text(_), Some(op)) => Ok(LabelFilter::Text(self.matcher_value(name, op)?)),
            (Token::Function(Function::Ip), Some(op)) => {
                self.next()?;
                Ok(LabelFilter::Ip { name: name.to_owned(), op, pattern: self.ip_pattern()? })
            }
            _ => self.quantity(name.to_owned(), op),
        }
    }

    fn text_comparison(&mut self, name: &str) -> Result<LabelFilter> {
        match self.match_op()? {
            Some(op) => Ok(LabelFilter::Text(self.matcher_value(name, op)?)),
            None => Err(self.syntax_error(&[])),
        }
    }

    fn quantity(&mut self, name: String, op: CompareOp) -> Result<LabelFilter> {
        let negative = match *self.peek()? {
            Token::Duration(ns) => {
                self.next()?;
                return Ok(LabelFilter::Duration { name, op, ns });
            }
            Token::Bytes(bytes) => {
                self.next()?;
                return Ok(LabelFilter::Bytes { name, op, bytes });
            }
            Token::Number(_) => false,
            Token::Word(sign @ (Word::Add | Word::Sub)) => {
                self.next()?;
                sign == Word::Sub
            }
            _ => return Err(self.syntax_error(&[])),
        };
        let value = float(self.expect_number()?)?;
        // Subtracting avoids `-0`, whose canonical text would parse as a duration.
        Ok(LabelFilter::Number { name, op, value: if negative { 0.0 - value } else { value } })
    }
}

impl Operators for FilterGrammar<'_, '_> {
    type Operand = ParsedFilter;
    type Operator = Connective;

    fn operand(&mut self) -> Result<ParsedFilter> {
        if !self.0.take(Word::OpenParen)? {
            return Ok(ParsedFilter { filter: self.0.node(Kind::Matcher, Parser::comparison)?, depth: 0 });
        }
        self.0.nesting.enter()?;
        let inner = pratt::parse(self, 0)?;
        self.0.nesting.leave();
        self.0.expect_among(Word::CloseParen, &[])?;
        Ok(inner)
    }

    fn next_operator(&mut self) -> Result<Option<(Connective, Binding)>> {
        // Loki's grammar gives commas and adjacency no precedence, so its parser always shifts. They take
        // only the nearest filter on their left, and everything on their right: `a or b, c or d` means `a or
        // (b and (c or d))`.
        const GREEDY: Binding = Binding { left: u8::MAX, right: 0 };
        Ok(match self.0.peek()? {
            Token::Word(Word::Or) => Some((Connective::Or, Binding::left_associative(1))),
            Token::Word(Word::And) => Some((Connective::And, Binding::left_associative(2))),
            Token::Word(Word::Comma) => Some((Connective::Comma, GREEDY)),
            Token::Word(Word::OpenParen) | Token::Identifier(_) => Some((Connective::Adjacent, GREEDY)),
            _ => None,
        })
    }

    fn apply(&mut self, operator: Connective, left: ParsedFilter, strength: u8) -> Result<ParsedFilter> {
        if !matches!(operator, Connective::Adjacent) {
            self.0.next()?;
        }
        self.0.nesting.enter()?;
        let right = pratt::parse(self, strength)?;
        self.0.nesting.leave();
        let depth = tree_depth(left.depth, right.depth)?;
        let left = Box::new(left.filter);
        let right = Box::new(right.filter);
        let filter = match operator {
            Connective::Or => LabelFilter::Or(left, right),
            _ => LabelFilter::And(left, right),
        };
        Ok(ParsedFilter { filter, depth })
    }
}
