//! Sequential reader of a block.

use crate::block::{Block, PagePlan, sort_key};
use base::{ByteBudget, Error, Lease, Result};
use bytes::Bytes;
use model::{Labels, RowColumns, ScanStats, Stream};
use page::ScanRequest;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

/// Approximate number of stored bytes that are fetched at once.
const FETCH_BYTES: u64 = 1 << 20;

/// Sort key of a stream in a block, see [`sort_key`].
pub type SortKey = (Vec<u8>, Labels);

/// Cursor over the runs of some streams of a block, sorted by stream and time.
pub struct BlockCursor {
    /// Block that is being read.
    pub block: Arc<Block>,
    request: ScanRequest,
    /// Number of rows in all runs.
    row_count: u64,
    /// Pages that were not fetched yet.
    pending: VecDeque<PagePlan>,
    /// Pages that were fetched but not decoded yet.
    fetched: VecDeque<(PagePlan, Vec<Bytes>)>,
    /// Runs of the last decoded page, by ordinal.
    runs: VecDeque<(u32, RowColumns)>,
    /// Stream of the next run.
    next: Option<(u32, Arc<Stream>, SortKey)>,
    /// Memory of fetched and decoded pages.
    lease: Lease,
    /// Sizes of the last two decoded pages. Rows of the older one may still wait to be merged.
    decoded_bytes: [u64; 2],
}

impl BlockCursor {
    /// Creates a cursor over the streams `ordinals` of `block`, ascending. Its memory counts against `budget`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`], [`base::ErrorKind::Limit`].
    pub fn new(block: Arc<Block>, ordinals: &[u32], budget: &ByteBudget) -> Result<Self> {
        let request = ScanRequest::all();
        let pages = block.plan(ordinals, &request).pages;
        Ok(Self {
            block,
            request,
            row_count: pages.iter().flat_map(|page| &page.runs).map(|run| run.rows).sum(),
            pending: pages.into(),
            fetched: VecDeque::new(),
            runs: VecDeque::new(),
            next: None,
            lease: budget.lease(0)?,
            decoded_bytes: [0; 2],
        })
    }

    /// Number of rows of all its streams.
    pub fn row_count(&self) -> u64 {
        self.row_count
    }

    /// Ranges that must be fetched and passed to [`BlockCursor::add_fetched`] before
    /// [`BlockCursor::decode_next`]. Empty if enough pages are in memory, or at the end of the block.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] when the budget is spent.
    pub fn ranges_to_fetch(&mut self) -> Result<Vec<Range<u64>>> {
        if !self.runs.is_empty() || !self.fetched.is_empty() {
            return Ok(Vec::new());
        }
        let pages = self.pending.iter().scan(0, |before, page| {
            let fits = *before == 0 || *before + page.fetch_bytes() <= FETCH_BYTES;
            *before += page.fetch_bytes();
            fits.then_some(page)
        });
        let (bytes, parts): (Vec<u64>, Vec<_>) = pages.map(|page| (page.fetch_bytes(), &page.parts)).unzip();
        self.lease.grow(bytes.iter().sum())?;
        Ok(parts.into_iter().flatten().cloned().collect())
    }

    /// Adds the bytes of the requested ranges.
    pub fn add_fetched(&mut self, mut parts: VecDeque<Bytes>) {
        while !parts.is_empty()
            && let Some(page) = self.pending.pop_front()
        {
            let count = page.parts.len().min(parts.len());
            let page_parts = parts.drain(..count).collect();
            self.fetched.push_back((page, page_parts));
        }
    }

    /// Decodes the next page if all runs of the last one were taken.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`]; [`base::ErrorKind::Limit`] when the budget is spent.
    pub fn decode_next(&mut self) -> Result<()> {
        while self.runs.is_empty()
            && let Some((page, parts)) = self.fetched.pop_front()
        {
            self.lease.shrink(self.decoded_bytes[1]);
            self.decoded_bytes = [0, self.decoded_bytes[0]];
            self.lease.grow(page.decoded_bytes)?;
            self.decoded_bytes[0] = page.decoded_bytes;
            let runs = self.block.scan_page(&page, &parts, &self.request, &ScanStats::default())?;
            self.lease.shrink(page.fetch_bytes());
            self.runs = runs.into_iter().map(|(ordinal, rows)| (ordinal, rows.into_plain())).collect();
        }
        let Some((ordinal, _)) = self.runs.front() else {
            self.next = None;
            return match self.pending.len() {
                0 => Ok(()),
                left => Err(Error::corrupt(format!("{left} pages were not fetched"))),
            };
        };
        if self.next.as_ref().is_none_or(|(current, ..)| current != ordinal) {
            let stream = self.block.stream(*ordinal)?;
            let key = sort_key(&stream.labels);
            let is_in_order = self.next.as_ref().is_none_or(|(_, _, last)| *last < key);
            if !is_in_order {
                return Err(Error::corrupt(format!("stream {} is out of order", stream.labels)));
            }
            self.next = Some((*ordinal, stream, key));
        }
        Ok(())
    }

    /// Stream of the next run, or `None` at the end. [`BlockCursor::decode_next`] must be called before.
    pub fn next_stream(&self) -> Option<(&Arc<Stream>, &SortKey)> {
        self.next.as_ref().map(|(_, stream, key)| (stream, key))
    }

    /// Takes the next run.
    pub fn next_run(&mut self) -> Option<RowColumns> {
        self.runs.pop_front().map(|(_, rows)| rows)
    }
}
