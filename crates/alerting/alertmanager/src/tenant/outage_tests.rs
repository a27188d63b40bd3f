//! Notifications while the bucket or the store of logs is down.

use super::tests::{S, START, config, environment, names, pass_interval, posted, settle, start};
use super::*;
use crate::AlertmanagerService;
use crate::testing::UNRESTRICTED;
use crate::testing::{next, server};
use base::{Error, Result};
use bucket::{Bucket, Connection};
use model::memory_store::MemoryStore;
use model::{Ack, Batch, BoxFuture, RunStream, Selection, StreamQuery, StreamStats, TimeRange};

#[derive(Clone, Copy, Default)]
enum Fault {
    #[default]
    None,
    /// Reads lack the entries from this time on.
    LacksFrom(i64),
    Down,
    Hangs,
}

#[derive(Default)]
struct Store {
    rows: Arc<MemoryStore>,
    fault: Mutex<Fault>,
}

impl Select for Store {
    fn select(&self, selection: Selection) -> RunStream {
        match *self.fault.lock() {
            Fault::None => self.rows.select(selection),
            Fault::LacksFrom(end_ns) => {
                selection.completeness.report_missing("node-1 is down".to_owned()).unwrap();
                self.rows.select(Selection { range: TimeRange::new(0, end_ns), ..selection })
            }
            Fault::Down => Box::pin(futures_util::stream::iter([Err(Error::unavailable("down"))])),
            Fault::Hangs => Box::pin(futures_util::stream::pending()),
        }
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.rows.streams(query)
    }
}

impl Append for Store {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        match *self.fault.lock() {
            Fault::Down => Box::pin(std::future::ready(Err(Error::unavailable("down")))),
            Fault::Hangs => Box::pin(std::future::pending()),
            _ => self.rows.append(batch),
        }
    }
}

fn faulty(bucket: &Bucket) -> (Arc<Environment>, Arc<Store>) {
    let store = Arc::<Store>::default();
    let base = Arc::into_inner(environment(bucket, &store.rows)).unwrap();
    (Arc::new(Environment { append: store.clone(), select: store.clone(), ..base }), store)
}

pub(super) async fn wait_until(condition: impl Fn() -> bool) {
    let polling = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(100), polling).await.unwrap();
}

/// Lets a receiver at `url` learn of the alert `A`.
async fn notify_once(environment: &Arc<Environment>, url: &str) -> Alertmanager {
    let alertmanager = start(environment, &config(url));
    alertmanager.put(vec![posted("A", "page")]).unwrap();
    settle(&alertmanager).await;
    alertmanager
}

#[tokio::test(start_paused = true)]
async fn alerts_wait_only_briefly_for_the_log() {
    for (fault, seconds) in [(Fault::LacksFrom(0), 0), (Fault::Down, 4), (Fault::Hangs, 6)] {
        let (environment, store) = faulty(&Bucket::memory());
        *store.fault.lock() = fault;
        let started = tokio::time::Instant::now();
        let alertmanager =
            start(&environment, "route: {receiver: r, group_wait: 0s}\nreceivers: [{name: r}]");
        alertmanager.put(vec![posted("A", "page")]).unwrap();
        wait_until(|| alertmanager.shared.state.lock().dispatcher.next_ns() > Some(START)).await;
        assert_eq!(started.elapsed().as_secs(), seconds);
        assert_eq!(alertmanager.silences(&UNRESTRICTED).unwrap().len(), 0);
    }
}

#[tokio::test]
async fn a_log_that_lacks_the_end_of_an_alert_hides_no_new_one() {
    let (url, mut requests) = server(&[]).await;
    let (environment, store) = faulty(&Bucket::memory());
    drop(notify_once(&environment, &url).await);
    next(&mut requests).await;
    *store.fault.lock() = Fault::LacksFrom(START + S);
    environment.clock.advance(600 * S);
    for (starts_ns, is_sent) in [(START, false), (START + 500 * S, true)] {
        let alertmanager = start(&environment, &config(&url));
        alertmanager.ready().await;
        assert_eq!(names(&alertmanager, &AlertFilter::default()), [""; 0], "the alert could only expire");
        assert!(!alertmanager.is_idle());
        alertmanager.put(vec![PostedAlert { starts_ns: Some(starts_ns), ..posted("A", "page") }]).unwrap();
        settle(&alertmanager).await;
        assert_eq!(requests.try_recv().is_ok(), is_sent);
    }
}

#[tokio::test]
async fn the_end_of_an_alert_is_sent_when_the_log_is_back() {
    let (url, mut requests) = server(&[]).await;
    let (environment, store) = faulty(&Bucket::memory());
    drop(notify_once(&environment, &url).await);
    next(&mut requests).await;
    *store.fault.lock() = Fault::LacksFrom(0);
    environment.clock.advance(S);
    let alertmanager = start(&environment, &config(&url));
    alertmanager.put(vec![PostedAlert { ends_ns: Some(START), ..posted("A", "page") }]).unwrap();
    settle(&alertmanager).await;
    *store.fault.lock() = Fault::None;
    wait_until(|| alertmanager.shared.state.lock().has_whole_log).await;
    pass_interval(&alertmanager);
    let (_, body) = next(&mut requests).await;
    assert!(body.contains("\"status\":\"resolved\""), "{body}");
}

#[tokio::test]
async fn a_part_of_the_log_protects_the_alerts_of_rules_in_it() {
    let (url, mut requests) = server(&[]).await;
    let (environment, store) = faulty(&Bucket::memory());
    let alertmanager = start(&environment, &config(&url));
    super::holders::tests::report(&alertmanager, &[posted("A", "page")]).await;
    settle(&alertmanager).await;
    next(&mut requests).await;
    drop(alertmanager);
    *store.fault.lock() = Fault::LacksFrom(START + S);
    environment.clock.advance(10 * S);
    let alertmanager = start(&environment, &config(&url));
    alertmanager.ready().await;
    alertmanager.put(vec![PostedAlert { ends_ns: Some(START), ..posted("A", "page") }]).unwrap();
    settle(&alertmanager).await;
    assert_eq!(requests.try_recv().ok(), None);
}

#[tokio::test(start_paused = true)]
async fn a_notification_is_logged_when_the_store_is_back() {
    let (environment, store) = faulty(&Bucket::memory());
    let alertmanager = start(&environment, &config("http://127.0.0.1:9"));
    *store.fault.lock() = Fault::Down;
    alertmanager.shared.log(&crate::notification_log::Notification::default()).await;
    tokio::time::sleep(Duration::from_secs(10)).await;
    *store.fault.lock() = Fault::None;
    wait_until(|| store.rows.row_count() == 1).await;
}

#[tokio::test(start_paused = true)]
async fn alerts_wait_for_routes_that_were_never_known() {
    let bucket = Bucket::memory();
    bucket.set_connection(Connection::Refuses);
    let (environment, _) = faulty(&bucket);
    let alertmanager = start(&environment, "route: {receiver: r, group_wait: 0s}\nreceivers: [{name: r}]");
    alertmanager.put(vec![posted("A", "page")]).unwrap();
    wait_until(|| environment.registry.render().contains("state_read_failures_total 1")).await;
    let error = alertmanager.silences(&UNRESTRICTED).unwrap_err().to_string();
    assert!(error.starts_with("the Alertmanager cannot read its routes and silences: "), "{error}");
    let next_ns = || alertmanager.shared.state.lock().dispatcher.next_ns();
    assert_eq!(next_ns(), Some(START));
    bucket.set_connection(Connection::Works);
    wait_until(|| next_ns() > Some(START)).await;
}

#[tokio::test]
async fn only_the_alert_about_the_bucket_does_not_wait_for_routes() {
    let (url, mut requests) = server(&[]).await;
    let bucket = Bucket::memory();
    bucket.set_connection(Connection::Refuses);
    let routes = format!(
        "route: {{receiver: r, group_by: [alertname], group_wait: 0s}}\nreceivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}]"
    );
    let alertmanager = start(&faulty(&bucket).0, &routes);
    alertmanager.put(vec![posted("Waits", "page"), posted("TrefoilBucketUnavailable", "page")]).unwrap();
    let (_, body) = next(&mut requests).await;
    assert!(body.contains("TrefoilBucketUnavailable"), "{body}");
    settle(&alertmanager).await;
    assert_eq!(requests.try_recv().ok(), None);
    bucket.set_connection(Connection::Works);
    let (_, body) = next(&mut requests).await;
    assert!(body.contains("Waits"), "{body}");
}

#[tokio::test(start_paused = true)]
async fn alerts_that_arrive_just_before_their_tenant_are_kept() {
    let bucket = Bucket::memory();
    let is_owner = Arc::new(Mutex::new(false));
    let base = Arc::into_inner(faulty(&bucket).0).unwrap();
    let shared = is_owner.clone();
    let environment =
        Arc::new(Environment { cluster: Arc::new(super::tests::SoleHolder(move || *shared.lock())), ..base });
    let alertmanager = start(&environment, "route: {receiver: r, group_wait: 0s}\nreceivers: [{name: r}]");
    for (name, seconds) in [("Foreign", 20), ("Early", 3)] {
        alertmanager.put(vec![posted(name, "page")]).unwrap();
        tokio::time::sleep(Duration::from_secs(seconds)).await;
    }
    *is_owner.lock() = true;
    wait_until(|| alertmanager.shared.state.lock().dispatcher.next_ns() > Some(START)).await;
    assert_eq!(names(&alertmanager, &AlertFilter::default()), ["Early"]);
}

#[tokio::test]
async fn an_alertmanager_that_a_sweep_interrupts_reads_its_log_later() {
    let (url, _requests) = server(&[]).await;
    let (environment, store) = faulty(&Bucket::memory());
    drop(notify_once(&environment, &url).await);
    let files = ConfigFiles { alertmanager_config: config(&url), ..ConfigFiles::default() };
    let environment = Arc::into_inner(super::tests::environment(&Bucket::memory(), &store.rows)).unwrap();
    let quotas = environment.quotas.clone();
    let service = AlertmanagerService::new(environment, files.setup().unwrap());
    service.for_tenant(&Tenant::single());
    (0..256).for_each(|number| drop(service.for_tenant(&Tenant::new(&format!("t{number}")).unwrap())));
    assert_eq!(service.running_count(), 1);
    service.stop_idle();
    wait_until(|| quotas.charged_bytes(&Tenant::single(), ObjectKind::Alert) > 0).await;
}

#[tokio::test]
async fn a_clock_that_is_set_back_neither_holds_up_nor_repeats_notifications() {
    let (url, mut requests) = server(&[(200, "")]).await;
    let (environment, _) = faulty(&Bucket::memory());
    let alertmanager = notify_once(&environment, &url).await;
    environment.clock.advance(3600 * S);
    pass_interval(&alertmanager);
    for status in ["firing", "resolved"] {
        assert!(next(&mut requests).await.1.contains(&format!(r#""status":"{status}""#)));
    }
    settle(&alertmanager).await;

    environment.clock.advance(-3600 * S);
    alertmanager.put(vec![posted("A", "page")]).unwrap();
    alertmanager.shared.notify_due().await;
    for _ in 0..3 {
        pass_interval(&alertmanager);
        settle(&alertmanager).await;
    }
    assert_eq!(std::iter::from_fn(|| requests.try_recv().ok()).count(), 1);
}

/// Posts `alerts` as a node of a cluster does, a second after the previous request.
pub(super) async fn post(alertmanager: &Alertmanager, alerts: Vec<PostedAlert>) {
    alertmanager.shared.environment.clock.advance(S);
    let mut accepted = AcceptedAlerts::default();
    alertmanager.put_all(&mut alerts.into_iter(), &mut accepted).unwrap();
    alertmanager.share_posted(accepted).await;
}

#[tokio::test]
async fn the_next_owner_sends_a_posted_alert_that_was_still_waiting() {
    let (url, mut requests) = server(&[]).await;
    let (environment, store) = faulty(&Bucket::memory());
    let config = config(&url).replace("group_wait: 0s", "group_wait: 30s");
    let until =
        |name, seconds: i64| PostedAlert { ends_ns: Some(START + seconds * S), ..posted(name, "page") };
    let first = start(&environment, &config);
    first.ready().await;
    post(&first, vec![until("Waiting", 7200), until("Ended", 7200), until("Expired", 20)]).await;
    post(&first, vec![until("Ended", 2)]).await;
    post(&first, vec![until("Waiting", 7200), until("Ended", 2)]).await;
    assert_eq!(store.rows.row_count(), 2, "repetitions are not logged");
    drop(first);

    environment.clock.advance(40 * S);
    for messages in [1, 0] {
        let next_owner = start(&environment, &config);
        next_owner.ready().await;
        assert_eq!(names(&next_owner, &AlertFilter::default()), ["Waiting"]);
        settle(&next_owner).await;
        assert_eq!(std::iter::from_fn(|| requests.try_recv().ok()).count(), messages);
        let filter = HistoryFilter { limit: 10, ..HistoryFilter::default() };
        assert_eq!(next_owner.history(&filter, &UNRESTRICTED).await.unwrap().len(), 1);
    }
}

#[tokio::test]
async fn a_posted_alert_keeps_its_newest_end_across_a_restart() {
    let (environment, _store) = faulty(&Bucket::memory());
    let config = "route: {receiver: r}\nreceivers: [{name: r}]";
    let until =
        |name, seconds: i64| PostedAlert { ends_ns: Some(START + seconds * S), ..posted(name, "page") };
    let first = start(&environment, config);
    first.ready().await;
    post(&first, vec![until("Short", 100), until("Long", 3000)]).await;
    post(&first, vec![until("Short", 200), until("Long", 6000)]).await;
    for (is_crash, short_end) in [(true, 100), (false, 200)] {
        if !is_crash {
            first.store_alerts().await;
        }
        let next = start(&environment, config);
        next.ready().await;
        let ends =
            next.alerts(&AlertFilter::default()).into_iter().map(|status| (status.alert.ends_ns - START) / S);
        assert_eq!(Vec::from_iter(ends), [6000, short_end]);
    }
}

#[tokio::test]
async fn the_end_of_a_posted_alert_is_notified_after_a_restart() {
    let (url, mut requests) = server(&[]).await;
    let (environment, _store) = faulty(&Bucket::memory());
    let until = |seconds: i64| PostedAlert { ends_ns: Some(START + seconds * S), ..posted("Ended", "page") };
    let first = start(&environment, &config(&url));
    first.ready().await;
    post(&first, vec![until(7200)]).await;
    settle(&first).await;
    post(&first, vec![until(2)]).await;
    assert_eq!(std::iter::from_fn(|| requests.try_recv().ok()).count(), 1);
    drop(first);

    environment.clock.advance(S);
    let next_owner = start(&environment, &config(&url));
    next_owner.ready().await;
    assert_eq!(names(&next_owner, &AlertFilter::default()), [""; 0]);
    settle(&next_owner).await;
    assert!(requests.try_recv().unwrap().1.contains("\"status\":\"resolved\""));
}

#[tokio::test]
async fn the_status_warns_while_a_sent_notification_is_not_stored() {
    let (url, mut requests) = server(&[]).await;
    let (environment, store) = faulty(&Bucket::memory());
    let alertmanager = start(&environment, &config(&url));
    alertmanager.ready().await;
    *store.fault.lock() = Fault::Down;
    alertmanager.put(vec![posted("A", "page")]).unwrap();
    next(&mut requests).await;
    let warns = || environment.registry.warnings().texts().iter().any(|text| text.contains("incidents open"));
    wait_until(warns).await;
    tokio::time::pause();
    *store.fault.lock() = Fault::None;
    wait_until(|| !warns()).await;
}
