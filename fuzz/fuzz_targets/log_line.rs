//! Any line can be read, and the quick search for its level agrees with its format.
#![no_main]

use logline::joining::Part;
use logline::{Format, Line};
use model::LabelsRef;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let line = Line::parse(bytes);
    line.fields(|_| true, |_, value| drop(value.text()));
    assert!(line.message().len() <= bytes.len());
    let _ = (line.time(), line.trace_id(), line.request(LabelsRef::EMPTY));
    let has_level = line.level().is_some();
    assert!(has_level || !matches!(line.format(), Format::Access(_)));
    let (entry, next) = bytes.split_at(bytes.len() / 2);
    let _ = Part::of_first(entry).after(next).relation(entry, next);
});
