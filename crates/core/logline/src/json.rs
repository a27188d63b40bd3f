//! JSON as far as log lines need it: members of objects, and where values end. Texts that are cut or invalid are read as far as they
//! go, so that a truncated line still has its time. The reader in `wire::go_json` rejects such texts.

use std::ops::Range;

/// State at a position in JSON: the nesting depth, and whether the position is inside a string.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Nesting {
    depth: u32,
    is_in_string: bool,
    is_escaped: bool,
}

impl Nesting {
    /// Advances the state by one byte.
    pub fn push(&mut self, byte: u8) {
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'\\' if self.is_in_string => self.is_escaped = true,
            b'"' => self.is_in_string = !self.is_in_string,
            _ if self.is_in_string => {}
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
    }

    /// Whether the current position is inside a string.
    pub fn is_in_string(self) -> bool {
        self.is_in_string
    }

    /// Whether an object, array or string is not complete.
    pub fn is_open(self) -> bool {
        self.depth > 0 || self.is_in_string
    }
}

/// Whether `line` begins as an object with a member.
pub fn begins_object(line: &[u8]) -> bool {
    line.strip_prefix(b"{").is_some_and(|rest| rest.trim_ascii_start().starts_with(b"\""))
}

/// Names and values of the members of `object`, which begins with a brace.
pub fn members(object: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut at = skip_spaces(object, 1);
    std::iter::from_fn(move || {
        if object.get(at) != Some(&b'"') {
            return None;
        }
        let name_end = end_of_string(object, at);
        let name = object.get(at + 1..name_end.saturating_sub(1)).unwrap_or_default();
        let colon = skip_spaces(object, name_end);
        if object.get(colon) != Some(&b':') {
            return None;
        }
        let value = value_at(object, skip_spaces(object, colon + 1));
        at = skip_spaces(object, value.end);
        at = if object.get(at) == Some(&b',') { skip_spaces(object, at + 1) } else { object.len() };
        Some((name, object.get(value).unwrap_or_default()))
    })
}

/// The first element of `array`, which begins with a bracket.
pub fn first_element(array: &[u8]) -> &[u8] {
    array.get(value_at(array, skip_spaces(array, 1))).unwrap_or_default()
}

fn skip_spaces(text: &[u8], at: usize) -> usize {
    let rest = text.get(at..).unwrap_or_default();
    at + rest.iter().take_while(|byte| byte.is_ascii_whitespace()).count()
}

/// The position just past the string that begins at `start`.
fn end_of_string(text: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while let Some(found) = memchr::memchr2(b'"', b'\\', text.get(at..).unwrap_or_default()) {
        at += found;
        if text[at] == b'"' {
            return at + 1;
        }
        // Skip the escaped character, which cannot end the string.
        at += 2;
    }
    text.len()
}

/// The value that begins at `start`.
fn value_at(text: &[u8], start: usize) -> Range<usize> {
    let mut at = start;
    let mut depth = 0usize;
    while let Some(byte) = text.get(at) {
        match byte {
            b'"' => {
                at = end_of_string(text, at);
                continue;
            }
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth == 0 => break,
            b'}' | b']' => depth -= 1,
            b',' if depth == 0 => break,
            _ => {}
        }
        at += 1;
    }
    start..at
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_also_in_damaged_objects() {
        let found = |text: &str| -> Vec<(String, String)> {
            let text_of = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
            members(text.as_bytes()).map(|(name, value)| (text_of(name), text_of(value))).collect()
        };
        let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        assert_eq!(
            found(r#"{ "a" : 1 , "b\"":[{"x":"],"},2],"c":{"d":null} }"#),
            [pair("a", "1 "), pair("b\\\"", r#"[{"x":"],"},2]"#), pair("c", r#"{"d":null} "#)]
        );
        assert_eq!(found(r#"{"a":"cut"#), [pair("a", "\"cut")]);
        for text in ["{", "{}", "{a:1}", "{\"a\"", "{\"a\" 1}"] {
            assert_eq!(found(text), [], "{text}");
        }
        assert_eq!(first_element(b"[ {\"a\":1}, 2]"), b"{\"a\":1}");
        assert_eq!(first_element(b"["), b"");
    }

    #[test]
    fn brackets_in_strings_do_not_count() {
        let mut nesting = Nesting::default();
        br#"{"a":"}\"]"#.iter().for_each(|byte| nesting.push(*byte));
        assert!(nesting.is_open() && nesting.is_in_string());
        br#"x"}"#.iter().for_each(|byte| nesting.push(*byte));
        assert!(!nesting.is_open());
    }
}
