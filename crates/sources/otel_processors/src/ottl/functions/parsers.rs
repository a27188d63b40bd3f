//! Functions that parse strings into maps, and format maps as strings.

use super::function;
use crate::data::{Attributes, UniquePairs, attribute, set_attribute};
use crate::formats::{Quotes, csv_fields, key_value_pairs};
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{Value, lossy};
use crate::text_budget;
use base::{Error, Result};
use wire::otlp::value::{AnyValue, KeyValue};

pub const FUNCTIONS: &[Function] = &[
    function("ParseJSON", "target", |call, ctx| {
        let text = call.text(0, ctx)?;
        let value: serde_json::Value = model::json::from_str(&text)
            .map_err(|error| Error::invalid(format!("ParseJSON: the text is no JSON: {error}")))?;
        match of_json(value) {
            value @ (AnyValue::Map(_) | AnyValue::Array(_)) => Ok(Value::Any(value)),
            _ => Err(Error::invalid("ParseJSON: the text has neither an object nor a list")),
        }
    }),
    function("ParseKeyValue", "target delimiter? pair_delimiter?", parse_pairs),
    function("ToKeyValueString", "target delimiter? pair_delimiter? sort_output?", pairs_as_text),
    function("ParseCSV", "target headers delimiter? header_delimiter? mode?", parse_csv),
    function("ParseSeverity", "target severity_mapping", parse_severity),
    function("URL", "url_string", parse_url),
];

fn text(text: impl Into<Vec<u8>>) -> AnyValue<'static> {
    AnyValue::String(text.into().into())
}

/// Converts a JSON value to an attribute value. All numbers become floats.
fn of_json(value: serde_json::Value) -> AnyValue<'static> {
    match value {
        serde_json::Value::Null => AnyValue::Empty,
        serde_json::Value::Bool(value) => AnyValue::Bool(value),
        serde_json::Value::Number(number) => AnyValue::Double(number.as_f64().unwrap_or(f64::NAN)),
        serde_json::Value::String(value) => text(value),
        serde_json::Value::Array(items) => AnyValue::Array(items.into_iter().map(of_json).collect()),
        serde_json::Value::Object(entries) => {
            let entries = entries.into_iter();
            let pair =
                |(key, value): (String, _)| KeyValue { key: key.into_bytes().into(), value: of_json(value) };
            AnyValue::Map(entries.map(pair).collect())
        }
    }
}

fn parse_pairs<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let input = call.text(0, ctx)?;
    let delimiter = call.text_or(1, "=", ctx)?;
    let between = call.text_or(2, " ", ctx)?;
    Ok(Value::Any(AnyValue::Map(key_value_pairs(&input, &delimiter, &between)?)))
}

fn pairs_as_text<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let mut map = call.map(0, ctx)?;
    let delimiter = call.text_or(1, "=", ctx)?;
    let between = call.text_or(2, " ", ctx)?;
    text_budget::reserve(map.len(), delimiter.len() + between.len())?;
    if call.flag(3, false, ctx)? {
        map.sort_by(|left, right| left.key.cmp(&right.key));
    }
    let escape = |part: &str| {
        if part.contains(&*delimiter) || part.contains(&*between) || part.contains('"') {
            format!("\"{}\"", part.replace('"', "\\\""))
        } else {
            part.to_owned()
        }
    };
    let pair = |pair: KeyValue<'a>| {
        format!("{}{delimiter}{}", escape(&lossy(pair.key)), escape(&lossy(pair.value.into_text())))
    };
    Ok(Value::text(map.into_iter().map(pair).collect::<Vec<_>>().join(&between)))
}

fn parse_csv<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let row = call.text(0, ctx)?;
    let headers = call.text(1, ctx)?;
    let delimiter = call.text_or(2, ",", ctx)?;
    let header_delimiter = if call.has(3) { call.text(3, ctx)? } else { delimiter.clone() };
    let quotes = match &*call.text_or(4, "strict", ctx)? {
        "strict" => Quotes::Strict,
        "lazyQuotes" => Quotes::Lazy,
        "ignoreQuotes" => Quotes::Ignored,
        mode => {
            return Err(Error::invalid(format!(
                "ParseCSV: the mode is strict, lazyQuotes or ignoreQuotes, not {mode:?}"
            )));
        }
    };
    let single = |text: &str| {
        let mut letters = text.chars();
        letters
            .next()
            .filter(|_| letters.next().is_none())
            .ok_or_else(|| Error::invalid("ParseCSV: a delimiter is one character"))
    };
    let fields = csv_fields(row.trim_matches(['\r', '\n']), single(&delimiter)?, quotes)?;
    let names: Vec<&str> = headers.split(single(&header_delimiter)?).collect();
    if names.len() != fields.len() {
        return Err(Error::invalid(format!(
            "ParseCSV: the row has {} fields, not {}",
            fields.len(),
            names.len()
        )));
    }
    let mut map = UniquePairs::default();
    for (name, field) in names.into_iter().zip(fields) {
        map.set(name.as_bytes().to_vec().into(), text(field));
    }
    Ok(Value::Any(AnyValue::Map(map.build())))
}

/// Returns the first level in the mapping for which the target meets at least one criterion.
///
/// A criterion is `{"equals": [...]}`, `{"range": {"min": 400, "max": 499}}` with inclusive bounds, or a
/// class of HTTP status codes such as `{"range": "4xx"}`.
fn parse_severity<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let target = call.value(0, ctx)?.into_any();
    let mapping = call.map(1, ctx)?;
    let number = match &target {
        AnyValue::Int(number) => Some(*number),
        AnyValue::String(_) => None,
        other => {
            let other = Value::Any(other.clone());
            return Err(Error::invalid(format!(
                "ParseSeverity: a text or number is needed, not {}",
                other.type_name()
            )));
        }
    };
    let is_in_range = |range: &AnyValue<'_>| match (range, number) {
        (AnyValue::Map(range), Some(number)) => {
            let bound = |name: &[u8]| match attribute(range, name) {
                Some(AnyValue::Int(bound)) => Some(*bound),
                _ => None,
            };
            bound(b"min").is_some_and(|min| min <= number) && bound(b"max").is_some_and(|max| number <= max)
        }
        (AnyValue::String(range), Some(number)) => {
            matches!(&**range, [digit @ b'2'..=b'5', b'x', b'x'] if i64::from(digit - b'0') == number / 100)
        }
        _ => false,
    };
    let matches = |criterion: &AnyValue<'_>| {
        let AnyValue::Map(criterion) = criterion else { return false };
        let equals = match attribute(criterion, b"equals") {
            Some(AnyValue::Array(values)) => values.contains(&target),
            _ => false,
        };
        equals || attribute(criterion, b"range").is_some_and(is_in_range)
    };
    let level = mapping.into_iter().find(|pair| match &pair.value {
        AnyValue::Array(criteria) => criteria.iter().any(matches),
        _ => false,
    });
    let level = level
        .ok_or_else(|| Error::invalid(format!("ParseSeverity: no level for {:?}", lossy(target.text()))))?;
    Ok(Value::Any(AnyValue::String(level.key)))
}

fn parse_url<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let url = call.text(0, ctx)?;
    let (scheme, rest) =
        url.split_once("://").ok_or_else(|| Error::invalid(format!("URL: {url:?} has no scheme")))?;
    let (rest, fragment) = rest.split_once('#').map_or((rest, ""), |(rest, fragment)| (rest, fragment));
    let (rest, query) = rest.split_once('?').map_or((rest, ""), |(rest, query)| (rest, query));
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    let port = host.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<i64>().ok()?)));
    let (host, port) = port.map_or((host, None), |(host, port)| (host, Some(port)));
    let (name, password) = user.split_once(':').unwrap_or((user, ""));
    let file = path.rsplit('/').next().unwrap_or_default();
    let extension = file.rsplit_once('.').map_or("", |(_, extension)| extension);
    let mut map: Attributes<'a> = Vec::new();
    let mut set = |key: &'static str, value: AnyValue<'static>| {
        set_attribute(&mut map, key.as_bytes().into(), value);
    };
    for (key, value) in
        [("url.original", &*url), ("url.scheme", scheme), ("url.domain", host), ("url.path", path)]
    {
        set(key, text(value));
    }
    for (key, value) in [
        ("url.fragment", fragment),
        ("url.extension", extension),
        ("url.query", query),
        ("url.user_info", user),
        ("url.username", name),
        ("url.password", password),
    ] {
        if !value.is_empty() {
            set(key, text(value));
        }
    }
    if let Some(port) = port {
        set("url.port", AnyValue::Int(port));
    }
    Ok(Value::Any(AnyValue::Map(map)))
}
