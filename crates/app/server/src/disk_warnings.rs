//! Watches the disks of this process. Before they are full, it warns in the log, with built-in alerts and
//! through the API.
//!
//! A measurement needs no confirmation and has only one source, so this node fires and resolves these alerts
//! immediately.

mod judgement;

use crate::cluster::{ClusterNode, DiskReports};
use crate::health_alerts::OperatorAlerts;
use crate::stores::Stores;
use alert_state::BuiltIn;
use api::cluster::{DiskReport, DiskWarning};
use api::context::Core;
use api::health::ProblemKind;
use base::Clock;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use judgement::Severity;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use store::{Disk, DiskKind};

/// Time between two measurements.
const INTERVAL: Duration = Duration::from_secs(10);
/// A firing alert is sent again after `RESEND_NS`. If it is not, it counts as resolved after `VALID_NS`.
const RESEND_NS: i64 = MINUTE_NS;
const VALID_NS: i64 = 4 * RESEND_NS;
/// Time after which a warning is logged again.
const LOG_INTERVAL_NS: i64 = HOUR_NS;

/// The warnings about the disks of this process, and their recipients.
struct DiskWarnings {
    stores: Stores,
    clock: Clock,
    node: Arc<str>,
    alerts: OperatorAlerts,
    reports: Arc<DiskReports>,
    firing: Mutex<BTreeMap<(DiskKind, Severity), FiringAlert>>,
}

struct FiringAlert {
    /// Wall-clock time at which the alert started firing.
    starts_ns: i64,
    /// Monotonic times at which the alert is next sent and next logged.
    resend_ns: i64,
    log_ns: i64,
    warning: DiskWarning,
}

/// Starts watching the disks, even while the stores are still starting.
pub fn start(core: &Core, node: &ClusterNode, stores: &Stores, alerts: OperatorAlerts) -> Arc<DiskReports> {
    let warnings = Arc::new(DiskWarnings {
        stores: stores.clone(),
        clock: core.clock.clone(),
        node: node.name(),
        alerts,
        reports: Arc::default(),
        firing: Mutex::default(),
    });
    let reports = warnings.reports.clone();
    base::task::spawn_restarting("disk_warnings", move || warnings.clone().run());
    reports
}

impl DiskWarnings {
    async fn run(self: Arc<Self>) {
        loop {
            let disks = self.stores.measure_disks().await;
            self.reports.set(disks.iter().map(|disk| self.report(disk)).collect());
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Evaluates the state of `disk`, updates its alerts, and returns its report.
    fn report(&self, disk: &Disk) -> DiskReport {
        let was_warned = self.firing.lock().contains_key(&(disk.kind, Severity::Warning));
        let severity = judgement::severity(disk, was_warned);
        let warning = severity.map(|_| judgement::warning(disk));
        // The warning keeps firing beside the critical alert, because resolving it would tell its receivers
        // that all is well.
        for alert in [Severity::Warning, Severity::Critical] {
            match warning.as_ref().filter(|_| severity >= Some(alert)) {
                Some(warning) => self.fire(disk.kind, alert, warning, severity == Some(alert)),
                None => self.resolve(disk.kind, alert),
            }
        }
        DiskReport {
            node: self.node.to_string(),
            disk: disk.kind.name().to_owned(),
            free_bytes: disk.space.free_bytes,
            size_bytes: disk.space.total_bytes,
            full: disk.is_full,
            full_in_seconds: disk.full_in_ns.map(|left_ns| left_ns / SECOND_NS),
            warning,
        }
    }

    fn fire(&self, disk: DiskKind, severity: Severity, warning: &DiskWarning, is_logged: bool) {
        let now_ns = self.clock.now_ns();
        let monotonic_ns = self.clock.monotonic_ns();
        let mut firing = self.firing.lock();
        let alert = firing.entry((disk, severity)).or_insert_with(|| FiringAlert {
            starts_ns: now_ns,
            resend_ns: monotonic_ns,
            log_ns: monotonic_ns,
            warning: warning.clone(),
        });
        alert.warning.clone_from(warning);
        if is_logged && monotonic_ns >= alert.log_ns {
            alert.log_ns = monotonic_ns + LOG_INTERVAL_NS;
            tracing::warn!(fix = warning.fix, "{}", warning.problem);
        }
        if monotonic_ns >= alert.resend_ns {
            alert.resend_ns = monotonic_ns + RESEND_NS;
            self.send(disk, severity, alert, now_ns + VALID_NS);
        }
    }

    fn resolve(&self, disk: DiskKind, severity: Severity) {
        let Some(alert) = self.firing.lock().remove(&(disk, severity)) else { return };
        match severity {
            Severity::Warning => tracing::info!(disk = disk.name(), "the disk has enough space again"),
            Severity::Critical => tracing::info!(disk = disk.name(), "the disk is no longer full"),
        }
        self.send(disk, severity, &alert, self.clock.now_ns());
    }

    fn send(&self, disk: DiskKind, severity: Severity, alert: &FiringAlert, ends_ns: i64) {
        let (kind, problem_kind) = match severity {
            Severity::Critical => (BuiltIn::DISK_FULL, ProblemKind::DiskFull),
            Severity::Warning => (BuiltIn::DISK_RUNNING_OUT, ProblemKind::DiskRunningOut),
        };
        let DiskWarning { problem, fix } = &alert.warning;
        let message = kind.alert(&[("disk", disk.name()), ("instance", &self.node)], problem, fix);
        self.alerts.raise(message, problem_kind.guide(disk.name()), alert.starts_ns..ends_ns);
    }
}
