//! The operator of a move between buckets, who destroys the old one as soon as no node says that it is still needed.
//! The other checks then show that the new one has everything.

use crate::client::{Client, Request};
use crate::configuration::DEFAULT_TENANT;
use crate::history::{END, FAULTS_END, FaultKind, MINUTE, Second};
use crate::world::{Check, World};
use std::rc::Rc;

const POLL_INTERVAL_S: Second = 10;
/// The final checks of rows and objects come after this.
const DEADLINE: Second = END - MINUTE - POLL_INTERVAL_S;

pub async fn run(world: &Rc<World>) {
    let history = &world.history;
    let Some(fault) = history.faults.iter().find(|fault| matches!(fault.kind, FaultKind::Move { .. })) else {
        return;
    };
    let mut client = Client::new(world, "move", DEFAULT_TENANT);
    let mut problem = None;
    client.wait_for(fault.time.start).await;
    while world.now() < DEADLINE {
        // A reduced history may lack a restart of the rollout.
        if world.moving_nodes.borrow().len() == history.nodes.len() {
            problem = reason_to_wait(&client).await;
            if problem.is_none() {
                world.log("the old bucket is destroyed");
                return world.has_moved.set(true);
            }
        }
        // A missing member holds the move up.
        if world.now() >= FAULTS_END + 2 * MINUTE {
            super::members::forget_former_names(&mut client).await;
        }
        client.wait_for(world.now() + POLL_INTERVAL_S).await;
    }
    if let Some(problem) = problem {
        world.fail(Check::UnfinishedMove, problem);
    }
}

async fn reason_to_wait(client: &Client) -> Option<String> {
    for node in client.world.history.node_ids() {
        let answer = client.send(node, &Request::get("/cluster/status")).await;
        if !answer.is_complete() || answer.text.contains("moving to") {
            return Some(format!("{node} has the status {}", answer.text));
        }
    }
    None
}
