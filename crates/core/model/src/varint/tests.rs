use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn integers_read_back(value in any::<u64>(), bits in 0u32..64, after in proptest::collection::vec(any::<u8>(), 0..12)) {
        let value = value >> bits;
        let mut bytes = Vec::new();
        put(&mut bytes, value);
        prop_assert_eq!(bytes.len(), len(value));
        let mut long = Vec::new();
        put_long(&mut long, value);
        prop_assert_eq!(&long, &bytes);
        bytes.extend_from_slice(&after);
        let mut rest = bytes.as_slice();
        prop_assert_eq!(take(&mut rest), Some(value));
        prop_assert_eq!(rest, after.as_slice());
    }

    #[test]
    fn a_word_holds_the_same_bytes(value in 0..1u64 << 56, bits in 0u32..56) {
        let value = value >> bits;
        let mut bytes = Vec::new();
        put(&mut bytes, value);
        let (word, len) = to_word(value);
        prop_assert_eq!(&word.to_le_bytes()[..len as usize], bytes.as_slice());
        prop_assert_eq!(word.checked_shr(8 * len).unwrap_or(0), 0);
    }

    #[test]
    fn all_ways_to_read_agree(bytes in proptest::collection::vec(prop_oneof![any::<u8>(), 0x80u8..], 0..14)) {
        let mut rest = bytes.as_slice();
        let mut expected_rest = bytes.as_slice();
        prop_assert_eq!(take(&mut rest), take_bytewise(&mut expected_rest));
        prop_assert_eq!(rest, expected_rest);
    }
}
