use super::*;
use crate::backend::{self, Backend};
use crate::{Connection, Writers};
use base::metrics::Registry;
use base::unit::Period;
use bytes::Bytes;
use config::Config;
use config::storage::FaultInjectionConfig;
use object_store::throttle::{ThrottleConfig, ThrottledStore};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// A store and a prefix in it.
#[derive(Clone)]
struct Site(Backend, &'static str);

impl Site {
    fn new(address: &str, prefix: &'static str) -> Self {
        let delay = Duration::from_millis(40);
        let delays = ThrottleConfig {
            wait_put_per_call: 3 * delay,
            wait_get_per_call: delay,
            wait_delete_per_call: delay,
            wait_list_per_call: delay,
            ..ThrottleConfig::default()
        };
        let store = Arc::new(ThrottledStore::new(object_store::memory::InMemory::new(), delays));
        Self(Backend { store, address: address.to_owned(), ..backend::memory() }, prefix)
    }

    fn config(&self, faults: FaultInjectionConfig) -> Config {
        let mut config = Config::for_tests();
        (config.trefoil.bucket_faults, config.trefoil.cache_size.0) = (faults, 0);
        self.1.clone_into(&mut config.common.storage.object_store.storage_prefix);
        config
    }

    fn open_with(&self, faults: FaultInjectionConfig) -> Bucket {
        Bucket::open_backend(self.0.clone(), &self.config(faults), &Registry::default()).unwrap()
    }

    fn open(&self) -> Bucket {
        self.open_with(FaultInjectionConfig::default())
    }

    /// The result of the check of a server that has no previous storage.
    async fn check(&self) -> Result<()> {
        let bucket = self.open();
        bucket.require_check(Writers::SingleServer);
        bucket.check().await
    }

    async fn content(&self) -> BTreeMap<String, Bytes> {
        let bucket = self.open();
        let mut content = BTreeMap::new();
        for object in bucket.list("").await.unwrap() {
            if synchronize::is_copied(&object.name) {
                content.insert(object.name.clone(), bucket.get(&object.name).await.unwrap());
            }
        }
        content
    }
}

/// Two buckets, and the members that move between them.
#[derive(Clone)]
struct World {
    previous: Site,
    new: Site,
    running: Arc<Mutex<BTreeSet<Process>>>,
    faults: FaultInjectionConfig,
    /// The file in which the servers note the end of the move.
    note: Option<std::path::PathBuf>,
}

/// Stands in for the catalogue, with one name on each line of an object.
fn list_blocks(bucket: &Bucket) -> BoxFuture<'_, Result<Vec<String>>> {
    Box::pin(async move {
        let text = read_text(bucket, "catalogue/names").await?.unwrap_or_default();
        Ok(text.lines().map(str::to_owned).collect())
    })
}

fn block_name(content: &str) -> String {
    format!("acme/logs/2026-01-01/{:032x}.block", xxhash_rust::xxh3::xxh3_128(content.as_bytes()))
}

struct Server {
    bucket: Bucket,
    mover: Arc<Move>,
    warnings: Warnings,
    task: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl World {
    async fn new(previous: Site, new: Site) -> Self {
        previous.open().put("acme/1.block", "rows".into()).await.unwrap();
        Self { previous, new, running: Arc::default(), faults: FaultInjectionConfig::default(), note: None }
    }

    async fn of_two_stores() -> Self {
        Self::new(Site::new("old", "blue"), Site::new("new", "")).await
    }

    fn connect(&self, seed: u64) -> Bucket {
        let faults = |offset| FaultInjectionConfig { seed: seed + offset, ..self.faults.clone() };
        let previous = self.previous.open_with(faults(1000));
        let new = self.new.open_with(faults(2000));
        let mut route = Route::new(previous, new);
        route.note.clone_from(&self.note);
        route.into_bucket(&self.new.config(faults(0)), &Registry::default()).unwrap()
    }

    fn enlist(&self, node: &str, incarnation: u64) -> Process {
        let process = Process { node: node.into(), incarnation };
        let mut running = self.running.lock();
        running.retain(|other| other.node != process.node);
        running.insert(process.clone());
        process
    }

    fn start(&self, node: &str, incarnation: u64) -> Server {
        let own = self.enlist(node, incarnation);
        let running = self.running.clone();
        let bucket = self.connect(self.faults.seed + incarnation);
        let warnings = Warnings::default();
        let mover = bucket.join_move(&warnings, list_blocks).unwrap();
        mover.set_participants(Box::new(move || Participants {
            own: own.clone(),
            running: running.lock().clone(),
            absent: Vec::new(),
        }));
        let running = mover.clone();
        Server { bucket, mover, warnings, task: tokio::spawn(async move { running.run().await }) }
    }

    async fn wait_for_pause(&self) {
        while !matches!(Position::read(&self.previous.open()).await.unwrap().step, Step::Pause { .. }) {}
    }
}

impl Server {
    async fn finish(&mut self) {
        let ended = timeout(Duration::from_secs(3600), &mut self.task).await;
        ended.unwrap_or_else(|_| panic!("{}", self.mover.note())).unwrap();
    }
}

/// The objects that writers were told of.
#[derive(Default)]
struct Ledger {
    content: Mutex<BTreeMap<String, Bytes>>,
    has_ended: AtomicBool,
}

/// Repeats `request` until it has an answer. A request ends with its process, and the next process of the node repeats it.
async fn insist<T, F: Future<Output = Result<T>>>(
    node: &mut watch::Receiver<Bucket>,
    request: impl Fn(Bucket) -> F,
) -> T {
    loop {
        let bucket = node.borrow_and_update().clone();
        tokio::select! {
            biased;
            _ = node.changed() => {}
            result = request(bucket) => if let Ok(answer) = result { return answer },
        }
    }
}

impl Ledger {
    /// Races the other nodes for the entries of a log, and replaces an object of its own by another one of the same size.
    async fn write(self: Arc<Self>, index: usize, mut node: watch::Receiver<Bucket>) {
        for number in 0.. {
            let entry = &format!("log/{number}");
            let own = &format!("own/{index}");
            let content = &Bytes::from(format!("{index} {number:06}"));
            if insist(&mut node, |bucket| async move { bucket.create(entry, content.clone()).await }).await {
                assert_eq!(
                    self.content.lock().insert(entry.clone(), content.clone()),
                    None,
                    "two winners of {number}"
                );
            }
            insist(&mut node, |bucket| async move { bucket.delete(own).await }).await;
            insist(&mut node, |bucket| async move { bucket.put(own, content.clone()).await }).await;
            self.content.lock().insert(own.clone(), content.clone());
            sleep(Duration::from_millis(200 + 70 * index as u64)).await;
            let stored =
                insist(&mut node, |bucket| async move { bucket.get(own).await.or_else(missing_as_empty) })
                    .await;
            assert_eq!(stored, content);
            if self.has_ended.load(Ordering::Relaxed) {
                return;
            }
        }
    }
}

fn missing_as_empty(error: Error) -> Result<Bytes> {
    if error.kind() == ErrorKind::Missing { Ok(Bytes::new()) } else { Err(error) }
}

#[tokio::test(start_paused = true)]
async fn the_new_bucket_has_exactly_the_acknowledged_objects_despite_faults_and_restarts() {
    let mut pauses = 0;
    for seed in 0..12 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut world = World::of_two_stores().await;
        world.faults = FaultInjectionConfig {
            fail_percent: 8,
            hang_percent: 0,
            hang: Period::seconds(0),
            seed: 100 * seed,
        };
        let ledger =
            Arc::new(Ledger { content: Mutex::new(world.previous.content().await), ..Ledger::default() });
        let mut servers = [0, 1, 2].map(|index| world.start(&index.to_string(), index));
        let nodes = servers.each_ref().map(|server| watch::Sender::new(server.bucket.clone()));
        let writers =
            [0, 1, 2].map(|index| tokio::spawn(ledger.clone().write(index, nodes[index].subscribe())));
        for incarnation in 3..9 {
            sleep(Duration::from_millis(random.random_range(500..9000))).await;
            let index = random.random_range(0..3);
            servers[index] = world.start(&index.to_string(), incarnation);
            nodes[index].send_replace(servers[index].bucket.clone());
        }
        for server in &mut servers {
            server.finish().await;
        }
        sleep(Duration::from_secs(3)).await;
        ledger.has_ended.store(true, Ordering::Relaxed);
        for writer in writers {
            writer.await.unwrap();
        }
        let expected = ledger.content.lock().clone();
        assert_eq!(world.new.content().await, expected, "seed {seed}");
        assert!(world.previous.content().await != expected);
        pauses += Position::read(&world.previous.open()).await.unwrap().number / 2;
    }
    assert!(pauses > 12, "no restart has ended a pause");
}

#[tokio::test(start_paused = true)]
async fn a_member_without_the_setting_keeps_the_previous_bucket_in_use() {
    let world = World::of_two_stores().await;
    world.enlist("b", 1);
    let mut a = world.start("a", 1);
    sleep(Duration::from_secs(60)).await;
    a.bucket.put("acme/2.block", "more".into()).await.unwrap();
    assert_eq!((world.previous.content().await.len(), world.new.content().await.len()), (2, 0));
    assert_eq!(a.mover.note(), "moving to new, while old with the prefix blue stays in use: waiting for b");
    assert!(a.warnings.texts().is_empty());
    sleep(WAIT_PATIENCE).await;
    assert!(a.warnings.texts().first().unwrap().contains("waited for some nodes"));
    assert!(world.new.check().await.unwrap_err().to_string().contains("only an unfinished copy of old"));
    world.previous.check().await.unwrap();

    let command = world.connect(0);
    assert_eq!(command.folders().await.unwrap(), ["acme"]);
    assert!(command.put("x/y", "z".into()).await.unwrap_err().to_string().contains("only servers may write"));

    let _b = world.start("b", 2);
    a.finish().await;
    assert!(a.warnings.texts().is_empty() && a.mover.note().contains("has ended"));
    assert_eq!(world.new.content().await, world.previous.content().await);
    world.new.check().await.unwrap();
    assert!(world.previous.check().await.unwrap_err().to_string().contains("its data moved to new"));
    world.connect(0).put("x/y", "z".into()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_new_bucket_that_fails_during_the_pause_lets_writes_go_on() {
    let world = World::of_two_stores().await;
    let mut a = world.start("a", 1);
    world.wait_for_pause().await;
    a.mover.route.new.set_connection(Connection::Refuses);
    sleep(Duration::from_secs(1)).await;
    a.bucket.put("acme/2.block", "more".into()).await.unwrap();
    sleep(2 * FAILURE_PATIENCE).await;
    assert!(a.warnings.texts().first().unwrap().contains("the move to another bucket fails"));
    a.mover.route.new.set_connection(Connection::Works);
    a.finish().await;
    assert_eq!((world.new.content().await.len(), a.warnings.texts().len()), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn the_others_end_the_pause_of_a_copier_that_has_died() {
    let world = World::of_two_stores().await;
    let a = world.start("a", 1);
    let mut b = world.start("b", 1);
    world.wait_for_pause().await;
    drop(a);
    sleep(Duration::from_secs(3)).await;
    assert!(timeout(Duration::from_secs(5), b.bucket.put("acme/2.block", "more".into())).await.is_err());
    world.running.lock().pop_first();
    b.bucket.put("acme/2.block", "more".into()).await.unwrap();
    b.finish().await;
    assert_eq!(world.new.content().await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_later_start_needs_only_the_bucket_that_got_the_copy() {
    let mut world = World::of_two_stores().await;
    world.start("a", 1).finish().await;
    let other = World { new: Site::new("third", ""), ..world.clone() };
    assert!(other.start("a", 2).mover.check().await.unwrap_err().to_string().contains("has moved to new"));
    for connection in [Connection::Refuses, Connection::Hangs, Connection::Works] {
        world.previous = Site::new("old", "blue");
        let a = world.start("a", 2);
        a.mover.route.previous.set_connection(connection);
        assert_eq!(a.bucket.get("acme/1.block").await.unwrap(), "rows");
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_finds_the_end_of_the_move_after_both_buckets_have_lost_it() {
    let data = tempfile::tempdir().unwrap();
    let world = World { note: Some(data.path().join("note")), ..World::of_two_stores().await };
    world.previous.open().put("catalogue/1", "entry".into()).await.unwrap();
    world.start("a", 1).finish().await;
    let new = world.new.open();
    for object in new.list(FOLDER).await.unwrap() {
        new.delete(&object.name).await.unwrap();
    }
    let a = world.start("a", 2);
    a.mover.route.previous.set_connection(Connection::Refuses);
    assert_eq!(a.bucket.get("acme/1.block").await.unwrap(), "rows");
    assert!(target::has_arrived(&new).await.unwrap());

    new.delete("cluster/move/arrived").await.unwrap();
    assert!(timeout(2 * ARRIVAL_CHECK_INTERVAL, a.mover.keep_arrival()).await.is_err());
    assert!(target::has_arrived(&new).await.unwrap());
}

#[tokio::test(start_paused = true)]
async fn the_switch_waits_until_each_block_of_the_catalogue_is_intact() {
    for stored in [None, Some("r0ws")] {
        let world = World::of_two_stores().await;
        let previous = world.previous.open();
        let name = block_name("rows");
        previous.put("catalogue/names", name.clone().into()).await.unwrap();
        previous.put(&block_name("not in the catalogue"), "damaged".into()).await.unwrap();
        if let Some(content) = stored {
            previous.put(&name, content.into()).await.unwrap();
        }
        let mut a = world.start("a", 1);
        sleep(3 * FAILURE_PATIENCE).await;
        assert!(a.warnings.texts().first().unwrap().contains("the move to another bucket fails"));
        assert_eq!(Position::read(&previous).await.unwrap().number, 0, "writes were never paused");

        world.new.open().put(&name, "r1ws".into()).await.unwrap();
        previous.delete(&name).await.unwrap();
        previous.put(&name, "rows".into()).await.unwrap();
        a.finish().await;
        assert_eq!(world.new.open().get(&name).await.unwrap(), "rows");
    }
}

#[tokio::test(start_paused = true)]
async fn a_pass_goes_on_after_an_object_has_failed() {
    let [previous, new] = [(); 2].map(|()| Bucket::memory());
    previous.put("a/refused", "x".into()).await.unwrap();
    for number in 0..100 {
        previous.put(&format!("b/{number}"), "x".into()).await.unwrap();
    }
    previous.set_connection(Connection::RefusesFolder("a/"));
    let error = Synchronizer::new(&previous, &new).pass(Writes::Running, &|_| {}).await.unwrap_err();
    assert!(error.to_string().contains("a/refused"), "{error}");
    assert_eq!(new.list("b").await.unwrap().len(), 100);
}

#[tokio::test]
async fn a_directory_changes_only_its_own_copies_in_a_shared_bucket() {
    let folder = tempfile::tempdir().unwrap();
    let directory = backend::open_directory(folder.path()).unwrap();
    let previous = Bucket::open_backend(directory, &Config::for_tests(), &Registry::default()).unwrap();
    let new = Bucket::memory();
    let block = block_name("rows");
    let below_a_prefix = format!("acme/{block}");
    let theirs = [below_a_prefix.as_str(), "acme/1f:2:3:4", "index/seed"];
    for name in theirs {
        new.put(name, "theirs".into()).await.unwrap();
    }
    previous.put(&block, "rows".into()).await.unwrap();
    previous.put("index/seed", "older".into()).await.unwrap();
    let mut copier = Synchronizer::new(&previous, &new);
    copier.pass(Writes::Running, &|_| {}).await.unwrap();
    copier.check_arrival(std::slice::from_ref(&block)).unwrap();
    previous.delete(&block).await.unwrap();
    copier.pass(Writes::Paused, &|_| {}).await.unwrap();
    assert_eq!(new.list("").await.unwrap().len(), theirs.len());
    for name in theirs {
        assert_eq!(new.get(name).await.unwrap(), "theirs");
    }
}

#[tokio::test(start_paused = true)]
async fn only_an_empty_bucket_is_filled_from_one_with_data() {
    let world = World::of_two_stores().await;
    world.new.open().put("other/1.block", "theirs".into()).await.unwrap();
    let refusal = async |world: World| {
        let a = world.start("a", 1);
        let before = world.new.content().await;
        let error = a.mover.check().await.unwrap_err();
        assert_eq!(world.connect(0).check_moves().await.unwrap_err().to_string(), error.to_string());
        sleep(Duration::from_secs(60)).await;
        assert_eq!((error.kind(), world.new.content().await), (ErrorKind::Invalid, before));
        error.to_string()
    };
    assert!(refusal(world.clone()).await.contains("other objects, such as other/1.block"));
    assert!(refusal(World { previous: Site::new("typo", ""), ..world }).await.contains("typo is empty"));

    let world = World::of_two_stores().await;
    target::claim(&world.connect(0).join_move(&Warnings::default(), list_blocks).unwrap().route)
        .await
        .unwrap();
    let second = World::new(Site::new("staging", ""), world.new).await;
    assert!(refusal(second).await.contains("has an unfinished copy of old"));
}

#[tokio::test(start_paused = true)]
async fn both_buckets_can_be_in_one_store() {
    for (from, to) in [("", "eu"), ("eu", "us/east"), ("eu", "eu")] {
        let previous = Site::new("old", from);
        let new = Site(Backend { address: "alias".to_owned(), ..previous.0.clone() }, to);
        let world = World::new(previous, new).await;
        let before = world.previous.content().await;
        world.start("a", 1).finish().await;
        assert_eq!(world.new.content().await, before, "{from} to {to}");
        world.new.check().await.unwrap();
    }
}

#[test]
fn the_stored_forms_stay_readable() {
    let pause = Step::Pause { copier: Process { node: "a".into(), incarnation: 7 }.key() };
    let steps = [
        (r#"{"step":"run"}"#, Step::Run),
        (r#"{"step":"pause","copier":"e6c632b61e964e1f-7"}"#, pause),
        (
            r#"{"step":"switch","claim":"9f","to":"s3 bucket b"}"#,
            Step::Switch { claim: "9f".into(), to: "s3 bucket b".into() },
        ),
    ];
    for (text, step) in steps {
        assert_eq!(
            (serde_json::to_string(&step).unwrap(), serde_json::from_str(text).unwrap()),
            (text.to_owned(), step)
        );
    }
    let claim = target::Claim { id: "9f".into(), from: "s3 bucket a".into() };
    assert_eq!(serde_json::to_string(&claim).unwrap(), r#"{"id":"9f","from":"s3 bucket a"}"#);
}
