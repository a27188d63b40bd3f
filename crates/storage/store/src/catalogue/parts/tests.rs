use super::super::tests::open;
use super::super::{Checkpoint, Tombstone, decode, decode_with_parts};
use super::*;
use crate::block::{self, BlockMeta};
use base::Clock;
use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use bucket::Bucket;
use model::{LabelsRef, RowColumns, RowRef, Signal, Tenant, TimeRange};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use wal::Position;

const DAYS: i64 = 6;
const CACHED_BLOCKS: usize = 14;

fn tenant(number: i64) -> Tenant {
    Tenant::new(&format!("t{}", number % 3)).unwrap()
}

fn day(number: i64) -> TimeRange {
    TimeRange::new(number * DAY_NS, (number + 1) * DAY_NS)
}

/// Three nodes with small parts on one bucket, and the blocks that they must list, as a plain list in the order of the catalogue.
struct World {
    bucket: Bucket,
    clock: Clock,
    nodes: Vec<Catalogue>,
    maintainer: Arc<AtomicUsize>,
    /// Whether all nodes are compactors. The maintainer leads them, and the days move when it changes.
    is_divided: bool,
    expected: Vec<BlockMeta>,
    /// Number of blocks that were made.
    made: i64,
    /// False once a repair may have reordered the blocks.
    has_order: bool,
}

impl World {
    async fn new() -> Self {
        Self::with_division(false).await
    }

    async fn with_division(is_divided: bool) -> Self {
        let mut world = Self {
            is_divided,
            bucket: Bucket::memory(),
            // No block may seem to be put after its tombstone.
            clock: Clock::manual(Clock::System.now_ns() + DAY_NS),
            nodes: Vec::new(),
            maintainer: Arc::default(),
            expected: Vec::new(),
            made: 0,
            has_order: true,
        };
        for at in 0..3 {
            let node = world.start(at).await;
            world.nodes.push(node);
        }
        world
    }

    /// A world with twelve blocks of each day in a snapshot. The nodes 1 and 2 have only the newest.
    async fn large() -> Self {
        let mut world = Self::new().await;
        for number in 0..12 * DAYS {
            let min_ns = number / 12 * DAY_NS + number;
            world.flush(0, tenant(number), (min_ns, min_ns)).await;
        }
        world.snapshot().await;
        world.pass(MINUTE_NS).await;
        assert_eq!(world.complete_nodes(), [true, false, false]);
        world
    }

    async fn start(&self, at: usize) -> Catalogue {
        let maintainer = self.maintainer.clone();
        let is_divided = self.is_divided;
        let leader = maintainer.clone();
        let policy = PartPolicy {
            shares_maintenance: Arc::new(move || is_divided),
            held_days: Arc::new(move |_| {
                Some(Rank { index: (at + leader.load(Ordering::Relaxed)) % 3, count: 3 })
            }),
            may_begin_parts: true,
            leads: Arc::new(move || maintainer.load(Ordering::Relaxed) == at),
            large_blocks: 10,
            part_blocks: 3,
            snapshot_entries: 5,
            cache_bytes: CACHED_BLOCKS as u64 * 500,
        };
        let node =
            open(&self.bucket.reconnect(), &format!("{at}-{}", self.made), &self.clock).with_policy(policy);
        node.open_recent().await.unwrap();
        node
    }

    fn set_may_begin_parts(&mut self, may_begin_parts: bool) {
        for node in &mut self.nodes {
            node.policy.may_begin_parts = may_begin_parts;
        }
    }

    fn complete_nodes(&self) -> Vec<bool> {
        self.nodes.iter().map(|node| node.state().is_complete()).collect()
    }

    /// Puts a block with rows at both times.
    async fn put(&mut self, tenant: Tenant, times_ns: (i64, i64)) -> BlockMeta {
        self.made += 1;
        let text = self.made.to_string();
        let row = |ts_ns| RowRef { ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
        let rows = RowColumns::from_rows([row(times_ns.0), row(times_ns.1 + 1)]);
        let stream = Arc::new(model::Stream::new(model::Labels::from_pairs([("app", "a")])));
        let (meta, bytes) =
            block::build(tenant, Signal::Line, vec![(stream, rows)], self.made..=self.made).unwrap();
        self.bucket.put(&meta.name, bytes).await.unwrap();
        meta
    }

    async fn flush(&mut self, at: usize, tenant: Tenant, times_ns: (i64, i64)) {
        let meta = self.put(tenant, times_ns).await;
        let position = Position { segment: 1, sequence: self.made as u64 };
        let checkpoints = vec![Checkpoint::new(&self.nodes[at].writer(), &meta.tenant, position)];
        let change = Change { added: vec![meta.clone()], checkpoints, ..Change::default() };
        assert!(self.nodes[at].commit_flush(&Arc::new(change)).await.unwrap());
        self.expected.push(meta);
    }

    /// Replaces `inputs` neighbouring blocks of a tenant, from the index `first` on, by `outputs` blocks.
    async fn replace(&mut self, first: usize, inputs: usize, outputs: usize) {
        let tenant = self.expected[first].tenant.clone();
        let inputs: Vec<_> = self.expected[first..]
            .iter()
            .filter(|meta| meta.tenant == tenant)
            .take(inputs)
            .cloned()
            .collect();
        let min_ns = inputs.iter().map(|meta| meta.min_ns).min().unwrap();
        let max_ns = inputs.iter().map(|meta| meta.max_ns).max().unwrap();
        let mut change = Change::default();
        for _ in 0..outputs {
            change.added.push(self.put(tenant.clone(), (min_ns, max_ns - 1)).await);
        }
        let at_ns = self.clock.now_ns();
        change.removed = inputs
            .iter()
            .map(|meta| Tombstone { tenant: tenant.clone(), name: meta.name.clone(), at_ns })
            .collect();
        let node =
            &self.nodes[if self.is_divided { first % 3 } else { self.maintainer.load(Ordering::Relaxed) }];
        if self.is_divided { node.state_for_maintenance() } else { node.complete_state() }.await.unwrap();
        node.refresh().await.unwrap();
        let are_listed = |state: &State| inputs.iter().all(|meta| state.has(&tenant, &meta.name));
        assert!(node.commit_when(&change, are_listed).await.unwrap());
        self.expected.splice(first..first, change.added);
        self.expected.retain(|meta| !inputs.contains(meta));
    }

    async fn delete_removed(&self, at: usize) {
        self.nodes[at].refresh().await.unwrap();
        let deleted: Vec<String> = self.nodes[at].state().tombstones().map(|one| one.name.clone()).collect();
        for name in &deleted {
            self.bucket.delete(name).await.unwrap();
        }
        self.nodes[at].commit(&Change { deleted, ..Change::default() }).await.unwrap();
    }

    /// Lets time pass, and then does the periodic work of each node.
    async fn pass(&self, time_ns: i64) {
        self.clock.advance(time_ns);
        for node in &self.nodes {
            node.refresh().await.unwrap();
            // A compactor that cannot write a lost part again reads the whole log in its next turn.
            if let Err(error) = node.maintain().await {
                assert!(self.is_divided && !self.has_order, "{error}");
                node.maintain().await.unwrap();
            }
        }
    }

    /// Commits on node 0 until it has written a snapshot.
    async fn snapshot(&self) {
        self.nodes[0].commit(&Change::default()).await.unwrap();
        for _ in 0..5 {
            if self.nodes[0].tip.lock().entries == 0 {
                return;
            }
            self.nodes[0].commit(&Change::default()).await.unwrap();
        }
        panic!("no snapshot was written");
    }

    /// Makes the parts of the newest snapshot the only list of the old blocks. All nodes keep their anchors.
    async fn delete_old_entries(&self) {
        self.nodes[0].commit(&Change::default()).await.unwrap();
        for _ in 0..8 {
            self.pass(9 * MINUTE_NS).await;
        }
        self.nodes[0].delete_superseded(&mut *self.nodes[0].log.lock().await).await.unwrap();
    }

    /// The snapshots in the bucket, oldest first, with their numbers.
    async fn snapshots(&self) -> Vec<(u64, Bytes)> {
        let mut snapshots = Vec::new();
        for at in self.nodes[0].list_log().await.unwrap().numbers(ObjectKind::Snapshot) {
            snapshots.push((
                at,
                self.bucket.get(&object_name(Signal::Line, at, ObjectKind::Snapshot)).await.unwrap(),
            ));
        }
        snapshots
    }

    async fn newest_parts(&self) -> Vec<PartMeta> {
        decode_with_parts(&self.snapshots().await.pop().unwrap().1).unwrap().2.parts
    }

    async fn part_keys(&self) -> BTreeSet<String> {
        self.nodes[0].list_parts().await.unwrap().into_keys().collect()
    }

    /// Deletes an object, and may put one of the same size in its place.
    async fn damage(&mut self, name: &str, stays: bool) {
        let mut bytes = self.bucket.get(name).await.unwrap().to_vec();
        self.bucket.delete(name).await.unwrap();
        if stays {
            bytes[100] = bytes[100].wrapping_add(1);
            self.bucket.put(name, bytes.into()).await.unwrap();
        }
        self.has_order = false;
    }

    /// Compares the answer of a node with the plain list, and returns the state that gave it.
    async fn query(&self, at: usize, tenant: &Tenant, range: TimeRange) -> Arc<State> {
        let state = self.nodes[at].state_of(tenant, range).await.unwrap();
        let mut found: Vec<_> = state.blocks(tenant, range).iter().map(|meta| (**meta).clone()).collect();
        let mut expected = self.expected.clone();
        expected.retain(|meta| meta.tenant == *tenant && meta.overlaps(range));
        let sorted =
            |metas: &[BlockMeta]| metas.iter().map(|meta| meta.name.clone()).collect::<BTreeSet<_>>();
        assert_eq!((found.len(), sorted(&found)), (expected.len(), sorted(&expected)));
        if self.has_order {
            // The order concerns only blocks with rows in the range.
            let has_rows =
                |meta: &BlockMeta| [meta.min_ns, meta.max_ns].iter().any(|ns| range.covers(*ns, *ns));
            found.retain(has_rows);
            expected.retain(has_rows);
            assert_eq!(found, expected);
        }
        state
    }

    /// Checks what a command reads, and returns whether it had to repair the catalogue.
    async fn check_whole(&self) -> bool {
        let command = open(&self.bucket.reconnect(), "command", &self.clock);
        command.open().await.unwrap();
        let mut found: Vec<_> = command.state().all_blocks().map(|meta| (**meta).clone()).collect();
        let mut expected = self.expected.clone();
        for metas in [&mut found, &mut expected] {
            metas.sort_by_key(|meta| (meta.tenant.clone(), (!self.has_order).then(|| meta.name.clone())));
        }
        assert_eq!(found, expected);
        !command.bucket.repairs().is_empty()
    }

    /// Returns whether a query was answered from parts.
    async fn step(&mut self, random: &mut StdRng, damages: bool) -> bool {
        let at = random.random_range(0..3);
        let tenant = tenant(random.random_range(0..3));
        let start_ns = random.random_range(0..DAYS * DAY_NS);
        let longest_ns = if random.random_bool(0.3) { 2 * DAY_NS } else { HOUR_NS };
        let end_ns = start_ns + random.random_range(1..longest_ns);
        self.clock.advance(2 * SECOND_NS);
        match random.random_range(0..40) {
            0..12 => self.flush(at, tenant, (start_ns, end_ns)).await,
            12..16 if !self.expected.is_empty() => {
                let first = random.random_range(0..self.expected.len());
                self.replace(first, random.random_range(1..3), random.random_range(0..3)).await;
            }
            16 => self.delete_removed(at).await,
            17..23 => self.pass(random.random_range(0..20 * MINUTE_NS)).await,
            23 | 24 => self.nodes[at] = self.start(at).await,
            25 if random.random_bool(0.3) => self.maintainer.store(at, Ordering::Relaxed),
            26 | 27 if damages => {
                let keys = Vec::from_iter(self.part_keys().await);
                if !keys.is_empty() {
                    self.damage(&keys[random.random_range(0..keys.len())], random.random()).await;
                }
            }
            28 if damages && random.random_bool(0.3) => {
                self.pass(SECOND_NS).await;
                for object in self.bucket.list("catalogue").await.unwrap() {
                    self.damage(&object.name, false).await;
                }
                self.nodes[at].refresh().await.unwrap();
            }
            _ => {
                let newest = self.nodes.iter().map(|node| node.state().sequence).max().unwrap();
                self.nodes[at].read_up_to(newest).await.unwrap();
                let state = self.query(at, &tenant, TimeRange::new(start_ns, end_ns)).await;
                return !Arc::ptr_eq(&state, &self.nodes[at].state());
            }
        }
        false
    }
}

#[tokio::test]
async fn nodes_with_some_days_answer_as_a_plain_list() {
    let seeds = std::env::var("PROPTEST_CASES").map_or(12, |cases| cases.parse().unwrap());
    let mut from_parts = [0, 0];
    for seed in 0..seeds {
        println!("seed {seed}");
        let mut world = World::new().await;
        let mut random = StdRng::seed_from_u64(seed);
        let damages = seed % 2 == 1;
        for _ in 0..250 {
            from_parts[usize::from(damages)] += u64::from(world.step(&mut random, damages).await);
        }
        assert!(!world.check_whole().await || damages);
        assert!(!world.check_whole().await);
    }
    assert!(from_parts.iter().all(|queries| *queries > 2 * seeds), "{from_parts:?}");
}

#[tokio::test]
async fn compactors_with_a_third_of_the_days_know_every_block_of_a_plain_list() {
    let seeds = std::env::var("PROPTEST_CASES").map_or(8, |cases| cases.parse().unwrap());
    let mut checks_with_unloaded_days = 0;
    for seed in 0..seeds {
        println!("seed {seed}");
        let mut world = World::with_division(true).await;
        let mut random = StdRng::seed_from_u64(seed);
        let damages = seed % 2 == 1;
        for _ in 0..300 {
            world.step(&mut random, damages).await;
            let node = &world.nodes[random.random_range(0..3)];
            node.refresh().await.unwrap();
            let state = node.state_for_maintenance().await.unwrap();
            assert_eq!(state.block_count(), world.expected.len());
            for meta in &world.expected {
                let is_own = (node.policy.held_days)(&meta.tenant).unwrap().owns_day_of(meta.min_ns);
                let loaded = state.loaded_block(&meta.tenant, &meta.name);
                assert!(state.has(&meta.tenant, &meta.name) && loaded.map_or(!is_own, |it| **it == *meta));
            }
            checks_with_unloaded_days += u64::from(!state.is_complete());
        }
        assert!(!world.check_whole().await || damages);
    }
    assert!(checks_with_unloaded_days > 50 * seeds, "{checks_with_unloaded_days}");
}

#[tokio::test]
async fn only_changed_parts_are_written_again_also_after_a_restart() {
    let mut world = World::large().await;
    for restarts in [false, true] {
        if restarts {
            world.nodes[0] = world.start(0).await;
            world.nodes[0].complete_state().await.unwrap();
        }
        let before = world.part_keys().await;
        world.flush(1, tenant(1), (2 * DAY_NS + 100, 2 * DAY_NS + 100)).await;
        world.snapshot().await;
        let parts = world.newest_parts().await;
        let after = world.part_keys().await;
        let new: Vec<_> =
            parts.iter().filter(|part| !before.contains(&world.nodes[0].part_name(part))).collect();
        assert!((1..=2).contains(&new.len()) && new.iter().all(|part| part.day == "1970-01-03"), "{new:?}");
        assert_eq!(after.len(), before.len() + new.len());
        assert!(parts.iter().all(|part| part.blocks <= 12));
    }
    assert!(!world.check_whole().await);
}

#[tokio::test]
async fn a_query_reads_only_the_parts_of_its_day_and_tenant() {
    let world = World::large().await;
    for part in world.newest_parts().await {
        if part.day != "1970-01-02" || part.first_tenant > tenant(0) {
            world.bucket.delete(&world.nodes[0].part_name(&part)).await.unwrap();
        }
    }
    let state = world.query(1, &tenant(0), day(1)).await;
    assert!(state.block_count() < 12 && !state.is_complete());
    assert!(!state.covers(&tenant(0), day(0)) && !state.covers(&tenant(2), day(1)));
    assert_eq!(world.complete_nodes(), [true, false, false]);
    assert!(world.nodes[1].bucket.repairs().is_empty());
}

#[tokio::test]
async fn memory_stays_bounded_unless_all_blocks_were_asked_for() {
    let mut world = World::large().await;
    world.flush(1, Tenant::new("old").unwrap(), (0, 0)).await;
    world.nodes[2].complete_state().await.unwrap();
    for number in 0..20 {
        world.flush(1, tenant(number), (DAYS * DAY_NS + number, DAYS * DAY_NS + number)).await;
    }
    world.pass(MINUTE_NS).await;
    assert_eq!(world.complete_nodes(), [true, false, true]);
    assert_eq!((world.nodes[1].state().block_count(), world.nodes[1].block_count()), (5, 93));
    assert_eq!(world.nodes[1].tenants(), world.nodes[0].tenants());
    world.snapshot().await;
    world.pass(11 * MINUTE_NS).await;
    for number in 0..DAYS {
        assert!(world.query(1, &tenant(number), day(number)).await.block_count() <= CACHED_BLOCKS);
    }
    assert!(world.query(1, &tenant(0), TimeRange::ALL).await.block_count() > CACHED_BLOCKS);
    world.pass(11 * MINUTE_NS).await;
    let held = world.nodes[1].states_in_memory().await.unwrap();
    assert!(held.iter().all(|state| state.block_count() <= CACHED_BLOCKS));
}

#[tokio::test]
async fn a_node_that_is_far_behind_or_has_paused_does_not_read_all_blocks() {
    let mut world = World::large().await;
    for _ in 0..140 {
        world.nodes[0].commit(&Change::default()).await.unwrap();
    }
    world.flush(0, tenant(0), (7, 7)).await;
    world.nodes[1].read_up_to(world.nodes[0].state().sequence).await.unwrap();
    world.clock.advance(30 * MINUTE_NS);
    world.flush(2, tenant(0), (8, 8)).await;
    world.nodes[1].refresh().await.unwrap();
    for at in [1, 2] {
        world.query(at, &tenant(0), day(0)).await;
    }
    assert_eq!(world.complete_nodes(), [true, false, false]);
    // A start needs an outline, which in this small catalogue only a node without older blocks writes.
    while !world.nodes[1].state().sequence.is_multiple_of(64) {
        world.nodes[1].commit(&Change::default()).await.unwrap();
    }
    world.nodes[2] = world.start(2).await;
    assert_eq!(world.nodes[2].states_in_memory().await.unwrap().len(), 2);
    world.query(2, &tenant(0), day(0)).await;
    assert_eq!(world.complete_nodes(), [true, false, false]);
}

#[tokio::test]
async fn a_node_whose_entries_were_deleted_during_its_pause_uses_no_number_again() {
    let mut world = World::large().await;
    for _ in 0..3 {
        world.clock.advance(2 * HOUR_NS);
        world.snapshot().await;
    }
    let newest = world.nodes[0].state().sequence;
    world.flush(1, tenant(0), (7, 7)).await;
    assert_eq!(world.nodes[1].state().sequence, newest + 1);
    assert!(!world.check_whole().await);
}

#[tokio::test]
async fn a_query_that_meets_a_lost_or_damaged_part_repairs_the_catalogue() {
    for stays in [false, true] {
        let mut world = World::large().await;
        world.delete_old_entries().await;
        let part = world.newest_parts().await.remove(0);
        world.damage(&world.nodes[0].part_name(&part), stays).await;
        // The object of a block in that part is lost, too. Only the maintaining node remembers it.
        let lost = world.expected.remove(0);
        world.bucket.delete(&lost.name).await.unwrap();
        world.nodes[1].state_of(&tenant(0), day(0)).await.unwrap();
        let listed = world.expected.len();
        let unknown = placeholders(&world.nodes[1]);
        assert!(unknown.iter().any(|meta| meta.tenant == lost.tenant));
        world.expected.extend(unknown.iter().map(|meta| (**meta).clone()));
        world.query(1, &tenant(0), day(0)).await;
        world.expected.truncate(listed);
        assert_eq!(world.nodes[1].bucket.repairs().len(), 1);
        let repair = world.nodes[1].read_entry(world.nodes[1].state().sequence).await.unwrap();
        assert!(repair.change.added.is_empty() && !repair.list.parts.is_empty());
        world.nodes[0].refresh().await.unwrap();
        world.nodes[0].remove_needless_placeholders(&placeholders(&world.nodes[0])).await.unwrap();
        world.expected.push(lost);
        assert!(!world.check_whole().await);
    }
}

fn placeholders(node: &Catalogue) -> Vec<Arc<BlockMeta>> {
    node.state().all_blocks().filter(|meta| meta.name.contains("unknown")).cloned().collect()
}

#[tokio::test]
async fn a_placeholder_stands_for_a_block_that_is_lost_with_its_part_until_that_is_restored() {
    for is_deleted in [true, false] {
        let mut world = World::large().await;
        world.delete_old_entries().await;
        let part = world.newest_parts().await.remove(0);
        let first = world.expected[0].clone();
        let bytes = world.bucket.get(&first.name).await.unwrap();
        if is_deleted {
            // Another node commits, because the maintaining one might write a snapshot.
            let change = Change::giving_up(&[Arc::new(first.clone())], 0);
            world.nodes[1].commit(&change).await.unwrap();
        }
        world.bucket.delete(&first.name).await.unwrap();
        world.damage(&world.nodes[0].part_name(&part), false).await;
        let node = world.start(0).await;
        node.complete_state().await.unwrap();
        node.remove_needless_placeholders(&placeholders(&node)).await.unwrap();
        let in_range = node.state().blocks(&first.tenant, TimeRange::new(first.min_ns, first.max_ns));
        assert_eq!(placeholders(&node).iter().any(|meta| in_range.contains(meta)), !is_deleted);
        assert!(placeholders(&node).iter().all(|meta| !is_deleted && meta.max_ns < DAY_NS));
        world.bucket.put(&first.name, bytes).await.unwrap();
        node.commit(&Change { added: vec![first], ..Change::default() }).await.unwrap();
        node.remove_needless_placeholders(&placeholders(&node)).await.unwrap();
        assert_eq!(placeholders(&node), []);
    }
}

#[tokio::test]
async fn a_new_process_that_repairs_a_part_keeps_the_lost_blocks_of_other_parts_listed() {
    let mut world = World::large().await;
    world.delete_old_entries().await;
    let name = world.nodes[0].part_name(&world.newest_parts().await[0]);
    world.damage(&name, false).await;
    world.bucket.delete(&world.expected[30].name).await.unwrap();
    assert!(world.check_whole().await);
}

#[tokio::test]
async fn the_maintaining_node_puts_lost_parts_back_and_deletes_unused_ones() {
    let mut world = World::large().await;
    let keys = world.part_keys().await;
    let key = world.nodes[0].part_name(&world.newest_parts().await[0]);
    world.bucket.delete(&key).await.unwrap();
    for _ in 0..8 {
        world.pass(9 * MINUTE_NS).await;
    }
    assert_eq!(world.part_keys().await, keys);
    assert_eq!(world.nodes[0].bucket.repairs().len(), 1);
    world.replace(0, 9, 0).await;
    for round in 0..16 {
        if round % 7 == 0 {
            world.snapshot().await;
        }
        world.pass(9 * MINUTE_NS).await;
        for (_, snapshot) in world.snapshots().await {
            let named = decode_with_parts(&snapshot).unwrap().2.parts;
            let keys = world.part_keys().await;
            assert!(named.iter().all(|part| keys.contains(&world.nodes[0].part_name(part))));
        }
    }
    let named = world.newest_parts().await.into_iter().map(|part| world.nodes[0].part_name(&part));
    assert_eq!(world.part_keys().await, named.collect());
    assert!(!world.check_whole().await);
}

#[tokio::test]
async fn a_command_writes_parts_only_if_the_catalogue_has_some() {
    let mut world = World::new().await;
    for (may_begin_parts, has_parts) in [(false, false), (true, true), (false, true)] {
        world.set_may_begin_parts(may_begin_parts);
        let before = world.part_keys().await;
        for number in 0..20 {
            world.flush(0, tenant(number), (number * HOUR_NS, number * HOUR_NS)).await;
        }
        world.pass(11 * MINUTE_NS).await;
        assert_eq!(world.part_keys().await != before, has_parts);
        let (_, snapshot) = world.snapshots().await.pop().unwrap();
        assert_eq!(
            decode(&snapshot).err().map(|error| error.kind()),
            has_parts.then_some(ErrorKind::Invalid)
        );
        world.query(1, &tenant(0), day(0)).await;
        assert_eq!(world.complete_nodes()[1], !has_parts);
    }
}

#[tokio::test]
async fn a_snapshot_without_parts_is_not_read_again() {
    let mut world = World::large().await;
    // A writer that knows of no parts and may not begin any lists all blocks in its snapshot.
    world.nodes[0].policy.may_begin_parts = false;
    world.nodes[0].log.lock().await.days = StoredDays::default();
    let writer = &world.nodes[0];
    let reader = &world.nodes[1];
    writer.commit(&Change::default()).await.unwrap();
    assert!(writer.write_snapshot(&mut *writer.log.lock().await, &writer.state()).await.unwrap());
    world.pass(11 * MINUTE_NS).await;
    world.query(1, &tenant(0), day(0)).await;
    reader.maintain().await.unwrap();
    // Reading this object would fail, as that of a newer program.
    let name = object_name(Signal::Line, writer.state().sequence, ObjectKind::Snapshot);
    writer.commit(&Change::default()).await.unwrap();
    reader.refresh().await.unwrap();
    world.bucket.delete(&name).await.unwrap();
    world.bucket.put(&name, encode_part(&[]).unwrap()).await.unwrap();
    reader.maintain().await.unwrap();
    assert!(reader.state().is_complete());
}

#[tokio::test(start_paused = true)]
async fn the_repair_that_a_cancelled_query_began_is_done_in_the_background() {
    let mut world = World::large().await;
    world.delete_old_entries().await;
    let name = world.nodes[0].part_name(&world.newest_parts().await[0]);
    world.damage(&name, true).await;
    let node = &world.nodes[1];
    let owner = tenant(0);
    let turn = node.completing.lock().await;
    assert!(
        tokio::time::timeout(std::time::Duration::from_secs(1), node.state_of(&owner, day(0))).await.is_err()
    );
    drop(turn);
    node.maintain().await.unwrap();
    assert_eq!(node.bucket.repairs().len(), 1);
    assert!(!world.check_whole().await);
}
