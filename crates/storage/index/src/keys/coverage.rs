//! Records which catalogue parts a tenant's key indexes cover (`docs/internals/format/key-index.md`).

use super::manifest::{checked_content, take};
use base::{Error, Result};
use model::varint;
use xxhash_rust::xxh3::xxh3_64;

/// Magic and version at the start of a coverage.
const MAGIC: &[u8; 4] = b"TFC\x01";

/// States that the listed catalogue parts are fully indexed for a tenant: each of the tenant's blocks in these parts is either in one of
/// the listed indexes or was removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coverage {
    /// Catalogue sequence number by which the removals of the unindexed blocks had been committed.
    pub sequence: u64,
    /// Names of the manifests, ascending.
    pub manifests: Vec<String>,
    /// Nonces of the parts, ascending.
    pub parts: Vec<u64>,
}

impl Coverage {
    /// Takes the manifests and the parts in any order.
    pub fn new(sequence: u64, mut manifests: Vec<String>, mut parts: Vec<u64>) -> Self {
        manifests.sort_unstable();
        parts.sort_unstable();
        Self { sequence, manifests, parts }
    }

    /// Hashes the manifests and the parts, but not the sequence number. A later coverage with the same hash adds no information.
    pub fn content_hash(&self) -> u64 {
        xxh3_64(&Self { sequence: 0, ..self.clone() }.encode())
    }

    /// Stored form.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        varint::put(&mut out, self.sequence);
        varint::put(&mut out, self.manifests.len() as u64);
        self.manifests.iter().for_each(|name| varint::put_bytes(&mut out, name.as_bytes()));
        out.extend(self.parts.iter().flat_map(|nonce| nonce.to_le_bytes()));
        out.extend_from_slice(&xxh3_64(&out).to_le_bytes());
        out
    }

    /// Reads the stored form.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let coverage = checked_content(bytes).and_then(Self::decode_unchecked);
        coverage.ok_or_else(|| Error::corrupt("key index: the coverage is damaged, or of a newer program"))
    }

    pub(super) fn decode_unchecked(bytes: &[u8]) -> Option<Self> {
        let input = &mut bytes.strip_prefix(MAGIC)?;
        let sequence = varint::take(input)?;
        let mut manifests = Vec::new();
        let mut parts = Vec::new();
        for _ in 0..varint::take(input)? {
            manifests.push(str::from_utf8(varint::take_bytes(input)?).ok()?.to_owned());
        }
        while !input.is_empty() {
            parts.push(u64::from_le_bytes(take(input)?));
        }
        Some(Self::new(sequence, manifests, parts))
    }
}
