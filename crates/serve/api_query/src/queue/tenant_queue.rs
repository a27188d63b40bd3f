//! Tracks one tenant's waiting queries and the number of its running queries.

use crate::queue::QuerySlot;
use crate::resources::TenantResources;
use api_common::context::Context;
use std::collections::VecDeque;
use std::sync::Arc;
use tokio::sync::oneshot;

/// Number of queries that may run at the same time.
#[derive(Clone, Copy)]
pub struct Slots {
    /// Slots shared by all queries. The same number of extra slots is reserved for tenants that have no running query.
    pub count: usize,
}

/// Queue of one tenant, or of several that are queried together.
pub struct TenantQueue {
    /// Waiting requests in arrival order. A request's channel is closed if its client has disconnected.
    pub waiting: VecDeque<oneshot::Sender<QuerySlot>>,
    /// Number of running queries.
    pub running: usize,
    /// Memory and compute threads that the queries share.
    pub resources: Arc<TenantResources>,
    /// Sequence number of this tenant's most recently started query. The sequence is shared by all tenants.
    last_started: u64,
}

impl TenantQueue {
    /// An empty queue.
    pub fn new(context: &Context) -> Self {
        let resources = Arc::new(TenantResources::new(context));
        Self { waiting: VecDeque::new(), running: 0, resources, last_started: 0 }
    }

    /// Number of requests whose clients still wait.
    pub fn waiting_count(&mut self) -> usize {
        self.waiting.retain(|request| !request.is_closed());
        self.waiting.len()
    }

    /// Whether there are waiting requests, running queries or unread replies.
    pub fn is_in_use(&self) -> bool {
        self.running > 0 || !self.waiting.is_empty() || self.resources.memory.used_bytes() > 0
    }

    /// Whether a waiting request may start while `running` queries run in total. If the tenant is short of memory, its further queries
    /// wait, because they can succeed one at a time but would be rejected if run together.
    pub fn may_start(&self, slots: Slots, running: usize) -> bool {
        let memory = &self.resources.memory;
        !self.waiting.is_empty()
            && match self.running {
                0 => running < 2 * slots.count,
                _ => running < slots.count && memory.used_bytes() < memory.limit_bytes() / 2,
            }
    }

    /// Sort key by which the next tenant is chosen, lowest first: the tenant with the fewest running queries,
    /// and among these the one that has gone longest without starting a query.
    pub fn rank(&self) -> (usize, u64) {
        (self.running, self.last_started)
    }

    /// Removes the first request whose client still waits.
    pub fn next_request(&mut self) -> Option<oneshot::Sender<QuerySlot>> {
        while let Some(request) = self.waiting.pop_front() {
            if !request.is_closed() {
                return Some(request);
            }
        }
        None
    }

    /// Counts a query as running. `number` increases with each query that starts, across all tenants.
    pub fn start(&mut self, number: u64) {
        self.running += 1;
        self.last_started = number;
    }
}
