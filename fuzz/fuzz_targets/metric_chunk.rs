//! Chunks of Prometheus' storage: decoded floats are encoded to the same floats.
#![no_main]

use wire::prometheus::chunk::{ChunkSamples, FLOATS, decode, encode_floats};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let Some((encoding, data)) = bytes.split_first() else { return };
    if let Ok(ChunkSamples::Floats(floats)) = decode(encoding % 7, data)
        && floats.len() < 1000
        && floats.is_sorted_by_key(|(ts_ms, _)| *ts_ms)
    {
        let again = decode(FLOATS, &encode_floats(&floats)).expect("an encoded chunk is valid");
        // Texts are compared, because NaN is not equal to itself.
        assert_eq!(format!("{:?}", ChunkSamples::Floats(floats)), format!("{again:?}"));
    }
});
