//! Tells the other nodes which disks hold copies of this node's rows, always before this node acknowledges
//! the rows.
//!
//! An announcement is a list of `CopySet`s. `announce` adds a set if none yet stands for a record's copies,
//! and `prune` withdraws the sets whose records have all been flushed. Both call `publish`, which writes the
//! announcement to the list of disks in the bucket, and to this node's gossip record. If the bucket write
//! fails, the next `prune` repeats it.

use crate::disk_list::DiskList;
use crate::disks::{CopySet, Disk};
use crate::members::Members;
use crate::reach::Reach;
use model::{BoxFuture, LogName, RecordPosition};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Timeout for writing an announcement to the list of disks in the bucket. After it, only the gossip record has the
/// announcement, and the list gets it later: a bucket that does not answer is no reason to reject rows.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// For each log, the position of the last record whose copies a set of disks describes.
type LastRecords = BTreeMap<LogName, RecordPosition>;

/// Sets of disks that this node has announced.
pub struct Announcements {
    members: Members,
    list: Arc<DiskList>,
    sets: Mutex<Vec<(CopySet, LastRecords)>>,
    /// The announced sets that the list of disks in the bucket has.
    listed: Mutex<Vec<CopySet>>,
    /// Held while the list is written.
    writing: tokio::sync::Mutex<ListState>,
}

/// State of this disk's object in the list of disks.
#[derive(Default)]
struct ListState {
    /// Whether the list in the bucket lacks the newest announcement.
    is_behind: bool,
    /// Whether the object has vanished without a release.
    was_lost: bool,
    /// Id of the disk at the last announcement.
    disk: Arc<str>,
    /// The reaches that were last written to the object.
    reaches: Vec<Reach>,
}

impl Announcements {
    /// Creates the state without any announcement. The id of this node's disk comes from `members`.
    pub fn new(members: Members, list: Arc<DiskList>) -> Self {
        Self {
            members,
            list,
            sets: Mutex::default(),
            listed: Mutex::default(),
            writing: tokio::sync::Mutex::default(),
        }
    }

    /// Whether this node has announced that some rows may be on its own disk only.
    pub fn is_alone(&self) -> bool {
        self.sets.lock().iter().any(|(set, _)| set.least == 0)
    }

    /// The sets that are stored in the list of disks, which other nodes can read even after this node is gone.
    pub fn listed(&self) -> Vec<CopySet> {
        self.listed.lock().clone()
    }

    /// Makes sure that the other nodes know that a record has copies on all of `disks`. If the set `planned` describes these
    /// copies, `planned` is announced instead of the exact disks, because it also covers later records.
    pub fn announce<'a>(
        &'a self,
        log: LogName,
        position: RecordPosition,
        disks: &'a [Arc<str>],
        planned: &'a CopySet,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let set =
                if planned.describes(disks) { planned.clone() } else { CopySet::complete(disks.to_vec()) };
            if self.note(log, position, &set) {
                return;
            }
            let mut list = self.writing.lock().await;
            if self.note(log, position, &set) {
                return;
            }
            let known: Vec<CopySet> = self.sets.lock().iter().map(|(set, _)| set.clone()).collect();
            self.publish(known.into_iter().chain([set.clone()]).collect(), &mut list).await;
            self.sets.lock().push((set, BTreeMap::from([(log, position)])));
        })
    }

    /// Notes that `set` describes the copies of a record. Returns false if `set` is not announced yet.
    pub fn note(&self, log: LogName, position: RecordPosition, set: &CopySet) -> bool {
        let mut sets = self.sets.lock();
        let Some((_, records)) = sets.iter_mut().find(|(known, _)| known == set) else { return false };
        let last = records.entry(log).or_insert(position);
        *last = position.max(*last);
        true
    }

    /// Withdraws the sets that describe no unflushed row. `stored_to` has, for each log, the position up to which all records
    /// are in blocks. The set `planned` stays. A set of an earlier plan that is still needed is replaced by the exact disks
    /// that have the copies, which `copied` returns. Also repeats an announcement that the list of disks lacks.
    pub async fn prune(
        &self,
        stored_to: &LastRecords,
        planned: &CopySet,
        copied: impl Fn() -> Vec<Vec<Arc<str>>>,
    ) {
        let mut list = self.writing.lock().await;
        let is_needed = |records: &LastRecords| {
            records.iter().any(|(log, last)| stored_to.get(log).is_some_and(|stored| last > stored))
        };
        let (copies, is_new) = {
            let mut sets = self.sets.lock();
            let before: Vec<CopySet> = sets.iter().map(|(set, _)| set.clone()).collect();
            // This is read under the lock. A record's copies are reported before the record is noted in `sets`, so none is
            // missed.
            let copied = copied();
            for (set, records) in std::mem::take(&mut *sets) {
                if set == *planned {
                    sets.push((set, records));
                } else if is_needed(&records) {
                    let exact = copied.iter().filter(|disks| set.describes(disks));
                    sets.extend(exact.map(|disks| (CopySet::complete(disks.clone()), records.clone())));
                }
            }
            sets.sort_by(|(a, _), (b, _)| a.cmp(b));
            // Merge equal sets, keeping the latest position for each log.
            sets.dedup_by(|(a, from), (b, into)| {
                let is_same = a == b;
                if is_same {
                    from.iter().for_each(|(log, last)| {
                        let known = into.entry(*log).or_insert(*last);
                        *known = (*last).max(*known);
                    });
                }
                is_same
            });
            let after: Vec<CopySet> = sets.iter().map(|(set, _)| set.clone()).collect();
            let is_new = after.len() != before.len() || after.iter().any(|set| !before.contains(set));
            (after, is_new)
        };
        if is_new || list.is_behind {
            self.publish(copies, &mut list).await;
        }
    }

    /// Announces `planned` if this process has announced nothing yet. This replaces the announcement that an earlier process
    /// with the same disk has left in the list.
    pub fn begin_with(&self, planned: CopySet) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut list = self.writing.lock().await;
            if self.members.own().copies_number == 0 {
                self.publish(vec![planned.clone()], &mut list).await;
                self.sets.lock().push((planned, LastRecords::new()));
            }
        })
    }

    /// Notes that the announcements are missing from the list. `was_lost` is true if they have vanished
    /// without a release.
    pub fn repeat(&self, was_lost: bool) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut list = self.writing.lock().await;
            list.is_behind = self.members.own().copies_number > 0;
            list.was_lost |= was_lost;
        })
    }

    /// Writes the announcements again if the disk has a new id, or if the reaches have advanced since the
    /// last write.
    pub fn renew(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut list = self.writing.lock().await;
            let Some(disk) = self.members.own().announced_disk() else { return };
            let reach_farther = || self.members.needed_reaches(&disk).concat() != list.reaches;
            if disk.id != list.disk || !self.list.keeps_outdated() && reach_farther() {
                self.publish(disk.copies, &mut list).await;
            }
        })
    }

    /// Removes this disk from the list, because all its rows are in blocks and it takes no more.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn withdraw(&self) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(async move {
            let _turn = self.writing.lock().await;
            self.sets.lock().clear();
            self.listed.lock().clear();
            self.members.update_own(|own| {
                own.copies.clear();
                own.copies_number = self.list.next_number(own.copies_number);
            });
            let own = self.members.own();
            self.list.remove(&own.disk, own.copies_number).await
        })
    }

    async fn publish(&self, copies: Vec<CopySet>, list: &mut ListState) {
        let own = self.members.own();
        let number = self.list.next_number(own.copies_number);
        let disk = Disk { id: own.disk.clone(), node: own.name.clone(), number, copies: copies.clone() };
        let reaches = self.members.needed_reaches(&disk).concat();
        let deadline = Instant::now() + WRITE_TIMEOUT;
        let written = timeout_at(deadline, self.list.write(&disk, reaches.clone())).await;
        let is_listed = matches!(written, Ok(Ok(())));
        if let (Ok(Err(error)), false) = (written, list.is_behind) {
            tracing::warn!(
                %error,
                "cannot record in the bucket which nodes have copies of new data; will try again"
            );
        }
        (list.is_behind, list.disk) = (!is_listed, disk.id.clone());
        self.members.update_own(|own| {
            (own.copies, own.copies_number, own.is_listed) =
                (copies, number, is_listed && own.disk == disk.id);
        });
        if is_listed {
            self.listed.lock().clone_from(&disk.copies);
            list.reaches = reaches;
            if std::mem::take(&mut list.was_lost) {
                self.list.note_repair(&disk);
            }
            let _ = timeout_at(deadline, self.list.delete_outdated(&disk.id)).await;
        }
    }
}
