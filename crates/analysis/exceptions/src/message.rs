//! Extracts the message of a log line, without the time, level, logger and ids that precede it.
//!
//! `of_text` handles a few fixed layouts. For all others, `without_prefix` skips tokens for as long as they
//! look like a prefix. For example, `2026-03-01 12:00:00 ERROR [main] com.shop.Cart - no stock` gives `no
//! stock`.

use crate::pairs;
use crate::{MESSAGE_BYTES_MAX, cut};
use model::log_fields::{ERROR, LINES, MESSAGE, is_named};
use std::borrow::Cow;

const LEVELS: [&str; 16] = [
    "error", "err", "fatal", "critical", "crit", "severe", "panic", "emerg", "warn", "warning", "info",
    "notice", "debug", "trace", "fail", "ftl",
];
pub(crate) const DATE_WORDS: [&str; 23] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Mon", "Tue", "Wed",
    "Thu", "Fri", "Sat", "Sun", "AM", "PM", "UTC", "GMT",
];
/// Maximum number of words and brackets before a message.
const PREFIX_TOKENS_MAX: usize = 24;

/// Whether `line` has an error level that level detection does not recognise: the levels of pino, `java.util.logging`, the .NET console
/// logger and PostgreSQL.
pub fn has_error_level(line: &str) -> bool {
    let is_numbered = |level| line.starts_with('{') && line.contains(level);
    ["\"level\":50,", "\"level\":60,"].into_iter().any(is_numbered)
        || line.starts_with("fail: ")
        || line.starts_with("crit: ")
        || line.lines().take(1).any(|line| line.contains("PANIC:  "))
        || line.lines().take(2).any(|line| line.starts_with("SEVERE: "))
        || line.split_whitespace().take(3).skip(1).any(|word| word == "SEVERE")
}

/// Joins two texts as `first: second`, or returns just one of them if it already says everything.
pub(crate) fn join(first: &str, second: &str) -> String {
    let first = cut(first, MESSAGE_BYTES_MAX);
    let second = cut(second, MESSAGE_BYTES_MAX);
    if first.contains(second) {
        first.to_owned()
    } else if second.starts_with(first) {
        second.to_owned()
    } else {
        cut(&format!("{}: {second}", first.trim_end_matches([':', ' '])), MESSAGE_BYTES_MAX).to_owned()
    }
}

/// Removes the escape sequences with which terminals are coloured.
pub(crate) fn without_colours(line: &str) -> Cow<'_, str> {
    let Some((first, rest)) = line.split_once("\x1b[") else { return line.into() };
    let mut plain = first.to_owned();
    for part in rest.split("\x1b[") {
        let after = part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';');
        plain.push_str(after.strip_prefix('m').unwrap_or(after));
    }
    plain.into()
}

/// The first line of `text` without its prefix.
pub(crate) fn of_text(text: &str) -> &str {
    let mut lines = text.trim().lines();
    let line = lines.next().unwrap_or("").trim_end();
    // The console logger of .NET has only level and category in its first line.
    if (line.starts_with("fail: ") || line.starts_with("crit: ")) && line.ends_with(']') {
        return lines.next().unwrap_or(line).trim();
    }
    // `java.util.logging` has time and method in its first line.
    if let Some(message) = lines.next().and_then(|second| second.strip_prefix("SEVERE: ")) {
        return message.trim();
    }
    // Python's default layout is `LEVEL:logger:message`.
    if let Some((level, rest)) = line.split_once(':')
        && is_level(level)
        && let Some((_, message)) = rest.split_once(':').filter(|(logger, _)| !logger.contains(' '))
    {
        return message.trim();
    }
    Some(without_prefix(line)).filter(|message| !message.is_empty()).unwrap_or(line)
}

/// Skips the prefix of `line` token by token, and stops at the first token that is not part of one.
///
/// The prefix must begin with a time or a level. Only after that are brackets, ids, pairs, process ids and
/// logger names skipped, because a message could begin with any of these.
fn without_prefix(line: &str) -> &str {
    let mut rest = line;
    let mut has_time = false;
    let mut has_level = false;
    for _ in 0..PREFIX_TOKENS_MAX {
        let (token, after) = take_token(rest);
        let (next, after_next) = take_token(after);
        let has_prefix = has_time || has_level;
        let bare = token.trim_matches(['[', ']', ':', ',', '<', '>']);
        // A line has only one level. In "ERROR Error in handler", the second word belongs to the message. A
        // level must also stand out from ordinary text: by brackets or punctuation, by upper case, or by a
        // following tab.
        let is_marked = bare.len() < token.len()
            || !bare.contains(char::is_lowercase)
            || rest[token.len()..].starts_with('\t');
        if !has_level && is_level(bare) && is_marked && token != "panic:" {
            has_level = true;
        } else if is_time(bare) || (DATE_WORDS.contains(&token) && (has_time || is_date_part(next))) {
            has_time = true;
        } else if token.is_empty()
            || !(has_prefix || token.starts_with('[') && is_time(bare.rsplit(' ').nth(1).unwrap_or("")))
        {
            break;
        } else if token.starts_with('[') {
            has_time = true;
        } else if token == ":" || (token.ends_with(']') && token.contains(".go:")) {
            // Spring Boot and klog end their prefix in this way.
            return after;
        } else if is_id_name(token) {
            rest = after_next;
            continue;
        } else if !is_context(token)
            && !is_process_id(token, next, has_level)
            && !is_logger(token, next, after_next, has_level)
        {
            break;
        }
        rest = after;
    }
    rest
}

/// Splits a word, or a bracket with all that it contains, from the start of `text`.
fn take_token(text: &str) -> (&str, &str) {
    let is_bracket = text.starts_with('[');
    let mut depth = 0usize;
    let end = text.find(|c: char| {
        match c {
            '[' if is_bracket => depth += 1,
            ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth == 0 && c.is_whitespace()
    });
    let (token, rest) = text
        .split_at(end.or_else(|| text.find(char::is_whitespace).filter(|_| depth > 0)).unwrap_or(text.len()));
    (token, rest.trim_start())
}

fn is_level(word: &str) -> bool {
    LEVELS.iter().any(|level| word.eq_ignore_ascii_case(level))
}

fn is_date_part(word: &str) -> bool {
    DATE_WORDS.contains(&word) || word.starts_with(|c: char| c.is_ascii_digit())
}

/// Whether `word` is a date, a time, or klog's level with the date, such as `E0102`.
fn is_time(word: &str) -> bool {
    let is_klog = word.len() == 5
        && word
            .strip_prefix(['E', 'F', 'W', 'I'])
            .is_some_and(|date| date.bytes().all(|b| b.is_ascii_digit()));
    let digits = word.bytes().filter(u8::is_ascii_digit).count();
    let is_stamp = word.bytes().all(|b| b.is_ascii_digit() || b"-/:.,+TZ ".contains(&b));
    // Tomcat writes `02-Jan-2026`.
    let has_month = word.split('-').nth(1).is_some_and(|month| DATE_WORDS.contains(&month));
    is_klog || (digits >= 6 && (is_stamp || has_month) && word.starts_with(|c: char| c.is_ascii_digit()))
}

/// Whether `token` is a label such as `TraceID:`, whose value is the next word.
fn is_id_name(token: &str) -> bool {
    let name = token.to_ascii_lowercase().replace(['_', '-', '.'], "");
    matches!(name.as_str(), "traceid:" | "spanid:" | "requestid:")
}

/// Whether `token` is a separator, an id, or a pair.
fn is_context(token: &str) -> bool {
    let is_id = token.len() >= 16 && token.bytes().all(|b| b.is_ascii_hexdigit() || b == b'-');
    let is_pair = pairs::take_pair(token)
        .is_some_and(|(name, value, _)| !value.contains('"') && !token.contains('"') && !holds_text(name));
    is_id || is_pair || token.bytes().all(|b| b"-|#".contains(&b))
}

/// Whether the pair `name` holds a message or an error. Only lower case with underscores counts, because accepting other
/// spellings would change fingerprints.
fn holds_text(name: &str) -> bool {
    !name.contains(|c: char| c.is_ascii_uppercase() || ".-".contains(c))
        && MESSAGE.names(LINES).chain(ERROR.names(LINES)).any(|known| is_named(name, known))
}

/// Whether `token` names a logger, a source file, a host or a program. It does if it is a qualified name such
/// as `com.shop.Cart` or a program such as `sshd[17]:`, or if the `next` token still belongs to the prefix.
fn is_logger(token: &str, next: &str, after_next: &str, has_level: bool) -> bool {
    let name = token.trim_end_matches(':');
    if crate::type_names::is_exception_type(name) && next != ":" {
        return false;
    }
    let is_qualified = (name.contains(['.', '#']) || name.contains("::"))
        && name.starts_with(|c: char| c.is_ascii_alphabetic())
        && !name.ends_with('.')
        && !name.contains(['(', '"', '='])
        && !name.contains("://");
    let is_program = |word: &str| word.ends_with("]:") || word == "kernel:";
    let precedes_prefix = matches!(next, "-" | ":" | "|") && !after_next.is_empty()
        || (!has_level && (is_program(next) || is_level(next) && !next.contains(char::is_lowercase)));
    is_qualified || is_program(token) || precedes_prefix
}

/// Whether `token` is the number of a process or thread. A number between the level and a plain word begins the message.
fn is_process_id(token: &str, next: &str, has_level: bool) -> bool {
    token.bytes().all(|b| b.is_ascii_digit())
        && (!has_level || !next.bytes().all(|b| b.is_ascii_alphabetic()))
}
