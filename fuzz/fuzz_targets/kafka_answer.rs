//! Answers of a Kafka broker: no bytes cause a panic.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kafka::decode_as_every_answer(bytes));
