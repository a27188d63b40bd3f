//! The delete requests of a restore. `deletion::deletes::requests` decides which of them are opened again.

use super::{Options, ReopenedRequest};
use crate::states::State;
use anyhow::{Context as _, Result};
use bucket::Bucket;
use deletion::deletes::DeleteRequests;
use deletion::deletes::requests::{RestoreScope, SavedRequests};
use model::Tenant;
use std::collections::{BTreeMap, BTreeSet};
use tenant_state::{Documents, Erasure, StateKind};

/// For each tenant, the delete requests whose values may appear in its backed-up documents. This state is classified as
/// [`StateKind::DeleteRequests`].
pub type Erasures = BTreeMap<Tenant, Vec<Erasure>>;

pub struct RequestRestore {
    /// The requests in the state that is restored.
    of_state: DeleteRequests,
    /// The requests in the backup's newest documents.
    newest: DeleteRequests,
    /// The requests in the target storage.
    storage: DeleteRequests,
    recorded_ns: Option<i64>,
    dry_run: bool,
    reopened: BTreeSet<ReopenedRequest>,
    pub erasures: Erasures,
}

impl RequestRestore {
    /// Reads the requests of the backup.
    pub async fn new(state: &State, storage: &Bucket, options: &Options) -> Result<Self> {
        let open = |bucket: &Bucket| {
            DeleteRequests::new(Documents::open(bucket, StateKind::DeleteRequests), storage.clock().clone())
        };
        let of_state = open(state.documents());
        let newest = open(state.newest_documents());
        for requests in [&of_state, &newest] {
            requests.refresh().await.context("the delete requests in the backup cannot be read")?;
        }
        let recorded_ns = state.recorded_ns();
        let dry_run = options.dry_run;
        let (reopened, erasures) = Default::default();
        Ok(Self { of_state, newest, storage: open(storage), recorded_ns, dry_run, reopened, erasures })
    }

    /// The tenants that have requests in the state.
    pub fn tenants(&self) -> Vec<Tenant> {
        self.of_state.tenants()
    }

    /// Restores the requests of the tenants that get blocks or documents. Returns whether any has changed.
    pub async fn restore(&mut self, with_blocks: &[Tenant], with_documents: &[Tenant]) -> Result<bool> {
        self.storage.refresh().await?;
        let documents = with_documents.iter().map(|tenant| (tenant, RestoreScope::Documents));
        let blocks = with_blocks.iter().map(|tenant| (tenant, RestoreScope::DocumentsAndBlocks));
        let mut scopes = BTreeMap::new();
        let mut is_changed = false;
        scopes.extend(documents.chain(blocks));
        for (tenant, scope) in scopes {
            let of_state = self.of_state.saved(tenant, &self.newest).await?;
            let newest = self.newest.saved(tenant, &self.newest).await?;
            let saved = SavedRequests { of_state, newest, recorded_ns: self.recorded_ns };
            let restored = self.storage.restore(tenant, &saved, scope, self.dry_run).await?;
            is_changed |= restored.is_changed;
            // An earlier call has made the processed requests pending, and some may have been cancelled since.
            let earlier =
                self.reopened.iter().filter(|request| request.tenant == *tenant && request.was_processed);
            let processed: BTreeSet<String> =
                earlier.map(|request| request.id.clone()).chain(restored.processed).collect();
            self.reopened.retain(|request| request.tenant != *tenant);
            for id in restored.reopened {
                let was_processed = processed.contains(&id);
                self.reopened.insert(ReopenedRequest { tenant: tenant.clone(), id, was_processed });
            }
            self.erasures.insert(tenant.clone(), restored.erasures);
        }
        Ok(is_changed)
    }

    pub fn into_reopened(self) -> Vec<ReopenedRequest> {
        Vec::from_iter(self.reopened)
    }
}
