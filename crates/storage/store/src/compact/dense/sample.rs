//! Estimates from a few pages how many bytes the dense encoding would save.

use crate::block::{Block, PagePlan};
use crate::block_cache::RoundTrips;
use crate::compact::{BlockCursor, CompactionMode, MergeError, input_error};
use crate::engine::Engine;
use base::Result;
use bytes::Bytes;
use model::ScanStats;
use page::{RunSlice, ScanRequest, SealOptions};

/// One page in this many is encoded, within [`PAGES_MIN`] and [`PAGES_MAX`].
const SAMPLED_ONE_IN: u64 = 16;
const PAGES_MIN: u64 = 3;
const PAGES_MAX: u64 = 8;

impl Engine {
    /// Estimates how many bytes the dense encoding would save in the blocks of `inputs`.
    ///
    /// The stored bytes are divided into equal shares, and one page is sampled for each share. Streams are
    /// sorted by application, so the sample has the applications that take most of the space.
    pub(super) async fn estimate_saved_bytes(
        &self,
        inputs: &[BlockCursor],
        mode: CompactionMode,
    ) -> Result<u64, MergeError> {
        let mut pages = Vec::new();
        for (number, input) in inputs.iter().enumerate() {
            pages.extend(input.pages().iter().map(|page| (number, page)));
        }
        let count = (pages.len() as u64 / SAMPLED_ONE_IN).clamp(PAGES_MIN, PAGES_MAX);
        let share_bytes = (pages.iter().map(|(_, page)| page.fetch_bytes()).sum::<u64>() / count).max(1);
        // Neighbouring blocks have the same applications at the same offsets, so each share is sampled at a
        // different offset. With three shares, these are 1/6 of the first, 3/6 of the second and 5/6 of the
        // third.
        let places: Vec<u64> =
            (0..count).map(|at| at * share_bytes + (2 * at + 1) * share_bytes / (2 * count)).collect();
        let mut end = 0;
        let mut saved_bytes = 0.0;
        for (number, page) in pages {
            let range = end..end + page.fetch_bytes();
            end = range.end;
            let shares = places.iter().filter(|place| range.contains(*place)).count() as u64;
            if shares == 0 {
                continue;
            }
            let block = inputs[number].block.clone();
            let page = page.clone();
            let stats = ScanStats::default();
            let round_trips = RoundTrips::default();
            let parts = self.block_cache.fetch_ranges(block.meta(), &page.parts, &stats, &round_trips).await;
            let parts = parts.map_err(|error| input_error(number, error))?;
            let dense_bytes = self.work(mode, move || dense_bytes(&block, &page, &parts)).await?;
            let dense_bytes = dense_bytes.map_err(|error| MergeError::Input(number, error))?;
            let ratio = dense_bytes as f64 / (range.end - range.start) as f64;
            saved_bytes += (1.0 - ratio) * (shares * share_bytes) as f64;
        }
        Ok(saved_bytes.max(0.0) as u64)
    }
}

/// Bytes that the stored `parts` of `page` have with the dense encoding.
fn dense_bytes(block: &Block, page: &PagePlan, parts: &[Bytes]) -> Result<u64> {
    let request = ScanRequest::all();
    let runs = block.scan_page(page, parts, &request, &ScanStats::default())?;
    let runs: Vec<_> = runs.into_iter().map(|(_, rows)| rows.into_plain()).collect();
    let slices: Vec<_> = runs.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
    let options = SealOptions { is_dense: true, ..SealOptions::default() };
    let dense = page::seal_with(block.meta().signal, &slices, options)?.page;
    Ok(dense.needed_ranges(&request).iter().map(|range| range.end - range.start).sum())
}
