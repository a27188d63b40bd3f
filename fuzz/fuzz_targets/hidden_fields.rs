//! Masking of any row: no panic, JSON stays valid, and no text in front of a hidden value uncovers it.
#![no_main]

use hidden_fields::{HiddenFields, PseudonymKey};
use model::{BatchBuilder, Labels, RowRef, Signal, Tenant};
use serde_json::{Value, json};
use std::sync::LazyLock;

static HIDDEN: LazyLock<HiddenFields> = LazyLock::new(|| {
    let fields = ["password", "user.name"].map(String::from);
    let values = ["email", "ip", "card"].map(String::from);
    HiddenFields::new("personal", &fields, &values, &[r"key\S+".into(), "00".into()]).unwrap()
});

libfuzzer_sys::fuzz_target!(|body: &[u8]| {
    let text = String::from_utf8_lossy(body);
    let labels = Labels::from_pairs([("list\x1fx", &*text)]);
    for signal in [Signal::Line, Signal::Span] {
        let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
        batch.add_rows(labels.as_ref(), [RowRef { ts_ns: 0, body, metadata: labels.as_ref() }]);
        let _ = HIDDEN.mask_batch(&batch.build(), &PseudonymKey::from_secret(b"fuzz"));
    }
    for line in [format!("[{text}]"), json!({"log": text}).to_string()] {
        if serde_json::from_str::<Value>(&line).is_ok() {
            let masked = HIDDEN.mask_text(&line);
            assert!(serde_json::from_str::<Value>(&masked).is_ok(), "{line}\n{masked}");
        }
    }
    let line = format!(r#"{text} password="a canary" "password":"canary" canary%40example.com"#);
    for line in [json!({"log": line}).to_string(), line] {
        assert!(text.contains("anary") || !HIDDEN.mask_text(&line).contains("canary"), "{line}");
    }
});
