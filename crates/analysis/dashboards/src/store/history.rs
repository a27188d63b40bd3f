//! Earlier versions of a dashboard. They are stored in one document, so that a change costs one extra write however many versions there
//! are.

use super::objects::Objects;
use base::{Error, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// Folder of the histories.
pub const FOLDER: &str = "board-history";

/// Maximum number of versions that are kept.
const VERSIONS_MAX: usize = 50;

/// Maximum total size of all versions in bytes. Large dashboards therefore keep fewer versions.
pub const BYTES_MAX: u64 = 8 << 20;

/// Version of a dashboard.
#[derive(Clone, Debug, Default)]
pub struct Version {
    pub version: u64,
    /// Unix milliseconds; `None` for a version that was written before there was a history.
    pub saved_ms: Option<i64>,
    /// The name of the token or user; empty if authentication is not required.
    pub by: String,
    /// The identity provider (issuer) of the user; empty for a service token.
    pub issuer: String,
    /// The user's subject id at that issuer.
    pub subject: String,
    pub message: String,
    /// The dashboard; `None` if this version deleted it.
    pub content: Option<Bytes>,
}

/// A version as it is stored. Its content is borrowed, so that a history is held in memory only once.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct StoredVersion<'a> {
    version: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    saved_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    by: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    issuer: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    subject: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    message: String,
    #[serde(borrow, default, skip_serializing_if = "Option::is_none")]
    content: Option<&'a RawValue>,
}

impl<'a> StoredVersion<'a> {
    fn of(one: &'a Version) -> Self {
        let content = one.content.as_ref().and_then(|content| serde_json::from_slice(content).ok());
        let issuer = one.issuer.clone();
        let subject = one.subject.clone();
        let by = one.by.clone();
        let message = one.message.clone();
        Self { version: one.version, saved_ms: one.saved_ms, by, issuer, subject, message, content }
    }

    /// Bytes that the version takes.
    fn size(&self) -> u64 {
        (self.content.map_or(0, |content| content.get().len()) + self.message.len()) as u64
    }
}

/// Path of the history of the dashboard `name`.
pub fn path(name: &str) -> String {
    format!("{FOLDER}/{name}")
}

/// Reads the versions of a dashboard, newest first.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
pub async fn read(objects: &Objects, name: &str) -> Result<Vec<Version>> {
    let Some(document) = objects.read(&path(name), None).await? else { return Ok(Vec::new()) };
    base::task::run_blocking(move || {
        let version = |StoredVersion { version, saved_ms, by, issuer, subject, message, content }| {
            let content = content.map(|content| document.content.slice_ref(content.get().as_bytes()));
            Version { version, saved_ms, by, issuer, subject, message, content }
        };
        Ok(parse(&document.content)?.into_iter().map(version).collect())
    })
    .await
}

fn parse(content: &[u8]) -> Result<Vec<StoredVersion<'_>>> {
    let error = |error| Error::corrupt("the versions of a dashboard cannot be read").with_source(error);
    serde_json::from_slice(content).map_err(error)
}

/// Adds the `versions` that the history lacks, and keeps it within `bytes_max`. Returns the size of the
/// history. The caller has reserved the memory.
///
/// # Errors
/// Errors of [`tenant_state::Documents::change`].
pub async fn add(objects: &Objects, name: &str, versions: Vec<Version>, bytes_max: u64) -> Result<u64> {
    let documents = &objects.documents;
    let name = &objects.full(&path(name));
    let versions = &versions;
    let added = documents.change(name, |turn| async move {
        let document = documents.read(name).await?;
        let present = document.as_ref().map_or(0, |document| document.version);
        let added = versions.clone();
        let merge = move || merge(document.as_ref().map_or(b"[]", |one| &one.content[..]), &added, bytes_max);
        let content = base::task::run_blocking(merge).await?;
        Ok(turn.replace(present, &content).await?.then_some(content.len() as u64))
    });
    added.await
}

/// Merges `added` into the `stored` history, and returns the JSON of the newest versions that fit into
/// `VERSIONS_MAX` and `bytes_max`.
fn merge(stored: &[u8], added: &[Version], bytes_max: u64) -> Result<Vec<u8>> {
    let mut versions = parse(stored)?;
    for one in added {
        match versions.iter_mut().find(|known| known.version == one.version) {
            // The writer of the next version has already added this one, but without its time and author.
            Some(known) if one.saved_ms.is_some() => *known = StoredVersion::of(one),
            Some(_) => {}
            None => versions.push(StoredVersion::of(one)),
        }
    }
    versions.sort_by_key(|one| std::cmp::Reverse(one.version));
    let mut bytes = 0;
    let kept = versions.iter().take(VERSIONS_MAX).take_while(|one| {
        bytes += one.size();
        bytes <= bytes_max
    });
    // The newest version is kept whatever its size.
    let count = kept.count().max(1);
    versions.truncate(count);
    let mut content = Vec::with_capacity(versions.iter().map(|one| one.size() as usize + 256).sum());
    serde_json::to_writer(&mut content, &versions)
        .map_err(|error| Error::bug("the versions of a dashboard cannot be written").with_source(error))?;
    Ok(content)
}
