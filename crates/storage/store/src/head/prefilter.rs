//! Prefilter of heads: searches the text of whole runs for bytes that a query requires, before the query is
//! planned. Only runs that contain these bytes are read.

use super::{Head, StreamView};
use model::{ScanStats, TimeRange};
use page::RequiredBytes;
use std::sync::atomic::Ordering::Relaxed;

/// Approximate number of streams that are sampled.
const SAMPLE_STREAMS: usize = 32;
/// The bytes are rare if at most one in this many sampled streams contains them.
const RARE_FRACTION: usize = 4;

impl Head {
    /// Whether few streams of `views` contain the `required` bytes, judged by the last run of a sample of
    /// streams. If matches are common, a query that wants only a few rows is faster without the prefilter.
    pub fn is_rare(&self, views: &[StreamView], required: &RequiredBytes<'_>) -> bool {
        let sample = || views.iter().step_by(views.len().div_ceil(SAMPLE_STREAMS).max(1));
        let with = sample().filter(|view| self.last_run_may_match(view, required)).count();
        RARE_FRACTION * with <= sample().count()
    }

    fn last_run_may_match(&self, view: &StreamView, required: &RequiredBytes<'_>) -> bool {
        let run = view.runs.last().and_then(|run| self.read_run(view.id, run));
        run.is_none_or(|run| run.text_bytes_without(required).is_none())
    }

    /// Removes runs from `views` that lie within `range` and do not contain the `required` bytes, and streams
    /// without remaining runs. The removed rows are counted as searched.
    pub fn prefilter(
        &self,
        views: &mut Vec<StreamView>,
        range: TimeRange,
        required: &RequiredBytes<'_>,
        stats: &ScanStats,
    ) {
        for view in views.iter_mut() {
            self.prefilter_stream(view, range, required, stats);
        }
        views.retain(|view| !view.runs.is_empty());
    }

    fn prefilter_stream(
        &self,
        view: &mut StreamView,
        range: TimeRange,
        required: &RequiredBytes<'_>,
        stats: &ScanStats,
    ) {
        let Some(shard) = self.shards.get(view.id.shard as usize) else { return };
        let index = view.id.index;
        let full = shard.lock().runs(index);
        view.runs.retain(|run| {
            // Only some rows of this run are in the range. The scan counts them row by row.
            if !range.covers(run.stats.min_ns, run.stats.max_ns) {
                return true;
            }
            let excluded_bytes = match full.get(run.run as usize) {
                Some(full) => full.text_bytes_without(required),
                None => shard.lock().open_run_without(index, run.run, required),
            };
            if let Some(text_bytes) = excluded_bytes {
                stats.head_rows.fetch_add(run.stats.rows, Relaxed);
                stats.head_bytes.fetch_add(run.stats.bytes, Relaxed);
                stats.metadata_bytes.fetch_add(run.stats.bytes.saturating_sub(text_bytes), Relaxed);
            }
            excluded_bytes.is_none()
        });
    }
}
