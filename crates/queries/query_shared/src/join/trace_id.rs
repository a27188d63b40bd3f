//! Finds trace ids in the labels and the text of log lines.

use base::{Error, Result};
use memchr::memmem::Finder;
use model::log_fields::{ID_LABELS, SPAN_ID, TRACE_ID};
use model::span::TraceId;
use model::{LineFilter, Needle, RecordFilter};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// In a join, this label name means the trace id of a line, whether the id is in a label or in the text.
pub const ANY_LABEL: &str = "trace";

/// Label with the trace id of lines that came by OTLP.
pub const OTLP_LABEL: &str = "trace_id";

/// Labels that hold trace ids. If a line has several, the first in this list wins.
pub const LABELS: [&str; 6] = TRACE_ID.name_array(ID_LABELS);

/// Labels that hold span ids.
const SPAN_LABELS: [&str; 5] = SPAN_ID.name_array(ID_LABELS);

/// Substring that [`find`] searches for to locate `trace` or `Trace`.
pub const NAME_PART: &[u8] = b"race";

/// A regular expression that matches every unnamed trace and span id pair that [`find`] accepts.
pub const UNNAMED_IDS: &str = r"[-,][0-9a-f]{16}(?:,true|,false)?\]";

/// Minimum number of digits of an id in a text. Jaeger clients omit the leading zeros of their 16-digit ids.
const DIGITS_MIN: usize = 12;

static NAME_FINDER: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(NAME_PART));

/// Parses 1 to 32 hexadecimal digits, padding them with leading zeros.
#[inline]
pub fn parse(text: &[u8]) -> Option<TraceId> {
    if let Ok(digits) = text.try_into() {
        return parse_whole(digits);
    }
    let mut digits = [b'0'; 32];
    digits[32usize.checked_sub(text.len())?..].copy_from_slice(text);
    parse_whole(&digits).filter(|_| !text.is_empty())
}

/// Parses exactly 32 hexadecimal digits. The code has no branches or lookup tables, so that the CPU can process many digits at once.
fn parse_whole(digits: &[u8; 32]) -> Option<TraceId> {
    let is_digit = |byte: u8| (byte.wrapping_sub(b'0') < 10) | ((byte | 32).wrapping_sub(b'a') < 6);
    let is_id = digits.iter().fold(true, |is_id, byte| is_id & is_digit(*byte));
    // The low four bits give 0 to 9 for digits and 1 to 6 for letters. Only letters have bit 6 set, which
    // adds 9.
    let values = digits.map(|byte| (byte & 15) + 9 * (byte >> 6));
    is_id.then(|| std::array::from_fn(|at| values[2 * at] << 4 | values[2 * at + 1]))
}

/// Whether `text` is an id that [`find`] would take.
#[inline]
pub fn is_id(text: &str) -> bool {
    text.len() >= DIGITS_MIN && parse(text.as_bytes()).is_some()
}

/// Finds the first id after a name such as `trace_id=`, `"traceId": "` or `traceparent: 00-`. An id after a longer name, such as
/// `parent_trace_id`, is used only if there is no other. If no name is found, this falls back to [`find_unnamed`].
pub fn find(text: &[u8]) -> Option<TraceId> {
    let mut of_longer_name = None;
    for at in NAME_FINDER.find_iter(text) {
        let [before @ .., b't' | b'T'] = &text[..at] else { continue };
        let Some(id) = id_after_name(&text[at + NAME_PART.len()..]) else { continue };
        if before.last().is_none_or(|last| !last.is_ascii_alphanumeric() && *last != b'_') {
            return Some(id);
        }
        of_longer_name.get_or_insert(id);
    }
    of_longer_name.or_else(|| find_unnamed(text))
}

/// Finds the trace id in Spring Boot's `[TRACE-SPAN]`, or in Spring Cloud Sleuth's `[app,TRACE,SPAN]`, which
/// may end with `,true` or `,false`. A single id without a name is ignored, because it could just as well be
/// a checksum.
fn find_unnamed(text: &[u8]) -> Option<TraceId> {
    memchr::memchr_iter(b']', text).find_map(|end| {
        let ids = &text[..end];
        let ids = ids.strip_suffix(b",true").or_else(|| ids.strip_suffix(b",false")).unwrap_or(ids);
        let ([before @ .., b'-' | b','], span) = ids.split_last_chunk::<16>()? else { return None };
        let is_digit = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let length = before.iter().rev().take(33).take_while(|byte| is_digit(byte)).count();
        let ([.., b'[' | b','], trace) = before.split_at(before.len() - length) else { return None };
        (matches!(length, 16 | 32) && span.iter().all(is_digit)).then(|| parse(trace))?
    })
}

/// The filter for the log lines of the traces with these `ids`. It finds an id anywhere in the text and in the record's attributes,
/// so it needs no name there.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if a string is not a valid id.
pub fn lines_of_traces<'i>(ids: impl IntoIterator<Item = &'i String>) -> Result<RecordFilter> {
    lines_with_ids(("trace", 32), &LABELS, ids)
}

/// Like [`lines_of_traces`], for the ids of spans.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if a string is not a valid id.
pub fn lines_of_spans<'i>(ids: impl IntoIterator<Item = &'i String>) -> Result<RecordFilter> {
    lines_with_ids(("span", 16), &SPAN_LABELS, ids)
}

/// Builds the filter for the ids `given`, which have up to `digits` digits. Each id is searched for in the
/// text and the attributes, and compared with the values of `labels`. `kind` is used only in the error message.
fn lines_with_ids<'i>(
    (kind, digits): (&str, usize),
    labels: &[&str],
    given: impl IntoIterator<Item = &'i String>,
) -> Result<RecordFilter> {
    let mut ids = BTreeSet::new();
    let mut any = Vec::new();
    for text in given {
        if text.len() > digits || parse(text.as_bytes()).is_none() {
            let rule = format!("it must have 1 to {digits} hexadecimal digits");
            return Err(Error::invalid(format!("the {kind} id is {text:?}; {rule}")));
        }
        let whole = format!("{text:0>digits$}");
        // The id without leading zeros, without a leading block of 16 zeros, and fully padded.
        let forms = [whole.trim_start_matches('0'), whole.trim_start_matches("0000000000000000"), &whole];
        let cased = |form: &str| BTreeSet::from([form.to_owned(), form.to_lowercase(), form.to_uppercase()]);
        // Searching for the shortest form also finds the zero-padded forms. But a form with few digits would match unrelated ids.
        let shortest = if is_id(forms[0]) { forms[0] } else { &whole };
        any.extend(cased(shortest).iter().map(|form| Needle::text(form.as_bytes())));
        ids.extend(forms.into_iter().chain([text.as_str()]).filter(|form| is_id(form)).flat_map(cased));
    }
    let id_names = labels.iter().copied().map(str::to_owned).collect();
    Ok(RecordFilter { text: LineFilter { negated: false, any }, id_names, ids, attributes: Vec::new() })
}

/// Parses the id in `rest`, the text after the word `trace`, such as `_id=…` or `parent: 00-…`. The usual
/// lengths of 32 and 16 digits are tried first.
fn id_after_name(rest: &[u8]) -> Option<TraceId> {
    let value = match rest.strip_prefix(b"parent") {
        Some(rest) => after_separator(rest)?.strip_prefix(b"00-")?,
        None => after_separator(after_id_word(rest).unwrap_or(rest))?,
    };
    [32, 16].into_iter().chain(DIGITS_MIN..32).find_map(|length| {
        let (digits, rest) = value.split_at_checked(length)?;
        rest.first().is_none_or(|next| !next.is_ascii_alphanumeric()).then(|| parse(digits))?
    })
}

/// Text after `_id`, `.id`, `-Id`, `ID` and the like.
fn after_id_word(text: &[u8]) -> Option<&[u8]> {
    let text = if matches!(text.first(), Some(b'_' | b'.' | b'-')) { &text[1..] } else { text };
    let (word, rest) = text.split_at_checked(2)?;
    word.eq_ignore_ascii_case(b"id").then_some(rest)
}

/// Skips the separator characters between a name and its value. Returns `None` if `text` does not start with a separator.
fn after_separator(text: &[u8]) -> Option<&[u8]> {
    let signs =
        text.iter().take_while(|byte| matches!(byte, b'"' | b'\'' | b'\\' | b'=' | b':' | b' ')).count();
    (signs > 0).then(|| &text[signs..])
}
