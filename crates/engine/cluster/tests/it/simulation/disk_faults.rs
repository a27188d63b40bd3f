//! Disks that keep their id but not their content. As soon as the cluster calls itself healthy after one, another disk is lost.

use super::disk::Disk;
use super::world::World;
use std::time::Duration;

/// Faults of a history.
const FAULTS: usize = 2;

impl World {
    /// Runs a history of disks that lose their content.
    ///
    /// # Errors
    /// Acknowledged rows that a healthy cluster does not have, or of which nobody warns.
    pub async fn disk_faults(&mut self) -> Result<(), String> {
        let mut told = Vec::new();
        for _ in 0..FAULTS {
            self.pass_up_to(3000).await;
            self.wait_until_healthy(&told).await?;
            let one = self.any_running();
            if self.random.below(8) == 0 {
                told.push(self.old_snapshot_beside_a_dead_node(one).await);
                self.check_warnings(&told).await?;
                return self.confirm_loss(&told).await;
            }
            self.are_witnesses_late = self.random.below(3) == 0;
            let fault = self.disk_fault(one).await;
            let were_witnesses_late = std::mem::take(&mut self.are_witnesses_late);
            told.push(format!("{fault} (witnesses are late: {were_witnesses_late})"));
            self.check_warnings(&told).await?;
            self.wait_until_healthy(&told).await?;
            let other = self.any_running();
            self.kill(other);
            told.push(format!("node {other} is gone for good"));
            self.check_warnings(&told).await?;
            self.add().await;
            if were_witnesses_late && let Err(error) = self.wait_until_healthy(&told).await {
                return if error.contains("is not healthy: [MayBeLost(") {
                    self.check_needless_warning(&told).await
                } else {
                    Err(error)
                };
            }
        }
        self.wait_until_healthy(&told).await
    }

    /// A disk that is found out late has confirmed copies under its old id. If their writer dies in that moment, nobody can tell that
    /// the disk still has them. The cluster may then ask for a confirmation, but it must have all rows.
    async fn check_needless_warning(&mut self, told: &[String]) -> Result<(), String> {
        for number in self.running() {
            let (missing, warnings) = self.read(number).await?;
            if !missing.is_empty() || warnings.is_empty() {
                return Err(format!(
                    "after {told:?} the cluster is not healthy; node {number} misses {missing:?} and warns of {warnings:?}"
                ));
            }
        }
        self.confirm_loss(told).await
    }

    /// Lets the disk of node `one` lose content, or clones it. Returns what happened.
    async fn disk_fault(&mut self, one: usize) -> String {
        let disk = self.disk(one);
        let snapshot = disk.lock().unwrap().clone();
        self.pass_up_to(5000).await;
        let (kind, is_down) = (self.random.below(5), self.random.below(2) == 0);
        if kind == 0 {
            return self.clone_disk(one, snapshot, is_down).await;
        }
        // Only a disk without a process can go back in time.
        let is_down = is_down || kind <= 2;
        if is_down {
            self.kill(one);
        }
        let count = 1 + self.random.below(4) as usize;
        let fault = {
            let mut disk = disk.lock().unwrap();
            match kind {
                1 => {
                    *disk = snapshot;
                    "an old snapshot".to_owned()
                }
                2 => {
                    disk.tear_copies(count);
                    disk.tear(count / 2);
                    format!("a disk without its last {count} copies")
                }
                3 => {
                    disk.remove_copies();
                    "no folder of copies".to_owned()
                }
                _ => {
                    disk.remove_log();
                    "no folder of its log".to_owned()
                }
            }
        };
        if is_down {
            self.pass_up_to(15_000).await;
            self.start(one).await;
        }
        format!("node {one} has {fault} (restarted: {is_down})")
    }

    /// Starts a new node from `snapshot` of the disk of node `one`, which runs or `is_down` meanwhile.
    async fn clone_disk(&mut self, one: usize, mut snapshot: Disk, is_down: bool) -> String {
        if is_down {
            self.kill(one);
        }
        let is_fresh = self.random.below(2) == 0;
        if is_fresh {
            snapshot = self.disk(one).lock().unwrap().clone();
        }
        let clone = self.add_with(snapshot).await;
        if is_down {
            let limit_ms = [1, 15_000][self.random.below(2) as usize];
            self.pass_up_to(limit_ms).await;
            self.start(one).await;
        }
        format!(
            "node {clone} started from a clone of the disk of node {one} (down: {is_down}, fresh: {is_fresh})"
        )
    }

    /// Gives up all lost rows at one node. Then no node warns any more.
    async fn confirm_loss(&mut self, told: &[String]) -> Result<(), String> {
        self.pass(Duration::from_secs(12)).await;
        let asked = self.any_running();
        let handoff = self.process(asked).unwrap().node.handoff();
        handoff.confirm_loss(None).await.map_err(|error| error.to_string())?;
        self.give_up_rows();
        self.pass(Duration::from_secs(6)).await;
        for number in self.running() {
            let (_, warnings) = self.read(number).await?;
            if !warnings.is_empty() {
                return Err(format!(
                    "after {told:?} and confirm-loss at node {asked}, node {number} warns: {warnings:?}"
                ));
            }
        }
        Ok(())
    }

    /// Two faults at once may lose rows, but not in silence.
    async fn old_snapshot_beside_a_dead_node(&mut self, one: usize) -> String {
        let snapshot = self.disk(one).lock().unwrap().clone();
        // Somebody has to hear how far the disk has come: a third node, or else the bucket.
        self.pass(Duration::from_secs(if self.running().len() > 2 { 8 } else { 70 })).await;
        let others: Vec<_> = self.running().into_iter().filter(|other| *other != one).collect();
        let dead = others[self.random.below(others.len() as u64) as usize];
        self.kill(one);
        self.kill(dead);
        *self.disk(one).lock().unwrap() = snapshot;
        self.pass_up_to(15_000).await;
        self.start(one).await;
        format!("node {dead} is dead, and node {one} has an old snapshot")
    }
}
