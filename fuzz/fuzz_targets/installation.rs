//! The record of an installation, as a bucket or a disk returns it.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| cluster::installation::decode_untrusted(bytes));
