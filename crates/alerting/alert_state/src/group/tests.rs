use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// The time of an evaluation, whether its data was complete, and the alerts that it found.
type Evaluation = (i64, bool, BTreeSet<u64>);

fn report((time_ns, is_complete, found): &Evaluation) -> GroupState {
    let record = Record { seen_ns: *time_ns, fired_ns: Some(1), ..Record::default() };
    let rule = RuleState {
        listed_ns: *time_ns,
        complete_ns: if *is_complete { *time_ns } else { 0 },
        alerts: found.iter().map(|id| (AlertId(*id), record.clone())).collect(),
    };
    let header = Header { evaluated_ns: *time_ns, grace_ns: 10, ..Header::default() };
    GroupState { header, rules: [(RuleId(7), rule)].into() }
}

fn firing(state: &GroupState) -> BTreeSet<u64> {
    state.records().filter(|(.., record)| record.is_firing()).map(|(_, id, _)| id.0).collect()
}

/// The naive twin: the alerts that were found at or after the newest complete evaluation.
fn expected(evaluations: &[Evaluation]) -> BTreeSet<u64> {
    let complete_ns = evaluations.iter().filter(|one| one.1).map(|one| one.0).max().unwrap_or(0);
    evaluations.iter().filter(|one| one.0 >= complete_ns).flat_map(|one| one.2.clone()).collect()
}

fn evaluations() -> impl Strategy<Value = Vec<Evaluation>> {
    prop::collection::vec((1..12_i64, any::<bool>(), prop::collection::btree_set(0..5_u64, 0..4)), 1..12)
}

proptest! {
    #[test]
    fn the_order_and_the_path_of_reports_do_not_matter(
        evaluations in evaluations(),
        paths in prop::collection::vec((0..3_usize, 0..3_usize), 12),
    ) {
        let mut holders: [GroupState; 3] = Default::default();
        for (evaluation, (first, second)) in evaluations.iter().zip(paths) {
            holders[first].merge(report(evaluation));
            let copy = holders[first].clone();
            holders[second].merge(copy);
        }
        let [mut all, second, third] = holders;
        all.merge(second);
        all.merge(third);
        prop_assert_eq!(firing(&all), expected(&evaluations));
        prop_assert!(all.merge(all.clone()).is_empty());
    }

    #[test]
    fn the_stored_changes_restore_the_alerts(mut evaluations in evaluations(), bytes_max in 0..600_usize) {
        let mut held = GroupState::default();
        let mut restored = GroupState::default();
        evaluations.sort();
        for evaluation in &evaluations {
            let changes = held.merge(report(evaluation));
            let stored = changes.iter().filter(|change| change.must_be_stored());
            for part in held.parts(stored.map(|change| (change.rule, change.id, &change.after)), bytes_max) {
                restored.merge(part);
            }
            prop_assert_eq!(firing(&restored), firing(&held));
        }
    }
}

#[test]
fn a_ruler_without_the_state_does_not_make_a_firing_alert_pending() {
    let mut held = report(&(1, true, [3].into()));
    let mut pending = report(&(2, true, [3].into()));
    pending.record_mut((RuleId(7), AlertId(3))).unwrap().fired_ns = None;
    held.merge(pending);
    assert_eq!(firing(&held), [3].into());
}

#[test]
fn the_alerts_of_a_removed_rule_end_after_the_grace() {
    let mut held = report(&(1, true, [3].into()));
    for (time_ns, count) in [(10, 1), (11, 0)] {
        let mut without_rule = GroupState::new(Header { evaluated_ns: time_ns, ..held.header.clone() });
        held.add_removals(&mut without_rule);
        held.merge(without_rule);
        assert_eq!(firing(&held).len(), count);
    }
    assert!(held.prune(12 + ENDED_RETENTION_NS) && held.rules.is_empty());
}
