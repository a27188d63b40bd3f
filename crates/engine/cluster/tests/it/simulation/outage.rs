//! Outages of the bucket, alone and together with a node, and objects that a lifecycle rule deletes.

use super::world::World;
use bucket::Connection;
use std::time::Duration;

/// Time between two evaluations of the rule.
const INTERVAL: Duration = Duration::from_secs(5);
/// Time in which all nodes of a healthy cluster learn that a disk is released.
const RELEASE_SECONDS: usize = 90;
/// Evaluations in each phase of an outage.
const EVALUATIONS: usize = 2;

impl World {
    /// Runs a history of outages.
    ///
    /// # Errors
    /// Rows that are missing without a warning, a frozen rule, and pushes that stop.
    pub async fn outages(&mut self) -> Result<(), String> {
        let mut told = Vec::new();
        for _ in 0..self.rounds() {
            self.pass_up_to(4000).await;
            self.wait_until_healthy(&told).await?;
            match self.random.below(3) {
                0 => self.expiry(&mut told).await?,
                _ => self.outage(&mut told).await?,
            }
        }
        self.wait_until_healthy(&told).await
    }

    async fn outage(&mut self, told: &mut Vec<String>) -> Result<(), String> {
        self.wait_until_disks_are_released(told).await?;
        // The outage comes in the middle of a flush, or soon after one.
        let flushing = self.any_running();
        let store = self.process(flushing).unwrap().store.clone();
        tokio::spawn(async move { store.flush_rows().await });
        self.pass_up_to(1200).await;
        let connection = [Connection::Refuses, Connection::Hangs][self.random.below(2) as usize];
        self.set_bucket_connection(connection);
        told.push(format!("the bucket {connection:?}"));
        self.evaluate_rule(told, 0).await?;
        let one = self.any_running();
        self.kill(one);
        told.push(format!("node {one} was killed"));
        self.evaluate_rule(told, 1).await?;
        let is_early = self.random.below(2) == 0;
        if is_early {
            self.start(one).await;
            told.push(format!("node {one} started again"));
            self.evaluate_rule(told, 1).await?;
        }
        self.set_bucket_connection(Connection::Works);
        told.push("the bucket is back".to_owned());
        if !is_early {
            self.replace_disk(one);
            self.start(one).await;
        }
        Ok(())
    }

    /// Waits until no node misses a disk of an earlier fault. Such a disk and a dead node would be two faults, which may freeze the rule.
    async fn wait_until_disks_are_released(&mut self, told: &[String]) -> Result<(), String> {
        for _ in 0..RELEASE_SECONDS {
            let mut processes = self.running().into_iter().filter_map(|number| self.process(number));
            if processes.all(|process| process.members.view().missing_disks().is_empty()) {
                return Ok(());
            }
            self.pass(Duration::from_secs(1)).await;
        }
        Err(format!("after {told:?} a node still misses a disk"))
    }

    /// Evaluates the rule some times. It may be frozen in the first `frozen_max` evaluations, and pushes have to go on.
    async fn evaluate_rule(&mut self, told: &[String], frozen_max: usize) -> Result<(), String> {
        let acknowledged = self.acknowledged.lock().unwrap().len();
        for evaluation in 0..EVALUATIONS {
            self.check_warnings(told).await?;
            self.pass(INTERVAL).await;
            if evaluation >= frozen_max {
                let ruler = self.any_running();
                self.query(ruler)
                    .await
                    .map_err(|error| format!("after {told:?} the rule is frozen: {error}"))?;
            }
        }
        if self.acknowledged.lock().unwrap().len() > acknowledged + EVALUATIONS {
            Ok(())
        } else {
            Err(format!("after {told:?} pushes have stopped"))
        }
    }

    /// Deletes the list of disks. Then all nodes are killed, and those that start first must know that others are missing.
    async fn expiry(&mut self, told: &mut Vec<String>) -> Result<(), String> {
        for object in self.list.list("").await.unwrap() {
            self.list.delete(&object.name).await.unwrap();
        }
        told.push("the list of disks has expired".to_owned());
        self.pass_up_to(20_000).await;
        let running = self.running();
        let count = [1, running.len()][self.random.below(2) as usize];
        running[..count].iter().for_each(|number| self.kill(*number));
        told.push(format!("the nodes {:?} were killed, and start in order", &running[..count]));
        for number in &running[..count] {
            self.check_warnings(told).await?;
            self.pass_up_to(15_000).await;
            self.start(*number).await;
        }
        self.check_warnings(told).await
    }
}
