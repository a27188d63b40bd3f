//! Frames of an export, which `trefoil export` reads in chunks of any size.
#![no_main]

use export::download::FrameReader;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let read = |size: usize| {
        let mut reader = FrameReader::default();
        let parts: Option<Vec<_>> = bytes.chunks(size).map(|chunk| reader.read(chunk).ok()).collect();
        parts.map(|parts| parts.concat())
    };
    assert_eq!(read(3), read(usize::MAX));
});
