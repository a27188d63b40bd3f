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
    let (store, clock) = (Arc::new(Lines::default()), Clock::manual(MINUTE_NS));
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
