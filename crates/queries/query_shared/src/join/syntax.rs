//! Parses joins in query text. A joined query uses the tokens of its own language, so the outer lexer cannot read it. The outer lexer
//! passes its remaining input to this module and then skips the bytes consumed here.

use super::{Join, JoinedQuery, Language};
use base::{Error, Result};
use regex::Regex;
use std::sync::LazyLock;

/// Maximum number of joined queries in one query. The limit also applies to a joined query together with the queries that it
/// joins.
pub const JOINED_QUERIES_MAX: usize = 8;

/// Matches the start of a join, such as ` not in user_id of logql(`. The groups are `not`, the field before
/// `of`, and the language.
static JOIN_START: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"^\s+(not\s+)?in\s+(?:([A-Za-z0-9_.:/-]+)\s+of\s+)?(logql|promql|traceql)\s*\(").ok()
});

/// The joined queries that a parser has read.
#[derive(Debug, Default)]
pub struct JoinedQueries(pub Vec<JoinedQuery>);

impl JoinedQueries {
    /// Reads `in logql(…)` at the start of `rest`, which follows the tested value with the name `label`. Returns the join
    /// and its length, or `None` if `rest` begins with something else.
    ///
    /// # Errors
    /// The message for a syntax error.
    pub fn read_join(&mut self, rest: &str, label: &str, is_by_trace: bool) -> Result<Option<(Join, usize)>> {
        // Few queries have a join, so this cheap check saves the others from compiling the regular expression.
        if !["in", "not"].iter().any(|word| rest.trim_start().starts_with(word)) {
            return Ok(None);
        }
        let Some(parts) = JOIN_START.as_ref().and_then(|start| start.captures(rest)) else { return Ok(None) };
        let Some(language) = Language::from_text(&parts[3]) else { return Ok(None) };
        let start = parts[0].len();
        let (query, len) = self.read_query(&rest[start..], language, is_by_trace)?;
        let is_negated = parts.get(1).is_some();
        let field = parts.get(2).map(|field| field.as_str().to_owned());
        Ok(Some((Join { is_negated, field, label: label.to_owned(), query, keys: None }, start + len)))
    }

    /// Reads a query at the start of `rest`, which follows its opening parenthesis. Returns it and its length with the
    /// closing parenthesis.
    ///
    /// # Errors
    /// The message for a syntax error.
    pub fn read_query(
        &mut self,
        rest: &str,
        language: Language,
        is_by_trace: bool,
    ) -> Result<(JoinedQuery, usize)> {
        let name = language.text();
        let (text, len) =
            query_text(rest, language).ok_or_else(|| Error::invalid(format!("{name}( is not closed")))?;
        if text.is_empty() {
            return Err(Error::invalid(format!("{name}() needs a query between its parentheses")));
        }
        let query = JoinedQuery { language, text: text.to_owned(), is_by_trace };
        self.add(&query)?;
        Ok((query, len))
    }

    /// Adds a query.
    ///
    /// # Errors
    /// The message for too many queries.
    pub fn add(&mut self, query: &JoinedQuery) -> Result<()> {
        if self.0.len() >= JOINED_QUERIES_MAX {
            return Err(Error::invalid(format!(
                "the query joins more than {JOINED_QUERIES_MAX} queries; combine some of them"
            )));
        }
        self.0.push(query.clone());
        Ok(())
    }
}

/// Returns the query text up to its closing parenthesis, without trailing white space and comments, and the length including that
/// parenthesis.
fn query_text(text: &str, language: Language) -> Option<(&str, usize)> {
    let bytes = text.as_bytes();
    // `end` is the offset after the last byte that is neither white space nor part of a comment.
    let mut at = 0;
    let mut end = 0;
    let mut depth = 0usize;
    loop {
        let rest = bytes.get(at..)?;
        let comment_end = match rest {
            [b'#', ..] if language != Language::TraceQl => Some("\n"),
            [b'/', b'/', ..] if language != Language::PromQl => Some("\n"),
            [b'/', b'*', ..] if language != Language::PromQl => Some("*/"),
            _ => None,
        };
        if let Some(comment_end) = comment_end {
            at += memchr::memmem::find(rest, comment_end.as_bytes())? + comment_end.len();
            continue;
        }
        let first = *rest.first()?;
        at += match first {
            b'"' | b'\'' | b'`' => quoted_len(rest, first)?,
            _ => 1,
        };
        match first {
            b'(' => depth += 1,
            b')' if depth == 0 => return Some((text.get(..end)?.trim_start(), at)),
            b')' => depth -= 1,
            _ => {}
        }
        if !first.is_ascii_whitespace() {
            end = at;
        }
    }
}

/// Length of the string at the start of `text`, with its quotes.
fn quoted_len(text: &[u8], quote: u8) -> Option<usize> {
    let mut at = 1;
    loop {
        match *text.get(at)? {
            b'\\' if quote != b'`' => at += 2,
            byte if byte == quote => return Some(at + 1),
            _ => at += 1,
        }
    }
}
