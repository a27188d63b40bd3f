//! Recording of usage in this process.

use crate::stores::Stores;
use anyhow::{Result, ensure};
use api::context::Core;
use base::unit::SECOND_NS;
use bucket::Bucket;
use deletion::deletes::DeleteRequests;
use model::Signal;
use std::sync::Arc;
use store::Division;
use tenant_state::{Documents, StateKind};
use usage::{UsageParts, UsageService};

/// Starts the tasks that save which data queries read, and the monthly volumes of the signals that this node
/// maintains.
///
/// # Errors
/// An interval that is too short.
pub fn start(
    core: &Core,
    stores: &Stores,
    bucket: &Bucket,
    deletes: &Arc<DeleteRequests>,
    division: Division,
) -> Result<Arc<UsageService>> {
    let interval = core.config.trefoil.usage_save_interval;
    let stores = stores.shared();
    ensure!(interval.ns() >= SECOND_NS, "trefoil.usage_save_interval is {interval}; set it to at least 1s");
    let service = Arc::new(UsageService::new(UsageParts {
        stores: core.stores.as_ref().map(|store| store.select.clone()),
        documents: Documents::open(bucket, StateKind::UsageRecords),
        erasures: deletes.current_erasures(),
        limits: core.limits.clone(),
        memory: core.query_memory.clone(),
        pool: core.pool.clone(),
        clock: core.clock.clone(),
        records_reads: core.config.trefoil.usage_record_reads,
        tenants: Box::new(move || {
            stores.values().iter().flat_map(|store| store.tenants_with_blocks()).collect()
        }),
    }));
    let for_reads = service.clone();
    let for_ledger = service.clone();
    base::task::spawn_restarting("usage_reads", move || for_reads.clone().keep_reads(interval.duration()));
    base::task::spawn_restarting("usage_ledger", move || {
        let service = for_ledger.clone();
        let division = division.clone();
        async move {
            loop {
                tokio::time::sleep(interval.duration()).await;
                for signal in Signal::ALL {
                    if division.leads(signal) {
                        service.update_ledger(signal).await;
                    }
                }
            }
        }
    });
    Ok(service)
}
