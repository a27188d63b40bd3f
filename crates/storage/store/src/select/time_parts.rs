//! Division of a task by time, for counts. A page of logs can span hours, while its streams overlap another source only for
//! minutes. Only the rows of those minutes need all their columns to be compared.

use super::read_order::{KeyRange, ReadOrder};
use super::run_merger::RunMerger;
use super::task::{OpenBlock, ScanTask, TaskInput};
use crate::block::{PagePlan, PlannedRun};
use std::sync::Arc;

/// Each part opens the pages again, so a time range without overlap gets its own part only if it covers at least
/// `1 / FREE_ONE_IN` of the time of the task.
const FREE_ONE_IN: u64 = 4;

/// Returns tasks that together return the rows of `task`, and lets `merger` expect their runs instead. Returns `None` if the
/// streams of `task` never overlap another source, or if no time range without overlap is long enough.
pub fn split(task: &ScanTask, merger: &mut RunMerger, order: ReadOrder) -> Option<Vec<ScanTask>> {
    let TaskInput::Pages(block, pages) = &task.input else { return None };
    let runs =
        || pages.iter().flat_map(|page| &page.runs).filter_map(|run| locate(block, run, task.keys, order));
    let whole = runs().map(|(_, keys)| keys).reduce(KeyRange::union)?;
    let shared = runs().flat_map(|(stream, keys)| merger.shared_keys(stream, task.source, keys));
    let parts = divide(whole, shared.collect());
    if parts.len() == 1 {
        return None;
    }
    let tasks = parts
        .into_iter()
        .filter_map(|keys| part_of((block, pages), task.source, keys, merger, order))
        .collect();
    for (stream, near) in &task.expected {
        merger.finish_expected(*stream, *near);
    }
    Some(tasks)
}

/// Number of the stream of `run` in the merger, and the keys of the run that lie `within`.
fn locate(
    block: &OpenBlock,
    run: &PlannedRun,
    within: KeyRange,
    order: ReadOrder,
) -> Option<(u32, KeyRange)> {
    block.stream_number(run.ordinal).zip(order.key_range(run.min_ns, run.max_ns).intersection(within))
}

/// Task for the rows that `pages` have in `keys`, unless no run reaches into them.
fn part_of(
    (block, pages): (&Arc<OpenBlock>, &[PagePlan]),
    source: u32,
    keys: KeyRange,
    merger: &mut RunMerger,
    order: ReadOrder,
) -> Option<ScanTask> {
    let mut part_pages = Vec::new();
    let mut expected = Vec::new();
    for page in pages {
        let mut runs = Vec::new();
        for run in &page.runs {
            let Some((stream, run_keys)) = locate(block, run, keys, order) else { continue };
            merger.expect(stream, source, run_keys);
            expected.push((stream, run_keys.near));
            runs.push(*run);
        }
        if !runs.is_empty() {
            part_pages.push(PagePlan { runs, counted: None, parts: page.parts.clone(), ..*page });
        }
    }
    let input = TaskInput::Pages(block.clone(), part_pages);
    Some(ScanTask { keys, expected, source, input }).filter(|task| !task.expected.is_empty())
}

/// Divides `whole` into adjacent ranges, so that each long stretch that `shared` does not touch becomes a
/// range of its own. The ranges of `shared` lie within `whole`, in any order.
///
/// For `whole` 0 to 99 and the shared ranges 10 to 19 and 30 to 39, the result is 0 to 39 and 40 to 99. The
/// stretches 0 to 9 and 20 to 29 are too short.
fn divide(whole: KeyRange, mut shared: Vec<KeyRange>) -> Vec<KeyRange> {
    // A wider type has room for the keys next to the ends of `whole`.
    let start = i128::from(whole.far);
    let end = i128::from(whole.near) + 1;
    let is_long = |from: i128, to: i128| (to - from) * i128::from(FREE_ONE_IN) >= end - start;
    shared.sort_unstable_by_key(|keys| keys.far);
    let shared = shared.iter().map(|keys| (i128::from(keys.far), i128::from(keys.near) + 1));
    let mut cuts = vec![start];
    let mut free_from = start;
    for (from, to) in shared.chain([(end, end)]) {
        if is_long(free_from, from) {
            cuts.extend([free_from, from]);
        }
        free_from = free_from.max(to);
    }
    cuts.push(end);
    cuts.dedup();
    let ends = cuts.iter().skip(1);
    cuts.iter().zip(ends).map(|(from, to)| KeyRange { far: *from as i64, near: (to - 1) as i64 }).collect()
}

#[cfg(test)]
mod tests;
