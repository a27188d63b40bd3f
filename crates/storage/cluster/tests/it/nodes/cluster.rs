//! Nodes that share a bucket and reach each other in memory.

use base::metrics::Registry;
use base::unit::{ByteSize, SECOND_NS};
use base::{ByteBudget, Clock, Pool};
use bucket::Bucket;
use cluster::Members;
use cluster::disk_list::DiskList;
use cluster::gather::share_block_caches;
use cluster::member::{Member, Role, State};
use cluster::membership::Membership;
use cluster::memory_network::{Fault, MemoryNetwork};
use cluster::node::{Links, Node};
use cluster::own_disk::OwnDisk;
use config::Config;
use futures_util::TryStreamExt as _;
use limits::Limits;
use model::{
    Append, Batch, BatchBuilder, Direction, Labels, LabelsRef, MatchOp, Matcher, Operate as _,
    PartialResponse, PerSignal, Projection, Recent as _, RowRef, Run, ScanStats, Select as _, Selection,
    Signal, Tenant, TimeRange,
};
use std::sync::{Arc, LazyLock};
use store::{SharedResources, Store};
use tempfile::TempDir;

pub const NOW_NS: i64 = 1_700_000_000 * SECOND_NS;

static POOL: LazyLock<Pool> = LazyLock::new(|| Pool::new(2).unwrap());

/// Nodes of all roles. Their names are their addresses.
pub struct Cluster {
    pub network: MemoryNetwork,
    pub bucket: Bucket,
    pub clock: Clock,
    /// Number of logs that each row is written to.
    pub copies: usize,
    /// Value of `query_range.cache_results` for the nodes that start next.
    pub caches_results: bool,
    pub nodes: Vec<Machine>,
}

pub struct Machine {
    pub name: String,
    dir: TempDir,
    pub members: Members,
    /// Connection of this node to the bucket.
    pub bucket: Bucket,
    /// `None` while the process does not run.
    pub process: Option<Process>,
}

pub struct Process {
    pub store: Store,
    pub joined: Node<Store>,
}

fn member(name: &str) -> Member {
    let roles = vec![Role::Distributor, Role::Ingester, Role::Querier];
    Member { state: State::Active, disk: format!("disk of {name}").into(), ..Member::new(name, name, roles) }
}

impl Cluster {
    pub async fn start(count: usize, copies: usize) -> Self {
        Self::start_with(count, copies, |bucket, _| bucket.clone()).await
    }

    /// Starts nodes that have connections of their own to the bucket, with disk caches.
    pub async fn start_with_caches(count: usize, copies: usize) -> Self {
        Self::start_with(count, copies, |bucket, dir| {
            bucket.reconnect_with_cache(&dir.join("cache")).unwrap()
        })
        .await
    }

    async fn start_with(
        count: usize,
        copies: usize,
        connect: fn(&Bucket, &std::path::Path) -> Bucket,
    ) -> Self {
        let bucket = Bucket::memory();
        let names: Vec<String> = (0..count).map(|number| format!("node-{number}")).collect();
        let node = |name: &String| {
            let dir = tempfile::tempdir().unwrap();
            let members = Members::new(member(name), Clock::manual(0));
            Machine { name: name.clone(), bucket: connect(&bucket, dir.path()), dir, members, process: None }
        };
        let mut cluster = Self {
            network: MemoryNetwork::default(),
            bucket: bucket.clone(),
            clock: Clock::manual(NOW_NS),
            copies,
            caches_results: true,
            nodes: names.iter().map(node).collect(),
        };
        cluster.notice(&[]);
        for number in 0..count {
            cluster.start_node(number).await;
        }
        cluster
    }

    pub async fn start_node(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        let mut config = Config::for_tests();
        config.common.path_prefix = node.dir.path().display().to_string();
        config.query_range.cache_results = self.caches_results;
        config.tuning.count_piece = ByteSize(3000);
        let limits = Limits { per_stream_rate_limit_burst: ByteSize(1 << 40), ..Limits::default() }.fixed();
        let bucket = node.bucket.clone();
        let clock = self.clock.clone();
        let shared =
            SharedResources::new(Arc::new(config), bucket, limits, clock, Registry::default(), POOL.clone());
        let store = loop {
            // The tasks of a process that was killed end a moment later.
            match Store::open(Signal::Line, shared.clone()).await {
                Err(error) if error.to_string().contains("in use") => tokio::task::yield_now().await,
                opened => break opened.unwrap(),
            }
        };
        store.started().await.unwrap();
        let stores = PerSignal::new(|_| Arc::new(store.clone()));
        let links = Links {
            transport: self.network.transport(&node.name),
            members: node.members.clone(),
            disks: Arc::new(DiskList::new(node.bucket.clone(), self.clock.clone())),
            own_disk: Arc::new(OwnDisk::new(node.members.clone(), self.network.transport(&node.name))),
            copies: self.copies,
            is_ingester: true,
            pool: POOL.clone(),
            registry: Registry::default(),
        };
        let joined = Node::new(stores, links);
        store.set_peers(joined.peers());
        store.set_replicate(joined.replicate());
        let caches =
            share_block_caches(&node.bucket, self.network.transport(&node.name), node.members.watch());
        for (operation, service) in joined.services().into_iter().chain(caches) {
            self.network.serve(&node.name, operation, service);
        }
        node.process = Some(Process { store, joined });
    }

    /// Ends the process of a node as `kill -9` does. The others do not know it yet.
    pub fn kill(&mut self, number: usize) {
        self.network.remove(&self.nodes[number].name);
        self.nodes[number].process = None;
    }

    /// Lets all nodes know which others do not answer.
    pub fn notice(&self, dead: &[usize]) {
        let records: Vec<Member> = self.nodes.iter().map(|node| Member::clone(&node.members.own())).collect();
        for (number, node) in self.nodes.iter().enumerate() {
            let mut membership = Membership::new(records[number].clone(), 0);
            for other in records.iter().filter(|other| *other.name != *node.name) {
                let news = Membership::new(other.clone(), 0).news_of(std::slice::from_ref(&other.name), 0);
                membership.merge(news, 0).unwrap();
            }
            membership.set_missing_disks(Vec::new());
            dead.iter().for_each(|number| membership.suspect(&records[*number].name));
            node.members.change(|known, _| *known = membership);
        }
    }

    /// Directory of the write-ahead logs of a node.
    pub fn wal_dir(&self, number: usize) -> std::path::PathBuf {
        self.nodes[number].dir.path().join("wal")
    }

    /// Name of the WAL that a node writes.
    pub fn log(&self, number: usize) -> Arc<str> {
        self.process(number).store.logs().own.unwrap()
    }

    pub fn process(&self, number: usize) -> &Process {
        self.nodes[number].process.as_ref().unwrap()
    }

    pub fn fail(&self, from: usize, to: usize, fault: Option<Fault>) {
        self.network.set_fault(&self.nodes[from].name, &self.nodes[to].name, fault);
    }

    /// Appends to the store of a node, whoever leads the streams.
    pub async fn push_to(&self, number: usize, app: &str, rows: &[(i64, &str)]) {
        self.process(number).store.append(batch(app, rows)).await.unwrap();
    }

    pub async fn flush(&self, number: usize) {
        self.process(number).store.flush(None).await.unwrap();
    }

    /// All texts as a node finds them, oldest first, and warnings.
    pub async fn texts(&self, number: usize) -> (Vec<String>, Vec<String>) {
        self.query(number, selection(Direction::Forward)).await
    }

    pub async fn query(&self, number: usize, selection: Selection) -> (Vec<String>, Vec<String>) {
        let partial = PartialResponse::default();
        let direction = selection.direction;
        let selection = Selection { completeness: partial.completeness(), ..selection };
        let runs: Vec<Run> = self.process(number).store.select(selection).try_collect().await.unwrap();
        let rows = runs.iter().flat_map(|run| run.rows.rows());
        let mut rows: Vec<(i64, String)> =
            rows.map(|row| (row.ts_ns, String::from_utf8(row.body.to_vec()).unwrap())).collect();
        rows.sort();
        if direction == Direction::Backward {
            rows.reverse();
        }
        let warnings = partial.reasons();
        (rows.into_iter().map(|(_, text)| text).collect(), warnings)
    }
}

pub fn batch(app: &str, rows: &[(i64, &str)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
    let lines = rows.iter().map(|(ts_ns, text)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: LabelsRef::EMPTY,
    });
    batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), lines);
    batch.build()
}

pub fn selection(direction: Direction) -> Selection {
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
