//! Encodes structured metadata. A *set* is all the name-value pairs of one row. Rows often share a set, so
//! each distinct set is stored once, and each row stores its number. Sets are split into one column per name,
//! so that a condition on one name reads one column. Beyond `COLUMNS_MAX` names, the least frequent ones
//! share the REST section.

use super::dictionary_column::ValueColumn;
use super::{COLUMNS_MAX, NAMES_TAG, REST_TAG, SETS_TAG, column_tag, dictionary_tag};
use crate::section::SectionWriter;
use base::Result;
use hashbrown::HashMap;
use model::{LabelsRef, varint};

/// Metadata of a page's rows. Distinct sets are numbered from 1 in the order in which they first occur; 0 is the empty set.
#[derive(Debug, Default)]
pub struct MetadataEncoder<'a> {
    numbers: HashMap<&'a [u8], u32, foldhash::fast::RandomState>,
    /// Distinct sets without the empty one.
    sets: Vec<LabelsRef<'a>>,
    /// Names and values of all sets.
    pairs: Vec<(&'a [u8], &'a [u8])>,
    /// End of each set in `pairs`.
    pair_ends: Vec<u32>,
    /// Bytes of names and values of each set.
    pair_bytes: Vec<u64>,
    /// Set number of each row.
    row_numbers: Vec<u32>,
    /// A cache of recent set numbers, indexed by a hash of the set's last bytes. It avoids most lookups in `numbers`, because most rows
    /// have one of a few sets.
    recent: [u32; RECENT_SETS],
}

/// Size of [`MetadataEncoder::recent`].
const RECENT_SETS: usize = 32;

impl<'a> MetadataEncoder<'a> {
    /// Adds the metadata of the next row. Returns the number of its set.
    pub fn add(&mut self, set: LabelsRef<'a>) -> u32 {
        let next = self.sets.len() as u32 + 1;
        let slot = (set.tail_hash() >> (u64::BITS - RECENT_SETS.ilog2())) as usize;
        let recent = self.recent[slot];
        let number = if set.is_empty() {
            0
        } else if self.get(recent).is_some_and(|recent| recent == set) {
            recent
        } else {
            *self.numbers.entry(set.bytes()).or_insert(next)
        };
        self.recent[slot] = number;
        self.row_numbers.push(number);
        if number == next {
            self.sets.push(set);
            let mut bytes = 0;
            self.pairs.extend(set.pairs().inspect(|(name, value)| bytes += name.len() + value.len()));
            self.pair_ends.push(self.pairs.len() as u32);
            self.pair_bytes.push(bytes as u64);
        }
        number
    }

    /// Adds a row with set `number`, which an earlier row has.
    pub fn add_repeated(&mut self, number: u32) {
        self.row_numbers.push(number);
    }

    /// Set `number`; `None` for the empty set.
    pub fn get(&self, number: u32) -> Option<LabelsRef<'a>> {
        self.sets.get((number as usize).checked_sub(1)?).copied()
    }

    /// Bytes of names and values of set `number`.
    pub fn pair_bytes(&self, number: u32) -> u64 {
        let at = (number as usize).checked_sub(1);
        at.and_then(|at| self.pair_bytes.get(at)).copied().unwrap_or(0)
    }

    /// Set number of each row.
    pub fn row_numbers(&self) -> &[u32] {
        &self.row_numbers
    }

    /// Returns the code of each row: 0 for a set that occurs for the first time, otherwise 1 + its number.
    /// The sets 1, 2, 1, 0 become 0, 0, 2, 1. If all sets are different, all codes are 0 and take no bytes.
    fn codes(&self) -> Vec<u32> {
        let mut next = 1;
        let code = |number: &u32| {
            let is_new = *number == next;
            next += u32::from(is_new);
            if is_new { 0 } else { number + 1 }
        };
        self.row_numbers.iter().map(code).collect()
    }

    /// Names and values of each distinct set except the empty one.
    pub fn sets(&self) -> impl Iterator<Item = &[(&'a [u8], &'a [u8])]> {
        let mut start = 0;
        self.pair_ends.iter().map(move |end| {
            let pairs = self.pairs.get(start..*end as usize).unwrap_or(&[]);
            start = *end as usize;
            pairs
        })
    }

    /// Names and values of all distinct sets.
    pub fn pairs(&self) -> &[(&'a [u8], &'a [u8])] {
        &self.pairs
    }

    /// Writes the sections. Writes none if no row has metadata.
    ///
    /// # Errors
    /// See [`SectionWriter::add`].
    pub fn write(&self, out: &mut SectionWriter) -> Result<()> {
        if self.sets.is_empty() {
            return Ok(());
        }
        let names = self.column_names();
        let mut columns: Vec<ColumnWriter> = names.iter().map(|_| ColumnWriter::default()).collect();
        let mut rest = ColumnWriter::default();
        for set in self.sets() {
            split_set(set, &names, &mut columns, &mut rest);
        }
        self.write_sets_and_names(&names, out)?;
        if !rest.values.is_empty() {
            out.add_bytes(REST_TAG, &rest.into_raw())?;
        }
        for (at, column) in columns.into_iter().enumerate() {
            out.add_bytes(column_tag(at), &column.into_raw())?;
        }
        Ok(())
    }

    fn write_sets_and_names(&self, names: &[&[u8]], out: &mut SectionWriter) -> Result<()> {
        out.add_planes(SETS_TAG, &self.codes())?;
        let mut name_list = Vec::new();
        for name in names {
            varint::put_bytes(&mut name_list, name);
        }
        out.add_bytes(NAMES_TAG, &name_list)
    }

    /// Groups the values by name. Returns the names that get a column, and the remaining names, each list in ascending order.
    pub fn value_columns(&self) -> (Vec<ValueColumn<'a>>, Vec<ValueColumn<'a>>) {
        let mut columns: Vec<ValueColumn<'a>> = Vec::new();
        let mut positions: HashMap<&[u8], usize, foldhash::fast::RandomState> = HashMap::default();
        // Predicts each name's column, which saves most hash lookups. `followers[0]` is the first column of
        // the previous set, and `followers[n + 1]` the column that last followed column `n`.
        let mut followers = vec![0];
        for (set, pairs) in (0..).zip(self.sets()) {
            let mut before = 0;
            for (name, value) in pairs.iter().copied() {
                let mut at = followers[before];
                if columns.get(at).is_none_or(|column| column.name != name) {
                    at = *positions.entry(name).or_insert(columns.len());
                    followers[before] = at;
                }
                if at == columns.len() {
                    columns.push(ValueColumn::new(name));
                    followers.push(0);
                }
                columns[at].add(set, value);
                before = at + 1;
            }
        }
        columns.sort_unstable_by_key(|column| (std::cmp::Reverse(column.set_count()), column.name));
        let mut others = columns.split_off(columns.len().min(COLUMNS_MAX));
        columns.sort_unstable_by_key(|column| column.name);
        others.sort_unstable_by_key(|column| column.name);
        (columns, others)
    }

    /// Like [`MetadataEncoder::write`], but uses dictionaries where they help. `columns` is the first list from
    /// [`MetadataEncoder::value_columns`], and `has_rest` says whether the second list is non-empty. The sections that every metadata
    /// request needs are written last.
    ///
    /// # Errors
    /// See [`SectionWriter::add`].
    pub fn write_dictionaries(
        &self,
        columns: &[ValueColumn<'_>],
        has_rest: bool,
        out: &mut SectionWriter,
    ) -> Result<()> {
        if self.sets.is_empty() {
            return Ok(());
        }
        for (at, column) in columns.iter().enumerate() {
            if column.is_worth_a_dictionary() {
                column.write_dictionary(dictionary_tag(at), self.sets.len(), out)?;
                continue;
            }
            let mut plain = ColumnWriter::default();
            column.of_sets(self.sets.len()).for_each(|value| plain.add(value));
            out.add_bytes(column_tag(at), &plain.into_raw())?;
        }
        let names: Vec<&[u8]> = columns.iter().map(|column| column.name).collect();
        if has_rest {
            let mut rest = ColumnWriter::default();
            let mut others = Vec::new();
            for set in self.sets() {
                others.clear();
                let pairs = set.iter().filter(|(name, _)| names.binary_search(name).is_err());
                pairs.for_each(|(name, value)| put_pair(&mut others, name, value));
                rest.add((!others.is_empty()).then_some(&others));
            }
            out.add_bytes(REST_TAG, &rest.into_raw())?;
        }
        self.write_sets_and_names(&names, out)
    }

    /// Returns the names that get a column, in ascending order. These are the names that occur in the most sets.
    fn column_names(&self) -> Vec<&'a [u8]> {
        let mut counts: HashMap<&[u8], u32, foldhash::fast::RandomState> = HashMap::default();
        for (name, _) in &self.pairs {
            *counts.entry(name).or_default() += 1;
        }
        let mut names: Vec<(&[u8], u32)> = counts.into_iter().collect();
        names.sort_unstable_by_key(|(name, count)| (std::cmp::Reverse(*count), *name));
        names.truncate(COLUMNS_MAX);
        let mut names: Vec<&[u8]> = names.into_iter().map(|(name, _)| name).collect();
        names.sort_unstable();
        names
    }
}

/// Adds the pairs of a set to the columns of their names, and pairs with other names to `rest`.
fn split_set(set: &[(&[u8], &[u8])], names: &[&[u8]], columns: &mut [ColumnWriter], rest: &mut ColumnWriter) {
    let mut pairs = set.iter().copied().peekable();
    let mut others = Vec::new();
    for (name, column) in names.iter().zip(columns) {
        while let Some((name, value)) = pairs.next_if(|pair| pair.0 < *name) {
            put_pair(&mut others, name, value);
        }
        column.add(pairs.next_if(|pair| pair.0 == *name).map(|pair| pair.1));
    }
    for (name, value) in pairs {
        put_pair(&mut others, name, value);
    }
    rest.add((!others.is_empty()).then_some(&others));
}

/// Appends a pair in canonical form.
pub fn put_pair(out: &mut Vec<u8>, name: &[u8], value: &[u8]) {
    varint::put_bytes(out, name);
    varint::put_bytes(out, value);
}

/// Writes a column that has an optional value for each set.
#[derive(Debug, Default)]
struct ColumnWriter {
    /// For each set 0 if it has no value, otherwise 1 + the length of the value.
    lengths: Vec<u8>,
    values: Vec<u8>,
}

impl ColumnWriter {
    fn add(&mut self, value: Option<&[u8]>) {
        varint::put(&mut self.lengths, value.map_or(0, |value| 1 + value.len() as u64));
        self.values.extend_from_slice(value.unwrap_or(&[]));
    }

    fn into_raw(mut self) -> Vec<u8> {
        self.lengths.append(&mut self.values);
        self.lengths
    }
}
