//! Writes a key index: of new entries, or of those in other indexes. It holds one part of each index at a time.

use super::part::{Directory, PartWriter, SEGMENT_ENTRIES};
use super::{BLOCKS_MAX, IndexedBlock, Manifest, PartMeta, block_of, entry, stored_key};
use base::{Error, Result};
use hashbrown::HashSet;
use std::collections::VecDeque;

/// Next action of the caller of [`KeyMerger::step`].
#[derive(Debug)]
pub enum MergeStep {
    /// Reads this part of the input with this number, and passes it to [`KeyMerger::add_part`].
    Fetch(usize, PartMeta),
    /// Stores a part of the new index.
    Part(PartMeta, Vec<u8>),
    /// Stores the manifest. All parts were returned.
    End(Manifest),
}

/// Index that is read.
#[derive(Debug, Default)]
struct Input {
    /// New number of each block; `None` if it is left out.
    numbers: Vec<Option<u32>>,
    parts: VecDeque<PartMeta>,
    /// The part that is being read, and its remaining segments.
    bytes: Vec<u8>,
    segments: VecDeque<super::Segment>,
    /// Decoded entries with the new numbers.
    entries: VecDeque<u64>,
    last_key: u64,
}

/// Writer of a key index.
#[derive(Debug)]
pub struct KeyMerger {
    inputs: Vec<Input>,
    manifest: Manifest,
    part_bytes: usize,
    /// Entries that are in no segment yet, by key.
    merged: VecDeque<u64>,
    part: PartWriter,
}

impl KeyMerger {
    /// Writer of an index with `entries` of `blocks`, in parts of about `part_bytes`.
    pub fn of_entries(blocks: Vec<IndexedBlock>, mut entries: Vec<u64>, part_bytes: usize) -> Self {
        entries.sort_unstable();
        entries.dedup();
        let manifest = Manifest { blocks, ..Manifest::default() };
        Self { inputs: Vec::new(), manifest, part_bytes, merged: entries.into(), part: PartWriter::default() }
    }

    /// Writer of an index with those blocks of `indexes` that are `wanted`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for more than [`BLOCKS_MAX`].
    pub fn of_indexes(
        indexes: &[&Manifest],
        wanted: impl Fn(&str) -> bool,
        part_bytes: usize,
    ) -> Result<Self> {
        let (mut blocks, mut inputs, mut names) = (Vec::new(), Vec::new(), HashSet::new());
        for index in indexes {
            let numbers = index.blocks.iter().map(|block| {
                (wanted(&block.name) && names.insert(&block.name)).then(|| {
                    blocks.push(block.clone());
                    blocks.len() as u32 - 1
                })
            });
            inputs.push(Input {
                numbers: numbers.collect(),
                parts: index.parts.clone().into(),
                ..Input::default()
            });
        }
        if blocks.len() > BLOCKS_MAX {
            return Err(Error::limit(format!(
                "a key index of {} blocks; the maximum is {BLOCKS_MAX}",
                blocks.len()
            )));
        }
        Ok(Self { inputs, ..Self::of_entries(blocks, Vec::new(), part_bytes) })
    }

    /// Adds the object that [`MergeStep::Fetch`] has asked for.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn add_part(&mut self, number: usize, bytes: Vec<u8>) -> Result<()> {
        let input =
            self.inputs.get_mut(number).ok_or_else(|| Error::bug("a part of an unknown key index"))?;
        let part = input.parts.pop_front().ok_or_else(|| Error::bug("a key index has no more parts"))?;
        let directory = bytes.get(part.directory_start as usize..).unwrap_or_default();
        input.segments = Directory::new(&part, directory)?.segments().collect();
        input.bytes = bytes;
        Ok(())
    }

    /// Merges entries until the caller has something to do.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn step(&mut self) -> Result<MergeStep> {
        loop {
            while self.merged.len() >= SEGMENT_ENTRIES {
                self.write_segment();
                if self.part.len() >= self.part_bytes
                    && let Some(step) = self.finish_part()
                {
                    return Ok(step);
                }
            }
            for (number, input) in self.inputs.iter_mut().enumerate() {
                input.decode()?;
                if let Some(part) = input.parts.front().filter(|_| input.entries.is_empty()) {
                    return Ok(MergeStep::Fetch(number, part.clone()));
                }
            }
            // No input has a lower key than this among the entries that are still to be decoded.
            let ends = self.inputs.iter().filter_map(|input| input.entries.back());
            let Some(bound) = ends.map(|entry| stored_key(*entry)).min() else {
                self.write_segment();
                return Ok(self
                    .finish_part()
                    .unwrap_or_else(|| MergeStep::End(std::mem::take(&mut self.manifest))));
            };
            let mut next = Vec::new();
            for Input { entries, .. } in &mut self.inputs {
                next.extend(entries.drain(..entries.partition_point(|entry| stored_key(*entry) <= bound)));
            }
            next.sort_by_key(|entry| stored_key(*entry));
            self.merged.extend(next);
        }
    }

    fn write_segment(&mut self) {
        let entries: Vec<u64> = self.merged.drain(..self.merged.len().min(SEGMENT_ENTRIES)).collect();
        self.part.add_segment(&entries, self.manifest.blocks.len());
    }

    fn finish_part(&mut self) -> Option<MergeStep> {
        let (meta, bytes) = std::mem::take(&mut self.part).finish()?;
        self.manifest.parts.push(meta.clone());
        Some(MergeStep::Part(meta, bytes))
    }
}

impl Input {
    /// Decodes segments until there are entries, or the part ends.
    fn decode(&mut self) -> Result<()> {
        while self.entries.is_empty()
            && let Some(segment) = self.segments.pop_front()
        {
            let bytes = self.bytes.get(segment.range.start as usize..segment.range.end as usize);
            let mut is_in_order = true;
            segment.decode(bytes.unwrap_or_default(), self.numbers.len(), |old| {
                is_in_order = std::mem::replace(&mut self.last_key, stored_key(old)) <= stored_key(old);
                let number = self.numbers.get(block_of(old) as usize).copied().flatten();
                self.entries.extend(number.map(|number| entry(old, number)));
                is_in_order
            })?;
            if !is_in_order {
                return Err(Error::corrupt("key index: keys are out of order"));
            }
        }
        Ok(())
    }
}
