//! Back-pressure: appends keep pace with the flush of their tenant.
//!
//! Receiving rows takes less time than encoding them, so at full speed each head would be larger than the one before. While a large
//! head is flushed, the active one may therefore grow only in proportion to the rows that were encoded.
//!
//! Pacing only saves memory; the hard limit is enforced by [`HeadBudget`](crate::head::HeadBudget). So a wait
//! is short and never fails, and a flush that makes no progress, as in an outage of the bucket, holds up no
//! further appends.

use crate::engine::Engine;
use crate::head::Head;
use crate::tenant::TenantState;
use model::Tenant;
use std::sync::Arc;

/// The active head may grow by `flush_bytes` divided by this number before any row is encoded.
const LEAD_SHARE: u64 = 8;
/// Growth of the active head while the frozen one is encoded, relative to the size of the frozen one. The
/// ratio is below 1, so heads that have grown too large shrink again. A lower ratio would reduce peak memory
/// further, but a burst would take longer, because fewer pushes would run during the encoding.
const GROWTH_RATIO: f64 = 0.375;
/// An append waits for at most `append_timeout` divided by this number.
const TIMEOUT_SHARE: u32 = 10;

/// Raises the [`PaceLimit`](crate::pace_limit::PaceLimit) of a tenant while its frozen head is encoded.
pub struct Pacer {
    tenant: Arc<TenantState>,
    /// Growth of the active head for each encoded byte of text and metadata.
    growth_per_raw_byte: f64,
    encoded_bytes: u64,
}

impl Pacer {
    /// Notes that `encoded_bytes` of text and metadata are encoded in all.
    pub fn advance(&mut self, encoded_bytes: u64) {
        let new_bytes =
            encoded_bytes.saturating_sub(std::mem::replace(&mut self.encoded_bytes, encoded_bytes));
        let growth_bytes = (new_bytes as f64 * self.growth_per_raw_byte) as u64;
        self.tenant.pace_limit.raise(growth_bytes, self.tenant.active().held_bytes());
    }
}

impl Engine {
    /// Makes the appends of `tenant` keep pace with the encoding of `head`, until that head is dropped.
    /// Returns `None` if pacing is not useful: the head is small, holds rows of another node, or holds
    /// samples, whose series take up their memory again right after each flush.
    pub fn start_pacing(&self, tenant: &Tenant, head: &Arc<Head>) -> Option<Pacer> {
        if self.signal.has_floats() || head.held_bytes() < self.flush_bytes / 2 {
            return None;
        }
        let tenant = self.existing_tenant(tenant)?;
        tenant.heads().frozen.as_ref().filter(|frozen| Arc::ptr_eq(frozen, head))?;
        tenant.pace_limit.raise(self.flush_bytes / LEAD_SHARE, tenant.active().held_bytes());
        let held_per_raw_byte = head.held_bytes() as f64 / head.raw_bytes().max(1) as f64;
        let growth_per_raw_byte = GROWTH_RATIO * held_per_raw_byte;
        Some(Pacer { tenant, growth_per_raw_byte, encoded_bytes: 0 })
    }

    /// Waits if the active head of `tenant` is ahead of its flush. The caller holds a batch of `batch_bytes`, but not the gate.
    pub async fn keep_pace(&self, tenant: &TenantState, batch_bytes: u64) {
        let active_bytes = || tenant.active().held_bytes();
        if !tenant.pace_limit.is_reached(active_bytes()) {
            return;
        }
        // A waiting push keeps its memory, and too many of them would cause new pushes to be rejected. So a push that exceeds
        // this budget does not wait.
        let Ok(_waiting) = self.paced_memory.lease(batch_bytes) else { return };
        self.metrics.paced_appends.inc();
        let timeout = self.config.tuning.append_timeout.duration() / TIMEOUT_SHARE;
        tenant.pace_limit.wait(active_bytes, timeout).await;
    }
}
