//! The store of metrics as its readers see it during the import.

use super::PrometheusImport;
use base::Result;
use base::unit::SECOND_NS;
use model::time::rfc3339;
use model::{
    BoxFuture, Completeness, Deletions, Estimate, RunStream, Select, Selection, StreamQuery, StreamStats,
    Tenant, TimeRange,
};
use std::sync::Arc;

impl PrometheusImport {
    /// Makes the reads of `store` report the history that has not arrived.
    pub fn warn_in(self: &Arc<Self>, store: &mut Arc<dyn Select>) {
        if self.predecessor.is_some() {
            *store = Arc::new(ImportingStore { store: store.clone(), import: self.clone() });
        }
    }

    /// It is called before the read, because a part that arrives during the read may be missing from it.
    fn report(&self, tenant: &Tenant, range: TimeRange, completeness: &Completeness) -> Result<()> {
        let is_read =
            |missing: &TimeRange| missing.start_ns < range.end_ns && range.start_ns < missing.end_ns;
        let end_ns = self
            .missing
            .lock()
            .iter()
            .map(|(_, range)| *range)
            .filter(is_read)
            .map(|range| range.end_ns)
            .max();
        let Some(end_ns) = end_ns.filter(|_| *tenant == Tenant::single()) else { return Ok(()) };
        let state = match self.status.borrow().has_ended {
            true => "has failed; the server's log names the cause",
            false => "is still running",
        };
        let end = rfc3339(end_ns / SECOND_NS * SECOND_NS);
        completeness.report_missing(format!(
            "samples before {end} may be missing, because the import of Prometheus' history {state}"
        ))
    }
}

struct ImportingStore {
    store: Arc<dyn Select>,
    import: Arc<PrometheusImport>,
}

impl ImportingStore {
    fn list<'a, T: Send + 'a>(
        &'a self,
        query: StreamQuery,
        read: impl FnOnce(StreamQuery) -> BoxFuture<'a, Result<T>>,
    ) -> BoxFuture<'a, Result<T>> {
        match self.import.report(&query.tenant, query.range, &query.completeness) {
            Ok(()) => read(query),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }

    fn rows(&self, selection: Selection, read: impl FnOnce(Selection) -> RunStream) -> RunStream {
        match self.import.report(&selection.tenant, selection.range, &selection.completeness) {
            Ok(()) => read(selection),
            Err(error) => Box::pin(futures_util::stream::iter([Err(error)])),
        }
    }
}

impl Select for ImportingStore {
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
