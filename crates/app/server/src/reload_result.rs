//! Reports whether the configuration and the rule files are loaded. As in Prometheus, one gauge covers both.

use base::metrics::{Gauge, Metric, Registry};
use base::{Warning, Warnings};
use parking_lot::Mutex;

static RELOAD_FAILED: Warning = Warning {
    cause: "the last reload of the configuration has failed, so the previous one is in force, with its users and permissions",
    fix: "correct the error that the log names",
};

static INVALID_RULE_FILE: Warning = Warning {
    cause: "a rule file cannot be loaded, so its rules are outdated or do not run",
    fix: "correct the file that the log or `trefoil rules check` names",
};

static SUCCESSFUL: Metric = Metric::gauge(
    "prometheus_config_last_reload_successful",
    "Whether the last attempt to load the configuration has succeeded.",
    &[],
);

/// Serialises the reports, so that the gauge ends with the state of the warnings after the last one.
static REPORTING: Mutex<()> = Mutex::new(());

/// The gauge and the warnings. All instances for one registry share their state.
pub struct ReloadResult {
    successful: Gauge,
    warnings: Warnings,
}

impl ReloadResult {
    pub fn new(registry: &Registry) -> Self {
        Self { successful: registry.gauge(&SUCCESSFUL, &[]), warnings: registry.warnings().clone() }
    }

    pub fn report_configuration(&self, has_failed: bool) {
        self.report(&RELOAD_FAILED, has_failed);
    }

    pub fn report_rule_files(&self, has_failed: bool) {
        self.report(&INVALID_RULE_FILE, has_failed);
    }

    fn report(&self, warning: &'static Warning, has_failed: bool) {
        let _reporting = REPORTING.lock();
        self.warnings.set(warning, "", has_failed);
        let has_any_failed = self.warnings.holds(&RELOAD_FAILED) || self.warnings.holds(&INVALID_RULE_FILE);
        self.successful.set(f64::from(u8::from(!has_any_failed)));
    }
}
