//! The format version in a bucket or a backup, and the note about it in the data directory (`docs/internals/format/cluster.md`).

use crate::checked_json;
use crate::format_record::Wait;
use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use bucket::formats::{NEWEST_VERSION, OLDEST_VERSION};
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::path::Path;

const PREFIX: &str = "cluster/format";
const MAGIC: &str = "trefoil format version";
const NOTE_MAGIC: &str = "trefoil format note";
/// Name of the note in the data directory.
pub const NOTE_FILE: &str = "format-version";

/// Content of an object. Its name has the version too, so that a damaged object still keeps older releases out.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct VersionObject {
    version: u32,
    /// The release that has stored it.
    release: String,
}

/// The state of the format version that a node keeps in its data directory across restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// Address and prefix of the bucket.
    pub bucket: String,
    /// Highest version that this bucket has had.
    pub stored: Option<u32>,
    /// Newest version that the release which wrote this note can read.
    pub reads: u32,
    pub wait: Wait,
}

impl Note {
    /// Reads the note at `path`. One that cannot be read counts as missing. Does blocking disk I/O.
    pub fn read(path: &Path) -> Option<Self> {
        let decoded =
            checked_json::decode(NOTE_MAGIC, &path.display().to_string(), &std::fs::read(path).ok()?);
        decoded.inspect_err(|error| tracing::warn!(%error, "the note of the format version is ignored")).ok()
    }

    /// Replaces the note at `path`. Does blocking disk I/O.
    pub fn write(&self, path: &Path) -> Result<()> {
        base::file::replace_file(path, &checked_json::encode(NOTE_MAGIC, self)?)
    }
}

pub fn object_name(version: u32) -> String {
    format!("{PREFIX}/{version:010}")
}

/// The highest version in `bucket`.
pub async fn read(bucket: &Bucket) -> Result<Option<u32>> {
    let version =
        |name: &str| name.rsplit('/').next()?.parse().ok().filter(|found| object_name(*found) == name);
    Ok(bucket.list(PREFIX).await?.iter().filter_map(|object| version(&object.name)).max())
}

/// Like [`read`], but fails if this release cannot read that version.
async fn read_supported(bucket: &Bucket) -> Result<Option<u32>> {
    match read(bucket).await? {
        Some(version) if version > NEWEST_VERSION => {
            let text = format!(
                "{} has format version {version}, but this program reads only up to version {NEWEST_VERSION}; use a newer release",
                bucket.address()
            );
            Err(Error::new(ErrorKind::Conflict, text))
        }
        version => Ok(version),
    }
}

/// Stores `version`, and records that `release` has stored it. Returns false if the version was stored
/// already.
pub async fn write(bucket: &Bucket, version: u32, release: &str) -> Result<bool> {
    let bytes = checked_json::encode(MAGIC, &VersionObject { version, release: release.to_owned() })?;
    bucket.create(&object_name(version), bytes.into()).await
}

/// The release that has stored `version`, if its object can be read.
pub async fn release_of(bucket: &Bucket, version: u32) -> Option<String> {
    let name = object_name(version);
    let bytes = bucket.unless_away(bucket.get(&name)).await.ok()?;
    checked_json::decode(MAGIC, &name, &bytes).ok().map(|object: VersionObject| object.release)
}

/// Copies the format version of `from` to `to`, which receives its blocks and documents. It raises a lower version, so
/// no server may run on `to`.
///
/// # Errors
/// [`ErrorKind::Conflict`] if this release cannot take the formats of either bucket; errors of both buckets.
pub fn copy_version<'a>(from: &'a Bucket, to: &'a Bucket) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let source = read_supported(from).await?;
        let target = read_supported(to).await?;
        let Some(version) = source.filter(|version| Some(*version) > target) else { return Ok(()) };
        let name = object_name(version);
        to.create(&name, from.get(&name).await?).await.map(drop)
    })
}

/// Prepares `storage` for a restore of `backup` by `release`. The restore needs the version of the backup, and at least the oldest one
/// that this release writes. A storage without a version gets that version. One with a lower version is not raised, because its
/// servers may be older.
///
/// # Errors
/// [`ErrorKind::Conflict`] if this release or the storage cannot take the formats; errors of both buckets.
pub fn prepare_restore<'a>(
    backup: &'a Bucket,
    storage: &'a Bucket,
    release: &'a str,
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let needed = read_supported(backup).await?.unwrap_or(OLDEST_VERSION).max(OLDEST_VERSION);
        let version = match read_supported(storage).await? {
            Some(version) => version,
            None => {
                write(storage, needed, release).await?;
                needed
            }
        };
        let advice = "upgrade all its nodes, run `trefoil cluster raise-format`, and restore again";
        if version < needed {
            let text = format!(
                "the restore needs format version {needed}, but {} has version {version}; {advice}",
                storage.address()
            );
            return Err(Error::new(ErrorKind::Conflict, text));
        }
        storage.set_format_version(version, advice);
        Ok(())
    })
}

/// Decodes `bytes` as an object and as a note, for the fuzz target.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = checked_json::decode::<VersionObject>(MAGIC, "", bytes);
    let _ = checked_json::decode::<Note>(NOTE_MAGIC, "", bytes);
}
