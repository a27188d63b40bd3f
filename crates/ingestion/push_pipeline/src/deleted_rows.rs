//! Prevents an import from restoring deleted rows. This is needed because a delete request does not apply to rows that arrive after it.

use model::{Batch, BatchBuilder, Deletions, RowColumns};
use std::sync::atomic::{AtomicU64, Ordering};

/// The deletions that apply to one push, and the number of rows that they have removed.
pub struct DeletedRows {
    deletions: Deletions,
    count: AtomicU64,
}

impl DeletedRows {
    pub fn new(deletions: Deletions) -> Self {
        Self { deletions, count: AtomicU64::new(0) }
    }

    /// Number of rows that were removed.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Returns `batch` without the deleted rows. `batch` must already be in its stored form, because delete
    /// requests refer to that form.
    pub fn remove_from(&self, batch: &Batch) -> Batch {
        let mut kept = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
        for stream in batch.streams() {
            let mut matching =
                self.deletions.iter().filter(|deletion| deletion.matches(stream.labels)).peekable();
            if matching.peek().is_none() {
                kept.copy_stream(&stream);
                continue;
            }
            // `Deletion::apply` needs sorted rows, which a push does not promise.
            let rows = matching.fold(RowColumns::from_rows(stream.rows()), |rows, deletion| {
                deletion.remaining(stream.labels, &rows).unwrap_or(rows)
            });
            kept.add_rows(stream.labels, rows.rows());
        }
        let kept = kept.build();
        self.count.fetch_add(batch.row_count() - kept.row_count(), Ordering::Relaxed);
        kept
    }
}
