//! Detects debug lines. A line that is wrongly taken for one would be missing on the server, so doubtful
//! lines are not treated as debug.

use crate::outbox::level_words::{Level, level_name_rank, named_level, words};
use crate::outbox::{Content, Part};
use model::log_fields::AGENT;
use model::{BatchBuilder, LabelsRef, RowRef, colours};

/// How far into a line the search goes: for a level field such as `level=debug`, and for a bare word such as
/// `DEBUG`.
const FIELD_BYTES: usize = 4096;
const WORD_BYTES: usize = 96;

/// Splits `parts` into the debug lines and everything else, in that order.
pub fn split(parts: &[Part]) -> (Vec<Part>, Vec<Part>) {
    let mut debug = Vec::new();
    let mut others = Vec::new();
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

/// Whether a line has the level debug or trace.
///
/// A level in the metadata or the labels decides alone. Otherwise the text must have a field such as
/// `level=debug`, or a word such as `DEBUG` near its start. A field with another level rules the line out,
/// and so does a word such as `ERROR` near the start that precedes any sign of debug.
pub fn is_debug(labels: LabelsRef<'_>, row: &RowRef<'_>) -> bool {
    if let Some(level) = named_level(labels, row) {
        return Level::of_common_word(&colours::remove(level)) == Some(Level::Debug);
    }
    let text = &*colours::remove(&row.body[..row.body.len().min(FIELD_BYTES)]);
    let mut is_debug = false;
    // Set when the previous word was the name of a level field, as in `level=` or `"level":`.
    let mut level_follows = false;
    for (start, word) in words(text) {
        let before = &text[..start];
        let after = &text[start + word.len()..];
        if std::mem::take(&mut level_follows) {
            // A message may quote another line, so all levels must agree.
            if Level::of_common_word(word) != Some(Level::Debug) {
                return false;
            }
            is_debug = true;
        } else if (after.starts_with(b"=") || after.starts_with(b"\":"))
            && level_name_rank(word, AGENT).is_some()
        {
            level_follows = true;
        } else if start < WORD_BYTES && !is_debug {
            match Level::of_common_word(word) {
                Some(Level::Debug) => is_debug = stands_for_level(before, word, after),
                Some(_) => return false,
                None => {}
            }
        }
    }
    is_debug
}

/// Whether `word` is used as a log level, rather than as a variable (`DEBUG=1`) or an HTTP method (`"TRACE /
/// HTTP/1.1"`).
fn stands_for_level(before: &[u8], word: &[u8], after: &[u8]) -> bool {
    let is_in_brackets = before.ends_with(b"[") && after.starts_with(b"]");
    let stands_alone = before.last().is_none_or(|byte| b" \t[|".contains(byte))
        && after.first().is_some_and(|byte| b" \t:|".contains(byte))
        && !after.starts_with(b" /")
        && !before.contains(&b'"');
    is_in_brackets || (stands_alone && word.iter().all(u8::is_ascii_uppercase))
}
