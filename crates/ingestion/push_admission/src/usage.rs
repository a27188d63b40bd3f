//! Samples that each tenant sends, for the endpoints that show the usage of tenants.

use base::unit::MINUTE_NS;
use hashbrown::HashMap;
use model::Tenant;
use parking_lot::Mutex;

/// Number of tenants from which on a new tenant evicts those without recent samples.
const TENANTS_MAX: usize = 100_000;

/// Samples per second of each tenant.
#[derive(Debug, Default)]
pub struct SampleUsage {
    /// This state belongs to [`tenant_state::StateKind::Counters`].
    tenants: Mutex<HashMap<Tenant, Minutes>>,
}

/// Samples in the current minute and in the one before.
#[derive(Clone, Copy, Debug, Default)]
struct Minutes {
    /// Number of the current minute.
    minute: i64,
    current: u64,
    previous: u64,
}

impl Minutes {
    /// Returns the counts advanced to `minute`.
    fn at(self, minute: i64) -> Self {
        match minute - self.minute {
            0 => self,
            1 => Self { minute, current: 0, previous: self.current },
            _ => Self { minute, current: 0, previous: 0 },
        }
    }
}

impl SampleUsage {
    /// Adds samples that `tenant` has sent at `now_ns`.
    pub fn add(&self, tenant: &Tenant, samples: u64, now_ns: i64) {
        let minute = now_ns / MINUTE_NS;
        let mut tenants = self.tenants.lock();
        if tenants.len() >= TENANTS_MAX && !tenants.contains_key(tenant) {
            tenants.retain(|_, minutes| minute - minutes.minute < 2);
        }
        let minutes = tenants.entry(tenant.clone()).or_default();
        *minutes = minutes.at(minute);
        minutes.current += samples;
    }

    /// Samples per second of `tenant` over the last 60 seconds. The previous minute's samples are assumed to be evenly spread.
    pub fn rate(&self, tenant: &Tenant, now_ns: i64) -> f64 {
        let minutes = self.tenants.lock().get(tenant).copied().unwrap_or_default().at(now_ns / MINUTE_NS);
        let passed = (now_ns % MINUTE_NS) as f64 / MINUTE_NS as f64;
        (minutes.current as f64 + minutes.previous as f64 * (1.0 - passed)) / 60.0
    }

    /// Tenants that have sent samples lately, sorted.
    pub fn tenants(&self, now_ns: i64) -> Vec<Tenant> {
        let minute = now_ns / MINUTE_NS;
        let tenants = self.tenants.lock();
        let recent = tenants.iter().filter(|(_, minutes)| minute - minutes.minute < 2);
        let mut recent: Vec<_> = recent.map(|(tenant, _)| tenant.clone()).collect();
        drop(tenants);
        recent.sort();
        recent
    }
}

#[cfg(test)]
mod tests;
