//! Detects debug lines. A line that is wrongly taken for one would be missing on the server, so doubtful
//! lines are not treated as debug.

use crate::outbox::level_words::named_level;
use crate::outbox::{Content, Part};
use logline::LevelReader;
use model::log_level::{Ambiguity, LogLevel};
use model::{BatchBuilder, LabelsRef, RowRef, colours};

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
/// A level in the metadata or the labels decides alone. Otherwise a field or the header of the line must state it.
pub fn is_debug(labels: LabelsRef<'_>, row: &RowRef<'_>) -> bool {
    let level = match named_level(labels, row) {
        Some(word) => LogLevel::of_word(&colours::remove(word), Ambiguity::Low),
        None => LevelReader::standard()
            .read(row.body)
            .filter(|found| found.source.is_stated())
            .map(|found| found.level),
    };
    level.is_some_and(|level| level <= LogLevel::Debug)
}
