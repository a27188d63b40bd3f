//! Label indexes of blocks, compressed and as raw tables. The target also makes tables whose lengths are right, so that the input
//! reaches the code behind them.
#![no_main]

use index::Index;
use libfuzzer_sys::arbitrary::{self, Arbitrary};
use model::{MatchOp, Matcher};

#[derive(Arbitrary, Debug)]
struct Input<'a> {
    /// Name, value and posting.
    values: Vec<(&'a str, &'a str, &'a [u8])>,
    streams: Vec<&'a [u8]>,
    raw: &'a [u8],
}

/// Ends of the entries of a table, and the entries.
fn table<'a>(entries: impl Iterator<Item = &'a [u8]>) -> (Vec<u32>, Vec<u8>) {
    let mut ends = Vec::new();
    let mut bytes = Vec::new();
    for entry in entries {
        bytes.extend_from_slice(entry);
        ends.push(bytes.len() as u32);
    }
    (ends, bytes)
}

/// Tables with the values and streams of `input`.
fn tables(mut input: Input<'_>) -> Vec<u8> {
    input.values.sort_unstable();
    input.values.dedup_by_key(|(name, value, _)| (*name, *value));
    let names: Vec<_> = input.values.chunk_by(|a, b| a.0 == b.0).collect();
    let name_value_ends = names.iter().scan(0, |end, values| {
        *end += values.len() as u32;
        Some(*end)
    });
    let name_value_ends: Vec<u32> = name_value_ends.collect();
    let names = table(names.iter().map(|values| values[0].0.as_bytes()));
    let values = table(input.values.iter().map(|(_, value, _)| value.as_bytes()));
    let streams = table(input.streams.into_iter());
    let postings = table(input.values.iter().map(|(.., posting)| *posting));
    let counts = [names.0.len(), values.0.len(), streams.0.len()];
    let lengths = [&names, &values, &streams, &postings].map(|(_, bytes)| bytes.len());
    let head = counts.into_iter().chain(lengths).map(|number| number as u32);
    let ends = [&names.0, &name_value_ends, &values.0, &streams.0, &postings.0];
    let mut out: Vec<u8> =
        head.chain(ends.into_iter().flatten().copied()).flat_map(u32::to_le_bytes).collect();
    [names, values, streams, postings].iter().for_each(|(_, bytes)| out.extend_from_slice(bytes));
    out
}

fn read(index: &Index) {
    let names: Vec<String> = index.names().map(str::to_owned).collect();
    for name in &names {
        let _ = index.values(name).count();
        for op in [MatchOp::Equal, MatchOp::NotEqual] {
            let matcher = Matcher::new(name, op, "a").expect("the matcher is valid");
            let _ = index.matching_streams(&[matcher]);
        }
    }
    let ordinals: Vec<u32> = (0..index.stream_count().min(100)).collect();
    for ordinal in &ordinals {
        let _ = index.labels(*ordinal);
    }
    let _ = index.names_in(&ordinals).map(Iterator::count);
    let _ = index.group_by_labels(ordinals.iter().copied(), &names);
}

libfuzzer_sys::fuzz_target!(|input: Input<'_>| {
    let _ = Index::decode(input.raw);
    if let Ok(index) = Index::from_raw(input.raw.to_vec()) {
        read(&index);
    }
    if let Ok(index) = Index::from_raw(tables(input)) {
        read(&index);
    }
});
