//! Parses an Expr expression into a tree of `Node`s, by precedence climbing.
//!
//! From the loosest binding to the tightest: `conditional` parses `let`, `if`, pipes and `? :`; `binary` the
//! infix operators; `unary` the prefix operators, member access and slices; and `primary` literals,
//! variables, calls and parentheses.

use super::binary::{self, Binary};
use super::eval::{FOLDS, Fold};
use super::functions::{FUNCTIONS, Function};
use super::lex::{Token, tokens};
use crate::value::{Value, text};
use base::{Error, Result};
use model::go_regex::GoRegex;

/// The variable that `now()` reads. No expression can spell it.
pub const NOW: &str = "now()";

/// The variable for the current item in a predicate.
pub const ITEM: &str = "#";

/// Bounds the recursion of parsing and evaluating.
const DEPTH_MAX: usize = 128;

#[derive(Clone, Debug)]
pub struct Node {
    pub operation: Operation,
    pub arguments: Vec<Node>,
    height: usize,
}

#[derive(Clone, Debug)]
pub enum Operation {
    Literal(Value),
    Variable(String),
    Let(String),
    Array,
    /// Keys and values alternate in the arguments.
    Map,
    Member {
        is_optional: bool,
    },
    Slice,
    Not,
    And,
    Or,
    Coalesce,
    Conditional,
    Matches(Box<GoRegex>),
    Binary(Binary),
    Call(Function),
    Fold(Fold),
}

struct Parser<'a> {
    rest: &'a [Token<'a>],
    depth: usize,
}

pub fn parse(source: &str) -> Result<Node> {
    let tokens = tokens(source)?;
    let mut parser = Parser { rest: &tokens, depth: 0 };
    let node = parser.expression()?;
    if parser.rest.is_empty() { Ok(node) } else { Err(parser.unexpected("an operator")) }
}

fn too_deep() -> Error {
    Error::invalid(format!("the expression has more than {DEPTH_MAX} levels; split it"))
}

fn node(operation: Operation, arguments: Vec<Node>) -> Result<Node> {
    let height = arguments.iter().map(|argument| argument.height + 1).max().unwrap_or(0);
    if height > DEPTH_MAX { Err(too_deep()) } else { Ok(Node { operation, arguments, height }) }
}

fn literal(value: Value) -> Node {
    Node { operation: Operation::Literal(value), arguments: Vec::new(), height: 0 }
}

fn variable(name: &str) -> Result<Node> {
    node(Operation::Variable(name.to_owned()), Vec::new())
}

impl Node {
    fn constant(&self) -> Option<Value> {
        if let Operation::Literal(value) = &self.operation { Some(value.clone()) } else { None }
    }
}

impl<'a> Parser<'a> {
    /// Returns the name or symbol that is `ahead` tokens away; empty for a literal and at the end.
    fn peek(&self, ahead: usize) -> &'a str {
        match self.rest.get(ahead) {
            Some(Token::Name(word) | Token::Symbol(word)) => word,
            _ => "",
        }
    }

    fn skip(&mut self, word: &str) -> bool {
        self.peek(0) == word && self.rest.split_off_first().is_some()
    }

    fn expect(&mut self, word: &str) -> Result<()> {
        if self.skip(word) { Ok(()) } else { Err(self.unexpected(&format!("`{word}`"))) }
    }

    fn unexpected(&self, needed: &str) -> Error {
        let found = match self.rest.first() {
            None => "at its end".to_owned(),
            Some(Token::Literal(_)) => "before a string or number".to_owned(),
            Some(_) => format!("before `{}`", self.peek(0)),
        };
        Error::invalid(format!("the expression needs {needed} {found}"))
    }

    fn name(&mut self) -> Result<&'a str> {
        let [Token::Name(name), rest @ ..] = self.rest else { return Err(self.unexpected("a name")) };
        self.rest = rest;
        Ok(name)
    }

    fn nested(&mut self, parse: impl FnOnce(&mut Self) -> Result<Node>) -> Result<Node> {
        self.depth += 1;
        let result = if self.depth > DEPTH_MAX { Err(too_deep()) } else { parse(self) };
        self.depth -= 1;
        result
    }

    fn expression(&mut self) -> Result<Node> {
        self.nested(Self::conditional)
    }

    fn expression_before(&mut self, end: &str) -> Result<Node> {
        let inner = self.expression()?;
        self.expect(end).map(|()| inner)
    }

    /// Parses an expression that may be enclosed in braces.
    fn block(&mut self) -> Result<Node> {
        if self.skip("{") { self.expression_before("}") } else { self.expression() }
    }

    fn conditional(&mut self) -> Result<Node> {
        if self.skip("let") {
            let name = self.name()?.to_owned();
            self.expect("=")?;
            return node(Operation::Let(name), vec![self.expression_before(";")?, self.expression()?]);
        }
        if self.skip("if") {
            let condition = self.expression()?;
            let then = self.block()?;
            self.expect("else")?;
            return node(Operation::Conditional, vec![condition, then, self.block()?]);
        }
        let mut left = self.binary(0)?;
        // A pipe passes its left side as the first argument: `a | f(b)` means `f(a, b)`.
        while self.skip("|") {
            let name = self.name()?;
            left = self.call(name, vec![left])?;
        }
        if !self.skip("?") {
            Ok(left)
        } else if self.skip(":") {
            node(Operation::Or, vec![left, self.expression()?])
        } else {
            node(Operation::Conditional, vec![left, self.expression_before(":")?, self.expression()?])
        }
    }

    /// Parses operands joined by operators with at least `precedence_min`. A `not` before an operator, as in
    /// `a not in b`, negates the result.
    fn binary(&mut self, precedence_min: u8) -> Result<Node> {
        let mut left = self.nested(Self::unary)?;
        loop {
            let is_negated = self.peek(0) == "not";
            let word = self.peek(is_negated.into());
            let found = binary::find(word).filter(|(precedence, _)| *precedence >= precedence_min);
            let Some((precedence, operation)) = found else { return Ok(left) };
            self.rest = &self.rest[1 + usize::from(is_negated)..];
            let is_left_associative = !matches!(word, "**" | "^");
            let right = self.nested(|parser| parser.binary(precedence + u8::from(is_left_associative)))?;
            if [word, self.peek(0)].iter().all(|word| word.starts_with(['<', '>'])) {
                return Err(Error::invalid("the agent does not chain comparisons; write a < b and b < c"));
            }
            // A constant pattern is compiled once, here.
            left = match right.constant() {
                Some(Value::String(pattern)) if word == "matches" => node(
                    Operation::Matches(Box::new(GoRegex::new(&String::from_utf8_lossy(&pattern))?)),
                    vec![left],
                )?,
                _ => node(operation, vec![left, right])?,
            };
            if is_negated {
                left = node(Operation::Not, vec![left])?;
            }
        }
    }

    fn unary(&mut self) -> Result<Node> {
        if self.skip("not") || self.skip("!") {
            return node(Operation::Not, vec![self.binary(binary::PRODUCT)?]);
        }
        for (sign, operation) in [("-", binary::subtract as Binary), ("+", binary::add)] {
            if self.skip(sign) {
                return node(
                    Operation::Binary(operation),
                    vec![literal(Value::Int(0)), self.binary(binary::POWER)?],
                );
            }
        }
        let mut left = self.primary()?;
        // After one `?.`, all later member accesses in the chain are optional too.
        let mut is_optional = false;
        loop {
            is_optional |= self.peek(0) == "?.";
            let has_dot = self.skip(".") || self.skip("?.");
            left = if self.skip("[") {
                self.index(left, is_optional)?
            } else if !has_dot {
                return Ok(left);
            } else if self.peek(1) == "(" {
                let method = format!(".{}", self.name()?);
                self.call(&method, vec![left])?
            } else {
                node(Operation::Member { is_optional }, vec![left, literal(text(self.name()?))])?
            };
        }
    }

    fn index(&mut self, left: Node, is_optional: bool) -> Result<Node> {
        let from = if self.peek(0) == ":" { literal(Value::Int(0)) } else { self.expression()? };
        if !self.skip(":") {
            self.expect("]")?;
            return node(Operation::Member { is_optional }, vec![left, from]);
        }
        let to = if self.skip("]") { literal(Value::Int(i64::MAX)) } else { self.expression_before("]")? };
        node(Operation::Slice, vec![left, from, to])
    }

    fn primary(&mut self) -> Result<Node> {
        if let [Token::Literal(value), rest @ ..] = self.rest {
            self.rest = rest;
            return Ok(literal(value.clone()));
        }
        if self.skip("(") {
            return self.expression_before(")");
        }
        // In a predicate, `.name` is short for `#.name`. The dot is left for `unary`.
        if self.skip(ITEM) || self.peek(0) == "." {
            return variable(ITEM);
        }
        let mut items = Vec::new();
        if self.skip("[") {
            self.list("]", |parser| parser.expression().map(|item| items.push(item)))?;
            return match items.iter().map(Node::constant).collect() {
                Some(values) => Ok(literal(Value::Array(values))),
                None => node(Operation::Array, items),
            };
        }
        if self.skip("{") {
            self.list("}", |parser| {
                items.push(
                    parser
                        .name()
                        .map(|name| literal(text(name)))
                        .or_else(|_| parser.nested(Self::primary))?,
                );
                parser.expect(":")?;
                parser.expression().map(|value| items.push(value))
            })?;
            return node(Operation::Map, items);
        }
        match self.name().map_err(|_| self.unexpected("a value"))? {
            "nil" => Ok(literal(Value::Empty)),
            word @ ("true" | "false") => Ok(literal(Value::Bool(word == "true"))),
            "$env" => Err(Error::invalid("the agent does not have $env; name the variable itself")),
            name if self.peek(0) == "(" => self.call(name, Vec::new()),
            name => variable(name),
        }
    }

    fn list(&mut self, end: &str, mut item: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        while !self.skip(end) {
            item(self)?;
            if !self.skip(",") {
                return self.expect(end);
            }
        }
        Ok(())
    }

    fn call(&mut self, name: &str, mut arguments: Vec<Node>) -> Result<Node> {
        let fold = FOLDS.iter().find(|(known, _)| *known == name);
        self.expect("(")?;
        self.list(")", |parser| {
            let argument = if fold.is_some() { parser.block() } else { parser.expression() };
            argument.map(|argument| arguments.push(argument))
        })?;
        let (counts, operation) = match (fold, FUNCTIONS.iter().find(|(known, ..)| *known == name)) {
            (Some((_, fold)), _) => (2..=2, Operation::Fold(*fold)),
            (_, Some((_, counts, function))) => (counts.clone(), Operation::Call(*function)),
            _ if name == "now" => (0..=0, Operation::Variable(NOW.to_owned())),
            _ => {
                return Err(Error::invalid(format!(
                    "the agent does not have the function {name}() in expressions; use the processor transform"
                )));
            }
        };
        if !counts.contains(&arguments.len()) {
            let (min, max) = counts.into_inner();
            let needed = if min == max { min.to_string() } else { format!("{min} to {max}") };
            return Err(Error::invalid(format!(
                "{name}() has {} arguments, but takes {needed}",
                arguments.len()
            )));
        }
        node(operation, arguments)
    }
}
