//! Removes the requests for detail whose selectors quote deleted values.

use super::{DetailRequests, OPEN_MS, TenantDocument};
use base::Result;
use base::unit::MS_NS;
use logql_syntax::ast::Expr;
use model::{BoxFuture, Tenant};
use tenant_state::{Document, Edit, Erasure, ErasureStage, Holder};
use wire::agents::DetailRequest;

impl Holder for DetailRequests {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let tenant = erasure.tenant();
            let is_due = erasure.stage == ErasureStage::Due;
            // An expired request is never shown, although it stays in the document until the next write.
            if !is_due && self.now_ms() - erasure.created_ns / MS_NS >= OPEN_MS {
                return Ok(());
            }
            let edit = |present: Option<Document>| {
                let (version, mut stored) = TenantDocument::parse(tenant, present)?;
                let count = stored.requests.len();
                stored.requests.retain(|request| !is_covered(request, erasure));
                Ok(if stored.requests.len() < count {
                    Edit::Replace(stored.encode()?, true)
                } else {
                    Edit::Keep(version > 0)
                })
            };
            let has_document = self.documents.update(tenant.as_str(), edit).await?;
            if has_document {
                *self.state(tenant).cached.lock().await = None;
            }
            if has_document && is_due {
                self.documents.erase_history(tenant.as_str()).await?;
            }
            Ok(())
        })
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.tenants.lock().remove(tenant);
        Box::pin(std::future::ready(()))
    }
}

fn is_covered(request: &DetailRequest, erasure: &Erasure) -> bool {
    if request.created_ms > erasure.created_ns / MS_NS {
        return false;
    }
    let Ok(Expr::Log(log)) = logql_syntax::parse(&request.selector) else { return false };
    let matchers = log.matchers.iter().map(|one| [one.name.as_str(), one.op.text(), &one.value]);
    erasure.covers_selector(&matchers.collect::<Vec<_>>())
}
