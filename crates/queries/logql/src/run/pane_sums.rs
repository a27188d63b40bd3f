//! Fast path of range aggregations that only count lines or bytes. If the store evaluates all filters and all
//! rows of a run belong to one series, the rows are summed pane by pane, without the pipeline.

use crate::reserved_labels::EXTRACTED_SUFFIX;
use logql_syntax::ast::{Grouping, RangeAggregation, RangeOp, Stage};
use model::{Labels, RowsRef};
use query_shared::eval::window::Windows;

/// Quantity that is summed over the rows of a pane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PaneSum {
    /// Number of rows.
    Rows,
    /// Bytes of text.
    Bytes,
}

impl PaneSum {
    /// Returns the per-pane sum that is sufficient to compute the aggregation, or `None` if each row must be examined. `remaining_stages`
    /// are the stages that the store does not evaluate.
    pub(super) fn for_aggregation(range: &RangeAggregation, remaining_stages: &[Stage]) -> Option<Self> {
        if !remaining_stages.is_empty() || range.unwrap.is_some() {
            return None;
        }
        match range.op {
            RangeOp::CountOverTime | RangeOp::Rate | RangeOp::AbsentOverTime => Some(Self::Rows),
            RangeOp::BytesOverTime | RangeOp::BytesRate => Some(Self::Bytes),
            _ => None,
        }
    }

    /// Calls `emit` for each pane that has rows, with the position of its last row and the sum. Returns the
    /// number of these rows.
    pub(super) fn for_each_pane(
        self,
        rows: RowsRef<'_>,
        windows: &Windows,
        mut emit: impl FnMut(u64, usize, f64),
    ) -> usize {
        let mut first = 0;
        let mut total = 0;
        while let Some((first_ns, later)) = rows.ts_ns.get(first..).and_then(<[i64]>::split_first) {
            let pane_end_ns = windows.pane_end(*first_ns);
            let last = first + later.partition_point(|ts_ns| *ts_ns <= pane_end_ns);
            let count = rows.count_in(first..last + 1);
            if let Some(pane) = windows.pane(*first_ns) {
                let sum = match self {
                    Self::Rows => count as f64,
                    Self::Bytes => rows.body_bytes(first..last + 1) as f64,
                };
                emit(pane, last, sum);
                total += count;
            }
            first = last + 1;
        }
        total
    }
}

/// Whether all rows of a run belong to one series if no stage changes their labels. Metadata does not matter
/// if the series has only labels of the stream: metadata of the same name gets a suffix.
pub(super) fn is_one_series(stream: &Labels, rows: RowsRef<'_>, grouping: Option<&Grouping>) -> bool {
    let is_stream_label = |name: &String| !name.ends_with(EXTRACTED_SUFFIX) && stream.get(name).is_some();
    !rows.has_metadata() || grouping.is_some_and(|by| !by.without && by.labels.iter().all(is_stream_label))
}

#[cfg(test)]
mod tests;
