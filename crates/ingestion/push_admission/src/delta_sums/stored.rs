//! Reads the stored samples of the series that get deltas.

use super::sum::{LIFETIME_MS, RECENT_MS, Sum};
use super::{DeltaSumParts, Sums};
use base::unit::MS_NS;
use base::{Error, ErrorKind, Lease, Result};
use futures_util::TryStreamExt as _;
use model::{Matcher, PartialResponse, Selection, Signal, Tenant, TimeRange};
use std::collections::BTreeMap;
use std::time::Duration;

/// Timeout for the search for older samples. A bucket outage is detected within three seconds, and OpenTelemetry exporters give up after
/// five.
const OLDER_TIMEOUT: Duration = Duration::from_millis(3500);

/// Loads the recent samples of each of `sums`, or its last older samples if it has no recent ones. Returns
/// the lease on their memory.
///
/// # Errors
/// The recent samples cannot be read, or the older ones take too long. A retry finds the blocks that were read in the caches.
pub async fn read(parts: &DeltaSumParts, tenant: &Tenant, sums: &mut Sums) -> Result<Lease> {
    let mut lease = parts.memory.lease(0)?;
    let Some(first_ms) = sums.values().filter_map(Sum::first_ms).min() else { return Ok(lease) };
    let [oldest_ns, recent_ns] =
        [LIFETIME_MS, RECENT_MS].map(|age_ms| (first_ms - age_ms).saturating_mul(MS_NS));
    // Allow a partial response, so that an unconfirmed data loss does not block the sums.
    let partial = PartialResponse::default();
    let recent = selection(parts, tenant, sums.values(), TimeRange::new(recent_ns, i64::MAX))?;
    let mut runs = parts.select.select(Selection { completeness: partial.completeness(), ..recent });
    while let Some(run) = runs.try_next().await? {
        if let Some(sum) = sums.get_mut(&run.stream.fingerprint) {
            let rows = run.rows.into_plain();
            lease.grow(rows.held_bytes())?;
            sum.runs.push(rows);
        }
    }
    let problem = match partial.reasons().into_iter().next() {
        Some(reason) => {
            sums.values_mut().for_each(|sum| sum.may_lack_samples = true);
            Some(reason)
        }
        None => {
            let older = read_last_runs(parts, tenant, sums, TimeRange::new(oldest_ns, recent_ns), &mut lease);
            let read = tokio::time::timeout(OLDER_TIMEOUT, older).await.map_err(|_| {
                let text = format!(
                    "the stored sums of deltas were not read within {OLDER_TIMEOUT:?}; send the data again"
                );
                Error::new(ErrorKind::Busy, text)
            })?;
            read.err().map(|error| error.to_string())
        }
    };
    if let Some(problem) = problem {
        tracing::warn!(%tenant, problem, "sums of deltas may begin at 0 again, which queries take for the reset of a counter");
    }
    Ok(lease)
}

/// For each sum that has no samples yet, loads its last run of samples in `range`. No sum is changed unless the whole read succeeds.
async fn read_last_runs(
    parts: &DeltaSumParts,
    tenant: &Tenant,
    sums: &mut Sums,
    range: TimeRange,
    lease: &mut Lease,
) -> Result<()> {
    let idle = || sums.values().filter(|sum| sum.runs.is_empty());
    if idle().next().is_none() {
        return Ok(());
    }
    let mut runs = parts.select.select(selection(parts, tenant, idle(), range)?);
    let mut last_runs = BTreeMap::new();
    while let Some(run) = runs.try_next().await? {
        let fingerprint = run.stream.fingerprint;
        if sums.get(&fingerprint).is_some_and(|sum| sum.runs.is_empty()) {
            let rows = run.rows.into_plain();
            let is_sample = |at: &usize| !model::sample::is_exemplar(rows.row(*at).body);
            // Also keep the second-to-last sample, which is needed if the last one is a staleness marker.
            let Some(last) = (0..rows.len()).rfind(is_sample) else { continue };
            let tail = model::RowColumns::from_rows(rows.rows().take(last + 1).skip(last.saturating_sub(1)));
            lease.grow(tail.held_bytes())?;
            last_runs.entry(fingerprint).or_insert_with(Vec::new).push(tail);
        }
    }
    for (fingerprint, runs) in last_runs {
        sums.entry(fingerprint).and_modify(|sum| sum.runs = runs);
    }
    Ok(())
}

/// A selection of the series of `sums`.
fn selection<'a>(
    parts: &DeltaSumParts,
    tenant: &Tenant,
    sums: impl Iterator<Item = &'a Sum>,
    range: TimeRange,
) -> Result<Selection> {
    let matchers = Matcher::covering(sums.map(|sum| sum.labels.as_ref()))?;
    Ok(Selection { matchers, ..Selection::new(tenant.clone(), Signal::Sample, range, parts.memory.clone()) })
}
