//! The stored ingest rules: one document for each tenant (`docs/internals/format/document.md`), which every node keeps in memory.
//!
//! A rule may mask secrets, so a node that does not know the rules of a tenant rejects its pushes. It learns them from the bucket, and
//! during an outage from its local copy.

mod edit;

pub use edit::{Edit, TEXT_BYTES};

use crate::{HashKey, IngestRule, RuleSet, StoredRules};
use base::{Clock, Error, ErrorKind, Result};
use futures_util::stream::{self, StreamExt as _};
use model::{BoxFuture, Tenant};
use parking_lot::RwLock;
use quota::{Charge, ObjectKind, Quotas};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tenant_state::{Documents, Erasure, Holder};
use tokio::sync::watch;
use tokio::time::timeout;

/// Time for which a push waits for the first listing.
const FIRST_LISTING_TIMEOUT: Duration = Duration::from_secs(5);

const READS_AT_ONCE: usize = 8;

/// Memory of parsed rules, as a multiple of their text.
const PARSED_FACTOR: u64 = 16;

/// The newest version by tenant. This state belongs to [`tenant_state::StateKind::IngestRules`].
type Versions = BTreeMap<Tenant, u64>;

/// Content of a document.
#[derive(Default, Serialize, Deserialize)]
struct Content {
    rules: Vec<IngestRule>,
    updated_ns: i64,
    updated_by: String,
    #[serde(default)]
    saved_ns: SaveTimes,
}

/// The newest times at which each rule was saved, by its name.
type SaveTimes = BTreeMap<String, Vec<i64>>;

/// One version of the rules of a tenant.
#[derive(Default)]
pub struct RuleList {
    /// Version of the document; 0 if there is none.
    pub version: u64,
    /// Rules in the order in which they run.
    pub rules: Arc<[IngestRule]>,
    /// Time of the last change.
    pub updated_ns: i64,
    /// Author of the last change; empty on a server without authentication.
    pub updated_by: String,
    saved_ns: SaveTimes,
    /// Size of the document.
    text_bytes: u64,
    /// Reason why the document cannot be read.
    damage: Option<String>,
    compile_error: OnceLock<Option<String>>,
    _charge: Option<Charge>,
}

impl RuleList {
    /// Reason why the rules cannot be applied. The first call compiles them.
    pub fn error(&self, key: &HashKey) -> Option<&str> {
        let compile = || RuleSet::compile(&self.rules, key).err().map(|error| error.to_string());
        self.damage.as_deref().or_else(|| self.compile_error.get_or_init(compile).as_deref())
    }

    /// The most recent times at which the rule `name` was saved. If the document has no save times, the time of its last change is used.
    pub fn saved_ns(&self, name: &str) -> Vec<i64> {
        self.saved_ns.get(name).cloned().unwrap_or_else(|| vec![self.updated_ns])
    }

    /// Checks that the document could be read.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn check_intact(&self) -> Result<()> {
        self.damage.as_ref().map_or(Ok(()), |damage| Err(Error::unavailable(damage)))
    }

    fn damaged(version: u64, cause: &dyn std::fmt::Display) -> Self {
        let damage = format!(
            "the stored ingest rules are damaged, or a newer release has written them: {cause}; \
             upgrade this server, or replace them with PUT /trefoil/api/v1/ingest_rules"
        );
        Self { version, damage: Some(damage), ..Self::default() }
    }
}

/// The stored rules of all tenants.
pub struct IngestRuleStore {
    documents: Documents,
    quotas: Quotas,
    clock: Clock,
    /// `None` until a listing has reported which tenants have rules.
    listed: watch::Sender<Option<Versions>>,
    /// The rules of each tenant. A list is never replaced by an older version, so neither a slow read nor a lost object reverts a rule.
    /// This state belongs to [`tenant_state::StateKind::IngestRules`].
    lists: RwLock<BTreeMap<Tenant, Arc<RuleList>>>,
    empty: Arc<RuleList>,
}

impl IngestRuleStore {
    /// A store in `documents`.
    pub fn new(documents: Documents, quotas: Quotas, clock: Clock) -> Self {
        let (lists, empty) = Default::default();
        Self { documents, quotas, clock, listed: watch::Sender::new(None), lists, empty }
    }

    /// Follows the changes of other processes. Never returns.
    pub fn run(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move { self.documents.follow(&|| self.refresh()).await })
    }

    /// Lists all tenants at once, and reads the documents that have changed.
    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let listing = self.documents.watched_versions("").await?;
            let with_tenant = |(name, version): (String, u64)| Some((Tenant::new(&name).ok()?, version));
            let versions: Versions = listing.into_iter().filter_map(with_tenant).collect();
            let mut changed = versions.clone();
            changed.retain(|tenant, version| {
                let known = self.known(tenant);
                // A damaged document is read again, because only the local copy may have been damaged.
                known.version < *version || known.damage.is_some()
            });
            self.listed.send_modify(|listed| listed.get_or_insert_default().extend(versions));
            let load = |tenant: Tenant| async move { self.load(&tenant).await.map(drop) };
            let results: Vec<_> =
                stream::iter(changed.into_keys()).map(load).buffer_unordered(READS_AT_ONCE).collect().await;
            results.into_iter().collect()
        })
    }

    /// The rules of `tenant` that this process has in memory.
    pub fn known(&self, tenant: &Tenant) -> Arc<RuleList> {
        self.lists.read().get(tenant).unwrap_or(&self.empty).clone()
    }

    /// Reads the newest rules of `tenant`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn load<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<Arc<RuleList>>> {
        Box::pin(async move {
            let name = tenant.as_str();
            match self.documents.read(name).await {
                Ok(None) => {}
                Ok(Some(document)) => {
                    self.install(tenant, document.version, &String::from_utf8_lossy(&document.content));
                }
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    let version = self.documents.versions(name).await?.remove(name).unwrap_or(1);
                    self.keep(tenant, RuleList::damaged(version, &error));
                }
                Err(error) => return Err(error),
            }
            Ok(self.known(tenant))
        })
    }

    fn install(&self, tenant: &Tenant, version: u64, text: &str) {
        let list = match serde_json::from_str(text) {
            Ok(Content { rules, updated_ns, updated_by, saved_ns }) => {
                let mut charge = self.quotas.charge(tenant, ObjectKind::IngestRule);
                let text_bytes = text.len() as u64;
                charge.set(if rules.is_empty() { 0 } else { text_bytes * PARSED_FACTOR });
                RuleList {
                    version,
                    rules: rules.into(),
                    updated_ns,
                    updated_by,
                    saved_ns,
                    text_bytes,
                    _charge: Some(charge),
                    ..RuleList::default()
                }
            }
            Err(error) => RuleList::damaged(version, &error),
        };
        self.keep(tenant, list);
    }

    /// Caches `list` if it is newer than the known list, or if it is an intact copy of a version that was
    /// damaged.
    fn keep(&self, tenant: &Tenant, list: RuleList) {
        let rank = |list: &RuleList| (list.version, list.damage.is_none());
        let mut lists = self.lists.write();
        if lists.get(tenant).is_none_or(|known| rank(known) < rank(&list)) {
            if let Some(error) = &list.damage {
                tracing::error!(%tenant, error, "the pushes of a tenant are rejected");
            }
            lists.insert(tenant.clone(), Arc::new(list));
        }
    }

    /// Whether the listing has a document of `tenant`.
    async fn is_listed(&self, tenant: &Tenant) -> Result<bool> {
        let find = || self.listed.borrow().as_ref().map(|listed| listed.contains_key(tenant));
        if find().is_none() {
            let mut changes = self.listed.subscribe();
            let _ = timeout(FIRST_LISTING_TIMEOUT, changes.wait_for(Option::is_some)).await;
        }
        find().ok_or_else(|| {
            Error::unavailable(
                "this server has not read the ingest rules from the bucket yet, and stores nothing that they might mask; \
                 send the push again later",
            )
        })
    }
}

impl StoredRules for IngestRuleStore {
    fn rules<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<Arc<[IngestRule]>>> {
        Box::pin(async move {
            self.documents.refresh_if_old(|| self.refresh()).await;
            let is_listed = self.is_listed(tenant).await?;
            let mut list = self.known(tenant);
            if is_listed && list.version == 0 {
                list = self.load(tenant).await?;
                if list.version == 0 {
                    // The local copy lacks a document that an earlier listing had.
                    self.documents.check_current()?;
                }
            }
            list.check_intact()?;
            Ok(list.rules.clone())
        })
    }
}

impl Holder for IngestRuleStore {
    fn erase<'a>(&'a self, _: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Reads the emptied rules now, so that they do not apply to the first pushes of a new tenant with this name.
    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        // If this fails, the background watcher reads the rules later and reports the cause.
        Box::pin(async move { drop(self.load(tenant).await) })
    }
}

#[cfg(test)]
mod tests;
