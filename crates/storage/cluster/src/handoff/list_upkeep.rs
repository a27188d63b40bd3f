//! Maintains the bucket's list of disks: reads it, restores this disk's object, and publishes the confirmed
//! log positions (`Reach`) of disks.

use super::{Handoff, INTERVAL};
use crate::disk_list::Listing;
use crate::disks::Disk;
use crate::report::Survey;
use bucket::ChangeMark;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Time between two readings of the list while no recovery is in progress. Each reading is a request to the bucket.
const QUIET_LIST_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum time between two listings while the change mark of the list is unchanged.
const UNCHANGED_LIST_INTERVAL: Duration = Duration::from_secs(1800);
/// Minimum time between two writes of reaches while no disk goes missing. A write always follows a reading of
/// the list.
const REACH_INTERVAL: Duration = Duration::from_secs(50);

/// State of the upkeep between two checks of the cluster.
#[derive(Default)]
pub struct ListUpkeep {
    /// Time of the last reading of the list. `None` if the next check has to read it.
    pub read_at: Option<Instant>,
    /// The change mark before the last listing, and the time of that listing.
    listed: Option<(ChangeMark, Instant)>,
    /// Whether the last listing contained this node's disk.
    pub is_listed: bool,
    /// The releases, as disk id and announcement number, that members had reported by the last listing.
    releases: BTreeSet<(Arc<str>, u64)>,
    /// Time at which the reaches were last written. `None` if they have to be written now.
    reaches_written_at: Option<Instant>,
    /// Ids of the disks that were absent at the last check.
    absent: BTreeSet<Arc<str>>,
}

impl Handoff {
    /// Reads the list of disks when that is due. This finds disks that gossip does not show, because their
    /// nodes failed before this node started or have new disks.
    pub(super) async fn read_list(&self, upkeep: &mut ListUpkeep) {
        let view = self.members.view();
        let told = view.members().iter().flat_map(|status| status.member.released.clone());
        let releases: BTreeSet<_> = told.collect();
        let is_quiet = !self.health.borrow().is_changing() && releases.is_subset(&upkeep.releases);
        let interval = if is_quiet { QUIET_LIST_INTERVAL } else { INTERVAL };
        if upkeep.read_at.is_some_and(|at| at.elapsed() < interval) {
            return;
        }
        let mark = if is_quiet { self.list.change_mark().await } else { None };
        // A node whose announcement is not in the bucket repeats it after each listing.
        let own = self.members.own();
        let is_announced = own.copies_number == 0 || own.is_listed && upkeep.is_listed;
        let is_unchanged = |(known, at): &(ChangeMark, Instant)| {
            mark.as_ref() == Some(known) && at.elapsed() < UNCHANGED_LIST_INTERVAL
        };
        // Skip the listing if the change mark shows that the list is unchanged.
        if upkeep.read_at.is_some() && is_announced && upkeep.listed.as_ref().is_some_and(is_unchanged) {
            upkeep.read_at = Some(Instant::now());
            return;
        }
        upkeep.listed = None;
        match self.list.find_missing(&self.members).await {
            Ok(Listing { has_own, has_lost_own, removed }) => {
                upkeep.is_listed = has_own;
                if !has_own {
                    // Either other nodes have released this disk, or the write of the announcement has failed, or the bucket
                    // has lost the object.
                    self.replicator.announcements().repeat(has_lost_own).await;
                }
                // Stop waiting for released disks only after reading the catalogues, which list the blocks
                // with their rows.
                if removed.is_empty() || self.refresh().await {
                    removed.iter().for_each(|(node, disk)| self.members.release(node, disk));
                    (upkeep.read_at, upkeep.releases) = (Some(Instant::now()), releases);
                    upkeep.listed = mark.zip(upkeep.read_at);
                }
            }
            Err(error) => self.report.note_failure("read which ingesters may have unflushed data", &error),
        }
    }

    /// Writes the reaches of disks to the list: once a minute, and as soon as a disk goes missing, because fewer nodes know the
    /// reaches then.
    pub(super) async fn write_reaches(&self, survey: &Survey, upkeep: &mut ListUpkeep) {
        let absent: BTreeSet<_> =
            survey.absent_disks(self.network.copies).into_iter().map(|disk| disk.id).collect();
        if !absent.is_subset(&upkeep.absent) {
            (upkeep.read_at, upkeep.reaches_written_at) = (None, None);
        }
        upkeep.absent = absent;
        let is_due = |at: Instant| upkeep.read_at.is_some_and(|read_at| read_at >= at + REACH_INTERVAL);
        if self.network.transport.has_others() && upkeep.reaches_written_at.is_none_or(is_due) {
            self.replicator.announcements().renew().await;
            upkeep.reaches_written_at = Some(Instant::now());
        }
        let disks = survey.view.disks(self.network.copies);
        self.members.reaches().prune(&disks.iter().flat_map(Disk::ids).cloned().collect());
    }

    /// Checks this node's disk periodically, and keeps the disk data in its gossip record and in the local
    /// copy of the list up to date. Never returns.
    pub(super) async fn watch_disk(&self) {
        loop {
            self.list.remember(&self.members).await;
            sleep(INTERVAL).await;
            self.disk.check().await;
            if let Some(former_id) = self.disk.take_former_id() {
                self.release_former_disk(&former_id).await;
            }
            let own = self.members.own();
            let id = own.disk_id();
            let node = own.name.clone();
            let disk = own.announced_disk().unwrap_or(Disk { id, node, number: 0, copies: Vec::new() });
            let newest = self.members.needed_reaches(&disk).into_iter().filter_map(|mut runs| runs.pop());
            let reaches: Vec<_> = newest.collect();
            if self.network.transport.has_others() && reaches != own.reaches {
                self.members.update_own(|own| own.reaches = reaches);
            }
        }
    }

    /// Announces this node's rows under the disk's new id, and releases the announcement under `former_id`.
    async fn release_former_disk(&self, former_id: &Arc<str>) {
        self.replicator.announcements().renew().await;
        let view = self.members.view();
        if self.members.own().copies_number > 0
            && let Some(former) = view.missing_disks().iter().find(|disk| disk.id == *former_id)
        {
            self.list.release(former, &self.members);
        }
    }
}
