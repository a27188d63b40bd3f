//! Earlier versions of a dashboard. They are one document, so that a change costs one more write whatever their number.

use super::Author;
use base::{Error, Result};
use bucket::{Document, Documents};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// Most versions that are kept.
const VERSIONS_MAX: usize = 50;

/// Most bytes of all versions. Large dashboards keep fewer.
const HISTORY_BYTES_MAX: usize = 8 << 20;

/// Attempts to add a version while other writers do the same.
const ATTEMPTS: usize = 5;

/// Version of a dashboard.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Version {
    pub version: u64,
    /// Unix milliseconds; `None` for a version that was written before there was a history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub saved_ms: Option<i64>,
    /// Name of the token or user; empty where none is required.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub by: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// The dashboard; `None` if this version deleted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<Box<RawValue>>,
}

impl Version {
    /// A version that is written now.
    pub fn new(version: u64, content: &[u8], author: Author, now_ms: i64) -> Self {
        let Author { by, message } = author;
        Self { version, saved_ms: Some(now_ms), by, message, content: raw(content) }
    }

    /// Bytes that the version takes.
    fn size(&self) -> usize {
        self.content.as_ref().map_or(0, |content| content.get().len()) + self.message.len()
    }
}

fn raw(content: &[u8]) -> Option<Box<RawValue>> {
    serde_json::from_slice(content).ok()
}

/// Reads the versions of a dashboard, newest first.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
pub async fn read(store: &Documents, path: &str) -> Result<Vec<Version>> {
    store.read(path).await?.map_or_else(|| Ok(Vec::new()), |document| parse(&document.content))
}

fn parse(content: &[u8]) -> Result<Vec<Version>> {
    let error = |error| Error::corrupt("the versions of a board cannot be read").with_source(error);
    serde_json::from_slice(content).map_err(error)
}

/// Adds a version. The dashboard is stored already, so a failure is only logged. `before` is the version that `next` replaced; it is added,
/// too, if the history lacks it.
pub async fn add(store: &Documents, path: &str, before: Option<Document>, next: Version) {
    let before = before.filter(|document| !document.content.is_empty()).map(|document| Version {
        version: document.version,
        saved_ms: None,
        by: String::new(),
        message: String::new(),
        content: raw(&document.content),
    });
    for _ in 0..ATTEMPTS {
        let result = try_add(store, path, before.as_ref(), &next).await;
        match result {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => {
                tracing::warn!(%error, path, "a version of a board is not kept");
                return;
            }
        }
    }
    tracing::warn!(path, "a version of a board is not kept, because others change it all the time");
}

/// Returns `false` if another writer was faster.
async fn try_add(store: &Documents, path: &str, before: Option<&Version>, next: &Version) -> Result<bool> {
    let document = store.read(path).await?;
    let present = document.as_ref().map_or(0, |document| document.version);
    let mut versions = document.map_or_else(|| Ok(Vec::new()), |document| parse(&document.content))?;
    let missing = before.filter(|before| versions.iter().all(|one| one.version != before.version));
    versions.extend(missing.cloned());
    versions.push(next.clone());
    versions.sort_by_key(|one| std::cmp::Reverse(one.version));
    let mut bytes = 0;
    let kept = versions.iter().take(VERSIONS_MAX).take_while(|one| {
        bytes += one.size();
        bytes <= HISTORY_BYTES_MAX
    });
    // The newest version is kept whatever its size.
    let count = kept.count().max(1);
    versions.truncate(count);
    let content = serde_json::to_vec(&versions)
        .map_err(|error| Error::bug("the versions of a board cannot be written").with_source(error))?;
    store.replace(path, present, &content).await
}
