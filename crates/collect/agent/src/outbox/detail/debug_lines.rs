//! Finds debug lines. A line that is wrongly taken for one is missing on the server, so in doubt it is none.

use crate::outbox::{Content, Part};
use model::{BatchBuilder, LabelsRef, RowRef};

/// Labels, metadata and fields that name the level.
const LEVEL_NAMES: [&str; 7] =
    ["level", "detected_level", "severity", "severity_text", "lvl", "levelname", "loglevel"];
const DEBUG_LEVELS: [&str; 4] = ["debug", "trace", "dbg", "trc"];
const OTHER_LEVELS: [&str; 13] = [
    "info", "inf", "notice", "warn", "warning", "wrn", "error", "err", "severe", "fatal", "critical", "crit",
    "panic",
];
/// Bytes at the start of a line in which a field with the level is searched, and a level that stands alone.
const FIELD_BYTES: usize = 4096;
const WORD_BYTES: usize = 96;

/// The debug lines of `parts`, and all the rest.
pub fn split(parts: &[Part]) -> (Vec<Part>, Vec<Part>) {
    let (mut debug, mut others) = (Vec::new(), Vec::new());
    for part in parts {
        let Content::Lines(batch) = &part.content else {
            others.push(part.clone());
            continue;
        };
        let [mut debug_lines, mut other_lines] =
            [(); 2].map(|()| BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns()));
        for stream in batch.streams() {
            let (held, sent): (Vec<_>, Vec<_>) = stream.rows().partition(|row| is_debug(stream.labels, row));
            debug_lines.add_rows(stream.labels, held);
            other_lines.add_rows(stream.labels, sent);
        }
        for (lines, parts) in [(debug_lines.build(), &mut debug), (other_lines.build(), &mut others)] {
            if !lines.is_empty() {
                parts.push(Part { content: Content::Lines(lines), ..part.clone() });
            }
        }
    }
    (debug, others)
}

fn is_among(word: &[u8], names: &[&str]) -> bool {
    names.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// Whether a line has the level debug or trace: by metadata or a label, by its fields, or by a word such as `DEBUG` at its start.
pub fn is_debug(labels: LabelsRef<'_>, row: &RowRef<'_>) -> bool {
    let named = LEVEL_NAMES.iter().find_map(|name| row.metadata.get(name).or_else(|| labels.get(name)));
    if let Some(level) = named {
        // OpenTelemetry has DEBUG2 and the like.
        return is_among(level.trim_end_matches(['2', '3', '4']).as_bytes(), &DEBUG_LEVELS);
    }
    let text = &row.body[..row.body.len().min(FIELD_BYTES)];
    let mut is_debug = false;
    let mut level_follows = false;
    for (start, word) in words(text) {
        let (before, after) = (&text[..start], &text[start + word.len()..]);
        if std::mem::take(&mut level_follows) {
            // A message may quote another line, so all levels must agree.
            if !is_among(word, &DEBUG_LEVELS) {
                return false;
            }
            is_debug = true;
        } else if is_among(word, &LEVEL_NAMES) {
            level_follows = after.starts_with(b"=") || after.starts_with(b"\":");
        } else if start < WORD_BYTES && !is_debug {
            if is_among(word, &OTHER_LEVELS) {
                return false;
            }
            is_debug = is_among(word, &DEBUG_LEVELS) && stands_for_level(before, word, after);
        }
    }
    is_debug
}

/// Whether `word` is written as levels are, and not as a name (`DEBUG=1`) or the method of a request (`"TRACE / HTTP/1.1"`).
fn stands_for_level(before: &[u8], word: &[u8], after: &[u8]) -> bool {
    let is_in_brackets = before.ends_with(b"[") && after.starts_with(b"]");
    let stands_alone = before.last().is_none_or(|byte| b" \t[|".contains(byte))
        && after.first().is_some_and(|byte| b" \t:|".contains(byte))
        && !after.starts_with(b" /")
        && !before.contains(&b'"');
    is_in_brackets || (stands_alone && word.iter().all(u8::is_ascii_uppercase))
}

/// The words of `text`, each with its start.
fn words(text: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    text.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_')
        .scan(0, |next, word| {
            let start = *next;
            *next += word.len() + 1;
            Some((start, word))
        })
        .filter(|(_, word)| !word.is_empty())
}
