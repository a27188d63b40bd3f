//! Stores the surplus labels of a log stream as structured metadata of its lines, unless `max_label_names_per_series` is set.
//!
//! This runs after the ingest rules, so that their selectors see all labels. Labels that the tenant's limits select by never move.
//! Access selectors can be written after a line is stored, so the stream lists the moved names in [`SURPLUS_LABELS`], and `label_access`
//! does not take them for missing.

use crate::lines::labels::INTERNAL_LABELS;
use limits::Limits;
use model::{
    Batch, BatchBuilder, DETECTED_LEVEL, LabelsBuilder, LabelsRef, RowRef, SURPLUS_LABELS, is_never_surplus,
    varint,
};
use std::collections::BTreeMap;
use wire::otlp::translate::SERVICE_NAME;

/// Number of labels that a stream keeps besides `service_name`.
const KEPT_MAX: usize = 15;

/// The copies of moved labels may take this many times the size of their batch, and [`COPIED_BYTES_MIN`] more. Streams beyond that keep
/// all labels, because a small push of empty lines could otherwise take gigabytes.
const COPIED_FACTOR: u64 = 4;
const COPIED_BYTES_MIN: u64 = 16 << 20;

/// Returns `batch` with the surplus labels of its streams in the metadata of their lines. Streams and lines keep their positions.
pub fn move_surplus_labels(batch: &Batch, limits: &Limits) -> Batch {
    let may_move = batch.signal().has_detected_labels() && limits.moves_surplus_labels();
    if !may_move || batch.streams().all(|stream| counted_labels(stream.labels) <= KEPT_MAX) {
        return batch.clone();
    }
    let mut room_bytes = COPIED_BYTES_MIN + COPIED_FACTOR * batch.bytes().len() as u64;
    let mut moved = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
    let mut metadata = Vec::new();
    for stream in batch.streams() {
        let surplus = surplus(stream.labels, limits);
        let line_bytes: usize = surplus.iter().map(|(name, value)| name.len() + value.len()).sum();
        let copied_bytes = line_bytes as u64 * stream.row_count;
        if surplus.is_empty() || copied_bytes > room_bytes {
            moved.copy_stream(&stream);
            continue;
        }
        room_bytes -= copied_bytes;
        for row in stream.rows() {
            metadata.clear();
            write_metadata(&mut metadata, &surplus, row.metadata);
            let metadata = LabelsRef::from_canonical(&metadata);
            moved.add_row(RowRef { ts_ns: row.ts_ns, body: row.body, metadata });
        }
        let mut kept = LabelsBuilder::from(stream.labels);
        kept.retain(|name| !surplus.contains_key(name));
        kept.set(SURPLUS_LABELS, &Vec::from_iter(surplus.keys().copied()).join(","));
        moved.end_stream(kept.build().as_ref());
    }
    moved.build().with_origin_of(batch)
}

fn counted_labels(labels: LabelsRef<'_>) -> usize {
    labels.pairs().filter(|(name, _)| *name != SERVICE_NAME.as_bytes()).count()
}

/// The labels that move: the last by name of those that may. The choice depends only on the names, so a stream stays one stream.
fn surplus<'a>(labels: LabelsRef<'a>, limits: &Limits) -> BTreeMap<&'a str, &'a str> {
    let count = counted_labels(labels);
    let is_final = INTERNAL_LABELS.into_iter().chain([SURPLUS_LABELS]).any(|name| labels.get(name).is_some());
    if count <= KEPT_MAX || is_final {
        return BTreeMap::new();
    }
    let movable = Vec::from_iter(labels.iter().filter(|(name, _)| may_move(name, limits)));
    // One more makes room for the list of their names.
    movable.into_iter().rev().take(count - KEPT_MAX + 1).collect()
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
