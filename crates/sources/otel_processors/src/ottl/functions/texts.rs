//! OTTL functions on strings.

use super::function;
use crate::ottl::call::{Call, Function};
use crate::ottl::compare::is_equal;
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{Value, lossy};
use crate::text_budget;
use base::{Error, Result};
use template::{Context as TemplateContext, PRINT_FUNCTIONS, Regexes};
use wire::otlp::value::{AnyValue, KeyValue, from_base64, put_base64};

pub const FUNCTIONS: &[Function] = &[
    function("Concat", "values delimiter", concat),
    function("ConvertCase", "target to_case", |call, ctx| {
        let text = call.text(0, ctx)?;
        Ok(Value::text(match &*call.text(1, ctx)? {
            "lower" => text.to_lowercase(),
            "upper" => text.to_uppercase(),
            "snake" => snake_case(&text),
            "camel" => camel_case(&text),
            other => {
                return Err(Error::invalid(format!(
                    "the case is lower, upper, snake or camel, not {other:?}"
                )));
            }
        }))
    }),
    function("ToLowerCase", "target", |call, ctx| Ok(Value::text(call.text(0, ctx)?.to_lowercase()))),
    function("ToUpperCase", "target", |call, ctx| Ok(Value::text(call.text(0, ctx)?.to_uppercase()))),
    function("ToSnakeCase", "target", |call, ctx| Ok(Value::text(snake_case(&call.text(0, ctx)?)))),
    function("ToCamelCase", "target", |call, ctx| Ok(Value::text(camel_case(&call.text(0, ctx)?)))),
    function("HasPrefix", "value prefix", |call, ctx| {
        Ok(Value::bool(call.text(0, ctx)?.starts_with(&*call.text(1, ctx)?)))
    }),
    function("HasSuffix", "value suffix", |call, ctx| {
        Ok(Value::bool(call.text(0, ctx)?.ends_with(&*call.text(1, ctx)?)))
    }),
    function("TrimPrefix", "value prefix", |call, ctx| {
        let text = call.text(0, ctx)?;
        let prefix = call.text(1, ctx)?;
        Ok(Value::text(text.strip_prefix(&*prefix).unwrap_or(&text).to_owned()))
    }),
    function("TrimSuffix", "value suffix", |call, ctx| {
        let text = call.text(0, ctx)?;
        let suffix = call.text(1, ctx)?;
        Ok(Value::text(text.strip_suffix(&*suffix).unwrap_or(&text).to_owned()))
    }),
    function("Trim", "target replacement?", |call, ctx| {
        let text = call.text(0, ctx)?;
        let cut = call.text_or(1, " ", ctx)?;
        Ok(Value::text(text.trim_matches(|letter| cut.contains(letter)).to_owned()))
    }),
    function("Split", "target delimiter", |call, ctx| {
        let text = call.text(0, ctx)?;
        let delimiter = call.text(1, ctx)?;
        let part = |part: &str| {
            text_budget::reserve(1, size_of::<AnyValue<'_>>())?;
            Ok(AnyValue::String(part.as_bytes().to_vec().into()))
        };
        let parts: Result<Vec<_>> = if delimiter.is_empty() {
            text.chars().map(|letter| part(&letter.to_string())).collect()
        } else {
            text.split(&*delimiter).map(part).collect()
        };
        Ok(Value::Any(AnyValue::Array(parts?)))
    }),
    function("Substring", "target start length utf8_safe?", substring),
    function("IsMatch", "target ~pattern", |call, ctx| {
        let target = call.value(0, ctx)?;
        if target.is_nil() {
            return Ok(Value::bool(false));
        }
        Ok(Value::bool(call.regex(1)?.is_match(&target.into_any().text())))
    }),
    function("ExtractPatterns", "target ~pattern", extract_patterns),
    function("Format", "format_string format_arguments", format_text),
    function("String", "value", |call, ctx| {
        Ok(match call.value(0, ctx)?.into_any() {
            AnyValue::Empty => crate::ottl::value::NIL,
            AnyValue::Bytes(bytes) => Value::text(base::hex::encode(&bytes)),
            value => Value::Any(AnyValue::String(value.into_text())),
        })
    }),
    function("Index", "target value", |call, ctx| {
        let target = call.value(0, ctx)?;
        let wanted = call.value(1, ctx)?;
        let at = match (&target, &wanted) {
            (Value::Any(AnyValue::Array(items)), wanted) => {
                items.iter().position(|item| is_equal(&Value::Any(item.clone()), wanted))
            }
            (Value::Any(AnyValue::String(text)), Value::Any(AnyValue::String(part))) => {
                String::from_utf8_lossy(text).find(&*String::from_utf8_lossy(part))
            }
            _ => return Err(Error::invalid(format!("Index: {} has no places", target.type_name()))),
        };
        Ok(Value::int(at.map_or(-1, |at| at as i64)))
    }),
    function("Base64Encode", "value variant?", |call, ctx| {
        let text = call.text(0, ctx)?;
        let variant = call.text_or(1, "base64", ctx)?;
        let mut out = Vec::new();
        put_base64(&mut out, text.as_bytes());
        let mut out = String::from_utf8_lossy(&out).into_owned();
        if variant.contains("url") {
            out = out.replace('+', "-").replace('/', "_");
        }
        if variant.contains("raw") {
            out.truncate(out.trim_end_matches('=').len());
        }
        Ok(Value::text(out))
    }),
    function("Base64Decode", "value", |call, ctx| {
        let text = call.text(0, ctx)?;
        let bytes = from_base64(text.as_bytes())
            .ok_or_else(|| Error::invalid("Base64Decode: the text is no base64"))?;
        Ok(Value::text(String::from_utf8_lossy(&bytes).into_owned()))
    }),
    function("Decode", "value encoding", decode),
];

/// Converts a glob pattern such as `/user/*/{list,cart}/[0-9]?` into an anchored regular expression. A star
/// also matches slashes.
pub fn glob_as_regex(pattern: &str) -> String {
    let mut regex = String::from("^(?s:");
    let mut letters = pattern.chars().peekable();
    let mut open_lists = 0;
    while let Some(letter) = letters.next() {
        match letter {
            '*' => regex.push_str(".*"),
            '?' => regex.push('.'),
            '[' => {
                regex.push('[');
                regex.extend(letters.next_if(|next| matches!(next, '!' | '^')).map(|_| '^'));
                while let Some(letter) = letters.next() {
                    match letter {
                        ']' | '-' => regex.push(letter),
                        '\\' => push_literal(&mut regex, letters.next().unwrap_or('\\')),
                        _ => push_literal(&mut regex, letter),
                    }
                    if letter == ']' {
                        break;
                    }
                }
            }
            '{' => {
                open_lists += 1;
                regex.push_str("(?:");
            }
            ',' if open_lists > 0 => regex.push('|'),
            '}' if open_lists > 0 => {
                open_lists -= 1;
                regex.push(')');
            }
            '\\' => push_literal(&mut regex, letters.next().unwrap_or('\\')),
            _ => push_literal(&mut regex, letter),
        }
    }
    regex.push_str(")$");
    regex
}

fn push_literal(regex: &mut String, letter: char) {
    if letter.is_ascii_punctuation() {
        regex.push('\\');
    }
    regex.push(letter);
}

fn concat<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let values = call.list(0, ctx)?;
    let delimiter = call.text(1, ctx)?;
    text_budget::reserve(values.len(), delimiter.len())?;
    let text = |value: &AnyValue<'_>| match value {
        AnyValue::Empty => "<nil>".to_owned(),
        AnyValue::Bytes(bytes) => base::hex::encode(bytes),
        other => lossy(other.text()).into_owned(),
    };
    Ok(Value::text(values.iter().map(text).collect::<Vec<_>>().join(&delimiter)))
}

/// Converts `MyMetricName` to `my_metric_name`.
pub fn snake_case(text: &str) -> String {
    let letters: Vec<char> = text.trim().chars().collect();
    let mut out = String::new();
    for (at, letter) in letters.iter().enumerate() {
        let before = at.checked_sub(1).map(|at| letters[at]);
        let after = letters.get(at + 1);
        let is_separator = |letter: char| matches!(letter, '_' | ' ' | '-' | '.');
        if is_separator(*letter) {
            out.push('_');
            continue;
        }
        // A word starts at an upper-case letter that follows a lower-case letter or a digit, or that precedes
        // a lower-case letter: `HTTPServer` becomes `http_server`.
        let begins = before.is_some_and(|before| {
            !is_separator(before)
                && letter.is_uppercase()
                && (before.is_lowercase()
                    || before.is_ascii_digit()
                    || after.is_some_and(|after| after.is_lowercase()))
        });
        if begins {
            out.push('_');
        }
        out.extend(letter.to_lowercase());
    }
    out
}

/// Converts `my_metric_name` to `MyMetricName`.
pub fn camel_case(text: &str) -> String {
    let mut out = String::new();
    let mut is_first = true;
    for letter in text.trim().chars() {
        if matches!(letter, '_' | ' ' | '-' | '.') {
            is_first = true;
        } else if std::mem::take(&mut is_first) {
            out.extend(letter.to_uppercase());
        } else {
            out.push(letter);
        }
    }
    out
}

fn substring<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let text = call.text(0, ctx)?;
    let start = call.int(1, ctx)?;
    let length = call.int(2, ctx)?;
    let start = usize::try_from(start).map_err(|_| Error::invalid("Substring: the start is negative"))?;
    let length = usize::try_from(length).map_err(|_| Error::invalid("Substring: the length is negative"))?;
    let mut end = start.saturating_add(length);
    if end > text.len() {
        return Err(Error::invalid(format!("Substring: the text has only {} bytes", text.len())));
    }
    let mut start = start;
    if call.flag(3, false, ctx)? {
        start = text.ceil_char_boundary(start);
        end = text.floor_char_boundary(end).max(start);
    }
    Ok(Value::text(String::from_utf8_lossy(&text.as_bytes()[start..end]).into_owned()))
}

fn extract_patterns<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let text = call.text(0, ctx)?;
    let regex = call.regex(1)?;
    let mut pairs = Vec::new();
    if let Some(captures) = regex.compiled().captures(text.as_bytes()) {
        for (at, name) in regex.group_names().iter().enumerate() {
            let Some(name) = name.as_ref().filter(|name| !name.is_empty()) else { continue };
            let value = captures.get(at).map_or(&b""[..], |found| found.as_bytes()).to_vec();
            text_budget::reserve(1, value.len())?;
            pairs.push(KeyValue { key: name.as_bytes().into(), value: AnyValue::String(value.into()) });
        }
    }
    Ok(Value::Any(AnyValue::Map(pairs)))
}

fn format_text<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let format = call.text(0, ctx)?;
    let values = call.list(1, ctx)?;
    let texts: Vec<String> = values.iter().map(|value| lossy(value.text()).into_owned()).collect();
    let mut arguments = vec![template::Value::Text(format)];
    arguments.extend(values.iter().zip(&texts).map(|(value, text)| match value {
        AnyValue::Int(number) => template::Value::Int(*number),
        AnyValue::Double(number) => template::Value::Float(*number),
        AnyValue::Bool(value) => template::Value::Bool(*value),
        _ => template::Value::Text(text.as_str().into()),
    }));
    let printf = PRINT_FUNCTIONS.iter().find(|function| function.name == "printf");
    let printf = printf.ok_or_else(|| Error::invalid("Format: the function is missing"))?;
    // `printf` does not read the time.
    let clock = base::Clock::manual(0);
    let mut regexes = Regexes::default();
    let mut context =
        TemplateContext { line: "", ts_ns: 0, clock: &clock, regexes: &mut regexes, host: None };
    let printed = (printf.call)(&mut context, &arguments)?;
    match printed {
        template::Value::Text(text) => Ok(Value::text(text.into_owned())),
        _ => Err(Error::invalid("Format: the result is no text")),
    }
}

fn decode<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let bytes = match call.value(0, ctx)?.into_any() {
        AnyValue::String(bytes) | AnyValue::Bytes(bytes) => bytes,
        other => {
            return Err(Error::invalid(format!(
                "Decode: a text is needed, not {}",
                Value::Any(other).type_name()
            )));
        }
    };
    let encoding = call.text(1, ctx)?;
    if let Some(variant) = encoding.strip_prefix("base64") {
        let plain: Vec<u8> = if variant.contains("url") {
            bytes
                .iter()
                .map(|byte| match byte {
                    b'-' => b'+',
                    b'_' => b'/',
                    other => *other,
                })
                .collect()
        } else {
            bytes.into_owned()
        };
        let decoded = from_base64(&plain)
            .ok_or_else(|| Error::invalid(format!("Decode: the text is no {encoding}")))?;
        return Ok(Value::text(String::from_utf8_lossy(&decoded).into_owned()));
    }
    let known = encoding_rs::Encoding::for_label(encoding.as_bytes());
    let known = known.ok_or_else(|| Error::invalid(format!("Decode: there is no encoding {encoding:?}")))?;
    Ok(Value::text(known.decode(&bytes).0.into_owned()))
}
