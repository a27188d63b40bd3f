//! Rolling upgrades with rollbacks, in which the format version is raised at any moment. They run the real gossip, as the histories
//! of unfit nodes do. Both releases are this code; the chaos test has a real earlier one.

use super::Random;
use super::gossiping::{Gossiping, TICK, address};
use base::Clock;
use base::metrics::Registry;
use bucket::Bucket;
use bucket::formats::OLDEST_VERSION;
use cluster::format_record::{FormatRecord, Wait};
use cluster::format_version::FormatVersion;
use cluster::member::{Member, Role};
use cluster::memory_network::MemoryNetwork;
use std::sync::Arc;
use tempfile::TempDir;

const NODES: usize = 3;
const STEPS: usize = 12;
/// The format versions that the two releases read.
const OLD: u32 = OLDEST_VERSION;
const NEW: u32 = OLD + 1;

struct Process {
    reads: u32,
    format: Arc<FormatVersion>,
    _gossiping: Gossiping,
}

struct Deployment {
    network: MemoryNetwork,
    bucket: Bucket,
    clock: Clock,
    directories: [TempDir; NODES],
    processes: [Option<Process>; NODES],
    starts: u64,
    /// An operator has raised the version. The histories are too short for it to rise by itself.
    is_raised: bool,
}

/// Runs a history.
///
/// # Errors
/// A node that runs beside formats that it cannot read, and a node that is refused although it reads them.
pub async fn run(mut random: Random) -> Result<(), String> {
    let mut deployment = Deployment {
        network: MemoryNetwork::default(),
        bucket: Bucket::memory(),
        clock: Clock::manual(0),
        directories: std::array::from_fn(|_| tempfile::tempdir().unwrap()),
        processes: Default::default(),
        starts: 0,
        is_raised: false,
    };
    for number in 0..NODES {
        deployment.restart(number, OLD).await?;
    }
    let mut told = Vec::new();
    for _ in 0..STEPS {
        let result = deployment.step(&mut random, &mut told).await;
        result.map_err(|violation| format!("after {told:?} {violation}"))?;
    }
    Ok(())
}

impl Deployment {
    async fn step(&mut self, random: &mut Random, told: &mut Vec<String>) -> Result<(), String> {
        let number = random.below(NODES as u64) as usize;
        match random.below(8) {
            0 => {
                told.push(format!("node {number} is killed"));
                self.processes[number] = None;
            }
            1 | 2 => {
                told.push(format!("node {number} is asked to raise the version"));
                if let Some(process) = &self.processes[number] {
                    self.is_raised |= process.format.raise().await.is_ok_and(|version| version == NEW);
                }
            }
            choice => {
                let reads = if choice == 3 { OLD } else { NEW };
                told.push(format!("node {number} restarts with a release that reads version {reads}"));
                self.restart(number, reads).await?;
            }
        }
        for _ in 0..=random.below(30) {
            self.check()?;
            tokio::time::sleep(TICK).await;
            self.clock.advance(TICK.as_nanos() as i64);
        }
        Ok(())
    }

    async fn restart(&mut self, number: usize, reads: u32) -> Result<(), String> {
        self.processes[number] = None;
        self.starts += 1;
        let record =
            FormatRecord { release: format!("0.{reads}.0"), reads, stored: None, wait: Wait::default() };
        let own = Member::new(&format!("node-{number}"), &address(number), Role::ALL.to_vec());
        let own = Member { incarnation: self.starts, format: Some(record), ..own };
        let started = async {
            let mut node =
                Gossiping::join(own, NODES, &self.network, self.bucket.reconnect(), &self.clock).await?;
            let directory = self.directories[number].path();
            let registry = Registry::default();
            let format = FormatVersion::open(&node.bucket, &node.members, directory, &registry).await?;
            let followed = format.clone();
            node.spawn(async move { drop(followed.run().await) });
            node.activate().await;
            Ok::<_, base::Error>(Process { reads, format, _gossiping: node })
        };
        match started.await {
            Ok(process) => self.processes[number] = Some(process),
            Err(error) if reads == OLD && self.is_raised && error.to_string().contains("format version") => {}
            Err(error) => return Err(format!("node {number} does not start: {error}")),
        }
        Ok(())
    }

    fn check(&self) -> Result<(), String> {
        let processes = || self.processes.iter().flatten();
        let written = processes().map(|process| process.format.status().version).max().unwrap_or(OLD);
        if written > OLD && !self.is_raised {
            return Err("the new formats are written, so a rollback is impossible".to_owned());
        }
        if processes().any(|process| process.reads < written) {
            Err("a node runs that cannot read what the others write".to_owned())
        } else {
            Ok(())
        }
    }
}
