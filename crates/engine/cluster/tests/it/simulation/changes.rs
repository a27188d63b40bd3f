//! Permanent changes, one after the other, each as soon as the cluster calls itself healthy: nodes and disks
//! that never return, more and fewer nodes, logs without their end, an outage of all, and backups.

use super::Broken;
use super::world::World;
use cluster::health::{Health, Problem};
use model::Signal;
use std::time::Duration;

/// Changes of a history.
const CHANGES: usize = 4;
/// Most nodes at any time.
const NODES_MAX: usize = 6;
/// Time after which a cluster is healthy again, whatever has happened.
const HEALTHY_AFTER: Duration = Duration::from_secs(180);

impl World {
    /// Runs a history of changes.
    ///
    /// # Errors
    /// Acknowledged rows that a healthy cluster does not have, or of which nobody warns.
    pub async fn changes(&mut self) -> Result<(), String> {
        let mut told = Vec::new();
        for _ in 0..CHANGES {
            let pause = self.random.below(4000);
            self.pass(Duration::from_millis(pause)).await;
            self.wait_until_healthy(&told).await?;
            told.push(self.change().await?);
            self.check_warnings(&told).await?;
        }
        self.wait_until_healthy(&told).await
    }

    /// Waits until a node calls the cluster healthy. Then each node has all rows.
    pub async fn wait_until_healthy(&mut self, told: &[String]) -> Result<(), String> {
        let mut waited = Duration::ZERO;
        let (asked, problems) = loop {
            let asked = self.any_running();
            let health = self.process(asked).unwrap().node.handoff().health().await;
            let problems = self.seen(health);
            if problems.is_empty() || waited >= HEALTHY_AFTER {
                break (asked, problems);
            }
            let pause = Duration::from_millis(500);
            self.pass(pause).await;
            waited += pause;
        };
        if !problems.is_empty() {
            let survey = self.process(asked).unwrap().node.handoff().report_service().survey().await;
            let present: Vec<_> = survey.reports.iter().map(|(name, report)| (name, &report.disk)).collect();
            return Err(format!(
                "after {told:?} the cluster is not healthy: {problems:?}; it has {present:?}, and lacks {:?}",
                survey.absent_disks(super::world::COPIES)
            ));
        }
        self.query(asked).await.map_err(|error| format!("after {told:?} the healthy {error}"))
    }

    /// Problems that the cluster sees. A left-out rule hides some.
    fn seen(&self, health: Health) -> Vec<Problem> {
        let is_hidden = |problem: &Problem| match self.broken {
            Broken::CopiesAreNoProblem => matches!(problem, Problem::Copies(_) | Problem::Silent(_)),
            Broken::FewCopiesAreNoProblem => matches!(problem, Problem::FewCopies(_)),
            Broken::DisksAreKnownByTheirIds => matches!(problem, Problem::LostWrites(_)),
            Broken::NothingIsAProblem => true,
            _ => false,
        };
        health.problems.into_iter().filter(|problem| !is_hidden(problem)).collect()
    }

    /// Rows may be missing after a change only if answers say so.
    pub async fn check_warnings(&mut self, told: &[String]) -> Result<(), String> {
        for number in self.running() {
            let (missing, warnings) =
                self.read(number).await.map_err(|error| format!("after {told:?} {error}"))?;
            if !missing.is_empty() && warnings.is_empty() {
                let text = missing.join(" ");
                let text = text.get(..200).unwrap_or(&text);
                return Err(format!("after {told:?} node {number} misses {text} without a warning"));
            }
        }
        Ok(())
    }

    /// Makes one permanent change. Returns what it was.
    async fn change(&mut self) -> Result<String, String> {
        let running = self.running();
        let one = running[self.random.below(running.len() as u64) as usize];
        let pause = Duration::from_millis(self.random.below(40_000));
        if self.random.below(2) == 0 {
            // The change comes in the middle of a flush.
            let store = self.process(one).unwrap().store.clone();
            tokio::spawn(async move { store.flush_rows().await });
            let pause = self.random.below(600);
            self.pass(Duration::from_millis(pause)).await;
        }
        Ok(match self.random.below(9) {
            // The last node cannot lose its disk without a loss.
            0 if running.len() > 1 => {
                self.kill(one);
                self.pass(pause).await;
                self.replace_disk(one);
                self.start(one).await;
                format!("node {one} was killed, and has an empty disk after {pause:?}")
            }
            1 if running.len() > 1 => {
                self.kill(one);
                format!("node {one} is gone for good")
            }
            2 if running.len() > 1 => {
                self.leave(&[one]).await;
                self.pass(pause).await;
                self.replace_disk(one);
                self.start(one).await;
                format!("node {one} left, and has an empty disk after {pause:?}")
            }
            3 if running.len() > 1 => {
                let staying = 1 + self.random.below(running.len() as u64 - 1) as usize;
                self.leave(&running[staying..]).await;
                format!("the nodes {:?} left", &running[staying..])
            }
            4 | 5 if running.len() < NODES_MAX => format!("node {} is new", self.add().await),
            6 if running.len() > 1 => {
                self.kill(one);
                let count = self.random.below(4) as usize;
                self.machines.lock().unwrap()[one].disk.lock().unwrap().tear(count);
                self.pass(pause).await;
                self.start(one).await;
                format!("node {one} came back after {pause:?} without its last {count} records")
            }
            7 => {
                running.iter().for_each(|number| self.kill(*number));
                for number in &running {
                    self.start(*number).await;
                    let pause = self.random.below(10_000);
                    self.pass(Duration::from_millis(pause)).await;
                    self.check_warnings(&[format!("{running:?} were killed, and start in order")]).await?;
                }
                format!("the nodes {running:?} were killed and started again")
            }
            _ => {
                let expected = self.acknowledged.lock().unwrap().clone();
                let flushed = self.process(one).unwrap().node.operate(Signal::Line).flush(None).await;
                let bucket = self.bucket.lock().unwrap();
                let stored = bucket.rows(bucket.entries());
                if flushed.is_ok() && !expected.is_subset(&stored) {
                    let missing: Vec<_> = expected.difference(&stored).collect();
                    return Err(format!("a backup after a flush lacks {missing:?}"));
                }
                "a backup".to_owned()
            }
        })
    }
}
