//! A view of a store that hides the rows covered by delete requests.

use crate::deletes::alert_logs::{is_alert_log, selects_alert_logs};
use crate::deletes::requests::DeleteRequests;
use base::{Pool, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{
    BoxFuture, Deletion, Deletions, Estimate, MatchOp, Matcher, OwnStream, Predicate, Projection, RowColumns,
    Run, RunRows, RunStream, Select, Selection, StreamQuery, StreamStats, TimeRange,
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

    /// Returns the whole-stream deletions that may affect the streams of `query`.
    async fn hidden_streams(&self, query: &StreamQuery) -> Result<Deletions> {
        self.requests.refresh_if_old().await;
        let deletions = self.requests.hidden_streams(query.signal, &query.tenant, query.range)?.into_iter();
        Ok(deletions.filter(|deletion| may_share_streams(deletion.matchers(), &query.matchers)).collect())
    }

    /// Collects the label names or values that `texts` extracts from the visible streams, sorted and without
    /// duplicates. Returns `None` if no stream is hidden, so that the store can answer directly.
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
        self.try_select_visible(selection)
            .unwrap_or_else(|error| Box::pin(futures_util::stream::iter([Err(error)])))
    }

    fn try_select_visible(&self, selection: Selection) -> Result<RunStream> {
        // The store caches the hidden rows of a page for all requests together, so it is given either all deletions or none.
        let mut deletions = self.requests.hidden(selection.signal, &selection.tenant, TimeRange::ALL)?;
        if !deletions.iter().any(|deletion| may_concern(&**deletion, &selection)) {
            deletions.clear();
        }
        let rewrites = if selection.signal.has_own_streams() && selects_alert_logs(&selection.matchers) {
            self.requests.rewrites(&selection.tenant, selection.range)?
        } else {
            Vec::new()
        };
        if deletions.is_empty() && rewrites.is_empty() {
            return Ok(self.store.select(selection));
        }
        if rewrites.is_empty() {
            return Ok(self.store.select_remaining(selection, deletions.into()));
        }
        // A rewrite needs complete rows, and how many of them pass the filters afterwards is not known.
        let projection = selection.projection;
        let pool = self.pool.clone();
        let mut complete = selection.complete();
        let late_filter = LateFilter::take_from(&mut complete);
        deletions.extend(rewrites);
        let runs = self.store.select_remaining(complete, deletions.into());
        if projection == Projection::ALL && late_filter.is_none() {
            return Ok(runs);
        }
        let finished = runs.try_filter_map(move |run| {
            let pool = pool.clone();
            let filter = late_filter.clone().filter(|filter| filter.concerns(&run));
            async move {
                match filter {
                    None if projection == Projection::ALL => Ok(Some(run)),
                    None => pool.run(move || Some(projected(run, projection))).await,
                    Some(filter) => pool.run(move || Some(projected(filter.apply(run)?, projection))).await,
                }
            }
        });
        Ok(finished.boxed())
    }
}

/// Whether `deletion` may affect rows of `selection`, judging by their time ranges and matchers.
fn may_concern(deletion: &dyn Deletion, selection: &Selection) -> bool {
    let TimeRange { start_ns, end_ns } = deletion.range();
    selection.range.overlaps(start_ns, end_ns.saturating_sub(1))
        && may_share_streams(deletion.matchers(), &selection.matchers)
}

/// Whether a stream could match both matcher lists. This is impossible if one list requires a label value that the other rejects.
fn may_share_streams(one: &[Matcher], other: &[Matcher]) -> bool {
    let rejects = |testing: &Matcher, demanding: &Matcher| {
        demanding.op == MatchOp::Equal && !testing.matches(&demanding.value)
    };
    !one.iter().any(|a| other.iter().any(|b| a.name == b.name && (rejects(a, b) || rejects(b, a))))
}

/// The predicates of a selection, applied after rows were rewritten. A store can test them only on the stored text, which still has the
/// deleted values instead of their replacement.
#[derive(Clone)]
struct LateFilter {
    predicates: Arc<[Predicate]>,
    /// Whether the store has already applied the predicates, so that only rewritten rows need to be tested again.
    is_repeated: bool,
}

impl LateFilter {
    /// Returns the filter for `selection`, or `None` if it has no predicates. The predicates also stay in the selection unless it targets
    /// the server's own streams, because a broad selection without them would read every line of the tenant.
    fn take_from(selection: &mut Selection) -> Option<Self> {
        let predicates: Arc<[Predicate]> = selection.predicates.as_slice().into();
        let is_repeated = !OwnStream::are_named_by(&selection.matchers);
        if !is_repeated {
            selection.predicates.clear();
            selection.fields.clear();
        }
        (!predicates.is_empty()).then_some(Self { predicates, is_repeated })
    }

    fn concerns(&self, run: &Run) -> bool {
        !self.is_repeated || is_alert_log(run.stream.labels.as_ref())
    }

    /// The rows of `run` that pass; `None` if none does.
    fn apply(&self, mut run: Run) -> Option<Run> {
        let rows = run.rows.into_plain();
        let passed = rows.rows().filter(|row| self.predicates.iter().all(|predicate| predicate.matches(row)));
        let passed = RowColumns::from_rows(passed);
        if passed.is_empty() {
            return None;
        }
        run.rows = RunRows::Plain(passed);
        Some(run)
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
            if deletions.is_empty() {
                self.store.streams(query).await
            } else {
                self.store.remaining_streams(query, deletions).await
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
