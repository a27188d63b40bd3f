//! Sets up the processing of delete requests in this process.

use crate::stores::Stores;
use anyhow::Result;
use api::context::SignalStore;
use base::Pool;
use bucket::Bucket;
use config::Config;
use deletion::deletes::worker::{self, WorkerConfig};
use deletion::deletes::{DeleteRequests, StaleMarkerFilter, VisibleRows};
use model::{PerSignal, Signal, Tenant};
use quota::Quotas;
use std::sync::Arc;
use store::Division;
use tenant_state::{Documents, StateKind};

/// The `deletion_mode` of tenants whose rows are removed from storage, not only hidden.
const DELETES: &str = "filter-and-delete";

/// Hides the rows of delete requests in all stores, and removes them from storage when they are due.
///
/// # Errors
/// Errors of [`DeleteRequests::new`].
pub fn start(
    config: &Config,
    local_stores: &Stores,
    stores: &mut PerSignal<SignalStore>,
    bucket: &Bucket,
    quotas: &Quotas,
    pool: &Pool,
    division: Division,
) -> Result<Arc<DeleteRequests>> {
    let operate = stores.as_ref().map(|store| store.operate.clone());
    let requests =
        DeleteRequests::new(Documents::open(bucket, StateKind::DeleteRequests), bucket.clock().clone())
            .with_quotas(quotas.clone());
    let requests = Arc::new(requests.with_stores(operate.clone()));
    for signal in Signal::ALL {
        // A weak reference avoids a cycle, because the requests hold the stores.
        let requests = Arc::downgrade(&requests);
        let times = move |tenant: &Tenant| {
            requests.upgrade().map_or(Ok(Vec::new()), |requests| requests.separation_times(signal, tenant))
        };
        operate[signal].keep_separate(Arc::new(times));
    }
    for store in stores.values_mut() {
        store.select = Arc::new(VisibleRows::new(store.select.clone(), requests.clone(), pool.clone()));
    }
    let SignalStore { append, select, .. } = &mut stores.metrics;
    *append = Arc::new(StaleMarkerFilter::new(append.clone(), select.clone(), requests.clone()));
    for signal in Signal::ALL {
        let requests = Arc::downgrade(&requests);
        let worker = worker_config(config, quotas.clone(), division.clone());
        let count = move || requests.upgrade().map_or(0, |requests| worker.backlog(&requests, signal));
        local_stores.shared()[signal].set_due_deletions(Box::new(count));
    }
    base::task::spawn(
        "deletes",
        worker::run(requests.clone(), operate, worker_config(config, quotas.clone(), division)),
    );
    Ok(requests)
}

fn worker_config(config: &Config, quotas: Quotas, division: Division) -> WorkerConfig {
    WorkerConfig {
        cancel_period_ns: config.compactor.delete_request_cancel_period.ns(),
        owns_tenant: Box::new(move |signal, tenant| division.owns_tenant(signal, tenant)),
        deletes: Box::new(move |tenant| quotas.limits(tenant).deletion_mode == DELETES),
    }
}
