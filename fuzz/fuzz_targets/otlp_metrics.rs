//! OTLP metrics in protobuf and JSON: translated and admitted, they make a valid batch.
#![no_main]

use limits::Limits;
use model::Tenant;
use wire::otlp::metrics::translate::{TranslationOptions, to_series};
use wire::otlp::metrics::{json, json_to_proto, proto};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let tenant = Tenant::single();
    let limits = Limits::default();
    let options = TranslationOptions {
        has_suffixes: true,
        keeps_utf8: false,
        promoted_attributes: vec!["a".to_owned()],
        has_identifying_attributes: false,
        has_scope_labels: true,
        keeps_series_apart: true,
        value_bytes_max: Some(24),
    };
    // Agents send the same request on in protobuf.
    if let Ok(rewritten) = json_to_proto::metrics(bytes) {
        proto::metrics(&rewritten).expect("a rewritten request is valid");
    }
    for metrics in [proto::metrics(bytes), json::metrics(bytes)].into_iter().flatten() {
        let mut admission = push_admission::samples::SampleAdmission::new(&tenant, &limits, 0, 1 << 20);
        let _ = to_series(&metrics, &options, &mut admission);
        let batch = admission.finish().batch;
        model::Batch::decode(batch.bytes().clone()).expect("an admitted batch is valid");
    }
});
