//! The record of a state of a backup. The target sets the checksum, so that the input reaches the decoder behind it.
#![no_main]

use xxhash_rust::xxh3::xxh3_64;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    backup::decode_untrusted(bytes);
    let json = bytes.splitn(2, |byte| *byte == b'\n').last().unwrap_or_default();
    let header = format!("trefoil backup state 1 {:016x}\n", xxh3_64(json));
    backup::decode_untrusted(&[header.as_bytes(), json].concat());
});
