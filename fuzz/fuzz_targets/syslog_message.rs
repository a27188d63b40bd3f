//! Messages of syslog.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = agent::source::syslog::parse(&String::from_utf8_lossy(bytes));
    let mut framing = agent::source::syslog::Framing::new(16);
    let mut buffer = Vec::new();
    for piece in bytes.chunks(7) {
        buffer.extend_from_slice(piece);
        framing.take_messages(&mut buffer);
    }
});
