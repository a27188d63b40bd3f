use super::*;
use proptest::prelude::*;

const ALL: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

fn record(offset: i64, text: &str) -> Record {
    let headers = headers(&[("a", "b"), ("X-Scope-OrgID", "shop")]);
    Record { offset, time_ms: 1000 - offset, key: "k".into(), value: text.to_owned().into(), headers }
}

/// A batch at `offset` whose bytes `change` has altered before the checksum was made.
fn batch(offset: i64, text: &str, change: impl Fn(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = encode(&[record(0, text)], Compression::None).unwrap();
    change(&mut bytes);
    let length = (bytes.len() - LENGTH_END) as i32;
    let sum = checksum(&bytes[CHECKSUM_END..]);
    bytes[..OFFSET_END].copy_from_slice(&offset.to_be_bytes());
    bytes[OFFSET_END..LENGTH_END].copy_from_slice(&length.to_be_bytes());
    bytes[CHECKSUM_START..CHECKSUM_END].copy_from_slice(&sum);
    bytes
}

fn values(bytes: Vec<u8>, aborted: &[AbortedTransaction]) -> Vec<Bytes> {
    let records = Batches::new(bytes.into(), aborted.to_vec()).flat_map(|batch| batch.records.unwrap());
    records.map(|record| record.unwrap().value).collect()
}

#[test]
fn records_come_back_in_each_compression() {
    let records = [record(0, "one"), record(1, &"two".repeat(50_000))];
    for compression in ALL {
        let bytes = encode(&records, compression).unwrap();
        let mut batches = Batches::new([&bytes[..], &bytes[..70]].concat().into(), Vec::new());
        let batch = batches.next().unwrap();
        assert_eq!(batch.end, Some(2));
        assert_eq!(batch.records.unwrap().collect::<Result<Vec<_>>>().unwrap(), records);
        assert!(batches.next().is_none(), "a batch that is cut off is fetched again");
    }
    assert_eq!(records[0].header("x-scope-orgid").unwrap(), "shop");
}

#[test]
fn snappy_of_java_has_blocks() {
    let bytes = batch(0, "one", |bytes| {
        let mut body = Writer(b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec());
        for block in bytes.split_off(HEADER_BYTES).chunks(9) {
            body.bytes(&snap::raw::Encoder::new().compress_vec(block).unwrap());
        }
        bytes.extend(body.0);
        bytes[CHECKSUM_END + 1] = Compression::Snappy as u8;
    });
    assert_eq!(values(bytes, &[]), ["one"]);
}

#[test]
fn aborted_transactions_and_markers_have_no_records() {
    let of = |offset, text, producer: i64, attributes: i16| {
        batch(offset, text, |bytes| {
            bytes[CHECKSUM_END + 1] = (TRANSACTIONAL | attributes) as u8;
            bytes[43..51].copy_from_slice(&producer.to_be_bytes());
        })
    };
    let batches = [
        of(0, "before", 7, 0),
        of(1, "commit", 7, CONTROL),
        of(2, "aborted", 7, 0),
        of(3, "of another", 8, 0),
        of(4, "abort", 7, CONTROL),
        of(5, "after", 7, 0),
    ];
    let aborted = AbortedTransaction { producer: 7, first_offset: 2 };
    assert_eq!(values(batches.concat(), &[aborted]), ["before", "of another", "after"]);
}

#[test]
fn damage_never_skips_other_batches() {
    let read = |at: usize| {
        let mut bytes = batch(5, "one", |_| {});
        bytes[at] ^= 0x40;
        let batch = Batches::new(bytes.into(), Vec::new()).next().unwrap();
        (batch.end, batch.records.is_err())
    };
    assert_eq!(read(HEADER_BYTES + 3), (Some(6), true));
    assert_eq!(read(CHECKSUM_END + 3), (None, true), "the number of offsets is damaged");
}

#[test]
fn a_batch_cannot_grow_without_bound() {
    let huge = Record { value: vec![0; RECORDS_BYTES_MAX as usize].into(), ..Record::default() };
    let bytes = encode(&[huge], Compression::Zstd).unwrap();
    assert!(Batches::new(bytes.into(), Vec::new()).next().unwrap().records.is_err());
}

proptest! {
    #[test]
    fn no_bytes_cause_a_panic(changes in prop::collection::vec((CHECKSUM_END..100usize, any::<u8>()), 1..6), offset: i64) {
        let change = |bytes: &mut Vec<u8>| changes.iter().for_each(|(at, byte)| bytes[*at] = *byte);
        for batch in Batches::new(batch(offset, "a line that is long enough", change).into(), Vec::new()) {
            batch.records.into_iter().flatten().flatten().for_each(|record| _ = (record.header("a"), record.time_ns(3)));
        }
    }
}
