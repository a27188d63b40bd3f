//! Rate limits for ingestion policies. If a policy has its own rate, its lines do not count against the
//! tenant's rate.

use super::{LineTotals, rate_error, rate_of_megabytes};
use crate::rate_limiter::{BUCKETS_MAX, IDLE_NS};
use crate::{RateKey, RateShares};
use base::{Result, TokenBucket};
use hashbrown::HashMap;
use limits::{IngestionPolicies, Limits};
use model::batch::BatchStream;
use model::{Batch, DETECTED_LEVEL, Signal, Tenant};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// Token buckets by tenant and policy.
#[derive(Debug, Default)]
pub struct PolicyRates {
    /// This state belongs to [`tenant_state::StateKind::Counters`].
    buckets: Mutex<HashMap<(Tenant, String), TokenBucket>>,
}

/// The streams of a push that count against the rate of its tenant.
#[derive(Debug, Default)]
pub struct TenantStreams {
    /// Ascending positions of these streams in the batch.
    pub positions: Vec<usize>,
    /// Ascending positions of all other streams.
    pub others: Vec<usize>,
    /// Bytes of text and metadata.
    pub bytes: u64,
}

impl PolicyRates {
    /// Takes the tokens for the streams of `batch` whose policies have a rate, and returns the other streams. `None` if no policy has
    /// a rate.
    ///
    /// # Errors
    /// [`base::ErrorKind::Rate`] if a policy has too few tokens. None are taken then, so that retries do not drain other policies.
    pub fn take(
        &self,
        batch: &Batch,
        policies: &IngestionPolicies,
        limits: &Limits,
        shares: &RateShares,
        now_ns: i64,
    ) -> Result<Option<TenantStreams>> {
        if !policies.any(|own| own.ingestion_rate_mb.is_some()) {
            return Ok(None);
        }
        let mut rest = TenantStreams::default();
        let mut wanted = BTreeMap::new();
        for (position, stream) in batch.streams().enumerate() {
            let policy = policies.of_stream(stream.labels);
            let bytes = sent_bytes(&stream);
            let Some(rate_mb) = policy.limits.ingestion_rate_mb else {
                rest.positions.push(position);
                rest.bytes += bytes;
                continue;
            };
            let burst_mb = policy.limits.ingestion_burst_size_mb.unwrap_or(limits.ingestion_burst_size_mb);
            let new = (rate_of_megabytes(rate_mb, burst_mb), LineTotals::default());
            wanted.entry(policy.name.as_str()).or_insert(new).1.add(stream.row_count, bytes);
            rest.others.push(position);
        }
        let mut buckets = self.buckets.lock();
        // Work on copies of the buckets, and write them back only if every policy has enough tokens.
        let mut changed = Vec::new();
        for (name, (limit, totals)) in wanted {
            let key = (batch.tenant().clone(), name.to_owned());
            if buckets.len() >= BUCKETS_MAX && !buckets.contains_key(&key) {
                buckets.retain(|_, bucket| now_ns.saturating_sub(bucket.filled_ns) < IDLE_NS);
            }
            let mut bucket = buckets.get(&key).copied().unwrap_or(TokenBucket::full(limit.burst, now_ns));
            let tokens = limit.tokens_of(totals.bytes);
            let rate = RateKey { tenant: key.0.clone(), signal: Signal::Line, policy: Some(key.1.clone()) };
            bucket.fill(shares.share(rate, limits, limit, tokens, now_ns).per_second, limit.burst, now_ns);
            if !bucket.try_take(tokens as f64) {
                return Err(rate_error(&format!("{}, policy {name}", batch.tenant()), limit, totals));
            }
            changed.push((key, bucket));
        }
        buckets.extend(changed);
        Ok(Some(rest))
    }
}

/// The lines of `batch` by the names of their policies.
pub fn totals_by_policy<'p>(batch: &Batch, policies: &'p IngestionPolicies) -> BTreeMap<&'p str, LineTotals> {
    let mut totals = BTreeMap::<&str, LineTotals>::new();
    for stream in batch.streams() {
        let name = policies.of_stream(stream.labels).name.as_str();
        totals.entry(name).or_default().add(stream.row_count, sent_bytes(&stream));
    }
    totals
}

/// Bytes of text and metadata, without the levels that admission has added.
fn sent_bytes(stream: &BatchStream<'_>) -> u64 {
    let levels = stream.rows().filter_map(|row| row.metadata.get(DETECTED_LEVEL));
    stream.row_bytes().saturating_sub(levels.map(|level| (DETECTED_LEVEL.len() + level.len()) as u64).sum())
}
