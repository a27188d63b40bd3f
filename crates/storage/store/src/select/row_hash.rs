//! Hashes that stand for the bodies of rows.
//!
//! A query that only counts rows needs no bodies, but equal rows on several nodes must count once. So other
//! nodes send a hash instead of each body. Two different rows of one stream with the same time are mistaken
//! for duplicates with a probability of 1 in 2^64.

use model::RowColumns;
use xxhash_rust::xxh3::xxh3_64;

const HASH_BYTES: usize = size_of::<u64>();

/// The same rows with a hash instead of each body.
pub fn hash_bodies(rows: &RowColumns) -> RowColumns {
    let mut bodies = Vec::with_capacity(HASH_BYTES * rows.len());
    rows.rows().for_each(|row| bodies.extend_from_slice(&xxh3_64(row.body).to_le_bytes()));
    let ends = (1..=rows.len()).map(|row| (HASH_BYTES * row) as u32).collect();
    RowColumns { bodies: bodies.into(), ends, ..rows.clone() }
}
