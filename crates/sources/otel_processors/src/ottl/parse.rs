//! Parses OTTL statements and conditions for a context, by recursive descent.
//!
//! From the loosest to the tightest binding, the levels are `or` (`expression`), `and` (`conjunction`), `not`
//! and comparisons (`comparison`), sums and products (`operation`), and `value`. Paths and function names are
//! resolved while parsing, and patterns are compiled then.

use super::call::{Argument, Call, Expression, Function};
use super::compare::OPERATORS;
use super::eval_context::EvalContext;
use super::functions;
use super::lex::{Token, tokens};
use super::path::{Context, Path, constant};
use base::{Error, Result};
use model::go_regex::GoRegex;
use wire::otlp::value::AnyValue;

/// Deepest nesting of expressions.
const DEPTH_MAX: usize = 50;
/// Maximum number of operations in one sum or product.
const OPERATIONS_MAX: usize = 100;

/// A call of a function that changes a record, with its optional `where` condition.
#[derive(Clone, Debug)]
pub struct Statement {
    text: String,
    call: Call,
    condition: Option<Expression>,
}

/// A condition that selects records.
#[derive(Clone, Debug)]
pub struct Condition {
    text: String,
    expression: Expression,
}

impl Statement {
    /// Reads a statement such as `set(attributes["a"], 1) where name == "x"`.
    ///
    /// # Errors
    /// The statement and its error: a function or field that does not exist, or that this program does not
    /// have.
    pub fn parse(text: &str, context: Context) -> Result<Self> {
        let parse = || {
            let mut parser = Parser::new(text, context)?;
            let Token::Name(name) = parser.next() else {
                return Err(Error::invalid("a function is expected"));
            };
            let function = functions::editor(&name, context)?;
            parser.expect("(")?;
            let call = parser.call(function)?;
            let condition = parser.take_name("where").then(|| parser.expression()).transpose()?;
            parser.end()?;
            Ok(Self { text: text.to_owned(), call, condition })
        };
        parse().map_err(|error: Error| Error::invalid(format!("{text:?}: {error}")))
    }

    /// Runs the statement on a record.
    ///
    /// # Errors
    /// The statement and the reason for which it has no effect.
    pub fn run<'a>(&'a self, ctx: &mut EvalContext<'_, 'a>) -> Result<()> {
        self.run_if_chosen(ctx).map(drop)
    }

    /// Runs the statement, and returns whether its condition held.
    pub(crate) fn run_if_chosen<'a>(&'a self, ctx: &mut EvalContext<'_, 'a>) -> Result<bool> {
        let mut run = || {
            if let Some(condition) = &self.condition
                && !condition.is_true(ctx)?
            {
                return Ok(false);
            }
            (self.call.function.run)(&self.call, ctx).map(|_| true)
        };
        run().map_err(|error: Error| Error::invalid(format!("{:?}: {error}", self.text)))
    }

    /// Name of the function.
    pub fn function(&self) -> &'static str {
        self.call.function.name
    }
}

impl Condition {
    /// Reads a condition such as `attributes["a"] == 1 and IsMatch(name, "x")`.
    ///
    /// # Errors
    /// The condition and its error.
    pub fn parse(text: &str, context: Context) -> Result<Self> {
        let parse = || {
            let mut parser = Parser::new(text, context)?;
            let expression = parser.expression()?;
            parser.end()?;
            Ok(Self { text: text.to_owned(), expression })
        };
        parse().map_err(|error: Error| Error::invalid(format!("{text:?}: {error}")))
    }

    /// Whether the condition holds for a record.
    ///
    /// # Errors
    /// The condition and the reason for which it has no result.
    pub fn holds<'a>(&'a self, ctx: &mut EvalContext<'_, 'a>) -> Result<bool> {
        self.expression.is_true(ctx).map_err(|error| Error::invalid(format!("{:?}: {error}", self.text)))
    }
}

/// The contexts that `text` uses as path prefixes.
pub fn named_contexts(text: &str) -> Vec<Context> {
    let tokens = tokens(text).unwrap_or_default();
    let places = (0..tokens.len()).filter(|at| {
        let is_inside = *at > 0 && tokens[*at - 1] == Token::Mark(".");
        !is_inside && matches!(tokens.get(at + 1), Some(Token::Mark(".")))
    });
    let contexts = places.filter_map(|at| match &tokens[at] {
        Token::Name(name) => Context::parse(name),
        _ => None,
    });
    contexts.collect()
}

struct Parser {
    tokens: Vec<Token>,
    at: usize,
    context: Context,
    depth: usize,
    /// Parameter names of all lambdas that enclose the current position.
    variables: Vec<String>,
}

impl Parser {
    fn new(text: &str, context: Context) -> Result<Self> {
        Ok(Self { tokens: tokens(text)?, at: 0, context, depth: 0, variables: Vec::new() })
    }

    fn peek(&self) -> &Token {
        self.tokens.get(self.at).unwrap_or(&Token::End)
    }

    fn next(&mut self) -> Token {
        let token = self.peek().clone();
        self.at += 1;
        token
    }

    fn take(&mut self, mark: &str) -> bool {
        let is_next = matches!(self.peek(), Token::Mark(next) if *next == mark);
        self.at += usize::from(is_next);
        is_next
    }

    fn take_name(&mut self, name: &str) -> bool {
        let is_next = matches!(self.peek(), Token::Name(next) if next == name);
        self.at += usize::from(is_next);
        is_next
    }

    fn expect(&mut self, mark: &str) -> Result<()> {
        if self.take(mark) {
            Ok(())
        } else {
            Err(Error::invalid(format!("{mark:?} is expected, not {:?}", self.peek())))
        }
    }

    fn end(&self) -> Result<()> {
        match self.peek() {
            Token::End => Ok(()),
            other => Err(Error::invalid(format!("unexpected {other:?}"))),
        }
    }

    fn expression(&mut self) -> Result<Expression> {
        let mut parts = vec![self.conjunction()?];
        while self.take_name("or") {
            parts.push(self.conjunction()?);
        }
        Ok(if parts.len() == 1 { parts.remove(0) } else { Expression::Or(parts) })
    }

    fn conjunction(&mut self) -> Result<Expression> {
        let mut parts = vec![self.negation()?];
        while self.take_name("and") {
            parts.push(self.negation()?);
        }
        Ok(if parts.len() == 1 { parts.remove(0) } else { Expression::And(parts) })
    }

    /// All nested expressions are parsed through this function, so it enforces the depth limit.
    fn negation(&mut self) -> Result<Expression> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Error::invalid(format!("more than {DEPTH_MAX} expressions are nested")));
        }
        let negation = self.comparison();
        self.depth -= 1;
        negation
    }

    fn comparison(&mut self) -> Result<Expression> {
        if self.take_name("not") {
            return Ok(Expression::Not(Box::new(self.negation()?)));
        }
        let left = self.operation(&["+", "-"])?;
        // The first six `OPERATORS` are the comparisons.
        let comparison = OPERATORS[..6].iter().find(|(mark, _)| self.take(mark));
        match comparison {
            Some((_, operator)) => {
                Ok(Expression::Operation(*operator, Box::new((left, self.operation(&["+", "-"])?))))
            }
            None => Ok(left),
        }
    }

    /// Parses a left-associative chain of the operators in `marks`. The operands of a sum are products, and
    /// those of a product are values.
    fn operation(&mut self, marks: &[&str]) -> Result<Expression> {
        let is_sum = marks.contains(&"+");
        let operand = |parser: &mut Self| if is_sum { parser.operation(&["*", "/"]) } else { parser.value() };
        let mut left = operand(self)?;
        let mut count = 0;
        while let Some(mark) = marks.iter().find(|mark| self.take(mark)) {
            // Each operation makes the tree deeper.
            count += 1;
            if count > OPERATIONS_MAX {
                return Err(Error::invalid(format!(
                    "more than {OPERATIONS_MAX} operations follow each other"
                )));
            }
            let operator = OPERATORS.iter().find(|(other, _)| other == mark).map(|(_, operator)| *operator);
            let Some(operator) = operator else { break };
            left = Expression::Operation(operator, Box::new((left, operand(self)?)));
        }
        Ok(left)
    }

    fn value(&mut self) -> Result<Expression> {
        let literal = |value| Ok(Expression::Literal(value));
        match self.next() {
            Token::Text(text) => literal(AnyValue::String(text.into_bytes().into())),
            Token::Int(number) => literal(AnyValue::Int(number)),
            Token::Float(number) => literal(AnyValue::Double(number)),
            Token::Bytes(bytes) => literal(AnyValue::Bytes(bytes.into())),
            Token::Mark(sign @ ("-" | "+")) => match (self.next(), sign) {
                (Token::Int(number), "-") => literal(AnyValue::Int(-number)),
                (Token::Float(number), "-") => literal(AnyValue::Double(-number)),
                (Token::Int(number), _) => literal(AnyValue::Int(number)),
                (Token::Float(number), _) => literal(AnyValue::Double(number)),
                (other, _) => Err(Error::invalid(format!("a number is expected, not {other:?}"))),
            },
            Token::Mark("(") => {
                let inner = self.expression()?;
                self.expect(")")?;
                Ok(inner)
            }
            Token::Mark("[") => Ok(Expression::List(self.list("]")?)),
            Token::Mark("{") => self.map(),
            Token::Name(name) => match name.as_str() {
                "true" => literal(AnyValue::Bool(true)),
                "false" => literal(AnyValue::Bool(false)),
                "nil" => literal(AnyValue::Empty),
                _ if self.take("(") => {
                    let function = functions::converter(&name).ok_or_else(|| functions::missing(&name))?;
                    let call = Expression::Call(Box::new(self.call(function)?));
                    self.part(call)
                }
                _ => match self.variables.iter().rposition(|variable| *variable == name) {
                    Some(at) => self.part(Expression::Variable(at)),
                    None => self.path(name),
                },
            },
            other => Err(Error::invalid(format!("a value is expected, not {other:?}"))),
        }
    }

    /// Parses any index expressions after `value`, such as `["a"][0]`.
    fn part(&mut self, value: Expression) -> Result<Expression> {
        let keys = self.keys()?;
        Ok(if keys.is_empty() { value } else { Expression::Part(Box::new(value), keys) })
    }

    fn keys(&mut self) -> Result<Vec<Expression>> {
        let mut keys = Vec::new();
        while self.take("[") {
            keys.push(self.expression()?);
            self.expect("]")?;
        }
        Ok(keys)
    }

    fn path(&mut self, first: String) -> Result<Expression> {
        if let Some(number) = constant(&first) {
            return Ok(Expression::Literal(number));
        }
        let mut names = vec![first];
        while self.take(".") {
            let Token::Name(name) = self.next() else { return Err(Error::invalid("a field is expected")) };
            names.push(name);
        }
        let (place, access) = self.context.resolve(&names)?;
        Ok(Expression::Path(Path { place, access, keys: self.keys()? }))
    }

    fn list(&mut self, end: &str) -> Result<Vec<Expression>> {
        let mut items = Vec::new();
        while !self.take(end) {
            items.push(self.expression()?);
            if !self.take(",") {
                self.expect(end)?;
                break;
            }
        }
        Ok(items)
    }

    fn map(&mut self) -> Result<Expression> {
        let mut entries = Vec::new();
        while !self.take("}") {
            let Token::Text(key) = self.next() else { return Err(Error::invalid("a key is expected")) };
            self.expect(":")?;
            entries.push((key, self.expression()?));
            if !self.take(",") {
                self.expect("}")?;
                break;
            }
        }
        Ok(Expression::Map(entries))
    }

    /// Parses the arguments of a call, after its opening parenthesis. An argument is positional or named, as
    /// in `depth = 2`. Names are compared ignoring case and underscores.
    fn call(&mut self, function: &'static Function) -> Result<Call> {
        let parameters: Vec<&str> = function.parameters.split_ascii_whitespace().collect();
        let name_of =
            |parameter: &str| parameter.trim_matches(['=', '~', '%', '*', '@', '>', '?']).replace('_', "");
        let is_called =
            |parameter: &str, name: &String| name_of(parameter).split('/').any(|known| *known == **name);
        let mut arguments = vec![Argument::Missing; parameters.len()];
        let mut next = 0;
        while !self.take(")") {
            let named = match (self.peek(), self.tokens.get(self.at + 1)) {
                (Token::Name(name), Some(Token::Mark("="))) => Some(name.to_lowercase().replace('_', "")),
                _ => None,
            };
            let at = match &named {
                Some(name) => parameters.iter().position(|parameter| is_called(parameter, name)),
                None => (next < parameters.len()).then_some(next),
            };
            let at = at.ok_or_else(|| match named.as_ref() {
                Some(name) => Error::invalid(format!("{} has no argument {name:?}", function.name)),
                None => {
                    Error::invalid(format!("{} has at most {} arguments", function.name, parameters.len()))
                }
            })?;
            // Skip the name and the `=`.
            self.at += 2 * usize::from(named.is_some());
            arguments[at] = self.argument(parameters[at]).map_err(|error| {
                Error::invalid(format!("{}, argument {}: {error}", function.name, at + 1))
            })?;
            next = at + 1;
            if !self.take(",") {
                self.expect(")")?;
                break;
            }
        }
        let missing = parameters
            .iter()
            .zip(&arguments)
            .find(|(parameter, argument)| !parameter.ends_with('?') && matches!(argument, Argument::Missing));
        match missing {
            Some((parameter, _)) => {
                Err(Error::invalid(format!("{} needs the argument {:?}", function.name, name_of(parameter))))
            }
            None => {
                if function.parameters.contains('%') {
                    functions::prepare(&mut arguments)
                        .map_err(|error| Error::invalid(format!("{}: {error}", function.name)))?;
                }
                Ok(Call { function, arguments })
            }
        }
    }

    /// Parses one argument. The prefix of `parameter` gives its kind; see `Function::parameters`.
    fn argument(&mut self, parameter: &str) -> Result<Argument> {
        let regex = |text: &str| GoRegex::new(text).map(|regex| Argument::Regex(Box::new(regex)));
        match parameter.as_bytes()[0] {
            b'~' | b'*' => match self.next() {
                Token::Text(text) if parameter.starts_with('~') => regex(&text),
                Token::Text(text) => regex(&functions::glob_as_regex(&text)),
                _ => Err(Error::invalid("the agent needs the pattern itself, in quotes")),
            },
            b'@' => match self.next() {
                Token::Name(name) => {
                    let function = functions::of_text(&name);
                    function.map(Argument::Function).ok_or_else(|| functions::missing(&name))
                }
                other => Err(Error::invalid(format!("a function is expected, not {other:?}"))),
            },
            b'>' => self.lambda(),
            b'=' => match self.value()? {
                path @ Expression::Path(_) => Ok(Argument::Value(path)),
                _ => Err(Error::invalid("a field is expected")),
            },
            _ => Ok(Argument::Value(self.expression()?)),
        }
    }

    /// An expression such as `(k, v) => v > 1`.
    fn lambda(&mut self) -> Result<Argument> {
        let first = self.variables.len();
        self.expect("(")?;
        while !self.take(")") {
            let Token::Name(name) = self.next() else {
                return Err(Error::invalid("a parameter is expected"));
            };
            self.variables.push(name);
            self.take(",");
        }
        self.expect("=>")?;
        let body = self.expression()?;
        self.variables.truncate(first);
        Ok(Argument::Lambda(first, body))
    }
}
