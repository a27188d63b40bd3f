//! Returns the spans of a task without merging them.
//!
//! A page of a time slice has a short run for each of its streams, so a query would spend more time on runs
//! than on spans. Spans therefore bypass the merger's groups and pending keys, which are needed only for rows
//! that must wait for other rows.

use super::read_order::{KeyRange, ReadOrder};
use super::run_merger::{RunMerger, RunOrigin, SourceRun};
use base::{Error, Result};
use model::{Run, RunRows, SpanRows};
use page::VersionCheck;
use std::cmp::Reverse;

/// Turns a task's `runs` into the selection's runs, in read order. `bound_ns` limits the times of all later
/// tasks. `is_alone(source, keys)` says whether `source` is the only source that can have rows at `keys`.
///
/// # Errors
/// [`base::ErrorKind::Bug`] for a run that has no spans in columns.
pub fn in_read_order(
    merger: &mut RunMerger,
    order: ReadOrder,
    runs: Vec<(u32, SourceRun)>,
    bound_ns: i64,
    is_alone: impl Fn(u32, KeyRange) -> bool,
) -> Result<Vec<Run>> {
    let mut found: Vec<(KeyRange, u32, RunOrigin, SpanRows)> = Vec::with_capacity(runs.len());
    for (stream, SourceRun { origin, rows, .. }) in runs {
        let RunRows::Spans(spans) = rows else { return Err(Error::bug("spans are not in columns")) };
        let starts_ns = spans.columns.starts_ns.get(spans.range.clone()).unwrap_or_default();
        if let (Some(first_ns), Some(last_ns)) = (starts_ns.first(), starts_ns.last()) {
            found.push((order.key_range(*first_ns, *last_ns), stream, origin, spans));
        }
    }
    found.sort_by_key(|(keys, ..)| Reverse(keys.near));
    let mut ordered = Vec::with_capacity(found.len());
    // All runs of a task have one source, and one test for them all is enough unless another source is near.
    let task_keys = found.iter().map(|(keys, ..)| *keys).reduce(KeyRange::union);
    let is_task_alone = (found.first().zip(task_keys))
        .is_some_and(|((_, _, origin, _), keys)| is_alone(origin.source, keys_of_versions(keys)));
    let mut found = found.into_iter();
    while let Some((keys, number, origin, mut spans)) = found.next() {
        let Some((stream, new_streams)) = merger.return_stream(number) else { continue };
        spans.has_no_versions =
            spans.has_no_versions && (is_task_alone || is_alone(origin.source, keys_of_versions(keys)));
        if !spans.has_no_versions {
            spans.shared_ns = merger.shared_times(number, origin, keys);
        }
        let next = found.as_slice().first().map_or(i64::MIN, |(keys, ..)| keys.near);
        let bound_ns = order.key(order.key(bound_ns).max(next));
        ordered.push(Run { stream, rows: RunRows::Spans(spans), new_streams, bound_ns });
    }
    Ok(ordered)
}

/// Widens a key range to cover the keys at which its spans can have other versions.
fn keys_of_versions(KeyRange { near, far }: KeyRange) -> KeyRange {
    let distance_ns = VersionCheck::DISTANCE_NS;
    KeyRange { near: near.saturating_add(distance_ns), far: far.saturating_sub(distance_ns) }
}
