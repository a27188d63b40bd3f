//! The ingester's side of distribution.

use super::{ack, part};
use crate::transport::{BUSY, Service};
use base::{ByteBudget, Pool, Result};
use bytes::Bytes;
use model::{Append, BoxFuture, PerSignal};
use std::sync::Arc;
use std::time::Duration;

/// Memory for the decompressed batches of all requests that are being answered.
const DECOMPRESSED_BYTES_MAX: u64 = 512 << 20;

/// Largest batch that is decoded on the connection's thread. For smaller ones the switch to a compute thread costs more.
const INLINE_BYTES_MAX: usize = 32 << 10;

/// Answers the operation [`super::APPEND_PART`] by appending to the stores of this node.
pub struct AppendPartService {
    stores: PerSignal<Arc<dyn Append>>,
    pool: Pool,
    memory: ByteBudget,
}

impl AppendPartService {
    /// Appends to `stores`. Batches are decoded on `pool`.
    pub fn new(stores: PerSignal<Arc<dyn Append>>, pool: Pool) -> Self {
        let memory = ByteBudget::with_refusal("batches of other nodes", DECOMPRESSED_BYTES_MAX, BUSY);
        Self { stores, pool, memory }
    }
}

impl Service for AppendPartService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let decompressed_bytes = part::decompressed_bytes(&body)?;
            let _memory = self.memory.lease(decompressed_bytes as u64)?;
            let is_short = decompressed_bytes.max(body.len()) <= INLINE_BYTES_MAX;
            let batch = self.pool.run_unless_short(is_short, move || part::decode(body)).await??;
            let store = &self.stores[batch.signal()];
            Ok(ack::encode(&store.append(batch).await?))
        })
    }
}
