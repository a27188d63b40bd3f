//! This process as a member of a cluster: its record, gossip, and the port for requests of other nodes.
//!
//! A `ClusterNode` goes through `open`, `check_disk`, `connect`, `run`, `leave` and `stop`, in this order.

mod access_report;
mod alerts;
mod bucket_move;
mod disk_peers;
mod disk_watch;
mod document_peers;
mod document_repair;
mod ha_keepers;
mod http;
mod line_times;
mod peer_reports;
mod record;
mod rules;
mod scrape_peers;
mod service_graph;
mod shared_limits;
mod slos;
mod standing;
mod time_peers;
mod volume;

pub use alerts::{EVALUATION_WAIT, Rulers};
pub use disk_peers::DiskReports;
pub use http::{HttpCluster, OwnHealth};
pub use slos::SloPeers;
pub use time_peers::ClusterTime;

use crate::alerting_switch::AlertingSwitch;
use crate::noted_disk::NotedDisk;
use crate::retention::AgreedRetention;
use crate::sources::Sources;
use crate::stores::{StartupProgress, Stores};
use ::rules::Ruler;
use ::rules::ruler::OtherRulers;
use anyhow::{Context as _, Result, bail};
use api::context::SignalStore;
use base::metrics::Registry;
use base::{Clock, Pool};
use bucket::{Bucket, OtherServers};
use cluster::Members;
use cluster::disk_list::DiskList;
use cluster::distribute::OwnerAppend;
use cluster::expected::ExpectedMembers;
use cluster::format_record::{FormatRecord, Wait};
use cluster::format_version::FormatVersion;
use cluster::gather::share_block_caches;
use cluster::gossip::{self, Gossip, MemberMetrics};
use cluster::handoff::Handoff;
use cluster::identity::{Identity, SingleServerClaim};
use cluster::installation::{DiskFacts, InstallationRecord, Standing};
use cluster::join::{JoinAddresses, local_address};
use cluster::losses::Losses;
use cluster::lost_rows::LostRows;
use cluster::member::{Member, Role, State};
use cluster::node::{Links, Node};
use cluster::own_disk::{DISKS, DisksService, OwnDisk, ask_witnesses};
use cluster::rpc::{Client, Security, Server, Services};
use cluster::transport::{NoTransport, Transport};
use config::Config;
use disk_watch::DiskWatch;
use limits::TenantLimits;
use model::{Append, BoxFuture, PerSignal, Signal};
use spanmetrics::SpanMetrics;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use store::{Division, Phase, Rank, disk_id};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use volume::WalVolume;

/// Name of the operation that adds up deltas.
const DELTA_SUMS: &str = "delta_sums";

/// Time limit for writing all rows to blocks when this node leaves.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(600);

/// Timeout for reading the list of disks from the bucket. After it, this node starts without the list.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// Longest time between two health checks while this node waits for the cluster to become healthy.
const HEALTH_INTERVAL: Duration = Duration::from_secs(1);

/// Time for which a leaving node still answers clients although it is not ready. Load balancers need a moment to notice.
const UNREADY_FOR: Duration = Duration::from_secs(2);

/// Time between two checks of the disk that holds the write-ahead logs.
const DISK_INTERVAL: Duration = Duration::from_secs(1);

/// Grace period for the other ingesters to start before a warning about too few ingesters is logged.
const COPIES_WARNING: Duration = Duration::from_secs(300);

/// The state of a cluster that still admits nodes without a secret, and the way to end it.
const OPEN_PORT: &str = "whoever reaches server.grpc_listen_port can act as a node until the format version rises; finish the upgrade, \
                         and run `trefoil cluster raise-format`";

/// This process as a cluster member. It may be the only member.
pub struct ClusterNode {
    members: Members,
    expected: Arc<ExpectedMembers>,
    retention: Arc<AgreedRetention>,
    metrics: MemberMetrics,
    sources: Arc<Sources>,
    /// Number of ingesters that should have each row.
    copies: usize,
    /// Whether this node and the others know each other; if not, what it waits for.
    readiness: Readiness,
    /// `None` for a process without a cluster.
    network: Option<Network>,
    /// `None` for a node of a cluster, whose gossip keeps the id and the presence record.
    claim: Option<Arc<SingleServerClaim>>,
    record: Arc<InstallationRecord>,
    standing: watch::Sender<Standing>,
    /// Set by [`ClusterNode::open`].
    format: OnceLock<Arc<FormatVersion>>,
    /// Disks that may hold unflushed rows.
    disks: Arc<DiskList>,
    own_disk: Arc<OwnDisk>,
    /// Name of a running node whose disk has the same id as this node's disk, as after cloning a volume.
    original: Option<Arc<str>>,
    alerting: AlertingSwitch,
    warnings: base::Warnings,
    /// Set by [`ClusterNode::take_part_in`].
    bucket_move: Option<Arc<bucket::Move>>,
    /// Folder of the write-ahead logs.
    wal_directory: PathBuf,
    /// Set by [`ClusterNode::connect`].
    stores: OnceLock<Stores>,
    /// Set by [`ClusterNode::connect`].
    handoff: OnceLock<Arc<Handoff>>,
}

/// The reason why a node is not ready, apart from the state of its stores. `None` means that it is ready.
type Readiness = watch::Sender<Option<&'static str>>;

/// The client and the server for requests between nodes.
struct Network {
    client: Arc<Client>,
    services: Services,
    security: Security,
    gossip: Arc<Gossip>,
    /// Stops the server.
    stop: oneshot::Sender<()>,
    server: JoinHandle<()>,
}

impl ClusterNode {
    /// Opens the port for other nodes and joins them, if `config` names any. The node has no tasks until
    /// [`ClusterNode::run`].
    ///
    /// # Errors
    /// Unusable settings, a port that is taken, a cluster that this node does not belong to, or a format version that `release`, the
    /// name of this program's release, cannot read.
    pub async fn open(
        config: &Config,
        bucket: &Bucket,
        registry: &Registry,
        release: String,
    ) -> Result<Self> {
        let reads = bucket::formats::NEWEST_VERSION;
        let record = FormatRecord { release, reads, stored: None, wait: Wait::default() };
        let disk = NotedDisk::open(config);
        let mut node = Self::find_members(config, bucket, registry, record, disk.facts(bucket)).await?;
        let data = Path::new(&config.common.path_prefix);
        node.keep_record(bucket, &disk).await;
        node.alerting = AlertingSwitch::open(config, bucket, disk).await?;
        let format = FormatVersion::open(bucket, &node.members, data, registry).await?;
        base::task::spawn("bucket_admission", record::admit_when_described(bucket.clone(), format.clone()));
        let _ = node.format.set(format);
        Ok(node)
    }

    async fn find_members(
        config: &Config,
        bucket: &Bucket,
        registry: &Registry,
        format: FormatRecord,
        disk: DiskFacts,
    ) -> Result<Self> {
        let roles = Role::of_target(&config.target)?;
        let has_others = !config.memberlist.join_members.is_empty() || config.common.ring.kvstore.is_used();
        if has_others || roles != Role::ALL {
            return Self::join(config, bucket, registry, roles, format, disk).await;
        }
        let clock = bucket.clock();
        let address = format!("127.0.0.1:{}", config.server.http_listen_port);
        let members = Members::new(
            own_record(config, own_name(config).into(), address, roles, format, clock),
            clock.clone(),
        );
        bucket.guard_mount(config);
        let record = InstallationRecord::open(bucket).await;
        let label = &config.memberlist.cluster_label;
        let refusal = crate::storage::refusal_if_empty(config, bucket);
        let claim = SingleServerClaim::open(bucket, &members, label, disk, record.clone(), refusal).await?;
        let node = Self::new(config, bucket, registry, members, record, Arc::new(NoTransport));
        find_lost(&node.disks, &node.members).await;
        watch_other_servers(bucket, &node.members, OtherServers::None);
        Ok(Self { claim: Some(claim), ..node })
    }

    /// Creates a standalone node, without a network or a single-server claim.
    fn new(
        config: &Config,
        bucket: &Bucket,
        registry: &Registry,
        members: Members,
        record: Arc<InstallationRecord>,
        transport: Arc<dyn Transport>,
    ) -> Self {
        let disks = DiskList::new(bucket.clone(), bucket.clock().clone());
        Self {
            own_disk: Arc::new(OwnDisk::new(members.clone(), transport)),
            sources: Sources::start(members.clone(), bucket.clock().clone(), registry.clone()),
            expected: Arc::new(ExpectedMembers::new(record.clone(), members.clone())),
            retention: AgreedRetention::new(&members.own()),
            original: None,
            members,
            metrics: MemberMetrics::new(registry),
            // No other node takes copies, even if the bucket lists disks of earlier or other servers.
            copies: 1,
            readiness: Readiness::default(),
            network: None,
            claim: None,
            record,
            standing: watch::Sender::new(Standing::Undecided),
            format: OnceLock::new(),
            disks: Arc::new(disks),
            alerting: AlertingSwitch::default(),
            warnings: registry.warnings().clone(),
            bucket_move: None,
            wal_directory: config.wal_directory(),
            stores: OnceLock::new(),
            handoff: OnceLock::new(),
        }
    }

    async fn join(
        config: &Config,
        bucket: &Bucket,
        registry: &Registry,
        roles: Vec<Role>,
        format: FormatRecord,
        disk: DiskFacts,
    ) -> Result<Self> {
        let name: Arc<str> = own_name(config).into();
        let copies = config.common.replication_factor;
        let kvstore = &config.common.ring.kvstore;
        let clock = bucket.clock();
        check_name(&name)?;
        if copies == 0 {
            bail!(
                "common.replication_factor is 0, so no ingester would keep any data; set it to 1, 2, 3 or 5"
            );
        }
        let join = JoinAddresses::new(&config.memberlist.join_members, &name, bucket)?;
        let join = join.with_key_value_store(kvstore, &name, clock.clone())?;
        let data = Path::new(&config.common.path_prefix);
        let mut identity =
            Identity::new(bucket, &config.memberlist.cluster_label).with_home(data).with_disk(disk);
        let security = Security::open(config, bucket, &mut identity).await?;
        let server = Server::bind(&listen_addresses(config), security.clone()).await?;
        let address = own_address(config, &server.addresses(), &join).await?;
        check_protection(config, &security, &address)?;
        let members = Members::new(own_record(config, name, address, roles, format, clock), clock.clone());
        let client = Arc::new(Client::new(security.clone()));
        let identity = identity.with_keys(security.key_names());
        let gossip = Gossip::new(members.clone(), client.clone(), bucket.clone(), identity, join, registry);
        gossip.count_changes();
        let services = Services::default();
        services.add(gossip::OPERATION, gossip.clone());
        for (operation, service) in share_block_caches(bucket, client.clone(), members.watch()) {
            services.add(operation, service);
        }
        services.add(DISKS, Arc::new(DisksService(members.clone())));
        document_repair::serve(&services, bucket);
        document_peers::share(&services, bucket, client.clone(), members.clone());
        let (stop, stopped) = oneshot::channel::<()>();
        let stopped = async { drop(stopped.await) };
        let server = base::task::spawn("cluster_server", server.run(services.clone(), stopped));
        gossip.join().await?;
        // A joining node rejects an empty bucket directory, so that it does not take over work that the other nodes can do.
        bucket.guard_mount(config);
        let original = ask_witnesses(&*client, &members).await;
        let record = InstallationRecord::open(bucket).await;
        let node = Self::new(config, bucket, registry, members, record, client.clone());
        tokio::join!(
            find_missing(&node.disks, &node.members),
            document_repair::ask_peers(&client, &node.members)
        );
        watch_other_servers(bucket, &node.members, OtherServers::Announcing);
        let network = Some(Network { client, services, security, gossip, stop, server });
        let readiness = Readiness::new(Some("joining the cluster"));
        Ok(Self { original, copies, readiness, network, ..node })
    }

    /// Whether other nodes may hold records of this node's write-ahead logs, as replicas or on a clone of
    /// this disk.
    pub fn has_copies(&self) -> bool {
        self.network.is_some()
    }

    /// Checks that the WALs of `stores` still hold everything that this disk has acknowledged. Call it before
    /// [`ClusterNode::connect`].
    pub async fn check_disk(&self, stores: &Stores) {
        let volume = Arc::new(WalVolume::new(self.wal_directory.clone(), stores.clone()));
        self.own_disk.open(volume, self.members.own().incarnation, self.original.clone()).await;
        if let (None, Some(lost)) = (&self.network, LostRows::of(&self.members.view())) {
            tracing::warn!("{lost}");
        }
    }

    /// Connects `stores` with the stores of all other nodes. Returns their interfaces for clients, and the handoff, which keeps
    /// rows safe when nodes leave. A process without a cluster uses its stores directly.
    pub fn connect(
        &self,
        stores: &Stores,
        pool: &Pool,
        registry: &Registry,
    ) -> (PerSignal<SignalStore>, Arc<Handoff>) {
        let _ = self.stores.set(stores.clone());
        let transport: Arc<dyn Transport> = match &self.network {
            Some(network) => network.client.clone(),
            None => Arc::new(NoTransport),
        };
        let links = Links {
            transport,
            members: self.members.clone(),
            disks: self.disks.clone(),
            own_disk: self.own_disk.clone(),
            copies: self.copies,
            is_ingester: self.members.own().roles.contains(&Role::Ingester),
            pool: pool.clone(),
            registry: registry.clone(),
        };
        let node = Node::new(stores.shared(), links);
        for store in stores.shared().into_values() {
            store.set_peers(node.peers());
            store.set_replicate(node.replicate());
        }
        let _ = self.handoff.set(node.handoff());
        let Some(network) = &self.network else { return (stores.by_signal(), node.handoff()) };
        for (operation, service) in node.services() {
            network.services.add(operation, service);
        }
        network.services.complete();
        let by_signal = PerSignal::new(|signal| SignalStore {
            append: node.append(signal),
            follow: node.follow(signal),
            operate: node.operate(signal),
            ..stores.of(signal)
        });
        (by_signal, node.handoff())
    }

    /// Returns the limits that this node enforces. In a cluster, shared limits are divided among the
    /// distributors.
    pub fn limits(&self, limits: TenantLimits) -> TenantLimits {
        match self.network {
            Some(_) => shared_limits::divide(limits, self.members.clone()),
            None => limits,
        }
    }

    /// The retention that all compactors have agreed on.
    pub fn retention(&self) -> &Arc<AgreedRetention> {
        &self.retention
    }

    /// The sources of data on this node and on the others.
    pub fn sources(&self) -> &Arc<Sources> {
        &self.sources
    }

    /// Name of this process.
    pub fn name(&self) -> Arc<str> {
        self.members.own().name.clone()
    }

    /// Name of this process as a cluster member; `None` without a cluster.
    pub fn name_in_cluster(&self) -> Option<Arc<str>> {
        self.network.as_ref().map(|_| self.members.own().name.clone())
    }

    /// Id of the disk of this process; `None` without a cluster.
    pub fn disk_in_cluster(&self) -> Option<Arc<str>> {
        self.network.as_ref().map(|_| self.disk_id())
    }

    /// Id of this node's disk, which only one process can use at a time.
    pub fn disk_id(&self) -> Arc<str> {
        self.members.own().disk_id()
    }

    /// Lets `metrics` pair spans that arrive at different nodes.
    pub fn join_service_graphs(&self, metrics: SpanMetrics) -> Arc<SpanMetrics> {
        let Some(network) = &self.network else { return Arc::new(metrics) };
        let nodes = service_graph::PairingNodes::new(self.members.clone(), network.client.clone());
        let metrics = Arc::new(metrics.with_meeting_places(Arc::new(nodes)));
        service_graph::serve(&network.services, metrics.clone());
        metrics
    }

    /// Routes each tenant's delta samples to one distributor, which accumulates them. `own` accumulates the
    /// deltas of the tenants that this node owns.
    pub fn share_delta_sums(&self, own: Arc<dyn Append>, pool: &Pool) -> Arc<dyn Append> {
        let Some(network) = &self.network else { return own };
        let owners = OwnerAppend::new(DELTA_SUMS, own, self.members.clone(), network.client.clone());
        network.services.add(DELTA_SUMS, owners.service(pool.clone()));
        Arc::new(owners)
    }

    /// Returns the division of work that decides which blocks this process compacts and deletes.
    pub fn division(&self) -> Division {
        let members = self.members.clone();
        let rank_for = move |work: &str| {
            let ranked = members.ranked(Role::Compactor, work);
            let view = members.view();
            Some(Rank {
                index: ranked.iter().position(|member| view.is_own(&member.name))?,
                count: ranked.len(),
            })
        };
        match self.claim.clone() {
            Some(claim) => Division::new(Arc::new(move |_| claim.may_change_blocks().then_some(Rank::ALONE))),
            None => Division::new(Arc::new(rank_for)),
        }
    }

    /// Returns a client for the rulers of other nodes, and starts serving their requests from `ruler`.
    /// Returns `None` without a cluster.
    pub fn other_rulers(&self, ruler: &Arc<Ruler>) -> Option<Arc<dyn OtherRulers>> {
        let network = self.network.as_ref()?;
        let members = self.members.clone();
        let client = network.client.clone();
        Some(Arc::new(rules::RulerPeers::new(members, client, &network.services, ruler.clone())))
    }

    /// Exchanges SLOs with the rulers of other nodes; `None` without a cluster.
    pub fn slo_peers(&self, ruler: &Arc<Ruler>) -> Option<SloPeers> {
        let network = self.network.as_ref()?;
        Some(SloPeers::new(self.members.clone(), network.client.clone(), &network.services, ruler.clone()))
    }

    pub fn alerting(&self) -> AlertingSwitch {
        self.alerting.clone()
    }

    /// Lets other nodes forward client requests to `server`.
    pub fn serve_http(&self, server: &api::Server) {
        if let Some(network) = &self.network {
            network.services.set_http(server.http_router());
        }
    }

    /// Exchanges records with other members, and tells them when the stores are ready. Returns only when this process must stop,
    /// with the reason.
    pub async fn run(&self, mut startup: StartupProgress, handoff: &Handoff) -> base::Error {
        let activating = async {
            while startup.phase() != Phase::Ready {
                if !startup.changed().await {
                    // The stores are gone, because the process is shutting down.
                    return;
                }
            }
            self.members.update_own(|own| own.state = State::Active);
            tracing::info!(state = "ACTIVE", "this node has joined the ring");
            self.metrics.update(&self.members.view());
            if let Some(network) = &self.network {
                network.gossip.announce().await;
                self.expected.join().await;
            }
        };
        let background = async {
            activating.await;
            let serving = async {
                if self.network.is_some() {
                    self.wait_for_others(handoff).await;
                    self.members.update_own(|own| own.is_ready = true);
                    self.readiness.send_replace(None);
                    tokio::join!(self.watch_disk(), self.warn_of_missing_copies());
                }
            };
            tokio::join!(
                handoff.run(),
                serving,
                self.metrics.show_health(handoff.watch_health(), || self.losses())
            );
            std::future::pending::<base::Error>().await
        };
        tokio::select! {
            error = self.gossip() => error,
            error = self.follow_format_version() => error,
            error = self.follow_members() => error,
            error = background => error,
        }
    }

    /// Returns only when this process must stop, because it cannot read the format version.
    async fn follow_format_version(&self) -> base::Error {
        match self.format.get() {
            Some(format) => format.run().await,
            None => std::future::pending().await,
        }
    }

    /// Keeps track of the installation's expected members and their retention settings. Never returns.
    async fn follow_members(&self) -> base::Error {
        let without_gossip = async {
            if self.network.is_none() {
                // A single server has no peers to wait for, and its WAL replay may need retention to free
                // disk space.
                self.expected.join().await;
                let mut view = self.members.watch();
                loop {
                    self.metrics.update(&self.members.view());
                    let Ok(()) = view.changed().await else { break };
                }
            }
        };
        tokio::join!(biased; self.retention.run(&self.expected, &self.warnings), without_gossip);
        std::future::pending().await
    }

    /// Returns the data losses that this process knows of and that no operator has confirmed yet.
    fn losses(&self) -> Losses {
        let rows = self.network.is_none().then(|| LostRows::of(&self.members.view())).flatten();
        Losses::of(&self.name(), self.disks.bucket()).with_rows(rows)
    }

    /// Exchanges records with other members, and keeps the presence record. Returns only when this process must stop, with the reason.
    async fn gossip(&self) -> base::Error {
        match (&self.network, &self.claim) {
            (Some(network), _) => network.gossip.clone().run().await,
            (None, Some(claim)) => claim.run().await,
            (None, None) => std::future::pending().await,
        }
    }

    /// Waits until this node can serve clients. An ingester also waits until the cluster is healthy, so that a rolling update
    /// waits for each node. That wait is skipped if no other ingester serves clients.
    async fn wait_for_others(&self, handoff: &Handoff) {
        self.wait_for_ingester().await;
        if !self.members.own().roles.contains(&Role::Ingester) {
            return;
        }
        self.readiness.send_replace(Some(
            "waiting until the unflushed data of other nodes is safe; see /cluster/status",
        ));
        let mut health = handoff.watch_health();
        while handoff.delays_readiness() && self.is_served_by_others() {
            let _ = tokio::time::timeout(HEALTH_INTERVAL, health.changed()).await;
        }
    }

    /// Whether another healthy ingester is ready to serve clients.
    fn is_served_by_others(&self) -> bool {
        let view = self.members.view();
        view.ingesters().any(|status| {
            let member = &status.member;
            let serves = member.is_ready && member.unfitness.is_none();
            !view.is_own(&member.name) && status.is_healthy && member.is_active_ingester() && serves
        })
    }

    /// Waits until the ring has an ingester, if this node is a distributor, querier or ruler.
    async fn wait_for_ingester(&self) {
        let needs_ingesters = [Role::Distributor, Role::Querier, Role::Ruler];
        if self.members.own().configured_roles().iter().any(|role| needs_ingesters.contains(role)) {
            self.readiness.send_replace(Some("waiting for an ingester"));
            // The sender lives as long as `self`.
            let _ = self.members.watch().wait_for(|view| !view.ring().names().is_empty()).await;
        }
    }

    /// Warns once if there are fewer ingesters than the replication factor.
    async fn warn_of_missing_copies(&self) {
        tokio::time::sleep(COPIES_WARNING).await;
        let view = self.members.view();
        let copies = self.copies;
        let ingesters = view.ingesters().count();
        if !view.is_alone() && ingesters < copies {
            tracing::warn!(
                ingesters,
                "common.replication_factor is {copies}, but there are fewer ingesters, so each holds all data; start more ingesters, or \
                 reduce the factor"
            );
        }
    }

    /// Marks this node as read-only while its disk is full or slow, so that other nodes send it no new rows.
    /// Runs until it is dropped.
    async fn watch_disk(&self) {
        let Some(stores) = self.stores.get() else { return };
        let mut watches = Signal::ALL.map(|_| DiskWatch::default());
        loop {
            tokio::time::sleep(DISK_INTERVAL).await;
            let usages = stores.shared().into_values().map(|store| store.disk_usage());
            // Collect first, so that `next` does not short-circuit: every watch must see every check.
            let reasons = watches.iter_mut().zip(usages).map(|(watch, usage)| watch.check(usage));
            let reason = reasons.collect::<Vec<_>>().into_iter().flatten().next();
            if self.members.own().read_only != reason.is_some() {
                self.members.update_own(|own| own.read_only = reason.is_some());
                match reason {
                    Some(reason) => {
                        tracing::warn!(reason, "this node accepts no new data; other nodes ingest it");
                    }
                    None => tracing::info!("this node accepts new data again"),
                }
            }
        }
    }

    /// Announces that this node is leaving, so that other nodes send it no more rows, and flushes its rows to
    /// blocks. A process without a cluster flushes only if `flush_on_shutdown` is set. `abort` ends the wait
    /// early.
    pub async fn leave(&self, handoff: &Handoff, flush_on_shutdown: bool, abort: BoxFuture<'_, ()>) {
        let leaving = async {
            match &self.network {
                Some(network) => {
                    self.readiness.send_replace(Some("leaving the cluster"));
                    network.gossip.leave().await;
                    tokio::join!(handoff.leave(), self.expected.leave(), tokio::time::sleep(UNREADY_FOR));
                    network.gossip.leave().await;
                }
                None if flush_on_shutdown => {
                    self.members.update_own(|own| own.state = State::Leaving);
                    tokio::join!(handoff.leave(), self.expected.leave());
                }
                None => self.expected.leave().await,
            }
        };
        tokio::select! {
            left = tokio::time::timeout(LEAVE_TIMEOUT, leaving) => if left.is_err() {
                tracing::warn!(timeout = ?LEAVE_TIMEOUT, "some data is not flushed yet; it is safe on this disk and in the replicas on other nodes");
            },
            // Keep gossiping, so that the other nodes see this node until it has flushed its rows.
            _ = self.gossip() => {}
            () = abort => tracing::warn!("stopping at once; some data is not flushed yet"),
        }
    }

    /// Stops serving other nodes. A single server also withdraws its claim on the bucket, so that the next
    /// server can use the bucket.
    pub async fn stop(self) {
        if let Some(claim) = self.claim {
            claim.withdraw().await;
        }
        if let Some(network) = self.network {
            let _ = network.stop.send(());
            let _ = network.server.await;
        }
    }
}

/// Tells `bucket` which other servers may change it. The answer is `expected`, or unknown if there are disks
/// of servers that are not members.
fn watch_other_servers(bucket: &Bucket, members: &Members, expected: OtherServers) {
    let members = members.clone();
    bucket.set_other_servers(move || {
        if members.view().all_announce_changes() { expected } else { OtherServers::Unknown }
    });
}

/// Finds out which ingesters have unflushed rows, before this node answers queries.
async fn find_missing(disks: &DiskList, members: &Members) {
    disks.recall(members).await;
    match tokio::time::timeout(LIST_TIMEOUT, disks.find_missing(members)).await {
        // The stores of this node read the catalogue later.
        Ok(Ok(found)) => found.removed.iter().for_each(|(node, disk)| members.release(node, disk)),
        Ok(Err(error)) => {
            tracing::warn!(%error, "cannot read which ingesters may have unflushed data; will try again");
        }
        Err(_) => tracing::warn!(
            "the bucket has not returned the list of ingesters with unflushed data yet; will try again"
        ),
    }
}

/// Finds the disks with unflushed rows for a server without a cluster, where every missing disk counts as lost.
async fn find_lost(disks: &DiskList, members: &Members) {
    find_missing(disks, members).await;
    if let Err(error) = disks.forget_oldest(members).await {
        tracing::warn!(%error, "cannot shorten the list of lost disks");
    }
}

fn own_record(
    config: &Config,
    name: Arc<str>,
    address: String,
    roles: Vec<Role>,
    format: FormatRecord,
    clock: &Clock,
) -> Member {
    let now_ns = clock.now_ns();
    Member {
        incarnation: u64::try_from(now_ns).unwrap_or(0),
        zone: config.common.ring.instance_availability_zone.clone(),
        registered_ns: now_ns,
        format: Some(format),
        disk: disk_id::of(&config.wal_directory()),
        ..Member::new(&name, &address, roles)
    }
}

/// The configured name, or the host name.
fn own_name(config: &Config) -> String {
    match config.common.ring.instance_id.as_str() {
        "" => base::platform::host_name(),
        name => name.to_owned(),
    }
}

/// Rejects names that cannot be part of an object's name.
fn check_name(name: &str) -> Result<()> {
    let is_valid = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if name.is_empty() || name.len() > 253 || name.starts_with('.') || !name.chars().all(is_valid) {
        bail!(
            "{name:?} cannot be the name of a node; set common.ring.instance_id to letters, digits, '-', '_' and '.'"
        );
    }
    Ok(())
}

/// Returns the listen addresses for other nodes: first the one for all requests, then the one for joining
/// nodes.
fn listen_addresses(config: &Config) -> [String; 2] {
    let server = &config.server;
    let given = [&server.grpc_listen_address, &server.http_listen_address];
    let host = given.into_iter().find(|host| !host.is_empty()).map_or("", String::as_str);
    [server.grpc_listen_port, config.memberlist.bind_port].map(|port| network::listen::address(host, port))
}

/// Address at which other nodes reach this one.
async fn own_address(config: &Config, bound: &[SocketAddr], join: &JoinAddresses) -> Result<String> {
    let bound = bound.first().context("the port for other nodes is closed")?;
    let port = match config.common.ring.instance_port {
        0 => bound.port(),
        port => port,
    };
    let given = [&config.common.ring.instance_addr, &config.common.instance_addr];
    if let Some(host) = given.into_iter().find(|host| !host.is_empty()) {
        return Ok(network::listen::address(host, port));
    }
    let ip = match bound.ip() {
        ip if ip.is_unspecified() => local_address(join.resolve_names().await.addresses.iter()),
        ip => ip,
    };
    Ok(SocketAddr::new(ip, port).to_string())
}

/// Warns if anyone on the network can still send requests as a node, because the cluster is being upgraded.
/// Fails instead if clients need a certificate or a token.
fn check_protection(config: &Config, security: &Security, address: &str) -> Result<()> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let is_loopback = host == "localhost"
        || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    if !security.admits_plain() || is_loopback {
        return Ok(());
    }
    if config.server.http_tls_config.client_auth_type == "RequireAndVerifyClientCert"
        || config.trefoil.require_token
    {
        bail!(
            "clients need a certificate or a token, but {OPEN_PORT}, or set trefoil.cluster_secret on all nodes"
        );
    }
    tracing::warn!("{OPEN_PORT}");
    Ok(())
}
