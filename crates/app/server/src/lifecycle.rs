//! Reloads the configuration when its file changes, after `SIGHUP`, and on a request to `/-/reload`
//! (`docs/reference/configuration-files.md#changes-without-a-restart`).
//!
//! A reload first checks and prepares everything, and only then changes anything. So an invalid file changes nothing.

mod keys;
mod restart_notice;

pub use keys::RELOADED_KEYS;

use crate::alertmanager::FallbackFile;
use crate::installation::Installation;
use crate::reload_result::ReloadResult;
use crate::runtime_limits::RuntimeLimits;
use crate::scraper::ScrapeJobs;
use crate::{config_source, error_text};
use anyhow::{Context as _, ensure};
use api::context::{Access, Core, Lifecycle};
use auth::audit::AuditEntry;
use base::metrics::{Gauge, Metric};
use base::unit::SECOND_NS;
use base::{Clock, Error, Result};
use bucket::Bucket;
use config::Config;
use forward::Forwarder;
use migrate::LoadedConfig;
use model::select::BoxFuture;
use parking_lot::Mutex;
use restart_notice::RestartNotice;
use rules::expand::ExternalLabels;
use rules::source::RuleFiles;
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

/// Time between two checks of the files. A change is applied only when two consecutive checks agree, so that
/// a half-written file is not loaded.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);

/// Number of checks after which a failed reload is retried, because the cause may be in a file that is not
/// watched.
const RETRY_LOOKS: u32 = 5;

static SUCCESS_TIME: Metric = Metric::gauge(
    "prometheus_config_last_reload_success_timestamp_seconds",
    "Time of the last load of a valid configuration.",
    &[],
);

/// Parts of the process that follow changes of the configuration.
#[derive(Clone)]
pub struct ReloadedParts {
    /// The configuration in force.
    pub config: watch::Sender<Arc<Config>>,
    /// Follows the limits and the retention.
    pub limits: Arc<RuntimeLimits>,
    /// Follows `scrape_configs`.
    pub scrape_jobs: Arc<ScrapeJobs>,
    /// Follows `remote_write`.
    pub forwarder: Arc<Forwarder>,
    /// Tells the ruler where `rule_files` are.
    pub rule_files: watch::Sender<RuleFiles>,
    /// Follows the receivers in the section `alertmanager`.
    pub routes: Arc<FallbackFile>,
    /// Follows `ruler.external_labels`.
    pub alert_labels: ExternalLabels,
}

impl ReloadedParts {
    /// Stops scraping, which writes a last sample for each series, and then stops remote write.
    pub async fn shutdown(&self) {
        self.scrape_jobs.scraper.shutdown().await;
        self.forwarder.shutdown().await;
    }
}

/// The event that caused a reload.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trigger {
    /// A signal or a request.
    Operator,
    FileChange,
}

/// Reads the configuration again.
pub struct Reloader {
    /// The configuration with which the server started.
    started: Arc<Config>,
    parts: ReloadedParts,
    access: Access,
    /// The storage. A reload checks that the backup destination is not inside it.
    bucket: Bucket,
    clock: Clock,
    /// The lock is held for the whole of a reload.
    state: Mutex<ReloadState>,
    result: ReloadResult,
    success_time: Gauge,
}

struct ReloadState {
    installation: Installation,
    /// Fingerprint of the files that the last reload has read.
    files: u64,
    restart: RestartNotice,
    /// The error and the time of the last reload.
    error: Option<String>,
    time_ns: i64,
}

impl Reloader {
    /// Creates a reloader for the configuration of `core`, which came from `installation`. It also starts
    /// watching the file and listening for `SIGHUP`.
    pub fn start(
        installation: Installation,
        core: &Core,
        bucket: &Bucket,
        parts: ReloadedParts,
        access: &Access,
    ) -> Arc<Self> {
        let Core { config, registry, clock, .. } = core;
        let files = installation.fingerprint_at_start(config);
        let restart = RestartNotice::new(registry.warnings().clone());
        let reloader = Arc::new(Self {
            started: config.clone(),
            parts,
            access: access.clone(),
            bucket: bucket.clone(),
            clock: clock.clone(),
            state: Mutex::new(ReloadState { installation, files, restart, error: None, time_ns: 0 }),
            result: ReloadResult::new(registry),
            success_time: registry.gauge(&SUCCESS_TIME, &[]),
        });
        reloader.report(&mut reloader.state.lock(), None);
        let signalled = reloader.clone();
        let following = reloader.clone();
        base::task::spawn_restarting("reload", move || signalled.clone().reload_on_signal());
        base::task::spawn_restarting("config_file", move || following.clone().follow_files());
        reloader
    }

    /// Reloads after every `SIGHUP`. Never returns.
    async fn reload_on_signal(self: Arc<Self>) {
        let Ok(mut hangups) = signal(SignalKind::hangup()) else { return };
        while hangups.recv().await.is_some() {
            // A failed reload has already logged its error.
            if self.reload().await.is_ok() {
                self.audit("reloaded the configuration after SIGHUP").await;
            }
        }
    }

    /// Reloads after every change of the files. Never returns.
    async fn follow_files(self: Arc<Self>) {
        let mut seen = None;
        let mut failed_looks = 0;
        loop {
            tokio::time::sleep(LOOK_INTERVAL).await;
            let is_due = {
                let state = self.state.lock();
                state.restart.show(self.clock.monotonic_ns());
                let Some(files) = state.installation.fingerprint(&self.in_force()) else { continue };
                failed_looks = if state.error.is_some() { failed_looks + 1 } else { 0 };
                // Reload if the files are the same as at the previous check, and either differ from those
                // that were last read, or the last reload failed and is due for a retry.
                seen.replace(files) == Some(files) && (files != state.files || failed_looks >= RETRY_LOOKS)
            };
            if is_due {
                failed_looks = 0;
                if self.load(Trigger::FileChange).is_ok() {
                    self.audit("reloaded the configuration after a change of its file").await;
                }
            }
        }
    }

    async fn audit(&self, details: &str) {
        if let Some(audit) = &self.access.audit {
            audit
                .write(AuditEntry { kind: "server", details: details.to_owned(), ..AuditEntry::default() })
                .await;
        }
    }

    fn in_force(&self) -> Arc<Config> {
        self.parts.config.borrow().clone()
    }

    fn report(&self, state: &mut ReloadState, error: Option<String>) {
        self.result.report_configuration(error.is_some());
        let now_ns = self.clock.now_ns();
        if error.is_none() {
            self.success_time.set((now_ns / SECOND_NS) as f64);
        }
        (state.error, state.time_ns) = (error, now_ns);
    }

    /// Reloads and reports the result. Returns the locations of the rule files that are now in effect.
    fn load(&self, trigger: Trigger) -> Result<RuleFiles> {
        let mut state = self.state.lock();
        state.files = state.installation.fingerprint(&self.in_force()).unwrap_or(state.files);
        let result = self.apply(&mut state, trigger).map_err(|error| error_text::with_causes(&error));
        match &result {
            Ok(_) => tracing::info!("reloaded the configuration"),
            Err(error) if trigger == Trigger::FileChange && state.error.as_ref() == Some(error) => {}
            Err(error) => {
                tracing::error!(error, "cannot reload the configuration; the previous one stays in force");
            }
        }
        self.report(&mut state, result.as_ref().err().cloned());
        result.map_err(Error::invalid)
    }

    /// Loads the configuration, validates and prepares every part, and then applies all of them. A changed
    /// key that needs a restart is only reported, unless `keys::blocking_keys` says that it blocks the whole
    /// reload.
    fn apply(&self, state: &mut ReloadState, trigger: Trigger) -> anyhow::Result<RuleFiles> {
        let ReloadState { installation, restart, .. } = state;
        ensure!(
            trigger == Trigger::Operator || !installation.has_empty_file(),
            "the configuration file is empty; write {{}} into it if all settings are to have their defaults"
        );
        let LoadedConfig { config: loaded, shared_limits, names_retention, warnings, notes, .. } =
            installation.load()?;
        let parts = &self.parts;
        let running = self.in_force();
        let config = Arc::new(keys::after_reload(&running, &loaded));
        let pending = keys::pending_keys(&self.started, &config, &loaded);
        let mut check_pending = |changes_retention| {
            let blocking = keys::blocking_keys(&pending, changes_retention);
            restart.set(
                &pending,
                trigger == Trigger::Operator || !blocking.is_empty(),
                self.clock.monotonic_ns(),
            );
            ensure!(
                blocking.is_empty(),
                "a reload cannot change {}; restart the server",
                blocking.join(", ")
            );
            Ok(())
        };
        check_pending(false)?;
        if !pending.is_empty() {
            let advice = || format!("the file is valid only with {}; restart the server", pending.join(", "));
            config_source::check(&config).with_context(advice)?;
        }
        backup::schedule::Schedule::with_destination(&config, &self.bucket)?;
        let set_access = self.access.prepare_reload(&running, &config, &self.clock)?;
        let set_routes = parts.routes.prepare(&config.alertmanager)?;
        parts.limits.reload(&config, &shared_limits, names_retention, |changes_retention| {
            check_pending(changes_retention)?;
            // This is the last step that can fail, and a failure changes nothing.
            Ok(parts.forwarder.apply(&config.global, &config.remote_write)?)
        })?;
        set_access();
        set_routes();
        parts.scrape_jobs.set(config.clone());
        let files = rule_files(&loaded);
        parts.rule_files.send_replace(files.clone());
        parts.alert_labels.set(&config.ruler.external_labels);
        installation.record_reload(&running, &config, &parts.limits.config());
        parts.config.send_replace(config);
        for warning in warnings {
            tracing::warn!(%warning, "configuration key is not used");
        }
        for note in notes {
            tracing::warn!("{note}");
        }
        Ok(files)
    }
}

/// Returns the locations of the rule files in `config`.
pub fn rule_files(config: &Config) -> RuleFiles {
    RuleFiles { patterns: config.rule_files.clone(), tenant_directory: config.rule_directory() }
}

impl Lifecycle for Reloader {
    fn reload(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async {
            let files = self.load(Trigger::Operator)?;
            let routes = self.parts.routes.clone();
            // These files have their own watchers, which report an error until it is fixed. No further reload
            // is needed then.
            base::task::run_blocking(move || {
                let except =
                    |error: String| Error::invalid(format!("everything was reloaded except for {error}"));
                routes.reload().map_err(|error| except(format!("the receivers: {error}")))?;
                files.read().map(drop).map_err(|error| except(format!("these rule files: {error}")))
            })
            .await
        })
    }

    fn reload_alertmanager(&self) -> BoxFuture<'_, Result<()>> {
        let routes = self.parts.routes.clone();
        let reload = move || routes.reload().map_err(|error| Error::invalid(error.to_string()));
        Box::pin(async move { base::task::run_blocking(reload).await })
    }

    fn last_reload(&self) -> (bool, i64) {
        let state = self.state.lock();
        (state.error.is_none(), state.time_ns)
    }

    fn config(&self) -> Option<Arc<Config>> {
        Some(self.in_force())
    }

    fn quit(&self) {
        // The SIGTERM handler shuts the process down gracefully.
        let _ = rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::TERM);
    }
}
