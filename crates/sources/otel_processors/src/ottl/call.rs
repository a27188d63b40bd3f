//! Expressions, and calls of functions with their arguments.

use super::compare::{self, Operator};
use super::eval_context::{EvalContext, in_value};
use super::functions::Grok;
use super::path::{Access, Path};
use super::value::{NIL, Value, lossy};
use base::{Error, Result};
use model::go_regex::GoRegex;
use std::borrow::Cow;
use wire::otlp::value::{AnyValue, KeyValue};

/// An OTTL expression.
#[derive(Clone, Debug)]
pub enum Expression {
    Literal(AnyValue<'static>),
    Path(Path),
    Call(Box<Call>),
    List(Vec<Expression>),
    Map(Vec<(String, Expression)>),
    Operation(Operator, Box<(Expression, Expression)>),
    And(Vec<Expression>),
    Or(Vec<Expression>),
    Not(Box<Expression>),
    /// A value indexed by keys, as in `Split(body, ",")[0]`.
    Part(Box<Expression>, Vec<Expression>),
    /// A parameter of the enclosing lambda, by its index.
    Variable(usize),
}

/// A function that a statement or an expression can call.
#[derive(Debug)]
pub struct Function {
    pub name: &'static str,
    /// The parameters, separated by spaces. A prefix gives the kind: `=` is a path that is modified, `~` a regular expression, `%` a Grok
    /// pattern, `*` a glob, `@` a string function, and `>` a lambda. A parameter that ends with `?` is optional. Alternative names are
    /// separated by `/`.
    pub parameters: &'static str,
    pub run: Run,
}

pub type Run = for<'c, 'a> fn(&'a Call, &mut EvalContext<'c, 'a>) -> Result<Value<'a>>;

/// A call of a function.
#[derive(Clone, Debug)]
pub struct Call {
    pub function: &'static Function,
    /// Arguments in the order of the parameters.
    pub arguments: Vec<Argument>,
}

/// Argument of a call.
#[derive(Clone, Debug)]
pub enum Argument {
    Missing,
    Value(Expression),
    Regex(Box<GoRegex>),
    Grok(Box<Grok>),
    /// A function from string to string, for a parameter with the prefix `@`.
    Function(fn(&str) -> String),
    /// A lambda whose parameters start at this index among the variables.
    Lambda(usize, Expression),
}

impl Expression {
    /// The value for a record.
    ///
    /// # Errors
    /// A wrong type somewhere, or a text that cannot be read.
    pub fn run<'a>(&'a self, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
        let value = match self {
            Self::Literal(value) => Value::Any(borrowed(value)),
            Self::Path(path) => ctx.get(path)?,
            Self::Call(call) => (call.function.run)(call, ctx)?,
            Self::List(items) => {
                let items: Result<Vec<_>, _> =
                    items.iter().map(|item| item.run(ctx).map(Value::into_any)).collect();
                Value::Any(AnyValue::Array(items?))
            }
            Self::Map(entries) => {
                let entries: Result<Vec<_>> = entries
                    .iter()
                    .map(|(key, value)| {
                        Ok(KeyValue { key: key.as_bytes().into(), value: value.run(ctx)?.into_any() })
                    })
                    .collect();
                Value::Any(AnyValue::Map(entries?))
            }
            Self::Operation(operator, sides) => {
                compare::apply(*operator, &sides.0.run(ctx)?, &sides.1.run(ctx)?)?
            }
            Self::And(parts) => Value::bool(!any(parts, false, ctx)?),
            Self::Or(parts) => Value::bool(any(parts, true, ctx)?),
            Self::Not(inner) => Value::bool(!inner.is_true(ctx)?),
            Self::Part(value, keys) => {
                let value = value.run(ctx)?.into_any();
                let keys: Result<Vec<_>, _> = keys.iter().map(|key| key.run(ctx)).collect();
                Value::Any(in_value(&value, &keys?)?)
            }
            Self::Variable(at) => ctx.variables.get(*at).cloned().unwrap_or(NIL),
        };
        match &value {
            Value::Any(any) if !crate::text_budget::spend_value(any) => {
                Err(Error::limit("the values are too large"))
            }
            _ => Ok(value),
        }
    }

    /// Whether the expression is true.
    ///
    /// # Errors
    /// The errors of [`Expression::run`], and a value that is no truth value.
    pub fn is_true<'a>(&'a self, ctx: &mut EvalContext<'_, 'a>) -> Result<bool> {
        match self.run(ctx)? {
            Value::Any(AnyValue::Bool(value)) => Ok(value),
            other => Err(Error::invalid(format!("a condition is {}", other.type_name()))),
        }
    }
}

/// Whether any of `parts` evaluates to `wanted`. Evaluation stops at the first such part.
fn any<'a>(parts: &'a [Expression], wanted: bool, ctx: &mut EvalContext<'_, 'a>) -> Result<bool> {
    for part in parts {
        if part.is_true(ctx)? == wanted {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A literal, whose texts are not copied.
fn borrowed<'a>(value: &'a AnyValue<'static>) -> AnyValue<'a> {
    match value {
        AnyValue::String(text) => AnyValue::String(Cow::Borrowed(text)),
        AnyValue::Bytes(bytes) => AnyValue::Bytes(Cow::Borrowed(bytes)),
        other => other.clone(),
    }
}

impl Call {
    /// The value of the argument at `at`; nil if it is missing.
    pub fn value<'a>(&'a self, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
        match self.arguments.get(at) {
            Some(Argument::Value(value)) => value.run(ctx),
            _ => Ok(NIL),
        }
    }

    /// The argument at `at`, which must be a text.
    pub fn text<'a>(&'a self, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<Cow<'a, str>> {
        match self.value(at, ctx)? {
            Value::Any(AnyValue::String(text)) => Ok(lossy(text)),
            other => Err(Error::invalid(format!(
                "{}: a text is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        }
    }

    /// The argument at `at`, or `default` if it is missing.
    pub fn text_or<'a>(
        &'a self,
        at: usize,
        default: &'static str,
        ctx: &mut EvalContext<'_, 'a>,
    ) -> Result<Cow<'a, str>> {
        if self.has(at) { self.text(at, ctx) } else { Ok(Cow::Borrowed(default)) }
    }

    /// The argument at `at`, which must be a whole number.
    pub fn int<'a>(&'a self, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<i64> {
        match self.value(at, ctx)? {
            Value::Any(AnyValue::Int(number)) => Ok(number),
            other => Err(Error::invalid(format!(
                "{}: a whole number is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        }
    }

    /// The argument at `at`, which must be a number.
    pub fn float<'a>(&'a self, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<f64> {
        match self.value(at, ctx)? {
            Value::Any(AnyValue::Int(number)) => Ok(number as f64),
            Value::Any(AnyValue::Double(number)) => Ok(number),
            other => Err(Error::invalid(format!(
                "{}: a number is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        }
    }

    /// The argument at `at`, or `default` if it is missing.
    pub fn flag<'a>(&'a self, at: usize, default: bool, ctx: &mut EvalContext<'_, 'a>) -> Result<bool> {
        match self.value(at, ctx)? {
            Value::Any(AnyValue::Bool(value)) => Ok(value),
            Value::Any(AnyValue::Empty) => Ok(default),
            other => Err(Error::invalid(format!(
                "{}: true or false is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        }
    }

    /// The argument at `at`, which must be a list.
    pub fn list<'a>(&'a self, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<Vec<AnyValue<'a>>> {
        match self.value(at, ctx)? {
            Value::Any(AnyValue::Array(items)) => Ok(items),
            other => Err(Error::invalid(format!(
                "{}: a list is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        }
    }

    /// The argument at `at`, which must be a map.
    pub fn map<'a>(&'a self, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<Vec<KeyValue<'a>>> {
        match self.value(at, ctx)? {
            Value::Any(AnyValue::Map(pairs)) => Ok(pairs),
            other => Err(Error::invalid(format!(
                "{}: a map is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        }
    }

    /// Whether there is an argument at `at`.
    pub fn has(&self, at: usize) -> bool {
        !matches!(self.arguments.get(at), None | Some(Argument::Missing))
    }

    /// The regular expression at `at`. Arguments of this kind are checked when the statement is read.
    pub fn regex(&self, at: usize) -> Result<&GoRegex> {
        match self.arguments.get(at) {
            Some(Argument::Regex(regex)) => Ok(regex),
            _ => Err(Error::invalid(format!("{}: a regular expression is missing", self.function.name))),
        }
    }

    /// Passes the value of the field that the first argument names to `change`, and stores the result unless
    /// it is `None`.
    pub fn change<'a>(
        &'a self,
        ctx: &mut EvalContext<'_, 'a>,
        change: impl FnOnce(Value<'a>, &mut EvalContext<'_, 'a>) -> Result<Option<Value<'a>>>,
    ) -> Result<Value<'a>> {
        let Some(Argument::Value(Expression::Path(path))) = self.arguments.first() else {
            return Err(Error::invalid(format!("{}: the first argument is no field", self.function.name)));
        };
        let old = ctx.get(path)?;
        if let Some(new) = change(old, ctx)? {
            ctx.set(path, new)?;
        }
        Ok(NIL)
    }

    /// Removes the keys for which `is_kept` is false from the map that the first argument names. A record's
    /// attributes are edited in place, without a copy.
    pub fn retain_keys<'a>(
        &'a self,
        ctx: &mut EvalContext<'_, 'a>,
        is_kept: impl Fn(&[u8]) -> bool,
    ) -> Result<Value<'a>> {
        if let Some(Argument::Value(Expression::Path(path))) = self.arguments.first()
            && path.access == Access::Attributes
            && path.keys.is_empty()
        {
            let record = ctx.record(path.place)?;
            if !record.attributes().iter().all(|pair| is_kept(&pair.key)) {
                record.attributes_mut().retain(|pair| is_kept(&pair.key));
            }
            return Ok(NIL);
        }
        self.change_map(ctx, |map, _| {
            let before = map.len();
            map.retain(|pair| is_kept(&pair.key));
            Ok(map.len() < before)
        })
    }

    /// Applies `change` to the map that the first argument names, and stores the map if `change` returns
    /// `true`. Fails if the field is not a map.
    pub fn change_map<'a>(
        &'a self,
        ctx: &mut EvalContext<'_, 'a>,
        change: impl FnOnce(&mut Vec<KeyValue<'a>>, &mut EvalContext<'_, 'a>) -> Result<bool>,
    ) -> Result<Value<'a>> {
        self.change(ctx, |old, ctx| match old {
            Value::Any(AnyValue::Map(mut pairs)) => {
                let has_changed = change(&mut pairs, ctx)?;
                Ok(has_changed.then_some(Value::Any(AnyValue::Map(pairs))))
            }
            other => Err(Error::invalid(format!(
                "{}: a map is needed, not {}",
                self.function.name,
                other.type_name()
            ))),
        })
    }

    /// Evaluates the lambda that is the argument `at` with these parameters.
    pub fn lambda<'a>(
        &'a self,
        at: usize,
        parameters: impl IntoIterator<Item = Value<'a>>,
        ctx: &mut EvalContext<'_, 'a>,
    ) -> Result<Value<'a>> {
        let Some(Argument::Lambda(first, body)) = self.arguments.get(at) else {
            return Err(Error::invalid(format!("{}: a function is missing", self.function.name)));
        };
        ctx.variables.truncate(*first);
        ctx.variables.resize(*first, NIL);
        ctx.variables.extend(parameters);
        body.run(ctx)
    }
}
