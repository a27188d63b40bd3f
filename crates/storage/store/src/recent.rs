//! Answers to queries of other nodes about rows that are in no block yet.

mod nearest;

use crate::engine::{Engine, Phase};
use crate::head::Head;
use base::Result;
use bytes::Bytes;
use model::{
    BatchBuilder, BoxFuture, LogName, LogState, Recent, RecentLogs, RecentQuery, RecentRows, RecentSource,
    RecentStreams, RecordPosition, ScanStats, ScannedRows, StreamQuery, Tenant, UNCONFIRMED_ENTRY,
};
use nearest::read_nearest;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use wal::Position;

impl Recent for Engine {
    fn logs(&self) -> RecentLogs {
        let is_ready = *self.phase().borrow() == Phase::Ready;
        RecentLogs {
            own: is_ready.then(|| self.catalogue.writer()),
            copied: self.copies.names(),
            copies_log: self.copies.get().map(|copies| copies.name.clone()),
            catalogue_entry: if self.is_state_confirmed() {
                self.known_state().sequence
            } else {
                UNCONFIRMED_ENTRY
            },
        }
    }

    fn log_state(&self) -> LogState {
        let position = |Position { segment, sequence }| RecordPosition { segment, sequence };
        // `stored_to` is read before `last`, so that a record which is written in between cannot count as stored.
        let stored_to = position(self.stored_to());
        LogState {
            name: self.logs().own,
            replayed: self.replayed.lock().as_ref().map(|log| log.name.clone()),
            last: position(self.last_position()),
            stored_to,
        }
    }

    fn recent_rows(&self, query: RecentQuery) -> BoxFuture<'_, Result<RecentRows>> {
        Box::pin(self.rows_for_peer(query))
    }

    fn recent_streams(
        &self,
        query: StreamQuery,
        source: RecentSource,
    ) -> BoxFuture<'_, Result<RecentStreams>> {
        Box::pin(self.streams_for_peer(query, source))
    }

    fn catch_up(&self, entry: u64, confirms: bool) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.catch_up_with_peers(entry, confirms))
    }

    fn catalogue_outline(&self, entry: u64) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(self.outline_for_peer(entry))
    }

    fn latest_row_ns(&self, tenant: &Tenant, received_ns: i64) -> i64 {
        received_ns.saturating_add((self.limits)(tenant).creation_grace_period.ns())
    }
}

impl Engine {
    async fn rows_for_peer(&self, query: RecentQuery) -> Result<RecentRows> {
        self.check_ready()?;
        let heads = self.recent_heads(&query.tenant, &query.source).await?;
        // The logs are read after the heads. If rows have already left the heads, the answer then names a
        // catalogue entry that has them.
        let logs = self.logs();
        let received_ns = heads.iter().filter_map(|head| head.first_received_ns()).min();
        let received_ns = received_ns.unwrap_or_else(|| self.clock.now_ns());
        let mut batch = BatchBuilder::new(query.tenant.clone(), query.signal, received_ns);
        let stats: Arc<ScanStats> = Arc::default();
        let (streams, next) = read_nearest(&self.pool, heads, query, stats.clone()).await?;
        let encode = move || {
            for (stream, rows) in streams {
                rows.rows().for_each(|row| batch.add_row(row));
                batch.end_stream_with_fingerprint(stream.labels.as_ref(), stream.fingerprint);
            }
            batch.build()
        };
        let scanned = ScannedRows {
            rows: stats.head_rows.load(Relaxed),
            bytes: stats.head_bytes.load(Relaxed),
            metadata_bytes: stats.metadata_bytes.load(Relaxed),
        };
        Ok(RecentRows { logs, rows: self.pool.run(encode).await?, next, scanned })
    }

    async fn streams_for_peer(&self, query: StreamQuery, source: RecentSource) -> Result<RecentStreams> {
        self.check_ready()?;
        let heads = self.recent_heads(&query.tenant, &source).await?;
        let logs = self.logs();
        // The peer measures the time since its last question on its own clock. If this node's clock has jumped ahead meanwhile, the
        // late rows from before the jump would seem too old.
        let is_confirmed = self.clock.has_confirmed_time();
        let now_ns = if is_confirmed { self.clock.confirmed_ns() } else { self.clock.now_ns() };
        let read = move || heads.iter().flat_map(|head| head.answer(&query, now_ns)).collect();
        Ok(RecentStreams { logs, streams: self.pool.run(read).await? })
    }

    /// Returns the heads that `source` selects, older rows first.
    async fn recent_heads(&self, tenant: &Tenant, source: &RecentSource) -> Result<Vec<Arc<Head>>> {
        let RecentSource::Copies(logs) = source else { return Ok(self.own_heads(tenant)) };
        let Some(copies) = self.copies.get() else { return Ok(Vec::new()) };
        let logs: Vec<LogName> = logs.iter().map(|log| log.parse()).collect::<Result<_>>()?;
        copies.heads(&self.catalogue, tenant, &logs).await
    }

    /// Returns the heads with the rows that this node has ingested itself, older rows first.
    pub fn own_heads(&self, tenant: &Tenant) -> Vec<Arc<Head>> {
        let tenant = self.existing_tenant(tenant);
        tenant.map(|tenant| tenant.heads().iter().cloned().collect()).unwrap_or_default()
    }
}
