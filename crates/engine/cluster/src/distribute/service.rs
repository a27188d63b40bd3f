//! The ingester's side of distribution.

use super::{ack, part};
use crate::transport::Service;
use base::{Pool, Result};
use bytes::Bytes;
use model::{Append, Batch, BoxFuture, PerSignal};
use std::sync::Arc;
use std::time::Duration;

/// Answers the operation [`super::APPEND`] by appending to the stores of this node.
pub struct AppendService {
    stores: PerSignal<Arc<dyn Append>>,
    pool: Pool,
}

impl AppendService {
    /// Appends to `stores`. Batches are decoded on `pool`.
    pub fn new(stores: PerSignal<Arc<dyn Append>>, pool: Pool) -> Self {
        Self { stores, pool }
    }
}

impl Service for AppendService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let batch = self.pool.run(move || Batch::decode(body)).await??;
            append(&self.stores, batch).await
        })
    }
}

/// Answers the operation [`super::APPEND_PART`] by appending to the stores of this node.
pub struct AppendPartService {
    stores: PerSignal<Arc<dyn Append>>,
    pool: Pool,
}

impl AppendPartService {
    /// Appends to `stores`. Batches are decoded on `pool`.
    pub fn new(stores: PerSignal<Arc<dyn Append>>, pool: Pool) -> Self {
        Self { stores, pool }
    }
}

impl Service for AppendPartService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let batch = self.pool.run(move || part::decode(body)).await??;
            append(&self.stores, batch).await
        })
    }
}

async fn append(stores: &PerSignal<Arc<dyn Append>>, batch: Batch) -> Result<Bytes> {
    let store = &stores[batch.signal()];
    Ok(ack::encode(&store.append(batch).await?))
}
