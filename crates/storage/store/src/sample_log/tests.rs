use super::*;
use model::sample::{exemplar_body, float_body};
use model::{Batch, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use proptest::prelude::*;

const SECOND_NS: i64 = 1_000_000_000;

fn batch(tenant: &str, samples: &[(&str, i64, f64)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::new(tenant).unwrap(), Signal::Sample, 7);
    for (series, ts_ns, value) in samples {
        let row = RowRef { ts_ns: *ts_ns, body: &float_body(*value), metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("__name__", *series)]).as_ref(), [row]);
    }
    batch.build()
}

/// Writes `batch` to `segment` as the store does, and returns the payloads.
fn write(series: &mut LoggedSeries, batch: &Batch, segment: u64) -> Vec<bytes::Bytes> {
    let mut payloads = Vec::new();
    loop {
        let record = series.encode(batch);
        payloads.push(record.payload.clone());
        if series.add_written(record, segment) {
            return payloads;
        }
    }
}

#[test]
fn golden_bytes() {
    let mut series = LoggedSeries::default();
    write(&mut series, &batch("t", &[("other", 0, 1.0)]), 3);
    let first = batch("t", &[("a", SECOND_NS, 5.0), ("b", SECOND_NS, 0.25), ("c", SECOND_NS + 1, 0.1 + 0.2)]);
    let first = write(&mut series, &first, 3).remove(0);
    let mut golden = b"TFS\x01\x03\x07\0\0\0\0\0\0\0\x01t".to_vec();
    // Number 0 with labels, 1 s = 1000 ms, the integer 5.
    golden.extend_from_slice(b"\x01\x0b\x08__name__\x01a\xa0\x1f\x28");
    // The next number, the same time, 25 hundredths.
    golden.extend_from_slice(b"\x09\x0b\x08__name__\x01b\x00\xc9\x01");
    // An exact time and all bits of the value.
    golden.extend_from_slice(
        b"\x09\x0b\x08__name__\x01c\x01\x01\xca\x9a\x3b\0\0\0\0\x03\x34\x33\x33\x33\x33\x33\xd3\x3f",
    );
    assert_eq!(first, golden);
    let second = write(&mut series, &batch("t", &[("b", 2 * SECOND_NS, 0.001)]), 3).remove(0);
    assert_eq!(second[..], b"TFS\x01\x03\x07\0\0\0\0\0\0\0\x01t\x08\xc0\x3e\x0a"[..]);
    let mut reader = SeriesLogReader::new(Signal::Sample);
    reader.decode(3, &golden).unwrap();
    let read = reader.decode(3, &second).unwrap();
    assert_eq!(read.bytes(), batch("t", &[("b", 2 * SECOND_NS, 0.001)]).bytes());
}

#[test]
fn references_hold_in_their_segment_only() {
    let mut series = LoggedSeries::default();
    let mut reader = SeriesLogReader::new(Signal::Sample);
    let samples = batch("t", &[("a", SECOND_NS, 1.0)]);
    for segment in [1, 1, 1, 2, 2] {
        let payloads = write(&mut series, &samples, segment);
        let read: Vec<Batch> =
            payloads.iter().map(|payload| reader.decode(segment, payload).unwrap()).collect();
        let (last, before) = read.split_last().unwrap();
        assert_eq!(last.bytes(), samples.bytes());
        assert!(before.iter().all(Batch::is_empty), "written again behind it");
    }
    // A segment is read without those before it.
    let last = series.encode(&samples).payload;
    assert!(last.len() < 30, "{} bytes", last.len());
    assert_eq!(
        SeriesLogReader::new(Signal::Sample).decode(2, &last).unwrap().row_count(),
        0,
        "its labels are damaged"
    );
}

#[test]
fn labels_of_a_record_that_is_not_written_yet_are_not_referred_to() {
    let mut series = LoggedSeries::default();
    write(&mut series, &batch("t", &[]), 1);
    let samples = batch("t", &[("a", SECOND_NS, 1.0)]);
    let first = series.encode(&samples);
    let second = series.encode(&samples);
    let mut reader = SeriesLogReader::new(Signal::Sample);
    assert_eq!(reader.decode(1, &second.payload).unwrap().row_count(), 1);
    assert!(series.add_written(second, 1) && series.add_written(first, 1));
    let third = series.encode(&samples);
    assert_eq!(reader.decode(1, &third.payload).unwrap().row_count(), 1);
}

fn value() -> impl Strategy<Value = f64> {
    prop_oneof![
        any::<u64>().prop_map(f64::from_bits),
        (-1_000_000i64..1_000_000).prop_map(|value| value as f64),
        (-1_000_000i64..1_000_000).prop_map(|value| value as f64 / 100.0),
        (-1_000_000i64..1_000_000).prop_map(|value| value as f64 / 1000.0),
        Just(-0.0),
        Just(9_007_199_254_740_993.0),
    ]
}

proptest! {
    /// Whatever is written is read again, also exemplars and samples of a series in one record.
    #[test]
    fn samples_are_restored(
        batches in prop::collection::vec(
            (1u64..4, prop::collection::vec((0u8..5, prop::collection::vec((any::<i64>(), value(), any::<bool>()), 1..4)), 0..6)),
            1..8,
        ),
    ) {
        let mut series = LoggedSeries::default();
        let mut reader = SeriesLogReader::new(Signal::Sample);
        let mut segment = 1;
        for (step, streams) in batches {
            segment += step / 3;
            let mut builder = BatchBuilder::new(Tenant::single(), Signal::Sample, 7);
            for (name, samples) in streams {
                for (ts_ns, value, is_exemplar) in samples {
                    let trace = Labels::from_pairs([("trace_id", "x")]);
                    let (body, metadata) = if is_exemplar {
                        (exemplar_body(value), trace.as_ref())
                    } else {
                        (float_body(value), LabelsRef::EMPTY)
                    };
                    builder.add_row(RowRef { ts_ns, body: &body, metadata });
                }
                builder.end_stream(Labels::from_pairs([("__name__", name.to_string().as_str())]).as_ref());
            }
            let batch = builder.build();
            let payloads = write(&mut series, &batch, segment);
            let read: Vec<Batch> =
                payloads.iter().map(|payload| reader.decode(segment, payload).unwrap()).collect();
            prop_assert_eq!(read.last().unwrap().bytes(), batch.bytes());
        }
    }

    #[test]
    fn reading_anything_never_panics(bytes in prop::collection::vec(any::<u8>(), 0..200), segment in 0u64..3) {
        let payload = [&MAGIC[..], &bytes].concat();
        let _ = SeriesLogReader::new(Signal::Sample).decode(segment, &payload);
    }
}
