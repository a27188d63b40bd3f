//! Extra timestamps that a restore needs for a tenant's delete requests (`docs/internals/format/document.md`). They are in a separate
//! document, beside that of the requests.

use super::{DeleteRequest, DeleteRequests, decode, encode};
use base::Result;
use model::Tenant;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenant_state::{Document, Edit};

/// Suffix of the keys that record cancellations.
const CANCELLED: &str = "/cancelled";

/// Maximum number of cancellations that are remembered. The oldest are dropped first.
const CANCELLATIONS_MAX: usize = 1000;

/// Timestamps in Unix nanoseconds, under three kinds of key:
///
/// - `ID` holds the request's `received_until_ns`.
/// - `ID/SIGNAL` holds its `created_ns`, and records that `has_kept_separation` is set.
/// - `ID/cancelled` holds the time at which the request was cancelled.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RestoredTimes(BTreeMap<String, i64>);

fn separation_key(request: &DeleteRequest) -> String {
    format!("{}/{}", request.id, request.signal.name())
}

impl RestoredTimes {
    /// Fills in the fields of `request` that are not stored in the main requests document.
    pub fn complete(&self, request: &mut DeleteRequest) {
        request.received_until_ns = request.received_until_ns.or(self.0.get(&request.id).copied());
        request.has_kept_separation = self.0.get(&separation_key(request)) == Some(&request.created_ns);
    }

    pub fn is_cancelled(&self, request: &DeleteRequest) -> bool {
        self.0.contains_key(&format!("{}{CANCELLED}", request.id))
    }

    /// Adds the times of `request`. The times of other requests are kept, because those requests may be about to be restored.
    pub fn add(&mut self, request: &DeleteRequest) {
        self.0.extend(request.received_until_ns.map(|until_ns| (request.id.clone(), until_ns)));
        if request.has_kept_separation {
            self.0.insert(separation_key(request), request.created_ns);
        }
    }

    pub fn add_cancellation(&mut self, id: &str, now_ns: i64) {
        let cancellations = self.0.iter().filter(|(key, _)| key.ends_with(CANCELLED));
        if cancellations.clone().count() >= CANCELLATIONS_MAX
            && let Some(oldest) = cancellations.min_by_key(|(_, at_ns)| **at_ns).map(|(key, _)| key.clone())
        {
            self.0.remove(&oldest);
        }
        self.0.insert(format!("{id}{CANCELLED}"), now_ns);
    }
}

fn parse(tenant: &Tenant, document: Option<Document>) -> Result<RestoredTimes> {
    Ok(document.map(|document| decode(tenant, &document)).transpose()?.unwrap_or_default())
}

impl DeleteRequests {
    pub(super) async fn read_times(&self, tenant: &Tenant) -> Result<RestoredTimes> {
        parse(tenant, self.restored_times.read(tenant.as_str()).await?)
    }

    /// Applies `edit` to the tenant's timestamps, and writes the document only if they changed.
    pub(super) async fn change_times(
        &self,
        tenant: &Tenant,
        edit: impl Fn(&mut RestoredTimes),
    ) -> Result<()> {
        let update = |present: Option<Document>| {
            let known = parse(tenant, present)?;
            let mut times = known.clone();
            edit(&mut times);
            Ok(if times == known { Edit::Keep(()) } else { Edit::Replace(encode(&times)?, ()) })
        };
        self.restored_times.update(tenant.as_str(), update).await
    }
}

#[cfg(test)]
mod tests;
