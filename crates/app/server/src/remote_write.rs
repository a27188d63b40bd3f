//! Copies of stored samples for other servers (`remote_write`).

use api::context::SignalStore;
use base::metrics::Registry;
use base::{Clock, Result};
use config::Config;
use config::scrape::RemoteWriteConfig;
use forward::Forwarder;
use forward::MetricDescription;
use ingest::AdmissionState;
use ingest::samples::CachedMetadata;
use model::select::BoxFuture;
use model::tenant::SINGLE_TENANT;
use model::{Ack, Append, Batch};
use std::path::Path;
use std::sync::Arc;

/// Directory of the queue below the data directory.
const DIRECTORY: &str = "remote-write";

/// The same for the results of rules.
const RULES_DIRECTORY: &str = "ruler-remote-write";

const TENANT_HEADER: &str = "X-Scope-OrgID";

/// Stores samples and queues them for the other servers.
struct ForwardingAppend {
    inner: Arc<dyn Append>,
    forwarder: Arc<Forwarder>,
}

impl Append for ForwardingAppend {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            let copy = batch.clone();
            let ack = self.inner.append(batch).await?;
            // Other servers mostly reject old samples. They have an import of their own.
            if !copy.is_backfill()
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
    metrics: &mut SignalStore,
    registry: &Registry,
    clock: &Clock,
) -> anyhow::Result<Arc<Forwarder>> {
    if config.auth_enabled && !config.remote_write.is_empty() {
        anyhow::bail!("remote_write would mix the samples of all tenants; it needs auth_enabled: false");
    }
    let directory = Path::new(&config.common.path_prefix).join(DIRECTORY);
    let forwarder = Arc::new(Forwarder::new(directory, registry.clone(), clock.clone()));
    forwarder.apply(&config.global, &config.remote_write)?;
    metrics.append =
        Arc::new(ForwardingAppend { inner: metrics.append.clone(), forwarder: forwarder.clone() });
    Ok(forwarder)
}

/// `append` for the results of rules, which are also sent to the servers of `ruler.remote_write`.
///
/// # Errors
/// Invalid settings, and a directory that cannot be used.
pub fn for_rules(
    config: &Config,
    append: Arc<dyn Append>,
    registry: &Registry,
    clock: &Clock,
) -> anyhow::Result<Arc<dyn Append>> {
    let settings = &config.ruler.remote_write;
    if !settings.enabled || settings.clients.is_empty() {
        return Ok(append);
    }
    if config.auth_enabled {
        anyhow::bail!(
            "ruler.remote_write would mix the samples of all tenants; it needs auth_enabled: false"
        );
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
    Ok(Arc::new(ForwardingAppend { inner: append, forwarder }))
}

/// Lets `forwarder` send the metadata of metrics that `admission` has seen.
pub fn send_metadata(forwarder: &Forwarder, admission: Arc<AdmissionState>) {
    forwarder.describe_with(move || {
        let metrics = admission.metric_metadata.all(&model::Tenant::single()).into_iter();
        let description =
            |(name, CachedMetadata { kind, help, unit })| MetricDescription { name, kind, help, unit };
        metrics.map(description).collect()
    });
}
