//! Bodies of Elasticsearch's `_bulk`, JSON lines and Splunk HEC. Every item must be a line, a metric event or rejected.
#![no_main]

use log_protocols::elasticsearch::{Endpoint, Sender, bulk_answer, decode_bulk};
use log_protocols::{Arrival, DocumentsBuilder, FieldMapping, RepeatTracker, json_lines, splunk};
use std::sync::LazyLock;

static MAPPING: LazyLock<FieldMapping> =
    LazyLock::new(|| FieldMapping::new(&limits::Limits::default(), &|_| "").unwrap());

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = splunk::acknowledgements(bytes);
    let _ = Endpoint::new(bytes.len().is_multiple_of(2), &String::from_utf8_lossy(bytes), "");
    let _ = json_lines::decode(bytes, &mut DocumentsBuilder::new(&MAPPING, 1 << 24));
    let mut builder = DocumentsBuilder::new(&MAPPING, 1 << 24);
    let defaults = splunk::Defaults::default();
    let Ok(actions) = decode_bulk(bytes, "logs", &mut builder) else { return };
    let Ok(metrics) = splunk::decode_events(bytes, &defaults, &mut builder) else { return };
    let Ok(()) = splunk::decode_raw(bytes, &defaults, &mut builder) else { return };
    let mut documents = builder.build();
    let arrival =
        Arrival { tenant: &model::Tenant::single(), now_ns: 1 << 60, node: (1, 3), repeated_body: &[] };
    RepeatTracker::new(0, 0).assign_times(&mut documents, arrival);
    let lines: usize =
        documents.streams.iter().map(|stream| documents.push(stream, &stream.lines).entry_count()).sum();
    assert_eq!(lines + metrics.len() + documents.rejections.count(), documents.item_count);
    let answer = bulk_answer(&actions, Sender::Other, 0, &|item| documents.rejections.get(item));
    serde_json::from_slice::<serde_json::Value>(&answer).unwrap();
});
