//! Plain words as a search of all log lines, with the syntax of the UI: `timeout -health "card refused"`.

use model::labels::GoQuoted;
use query::logql::parse::ast::terms;
use query::promql;

/// Selects every stream with a service name, which is all streams unless `discover_service_name` is turned off.
const ALL_STREAMS: &str = r#"{service_name=~".+"}"#;

/// Whether `text` could be a plain word search. Some word searches, such as `up` or `disk or memory`, are also valid PromQL.
pub fn is_words(text: &str) -> bool {
    // A name directly before a parenthesis, as in `rate(`, marks a function call.
    let mut before_parentheses = text.split('(').rev().skip(1);
    let has_call = before_parentheses
        .any(|before| before.trim_end().ends_with(|last: char| last.is_ascii_alphanumeric() || last == '_'));
    // Calls of functions seldom have a space before the parenthesis, and `db (timeout OR refused)` has one.
    let has_group = text.contains(" OR ") && text.contains(" (") && !text.contains('[');
    is_sentence(text) || (!text.trim().is_empty() && !text.contains(['{', '}']) && (!has_call || has_group))
}

/// Whether `text` begins with two words, of which the second is no keyword of a query.
fn is_sentence(text: &str) -> bool {
    const KEYWORDS: [&str; 9] =
        ["by", "without", "and", "or", "unless", "offset", "atan2", "anchored", "smoothed"];
    let is_word =
        |word: &str| word.chars().all(|letter| letter.is_alphanumeric() || "_:.,'".contains(letter));
    let mut words = text.split_whitespace();
    let (Some(first), Some(second)) = (words.next(), words.next()) else { return false };
    is_word(first) && is_word(second) && !KEYWORDS.iter().any(|keyword| second.eq_ignore_ascii_case(keyword))
}

/// Whether `text` is a word search that cannot be a metric query. An id or a date is valid PromQL, but nobody plots such a constant.
pub fn is_only_words(text: &str) -> bool {
    use promql::parse::ast::Expr;
    let parsed = promql::parse(&mcp::variables::with_placeholders(text));
    let is_id_or_date = text.trim().chars().all(|letter| letter.is_ascii_digit() || "-/.".contains(letter));
    is_words(text) && (is_id_or_date || matches!(parsed, Err(_) | Ok(Expr::String(_) | Expr::Number(_))))
}

/// The metrics that `text` names if it is read as PromQL, where `GET /api/orders` is a division. Empty if it has a comparison or a
/// range, which mark a query.
pub fn metric_names(text: &str) -> Vec<&str> {
    if text.contains(['=', '<', '>', '[']) {
        return Vec::new();
    }
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_:".contains(letter));
    words.filter(|word| !word.is_empty() && promql::parse_selector(word).is_ok()).collect()
}

/// The query for these words in all log lines.
pub fn to_query(text: &str) -> String {
    format!("{ALL_STREAMS} | search {}", GoQuoted(text.trim()))
}

/// Like [`to_query`], for Loki, which lacks `| search`. It finds words only in the text of lines.
pub fn to_line_filters(text: &str) -> String {
    let filters = terms(text).into_iter().map(|term| {
        let operator = if term.is_excluded { "!~" } else { "|~" };
        let any = Vec::from_iter(term.any.iter().map(|word| regex::escape(word.text))).join("|");
        format!(" {operator} {}", GoQuoted(&format!("(?i){any}")))
    });
    std::iter::once(ALL_STREAMS.to_owned()).chain(filters).collect()
}

#[cfg(test)]
mod tests;
