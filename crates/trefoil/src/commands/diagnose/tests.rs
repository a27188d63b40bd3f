use super::*;
use serde_json::json;

#[test]
fn findings_stand_under_their_headings_and_stay_text() {
    let query = json!({"language": "logql", "text": "{app=\"cart\"}"});
    let findings = json!([
        {
            "id": "a", "service": "cart", "kind": "new_errors", "section": "now", "summary": "cart logs \u{1b}[2J\nNow",
            "confidence": "weak", "startMs": 0, "affected": ["web"], "candidates": ["db", "bank"],
            "evidence": [{"text": "It was deployed.", "timeMs": 1000, "query": query, "traceId": "1f"}],
        },
        {
            "id": "b", "service": "", "kind": "silence", "section": "worth_a_look", "summary": "No data arrived.",
            "startMs": 0, "endMs": 60_000, "occurrences": 2, "isExpected": true,
        },
    ]);
    let expected = r#"Now
  1. cart logs \x1b[2J\nNow
     cart, new errors, since 1970-01-01T00:00:00Z, weak evidence, id a
     Affected: web
     Other candidates: db, bank
     - It was deployed. (1970-01-01T00:00:01Z)
       logql: {app="cart"}
       trace: 1f

Worth a look
  2. No data arrived.
     all services, silence, 1970-01-01T00:00:00Z to 1970-01-01T00:01:00Z, 2 times, expected, id b

Note: Traces are sampled."#;
    assert_eq!(
        report(&json!({"findings": findings, "notes": ["Traces are sampled."]}), Colors::none()),
        expected
    );
}

#[test]
fn no_data_is_not_reported_as_health() {
    assert!(report(&json!({"services": []}), Colors::none()).contains("no service has data"));
    assert_eq!(report(&json!({"services": [{}, {}]}), Colors::none()), "No findings in 2 services.");
}
