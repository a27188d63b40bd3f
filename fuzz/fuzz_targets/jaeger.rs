//! Spans of Jaeger in all formats: decoded spans can be encoded for its query API.
#![no_main]

use libfuzzer_sys::fuzz_target;
use wire::jaeger;
use wire::thrift::Protocol;

fuzz_target!(|body: &[u8]| {
    let decoded = [
        jaeger::batch(body, Protocol::Binary),
        jaeger::batch(body, Protocol::Compact),
        jaeger::packet(body),
        jaeger::post_spans(body),
    ];
    for traces in decoded.into_iter().flatten() {
        let json = jaeger::response::traces(&[traces.scopes], &[]);
        serde_json::from_slice::<serde_json::Value>(&json).expect("the response is JSON");
    }
});
