use super::*;
use base::metrics::{Metric, Registry};
use base::unit::{MS_NS, Period, SECOND_NS};
use base::{Clock, Error, ErrorKind, Pool, Result};
use bucket::{Bucket, Connection};
use ingest_rules::{HashKey, TenantRules};
use limits::{Limits, TenantLimits};
use model::sample::is_stale;
use model::{Ack, Append, Batch, BoxFuture, Tenant, decode_float};
use parking_lot::Mutex;
use proptest::prelude::*;
use quota::{ObjectKind, Quotas};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use tenant_state::{CurrentErasures, Documents, Edit, Erasure, StateKind};

mod erasure;

static RECEIVED: Metric = Metric::counter("received_total", "Samples.", &[]);

/// The surroundings that the nodes of a test share. As a store, it keeps all samples of each series.
struct World {
    bucket: Bucket,
    clock: Clock,
    limits: Mutex<Arc<Limits>>,
    samples: Mutex<BTreeMap<String, Vec<f64>>>,
    store_fails: AtomicBool,
    owner: AtomicUsize,
    erasures: Mutex<Vec<Erasure>>,
}

impl Append for World {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            if self.store_fails.load(Relaxed) {
                return Err(Error::unavailable("the disk is full"));
            }
            for stream in batch.streams() {
                let name = stream.labels.iter().map(|(_, value)| value).collect::<Vec<_>>().join(" ");
                self.samples
                    .lock()
                    .entry(name)
                    .or_default()
                    .extend(stream.rows().filter_map(|row| decode_float(row.body)));
            }
            Ok(Ack::default())
        })
    }
}

struct Node(Arc<Pushgateway>, Quotas);

impl World {
    fn new(limits: Limits) -> Arc<Self> {
        Arc::new(Self {
            bucket: Bucket::faulty_memory(&Default::default(), 0),
            clock: Clock::manual(1_760_000_000 * SECOND_NS),
            limits: Mutex::new(Arc::new(limits)),
            samples: Mutex::default(),
            store_fails: AtomicBool::new(false),
            owner: AtomicUsize::new(0),
            erasures: Mutex::default(),
        })
    }

    fn node(self: &Arc<Self>, number: usize) -> Node {
        let for_limits = self.clone();
        let for_owner = self.clone();
        let for_erasures = self.clone();
        let limits: TenantLimits = Arc::new(move |_| for_limits.limits.lock().clone());
        let quotas = Quotas::new(limits.clone(), 1 << 20, self.clock.clone(), Default::default());
        let environment = Environment {
            documents: self.documents(),
            erasures: CurrentErasures::new(move |_| Ok(for_erasures.erasures.lock().clone())),
            append: self.clone(),
            select: Arc::new(model::memory_store::MemoryStore::new()),
            admission: Arc::default(),
            rules: Arc::new(TenantRules::new(HashKey::placeholder(), None, Default::default())),
            limits,
            quotas: quotas.clone(),
            pool: Pool::inline(),
            clock: self.clock.clone(),
            registry: Default::default(),
            owns: Box::new(move |_| [number, usize::MAX].contains(&for_owner.owner.load(Relaxed))),
        };
        let service = Pushgateway::new(environment);
        base::task::spawn("pushgateway", service.clone().run());
        Node(service, quotas)
    }

    /// Lets one interval pass in simulated time.
    async fn next_round(&self) {
        self.clock.advance(15 * SECOND_NS);
        tokio::time::sleep(Duration::from_secs(90)).await;
    }

    /// The label values and the last value of the series that are not stale, without the time metrics.
    fn current(&self) -> Vec<String> {
        let samples = self.samples.lock();
        let last = samples.iter().map(|(name, values)| (name, values[values.len() - 1]));
        last.filter(|(name, value)| !is_stale(*value) && !name.starts_with("push_"))
            .map(|(name, value)| format!("{name} {value}"))
            .collect()
    }

    fn set_rules(&self, rules: Value) {
        *self.limits.lock() =
            Arc::new(Limits { ingest_rules: serde_json::from_value(rules).unwrap(), ..Limits::default() });
    }

    fn documents(&self) -> Documents {
        Documents::open(&self.bucket, StateKind::PushGroups)
    }

    async fn document(&self) -> (u64, String) {
        let document = self.documents().read(Tenant::single().as_str()).await.unwrap().unwrap();
        (document.version, String::from_utf8(document.content.to_vec()).unwrap())
    }

    /// Whether any version of the document has `text`.
    async fn has_stored(&self, text: &str) -> bool {
        let mut stored = String::new();
        for object in self.bucket.list(StateKind::PushGroups.folder().unwrap()).await.unwrap() {
            stored += &String::from_utf8_lossy(&self.bucket.get(&object.name).await.unwrap());
        }
        stored.contains(text)
    }
}

impl Node {
    async fn send(&self, method: &str, path: &str, body: &str) -> Result<()> {
        let tenant = Tenant::single();
        let key = GroupingKey::parse(path)?;
        if method == "DELETE" {
            return self.0.delete(&tenant, &key).await;
        }
        let request = PushRequest {
            key,
            replaces_group: method == "PUT",
            is_protobuf: false,
            body: body.to_owned().into(),
            received: Registry::default().counter(&RECEIVED, &[]),
        };
        self.0.push(&tenant, request, Box::new(|_| Ok(()))).await
    }

    async fn list(&self) -> Vec<Value> {
        self.0.list(&Tenant::single()).await.unwrap().iter().map(|group| json!(group.summary())).collect()
    }
}

#[test]
fn grouping_keys_are_decoded() {
    for (path, expected) in [
        ("job/a/", json!({"job": "a"})),
        ("job/a/x//y/", json!({"job": "a", "x": "", "y": ""})),
        ("job@base64/YS9i/x@base64/YQ==/y@base64/=", json!({"job": "a/b", "x": "a", "y": ""})),
        ("job/a%2Fb+c/job/other/x/1/x/2", json!({"job": "a/b+c", "x": "2"})),
        ("job/a/U__a_2e_b__c/1/U__x_y/2", json!({"job": "a", "a.b_c": "1", "U__x_y": "2"})),
    ] {
        assert_eq!(json!(BTreeMap::from_iter(GroupingKey::parse(path).unwrap().pairs())), expected);
    }
    for path in [
        "job",
        "job@base64/=",
        "job/a/x",
        "job/a/__name__/b",
        "job/a/U______x/b",
        "job/a/x-y/b",
        "job/%ff",
        "job/a/x@base64/!",
    ] {
        assert_eq!(GroupingKey::parse(path).unwrap_err().kind(), ErrorKind::Invalid, "{path}");
    }
}

#[test]
fn a_long_key_cannot_multiply_a_small_body() {
    let key = GroupingKey::parse(&format!("job/{}", "a".repeat(16_000))).unwrap();
    let body = "up 1\n".repeat(2200);
    assert_eq!(decode(&key, body.as_bytes(), None, &mut |_| Ok(())).unwrap_err().kind(), ErrorKind::Limit);
    let error = decode(&key, b"# HELP up text", None, &mut |_| Err(Error::busy("no memory"))).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Busy);
}

/// A method, a grouping key, the metrics with the value of their label `x`, the node that is asked, and whether the bucket is down.
type Step = (&'static str, &'static str, BTreeMap<u8, u8>, usize, bool);

/// Both nodes claim the tenant, so each often decides on an outdated state first.
async fn compare_with_maps(steps: Vec<Step>) {
    let world = World::new(Limits::default());
    world.owner.store(usize::MAX, Relaxed);
    let nodes = [world.node(0), world.node(1)];
    // This makes the document a journal.
    let filler: String = (0..10).map(|at| format!("push_{at}{{x=\"{}\"}} 1\n", "a".repeat(2000))).collect();
    nodes[0].send("PUT", "job/filler", &filler).await.unwrap();
    let mut groups = BTreeMap::<&str, BTreeMap<u8, (String, usize)>>::new();
    for (value, (method, path, metrics, node, is_down)) in steps.into_iter().enumerate() {
        let mut next = groups.clone();
        let group = next.entry(path).or_default();
        group.retain(|_, _| method == "POST");
        let mut body = String::new();
        for (metric, x) in metrics.into_iter().filter(|_| method != "DELETE") {
            body += &format!("m{metric}{{x=\"{x}\"}} {value}\n");
            group.insert(
                metric,
                (format!("m{metric} a {}", path.strip_prefix("job/a/x/").unwrap_or(&x.to_string())), value),
            );
        }
        let names: Vec<_> = next.values().flat_map(BTreeMap::values).map(|(name, _)| name).collect();
        let succeeds = !is_down && (0..names.len()).all(|at| !names[..at].contains(&names[at]));
        world.clock.advance(MS_NS);
        world.bucket.set_connection(if is_down { Connection::Refuses } else { Connection::Works });
        let result = nodes[node].send(method, path, &body).await;
        assert_eq!(result.is_ok(), succeeds, "{result:?}");
        groups = if succeeds { next } else { groups };
        let mut expected: Vec<_> = groups
            .values()
            .flat_map(BTreeMap::values)
            .map(|(name, value)| format!("{name} {value}"))
            .collect();
        expected.sort();
        assert_eq!(world.current(), expected);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn groups_behave_like_maps(steps in prop::collection::vec((
        prop::sample::select(&["PUT", "POST", "DELETE"][..]),
        prop::sample::select(&["job/a", "job/a/x/0", "job/a/x/1"][..]),
        prop::collection::btree_map(0..3u8, 0..3u8, 0..3),
        0..2usize,
        prop::bool::weighted(0.1),
    ), 50)) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
        runtime.unwrap().block_on(compare_with_maps(steps));
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_owner_samples_and_it_continues_through_an_outage() {
    let world = World::new(Limits::default());
    let nodes = [world.node(0), world.node(1)];
    nodes[0].send("PUT", "job/a", "m 1").await.unwrap();
    world.next_round().await;
    for (owner, connection) in [(0, Connection::Works), (1, Connection::Works), (1, Connection::Refuses)] {
        world.samples.lock().clear();
        world.owner.store(owner, Relaxed);
        world.bucket.set_connection(connection);
        world.next_round().await;
        assert_eq!(world.samples.lock()["m a"], [1.0]);
        assert_eq!(nodes[1 - owner].1.charged_bytes(&Tenant::single(), ObjectKind::PushGroup), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn groups_expire_and_stale_markers_wait_for_the_store() {
    let world = World::new(Limits { pushgateway_group_expiry: Period(20 * SECOND_NS), ..Limits::default() });
    let node = world.node(0);
    for path in ["job/a", "job/b"] {
        node.send("PUT", path, "m 1").await.unwrap();
    }
    world.next_round().await;
    node.send("PUT", "job/b", "m 2 1000").await.unwrap_err();
    world.next_round().await;
    assert_eq!(world.current(), ["m b 1"]);
    world.store_fails.store(true, Relaxed);
    assert_eq!(node.send("DELETE", "job/b", "").await.unwrap_err().kind(), ErrorKind::Unavailable);
    world.store_fails.store(false, Relaxed);
    world.next_round().await;
    assert!(world.samples.lock().values().all(|values| is_stale(values[values.len() - 1])));
    assert_eq!(world.document().await.1, "[]");
}

#[tokio::test(start_paused = true)]
async fn a_burst_shares_writes() {
    let world = World::new(Limits::default());
    let node = Arc::new(world.node(0));
    let push = |job| {
        let node = node.clone();
        base::task::spawn("push", async move { node.send("PUT", &format!("job/{job}"), "m 1").await })
    };
    for push in (0..50).map(push).collect::<Vec<_>>() {
        push.await.unwrap().unwrap();
    }
    assert_eq!(world.current().len(), 50);
    assert!(world.document().await.0 <= 2);
}

#[tokio::test(start_paused = true)]
async fn limits_reject_only_growth() {
    let limits = Limits {
        pushgateway_max_groups_count: 1,
        max_label_value_length: 2048,
        ingestion_rate: 1.0,
        ingestion_burst_size: 100,
        ..Limits::default()
    };
    let world = World::new(limits);
    let node = world.node(0);
    let series = |count, bytes| {
        (0..count).map(|at| format!("m{at}{{x=\"{}\"}} 1\n", "a".repeat(bytes))).collect::<String>()
    };
    node.send("PUT", "job/a", "m 1").await.unwrap();
    for (path, body, text) in [
        ("job/b", series(1, 1), "pushgateway_max_groups_count"),
        ("job/a", series(1, 3000), "3000 bytes"),
        ("job/a", series(60, 2000), "trefoil.object_memory"),
        ("job/a", series(60, 1), "ingestion_rate"),
    ] {
        let error = node.send("PUT", path, &body).await.unwrap_err();
        assert!(error.message().contains(text), "{error}");
    }
    let list = node.list().await;
    assert!(list.len() == 1 && list[0]["failureTimeMs"].as_i64() > list[0]["pushTimeMs"].as_i64());
    node.send("POST", "job/a", "n 2").await.unwrap();
    assert_eq!(world.current(), ["m a 1", "n a 2"]);
}

fn rule(name: &str, action: &str, field: &str) -> Value {
    json!({"name": name, "signal": "metrics", "selector": "{}", "action": action, "fields": [field]})
}

#[tokio::test(start_paused = true)]
async fn each_rule_applies_once_and_before_the_group_is_stored() {
    let world = World::new(Limits::default());
    let drop = json!({"name": "drop", "signal": "metrics", "selector": "secret_metric", "action": "drop"});
    world.set_rules(json!([rule("users", "hash", "user"), drop]));
    let node = world.node(0);
    let push = || node.send("POST", "job/a/user/secret", "m{x=\"later\"} 1\nsecret_metric 2");
    push().await.unwrap();
    assert!(!world.document().await.1.contains("secret"));
    world.set_rules(json!([rule("renamed", "hash", "user"), drop, rule("new", "hash", "x")]));
    world.next_round().await;
    world.next_round().await;
    assert!(!world.document().await.1.contains("later"));
    let sampled = world.current();
    push().await.unwrap();
    assert_eq!((world.current(), sampled.len()), (sampled, 1));
    node.send("DELETE", "job/a/user/secret", "").await.unwrap();
    assert!(world.current().is_empty());
}

/// Stores a group with a secret in an ordinary document or in a journal.
async fn world_with_secret(is_journal: bool) -> (Arc<World>, Node) {
    let world = World::new(Limits::default());
    let node = world.node(0);
    let filler = (0..10).map(|at| format!("push_{at}{{x=\"{}\"}} 1\n", "a".repeat(2000)));
    node.send("PUT", "job/filler", &filler.filter(|_| is_journal).collect::<String>()).await.unwrap();
    node.send("PUT", "job/a", "m{user=\"secret\"} 1").await.unwrap();
    world.next_round().await;
    assert!(world.has_stored("secret").await);
    assert_eq!(world.has_stored("trefoil document 2").await, is_journal);
    (world, node)
}

#[tokio::test(start_paused = true)]
async fn a_new_rule_leaves_no_unmasked_version() {
    for (is_journal, is_pushed_again) in [(false, false), (true, false), (true, true)] {
        let (world, node) = world_with_secret(is_journal).await;
        world.set_rules(json!([rule("users", "mask", "user")]));
        if is_pushed_again {
            node.send("PUT", "job/a", "m{user=\"secret\"} 1").await.unwrap();
        }
        world.next_round().await;
        assert!(!world.has_stored("secret").await, "{is_journal} {is_pushed_again}");
        let document = world.document().await;
        world.next_round().await;
        assert_eq!((world.document().await, world.current()), (document, vec!["m a *** 1".to_owned()]));
    }
}

#[tokio::test(start_paused = true)]
async fn deleting_all_groups_leaves_no_version_of_them() {
    for is_journal in [false, true] {
        let (world, node) = world_with_secret(is_journal).await;
        node.0.delete_all(&Tenant::single()).await.unwrap();
        assert!(!world.has_stored("secret").await);
        world.next_round().await;
        assert_eq!((world.document().await.1, world.current()), ("[]".to_owned(), Vec::new()));
        node.0.delete_all(&Tenant::new("other").unwrap()).await.unwrap();
        assert_eq!(world.documents().versions("").await.unwrap().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn series_that_a_rule_makes_equal_have_the_latest_value() {
    let world = World::new(Limits::default());
    world.set_rules(json!([rule("users", "mask", "user")]));
    let node = world.node(0);
    for (path, body) in [("job/a/user/x", "m 2"), ("job/a/user/y", "m 1")] {
        node.send("PUT", path, body).await.unwrap();
        world.next_round().await;
    }
    assert_eq!(world.current(), ["m a *** 1"]);
    let id = node.list().await[0]["id"].as_str().unwrap().to_owned();
    node.0.delete_by_id(&Tenant::single(), id).await.unwrap();
    world.next_round().await;
    assert_eq!(world.current(), ["m a *** 2"]);
}

#[tokio::test(start_paused = true)]
async fn the_golden_document_is_sampled_and_its_keys_and_rules_are_recognized() {
    let world = World::new(Limits::default());
    world.set_rules(json!([rule("renamed", "hash", "user")]));
    let golden = include_bytes!("golden/groups.json");
    world
        .documents()
        .update(Tenant::single().as_str(), |_| Ok(Edit::Replace(golden.to_vec(), ())))
        .await
        .unwrap();
    let node = world.node(0);
    world.next_round().await;
    assert_eq!(world.current(), ["size_bytes backup 235e88a6952c704f 1.5"]);
    node.send("POST", "job/backup", "size_bytes 2").await.unwrap();
    assert_eq!(world.current(), ["size_bytes backup 2"]);
}
