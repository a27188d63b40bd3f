//! Filters rows that are not in a page, such as those of a store's in-memory head.

use super::metadata_sets::MetadataSets;
use super::text_search::{self, TextBlock};
use crate::bitmap::Bitmap;
use crate::condition::Condition;
use crate::scan_request::ScanRequest;
use model::{LabelsRef, RecordFilter, RowColumns, RowRef, RunStats, ScanStats, TimeRange};
use std::sync::atomic::Ordering;

/// Returns the rows that match `request`, complete and in the same order. `rows` may be in any order.
///
/// The projection is not applied, because callers compare complete rows with those of other sources to find duplicates.
/// `metadata` has the metadata of the rows, if `rows` has none. `run_stats`, if known, saves testing times and counting bytes.
pub fn filter_rows(
    rows: &RowColumns,
    metadata: Option<&MetadataSets>,
    run_stats: Option<&RunStats>,
    request: &ScanRequest,
    stats: &ScanStats,
) -> RowColumns {
    let mut matching = Bitmap::new(rows.len());
    let covered = run_stats.filter(|run| request.range.covers(run.min_ns, run.max_ns));
    if request.range == TimeRange::ALL || covered.is_some() {
        matching.insert_range(0..rows.len());
    } else {
        let in_range = |row: &usize| rows.ts_ns.get(*row).is_some_and(|ts_ns| request.range.contains(*ts_ns));
        (0..rows.len()).filter(in_range).for_each(|row| matching.insert(row));
    }
    count_scanned(rows, metadata, covered, &matching, stats);
    filter_by_metadata(rows, metadata, request, &mut matching);
    let texts = TextBlock { bytes: &rows.bodies, ends: &rows.ends };
    for condition in request.conditions() {
        if let Condition::Text(text) = condition
            && matching.count() > 0
        {
            // A condition with a record filter also searches the metadata. A hit there counts like one in the
            // body.
            let has_hit = |record: &RecordFilter| {
                rows_with_metadata(rows, metadata, &matching, |set| record.has_hit(set))
            };
            let hits = text.record.as_deref().map(has_hit);
            text_search::filter_by_text(text, texts, std::slice::from_ref(&(0..rows.len())), &mut matching);
            match hits {
                Some(hits) if text.negated => matching.subtract(&hits),
                Some(hits) => matching.union_with(&hits),
                None => {}
            }
        }
    }
    for condition in request.conditions() {
        if let Condition::Times(times) = condition {
            let mut with_time = matching.to_empty();
            let rows = matching.iter(0..rows.len()).filter(|row| times.contains(rows.ts_ns[*row]));
            rows.for_each(|row| with_time.insert(row));
            matching.intersect_with(&with_time);
        }
        if let Condition::Key(key) = condition {
            text_search::filter_by_key(key, rows.len(), |row| texts.row(row), &mut matching);
        }
        if let Condition::Keys(keys) = condition {
            text_search::filter_by_keys(keys, rows.len(), |row| texts.row(row), &mut matching);
        }
    }
    stats.rows_passed.fetch_add(matching.count() as u64, Ordering::Relaxed);
    if matching.count() == rows.len() {
        return metadata.map_or_else(|| rows.clone(), |metadata| metadata.add_to(rows));
    }
    let matching = matching.iter(0..rows.len());
    match metadata {
        Some(sets) => {
            RowColumns::from_rows(matching.map(|row| RowRef { metadata: sets.row(row), ..rows.row(row) }))
        }
        None => RowColumns::from_rows(matching.map(|row| rows.row(row))),
    }
}

/// Removes from `matching` the rows whose metadata does not match the request.
fn filter_by_metadata(
    rows: &RowColumns,
    metadata: Option<&MetadataSets>,
    request: &ScanRequest,
    matching: &mut Bitmap,
) {
    for condition in request.conditions() {
        if let Condition::Metadata(matcher) = condition {
            *matching = rows_with_metadata(rows, metadata, matching, |set| matcher.matches_labels(set));
        }
    }
}

/// The rows of `candidates` whose metadata passes `test`.
fn rows_with_metadata(
    rows: &RowColumns,
    metadata: Option<&MetadataSets>,
    candidates: &Bitmap,
    test: impl Fn(LabelsRef<'_>) -> bool,
) -> Bitmap {
    let mut passing = Bitmap::new(rows.len());
    let sets = metadata.map(|sets| (sets, sets.map_sets(&test)));
    let passes = |row: &usize| match &sets {
        Some((sets, passing_sets)) => passing_sets.get(sets.number(*row)) == Some(&true),
        None => test(rows.row(*row).metadata),
    };
    candidates.iter(0..rows.len()).filter(passes).for_each(|row| passing.insert(row));
    passing
}

/// Adds the rows of `in_range` and their bytes to `stats`. `covered` are the statistics of the run if the request's time range
/// contains all of it.
fn count_scanned(
    rows: &RowColumns,
    metadata: Option<&MetadataSets>,
    covered: Option<&RunStats>,
    in_range: &Bitmap,
    stats: &ScanStats,
) {
    let count = in_range.count();
    let body_bytes = if count == rows.len() {
        rows.ends.last().map_or(0, |end| u64::from(*end))
    } else {
        in_range.iter(0..rows.len()).map(|row| rows.body_len(row) as u64).sum()
    };
    let metadata_bytes = match covered {
        Some(run) => run.bytes.saturating_sub(body_bytes),
        None => metadata_bytes(rows, metadata, in_range),
    };
    stats.head_rows.fetch_add(count as u64, Ordering::Relaxed);
    stats.head_bytes.fetch_add(body_bytes + metadata_bytes, Ordering::Relaxed);
    stats.metadata_bytes.fetch_add(metadata_bytes, Ordering::Relaxed);
}

/// Total size in bytes of the metadata names and values in the `selected` rows.
fn metadata_bytes(rows: &RowColumns, metadata: Option<&MetadataSets>, selected: &Bitmap) -> u64 {
    let selected = selected.iter(0..rows.len());
    if let Some(sets) = metadata {
        let set_bytes = sets.map_sets(|set| set.pair_bytes());
        return selected.filter_map(|row| set_bytes.get(sets.number(row))).sum();
    }
    if rows.metadata_ends.is_empty() {
        return 0;
    }
    // Neighbouring rows often have the same set.
    let mut last: (LabelsRef<'_>, u64) = (LabelsRef::EMPTY, 0);
    let row_bytes = selected.map(|row| {
        let set = rows.row(row).metadata;
        if set.bytes() != last.0.bytes() {
            last = (set, set.pair_bytes());
        }
        last.1
    });
    row_bytes.sum()
}

#[cfg(test)]
mod tests;
