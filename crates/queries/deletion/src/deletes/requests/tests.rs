use super::*;
use base::unit::{HOUR_NS, SECOND_NS};
use bucket::Bucket;
use tenant_state::{Documents, StateKind};

const QUERY: &str = "{app=\"shop\"} |= \"secret\"";

fn requests(bucket: &Bucket, clock: &Clock) -> DeleteRequests {
    DeleteRequests::new(Documents::open(bucket, StateKind::DeleteRequests), clock.clone())
}

async fn restore(backup: &DeleteRequests, storage: &DeleteRequests, tenant: &Tenant) {
    let saved = SavedRequests { of_state: backup.all(tenant).unwrap(), ..SavedRequests::default() };
    storage.restore(tenant, &saved, RestoreScope::DocumentsAndBlocks, false).await.unwrap();
}

#[tokio::test]
async fn all_servers_see_a_request() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let a = requests(&bucket, &clock);
    let b = requests(&bucket, &clock);
    let range = TimeRange::new(0, HOUR_NS);
    assert_eq!(a.hidden(Signal::Line, &tenant, range).err().unwrap().kind(), ErrorKind::Unavailable);
    a.refresh().await.unwrap();
    b.refresh().await.unwrap();
    let first = a.add(&tenant, &[(Signal::Line, QUERY)], range).await.unwrap();
    let second = b.add(&tenant, &[(Signal::Line, "{app=\"web\"}")], range).await.unwrap();
    a.refresh().await.unwrap();
    let ids: Vec<_> = a.all(&tenant).unwrap().into_iter().map(|request| request.id).collect();
    assert_eq!(ids, [first.clone(), second.clone()]);
    assert_eq!(a.hidden(Signal::Line, &tenant, TimeRange::new(0, 5)).unwrap().len(), 2);
    assert!(a.hidden(Signal::Line, &tenant, TimeRange::new(HOUR_NS, 2 * HOUR_NS)).unwrap().is_empty());

    assert!(a.due(HOUR_NS).is_empty());
    clock.advance(HOUR_NS);
    assert_eq!(a.due(HOUR_NS).len(), 2);
    let request = a.all(&tenant).unwrap()[0].clone();
    a.finish(&tenant, &request, 7).await.unwrap();
    assert_eq!(a.hidden(Signal::Line, &tenant, range).unwrap().len(), 2, "other nodes may read old blocks");
    clock.advance(HIDDEN_AFTER_NS);
    assert_eq!(a.hidden(Signal::Line, &tenant, range).unwrap().len(), 1);
    assert_eq!(a.all(&tenant).unwrap()[0].deleted_rows, 7);
    let other = Tenant::new("other").unwrap();
    for (signal, tenant, count) in
        [(Signal::Line, &tenant, Some(2)), (Signal::Span, &tenant, Some(0)), (Signal::Line, &other, None)]
    {
        assert_eq!(a.kept(signal, tenant).await.unwrap().map(|kept| kept.len()), count);
    }

    assert_eq!(a.cancel(&tenant, &second, SECOND_NS).await.unwrap_err().kind(), ErrorKind::Invalid);
    assert_eq!(a.cancel(&tenant, &first, i64::MAX).await.unwrap_err().kind(), ErrorKind::Invalid);
    a.cancel(&tenant, &second, 2 * HOUR_NS).await.unwrap();
    assert_eq!(a.cancel(&tenant, &second, HOUR_NS).await.unwrap_err().kind(), ErrorKind::Missing);
    assert!(a.hidden(Signal::Line, &tenant, range).unwrap().is_empty());
}

#[tokio::test]
async fn one_request_can_name_rows_of_all_signals() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let a = requests(&bucket, &clock);
    a.refresh().await.unwrap();
    let queries = [(Signal::Line, QUERY), (Signal::Sample, "up"), (Signal::Span, "{ span.user = \"7\" }")];
    let id = a.add(&tenant, &queries, TimeRange::new(0, HOUR_NS)).await.unwrap();
    assert_eq!(Signal::ALL.map(|signal| a.hidden(signal, &tenant, TimeRange::ALL).unwrap().len()), [1; 3]);
    let all = a.all(&tenant).unwrap();
    assert!(all.iter().all(|request| request.id == id));
    a.finish(&tenant, &all[1], 5).await.unwrap();
    a.cancel(&tenant, &id, HOUR_NS).await.unwrap();
    let left = a.all(&tenant).unwrap();
    assert_eq!(left.iter().map(|request| request.deleted_rows).collect::<Vec<_>>(), [5]);
    let refused = a.add(&tenant, &[(Signal::Line, QUERY), (Signal::Span, "{} | rate()")], TimeRange::ALL);
    assert_eq!(refused.await.unwrap_err().kind(), ErrorKind::Invalid);
    assert_eq!(a.all(&tenant).unwrap().len(), 1, "one invalid query refuses all");
}

#[test]
fn requests_without_a_signal_are_for_lines() {
    let stored = r#"{"id":"0badcafe","query":"{a=\"b\"}","start_ns":1,"end_ns":2,"created_ns":3,"finished_ns":null,"deleted_rows":0}"#;
    let request: DeleteRequest = serde_json::from_str(stored).unwrap();
    assert_eq!(request.signal, Signal::Line);
    assert_eq!(serde_json::to_string(&request).unwrap(), stored);
}

#[tokio::test]
async fn rows_that_arrive_after_a_request_are_kept_apart_while_it_hides_others() {
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let old = requests(&Bucket::memory(), &clock);
    let new = requests(&Bucket::memory(), &clock);
    old.refresh().await.unwrap();
    new.refresh().await.unwrap();
    let range = TimeRange::new(0, HOUR_NS);
    old.add(&tenant, &[(Signal::Line, QUERY)], range).await.unwrap();
    assert_eq!(old.separation_times(Signal::Line, &tenant).unwrap(), [DAY_NS]);
    assert!(old.separation_times(Signal::Span, &tenant).unwrap().is_empty());

    // A backup that is restored later brings its requests, which do not concern rows that arrived meanwhile.
    clock.advance(HOUR_NS);
    restore(&old, &new, &tenant).await;
    assert_eq!(new.all(&tenant).unwrap()[0].created_ns, DAY_NS + HOUR_NS);
    assert_eq!(new.separation_times(Signal::Line, &tenant).unwrap(), [DAY_NS]);
    let hidden = new.hidden(Signal::Line, &tenant, range).unwrap();
    assert!(hidden[0].concerns(DAY_NS, DAY_NS) && !hidden[0].concerns(DAY_NS + 1, DAY_NS + 1));
    // Blocks with rows of both times were compacted after the deletion.
    assert!(!hidden[0].concerns(DAY_NS, DAY_NS + HOUR_NS));
    assert!(old.hidden(Signal::Line, &tenant, range).unwrap()[0].concerns(DAY_NS, DAY_NS + HOUR_NS));

    let request = new.all(&tenant).unwrap()[0].clone();
    new.finish(&tenant, &request, 1).await.unwrap();
    clock.advance(HIDDEN_AFTER_NS);
    assert!(new.separation_times(Signal::Line, &tenant).unwrap().is_empty());
}

#[tokio::test]
async fn requests_apply_again_to_restored_blocks() {
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let old = requests(&Bucket::memory(), &clock);
    let new = requests(&Bucket::memory(), &clock);
    old.refresh().await.unwrap();
    new.refresh().await.unwrap();
    let range = TimeRange::new(0, HOUR_NS);
    old.add(&tenant, &[(Signal::Line, QUERY)], range).await.unwrap();
    new.add(&tenant, &[(Signal::Line, "{app=\"web\"}")], range).await.unwrap();
    let finished = new.all(&tenant).unwrap()[0].clone();
    new.finish(&tenant, &finished, 3).await.unwrap();
    clock.advance(HIDDEN_AFTER_NS);
    assert!(new.hidden(Signal::Line, &tenant, range).unwrap().is_empty());
    for _ in 0..2 {
        restore(&old, &new, &tenant).await;
        assert_eq!(new.hidden(Signal::Line, &tenant, range).unwrap().len(), 2);
        assert_eq!(new.due(0).len(), 2);
        assert!(new.due(1).is_empty(), "both can be cancelled again");
    }
}

/// Counts the deletions whose streams it was told to end.
#[derive(Default)]
struct EndingStore(Mutex<usize>);

impl Operate for EndingStore {
    fn flush(&self, _: Option<Tenant>) -> model::BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn end_streams(&self, _: Arc<dyn Deletion>) -> model::BoxFuture<'_, Result<()>> {
        *self.0.lock() += 1;
        Box::pin(std::future::ready(Ok(())))
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn every_node_ends_the_streams_of_a_request_once() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let stores = [Arc::new(EndingStore::default()), Arc::new(EndingStore::default())];
    let node = |store: &Arc<EndingStore>| {
        let store: Arc<dyn Operate> = store.clone();
        requests(&bucket, &clock).with_stores(PerSignal {
            logs: store.clone(),
            metrics: store.clone(),
            traces: store,
        })
    };
    let a = node(&stores[0]);
    let b = node(&stores[1]);
    a.refresh().await.unwrap();
    b.refresh().await.unwrap();
    let queries = [(Signal::Line, "{app=\"shop\"}"), (Signal::Sample, "up")];
    a.add(&tenant, &queries, TimeRange::ALL).await.unwrap();
    assert_eq!(*stores[0].0.lock(), 2, "at once");
    b.refresh().await.unwrap();
    for _ in 0..2 {
        a.end_streams().await.unwrap();
        b.end_streams().await.unwrap();
    }
    assert_eq!(stores.map(|store| *store.0.lock()), [2, 2]);
}

#[tokio::test]
async fn requests_are_limited_in_number_size_and_memory_but_stored_ones_load() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let node = async |memory_bytes| {
        let quotas =
            Quotas::new(limits::Limits::default().fixed(), memory_bytes, clock.clone(), Default::default());
        let node = requests(&bucket, &clock).with_quotas(quotas.clone());
        node.refresh().await.unwrap();
        (node, quotas)
    };
    let (large, quotas) = node(8 << 20).await;
    let range = TimeRange::new(0, HOUR_NS);
    let refusal = async |query: &str, count| {
        large.add(&tenant, &vec![(Signal::Line, query); count], range).await.unwrap_err().to_string()
    };
    let regex = r"{app=~`\pL{20}`}";
    assert!(refusal(QUERY, 1001).await.contains("delete requests would be 1001, but the limit is 1000"));
    assert!(refusal(&format!("{{a=`{}`}}", "x".repeat(5000)), 1000).await.contains("the limit is 4194304"));
    assert!(refusal(regex, 100).await.contains("trefoil.object_memory"));
    assert_eq!(quotas.charged_bytes(&tenant, ObjectKind::DeleteRequest), 0);
    large.add(&tenant, &[(Signal::Line, regex)], range).await.unwrap();

    let (small, quotas) = node(100_000).await;
    let request = small.all(&tenant).unwrap().remove(0);
    assert!(quotas.charged_bytes(&tenant, ObjectKind::DeleteRequest) > 500_000);
    small.finish(&tenant, &request, 0).await.unwrap();
    assert!(small.add(&tenant, &[(Signal::Line, QUERY)], range).await.is_err());
    clock.advance(RETENTION_NS);
    small.add(&tenant, &[(Signal::Line, QUERY)], range).await.unwrap();
}

async fn loaded(clock: &Clock) -> DeleteRequests {
    let requests = requests(&Bucket::memory(), clock);
    requests.refresh().await.unwrap();
    requests
}

#[tokio::test]
async fn a_request_concerns_exactly_the_queries_that_overlap_its_range() {
    let requests = loaded(&Clock::manual(DAY_NS)).await;
    let tenant = Tenant::single();
    let queries = [(Signal::Line, r#"{app="web"}"#), (Signal::Line, QUERY)];
    requests.add(&tenant, &queries, TimeRange::new(10, 20)).await.unwrap();
    for (start_ns, end_ns, count) in [(0, 10, 0), (0, 11, 1), (19, 30, 1), (20, 30, 0)] {
        let range = TimeRange::new(start_ns, end_ns);
        assert_eq!(requests.hidden(Signal::Line, &tenant, range).unwrap().len(), 2 * count, "{range:?}");
        let streams = requests.hidden_streams(Signal::Line, &tenant, range).unwrap();
        assert_eq!(streams.len(), count, "a request with a filter hides no stream: {range:?}");
    }
    let end_ns = DAY_NS + model::deletion::CLOCK_DIFFERENCE_MAX_NS;
    for (start_ns, count) in [(end_ns - 1, 2), (end_ns, 0)] {
        assert_eq!(requests.rewrites(&tenant, TimeRange::new(start_ns, i64::MAX)).unwrap().len(), count);
    }
}

#[tokio::test]
async fn a_recent_request_has_the_signal_has_arrived_in_the_period_and_covers_a_part_of_it() {
    let since_ns = DAY_NS + HOUR_NS;
    for (signal, created_ns, end_ns, is_recent) in [
        (Signal::Sample, since_ns, since_ns + 1, true),
        (Signal::Sample, since_ns, since_ns, false),
        (Signal::Sample, since_ns - 1, i64::MAX, false),
        (Signal::Line, since_ns, i64::MAX, false),
    ] {
        let clock = Clock::manual(created_ns);
        let tenant = Tenant::single();
        let requests = loaded(&clock).await;
        requests.add(&tenant, &[(signal, r#"{app="web"}"#)], TimeRange::new(0, end_ns)).await.unwrap();
        clock.advance(since_ns + MINUTE_NS - created_ns);
        let recent = requests.recent(Signal::Sample, &tenant, MINUTE_NS);
        assert_eq!(recent.len(), usize::from(is_recent), "{signal:?} {created_ns} {end_ns}");
    }
}

#[tokio::test]
async fn a_request_is_found_by_its_matchers_and_cancelled_until_the_end_of_its_period() {
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let requests = loaded(&clock).await;
    let other = requests.add(&tenant, &[(Signal::Line, QUERY)], TimeRange::ALL).await.unwrap();
    let id = requests.add(&tenant, &[(Signal::Line, r#"{pod="1"}"#)], TimeRange::ALL).await.unwrap();
    let find = |name: &str| {
        requests.find(&tenant, &|_, matchers| matchers.iter().any(|one| one.name == name)).unwrap()
    };
    assert_eq!(find("pod"), Some(id.clone()));
    clock.advance(HOUR_NS);
    assert_eq!(requests.cancel(&tenant, &id, HOUR_NS - 1).await.unwrap_err().kind(), ErrorKind::Invalid);
    requests.cancel(&tenant, &id, HOUR_NS).await.unwrap();
    assert_eq!((find("pod"), find("app")), (None, Some(other)));
    let audit_log = format!(r#"{{job="{}"}}"#, model::OwnStream::Audit.job());
    let refused =
        requests.add(&tenant, &[(Signal::Line, audit_log.as_str())], TimeRange::ALL).await.unwrap_err();
    assert!(refused.message().contains("audit log"), "{refused}");
}

#[test]
fn a_backup_keeps_the_finished_requests_that_the_storage_has_forgotten() {
    let request = |id: &str, finished_ns: Option<i64>| {
        serde_json::json!({
            "id": id, "query": QUERY, "start_ns": 1, "end_ns": 2, "created_ns": 3, "finished_ns": finished_ns, "deleted_rows": 0,
        })
    };
    let earlier = [request("forgotten", Some(4)), request("cancelled", None), request("reopened", Some(4))];
    let newer = [request("reopened", None), request("new", None)];
    let merged = with_forgotten(&encode(&earlier).unwrap(), &encode(&newer).unwrap()).unwrap();
    let merged: Vec<serde_json::Value> = serde_json::from_slice(&merged).unwrap();
    assert_eq!(merged, [&earlier[..1], &newer[..]].concat());
    assert_eq!(with_forgotten(b"[", b"[]").unwrap_err().kind(), ErrorKind::Corrupt);
}

#[test]
fn a_query_may_take_32_mib_of_memory() {
    let bytes = |length: usize| query_memory_bytes(&"x".repeat(length));
    assert!((31 << 20..=32 << 20).contains(&bytes((2 << 20) - 1000).unwrap()));
    assert_eq!(bytes(2 << 20).unwrap_err().kind(), ErrorKind::Limit);
}

/// Fails its first call to separate rows, and notes the times of all.
#[derive(Default)]
struct SeparatingStore(Mutex<Vec<i64>>);

impl Operate for SeparatingStore {
    fn flush(&self, _: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn separate(&self, _: &Tenant, until_ns: i64) -> BoxFuture<'_, Result<()>> {
        let mut calls = self.0.lock();
        calls.push(until_ns);
        Box::pin(std::future::ready(if calls.len() == 1 { Err(Error::unavailable("busy")) } else { Ok(()) }))
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn the_rows_of_a_request_are_separated_until_that_has_succeeded_once() {
    let clock = Clock::manual(DAY_NS);
    let store = Arc::new(SeparatingStore::default());
    let requests = loaded(&clock).await.with_stores(PerSignal::new(|_| store.clone() as Arc<dyn Operate>));
    requests.add(&Tenant::single(), &[(Signal::Line, QUERY)], TimeRange::ALL).await.unwrap();
    clock.advance(HOUR_NS);
    for _ in 0..2 {
        requests.separate().await.unwrap();
        assert_eq!(*store.0.lock(), [DAY_NS; 2]);
    }
}
