//! Wraps a store so that handlers cannot read it without an access policy.

use super::SignalStore;
use base::Pool;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use label_access::{Policy, PseudonymKey};
use model::{Follow, FollowEvent, Operate, Select, Tenant};
use std::sync::Arc;

/// The store for one signal, which can be read only through an access policy. Handlers write only through [`push_pipeline`].
pub struct GuardedStore {
    /// See [`SignalStore::operate`].
    pub operate: Arc<dyn Operate>,
    select: Arc<dyn Select>,
    follow: Arc<dyn Follow>,
    pseudonym_key: PseudonymKey,
}

impl GuardedStore {
    pub(super) fn new(store: SignalStore, pseudonym_key: PseudonymKey) -> Self {
        let SignalStore { select, follow, operate, .. } = store;
        Self { operate, select, follow, pseudonym_key }
    }

    /// Returns the data that `policy` shows. Hidden values are masked on `pool`.
    pub fn select(&self, policy: &Policy, pool: &Pool) -> Arc<dyn Select> {
        policy.restrict(self.select.clone(), pool.clone(), &self.pseudonym_key)
    }

    /// Returns the view of [`Policy::restrict_with_own_streams`].
    pub fn select_with_own_streams(&self, policy: &Policy, pool: &Pool) -> Arc<dyn Select> {
        policy.restrict_with_own_streams(self.select.clone(), pool.clone(), &self.pseudonym_key)
    }

    /// Returns the view of [`Policy::restrict_with_placeholders`].
    pub fn select_with_placeholders(&self, policy: &Policy, pool: &Pool) -> Arc<dyn Select> {
        policy.restrict_with_placeholders(self.select.clone(), pool.clone(), &self.pseudonym_key)
    }

    /// Follows the new batches of `tenant`, filtered and masked by `policy`.
    pub fn follow(&self, tenant: &Tenant, policy: &Policy, pool: &Pool) -> BoxStream<'static, FollowEvent> {
        let policy = policy.clone();
        let pool = pool.clone();
        let key = self.pseudonym_key.clone();
        Box::pin(
            self.follow
                .follow(tenant)
                .then(move |event| restrict(event, policy.clone(), pool.clone(), key.clone())),
        )
    }
}

async fn restrict(event: FollowEvent, policy: Policy, pool: Pool, key: PseudonymKey) -> FollowEvent {
    let FollowEvent::Batch(batch) = event else { return event };
    let batch = policy.permitted_streams(batch);
    if batch.is_empty() || policy.hidden().is_empty() {
        return FollowEvent::Batch(batch);
    }
    match pool.run(move || policy.hidden().mask_batch(&batch, &key)).await {
        Ok(Ok(batch)) => FollowEvent::Batch(batch),
        Ok(Err(error)) | Err(error) => {
            tracing::error!(%error, "a tail skips a batch whose hidden fields cannot be masked");
            FollowEvent::Missed(0)
        }
    }
}
