//! Three scrapers in simulated time. Their targets are probes, so they need no sockets.

use super::*;
use crate::{Environment, MetricDescription, OwnProber, Receiver, Scraper, WeakScraper};
use base::metrics::Registry;
use base::unit::{MS_NS, Period, SECOND_NS};
use base::{Clock, Pool};
use config::discovery::StaticTargetsConfig;
use config::scrape::{GlobalConfig, ScrapeConfig};
use model::sample::{Sample, is_stale};
use model::{Batch, Tenant};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

const NAMES: [&str; 3] = ["node-0", "node-1", "node-2"];
const INTERVAL_NS: i64 = 15 * SECOND_NS;
const TICK: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    Killed,
    Unfit,
    CannotReachTargets,
    CannotBeCalled,
    CannotStore,
}

/// Samples by the name of their metric and by their target.
type SamplesBySeries = BTreeMap<(String, String), Vec<(i64, f64)>>;

struct World {
    clock: Clock,
    scrapers: Mutex<BTreeMap<&'static str, WeakScraper>>,
    faults: Mutex<BTreeSet<(&'static str, Fault)>>,
    stored: Mutex<SamplesBySeries>,
    requests: AtomicUsize,
}

struct Node(&'static str, Arc<World>);

impl Node {
    fn has(&self, fault: Fault) -> bool {
        self.1.faults.lock().contains(&(self.0, fault))
    }
}

impl Peers for Node {
    fn own_name(&self) -> Arc<str> {
        self.0.into()
    }

    fn is_fit(&self) -> bool {
        !self.has(Fault::Unfit)
    }

    fn share_loopback(&self) -> bool {
        false
    }

    fn names(&self) -> Vec<Arc<str>> {
        let is_running = |name: &&'static str| !self.1.faults.lock().contains(&(*name, Fault::Killed));
        NAMES.into_iter().filter(|name| *name != self.0).filter(is_running).map(Arc::from).collect()
    }

    fn send(&self, name: &str, message: Bytes, _: Duration) -> BoxFuture<'_, Result<Bytes>> {
        let (name, scraper) =
            self.1.scrapers.lock().get_key_value(name).map(|(k, v)| (*k, v.clone())).unwrap();
        let other = Node(name, self.1.clone());
        Box::pin(async move {
            if self.has(Fault::Killed) || other.has(Fault::Killed) || other.has(Fault::CannotBeCalled) {
                std::future::pending::<()>().await;
            }
            scraper.upgrade().unwrap().answer(&message).await
        })
    }
}

impl OwnProber for Node {
    fn probe<'a>(&'a self, _: &'a str, _: &'a str, _: Duration) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            if self.has(Fault::CannotReachTargets) || self.has(Fault::Killed) {
                std::future::pending::<()>().await;
            }
            self.1.requests.fetch_add(1, Relaxed);
            Ok(format!("# HELP orders_total Orders.\norders_total {}\n", self.1.clock.now_ns() / MS_NS))
        })
    }
}

impl Receiver for Node {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<()>> {
        if self.has(Fault::CannotStore) || self.has(Fault::Killed) {
            return Box::pin(ready(Err(Error::unavailable("no ingester answers"))));
        }
        for stream in batch.streams() {
            let label = |name| stream.labels.get(name).unwrap().to_owned();
            for row in stream.rows() {
                let Some(Sample::Float(value)) = Sample::decode(row.body) else { panic!("no float") };
                let key = (label("__name__"), label("instance"));
                self.1.stored.lock().entry(key).or_default().push((row.ts_ns, value));
            }
        }
        Box::pin(ready(Ok(())))
    }

    fn describe(&self, _: Vec<MetricDescription>) {}
}

struct Cluster {
    world: Arc<World>,
    scrapers: Vec<Scraper>,
}

fn job(address: &str, targets: usize) -> ScrapeConfig {
    let target = |number| StaticTargetsConfig {
        targets: vec![address.to_owned()],
        labels: [("instance".to_owned(), format!("shop-{number}"))].into(),
    };
    ScrapeConfig {
        job_name: "shop".to_owned(),
        scrape_interval: Some(Period(INTERVAL_NS)),
        static_configs: (0..targets).map(target).collect(),
        ..ScrapeConfig::default()
    }
}

impl Cluster {
    fn start(job: &ScrapeConfig) -> Self {
        let (scrapers, faults, stored, requests) = Default::default();
        let clock = Clock::manual(1_800_000_000 * SECOND_NS);
        let world = Arc::new(World { clock, scrapers, faults, stored, requests });
        let start = |name| {
            let node = Arc::new(Node(name, world.clone()));
            let environment = Environment {
                receiver: node.clone(),
                tenant: Tenant::single(),
                pool: Pool::new(1).unwrap(),
                clock: world.clock.clone(),
                registry: Registry::default(),
                seed: 0,
            };
            let scraper = Scraper::new(environment).with_prober(node.clone()).with_peers(node);
            scraper.apply(&GlobalConfig::default(), std::slice::from_ref(job)).unwrap();
            world.scrapers.lock().insert(name, scraper.downgrade());
            scraper
        };
        Self { scrapers: NAMES.map(start).into(), world }
    }

    async fn run(&self, seconds: u64) {
        for _ in 0..Duration::from_secs(seconds).as_millis() / TICK.as_millis() {
            sleep(TICK).await;
            self.world.clock.advance(TICK.as_nanos() as i64);
        }
    }

    fn owned_counts(&self) -> Vec<usize> {
        self.scrapers.iter().map(|scraper| scraper.list("").targets.len()).collect()
    }

    /// The samples of `metric` for each target, in time order.
    fn series(&self, metric: &str) -> Vec<Vec<(i64, f64)>> {
        let stored = self.world.stored.lock();
        let mut all: Vec<_> =
            stored.iter().filter(|(key, _)| key.0 == metric).map(|(_, rows)| rows.clone()).collect();
        all.iter_mut().for_each(|rows| rows.sort_by_key(|row| row.0));
        all
    }

    /// Checks that the series of all `targets` are those of one scraper that has missed at most two scrapes in a row.
    fn assert_continuous(&self, targets: usize, case: &str) {
        assert!(
            self.series("up").concat().iter().all(|(_, up)| *up == 1.0),
            "{case}: a target was down or ended"
        );
        let all = self.series("orders_total");
        assert_eq!(all.len(), targets);
        for mut rows in all {
            assert!(rows.is_sorted_by(|a, b| a.0 == b.0 || a.1 < b.1), "{case}: a counter fell or ended");
            assert!(
                rows.iter().all(|row| (row.0 - rows[0].0) % INTERVAL_NS == 0),
                "{case}: a scrape is off schedule"
            );
            rows.push((self.world.clock.now_ns(), 0.0));
            assert!(rows.windows(2).all(|pair| pair[1].0 - pair[0].0 <= 3 * INTERVAL_NS), "{case}: {rows:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn each_target_has_one_scraper_and_each_node_about_a_third() {
    let cluster = Cluster::start(&job(crate::OWN_PROBER, 300));
    cluster.run(15).await;
    cluster.world.requests.store(0, Relaxed);
    cluster.run(30).await;
    let counts = cluster.owned_counts();
    let requests = cluster.world.requests.load(Relaxed);
    assert!(counts.iter().all(|count| (75..=126).contains(count)), "{counts:?}");
    assert_eq!((counts.iter().sum::<usize>(), requests), (300, 600));

    let lists = cluster.scrapers[0].lists_of_peers().await;
    for (list, (name, count)) in lists.iter().zip(NAMES.iter().zip(counts).skip(1)) {
        let is_complete = |target: &&Arc<wire::targets::ListedTarget>| {
            target.node == *name && target.health == "up" && target.discovered.get("job") == Some("shop")
        };
        assert_eq!(list.targets.iter().filter(is_complete).count(), count);
    }
    let (described, warnings) = cluster.scrapers[0].descriptions("orders_total").await;
    assert_eq!((described.iter().flat_map(|target| &target.metrics).count(), warnings.len()), (300, 0));

    cluster.world.faults.lock().insert((NAMES[2], Fault::Killed));
    let warnings = &cluster.scrapers[0].lists_of_peers().await[1].warnings;
    assert!(warnings[0].starts_with("the targets of the node node-2 are missing"), "{warnings:?}");
}

#[tokio::test(start_paused = true)]
async fn no_fault_of_one_node_shows_in_the_series() {
    use Fault::*;
    for fault in [Killed, Unfit, CannotReachTargets, CannotBeCalled, CannotStore] {
        let cluster = Cluster::start(&job(crate::OWN_PROBER, 12));
        cluster.run(40).await;
        let before = cluster.owned_counts();
        cluster.world.faults.lock().insert((NAMES[0], fault));
        cluster.run(100).await;
        let of_others: usize = cluster.owned_counts()[1..].iter().sum();
        assert_eq!(of_others, if fault == CannotBeCalled { 12 - before[0] } else { 12 }, "{fault:?}");
        if fault != Killed {
            cluster.world.faults.lock().clear();
            cluster.run(RETRY_PAUSE.as_secs()).await;
            assert!(before[0] > 0 && cluster.owned_counts() == before, "{fault:?}: the targets return");
        }
        cluster.assert_continuous(12, &format!("{fault:?}"));
    }
}

#[tokio::test(start_paused = true)]
async fn no_scheduled_scrape_is_skipped_while_no_node_reaches_the_target() {
    let cluster = Cluster::start(&job(crate::OWN_PROBER, 6));
    cluster.run(30).await;
    cluster.world.faults.lock().extend(NAMES.map(|name| (name, Fault::CannotReachTargets)));
    cluster.run(90).await;
    for rows in cluster.series("up") {
        assert!(
            rows.len() >= 6 && rows.windows(2).all(|pair| pair[1].0 - pair[0].0 <= INTERVAL_NS),
            "{rows:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_witness_stores_the_scrape_that_the_owner_cannot_make() {
    let cluster = Cluster::start(&job(crate::OWN_PROBER, 12));
    cluster.run(30).await;
    cluster.world.faults.lock().insert((NAMES[0], Fault::CannotReachTargets));
    cluster.run(60).await;
    for rows in cluster.series("up") {
        assert!(rows.windows(2).all(|pair| [0, INTERVAL_NS].contains(&(pair[1].0 - pair[0].0))), "{rows:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_target_that_no_node_reaches_is_down_until_any_node_does() {
    let cluster = Cluster::start(&job(crate::OWN_PROBER, 6));
    let newest = |metric| Vec::from_iter(cluster.series(metric).iter().map(|rows| rows.last().unwrap().1));
    cluster.run(30).await;
    cluster.world.faults.lock().extend(NAMES.map(|name| (name, Fault::CannotReachTargets)));
    cluster.run(40).await;
    assert!(newest("up") == [0.0; 6] && newest("orders_total").into_iter().all(is_stale));
    cluster.world.faults.lock().remove(&(NAMES[2], Fault::CannotReachTargets));
    cluster.run(60).await;
    assert_eq!((newest("up"), cluster.owned_counts()), (vec![1.0; 6], vec![0, 0, 6]));
}

#[tokio::test(start_paused = true)]
async fn series_end_when_the_last_node_loses_their_target() {
    for pause_s in [0, 3, 60] {
        let cluster = Cluster::start(&job(crate::OWN_PROBER, 12));
        cluster.run(30).await;
        for scraper in &cluster.scrapers {
            cluster.assert_continuous(12, "some node has the targets");
            scraper.apply(&GlobalConfig::default(), &[]).unwrap();
            cluster.run(pause_s).await;
        }
        cluster.run(10).await;
        for rows in ["up", "orders_total"].into_iter().flat_map(|metric| cluster.series(metric)) {
            assert!(is_stale(rows.last().unwrap().1), "{pause_s} s: {rows:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn each_node_has_its_own_loopback_target() {
    // The interval is so long that no scrape is due.
    let rare = ScrapeConfig { scrape_interval: Some(Period(1_000_000 * SECOND_NS)), ..job("localhost:9", 1) };
    let cluster = Cluster::start(&rare);
    cluster.run(10).await;
    for (scraper, name) in cluster.scrapers.iter().zip(NAMES) {
        assert_eq!(scraper.list("").targets[0].labels.get(NODE_LABEL), Some(name));
    }
}
