//! The data that this process has recently rejected, by reason and with an example. Many senders do not log a rejection.

use base::unit::DAY_NS;
use model::{Signal, Tenant};
use parking_lot::Mutex;

/// Maximum number of entries across all tenants. At the limit, the least recently updated entry is evicted.
const ENTRIES_MAX: usize = 2048;

const EXAMPLE_BYTES_MAX: usize = 600;

/// Time after which a reason that has not recurred is forgotten.
const QUIET_NS_MAX: i64 = DAY_NS;

/// The rejections for one reason.
#[derive(Clone, Debug)]
pub struct Discard {
    pub signal: Signal,
    /// The label `reason` of the signal's counter, or [`Discard::INVALID_REQUEST`].
    pub reason: String,
    /// Log lines, samples or spans. A retry that is rejected too counts again.
    pub count: u64,
    pub first_ns: i64,
    pub last_ns: i64,
    /// The text of the latest rejection.
    pub example: Option<String>,
}

impl Discard {
    /// The reason for rejected requests whose row count is unknown. Its entries count requests instead of rows.
    pub const INVALID_REQUEST: &str = "invalid_request";

    /// A rejection at `now_ns`.
    pub fn new(signal: Signal, reason: &str, count: u64, now_ns: i64, example: Option<&str>) -> Self {
        let shortened = |text: &str| {
            String::from_utf8_lossy(&crate::truncation::shortened(text.as_bytes(), EXAMPLE_BYTES_MAX))
                .into_owned()
        };
        let reason = reason.to_owned();
        let example = example.map(shortened);
        Self { signal, reason, count, first_ns: now_ns, last_ns: now_ns, example }
    }
}

/// Recent rejections by tenant. This state belongs to [`tenant_state::StateKind::AdmissionCaches`].
#[derive(Debug, Default)]
pub struct Discards(Mutex<Vec<(Tenant, Discard)>>);

impl Discards {
    /// Adds `new` to the rejections of `tenant` with the same signal and reason.
    pub fn add(&self, tenant: &Tenant, mut new: Discard) {
        // The entries are in the order of their last rejection.
        let mut entries = self.0.lock();
        let is_same = |(other, old): &(Tenant, Discard)| {
            old.signal == new.signal && old.reason == new.reason && other == tenant
        };
        if let Some(at) = entries.iter().rposition(is_same) {
            let (_, old) = entries.remove(at);
            if new.last_ns - old.last_ns < QUIET_NS_MAX {
                (new.count, new.first_ns) = (old.count + new.count, old.first_ns);
            }
        } else if entries.len() >= ENTRIES_MAX {
            entries.remove(0);
        }
        entries.push((tenant.clone(), new));
    }

    /// The reasons of `tenants` that have occurred within the last day, the latest first.
    pub fn list(&self, tenants: &[Tenant], now_ns: i64) -> Vec<Discard> {
        let is_listed = |(tenant, discard): &&(Tenant, Discard)| {
            tenants.contains(tenant) && now_ns - discard.last_ns < QUIET_NS_MAX
        };
        self.0.lock().iter().rev().filter(is_listed).map(|(_, discard)| discard.clone()).collect()
    }

    pub(crate) fn forget_tenant(&self, tenant: &Tenant) {
        self.0.lock().retain(|(other, _)| other != tenant);
    }
}
