//! Stores the surplus labels of a log stream as structured metadata of its lines, unless `max_label_names_per_series` is set. Labels
//! with long values are surplus too, unless `max_label_value_length` is set. A long value that cannot move is shortened.
//!
//! This runs after the ingest rules, so that their selectors see all labels. Labels that the tenant's limits select by never move.
//! Access selectors can be written after a line is stored, so the stream lists the moved names in [`SURPLUS_LABELS`], and `label_access`
//! does not take them for missing.

use crate::lines::labels::INTERNAL_LABELS;
use limits::Limits;
use model::{
    Batch, BatchBuilder, DETECTED_LEVEL, Labels, LabelsBuilder, LabelsRef, RowRef, SURPLUS_LABELS,
    is_never_surplus, varint,
};
use std::collections::BTreeMap;
use wire::otlp::translate::SERVICE_NAME;
use wire::series::shorten_value;

/// Number of labels that a stream keeps besides `service_name`.
const KEPT_MAX: usize = 15;

/// The copies of moved labels may take this many times the size of their batch, and [`COPIED_BYTES_MIN`] more. Streams beyond that keep
/// all labels, because a small push of empty lines could otherwise take gigabytes.
const COPIED_FACTOR: u64 = 4;
const COPIED_BYTES_MIN: u64 = 16 << 20;

/// Returns `batch` with the surplus labels of its streams in the metadata of their lines. Streams and lines keep their positions.
pub fn move_surplus_labels(batch: &Batch, limits: &Limits) -> Batch {
    let fits = |labels: LabelsRef<'_>| excess_count(labels, limits) == 0 && !has_long_value(labels, limits);
    if !batch.signal().has_detected_labels() || batch.streams().all(|stream| fits(stream.labels)) {
        return batch.clone();
    }
    let mut room_bytes = COPIED_BYTES_MIN + COPIED_FACTOR * batch.bytes().len() as u64;
    let mut moved = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
    let mut metadata = Vec::new();
    for stream in batch.streams() {
        let mut surplus = surplus(stream.labels, limits);
        let line_bytes: usize = surplus.iter().map(|(name, value)| name.len() + value.len()).sum();
        let copied_bytes = line_bytes as u64 * stream.row_count;
        match room_bytes.checked_sub(copied_bytes) {
            Some(rest_bytes) => room_bytes = rest_bytes,
            None => surplus.clear(),
        }
        if surplus.is_empty() && !has_long_value(stream.labels, limits) {
            moved.copy_stream(&stream);
            continue;
        }
        for row in stream.rows() {
            metadata.clear();
            write_metadata(&mut metadata, &surplus, row.metadata);
            let metadata = LabelsRef::from_canonical(&metadata);
            moved.add_row(RowRef { ts_ns: row.ts_ns, body: row.body, metadata });
        }
        moved.end_stream(kept_labels(stream.labels, &surplus, limits).as_ref());
    }
    moved.build().with_origin_of(batch)
}

fn counted_labels(labels: LabelsRef<'_>) -> usize {
    labels.pairs().filter(|(name, _)| *name != SERVICE_NAME.as_bytes()).count()
}

/// Number of labels that have to move because the stream has too many.
fn excess_count(labels: LabelsRef<'_>, limits: &Limits) -> usize {
    let count = counted_labels(labels);
    // One more makes room for the list of their names.
    if count > KEPT_MAX && limits.moves_surplus_labels() { count - KEPT_MAX + 1 } else { 0 }
}

fn is_long(value: &[u8], limits: &Limits) -> bool {
    limits.accepts_long_values() && value.len() > limits.label_value_bytes_max()
}

fn is_internal(labels: LabelsRef<'_>) -> bool {
    INTERNAL_LABELS.into_iter().any(|name| labels.get(name).is_some())
}

fn has_long_value(labels: LabelsRef<'_>, limits: &Limits) -> bool {
    labels.pairs().any(|(_, value)| is_long(value, limits)) && !is_internal(labels)
}

/// The labels that move: of those that may, the last by name and those with long values. The choice depends only on the labels, so a
/// stream stays one stream.
fn surplus<'a>(labels: LabelsRef<'a>, limits: &Limits) -> BTreeMap<&'a str, &'a str> {
    let excess_count = excess_count(labels, limits);
    let fits = excess_count == 0 && !has_long_value(labels, limits);
    let is_final = is_internal(labels) || labels.get(SURPLUS_LABELS).is_some();
    if fits || is_final || !limits.allow_structured_metadata {
        return BTreeMap::new();
    }
    let movable = Vec::from_iter(labels.iter().filter(|(name, _)| may_move(name, limits)));
    let last = movable.iter().rev().take(excess_count);
    let long = movable.iter().filter(|(_, value)| is_long(value.as_bytes(), limits));
    last.chain(long).copied().collect()
}

/// The labels of the stored stream: `labels` without `surplus`, with the list of its names, and with long values shortened.
fn kept_labels(labels: LabelsRef<'_>, surplus: &BTreeMap<&str, &str>, limits: &Limits) -> Labels {
    let mut kept = LabelsBuilder::from(labels);
    for (name, value) in labels.iter().filter(|(_, value)| is_long(value.as_bytes(), limits)) {
        if let Some(short) = shorten_value(value.as_bytes(), limits.label_value_bytes_max()) {
            kept.set(name, &short);
        }
    }
    kept.retain(|name| !surplus.contains_key(name));
    if !surplus.is_empty() {
        kept.set(SURPLUS_LABELS, &Vec::from_iter(surplus.keys().copied()).join(","));
    }
    kept.build()
}

fn may_move(name: &str, limits: &Limits) -> bool {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
    let is_metadata_name = name.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && !name.contains(is_separator)
        && name != DETECTED_LEVEL;
    let mut texts = limits.texts_with_stream_labels();
    is_metadata_name
        && !is_never_surplus(name)
        && !texts.any(|text| text.split(is_separator).any(|word| word == name))
}

/// Appends `own` and `surplus` in the encoding of [`model::Labels`]. If both have a name, that of `own` gets the suffix that a query would
/// have given it.
fn write_metadata(out: &mut Vec<u8>, surplus: &BTreeMap<&str, &str>, own: LabelsRef<'_>) {
    let mut all = BTreeMap::new();
    for (name, value) in surplus.iter().map(|(name, value)| (*name, *value)).chain(own.iter()) {
        let mut name = name.to_owned();
        while all.contains_key(&name) {
            name.push_str("_extracted");
        }
        all.insert(name, value);
    }
    for (name, value) in all {
        varint::put_bytes(out, name.as_bytes());
        varint::put_bytes(out, value.as_bytes());
    }
}

#[cfg(test)]
mod tests;
