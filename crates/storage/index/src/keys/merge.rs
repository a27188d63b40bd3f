//! Writes a key index, either from new entries or by merging other indexes. It keeps one part of each input
//! in memory at a time.
//!
//! The merger does no I/O: the caller repeats `KeyMerger::step`, and fetches or stores what it asks for. In
//! each round, every open part has one segment decoded, and the smallest of the last keys of these segments
//! is the bound. If a waiting part starts below the bound, it is fetched first. Otherwise the entries up to
//! the bound are sorted, and written in full segments.

use super::part::{Directory, PartWriter, SEGMENT_ENTRIES};
use super::sort::EntrySorter;
use super::{BLOCKS_MAX, IndexedBlock, Manifest, PartMeta, Segment, block_of, entry, stored_key};
use base::{Error, Result};
use hashbrown::HashSet;
use std::collections::VecDeque;

/// The block number that marks a block as omitted from the new index.
const LEFT_OUT: u32 = u32::MAX;

/// Next action of the caller of [`KeyMerger::step`].
#[derive(Debug)]
pub enum MergeStep {
    /// The caller must read this part and pass it to [`KeyMerger::add_part`].
    Fetch(PartMeta),
    /// The caller must store this part of the new index.
    Part(PartMeta, Vec<u8>),
    /// All parts have been returned, and the caller must store this manifest.
    End(Manifest),
}

/// Part that is being read.
struct OpenPart {
    /// Position of its index among the inputs.
    input: usize,
    bytes: Box<dyn AsRef<[u8]> + Send>,
    segments: VecDeque<Segment>,
    /// Decoded entries with their new block numbers. `taken` counts those already merged.
    entries: Vec<u64>,
    taken: usize,
    last_key: u64,
}

/// Writer of a key index.
pub struct KeyMerger {
    /// New number of each block of each input.
    numbers: Vec<Vec<u32>>,
    /// The parts not yet fetched, sorted by first key, each with the position of its input index.
    waiting: VecDeque<(usize, PartMeta)>,
    open: Vec<OpenPart>,
    last_input: usize,
    manifest: Manifest,
    part_bytes: usize,
    /// Entries from the open parts, before they are sorted.
    unsorted: Vec<u64>,
    sorter: EntrySorter,
    /// Merged entries, sorted by key. `written` counts those already written to segments.
    merged: Vec<u64>,
    written: usize,
    part: Option<PartWriter>,
}

impl KeyMerger {
    /// Writer of an index with `entries` of `blocks`, in parts of about `part_bytes`.
    pub fn of_entries(blocks: Vec<IndexedBlock>, mut entries: Vec<u64>, part_bytes: usize) -> Self {
        entries.sort_unstable();
        entries.dedup();
        Self {
            numbers: Vec::new(),
            waiting: VecDeque::new(),
            open: Vec::new(),
            last_input: 0,
            manifest: Manifest { blocks, ..Manifest::default() },
            part_bytes,
            unsorted: Vec::new(),
            sorter: EntrySorter::default(),
            merged: entries,
            written: 0,
            part: None,
        }
    }

    /// Creates a writer for an index with the `wanted` blocks from `indexes`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for more than [`BLOCKS_MAX`].
    pub fn of_indexes(
        indexes: &[&Manifest],
        wanted: impl Fn(&str) -> bool,
        part_bytes: usize,
    ) -> Result<Self> {
        let mut blocks = Vec::new();
        let mut numbers = Vec::new();
        let mut parts = Vec::new();
        let mut names = HashSet::new();
        for (input, index) in indexes.iter().enumerate() {
            let count = blocks.len();
            let renumber = index.blocks.iter().map(|block| {
                if !(wanted(&block.name.text()) && names.insert(&block.name)) {
                    return LEFT_OUT;
                }
                blocks.push(block.clone());
                blocks.len() as u32 - 1
            });
            numbers.push(renumber.collect());
            if blocks.len() > count {
                parts.extend(index.parts.iter().map(|part| (input, part.clone())));
            }
        }
        if blocks.len() > BLOCKS_MAX {
            return Err(Error::limit(format!(
                "a key index of {} blocks; the maximum is {BLOCKS_MAX}",
                blocks.len()
            )));
        }
        parts.sort_by_key(|(_, part)| part.first_key);
        Ok(Self { numbers, waiting: parts.into(), ..Self::of_entries(blocks, Vec::new(), part_bytes) })
    }

    /// The parts that [`MergeStep::Fetch`] will ask for, in that order, so that they can be read ahead.
    pub fn parts_to_fetch(&self) -> Vec<PartMeta> {
        self.waiting.iter().map(|(_, part)| part.clone()).collect()
    }

    /// Position of the input index that was last read or requested. After an error, this is the damaged index.
    pub fn last_input(&self) -> usize {
        self.last_input
    }

    /// Adds the object that [`MergeStep::Fetch`] has asked for.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn add_part(&mut self, bytes: impl AsRef<[u8]> + Send + 'static) -> Result<()> {
        let (input, part) =
            self.waiting.pop_front().ok_or_else(|| Error::bug("a key index has no more parts"))?;
        let directory = bytes.as_ref().get(part.directory_start as usize..).unwrap_or_default();
        let segments = Directory::new(&part, directory)?.segments().collect();
        let bytes = Box::new(bytes);
        let last_key = part.first_key;
        self.open.push(OpenPart { input, bytes, segments, entries: Vec::new(), taken: 0, last_key });
        Ok(())
    }

    /// Merges entries until the caller has something to do.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn step(&mut self) -> Result<MergeStep> {
        loop {
            while self.merged.len() - self.written >= SEGMENT_ENTRIES {
                if self.write_segment() >= self.part_bytes
                    && let Some(step) = self.finish_part()
                {
                    return Ok(step);
                }
            }
            self.merged.drain(..std::mem::take(&mut self.written));
            for part in &mut self.open {
                self.last_input = part.input;
                part.decode(&self.numbers[part.input])?;
            }
            self.open.retain(|part| !part.entries.is_empty());
            // All entries that are still to be decoded from the open parts have keys of at least this bound.
            let bound = self.open.iter().map(|part| part.last_key).min();
            if let Some((input, next)) = self.waiting.front()
                && bound.is_none_or(|bound| next.first_key < bound)
            {
                self.last_input = *input;
                return Ok(MergeStep::Fetch(next.clone()));
            }
            let Some(bound) = bound else {
                self.write_segment();
                let part = self.finish_part();
                return Ok(part.unwrap_or_else(|| MergeStep::End(std::mem::take(&mut self.manifest))));
            };
            self.unsorted.clear();
            for OpenPart { entries, taken, .. } in &mut self.open {
                let left = &entries[*taken..];
                let count = left.iter().take_while(|entry| stored_key(**entry) <= bound).count();
                self.unsorted.extend_from_slice(&left[..count]);
                *taken += count;
            }
            self.sorter.append_sorted(&self.unsorted, &mut self.merged);
        }
    }

    /// Moves merged entries into a segment. Returns the size of its part.
    fn write_segment(&mut self) -> usize {
        let left = &self.merged[self.written..];
        // The last part, which is the only one in a small index, needs capacity only for the remaining entries.
        let is_last = self.open.is_empty() && self.waiting.is_empty();
        let capacity = if is_last { self.part_bytes.min(4 * left.len()) } else { self.part_bytes };
        let part = self.part.get_or_insert_with(|| PartWriter::with_capacity(capacity));
        let entries = &left[..left.len().min(SEGMENT_ENTRIES)];
        part.add_segment(entries, self.manifest.blocks.len());
        self.written += entries.len();
        part.len()
    }

    fn finish_part(&mut self) -> Option<MergeStep> {
        let (meta, bytes) = self.part.take()?.finish()?;
        self.manifest.parts.push(meta.clone());
        Some(MergeStep::Part(meta, bytes))
    }
}

impl OpenPart {
    /// Decodes segments until some entries are available or the part ends. `numbers` maps old block numbers to new ones.
    fn decode(&mut self, numbers: &[u32]) -> Result<()> {
        while self.taken == self.entries.len() {
            self.entries.clear();
            self.taken = 0;
            let Some(segment) = self.segments.pop_front() else { break };
            let bytes = (*self.bytes).as_ref().get(segment.range.start as usize..segment.range.end as usize);
            self.entries.resize(SEGMENT_ENTRIES, 0);
            let entries = self.entries.as_mut_slice();
            let mut count = 0;
            segment.decode(bytes.unwrap_or_default(), numbers.len(), |old| {
                let number = numbers[block_of(old) as usize];
                // Every entry is written, but `count` only advances past those that are kept. The next entry
                // overwrites one that is left out.
                entries[count] = entry(old, number);
                count += usize::from(number != LEFT_OUT);
                true
            })?;
            self.entries.truncate(count);
            // Keys ascend within a segment, because it stores their differences.
            if self.entries.first().is_some_and(|first| stored_key(*first) < self.last_key) {
                return Err(Error::corrupt("key index: keys are out of order"));
            }
            self.last_key = self.entries.last().map_or(self.last_key, |last| stored_key(*last));
        }
        Ok(())
    }
}
