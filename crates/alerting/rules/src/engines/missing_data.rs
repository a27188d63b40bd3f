//! Queries that rules use while some of their data is missing.

use super::{Engines, Scope, with_timeout};
use crate::sources::Source;
use base::Result;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::memory_store::MemoryStore;
use model::sample::{decode_float, is_stale};
use model::{
    BoxFuture, Completeness, Direction, Estimate, METRIC_NAME, MatchOp, Matcher, PartialResponse, Projection,
    Run, RunStream, Select, Selection, StreamQuery, StreamStats, Tenant, TimeRange,
};
use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use stopped_sources::target_id;

/// Wraps a store so that it returns partial results instead of failing.
struct TolerantSelect(Arc<dyn Select>);

impl Select for TolerantSelect {
    fn select(&self, selection: Selection) -> RunStream {
        self.0.select(Selection { completeness: PartialResponse::default().completeness(), ..selection })
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(StreamQuery { completeness: PartialResponse::default().completeness(), ..query })
    }
}

/// Wraps a store so that reads without a response of their own report to `completeness`.
struct ReportingSelect {
    store: Arc<dyn Select>,
    completeness: Completeness,
}

impl Select for ReportingSelect {
    fn select(&self, mut selection: Selection) -> RunStream {
        selection.completeness = selection.completeness.or(&self.completeness);
        self.store.select(selection)
    }

    fn streams(&self, mut query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        query.completeness = query.completeness.or(&self.completeness);
        self.store.streams(query)
    }

    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        self.store.estimate(selection)
    }
}

/// Wraps a store and adds the rows of an overlay, which are newer than the stored rows of their streams.
struct OverlaidSelect {
    store: Arc<dyn Select>,
    overlay: MemoryStore,
}

impl Select for OverlaidSelect {
    fn select(&self, selection: Selection) -> RunStream {
        let TimeRange { start_ns, end_ns } = selection.range;
        let bound_ns = if selection.direction == Direction::Forward { start_ns } else { end_ns };
        let runs = self.store.select(selection.clone()).chain(self.overlay.select(selection));
        Box::pin(runs.map_ok(move |run| Run { bound_ns, ..run }))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(async move {
            let mut streams = by_fingerprint(self.store.streams(query.clone()).await?);
            for stats in self.overlay.streams(query).await? {
                match streams.entry(stats.stream.fingerprint) {
                    Entry::Occupied(known) => known.into_mut().runs.extend(stats.runs),
                    Entry::Vacant(place) => drop(place.insert(stats)),
                }
            }
            Ok(streams.into_values().collect())
        })
    }
}

fn by_fingerprint(streams: Vec<StreamStats>) -> HashMap<u64, StreamStats> {
    streams.into_iter().map(|stats| (stats.stream.fingerprint, stats)).collect()
}

/// Returns the ids of the targets with a failed scrape (`up == 0`) in the selection `all`. A target that went
/// down during a restart got no stale markers.
async fn failing_targets(store: &dyn Select, all: Selection) -> Result<HashSet<u64>> {
    let matchers = vec![Matcher::new(METRIC_NAME, MatchOp::Equal, "up")?];
    let mut runs = store.select(Selection { matchers, ..all });
    let mut targets = HashSet::new();
    while let Some(Run { stream, rows, .. }) = runs.try_next().await? {
        if rows.rows().any(|row| decode_float(row.body) == Some(0.0)) {
            targets.insert(target_id(stream.labels.as_ref()));
        }
    }
    Ok(targets)
}

impl Engines {
    /// The engines that report the doubts of their reads, and the traces that a join has missed, to `doubts`. Missing data still
    /// fails a query.
    pub(crate) fn reporting_doubts(&self, doubts: &PartialResponse) -> Self {
        let stores = self.stores.as_ref().map(|store| -> Arc<dyn Select> {
            Arc::new(ReportingSelect { store: store.clone(), completeness: doubts.required_completeness() })
        });
        let joined = query::join::Stores::new(stores.clone(), self.pool.clone(), self.clock.clone());
        self.with_joined_stores(stores, &joined.reporting_to(doubts.completeness()))
    }

    /// The engines that also read the samples in `overlay`.
    pub(crate) fn with_overlay(&self, overlay: &MemoryStore) -> Self {
        let mut stores = self.stores.clone();
        stores.metrics = Arc::new(OverlaidSelect { store: stores.metrics, overlay: overlay.clone() });
        self.with_stores(stores)
    }

    /// Returns engines that accept partial results. The caller must itself report that data is missing.
    pub(crate) fn tolerating_missing_data(&self) -> Self {
        self.with_stores(
            self.stores.as_ref().map(|store| -> Arc<dyn Select> { Arc::new(TolerantSelect(store.clone())) }),
        )
    }

    /// Finds the streams of `source` that have gone silent. Also returns whether any stream has rows in
    /// `expected`.
    ///
    /// The candidates are the streams with rows in `before`. A candidate is dropped if it has rows in
    /// `expected`, if its last sample is a stale marker, or if its target has a failed scrape in `expected`.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub(crate) async fn silent_streams(
        &self,
        scope: &Scope,
        tenant: &Tenant,
        source: &Source,
        before: TimeRange,
        expected: TimeRange,
    ) -> Result<(Vec<StreamStats>, bool)> {
        let limits = self.limits(scope);
        let store = &self.stores[source.signal];
        let budget = self.budget(&limits);
        let search = async {
            let range = TimeRange::new(before.start_ns, before.end_ns.max(expected.start_ns));
            let query = StreamQuery {
                matchers: source.matchers.clone(),
                ..StreamQuery::new(tenant.clone(), source.signal, range, budget.clone())
            };
            let mut unseen = by_fingerprint(store.streams(query).await?);
            unseen.retain(|_, stats| stats.runs.iter().any(|run| before.overlaps(run.min_ns, run.max_ns)));
            let select = |range, body| {
                store.select(Selection {
                    matchers: source.matchers.clone(),
                    projection: Projection { body, metadata: false },
                    ..Selection::new(tenant.clone(), source.signal, range, budget.clone())
                })
            };
            // The rows must be read, because the index knows only the first and the last time of a run, which
            // may enclose the whole range.
            let mut runs = select(expected, false);
            let mut has_rows = false;
            while !(has_rows && unseen.is_empty())
                && let Some(run) = runs.next().await
            {
                unseen.remove(&run?.stream.fingerprint);
                has_rows = true;
            }
            // Read the last samples of the remaining series, and drop those that end with a stale marker.
            let last_ns = |stats: &StreamStats| stats.runs.iter().map(|run| run.max_ns).max();
            let ends_ns = || unseen.values().filter_map(last_ns).filter(|_| source.signal.has_series());
            if let Some((first_ns, end_ns)) = ends_ns().min().zip(ends_ns().max()) {
                runs = select(TimeRange::new(first_ns, end_ns + 1), true);
                while let Some(Run { stream, rows, .. }) = runs.try_next().await? {
                    let marker =
                        rows.rows().next_back().filter(|row| decode_float(row.body).is_some_and(is_stale));
                    if marker.is_some_and(|row| {
                        unseen.get(&stream.fingerprint).and_then(last_ns) == Some(row.ts_ns)
                    }) {
                        unseen.remove(&stream.fingerprint);
                    }
                }
            }
            if source.signal.has_series() && !unseen.is_empty() {
                let down = failing_targets(
                    &**store,
                    Selection::new(tenant.clone(), source.signal, expected, budget.clone()),
                )
                .await?;
                unseen.retain(|_, stats| !down.contains(&target_id(stats.stream.labels.as_ref())));
            }
            Ok((unseen.into_values().collect(), has_rows))
        };
        with_timeout(&limits, search).await
    }
}
