//! A set of keys that uses four bytes per key and deduplicates lazily.
//!
//! An index stores the highest 40 bits of a key. The first 8 choose a bucket, and the bucket has the other 32. Adding a key appends
//! it, and a bucket is small enough to be sorted within the processor's cache.

/// Right shifts that extract a key's bucket number and the bits that an index stores, respectively.
const BUCKET_SHIFT: u32 = 56;
const STORED_SHIFT: u32 = 24;
const BUCKETS: usize = 1 << (u64::BITS - BUCKET_SHIFT);
/// Size of [`KeyBuckets::recent`].
const RECENT_KEYS: usize = 4096;

/// The keys of a block. The set drops all keys if there are too many.
#[derive(Debug)]
pub struct KeyBuckets {
    /// Empty if there are too many keys.
    buckets: Vec<Vec<u32>>,
    /// Recently added keys, indexed by their lowest bits. This cache catches most duplicates.
    recent: Vec<u64>,
    /// Number of keys in the buckets, with duplicates.
    len: usize,
    count_max: usize,
}

impl KeyBuckets {
    /// Creates a set for at most `count_max` distinct keys. It buffers up to 1.5 times as many before it deduplicates.
    pub fn new(count_max: usize) -> Self {
        // Each slot starts with a value that belongs to another slot, so that no key is mistaken for a recent one.
        let recent = (1..=RECENT_KEYS as u64).collect();
        Self { buckets: vec![Vec::new(); BUCKETS], recent, len: 0, count_max }
    }

    /// Whether the set has all keys that were added.
    pub fn is_complete(&self) -> bool {
        !self.buckets.is_empty()
    }

    /// Upper bound for the number of distinct keys.
    pub fn count_with_duplicates(&self) -> usize {
        self.len
    }

    /// Adds `key`. Returns false only if it was added before, or the set is not complete.
    #[inline]
    pub fn insert(&mut self, key: u64) -> bool {
        if std::mem::replace(&mut self.recent[key as usize % RECENT_KEYS], key) == key {
            return false;
        }
        let Some(bucket) = self.buckets.get_mut((key >> BUCKET_SHIFT) as usize) else { return false };
        bucket.push((key >> STORED_SHIFT) as u32);
        self.len += 1;
        if self.len > self.count_max + self.count_max / 2 {
            self.limit(self.count_max);
        }
        true
    }

    /// Drops all keys if more than `count_max` are distinct.
    #[cold]
    pub fn limit(&mut self, count_max: usize) {
        if self.len <= count_max {
            return;
        }
        self.len = 0;
        for bucket in &mut self.buckets {
            bucket.sort_unstable();
            bucket.dedup();
            self.len += bucket.len();
            if self.len > count_max {
                break;
            }
        }
        if self.len > count_max {
            (self.buckets, self.len) = (Vec::new(), 0);
        }
    }

    /// Drops the keys whose two highest bits are `class`.
    pub fn remove_class(&mut self, class: u8) {
        for bucket in self.buckets.iter_mut().skip(usize::from(class) * BUCKETS / 4).take(BUCKETS / 4) {
            self.len -= std::mem::take(bucket).len();
        }
    }

    /// Returns the distinct keys of all `sets` in ascending order. The bits that no index stores are 0.
    pub fn union<const N: usize>(mut sets: [Self; N]) -> Vec<u64> {
        let mut keys = Vec::with_capacity(sets.iter().map(|set| set.len).sum());
        let mut all = Vec::new();
        for at in 0..BUCKETS {
            all.clear();
            all.extend(sets.iter_mut().filter_map(|set| set.buckets.get_mut(at)).flat_map(std::mem::take));
            all.sort_unstable();
            all.dedup();
            keys.extend(all.iter().map(|low| (at as u64) << BUCKET_SHIFT | u64::from(*low) << STORED_SHIFT));
        }
        keys
    }
}
