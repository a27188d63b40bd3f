//! The list, stored in the bucket, of the ingester disks that may hold unflushed rows.
//! `docs/internals/format/cluster.md` describes its objects.
//!
//! Each object is a numbered *announcement*: it names a disk, its node, and the disks that hold copies of its
//! rows. `DiskList::compare` checks the list against gossip, to find disks whose nodes are gone and objects
//! that the bucket has lost.
//!
//! An object never changes: a node writes the next object of its disk, and deletes the previous one. A node that has made sure
//! that all rows of a disk are in blocks *releases* the disk: it writes a release mark, and deletes the disk's objects. Only
//! the mark counts as a release. An object that vanishes without a mark is put back, and a released object that cannot be
//! deleted does no harm.

mod local_list;
mod loss_reports;
mod objects;

use crate::checked_json;
use crate::disks::{CopySet, Disk};
use crate::members::Members;
use crate::reach::Reach;
use base::{Clock, Error, ErrorKind, Result};
use bucket::{Bucket, ChangeMark, OtherServers, RepairKind};
use local_list::LocalList;
use model::BoxFuture;
use objects::{Objects, PREFIX, mark_name, object_name};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// The warning for a query when [`DiskList::find_strangers`] has failed.
pub(crate) const UNKNOWN_INGESTERS: &str = "the newest data may be missing if ingesters are running that this node has never reached, because \
    their list cannot be read from the object store";

/// Magic string at the start of each object.
const MAGIC: &str = "trefoil disk";

/// Folder in the root of the bucket that holds the list. Incrementing its change counter makes all nodes read
/// the list.
pub(crate) const FOLDER: &str = "cluster";

/// On a server without a cluster, at most this many lost disks stay in the list until somebody confirms the
/// loss.
const LOST_MAX: usize = 10;
/// Time for which a node keeps a release in its gossip record although the bucket has the mark. It is longer than the time for
/// which gossip passes on the record of a silent member.
const RELEASE_TOLD_NS: i64 = 2 * crate::membership::RECORD_EXPIRY_NS;
/// Time for reading the list from a bucket that answers.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for reading the change mark.
const MARK_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for deleting outdated objects.
const DELETE_TIMEOUT: Duration = Duration::from_secs(1);
/// Minimum time between two attempts to delete outdated objects that their writers have left behind.
const CLEAN_INTERVAL: Duration = Duration::from_secs(50);
/// Once this many outdated objects exist, only necessary announcements are written.
const OUTDATED_MAX: usize = 100;

/// The bucket's list of the disks that may hold unflushed rows.
pub struct DiskList {
    bucket: Bucket,
    clock: Clock,
    local: LocalList,
    state: Mutex<State>,
    /// Number of searches for unknown ingesters that have begun. `finished_search` is the number of the last
    /// one that succeeded.
    searches: AtomicU64,
    finished_search: tokio::sync::Mutex<u64>,
    /// Whether the last search has failed.
    has_search_failed: AtomicBool,
}

#[derive(Default)]
struct State {
    /// Disks by the name of their object, as read last. `None` before the first reading.
    known: Option<BTreeMap<String, Entry>>,
    /// Greatest announcement number in the list. New numbers are above it, so that a clock that was set back cannot give a new
    /// announcement the number of a released one.
    last_number: u64,
    /// Disks that this process has released, each with the announcement number and the release time in Unix
    /// nanoseconds.
    releases: BTreeMap<Arc<str>, (u64, i64)>,
    /// Disks from a local copy that is so old that their release marks may have expired in the bucket. They count only until
    /// the bucket answers.
    assumed: Vec<Disk>,
    /// Ids of the disks that have a loss report in the list.
    lost: BTreeSet<Arc<str>>,
    /// Number of outdated objects in the last listing.
    outdated: usize,
    /// Whether this process has written an object of its disk.
    has_written: bool,
    /// Time of the last attempt to delete outdated objects that their writers have left behind.
    cleaned_at: Option<Instant>,
}

type Entry = (Disk, Vec<Reach>);

/// Result of [`DiskList::find_missing`].
pub struct Listing {
    /// Whether the list contains this node's disk.
    pub has_own: bool,
    /// Whether this node's announcement has vanished without a release.
    pub has_lost_own: bool,
    /// The node name and disk id for each released disk. All its rows are in blocks, or were given up.
    pub removed: Vec<(Arc<str>, Arc<str>)>,
}

#[derive(Serialize, Deserialize)]
struct Content {
    node: Arc<str>,
    copies: Vec<CopySet>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    reaches: Vec<Reach>,
}

impl DiskList {
    /// The list in `bucket`.
    pub fn new(bucket: Bucket, clock: Clock) -> Self {
        let (state, searches, finished_search, has_search_failed) = Default::default();
        Self {
            local: LocalList::new(&bucket),
            bucket,
            clock,
            state,
            searches,
            finished_search,
            has_search_failed,
        }
    }

    /// The bucket that has the list.
    pub fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    /// Number for an announcement after the one with the number `last`.
    pub fn next_number(&self, last: u64) -> u64 {
        let last = last.max(self.state.lock().last_number);
        u64::try_from(self.clock.now_ns()).unwrap_or(0).max(last.saturating_add(1))
    }

    /// Writes the announcement `disk`, with `reaches` for nodes that start later. The process that has the
    /// disk calls this, never concurrently, and then [`DiskList::delete_outdated`]. Other nodes call it only
    /// to restore a lost object.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn write<'a>(&'a self, disk: &'a Disk, reaches: Vec<Reach>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let name = object_name(&disk.id, disk.number);
            let bytes = encode(disk, reaches)?;
            // Another node may have put the same announcement back, with other reaches.
            let created = self.bucket.unless_away(self.bucket.create(&name, bytes.into())).await;
            // Only a server without a cluster reads this list from a cached listing, which is outdated now.
            if self.bucket.other_servers() == OtherServers::None {
                self.bucket.forget_listings();
            }
            // Nodes that have not met this one read the list after the change mark has changed.
            if created.is_ok() && !std::mem::replace(&mut self.state.lock().has_written, true) {
                self.bucket.ask_others_later();
            }
            created.map(drop)
        })
    }

    /// Returns a change mark that stays the same as long as the list has no information that the members' gossip records lack.
    /// `None` if no such mark is available.
    pub async fn change_mark(&self) -> Option<ChangeMark> {
        let is_usable = self.bucket.counts_all_changes() && self.bucket.outage().is_none();
        let folder = self.bucket.with_prefix(FOLDER).ok().filter(|_| is_usable)?;
        timeout(MARK_TIMEOUT, folder.change_mark(Duration::ZERO)).await.ok().flatten()
    }

    /// Records a repair: the object of `disk` had vanished from the bucket and was restored.
    pub fn note_repair(&self, disk: &Disk) {
        self.bucket.note_repair(RepairKind::Cluster, &object_name(&disk.id, disk.number));
    }

    /// Deletes the outdated objects of the disk `id`, and notifies servers without a cluster that the list
    /// has changed.
    pub fn delete_outdated<'a>(&'a self, id: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let deleting = async {
                let objects = Objects::new(
                    self.bucket.list(&format!("{PREFIX}/{id}")).await?,
                    self.clock.confirmed_ns(),
                );
                for (_, name) in objects.outdated {
                    self.bucket.delete(&name).await?;
                }
                Ok(())
            };
            if let Ok(Err::<(), Error>(error)) = timeout(DELETE_TIMEOUT, deleting).await {
                tracing::warn!(
                    %error,
                    "cannot delete outdated objects in {PREFIX}; they are ignored, but take space"
                );
            }
            if self.bucket.other_servers() != OtherServers::Announcing {
                self.bucket.announce_change().await;
            }
        })
    }

    /// Whether the bucket refuses to delete outdated objects. Each announcement makes the list longer then.
    pub fn keeps_outdated(&self) -> bool {
        self.state.lock().outdated >= OUTDATED_MAX
    }

    /// Reads the newest object of each disk.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; [`ErrorKind::Invalid`] for an object of a newer program.
    pub fn read(&self) -> BoxFuture<'_, Result<Vec<Disk>>> {
        Box::pin(async move {
            let entries = self.read_entries(&self.list().await?, &|_| true).await?;
            Ok(entries.into_iter().map(|(disk, _)| disk).collect())
        })
    }

    async fn list(&self) -> Result<Objects> {
        // A cluster uses no cached listing: the safety of its rows depends on this list, and a node may die before it has
        // announced its last change.
        let listed = match self.bucket.other_servers() {
            OtherServers::None => self.bucket.list_watched(PREFIX).await?,
            OtherServers::Announcing | OtherServers::Unknown => self.bucket.list(PREFIX).await?,
        };
        let objects = Objects::new(listed, self.clock.confirmed_ns());
        let state = &mut *self.state.lock();
        let numbers = objects.newest.values().chain(objects.released.values());
        state.last_number = numbers.copied().fold(state.last_number, u64::max);
        state.outdated = objects.outdated.len();
        state.lost.clone_from(&objects.lost);
        Ok(objects)
    }

    /// Reads the objects of the listed disks. The first call reads all of them, and later calls only the disks that `is_wanted`
    /// accepts.
    async fn read_entries(
        &self,
        objects: &Objects,
        is_wanted: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<Vec<Entry>> {
        let known = self.state.lock().known.clone();
        let mut entries = BTreeMap::new();
        for (id, number) in objects.listed().filter(|(id, _)| known.is_none() || is_wanted(id)) {
            let name = object_name(id, number);
            let entry = match known.as_ref().and_then(|known| known.get(&name)) {
                Some(entry) => entry.clone(),
                None => match self.bucket.get(&name).await {
                    Ok(bytes) => decode_entry(id, number, &bytes)?,
                    // It was replaced or removed meanwhile.
                    Err(error) if error.kind() == ErrorKind::Missing => continue,
                    Err(error) => return Err(error),
                },
            };
            entries.insert(name, entry);
        }
        self.state.lock().known = Some(entries.clone());
        Ok(entries.into_values().collect())
    }

    /// Tells `members` which disks existed when this node last ran, unless another node has already reported
    /// them. Call it at startup.
    pub fn recall<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if !members.view().knows_disks()
                && let Some((disks, is_recent)) = self.local.read(self.clock.now_ns()).await
            {
                if !is_recent {
                    self.state.lock().assumed.clone_from(&disks);
                }
                members.add_disks(disks);
            }
        })
    }

    /// Saves the disks that `members` know in the local copy, for [`DiskList::recall`].
    pub fn remember<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if members.view().knows_disks() && self.state.lock().assumed.is_empty() {
                self.local.write(members.announced_disks(), self.clock.now_ns()).await;
            }
        })
    }

    /// Reads the list, tells `members` which disks are missing because no healthy member has them, and puts back the objects
    /// that the bucket has lost.
    ///
    /// # Errors
    /// Errors of [`DiskList::read`].
    pub fn find_missing<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, Result<Listing>> {
        Box::pin(async move {
            let found = timeout(READ_TIMEOUT, self.bucket.unless_away(Box::pin(self.compare(members)))).await;
            let found = found.unwrap_or_else(|_| Err(Error::unavailable("the bucket answers too slowly")));
            if found.is_err() && members.view().knows_disks() {
                members.add_disks(Vec::new());
            }
            found
        })
    }

    /// Like [`DiskList::find_missing`] for a query, which needs only the disks that are unknown to `members`.
    /// Calls that wait together share the next listing. Returns whether the list was read.
    pub(crate) fn find_strangers<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, bool> {
        let finding = async move {
            let before = self.searches.load(Ordering::Acquire);
            let mut finished = self.finished_search.lock().await;
            // A search that began before this call may have missed a disk that the query needs.
            if *finished > before {
                return Ok(());
            }
            let number = self.searches.fetch_add(1, Ordering::AcqRel) + 1;
            let objects = self.list().await?;
            let view = members.view();
            let is_known = |id: &Arc<str>| {
                view.members().iter().any(|status| status.member.disk == *id)
                    || view.missing_disks().iter().any(|disk| disk.id == *id)
            };
            if !objects.listed().all(|(id, _)| is_known(id)) {
                self.compare(members).await?;
            }
            *finished = number;
            Ok(())
        };
        Box::pin(async move {
            // The periodic reading reports why the list cannot be read.
            let read = timeout(READ_TIMEOUT, self.bucket.unless_folder_away(PREFIX, Box::pin(finding))).await;
            let is_read = matches!(read, Ok(Ok(())));
            let had_failed = self.has_search_failed.swap(!is_read, Ordering::Relaxed);
            // Rules, exports and remote read cannot show a warning in their response, so it is logged.
            if !is_read && !had_failed {
                tracing::warn!("in queries, rules and exports, {UNKNOWN_INGESTERS}");
            }
            is_read
        })
    }

    /// Lists the objects, adds the disks that gossip does not show to `members`, and restores announcements
    /// that have vanished without a release mark.
    async fn compare(&self, members: &Members) -> Result<Listing> {
        // The known announcements are taken before the listing, because a later one may be absent from the listing without
        // being lost.
        let view = members.view();
        let own = members.own();
        let before = members.announced_disks();
        let mut objects = self.list().await?;
        self.complete_releases(&objects, members).await;
        self.withdraw_loss_report(&objects, &own.disk).await;
        let told = view.members().iter().flat_map(|status| &status.member.released);
        told.chain(&members.own().released).for_each(|(id, number)| objects.add_release(id, *number));
        let healthy =
            || view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
        // Skip the objects of healthy members: gossip has the same information, and the objects are rewritten whenever the
        // confirmed WAL positions (`Reach`) advance.
        let is_wanted = |id: &str| !healthy().any(|member| *member.disk == *id && member.copies_number > 0);
        let (disks, reaches): (Vec<_>, Vec<_>) =
            self.read_entries(&objects, &is_wanted).await?.into_iter().unzip();
        members.reaches().note(&reaches.concat());
        let assumed = std::mem::take(&mut self.state.lock().assumed);
        members.change(|membership, now_ns| {
            // The local copy may have an announcement of the own disk that was released at the last shutdown.
            let is_withdrawn = |disk: &Disk| disk.id == own.disk && objects.is_released(disk);
            membership.forget_disks(|disk| assumed.contains(disk) || is_withdrawn(disk));
            membership.add_disks(disks, now_ns);
        });
        let is_lost = |disk: &&Disk| objects.has_lost(disk) && !assumed.contains(disk);
        let mut has_lost_own = false;
        for disk in before.iter().filter(is_lost) {
            // A healthy peer restores its own announcement. If this node's current one is lost, the caller is
            // told. All others are restored here.
            match healthy().find(|member| member.has_disk(disk)) {
                Some(owner) if owner.name != own.name => {}
                Some(_) if own.copies_number > 0 => has_lost_own = own.is_listed,
                _ => self.put_back(disk, members).await,
            }
        }
        Ok(Listing { has_own: objects.has(&own.disk), has_lost_own, removed: removed(members, &objects) })
    }

    /// Writes a vanished announcement again. That counts as a repair, unless its node's record says that it
    /// is not stored in the bucket.
    async fn put_back(&self, disk: &Disk, members: &Members) {
        let view = members.view();
        let was_listed = view.member(&disk.node).is_none_or(|status| {
            let member = &status.member;
            member.is_listed || member.copies_number != disk.number
        });
        match self.write(disk, disk.ids().flat_map(|id| members.reaches().of(id)).collect()).await {
            Ok(()) if was_listed => self.note_repair(disk),
            Ok(()) => {}
            Err(error) => {
                tracing::warn!(%error, "cannot put a lost object back into {PREFIX}; will try again");
            }
        }
    }

    /// Retries the release marks that could not be written, deletes outdated objects, and removes old releases from this node's
    /// gossip record.
    async fn complete_releases(&self, objects: &Objects, members: &Members) {
        let now_ns = self.clock.now_ns();
        let releases = self.state.lock().releases.clone();
        for (id, (number, at_ns)) in releases {
            let is_marked = objects.released.get(&id).is_some_and(|marked| *marked >= number);
            if !is_marked && objects.newest.get(&id).is_none_or(|newest| *newest <= number) {
                // The failure of the first attempt was reported already.
                let _ = self.remove(&id, number).await;
            } else if now_ns.saturating_sub(at_ns) > RELEASE_TOLD_NS {
                self.state.lock().releases.remove(&id);
                members.update_own(|own| own.released.retain(|other, _| *other != id));
            }
        }
        let cleaned_at = self.state.lock().cleaned_at;
        if let Some((id, _)) = objects.outdated.first()
            && cleaned_at.is_none_or(|at| at.elapsed() >= CLEAN_INTERVAL)
        {
            self.state.lock().cleaned_at = Some(Instant::now());
            self.delete_outdated(id).await;
        }
    }

    /// Releases the oldest of the missing disks that have no copies, until at most [`LOST_MAX`] remain. This
    /// is for a server without a cluster, which loses a disk with each crash if its disk is not persistent.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn forget_oldest<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let has_no_copies = |disk: &&Disk| disk.copies.iter().all(|set| set.disks.is_empty());
            let view = members.view();
            let mut lost: Vec<&Disk> = view.missing_disks().iter().filter(has_no_copies).collect();
            lost.sort_by_key(|disk| std::cmp::Reverse(disk.number));
            for disk in lost.into_iter().skip(LOST_MAX) {
                self.remove(&disk.id, disk.number).await?;
                members.release(&disk.node, &disk.id);
            }
            Ok(())
        })
    }

    /// Stops waiting for the rows of `disk`, and gossips that it is released. If the release mark is not in
    /// the bucket, the next reading of the list writes it.
    pub fn release(&self, disk: &Disk, members: &Members) {
        self.state.lock().releases.insert(disk.id.clone(), (disk.number, self.clock.now_ns()));
        members.update_own(|own| own.released.extend([(disk.id.clone(), disk.number)]));
        members.release(&disk.node, &disk.id);
    }

    /// Removes the disk `id`, whose rows are all flushed or given up as lost. Announcements after `number`
    /// stay, because the disk's node may have rejoined meanwhile and ingested new rows.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn remove<'a>(&'a self, id: &'a str, number: u64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let mark = mark_name(id, number, self.clock.now_ns());
            self.bucket.unless_away(self.bucket.put(&mark, bytes::Bytes::new())).await?;
            self.delete_outdated(id).await;
            Ok(())
        })
    }
}

/// Returns the node name and disk id of each disk that belongs to no healthy member and no longer has rows to
/// wait for.
fn removed(members: &Members, objects: &Objects) -> Vec<(Arc<str>, Arc<str>)> {
    let view = members.view();
    let announced = members.announced_disks();
    let silent = view.ingesters().filter(|status| !status.is_healthy);
    let silent = silent.map(|status| (status.member.name.clone(), status.member.disk_id()));
    let missing = view.missing_disks().iter().map(|disk| (disk.node.clone(), disk.id.clone()));
    // An ingester announces its disk before it acknowledges any row, so a disk without an announcement has no rows to wait for.
    let is_needed = |id: &Arc<str>| announced.iter().any(|disk| disk.id == *id && !objects.is_released(disk));
    silent.chain(missing).filter(|(_, id)| !objects.has(id) && !is_needed(id)).collect()
}

fn encode(disk: &Disk, reaches: Vec<Reach>) -> Result<Vec<u8>> {
    checked_json::encode(MAGIC, &Content { node: disk.node.clone(), copies: disk.copies.clone(), reaches })
}

fn decode_entry(id: &str, number: u64, bytes: &[u8]) -> Result<Entry> {
    let what = format!("the object of the disk {id} in {PREFIX}");
    let Content { node, copies, reaches } = checked_json::decode(MAGIC, &what, bytes)?;
    Ok((Disk { id: id.into(), node, number, copies }, reaches))
}

/// Decodes `bytes` as an object of the list and as its local copy. The fuzz target calls this.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = (decode_entry("disk", 1, bytes), local_list::decode(bytes));
}

#[cfg(test)]
mod tests;
