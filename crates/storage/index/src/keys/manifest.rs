//! Manifest of a key index: the list of its blocks and parts (`docs/internals/format/key-index.md`).

use super::{BLOCKS_MAX, BlockName, stored_key};
use base::{Error, Result};
use model::varint;
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Magic at the start of a manifest. The version follows.
const MAGIC: &[u8; 3] = b"TFM";
/// The version that is written.
const VERSION: u8 = 2;

/// Bits of the classes that are stored inverted. The first releases wrote these bits as 0 and had no keys of these classes, so a
/// stored 0 must mean that the class is missing.
const INVERTED_CLASSES: u8 = 0xf0;

/// Description of a key index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Manifest {
    /// Time at which the index was written.
    pub written_ns: i64,
    /// Blocks by their number.
    pub blocks: Vec<IndexedBlock>,
    /// Parts in the order of their keys.
    pub parts: Vec<PartMeta>,
}

/// Block of a key index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexedBlock {
    /// Name of the block's object. It is derived from the content, so an object with a given name always has the same keys.
    pub name: BlockName,
    /// Time of the oldest row.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
    /// A bit for each class of keys that the index lacks.
    pub missing_classes: u8,
}

/// Description of a part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartMeta {
    /// Hash of the object, which names it.
    pub hash: u128,
    /// Size of the object in bytes.
    pub size_bytes: u64,
    pub(super) directory_start: u64,
    pub(super) directory_checksum: u64,
    pub(super) first_key: u64,
    pub(super) last_key: u64,
}

impl PartMeta {
    /// Range of the directory in the object.
    pub fn directory_range(&self) -> Range<u64> {
        self.directory_start..self.size_bytes
    }
}

impl Manifest {
    /// Parts that may have `key`.
    pub fn parts_of(&self, key: u64) -> impl Iterator<Item = &PartMeta> {
        let key = stored_key(key);
        let first = self.parts.partition_point(|part| part.last_key < key);
        self.parts.iter().skip(first).take_while(move |part| part.first_key <= key)
    }

    /// Encodes the manifest, storing each distinct prefix of the block names only once.
    pub fn encode(&self) -> Vec<u8> {
        let mut numbers: HashMap<Arc<String>, u64> = HashMap::new();
        let mut out = [&MAGIC[..], &[VERSION], &self.written_ns.to_le_bytes()].concat();
        varint::put(&mut out, self.blocks.len() as u64);
        for block in &self.blocks {
            put_name(&mut out, &block.name, &mut numbers);
            out.extend([block.min_ns, block.max_ns].into_iter().flat_map(i64::to_le_bytes));
            out.push(block.missing_classes ^ INVERTED_CLASSES);
        }
        for part in &self.parts {
            out.extend_from_slice(&part.hash.to_le_bytes());
            out.extend_from_slice(&part.directory_checksum.to_le_bytes());
            for number in [part.size_bytes, part.directory_start, part.first_key, part.last_key] {
                varint::put(&mut out, number);
            }
        }
        out.extend_from_slice(&xxh3_64(&out).to_le_bytes());
        out
    }

    /// Reads the stored form.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`]; [`base::ErrorKind::Invalid`] for a manifest of a newer program.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let damaged = || Error::corrupt("key index: the manifest is damaged");
        match checked_content(bytes).ok_or_else(damaged)? {
            [b'T', b'F', b'M', version @ 3..=u8::MAX, ..] => {
                Err(Error::invalid(format!("key index: version {version} is newer than this program")))
            }
            content => Self::decode_unchecked(content).ok_or_else(damaged),
        }
    }

    pub(super) fn decode_unchecked(bytes: &[u8]) -> Option<Self> {
        let input = &mut bytes.strip_prefix(MAGIC)?;
        let [version @ (1 | 2)] = take(input)? else { return None };
        let mut known_prefixes = HashSet::new();
        let mut numbered_prefixes = Vec::new();
        let mut manifest = Self { written_ns: i64::from_le_bytes(take(input)?), ..Self::default() };
        for _ in 0..varint::take(input).filter(|count| *count <= BLOCKS_MAX as u64)? {
            manifest.blocks.push(IndexedBlock {
                name: match version {
                    1 => take_whole_name(input, &mut known_prefixes)?,
                    _ => take_name(input, &mut numbered_prefixes)?,
                },
                min_ns: i64::from_le_bytes(take(input)?),
                max_ns: i64::from_le_bytes(take(input)?),
                missing_classes: u8::from_le_bytes(take(input)?) ^ INVERTED_CLASSES,
            });
        }
        manifest.blocks.shrink_to_fit();
        while !input.is_empty() {
            let part = PartMeta {
                hash: u128::from_le_bytes(take(input)?),
                directory_checksum: u64::from_le_bytes(take(input)?),
                size_bytes: varint::take(input)?,
                directory_start: varint::take(input)?,
                first_key: varint::take(input)?,
                last_key: varint::take(input)?,
            };
            let is_in_order = manifest.parts.last().is_none_or(|last| last.last_key <= part.first_key);
            if !is_in_order || part.first_key > part.last_key || part.directory_start > part.size_bytes {
                return None;
            }
            manifest.parts.push(part);
        }
        Some(manifest)
    }
}

/// Writes a block name as [`take_name`] reads it. `numbers` has the prefixes that were written before.
fn put_name(out: &mut Vec<u8>, name: &BlockName, numbers: &mut HashMap<Arc<String>, u64>) {
    let next_number = numbers.len() as u64;
    let number = *numbers.entry(name.prefix.clone()).or_insert(next_number);
    varint::put(out, number << 1 | u64::from(name.hash.is_some()));
    if number == next_number {
        varint::put_bytes(out, name.prefix.as_bytes());
    }
    out.extend(name.hash.iter().flatten());
}

/// Reads a block name in the version 1 format. Its prefix is interned in `prefixes`.
fn take_whole_name(input: &mut &[u8], prefixes: &mut HashSet<Arc<String>>) -> Option<BlockName> {
    let BlockName { prefix, hash } = str::from_utf8(varint::take_bytes(input)?).ok()?.into();
    prefixes.insert(prefix.clone());
    Some(BlockName { prefix: prefixes.get(&prefix)?.clone(), hash })
}

/// Reads a block name in the version 2 format. It starts with a varint that holds the number of its prefix,
/// and in the lowest bit whether a hash follows. The text of a prefix is stored only at its first use, where
/// it is added to `prefixes`.
fn take_name(input: &mut &[u8], prefixes: &mut Vec<Arc<String>>) -> Option<BlockName> {
    let code = varint::take(input)?;
    let number = usize::try_from(code >> 1).ok()?;
    let has_hash = code & 1 == 1;
    if number == prefixes.len() {
        prefixes.push(Arc::new(str::from_utf8(varint::take_bytes(input)?).ok()?.to_owned()));
    }
    Some(BlockName {
        prefix: prefixes.get(number)?.clone(),
        hash: if has_hash { Some(take(input)?) } else { None },
    })
}

/// Verifies the checksum at the end of `bytes`, and returns the content before it.
pub(super) fn checked_content(bytes: &[u8]) -> Option<&[u8]> {
    let (content, sum) = bytes.split_last_chunk()?;
    (xxh3_64(content).to_le_bytes() == *sum).then_some(content)
}

pub(super) fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    let (bytes, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(*bytes)
}
