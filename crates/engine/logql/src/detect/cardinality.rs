//! Estimate of the number of distinct values, in bounded memory. It is a "k minimum values" sketch: it keeps
//! the k smallest hashes, and estimates larger counts from their density. It is exact up to k values, and
//! about 3 % off beyond.

use std::collections::BTreeSet;
use xxhash_rust::xxh3::xxh3_64;

/// Number of hashes that are kept (k).
const HASHES_MAX: usize = 1024;

/// Sketch of a set of values.
#[derive(Clone, Debug, Default)]
pub struct CardinalitySketch {
    smallest_hashes: BTreeSet<u64>,
}

impl CardinalitySketch {
    /// Adds a value.
    pub fn add(&mut self, value: &[u8]) {
        self.smallest_hashes.insert(xxh3_64(value));
        if self.smallest_hashes.len() > HASHES_MAX {
            self.smallest_hashes.pop_last();
        }
    }

    /// Estimated number of distinct values.
    pub fn count(&self) -> u64 {
        match self.smallest_hashes.last() {
            Some(largest) if self.smallest_hashes.len() == HASHES_MAX => {
                let density = *largest as f64 / u64::MAX as f64;
                ((HASHES_MAX - 1) as f64 / density).round() as u64
            }
            _ => self.smallest_hashes.len() as u64,
        }
    }
}
