//! Finds the `key=value` pairs of a line, as logfmt has them. Other text between them is skipped, and so are strings in quotes.

use crate::value::{Value, split_string};

/// Whether `line` begins with a pair.
pub fn begins_with_pair(line: &[u8]) -> bool {
    matches!(line.first(), Some(b'a'..=b'z' | b'A'..=b'Z' | b'_' | b'@'))
        && line.iter().find(|byte| !is_key_byte(**byte)) == Some(&b'=')
}

fn is_key_byte(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'.' | b'-' | b'@' | 0x80..)
}

/// The keys and values of a line.
pub struct Pairs<'l> {
    rest: &'l [u8],
    /// Whether text that belongs to no pair was skipped.
    pub has_text: bool,
}

impl<'l> Pairs<'l> {
    pub fn new(line: &'l [u8]) -> Self {
        Self { rest: line, has_text: false }
    }

    /// Reads the value at the current position. A string without an end takes the rest of the line.
    fn take_value(&mut self) -> Value<'l> {
        if let Some(quoted) = self.rest.strip_prefix(b"\"") {
            let (value, rest) = split_string(quoted).unwrap_or((quoted, b""));
            self.rest = rest;
            return Value::Quoted(value);
        }
        let length = self.rest.iter().position(|byte| *byte <= b' ').unwrap_or(self.rest.len());
        let (value, rest) = self.rest.split_at(length);
        self.rest = rest;
        Value::Plain(value)
    }
}

impl<'l> Iterator for Pairs<'l> {
    type Item = (&'l [u8], Value<'l>);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let Some(at) = memchr::memchr2(b'=', b'"', self.rest) else {
                self.has_text |= !self.rest.trim_ascii_start().is_empty();
                return None;
            };
            let (before, sign) = self.rest.split_at(at);
            let after_equals = sign.strip_prefix(b"=");
            self.rest = after_equals.unwrap_or(sign);
            let value = self.take_value();
            let key_start = before.iter().rposition(|byte| !is_key_byte(*byte)).map_or(0, |at| at + 1);
            let (gap, key) = before.split_at(key_start);
            self.has_text |= gap.len() > 1;
            // The parameters of a URL are no pairs.
            let stands_alone = matches!(gap.last(), None | Some(..=b' ' | b'[' | b'(' | b',' | b'|'));
            if after_equals.is_some() && stands_alone && !key.is_empty() {
                return Some((key, value));
            }
        }
    }
}
