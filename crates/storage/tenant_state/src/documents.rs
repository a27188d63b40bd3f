//! Documents: small objects that change as a whole, such as the rules of a tenant (`docs/internals/format/document.md`).
//!
//! Objects of a bucket never change, so each change creates an object with the next version number. Of two writers that
//! replace the same version exactly one succeeds.
//!
//! A server with a local copy of the bucket keeps every document there. During an outage, reads and listings
//! are served from the copy, after checking the other nodes for newer versions. The copy is also used to
//! restore documents that the bucket has lost. Writes always need the bucket.

mod background;
mod change;
mod copy;
mod follow;
mod freshness;
mod listing;
mod marks;
mod metadata;
mod owned;
mod peers;
mod repair;
mod sources;

pub use background::{keep_documents, repair_urgent_documents};
pub use change::{Edit, Turn};
pub use follow::Refresh;
pub use metadata::ListedVersion;
pub use peers::{Peers, answer_peer, set_peers};
pub(crate) use sources::{Places, Sources};

use crate::StateKind;
use crate::kind::{DocumentUsage, Place};
use background::{Part, Parts};
use base::{Error, ErrorKind, Result};
use bucket::{Bucket, Object};
use bytes::Bytes;
use copy::DocumentCopy;
use freshness::Freshness;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use listing::{Listing, by_document, object_name};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use xxhash_rust::xxh3::xxh3_64;

/// The format of the object that stores one version of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// The content of the document.
    Whole,
    /// A snapshot or a change of a [`crate::Collection`].
    Journal,
}

impl Format {
    /// Start of the first line, before the checksum of the rest.
    fn magic(self) -> &'static str {
        match self {
            Self::Whole => "trefoil document 1 ",
            Self::Journal => "trefoil document 2 ",
        }
    }
}

/// Maximum size of a document's content. A document is read and written in one piece.
const CONTENT_BYTES_MAX: usize = 64 << 20;

/// Maximum number of a document's objects that are read or deleted concurrently.
pub(crate) const REQUESTS_AT_ONCE: usize = 16;

/// Maps each document name to its newest version.
pub type Versions = BTreeMap<String, u64>;

/// The documents of one kind. Their names begin with the tenant, if they belong to one.
#[derive(Clone, Debug)]
pub struct Documents {
    kind: StateKind,
    usage: DocumentUsage,
    /// The whole bucket. The field `bucket` is the folder of this kind within it.
    root: Bucket,
    bucket: Bucket,
    part: Arc<Part>,
    freshness: Arc<Freshness>,
}

/// Version of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    /// Number of the version, from 1.
    pub version: u64,
    pub content: Bytes,
}

impl Documents {
    /// Opens the documents of `kind` in `root`, which must be a whole bucket. From then on, [`keep_documents`] keeps a local copy of them.
    ///
    /// # Panics
    /// If `kind` has no documents.
    pub fn open(root: &Bucket, kind: StateKind) -> Self {
        let Place::Documents { folder, usage } = kind.declaration().place else {
            panic!("{kind:?} is not kept in documents");
        };
        let bucket = root.with_prefix(folder).expect("the folders of the registry are valid names");
        let part = Parts::of(root).register(bucket.prefix(), kind);
        Self { kind, usage, root: root.clone(), bucket, part, freshness: Arc::default() }
    }

    /// The documents of `kind` in a new bucket in memory, for tests.
    pub fn in_memory(kind: StateKind) -> Self {
        Self::open(&Bucket::memory(), kind)
    }

    /// The documents of another kind in the same bucket.
    #[must_use]
    pub fn of_kind(&self, kind: StateKind) -> Self {
        Self::open(&self.root, kind)
    }

    /// Newest version of each document whose name begins with `prefix` and a `/`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn versions<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Versions>> {
        Box::pin(async move { Ok(newest_versions(self.list(prefix, self.bucket.list(prefix)).await?)) })
    }

    /// Like [`Self::versions`], for callers that poll for changes. It costs as much as [`Bucket::list_watched`].
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn watched_versions<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Versions>> {
        Box::pin(
            async move { Ok(newest_versions(self.list(prefix, self.bucket.list_watched(prefix)).await?)) },
        )
    }

    /// Returns the documents below `prefix` from `listing`, plus the documents that only the local copy has.
    async fn list(
        &self,
        prefix: &str,
        listing: BoxFuture<'_, Result<Vec<Object>>>,
    ) -> Result<BTreeMap<String, Listing>> {
        let Some(copy) = self.copy() else { return Ok(by_document(&listing.await?)) };
        let kept = copy.list(prefix).await;
        let mut stored = match self.bucket.unless_away(listing).await {
            Ok(objects) => by_document(&objects),
            Err(error) if self.is_outage(&error) => {
                self.catch_up_with_peers(&copy).await;
                return match copy.list(prefix).await {
                    Ok(kept) if kept.contains_key(prefix) || copy.is_complete().await => Ok(kept),
                    _ => Err(not_copied(&error)),
                };
            }
            Err(error) => return Err(error),
        };
        for (name, kept) in kept.unwrap_or_default() {
            let stored = stored.entry(name).or_default();
            if stored.lacks(&kept) {
                self.part.has_losses.store(true, Ordering::Relaxed);
                // The objects may only seem lost because the listing came from the cache, so the next one reads the bucket.
                self.bucket.forget_listings();
                *stored = kept;
            }
        }
        Ok(stored)
    }

    /// Checks that reads are served by the bucket and not by the local copy. Call it before an action that needs current data.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] during an outage.
    pub fn check_current(&self) -> Result<()> {
        self.copy().and(self.bucket.outage()).map_or(Ok(()), |cause| Err(Error::unavailable(cause)))
    }

    /// Writes the version after `version`, which is 0 for a new document. Returns `false` if another writer has replaced
    /// `version` already: read the document again then.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] for content that is too large, [`ErrorKind::Unavailable`].
    pub(crate) fn replace<'a>(
        &'a self,
        name: &'a str,
        version: u64,
        content: &'a [u8],
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            check_size(name, content.len())?;
            if self.prepare_write(name).await?.is_some_and(|stored| self.is_replaced(&stored, version)) {
                return Ok(false);
            }
            self.replace_with(name, version, encode(Format::Whole, content)).await
        })
    }

    /// Whether the bucket has a version after `version`. If so, the cached listings of this process may be
    /// outdated, and are dropped.
    pub(crate) fn is_replaced(&self, stored: &Listing, version: u64) -> bool {
        let is_replaced = stored.newest() > version;
        if is_replaced {
            self.bucket.forget_listings();
        }
        is_replaced
    }

    /// Writes a self-contained version after `version`, and deletes obsolete earlier versions. Returns false
    /// if another writer was first.
    pub(crate) async fn replace_with(&self, name: &str, version: u64, object: Bytes) -> Result<bool> {
        if !self.create(name, version + 1, object.clone()).await? {
            return Ok(false);
        }
        // A writer that is far behind can create a version again that was already deleted, and nobody would ever read it. A
        // version is deleted only when the version two above it exists. So the write counts unless the bucket has such a
        // version.
        let stored = self.while_writable(name, Box::pin(self.stored_versions(name))).await?;
        if stored.last().is_some_and(|newest| *newest > version + 2) {
            return Ok(false);
        }
        self.keep_written(name, version + 1, version + 1, object).await;
        // The previous version stays, for readers that have just listed it.
        let old: Vec<u64> = stored.into_iter().filter(|old| *old < version).collect();
        if let Err(error) = self.while_writable(name, Box::pin(self.delete_versions(name, &old))).await {
            tracing::warn!(%error, "an old version of a document stays in the bucket");
        }
        Ok(true)
    }

    /// Creates the object of `version`. Returns false if it exists already.
    pub(crate) async fn create(&self, name: &str, version: u64, object: Bytes) -> Result<bool> {
        // The write runs in its own task, so that a cancelled caller cannot leave behind a version that was never announced.
        let documents = self.clone();
        let name = name.to_owned();
        let write = async move { documents.create_and_announce(&name, version, object).await };
        let written = base::task::spawn_job("document_write", write).await;
        written.map_err(|error| Error::bug("the write of a document has failed").with_source(error))?
    }

    async fn create_and_announce(&self, name: &str, version: u64, object: Bytes) -> Result<bool> {
        let key = object_name(name, version);
        let created = self.while_writable(name, self.bucket.create_unless_taken(&key, object)).await;
        // The change is announced whatever the result: after an error the version may exist, and after a lost race this process
        // has an outdated listing.
        match self.usage {
            DocumentUsage::Followed | DocumentUsage::Urgent => self.bucket.announce_change().await,
            DocumentUsage::Bulky => self.bucket.announce_later(),
            DocumentUsage::Unannounced => {}
        }
        created
    }

    /// Adds a version that this process has written to the local copy. `first` is the oldest version that is
    /// needed to read it.
    pub(crate) async fn keep_written(&self, name: &str, first: u64, version: u64, object: Bytes) {
        if let Some(copy) = self.copy() {
            // After a failure, the background task finds the copy incomplete and reports the cause.
            let _ = copy.keep(name, first, &[(version, object)].into()).await;
        }
    }

    /// Awaits one step of a write. On a server with a local copy, the step fails as soon as the bucket is
    /// known to be unavailable.
    pub(crate) async fn while_writable<T>(&self, name: &str, step: BoxFuture<'_, Result<T>>) -> Result<T> {
        if self.copy().is_none() {
            return step.await;
        }
        self.bucket.unless_away(step).await.map_err(|error| if self.is_outage(&error) {
            Error::unavailable(format!(
                "{}{name} cannot be changed while the bucket is unavailable; try again when it is back: {error}",
                self.bucket.prefix()
            ))
        } else {
            error
        })
    }

    /// Whether `error`, returned by [`Bucket::unless_away`], is caused by an outage of the whole bucket.
    pub(crate) fn is_outage(&self, error: &Error) -> bool {
        error.kind() == ErrorKind::Unavailable && self.bucket.outage().is_some()
    }

    pub(crate) fn copy(&self) -> Option<DocumentCopy<'_>> {
        Some(DocumentCopy { documents: self, bucket: self.bucket.local_copy()? })
    }

    fn now_ns(&self) -> i64 {
        self.bucket.clock().now_ns()
    }

    /// Deletes `versions`, which ascend. The writers of a journal rely on its snapshot being deleted before its changes, so the
    /// first two versions are deleted one after the other: the version that was kept for readers, and then the snapshot.
    async fn delete_versions(&self, name: &str, versions: &[u64]) -> Result<()> {
        let delete = |version: u64| async move { self.bucket.delete(&object_name(name, version)).await };
        let (first, rest) = versions.split_at(versions.len().min(2));
        for version in first {
            delete(*version).await?;
        }
        stream::iter(rest.to_vec()).map(delete).buffer_unordered(REQUESTS_AT_ONCE).try_collect().await
    }

    /// Versions of a document that have an object, ascending.
    pub(crate) async fn stored_versions(&self, name: &str) -> Result<Vec<u64>> {
        Ok(Listing::of(&self.bucket, name).await?.sizes.into_keys().collect())
    }

    /// Reads the object of `version`.
    #[cfg(test)]
    pub(crate) async fn get(&self, name: &str, version: u64) -> Result<(Format, Bytes)> {
        decode(self.bucket.get(&object_name(name, version)).await?)
            .map_err(|problem| self.corrupt(name, problem))
    }

    /// Whether `version` has an object.
    pub(crate) async fn has_version(&self, name: &str, version: u64) -> Result<bool> {
        match self.while_writable(name, self.bucket.size(&object_name(name, version))).await {
            Err(error) if error.kind() == ErrorKind::Missing => Ok(false),
            found => found.map(|_| true),
        }
    }

    pub(crate) fn corrupt(&self, name: &str, problem: &str) -> Error {
        Error::corrupt(format!("{}: document {name}: {problem}", self.bucket.address()))
    }

    /// The part of the bucket that has the documents.
    pub(crate) fn bucket(&self) -> &Bucket {
        &self.bucket
    }
}

/// Checks the size that the content of the document `name` would have.
pub(crate) fn check_size(name: &str, bytes: usize) -> Result<()> {
    if bytes > CONTENT_BYTES_MAX {
        return Err(Error::limit(format!(
            "{name} would have {bytes} bytes; the maximum is {CONTENT_BYTES_MAX}"
        )));
    }
    Ok(())
}

/// Returns the error for a read that the local copy cannot serve during an outage. `cause` is the bucket's error.
pub(crate) fn not_copied(cause: &Error) -> Error {
    Error::unavailable(format!(
        "the bucket is unavailable, and this server's local copy is incomplete: {cause}"
    ))
}

fn newest_versions(documents: BTreeMap<String, Listing>) -> BTreeMap<String, u64> {
    let versions = documents.into_iter().map(|(name, listing)| (name, listing.newest()));
    versions.filter(|(_, version)| *version > 0).collect()
}

/// Encodes content as it is stored.
pub(crate) fn encode(format: Format, content: &[u8]) -> Bytes {
    let mut bytes = format!("{}{:016x}\n", format.magic(), xxh3_64(content)).into_bytes();
    bytes.extend_from_slice(content);
    bytes.into()
}

/// Returns the form and the content of a stored version.
///
/// # Errors
/// A description of the problem, if the bytes are damaged or a newer release wrote them.
pub fn decode(bytes: Bytes) -> Result<(Format, Bytes), &'static str> {
    let header = bytes.iter().position(|byte| *byte == b'\n').ok_or("the header is missing")?;
    let line = std::str::from_utf8(&bytes[..header]).map_err(|_| "the header is damaged")?;
    let known = |format: Format| Some((format, line.strip_prefix(format.magic())?));
    let (format, checksum) = known(Format::Whole)
        .or_else(|| known(Format::Journal))
        .ok_or("the header is damaged, or a newer program wrote it")?;
    let content = bytes.slice(header + 1..);
    if u64::from_str_radix(checksum, 16) != Ok(xxh3_64(&content)) {
        return Err("the checksum is wrong");
    }
    Ok((format, content))
}

#[cfg(test)]
mod tests;
