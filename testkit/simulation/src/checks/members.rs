//! A cluster misses a node for as long as it is dead, and names a node that keeps less than the others.

use crate::client::{Client, Request, items, text};
use crate::configuration::DEFAULT_TENANT;
use crate::history::{Fault, FaultKind, History, MINUTE, NodeFault, NodeId, Second, Stop};
use crate::world::{Check, World};
use std::rc::Rc;

/// Time after the start of a fault by which every node knows of it.
const NOTICE_S: Second = 45;

pub async fn run(world: &Rc<World>) {
    let history = &world.history;
    let mut client = Client::new(world, "members", DEFAULT_TENANT);
    let known_times =
        |fault: &Fault| (fault.time.start + NOTICE_S..fault.time.end - 1).step_by(MINUTE as usize);
    let watched = history.faults.iter().filter(|fault| history.is_cluster() && is_watched(history, fault));
    let mut checks: Vec<_> =
        watched.flat_map(|fault| known_times(fault).map(move |time| (time, fault))).collect();
    checks.sort_by_key(|(time, _)| *time);
    for (time, fault) in checks {
        // A node with another retention answers like any other.
        let is_well = |node: &NodeId| {
            let mut faults = history.faults_of(*node);
            faults.all(|(during, kind)| kind == NodeFault::ShortRetention || time + NOTICE_S < during.start)
        };
        let (Some(asked), FaultKind::Node(node, kind)) = (history.node_ids().find(is_well), &fault.kind)
        else {
            continue;
        };
        client.wait_for(time).await;
        let status = client.send(asked, &Request::get("/cluster/status")).await.json();
        let (key, words) = if *kind == NodeFault::ShortRetention {
            ("notes", "retention")
        } else {
            ("problems", "is missing")
        };
        let is_named = items(&status[key])
            .map(text)
            .any(|line| line.contains(words) && line.contains(&format!("{node}-")));
        if status.is_object() && world.now() < fault.time.end && !is_named {
            world.fail(Check::WrongStatus, format!("{asked} does not name {node} during {kind:?}: {status}"));
        }
    }
}

/// Whether the status must name the node of `fault`. Other kinds of faults may keep the record from knowing it, or may replace it.
fn is_watched(history: &History, fault: &Fault) -> bool {
    let is_named = |fault: &Fault| fault.is_death() || fault.shortens_retention();
    let is_harmless = |other: &Fault| {
        is_named(other)
            || matches!(other.kind, FaultKind::SecondInstallation { .. })
            || matches!(
                other.kind,
                FaultKind::Node(_, NodeFault::Down(Stop::Replace { has_new_name: false }))
            )
    };
    let is_alone = history.faults.iter().filter(|other| other.node() == fault.node()).count() == 1;
    is_named(fault) && is_alone && history.faults.iter().all(is_harmless)
}

/// Forgets the nodes that have come back under a new name during other faults, because the new name may have replaced a node that was
/// only cut off. Without other faults, a replacement needs no command.
pub async fn forget_former_names(client: &mut Client) {
    let world = client.world.clone();
    let history = &world.history;
    let is_disturbed = |fault: &&Fault| {
        history.faults_during(fault.time.start.saturating_sub(MINUTE)..fault.time.end + MINUTE).count() > 1
    };
    if !history.faults.iter().filter(is_disturbed).any(Fault::renames_node) {
        return;
    }
    let status = client.deliver(&Request::get("/cluster/status")).await.json();
    for problem in items(&status["problems"]).map(text) {
        if let Some((name, _)) = problem.split_once(" is missing, ") {
            client.deliver(&Request::post("/cluster/forget", "").with("node", name)).await;
        }
    }
}
