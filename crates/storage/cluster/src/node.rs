//! Joins this node's stores with the stores on all other nodes.

use crate::announcements::Announcements;
use crate::disk_list::DiskList;
use crate::distribute::{APPEND_PART, AppendPartService, Distributor};
use crate::gather::{
    CATCH_UP, COUNT, CatchUpService, CountService, FOLLOW, FollowService, Gatherer, LOGS, LogsService,
    OUTLINE, OutlineService, RECENT, RecentService, STREAMS, StreamsService,
};
use crate::handoff::{Handoff, LocalStore, WRITE_COPIES, WriteCopiesService};
use crate::member::State;
use crate::members::Members;
use crate::operate::{ERASE, EraseService, FLUSH, FlushService, OperateAll};
use crate::own_disk::OwnDisk;
use crate::replicate::{COPY, CopyService, Replicator};
use crate::report::REPORT;
use crate::suspects::Suspects;
use crate::transport::{Service, Transport};
use base::Pool;
use base::metrics::Registry;
use base::{Error, Result};
use model::{
    Ack, Append, Batch, BoxFuture, Copies, Follow, Operate, Peers, PerSignal, Recent, Replicate, Select,
    Signal,
};
use std::sync::Arc;

/// Everything that a node needs to work with the other nodes.
#[derive(Clone)]
pub struct Links {
    /// Sends requests to other nodes.
    pub transport: Arc<dyn Transport>,
    /// Members and ring.
    pub members: Members,
    /// List of the disks that may hold unflushed rows.
    pub disks: Arc<DiskList>,
    /// Disk of this node.
    pub own_disk: Arc<OwnDisk>,
    /// Number of write-ahead logs that each row should be in (`common.replication_factor`).
    pub copies: usize,
    /// Whether this node ingests rows itself.
    pub is_ingester: bool,
    /// Threads for encoding and decoding.
    pub pool: Pool,
    /// Registry for metrics.
    pub registry: Registry,
}

/// Interfaces by which the stores of this node take part in the cluster.
///
/// The wiring passes [`Node::peers`] and [`Node::replicate`] to each store, lets a server answer [`Node::services`], runs
/// [`Handoff::run`] in the background, and calls [`Handoff::leave`] before it shuts the stores down.
pub struct Node<S> {
    stores: PerSignal<Arc<S>>,
    pool: Pool,
    distributor: PerSignal<Distributor>,
    gatherer: Gatherer,
    replicator: Replicator,
    handoff: Arc<Handoff>,
    members: Members,
    own_disk: Arc<OwnDisk>,
}

impl<S: Append + Select + Recent + Follow + Operate + Copies + 'static> Node<S> {
    /// Connects `stores` to the cluster through `links`.
    pub fn new(stores: PerSignal<Arc<S>>, links: Links) -> Self {
        let Links { transport, members, disks, own_disk, copies, is_ingester, pool, registry } = links;
        let view = members.watch();
        let suspects = Suspects::default();
        let distributor = |store: &Arc<S>| {
            let local = is_ingester.then(|| staying(store.clone(), members.clone()));
            Distributor::new(local, transport.clone(), view.clone(), suspects.clone(), pool.clone())
        };
        let distributor = stores.as_ref().map(distributor);
        // Queries have their own list of suspects. Avoiding a node that is slow to accept rows is cheap for a push, but for a
        // query, other nodes would have to read all their copies of its rows.
        let gatherer = Gatherer::new(
            transport.clone(),
            members.clone(),
            disks.clone(),
            Suspects::default(),
            copies,
            pool.clone(),
        );
        let announcements = Announcements::new(members.clone(), disks.clone());
        let replicator =
            Replicator::new(transport, members.clone(), suspects, copies, announcements, &registry);
        let local = stores.values().map(|store| LocalStore::new(store.clone()));
        let handoff =
            Handoff::new(&gatherer, members.clone(), disks, own_disk.clone(), local, replicator.clone());
        Self {
            stores,
            pool,
            distributor,
            gatherer,
            replicator,
            handoff: Arc::new(handoff),
            members,
            own_disk,
        }
    }

    fn store(&self, signal: Signal) -> &Arc<S> {
        &self.stores[signal]
    }

    /// Returns an appender that stores rows on the nodes that lead their streams.
    pub fn append(&self, signal: Signal) -> Arc<dyn Append> {
        Arc::new(self.distributor[signal].clone())
    }

    /// Returns a live tail of the rows that any node appends.
    pub fn follow(&self, signal: Signal) -> Arc<dyn Follow> {
        Arc::new(self.gatherer.follow_all(signal, self.store(signal).clone()))
    }

    /// Returns the interface that operates this node's store. Its flushes also reach all other nodes.
    pub fn operate(&self, signal: Signal) -> Arc<dyn Operate> {
        let local = self.store(signal).clone();
        let network = self.gatherer.0.clone();
        Arc::new(OperateAll::new(local, network, self.handoff.clone(), signal))
    }

    /// Adds the recent rows of other nodes to the results of a store.
    pub fn peers(&self) -> Arc<dyn Peers> {
        Arc::new(self.gatherer.clone())
    }

    /// Copies the WAL of a store to other nodes.
    pub fn replicate(&self) -> Arc<dyn Replicate> {
        Arc::new(self.replicator.clone())
    }

    /// Keeps rows safe when nodes leave, die, or lose their disks.
    pub fn handoff(&self) -> Arc<Handoff> {
        self.handoff.clone()
    }

    /// Services by which other nodes use these stores, with the names of their operations.
    pub fn services(&self) -> Vec<(&'static str, Arc<dyn Service>)> {
        let stores = self.stores.as_ref();
        let pool = || self.pool.clone();
        let append = stores.map(|store| staying(store.clone(), self.members.clone()));
        let recent = || stores.map(|store| -> Arc<dyn Recent> { store.clone() });
        let select = stores.map(|store| -> Arc<dyn Select> { store.clone() });
        let follow = stores.map(|store| -> Arc<dyn Follow> { store.clone() });
        let operate = stores.map(|store| -> Arc<dyn Operate> { store.clone() });
        let copies = stores.map(|store| -> Arc<dyn Copies> { store.clone() });
        vec![
            named(APPEND_PART, AppendPartService::new(append, pool())),
            named(RECENT, RecentService::new(recent(), pool())),
            named(STREAMS, StreamsService::new(recent(), pool())),
            named(COUNT, CountService::new(select, pool())),
            named(LOGS, LogsService::new(recent())),
            named(CATCH_UP, CatchUpService(recent())),
            named(OUTLINE, OutlineService(recent())),
            named(FOLLOW, FollowService::new(follow)),
            named(FLUSH, FlushService::new(operate.clone())),
            named(ERASE, EraseService::new(operate)),
            named(WRITE_COPIES, WriteCopiesService::new(copies.clone())),
            named(COPY, CopyService::new(copies, self.own_disk.clone())),
            (REPORT, self.handoff.report_service()),
        ]
    }
}

/// A store that rejects new rows once its node is leaving, so that the sender picks another ingester.
struct AppendUntilLeaving<S> {
    store: Arc<S>,
    members: Members,
}

fn staying<S: Append + 'static>(store: Arc<S>, members: Members) -> Arc<dyn Append> {
    Arc::new(AppendUntilLeaving { store, members })
}

impl<S: Append> Append for AppendUntilLeaving<S> {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        if self.members.own().state == State::Leaving {
            return Box::pin(std::future::ready(Err(Error::unavailable("this ingester leaves the cluster"))));
        }
        self.store.append(batch)
    }
}

fn named<S: Service + 'static>(operation: &'static str, service: S) -> (&'static str, Arc<dyn Service>) {
    (operation, Arc::new(service))
}
