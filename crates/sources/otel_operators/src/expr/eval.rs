//! Evaluates a parsed expression by walking its tree.
//!
//! Every step, and every value that it allocates, is charged against `WORK_BYTES_MAX` (`Scope::charge`).
//! Values that are borrowed from the variables or from literals cost only the step.

use super::Variables;
use super::operand::Operand::{self, Array, Bool, Map, Nil};
use super::parse::{ITEM, Node, Operation};
use crate::record::value_bytes;
use crate::value::{Value, map_of, text};
use base::{Error, Result};
use otel_processors::data::attribute;
use std::borrow::Cow;
use std::cell::Cell;

/// Limit on the work of one evaluation, measured in bytes of the values that it creates. Expressions can come from pod annotations.
pub const WORK_BYTES_MAX: usize = 64 << 20;

/// Additional work that is charged for each step, in bytes.
const STEP_BYTES: usize = 32;

/// Implements a function such as `filter` or `map`. It receives each item of the array, paired with the
/// result of the predicate for that item.
pub type Fold = fn(&mut dyn Iterator<Item = Result<(&Value, Value)>>) -> Result<Value>;

pub const FOLDS: &[(&str, Fold)] = &[
    ("all", |results| Ok(Value::Bool(select(results, false).next().transpose()?.is_none()))),
    ("any", |results| Ok(Value::Bool(select(results, true).next().transpose()?.is_some()))),
    ("none", |results| Ok(Value::Bool(select(results, true).next().transpose()?.is_none()))),
    ("one", |results| {
        Ok(Value::Bool(select(results, true).map(|item| item.map(|_| 1)).sum::<Result<i64>>()? == 1))
    }),
    ("count", |results| {
        select(results, true).map(|item| item.map(|_| 1)).sum::<Result<i64>>().map(Value::Int)
    }),
    ("find", |results| select(results, true).next().unwrap_or(Ok(Value::Empty))),
    ("filter", |results| select(results, true).collect::<Result<_>>().map(Value::Array)),
    ("map", |results| results.map(|result| Ok(result?.1)).collect::<Result<_>>().map(Value::Array)),
];

/// Yields the items whose predicate result equals `wanted`, and passes errors through.
fn select<'v>(
    results: impl Iterator<Item = Result<(&'v Value, Value)>>,
    wanted: bool,
) -> impl Iterator<Item = Result<Value>> {
    let choose = move |(item, result): (&Value, Value)| {
        Ok((Operand::from(result).flag()? == wanted).then(|| item.clone()))
    };
    results.filter_map(move |result| result.and_then(choose).transpose())
}

pub struct Scope<'a> {
    variables: &'a dyn Variables,
    work_bytes: Cell<usize>,
}

/// A scope that adds one variable to the `outer` scope.
struct Binding<'a> {
    name: &'a str,
    value: Operand<'a>,
    outer: &'a dyn Variables,
}

impl Variables for Binding<'_> {
    fn variable(&self, name: &str) -> Operand<'_> {
        if name == self.name { self.value.clone() } else { self.outer.variable(name) }
    }
}

pub fn too_much_work() -> Error {
    Error::limit(format!(
        "the expression makes more than {} MiB of values; simplify it",
        WORK_BYTES_MAX >> 20
    ))
}

impl<'a> Scope<'a> {
    pub fn new(variables: &'a dyn Variables) -> Self {
        Self { variables, work_bytes: Cell::new(0) }
    }

    pub fn eval(&self, node: &'a Node) -> Result<Operand<'a>> {
        self.charge(self.apply(&node.operation, &node.arguments)?)
    }

    fn charge<'v>(&self, value: Operand<'v>) -> Result<Operand<'v>> {
        let bytes = match &value {
            Operand::String(Cow::Owned(text)) => text.len(),
            Array(Cow::Owned(items)) => items.iter().map(|item| STEP_BYTES + value_bytes(item)).sum(),
            Map(Cow::Owned(map)) => {
                map.iter().map(|pair| STEP_BYTES + pair.key.len() + value_bytes(&pair.value)).sum()
            }
            _ => 0,
        };
        self.work_bytes.set(self.work_bytes.get() + STEP_BYTES + bytes);
        if self.work_bytes.get() > WORK_BYTES_MAX { Err(too_much_work()) } else { Ok(value) }
    }

    /// Applies `operation`, evaluating its `arguments` only as needed. The parser has already checked their
    /// number.
    fn apply(&self, operation: &'a Operation, arguments: &'a [Node]) -> Result<Operand<'a>> {
        let argument = |at: usize| self.eval(&arguments[at]);
        let flag = |at: usize| argument(at)?.flag();
        let owned = |at: usize| self.charge(argument(at)?.into_owned()).map(Operand::into_value);
        let all = 0..arguments.len();
        match operation {
            Operation::Literal(value) => Ok(value.into()),
            Operation::Variable(name) => Ok(self.variables.variable(name)),
            Operation::Let(name) => self.eval_with(name, argument(0)?, &arguments[1]),
            Operation::Array => all.map(owned).collect::<Result<_>>().map(Array),
            Operation::Map => {
                let pairs = all.step_by(2).map(|at| Ok((owned(at)?.into_text(), owned(at + 1)?)));
                Ok(Map(map_of(pairs.collect::<Result<Vec<_>>>()?).into()))
            }
            Operation::Member { is_optional } => match argument(0)? {
                Nil if *is_optional => Ok(Nil),
                parent => member(&parent, &argument(1)?),
            },
            Operation::Slice => slice(&argument(0)?, argument(1)?.int()?, argument(2)?.int()?),
            Operation::Not => Ok(Bool(!flag(0)?)),
            Operation::And => {
                if flag(0)? {
                    argument(1)
                } else {
                    Ok(Bool(false))
                }
            }
            Operation::Or => {
                if flag(0)? {
                    Ok(Bool(true))
                } else {
                    argument(1)
                }
            }
            Operation::Coalesce => match argument(0)? {
                Nil => argument(1),
                value => Ok(value),
            },
            Operation::Conditional => argument(if flag(0)? { 1 } else { 2 }),
            Operation::Matches(regex) => match argument(0)? {
                Nil => Ok(Bool(false)),
                value => Ok(Bool(regex.is_match(value.bytes()?))),
            },
            Operation::Binary(binary) => binary(&argument(0)?, &argument(1)?),
            Operation::Call(function) => function(&all.map(argument).collect::<Result<Vec<_>>>()?),
            Operation::Fold(fold) => {
                let array = argument(0)?;
                let mut results = array
                    .items()?
                    .iter()
                    .map(|item| Ok((item, self.eval_with(ITEM, item.into(), &arguments[1])?.into_value())));
                fold(&mut results).map(Operand::from)
            }
        }
    }

    /// Evaluates `node` with the additional variable `name`. Its work is charged to this scope.
    fn eval_with(&self, name: &str, value: Operand<'_>, node: &Node) -> Result<Operand<'static>> {
        let binding = Binding { name, value, outer: self.variables };
        let inner = Scope { variables: &binding, work_bytes: self.work_bytes.clone() };
        let result = inner.eval(node)?.into_owned();
        self.work_bytes.set(inner.work_bytes.get());
        self.charge(result)
    }
}

/// Resolves an index, which counts from the end if it is negative.
fn position(index: i64, length: usize) -> i64 {
    if index < 0 { index + length as i64 } else { index }
}

pub fn member<'a>(parent: &Operand<'a>, key: &Operand<'_>) -> Result<Operand<'a>> {
    let index = |length: usize| {
        let at = usize::try_from(position(key.int()?, length)).ok().filter(|at| *at < length);
        at.ok_or_else(|| Error::invalid(format!("an index is outside of the length {length}")))
    };
    match parent {
        Map(Cow::Borrowed(map)) => Ok(attribute(map, key.bytes()?).map_or(Nil, Operand::from)),
        Map(map) => Ok(attribute(map, key.bytes()?).cloned().map_or(Nil, Operand::from)),
        Array(items) => Ok(items[index(items.len())?].clone().into()),
        Operand::String(text) if matches!(key, Operand::Int(_)) => {
            Ok(Operand::Int(text[index(text.len())?].into()))
        }
        _ => Err(parent.mismatch("a map or an array")),
    }
}

pub fn slice(whole: &Operand<'_>, from: i64, to: i64) -> Result<Operand<'static>> {
    let range = |length: usize| {
        let [from, to] = [from, to].map(|index| position(index, length).clamp(0, length as i64) as usize);
        from.min(to)..to
    };
    match whole {
        Operand::String(string) => Ok(text(&string[range(string.len())]).into()),
        _ => whole.items().map(|items| Array(items[range(items.len())].to_vec().into())),
    }
}
