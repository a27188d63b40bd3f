//! Several compactors over one bucket, with a catalogue that is stored in parts.

use super::damage::overwrite_with_zeros;
use super::deletion::deletion_in;
use super::*;
use crate::CompactionMode::Background;
use crate::catalogue::{Change, OUTLINE_ENTRIES, PartPolicy};
use crate::{Division, Rank};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use futures_util::future::join_all;
use model::{LineFilter, Needle, Predicate};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;

const COMPACTORS: usize = 4;
const DAYS: i64 = 24;
const RETENTION_NS: i64 = (DAYS + 1) * DAY_NS;

/// Compactors whose rounds only the test starts, and the rows that they must keep.
struct Cluster {
    setup: TestSetup,
    stores: Vec<Store>,
    /// The rank that each store believes to have. The last one is no compactor.
    ranks: Arc<Mutex<Vec<Option<Rank>>>>,
    /// The texts of each time, in the order of their arrival.
    rows: BTreeMap<i64, Vec<String>>,
}

fn agreed_ranks() -> Vec<Option<Rank>> {
    (0..COMPACTORS).map(|index| Some(Rank { index, count: COMPACTORS })).chain([None]).collect()
}

fn midnight_ns(days_ago: i64) -> i64 {
    (NOW_NS / DAY_NS - days_ago) * DAY_NS
}

fn id(number: i64) -> String {
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&number.to_le_bytes()) | 1 << 124)
}

impl Cluster {
    /// Each day has two small blocks, which are due for compaction.
    async fn new(mut setup: TestSetup) -> Self {
        setup.config.compactor.compaction_interval = Period(0);
        setup.config.tuning.tick = Period(HOUR_NS);
        let limits = Limits { retention_period: Period(RETENTION_NS), ..Limits::default() };
        setup.limits = limits.fixed();
        let mut cluster =
            Self { setup, stores: Vec::new(), ranks: Arc::new(agreed_ranks().into()), rows: BTreeMap::new() };
        for at in 0..=COMPACTORS {
            let store = cluster.start(at).await;
            cluster.stores.push(store);
        }
        for number in 0..2 * DAYS {
            cluster.write(&[midnight_ns(1 + number / 2) + HOUR_NS], &id(number)).await;
        }
        cluster.pass(3 * HOUR_NS).await;
        cluster
    }

    async fn start(&self, at: usize) -> Store {
        let ranks = self.ranks.clone();
        let mut shared = self.setup.shared();
        let mut config = self.setup.config.clone();
        config.common.path_prefix = format!("{}/{at}", config.common.path_prefix);
        shared.config = Arc::new(config);
        shared.part_policy =
            PartPolicy { large_blocks: 16, part_blocks: 3, snapshot_entries: 4, ..PartPolicy::default() };
        let division = Division::new(Arc::new(move |_| ranks.lock()[at]));
        let store = Store::open(Signal::Line, shared.with_division(division)).await.unwrap();
        store.started().await.unwrap();
        store
    }

    async fn restart(&mut self, at: usize) {
        kill(self.stores[at].clone()).await;
        self.stores[at] = self.start(at).await;
    }

    /// Writes one block.
    async fn write(&mut self, times_ns: &[i64], text: &str) {
        self.setup.clock.advance(1);
        let row = |ts_ns: &i64| RowRef { ts_ns: *ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, self.setup.clock.now_ns());
        batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), times_ns.iter().map(row));
        write_unchecked(&self.stores[COMPACTORS], batch.build()).await;
        times_ns.iter().for_each(|time_ns| self.rows.entry(*time_ns).or_default().push(text.to_owned()));
    }

    /// Lets time pass, and does the periodic work on each catalogue.
    async fn pass(&self, time_ns: i64) {
        self.setup.clock.advance(time_ns);
        for (at, store) in self.stores.iter().enumerate() {
            let catalogue = &store.engine.catalogue;
            catalogue.refresh().await.unwrap();
            if at < COMPACTORS {
                catalogue.state_for_maintenance().await.unwrap();
            }
            catalogue.maintain().await.unwrap();
        }
    }

    /// Commits until there is an outline, from which the next start reads only the newest blocks.
    async fn write_outline(&self) {
        let catalogue = &self.stores[COMPACTORS].engine.catalogue;
        catalogue.commit(&Change::default()).await.unwrap();
        while !catalogue.state().sequence.is_multiple_of(OUTLINE_ENTRIES) {
            catalogue.commit(&Change::default()).await.unwrap();
        }
    }

    /// Runs one round of each kind on all compactors at once. Returns the number of compactions of each.
    async fn maintain(&self) -> Vec<usize> {
        let now_ns = self.setup.clock.now_ns();
        let rounds = self.stores[..COMPACTORS].iter().map(|Store { engine, .. }| async move {
            let merges = engine.compact(Background).await.unwrap().merges;
            engine.retain(now_ns).await.unwrap();
            // Two owners of a tenant can delete each other's inputs, which fails a round.
            let _ = engine.maintain_key_indexes(Background).await;
            merges
        });
        join_all(rounds).await
    }

    /// Compares the rows within the retention period that contain `text` with the expected ones.
    async fn check(&self, at: usize, text: &str) {
        let since_ns = self.setup.clock.now_ns() - RETENTION_NS;
        let filter = Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(text.as_bytes())] });
        let predicates = Vec::from_iter((!text.is_empty()).then_some(filter));
        let wanted = Selection {
            predicates,
            range: TimeRange::new(since_ns, i64::MAX),
            ..selection(Direction::Forward)
        };
        self.stores[at].refresh().await.unwrap();
        let found = rows_of(&runs(&self.stores[at], wanted).await)
            .into_iter()
            .map(|(_, time_ns, text)| (time_ns, text));
        let expected = self.rows.range(since_ns..).flat_map(|(time_ns, rows)| {
            rows.iter().filter(|row| row.contains(text)).map(|row| (*time_ns, format!("{row}{{}}")))
        });
        assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
    }

    /// Replaces an object by a link to itself, which can be neither read nor replaced.
    fn obstruct(&self, name: &str) -> std::path::PathBuf {
        let path = self.setup.bucket.local_directory().unwrap().join(name);
        std::fs::remove_file(&path).unwrap();
        std::os::unix::fs::symlink(&path, &path).unwrap();
        path
    }

    async fn block_objects(&self) -> usize {
        self.setup.bucket.list(Tenant::single().as_str()).await.unwrap().len()
    }

    async fn step(&mut self, random: &mut StdRng, number: i64) {
        let at = random.random_range(0..=COMPACTORS);
        let time_ns = midnight_ns(random.random_range(1..DAYS));
        let word = ["red", "green", "blue"][random.random_range(0..3)];
        match random.random_range(0..16) {
            // Blocks around midnight share a time with those of the next day.
            0..6 => {
                self.write(
                    &[time_ns - 1, time_ns][random.random_range(0..2)..],
                    &format!("{word} {}", id(number)),
                )
                .await
            }
            6 | 7 => self.pass(random.random_range(0..4 * HOUR_NS)).await,
            8 | 9 => drop(self.maintain().await),
            10 => {
                let count = random.random_range(1..=COMPACTORS);
                self.ranks.lock()[at % COMPACTORS] =
                    Some(Rank { index: random.random_range(0..count), count });
            }
            11 => self.restart(at).await,
            12 => {
                let deletion = deletion_in(word, TimeRange::new(time_ns, i64::MAX), i64::MAX);
                let (deleted, _) =
                    tokio::join!(self.stores[at % COMPACTORS].delete(deletion.clone()), self.maintain());
                if let Err(error) = deleted {
                    // The worker of delete requests tries again, too.
                    assert!(format!("{error:?}").contains("another job has discarded"), "{error:?}");
                    self.stores[0].delete(deletion).await.unwrap();
                }
                self.rows.range_mut(time_ns..).for_each(|(_, rows)| rows.retain(|row| !row.contains(word)));
            }
            13 => self.check(at, "").await,
            _ => self.check(at, &id(random.random_range(0..number))).await,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_and_their_order_do_not_depend_on_who_owns_a_day() {
    for seed in 0..std::env::var("PROPTEST_CASES").map_or(2, |cases| cases.parse().unwrap()) {
        println!("seed {seed}");
        let mut cluster = Cluster::new(TestSetup::new()).await;
        let mut random = StdRng::seed_from_u64(seed);
        cluster.write_outline().await;
        for number in 2 * DAYS..200 {
            cluster.step(&mut random, number).await;
        }
        *cluster.ranks.lock() = agreed_ranks();
        for _ in 0..3 {
            cluster.pass(3 * HOUR_NS).await;
            cluster.maintain().await;
        }
        let leader = &cluster.stores[0].engine;
        let now_ns = cluster.setup.clock.now_ns();
        assert_eq!(
            leader.mark_orphans(i64::MAX).await.unwrap(),
            0,
            "a job that loses its inputs leaves no orphan"
        );
        let state = leader.catalogue.complete_state().await.unwrap();
        assert_eq!(cluster.block_objects().await, state.block_count() + state.tombstones().count());
        assert!(state.all_blocks().all(|meta| meta.max_ns >= now_ns - RETENTION_NS));
        cluster.check(COMPACTORS, "").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_compactor_loads_and_compacts_its_share_of_the_days_also_after_a_restart() {
    let mut cluster = Cluster::new(TestSetup::new()).await;
    cluster.write_outline().await;
    cluster.restart(0).await;
    let share = DAYS as usize / COMPACTORS;
    for store in &cluster.stores[..COMPACTORS] {
        let state = store.engine.catalogue.state_for_maintenance().await.unwrap();
        assert_eq!((state.block_count(), store.maintenance_share().days), (2 * DAYS as usize, share));
        assert!(state.known_blocks().count() <= 2 * (share + 1), "the own days and the newest");
    }
    assert_eq!(cluster.maintain().await, [share; COMPACTORS]);
    cluster.check(COMPACTORS, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_day_that_cannot_be_written_delays_no_other_and_stays_in_the_backlog() {
    let mut setup = TestSetup::new();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    let cluster = Cluster::new(setup).await;
    let store = &cluster.stores[0];
    let blocks = store.engine.own_blocks(Background.scope()).await.unwrap();
    let oldest = store.engine.open_inputs(&blocks[blocks.len() - 2..]).await.unwrap();
    let output = store.engine.write_merged(oldest, Background).await.unwrap().metas.remove(0);
    let path = cluster.obstruct(&output.name);

    store.engine.compact(Background).await.unwrap_err();
    assert_eq!(store.engine.own_blocks(Background.scope()).await.unwrap().len(), blocks.len() / 2 + 1);
    assert_eq!(store.maintenance_share().backlog, 1);
    for rank in [agreed_ranks()[0], None, agreed_ranks()[0]] {
        cluster.ranks.lock()[0] = rank;
        store.engine.run_round("compact blocks", store.engine.compact(Background)).await;
        assert_eq!(store.engine.registry.warnings().texts().len(), rank.iter().len(), "only the owner warns");
    }
    std::fs::remove_file(&path).unwrap();
    assert_eq!(store.engine.compact(Background).await.unwrap().merges, 1);
    assert_eq!(store.maintenance_share().backlog, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_for_an_id_reads_only_the_parts_with_a_hit_or_an_unindexed_block() {
    let mut cluster = Cluster::new(TestSetup::new()).await;
    cluster.pass(DAY_NS).await;
    for store in cluster.stores[..COMPACTORS].iter().rev() {
        store.engine.maintain_key_indexes(Background).await.unwrap();
    }
    // The next owner replaces a damaged coverage.
    let bucket = cluster.setup.bucket.clone();
    let objects = cluster.setup.bucket.list("keys").await.unwrap();
    let coverage = objects.iter().rfind(|object| object.name.ends_with(".coverage")).unwrap();
    bucket.delete(&coverage.name).await.unwrap();
    bucket.create(&coverage.name, vec![0; 64].into()).await.unwrap();
    cluster.restart(0).await;
    cluster.stores[0].engine.maintain_key_indexes(Background).await.unwrap();
    // This block is in a part, but in no index.
    cluster.write(&[midnight_ns(7)], &id(30)).await;
    cluster.write_outline().await;
    cluster.pass(MINUTE_NS).await;
    cluster.restart(COMPACTORS).await;
    cluster.check(COMPACTORS, &id(30)).await;
    let states = cluster.stores[COMPACTORS].engine.catalogue.states_in_memory().await.unwrap();
    assert!((3..=5).contains(&states[1].block_count()), "{}", states[1].block_count());

    // The coverage is worth nothing without its indexes, even if others exist.
    for object in cluster.setup.bucket.list("keys").await.unwrap() {
        if object.name.ends_with(".manifest") {
            cluster.setup.bucket.delete(&object.name).await.unwrap();
        }
    }
    cluster.stores[1].engine.maintain_key_indexes(Background).await.unwrap();
    cluster.restart(COMPACTORS).await;
    for number in 20..28 {
        cluster.check(COMPACTORS, &id(number)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_size_limit_leaves_no_holes_whichever_compactor_applies_retention_first() {
    for days_ago in [4, 5] {
        let mut setup = TestSetup::new();
        setup.config.compactor.logs_retention_size = ByteSize(100_000);
        let mut cluster = Cluster::new(setup).await;
        cluster.write(&[midnight_ns(days_ago)], &noise(200_000)).await;
        let owner = (midnight_ns(days_ago) / DAY_NS) as usize % COMPACTORS;
        for at in [owner].into_iter().chain(0..COMPACTORS) {
            cluster.pass(0).await;
            cluster.stores[at].engine.retain(cluster.setup.clock.now_ns()).await.unwrap();
        }
        cluster.rows.retain(|time_ns, _| *time_ns > midnight_ns(days_ago));
        cluster.check(COMPACTORS, "").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_the_bucket_refuses_to_read_keeps_no_other_out_of_the_key_index() {
    let mut setup = TestSetup::new();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    let cluster = Cluster::new(setup).await;
    cluster.pass(DAY_NS).await;
    let engine = &cluster.stores[1].engine;
    let blocks = engine.own_blocks(Background.scope()).await.unwrap();
    cluster.obstruct(&blocks[0].name);
    engine.maintain_key_indexes(Background).await.unwrap();
    assert_eq!(engine.key_indexes.of(&Tenant::single()).loaded()[0].manifest.blocks.len(), blocks.len() - 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_size_limit_counts_the_room_that_another_compactor_has_just_made() {
    let mut setup = TestSetup::new();
    setup.config.compactor.logs_retention_size = ByteSize(100_000);
    let mut cluster = Cluster::new(setup).await;
    cluster.write(&[midnight_ns(4)], &format!("large line {}", noise(200_000))).await;
    cluster.pass(0).await;
    cluster.stores[0].engine.catalogue.complete_state().await.unwrap();
    cluster.stores[1].delete(deletion_in("large line", TimeRange::new(0, i64::MAX), i64::MAX)).await.unwrap();
    cluster.rows.remove(&midnight_ns(4));
    cluster.stores[0].engine.retain(cluster.setup.clock.now_ns()).await.unwrap();
    cluster.check(COMPACTORS, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_compactor_forecasts_the_growth_of_a_shared_directory() {
    let mut setup = TestSetup::new();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    let cluster = Cluster::new(setup).await;
    for leader in 0..2 {
        cluster.ranks.lock().swap(0, leader);
        cluster.pass(MINUTE_NS).await;
        let forecasting = (0..COMPACTORS).filter(|at| cluster.stores[*at].engine.forecast().is_some());
        assert_eq!(Vec::from_iter(forecasting), [leader]);
    }
}

#[tokio::test]
async fn the_backlog_has_delete_requests_and_blocks_that_cannot_be_compacted() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    for app in ["a", "b"] {
        push(&store, app, &[(NOW_NS, app)]).await;
        store.flush(None).await.unwrap();
    }
    overwrite_with_zeros(&setup, &store.engine.own_blocks(Background.scope()).await.unwrap()[0]).await;
    store.set_due_deletions(Box::new(|| 2));
    for _ in 0..2 {
        store.compact_now().await.unwrap();
        assert_eq!(store.maintenance_share().backlog, 3);
    }
}
