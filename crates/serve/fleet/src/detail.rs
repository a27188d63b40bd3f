//! Requests for the detail that agents keep on their disks: debug lines and unsampled spans.
//!
//! The open requests of a tenant are a document in the bucket, so the node that takes a report knows those of all others. The document
//! exists only for tenants whose agents keep detail. What agents have sent is in the memory of the node that takes their reports.

mod deleted;
mod progress;
mod triggers;

pub use deleted::check_not_deleted;
pub use triggers::{ALERT_ANNOTATION, canonical, for_alert, for_query};

use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use base::{Clock, Error, ErrorKind, Result};
use model::Tenant;
use parking_lot::Mutex;
use progress::Progress;
use quota::{ObjectKind, Quotas, limit};
use retention::deletes::compile_in_turn;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use tenant_state::Documents;
use wire::agents::{DetailOrigin, DetailReport, DetailRequest};

/// Longest time range of a request.
pub const RANGE_MS: i64 = 600_000;
/// Time by which the range of a query or an alert reaches into the future.
const AHEAD_MS: i64 = 120_000;
/// Time for which agents are notified of a request.
const OPEN_MS: i64 = HOUR_NS / MS_NS;
const SELECTOR_BYTES_MAX: usize = 1024;
/// Age from which the document is read again.
const CACHE_MS: i64 = 5000;
/// A tenant has agents with detail for this time after a report of one.
const AGENTS_SILENCE_MS: i64 = DAY_NS / MS_NS;
const WRITE_ATTEMPTS: usize = 8;

/// The document of a tenant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct TenantDocument {
    /// Time of a report of an agent with detail, to the hour, Unix milliseconds.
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
    /// Agents that have sent what they had.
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
    /// Whether an agent that keeps detail has reported within a day.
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
    tenants: Mutex<HashMap<Tenant, (i64, Arc<TenantState>)>>,
}

#[derive(Debug)]
struct TenantState {
    /// Locked while the bucket is read, so that many reports cause one request to it.
    cached: tokio::sync::Mutex<Option<CachedDocument>>,
    sent: Mutex<Progress>,
}

#[derive(Clone, Debug)]
struct CachedDocument {
    read_ms: i64,
    version: u64,
    stored: TenantDocument,
}

impl TenantDocument {
    fn is_kept(&self, now_ms: i64) -> bool {
        self.reported_ms.is_some_and(|reported_ms| now_ms - reported_ms < AGENTS_SILENCE_MS)
    }

    /// Adds `new`, or the end of its range that no open request has. Returns the request that reaches furthest. Each origin can
    /// have `requests_max`, so that alerts leave room for people.
    fn add(&mut self, mut new: DetailRequest, requests_max: u64) -> Result<DetailRequest> {
        let now_ms = new.created_ms;
        // Time that lies ahead is worth no request of its own: a dashboard that is refreshed would make one each time.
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
        Self { documents, clock, quotas, tenants: Mutex::default() }
    }

    fn now_ms(&self) -> i64 {
        self.clock.now_ns() / MS_NS
    }

    fn state(&self, tenant: &Tenant) -> Arc<TenantState> {
        let (now_ms, mut tenants) = (self.now_ms(), self.tenants.lock());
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

    /// Lets `change` see the document without its expired requests, and writes it if it has changed.
    async fn update<T>(
        &self,
        tenant: &Tenant,
        change: impl Fn(&mut TenantDocument) -> Result<T>,
    ) -> Result<T> {
        let state = self.state(tenant);
        let mut cached = state.cached.lock().await;
        for _ in 0..WRITE_ATTEMPTS {
            let now_ms = self.now_ms();
            let known = match cached.take().filter(|known| (0..CACHE_MS).contains(&(now_ms - known.read_ms)))
            {
                Some(known) => known,
                None => self.read(tenant).await?,
            };
            let known = cached.insert(known);
            known.stored.requests.retain(|open| now_ms - open.created_ms < OPEN_MS);
            let mut stored = known.stored.clone();
            let result = change(&mut stored)?;
            if stored == known.stored {
                return Ok(result);
            }
            let version = known.version;
            // A version that is known from the cache may be so old that the next one was written and removed again.
            *cached = None;
            let newest = self.read(tenant).await?;
            let content = serde_json::to_vec(&stored)
                .map_err(|error| Error::bug("requests for detail").with_source(error))?;
            if newest.version == version && self.documents.replace(tenant.as_str(), version, &content).await?
            {
                *cached = Some(CachedDocument { read_ms: now_ms, version: version + 1, stored });
                return Ok(result);
            }
        }
        Err(Error::unavailable("other nodes keep changing the requests for detail; try again"))
    }

    async fn read(&self, tenant: &Tenant) -> Result<CachedDocument> {
        let document = self.documents.read(tenant.as_str()).await?;
        let stored = document.as_ref().map(|document| serde_json::from_slice(&document.content)).transpose();
        let stored = stored
            .map_err(|error| Error::corrupt(format!("requests for detail of {tenant}")).with_source(error))?;
        let version = document.map_or(0, |document| document.version);
        Ok(CachedDocument { read_ms: self.now_ms(), version, stored: stored.unwrap_or_default() })
    }

    /// Asks the agents of `tenant` for the detail of the streams of `selector` in a range of Unix milliseconds.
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
        let (selector, created_ms) = (selector.to_owned(), self.now_ms());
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
        let add = |stored: &mut TenantDocument| match stored.is_kept(created_ms) {
            true => stored.add(request.clone(), count.map_or(u64::MAX, |limit| limit.value)),
            false => Err(Error::new(
                ErrorKind::Missing,
                "no agent of this tenant keeps detail; set detail.enabled in their files",
            )),
        };
        self.update(tenant, add).await
    }

    /// Takes the report of the agent `name`, and returns the requests that it is to answer.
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
            let recent = stored.reported_ms.filter(|reported_ms| now_ms - reported_ms < OPEN_MS);
            stored.reported_ms = recent.or(Some(now_ms));
            Ok(stored.requests.clone())
        };
        let requests = self.update(tenant, note).await?;
        let limits = self.quotas.limits(tenant);
        self.state(tenant).sent.lock().note(name, report.sent, &requests, limit!(limits.max_agents_count));
        Ok(requests)
    }

    /// The open requests of `tenant`, with what the agents have sent that report to this node.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub async fn list(&self, tenant: &Tenant) -> Result<RequestList> {
        let stored = self.update(tenant, |stored| Ok(stored.clone())).await?;
        let is_kept = stored.is_kept(self.now_ms());
        let listed = |request| ListedRequest { request, agents: 0, lines: 0, spans: 0 };
        let mut requests: Vec<_> = stored.requests.into_iter().map(listed).collect();
        let state = self.state(tenant);
        let list = task::run_blocking(move || {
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
