//! The query queue. It limits concurrent queries, waiting requests, and the time and memory of each query.
//!
//! Scheduling is fair across tenants: among tenants with waiting requests, the one with the fewest running queries goes next. A tenant with
//! no running query does not wait for other tenants' long queries.

mod tenant_queue;

use crate::limits;
use crate::reply::ReplyMemory;
use crate::resources::turns::Readers;
use crate::resources::{QueryResources, TenantResources};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::request_resources::SMALL_BODY_BYTES_MAX;
use api_common::shutdown::ShutdownSignal;
use api_common::tenant::Tenants;
use axum::body::{Body, Bytes, HttpBody as _};
use axum::extract::{FromRequestParts as _, Request, State};
use axum::middleware::Next;
use base::Lease;
use futures_util::StreamExt as _;
use hashbrown::HashMap;
use http::StatusCode;
use http_body_util::BodyExt as _;
use model::go_regex;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tenant_queue::{Slots, TenantQueue};
use tokio::sync::oneshot;

/// Message of the 503 response for queries that are aborted by a shutdown.
const STOPPING_TEXT: &str = "the server is stopping; retry when it has started";

/// Size of a body beyond which the rest is left to the handler, which refuses a query that large.
const BODY_BYTES_MAX: usize = 10 << 20;

/// Running queries, and requests that wait until they may run. Clones share them.
#[derive(Clone)]
pub struct QueryQueue(Arc<Inner>);

struct Inner {
    context: Context,
    slots: Slots,
    state: Mutex<QueueState>,
    readers: Readers,
    /// The tenants of each running export.
    exports: Mutex<Vec<String>>,
}

#[derive(Default)]
struct QueueState {
    /// Number of running queries.
    running: usize,
    /// Number of queries that were started so far.
    started: u64,
    /// The queues, keyed by the string form of the request's [`Tenants`].
    tenants: HashMap<String, TenantQueue>,
}

/// Permission to run a query. The next one starts when it is dropped.
pub struct QuerySlot {
    queue: QueryQueue,
    tenants: String,
    resources: Arc<TenantResources>,
}

impl QueryQueue {
    /// An empty queue with `querier.max_concurrent` slots.
    pub fn new(context: &Context) -> Self {
        let slots = Slots { count: context.config().querier.max_concurrent.max(1) };
        let context = context.clone();
        let state = Mutex::default();
        Self(Arc::new(Inner {
            context,
            slots,
            state,
            readers: Readers::default(),
            exports: Mutex::default(),
        }))
    }

    /// Waits for the turn of `tenants`.
    ///
    /// # Errors
    /// 429 when `max_outstanding_per_tenant` requests of the same tenants wait already.
    async fn slot(&self, tenants: &Tenants) -> HttpResult<QuerySlot> {
        let (sender, slot) = oneshot::channel();
        self.enqueue(tenants.to_string(), sender)?;
        self.start_queries();
        slot.await.map_err(|_| HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, "the query queue is closed"))
    }

    fn enqueue(&self, tenants: String, request: oneshot::Sender<QuerySlot>) -> HttpResult<()> {
        let mut state = self.0.state.lock();
        // Drop the queues that are no longer in use whenever a new one is added.
        if !state.tenants.contains_key(&tenants) {
            state.tenants.retain(|_, queue| queue.is_in_use());
        }
        let queue = state.tenants.entry(tenants).or_insert_with(|| TenantQueue::new(&self.0.context));
        if queue.waiting_count() >= self.0.context.config().tuning.max_outstanding_per_tenant {
            return Err(HttpError::new(StatusCode::TOO_MANY_REQUESTS, "too many outstanding requests"));
        }
        queue.waiting.push_back(request);
        Ok(())
    }

    /// Starts waiting queries as far as there are slots for them.
    fn start_queries(&self) {
        while let Some((request, slot)) = self.take_next() {
            // If the client has just disconnected, the slot is dropped and passes to the next request.
            let _ = request.send(slot);
        }
    }

    /// Takes the next request that may start from its queue.
    fn take_next(&self) -> Option<(oneshot::Sender<QuerySlot>, QuerySlot)> {
        let mut state = self.0.state.lock();
        let QueueState { running, started, tenants } = &mut *state;
        loop {
            let startable = tenants.iter_mut().filter(|(_, queue)| queue.may_start(self.0.slots, *running));
            let (name, queue) = startable.min_by_key(|(_, queue)| queue.rank())?;
            let Some(request) = queue.next_request() else { continue };
            *running += 1;
            *started += 1;
            queue.start(*started);
            let resources = queue.resources.clone();
            return Some((request, QuerySlot { queue: self.clone(), tenants: name.clone(), resources }));
        }
    }
}

/// The query slot of an export, which keeps streaming after its handler has returned.
pub struct ExportSlot(Arc<QuerySlot>);

impl QuerySlot {
    /// Keeps the slot for an export. Exports are slow, so together they get at most half of the slots, and one tenant's exports at most a
    /// quarter.
    ///
    /// # Errors
    /// 429 when too many exports run.
    pub fn keep_for_export(self: Arc<Self>) -> HttpResult<ExportSlot> {
        let slots = self.queue.0.slots.count;
        let own_max = slots.div_ceil(4);
        let all_max = slots.div_ceil(2);
        let mut exports = self.queue.0.exports.lock();
        if exports.len() >= all_max
            || exports.iter().filter(|tenants| **tenants == self.tenants).count() >= own_max
        {
            let text = format!(
                "too many exports are running (limits: {own_max} per tenant, {all_max} in total); wait until one has ended, or raise \
                 querier.max_concurrent"
            );
            return Err(HttpError::new(StatusCode::TOO_MANY_REQUESTS, text));
        }
        exports.push(self.tenants.clone());
        drop(exports);
        Ok(ExportSlot(self))
    }
}

impl Drop for ExportSlot {
    fn drop(&mut self) {
        let mut exports = self.0.queue.0.exports.lock();
        if let Some(at) = exports.iter().position(|tenants| *tenants == self.0.tenants) {
            exports.swap_remove(at);
        }
    }
}

impl Drop for QuerySlot {
    fn drop(&mut self) {
        let mut state = self.queue.0.state.lock();
        state.running -= 1;
        if let Some(queue) = state.tenants.get_mut(&self.tenants) {
            queue.running -= 1;
        }
        drop(state);
        self.queue.start_queries();
    }
}

/// Middleware that reads the body and waits for a slot, then runs the handler until it responds, the tenant's
/// `query_timeout` is over, the client leaves or the server stops.
pub async fn wait_for_slot(State(queue): State<QueryQueue>, request: Request, next: Next) -> HttpResult {
    let shutdown = request.extensions().get().cloned().unwrap_or_else(ShutdownSignal::never);
    until_shutdown(shutdown, run(queue, request, next)).await
}

async fn until_shutdown(mut shutdown: ShutdownSignal, query: impl Future<Output = HttpResult>) -> HttpResult {
    tokio::select! {
        response = query => response,
        () = shutdown.wait() => Err(HttpError::new(StatusCode::SERVICE_UNAVAILABLE, STOPPING_TEXT)),
    }
}

async fn run(queue: QueryQueue, request: Request, next: Next) -> HttpResult {
    let (mut parts, body) = request.into_parts();
    let tenants = Tenants::from_request_parts(&mut parts, &queue.0.context).await?;
    let limits = limits::strictest(queue.0.context.limits(), &tenants);
    let timeout = limits.query_timeout.duration();
    // The body comes before the slot, so that a stalled client holds up no other query.
    let tenant = tenants.all().first().ok_or_else(|| base::Error::bug("a query without a tenant"))?;
    let mut body_memory = queue.0.context.request_resources(tenant).memory.lease(0)?;
    let body = within(timeout, read_body(body, &mut body_memory)).await??;
    let arrived = Instant::now();
    let slot = Arc::new(queue.slot(&tenants).await?);
    let resources = QueryResources::new(&slot.resources, &limits, &queue.0.readers, &slot.tenants);
    let memory = ReplyMemory(resources.reply_memory.clone());
    let regex_memory = resources.memory.lease(0)?;
    parts.extensions.insert(resources.with_queue_time(arrived.elapsed()));
    // The reference is weak, so that the slot outlives the handler only if an export keeps it.
    parts.extensions.insert(Arc::downgrade(&slot));
    let response = go_regex::leasing(regex_memory, next.run(Request::from_parts(parts, body)));
    let mut response = within(timeout, response).await?;
    response.extensions_mut().insert(memory);
    Ok(response)
}

/// Returns `body` once all of it has arrived. A small one takes no `memory`, so that it can wait while queries use all of that.
async fn read_body(mut body: Body, memory: &mut Lease) -> HttpResult<Body> {
    let mut content = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame =
            frame.map_err(|error| HttpError::bad_request(format!("cannot read the request: {error}")))?;
        content.extend_from_slice(&frame.into_data().unwrap_or_default());
        if content.len() as u64 > SMALL_BODY_BYTES_MAX {
            memory.resize(content.capacity() as u64)?;
        }
        if content.len() > BODY_BYTES_MAX && !body.is_end_stream() {
            let start = futures_util::stream::iter([Ok(Bytes::from(content))]);
            return Ok(Body::from_stream(start.chain(body.into_data_stream())));
        }
    }
    Ok(Body::from(content))
}

/// Ends `query` after `timeout`, unless that is zero.
async fn within<T>(timeout: Duration, query: impl Future<Output = T>) -> HttpResult<T> {
    if timeout.is_zero() {
        return Ok(query.await);
    }
    tokio::time::timeout(timeout, query).await.map_err(|_| HttpError::timed_out())
}

#[cfg(test)]
mod tests;
