//! Merges sorted rows of one stream, and sorts rows.

use hashbrown::HashSet;
use model::row::RowColumnsBuilder;
use model::{RowColumns, RowRef};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Up to this many rows with the same timestamp are deduplicated by pairwise comparison. For more, a hash set is used.
const COMPARED_ROWS_MAX: usize = 16;

/// Merges `inputs`, each of which is sorted by time and has no duplicates. Returns the rows and the number of dropped duplicates.
/// Rows with equal times keep the order of the inputs.
///
/// All inputs must have bodies and metadata: rows are duplicates if time, body and metadata are equal.
pub fn merge(inputs: &[&RowColumns]) -> (RowColumns, u64) {
    let inputs: Vec<&RowColumns> = inputs.iter().copied().filter(|input| !input.is_empty()).collect();
    if let [only] = inputs.as_slice() {
        return ((*only).clone(), 0);
    }
    // Position of the next row of each input.
    let mut positions = vec![0usize; inputs.len()];
    let next_row = |input: usize, position: usize| {
        inputs[input].ts_ns.get(position).map(|ts_ns| Reverse((*ts_ns, input)))
    };
    // Next row of each input, the oldest first.
    let mut next_rows: BinaryHeap<_> = (0..inputs.len()).filter_map(|input| next_row(input, 0)).collect();
    let mut out = RowColumnsBuilder::default();
    let mut duplicates = 0;
    let mut same_time: Vec<RowRef<'_>> = Vec::new();
    while let Some(Reverse((now, first))) = next_rows.pop() {
        match next_rows.peek() {
            // Several inputs have rows at this time. Only such rows can be duplicates, so collect and compare
            // them.
            Some(Reverse((next, _))) if *next == now => {
                next_rows.push(Reverse((now, first)));
                same_time.clear();
                while let Some(Reverse((_, input))) = next_rows.peek().copied().filter(|row| row.0.0 == now) {
                    next_rows.pop();
                    let is_now = |row: &RowRef<'_>| row.ts_ns == now;
                    let start = positions[input];
                    positions[input] = visit_while(inputs[input], start, is_now, |row| same_time.push(row));
                    next_rows.extend(next_row(input, positions[input]));
                }
                duplicates += push_distinct(&same_time, &mut out);
            }
            // Only one input has rows at this time. Copy its rows up to the next time of any other input.
            next => {
                let next = next.map(|row| row.0.0);
                let is_before_next = |row: &RowRef<'_>| next.is_none_or(|next| row.ts_ns < next);
                let start = positions[first];
                positions[first] = visit_while(inputs[first], start, is_before_next, |row| out.push(row));
                next_rows.extend(next_row(first, positions[first]));
            }
        }
    }
    (out.build(), duplicates)
}

/// Calls `visit` with the rows from `start` on, as long as `condition` holds. Returns the position after the
/// last visited row.
fn visit_while<'a>(
    input: &'a RowColumns,
    start: usize,
    condition: impl Fn(&RowRef<'a>) -> bool,
    mut visit: impl FnMut(RowRef<'a>),
) -> usize {
    let rows = (start..input.len()).map(|row| input.row(row)).take_while(condition);
    start + rows.map(&mut visit).count()
}

/// Whether the concatenated rows of `inputs` are sorted by time, and those with equal times have different
/// bodies. [`sort`] would then only copy them.
pub fn are_sorted_and_distinct(inputs: &[&RowColumns]) -> bool {
    let mut last_ns = i64::MIN;
    let mut same_time = Vec::<&[u8]>::new();
    for row in inputs.iter().flat_map(|rows| rows.rows()) {
        if row.ts_ns != last_ns {
            if row.ts_ns < last_ns || !are_distinct(&same_time) {
                return false;
            }
            same_time.clear();
        }
        same_time.push(row.body);
        last_ns = row.ts_ns;
    }
    are_distinct(&same_time)
}

fn are_distinct(bodies: &[&[u8]]) -> bool {
    if bodies.len() <= COMPARED_ROWS_MAX {
        return (1..bodies.len()).all(|at| !bodies[..at].contains(&bodies[at]));
    }
    let mut seen: HashSet<&[u8], foldhash::fast::RandomState> = HashSet::default();
    bodies.iter().all(|body| seen.insert(*body))
}

/// Sorts the rows of `inputs`, which are rows of one stream in any order, by time. Returns the rows and the number of dropped
/// duplicates. Rows with equal times keep their order. All inputs must have bodies and metadata.
pub fn sort(inputs: &[&RowColumns]) -> (RowColumns, u64) {
    sort_rows(inputs.iter().flat_map(|rows| rows.rows()).collect())
}

/// Like [`sort`], for single rows.
pub fn sort_rows(mut rows: Vec<RowRef<'_>>) -> (RowColumns, u64) {
    if !rows.is_sorted_by_key(|row| row.ts_ns) {
        rows.sort_by_key(|row| row.ts_ns);
    }
    let mut out = RowColumnsBuilder::default();
    let duplicates =
        rows.chunk_by(|a, b| a.ts_ns == b.ts_ns).map(|same_time| push_distinct(same_time, &mut out)).sum();
    (out.build(), duplicates)
}

/// Appends rows with equal times without duplicates. Returns the number of dropped rows.
fn push_distinct(rows: &[RowRef<'_>], out: &mut RowColumnsBuilder) -> u64 {
    let mut dropped = 0;
    if rows.len() <= COMPARED_ROWS_MAX {
        for (at, row) in rows.iter().enumerate() {
            if rows[..at].contains(row) {
                dropped += 1;
            } else {
                out.push(*row);
            }
        }
        return dropped;
    }
    let mut seen: HashSet<(&[u8], &[u8]), foldhash::fast::RandomState> = HashSet::default();
    for row in rows {
        if seen.insert((row.body, row.metadata.bytes())) {
            out.push(*row);
        } else {
            dropped += 1;
        }
    }
    dropped
}
