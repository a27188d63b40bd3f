use super::*;
use crate::batch::BatchBuilder;

fn sample() -> LogCopy {
    let batch = BatchBuilder::new(Tenant::new("t1").unwrap(), Signal::Span, 7).build().bytes().clone();
    LogCopy { log: LogName(0x0123), segment: 2, sequence: 3, batch }
}

/// Logs of copies hold these bytes, so they must be readable forever.
#[test]
fn golden_bytes() {
    let mut golden =
        b"TFC\x01\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x23\x02\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0".to_vec();
    golden.extend_from_slice(b"TFB\x02\x02\x07\0\0\0\0\0\0\0\x02t1");
    assert_eq!(sample().encode(), golden);
    let read = LogCopy::decode(golden.into()).unwrap();
    assert_eq!(read, sample());
    assert_eq!(read.owner().unwrap(), (Signal::Span, Tenant::new("t1").unwrap()));
}

#[test]
fn damaged_copies_are_refused() {
    let bytes = sample().encode();
    for end in 0..HEADER_BYTES {
        assert!(LogCopy::decode(bytes.slice(..end)).is_err(), "{end}");
    }
    for end in HEADER_BYTES..bytes.len() {
        assert!(LogCopy::decode(bytes.slice(..end)).unwrap().owner().is_err(), "{end}");
    }
}

#[test]
fn names_are_read_as_written() {
    let name = LogName(0xabc);
    assert_eq!(name.to_string().parse::<LogName>().unwrap(), name);
    assert!("xyz".parse::<LogName>().is_err());
}
