//! Records of the series that an aggregated series contains.
#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| aggregation::decode_untrusted(text));
