//! Lets queries take turns at reading. The compute threads run jobs in order of arrival. While jobs are queued, only the queries that have
//! the turn in the [`schedule`] get more rows. The other queries soon run out of jobs, so the queue stays short for a new query.

mod schedule;

use crate::resources::TenantResources;
use base::{Error, Result};
use futures_util::{FutureExt as _, StreamExt as _};
use model::{
    BoxFuture, Completeness, Estimate, PartialResponse, RunStream, Select, Selection, StreamQuery,
    StreamStats, TimeRange,
};
use parking_lot::Mutex;
use schedule::Schedule;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Poll, ready};
use std::time::Duration;
use tokio::time::{Instant, Sleep};

/// Interval at which a waiting query checks the schedule.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A turn stays valid this long without another check of the schedule, because a query may read a thousand runs in that time.
const GRANT: Duration = Duration::from_millis(1);

/// Maximum time that one check charges to the queries in the schedule. A longer gap between checks means that
/// the threads were not busy throughout.
const CHARGE_MAX: Duration = Duration::from_millis(20);

/// The currently running queries. Clones share the same state.
#[derive(Clone, Default)]
pub struct Readers(Arc<Mutex<ReadersState>>);

#[derive(Default)]
struct ReadersState {
    schedule: Schedule,
    /// Time at which a query last found the threads busy.
    charged_until: Option<Instant>,
}

/// A query's entry in the schedule. Dropping it removes the entry.
pub struct ReadingTurn {
    readers: Readers,
    id: u64,
    tenant: Arc<TenantResources>,
    is_waiting: AtomicBool,
}

impl Readers {
    /// Adds a query of `tenants`.
    pub fn add(&self, tenant: Arc<TenantResources>, tenants: &str) -> ReadingTurn {
        let id = self.0.lock().schedule.add(tenants);
        ReadingTurn { readers: self.clone(), id, tenant, is_waiting: AtomicBool::new(false) }
    }
}

impl ReadingTurn {
    /// Whether the query may read on. `granted` is the time at which the caller last got the turn.
    fn may_read(&self, granted: &mut Option<Instant>) -> bool {
        // The queries that have the turn may be waiting for the bucket, so any query may use a free thread.
        if !self.tenant.is_congested() {
            if self.is_waiting.swap(false, Ordering::Relaxed) {
                self.readers.0.lock().schedule.go_on(self.id);
            }
            return true;
        }
        let now = Instant::now();
        if granted.is_some_and(|granted| now < granted + GRANT) {
            return true;
        }
        let mut readers = self.readers.0.lock();
        // Charge the time since the previous check, by any query, before asking whose turn it is.
        let busy = readers.charged_until.map_or(Duration::ZERO, |until| now.saturating_duration_since(until));
        readers.charged_until = readers.charged_until.max(Some(now));
        readers.schedule.charge(busy.min(CHARGE_MAX));
        let has_turn = readers.schedule.may_go_on(self.id, self.tenant.threads());
        self.is_waiting.store(!has_turn, Ordering::Relaxed);
        *granted = has_turn.then_some(now);
        has_turn
    }

    /// Wraps `runs` so that it is polled only during the query's turns. This also pauses a scan that finds no rows, provided that the scan
    /// wakes its reader.
    fn in_turns(self: Arc<Self>, mut runs: RunStream) -> RunStream {
        let mut granted = None;
        let mut pause = None::<Pin<Box<Sleep>>>;
        Box::pin(futures_util::stream::poll_fn(move |context| -> Poll<_> {
            loop {
                if let Some(pause) = &mut pause {
                    ready!(pause.poll_unpin(context));
                }
                pause = (!self.may_read(&mut granted)).then(|| Box::pin(tokio::time::sleep(POLL_INTERVAL)));
                if pause.is_none() {
                    return runs.poll_next_unpin(context);
                }
            }
        }))
    }
}

impl Drop for ReadingTurn {
    fn drop(&mut self) {
        self.readers.0.lock().schedule.remove(self.id);
    }
}

/// A store that one query reads in turns with others.
pub struct TurnSelect {
    pub store: Arc<dyn Select>,
    /// Turn of the query.
    pub turn: Arc<ReadingTurn>,
    /// The oldest timestamp that `max_query_lookback` allows. The query cannot read earlier data, even through windows, offsets or
    /// subqueries.
    pub oldest_ns: i64,
    /// Says what happens when data may be missing.
    pub completeness: Completeness,
}

impl TurnSelect {
    fn clip(&self, range: &mut TimeRange) {
        range.start_ns = range.start_ns.max(self.oldest_ns.min(range.end_ns));
    }
}

/// Selects for a response that has no place for warnings, such as an export. Unlike the read of a rule, it also fails at a
/// [doubt](Completeness::report_doubt).
fn select_without_doubt(store: &dyn Select, mut selection: Selection) -> RunStream {
    let partial = PartialResponse::default();
    selection.completeness = partial.completeness();
    let mut runs = store.select(selection);
    let mut has_failed = false;
    Box::pin(futures_util::stream::poll_fn(move |context| {
        if has_failed {
            return Poll::Ready(None);
        }
        let next = ready!(runs.poll_next_unpin(context));
        let reason = partial.reasons().into_iter().chain(partial.doubts()).next();
        has_failed = reason.is_some();
        Poll::Ready(reason.map(|reason| Err(Error::unavailable(reason))).or(next))
    }))
}

impl Select for TurnSelect {
    fn select(&self, mut selection: Selection) -> RunStream {
        self.clip(&mut selection.range);
        selection.completeness = selection.completeness.or(&self.completeness);
        let runs = if selection.completeness.is_required() {
            select_without_doubt(&*self.store, selection)
        } else {
            self.store.select(selection)
        };
        self.turn.clone().in_turns(runs)
    }

    fn streams(&self, mut query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.clip(&mut query.range);
        query.completeness = self.completeness.clone();
        Box::pin(async move {
            let _permit = self.turn.tenant.listings().acquire().await;
            self.store.streams(query).await
        })
    }

    fn label_names(&self, mut query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        self.clip(&mut query.range);
        query.completeness = self.completeness.clone();
        Box::pin(async move {
            let _permit = self.turn.tenant.listings().acquire().await;
            self.store.label_names(query).await
        })
    }

    fn label_values(&self, mut query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        self.clip(&mut query.range);
        query.completeness = self.completeness.clone();
        let name = name.to_owned();
        Box::pin(async move {
            let _permit = self.turn.tenant.listings().acquire().await;
            self.store.label_values(query, &name).await
        })
    }

    fn estimate(&self, mut selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        self.clip(&mut selection.range);
        selection.completeness = self.completeness.clone();
        Box::pin(async move {
            let _permit = self.turn.tenant.listings().acquire().await;
            self.store.estimate(selection).await
        })
    }
}

#[cfg(test)]
mod tests;
