//! The splitting of OTLP requests that are too large, and the details of a gRPC status.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let _ = agent::client::retry_seconds(data);
    for signal in model::Signal::ALL {
        let _ = agent::client::halves(signal, data);
    }
});
