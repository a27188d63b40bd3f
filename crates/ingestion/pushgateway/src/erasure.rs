//! Removes deleted series from groups, so that sampling does not bring them back.
//!
//! A tenant's worker applies the current delete requests itself before it lists, samples or changes a group. So it does not matter which
//! node received a request, or which node owned the tenant at the time. When a request is due, any node can erase the series from the
//! document.

use crate::group::{Family, Group};
use crate::groups::parse_document;
use crate::service::Pushgateway;
use base::Result;
use base::unit::MS_NS;
use model::{BoxFuture, Labels, Signal, Tenant};
use std::sync::Arc;
use tenant_state::{Documents, Erasure, ErasureStage, Holder, Turn};

/// Applies deletions to the stored groups. Every node needs one, because the node that processes a delete request may not be a distributor.
pub struct GroupHolder {
    pub documents: Documents,
    /// `None` unless this process is a distributor.
    pub service: Option<Arc<Pushgateway>>,
}

impl Holder for GroupHolder {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if (erasure.signal, erasure.stage) != (Signal::Sample, ErasureStage::Due) {
                return Ok(());
            }
            let name = erasure.tenant().as_str();
            if self.documents.change(name, |turn| self.erase_document(turn, erasure)).await? {
                self.documents.erase_history(name).await?;
                self.documents.announce().await;
            }
            Ok(())
        })
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if let Some(service) = &self.service {
                service.forget(tenant).await;
            }
        })
    }
}

impl GroupHolder {
    /// Makes one attempt to erase the series from the document. Returns whether the tenant has a document, or
    /// `None` if the attempt must be repeated.
    async fn erase_document(&self, turn: Turn<'_>, erasure: &Erasure) -> Result<Option<bool>> {
        let Some(present) = self.documents.read(erasure.tenant().as_str()).await? else {
            return Ok(Some(false));
        };
        let erasure = erasure.clone();
        let version = present.version;
        match base::task::run_blocking(move || document_without(&present.content, &[erasure])).await? {
            Some(content) => Ok(turn.replace(version, &content).await?.then_some(true)),
            None => Ok(Some(true)),
        }
    }
}

/// Returns `document` without the series that `erasures` cover, or `None` if they cover none of its series.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn document_without(document: &[u8], erasures: &[Erasure]) -> Result<Option<Vec<u8>>> {
    let mut records = Vec::new();
    let mut is_changed = false;
    for group in parse_document(document)? {
        let rest = group.without(erasures);
        is_changed |= rest.is_some();
        match rest {
            Some(rest) if rest.parts.is_empty() => {}
            rest => records.push(rest.unwrap_or(group).encode()?),
        }
    }
    Ok(is_changed.then(|| [b"[".as_slice(), &records.join(b",".as_slice()), b"]"].concat()))
}

impl Group {
    /// Returns a predicate for whether any of `erasures` covers a series of `family`. A series is checked against both the group's last
    /// push time and its own push time, because a POST can arrive before this node learns of a delete request.
    pub(crate) fn erased_by<'a>(
        &self,
        family: &Family,
        erasures: &'a [Erasure],
    ) -> impl Fn(&Labels) -> bool + use<'a> {
        let times_ns = [self.last_push_ms(), self.pushed_ms(family)].map(|ms| ms.saturating_mul(MS_NS));
        let later: Vec<_> = erasures
            .iter()
            .filter(|one| times_ns.iter().any(|ns| one.covers_sample_times(*ns, *ns)))
            .collect();
        move |labels| later.iter().any(|erasure| erasure.rows.matches(labels.as_ref()))
    }

    /// Returns the group without the series that `erasures` cover, or `None` if they cover none of its
    /// series. The result may have no parts.
    pub(crate) fn without(&self, erasures: &[Erasure]) -> Option<Self> {
        self.families().find(|family| {
            family.series.iter().map(|(labels, _)| labels).any(self.erased_by(family, erasures))
        })?;
        let mut rest = self.clone();
        for part in &mut rest.parts {
            for family in &mut part.families {
                let is_erased = self.erased_by(family, erasures);
                Arc::make_mut(family).series.retain(|(labels, _)| !is_erased(labels));
            }
            part.families.retain(|family| !family.series.is_empty());
        }
        rest.parts.retain(|part| !part.families.is_empty());
        let kept = rest.families().filter_map(|family| self.earlier_push_times_ms.get_key_value(&family.key));
        rest.earlier_push_times_ms = kept.map(|(key, ms)| (key.clone(), *ms)).collect();
        Some(rest)
    }
}
