//! Grouping keys, bodies and stored groups of the Pushgateway's API: every decoded series has valid labels, a name and a job.
#![no_main]

use pushgateway::{GroupingKey, decode, parse_document};
use wire::exposition::HistogramForm;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let text = String::from_utf8_lossy(bytes);
    let mut pushes = vec![(GroupingKey::parse("job/a/instance@base64/=").unwrap(), bytes)];
    pushes.extend(GroupingKey::parse(&text).map(|key| (key, &b"up 1"[..])));
    for (key, body) in pushes {
        for form in [None, Some(HistogramForm::Both)] {
            let Ok(metrics) = decode(&key, body, form, &mut |_| Ok(())) else { continue };
            for labels in metrics.families.values().flat_map(|family| family.series.keys()) {
                model::LabelsRef::check(labels.bytes()).unwrap();
                assert!(labels.get("__name__").is_some() && labels.get("job").is_some());
            }
        }
    }
    for group in parse_document(bytes).unwrap_or_default() {
        group.summary();
    }
});
