//! Forwards stored samples to other servers (`remote_write`).

use api::context::SignalStore;
use auth::Tenancy;
use base::metrics::Registry;
use base::unit::MINUTE_NS;
use base::{Clock, Result, Warning, Warnings};
use config::Config;
use config::scrape::RemoteWriteConfig;
use forward::Forwarder;
use forward::MetricDescription;
use model::select::BoxFuture;
use model::tenant::SINGLE_TENANT;
use model::{Ack, Append, Batch, Tenant};
use parking_lot::Mutex;
use push_admission::AdmissionState;
use push_admission::samples::CachedMetadata;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// Directory of the queue below the data directory.
const DIRECTORY: &str = "remote-write";

/// Directory of the queue for rule results, below the data directory.
const RULES_DIRECTORY: &str = "ruler-remote-write";

/// File in a queue's directory that names the tenant whose samples are queued.
const TENANT_FILE: &str = "tenant";

const TENANT_HEADER: &str = "X-Scope-OrgID";

/// Minimum time between two log messages about withheld samples.
const LOG_INTERVAL_NS: i64 = MINUTE_NS;

static WITHHELD: Warning = Warning {
    cause: "samples are stored but not sent by remote write, because the server has several tenants",
    fix: "remove remote_write, or keep the tokens of only one tenant, and restart the node",
};

/// Stores samples and queues them for the other servers.
struct ForwardingAppend {
    inner: Arc<dyn Append>,
    forwarder: Arc<Forwarder>,
    /// Key of the servers in the configuration.
    setting: &'static str,
    tenancy: Tenancy,
    /// Path of [`TENANT_FILE`], until this process writes it.
    tenant_file: Mutex<Option<PathBuf>>,
    clock: Clock,
    warnings: Warnings,
    /// Monotonic time from which withheld samples are logged again.
    next_log_ns: AtomicI64,
}

impl ForwardingAppend {
    fn new(
        setting: &'static str,
        inner: Arc<dyn Append>,
        forwarder: Arc<Forwarder>,
        tenancy: &Tenancy,
        registry: &Registry,
        clock: &Clock,
    ) -> Arc<Self> {
        let tenancy = tenancy.clone();
        let clock = clock.clone();
        let next_log_ns = AtomicI64::new(i64::MIN);
        let warnings = registry.warnings().clone();
        let path = forwarder.directory().join(TENANT_FILE);
        // Without a readable file, `may_forward` reports the samples that are withheld.
        let former = std::fs::read_to_string(&path).ok().and_then(|text| Tenant::new(text.trim()).ok());
        if let Some(former) = former.filter(|_| forwarder.has_servers()) {
            tenancy.set_former_tenant(former);
        }
        let tenant_file = Mutex::new(Some(path));
        Arc::new(Self { inner, forwarder, setting, tenancy, tenant_file, clock, warnings, next_log_ns })
    }

    /// Saves the main tenant to disk once, because a process that later starts with several tenants could not
    /// tell which one is the main tenant.
    async fn record_tenant(&self) {
        let Some(tenant) = self.tenancy.first_tenant() else { return };
        let Some(path) = self.tenant_file.lock().take() else { return };
        let write = move || base::replace_file(&path, tenant.as_str().as_bytes());
        if let Err(error) = base::task::run_blocking(write).await {
            tracing::warn!(%error, "cannot record the tenant of {}; a restart with several tenants will not send its samples", self.setting);
        }
    }

    /// Whether the samples of `tenant` may be forwarded, which is true only for the main tenant. Startup and
    /// the API reject a second tenant, but a token file or another node can still add one.
    fn may_forward(&self, tenant: &Tenant) -> bool {
        if self.tenancy.is_main_tenant(tenant) {
            return true;
        }
        let now_ns = self.clock.monotonic_ns();
        if now_ns >= self.next_log_ns.load(Ordering::Relaxed) {
            self.next_log_ns.store(now_ns + LOG_INTERVAL_NS, Ordering::Relaxed);
            self.warnings.set(&WITHHELD, self.setting, true);
            tracing::error!(
                %tenant,
                "samples are stored, but not sent to {0}, which would mix them with those of other tenants; \
                 remove {0}, or keep the tokens of only one tenant and restart the server",
                self.setting
            );
        }
        false
    }
}

impl Append for ForwardingAppend {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            let copy = batch.clone();
            let ack = self.inner.append(batch).await?;
            // Backfills are not forwarded: other servers usually reject old samples, and have their own
            // import.
            if copy.is_backfill() || !self.forwarder.has_servers() || !self.may_forward(copy.tenant()) {
                return Ok(ack);
            }
            self.record_tenant().await;
            if let Err(error) = self.forwarder.append(&copy).await {
                tracing::error!(%error, "samples are stored, but not queued for remote_write");
            }
            Ok(ack)
        })
    }
}

/// Sends what `metrics` stores from now on to the servers of `config`.
///
/// # Errors
/// Invalid settings, and a directory that cannot be used.
pub fn start(
    config: &Config,
    tenancy: &Tenancy,
    metrics: &mut SignalStore,
    registry: &Registry,
    clock: &Clock,
) -> anyhow::Result<Arc<Forwarder>> {
    let directory = Path::new(&config.common.path_prefix).join(DIRECTORY);
    let forwarder = Arc::new(Forwarder::new(directory, registry.clone(), clock.clone()));
    forwarder.apply(&config.global, &config.remote_write)?;
    metrics.append = ForwardingAppend::new(
        "remote_write",
        metrics.append.clone(),
        forwarder.clone(),
        tenancy,
        registry,
        clock,
    );
    Ok(forwarder)
}

/// Wraps `append` so that rule results are also sent to the servers in `ruler.remote_write`.
///
/// # Errors
/// Invalid settings, and a directory that cannot be used.
pub fn for_rules(
    config: &Config,
    tenancy: &Tenancy,
    append: Arc<dyn Append>,
    registry: &Registry,
    clock: &Clock,
) -> anyhow::Result<Arc<dyn Append>> {
    let settings = &config.ruler.remote_write;
    if !settings.enabled || settings.clients.is_empty() {
        return Ok(append);
    }
    let clients = settings.clients.iter().map(|(name, client)| {
        let mut client = RemoteWriteConfig { name: name.clone(), ..client.clone() };
        let has_tenant = client.headers.keys().any(|header| header.eq_ignore_ascii_case(TENANT_HEADER));
        if settings.add_org_id_header && !has_tenant {
            client.headers.insert(TENANT_HEADER.to_owned(), SINGLE_TENANT.to_owned());
        }
        client
    });
    let directory = Path::new(&config.common.path_prefix).join(RULES_DIRECTORY);
    let forwarder = Arc::new(Forwarder::new(directory, registry.clone(), clock.clone()));
    forwarder.apply(&config.global, &clients.collect::<Vec<_>>())?;
    Ok(ForwardingAppend::new("ruler.remote_write", append, forwarder, tenancy, registry, clock))
}

/// Lets `forwarder` send the metadata of metrics that `admission` has seen.
pub fn send_metadata(forwarder: &Forwarder, admission: Arc<AdmissionState>, tenancy: Tenancy) {
    forwarder.describe_with(move || {
        let is_sent = tenancy.is_main_tenant(&Tenant::single());
        let metrics = admission.metric_metadata.all(&Tenant::single()).into_iter().filter(|_| is_sent);
        let description =
            |(name, CachedMetadata { kind, help, unit })| MetricDescription { name, kind, help, unit };
        metrics.map(description).collect()
    });
}
