//! Reading strings and booleans, and decoding escape sequences.

use crate::error::WireError;
use crate::go_json::Reader;
use std::borrow::Cow;

impl<'a> Reader<'a> {
    /// Reads a string. `null` counts as an empty string.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when there is no string.
    pub fn string(&mut self) -> Result<Cow<'a, [u8]>, WireError> {
        match self.next_token() {
            b'"' => self.raw_string("ReadString").map(unescape_lossy),
            b'n' => {
                self.expect("ull", "skipThreeBytes")?;
                Ok(Cow::Borrowed(&[]))
            }
            other => Err(self.unexpected_byte("ReadString", "expects \" or n, but found ", other)),
        }
    }

    /// Reads a boolean.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when there is no boolean.
    pub fn bool(&mut self) -> Result<bool, WireError> {
        match self.next_token() {
            b't' => self.expect("rue", "skipThreeBytes").map(|()| true),
            b'f' => self.expect("alse", "skipFourBytes").map(|()| false),
            other => Err(self.unexpected_byte("ReadBool", "expect t or f, but found ", other)),
        }
    }

    /// Reads a string after its opening quote, and returns it with its escape sequences undecoded.
    ///
    /// Control characters are rejected only up to the first escape sequence and within the current chunk, as `jsoniter` does.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when the string does not end or has an invalid escape sequence.
    pub fn raw_string(&mut self, operation: &str) -> Result<&'a [u8], WireError> {
        let start = self.at;
        let rest = self.input.get(start..).unwrap_or(&[]);
        let len = memchr::memchr2(b'"', b'\\', rest).unwrap_or(rest.len());
        // In a stream, check only up to the end of the chunk that holds the opening quote.
        let checked_len = match self.chunk_len {
            0 => len,
            chunk_len => len.min(start.saturating_sub(1) / chunk_len * chunk_len + chunk_len - start),
        };
        if let Some(control) = rest[..checked_len].iter().find(|byte| **byte < b' ') {
            return Err(self.error(operation, format!("invalid control character found: {control}")));
        }
        self.at = start + len;
        loop {
            match self.next_byte() {
                b'"' => {
                    let end = self.at - 1;
                    return Ok(self.input.get(start..end).unwrap_or(&[]));
                }
                b'\\' => self.skip_escape()?,
                _ if self.is_at_end => {
                    return Err(self.error("readStringSlowPath", "unexpected end of input"));
                }
                _ => {
                    let rest = self.input.get(self.at..).unwrap_or(&[]);
                    self.at += plain_len(rest, b'"');
                    self.seen = self.seen.max(self.at);
                }
            }
        }
    }

    /// Checks and skips the escape sequence after a backslash.
    fn skip_escape(&mut self) -> Result<(), WireError> {
        match self.next_byte() {
            b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't' => Ok(()),
            b'u' => {
                for _ in 0..4 {
                    let digit = self.next_byte();
                    if self.is_at_end {
                        return Err(self.error("readStringSlowPath", "unexpected end of input"));
                    }
                    if !digit.is_ascii_hexdigit() {
                        return Err(self.unexpected_byte("readU4", "expects 0~9 or a~f, but found ", digit));
                    }
                }
                Ok(())
            }
            _ => Err(self.error("readEscapedChar", "invalid escape char after \\")),
        }
    }
}

/// Number of bytes before the next backslash or `end`.
///
/// After one escape sequence the next one is usually close, as in JSON within JSON. Comparing the first bytes one by one is then
/// faster than starting a vectorized search.
fn plain_len(rest: &[u8], end: u8) -> usize {
    const NEAR: usize = 16;
    let near = rest.iter().take(NEAR).position(|byte| *byte == b'\\' || *byte == end);
    near.unwrap_or_else(|| {
        let far = rest.get(NEAR..).unwrap_or(&[]);
        memchr::memchr2(b'\\', end, far).map_or(rest.len(), |len| NEAR + len)
    })
}

/// Decodes the escape sequences of `raw`, a string that [`Reader::raw_string`] returned. A lone surrogate becomes U+FFFD.
pub fn unescape_lossy(raw: &[u8]) -> Cow<'_, [u8]> {
    unescape_with(raw, Some('\u{fffd}')).unwrap_or(Cow::Borrowed(raw))
}

/// Like [`unescape_lossy`], but returns `None` when there is a lone surrogate.
pub fn unescape(raw: &[u8]) -> Option<Cow<'_, [u8]>> {
    unescape_with(raw, None)
}

/// Decodes escape sequences. `lone_surrogate` replaces lone surrogates; without it they are an error.
fn unescape_with(raw: &[u8], lone_surrogate: Option<char>) -> Option<Cow<'_, [u8]>> {
    let Some(first) = memchr::memchr(b'\\', raw) else { return Some(Cow::Borrowed(raw)) };
    let mut out = Vec::with_capacity(raw.len());
    let (plain, mut rest) = raw.split_at_checked(first)?;
    out.extend_from_slice(plain);
    while let Some((backslash, tail)) = rest.split_first() {
        if *backslash != b'\\' {
            let len = plain_len(rest, b'\\');
            out.extend_from_slice(rest.get(..len)?);
            rest = rest.get(len..)?;
            continue;
        }
        let (letter, tail) = tail.split_first()?;
        rest = tail;
        match letter {
            b'b' => out.push(8),
            b'f' => out.push(12),
            b'n' => out.push(b'\n'),
            b'r' => out.push(b'\r'),
            b't' => out.push(b'\t'),
            b'u' => {
                let c = take_utf16(&mut rest)?.or(lone_surrogate)?;
                out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
            }
            other => out.push(*other),
        }
    }
    Some(Cow::Owned(out))
}

/// Reads the digits after `\u`, and the second escape sequence of a surrogate pair. Returns `Some(None)` for a lone surrogate and `None`
/// when there are no digits.
fn take_utf16(rest: &mut &[u8]) -> Option<Option<char>> {
    let high = hex4(rest)?;
    *rest = &rest[4..];
    if (0xd800..0xdc00).contains(&high)
        && let Some(low) = rest.strip_prefix(b"\\u").and_then(hex4)
        && (0xdc00..0xe000).contains(&low)
    {
        *rest = &rest[6..];
        return Some(char::from_u32(0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00)));
    }
    Some(char::from_u32(high))
}

fn hex4(text: &[u8]) -> Option<u32> {
    text.get(..4)?.iter().try_fold(0, |value, digit| Some(value << 4 | char::from(*digit).to_digit(16)?))
}
