//! Presence records, by which a second installation on the same bucket is recognised.
//!
//! ```text
//! one process of an installation: looks whether its record exists; if not, writes a new one and deletes all others
//! a starting process:             renames the record of an installation that is not its own, and waits for a new one
//! ```
//!
//! Only a running process that uses this very bucket writes a new record. So the record of a dead cluster, or
//! a record in a copy of the bucket, blocks no start, and no clocks are compared. Two running clusters keep
//! deleting each other's records, and so both detect the conflict.

mod record;

pub use record::Record;

use super::place::Place;
use crate::member::Member;
use crate::members::Members;
use base::{Error, ErrorKind, Result};
use bucket::{Bucket, Object};
use model::BoxFuture;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const PREFIX: &str = "cluster/presence";
/// Name suffix of a renamed record. The record is renamed rather than deleted, so that other starting
/// processes wait too.
const RENAMED: &str = ".asked";
/// Maximum number of records that are read or deleted at a time.
const RECORDS_MAX: usize = 8;
/// Interval at which a cluster checks its record in an object store. In a directory, where requests cost
/// nothing, `DIRECTORY_INTERVAL` applies.
const INTERVAL: Duration = Duration::from_secs(10);
const DIRECTORY_INTERVAL: Duration = Duration::from_secs(2);
/// The check interval of a single server in an object store. It is longer because such a server makes few
/// other requests.
const SINGLE_INTERVAL: Duration = Duration::from_secs(20);
/// Time that a running cluster gets to write a new record, in addition to its check interval.
const ANSWER_TIME: Duration = Duration::from_secs(4);
/// Time between two listings while a starting process waits for a new record.
const ANSWER_PAUSE: Duration = Duration::from_millis(500);
/// Number of intervals without a new record after which another cluster counts as gone.
const SILENT_INTERVALS: u32 = 4;
/// Advice in error messages on how to separate two installations.
const SEPARATE: &str =
    "give each cluster or server its own bucket or its own common.storage.object_store.storage_prefix";

/// The presence records of a bucket, as one process uses them.
pub struct Presence {
    bucket: Bucket,
    members: Members,
    is_single_server: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Name and content of the last record of this process.
    own: Option<(String, Record)>,
    /// Name of a newer record whose renewal has not finished.
    unfinished: Option<String>,
    /// The names of the records at the last listing. `None` before the first renewal, and after `pause`.
    listed: Option<BTreeSet<String>>,
    stranger: Option<Sighting>,
}

/// A new record that was written by a process which is not a healthy member.
struct Sighting {
    record: Record,
    at: Instant,
    /// Whether the process has written at least two records. A single one may be from a member that has
    /// restarted since.
    is_repeated: bool,
}

/// The records in the bucket at one moment.
pub struct Listing {
    objects: Vec<Object>,
    /// The newest records that could be read.
    pub records: Vec<Record>,
}

impl Presence {
    /// Opens the records in `bucket`. Records that healthy `members` write do not count as conflicts.
    pub fn new(bucket: Bucket, members: Members) -> Self {
        Self { bucket, members, is_single_server: false, state: Mutex::default() }
    }

    /// The records in `bucket` for a single server, which is the only one of `members`.
    pub(super) fn of_single_server(bucket: Bucket, members: Members) -> Self {
        Self { is_single_server: true, ..Self::new(bucket, members) }
    }

    /// Returns a description of the cluster or server that is running on `bucket`, for CLI commands; `None`
    /// if none is running. Waits for a new record as a starting server does.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn running_owner(bucket: &Bucket) -> BoxFuture<'_, Result<Option<String>>> {
        Box::pin(async move {
            let nobody = Members::new(Member::new("", "", Vec::new()), bucket.clock().clone());
            let presence = Self::new(bucket.clone(), nobody);
            Ok(presence.find_running(&presence.read().await?, &|_| true).await?.map(|record| record.owner()))
        })
    }

    /// The bucket with the records.
    pub fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    /// Longest time between two calls of [`Presence::renew`] by this process.
    pub fn interval(&self) -> Duration {
        self.interval_of(self.is_single_server)
    }

    fn interval_of(&self, is_single_server: bool) -> Duration {
        match self.bucket.local_directory() {
            Some(_) => DIRECTORY_INTERVAL,
            None if is_single_server => SINGLE_INTERVAL,
            None => INTERVAL,
        }
    }

    /// Whether `record` belongs to a single server that used this process's disk. Only one process can use a
    /// disk, so that server has ended, unless the disk is a clone.
    pub(super) fn is_of_own_disk(&self, record: &Record) -> bool {
        record.single.as_ref().is_some_and(|single| single.disk == self.members.own().disk_id())
    }

    /// Whether `listing` has a record from this process's own disk whose writer may still be running, on a
    /// clone of the disk. [`Presence::find_running`] ignores such records.
    pub(super) fn may_have_clone(&self, listing: &Listing) -> bool {
        listing.records.iter().any(|record| record.may_answer() && self.is_of_own_disk(record))
    }

    /// Whether the writer of `record` is a member of this process's cluster.
    pub fn is_member(&self, record: &Record) -> bool {
        let view = self.members.view();
        view.member(&record.node).is_some_and(|status| status.member.incarnation == record.incarnation)
    }

    /// Whether the writer of `record` is a healthy member. An unhealthy one that writes records is behind a partition.
    fn is_connected(&self, record: &Record) -> bool {
        self.is_member(record) && self.members.view().is_healthy(&record.node)
    }

    /// Lists the records, and reads the records whose names are not `known`.
    async fn list(&self, known: &BTreeSet<String>) -> Result<Listing> {
        let bucket = &self.bucket;
        let objects = bucket.unless_away(bucket.list(PREFIX)).await?;
        let is_wanted =
            |object: &&Object| object.bytes <= record::BYTES_MAX && !known.contains(original_name(object));
        let mut records = Vec::new();
        for object in objects.iter().rev().filter(is_wanted).take(RECORDS_MAX) {
            let mut read = bucket.unless_away(bucket.get(&object.name)).await;
            if is_missing(&read) {
                read = bucket.unless_away(bucket.get(&format!("{}{RENAMED}", object.name))).await;
            }
            if !is_missing(&read) {
                records.extend(Record::decode(&read?));
            }
        }
        Ok(Listing { objects, records })
    }

    /// Reads the records.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn read(&self) -> BoxFuture<'_, Result<Listing>> {
        Box::pin(async move { self.list(&BTreeSet::new()).await })
    }

    /// Checks whether an installation that `is_foreign` accepts is still running: renames the records, and
    /// waits for a new one. Returns the new record; `None` if none appears in time. Waits only if `listing`
    /// has a record of such an installation.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn find_running<'a>(
        &'a self,
        listing: &'a Listing,
        is_foreign: &'a (dyn Fn(&Record) -> bool + Sync),
    ) -> BoxFuture<'a, Result<Option<Record>>> {
        Box::pin(async move {
            let is_wanted = |record: &Record| {
                record.may_answer()
                    && !self.is_member(record)
                    && !self.is_of_own_disk(record)
                    && is_foreign(record)
            };
            let Some(record) = listing.records.iter().find(|record| is_wanted(record)) else {
                return Ok(None);
            };
            let bucket = &self.bucket;
            let timeout = self.interval_of(record.is_of_single_server()) + ANSWER_TIME;
            tracing::info!(?timeout, "checking whether {} still uses this bucket", record.owner());
            let mut renamed = Vec::new();
            for object in listing.objects.iter().rev().take(RECORDS_MAX) {
                let name = format!("{}{RENAMED}", original_name(object));
                if name != object.name {
                    bucket.unless_away(bucket.create(&name, record.encode()?)).await?;
                    bucket.unless_away(bucket.delete(&object.name)).await?;
                }
                renamed.push(name);
            }
            let known = listing.names();
            let started = Instant::now();
            while started.elapsed() < timeout {
                sleep(ANSWER_PAUSE).await;
                if let Some(running) = self.list(&known).await?.records.into_iter().find(is_wanted) {
                    return Ok(Some(running));
                }
            }
            for name in renamed {
                bucket.unless_away(bucket.delete(&name)).await?;
            }
            Ok(None)
        })
    }

    /// Returns the error for a process that must not start while the writer of `record` is running, for this
    /// `reason`.
    pub fn refusal(&self, record: &Record, reason: &str) -> Error {
        let other_way = if record.is_of_single_server() {
            "stop that server first; to make it a cluster, restart it with memberlist.join_members before you start other nodes"
        } else {
            "stop that cluster first; to join it, use its memberlist.join_members and trefoil.cluster_secret"
        };
        let owner = record.owner();
        let place = Place::of(&self.bucket);
        Error::new(
            ErrorKind::Conflict,
            format!("{owner} is running on {place}, and {reason}; {SEPARATE}, or {other_way}"),
        )
    }

    /// Makes sure that the bucket has `record` and no other record. Returns whether another process had
    /// removed this process's previous record.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn renew(&self, record: Record) -> BoxFuture<'_, Result<bool>> {
        Box::pin(async move {
            let bucket = &self.bucket;
            let (own, listed) = {
                let state = self.state.lock();
                (state.own.clone(), state.listed.clone())
            };
            let mut was_removed = false;
            if let Some((name, written)) = own.filter(|_| listed.is_some()) {
                match bucket.unless_away(bucket.size(&name)).await {
                    Ok(_) if written == record => return Ok(false),
                    Err(error) if error.kind() != ErrorKind::Missing => return Err(error),
                    found => was_removed = found.is_err(),
                }
            }
            let name = format!("{PREFIX}/{:020}-{:016x}", bucket.clock().now_ns(), rand::random::<u64>());
            self.state.lock().unfinished = Some(name.clone());
            bucket.unless_away(bucket.put(&name, record.encode()?)).await?;
            let mut known = listed.clone().unwrap_or_default();
            known.insert(name.clone());
            let listing = self.list(&known).await?;
            // The first listing may still contain records of processes that have ended, so it is not searched
            // for conflicts.
            if listed.is_some()
                && let Some(stranger) = listing.records.iter().find(|record| !self.is_connected(record))
            {
                self.note_stranger(stranger.clone());
            }
            {
                let mut state = self.state.lock();
                state.unfinished = None;
                (state.own, state.listed) = (Some((name.clone(), record)), Some(listing.names()));
            }
            for object in listing.objects.iter().rev().filter(|object| object.name != name).take(RECORDS_MAX)
            {
                bucket.unless_away(bucket.delete(&object.name)).await?;
            }
            Ok(was_removed)
        })
    }

    /// Notes that this process does not call [`Presence::renew`] for now.
    pub fn pause(&self) {
        self.state.lock().listed = None;
    }

    /// Deletes the record of this process, so that the next process to start need not wait to see whether
    /// this one still runs.
    pub fn withdraw(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let names = {
                let mut state = self.state.lock();
                [state.own.take().map(|(name, _)| name), state.unfinished.take()]
            };
            for name in names.into_iter().flatten() {
                // A failure is harmless: a leftover record only causes that wait.
                let _ = self.bucket.unless_away(self.bucket.delete(&name)).await;
            }
        })
    }

    fn note_stranger(&self, record: Record) {
        let was_known = self.conflict().is_some();
        {
            let stranger = &mut self.state.lock().stranger;
            let is_continued = |last: &Sighting| {
                last.record.incarnation == record.incarnation
                    && last.at.elapsed() < SILENT_INTERVALS * self.interval()
            };
            let is_repeated = was_known || stranger.as_ref().is_some_and(is_continued);
            *stranger = Some(Sighting { record, at: Instant::now(), is_repeated });
        }
        if let Some(conflict) = self.conflict().filter(|_| !was_known) {
            tracing::error!("{conflict}");
        }
    }

    /// A sentence about another cluster or server that is running on the bucket, or about the other side of a partition.
    pub fn conflict(&self) -> Option<String> {
        let state = self.state.lock();
        let Sighting { record, at, is_repeated } = state.stranger.as_ref()?;
        let is_running = *is_repeated && at.elapsed() < SILENT_INTERVALS * self.interval();
        (is_running && !self.is_connected(record)).then(|| {
            if self.is_member(record) {
                return format!(
                    "the network is partitioned: {} is running at {} and uses the bucket, but is not connected to this node; \
                     both sides evaluate the rules, so alerts may be sent twice; check the network between the nodes",
                    record.node, record.address
                );
            }
            format!(
                "{} is also running on {}, but is not connected to this node, so answers lack its recent data and alerts are sent \
                 twice; {SEPARATE}; if the nodes belong together, check their network, memberlist.join_members and \
                 trefoil.cluster_secret",
                record.owner(),
                Place::of(&self.bucket)
            )
        })
    }

    /// The last record that another installation has written while this process was watching.
    pub(super) fn stranger(&self) -> Option<Record> {
        self.state.lock().stranger.as_ref().map(|sighting| sighting.record.clone())
    }
}

impl Listing {
    fn names(&self) -> BTreeSet<String> {
        self.objects.iter().map(|object| original_name(object).to_owned()).collect()
    }
}

fn original_name(object: &Object) -> &str {
    object.name.trim_end_matches(RENAMED)
}

fn is_missing<T>(result: &Result<T>) -> bool {
    result.as_ref().is_err_and(|error| error.kind() == ErrorKind::Missing)
}

#[cfg(test)]
mod tests;
