//! The end of alerts whose labels a delete request has erased from the notification log, and that nobody reports after a restart.

use super::AlertmanagerState;
use std::sync::Arc;

impl AlertmanagerState {
    /// Resolves in the background the erased alerts that no sender has reported by `now_ns`, so that their receivers are
    /// notified.
    pub(super) fn resolve_erased_alerts(self: &Arc<Self>, now_ns: i64) {
        let shared = self.clone();
        task::spawn_job("erased_alerts", async move {
            let searching = shared.clone();
            task::run_blocking(move || {
                let mut state = searching.state.lock();
                let reported = state.alerts.after(None).map(|alert| alert.fingerprint()).collect();
                state.log.end_erased(&reported, now_ns);
            })
            .await;
            shared.take_known_alerts().await;
            shared.has_changed.notify_one();
        });
    }
}
