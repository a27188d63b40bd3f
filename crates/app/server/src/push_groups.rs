//! The groups of the Pushgateway's API in this process.

use crate::services::Foundation;
use api::cluster::Cluster;
use api::context::Core;
use config::Role;
use deletion::deletes::DeleteRequests;
use ingest_rules::TenantRules;
use model::Tenant;
use pushgateway::{Environment, Pushgateway, work_name};
use std::sync::Arc;
use store::Phase;
use tenant_state::{Documents, StateKind};

/// Starts the service if this process is a distributor. It samples stored groups when the stores are ready.
pub fn start(
    Foundation { bucket, stores, node, .. }: &Foundation,
    core: &Core,
    deletes: &Arc<DeleteRequests>,
    rules: Arc<TenantRules>,
    cluster: Arc<dyn Cluster>,
) -> Option<Arc<Pushgateway>> {
    if !cluster.has_role(Role::Distributor) {
        return None;
    }
    let service = Pushgateway::new(Environment {
        documents: Documents::open(bucket, StateKind::PushGroups),
        erasures: deletes.current_erasures(),
        append: core.stores.metrics.append.clone(),
        select: core.stores.metrics.select.clone(),
        admission: core.admission.clone(),
        rules,
        limits: core.limits.clone(),
        quotas: core.quotas.clone(),
        pool: core.pool.clone(),
        clock: core.clock.clone(),
        registry: core.registry.clone(),
        owns: Box::new(move |tenant: &Tenant| {
            cluster.is_alone() || cluster.owns(Role::Distributor, &work_name(tenant))
        }),
    });
    let reporting = Arc::downgrade(&service);
    node.sources().add(move || reporting.upgrade().map(|service| service.reports()).unwrap_or_default());
    let stores = stores.clone();
    let running = service.clone();
    base::task::spawn_restarting("pushgateway", move || {
        let mut progress = stores.startup_progress();
        let running = running.clone();
        async move {
            while progress.phase() != Phase::Ready {
                if !progress.changed().await {
                    return;
                }
            }
            running.run().await;
        }
    });
    Some(service)
}
