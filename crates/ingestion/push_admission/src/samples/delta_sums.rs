//! Sums of counters with delta temporality: each sample of OTLP counts what happened since the one before, those of Prometheus
//! since the start. After a restart the sums begin at 0 again, which queries take for the restart of the counter.

use base::unit::{HOUR_NS, MS_NS};
use hashbrown::HashMap;
use model::sample::is_stale;
use model::{LabelsRef, Signal, Tenant};
use parking_lot::Mutex;
use std::hash::BuildHasher as _;
use std::sync::Arc;
use tenant_state::Erasure;

/// Most counters of all tenants. If there are more, those without recent samples are forgotten, or all.
const COUNTERS_MAX: usize = 1 << 20;
/// Time without samples after which a counter may be forgotten.
const IDLE_MS: i64 = HOUR_NS / 1_000_000;
/// Number of the last deltas of a counter that are always remembered.
pub const RECENT_MIN: usize = 8;
/// Longest time between two deltas that can count as regular. SDKs export once a minute by default.
const REGULAR_DISTANCE_MAX_MS: i64 = 75_000;
/// Most delete requests that a counter waits to be checked against. With more, it begins again.
const UNCHECKED_MAX: usize = 64;

/// Its kind is [`tenant_state::StateKind::DeltaSums`].
type SumsBySeries = HashMap<(Tenant, u64), Box<DeltaSum>, foldhash::fast::RandomState>;

/// Sums of all counters with delta temporality.
#[derive(Debug, Default)]
pub struct DeltaSums {
    counters: Mutex<SumsBySeries>,
}

#[derive(Debug)]
struct DeltaSum {
    /// Unix milliseconds of the last sample.
    last_ms: i64,
    sum: f64,
    /// Number of deltas in the sum.
    count: usize,
    /// Hashes of the recent deltas, because a client that got no answer sends them again. The halves are overwritten in turn.
    recent: [u32; 2 * RECENT_MIN],
    /// `last_ms` when the older half was complete.
    older_half_ms: i64,
    /// Deltas up to this time may be in the sum although they are not in `recent`.
    forgotten_ms: i64,
    /// Shortest time between two consecutive deltas, which estimates the sender's export interval. It is 0 while unknown.
    distance_min_ms: i64,
    /// The newest [`DeltaOutcome::baseline`]. A retry repeats it, because the first attempt may have stored nothing.
    baseline: Option<(i64, f64)>,
    unchecked: Option<Arc<PendingErasures>>,
}

/// The delete requests since the last delta of a counter, the newest first. Sums do not keep their labels, so only the next delta tells
/// whether a request covers one.
struct PendingErasures {
    erasure: Erasure,
    earlier: Option<Arc<PendingErasures>>,
}

impl PendingErasures {
    fn all(&self) -> impl Iterator<Item = &Erasure> {
        std::iter::successors(Some(self), |link| link.earlier.as_deref()).map(|link| &link.erasure)
    }
}

impl std::fmt::Debug for PendingErasures {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.all().map(|erasure| erasure.created_ns)).finish()
    }
}

/// Result of [`DeltaSums::add_up`].
#[derive(Debug, Default, PartialEq)]
pub struct DeltaOutcome {
    /// Sample with the sum before the deltas, if they are the first or follow a pause: Unix milliseconds and value. Without it, a window
    /// that has the deltas may have no earlier sample to compare them with.
    pub baseline: Option<(i64, f64)>,
    /// Number of deltas that were not added, because they are too old to tell them from a retry.
    pub too_late: u64,
}

impl DeltaSum {
    const EMPTY: Self = Self {
        last_ms: i64::MIN,
        sum: 0.0,
        count: 0,
        recent: [0; 2 * RECENT_MIN],
        older_half_ms: i64::MIN,
        forgotten_ms: i64::MIN,
        distance_min_ms: 0,
        baseline: None,
        unchecked: None,
    };

    /// Adds a delta unless the sum has it. Returns false if that is unknown.
    fn add(&mut self, start_ms: Option<i64>, (ts_ms, value): (i64, f64), outcome: &mut DeltaOutcome) -> bool {
        let hash =
            foldhash::quality::FixedState::default().hash_one((start_ms, ts_ms, value.to_bits())) as u32 | 1;
        if ts_ms <= self.last_ms && self.recent.contains(&hash) {
            // The baseline of an earlier delta is stored already, and may be weeks old.
            let is_own = |(at_ms, _): &(i64, f64)| start_ms.is_some_and(|start_ms| *at_ms >= start_ms);
            outcome.baseline = self.baseline.filter(is_own);
            return true;
        }
        if ts_ms <= self.forgotten_ms {
            return false;
        }
        if let Some(baseline) = start_ms.and_then(|start_ms| self.baseline_before(start_ms, ts_ms)) {
            (self.baseline, outcome.baseline) = (Some(baseline), Some(baseline));
        }
        let distance_ms = ts_ms.saturating_sub(self.last_ms);
        let is_shortest = self.distance_min_ms == 0 || distance_ms < self.distance_min_ms;
        if self.count > 0 && distance_ms > 0 && is_shortest {
            self.distance_min_ms = distance_ms;
        }
        if self.count.is_multiple_of(RECENT_MIN) {
            self.forgotten_ms = std::mem::replace(&mut self.older_half_ms, self.last_ms);
        }
        self.recent[self.count % (2 * RECENT_MIN)] = hash;
        self.count += 1;
        self.sum += value;
        // Stored samples cannot change, so a late delta counts right after the newest one.
        self.last_ms = ts_ms.max(self.last_ms.saturating_add(1));
        true
    }

    /// Returns the sample that a new delta from `start_ms` to `ts_ms` needs before it, if any.
    fn baseline_before(&self, start_ms: i64, ts_ms: i64) -> Option<(i64, f64)> {
        if self.count == 0 {
            // After a restart, the last sample of the earlier sum is at `start_ms`, and queries would prefer it to a 0 at the
            // same time. So the 0 is written a millisecond later.
            return Some((start_ms.saturating_add(1), 0.0)).filter(|(zero_ms, _)| *zero_ms < ts_ms);
        }
        // SDKs export nothing for an idle counter. A gap alone is no pause, because some senders begin an interval with its first event.
        let has_gap = start_ms.saturating_sub(self.last_ms) > ts_ms.saturating_sub(start_ms) / 2;
        let regular_ms = REGULAR_DISTANCE_MAX_MS.min(self.distance_min_ms.saturating_mul(3) / 2);
        (has_gap && ts_ms.saturating_sub(self.last_ms) > regular_ms).then_some((start_ms, self.sum))
    }
}

impl DeltaSums {
    /// Makes the sums of the series that `erasure` covers begin again, because they include the deleted values.
    pub fn erase(&self, erasure: &Erasure) {
        if erasure.signal != Signal::Sample {
            return;
        }
        // Counters that have waited for the same requests go on sharing one list.
        let mut lists = HashMap::<Option<*const PendingErasures>, Arc<PendingErasures>>::new();
        self.counters.lock().retain(|(tenant, _), counter| {
            let waiting = || counter.unchecked.iter().flat_map(|list| list.all());
            if tenant != erasure.tenant()
                || !erasure.covers_sample_times(i64::MIN, counter.last_ms.saturating_mul(MS_NS))
                || waiting().any(|known| Arc::ptr_eq(&known.rows, &erasure.rows))
            {
                return true;
            }
            let has_room = waiting().count() < UNCHECKED_MAX;
            let earlier = counter.unchecked.take();
            let list = lists.entry(earlier.as_ref().map(Arc::as_ptr));
            let list =
                list.or_insert_with(|| Arc::new(PendingErasures { erasure: erasure.clone(), earlier }));
            counter.unchecked = Some(list.clone());
            has_room
        });
    }

    /// Drops the sums of `tenant`.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        self.counters.lock().retain(|(owner, _), _| owner != tenant);
    }

    /// Replaces each of the `floats` of a series, which are Unix milliseconds and value, by the newest sample of the sum with it.
    /// `start_ms` is the start of their interval. Removes the deltas that come too late.
    pub fn add_up(
        &self,
        tenant: &Tenant,
        (labels, fingerprint): (LabelsRef<'_>, u64),
        start_ms: Option<i64>,
        floats: &mut Vec<(i64, f64)>,
    ) -> DeltaOutcome {
        floats.sort_by_key(|sample| sample.0);
        let Some((newest_ms, _)) = floats.last().copied() else { return DeltaOutcome::default() };
        let mut counters = self.counters.lock();
        if counters.len() >= COUNTERS_MAX {
            counters.retain(|_, counter| counter.last_ms >= newest_ms.saturating_sub(IDLE_MS));
            if counters.len() >= COUNTERS_MAX {
                counters.clear();
            }
        }
        let counter =
            counters.entry((tenant.clone(), fingerprint)).or_insert_with(|| Box::new(DeltaSum::EMPTY));
        if counter.unchecked.take().is_some_and(|list| list.all().any(|erasure| erasure.rows.matches(labels)))
        {
            **counter = DeltaSum::EMPTY;
        }
        let (received, mut outcome) = (floats.len(), DeltaOutcome::default());
        floats.retain_mut(|(ts_ms, value)| {
            if is_stale(*value) {
                return true;
            }
            let is_in_sum = counter.add(start_ms, (*ts_ms, *value), &mut outcome);
            (*ts_ms, *value) = (counter.last_ms, counter.sum);
            is_in_sum
        });
        DeltaOutcome { too_late: (received - floats.len()) as u64, ..outcome }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    #[test]
    fn deltas_are_added_once() {
        let sums = DeltaSums::default();
        let add_up = |floats: &[(i64, f64)]| {
            let mut floats = floats.to_vec();
            let outcome = sums.add_up(&Tenant::single(), (LabelsRef::EMPTY, 1), Some(0), &mut floats);
            (outcome.baseline.is_some(), floats)
        };
        assert_eq!(add_up(&[(20, 5.0), (10, 1.0)]), (true, vec![(10, 1.0), (20, 6.0)]));
        assert_eq!(add_up(&[(20, 5.0)]), (true, vec![(20, 6.0)]), "sent again");
        assert_eq!(add_up(&[(15, 3.0)]), (false, vec![(21, 9.0)]), "late");
        assert_eq!(add_up(&[(15, 3.0)]), (true, vec![(21, 9.0)]), "late, and sent again");
        assert_eq!(add_up(&[(30, 2.0)]), (false, vec![(30, 11.0)]));
    }

    #[test]
    fn only_the_sums_that_a_request_covers_begin_again() {
        let (sums, tenant) = (DeltaSums::default(), Tenant::single());
        let add_ones = |ts_ms: i64| {
            [("a", 1), ("b", 2), ("c", 3)].map(|(user, fingerprint)| {
                let (labels, mut floats) = (model::Labels::from_pairs([("user", user)]), vec![(ts_ms, 1.0)]);
                sums.add_up(&tenant, (labels.as_ref(), fingerprint), None, &mut floats);
                floats[0].1
            })
        };
        let request = |user: &str| {
            let matchers = vec![model::Matcher::new("user", model::MatchOp::Equal, user).unwrap()];
            Erasure::of_streams(tenant.clone(), Signal::Sample, matchers, HOUR_NS)
        };
        add_ones(1);
        let (first, second) = (request("a"), request("b"));
        sums.erase(&first);
        (0..2 * UNCHECKED_MAX).for_each(|_| sums.erase(&second));
        assert_eq!([add_ones(2), add_ones(3)], [[1.0, 1.0, 2.0], [2.0, 2.0, 3.0]]);
        (0..=UNCHECKED_MAX).for_each(|_| sums.erase(&request("d")));
        assert_eq!(add_ones(4), [1.0; 3]);
        sums.forget_tenant(&tenant);
        assert_eq!(add_ones(5), [1.0; 3]);
    }

    proptest! {
        #[test]
        fn each_delta_is_in_the_sum_once_or_is_rejected(delays in prop::collection::vec(0..30i64, 1..200)) {
            let (sums, mut accepted, mut newest_ms) = (DeltaSums::default(), BTreeSet::new(), 0);
            for (step, delay) in (100..).zip(delays) {
                let number: i64 = step - delay;
                let mut floats = vec![(number * 1000, number as f64)];
                if sums.add_up(&Tenant::single(), (LabelsRef::EMPTY, 1), None, &mut floats).too_late > 0 {
                    prop_assert!(floats.is_empty() && delay >= RECENT_MIN as i64);
                    continue;
                }
                let is_new = accepted.insert(number);
                prop_assert_eq!(floats[0].1, accepted.iter().sum::<i64>() as f64);
                prop_assert_eq!(floats[0].0 > newest_ms, is_new);
                newest_ms = floats[0].0;
            }
        }
    }
}
