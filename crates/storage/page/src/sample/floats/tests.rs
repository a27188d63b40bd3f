use super::*;
use proptest::prelude::*;

/// Encodes and decodes `runs`; returns the sizes of heads and planes, and the bits of the decoded values.
fn round_trip(runs: &[Vec<f64>]) -> (usize, usize, Vec<Vec<u64>>) {
    let mut heads = Vec::new();
    let mut planes = Vec::new();
    runs.iter().for_each(|run| encode(run, &mut heads, &mut planes));
    let mut head = heads.as_slice();
    let mut plane = planes.as_slice();
    let columns: Vec<FloatColumn<'_>> =
        runs.iter().map(|run| FloatColumn::take(run.len(), &mut head, &mut plane).unwrap()).collect();
    assert!(head.is_empty() && plane.is_empty());
    let mut floats = Vec::new();
    let decoded = columns.iter().map(|column| {
        column.decode(&mut floats);
        bits_of(&floats)
    });
    let decoded = decoded.collect();
    (heads.len(), planes.len(), decoded)
}

fn bits_of(values: &[f64]) -> Vec<u64> {
    values.iter().map(|value| value.to_bits()).collect()
}

const STALE: f64 = f64::from_bits(0x7ff0_0000_0000_0002);

/// Decimal values with a few exceptions.
fn any_run() -> impl Strategy<Value = Vec<f64>> {
    let exception =
        prop::sample::select(vec![STALE, f64::NAN, f64::INFINITY, f64::NEG_INFINITY, -0.0, 0.1 + 0.2, 1e300]);
    let value = move |exponent: i32| {
        prop_oneof![
            20 => (-100_000i64..100_000).prop_map(move |n| n as f64 / 10f64.powi(exponent)),
            5 => (-100_000i64..100_000).prop_map(move |n| n as f64 * 10f64.powi(-exponent)),
            1 => exception.clone(),
            1 => any::<u64>().prop_map(f64::from_bits),
        ]
    };
    (0i32..12).prop_flat_map(move |exponent| prop::collection::vec(value(exponent), 1..60))
}

proptest! {
    #[test]
    fn all_floats_round_trip(runs in prop::collection::vec(prop::collection::vec(any::<u64>().prop_map(f64::from_bits), 1..30), 0..4)) {
        let expected: Vec<_> = runs.iter().map(|run| bits_of(run)).collect();
        prop_assert_eq!(round_trip(&runs).2, expected);
    }

    #[test]
    fn decimals_round_trip(runs in prop::collection::vec(any_run(), 0..5)) {
        let expected: Vec<_> = runs.iter().map(|run| bits_of(run)).collect();
        prop_assert_eq!(round_trip(&runs).2, expected);
    }

    #[test]
    fn arbitrary_bytes_decode_or_are_refused(heads: Vec<u8>, planes: Vec<u8>, count in 1usize..100) {
        let mut out = Vec::new();
        if let Ok(column) = FloatColumn::take(count, &mut heads.as_slice(), &mut planes.as_slice()) {
            column.decode(&mut out);
            prop_assert_eq!(out.len(), count);
        }
    }
}

#[test]
fn constants_have_no_planes() {
    let (heads, planes, decoded) = round_trip(&[vec![1.0; 200], vec![STALE; 200]]);
    assert!(heads <= 3 + 12 && planes == 0, "{heads} {planes}");
    assert_eq!(decoded, [vec![1f64.to_bits(); 200], vec![STALE.to_bits(); 200]]);
}

#[test]
fn a_counter_with_a_staleness_marker_takes_a_byte_per_value() {
    let mut run: Vec<f64> = (0..200).map(|n| f64::from(n * 50 + n % 7)).collect();
    run.push(STALE);
    let (heads, planes, decoded) = round_trip(std::slice::from_ref(&run));
    assert!(heads <= 18 && planes <= 200, "{heads} {planes}");
    assert_eq!(decoded, [bits_of(&run)]);
}

#[test]
fn seconds_computed_from_milliseconds_take_a_byte_per_value() {
    let run: Vec<f64> = (0..200).map(|n| f64::from(4592 + n * 8 + n % 3) * 0.001).collect();
    let (_, planes, decoded) = round_trip(std::slice::from_ref(&run));
    assert!(planes <= 200, "{planes}");
    assert_eq!(decoded, [bits_of(&run)]);
}
