use super::*;
use model::sample::{ResetHint, STALE_BITS, is_stale};
use proptest::prelude::*;

#[test]
fn bytes_of_prometheus() {
    // Three samples at 1 s, 16 s and 31 s with the values 1, 2 and 2.
    let samples = [(1000, 1.0), (16000, 2.0), (31000, 2.0)];
    let data = encode_floats(&samples);
    assert_eq!(data[..12], [0, 3, 0xd0, 0x0f, 0x3f, 0xf0, 0, 0, 0, 0, 0, 0]);
    assert_eq!(data[12..14], [0x98, 0x75], "15000 as varint");
    assert_eq!(decode(FLOATS, &data).unwrap(), ChunkSamples::Floats(samples.to_vec()));
    assert!(decode(FLOATS, &data[..13]).is_err());
    assert!(decode(7, &data).is_err());
}

#[test]
fn checksum_of_castagnoli() {
    assert_eq!(checksum(b"123456789"), 0xe306_9283);
}

/// Writes a chunk with integer histograms as Prometheus does, for simple cases: small numbers only.
struct Writer(bits::BitWriter);

impl Writer {
    fn number(&mut self, value: i64) -> &mut Self {
        match value {
            0 => self.0.put(0, 1),
            -3..=4 => {
                self.0.put(0b10, 2);
                self.0.put(value as u64, 3);
            }
            _ => {
                self.0.put(0xff, 8);
                self.0.put(value as u64, 64);
            }
        }
        self
    }
}

#[test]
fn histograms() {
    let mut writer = Writer(bits::BitWriter::after(vec![0, 3, 0b0100_0000]));
    // Zero threshold 2^-243, schema 3, a positive span of 2 buckets at 1, no negative ones.
    writer.0.put(1, 8);
    writer.number(3).number(1).number(2).number(1).number(0);
    // First histogram at 1000: count 3, zero count 1, sum 2.5, buckets 1 and 2 as differences 1 and 1.
    writer.number(1000).number(3).number(1);
    writer.0.put(2.5f64.to_bits(), 64);
    writer.number(1).number(1);
    // 15 later: one more observation in the first bucket, which changes the second difference, too.
    writer.number(15).number(1).number(0);
    writer.0.put(0, 1);
    writer.number(1).number(-1);
    // The end of the series at the same distance.
    writer.number(0).number(0).number(0);
    let changed = 2.5f64.to_bits() ^ STALE_BITS;
    writer.0.put(0b11, 2);
    writer.0.put(0, 5);
    writer.0.put(0, 6);
    writer.0.put(changed, 64);
    let ChunkSamples::Histograms(found) = decode(HISTOGRAMS, &writer.0.finish()).unwrap() else {
        panic!("no histograms");
    };
    let times: Vec<_> = found.iter().map(|(ts_ms, _)| *ts_ms).collect();
    assert_eq!(times, [1000, 1015, 1030]);
    let first = &found[0].1;
    let second = &found[1].1;
    assert_eq!((first.schema, first.count, first.zero_count, first.sum), (3, 3.0, 1.0, 2.5));
    assert_eq!((&first.positive.spans, &first.positive.counts), (&vec![(1, 2)], &vec![1.0, 2.0]));
    assert_eq!(first.zero_threshold, 2f64.powi(-243));
    assert_eq!((first.reset_hint, second.reset_hint), (ResetHint::Unknown, ResetHint::NotReset));
    assert_eq!((second.count, &second.positive.counts), (4.0, &vec![2.0, 2.0]));
    assert!(is_stale(found[2].1.sum));
}

#[test]
fn histograms_with_empty_spans_do_not_fill_the_memory() {
    let mut writer = Writer(bits::BitWriter::after(vec![0xff, 0xff, 0]));
    writer.0.put(1, 8);
    writer.number(3).number(1000);
    for _ in 0..1000 {
        writer.number(0).number(0);
    }
    writer.number(0);
    let error = decode(HISTOGRAMS, &writer.0.finish()).unwrap_err().to_string();
    assert!(error.starts_with("a chunk has 65535 histograms with 1000 buckets and spans each"), "{error}");
}

proptest! {
    #[test]
    fn floats_are_read_back(samples in prop::collection::vec((0i64..1 << 40, any::<f64>()), 0..200)) {
        let mut samples = samples;
        samples.sort_by_key(|sample| sample.0);
        let ChunkSamples::Floats(found) = decode(FLOATS, &encode_floats(&samples)).unwrap() else { panic!() };
        let bits = |samples: &[(i64, f64)]| samples.iter().map(|(ts, value)| (*ts, value.to_bits())).collect::<Vec<_>>();
        prop_assert_eq!(bits(&found), bits(&samples));
    }

    #[test]
    fn any_bytes_are_survived(encoding in 1u8..7, data in prop::collection::vec(any::<u8>(), 0..100)) {
        let _ = decode(encoding, &data);
    }
}
