//! Decides which queries may run while all cores are busy. It has no clock and no threads, so tests can simulate any load.
//!
//! Busy time is charged in equal parts to the queries that are running, so it does not matter whether a query spends its turn on scanning,
//! planning or evaluating. As in fair queuing, each query and each tenant has a *position* (a virtual time). It starts just after the
//! lowest position of the others, and grows with the charged time. The lowest positions get the turns, so a waiting query eventually comes
//! to the front.

use std::time::Duration;

/// A query counts as short until it has been charged this much time.
const SHORT: Duration = Duration::from_millis(100);

/// Positions within the same slice count as equal, and the older query then goes first. With shorter slices,
/// turns would change so often that all queries would have queued jobs at once.
const SLICE: Duration = Duration::from_millis(40);

/// Maximum distance by which a position may exceed the lowest one. It bounds how long a query waits after
/// doing work that could not be interrupted.
const LEAD_MAX: Duration = Duration::from_secs(1);

/// Number of threads that one long query keeps busy.
const THREADS_PER_LONG_QUERY: usize = 4;

/// The running queries and their tenants.
#[derive(Default)]
pub struct Schedule {
    /// The oldest query comes first.
    queries: Vec<Query>,
    tenants: Vec<Tenant>,
    next_id: u64,
}

struct Query {
    id: u64,
    /// Index in [`Schedule::tenants`].
    tenant: usize,
    /// Position among the queries of the tenant.
    position: Duration,
    charged: Duration,
    has_turn: bool,
    is_waiting: bool,
}

struct Tenant {
    name: String,
    position: Duration,
}

impl Schedule {
    /// Adds a query of the tenant `name`, and returns its id.
    pub fn add(&mut self, name: &str) -> u64 {
        let tenant = self.tenants.iter().position(|tenant| tenant.name == name).unwrap_or_else(|| {
            self.tenants
                .push(Tenant { name: name.to_owned(), position: next_slice(self.least_tenant_position()) });
            self.tenants.len() - 1
        });
        let id = self.next_id;
        let position = next_slice(self.least_position(tenant));
        self.next_id += 1;
        self.queries.push(Query {
            id,
            tenant,
            position,
            charged: Duration::ZERO,
            has_turn: false,
            is_waiting: false,
        });
        id
    }

    /// Removes the query `id`, and its tenant if that has no other.
    pub fn remove(&mut self, id: u64) {
        let Some(at) = self.queries.iter().position(|query| query.id == id) else { return };
        let tenant = self.queries.remove(at).tenant;
        if self.queries.iter().all(|query| query.tenant != tenant) {
            self.tenants.remove(tenant);
            self.queries.iter_mut().filter(|query| query.tenant > tenant).for_each(|query| query.tenant -= 1);
        }
    }

    /// Charges the running queries for `time` during which the cores were busy. A query is also charged for a turn that it does not use, or
    /// it would keep the turn forever.
    pub fn charge(&mut self, time: Duration) {
        let goes_on = |query: &Query| query.has_turn || !query.is_waiting;
        let share = time / self.queries.iter().filter(|query| goes_on(query)).count().max(1) as u32;
        let tenant_position_max = self.least_tenant_position() + LEAD_MAX;
        let positions_max =
            Vec::from_iter((0..self.tenants.len()).map(|at| self.least_position(at) + LEAD_MAX));
        for query in self.queries.iter_mut().filter(|query| goes_on(query)) {
            let tenant = &mut self.tenants[query.tenant];
            tenant.position = (tenant.position + share).min(tenant_position_max);
            query.position = (query.position + share).min(positions_max[query.tenant]);
            query.charged += share;
        }
    }

    /// Whether the query `id` may continue although all `threads` are busy. If not, it is marked as waiting.
    pub fn may_go_on(&mut self, id: u64, threads: usize) -> bool {
        self.give_turns(threads);
        self.queries.iter_mut().find(|query| query.id == id).is_none_or(|query| {
            query.is_waiting = !query.has_turn;
            query.has_turn
        })
    }

    /// Records that the query `id` continues because a thread is free.
    pub fn go_on(&mut self, id: u64) {
        self.queries.iter_mut().filter(|query| query.id == id).for_each(|query| query.is_waiting = false);
    }

    /// Hands out turns in order of tenant position, then of query position. Short queries have their own
    /// turns, at most one per thread, so they never wait for a long query. Long queries get as many turns as
    /// short ones, and thus half of the time, but at least one turn per `THREADS_PER_LONG_QUERY` threads.
    fn give_turns(&mut self, threads: usize) {
        let mut order = Vec::from_iter(self.queries.iter_mut());
        order.sort_by_key(|query| {
            (slice(self.tenants[query.tenant].position), query.tenant, slice(query.position))
        });
        let mut short_turns = order.iter().filter(|query| query.charged < SHORT).count().min(threads);
        let mut long_turns = short_turns.max(threads.div_ceil(THREADS_PER_LONG_QUERY));
        for query in order {
            let turns = if query.charged < SHORT { &mut short_turns } else { &mut long_turns };
            query.has_turn = *turns > 0;
            *turns = turns.saturating_sub(1);
        }
    }

    fn least_tenant_position(&self) -> Duration {
        self.tenants.iter().map(|tenant| tenant.position).min().unwrap_or_default()
    }

    fn least_position(&self, tenant: usize) -> Duration {
        let own = self.queries.iter().filter(|query| query.tenant == tenant);
        own.map(|query| query.position).min().unwrap_or_default()
    }
}

fn slice(position: Duration) -> u128 {
    position.as_nanos() / SLICE.as_nanos()
}

/// Start of the next slice after `position`. New queries begin there: if they joined the current slice, a steady stream of them could
/// starve the others.
fn next_slice(position: Duration) -> Duration {
    position + SLICE - Duration::from_nanos((position.as_nanos() % SLICE.as_nanos()) as u64)
}

#[cfg(test)]
mod tests;
