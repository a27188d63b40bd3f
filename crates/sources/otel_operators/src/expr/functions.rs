//! The functions of expressions.

use super::binary::{add, compare};
use super::eval::{WORK_BYTES_MAX, member, slice, too_much_work};
use super::operand::Operand::{self, Array, Bool, Float, Int, Map, Nil, Time};
use super::operand::format_time;
use crate::json;
use crate::value::{Value, text, to_json};
use base::{Error, Result};
use std::cmp::Ordering;
use std::ops::RangeInclusive;
use wire::otlp::value::from_base64;

pub type Function = fn(&[Operand<'_>]) -> Output;

type Output = Result<Operand<'static>>;

/// The name, the allowed number of arguments and the implementation of each function. The names of methods
/// begin with a dot.
pub const FUNCTIONS: &[(&str, RangeInclusive<usize>, Function)] = &[
    ("env", 1..=1, |a| string(std::env::var(&*a[0].string()?).unwrap_or_default())),
    ("type", 1..=1, |a| string(a[0].type_name())),
    ("typeOf", 1..=1, |a| string(a[0].type_name())),
    ("string", 1..=1, |a| string(a[0].display())),
    ("int", 1..=1, |a| {
        a[0].int().or_else(|_| a[0].string()?.parse().map_err(|_| unreadable("int"))).map(Int)
    }),
    ("float", 1..=1, |a| {
        a[0].float().or_else(|_| a[0].string()?.parse().map_err(|_| unreadable("float"))).map(Float)
    }),
    ("toJSON", 1..=1, |a| string(format!("{:#}", to_json(&a[0].clone().into_value())))),
    ("fromJSON", 1..=1, |a| json::parse(a[0].bytes()?, false).map(Operand::from)),
    ("toBase64", 1..=1, |a| string(Value::Bytes(a[0].bytes()?.to_vec().into()).into_text())),
    ("fromBase64", 1..=1, |a| string(from_base64(a[0].bytes()?).ok_or_else(|| unreadable("fromBase64"))?)),
    ("len", 1..=1, length),
    ("lower", 1..=1, |a| string(a[0].string()?.to_lowercase())),
    ("upper", 1..=1, |a| string(a[0].string()?.to_uppercase())),
    ("trim", 1..=2, trim),
    ("trimPrefix", 2..=2, |a| string(a[0].bytes()?.strip_prefix(a[1].bytes()?).unwrap_or(a[0].bytes()?))),
    ("trimSuffix", 2..=2, |a| string(a[0].bytes()?.strip_suffix(a[1].bytes()?).unwrap_or(a[0].bytes()?))),
    ("hasPrefix", 2..=2, |a| Ok(Bool(a[0].bytes()?.starts_with(a[1].bytes()?)))),
    ("hasSuffix", 2..=2, |a| Ok(Bool(a[0].bytes()?.ends_with(a[1].bytes()?)))),
    ("indexOf", 2..=2, |a| {
        Ok(Int(memchr::memmem::find(a[0].bytes()?, a[1].bytes()?).map_or(-1, |at| at as i64)))
    }),
    ("lastIndexOf", 2..=2, |a| {
        Ok(Int(memchr::memmem::rfind(a[0].bytes()?, a[1].bytes()?).map_or(-1, |at| at as i64)))
    }),
    ("split", 2..=3, split),
    ("replace", 3..=4, replace),
    ("repeat", 2..=2, repeat),
    ("join", 1..=2, join),
    ("joinHostPort", 2..=2, join_host_port),
    ("abs", 1..=1, |a| {
        Ok(if let Int(number) = a[0] { Int(number.wrapping_abs()) } else { Float(a[0].float()?.abs()) })
    }),
    ("ceil", 1..=1, |a| Ok(Float(a[0].float()?.ceil()))),
    ("floor", 1..=1, |a| Ok(Float(a[0].float()?.floor()))),
    ("round", 1..=1, |a| Ok(Float(a[0].float()?.round()))),
    ("min", 1..=64, |a| extreme(a, Ordering::Less)),
    ("max", 1..=64, |a| extreme(a, Ordering::Greater)),
    ("sum", 1..=1, |a| a[0].items()?.iter().try_fold(Int(0), |sum, item| add(&sum, &item.into()))),
    ("get", 2..=2, |a| Ok(member(&a[0], &a[1]).map_or(Nil, Operand::into_owned))),
    ("first", 1..=1, |a| Ok(member(&a[0], &Int(0)).map_or(Nil, Operand::into_owned))),
    ("last", 1..=1, |a| Ok(member(&a[0], &Int(-1)).map_or(Nil, Operand::into_owned))),
    ("take", 2..=2, |a| slice(&a[0], 0, a[1].int()?)),
    ("reverse", 1..=1, |a| Ok(Array(a[0].items()?.iter().rev().cloned().collect()))),
    ("concat", 1..=64, |a| {
        Ok(Array(a.iter().map(Operand::items).collect::<Result<Vec<_>>>()?.concat().into()))
    }),
    ("keys", 1..=1, |a| {
        Ok(Array(a[0].pairs()?.iter().map(|pair| Value::String(pair.key.clone())).collect()))
    }),
    ("values", 1..=1, |a| Ok(Array(a[0].pairs()?.iter().map(|pair| pair.value.clone()).collect()))),
    ("duration", 1..=1, |a| {
        template::go::parse_duration_ns(&a[0].string()?).map(Int).map_err(|_| unreadable("duration"))
    }),
    ("date", 1..=2, date),
    (".Format", 2..=2, |a| string(format_time(a[0].time_ns()?, &a[1].string()?))),
    (".UTC", 1..=1, |a| a[0].time_ns().map(Time)),
    (".Unix", 1..=1, |a| Ok(Int(a[0].time_ns()?.div_euclid(1_000_000_000)))),
    (".UnixMilli", 1..=1, |a| Ok(Int(a[0].time_ns()?.div_euclid(1_000_000)))),
    (".UnixNano", 1..=1, |a| a[0].time_ns().map(Int)),
];

fn string(value: impl Into<Vec<u8>>) -> Output {
    Ok(text(value).into())
}

fn unreadable(function: &str) -> Error {
    Error::invalid(format!("{function}() cannot convert its argument"))
}

/// Fails if `count` items of `bytes` each would exceed the work limit. It is called before the result is
/// allocated.
fn check_size(count: usize, bytes: usize) -> Result<()> {
    if count.saturating_mul(bytes) > WORK_BYTES_MAX { Err(too_much_work()) } else { Ok(()) }
}

/// Converts an optional count into a limit. A missing or negative count means no limit.
fn limit(count: Option<&Operand<'_>>) -> Result<usize> {
    Ok(usize::try_from(count.map_or(Ok(-1), Operand::int)?).unwrap_or(usize::MAX))
}

fn length(arguments: &[Operand<'_>]) -> Output {
    let length = match &arguments[0] {
        Array(items) => items.len(),
        Map(map) => map.len(),
        other => other.string()?.chars().count(),
    };
    Ok(Int(length as i64))
}

fn trim(arguments: &[Operand<'_>]) -> Output {
    let whole = arguments[0].string()?;
    match arguments.get(1).map(Operand::string).transpose()? {
        Some(letters) => string(whole.trim_matches(|letter| letters.contains(letter))),
        None => string(whole.trim()),
    }
}

fn split(arguments: &[Operand<'_>]) -> Output {
    let whole = arguments[0].string()?;
    let separator = arguments[1].string()?;
    // Rust also matches an empty separator at both ends. Allow one extra part for the empty one at the start,
    // and drop the empty parts.
    let count = limit(arguments.get(2))?.saturating_add(separator.is_empty().into());
    let parts = whole.splitn(count, &*separator).filter(|part| !part.is_empty() || !separator.is_empty());
    check_size(parts.clone().count(), size_of::<Value>())?;
    Ok(Array(parts.map(text).collect()))
}

fn replace(arguments: &[Operand<'_>]) -> Output {
    let whole = arguments[0].string()?;
    let old = arguments[1].string()?;
    let new = arguments[2].string()?;
    check_size(whole.matches(&*old).count(), new.len())?;
    string(whole.replacen(&*old, &new, limit(arguments.get(3))?))
}

fn repeat(arguments: &[Operand<'_>]) -> Output {
    let part = arguments[0].bytes()?;
    let count = limit(arguments.get(1))?;
    check_size(count, part.len().max(1))?;
    string(part.repeat(count))
}

fn join(arguments: &[Operand<'_>]) -> Output {
    let separator = arguments.get(1).map(Operand::bytes).transpose()?.unwrap_or_default();
    let parts = arguments[0].items()?.iter().map(crate::value::as_string).collect::<Result<Vec<_>>>()?;
    check_size(parts.len(), separator.len())?;
    string(parts.join(separator))
}

fn join_host_port(arguments: &[Operand<'_>]) -> Output {
    let host = arguments[0].string()?;
    let port = arguments[1].display();
    string(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

/// Returns the minimum (`Ordering::Less`) or maximum (`Ordering::Greater`) of the arguments, including the
/// items of arrays.
fn extreme(arguments: &[Operand<'_>], wanted: Ordering) -> Output {
    let mut best = Nil;
    for argument in arguments {
        let candidate = match argument {
            Array(items) => extreme(&items.iter().map(Operand::from).collect::<Vec<_>>(), wanted)?,
            other => other.clone().into_owned(),
        };
        if matches!(best, Nil) || compare(&candidate, &best)? == Some(wanted) {
            best = candidate;
        }
    }
    Ok(best)
}

fn date(arguments: &[Operand<'_>]) -> Output {
    let written = arguments[0].string()?;
    let parse = |layout: &str| template::parse_time(layout, &written, &jiff::tz::TimeZone::UTC);
    let time = match arguments.get(1) {
        Some(layout) => parse(&layout.string()?),
        None => {
            ["2006-01-02T15:04:05Z07:00", "2006-01-02 15:04:05", "2006-01-02"].into_iter().find_map(parse)
        }
    };
    time.and_then(|time| time.timestamp().as_nanosecond().try_into().ok())
        .map(Time)
        .ok_or_else(|| unreadable("date"))
}
