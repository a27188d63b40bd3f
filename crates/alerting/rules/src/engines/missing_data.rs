//! Reads while data is missing.

use super::{Engines, Scope, with_timeout};
use crate::sources::Source;
use base::Result;
use futures_util::StreamExt as _;
use model::{
    BoxFuture, PartialResponse, Projection, RunStream, Select, Selection, Stream, StreamQuery, StreamStats,
    Tenant, TimeRange,
};
use std::collections::HashSet;
use std::sync::Arc;

/// The view of a store that returns what it can read.
struct TolerantSelect(Arc<dyn Select>);

impl Select for TolerantSelect {
    fn select(&self, selection: Selection) -> RunStream {
        self.0.select(Selection { completeness: PartialResponse::default().completeness(), ..selection })
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(StreamQuery { completeness: PartialResponse::default().completeness(), ..query })
    }
}

impl Engines {
    /// The engines for a caller that knows that data is missing, and reports it.
    pub(crate) fn tolerating_missing_data(&self) -> Self {
        self.with_stores(
            self.stores.as_ref().map(|store| -> Arc<dyn Select> { Arc::new(TolerantSelect(store.clone())) }),
        )
    }

    /// The streams of `source` that have rows in `before`, but none in `expected`.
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
    ) -> Result<Vec<Arc<Stream>>> {
        let (limits, store) = (self.limits(scope), &self.stores[source.signal]);
        let budget = self.budget(&limits);
        let search = async {
            let query = StreamQuery {
                matchers: source.matchers.clone(),
                ..StreamQuery::new(tenant.clone(), source.signal, before, budget.clone())
            };
            let streams = store.streams(query).await?;
            let mut unseen: HashSet<u64> = streams.iter().map(|stats| stats.stream.fingerprint).collect();
            // An index knows only the first and the last time of a run, which may enclose the whole range.
            let mut runs = store.select(Selection {
                matchers: source.matchers.clone(),
                projection: Projection { body: false, metadata: false },
                ..Selection::new(tenant.clone(), source.signal, expected, budget.clone())
            });
            while !unseen.is_empty()
                && let Some(run) = runs.next().await
            {
                unseen.remove(&run?.stream.fingerprint);
            }
            let streams = streams.into_iter().map(|stats| stats.stream);
            Ok(streams.filter(|stream| unseen.contains(&stream.fingerprint)).collect())
        };
        with_timeout(&limits, search).await
    }
}
