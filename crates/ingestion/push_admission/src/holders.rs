//! Passes delete requests and removed tenants on to the state of admission.

use crate::AdmissionState;
use base::Result;
use model::{BoxFuture, Tenant};
use std::future::ready;
use std::sync::Arc;
use tenant_state::{Erasure, ErasureStage, Holder, Holders, StateKind};

impl AdmissionState {
    /// Adds the holders of all its parts that have more than numbers.
    pub fn add_holders(self: &Arc<Self>, holders: &mut Holders) {
        let (for_caches, for_metadata) = (self.clone(), self.clone());
        holders.add_cache(StateKind::AdmissionCaches, move |tenant| {
            for_caches.streams.forget_tenant(tenant);
            for_caches.standby.forget_tenant(tenant);
        });
        holders.add_cache(StateKind::MetricMetadata, move |tenant| {
            for_metadata.metric_metadata.forget_tenant(tenant);
        });
        holders.add(StateKind::DeltaSums, Arc::new(DeltaSumHolder(self.clone())));
    }
}

struct DeltaSumHolder(Arc<AdmissionState>);

impl Holder for DeltaSumHolder {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        // Sums are reset when a request hides the rows. By the time that it is due, they contain only newer deltas.
        if erasure.stage == ErasureStage::Hidden {
            self.0.delta_sums.erase(erasure);
        }
        Box::pin(ready(Ok(())))
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.0.delta_sums.forget_tenant(tenant);
        Box::pin(ready(()))
    }
}
