//! Servers whose answers are made up, and the verdicts on them.

use super::*;
use crate::client::{items, text};
use crate::history::{END, FAULTS_END, Fault, FaultKind, History, Host, NodeFault, NodeId, Second, Stop};
use crate::http;
use crate::world::Check;
use bytes::Bytes;
use hyper::{Method, Request, StatusCode};
use serde_json::{Value, json};
use std::cell::RefCell;
use tokio::task::LocalSet;

const KILL: NodeFault = NodeFault::Down(Stop::Kill { after_syncs: 0 });

fn fault(node: u8, start: Second, fault: NodeFault) -> Fault {
    Fault { time: start..FAULTS_END, kind: FaultKind::Node(NodeId(node), fault) }
}

/// The checks that `run` fails if each of three nodes gives the answers of `server`.
fn verdicts(
    faults: &[Fault],
    server: impl Fn(&World, &Request<Bytes>) -> Value + 'static,
    run: impl AsyncFnOnce(&Rc<World>),
) -> Vec<Check> {
    let idle = History::of_idle_server();
    let history = History { nodes: vec![idle.nodes[0].clone(); 3], faults: faults.to_vec(), ..idle };
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    LocalSet::new().block_on(&runtime, async {
        let world = World::new(history, false);
        let served = world.clone();
        let handler: http::Handler = Rc::new(move |_, request| {
            http::response(StatusCode::OK, &[], server(&served, &request).to_string())
        });
        world.history.node_ids().for_each(|node| http::serve(&world, Host::Node(node), handler.clone()));
        run(&world).await;
        let mut checks = Vec::from_iter(world.violations.take().iter().map(|violation| violation.check));
        checks.dedup();
        checks
    })
}

#[test]
fn the_status_names_a_dead_node_and_a_shorter_retention_for_as_long_as_they_last() {
    let cases =
        [(KILL, "problems", "is missing"), (NodeFault::ShortRetention, "notes", "has another retention")];
    for (kind, key, words) in cases {
        let named = |node: u8, until: Second| {
            let status = move |world: &World, _: &Request<Bytes>| json!({key: Vec::from_iter((world.now() < until).then(|| format!("node-{node}-0 {words}")))});
            verdicts(&[fault(1, 100, kind)], status, members::run)
        };
        assert_eq!(named(1, FAULTS_END), []);
        assert_eq!(named(1, 700), [Check::WrongStatus]);
        assert_eq!(named(2, FAULTS_END), [Check::WrongStatus]);
    }
}

#[test]
fn each_scheduled_scrape_has_one_sample_unless_a_fault_is_near() {
    let verdicts = |faults: &[Fault], step_s: usize, lost: std::ops::Range<Second>| {
        let up = move |world: &World, _: &Request<Bytes>| {
            let times = (0..END).step_by(step_s).filter(|time| !lost.contains(time));
            let series = json!({"values": Value::from_iter(times.map(|time| json!([world.unix_time(time).as_secs(), "1"])))});
            json!({"data": {"result": vec![series; 5]}})
        };
        verdicts(faults, up, scrapes::check)
    };
    let death = [fault(1, 100, KILL)];
    assert_eq!(verdicts(&[], 15, 0..0), []);
    assert_eq!(verdicts(&[], 10, 0..0), [Check::ExtraScrapes]);
    assert_eq!(verdicts(&[], 15, 600..601), [Check::MissingScrapes]);
    assert_eq!(verdicts(&death, 15, 100..200), []);
    assert_eq!(verdicts(&death, 15, 600..601), []);
    assert_eq!(verdicts(&death, 15, 600..700), [Check::MissingScrapes]);
}

#[test]
fn a_node_that_calls_the_cluster_healthy_must_be_able_to_lose_its_disk() {
    const LOSS: Second = 300;
    let faults = [
        fault(0, 100, KILL),
        fault(1, 200, KILL),
        fault(2, LOSS, NodeFault::Down(Stop::Replace { has_new_name: false })),
    ];
    let run = |is_healthy_before: bool, is_healthy_after: bool| {
        let server = move |world: &World, request: &Request<Bytes>| match request.uri().path() {
            "/cluster/status" => {
                json!({"healthy": if world.now() < LOSS { is_healthy_before } else { is_healthy_after }})
            }
            _ => json!({"data": {"groups": [{"rules": []}]}}),
        };
        verdicts(&faults, server, recovery::run)
    };
    assert_eq!(run(true, false), [Check::NoRecovery]);
    assert_eq!(run(true, true), []);
    assert_eq!(run(false, false), []);
}

#[test]
fn old_lines_stay_unless_they_expire_or_are_deleted() {
    let without = |removed: &'static [&'static str]| {
        let stored = RefCell::new(Vec::new());
        let server = move |_: &World, request: &Request<Bytes>| {
            if request.method() == Method::POST {
                let push: Value = serde_json::from_slice(request.body()).unwrap_or_default();
                let is_kept = |stream: &&Value| {
                    !removed.iter().any(|words| text(&stream["values"][0][1]).contains(words))
                };
                stored.borrow_mut().extend(items(&push["streams"]).filter(is_kept).cloned());
            }
            json!({"data": {"result": *stored.borrow()}})
        };
        verdicts(&[], server, maintenance::run)
    };
    assert_eq!(without(&["part 2", "part 0 of 3 days"]), []);
    assert_eq!(without(&["part 2", "part 0"]), [Check::WrongRows], "the retention is too short");
    assert_eq!(without(&["part 2", "of 3 days"]), [Check::WrongRows], "the pin is ignored");
    assert_eq!(without(&[]), [Check::WrongRows], "the delete request is ignored");
}

#[test]
fn the_old_bucket_is_destroyed_when_the_move_has_ended_which_it_must() {
    let ending_at = |end: Second| {
        let status = move |world: &World, _: &Request<Bytes>| json!({"notes": Vec::from_iter((world.now() < end).then_some("moving to s3://moved"))});
        let faults = [Fault { time: 100..101, kind: FaultKind::Move { keeps_previous: false } }];
        verdicts(&faults, status, async |world| {
            world.moving_nodes.borrow_mut().extend(world.history.node_ids());
            moves::run(world).await;
            assert_eq!(world.has_moved.get(), world.now() >= end);
        })
    };
    assert_eq!(ending_at(900), []);
    assert_eq!(ending_at(END), [Check::UnfinishedMove]);
}

#[test]
fn a_node_that_restarts_with_a_backlog_must_load_its_rules() {
    let outage =
        Fault { time: 100..FAULTS_END, kind: FaultKind::Throttle { prefix: String::new(), percent: 100 } };
    let faults = [outage, Fault { time: 200..205, ..fault(1, 200, KILL) }];
    let with_groups = |groups: Value| {
        let server = move |_: &World, _: &Request<Bytes>| json!({"data": {"groups": groups}});
        verdicts(&faults, server, backlog::run)
    };
    assert_eq!(with_groups(json!([{"name": "Web"}])), []);
    assert_eq!(with_groups(json!([])), [Check::MissedPage]);
}
