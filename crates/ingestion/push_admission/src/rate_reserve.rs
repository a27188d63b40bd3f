//! A reserve that keeps ingesting the other services' data while one service uses up the tenant's rate limit.
//!
//! Only pushes above the limit are examined. The amount that each service sent in the last seconds shows
//! which one is the cause. The other services' streams are stored from a reserve, which is a token bucket
//! with a fifth of the limit. When the sender retries the push, the store deduplicates the rows that it
//! already has.

use crate::RateLimit;
use hashbrown::HashMap;
use model::batch::BatchStream;
use model::{Batch, Signal, StreamOwner, Tenant};
use parking_lot::Mutex;

/// Time constant in seconds with which the recorded demand of a service decays.
const WINDOW_S: f64 = 10.0;
/// Size of the reserve for services with little demand, as a fraction of the limit.
const RESERVE: f64 = 0.2;
/// Fraction of the limit above which the demand of a service counts as large, so that it cannot use the reserve.
const LARGE: f64 = 0.1;
/// Maximum number of tenants and services that are remembered.
const ENTRIES_MAX: usize = 4096;

/// Reserves of all tenants that have reached their rate limit.
#[derive(Debug, Default)]
pub struct RateReserve {
    /// This state belongs to [`tenant_state::StateKind::Counters`].
    tenants: Mutex<HashMap<Tenant, Reserve>>,
}

#[derive(Debug, Default)]
struct Reserve {
    tokens: f64,
    updated_ns: i64,
    /// Demand of each service in pushes above the limit, in bytes or rows, by the hash of its name. The values decay over time.
    wanted: HashMap<u32, f64>,
}

impl RateReserve {
    /// For a push that exceeds `limit` at `now_ns`, returns the ascending indexes of the streams in `batch` that the reserve cannot admit.
    pub fn refuse(&self, batch: &Batch, limit: RateLimit, now_ns: i64) -> Vec<usize> {
        let size = |stream: &BatchStream<'_>| match batch.signal() {
            Signal::Sample => stream.row_count as f64,
            Signal::Line | Signal::Span => stream.row_bytes() as f64,
        };
        let owner = |stream: &BatchStream<'_>| {
            let [first, second] = StreamOwner::of(batch.signal(), stream.labels).hashed().owners;
            let service = match batch.signal() {
                Signal::Line | Signal::Span => first,
                // The first owner of a series is its metric.
                Signal::Sample => second,
            };
            service.unwrap_or(0)
        };
        let mut tenants = self.tenants.lock();
        if tenants.len() >= ENTRIES_MAX && !tenants.contains_key(batch.tenant()) {
            tenants.clear();
        }
        let new = || Reserve { tokens: RESERVE * limit.burst, updated_ns: now_ns, ..Reserve::default() };
        let reserve = tenants.entry(batch.tenant().clone()).or_insert_with(new);
        reserve.pass_time(limit, now_ns);
        batch
            .streams()
            .for_each(|stream| *reserve.wanted.entry(owner(&stream)).or_default() += size(&stream));
        // With exponential decay, a steady rate builds up a demand of that rate times `WINDOW_S`.
        let large = LARGE * limit.per_second * WINDOW_S;
        let mut refused = Vec::new();
        for (position, stream) in batch.streams().enumerate() {
            let is_large = reserve.wanted.get(&owner(&stream)).is_some_and(|wanted| *wanted > large);
            if is_large || reserve.tokens < size(&stream) {
                refused.push(position);
            } else {
                reserve.tokens -= size(&stream);
            }
        }
        refused
    }
}

impl Reserve {
    /// Refills the tokens and decays the demands for the time since the last update. If there are too many
    /// services, those with little demand are forgotten.
    fn pass_time(&mut self, limit: RateLimit, now_ns: i64) {
        let passed_s = now_ns.saturating_sub(self.updated_ns).max(0) as f64 / 1e9;
        self.updated_ns = now_ns;
        self.tokens = (self.tokens + passed_s * RESERVE * limit.per_second).min(RESERVE * limit.burst);
        let faded = (-passed_s / WINDOW_S).exp();
        self.wanted.values_mut().for_each(|wanted| *wanted *= faded);
        if self.wanted.len() >= ENTRIES_MAX {
            self.wanted.retain(|_, wanted| *wanted > LARGE * LARGE * limit.per_second * WINDOW_S);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::SECOND_NS;
    use model::{BatchBuilder, Labels, LabelsRef, RowRef};

    const LIMIT: RateLimit = RateLimit { per_second: 1000.0, burst: 1000.0 };

    fn batch(services: &[(&str, usize)]) -> Batch {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        for (service, bytes) in services {
            let text = vec![b'x'; *bytes];
            let row = RowRef { ts_ns: 1, body: &text, metadata: LabelsRef::EMPTY };
            batch.add_rows(Labels::from_pairs([("app", *service)]).as_ref(), [row]);
        }
        batch.build()
    }

    #[test]
    fn only_the_service_that_floods_is_refused() {
        let reserve = RateReserve::default();
        let mut stored = 0;
        for tenth in 0..100 {
            let push = batch(&[("bank", 5), ("flood", 500), ("shop", 5)]);
            let refused = reserve.refuse(&push, LIMIT, tenth * SECOND_NS / 10);
            assert!(refused.contains(&1), "{tenth}");
            stored += 3 - refused.len();
        }
        assert_eq!(stored, 200, "both others want 50 bytes a second");
    }

    #[test]
    fn the_reserve_is_bounded() {
        let reserve = RateReserve::default();
        let names: Vec<String> = (0..50).map(|name| name.to_string()).collect();
        let services: Vec<(&str, usize)> = names.iter().map(|name| (name.as_str(), 10)).collect();
        let mut stored = 0;
        for second in 0..10 {
            stored += 50 - reserve.refuse(&batch(&services), LIMIT, second * SECOND_NS).len();
        }
        assert_eq!(stored, 200, "a fifth of the limit");
    }
}
