//! The objects of one tenant in the bucket. Every content that is read counts on the memory of the tenant's requests.

use crate::memory::leased;
use base::{ByteBudget, Result};
use bucket::{Bucket, Object};
use bytes::Bytes;
use model::Tenant;
use std::collections::BTreeMap;
use tenant_state::{Document, Documents};

/// Folder of the marks that tell other nodes of a new alias. A mark is no document, so backups leave it out.
const MARKS_FOLDER: &str = "alias-marks";

/// The newest version of a document, as a listing shows it.
#[derive(Clone, Debug)]
pub struct ListedVersion {
    pub version: u64,
    pub object: Object,
}

/// Access to the part of a tenant. Paths are relative to that part.
#[derive(Clone)]
pub struct Objects {
    pub bucket: Bucket,
    pub documents: Documents,
    pub tenant: Tenant,
    pub memory: ByteBudget,
}

impl Objects {
    fn full(&self, path: &str) -> String {
        format!("{}/{path}", self.tenant)
    }

    /// The documents in `folder` by name.
    pub async fn list(&self, folder: &str) -> Result<BTreeMap<String, ListedVersion>> {
        let folder = self.full(folder);
        let objects = self.documents.newest_objects(&folder).await?;
        let listed = move |object: Object| {
            let (name, _) = object.name.strip_prefix(&folder)?.strip_prefix('/')?.rsplit_once('/')?;
            Some((name.to_owned(), ListedVersion { version: version_of(&object)?, object }))
        };
        Ok(task::run_blocking(move || objects.into_iter().filter_map(listed).collect()).await)
    }

    /// Reads a document, also a deleted one. Its memory is reserved first, so without `expected_bytes` the bucket is asked for its size.
    pub async fn read(&self, path: &str, expected_bytes: Option<u64>) -> Result<Option<Document>> {
        let path = self.full(path);
        let bytes = match expected_bytes {
            Some(bytes) => Some(bytes),
            None => self.documents.newest_objects(&path).await?.last().map(|object| object.bytes),
        };
        let Some(bytes) = bytes else { return Ok(None) };
        let mut lease = self.memory.lease(bytes)?;
        let Some(Document { version, content }) = self.documents.read(&path).await? else {
            return Ok(None);
        };
        lease.resize(content.len() as u64)?;
        Ok(Some(Document { version, content: leased(content, lease) }))
    }

    /// See [`Documents::replace`].
    pub async fn replace(&self, path: &str, version: u64, content: &[u8]) -> Result<bool> {
        self.documents.replace(&self.full(path), version, content).await
    }

    /// See [`Documents::remove`].
    pub async fn remove(&self, path: &str, last: u64) -> Result<()> {
        self.documents.remove(&self.full(path), last).await
    }

    /// The present marks. They differ from all earlier ones after [`Objects::replace_marks`]. The local copy, which answers during an
    /// outage, has none.
    pub async fn marks(&self) -> Result<Vec<String>> {
        match self.bucket.unless_away(self.bucket.list(&self.full(MARKS_FOLDER))).await {
            Err(_) if self.documents.check_current().is_err() => Ok(Vec::new()),
            marks => Ok(marks?.into_iter().map(|mark| mark.name).collect()),
        }
    }

    /// Adds a mark, and then deletes those that were there before. Returns these and the new one.
    pub async fn replace_marks(&self) -> Result<(Vec<String>, String)> {
        let before = self.marks().await?;
        let mark = self.full(&format!("{MARKS_FOLDER}/mark-{:032x}", rand::random::<u128>()));
        self.bucket.put(&mark, Bytes::new()).await?;
        for old in &before {
            self.bucket.delete(old).await?;
        }
        Ok((before, mark))
    }
}

fn version_of(object: &Object) -> Option<u64> {
    object.name.rsplit_once('/')?.1.parse().ok()
}
