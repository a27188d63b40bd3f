use super::*;
use crate::line::layout::hex::pack;
use proptest::prelude::*;

proptest! {
    #[test]
    fn packer_agrees_with_single_digits_and_refuses_mixed_case(
        values in prop::collection::vec("[0-9a-f]{1,20}|[0-9A-F]{8,17}|[0-9]{8}|[0-9a-fA-Fg@`:/]{8,9}|\\PC{8}", 1..4),
    ) {
        let mut packer = HexPacker::with_capacity(0);
        let mut expected = Vec::new();
        let mut cases = vec![HexCase::Lower, HexCase::Upper];
        for value in &values {
            cases.retain(|case| value.bytes().all(|byte| case.has_digit(byte)));
            prop_assert_eq!(packer.add(value.as_bytes()), cases.first().copied());
            pack(value.as_bytes(), &mut expected);
        }
        if !cases.is_empty() {
            prop_assert_eq!(packer.packed, expected);
        }
    }
}
