//! Shares an answer about data that is still arriving, such as a diagnosis, for a few seconds
//! (`docs/internals/design/diagnosis.md`).
//!
//! Such an answer cannot be cached by the revision of its data, which changes with every push.
//! `CacheAccess::share` instead reuses it while it is recent, the amount of data has changed by at most 1 %,
//! and the delete requests are the same. Concurrent callers wait for the first one's result.

use super::{CacheAccess, Dependencies, Key};
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{ByteBudget, Result};
use model::{BoxFuture, MatchOp, Matcher, Signal, StreamQuery, Tenant, TimeRange};
use std::hash::BuildHasher as _;
use std::sync::Arc;

/// Longest time for which an answer is shared. A short range lowers it to its length divided by [`PARTS`]: 3 s for 5 minutes.
const AGE_NS_MAX: i64 = 30 * SECOND_NS;
/// Replaces [`AGE_NS_MAX`] for rules, whose notifications must describe the present.
const RULES_AGE_NS_MAX: i64 = 5 * SECOND_NS;
/// An answer is stale once its range or the amount of its data has changed by more than 1 / `PARTS`.
const PARTS: u32 = 100;
/// An answer that covers less data than this is recomputed each time, so that a new user's first pushes show up immediately.
const BYTES_MIN: u64 = 4 << 20;

/// All inputs of an answer other than the data and the access policies.
pub struct Question {
    pub tenants: Vec<Tenant>,
    /// Filters, limits and the like, in any unambiguous form.
    pub parameters: String,
    pub range: TimeRange,
    pub now_ns: i64,
    pub memory: ByteBudget,
    /// Whether the query comes from rules. Rules query in bursts and have deadlines, so they compute one at a time and share an answer
    /// however little data it covers.
    pub is_of_rules: bool,
}

struct Answer<T> {
    value: T,
    time_ns: i64,
    end_ns: i64,
    stored_bytes: u64,
}

impl CacheAccess {
    /// Returns a recent answer to `question`, or else calls `compute`, which returns a new answer and its size in bytes.
    ///
    /// # Errors
    /// The errors of `compute`, which are not shared.
    pub async fn share<T: Clone + Send + Sync + 'static>(
        &self,
        question: Question,
        compute: BoxFuture<'_, Result<(T, usize)>>,
    ) -> Result<T> {
        // If the stores cannot be listed, `compute` runs into the same problem and reports it.
        let Ok(Some((revision, stored_bytes))) = self.state_of_data(&question).await else {
            return Ok(compute.await?.0);
        };
        let Question { tenants, parameters, range, now_ns, is_of_rules, .. } = question;
        // The key has the length of the range in whole seconds. The end is left out for a range that ends
        // about now, so that repeated queries for the last hour share an entry.
        let key = Key {
            tenants,
            view: format!("{}\n{}\n{parameters}", self.view, (range.length_ns() + SECOND_NS / 2) / SECOND_NS)
                .into(),
            end_ns: if now_ns - range.end_ns > MINUTE_NS { range.end_ns } else { 0 },
            ..Key::default()
        };
        let longest_ns = if is_of_rules { RULES_AGE_NS_MAX } else { AGE_NS_MAX };
        let age_ns_max = longest_ns.min(range.length_ns() / i64::from(PARTS)).unsigned_abs();
        let recent = || {
            let known = self.cache.get_any(&key, revision)?.downcast::<Answer<T>>().ok()?;
            let is_fresh = known.time_ns.abs_diff(now_ns).max(known.end_ns.abs_diff(range.end_ns))
                < age_ns_max
                && known.stored_bytes.abs_diff(stored_bytes) <= stored_bytes / u64::from(PARTS);
            is_fresh.then(|| known.value.clone())
        };
        let lock = self.lock_of(&key);
        let _turn = match lock.try_lock() {
            Ok(turn) => Some(turn),
            // Readers that have waited without getting a result compute concurrently, so that none waits for a chain of failures.
            Err(_) => {
                let turn = lock.lock().await;
                is_of_rules.then_some(turn)
            }
        };
        if let Some(value) = recent() {
            return Ok(value);
        }
        let erasures = self.cache.entries.lock().erasures;
        let (value, bytes) = compute.await?;
        // A deletion may have cleared the cache while its rows were being read.
        if (self.is_complete)() && erasures == self.cache.entries.lock().erasures {
            let answer = Answer { value: value.clone(), time_ns: now_ns, end_ns: range.end_ns, stored_bytes };
            self.cache.insert_any(key, revision, bytes, Arc::new(answer));
        }
        Ok(value)
    }

    fn lock_of(&self, key: &Key) -> Arc<tokio::sync::Mutex<()>> {
        let mut turns = self.cache.turns.lock();
        turns.retain(|_, lock| lock.strong_count() > 0);
        let hash = turns.hasher().hash_one(key);
        let known = turns.entry(hash).or_default();
        let lock = known.upgrade().unwrap_or_default();
        *known = Arc::downgrade(&lock);
        lock
    }

    /// Returns a revision that changes with the delete requests, and the number of bytes in the range. Returns `None` if data is missing or
    /// there is too little to share an answer.
    async fn state_of_data(&self, question: &Question) -> Result<Option<(u64, u64)>> {
        let mut queries = Vec::new();
        for (tenant, signal) in
            question.tenants.iter().flat_map(|tenant| Signal::ALL.map(|signal| (tenant, signal)))
        {
            let mut query = StreamQuery::new(tenant.clone(), signal, question.range, question.memory.clone());
            if signal.has_series() {
                // Listing all series in the heads would cost more than the answer.
                query.matchers.push(Matcher::new("__name__", MatchOp::Equal, "up")?);
            }
            queries.push(query);
        }
        let Dependencies(all) = self.cache.dependencies(queries).await?;
        // Delete requests and missing data have no bytes. Those outside the range count too, because a baseline lies there.
        let revision = all
            .iter()
            .filter(|one| one.bytes == 0)
            .try_fold(0_u64, |sum, one| Some(sum.wrapping_add(one.id?)));
        let bytes = Some(all.iter().map(|one| one.bytes).sum()).filter(|bytes| *bytes >= BYTES_MIN);
        Ok(revision.zip(if question.is_of_rules { Some(0) } else { bytes }))
    }
}
