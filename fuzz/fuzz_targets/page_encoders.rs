//! Rows of every signal: the encoders of pages allocate in proportion to them.
#![no_main]

#[path = "../../crates/storage/page/src/sealed/tests/allocations/expansion.rs"]
mod expansion;

use page::{
    PAGE_ROWS_MAX, RunSlice, SealOptions, TemplateIndexBuilder, has_dense_encoding, index_keys, seal_with,
};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    for one in expansion::measure_encoders(bytes) {
        assert!(one.allocated_bytes <= one.cap_bytes(), "{}: {} bytes", one.encoder, one.allocated_bytes);
    }
});
