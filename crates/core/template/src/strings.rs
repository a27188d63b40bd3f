//! String functions. The template functions of rules and notifications reuse the public functions of this
//! file.

use super::functions::{Context, Function, TEXT_BYTES_MAX, function, int, text, too_long};
use super::value::Type::{Int, Text};
use super::value::{Type, Value};
use crate::go;
use base::{Error, Result};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use smallvec::SmallVec;
use std::borrow::Cow;

/// One call expands at most this many bytes of replacement text.
const EXPANDED_BYTES_MAX: usize = 4 * TEXT_BYTES_MAX;

const ONE: &[Type] = &[Text];
const TWO: &[Type] = &[Text, Text];
const THREE: &[Type] = &[Text, Text, Text];
const COUNTED: &[Type] = &[Int, Text];

pub(super) const FUNCTIONS: &[Function] = &[
    function("ToLower", ONE, None, |_, args| string_value(lower(text(args, 0)))),
    function("lower", ONE, None, |_, args| string_value(lower(text(args, 0)))),
    function("ToUpper", ONE, None, |_, args| string_value(upper(text(args, 0)))),
    function("upper", ONE, None, |_, args| string_value(upper(text(args, 0)))),
    function("title", ONE, None, |_, args| string_value(title(text(args, 0)))),
    function("Trim", TWO, None, |_, args| string_value(trim_set(text(args, 0), text(args, 1)))),
    function("trimAll", TWO, None, |_, args| string_value(trim_set(text(args, 1), text(args, 0)))),
    function("TrimLeft", TWO, None, |_, args| {
        string_value(text(args, 0).trim_start_matches(is_in(text(args, 1))))
    }),
    function("TrimRight", TWO, None, |_, args| {
        string_value(text(args, 0).trim_end_matches(is_in(text(args, 1))))
    }),
    function("TrimPrefix", TWO, None, |_, args| string_value(without_prefix(text(args, 0), text(args, 1)))),
    function("trimPrefix", TWO, None, |_, args| string_value(without_prefix(text(args, 1), text(args, 0)))),
    function("TrimSuffix", TWO, None, |_, args| string_value(without_suffix(text(args, 0), text(args, 1)))),
    function("trimSuffix", TWO, None, |_, args| string_value(without_suffix(text(args, 1), text(args, 0)))),
    function("TrimSpace", ONE, None, |_, args| string_value(text(args, 0).trim())),
    function("trim", ONE, None, |_, args| string_value(text(args, 0).trim())),
    function("Replace", &[Text, Text, Text, Int], None, |_, args| {
        replace(text(args, 0), text(args, 1), text(args, 2), int(args, 3))
    }),
    function("replace", THREE, None, |_, args| replace(text(args, 2), text(args, 0), text(args, 1), -1)),
    function("contains", TWO, None, |_, args| Ok(Value::Bool(text(args, 1).contains(text(args, 0))))),
    function("hasPrefix", TWO, None, |_, args| Ok(Value::Bool(text(args, 1).starts_with(text(args, 0))))),
    function("hasSuffix", TWO, None, |_, args| Ok(Value::Bool(text(args, 1).ends_with(text(args, 0))))),
    function("trunc", COUNTED, None, |_, args| string_value(trunc(int(args, 0), text(args, 1)))),
    function("substr", &[Int, Int, Text], None, |_, args| substr(int(args, 0), int(args, 1), text(args, 2))),
    function("repeat", COUNTED, None, |_, args| string_value(repeat(int(args, 0), text(args, 1))?)),
    function("indent", COUNTED, None, |_, args| string_value(indent("", int(args, 0), text(args, 1))?)),
    function("nindent", COUNTED, None, |_, args| string_value(indent("\n", int(args, 0), text(args, 1))?)),
    function("alignLeft", COUNTED, None, |_, args| align(int(args, 0), text(args, 1), true)),
    function("alignRight", COUNTED, None, |_, args| align(int(args, 0), text(args, 1), false)),
    function("b64enc", ONE, None, |_, args| string_value(base64_encode(text(args, 0).as_bytes()))),
    function("b64dec", ONE, None, |_, args| string_value(base64_decode(text(args, 0)))),
    function("urlencode", ONE, None, |_, args| string_value(url_encode(text(args, 0)))),
    function("urldecode", ONE, None, |_, args| string_value(url_decode(text(args, 0))?)),
    function("regexReplaceAll", THREE, None, |context, args| {
        regex_replace(context, text(args, 0), text(args, 1), text(args, 2), true)
    }),
    function("regexReplaceAllLiteral", THREE, None, |context, args| {
        regex_replace(context, text(args, 0), text(args, 1), text(args, 2), false)
    }),
    function("count", TWO, None, |context, args| {
        let regex = context.regexes.get(text(args, 0))?;
        Ok(Value::Int(regex.find_all(text(args, 1).as_bytes()).count() as i64))
    }),
    function("fromJson", ONE, None, |_, args| Ok(from_json(text(args, 0)))),
    function("__line__", &[], None, |context, _| Ok(Value::text(context.line))),
];

fn string_value<'a>(text: impl Into<String>) -> Result<Value<'a>> {
    Ok(Value::Text(Cow::Owned(text.into())))
}

/// Slices by bytes as Go does. Parts of a character become replacement characters.
fn byte_slice(text: &str, from: usize, to: usize) -> String {
    let bytes = text.as_bytes().get(from..to).unwrap_or(&[]);
    go::decode_utf8(bytes).into_owned()
}

/// Converts to lower case. Like Go, converts each character to a single one.
pub fn lower(text: &str) -> String {
    text.chars().map(|c| c.to_lowercase().next().unwrap_or(c)).collect()
}

/// Converts to upper case, as [`lower`].
pub fn upper(text: &str) -> String {
    text.chars().map(upper_char).collect()
}

fn upper_char(c: char) -> char {
    let mut upper = c.to_uppercase();
    match (upper.next(), upper.next()) {
        (Some(upper), None) => upper,
        _ => c,
    }
}

/// Converts the first letter of each word to upper case.
pub fn title(text: &str) -> String {
    let mut before = ' ';
    let title = text.chars().map(|c| {
        let is_first = match before {
            before if before.is_ascii() => !(before.is_ascii_alphanumeric() || before == '_'),
            before => !before.is_alphanumeric() && before.is_whitespace(),
        };
        before = c;
        if is_first { upper_char(c) } else { c }
    });
    title.collect()
}

fn trim_set<'t>(text: &'t str, set: &str) -> &'t str {
    text.trim_matches(is_in(set))
}

/// Returns a predicate for membership in `set`. It uses binary search, because a linear search of a long set for each character of a long
/// text would take minutes.
fn is_in(set: &str) -> impl Fn(char) -> bool {
    let mut chars: SmallVec<char, 8> = set.chars().collect();
    chars.sort_unstable();
    move |c| chars.binary_search(&c).is_ok()
}

fn without_prefix<'t>(text: &'t str, prefix: &str) -> &'t str {
    text.strip_prefix(prefix).unwrap_or(text)
}

fn without_suffix<'t>(text: &'t str, suffix: &str) -> &'t str {
    text.strip_suffix(suffix).unwrap_or(text)
}

/// Replaces the first `count` matches, or all if it is negative. An empty `old` matches before every character and at
/// the end.
fn replace<'a>(text: &str, old: &str, new: &str, count: i64) -> Result<Value<'a>> {
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    let matches = text.matches(old).count().min(count);
    let grows = new.len().saturating_sub(old.len());
    if matches.saturating_mul(grows).saturating_add(text.len()) > TEXT_BYTES_MAX {
        return Err(too_long());
    }
    string_value(text.replacen(old, new, matches))
}

/// Returns the first `count` bytes of `text`, or the last `-count` bytes if `count` is negative.
fn trunc(count: i64, text: &str) -> String {
    let length = text.len() as i64;
    if count < 0 && length.saturating_add(count) > 0 {
        return byte_slice(text, (length + count) as usize, text.len());
    }
    if count >= 0 && length > count {
        return byte_slice(text, 0, count as usize);
    }
    text.to_owned()
}

/// Returns the bytes from `start` to `end`. A negative `start` means the beginning. Otherwise, an `end` that
/// is negative or too large means the end of `text`. Bounds that remain invalid give Go's error message.
fn substr<'a>(start: i64, end: i64, text: &str) -> Result<Value<'a>> {
    let error =
        |bounds: String| Err(Error::invalid(format!("runtime error: slice bounds out of range {bounds}")));
    let length = text.len() as i64;
    let (from, to) = match (start, end) {
        (..0, ..0) => return error(format!("[:{end}]")),
        (..0, _) if end > length => return error(format!("[:{end}] with length {length}")),
        (..0, _) => (0, end),
        _ if end < 0 || end > length => (start, length),
        _ => (start, end),
    };
    if from > to {
        return error(format!("[{from}:{to}]"));
    }
    string_value(byte_slice(text, from as usize, to as usize))
}

/// Repeats a text.
///
/// # Errors
/// A negative count, or a result that is too long.
pub fn repeat(count: i64, text: &str) -> Result<String> {
    let count = usize::try_from(count).map_err(|_| Error::invalid("strings: negative Repeat count"))?;
    if count.saturating_mul(text.len()) > TEXT_BYTES_MAX {
        return Err(too_long());
    }
    Ok(text.repeat(count))
}

fn indent(begin: &str, spaces: i64, text: &str) -> Result<String> {
    let pad = repeat(spaces, " ")?;
    let lines = text.matches('\n').count() + 1;
    if lines.saturating_mul(pad.len()).saturating_add(text.len()) > TEXT_BYTES_MAX {
        return Err(too_long());
    }
    Ok(format!("{begin}{pad}{}", text.replace('\n', &format!("\n{pad}"))))
}

/// Truncates or pads to `count` characters.
fn align<'a>(count: i64, text: &str, left: bool) -> Result<Value<'a>> {
    let Ok(count) = usize::try_from(count) else { return string_value(text) };
    let length = text.chars().count();
    if length >= count {
        let skipped = if left { 0 } else { length - count };
        return string_value(text.chars().skip(skipped).take(count).collect::<String>());
    }
    let pad = repeat((count - length) as i64, " ")?;
    string_value(if left { format!("{text}{pad}") } else { format!("{pad}{text}") })
}

const BASE64: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

fn base64_encode(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len().div_ceil(3) * 4);
    for chunk in bytes.chunks(3) {
        let byte = |at: usize| u32::from(chunk.get(at).copied().unwrap_or(0));
        let bits = byte(0) << 16 | byte(1) << 8 | byte(2);
        for at in 0..4 {
            let letter = BASE64[(bits >> (18 - 6 * at) & 63) as usize];
            out.push(if at <= chunk.len() { char::from(letter) } else { '=' });
        }
    }
    out
}

/// Decodes base64 with or without padding. For invalid data the result is the error text, as in Loki.
fn base64_decode(text: &str) -> String {
    // Go ignores line breaks.
    let letters: Vec<(usize, u8)> =
        text.bytes().enumerate().filter(|(_, c)| !matches!(c, b'\n' | b'\r')).collect();
    let padding = letters.iter().rev().take(2).take_while(|(_, c)| *c == b'=').count();
    let padded = padding > 0 && letters.len().is_multiple_of(4);
    let body = &letters[..letters.len() - if padded { padding } else { 0 }];
    let error = |at: usize| format!("illegal base64 data at input byte {at}");
    let mut bits = 0u32;
    let mut bit_count = 0;
    let mut out = Vec::with_capacity(body.len());
    for (at, letter) in body {
        let Some(value) = BASE64.iter().position(|known| known == letter) else { return error(*at) };
        bits = bits << 6 | value as u32;
        bit_count += 6;
        if bit_count >= 8 {
            bit_count -= 8;
            out.push((bits >> bit_count) as u8);
        }
    }
    if body.len() % 4 == 1 {
        return error(text.len());
    }
    go::decode_utf8(&out).into_owned()
}

/// Escapes a text for the query of a URL.
pub fn url_encode(text: &str) -> String {
    /// Spaces are not escaped here, because they are replaced by `+` below.
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~').remove(b' ');
    utf8_percent_encode(text, ESCAPED).to_string().replace(' ', "+")
}

/// Resolves the escapes of [`url_encode`].
///
/// # Errors
/// The text of Go for an invalid escape.
pub fn url_decode(text: &str) -> Result<String> {
    // The library lets invalid escapes pass, and Go does not.
    for (at, _) in text.match_indices('%') {
        let digits = &text.as_bytes()[at + 1..text.len().min(at + 3)];
        if digits.len() < 2 || !digits.iter().all(u8::is_ascii_hexdigit) {
            let escape = format!("%{}", go::decode_utf8(digits));
            return Err(Error::invalid(format!("invalid URL escape {}", go::quote(&escape))));
        }
    }
    let bytes: Vec<u8> = percent_decode_str(&text.replace('+', " ")).collect();
    Ok(go::decode_utf8(&bytes).into_owned())
}

/// Replaces all matches of `regex`. With `expands_groups`, `$1` in the replacement stands for the first group.
///
/// # Errors
/// An invalid expression, or a result that is too long.
pub fn regex_replace<'a>(
    context: &mut Context<'_, 'a>,
    regex: &str,
    text: &str,
    replacement: &str,
    expands_groups: bool,
) -> Result<Value<'a>> {
    let regex = context.regexes.get(regex)?;
    let mut out = Vec::new();
    let mut from = 0;
    let mut expanded_bytes = 0;
    for captures in regex.captures_all(text.as_bytes()) {
        let Some(matched) = captures.get(0) else { continue };
        out.extend_from_slice(&text.as_bytes()[from..matched.start()]);
        if expands_groups {
            regex.expand_within(replacement.as_bytes(), &captures, TEXT_BYTES_MAX, &mut out);
        } else {
            out.extend_from_slice(replacement.as_bytes());
        }
        from = matched.end();
        // Count the replacement itself: it may expand to nothing, but expanding it still takes time for each match.
        expanded_bytes += replacement.len();
        if out.len() > TEXT_BYTES_MAX || expanded_bytes > EXPANDED_BYTES_MAX {
            return Err(too_long());
        }
    }
    out.extend_from_slice(&text.as_bytes()[from..]);
    string_value(go::decode_utf8(&out))
}

/// Parses JSON. The result for an invalid text is nil.
fn from_json<'a>(text: &str) -> Value<'a> {
    model::json::from_str(text).map_or(Value::Nil, from_json_value)
}

fn from_json_value<'a>(value: serde_json::Value) -> Value<'a> {
    match value {
        serde_json::Value::Null => Value::Nil,
        serde_json::Value::Bool(value) => Value::Bool(value),
        serde_json::Value::Number(number) => Value::Float(number.as_f64().unwrap_or(0.0)),
        serde_json::Value::String(text) => Value::text(text),
        serde_json::Value::Array(items) => Value::List(items.into_iter().map(from_json_value).collect()),
        serde_json::Value::Object(pairs) => {
            Value::Map(pairs.into_iter().map(|(key, value)| (key, from_json_value(value))).collect())
        }
    }
}
