use super::*;
use proptest::prelude::*;

fn with_buckets(schema: i32, positive: &[(i32, f64)], zero: (f64, f64)) -> Histogram {
    let count = zero.1 + positive.iter().map(|bucket| bucket.1).sum::<f64>();
    Histogram {
        schema,
        zero_threshold: zero.0,
        zero_count: zero.1,
        count,
        sum: count,
        positive: positive.to_vec(),
        ..Histogram::default()
    }
}

fn ignore(_: Annotation) {}

#[test]
fn exponential_bounds_are_powers() {
    let histogram = with_buckets(0, &[(0, 1.0), (1, 2.0)], (0.0, 0.0));
    let bounds: Vec<(f64, f64)> = histogram.buckets().iter().map(|b| (b.lower, b.upper)).collect();
    assert_eq!(bounds, [(0.5, 1.0), (1.0, 2.0)]);
    assert_eq!(exponential_bound(0, 1024), f64::MAX);
    assert_eq!(exponential_bound(0, 1025), f64::INFINITY);
    assert_eq!(histogram.to_string(), "{count:3, sum:3, (0.5,1]:1, (1,2]:2}");
}

#[test]
fn the_stored_form_has_the_same_buckets() {
    let mut histogram = with_buckets(2, &[(-3, 1.0), (-2, 2.5), (0, 3.0), (7, 1.0), (8, 1.0)], (0.1, 2.0));
    histogram.negative = vec![(0, 1.0), (1, 2.0)];
    let stored = histogram.to_stored();
    assert_eq!(stored.positive.spans, [(-3, 2), (1, 1), (6, 2)]);
    assert_eq!(Histogram::from_stored(&stored), histogram);
}

#[test]
fn sums_have_the_coarser_schema_and_the_wider_zero_bucket() {
    let fine = with_buckets(1, &[(1, 1.0), (2, 2.0), (3, 4.0)], (0.0, 0.0));
    let coarse = with_buckets(0, &[(1, 10.0)], (0.0, 0.0));
    let sum = fine.add(&coarse, &mut ignore).unwrap();
    assert_eq!((sum.schema, sum.positive), (0, vec![(1, 13.0), (2, 4.0)]));
    // A zero bucket up to 0.75 would cut the bucket (0.5, 1], so it ends at 1.
    let narrow = with_buckets(0, &[(0, 3.0), (1, 1.0)], (0.0, 0.0));
    let wide = with_buckets(0, &[(1, 1.0)], (0.75, 2.0));
    let sum = narrow.add(&wide, &mut ignore).unwrap();
    assert_eq!((sum.zero_threshold, sum.zero_count, sum.positive), (1.0, 5.0, vec![(1, 2.0)]));
}

#[test]
fn custom_bounds_are_reduced_to_the_common_ones() {
    let custom = |bounds: &[f64], positive: &[(i32, f64)]| Histogram {
        bounds: bounds.to_vec(),
        ..with_buckets(CUSTOM_SCHEMA, positive, (0.0, 0.0))
    };
    let mut annotations = Vec::new();
    let a = custom(&[1.0, 2.0, 3.0], &[(0, 1.0), (1, 2.0), (3, 4.0)]);
    let sum = a
        .add(&custom(&[2.0], &[(0, 10.0), (1, 20.0)]), &mut |annotation| annotations.push(annotation))
        .unwrap();
    assert_eq!((sum.bounds, sum.positive), (vec![2.0], vec![(0, 13.0), (1, 24.0)]));
    assert_eq!(annotations, [Annotation::BoundsReconciled(HistogramOperation::Addition)]);
    assert_eq!(a.add(&with_buckets(0, &[], (0.0, 0.0)), &mut ignore), Err(IncompatibleSchemas));
}

#[test]
fn hints_and_decreasing_counts_mark_resets() {
    let before = with_buckets(0, &[(0, 2.0), (1, 3.0)], (0.0, 0.0));
    let grown = with_buckets(0, &[(0, 2.0), (1, 4.0)], (0.0, 0.0));
    let moved = with_buckets(0, &[(0, 1.0), (1, 5.0)], (0.0, 0.0));
    assert!(!grown.is_reset_after(&before));
    assert!(moved.is_reset_after(&before));
    assert!(before.is_reset_after(&grown));
    assert!(!Histogram { hint: ResetHint::NotReset, ..moved.clone() }.is_reset_after(&before));
    assert!(Histogram { hint: ResetHint::Reset, ..grown.clone() }.is_reset_after(&before));
    assert!(Histogram { schema: 1, ..grown }.is_reset_after(&before), "a finer schema is a reset");
}

#[test]
fn spans_may_be_longer_than_the_counts() {
    let stored = StoredBuckets { spans: vec![(2, u32::MAX), (i32::MAX, 3)], counts: vec![1.0, 2.0] };
    assert_eq!(expand_spans(&stored), [(2, 1.0), (3, 2.0)]);
}

proptest! {
    /// Subtraction is the inverse of addition, whatever the buckets are.
    #[test]
    fn subtraction_is_the_inverse_of_addition(
        a in prop::collection::btree_map(-20i32..20, 0u8..9, 0..10),
        b in prop::collection::btree_map(-20i32..20, 0u8..9, 0..10),
    ) {
        let histogram = |counts: &std::collections::BTreeMap<i32, u8>| {
            let buckets: Vec<(i32, f64)> = counts.iter().map(|(i, c)| (*i, f64::from(*c))).collect();
            with_buckets(2, &buckets, (0.0, 0.0))
        };
        let a = histogram(&a);
        let b = histogram(&b);
        let sum = a.add(&b, &mut ignore).unwrap();
        prop_assert!(sum.subtract(&b, &mut ignore).unwrap().equals(&a));
        let counted: f64 = sum.with_schema(-1).positive.iter().map(|bucket| bucket.1).sum();
        prop_assert_eq!(counted, sum.count);
    }
}
