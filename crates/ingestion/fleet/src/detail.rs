//! Requests for *detail*: the debug lines and unsampled spans that agents keep on their disks.
//!
//! A tenant's open requests are stored as a document in the bucket, so the node that receives an agent's report also sees requests made on
//! other nodes. The document exists only for tenants whose agents keep detail. The counts of what agents have sent are kept in memory on
//! the node that receives their reports.

mod deleted;
mod erasure;
mod progress;
mod triggers;

pub use deleted::check_not_deleted;
pub use triggers::{ALERT_ANNOTATION, canonical, for_alert, for_query};

use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use base::{Clock, Error, ErrorKind, Result};
use deletion::deletes::compile_in_turn;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use progress::Progress;
use quota::{ObjectKind, Quotas, limit};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use tenant_state::{Document, Documents, Edit, Versions};
use tokio::sync::Notify;
use wire::agents::{DetailOrigin, DetailReport, DetailRequest};

/// Longest time range of a request.
pub const RANGE_MS: i64 = 600_000;
/// Time by which the range of a query or an alert reaches into the future.
const AHEAD_MS: i64 = 120_000;
/// Time for which agents are notified of a request.
const OPEN_MS: i64 = HOUR_NS / MS_NS;
const SELECTOR_BYTES_MAX: usize = 1024;
/// A tenant counts as having agents that keep detail for this long after such an agent reports.
const AGENTS_SILENCE_MS: i64 = DAY_NS / MS_NS;
/// The stored report time is refreshed once it is this old. A tenant whose agents only report causes no other bucket requests.
const REPORT_RENEWAL_MS: i64 = AGENTS_SILENCE_MS / 2;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct TenantDocument {
    /// When an agent that keeps detail last reported, in Unix milliseconds. It is accurate to within [`REPORT_RENEWAL_MS`].
    reported_ms: Option<i64>,
    requests: Vec<DetailRequest>,
}

/// A request with what agents have sent for it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListedRequest {
    /// The request.
    #[serde(flatten)]
    pub request: DetailRequest,
    /// Number of agents that have sent their data for the request.
    pub agents: u64,
    /// Lines that they have sent.
    pub lines: u64,
    /// Spans that they have sent.
    pub spans: u64,
}

/// The open requests of a tenant.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RequestList {
    /// Whether an agent that keeps detail has reported recently. That ends between 12 and 24 hours after its last report.
    pub is_kept: bool,
    /// The oldest first.
    pub requests: Vec<ListedRequest>,
    /// Whether the counts lack some agents, because of `max_agents_count` or `trefoil.object_memory`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_incomplete: bool,
}

/// Requests for detail of all tenants.
#[derive(Debug)]
pub struct DetailRequests {
    documents: Documents,
    clock: Clock,
    quotas: Quotas,
    /// The state of each tenant, with the time of its last use in Unix milliseconds. This state belongs to
    /// [`tenant_state::StateKind::DetailRequests`].
    tenants: Mutex<HashMap<Tenant, (i64, Arc<TenantState>)>>,
    /// The versions at the last listing.
    listed: Mutex<Versions>,
    /// Signals the first use. Most servers have no agents with detail, and need not follow the documents.
    used: Notify,
}

#[derive(Debug)]
struct TenantState {
    /// Locked while the bucket is read, so that many reports cause one request to it.
    cached: tokio::sync::Mutex<Option<CachedDocument>>,
    sent: Mutex<Progress>,
}

#[derive(Clone, Debug)]
struct CachedDocument {
    /// The version that the listing showed before the document was read. The cache is valid while the listing
    /// shows exactly this version or `version`, because a listing can lag behind the document, and versions
    /// can restart after a loss.
    listed_version: u64,
    version: u64,
    stored: TenantDocument,
}

impl TenantDocument {
    /// Returns the version and the content; 0 and the default if there is no document.
    fn parse(tenant: &Tenant, document: Option<Document>) -> Result<(u64, Self)> {
        let Some(Document { version, content }) = document else { return Ok((0, Self::default())) };
        let stored = serde_json::from_slice(&content)
            .map_err(|error| Error::corrupt(format!("requests for detail of {tenant}")).with_source(error))?;
        Ok((version, stored))
    }

    fn encode(&self) -> Result<Vec<u8>> {
        serde_json::to_vec(self).map_err(|error| Error::bug("requests for detail").with_source(error))
    }

    /// Drops the expired requests, and applies `change`. Returns its result, and whether `change` modified
    /// the document.
    fn apply<T>(&mut self, now_ms: i64, change: &impl Fn(&mut Self) -> Result<T>) -> Result<(T, bool)> {
        self.requests.retain(|open| now_ms - open.created_ms < OPEN_MS);
        let before = self.clone();
        let result = change(self)?;
        Ok((result, *self != before))
    }

    fn is_kept(&self, now_ms: i64) -> bool {
        self.reported_ms.is_some_and(|reported_ms| now_ms - reported_ms < AGENTS_SILENCE_MS)
    }

    /// Adds `new`, without the leading part of its range that open requests already cover. Returns the added
    /// request, or the open request that makes `new` unnecessary.
    ///
    /// Each origin may have `requests_max` requests, so that alerts leave room for users. At that limit, the
    /// origin's oldest request is dropped if it is more than ten minutes old.
    fn add(&mut self, mut new: DetailRequest, requests_max: u64) -> Result<DetailRequest> {
        let now_ms = new.created_ms;
        // An uncovered part in the future does not justify a new request, or every refresh of a dashboard would create one.
        let needed_until_ms = new.end_ms.min(now_ms);
        while let Some(open) = self.requests.iter().find(|open| {
            (open.selector == new.selector || open.selector == "{}")
                && (open.start_ms..open.end_ms).contains(&new.start_ms)
        }) {
            if open.end_ms >= needed_until_ms {
                return Ok(open.clone());
            }
            new.start_ms = open.end_ms;
        }
        let is_same_origin = |open: &DetailRequest| open.origin == new.origin;
        if self.requests.iter().filter(|open| is_same_origin(open)).count() as u64 >= requests_max {
            let is_answered =
                |open: &DetailRequest| is_same_origin(open) && now_ms - open.created_ms > RANGE_MS;
            let oldest = self.requests.iter().position(is_answered).ok_or_else(|| {
                Error::limit(format!(
                    "detail was requested {requests_max} times within ten minutes, which is the limit; wait, \
                     or request more streams at once"
                ))
            })?;
            self.requests.remove(oldest);
        }
        let identity = format!("{} {} {} {now_ms}", new.selector, new.start_ms, new.end_ms);
        new.id = format!("{:016x}", model::stream::fingerprint(identity.as_bytes()));
        self.requests.push(new.clone());
        Ok(new)
    }
}

impl DetailRequests {
    /// Requests that are stored in `documents`.
    pub fn new(documents: Documents, clock: Clock, quotas: Quotas) -> Self {
        Self {
            documents,
            clock,
            quotas,
            tenants: Mutex::default(),
            listed: Mutex::default(),
            used: Notify::new(),
        }
    }

    /// Watches for requests that are created on other nodes. Never returns.
    pub fn follow(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.used.notified().await;
            self.documents.follow(&|| self.refresh()).await;
        })
    }

    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let versions = self.documents.watched_versions("").await?;
            *self.listed.lock() = versions;
            Ok(())
        })
    }

    fn now_ms(&self) -> i64 {
        self.clock.now_ns() / MS_NS
    }

    fn state(&self, tenant: &Tenant) -> Arc<TenantState> {
        let now_ms = self.now_ms();
        let mut tenants = self.tenants.lock();
        if !tenants.contains_key(tenant) {
            tenants.retain(|_, (used_ms, _)| now_ms - *used_ms < OPEN_MS);
        }
        let (used_ms, state) = tenants.entry(tenant.clone()).or_insert_with(|| {
            let sent = Mutex::new(Progress::new(self.quotas.charge(tenant, ObjectKind::DetailRequest)));
            (now_ms, Arc::new(TenantState { cached: tokio::sync::Mutex::default(), sent }))
        });
        *used_ms = now_ms;
        state.clone()
    }

    /// Applies `change` to the tenant's document without its expired requests, and writes the document if it
    /// has changed.
    ///
    /// `change` first runs on a copy of the cached document, so that a call that changes nothing needs no
    /// write. Otherwise it runs again on the stored document.
    async fn update<T>(
        &self,
        tenant: &Tenant,
        change: impl Fn(&mut TenantDocument) -> Result<T>,
    ) -> Result<T> {
        self.used.notify_one();
        self.documents.refresh_if_old(|| self.refresh()).await;
        let state = self.state(tenant);
        let mut cached = state.cached.lock().await;
        let listed_version = self.listed.lock().get(tenant.as_str()).copied().unwrap_or(0);
        let is_current =
            |known: &CachedDocument| [known.listed_version, known.version].contains(&listed_version);
        let (version, stored) = match cached.take().filter(is_current) {
            Some(known) => (known.version, known.stored),
            None => TenantDocument::parse(tenant, self.documents.read(tenant.as_str()).await?)?,
        };
        let mut trial = stored.clone();
        *cached = Some(CachedDocument { listed_version, version, stored });
        if let (result, false) = trial.apply(self.now_ms(), &change)? {
            return Ok(result);
        }
        let edit = |present: Option<Document>| {
            let (version, mut stored) = TenantDocument::parse(tenant, present)?;
            Ok(match stored.apply(self.now_ms(), &change)? {
                (result, true) => Edit::Replace(stored.encode()?, (result, version + 1, stored)),
                (result, false) => Edit::Keep((result, version, stored)),
            })
        };
        let (result, version, stored) = self.documents.update(tenant.as_str(), edit).await?;
        *cached = Some(CachedDocument { listed_version, version, stored });
        Ok(result)
    }

    /// Asks `tenant`'s agents to upload their debug data for the streams that match `selector`. The range is
    /// in Unix milliseconds.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if no agent of the tenant keeps detail, [`ErrorKind::Invalid`] for a selector or range that cannot be used,
    /// [`ErrorKind::Limit`] for too many requests, and errors of the bucket.
    pub async fn ask(
        &self,
        tenant: &Tenant,
        selector: &str,
        (start_ms, end_ms): (i64, i64),
        origin: DetailOrigin,
    ) -> Result<DetailRequest> {
        let selector = selector.to_owned();
        let created_ms = self.now_ms();
        let selector = compile_in_turn(tenant, move || canonical(&selector)).await?;
        if selector.len() > SELECTOR_BYTES_MAX {
            let length = selector.len();
            return Err(Error::invalid(format!(
                "the selector has {length} bytes; detail takes {SELECTOR_BYTES_MAX} at most"
            )));
        }
        if !(1..=RANGE_MS).contains(&end_ms.saturating_sub(start_ms)) || start_ms > created_ms {
            return Err(Error::invalid(format!(
                "detail is fetched for at most ten minutes that have begun, not from {start_ms} to {end_ms} \
                 (Unix milliseconds); request longer ranges in parts"
            )));
        }
        let request = DetailRequest { id: String::new(), selector, start_ms, end_ms, created_ms, origin };
        let count = ObjectKind::DetailRequest.limits(&self.quotas.limits(tenant)).count;
        let add = |stored: &mut TenantDocument| {
            if stored.is_kept(created_ms) {
                stored.add(request.clone(), count.map_or(u64::MAX, |limit| limit.value))
            } else {
                Err(Error::new(
                    ErrorKind::Missing,
                    "no agent of this tenant keeps detail; set detail.enabled in their files",
                ))
            }
        };
        self.update(tenant, add).await
    }

    /// Records the report of the agent `name`, and returns the requests that the agent must answer.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub async fn take_report(
        &self,
        tenant: &Tenant,
        name: &str,
        report: DetailReport,
    ) -> Result<Vec<DetailRequest>> {
        let now_ms = self.now_ms();
        let note = |stored: &mut TenantDocument| {
            let recent = stored.reported_ms.filter(|reported_ms| now_ms - reported_ms < REPORT_RENEWAL_MS);
            stored.reported_ms = recent.or(Some(now_ms));
            Ok(stored.requests.clone())
        };
        let requests = self.update(tenant, note).await?;
        let limits = self.quotas.limits(tenant);
        self.state(tenant).sent.lock().note(name, report.sent, &requests, limit!(limits.max_agents_count));
        Ok(requests)
    }

    /// Returns the open requests of `tenant`, each with the counts of what agents have sent for it. Only
    /// agents that report to this node are counted.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub async fn list(&self, tenant: &Tenant) -> Result<RequestList> {
        let stored = self.update(tenant, |stored| Ok(stored.clone())).await?;
        let is_kept = stored.is_kept(self.now_ms());
        let listed = |request| ListedRequest { request, agents: 0, lines: 0, spans: 0 };
        let mut requests: Vec<_> = stored.requests.into_iter().map(listed).collect();
        let state = self.state(tenant);
        let list = base::task::run_blocking(move || {
            let sent = state.sent.lock();
            for progress in sent.all() {
                if let Some(listed) = requests.iter_mut().find(|listed| listed.request.id == progress.id) {
                    listed.agents += 1;
                    listed.lines = listed.lines.saturating_add(progress.lines);
                    listed.spans = listed.spans.saturating_add(progress.spans);
                }
            }
            RequestList { is_kept, is_incomplete: sent.is_incomplete && !requests.is_empty(), requests }
        });
        Ok(list.await)
    }
}

#[cfg(test)]
mod tests;
