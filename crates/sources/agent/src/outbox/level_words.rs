//! Finds the level that the labels or the metadata of a log line name.

use model::log_fields::{self, Readers};
use model::log_level;
use model::{DETECTED_LEVEL, LabelsRef, RowRef};

/// The labels, metadata and fields in which `reader` looks for the level, in order of precedence.
pub fn level_names(reader: Readers) -> impl Iterator<Item = &'static str> {
    let of_loggers = log_fields::LEVEL.names(reader).chain(log_fields::OTHER_LEVEL.names(reader));
    std::iter::once(DETECTED_LEVEL).chain(of_loggers)
}

/// The position of `name` in [`level_names`], ignoring case.
pub fn level_name_rank(name: &[u8], reader: Readers) -> Option<usize> {
    level_names(reader).position(|known| name.eq_ignore_ascii_case(known.as_bytes()))
}

/// Returns the level from the metadata of `row` or the `labels` of its stream. A word is preferred to a
/// number.
pub fn named_level<'a>(labels: LabelsRef<'a>, row: &RowRef<'a>) -> Option<&'a [u8]> {
    let ranked = row.metadata.pairs().chain(labels.pairs()).filter_map(|(name, value)| {
        let rank = level_name_rank(name, log_fields::AGENT)?;
        Some(((log_level::is_number(value), rank), value))
    });
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, level)| log_level::without_number(level))
}

/// Whether `word` is one of `names`, ignoring case.
pub fn is_among(word: &[u8], names: &[&str]) -> bool {
    names.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}
