use super::*;
use model::sample::ResetHint;
use proptest::prelude::*;

fn with(schema: i32, positive: &[(i64, f64)]) -> Histogram {
    let positive = to_spans(positive.iter().copied()).unwrap();
    let count = positive.counts.iter().sum();
    Histogram {
        schema,
        is_integer: true,
        reset_hint: ResetHint::Unknown,
        zero_threshold: 0.0,
        zero_count: 0.0,
        count,
        sum: 0.0,
        positive,
        negative: Buckets::default(),
        custom_values: Vec::new(),
    }
}

#[test]
fn neighbouring_buckets_form_a_span() {
    let built = to_spans([(-2, 1.0), (-1, 2.0), (3, 4.0)]).unwrap();
    assert_eq!(built, Buckets { spans: vec![(-2, 2), (3, 1)], counts: vec![1.0, 2.0, 4.0] });
    assert_eq!(to_spans([]).unwrap(), Buckets::default());
    assert_eq!(to_spans([(0, 1.0), (1, 1.0)]).unwrap().spans, [(0, 2)]);
    assert_eq!(to_spans([(i64::from(i32::MAX) + 1, 1.0)]), None);
    assert_eq!(to_spans([(i64::MIN, 1.0), (i64::MAX, 1.0)]), None);
}

#[test]
fn a_lower_schema_merges_neighbours() {
    // Upper bounds of schema 1 are 2^(i/2): buckets 1 and 2 end at √2 and 2 and form bucket 1 of schema 0.
    let mut histogram = with(1, &[(-1, 1.0), (0, 2.0), (1, 4.0), (2, 8.0), (3, 16.0)]);
    reduce_resolution(&mut histogram, 0);
    assert_eq!(histogram.schema, 0);
    assert_eq!(iter_counts(&histogram.positive).collect::<Vec<_>>(), [(0, 3.0), (1, 12.0), (2, 16.0)]);
    let before = histogram.clone();
    reduce_resolution(&mut histogram, 3);
    assert_eq!(histogram, before);
}

/// Index of the coarse bucket that contains bucket `index`, computed from the bounds.
fn naive_index(index: i64, schema: i32, coarse: i32) -> i64 {
    let exponent = index as f64 * (-f64::from(schema)).exp2();
    (exponent / (-f64::from(coarse)).exp2()).ceil() as i64
}

proptest! {
    #[test]
    fn merged_buckets_hold_the_counts_between_their_bounds(
        schema in -3i32..20,
        steps in 1i32..8,
        counts in proptest::collection::btree_map(-5000i64..5000, 1u32..100, 0..50),
    ) {
        let pairs: Vec<_> = counts.iter().map(|(index, count)| (*index, f64::from(*count))).collect();
        let mut histogram = with(schema, &pairs);
        prop_assert_eq!(iter_counts(&histogram.positive).collect::<Vec<_>>(), pairs);
        let mut expected = std::collections::BTreeMap::new();
        for (index, count) in counts {
            *expected.entry(naive_index(index, schema, schema - steps)).or_insert(0.0) += f64::from(count);
        }
        reduce_resolution(&mut histogram, schema - steps);
        prop_assert_eq!(iter_counts(&histogram.positive).collect::<std::collections::BTreeMap<_, _>>(), expected);
    }
}
