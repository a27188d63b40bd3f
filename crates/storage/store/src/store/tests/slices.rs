//! Blocks of spans with time slices, alone and mixed with blocks that have none.

use super::*;
use crate::block::{Block, Layout};
use crate::block_cache::RoundTrips;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Span, TraceId};
use model::{Deletion, Predicate, RowColumns};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;

const SERVICES: u32 = 6;
/// Spans are large, so that few of them fill several slices.
const PAYLOAD_BYTES: usize = 3000;

fn trace_id(trace: u32) -> TraceId {
    xxhash_rust::xxh3::xxh3_128(&trace.to_le_bytes()).to_be_bytes()
}

/// A span of each service for each of `traces`. Neighbouring spans share their times, and a few started long before.
fn batch_of(traces: Range<u32>, version: i64) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, NOW_NS);
    for service in 0..SERVICES {
        for trace in traces.clone() {
            let earlier = if trace % 97 == 96 && service == 0 { 90 } else { 0 };
            let start_ns = NOW_NS + i64::from((trace - earlier) / 2) * 1000 + i64::from(service / 2);
            let payload = Value::String(format!("{}{}", trace % 5, "x".repeat(PAYLOAD_BYTES)));
            let span = Span {
                trace_id: trace_id(trace),
                span_id: u64::from(trace * SERVICES + service).to_be_bytes(),
                start_ns,
                duration_ns: version,
                attributes: vec![("payload".to_owned(), payload)],
                ..Span::default()
            };
            let mut body = Vec::new();
            span.encode_body(&mut body);
            batch.add_row(RowRef { ts_ns: start_ns, body: &body, metadata: span.metadata().as_ref() });
        }
        batch.end_stream(Labels::from_pairs([("app", service.to_string().as_str())]).as_ref());
    }
    batch.build()
}

async fn open(setup: &TestSetup) -> Store {
    let store = Store::open(Signal::Span, setup.shared()).await.unwrap();
    store.started().await.unwrap();
    store
}

async fn flush(store: &Store, batch: Batch) {
    assert_eq!(store.append(batch).await.unwrap().rejected, []);
    store.flush(None).await.unwrap();
}

fn force_layout(store: &Store, layout: Option<Layout>) {
    *store.engine.forced_layout.lock() = layout;
}

async fn open_blocks(store: &Store) -> Vec<Arc<Block>> {
    let mut blocks = Vec::new();
    let state = store.engine.catalogue.state();
    for meta in state.blocks(&Tenant::single(), TimeRange::ALL) {
        let stats = ScanStats::default();
        let round_trips = RoundTrips::default();
        blocks.push(store.engine.block_cache.get(&meta, &stats, &round_trips).await.unwrap());
    }
    blocks
}

async fn layouts(store: &Store) -> Vec<Layout> {
    open_blocks(store).await.iter().map(|block| block.layout()).collect()
}

fn spans(predicates: Vec<Predicate>) -> Selection {
    Selection { signal: Signal::Span, predicates, ..selection(Direction::Backward) }
}

/// Stream, time, and hashes of body and metadata of each row. Rows with equal times keep their order.
async fn read(store: &impl Select, selection: Selection) -> Vec<(Labels, i64, u64, u64)> {
    let mut runs = runs(store, selection).await;
    runs.sort_by_key(|run| (run.stream.labels.clone(), run.rows.ts_ns().first().copied()));
    let mut rows = Vec::new();
    let hash = xxhash_rust::xxh3::xxh3_64;
    for run in &runs {
        let labels = || run.stream.labels.clone();
        rows.extend(
            run.rows.rows().map(|row| (labels(), row.ts_ns, hash(row.body), hash(row.metadata.bytes()))),
        );
    }
    rows
}

#[tokio::test]
async fn a_trace_is_read_from_one_page_without_filters() {
    let setup = TestSetup::new();
    let store = open(&setup).await;
    for traces in [0..150, 150..300] {
        flush(&store, batch_of(traces, 0)).await;
    }
    for blocks in [2, 1] {
        let opened = open_blocks(&store).await;
        assert_eq!(opened.len(), blocks);
        assert!(opened.iter().map(|block| block.page_count()).sum::<usize>() >= 5);
        let mut pages = 0;
        let mut requests = 0;
        for trace in (0..300).step_by(10) {
            let selection = spans(vec![Predicate::Key(trace_id(trace))]);
            let stats = selection.stats.clone();
            assert_eq!(read(&store, selection).await.len(), SERVICES as usize);
            pages += stats.pages_read.load(Relaxed);
            requests += stats.bucket_requests.load(Relaxed);
        }
        assert!(pages <= 33 && requests <= 7, "30 traces took {pages} pages and {requests} requests");
        store.compact().await.unwrap();
    }
}

#[tokio::test]
async fn a_compaction_gives_slices_to_blocks_without_them() {
    let setup = TestSetup::new();
    let store = open(&setup).await;
    force_layout(&store, Some(Layout::ByStream));
    for traces in [0..2, 2..4] {
        flush(&store, batch_of(traces, 0)).await;
    }
    store.compact().await.unwrap();
    assert_eq!(layouts(&store).await, [Layout::ByStream]);
    force_layout(&store, None);
    flush(&store, batch_of(4..6, 0)).await;
    assert_eq!(layouts(&store).await, [Layout::ByStream, Layout::TimeSlices]);
    store.compact().await.unwrap();
    assert_eq!(layouts(&store).await, [Layout::TimeSlices]);
}

/// Removes one trace.
struct TraceDeletion(Tenant, TraceId);

impl Deletion for TraceDeletion {
    fn tenant(&self) -> &Tenant {
        &self.0
    }

    fn range(&self) -> TimeRange {
        TimeRange::ALL
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn received_until_ns(&self) -> i64 {
        i64::MAX
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, _: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let kept = RowColumns::from_rows(rows.rows().filter(|row| !row.body.starts_with(&self.1)));
        Some(kept).filter(|kept| kept.len() < rows.len())
    }
}

/// Overlapping pushes have duplicates and versions. Blocks are small, so that flushes and compactions divide them.
#[tokio::test]
async fn flushes_and_compactions_of_both_layouts_keep_the_rows_of_a_naive_store() {
    for seed in 0..4 {
        let mut setup = TestSetup::new();
        let mut random = StdRng::seed_from_u64(seed);
        setup.config.tuning.block_bytes = ByteSize(if seed % 2 == 0 { 128 << 20 } else { 5 << 20 });
        let store = open(&setup).await;
        let twin = MemoryStore::default();
        let mut has_slices = false;
        for _ in 0..6 {
            let first = random.random_range(100..400);
            let batch = batch_of(first..first + random.random_range(1..140), random.random_range(0..2));
            let writes_slices = random.random_bool(0.7);
            force_layout(&store, (!writes_slices).then_some(Layout::ByStream));
            twin.append(batch.clone()).await.unwrap();
            flush(&store, batch).await;
            // Until the first block has slices, compactions write none either.
            has_slices |= writes_slices;
            force_layout(&store, (!has_slices).then_some(Layout::ByStream));
            if random.random_bool(0.4) {
                store.compact().await.unwrap();
            }
            let start_ns = NOW_NS + random.random_range(0..250_000);
            let range = TimeRange::new(start_ns, start_ns + random.random_range(0..100_000));
            let matchers = vec![Matcher::new("app", MatchOp::Regex, "[1-4]").unwrap()];
            let keys = Predicate::Keys((first..first + 60).step_by(3).map(trace_id).collect());
            for selection in [Selection { range, matchers, ..spans(Vec::new()) }, spans(vec![keys])] {
                assert!(read(&store, selection.clone()).await == read(&twin, selection).await, "seed {seed}");
            }
        }
        store.compact().await.unwrap();
        let all = read(&twin, spans(Vec::new())).await;
        assert!(read(&store, spans(Vec::new())).await == all, "seed {seed}");
        let of_trace = |trace| read(&twin, spans(vec![Predicate::Key(trace_id(trace))]));
        let mut trace = 300;
        let mut deleted = Vec::new();
        while deleted.is_empty() {
            trace -= 7;
            deleted = of_trace(trace).await;
        }
        store.delete(Arc::new(TraceDeletion(Tenant::single(), trace_id(trace)))).await.unwrap();
        let remaining = Vec::from_iter(all.into_iter().filter(|row| !deleted.contains(row)));
        assert!(read(&store, spans(Vec::new())).await == remaining, "seed {seed}");
    }
}
