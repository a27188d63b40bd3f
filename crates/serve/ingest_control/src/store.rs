//! The stored ingest rules: one document for each tenant (`docs/format/document.md`), which every node keeps in memory.
//!
//! A rule may mask secrets, so a node that does not know the rules of a tenant rejects its pushes. It learns them from the bucket, and
//! during an outage from its local copy and from other nodes.

mod edit;
mod peers;

pub use edit::{Edit, TEXT_BYTES};
pub use peers::Peers;

use base::{Clock, Error, ErrorKind, Result};
use bucket::{Bucket, OtherServers};
use futures_util::stream::{self, StreamExt as _};
use ingest_rules::{HashKey, IngestRule, RuleSet, StoredRules};
use model::{BoxFuture, Tenant};
use parking_lot::RwLock;
use quota::{Charge, ObjectKind, Quotas};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tenant_state::Documents;
use tenant_state::documents::Freshness;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// Part of the bucket with the documents.
pub const FOLDER: &str = "ingest-rules";

/// Time between two decisions whether to refresh. They need no request.
const TICK: Duration = Duration::from_secs(1);

/// Age of a usable change mark in a cluster. Reads of the mark by other tasks count too.
const MARK_AGE: Duration = Duration::from_secs(5);

/// Time for which a push waits for the first listing.
const FIRST_LISTING_TIMEOUT: Duration = Duration::from_secs(5);

const READS_AT_ONCE: usize = 8;

/// Memory of parsed rules, as a multiple of their text.
const PARSED_FACTOR: u64 = 16;

/// Newest version by tenant.
type Versions = BTreeMap<Tenant, u64>;

/// Content of a document.
#[derive(Default, Serialize, Deserialize)]
struct Content {
    rules: Vec<IngestRule>,
    updated_ns: i64,
    updated_by: String,
}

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
    text: String,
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
    bucket: Bucket,
    documents: Documents,
    quotas: Quotas,
    clock: Clock,
    /// `None` until a listing has reported which tenants have rules.
    listed: watch::Sender<Option<Versions>>,
    /// Versions only rise here, so neither a slow read nor a lost object takes a rule back.
    lists: RwLock<BTreeMap<Tenant, Arc<RuleList>>>,
    empty: Arc<RuleList>,
    freshness: Freshness,
    peers: OnceLock<Box<dyn Peers>>,
}

impl IngestRuleStore {
    /// A store in `documents`.
    pub fn new(documents: Documents, quotas: Quotas, clock: Clock) -> Self {
        let (bucket, listed) = (documents.bucket().clone(), watch::Sender::new(None));
        let (lists, empty, freshness, peers) = Default::default();
        Self { bucket, documents, quotas, clock, listed, lists, empty, freshness, peers }
    }

    /// Follows the changes of other processes. Never returns.
    pub fn run(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let (mut last_mark, mut due, mut has_failed) = (None, Instant::now(), false);
            loop {
                let began_ns = self.clock.now_ns();
                let uses_mark =
                    self.bucket.other_servers() == OtherServers::Announcing && self.bucket.outage().is_none();
                let mark = if uses_mark { self.bucket.change_mark(MARK_AGE).await } else { None };
                if mark != last_mark || Instant::now() >= due {
                    let error = self.refresh().await.err();
                    if let Some(error) = error.as_ref().filter(|_| !has_failed) {
                        tracing::warn!(%error, "cannot read the stored ingest rules; will try again");
                    }
                    has_failed = error.is_some();
                    let is_local = self.bucket.local_directory().is_some() || self.bucket.outage().is_some();
                    let pause_s = match mark {
                        _ if has_failed || is_local => 2,
                        Some(_) => 60,
                        None => 10,
                    };
                    (last_mark, due) = (mark, Instant::now() + Duration::from_secs(pause_s));
                }
                self.freshness.note(began_ns);
                sleep(TICK).await;
            }
        })
    }

    /// Lists all tenants at once, and reads the documents that have changed.
    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let listing = self.documents.watched_versions("").await;
            // The local copy lacks the changes from the time in which this node was down.
            if listing.is_err() || self.documents.check_current().is_err() {
                self.ask_peers().await;
            }
            let with_tenant = |(name, version): (String, u64)| Some((Tenant::new(&name).ok()?, version));
            let versions: Versions = listing?.into_iter().filter_map(with_tenant).collect();
            let mut changed = versions.clone();
            changed.retain(|tenant, version| {
                let known = self.known(tenant);
                // The damage may have been in the local copy alone.
                known.version < *version || known.damage.is_some()
            });
            self.note_listing(versions);
            let load = |tenant: Tenant| async move { self.load(&tenant).await.map(drop) };
            let results: Vec<_> =
                stream::iter(changed.into_keys()).map(load).buffer_unordered(READS_AT_ONCE).collect().await;
            results.into_iter().collect()
        })
    }

    fn note_listing(&self, versions: Versions) {
        self.listed.send_modify(|listed| listed.get_or_insert_default().extend(versions));
    }

    fn known(&self, tenant: &Tenant) -> Arc<RuleList> {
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
            Ok(Content { rules, updated_ns, updated_by }) => {
                let mut charge = self.quotas.charge(tenant, ObjectKind::IngestRule);
                charge.set(text.len() as u64 * PARSED_FACTOR);
                let (rules, text, _charge) = (rules.into(), text.to_owned(), Some(charge));
                RuleList { version, rules, updated_ns, updated_by, text, _charge, ..RuleList::default() }
            }
            Err(error) => RuleList::damaged(version, &error),
        };
        self.keep(tenant, list);
    }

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
            if self.freshness.is_old(&self.clock) {
                self.freshness.ensure(&self.clock, self.refresh()).await;
            }
            let is_listed = self.is_listed(tenant).await?;
            let mut list = self.known(tenant);
            if is_listed && list.version == 0 {
                list = self.load(tenant).await?;
                if list.version == 0 {
                    // Another node has listed a document that the local copy lacks.
                    self.documents.check_current()?;
                }
            }
            list.check_intact()?;
            Ok(list.rules.clone())
        })
    }
}

#[cfg(test)]
mod tests;
