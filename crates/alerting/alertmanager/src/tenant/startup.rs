//! Loads the state of an Alertmanager, at startup and when its tenant moves here from another node.
//!
//! Routes and silences must be loaded before any notification is sent. The only exception is the alert that
//! says why they cannot be loaded. The wait for the notification log is short, because a duplicate message is
//! better than a lost one.

use super::rule_groups::RuleGroups;
use super::{AlertmanagerState, acknowledgements, on_call, silences};
use crate::alert::{Alert, AlertStore};
use crate::notification_log::{self, NotificationLog};
use alert_state::BuiltIn;
use base::metrics::Metric;
use base::{Backoff, ErrorKind, Result};
use quota::{Charge, ObjectKind};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Pause after a failed attempt to read the state, and between two checks of who holds the tenant.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Pause after finding a damaged or invalid state, and the longest pause between reads of an incomplete log.
const LONG_PAUSE: Duration = Duration::from_secs(60);

/// Time for which alerts and requests wait for a log that cannot be read.
const LOG_WAIT: Duration = Duration::from_secs(4);

/// How long a node keeps a tenant's alerts although it is not a holder for that tenant. The sender may have
/// seen a membership change before this node.
const FOREIGN_ALERTS_TIME: Duration = Duration::from_secs(15);

static STATE_FAILURES: Metric = Metric::counter(
    "trefoil_alertmanager_state_read_failures_total",
    "Attempts to read the routes and silences of a tenant that failed while its alerts were waiting for them.",
    &[],
);

/// Progress of the reading of routes and silences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Readiness {
    Reading,
    /// The newest attempt has failed with this error.
    Failed(String),
    Ready,
}

pub(super) fn is_about_bucket(alert: &Alert) -> bool {
    alert.labels.get("alertname") == Some(BuiltIn::BUCKET_UNAVAILABLE.name)
}

impl AlertmanagerState {
    /// Reads the routes and silences, however long that takes. Meanwhile the alert about the unavailable
    /// bucket is sent using the routes of the configuration file; otherwise nobody would learn that all other
    /// alerts are waiting.
    pub(super) async fn wait_for_documents_or_report_outage(self: &Arc<Self>) {
        let mut has_reported = false;
        let reporting = async {
            loop {
                sleep(RETRY_PAUSE).await;
                let has_alert = self.state.lock().alerts.after(None).any(|alert| is_about_bucket(alert));
                if has_alert && self.lacks_documents() && self.is_holder() {
                    has_reported = true;
                    self.notify_due().await;
                }
            }
        };
        tokio::select! {
            biased;
            () = self.wait_for_documents() => {}
            () = reporting => {}
        }
        if has_reported {
            // The groups that were passed over must not wait for their next interval.
            self.state.lock().regroup(self.environment.clock.now_ns());
        }
    }

    /// Whether the routes and silences could not be read yet.
    pub(super) fn lacks_documents(&self) -> bool {
        matches!(*self.readiness.borrow(), Readiness::Failed(_))
    }

    async fn wait_for_documents(&self) {
        let tenant = &self.tenant;
        let mut warned_at = None::<Instant>;
        while let Err(error) = self.read_documents().await {
            self.readiness.send_replace(Readiness::Failed(error.to_string()));
            let alerts = self.state.lock().alerts.count();
            self.environment.registry.counter(&STATE_FAILURES, &[]).add(f64::from(alerts > 0));
            if error.kind() != ErrorKind::Unavailable {
                tracing::error!(%error, %tenant, "nobody is notified of alerts: the Alertmanager cannot use its state");
                sleep(LONG_PAUSE).await;
                continue;
            }
            if alerts > 0 && warned_at.is_none_or(|at| at.elapsed() >= LONG_PAUSE) {
                tracing::error!(%error, %tenant, alerts, "alerts wait for the bucket: this server has no copy of the tenant's routes and silences");
                warned_at = Some(Instant::now());
            }
            sleep(RETRY_PAUSE).await;
        }
        self.readiness.send_replace(Readiness::Reading);
    }

    async fn read_documents(&self) -> Result<()> {
        self.read_config().await?;
        for list in &silences::SILENCES {
            self.read_list(list).await?;
        }
        self.read_list(&on_call::OVERRIDES).await?;
        self.read_list(&acknowledgements::ACKNOWLEDGEMENTS).await
    }

    /// Reads the log of the notifications until `until_ns`, or gives up when alerts have waited for [`LOG_WAIT`].
    pub(super) async fn wait_for_log(self: &Arc<Self>, until_ns: i64) {
        self.state.lock().has_whole_log = false;
        let started = Instant::now();
        let mut waiting_since = None;
        loop {
            let attempted_at = Instant::now();
            let error = match self.read_log(until_ns).await {
                Ok(None) => break,
                Ok(Some(reason)) => {
                    tracing::warn!(reason, tenant = %self.tenant, "a part of the log of notifications is missing, so some may be repeated");
                    break;
                }
                Err(error) => error,
            };
            let has_alerts = self.state.lock().has_alerts();
            if has_alerts && waiting_since.get_or_insert(attempted_at).elapsed() >= LOG_WAIT {
                tracing::warn!(%error, tenant = %self.tenant, "cannot read the log of notifications, so some may be repeated");
                break;
            }
            if started.elapsed() >= LOG_WAIT {
                self.readiness.send_replace(Readiness::Ready);
            }
            sleep(RETRY_PAUSE).await;
        }
        self.readiness.send_replace(Readiness::Ready);
    }

    /// Reads the log until `until_ns` again and again while a part of it is missing. Never returns.
    pub(super) async fn complete_log(self: &Arc<Self>, until_ns: i64) {
        let mut backoff = Backoff::new(RETRY_PAUSE, LONG_PAUSE);
        while !self.state.lock().has_whole_log {
            sleep(backoff.pause()).await;
            if let Err(error) = self.read_log(until_ns).await {
                tracing::debug!(%error, tenant = %self.tenant, "cannot read the log of notifications yet");
            }
        }
        std::future::pending::<()>().await;
    }

    /// Reads and restores the log up to `until_ns`. Returns the reason if a part of it may be missing, and
    /// `None` if it is complete.
    async fn read_log(self: &Arc<Self>, until_ns: i64) -> Result<Option<String>> {
        let select = &*self.environment.select;
        let (log, missing) =
            notification_log::read(select, &self.tenant, until_ns, self.alert_charge()).await?;
        let shared = self.clone();
        let is_whole = missing.is_empty();
        base::task::run_blocking(move || shared.restore(log, is_whole)).await;
        Ok(missing.into_iter().next())
    }

    /// Waits until this process becomes a holder of the tenant. Meanwhile other nodes receive its alerts and
    /// send its notifications.
    pub(super) async fn wait_until_holder(&self) {
        self.state.lock().has_whole_log = false;
        self.readiness.send_replace(Readiness::Ready);
        let mut arrived_at = None;
        while !self.is_holder() {
            let has_alerts = self.state.lock().has_alerts();
            if has_alerts && arrived_at.get_or_insert_with(Instant::now).elapsed() >= FOREIGN_ALERTS_TIME {
                self.forget_alerts();
                arrived_at = None;
            }
            sleep(RETRY_PAUSE).await;
        }
        // The node that had the tenant may have taken silences and acknowledgements a moment ago.
        if let Err(error) = self.read_documents().await {
            tracing::warn!(
                %error, tenant = %self.tenant,
                "cannot read the newest routes and silences; the last known ones stay in effect"
            );
        }
    }

    pub(super) fn forget_alerts(&self) {
        let mut state = self.state.lock();
        (state.alerts, state.log) =
            (AlertStore::new(self.alert_charge()), NotificationLog::new(self.alert_charge()));
        state.rule_groups = RuleGroups::new(self.alert_charge());
        self.reset_cursors();
        state.regroup(self.environment.clock.now_ns());
    }

    fn alert_charge(&self) -> Charge {
        self.environment.quotas.charge(&self.tenant, ObjectKind::Alert)
    }
}
