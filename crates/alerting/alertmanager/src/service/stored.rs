//! Applies delete requests and tenant removal to the Alertmanager's documents.

use super::AlertmanagerService;
use crate::tenant::{erase_acknowledged_labels, refresh_all};
use base::Result;
use model::{BoxFuture, Tenant};
use std::sync::Arc;
use tenant_state::{Erasure, ErasureStage, Holder};

/// The holder of silences, overrides, acknowledgements and configurations.
pub struct StoredObjects(pub Arc<AlertmanagerService>);

impl Holder for StoredObjects {
    /// Erases labels from acknowledgements. No API response shows these labels, so the stage `Hidden` has
    /// nothing to do.
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            match erasure.stage {
                ErasureStage::Hidden => Ok(()),
                ErasureStage::Due => erase_acknowledged_labels(&self.0.environment.documents, erasure).await,
            }
        })
    }

    /// Reads the emptied documents now, so that the tenant's receivers get no further notification.
    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        let running = self.0.state.lock().tenants.get(tenant).map(|running| running.alertmanager.clone());
        // After a failure, the follower reads them and reports the cause.
        Box::pin(
            async move { drop(refresh_all(&self.0.environment.documents, Vec::from_iter(running)).await) },
        )
    }
}
