//! The message of a log line, without the header that `logline` recognises.

use crate::{MESSAGE_BYTES_MAX, cut};
use logline::Line;

const UUID_BYTES: usize = 36;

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

/// The first line of `text` without its header.
pub(crate) fn of_text(text: &str) -> String {
    of_line(&Line::parse(text.trim().as_bytes()))
}

/// The message of `line`, or its header if it has nothing else.
pub(crate) fn of_line(line: &Line<'_>) -> String {
    let first_line = |text: &[u8]| {
        let text = String::from_utf8_lossy(text);
        text.lines()
            .map(without_request_id)
            .find(|line| line.contains(char::is_alphanumeric))
            .map(str::to_owned)
    };
    first_line(&line.body())
        .or_else(|| first_line(line.text()))
        .unwrap_or_else(|| String::from_utf8_lossy(&line.message()).into_owned())
}

/// Trims `line`, and removes the tag that Rails puts before each line of a message.
pub(crate) fn without_request_id(line: &str) -> &str {
    let line = line.trim();
    let is_id =
        |tag: &str| tag.len() == UUID_BYTES && tag.bytes().all(|b| b.is_ascii_hexdigit() || b == b'-');
    match line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((tag, rest)) if is_id(tag) => rest.trim_start(),
        _ => line,
    }
}
