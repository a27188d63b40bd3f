//! Extracts from one log line its error, its severity, and the dependency that it blames.
//!
//! `Meaning::of_line` first handles slow database statements and reports of killed processes. It parses any
//! other line as an exception, and corrects the stored level from the line's own format. Unless the line is
//! only informational, `describe` then builds its text, fingerprint and dependency, and `filters` builds the
//! LogQL that finds similar lines.

mod client_errors;
pub mod dependency;
mod servers;
mod statements;

use super::access::{AccessLine, Outcome};
use crate::expression::Expression;
use diagnosis::observations::{Dependency, Level, Message};
use diagnosis::shorten;
use exceptions::{ErrorAttributes, Exception};
use logline::Line;
use model::{DETECTED_LEVEL, LabelsRef};

pub use servers::{SEVERE_TEXTS, reported_death};
pub use statements::{is_slow_statement, without_values};

/// Maximum length of a message's text in characters, short enough for a report to quote it in full.
const TEXT_CHARS_MAX: usize = 180;

/// Matches the parts of a message that differ between occurrences.
static NOISE: Expression = Expression::new(concat!(
    // The client's side of a request in the errors of nginx and Apache.
    r#", (?:client|server): [^ ,]*|, (?:request|subrequest|host|referrer): "[^"]*"|\[(?:client|remote) [^\]]*\] ?"#,
    // Python's addresses of objects.
    r"|<[\w.]+ object at 0x[0-9a-f]+>[:,]? ?",
));

pub struct Meaning {
    /// The message, with its service, counts, traces and query still unset.
    pub message: Message,
    /// LogQL stages that find the lines of this message; `None` for a line without an error, which is grouped
    /// by its pattern.
    pub filters: Option<String>,
}

impl Meaning {
    /// Reads a line that was stored with the level `detected`. It may describe a `request`.
    pub fn of_line(
        line: &str,
        metadata: LabelsRef<'_>,
        detected: Level,
        request: Option<&AccessLine>,
    ) -> Self {
        if let Some(meaning) = statements::meaning(line) {
            return meaning;
        }
        if let Some((text, name)) = reported_death(line) {
            let fingerprint = model::stream::fingerprint(name.as_bytes());
            let message =
                Message { text: text.to_owned(), fingerprint, is_crash: true, ..Message::default() };
            return Self { message, filters: Some(word_filters(text, |_| true)) };
        }
        let exception = Exception::of_log(line, metadata.iter());
        let stated = servers::read(line);
        let is_crash = exception.is_crash() || stated.is_crash;
        let has_level = matches!(metadata.get(DETECTED_LEVEL), Some("warn" | "info" | "debug"));
        // Unless its stored level is `warn`, `info` or `debug`, a line counts as an error if it has a stack
        // trace or states an error level in its text, which the release that stored it may not have recognised.
        let is_unmarked = !has_level && (exception.language.is_some() || exceptions::has_error_level(line));
        // The level of a status repeats the outcome, which is counted with the requests.
        let is_plain_request = request.is_some_and(|one| one.is_plain) && !is_exception(&exception);
        let level = match stated.level {
            _ if is_crash || is_unmarked => Level::Error,
            _ if is_plain_request => Level::Info,
            Some(level) if level == Level::Error || detected == Level::Info => level,
            _ => detected,
        };
        if level == Level::Info && !is_exception(&exception) {
            // The title of a failed request has words that its line lacks, so no query could be made of its pattern.
            let is_failed = request.is_some_and(|one| one.outcome == Outcome::Failure);
            let text = if is_failed { own_message(line) } else { exception.title() };
            return Self { message: Message { level, text, ..Message::default() }, filters: None };
        }
        let mut message = describe(&exception, level, stated.is_of_database);
        message.is_crash = is_crash;
        // Checks the raw first line, because the parsed message may lack the error type, as with Rails.
        let first = exceptions::cut(line.lines().next().unwrap_or_default(), 2 * TEXT_CHARS_MAX);
        let is_rejected = request.is_some_and(|one| one.outcome == Outcome::ClientError)
            || client_errors::CERTAIN.is_match(first.to_ascii_lowercase());
        message.is_client_error |= is_rejected && message.dependency.is_none();
        message.is_client_error &= !is_crash;
        Self { message, filters: Some(filters(&exception, line, metadata)) }
    }
}

fn own_message(line: &str) -> String {
    shorten(&String::from_utf8_lossy(&Line::parse(line.as_bytes()).message()), TEXT_CHARS_MAX)
}

fn is_exception(exception: &Exception) -> bool {
    !exception.kind.is_empty() || !exception.frames.is_empty()
}

/// The message for an exception of a span.
pub fn of_exception(exception: &Exception, level: Level) -> Message {
    Message { is_exception: true, ..describe(exception, level, false) }
}

/// Builds the message for an error. If a database logged it, no dependency is searched for, because the
/// database names itself in its errors.
fn describe(exception: &Exception, level: Level, is_of_database: bool) -> Message {
    let report = report(exception);
    let lower = report.to_ascii_lowercase();
    let is_mistake = client_errors::WRONG_STATEMENT.is_match(&lower);
    let is_client_error = client_errors::CERTAIN.is_match(&lower) || (is_of_database && is_mistake);
    let dependency = if is_of_database || is_mistake || is_client_error {
        None
    } else {
        dependency::find(exception, &NOISE.replace_all(&report, ""))
    };
    // The host is mixed into the fingerprint, so that a message blames one host even if its error group has
    // several.
    let host = match &dependency {
        // On the caller's own host, only the port tells the services apart.
        Some(Dependency::Peer { host, port: Some(port), .. }) if peer::address::is_local(host) => {
            u64::from(*port)
        }
        Some(Dependency::Peer { host, .. }) if !host.is_empty() => {
            model::stream::fingerprint(exceptions::pattern_of(host).as_bytes())
        }
        _ => 0,
    };
    Message {
        level,
        is_exception: is_exception(exception),
        text: text(exception, dependency.as_ref()),
        fingerprint: exception.fingerprint() ^ host,
        is_client_error: is_client_error || (dependency.is_none() && client_errors::LIKELY.is_match(&lower)),
        dependency,
        ..Message::default()
    }
}

/// The types and the first lines of the messages of an exception and its causes.
fn report(exception: &Exception) -> String {
    let causes = exception.causes.iter().map(|cause| (&cause.kind, &cause.message));
    let chain = [(&exception.kind, &exception.message)].into_iter().chain(causes);
    chain.flat_map(|(kind, message)| [kind, ": ", message.lines().next().unwrap_or_default(), "\n"]).collect()
}

/// Returns the text of the innermost cause, without noise. The dependency's host is appended if missing,
/// because often only an outer exception names it.
fn text(exception: &Exception, dependency: Option<&Dependency>) -> String {
    let mut text = exception.innermost_title();
    if text == exception.title() {
        // Rebuilds the title from the message, because a title is truncated before its noise can be removed.
        let message = NOISE.replace_all(exception.message.lines().next().unwrap_or_default(), "");
        text = match exception.short_kind() {
            kind if message.starts_with(kind) => message,
            kind if message.is_empty() => kind.to_owned(),
            kind => format!("{kind}: {message}"),
        };
    } else {
        text = NOISE.replace_all(&text, "");
    }
    match dependency {
        Some(Dependency::Peer { host, port: Some(port), .. }) if !text.contains(&**host) => {
            text = format!("{text} ({host}:{port})");
        }
        Some(Dependency::Dns(host) | Dependency::Peer { host, .. }) if !text.contains(&**host) => {
            text = format!("{text} ({host})");
        }
        _ => {}
    }
    shorten(text.replace(char::is_control, " ").trim(), TEXT_CHARS_MAX)
}

fn filters(exception: &Exception, line: &str, metadata: LabelsRef<'_>) -> String {
    if let Some(stage) = ErrorAttributes::new(metadata.iter()).filter(exception) {
        return format!(" {stage}");
    }
    // A part of the message may come from the metadata.
    let of_text = |text: &str| word_filters(text, |word| line.contains(word));
    of_text(&exception.kind) + &of_text(&exceptions::pattern_of(&NOISE.replace_all(&exception.message, "")))
}

/// Line filters for the three longest usable words of `text`. Whole phrases may be escaped or cut in the stored line.
pub fn word_filters(text: &str, is_usable: impl Fn(&str) -> bool) -> String {
    let is_word = |word: &&str| word.len() >= 3 && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    let mut words: Vec<&str> =
        text.split(|character: char| !character.is_alphanumeric()).filter(is_word).collect();
    words.sort_by_key(|word| (std::cmp::Reverse(word.len()), *word));
    words.dedup();
    words.iter().filter(|word| is_usable(word)).take(3).map(|word| format!(" |= \"{word}\"")).collect()
}

/// Returns the line filters that `a` and `b` share, which match the lines of both. If `a` does not start with
/// a line filter, it is returned unchanged.
pub fn common_filters(a: &str, b: &str) -> String {
    const FILTER: &str = " |= ";
    if !a.starts_with(FILTER) {
        return a.to_owned();
    }
    let shared = a.split(FILTER).skip(1).filter(|word| b.split(FILTER).any(|other| other == *word));
    shared.flat_map(|word| [FILTER, word]).collect()
}

#[cfg(test)]
mod tests;
