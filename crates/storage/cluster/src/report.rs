//! The reports of ingesters about their unflushed rows, and the `Survey` that combines them to find absent
//! disks, logs without a writer, and rows with too few copies.

use crate::disks::{CopySet, Disk};
use crate::gather::Network;
use crate::member::{Member, State};
use crate::members::Members;
use crate::own_disk::{OwnDisk, tell_reaches};
use crate::reach::{History, Reach};
use crate::replicate::{Disks, Replicator};
use crate::transport::{Request, Service};
use crate::view::View;
use base::{Error, Result};
use bytes::Bytes;
use futures_util::future::join_all;
use model::{BoxFuture, LogState, Recent};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Name of the operation that returns a [`Report`].
pub const REPORT: &str = "report";

/// Timeout for a node's report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for which reports mention a failed repair step. The step is retried sooner, so a lasting failure is always mentioned.
const FAILURE_TOLD_FOR: Duration = Duration::from_secs(15);

/// A node's description of the rows that it has not yet written to blocks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Id of the node's disk. In a [`Survey`], it is empty if the disk has lost records that it had confirmed.
    pub disk: Arc<str>,
    /// Whether the node is leaving: it writes its rows to blocks, and then stops.
    pub is_leaving: bool,
    /// Sets of disks that the node has announced as holding copies of its rows. Other nodes rely on them once it is gone.
    pub announced: Vec<CopySet>,
    /// One report for each store, in the order of [`model::Signal::ALL`].
    pub stores: Vec<StoreReport>,
    /// History of the runs on the node's disk.
    pub history: Option<History>,
    /// Confirmed log positions of the node's disk, and of the disks that hold copies of its rows.
    pub reaches: Vec<Reach>,
    /// Whether the node's write-ahead log has lost rows that are in no block yet.
    pub lacks_rows: bool,
    /// The reason why the node's repairs fail, if they do.
    pub failure: Option<String>,
}

/// The part of a [`Report`] about one store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreReport {
    /// Name of the write-ahead log that the store writes. It is `None` while the store replays that log.
    pub own: Option<Arc<str>>,
    /// Name that the write-ahead log had before the last start. It is set until all rows that were replayed then are in blocks.
    pub replayed: Option<Arc<str>>,
    /// Names of other nodes' write-ahead logs from which the store holds copied rows that are not in a block
    /// yet.
    pub copied: Vec<Arc<str>>,
    /// The disks that hold copies of the store's own rows, with one entry for each group of rows.
    pub rows: BTreeSet<Disks>,
}

impl Report {
    fn new(member: &Member, stores: Vec<StoreReport>) -> Self {
        Self { disk: member.disk_id(), is_leaving: member.state == State::Leaving, stores, ..Self::default() }
    }

    /// Whether the node is still replaying a write-ahead log.
    pub fn is_replaying(&self) -> bool {
        self.stores.iter().any(|store| store.own.is_none())
    }
}

/// Answers the operation [`REPORT`].
pub struct ReportService {
    /// The stores, in the order of [`model::Signal::ALL`].
    stores: [Arc<dyn Recent>; 3],
    network: Arc<Network>,
    members: Members,
    replicator: Replicator,
    disk: Arc<OwnDisk>,
    /// Last failure of a repair, with its time.
    failure: Mutex<Option<(String, Instant)>>,
}

impl ReportService {
    /// Reports on `stores`, which are in the order of [`model::Signal::ALL`] and write to `disk`. `replicator` copies their logs.
    pub fn new(
        stores: [Arc<dyn Recent>; 3],
        network: Arc<Network>,
        members: Members,
        replicator: Replicator,
        disk: Arc<OwnDisk>,
    ) -> Self {
        Self { stores, network, members, replicator, disk, failure: Mutex::default() }
    }

    /// Logs that a step of a repair has failed, and mentions it in the next reports. `what` completes "cannot …".
    pub fn note_failure(&self, what: &str, error: &Error) {
        let text = format!("cannot {what}: {error}");
        let last = self.failure.lock().replace((text.clone(), Instant::now()));
        if last.is_none_or(|(last, at)| last != text || at.elapsed() >= FAILURE_TOLD_FOR) {
            tracing::warn!(%error, "cannot {what}; will try again");
        }
    }

    /// Checks the files of this node, and returns its report.
    async fn own(&self) -> Report {
        self.disk.check().await;
        let states: Vec<LogState> = self.stores.iter().map(|store| store.log_state()).collect();
        let rows = self.replicator.rows_in_memory(&states);
        let lacks_rows = self.disk.lacks_rows(&states);
        let stores = self.stores.iter().zip(states).zip(rows).map(|((store, state), rows)| StoreReport {
            own: state.name,
            replayed: state.replayed,
            copied: store.logs().copied,
            rows,
        });
        let mut report = Report::new(&self.members.own(), stores.collect());
        if let Some((disk, history)) = self.disk.history() {
            (report.disk, report.history) = (disk, Some(history));
        }
        let followers = report.stores.iter().flat_map(|store| store.rows.iter().flatten());
        let previous_id = self.disk.previous_id();
        let disks: BTreeSet<_> = followers.chain([&report.disk]).chain(&previous_id).collect();
        let reaches = disks.into_iter().flat_map(|id| self.members.reaches().of(id)).collect();
        let failure = self.failure.lock().clone().filter(|(_, at)| at.elapsed() < FAILURE_TOLD_FOR);
        let failure = self.disk.failure().or(failure.map(|(text, _)| text));
        Report { announced: self.replicator.announced_copies(), reaches, lacks_rows, failure, ..report }
    }

    /// Queries all ingesters for their reports.
    pub fn survey(&self) -> BoxFuture<'_, Survey> {
        Box::pin(async move {
            let own = self.own().await;
            let view = self.members.view();
            let others =
                view.ingesters().filter(|status| !view.is_own(&status.member.name) && status.is_healthy);
            let asked = others.map(|status| async {
                let member = &status.member;
                Some((member.name.clone(), ask(&self.network, member).await.ok()?))
            });
            let mut reports: BTreeMap<_, _> = join_all(asked).await.into_iter().flatten().collect();
            reports.insert(view.own_name().clone(), own);
            let reaches = self.members.reaches();
            let mut telling = Vec::new();
            reports.values().for_each(|report| reaches.note(&report.reaches));
            for (name, report) in &mut reports {
                if report.history.as_ref().is_some_and(|history| !reaches.verify(&report.disk, history)) {
                    // The disk has lost confirmed records, so treat its id as gone. Its node does not know
                    // that yet, so send it the known reaches.
                    let known = reaches.of(&std::mem::replace(&mut report.disk, "".into()));
                    let other = view.member(name).filter(|_| !view.is_own(name));
                    telling.extend(
                        other.map(|other| tell_reaches(&*self.network.transport, &other.member, known)),
                    );
                }
            }
            join_all(telling).await;
            Survey { view, reports }
        })
    }
}

impl Service for ReportService {
    fn answer(&self, _body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let bytes = serde_json::to_vec(&self.own().await);
            bytes.map(Bytes::from).map_err(|e| Error::bug("cannot write a report").with_source(e))
        })
    }
}

/// Reports of all ingesters that answer.
#[derive(Clone, Debug)]
pub struct Survey {
    /// The members at the time of the survey.
    pub view: Arc<View>,
    /// The reports, by the name of their node.
    pub reports: BTreeMap<Arc<str>, Report>,
}

impl Survey {
    /// Whether the disk called `id` can be read.
    pub fn has_disk(&self, id: &str) -> bool {
        self.reports.values().any(|report| *report.disk == *id)
    }

    /// Whether the disk called `id` can be read, and its node is not leaving.
    pub fn keeps_disk(&self, id: &str) -> bool {
        self.reports.values().any(|report| *report.disk == *id && !report.is_leaving)
    }

    /// Returns the disks that cannot be read, although they have rows that are in no block.
    pub fn absent_disks(&self, copies: usize) -> Vec<Disk> {
        let mut disks = self.view.disks(copies);
        disks.retain(|disk| !self.has_disk(&disk.id));
        disks
    }

    /// Returns the logs that no node writes any more, but of which nodes hold unflushed copies. A key is the
    /// index of the store and the name of the log, and its value lists the nodes with copies.
    pub fn orphans(&self) -> BTreeMap<(usize, Arc<str>), Vec<Arc<str>>> {
        let mut orphans: BTreeMap<_, Vec<Arc<str>>> = BTreeMap::new();
        for (name, report) in &self.reports {
            for (number, store) in report.stores.iter().enumerate() {
                for log in store.copied.iter().filter(|log| !self.is_written(number, log)) {
                    orphans.entry((number, log.clone())).or_default().push(name.clone());
                }
            }
        }
        orphans
    }

    /// Whether a node writes the log `log` of the store with the index `number`, or has replayed it and is
    /// flushing its rows.
    fn is_written(&self, number: usize, log: &Arc<str>) -> bool {
        let mut stores = self.reports.values().filter_map(|report| report.stores.get(number));
        stores.any(|store| store.own.as_ref() == Some(log) || store.replayed.as_ref() == Some(log))
    }

    /// Whether rows of the node called `name` have fewer copies than the quorum for a new row. A copy counts only if
    /// `is_there` accepts its disk.
    pub fn has_few_copies(&self, name: &str, copies: usize, is_there: impl Fn(&str) -> bool) -> bool {
        self.short_groups(name, copies, is_there).next().is_some()
    }

    /// Whether rows of the node called `name` have copies on nodes that are leaving, and too few without them.
    pub fn relies_on_leaving_nodes(&self, name: &str, copies: usize) -> bool {
        let mut disks = self.short_groups(name, copies, |id| self.keeps_disk(id)).flatten();
        disks.any(|id| self.has_disk(id) && !self.keeps_disk(id))
    }

    /// Finds the row groups on the node `name` that have too few copies on disks that `is_there` accepts.
    /// Yields the disks with each such group's copies.
    fn short_groups(
        &self,
        name: &str,
        copies: usize,
        is_there: impl Fn(&str) -> bool,
    ) -> impl Iterator<Item = &Disks> {
        let quorum = self.view.write_quorum(copies);
        let rows = self.reports.get(name).into_iter().flat_map(|report| &report.stores);
        let groups = rows.flat_map(|store| &store.rows);
        groups.filter(move |disks| disks.iter().filter(|disk| is_there(disk)).count() + 1 < quorum)
    }

    /// Whether other nodes would consider rows of the node called `name` lost if it were gone, because the sets that it has announced
    /// do not guarantee a quorum. A copy counts only if `is_there` accepts its disk.
    pub fn is_distrusted(&self, name: &str, copies: usize, is_there: impl Fn(&str) -> bool) -> bool {
        let quorum = self.view.write_quorum(copies);
        // A set guarantees `least` copies among its disks. In the worst case, every absent disk held one of
        // them.
        let certain = |set: &CopySet| {
            let absent = set.disks.iter().filter(|disk| !is_there(disk)).count();
            set.least.saturating_sub(absent)
        };
        self.reports
            .get(name)
            .is_some_and(|report| report.announced.iter().any(|set| certain(set) + 1 < quorum))
    }
}

/// Requests the report of `member`.
async fn ask(network: &Network, member: &Member) -> Result<Report> {
    let request = Request { operation: REPORT, body: Bytes::new(), timeout: REPORT_TIMEOUT };
    decode(&network.transport.send(&member.address, request).await?)
}

/// Decodes a [`Report`]. The fuzz target calls this, too.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(bytes: &[u8]) -> Result<Report> {
    serde_json::from_slice(bytes)
        .map_err(|e| Error::corrupt("another node sent a damaged report").with_source(e))
}
