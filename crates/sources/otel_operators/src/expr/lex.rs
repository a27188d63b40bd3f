//! Splits an expression into tokens.

use crate::value::{Value, text};
use base::{Error, Result};

const TOKENS_MAX: usize = 10_000;

const LONG_SYMBOLS: &[&str] = &["==", "!=", "<=", ">=", "&&", "||", "??", "?.", "..", "**"];

#[derive(Clone, Debug, PartialEq)]
pub enum Token<'a> {
    Literal(Value),
    Name(&'a str),
    Symbol(&'a str),
}

pub fn tokens(source: &str) -> Result<Vec<Token<'_>>> {
    let mut tokens = Vec::new();
    let mut rest = source.trim_start();
    while !rest.is_empty() {
        if let Some((start, end)) =
            [("//", "\n"), ("/*", "*/")].into_iter().find(|(start, _)| rest.starts_with(start))
        {
            rest = rest[start.len()..].split_once(end).map_or("", |(_, after)| after.trim_start());
            continue;
        }
        if tokens.len() == TOKENS_MAX {
            return Err(Error::invalid(format!(
                "the expression has more than {TOKENS_MAX} tokens; split it"
            )));
        }
        let (token, after) = token(rest).ok_or_else(|| {
            Error::invalid(format!(
                "the expression has an invalid string, number or character at byte {}",
                source.len() - rest.len() + 1
            ))
        })?;
        tokens.push(token);
        rest = after.trim_start();
    }
    Ok(tokens)
}

fn token(rest: &str) -> Option<(Token<'_>, &str)> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_' || c == '$';
    match rest.as_bytes() {
        [b'`', ..] => rest[1..].split_once('`').map(|(raw, after)| (Token::Literal(text(raw)), after)),
        [quote @ (b'"' | b'\''), ..] => string(&rest[1..], char::from(*quote)),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => number(rest),
        _ if rest.starts_with(is_name) => {
            let (name, after) = rest.split_at(rest.find(|c| !is_name(c)).unwrap_or(rest.len()));
            Some((Token::Name(name), after))
        }
        _ => {
            let is_long = LONG_SYMBOLS.iter().any(|symbol| rest.starts_with(symbol));
            let (symbol, after) = rest.split_at_checked(if is_long { 2 } else { 1 })?;
            Some((Token::Symbol(symbol), after))
        }
    }
}

fn number(rest: &str) -> Option<(Token<'_>, &str)> {
    let bytes = rest.as_bytes();
    // A dot belongs to the number unless it starts the range operator, as in `1..5`. A sign belongs to it
    // only after the `e` of an exponent.
    let belongs = |at: &usize| match bytes[*at] {
        b'.' => bytes.get(at + 1) != Some(&b'.'),
        b'+' | b'-' => matches!(bytes[at - 1], b'e' | b'E') && !rest.starts_with("0x"),
        byte => byte.is_ascii_alphanumeric() || byte == b'_',
    };
    let (digits, after) = rest.split_at((0..bytes.len()).take_while(belongs).count());
    let digits = digits.replace('_', "");
    let prefixed = [("0x", 16), ("0o", 8), ("0b", 2), ("", 10)]
        .into_iter()
        .find_map(|(prefix, radix)| i64::from_str_radix(digits.strip_prefix(prefix)?, radix).ok());
    let value = prefixed.map(Value::Int).or_else(|| digits.parse().ok().map(Value::Double))?;
    Some((Token::Literal(value), after))
}

/// Reads a string literal after its opening `quote`. Returns the token and the text after the closing quote.
fn string(rest: &str, quote: char) -> Option<(Token<'_>, &str)> {
    let mut out = String::new();
    let mut letters = rest.chars();
    loop {
        let letter = letters.next()?;
        if letter == quote {
            return Some((Token::Literal(text(out)), letters.as_str()));
        }
        if letter != '\\' {
            out.push(letter);
            continue;
        }
        let escape = letters.next()?;
        // Reads `count` more digits of a character code, whose value so far is `first`.
        let mut code = |first: u32, count: usize, radix: u32| {
            char::from_u32(
                (0..count).try_fold(first, |sum, _| Some(sum * radix + letters.next()?.to_digit(radix)?))?,
            )
        };
        match escape {
            '\\' | '"' | '\'' => out.push(escape),
            'x' => out.push(code(0, 2, 16)?),
            'u' => out.push(code(0, 4, 16)?),
            'U' => out.push(code(0, 8, 16)?),
            '0'..='3' => out.push(code(escape.to_digit(8)?, 2, 8)?),
            // These letters stand for the control characters 7 to 13, in order. Any other escape keeps its
            // backslash, because it is meant for a regular expression.
            _ => match "abtnvfr".find(escape) {
                Some(at) => out.push(char::from(7 + at as u8)),
                None => out.extend(['\\', escape]),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_of_a_comment_is_no_part_of_its_end() {
        assert_eq!(tokens("1 /*/ c */ + /**/ 2").unwrap().len(), 3);
    }
}
