//! Keeps reads and monthly volumes in the bucket, where all nodes find them.
//!
//! Queries record their selectors in memory (`Recorder`). `keep_reads` regularly merges these into one
//! document for each tenant, and then subtracts what it has saved from the memory. `reads` combines that
//! document with the unsaved reads of this node. `update_ledger` adds the volumes of the stores to the
//! monthly documents.

use crate::document::JsonDocuments;
use crate::erasure::names_values;
use crate::ledger::Ledger;
use crate::reads::ReadLog;
use crate::recorder::Recorder;
use crate::saved_rules::SavedRuleReads;
use crate::source::Source;
use base::budget::Refusal;
use base::unit::MS_NS;
use base::{ByteBudget, Clock, ErrorKind, Pool, Result};
use futures_util::StreamExt as _;
use label_access::Policy;
use limits::TenantLimits;
use model::{BoxFuture, PerSignal, Select, Signal, StreamQuery, Tenant, TimeRange};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{CurrentErasures, Documents, Erasure, ErasureStage, Holder};

/// Document with the Unix millisecond since which reads are recorded, or `null`. No tenant can have this name.
const SINCE_DOCUMENT: &str = "@recording";

const TENANTS_AT_ONCE: usize = 4;

/// Shortest pause between two saves.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// Longest time by which the last save delays a shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

const TOO_MANY_STREAMS: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "raise trefoil.query_memory, of which monthly usage takes up to half",
};

/// The components and settings that a [`UsageService`] needs.
pub struct UsageParts {
    pub stores: PerSignal<Arc<dyn Select>>,
    pub documents: Documents,
    pub erasures: CurrentErasures,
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
    /// Part of [`tenant_state::StateKind::UsageRecords`].
    saved_rule_reads: parking_lot::Mutex<std::collections::HashMap<Tenant, SavedRuleReads>>,
    ledger: Ledger,
    started_ms: i64,
    /// Held during a save. The value is the `lost_until_ms` with which [`SINCE_DOCUMENT`] was last updated.
    saving: tokio::sync::Mutex<Option<i64>>,
}

impl UsageService {
    pub fn new(parts: UsageParts) -> Self {
        let documents = JsonDocuments { documents: parts.documents.clone(), pool: parts.pool.clone() };
        Self {
            recorder: Arc::new(Recorder::new(parts.clock.clone())),
            saved_rule_reads: parking_lot::Mutex::default(),
            ledger: Ledger::new(documents.clone(), parts.erasures.clone()),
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

    /// Returns the saved reads of all nodes plus the unsaved reads of this node, or `None` if recording is off.
    ///
    /// # Errors
    /// Errors from the bucket.
    pub fn reads<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<Option<Arc<ReadLog>>>> {
        Box::pin(async move {
            if !self.parts.records_reads {
                return Ok(None);
            }
            // Take the unsaved reads first, so that a concurrent save cannot hide a read.
            let unsaved = self.unsaved(tenant);
            let (_, saved) = self.documents.read(&reads_document(tenant)).await?;
            let mut log = self.parts.pool.run(move || merged(unsaved, saved)).await?;
            let (_, since_ms) = self.documents.read::<Option<i64>>(SINCE_DOCUMENT).await?;
            let lost_until_ms = self.recorder.unsaved.lock().lost_until_ms;
            log.since_ms = log.since_ms.max(since_ms.unwrap_or(self.started_ms)).max(lost_until_ms);
            Ok(Some(Arc::new(log)))
        })
    }

    fn unsaved(&self, tenant: &Tenant) -> ReadLog {
        self.recorder.unsaved.lock().logs.get(tenant).cloned().unwrap_or_default()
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
                self.save_reads(false).await;
            }
        })
    }

    /// Saves the last reads of this process.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let is_needed = !self.parts.records_reads || !self.recorder.unsaved.lock().logs.is_empty();
            if is_needed && tokio::time::timeout(SHUTDOWN_TIMEOUT, self.save_reads(true)).await.is_err() {
                tracing::warn!(
                    "the bucket is too slow to save the last reads; usage reports will not show them"
                );
            }
        })
    }

    /// Saves the reads. Repeated reads of rules are saved only if `is_last` is set, if they are a day old, or if their memory is
    /// needed.
    pub(crate) async fn save_reads(&self, is_last: bool) {
        let mut saving = self.saving.lock().await;
        let lost_until_ms = self.recorder.unsaved.lock().lost_until_ms;
        if *saving != Some(lost_until_ms) {
            match self.save_since(lost_until_ms).await {
                Ok(()) => *saving = Some(lost_until_ms),
                Err(error) => tracing::warn!(%error, "cannot save since when reads are recorded"),
            }
        }
        let tenants = self.tenants_to_save(is_last);
        let with_blocks = &(self.parts.tenants)();
        let save = |tenant: Tenant| async move {
            if let Err(error) = self.save_tenant(&tenant, with_blocks.contains(&tenant)).await {
                tracing::warn!(%error, %tenant, "cannot save the reads for usage reports; they stay in memory");
            }
        };
        futures_util::stream::iter(tenants).for_each_concurrent(TENANTS_AT_ONCE, save).await;
    }

    fn tenants_to_save(&self, is_last: bool) -> Vec<Tenant> {
        let (all, needs_room) = {
            let unsaved = self.recorder.unsaved.lock();
            (Vec::from_iter(unsaved.logs.keys().cloned()), unsaved.is_half_full())
        };
        let now_ms = self.parts.clock.now_ns() / MS_NS;
        // Queries wait for the lock of the recorder, so it is held for one tenant at a time.
        let can_wait = |tenant: &Tenant| {
            let saved = self.saved_rule_reads.lock();
            let unsaved = self.recorder.unsaved.lock();
            saved
                .get(tenant)
                .zip(unsaved.logs.get(tenant))
                .is_some_and(|(saved, log)| saved.has_all(log, now_ms))
        };
        all.into_iter().filter(|tenant| is_last || needs_room || !can_wait(tenant)).collect()
    }

    /// Updates the time since which reads are recorded. A server that does not record clears the time, so
    /// that the period starts again when recording is turned on.
    async fn save_since(&self, lost_until_ms: i64) -> Result<()> {
        let edit = |saved: Option<i64>| {
            let since_ms =
                self.parts.records_reads.then(|| saved.unwrap_or(self.started_ms).max(lost_until_ms));
            std::future::ready(Ok((since_ms != saved).then_some(since_ms)))
        };
        self.documents.update(SINCE_DOCUMENT, edit).await
    }

    async fn save_tenant(&self, tenant: &Tenant, has_blocks: bool) -> Result<()> {
        let unsaved = self.unsaved(tenant);
        // A query can name any tenant, and must not leave a document for one that does not exist.
        if has_blocks || self.may_have_rows(tenant).await {
            let add = |saved: ReadLog| {
                let unsaved = unsaved.clone();
                self.parts.pool.run(move || Some(merged(unsaved, saved)))
            };
            self.documents.update(&reads_document(tenant), add).await?;
            let now_ms = self.parts.clock.now_ns() / MS_NS;
            self.saved_rule_reads.lock().entry(tenant.clone()).or_default().add(&unsaved, now_ms);
        }
        self.recorder.unsaved.lock().change(tenant, |log| {
            log.subtract(&unsaved);
            if log.since_ms == unsaved.since_ms {
                log.since_ms = 0;
            }
        });
        Ok(())
    }

    /// Removes the data that a due delete request covers from all versions of the tenant's documents.
    async fn erase_documents(&self, erasure: &Erasure) -> Result<()> {
        let tenant = erasure.tenant();
        let documents = &self.documents.documents;
        let names = documents.versions(tenant.as_str()).await?;
        if names.is_empty() {
            return Ok(());
        }
        let reads = reads_document(tenant);
        let request = erasure.clone();
        if names.contains_key(&reads) {
            let erase = move |log: &mut ReadLog| {
                *log = merged(ReadLog::default(), std::mem::take(log));
                log.erase(&request)
            };
            self.documents.erase(&reads, erase).await?;
        }
        for name in names.keys() {
            self.ledger.erase(name, erasure).await?;
        }
        // Other nodes have the earlier versions in their local copies.
        documents.announce().await;
        Ok(())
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

impl Holder for UsageService {
    /// No endpoint shows a selector, and monthly documents are filtered when they are read. Erasing the documents can therefore wait until
    /// the request is due.
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if !names_values(erasure) {
                return Ok(());
            }
            self.recorder.unsaved.lock().change(erasure.tenant(), |log| _ = log.erase(erasure));
            if erasure.stage == ErasureStage::Due {
                // A save that is in progress may still contain the selectors.
                let _saving = self.saving.lock().await;
                self.erase_documents(erasure).await?;
            }
            self.saved_rule_reads.lock().remove(erasure.tenant());
            Ok(())
        })
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.recorder.unsaved.lock().change(tenant, |log| *log = ReadLog::default());
            let _saving = self.saving.lock().await;
            self.saved_rule_reads.lock().remove(tenant);
        })
    }
}

fn reads_document(tenant: &Tenant) -> String {
    format!("{tenant}/reads")
}

fn merged(mut log: ReadLog, saved: ReadLog) -> ReadLog {
    log.merge(saved);
    log.trim(ReadLog::BYTES_MAX);
    log
}
