use super::*;
use model::Labels;

fn matcher(name: &str, op: MatchOp, value: &str) -> Matcher {
    Matcher::new(name, op, value).unwrap()
}

/// Streams of two metrics, with ten jobs each.
fn streams(count: usize) -> Vec<Labels> {
    let labels = |index: usize| {
        let name = format!("m{}", index % 2);
        let job = format!("j{}", index % 10);
        Labels::from_pairs([("__name__", name.as_str()), ("job", &job), ("instance", &index.to_string())])
    };
    (0..count).map(labels).collect()
}

#[test]
fn candidates_are_all_streams_that_match() {
    let all = streams(2_000);
    let mut lists = StreamsByMetric::default();
    let selectors = [
        vec![matcher("__name__", MatchOp::Equal, "m1")],
        vec![matcher("__name__", MatchOp::Equal, "m1"), matcher("job", MatchOp::Equal, "j3")],
        vec![matcher("job", MatchOp::Equal, "j3"), matcher("__name__", MatchOp::Equal, "m0")],
        vec![matcher("__name__", MatchOp::Equal, "m1"), matcher("job", MatchOp::NotEqual, "j3")],
        vec![matcher("__name__", MatchOp::Equal, "m1"), matcher("none", MatchOp::Equal, "")],
        vec![matcher("__name__", MatchOp::Equal, "m1"), matcher("none", MatchOp::Equal, "x")],
        vec![matcher("__name__", MatchOp::Equal, "m1"), matcher("job", MatchOp::Regex, "j[35]")],
        vec![matcher("__name__", MatchOp::Equal, "m1"), matcher("job", MatchOp::Regex, "j3|")],
        vec![
            matcher("__name__", MatchOp::Equal, "m0"),
            matcher("job", MatchOp::Regex, "j[2-6]"),
            matcher("instance", MatchOp::Regex, "1.*4"),
            matcher("job", MatchOp::NotRegex, "j2"),
        ],
        vec![matcher("__name__", MatchOp::Equal, "m2")],
    ];
    // The head grows between queries.
    for count in [0, 10, 500, 501, 2_000] {
        for matchers in &selectors {
            let labels = |index: usize| all.get(index).map(Labels::as_ref);
            let matches = |index: &u32| {
                matchers.iter().all(|matcher| matcher.matches_labels(all[*index as usize].as_ref()))
            };
            let expected: Vec<u32> = (0..count as u32).filter(matches).collect();
            let candidates = lists.candidates(matchers, count, labels);
            assert!(candidates.is_sorted(), "{matchers:?}");
            let found: Vec<u32> = candidates.iter().copied().filter(matches).collect();
            assert_eq!(found, expected, "{matchers:?} of {count} streams");
        }
    }
    let labels = |index: usize| all.get(index).map(Labels::as_ref);
    assert_eq!(lists.candidates(&selectors[1], 2_000, labels).len(), 200, "only those of the job");
    assert_eq!(lists.candidates(&selectors[6], 2_000, labels).len(), 400, "only those of the two jobs");
    assert!(name_metric(&selectors[2]) && !name_metric(&[matcher("job", MatchOp::Equal, "j1")]));
    assert!(lists.held_bytes() > 0);
}
