mod crashes;
mod late;

use super::*;
use limits::Limits;
use model::memory_store::MemoryStore;
use model::span::{Origin, Span};
use model::{BatchBuilder, RowRef, Signal};
use std::sync::atomic::{AtomicU64, Ordering};

const SECOND_NS: i64 = 1_000_000_000;

/// A span with a new id.
fn one_span(tenant: &str) -> Batch {
    static LAST_ID: AtomicU64 = AtomicU64::new(1);
    let span = Span {
        trace_id: [1; 16],
        span_id: LAST_ID.fetch_add(1, Ordering::Relaxed).to_le_bytes(),
        kind: 2,
        ..Span::default()
    };
    let mut body = Vec::new();
    span.encode_body(&mut body);
    let mut batch = BatchBuilder::new(Tenant::new(tenant).unwrap(), Signal::Span, 0);
    batch.add_row(RowRef { ts_ns: 0, body: &body, metadata: span.metadata().as_ref() });
    batch.end_stream(Origin::default().labels().as_ref());
    batch.build()
}

#[tokio::test]
async fn metrics_are_stored_when_they_are_due() {
    let store = MemoryStore::new();
    let clock = Clock::manual(100 * SECOND_NS);
    let limits: TenantLimits = Arc::new(|tenant: &Tenant| {
        let processors =
            if tenant.as_str() == "off" { Vec::new() } else { vec!["span-metrics-count".to_owned()] };
        Arc::new(Limits { metrics_generator_processors: processors, ..Limits::default() })
    });
    let metrics = SpanMetrics::new(Arc::new(store.clone()), limits, clock.clone(), Registry::default(), None);
    assert!(metrics.observe(&one_span("a")) && !metrics.observe(&one_span("a")));
    assert!(!metrics.observe(&one_span("off")));
    clock.advance(14 * SECOND_NS);
    metrics.collect(|metrics, now_ns| metrics.is_due(now_ns)).await;
    assert_eq!(store.row_count(), 0);
    clock.advance(SECOND_NS);
    metrics.collect(|metrics, now_ns| metrics.is_due(now_ns)).await;
    assert_eq!(store.row_count(), 2, "a zero and the count");
    assert!(
        metrics.registry.render().contains("tempo_metrics_generator_registry_active_series{tenant=\"a\"} 1")
    );
    metrics.flush().await;
    assert_eq!(metrics.tenants.lock().len(), 1);
    clock.advance(3600 * SECOND_NS);
    metrics.flush().await;
    assert_eq!(metrics.tenants.lock().len(), 0, "a tenant without spans is forgotten");
}

#[tokio::test]
async fn spans_that_are_too_old_are_left_out_and_reported() {
    for (age_s, slack_s, is_counted) in
        [(120, 120, true), (86_400, 120, true), (86_401, 120, false), (99_000, 0, true)]
    {
        let store = MemoryStore::new();
        let clock = Clock::manual(age_s * SECOND_NS);
        let slack = base::unit::Period::seconds(slack_s);
        let limits = Limits { metrics_generator_ingestion_time_range_slack: slack, ..Limits::default() };
        let metrics =
            SpanMetrics::new(Arc::new(store.clone()), limits.fixed(), clock, Registry::default(), None);
        metrics.observe(&one_span("a"));
        metrics.collect(|_, _| false).await;
        metrics.flush().await;
        assert_eq!(store.row_count() > 0, is_counted);
        let counter = format!("spans_discarded_total{{reason=\"{LATE}\",tenant=\"a\"}} 1");
        assert_eq!(metrics.registry.render().contains(&counter), !is_counted);
    }
}

#[tokio::test]
async fn deleted_series_and_removed_tenants_are_not_written_again() {
    let store = MemoryStore::new();
    let clock = Clock::manual(SECOND_NS);
    let tenant = Tenant::new("a").unwrap();
    let processors = vec!["span-metrics-count".to_owned()];
    let limits = Limits { metrics_generator_processors: processors, ..Limits::default() }.fixed();
    let metrics = SpanMetrics::new(Arc::new(store.clone()), limits, clock.clone(), Registry::default(), None);
    let is_written = async || {
        let before = store.row_count();
        clock.advance(SECOND_NS);
        metrics.flush().await;
        store.row_count() > before
    };
    for (kind, age_ns, is_kept) in
        [("OTHER", 0, true), ("SERVER", 100 * SECOND_NS, true), ("SERVER", 0, false)]
    {
        metrics.observe(&one_span("a"));
        let matcher = model::Matcher::new("span_kind", model::MatchOp::Equal, &format!("SPAN_KIND_{kind}"));
        let created_ns = clock.now_ns() - age_ns;
        let erasure = Erasure::of_streams(tenant.clone(), Signal::Sample, vec![matcher.unwrap()], created_ns);
        metrics.erase(&erasure).await.unwrap();
        assert_eq!(is_written().await, is_kept, "{kind} {age_ns}");
    }
    assert!(metrics.tenants.lock().is_empty(), "the room of the series is free");
    metrics.observe(&one_span("a"));
    metrics.forget_tenant(&tenant).await;
    assert!(!is_written().await);
}

#[test]
fn a_sample_between_a_delete_request_and_its_notice_is_reported() {
    for (collected_ns, is_reported) in [(SECOND_NS, false), (3 * SECOND_NS, true)] {
        let mut metrics = TenantMetrics::new(Settings::new(&Limits::default()), None, 0);
        metrics.observe(&one_span("fake"), 0);
        metrics.collect(&Tenant::single(), collected_ns);
        let erasure = Erasure::of_streams(Tenant::single(), Signal::Sample, Vec::new(), 2 * SECOND_NS);
        assert_eq!([(); 2].map(|()| metrics.erase(&erasure, 4 * SECOND_NS)), [is_reported, false]);
    }
}
