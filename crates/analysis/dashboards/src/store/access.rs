//! Access by folder. The checks are in the store, so that every API for dashboards has them.
//!
//! A folder is named by the path of its titles, such as `Shop/Checkout`. Documents refer to it by its uid, which writers choose, so
//! a writer must not take a uid that other folders depend on. Saved views have no folders, and are never restricted.

use super::{Kind, TenantDashboards, Version, WriteError};
use crate::entry::Entry;
use base::Result;
use bytes::Bytes;
use model::BoxFuture;
use std::collections::HashMap;
use std::sync::Arc;
use tenant_state::Document;
use tokio::sync::OnceCell;

/// Maximum number of parent folders that are followed. The limit also stops cycles, whose members then count as being at the top level.
const DEPTH_MAX: usize = 16;

/// The access of a caller to one folder. Each level includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FolderAccess {
    /// The folder does not exist for the caller.
    None,
    /// The folder is visible but its dashboards are not, because it only leads to a permitted subfolder.
    Traverse,
    /// The folder and its dashboards can be read.
    Read,
    /// The folder and its dashboards can also be changed.
    Write,
}

/// Returns the caller's access to the folder at a path. The empty path is the top level.
pub type FolderRule = Box<dyn Fn(&str) -> FolderAccess + Send + Sync>;

/// The access rule of one request, with a snapshot of the folders taken at its first check.
pub(super) struct FolderGuard {
    rule: FolderRule,
    /// The folders by uid; `None` for a uid that several folders share.
    folders: OnceCell<HashMap<String, Option<Arc<Entry>>>>,
}

impl FolderGuard {
    /// The path of the folder `entry`, or of the folder that has the dashboard `entry`. `None` if the chain of folders is broken.
    fn path(&self, kind: Kind, entry: &Entry) -> Option<String> {
        let mut titles = Vec::from_iter((kind == Kind::Folder).then_some(entry.summary.title.as_str()));
        let mut above = entry.summary.folder.as_str();
        while !above.is_empty() {
            let Some(folder) = self.folders.get()?.get(above) else {
                // Provisioned dashboards name folders that nobody has created, and the UI shows that name as the title.
                return (entry.read_only && titles.is_empty()).then(|| above.to_owned());
            };
            let folder = folder.as_ref().filter(|_| titles.len() < DEPTH_MAX)?;
            titles.push(&folder.summary.title);
            above = &folder.summary.folder;
        }
        titles.reverse();
        Some(titles.join("/"))
    }

    fn access(&self, kind: Kind, entry: &Entry) -> FolderAccess {
        (self.rule)(&self.path(kind, entry).unwrap_or_default())
    }

    fn shows(&self, kind: Kind, entry: &Entry) -> bool {
        self.access(kind, entry)
            >= if kind == Kind::Folder { FolderAccess::Traverse } else { FolderAccess::Read }
    }
}

impl TenantDashboards {
    /// The view of a caller whose access to folders is given by `rule`.
    #[must_use]
    pub fn restricted(self, rule: FolderRule) -> Self {
        Self { guard: Some(Arc::new(FolderGuard { rule, folders: OnceCell::new() })), ..self }
    }

    /// The guard with its folders, if documents of `kind` are restricted.
    async fn guard(&self, kind: Kind) -> Result<Option<Arc<FolderGuard>>> {
        let Some(guard) = self.guard.as_ref().filter(|_| kind != Kind::View) else { return Ok(None) };
        let by_uid = || async {
            let mut by_uid = HashMap::new();
            for folder in self.list_all(Kind::Folder).await? {
                by_uid
                    .entry(folder.uid().to_owned())
                    .and_modify(|known| *known = None)
                    .or_insert(Some(folder));
            }
            Ok::<_, base::Error>(by_uid)
        };
        guard.folders.get_or_try_init(by_uid).await?;
        Ok(Some(guard.clone()))
    }

    /// The documents of a kind that the caller may see, sorted by title.
    pub fn list(&self, kind: Kind) -> BoxFuture<'_, Result<Vec<Arc<Entry>>>> {
        Box::pin(async move {
            let mut entries = self.list_all(kind).await?;
            if let Some(guard) = self.guard(kind).await? {
                let visible = move || entries.into_iter().filter(|entry| guard.shows(kind, entry)).collect();
                entries = base::task::run_blocking(visible).await;
            }
            self.add_automatic(kind, &mut entries).await;
            Ok(entries)
        })
    }

    /// Whether the caller may see `document`.
    pub(super) async fn shows(&self, kind: Kind, name: &str, document: &Document) -> Result<bool> {
        let Some(guard) = self.guard(kind).await? else { return Ok(true) };
        Ok(guard.shows(kind, &entry_of(name, document.version, &document.content).await))
    }

    /// The `versions` that the caller may see: those that were saved in permitted folders since the dashboard was last created.
    /// A name and the uids of folders can be used again, so versions before a deletion may be another team's.
    pub(super) async fn visible_versions(&self, name: &str, versions: Vec<Version>) -> Result<Vec<Version>> {
        let guard = self.guard(Kind::Dashboard).await?;
        let Some(guard) = guard.filter(|guard| (guard.rule)("") < FolderAccess::Read) else {
            return Ok(versions);
        };
        if self.read_own(Kind::Dashboard, name, None).await?.is_none() {
            return Ok(Vec::new());
        }
        let mut visible = Vec::new();
        for version in versions {
            let Some(content) = &version.content else { break };
            if guard.shows(Kind::Dashboard, &entry_of(name, version.version, content).await) {
                visible.push(version);
            }
        }
        Ok(visible)
    }

    /// Checks that the caller may change or delete the existing document `entry`.
    ///
    /// # Errors
    /// [`WriteError::Forbidden`] if not.
    pub fn check_writable<'a>(
        &'a self,
        kind: Kind,
        entry: &'a Entry,
    ) -> BoxFuture<'a, Result<(), WriteError>> {
        Box::pin(async move {
            if self.guard(kind).await?.is_none_or(|guard| guard.access(kind, entry) == FolderAccess::Write) {
                return Ok(());
            }
            Err(WriteError::Forbidden(format!(
                "the {} {:?} exists outside the folders that you may edit; use another name or uid",
                kind.noun(),
                entry.name
            )))
        })
    }

    /// Checks that the caller may replace `present` with `content`. Moving a document therefore needs access to both folders.
    pub(super) async fn check_write(
        &self,
        kind: Kind,
        name: &str,
        present: Option<&Document>,
        content: &Bytes,
    ) -> Result<(), WriteError> {
        let Some(guard) = self.guard(kind).await? else { return Ok(()) };
        let mut uid_before = None;
        if let Some(present) = present {
            let before = entry_of(name, present.version, &present.content).await;
            self.check_writable(kind, &before).await?;
            uid_before = Some(before.uid().to_owned());
        }
        if content.is_empty() {
            return Ok(());
        }
        let after = entry_of(name, 1, content).await;
        if guard.access(kind, &after) != FolderAccess::Write {
            return Err(WriteError::Forbidden(format!(
                "the {} {name:?} would be outside the folders that you may edit; put it into a folder that your role names",
                kind.noun()
            )));
        }
        if uid_before.as_deref() != Some(after.uid()) && self.is_uid_taken(&guard, kind, after.uid()).await? {
            let text = format!(
                "the uid {:?} is in use outside the folders that you may edit; use another one",
                after.uid()
            );
            return Err(WriteError::Forbidden(text));
        }
        Ok(())
    }

    /// Whether a document of `kind` with `uid` would replace a document that the caller may not change, or
    /// would become its folder.
    async fn is_uid_taken(&self, guard: &FolderGuard, kind: Kind, uid: &str) -> Result<bool> {
        for other_kind in [Kind::Folder, Kind::Dashboard] {
            let depends = |other: &&Arc<Entry>| {
                other_kind == kind && other.uid() == uid
                    || kind == Kind::Folder && other.summary.folder == uid
            };
            let others = self.list_all(other_kind).await?;
            if others
                .iter()
                .filter(depends)
                .any(|other| guard.access(other_kind, other) != FolderAccess::Write)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

async fn entry_of(name: &str, version: u64, content: &Bytes) -> Entry {
    let name = name.to_owned();
    let content = content.clone();
    base::task::run_blocking(move || Entry::new(&name, version, &content)).await
}
