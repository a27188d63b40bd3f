//! Reads files of bbolt, the database in which the OpenTelemetry Collector keeps positions and Loki keeps delete requests.
//!
//! A file is an array of pages. The first two are meta pages that point to the root of the bucket tree; the newer valid one is used. Branch
//! pages hold the numbers of child pages, and leaf pages hold keys and values. A bucket's value points to its own tree.

use std::hash::Hasher as _;

const BBOLT_MARK: u32 = 0xed0c_daed;
const PAGE_HEADER_BYTES: usize = 16;
const ELEMENT_BYTES: usize = 16;
const BUCKET_HEADER_BYTES: usize = 16;
const BRANCH: u16 = 1;
const LEAF: u16 = 2;
/// Flag of an element that is a bucket.
const BUCKET: u32 = 1;

/// A key with its value.
pub type Pair<'b> = (&'b [u8], &'b [u8]);

/// All keys and values in all buckets of a file; `None` if it is not a bbolt file, or is damaged.
pub fn pairs(file: &[u8]) -> Option<Vec<Pair<'_>>> {
    let (page_bytes, root) = newest_root(file)?;
    let mut found = Vec::new();
    let mut open = vec![page(file, page_bytes, root)?];
    // Bound the traversal: a valid file visits each element once, but a damaged one could contain a cycle.
    let mut elements_left = file.len() / ELEMENT_BYTES;
    while let Some(page) = open.pop() {
        // A page header has the page number (8 bytes), flags (2), the number of elements (2) and the number
        // of overflow pages (4).
        let flags = u16_at(page, 8)?;
        let count = usize::from(u16_at(page, 10)?);
        elements_left = elements_left.checked_sub(count)?;
        for at in 0..count {
            let start = PAGE_HEADER_BYTES + at * ELEMENT_BYTES;
            if flags & BRANCH != 0 {
                open.push(self::page(file, page_bytes, u64_at(page, start + 8)?)?);
                continue;
            }
            if flags & LEAF == 0 {
                return None;
            }
            // A leaf element has flags, the key's offset from the start of the element, and the lengths of
            // the key and of the value that follows it.
            let [kind, offset, key_bytes, value_bytes] =
                [0, 4, 8, 12].map(|field| u32_at(page, start + field));
            let key = start.checked_add(offset? as usize)?;
            let value = key.checked_add(key_bytes? as usize)?;
            let key = page.get(key..value)?;
            let value = page.get(value..value.checked_add(value_bytes? as usize)?)?;
            match (kind? & BUCKET != 0, u64_at(value, 0)) {
                (false, _) => found.push((key, value)),
                // A small bucket is stored inline in its value.
                (true, Some(0)) => open.push(value.get(BUCKET_HEADER_BYTES..)?),
                (true, root) => open.push(self::page(file, page_bytes, root?)?),
            }
        }
    }
    Some(found)
}

/// Returns the page size and the root page number of the newest valid tree.
fn newest_root(file: &[u8]) -> Option<(usize, u64)> {
    // Reads the meta page at `start` as (transaction id, page size, root page number).
    let meta = |start: usize| {
        let meta = file.get(start..)?.get(PAGE_HEADER_BYTES..)?;
        let page_bytes = u32_at(meta, 8)? as usize;
        let is_valid = u32_at(meta, 0)? == BBOLT_MARK && page_bytes >= 512 && page_bytes.is_power_of_two();
        // The checksum covers everything before it.
        let is_valid = is_valid && u64_at(meta, 56)? == fnv_1a(meta.get(..56)?);
        is_valid.then_some((u64_at(meta, 48)?, page_bytes, u64_at(meta, 16)?))
    };
    let first = meta(0);
    // If the first meta page is damaged, the page size is unknown, so try the common sizes.
    let sizes = first.map_or(vec![4096, 8192, 16_384, 65_536], |(_, page_bytes, _)| vec![page_bytes]);
    let second = sizes.into_iter().find_map(meta);
    let (_, page_bytes, root) =
        first.into_iter().chain(second).max_by_key(|(transaction, ..)| *transaction)?;
    Some((page_bytes, root))
}

/// Returns a page together with its overflow pages.
fn page(file: &[u8], page_bytes: usize, number: u64) -> Option<&[u8]> {
    let start = usize::try_from(number).ok()?.checked_mul(page_bytes)?;
    let more = u32_at(file.get(start..)?, 12)? as usize;
    file.get(start..start.checked_add(more.checked_add(1)?.checked_mul(page_bytes)?)?)
}

fn fnv_1a(bytes: &[u8]) -> u64 {
    let mut hasher = fnv::FnvHasher::default();
    hasher.write(bytes);
    hasher.finish()
}

fn u16_at(bytes: &[u8], at: usize) -> Option<u16> {
    bytes.get(at..)?.first_chunk().map(|bytes| u16::from_le_bytes(*bytes))
}

fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..)?.first_chunk().map(|bytes| u32::from_le_bytes(*bytes))
}

fn u64_at(bytes: &[u8], at: usize) -> Option<u64> {
    bytes.get(at..)?.first_chunk().map(|bytes| u64::from_le_bytes(*bytes))
}
