//! Certificates that the targets of probes show.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = probe::certificate::Certificate::parse(bytes);
    let _ = connect::der::public_key(bytes).and_then(connect::der::rsa_bits);
});
