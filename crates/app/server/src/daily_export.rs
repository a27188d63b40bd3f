//! The daily export in this process.

use crate::cluster::ClusterNode;
use crate::runtime_limits::RuntimeLimits;
use crate::stores::Stores;
use anyhow::Result;
use api::cluster::Cluster;
use api::context::Core;
use bucket::Bucket;
use export::daily::{DailyExport, ExportedDays, Node, Settings};
use model::late_days::{LateDays, LateDaysQuery};
use model::{BoxFuture, Operate as _, PerSignal, Select, Signal, Tenant};
use std::sync::Arc;
use store::{Division, SizeLimits, Store};

struct ExportingNode {
    cluster: Arc<dyn Cluster>,
    division: Division,
    stores: PerSignal<Arc<Store>>,
    visible_rows: PerSignal<Arc<dyn Select>>,
}

impl Node for ExportingNode {
    fn is_ready(&self) -> bool {
        self.cluster.ready().is_ok() && self.stores.values().iter().all(|store| store.ready().is_ok())
    }

    fn exports(&self, signal: Signal) -> bool {
        self.division.leads(signal)
    }

    fn tenants(&self, signal: Signal) -> Vec<Tenant> {
        self.stores[signal].tenants_with_blocks()
    }

    fn store(&self, signal: Signal) -> Arc<dyn Select> {
        self.visible_rows[signal].clone()
    }

    fn late_days<'a>(
        &'a self,
        signal: Signal,
        query: &'a LateDaysQuery,
    ) -> BoxFuture<'a, base::Result<LateDays>> {
        self.stores[signal].late_days(query)
    }
}

/// Starts to export the signals that this node compacts, if the daily export is enabled.
///
/// # Errors
/// Invalid settings.
pub fn start(
    core: &Core,
    limits: &Arc<RuntimeLimits>,
    bucket: &Bucket,
    stores: &Stores,
    node: &ClusterNode,
    cluster: Arc<dyn Cluster>,
) -> Result<()> {
    let Some(settings) = Settings::new(&core.config)? else { return Ok(()) };
    let sizes = limits.size_limits();
    let measured = stores.shared();
    let export = Arc::new(DailyExport {
        settings,
        destination: Settings::open_destination(&core.config, bucket)?,
        node: Box::new(ExportingNode {
            cluster,
            division: node.division(),
            stores: stores.shared(),
            visible_rows: core.stores.as_ref().map(|store| store.select.clone()),
        }),
        limits: limits.enforced(),
        has_size_retention: Box::new(move || {
            let SizeLimits { block_bytes, free_bytes, total_bytes, .. } = sizes();
            // The total limit leaves the data far above half of it, so below that it has deleted nothing.
            let used_bytes = || measured.values().into_iter().map(|store| store.used_bytes()).sum::<u64>();
            let is_total_near = total_bytes > 0 && used_bytes() > total_bytes / 2;
            is_total_near || free_bytes > 0 || Signal::ALL.into_iter().any(|signal| block_bytes[signal] > 0)
        }),
        memory: core.query_memory.clone(),
        pool: core.pool.sibling(),
        clock: core.clock.clone(),
        registry: core.registry.clone(),
        exported: ExportedDays::default(),
    });
    base::task::spawn_restarting("daily_export", move || export.clone().run());
    Ok(())
}
