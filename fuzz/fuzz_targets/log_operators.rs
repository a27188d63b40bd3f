//! The operators of log receivers read any line, and an accepted expression runs on it.
#![no_main]

use config::keys::Keys;
use otel_operators::expr::Expr;
use otel_operators::{LogRecord, Pipeline, text};
use serde_json::json;

libfuzzer_sys::fuzz_target!(|line: &[u8]| {
    let record = LogRecord { body: text(line), ..LogRecord::default() };
    if let Ok(expr) = Expr::parse(&String::from_utf8_lossy(line)) {
        let _ = expr.evaluate(&record);
    }
    let settings = json!({"operators": [
        {"type": "json_parser"},
        {"type": "csv_parser", "header": "a,b", "lazy_quotes": true},
        {"type": "key_value_parser"},
        {"type": "uri_parser"},
        {"type": "syslog_parser", "protocol": "rfc3164"},
        {"type": "syslog_parser", "protocol": "rfc5424", "enable_octet_counting": true},
        {"type": "time_parser", "parse_from": "body", "layout": "%b %d %T.%L %Z"},
        {"type": "time_parser", "parse_from": "body", "layout_type": "epoch", "layout": "s.ms"},
        {"type": "container", "add_metadata_from_filepath": false},
    ]});
    let keys = Keys::new("", &settings);
    let mut pipeline = Pipeline::new(&keys.items("operators"));
    let mut out = Vec::new();
    assert!(keys.finish().is_ok());
    pipeline.process(record, (), 1, &mut out);
    pipeline.flush(|()| true, 1, &mut out);
    assert_eq!(out.len(), 1);
    out[0].0.encode(&mut Vec::new());
});
