use super::*;
use proptest::prelude::*;

fn packed<const COUNT: usize>(integers: &[i64; COUNT]) -> Vec<u8> {
    let mut bytes = Vec::new();
    put(integers, &mut bytes);
    bytes
}

#[test]
fn lines_take_no_bits_and_common_zeros_are_left_out() {
    assert_eq!(packed::<129>(&std::array::from_fn(|at| 3 + 7 * at as i64)).len(), 4);
    // Rises of 4096 and -4096 differ in one bit.
    assert_eq!(packed::<129>(&std::array::from_fn(|at| at as i64 % 2 * 4096)).len(), 5 + 128 / 8);
}

#[test]
fn the_largest_rises_are_restored() {
    let integers = [MAGNITUDE_MAX, -MAGNITUDE_MAX, MAGNITUDE_MAX, 1, -MAGNITUDE_MAX, MAGNITUDE_MAX];
    let mut restored = [0; 6];
    take(&mut &packed(&integers)[..], &mut restored).unwrap();
    assert_eq!(restored, integers);
}

proptest! {
    #[test]
    fn integers_are_restored(
        random in any::<[i64; 19]>(), dropped_bits in 10u32..64, zeros in 0u32..20, after in any::<[u8; 9]>(), kept in 0usize..=9,
    ) {
        let integers = random.map(|integer| integer >> dropped_bits >> zeros << zeros);
        let bytes = [&packed(&integers), &after[..kept]].concat();
        let mut input = &bytes[..];
        let mut restored = [0; 19];
        take(&mut input, &mut restored).unwrap();
        prop_assert_eq!((restored, input), (integers, &after[..kept]));
        prop_assert!(take(&mut &bytes[..bytes.len() - kept - 1], &mut restored).is_none());
    }
}
