//! The view of a store that adds the matchers of a policy to every read.

use crate::Policy;
use crate::merge::merge;
use base::Result;
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, stream};
use model::{
    BoxFuture, Deletions, Estimate, Reduction, RunStream, Select, Selection, SpanFields, StreamQuery,
    StreamStats,
};
use std::sync::Arc;

pub struct RestrictedSelect {
    pub store: Arc<dyn Select>,
    pub policy: Policy,
}

impl RestrictedSelect {
    /// Whether a list of labels may come from the summaries of all streams, which are much faster. It may if the policy excludes
    /// only streams of the server, whose labels are no secret.
    fn can_use_summaries(&self, query: &StreamQuery) -> bool {
        query.matchers.is_empty() && self.policy.selectors().is_empty()
    }

    fn runs(&self, mut selection: Selection, deletions: Option<&Deletions>) -> RunStream {
        if !self.policy.selectors().is_empty() {
            keep_to_own_rows(&mut selection);
        }
        let parts = match self.policy.conditions(selection.signal, &selection.matchers) {
            Ok(parts) => parts,
            Err(error) => return Box::pin(stream::iter([Err(error)])),
        };
        // A selection reads ahead while the merge waits for the others, which is wasted if the query stops early. So the
        // selections of a query with a limit start one after the other. The first part, which has the usual spelling, starts
        // last.
        let starts_late =
            parts.len() > 1 && (selection.limit_hint.is_some() || selection.row_limit.is_some());
        let source = |matchers| -> RunStream {
            let store = self.store.clone();
            let deletions = deletions.cloned();
            let part = Selection { matchers, ..selection.clone() };
            let start = move || match deletions {
                Some(deletions) => store.select_remaining(part, deletions),
                None => store.select(part),
            };
            if starts_late { Box::pin(stream::once(async move { start() }).flatten()) } else { start() }
        };
        merge(parts.into_iter().map(source).collect(), selection.direction, selection.range)
    }

    /// Calls `read` once for each disjoint condition of the policy, and concatenates the results.
    fn list<'a, T: Send + 'a>(
        &self,
        query: &StreamQuery,
        read: &dyn Fn(StreamQuery) -> BoxFuture<'a, Result<Vec<T>>>,
    ) -> BoxFuture<'a, Result<Vec<T>>> {
        let read_part = |matchers| read(StreamQuery { matchers, ..query.clone() });
        let parts = self.policy.conditions(query.signal, &query.matchers);
        let reads: Result<Vec<_>> = parts.map(|parts| parts.into_iter().map(read_part).collect());
        Box::pin(async move { Ok(try_join_all(reads?).await?.into_iter().flatten().collect()) })
    }
}

/// Removes the hints that would let a store answer with data from other streams in the same page.
fn keep_to_own_rows(selection: &mut Selection) {
    let Some(reduction) = &mut selection.reduction else { return };
    // Every field is listed explicitly, so that adding a new kind of reduction forces a decision here.
    let Reduction { spans, fields: _, names: _, grid: _, can_use_floats: _, tolerates_duplicates: _ } =
        **reduction;
    let Some(spans) = spans else { return };
    // Distinct values are safe, because they come only from pages whose spans are all selected. Attribute names can come from any page.
    let SpanFields {
        attribute_names,
        distinct_values: _,
        ignores_span_ids: _,
        status: _,
        duration_min_ns: _,
        end_min_ns: _,
        durations: _,
        parents: _,
        details: _,
        trace_states: _,
    } = spans;
    if attribute_names {
        let reduction = Arc::make_mut(reduction);
        (reduction.names, reduction.spans) = (None, Some(SpanFields { attribute_names: false, ..spans }));
        selection.projection.metadata = true;
    }
}

async fn sorted(texts: BoxFuture<'_, Result<Vec<String>>>) -> Result<Vec<String>> {
    let mut texts = texts.await?;
    texts.sort();
    texts.dedup();
    Ok(texts)
}

impl Select for RestrictedSelect {
    fn select(&self, selection: Selection) -> RunStream {
        self.runs(selection, None)
    }

    fn select_remaining(&self, selection: Selection, deletions: Deletions) -> RunStream {
        self.runs(selection, Some(&deletions))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.list(&query, &|part| self.store.streams(part))
    }

    fn remaining_streams(
        &self,
        query: StreamQuery,
        deletions: Deletions,
    ) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.list(&query, &|part| self.store.remaining_streams(part, deletions.clone()))
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        if self.can_use_summaries(&query) {
            return self.store.label_names(query);
        }
        Box::pin(sorted(self.list(&query, &|part| self.store.label_names(part))))
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        if self.can_use_summaries(&query) {
            return self.store.label_values(query, name);
        }
        Box::pin(sorted(self.list(&query, &|part| self.store.label_values(part, name))))
    }

    fn estimate(&self, mut selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        let has_selectors = !self.policy.selectors().is_empty();
        if has_selectors {
            // Streams share the filters of pages, so the number of skipped pages would tell which words other streams contain.
            selection.predicates.clear();
            selection.fields.clear();
        }
        Box::pin(async move {
            let mut sum = Estimate::default();
            for matchers in self.policy.conditions(selection.signal, &selection.matchers)? {
                sum.add(&self.store.estimate(Selection { matchers, ..selection.clone() }).await?, true);
            }
            if has_selectors {
                sum.blocks_in_range = sum.blocks;
            }
            Ok(sum)
        })
    }
}

#[cfg(test)]
mod tests;
