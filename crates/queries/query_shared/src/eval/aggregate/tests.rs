use super::*;

fn one(labels: &[(&str, &str)], points: &[(u32, f64)]) -> StepSeries {
    StepSeries::new(Labels::from_pairs(labels.iter().copied()), points.to_vec())
}

fn by(labels: &[&str]) -> Grouping {
    Grouping { without: false, labels: labels.iter().map(|l| (*l).to_owned()).collect() }
}

fn pods() -> Vec<StepSeries> {
    vec![
        one(&[("pod", "a"), ("zone", "x")], &[(0, 1.0), (2, 3.0)]),
        one(&[("pod", "b"), ("zone", "x")], &[(0, 5.0), (1, 2.0)]),
        one(&[("pod", "c"), ("zone", "y")], &[(0, 4.0), (2, 6.0)]),
    ]
}

#[test]
fn sums_by_group_at_each_step() {
    let sums = aggregate_points(VectorOp::Sum, 0, Some(&by(&["zone"])), pods());
    assert_eq!(
        sums,
        [
            one(&[("zone", "x")], &[(0, 6.0), (1, 2.0), (2, 3.0)]),
            one(&[("zone", "y")], &[(0, 4.0), (2, 6.0)])
        ]
    );
}

#[test]
fn without_keeps_the_other_labels_and_no_grouping_keeps_none() {
    let without = Grouping { without: true, labels: vec!["pod".to_owned()] };
    let counts = aggregate_points(VectorOp::Count, 0, Some(&without), pods());
    assert_eq!(counts[0], one(&[("zone", "x")], &[(0, 2.0), (1, 1.0), (2, 1.0)]));
    let all = aggregate_points(VectorOp::Max, 0, None, pods());
    assert_eq!(all, [one(&[], &[(0, 5.0), (1, 2.0), (2, 6.0)])]);
}

#[test]
fn deviation_is_that_of_the_population() {
    let all = aggregate_points(VectorOp::Stdvar, 0, None, pods());
    assert!((all[0].points[0].1 - 26.0 / 9.0).abs() < 1e-12);
    let single = aggregate_points(VectorOp::Stddev, 0, None, vec![one(&[], &[(0, 7.0)])]);
    assert_eq!(single[0].points, [(0, 0.0)]);
}

#[test]
fn topk_ranks_at_each_step_and_keeps_labels() {
    let top = aggregate_points(VectorOp::Topk, 1, None, pods());
    assert_eq!(
        top,
        [
            one(&[("pod", "b"), ("zone", "x")], &[(0, 5.0), (1, 2.0)]),
            one(&[("pod", "c"), ("zone", "y")], &[(2, 6.0)])
        ]
    );
    let bottom = aggregate_points(VectorOp::Bottomk, 1, Some(&by(&["zone"])), pods());
    assert_eq!(bottom[0].points, [(0, 1.0), (2, 3.0)]);
    assert_eq!(bottom[1].points, [(1, 2.0)]);
}

#[test]
fn nan_is_last_for_topk_bottomk_and_sort() {
    let numbers =
        || [f64::NAN, 1.0, f64::INFINITY].iter().map(|v| one(&[("v", &v.to_string())], &[(0, *v)])).collect();
    let names = |series: &[StepSeries]| {
        series.iter().map(|s| s.labels.get("v").unwrap_or("").to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(names(&aggregate_points(VectorOp::Topk, 2, None, numbers())), ["1", "inf"]);
    assert_eq!(names(&aggregate_points(VectorOp::Bottomk, 2, None, numbers())), ["1", "inf"]);
    assert_eq!(names(&aggregate_points(VectorOp::Sort, 0, None, numbers())), ["1", "inf", "NaN"]);
    assert_eq!(names(&aggregate_points(VectorOp::SortDesc, 0, None, numbers())), ["inf", "1", "NaN"]);
}

proptest::proptest! {
    #[test]
    fn topk_keeps_the_first_series_by_value_and_then_by_labels(
        values in proptest::collection::vec(0..4u8, 1..40),
        step_count in 1..2 * UNSORTED_POINTS_MAX as u32,
        k in 1..6usize,
    ) {
        let constant = |(at, value): (usize, &u8)| {
            let points = Vec::from_iter((0..step_count).map(|step| (step, f64::from(*value))));
            one(&[("name", &(at * 17 % 41).to_string())], &points)
        };
        let mut series = Vec::from_iter(values.iter().enumerate().map(constant));
        let mut top = aggregate_points(VectorOp::Topk, k, None, series.clone());
        let by_rank = |a: &StepSeries, b: &StepSeries| {
            b.points[0].1.total_cmp(&a.points[0].1).then(a.labels.cmp(&b.labels))
        };
        top.sort_by(by_rank);
        series.sort_by(by_rank);
        series.truncate(k);
        assert_eq!(top, series);
    }

    #[test]
    fn a_step_tree_sums_as_a_loop_over_steps_does(
        groups in proptest::collection::vec(proptest::collection::vec((0..11u32, 1..12u32, 1..100u32), 0..40), 2),
    ) {
        let mut tree = StepTree::new(11);
        for plateaus in groups {
            let mut expected = [0.0; 11];
            let mut found = [0.0; 11];
            for (first, length, value) in plateaus {
                let steps = first..(first + length).min(11);
                steps.clone().for_each(|step| expected[step as usize] += f64::from(value));
                tree.add(steps, &PartialAggregate::Sum(value.into()));
            }
            tree.drain(&mut |steps, sum| steps.for_each(|step| found[step as usize] += sum.value()));
            assert_eq!(found, expected);
        }
    }
}
