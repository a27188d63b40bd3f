//! A single server as a cluster of one: it has the id and the presence record of a cluster, and is their keeper without any gossip.
//!
//! A new server refuses to start if it finds another one running. Three kinds of start cannot detect that in
//! time: without the bucket, on a clone of the other server's disk, and at the same moment as the other
//! server. So each start is followed by a probation period, in which the later of two servers stops when it
//! sees a record of the earlier one.

use super::Identity;
use super::presence::{Presence, Record};
use crate::installation::{DiskFacts, InstallationRecord, Start};
use crate::members::Members;
use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use model::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Length of the probation period, in intervals of the presence record. Two servers see each other's records
/// within two intervals.
const PROBATION_INTERVALS: u32 = 3;
/// Time between two attempts to finish a start without the bucket. They cost no request during an outage.
const OUTAGE_PAUSE: Duration = Duration::from_secs(1);
/// Time between two checks of the id in the bucket. It is checked at once if the presence record has
/// vanished.
const ID_INTERVAL: Duration = Duration::from_secs(3600);
/// Timeout for deleting the presence record when the server stops.
const WITHDRAW_TIMEOUT: Duration = Duration::from_secs(2);

/// Makes sure that a server without a cluster is the only one on its bucket.
pub struct SingleServerClaim {
    presence: Arc<Presence>,
    members: Members,
    label: String,
    disk: DiskFacts,
    record: Arc<InstallationRecord>,
    refusal_if_empty: Option<String>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// `None` until the presence records were read.
    admission: Option<Admission>,
    /// Set by the first round after the admission.
    probation_end: Option<Instant>,
    /// The id, with the time at which the bucket last had it.
    id: Option<(String, Instant)>,
    /// Set with the first id.
    start: Option<Start>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Admission {
    /// No other server was running.
    Certain,
    /// Another server may be running; the probation period will show that.
    Presumed,
}

impl SingleServerClaim {
    /// Checks that this server, the only member in `members`, may start on `bucket`, and makes sure that the
    /// bucket has an id. `label` is `memberlist.cluster_label`. The server also starts when the bucket does
    /// not answer. `refusal_if_empty` is the reason to reject an empty bucket, if there is one.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] when another server or a cluster is running on the bucket, or when it must not be empty.
    pub fn open<'a>(
        bucket: &'a Bucket,
        members: &'a Members,
        label: &'a str,
        disk: DiskFacts,
        record: Arc<InstallationRecord>,
        refusal_if_empty: Option<String>,
    ) -> BoxFuture<'a, Result<Arc<Self>>> {
        Box::pin(async move {
            let presence = Arc::new(Presence::of_single_server(bucket.clone(), members.clone()));
            let claim = Self {
                presence,
                members: members.clone(),
                label: label.to_owned(),
                disk,
                record,
                refusal_if_empty,
                state: Mutex::default(),
            };
            if claim.admit().await? {
                claim.keep_id().await;
            } else {
                tracing::warn!("cannot check yet whether another server uses this bucket");
                if claim.record.current().number == 0 {
                    bucket.await_admission();
                }
            }
            Ok(Arc::new(claim))
        })
    }

    /// The presence records of the bucket.
    pub fn presence(&self) -> Arc<Presence> {
        self.presence.clone()
    }

    /// The id of the installation, once the bucket has confirmed it.
    pub fn installation_id(&self) -> Option<String> {
        self.state.lock().id.as_ref().map(|(id, _)| id.clone())
    }

    /// The way in which this server has started, once the bucket has confirmed the id.
    pub fn start(&self) -> Option<Start> {
        self.state.lock().start
    }

    /// Whether this server may delete and rewrite blocks. The catalogue orders its changes with those of a server that it
    /// has not found yet, unless the store needs a single writer.
    pub fn may_change_blocks(&self) -> bool {
        if self.presence.bucket().is_single_writer() {
            return self.is_undisputed();
        }
        let is_admitted = self.state.lock().admission.is_some();
        is_admitted && self.presence.conflict().is_none()
    }

    /// Whether this server knows that it is the only one on the bucket.
    pub fn is_undisputed(&self) -> bool {
        let is_settled = {
            let state = self.state.lock();
            state.admission == Some(Admission::Certain)
                || state.probation_end.is_some_and(|end| Instant::now() >= end)
        };
        is_settled && self.presence.conflict().is_none()
    }

    /// Keeps the presence record and the id. Returns only when this process must stop, because the bucket is not its own. Call it
    /// when the data directory is locked, so that a second process in that directory leaves the record alone.
    pub fn run(&self) -> BoxFuture<'_, Error> {
        Box::pin(async move {
            loop {
                if let Err(refusal) = self.round().await {
                    return refusal;
                }
                let is_waiting =
                    self.state.lock().admission.is_none() && self.presence.bucket().outage().is_some();
                sleep(if is_waiting { OUTAGE_PAUSE } else { self.presence.interval() }).await;
            }
        })
    }

    /// Deletes the presence record, so that the next server need not wait for an answer.
    pub fn withdraw(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let _ = timeout(WITHDRAW_TIMEOUT, self.presence.withdraw()).await;
        })
    }

    /// Runs one round: completes a pending admission, renews the presence record, and checks the id when that
    /// is due. Fails if the admission does, or if a server that started earlier writes a record
    /// during the probation period.
    async fn round(&self) -> Result<()> {
        if self.state.lock().admission.is_none() && !self.admit().await? {
            return Ok(());
        }
        // The probation ends even if no record can be written, because retention has to run on a full disk.
        let now = Instant::now();
        let own = self.members.own();
        let probation_end = *self
            .state
            .lock()
            .probation_end
            .get_or_insert(now + PROBATION_INTERVALS * self.presence.interval());
        let was_removed = self.presence.renew(Record::of_single_server(&own)).await.unwrap_or_else(|error| {
            tracing::debug!(%error, "cannot renew the presence record");
            false
        });
        if let Some(other) = self.presence.stranger()
            && now < probation_end
            && other.incarnation < own.incarnation
        {
            self.state.lock().admission = Some(Admission::Presumed);
            return Err(self.refusal(&other));
        }
        let is_id_due = self.state.lock().id.as_ref().is_none_or(|(_, at)| at.elapsed() >= ID_INTERVAL);
        if was_removed || is_id_due {
            self.keep_id().await;
        }
        Ok(())
    }

    /// Checks that the bucket is not empty by mistake, and that no other server is running on it. Returns
    /// false if the bucket does not answer, so that the check must be repeated.
    async fn admit(&self) -> Result<bool> {
        let bucket = self.presence.bucket();
        if let Some(refusal) = &self.refusal_if_empty {
            let Ok(folders) = bucket.unless_away(bucket.folders()).await else { return Ok(false) };
            if folders.is_empty() {
                return Err(Error::new(ErrorKind::Conflict, refusal.clone()));
            }
        }
        let Ok(listing) = self.presence.read().await else { return Ok(false) };
        let admission = match self.presence.find_running(&listing, &|_| true).await {
            Ok(Some(other)) => return Err(self.refusal(&other)),
            Ok(None) if !self.presence.may_have_clone(&listing) => Admission::Certain,
            Ok(None) | Err(_) => Admission::Presumed,
        };
        self.state.lock().admission = Some(admission);
        bucket.end_search();
        Ok(true)
    }

    fn refusal(&self, other: &Record) -> Error {
        let reason = if other.is_of_single_server() {
            "two servers would delete each other's data"
        } else {
            "this server is not part of it"
        };
        self.presence.refusal(other, reason)
    }

    /// Reads the id, creates the first one, or restores the id from the installation's record.
    async fn keep_id(&self) {
        let bucket = self.presence.bucket();
        let recorded_id = self.record.current().description.id.clone();
        let is_complete = self.state.lock().start.is_some();
        let identity = Identity {
            id: Some(recorded_id).filter(|id| !id.is_empty()),
            is_single_server: true,
            is_complete,
            disk: self.disk.clone(),
            ..Identity::new(bucket, &self.label)
        };
        match identity.complete(bucket).await {
            Ok(identity) => {
                let mut state = self.state.lock();
                state.id = identity.confirmed_id().map(|id| (id, Instant::now()));
                state.start = state.start.or(identity.start);
            }
            Err(error) if error.kind() == ErrorKind::Unavailable => {
                tracing::debug!(%error, "cannot store the id yet")
            }
            Err(error) => tracing::warn!(%error, "cannot read the id of the installation; backups lack it"),
        }
    }
}

#[cfg(test)]
mod tests;
