//! State in memory that needs no code of its own for deletions and removed tenants.

use crate::kind::OnDeletion;
use crate::{Erasure, Holder, StateKind};
use base::{Error, Result};
use futures_util::future::BoxFuture;
use model::Tenant;
use parking_lot::{Mutex, MutexGuard};
use std::collections::HashMap;
use std::future::ready;

/// A value for each tenant, which is dropped as its kind declares. Add it to the [`crate::Holders`] of the process.
#[derive(Debug)]
pub struct InMemory<T> {
    kind: StateKind,
    by_tenant: Mutex<HashMap<Tenant, T>>,
}

impl<T> InMemory<T> {
    /// Empty state of `kind`.
    pub fn new(kind: StateKind) -> Self {
        Self { kind, by_tenant: Mutex::default() }
    }

    /// The values of all tenants.
    pub fn lock(&self) -> MutexGuard<'_, HashMap<Tenant, T>> {
        self.by_tenant.lock()
    }
}

impl<T: Send> Holder for InMemory<T> {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        let result = match self.kind.declaration().on_deletion {
            OnDeletion::HasNoData | OnDeletion::Kept(_) => Ok(()),
            OnDeletion::Cleared => {
                self.lock().remove(erasure.tenant());
                Ok(())
            }
            OnDeletion::Erased | OnDeletion::Rewritten => {
                Err(Error::bug("the kind needs a holder of its own"))
            }
        };
        Box::pin(ready(result))
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.lock().remove(tenant);
        Box::pin(ready(()))
    }
}
