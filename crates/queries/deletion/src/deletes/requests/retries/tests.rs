use super::*;
use crate::deletes::requests::{DeleteRequests, RestoreScope, SavedRequests};
use base::Clock;
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use bucket::Bucket;
use model::{Signal, Tenant, TimeRange};
use tenant_state::{Documents, StateKind};

const QUERIES: [(Signal, &str); 2] = [(Signal::Line, r#"{app="shop"}"#), (Signal::Sample, "up")];

async fn open(bucket: &Bucket, clock: &Clock) -> DeleteRequests {
    let requests = DeleteRequests::new(Documents::open(bucket, StateKind::DeleteRequests), clock.clone());
    requests.refresh().await.unwrap();
    requests
}

/// Sends a request without an end, as the handlers pass it on.
async fn send(requests: &DeleteRequests, clock: &Clock) -> String {
    requests.add(&Tenant::single(), &QUERIES, TimeRange::new(0, clock.now_ns() + 1)).await.unwrap()
}

#[tokio::test]
async fn retries_on_any_server_leave_one_request_that_covers_the_last() {
    for start_minute in (0..120).step_by(17) {
        let bucket = Bucket::memory();
        let clock = Clock::manual(DAY_NS + start_minute * MINUTE_NS);
        let servers = [open(&bucket, &clock).await, open(&bucket, &clock).await];
        let id = send(&servers[0], &clock).await;
        for attempt in 1..=20 {
            clock.advance(90 * SECOND_NS);
            assert_eq!(send(&servers[attempt % 2], &clock).await, id, "{start_minute}, {attempt}");
        }
        let stored = servers[0].all(&Tenant::single()).unwrap();
        let times = Vec::from_iter(stored.iter().map(|one| (one.received_until_ns(), one.end_ns - 1)));
        assert_eq!(times, [(clock.now_ns(), clock.now_ns()); 2]);
    }
}

#[tokio::test]
async fn a_periodic_request_puts_off_its_deletion_by_at_most_an_hour() {
    for minutes in [1, 7, 29, 30, 31, 61, 120] {
        let clock = Clock::manual(DAY_NS);
        let requests = open(&Bucket::memory(), &clock).await;
        while clock.now_ns() < DAY_NS + 3 * HOUR_NS {
            send(&requests, &clock).await;
            clock.advance(minutes * MINUTE_NS);
        }
        assert!(requests.all(&Tenant::single()).unwrap()[0].created_ns <= DAY_NS + HOUR_NS, "{minutes}");
    }
}

#[tokio::test]
async fn other_selections_and_requests_whose_deletion_has_begun_stay_apart() {
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let requests = open(&Bucket::memory(), &clock).await;
    let mut ids = std::collections::BTreeSet::new();
    for (queries, start_ns, end_ns) in
        [(2, 0, 9), (1, 0, 9), (2, 1, 9), (2, 0, 10), (2, 0, DAY_NS), (2, 0, DAY_NS - 1)]
    {
        let id = requests.add(&tenant, &QUERIES[..queries], TimeRange::new(start_ns, end_ns)).await.unwrap();
        assert!(ids.insert(id), "{queries}, {start_ns}, {end_ns}");
    }
    requests.note_count(&tenant, &requests.all(&tenant).unwrap()[0], 5).await.unwrap();
    assert!(ids.insert(requests.add(&tenant, &QUERIES, TimeRange::new(0, 9)).await.unwrap()));
}

#[tokio::test]
async fn the_restore_of_a_state_from_before_a_retry_applies_the_retry() {
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let old = open(&Bucket::memory(), &clock).await;
    let new = open(&Bucket::memory(), &clock).await;
    send(&old, &clock).await;
    let of_state = old.all(&tenant).unwrap();
    clock.advance(MINUTE_NS);
    send(&old, &clock).await;
    let saved = SavedRequests { of_state, newest: old.all(&tenant).unwrap(), recorded_ns: None };
    new.restore(&tenant, &saved, RestoreScope::DocumentsAndBlocks, false).await.unwrap();
    assert_eq!(new.separation_times(Signal::Line, &tenant).unwrap(), [DAY_NS + MINUTE_NS]);
}
