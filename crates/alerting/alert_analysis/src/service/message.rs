//! Finds the most frequent message in the error logs of a service, and compares its frequency with the time
//! before a failure.
//!
//! `most_frequent` clusters the newest 200 error lines: exceptions by fingerprint, and other messages by
//! pattern. It derives a LogQL filter from the largest cluster (`Cluster::filter`), and uses that filter to
//! count the message's share of all log lines in both time ranges.

use base::Result;
use base::unit::SECOND_NS;
use exceptions::{ErrorAttributes, Exception, FailedRequest, PLACEHOLDER, pattern_of};
use model::labels::GoQuoted;
use model::{BoxFuture, Labels, ResultStream, TimeRange};
use query::logql::patterns;
use rules::engines::{Engines, Scope};
use rules::expression::{Expression, Syntax};
use rules::quotes::redacted;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Lines among which the most frequent message is searched.
const LINES: usize = 200;

/// Minimum length of the constant text of a message. Shorter texts also occur in many unrelated lines.
const CONSTANT_CHARS_MIN: usize = 6;

/// A message that many lines have.
#[derive(Clone, Debug, PartialEq)]
pub struct Message {
    /// One of the texts, without time, level and logger. An exception begins with its type.
    pub text: String,
    /// LogQL query for the log lines with this message.
    pub query: String,
    /// Share of all log lines of the service that have this message.
    pub share: f64,
    /// Share of such lines in the time before the failure; `None` if there were no lines then.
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
        let Some((text, filter)) = most_frequent_error(&streams) else { return Ok(None) };
        let query = format!("{lines} {filter}");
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

struct ErrorLine<'a> {
    text: Cow<'a, str>,
    /// Labels and structured metadata.
    labels: &'a Labels,
    error: Exception,
}

/// Lines with the same error.
struct Cluster<'a> {
    count: usize,
    example: &'a ErrorLine<'a>,
    /// The message, with [`PLACEHOLDER`] for the parts that differ.
    pattern: String,
}

/// The title of the most frequent error, and a stage of LogQL that finds the lines with it.
fn most_frequent_error(streams: &[ResultStream]) -> Option<(String, String)> {
    let mut lines = Vec::new();
    for stream in streams {
        for line in &stream.lines {
            let text = String::from_utf8_lossy(&line.text);
            let error = Exception::of_log(&text, stream.labels.iter());
            lines.push(ErrorLine { text, labels: &stream.labels, error });
        }
    }
    // The lines of an access log repeat that requests have failed, and could outnumber those that say why.
    let is_message = |line: &ErrorLine<'_>| line.error.request.is_none();
    if lines.iter().any(is_message) {
        lines.retain(is_message);
    }
    let (plain, exceptions): (Vec<_>, Vec<_>) = lines.iter().partition(|line| line.error.kind.is_empty());
    // Exceptions come last, because the last cluster wins a tie and an exception is more informative than a
    // plain message.
    let clusters = [largest_by_pattern(&plain), largest_by_fingerprint(&exceptions)];
    let cluster = clusters.into_iter().flatten().max_by_key(|cluster| cluster.count)?;
    // The constant text of an access log is in the lines of healthy requests too.
    if let Some(FailedRequest { status, .. }) = cluster.example.error.request {
        return Some((format!("status {status}"), format!("| parse | status=\"{status}\"")));
    }
    Some((cluster.example.error.title(), cluster.filter()?))
}

fn largest_by_fingerprint<'a>(lines: &[&'a ErrorLine<'a>]) -> Option<Cluster<'a>> {
    let mut counts = BTreeMap::new();
    for line in lines {
        counts.entry(line.error.fingerprint()).or_insert((0, *line)).0 += 1;
    }
    let (count, example) = counts.into_values().max_by_key(|(count, _)| *count)?;
    Some(Cluster { count, example, pattern: pattern_of(&example.error.message) })
}

/// Unlike a fingerprint, a pattern also joins messages that differ in a word, such as the name of a user.
fn largest_by_pattern<'a>(lines: &[&'a ErrorLine<'a>]) -> Option<Cluster<'a>> {
    let clusters = patterns::cluster(lines.iter().copied(), |line| line.error.message.as_bytes());
    let patterns::Cluster { pattern, members } = clusters.into_iter().next()?;
    Some(Cluster { count: members.len(), example: members.first().copied()?, pattern })
}

impl Cluster<'_> {
    /// Filters by the longest constant text that the line has, or else by the attribute that names the exception. The filter
    /// becomes a part of a link in notifications, so it has no secret.
    fn filter(&self) -> Option<String> {
        let ErrorLine { text: line, labels, error } = self.example;
        let parts = self.pattern.split(PLACEHOLDER).map(str::trim);
        let redacted_line = redacted(line);
        let is_usable = |text: &str| line.contains(text) && redacted_line.contains(text);
        let by_text = |texts: &mut dyn Iterator<Item = &str>| {
            let found = texts.filter(|text| text.len() >= CONSTANT_CHARS_MIN && is_usable(text));
            found.max_by_key(|text| text.len()).map(|text| format!("|= {}", GoQuoted(text)))
        };
        let by_attribute =
            || ErrorAttributes::new(labels.iter()).filter(error).filter(|stage| redacted(stage) == *stage);
        by_text(&mut parts.clone().chain([error.kind.as_str()]))
            .or_else(by_attribute)
            // The message may join two fields or an attribute with a colon, and the line may have escapes.
            .or_else(|| {
                by_text(&mut parts.clone().flat_map(|part| part.split([':', '"', '\\'])).map(str::trim))
            })
            .or_else(|| by_text(&mut parts.flat_map(str::split_whitespace)))
    }
}

#[cfg(test)]
mod tests;
