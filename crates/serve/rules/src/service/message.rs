//! The most frequent message in the errors of a service, and its frequency before.

use crate::engines::{Engines, Scope};
use crate::expression::{Expression, Syntax};
use base::Result;
use base::unit::SECOND_NS;
use model::labels::GoQuoted;
use model::{BoxFuture, Labels, ResultStream, TimeRange};
use query::logql::patterns::Miner;

/// Lines among which the most frequent message is searched.
const LINES: usize = 200;

/// Longest text that is shown.
const TEXT_CHARS_MAX: usize = 160;

/// Shorter texts stand in many lines that say something else.
const CONSTANT_CHARS_MIN: usize = 6;

/// Fields of lines in JSON and logfmt with the message.
const FIELDS: [&str; 4] = ["msg", "message", "error", "err"];

/// A message that many lines have.
#[derive(Clone, Debug, PartialEq)]
pub struct Message {
    /// One of the texts.
    pub text: String,
    /// LogQL query for the lines that say so.
    pub query: String,
    /// Share of all lines that say so.
    pub share: f64,
    /// The same before; `None` if there were no lines.
    pub before: Option<f64>,
}

/// The most frequent message in the errors that the LogQL selector `lines` has in `during`, compared with `before`.
///
/// # Errors
/// Errors of the stores.
pub fn most_frequent<'a>(
    engines: &'a Engines,
    scope: &'a Scope,
    lines: &'a str,
    during: TimeRange,
    before: TimeRange,
) -> BoxFuture<'a, Result<Option<Message>>> {
    Box::pin(async move {
        let errors = format!("{lines} | detected_level=~\"error|critical|fatal\"");
        let streams = engines.newest_lines(scope, &errors, during, LINES).await?;
        let Some((text, constant)) = most_frequent_text(&streams) else { return Ok(None) };
        let query = format!("{lines} |= {}", GoQuoted(&constant));
        let share = async |range| {
            let (part, all) =
                tokio::try_join!(count(engines, scope, &query, range), count(engines, scope, lines, range))?;
            Ok::<_, base::Error>((all > 0.0).then(|| part / all))
        };
        let (share, before) = tokio::try_join!(share(during), share(before))?;
        let share = share.filter(|share| *share > 0.0);
        Ok(share.map(|share| Message { text, query, share, before }))
    })
}

async fn count(engines: &Engines, scope: &Scope, query: &str, range: TimeRange) -> Result<f64> {
    let seconds = (range.length_ns() / SECOND_NS).max(1);
    let text = format!("sum(count_over_time({query} [{seconds}s]))");
    let samples = engines.instant(scope, &Expression { text, syntax: Syntax::LogQl }, range.end_ns).await?;
    Ok(samples.first().and_then(|sample| sample.value.float()).unwrap_or(0.0))
}

/// The most frequent message, and the longest part that all lines with it have.
fn most_frequent_text(streams: &[ResultStream]) -> Option<(String, String)> {
    let lines = streams.iter().flat_map(|stream| &stream.lines);
    let texts: Vec<_> = lines.map(|line| String::from_utf8_lossy(&line.text).into_owned()).collect();
    let (stream, mut miner) = (Labels::default(), Miner::default());
    texts.iter().for_each(|text| miner.observe(&stream, "", 0, message_in(text).as_bytes()));
    let patterns = miner.find(&[], TimeRange::new(i64::MIN, i64::MAX), 0);
    let parts = patterns.first()?.text.split("<_>").map(str::trim);
    let constant = parts.max_by_key(|part| part.len()).filter(|part| part.len() >= CONSTANT_CHARS_MIN)?;
    let text = texts.iter().map(|text| message_in(text)).find(|text| text.contains(constant))?;
    Some((text.chars().take(TEXT_CHARS_MAX).collect(), constant.to_owned()))
}

/// The message in a line of JSON or logfmt, or else the line.
fn message_in(line: &str) -> &str {
    let quotes = line.match_indices('"').map(|(at, _)| at);
    let mut messages = quotes.filter_map(|at| {
        let (before, value) = (&line[..at], &line[at + 1..]);
        let name = match before.strip_suffix('=') {
            Some(name) => name,
            None => before.trim_end().strip_suffix(':')?.trim_end().strip_suffix('"')?,
        };
        let name = name.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next()?;
        let mut is_escaped = false;
        let end = value.find(|c| {
            let is_end = c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_end
        })?;
        (FIELDS.contains(&name) && end > 0).then(|| &value[..end])
    });
    messages.next().unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_found_in_lines_of_all_forms() {
        for (line, message) in [
            (r#"level=error msg="connection pool exhausted" pool=bank"#, "connection pool exhausted"),
            (r#"{"level":"error","msg":"order \"7\" failed"}"#, r#"order \"7\" failed"#),
            (r#"{"kind": "x", "message" : "late"}"#, "late"),
            (r#"GET "/" 500"#, r#"GET "/" 500"#),
            (r#"msg="" err="no disk""#, "no disk"),
            (r#"msg="cut"#, r#"msg="cut"#),
        ] {
            assert_eq!(message_in(line), message);
        }
    }
}
