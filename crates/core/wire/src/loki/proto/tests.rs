use super::*;
use proptest::prelude::*;

/// The messages as the `prost` crate encodes them, to compare with.
#[derive(Clone, PartialEq, prost::Message)]
struct PushTwin {
    #[prost(message, repeated, tag = "1")]
    streams: Vec<StreamTwin>,
}
#[derive(Clone, PartialEq, prost::Message)]
struct StreamTwin {
    #[prost(string, tag = "1")]
    labels: String,
    #[prost(message, repeated, tag = "2")]
    entries: Vec<EntryTwin>,
    #[prost(uint64, tag = "3")]
    hash: u64,
}
#[derive(Clone, PartialEq, prost::Message)]
struct EntryTwin {
    #[prost(message, optional, tag = "1")]
    timestamp: Option<TimestampTwin>,
    #[prost(bytes = "vec", tag = "2")]
    line: Vec<u8>,
    #[prost(message, repeated, tag = "3")]
    metadata: Vec<PairTwin>,
}
#[derive(Clone, PartialEq, prost::Message)]
struct TimestampTwin {
    #[prost(int64, tag = "1")]
    seconds: i64,
    #[prost(int32, tag = "2")]
    nanos: i32,
}
#[derive(Clone, PartialEq, prost::Message)]
struct PairTwin {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

fn request(entry: EntryTwin, labels: &str) -> Vec<u8> {
    let stream = StreamTwin { labels: labels.into(), entries: vec![entry], hash: 7 };
    prost::Message::encode_to_vec(&PushTwin { streams: vec![stream] })
}

#[test]
fn timestamps_are_checked_and_may_be_missing() {
    let body = request(EntryTwin::default(), "{a=\"b\"}");
    let read = push(&body).unwrap();
    assert_eq!(read.entries(&read.streams()[0]).next().unwrap().ts_ns, MISSING_TS_NS);
    let error = |seconds, nanos| {
        let timestamp = Some(TimestampTwin { seconds, nanos });
        push(&request(EntryTwin { timestamp, ..EntryTwin::default() }, "{}")).unwrap_err().to_string()
    };
    assert_eq!(error(5, -1), "timestamp: seconds:5 nanos:-1 : nanos not in range [0, 1e9)");
    assert!(error(i64::MAX, 0).ends_with("after 10000-01-01"));
    assert!(error(i64::MIN, 0).ends_with("before 0001-01-01"));
}

#[test]
fn damage_is_reported_before_invalid_labels() {
    let mut body = request(EntryTwin::default(), "{");
    assert_eq!(
        push(&body).unwrap_err().to_string(),
        "couldn't parse labels: 1:2: parse error: unexpected end of input inside braces"
    );
    body.extend_from_slice(b"\x0a\x09cut");
    assert_eq!(push(&body).unwrap_err().to_string(), "unexpected EOF");
    assert_eq!(push(b"\x08\x01").unwrap_err().to_string(), "proto: wrong wireType = 0 for field Streams");
}

proptest! {
    #[test]
    fn decodes_what_prost_encodes(
        streams in proptest::collection::vec(proptest::collection::vec((
            any::<i32>(), 0i32..1_000_000_000, proptest::collection::vec(any::<u8>(), 0..12),
            proptest::collection::vec((proptest::collection::vec(any::<u8>(), 0..4), proptest::collection::vec(any::<u8>(), 0..4)), 0..3),
        ), 0..5), 0..4),
    ) {
        let twin = PushTwin { streams: streams.iter().enumerate().map(|(at, entries)| StreamTwin {
            labels: format!("{{n=\"{at}\"}}"), hash: 0,
            entries: entries.iter().map(|(seconds, nanos, line, metadata)| EntryTwin {
                timestamp: Some(TimestampTwin { seconds: i64::from(*seconds), nanos: *nanos }), line: line.clone(),
                metadata: metadata.iter().map(|(name, value)| PairTwin { name: name.clone(), value: value.clone() }).collect(),
            }).collect(),
        }).collect() };
        let body = prost::Message::encode_to_vec(&twin);
        let read = push(&body).unwrap();
        prop_assert_eq!(read.streams().len(), streams.len());
        for (stream, (at, entries)) in read.streams().iter().zip(streams.iter().enumerate()) {
            prop_assert_eq!(&stream.labels, &vec![("n".into(), at.to_string().into())]);
            prop_assert_eq!(stream.entry_count(), entries.len());
            for (entry, (seconds, nanos, line, metadata)) in read.entries(stream).zip(entries) {
                prop_assert_eq!(entry.ts_ns, i64::from(*seconds) * 1_000_000_000 + i64::from(*nanos));
                prop_assert_eq!(entry.line, line.as_slice());
                let pairs: Vec<_> = entry.metadata.iter().map(|(n, v)| (n.to_vec(), v.to_vec())).collect();
                prop_assert_eq!(&pairs, metadata);
            }
        }
        for cut in 0..body.len() {
            let _ = push(&body[..cut]);
        }
    }

    #[test]
    fn the_fast_path_decodes_the_same_entries(
        seconds in prop_oneof![any::<i64>(), 0i64..10_000_000_000], nanos in -1i32..1_000_000_001,
        line in proptest::collection::vec(any::<u8>(), 0..20),
        changes in proptest::collection::vec((0usize..40, any::<u8>()), 0..3),
    ) {
        let timestamp = Some(TimestampTwin { seconds, nanos });
        let metadata = vec![PairTwin { name: b"a".into(), value: b"b".into() }];
        let mut fast = prost::Message::encode_to_vec(&EntryTwin { timestamp, line, metadata });
        for (at, byte) in changes {
            fast.get_mut(at).into_iter().for_each(|old| *old = byte);
        }
        // An unknown field in front disables the fast path.
        let slow = [b"\x78\x01", fast.as_slice()].concat();
        let read = |bytes: &[u8]| {
            let mut builder = PushBuilder::default();
            entry(bytes, &DecodeBudget::new(bytes.len()), &mut builder).map_err(|error| error.to_string())?;
            Ok::<_, String>(format!("{:?}", builder.build()))
        };
        prop_assert_eq!(read(&fast), read(&slow));
    }

    #[test]
    fn any_bytes_are_decoded_or_refused(body in proptest::collection::vec(any::<u8>(), 0..80)) {
        let _ = push(&body);
    }
}

#[test]
fn empty_messages_do_not_fill_the_memory() {
    let stream = |entry: &[u8], count: usize| {
        let mut stream = Vec::new();
        let mut body = Vec::new();
        crate::protobuf::put_bytes(&mut stream, 1, b"{a=\"b\"}");
        stream.extend(entry.repeat(count));
        crate::protobuf::put_bytes(&mut body, 1, &stream);
        body
    };
    // An empty entry, and one with an empty pair of metadata.
    for entry in [&b"\x12\x00"[..], b"\x12\x02\x1a\x00"] {
        assert_eq!(push(&stream(entry, 1000)).unwrap().entry_count(), 1000);
        assert_eq!(push(&stream(entry, 600_000)).unwrap_err().kind(), base::ErrorKind::Limit);
    }
}
