//! Sums of counters with delta temporality: each sample of OTLP counts what happened since the one before, those of Prometheus
//! since the start. After a restart the sums begin at 0 again, which queries take for the restart of the counter.

use base::unit::HOUR_NS;
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use model::Tenant;
use model::sample::is_stale;
use parking_lot::Mutex;

/// Most counters of all tenants. If there are more, those without recent samples are forgotten, or all.
const COUNTERS_MAX: usize = 1 << 20;
/// Time without samples after which a counter may be forgotten.
const IDLE_MS: i64 = HOUR_NS / 1_000_000;

/// Sums of all counters with delta temporality.
#[derive(Debug, Default)]
pub struct DeltaSums {
    counters: Mutex<HashMap<(Tenant, u64), DeltaSum, foldhash::fast::RandomState>>,
}

#[derive(Debug)]
struct DeltaSum {
    /// Unix milliseconds of the last sample.
    last_ms: i64,
    sum: f64,
}

impl DeltaSums {
    /// Replaces each of the `floats` of a series, which are Unix milliseconds and value, by the sum up to it. Removes samples
    /// that come too late to be added. Returns whether the sum begins with these samples.
    pub fn add_up(&self, tenant: &Tenant, fingerprint: u64, floats: &mut Vec<(i64, f64)>) -> bool {
        floats.sort_by_key(|sample| sample.0);
        let Some((newest_ms, _)) = floats.last().copied() else { return false };
        let mut counters = self.counters.lock();
        if counters.len() >= COUNTERS_MAX {
            counters.retain(|_, counter| counter.last_ms >= newest_ms.saturating_sub(IDLE_MS));
            if counters.len() >= COUNTERS_MAX {
                counters.clear();
            }
        }
        let (counter, is_new) = match counters.entry((tenant.clone(), fingerprint)) {
            Entry::Occupied(entry) => (entry.into_mut(), false),
            Entry::Vacant(entry) => (entry.insert(DeltaSum { last_ms: i64::MIN, sum: 0.0 }), true),
        };
        floats.retain_mut(|(ts_ms, value)| {
            if is_stale(*value) {
                return true;
            }
            if *ts_ms > counter.last_ms {
                counter.sum += *value;
                counter.last_ms = *ts_ms;
            }
            *value = counter.sum;
            // A client that got no answer sends the last sample again.
            *ts_ms == counter.last_ms
        });
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deltas_are_added_once() {
        let sums = DeltaSums::default();
        let add_up = |floats: &[(i64, f64)]| {
            let mut floats = floats.to_vec();
            (sums.add_up(&Tenant::single(), 1, &mut floats), floats)
        };
        assert_eq!(add_up(&[(20, 5.0), (10, 1.0)]), (true, vec![(10, 1.0), (20, 6.0)]));
        assert_eq!(add_up(&[(20, 5.0)]), (false, vec![(20, 6.0)]), "sent again");
        assert_eq!(add_up(&[(15, 3.0)]), (false, vec![]), "too late");
        assert_eq!(add_up(&[(30, 2.0)]), (false, vec![(30, 8.0)]));
    }
}
