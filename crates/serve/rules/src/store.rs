//! Groups that clients manage over the APIs of Loki and Mimir, kept in the bucket.

use crate::file::{Namespaces, RuleGroup, parse_namespaces, to_yaml};
use crate::group::{GroupKey, Origin};
use crate::ruler::Ruler;
use base::{Error, ErrorKind, Result};
use bucket::Documents;
use model::{BoxFuture, Limits, Tenant, TenantLimits};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Attempts to change the rules of a tenant while others change them, too.
const CHANGE_ATTEMPTS: usize = 10;

/// Groups of all tenants.
pub struct RuleStore {
    documents: Documents,
    ruler: Arc<Ruler>,
    limits: TenantLimits,
    /// Whether groups may read the data of other tenants.
    allows_source_tenants: bool,
    /// Groups by tenant and API; `None` until they were read.
    loaded: Mutex<Option<BTreeMap<(Tenant, Origin), LoadedRules>>>,
}

/// Rules of one tenant and API.
#[derive(Clone, Default)]
struct LoadedRules {
    /// Version of the document.
    version: u64,
    namespaces: Arc<Namespaces>,
}

impl RuleStore {
    /// Creates a store that keeps groups in `documents` and gives them to `ruler`.
    pub fn new(
        documents: Documents,
        ruler: Arc<Ruler>,
        limits: TenantLimits,
        allows_source_tenants: bool,
    ) -> Self {
        Self { documents, ruler, limits, allows_source_tenants, loaded: Mutex::default() }
    }

    /// Reads the groups that other processes have changed. Must be called once before all other functions.
    ///
    /// # Errors
    /// Errors of the bucket. Damaged documents are logged, and the others are read.
    pub fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            for (name, version) in self.documents.watched_versions("").await? {
                let Some(key) = document_key(&name) else { continue };
                let known = self.loaded.lock().as_ref().and_then(|loaded| Some(loaded.get(&key)?.version));
                if known.is_some_and(|known| known >= version) {
                    continue;
                }
                match self.read(&key).await {
                    Ok(rules) => self.apply(&key, rules),
                    Err(error) if error.kind() == ErrorKind::Unavailable => return Err(error),
                    Err(error) => {
                        tracing::error!(%error, document = name, "cannot read the rules of a tenant")
                    }
                }
            }
            self.loaded.lock().get_or_insert_default();
            Ok(())
        })
    }

    /// Groups of `tenant` in the API `origin`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before they were read.
    pub fn namespaces(&self, tenant: &Tenant, origin: Origin) -> Result<Arc<Namespaces>> {
        let loaded = self.loaded.lock();
        let loaded = loaded.as_ref().ok_or_else(|| Error::unavailable("the rules are not read yet"))?;
        Ok(loaded.get(&(tenant.clone(), origin)).map(|rules| rules.namespaces.clone()).unwrap_or_default())
    }

    /// Adds a group to a namespace, or replaces the group of the same name.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] beyond the tenant's limits, and errors of the bucket.
    pub fn set_group<'a>(
        &'a self,
        tenant: &'a Tenant,
        origin: Origin,
        namespace: &'a str,
        group: RuleGroup,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if !group.source_tenants.is_empty() && !self.allows_source_tenants {
                return Err(Error::invalid(
                    "the group has source_tenants, but rules may not read other tenants; set \
                 ruler.tenant_federation.enabled to allow it",
                ));
            }
            let limits = (self.limits)(tenant);
            check_rule_count(&limits, &group)?;
            self.change(tenant, origin, |namespaces| {
                let groups = namespaces.entry(namespace.to_owned()).or_default();
                match groups.iter_mut().find(|known| known.name == group.name) {
                    Some(known) => *known = group.clone(),
                    None => groups.push(group.clone()),
                }
                check_group_count(&limits, namespaces)
            })
            .await
        })
    }

    /// Removes a group.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] with the text of Loki, and errors of the bucket.
    pub fn delete_group<'a>(
        &'a self,
        tenant: &'a Tenant,
        origin: Origin,
        namespace: &'a str,
        name: &'a str,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.change(tenant, origin, |namespaces| {
                let missing = || Error::new(ErrorKind::Missing, "group does not exist");
                let groups = namespaces.get_mut(namespace).ok_or_else(missing)?;
                let at = groups.iter().position(|group| group.name == name).ok_or_else(missing)?;
                groups.remove(at);
                if groups.is_empty() {
                    namespaces.remove(namespace);
                }
                Ok(())
            })
            .await
        })
    }

    /// Removes all groups of a namespace.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] with the text of Loki, and errors of the bucket.
    pub fn delete_namespace<'a>(
        &'a self,
        tenant: &'a Tenant,
        origin: Origin,
        namespace: &'a str,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.change(tenant, origin, |namespaces| match namespaces.remove(namespace) {
                Some(_) => Ok(()),
                None => Err(Error::new(ErrorKind::Missing, "group namespace does not exist")),
            })
            .await
        })
    }

    /// Changes the groups of a tenant. If another process changes them first, `edit` is applied to its version.
    async fn change(
        &self,
        tenant: &Tenant,
        origin: Origin,
        edit: impl Fn(&mut Namespaces) -> Result<()>,
    ) -> Result<()> {
        let key = (tenant.clone(), origin);
        let known = self.loaded.lock().as_ref().map(|loaded| loaded.get(&key).cloned().unwrap_or_default());
        let mut rules = known.ok_or_else(|| Error::unavailable("the rules are not read yet"))?;
        for _ in 0..CHANGE_ATTEMPTS {
            let mut namespaces = (*rules.namespaces).clone();
            edit(&mut namespaces)?;
            let content = to_yaml(&namespaces)?;
            if self.documents.replace(&document_name(&key), rules.version, content.as_bytes()).await? {
                let version = rules.version + 1;
                self.apply(&key, LoadedRules { version, namespaces: Arc::new(namespaces) });
                return Ok(());
            }
            rules = self.read(&key).await?;
        }
        Err(Error::new(ErrorKind::Conflict, "the rules are changed by others all the time; try again"))
    }

    async fn read(&self, key: &(Tenant, Origin)) -> Result<LoadedRules> {
        let Some(document) = self.documents.read(&document_name(key)).await? else {
            return Ok(LoadedRules::default());
        };
        let text = String::from_utf8_lossy(&document.content);
        let namespaces = parse_namespaces(&text)?;
        Ok(LoadedRules { version: document.version, namespaces: Arc::new(namespaces) })
    }

    /// Gives changed rules to the ruler, unless newer ones are known already.
    fn apply(&self, key: &(Tenant, Origin), rules: LoadedRules) {
        let mut loaded = self.loaded.lock();
        let loaded = loaded.get_or_insert_default();
        if loaded.get(key).is_some_and(|known| known.version >= rules.version) {
            return;
        }
        let (tenant, origin) = key;
        let group_key = |namespace: &String, group: &RuleGroup| GroupKey {
            tenant: tenant.clone(),
            origin: *origin,
            namespace: namespace.clone(),
            name: group.name.clone(),
        };
        let groups = rules.namespaces.iter().flat_map(|(namespace, groups)| {
            groups.iter().map(move |group| (group_key(namespace, group), group.clone()))
        });
        self.ruler.set_groups(|key| key.tenant == *tenant && key.origin == *origin, groups.collect());
        loaded.insert(key.clone(), rules);
    }
}

/// Names of the documents behind the tenant.
const DOCUMENTS: [(Origin, &str); 2] = [(Origin::LokiApi, "loki"), (Origin::PrometheusApi, "prometheus")];

fn document_name((tenant, origin): &(Tenant, Origin)) -> String {
    let name = DOCUMENTS.iter().find(|(known, _)| known == origin).map_or("file", |(_, name)| name);
    format!("{tenant}/{name}")
}

fn document_key(name: &str) -> Option<(Tenant, Origin)> {
    let (tenant, api) = name.split_once('/')?;
    let (origin, _) = DOCUMENTS.iter().find(|(_, name)| *name == api)?;
    Some((Tenant::new(tenant).ok()?, *origin))
}

fn check_rule_count(limits: &Limits, group: &RuleGroup) -> Result<()> {
    let (limit, actual) = (limits.ruler_max_rules_per_rule_group, group.rules.len());
    if limit > 0 && actual > limit {
        let text = format!("per-user rules per rule group limit (limit: {limit} actual: {actual}) exceeded");
        return Err(Error::limit(text));
    }
    Ok(())
}

fn check_group_count(limits: &Limits, namespaces: &Namespaces) -> Result<()> {
    let (limit, actual) =
        (limits.ruler_max_rule_groups_per_tenant, namespaces.values().map(Vec::len).sum::<usize>());
    if limit > 0 && actual > limit {
        let text = format!("per-user rule groups limit (limit: {limit} actual: {actual}) exceeded");
        return Err(Error::limit(text));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
