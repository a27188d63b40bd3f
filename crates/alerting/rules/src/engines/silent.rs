//! Finds the streams that have fallen silent.

use super::{Engines, Scope, with_timeout};
use crate::sources::Source;
use base::Result;
use futures_util::StreamExt as _;
use model::{Projection, Selection, Stream, StreamQuery, Tenant, TimeRange};
use std::collections::HashSet;
use std::sync::Arc;

impl Engines {
    /// The streams of `source` that have rows in `before`, but none in one of the ranges `expected`.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub(crate) async fn silent_streams(
        &self,
        scope: &Scope,
        tenant: &Tenant,
        source: &Source,
        before: TimeRange,
        expected: &[TimeRange],
    ) -> Result<Vec<Arc<Stream>>> {
        let (limits, store) = (self.limits(scope), &self.stores[source.signal]);
        let budget = self.budget(&limits);
        let search = async {
            let query = StreamQuery {
                matchers: source.matchers.clone(),
                ..StreamQuery::new(tenant.clone(), source.signal, before, budget.clone())
            };
            let streams = store.streams(query).await?;
            let mut silent = HashSet::new();
            for range in expected {
                let mut unseen: HashSet<u64> = streams.iter().map(|stats| stats.stream.fingerprint).collect();
                // An index knows only the first and the last time of a run, which may enclose the whole range.
                let mut runs = store.select(Selection {
                    matchers: source.matchers.clone(),
                    projection: Projection { body: false, metadata: false },
                    ..Selection::new(tenant.clone(), source.signal, *range, budget.clone())
                });
                while !unseen.is_empty()
                    && let Some(run) = runs.next().await
                {
                    unseen.remove(&run?.stream.fingerprint);
                }
                silent.extend(unseen);
            }
            let streams = streams.into_iter().map(|stats| stats.stream);
            Ok(streams.filter(|stream| silent.contains(&stream.fingerprint)).collect())
        };
        with_timeout(&limits, search).await
    }
}
