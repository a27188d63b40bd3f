//! Sliding windows over panes of partial aggregates.
//!
//! The value of a window is the merge of its panes. Values cannot be subtracted when a window moves on: sums of floats
//! would not be exact, and an infinity would never leave. So the panes of a window are a queue of two stacks: each pane
//! is merged at most twice, however long the range is.

use super::partial_aggregate::PartialAggregate;
use super::window::Windows;
use std::ops::Range;

/// Merges `new` into `panes`. Both are ascending by pane.
pub fn merge_panes(panes: &mut Vec<(u64, PartialAggregate)>, new: &[(u64, PartialAggregate)]) {
    let (Some(first), Some(last)) = (new.first(), panes.last()) else {
        panes.extend_from_slice(new);
        return;
    };
    if first.0 > last.0 {
        panes.extend_from_slice(new);
        return;
    }
    // Panes before the first new one stay in place.
    let from = panes.partition_point(|(pane, _)| *pane < first.0);
    let tail = panes.split_off(from);
    let mut old = tail.into_iter().peekable();
    let mut new = new.iter().peekable();
    while let (Some(a), Some(b)) = (old.peek(), new.peek()) {
        match a.0.cmp(&b.0) {
            std::cmp::Ordering::Less => panes.extend(old.next()),
            std::cmp::Ordering::Greater => panes.extend(new.next()),
            std::cmp::Ordering::Equal => {
                let mut entry = *a;
                let other = b.1;
                entry.1.merge(&other);
                panes.push(entry);
                old.next();
                new.next();
            }
        }
    }
    panes.extend(old);
    panes.extend(new);
}

/// Calls `emit` with the steps and the aggregate of all windows that have rows, in time order.
pub fn for_each_window(
    panes: &[(u64, PartialAggregate)],
    windows: &Windows,
    mut emit: impl FnMut(Range<u32>, PartialAggregate),
) {
    // The window is `panes[low..high]`. `front` holds the aggregates of all suffixes of `panes[low..middle]`, the
    // longest on top; `back` is the aggregate of `panes[middle..high]`.
    let mut low = 0;
    let mut middle = 0;
    let mut high = 0;
    let mut front: Vec<PartialAggregate> = Vec::new();
    let mut back: Option<PartialAggregate> = None;
    for (steps, window) in windows.slide(panes) {
        panes[high..window.end].iter().for_each(|(_, aggregate)| merge_into(&mut back, aggregate));
        high = window.end;
        while low < window.start {
            // `front` is empty, so the panes of `back` move there before the oldest pane is dropped.
            if low == middle {
                aggregate_suffixes(panes.get(low..high).unwrap_or_default(), &mut front);
                back = None;
                middle = high;
            }
            front.pop();
            low += 1;
        }
        let mut total = front.last().copied();
        if let Some(back) = &back {
            merge_into(&mut total, back);
        }
        if let Some(aggregate) = total {
            emit(steps, aggregate);
        }
    }
}

#[inline]
pub(super) fn merge_into(total: &mut Option<PartialAggregate>, part: &PartialAggregate) {
    match total {
        Some(aggregate) => aggregate.merge(part),
        None => *total = Some(*part),
    }
}

/// Replaces `suffixes` by the aggregates of all suffixes of `panes`, the shortest first.
fn aggregate_suffixes(panes: &[(u64, PartialAggregate)], suffixes: &mut Vec<PartialAggregate>) {
    suffixes.clear();
    for (_, aggregate) in panes.iter().rev() {
        let mut suffix = *aggregate;
        if let Some(rest) = suffixes.last() {
            suffix.merge(rest);
        }
        suffixes.push(suffix);
    }
}

#[cfg(test)]
mod tests;
