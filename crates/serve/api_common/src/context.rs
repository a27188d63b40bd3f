//! Stores, settings and shared state that handlers use. A [`Context`] is made once from complete parts, and never changes.

mod access;
mod guarded_store;
mod holders;
mod process;
mod services;
mod testing;

pub use access::Access;
pub use guarded_store::GuardedStore;
pub use process::{Build, ConfigMode, Lifecycle, LogLevel, Process};
pub use services::{ImportStatus, Incidents, RuleServices, Services};

use crate::cluster::Cluster;
use crate::manual::Manual;
use crate::refused_senders::RefusedSenders;
use crate::request_resources::{RequestResources, RequestResourcesByTenant};
use crate::slow_queries::SlowQueries;
use base::budget::Refusal;
use base::metrics::Registry;
use base::unit::MS_NS;
use base::{ByteBudget, Clock, ErrorKind, OpaqueArc, Pool};
use config::Config;
use fleet::agents::AgentRegistry;
use fleet::targets::TargetRegistry;
use ingest_rules::AdmittedAppend;
use label_access::Policy;
use label_access::PseudonymKey;
use limits::TenantLimits;
use log_protocols::RepeatTracker;
use model::{Append, Follow, Operate, PerSignal, Select, Tenant};
use push_admission::AdmissionState;
use push_admission::delta_sums::{DeltaSumParts, DeltaSums};
use push_pipeline::{PushContext, PushParts};
use quota::Quotas;
use std::collections::HashMap;
use std::sync::Arc;

/// The error for a query that fails because other queries have used up the memory.
const BUSY: Refusal = Refusal {
    kind: ErrorKind::Unavailable,
    advice: "retry when other queries have ended; trefoil.query_memory sets the limit",
};

/// The store for one signal, split into its interfaces. Handlers access it through a [`GuardedStore`].
#[derive(Clone)]
pub struct SignalStore {
    /// Stores the batches of pushes.
    pub append: Arc<dyn Append>,
    /// Reads streams and rows for queries.
    pub select: Arc<dyn Select>,
    /// Sends new batches to tails.
    pub follow: Arc<dyn Follow>,
    /// Flushes and compacts on demand.
    pub operate: Arc<dyn Operate>,
}

impl SignalStore {
    /// Uses `store` for all interfaces.
    pub fn new<S: Append + Select + Follow + Operate + 'static>(store: Arc<S>) -> Self {
        Self { append: store.clone(), select: store.clone(), follow: store.clone(), operate: store }
    }

    /// Returns an appender for batches with delta samples, which writes their cumulative sums to this metrics store.
    pub fn delta_sums(&self, limits: &TenantLimits, memory: &ByteBudget, pool: &Pool) -> Arc<dyn Append> {
        Arc::new(DeltaSums::new(DeltaSumParts {
            append: self.append.clone(),
            select: self.select.clone(),
            limits: limits.clone(),
            memory: memory.clone(),
            pool: pool.clone(),
        }))
    }
}

/// The components that every server has.
#[derive(Clone)]
pub struct Core {
    /// Configuration of the process.
    pub config: Arc<Config>,
    /// Store of each signal.
    pub stores: PerSignal<SignalStore>,
    /// Stores the batches of samples that have deltas.
    pub delta_sums: Arc<dyn Append>,
    /// Limits by tenant. They may change while the process runs.
    pub limits: TenantLimits,
    /// Current time.
    pub clock: Clock,
    /// Metrics of the process itself, served on `/metrics`.
    pub registry: Registry,
    /// Threads for decoding, evaluation and encoding, so that no connection waits for them.
    pub pool: Pool,
    /// Memory for the queries of all tenants and of rules, with the replies that clients have not read yet.
    pub query_memory: ByteBudget,
    /// Limits on the rules, alerts, dashboards and other objects of tenants.
    pub quotas: Quotas,
    /// Caches and rate limiters of admission.
    pub admission: Arc<AdmissionState>,
    /// Key that gives hidden label values the same pseudonyms in queries and in rules.
    pub pseudonym_key: PseudonymKey,
}

impl Core {
    /// Creates a core that shares nothing with other components. The limits in `config` apply to all tenants.
    pub fn new(config: Arc<Config>, stores: PerSignal<SignalStore>, pool: Pool, clock: Clock) -> Self {
        let limits: TenantLimits = config.limits_config.clone().fixed();
        let registry = Registry::default();
        let query_memory = query_memory(&config);
        Self {
            delta_sums: stores.metrics.delta_sums(&limits, &query_memory, &pool),
            stores,
            quotas: Quotas::new(
                limits.clone(),
                config.memory_plan().object_bytes,
                clock.clone(),
                registry.clone(),
            ),
            limits,
            clock,
            registry,
            pool,
            query_memory,
            admission: Arc::default(),
            pseudonym_key: PseudonymKey::default(),
            config,
        }
    }
}

/// Memory for all queries of a process with `config`.
pub fn query_memory(config: &Config) -> ByteBudget {
    ByteBudget::with_refusal("server's query", config.memory_plan().query_bytes, BUSY)
}

/// Everything that a [`Context`] is made of.
#[derive(Clone)]
pub struct ContextParts {
    /// The components that every server has.
    pub core: Core,
    /// Authentication and audit.
    pub access: Access,
    /// The components that only some servers have.
    pub services: Services,
    /// The other nodes.
    pub cluster: Arc<dyn Cluster>,
    /// Build, configuration and log level, for the endpoints of administration.
    pub process: Arc<Process>,
}

/// State that the scheduled reports share.
#[derive(Default)]
pub struct Reports {
    /// URL of this server on its own host, without a slash at the end.
    pub url: std::sync::OnceLock<String>,
    /// Serializes Chromium runs, because Chromium uses a lot of memory and all runs share one directory.
    pub drawing: tokio::sync::Mutex<()>,
    /// Per-tenant semaphores that limit concurrent requests to send a report now. Only tenants with reports have an entry. This state is
    /// classified as [`tenant_state::StateKind::Counters`].
    pub requests: parking_lot::Mutex<HashMap<Tenant, Arc<tokio::sync::Semaphore>>>,
}

/// The server state that handlers use. Clones share the same state.
#[derive(Clone)]
pub struct Context(OpaqueArc<Inner>);

/// The parts, and the state that only handlers use.
struct Inner {
    parts: ContextParts,
    stores: PerSignal<GuardedStore>,
    pushes: PushContext,
    repeats: RepeatTracker,
    unanswered: crate::unanswered::UnansweredCalls,
    agents: Arc<AgentRegistry>,
    targets: Arc<TargetRegistry>,
    slow_queries: Arc<SlowQueries>,
    refused_senders: RefusedSenders,
    request_resources: RequestResourcesByTenant,
    reports: Reports,
    manual: std::sync::OnceLock<Manual>,
}

fn push_context(parts: &ContextParts, metrics: &GuardedStore) -> PushContext {
    let ContextParts { core, access, services, .. } = parts;
    let own_changes = services.own_changes.clone();
    PushContext::new(PushParts {
        config: core.config.clone(),
        limits: core.limits.clone(),
        tenancy: access.tenancy.clone(),
        clock: core.clock.clone(),
        registry: core.registry.clone(),
        pool: core.pool.clone(),
        memory: ByteBudget::new("push", core.config.memory_plan().push_bytes),
        process_bytes_max: core.config.memory_limit().bytes,
        admission: core.admission.clone(),
        tenant_rules: services.tenant_rules.clone(),
        stores: core.stores.clone().map(|store| AdmittedAppend::new(store.append)),
        delta_sums: AdmittedAppend::new(core.delta_sums.clone()),
        stored_samples: metrics.select(&Policy::unrestricted(), &core.pool),
        query_memory: core.query_memory.clone(),
        span_metrics: services.span_metrics.clone(),
        on_rejection: Box::new(move |tenant, signal, limit| {
            if let Some(changes) = &own_changes {
                changes.add_rejection(tenant, signal, limit);
            }
        }),
    })
}

impl Context {
    /// Makes the context of a server.
    pub fn new(parts: ContextParts) -> Self {
        let stores =
            parts.core.stores.clone().map(|store| GuardedStore::new(store, parts.core.pseudonym_key.clone()));
        Self(OpaqueArc::new(Inner {
            pushes: push_context(&parts, &stores.metrics),
            stores,
            unanswered: crate::unanswered::UnansweredCalls::default(),
            repeats: RepeatTracker::new(parts.core.clock.now_ns(), rand::random()),
            targets: Arc::new(TargetRegistry::new(
                parts.core.quotas.clone(),
                parts.core.clock.now_ns() / MS_NS,
            )),
            agents: match &parts.services.own_changes {
                Some(changes) => changes.agents.clone(),
                None => Arc::new(AgentRegistry::new(parts.core.quotas.clone())),
            },
            slow_queries: Arc::default(),
            refused_senders: RefusedSenders::default(),
            request_resources: RequestResourcesByTenant::default(),
            reports: Reports::default(),
            manual: std::sync::OnceLock::new(),
            parts,
        }))
    }

    /// See [`Core::config`].
    pub fn config(&self) -> &Arc<Config> {
        &self.0.parts.core.config
    }

    /// The configuration in force. Settings that a reload applies must be read from it.
    pub fn reloaded_config(&self) -> Arc<Config> {
        let reloaded = self.services().lifecycle.as_ref().and_then(|lifecycle| lifecycle.config());
        reloaded.unwrap_or_else(|| self.config().clone())
    }

    /// Like [`Context::reloaded_config`], with the stored retention if that applies.
    pub fn retention_config(&self) -> Arc<Config> {
        let retention = self.services().retention.as_ref();
        retention.map_or_else(|| self.reloaded_config(), |retention| retention.config())
    }

    /// See [`Core::stores`].
    pub fn stores(&self) -> &PerSignal<GuardedStore> {
        &self.0.stores
    }

    /// Flushes the data of `tenant`, or of all tenants, into blocks on every ingester.
    ///
    /// # Errors
    /// The first error from any store. The other stores are still flushed.
    pub async fn flush(&self, tenant: Option<&Tenant>) -> base::Result<()> {
        let flushes = model::Signal::ALL.map(|signal| self.stores()[signal].operate.flush(tenant.cloned()));
        futures_util::future::join_all(flushes).await.into_iter().collect()
    }

    /// See [`Core::limits`].
    pub fn limits(&self) -> &TenantLimits {
        &self.0.parts.core.limits
    }

    /// See [`Core::pseudonym_key`].
    pub fn pseudonym_key(&self) -> &PseudonymKey {
        &self.0.parts.core.pseudonym_key
    }

    /// See [`Core::clock`].
    pub fn clock(&self) -> &Clock {
        &self.0.parts.core.clock
    }

    /// See [`Core::registry`].
    pub fn registry(&self) -> &Registry {
        &self.0.parts.core.registry
    }

    /// See [`Core::pool`].
    pub fn pool(&self) -> &Pool {
        &self.0.parts.core.pool
    }

    /// See [`Core::query_memory`].
    pub fn query_memory(&self) -> &ByteBudget {
        &self.0.parts.core.query_memory
    }

    /// See [`Core::quotas`].
    pub fn quotas(&self) -> &Quotas {
        &self.0.parts.core.quotas
    }

    /// See [`Core::admission`].
    pub fn admission(&self) -> &Arc<AdmissionState> {
        &self.0.parts.core.admission
    }

    /// See [`ContextParts::access`].
    pub fn access(&self) -> &Access {
        &self.0.parts.access
    }

    /// See [`ContextParts::services`].
    pub fn services(&self) -> &Services {
        &self.0.parts.services
    }

    /// See [`ContextParts::cluster`].
    pub fn cluster(&self) -> &Arc<dyn Cluster> {
        &self.0.parts.cluster
    }

    /// See [`ContextParts::process`].
    pub fn process(&self) -> &Process {
        &self.0.parts.process
    }

    /// The manual, which the first call compresses.
    pub fn manual(&self) -> &Manual {
        self.0.manual.get_or_init(|| Manual::new(self.process().build.manual))
    }

    /// The parts of the server that store pushes.
    pub fn pushes(&self) -> &PushContext {
        &self.0.pushes
    }

    /// Returns the calls whose clients received no answer, so that a retry can finish the call that it
    /// repeats.
    pub fn unanswered(&self) -> &crate::unanswered::UnansweredCalls {
        &self.0.unanswered
    }

    /// Distinguishes documents that were really sent twice from retried requests.
    pub fn repeats(&self) -> &RepeatTracker {
        &self.0.repeats
    }

    /// Scrape targets that agents report to this process.
    pub fn targets(&self) -> &TargetRegistry {
        &self.0.targets
    }

    /// Agents that report to this process.
    pub fn agents(&self) -> &AgentRegistry {
        &self.0.agents
    }

    /// Returns the memory and concurrency budget for requests that read or change the objects of `tenant`.
    pub fn request_resources(&self, tenant: &Tenant) -> Arc<RequestResources> {
        self.0.request_resources.of(tenant, self.query_memory())
    }

    /// The slowest queries that this process has answered.
    pub fn slow_queries(&self) -> &Arc<SlowQueries> {
        &self.0.slow_queries
    }

    /// The senders whose pushes this process has refused.
    pub fn refused_senders(&self) -> &RefusedSenders {
        &self.0.refused_senders
    }

    /// State of the dashboards that are sent by mail.
    pub fn reports(&self) -> &Reports {
        &self.0.reports
    }
}
