//! A JSON scanner that is as lenient as the Go package `jsonparser`, and uses its error messages. Only the
//! parts that a caller reads are validated, so the rest of the text may be invalid.

use std::borrow::Cow;

/// Error of invalid JSON, with the message that clients of Loki know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JsonError {
    #[error("Malformed JSON error")]
    Malformed,
    #[error("Value is string, but can't find closing '\"' symbol")]
    String,
    #[error("Value is array, but can't find closing ']' symbol")]
    Array,
    #[error("Value looks like object, but can't find closing '}}' symbol")]
    Object,
    #[error("Unknown value type")]
    UnknownType,
    #[error("Encountered an invalid escape sequence in a string")]
    Escape,
}

/// Type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    String,
    Number,
    Boolean,
    Null,
    Object,
    Array,
}

/// A value in a text.
#[derive(Clone, Copy, Debug)]
pub struct Value<'t> {
    /// The value as written. A string comes without its quotes, but with its escapes.
    pub text: &'t str,
    pub kind: Kind,
    /// Position after the value.
    pub end: usize,
}

/// Position of the first byte at or after `at` that is not white space.
pub fn next_token(text: &str, at: usize) -> Option<usize> {
    let rest = text.as_bytes().get(at..)?;
    Some(at + rest.iter().position(|c| !matches!(c, b' ' | b'\n' | b'\r' | b'\t'))?)
}

/// Finds the end of a string whose contents begin at `at`. Returns the position after the closing quote, and
/// whether the string has escapes.
pub fn string_end(text: &str, at: usize) -> Option<(usize, bool)> {
    let bytes = text.as_bytes();
    let mut from = at;
    let mut has_escapes = false;
    loop {
        let position = from + memchr::memchr2(b'"', b'\\', bytes.get(from..)?)?;
        if bytes[position] == b'"' {
            return Some((position + 1, has_escapes));
        }
        has_escapes = true;
        from = position + 2;
    }
}

/// Position after the object or array that opens at `at`.
pub fn block_end(text: &str, at: usize, open: u8, close: u8) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut at = at;
    let mut level = 0usize;
    loop {
        at += memchr::memchr3(b'"', open, close, bytes.get(at..)?)?;
        match bytes[at] {
            b'"' => at = string_end(text, at + 1)?.0,
            c => {
                level = if c == open { level + 1 } else { level.checked_sub(1)? };
                at += 1;
                if level == 0 {
                    return Some(at);
                }
            }
        }
    }
}

/// Reads the value that begins at or after `at`.
pub fn value(text: &str, at: usize) -> Result<Value<'_>, JsonError> {
    let start = next_token(text, at).ok_or(JsonError::Malformed)?;
    let slice = |from: usize, to: usize| text.get(from..to).unwrap_or("");
    match text.as_bytes()[start] {
        b'"' => {
            let (end, _) = string_end(text, start + 1).ok_or(JsonError::String)?;
            Ok(Value { text: slice(start + 1, end - 1), kind: Kind::String, end })
        }
        b'[' => {
            let end = block_end(text, start, b'[', b']').ok_or(JsonError::Array)?;
            Ok(Value { text: slice(start, end), kind: Kind::Array, end })
        }
        b'{' => {
            let end = block_end(text, start, b'{', b'}').ok_or(JsonError::Object)?;
            Ok(Value { text: slice(start, end), kind: Kind::Object, end })
        }
        first => {
            let rest = &text.as_bytes()[start..];
            let is_end = |c: &u8| matches!(c, b' ' | b'\n' | b'\r' | b'\t' | b',' | b'}' | b']');
            let end = start + rest.iter().position(is_end).unwrap_or(rest.len());
            let text = slice(start, end);
            let kind = match (first, text) {
                (_, "true" | "false") => Kind::Boolean,
                (_, "null") => Kind::Null,
                (b'0'..=b'9' | b'-', _) => Kind::Number,
                _ => return Err(JsonError::UnknownType),
            };
            Ok(Value { text, kind, end })
        }
    }
}

/// Reason why reading an object ended early.
pub enum Stop<S> {
    /// The text is not a valid object, at least from here on.
    Error(JsonError),
    /// The caller needs no further fields.
    Requested(S),
}

impl<S> From<JsonError> for Stop<S> {
    fn from(error: JsonError) -> Self {
        Self::Error(error)
    }
}

/// Calls `each` with every key and value in the object that `text` begins with. Text after the object is
/// ignored.
pub fn for_each_field<'t, S>(
    text: &'t str,
    mut each: impl FnMut(&str, Value<'t>) -> Result<(), Stop<S>>,
) -> Result<(), Stop<S>> {
    let byte = |at: usize| text.as_bytes()[at];
    let mut at = next_token(text, 0).ok_or(JsonError::Object)?;
    if byte(at) != b'{' {
        return Err(JsonError::Object.into());
    }
    at = next_token(text, at + 1).ok_or(JsonError::Malformed)?;
    loop {
        match byte(at) {
            b'}' => return Ok(()),
            b'"' => {}
            _ => return Err(JsonError::Object.into()),
        }
        let (key_end, has_escapes) = string_end(text, at + 1).ok_or(JsonError::Malformed)?;
        let key = text.get(at + 1..key_end - 1).unwrap_or("");
        let key = if has_escapes { unescape(key).ok_or(JsonError::Escape)? } else { Cow::Borrowed(key) };
        at = next_token(text, key_end).ok_or(JsonError::Malformed)?;
        if byte(at) != b':' {
            return Err(JsonError::Malformed.into());
        }
        let value = value(text, at + 1)?;
        each(&key, value)?;
        at = next_token(text, value.end).ok_or(JsonError::Array)?;
        match byte(at) {
            b'}' => return Ok(()),
            b',' => at = next_token(text, at + 1).ok_or(JsonError::Array)?,
            _ => return Err(JsonError::Object.into()),
        }
    }
}

/// Rules for escapes in strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EscapeRules {
    /// Rules of `jsonparser`: the escapes of JSON, and surrogates only in pairs.
    Json,
    /// Rules of Go's own JSON package: `\'` is valid too, and a lone surrogate becomes a replacement
    /// character.
    Go,
}

/// Resolves the escapes in a JSON string. `None` if one is invalid.
pub fn unescape(text: &str) -> Option<Cow<'_, str>> {
    unescape_with(text, EscapeRules::Json)
}

/// Resolves the escapes in a string by the given rules. `None` if one is invalid.
pub fn unescape_with(text: &str, rules: EscapeRules) -> Option<Cow<'_, str>> {
    let Some(first) = memchr::memchr(b'\\', text.as_bytes()) else { return Some(Cow::Borrowed(text)) };
    let (head, mut rest) = text.split_at(first);
    let mut unescaped = String::with_capacity(text.len());
    unescaped.push_str(head);
    while let Some(tail) = rest.strip_prefix('\\') {
        let (c, tail) = escaped_char(tail, rules)?;
        unescaped.push(c);
        let plain_len = memchr::memchr(b'\\', tail.as_bytes()).unwrap_or(tail.len());
        unescaped.push_str(&tail[..plain_len]);
        rest = &tail[plain_len..];
    }
    Some(Cow::Owned(unescaped))
}

/// Reads an escape without its backslash. Returns the character and the text after it.
fn escaped_char(text: &str, rules: EscapeRules) -> Option<(char, &str)> {
    let mut rest = text.chars();
    let c = match rest.next()? {
        c @ ('"' | '\\' | '/') => c,
        '\'' if rules == EscapeRules::Go => '\'',
        'b' => '\x08',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'u' => return unicode_char(rest.as_str(), rules),
        _ => return None,
    };
    Some((c, rest.as_str()))
}

/// Reads a Unicode escape without its `\u`. A character beyond the basic plane consists of two such escapes.
fn unicode_char(text: &str, rules: EscapeRules) -> Option<(char, &str)> {
    let (first, rest) = code_unit(text)?;
    if let Some(c) = char::from_u32(first) {
        return Some((c, rest));
    }
    // `first` is a surrogate, so it needs a second escape to form a pair.
    let second = rest.strip_prefix("\\u").and_then(code_unit);
    match (second.filter(|(low, _)| *low >= 0xdc00), rules) {
        (Some((low, rest)), EscapeRules::Json) => {
            let code = 0x1_0000 + ((first - 0xd800) << 10) + (low - 0xdc00);
            Some((char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER), rest))
        }
        (Some((low @ ..=0xdfff, rest)), EscapeRules::Go) if first < 0xdc00 => {
            Some((char::from_u32(0x1_0000 + ((first - 0xd800) << 10) + (low - 0xdc00))?, rest))
        }
        (_, EscapeRules::Go) => Some((char::REPLACEMENT_CHARACTER, rest)),
        (None, EscapeRules::Json) => None,
    }
}

/// Reads four hexadecimal digits.
fn code_unit(text: &str) -> Option<(u32, &str)> {
    let digits = text.get(..4).filter(|digits| digits.bytes().all(|c| c.is_ascii_hexdigit()))?;
    Some((u32::from_str_radix(digits, 16).ok()?, &text[4..]))
}
