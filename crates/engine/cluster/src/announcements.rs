//! Tells the others where copies of this node's rows are, always before it acknowledges the rows.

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

/// Time that the bucket has for an announcement. Then the gossip record alone has it, and the list gets it later: a bucket that
/// does not answer is no reason to reject rows.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// Last record in each log whose copies are as a set says.
type LastRecords = BTreeMap<LogName, RecordPosition>;

/// Sets of disks that this node has announced.
pub struct Announcements {
    members: Members,
    list: Arc<DiskList>,
    sets: Mutex<Vec<(CopySet, LastRecords)>>,
    /// Sets that the list has.
    listed: Mutex<Vec<CopySet>>,
    /// Held while the list is written.
    writing: tokio::sync::Mutex<ListState>,
}

/// State of the own object in the list.
#[derive(Default)]
struct ListState {
    /// The list lacks an announcement.
    is_behind: bool,
    /// The object has vanished without a release.
    was_lost: bool,
    /// Id of the disk at the last announcement.
    disk: Arc<str>,
    /// Reaches that the object has.
    reaches: Vec<Reach>,
}

impl Announcements {
    /// Announces nothing yet. `members` has the id of the own disk.
    pub fn new(members: Members, list: Arc<DiskList>) -> Self {
        Self {
            members,
            list,
            sets: Mutex::default(),
            listed: Mutex::default(),
            writing: tokio::sync::Mutex::default(),
        }
    }

    /// Whether the others know that rows may be on the own disk alone.
    pub fn is_alone(&self) -> bool {
        self.sets.lock().iter().any(|(set, _)| set.least == 0)
    }

    /// Sets that the others know when this node is gone.
    pub fn listed(&self) -> Vec<CopySet> {
        self.listed.lock().clone()
    }

    /// Makes sure that the others know where the copies of a record are: on all of `disks`. If `planned` is
    /// true of it, that is reported, because it holds for later records as well.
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

    /// Notes a record under `set`. Returns false if that is not announced.
    pub fn note(&self, log: LogName, position: RecordPosition, set: &CopySet) -> bool {
        let mut sets = self.sets.lock();
        let Some((_, records)) = sets.iter_mut().find(|(known, _)| known == set) else { return false };
        let last = records.entry(log).or_insert(position);
        *last = position.max(*last);
        true
    }

    /// Takes back sets that no row in memory needs: `stored_to` has the last record of each log up to which all are in blocks.
    /// `planned` stays. Of rows that were copied by an earlier plan, `copied` tells exactly which disks have them. Also writes what the
    /// list lacks.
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
            // Read inside the lock: who notes a record here has reported its copies before.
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

    /// Reports `planned` if this process has reported nothing yet. That replaces what an earlier process with
    /// this disk has left in the list.
    pub fn begin_with(&self, planned: CopySet) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut list = self.writing.lock().await;
            if self.members.own().copies_number == 0 {
                self.publish(vec![planned.clone()], &mut list).await;
                self.sets.lock().push((planned, LastRecords::new()));
            }
        })
    }

    /// Notes that the list lacks the announcements. `was_lost` says that they have vanished without a release.
    pub fn repeat(&self, was_lost: bool) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut list = self.writing.lock().await;
            list.is_behind = self.members.own().copies_number > 0;
            list.was_lost |= was_lost;
        })
    }

    /// Writes the announcements again if the disk has a new id, or if disks reach farther than the list says.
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
