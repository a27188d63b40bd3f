use super::PeerState::{Active, Down, Starting};
use super::*;
use crate::{Feed, LabelValues};
use base::unit::SECOND_NS;
use model::{Labels, Signal, Tenant};

fn distributor() -> Source {
    Source::new(SourceKind::Distributor, Feed::everything())
}

fn job(name: &str, instances: &[&str]) -> Source {
    let mut labels = LabelValues::of_names(["instance"]);
    instances.iter().for_each(|instance| labels.add(&Labels::from_pairs([("instance", *instance)])));
    Source { kind: SourceKind::Scraper, name: name.to_owned(), feed: Feed::series(None, labels) }
}

fn pushgateway(tenants: &[&str]) -> Source {
    let tenants = tenants.iter().map(|name| Tenant::new(name).unwrap()).collect();
    Source::new(SourceKind::Pushgateway, Feed::series(Some(tenants), LabelValues::default()))
}

fn peer(name: &str, state: PeerState, sources: &[Source]) -> Peer {
    let announcement = Announcement { sources: sources.to_vec(), stops: Vec::new() };
    Peer { name: name.into(), state, announcement, has_unknown_sources: false }
}

/// The node of `tracker` as the others see it.
fn as_peer(tracker: &Tracker) -> Peer {
    let announcement = Announcement::decode(&tracker.announcement().encode()).unwrap();
    Peer { announcement, ..peer(&tracker.own_name, Active, &[]) }
}

/// Updates a node without sources, and returns the node, the start and the end of each stop.
fn step(tracker: &mut Tracker, second: i64, peers: &[Peer]) -> String {
    tracker.update(Some(Vec::new()), Vec::new(), peers, second * SECOND_NS);
    let text = |stop: &Stop| {
        let end = stop.ended_ns.map(|ended_ns| (ended_ns / SECOND_NS).to_string()).unwrap_or_default();
        format!("{} {}..{end}", stop.node, stop.since_ns / SECOND_NS)
    };
    tracker.stops().iter().map(text).collect::<Vec<_>>().join(", ")
}

#[test]
fn the_source_of_a_dead_node_is_stopped_unless_others_do_its_work() {
    for (dead, others, is_stopped) in [
        (distributor(), vec![], true),
        (distributor(), vec![job("a", &["1"])], true),
        (distributor(), vec![distributor()], false),
        (job("a", &["1", "2"]), vec![job("a", &["2", "3"])], false),
        (job("a", &["1"]), vec![Source::any_scraper()], false),
        (Source::any_scraper(), vec![], false),
        (job("a", &["1"]), vec![job("b", &["1"])], true),
        (pushgateway(&["x", "y"]), vec![pushgateway(&["x", "z"])], true),
        (pushgateway(&["x", "y"]), vec![pushgateway(&["x", "z"]), pushgateway(&["y"])], false),
        (pushgateway(&[]), vec![], false),
    ] {
        let peers = [peer("dead", Down, std::slice::from_ref(&dead)), peer("other", Active, &others)];
        let stops = step(&mut Tracker::new("own".into()), 5, &peers);
        assert_eq!(!stops.is_empty(), is_stopped, "{dead:?} {others:?}");
    }
}

#[test]
fn a_node_with_unknown_sources_may_have_taken_over_anything_but_a_role() {
    let old = Peer { has_unknown_sources: true, ..peer("old", Active, &[]) };
    let peers = [peer("a", Down, &[distributor()]), peer("b", Down, &[job("j", &["1"])]), old];
    assert_eq!(step(&mut Tracker::new("own".into()), 5, &peers), "a 5..");
}

#[test]
fn a_stop_lasts_until_its_node_is_active_again_even_without_the_source() {
    let tracker = &mut Tracker::new("own".into());
    assert_eq!(step(tracker, 0, &[peer("a", Starting, &[])]), "");
    assert_eq!(step(tracker, 1, &[peer("a", Active, &[distributor()])]), "");
    assert_eq!(step(tracker, 2, &[peer("a", Starting, &[])]), "a 2..");
    assert_eq!(step(tracker, 700, &[]), "a 2..");
    assert_eq!(step(tracker, 800, &[peer("a", Active, &[])]), "a 2..800");
    assert_eq!(step(tracker, 1401, &[peer("a", Down, &[])]), "");
}

#[test]
fn a_new_node_learns_of_an_orphan_until_it_is_dismissed_or_expires() {
    for is_dismissed in [false, true] {
        let old = &mut Tracker::new("old".into());
        let new = &mut Tracker::new("new".into());
        step(old, 5, &[peer("a", Down, &[distributor()])]);
        assert_eq!(step(new, 900, &[as_peer(old)]), "a 5..");
        if is_dismissed {
            new.dismiss("a");
        }
        let expected = if is_dismissed { "" } else { "a 5.." };
        assert_eq!(step(new, 901, &[as_peer(old)]), expected);
        assert_eq!(step(old, 902, &[as_peer(new)]), expected);
        step(old, 86_406, &[as_peer(new)]);
        assert_eq!(old.announcement(), Announcement::default());
    }
}

#[test]
fn a_failure_reaches_the_peers_and_keeps_its_start_through_a_relapse_and_a_crash() {
    let own = &mut Tracker::new("own".into());
    let other = &mut Tracker::new("other".into());
    let mut report = |second: i64, failure| {
        own.update(
            Some(vec![Report { source: job("j", &["1"]), failure }]),
            Vec::new(),
            &[],
            second * SECOND_NS,
        );
        as_peer(own)
    };
    assert_eq!(step(other, 0, &[report(0, None)]), "");
    assert_eq!(step(other, 101, &[report(100, Some("it fails"))]), "own 100..");
    assert_eq!(step(other, 111, &[report(110, None)]), "own 100..111");
    let failing = report(120, Some("it fails"));
    assert_eq!(step(other, 121, std::slice::from_ref(&failing)), "own 100..");
    assert_eq!(step(other, 130, &[Peer { state: Down, ..failing }]), "own 100.., own 100..130");
}

#[test]
fn a_large_announcement_is_bounded_and_still_includes_all_data() {
    for job_count in [1, 30, 1000] {
        let instances: Vec<String> = (0..200).map(|number| format!("host-{number}.example.com")).collect();
        let instances: Vec<&str> = instances.iter().map(String::as_str).collect();
        let report =
            |number| Report { source: job(&format!("job-{number}"), &instances), failure: Some("it fails") };
        let mut tracker = Tracker::new("own".into());
        tracker.update(Some((0..job_count).map(report).collect()), Vec::new(), &[], 0);
        let encoded = tracker.announcement().encode();
        assert!(encoded.to_string().len() <= 8 << 10);
        let Announcement { sources, stops } = Announcement::decode(&encoded).unwrap();
        let running: Vec<_> = sources.iter().collect();
        assert!((0..job_count).all(|number| report(number).source.is_taken_over(&running)));
        assert!(stops[0].source.feed.may_match(&Tenant::single(), Signal::Sample, &[]));
    }
}

#[test]
fn announcements_of_other_releases_are_read_as_far_as_possible() {
    assert_eq!(Announcement::decode(&serde_json::Value::Null), None);
    let newer = serde_json::json!({"sources": [{"kind": "new", "feed": {"signals": []}}], "more": 1});
    assert_eq!(Announcement::decode(&newer).unwrap().sources[0].kind, SourceKind::Other);
}

#[test]
fn a_source_that_other_nodes_have_ends_with_its_member() {
    for (member_count, other, expected) in [
        (1, pushgateway(&["y"]), "old 5..200"),
        (1, distributor(), "old 5.."),
        (2, pushgateway(&["y"]), "old 5.."),
    ] {
        let peers = [peer("new", Active, &[other]), peer("old", Down, &[pushgateway(&["x"])])];
        let mut tracker = Tracker::new("own".into());
        assert_eq!(step(&mut tracker, 5, &peers), "old 5..");
        assert_eq!(step(&mut tracker, 200, &peers[..member_count]), expected, "{peers:?}");
    }
}
