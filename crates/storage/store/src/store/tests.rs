//! Tests of a complete store through its public interface, with a bucket in memory and a log in a temporary
//! directory.

mod compact;
mod compression;
mod copies;
mod crash;
mod damage;
mod deferred;
mod deletion;
mod dense;
mod division;
mod downsampling;
mod estimate;
mod full_log;
mod hidden_rows;
mod key_index;
mod label_aggregation;
mod late_days;
mod lost_files;
mod outage;
mod outline;
mod overlap;
mod pace;
mod pins;
mod read_ahead;
mod requests;
mod reserve;
mod restore;
mod retention;
mod signals;
mod slices;
mod spans;
mod templates;
mod twin;

use super::*;
use base::metrics::Registry;
use base::unit::{ByteSize, Period, SECOND_NS};
use base::{ByteBudget, Clock, ErrorKind, Pool};
use bucket::Bucket;
use config::Config;
use config::storage::FaultInjectionConfig;
use futures_util::StreamExt as _;
use limits::{Limits, TenantLimits};
use model::{
    BatchBuilder, Direction, Labels, LabelsRef, MatchOp, Matcher, Projection, RowRef, Run, ScanStats, Signal,
    TimeRange,
};
use std::sync::LazyLock;
use tempfile::TempDir;

/// Time at the start of each test.
const NOW_NS: i64 = 1_700_000_000 * SECOND_NS;

/// Compute threads, shared by all tests.
static POOL: LazyLock<Pool> = LazyLock::new(|| Pool::new(2).unwrap());

/// Storage, clock and settings of a test. Stores can be opened on it several times.
struct TestSetup {
    dir: TempDir,
    bucket: Bucket,
    clock: Clock,
    limits: TenantLimits,
    config: Config,
}

impl TestSetup {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut config = Config::for_tests();
        config.common.path_prefix = dir.path().display().to_string();
        let limits = Limits { per_stream_rate_limit_burst: ByteSize(1 << 40), ..Limits::default() };
        Self { dir, bucket: Bucket::memory(), clock: Clock::manual(NOW_NS), limits: limits.fixed(), config }
    }

    /// Resources for the stores of this test.
    fn shared(&self) -> SharedResources {
        let bucket = self.bucket.clone();
        let limits = self.limits.clone();
        let clock = self.clock.clone();
        let config = Arc::new(self.config.clone());
        SharedResources::new(config, bucket, limits, clock, Registry::default(), POOL.clone())
            .with_selector_parser(row_selector::parse_row_selector)
    }

    /// Opens a store without waiting until it is ready.
    async fn start_open(&self) -> Store {
        Store::open(Signal::Line, self.shared()).await.unwrap()
    }

    async fn open(&self) -> Store {
        let store = self.start_open().await;
        store.started().await.unwrap();
        store
    }
}

/// Stops a store as a crash would, and waits until its log can be opened again.
async fn kill(store: Store) {
    store.engine.enter_phase(Phase::Closed);
    store.engine.wal.close().await;
    drop(store.engine.truncating.lock().await);
}

/// Batch with one row for each text.
fn batch(app: &str, rows: &[(i64, &str)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
    let lines = rows.iter().map(|(ts_ns, text)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: LabelsRef::EMPTY,
    });
    batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), lines);
    batch.build()
}

/// A text of `bytes` that compression shortens by less than a fifth.
fn noise(bytes: usize) -> String {
    let character = |at: usize| b'!' + (xxhash_rust::xxh3::xxh3_64(&at.to_le_bytes()) % 94) as u8;
    (0..bytes).map(character).map(char::from).collect()
}

async fn push(store: &Store, app: &str, rows: &[(i64, &str)]) {
    let ack = store.append(batch(app, rows)).await.unwrap();
    assert_eq!(ack.rejected, []);
}

/// Writes `batch` to a block without any check, as the replay of a log does.
async fn write_unchecked(store: &Store, batch: Batch) {
    store.engine.store_batch(&store.engine.tenant(batch.tenant()), batch).await.unwrap();
    store.flush(None).await.unwrap();
}

fn selection(direction: Direction) -> Selection {
    Selection {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::new(0, i64::MAX),
        matchers: vec![Matcher::new("app", MatchOp::Regex, ".+").unwrap()],
        predicates: Vec::new(),
        projection: Projection::ALL,
        reduction: None,
        direction,
        fields: Vec::new(),
        limit_hint: None,
        row_limit: None,
        shard: None,
        running_at_ns: None,
        budget: ByteBudget::unbounded("query"),
        stats: Arc::new(ScanStats::default()),
        completeness: model::Completeness::REQUIRED,
    }
}

async fn runs(store: &impl Select, selection: Selection) -> Vec<Run> {
    store.select(selection).map(|run| run.unwrap()).collect().await
}

/// Rows as (application, time, text), sorted by application and time. Rows with equal time keep their order.
fn rows_of(runs: &[Run]) -> Vec<(String, i64, String)> {
    let mut runs: Vec<&Run> = runs.iter().collect();
    let first_ns = |run: &Run| run.rows.ts_ns().first().copied();
    runs.sort_by_key(|run| (run.stream.labels.clone(), first_ns(run)));
    let rows = runs.into_iter().flat_map(|run| {
        let lines = &run.rows;
        let app = run.stream.labels.get("app").unwrap_or("").to_owned();
        let rows = lines.rows().map(move |row| {
            let text = String::from_utf8_lossy(row.body).into_owned();
            (app.clone(), row.ts_ns, format!("{text}{}", row.metadata))
        });
        rows.collect::<Vec<_>>()
    });
    rows.collect()
}

async fn texts(store: &Store) -> Vec<String> {
    let rows = rows_of(&runs(store, selection(Direction::Forward)).await);
    rows.into_iter().map(|(_, _, text)| text.trim_end_matches("{}").to_owned()).collect()
}

/// Number of the rows of `signal` that retention would delete at `now_ns`.
async fn expired_rows(
    setup: &TestSetup,
    signal: Signal,
    pins: Option<&dyn model::ReadPins>,
    now_ns: i64,
) -> u64 {
    let settings = (&setup.config, &setup.limits);
    let parse = row_selector::parse_row_selector;
    let found = crate::expired_rows(&setup.bucket, signal, settings, parse, pins, now_ns).await.unwrap();
    found.iter().map(|expired| expired.rows).sum()
}

/// Number of rows in blocks.
fn block_rows(store: &Store) -> u64 {
    store.engine.catalogue.state().all_blocks().map(|meta| meta.rows).sum()
}

/// Number of blocks in the catalogue.
fn blocks(store: &Store) -> usize {
    store.engine.catalogue.state().all_blocks().count()
}

/// Number of rows in memory.
fn memory_rows(store: &Store) -> u64 {
    let heads = store.engine.all_tenants().into_iter().map(|tenant| tenant.heads());
    let views = heads
        .flat_map(|heads| heads.iter().flat_map(|head| head.view(&[], TimeRange::ALL)).collect::<Vec<_>>());
    views.flat_map(|view| view.runs).map(|run| run.stats.rows).sum()
}
