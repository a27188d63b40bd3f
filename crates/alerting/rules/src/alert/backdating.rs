//! Moves the start of an alert's `for` period back, if its expression turns out to have held earlier.

use super::{AlertState, AlertTracker};
use alert_state::{AlertId, Record};
use model::Labels;

impl AlertTracker {
    /// Makes the alert with `labels` count as active for at least `held_ns` if the evaluation at `ts_ns` finds it.
    pub(crate) fn backdate(&mut self, labels: &Labels, held_ns: i64, ts_ns: i64) {
        let active_ns = ts_ns - held_ns;
        match self.alerts.get_mut(labels) {
            Some(alert) if alert.state == AlertState::Firing => {}
            Some(alert) if alert.state == AlertState::Pending => {
                alert.resume(ts_ns, self.pace);
                alert.active_ns = alert.active_ns.min(active_ns);
            }
            _ => {
                let new = Record { seen_ns: ts_ns, active_ns, ..Record::default() };
                let record = match self.inherited.get_mut(&AlertId::of(labels)) {
                    Some(inherited) => inherited,
                    None => self.recorded.entry(labels.clone()).or_insert(new),
                };
                (record.seen_ns, record.active_ns) = (ts_ns, record.active_ns.min(active_ns));
            }
        }
    }
}
