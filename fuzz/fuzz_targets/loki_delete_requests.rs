//! Delete requests of Loki in BoltDB, SQLite and JSON.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let _ = lokifile::read_delete_requests(input);
    let _ = lokifile::parse_delete_requests("t", input);
});
