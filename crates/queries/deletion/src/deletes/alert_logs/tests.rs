use super::*;
use crate::deletes::condition::WHOLE_TENANT;
use base::unit::DAY_NS;
use serde_json::{Value, json};

/// Lines that earlier releases wrote about one alert: the history of its beginning and its end, the notifications of both, and the
/// first notification as an even earlier release wrote it.
const LINES: &str = include_str!("earlier_releases.jsonl");
const FIRING: usize = 0;
const NOTIFIED: usize = 2;

const MAIL: &str = "ada@example.org";

/// Time of the lines, and of requests.
const WRITTEN_NS: i64 = 10 * DAY_NS;
const REQUESTED_NS: i64 = 11 * DAY_NS;

fn request(signal: Signal, query: &str, range: TimeRange) -> Arc<RowDeletion> {
    Arc::new(RowDeletion::new(signal, &Tenant::single(), query, range).unwrap().received_until(REQUESTED_NS))
}

fn rows(lines: &str, ts_ns: i64) -> RowColumns {
    RowColumns::from_rows(lines.lines().map(|line| RowRef {
        ts_ns,
        body: line.as_bytes(),
        metadata: LabelsRef::EMPTY,
    }))
}

/// The lines that `request` leaves of `lines` in the alert history.
fn after(signal: Signal, request: &Arc<RowDeletion>, lines: &str, ts_ns: i64) -> Vec<String> {
    let labels = OwnStream::AlertHistory.labels();
    let mut rows = rows(lines, ts_ns);
    if let Some(rewrite) = AlertLogRewrite::of(signal, request).unwrap() {
        rows = rewrite.apply(labels.as_ref(), &rows).unwrap_or(rows);
        assert!(rewrite.apply(labels.as_ref(), &rows).is_none(), "a rewritten block is not rewritten again");
    }
    for (row, line) in rows.rows().zip(lines.lines()) {
        let [after, before] = [row.body, line.as_bytes()].map(|body| String::from_utf8(fully_erased(body)));
        assert_eq!(after, before, "a restore recognises the line");
    }
    rows.rows().map(|row| String::from_utf8(row.body.to_vec()).unwrap()).collect()
}

fn rewritten(signal: Signal, query: &str) -> Vec<Value> {
    let lines = after(signal, &request(signal, query, TimeRange::ALL), LINES, WRITTEN_NS);
    lines.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn originals() -> Vec<Value> {
    LINES.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn assert_state_is_kept(lines: &[Value]) {
    assert_eq!(lines.len(), originals().len());
    let of_alert = ["/alerts/0/starts_ns", "/alerts/0/valid_ns", "/alerts/0/provenance"];
    let of_line =
        ["/state", "/active_since", "/receiver", "/integration", "/status", "/firing", "/resolved", "/error"];
    for (line, original) in lines.iter().zip(originals()) {
        for path in of_alert.into_iter().chain(of_line) {
            assert_eq!(line.pointer(path), original.pointer(path), "{path} of {line}");
        }
    }
}

#[test]
fn any_request_for_logs_or_traces_removes_the_quotes_and_nothing_else() {
    let mut expected = originals();
    for line in &mut expected {
        for path in ["/annotations", "/alerts/0/annotations"] {
            line.pointer_mut(path)
                .map(|annotations| annotations.as_object_mut().unwrap().remove("evidence").unwrap());
        }
    }
    for (signal, query) in [
        (Signal::Line, r#"{app="web"}"#),
        (Signal::Line, r#"{service_name=~".+"}"#),
        (Signal::Line, r#"{service_name=~".+"} |= "ada@example.org""#),
        (Signal::Span, "{}"),
        (Signal::Span, r#"{ span.order = "1" }"#),
    ] {
        assert_eq!(rewritten(signal, query), expected, "{query}");
    }
    assert_eq!(rewritten(Signal::Sample, r#"{user="8"}"#), originals());
    assert_eq!(rewritten(Signal::Sample, r#"junk{user="7"}"#), originals());
}

#[test]
fn a_named_label_leaves_labels_texts_links_and_the_key_of_the_group() {
    for (signal, query) in [
        (Signal::Line, r#"{service_name=~".+"} |~ `\buser"?\s*[=:]\s*"?7\b`"#),
        (Signal::Line, r#"{app="shop"} | json | user="7""#),
        (Signal::Sample, r#"{user="7"}"#),
        (Signal::Span, r#"{ span.user = "7" }"#),
    ] {
        let lines = rewritten(signal, query);
        assert_state_is_kept(&lines);
        let labels =
            json!({"alertname": "Failures", "app": "shop", "severity": "error", "user": "[deleted]"});
        for alert in [&lines[FIRING], &lines[NOTIFIED]["alerts"][0]] {
            assert_eq!(alert["labels"], labels, "{query}");
            assert_eq!(alert["annotations"]["evidence_url"], "[deleted]", "{query}");
            let summary = alert["annotations"]["summary"].as_str().unwrap();
            assert_eq!(summary, "Payments of user [deleted] fail", "{query}");
        }
        assert_eq!(lines[NOTIFIED + 1]["ended"], json!([labels]), "{query}");
        let hash = model::stream::fingerprint(br#"{}:{alertname="Failures", user="7"}"#);
        for line in &lines[NOTIFIED..] {
            assert_eq!(line["group"], r#"{}:{alertname="Failures", user="[deleted]"}"#, "{query}");
            assert_eq!(line["group_hash"], format!("{hash:016x}"), "{query}");
        }
    }
}

#[test]
fn the_other_alerts_of_a_notification_keep_their_texts() {
    let alert = |user: &str, count: &str| {
        let summary = format!("user {user} failed {count} times");
        json!({"labels": {"user": user}, "annotations": {"summary": summary}})
    };
    let line = json!({"alerts": [alert("17", "7"), alert("7", "3")], "answer": "paged for 7"}).to_string();
    let request = request(Signal::Sample, r#"{user="7"}"#, TimeRange::ALL);
    let left: Value = serde_json::from_str(&after(Signal::Sample, &request, &line, WRITTEN_NS)[0]).unwrap();
    let alerts = [alert("17", "7"), alert("[deleted]", "3")];
    assert_eq!(left, json!({"alerts": alerts, "answer": "paged for [deleted]"}));
}

#[test]
fn the_name_of_an_alert_stays_and_its_link_stays_a_url() {
    let line = &rewritten(Signal::Line, r#"{app="shop"} |~ "(?i)fail""#)[NOTIFIED];
    assert_eq!(line["alerts"][0]["generator_url"], "http://localhost:3100/graph");
    assert_eq!(line["alerts"][0]["labels"], originals()[NOTIFIED]["alerts"][0]["labels"]);
    assert_eq!(line["group"], originals()[NOTIFIED]["group"]);
}

#[test]
fn a_second_request_keeps_the_hash_of_the_original_key() {
    let group = r#"{}/{team=~"a\"b|c"}:{mail="ada@example.org", user="7"}"#;
    let mut line = json!({"group": group, "status": "resolved"}).to_string();
    for query in [r#"{app="shop"} | user="7""#, r#"{app="shop"} |= "ada@""#, r#"{app=~".+"} |= `a"b`"#] {
        line =
            after(Signal::Line, &request(Signal::Line, query, TimeRange::ALL), &line, WRITTEN_NS).remove(0);
    }
    let expected = json!({
        "group": r#"{}/{team=~"[deleted]"}:{mail="[deleted]", user="[deleted]"}"#,
        "group_hash": format!("{:016x}", model::stream::fingerprint(group.as_bytes())),
        "status": "resolved",
    });
    assert_eq!(serde_json::from_str::<Value>(&line).unwrap(), expected);
}

#[test]
fn lines_of_different_alerts_stay_different() {
    let lines =
        ["7", "8"].map(|user| json!({"labels": {"user": user}, "state": "firing"}).to_string()).join("\n");
    let left = after(
        Signal::Sample,
        &request(Signal::Sample, r#"{user=~"7|8"}"#, TimeRange::ALL),
        &lines,
        WRITTEN_NS,
    );
    assert!(left.iter().all(|line| line.contains(r#""user":"[deleted]""#)), "{left:?}");
    assert_ne!(left[0], left[1], "equal lines with the same time count once");
}

#[test]
fn the_title_of_an_error_is_a_quote() {
    let annotations = json!({"error_title": "no user ada", "summary": "New error in shop: no user ada"});
    let line = json!({"annotations": annotations}).to_string();
    let left = after(Signal::Span, &request(Signal::Span, "{}", TimeRange::ALL), &line, WRITTEN_NS);
    assert_eq!(left, [r#"{"annotations":{"summary":"New error in shop: [deleted]"}}"#]);
}

#[test]
fn only_lines_between_the_deleted_rows_and_the_request_change() {
    let range = TimeRange::new(5 * DAY_NS, 6 * DAY_NS);
    let request = request(Signal::Line, r#"{app="shop"}"#, range);
    for (ts_ns, has_quote, has_label) in [
        (4 * DAY_NS, true, true),
        (5 * DAY_NS, false, false),
        (7 * DAY_NS - 1, false, false),
        (REQUESTED_NS, false, true),
        (REQUESTED_NS + DAY_NS, true, true),
    ] {
        let line = &after(Signal::Line, &request, LINES, ts_ns)[FIRING];
        assert_eq!(
            (line.contains(MAIL), line.contains(r#""app":"shop""#)),
            (has_quote, has_label),
            "{ts_ns}"
        );
    }
}

#[test]
fn a_request_for_the_lines_themselves_leaves_only_their_state() {
    for query in
        [r#"{job="trefoil/alerts"}"#, r#"{service_name="trefoil"} |= "integration" or "active_since""#]
    {
        let lines = rewritten(Signal::Line, query);
        assert_state_is_kept(&lines);
        let text = Value::from(lines).to_string();
        assert!(["Failures", "shop", "Payments", MAIL].iter().all(|word| !text.contains(word)), "{text}");
    }
    let line = &rewritten(Signal::Line, r#"{job="trefoil/alerts"} |= "Payments""#)[FIRING];
    assert_eq!(
        (&line["annotations"]["summary"], &line["labels"]["app"]),
        (&json!("[deleted]"), &json!("shop"))
    );
    let request = request(Signal::Line, r#"{app=~".+"} |= "ada""#, TimeRange::ALL);
    assert_eq!(after(Signal::Line, &request, "ada\n[1]", WRITTEN_NS), ["[deleted]", "[1]"], "pushed lines");
}

#[test]
fn only_the_removal_of_a_tenant_removes_lines_of_the_alert_logs() {
    let removes = |query: &str, labels: Labels| {
        request(Signal::Line, query, TimeRange::ALL)
            .apply(labels.as_ref(), &rows(LINES, WRITTEN_NS))
            .is_some()
    };
    for stream in OwnStream::ALL {
        assert!(!removes(r#"{service_name=~".+"}"#, stream.labels()), "{stream:?}");
        assert_eq!(removes(WHOLE_TENANT, stream.labels()), stream != OwnStream::Audit, "{stream:?}");
    }
    assert!(removes(WHOLE_TENANT, Labels::from_pairs([("host", "a")])));
    assert!(removes(r#"{host="a"}"#, Labels::from_pairs([("host", "a"), ("job", "trefoil/alerts")])));
}
