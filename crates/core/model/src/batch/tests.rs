use super::*;
use crate::labels::Labels;
use crate::row::RowRef;
use futures_util::FutureExt as _;
use proptest::prelude::*;

fn sample() -> Batch {
    let mut builder = BatchBuilder::new(Tenant::new("t1").unwrap(), Signal::Line, 7);
    let metadata = Labels::from_pairs([("trace_id", "abc")]);
    for (app, count) in [("a", 2), ("b", 0), ("c", 1)] {
        let labels = Labels::from_pairs([("app", app)]);
        let lines = (0..count).map(|n| RowRef { ts_ns: n - 1, body: b"x\xff", metadata: metadata.as_ref() });
        builder.add_rows(labels.as_ref(), lines);
    }
    builder.build()
}

#[test]
fn decodes_what_was_built() {
    let built = sample();
    let read = Batch::decode(built.bytes().clone()).unwrap();
    assert_eq!((read.tenant(), read.received_ns()), (built.tenant(), 7));
    assert_eq!((read.stream_count(), read.row_count()), (2, 3));
    let texts: Vec<_> = read.streams().map(|s| (s.labels.to_string(), s.rows().count())).collect();
    assert_eq!(texts, [("{app=\"a\"}".to_owned(), 2), ("{app=\"c\"}".to_owned(), 1)]);
    let line = read.streams().next().unwrap().rows().next().unwrap();
    assert_eq!(
        (line.ts_ns, line.body, line.metadata.get("trace_id")),
        (-1, b"x\xff".as_slice(), Some("abc"))
    );
}

/// Write-ahead logs hold these bytes, so they must be readable forever.
#[test]
fn golden_bytes() {
    let mut golden = b"TFB\x02\x00\x07\0\0\0\0\0\0\0\x02t1".to_vec();
    golden.extend_from_slice(b"\x06\0\0\0\x02\0\0\0\x04\0\0\0\x14\0\0\0x\xffx\xff");
    // Rows: difference to the previous timestamp (zigzag), length, number of the metadata set, the set at first use.
    golden.extend_from_slice(b"\x01\x02\x01\x0d\x08trace_id\x03abc\x02\x02\x01\x03app\x01a");
    golden.extend_from_slice(b"\x06\0\0\0\x01\0\0\0\x02\0\0\0\x11\0\0\0x\xff");
    golden.extend_from_slice(b"\x01\x02\x01\x0d\x08trace_id\x03abc\x03app\x01c");
    assert_eq!(sample().bytes(), &golden);
    assert_eq!(Batch::decode(golden.into()).unwrap().row_count(), 3);
}

#[test]
fn version_1_is_read() {
    let row = |ts: &[u8; 8]| [ts, b"\x02x\xff\x0d\x08trace_id\x03abc".as_slice()].concat();
    let minus_one = [0xff; 8];
    let mut golden = b"TFB\x01\x00\x07\0\0\0\0\0\0\0\x02t1".to_vec();
    golden.extend_from_slice(b"\x06\x03app\x01a\x02\x32");
    golden.extend_from_slice(&[row(&minus_one), row(&[0; 8])].concat());
    golden.extend_from_slice(b"\x06\x03app\x01c\x01\x19");
    golden.extend_from_slice(&row(&minus_one));
    assert_eq!(Batch::decode(golden.clone().into()).unwrap().bytes(), sample().bytes());
    for cut in 0..golden.len() {
        let decoded = Batch::decode(Bytes::copy_from_slice(&golden[..cut]));
        assert!(decoded.is_err() || decoded.unwrap().stream_count() < 2, "cut at {cut}");
    }
}

/// Two streams with lines that repeat each other.
fn compressible() -> Batch {
    let mut builder = BatchBuilder::new(Tenant::new("t1").unwrap(), Signal::Line, 7);
    for app in ["a", "b"] {
        let row = |ts_ns| RowRef { ts_ns, body: b"GET /cart 200", metadata: LabelsRef::EMPTY };
        builder.add_rows(Labels::from_pairs([("app", app)]).as_ref(), (0..20).map(row));
    }
    builder.build()
}

fn compress(batch: &Batch) -> Bytes {
    batch.compress(&Pool::inline(), Compression::Small).now_or_never().unwrap().unwrap()
}

#[test]
fn version_3_is_read() {
    let golden = Bytes::from_static(include_bytes!("version-3.bin"));
    assert_eq!(Batch::decode(golden.clone()).unwrap().bytes(), compressible().bytes());
    assert_eq!(Batch::owner(&golden).unwrap(), (Signal::Line, Tenant::new("t1").unwrap()));
    assert_eq!(Batch::decompressed_bytes(&golden).unwrap(), compressible().bytes().len() - 16);
    for cut in 0..golden.len() {
        assert!(Batch::decode(golden.slice(..cut)).is_err(), "cut at {cut}");
    }
    let two_frames = [&golden[..], &golden[16..]].concat();
    assert!(Batch::decode(two_frames.into()).is_err());
    let four_gigabytes = [&golden[..16], b"\x28\xb5\x2f\xfd\xa0\xff\xff\xff\xff\x01\0\0"].concat();
    let error = Batch::decode(four_gigabytes.into()).unwrap_err();
    assert!(error.to_string().contains("4294967295 bytes, limit"), "{error}");
}

#[test]
fn a_batch_is_compressed_once_and_its_parts_anew() {
    let sent = compress(&compressible());
    assert!(Batch::is_compressed(&sent) && sent.len() * 4 < compressible().bytes().len());
    let received = Batch::decode(sent.clone()).unwrap();
    assert_eq!(compress(&received).as_ptr(), sent.as_ptr());
    let halves = received.split(|stream| stream.fingerprint()).into_iter().map(|part| part.batch);
    for part in halves.chain([received.without_streams(&[0])]) {
        assert_eq!(Batch::decode(compress(&part)).unwrap().bytes(), part.bytes());
        assert_eq!(part.row_count(), 20);
    }
}

#[test]
fn small_and_random_batches_stay_as_they_are() {
    let noise: Vec<u8> =
        (0..500u64).flat_map(|at| xxhash_rust::xxh3::xxh3_64(&at.to_le_bytes()).to_le_bytes()).collect();
    let mut builder = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
    builder.add_rows(LabelsRef::EMPTY, [RowRef { ts_ns: 1, body: &noise, metadata: LabelsRef::EMPTY }]);
    for batch in [sample(), builder.build()] {
        assert_eq!(compress(&batch), batch.bytes());
        assert_eq!(Batch::decompressed_bytes(batch.bytes()).unwrap(), 0);
    }
}

#[test]
fn lengths_that_do_not_agree_are_refused() {
    let golden = sample().bytes().to_vec();
    // Number of rows and length of bodies of the first stream; length and set of its first row.
    for (at, to) in [(20, 1), (20, 3), (24, 3), (24, 5), (37, 3), (38, 2)] {
        let mut bytes = golden.clone();
        bytes[at] = to;
        assert!(Batch::decode(bytes.into()).is_err(), "byte {at} as {to}");
    }
}

#[test]
fn adding_row_by_row_makes_the_same_batch() {
    let mut builder = BatchBuilder::new(Tenant::new("t1").unwrap(), Signal::Line, 7);
    for stream in sample().streams() {
        stream.rows().for_each(|line| builder.add_row(line));
        builder.end_stream(stream.labels);
        builder.end_stream(LabelsRef::EMPTY);
    }
    assert_eq!(builder.build().bytes(), sample().bytes());
}

#[test]
fn builder_and_decoder_count_the_same_row_bytes() {
    let built = sample();
    let read = Batch::decode(built.bytes().clone()).unwrap();
    let bytes = |batch: &Batch| batch.streams().map(|stream| stream.row_bytes()).collect::<Vec<_>>();
    assert_eq!(bytes(&built), [2 * (2 + 11), 2 + 11]);
    assert_eq!(bytes(&read), bytes(&built));
    assert_eq!(bytes(&built.without_streams(&[0])), [2 + 11]);
}

#[test]
fn a_reused_buffer_holds_nothing_of_its_last_batch() {
    let build = |text: &[u8]| {
        let mut builder = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
        builder.reserve(100 << 10);
        let row = RowRef { ts_ns: 1, body: text, metadata: LabelsRef::EMPTY };
        builder.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), [row]);
        builder.build()
    };
    let first = build(&[b'x'; 90_000]);
    let expected = first.bytes().to_vec();
    drop(first);
    for text in [b"y".as_slice(), &[b'x'; 90_000]] {
        let first = build(text);
        let second = build(text);
        assert_eq!(first.bytes(), second.bytes());
        assert_eq!(Batch::decode(first.bytes().clone()).unwrap().row_count(), 1);
    }
    assert_eq!(build(&[b'x'; 90_000]).bytes(), &expected);
}

#[test]
fn splits_by_stream_and_keeps_positions() {
    let mut builder = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
    for number in 0..7 {
        let row = RowRef { ts_ns: number, body: b"x", metadata: LabelsRef::EMPTY };
        builder.add_rows(Labels::from_pairs([("n", number.to_string().as_str())]).as_ref(), [row]);
    }
    let whole = builder.build();
    let number = |stream: &BatchStream<'_>| stream.labels.get("n").unwrap().parse::<usize>().unwrap();
    let parts = whole.split(|stream| number(stream) % 3);
    assert_eq!(parts.iter().map(|part| part.key).collect::<Vec<_>>(), [0, 1, 2]);
    assert_eq!(
        parts.iter().map(|part| part.positions.clone()).collect::<Vec<_>>(),
        [vec![0, 3, 6], vec![1, 4], vec![2, 5]]
    );
    for part in &parts {
        let read = Batch::decode(part.batch.bytes().clone()).unwrap();
        assert_eq!((read.received_ns(), read.row_count()), (7, part.batch.row_count()));
        assert_eq!(read.streams().map(|stream| number(&stream)).collect::<Vec<_>>(), part.positions);
    }
    let [only] = whole.split(|_| ()).try_into().unwrap();
    assert_eq!(only.batch.bytes(), whole.bytes());
}

#[test]
fn chunks_are_small_enough_and_have_all_rows() {
    let mut builder = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
    for (number, rows) in [1, 50, 2, 0, 3].into_iter().enumerate() {
        let row = |ts_ns| RowRef { ts_ns, body: &[b'x'; 40], metadata: LabelsRef::EMPTY };
        builder
            .add_rows(Labels::from_pairs([("n", number.to_string().as_str())]).as_ref(), (0..rows).map(row));
    }
    let whole = builder.build();
    let rows = |batch: &Batch| -> Vec<(String, i64)> {
        let of = |stream: BatchStream<'_>| {
            let labels = stream.labels.to_string();
            stream.rows().map(move |row| (labels.clone(), row.ts_ns)).collect::<Vec<_>>()
        };
        batch.streams().flat_map(of).collect()
    };
    for bytes_max in [200, 500, 1_000, 10_000] {
        let chunks = whole.chunks(bytes_max);
        assert!(chunks.iter().all(|chunk| chunk.batch.bytes().len() <= bytes_max));
        assert!(chunks.iter().all(|chunk| chunk.positions.len() == chunk.batch.stream_count()));
        assert_eq!(chunks.iter().flat_map(|chunk| rows(&chunk.batch)).collect::<Vec<_>>(), rows(&whole));
        assert_eq!(chunks.len() == 1, bytes_max == 10_000);
    }
}

#[test]
fn leaves_streams_out() {
    let left = sample().without_streams(&[0]);
    assert_eq!((left.stream_count(), left.row_count()), (1, 1));
    assert_eq!(Batch::decode(left.bytes().clone()).unwrap().row_count(), 1);
}

#[test]
fn any_cut_is_refused() {
    let bytes = sample().bytes().clone();
    for cut in 0..bytes.len() {
        let decoded = Batch::decode(bytes.slice(..cut));
        assert!(decoded.is_err() || decoded.unwrap().stream_count() < 2, "cut at {cut}");
    }
}

/// Rows with timestamps in any order: timestamp, body, number of the metadata set. Some sets repeat often.
fn rows() -> impl Strategy<Value = Vec<(i64, Vec<u8>, u16)>> {
    let set = prop_oneof![0u16..3, 0u16..200];
    prop::collection::vec((any::<i64>(), prop::collection::vec(any::<u8>(), 0..40), set), 1..60)
}

proptest! {
    #[test]
    fn rows_come_back(streams in prop::collection::vec(rows(), 0..5)) {
        let set = |number: u16| match number {
            0 => Labels::default(),
            _ => Labels::from_pairs([("level", number.to_string().as_str())]),
        };
        let mut builder = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
        for (app, rows) in streams.iter().enumerate() {
            for (ts_ns, body, number) in rows {
                builder.add_row(RowRef { ts_ns: *ts_ns, body, metadata: set(*number).as_ref() });
            }
            builder.end_stream(Labels::from_pairs([("app", app.to_string().as_str())]).as_ref());
        }
        let built = builder.build();
        let read = Batch::decode(built.bytes().clone()).unwrap();
        prop_assert_eq!(read.stream_count(), streams.len());
        for (stream, rows) in read.streams().zip(&streams) {
            prop_assert_eq!(stream.row_count, rows.len() as u64);
            let decoded = stream.rows().map(|row| (row.ts_ns, row.body.to_vec(), row.metadata.to_owned()));
            let expected = rows.iter().map(|(ts_ns, body, number)| (*ts_ns, body.clone(), set(*number)));
            prop_assert_eq!(decoded.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
        }
        let bytes = |batch: &Batch| batch.streams().map(|stream| stream.row_bytes()).collect::<Vec<_>>();
        prop_assert_eq!(bytes(&built), bytes(&read));
    }

    #[test]
    fn damaged_bytes_never_panic(at in 0usize..200, to: u8) {
        let mut bytes = sample().bytes().to_vec();
        let at = at % bytes.len();
        bytes[at] = to;
        if let Ok(batch) = Batch::decode(bytes.into()) {
            prop_assert_eq!(batch.streams().map(|s| s.rows().count() as u64).sum::<u64>(), batch.row_count());
        }
    }
}
