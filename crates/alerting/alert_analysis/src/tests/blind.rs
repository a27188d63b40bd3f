//! Tests of `rules::blind` together with the deployments that this crate finds for it.

use crate::Analyzer;
use base::unit::MINUTE_NS;
use base::{Clock, Pool};
use limits::Limits;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Origin, Span};
use model::{Append as _, BatchBuilder, Labels, PerSignal, RowRef, Select, Signal, Tenant};
use rules::blind::{Check, QueryWatch};
use rules::engines::{Engines, Scope};
use rules::expression::{Ambiguous, Expression};
use std::ops::Range;
use std::sync::Arc;

/// Time of the release, which is minute 0.
const RELEASE_NS: i64 = 29_000_000 * MINUTE_NS;
const BEFORE: Range<i64> = -1500..0;
const AFTER: Range<i64> = 0..60;

/// Writes a row at each of `minutes`: `SELECTOR` is a sample, `SELECTOR TEXT` a line, and `SERVICE;NAME;KEY;VALUE` a span. A
/// metric counts up from 0 at minute 0, but it is 1 if it is `up` or its row has `rare`, and 0 if its row has `zero`.
async fn write(store: &MemoryStore, row: &str, minutes: impl IntoIterator<Item = i64>) {
    let mut span = Span::default();
    let mut origin = Origin::default();
    let (selector, text) = row.split_once("} ").map_or((row.to_owned(), ""), |(a, b)| (format!("{a}}}"), b));
    let (signal, labels) = if let [service, name, key, value] = row.split(';').collect::<Vec<_>>()[..] {
        origin.resource.attributes = vec![("service.name".into(), Value::String(service.into()))];
        (span.name, span.attributes) = (name.into(), vec![(key.into(), Value::String(value.into()))]);
        (Signal::Span, origin.labels())
    } else {
        let matchers = query::promql::parse_selector(&selector).unwrap();
        let labels = Labels::from_pairs(matchers.iter().map(|one| (&*one.name, &*one.value)));
        (if text.is_empty() { Signal::Sample } else { Signal::Line }, labels)
    };
    let mut batch = BatchBuilder::new(Tenant::single(), signal, RELEASE_NS);
    for minute in minutes {
        let ts_ns = RELEASE_NS + minute * MINUTE_NS;
        let mut body = text.as_bytes().to_vec();
        if signal == Signal::Span {
            (span.trace_id, span.span_id, span.start_ns) = (i128::from(ts_ns).to_be_bytes(), [1; 8], ts_ns);
            span.encode_body(&mut body);
        } else if signal == Signal::Sample {
            let value = if row.contains("rare") || row.starts_with("up{") { 1.0 } else { minute as f64 };
            body = model::sample::float_body(if row.contains("zero") { 0.0 } else { value }).to_vec();
        }
        batch.add_row(RowRef { ts_ns, body: &body, metadata: span.metadata().as_ref() });
    }
    batch.end_stream(labels.as_ref());
    store.append(batch.build()).await.unwrap();
}

/// A service that sends a metric and a line until `end`, and whose version changes at minute 0 if there is a `release`.
async fn cart(release: bool, end: i64) -> MemoryStore {
    let store = MemoryStore::new();
    write(&store, r#"{service_name="cart"} {"msg":"heartbeat"}"#, -90..end).await;
    write(&store, r#"up{job="cart"}"#, -90..AFTER.end).await;
    write(&store, r#"target_info{job="cart",service_version="1.8.0"}"#, -90..if release { 0 } else { end })
        .await;
    if release {
        write(&store, r#"target_info{job="cart",service_version="1.9.0"}"#, 0..end).await;
    }
    store
}

/// Checks `query` at each of `minutes`, as a rule would. Returns the summaries of each minute that has some.
async fn watch(store: &MemoryStore, query: &str, minutes: Range<i64>) -> Vec<(i64, String)> {
    let stores = PerSignal::new(|_| -> Arc<dyn Select> { Arc::new(store.clone()) });
    let engines =
        Engines::new(stores, Limits::default().fixed(), Pool::new(1).unwrap(), Clock::manual(RELEASE_NS));
    let scope = Scope { tenants: vec![Tenant::single()], window_ns: MINUTE_NS };
    let language = Expression::parse(query, Ambiguous::LogQl).unwrap().language();
    let mut watch = QueryWatch::default();
    let mut found = Vec::new();
    for minute in minutes {
        let now_ns = RELEASE_NS + minute * MINUTE_NS + 1;
        if watch.is_due(now_ns) {
            let check = Check {
                deployments: Some(&Analyzer::default()),
                engines: &engines,
                scope: &scope,
                now_ns,
                alert: "Rule",
                quotes_lines: true,
            };
            watch.update(language, query, check).await.unwrap_or_else(|error| panic!("{query}: {error}"));
        }
        found.extend(watch.blind().into_iter().map(|blind| (minute, blind.summary)));
    }
    found
}

/// Paragraphs of a query, the old row, the new row, and the name in the summary.
const RENAMINGS: &str = include_str!("renamings.txt");

#[tokio::test]
async fn renamings_are_named_within_five_minutes() {
    let mut wrong = Vec::new();
    for case in RENAMINGS.split("\n\n") {
        let [query, old, new, name] = case.lines().collect::<Vec<_>>()[..] else { panic!("{case}") };
        let store = cart(true, AFTER.end).await;
        write(&store, old, BEFORE).await;
        write(&store, new, AFTER).await;
        let found = watch(&store, query, -2..5).await;
        let is_right = |(minute, summary): &(i64, String)| {
            *minute > 0
                && summary.starts_with("Since cart 1.9.0 (")
                && summary.ends_with(&format!("; {name} began in the same minute."))
        };
        if !found.first().is_some_and(is_right) {
            wrong.push(format!("{query}: {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test]
async fn expected_silences_are_not_blindness() {
    let counter = r#"errors_total{job="cart"}"#;
    let line = r#"{service_name="cart"} panic"#;
    let lines = r#"rate({service_name="cart"} |= "panic" [5m])"#;
    for (case, query, row, minutes, end) in [
        ("a rare error", lines, line, BEFORE.rev().step_by(50).collect::<Vec<_>>(), 60),
        ("a burst of hours", lines, line, (-300..0).collect(), 60),
        ("office hours", lines, line, (-2000..-1440).chain(-560..0).collect(), 60),
        ("a daily pause", lines, line, (-1500..-1440).chain(-1400..0).chain(40..60).collect(), 60),
        (
            "a restart resets a counter",
            "rate(rare_total[5m])",
            r#"rare_total{job="cart"}"#,
            BEFORE.collect(),
            60,
        ),
        ("the service is down", "rate(errors_total[5m])", counter, BEFORE.collect(), 1),
        ("the rule tests absence", "absent(errors_total)", counter, BEFORE.collect(), 60),
    ] {
        let store = cart(true, end).await;
        write(&store, row, minutes).await;
        assert_eq!(watch(&store, query, AFTER).await, [], "{case}");
    }
}

#[tokio::test]
async fn a_removed_metric_is_reported_until_it_returns_unless_the_rule_fired() {
    let store = cart(false, AFTER.end).await;
    write(&store, r#"waiting{job="cart",pod="a"}"#, BEFORE).await;
    write(&store, r#"waiting{job="cart",pod="b"}"#, 30..60).await;
    let found = watch(&store, "waiting > 5", AFTER).await;
    assert_eq!((found[0].0, found[found.len() - 1].0), (14, 31));
    assert!(found[0].1.ends_with(", waiting matches nothing; cart still sends other data."), "{found:?}");
    write(&store, r#"ALERTS{alertname="Rule"}"#, -60..0).await;
    assert_eq!(watch(&store, "waiting > 5", AFTER).await, []);
}

#[tokio::test]
async fn a_new_process_finds_a_renaming_of_the_last_week() {
    let store = cart(true, AFTER.end).await;
    write(&store, r#"queue_len{job="cart"}"#, BEFORE).await;
    write(&store, r#"queue_length{job="cart"}"#, (-10..12_000).step_by(5)).await;
    for (minute, count) in [(20, 1), (1390, 1), (10_000, 1), (10_100, 0)] {
        let found = watch(&store, "queue_len", minute..minute + 1).await;
        assert_eq!(found.len(), count, "{minute}");
        assert!(
            found.iter().all(|(_, text)| text.ends_with("queue_length began shortly before.")),
            "{found:?}"
        );
    }
}

#[tokio::test]
async fn a_bucket_bound_is_found_in_its_new_spelling() {
    let store = cart(true, AFTER.end).await;
    write(&store, r#"took_bucket{job="cart",le="2"}"#, BEFORE).await;
    for bound in ["1.0", "2.0", "5.0"] {
        write(&store, &format!(r#"took_bucket{{job="cart",le="{bound}"}}"#), AFTER).await;
    }
    let found = watch(&store, r#"took_bucket{le="2"}"#, 4..5).await;
    assert!(found[0].1.ends_with(r#"le="2.0" began in the same minute."#), "{found:?}");
}

#[tokio::test]
async fn another_rare_error_after_a_restart_is_no_renaming() {
    let rare = r#"rare_write_errors_total{job="cart",type="TimeoutException"}"#;
    let frequent = r#"write_errors_total{job="cart",type="TimeoutException"}"#;
    // A counter without `rare` is 0 at minute 0.
    for (old, new, count) in [
        (rare, rare.replace("write", "read"), 0),
        (rare, rare.replace("Timeout", "IO"), 0),
        (rare, frequent.to_owned(), 1),
        (frequent, rare.to_owned(), 1),
    ] {
        let store = cart(false, AFTER.end).await;
        write(&store, old, BEFORE).await;
        write(&store, &new, AFTER).await;
        assert_eq!(watch(&store, old, 4..5).await.len(), count, "{old} to {new}");
    }
}

#[tokio::test]
async fn a_field_that_ends_with_another_error_is_no_renaming() {
    let store = cart(true, AFTER.end).await;
    write(&store, r#"{service_name="cart"} {"error":"timeout"}"#, BEFORE).await;
    let query = r#"rate({service_name="cart"} | json | error="disk full" [5m])"#;
    assert_eq!(watch(&store, query, 20..21).await, []);
}

#[tokio::test]
async fn a_service_that_stops_is_not_taken_for_an_unrelated_one_that_begins() {
    let store = MemoryStore::new();
    write(&store, r#"{service_name="cart"} fine"#, BEFORE).await;
    write(&store, r#"{service_name="trefoil"} alert fires"#, AFTER).await;
    let found = watch(&store, r#"rate({service_name="cart"} |= "OutOfMemory" [5m])"#, -1..10).await;
    assert_eq!(found, []);
}

#[tokio::test]
async fn an_exporter_that_reports_its_target_as_down_makes_no_rule_blind() {
    for (health, count) in [
        (r#"db_up{job="cart",value="zero"}"#, 0),
        (r#"probe_success{job="cart",value="zero"}"#, 0),
        (r#"db_up{job="other",value="zero"}"#, 1),
        (r#"node_network_up{job="cart",value="zero"}"#, 1),
    ] {
        let store = cart(false, AFTER.end).await;
        write(&store, r#"waiting{job="cart"}"#, BEFORE).await;
        write(&store, health, AFTER).await;
        assert_eq!(watch(&store, "waiting > 5", 20..21).await.len(), count, "{health}");
    }
}
