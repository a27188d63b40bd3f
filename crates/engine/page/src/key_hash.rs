//! Short hashes of the keys of rows, as the summary of a page has them.

use crate::condition::Condition;
use hashbrown::HashSet;
use model::filter::BodyKey;
use xxhash_rust::xxh3::xxh3_64;

/// Hash of a key, with the highest byte first. Of 250 traces in a page, one has that of another trace in 1 of 67,000 cases.
pub type KeyHash = [u8; 3];

/// Hash of `key`.
pub fn key_hash(key: &BodyKey) -> KeyHash {
    let [first, second, third, ..] = xxh3_64(key).to_be_bytes();
    [first, second, third]
}

/// Arrays of bytes are compared by a call of `memcmp`, and numbers by one instruction.
pub fn as_number([first, second, third]: KeyHash) -> u32 {
    u32::from_be_bytes([0, first, second, third])
}

/// Hashes of the requested keys. A matching row has at least one of these keys.
#[derive(Debug)]
pub struct WantedKeys(pub HashSet<u32, foldhash::fast::RandomState>);

impl WantedKeys {
    /// Keys of `condition`; `None` if it is a condition on something else.
    pub fn of(condition: &Condition) -> Option<Self> {
        let number = |key: &BodyKey| as_number(key_hash(key));
        match condition {
            Condition::Key(key) => Some(Self([number(key)].into_iter().collect())),
            Condition::Keys(keys) => Some(Self(keys.iter().map(number).collect())),
            Condition::Text(_) | Condition::Metadata(_) | Condition::Times(_) => None,
        }
    }
}
