//! The same rows in several layouts.

use super::NOW_NS;
use super::random::Random;
use base::metrics::Registry;
use base::unit::{ByteSize, Period};
use base::{Clock, Pool};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append, BatchBuilder, Labels, Operate as _, PerSignal, RowRef, Select, Signal, Tenant};
use query::join::Stores;
use std::sync::{Arc, LazyLock};
use store::{SharedResources, Store};
use tempfile::TempDir;

static POOL: LazyLock<Pool> = LazyLock::new(|| Pool::new(2).unwrap());

#[derive(Clone)]
pub struct Row {
    pub stream: Labels,
    pub ts_ns: i64,
    pub body: Vec<u8>,
    pub metadata: Labels,
}

pub struct Layouts {
    /// A store in memory, which ignores all hints of a selection.
    pub plain: Stores,
    /// The real store, with random heads, blocks, duplicates and key indexes.
    pub stored: Stores,
    /// Another real store, which also has the unrelated rows.
    pub crowded: Stores,
    /// Bytes of the times, bodies and metadata.
    pub row_bytes: u64,
    _folders: [TempDir; 2],
}

impl Layouts {
    /// Stores `rows`, which are in the order of their arrival.
    pub async fn new(signal: Signal, rows: &[Row], unrelated: &[Row], random: &Random) -> Self {
        let plain = MemoryStore::new();
        append(&plain, signal, rows).await;
        let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let stored = open(signal, &folders[0], random).await;
        let crowded = open(signal, &folders[1], random).await;
        fill(&stored, signal, rows, random).await;
        append(&crowded, signal, unrelated).await;
        fill(&crowded, signal, rows, random).await;
        let row_bytes = rows.iter().map(|row| (8 + row.body.len() + row.metadata.bytes().len()) as u64).sum();
        let engines = |store: Arc<dyn Select>, pool| {
            Stores::new(PerSignal::new(|_| store.clone()), pool, Clock::manual(NOW_NS))
        };
        Self {
            plain: engines(Arc::new(plain), Pool::inline()),
            stored: engines(Arc::new(stored), POOL.clone()),
            crowded: engines(Arc::new(crowded), POOL.clone()),
            row_bytes,
            _folders: folders,
        }
    }
}

/// Sorts `rows` by their arrival: by time, except that some are late.
pub fn sort_by_arrival<T>(rows: &mut [T], ts_ns: impl Fn(&T) -> i64, random: &Random) {
    let late_one_in = random.pick(&[5, 50, 1000]);
    rows.sort_by_cached_key(|row| {
        ts_ns(row) + i64::from(random.one_in(late_one_in)) * (1 << random.between(30, 49))
    });
}

pub async fn open(signal: Signal, folder: &TempDir, random: &Random) -> Store {
    let mut config = config::Config::for_tests();
    config.common.path_prefix = folder.path().display().to_string();
    config.compactor.compaction_interval = Period(0);
    config.tuning.block_bytes = ByteSize(random.pick(&[2 << 10, 1 << 20, 1 << 20]));
    config.tuning.tick = Period::seconds(60);
    config.tuning.append_timeout = Period::seconds(60);
    let bucket = bucket::Bucket::memory();
    let limits = Limits::default().fixed();
    let clock = Clock::manual(NOW_NS);
    let shared =
        SharedResources::new(Arc::new(config), bucket, limits, clock, Registry::default(), POOL.clone());
    let store = Store::open(signal, shared).await.unwrap();
    store.started().await.unwrap();
    store
}

async fn fill(store: &Store, signal: Signal, rows: &[Row], random: &Random) {
    for push in rows.chunks(rows.len().div_ceil(random.pick(&[1, 2, 4, 10]))) {
        for _ in 0..=i32::from(random.one_in(5)) {
            append(store, signal, push).await;
            if !random.one_in(3) {
                store.flush(None).await.unwrap();
            }
        }
        if random.one_in(4) {
            store.compact_now().await.unwrap();
        }
    }
}

pub async fn append(store: &impl Append, signal: Signal, rows: &[Row]) {
    let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_key(|row| &row.stream);
    for of_stream in rows.chunk_by(|a, b| a.stream == b.stream) {
        for row in of_stream {
            batch.add_row(RowRef { ts_ns: row.ts_ns, body: &row.body, metadata: row.metadata.as_ref() });
        }
        batch.end_stream(of_stream[0].stream.as_ref());
    }
    assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
}
