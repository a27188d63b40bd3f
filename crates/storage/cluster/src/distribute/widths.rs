//! Decides over how many ingesters the streams of each tenant are spread.
//!
//! A small tenant has one leader, so that a flush writes one block for it rather than one per ingester. A
//! larger tenant gets as many leaders as it keeps busy. Each distributor decides from the traffic that it
//! sees. If two distributors disagree, a stream has two leaders for a while, which costs space but loses no
//! rows.

use crate::member::Role;
use crate::membership::MemberStatus;
use crate::ring::TOKEN_BITS;
use crate::view::View;
use model::{Batch, Signal, Tenant};
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// Bytes per second that keep a leader busy: they fill a block within a few minutes.
const LEADER_BYTES_PER_S: u64 = 1 << 20;
/// Time over which the bytes of a tenant are counted.
const WINDOW: Duration = Duration::from_secs(10);
/// Time for which a tenant keeps its leaders after its load has fallen.
const KEPT_FOR: Duration = Duration::from_secs(3600);
/// Idle tenants are forgotten once this many tenants are tracked.
const TENANTS_MANY: usize = 1024;

/// The ring width of each tenant and signal, which decides over how many leaders its streams are spread.
#[derive(Debug, Default)]
pub struct Widths(Mutex<HashMap<(Tenant, Signal), TenantWidth>>);

#[derive(Debug)]
struct TenantWidth {
    window_start: Instant,
    window_bytes: u64,
    /// Number of bits for [`crate::ring::token`].
    width: u32,
    /// Last time at which the load needed this width.
    needed_at: Instant,
}

impl Widths {
    /// Counts `batch` and returns the width for its tenant.
    pub fn observe(&self, batch: &Batch, view: &View) -> u32 {
        let is_distributor = |status: &&MemberStatus| status.member.roles.contains(&Role::Distributor);
        let distributors = view.members().iter().filter(is_distributor);
        let distributors = distributors.count().max(1) as u64;
        let now = Instant::now();
        let mut tenants = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if tenants.len() >= TENANTS_MANY {
            tenants.retain(|_, tenant| now - tenant.window_start < KEPT_FOR);
        }
        let new = || TenantWidth { window_start: now, window_bytes: 0, width: 0, needed_at: now };
        let tenant = tenants.entry((batch.tenant().clone(), batch.signal())).or_insert_with(new);
        if now - tenant.window_start >= WINDOW {
            (tenant.window_start, tenant.window_bytes) = (now, 0);
        }
        tenant.window_bytes += batch.bytes().len() as u64;
        // Assume that every distributor receives as much as this one.
        let busy_leaders = tenant.window_bytes * distributors / (LEADER_BYTES_PER_S * WINDOW.as_secs());
        let needed = width_for(busy_leaders, view.ring().names().len() as u64);
        // The width grows at once, but shrinks only after the load has been lower for `KEPT_FOR`.
        if needed >= tenant.width || now - tenant.needed_at >= KEPT_FOR {
            (tenant.width, tenant.needed_at) = (needed, now);
        }
        tenant.width
    }
}

/// Returns the width for a tenant that keeps `leaders` ingesters busy: the base-2 logarithm, rounded down, or
/// the full width if it needs all `ingesters`.
fn width_for(leaders: u64, ingesters: u64) -> u32 {
    match leaders {
        0 | 1 => 0,
        few if few < ingesters => few.ilog2(),
        _ => TOKEN_BITS,
    }
}
