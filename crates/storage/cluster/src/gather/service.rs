//! The ingester's side: answers queries of other nodes about its recent rows.

use super::message;
use crate::transport::Service;
use base::{Pool, Result};
use bytes::Bytes;
use model::{BoxFuture, PerSignal, Recent};
use std::sync::Arc;
use std::time::Duration;

/// Answers the operation [`super::RECENT`].
pub struct RecentService {
    stores: PerSignal<Arc<dyn Recent>>,
    pool: Pool,
}

impl RecentService {
    /// Answers from `stores`. Answers are encoded on `pool`.
    pub fn new(stores: PerSignal<Arc<dyn Recent>>, pool: Pool) -> Self {
        Self { stores, pool }
    }
}

impl Service for RecentService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let query = message::decode_query(&body)?;
            let rows = self.stores[query.signal].recent_rows(query).await?;
            self.pool.run(move || message::encode_rows(&rows)).await?
        })
    }
}

/// Answers the operation [`super::STREAMS`].
pub struct StreamsService {
    stores: PerSignal<Arc<dyn Recent>>,
    pool: Pool,
}

impl StreamsService {
    /// Answers from `stores`. Answers are encoded on `pool`.
    pub fn new(stores: PerSignal<Arc<dyn Recent>>, pool: Pool) -> Self {
        Self { stores, pool }
    }
}

impl Service for StreamsService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let (query, source) = message::decode_stream_query(&body)?;
            let tenant = query.tenant.clone();
            let signal = query.signal;
            let streams = self.stores[signal].recent_streams(query, source).await?;
            self.pool.run(move || message::encode_streams(&streams, tenant, signal)).await?
        })
    }
}

/// Answers the operation [`super::LOGS`].
pub struct LogsService {
    stores: PerSignal<Arc<dyn Recent>>,
}

impl LogsService {
    /// Answers from `stores`.
    pub fn new(stores: PerSignal<Arc<dyn Recent>>) -> Self {
        Self { stores }
    }
}

impl Service for LogsService {
    fn answer(&self, _body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        let logs = self.stores.values().map(|store| store.logs());
        Box::pin(std::future::ready(message::encode_logs(&logs)))
    }
}
