//! The objects of one tenant in the bucket. All content that is read counts against the memory budget of the tenant's requests.

use crate::memory::leased;
use base::{ByteBudget, Result};
use model::Tenant;
use std::collections::BTreeMap;
use tenant_state::documents::ListedVersion;
use tenant_state::{Document, Documents};

/// Folder of the marks: objects that a node replaces to tell other nodes that it has saved a new alias, a uid
/// from which the document's name cannot be derived.
const MARKS_FOLDER: &str = "alias-marks";

/// Access to one tenant's part of the bucket. Paths are relative to that part.
#[derive(Clone)]
pub struct Objects {
    pub documents: Documents,
    pub tenant: Tenant,
    pub memory: ByteBudget,
}

impl Objects {
    /// The name of the document at `path`.
    pub fn full(&self, path: &str) -> String {
        format!("{}/{path}", self.tenant)
    }

    /// The documents in `folder` by name.
    pub async fn list(&self, folder: &str) -> Result<BTreeMap<String, ListedVersion>> {
        let folder = self.full(folder);
        let all = self.documents.listed_versions(&folder).await?;
        let relative = move |(name, listed): (String, ListedVersion)| {
            Some((name.strip_prefix(&folder)?.strip_prefix('/')?.to_owned(), listed))
        };
        Ok(base::task::run_blocking(move || all.into_iter().filter_map(relative).collect()).await)
    }

    /// Reads a document, even a deleted one. Its memory is reserved first, so without `expected_bytes` its size is first requested from the
    /// bucket.
    pub async fn read(&self, path: &str, expected_bytes: Option<u64>) -> Result<Option<Document>> {
        let path = self.full(path);
        let bytes = match expected_bytes {
            Some(bytes) => Some(bytes),
            None => self.documents.listed_versions(&path).await?.get(&path).map(|listed| listed.bytes),
        };
        let Some(bytes) = bytes else { return Ok(None) };
        let mut lease = self.memory.lease(bytes)?;
        let Some(Document { version, content }) = self.documents.read(&path).await? else {
            return Ok(None);
        };
        lease.resize(content.len() as u64)?;
        Ok(Some(Document { version, content: leased(content, lease) }))
    }

    /// See [`Documents::modified_ns`].
    pub async fn modified_ns(&self, path: &str, version: u64) -> Result<i64> {
        self.documents.modified_ns(&self.full(path), version).await
    }

    /// See [`Documents::remove`].
    pub async fn remove(&self, path: &str, last: u64) -> Result<()> {
        self.documents.remove(&self.full(path), last).await
    }

    /// Returns the current marks. After [`Objects::replace_marks`], they differ from all earlier ones. The local copy, which is used during
    /// an outage, has no marks.
    pub async fn marks(&self) -> Result<Vec<String>> {
        self.documents.marks(&self.full(MARKS_FOLDER)).await
    }

    /// See [`Documents::replace_marks`].
    pub async fn replace_marks(&self) -> Result<(Vec<String>, String)> {
        self.documents.replace_marks(&self.full(MARKS_FOLDER), rand::random()).await
    }
}
