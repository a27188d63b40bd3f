//! The senders, readers and receivers around the servers. Each module plays some of them, and judges by what they see.

mod backlog;
mod comparison;
mod events;
mod maintenance;
mod members;
mod moves;
mod objects;
mod pages;
mod recovery;
mod rows;
mod scrapes;
mod services;

use crate::history::Workload;
use crate::world::World;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use rows::Signal;
use std::rc::Rc;
use tokio::task::spawn_local;

/// Returns when all checks have ended.
pub async fn run(world: &Rc<World>) {
    scrapes::serve(world);
    spawn_local(services::run(world.clone()));
    let workloads = world.history.workloads.iter().map(|workload| match workload {
        Workload::Lines => rows::run(world, Signal::Lines).boxed_local(),
        Workload::Samples => rows::run(world, Signal::Samples).boxed_local(),
        Workload::Spans => rows::run(world, Signal::Spans).boxed_local(),
        Workload::Events => events::run(world).boxed_local(),
        Workload::Objects => objects::run(world).boxed_local(),
        Workload::Maintenance => maintenance::run(world).boxed_local(),
        Workload::Comparison => comparison::run(world).boxed_local(),
        Workload::Backlog => backlog::run(world).boxed_local(),
    });
    tokio::join!(
        join_all(workloads),
        members::run(world),
        moves::run(world),
        pages::run(world),
        scrapes::check(world),
        recovery::run(world)
    );
}

#[cfg(test)]
mod tests;
