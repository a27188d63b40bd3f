//! Filter keys of ids. An id has only a few keys, but every substring of at least [`ID_BYTES_MIN`] bytes shares a key with it.
//!
//! An *id* is a maximal run of `[A-Za-z0-9_-]` that has a digit and at least [`ID_BYTES_MIN`] bytes. A *gram* is a sequence of
//! [`GRAM_BYTES`] bytes in lower case. In each window of [`WINDOW`] consecutive grams, the gram with the smallest hash is a key.
//! Such a key is called a *minimizer*. A substring of [`ID_BYTES_MIN`] bytes contains exactly one window, which the id contains too, so
//! both have that window's key. Shorter windows would make filters two to five times larger.

use hashbrown::HashSet;

/// Length of a gram in bytes.
pub const GRAM_BYTES: usize = 6;
/// Number of grams in a window.
pub const WINDOW: usize = 11;
/// Minimum length of an id, and of any id fragment that can be looked up.
pub const ID_BYTES_MIN: usize = GRAM_BYTES + WINDOW - 1;

/// Bytes of text per id, estimated to size hash tables.
const BYTES_PER_ID: usize = 512;

/// Lower case of bytes that ids may contain, 0 for all others.
const LOWERCASE: [u8; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        let b = byte as u8;
        if b.is_ascii_alphanumeric() || b == b'_' || b == b'-' {
            table[byte] = b.to_ascii_lowercase();
        }
        byte += 1;
    }
    table
};

/// Whether ids may contain `byte`.
pub fn is_id_byte(byte: u8) -> bool {
    lowercase(byte) != 0
}

fn lowercase(byte: u8) -> u8 {
    LOWERCASE[usize::from(byte)]
}

/// Calls `visit` with each id in `text`. An id has at least 16 bytes, so only every sixteenth byte is probed.
/// The search expands in both directions from a byte that may belong to an id.
pub fn for_each_id<'a>(text: &'a [u8], mut visit: impl FnMut(&'a [u8])) {
    let in_id = |at: usize| lowercase(text[at]) != 0;
    // No id begins before `start` and ends after it.
    let mut start = 0;
    while start + ID_BYTES_MIN <= text.len() {
        let probe = start + ID_BYTES_MIN - 1;
        if !in_id(probe) {
            start = probe + 1;
            continue;
        }
        let mut from = probe;
        while from > start && in_id(from - 1) {
            from -= 1;
        }
        let mut to = probe + 1;
        while to < text.len() && in_id(to) {
            to += 1;
        }
        let run = &text[from..to];
        if is_id(run) {
            visit(run);
        }
        start = to;
    }
}

/// Whether a run of id bytes is an id: it is long enough and has a digit.
fn is_id(run: &[u8]) -> bool {
    run.len() >= ID_BYTES_MIN && run.iter().any(u8::is_ascii_digit)
}

/// Calls `visit` with the keys of `id`. Neighbouring windows often have the same key; then it is visited once.
pub fn for_each_key(id: &[u8], mut visit: impl FnMut(u64)) {
    if let Ok(id) = <&[u8; ID_BYTES_MIN]>::try_from(id) {
        return visit(key_of_window(id));
    }
    const MASK: usize = WINDOW.next_power_of_two() - 1;
    // Ring buffer with the hashes of the latest grams, indexed by the gram's position.
    let mut recent = [0u64; MASK + 1];
    let mut gram = 0u64;
    // Position of the last key; `None` before the first window is complete.
    let mut least: Option<usize> = None;
    for (at, byte) in id.iter().enumerate() {
        gram = ((gram << 8) | u64::from(lowercase(*byte))) & GRAM;
        let Some(position) = (at + 1).checked_sub(GRAM_BYTES) else { continue };
        let hash = hash(gram);
        recent[position & MASK] = hash;
        let Some(start) = (position + 1).checked_sub(WINDOW) else { continue };
        // While the last minimum is still in the window, only the new gram can replace it. Once it has left,
        // search the whole window.
        let next = match least {
            Some(least) if least >= start => {
                if hash >= recent[least & MASK] {
                    continue;
                }
                position
            }
            _ => (start..position + 1).min_by_key(|at| recent[at & MASK]).unwrap_or(position),
        };
        least = Some(next);
        visit(recent[next & MASK]);
    }
}

/// Mask of the bytes of a gram.
const GRAM: u64 = (1 << (8 * GRAM_BYTES)) - 1;

/// Hash of a gram. Different grams have different hashes, so hashes serve as keys.
fn hash(gram: u64) -> u64 {
    gram.wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// Converts all bytes of an id to lower case at once.
fn id_to_lowercase(id: u128) -> u128 {
    const fn each(byte: u8) -> u128 {
        u128::from_ne_bytes([byte; ID_BYTES_MIN])
    }
    // The first sum sets the top bit of each byte that is at least `A`, and the second that of each byte
    // above `Z`. All bytes are ASCII, so no sum carries into the next byte. Shifted right by two, the top bit
    // becomes the lower-case bit 0x20.
    let upper = (id + each(0x80 - b'A')) & !(id + each(0x7f - b'Z')) & each(0x80);
    id | upper >> 2
}

/// Key of an id with just one window, such as an id of 64 bits in hexadecimal digits.
fn key_of_window(id: &[u8; ID_BYTES_MIN]) -> u64 {
    let id = id_to_lowercase(u128::from_be_bytes(*id));
    (0..WINDOW).map(|at| hash((id >> (8 * at)) as u64 & GRAM)).fold(u64::MAX, u64::min)
}

/// Returns the keys of all ids in `needle`. Every text that contains the needle has all of these keys. The
/// list is empty if the needle has no run of id bytes that is long enough and has a digit.
pub fn needle_keys(needle: &[u8]) -> Vec<u64> {
    let mut keys = Vec::new();
    for_each_id(needle, |id| for_each_key(id, |key| keys.push(key)));
    keys
}

/// Distinct filter keys in the order in which they were added, so that equal pages have equal filters.
#[derive(Debug, Default)]
pub struct KeySet<'a> {
    keys: Vec<u64>,
    seen: HashSet<u64, foldhash::fast::RandomState>,
    seen_ids: HashSet<&'a [u8], foldhash::fast::RandomState>,
}

impl<'a> KeySet<'a> {
    /// Empty set with capacity for the ids of a text of `bytes` bytes.
    pub fn for_text_len(bytes: usize) -> Self {
        let mut set = Self::default();
        set.seen.reserve(bytes / BYTES_PER_ID);
        set
    }

    /// Reserves capacity for `keys` more keys.
    pub fn reserve(&mut self, keys: usize) {
        self.seen.reserve(keys);
        self.keys.reserve(keys);
    }

    /// Adds the keys of `run` if it is an id.
    pub fn add_id(&mut self, run: &[u8]) {
        if is_id(run) {
            for_each_key(run, |key| self.add(key));
        }
    }

    /// Adds the keys of all ids in `text`. Faster than [`KeySet::add_ids`] if most ids occur only once.
    pub fn add_distinct_ids(&mut self, text: &[u8]) {
        for_each_id(text, |id| for_each_key(id, |key| self.add(key)));
    }

    pub fn add(&mut self, key: u64) {
        if self.seen.insert(key) {
            self.keys.push(key);
        }
    }

    /// Adds the keys of all ids in `text`. Computes the keys of repeated ids, such as pod names, only once.
    pub fn add_ids(&mut self, text: &'a [u8]) {
        self.seen.reserve(text.len() / BYTES_PER_ID);
        self.seen_ids.reserve(text.len() / BYTES_PER_ID);
        for_each_id(text, |id| {
            if self.seen_ids.insert(id) {
                for_each_key(id, |key| self.add(key));
            }
        });
    }

    pub fn keys(&self) -> &[u64] {
        &self.keys
    }
}
