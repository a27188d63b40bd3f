use super::*;
use proptest::prelude::*;

fn fields(bytes: &[u8]) -> Result<Vec<(u32, FieldValue<'_>)>, String> {
    let mut reader = FieldReader::new(bytes, "Message");
    let mut out = Vec::new();
    while let Some(field) = reader.next_field().map_err(|error| error.to_string())? {
        out.push(field);
    }
    Ok(out)
}

/// A message that the `prost` crate decodes and encodes, to compare with.
#[derive(Clone, PartialEq, prost::Message)]
struct Twin {
    #[prost(uint64, tag = "1")]
    number: u64,
    #[prost(bytes = "vec", tag = "2")]
    bytes: Vec<u8>,
    #[prost(fixed64, tag = "3")]
    fixed64: u64,
    #[prost(fixed32, tag = "300")]
    fixed32: u32,
    #[prost(bytes = "vec", repeated, tag = "5")]
    many: Vec<Vec<u8>>,
}

#[test]
fn errors_are_those_of_gos_decoder() {
    assert_eq!(error_text(b"\xff\xff\xff"), "unexpected EOF");
    assert_eq!(error_text(b"\x0a\x05abc"), "unexpected EOF");
    assert_eq!(error_text(&[0xff; 12]), "proto: integer overflow");
    assert_eq!(error_text(b"\x00\x01"), "proto: Message: illegal tag 0 (wire type 0)");
    assert_eq!(error_text(b"\x0c"), "proto: Message: wiretype end group for non-group");
    assert_eq!(error_text(b"\x0f"), "proto: illegal wireType 7");
    let length = b"\x0a\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01";
    assert_eq!(error_text(length), "proto: negative length found during unmarshaling");
    assert_eq!(
        FieldValue::Varint(1).bytes("Labels").unwrap_err().to_string(),
        "proto: wrong wireType = 0 for field Labels"
    );
}

#[test]
fn groups_are_skipped_and_bounded() {
    // group 1 { varint field 2, group 3 {} } then field 4
    assert_eq!(fields(b"\x0b\x10\x07\x1b\x1c\x0c\x20\x09").unwrap(), [(4, FieldValue::Varint(9))]);
    assert_eq!(error_text(&[0x0b; 50]), "unexpected EOF");
    assert_eq!(error_text(&[0x0b; 500]), "proto: Message: groups nested too deep");
}

fn error_text(bytes: &[u8]) -> String {
    fields(bytes).unwrap_err()
}

proptest! {
    #[test]
    fn decodes_what_prost_encodes(
        number: u64, fixed64: u64, fixed32: u32,
        bytes in proptest::collection::vec(any::<u8>(), 0..20),
        many in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..5), 0..4),
    ) {
        let twin = Twin { number, bytes, fixed64, fixed32, many };
        let encoded = prost::Message::encode_to_vec(&twin);
        let mut read = Twin::default();
        for (tag, value) in fields(&encoded).unwrap() {
            match tag {
                1 => read.number = value.varint("").unwrap(),
                2 => read.bytes = value.bytes("").unwrap().to_vec(),
                3 => read.fixed64 = value.fixed64("").unwrap(),
                300 => read.fixed32 = value.fixed32("").unwrap(),
                5 => read.many.push(value.bytes("").unwrap().to_vec()),
                other => prop_assert!(false, "field {other}"),
            }
        }
        prop_assert_eq!(read, twin);
    }

    #[test]
    fn prost_decodes_what_is_encoded(number: u64, bytes in proptest::collection::vec(any::<u8>(), 0..20)) {
        let mut out = Vec::new();
        put_varint(&mut out, 1, number);
        put_bytes(&mut out, 2, &bytes);
        let twin: Twin = prost::Message::decode(out.as_slice()).unwrap();
        prop_assert_eq!((twin.number, twin.bytes), (number, bytes));
    }

    #[test]
    fn any_bytes_are_decoded_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..100)) {
        let _ = fields(&bytes);
    }
}

#[test]
fn parts_of_a_message_are_short_and_make_up_the_whole() {
    let mut message = Vec::new();
    for length in [10, 10, 500, 30, 1] {
        put_bytes(&mut message, 1, &vec![7; length]);
    }
    put_varint(&mut message, 2, 300);
    let parts = split(&message, 50).unwrap();
    assert_eq!(parts.concat(), message);
    assert_eq!(parts.iter().map(|part| part.len()).collect::<Vec<_>>(), [24, 503, 38]);
    assert_eq!(split(&message, 1 << 20).unwrap(), [&message[..]]);
    assert_eq!(split(b"", 50).unwrap(), [b""], "an empty message is one, too");
    assert!(split(b"\x0a\x09x", 50).is_err());
}

#[test]
fn nested_messages_of_any_length_are_written_in_place() {
    for length in [0, 1, 125, 126, 127, 128, 16_380, 16_383, 16_384, 3 << 20] {
        let content: Vec<u8> = (0..length).map(|at| at as u8).collect();
        let with_length = |number: u8, bytes: &[u8]| {
            let mut out = vec![number << 3 | 2];
            varint::put_bytes(&mut out, bytes);
            out
        };
        let mut out = vec![7];
        put_message(&mut out, 1, |out| put_message(out, 2, |out| out.extend_from_slice(&content)));
        assert!(out == [vec![7], with_length(1, &with_length(2, &content))].concat(), "{length}");
    }
}
