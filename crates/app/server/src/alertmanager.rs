//! The Alertmanager in this process.

use crate::cluster::Rulers;
use crate::external_url::external_url;
use crate::kubernetes::ClusterObjects;
use crate::stores::Stores;
use alertmanager::AlertmanagerService;
use alertmanager::tenant::{ConfigFiles, Environment};
use anyhow::{Context as _, Result, bail, ensure};
use api::context::SignalStore;
use base::Reload;
use base::metrics::{Gauge, Metric, Registry};
use bucket::Bucket;
use config::Config;
use config::alerting::AlertmanagerConfig;
use model::Tenant;
use parking_lot::Mutex;
use quota::Quotas;
use rules::Ruler;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{Documents, StateKind};

/// Time between two checks whether the configuration file has changed.
const FILE_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Time between two searches for idle Alertmanagers.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(15);

static IS_LOADED: Metric = Metric::gauge(
    "alertmanager_config_last_reload_successful",
    "Whether the newest version of the Alertmanager's configuration file is in force.",
    &[],
);

/// Creates the Alertmanager, whose log of notifications is in `logs`.
///
/// # Errors
/// An invalid configuration file or webhook.
pub fn start(
    config: &Arc<Config>,
    logs: &SignalStore,
    bucket: &Bucket,
    registry: &Registry,
    quotas: &Quotas,
    rulers: Arc<Rulers>,
    objects: Option<&ClusterObjects>,
) -> Result<(Arc<AlertmanagerService>, Arc<FallbackFile>)> {
    let settings = &config.alertmanager;
    let failure = match settings.fallback_config_file.as_str() {
        "" => "cannot configure the Alertmanager".to_owned(),
        path => format!("cannot configure the Alertmanager from {path}"),
    };
    let files = config_files(settings).context(failure.clone())?;
    let environment = Environment {
        append: logs.append.clone(),
        select: logs.select.clone(),
        documents: Documents::open(bucket, StateKind::AlertmanagerObjects),
        clock: bucket.clock().clone(),
        external_url: match settings.external_url.trim_end_matches('/') {
            "" => format!("{}/alertmanager", external_url(config)),
            url => url.to_owned(),
        },
        registry: registry.clone(),
        quotas: quotas.clone(),
        cluster: rulers,
    };
    let is_built_in = settings.webhook_url.is_empty() && settings.fallback_config_file.is_empty();
    let setup = if is_built_in { files.built_in_setup() } else { files.setup() };
    let setup = setup.context(failure)?;
    let service = Arc::new(AlertmanagerService::new(environment, setup));
    if let Some(objects) = objects {
        objects.provision_routes(&service)?;
    }
    if config.has_default_tenant() {
        // Start the default tenant's Alertmanager now: its receivers may have been notified of alerts that no rule reports after
        // this start.
        service.for_tenant(&Tenant::single());
    }
    let (followed, swept) = (service.clone(), service.clone());
    task::spawn_restarting("alertmanager_refresh", move || followed.clone().follow());
    task::spawn_restarting("alertmanager_idle", move || stop_idle(swept.clone()));
    let file = Arc::new(FallbackFile {
        path: settings.fallback_config_file.clone(),
        service: service.clone(),
        files: Mutex::new(Reload::in_force("the configuration of the Alertmanager", files)),
        is_loaded: registry.gauge(&IS_LOADED, &[]),
    });
    file.is_loaded.set(1.0);
    task::spawn("alertmanager_file", file.clone().watch());
    Ok((service, file))
}

/// Starts the Alertmanager of each tenant with logs or rules whose alerts come to this node.
pub fn follow_tenants(config: &Config, rulers: Arc<Rulers>, stores: &Stores, ruler: Arc<Ruler>) {
    let (default, logs) = (config.has_default_tenant().then(Tenant::single), stores.shared().logs);
    let known = Arc::new(move || {
        logs.tenants_with_blocks().into_iter().chain(ruler.tenants()).chain(default.clone()).collect()
    });
    task::spawn_restarting("alertmanager_takeover", move || rulers.clone().follow_tenants(known.clone()));
}

/// The configuration that the settings name.
fn config_files(settings: &AlertmanagerConfig) -> Result<ConfigFiles> {
    Ok(match (settings.webhook_url.reveal(), settings.fallback_config_file.as_str()) {
        ("", "") if settings.example.is_empty() => ConfigFiles::without_receiver(),
        ("", "") => ConfigFiles { alertmanager_config: settings.example.clone(), ..ConfigFiles::default() },
        (url, "") => ConfigFiles::for_webhook(url),
        ("", file) => ConfigFiles::read(Path::new(file))?,
        _ => bail!("set either alertmanager.webhook_url or alertmanager.fallback_config_file"),
    })
}

/// Releases the memory of Alertmanagers that nobody needs.
async fn stop_idle(service: Arc<AlertmanagerService>) {
    loop {
        tokio::time::sleep(IDLE_CHECK_INTERVAL).await;
        service.stop_idle();
    }
}

/// The operator's configuration file. While it is invalid, the last valid one stays in force.
pub struct FallbackFile {
    /// Empty if there is none.
    path: String,
    service: Arc<AlertmanagerService>,
    files: Mutex<Reload<ConfigFiles>>,
    is_loaded: Gauge,
}

impl FallbackFile {
    /// Uses the file if it has changed. Blocks.
    ///
    /// # Errors
    /// The file is invalid.
    pub fn reload(&self) -> Result<()> {
        let apply = |files: &ConfigFiles| files.setup().map(|setup| self.service.set_fallback(setup));
        let is_loaded =
            self.path.is_empty() || self.files.lock().update(ConfigFiles::read(Path::new(&self.path)), apply);
        self.is_loaded.set(is_loaded.into());
        self.service.set_fallback_outdated(!is_loaded);
        ensure!(
            is_loaded,
            "cannot load the Alertmanager's configuration {}; the log has the error",
            self.path
        );
        Ok(())
    }

    async fn watch(self: Arc<Self>) {
        while !self.path.is_empty() {
            tokio::time::sleep(FILE_CHECK_INTERVAL).await;
            let file = self.clone();
            // The log, a metric and the API show the error.
            let _ = task::run_blocking(move || file.reload()).await;
        }
    }
}
