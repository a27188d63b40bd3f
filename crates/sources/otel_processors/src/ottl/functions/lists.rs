//! Functions of lists and maps.

use super::function;
use crate::data::{UniquePairs, attribute};
use crate::ottl::call::{Call, Function};
use crate::ottl::compare::{is_equal, order};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{NIL, Value, lossy};
use base::{Error, Result};
use std::cmp::Ordering;
use wire::otlp::value::{AnyValue, KeyValue};

pub const FUNCTIONS: &[Function] = &[
    function("Len", "target", |call, ctx| {
        Ok(Value::int(match call.value(0, ctx)?.into_any() {
            AnyValue::String(text) => text.len(),
            AnyValue::Bytes(bytes) => bytes.len(),
            AnyValue::Array(items) => items.len(),
            AnyValue::Map(pairs) => pairs.len(),
            other => {
                return Err(Error::invalid(format!("Len: {} has no length", Value::Any(other).type_name())));
            }
        } as i64))
    }),
    function("Keys", "target", |call, ctx| {
        let keys = call.map(0, ctx)?.into_iter().map(|pair| AnyValue::String(pair.key));
        Ok(Value::Any(AnyValue::Array(keys.collect())))
    }),
    function("Values", "target", |call, ctx| {
        let values = call.map(0, ctx)?.into_iter().map(|pair| pair.value);
        Ok(Value::Any(AnyValue::Array(values.collect())))
    }),
    function("Coalesce", "values", |call, ctx| {
        let mut values = call.list(0, ctx)?.into_iter();
        Ok(values.find(|value| *value != AnyValue::Empty).map_or(NIL, Value::Any))
    }),
    function("ContainsValue", "target item", |call, ctx| {
        let items = call.list(0, ctx)?;
        let item = call.value(1, ctx)?;
        Ok(Value::bool(items.into_iter().any(|other| is_equal(&Value::Any(other), &item))))
    }),
    function("Sort", "target order?", sort),
    function("SliceToMap", "target key_path? value_path?", slice_to_map),
    function("All", "source >predicate", |call, ctx| {
        for (key, value) in elements(call, ctx)?.0 {
            if !is_true(call, 1, key, value, ctx)? {
                return Ok(Value::bool(false));
            }
        }
        Ok(Value::bool(true))
    }),
    function("Any", "source >predicate", |call, ctx| {
        for (key, value) in elements(call, ctx)?.0 {
            if is_true(call, 1, key, value, ctx)? {
                return Ok(Value::bool(true));
            }
        }
        Ok(Value::bool(false))
    }),
    function("Find", "source >predicate >mapper?", |call, ctx| {
        for (key, value) in elements(call, ctx)?.0 {
            if is_true(call, 1, key.clone(), value.clone(), ctx)? {
                return if call.has(2) { call.lambda(2, [key, value], ctx) } else { Ok(value) };
            }
        }
        Ok(NIL)
    }),
    function("Filter", "source >predicate", |call, ctx| {
        let (elements, is_map) = elements(call, ctx)?;
        let mut kept = Vec::new();
        for (key, value) in elements {
            if is_true(call, 1, key.clone(), value.clone(), ctx)? {
                kept.push((key, value));
            }
        }
        Ok(collect(kept, is_map))
    }),
    function("MapEach", "source >mapper", |call, ctx| {
        let (elements, is_map) = elements(call, ctx)?;
        let mapped: Result<Vec<_>> = elements
            .into_iter()
            .map(|(key, value)| Ok((key.clone(), call.lambda(1, [key, value], ctx)?)))
            .collect();
        Ok(collect(mapped?, is_map))
    }),
    function("MapKeys", "source >key_mapper", |call, ctx| {
        let mut map = UniquePairs::default();
        for pair in call.map(0, ctx)? {
            let parameters = [Value::Any(AnyValue::String(pair.key)), Value::Any(pair.value.clone())];
            match call.lambda(1, parameters, ctx)? {
                Value::Any(AnyValue::String(key)) => map.set(key, pair.value),
                other => return Err(Error::invalid(format!("MapKeys: a key is {}", other.type_name()))),
            }
        }
        Ok(Value::Any(AnyValue::Map(map.build())))
    }),
    function("Reduce", "source seed >accumulator", |call, ctx| {
        let mut result = call.value(1, ctx)?;
        for (key, value) in elements(call, ctx)?.0 {
            result = call.lambda(2, [result, key, value], ctx)?;
        }
        Ok(result)
    }),
    function("When", ">condition true_value false_value", |call, ctx| match call.lambda(0, [], ctx)? {
        Value::Any(AnyValue::Bool(is_true)) => call.value(if is_true { 1 } else { 2 }, ctx),
        other => Err(Error::invalid(format!("When: the condition is {}", other.type_name()))),
    }),
];

/// The (index or key, value) pairs of a collection, and whether the collection is a map.
type Elements<'a> = (Vec<(Value<'a>, Value<'a>)>, bool);

fn elements<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Elements<'a>> {
    match call.value(0, ctx)? {
        Value::Any(AnyValue::Array(items)) => {
            let items = items.into_iter().enumerate();
            Ok((items.map(|(at, item)| (Value::int(at as i64), Value::Any(item))).collect(), false))
        }
        Value::Any(AnyValue::Map(pairs)) => {
            let pairs = pairs.into_iter();
            let pair = |pair: KeyValue<'a>| (Value::Any(AnyValue::String(pair.key)), Value::Any(pair.value));
            Ok((pairs.map(pair).collect(), true))
        }
        other => Err(Error::invalid(format!(
            "{}: a list or map is needed, not {}",
            call.function.name,
            other.type_name()
        ))),
    }
}

fn collect<'a>(elements: Vec<(Value<'a>, Value<'a>)>, is_map: bool) -> Value<'a> {
    let elements = elements.into_iter();
    Value::Any(if is_map {
        AnyValue::Map(
            elements
                .map(|(key, value)| KeyValue { key: key.into_any().into_text(), value: value.into_any() })
                .collect(),
        )
    } else {
        AnyValue::Array(elements.map(|(_, value)| value.into_any()).collect())
    })
}

fn is_true<'a>(
    call: &'a Call,
    at: usize,
    key: Value<'a>,
    value: Value<'a>,
    ctx: &mut EvalContext<'_, 'a>,
) -> Result<bool> {
    match call.lambda(at, [key, value], ctx)? {
        Value::Any(AnyValue::Bool(value)) => Ok(value),
        other => {
            Err(Error::invalid(format!("{}: the condition is {}", call.function.name, other.type_name())))
        }
    }
}

fn sort<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let mut items = call.list(0, ctx)?;
    let direction = call.text_or(1, "asc", ctx)?;
    let is_simple = |item: &AnyValue<'_>| {
        matches!(item, AnyValue::Int(_) | AnyValue::Double(_) | AnyValue::String(_) | AnyValue::Bool(_))
    };
    if !items.iter().all(is_simple) {
        return Err(Error::invalid("Sort: the list has other items than numbers, texts and truth values"));
    }
    let are_numbers = items.iter().all(|item| matches!(item, AnyValue::Int(_) | AnyValue::Double(_)));
    let compare = |left: &AnyValue<'a>, right: &AnyValue<'a>| {
        if are_numbers {
            order(&Value::Any(left.clone()), &Value::Any(right.clone())).unwrap_or(Ordering::Equal)
        } else {
            left.text().cmp(&right.text())
        }
    };
    match &*direction {
        "asc" => items.sort_by(compare),
        "desc" => items.sort_by(|left, right| compare(right, left)),
        other => return Err(Error::invalid(format!("Sort: the order is asc or desc, not {other:?}"))),
    }
    Ok(Value::Any(AnyValue::Array(items)))
}

fn slice_to_map<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let items = call.list(0, ctx)?;
    let key_path = if call.has(1) { call.list(1, ctx)? } else { Vec::new() };
    let value_path = if call.has(2) { call.list(2, ctx)? } else { Vec::new() };
    let follow = |item: &AnyValue<'a>, path: &[AnyValue<'a>]| -> Option<AnyValue<'a>> {
        path.iter().try_fold(item.clone(), |value, key| match (value, key) {
            (AnyValue::Map(pairs), AnyValue::String(key)) => attribute(&pairs, key).cloned(),
            _ => None,
        })
    };
    let mut map = UniquePairs::default();
    for (at, item) in items.into_iter().enumerate() {
        let key = if key_path.is_empty() {
            AnyValue::String(at.to_string().into_bytes().into())
        } else {
            follow(&item, &key_path).ok_or_else(|| Error::invalid("SliceToMap: an item has no such key"))?
        };
        let AnyValue::String(key) = key else { return Err(Error::invalid("SliceToMap: a key is no text")) };
        let value = follow(&item, &value_path).ok_or_else(|| {
            Error::invalid(format!("SliceToMap: the item {:?} has no such value", lossy(key.clone())))
        })?;
        map.set(key, value);
    }
    Ok(Value::Any(AnyValue::Map(map.build())))
}
