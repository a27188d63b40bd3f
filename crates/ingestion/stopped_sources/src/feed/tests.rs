use super::*;
use model::MatchOp;
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::sample::select;

const NAMES: [&str; 3] = ["a", "b", "c"];

fn labels() -> impl Strategy<Value = Labels> {
    btree_map(select(&NAMES[..]), select(&["1", "2", "3"][..]), 0..=3).prop_map(Labels::from_pairs)
}

fn matcher() -> impl Strategy<Value = Matcher> {
    let ops = vec![MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex];
    (select(&NAMES[..]), select(ops), select(&["", "1", "2", "1|3", ".+"][..]))
        .prop_map(|(name, op, value)| Matcher::new(name, op, value).unwrap())
}

fn summarize(streams: &[Labels]) -> LabelValues {
    let mut values = LabelValues::of_names(NAMES);
    streams.iter().for_each(|labels| values.add(labels));
    values
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_feed_includes_all_that_the_list_of_its_streams_does(
        streams in vec(labels(), 0..4),
        more in vec(labels(), 0..3),
        matchers in vec(matcher(), 0..3),
        result in labels(),
        count_max in 0..4_usize,
    ) {
        let mut values = summarize(&streams);
        let all = [streams, more.clone()].concat();
        values.merge(&summarize(&more));
        prop_assert_eq!(&values, &summarize(&all));
        let mut feed = Feed::series(Some([Tenant::single()].into()), values);
        feed.widen(count_max);
        prop_assert!(all.iter().all(|labels| feed.labels.includes(labels)));
        let is_matched = all.iter().any(|labels| matchers.iter().all(|one| one.matches_labels(labels.as_ref())));
        prop_assert!(!is_matched || feed.may_match(&Tenant::single(), Signal::Sample, &matchers));
        let agrees = |labels: &Labels| result.iter().all(|(name, value)| labels.get(name).is_none_or(|own| own == value));
        prop_assert!(!all.iter().any(agrees) || !feed.labels.excludes(&result));
    }
}
