//! Reads the label index of a block: its label names and values, the labels of a stream, and the streams that
//! satisfy matchers.
//!
//! All label pairs are numbered in sorted order, so the values of one name have consecutive numbers. A stream
//! is stored as the ascending numbers of its pairs, each as the difference from the previous one. The
//! postings of a pair list the ordinals of its streams, as runs.

use crate::{DECODED_BYTES_MAX, HEAD_BYTES, MAGIC};
use base::{Error, Result};
use hashbrown::HashMap;
use model::{Labels, MatchOp, Matcher, varint};
use roaring::RoaringBitmap;
use std::ops::Range;

/// A decoded index. Lookups read the tables in place, so opening an index allocates once, whatever the number
/// of streams.
#[derive(Debug)]
pub struct Index {
    raw: Vec<u8>,
    name_count: usize,
    value_count: usize,
    stream_count: usize,
    /// Label names, and the range of values that belongs to each name.
    names: Table,
    name_values: Table,
    values: Table,
    streams: Table,
    postings: Table,
}

/// The position of a table in `raw`. `ends` is the offset of its list of `u32` end offsets, and `heap` the
/// offset of the bytes that they divide into entries. `name_values` has no bytes: its ends are value numbers.
#[derive(Clone, Copy, Debug, Default)]
struct Table {
    ends: usize,
    heap: usize,
}

fn corrupt(what: &str) -> Error {
    Error::corrupt(format!("index: {what}"))
}

fn u32_at(raw: &[u8], at: usize) -> Option<u32> {
    raw.get(at..)?.first_chunk::<4>().map(|bytes| u32::from_le_bytes(*bytes))
}

impl Index {
    /// Decompresses and checks an index that [`crate::encode`] has written.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let rest = bytes.strip_prefix(MAGIC).ok_or_else(|| corrupt("wrong magic or version"))?;
        let raw_len = u32_at(rest, 0).ok_or_else(|| corrupt("truncated header"))? as usize;
        if raw_len > DECODED_BYTES_MAX {
            return Err(corrupt(&format!("{raw_len} bytes are more than the limit of {DECODED_BYTES_MAX}")));
        }
        let frame = &rest[4..];
        let raw = zstd::bulk::decompress(frame, raw_len)
            .map_err(|e| corrupt("invalid zstd frame").with_source(e))?;
        if raw.len() != raw_len {
            return Err(corrupt(&format!("{} bytes instead of {raw_len}", raw.len())));
        }
        Self::from_raw(raw)
    }

    /// Checks decompressed tables. Public for the fuzz target, which skips the compression.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn from_raw(raw: Vec<u8>) -> Result<Self> {
        let mut head = [0usize; HEAD_BYTES / 4];
        for (at, number) in head.iter_mut().enumerate() {
            *number = u32_at(&raw, 4 * at).ok_or_else(|| corrupt("truncated header"))? as usize;
        }
        let [name_count, value_count, stream_count, names_len, values_len, streams_len, postings_len] = head;
        let mut at = HEAD_BYTES;
        let mut place = |len: usize| {
            let start = at;
            at = start.saturating_add(len);
            start
        };
        let [name_ends, name_value_ends] = [name_count, name_count].map(|count| place(4 * count));
        let [value_ends, stream_ends, posting_ends] =
            [value_count, stream_count, value_count].map(|count| place(4 * count));
        let heaps = [names_len, values_len, streams_len, postings_len].map(place);
        let index = Self {
            name_count,
            value_count,
            stream_count,
            names: Table { ends: name_ends, heap: heaps[0] },
            name_values: Table { ends: name_value_ends, heap: 0 },
            values: Table { ends: value_ends, heap: heaps[1] },
            streams: Table { ends: stream_ends, heap: heaps[2] },
            postings: Table { ends: posting_ends, heap: heaps[3] },
            raw,
        };
        if at != index.raw.len() {
            return Err(corrupt("the lengths of its tables do not match its size"));
        }
        index.check(&[
            (index.names, name_count, names_len),
            (index.name_values, name_count, value_count),
            (index.values, value_count, values_len),
            (index.streams, stream_count, streams_len),
            (index.postings, value_count, postings_len),
        ])?;
        Ok(index)
    }

    /// Validates the tables, each given with its number of entries and its expected last end, and the order
    /// of names and values.
    fn check(&self, tables: &[(Table, usize, usize)]) -> Result<()> {
        for (table, count, len) in tables {
            let ends: Option<Vec<u32>> =
                (0..*count).map(|at| u32_at(&self.raw, table.ends + 4 * at)).collect();
            let ends = ends.ok_or_else(|| corrupt("truncated table"))?;
            if !ends.is_sorted() || ends.last().map_or(0, |end| *end as usize) != *len {
                return Err(corrupt("the ends of a table are not ascending"));
            }
        }
        if !is_ascending((0..self.name_count).map(|at| self.name(at))) {
            return Err(corrupt("label names are not ascending"));
        }
        for name in 0..self.name_count {
            if !is_ascending(self.values_of(name).map(|at| self.value(at))) {
                return Err(corrupt("label values are not ascending"));
            }
        }
        Ok(())
    }

    fn entry_range(&self, table: Table, at: usize) -> Range<usize> {
        let end = |at: usize| u32_at(&self.raw, table.ends + 4 * at).map_or(0, |end| end as usize);
        let start = at.checked_sub(1).map_or(0, end);
        table.heap + start..table.heap + end(at)
    }

    fn bytes(&self, table: Table, at: usize) -> &[u8] {
        self.raw.get(self.entry_range(table, at)).unwrap_or(&[])
    }

    fn name(&self, at: usize) -> Option<&str> {
        std::str::from_utf8(self.bytes(self.names, at)).ok()
    }

    fn value(&self, at: usize) -> Option<&str> {
        std::str::from_utf8(self.bytes(self.values, at)).ok()
    }

    fn values_of(&self, name: usize) -> Range<usize> {
        self.entry_range(self.name_values, name)
    }

    /// Number of streams.
    pub fn stream_count(&self) -> u32 {
        self.stream_count as u32
    }

    /// Bytes of memory. Caches use this as the weight of an index.
    pub fn held_bytes(&self) -> u64 {
        self.raw.len() as u64
    }

    /// All label names, ascending.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        (0..self.name_count).filter_map(|at| self.name(at))
    }

    /// Number of label names.
    pub fn name_count(&self) -> usize {
        self.name_count
    }

    /// Number of values of the label `name`.
    pub fn value_count(&self, name: &str) -> usize {
        self.find_name(name).map_or(0, |at| self.values_of(at).len())
    }

    /// All values of the label `name`, ascending.
    pub fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        let values = self.find_name(name).map_or(0..0, |at| self.values_of(at));
        values.filter_map(|at| self.value(at))
    }

    /// Labels of the stream `ordinal`, or `None` if there is no such stream.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn labels(&self, ordinal: u32) -> Result<Option<Labels>> {
        if ordinal as usize >= self.stream_count {
            return Ok(None);
        }
        let mut rest = self.bytes(self.streams, ordinal as usize);
        let mut canonical = Vec::new();
        let mut value = 0u64;
        let mut first = true;
        let mut last_name = None;
        while !rest.is_empty() {
            let step = varint::take(&mut rest).ok_or_else(|| corrupt("truncated labels of a stream"))?;
            value = value
                .checked_add(step)
                .filter(|_| first || step > 0)
                .ok_or_else(|| corrupt("labels of a stream are not ascending"))?;
            first = false;
            let at = usize::try_from(value).ok().filter(|at| *at < self.value_count);
            let at = at.ok_or_else(|| corrupt("a stream has a label that is not in the dictionary"))?;
            let name = self.name_of_value(at);
            if last_name.replace(name) == Some(name) {
                return Err(corrupt("a stream has a label twice"));
            }
            varint::put_bytes(&mut canonical, self.bytes(self.names, name));
            varint::put_bytes(&mut canonical, self.bytes(self.values, at));
        }
        Ok(Some(model::LabelsRef::from_canonical(&canonical).to_owned()))
    }

    /// Groups streams by their values of the labels `names`. Returns for each of `ordinals` the first ordinal
    /// of its group.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn group_by_labels(&self, ordinals: impl Iterator<Item = u32>, names: &[String]) -> Result<Vec<u32>> {
        let value_ranges: Vec<Range<usize>> =
            names.iter().filter_map(|name| self.find_name(name)).map(|name| self.values_of(name)).collect();
        if value_ranges.is_empty() {
            let mut ordinals = ordinals.peekable();
            let first = ordinals.peek().copied().unwrap_or(0);
            return Ok(ordinals.map(|_| first).collect());
        }
        let mut groups: HashMap<Vec<u64>, u32, foldhash::fast::RandomState> = HashMap::default();
        let mut values = Vec::new();
        let mut previous_values = Vec::new();
        let mut last = None;
        let mut first_ordinals = Vec::with_capacity(ordinals.size_hint().0);
        for ordinal in ordinals {
            values.clear();
            let mut rest = self.bytes(self.streams, ordinal as usize);
            let mut value = 0u64;
            while !rest.is_empty() {
                let step = varint::take(&mut rest).ok_or_else(|| corrupt("truncated labels of a stream"))?;
                value =
                    value.checked_add(step).ok_or_else(|| corrupt("labels of a stream are not ascending"))?;
                if value_ranges.iter().any(|values| values.contains(&(value as usize))) {
                    values.push(value);
                }
            }
            // Neighbours often belong to the same group, which saves the lookup.
            let first = match last.filter(|_| previous_values == values) {
                Some(first) => first,
                None => *groups.entry_ref(values.as_slice()).or_insert(ordinal),
            };
            first_ordinals.push(first);
            last = Some(first);
            std::mem::swap(&mut values, &mut previous_values);
        }
        Ok(first_ordinals)
    }

    /// Label names that any of the streams `ordinals` has, ascending.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn names_in(&self, ordinals: &[u32]) -> Result<impl Iterator<Item = &str>> {
        let used = self.values_used_by(ordinals)?;
        let is_used =
            move |name: &usize| used.get(self.values_of(*name)).is_some_and(|used| used.contains(&true));
        Ok((0..self.name_count).filter(is_used).filter_map(|name| self.name(name)))
    }

    /// Values that any of the streams `ordinals` has for the label `name`, ascending.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn values_in(&self, ordinals: &[u32], name: &str) -> Result<impl Iterator<Item = &str>> {
        let used = self.values_used_by(ordinals)?;
        let values = self.find_name(name).map_or(0..0, |at| self.values_of(at));
        let is_used = move |value: &usize| used.get(*value).is_some_and(|is_used| *is_used);
        Ok(values.filter(is_used).filter_map(|value| self.value(value)))
    }

    /// Returns one flag per dictionary value, which says whether any of the streams `ordinals` has that value.
    fn values_used_by(&self, ordinals: &[u32]) -> Result<Vec<bool>> {
        let mut used = vec![false; self.value_count];
        for ordinal in ordinals {
            let mut rest = self.bytes(self.streams, *ordinal as usize);
            let mut value = 0u64;
            while !rest.is_empty() {
                let step = varint::take(&mut rest).ok_or_else(|| corrupt("truncated labels of a stream"))?;
                value = value.saturating_add(step);
                let is_used = usize::try_from(value).ok().and_then(|value| used.get_mut(value));
                *is_used.ok_or_else(|| corrupt("a stream has a label that is not in the dictionary"))? = true;
            }
        }
        Ok(used)
    }

    /// Ordinals of the streams that match all `matchers`, ascending.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn matching_streams(&self, matchers: &[Matcher]) -> Result<Vec<u32>> {
        // Return early if a required label is absent. Access policies also select the alternative spelling of
        // a label, which most blocks lack.
        if matchers.iter().any(|matcher| self.find_name(&matcher.name).is_none() && !matcher.matches_empty())
        {
            return Ok(Vec::new());
        }
        let mut found = RoaringBitmap::new();
        found.insert_range(0..self.stream_count());
        // A matcher that rejects an empty value selects streams that have the label. The other matchers also
        // accept streams without the label, so they can only remove streams with a wrong value.
        for matcher in matchers.iter().filter(|matcher| !matcher.matches_empty()) {
            found &= self.streams_with_value(matcher, true)?;
        }
        for matcher in matchers.iter().filter(|matcher| matcher.matches_empty()) {
            if !found.is_empty() {
                found -= self.streams_with_value(matcher, false)?;
            }
        }
        Ok(found.iter().collect())
    }

    /// Streams that have the label of `matcher` with a value for which the matcher returns `expected`.
    fn streams_with_value(&self, matcher: &Matcher, expected: bool) -> Result<RoaringBitmap> {
        let mut out = RoaringBitmap::new();
        let Some(name) = self.find_name(&matcher.name) else { return Ok(out) };
        let values = self.values_of(name);
        let exact = matches!((matcher.op, expected), (MatchOp::Equal, true) | (MatchOp::NotEqual, false));
        if exact {
            if let Some(at) =
                binary_search(values, |at| self.bytes(self.values, at).cmp(matcher.value.as_bytes()))
            {
                self.add_posting(at, &mut out)?;
            }
            return Ok(out);
        }
        for at in values {
            if self.value(at).is_some_and(|value| matcher.matches(value) == expected) {
                self.add_posting(at, &mut out)?;
            }
        }
        Ok(out)
    }

    /// Adds the streams that have the label pair `value` to `out`. Each run is stored as the gap before it
    /// and its length minus 1.
    fn add_posting(&self, value: usize, out: &mut RoaringBitmap) -> Result<()> {
        let mut rest = self.bytes(self.postings, value);
        let mut end = 0u64;
        while !rest.is_empty() {
            let gap = varint::take(&mut rest).ok_or_else(|| corrupt("truncated postings"))?;
            let length = varint::take(&mut rest).ok_or_else(|| corrupt("truncated postings"))?;
            let start = end.checked_add(gap).ok_or_else(|| corrupt("postings out of range"))?;
            end = start.checked_add(length).and_then(|last| last.checked_add(1)).unwrap_or(u64::MAX);
            if end > self.stream_count as u64 {
                return Err(corrupt("postings name a stream that does not exist"));
            }
            out.insert_range(start as u32..end as u32);
        }
        Ok(())
    }

    fn find_name(&self, name: &str) -> Option<usize> {
        binary_search(0..self.name_count, |at| self.bytes(self.names, at).cmp(name.as_bytes()))
    }

    /// Number of the label name that a value belongs to: the first name whose range of values ends after it.
    fn name_of_value(&self, value: usize) -> usize {
        let mut low = 0;
        let mut high = self.name_count;
        while low < high {
            let middle = low + (high - low) / 2;
            if self.values_of(middle).end <= value { low = middle + 1 } else { high = middle }
        }
        low
    }
}

/// Whether all names are valid UTF-8 and strictly ascending.
fn is_ascending<'a>(mut names: impl Iterator<Item = Option<&'a str>>) -> bool {
    let mut last = None;
    names.all(|name| name.is_some() && std::mem::replace(&mut last, name) < name)
}

/// Position in `range` for which `order` returns `Equal`.
fn binary_search(range: Range<usize>, order: impl Fn(usize) -> std::cmp::Ordering) -> Option<usize> {
    let mut low = range.start;
    let mut high = range.end;
    while low < high {
        let middle = low + (high - low) / 2;
        match order(middle) {
            std::cmp::Ordering::Less => low = middle + 1,
            std::cmp::Ordering::Greater => high = middle,
            std::cmp::Ordering::Equal => return Some(middle),
        }
    }
    None
}
