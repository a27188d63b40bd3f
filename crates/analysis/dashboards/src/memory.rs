//! Contents that count on a memory budget for as long as anything holds them, also the buffers of a connection.

use base::Lease;
use bytes::Bytes;

struct LeasedBytes {
    content: Bytes,
    _lease: Lease,
}

impl AsRef<[u8]> for LeasedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.content
    }
}

/// `content`, which returns `lease` when its last clone or slice is dropped.
pub fn leased(content: Bytes, lease: Lease) -> Bytes {
    Bytes::from_owner(LeasedBytes { content, _lease: lease })
}
