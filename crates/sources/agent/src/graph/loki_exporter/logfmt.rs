//! Formats a log record that has the hint `loki.format: logfmt` as a logfmt line.

use super::{Parts, quoted, string};
use wire::otlp::value::{AnyValue, KeyValue};

type Pairs = Vec<(String, String)>;

pub fn line(parts: &Parts<'_>) -> String {
    let mut pairs = Pairs::new();
    match &parts.body {
        AnyValue::String(text) => {
            let text = String::from_utf8_lossy(text);
            pairs = parse(&text).unwrap_or_else(|| vec![("msg".to_owned(), text.into_owned())]);
        }
        AnyValue::Map(fields) => add_all(&mut pairs, "", fields),
        list @ AnyValue::Array(_) => add(&mut pairs, "body".to_owned(), list),
        other => add(&mut pairs, "msg".to_owned(), other),
    }
    set(&mut pairs, "traceID", parts.trace_id.as_bytes());
    set(&mut pairs, "spanID", parts.span_id.as_bytes());
    set(&mut pairs, "severity", &parts.severity);
    if parts.flags != 0 {
        set(&mut pairs, "flags", parts.flags.to_string().as_bytes());
    }
    add_all(&mut pairs, "attribute_", &parts.attributes);
    add_all(&mut pairs, "resource_", &parts.resource);
    if !parts.scope.name.is_empty() {
        set(&mut pairs, "instrumentation_scope_name", &parts.scope.name);
        set(&mut pairs, "instrumentation_scope_version", &parts.scope.version);
        add_all(&mut pairs, "instrumentation_scope_attribute_", &parts.scope.attributes);
    }
    let write = |(name, value): (String, String)| {
        let value =
            if value.contains(is_special) || value == "null" { quoted(value.as_bytes()) } else { value };
        format!("{}={value}", name.replace(is_special, ""))
    };
    pairs.into_iter().map(write).collect::<Vec<_>>().join(" ")
}

fn is_special(character: char) -> bool {
    character <= ' ' || matches!(character, '=' | '"')
}

fn set(pairs: &mut Pairs, name: &str, value: &[u8]) {
    if !value.is_empty() {
        pairs.push((name.to_owned(), String::from_utf8_lossy(value).into_owned()));
    }
}

fn add_all(pairs: &mut Pairs, prefix: &str, fields: &[KeyValue<'_>]) {
    for field in fields {
        add(pairs, format!("{prefix}{}", String::from_utf8_lossy(&field.key)), &field.value);
    }
}

fn add(pairs: &mut Pairs, name: String, value: &AnyValue<'_>) {
    match value {
        AnyValue::Empty => {}
        AnyValue::Map(fields) => add_all(pairs, &format!("{name}_"), fields),
        AnyValue::Array(items) => {
            items.iter().enumerate().for_each(|(at, item)| add(pairs, format!("{name}_{at}"), item));
        }
        scalar => pairs.push((name, string(scalar))),
    }
}

/// Reads a body that is one line of logfmt. A word without `=` is a key with an empty value.
fn parse(text: &str) -> Option<Pairs> {
    let mut pairs = Pairs::new();
    let mut rest = Some(text.trim()).filter(|text| !text.contains('\n'))?;
    while !rest.is_empty() {
        let (name, tail) = word(rest);
        let (value, tail) = match tail.strip_prefix('=') {
            _ if name.is_empty() => return None,
            Some(tail) if tail.starts_with('"') => {
                let mut strings = serde_json::Deserializer::from_str(tail).into_iter::<String>();
                (strings.next()?.ok()?, tail.get(strings.byte_offset()..)?)
            }
            Some(tail) => {
                let (value, tail) = word(tail);
                (value.to_owned(), tail)
            }
            None => (String::new(), tail),
        };
        pairs.push((name.to_owned(), value));
        rest = tail.trim_start_matches(|character| character <= ' ');
    }
    Some(pairs)
}

fn word(text: &str) -> (&str, &str) {
    text.split_at(text.find(is_special).unwrap_or(text.len()))
}
