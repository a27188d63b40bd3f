//! Copies of this node's write-ahead log on other nodes.
//!
//! Each record is sent to enough followers to reach the replication factor, which includes this node's own
//! log. The rows are acknowledged when a quorum of logs has the record; the remaining copies are made
//! afterwards. A follower that fails or is slow is replaced by the next in order. With three or more zones, a
//! quorum needs a log in another zone.
//!
//! `followers` gives the order, and `copy_to_followers` sends one record. The `Ledger` records which disks
//! hold each unflushed record. The sets of those disks are announced, so that other nodes know where the rows
//! are if this node fails.

mod ledger;

use crate::announcements::Announcements;
use crate::checked_json::to_json;
use crate::disks::CopySet;
use crate::member::{Member, State};
use crate::members::Members;
use crate::membership::MemberStatus;
use crate::own_disk::OwnDisk;
use crate::reach::Reach;
use crate::suspects::Suspects;
use crate::transport::{Request, Service, Transport};
use crate::view::{View, ViewReceiver};
use base::metrics::{Gauge, Metric, Registry};
use base::{ByteBudget, Error, Result};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
pub use ledger::Disks;
use ledger::Ledger;
use model::{BoxFuture, Copies, LogCopy, LogName, LogState, PerSignal, RecordPosition, Replicate};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};

/// Name of the operation that stores a copy.
pub const COPY: &str = "copy";

/// Time after which the next node in order gets a record that a follower has not confirmed.
const NEXT_FOLLOWER_AFTER: Duration = Duration::from_secs(1);
/// Time for making all copies of a record.
const COPY_TIMEOUT: Duration = Duration::from_secs(4);
/// Time allowed for a row to reach the WAL after it was decided whether the row gets copies.
const LOG_TIMEOUT: Duration = Duration::from_secs(2);
/// Memory for records that are acknowledged but still wait for followers. Beyond this limit, copying stops at
/// the quorum.
const WAITING_BYTES_MAX: u64 = 64 << 20;
/// Number of zones from which a quorum needs a log in another zone. With fewer, the failure of one zone would leave no quorum.
const ZONES_MIN: usize = 3;

static INCOMPLETE: Metric = Metric::gauge(
    "trefoil_copies_missing_records",
    "Records since the last repair that are in fewer write-ahead logs than common.replication_factor.",
    &[],
);

/// Sends records to followers. Clones share their state.
#[derive(Clone)]
pub struct Replicator(Arc<Inner>);

struct Inner {
    transport: Arc<dyn Transport>,
    members: Members,
    view: ViewReceiver,
    suspects: Suspects,
    /// The followers that have confirmed the last copy sent to them, by name.
    receipts: Mutex<BTreeMap<Arc<str>, Confirmation>>,
    /// Number of logs that each record should be in.
    copies: usize,
    waiting: ByteBudget,
    ledger: Ledger,
    announcements: Announcements,
    /// Whether the WAL got rows without copies since the last report.
    took_rows_alone: AtomicBool,
    /// Time until which rows that were accepted without copies may still be on their way to the WAL.
    alone_until: Mutex<Instant>,
    /// Whether a quorum of the ingesters that may have unflushed rows has ever been present. Until then, this
    /// node cannot know which writes the others have acknowledged.
    had_quorum: AtomicBool,
    incomplete_records: Gauge,
}

/// The incarnation of a follower, and the id of the disk that stored its copy.
type Confirmation = (u64, Arc<str>);

/// Record on its way to followers.
struct Record {
    log: LogName,
    position: RecordPosition,
    bytes: Bytes,
}

/// Answer to a copy.
#[derive(Serialize, Deserialize)]
struct Receipt {
    /// Id of the disk that has the copy. The follower's record may still name another disk.
    disk: Arc<str>,
    reach: Option<Reach>,
}

impl Receipt {
    fn decode(bytes: &[u8]) -> Result<Self> {
        serde_json::from_slice(bytes)
            .map_err(|e| Error::corrupt("another node sent a damaged receipt for a copy").with_source(e))
    }
}

impl Replicator {
    /// Copies to the ingesters among `members`. `copies` is the number of logs that each record should be in, this node's own one
    /// included (`common.replication_factor`).
    pub fn new(
        transport: Arc<dyn Transport>,
        members: Members,
        suspects: Suspects,
        copies: usize,
        announcements: Announcements,
        registry: &Registry,
    ) -> Self {
        Self(Arc::new(Inner {
            transport,
            view: members.watch(),
            members,
            suspects,
            receipts: Mutex::default(),
            copies,
            waiting: ByteBudget::new("copies", WAITING_BYTES_MAX),
            ledger: Ledger::default(),
            announcements,
            took_rows_alone: AtomicBool::new(false),
            alone_until: Mutex::new(Instant::now()),
            had_quorum: AtomicBool::new(false),
            incomplete_records: registry.gauge(&INCOMPLETE, &[]),
        }))
    }

    /// Returns, for each store, the disks that hold copies of each group of unflushed rows. `logs` is the
    /// current state of the stores' write-ahead logs.
    pub fn rows_in_memory(&self, logs: &[LogState]) -> Vec<BTreeSet<Disks>> {
        let inner = &self.0;
        if inner.took_rows_alone.swap(false, Ordering::Relaxed) {
            *inner.alone_until.lock() = Instant::now() + LOG_TIMEOUT;
        }
        if *inner.alone_until.lock() > Instant::now() {
            for LogState { name, last, stored_to, .. } in logs {
                if let Some(log) = name.as_ref().and_then(|name| name.parse().ok())
                    && last > stored_to
                {
                    inner.ledger.finish(log, *last, Disks::new());
                    inner.announcements.note(log, *last, &CopySet::default());
                }
            }
        }
        let rows: Vec<_> = logs.iter().map(|state| inner.ledger.rows_in_memory(state)).collect();
        let wanted = inner.plan(&inner.view.borrow()).0;
        if rows.iter().flatten().all(|disks| disks.len() >= wanted) {
            inner.incomplete_records.set(0.0);
        }
        rows
    }

    /// Returns the announced sets of disks with copies, which other nodes will know of if this node fails.
    pub fn announced_copies(&self) -> Vec<CopySet> {
        self.0.announcements.listed()
    }

    /// Retracts the announced sets of disks whose rows have been flushed since.
    pub fn prune<'a>(&'a self, logs: &'a [LogState]) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let stored =
                logs.iter().filter_map(|state| Some((state.name.as_ref()?.parse().ok()?, state.stored_to)));
            let view = self.0.view.borrow().clone();
            self.0
                .receipts
                .lock()
                .retain(|name, _| view.member(name).is_some_and(|status| status.is_healthy));
            let planned = self.0.plan(&view).1;
            if planned != CopySet::default() && self.may_have_unnoted_rows() {
                return;
            }
            let copied = || {
                let rows = logs.iter().flat_map(|state| self.0.ledger.rows_in_memory(state));
                rows.collect::<BTreeSet<_>>().into_iter().collect()
            };
            self.0.announcements.prune(&stored.collect(), &planned, copied).await;
        })
    }

    /// Whether rows were accepted without copies, and will only be noted with the next report. Their announcement must stay
    /// until then.
    fn may_have_unnoted_rows(&self) -> bool {
        self.0.took_rows_alone.load(Ordering::Relaxed) || *self.0.alone_until.lock() > Instant::now()
    }

    /// Replaces the announcement of an earlier process with this disk, once the rows of that process are in blocks. Otherwise a
    /// node that gets no push would keep naming followers that are long gone, and its own failure would look like a loss of
    /// rows.
    pub fn replace_earlier_announcement<'a>(&'a self, logs: &'a [LogState]) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let planned = self.0.plan(&self.0.view.borrow().clone()).1;
            if planned.least > 0 && logs.iter().all(|state| state.name.is_some() && state.replayed.is_none())
            {
                self.0.announcements.begin_with(planned).await;
            }
        })
    }

    /// Returns the announcer, which publishes the sets of disks that hold this node's copies.
    pub fn announcements(&self) -> &Announcements {
        &self.0.announcements
    }

    /// Removes this disk from the list of disks that may have unflushed rows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn withdraw(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.0.announcements.withdraw().await })
    }
}

impl Replicate for Replicator {
    fn is_needed(&self) -> bool {
        // Until this node has announced that it accepts rows without copies, records go through `copy`, which announces it.
        let is_needed = self.0.needs_copies() || !self.0.announcements.is_alone();
        if !is_needed && !self.0.took_rows_alone.load(Ordering::Relaxed) {
            self.0.took_rows_alone.store(true, Ordering::Relaxed);
        }
        is_needed
    }

    fn copy(&self, record: LogCopy) -> BoxFuture<'_, Result<()>> {
        let (enough, is_enough) = oneshot::channel();
        let position = RecordPosition { segment: record.segment, sequence: record.sequence };
        let record = Record { log: record.log, position, bytes: record.encode() };
        base::task::spawn_job("replicate_record", self.0.clone().copy_to_followers(record, enough));
        Box::pin(async move {
            is_enough.await.unwrap_or_else(|_| Err(Error::bug("the task that copies a record has ended")))
        })
    }

    fn accepts_blocks(&self) -> bool {
        self.0.had_quorum.load(Ordering::Relaxed)
    }
}

impl Inner {
    fn needs_copies(&self) -> bool {
        self.view.borrow().write_quorum(self.copies) > 1
    }

    /// Returns the number of followers that should get each record, and the set of disks that can be announced before the
    /// copies are made.
    ///
    /// The set names only disks that have confirmed a copy. The view may still have a disk that is gone. If this node's last
    /// announcement named that disk, a failure of this node would look like a loss of rows.
    fn plan(&self, view: &View) -> (usize, CopySet) {
        let logs = self.copies.min(view.ingester_count());
        let least = view.write_quorum(self.copies) - 1;
        let wanted = logs.saturating_sub(1).max(least);
        let mut row = followers(view, &[]);
        // Leave out the followers in this node's zone. Otherwise the loss of that zone would look like a loss
        // of rows.
        let guarded_zone = guarded_zone(view);
        row.retain(|status| guarded_zone != Some(status.member.zone.as_str()));
        let confirmed_disk = |status: &&MemberStatus| {
            let (incarnation, disk) = self.receipts.lock().get(&status.member.name).cloned()?;
            (incarnation == status.member.incarnation && disk == status.member.disk_id()).then_some(disk)
        };
        let mut disks: Vec<_> = row.iter().take(wanted).filter_map(confirmed_disk).collect();
        disks.sort_unstable();
        disks.dedup();
        (wanted, CopySet { disks, least })
    }

    /// Makes all copies of `record`. Sends the result to `enough` as soon as a quorum has the record or
    /// cannot be reached.
    ///
    /// `needed` followers make a quorum together with this node, and `wanted` followers complete the copies.
    /// Further followers are tried after a failure, and every `NEXT_FOLLOWER_AFTER` while copies are missing.
    async fn copy_to_followers(self: Arc<Self>, record: Record, enough: oneshot::Sender<Result<()>>) {
        let view = self.view.borrow().clone();
        let (wanted, planned) = self.plan(&view);
        let needed = view.write_quorum(self.copies) - 1;
        let lease = self.waiting.lease(record.bytes.len() as u64);
        let mut followers = followers(&view, &self.suspects.names()).into_iter();
        let guarded_zone = guarded_zone(&view);
        let send = |follower| self.send(follower, record.bytes.clone());
        let mut lacks_other_zone = guarded_zone.is_some() && needed > 0;
        let mut running: FuturesUnordered<_> = followers.by_ref().take(wanted).map(send).collect();
        let mut enough = Some(enough);
        let mut stored = Disks::new();
        let mut reason = "there are too few of them".to_owned();
        let deadline = Instant::now() + COPY_TIMEOUT;
        let mut next_followers_at = Instant::now() + NEXT_FOLLOWER_AFTER;
        loop {
            if stored.len() + 1 >= view.quorum(self.copies) {
                self.had_quorum.store(true, Ordering::Relaxed);
            }
            let has_quorum = stored.len() >= needed && !lacks_other_zone;
            if has_quorum && let Some(enough) = enough.take() {
                self.ledger.begin(record.log, record.position, stored.clone());
                self.announcements.announce(record.log, record.position, &stored, &planned).await;
                let _ = enough.send(Ok(()));
            }
            let is_done = has_quorum && (stored.len() >= wanted || lease.is_err());
            if is_done || running.is_empty() || Instant::now() >= deadline {
                break;
            }
            tokio::select! {
                // With a fixed order, simulations can be repeated.
                biased;
                Some(sent) = running.next() => match sent {
                    // Cloned disks have the same id, and count as one copy until their nodes have noticed the clone.
                    Ok((disk, _)) if stored.contains(&disk) || disk == self.members.own().disk => {
                        running.extend(followers.next().map(send));
                    }
                    Ok((disk, member)) => {
                        lacks_other_zone &= guarded_zone == Some(member.zone.as_str());
                        stored.push(disk);
                    }
                    Err(error) => {
                        reason = error.to_string();
                        running.extend(followers.next().map(send));
                    }
                },
                () = sleep_until(next_followers_at.min(deadline)) => {
                    next_followers_at += NEXT_FOLLOWER_AFTER;
                    running.extend(followers.by_ref().take(wanted.saturating_sub(stored.len())).map(send));
                }
            }
        }
        if stored.len() < wanted {
            self.incomplete_records.add(1.0);
        }
        if let Some(enough) = enough {
            let _ = enough.send(Err(no_quorum(stored.len(), needed, &reason)));
        }
        self.ledger.finish(record.log, record.position, stored);
    }

    /// Sends a record to `follower`. Returns the id of the disk that stored the copy, and the follower's
    /// record.
    async fn send(&self, follower: &MemberStatus, record: Bytes) -> Result<(Arc<str>, Arc<Member>)> {
        let name = &follower.member.name;
        let address = &follower.member.address;
        let request = Request { operation: COPY, body: record, timeout: COPY_TIMEOUT };
        let answer = self.transport.send(address, request).await;
        match answer.and_then(|answer| Receipt::decode(&answer)) {
            Ok(Receipt { disk, reach }) => {
                self.suspects.remove(name);
                self.members.reaches().note(reach.as_slice());
                self.receipts.lock().insert(name.clone(), (follower.member.incarnation, disk.clone()));
                Ok((disk, follower.member.clone()))
            }
            Err(error) => {
                self.suspects.add(name);
                self.receipts.lock().remove(name);
                Err(error)
            }
        }
    }
}

/// The error for a record whose `stored` copies do not make a quorum: they are fewer than `needed`, or all in
/// this node's zone.
fn no_quorum(stored: usize, needed: usize, reason: &str) -> Error {
    Error::unavailable(if stored < needed {
        format!(
            "the data is in {} of the {} write-ahead logs that it must be in, because other ingesters do not accept \
             copies: {reason}",
            stored + 1,
            needed + 1
        )
    } else {
        format!(
            "the data is in one zone only, because ingesters of other zones do not accept copies: {reason}"
        )
    })
}

/// Returns this node's zone if every acknowledged row must also have a copy in another zone; otherwise
/// `None`. Zones that are down count as long as their members have gossip records.
fn guarded_zone(view: &View) -> Option<&str> {
    let staying = view.all_ingesters().filter(|status| status.member.state != State::Leaving);
    let zones: BTreeSet<&str> =
        staying.map(|status| status.member.zone.as_str()).filter(|zone| !zone.is_empty()).collect();
    let own_zone = view.member(view.own_name())?.member.zone.as_str();
    (zones.len() >= ZONES_MIN && !own_zone.is_empty()).then_some(own_zone)
}

/// Other ingesters in the order in which they take copies of this node's log: first the ingester at the same
/// position in each other zone, then the ingesters that follow by name. So a node has few followers, and few
/// sets of nodes hold all copies of a log. The ingesters of the [`guarded_zone`] come last.
fn followers<'a>(view: &'a View, suspects: &[Arc<str>]) -> Vec<&'a MemberStatus> {
    let mut zones: BTreeMap<&str, Vec<&MemberStatus>> = BTreeMap::new();
    for status in view.ingesters() {
        zones.entry(&status.member.zone).or_default().push(status);
    }
    let own_zone = view.member(view.own_name()).map_or("", |own| own.member.zone.as_str());
    let neighbours = zones.remove(own_zone).unwrap_or_default();
    let place = neighbours.iter().position(|status| view.is_own(&status.member.name)).unwrap_or(0);
    let in_turn = |zone: &[&'a MemberStatus], from: usize| -> Vec<&'a MemberStatus> {
        let len = zone.len();
        (0..len).filter_map(|number| zone.get((from + number) % len).copied()).collect()
    };
    let others: Vec<Vec<&MemberStatus>> = zones.values().map(|zone| in_turn(zone, place)).collect();
    let first = others.iter().filter_map(|zone| zone.first().copied());
    let rest = others.iter().flat_map(|zone| zone.iter().skip(1).copied());
    let mut row: Vec<&MemberStatus> = first.chain(in_turn(&neighbours, place + 1)).chain(rest).collect();
    let own_disk = view.member(view.own_name()).map(|own| own.member.disk_id());
    // A clone of this disk cannot be a follower until one of the two disks has a new id.
    row.retain(|status| Some(status.member.disk_id()) != own_disk);
    row.retain(|status| {
        let member = &status.member;
        // The ring includes read-only members if too many members are read-only.
        let takes_rows = !member.read_only || view.ring().names().contains(&member.name);
        !view.is_own(&member.name) && status.is_healthy && member.state != State::Leaving && takes_rows
    });
    // A member that cannot read the format version in force would confirm copies that it cannot read.
    row.retain(|status| view.reads_stored_formats(&status.member));
    // Nodes that recently failed to respond move back, but stay ahead of this node's guarded zone, whose
    // copies alone make no quorum.
    let guarded_zone = guarded_zone(view);
    row.sort_by_key(|status| {
        (guarded_zone == Some(status.member.zone.as_str()), suspects.contains(&status.member.name))
    });
    row
}

/// Answers the operation [`COPY`].
pub struct CopyService {
    stores: PerSignal<Arc<dyn Copies>>,
    disk: Arc<OwnDisk>,
}

impl CopyService {
    /// Keeps copies in `stores`, which write to `disk`.
    pub fn new(stores: PerSignal<Arc<dyn Copies>>, disk: Arc<OwnDisk>) -> Self {
        Self { stores, disk }
    }
}

impl Service for CopyService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let (signal, _) = LogCopy::decode(body.clone())?.owner()?;
            // The id is read before the write, so that a copy which goes to a removed file is not attributed
            // to the disk's next id.
            let disk = self.disk.id_for_copy().await;
            self.stores[signal].add_copy(body).await?;
            Ok(to_json(&Receipt { reach: self.disk.reach(disk.clone()), disk })?.into())
        })
    }
}

#[cfg(test)]
mod tests;
