//! Skipping values.

use crate::error::WireError;
use crate::go_json::{Reader, ValueKind};

/// Maximum nesting of objects and arrays.
const DEPTH_MAX: usize = 10_000;

impl<'a> Reader<'a> {
    /// Skips a value and returns its kind.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when it is not valid JSON.
    pub fn skip(&mut self) -> Result<ValueKind, WireError> {
        let kind = match self.peek_token() {
            b'"' => ValueKind::String,
            b'{' => ValueKind::Object,
            b'[' => ValueKind::Array,
            b'n' => ValueKind::Null,
            b't' | b'f' => ValueKind::Bool,
            _ => ValueKind::Number,
        };
        // Stack of the brackets that are currently open. An explicit stack avoids recursion.
        let mut open: Vec<u8> = Vec::new();
        // Each round reads the start of one value. If that value is complete, it then closes all containers
        // that end after it.
        loop {
            if !self.skip_start(&mut open)? && self.skip_ends(&mut open)? {
                return Ok(kind);
            }
            if open.len() > DEPTH_MAX {
                return Err(self.error("skip", "exceeded max depth"));
            }
        }
    }

    /// Skips a scalar or an empty object or array, and returns false. For any other object or array, it skips
    /// only the part before the first value, adds the opening bracket to `open` and returns true.
    fn skip_start(&mut self, open: &mut Vec<u8>) -> Result<bool, WireError> {
        match self.next_token() {
            b'"' => drop(self.raw_string("trySkipString")?),
            b'n' => self.expect("ull", "skipThreeBytes")?,
            b't' => self.expect("rue", "skipThreeBytes")?,
            b'f' => self.expect("alse", "skipFourBytes")?,
            b'-' | b'0'..=b'9' => {
                self.unread_byte();
                self.number()?;
            }
            b'[' => {
                if self.next_token() != b']' {
                    self.unread_byte();
                    open.push(b'[');
                    return Ok(true);
                }
            }
            b'{' => match self.next_token() {
                b'"' => {
                    self.unread_byte();
                    self.member_name()?;
                    open.push(b'{');
                    return Ok(true);
                }
                b'}' => {}
                other => {
                    return Err(self.unexpected_byte("ReadObject", "expect \" after {, but found ", other));
                }
            },
            other => return Err(self.error("Skip", format!("do not know how to skip: {other}"))),
        }
        Ok(false)
    }

    /// Skips the closing brackets after a value, or the comma before the next one. Returns true when nothing is open.
    fn skip_ends(&mut self, open: &mut Vec<u8>) -> Result<bool, WireError> {
        while let Some(container) = open.last() {
            let token = self.next_token();
            match (container, token) {
                (b'{', b',') => {
                    self.member_name()?;
                    return Ok(false);
                }
                (_, b',') => return Ok(false),
                (b'{', b'}') | (b'[', b']') => drop(open.pop()),
                (b'{', _) => return Err(self.error("ReadObject", "object not ended with }")),
                (_, other) => {
                    return Err(self.unexpected_byte(
                        "ReadArrayCB",
                        "expect ] in the end, but found ",
                        other,
                    ));
                }
            }
        }
        Ok(true)
    }

    /// Skips a value and returns its kind and its text, without white space before it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when it is not valid JSON.
    pub fn raw(&mut self) -> Result<(ValueKind, &'a [u8]), WireError> {
        self.peek_token();
        let start = self.at;
        let kind = self.skip()?;
        Ok((kind, self.input.get(start..self.at).unwrap_or(&[])))
    }

    /// Consumes `rest`, the remaining characters of a keyword whose first character was already read.
    pub(super) fn expect(&mut self, rest: &str, operation: &str) -> Result<(), WireError> {
        for byte in rest.bytes() {
            if self.next_byte() != byte {
                return Err(self.error(operation, format!("expect {rest}")));
            }
        }
        Ok(())
    }

    /// Reads a number and returns its text.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when there is no number.
    pub fn number(&mut self) -> Result<&'a str, WireError> {
        self.peek_token();
        let rest = self.input.get(self.at..).unwrap_or(&[]);
        let is_part = |byte: &u8| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E');
        let len = rest.iter().position(|byte| !is_part(byte)).unwrap_or(rest.len());
        let text = std::str::from_utf8(rest.get(..len).unwrap_or(&[])).unwrap_or("");
        self.at += len;
        self.seen = self.seen.max(self.at);
        let digits = text.strip_prefix('-').unwrap_or(text);
        let has_leading_zero =
            digits.starts_with('0') && digits[1..].starts_with(|c: char| c.is_ascii_digit());
        let has_digits = digits.starts_with(|c: char| c.is_ascii_digit()) && !has_leading_zero;
        let ends_with_dot =
            digits.split_once('.').is_some_and(|(_, part)| !part.starts_with(|c: char| c.is_ascii_digit()));
        if !has_digits || ends_with_dot || text.parse::<f64>().is_err() {
            return Err(self.error("readFloat64", format!("invalid number {text:?}")));
        }
        Ok(text)
    }
}
