//! Rule groups, configurations of the Alertmanager and silences, as Loki and Mimir store them.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| importer::decode_untrusted(bytes));
