//! Writes the folder of one day exactly once, whatever crashes and however many nodes try (`docs/format/export.md`).
//!
//! Each attempt stages its files where readers do not look. The first attempt that creates the manifest wins. Any node then copies the
//! files of that manifest to their final names, which gives the same result each time.

use crate::{Export, Sink};
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Lease, Result};
use bucket::Bucket;
use bytes::Bytes;
use model::{BoxFuture, Signal, Tenant, TimeRange};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Readers of Hive-style folders skip names that begin with an underscore.
pub const STATE_FOLDER: &str = "_trefoil";
const DONE: &str = "done";
const MANIFEST: &str = "manifest";
const SUCCESS: &str = "_SUCCESS";

/// Row groups of a file, about. Data that compresses very well would otherwise fill the memory with the footer.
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
}

/// Reads an object that may not exist.
pub async fn read(bucket: &Bucket, name: &str) -> Result<Option<Bytes>> {
    match bucket.get(name).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        result => result.map(Some),
    }
}

fn state_folder(tenant: &Tenant, signal: Signal) -> String {
    format!("{STATE_FOLDER}/{}/{tenant}", signal.name())
}

/// Returns the days that are exported and have no staged files left.
pub async fn finished_days(bucket: &Bucket, tenant: &Tenant, signal: Signal) -> Result<BTreeSet<Day>> {
    let (mut done, mut staged) = (BTreeSet::new(), BTreeSet::new());
    for object in bucket.list(&state_folder(tenant, signal)).await? {
        let mut names = object.name.rsplit('/');
        let days = if names.next() == Some(DONE) { &mut done } else { &mut staged };
        days.extend(names.next().and_then(Day::parse));
    }
    Ok(&done - &staged)
}

/// The objects of one tenant, signal and day.
pub struct DayFolder<'a> {
    bucket: &'a Bucket,
    public: String,
    state: String,
}

/// Gives a reason why the day may lack data.
type Warning<'a> = &'a (dyn Fn() -> Option<String> + Sync);

impl<'a> DayFolder<'a> {
    pub fn new(bucket: &'a Bucket, tenant: &Tenant, signal: Signal, day: Day) -> Self {
        let public = format!("tenant={tenant}/signal={}/day={day}", signal.name());
        Self { bucket, public, state: format!("{}/{day}", state_folder(tenant, signal)) }
    }

    /// Completes the day. Returns its manifest, unless it was already published.
    pub async fn write(&self, export: &Export, warning: Warning<'_>) -> Result<Option<Manifest>> {
        let (manifest_name, done_name) =
            (format!("{}/{MANIFEST}", self.state), format!("{}/{DONE}", self.state));
        if !self.is_published().await? && read(self.bucket, &manifest_name).await?.is_none() {
            self.bucket.create(&manifest_name, self.stage(export, warning).await?).await?;
        }
        // Read the manifest before checking whether the day is published, because a second manifest can be created only after
        // publication.
        let manifest = read(self.bucket, &manifest_name).await?;
        let published = match (self.is_published().await?, manifest) {
            (true, _) => None,
            (false, Some(manifest)) => Some(self.publish(manifest).await?),
            (false, None) => {
                return Err(Error::unavailable(format!("{manifest_name} was deleted during the export")));
            }
        };
        self.bucket.create(&done_name, Bytes::from_static(b"1")).await?;
        for object in self.bucket.list(&self.state).await? {
            if object.name != done_name {
                self.bucket.delete(&object.name).await?;
            }
        }
        Ok(published)
    }

    async fn is_published(&self) -> Result<bool> {
        Ok(read(self.bucket, &format!("{}/{DONE}", self.state)).await?.is_some()
            || read(self.bucket, &format!("{}/{SUCCESS}", self.public)).await?.is_some())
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
        let (result, files) = (export.write(&mut staging).await, staging.files);
        if let Err(error) = result {
            for file in 0..files {
                // Staged files that cannot be deleted now are deleted when the day is complete.
                if self.bucket.delete(&self.staged_name(&attempt, file)).await.is_err() {
                    break;
                }
            }
            return Err(error);
        }
        let manifest =
            Manifest { attempt, files, rows: export.progress.rows(), warnings: Vec::from_iter(warning()) };
        serde_json::to_vec(&manifest)
            .map(Bytes::from)
            .map_err(|error| Error::bug("cannot encode a manifest").with_source(error))
    }

    async fn publish(&self, bytes: Bytes) -> Result<Manifest> {
        let Self { bucket, public, state } = self;
        let damaged = |what: &str| {
            Error::corrupt(format!("{what}; delete {public} and {state} to export the day again"))
        };
        let manifest: Manifest =
            serde_json::from_slice(&bytes).map_err(|_| damaged("the manifest is damaged"))?;
        for file in 0..manifest.files {
            let Some(content) = read(bucket, &self.staged_name(&manifest.attempt, file)).await? else {
                // Another node may have finished first.
                return if self.is_published().await? {
                    Ok(manifest)
                } else {
                    Err(damaged("a staged file is missing"))
                };
            };
            if !bucket.create(&format!("{public}/part-{file:05}.parquet"), content).await? {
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
