//! Finds the tenants that have groups, and runs a [`Worker`] for each that belongs to this node.

use crate::admission::{Admission, PushRequest};
use crate::environment::Environment;
use crate::group::Group;
use crate::groups::Change;
use crate::key::GroupingKey;
use crate::sampling::Sampling;
use crate::worker::Worker;
use base::{Error, Result};
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use stopped_sources::Report;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Interval between checks of tenant ownership. A check makes no network request.
const TICK: Duration = Duration::from_secs(1);

/// Requests that wait for the worker of a tenant.
const QUEUE_LENGTH: usize = 1024;

/// Shortest time between the starts of two writes of a tenant to an object store. It bounds the cost of requests.
const WRITE_PAUSE: Duration = Duration::from_millis(250);

/// Takes further bytes from a memory budget, and holds them until it is dropped.
type Memory = Box<dyn FnMut(u64) -> Result<()> + Send>;

enum Request {
    /// The memory reservation travels with the change, because the client may disconnect while the change is queued.
    Change(Change, Option<Memory>, oneshot::Sender<Result<()>>),
    List(oneshot::Sender<Result<Vec<Arc<Group>>>>),
    /// Drops the groups from memory.
    Forget(oneshot::Sender<()>),
}

/// The groups of all tenants.
pub struct Pushgateway {
    environment: Arc<Environment>,
    /// The tenants that may have a document, each with the document's version at the last listing. This state belongs to
    /// [`tenant_state::StateKind::PushGroups`].
    versions: Mutex<HashMap<Tenant, u64>>,
    /// This state belongs to [`tenant_state::StateKind::PushGroups`].
    workers: Mutex<HashMap<Tenant, mpsc::Sender<Request>>>,
    sampling: Mutex<Sampling>,
}

/// Name of the work that one distributor of a cluster does: it keeps and samples the groups of `tenant`.
pub fn work_name(tenant: &Tenant) -> String {
    format!("pushgateway;{tenant}")
}

impl Pushgateway {
    /// Makes the service. Stored groups are sampled while [`Pushgateway::run`] runs.
    pub fn new(environment: Environment) -> Arc<Self> {
        Arc::new(Self {
            environment: Arc::new(environment),
            versions: Mutex::default(),
            workers: Mutex::default(),
            sampling: Mutex::default(),
        })
    }

    /// Changes a group. When it returns, the group is in the bucket and its first samples are in the store.
    ///
    /// # Errors
    /// An invalid or inconsistent push, a limit, a failure of the bucket or the store, and the errors of `memory`.
    pub fn push<'a>(
        self: &'a Arc<Self>,
        tenant: &'a Tenant,
        request: PushRequest,
        mut memory: Memory,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let mut admission = Admission::new(self.environment.clone(), tenant.clone()).await?;
            let admit = move || (admission.admit(&request, &mut *memory), admission, memory);
            let (push, admission, memory) = self.environment.pool.run(admit).await?;
            self.change(tenant, Change::Push(push?), Some(memory)).await?;
            admission.finish();
            Ok(())
        })
    }

    /// Deletes the group with `key`, if there is one.
    ///
    /// # Errors
    /// A failure of the bucket or the store.
    pub fn delete(self: &Arc<Self>, tenant: &Tenant, key: &GroupingKey) -> BoxFuture<'static, Result<()>> {
        self.change(tenant, Change::Delete(key.digest()), None)
    }

    /// Deletes the group that has `id` in the list, if there is one.
    ///
    /// # Errors
    /// A failure of the bucket or the store.
    pub fn delete_by_id(self: &Arc<Self>, tenant: &Tenant, id: String) -> BoxFuture<'static, Result<()>> {
        self.change(tenant, Change::DeleteById(id), None)
    }

    /// Deletes all groups of `tenant`, and their earlier versions in the bucket.
    ///
    /// # Errors
    /// A failure of the bucket or the store.
    pub fn delete_all(self: &Arc<Self>, tenant: &Tenant) -> BoxFuture<'static, Result<()>> {
        self.change(tenant, Change::DeleteAll, None)
    }

    /// The groups of `tenant`, the last pushed first.
    ///
    /// # Errors
    /// The groups cannot be read from the bucket.
    pub fn list(self: &Arc<Self>, tenant: &Tenant) -> BoxFuture<'static, Result<Vec<Arc<Group>>>> {
        let (sender, receiver) = oneshot::channel();
        self.send(tenant, Some(Request::List(sender)));
        Box::pin(async move { receiver.await.map_err(|_| no_answer())? })
    }

    /// Tells for which tenants this node writes samples, and for which it cannot.
    pub fn reports(&self) -> Vec<Report> {
        self.sampling.lock().reports()
    }

    /// Starts the workers of the tenants that belong to this node. Never returns.
    pub fn run(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let has_listed = AtomicBool::new(false);
            let find_tenants = || self.find_tenants(&has_listed);
            tokio::join!(self.environment.documents.follow(&find_tenants), self.start_workers());
        })
    }

    async fn start_workers(self: &Arc<Self>) {
        loop {
            sleep(TICK).await;
            self.start_own_workers();
        }
    }

    fn start_own_workers(self: &Arc<Self>) {
        let tenants: Vec<Tenant> = self.versions.lock().keys().cloned().collect();
        for tenant in tenants.iter().filter(|tenant| (self.environment.owns)(tenant)) {
            self.send(tenant, None);
        }
    }

    fn find_tenants<'a>(self: &'a Arc<Self>, has_listed: &'a AtomicBool) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let listed = self.environment.documents.watched_versions("").await;
            has_listed.fetch_or(listed.is_ok(), Ordering::Relaxed);
            self.sampling.lock().lacks_tenants = !has_listed.load(Ordering::Relaxed);
            let versions = listed?.into_iter();
            self.versions
                .lock()
                .extend(versions.filter_map(|(name, version)| Some((Tenant::new(&name).ok()?, version))));
            self.start_own_workers();
            Ok(())
        })
    }

    /// Makes the worker of `tenant` drop its groups, if there is one.
    pub(crate) async fn forget(&self, tenant: &Tenant) {
        let Some(worker) = self.workers.lock().get(tenant).cloned() else { return };
        let (sender, receiver) = oneshot::channel();
        // A worker that has ended has no groups.
        if worker.send(Request::Forget(sender)).await.is_ok() {
            let _ = receiver.await;
        }
    }

    fn change(
        self: &Arc<Self>,
        tenant: &Tenant,
        change: Change,
        memory: Option<Memory>,
    ) -> BoxFuture<'static, Result<()>> {
        let (sender, receiver) = oneshot::channel();
        self.send(tenant, Some(Request::Change(change, memory, sender)));
        Box::pin(async move { receiver.await.map_err(|_| no_answer())? })
    }

    /// Starts the worker of `tenant` unless it runs, and queues `request`.
    fn send(self: &Arc<Self>, tenant: &Tenant, request: Option<Request>) {
        let mut workers = self.workers.lock();
        if workers.get(tenant).is_none_or(mpsc::Sender::is_closed) {
            let (sender, receiver) = mpsc::channel(QUEUE_LENGTH);
            workers.insert(tenant.clone(), sender);
            base::task::spawn_job("pushgateway_tenant", self.clone().work(tenant.clone(), receiver));
        }
        if let (Some(worker), Some(request)) = (workers.get(tenant), request) {
            // A full queue drops the request, which its caller reports.
            let _ = worker.try_send(request);
        }
    }

    /// Runs the worker of `tenant`. Each iteration answers the queued requests as one batch, and then samples
    /// the groups if a round is due. The worker ends when its queue is empty and the tenant has no document
    /// or belongs to another node.
    async fn work(self: Arc<Self>, tenant: Tenant, mut queue: mpsc::Receiver<Request>) {
        let mut worker = Worker::new(self.environment.clone(), tenant.clone());
        let pause = if self.environment.documents.are_in_directory() { Duration::ZERO } else { WRITE_PAUSE };
        let mut next_write = Instant::now();
        loop {
            let wait = Duration::from_nanos(worker.wait_ns().max(0).unsigned_abs()).min(TICK);
            if let Ok(Some(first)) = timeout(wait, queue.recv()).await {
                sleep_until(next_write).await;
                next_write = Instant::now() + pause;
                let others = std::iter::from_fn(|| queue.try_recv().ok()).take(QUEUE_LENGTH);
                let requests = std::iter::once(first).chain(others).collect();
                answer(&mut worker, requests).await;
                if worker.stored.version() > 0 || worker.stored.is_in_doubt {
                    self.versions.lock().entry(tenant.clone()).or_default();
                }
            }
            let version = self.versions.lock().get(&tenant).copied();
            match version.filter(|_| (self.environment.owns)(&tenant)) {
                Some(version) if worker.wait_ns() <= 0 => {
                    let round = worker.run_round(version).await;
                    self.sampling.lock().rounds.insert(tenant.clone(), round);
                }
                None if self.retire(&tenant, &queue) => break,
                _ => {}
            }
        }
        let has_written = worker.stored.has_written;
        drop(worker);
        if has_written {
            // The new owner may have read the document before the last write.
            self.environment.documents.announce().await;
        }
    }

    /// Removes the worker of `tenant`, unless a request waits for it.
    fn retire(&self, tenant: &Tenant, queue: &mpsc::Receiver<Request>) -> bool {
        let mut workers = self.workers.lock();
        self.sampling.lock().rounds.remove(tenant);
        queue.is_empty() && workers.remove(tenant).is_some()
    }
}

/// Answers a batch of requests. All changes among them are stored together.
async fn answer(worker: &mut Worker, requests: Vec<Request>) {
    let mut changes = Vec::new();
    let mut clients = Vec::new();
    for request in requests {
        match request {
            Request::List(client) => drop(client.send(worker.list().await)),
            Request::Forget(client) => {
                worker.stored.forget();
                let _ = client.send(());
            }
            Request::Change(change, memory, client) => {
                changes.push(change);
                clients.push((client, memory));
            }
        }
    }
    if changes.is_empty() {
        return;
    }
    let results = worker.change(changes.into()).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot change Pushgateway groups");
        clients.iter().map(|_| Err(Error::new(error.kind(), error.to_string()))).collect()
    });
    for ((client, _memory), result) in clients.into_iter().zip(results) {
        // The client may have gone away.
        let _ = client.send(result);
    }
}

fn no_answer() -> Error {
    Error::busy(format!(
        "more than {QUEUE_LENGTH} requests wait for the Pushgateway groups of the tenant; try again later"
    ))
}
