//! Handoff: keeps rows safe when nodes leave, die, or lose their disks.
//!
//! ```text
//! each check: ask all ingesters for a report ─▶ health
//!    ├─ too few nodes with copies of this node's rows are up ─▶ flush these rows
//!    ├─ copies of a log without a writer                   ─▶ write their rows to blocks
//!    └─ an ingester is gone, and all its rows are in blocks ─▶ read the catalogue, and do without it
//! ```
//!
//! The only repair is to flush rows to the bucket: copies are never replicated again. Each node checks the
//! cluster by itself. No consensus is needed, because rows that two nodes both flush are deduplicated when
//! they are read.

mod absence;
mod list_upkeep;
mod write_copies;

use crate::disk_list::DiskList;
use crate::disks::Disk;
use crate::gather::{Gatherer, Network};
use crate::health::{Health, Problem};
use crate::member::Role;
use crate::members::Members;
use crate::own_disk::OwnDisk;
use crate::replicate::Replicator;
use crate::report::{ReportService, Survey};
use absence::Absences;
use base::Result;
use futures_util::future::join_all;
use list_upkeep::ListUpkeep;
use model::{BoxFuture, Copies, LogState, Operate, Recent};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;
pub use write_copies::{WRITE_COPIES, WriteCopiesService};

/// Time between two checks while the cluster is not healthy. Otherwise `QUIET_INTERVAL` applies.
const INTERVAL: Duration = Duration::from_secs(1);
const QUIET_INTERVAL: Duration = Duration::from_secs(5);
/// Time that a node with copies of a log has to flush them before the next such node flushes its copies too.
const TURN: Duration = Duration::from_secs(60);
/// Time between two checks of a node that is leaving.
const LEAVE_INTERVAL: Duration = Duration::from_millis(300);

/// Store of one signal, with the interfaces that a handoff needs.
#[derive(Clone)]
pub struct LocalStore {
    recent: Arc<dyn Recent>,
    copies: Arc<dyn Copies>,
    operate: Arc<dyn Operate>,
}

impl LocalStore {
    /// Uses `store` for all interfaces.
    pub fn new<S: Recent + Copies + Operate + 'static>(store: Arc<S>) -> Self {
        Self { recent: store.clone(), copies: store.clone(), operate: store }
    }
}

/// Keeps rows safe when nodes leave, die, or lose their disks.
pub struct Handoff {
    network: Arc<Network>,
    members: Members,
    list: Arc<DiskList>,
    disk: Arc<OwnDisk>,
    replicator: Replicator,
    report: Arc<ReportService>,
    /// The stores of this node, in the order of [`model::Signal::ALL`].
    stores: [LocalStore; 3],
    health: watch::Sender<Health>,
    progress: Mutex<Progress>,
}

/// State that a node keeps between two checks.
#[derive(Default)]
struct Progress {
    absences: Absences,
    list: ListUpkeep,
    /// The task that flushes this node's own rows.
    own: Option<JoinHandle<()>>,
    /// The tasks that flush copies, by store index and log name.
    copies: BTreeMap<(usize, Arc<str>), JoinHandle<()>>,
}

impl Handoff {
    /// Uses `gatherer`'s network. `stores` are this node's stores, in the order of [`model::Signal::ALL`],
    /// and `replicator` copies their write-ahead logs. `list` has the cluster's disks, and `disk` is this
    /// node's disk.
    pub fn new(
        gatherer: &Gatherer,
        members: Members,
        list: Arc<DiskList>,
        disk: Arc<OwnDisk>,
        stores: [LocalStore; 3],
        replicator: Replicator,
    ) -> Self {
        let network = gatherer.0.clone();
        let recent = stores.each_ref().map(|store| store.recent.clone());
        let report = Arc::new(ReportService::new(
            recent,
            network.clone(),
            members.clone(),
            replicator.clone(),
            disk.clone(),
        ));
        let health = watch::Sender::new(Health { problems: vec![Problem::Unknown] });
        Self { network, members, list, disk, replicator, report, stores, health, progress: Mutex::default() }
    }

    /// Answers other nodes that request this node's report.
    pub fn report_service(&self) -> Arc<ReportService> {
        self.report.clone()
    }

    /// Number of write-ahead logs that each row should be in.
    pub fn copies(&self) -> usize {
        self.network.copies
    }

    /// The health of the cluster as it was seen last, with notification of changes.
    pub fn watch_health(&self) -> watch::Receiver<Health> {
        self.health.subscribe()
    }

    /// Queries all ingesters for the health of the cluster now.
    pub fn health(&self) -> BoxFuture<'_, Health> {
        Box::pin(async move {
            let mut progress = self.progress.lock().await;
            // The list is read again, because a node that has got a new disk since the last check does not report its old disk.
            progress.list.read_at = None;
            self.read_list(&mut progress.list).await;
            let survey = self.report.survey().await;
            self.judge(&survey, &mut progress)
        })
    }

    /// Whether a starting node should wait before it serves clients, so that a rolling restart waits until the cluster has
    /// recovered. Repairs cannot finish while the bucket is unavailable, for all nodes or for one ingester. In that case, a
    /// node waits only if its own earlier disk is missing.
    pub fn delays_readiness(&self) -> bool {
        let view = self.members.view();
        let is_replaced = view.missing_disks().iter().any(|disk| view.is_own(&disk.node));
        let lacks_bucket = self.list.bucket().any_outage().is_some()
            || view
                .ingesters()
                .any(|status| status.is_healthy && status.member.is_unfit_by(crate::fitness::BUCKET));
        self.health.borrow().is_changing() && (is_replaced || !lacks_bucket)
    }

    /// Checks the cluster and this node's disk periodically, and starts repairs. Runs until the future is
    /// dropped.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let looking = async {
                loop {
                    let is_quiet = self.look().await;
                    sleep(if is_quiet { QUIET_INTERVAL } else { INTERVAL }).await;
                }
            };
            tokio::join!(looking, self.watch_disk());
        })
    }

    /// Checks the cluster once, and starts the necessary repairs. Returns whether the next check can wait for the longer
    /// interval.
    async fn look(&self) -> bool {
        let progress = &mut *self.progress.lock().await;
        self.read_list(&mut progress.list).await;
        let survey = self.report.survey().await;
        let health = self.judge(&survey, progress);
        self.write_own_rows(&survey, progress);
        self.write_copies(&survey, progress).await;
        self.release(&survey, progress).await;
        self.report_lost_disks(&survey, progress).await;
        if !self.share_entries().await {
            self.write_reaches(&survey, &mut progress.list).await;
            return false;
        }
        // A node with copies of a removed node's log needs an announcement too, because its object records how far these copies
        // reach.
        let has_orphans = survey.orphans().values().flatten().any(|holder| survey.view.is_own(holder));
        if (progress.list.is_listed || has_orphans) && self.members.own().copies_number == 0 {
            self.replicator.replace_earlier_announcement(&self.log_states()).await;
        }
        self.replicator.prune(&self.log_states()).await;
        self.write_reaches(&survey, &mut progress.list).await;
        health.is_settled()
    }

    /// Whether enough other ingesters know the catalogue entries of this node. Until then, its announcements of copies must stay.
    async fn share_entries(&self) -> bool {
        self.network.share_entries(self.stores.each_ref().map(|store| &*store.recent)).await
    }

    fn log_states(&self) -> Vec<LogState> {
        self.stores.iter().map(|store| store.recent.log_state()).collect()
    }

    /// Updates the absences from `survey`, derives the cluster's health, and publishes it if it has changed.
    fn judge(&self, survey: &Survey, progress: &mut Progress) -> Health {
        let copies = self.network.copies;
        progress.absences.update(survey, copies);
        let mut health =
            Health::of(survey, copies, |disk, holder| progress.absences.has_written(disk, holder));
        if !self.network.transport.has_others() {
            // A server without a cluster reports its permanent losses through `LostRows`. No repair could make its remaining
            // rows safer.
            health.problems.retain(|problem| !matches!(problem, Problem::MayBeLost(_)));
        }
        self.health.send_if_modified(|last| {
            let is_new = *last != health;
            last.clone_from(&health);
            is_new
        });
        health
    }

    /// Flushes this node's rows if too few of the nodes that hold copies of them are up.
    fn write_own_rows(&self, survey: &Survey, progress: &mut Progress) {
        if progress.own.as_ref().is_some_and(|task| !task.is_finished()) {
            return;
        }
        let absences = &progress.absences;
        let will_be_there = |id: &str| survey.keeps_disk(id) || absences.may_return(id);
        let own_name = self.members.own().name.clone();
        let copies = self.network.copies;
        // The announced sets count too: if an announced disk does not return, other nodes would consider these rows at risk
        // until they are flushed.
        if survey.reports.get(&own_name).is_some_and(|report| report.lacks_rows)
            || survey.has_few_copies(&own_name, copies, will_be_there)
            || survey.is_distrusted(&own_name, copies, will_be_there)
        {
            tracing::info!("some data is in too few write-ahead logs; flushing all recent data to blocks");
            let stores = self.stores.clone();
            let report = self.report.clone();
            progress.own =
                Some(base::task::spawn_job("handoff_flush", async move { flush(&stores, &report).await }));
        }
    }

    /// Flushes this node's copies of logs that have lost their writer. The holders of a log's copies take
    /// turns, `TURN` apart, so that normally only the first one flushes them.
    async fn write_copies(&self, survey: &Survey, progress: &mut Progress) {
        progress.copies.retain(|_, task| !task.is_finished());
        let own_name = self.members.own().name.clone();
        let mut is_waiting = false;
        for ((number, log), holders) in survey.orphans() {
            let key = (number, log.clone());
            if !holders.contains(&own_name) || progress.copies.contains_key(&key) {
                continue;
            }
            let before = absence::holders_before(&log, &own_name, &holders);
            if !progress.absences.is_abandoned(&log, TURN * before) {
                is_waiting |= before > 0;
                continue;
            }
            let store = self.stores[number].copies.clone();
            let report = self.report.clone();
            let writing = async move {
                if let Err(error) = store.write_copies(log).await {
                    report.note_failure("flush the data of a removed node", &error);
                }
            };
            progress.copies.insert(key, base::task::spawn_job("handoff_copies", writing));
        }
        // The nodes whose turn comes first may have flushed the copies already, which only the catalogue shows.
        if is_waiting {
            self.refresh().await;
        }
    }

    /// Releases the disks of ingesters that are gone, once all their rows are in blocks.
    async fn release(&self, survey: &Survey, progress: &mut Progress) {
        let released = progress.absences.released(survey, self.network.copies);
        // Queries do not request these rows any more, so this node has to know the blocks that have them.
        if released.is_empty() || !self.refresh().await {
            return;
        }
        for disk in released {
            if let Err(error) = self.list.remove(&disk.id, disk.number).await {
                self.report.note_failure("take the disk of a removed ingester off the list", &error);
            }
            tracing::info!(node = %disk.node, "all data of a removed ingester is in blocks");
            self.list.release(&disk, &self.members);
        }
    }

    /// Records in the bucket which missing disks may have had the only copy of some rows. Commands that read
    /// only the bucket, such as `backup`, need this.
    async fn report_lost_disks(&self, survey: &Survey, progress: &Progress) {
        for disk in survey.absent_disks(self.network.copies) {
            if disk.may_miss_rows(|id| survey.has_disk(id) || progress.absences.has_written(&disk, id)) {
                self.list.report_loss(&disk).await;
            }
        }
    }

    /// Refreshes the catalogues, to see the blocks that other nodes have written. Returns whether that
    /// succeeded.
    async fn refresh(&self) -> bool {
        let reading = async {
            join_all(self.stores.iter().map(|store| store.operate.refresh())).await.into_iter().collect()
        };
        let read: Result<()> = self.list.bucket().unless_away(Box::pin(reading)).await;
        read.inspect_err(|error| self.report.note_failure("read what other nodes have written", error))
            .is_ok()
    }

    /// Accepts the loss of the rows that only the node `name` had or, without a name, of all rows that may be
    /// lost. Returns false if no missing disk matches.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the bucket does not answer.
    pub fn confirm_loss<'a>(&'a self, name: Option<&'a str>) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            // A release applies to the announcements that this node knows.
            self.list.find_missing(&self.members).await?;
            let survey = self.report.survey().await;
            let is_meant = |disk: &Disk| match name {
                Some(name) => *disk.node == *name,
                None => disk.may_miss_rows(|id| survey.has_disk(id)),
            };
            let mut is_known = false;
            for disk in survey.absent_disks(self.network.copies).into_iter().filter(is_meant) {
                self.list.remove(&disk.id, disk.number).await?;
                self.list.release(&disk, &self.members);
                is_known = true;
            }
            Ok(is_known)
        })
    }

    /// Flushes all rows that this node has ingested, and the rows whose only copies it holds. Then waits,
    /// without a timeout, until the other nodes no longer need this node's copies. Call it after the members
    /// have learnt that the node is leaving.
    pub fn leave(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let is_ingester = self.members.own().roles.contains(&Role::Ingester);
            let mut was_done = false;
            loop {
                flush(&self.stores, &self.report).await;
                let survey = self.survey_before_end().await;
                let own_name = self.members.own().name.clone();
                let orphans = survey.orphans().into_iter().filter(|(_, holders)| holders.contains(&own_name));
                let mut has_orphans = false;
                for ((number, log), _) in orphans {
                    has_orphans = true;
                    if let Err(error) = self.stores[number].copies.write_copies(log).await {
                        self.report.note_failure("flush the data of a removed node", &error);
                    }
                }
                let is_done = !has_orphans
                    && self.log_states().iter().all(LogState::is_stored)
                    && !self.is_needed(&survey)
                    && self.share_entries().await;
                // The condition must hold twice in a row: a row that was accepted just before the other nodes learned that this
                // one is leaving may still be on its way to the WAL.
                if is_done && std::mem::replace(&mut was_done, is_done) {
                    break;
                }
                was_done = is_done;
                sleep(LEAVE_INTERVAL).await;
            }
            if is_ingester && let Err(error) = self.replicator.withdraw().await {
                tracing::warn!(
                    %error,
                    "cannot remove this disk from the list of disks that may have unflushed data"
                );
            }
            self.members.update_own(|own| own.has_written_all = true);
        })
    }

    /// Checks the cluster once for a node that is leaving.
    async fn survey_before_end(&self) -> Survey {
        let progress = &mut *self.progress.lock().await;
        self.read_list(&mut progress.list).await;
        let survey = self.report.survey().await;
        self.judge(&survey, progress);
        self.release(&survey, progress).await;
        survey
    }

    /// Whether other nodes' rows depend on the copies on this node. That is true for an ingester that is
    /// gone, until all its rows are certainly in blocks. It is also true for a running node if too few other
    /// write-ahead logs have its rows; that node then flushes them.
    fn is_needed(&self, survey: &Survey) -> bool {
        let is_there = |id: &str| survey.has_disk(id);
        let mut absent = survey.absent_disks(self.network.copies).into_iter();
        if absent.any(|disk| !disk.copies.is_empty() && !disk.may_miss_rows(is_there)) {
            return true;
        }
        let mut staying = survey.reports.iter().filter(|(_, report)| !report.is_leaving);
        staying.any(|(name, _)| survey.relies_on_leaving_nodes(name, self.network.copies))
    }
}

/// Writes all rows of `stores` to blocks.
async fn flush(stores: &[LocalStore; 3], report: &ReportService) {
    let flushed = join_all(stores.iter().map(|store| store.operate.flush(None))).await;
    for error in flushed.into_iter().filter_map(Result::err) {
        report.note_failure("flush recent data to blocks", &error);
    }
}
