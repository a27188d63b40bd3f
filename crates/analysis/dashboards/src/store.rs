//! The dashboards, folders and saved views of tenants. They are JSON documents that change as a whole
//! (`tenant_state::Documents`).
//!
//! A dashboard is looked up in this order: the files of `trefoil.dashboards_directory`, the dashboards
//! provided from ConfigMaps, the stored documents, and the automatic dashboards. Only stored documents can be
//! changed. A document's name is usually derived from its uid (`name_of`). Where it is not, the uid is an
//! alias, which the tenant's in-memory `Index` resolves.

mod access;
mod automatic;
mod files;
mod history;
mod index;
mod objects;
mod refresh;
mod write;

pub use access::{FolderAccess, FolderRule};
pub use automatic::AutomaticDashboards;
pub use history::Version;
pub use refresh::reads_at_once;

use crate::entry::{Entry, name_of};
use crate::provisioned::{ProvidedDashboards, ProvisionedDashboards};
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{ByteBudget, Error, Result};
use bytes::Bytes;
use files::Files;
use index::Index;
use model::{BoxFuture, Tenant};
use objects::Objects;
use parking_lot::{Mutex, MutexGuard};
use quota::{ObjectKind, Quotas};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{Document, Documents, Erasure, Holder};

/// Longest name.
const NAME_CHARS_MAX: usize = 100;

/// Time after which an index is dropped, unless a request uses it. The next request reads the documents again.
const INDEX_AGE_NS_MAX: i64 = HOUR_NS;

/// Maximum delay until a lookup by uid finds a newly added dashboard file. Lists show a new file immediately.
const FILES_AGE_MAX: Duration = Duration::from_secs(1);

/// Kind of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Dashboard,
    View,
    Folder,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Dashboard, Self::View, Self::Folder];

    /// Name in the paths of stored documents.
    pub fn name(self) -> &'static str {
        match self {
            Self::Dashboard => "board",
            Self::View => "view",
            Self::Folder => "folder",
        }
    }

    /// Name in messages.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Dashboard => "dashboard",
            Self::View => "saved view",
            Self::Folder => "folder",
        }
    }

    fn path(self, name: &str) -> String {
        format!("{}/{name}", self.name())
    }
}

/// Author of a change, with the reason.
#[derive(Clone, Debug, Default)]
pub struct Author {
    /// The name of the token or user; empty if authentication is not required.
    pub by: String,
    /// The identity provider (issuer) of the user; empty for a service token.
    pub issuer: String,
    /// The user's subject id at that issuer.
    pub subject: String,
    /// Reason, in the author's words.
    pub message: String,
}

/// Why a document was not written.
#[derive(Debug)]
pub enum WriteError {
    /// Somebody else has changed the document since the version that the writer expected.
    Outdated(Error),
    /// The writer may not change the document's folder. The text is meant for the client.
    Forbidden(String),
    /// Any other reason.
    Other(Error),
}

impl From<Error> for WriteError {
    fn from(error: Error) -> Self {
        Self::Other(error)
    }
}

/// The documents of all tenants. Clones share everything.
#[derive(Clone)]
pub struct DashboardStore {
    documents: Documents,
    files: Arc<Files>,
    provisioned: ProvisionedDashboards,
    quotas: Quotas,
    tenants: Arc<Mutex<Tenants>>,
}

#[derive(Default)]
struct Tenants {
    /// The state of each tenant. It is tenant state of the kind [`tenant_state::StateKind::Dashboards`].
    shared: HashMap<Tenant, Arc<TenantState>>,
    /// Time of the last search for indexes to drop.
    swept_ns: i64,
}

/// State that the requests of one tenant share.
struct TenantState {
    created_ns: i64,
    index: Mutex<Index>,
    /// Locks that keep concurrent requests from doing the same work in the bucket twice.
    refreshing: [tokio::sync::Mutex<()>; Kind::ALL.len()],
    announcing: tokio::sync::Mutex<()>,
    removing: tokio::sync::Mutex<()>,
    /// Limits the memory, in MiB, for the copies that writes make. Writes wait here, so that a tool that saves ten dashboards at once is
    /// not rejected for lack of memory.
    copies: tokio::sync::Semaphore,
}

impl DashboardStore {
    /// A store in `documents`. Every tenant also sees the dashboards in `directory`, unless that is empty.
    pub fn new(documents: Documents, directory: &str, quotas: Quotas) -> Self {
        let (provisioned, tenants) = Default::default();
        Self { documents, files: Arc::new(Files::new(directory)), provisioned, quotas, tenants }
    }

    /// Returns the handle through which another part of the process provides dashboards.
    pub fn provisioned(&self) -> &ProvisionedDashboards {
        &self.provisioned
    }

    /// Returns the documents of `tenant` for a request at `now_ns`. Document contents count against `memory` until they are dropped.
    pub fn of(&self, tenant: &Tenant, now_ns: i64, memory: ByteBudget) -> TenantDashboards {
        let mut tenants = self.tenants.lock();
        if now_ns.abs_diff(tenants.swept_ns) >= MINUTE_NS.unsigned_abs() {
            tenants.swept_ns = now_ns;
            tenants.shared.retain(|_, shared| {
                Arc::strong_count(shared) > 1 || now_ns.saturating_sub(shared.created_ns) < INDEX_AGE_NS_MAX
            });
        }
        let shared = tenants.shared.entry(tenant.clone()).or_insert_with(|| {
            let index = Mutex::new(Index::new(self.quotas.charge(tenant, ObjectKind::Dashboard)));
            let (refreshing, announcing, removing) = Default::default();
            let copies = tokio::sync::Semaphore::new(write::COPIES_MIB_MAX as usize);
            Arc::new(TenantState { created_ns: now_ns, index, refreshing, announcing, removing, copies })
        });
        TenantDashboards {
            store: self.clone(),
            objects: Objects { documents: self.documents.clone(), tenant: tenant.clone(), memory },
            shared: shared.clone(),
            provided: self.provisioned.of(tenant.as_str()),
            now_ns,
            guard: None,
            automatic: None,
        }
    }
}

impl Holder for DashboardStore {
    fn erase<'a>(&'a self, _: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Drops the index, which would count the removed documents towards the limits for another minute.
    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.tenants.lock().shared.remove(tenant);
        Box::pin(std::future::ready(()))
    }
}

/// The documents of one tenant.
#[derive(Clone)]
pub struct TenantDashboards {
    store: DashboardStore,
    objects: Objects,
    shared: Arc<TenantState>,
    provided: Arc<ProvidedDashboards>,
    now_ns: i64,
    /// `None` for a caller who may access all folders.
    guard: Option<Arc<access::FolderGuard>>,
    automatic: Option<Arc<dyn AutomaticDashboards>>,
}

impl TenantDashboards {
    /// Returns the memory budget against which document contents count.
    pub fn memory(&self) -> &ByteBudget {
        &self.objects.memory
    }

    /// All documents of a kind, sorted by title.
    fn list_all(&self, kind: Kind) -> BoxFuture<'_, Result<Vec<Arc<Entry>>>> {
        Box::pin(async move {
            self.refresh_now(kind).await?;
            let (files, provided) = match kind {
                Kind::Dashboard => (self.store.files.entries(Duration::ZERO).await, self.provided.clone()),
                _ => Default::default(),
            };
            let shared = self.shared.clone();
            let sorted = base::task::run_blocking(move || {
                let mut entries: Vec<_> = shared.index.lock().of(kind).entries().collect();
                // If several sources have the same name, the later source wins, as it does in `read`.
                for read_only in [&provided.entries, &*files] {
                    entries.retain(|entry| !read_only.by_name.contains_key(&entry.name));
                    entries.extend(read_only.by_name.values().cloned());
                }
                entries.sort_by(|a, b| (&a.summary.title, &a.name).cmp(&(&b.summary.title, &b.name)));
                entries
            });
            Ok(sorted.await)
        })
    }

    /// A document; `None` if there is none, if it was deleted, or if the caller may not see it.
    /// Files of the operator have version 0.
    ///
    /// # Errors
    /// The storage fails, or there is no memory for the content.
    pub fn read<'a>(&'a self, kind: Kind, name: &'a str) -> BoxFuture<'a, Result<Option<Document>>> {
        Box::pin(self.read_sized(kind, name, None))
    }

    /// Like [`TenantDashboards::read`], but for the document of a listed entry, which saves one request to the bucket.
    pub fn read_listed<'a>(
        &'a self,
        kind: Kind,
        entry: &'a Entry,
    ) -> BoxFuture<'a, Result<Option<Document>>> {
        Box::pin(self.read_sized(kind, &entry.name, Some(entry.bytes)))
    }

    async fn read_sized(&self, kind: Kind, name: &str, bytes: Option<u64>) -> Result<Option<Document>> {
        match self.read_own(kind, name, bytes).await? {
            None => self.read_automatic(kind, name).await,
            document => Ok(document),
        }
    }

    /// A stored or provisioned document.
    async fn read_own(&self, kind: Kind, name: &str, bytes: Option<u64>) -> Result<Option<Document>> {
        let document = match self.file(kind, name).await? {
            Some(content) => Document { version: 0, content },
            // An invalid name may be a uid. The UI looks it up as a uid once it learns that no document has this name.
            None if valid_name(name).is_err() => return Ok(None),
            None => match self.objects.read(&kind.path(name), bytes).await? {
                Some(document) if !document.content.is_empty() => document,
                _ => return Ok(None),
            },
        };
        Ok(self.shows(kind, name, &document).await?.then_some(document))
    }

    /// Returns the entry and content of the document with `uid`. A provisioned dashboard wins over a stored one, because otherwise an
    /// earlier import would hide every change to the file.
    pub fn find<'a>(&'a self, kind: Kind, uid: &'a str) -> BoxFuture<'a, Result<Option<(Entry, Bytes)>>> {
        Box::pin(async move {
            if kind == Kind::Dashboard {
                let files = self.store.files.entries(FILES_AGE_MAX).await;
                for entries in [&*files, &self.provided.entries] {
                    if let Some(name) = entries.names_by_uid.get(uid)
                        && let Some(found) = self.read_with_uid(kind, name.clone(), uid).await?
                    {
                        return Ok(Some(found));
                    }
                }
            }
            if let Some(found) = self.find_stored(kind, uid).await? {
                return Ok(Some(found));
            }
            let automatic = self.read_automatic(kind, uid).await?;
            Ok(automatic.map(|Document { version, content }| (Entry::new(uid, version, &content), content)))
        })
    }

    /// Like [`TenantDashboards::find`], but skips a provisioned dashboard that only shares its uid with a stored one.
    pub fn find_stored<'a>(
        &'a self,
        kind: Kind,
        uid: &'a str,
    ) -> BoxFuture<'a, Result<Option<(Entry, Bytes)>>> {
        Box::pin(async move {
            if let Some(found) = self.read_with_uid(kind, name_of(uid), uid).await? {
                return Ok(Some(found));
            }
            self.refresh_aliases(kind).await?;
            let alias = self.index().of(kind).name_of_alias(uid);
            let Some(name) = alias else { return Ok(None) };
            let found = self.read_with_uid(kind, name, uid).await?;
            if found.is_none() {
                // Another node has changed or deleted the document, and a different document may have the uid now.
                self.index().of(kind).refresh = None;
            }
            Ok(found)
        })
    }

    /// The document `name`, if it has `uid`.
    async fn read_with_uid(&self, kind: Kind, name: String, uid: &str) -> Result<Option<(Entry, Bytes)>> {
        let Some(Document { version, content }) = self.read_own(kind, &name, None).await? else {
            return Ok(None);
        };
        let found = base::task::run_blocking(move || (Entry::new(&name, version, &content), content)).await;
        Ok(Some(found).filter(|(entry, _)| entry.uid() == uid))
    }

    /// Versions of a dashboard that are kept, newest first.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a name that no dashboard can have.
    pub fn versions<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Vec<Version>>> {
        Box::pin(async move {
            self.visible_versions(name, history::read(&self.objects, valid_name(name)?).await?).await
        })
    }

    async fn file(&self, kind: Kind, name: &str) -> Result<Option<Bytes>> {
        if kind != Kind::Dashboard {
            return Ok(None);
        }
        let file = self.store.files.read(name, self.memory()).await?;
        Ok(file.or_else(|| self.provided.contents.get(name).cloned()))
    }

    fn index(&self) -> MutexGuard<'_, Index> {
        self.shared.index.lock()
    }
}

/// Returns `name` if it is valid as a path segment in every storage backend.
fn valid_name(name: &str) -> Result<&str> {
    let is_valid = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if name.is_empty() || name.len() > NAME_CHARS_MAX || !name.chars().all(is_valid) {
        let text = format!(
            "the name {name:?} must have 1 to {NAME_CHARS_MAX} lower-case letters, digits and hyphens"
        );
        return Err(Error::invalid(text));
    }
    Ok(name)
}

#[cfg(test)]
mod tests;
