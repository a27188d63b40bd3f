//! The groups of one tenant together with their document.

use crate::environment::Environment;
use crate::group::Family;
use crate::groups::{Change, Groups, parse_document};
use crate::local_copy;
use base::unit::{MINUTE_NS, MS_NS};
use base::{Error, Result};
use bucket::OtherServers;
use model::Tenant;
use parking_lot::Mutex;
use std::sync::Arc;
use tenant_state::collection::{Frame, Update, UpdateContent};
use tenant_state::{Collection, Documents};

/// Attempts to write. Two nodes write only while they disagree about the owner of the tenant.
const ATTEMPTS: usize = 8;

/// Time before the takeover of a tenant in which the samples of its previous owner are looked for, besides one interval.
const TAKEOVER_NS: i64 = 5 * MINUTE_NS;

pub struct StoredGroups {
    tenant: Tenant,
    /// Time at which the tenant came to this node.
    arrived_ns: i64,
    environment: Arc<Environment>,
    documents: Documents,
    collection: Collection,
    /// Only the worker uses it. The lock lends it to blocking threads.
    pub groups: Arc<Mutex<Groups>>,
    /// The last time at which `groups` were known to equal the document; `None` before they are loaded.
    pub current_ns: Option<i64>,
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
    pub fn new(environment: Arc<Environment>, documents: Documents, tenant: &Tenant) -> Self {
        Self {
            tenant: tenant.clone(),
            arrived_ns: environment.clock.now_ns(),
            collection: Collection::new(documents.clone(), tenant.as_str(), Frame::JSON_LIST),
            groups: Arc::new(Mutex::new(Groups::new(tenant.clone(), environment.quotas.clone()))),
            environment,
            documents,
            current_ns: None,
            is_in_doubt: false,
            has_written: false,
        }
    }

    pub fn version(&self) -> u64 {
        self.collection.version()
    }

    /// Reads what others have written.
    pub async fn refresh(&mut self) -> Result<()> {
        let update = self.collection.read().await?;
        if self.environment.bucket.other_servers() != OtherServers::None
            && let Err(outage) = self.documents.check_current()
        {
            // The local copy may lack what the previous owner has acknowledged, and old values must not become new samples.
            if self.current_ns.is_some() || !self.is_sampled_last(&update).await? {
                return Err(outage);
            }
            // The document is read again as soon as the bucket is back.
            self.is_in_doubt = true;
        }
        let update = self.with_groups(move |groups| groups.load(&update.content).map(|()| update)).await?;
        self.collection.advance(update);
        self.current_ns = Some(self.environment.clock.now_ns());
        self.is_in_doubt &= self.documents.check_current().is_err();
        Ok(())
    }

    /// Whether the first `update` has the groups that the previous owner has sampled last.
    async fn is_sampled_last(&self, update: &Update) -> Result<bool> {
        let groups = match &update.content {
            UpdateContent::Whole(document) => {
                let document = document.clone();
                task::run_blocking(move || parse_document(&document)).await?
            }
            UpdateContent::Changes(_) => Vec::new(),
        };
        let interval_ns = (self.environment.limits)(&self.tenant).pushgateway_sample_interval.0;
        let since_ns = (self.arrived_ns - TAKEOVER_NS).saturating_sub(interval_ns);
        local_copy::is_current(&self.environment, &self.tenant, &groups, since_ns).await
    }

    /// Applies `changes` in their order, and stores them with one write.
    pub async fn commit(&mut self, changes: Arc<[Change]>) -> Result<Commit> {
        let is_own = matches!(&*changes, [Change::Expire(_) | Change::ApplyRules(_)]);
        for attempt in 0..ATTEMPTS {
            let is_refreshed = attempt > 0 || self.current_ns.is_none();
            if is_refreshed {
                self.refresh().await?;
            }
            let (changes, needs_all) = (changes.clone(), self.collection.needs_all_records());
            let now_ns = self.environment.clock.now_ns();
            let plan = move |groups: &mut Groups| {
                let all = if needs_all { groups.records() } else { Vec::new() };
                let results: Vec<_> =
                    changes.iter().map(|change| groups.apply(change, now_ns / MS_NS)).collect();
                (all, results, groups.changed_records())
            };
            let (all, results, records) = self.with_groups(plan).await;
            if records.is_empty() {
                // Without a write, only a read shows that the answer to a client rests on the newest version.
                match (is_own, is_refreshed) {
                    (true, _) => {}
                    (false, true) => self.documents.check_current()?,
                    (false, false) => continue,
                }
                return Ok(Commit { results, new_families: Vec::new() });
            }
            let written = self.collection.write(&records, &|| Ok(all.clone())).await;
            self.is_in_doubt = !matches!(written, Ok(true));
            if !self.is_in_doubt {
                self.current_ns = Some(now_ns);
                if !std::mem::replace(&mut self.has_written, true) {
                    // Other nodes must know of the tenant before they can take it over.
                    self.environment.bucket.announce_change().await;
                }
                return Ok(Commit { results, new_families: self.with_groups(Groups::confirm).await });
            }
            self.with_groups(Groups::roll_back).await;
            written?;
        }
        Err(contested())
    }

    /// Deletes the earlier versions of the document, which can have deleted groups and unmasked values.
    pub async fn erase_history(&mut self) -> Result<()> {
        for attempt in 0..ATTEMPTS {
            if attempt > 0 || self.current_ns.is_none() {
                self.refresh().await?;
            }
            if self.version() == 0 {
                return Ok(());
            }
            let all = self.with_groups(|groups| groups.records()).await;
            if self.collection.erase_history(&|| Ok(all.clone())).await? {
                // Other nodes have the earlier versions in their local copies.
                self.environment.bucket.announce_change().await;
                return Ok(());
            }
        }
        Err(contested())
    }

    async fn with_groups<T: Send + 'static>(&self, job: impl FnOnce(&mut Groups) -> T + Send + 'static) -> T {
        let groups = self.groups.clone();
        task::run_blocking(move || job(&mut groups.lock())).await
    }
}

fn contested() -> Error {
    Error::unavailable("another node is changing the Pushgateway groups of the tenant; try again")
}
