//! A store without the rows that a request deletes.

use crate::deletes::requests::DeleteRequests;
use base::{Pool, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{
    BoxFuture, Deletions, Estimate, Projection, Run, RunRows, RunStream, Select, Selection, StreamQuery,
    StreamStats,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Reads a store and leaves out rows that are to be deleted.
#[derive(Clone)]
pub struct VisibleRows {
    store: Arc<dyn Select>,
    requests: Arc<DeleteRequests>,
    pool: Pool,
}

impl VisibleRows {
    /// Hides the rows of `requests` in `store`.
    pub fn new(store: Arc<dyn Select>, requests: Arc<DeleteRequests>, pool: Pool) -> Self {
        Self { store, requests, pool }
    }

    /// Deletions of whole streams for the streams of `query`.
    async fn hidden_streams(&self, query: &StreamQuery) -> Result<Deletions> {
        self.requests.refresh_if_old().await;
        Ok(self.requests.hidden_streams(query.signal, &query.tenant, query.range)?.into())
    }

    /// Distinct texts of the visible streams; `None` if all streams are visible.
    async fn texts(
        &self,
        query: &StreamQuery,
        texts: impl Fn(&StreamStats) -> Vec<String>,
    ) -> Result<Option<Vec<String>>> {
        if self.hidden_streams(query).await?.is_empty() {
            return Ok(None);
        }
        let streams = self.streams(query.clone()).await?;
        let texts: BTreeSet<String> = streams.iter().flat_map(texts).collect();
        Ok(Some(texts.into_iter().collect()))
    }

    fn select_visible(&self, selection: Selection) -> RunStream {
        let deletions = match self.requests.hidden(selection.signal, &selection.tenant, selection.range) {
            Ok(deletions) if deletions.is_empty() => return self.store.select(selection),
            Ok(deletions) => deletions.into(),
            Err(error) => return Box::pin(futures_util::stream::iter([Err(error)])),
        };
        // Filters need complete rows, and how many of them remain is not known.
        let (projection, pool) = (selection.projection, self.pool.clone());
        let complete =
            Selection { projection: Projection::ALL, reduction: None, row_limit: None, ..selection };
        let runs = self.store.select_remaining(complete, deletions);
        if projection == Projection::ALL {
            return runs;
        }
        let projected = runs.and_then(move |run| {
            let pool = pool.clone();
            async move { pool.run(move || projected(run, projection)).await }
        });
        projected.boxed()
    }
}

impl Select for VisibleRows {
    fn select(&self, selection: Selection) -> RunStream {
        if !self.requests.are_old() {
            return self.select_visible(selection);
        }
        let rows = self.clone();
        let runs = async move {
            rows.requests.refresh_if_old().await;
            rows.select_visible(selection)
        };
        futures_util::stream::once(runs).flatten().boxed()
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(async move {
            let deletions = self.hidden_streams(&query).await?;
            match deletions.is_empty() {
                true => self.store.streams(query).await,
                false => self.store.remaining_streams(query, deletions).await,
            }
        })
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        Box::pin(async move {
            let names =
                |stats: &StreamStats| stats.stream.labels.iter().map(|(name, _)| name.to_owned()).collect();
            match self.texts(&query, names).await? {
                Some(names) => Ok(names),
                None => self.store.label_names(query).await,
            }
        })
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        let name = name.to_owned();
        Box::pin(async move {
            let values =
                |stats: &StreamStats| stats.stream.labels.get(&name).map(str::to_owned).into_iter().collect();
            match self.texts(&query, values).await? {
                Some(values) => Ok(values),
                None => self.store.label_values(query, &name).await,
            }
        })
    }

    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        self.store.estimate(selection)
    }
}

fn projected(mut run: Run, projection: Projection) -> Run {
    let mut rows = run.rows.into_plain();
    rows.project(projection);
    run.rows = RunRows::Plain(rows);
    run
}

#[cfg(test)]
mod tests;
