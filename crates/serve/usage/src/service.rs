//! Keeps reads and monthly volumes in the bucket, where all nodes find them.

use crate::document::JsonDocuments;
use crate::ledger::Ledger;
use crate::reads::ReadLog;
use crate::recorder::Recorder;
use crate::source::Source;
use base::budget::Refusal;
use base::unit::MS_NS;
use base::{ByteBudget, Clock, Error, ErrorKind, Pool, Result};
use futures_util::StreamExt as _;
use model::{BoxFuture, PerSignal, Select, Signal, StreamQuery, Tenant, TenantLimits, TimeRange};
use policy::Policy;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tenant_state::Documents;

/// Document with the Unix millisecond since which reads are recorded, or `null`. No tenant can have this name.
const SINCE_DOCUMENT: &str = "@recording";

/// Attempts to replace a document that other nodes write too.
const ATTEMPTS: usize = 5;

const TENANTS_AT_ONCE: usize = 4;

/// Shortest pause between two saves.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// Longest time by which the last save delays a shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

const TOO_MANY_STREAMS: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "raise trefoil.query_memory, of which monthly usage takes up to half",
};

/// Everything that a [`UsageService`] is made of.
pub struct UsageParts {
    pub stores: PerSignal<Arc<dyn Select>>,
    pub documents: Documents,
    pub limits: TenantLimits,
    /// Memory for all queries of the process.
    pub memory: ByteBudget,
    pub pool: Pool,
    pub clock: Clock,
    pub records_reads: bool,
    /// Returns the tenants that have blocks of any signal.
    pub tenants: Box<dyn Fn() -> BTreeSet<Tenant> + Send + Sync>,
}

/// The recorded usage of all tenants.
pub struct UsageService {
    parts: UsageParts,
    documents: JsonDocuments,
    recorder: Arc<Recorder>,
    ledger: Ledger,
    started_ms: i64,
    /// Held during a save. It has the `lost_until_ms` with which [`SINCE_DOCUMENT`] was last updated.
    saving: tokio::sync::Mutex<Option<i64>>,
}

impl UsageService {
    pub fn new(parts: UsageParts) -> Self {
        let documents = JsonDocuments { documents: parts.documents.clone(), pool: parts.pool.clone() };
        Self {
            recorder: Arc::new(Recorder::new(parts.clock.clone())),
            ledger: Ledger::new(documents.clone()),
            started_ms: parts.clock.now_ns() / MS_NS,
            saving: tokio::sync::Mutex::default(),
            documents,
            parts,
        }
    }

    /// Returns the recorder of reads, unless recording is off.
    pub fn recorder(&self) -> Option<&Arc<Recorder>> {
        self.parts.records_reads.then_some(&self.recorder)
    }

    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Returns the saved reads of all nodes with the unsaved ones of this node, unless recording is off.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn reads<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<Option<Arc<ReadLog>>>> {
        Box::pin(async move {
            if !self.parts.records_reads {
                return Ok(None);
            }
            // In this order a concurrent save cannot hide a read.
            let (_, mut log) = self.with_saved(tenant, self.unsaved(tenant)).await?;
            let (_, since_ms) = self.documents.read::<Option<i64>>(SINCE_DOCUMENT).await?;
            let lost_until_ms = self.recorder.unsaved.lock().lost_until_ms;
            log.since_ms = log.since_ms.max(since_ms.unwrap_or(self.started_ms)).max(lost_until_ms);
            Ok(Some(Arc::new(log)))
        })
    }

    fn unsaved(&self, tenant: &Tenant) -> ReadLog {
        self.recorder.unsaved.lock().logs.get(tenant).cloned().unwrap_or_default()
    }

    /// Adds the saved reads to `log`. Returns also the version of their document.
    async fn with_saved(&self, tenant: &Tenant, mut log: ReadLog) -> Result<(u64, ReadLog)> {
        let (version, saved) = self.documents.read(&format!("{tenant}/reads")).await?;
        let merge = move || {
            log.merge(saved);
            log.trim(ReadLog::BYTES_MAX);
            (version, log)
        };
        self.parts.pool.run(merge).await
    }

    /// Saves the reads after each `interval`, and earlier when they fill the memory. Never returns.
    pub fn keep_reads(self: Arc<Self>, interval: Duration) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            loop {
                tokio::time::sleep(PAUSE_MIN).await;
                let _ = tokio::time::timeout(
                    interval.saturating_sub(PAUSE_MIN),
                    self.recorder.half_full.notified(),
                )
                .await;
                self.save_reads().await;
            }
        })
    }

    /// Saves the last reads of this process.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let is_needed = !self.parts.records_reads || !self.recorder.unsaved.lock().logs.is_empty();
            if is_needed && tokio::time::timeout(SHUTDOWN_TIMEOUT, self.save_reads()).await.is_err() {
                tracing::warn!(
                    "the bucket is too slow to save the last reads; usage reports will not show them"
                );
            }
        })
    }

    pub(crate) async fn save_reads(&self) {
        let mut saving = self.saving.lock().await;
        let lost_until_ms = self.recorder.unsaved.lock().lost_until_ms;
        if *saving != Some(lost_until_ms) {
            match self.save_since(lost_until_ms).await {
                Ok(is_saved) => *saving = is_saved.then_some(lost_until_ms),
                Err(error) => tracing::warn!(%error, "cannot save since when reads are recorded"),
            }
        }
        let tenants: Vec<Tenant> = self.recorder.unsaved.lock().logs.keys().cloned().collect();
        let with_blocks = &(self.parts.tenants)();
        let save = |tenant: Tenant| async move {
            if let Err(error) = self.save_tenant(&tenant, with_blocks.contains(&tenant)).await {
                tracing::warn!(%error, %tenant, "cannot save the reads for usage reports; they stay in memory");
            }
        };
        futures_util::stream::iter(tenants).for_each_concurrent(TENANTS_AT_ONCE, save).await;
    }

    /// A server that does not record clears the time, so that the period starts again when recording is turned on.
    async fn save_since(&self, lost_until_ms: i64) -> Result<bool> {
        let (version, saved) = self.documents.read::<Option<i64>>(SINCE_DOCUMENT).await?;
        let since_ms = self.parts.records_reads.then(|| saved.unwrap_or(self.started_ms).max(lost_until_ms));
        Ok(since_ms == saved || self.documents.replace(SINCE_DOCUMENT, version, since_ms).await?)
    }

    async fn save_tenant(&self, tenant: &Tenant, has_blocks: bool) -> Result<()> {
        let unsaved = self.unsaved(tenant);
        // A query can name any tenant, and must not leave a document for one that does not exist.
        if has_blocks || self.may_have_rows(tenant).await {
            self.add_to_document(tenant, &unsaved).await?;
        }
        self.recorder.unsaved.lock().change(tenant, |log| log.subtract(&unsaved));
        Ok(())
    }

    async fn add_to_document(&self, tenant: &Tenant, unsaved: &ReadLog) -> Result<()> {
        for _ in 0..ATTEMPTS {
            let (version, log) = self.with_saved(tenant, unsaved.clone()).await?;
            if self.documents.replace(&format!("{tenant}/reads"), version, log).await? {
                return Ok(());
            }
        }
        Err(Error::unavailable(format!(
            "other nodes changed the document during each of {ATTEMPTS} attempts"
        )))
    }

    async fn may_have_rows(&self, tenant: &Tenant) -> bool {
        for signal in Signal::ALL {
            let query = StreamQuery::new(
                tenant.clone(),
                signal,
                TimeRange::new(0, i64::MAX),
                self.parts.memory.clone(),
            );
            if !self.parts.stores[signal].label_names(query).await.is_ok_and(|names| names.is_empty()) {
                return true;
            }
        }
        false
    }

    /// Adds the volumes of `signal` that are due to the monthly documents of all tenants. Failures are logged.
    pub fn update_ledger(&self, signal: Signal) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let UsageParts { stores, limits, memory, pool, clock, tenants, .. } = &self.parts;
            if !clock.has_confirmed_time() {
                return;
            }
            for tenant in tenants() {
                let source = Source {
                    store: stores[signal].clone(),
                    policy: Policy::unrestricted(),
                    limits: limits(&tenant),
                    memory: memory.part("monthly usage", memory.limit_bytes() / 2, TOO_MANY_STREAMS),
                    pool: pool.clone(),
                    now_ns: clock.confirmed_ns(),
                    tenant,
                    signal,
                };
                if let Err(error) = self.ledger.update(&source).await {
                    tracing::warn!(%error, tenant = %source.tenant, "cannot update the monthly usage; will try again");
                }
            }
        })
    }
}
