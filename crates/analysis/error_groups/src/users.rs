//! Counts distinct users in bounded memory.

use xxhash_rust::xxh3::xxh3_64;

/// A group's users are counted exactly up to this number.
const EXACT_MAX: usize = 10_000;

/// A theta sketch, which stores all user hashes up to a threshold. Their density gives an estimate of the
/// total number of users: 10,000 hashes in the lowest quarter of the hash range stand for about 40,000 users.
#[derive(Clone, Debug)]
pub struct Users {
    /// Ascending.
    hashes: Vec<u64>,
    threshold: u64,
}

impl Default for Users {
    fn default() -> Self {
        Self { hashes: Vec::new(), threshold: u64::MAX }
    }
}

impl Users {
    /// Adds a user. Returns whether the sketch now takes more memory.
    pub fn add(&mut self, user: &str) -> bool {
        let hash = xxh3_64(user.as_bytes());
        let Some(position) = self.hashes.binary_search(&hash).err().filter(|_| hash <= self.threshold) else {
            return false;
        };
        self.hashes.insert(position, hash);
        let is_full = self.hashes.len() > EXACT_MAX;
        self.keep(EXACT_MAX);
        !is_full
    }

    pub fn merge(&mut self, other: &Self) {
        let threshold = self.threshold.min(other.threshold);
        self.threshold = threshold;
        self.hashes.extend(&other.hashes);
        self.hashes.retain(|hash| *hash <= threshold);
        self.hashes.sort();
        self.hashes.dedup();
        self.keep(EXACT_MAX);
    }

    /// Lowers the threshold until at most `count` hashes are left. The standard error is then `1 / sqrt(count)`.
    pub fn keep(&mut self, count: usize) {
        if let Some(first_dropped) = self.hashes.get(count) {
            self.threshold = first_dropped.saturating_sub(1);
            self.hashes.truncate(count);
        }
    }

    pub fn shrink_to_fit(&mut self) {
        self.hashes.shrink_to_fit();
    }

    pub fn is_exact(&self) -> bool {
        self.threshold == u64::MAX
    }

    pub fn count(&self) -> usize {
        (self.hashes.len() as f64 * (u64::MAX as f64 / self.threshold.max(1) as f64)).round() as usize
    }

    pub fn held_bytes(&self) -> usize {
        self.hashes.capacity() * size_of::<u64>()
    }
}
