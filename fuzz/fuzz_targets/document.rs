//! Versions of documents in the bucket. The target sets the checksum, so that the input reaches the decoder behind it.
#![no_main]

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = tenant_state::documents::decode(Bytes::copy_from_slice(bytes));
    let Some(header) = bytes.iter().position(|byte| *byte == b'\n') else { return };
    let content = &bytes[header + 1..];
    let header = &bytes[..header];
    let magic = header.len().saturating_sub(16);
    let checksum = format!("{:016x}\n", xxh3_64(content));
    let valid = Bytes::from([&header[..magic], checksum.as_bytes(), content].concat());
    if let Ok((_, decoded)) = tenant_state::documents::decode(valid) {
        assert_eq!(decoded, content);
        let _ = tenant_state::collection::JournalEntry::decode(decoded);
    }
});
