//! Turns at reading. All tenants share the compute threads of the stores, where jobs wait in one line. So while jobs wait,
//! only as many queries read on as there are threads: those that have used the threads least, and before them those of
//! tenants whose queries together have used them least. A short query then finds a short line.

use crate::query::resources::TenantResources;
use base::Result;
use futures_util::StreamExt as _;
use hashbrown::HashMap;
use model::{
    BoxFuture, Completeness, Estimate, RunStream, ScanStats, Select, Selection, StreamQuery, StreamStats,
    TimeRange,
};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Longest time that a query waits for its turn. It is bounded because the other queries may be waiting for the bucket and using
/// no threads, which cannot be known in advance.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Time between two looks whether it is the query's turn.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Queries that run. Clones share the list.
#[derive(Clone, Default)]
pub struct Readers(Arc<Mutex<Vec<Arc<Reader>>>>);

/// Use of the stores' threads by one query.
struct Reader {
    tenants: String,
    used_ns: AtomicU64,
}

/// Place of a query in the order of reading, until it is dropped.
pub struct ReadingTurn {
    readers: Readers,
    reader: Arc<Reader>,
    tenant: Arc<TenantResources>,
}

impl Readers {
    /// Adds a query of `tenants`.
    pub fn add(&self, tenant: Arc<TenantResources>, tenants: &str) -> ReadingTurn {
        let reader = Arc::new(Reader { tenants: tenants.to_owned(), used_ns: AtomicU64::new(0) });
        self.0.lock().push(reader.clone());
        ReadingTurn { readers: self.clone(), reader, tenant }
    }

    /// Number of queries that read before `reader`.
    fn count_before(&self, reader: &Arc<Reader>) -> usize {
        let readers = self.0.lock();
        let used = |reader: &Reader| reader.used_ns.load(Ordering::Relaxed);
        let mut used_by_tenant: HashMap<&str, u64> = HashMap::new();
        for one in readers.iter() {
            *used_by_tenant.entry(&one.tenants).or_default() += used(one);
        }
        let rank = |one: &Reader| (used_by_tenant.get(one.tenants.as_str()).copied(), used(one));
        let own = rank(reader);
        // The older one of two equal queries reads first.
        let earlier =
            readers.iter().take_while(|one| !Arc::ptr_eq(one, reader)).filter(|one| rank(one) == own);
        readers.iter().filter(|one| rank(one) < own).count() + earlier.count()
    }
}

impl ReadingTurn {
    /// Waits until the query may read on. `stats` are those of its reading so far.
    async fn wait(&self, stats: &ScanStats) {
        let pool = self.tenant.store_pool();
        if !pool.is_congested() {
            return;
        }
        self.reader.used_ns.fetch_max(stats.scan_ns.load(Ordering::Relaxed), Ordering::Relaxed);
        let started = Instant::now();
        while pool.is_congested()
            && self.readers.count_before(&self.reader) >= pool.threads()
            && started.elapsed() < WAIT_MAX
        {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

impl Drop for ReadingTurn {
    fn drop(&mut self) {
        self.readers.0.lock().retain(|reader| !Arc::ptr_eq(reader, &self.reader));
    }
}

/// A store that one query reads in turns with others.
pub struct TurnSelect {
    pub store: Arc<dyn Select>,
    /// Turn of the query.
    pub turn: Arc<ReadingTurn>,
    /// Time before which `max_query_lookback` lets the query read nothing, also not by windows, offsets or subqueries.
    pub oldest_ns: i64,
    /// Says what happens when data may be missing.
    pub completeness: Completeness,
}

impl TurnSelect {
    fn clip(&self, range: &mut TimeRange) {
        range.start_ns = range.start_ns.max(self.oldest_ns.min(range.end_ns));
    }
}

impl Select for TurnSelect {
    fn select(&self, mut selection: Selection) -> RunStream {
        self.clip(&mut selection.range);
        selection.completeness = selection.completeness.or(&self.completeness);
        let (turn, stats) = (self.turn.clone(), selection.stats.clone());
        let runs = self.store.select(selection);
        Box::pin(futures_util::stream::unfold((runs, turn, stats), async |(mut runs, turn, stats)| {
            turn.wait(&stats).await;
            let run = runs.next().await?;
            Some((run, (runs, turn, stats)))
        }))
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
