//! Compaction, retention and a deletion work on lines of several days. They remove what they must, and nothing else.

use crate::client::{Answer, Client, RECOVERY_END, Request, items};
use crate::configuration::{ARCHIVE_RETENTION_DAYS, ARCHIVE_TENANT};
use crate::history::{END, MINUTE, NodeId, Second, WARM_UP};
use crate::pushes;
use crate::world::{Check, World, seconds};
use serde_json::json;
use std::collections::BTreeSet;
use std::rc::Rc;

const DAY: Second = 24 * 60 * MINUTE;
const PUSH_INTERVAL_S: Second = 25;
/// The lines of the last day expire at this time, unless they are pinned.
const EXPIRY: Second = 6 * MINUTE;
const DELETE_PATH: &str = "/loki/api/v1/delete";

/// The parts of each push, by the numbers of their streams.
const PLAIN: u32 = 0;
const PINNED: u32 = 1;
const SECRET: u32 = 2;

#[derive(Default)]
struct Ledger {
    kept: BTreeSet<String>,
    /// Lines that were acknowledged before the delete request.
    deleted: BTreeSet<String>,
}

pub async fn run(world: &Rc<World>) {
    let mut client = Client::new(world, "maintenance", ARCHIVE_TENANT);
    let may_lose_objects = world.history.may_lose_objects();
    let ledger = write(&mut client).await;
    for time in [END / 2, END] {
        client.wait_for(time).await;
        let node = client.any_node();
        if !may_lose_objects {
            check(&client, node, &ledger).await;
        }
    }
    while !ledger.deleted.is_empty() && !may_lose_objects && !world.history.may_have_lost_data(END) {
        let requests = client.deliver(&Request::get(DELETE_PATH)).await.json();
        if items(&requests).all(|request| request["status"] == "processed") {
            // Only now does no request hide the lines.
            let node = client.any_node();
            return check(&client, node, &ledger).await;
        }
        if world.now() >= RECOVERY_END {
            return world.fail(Check::NoRecovery, format!("a delete request is still open: {requests}"));
        }
        tokio::time::sleep(seconds(MINUTE)).await;
    }
}

async fn write(client: &mut Client) -> Ledger {
    let world = client.world.clone();
    let mut ledger = Ledger::default();
    let mut secrets = BTreeSet::new();
    let time_of = |days_ago: u32| world.unix_time(0) + seconds(EXPIRY) - seconds(days_ago * DAY);
    let start = time_of(ARCHIVE_RETENTION_DAYS + 1);
    let end = time_of(1) + seconds(1);
    client.wait_for(WARM_UP / 2).await;
    let pin = json!({"startMs": start.as_millis(), "endMs": end.as_millis(), "logs": [format!("{{part=\"{PINNED}\"}}")]});
    let answer = client.deliver(&Request::post("/trefoil/api/v1/pins", pin)).await;
    if !answer.is_complete() {
        world.fail(Check::Unavailable, format!("cannot create a pin; {answer}"));
    }
    for time in (WARM_UP..EXPIRY).step_by(PUSH_INTERVAL_S as usize) {
        client.wait_for(time).await;
        let days_ago = client.random.u32(1..=ARCHIVE_RETENTION_DAYS);
        let node = client.any_node();
        let line = |part: u32| format!("part {part} of {days_ago} days ago, sent at {time} s");
        let streams =
            [PLAIN, PINNED, SECRET].map(|part| pushes::stream(part, time_of(days_ago), &line(part)));
        // A push that timed out could still arrive after the delete request, so none is repeated.
        if client.send(node, &pushes::lines(streams.into_iter())).await.is_complete() {
            let may_expire =
                (ARCHIVE_RETENTION_DAYS - days_ago) * DAY <= world.history.slept_s(END) + RECOVERY_END;
            ledger.kept.extend((!may_expire).then(|| line(PLAIN)).into_iter().chain([line(PINNED)]));
            secrets.insert(line(SECRET));
        }
    }
    client.wait_for(world.now() + 15).await;
    let request = Request { needs_store: true, ..Request::post(DELETE_PATH, "") }
        .with("query", format!("{{part=\"{SECRET}\"}}"));
    if client.deliver(&request.with("start", start.as_secs()).with("end", end.as_secs())).await.is_complete()
    {
        ledger.deleted = secrets;
    }
    ledger
}

async fn check(client: &Client, node: NodeId, ledger: &Ledger) {
    let world = &client.world;
    let answer = read(client, node).await;
    let lines = answer.values().concat();
    let found: BTreeSet<String> = lines.iter().cloned().collect();
    let fail = |problem: String| world.fail(Check::WrongRows, format!("old lines from {node} {problem}"));
    if found.len() < lines.len() {
        fail("have a line twice".to_owned());
    }
    // The disk of a stand-in has none of these lines, so a warning about it excuses nothing.
    let follows_stand_in = answer.status.is_success() && world.history.has_had_stand_in(world.now());
    let must_be_whole = answer.is_complete() || follows_stand_in;
    if let Some(line) = ledger.kept.difference(&found).next().filter(|_| must_be_whole) {
        fail(format!("lack `{line}` without a reason"));
    }
    // A node that is cut off learns of the request later.
    if let Some(line) = ledger.deleted.intersection(&found).next().filter(|_| world.now() >= END) {
        fail(format!("have the deleted line `{line}`"));
    }
}

async fn read(client: &Client, node: NodeId) -> Answer {
    let end = client.world.unix_time(0);
    let start = end - seconds((ARCHIVE_RETENTION_DAYS + 1) * DAY);
    let request = Request::get("/loki/api/v1/query_range").with("query", r#"{app="rows"}"#);
    client.send(node, &request.with("start", start.as_secs()).with("end", end.as_secs())).await
}
