//! The extractor for all query endpoints. It provides a request's tenants, parameters and headers, and the resources that the query may
//! use.

use crate::query_notes::QueryNotes;
use crate::resources::QueryResources;
use crate::{limits, reader, reply};
use ::limits::Limits;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::missing_data::MissingData;
use api_common::params::Params;
use api_common::response::json_response;
use api_common::slow_queries::QueryTimer;
use api_common::tenant::Tenants;
use axum::extract::{FromRequest, FromRequestParts as _, OriginalUri, Request};
use base::unit::MS_NS;
use base::{Lease, Result};
use bytes::Bytes;
use hashbrown::HashSet;
use http::{HeaderMap, Uri};
use label_access::{Policy, TenantViews};
use model::tenant_label::{labels_with_tenant, tenant_matchers};
use model::{
    Matcher, PerSignal, Select, Selection, Signal, Stream, StreamQuery, StreamStats, Tenant, TimeRange,
};
use query::join::Stores;
use query::traceql::run::NoteLevel;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, LazyLock};
use std::time::Instant;
use wire::response::missing_data::add_warnings;

/// A query as received.
pub struct QueryRequest {
    /// Stores and settings of the server.
    pub context: Context,
    /// Tenants whose data the query reads.
    pub tenants: Tenants,
    /// Parameters of the URL and of the form in the body.
    pub params: Params,
    pub headers: HeaderMap,
    /// Arrival time in Unix nanoseconds. It is the default end of a query range.
    pub now_ns: i64,
    /// Memory and compute threads of the query.
    pub resources: QueryResources,
    /// Reasons why reads from [`QueryRequest::store`] may be incomplete. The request fails unless its handler reports them.
    pub missing: MissingData,
    /// Notes about limitations of the result that do not make it incomplete.
    pub notes: QueryNotes,
    /// The kind of reader in usage reports; `None` if the request does not count as a read.
    reader: Option<usage::Reader>,
    /// Records the query in the slow query list when it ends, if it was slow.
    _timer: QueryTimer,
}

/// Streams with the lease on their memory.
pub struct StreamList {
    streams: Vec<StreamStats>,
    lease: Lease,
}

impl StreamList {
    /// Returns the streams and the lease, which must live as long as they do.
    pub fn into_parts(self) -> (Vec<StreamStats>, Lease) {
        (self.streams, self.lease)
    }

    /// Removes all streams for which `keeps` is false.
    pub fn retain(&mut self, keeps: impl FnMut(&StreamStats) -> bool) {
        self.streams.retain(keeps);
    }

    /// Adds the streams of `other`.
    ///
    /// # Errors
    /// The lists together do not fit into the memory of the query.
    pub fn append(&mut self, mut other: Self) -> Result<()> {
        // The other lease is still held here, so this list counts twice for a moment.
        self.lease.grow(other.lease.bytes())?;
        self.streams.append(&mut other.streams);
        Ok(())
    }
}

impl Deref for StreamList {
    type Target = [StreamStats];

    fn deref(&self) -> &[StreamStats] {
        &self.streams
    }
}

impl DerefMut for StreamList {
    fn deref_mut(&mut self) -> &mut [StreamStats] {
        &mut self.streams
    }
}

impl FromRequest<Context> for QueryRequest {
    type Rejection = HttpError;

    async fn from_request(request: Request, context: &Context) -> HttpResult<Self> {
        let (mut parts, body) = request.into_parts();
        let tenants = Tenants::from_request_parts(&mut parts, context).await?;
        let Ok(missing) = MissingData::from_request_parts(&mut parts, context).await;
        let notes: QueryNotes = parts.extensions.remove().unwrap_or_default();
        let headers = parts.headers.clone();
        let reader = reader::of_request(parts.uri.path(), &headers);
        let resources = parts.extensions.remove().unwrap_or_else(|| {
            let limits = limits::strictest(context.limits(), &tenants);
            QueryResources::unqueued(context, &limits, &tenants.to_string())
        });
        let language = language_of(parts.extensions.get::<OriginalUri>().map_or(&parts.uri, |uri| &uri.0));
        let params = Params::from_request(Request::from_parts(parts, body), context).await?;
        let now_ns = context.clock().now_ns();
        let text = [params.get("query"), params.get("q")].into_iter().find(|text| !text.is_empty());
        if let Some(warning) = text.and_then(query::logql::parse::size_warning) {
            notes.add(NoteLevel::Warning, &warning);
        }
        let timer = QueryTimer {
            queries: context.slow_queries().clone(),
            tenants: tenants.all().to_vec(),
            restriction: restriction_id(&tenants),
            language,
            query: text.unwrap_or_default().to_owned(),
            arrived_ms: now_ns / MS_NS,
            queue_time: resources.queue_time,
            started: Instant::now(),
        };
        Ok(Self {
            context: context.clone(),
            tenants,
            params,
            headers,
            now_ns,
            resources,
            missing,
            notes,
            reader,
            _timer: timer,
        })
    }
}

/// Identifies the policies of a restricted reader within this process; `None` for an unrestricted reader.
pub(super) fn restriction_id(tenants: &Tenants) -> Option<u64> {
    static SECRET: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    let policies = tenants.all().iter().map(|tenant| (tenant, tenants.policy(tenant)));
    tenants.is_restricted().then(|| SECRET.hash_one(policies.collect::<Vec<_>>()))
}

/// Language of the queries that an endpoint takes.
fn language_of(uri: &Uri) -> &'static str {
    let path = uri.path();
    if path.contains("/loki/api/") || path.contains("/api/prom/") {
        "logql"
    } else if path.contains("/api/v1/") {
        "promql"
    } else {
        "traceql"
    }
}

impl QueryRequest {
    /// Returns the query's limits. For a multi-tenant query, each limit takes the strictest value among the tenants.
    pub fn limits(&self) -> Arc<Limits> {
        limits::strictest(self.context.limits(), &self.tenants)
    }

    /// The store of `signal` under the policy of each tenant, read in turns with other queries.
    pub fn store(&self, signal: Signal) -> Arc<dyn Select> {
        self.view(&|policy| self.context.stores()[signal].select(policy, &self.resources.pool))
    }

    /// Like [`QueryRequest::store`], for requests about all stored data. It includes the server's own streams
    /// even if no matcher names them.
    pub fn store_with_own_streams(&self, signal: Signal) -> Arc<dyn Select> {
        let store = &self.context.stores()[signal];
        self.view(&|policy| store.select_with_own_streams(policy, &self.resources.pool))
    }

    /// The same as [`QueryRequest::store`] for reads that only prepare the query, and do not count in usage reports.
    pub fn unrecorded_store(&self, signal: Signal) -> Arc<dyn Select> {
        self.view_as(None, &|policy| self.context.stores()[signal].select(policy, &self.resources.pool))
    }

    /// Calls `under` with each tenant's policy, and combines the resulting store views into one.
    pub(super) fn view(&self, under: &dyn Fn(&Policy) -> Arc<dyn Select>) -> Arc<dyn Select> {
        self.view_as(self.reader, under)
    }

    fn view_as(
        &self,
        reader: Option<usage::Reader>,
        under: &dyn Fn(&Policy) -> Arc<dyn Select>,
    ) -> Arc<dyn Select> {
        let of_tenant = |tenant: &Tenant| {
            let policy = self.tenants.policy(tenant);
            reader::recording(&self.context, under(policy), reader, policy)
        };
        let view = match self.tenants.all() {
            [tenant] => of_tenant(tenant),
            all => {
                Arc::new(TenantViews(all.iter().map(|tenant| (tenant.clone(), of_tenant(tenant))).collect()))
            }
        };
        self.resources.in_turns(&view, self.now_ns, self.missing.completeness())
    }

    /// The stores of all signals, for engines whose queries may join them.
    pub fn stores(&self) -> Stores {
        let stores = PerSignal::new(|signal| self.store(signal));
        Stores::new(stores, self.resources.pool.clone(), self.context.clock().clone())
            .reporting_to(self.missing.completeness())
            .accepting_part(self.params.get("partial") == "true")
            .with_notes(self.notes.sink())
    }

    /// Encodes a reply, as [`QueryResources::encode`] does.
    ///
    /// # Errors
    /// The reply does not fit into the memory of the tenant.
    pub async fn encode(
        &self,
        bytes: u64,
        encode: impl FnOnce() -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes> {
        self.resources.encode(bytes, encode).await
    }

    /// Response with `object`, the text of a JSON object. The reasons why data may be missing are added as its field `warnings`.
    ///
    /// # Errors
    /// The reply does not fit into the memory of the tenant.
    pub fn json_with_warnings(&self, object: impl Into<Bytes>) -> HttpResult {
        let object = object.into();
        let warnings = self.missing.tell();
        if warnings.is_empty() {
            return Ok(json_response(object));
        }
        let mut lease = self.resources.reply_memory.lease(object.len() as u64)?;
        let mut object = Vec::from(object);
        add_warnings(&mut object, &warnings);
        object.shrink_to_fit();
        lease.resize(object.len() as u64)?;
        Ok(json_response(reply::counted(object, lease)))
    }

    /// Encodes a reply about `streams`, as [`QueryRequest::encode`] does.
    ///
    /// # Errors
    /// The reply does not fit into the memory of the tenant.
    pub async fn encode_streams(
        &self,
        streams: StreamList,
        encode: impl FnOnce(&[StreamStats]) -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes> {
        // Encoding needs sorted references and texts, which take about as much memory as the list itself.
        self.encode(streams.lease.bytes(), move || encode(&streams)).await
    }

    /// A selection for each tenant of the request. With several tenants, matchers on the label of the tenant choose among them.
    pub fn selections(&self, signal: Signal, range: TimeRange, matchers: &[Matcher]) -> Vec<Selection> {
        let tenants = self.tenants.all();
        let selection = |tenant: &Tenant| {
            Some(Selection {
                matchers: tenant_matchers(tenants, tenant, matchers)?,
                ..Selection::new(tenant.clone(), signal, range, self.resources.memory.clone())
            })
        };
        tenants.iter().filter_map(selection).collect()
    }

    /// Statistics of the streams of `signal` that match, for all tenants of the request. The end of `range` is part
    /// of it. With several tenants each stream has a label with its tenant, which matchers can select.
    ///
    /// # Errors
    /// Errors of the store, and of the memory of the query.
    pub async fn streams(
        &self,
        signal: Signal,
        range: TimeRange,
        matchers: &[Matcher],
    ) -> Result<StreamList> {
        let range = TimeRange::new(range.start_ns, range.end_ns.saturating_add(1));
        let is_multi_tenant = self.tenants.all().len() > 1;
        let store = self.store(signal);
        let mut streams = Vec::new();
        let mut lease = self.resources.memory.lease(0)?;
        for Selection { tenant, matchers, .. } in self.selections(signal, range, matchers) {
            let query = self.stream_query(&tenant, signal, range, &matchers);
            let mut tenant_streams = store.streams(query).await?;
            lease.grow(tenant_streams.iter().map(StreamStats::held_bytes).sum())?;
            if is_multi_tenant {
                for stats in &mut tenant_streams {
                    let labels = labels_with_tenant(self.tenants.all(), &tenant, &stats.stream.labels);
                    stats.stream = Arc::new(Stream::new(labels));
                }
            }
            streams.append(&mut tenant_streams);
        }
        Ok(StreamList { streams, lease })
    }

    /// Label names of the streams that [`QueryRequest::streams`] returns. Without matchers, some may belong to streams whose
    /// rows lie near the range.
    ///
    /// # Errors
    /// Errors of the store, and of the memory of the query.
    pub async fn label_names(
        &self,
        signal: Signal,
        range: TimeRange,
        matchers: &[Matcher],
    ) -> HttpResult<Vec<String>> {
        if let [tenant] = self.tenants.all() {
            let range = TimeRange::new(range.start_ns, range.end_ns.saturating_add(1));
            let query = self.stream_query(tenant, signal, range, matchers);
            return Ok(self.store(signal).label_names(query).await?);
        }
        let streams = self.streams(signal, range, matchers).await?;
        let names = streams.iter().flat_map(|stats| stats.stream.labels.iter().map(|(name, _)| name));
        Ok(distinct(names))
    }

    /// Values of the label `name` in the streams that [`QueryRequest::streams`] returns, with the same exception as
    /// [`QueryRequest::label_names`].
    ///
    /// # Errors
    /// Errors of the store, and of the memory of the query.
    pub async fn label_values(
        &self,
        signal: Signal,
        range: TimeRange,
        matchers: &[Matcher],
        name: &str,
    ) -> HttpResult<Vec<String>> {
        if let [tenant] = self.tenants.all() {
            let range = TimeRange::new(range.start_ns, range.end_ns.saturating_add(1));
            let query = self.stream_query(tenant, signal, range, matchers);
            return Ok(self.store(signal).label_values(query, name).await?);
        }
        let streams = self.streams(signal, range, matchers).await?;
        Ok(distinct(streams.iter().filter_map(|stats| stats.stream.labels.get(name))))
    }

    fn stream_query(
        &self,
        tenant: &Tenant,
        signal: Signal,
        range: TimeRange,
        matchers: &[Matcher],
    ) -> StreamQuery {
        let all = StreamQuery::new(tenant.clone(), signal, range, self.resources.memory.clone());
        StreamQuery { matchers: matchers.to_vec(), ..all }
    }
}

fn distinct<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<String> {
    let texts: HashSet<&str> = texts.collect();
    texts.into_iter().map(str::to_owned).collect()
}
