//! A node that restarts during an outage of the bucket serves and evaluates rules again, however much its WAL holds.

use crate::client::{Client, Request};
use crate::configuration::{TEAM_TENANT, tenant_of};
use crate::history::{FaultKind, MINUTE, Second, Service};
use crate::node::TERMINATION_GRACE_S;
use crate::pushes;
use crate::world::{Check, World};
use serde_json::json;
use std::rc::Rc;

/// Many streams reach several ingesters. Together they have several times the smallest `flush_bytes`.
const STREAM_COUNT: u32 = 16;
const LINE_BYTES: usize = 6000;
/// Longest time from the start of a process until it serves and has its rules.
const START_S: Second = 2 * MINUTE;

pub async fn run(world: &Rc<World>) {
    let faults = &world.history.faults;
    // A reduced history may lack either fault.
    let Some(outage) = faults.iter().find(|fault| matches!(fault.kind, FaultKind::Throttle { .. })) else {
        return;
    };
    let Some(restart) = faults.iter().find(|fault| fault.is_restart()) else { return };
    let Some(node) = restart.node() else { return };
    let mut client = Client::new(world, "backlog", TEAM_TENANT);
    client.wait_for(outage.time.start).await;
    let time = pushes::nanoseconds(world.unix_time(world.now()));
    let line = "x".repeat(LINE_BYTES);
    let stream =
        |part: u32| json!({"stream": {"app": "backlog", "part": part.to_string()}, "values": [[time, line]]});
    client.deliver(&pushes::lines((0..STREAM_COUNT).map(stream))).await;

    client.wait_for(restart.time.start + TERMINATION_GRACE_S + START_S).await;
    let ready = client.send(node, &Request::get("/ready")).await;
    if !ready.is_complete() {
        world.fail(Check::Unavailable, format!("a node with a backlog is not ready; {ready}"));
    }
    client.tenant = tenant_of(Service::Web);
    let request = Request::get("/prometheus/api/v1/rules").with("rule_group%5B%5D", "Web");
    if client.deliver(&request).await.json()["data"]["groups"][0].is_null() {
        world.fail(Check::MissedPage, "nobody has the rules after a restart with a backlog".to_owned());
    }
}
