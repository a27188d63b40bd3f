//! Reading of a tenant's groups for a request, which may follow a change on another node at once.

use super::RuleStore;
use crate::group::Origin;
use model::{BoxFuture, Tenant};
use std::time::Duration;

/// Time for which a request waits for the bucket.
const TIMEOUT: Duration = Duration::from_secs(1);

impl RuleStore {
    /// Reads what other processes have changed for `tenant` in the API `origin`. After a failure the known groups stay, and
    /// [`RuleStore::follow`] reports the cause.
    pub fn catch_up<'a>(&'a self, tenant: &'a Tenant, origin: Origin) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if self.is_read() {
                let rules = self.open(tenant, origin);
                let read = async { self.read(&rules, &mut *rules.collection.lock().await).await };
                let _ = tokio::time::timeout(TIMEOUT, read).await;
                self.close_if_unused(&rules);
            }
        })
    }
}
