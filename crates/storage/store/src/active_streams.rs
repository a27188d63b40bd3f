//! Finds the active streams of a tenant in the stored rows, so that neither a restart nor a new leader changes what the limits allow.

use crate::engine::Engine;
use crate::select;
use crate::tenant::TenantState;
use base::{ByteBudget, Result};
use futures_util::FutureExt as _;
use futures_util::future::Shared;
use limits::{IngestionPolicies, Limits};
use model::{Batch, BoxFuture, Deletions, PartialResponse, StreamQuery, TimeRange};
use std::sync::Arc;
use std::time::Duration;

/// If this node has received no batch of a tenant for this long, another node of the cluster may have
/// admitted streams in the meantime, so the search is repeated.
const QUIET_NS: i64 = 5 * base::unit::SECOND_NS;

/// Maximum time that new streams wait for a search. It is longer than the two seconds that an unresponsive
/// node adds to a query.
const WAIT_MAX: Duration = Duration::from_millis(2500);

impl Engine {
    /// Loads the active streams of `tenant` from the stored data, if `batch` has a new stream that counts
    /// towards a limit.
    ///
    /// Concurrent pushes share one search and wait for it for at most `WAIT_MAX`. After that wait, no further
    /// search starts unless the store is replicated and the tenant has been quiet for `QUIET_NS`.
    pub async fn find_active_streams(
        self: &Arc<Self>,
        tenant: &Arc<TenantState>,
        batch: &Batch,
        (limits, policies): (&Limits, &IngestionPolicies),
    ) {
        let wait = {
            let mut search = tenant.admission.search.lock();
            let now_ns = self.clock.monotonic_ns();
            let has_ended = |wait: &Shared<_>| wait.clone().now_or_never().is_some();
            if self.is_copied && now_ns - std::mem::replace(&mut search.batch_ns, now_ns) > QUIET_NS {
                search.wait.take_if(|wait| has_ended(wait));
            }
            if search.wait.as_ref().is_some_and(has_ended)
                || !tenant.admission.counts_new_stream(batch, limits, policies)
            {
                return;
            }
            search.wait.get_or_insert_with(|| self.start_search(tenant, policies)).clone()
        };
        wait.await;
    }

    fn start_search(
        self: &Arc<Self>,
        tenant: &Arc<TenantState>,
        policies: &IngestionPolicies,
    ) -> Shared<BoxFuture<'static, ()>> {
        let engine = self.clone();
        let tenant = tenant.clone();
        let policies = policies.clone();
        let search = base::task::spawn_job("active_streams", async move {
            let partial = PartialResponse::default();
            let searched = engine.search_streams(&tenant, policies, &partial).await;
            if let Some(problem) = searched.err().map(|error| error.to_string()).or(partial.reasons().pop()) {
                tracing::warn!(
                    tenant = %tenant.name, signal = engine.signal.name(), problem,
                    "cannot find all active streams in the stored data; the others count as new when they return"
                );
            }
        });
        tokio::time::timeout(WAIT_MAX, search).map(drop).boxed().shared()
    }

    async fn search_streams(
        self: &Arc<Self>,
        tenant: &Arc<TenantState>,
        policies: IngestionPolicies,
        partial: &PartialResponse,
    ) -> Result<()> {
        let signal = self.signal;
        let now_ns = self.clock.now_ns();
        let range =
            TimeRange::new(now_ns.saturating_sub(self.config.ingester.chunk_idle_period.ns()), i64::MAX);
        let budget = ByteBudget::new("search for active streams", self.memory.query_bytes);
        let query = StreamQuery::new(tenant.name.clone(), signal, range, budget);
        let query = StreamQuery { completeness: partial.completeness(), ..query };
        let found = select::streams(self, query, Deletions::default()).await?;
        let owner = tenant.clone();
        let register = move || {
            let streams = found.iter().filter_map(|stats| {
                let last_ns = stats.runs.iter().map(|run| run.max_ns).max()?;
                Some((stats.stream.labels.as_ref(), stats.stream.fingerprint, last_ns.min(now_ns)))
            });
            owner.admission.register_stored(signal, streams, &policies)
        };
        tenant.count_new_streams(self.pool.run(register).await?);
        Ok(())
    }
}
