//! Functions of numbers, and type checks.

use super::function;
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{NIL, Value, lossy};
use base::{Error, Result};
use std::net::IpAddr;
use template::go;
use wire::otlp::value::AnyValue;

pub const FUNCTIONS: &[Function] = &[
    function("Bool", "value", |call, ctx| {
        Ok(match call.value(0, ctx)?.into_any() {
            AnyValue::Bool(value) => Value::bool(value),
            AnyValue::Int(number) => Value::bool(number != 0),
            AnyValue::Double(number) => Value::bool(number != 0.0),
            AnyValue::String(text) => match &*text {
                b"1" | b"t" | b"T" | b"true" | b"TRUE" | b"True" => Value::bool(true),
                b"0" | b"f" | b"F" | b"false" | b"FALSE" | b"False" => Value::bool(false),
                _ => NIL,
            },
            _ => NIL,
        })
    }),
    function("Int", "value", |call, ctx| {
        Ok(match call.value(0, ctx)?.into_any() {
            AnyValue::Int(number) => Value::int(number),
            AnyValue::Double(number) => Value::int(number as i64),
            AnyValue::Bool(value) => Value::int(i64::from(value)),
            AnyValue::String(text) => lossy(text).parse().map_or(NIL, Value::int),
            _ => NIL,
        })
    }),
    function("Double", "value", |call, ctx| Ok(float(call.value(0, ctx)?).map_or(NIL, Value::float))),
    function("Log", "value", |call, ctx| {
        let number = float(call.value(0, ctx)?).filter(|number| *number > 0.0);
        number
            .map(|number| Value::float(number.ln()))
            .ok_or_else(|| Error::invalid("Log: a positive number is needed"))
    }),
    function("ParseInt", "target base", |call, ctx| {
        let text = call.text(0, ctx)?;
        let base = call.int(1, ctx)?;
        let base = u32::try_from(base).ok().filter(|base| matches!(base, 0 | 2..=36));
        let base = base.ok_or_else(|| Error::invalid("ParseInt: the base must be 0, or 2 to 36"))?;
        go::parse_int(&text, base).map(Value::int)
    }),
    function("IsBool", "value", |call, ctx| is(call, ctx, |value| matches!(value, AnyValue::Bool(_)))),
    function("IsInt", "value", |call, ctx| is(call, ctx, |value| matches!(value, AnyValue::Int(_)))),
    function("IsDouble", "value", |call, ctx| is(call, ctx, |value| matches!(value, AnyValue::Double(_)))),
    function("IsString", "value", |call, ctx| is(call, ctx, |value| matches!(value, AnyValue::String(_)))),
    function("IsMap", "value", |call, ctx| is(call, ctx, |value| matches!(value, AnyValue::Map(_)))),
    function("IsList", "value", |call, ctx| is(call, ctx, |value| matches!(value, AnyValue::Array(_)))),
    function("IsEmpty", "value", |call, ctx| {
        is(call, ctx, |value| match value {
            AnyValue::Empty => true,
            AnyValue::String(text) => text.is_empty(),
            AnyValue::Bytes(bytes) => bytes.iter().all(|byte| *byte == 0),
            AnyValue::Array(items) => items.is_empty(),
            AnyValue::Map(pairs) => pairs.is_empty(),
            AnyValue::Int(number) => *number == 0,
            AnyValue::Double(number) => *number == 0.0,
            AnyValue::Bool(value) => !value,
        })
    }),
    function("IsValidLuhn", "value", |call, ctx| {
        let text = match call.value(0, ctx)?.into_any() {
            value @ (AnyValue::Int(_) | AnyValue::String(_)) => value.into_text(),
            other => {
                return Err(Error::invalid(format!(
                    "IsValidLuhn: digits are needed, not {}",
                    Value::Any(other).type_name()
                )));
            }
        };
        if !text.iter().all(u8::is_ascii_digit) {
            return Err(Error::invalid("IsValidLuhn: the text is no number"));
        }
        let digits = text.iter().rev().enumerate().map(|(at, digit)| {
            let digit = u32::from(digit - b'0') * if at % 2 == 1 { 2 } else { 1 };
            if digit > 9 { digit - 9 } else { digit }
        });
        Ok(Value::bool(!text.is_empty() && digits.sum::<u32>() % 10 == 0))
    }),
    function("IsInCIDR", "target networks", is_in_network),
];

fn is<'a>(
    call: &'a Call,
    ctx: &mut EvalContext<'_, 'a>,
    test: impl Fn(&AnyValue<'_>) -> bool,
) -> Result<Value<'a>> {
    match call.value(0, ctx)? {
        Value::Any(value) => Ok(Value::bool(test(&value))),
        Value::Time(_) | Value::Duration(_) => Ok(Value::bool(false)),
    }
}

fn float(value: Value<'_>) -> Option<f64> {
    match value.into_any() {
        AnyValue::Int(number) => Some(number as f64),
        AnyValue::Double(number) => Some(number),
        AnyValue::Bool(value) => Some(f64::from(u8::from(value))),
        AnyValue::String(text) => go::parse_float(&lossy(text)).ok(),
        _ => None,
    }
}

fn is_in_network<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let target = call.text(0, ctx)?;
    let networks = call.list(1, ctx)?;
    let Ok(address) = target.parse::<IpAddr>() else { return Ok(Value::bool(false)) };
    // IPv4 addresses are shifted to the top of 128 bits, so that one kind of mask serves both versions.
    let bits = |address: IpAddr| match address {
        IpAddr::V4(address) => (u128::from(address.to_bits()) << 96, 32),
        IpAddr::V6(address) => (address.to_bits(), 128),
    };
    for network in networks {
        let text = lossy(network.into_text());
        let parsed = text
            .split_once('/')
            .and_then(|(start, length)| Some((start.parse::<IpAddr>().ok()?, length.parse::<u32>().ok()?)));
        let (start, length) =
            parsed.ok_or_else(|| Error::invalid(format!("IsInCIDR: {text:?} is no network")))?;
        let (address_bits, size) = bits(address);
        let (start_bits, _) = bits(start);
        let mask = if length == 0 { 0 } else { u128::MAX << (128 - length.min(size)) };
        if start.is_ipv4() == address.is_ipv4() && address_bits & mask == start_bits & mask {
            return Ok(Value::bool(true));
        }
    }
    Ok(Value::bool(false))
}
