use super::*;
use model::{BatchBuilder, Signal};

const S: i64 = SECOND_NS;

fn series(job: &str, instance: &str) -> Labels {
    Labels::from_pairs([(METRIC_NAME, "up"), ("job", job), ("instance", instance)])
}

fn targets(job: &str, instances: &[&str]) -> Arc<Targets> {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for labels in instances.iter().map(|instance| series(job, instance)) {
        batch.add_float(labels.as_ref(), model::stream::fingerprint(labels.bytes()), 0, 1.0);
    }
    Arc::new(Targets::of(&batch.build()))
}

fn node() -> Scrapes {
    Scrapes { unsaved: Some(BTreeMap::new()), ..Scrapes::default() }
}

/// Lets `reader` read what `writer` stores at `second`.
fn pass(writer: &mut Scrapes, second: i64, reader: &mut Scrapes) {
    for (labels, value) in writer.unsaved.replace(BTreeMap::new()).unwrap() {
        reader.merge(&labels, (second * S, value), (second + 30) * S);
    }
}

/// Lets `reader` read a scrape that the node `name` has stored at `second`. The next one is due after 35 seconds.
fn scrape(name: &str, targets: &Arc<Targets>, second: i64, reader: &mut Scrapes) {
    let writer = &mut node();
    writer.note(&name.into(), targets, second * S..(second + 35) * S, true);
    pass(writer, second, reader);
}

/// The node of each stop at `second`, with those of the instances 1 to 3 of the job `a` that it includes.
fn stopped(reader: &Scrapes, second: i64, members: &[&str]) -> String {
    let text = |stop: &Stop| {
        let lost = ["1", "2", "3"].into_iter().filter(|it| stop.source.feed.includes(&series("a", it)));
        format!("{}:{}", stop.node, String::from_iter(lost))
    };
    let members = members.iter().map(|name| (Arc::from(*name), 0)).collect();
    Vec::from_iter(reader.stops(second * S, &members).iter().map(text)).join(" ")
}

#[test]
fn a_target_is_missing_from_its_deadline_until_any_node_stores_a_scrape() {
    let reader = &mut node();
    scrape("x", &targets("a", &["1", "2"]), 0, reader);
    assert_eq!([30, 40].map(|second| stopped(reader, second, &["x"])), ["", "x:12"]);
    scrape("y", &targets("a", &["2"]), 45, reader);
    assert_eq!(stopped(reader, 50, &["x"]), "x:1");
    scrape("x", &targets("a", &["1"]), 55, reader);
    assert_eq!(stopped(reader, 60, &["x"]), "");
}

#[test]
fn a_failed_write_does_not_renew_a_record_and_a_node_keeps_the_targets_that_it_tries() {
    let own = &mut node();
    let targets = targets("a", &["1"]);
    for second in [0, 15, 30, 600] {
        own.note(&"x".into(), &targets, second * S..(second + 35) * S, false);
        own.end_removed("x", 0, second * S);
    }
    assert_eq!((stopped(own, 600, &["x"]).as_str(), own.unsaved.as_ref().unwrap().len()), ("x:1", 0));
    drop(targets);
    own.end_removed("x", 0, 601 * S);
    assert_eq!(stopped(own, 601, &["x"]), "");
}

#[test]
fn a_target_that_was_removed_during_a_restart_ends_after_its_first_turn() {
    let restarted = &mut node();
    let reader = &mut node();
    scrape("x", &targets("a", &["1"]), 0, restarted);
    scrape("x", &targets("a", &["1"]), 0, reader);
    for (second, expected) in [(150, "x:1"), (200, "")] {
        restarted.end_removed("x", 100 * S, second * S);
        pass(restarted, second, reader);
        assert_eq!(stopped(reader, second, &["x"]), expected);
    }
}

#[test]
fn forgetting_a_node_ends_only_the_targets_that_no_other_has_taken_over() {
    let told = &mut node();
    let reader = &mut node();
    scrape("x", &targets("a", &["1", "2"]), 0, told);
    scrape("x", &targets("a", &["1", "2"]), 0, reader);
    scrape("y", &targets("a", &["2"]), 30, reader);
    told.dismiss("x");
    pass(told, 40, reader);
    assert_eq!(stopped(reader, 100, &["x", "y"]), "y:2");
}

#[test]
fn targets_end_with_their_member_if_other_nodes_have_their_job() {
    for (members, other_job, expected) in
        [(&["y"][..], "a", ""), (&["y"], "b", "x:1"), (&["x", "y"], "a", "x:1")]
    {
        let reader = &mut node();
        scrape("x", &targets("a", &["1"]), 0, reader);
        scrape("y", &targets(other_job, &["2"]), 200, reader);
        assert_eq!(stopped(reader, 200, members), expected, "{members:?} {other_job}");
    }
}

#[test]
fn stored_records_keep_their_meaning_and_federated_ones_have_none() {
    let writer = &mut node();
    let reader = &mut node();
    writer.note(&"x".into(), &targets("a", &["1"]), 0..35 * S, true);
    let (labels, value) = writer.unsaved.take().unwrap().pop_first().unwrap();
    let id = format!("{:016x}", model::stream::fingerprint(b"a\x001"));
    let pairs =
        [(METRIC_NAME, SCRAPE_DUE), ("scrape_job", "a"), ("scrape_node", "x"), ("scrape_target", &id)];
    assert_eq!((labels, value), (Labels::from_pairs(pairs), 35.0));
    reader.merge(&Labels::from_pairs(pairs.into_iter().chain([("job", "federate")])), (0, value), S);
    assert_eq!(stopped(reader, 100, &["x"]), "");
}
