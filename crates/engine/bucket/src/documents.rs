//! Documents: small objects that change as a whole, such as the rules of a tenant (`docs/format/document.md`).
//!
//! Objects of a bucket never change, so each change creates an object with the next version number. Of two writers that
//! replace the same version exactly one succeeds.

use crate::{Bucket, Object};
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// Start of the first line of each version, before the checksum of the content.
const MAGIC: &str = "trefoil document 1 ";

/// Largest content. A document is read and written in one piece.
const CONTENT_BYTES_MAX: usize = 64 << 20;

/// Attempts to read the newest version while another writer replaces it.
const READ_ATTEMPTS: usize = 5;

/// Documents in a part of a bucket.
#[derive(Clone, Debug)]
pub struct Documents {
    bucket: Bucket,
    /// Whether changes are announced, for [`Documents::watched_versions`].
    is_watched: bool,
}

/// Version of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    /// Number of the version, from 1.
    pub version: u64,
    pub content: Bytes,
}

impl Documents {
    /// Documents whose objects are in `bucket`.
    pub fn new(bucket: Bucket) -> Self {
        Self { bucket, is_watched: true }
    }

    /// Documents that nobody reads by [`Documents::watched_versions`]. Their changes are not announced.
    pub fn unwatched(bucket: Bucket) -> Self {
        Self { bucket, is_watched: false }
    }

    /// Newest version of each document whose name begins with `prefix` and a `/`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn versions<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<BTreeMap<String, u64>>> {
        Box::pin(async move { Ok(newest_versions(self.bucket.list(prefix).await?)) })
    }

    /// The same for those who look for changes again and again, at the cost of [`Bucket::list_watched`].
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn watched_versions<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<BTreeMap<String, u64>>> {
        Box::pin(async move { Ok(newest_versions(self.bucket.list_watched(prefix).await?)) })
    }

    /// Reads the newest version; `None` if the document was never written.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`], [`ErrorKind::Corrupt`].
    pub fn read<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<Document>>> {
        Box::pin(async move {
            for _ in 0..READ_ATTEMPTS {
                let Some(version) = self.versions(name).await?.get(name).copied() else { return Ok(None) };
                match self.bucket.get(&object_name(name, version)).await {
                    Ok(bytes) => {
                        let content = decode(bytes).map_err(|problem| {
                            Error::corrupt(format!("{}: document {name}: {problem}", self.bucket.address()))
                        })?;
                        return Ok(Some(Document { version, content }));
                    }
                    // A newer version has just replaced it.
                    Err(error) if error.kind() == ErrorKind::Missing => {}
                    Err(error) => return Err(error),
                }
            }
            Err(Error::unavailable(format!(
                "{}: document {name} changes all the time",
                self.bucket.address()
            )))
        })
    }

    /// Writes the version after `version`, which is 0 for a new document. Returns `false` if another writer has replaced
    /// `version` already: read the document again then.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] for content that is too large, [`ErrorKind::Unavailable`].
    pub fn replace<'a>(
        &'a self,
        name: &'a str,
        version: u64,
        content: &'a [u8],
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            if content.len() > CONTENT_BYTES_MAX {
                let text =
                    format!("{name} would have {} bytes; the maximum is {CONTENT_BYTES_MAX}", content.len());
                return Err(Error::limit(text));
            }
            let next = object_name(name, version + 1);
            let created = self.bucket.create(&next, encode(content)).await;
            // After an error it may exist, and after a lost race this process has an outdated listing.
            if self.is_watched {
                self.bucket.announce_change().await;
            }
            if !created? {
                return Ok(false);
            }
            // The version before stays for readers that have just listed it.
            if version > 1
                && let Err(error) = self.bucket.delete(&object_name(name, version - 1)).await
            {
                tracing::warn!(%error, "an old version of a document stays in the bucket");
            }
            Ok(true)
        })
    }
}

fn newest_versions(objects: Vec<Object>) -> BTreeMap<String, u64> {
    let mut versions = BTreeMap::new();
    for object in objects {
        if let Some((name, version)) = object.name.rsplit_once('/')
            && let Ok(version) = version.parse::<u64>()
        {
            let newest = versions.entry(name.to_owned()).or_insert(version);
            *newest = version.max(*newest);
        }
    }
    versions
}

fn object_name(name: &str, version: u64) -> String {
    format!("{name}/{version:020}")
}

/// Encodes content as it is stored.
fn encode(content: &[u8]) -> Bytes {
    let mut bytes = format!("{MAGIC}{:016x}\n", xxh3_64(content)).into_bytes();
    bytes.extend_from_slice(content);
    bytes.into()
}

/// Returns the content of a stored version.
///
/// # Errors
/// The problem with damaged bytes, or with those of a newer program.
pub fn decode(bytes: Bytes) -> Result<Bytes, &'static str> {
    let header = bytes.iter().position(|byte| *byte == b'\n').ok_or("the header is missing")?;
    let line = std::str::from_utf8(&bytes[..header]).map_err(|_| "the header is damaged")?;
    let checksum = line.strip_prefix(MAGIC).ok_or("the header is damaged, or a newer program wrote it")?;
    let content = bytes.slice(header + 1..);
    if u64::from_str_radix(checksum, 16) != Ok(xxh3_64(&content)) {
        return Err("the checksum is wrong");
    }
    Ok(content)
}

#[cfg(test)]
mod tests;
