//! Passes delete requests and removed tenants on to the state of admission.

use crate::AdmissionState;
use std::sync::Arc;
use tenant_state::{Holders, StateKind};

impl AdmissionState {
    /// Registers with `holders` every part of the admission state that keeps more tenant data than plain counters.
    pub fn add_holders(self: &Arc<Self>, holders: &mut Holders) {
        let for_caches = self.clone();
        let for_metadata = self.clone();
        holders.add_cache(StateKind::AdmissionCaches, move |tenant| {
            for_caches.streams.forget_tenant(tenant);
            for_caches.standby.forget_tenant(tenant);
            for_caches.discards.forget_tenant(tenant);
        });
        holders.add_cache(StateKind::MetricMetadata, move |tenant| {
            for_metadata.metric_metadata.forget_tenant(tenant);
        });
    }
}
