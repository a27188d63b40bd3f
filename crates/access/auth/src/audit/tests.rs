use super::*;
use model::{Ack, Batch, BoxFuture};
use serde_json::Value;

/// Keeps the lines that it gets.
#[derive(Default)]
struct Lines(Mutex<Vec<String>>);

impl Append for Lines {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let lines = batch.streams().flat_map(|stream| stream.rows().collect::<Vec<_>>());
        let lines = lines.map(|row| String::from_utf8(row.body.to_vec()).unwrap());
        self.0.lock().extend(lines);
        Box::pin(std::future::ready(Ok(Ack::default())))
    }
}

/// A log with its lines.
fn log() -> (AuditLog, Arc<Lines>, Clock) {
    let store = Arc::new(Lines::default());
    let clock = Clock::manual(MINUTE_NS);
    (AuditLog::new(store.clone(), Tenant::single(), clock.clone(), None), store, clock)
}

/// All entries.
fn entries(store: &Lines) -> Vec<Value> {
    store.0.lock().iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test]
async fn wrong_tokens_of_an_address_are_counted_together() {
    let (log, store, clock) = log();
    for _ in 0..50 {
        log.refused("10.0.0.1".to_owned(), "unknown").await;
    }
    log.refused("10.0.0.2".to_owned(), "unknown").await;
    clock.advance(MINUTE_NS);
    log.refused("10.0.0.1".to_owned(), "unknown").await;
    let counts: Vec<_> =
        entries(&store).iter().map(|entry| (entry["client"].clone(), entry["requests"].clone())).collect();
    assert_eq!(
        counts,
        [("10.0.0.1".into(), 1.into()), ("10.0.0.2".into(), 1.into()), ("10.0.0.1".into(), 50.into())]
    );
}

#[tokio::test]
async fn many_addresses_do_not_fill_the_log() {
    let (log, store, clock) = log();
    for round in 0..2 {
        for address in 0..ADDRESSES_MAX + 100 {
            log.refused(format!("{round}-{address}"), "unknown").await;
        }
        assert_eq!(entries(&store).len(), ADDRESSES_MAX * (round + 1));
        clock.advance(MINUTE_NS);
    }
}

#[tokio::test]
async fn long_texts_are_cut() {
    let (log, store, _) = log();
    let details = "ä".repeat(TEXT_CHARS_MAX + 1);
    log.write(AuditEntry { kind: "deletes", details, ..AuditEntry::default() }).await;
    let entries = entries(&store);
    assert_eq!(entries[0]["details"].as_str().unwrap().chars().count(), TEXT_CHARS_MAX + 1);
}

#[tokio::test]
async fn a_tracked_address_is_counted_however_many_others_fail() {
    for others in [1, ADDRESSES_MAX] {
        let (log, store, clock) = log();
        log.refused("tracked".to_owned(), "unknown").await;
        for address in 0..others {
            log.refused(address.to_string(), "unknown").await;
        }
        clock.advance(MINUTE_NS - 1);
        log.refused("tracked".to_owned(), "unknown").await;
        clock.advance(1);
        log.refused("tracked".to_owned(), "expired").await;
        let expected =
            serde_json::json!({"kind": "refused", "client": "tracked", "details": "expired", "requests": 2});
        assert_eq!(entries(&store).pop(), Some(expected), "{others}");
    }
}

#[tokio::test]
async fn an_entry_names_its_node_and_keeps_texts_up_to_the_limit() {
    let store = Arc::new(Lines::default());
    let log = AuditLog::new(store.clone(), Tenant::single(), Clock::manual(0), Some("node-1".into()));
    let full = "a".repeat(TEXT_CHARS_MAX);
    let request = format!("{full}b");
    let tenant = format!("{full}c");
    log.write(AuditEntry { kind: "rules", details: full.clone(), request, tenant, ..AuditEntry::default() })
        .await;
    let cut = format!("{full}…");
    let expected = serde_json::json!({"kind": "rules", "node": "node-1", "details": full, "request": cut, "tenant": cut});
    assert_eq!(entries(&store), [expected]);
}

#[tokio::test(start_paused = true)]
async fn a_store_that_hangs_delays_a_request_only_until_the_timeout() {
    struct Hanging;
    impl Append for Hanging {
        fn append(&self, _: Batch) -> BoxFuture<'_, Result<Ack>> {
            Box::pin(std::future::pending())
        }
    }
    let log = AuditLog::new(Arc::new(Hanging), Tenant::single(), Clock::manual(0), None);
    assert!(tokio::time::timeout(2 * WRITE_TIMEOUT, log.write(AuditEntry::default())).await.is_ok());
}

#[test]
fn a_deletion_is_described_with_its_queries_and_times() {
    let queries = [(Signal::Line, "{a}"), (Signal::Span, "{b}")];
    let lines = Signal::Line.name();
    let spans = Signal::Span.name();
    for (start_ns, start) in [(i64::MIN, "the beginning"), (0, "1970-01-01T00:00:00Z")] {
        assert_eq!(
            Change::deletion("7", &queries, TimeRange::new(start_ns, MINUTE_NS)).0,
            format!("delete request 7: {lines} {{a}}, {spans} {{b}} from {start} to 1970-01-01T00:01:00Z")
        );
    }
}
