use super::super::tests::{add, block, open, tenant};
use super::super::{Change, Checkpoint, Tombstone, decode, encode, parse_name};
use super::*;
use base::Clock;
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use bucket::{Bucket, Connection, OtherServers};
use bytes::Bytes;
use config::storage::FaultInjectionConfig;
use model::Signal;
use rand::rngs::StdRng;
use rand::{Rng as _, RngExt as _, SeedableRng as _};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wal::Position;

/// A clock that is ahead of the bucket's, so that no block seems to be put after its tombstone.
fn clock() -> Clock {
    Clock::manual(Clock::System.now_ns() + DAY_NS)
}

/// Numbers of the blocks that `catalogue` lists.
fn numbers(catalogue: &Catalogue) -> BTreeSet<i64> {
    catalogue.state().all_blocks().map(|meta| meta.min_ns).collect()
}

/// Deletes the `count` oldest objects of the catalogue.
async fn expire(bucket: &Bucket, count: usize) {
    for object in bucket.list("catalogue").await.unwrap().iter().take(count) {
        bucket.delete(&object.name).await.unwrap();
    }
}

/// Starts a process whose disk has the local copy `disk`.
async fn start(bucket: &Bucket, disk: &Bucket, writer: &str, clock: &Clock) -> Catalogue {
    let bucket = bucket.reconnect();
    bucket.set_local_copy(disk.clone());
    let catalogue = open(&bucket, writer, clock);
    assert!(catalogue.open_local().await);
    catalogue.open_recent().await.unwrap();
    catalogue
}

async fn start_empty(bucket: &Bucket, writer: &str, clock: &Clock) -> Catalogue {
    start(bucket, &Bucket::memory(), writer, clock).await
}

fn tombstone(number: i64, clock: &Clock) -> Tombstone {
    Tombstone { tenant: tenant(), name: block(number).0.name, at_ns: clock.now_ns() }
}

/// Replaces the block `old` by the block `new`, as a compaction does.
async fn replace(catalogue: &Catalogue, old: i64, new: i64) -> bool {
    let (meta, bytes) = block(new);
    let removed = tombstone(old, &catalogue.clock);
    catalogue.bucket.put(&meta.name, bytes).await.unwrap();
    let change = Change { added: vec![meta], removed: vec![removed.clone()], ..Change::default() };
    catalogue.commit_when(&change, |state| state.has(&tenant(), &removed.name)).await.unwrap()
}

async fn delete_removed(catalogue: &Catalogue) {
    catalogue.refresh().await.unwrap();
    let deleted: Vec<String> = catalogue.state().tombstones().map(|one| one.name.clone()).collect();
    for name in &deleted {
        catalogue.bucket.delete(name).await.unwrap();
    }
    catalogue.commit(&Change { deleted, ..Change::default() }).await.unwrap();
}

/// Three nodes on one bucket, and the blocks that they must list.
struct World {
    bucket: Bucket,
    clock: Clock,
    nodes: Vec<(Catalogue, Bucket)>,
    expected: BTreeSet<i64>,
    /// Entries that were ever seen in the bucket.
    entries: BTreeMap<String, Bytes>,
}

impl World {
    async fn step(&mut self, random: &mut StdRng, number: i64) {
        let at = random.random_range(0..self.nodes.len());
        let (node, disk) = &self.nodes[at];
        let before = node.state().sequence;
        let writer = number.to_string();
        match random.random_range(0..20) {
            0..6 => drop(self.expected.insert(add(node, number).await.min_ns)),
            6..9 => {
                let old = numbers(node).intersection(&self.expected).next().copied();
                if let Some(old) = old
                    && replace(node, old, number).await
                {
                    self.expected.remove(&old);
                    self.expected.insert(number);
                }
            }
            9 => delete_removed(node).await,
            10 => node.refresh_if_changed().await.unwrap(),
            11 | 12 => node.read_up_to(self.nodes[(at + 1) % 3].0.state().sequence).await.unwrap(),
            13 => expire(&self.bucket, usize::MAX).await,
            14 => {
                // A lifecycle rule takes the oldest objects.
                expire(&self.bucket, random.random_range(1..4)).await;
            }
            15 | 16 => self.nodes[at].0 = start(&self.bucket, disk, &writer, &self.clock).await,
            17 => {
                // The knowledge on a lost disk is gone permanently unless another node has it.
                node.refresh().await.unwrap();
                self.nodes[(at + 1) % 3].0.refresh().await.unwrap();
                if random.random_bool(0.5) {
                    expire(&self.bucket, usize::MAX).await;
                }
                self.clock.advance(2 * SECOND_NS);
                let disk = Bucket::memory();
                self.nodes[at] = (start(&self.bucket, &disk, &writer, &self.clock).await, disk);
                return;
            }
            _ => self.clock.advance(random.random_range(0..HOUR_NS / 8)),
        }
        assert!(self.nodes[at].0.state().sequence >= before, "a node went back");
    }

    async fn check_numbers(&mut self) {
        for object in self.bucket.list("catalogue").await.unwrap() {
            let bytes = self.bucket.get(&object.name).await.unwrap();
            let first = self.entries.entry(object.name.clone()).or_insert(bytes.clone());
            assert!(*first == bytes || object.name.ends_with("snapshot"), "{} is used twice", object.name);
        }
    }
}

#[tokio::test]
async fn deletions_at_random_moments_fork_nothing() {
    for seed in 0..20 {
        let bucket = Bucket::memory();
        let clock = clock();
        let mut nodes = Vec::new();
        for writer in ["a", "b", "c"] {
            let disk = Bucket::memory();
            let node = start(&bucket, &disk, writer, &clock).await;
            add(&node, 0).await;
            nodes.push((node, disk));
        }
        let mut world = World { bucket, clock, nodes, expected: [0].into(), entries: BTreeMap::new() };
        let mut random = StdRng::seed_from_u64(seed);
        println!("seed {seed}");
        for number in 1..50 {
            world.clock.advance(2 * SECOND_NS);
            world.step(&mut random, number).await;
            world.check_numbers().await;
        }
        for (node, _) in world.nodes.iter().chain(&world.nodes) {
            node.verify().await.unwrap();
        }
        let new = start_empty(&world.bucket, "new", &world.clock).await;
        assert_eq!(numbers(&new), world.expected);
        assert!(new.bucket.repairs().is_empty());
        for (node, _) in &world.nodes {
            assert_eq!((node.state().sequence, numbers(node)), (new.state().sequence, numbers(&new)));
        }
    }
}

/// Repeats `step` as a store does, because a request fails if its object is deleted at the same time.
async fn retry<T>(step: impl AsyncFn() -> Result<T>) -> T {
    for _ in 0..3 {
        if let Ok(done) = step().await {
            return done;
        }
    }
    step().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn no_flush_is_lost_when_deletions_and_repairs_race_with_it() {
    for seed in 0..40 {
        // Delayed requests let the tasks overtake each other at any point.
        let hang = base::unit::Period(SECOND_NS / 100);
        let faults = FaultInjectionConfig { hang_percent: 50, hang, seed, ..Default::default() };
        let bucket = &Bucket::faulty_memory(&faults, 0);
        let clock = &clock();
        add(&open(bucket, "first", clock), 0).await;
        let write = |writer: i64| async move {
            let node = open(bucket, &writer.to_string(), clock);
            retry(async || node.open().await).await;
            for number in writer * 100..writer * 100 + 6 {
                let (meta, bytes) = block(number);
                bucket.put(&meta.name, bytes).await.unwrap();
                let position = Position { segment: 1, sequence: number as u64 };
                let checkpoints = vec![Checkpoint::new(&node.writer(), &tenant(), position)];
                let change = Arc::new(Change { added: vec![meta], checkpoints, ..Change::default() });
                assert!(retry(async || node.commit_flush(&change).await).await);
            }
        };
        let disturb = async {
            let mut random = StdRng::seed_from_u64(seed);
            for _ in 0..2 {
                tokio::time::sleep(Duration::from_millis(random.next_u64() % 150)).await;
                expire(bucket, [2, usize::MAX][random.random_range(0..2)]).await;
                clock.advance(10 * SECOND_NS);
                retry(async || open(bucket, "new", clock).open().await).await;
            }
        };
        tokio::join!(write(1), write(2), write(3), disturb);
        let expected = (1..=3).flat_map(|writer| writer * 100..writer * 100 + 6).chain([0]).collect();
        assert_eq!(numbers(&start_empty(bucket, "last", clock).await), expected, "seed {seed}");
    }
}

#[tokio::test]
async fn expired_entries_are_replaced_by_a_snapshot_and_lost_blocks_stay_listed() {
    let bucket = Bucket::memory();
    let clock = clock();
    let node = start_empty(&bucket, "a", &clock).await;
    for number in 1..=4 {
        add(&node, number).await;
    }
    bucket.delete(&block(1).0.name).await.unwrap();
    expire(&bucket, 2).await;
    node.refresh_if_changed().await.unwrap();
    let [repairs] = &node.bucket.repairs()[..] else { panic!("one kind") };
    assert_eq!((repairs.count, &repairs.last_name), (1, &object_name(Signal::Line, 4, ObjectKind::Snapshot)));
    assert_eq!(start_empty(&bucket, "b", &clock).await.state(), node.state());
    expire(&bucket, usize::MAX).await;
    node.refresh_if_changed().await.unwrap();
    assert_eq!(numbers(&start_empty(&bucket, "b", &clock).await), (1..=4).collect());
}

#[tokio::test]
async fn a_new_node_in_an_empty_bucket_goes_beyond_the_number_of_a_peer() {
    let node = start_empty(&Bucket::memory(), "a", &clock()).await;
    node.read_up_to(16).await.unwrap();
    assert!(node.state().sequence > 16);
    assert_eq!(node.read_up_to(u64::MAX - 1).await.unwrap_err().kind(), ErrorKind::Invalid);
}

#[tokio::test]
async fn a_fork_of_an_older_program_is_united_with_the_log() {
    let bucket = Bucket::memory();
    let clock = clock();
    let node = start_empty(&bucket, "a", &clock).await;
    add(&node, 1).await;
    add(&node, 2).await;
    expire(&bucket, usize::MAX).await;
    node.refresh().await.unwrap();
    // The older program goes on behind its entry 2, with a flush and a compaction.
    let checkpoint = Checkpoint::new("old", &tenant(), Position { segment: 1, sequence: 9 });
    let flush = Change { checkpoints: vec![checkpoint.clone()], ..Change::default() };
    let merge = Change { removed: vec![tombstone(1, &clock)], ..Change::default() };
    for (sequence, change) in [(3, flush), (4, merge)] {
        let (meta, bytes) = block(sequence as i64);
        bucket.put(&meta.name, bytes).await.unwrap();
        let header = Header::new(ObjectKind::Entry, Signal::Line, sequence, "old", 0);
        let bytes = encode(&header, &Change { added: vec![meta], ..change }).unwrap();
        bucket.put(&object_name(Signal::Line, sequence, ObjectKind::Entry), bytes).await.unwrap();
    }
    node.verify().await.unwrap();
    assert_eq!(numbers(&node), [2, 3, 4].into());
    assert!(node.state().has_reached(&checkpoint));
    for object in bucket.list("catalogue").await.unwrap() {
        assert!(parse_name(Signal::Line, &object.name).unwrap().0 > 4);
        assert!(decode(&bucket.get(&object.name).await.unwrap()).unwrap().1.reset);
    }
}

#[tokio::test]
async fn an_old_local_copy_brings_nothing_back_and_removes_no_restored_block() {
    let bucket = Bucket::memory();
    let disk = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let sleeper = start(&bucket, &disk, "a", &clock).await;
    add(&sleeper, 1).await;
    add(&sleeper, 2).await;
    assert!(replace(&sleeper, 2, 3).await);
    let busy = start_empty(&bucket, "b", &clock).await;
    assert!(replace(&busy, 1, 4).await);
    delete_removed(&busy).await;
    add(&busy, 2).await;
    for number in 100..300 {
        clock.advance(HOUR_NS / 30);
        add(&busy, number).await;
    }
    let woken = start(&bucket, &disk, "a", &clock).await;
    assert_eq!((woken.state(), woken.bucket.repairs()), (busy.state(), Vec::new()));
    assert!(disk.list("").await.unwrap().len() == 1, "a single outline");
}

#[tokio::test(start_paused = true)]
async fn a_local_state_is_confirmed_only_for_the_only_server_with_a_whole_copy() {
    let bucket = Bucket::memory();
    let disk = Bucket::memory();
    let clock = clock();
    let first = start(&bucket, &disk, "a", &clock).await;
    for number in 1..=70 {
        add(&first, number).await;
    }
    assert_eq!(disk.list("").await.unwrap().len(), 7, "an outline and the entries behind it");
    for (others, is_whole) in
        [(OtherServers::None, true), (OtherServers::Announcing, true), (OtherServers::None, false)]
    {
        if !is_whole {
            disk.delete(&object_name(Signal::Line, 67, ObjectKind::Entry)).await.unwrap();
        }
        let away = bucket.reconnect();
        away.set_local_copy(disk.clone());
        away.set_other_servers(move || others);
        away.set_connection(Connection::Refuses);
        let node = open(&away, "a", &clock);
        node.open_local().await;
        assert_eq!(node.state().block_count(), if is_whole { 70 } else { 66 });
        assert_eq!(node.is_confirmed(), is_whole && others == OtherServers::None);
        assert!(node.commit(&Change::default()).await.is_err() && node.complete_state().await.is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn a_query_does_not_wait_for_a_commit_that_hangs() {
    let node = start_empty(&Bucket::memory(), "a", &clock()).await;
    add(&node, 1).await;
    node.bucket.set_connection(Connection::Hangs);
    let change = Change::default();
    let began = tokio::time::Instant::now();
    let queries = async {
        for sequence in [2, u64::MAX] {
            assert_eq!(node.read_up_to(sequence).await.unwrap_err().kind(), ErrorKind::Unavailable);
        }
        began.elapsed().as_secs()
    };
    assert_eq!(tokio::join!(node.commit(&change), queries).1, 3);
}

#[tokio::test(start_paused = true)]
async fn blocks_stay_listed_if_the_bucket_returns_empty_after_a_long_outage() {
    let bucket = Bucket::memory();
    let clock = clock();
    let node = start_empty(&bucket, "a", &clock).await;
    add(&node, 1).await;
    node.bucket.set_connection(Connection::Refuses);
    for _ in 0..30 {
        clock.advance(60 * SECOND_NS);
        assert!(node.refresh_if_changed().await.is_err());
    }
    for object in bucket.list("").await.unwrap() {
        bucket.delete(&object.name).await.unwrap();
    }
    node.bucket.set_connection(Connection::Works);
    node.refresh().await.unwrap();
    assert_eq!(numbers(&start_empty(&bucket, "b", &clock).await), [1].into());
}

#[tokio::test]
async fn a_restored_block_that_is_lost_again_stays_listed() {
    let bucket = Bucket::memory();
    let clock = clock();
    let node = start_empty(&bucket, "a", &clock).await;
    add(&node, 1).await;
    assert!(replace(&node, 1, 2).await);
    delete_removed(&node).await;
    let (meta, bytes) = block(1);
    bucket.put(&meta.name, bytes).await.unwrap();
    node.commit(&Change { added: vec![meta.clone()], ..Change::default() }).await.unwrap();
    bucket.delete(&meta.name).await.unwrap();
    node.open().await.unwrap();
    assert_eq!(numbers(&node), [1, 2].into());
}

#[tokio::test]
async fn a_start_keeps_lost_blocks_listed_unless_another_node_may_have_replaced_them() {
    for (others, is_replaced, expected) in [
        (OtherServers::None, false, vec![1, 2]),
        (OtherServers::Announcing, false, vec![1, 2]),
        (OtherServers::Announcing, true, vec![2, 3]),
    ] {
        let bucket = Bucket::memory();
        let disk = Bucket::memory();
        let clock = clock();
        let node = start(&bucket, &disk, "a", &clock).await;
        add(&node, 1).await;
        add(&node, 2).await;
        if is_replaced {
            assert!(replace(&start_empty(&bucket, "b", &clock).await, 1, 3).await);
        }
        bucket.delete(&block(1).0.name).await.unwrap();
        expire(&bucket, usize::MAX).await;
        clock.advance(30 * DAY_NS);
        let connection = bucket.reconnect();
        connection.set_local_copy(disk);
        connection.set_other_servers(move || others);
        let node = open(&connection, "a", &clock);
        node.open_local().await;
        node.open_recent().await.unwrap();
        assert_eq!(Vec::from_iter(numbers(&node)), expected, "{others:?}");
    }
}

#[tokio::test]
async fn a_node_keeps_the_lost_blocks_listed_that_a_command_has_left_out() {
    let bucket = Bucket::memory();
    let disk = Bucket::memory();
    let clock = clock();
    let node = start(&bucket, &disk, "a", &clock).await;
    add(&node, 1).await;
    add(&node, 2).await;
    bucket.delete(&block(1).0.name).await.unwrap();
    expire(&bucket, usize::MAX).await;
    assert_eq!(numbers(&start_empty(&bucket, "command", &clock).await), [2].into());
    assert_eq!(numbers(&start(&bucket, &disk, "a", &clock).await), [1, 2].into());
}

#[tokio::test]
async fn blocks_that_no_process_remembers_are_found_although_a_snapshot_repairs_the_log() {
    let bucket = Bucket::memory();
    let clock = clock();
    let node = start_empty(&bucket, "a", &clock).await;
    for number in 1..=3 {
        add(&node, number).await;
    }
    let (meta, bytes) = block(4);
    bucket.put(&meta.name, bytes).await.unwrap();
    expire(&bucket, 1).await;
    node.verify().await.unwrap();
    assert_eq!(numbers(&node), (1..=4).collect());
}

#[tokio::test]
async fn a_repair_that_loses_the_race_for_a_number_follows_only_an_ordinary_entry() {
    let entry = |reset| {
        let change = Change { added: vec![block(1).0], reset, ..Change::default() };
        encode(&Header::new(ObjectKind::Entry, Signal::Line, 1, "b", 0), &change).unwrap()
    };
    let text = String::from_utf8(entry(false).to_vec()).unwrap();
    let body = format!("{}{{\"of a newer program\":1}}\n", &text[..text.rfind("{\"xxh3\"").unwrap()]);
    let newer = format!("{body}{{\"xxh3\":\"{:016x}\"}}\n", xxhash_rust::xxh3::xxh3_64(body.as_bytes()));
    for (winner, expected) in [
        (entry(false), Ok(true)),
        (entry(true), Ok(false)),
        (Bytes::from("damaged"), Ok(false)),
        (Bytes::from(newer), Err(ErrorKind::Invalid)),
    ] {
        let bucket = Bucket::memory();
        let clock = clock();
        bucket.put(&object_name(Signal::Line, 1, ObjectKind::Entry), winner).await.unwrap();
        let node = open(&bucket, "a", &clock);
        let written = node.write_reset(1, State::default(), Vec::new(), StoredDays::default()).await;
        assert_eq!(written.map_err(|error| error.kind()), expected);
        let behind = node.read_entry(2).await.ok().map(|entry| (entry.change.reset, entry.change.added));
        assert_eq!(behind, (expected == Ok(true)).then(|| (true, vec![block(1).0])));
    }
}
