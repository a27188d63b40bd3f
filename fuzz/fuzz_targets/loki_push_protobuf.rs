//! Protobuf bodies of Loki pushes: decoding the whole body and decoding stream by stream give the same entries.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let push = wire::loki::proto::push(bytes);
    let mut entry_count = 0;
    let mut has_invalid_labels = false;
    let streams = wire::loki::proto::each_stream(bytes, |stream| match stream.parse_labels() {
        Ok(labels) => entry_count += stream.into_push(labels).entry_count(),
        Err(_) => has_invalid_labels = true,
    });
    assert_eq!(push.is_ok(), streams.is_ok() && (entry_count > 0 || !has_invalid_labels));
    if let Ok(push) = push {
        assert_eq!(push.entry_count(), entry_count);
    }
});
