//! Samples as they are stored, for clients that evaluate queries themselves.

use base::unit::MS_NS;
use base::{ByteBudget, Error, Lease, Result};
use futures_util::StreamExt as _;
use hashbrown::HashMap;
use model::sample::{Histogram, Sample};
use model::{Labels, Projection, Run, Select, Selection, Signal, Tenant, TimeRange};
use query::promql::run::sample;
use std::cmp::Reverse;
use wire::prometheus::read::ReadQuery;

/// Maximum number of samples of one query, which are all held at once. Prometheus' remote read has the same default.
const SAMPLES_MAX: u64 = 50_000_000;

/// Approximate bytes that a sample takes in memory and in the response.
const SAMPLE_BYTES: u64 = 40;

/// Samples of one series, Unix milliseconds and value.
#[derive(Debug, Default)]
pub struct StoredSeries {
    pub floats: Vec<(i64, f64)>,
    /// Native histograms.
    pub histograms: Vec<(i64, Histogram)>,
}

impl StoredSeries {
    /// Sorts the samples by time. Of several samples with one timestamp, it keeps the one that PromQL uses.
    pub fn sort(&mut self) {
        self.floats.sort_unstable_by_key(|(ts_ms, value)| (*ts_ms, Reverse(value.to_bits())));
        self.floats.dedup_by_key(|(ts_ms, _)| *ts_ms);
        let key = |stored: &Histogram| Reverse(sample::histogram::Histogram::from_stored(stored).sort_key());
        self.histograms.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| key(&a.1).cmp(&key(&b.1))));
        self.histograms.dedup_by_key(|(ts_ms, _)| *ts_ms);
        let has_histogram = |ts_ms| self.histograms.binary_search_by_key(&ts_ms, |(ts_ms, _)| *ts_ms).is_ok();
        self.floats.retain(|(ts_ms, _)| !has_histogram(*ts_ms));
    }
}

/// Series of one query.
pub type SeriesByLabels = HashMap<Labels, StoredSeries>;

/// Reads the samples that `query` selects.
///
/// # Errors
/// Errors of the store, and [`base::ErrorKind::Limit`] for too many samples or bytes.
pub async fn select(
    store: &dyn Select,
    tenant: &Tenant,
    query: ReadQuery,
    budget: &ByteBudget,
    lease: &mut Lease,
) -> Result<SeriesByLabels> {
    let end_ns = query.end_ms.saturating_mul(MS_NS).saturating_add(1);
    let range = TimeRange::new(query.start_ms.saturating_mul(MS_NS), end_ns);
    let mut runs = store.select(Selection {
        matchers: query.matchers,
        projection: Projection { body: true, metadata: false },
        ..Selection::new(tenant.clone(), Signal::Sample, range, budget.clone())
    });
    let mut series = SeriesByLabels::default();
    let mut samples = 0;
    while let Some(run) = runs.next().await {
        let run = run?;
        let count = run.rows.as_ref().len() as u64;
        samples += count;
        if samples > SAMPLES_MAX {
            let text =
                format!("the query selects more than {SAMPLES_MAX} samples; query a shorter time range");
            return Err(Error::limit(text));
        }
        lease.grow(count * SAMPLE_BYTES + run.stream.labels.bytes().len() as u64)?;
        add_run(series.entry(run.stream.labels.clone()).or_default(), &run)?;
    }
    Ok(series)
}

/// Adds the samples of `run` to its series. Exemplars are skipped.
fn add_run(series: &mut StoredSeries, run: &Run) -> Result<()> {
    for row in run.rows.as_ref().rows() {
        let ts_ms = row.ts_ns / MS_NS;
        match Sample::decode(row.body) {
            Some(Sample::Float(value)) => series.floats.push((ts_ms, value)),
            Some(Sample::Histogram(histogram)) => series.histograms.push((ts_ms, *histogram)),
            Some(Sample::Exemplar(_)) => {}
            None => {
                let text = format!("the sample of {} at {ts_ms} ms cannot be read", run.stream.labels);
                return Err(Error::corrupt(text));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_two_floats_at_one_time_the_one_of_promql_is_kept() {
        let values = [1.0, -1.0, 0.0, 2.0, -2.0, f64::INFINITY];
        for (first, second) in values.into_iter().flat_map(|first| values.map(|second| (first, second))) {
            let floats = vec![(2, first), (1, 5.0), (2, second)];
            let mut promql = sample::Samples { floats: floats.clone(), ..Default::default() };
            let mut stored = StoredSeries { floats, ..Default::default() };
            promql.sort_and_dedup();
            stored.sort();
            assert_eq!(stored.floats, promql.floats);
        }
    }
}
