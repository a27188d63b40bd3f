//! Tails of blocks: label index, run table, page directory and footer. The target adds the index and the lengths, so that the input
//! reaches the decoders behind them.
#![no_main]

use libfuzzer_sys::arbitrary::{self, Arbitrary};
use model::{Labels, varint};

#[derive(Arbitrary, Debug)]
struct Input<'a> {
    stream_count: u8,
    has_time_slices: bool,
    runs: &'a [u8],
    directory: &'a [u8],
    /// Valid ones if it is `None`.
    facts: Option<&'a [u8]>,
    raw: &'a [u8],
}

fn tail(input: &Input<'_>) -> Vec<u8> {
    let streams: Vec<Labels> = ["0", "1", "2", "3", "4", "5", "6"]
        .iter()
        .take(usize::from(input.stream_count))
        .map(|value| Labels::from_pairs([("a", *value)]))
        .collect();
    let index = index::encode(streams.iter().map(Labels::as_ref)).expect("the index is small");
    // Signal, two times, tenant.
    let mut facts = vec![model::Signal::Line.tag()];
    facts.extend([0; 16]);
    varint::put_bytes(&mut facts, b"tenant");
    let parts = [index.as_slice(), input.runs, input.directory, input.facts.unwrap_or(&facts)];
    let mut out = parts.concat();
    for part in parts {
        out.extend([part.len() as u64, 0].map(u64::to_le_bytes).concat());
    }
    // Version, a checksum that is not compared, magic.
    out.extend([1 + u8::from(input.has_time_slices), 0, 0, 0, 0, 0, 0, 0]);
    out.extend([0; 8]);
    out.extend(b"TRFBLOCK");
    out
}

libfuzzer_sys::fuzz_target!(|input: Input<'_>| {
    store::block::decode_untrusted(input.raw);
    store::block::decode_untrusted(&tail(&input));
});
