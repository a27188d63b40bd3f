//! Built-in functions of `text/template`: comparisons, logic, and access to elements. The executor evaluates the
//! arguments of `and` and `or` only as far as necessary.

use super::functions::{Function, TEXT_BYTES_MAX, function, too_long};
use super::strings::url_encode;
use super::value::Type::{self, Any};
use super::value::{BasicValue, Value};
use base::{Error, Result};
use std::cmp::Ordering;

const ONE: &[Type] = &[Any];
const TWO: &[Type] = &[Any, Any];

pub(super) const FUNCTIONS: &[Function] = &[
    function("and", ONE, Some(Any), |_, args| Ok(args.last().cloned().unwrap_or(Value::Nil))),
    function("or", ONE, Some(Any), |_, args| Ok(args.last().cloned().unwrap_or(Value::Nil))),
    function("not", ONE, None, |_, args| Ok(Value::Bool(!args.first().is_some_and(Value::is_true)))),
    function("eq", ONE, Some(Any), |_, args| equal(args).map(Value::Bool)),
    function("ne", TWO, None, |_, args| equal(args).map(|equal| Value::Bool(!equal))),
    function("lt", TWO, None, |_, args| order(args).map(|o| Value::Bool(o == Some(Ordering::Less)))),
    function("le", TWO, None, |_, args| {
        order(args).map(|o| Value::Bool(matches!(o, Some(Ordering::Less | Ordering::Equal))))
    }),
    // Go defines `gt` and `ge` as negations. So they are true for NaN, which has no order.
    function("gt", TWO, None, |_, args| {
        order(args).map(|o| Value::Bool(!matches!(o, Some(Ordering::Less | Ordering::Equal))))
    }),
    function("ge", TWO, None, |_, args| order(args).map(|o| Value::Bool(o != Some(Ordering::Less)))),
    function("len", ONE, None, |_, args| len(args)),
    function("index", ONE, Some(Any), |_, args| index(args)),
    function("slice", ONE, Some(Any), |_, args| slice(args)),
    function("call", ONE, Some(Any), |_, args| {
        let function = args.first().unwrap_or(&Value::Nil);
        Err(match function {
            Value::Nil => Error::invalid("call of nil"),
            _ => Error::invalid(format!("non-function of type {}", function.type_name())),
        })
    }),
    function("html", &[], Some(Any), |_, args| escape_args(args, html)),
    function("js", &[], Some(Any), |_, args| escape_args(args, js)),
    function("urlquery", &[], Some(Any), |_, args| escape_args(args, url_encode)),
];

/// Whether the first argument equals any of the others.
fn equal(args: &[Value<'_>]) -> Result<bool> {
    let Some((first, others)) = args.split_first() else { return Ok(false) };
    if others.is_empty() {
        return Err(Error::invalid("missing argument for comparison"));
    }
    for other in others {
        let is_equal = match (first.as_basic(), other.as_basic()) {
            (Some(a), Some(b)) if is_same_type(a, b) => a == b,
            (None, None) => match (first, other) {
                (Value::Nil, Value::Nil) => true,
                (Value::Nil, _) | (_, Value::Nil) => false,
                (Value::Time(a), Value::Time(b)) => a == b,
                _ => {
                    return Err(Error::invalid(format!(
                        "non-comparable type {}: {}",
                        first.to_text(),
                        first.type_name()
                    )));
                }
            },
            _ if matches!(first, Value::Nil) || matches!(other, Value::Nil) => false,
            _ => return Err(incompatible(first, other)),
        };
        if is_equal {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_same_type(a: BasicValue<'_>, b: BasicValue<'_>) -> bool {
    std::mem::discriminant(&a) == std::mem::discriminant(&b)
}

fn incompatible(a: &Value<'_>, b: &Value<'_>) -> Error {
    Error::invalid(format!("incompatible types for comparison: {} and {}", a.type_name(), b.type_name()))
}

/// Order of two arguments; `None` if one is NaN.
fn order(args: &[Value<'_>]) -> Result<Option<Ordering>> {
    let invalid = || Error::invalid("invalid type for comparison");
    let (Some(a), Some(b)) = (args.first(), args.get(1)) else { return Err(invalid()) };
    match (a.as_basic().ok_or_else(invalid)?, b.as_basic().ok_or_else(invalid)?) {
        (BasicValue::Int(a), BasicValue::Int(b)) => Ok(Some(a.cmp(&b))),
        (BasicValue::Float(a), BasicValue::Float(b)) => Ok(a.partial_cmp(&b)),
        (BasicValue::Text(a), BasicValue::Text(b)) => Ok(Some(a.cmp(b))),
        (BasicValue::Bool(_), BasicValue::Bool(_)) => Err(invalid()),
        _ => Err(incompatible(a, b)),
    }
}

fn len<'a>(args: &[Value<'a>]) -> Result<Value<'a>> {
    let item = args.first().unwrap_or(&Value::Nil);
    match (item, item.len()) {
        (_, Some(length)) => Ok(Value::Int(length as i64)),
        (Value::Nil, None) => Err(Error::invalid("len of nil pointer")),
        _ => Err(Error::invalid(format!("len of type {}", item.type_name()))),
    }
}

fn index<'a>(args: &[Value<'a>]) -> Result<Value<'a>> {
    let Some((item, indexes)) = args.split_first() else {
        return Err(Error::invalid("index of untyped nil"));
    };
    if let Value::Nil = item {
        return Err(Error::invalid("index of untyped nil"));
    }
    let mut item = item.clone();
    for index in indexes {
        item = match item.underlying() {
            Value::Fields(_) | Value::Map(_) => match index {
                Value::Text(key) => item.entry(key).unwrap_or(Value::Nil),
                Value::Nil => return Err(Error::invalid("value is nil; should be of type string")),
                _ => {
                    return Err(Error::invalid(format!(
                        "value has type {}; should be string",
                        index.type_name()
                    )));
                }
            },
            Value::List(items) => {
                let at = position(index, items.len())?;
                items.get(at).cloned().ok_or_else(|| Error::invalid("reflect: slice index out of range"))?
            }
            Value::Text(text) => {
                let at = position(index, text.len())?;
                let byte = text
                    .as_bytes()
                    .get(at)
                    .ok_or_else(|| Error::invalid("reflect: string index out of range"))?;
                Value::Int(i64::from(*byte))
            }
            Value::Nil => return Err(Error::invalid("index of nil pointer")),
            _ => return Err(Error::invalid(format!("can't index item of type {}", item.type_name()))),
        };
    }
    Ok(item)
}

/// Converts `index` to a position from 0 up to and including `length`, which is valid as the bound of a
/// slice.
fn position(index: &Value<'_>, length: usize) -> Result<usize> {
    let at = match (index, index.as_int()) {
        (_, Some(at)) => at,
        (Value::Nil, None) => return Err(Error::invalid("cannot index slice/array with nil")),
        _ => return Err(Error::invalid(format!("cannot index slice/array with type {}", index.type_name()))),
    };
    let position = usize::try_from(at).ok().filter(|at| *at <= length);
    position.ok_or_else(|| Error::invalid(format!("index out of range: {at}")))
}

fn slice<'a>(args: &[Value<'a>]) -> Result<Value<'a>> {
    let Some((item, bounds)) = args.split_first() else { return Err(Error::invalid("slice of untyped nil")) };
    if bounds.len() > 3 {
        return Err(Error::invalid(format!("too many slice indexes: {}", bounds.len())));
    }
    let item = item.underlying();
    let length = match item {
        Value::Nil => return Err(Error::invalid("slice of untyped nil")),
        Value::Text(_) if bounds.len() == 3 => return Err(Error::invalid("cannot 3-index slice a string")),
        Value::Text(text) => text.len(),
        Value::List(items) => items.len(),
        _ => return Err(Error::invalid(format!("can't slice item of type {}", item.type_name()))),
    };
    let from = bounds.first().map_or(Ok(0), |bound| position(bound, length))?;
    let to = bounds.get(1).map_or(Ok(length), |bound| position(bound, length))?;
    if from > to {
        return Err(Error::invalid(format!("invalid slice index: {from} > {to}")));
    }
    Ok(match item {
        Value::Text(text) => {
            Value::text(crate::go::decode_utf8(text.as_bytes().get(from..to).unwrap_or(&[])).into_owned())
        }
        Value::List(items) => Value::List(items.get(from..to).unwrap_or(&[]).into()),
        _ => Value::Nil,
    })
}

/// Applies `escape` to the arguments, formatted as `fmt.Sprint` does.
fn escape_args<'a>(args: &[Value<'a>], escape: fn(&str) -> String) -> Result<Value<'a>> {
    let text = match args {
        [Value::Text(text)] => text.to_string(),
        _ => super::print::sprint(args)?,
    };
    // Escaping can lengthen a text sixfold.
    if text.len() > TEXT_BYTES_MAX / 6 {
        return Err(too_long());
    }
    Ok(Value::text(escape(&text)))
}

fn html(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '"' => out.push_str("&#34;"),
            '\'' => out.push_str("&#39;"),
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '\0' => out.push(char::REPLACEMENT_CHARACTER),
            c => out.push(c),
        }
    }
    out
}

fn js(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' | '\'' | '"' => {
                out.push('\\');
                out.push(c);
            }
            '<' | '>' | '&' | '=' | '\0'..='\x1f' => out.push_str(&format!("\\u{:04X}", u32::from(c))),
            c if c.is_control() => out.push_str(&format!("\\u{:04X}", u32::from(c))),
            c => out.push(c),
        }
    }
    out
}
