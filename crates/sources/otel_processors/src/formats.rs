//! Text formats that both OTTL and the operators of log receivers read. Errors do not quote the text, which may hold secrets.

use crate::data::{Attributes, UniquePairs};
use base::{Error, Result};
use wire::otlp::value::AnyValue;

/// The meaning of quotes in CSV.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quotes {
    /// As in RFC 4180.
    Strict,
    /// A misplaced quote is an ordinary character.
    Lazy,
    /// All quotes are ordinary characters.
    Ignored,
}

/// Splits a CSV row into its fields. A quoted field can contain the delimiter, and a doubled quote in it
/// stands for one quote.
///
/// # Errors
/// A misplaced quote with [`Quotes::Strict`].
pub fn csv_fields(row: &str, delimiter: char, quotes: Quotes) -> Result<Vec<String>> {
    let mut fields = Vec::new();
    let mut letters = row.chars().peekable();
    let is_strict = quotes == Quotes::Strict;
    loop {
        let mut field = String::new();
        if quotes != Quotes::Ignored && letters.next_if_eq(&'"').is_some() {
            loop {
                match letters.next() {
                    Some('"') if letters.next_if_eq(&'"').is_some() => field.push('"'),
                    Some('"') if letters.peek().is_none_or(|next| *next == delimiter) => break,
                    Some('"') if is_strict => return Err(Error::invalid("text follows a quoted CSV field")),
                    Some(letter) => field.push(letter),
                    None if is_strict => return Err(Error::invalid("a quoted CSV field has no end")),
                    None => break,
                }
            }
        }
        while let Some(letter) = letters.next_if(|letter| *letter != delimiter) {
            if letter == '"' && is_strict {
                return Err(Error::invalid("an unquoted CSV field contains a quote"));
            }
            field.push(letter);
        }
        fields.push(field);
        if letters.next().is_none() {
            return Ok(fields);
        }
    }
}

/// Parses pairs such as `a=1 b="two words"`.
///
/// # Errors
/// An empty text or delimiter, an open quote, or a pair without `delimiter`.
pub fn key_value_pairs(text: &str, delimiter: &str, pair_delimiter: &str) -> Result<Attributes<'static>> {
    if text.is_empty() || delimiter.is_empty() || pair_delimiter.is_empty() || delimiter == pair_delimiter {
        return Err(Error::invalid("key-value pairs need a text and two different delimiters"));
    }
    let mut map = UniquePairs::default();
    let mut pair = String::new();
    let mut rest = text;
    while !rest.is_empty() {
        pair.clear();
        rest = read_unquoted(rest, pair_delimiter, &mut pair)?;
        if pair.trim().is_empty() {
            continue;
        }
        let (key, value) = pair
            .split_once(delimiter)
            .ok_or_else(|| Error::invalid(format!("a key-value pair has no {delimiter:?}")))?;
        map.set(Vec::from(key.trim()).into(), AnyValue::String(Vec::from(value.trim()).into()));
    }
    Ok(map.build())
}

/// Appends the text before the first unquoted `end` to `out`, with its quotes removed. Returns the text after
/// `end`.
fn read_unquoted<'t>(text: &'t str, end: &str, out: &mut String) -> Result<&'t str> {
    let mut quote = None;
    let mut is_escaped = false;
    for (at, letter) in text.char_indices() {
        if quote.is_none()
            && let Some(rest) = text[at..].strip_prefix(end)
        {
            return Ok(rest);
        }
        match quote {
            None if !is_escaped && matches!(letter, '"' | '\'') => quote = Some(letter),
            Some(open) if !is_escaped && open == letter => quote = None,
            _ => out.push(letter),
        }
        is_escaped = !is_escaped && letter == '\\';
    }
    if quote.is_some() { Err(Error::invalid("a quoted value has no end")) } else { Ok("") }
}
