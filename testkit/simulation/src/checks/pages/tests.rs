//! Messages that are written by hand, and the verdicts on them.

use super::*;
use crate::history::{Fault, History, Incident, Link, LinkFault, NodeFault, NodeId, Stop};
use crate::known_issues;
use serde_json::json;

const REPLICA: Replica = Replica { service: Service::Web, number: 0 };
const BROKEN: &str = "WebBroken";
const MISSING: &str = "TrefoilNodeMissing";
const KILL: NodeFault = NodeFault::Down(Stop::Kill { after_syncs: 0 });
const FULL_DISK: NodeFault = NodeFault::FullDisk { free_bytes: 0 };
const CUT_OFF: NodeFault = NodeFault::Link(Link::Peers, LinkFault::Drop);
const NONE: [&str; 0] = [];

/// The time of its arrival from the first node, the name of its alert, and the alert's status.
type Message = (Second, &'static str, &'static str);

fn fault(time: Range<Second>, fault: NodeFault) -> Fault {
    Fault { time, kind: FaultKind::Node(NodeId(0), fault) }
}

/// Its groups have an interval of one minute, so a fault is near for four minutes.
fn history(node_count: usize, incident: Range<Second>, faults: &[Fault]) -> History {
    let server = History::of_idle_server();
    let incidents = vec![Incident { replica: REPLICA, time: incident }];
    History { nodes: vec![server.nodes[0].clone(); node_count], incidents, faults: faults.to_vec(), ..server }
}

/// The violations as `CHECK at TIME`. Those that `--strict` alone counts end with `, known`.
fn verdicts(history: History, messages: &[Message]) -> Vec<String> {
    verdicts_of(|receivers| receivers.check_delays(0, REPLICA), history, messages)
}

fn verdicts_of(final_check: fn(&Receivers), history: History, messages: &[Message]) -> Vec<String> {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::new(history, false);
        let receivers = Receivers::new(&world);
        for (time, name, status) in messages {
            let mut labels = json!({"alertname": name});
            if *name == BROKEN {
                (labels["service"], labels["replica"]) = ("Web".into(), REPLICA.to_string().into());
            }
            if *name == MISSING {
                labels["instance"] = "node-0-1".into();
            }
            let alert = json!({"labels": labels, "fingerprint": name, "status": status});
            let body = json!({"receiver": "0", "groupKey": name, "alerts": [alert]}).to_string();
            world.sleep_until(*time).await;
            assert_eq!(receivers.receive(Host::Node(NodeId(0)), body.as_bytes()), StatusCode::OK);
        }
        final_check(&receivers);
        let verdict = |violation: Violation| {
            let known = known_issues::explain(&world.history, &violation).map_or("", |_| ", known");
            format!("{:?} at {}{known}", violation.check, violation.time)
        };
        world.violations.take().into_iter().map(verdict).collect()
    })
}

/// The verdicts on copies of the page for a lasting incident.
fn copies(node_count: usize, faults: &[Fault], times: &[Second]) -> Vec<String> {
    let messages = Vec::from_iter(times.iter().map(|time| (*time, BROKEN, "firing")));
    verdicts(history(node_count, 100..2 * END, faults), &messages)
}

/// The verdicts on an alert that has no incident.
fn alert(name: &'static str, time: Second, faults: &[Fault]) -> Vec<String> {
    verdicts(history(1, 2 * END..3 * END, faults), &[(time, name, "firing")])
}

#[test]
fn a_fault_repeats_a_page_only_while_it_is_near() {
    let faults = [fault(120..200, CUT_OFF)];
    assert_eq!(copies(3, &faults, &[150, 430]), NONE);
    assert_eq!(copies(3, &faults, &[150, 450]), ["RepeatedPage at 450"]);
    assert_eq!(copies(3, &[fault(300..400, CUT_OFF)], &[150, 290]), ["RepeatedPage at 290"]);
    assert_eq!(copies(3, &[fault(160..161, NodeFault::Reload)], &[150, 170]), ["RepeatedPage at 170"]);
}

#[test]
fn each_fault_repeats_a_page_a_bounded_number_of_times() {
    let times = [150, 165, 180, 240];
    assert_eq!(copies(3, &[fault(120..800, CUT_OFF)], &times), ["RepeatedPage at 240"]);
    assert_eq!(copies(3, &[fault(120..800, CUT_OFF), fault(200..210, KILL)], &times), NONE);
    let resets = NodeFault::Link(Link::To(Host::Receivers), LinkFault::Reset { percent: 30 });
    assert_eq!(copies(1, &[fault(120..800, resets)], &Vec::from_iter(150..=161)), ["RepeatedPage at 161"]);
}

#[test]
fn a_restart_of_a_single_server_repeats_only_a_page_that_it_could_not_log() {
    assert_eq!(copies(1, &[fault(151..160, KILL)], &[150, 200, 260]), ["RepeatedPage at 260"]);
    assert_eq!(copies(1, &[fault(300..310, KILL)], &[150, 350]), ["RepeatedPage at 350"]);
    assert_eq!(copies(1, &[fault(140..305, FULL_DISK), fault(300..310, KILL)], &[150, 350]), NONE);
}

#[test]
fn a_sleep_repeats_a_page_only_after_the_repeat_interval() {
    let sleep = |minutes| [Fault { time: 300..301, kind: FaultKind::Sleep { minutes } }];
    assert_eq!(copies(1, &sleep(30), &[150, 310]), ["RepeatedPage at 310"]);
    assert_eq!(copies(1, &sleep(480), &[150, 310, 370]), ["RepeatedPage at 370"]);
}

#[test]
fn a_built_in_alert_needs_a_fault_that_can_cause_it() {
    let receivers_down = Fault { time: 100..500, kind: FaultKind::ReceiversDown };
    let cases: [(Fault, &[&str]); 5] = [
        (fault(100..500, FULL_DISK), &["TrefoilDiskFull", "RuleGroupFrozen"]),
        (fault(100..500, KILL), &["RuleGroupFrozen"]),
        (receivers_down, &["TrefoilAlertsUndelivered"]),
        (fault(490..500, KILL), &[]),
        (fault(499..500, NodeFault::Reload), &[]),
    ];
    for (fault, expected) in cases {
        let names =
            ["TrefoilDiskFull", "RuleGroupFrozen", "TrefoilAlertsUndelivered", "RuleBlind", "WebAbsent"];
        let accepted =
            names.into_iter().filter(|name| alert(name, 510, std::slice::from_ref(&fault)).is_empty());
        assert_eq!(Vec::from_iter(accepted), expected, "{fault:?}");
    }
}

#[test]
fn a_built_in_alert_begins_near_its_cause_and_may_end_later() {
    let full = [fault(100..200, FULL_DISK)];
    assert_eq!(alert("TrefoilDiskFull", 450, &full), ["FalsePage at 450"]);
    let held_up = [full[0].clone(), Fault { time: 150..700, kind: FaultKind::ReceiversDown }];
    assert_eq!(alert("TrefoilDiskFull", 710, &held_up), NONE);
    let messages = [(150, "firing"), (600, "resolved"), (700, "firing")]
        .map(|(time, status)| (time, "TrefoilDiskFull", status));
    assert_eq!(verdicts(history(1, 2 * END..3 * END, &full), &messages), ["FalsePage at 700"]);
}

#[test]
fn a_fault_of_ten_minutes_is_paged_by_name_until_it_ends() {
    let dead = |node, end, messages: &[Message]| {
        let fault = Fault { time: 100..end, kind: FaultKind::Node(NodeId(node), KILL) };
        verdicts_of(Receivers::check_lasting_faults, history(3, 2 * END..3 * END, &[fault]), messages)
    };
    let page = |time| (time, MISSING, "firing");
    let end = |time| (time, MISSING, "resolved");
    assert_eq!(dead(0, 800, &[page(350), end(1100)]), NONE);
    assert_eq!(dead(0, 600, &[]), NONE);
    assert_eq!(dead(0, 800, &[page(710)]), ["MissedPage at 700"]);
    assert_eq!(dead(1, 800, &[page(350)]), ["MissedPage at 700"], "it names another node");
    assert_eq!(dead(0, 800, &[page(350), end(720), page(750)]), ["FalseResolution at 720"]);
}

#[test]
fn a_death_must_be_paged_beside_other_deaths_while_a_ruler_lives() {
    let deaths = |count: u8| {
        let death =
            |node| Fault { time: 100 + 10 * u32::from(node)..800, kind: FaultKind::Node(NodeId(node), KILL) };
        let history = history(3, 2 * END..3 * END, &Vec::from_iter((0..count).map(death)));
        verdicts_of(Receivers::check_lasting_faults, history, &[(350, MISSING, "firing")])
    };
    assert_eq!(deaths(2), ["MissedPage at 710"]);
    assert_eq!(deaths(3), NONE);
}

#[test]
fn a_store_that_is_ten_minutes_late_is_paged() {
    let late = |messages: &[Message]| {
        let fault = Fault { time: 0..700, kind: FaultKind::LateStore(LinkFault::Drop) };
        verdicts_of(Receivers::check_lasting_faults, history(1, 2 * END..3 * END, &[fault]), messages)
    };
    assert_eq!(late(&[(300, "TrefoilBucketUnavailable", "firing")]), NONE);
    assert_eq!(late(&[(300, "TrefoilNeedsAttention", "firing")]), ["MissedPage at 600"]);
}

#[test]
fn only_a_step_of_the_clock_shortens_the_wait_of_a_rule() {
    let early = |fault| {
        let mut history = history(1, 100..2 * END, &[fault]);
        history.settings.for_s = MINUTE;
        verdicts(history, &[(140, BROKEN, "firing")])
    };
    assert_eq!(early(Fault { time: 120..121, kind: FaultKind::Sleep { minutes: 2 } }), NONE);
    assert_eq!(early(fault(120..121, KILL)), ["FalsePage at 140"]);
}

#[test]
fn a_node_that_is_cut_off_reopens_an_incident_once_as_a_known_issue() {
    let messages = [150, 250, 300, 360, 420, 480].into_iter().zip(["firing", "resolved"].into_iter().cycle());
    let messages = Vec::from_iter(messages.map(|(time, status)| (time, BROKEN, status)));
    let verdicts = |node, count: usize| {
        let cut = Fault { time: 120..800, kind: FaultKind::Node(NodeId(node), CUT_OFF) };
        verdicts(history(3, 100..200, &[cut]), &messages[..count])
    };
    assert_eq!(verdicts(0, 6), ["ReopenedIncident at 300, known", "FalsePage at 420"]);
    assert_eq!(verdicts(1, 4), ["ReopenedIncident at 300"]);
}

#[test]
fn a_full_disk_excuses_only_the_missing_end_of_an_alert_that_ended_during_the_restart() {
    let is_known = |end, faults: &[Fault]| {
        let verdicts = verdicts(history(1, 100..end, faults), &[(150, BROKEN, "firing")]);
        assert!(verdicts.len() == 1 && verdicts[0].starts_with("MissedResolution"), "{verdicts:?}");
        verdicts[0].ends_with("known")
    };
    let faults = [fault(140..310, FULL_DISK), fault(300..400, KILL)];
    assert_eq!([200, 350, 600].map(|end| is_known(end, &faults)), [false, true, false]);
    assert!(!is_known(350, &faults[1..]));
    assert!(!is_known(350, &[faults[0].clone(), fault(300..400, NodeFault::Down(Stop::Pause))]));
}
