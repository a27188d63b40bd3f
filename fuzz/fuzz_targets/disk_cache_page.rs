//! Pages of objects in the disk cache of a bucket. For version 1 the target sets the checksum, so that the input reaches the decoder
//! behind it.
#![no_main]

use bucket::page::{self, Header};
use xxhash_rust::xxh3::xxh3_64;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let Some((body, _)) = bytes.split_last_chunk::<8>() else { return };
    for file in [bytes, &[body, &xxh3_64(body).to_le_bytes()].concat()] {
        if let Some((key, chunks)) = page::decode(file) {
            let again = page::encode(key, &chunks);
            assert_eq!(page::decode(&again), Some((key, chunks)));
        }
    }
    let Some(header) = Header::decode(bytes) else { return };
    for start in (1..page::PAGE_BYTES - page::CHUNK_BYTES).step_by(page::CHUNK_BYTES / 2) {
        let within = start..start + page::CHUNK_BYTES / 2;
        if let Some(stored) = header.locate(&within).and_then(|place| bytes.get(place)) {
            let _ = header.extract(&within, stored, &mut Vec::new());
        }
    }
});
