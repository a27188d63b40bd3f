//! Exports one day's folder exactly once, despite crashes and concurrent attempts by several nodes (`docs/internals/format/export.md`).
//!
//! Each attempt stages its files where readers do not look. The first attempt to create the manifest wins. Any node can then copy the
//! manifest's files to their final names, which is idempotent. Late rows cause a new revision of the day, which is written the same way and
//! replaces the files of earlier revisions.

use crate::{Export, Sink};
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Lease, Result};
use bucket::Bucket;
use bytes::Bytes;
use model::{BoxFuture, Signal, Tenant, TimeRange};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// Readers of Hive-style folders skip names that begin with an underscore.
pub const STATE_FOLDER: &str = "_trefoil";
const DONE: &str = "done";
const MANIFEST: &str = "manifest";
const SUCCESS: &str = "_SUCCESS";
/// Content of the manifest of a revision that keeps the files of the previous revision.
const UNCHANGED: &[u8] = b"unchanged";

/// Approximate maximum number of row groups per file. Without it, the footer of highly compressible data would fill the memory.
const FILE_GROUPS_MAX: usize = 256;

/// A day in UTC, counted from 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Day(pub i64);

impl Day {
    pub fn at(ts_ns: i64) -> Self {
        Self(ts_ns.div_euclid(DAY_NS))
    }

    pub fn parse(text: &str) -> Option<Self> {
        let day = Self::at(model::time::parse_rfc3339(&format!("{text}T00:00:00Z")).ok()?);
        (day.0 >= 0 && day.to_string() == text).then_some(day)
    }

    pub fn range(self) -> TimeRange {
        TimeRange::new(self.0 * DAY_NS, (self.0 + 1) * DAY_NS)
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.10}", model::time::rfc3339(self.0 * DAY_NS))
    }
}

/// Content of the manifest and of `_SUCCESS`.
#[derive(Serialize, Deserialize)]
pub struct Manifest {
    attempt: String,
    files: usize,
    pub rows: u64,
    pub warnings: Vec<String>,
    /// See [`DayFolder::received_ns`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    received_ns: Option<i64>,
}

/// The newest revision of a day that has objects. The first export has the number 0.
#[derive(Clone, Copy, Debug, Default)]
pub struct Revision {
    pub number: u32,
    /// Whether it is exported and has no staged files left.
    pub is_finished: bool,
}

/// Reads an object that may not exist.
pub async fn read(bucket: &Bucket, name: &str) -> Result<Option<Bytes>> {
    match bucket.get(name).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the name suffix that identifies a revision. It is empty for revision 0.
fn suffix(revision: u32) -> String {
    if revision == 0 { String::new() } else { format!(".{revision}") }
}

fn state_folder(tenant: &Tenant, signal: Signal) -> String {
    format!("{STATE_FOLDER}/{}/{tenant}", signal.name())
}

/// Returns the newest revision of each day whose export has begun.
pub async fn revisions(bucket: &Bucket, tenant: &Tenant, signal: Signal) -> Result<BTreeMap<Day, Revision>> {
    let mut days = BTreeMap::<Day, Revision>::new();
    for object in bucket.list(&state_folder(tenant, signal)).await? {
        let mut names = object.name.rsplit('/');
        let is_done = names.next() == Some(DONE);
        let folder = names.next().unwrap_or_default();
        let (day, number) = folder.split_once('.').unwrap_or((folder, "0"));
        let Some((day, number)) = Day::parse(day).zip(number.parse().ok()) else { continue };
        let found = Revision { number, is_finished: is_done };
        let newest = days.entry(day).or_insert(found);
        // A revision is finished only if `done` is its only object.
        if number > newest.number || number == newest.number && !is_done {
            *newest = found;
        }
    }
    Ok(days)
}

/// The objects of one tenant, signal and day, for one revision.
pub struct DayFolder<'a> {
    bucket: &'a Bucket,
    /// The folder with the files that readers see.
    public: String,
    /// The folder with this revision's staged files, manifest and `done` marker.
    state: String,
    revision: u32,
    /// When the last late row that this revision includes was received.
    pub received_ns: Option<i64>,
}

/// A function that returns a reason why the day may lack data, if there is one.
type Warning<'a> = &'a (dyn Fn() -> Option<String> + Sync);

impl<'a> DayFolder<'a> {
    pub fn new(bucket: &'a Bucket, tenant: &Tenant, signal: Signal, day: Day, revision: u32) -> Self {
        let public = format!("tenant={tenant}/signal={}/day={day}", signal.name());
        let state = format!("{}/{day}{}", state_folder(tenant, signal), suffix(revision));
        Self { bucket, public, state, revision, received_ns: None }
    }

    /// Returns the [`DayFolder::received_ns`] of a finished revision.
    pub async fn read_received_ns(&self) -> Result<Option<i64>> {
        let done = read(self.bucket, &format!("{}/{DONE}", self.state)).await?;
        Ok(done.and_then(|done| std::str::from_utf8(&done).ok()?.parse().ok()))
    }

    /// Returns the number of published rows; `None` if the files of the day were removed.
    pub async fn published_rows(&self) -> Result<Option<u64>> {
        let success = read(self.bucket, &format!("{}/{SUCCESS}", self.public)).await?;
        Ok(success
            .and_then(|bytes| serde_json::from_slice::<Manifest>(&bytes).ok())
            .map(|manifest| manifest.rows))
    }

    /// Records in the manifest that this revision changes no files. Returns false if an attempt has already
    /// created the manifest.
    pub async fn keep_earlier_files(&self) -> Result<bool> {
        self.bucket.create(&format!("{}/{MANIFEST}", self.state), Bytes::from_static(UNCHANGED)).await
    }

    /// Completes the revision. Returns its manifest, unless it was already published, or has fewer than `rows_min` rows.
    pub async fn write(
        &self,
        export: &Export,
        rows_min: u64,
        warning: Warning<'_>,
    ) -> Result<Option<Manifest>> {
        let manifest_name = format!("{}/{MANIFEST}", self.state);
        if !self.is_published().await? && read(self.bucket, &manifest_name).await?.is_none() {
            let staged = self.stage(export, warning).await?;
            // The decision to keep the earlier files also competes for the manifest, because another node may
            // be publishing an attempt with more rows.
            let manifest =
                if export.progress.rows() < rows_min { Bytes::from_static(UNCHANGED) } else { staged };
            self.bucket.create(&manifest_name, manifest).await?;
        }
        // Read the manifest before checking whether the day is published, because a second manifest can be created only after
        // publication.
        let manifest = read(self.bucket, &manifest_name).await?;
        let published = match (self.is_published().await?, manifest) {
            (true, _) => None,
            (false, Some(manifest)) if manifest == UNCHANGED => None,
            (false, Some(manifest)) => Some(self.publish(manifest).await?),
            (false, None) => {
                return Err(Error::unavailable(format!("{manifest_name} was deleted during the export")));
            }
        };
        self.finish(published.as_ref().map_or(self.received_ns, |manifest| manifest.received_ns)).await?;
        Ok(published)
    }

    /// Writes the `done` marker, and deletes the revision's other state objects. The marker holds
    /// `received_ns`, the time up to which the revision includes late rows.
    async fn finish(&self, received_ns: Option<i64>) -> Result<()> {
        let done_name = format!("{}/{DONE}", self.state);
        self.bucket.create(&done_name, received_ns.unwrap_or(1).to_string().into()).await?;
        for object in self.bucket.list(&self.state).await? {
            if object.name != done_name {
                self.bucket.delete(&object.name).await?;
            }
        }
        Ok(())
    }

    async fn is_published(&self) -> Result<bool> {
        Ok(read(self.bucket, &format!("{}/{DONE}", self.state)).await?.is_some()
            || self.revision == 0
                && read(self.bucket, &format!("{}/{SUCCESS}", self.public)).await?.is_some())
    }

    /// Deletes `_SUCCESS`, and then the files of earlier revisions.
    async fn withdraw_earlier_files(&self) -> Result<()> {
        self.bucket.delete(&format!("{}/{SUCCESS}", self.public)).await?;
        for object in self.bucket.list(&self.public).await? {
            // Files are named like `part-00000.parquet` in revision 0, and `part-00000.2.parquet` in
            // revision 2.
            let part = object.name.rsplit_once("/part-").and_then(|(_, name)| name.strip_suffix(".parquet"));
            let revision =
                part.and_then(|part| part.split_once('.').map_or(Some(0), |(_, number)| number.parse().ok()));
            if revision.is_some_and(|revision| revision < self.revision) {
                self.bucket.delete(&object.name).await?;
            }
        }
        Ok(())
    }

    fn staged_name(&self, attempt: &str, file: usize) -> String {
        format!("{}/staged-{attempt}-{file}", self.state)
    }

    /// Uploads the files of a new attempt, and returns its manifest.
    async fn stage(&self, export: &Export, warning: Warning<'_>) -> Result<Bytes> {
        let attempt = format!("{:016x}", crate::random());
        let lease = export.scope.memory.lease(0)?;
        let mut staging =
            Staging { folder: self, export, attempt: &attempt, files: 0, file: Vec::new(), groups: 0, lease };
        let result = export.write(&mut staging).await;
        let files = staging.files;
        if let Err(error) = result {
            for file in 0..files {
                // Staged files that cannot be deleted now are deleted when the day is complete.
                if self.bucket.delete(&self.staged_name(&attempt, file)).await.is_err() {
                    break;
                }
            }
            return Err(error);
        }
        let rows = export.progress.rows();
        let warnings = Vec::from_iter(warning());
        let manifest = Manifest { attempt, files, rows, warnings, received_ns: self.received_ns };
        serde_json::to_vec(&manifest)
            .map(Bytes::from)
            .map_err(|error| Error::bug("cannot encode a manifest").with_source(error))
    }

    /// Copies the staged files of the manifest `bytes` to their final names, and then writes `_SUCCESS`.
    async fn publish(&self, bytes: Bytes) -> Result<Manifest> {
        let Self { bucket, public, state, revision, .. } = self;
        let damaged = |what: &str| {
            Error::corrupt(format!("{what}; delete {public} and {state} to export the day again"))
        };
        let manifest: Manifest =
            serde_json::from_slice(&bytes).map_err(|_| damaged("the manifest is damaged"))?;
        if *revision > 0 {
            self.withdraw_earlier_files().await?;
        }
        for file in 0..manifest.files {
            let Some(content) = read(bucket, &self.staged_name(&manifest.attempt, file)).await? else {
                // Another node may have published first, and this node may have deleted its `_SUCCESS` since.
                if self.is_published().await? {
                    break;
                }
                return Err(damaged("a staged file is missing"));
            };
            if !bucket
                .create(&format!("{public}/part-{file:05}{}.parquet", suffix(*revision)), content)
                .await?
            {
                return Err(damaged("the folder has files of another export"));
            }
        }
        bucket.create(&format!("{public}/{SUCCESS}"), bytes).await?;
        Ok(manifest)
    }
}

/// Collects each file in memory, because a bucket takes an object in one request.
struct Staging<'a> {
    folder: &'a DayFolder<'a>,
    export: &'a Export,
    attempt: &'a str,
    files: usize,
    file: Vec<u8>,
    groups: usize,
    lease: Lease,
}

impl Sink for Staging<'_> {
    fn write(&mut self, bytes: Bytes, ends_file: bool) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.lease.resize((self.file.len() + bytes.len()) as u64)?;
            self.file.extend_from_slice(&bytes);
            self.groups = if ends_file { 0 } else { self.groups + 1 };
            if ends_file && self.export.progress.rows() > 0 {
                let name = self.folder.staged_name(self.attempt, self.files);
                self.files += 1;
                self.folder.bucket.put(&name, std::mem::take(&mut self.file).into()).await?;
            }
            Ok(())
        })
    }

    fn is_full(&self) -> bool {
        self.file.len() as u64 >= 2 * crate::table::group_bytes(&self.export.scope.memory)
            || self.groups >= FILE_GROUPS_MAX
    }
}
