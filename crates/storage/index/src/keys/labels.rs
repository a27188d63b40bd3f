//! Label summary of a key index: the names and values of labels, each with the blocks that have it
//! (`docs/internals/format/key-index.md`).
//!
//! `LabelSummary::find` lists names or values without opening the blocks. The summary has size limits: if a
//! label has too many values, only its name is kept, and if even the names do not fit, further blocks are
//! recorded as unknown. `find` returns the blocks for which it has no complete answer.

use base::{Error, Result};
use model::varint;
use std::collections::BTreeMap;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64;

/// Magic and version at the start of a summary.
const MAGIC: &[u8; 4] = b"TFL\x01";

/// Size limits for the values of one label name, and for a whole summary. Values beyond them are not listed.
const NAME_BYTES_MAX: usize = 2 << 20;
const BYTES_MAX: usize = 4 << 20;
/// Estimated size of a stored range.
const RANGE_BYTES: usize = 4;

/// A set of block numbers, stored as ranges.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockSet(Vec<Range<u32>>);

impl BlockSet {
    /// Adds `numbers`. Returns whether they started a new range instead of extending the last one.
    fn push(&mut self, numbers: Range<u32>) -> bool {
        match self.0.last_mut() {
            Some(last) if (last.start..=last.end).contains(&numbers.start) => {
                last.end = last.end.max(numbers.end);
                false
            }
            _ => {
                self.0.push(numbers);
                true
            }
        }
    }

    /// The same numbers in ascending ranges that do not touch.
    fn sorted(mut self) -> Self {
        self.0.sort_unstable_by_key(|numbers| numbers.start);
        let mut sorted = Self::default();
        self.0.into_iter().for_each(|numbers| _ = sorted.push(numbers));
        sorted
    }

    /// Whether the set, which must be sorted, contains any of `numbers`.
    fn overlaps(&self, numbers: Range<u32>) -> bool {
        let next = self.0.get(self.0.partition_point(|own| own.end <= numbers.start));
        next.is_some_and(|own| own.start < numbers.end)
    }

    /// Whether the set has `number`.
    pub fn contains(&self, number: u32) -> bool {
        self.overlaps(number..number.saturating_add(1))
    }

    fn encode(self, out: &mut Vec<u8>) {
        let mut bytes = Vec::new();
        let mut end = 0;
        for numbers in self.sorted().0 {
            varint::put(&mut bytes, u64::from(numbers.start - end));
            varint::put(&mut bytes, numbers.len() as u64);
            end = numbers.end;
        }
        varint::put_bytes(out, &bytes);
    }
}

impl FromIterator<u32> for BlockSet {
    fn from_iter<I: IntoIterator<Item = u32>>(numbers: I) -> Self {
        Self(numbers.into_iter().map(|number| number..number + 1).collect()).sorted()
    }
}

/// Decodes a stored [`BlockSet`]. Each range is the gap since the end of the previous range, followed by its
/// length.
fn ranges(mut bytes: &[u8]) -> impl Iterator<Item = Range<u32>> {
    let mut end = 0u32;
    std::iter::from_fn(move || {
        let mut take = || u32::try_from(varint::take(&mut bytes)?).ok();
        let start = end.checked_add(take()?)?;
        end = start.checked_add(take()?)?;
        Some(start..end)
    })
}

/// Decodes the values of one label, each with its encoded set of blocks.
fn values(mut bytes: &[u8]) -> impl Iterator<Item = (&str, &[u8])> {
    std::iter::from_fn(move || {
        Some((str::from_utf8(varint::take_bytes(&mut bytes)?).ok()?, varint::take_bytes(&mut bytes)?))
    })
}

/// A stored summary.
#[derive(Clone, Copy, Debug)]
pub struct LabelSummary<'b> {
    /// The encoded set of blocks whose labels are not listed.
    unknown: &'b [u8],
    names: &'b [u8],
}

struct StoredName<'b> {
    name: &'b str,
    blocks: &'b [u8],
    /// The encoded values of this label. Empty if there were too many to list.
    values: &'b [u8],
}

impl<'b> LabelSummary<'b> {
    /// Verifies the checksum of a stored summary.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn check(bytes: &[u8]) -> Result<()> {
        let checked =
            bytes.split_last_chunk().filter(|(content, sum)| xxh3_64(content).to_le_bytes() == **sum);
        checked.map(drop).ok_or_else(damaged)
    }

    /// Opens an object that has passed [`LabelSummary::check`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(bytes: &'b [u8]) -> Result<Self> {
        let content = bytes.split_last_chunk::<8>().and_then(|(content, _)| content.strip_prefix(MAGIC));
        let mut names = content.ok_or_else(damaged)?;
        Ok(Self { unknown: varint::take_bytes(&mut names).ok_or_else(damaged)?, names })
    }

    fn names(self) -> impl Iterator<Item = StoredName<'b>> {
        let mut bytes = self.names;
        std::iter::from_fn(move || {
            let mut take = || varint::take_bytes(&mut bytes);
            Some(StoredName { name: str::from_utf8(take()?).ok()?, blocks: take()?, values: take()? })
        })
    }

    /// Blocks whose labels are not listed.
    pub fn unknown(self) -> BlockSet {
        BlockSet(ranges(self.unknown).collect())
    }

    /// Calls `visit` with each value of the label `name` in the `wanted` blocks, or with each label name if `name` is `None`. Returns the
    /// blocks for which the summary is incomplete.
    pub fn find(self, name: Option<&str>, wanted: &BlockSet, mut visit: impl FnMut(&str)) -> BlockSet {
        let is_wanted = |blocks: &[u8]| ranges(blocks).any(|numbers| wanted.overlaps(numbers));
        let mut others = self.unknown();
        for stored in self.names() {
            match name {
                None if is_wanted(stored.blocks) => visit(stored.name),
                Some(name) if name == stored.name && stored.values.is_empty() => {
                    others.0.extend(ranges(stored.blocks));
                }
                Some(name) if name == stored.name => {
                    values(stored.values)
                        .filter(|(_, blocks)| is_wanted(blocks))
                        .for_each(|(value, _)| visit(value));
                }
                _ => {}
            }
        }
        others.sorted()
    }
}

fn damaged() -> Error {
    Error::corrupt("key index: the summary of labels is damaged")
}

/// Writes a summary.
#[derive(Debug, Default)]
pub struct SummaryWriter {
    unknown: BlockSet,
    names: BTreeMap<Box<str>, Name>,
    /// Estimated size of everything.
    bytes: usize,
}

#[derive(Debug, Default)]
struct Name {
    blocks: BlockSet,
    values: BTreeMap<Box<str>, BlockSet>,
    has_too_many: bool,
    /// Estimated size of the values.
    bytes: usize,
}

impl Name {
    /// Drops the values of this name, and returns the estimated number of bytes freed.
    fn drop_values(&mut self) -> usize {
        (self.has_too_many, self.values) = (true, BTreeMap::new());
        std::mem::take(&mut self.bytes)
    }
}

/// Returns the entry for `key` in `map`. If the entry has to be inserted, its size is added to `bytes`.
fn entry<'m, T: Default>(map: &'m mut BTreeMap<Box<str>, T>, key: &str, bytes: &mut usize) -> &'m mut T {
    map.entry(key.into()).or_insert_with(|| {
        *bytes += key.len() + 2;
        T::default()
    })
}

impl SummaryWriter {
    /// Notes that the block `number` has the label `name` with `values`.
    pub fn add_label<'v>(&mut self, number: u32, name: &str, values: impl Iterator<Item = &'v str>) {
        let numbers = || std::iter::once(number..number + 1);
        self.add(name, numbers(), Some(values.map(|value| (value, numbers()))));
    }

    /// Notes that the labels of the block `number` are not listed.
    pub fn add_unknown(&mut self, number: u32) {
        self.unknown.push(number..number + 1);
    }

    /// Adds the contents of another summary. `numbers` maps each of its block numbers to the new number, or
    /// to `None` if the block is left out.
    pub fn add_summary(&mut self, summary: LabelSummary<'_>, numbers: &[Option<u32>]) {
        // Ranges of old numbers that map to consecutive new numbers, each with its first new number.
        let mut pieces: Vec<(Range<u32>, u32)> = Vec::new();
        for (old, new) in (0..).zip(numbers).filter_map(|(old, new)| Some((old, (*new)?))) {
            match pieces.last_mut() {
                Some((olds, first)) if olds.end == old && *first + olds.len() as u32 == new => olds.end += 1,
                _ => pieces.push((old..old + 1, new)),
            }
        }
        let pieces = &pieces;
        // Translates an encoded set: each range is intersected with the pieces that it overlaps, and shifted.
        let renumber = |blocks| {
            ranges(blocks).flat_map(move |range| {
                let from = pieces.iter().skip(pieces.partition_point(|(olds, _)| olds.end <= range.start));
                from.take_while(move |(olds, _)| olds.start < range.end).map(move |(olds, first)| {
                    let new = |old: u32| old.clamp(olds.start, olds.end) - olds.start + first;
                    new(range.start)..new(range.end)
                })
            })
        };
        renumber(summary.unknown).for_each(|numbers| _ = self.unknown.push(numbers));
        for StoredName { name, blocks, values: stored } in summary.names() {
            let listed = values(stored).map(|(value, blocks)| (value, renumber(blocks)));
            self.add(name, renumber(blocks), (!stored.is_empty()).then_some(listed));
        }
    }

    /// Adds a name with its `blocks`. `values` is `None` if there are too many.
    fn add<'v, R: Iterator<Item = Range<u32>>>(
        &mut self,
        name: &str,
        blocks: R,
        values: Option<impl Iterator<Item = (&'v str, R)>>,
    ) {
        let mut blocks = blocks.peekable();
        if blocks.peek().is_none() {
            return;
        }
        // All values were dropped already, and the names alone exceed the limit.
        if self.bytes > BYTES_MAX {
            return blocks.for_each(|numbers| _ = self.unknown.push(numbers));
        }
        let name = entry(&mut self.names, name, &mut self.bytes);
        blocks.for_each(|numbers| self.bytes += RANGE_BYTES * usize::from(name.blocks.push(numbers)));
        self.bytes -= name.bytes;
        let is_listed = values.is_some() && !name.has_too_many;
        for (value, blocks) in values.into_iter().flatten().take_while(|_| is_listed) {
            for numbers in blocks {
                let is_new = entry(&mut name.values, value, &mut name.bytes).push(numbers);
                name.bytes += RANGE_BYTES * usize::from(is_new);
            }
            if name.bytes > NAME_BYTES_MAX {
                break;
            }
        }
        if !is_listed || name.bytes > NAME_BYTES_MAX {
            name.drop_values();
        }
        self.bytes += name.bytes;
        while self.bytes > BYTES_MAX
            && let Some(largest) =
                self.names.values_mut().filter(|name| name.bytes > 0).max_by_key(|name| name.bytes)
        {
            self.bytes -= largest.drop_values();
        }
    }

    /// Stored form.
    pub fn finish(self) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        self.unknown.encode(&mut out);
        for (text, name) in self.names {
            varint::put_bytes(&mut out, text.as_bytes());
            name.blocks.encode(&mut out);
            let mut values = Vec::new();
            for (value, blocks) in name.values {
                varint::put_bytes(&mut values, value.as_bytes());
                blocks.encode(&mut values);
            }
            varint::put_bytes(&mut out, &values);
        }
        out.extend_from_slice(&xxh3_64(&out).to_le_bytes());
        out
    }
}

#[cfg(test)]
mod tests;
