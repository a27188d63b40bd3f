//! Files with Grafana's own rules and contact points.
#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| {
    let mut files = Vec::new();
    files.extend(config::yaml::parse(text));
    let node = serde_json::json!({"refId": "C", "datasourceUid": "__expr__", "model": {"type": "math", "expression": text}});
    files.push(
        serde_json::json!({"apiVersion": 1, "groups": [{"rules": [{"condition": "C", "data": [node]}]}]}),
    );
    for file in files {
        let _ = migrate::grafana::translate(&[file], &|_| Ok(()), &|_| None);
    }
});
