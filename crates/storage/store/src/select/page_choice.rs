//! Chooses which pages in a block must be read, using the block's template index, filters and counts. These
//! only save work, so a query continues without them if they are damaged, or if the bucket is down, because
//! the pages themselves may be cached.

use crate::block::{Block, DecidedPages, HiddenPages, ScanPlan, UnreadCounts};
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use base::{ErrorKind, Result};
use model::ScanStats;
use page::{ScanRequest, TemplateIndex};
use std::ops::Range;
use std::sync::Arc;

/// The pages of a block while they are chosen.
pub struct PageChoice {
    pub block: Arc<Block>,
    /// The selected streams.
    pub ordinals: Vec<u32>,
    pub request: ScanRequest,
    pub hidden: HiddenPages,
    /// Pages that are not ruled out so far.
    pub scan: ScanPlan,
    /// Size of the filters and the template index that were read.
    pub filter_bytes: u64,
    /// Number of pages that were ruled out.
    pub skipped_pages: u64,
}

impl PageChoice {
    /// Reads and applies the template index, the filters and the `unread` counts, which rule out pages or
    /// answer them without a scan.
    ///
    /// # Errors
    /// Errors of reading the block.
    pub async fn finish(
        self,
        engine: &Engine,
        unread: UnreadCounts,
        costs: (&ScanStats, &RoundTrips),
    ) -> Result<Self> {
        let (mut choice, mut decided) = self.apply_templates(engine, costs).await?;
        if choice.scan.needs_filters || !unread.is_empty() {
            choice = choice.apply_filters_and_counts(engine, unread, costs).await?;
        }
        choice.skipped_pages += decided.skipped;
        choice.scan.pages.append(&mut decided.kept);
        choice.scan.pages.sort_by_key(|page| page.page);
        Ok(choice)
    }

    async fn apply_templates(
        mut self,
        engine: &Engine,
        costs: (&ScanStats, &RoundTrips),
    ) -> Result<(Self, DecidedPages)> {
        let Some(range) = self.block.template_index_range(self.scan.page_numbers(), &self.request) else {
            return Ok((self, DecidedPages::default()));
        };
        self.filter_bytes += range.end - range.start;
        let Some(index) = read_template_index(engine, &self.block, range, costs).await? else {
            return Ok((self, DecidedPages::default()));
        };
        let whole = 0..self.block.meta().size_bytes;
        // A request to an object store takes longer than any search in the index.
        let page_bytes = if engine.bucket.is_on_disk(self.block.name(), &[whole]) {
            self.scan.pages.iter().map(|page| page.decoded_bytes).sum()
        } else {
            u64::MAX
        };
        let decide = move || {
            let Self { block, ordinals, request, hidden, scan, .. } = &mut self;
            let Some(matches) = index.search_instead_of(page_bytes, request)? else {
                return Ok((self, DecidedPages::default()));
            };
            let decided = block.decide_by_templates(scan, ordinals, &matches, request, hidden)?;
            Ok((self, decided))
        };
        engine.pool.run(decide).await?
    }

    async fn apply_filters_and_counts(
        mut self,
        engine: &Engine,
        unread: UnreadCounts,
        (stats, round_trips): (&ScanStats, &RoundTrips),
    ) -> Result<Self> {
        let (parts, count_ranges): (Vec<_>, Vec<_>) = unread.into_iter().unzip();
        let read_counts = async {
            if count_ranges.is_empty() {
                return Ok(Vec::new());
            }
            engine.block_cache.fetch_ranges(self.block.meta(), &count_ranges, stats, round_trips).await
        };
        let read_filters = async {
            if !self.scan.needs_filters {
                return Ok(None);
            }
            let range = self.block.planned_search_range(&self.scan);
            engine
                .block_cache
                .search_regions(&self.block, range, &self.request, stats, round_trips)
                .await
                .map(Some)
        };
        let (counts, filters) = match futures_util::future::try_join(read_counts, read_filters).await {
            Err(error) if engine.bucket.is_outage(&error) => (Vec::new(), None),
            read => read?,
        };
        let apply = move || {
            let Self { block, ordinals, request, hidden, scan, filter_bytes, skipped_pages } = &mut self;
            if let Some(filters) = filters {
                *filter_bytes += filters.bytes();
                *skipped_pages += block.prune(scan, ordinals, &filters, request)?;
            } else if scan.needs_filters {
                block.keep_pages(scan, ordinals, request);
            }
            for (part, stored) in parts.iter().zip(&counts) {
                if let Err(error) = block.load_counts(*part, stored) {
                    tracing::warn!(%error, "the row counts of a page are damaged; reading its rows instead");
                }
            }
            if !parts.is_empty() {
                block.count_pages(scan, request, hidden)?;
            }
            Ok(self)
        };
        engine.pool.run(apply).await?
    }
}

/// The template index of `block`, which lies at `range`; `None` if a query has to do without it.
///
/// # Errors
/// Errors of reading the block.
pub async fn read_template_index(
    engine: &Engine,
    block: &Arc<Block>,
    range: Range<u64>,
    (stats, round_trips): (&ScanStats, &RoundTrips),
) -> Result<Option<Arc<TemplateIndex>>> {
    let read = async {
        let stored = engine.block_cache.fetch_ranges(block.meta(), &[range], stats, round_trips).await?;
        let block = block.clone();
        engine
            .pool
            .run(move || block.read_template_index(stored.first().map_or(&[], |stored| stored)))
            .await?
    };
    match engine.block_cache.template_index(block, read).await {
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            let block = &block.meta().name;
            tracing::warn!(block, %error, "the template index of a block cannot be read; searching its pages instead");
            Ok(None)
        }
        Err(error) if engine.bucket.is_outage(&error) => Ok(None),
        index => index.map(Some),
    }
}
