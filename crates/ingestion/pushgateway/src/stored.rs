//! The groups of one tenant together with their document.

use crate::environment::Environment;
use crate::group::Family;
use crate::groups::{Change, Groups, parse_document};
use crate::local_copy;
use base::Result;
use base::unit::{MINUTE_NS, MS_NS};
use model::{Signal, Tenant};
use parking_lot::Mutex;
use std::sync::Arc;
use tenant_state::collection::{Frame, Update, UpdateContent};
use tenant_state::{Collection, Erasure, Turn};

/// How far before the takeover of a tenant to search for the previous owner's samples, in addition to one sampling interval.
const TAKEOVER_NS: i64 = 5 * MINUTE_NS;

pub struct StoredGroups {
    tenant: Tenant,
    /// The time at which this node became the tenant's owner.
    arrived_ns: i64,
    environment: Arc<Environment>,
    collection: Collection,
    /// Only the worker uses the groups. The mutex exists so that it can pass them to blocking threads.
    pub groups: Arc<Mutex<Groups>>,
    /// Whether `groups` were read.
    pub is_loaded: bool,
    /// Whether the bucket may have a newer version: a write has failed, or the groups come from the local copy.
    pub is_in_doubt: bool,
    pub has_written: bool,
}

/// Changes that are durable.
pub struct Commit {
    /// The result of each change.
    pub results: Vec<Result<()>>,
    pub new_families: Vec<Arc<Family>>,
}

impl StoredGroups {
    pub fn new(environment: Arc<Environment>, tenant: &Tenant) -> Self {
        Self {
            tenant: tenant.clone(),
            arrived_ns: environment.clock.now_ns(),
            collection: Collection::new(environment.documents.clone(), tenant.as_str(), Frame::JSON_LIST),
            groups: Arc::new(Mutex::new(Groups::new(tenant.clone(), environment.quotas.clone()))),
            environment,
            is_loaded: false,
            is_in_doubt: false,
            has_written: false,
        }
    }

    pub fn version(&self) -> u64 {
        self.collection.version()
    }

    /// Loads the changes that other nodes have written.
    pub async fn refresh(&mut self) -> Result<()> {
        let update = self.collection.read().await?;
        if self.environment.documents.may_have_other_writers()
            && let Err(outage) = self.environment.documents.check_current()
        {
            // The local copy may lack what the previous owner has acknowledged, and old values must not become new samples.
            if self.is_loaded || !self.is_sampled_last(&update).await? {
                return Err(outage);
            }
            // The document is read again as soon as the bucket is back.
            self.is_in_doubt = true;
        }
        let update = self.with_groups(move |groups| groups.load(&update.content).map(|()| update)).await?;
        self.collection.advance(update);
        self.is_loaded = true;
        self.is_in_doubt &= self.environment.documents.check_current().is_err();
        Ok(())
    }

    /// Whether the groups in `update`, the first one read, are those that the previous owner sampled last.
    async fn is_sampled_last(&self, update: &Update) -> Result<bool> {
        let groups = match &update.content {
            UpdateContent::Whole(document) => {
                let document = document.clone();
                base::task::run_blocking(move || parse_document(&document)).await?
            }
            UpdateContent::Changes(_) => Vec::new(),
        };
        let interval_ns = (self.environment.limits)(&self.tenant).pushgateway_sample_interval.0;
        let since_ns = (self.arrived_ns - TAKEOVER_NS).saturating_sub(interval_ns);
        local_copy::is_current(&self.environment, &self.tenant, &groups, since_ns).await
    }

    /// Applies `changes` in their order, and stores them with one write.
    pub async fn commit(&mut self, changes: Arc<[Change]>) -> Result<Commit> {
        let environment = self.environment.clone();
        let tenant = self.tenant.clone();
        let stored = &tokio::sync::Mutex::new(self);
        let changes = &changes;
        let attempt = |turn| async move { stored.lock().await.try_commit(turn, changes.clone()).await };
        environment.documents.change(tenant.as_str(), attempt).await
    }

    /// Makes one attempt to commit `changes`. Returns `None` if the attempt must be repeated.
    async fn try_commit(&mut self, turn: Turn<'_>, changes: Arc<[Change]>) -> Result<Option<Commit>> {
        // These changes are the worker's own maintenance, and do not come from a client.
        let is_own = matches!(&*changes, [Change::Expire(_) | Change::ApplyRules(_) | Change::Erase(_)]);
        let is_refreshed = turn.is_repeated() || !self.is_loaded;
        if is_refreshed {
            self.refresh().await?;
        }
        let now_ms = self.environment.clock.now_ns() / MS_NS;
        let needs_all = self.collection.needs_all_records();
        let plan = move |groups: &mut Groups| {
            let all = if needs_all { groups.records() } else { Vec::new() };
            let results: Vec<_> = changes.iter().map(|change| groups.apply(change, now_ms)).collect();
            (all, results, groups.changed_records())
        };
        let (all, results, records) = self.with_groups(plan).await;
        if records.is_empty() {
            // Nothing is written, so only a read can show that the response to the client is based on the newest version.
            match (is_own, is_refreshed) {
                (true, _) => {}
                (false, true) => self.environment.documents.check_current()?,
                (false, false) => return Ok(None),
            }
            return Ok(Some(Commit { results, new_families: Vec::new() }));
        }
        let written = turn.write(&mut self.collection, &records, &|| Ok(all.clone())).await;
        self.is_in_doubt = !matches!(written, Ok(true));
        if self.is_in_doubt {
            self.with_groups(Groups::roll_back).await;
            return written.map(|_| None);
        }
        if !std::mem::replace(&mut self.has_written, true) {
            // Other nodes must know of the tenant before they can take it over.
            self.environment.documents.announce().await;
        }
        Ok(Some(Commit { results, new_families: self.with_groups(Groups::confirm).await }))
    }

    /// Deletes the earlier versions of the document, which can have deleted groups and unmasked values.
    pub async fn erase_history(&mut self) -> Result<()> {
        if !self.is_loaded {
            self.refresh().await?;
        }
        if self.version() == 0 {
            return Ok(());
        }
        self.is_in_doubt = true;
        self.environment.documents.erase_history(self.tenant.as_str()).await?;
        // Other nodes have the earlier versions in their local copies.
        self.environment.documents.announce().await;
        self.refresh().await
    }

    /// Drops the groups without stale markers. They are read again before their next use.
    pub fn forget(&mut self) {
        *self = Self { has_written: self.has_written, ..Self::new(self.environment.clone(), &self.tenant) };
    }

    /// The delete requests for the tenant's metrics. If this node has not read them yet, sampling does not wait, because that would stop
    /// alerts. The requests are applied as soon as they are known.
    pub fn erasures(&self) -> Vec<Erasure> {
        self.environment.erasures.of(&self.tenant, Signal::Sample).unwrap_or_default()
    }

    async fn with_groups<T: Send + 'static>(&self, job: impl FnOnce(&mut Groups) -> T + Send + 'static) -> T {
        let groups = self.groups.clone();
        let erasures = self.erasures();
        base::task::run_blocking(move || {
            let mut groups = groups.lock();
            groups.erasures = erasures;
            job(&mut groups)
        })
        .await
    }
}
