//! Query language helpers for the CLI, such as detecting which language a query is written in.

use crate::args::Language;
use anyhow::anyhow;
use mcp::variables::with_placeholders;
use query::{logql, promql, traceql};

/// Detects the language of `text`. A query that is valid in several languages, such as `{app="shop"}`, counts
/// as LogQL. If no language can parse it, the language is guessed from typical keywords and punctuation.
pub fn recognize(text: &str) -> Language {
    let text = &with_placeholders(text);
    if logql::parse(text).is_ok() {
        return Language::Logql;
    }
    if promql::parse(text).is_ok() {
        return Language::Promql;
    }
    let looks_like_traces = || {
        let scopes =
            ["resource.", "span.", "trace:", "span:", "rootServiceName", "status =", "duration >", "&&"];
        // These words also occur in the joins of LogQL.
        let is_join =
            ["| trace.", "in traceql("].iter().any(|join| text.contains(join)) && !text.contains("trace:id");
        text.starts_with('{') && !is_join && scopes.iter().any(|scope| text.contains(scope))
    };
    if traceql::parse(text).is_ok() || looks_like_traces() {
        return Language::Traceql;
    }
    // Selectors of LogQL have no name before the brace.
    let looks_like_metrics = match text.split_once('{') {
        Some((before, _)) => before.ends_with(|last: char| last.is_ascii_alphanumeric() || last == '_'),
        None => text.contains(['(', '[']),
    };
    if looks_like_metrics { Language::Promql } else { Language::Logql }
}

/// The note for an empty result of `text`: the language that [`recognize`] has chosen, and the others in which it is valid.
pub fn language_note(text: &str) -> Option<String> {
    let languages = [
        (Language::Logql, "LogQL", "--lang logql for logs"),
        (Language::Promql, "PromQL", "--lang promql for metrics"),
        (Language::Traceql, "TraceQL", "--lang traceql for traces"),
    ];
    let mut valid = languages.into_iter().filter(|(language, ..)| is_valid(*language, text));
    let (_, chosen, _) = valid.next()?;
    let flags = Vec::from_iter(valid.map(|(.., flag)| flag));
    let advice = if flags.is_empty() { String::new() } else { format!("; add {}", flags.join(", or ")) };
    Some(format!("note: the query was read as {chosen}{advice}"))
}

/// Whether `text` is a single word. That is a valid query for a metric, but people also type it to search lines.
pub fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// Whether the result of a query has series instead of lines or traces.
pub fn is_metric_query(language: Language, text: &str) -> bool {
    let text = &with_placeholders(text);
    match language {
        Language::Logql => {
            matches!(logql::parse(text), Ok(expr) if !matches!(expr, logql::parse::ast::Expr::Log(_)))
        }
        Language::Promql => true,
        Language::Traceql => {
            matches!(traceql::parse(text), Ok(query) if matches!(query.expr, traceql::parse::ast::Expr::Metrics(_)))
        }
    }
}

/// Whether `text` can be parsed.
pub fn is_valid(language: Language, text: &str) -> bool {
    let text = &with_placeholders(text);
    match language {
        Language::Logql => logql::parse(text).is_ok(),
        Language::Promql => promql::parse(text).is_ok(),
        Language::Traceql => traceql::parse(text).is_ok(),
    }
}

/// A valid query of each language, for errors.
fn example(language: Language) -> &'static str {
    match language {
        Language::Logql => "trefoil query '{app=\"shop\"} |= \"error\"'",
        Language::Promql => "trefoil query 'sum by (job) (up)'",
        Language::Traceql => "trefoil query '{ resource.service.name = \"shop\" && duration > 500ms }'",
    }
}

/// A command that searches all lines for `text`.
pub fn search_example(text: &str) -> String {
    format!("trefoil query '{{service_name=~\".+\"}} | search \"{text}\"'")
}

/// Adds an example to the error about a query that cannot be parsed.
pub fn with_example(error: anyhow::Error, language: Language, query: &str) -> anyhow::Error {
    if is_valid(language, query) {
        return error;
    }
    // Plain words suggest that the user wants a text search.
    let is_text = query.split_whitespace().all(is_word);
    let example = if is_text { search_example(query) } else { example(language).to_owned() };
    anyhow!("{error:#}\nAn example: {example}")
}

#[cfg(test)]
mod tests;
