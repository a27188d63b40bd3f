//! Building of blocks: divides sorted streams into pages and appends index and tail.

use super::order::sort_key;
use super::tail::{self, Facts};
use super::{BlockMeta, Layout};
use base::{Error, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use model::segment::Segment;
use model::{Labels, RowColumns, RunStats, Signal, Stream, Tenant};
use page::index_keys::BlockKeys;
use page::{MetadataSets, Page, RunSlice, SealOptions, SealedPage, TemplateIndexBuilder, VersionCheck};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

/// Capacity that a block with more than one page reserves at once. Unused capacity costs no memory, and
/// growing by doubling would copy the block three times.
const OBJECT_CAPACITY_BYTES: usize = 32 << 20;

/// Choices for the encoding of a block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BlockOptions {
    /// Order of the rows.
    pub layout: Layout,
    /// Whether pages get the dense encoding.
    pub is_dense: bool,
}

/// Builder for one block. Rows are added stream by stream, in each time slice. Besides the encoded block, it holds the rows of
/// one page in memory.
#[derive(Debug)]
pub struct BlockBuilder {
    facts: Facts,
    options: BlockOptions,
    /// Header and page bodies.
    bytes: Vec<u8>,
    search: Vec<u8>,
    pages: Vec<Page>,
    /// Streams in the order in which they first came, with the time of their newest sealed row. The position of a stream is its
    /// *number*, which is its ordinal unless the block has time slices.
    streams: Vec<(Arc<Stream>, i64)>,
    /// Numbers of the streams, if the block has time slices.
    numbers: HashMap<Labels, u32, foldhash::fast::RandomState>,
    /// Number and sort key of the last stream of this time slice.
    last_stream: Option<(u32, (Vec<u8>, Labels))>,
    /// Runs in the order of the pages, with the numbers of their streams.
    runs: Vec<(u32, RunStats)>,
    /// Rows of the next page.
    pending: Vec<PendingRows>,
    pending_bytes: u64,
    pending_rows: usize,
    rows: u64,
    raw_bytes: u64,
    /// Keys of the sealed pages, if they are wanted.
    keys: Option<Box<BlockKeys>>,
    /// Templates of the sealed pages, in a block of logs.
    templates: Option<Box<TemplateIndexBuilder>>,
    /// Present as long as the rows of a block with time slices have passed it.
    version_check: Option<VersionCheck>,
}

/// Consecutive rows of one stream, sorted by time and without duplicates.
#[derive(Debug)]
pub struct SortedRows {
    /// Rows. Their metadata is either here or in `sets`.
    pub rows: RowColumns,
    /// Metadata of the rows, if `rows` has none.
    pub sets: Option<MetadataSets>,
}

impl From<RowColumns> for SortedRows {
    fn from(rows: RowColumns) -> Self {
        Self { rows, sets: None }
    }
}

impl SortedRows {
    fn slice(&self, range: Range<usize>) -> RunSlice<'_> {
        RunSlice { metadata: self.sets.as_ref(), ..RunSlice::new(&self.rows, range) }
    }
}

#[derive(Debug)]
struct PendingRows {
    stream: u32,
    rows: Arc<SortedRows>,
    range: Range<usize>,
}

impl BlockBuilder {
    /// Creates a builder for `signal` rows of `tenant` that were received in `received_ns`.
    pub fn new(tenant: Tenant, signal: Signal, received_ns: RangeInclusive<i64>) -> Self {
        Self::with_options(tenant, signal, received_ns, BlockOptions::default())
    }

    /// Like [`BlockBuilder::new`], with `options`.
    pub fn with_options(
        tenant: Tenant,
        signal: Signal,
        received_ns: RangeInclusive<i64>,
        options: BlockOptions,
    ) -> Self {
        Self {
            facts: Facts { tenant, signal, received_ns, segment_interval_ns: 0, has_no_versions: false },
            options,
            bytes: options.layout.header().to_vec(),
            search: Vec::new(),
            pages: Vec::new(),
            streams: Vec::new(),
            numbers: HashMap::default(),
            last_stream: None,
            runs: Vec::new(),
            pending: Vec::new(),
            pending_bytes: 0,
            pending_rows: 0,
            rows: 0,
            raw_bytes: 0,
            keys: None,
            templates: page::has_templates(signal).then(Box::default),
            version_check: (options.layout == Layout::TimeSlices).then(VersionCheck::default),
        }
    }

    /// Lets `keys` collect the keys of all rows, which must be added later.
    #[must_use]
    pub fn with_keys(self, keys: Option<Box<BlockKeys>>) -> Self {
        Self { keys, ..self }
    }

    /// Adds rows of `stream`. Streams must come in [`super::compare_streams`] order within a time slice, and may be added in
    /// several calls, oldest rows first. Full pages are encoded at once.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] when streams or rows are out of order, or a page does not read back as it
    /// was written.
    pub fn push(&mut self, stream: &Arc<Stream>, chunks: Vec<SortedRows>) -> Result<()> {
        if chunks.iter().any(|rows| !page::is_well_formed(&rows.rows)) {
            return Err(Error::bug(format!("the rows of stream {} are not sorted", stream.labels)));
        }
        let rows: usize = chunks.iter().map(|rows| rows.rows.len()).sum();
        if rows == 0 {
            return Ok(());
        }
        let number = self.number_of(stream)?;
        let bytes: u64 = chunks.iter().map(|rows| rows.slice(0..rows.rows.len()).raw_bytes()).sum();
        self.rows += rows as u64;
        if self.facts.signal.has_floats() {
            let segments =
                chunks.iter().flat_map(|rows| rows.rows.rows()).filter_map(|row| Segment::of_row(&row));
            let intervals_ns = segments.map(|segment| segment.interval_ns);
            self.facts.segment_interval_ns = intervals_ns.fold(self.facts.segment_interval_ns, i64::max);
        }
        // Rows that fit into one page are not divided.
        let fits = |bytes: u64, rows: usize| bytes <= page::PAGE_BYTES && rows <= page::PAGE_ROWS_MAX;
        if !fits(self.pending_bytes + bytes, self.pending_rows + rows) && bytes <= page::PAGE_BYTES {
            self.seal_page()?;
        }
        chunks.into_iter().try_for_each(|rows| self.add(number, rows))
    }

    /// Ends a time slice: encodes its last page, and lets the order of streams begin again. Without time slices it does nothing.
    ///
    /// # Errors
    /// Errors of [`BlockBuilder::push`].
    pub fn end_slice(&mut self) -> Result<()> {
        if self.options.layout == Layout::TimeSlices {
            self.seal_page()?;
            self.last_stream = None;
        }
        Ok(())
    }

    /// Adds rows of the stream with this number to the next pages.
    fn add(&mut self, stream: u32, rows: SortedRows) -> Result<()> {
        let count = rows.rows.len();
        let rows = Arc::new(rows);
        let mut from = 0;
        while from < count {
            let mut end = rows.slice(from..count).fitting_end(self.pending_bytes, self.pending_rows);
            if end == from {
                if self.pending.is_empty() {
                    // A row that is larger than a page gets a page of its own.
                    end = from + 1;
                } else {
                    self.seal_page()?;
                    continue;
                }
            }
            let range = from..end;
            self.pending_bytes += rows.slice(range.clone()).raw_bytes();
            self.pending_rows += range.len();
            self.pending.push(PendingRows { stream, rows: rows.clone(), range });
            from = end;
        }
        Ok(())
    }

    fn number_of(&mut self, stream: &Arc<Stream>) -> Result<u32> {
        if let Some((number, _)) = self.last_stream.as_ref().filter(|(_, key)| key.1 == stream.labels) {
            return Ok(*number);
        }
        let key = sort_key(&stream.labels);
        if self.last_stream.as_ref().is_some_and(|(_, last)| *last >= key) {
            return Err(Error::bug(format!("stream {} was added out of order", stream.labels)));
        }
        let next = self.streams.len() as u32;
        let number = match self.options.layout {
            Layout::ByStream => next,
            Layout::TimeSlices => *self.numbers.entry(stream.labels.clone()).or_insert(next),
        };
        if number == next {
            self.streams.push((stream.clone(), i64::MIN));
        }
        self.last_stream = Some((number, key));
        Ok(number)
    }

    fn seal_page(&mut self) -> Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let mut numbers: Vec<u32> = Vec::new();
        let mut slices = Vec::with_capacity(self.pending.len());
        for PendingRows { stream, rows, range } in &self.pending {
            // All rows of a stream in one page form a single run.
            let continues_run = numbers.last() == Some(stream);
            slices.push(RunSlice { continues_run, ..rows.slice(range.clone()) });
            self.version_check.take_if(|check| !check.add(*stream, &rows.slice(range.clone())));
            if !continues_run {
                numbers.push(*stream);
            }
        }
        let has_summary = self.options.layout == Layout::TimeSlices;
        let options = SealOptions {
            has_summary,
            is_dense: self.options.is_dense,
            has_keys: self.keys.is_some(),
            ..SealOptions::default()
        };
        let SealedPage { page, body, search, run_stats, line_keys } =
            page::seal_with(self.facts.signal, &slices, options)?;
        if let Some(keys) = &mut self.keys {
            keys.add_page(&slices, line_keys);
        }
        if let Some(templates) = &mut self.templates {
            templates.add_page(&slices);
        }
        if self.pages.len() == 1 {
            self.bytes.reserve(OBJECT_CAPACITY_BYTES);
        }
        self.bytes.extend_from_slice(&body);
        self.search.extend_from_slice(&search);
        self.pages.push(page);
        self.pending.clear();
        for (number, run) in numbers.into_iter().zip(run_stats) {
            let (_, newest_ns) = &mut self.streams[number as usize];
            if std::mem::replace(newest_ns, run.max_ns) > run.min_ns {
                return Err(Error::bug("rows of a stream were added out of order"));
            }
            self.raw_bytes += run.bytes;
            self.runs.push((number, run));
        }
        (self.pending_bytes, self.pending_rows) = (0, 0);
        Ok(())
    }

    /// Sorts the streams, and replaces their numbers in the runs by their ordinals.
    fn sort_streams(&mut self) {
        let mut sorted: Vec<_> = std::mem::take(&mut self.streams).into_iter().enumerate().collect();
        sorted.sort_by_cached_key(|(_, (stream, _))| sort_key(&stream.labels));
        let mut ordinals = vec![0; sorted.len()];
        for (ordinal, (number, stream)) in (0..).zip(sorted) {
            ordinals[number] = ordinal;
            self.streams.push(stream);
        }
        self.runs.iter_mut().for_each(|(number, _)| *number = ordinals[*number as usize]);
    }

    /// Number of rows so far.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// The collector of [`BlockBuilder::with_keys`].
    pub fn keys(&self) -> Option<&BlockKeys> {
        self.keys.as_deref()
    }

    /// Size of the encoded pages, which is most of the object.
    pub fn stored_bytes(&self) -> u64 {
        (self.bytes.len() + self.search.len()) as u64
    }

    /// Approximate memory in bytes.
    pub fn held_bytes(&self) -> u64 {
        let templates = self.templates.as_ref().map_or(0, |templates| templates.held_bytes());
        self.stored_bytes() + self.pending_bytes + templates
    }

    /// Bytes of text and structured metadata in the encoded pages.
    pub fn raw_bytes(&self) -> u64 {
        self.raw_bytes
    }

    /// Like [`BlockBuilder::finish`], and returns the collector of [`BlockBuilder::with_keys`].
    ///
    /// # Errors
    /// Errors of [`BlockBuilder::finish`].
    pub fn finish_with_keys(mut self) -> Result<(BlockMeta, Bytes, Option<Box<BlockKeys>>)> {
        self.seal_page()?;
        let keys = self.keys.take();
        self.finish().map(|(meta, bytes)| (meta, bytes, keys))
    }

    /// Encodes the last page, index and tail. Returns the catalogue data and the object. The same rows always
    /// give the same object and name, however they were divided into calls.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] without rows, or when a page does not read back as it was written;
    /// [`base::ErrorKind::Limit`] for more labels than an index can hold.
    pub fn finish(mut self) -> Result<(BlockMeta, Bytes)> {
        self.seal_page()?;
        if self.options.layout == Layout::TimeSlices {
            self.sort_streams();
        }
        let runs = || self.runs.iter().map(|(_, run)| run);
        let oldest = runs().map(|run| run.min_ns).min();
        let newest = runs().map(|run| run.max_ns).max();
        let (Some(min_ns), Some(max_ns)) = (oldest, newest) else {
            return Err(Error::bug("cannot build a block without rows"));
        };
        let index = index::encode(self.streams.iter().map(|(stream, _)| stream.labels.as_ref()))?;
        if let Some(templates) = self.templates {
            page::add_block_sections(&mut self.pages, &mut self.search, *templates)?;
        }
        let mut bytes = self.bytes;
        bytes.append(&mut self.search);
        let tail_start = bytes.len();
        self.facts.has_no_versions = self.version_check.is_some();
        tail::encode(self.options.layout, &index, &self.runs, &self.pages, &self.facts, &mut bytes);
        let meta = BlockMeta {
            name: object_name(&self.facts.tenant, self.facts.signal, min_ns, &bytes),
            min_ns,
            max_ns,
            received_min_ns: *self.facts.received_ns.start(),
            received_max_ns: *self.facts.received_ns.end(),
            rows: self.rows,
            streams: self.streams.len() as u32,
            raw_bytes: self.raw_bytes,
            size_bytes: bytes.len() as u64,
            tail_bytes: (bytes.len() - tail_start) as u64,
            tenant: self.facts.tenant,
            signal: self.facts.signal,
            downsampled: None,
            is_dense: self.options.is_dense,
            late: Vec::new(),
        };
        Ok((meta, bytes.into()))
    }
}

/// Name of the object. Tenant, signal and day are for people and for listings. The hash of the content makes
/// a repeated flush write the same object.
pub fn object_name(tenant: &Tenant, signal: Signal, min_ns: i64, bytes: &[u8]) -> String {
    let day = model::time::rfc3339(min_ns);
    let day = day.get(..10).unwrap_or("unknown");
    let hash = xxhash_rust::xxh3::xxh3_128(bytes);
    format!("{tenant}/{}/{day}/{hash:032x}.block", signal.name())
}

/// Builds a block of `streams`, which may come in any order. Each stream must come once, with its rows sorted
/// by time and without duplicates.
///
/// # Errors
/// Errors of [`BlockBuilder::push`] and [`BlockBuilder::finish`].
pub fn build(
    tenant: Tenant,
    signal: Signal,
    mut streams: Vec<(Arc<Stream>, RowColumns)>,
    received_ns: RangeInclusive<i64>,
) -> Result<(BlockMeta, Bytes)> {
    streams.sort_by_cached_key(|(stream, _)| sort_key(&stream.labels));
    let mut builder = BlockBuilder::new(tenant, signal, received_ns);
    for (stream, rows) in streams {
        builder.push(&stream, vec![rows.into()])?;
    }
    builder.finish()
}
