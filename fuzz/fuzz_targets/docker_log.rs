//! Logs of containers as the Docker API sends them, with and without a terminal.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    for has_terminal in [false, true] {
        let mut decoder = agent::source::docker::frames::Decoder::new(has_terminal);
        let _ = bytes.chunks(13).try_for_each(|chunk| decoder.push(chunk, &mut |_, _, _| {}));
        decoder.finish(&mut |_, _, _| {});
    }
});
