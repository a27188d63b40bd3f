//! The fingerprints of releases that left parts of a header in the message, and parsed neither Ruby nor PHP nor requests.
//!
//! Their message was always an end of the first line. Trying each word of the header as its start finds it without their rules.

use crate::{Exception, Language, MESSAGE_BYTES_MAX, TEXT_BYTES_MAX, cut, fields, message};
use logline::{Format, Line};

/// Maximum number of words of a header that are tried.
const STARTS_MAX: usize = 12;

/// The fingerprints that `exception` may have had in `line`, which is empty for the event of a span.
pub(crate) fn of(exception: &Exception, line: &str) -> Vec<u64> {
    let was_unparsed = matches!(exception.language, Some(Language::Ruby | Language::Php));
    let depends_on_header = was_unparsed || exception.kind.is_empty() || exception.language.is_none();
    if !depends_on_header || !exception.custom_fingerprint.is_empty() {
        return Vec::new();
    }
    let mut former = Exception::default();
    if !was_unparsed && exception.language.is_some() {
        former.clone_from(exception);
    }
    let current = exception.fingerprint();
    let mut fingerprints = Vec::new();
    let mut messages = Vec::new();
    // If metadata has decided the group, the text alone is another error.
    if !line.is_empty() && Exception::of_log(line, []).fingerprint() == current {
        messages = ends_of_first_line(cut(line, TEXT_BYTES_MAX));
        messages.extend((was_unparsed || exception.request.is_some()).then(|| fields::message_of(line)));
    }
    for message in messages {
        former.message = message;
        fingerprints.push(former.fingerprint());
    }
    if was_unparsed {
        former.kind.clone_from(&exception.kind);
        former.message.clone_from(&exception.message);
        fingerprints.push(former.fingerprint());
    }
    fingerprints.retain(|fingerprint| *fingerprint != current);
    fingerprints
}

/// The first line of `line` from each word of its header on.
fn ends_of_first_line(line: &str) -> Vec<String> {
    let parsed = Line::parse(line.trim().as_bytes());
    let text = String::from_utf8_lossy(parsed.text());
    let first = text.lines().next().unwrap_or("").trim_end();
    let is_record = matches!(parsed.format(), Format::Json | Format::Logfmt);
    let header = if is_record { "" } else { first.strip_suffix(&message::of_line(&parsed)).unwrap_or(first) };
    let mut start = 0;
    let mut messages = Vec::new();
    for word in header.split_inclusive(char::is_whitespace).take(STARTS_MAX) {
        messages.push(cut(&first[start..], MESSAGE_BYTES_MAX).to_owned());
        start += word.len();
    }
    messages
}
