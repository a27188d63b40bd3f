//! Reloads the configuration after `SIGHUP` or a request to `/-/reload`.

use crate::error_text;
use crate::installation::Installation;
use api::context::{Access, Core, Lifecycle};
use auth::Tenancy;
use auth::audit::{AuditEntry, AuditLog};
use base::metrics::{Gauge, Metric};
use base::unit::SECOND_NS;
use base::{Clock, Error, Result, Warning, Warnings};
use config::Config;
use forward::Forwarder;
use model::select::BoxFuture;
use parking_lot::Mutex;
use rules::expand::ExternalLabels;
use rules::source::RuleFiles;
use scrape::Scraper;
use std::sync::Arc;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

static RELOAD_FAILED: Warning = Warning {
    cause: "the last reload of the configuration has failed, so the previous one is in force",
    fix: "correct the error that the log and `trefoil check` name, and send SIGHUP",
};

static RESTART_NEEDED: Warning = Warning {
    cause: "a reload has changed settings that are not in force, and that the log names",
    fix: "restart the node",
};

pub static SUCCESSFUL: Metric = Metric::gauge(
    "prometheus_config_last_reload_successful",
    "Whether the last attempt to load the configuration has succeeded.",
    &[],
);

static SUCCESS_TIME: Metric = Metric::gauge(
    "prometheus_config_last_reload_success_timestamp_seconds",
    "Time of the last load of a valid configuration.",
    &[],
);

/// Sections that a reload applies. Others need a restart.
const RELOADED: [&str; 5] = ["global", "scrape_configs", "scrape_config_files", "rule_files", "remote_write"];

/// Keys of the section `trefoil` whose change makes a reload fail.
const ACCESS_KEYS: [&str; 4] = ["audit_queries", "hidden_fields", "role_bindings", "sign_in"];

/// Parts of the process that follow changes of the configuration.
#[derive(Clone)]
pub struct ReloadedParts {
    /// Follows `scrape_configs`.
    pub scraper: Arc<Scraper>,
    /// Follows `remote_write`.
    pub forwarder: Arc<Forwarder>,
    /// Tells the ruler where `rule_files` are.
    pub rule_files: watch::Sender<RuleFiles>,
    pub routes: Arc<crate::alertmanager::FallbackFile>,
    /// Follows `ruler.external_labels`.
    pub alert_labels: ExternalLabels,
}

impl ReloadedParts {
    /// Ends scrapes, with a last sample for their series, and then the copies for other servers.
    pub async fn shutdown(&self) {
        self.scraper.shutdown().await;
        self.forwarder.shutdown().await;
    }
}

/// Reads the configuration again.
pub struct Reloader {
    installation: Installation,
    parts: ReloadedParts,
    /// Decides whether `remote_write` may be added.
    tenancy: Tenancy,
    clock: Clock,
    /// Configuration in force, and the result of the last reload.
    state: Mutex<ReloadState>,
    successful: Gauge,
    success_time: Gauge,
    warnings: Warnings,
}

struct ReloadState {
    config: Arc<Config>,
    is_successful: bool,
    time_ns: i64,
}

impl Reloader {
    /// A reloader for a process that runs with the configuration of `core`, which comes from `installation`. It waits for `SIGHUP` from now on.
    pub fn start(
        installation: Installation,
        core: &Core,
        parts: ReloadedParts,
        access: &Access,
    ) -> Arc<Self> {
        let Core { config, registry, clock, .. } = core;
        let state = ReloadState { config: config.clone(), is_successful: true, time_ns: 0 };
        let reloader = Arc::new(Self {
            installation,
            parts,
            tenancy: access.tenancy.clone(),
            clock: clock.clone(),
            state: Mutex::new(state),
            successful: registry.gauge(&SUCCESSFUL, &[]),
            success_time: registry.gauge(&SUCCESS_TIME, &[]),
            warnings: registry.warnings().clone(),
        });
        reloader.report(true);
        let (signalled, audit) = (reloader.clone(), access.audit.clone());
        task::spawn_restarting("reload", move || signalled.clone().reload_on_signal(audit.clone()));
        reloader
    }

    /// Reloads after every `SIGHUP`. Never returns.
    async fn reload_on_signal(self: Arc<Self>, audit: Option<Arc<AuditLog>>) {
        let Ok(mut hangups) = signal(SignalKind::hangup()) else { return };
        while hangups.recv().await.is_some() {
            // An error is in the log.
            if let (Ok(()), Some(audit)) = (self.reload().await, &audit) {
                let details = "reloaded the configuration after SIGHUP".to_owned();
                audit.write(AuditEntry { kind: "server", details, ..AuditEntry::default() }).await;
            }
        }
    }

    fn report(&self, is_successful: bool) {
        self.successful.set(f64::from(u8::from(is_successful)));
        self.warnings.set(&RELOAD_FAILED, "", !is_successful);
        let now_ns = self.clock.now_ns();
        if is_successful {
            self.success_time.set((now_ns / SECOND_NS) as f64);
        }
        let mut state = self.state.lock();
        (state.is_successful, state.time_ns) = (is_successful, now_ns);
    }

    /// Returns the places of the rule files that are now in force.
    fn apply(&self) -> anyhow::Result<RuleFiles> {
        let config = self.installation.load()?.config;
        check_access_unchanged(&self.state.lock().config, &config)?;
        let files = rule_files(&config);
        let ReloadedParts { scraper, forwarder, rule_files, routes, alert_labels } = &self.parts;
        routes.reload()?;
        if config.remote_write != self.state.lock().config.remote_write {
            self.tenancy.check_settings(&config)?;
        }
        scraper.apply(&config.global, &config.scrape_configs)?;
        forwarder.apply(&config.global, &config.remote_write)?;
        rule_files.send_replace(files.clone());
        alert_labels.set(&config.ruler.external_labels);
        let config = Arc::new(config);
        let old = std::mem::replace(&mut self.state.lock().config, config.clone());
        for warning in restart_warnings(&old, &config) {
            tracing::warn!("{warning}");
            self.warnings.set(&RESTART_NEEDED, "", true);
        }
        Ok(files)
    }
}

/// Describes the changes from `old` to `new` that a reload does not apply.
fn restart_warnings(old: &Config, new: &Config) -> Vec<String> {
    let (mut warnings, mut new) = (Vec::new(), new.clone());
    // Two keys of `global` are stored in the section `ruler`, which a file of Prometheus does not have.
    new.ruler.external_labels.clone_from(&old.ruler.external_labels);
    if new.ruler.evaluation_interval != old.ruler.evaluation_interval {
        warnings.push("evaluation_interval has changed, which takes effect after a restart".to_owned());
        new.ruler.evaluation_interval = old.ruler.evaluation_interval;
    }
    let sections = new.changed_keys(old).into_iter().filter(|section| !RELOADED.contains(section));
    warnings.extend(
        sections.map(|name| format!("the section {name} has changed, which takes effect after a restart")),
    );
    warnings
}

/// Rejects a change of access control. After a successful reload, an operator would believe that a removed permission has ended.
fn check_access_unchanged(running: &Config, loaded: &Config) -> anyhow::Result<()> {
    let changed =
        loaded.trefoil.changed_keys(&running.trefoil).into_iter().filter(|key| ACCESS_KEYS.contains(key));
    let mut changed: Vec<String> = changed.map(|key| format!("trefoil.{key}")).collect();
    changed.extend((loaded.lbac != running.lbac).then(|| "lbac.enabled".to_owned()));
    anyhow::ensure!(changed.is_empty(), "a reload cannot change {}; restart the server", changed.join(", "));
    Ok(())
}

/// Places of rule files in `config`.
pub fn rule_files(config: &Config) -> RuleFiles {
    RuleFiles { patterns: config.rule_files.clone(), tenant_directory: config.rule_directory() }
}

impl Lifecycle for Reloader {
    fn reload(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async {
            let result = self.apply();
            self.report(result.is_ok());
            match result {
                Ok(files) => {
                    tracing::info!("reloaded the configuration");
                    // The ruler reports such a file in the status until it is repaired, which needs no further reload.
                    task::run_blocking(move || files.read()).await.map(drop).map_err(|error| {
                        Error::invalid(format!(
                            "everything was reloaded except for these rule files: {error}"
                        ))
                    })
                }
                Err(error) => {
                    let error = error_text::with_causes(&error);
                    tracing::error!(
                        error,
                        "cannot reload the configuration; the previous one stays in force"
                    );
                    Err(Error::invalid(error))
                }
            }
        })
    }

    fn last_reload(&self) -> (bool, i64) {
        let state = self.state.lock();
        (state.is_successful, state.time_ns)
    }

    fn config(&self) -> Option<Arc<Config>> {
        Some(self.state.lock().config.clone())
    }

    fn quit(&self) {
        // The handler of this signal ends the process in order.
        let _ = rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::TERM);
    }
}

#[cfg(test)]
mod tests;
