//! Memory and compute threads of queries.

pub(crate) mod turns;

use crate::reply;
use api_common::context::Context;
use base::budget::Refusal;
use base::{ByteBudget, ErrorKind, Pool, Result};
use bytes::Bytes;
use limits::Limits;
use model::{Completeness, Select};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use turns::{Readers, ReadingTurn, TurnSelect};

/// Error for a query that exceeds `max_query_memory`.
const TOO_LARGE: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "query a shorter time range, or fewer streams, series or lines; max_query_memory sets the limit",
};

/// Error for a query that takes all memory that one tenant can use, where that is less than `max_query_memory`.
const TOO_LARGE_FOR_SERVER: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "query a shorter time range, or fewer streams, series or lines; trefoil.query_memory sets the limit",
};

/// Error for a query that finds the memory of its tenant used up by other queries.
const TENANT_IS_BUSY: Refusal = Refusal {
    kind: ErrorKind::Unavailable,
    advice: "retry when other queries of the tenant have ended; trefoil.query_memory sets the limit",
};

/// Maximum size of a result that is encoded inline, without the compute pool.
const SHORT_REPLY_BYTES: u64 = 16 << 10;

/// Resources that all queries of a tenant share.
pub struct TenantResources {
    /// The tenant's memory budget. It is three quarters of the total query memory, so that some is left for other tenants.
    pub memory: ByteBudget,
    /// Threads that evaluate the queries. Other tenants have their own, and the operating system shares the cores.
    pool: Pool,
    /// Threads of the stores, which all tenants share.
    store_pool: Pool,
    /// Limits concurrent stream listings. Each listing occupies a store thread for a long time, so one thread is kept free for other work.
    listings: Semaphore,
}

impl TenantResources {
    /// Resources of a tenant without queries.
    pub fn new(context: &Context) -> Self {
        let memory = context.query_memory();
        Self {
            memory: memory.part("tenant's query", memory.limit_bytes() / 4 * 3, TENANT_IS_BUSY),
            pool: context.pool().sibling(),
            store_pool: context.pool().clone(),
            listings: Semaphore::new((context.pool().threads() - 1).max(1)),
        }
    }

    /// Permits for lists of streams.
    pub fn listings(&self) -> &Semaphore {
        &self.listings
    }

    /// Whether jobs wait for the threads of the stores, or for those that evaluate the tenant's queries.
    pub fn is_congested(&self) -> bool {
        self.store_pool.is_congested() || self.pool.is_congested()
    }

    /// Number of threads in each of the two pools.
    pub fn threads(&self) -> usize {
        self.store_pool.threads()
    }
}

/// Resources of one query. An extension of the request.
#[derive(Clone)]
pub struct QueryResources {
    /// Memory for the evaluation, with the answer.
    pub memory: ByteBudget,
    /// Memory for the encoded reply until its client has read it. This is the tenant's budget instead of the query's, so that a result
    /// within the query's limit can still be sent.
    pub reply_memory: ByteBudget,
    /// Threads that evaluate the query and encode the reply.
    pub pool: Pool,
    /// Time that the request waited for its slot.
    pub queue_time: Duration,
    turn: Arc<ReadingTurn>,
    /// `max_query_lookback`; 0 is no limit.
    lookback_ns: i64,
}

impl QueryResources {
    /// Creates the resources for a query that is about to run. `tenants` is the query's tenant ids as a string.
    pub fn new(tenant: &Arc<TenantResources>, limits: &Limits, readers: &Readers, tenants: &str) -> Self {
        let all = tenant.memory.limit_bytes();
        let (limit_bytes, refusal) = match limits.max_query_memory.0 {
            0 => (all, TOO_LARGE_FOR_SERVER),
            bytes if bytes > all => (all, TOO_LARGE_FOR_SERVER),
            bytes => (bytes, TOO_LARGE),
        };
        Self {
            memory: tenant.memory.part("query", limit_bytes, refusal),
            reply_memory: tenant.memory.clone(),
            pool: tenant.pool.for_work(),
            queue_time: Duration::ZERO,
            turn: Arc::new(readers.add(tenant.clone(), tenants)),
            lookback_ns: limits.max_query_lookback.ns(),
        }
    }

    /// Resources of a query that did not wait in the queue, such as that of a tail.
    pub fn unqueued(context: &Context, limits: &Limits, tenants: &str) -> Self {
        Self::new(&Arc::new(TenantResources::new(context)), limits, &Readers::default(), tenants)
    }

    /// Sets the time that the request waited.
    #[must_use]
    pub fn with_queue_time(self, queue_time: Duration) -> Self {
        Self { queue_time, ..self }
    }

    /// Runs `encode` on a compute thread and returns the encoded reply. `bytes` estimates the memory needed, including the reply. The reply
    /// counts against the budget until the client has read it.
    ///
    /// # Errors
    /// The reply does not fit into the tenant's memory budget.
    pub async fn encode(
        &self,
        bytes: u64,
        encode: impl FnOnce() -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes> {
        self.try_encode(bytes, || Ok(encode())).await
    }

    /// [`QueryResources::encode`] for formats that cannot express every answer.
    ///
    /// # Errors
    /// The error of `encode`; the reply does not fit into the memory of the tenant.
    pub async fn try_encode(
        &self,
        bytes: u64,
        encode: impl FnOnce() -> Result<Vec<u8>> + Send + 'static,
    ) -> Result<Bytes> {
        let mut lease = self.reply_memory.lease(bytes)?;
        let reply = self.pool.run_unless_short(bytes <= SHORT_REPLY_BYTES, encode).await??;
        lease.resize(reply.capacity() as u64)?;
        Ok(reply::counted(reply, lease))
    }

    /// Wraps `store` so that reads take turns with other queries and skip rows that are older than `max_query_lookback` at `now_ns`.
    pub fn in_turns(
        &self,
        store: &Arc<dyn Select>,
        now_ns: i64,
        completeness: Completeness,
    ) -> Arc<dyn Select> {
        let oldest_ns = if self.lookback_ns > 0 { now_ns.saturating_sub(self.lookback_ns) } else { i64::MIN };
        Arc::new(TurnSelect { store: store.clone(), turn: self.turn.clone(), oldest_ns, completeness })
    }
}
