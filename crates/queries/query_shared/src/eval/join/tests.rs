use super::*;
use proptest::prelude::*;

fn one(labels: &[(&str, &str)], points: &[(u32, f64)]) -> StepSeries {
    StepSeries::new(Labels::from_pairs(labels.iter().copied()), points.to_vec())
}

const BY_ALL: MatchingLabels<'static> =
    MatchingLabels { on: false, labels: &[], metric_labels: MetricLabelsRule::Drop };

fn add(a: &f64, b: &f64) -> Option<f64> {
    Some(a + b)
}

#[test]
fn metric_labels_are_kept_or_dropped_by_rule() {
    let metric = [("__name__", "a"), ("__type__", "counter"), ("__unit__", "seconds")];
    let other = [("__name__", "b"), ("__type__", "counter"), ("__unit__", "seconds")];
    let left = [one(&metric, &[(0, 1.0)])];
    let right = [one(&other, &[(0, 2.0)])];
    let join = Join { matching: BY_ALL, group: None };
    assert_eq!(join.join(&left, &right, add), Ok(vec![one(&[], &[(0, 3.0)])]));
    let kept = Join { matching: MatchingLabels { metric_labels: MetricLabelsRule::Keep, ..BY_ALL }, ..join };
    assert_eq!(kept.join(&left, &right, add), Ok(vec![one(&metric, &[(0, 3.0)])]));
    let ordinary = MatchingLabels { metric_labels: MetricLabelsRule::Ordinary, ..BY_ALL };
    assert_eq!(Join { matching: ordinary, ..join }.join(&left, &right, add), Ok(vec![]));
}

#[test]
fn filtered_pairs_count_as_matches() {
    let left = [one(&[("a", "1")], &[(0, 1.0)]), one(&[("a", "2")], &[(0, 2.0)])];
    let right = [one(&[], &[(0, 9.0)])];
    let matching = MatchingLabels { on: true, labels: &[], metric_labels: MetricLabelsRule::Keep };
    let join = Join { matching, group: None };
    assert_eq!(join.join(&left[1..], &right, |a, _| Some(*a)), Ok(vec![one(&[], &[(0, 2.0)])]));
    let only_two = |a: &f64, _: &f64| (*a == 2.0).then_some(*a);
    assert_eq!(join.join(&left, &right, only_two), Err(MatchError::ImplicitManyToOne));
    assert_eq!(join.join(&left, &right, |_, _| None), Err(MatchError::ImplicitManyToOne));
}

#[test]
fn an_error_about_duplicates_names_both_series_and_their_matching_labels() {
    let two = [one(&[("a", "1"), ("b", "x")], &[(3, 1.0)]), one(&[("a", "1"), ("b", "y")], &[(3, 2.0)])];
    let names = ["a".to_owned()];
    let matching = MatchingLabels { on: true, labels: &names, metric_labels: MetricLabelsRule::Drop };
    let join = Join { matching, group: None };
    let other = [one(&[("a", "2")], &[(3, 1.0)])];
    let Err(MatchError::DuplicateSeries { right: true, group, series }) = join.join(&other, &two, add) else {
        panic!("no duplicate")
    };
    assert_eq!(group, Labels::from_pairs([("a", "1")]));
    assert_eq!(series.map(|labels| labels.get("b").unwrap().to_owned()), ["x".to_owned(), "y".to_owned()]);
}

#[test]
fn duplicates_matter_only_where_both_sides_have_values() {
    let two = [one(&[("a", "1"), ("b", "x")], &[(3, 1.0)]), one(&[("a", "1"), ("b", "y")], &[(3, 2.0)])];
    let names = ["a".to_owned()];
    let matching = MatchingLabels { on: true, labels: &names, metric_labels: MetricLabelsRule::Drop };
    let earlier = [one(&[("a", "1")], &[(2, 1.0)])];
    for group in [None, Some((GroupSide::Left, [].as_slice()))] {
        let join = Join { matching, group };
        assert_eq!(join.join(&[], &two, add), Ok(vec![]));
        assert_eq!(join.join(&earlier, &two, add), Ok(vec![]));
        let fill = FillValues { left: Some(0.0), right: None };
        assert!(join.join_with_fill(&[], &two, fill, add).is_err(), "a fill value matches both");
    }
    let join = Join { matching, group: Some((GroupSide::Right, &[])) };
    assert_eq!(join.join(&two, &[], add), Ok(vec![]));
}

proptest! {
    /// A join over all steps equals a join at each step.
    #[test]
    fn steps_are_independent(
        left in prop::collection::btree_map((0u8..4, 0u32..6), -9i8..9, 0..16),
        right in prop::collection::btree_map((0u8..4, 0u32..6), -9i8..9, 0..16),
    ) {
        let series = |points: &std::collections::BTreeMap<(u8, u32), i8>, only: Option<u32>| {
            let mut series: Vec<StepSeries> = Vec::new();
            for ((name, step), value) in points.iter().filter(|p| only.is_none_or(|only| p.0.1 == only)) {
                let labels = Labels::from_pairs([("n", name.to_string().as_str())]);
                match series.last_mut().filter(|last| last.labels == labels) {
                    Some(last) => last.points.push((*step, f64::from(*value))),
                    None => series.push(StepSeries::new(labels, vec![(*step, f64::from(*value))])),
                }
            }
            series
        };
        let join = Join { matching: BY_ALL, group: None };
        let joined = |only| join.join(&series(&left, only), &series(&right, only), add).unwrap();
        let whole = joined(None);
        for step in 0..6 {
            let at_step: Vec<StepSeries> = whole.iter().cloned().map(|mut one| {
                one.points.retain(|point| point.0 == step);
                one
            }).filter(|one| !one.points.is_empty()).collect();
            prop_assert_eq!(at_step, joined(Some(step)));
        }
    }
}
