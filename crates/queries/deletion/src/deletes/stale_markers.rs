//! Keeps stale markers from storing the labels of a deleted series again.
//!
//! A scraper ends a series with a marker one interval after its last sample. If a delete request arrives in between, the marker is newer
//! than the request, and would stay as the only row of the series.

use crate::deletes::requests::DeleteRequests;
use base::unit::MINUTE_NS;
use base::{ByteBudget, Error, Result};
use hashbrown::{HashMap, HashSet};
use model::batch::BatchStream;
use model::sample::{Sample, is_stale};
use model::{
    Ack, Append, Batch, BoxFuture, Deletion, MatchOp, Matcher, Select, Signal, StreamQuery, TimeRange,
};
use std::sync::Arc;
use std::time::Duration;

/// How long after a request stale markers are checked. It is also how far before a marker its series must have a sample.
const SCRAPE_INTERVAL_MAX_NS: i64 = 15 * MINUTE_NS;

/// Limits of the search for the series that still have samples. A push waits for it.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);
const SEARCH_BYTES_MAX: u64 = 32 << 20;

/// Appends samples, except for the stale markers of series that a recent delete request has left without a sample.
pub struct StaleMarkerFilter {
    store: Arc<dyn Append>,
    visible: Arc<dyn Select>,
    requests: Arc<DeleteRequests>,
    budget: ByteBudget,
}

/// A stream of a batch that has only stale markers.
struct EndedSeries<'b> {
    position: usize,
    stream: BatchStream<'b>,
}

impl StaleMarkerFilter {
    /// Filters the samples for `store`. `visible` reads that store without the rows of `requests`.
    pub fn new(store: Arc<dyn Append>, visible: Arc<dyn Select>, requests: Arc<DeleteRequests>) -> Self {
        Self {
            store,
            visible,
            requests,
            budget: ByteBudget::new("search for ended series", SEARCH_BYTES_MAX),
        }
    }

    async fn append_filtered(&self, batch: Batch, deletions: Vec<Arc<dyn Deletion>>) -> Result<Ack> {
        let dropped = self.markers_of_deleted_series(&batch, &deletions).await;
        if dropped.is_empty() {
            return self.store.append(batch).await;
        }
        let kept: Vec<_> =
            (0..batch.stream_count()).filter(|at| dropped.binary_search(at).is_err()).collect();
        if kept.is_empty() {
            return Ok(Ack::default());
        }
        let mut ack = self.store.append(batch.without_streams(&dropped)).await?;
        // Map the positions of rejected streams back to the original batch.
        for rejected in &mut ack.rejected {
            rejected.stream = kept.get(rejected.stream).copied().unwrap_or(rejected.stream);
        }
        Ok(ack)
    }

    /// Returns the ascending positions of the streams to drop. A series that has got samples since the request keeps its marker.
    async fn markers_of_deleted_series(&self, batch: &Batch, deletions: &[Arc<dyn Deletion>]) -> Vec<usize> {
        let ended = ended_series(batch, deletions);
        if ended.is_empty() {
            return Vec::new();
        }
        let search = tokio::time::timeout(SEARCH_TIMEOUT, self.series_with_samples(batch, &ended)).await;
        let search = search.unwrap_or_else(|_| Err(Error::unavailable("the search takes too long")));
        // If the search fails, the markers are dropped. Without its marker, a series only ends a few minutes late, whereas a
        // stored marker may keep deleted labels for ever.
        let alive = search.unwrap_or_else(|error| {
            tracing::warn!(
                tenant = %batch.tenant(), series = ended.len(), %error,
                "dropped stale markers that match a recent delete request, because their series cannot be looked up"
            );
            HashSet::new()
        });
        let deleted = ended.iter().filter(|series| !alive.contains(&series.stream.fingerprint()));
        deleted.map(|series| series.position).collect()
    }

    /// Returns a set of fingerprints that includes every `ended` series with a visible sample shortly before its marker.
    async fn series_with_samples(&self, batch: &Batch, ended: &[EndedSeries<'_>]) -> Result<HashSet<u64>> {
        let times_ns = ended.iter().flat_map(|series| series.stream.rows()).map(|row| row.ts_ns);
        let start_ns = times_ns.min().unwrap_or(0).saturating_sub(SCRAPE_INTERVAL_MAX_NS);
        let range = TimeRange::new(start_ns, i64::MAX);
        let all = StreamQuery::new(batch.tenant().clone(), Signal::Sample, range, self.budget.clone());
        let streams = self.visible.streams(StreamQuery { matchers: common_labels(ended)?, ..all }).await?;
        Ok(streams.iter().map(|stats| stats.stream.fingerprint).collect())
    }
}

impl Append for StaleMarkerFilter {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let deletions = self.requests.recent(Signal::Sample, batch.tenant(), SCRAPE_INTERVAL_MAX_NS);
        // Backfills and imports are not filtered, because their samples can arrive after their markers.
        if deletions.is_empty() || batch.is_backfill() || batch.is_import() {
            return self.store.append(batch);
        }
        Box::pin(self.append_filtered(batch, deletions))
    }
}

/// Finds the series that match one of `deletions` and have only stale markers in `batch`.
fn ended_series<'b>(batch: &'b Batch, deletions: &[Arc<dyn Deletion>]) -> Vec<EndedSeries<'b>> {
    let is_ended = |stream: &BatchStream<'_>| {
        has_only_markers(stream) && deletions.iter().any(|deletion| deletion.matches(stream.labels))
    };
    let all = batch.streams().enumerate().map(|(position, stream)| EndedSeries { position, stream });
    let mut ended: Vec<_> = all.filter(|series| is_ended(&series.stream)).collect();
    if !ended.is_empty() {
        // Remote write repeats a series for each of its samples.
        let with_samples = batch.streams().filter(|stream| !has_only_markers(stream));
        let with_samples: HashSet<u64> = with_samples.map(|stream| stream.fingerprint()).collect();
        ended.retain(|series| !with_samples.contains(&series.stream.fingerprint()));
    }
    ended
}

fn has_only_markers(stream: &BatchStream<'_>) -> bool {
    if let Some((_, value)) = stream.only_float() {
        return is_stale(value);
    }
    stream.rows().all(|row| match Sample::decode(row.body) {
        Some(Sample::Float(value)) => is_stale(value),
        Some(Sample::Histogram(histogram)) => is_stale(histogram.sum),
        Some(Sample::Exemplar(_)) | None => false,
    })
}

/// Returns matchers for the labels that all `ended` series have, such as those of their target.
fn common_labels(ended: &[EndedSeries<'_>]) -> Result<Vec<Matcher>> {
    let mut counts = HashMap::<(&str, &str), usize>::new();
    for label in ended.iter().flat_map(|series| series.stream.labels.iter()) {
        *counts.entry(label).or_default() += 1;
    }
    let common = counts.into_iter().filter(|(_, count)| *count == ended.len());
    common.map(|((name, value), _)| Matcher::new(name, MatchOp::Equal, value)).collect()
}

#[cfg(test)]
mod tests;
