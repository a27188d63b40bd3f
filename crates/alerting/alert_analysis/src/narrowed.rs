//! Engines that read only some streams, for readers that take no selector.

use base::Result;
use model::{
    BoxFuture, Estimate, Matcher, PerSignal, Predicate, RunStream, Select, Selection, Signal, StreamQuery,
    StreamStats,
};
use rules::engines::Engines;
use std::sync::Arc;

/// The view of a store that adds `matchers` to every read.
struct NarrowedSelect {
    store: Arc<dyn Select>,
    matchers: Vec<Matcher>,
    /// Conditions on the structured metadata of log lines.
    metadata: Vec<Matcher>,
}

impl Select for NarrowedSelect {
    fn select(&self, mut selection: Selection) -> RunStream {
        selection.matchers.extend_from_slice(&self.matchers);
        selection.predicates.extend(self.metadata.iter().cloned().map(Predicate::Metadata));
        self.store.select(selection)
    }

    fn streams(&self, mut query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        query.matchers.extend_from_slice(&self.matchers);
        self.store.streams(query)
    }

    fn estimate(&self, mut selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        selection.matchers.extend_from_slice(&self.matchers);
        self.store.estimate(selection)
    }
}

/// The engines that read only the streams that pass the `matchers` of their signal, and only the lines that pass `metadata`.
pub(crate) fn narrowed(
    engines: &Engines,
    matchers: &PerSignal<Vec<Matcher>>,
    metadata: &[Matcher],
) -> Engines {
    engines.with_stores(PerSignal::new(|signal| -> Arc<dyn Select> {
        let store = engines.stores()[signal].clone();
        let matchers = matchers[signal].clone();
        let metadata = match signal {
            Signal::Line => metadata.to_vec(),
            Signal::Sample | Signal::Span => Vec::new(),
        };
        if matchers.is_empty() && metadata.is_empty() {
            store
        } else {
            Arc::new(NarrowedSelect { store, matchers, metadata })
        }
    }))
}
