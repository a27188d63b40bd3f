//! Rule groups that clients manage over the APIs of Loki and Mimir, kept in the bucket.
//!
//! Each tenant has one document for each API, with a record for each group, and an index of it in memory.
//! `set_group` checks the limits and the owner, writes the record, and then passes the group to the `Ruler`.
//! If another node has written first, it reads the document and tries again. `follow` applies the changes of
//! other nodes in the same way.

mod admission;
mod catch_up;
mod document;
mod edit;
mod index;
mod ownership;

pub use document::{NO_GROUPS, StoredGroup, group_records};
pub use edit::RuleEdit;

use crate::file::{GroupDraft, RuleGroup};
use crate::group::{GroupKey, Origin};
use crate::owner::{Caller, Owner};
use crate::ruler::Ruler;
use admission::Admission;
use base::{Error, ErrorKind, Result};
use document::{Change, Loader};
use index::GroupIndex;
use label_access::Policy;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tenant_state::collection::{Collection, Record, UpdateContent};
use tenant_state::{Documents, Erasure, Holder, Turn};
use tokio::sync::watch;

/// Groups of all tenants.
pub struct RuleStore {
    documents: Documents,
    ruler: Arc<Ruler>,
    /// Whether groups may read the data of other tenants.
    allows_source_tenants: bool,
    /// Whether all documents were read once.
    is_read: watch::Sender<bool>,
    /// The groups of each tenant and API. This state has the kind [`tenant_state::StateKind::RuleGroups`].
    tenants: Mutex<BTreeMap<(Tenant, Origin), Arc<TenantRules>>>,
}

/// Rules of one tenant and API.
struct TenantRules {
    tenant: Tenant,
    origin: Origin,
    document: String,
    /// Locked for a read and for an attempt to write. Requests that read do not wait for it.
    collection: tokio::sync::Mutex<Collection>,
    /// The collection's version, which can be read without its lock.
    version: AtomicU64,
    index: Mutex<GroupIndex>,
}

/// A request to add or replace a group.
struct GroupWrite<'a> {
    namespace: &'a str,
    text: String,
    caller: &'a Caller<'a>,
    /// The group that an earlier attempt has parsed.
    parsed: Mutex<Option<Arc<StoredGroup>>>,
}

impl RuleStore {
    /// Creates a store that keeps groups in `documents` and gives them to `ruler`.
    pub fn new(documents: Documents, ruler: Arc<Ruler>, allows_source_tenants: bool) -> Self {
        Self {
            documents,
            ruler,
            allows_source_tenants,
            is_read: watch::Sender::new(false),
            tenants: Mutex::default(),
        }
    }

    /// Reads the groups that other processes have changed. The other functions fail until it has succeeded once.
    ///
    /// # Errors
    /// Errors of the bucket. Damaged documents are logged, and the others are read.
    pub fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        self.refresh_after(Box::pin(async {}))
    }

    /// Follows the changes of other processes. If groups have changed, `prepare` runs before the ruler gets them. Never returns.
    pub fn follow<'a>(&'a self, prepare: &'a (dyn Fn() -> BoxFuture<'a, ()> + Sync)) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.documents.follow(&|| self.refresh_after(prepare())).await })
    }

    fn refresh_after<'a>(&'a self, prepare: BoxFuture<'a, ()>) -> BoxFuture<'a, Result<()>> {
        let mut prepare = Some(prepare);
        Box::pin(async move {
            let mut unavailable = Ok(());
            for (name, version) in self.documents.watched_versions("").await? {
                let Some((tenant, origin)) = document_key(&name) else { continue };
                let rules = self.open(&tenant, origin);
                if rules.version.load(Ordering::Relaxed) >= version {
                    continue;
                }
                if let Some(prepare) = prepare.take() {
                    prepare.await;
                }
                match self.read(&rules, &mut *rules.collection.lock().await).await {
                    Ok(()) => {}
                    // Continues, because the local copy may still have the rules of other tenants.
                    Err(error) if error.kind() == ErrorKind::Unavailable => unavailable = Err(error),
                    Err(error) => {
                        tracing::error!(%error, document = name, "cannot read the rules of a tenant");
                    }
                }
            }
            unavailable?;
            self.is_read.send_replace(true);
            self.ruler.set_loaded(crate::group::GroupSource::Api, true);
            Ok(())
        })
    }

    /// Whether the groups of all tenants were read once.
    pub fn is_read(&self) -> bool {
        *self.is_read.borrow()
    }

    /// Returns `tenant`'s groups in the API `origin`: the groups in `namespace`, or without one all groups,
    /// ordered by namespace.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before they were read.
    pub fn groups(
        &self,
        tenant: &Tenant,
        origin: Origin,
        namespace: Option<&str>,
    ) -> Result<Vec<Arc<StoredGroup>>> {
        Ok(self.find(tenant, origin)?.map(|rules| rules.index.lock().list(namespace)).unwrap_or_default())
    }

    /// One group.
    ///
    /// # Errors
    /// The errors of [`RuleStore::groups`].
    pub fn group(
        &self,
        tenant: &Tenant,
        origin: Origin,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Arc<StoredGroup>>> {
        Ok(self.find(tenant, origin)?.and_then(|rules| rules.index.lock().get(namespace, name)))
    }

    /// Adds the group in the YAML `text` to a namespace, or replaces the group of the same name, which keeps its owner.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an invalid group, [`ErrorKind::Limit`] beyond the tenant's limits, and errors of the bucket.
    pub fn set_group<'a>(
        &'a self,
        tenant: &'a Tenant,
        origin: Origin,
        namespace: &'a str,
        text: String,
        caller: &'a Caller<'a>,
    ) -> BoxFuture<'a, Result<Arc<StoredGroup>>> {
        Box::pin(async move {
            self.find(tenant, origin)?;
            let rules = self.open(tenant, origin);
            let request = GroupWrite { namespace, text, caller, parsed: Mutex::default() };
            let result =
                self.documents.change(&rules.document, |turn| self.try_write(turn, &rules, &request)).await;
            self.close_if_unused(&rules);
            result
        })
    }

    /// Removes the tenant's entry after a request that has stored nothing, if only the map and the caller still refer to it.
    fn close_if_unused(&self, rules: &Arc<TenantRules>) {
        let mut tenants = self.tenants.lock();
        if rules.version.load(Ordering::Relaxed) == 0 && Arc::strong_count(rules) == 2 {
            tenants.remove(&(rules.tenant.clone(), rules.origin));
        }
    }

    async fn try_write(
        &self,
        turn: Turn<'_>,
        rules: &TenantRules,
        request: &GroupWrite<'_>,
    ) -> Result<Option<Arc<StoredGroup>>> {
        let mut collection = rules.collection.lock().await;
        if turn.is_repeated() {
            self.read(rules, &mut collection).await?;
        }
        let stored = self.parse(rules, &mut collection, request).await?;
        if !write(turn, rules, &mut collection, std::slice::from_ref(&stored.record)).await? {
            *request.parsed.lock() = Some(stored);
            return Ok(None);
        }
        self.apply(rules, Change::Set(stored.clone()));
        Ok(Some(stored))
    }

    /// Parses the group of `request` and sets its owner, if the caller's policy and the limits allow it. This
    /// runs only when it is the request's turn, so that waiting requests hold only their bodies.
    async fn parse(
        &self,
        rules: &TenantRules,
        collection: &mut Collection,
        request: &GroupWrite<'_>,
    ) -> Result<Arc<StoredGroup>> {
        let GroupWrite { namespace, text, caller, parsed } = request;
        let owner = |name: &str| {
            ownership::owner_after_save(rules.index.lock().get(namespace, name).as_deref(), caller)
        };
        // A retry reuses the group that an earlier attempt has parsed, if its owner would still be the same.
        let earlier = parsed.lock().take();
        if let Some(stored) = earlier
            && owner(&stored.group.key.name)? == stored.group.definition.owner
        {
            self.admission(rules, namespace, &stored.group.key.name).check_counts(stored.size)?;
            return Ok(stored);
        }
        let draft = self.ruler.environment().shares.decode(&rules.tenant, text.clone()).await?;
        if !matches!(owner(draft.name()), Ok(None)) {
            // Another node may have created or deleted the group a moment ago.
            self.read(rules, collection).await?;
        }
        let owner = owner(draft.name())?;
        let stored = self.admit(rules, namespace, draft, owner).await?;
        ownership::check(&stored.group, caller)?;
        if stored.size.slos > 0 {
            admission::check_slo_names(&stored.group, &self.ruler.groups(&rules.tenant))?;
        }
        Ok(Arc::new(stored))
    }

    /// Parses a group if the limits allow it. Each step is checked before the next, more expensive one.
    async fn admit(
        &self,
        rules: &TenantRules,
        namespace: &str,
        draft: GroupDraft,
        owner: Option<Owner>,
    ) -> Result<StoredGroup> {
        let admission = self.admission(rules, namespace, draft.name());
        admission.check_counts(draft.counts())?;
        admission.check_interval(draft.interval())?;
        let key = GroupKey::new(&rules.tenant, rules.origin, namespace, draft.name());
        let (mut size, key, draft) =
            base::task::run_blocking(move || (draft.size(&key.namespace), key, draft)).await;
        size.bytes += owner.as_ref().map_or(0, |owner| owner.encode().len() as u64);
        let charge = admission.charge(size)?;
        let ruler = self.ruler.clone();
        let parse = move || {
            let definition = RuleGroup { owner, ..draft.check()? };
            StoredGroup::new(Arc::new(ruler.parse(key, definition)?.with_charge(charge)), size)
        };
        let stored = base::task::run_blocking(parse).await?;
        if !stored.group.definition.source_tenants.is_empty() && !self.allows_source_tenants {
            return Err(Error::invalid(
                "the group has source_tenants, but rules may not read other tenants; set \
                 ruler.tenant_federation.enabled to allow it",
            ));
        }
        let replaced = admission.old.map(|old| Arc::downgrade(&old.group)).unwrap_or_default();
        Ok(StoredGroup { replaced, ..stored })
    }

    fn admission<'a>(&'a self, rules: &'a TenantRules, namespace: &'a str, name: &str) -> Admission<'a> {
        let tenant = &rules.tenant;
        let limits = self.ruler.engines().limits_of(&rules.tenant);
        let quotas = &self.ruler.environment().quotas;
        let index = rules.index.lock();
        Admission { quotas, limits, tenant, namespace, totals: index.totals, old: index.get(namespace, name) }
    }

    /// Removes the group `name`, or all groups of the namespace, as far as they are within `policy`.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] with the text of Loki, and errors of the bucket.
    pub fn delete<'a>(
        &'a self,
        tenant: &'a Tenant,
        origin: Origin,
        namespace: &'a str,
        name: Option<&'a str>,
        policy: &'a Policy,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let text = if name.is_some() { "group does not exist" } else { "group namespace does not exist" };
            let rules = &*self.find(tenant, origin)?.ok_or_else(|| Error::new(ErrorKind::Missing, text))?;
            let deleted = self.documents.change(&rules.document, |turn| async move {
                let mut collection = rules.collection.lock().await;
                if turn.is_repeated() {
                    self.read(rules, &mut collection).await?;
                }
                let mut groups = match name {
                    Some(name) => Vec::from_iter(rules.index.lock().get(namespace, name)),
                    None => rules.index.lock().list(Some(namespace)),
                };
                groups.retain(|stored| stored.group.is_within(policy));
                if groups.is_empty() {
                    // An earlier attempt may have been stored although it seemed to fail.
                    return if turn.is_repeated() {
                        Ok(Some(()))
                    } else {
                        Err(Error::new(ErrorKind::Missing, text))
                    };
                }
                let deletions: Vec<_> = groups.iter().map(|stored| stored.deletion()).collect();
                if !write(turn, rules, &mut collection, &deletions).await? {
                    return Ok(None);
                }
                groups.iter().for_each(|stored| self.remove(rules, namespace, &stored.group.key.name));
                Ok(Some(()))
            });
            deleted.await
        })
    }

    fn find(&self, tenant: &Tenant, origin: Origin) -> Result<Option<Arc<TenantRules>>> {
        if self.is_read() {
            Ok(self.tenants.lock().get(&(tenant.clone(), origin)).cloned())
        } else {
            Err(Error::unavailable("the rules are not read yet"))
        }
    }

    fn open(&self, tenant: &Tenant, origin: Origin) -> Arc<TenantRules> {
        let new = || {
            let api = DOCUMENTS.iter().find(|(known, _)| *known == origin).map_or("file", |(_, name)| name);
            let document = format!("{tenant}/{api}");
            let collection = Collection::new(self.documents.clone(), &document, document::FRAME).into();
            let (version, index) = Default::default();
            Arc::new(TenantRules { tenant: tenant.clone(), origin, document, collection, version, index })
        };
        self.tenants.lock().entry((tenant.clone(), origin)).or_insert_with(new).clone()
    }

    /// Reads and applies the changes that other processes have written.
    async fn read(&self, rules: &TenantRules, collection: &mut Collection) -> Result<()> {
        let update = collection.read().await?;
        let loader = Loader { ruler: self.ruler.clone(), tenant: rules.tenant.clone(), origin: rules.origin };
        match update.content.clone() {
            UpdateContent::Whole(content) => {
                let known = rules.index.lock().list(None);
                self.replace_all(
                    rules,
                    base::task::run_blocking(move || loader.document(&content, &known)).await?,
                );
            }
            UpdateContent::Changes(records) => {
                let parse =
                    move || records.iter().map(|record| loader.change(record)).collect::<Result<Vec<_>>>();
                base::task::run_blocking(parse)
                    .await?
                    .into_iter()
                    .for_each(|change| self.apply(rules, change));
            }
        }
        collection.advance(update);
        rules.version.store(collection.version(), Ordering::Relaxed);
        Ok(())
    }

    fn replace_all(&self, rules: &TenantRules, groups: Vec<Arc<StoredGroup>>) {
        let mut index = GroupIndex::default();
        for stored in groups {
            index.insert(self.start(rules, stored));
        }
        let before = rules.index.lock().list(None);
        let keys = before.iter().map(|stored| &stored.group.key);
        keys.filter(|key| index.get(&key.namespace, &key.name).is_none())
            .for_each(|key| self.ruler.remove_group(key));
        *rules.index.lock() = index;
    }

    fn apply(&self, rules: &TenantRules, change: Change) {
        match change {
            Change::Set(stored) => {
                let stored = self.start(rules, stored);
                rules.index.lock().insert(stored);
            }
            Change::Delete { namespace, name } => self.remove(rules, &namespace, &name),
        }
    }

    /// Passes `new` to the ruler, unless the known version has the same record and can keep running. Returns the group that is evaluated.
    fn start(&self, rules: &TenantRules, new: Arc<StoredGroup>) -> Arc<StoredGroup> {
        let known = rules.index.lock().get(&new.group.key.namespace, &new.group.key.name);
        known.filter(|known| known.record == new.record).unwrap_or_else(|| {
            self.ruler.set_group(new.group.clone());
            new
        })
    }

    fn remove(&self, rules: &TenantRules, namespace: &str, name: &str) {
        let removed = rules.index.lock().remove(namespace, name);
        if let Some(stored) = removed {
            self.ruler.remove_group(&stored.group.key);
        }
    }
}

impl Holder for RuleStore {
    fn erase<'a>(&'a self, _: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Reloads the tenant's emptied documents at once, so that none of its groups writes further data.
    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            for (origin, _) in DOCUMENTS {
                let Ok(Some(rules)) = self.find(tenant, origin) else { continue };
                // After a failure, the follower reads them and reports the cause.
                let _ = self.read(&rules, &mut *rules.collection.lock().await).await;
            }
        })
    }
}

/// Writes `changes`. Returns `false` if another process has changed the document first.
async fn write(
    turn: Turn<'_>,
    rules: &TenantRules,
    collection: &mut Collection,
    changes: &[Record],
) -> Result<bool> {
    let all = || Ok(rules.index.lock().list(None).iter().map(|stored| stored.record.clone()).collect());
    let is_written = turn.write(collection, changes, &all).await?;
    rules.version.store(collection.version(), Ordering::Relaxed);
    Ok(is_written)
}

/// The document name for each API. The full name is `TENANT/NAME`.
const DOCUMENTS: [(Origin, &str); 2] = [(Origin::LokiApi, "loki"), (Origin::PrometheusApi, "prometheus")];

fn document_key(name: &str) -> Option<(Tenant, Origin)> {
    let (tenant, api) = name.split_once('/')?;
    let (origin, _) = DOCUMENTS.iter().find(|(_, name)| *name == api)?;
    Some((Tenant::new(tenant).ok()?, *origin))
}

#[cfg(test)]
mod tests;
