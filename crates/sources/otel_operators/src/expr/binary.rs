//! The binary operators of expressions.

use super::operand::Operand::{self, Array, Bool, Float, Int, Map, Nil, Time};
use super::parse::Operation;
use crate::value::Value;
use base::{Error, Result};
use model::go_regex::GoRegex;
use otel_processors::data::attribute;
use std::cmp::Ordering;

pub type Binary = fn(&Operand<'_>, &Operand<'_>) -> Result<Operand<'static>>;

const COMPARISON: u8 = 3;
const RANGE: u8 = 4;
const SUM: u8 = 5;
pub const PRODUCT: u8 = 6;
pub const POWER: u8 = 7;

const RANGE_ITEMS_MAX: i64 = 100_000;

/// Returns the precedence and the operation for an operator. A higher precedence binds more tightly.
pub fn find(word: &str) -> Option<(u8, Operation)> {
    let (precedence, binary): (u8, Binary) = match word {
        "or" | "||" => return Some((1, Operation::Or)),
        "and" | "&&" => return Some((2, Operation::And)),
        "??" => return Some((POWER + 1, Operation::Coalesce)),
        "==" => (COMPARISON, |a, b| Ok(Bool(equals(a, b)))),
        "!=" => (COMPARISON, |a, b| Ok(Bool(!equals(a, b)))),
        "<" => (COMPARISON, |a, b| Ok(Bool(compare(a, b)?.is_some_and(Ordering::is_lt)))),
        "<=" => (COMPARISON, |a, b| Ok(Bool(compare(a, b)?.is_some_and(Ordering::is_le)))),
        ">" => (COMPARISON, |a, b| Ok(Bool(compare(a, b)?.is_some_and(Ordering::is_gt)))),
        ">=" => (COMPARISON, |a, b| Ok(Bool(compare(a, b)?.is_some_and(Ordering::is_ge)))),
        "in" => (COMPARISON, is_in),
        "contains" => {
            (COMPARISON, |a, b| test_strings(a, b, |a, b| Ok(memchr::memmem::find(a, b).is_some())))
        }
        "startsWith" => (COMPARISON, |a, b| test_strings(a, b, |a, b| Ok(a.starts_with(b)))),
        "endsWith" => (COMPARISON, |a, b| test_strings(a, b, |a, b| Ok(a.ends_with(b)))),
        "matches" => (COMPARISON, |a, b| test_strings(a, b, matches_computed)),
        ".." => (RANGE, range),
        "+" => (SUM, add),
        "-" => (SUM, subtract),
        "*" => (PRODUCT, multiply),
        "/" => (PRODUCT, |a, b| Ok(Float(a.float()? / b.float()?))),
        "%" => (PRODUCT, |a, b| {
            a.int()?
                .checked_rem(b.int()?)
                .map(Int)
                .ok_or_else(|| Error::invalid("the expression divides by zero"))
        }),
        "**" | "^" => (POWER, |a, b| Ok(Float(a.float()?.powf(b.float()?)))),
        _ => return None,
    };
    Some((precedence, Operation::Binary(binary)))
}

fn equals(a: &Operand<'_>, b: &Operand<'_>) -> bool {
    let same = |a: &Value, b: &Value| equals(&a.into(), &b.into());
    match (a, b) {
        (Nil, Nil) => true,
        (Bool(a), Bool(b)) => a == b,
        (Operand::String(a), Operand::String(b)) => a == b,
        (Int(_) | Float(_), Int(_) | Float(_)) | (Time(_), Time(_)) => {
            matches!(compare(a, b), Ok(Some(Ordering::Equal)))
        }
        (Array(a), Array(b)) => a.len() == b.len() && a.iter().zip(b.iter()).all(|(a, b)| same(a, b)),
        (Map(a), Map(b)) => {
            a.len() == b.len() && a.iter().all(|a| attribute(b, &a.key).is_some_and(|b| same(&a.value, b)))
        }
        _ => false,
    }
}

pub fn compare(a: &Operand<'_>, b: &Operand<'_>) -> Result<Option<Ordering>> {
    Ok(match (a, b) {
        (Int(a), Int(b)) | (Time(a), Time(b)) => Some(a.cmp(b)),
        (Operand::String(a), Operand::String(b)) => Some(a.cmp(b)),
        _ => a.float()?.partial_cmp(&b.float()?),
    })
}

fn is_in(item: &Operand<'_>, collection: &Operand<'_>) -> Result<Operand<'static>> {
    Ok(Bool(match (item, collection) {
        (_, Nil) | (Nil, Map(_)) => false,
        (_, Map(map)) => attribute(map, item.bytes()?).is_some(),
        _ => collection.items()?.iter().any(|other| equals(item, &other.into())),
    }))
}

fn test_strings(
    a: &Operand<'_>,
    b: &Operand<'_>,
    test: fn(&[u8], &[u8]) -> Result<bool>,
) -> Result<Operand<'static>> {
    Ok(Bool(!matches!((a, b), (Nil, _) | (_, Nil)) && test(a.bytes()?, b.bytes()?)?))
}

/// Implements `matches` for a pattern that is computed at run time, and is therefore compiled on every call.
fn matches_computed(text: &[u8], pattern: &[u8]) -> Result<bool> {
    let regex = GoRegex::new(&String::from_utf8_lossy(pattern));
    Ok(regex
        .map_err(|_| Error::invalid("the value after `matches` is not a regular expression"))?
        .is_match(text))
}

fn range(first: &Operand<'_>, last: &Operand<'_>) -> Result<Operand<'static>> {
    let first = first.int()?;
    let last = last.int()?;
    if last.saturating_sub(first) >= RANGE_ITEMS_MAX {
        return Err(Error::limit(format!(
            "a range has more than {RANGE_ITEMS_MAX} numbers; compare with its ends instead"
        )));
    }
    Ok(Array((first..=last).map(Value::Int).collect()))
}

pub fn add(a: &Operand<'_>, b: &Operand<'_>) -> Result<Operand<'static>> {
    Ok(match (a, b) {
        (Int(a), Int(b)) => Int(a.wrapping_add(*b)),
        (Time(a), Int(b)) | (Int(b), Time(a)) => Time(a.saturating_add(*b)),
        (Operand::String(_), _) | (_, Operand::String(_)) => {
            Operand::String([a.bytes()?, b.bytes()?].concat().into())
        }
        _ => Float(a.float()? + b.float()?),
    })
}

pub fn subtract(a: &Operand<'_>, b: &Operand<'_>) -> Result<Operand<'static>> {
    Ok(match (a, b) {
        (Int(a), Int(b)) | (Time(a), Time(b)) => Int(a.wrapping_sub(*b)),
        (Time(a), Int(b)) => Time(a.saturating_sub(*b)),
        _ => Float(a.float()? - b.float()?),
    })
}

fn multiply(a: &Operand<'_>, b: &Operand<'_>) -> Result<Operand<'static>> {
    Ok(match (a, b) {
        (Int(a), Int(b)) => Int(a.wrapping_mul(*b)),
        _ => Float(a.float()? * b.float()?),
    })
}
