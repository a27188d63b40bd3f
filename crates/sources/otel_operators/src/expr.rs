//! The expression language Expr, in which the Collector's operators and `receiver_creator` write conditions and values.

mod binary;
mod eval;
mod functions;
mod lex;
mod operand;
mod parse;

pub use operand::Operand;

use crate::record::LogRecord;
use crate::value::{Attributes, Value, text};
use base::Result;
use eval::Scope;
use otel_processors::data::attribute;

/// A parsed expression.
#[derive(Clone, Debug)]
pub struct Expr(parse::Node);

/// The values that an expression can name.
pub trait Variables {
    /// Returns the variable `name`, which is nil if it does not exist.
    fn variable(&self, name: &str) -> Operand<'_>;
}

impl Variables for Attributes {
    fn variable(&self, name: &str) -> Operand<'_> {
        attribute(self, name.as_bytes()).map_or(Operand::Nil, Operand::from)
    }
}

impl Variables for LogRecord {
    fn variable(&self, name: &str) -> Operand<'_> {
        match name {
            "body" | "$" => (&self.body).into(),
            "attributes" => Operand::Map(self.attributes[..].into()),
            "resource" => Operand::Map(self.resource[..].into()),
            "timestamp" => Operand::Time(self.time_ns),
            parse::NOW => Operand::Time(self.observed_ns),
            _ => Operand::Nil,
        }
    }
}

impl Expr {
    /// Parses an expression.
    ///
    /// # Errors
    /// Invalid syntax, or a function that the agent does not have.
    pub fn parse(source: &str) -> Result<Self> {
        parse::parse(source).map(Self)
    }

    /// Computes the value.
    ///
    /// # Errors
    /// An operation on values of the wrong type.
    pub fn evaluate(&self, variables: &dyn Variables) -> Result<Value> {
        Scope::new(variables).eval(&self.0).map(Operand::into_value)
    }

    /// Evaluates a condition.
    ///
    /// # Errors
    /// The errors of [`Expr::evaluate`], and a result that is neither a boolean nor nil.
    pub fn is_true(&self, variables: &dyn Variables) -> Result<bool> {
        match Scope::new(variables).eval(&self.0)? {
            Operand::Nil => Ok(false),
            other => other.flag(),
        }
    }
}

/// A text with embedded expressions, such as `node-EXPR(env("NODE"))`.
#[derive(Clone, Debug, Default)]
pub struct Template {
    start: String,
    /// Each expression with the text after it.
    parts: Vec<(Expr, String)>,
}

impl Template {
    /// Parses a template. An expression ends at the last `)` before the next `EXPR(` or the end of the text.
    ///
    /// # Errors
    /// The errors of [`Expr::parse`].
    pub fn new(source: &str) -> Result<Self> {
        let mut pieces = source.split("EXPR(");
        let mut template = Self { start: pieces.next().unwrap_or_default().to_owned(), parts: Vec::new() };
        for piece in pieces {
            match piece.rsplit_once(')') {
                Some((expr, after)) => template.parts.push((Expr::parse(expr)?, after.to_owned())),
                None => template
                    .parts
                    .last_mut()
                    .map_or(&mut template.start, |(_, after)| after)
                    .extend(["EXPR(", piece]),
            }
        }
        Ok(template)
    }

    /// Returns the text for `record`.
    ///
    /// # Errors
    /// An expression that fails, or whose value is not a string.
    pub fn render(&self, record: &LogRecord) -> Result<Value> {
        let mut out = self.start.clone();
        for (expr, after) in &self.parts {
            out.push_str(&Scope::new(record).eval(&expr.0)?.string()?);
            out.push_str(after);
        }
        Ok(text(out))
    }
}
