//! Finds the duration and the upstream among the fields that administrators append to an access log, in any number and order.

use super::sink::Sink;
use crate::time::digits;
use crate::value::{first_line, split_string};

/// Usual names of nginx's `$request_time` and `$upstream_addr`.
const SECONDS_KEYS: [&[u8]; 4] = [b"rt", b"request_time", b"req_time", b"duration"];
const ADDRESS_KEYS: [&[u8]; 3] = [b"upstream", b"upstream_addr", b"ua"];
const SECONDS: &str = "duration_s";
const MILLISECONDS: &str = "duration_ms";
const ADDRESS: &str = "address";
/// The length of `ms)`.
const UNIT_BYTES_MAX: usize = 3;

#[derive(Default)]
pub struct Extras<'t> {
    /// The first duration with a unit, and the name of its field.
    with_unit: Option<(&'static str, &'t [u8])>,
    /// Seconds under a known name.
    named: Option<&'t [u8]>,
    /// The first number with decimals, which is taken for seconds.
    unnamed: Option<&'t [u8]>,
    address: Option<&'t [u8]>,
}

/// Whether `text` can follow the status in a sentence about a request.
pub fn ends_request(text: &[u8]) -> bool {
    first_line(text).is_empty() || find(text).with_unit.is_some()
}

pub fn find(text: &[u8]) -> Extras<'_> {
    let mut extras = Extras::default();
    let mut rest = first_line(text).trim_ascii_start();
    while !rest.is_empty() {
        let (key, value) = take_field(&mut rest);
        let value = value.strip_prefix(b"(").unwrap_or(value);
        let (number, suffix) = value.split_at(decimal_length(value));
        // Fields need no space between them, so the search for one must not read the whole rest each time.
        let ahead = &rest[..rest.len().min(UNIT_BYTES_MAX + 1)];
        let next_word = ahead.split(|byte| *byte == b' ').next().unwrap_or_default();
        match unit_field(if suffix.is_empty() { next_word } else { suffix }) {
            _ if ADDRESS_KEYS.contains(&key) => {
                let first = value.split(|byte| *byte == b',').next();
                extras.address = extras.address.or(first.filter(|first| first.len() > 1));
            }
            _ if number.is_empty() => {}
            Some(field) => extras.with_unit = extras.with_unit.or(Some((field, number))),
            None if !suffix.is_empty() || !number.contains(&b'.') => {}
            None if SECONDS_KEYS.contains(&key) => extras.named = extras.named.or(Some(number)),
            None if key.is_empty() => extras.unnamed = extras.unnamed.or(Some(number)),
            None => {}
        }
    }
    extras
}

impl Extras<'_> {
    /// Adds the fields that `sink` lacks.
    pub fn keep_in(self, sink: &mut impl Sink) {
        let duration = self.with_unit.or(self.named.or(self.unnamed).map(|value| (SECONDS, value)));
        if let Some((name, value)) = duration.filter(|_| !sink.has("duration")) {
            sink.push(name, value);
        }
        if let Some(address) = self.address.filter(|_| !sink.has(ADDRESS)) {
            sink.push(ADDRESS, address);
        }
    }
}

/// Reads a word or a string, with the key before its `=` or `:`, if it has one.
fn take_field<'t>(rest: &mut &'t [u8]) -> (&'t [u8], &'t [u8]) {
    let letters = rest.iter().take_while(|byte| byte.is_ascii_alphabetic() || **byte == b'_').count();
    let (key, text) = match rest.split_at(letters) {
        (key @ [_, ..], [b'=', text @ ..]) => (key, text),
        (key @ [_, ..], [b':', text @ ..]) => (key, text.trim_ascii_start()),
        _ => (&rest[..0], *rest),
    };
    let (value, behind) = match text.strip_prefix(b"\"") {
        Some(quoted) => split_string(quoted).unwrap_or((quoted, b"")),
        None => text.split_at(text.iter().position(u8::is_ascii_whitespace).unwrap_or(text.len())),
    };
    *rest = behind.trim_ascii_start();
    (key, value)
}

fn decimal_length(text: &[u8]) -> usize {
    let whole = digits(text);
    match &text[whole..] {
        [b'.', rest @ ..] if whole > 0 && digits(rest) > 0 => whole + 1 + digits(rest),
        _ => whole,
    }
}

/// The field for a duration with `unit`.
fn unit_field(unit: &[u8]) -> Option<&'static str> {
    match unit {
        [b'm', b's'] | [b'm', b's', b')' | b',' | b'.'] => Some(MILLISECONDS),
        [b's'] | [b's', b')' | b',' | b'.'] => Some(SECONDS),
        _ => None,
    }
}
