//! Sampling of stored traces in this process.

use crate::cluster::ClusterNode;
use crate::stores::Stores;
use anyhow::Result;
use api::context::SignalStore;
use bucket::Bucket;
use config::Config;
use deletion::sampling::{Sampler, SamplerParts};
use limits::TenantLimits;
use model::{PerSignal, Signal};
use tenant_state::{Documents, StateKind};

/// Starts to sample the traces of tenants that have set `trace_sampling_after`.
///
/// # Errors
/// Errors of [`Bucket::with_prefix`].
pub fn start(
    config: &Config,
    stores: &Stores,
    by_signal: &PerSignal<SignalStore>,
    bucket: &Bucket,
    limits: &TenantLimits,
    pins: std::sync::Arc<pins::PinStore>,
    node: &ClusterNode,
) -> Result<()> {
    let store = stores.shared().traces;
    let division = node.division();
    let sampler = Sampler::new(SamplerParts {
        stores: by_signal.as_ref().map(|store| store.select.clone()),
        operate: by_signal.traces.operate.clone(),
        pins,
        documents: Documents::open(bucket, StateKind::SamplingProgress),
        limits: node.retention().limits(limits.clone()),
        clock: bucket.clock().clone(),
        interval: store::rewriting_interval(config).duration(),
        tenants: Box::new(move || store.tenants_with_blocks()),
        is_active: Box::new(move || division.leads(Signal::Span)),
    });
    let sampler = std::sync::Arc::new(sampler);
    base::task::spawn_restarting("trace_sampling", move || {
        let sampler = sampler.clone();
        async move { sampler.run().await }
    });
    Ok(())
}
