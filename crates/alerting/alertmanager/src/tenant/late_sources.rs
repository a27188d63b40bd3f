//! The wait for inhibiting alerts after a start or a takeover.
//!
//! An alert that receivers do not know, such as a silenced one, returns only when its sender repeats it. An alert that it inhibits may
//! return first, and is then due at once.

use super::AlertmanagerState;
use crate::alert::Alert;
use crate::dispatch::DueGroup;
use base::unit::MINUTE_NS;

/// Time in which senders repeat all alerts by default: an evaluation interval and a resend delay of one minute each.
const WAIT_NS: i64 = 2 * MINUTE_NS;

/// The time after a start or a takeover in which sources of inhibitions may be missing.
#[derive(Clone, Copy, Debug)]
pub(super) struct SourceWait {
    /// Time at which this process got the tenant.
    arrived_ns: i64,
    until_ns: i64,
}

impl SourceWait {
    pub(super) const OVER: Self = Self { arrived_ns: i64::MIN, until_ns: i64::MIN };

    /// Begins the wait for a tenant that arrived at `arrived_ns`. Reading its log took `reading_ns`, in which rules could not run
    /// either. A running wait keeps its end, or a node that stalls often would never send the alerts.
    pub(super) fn begin(&mut self, arrived_ns: i64, reading_ns: i64) {
        if arrived_ns >= self.until_ns {
            self.until_ns = arrived_ns.saturating_add(WAIT_NS + reading_ns.clamp(0, WAIT_NS));
        }
        self.arrived_ns = arrived_ns;
    }

    /// Whether `alert` may wait. A posted alert that ends during the wait would never be sent.
    fn covers(self, alert: &Alert, now_ns: i64) -> bool {
        alert.starts_ns < self.arrived_ns
            && !alert.is_resolved(now_ns)
            && (alert.provenance.is_some() || alert.ends_ns > self.until_ns)
    }
}

impl AlertmanagerState {
    /// Marks the alerts of `group` as suppressed that may have been inhibited before this process got the tenant. The group is then
    /// due again when the wait ends.
    pub(super) fn wait_for_sources(&self, group: &DueGroup, is_suppressed: &mut [bool], now_ns: i64) {
        let state = self.state.lock();
        let (wait, setup) = (state.source_wait, state.setup().clone());
        if !(wait.arrived_ns..wait.until_ns).contains(&now_ns) {
            return;
        }
        let notified = state.open_alerts(&group.id);
        drop(state);
        let is_target =
            |alert: &Alert| setup.config.inhibit_rules.iter().any(|rule| rule.target.matches(&alert.labels));
        let mut is_any_waiting = false;
        for (alert, is_suppressed) in group.alerts.iter().zip(is_suppressed) {
            if wait.covers(alert, now_ns) && !notified.contains(&alert.fingerprint()) && is_target(alert) {
                (*is_suppressed, is_any_waiting) = (true, true);
            }
        }
        if is_any_waiting {
            self.state.lock().dispatcher.hasten(&group.id, wait.until_ns);
        }
    }
}

#[cfg(test)]
mod tests;
