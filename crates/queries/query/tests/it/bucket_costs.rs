//! Budgets for the first log query over a distant bucket: sequential round trips, requests and fetched bytes. Time is simulated and
//! passes only in requests, so the duration of a query tells how many of them had to wait for each other.

use base::metrics::Registry;
use base::unit::{ByteSize, HOUR_NS, Period};
use base::{Clock, Pool};
use bucket::Bucket;
use config::Config;
use limits::Limits;
use model::{Append as _, Batch, BatchBuilder, Direction, Labels, Operate as _, RowRef};
use model::{Signal, Tenant};
use query::logql::run::{LogEngine, RangeQuery};
use std::path::Path;
use std::sync::Arc;
use store::{SharedResources, Store};

pub const START_NS: i64 = 480_000 * HOUR_NS;
/// Each hour has a block.
const HOURS: i64 = 24;
pub const END_NS: i64 = START_NS + HOURS * HOUR_NS;
/// The lines of an app in an hour fill more than half a page, so each app has a page of its own.
const APPS: [&str; 3] = ["cart", "mail", "shop"];
const LINES: i64 = 130;
const LINE_BYTES: usize = 8 << 10;
/// Random numbers in a line, which make a block larger than a page of the disk cache.
const NUMBERS: usize = 100;

const DELAY: Period = Period(100 * base::unit::MS_NS);

/// Each line has the round trips, the requests and the kilobytes fetched, and then the query.
const BUDGETS: &str = include_str!("bucket_costs.txt");
/// A query may exceed its figures by this share and by the margins. Writes to the disk cache end in any order, and so do requests.
const TOLERANCE_PERCENT: u64 = 10;
const MARGINS: [u64; 3] = [1, 2, 20];

pub fn config(folder: &Path) -> Config {
    let mut config = Config::for_tests();
    config.common.path_prefix = folder.display().to_string();
    config.compactor.compaction_interval = Period(0);
    (config.tuning.tick, config.tuning.append_timeout) = (Period::seconds(600), Period::seconds(600));
    config
}

pub async fn open(config: Config, bucket: Bucket) -> Arc<Store> {
    let limits = Limits { per_stream_rate_limit_burst: ByteSize(1 << 40), ..Limits::default() }.fixed();
    let config = Arc::new(config);
    let clock = Clock::manual(END_NS);
    let shared = SharedResources::new(config, bucket, limits, clock, Registry::default(), Pool::inline());
    let store = Store::open(Signal::Line, shared).await.unwrap();
    store.started().await.unwrap();
    Arc::new(store)
}

/// The lines of an hour. One line of every eighth hour has a rare word.
fn batch(hour: i64) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, END_NS);
    let mut random = hour as u64;
    for app in APPS {
        for line in 0..LINES {
            let word = if (hour % 8, app, line) == (0, "mail", 7) { "overflow" } else { "handled" };
            let mut text = format!("request {word} with status {}:", 200 + line % 3);
            for number in 0..NUMBERS {
                random = random.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
                // Some are long enough for the filter of ids, so that the counts of the pages lie between large filters.
                let separator = if number % 4 == 0 { "" } else { "." };
                text += &format!(" {:08x}{separator}{:08x}", random >> 32, (random >> 8) as u32);
            }
            text += &" ".repeat(LINE_BYTES - text.len());
            let metadata = Labels::from_pairs([("detected_level", ["info", "warn"][line as usize % 2])]);
            let ts_ns = START_NS + hour * HOUR_NS + 1 + line * (HOUR_NS / LINES);
            batch.add_row(RowRef { ts_ns, body: text.as_bytes(), metadata: metadata.as_ref() });
        }
        batch.end_stream(Labels::from_pairs([("app", app)]).as_ref());
    }
    batch.build()
}

/// Runs `query` in a process with an empty disk cache.
async fn first_query(bucket: &Bucket, query: &str) -> [u64; 3] {
    let folder = tempfile::tempdir().unwrap();
    let registry = Registry::default();
    let mut config = config(folder.path());
    config.trefoil.cache_size = ByteSize(1 << 30);
    // The memory of the host must not decide how far a scan reads ahead.
    config.trefoil.query_memory = ByteSize(1 << 30);
    (config.trefoil.bucket_faults.hang_percent, config.trefoil.bucket_faults.hang) = (100, DELAY);
    let bucket = bucket.reconnect_as(&config, &registry).unwrap();
    let store = open(config, bucket).await;
    let request = RangeQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        start_ns: START_NS,
        end_ns: END_NS,
        step_ns: HOUR_NS,
        interval_ns: 0,
        limit: 100,
        direction: Direction::Backward,
        categorize: true,
        align: true,
        cursor: None,
        partial: None,
        now_ns: END_NS,
    };
    tokio::time::pause();
    let started = tokio::time::Instant::now();
    LogEngine::new(store.clone(), Pool::inline()).range(request, &Limits::default()).await.unwrap();
    let round_trips = started.elapsed().div_duration_f64(DELAY.duration()).round() as u64;
    tokio::time::resume();
    store.shutdown().await;
    let sum = |name| registry.sum(name, Some(("operation", "get_range"))).unwrap() as u64;
    let requests = sum("loki_objstore_bucket_operations_total");
    assert!(round_trips > 0 && requests > 0, "{query} has read nothing");
    [round_trips, requests, sum("trefoil_bucket_moved_bytes_total") / 1000]
}

#[tokio::test]
async fn queries_over_a_bucket_keep_their_budgets() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let store = open(config(folder.path()), bucket.clone()).await;
    for hour in 0..HOURS {
        assert_eq!(store.append(batch(hour)).await.unwrap().rejected, []);
        store.flush(None).await.unwrap();
    }
    store.shutdown().await;
    let mut exceeded = Vec::new();
    for (figures, query) in BUDGETS.lines().map(|line| line.split_once(" : ").unwrap()) {
        let costs = first_query(&bucket, query).await;
        println!("{} : {query}", costs.map(|cost| format!("{cost:>7}")).concat());
        let figures = figures.split_whitespace().map(|figure| figure.parse::<u64>().unwrap());
        let budgets =
            figures.zip(MARGINS).map(|(figure, margin)| figure + figure * TOLERANCE_PERCENT / 100 + margin);
        if budgets.zip(costs).any(|(budget, cost)| cost > budget) {
            exceeded.push(query);
        }
    }
    assert!(
        exceeded.is_empty(),
        "these queries cost more than bucket_costs.txt says; the output has their figures: {exceeded:#?}"
    );
}
