//! The reach of a disk: the positions up to which its logs have confirmed records. A disk that holds less
//! than it once confirmed has lost data that other nodes rely on.
//!
//! Each start of a process on a disk begins a *run*. A reach belongs to one run, because a disk that was
//! restored from a snapshot soon passes its old positions again, with different records. So the disk keeps a
//! history of where its runs ended, and a reach that is reported late still reveals the loss. Two clones of a
//! disk have different runs, so neither satisfies a reach of the other.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Maximum number of earlier runs in a history, and of runs that a node remembers for each disk.
pub const RUNS_MAX: usize = 8;
/// Maximum number of disks that are remembered, so that a broken peer cannot fill the memory.
const DISKS_MAX: usize = 20_000;
/// Time for which the reach of a disk is remembered although nothing refers to the disk.
const UNUSED_FOR: Duration = Duration::from_secs(600);

/// Segment and sequence number after the last acknowledged record of each log of a disk: for each of
/// [`model::Signal::ALL`], the write-ahead log and then the log of copies.
pub type Ends = [(u64, u64); 6];

/// The log positions up to which a disk has confirmed records during one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reach {
    /// Id of the disk.
    pub disk: Arc<str>,
    /// The run's number, which is greater than the numbers of all earlier runs on the disk.
    pub run: u64,
    /// Ends of the logs.
    pub ends: Ends,
}

/// Whether each position in `ends` is at or after the corresponding position in `other`.
pub fn covers(ends: &Ends, other: &Ends) -> bool {
    ends.iter().zip(other).all(|(end, other)| end >= other)
}

/// Runs on one disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// Number of the current run.
    pub run: u64,
    /// Earlier runs, oldest first, each with the ends of the logs that the next start found.
    pub earlier: Vec<(u64, Ends)>,
}

impl History {
    /// Begins the run numbered `run` on a disk whose logs end at `found`.
    pub fn begin(&mut self, run: u64, found: Ends) {
        self.earlier.push((std::mem::replace(&mut self.run, run), found));
        self.earlier.drain(..self.earlier.len().saturating_sub(RUNS_MAX));
    }

    /// Whether the disk has held the records of `reach` ever since it confirmed them. A reach of the current run always passes,
    /// because the running process checks its files itself.
    pub fn holds(&self, reach: &Reach) -> bool {
        // A run older than a full history cannot be checked, and passes. Any other earlier run must have
        // ended at or after the reach.
        let is_forgotten =
            self.earlier.len() >= RUNS_MAX && self.earlier.iter().all(|(run, _)| reach.run < *run);
        let has_ended_behind = |(run, ends): &(u64, Ends)| *run == reach.run && covers(ends, &reach.ends);
        reach.run == self.run || is_forgotten || self.earlier.iter().any(has_ended_behind)
    }
}

/// The most advanced reach that a node knows for each disk and run.
#[derive(Debug, Default)]
pub struct Reaches(Mutex<BTreeMap<Arc<str>, Runs>>);

#[derive(Debug)]
struct Runs {
    ends: BTreeMap<u64, Ends>,
    noted_at: Instant,
}

impl Reaches {
    /// Remembers `reaches`.
    pub fn note(&self, reaches: &[Reach]) {
        let mut disks = self.0.lock();
        for reach in reaches {
            if disks.len() >= DISKS_MAX && !disks.contains_key(&reach.disk) {
                continue;
            }
            let new = || Runs { ends: BTreeMap::new(), noted_at: Instant::now() };
            let runs = disks.entry(reach.disk.clone()).or_insert_with(new);
            runs.noted_at = Instant::now();
            let ends = runs.ends.entry(reach.run).or_default();
            ends.iter_mut().zip(reach.ends).for_each(|(known, end)| *known = end.max(*known));
            if runs.ends.len() > RUNS_MAX {
                runs.ends.pop_first();
            }
        }
    }

    /// Reaches of the disk called `id`, oldest run first.
    pub fn of(&self, id: &Arc<str>) -> Vec<Reach> {
        let disks = self.0.lock();
        let runs = disks.get(id).into_iter().flat_map(|runs| &runs.ends);
        runs.map(|(run, ends)| Reach { disk: id.clone(), run: *run, ends: *ends }).collect()
    }

    /// Whether the disk called `id` holds all reaches that are known of it. If so, the reaches of its earlier runs are
    /// forgotten, because a disk that loses an earlier run also loses the current one.
    pub fn verify(&self, id: &Arc<str>, history: &History) -> bool {
        let mut disks = self.0.lock();
        let Some(runs) = disks.get_mut(id) else { return true };
        let is_held =
            |(run, ends): (&u64, &Ends)| history.holds(&Reach { disk: id.clone(), run: *run, ends: *ends });
        let holds_all = runs.ends.iter().all(is_held);
        if holds_all && runs.ends.contains_key(&history.run) {
            runs.ends.retain(|run, _| *run == history.run);
        }
        holds_all
    }

    /// Forgets the disks that are not `needed`, and that nobody has reported for a while.
    pub fn prune(&self, needed: &BTreeSet<Arc<str>>) {
        self.0.lock().retain(|id, runs| needed.contains(id) || runs.noted_at.elapsed() < UNUSED_FOR);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reach(run: u64, sequence: u64) -> Reach {
        let mut ends = Ends::default();
        ends[1] = (1, sequence);
        Reach { disk: "a".into(), run, ends }
    }

    #[test]
    fn a_loss_shows_after_later_runs_until_its_run_is_forgotten() {
        let mut history = History { run: 10, earlier: Vec::new() };
        history.begin(20, reach(10, 5).ends);
        for run in 21..20 + RUNS_MAX as u64 {
            history.begin(run, reach(0, 99).ends);
            assert!(history.holds(&reach(10, 5)) && history.holds(&reach(run, 1000)));
            assert!(!history.holds(&reach(10, 6)), "records behind the snapshot");
            assert!(!history.holds(&reach(15, 0)), "a run of a clone, or after the snapshot");
        }
        history.begin(99, reach(0, 99).ends);
        assert!(history.holds(&reach(10, 6)));
    }

    #[test]
    fn a_later_run_does_not_hide_what_an_earlier_one_has_confirmed() {
        let reaches = Reaches::default();
        let id = "a".into();
        reaches.note(&[reach(10, 6), reach(20, 50), reach(10, 3)]);
        let after = |sequence| History { run: 20, earlier: vec![(10, reach(10, sequence).ends)] };
        assert!(!reaches.verify(&id, &after(5)));
        assert!(reaches.verify(&id, &after(6)));
        assert_eq!(reaches.of(&id), [reach(20, 50)]);
    }
}
