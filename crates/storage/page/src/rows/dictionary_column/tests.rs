use super::*;
use crate::codec;
use proptest::prelude::*;

fn encode(values: &[Option<Vec<u8>>]) -> Vec<u8> {
    let mut column = ValueColumn::new(b"name");
    for (set, value) in (0..).zip(values) {
        value.iter().for_each(|value| column.add(set, value));
    }
    assert!(column.of_sets(values.len()).eq(values.iter().map(Option::as_deref)));
    let mut out = SectionWriter::default();
    let mut raw = Vec::new();
    column.write_dictionary(Tag::body(1), values.len(), &mut out).unwrap();
    codec::decompress(out.sections[0].codec, &out.bytes, out.sections[0].raw_len as usize, &mut raw).unwrap();
    raw
}

#[test]
fn codes_are_as_the_format_says() {
    let value = |text: &str| Some(text.as_bytes().to_vec());
    let raw = encode(&[value("ab"), None, value(""), value("ab"), value("")]);
    assert_eq!(raw, [2, 2, 0, b'a', b'b', 1, 0, 1, 2, 3]);
    for wrong in [[2, 0, 1, 1, 3], [1, 0, 1, 1, 3], [1, 0, 1, 2, 4], [1, 0, 0, 2, 2]] {
        assert!(read(&[&raw[..5], &wrong].concat(), 5).is_err(), "{wrong:?}");
    }
}

#[test]
fn a_column_that_restores_to_too_much_is_neither_written_nor_read() {
    let values = vec![Some(vec![7; RESTORED_BYTES_MAX as usize / 10]); 11];
    let mut column = ValueColumn::new(b"name");
    (0..).zip(&values).for_each(|(set, value)| column.add(set, value.as_ref().unwrap()));
    assert!(!column.is_worth_a_dictionary());
    assert!(read(&encode(&values), 11).is_err());
    assert!(read(&encode(&values[..10]), 10).is_ok());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// More than 254 distinct values need a second plane.
    #[test]
    fn values_round_trip(values in prop::collection::vec(prop::option::of(prop::collection::vec(0u8..12, 0..5)), 1..1200)) {
        let texts = read(&encode(&values), values.len()).unwrap();
        prop_assert!((0..values.len()).all(|set| texts.get(set) == values[set].as_deref()));
    }

    #[test]
    fn any_bytes_are_rejected_or_bounded(raw in prop::collection::vec(0u8..4, 0..16), sets in 0usize..5) {
        if let Ok(texts) = read(&raw, sets) {
            prop_assert!(texts.get(sets).is_none() && (0..sets).all(|set| texts.get(set).unwrap_or(&[]).len() < raw.len()));
        }
    }
}
