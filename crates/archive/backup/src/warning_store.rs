//! A store wrapper that warns about rows that have not yet been migrated from an earlier storage.

use base::Result;
use model::{
    BoxFuture, Completeness, Deletions, Estimate, RunStream, Select, Selection, Signal, StreamQuery,
    StreamStats, Tenant, TimeRange,
};
use std::sync::Arc;

type Report = dyn Fn(&Tenant, Signal, TimeRange, &Completeness) -> Result<()> + Send + Sync;

/// Wraps `store` so that it calls `report` before each read. A call after the read would overlook rows that
/// were migrated during the read and may be missing from its result. If `report` fails, the read fails.
pub fn report_missing_in(
    store: &mut Arc<dyn Select>,
    report: impl Fn(&Tenant, Signal, TimeRange, &Completeness) -> Result<()> + Send + Sync + 'static,
) {
    *store = Arc::new(WarningStore { store: store.clone(), report: Box::new(report) });
}

struct WarningStore {
    store: Arc<dyn Select>,
    report: Box<Report>,
}

impl WarningStore {
    /// Reports the missing rows of `query`, and reads the others with `read`.
    fn list<'a, T: Send + 'a>(
        &'a self,
        query: StreamQuery,
        read: impl FnOnce(StreamQuery) -> BoxFuture<'a, Result<T>>,
    ) -> BoxFuture<'a, Result<T>> {
        match (self.report)(&query.tenant, query.signal, query.range, &query.completeness) {
            Ok(()) => read(query),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }

    /// Reports the missing rows of `selection`, and reads the others with `read`.
    fn rows(&self, selection: Selection, read: impl FnOnce(Selection) -> RunStream) -> RunStream {
        match (self.report)(&selection.tenant, selection.signal, selection.range, &selection.completeness) {
            Ok(()) => read(selection),
            Err(error) => Box::pin(futures_util::stream::iter([Err(error)])),
        }
    }
}

impl Select for WarningStore {
    fn select(&self, selection: Selection) -> RunStream {
        self.rows(selection, |selection| self.store.select(selection))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.list(query, |query| self.store.streams(query))
    }

    fn select_remaining(&self, selection: Selection, deletions: Deletions) -> RunStream {
        self.rows(selection, |selection| self.store.select_remaining(selection, deletions))
    }

    fn remaining_streams(
        &self,
        query: StreamQuery,
        deletions: Deletions,
    ) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.list(query, |query| self.store.remaining_streams(query, deletions))
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        self.list(query, |query| self.store.label_names(query))
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        self.list(query, |query| self.store.label_values(query, name))
    }

    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        self.store.estimate(selection)
    }
}
