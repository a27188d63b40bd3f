//! Runs one history on the calling thread.

use crate::history::{END, FaultKind, History, NodeId, Second, Workload};
use crate::node::{Node, Programs, Snapshots};
use crate::world::{Violation, World};
use crate::{bucket, checks};
use anyhow::Result;
use std::rc::Rc;
use tokio::task::{JoinSet, LocalSet, spawn_local};

pub struct Outcome {
    pub digest: u64,
    /// Sorted by time.
    pub violations: Vec<Violation>,
    pub simulated_s: Second,
}

pub fn run(history: &History, programs: &Programs, is_verbose: bool) -> Result<Outcome> {
    let (world, mut simulated_s) = simulate(history.clone(), programs, is_verbose)?;
    let mut violations = world.violations.take();
    if history.workloads.contains(&Workload::Comparison) {
        let (twin, twin_s) = simulate(History { faults: Vec::new(), ..history.clone() }, programs, false)?;
        simulated_s += twin_s;
        let mark = |violation: Violation| Violation {
            text: format!("{} (without the faults)", violation.text),
            ..violation
        };
        violations.extend(twin.violations.take().into_iter().map(mark));
        for ((check, result), expected) in
            world.results.take().into_iter().zip(twin.results.take().into_values())
        {
            if result != expected {
                let text =
                    format!("the result is {result} with the interruptions, and {expected} without them");
                violations.push(Violation::new(check, END, text));
            }
        }
    }
    violations.sort_by_key(|violation| violation.time);
    Ok(Outcome { digest: world.digest.get(), violations, simulated_s })
}

/// Time stands still while a server has its turn, and jumps to the next timer when all tasks wait.
fn simulate(history: History, programs: &Programs, is_verbose: bool) -> Result<(Rc<World>, Second)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build()?;
    LocalSet::new().block_on(&runtime, async {
        let world = World::new(history, is_verbose);
        let snapshots = Snapshots::default();
        let mut nodes = JoinSet::new();
        spawn_local(bucket::run(world.clone()));
        spawn_local(announce_faults(world.clone()));
        for id in world.history.node_ids() {
            nodes.spawn_local(Node::new(&world, id, programs, snapshots.clone())?.run());
        }
        for fault in &world.history.faults {
            if let FaultKind::SecondInstallation { kind, blind_s } = fault.kind {
                let stranger = Node::new(&world, NodeId::STRANGER, programs, snapshots.clone())?;
                nodes.spawn_local(stranger.intrude(fault.time.clone(), kind, blind_s));
            } else if fault.kind == FaultKind::StandIn {
                let stranger = Node::new(&world, NodeId::STRANGER, programs, snapshots.clone())?;
                nodes.spawn_local(stranger.stand_in(fault.time.clone()));
            }
        }
        let checked = world.clone();
        tokio::select! {
            biased;
            ended = spawn_local(async move { checks::run(&checked).await }) => ended?,
            Some(ended) = nodes.join_next() => ended??,
        }
        nodes.shutdown().await;
        // They hold the world.
        world.listeners.take();
        let end = world.now();
        Ok((world, end))
    })
}

async fn announce_faults(world: Rc<World>) {
    for fault in &world.history.faults {
        world.sleep_until(fault.time.start).await;
        world.log(format_args!("FAULT until {} s: {:?}", fault.time.end, fault.kind));
    }
}
