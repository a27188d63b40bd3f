use super::*;
use crate::tests::{FaultyStore, add_lines, column};
use base::unit::HOUR_NS;
use base::unit::Period;
use config::Config;
use config::storage::FaultInjectionConfig;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Labels, RowRef, Selection};
use serde_json::json;

/// A store, whether the node exports, and the late days.
struct TestNode(Arc<dyn Select>, bool, LateDays);

impl Node for TestNode {
    fn is_ready(&self) -> bool {
        true
    }

    fn exports(&self, signal: Signal) -> bool {
        self.1 && signal == Signal::Line
    }

    fn tenants(&self, _: Signal) -> Vec<Tenant> {
        vec![Tenant::single()]
    }

    fn store(&self, _: Signal) -> Arc<dyn Select> {
        self.0.clone()
    }

    fn late_days<'a>(&'a self, _: Signal, _: &'a LateDaysQuery) -> BoxFuture<'a, Result<LateDays>> {
        Box::pin(std::future::ready(Ok(self.2.clone())))
    }
}

fn config(mut section: serde_json::Value) -> Config {
    section["enabled"] = true.into();
    section.as_object_mut().unwrap().entry("directory").or_insert("unused".into());
    let mut config = Config::default();
    config.trefoil.daily_export = serde_json::from_value(section).unwrap();
    config.compactor.retention_enabled = true;
    config.limits_config.retention_period = Period(3 * DAY_NS);
    config
}

/// A node that starts `hours` after the beginning of 1970.
fn node(store: impl Select + 'static, destination: &Bucket, hours: i64) -> DailyExport {
    let config = config(json!({}));
    DailyExport {
        settings: Settings::new(&config).unwrap().unwrap(),
        destination: destination.clone(),
        node: Box::new(TestNode(Arc::new(store), true, LateDays::new())),
        limits: Arc::new(move |_| Arc::new(config.limits_config.clone())),
        has_size_retention: Box::new(|| false),
        memory: ByteBudget::new("test", 1 << 20),
        pool: Pool::inline(),
        clock: Clock::manual(hours * HOUR_NS),
        registry: Registry::default(),
        exported: ExportedDays::default(),
    }
}

/// A [`node`] whose store has got rows of the first day at the hour `received`.
fn node_with_late_rows(store: MemoryStore, destination: &Bucket, hours: i64, received: i64) -> DailyExport {
    let late = Box::new(TestNode(Arc::new(store.clone()), true, [(0, received * HOUR_NS)].into()));
    DailyExport { node: late, ..node(store, destination, hours) }
}

fn folder(day: i64) -> String {
    format!("tenant=fake/signal=logs/day={}", Day(day))
}

async fn lines(bucket: &Bucket, day: i64) -> Vec<String> {
    let mut files = Vec::new();
    for object in
        bucket.list(&folder(day)).await.unwrap().iter().filter(|object| object.name.ends_with(".parquet"))
    {
        files.push(bucket.get(&object.name).await.unwrap());
    }
    column("line", files)
}

async fn success(bucket: &Bucket, day: i64) -> Option<serde_json::Value> {
    let bytes = day::read(bucket, &format!("{}/_SUCCESS", folder(day))).await.unwrap()?;
    Some(serde_json::from_slice(&bytes).unwrap())
}

#[tokio::test]
async fn days_wait_for_the_delay_and_are_caught_up_once() {
    let store = MemoryStore::new();
    let bucket = Bucket::memory();
    for day in 0..5 {
        add_lines(&store, day * DAY_NS, 10).await;
    }
    let other = Box::new(TestNode(Arc::new(store.clone()), false, LateDays::new()));
    DailyExport { node: other, ..node(store.clone(), &bucket, 30) }.check().await;
    node(store.clone(), &bucket, 50).check().await;
    assert!(bucket.list("tenant=fake").await.unwrap().is_empty());
    node(store.clone(), &bucket, 100).check().await;
    for (day, count) in [(0, 0), (1, 10), (2, 10), (3, 10), (4, 0)] {
        assert_eq!(lines(&bucket, day).await.len(), count, "day {day}");
    }
    assert!(success(&bucket, 1).await.unwrap()["warnings"][0].as_str().unwrap().contains("retention"));
    assert_eq!(success(&bucket, 2).await.unwrap()["warnings"], json!([]));
    // Files that a consumer has removed return only when the state of their day is deleted too.
    add_lines(&store, 3 * DAY_NS, 12).await;
    for (prefix, count) in [(folder(3).as_str(), 0), ("_trefoil/logs/fake/1970-01-04", 12)] {
        for object in bucket.list(prefix).await.unwrap() {
            bucket.delete(&object.name).await.unwrap();
        }
        node(store.clone(), &bucket, 100).check().await;
        assert_eq!(lines(&bucket, 3).await.len(), count);
    }
}

#[tokio::test]
async fn under_retention_by_size_only_the_oldest_day_has_a_warning() {
    let store = MemoryStore::new();
    let bucket = Bucket::memory();
    for day in 1..3 {
        add_lines(&store, day * DAY_NS, 10).await;
    }
    for hours in [54, 78] {
        let mut node = node(store.clone(), &bucket, hours);
        node.has_size_retention = Box::new(|| true);
        node.check().await;
    }
    assert!(
        success(&bucket, 1).await.unwrap()["warnings"][0].as_str().unwrap().contains("retention by size")
    );
    assert_eq!(success(&bucket, 2).await.unwrap()["warnings"], json!([]));
}

#[test]
fn a_day_has_a_warning_exactly_if_its_rows_may_have_changed_by_age() {
    let mut limits = config(json!({})).limits_config;
    limits.trace_sampling_after = Period(2 * DAY_NS);
    for (signal, days) in Signal::ALL.into_iter().flat_map(|signal| (0..40).map(move |days| (signal, days))) {
        let age_ns = days * DAY_NS + HOUR_NS;
        let may_have_changed = Settings::shortest_lifetime_ns(signal, &limits).is_some_and(|ns| ns < age_ns);
        let warning = Settings::age_warning(signal, &limits, age_ns);
        assert_eq!(warning.is_some(), may_have_changed, "{signal:?} after {days} days");
    }
    assert!(Settings::age_warning(Signal::Span, &limits, 2 * DAY_NS + HOUR_NS).unwrap().contains("sampled"));
}

#[tokio::test]
async fn finished_days_are_listed_again_only_when_another_day_is_due() {
    let store = MemoryStore::new();
    let bucket = Bucket::memory();
    add_lines(&store, 0, 10).await;
    let node = node(store, &bucket, 30);
    node.check().await;
    // Only a listing shows that the day is to be exported again.
    for prefix in [folder(0).as_str(), "_trefoil/logs"] {
        for object in bucket.list(prefix).await.unwrap() {
            bucket.delete(&object.name).await.unwrap();
        }
    }
    for (hours, count) in [(1, 0), (23, 10)] {
        node.clock.advance(hours * HOUR_NS);
        node.check().await;
        assert_eq!(lines(&bucket, 0).await.len(), count);
    }
}

#[tokio::test(start_paused = true)]
async fn a_day_with_missing_data_is_reported_and_not_published() {
    let store = MemoryStore::new();
    let bucket = Bucket::memory();
    add_lines(&store, 0, 400).await;
    let next_day = add_lines(&store, DAY_NS, 4).await;
    bucket.put("_trefoil/first_day", "1970-01-01".into()).await.unwrap();
    let fault =
        |selection: &Selection| selection.range.contains(5 * HOUR_NS).then_some((0, ErrorKind::Unavailable));
    let node = node(FaultyStore(store, Box::new(fault)), &bucket, 60);
    node.check().await;
    assert!(bucket.list("").await.unwrap().iter().all(|object| !object.name.contains("1970-01-01")));
    assert_eq!(lines(&bucket, 1).await, next_day);
    assert_eq!(
        (node.registry.counter(&FAILURES, &["logs"]).get(), node.registry.gauge(&PENDING, &["logs"]).get()),
        (1.0, 1.0)
    );
}

#[tokio::test(start_paused = true)]
async fn crashes_and_competing_nodes_publish_each_line_once() {
    let store = MemoryStore::new();
    let expected = add_lines(&store, 0, 240).await;
    let latency = Period::seconds(1);
    let faults = FaultInjectionConfig { hang_percent: 100, hang: latency, ..FaultInjectionConfig::default() };
    for (requests, crashes) in (0..30).flat_map(|requests| [(requests, true), (requests, false)]) {
        let bucket = Bucket::faulty_memory(&faults, 0);
        let [first, second] = [1, 2].map(|seed| node(store.shuffled(seed), &bucket, 30));
        let mut check = Box::pin(first.check());
        let has_ended = tokio::time::timeout(latency.duration() * requests, &mut check).await.is_ok();
        assert!(requests < 29 || has_ended, "the last steps are never interrupted");
        assert!(requests > 10 || !has_ended);
        if crashes || has_ended {
            drop(check);
            second.check().await;
        } else {
            tokio::join!(check, second.check());
        }
        assert!(lines(&bucket, 0).await == expected, "{requests} {crashes}");
        assert!(success(&bucket, 0).await.unwrap()["files"].as_u64().unwrap() > 1);
        assert_eq!(bucket.list("_trefoil/logs").await.unwrap().len(), 1);
        assert_eq!(second.registry.counter(&FAILURES, &["logs"]).get(), 0.0);
    }
}

#[tokio::test]
async fn late_lines_replace_the_files_of_their_day_unless_retention_may_have_begun() {
    let store = MemoryStore::new();
    let bucket = Bucket::memory();
    let names =
        async || Vec::from_iter(bucket.list(&folder(0)).await.unwrap().into_iter().map(|object| object.name));
    add_lines(&store, 0, 10).await;
    node(store.clone(), &bucket, 30).check().await;
    // The lines that the store has at each hour, those that the files then have, and the number of failures.
    for (hour, stored, exported, failures) in
        [(31, 10, 10, 0.0), (32, 12, 12, 0.0), (33, 15, 15, 0.0), (80, 20, 15, 1.0)]
    {
        let before = (names().await, lines(&bucket, 0).await.len());
        add_lines(&store, 0, stored).await;
        for failures in [failures, 0.0] {
            let node = node_with_late_rows(store.clone(), &bucket, hour, hour);
            node.check().await;
            assert_eq!(node.registry.counter(&FAILURES, &["logs"]).get(), failures);
        }
        assert_eq!(lines(&bucket, 0).await.len(), exported);
        assert_eq!(success(&bucket, 0).await.unwrap()["rows"], exported);
        assert_eq!(names().await == before.0, exported == before.1);
    }
}

#[tokio::test(start_paused = true)]
async fn crashes_and_competing_nodes_replace_each_line_once() {
    let first = MemoryStore::new();
    let whole = MemoryStore::new();
    add_lines(&first, 0, 3).await;
    let expected = add_lines(&whole, 0, 5).await;
    let latency = Period::seconds(1);
    let faults = FaultInjectionConfig { hang_percent: 100, hang: latency, ..FaultInjectionConfig::default() };
    for (requests, crashes) in (0..30).flat_map(|requests| [(requests, true), (requests, false)]) {
        let bucket = Bucket::faulty_memory(&faults, 0);
        node(first.clone(), &bucket, 30).check().await;
        let [one, other] = [31, 32].map(|hour| node_with_late_rows(whole.clone(), &bucket, hour, hour));
        let mut check = Box::pin(one.check());
        let has_ended = tokio::time::timeout(latency.duration() * requests, &mut check).await.is_ok();
        assert!(requests < 29 || has_ended, "the last steps are never interrupted");
        if crashes || has_ended {
            drop(check);
            other.check().await;
        } else {
            tokio::join!(check, other.check());
        }
        assert!(lines(&bucket, 0).await == expected, "{requests} {crashes}");
        assert_eq!(success(&bucket, 0).await.unwrap()["rows"], 5);
        assert_eq!(other.registry.counter(&FAILURES, &["logs"]).get(), 0.0, "{requests} {crashes}");
    }
}

#[tokio::test]
async fn a_named_tenant_is_exported_only_when_it_has_data() {
    let store = MemoryStore::new();
    let bucket = Bucket::memory();
    let tenant = Tenant::new("acme").unwrap();
    let settings = Settings::new(&config(json!({"tenants": ["acme"]}))).unwrap().unwrap();
    let node = DailyExport { settings, ..node(store.clone(), &bucket, 30) };
    let state = async || {
        let files = bucket.list("tenant=acme").await.unwrap().len();
        (
            files,
            node.registry.counter(&FAILURES, &["logs"]).get(),
            node.registry.gauge(&PENDING, &["logs"]).get(),
        )
    };
    node.check().await;
    assert_eq!(state().await, (0, 1.0, 1.0));
    let mut batch = BatchBuilder::new(tenant, Signal::Line, 0);
    let labels = Labels::from_pairs([("app", "shop")]);
    batch.add_rows(labels.as_ref(), [RowRef { ts_ns: DAY_NS, body: b"next day", metadata: labels.as_ref() }]);
    store.append(batch.build()).await.unwrap();
    node.check().await;
    assert_eq!(state().await, (1, 1.0, 0.0));
}

#[tokio::test]
async fn a_stored_manifest_is_published() {
    let bucket = Bucket::memory();
    let manifest = r#"{"attempt":"1a","files":1,"rows":7,"warnings":[]}"#;
    for (name, content) in [("manifest", manifest), ("staged-1a-0", "file")] {
        bucket.put(&format!("_trefoil/logs/fake/1970-01-01/{name}"), content.into()).await.unwrap();
    }
    node(MemoryStore::new(), &bucket, 30).check().await;
    for (name, content) in [("_SUCCESS", manifest), ("part-00000.parquet", "file")] {
        assert_eq!(
            bucket.get(&format!("tenant=fake/signal=logs/day=1970-01-01/{name}")).await.unwrap(),
            content
        );
    }
}

#[test]
fn wrong_settings_are_named() {
    for (section, text) in [
        (json!({"directory": ""}), "enabled: set exactly one"),
        (json!({"s3": {"bucketnames": "b"}}), "enabled: set exactly one"),
        (json!({"signals": ["log"]}), "signals: \"log\""),
        (json!({"tenants": ["a/b"]}), "tenants: "),
        (json!({"from": "2026-02-30"}), "from: "),
        (json!({"check_interval": "0s"}), "check_interval: "),
        (json!({"delay": "48h"}), "delay: logs are exported"),
    ] {
        let error = Settings::new(&config(section)).err().unwrap().to_string();
        assert!(error.starts_with(&format!("trefoil.daily_export.{text}")), "{error}");
    }
}
