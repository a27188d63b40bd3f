//! Copies of stored samples for other servers (`remote_write`).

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
use push_admission::AdmissionState;
use push_admission::samples::CachedMetadata;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// Directory of the queue below the data directory.
const DIRECTORY: &str = "remote-write";

/// The same for the results of rules.
const RULES_DIRECTORY: &str = "ruler-remote-write";

const TENANT_HEADER: &str = "X-Scope-OrgID";

/// Time after which samples that are not sent are logged again.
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
        let (tenancy, clock, next_log_ns) = (tenancy.clone(), clock.clone(), AtomicI64::new(i64::MIN));
        let warnings = registry.warnings().clone();
        Arc::new(Self { inner, forwarder, setting, tenancy, clock, warnings, next_log_ns })
    }

    /// The start and the API reject a second tenant, but a token file or another node can still add one.
    fn may_forward(&self, tenant: &Tenant) -> bool {
        if self.tenancy.is_main_tenant(tenant) {
            return true;
        }
        let now_ns = self.clock.monotonic_ns();
        if now_ns >= self.next_log_ns.load(Ordering::Relaxed) && self.forwarder.has_servers() {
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
            // Other servers mostly reject old samples. They have an import of their own.
            if !copy.is_backfill()
                && self.may_forward(copy.tenant())
                && let Err(error) = self.forwarder.append(&copy).await
            {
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

/// `append` for the results of rules, which are also sent to the servers of `ruler.remote_write`.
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
