//! Alloy's standard functions and operators, applied to values that are known before anything runs.
//!
//! Strings may hold environment variables as `${NAME}`, which are replaced when the agent starts. See
//! [`super::placeholder`]. `call` first tries the functions that can keep these placeholders. For all others,
//! the placeholders are replaced before the call.

use super::placeholder;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::{Map, Value, json};

/// Evaluates a function or operator. Returns `None` if the function is unknown or the arguments are invalid.
pub fn call(name: &str, arguments: &[Value]) -> Option<Value> {
    if let Some(value) = of_unchanged_texts(name, arguments) {
        return Some(value);
    }
    let arguments: Vec<Value> = arguments.iter().map(placeholder::replaced).collect();
    let short = name.strip_prefix("string.").unwrap_or(name);
    let value = of_texts(short, &arguments)
        .or_else(|| of_encodings(name, &arguments))
        .or_else(|| of_lists(name, &arguments))
        .or_else(|| operator(name, &arguments))?;
    Some(placeholder::literal(value))
}

/// Evaluates the functions whose result does not depend on the values of variables, so that placeholders can stay in their texts.
fn of_unchanged_texts(name: &str, arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("sys.env" | "env", [Value::String(name)]) => format!("${{{name}}}").into(),
        ("convert.nonsensitive" | "nonsensitive", [value]) => value.clone(),
        ("coalesce", [.., last]) => coalesced(arguments).unwrap_or_else(|| last.clone()),
        ("string.format" | "format", [Value::String(format), values @ ..]) => formatted(format, values)?,
        ("+", [Value::String(first), Value::String(second)]) => {
            placeholder::join([first.as_str(), second]).into()
        }
        ("string.join" | "join", [Value::Array(items), Value::String(separator)]) => {
            let mut parts = Vec::new();
            for item in items {
                parts.extend([separator.as_str(), item.as_str()?]);
            }
            placeholder::join(parts.into_iter().skip(1)).into()
        }
        ("concat" | "array.concat", lists) => {
            let lists: Option<Vec<_>> = lists.iter().map(Value::as_array).collect();
            lists?.into_iter().flatten().cloned().collect()
        }
        _ => return None,
    })
}

/// Returns the first value that is not empty. A variable may be unset, so a plain text after it becomes its
/// default: `${A}` and `x` give `${A:-x}`. No other value can be written as a default, so before such a value,
/// the variable is kept only if it is set now.
fn coalesced(values: &[Value]) -> Option<Value> {
    let mut rest = values.iter().filter(|value| !crate::tree::is_empty(value)).peekable();
    loop {
        let first = rest.next()?;
        let name = first.as_str().and_then(|text| text.strip_prefix("${")?.strip_suffix('}'));
        match (name.filter(|name| !name.contains([':', '}'])), rest.peek()) {
            (Some(name), Some(Value::String(default))) if !default.contains('}') => {
                return Some(format!("${{{name}:-{default}}}").into());
            }
            (Some(_), Some(_)) if placeholder::replaced(first) == "" => {}
            _ => return Some(first.clone()),
        }
    }
}

/// Formats `values` according to a `printf` format string.
fn formatted(format: &str, values: &[Value]) -> Option<Value> {
    let mut parts = Vec::new();
    let mut next = 0;
    let mut rest = format;
    while let Some(at) = rest.find('%') {
        parts.push(rest[..at].to_owned());
        rest = &rest[at + 1..];
        let end = rest.find(|c: char| c.is_ascii_alphabetic() || c == '%')?;
        let options = &rest[..end];
        let verb = rest.as_bytes()[end];
        rest = &rest[end + 1..];
        if verb == b'%' {
            parts.push("%".to_owned());
            continue;
        }
        // An argument index such as `[2]` selects the value to format.
        let place = options
            .find('[')
            .and_then(|start| options[start + 1..].trim_end_matches(']').parse::<usize>().ok());
        next = place.map_or(next, |place| place.saturating_sub(1));
        let options = options.split('[').next().unwrap_or_default();
        parts.push(verb_text(verb, options, values.get(next)?)?);
        next += 1;
    }
    parts.push(rest.to_owned());
    Some(placeholder::join(parts.iter().map(String::as_str)).into())
}

/// Formats one value for the `printf` verb `verb`. `options` are the width and precision, such as `05` or
/// `.2`.
fn verb_text(verb: u8, options: &str, value: &Value) -> Option<String> {
    let text = match verb {
        b's' | b'v' => plain(value),
        b'd' => format!("{:.0}", number(value)?.trunc()),
        b't' => value.as_bool()?.to_string(),
        b'q' => json!(plain(value)).to_string(),
        b'f' => {
            let precision = options.split_once('.').map_or(Some(6), |(_, digits)| digits.parse().ok())?;
            format!("{:.*}", precision, number(value)?)
        }
        b'g' => number(value)?.to_string(),
        b'x' => format!("{:x}", number(value)? as i64),
        _ => return None,
    };
    let width = options.split('.').next().unwrap_or_default();
    let is_left = width.starts_with('-');
    let is_zero = width.starts_with('0');
    let width: usize = width.trim_start_matches(['-', '0']).parse().unwrap_or(0).min(1000);
    Some(match (is_left, is_zero) {
        (true, _) => format!("{text:<width$}"),
        (_, true) => format!("{}{text}", "0".repeat(width.saturating_sub(text.len()))),
        _ => format!("{text:>width$}"),
    })
}

/// A value as text.
pub fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.parse().ok())
}

fn of_texts(name: &str, arguments: &[Value]) -> Option<Value> {
    let texts: Vec<&str> = arguments.iter().map_while(Value::as_str).collect();
    if texts.len() < arguments.len() {
        return None;
    }
    Some(match (name, texts.as_slice()) {
        ("replace", [text, old, new]) => text.replace(old, new).into(),
        ("split", [text, separator]) => text.split(separator).collect(),
        ("to_lower", [text]) => text.to_lowercase().into(),
        ("to_upper", [text]) => text.to_uppercase().into(),
        ("trim", [text, letters]) => text.trim_matches(|letter: char| letters.contains(letter)).into(),
        ("trim_prefix", [text, start]) => text.strip_prefix(start).unwrap_or(text).to_owned().into(),
        ("trim_suffix", [text, end]) => text.strip_suffix(end).unwrap_or(text).to_owned().into(),
        ("trim_space", [text]) => text.trim().into(),
        ("file.path_join", parts) => {
            let path: std::path::PathBuf = parts
                .iter()
                .enumerate()
                .map(|(at, part)| if at > 0 { part.trim_start_matches('/') } else { part })
                .collect();
            path.to_string_lossy().into()
        }
        _ => return None,
    })
}

fn of_encodings(name: &str, arguments: &[Value]) -> Option<Value> {
    let [value] = arguments else {
        return match (name, arguments) {
            ("json_path", [Value::String(text), Value::String(path)]) => {
                json_path(&serde_json::from_str(text).ok()?, path).map(Value::Array)
            }
            _ => None,
        };
    };
    let text = value.as_str();
    let decoded = |bytes: Vec<u8>| String::from_utf8(bytes).ok().map(Value::String);
    match name {
        "encoding.to_json" => Some(value.to_string().into()),
        "encoding.from_json" | "json_decode" => serde_json::from_str(text?).ok(),
        "encoding.from_yaml" | "yaml_decode" => config::yaml::parse(text?).ok(),
        "encoding.to_base64" => Some(STANDARD.encode(text?).into()),
        "encoding.from_base64" | "base64_decode" => decoded(STANDARD.decode(text?).ok()?),
        "encoding.to_URLbase64" => Some(URL_SAFE.encode(text?).into()),
        "encoding.from_URLbase64" => decoded(URL_SAFE.decode(text?).ok()?),
        "encoding.url_encode" => Some(url_encoded(text?).into()),
        "encoding.url_decode" => url_decoded(text?).map(Value::String),
        _ => None,
    }
}

fn url_encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Decodes percent escapes. As in Go, a `%` without two hexadecimal digits is an error and gives `None`.
fn url_decoded(text: &str) -> Option<String> {
    let has_digits =
        |part: &str| part.get(..2).is_some_and(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
    let decoded = percent_decode_str(text).decode_utf8().ok()?;
    text.split('%').skip(1).all(has_digits).then(|| decoded.into_owned())
}

fn of_lists(name: &str, arguments: &[Value]) -> Option<Value> {
    match (name, arguments) {
        (
            "array.combine_maps",
            [Value::Array(first), Value::Array(second), Value::Array(keys), rest @ ..],
        ) => Some(combined(first, second, keys, rest.first() == Some(&Value::Bool(true)))),
        ("array.group_by", [Value::Array(items), Value::String(key), Value::Bool(drops_others)]) => {
            Some(grouped(items, key, *drops_others))
        }
        _ => None,
    }
}

/// Joins each object in `first` with each object in `second` that has the same values for `keys`. With
/// `keeps_all`, objects in `first` without a match are kept too.
fn combined(first: &[Value], second: &[Value], keys: &[Value], keeps_all: bool) -> Value {
    let is_same = |one: &Value, other: &Value| {
        keys.iter()
            .filter_map(Value::as_str)
            .all(|key| one.get(key).is_some_and(|value| other.get(key) == Some(value)))
    };
    let mut found = Vec::new();
    for one in first {
        let before = found.len();
        for other in second.iter().filter(|other| is_same(one, other)) {
            let fields = [one, other].into_iter().filter_map(Value::as_object).flatten();
            found.push(Value::Object(fields.map(|(name, value)| (name.clone(), value.clone())).collect()));
        }
        if keeps_all && found.len() == before {
            found.push(one.clone());
        }
    }
    found.into()
}

/// Groups of objects with the same value for `key`.
fn grouped(items: &[Value], key: &str, drops_others: bool) -> Value {
    let mut groups: Vec<(&str, Vec<Value>)> = Vec::new();
    for item in items {
        let value = match item.get(key).and_then(Value::as_str) {
            Some(value) => value,
            None if drops_others => continue,
            None => "",
        };
        match groups.iter_mut().find(|(other, _)| *other == value) {
            Some((_, group)) => group.push(item.clone()),
            None => groups.push((value, vec![item.clone()])),
        }
    }
    groups.into_iter().map(|(value, items)| json!({key: value, "items": items})).collect()
}

/// The values to which a path such as `.a[0].b` or `[?(@.name == "x")].value` leads.
fn json_path(value: &Value, path: &str) -> Option<Vec<Value>> {
    let mut found = vec![value];
    let mut rest = path.trim_start_matches('$');
    while !rest.is_empty() {
        let step;
        if let Some(inner) = rest.strip_prefix('[') {
            let end = inner.find(']')?;
            step = inner[..end].trim();
            rest = &inner[end + 1..];
        } else {
            let name = rest.strip_prefix('.').unwrap_or(rest);
            let end = name.find(['.', '[']).unwrap_or(name.len());
            step = &name[..end];
            rest = &name[end..];
        }
        found = next_values(&found, step)?;
    }
    Some(found.into_iter().cloned().collect())
}

/// Applies one step of a JSON path to `values`: `*`, an equality filter, an index or a name. Returns `None`
/// for other syntax.
fn next_values<'v>(values: &[&'v Value], step: &str) -> Option<Vec<&'v Value>> {
    let children = |value: &'v Value| -> Vec<&'v Value> {
        match value {
            Value::Array(items) => items.iter().collect(),
            Value::Object(fields) => fields.values().collect(),
            _ => Vec::new(),
        }
    };
    if step == "*" {
        return Some(values.iter().copied().flat_map(children).collect());
    }
    if let Some(condition) = step.strip_prefix("?(") {
        let (field, expected) = condition.trim_end_matches(')').split_once("==")?;
        let field = field.trim().strip_prefix("@.")?;
        let expected: Value = serde_json::from_str(&expected.trim().replace('\'', "\"")).ok()?;
        let items = values.iter().copied().flat_map(children);
        return Some(items.filter(|item| item.get(field) == Some(&expected)).collect());
    }
    let name = step.trim_matches(['\'', '"']);
    if name.is_empty() || step.contains([',', ':', '(']) {
        return None;
    }
    let inner = |value: &'v Value| match step.parse::<usize>() {
        Ok(at) if value.is_array() => value.get(at),
        _ => value.get(name),
    };
    Some(values.iter().copied().filter_map(inner).collect())
}

fn operator(name: &str, arguments: &[Value]) -> Option<Value> {
    match (name, arguments) {
        (super::syntax::ACCESS, [Value::Object(fields), Value::String(name)]) => {
            Some(fields.get(name).cloned().unwrap_or_default())
        }
        (super::syntax::ACCESS, [Value::Array(items), place]) => {
            items.get(usize::try_from(place.as_u64()?).ok()?).cloned()
        }
        ("!", [Value::Bool(value)]) => Some((!value).into()),
        ("&&", [Value::Bool(first), Value::Bool(second)]) => Some((*first && *second).into()),
        ("||", [Value::Bool(first), Value::Bool(second)]) => Some((*first || *second).into()),
        ("==", [first, second]) => Some(is_equal(first, second).into()),
        ("!=", [first, second]) => Some((!is_equal(first, second)).into()),
        ("-", [value]) => of_number(-value.as_f64()?),
        (_, [Value::Number(first), Value::Number(second)]) => {
            let first = first.as_f64()?;
            let second = second.as_f64()?;
            match name {
                "+" => of_number(first + second),
                "-" => of_number(first - second),
                "*" => of_number(first * second),
                "/" => of_number(first / second),
                "%" => of_number(first % second),
                "^" => of_number(first.powf(second)),
                _ => compared(name, first.partial_cmp(&second)?),
            }
        }
        (_, [Value::String(first), Value::String(second)]) => compared(name, first.cmp(second)),
        _ => None,
    }
}

fn is_equal(first: &Value, second: &Value) -> bool {
    first == second
        || matches!((first.as_f64(), second.as_f64()), (Some(first), Some(second)) if first == second)
}

fn compared(name: &str, order: std::cmp::Ordering) -> Option<Value> {
    let is_true = match name {
        "<" => order.is_lt(),
        "<=" => order.is_le(),
        ">" => order.is_gt(),
        ">=" => order.is_ge(),
        _ => return None,
    };
    Some(Value::Bool(is_true))
}

/// Converts a number to JSON, keeping whole numbers as integers.
fn of_number(value: f64) -> Option<Value> {
    const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;
    if value.fract() == 0.0 && value.abs() <= WHOLE_MAX {
        return Some((value as i64).into());
    }
    value.is_finite().then(|| value.into())
}

/// An object without the fields that are null.
pub fn without_nulls(fields: Map<String, Value>) -> Map<String, Value> {
    fields.into_iter().filter(|(_, value)| !value.is_null()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_have_the_values_of_their_documentation() {
        let targets = |text: &str| -> Value { serde_json::from_str(text).unwrap() };
        for (name, arguments, expected) in [
            ("array.concat", json!([[1, 2], [], [true, null]]), json!([1, 2, true, null])),
            ("coalesce", json!(["", "b"]), json!("b")),
            ("coalesce", json!([null, [], false]), json!(false)),
            ("encoding.from_base64", json!(["dGFuZ2VyaW5l"]), json!("tangerine")),
            ("encoding.to_base64", json!(["string123!?$*&()'-=@~"]), json!("c3RyaW5nMTIzIT8kKiYoKSctPUB+")),
            (
                "encoding.to_URLbase64",
                json!(["string123!?$*&()'-=@~"]),
                json!("c3RyaW5nMTIzIT8kKiYoKSctPUB-"),
            ),
            (
                "encoding.url_encode",
                json!(["string123!?$*&()'-=@~"]),
                json!("string123%21%3F%24%2A%26%28%29%27-%3D%40~"),
            ),
            ("encoding.url_decode", json!(["string123%21%3F%24%2A"]), json!("string123!?$*")),
            ("encoding.from_yaml", json!(["key: value"]), json!({"key": "value"})),
            ("file.path_join", json!(["this/is", "a/path"]), json!("this/is/a/path")),
            ("json_path", json!(["{\"key\": \"value\"}", ".key"]), json!(["value"])),
            ("json_path", json!(["{\"key\": \"value\"}", ".nonexists"]), json!([])),
            (
                "json_path",
                json!([
                    "[{\"name\": \"Department\",\"value\": \"IT\"}]",
                    "[?(@.name == \"Department\")].value"
                ]),
                json!(["IT"]),
            ),
            (
                "string.format",
                json!(["There are %d lights, %s!", 4, "Ander"]),
                json!("There are 4 lights, Ander!"),
            ),
            ("string.format", json!(["%[2]s%% %05.1f", 2.25, "x"]), Value::Null),
            ("string.join", json!([["foo", "bar"], ", "]), json!("foo, bar")),
            ("string.replace", json!(["1 + 2 + 3", "+", "-"]), json!("1 - 2 - 3")),
            ("string.split", json!(["", ","]), json!([""])),
            ("string.trim", json!(["foobar", "far"]), json!("oob")),
            ("string.trim_suffix", json!(["helloworld", "world"]), json!("hello")),
            (
                "array.group_by",
                json!([[{"t": "a", "n": 1}, {"n": 2}], "t", true]),
                json!([{"t": "a", "items": [{"t": "a", "n": 1}]}]),
            ),
            ("+", json!([1, 2]), json!(3)),
            ("<=", json!(["a", "b"]), json!(true)),
            ("[]", json!([{"a": 1}, "a"]), json!(1)),
        ] {
            let value = call(name, arguments.as_array().unwrap()).unwrap_or_default();
            assert_eq!(value, expected, "{name} {arguments}");
        }
        let first = r#"[{"instance": "1", "team": "A"}, {"instance": "2"}]"#;
        let second = r#"[{"instance": "1", "cluster": "prod"}]"#;
        let arguments = [targets(first), targets(second), json!(["instance"]), json!(true)];
        assert_eq!(
            call("array.combine_maps", &arguments),
            Some(json!([{"instance": "1", "team": "A", "cluster": "prod"}, {"instance": "2"}]))
        );
    }

    #[test]
    fn variables_stay_in_texts_until_the_agent_starts() {
        let variable = call("sys.env", &[json!("HOST")]).unwrap();
        let joined = call("+", &[json!("cost: $a "), variable.clone()]).unwrap();
        assert_eq!(joined, "cost: $$a ${HOST}");
        assert_eq!(call("coalesce", &[variable, json!("x")]), Some(json!("${HOST:-x}")));
        let path = std::env::var("PATH").unwrap();
        assert_eq!(call("string.to_upper", &[json!("${PATH}")]), Some(json!(path.to_uppercase())));
    }

    #[test]
    fn coalesce_gives_the_first_value_that_is_not_empty_once_variables_are_replaced() {
        let values = [json!("${PATH}"), json!("${TREFOIL_NEVER_SET}"), json!(""), json!("x"), json!(7)];
        let count = values.len();
        for number in 0..count.pow(3) {
            let arguments = [1, count, count * count].map(|unit| values[number / unit % count].clone());
            let mut replaced = arguments.iter().map(placeholder::replaced);
            let expected = replaced.find(|value| *value != "").unwrap_or(json!(""));
            let found = placeholder::replaced(&call("coalesce", &arguments).unwrap());
            assert_eq!(found, expected, "{arguments:?}");
        }
    }
}
