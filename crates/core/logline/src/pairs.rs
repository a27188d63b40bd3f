//! Finds the level of a logfmt line. Pairs are read up to the first syntax error.

use crate::lines::level::fields::{LevelFields, is_separator};

/// Returns the value of the key in `line` that ranks first in `fields`. Keys are compared without regard to
/// case.
pub fn find<'l>(line: &'l [u8], fields: &LevelFields) -> Option<&'l [u8]> {
    let mut best: Option<(usize, &[u8])> = None;
    let mut rest = line;
    while let Some((key, value)) = take_pair(&mut rest) {
        if let Some(position) = fields.position_ignore_case(key)
            && best.is_none_or(|(first, _)| position < first)
        {
            best = Some((position, value));
            if position == 0 {
                break;
            }
        }
    }
    best.map(|(_, value)| value)
}

/// Reads the next key with its value; the value is empty when there is none. `None` at the end and at a syntax error:
/// a quote or nothing before `=`, a quote or `=` in an unquoted value, a quoted value without an end. Escapes are not
/// resolved, since no level contains one.
fn take_pair<'l>(rest: &mut &'l [u8]) -> Option<(&'l [u8], &'l [u8])> {
    let start = rest.iter().position(|byte| *byte > b' ')?;
    let line = rest.get(start..)?;
    let key_len = line.iter().position(|byte| is_separator(*byte)).unwrap_or(line.len());
    let (key, tail) = line.split_at(key_len);
    match tail.split_first() {
        Some((b'=', value)) if !key.is_empty() => {
            let (value, tail) = take_value(value)?;
            *rest = tail;
            Some((key, value))
        }
        Some((b'=' | b'"', _)) => None,
        _ => {
            *rest = tail;
            Some((key, &[]))
        }
    }
}

/// Reads the value at the start of `text`. Returns it with the rest of the text.
fn take_value(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let Some(quoted) = text.strip_prefix(b"\"") else {
        let len = text.iter().position(|byte| is_separator(*byte)).unwrap_or(text.len());
        let (value, tail) = text.split_at(len);
        return (!matches!(tail.first(), Some(b'=' | b'"'))).then_some((value, tail));
    };
    let mut at = 0;
    loop {
        at += memchr::memchr2(b'"', b'\\', quoted.get(at..)?)?;
        if quoted.get(at) == Some(&b'"') {
            return Some((&quoted[..at], &quoted[at + 1..]));
        }
        at += 2;
    }
}
