//! Dry run of a delete request: counts the visible rows that its deletions would remove.

use crate::deletes::condition::RowDeletion;
use crate::deletes::memory::{compile_in_turn, query_memory_bytes};
use base::{ByteBudget, Pool, Result};
use futures_util::TryStreamExt as _;
use hashbrown::HashSet;
use model::deletion::DeletionPrefilter;
use model::{
    BoxFuture, Deletion, LabelsRef, RowColumns, RowRef, Run, Select, Selection, Signal, Tenant, TimeRange,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Maximum number of row bytes that a dry run examines per query. `TIMEOUT` applies to all queries of a request together.
pub const READ_BYTES_MAX: u64 = 1 << 30;
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// The rows that one query of a request would delete, excluding rows that earlier queries already match.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MatchingRows {
    /// Number of rows.
    pub rows: u64,
    /// Number of streams or series that contain the matching rows.
    pub streams: u64,
    /// Whether counting stopped at a limit, so the real numbers may be higher.
    pub is_cut: bool,
}

/// A dry run for rows of one tenant in a time range.
pub struct DryRun {
    pub tenant: Tenant,
    pub range: TimeRange,
    pub budget: ByteBudget,
    pub pool: Pool,
    /// See [`READ_BYTES_MAX`].
    pub read_bytes_max: u64,
}

impl DryRun {
    /// Counts the rows that each query matches, in the store for the query's signal.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid query, and errors of the stores.
    pub fn count<'a>(
        &'a self,
        queries: &'a [(Signal, &'a str)],
        store_of: &'a (dyn Fn(Signal) -> Arc<dyn Select> + Sync),
    ) -> BoxFuture<'a, Result<Vec<MatchingRows>>> {
        Box::pin(async move {
            let deadline = Instant::now() + TIMEOUT;
            let mut earlier = Vec::<(Signal, Arc<dyn Deletion>)>::new();
            let mut counts = Vec::new();
            // All compiled queries stay in memory until the end, as they would for a real request.
            let mut lease = self.budget.lease(0)?;
            for &(signal, query) in queries {
                let tenant = self.tenant.clone();
                let query = query.to_owned();
                let range = self.range;
                let compile = move || -> Result<_> {
                    let bytes = query_memory_bytes(&query)?;
                    let deletion = RowDeletion::new(signal, &tenant, &query, range)?;
                    Ok((bytes, deletion.prefilters(), deletion))
                };
                let (bytes, prefilters, deletion) = compile_in_turn(&self.tenant, compile).await?;
                lease.grow(bytes)?;
                let of_signal = earlier.iter().filter(|(other, _)| *other == signal);
                let of_signal = of_signal.map(|(_, deletion)| deletion.clone()).collect();
                let search =
                    Arc::new(Search { deletion: Arc::new(deletion), prefilters, earlier: of_signal });
                let store = store_of(signal);
                let mut found = MatchingRows::default();
                let counted =
                    tokio::time::timeout_at(deadline, self.search(&*store, signal, &search, &mut found))
                        .await;
                found.is_cut = !counted.unwrap_or(Ok(false))?;
                counts.push(found);
                earlier.push((signal, search.deletion.clone()));
            }
            Ok(counts)
        })
    }

    /// Adds the rows that `search` matches to `found`. Returns whether the search was complete.
    async fn search(
        &self,
        store: &dyn Select,
        signal: Signal,
        search: &Arc<Search>,
        found: &mut MatchingRows,
    ) -> Result<bool> {
        let mut read_bytes = 0;
        let mut streams = HashSet::new();
        let mut lease = self.budget.lease(0)?;
        for at in 0..search.prefilters.len() {
            let DeletionPrefilter { mut matchers, predicates } = search.prefilters[at].clone();
            matchers.extend_from_slice(search.deletion.matchers());
            let all = Selection::new(self.tenant.clone(), signal, self.range, self.budget.clone());
            let mut runs = store.select(Selection { matchers, predicates, ..all });
            while let Some(run) = runs.try_next().await? {
                if read_bytes >= self.read_bytes_max {
                    return Ok(false);
                }
                read_bytes += run.rows.held_bytes();
                let fingerprint = run.stream.fingerprint;
                let search = search.clone();
                let rows = self.pool.run(move || search.count(run, at)).await?;
                found.rows += rows;
                if rows > 0 && streams.insert(fingerprint) {
                    found.streams += 1;
                    lease.grow(2 * size_of::<u64>() as u64)?;
                }
            }
        }
        Ok(true)
    }
}

/// The search for the rows of one query.
struct Search {
    deletion: Arc<dyn Deletion>,
    prefilters: Vec<DeletionPrefilter>,
    /// Deletions that are applied before this one.
    earlier: Vec<Arc<dyn Deletion>>,
}

impl Search {
    /// Counts the rows that the deletion removes from `run`, which was read with the prefilter at index `prefilter`. Rows that pass an
    /// earlier prefilter were already counted and are skipped.
    fn count(&self, run: Run, prefilter: usize) -> u64 {
        let Some(Run { stream, rows, .. }) = run.without(&self.earlier) else { return 0 };
        let labels = stream.labels.as_ref();
        let is_new =
            |row: &RowRef<'_>| !self.prefilters[..prefilter].iter().any(|before| passes(before, labels, row));
        let rows = RowColumns::from_rows(rows.rows().filter(is_new));
        self.deletion.apply(labels, &rows).map_or(0, |remaining| (rows.len() - remaining.len()) as u64)
    }
}

/// Whether a `row` of the stream with `labels` passes `prefilter`.
pub(super) fn passes(prefilter: &DeletionPrefilter, labels: LabelsRef<'_>, row: &RowRef<'_>) -> bool {
    prefilter.matchers.iter().all(|matcher| matcher.matches_labels(labels))
        && prefilter.predicates.iter().all(|predicate| predicate.matches(row))
}
