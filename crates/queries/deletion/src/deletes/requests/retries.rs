//! Detects retries of a request. A retry replaces the earlier attempt and keeps its id. It cannot simply be ignored, because the client may
//! have ingested more rows since then and wants them deleted too.
//!
//! Each replacement restarts the cancel period, so a job that sends the same request every few minutes would postpone the deletion forever.
//! The last two bits of an id therefore encode the time window in which it was generated, and the id is reused only until the next window
//! ends.

use super::{DeleteRequest, ParsedRequest};
use base::unit::MINUTE_NS;
use tenant_state::RETRY_WINDOW_NS;

const WINDOW_BITS: u32 = 0b11;

/// A range that ends at most this long before its request arrives may have been meant to end now.
const PRESENT_NS: i64 = MINUTE_NS;

fn window(time_ns: i64) -> u32 {
    time_ns.div_euclid(RETRY_WINDOW_NS) as u32
}

/// Generates the id for a request that arrives at `now_ns`.
pub(super) fn new_id(now_ns: i64) -> String {
    format!("{:08x}", (rand::random::<u32>() & !WINDOW_BITS) | (window(now_ns) & WINDOW_BITS))
}

/// If the request with the selections `new` is a retry of a request in `known`, returns the id of that earlier attempt.
pub(super) fn earlier_attempt(known: &[ParsedRequest], new: &[DeleteRequest]) -> Option<String> {
    let mut requests = known.chunk_by(|one, next| one.request.id == next.request.id);
    let found = requests.rfind(|earlier| {
        earlier.len() == new.len()
            && earlier.iter().zip(new).all(|(earlier, new)| new.retries(&earlier.request))
    });
    Some(found?.first()?.request.id.clone())
}

impl DeleteRequest {
    /// Whether this request can replace `earlier`. If so, it deletes every row that `earlier` deletes.
    fn retries(&self, earlier: &Self) -> bool {
        let ends_now = |request: &Self| request.end_ns >= request.created_ns.saturating_sub(PRESENT_NS);
        let has_same_end = self.end_ns == earlier.end_ns
            || (self.end_ns > earlier.end_ns && ends_now(self) && ends_now(earlier));
        let is_untouched =
            earlier.finished_ns.is_none() && earlier.deleted_rows == 0 && earlier.received_until_ns.is_none();
        let is_recent = (0..=RETRY_WINDOW_NS).contains(&self.created_ns.saturating_sub(earlier.created_ns));
        // The ID must have been generated in the current window or in the previous one, counted modulo 4.
        let has_young_id = u32::from_str_radix(&earlier.id, 16)
            .is_ok_and(|id| window(self.created_ns).wrapping_sub(id) & WINDOW_BITS <= 1);
        (self.signal, &self.query, self.start_ns) == (earlier.signal, &earlier.query, earlier.start_ns)
            && has_same_end
            && is_untouched
            && is_recent
            && has_young_id
    }
}

#[cfg(test)]
mod tests;
