//! An open block: its streams, and the statistics of their runs.

use super::count::GroupedCounts;
use super::run_table::{RunTable, SlicedRuns};
use super::tail::{self, Layout, Tail};
use super::{BlockMeta, Downsampling};
use base::{Error, Result};
use bytes::Bytes;
use index::Index;
use model::{Matcher, RunStats, Stream, StreamStats, TimeRange};
use page::{CountTable, Page, Section, Tag};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

/// Approximate memory of a cached stream.
const STREAM_BYTES: u64 = 208;
/// Approximate memory of decoded counts, as a multiple of their stored size.
pub(super) const COUNTS_FACTOR: u64 = 8;

/// Tables of a block, without its rows. Streams are numbered in the order of the block; this number is the
/// *ordinal*.
#[derive(Debug)]
pub struct Block {
    meta: BlockMeta,
    name: Arc<str>,
    index: Index,
    pub(super) pages: Vec<PlacedPage>,
    /// Sections that describe all pages, with their ranges in the object.
    sections: Vec<(Section, Range<u64>)>,
    /// Set when a query has read [`Tag::BLOCK_COUNTS`].
    pub(super) has_loaded_counts: AtomicBool,
    /// Runs in the order of the pages.
    pub(super) runs: Vec<PlacedRun>,
    /// For each ordinal, the total number of runs of that stream and all earlier streams.
    run_ends: Vec<u32>,
    /// Present if the block has time slices. Otherwise `runs` are in the order of their streams.
    pub(super) slices: Option<SlicedRuns>,
    /// Streams by ordinal, decoded at first use.
    streams: Vec<OnceLock<Arc<Stream>>>,
    /// Fingerprints of all streams by ordinal, computed at first use.
    fingerprints: OnceLock<Vec<u64>>,
    held_bytes: u64,
    has_no_versions: bool,
}

/// A page and the positions of its parts in the object. The *search* part has its filters and counts.
#[derive(Debug)]
pub(super) struct PlacedPage {
    pub page: Page,
    pub body_start: u64,
    pub search_start: u64,
    /// Positions of its runs in the block.
    pub runs: Range<usize>,
    /// Decoded counts, if a query has read them.
    pub counts: OnceLock<CountTable>,
    /// Counts grouped by labels, for the groupings that were used last.
    pub grouped_counts: Mutex<Vec<Arc<GroupedCounts>>>,
}

/// A run's statistics, the number of its page, and its position within that page.
#[derive(Clone, Copy, Debug)]
pub(super) struct PlacedRun {
    pub stats: RunStats,
    pub page: u32,
    pub position: u32,
}

/// Reads the catalogue data of the object called `name` from its tail.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_meta(name: &str, size_bytes: u64, tail: &Bytes) -> Result<BlockMeta> {
    build_meta(name, size_bytes, tail.len() as u64, &tail::decode(tail, true)?)
}

fn build_meta(name: &str, size_bytes: u64, tail_bytes: u64, decoded: &Tail) -> Result<BlockMeta> {
    let runs = || decoded.run_table.runs.iter();
    let empty = || Error::corrupt(format!("block {name} has no rows"));
    let interval_ns = decoded.facts.segment_interval_ns;
    Ok(BlockMeta {
        name: name.to_owned(),
        min_ns: runs().map(|run| run.min_ns).min().ok_or_else(empty)?,
        max_ns: runs().map(|run| run.max_ns).max().ok_or_else(empty)?,
        received_min_ns: *decoded.facts.received_ns.start(),
        received_max_ns: *decoded.facts.received_ns.end(),
        rows: runs().map(|run| run.rows).sum(),
        streams: decoded.index.stream_count(),
        raw_bytes: runs().map(|run| run.bytes).fold(0, u64::saturating_add),
        size_bytes,
        tail_bytes,
        tenant: decoded.facts.tenant.clone(),
        signal: decoded.facts.signal,
        // No set of downsampling rules has the hash 0, so the current rules are applied again.
        downsampled: (interval_ns > 0).then_some(Downsampling { interval_ns, rules: 0, has_segments: true }),
        is_dense: decoded.pages.iter().any(Page::is_dense),
        late: Vec::new(),
    })
}

impl Block {
    /// Checks and decodes `tail`, the bytes at [`BlockMeta::tail_range`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(meta: BlockMeta, tail: &[u8]) -> Result<Self> {
        if tail.len() as u64 != meta.tail_bytes {
            let what = format!(
                "block {}: the tail has {} bytes instead of {}",
                meta.name,
                tail.len(),
                meta.tail_bytes
            );
            return Err(Error::corrupt(what));
        }
        Self::from_tail(meta, tail::decode(tail, true)?)
    }

    /// Computes the positions of all parts from their lengths. The object consists of the header, the bodies
    /// of all pages, the search parts of all pages, the sections of the whole block, and the tail.
    fn from_tail(meta: BlockMeta, mut decoded: Tail) -> Result<Self> {
        let wrong = |what: &str| Error::corrupt(format!("block {}: {what}", meta.name));
        if decoded.facts.tenant != meta.tenant || decoded.facts.signal != meta.signal {
            return Err(wrong("its tenant or signal differs from the catalogue"));
        }
        let sections = decoded.pages.last_mut().map_or_else(Vec::new, Page::split_off_block_sections);
        let mut body_start = tail::HEADER_BYTES as u64;
        let bodies: u64 = decoded.pages.iter().map(Page::body_len).sum();
        let mut search_start = body_start + bodies;
        let mut pages: Vec<PlacedPage> = Vec::with_capacity(decoded.pages.len());
        for page in decoded.pages {
            let body_len = page.body_len();
            let search_len = page.search_len();
            let counts = OnceLock::new();
            let grouped_counts = Mutex::default();
            let first_run = pages.last().map_or(0, |last| last.runs.end);
            let runs = first_run..first_run + page.run_rows().len();
            pages.push(PlacedPage { page, body_start, search_start, runs, counts, grouped_counts });
            body_start += body_len;
            search_start += search_len;
        }
        let sections = place_sections(sections, search_start);
        if sections.last().map_or(search_start, |(_, last)| last.end) + meta.tail_bytes != meta.size_bytes {
            return Err(wrong(&format!(
                "its size of {} bytes does not match the sum of its parts",
                meta.size_bytes
            )));
        }
        let positions = (0..).zip(&pages).flat_map(|(page, placed)| {
            (0..placed.page.run_rows().len() as u32).map(move |position| (page, position))
        });
        let RunTable { runs, stream_ends: run_ends, slices } = decoded.run_table;
        let stats = runs.iter().zip(positions);
        let runs: Vec<PlacedRun> =
            stats.map(|(stats, (page, position))| PlacedRun { stats: *stats, page, position }).collect();
        let slice_bytes = slices.as_ref().map_or(0, |slices| 2 * size_of_val(slices.ordinals.as_slice()));
        let held_bytes = decoded.index.held_bytes()
            + (size_of_val(runs.as_slice()) + size_of_val(run_ends.as_slice()) + slice_bytes) as u64
            + STREAM_BYTES * u64::from(decoded.index.stream_count())
            + sections.iter().map(|(section, _)| decoded_counts_bytes(section)).sum::<u64>()
            + pages.iter().map(PlacedPage::held_bytes).sum::<u64>();
        let streams = (0..decoded.index.stream_count()).map(|_| OnceLock::new()).collect();
        let name = meta.name.as_str().into();
        let fingerprints = OnceLock::new();
        Ok(Self {
            meta,
            name,
            index: decoded.index,
            pages,
            sections,
            has_loaded_counts: AtomicBool::new(false),
            runs,
            run_ends,
            slices,
            streams,
            fingerprints,
            held_bytes,
            has_no_versions: decoded.facts.has_no_versions,
        })
    }

    /// Whether it is known that no span has two versions in this block.
    pub fn has_no_versions(&self) -> bool {
        self.has_no_versions
    }

    /// Catalogue data of the block.
    pub fn meta(&self) -> &BlockMeta {
        &self.meta
    }

    /// Order of the rows.
    pub fn layout(&self) -> Layout {
        if self.slices.is_some() { Layout::TimeSlices } else { Layout::ByStream }
    }

    /// Whether the pages have the dense encoding.
    pub fn is_dense(&self) -> bool {
        self.pages.iter().any(|placed| placed.page.is_dense())
    }

    /// Name of the object.
    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// Memory of the block in bytes, including everything that is decoded at first use. Caches use this as
    /// its weight.
    pub fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    /// Number of pages.
    pub fn page_count(&self) -> usize {
        self.pages.len()
    }

    /// Page number `at`.
    pub fn page(&self, at: u32) -> Option<&Page> {
        self.pages.get(at as usize).map(|placed| &placed.page)
    }

    /// Sections that describe all pages. They follow the filters of the last page.
    pub fn sections(&self) -> impl Iterator<Item = &Section> {
        self.sections.iter().map(|(section, _)| section)
    }

    /// Returns the section of [`Block::sections`] that has this tag, and its range in the object.
    pub fn section(&self, tag: Tag) -> Option<(Section, Range<u64>)> {
        self.sections.iter().find(|(section, _)| section.tag == tag).cloned()
    }

    /// Range of the body of page `at` in the object.
    pub fn body_range(&self, at: u32) -> Option<Range<u64>> {
        let placed = self.pages.get(at as usize)?;
        Some(placed.body_start..placed.body_start + placed.page.body_len())
    }

    /// Statistics of the runs in page `at`.
    pub fn runs_of_page(&self, at: u32) -> impl Iterator<Item = RunStats> {
        let positions = self.pages.get(at as usize).map_or(0..0, |placed| placed.runs.clone());
        self.runs.get(positions).unwrap_or(&[]).iter().map(|run| run.stats)
    }

    /// Index from labels to streams.
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// Ordinals of the streams that match all `matchers` and have rows in `range`, ascending.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn matching_streams(&self, matchers: &[Matcher], range: TimeRange) -> Result<Vec<u32>> {
        let mut ordinals = self.index.matching_streams(matchers)?;
        if !range.covers(self.meta.min_ns, self.meta.max_ns) {
            ordinals.retain(|ordinal| self.placed_runs(*ordinal, range).next().is_some());
        }
        Ok(ordinals)
    }

    /// Stream with this ordinal.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] when there is no such stream, [`base::ErrorKind::Corrupt`].
    pub fn stream(&self, ordinal: u32) -> Result<Arc<Stream>> {
        let missing = || Error::bug(format!("block {} has no stream {ordinal}", self.meta.name));
        let slot = self.streams.get(ordinal as usize).ok_or_else(missing)?;
        if let Some(stream) = slot.get() {
            return Ok(stream.clone());
        }
        let labels = self.index.labels(ordinal)?.ok_or_else(missing)?;
        Ok(slot.get_or_init(|| Arc::new(Stream::new(labels))).clone())
    }

    /// Fingerprints of all streams, by ordinal.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn fingerprints(&self) -> Result<&[u64]> {
        if let Some(fingerprints) = self.fingerprints.get() {
            return Ok(fingerprints);
        }
        let all = (0..self.meta.streams).map(|ordinal| Ok(self.stream(ordinal)?.fingerprint));
        let all: Vec<u64> = all.collect::<Result<_>>()?;
        Ok(self.fingerprints.get_or_init(|| all))
    }

    /// Statistics for a stream's runs that overlap `range`.
    pub fn run_stats(&self, ordinal: u32, range: TimeRange) -> Vec<RunStats> {
        self.placed_runs(ordinal, range).map(|run| run.stats).collect()
    }

    /// Returns the stream ordinal and the statistics of each run in `range`. Positions count the runs in page
    /// order.
    pub(super) fn runs_at(&self, range: Range<usize>) -> Vec<(u32, RunStats)> {
        let mut ordinal = self.run_ends.partition_point(|end| *end as usize <= range.start);
        let runs = range.clone().zip(self.runs.get(range).unwrap_or(&[]));
        let with_ordinal = |(at, run): (usize, &PlacedRun)| {
            // A block with time slices stores the ordinal of each run. In other blocks, runs are sorted by
            // stream.
            if let Some(ordinal) = self.slices.as_ref().and_then(|slices| slices.ordinals.get(at)) {
                return (*ordinal, run.stats);
            }
            while self.run_ends.get(ordinal).is_some_and(|end| *end as usize <= at) {
                ordinal += 1;
            }
            (ordinal as u32, run.stats)
        };
        runs.map(with_ordinal).collect()
    }

    /// Returns the runs of stream `ordinal` that overlap `range`.
    pub(super) fn placed_runs(&self, ordinal: u32, range: TimeRange) -> impl Iterator<Item = &PlacedRun> {
        let end_of = |ordinal: usize| self.run_ends.get(ordinal).map_or(0, |end| *end as usize);
        let ordinal = ordinal as usize;
        let stream_runs = ordinal.checked_sub(1).map_or(0, end_of)..end_of(ordinal);
        let runs = stream_runs.filter_map(|at| match &self.slices {
            Some(slices) => self.runs.get(*slices.by_stream.get(at)? as usize),
            None => self.runs.get(at),
        });
        runs.filter(move |run| range.overlaps(run.stats.min_ns, run.stats.max_ns))
    }

    /// Statistics of a stream in `range`.
    ///
    /// # Errors
    /// Errors of [`Block::stream`].
    pub fn stream_stats(&self, ordinal: u32, range: TimeRange) -> Result<StreamStats> {
        Ok(StreamStats { stream: self.stream(ordinal)?, runs: self.run_stats(ordinal, range) })
    }
}

/// The ranges of `sections`, which follow each other from `start` on.
fn place_sections(sections: Vec<Section>, mut start: u64) -> Vec<(Section, Range<u64>)> {
    let place = |section: Section| {
        let range = start..start + u64::from(section.stored_len);
        start = range.end;
        (section, range)
    };
    sections.into_iter().map(place).collect()
}

/// Memory that a block holds for `section` once it is read.
fn decoded_counts_bytes(section: &Section) -> u64 {
    if section.tag == Tag::BLOCK_COUNTS { COUNTS_FACTOR * u64::from(section.raw_len) } else { 0 }
}

impl PlacedPage {
    fn held_bytes(&self) -> u64 {
        (size_of::<Self>() + self.page.held_bytes()) as u64 + COUNTS_FACTOR * self.page.counts_len()
    }
}

/// Decodes a tail without checking its checksums, and reads all streams. This is the entry point of the fuzz
/// target.
pub fn decode_untrusted(tail: &[u8]) {
    let Ok(decoded) = tail::decode(tail, false) else { return };
    let pages: u64 = decoded.pages.iter().map(|page| page.body_len() + page.search_len()).sum();
    let size_bytes = (tail::HEADER_BYTES + tail.len()) as u64 + pages;
    let Ok(meta) = build_meta("untrusted", size_bytes, tail.len() as u64, &decoded) else { return };
    let Ok(block) = Block::from_tail(meta, decoded) else { return };
    for ordinal in block.matching_streams(&[], TimeRange::ALL).unwrap_or_default() {
        let _ = block.stream_stats(ordinal, TimeRange::ALL);
        block.plan(&[ordinal], &page::ScanRequest::all());
    }
}
