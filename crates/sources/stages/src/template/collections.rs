//! Sprig's functions for lists, dictionaries and JSON. Values cannot change here, so `set`, `unset` and `merge` are not defined.

use base::{Error, Result};
use serde_json::Value as Json;
use std::collections::{BTreeMap, HashSet};
use template::Type::{Any, Int, Text};
use template::{Function, TEXT_BYTES_MAX, Value, function, int, text, too_long};

/// Maximum length of the list that `until` returns.
const NUMBERS_MAX: i64 = 100_000;

/// The functions. Each entry gives the name, the types of the fixed parameters, the type of any variadic
/// ones, and the implementation.
#[rustfmt::skip]
pub const FUNCTIONS: &[Function] = &[
    function("list", &[], Some(Any), |_, args| Ok(list(args))),
    function("tuple", &[], Some(Any), |_, args| Ok(list(args))),
    function("first", &[Any], None, |_, args| Ok(items(&args[0])?.first().cloned().unwrap_or(Value::Nil))),
    function("last", &[Any], None, |_, args| Ok(items(&args[0])?.last().cloned().unwrap_or(Value::Nil))),
    function("rest", &[Any], None, |_, args| Ok(list(items(&args[0])?.iter().skip(1)))),
    function("initial", &[Any], None, |_, args| Ok(list(items(&args[0])?.iter().rev().skip(1).rev()))),
    function("reverse", &[Any], None, |_, args| Ok(list(items(&args[0])?.iter().rev()))),
    function("append", &[Any, Any], None, |_, args| Ok(list(items(&args[0])?.iter().chain(&args[1..])))),
    function("prepend", &[Any, Any], None, |_, args| Ok(list(args[1..].iter().chain(items(&args[0])?)))),
    function("concat", &[], Some(Any), |_, args| Ok(list(args.iter().map(items).collect::<Result<Vec<_>>>()?.into_iter().flatten()))),
    function("compact", &[Any], None, |_, args| Ok(list(items(&args[0])?.iter().filter(|item| item.is_true())))),
    function("uniq", &[Any], None, |_, args| {
        let mut seen = HashSet::new();
        Ok(list(items(&args[0])?.iter().filter(|item| seen.insert(identity(item)))))
    }),
    function("without", &[Any], Some(Any), |_, args| Ok(list(items(&args[0])?.iter().filter(|item| !has(&args[1..], item))))),
    function("has", &[Any, Any], None, |_, args| Ok(Value::Bool(args[1].is_true() && has(items(&args[1])?, &args[0])))),
    function("deepEqual", &[Any, Any], None, |_, args| Ok(Value::Bool(has(&args[1..], &args[0])))),
    function("until", &[Int], None, |_, args| match int(args, 0) {
        count @ 0..=NUMBERS_MAX => Ok(Value::List((0..count).map(Value::Int).collect())),
        count => Err(Error::invalid(format!("until: {count} is not between 0 and {NUMBERS_MAX}"))),
    }),
    function("toStrings", &[Any], None, |_, args| Ok(list_of_texts(texts(&args[0])))),
    function("sortAlpha", &[Any], None, |_, args| {
        let mut texts = texts(&args[0]);
        texts.sort_unstable();
        Ok(list_of_texts(texts))
    }),
    function("join", &[Text, Any], None, |_, args| joined(&texts(&args[1]), text(args, 0))),
    function("dict", &[], Some(Any), |_, args| {
        let pairs = args.chunks(2).map(|pair| (pair[0].to_text(), pair.get(1).cloned().unwrap_or(Value::text(""))));
        Ok(Value::map(pairs.collect::<BTreeMap<_, _>>()))
    }),
    function("get", &[Any, Text], None, |_, args| Ok(member(&args[0], text(args, 1))?.cloned().unwrap_or(Value::text("")))),
    function("hasKey", &[Any, Text], None, |_, args| Ok(Value::Bool(member(&args[0], text(args, 1))?.is_some()))),
    function("keys", &[], Some(Any), |_, args| {
        Ok(list_of_texts(args.iter().map(pairs).collect::<Result<Vec<_>>>()?.into_iter().flatten().map(|(key, _)| key)))
    }),
    function("values", &[Any], None, |_, args| Ok(list(pairs(&args[0])?.iter().map(|(_, value)| value)))),
    function("pluck", &[Text], Some(Any), |_, args| {
        Ok(list(args[1..].iter().map(|map| member(map, text(args, 0))).collect::<Result<Vec<_>>>()?.into_iter().flatten()))
    }),
    function("pick", &[Any], Some(Text), |_, args| select(args, true)),
    function("omit", &[Any], Some(Text), |_, args| select(args, false)),
    function("dig", &[Any, Any, Any], Some(Any), |_, args| dig(args)),
    function("toRawJson", &[Any], None, |_, args| Ok(Value::text(json(&args[0]).to_string()))),
    function("toJson", &[Any], None, |_, args| Ok(escape_html(&json(&args[0]).to_string()))),
    function("mustToJson", &[Any], None, |_, args| Ok(escape_html(&json(&args[0]).to_string()))),
    function("toPrettyJson", &[Any], None, |_, args| Ok(escape_html(&format!("{:#}", json(&args[0]))))),
    function("empty", &[Any], None, |_, args| Ok(Value::Bool(!args[0].is_true()))),
    function("coalesce", &[], Some(Any), |_, args| Ok(args.iter().find(|value| value.is_true()).cloned().unwrap_or(Value::Nil))),
    function("all", &[], Some(Any), |_, args| Ok(Value::Bool(args.iter().all(Value::is_true)))),
    function("any", &[], Some(Any), |_, args| Ok(Value::Bool(args.iter().any(Value::is_true)))),
    function("ternary", &[Any, Any, Any], None, |_, args| match args[2] {
        Value::Bool(is_first) => Ok(args[usize::from(!is_first)].clone()),
        _ => Err(expected("true or false", &args[2])),
    }),
    function("typeOf", &[Any], None, |_, args| Ok(Value::text(args[0].type_name()))),
    function("typeIs", &[Text, Any], None, |_, args| Ok(Value::Bool(text(args, 0) == args[1].type_name()))),
    function("kindOf", &[Any], None, |_, args| Ok(Value::text(kind(&args[0])))),
    function("kindIs", &[Text, Any], None, |_, args| Ok(Value::Bool(text(args, 0) == kind(&args[1])))),
];

pub fn list_of_texts<'a>(texts: impl IntoIterator<Item = impl Into<String>>) -> Value<'a> {
    Value::List(texts.into_iter().map(|text| Value::text(text.into())).collect())
}

/// Joins texts, within the limit on the length of a result.
pub fn joined<'a>(texts: &[String], separator: &str) -> Result<Value<'a>> {
    if texts.iter().map(|text| text.len() + separator.len()).sum::<usize>() > TEXT_BYTES_MAX {
        return Err(too_long());
    }
    Ok(Value::text(texts.join(separator)))
}

/// Returns the values that are not nil as texts.
pub fn texts_of(values: &[Value<'_>]) -> Vec<String> {
    values.iter().filter(|value| !matches!(value, Value::Nil)).map(Value::to_text).collect()
}

fn texts(value: &Value<'_>) -> Vec<String> {
    texts_of(items(value).unwrap_or(std::slice::from_ref(value)))
}

fn list<'v, 'a: 'v>(items: impl IntoIterator<Item = &'v Value<'a>>) -> Value<'a> {
    Value::List(items.into_iter().cloned().collect())
}

fn items<'v, 'a>(value: &'v Value<'a>) -> Result<&'v [Value<'a>]> {
    match value {
        Value::List(items) => Ok(items),
        other => Err(expected("a list", other)),
    }
}

fn pairs<'v, 'a>(value: &'v Value<'a>) -> Result<&'v [(String, Value<'a>)]> {
    match value {
        Value::Map(pairs) => Ok(pairs),
        Value::Nil => Ok(&[]),
        other => Err(expected("a dictionary", other)),
    }
}

fn member<'v, 'a>(map: &'v Value<'a>, key: &str) -> Result<Option<&'v Value<'a>>> {
    Ok(pairs(map)?.iter().find(|(name, _)| name == key).map(|(_, value)| value))
}

fn expected(wanted: &str, found: &Value<'_>) -> Error {
    Error::invalid(format!("{wanted} is expected, not {}", found.type_name()))
}

/// Returns a text that is the same for values of equal type and content.
fn identity(value: &Value<'_>) -> String {
    format!("{value:?}")
}

fn has(items: &[Value<'_>], wanted: &Value<'_>) -> bool {
    let wanted = identity(wanted);
    items.iter().any(|item| identity(item) == wanted)
}

/// Implements `pick` (`keeps_named`) and `omit`. The first argument is the dictionary, and the others are
/// keys.
fn select<'a>(args: &[Value<'a>], keeps_named: bool) -> Result<Value<'a>> {
    let names = texts_of(&args[1..]);
    Ok(Value::map(pairs(&args[0])?.iter().filter(|(key, _)| names.contains(key) == keeps_named).cloned()))
}

/// Looks up a path of keys in nested dictionaries: `dig "a" "b" "default" $dict` is `$dict.a.b`, or
/// `"default"` if a key is missing.
fn dig<'a>(args: &[Value<'a>]) -> Result<Value<'a>> {
    let [path @ .., default, root] = args else { return Ok(Value::Nil) };
    let mut value = root;
    for key in path {
        let Some(below) = member(value, &key.to_text())? else { return Ok(default.clone()) };
        value = below;
    }
    Ok(value.clone())
}

fn kind(value: &Value<'_>) -> &'static str {
    match value {
        Value::Nil => "invalid",
        Value::List(_) => "slice",
        Value::Map(_) => "map",
        Value::Time(_) => "struct",
        other => other.type_name(),
    }
}

fn json(value: &Value<'_>) -> Json {
    match value {
        Value::Nil => Json::Null,
        Value::Bool(flag) => (*flag).into(),
        // Go writes whole numbers without a decimal point.
        Value::Float(number) if number.fract() == 0.0 && number.abs() < 9e18 => (*number as i64).into(),
        Value::Float(number) => (*number).into(),
        Value::List(items) => items.iter().map(json).collect(),
        Value::Map(pairs) => pairs.iter().map(|(key, value)| (key.clone(), json(value))).collect(),
        Value::Time(time) => time.timestamp().to_string().into(),
        other => other.as_int().map_or_else(|| other.to_text().into(), Json::from),
    }
}

/// Escapes the characters that Go's encoder escapes beyond those of JSON.
fn escape_html<'a>(json: &str) -> Value<'a> {
    Value::text(json.replace('<', "\\u003c").replace('>', "\\u003e").replace('&', "\\u0026"))
}
