//! Requests to delete rows, kept in the bucket as one document per tenant.
//!
//! `add` stores a request, and queries then leave out its rows (`hidden`). The stores keep these rows apart
//! from rows that arrive later (`separate`), which the request must not delete. `due` lists the requests that
//! are old enough to be carried out, and `finish` records that their rows are removed from all blocks. A
//! finished request stays listed for 30 days.

mod derived;
mod expiry;
mod removal;
mod restore;
mod restored_times;
mod retries;

pub use restore::{RestoreScope, RestoredRequests, SavedRequests};

pub use removal::ALL_ROWS;

use crate::deletes::alert_logs::AlertLogRewrite;
use crate::deletes::condition::RowDeletion;
use crate::deletes::memory::{self, compile_in_turn, query_memory_bytes};
use base::unit::{DAY_NS, MINUTE_NS};
use base::{Clock, Error, ErrorKind, Result};
use model::{BoxFuture, Deletion, Deletions, Matcher, Operate, PerSignal, Signal, Tenant, TimeRange};
use parking_lot::{Mutex, RwLock};
use quota::{Charge, Limit, ObjectKind, Quotas};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{Document, Documents, StateKind, Turn};

/// Limits per tenant on the number of requests, including finished ones, and on the total size of their queries, because they share one
/// document. [`ObjectKind`] limits the unfinished requests, because every query has to apply them all.
const KEPT_MAX: Limit = Limit::fixed(10_000);
const TEXT_BYTES_MAX: Limit = Limit::fixed(4 << 20);

/// Maximum time that a new request waits for its rows to be stored separately from later rows.
const SEPARATION_TIMEOUT: Duration = Duration::from_secs(20);

/// Time for which finished requests are listed.
const RETENTION_NS: i64 = 30 * DAY_NS;

/// Time for which rows stay hidden after they were removed from the blocks. Other nodes may still read the old blocks.
const HIDDEN_AFTER_NS: i64 = 5 * MINUTE_NS;

/// Request to delete rows of one signal. Requests that were made together have the same id. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeleteRequest {
    /// Request id: 8 hexadecimal digits.
    pub id: String,
    /// Signal; logs if it is missing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub signal: Signal,
    /// Condition in the query language of the signal.
    pub query: String,
    /// Start of the time range, inclusive.
    pub start_ns: i64,
    /// End of the time range, exclusive.
    pub end_ns: i64,
    /// Time at which the request arrived.
    pub created_ns: i64,
    /// Only rows received up to this time are deleted; later rows were ingested again. It is set if a backup may have restored the rows,
    /// and `None` means `created_ns`. This field is stored in a separate document.
    #[serde(default, skip_serializing)]
    pub received_until_ns: Option<i64>,
    /// Whether a restore found this request unfinished in this storage. Compaction has then never mixed its rows with later rows, so it
    /// applies to the same blocks as before. This field is stored in a separate document.
    #[serde(skip)]
    pub has_kept_separation: bool,
    /// Time at which the rows were removed from all blocks.
    pub finished_ns: Option<i64>,
    /// Number of rows that were removed. If the query names the server's own streams, it includes the lines
    /// that were rewritten. It is first stored when the deletion begins.
    pub deleted_rows: u64,
}

impl DeleteRequest {
    /// Returns the cutoff time: only rows received up to this time are deleted.
    pub fn received_until_ns(&self) -> i64 {
        self.received_until_ns.unwrap_or(self.created_ns)
    }

    /// Whether `other` is the same request, perhaps in another state.
    fn is_same(&self, other: &Self) -> bool {
        (&self.id, self.signal, &self.query) == (&other.id, other.signal, &other.query)
    }

    /// Everything that decides which rows are deleted.
    fn condition(&self) -> (Signal, String, [i64; 3], Option<i64>) {
        (
            self.signal,
            self.query.clone(),
            [self.start_ns, self.end_ns, self.created_ns],
            self.received_until_ns,
        )
    }

    /// Whether the request finished so long ago that it is no longer listed.
    fn is_expired(&self, now_ns: i64) -> bool {
        self.finished_ns.is_some_and(|finished_ns| finished_ns <= now_ns.saturating_sub(RETENTION_NS))
    }

    /// The status in API responses: `received` or `processed`.
    pub fn status(&self) -> &'static str {
        if self.finished_ns.is_some() { "processed" } else { "received" }
    }
}

fn is_default(signal: &Signal) -> bool {
    *signal == Signal::default()
}

/// A request with its parsed query.
#[derive(Clone)]
struct ParsedRequest {
    request: DeleteRequest,
    deletion: Arc<RowDeletion>,
    whole_streams: Option<Arc<dyn Deletion>>,
    alert_logs: Option<Arc<AlertLogRewrite>>,
    /// The quota charge for the memory of the fields above. Clones share it.
    _charge: Arc<Charge>,
}

impl ParsedRequest {
    fn rows(&self) -> Arc<dyn Deletion> {
        self.deletion.clone()
    }
}

/// Where a request comes from, which decides whether it is rejected when there is no memory for it.
#[derive(Clone, Copy)]
enum Origin {
    New,
    Stored,
}

/// Requests of one tenant with the version of their document.
#[derive(Clone, Default)]
struct TenantRequests {
    version: u64,
    requests: Arc<Vec<ParsedRequest>>,
}

/// Requests of all tenants.
pub struct DeleteRequests {
    documents: Documents,
    restored_times: Documents,
    clock: Clock,
    quotas: Quotas,
    /// The requests by tenant. `None` until they were read.
    loaded: RwLock<Option<BTreeMap<Tenant, TenantRequests>>>,
    /// Stores with the rows. `None` if only the requests are read or changed.
    stores: Option<PerSignal<Arc<dyn Operate>>>,
    /// Cutoff times for which the stores have not yet separated earlier rows from later rows. They are not persisted, because the rows that
    /// a store holds after a restart may be later rows.
    waiting: Mutex<BTreeSet<(Tenant, Signal, i64)>>,
    /// Requests, by tenant, id and cutoff time, whose streams this node no longer counts as active.
    ended: Mutex<BTreeSet<(Tenant, String, i64)>>,
    /// Tenants for which this node has removed expired requests that the previous version of their document still has.
    with_expired_history: Mutex<BTreeSet<Tenant>>,
    derived: derived::DerivedState,
}

impl DeleteRequests {
    /// Keeps requests in `documents`.
    pub fn new(documents: Documents, clock: Clock) -> Self {
        let restored_times = documents.of_kind(StateKind::RestoredDeleteTimes);
        let (quotas, loaded, waiting, ended, with_expired_history, derived) = Default::default();
        Self {
            documents,
            restored_times,
            clock,
            quotas,
            loaded,
            stores: None,
            waiting,
            ended,
            with_expired_history,
            derived,
        }
    }

    /// Charges the requests to `quotas`.
    #[must_use]
    pub fn with_quotas(self, quotas: Quotas) -> Self {
        Self { quotas, ..self }
    }

    /// Separates the rows to delete from later ones in `stores`.
    #[must_use]
    pub fn with_stores(self, stores: PerSignal<Arc<dyn Operate>>) -> Self {
        Self { stores: Some(stores), ..self }
    }

    /// Makes the stores keep the rows that new requests delete apart from rows that are ingested later, to which the requests
    /// do not apply.
    ///
    /// # Errors
    /// Errors of the store. Until this succeeds, later rows may be hidden, too.
    pub fn separate(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let Some(stores) = &self.stores else { return Ok(()) };
            let waiting = self.waiting.lock().clone();
            for key in waiting {
                let (tenant, signal, until_ns) = &key;
                stores[*signal].separate(tenant, *until_ns).await?;
                self.waiting.lock().remove(&key);
            }
            Ok(())
        })
    }

    /// Stops counting the streams of new requests as active on this node, so that they make room for other streams. This includes requests
    /// that another node accepted.
    ///
    /// # Errors
    /// Errors of the store. The next call tries again.
    pub fn end_streams(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let Some(stores) = &self.stores else { return Ok(()) };
            let pending = self.due(0);
            let key = |(tenant, request, _): &(Tenant, DeleteRequest, _)| {
                (tenant.clone(), request.id.clone(), request.received_until_ns())
            };
            let known = {
                let mut ended = self.ended.lock();
                let keys: BTreeSet<_> = pending.iter().map(key).collect();
                ended.retain(|key| keys.contains(key));
                ended.clone()
            };
            let mut new = Vec::new();
            for pending in pending.into_iter().filter(|pending| !known.contains(&key(pending))) {
                new.push(key(&pending));
                let (_, request, deletion) = pending;
                stores[request.signal].end_streams(deletion).await?;
            }
            self.ended.lock().extend(new);
            Ok(())
        })
    }

    fn separate_later(&self, tenant: &Tenant, requests: &[ParsedRequest]) {
        let key = |parsed: &ParsedRequest| {
            (tenant.clone(), parsed.request.signal, parsed.request.received_until_ns())
        };
        self.waiting.lock().extend(requests.iter().map(key));
    }

    /// Loads the changes made by other servers. Queries fail until this has succeeded once.
    ///
    /// # Errors
    /// Errors of the bucket, and [`ErrorKind::Corrupt`]: rows that should be hidden would become visible otherwise.
    pub fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let versions = self.documents.watched_versions("").await?;
            let mut changed = Vec::new();
            for (name, version) in versions {
                let tenant = Tenant::new(&name)?;
                let known = self.loaded.read().as_ref().and_then(|loaded| Some(loaded.get(&tenant)?.version));
                if known.is_none_or(|known| known < version) {
                    changed.push((tenant.clone(), self.read(&tenant).await?));
                }
            }
            let mut loaded = self.loaded.write();
            let loaded = loaded.get_or_insert_default();
            for (tenant, requests) in changed {
                self.apply(loaded, tenant, requests);
            }
            Ok(())
        })
    }

    /// Follows the changes of other servers. Never returns.
    pub async fn follow(&self) {
        self.documents.follow(&|| self.refresh()).await;
    }

    /// Whether the loaded requests are too stale to serve a query, for example after the process was paused.
    pub(crate) fn are_old(&self) -> bool {
        self.documents.is_old()
    }

    /// Reloads the requests if they are stale. If that fails, the loaded requests stay in effect.
    pub(crate) async fn refresh_if_old(&self) {
        self.documents.refresh_if_old(|| self.refresh()).await;
    }

    /// Whether a refresh reads the bucket, and not the local copy.
    pub(crate) fn are_current(&self) -> bool {
        self.documents.check_current().is_ok()
    }

    /// Tenants with requests that were read.
    pub fn tenants(&self) -> Vec<Tenant> {
        self.loaded.read().iter().flatten().map(|(tenant, _)| tenant.clone()).collect()
    }

    /// Requests of `tenant`, oldest first.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before they were read.
    pub fn all(&self, tenant: &Tenant) -> Result<Vec<DeleteRequest>> {
        Ok(self.of_tenant(tenant)?.requests.iter().map(|parsed| parsed.request.clone()).collect())
    }

    /// Returns the id of `tenant`'s oldest request that `is_wanted` accepts. `is_wanted` also gets the
    /// matchers from the request's query.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the requests were read.
    pub fn find(
        &self,
        tenant: &Tenant,
        is_wanted: &dyn Fn(&DeleteRequest, &[Matcher]) -> bool,
    ) -> Result<Option<String>> {
        let requests = self.of_tenant(tenant)?.requests;
        let found = requests.iter().find(|parsed| is_wanted(&parsed.request, parsed.deletion.matchers()));
        Ok(found.map(|parsed| parsed.request.id.clone()))
    }

    /// Checks that `tenant` may add requests for `queries`.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] with too many requests, and errors of the bucket.
    pub async fn ensure_room(&self, tenant: &Tenant, queries: &[(Signal, &str)]) -> Result<()> {
        self.forget_expired(tenant, self.clock.now_ns()).await?;
        self.check_room(tenant, &self.of_tenant(tenant)?.requests, queries)
    }

    /// Adds requests for the rows of all `queries` in `range`, and returns their shared id. Rows ingested afterwards are not affected. A
    /// [retry](retries) replaces its earlier attempt.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an invalid query, [`ErrorKind::Limit`] with too many requests, and errors of the bucket.
    pub fn add<'a>(
        &'a self,
        tenant: &'a Tenant,
        queries: &'a [(Signal, &'a str)],
        range: TimeRange,
    ) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            removal::check_no_removal(queries)?;
            let now_ns = self.clock.now_ns();
            let id = retries::new_id(now_ns);
            let new = new_requests(&id, queries, range, now_ns);
            // Release the known requests before `ensure_room`, so that expired ones can free their memory.
            let is_retry = retries::earlier_attempt(&self.of_tenant(tenant)?.requests, &new).is_some();
            if !is_retry {
                self.ensure_room(tenant, queries).await?;
            }
            self.put(tenant, id, queries, range).await
        })
    }

    /// Stores the requests under `id`, replacing earlier requests with that id. Returns `id`, or the id of the earlier attempt if this is a
    /// retry.
    fn put<'a>(
        &'a self,
        tenant: &'a Tenant,
        id: String,
        queries: &'a [(Signal, &'a str)],
        range: TimeRange,
    ) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            let new = new_requests(&id, queries, range, self.clock.now_ns());
            let parsed = self.parse_all(tenant, new.clone(), Origin::New).await?;
            let replace = |requests: &mut Vec<ParsedRequest>| {
                // A write that seemed to fail may have stored these requests already.
                requests.retain(|known| known.request.id != id);
                let id = retries::earlier_attempt(requests, &new).unwrap_or_else(|| id.clone());
                requests.retain(|known| known.request.id != id);
                if queries != ALL_ROWS {
                    self.check_room(tenant, requests, queries)?;
                }
                for mut one in parsed.iter().cloned() {
                    one.request.id.clone_from(&id);
                    requests.push(one);
                }
                Ok(id)
            };
            let id = self.change(tenant, replace).await?;
            self.hide_derived().await;
            self.separate_later(tenant, &parsed);
            let separated = tokio::time::timeout(SEPARATION_TIMEOUT, self.separate()).await;
            if let Err(error) = separated.unwrap_or_else(|_| Err(Error::unavailable("it takes too long"))) {
                tracing::warn!(
                    %tenant, request = id, %error,
                    "new data may be hidden until the data to delete is stored separately; will try again"
                );
            }
            if let Err(error) = self.end_streams().await {
                tracing::warn!(%tenant, request = id, %error, "deleted streams count as active for now; will try again");
            }
            Ok(id)
        })
    }

    /// Cancels the unfinished requests with this id. Their rows become visible again, except for rows that were already removed.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown id; [`ErrorKind::Invalid`] for finished requests, and for those that were created more than
    /// `period_ns` ago.
    pub fn cancel<'a>(
        &'a self,
        tenant: &'a Tenant,
        id: &'a str,
        period_ns: i64,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let now_ns = self.clock.now_ns();
            self.change(tenant, |requests| {
                if !requests.iter().any(|parsed| parsed.request.id == id) {
                    return Err(missing());
                }
                let before = requests.len();
                requests.retain(|ParsedRequest { request, .. }| {
                    let is_late = now_ns.saturating_sub(request.created_ns) > period_ns;
                    request.id != id || request.finished_ns.is_some() || is_late
                });
                if requests.len() == before {
                    return Err(Error::invalid(
                        "deletion of request past the deadline of its cancel period is not allowed",
                    ));
                }
                Ok(())
            })
            .await?;
            if let Err(error) = self.change_times(tenant, |times| times.add_cancellation(id, now_ns)).await {
                tracing::warn!(%tenant, request = id, %error, "the request is cancelled, but a restore may open it again");
            }
            Ok(())
        })
    }

    /// Stores the number of `rows` that `request` is about to delete, unless an interrupted run has stored a higher one. Returns the
    /// request as it is now.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if it was cancelled meanwhile, and errors of the bucket.
    pub(crate) async fn note_count(
        &self,
        tenant: &Tenant,
        request: &DeleteRequest,
        rows: u64,
    ) -> Result<DeleteRequest> {
        if rows <= request.deleted_rows {
            return Ok(request.clone());
        }
        let counted = DeleteRequest { deleted_rows: rows, ..request.clone() };
        self.change(tenant, |requests| {
            let found = requests.iter_mut().find(|parsed| [request, &counted].contains(&&parsed.request));
            found.ok_or_else(missing)?.request.deleted_rows = rows;
            Ok(counted.clone())
        })
        .await
    }

    /// Notes that the rows of `finished` were removed from all blocks.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if it was cancelled meanwhile, and errors of the bucket.
    pub fn finish<'a>(
        &'a self,
        tenant: &'a Tenant,
        finished: &'a DeleteRequest,
        deleted_rows: u64,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let now_ns = self.clock.now_ns();
            self.change(tenant, |requests| {
                let found = requests.iter_mut().find(|parsed| parsed.request == *finished);
                let request = &mut found.ok_or_else(missing)?.request;
                (request.finished_ns, request.deleted_rows) = (Some(now_ns), deleted_rows);
                Ok(())
            })
            .await
        })
    }

    /// Deletions whose rows queries for `signal` must not see.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the requests were read.
    pub fn hidden(
        &self,
        signal: Signal,
        tenant: &Tenant,
        range: TimeRange,
    ) -> Result<Vec<Arc<dyn Deletion>>> {
        let deletion = |parsed: &ParsedRequest| {
            let DeleteRequest { start_ns, end_ns, .. } = parsed.request;
            range.overlaps(start_ns, end_ns - 1).then(|| parsed.rows())
        };
        self.hiding(signal, tenant, deletion)
    }

    /// Returns the rewrites that queries must apply to the alert history and the notification log in `range`. Requests for any signal can
    /// cause them.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the requests were read.
    pub(crate) fn rewrites(&self, tenant: &Tenant, range: TimeRange) -> Result<Vec<Arc<dyn Deletion>>> {
        let rewrite = |parsed: &ParsedRequest| -> Option<Arc<dyn Deletion>> {
            let rewrite = parsed.alert_logs.as_ref()?;
            let TimeRange { start_ns, end_ns } = rewrite.range();
            range.overlaps(start_ns, end_ns.saturating_sub(1)).then(|| rewrite.clone() as _)
        };
        let mut rewrites = Vec::new();
        for signal in Signal::ALL {
            rewrites.extend(self.hiding(signal, tenant, rewrite)?);
        }
        Ok(rewrites)
    }

    /// The changes of `request` in the alert history and the notification log; `None` if it makes none.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if it was cancelled.
    pub(super) fn rewrite_of(
        &self,
        tenant: &Tenant,
        request: &DeleteRequest,
    ) -> Result<Option<Arc<AlertLogRewrite>>> {
        let requests = self.of_tenant(tenant)?.requests;
        let parsed = requests.iter().find(|parsed| parsed.request == *request).ok_or_else(missing)?;
        Ok(parsed.alert_logs.clone())
    }

    /// Deletions of all requests for `signal` that are kept, finished ones included. `None` if the tenant has never had a request.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the requests were read.
    pub fn kept<'a>(
        &'a self,
        signal: Signal,
        tenant: &'a Tenant,
    ) -> BoxFuture<'a, Result<Option<Deletions>>> {
        Box::pin(async move {
            self.refresh_if_old().await;
            let TenantRequests { version, requests } = self.of_tenant(tenant)?;
            let of_signal = requests.iter().filter(|parsed| parsed.request.signal == signal);
            Ok((version > 0).then(|| of_signal.map(ParsedRequest::rows).collect()))
        })
    }

    /// Returns the deletions of the requests for `signal`, finished or not, that arrived in the last `period_ns` and whose time range
    /// overlaps that period.
    pub(super) fn recent(&self, signal: Signal, tenant: &Tenant, period_ns: i64) -> Vec<Arc<dyn Deletion>> {
        let loaded = self.loaded.read();
        let Some(known) = loaded.as_ref().and_then(|loaded| loaded.get(tenant)) else { return Vec::new() };
        let since_ns = self.clock.now_ns().saturating_sub(period_ns);
        let is_recent = |parsed: &&ParsedRequest| {
            parsed.request.signal == signal && parsed.request.received_until_ns() >= since_ns
        };
        let recent = known.requests.iter().filter(is_recent).map(ParsedRequest::rows);
        recent.filter(|deletion| deletion.range().overlaps(since_ns, i64::MAX)).collect()
    }

    /// Returns the deletions whose streams must be hidden from stream and label listings for `signal`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the requests were read.
    pub fn hidden_streams(
        &self,
        signal: Signal,
        tenant: &Tenant,
        range: TimeRange,
    ) -> Result<Vec<Arc<dyn Deletion>>> {
        self.hiding(signal, tenant, |parsed| {
            parsed
                .whole_streams
                .clone()
                .filter(|_| range.overlaps(parsed.request.start_ns, parsed.request.end_ns - 1))
        })
    }

    /// Returns the cutoff times at which `tenant`'s rows must be kept separate from rows received later, in ascending order.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the requests were read.
    pub fn separation_times(&self, signal: Signal, tenant: &Tenant) -> Result<Vec<i64>> {
        let mut times = self.hiding(signal, tenant, |parsed| Some(parsed.request.received_until_ns()))?;
        times.sort_unstable();
        times.dedup();
        Ok(times)
    }

    /// Applies `map` to each request for `signal` whose rows must be hidden from queries, and collects the results.
    fn hiding<T>(
        &self,
        signal: Signal,
        tenant: &Tenant,
        map: impl Fn(&ParsedRequest) -> Option<T>,
    ) -> Result<Vec<T>> {
        let now_ns = self.clock.now_ns();
        let loaded = self.loaded.read();
        let Some(known) = loaded.as_ref().ok_or_else(not_ready)?.get(tenant) else { return Ok(Vec::new()) };
        let hides = |parsed: &&ParsedRequest| {
            let finished_ns = parsed.request.finished_ns;
            parsed.request.signal == signal
                && finished_ns.is_none_or(|finished_ns| now_ns < finished_ns.saturating_add(HIDDEN_AFTER_NS))
        };
        Ok(known.requests.iter().filter(hides).filter_map(map).collect())
    }

    /// Requests that are not finished and were created at least `period_ns` ago, with their deletions.
    pub fn due(&self, period_ns: i64) -> Vec<(Tenant, DeleteRequest, Arc<dyn Deletion>)> {
        let latest_ns = self.clock.confirmed_ns().saturating_sub(period_ns);
        let loaded = self.loaded.read();
        let all = loaded
            .iter()
            .flatten()
            .flat_map(|(tenant, known)| known.requests.iter().map(move |parsed| (tenant, parsed)));
        let due = all.filter(|(_, ParsedRequest { request, .. })| {
            request.finished_ns.is_none() && request.created_ns <= latest_ns
        });
        due.map(|(tenant, parsed)| (tenant.clone(), parsed.request.clone(), parsed.rows())).collect()
    }

    fn of_tenant(&self, tenant: &Tenant) -> Result<TenantRequests> {
        let loaded = self.loaded.read();
        Ok(loaded.as_ref().ok_or_else(not_ready)?.get(tenant).cloned().unwrap_or_default())
    }

    /// Changes the requests of a tenant. If another server changes them first, `edit` is applied to its version.
    async fn change<'a, T>(
        &'a self,
        tenant: &'a Tenant,
        edit: impl Fn(&mut Vec<ParsedRequest>) -> Result<T>,
    ) -> Result<T> {
        let edit = &edit;
        let attempt = |turn: Turn<'a>| async move {
            let known = if turn.is_repeated() { self.read(tenant).await? } else { self.of_tenant(tenant)? };
            let version = known.version;
            let mut requests = known.requests.to_vec();
            let result = edit(&mut requests)?;
            let now_ns = self.clock.confirmed_ns();
            let expired = requests.extract_if(.., |parsed| parsed.request.is_expired(now_ns)).count();
            let content: Vec<_> = requests.iter().map(|parsed| &parsed.request).collect();
            // The times are stored before the requests, because a request without its time would hide rows that were ingested
            // again later.
            if content.iter().any(|request| request.received_until_ns.is_some()) {
                self.change_times(tenant, |times| content.iter().for_each(|one| times.add(one))).await?;
            }
            if !turn.replace(version, &encode(&content)?).await? {
                return Ok(None);
            }
            if expired > 0 {
                self.with_expired_history.lock().insert(tenant.clone());
            }
            let changed = TenantRequests { version: version + 1, requests: Arc::new(requests) };
            self.apply(self.loaded.write().get_or_insert_default(), tenant.clone(), changed);
            Ok(Some(result))
        };
        self.documents.change(tenant.as_str(), attempt).await
    }

    async fn read(&self, tenant: &Tenant) -> Result<TenantRequests> {
        let Some(document) = self.documents.read(tenant.as_str()).await? else {
            return Ok(TenantRequests::default());
        };
        let mut requests: Vec<DeleteRequest> = decode(tenant, &document)?;
        let times = self.read_times(tenant).await?;
        requests.iter_mut().for_each(|request| times.complete(request));
        let requests = self.parse_all(tenant, requests, Origin::Stored).await?;
        Ok(TenantRequests { version: document.version, requests: Arc::new(requests) })
    }

    /// Parses the queries of `requests` on a blocking thread, except those that are parsed already.
    async fn parse_all(
        &self,
        tenant: &Tenant,
        requests: Vec<DeleteRequest>,
        origin: Origin,
    ) -> Result<Vec<ParsedRequest>> {
        let known = self.of_tenant(tenant).unwrap_or_default().requests;
        let quotas = self.quotas.clone();
        let owner = tenant.clone();
        let parse_all = move || {
            let known: HashMap<_, _> =
                known.iter().map(|parsed| (parsed.request.condition(), parsed)).collect();
            let parse = |request: DeleteRequest| match known.get(&request.condition()).copied() {
                Some(parsed) => Ok(ParsedRequest { request, ..parsed.clone() }),
                None => parse(&quotas, &owner, request, origin),
            };
            requests.into_iter().map(parse).collect()
        };
        match origin {
            Origin::New => compile_in_turn(tenant, parse_all).await,
            // A single task loads the requests of all tenants, so it must not queue behind any tenant's new requests.
            Origin::Stored => base::task::run_blocking(parse_all).await,
        }
    }

    /// Checks that adding `queries` to the existing `requests` of `tenant` stays within the limits.
    fn check_room(
        &self,
        tenant: &Tenant,
        requests: &[ParsedRequest],
        queries: &[(Signal, &str)],
    ) -> Result<()> {
        let kind = ObjectKind::DeleteRequest;
        let pending = requests.iter().filter(|parsed| parsed.request.finished_ns.is_none()).count();
        self.quotas.check_count(tenant, kind, pending + queries.len())?;
        let subject = "the number of delete requests, with those that were finished in the last 30 days,";
        self.quotas.check(tenant, kind, KEPT_MAX, (requests.len() + queries.len()) as u64, subject)?;
        let known = requests.iter().map(|parsed| parsed.request.query.len());
        let bytes: usize = known.chain(queries.iter().map(|(_, query)| query.len())).sum();
        let subject = "the size in bytes of the queries of all delete requests of the last 30 days";
        self.quotas.check(tenant, kind, TEXT_BYTES_MAX, bytes as u64, subject)
    }
}

/// Returns the requests in the document `newer`, plus the finished requests that were dropped from it since `earlier` was backed up. Blocks
/// in the backup may still contain their rows.
///
/// # Errors
/// [`ErrorKind::Corrupt`] for a damaged document.
pub fn with_forgotten(earlier: &[u8], newer: &[u8]) -> Result<Vec<u8>> {
    let read = |content: &[u8]| {
        serde_json::from_slice::<Vec<DeleteRequest>>(content)
            .map_err(|error| Error::corrupt("delete requests cannot be read").with_source(error))
    };
    let mut requests = read(earlier)?;
    let newer = read(newer)?;
    requests.retain(|earlier| {
        earlier.finished_ns.is_some() && !newer.iter().any(|request| request.is_same(earlier))
    });
    requests.extend(newer);
    encode(&requests)
}

fn encode(content: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(content).map_err(|error| Error::bug("delete requests have no JSON").with_source(error))
}

fn decode<T: DeserializeOwned>(tenant: &Tenant, document: &Document) -> Result<T> {
    serde_json::from_slice(&document.content).map_err(|error| {
        Error::corrupt(format!("the delete requests of {tenant} cannot be read")).with_source(error)
    })
}

fn parse(quotas: &Quotas, tenant: &Tenant, request: DeleteRequest, origin: Origin) -> Result<ParsedRequest> {
    let mut charge = quotas.charge(tenant, ObjectKind::DeleteRequest);
    match (origin, query_memory_bytes(&request.query)) {
        (Origin::New, bytes) => charge.resize(bytes?)?,
        (Origin::Stored, bytes) => charge.set(bytes.unwrap_or(memory::QUERY_BYTES_MAX)),
    }
    let range = TimeRange::new(request.start_ns, request.end_ns);
    let deletion = RowDeletion::new(request.signal, tenant, &request.query, range)?;
    if matches!(origin, Origin::New) && deletion.names_audit_log() {
        return Err(Error::invalid(
            "lines of the audit log cannot be deleted; they expire with the retention of their tenant",
        ));
    }
    let deletion = deletion.received_until(request.received_until_ns());
    let is_restored = request.received_until_ns.is_some() && !request.has_kept_separation;
    let deletion = Arc::new(if is_restored { deletion.in_backup() } else { deletion });
    let whole_streams = deletion.of_whole_streams().map(|part| -> Arc<dyn Deletion> { Arc::new(part) });
    let alert_logs = AlertLogRewrite::of(request.signal, &deletion)?.map(Arc::new);
    Ok(ParsedRequest { request, deletion, whole_streams, alert_logs, _charge: Arc::new(charge) })
}

fn new_requests(
    id: &str,
    queries: &[(Signal, &str)],
    range: TimeRange,
    created_ns: i64,
) -> Vec<DeleteRequest> {
    let request = |(signal, query): &(Signal, &str)| DeleteRequest {
        id: id.to_owned(),
        signal: *signal,
        query: (*query).to_owned(),
        start_ns: range.start_ns,
        end_ns: range.end_ns,
        created_ns,
        received_until_ns: None,
        has_kept_separation: false,
        finished_ns: None,
        deleted_rows: 0,
    };
    queries.iter().map(request).collect()
}

fn missing() -> Error {
    Error::new(ErrorKind::Missing, "could not find delete request with given id")
}

fn not_ready() -> Error {
    Error::unavailable("the delete requests are not read yet")
}

#[cfg(test)]
mod tests;
