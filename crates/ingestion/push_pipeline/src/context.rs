//! The parts of a server that pushes use.

use auth::Tenancy;
use base::metrics::Registry;
use base::{ByteBudget, Clock, OpaqueArc, Pool};
use config::Config;
use ingest_rules::{AdmittedAppend, TenantRules};
use limits::TenantLimits;
use model::{PerSignal, Select, Signal, Tenant};
use push_admission::AdmissionState;
use spanmetrics::SpanMetrics;
use std::sync::Arc;

/// The kind of a limit that rejects data.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LimitKind {
    Rate,
    /// The number of streams or series.
    Cardinality,
}

/// Is called whenever a limit rejects data, which may explain a finding.
pub type RejectionObserver = Box<dyn Fn(&Tenant, Signal, LimitKind) + Send + Sync>;

/// Everything that a [`PushContext`] is made of.
pub struct PushParts {
    /// Configuration of the process.
    pub config: Arc<Config>,
    /// Limits by tenant. They may change while the process runs.
    pub limits: TenantLimits,
    /// Whether the server has several tenants.
    pub tenancy: Tenancy,
    pub clock: Clock,
    /// Metrics of the process itself.
    pub registry: Registry,
    /// Threads for decoding, so that no connection waits for it.
    pub pool: Pool,
    /// Memory for the bodies and rows of all pushes.
    pub memory: ByteBudget,
    /// Memory limit of the whole process.
    pub process_bytes_max: u64,
    /// Caches and rate limiters of admission.
    pub admission: Arc<AdmissionState>,
    /// The ingest rules in force.
    pub tenant_rules: Option<Arc<TenantRules>>,
    /// Store of each signal.
    pub stores: PerSignal<AdmittedAppend>,
    /// Stores the batches of samples that have deltas.
    pub delta_sums: AdmittedAppend,
    /// Reads stored samples without an access policy, to find those that a push could not replace.
    pub stored_samples: Arc<dyn Select>,
    /// Memory for reading `stored_samples`.
    pub query_memory: ByteBudget,
    /// Makes span metrics of stored spans.
    pub span_metrics: Option<Arc<SpanMetrics>>,
    pub on_rejection: RejectionObserver,
}

/// The server components that pushes use. Clones share all state.
///
/// Other crates cannot reach the parts, so a handler cannot use `stored_samples` to bypass an access policy.
#[derive(Clone)]
pub struct PushContext(OpaqueArc<PushParts>);

impl PushContext {
    /// Makes the context of a server.
    pub fn new(parts: PushParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    pub(crate) fn parts(&self) -> &PushParts {
        &self.0
    }

    pub(crate) fn config(&self) -> &Config {
        &self.0.config
    }

    pub(crate) fn limits(&self) -> &TenantLimits {
        &self.0.limits
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.0.clock
    }

    pub(crate) fn registry(&self) -> &Registry {
        &self.0.registry
    }

    pub(crate) fn pool(&self) -> &Pool {
        &self.0.pool
    }

    pub(crate) fn admission(&self) -> &AdmissionState {
        &self.0.admission
    }

    /// See [`PushParts::memory`].
    pub fn memory(&self) -> &ByteBudget {
        &self.0.memory
    }

    /// Whether a tenant may load old data without limits on age and rate. `single-tenant` forbids it where
    /// several tenants share a server, because one of them could take the share of the others.
    pub fn allows_backfill(&self, tenant: &Tenant) -> bool {
        match (self.0.limits)(tenant).backfill.as_str() {
            "always" => true,
            "single-tenant" => !self.0.tenancy.has_several(),
            _ => false,
        }
    }

    /// Notes that a limit has rejected data.
    pub(crate) fn note_rejection(&self, tenant: &Tenant, signal: Signal, limit: LimitKind) {
        (self.0.on_rejection)(tenant, signal, limit);
    }
}
