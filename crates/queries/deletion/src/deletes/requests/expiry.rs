//! Removal of requests that were finished long ago. Their queries often name a person.

use super::DeleteRequests;
use base::Result;
use model::Tenant;

impl DeleteRequests {
    /// If this node `is_responsible`, removes the expired requests of all tenants. In any case, erases the old document versions that still
    /// contain requests that this node removed. After a failure, the next call tries again.
    pub(crate) async fn erase_expired(&self, is_responsible: bool) {
        for tenant in self.tenants() {
            let erased = async {
                if is_responsible {
                    self.forget_expired(&tenant, self.clock.confirmed_ns()).await?;
                }
                self.erase_expired_history(&tenant).await
            };
            if let Err(error) = erased.await {
                tracing::warn!(%tenant, %error, "cannot remove expired delete requests; will try again");
            }
        }
    }

    /// Removes the requests of `tenant` from the list if any has expired at `now_ns`.
    pub(super) async fn forget_expired(&self, tenant: &Tenant, now_ns: i64) -> Result<()> {
        if self.of_tenant(tenant)?.requests.iter().any(|parsed| parsed.request.is_expired(now_ns)) {
            // Every change drops the expired requests, so an empty edit is enough.
            self.change(tenant, |_| Ok(())).await?;
        }
        Ok(())
    }

    async fn erase_expired_history(&self, tenant: &Tenant) -> Result<()> {
        if !self.with_expired_history.lock().remove(tenant) {
            return Ok(());
        }
        let erased = self.documents.erase_history(tenant.as_str()).await;
        if erased.is_err() {
            self.with_expired_history.lock().insert(tenant.clone());
        }
        erased
    }
}
