//! Memory and concurrency limits for the requests that read or change a tenant's objects, such as rules and dashboards. Like queries, these
//! requests use `trefoil.query_memory`, so a tenant whose objects have reached their limit can still list and delete them.

use base::budget::Refusal;
use base::{ByteBudget, Error, ErrorKind, Lease, Result};
use model::Tenant;
use parking_lot::Mutex;
use quota::ObjectKind;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const TENANT_IS_BUSY: Refusal = Refusal {
    kind: ErrorKind::Unavailable,
    advice: "retry when other requests of the tenant have ended; trefoil.query_memory sets the limit",
};

/// Number of tenant entries at which the entries of idle tenants are evicted.
const TENANTS_MAX: usize = 1024;

/// Number of concurrent requests allowed per tenant and object kind. A large request counts as several.
const TURNS: u32 = 8;

/// Number of small Pushgateway pushes that a tenant may run at a time. It is large, because waiting pushes share one write to the bucket,
/// and their memory counts against the push budget.
const PUSH_GROUP_TURNS: u32 = 512;

/// Estimated memory use of a parsed body, as a multiple of its encoded size.
const PARSED_FACTOR: u64 = 32;

/// Bodies up to this size do not count against the memory budget, so that alerts and silences are accepted even while queries exhaust it.
pub const SMALL_BODY_BYTES_MAX: u64 = 256 << 10;

/// Resources that the requests of one tenant share.
pub struct RequestResources {
    /// Memory for bodies, and for lists until their clients have read them.
    pub memory: ByteBudget,
    /// Semaphores that limit concurrent requests, indexed by object kind and then by whether the body is
    /// large. Each kind has its own, so that alerts do not wait for dashboards. Large bodies are separate
    /// from small ones, because a large body may still be arriving while it holds its permit.
    turns: [[Arc<Semaphore>; 2]; ObjectKind::ALL.len()],
}

/// A permit to read and handle a request body. Dropping it lets the next request start.
pub struct Turn {
    _resources: Arc<RequestResources>,
    _permit: OwnedSemaphorePermit,
    _memory: Option<Lease>,
}

impl RequestResources {
    /// Waits until a request about `kind` with `body_bytes` may run. The large requests of one kind take at most half of the memory.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] while other requests or queries use up the memory.
    pub async fn take_turn(self: Arc<Self>, kind: ObjectKind, body_bytes: u64) -> Result<Turn> {
        let share_bytes = (self.memory.limit_bytes() / 2).max(1);
        let bytes = body_bytes.saturating_mul(PARSED_FACTOR).min(share_bytes);
        // A request takes permits in proportion to its share of that memory, and at least one.
        let turns = bytes.saturating_mul(TURNS.into()).div_ceil(share_bytes).clamp(1, TURNS.into()) as u32;
        let is_large = body_bytes > SMALL_BODY_BYTES_MAX;
        let permit = self.turns[kind as usize][usize::from(is_large)].clone().acquire_many_owned(turns).await;
        let permit = permit.map_err(|_| Error::bug("the turns of requests are closed"))?;
        let memory = is_large.then(|| self.memory.lease(bytes)).transpose()?;
        Ok(Turn { _resources: self, _permit: permit, _memory: memory })
    }
}

/// The resources of all tenants. This state is classified as [`tenant_state::StateKind::Counters`].
#[derive(Default)]
pub(crate) struct RequestResourcesByTenant(Mutex<HashMap<Tenant, Arc<RequestResources>>>);

impl RequestResourcesByTenant {
    /// The resources of `tenant`, with half of `query_memory`.
    pub fn of(&self, tenant: &Tenant, query_memory: &ByteBudget) -> Arc<RequestResources> {
        let mut tenants = self.0.lock();
        if tenants.len() >= TENANTS_MAX && !tenants.contains_key(tenant) {
            tenants.retain(|_, known| Arc::strong_count(known) > 1 || known.memory.used_bytes() > 0);
        }
        let new = || {
            let memory =
                query_memory.part("tenant's request", query_memory.limit_bytes() / 2, TENANT_IS_BUSY);
            Arc::new(RequestResources {
                memory,
                turns: ObjectKind::ALL.map(|kind| {
                    let small = if kind == ObjectKind::PushGroup { PUSH_GROUP_TURNS } else { TURNS };
                    [small, TURNS].map(|turns| Arc::new(Semaphore::new(turns as usize)))
                }),
            })
        };
        tenants.entry(tenant.clone()).or_insert_with(new).clone()
    }
}
