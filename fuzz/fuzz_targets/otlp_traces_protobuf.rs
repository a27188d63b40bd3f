//! OTLP traces in protobuf: a decoded trace is encoded, as protobuf and as rows, to bytes that decode to the same trace.
#![no_main]

use libfuzzer_sys::fuzz_target;
use model::RowRef;
use model::span::{Origin, Span};
use wire::otlp::traces::{encode_proto, proto};

fuzz_target!(|body: &[u8]| {
    let Ok(traces) = proto::traces(body) else { return };
    let first = encode_proto::traces(&traces.scopes);
    let again = proto::traces(&first).expect("an encoded trace decodes");
    assert_eq!(again.rejected.count, 0);
    // Bytes are compared, because NaN is not equal to itself, and because encoding groups scopes by resource.
    assert_eq!(encode_proto::traces(&again.scopes), first);
    for scope in &traces.scopes {
        let labels = scope.origin.labels();
        assert_eq!(Origin::from_labels(labels.as_ref()).labels(), labels);
        for span in &scope.spans {
            let metadata = span.metadata();
            let mut bytes = Vec::new();
            span.encode_body(&mut bytes);
            let row = RowRef { ts_ns: span.start_ns, body: &bytes, metadata: metadata.as_ref() };
            let decoded = Span::decode(&row).expect("an encoded span decodes");
            let mut again = Vec::new();
            decoded.encode_body(&mut again);
            assert_eq!((again, decoded.metadata()), (bytes, metadata));
        }
    }
});
