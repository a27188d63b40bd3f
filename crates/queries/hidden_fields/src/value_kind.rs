//! Built-in kinds of values. Each search takes time in proportion to the text.

use crate::field_name::is_word_byte;
use base::{Error, Result};
use std::net::Ipv6Addr;
use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ValueKind {
    Email,
    Ip,
    Card,
}

impl ValueKind {
    pub fn new(name: &str) -> Result<Self> {
        match name {
            "email" => Ok(Self::Email),
            "ip" => Ok(Self::Ip),
            "card" => Ok(Self::Card),
            _ => Err(Error::invalid(format!(
                "{name:?} is not a kind of values; use email, ip or card, or a regular expression in patterns"
            ))),
        }
    }

    /// Whether a search term looks like part of a value of this kind.
    pub fn resembles(self, piece: &[u8]) -> bool {
        match self {
            Self::Email => piece.contains(&b'@'),
            Self::Ip => piece.windows(3).any(|part| matches!(part, [b'0'..=b'9', b'.', b'0'..=b'9'])),
            Self::Card => {
                piece.len() > 3 && piece.iter().all(|byte| matches!(byte, b'0'..=b'9' | b' ' | b'-'))
            }
        }
    }

    /// Adds the places of the values in `text`. They may overlap.
    pub fn find(self, text: &[u8], found: &mut Vec<Range<usize>>) {
        match self {
            Self::Email => found.extend(memchr::memchr_iter(b'@', text).filter_map(|at| email(text, at))),
            Self::Ip => {
                found
                    .extend(runs(text, b'.', |byte| byte.is_ascii_digit()).filter_map(|run| ipv4(text, run)));
                found.extend(
                    runs(text, b':', |byte| byte.is_ascii_hexdigit()).filter_map(|run| ipv6(text, run)),
                );
            }
            Self::Card => cards(text, found),
        }
    }
}

/// Moves forwards from `at` over the bytes that pass `test`, and returns the position reached.
pub fn skip(text: &[u8], at: usize, test: impl Fn(u8) -> bool) -> usize {
    at + text[at..].iter().take_while(|byte| test(**byte)).count()
}

/// Moves backwards from `at` over the bytes that pass `test`, and returns the position reached.
pub fn skip_back(text: &[u8], at: usize, test: impl Fn(u8) -> bool) -> usize {
    at - text[..at].iter().rev().take_while(|byte| test(**byte)).count()
}

/// Returns the email address around the `@` at `at`. Its domain must contain a dot followed by two letters.
fn email(text: &[u8], at: usize) -> Option<Range<usize>> {
    let start = skip_back(text, at, |byte| is_word_byte(byte) || b"._+-'".contains(&byte));
    let start = skip(text, start, |byte| byte == b'\'');
    let end = skip(text, at + 1, |byte| is_word_byte(byte) || b".-_".contains(&byte));
    let end = skip_back(text, end, |byte| b".-_".contains(&byte));
    let is_letter = |byte: u8| is_word_byte(byte) && !byte.is_ascii_digit();
    let has_domain =
        text[at..end].windows(3).any(|part| part[0] == b'.' && is_letter(part[1]) && is_letter(part[2]));
    (start < at && has_domain).then_some(start..end)
}

/// Returns the maximal runs of digits and separators that contain at least one separator.
fn runs(text: &[u8], separator: u8, is_digit: impl Fn(u8) -> bool) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let at = end + memchr::memchr(separator, &text[end..])?;
        end = skip(text, at, |byte| byte == separator || is_digit(byte));
        Some(skip_back(text, at, &is_digit)..end)
    })
}

/// Returns the whole run, without leading and trailing dots, if it contains four consecutive octets. The run
/// may be longer than the address, because some programs append the port with a dot, as in `10.0.0.1.443`.
fn ipv4(text: &[u8], run: Range<usize>) -> Option<Range<usize>> {
    let mut octets = 0;
    let has_address = text[run.clone()].split(|byte| *byte == b'.').any(|digits| {
        let is_octet = matches!(digits.len(), 1 | 2) || digits.len() == 3 && digits <= b"255".as_slice();
        octets = if is_octet { octets + 1 } else { 0 };
        octets == 4
    });
    let is_dot = |byte| byte == b'.';
    has_address.then(|| skip(text, run.start, is_dot)..skip_back(text, run.end, is_dot))
}

/// Finds the IPv6 address in `run`. The run may also include the end of a preceding word, and a port or the start of a following word.
fn ipv6(text: &[u8], run: Range<usize>) -> Option<Range<usize>> {
    let bytes = &text[run.clone()];
    if bytes.len() < "0:0:0:0:0:0:0:0".len() && !bytes.windows(2).any(|pair| pair == b"::") {
        return None;
    }
    let first = memchr::memchr(b':', bytes)?;
    let last = memchr::memrchr(b':', bytes)?;
    let is_free = |neighbour: Option<&u8>| !neighbour.is_some_and(u8::is_ascii_alphanumeric);
    // The address either reaches the edge of the run, if no letter or digit adjoins it, or stops at the
    // outermost colon. All combinations are tried, and the result covers every one that parses.
    let starts = [is_free(text[..run.start].last()).then_some(0), Some(first + 1)];
    let ends = [is_free(text.get(run.end)).then_some(bytes.len()), Some(last)];
    // Without a digit, `Face::add` would be an address.
    let is_address = |part: &[u8]| {
        part.iter().any(u8::is_ascii_digit)
            && str::from_utf8(part).is_ok_and(|part| part.parse::<Ipv6Addr>().is_ok())
    };
    let places =
        starts.into_iter().flatten().flat_map(|start| ends.into_iter().flatten().map(move |end| start..end));
    let addresses = places.filter(|place| bytes.get(place.clone()).is_some_and(is_address));
    let place = addresses.reduce(|one, other| one.start.min(other.start)..one.end.max(other.end))?;
    Some(run.start + place.start..run.start + place.end)
}

fn cards(text: &[u8], found: &mut Vec<Range<usize>>) {
    // A card number begins with at least four digits, so checking every fourth byte is enough to find it.
    let mut at = 3;
    while let Some(byte) = text.get(at) {
        if byte.is_ascii_digit() {
            let start = skip_back(text, at, |byte| byte.is_ascii_digit());
            at = skip(text, at, |byte| byte.is_ascii_digit());
            let is_in_word =
                matches!(text[..start], [.., b'a'..=b'z' | b'A'..=b'Z'] | [.., b'0'..=b'9', b'.']);
            // Only the prefixes of common cards count. That excludes timestamps, which begin with 1 or 20.
            let has_issuer =
                matches!(text[start..at], [b'3'..=b'6', _, _, _, ..] | [b'2', b'2'..=b'7', _, _, ..]);
            if has_issuer && !is_in_word {
                found.extend(card_end(text, start).map(|end| start..end));
            }
        }
        at += 4;
    }
}

/// Returns the end of the longest number at `start` that has 13 to 19 digits and a valid check digit. A group
/// of at least three digits may be followed by a space, `-` or `+` and another group.
fn card_end(text: &[u8], start: usize) -> Option<usize> {
    let mut at = start;
    let mut digits = 0;
    let mut longest = None;
    loop {
        let end = skip(text, at, |byte| byte.is_ascii_digit());
        digits += end - at;
        if end == at || digits > 19 {
            return longest;
        }
        if digits >= 13
            && !text.get(end).is_some_and(u8::is_ascii_alphabetic)
            && passes_luhn(&text[start..end])
        {
            longest = Some(end);
        }
        if end - at < 3 || !matches!(text.get(end), Some(b' ' | b'-' | b'+')) {
            return longest;
        }
        at = end + 1;
    }
}

fn passes_luhn(number: &[u8]) -> bool {
    let digits = number.iter().rev().filter_map(|byte| char::from(*byte).to_digit(10));
    let products = digits.zip([1, 2].into_iter().cycle()).map(|(digit, factor)| digit * factor);
    products.map(|product| product / 10 + product % 10).sum::<u32>().is_multiple_of(10)
}
