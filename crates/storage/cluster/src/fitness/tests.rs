mod nodes;

use super::*;

/// Judges a clock that has stepped by `step_s` since its start, while those of its peers are `peers_s` ahead. Returns seconds.
fn judge(vote: &mut ClockVote, peers_s: &[i64], step_s: i64) -> Option<i64> {
    let peers_ns: Vec<i64> = peers_s.iter().map(|seconds| seconds.saturating_mul(SECOND_NS)).collect();
    vote.judge(&peers_ns, step_s * SECOND_NS).map(|ahead_ns| ahead_ns / SECOND_NS)
}

#[test]
fn a_clock_is_wrong_if_it_is_outvoted_or_has_stepped_away() {
    for (case, peers_s, step_s, expected) in [
        ("alone", &[][..], 600, None),
        ("at the limit", &[-30, -30], 30, None),
        ("ahead", &[-31, -31], 0, Some(31)),
        ("behind", &[600, 600], 0, Some(-600)),
        ("a peer is wrong", &[0, 600], 0, None),
        ("all have stepped", &[0, 0], 600, None),
        ("the peers disagree with each other", &[-600, 600], 0, None),
        ("the same after a step", &[-600, 600], 600, Some(600)),
        ("the largest group counts", &[0, 100, 101, 102, 900], 0, Some(-101)),
        ("two nodes without a step", &[600], 0, None),
        ("two nodes, and this one has stepped", &[-600], 600, Some(600)),
        ("two nodes, and the step has brought this one closer", &[600], 600, None),
        ("two against two after a step", &[0, 600, 600], -600, Some(-600)),
        ("absurd times", &[i64::MIN, i64::MAX], 0, None),
    ] {
        assert_eq!(judge(&mut ClockVote::new(0), peers_s, step_s), expected, "{case}");
    }
}

#[test]
fn a_wrong_clock_stays_wrong_until_it_clearly_agrees() {
    let mut vote = ClockVote::new(0);
    for (peers_s, expected) in [
        (&[40, 40][..], Some(-40)),
        (&[40], Some(-40)),
        (&[20, 20], Some(-20)),
        (&[10, 10], None),
        (&[20, 20], None),
    ] {
        assert_eq!(judge(&mut vote, peers_s, 0), expected, "{peers_s:?}");
    }
}

#[test]
fn only_steps_since_the_last_agreement_break_a_tie() {
    let mut vote = ClockVote::new(0);
    assert_eq!(judge(&mut vote, &[0], 600), None);
    assert_eq!(judge(&mut vote, &[-600], 600), None, "the peer has stepped back");
    assert_eq!(judge(&mut vote, &[], 1200), None);
    assert_eq!(judge(&mut vote, &[-600], 1200), Some(600), "a time without peers confirms no step");
}

#[test]
fn only_successes_of_peers_between_own_failures_count() {
    // `f` and `s` are a failure and a success of this node, `-` and `+` those of a peer, and a dot is five seconds.
    for (case, probes, is_unfit) in [
        ("an outage for all", "f-f-f-f", false),
        ("its end", "f-f+s", false),
        ("a bucket that fails now and then", "f+f-f+f+sf+f", false),
        ("this node alone", "f+f+f", true),
        ("an outage for all follows", "f+f+f-f-f", true),
        ("a short recovery", "f+f+fs..s", true),
        ("an interrupted recovery", "f+f+fs..f+s..s", true),
        ("a recovery while the bucket fails now and then for all", "f+f+fs..f-s..s", false),
        ("a recovery", "f+f+fs...s", false),
    ] {
        let mut trial = BucketTrial::default();
        let mut now_ns = 0;
        for probe in probes.chars() {
            match probe {
                'f' => trial.note_failure("403".to_owned()),
                's' => trial.note_success(now_ns),
                '.' => now_ns += 5 * SECOND_NS,
                _ => trial.note_peer(probe == '+'),
            }
        }
        assert_eq!(trial.failure().is_some(), is_unfit, "{case}");
    }
}
