//! The streams of a head that have received late rows.

use super::Head;
use crate::late_rows::{LateRows, merge_down, runs_since};
use model::{Batch, RunStats, Stream, StreamQuery};
use std::collections::HashMap;
use std::sync::Arc;

/// When a stream has more entries than this, they are merged down to half as many.
const ENTRIES_MAX: usize = 64;

/// Memory of a stream without its labels and entries.
const STREAM_BYTES: usize = 160;

/// The streams by their fingerprints.
pub(super) type LateStreams = HashMap<u64, (Arc<Stream>, Vec<LateRows>)>;

impl Head {
    /// Records which rows of `batch` were late when they became visible at `arrived_ns`. Metrics are skipped
    /// because their rules read only current data, and imports because they are historical.
    pub fn note_arrival(&self, batch: &Batch, arrived_ns: i64) {
        if batch.signal().has_floats() || batch.is_import() {
            return;
        }
        for stream in batch.streams() {
            let late = LateRows::among(stream.row_headers().map(|row| row.ts_ns), arrived_ns);
            if late.is_empty() {
                continue;
            }
            let mut streams = self.late_streams.lock();
            let fingerprint = stream.fingerprint();
            let (_, list) = streams.entry(fingerprint).or_insert_with(|| {
                self.charge((STREAM_BYTES + stream.labels.bytes().len()) as u64);
                (Arc::new(Stream { labels: stream.labels.to_owned(), fingerprint }), Vec::new())
            });
            let capacity = list.capacity();
            if list.len() + late.len() > ENTRIES_MAX {
                merge_down(list, ENTRIES_MAX / 2);
            }
            list.extend(late);
            self.charge(((list.capacity() - capacity) * size_of::<LateRows>()) as u64);
        }
    }

    /// The streams of `query` whose late rows have arrived from `since_ns` on, with the ranges of these rows.
    pub(super) fn late_stats(&self, query: &StreamQuery, since_ns: i64) -> Vec<(Arc<Stream>, Vec<RunStats>)> {
        let of_stream = |(stream, list): &(Arc<Stream>, Vec<LateRows>)| {
            let runs = runs_since(list, since_ns, query.range);
            let is_selected = || query.matchers.iter().all(|one| one.matches_labels(stream.labels.as_ref()));
            (!runs.is_empty() && is_selected()).then(|| (stream.clone(), runs))
        };
        self.late_streams.lock().values().filter_map(of_stream).collect()
    }

    /// The late rows of all streams, in at most `count_max` entries.
    pub fn late_rows(&self, count_max: usize) -> Vec<LateRows> {
        let mut all = self.late_streams.lock().values().flat_map(|(_, list)| list).copied().collect();
        merge_down(&mut all, count_max);
        all
    }
}
