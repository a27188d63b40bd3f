//! Disks that keep their id but not their content. As soon as the cluster calls itself healthy after one, another disk is lost.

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
                return self.check_warnings(&told).await;
            }
            told.push(self.disk_fault(one).await);
            self.check_warnings(&told).await?;
            self.wait_until_healthy(&told).await?;
            let other = self.any_running();
            self.kill(other);
            told.push(format!("node {other} is gone for good"));
            self.check_warnings(&told).await?;
            self.add().await;
        }
        self.wait_until_healthy(&told).await
    }

    /// Lets the disk of node `one` lose content, or clones it. Returns what happened.
    async fn disk_fault(&mut self, one: usize) -> String {
        let disk = self.disk(one);
        let snapshot = disk.lock().unwrap().clone();
        self.pass_up_to(5000).await;
        let (kind, is_down) = (self.random.below(5), self.random.below(2) == 0);
        if kind == 0 {
            let clone = self.add_with(snapshot).await;
            return format!("node {clone} started from a clone of the disk of node {one}");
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
                    disk.lose_writes(count);
                    format!("a disk without its last {count} records and copies")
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

    /// Two faults at once may lose rows, but not in silence.
    async fn old_snapshot_beside_a_dead_node(&mut self, one: usize) -> String {
        let snapshot = self.disk(one).lock().unwrap().clone();
        // Somebody has to hear how far the disk has come.
        self.pass(Duration::from_secs(8)).await;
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
