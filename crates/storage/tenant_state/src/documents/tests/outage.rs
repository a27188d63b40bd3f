//! Several servers with local copies over one bucket that has outages and loses objects.

use super::*;
use crate::collection::{Collection, Frame, Record, UpdateContent};
use base::Clock;
use base::unit::SECOND_NS;
use bucket::{Connection, OtherServers};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

const JOURNAL: &str = "shop/journal";

struct World {
    objects: Bucket,
    clock: Clock,
    kind: StateKind,
}

struct Server {
    bucket: Bucket,
    copy: Bucket,
    documents: Documents,
    journal: Collection,
    background: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.background.abort();
    }
}

impl World {
    fn new() -> Self {
        Self { objects: Bucket::memory(), clock: Clock::manual(SECOND_NS), kind: StateKind::Pins }
    }

    fn start(&self, copy: Bucket, others: OtherServers, connection: Connection) -> Server {
        let bucket = self.objects.reconnect();
        bucket.set_local_copy(copy.clone());
        bucket.set_other_servers(move || others);
        bucket.set_connection(connection);
        bucket.set_clock(self.clock.clone());
        let documents = Documents::open(&bucket, self.kind);
        let journal = Collection::new(documents.clone(), JOURNAL, Frame::JSON_LIST);
        Server { background: tokio::spawn(keep_documents(&bucket)), bucket, copy, documents, journal }
    }

    fn node(&self, copy: Bucket) -> Server {
        self.start(copy, OtherServers::Announcing, Connection::Works)
    }

    async fn wait(&self, seconds: u64) {
        for _ in 0..seconds {
            self.clock.advance(SECOND_NS);
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// Deletes the objects below `prefix` that `is_lost` chooses.
    async fn lose(&self, prefix: &str, mut is_lost: impl FnMut() -> bool) {
        for object in self.objects.list(prefix).await.unwrap() {
            if is_lost() {
                self.objects.delete(&object.name).await.unwrap();
            }
        }
    }

    /// A document as a process without a local copy reads it.
    async fn stored(&self, name: &str) -> Option<Document> {
        Documents::open(&self.objects, self.kind).read(name).await.unwrap()
    }
}

impl Server {
    async fn text(&self, name: &str) -> Result<Option<Bytes>> {
        Ok(self.documents.read(name).await?.map(|document| document.content))
    }

    async fn write(&self, name: &str, text: &str) -> Result<u64> {
        let version = self.documents.read(name).await?.map_or(0, |document| document.version);
        assert!(self.documents.replace(name, version, text.as_bytes()).await?);
        Ok(version + 1)
    }

    /// Sets the only record of the journal that changes, and returns the version with the whole content.
    async fn append(&mut self, step: usize) -> Result<Document> {
        let padding = format!("\"{}\"", "x".repeat(20_000));
        let changes = [Record::new("step", step.to_string())];
        let all = || Ok(vec![Record::new("padding", padding.clone())]);
        if !self.journal.write(&changes, &all).await? {
            let update = self.journal.read().await?;
            assert_ne!(update.content, UpdateContent::Changes(Vec::new()));
            self.journal.advance(update);
            assert!(self.journal.write(&changes, &all).await?);
        }
        Ok(Document { version: self.journal.version(), content: format!("[{padding},{step}]").into() })
    }
}

async fn snapshot(copy: &Bucket) -> Bucket {
    let snapshot = Bucket::memory();
    for object in copy.list("").await.unwrap() {
        snapshot.put(&object.name, copy.get(&object.name).await.unwrap()).await.unwrap();
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn a_restarted_server_reads_its_copy_during_an_outage_and_cannot_write() {
    for connection in [Connection::Refuses, Connection::Hangs] {
        let world = World::new();
        let [writer, reader] = [(); 2].map(|()| world.node(Bucket::memory()));
        for text in ["secret", "public"] {
            writer.write("a", text).await.unwrap();
            world.wait(25).await;
        }
        let kept: Vec<_> =
            reader.copy.list("").await.unwrap().into_iter().map(|object| object.name).collect();
        assert_eq!(kept, ["pins/@complete".to_owned(), object_name("pins/a", 2)]);
        let server = world.start(reader.copy.clone(), OtherServers::Announcing, connection);
        let began = Instant::now();
        assert_eq!(server.documents.watched_versions("").await.unwrap(), [("a".to_owned(), 2)].into());
        assert_eq!(server.text("a").await.unwrap().unwrap(), "public");
        assert_eq!(server.text("b").await.unwrap(), None);
        let error = server.write("a", "local").await.unwrap_err();
        assert!(error.to_string().contains("cannot be changed while the bucket is unavailable"), "{error}");
        assert!(began.elapsed() < Duration::from_secs(5));
        server.bucket.set_connection(Connection::Works);
        assert_eq!(server.write("a", "back").await.unwrap(), 3);

        let new = world.start(Bucket::memory(), OtherServers::Announcing, connection);
        assert_eq!(new.text("b").await.unwrap_err().kind(), ErrorKind::Unavailable);
        assert_eq!(new.documents.versions("").await.unwrap_err().kind(), ErrorKind::Unavailable);
    }
}

#[tokio::test(start_paused = true)]
async fn the_only_server_puts_back_at_once() {
    let world = World::new();
    let mut server = world.start(Bucket::memory(), OtherServers::None, Connection::Works);
    for step in 0..3 {
        server.append(step).await.unwrap();
    }
    world.objects.delete(&object_name(&format!("pins/{JOURNAL}"), 1)).await.unwrap();
    assert_eq!(Some(server.append(3).await.unwrap()), world.stored(JOURNAL).await);
    world.lose("", || true).await;
    assert_eq!(server.documents.versions("").await.unwrap(), [(JOURNAL.to_owned(), 4)].into());
    assert_eq!(Some(server.append(4).await.unwrap()), world.stored(JOURNAL).await);
    assert_eq!(server.bucket.repairs()[0].count, 2);
}

#[tokio::test(start_paused = true)]
async fn a_node_with_an_old_copy_neither_shows_nor_overwrites_what_was_deleted() {
    let world = World::new();
    let current = world.node(Bucket::memory());
    current.write("a", "secret").await.unwrap();
    current.write("removed", "secret").await.unwrap();
    let old_copy = snapshot(&current.copy).await;
    current.write("a", "").await.unwrap();
    current.documents.remove("removed", 1).await.unwrap();
    world.wait(25).await;
    world.lose("pins", || true).await;
    let old = world.node(old_copy);
    assert_eq!(old.text("a").await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(old.documents.replace("a", 1, b"fork").await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(old.text("removed").await.unwrap(), None);
    world.wait(60).await;
    assert_eq!(old.text("a").await.unwrap().unwrap(), "");
    assert_eq!(old.write("a", "next").await.unwrap(), 3);
    assert_eq!(old.documents.versions("").await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_starting_node_reads_its_copy_of_an_urgent_document_under_repair() {
    let world = World { kind: StateKind::RuleGroups, ..World::new() };
    let current = world.node(Bucket::memory());
    current.write("a", "old routes").await.unwrap();
    let old_copy = snapshot(&current.copy).await;
    current.write("a", "new routes").await.unwrap();
    world.wait(25).await;
    world.lose("rules", || true).await;
    let [old, empty] = [old_copy, Bucket::memory()].map(|copy| world.node(copy));
    assert_eq!(old.text("a").await.unwrap().unwrap(), "old routes");
    assert_eq!(old.documents.replace("a", 1, b"fork").await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(empty.text("a").await.unwrap().unwrap(), "old routes");
    world.wait(25).await;
    assert_eq!(old.text("a").await.unwrap().unwrap(), "new routes");
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_is_damaged_or_cannot_be_written_fails_no_request() {
    let world = World::new();
    let server = world.node(Bucket::memory());
    server.write("a", "one").await.unwrap();
    let object = object_name("pins/a", 1);
    server.copy.delete(&object).await.unwrap();
    server.copy.put(&object, "damaged".into()).await.unwrap();
    assert_eq!(server.text("a").await.unwrap().unwrap(), "one");
    assert_eq!(server.copy.get(&object).await.unwrap(), world.objects.get(&object).await.unwrap());
    server.copy.set_connection(Connection::Refuses);
    assert_eq!(server.write("a", "two").await.unwrap(), 2);
    server.copy.set_connection(Connection::Works);
    world.wait(70).await;
    server.bucket.set_connection(Connection::Refuses);
    assert_eq!(server.text("a").await.unwrap().unwrap(), "two");
}

#[tokio::test(start_paused = true)]
async fn random_histories_lose_nothing_and_bring_nothing_back() {
    let seeds = std::env::var("PROPTEST_CASES").map_or(8, |cases| cases.parse().unwrap());
    for seed in 0..seeds {
        run_history(seed).await;
    }
}

/// Node 0 always runs, and has had the time to copy everything before the bucket loses it. Other nodes may have any earlier state.
async fn run_history(seed: u64) {
    let world = World::new();
    let mut random = StdRng::seed_from_u64(seed);
    let mut nodes = [(); 3].map(|()| world.node(Bucket::memory()));
    let mut expected = BTreeMap::<&str, Document>::new();
    let mut snapshots = vec![Bucket::memory()];
    for step in 0..120 {
        let index = random.random_range(0..3);
        let name = ["a", "b", JOURNAL][random.random_range(0..3)];
        let node = &mut nodes[index];
        let context = format!("seed {seed}, step {step}, {name}");
        match random.random_range(0..20) {
            0..=9 => {
                let text = if random.random_bool(0.3) { String::new() } else { step.to_string() };
                let written = match name {
                    JOURNAL => node.append(step).await,
                    _ => node
                        .write(name, &text)
                        .await
                        .map(|version| Document { version, content: text.into() }),
                };
                match written {
                    Ok(new) => {
                        let before = expected.insert(name, new.clone()).map_or(0, |before| before.version);
                        assert_eq!(new.version, before + 1, "{context}");
                    }
                    Err(error) => assert!(error.to_string().contains("putting back"), "{context}: {error}"),
                }
            }
            10..=12 => match node.documents.read(name).await {
                Ok(document) => assert_eq!(document.as_ref(), expected.get(name), "{context}"),
                Err(error) => assert!(error.to_string().contains("putting back"), "{context}: {error}"),
            },
            13 => snapshots.push(snapshot(&node.copy).await),
            14 | 15 => {
                world.wait(26).await;
                let share = random.random_range(0.0..2.0_f64).min(1.0);
                world.lose("", || random.random_bool(share)).await;
            }
            16 => {
                // The loss is noticed first by a node that has an old copy, or by the announcement of an empty one.
                world.wait(26).await;
                world.lose("pins", || true).await;
                nodes[1] = world.node(snapshot(&snapshots[random.random_range(0..snapshots.len())]).await);
                if let Ok(Some(document)) = nodes[1].documents.read(name).await {
                    assert_eq!(Some(&document), expected.get(name), "{context}");
                }
                world.wait(26).await;
            }
            17 => {
                world.wait(26).await;
                let connection = [Connection::Refuses, Connection::Hangs][random.random_range(0..2)];
                nodes[2] = world.start(nodes[2].copy.clone(), OtherServers::Announcing, connection);
                assert_eq!(
                    nodes[2].documents.read(name).await.unwrap().as_ref(),
                    expected.get(name),
                    "{context}"
                );
                assert!(nodes[2].write("a", "local").await.is_err(), "{context}");
                nodes[2].bucket.set_connection(Connection::Works);
                world.wait(6).await;
            }
            _ => world.wait(random.random_range(1..40)).await,
        }
    }
    world.wait(1900).await;
    for (name, document) in &expected {
        assert_eq!(world.stored(name).await.as_ref(), Some(document), "seed {seed}, {name}");
    }
}

/// Peers that answer from their local copies.
struct Neighbours(Vec<Bucket>);

impl Peers for Neighbours {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Vec<Bytes>> {
        Box::pin(async move {
            let answers =
                futures_util::future::join_all(self.0.iter().map(|peer| answer_peer(peer, &request)));
            answers.await.into_iter().flatten().collect()
        })
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_without_the_bucket_follows_its_peers() {
    let world = World::new();
    let mut writer = world.node(Bucket::memory());
    writer.write("a", "old").await.unwrap();
    world.wait(5).await;
    let old_copy = snapshot(&writer.copy).await;
    let cut_off = [old_copy, Bucket::memory()].map(|copy| {
        let node = world.start(copy, OtherServers::Announcing, Connection::Refuses);
        set_peers(&node.bucket, Box::new(Neighbours(vec![writer.bucket.clone()])));
        node
    });
    for round in 0..40 {
        writer.write("a", &format!("round {round}")).await.unwrap();
        let record = Record::new(&round.to_string(), format!("\"{round:02000}\"").into_bytes());
        assert!(writer.journal.write(&[record], &|| Ok(Vec::new())).await.unwrap());
        world.wait(1).await;
        for node in &cut_off {
            assert_eq!(
                node.documents.versions("").await.unwrap(),
                writer.documents.versions("").await.unwrap()
            );
            for name in ["a", JOURNAL, "never-written"] {
                assert_eq!(
                    node.text(name).await.unwrap(),
                    writer.text(name).await.unwrap(),
                    "{name} {round}"
                );
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_knows_nothing_does_not_make_a_copy_complete() {
    let world = World::new();
    world.node(Bucket::memory()).write("a", "masks").await.unwrap();
    let [one, other] =
        [(); 2].map(|()| world.start(Bucket::memory(), OtherServers::Announcing, Connection::Refuses));
    set_peers(&one.bucket, Box::new(Neighbours(vec![other.bucket.clone()])));
    assert_eq!(one.documents.versions("").await.unwrap_err().kind(), ErrorKind::Unavailable);
}
