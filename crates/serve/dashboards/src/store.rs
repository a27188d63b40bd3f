//! The dashboards, folders and saved views of tenants. They are JSON documents that change as a whole (`bucket::Documents`). Provisioned
//! dashboards, from `trefoil.boards_directory` or from ConfigMaps, cannot be changed.

mod files;
mod history;
mod summary;

pub use history::Version;
pub use summary::{FOLDER_ANNOTATION, Summary};

use crate::provisioned::{Contents, ProvisionedDashboards};
use base::{Error, ErrorKind, Result};
use bucket::{Document, Documents};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{BoxFuture, Tenant};

/// Longest name.
const NAME_CHARS_MAX: usize = 100;

/// Documents that are read at a time for a list.
const READS_AT_ONCE: usize = 16;

/// Kind of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Dashboard,
    View,
    Folder,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Dashboard, Self::View, Self::Folder];

    /// Name in paths.
    pub fn name(self) -> &'static str {
        match self {
            Self::Dashboard => "board",
            Self::View => "view",
            Self::Folder => "folder",
        }
    }

    /// The kind called `name`.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for any other name.
    pub fn parse(name: &str) -> Result<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name).ok_or_else(|| {
            let names = Self::ALL.map(Self::name).join(", ");
            let text = format!("there are no documents of the kind {name:?}, only {names}");
            Error::new(ErrorKind::Missing, text)
        })
    }
}

/// A document in a list.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    pub name: String,
    pub summary: Summary,
    /// Whether the document comes from a file of the operator.
    pub read_only: bool,
    /// Newest version; 0 for a file.
    pub version: u64,
}

/// Author of a change, with the reason.
#[derive(Clone, Debug, Default)]
pub struct Author {
    /// Name of the token or user; empty where none is required.
    pub by: String,
    /// Reason, in the author's words.
    pub message: String,
}

/// Why a document was not written.
#[derive(Debug)]
pub enum WriteError {
    /// Somebody else has changed it since the version that the writer expected.
    Outdated(Error),
    /// Any other reason.
    Other(Error),
}

impl From<Error> for WriteError {
    fn from(error: Error) -> Self {
        Self::Other(error)
    }
}

/// The documents of all tenants.
#[derive(Clone)]
pub struct DashboardStore {
    documents: Documents,
    directory: String,
    provisioned: ProvisionedDashboards,
}

impl DashboardStore {
    /// A store in `documents`. Every tenant also sees the dashboards in `directory`, unless that is empty.
    pub fn new(documents: Documents, directory: &str) -> Self {
        Self { documents, directory: directory.to_owned(), provisioned: ProvisionedDashboards::default() }
    }

    /// Takes dashboards that another part of the process provides.
    pub fn provisioned(&self) -> &ProvisionedDashboards {
        &self.provisioned
    }

    /// The documents of `tenant`. Versions that are saved through them have the time `now_ns`.
    pub fn of(&self, tenant: &Tenant, now_ns: i64) -> TenantDashboards {
        TenantDashboards {
            store: self.documents.clone(),
            tenant: tenant.to_string(),
            directory: self.directory.clone(),
            provisioned: self.provisioned.of(tenant.as_str()),
            now_ms: now_ns / 1_000_000,
        }
    }
}

/// The documents of one tenant.
pub struct TenantDashboards {
    store: Documents,
    tenant: String,
    /// Directory with provisioned dashboards; empty without one.
    directory: String,
    provisioned: Contents,
    now_ms: i64,
}

impl TenantDashboards {
    /// All documents of a kind, sorted by title.
    pub fn list(&self, kind: Kind) -> BoxFuture<'_, Result<Vec<Entry>>> {
        Box::pin(async move {
            let folder = self.folder(kind);
            let versions = self.store.versions(&folder).await?;
            let names = versions
                .into_keys()
                .filter_map(|path| Some(path.strip_prefix(&folder)?.strip_prefix('/')?.to_owned()));
            let names: Vec<String> = names.collect();
            let entries = futures_util::stream::iter(names).map(|name| self.entry(&folder, name));
            let entries: Vec<Option<Entry>> = entries.buffered(READS_AT_ONCE).try_collect().await?;
            let mut entries: Vec<Entry> = entries.into_iter().flatten().collect();
            if kind == Kind::Dashboard {
                let mut files = files::list(&self.directory);
                files.extend(self.provisioned.keys().cloned());
                // `read` prefers files, too.
                entries.retain(|entry| !files.contains(&entry.name));
                entries.extend(files.into_iter().map(|name| {
                    let content = self.file(kind, &name).unwrap_or_default();
                    Entry { summary: Summary::of(&content), name, read_only: true, version: 0 }
                }));
            }
            entries.sort_by(|a, b| a.summary.title.cmp(&b.summary.title).then_with(|| a.name.cmp(&b.name)));
            Ok(entries)
        })
    }

    /// The entry of a document; `None` for a deleted one.
    async fn entry(&self, folder: &str, name: String) -> Result<Option<Entry>> {
        let document = self.store.read(&format!("{folder}/{name}")).await?;
        Ok(document.filter(|document| !document.content.is_empty()).map(|document| Entry {
            summary: Summary::of(&document.content),
            name,
            read_only: false,
            version: document.version,
        }))
    }

    /// A document; `None` if there is none, or if it was deleted. Files of the operator have version 0.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a name that no document can have.
    pub fn read<'a>(&'a self, kind: Kind, name: &'a str) -> BoxFuture<'a, Result<Option<Document>>> {
        Box::pin(async move {
            if let Some(content) = self.file(kind, name) {
                return Ok(Some(Document { version: 0, content: content.into() }));
            }
            let document = self.store.read(&self.path(kind, name)?).await?;
            Ok(document.filter(|document| !document.content.is_empty()))
        })
    }

    /// Replaces a document; empty content deletes it. With `expected` only if this is the version that is there, and 0 stands for
    /// none. Returns the new version.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] for a provisioned dashboard, [`WriteError::Outdated`] if somebody else was faster.
    pub fn write<'a>(
        &'a self,
        kind: Kind,
        name: &'a str,
        expected: Option<u64>,
        content: &'a Bytes,
        author: Author,
    ) -> BoxFuture<'a, Result<u64, WriteError>> {
        Box::pin(async move {
            if self.file(kind, name).is_some() {
                let text = format!(
                    "the board {name:?} comes from a file of the server; save a copy under another name"
                );
                return Err(Error::new(ErrorKind::Conflict, text).into());
            }
            let path = self.path(kind, name)?;
            let present = self.store.read(&path).await?;
            let version = present.as_ref().map_or(0, |document| document.version);
            let is_deleted = present.as_ref().is_none_or(|document| document.content.is_empty());
            let matches =
                expected.is_none_or(|expected| expected == version || (expected == 0 && is_deleted));
            if !matches || !self.store.replace(&path, version, content).await? {
                let text = format!("somebody else changed the {} {name:?}; read it again", kind.name());
                return Err(WriteError::Outdated(Error::new(ErrorKind::Conflict, text)));
            }
            if kind == Kind::Dashboard {
                let next = Version::new(version + 1, content, author, self.now_ms);
                history::add(&self.store, &self.history_path(name), present, next).await;
            }
            Ok(version + 1)
        })
    }

    /// Versions of a dashboard that are kept, newest first.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a name that no dashboard can have.
    pub fn versions<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Vec<Version>>> {
        Box::pin(async move {
            valid_name(name)?;
            history::read(&self.store, &self.history_path(name)).await
        })
    }

    fn file(&self, kind: Kind, name: &str) -> Option<Vec<u8>> {
        let provisioned = || self.provisioned.get(name).map(|content| content.to_vec());
        (kind == Kind::Dashboard).then(|| files::read(&self.directory, name).or_else(provisioned)).flatten()
    }

    fn folder(&self, kind: Kind) -> String {
        format!("{}/{}", self.tenant, kind.name())
    }

    fn path(&self, kind: Kind, name: &str) -> Result<String> {
        Ok(format!("{}/{}", self.folder(kind), valid_name(name)?))
    }

    fn history_path(&self, name: &str) -> String {
        format!("{}/board-history/{name}", self.tenant)
    }
}

/// `name`, if it can be part of a path in every storage.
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
