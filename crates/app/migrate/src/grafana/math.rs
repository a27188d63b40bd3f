//! Parses Grafana's math expressions, such as `$A / ${all requests} > 0.1 && $B > 5`.

use base::{Error, Result};

/// Deepest nesting of operators and parentheses.
const DEPTH_MAX: usize = 50;

/// Operators with their precedence. An operator comes before any shorter operator that is a prefix of it.
const OPERATORS: [(&str, u8); 14] = [
    ("||", 1),
    ("&&", 2),
    ("==", 3),
    ("!=", 3),
    (">=", 3),
    ("<=", 3),
    (">", 3),
    ("<", 3),
    ("+", 4),
    ("-", 4),
    ("**", 6),
    ("*", 5),
    ("/", 5),
    ("%", 5),
];

/// Syntax tree of an expression.
#[derive(Clone, Debug, PartialEq)]
pub enum Math {
    Number(f64),
    /// The result of the query or expression with this `refId`.
    Reference(String),
    Call(String, Box<Math>),
    Binary(Box<Math>, &'static str, Box<Math>),
}

impl Math {
    pub fn binary(left: Self, operator: &'static str, right: Self) -> Self {
        Self::Binary(Box::new(left), operator, Box::new(right))
    }

    /// Parses `text`.
    ///
    /// # Errors
    /// The place from which it cannot be read.
    pub fn parse(text: &str) -> Result<Self> {
        let mut parser = Parser { rest: text };
        match parser.expression(0, 0) {
            Some(math) if parser.rest.trim().is_empty() => Ok(math),
            _ => Err(Error::invalid(format!(
                "the expression {text:?} cannot be read from {:?} on",
                parser.rest
            ))),
        }
    }
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    /// Parses an operand and the following operators whose precedence is higher than `weaker` (precedence
    /// climbing).
    fn expression(&mut self, weaker: u8, mut depth: usize) -> Option<Math> {
        let mut left = self.operand(depth)?;
        loop {
            let next = OPERATORS.iter().find(|(text, _)| self.rest.trim_start().starts_with(text));
            let Some((operator, strength)) = next.filter(|(_, strength)| *strength > weaker) else {
                return Some(left);
            };
            self.take(operator);
            depth += 1;
            left = Math::binary(left, operator, self.expression(*strength, depth)?);
        }
    }

    /// Parses one operand. Unary operators become binary ones: `-x` is `0 - x`, and `!x` is `x == 0`.
    fn operand(&mut self, depth: usize) -> Option<Math> {
        if depth > DEPTH_MAX {
            None
        } else if self.take("(") {
            self.expression(0, depth + 1).filter(|_| self.take(")"))
        } else if self.take("-") {
            Some(Math::binary(Math::Number(0.0), "-", self.operand(depth + 1)?))
        } else if self.take("!") {
            Some(Math::binary(self.operand(depth + 1)?, "==", Math::Number(0.0)))
        } else if self.take("${") {
            let name = self.take_while(|c| c != '}');
            self.take("}").then(|| Math::Reference(name.to_owned()))
        } else if self.take("$") {
            Some(Math::Reference(self.take_while(|c| c.is_alphanumeric() || c == '_').to_owned()))
        } else if self.rest.starts_with(|c: char| c.is_ascii_alphabetic()) {
            let name = self.take_while(|c| c.is_ascii_alphanumeric() || c == '_');
            self.rest.trim_start().starts_with('(').then_some(())?;
            Some(Math::Call(name.to_owned(), Box::new(self.operand(depth + 1)?)))
        } else {
            // In a number, a sign is allowed only directly after the `e` of an exponent.
            let mut previous = ' ';
            let is_part = |c: char| {
                let is_sign =
                    matches!(c, '+' | '-') && matches!(std::mem::replace(&mut previous, c), 'e' | 'E');
                previous = c;
                is_sign || c.is_ascii_digit() || matches!(c, '.' | 'e' | 'E')
            };
            self.take_while(is_part).parse().ok().map(Math::Number)
        }
    }

    /// Skips space, and then `text` if it follows.
    fn take(&mut self, text: &str) -> bool {
        self.rest = self.rest.trim_start();
        self.rest.strip_prefix(text).map(|rest| self.rest = rest).is_some()
    }

    fn take_while(&mut self, mut is_part: impl FnMut(char) -> bool) -> &'a str {
        let (taken, rest) = self.rest.split_at(self.rest.find(|c| !is_part(c)).unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }
}
