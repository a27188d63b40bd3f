//! Counts rows on other queriers, so that a query over a long time range is spread over all of them.

use super::Network;
use super::message::{self, CountMessage, RunsHeader};
use crate::member::{Member, Role, State};
use crate::transport::{MESSAGE_BYTES_MAX, Request, Service};
use base::unit::HOUR_NS;
use base::{ByteBudget, Error, Pool, Result};
use bytes::Bytes;
use futures_util::StreamExt as _;
use model::{BoxFuture, PartialResponse, PerSignal, Run, ScanStats, Select, Selection};
use std::sync::Arc;
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Name of the operation that counts rows.
pub const COUNT: &str = "count";

/// Timeout for the count on another querier. After it, this node counts the rows itself.
const COUNT_TIMEOUT: Duration = Duration::from_secs(120);
/// Maximum size of an answer. Counts are usually small, and a larger result is cheaper to compute on the node that needs it.
const ANSWER_BYTES_MAX: usize = MESSAGE_BYTES_MAX / 2;

impl Network {
    /// Members that evaluate queries now.
    fn queriers(&self) -> Vec<Arc<Member>> {
        let view = self.view.borrow().clone();
        let is_querier =
            |member: &Member| member.state == State::Active && member.roles.contains(&Role::Querier);
        let healthy = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
        healthy.filter(|member| is_querier(member)).cloned().collect()
    }

    /// Number of members that evaluate queries now.
    pub fn querier_count(&self) -> usize {
        self.queriers().len()
    }

    /// Sends the count to the querier that caches the blocks of the selection's time range. `None` if that is this node.
    pub fn count(self: Arc<Self>, selection: &Selection) -> Option<BoxFuture<'static, Result<Vec<Run>>>> {
        // Rendezvous hashing: the same tenant and hour always select the same querier while the members stay
        // the same.
        let hour = selection.range.start_ns.div_euclid(HOUR_NS) as u64;
        let tenant = xxh3_64(selection.tenant.as_str().as_bytes());
        let rank =
            |member: &Arc<Member>| xxh3_64_with_seed(member.name.as_bytes(), tenant.wrapping_add(hour));
        let member = self.queriers().into_iter().max_by_key(rank)?;
        if self.view.borrow().is_own(&member.name) {
            return None;
        }
        let body = message::encode_count(selection);
        let stats = selection.stats.clone();
        let completeness = selection.completeness.clone();
        Some(Box::pin(async move {
            let request = Request { operation: COUNT, body: body?, timeout: COUNT_TIMEOUT };
            let answer = self.send(&member.address, request).await?;
            let (header, runs) = self.pool.run(move || message::decode_runs(&answer)).await??;
            stats.add_values(&header.counters);
            header.warnings.into_iter().try_for_each(|warning| completeness.report_missing(warning))?;
            Ok(runs)
        }))
    }
}

/// Answers the operation [`COUNT`].
pub struct CountService {
    stores: PerSignal<Arc<dyn Select>>,
    pool: Pool,
}

impl CountService {
    /// Counts in `stores`.
    pub fn new(stores: PerSignal<Arc<dyn Select>>, pool: Pool) -> Self {
        Self { stores, pool }
    }
}

impl Service for CountService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let message: CountMessage = message::decode_count(&body)?;
            let stats = Arc::<ScanStats>::default();
            let budget = ByteBudget::new("query", message.memory_bytes);
            let selection = message.into_selection(budget.clone(), stats.clone())?;
            let partial = PartialResponse::default();
            let selection = Selection { completeness: partial.completeness(), ..selection };
            let mut runs = self.stores[selection.signal].select(selection);
            let mut encoded = Vec::new();
            let mut count = 0;
            while let Some(run) = runs.next().await {
                message::encode_run(run?, &mut encoded);
                count += 1;
                if encoded.len() > ANSWER_BYTES_MAX {
                    return Err(Error::unavailable("the counts are too many for an answer to another node"));
                }
            }
            let header = RunsHeader { counters: stats.values(), warnings: partial.reasons(), runs: count };
            self.pool.run(move || message::encode_runs(&header, &encoded)).await?
        })
    }
}
