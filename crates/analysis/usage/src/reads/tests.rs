use super::*;
use crate::tests::Random;
use base::ByteBudget;
use label_access::{HiddenFields, Policy};
use model::Labels;

const NAMES: [&str; 4] = ["__name__", "job", "pod", "team"];
const GROUPS: usize = 12;

fn random_streams(random: &mut Random) -> Vec<Labels> {
    let stream = |_| {
        let pairs = NAMES.map(|name| (name, ["", "a", "b", "c", "d"][random.below(5)]));
        Labels::from_pairs(pairs.into_iter().filter(|(_, value)| !value.is_empty()))
    };
    (0..30).map(stream).collect()
}

fn random_log(random: &mut Random, reads: i64) -> ReadLog {
    let mut log = ReadLog::default();
    for time_ms in 1..=reads {
        let count = 1 + random.below(4);
        let matcher = |_| {
            let choices = [NAMES, ["=", "!=", "=~", "!~"], ["", "a", "b", "a|c"]];
            choices.map(|texts| texts[random.below(4)].to_owned())
        };
        let matchers = (0..count).map(matcher).collect();
        let policy = Vec::from_iter((random.below(3) == 0).then(|| r#"{team="a"}"#.to_owned()));
        let reader = [Reader::Query, Reader::Dashboard, Reader::Rule][random.below(3)];
        log.add(
            Selector { signal: Signal::ALL[random.below(2)], matchers, policy },
            Reads::one(reader, time_ms),
        );
    }
    log
}

fn of_groups(log: &ReadLog, streams: &[Labels]) -> Vec<Reads> {
    let streams: Vec<_> = streams.iter().cloned().zip((0..GROUPS).cycle()).collect();
    let mut found = GroupReads::default();
    let mut lease = ByteBudget::unbounded("test").lease(0).unwrap();
    for batch in streams.chunks(streams.len().div_ceil(3).max(1)) {
        log.match_streams(Signal::Sample, batch, &mut found, &mut lease).unwrap();
    }
    (0..GROUPS).map(|group| found.of(group)).collect()
}

#[test]
fn the_index_finds_what_a_comparison_of_all_pairs_finds() {
    for mut random in (0..30).map(Random) {
        let streams = random_streams(&mut random);
        let log = random_log(&mut random, 40);
        let mut expected = [Reads::default(); GROUPS];
        for (selector, reads) in log.selectors.iter().filter(|(one, _)| one.signal == Signal::Sample) {
            let mut matchers = compile(&selector.matchers).unwrap();
            matchers
                .extend(Policy::new(&selector.policy, HiddenFields::default()).unwrap().matchers().concat());
            let matches = |labels: &Labels| matchers.iter().all(|one| one.matches_labels(labels.as_ref()));
            for (group, expected) in expected.iter_mut().enumerate() {
                if streams.iter().skip(group).step_by(GROUPS).any(matches) {
                    expected.merge(*reads);
                }
            }
        }
        assert_eq!(of_groups(&log, &streams), expected);
    }
}

#[test]
fn trimming_hides_no_read_of_the_period_that_the_log_claims() {
    let mut forgetting = 0;
    for seed in 0..30 {
        let mut random = Random(seed);
        let streams = random_streams(&mut random);
        let mut log = random_log(&mut random, 60);
        let before = of_groups(&log, &streams);
        let bytes_max = log.held_bytes * (seed as usize + 1) / 31;
        log.trim(bytes_max);
        assert!(log.held_bytes <= bytes_max && log.widened_until_ms.is_some());
        assert_eq!(log.held_bytes, log.selectors.keys().map(Selector::held_bytes).sum::<usize>());
        for (before, after) in before.iter().zip(of_groups(&log, &streams)) {
            assert!(after.rule_ms >= before.rule_ms.filter(|time_ms| *time_ms >= log.since_ms), "{seed}");
        }
        forgetting += usize::from(log.since_ms > 0);
    }
    assert!((5..30).contains(&forgetting), "{forgetting}");
}

#[test]
fn reads_during_a_save_stay_unsaved() {
    let mut log = random_log(&mut Random(1), 10);
    let saved = log.clone();
    log.add(saved.selectors.keys().next().unwrap().clone(), Reads::one(Reader::Rule, 99));
    log.subtract(&saved);
    assert_eq!(
        Vec::from_iter(log.selectors.values().map(|reads| (reads.count, reads.rule_ms))),
        [(1, Some(99))]
    );
}
