//! Translation of character classes and escape sequences: `[a-z]`, `\d`, `\pL`, `\x41`.
//!
//! Within brackets the `regex` crate has operators that Go does not have (nested classes, `&&`, `--`, `~~`). So every
//! character but letters and digits is written as a numeric escape.

use super::syntax::{SyntaxError, error_text};

type Result<T> = std::result::Result<T, SyntaxError>;

/// A class without characters. It stands for a lone surrogate, which Go accepts and which matches nothing.
const EMPTY_CLASS: &str = r"[^\x{0}-\x{10FFFF}]";

/// Code points of surrogates: valid in expressions of Go, but not in Rust.
const SURROGATES: std::ops::RangeInclusive<u32> = 0xD800..=0xDFFF;

/// An expression that matches the character with code point `c`.
pub fn literal(c: u32) -> String {
    match char::from_u32(c) {
        Some(c) => regex_syntax::escape(c.encode_utf8(&mut [0; 4])),
        None => EMPTY_CLASS.to_owned(),
    }
}

/// Translates the class at the start of `text`, which begins with `[`. Returns it and the rest of `text`.
pub fn bracket(text: &str) -> Result<(String, &str)> {
    let mut rest = &text[1..];
    let negated = rest.starts_with('^');
    if negated {
        rest = &rest[1..];
    }
    let mut items = String::new();
    // A `]` in the first position is a literal, as in `[]a]`.
    let mut first = true;
    while first || !rest.starts_with(']') {
        first = false;
        if let Some((class, after)) = posix_class(rest)? {
            items += class;
            rest = after;
        } else if let Some((class, after)) = class_escape(rest)? {
            items += &class;
            rest = after;
        } else {
            let (low, high, after) = range(rest, text)?;
            push_range(&mut items, low, high);
            rest = after;
        }
    }
    let class = match (items.is_empty(), negated) {
        (false, false) => format!("[{items}]"),
        (false, true) => format!("[^{items}]"),
        (true, false) => EMPTY_CLASS.to_owned(),
        (true, true) => r"[\x{0}-\x{10FFFF}]".to_owned(),
    };
    Ok((class, &rest[1..]))
}

/// Parses `[:alpha:]` or `[:^alpha:]`.
fn posix_class(text: &str) -> Result<Option<(&str, &str)>> {
    let Some(name_on) = text.strip_prefix("[:") else { return Ok(None) };
    let Some(end) = name_on.find(":]") else { return Ok(None) };
    let (class, rest) = text.split_at(end + 4);
    let name = &name_on[..end];
    match name.strip_prefix('^').unwrap_or(name) {
        "alnum" | "alpha" | "ascii" | "blank" | "cntrl" | "digit" | "graph" | "lower" | "print" | "punct"
        | "space" | "upper" | "word" | "xdigit" => Ok(Some((class, rest))),
        _ => Err(SyntaxError::new(error_text::CHAR_RANGE, class)),
    }
}

/// Parses one character or a range such as `a-z`. Returns the first and last code point, and the rest of
/// `text`. `whole` is the class, for error messages.
fn range<'t>(text: &'t str, whole: &str) -> Result<(u32, u32, &'t str)> {
    let (low, rest) = class_char(text, whole)?;
    let after_dash = rest.strip_prefix('-').filter(|after| !after.is_empty() && !after.starts_with(']'));
    let Some(after) = after_dash else { return Ok((low, low, rest)) };
    let (high, rest) = class_char(after, whole)?;
    if high < low {
        return Err(SyntaxError::new(error_text::CHAR_RANGE, &text[..text.len() - rest.len()]));
    }
    Ok((low, high, rest))
}

fn class_char<'t>(text: &'t str, whole: &str) -> Result<(u32, &'t str)> {
    match text.chars().next() {
        None => Err(SyntaxError::new(error_text::MISSING_BRACKET, whole)),
        Some('\\') => char_escape(text),
        Some(c) => Ok((c as u32, &text[c.len_utf8()..])),
    }
}

/// Appends the range from `low` to `high`. An end that is a surrogate moves inwards to the nearest valid
/// character, and a range of only surrogates is dropped.
fn push_range(items: &mut String, low: u32, high: u32) {
    let low = if SURROGATES.contains(&low) { SURROGATES.end() + 1 } else { low };
    let high = if SURROGATES.contains(&high) { SURROGATES.start() - 1 } else { high };
    if low > high {
        return;
    }
    push_char(items, low);
    if low < high {
        items.push('-');
        push_char(items, high);
    }
}

fn push_char(items: &mut String, c: u32) {
    match char::from_u32(c) {
        Some(c) if c.is_ascii_alphanumeric() => items.push(c),
        _ => *items += &format!(r"\x{{{c:X}}}"),
    }
}

/// Translates `\d`, `\pN` or `\p{Greek}` at the start of `text` into items for use within brackets.
pub fn class_escape(text: &str) -> Result<Option<(String, &str)>> {
    let mut chars = text.chars();
    if chars.next() != Some('\\') {
        return Ok(None);
    }
    let class = match chars.next() {
        Some('d') => "0-9",
        Some('D') => "[^0-9]",
        Some('s') => r"\t\n\x0C\r\x20",
        Some('S') => r"[^\t\n\x0C\r\x20]",
        Some('w') => "0-9A-Za-z_",
        Some('W') => "[^0-9A-Za-z_]",
        Some('p') => return unicode_class(text, false).map(Some),
        Some('P') => return unicode_class(text, true).map(Some),
        _ => return Ok(None),
    };
    Ok(Some((class.to_owned(), chars.as_str())))
}

/// Translates `\pN`, `\p{Greek}` or `\p{^Greek}`.
fn unicode_class(text: &str, negated: bool) -> Result<(String, &str)> {
    let after = &text[2..];
    let (name, rest) = match after.strip_prefix('{') {
        Some(braced) => {
            braced.split_once('}').ok_or_else(|| SyntaxError::new(error_text::CHAR_RANGE, text))?
        }
        None => after.split_at(after.chars().next().map_or(0, char::len_utf8)),
    };
    let part = &text[..text.len() - rest.len()];
    let (name, negated) = match name.strip_prefix('^') {
        Some(name) => (name, !negated),
        None => (name, negated),
    };
    let class = unicode_table(name).ok_or_else(|| SyntaxError::new(error_text::CHAR_RANGE, part))?;
    Ok((if negated { format!("[^{class}]") } else { class }, rest))
}

/// Returns the class of a Unicode general category (`gc`) or script (`sc`). Go has no other properties.
fn unicode_table(name: &str) -> Option<String> {
    if name.is_empty() || !name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b' '))
    {
        return None;
    }
    if matches!(name.to_ascii_lowercase().as_str(), "cs" | "surrogate") {
        return Some(EMPTY_CLASS.to_owned());
    }
    ["gc", "sc"]
        .into_iter()
        .map(|kind| format!(r"\p{{{kind}={name}}}"))
        .find(|class| regex_syntax::Parser::new().parse(class).is_ok())
}

/// Parses the escaped character at the start of `text`, which begins with `\`. Returns its code point.
pub fn char_escape(text: &str) -> Result<(u32, &str)> {
    let after = &text[1..];
    let Some(c) = after.chars().next() else {
        return Err(SyntaxError::new(error_text::TRAILING_BACKSLASH, ""));
    };
    let rest = &after[c.len_utf8()..];
    let error = |rest: &str| Err(SyntaxError::new(error_text::ESCAPE, &text[..text.len() - rest.len()]));
    let is_octal = |text: &str| text.starts_with(|c: char| ('0'..='7').contains(&c));
    let code = match c {
        // A single digit, as in `\1`, is a back reference in other languages. Go has no back references.
        '1'..='7' if !is_octal(rest) => return error(rest),
        '0'..='7' => return Ok(octal(after)),
        'x' => return hex(rest).or_else(error),
        'a' => 0x07,
        'f' => 0x0C,
        'n' => 0x0A,
        'r' => 0x0D,
        't' => 0x09,
        'v' => 0x0B,
        c if c.is_ascii() && !c.is_ascii_alphanumeric() => c as u32,
        _ => return error(rest),
    };
    Ok((code, rest))
}

/// Parses up to three octal digits.
fn octal(text: &str) -> (u32, &str) {
    let digits = text.bytes().take(3).take_while(|b| (b'0'..=b'7').contains(b)).count();
    (text.bytes().take(digits).fold(0, |code, b| code * 8 + u32::from(b - b'0')), &text[digits..])
}

/// Parses two hexadecimal digits, or any number of digits in braces. On failure, returns the text after the
/// offending character, so that the caller knows how much to quote in the error.
fn hex(text: &str) -> std::result::Result<(u32, &str), &str> {
    let mut chars = text.chars();
    let braced = text.starts_with('{');
    if braced {
        chars.next();
    }
    let mut code = 0u32;
    let mut digits = 0;
    while braced || digits < 2 {
        match chars.next() {
            Some('}') if braced && digits > 0 => return Ok((code, chars.as_str())),
            Some(c) if c.is_ascii_hexdigit() => {
                code = code * 16 + c.to_digit(16).unwrap_or(0);
                digits += 1;
            }
            // Go reads two characters before it checks the first one, and quotes both.
            Some(_) if !braced && digits == 0 => {
                chars.next();
                return Err(chars.as_str());
            }
            _ => return Err(chars.as_str()),
        }
        if code > char::MAX as u32 {
            return Err(chars.as_str());
        }
    }
    Ok((code, chars.as_str()))
}
