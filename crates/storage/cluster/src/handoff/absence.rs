//! Tracks missing ingesters: since when they are down, and which nodes have flushed the copies of their rows.

use crate::disks::Disk;
use crate::member::State;
use crate::report::Survey;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Time for which an ingester may be down before other nodes flush their copies of its rows.
const AWAY: Duration = Duration::from_secs(20);
/// Like `AWAY`, for an ingester that will not rejoin, because its node has another disk now or has left the cluster. Copies
/// that are in flight arrive within this time.
const GONE: Duration = Duration::from_secs(5);

/// The missing ingesters, as observed by this node.
#[derive(Debug, Default)]
pub struct Absences {
    /// The absences by the id of the missing disk.
    disks: BTreeMap<Arc<str>, Absence>,
    /// For each log whose writer was seen, the id of the writer's disk.
    writers: BTreeMap<Arc<str>, Arc<str>>,
    /// Disks whose node is replaying its write-ahead log. That node flushes the replayed rows itself.
    replaying: BTreeSet<Arc<str>>,
    /// For each log that has unflushed copies but no writer, the time when this node first saw it so.
    orphans: BTreeMap<Arc<str>, Instant>,
}

#[derive(Debug)]
struct Absence {
    since: Instant,
    /// Time after `since` at which the disk counts as permanently gone.
    patience: Duration,
    /// Ids of the disks that, after this disk went missing, have reported no unflushed copies of any log without a writer.
    written: BTreeSet<Arc<str>>,
}

impl Absence {
    fn is_over(&self) -> bool {
        self.since.elapsed() >= self.patience
    }
}

impl Absences {
    /// Records the findings in `survey`. Each row should be in `copies` write-ahead logs.
    pub fn update(&mut self, survey: &Survey, copies: usize) {
        let orphans: BTreeSet<Arc<str>> = survey.orphans().into_keys().map(|(_, log)| log).collect();
        let mut disks = BTreeMap::new();
        for disk in survey.absent_disks(copies) {
            let new = || Absence { since: Instant::now(), patience: AWAY, written: BTreeSet::new() };
            let mut absence = self.disks.remove(&disk.id).unwrap_or_else(new);
            absence.patience = if does_not_return(survey, &disk) { GONE } else { AWAY };
            // Wait for copies in flight to arrive, then note the disks that hold no unflushed copies of any
            // writerless or replayed log.
            if absence.since.elapsed() >= GONE {
                let has_written = |store: &crate::report::StoreReport| {
                    store.copied.iter().all(|log| !orphans.contains(log) && !is_replayed(survey, log))
                };
                let written = survey.reports.values().filter(|report| report.stores.iter().all(has_written));
                absence.written.extend(written.map(|report| report.disk.clone()));
            }
            disks.insert(disk.id, absence);
        }
        self.disks = disks;
        for report in survey.reports.values() {
            for log in report.stores.iter().flat_map(|store| store.own.iter().chain(&store.replayed)) {
                self.writers.insert(log.clone(), report.disk.clone());
            }
        }
        let replaying = survey.reports.values().filter(|report| report.is_replaying());
        self.replaying = replaying.map(|report| report.disk.clone()).collect();
        self.orphans.retain(|log, _| orphans.contains(log));
        for log in orphans {
            self.orphans.entry(log).or_insert_with(Instant::now);
        }
        let is_used = |log: &Arc<str>, disk: &Arc<str>| {
            self.orphans.contains_key(log) || self.disks.contains_key(disk) || survey.has_disk(disk)
        };
        self.writers.retain(|log, disk| is_used(log, disk));
    }

    /// Whether the disk called `id` has been missing so briefly that it may still return.
    pub fn may_return(&self, id: &str) -> bool {
        self.disks.get(id).is_some_and(|absence| !absence.is_over())
    }

    /// Whether `disk` is gone, and the copies that the disk called `holder` had of its rows are in blocks.
    pub fn has_written(&self, disk: &Disk, holder: &str) -> bool {
        self.disks.get(&disk.id).is_some_and(|absence| absence.written.contains(holder))
    }

    /// Whether `log` has permanently lost its writer, at least `delay` ago.
    pub fn is_abandoned(&self, log: &Arc<str>, delay: Duration) -> bool {
        let Some(since) = self.orphans.get(log) else { return false };
        // The time that is left to wait for the writer. If the writer was never seen, it is counted from when
        // the log was first found without one.
        let patience = match self.writers.get(log) {
            Some(disk) => match self.disks.get(disk) {
                Some(absence) => absence.patience.saturating_sub(absence.since.elapsed()),
                None if self.replaying.contains(disk) => return false,
                // The disk is back, but its node does not have the end of this log.
                None => Duration::ZERO,
            },
            None => AWAY.saturating_sub(since.elapsed()),
        };
        patience.is_zero() && since.elapsed() >= delay
    }

    /// Returns the disks that are gone and whose rows are all in blocks. Returns none while any copies of
    /// writerless or replayed logs are unflushed, or while a healthy ingester has not reported.
    pub fn released(&self, survey: &Survey, copies: usize) -> Vec<Disk> {
        let view = &survey.view;
        let has_answered = |status: &crate::membership::MemberStatus| {
            !status.is_healthy || survey.reports.contains_key(&status.member.name)
        };
        let mut copied =
            survey.reports.values().flat_map(|report| &report.stores).flat_map(|store| &store.copied);
        if copied.any(|log| is_replayed(survey, log))
            || !survey.orphans().is_empty()
            || !view.ingesters().all(has_answered)
        {
            return Vec::new();
        }
        let is_released = |disk: &Disk| {
            let owner = view.member(&disk.node).filter(|status| status.member.disk_id() == disk.id);
            if owner.is_some_and(|status| status.member.has_written_all) {
                return true;
            }
            let is_there = |id: &str| survey.has_disk(id) || self.has_written(disk, id);
            let is_gone = self.disks.get(&disk.id).is_some_and(Absence::is_over);
            is_gone && !owner.is_some_and(|status| status.is_healthy) && !disk.may_miss_rows(is_there)
        };
        let absent = survey.absent_disks(copies);
        absent.into_iter().filter(is_released).collect()
    }
}

/// Whether a node has replayed `log` and is flushing its rows. That node may have only some of the rows,
/// because its disk may be an old snapshot or a clone.
fn is_replayed(survey: &Survey, log: &Arc<str>) -> bool {
    survey
        .reports
        .values()
        .flat_map(|report| &report.stores)
        .any(|store| store.replayed.as_ref() == Some(log))
}

/// Whether the node of `disk` has another disk now, or has announced that it leaves and has then stopped.
fn does_not_return(survey: &Survey, disk: &Disk) -> bool {
    survey.view.member(&disk.node).is_some_and(|status| {
        let is_replaced = !status.member.has_disk(disk);
        is_replaced || status.member.state == State::Leaving && !status.is_healthy
    })
}

/// Returns how many of the `holders` have their turn to flush copies of `log` before the node `own_name`. The
/// order is a hash of the names, so all nodes agree on it.
pub fn holders_before(log: &str, own_name: &str, holders: &[Arc<str>]) -> u32 {
    let rank = |name: &str| xxh3_64_with_seed(log.as_bytes(), xxh3_64(name.as_bytes()));
    holders.iter().filter(|name| rank(name) > rank(own_name)).count() as u32
}
