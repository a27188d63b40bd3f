//! Encodes the label index of a block from the labels of its streams.
//!
//! The distinct label pairs are sorted and numbered. Four tables follow from that: the label names, the value
//! of each pair, the pair numbers of each stream (`write_deltas`), and the streams of each pair, called its
//! postings (`write_runs`). The tables are compressed together with zstd.

use crate::{DECODED_BYTES_MAX, MAGIC};
use base::{Error, Result};
use hashbrown::HashMap;
use model::{LabelsRef, varint};

/// On dictionaries of this size, higher levels save only a few percent.
const ZSTD_LEVEL: i32 = 1;

/// Byte strings stored one after the other, and the end of each.
#[derive(Default)]
struct ByteTable {
    bytes: Vec<u8>,
    ends: Vec<u32>,
}

impl ByteTable {
    fn push(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        write(&mut self.bytes);
        self.ends.push(self.bytes.len() as u32);
    }
}

/// A label pair and the ordinals of the streams that have it, ascending.
type Posting<'a> = ((&'a str, &'a str), Vec<u32>);

/// Encodes the index of `streams`. The position of a stream is its ordinal.
///
/// # Errors
/// [`base::ErrorKind::Limit`] when the index would be too large to be decoded again.
pub fn encode<'a>(streams: impl IntoIterator<Item = LabelsRef<'a>>) -> Result<Vec<u8>> {
    let mut pair_numbers: HashMap<(&str, &str), u32, foldhash::fast::RandomState> = HashMap::default();
    let mut postings: Vec<Posting<'_>> = Vec::new();
    let mut stream_pairs: Vec<Vec<u32>> = Vec::new();
    for labels in streams {
        let ordinal = stream_pairs.len() as u32;
        let pairs = labels.iter().map(|pair| {
            let at = *pair_numbers.entry(pair).or_insert(postings.len() as u32);
            match postings.get_mut(at as usize) {
                Some((_, ordinals)) => ordinals.push(ordinal),
                None => postings.push((pair, vec![ordinal])),
            }
            at
        });
        stream_pairs.push(pairs.collect());
    }
    // Pairs were numbered as they first appeared. `sorted_numbers` maps those numbers to positions in sorted
    // order.
    let mut order: Vec<u32> = (0..postings.len() as u32).collect();
    order.sort_unstable_by_key(|at| postings[*at as usize].0);
    let mut sorted_numbers = vec![0u32; order.len()];
    for (sorted_number, at) in (0..).zip(&order) {
        sorted_numbers[*at as usize] = sorted_number;
    }
    let sorted = order.iter().map(|at| &postings[*at as usize]);
    let mut stream_table = ByteTable::default();
    for pairs in &stream_pairs {
        stream_table.push(|out| write_deltas(pairs.iter().map(|at| sorted_numbers[*at as usize]), out));
    }
    compress(&encode_tables(sorted, &stream_table)?)
}

/// Writes strictly ascending numbers: the first one, then the differences.
fn write_deltas(numbers: impl Iterator<Item = u32>, out: &mut Vec<u8>) {
    let mut last = 0;
    for number in numbers {
        varint::put(out, u64::from(number - last));
        last = number;
    }
}

/// Writes ascending ordinals as runs of consecutive numbers: the gap before each run, then its length - 1.
/// For example, `2, 3, 4, 9` becomes `2, 2, 4, 0`. Similar streams are neighbours in a block, so most
/// postings are a few runs.
fn write_runs(ordinals: &[u32], out: &mut Vec<u8>) {
    let mut end = 0;
    for run in ordinals.chunk_by(|a, b| a + 1 == *b) {
        if let [first, ..] = run {
            varint::put(out, u64::from(first - end));
            varint::put(out, run.len() as u64 - 1);
            end = first + run.len() as u32;
        }
    }
}

/// Lays out the uncompressed index: a header of counts and table sizes, the end offsets of all entries, and
/// then the bytes of the tables.
fn encode_tables<'a>(sorted: impl Iterator<Item = &'a Posting<'a>>, streams: &ByteTable) -> Result<Vec<u8>> {
    let mut names = ByteTable::default();
    let mut values = ByteTable::default();
    let mut postings = ByteTable::default();
    let mut name_value_ends: Vec<u32> = Vec::new();
    let mut last = None;
    for ((name, value), ordinals) in sorted {
        if last != Some(name) {
            name_value_ends.push(0);
            names.push(|out| out.extend_from_slice(name.as_bytes()));
            last = Some(name);
        }
        values.push(|out| out.extend_from_slice(value.as_bytes()));
        postings.push(|out| write_runs(ordinals, out));
        if let Some(end) = name_value_ends.last_mut() {
            *end = values.ends.len() as u32;
        }
    }
    let tables = [&names, &values, streams, &postings];
    let total: usize = tables.iter().map(|table| table.bytes.len() + 4 * table.ends.len()).sum();
    if total > DECODED_BYTES_MAX / 2 {
        return Err(Error::limit(format!(
            "the label index of a block would take {total} bytes, the limit is {}",
            DECODED_BYTES_MAX / 2
        )));
    }
    let mut out = Vec::with_capacity(total + 4 * name_value_ends.len() + crate::HEAD_BYTES);
    let counts = [names.ends.len(), values.ends.len(), streams.ends.len()];
    for number in counts.into_iter().chain(tables.map(|table| table.bytes.len())) {
        out.extend_from_slice(&(number as u32).to_le_bytes());
    }
    for table in [&names.ends, &name_value_ends, &values.ends, &streams.ends, &postings.ends] {
        out.extend(table.iter().flat_map(|end| end.to_le_bytes()));
    }
    for table in tables {
        out.extend_from_slice(&table.bytes);
    }
    Ok(out)
}

fn compress(raw: &[u8]) -> Result<Vec<u8>> {
    let mut out = MAGIC.to_vec();
    out.extend_from_slice(&(raw.len() as u32).to_le_bytes());
    let frame = zstd::bulk::compress(raw, ZSTD_LEVEL);
    out.extend(frame.map_err(|e| Error::bug("zstd failed to compress an index").with_source(e))?);
    Ok(out)
}
