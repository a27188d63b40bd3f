//! The view of a store in which [the server's own streams](OwnStream) match only selectors that name them.
//!
//! The view only adds ordinary matchers, so stores, caches and other nodes need no
//! support for it.

use base::Result;
use futures_util::stream;
use model::{
    BoxFuture, Deletions, Estimate, Matcher, OwnStream, RunStream, Select, Selection, Signal, StreamQuery,
    StreamStats,
};
use std::future::ready;
use std::sync::Arc;

pub struct OwnStreamsByName(pub Arc<dyn Select>);

fn narrowed(signal: Signal, matchers: Vec<Matcher>) -> Result<Vec<Matcher>> {
    if signal.has_own_streams() { OwnStream::exclude_unless_named(matchers) } else { Ok(matchers) }
}

fn read_runs(selection: Selection, read: impl FnOnce(Selection) -> RunStream) -> RunStream {
    match narrowed(selection.signal, selection.matchers) {
        Ok(matchers) => read(Selection { matchers, ..selection }),
        Err(error) => Box::pin(stream::iter([Err(error)])),
    }
}

fn read_list<'a, T: Send + 'a>(
    query: StreamQuery,
    read: impl FnOnce(StreamQuery) -> BoxFuture<'a, Result<T>>,
) -> BoxFuture<'a, Result<T>> {
    match narrowed(query.signal, query.matchers) {
        Ok(matchers) => read(StreamQuery { matchers, ..query }),
        Err(error) => Box::pin(ready(Err(error))),
    }
}

/// Reads label names or values. Without a selector, all streams count, including the server's own. That lets users discover these
/// streams, and lets the store answer from its summaries.
fn read_labels<'a>(
    query: StreamQuery,
    read: impl FnOnce(StreamQuery) -> BoxFuture<'a, Result<Vec<String>>>,
) -> BoxFuture<'a, Result<Vec<String>>> {
    if query.matchers.is_empty() { read(query) } else { read_list(query, read) }
}

impl Select for OwnStreamsByName {
    fn select(&self, selection: Selection) -> RunStream {
        read_runs(selection, |selection| self.0.select(selection))
    }

    fn select_remaining(&self, selection: Selection, deletions: Deletions) -> RunStream {
        read_runs(selection, |selection| self.0.select_remaining(selection, deletions))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        read_list(query, |query| self.0.streams(query))
    }

    fn remaining_streams(
        &self,
        query: StreamQuery,
        deletions: Deletions,
    ) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        read_list(query, |query| self.0.remaining_streams(query, deletions))
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        read_labels(query, |query| self.0.label_names(query))
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        read_labels(query, |query| self.0.label_values(query, name))
    }

    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        match narrowed(selection.signal, selection.matchers) {
            Ok(matchers) => self.0.estimate(Selection { matchers, ..selection }),
            Err(error) => Box::pin(ready(Err(error))),
        }
    }
}
