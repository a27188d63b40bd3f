//! Maintains the installation's record in the bucket and the note about it on the local disk, both for a
//! single server and for a cluster node.

use super::ClusterNode;
use super::standing::{StandingUpkeep, StartSource};
use crate::noted_disk::NotedDisk;
use base::Result;
use bucket::Bucket;
use cluster::format_version::FormatVersion;
use cluster::installation::{Description, IdSource, InstallationRecord, Standing, Start};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Time between two checks of a stored record. A check restores the record if a bucket lifecycle rule has
/// deleted it.
const INTERVAL: Duration = Duration::from_secs(3600);
/// Shortest and longest pause after a failure. During a bucket outage the pause does not grow, because
/// attempts then fail without sending a request.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Allows a process that started while `bucket` was unavailable to write data there. It first waits for the
/// format version, which keeps out the programs that cannot read that data.
pub async fn admit_when_described(bucket: Bucket, format: Arc<FormatVersion>) {
    while !format.is_stored() {
        tokio::time::sleep(PAUSE_MIN).await;
    }
    while !bucket.admit() {
        tokio::time::sleep(PAUSE_MIN).await;
    }
}

impl ClusterNode {
    /// The record of the installation.
    pub fn record(&self) -> &Arc<InstallationRecord> {
        &self.record
    }

    /// Returns a test of whether this process has begun on a new disk and a bucket without blocks. It fails until the bucket answers.
    pub fn first_start_test(&self) -> Box<dyn Fn() -> bool + Send + Sync> {
        let start = self.start_source();
        Box::new(move || start() == Some(Start::First))
    }

    /// Whether this process has created the installation for data that had none, such as that of its directory.
    pub fn has_adopted_data(&self) -> bool {
        let start = self.start_source();
        start() == Some(Start::Adopt)
    }

    /// Follows whether this process may delete by its own retention.
    pub fn watch_standing(&self) -> watch::Receiver<Standing> {
        self.standing.subscribe()
    }

    /// Stores the record and publishes the standing if the bucket responds, and starts the tasks that maintain both.
    pub(super) async fn keep_record(&self, bucket: &Bucket, disk: &Arc<NotedDisk>) {
        let id = self.id_source();
        let record = self.record.clone();
        RecordUpkeep { bucket: bucket.clone(), record, disk: disk.clone(), id: id.clone() }.start().await;
        let standing = StandingUpkeep {
            id,
            start: self.start_source(),
            record: self.record.clone(),
            members: self.members.clone(),
            claim: self.claim.clone(),
            disk: disk.clone(),
            standing: self.standing.clone(),
        };
        standing.spawn();
    }

    fn id_source(&self) -> IdSource {
        let gossip = self.network.as_ref().map(|network| network.gossip.clone());
        let claim = self.claim.clone();
        Arc::new(move || match &gossip {
            Some(gossip) => gossip.installation_id(),
            None => claim.as_ref()?.installation_id(),
        })
    }

    fn start_source(&self) -> StartSource {
        let gossip = self.network.as_ref().map(|network| network.gossip.clone());
        let claim = self.claim.clone();
        Arc::new(move || match &gossip {
            Some(gossip) => gossip.decided_start(),
            None => claim.as_ref()?.start(),
        })
    }
}

#[derive(Clone)]
struct RecordUpkeep {
    bucket: Bucket,
    record: Arc<InstallationRecord>,
    disk: Arc<NotedDisk>,
    id: IdSource,
}

impl RecordUpkeep {
    /// Stores the record if the bucket responds, and starts a task that maintains it.
    async fn start(self) {
        // The note must precede the write-ahead logs, or the next start would take a new disk for a used one that owns any bucket.
        self.disk.change(|_| {});
        self.record.require_id(self.id.clone());
        if let Some(verdict) = &self.record.current().description.store_check {
            self.bucket.adopt_passed_check(verdict);
        }
        let is_stored = self.store().await.unwrap_or(false);
        base::task::spawn_restarting("installation_record", move || self.clone().run(is_stored));
    }

    async fn run(self, is_stored: bool) {
        let mut pause = if is_stored { INTERVAL } else { PAUSE_MIN };
        loop {
            tokio::time::sleep(pause).await;
            pause = match self.store().await {
                Ok(true) => INTERVAL,
                Err(error) if self.bucket.outage().is_none() => {
                    tracing::warn!(%error, "cannot store the record of the installation; will try again");
                    (2 * pause).min(PAUSE_MAX)
                }
                Ok(false) | Err(_) => PAUSE_MIN,
            };
        }
    }

    /// Ensures that the bucket has the record, with the installation's id and the result of the object store
    /// check. Returns false if it must be called again.
    async fn store(&self) -> Result<bool> {
        let Some(id) = (self.id)() else { return Ok(false) };
        let verdict = self.bucket.passed_check();
        let edit = |description: &mut Description| {
            description.is_new = Some(true);
            if verdict.is_some() {
                description.store_check.clone_from(&verdict);
            }
        };
        self.record.change(&edit).await?;
        self.disk.change(|note| note.add(&id));
        // If the store only passed its check with this write, another call must save the result.
        Ok(verdict.is_some() || self.bucket.passed_check().is_none())
    }
}
