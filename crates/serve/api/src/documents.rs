//! Documents of a tenant: boards and saved views of the web application, and folders of boards. They are JSON objects that
//! change as a whole (`bucket::Documents`). Boards of the operator come from `trefoil.boards_directory` and cannot be changed.

mod files;
mod history;
mod summary;

pub use history::Version;
pub use summary::{FOLDER_ANNOTATION, Summary};

use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::tenant::Tenants;
use crate::token::Token;
use axum::Extension;
use base::Result;
use bucket::{Document, Documents};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _};
use http::StatusCode;
use std::sync::Arc;

/// Longest name.
const NAME_CHARS_MAX: usize = 100;

/// Documents that are read at a time for a list.
const READS_AT_ONCE: usize = 16;

/// Kind of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Board,
    View,
    Folder,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Board, Self::View, Self::Folder];

    /// Name in paths.
    pub fn name(self) -> &'static str {
        match self {
            Self::Board => "board",
            Self::View => "view",
            Self::Folder => "folder",
        }
    }

    /// The kind called `name`.
    ///
    /// # Errors
    /// 404 for any other name.
    pub fn parse(name: &str) -> HttpResult<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name).ok_or_else(|| {
            let names = Self::ALL.map(Self::name).join(", ");
            let text = format!("there are no documents of the kind {name:?}, only {names}");
            HttpError::new(StatusCode::NOT_FOUND, text)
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

impl Author {
    /// The holder of `token`.
    pub fn of(token: Option<Extension<Arc<Token>>>, message: &str) -> Self {
        let by = token.map(|token| token.0.name.clone()).unwrap_or_default();
        Self { by, message: message.to_owned() }
    }
}

/// The documents of one tenant.
pub struct Library {
    store: Documents,
    tenant: String,
    /// Directory with boards of the operator; empty without one.
    boards_directory: String,
    provided: crate::provided_boards::Boards,
    now_ms: i64,
}

impl Library {
    /// The documents of the tenant that a request names.
    ///
    /// # Errors
    /// 501 if this process stores none, 400 for several tenants.
    pub fn of(context: &Context, tenants: &Tenants) -> HttpResult<Self> {
        let error = || HttpError::new(StatusCode::NOT_IMPLEMENTED, "this server stores no documents");
        Ok(Self {
            store: context.documents.clone().ok_or_else(error)?,
            tenant: tenants.single()?.to_string(),
            boards_directory: context.config.trefoil.boards_directory.clone(),
            provided: context.provided_boards.of(tenants.single()?.as_str()),
            now_ms: context.clock.now_ns() / 1_000_000,
        })
    }

    /// All documents of a kind, sorted by title.
    pub async fn list(&self, kind: Kind) -> HttpResult<Vec<Entry>> {
        let folder = self.folder(kind);
        let versions = self.store.versions(&folder).await?;
        let names = versions
            .into_keys()
            .filter_map(|path| Some(path.strip_prefix(&folder)?.strip_prefix('/')?.to_owned()));
        let names: Vec<String> = names.collect();
        let entries = futures_util::stream::iter(names).map(|name| self.entry(&folder, name));
        let entries: Vec<Option<Entry>> = entries.buffered(READS_AT_ONCE).try_collect().await?;
        let mut entries: Vec<Entry> = entries.into_iter().flatten().collect();
        if kind == Kind::Board {
            let mut files = files::list(&self.boards_directory);
            files.extend(self.provided.keys().cloned());
            // `read` prefers files, too.
            entries.retain(|entry| !files.contains(&entry.name));
            entries.extend(files.into_iter().map(|name| {
                let content = self.file(kind, &name).unwrap_or_default();
                Entry { summary: Summary::of(&content), name, read_only: true, version: 0 }
            }));
        }
        entries.sort_by(|a, b| a.summary.title.cmp(&b.summary.title).then_with(|| a.name.cmp(&b.name)));
        Ok(entries)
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
    /// 400 for a name that no document can have.
    pub async fn read(&self, kind: Kind, name: &str) -> HttpResult<Option<Document>> {
        if let Some(content) = self.file(kind, name) {
            return Ok(Some(Document { version: 0, content: content.into() }));
        }
        let document = self.store.read(&self.path(kind, name)?).await?;
        Ok(document.filter(|document| !document.content.is_empty()))
    }

    /// Replaces a document; empty content deletes it. With `expected` only if this is the version that is there, and 0 stands for
    /// none. Returns the new version.
    ///
    /// # Errors
    /// 409 for a board from a file, 412 if somebody else was faster.
    pub async fn write(
        &self,
        kind: Kind,
        name: &str,
        expected: Option<u64>,
        content: &Bytes,
        author: Author,
    ) -> HttpResult<u64> {
        if self.file(kind, name).is_some() {
            let text =
                format!("the board {name:?} comes from a file of the server; save a copy under another name");
            return Err(HttpError::new(StatusCode::CONFLICT, text));
        }
        let path = self.path(kind, name)?;
        let present = self.store.read(&path).await?;
        let version = present.as_ref().map_or(0, |document| document.version);
        let is_deleted = present.as_ref().is_none_or(|document| document.content.is_empty());
        let matches = expected.is_none_or(|expected| expected == version || (expected == 0 && is_deleted));
        if !matches || !self.store.replace(&path, version, content).await? {
            let text = format!("somebody else changed the {} {name:?}; read it again", kind.name());
            return Err(HttpError::new(StatusCode::PRECONDITION_FAILED, text));
        }
        if kind == Kind::Board {
            let next = Version::new(version + 1, content, author, self.now_ms);
            history::add(&self.store, &self.history_path(name), present, next).await;
        }
        Ok(version + 1)
    }

    /// Versions of a board that are kept, newest first.
    ///
    /// # Errors
    /// 400 for a name that no board can have.
    pub async fn versions(&self, name: &str) -> HttpResult<Vec<Version>> {
        valid_name(name)?;
        Ok(history::read(&self.store, &self.history_path(name)).await?)
    }

    fn file(&self, kind: Kind, name: &str) -> Option<Vec<u8>> {
        let provided = || self.provided.get(name).map(|content| content.to_vec());
        (kind == Kind::Board).then(|| files::read(&self.boards_directory, name).or_else(provided)).flatten()
    }

    fn folder(&self, kind: Kind) -> String {
        format!("{}/{}", self.tenant, kind.name())
    }

    fn path(&self, kind: Kind, name: &str) -> HttpResult<String> {
        Ok(format!("{}/{}", self.folder(kind), valid_name(name)?))
    }

    fn history_path(&self, name: &str) -> String {
        format!("{}/board-history/{name}", self.tenant)
    }
}

/// `name`, if it can be part of a path in every storage.
fn valid_name(name: &str) -> HttpResult<&str> {
    let is_valid = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if name.is_empty() || name.len() > NAME_CHARS_MAX || !name.chars().all(is_valid) {
        let text = format!(
            "the name {name:?} must have 1 to {NAME_CHARS_MAX} lower-case letters, digits and hyphens"
        );
        return Err(HttpError::bad_request(text));
    }
    Ok(name)
}
