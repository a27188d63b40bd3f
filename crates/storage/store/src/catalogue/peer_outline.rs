//! Outlines for other nodes, which cannot read the catalogue while the bucket is unavailable.

use super::State;
use super::entry::{Header, ObjectKind, decode, encode};
use super::outline::OUTLINE_BLOCKS;
use base::{Error, Result};
use bytes::Bytes;
use model::Signal;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Holds what this node has learnt about the catalogue from other nodes.
#[derive(Debug, Default)]
pub struct PeerCatalogue {
    /// The state of another node, for as long as it is newer than this node's state.
    pub state: parking_lot::Mutex<Option<Arc<State>>>,
    /// Held while a state is fetched, so that concurrent reads share it.
    pub fetching: tokio::sync::Mutex<()>,
    /// Whether the other ingesters have confirmed that this node knows their entries.
    pub is_confirmed: AtomicBool,
}

impl State {
    /// Encodes the newest blocks of this catalogue of `signal`, in the format of an outline.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`].
    pub fn encode_for_peer(&self, signal: Signal, now_ns: i64) -> Result<Bytes> {
        let (since_ns, change) = self.outline(OUTLINE_BLOCKS, now_ns);
        let mut header = Header::new(ObjectKind::Snapshot, signal, self.sequence, "", 0);
        header.since_ns = Some(since_ns).max(self.since_ns);
        encode(&header, &change)
    }

    /// Decodes what [`State::encode_for_peer`] made.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`]; [`base::ErrorKind::Invalid`] for an outline of a newer program.
    pub fn decode_from_peer(signal: Signal, bytes: &[u8]) -> Result<Self> {
        let (header, change) = decode(bytes)?;
        if header.kind != ObjectKind::Snapshot || header.signal != signal || header.since_ns.is_none() {
            return Err(Error::corrupt("another node sent something other than an outline of the catalogue"));
        }
        let mut state = Self::default();
        state.apply(header.sequence, &change);
        state.since_ns = header.since_ns;
        Ok(state)
    }
}

#[cfg(test)]
mod tests;
