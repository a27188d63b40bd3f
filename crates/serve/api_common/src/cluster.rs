//! The HTTP API's view of the cluster. It backs the ring pages, and forwards requests that need a role this process does not have.

use crate::client_address;
use crate::error::HttpError;
use crate::health::{ClusterHealth, NodeHistory, Problem, ProblemKind};
use crate::long_query::take_long_query;
use axum::Router;
use axum::body::Body;
pub use axum::extract::Request;
use axum::extract::State;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::IntoResponse as _;
pub use axum::response::Response;
use config::Role;
use http::{HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use model::BoxFuture;
use std::sync::Arc;

/// Marks a request that another node has forwarded, so that it is not forwarded again.
const FORWARDED: HeaderName = HeaderName::from_static("trefoil-forwarded");

/// Marks a request that was forwarded to the node that owns the work. The receiver handles it without checking ownership again.
const FOR_OWNER: HeaderName = HeaderName::from_static("trefoil-for-owner");

/// Path prefix with which nodes of 0.3.0 forward a request that has a label policy.
const POLICY_PATH: &str = "/with-label-policy";

/// Lists the members of the cluster, and forwards requests to them.
pub trait Cluster: Send + Sync {
    /// Checks that this process has joined the cluster and is fit to serve.
    ///
    /// # Errors
    /// A one-line reason why the process is not ready.
    fn ready(&self) -> base::Result<()>;

    /// Whether this process has `role`.
    fn has_role(&self, role: Role) -> bool;

    /// Whether this process has left `role` to others, because it is unfit.
    fn has_withdrawn(&self, role: Role) -> bool {
        let _ = role;
        false
    }

    /// Passes `request` on to a member with `role`.
    fn forward(&self, role: Role, request: Request) -> BoxFuture<'_, Response>;

    /// Returns the installation id recorded in the storage.
    fn installation(&self) -> BoxFuture<'_, base::Result<Option<String>>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Whether this process runs standalone, so that no other node can ever join.
    fn is_alone(&self) -> bool {
        false
    }

    /// The format version and the releases of all members; `None` for a process without a storage of its own.
    fn format_info(&self) -> Option<crate::format_version::FormatInfo> {
        None
    }

    /// Raises the format version to the newest that this process reads, and returns that.
    ///
    /// # Errors
    /// [`base::ErrorKind::Conflict`] while an older node runs; [`base::ErrorKind::Unavailable`] when the bucket does not answer.
    fn raise_format(&self) -> BoxFuture<'_, base::Result<u32>> {
        Box::pin(std::future::ready(Ok(tenant_state::formats::NEWEST_VERSION)))
    }

    /// Whether this process owns the key `work` among the members with `role`.
    fn owns(&self, role: Role, work: &str) -> bool {
        let _ = (role, work);
        true
    }

    /// Forwards `request` to the member with `role` that owns the key `work`.
    fn forward_to_owner(&self, role: Role, work: String, request: Request) -> BoxFuture<'_, Response> {
        drop(work);
        self.forward(role, request)
    }

    /// Returns the index of this process among the members with `role`, and the number of those members.
    fn position(&self, role: Role) -> (usize, usize) {
        let _ = role;
        (0, 1)
    }

    /// All members, ordered by name, this node included.
    fn members(&self) -> Vec<MemberInfo>;

    /// Addresses at which other members are searched for.
    fn join_addresses(&self) -> Vec<JoinAddressInfo>;

    /// Stops expecting the member called `name`, which rejoins if it is alive. Returns whether it was known.
    ///
    /// # Errors
    /// [`base::ErrorKind::Conflict`] if it runs; [`base::ErrorKind::Unavailable`] when the bucket does not answer.
    fn forget<'a>(&'a self, name: &'a str) -> BoxFuture<'a, base::Result<bool>>;

    /// Asks all nodes for their problems, and whether all acknowledged data survives the loss of one more node.
    fn health(&self) -> BoxFuture<'_, ClusterHealth> {
        Box::pin(std::future::ready(ClusterHealth::default()))
    }

    /// Accepts the loss of the rows that only the ingester `name` had, or of all lost rows if there is no name. Returns false if no rows
    /// are missing.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the bucket does not answer.
    fn confirm_loss(&self, name: Option<String>) -> BoxFuture<'_, base::Result<bool>> {
        drop(name);
        Box::pin(std::future::ready(Ok(false)))
    }

    /// Lets all running nodes delete by their own retention, also those with new disks.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the bucket does not answer.
    fn confirm_takeover(&self) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Confirms to all nodes that the current time is `time_ns`, in Unix nanoseconds. Nodes whose clocks agree then use them to delete data
    /// by age.
    fn confirm_time(&self, time_ns: i64) -> BoxFuture<'_, Vec<TimeConfirmation>> {
        let _ = time_ns;
        Box::pin(std::future::ready(Vec::new()))
    }

    /// Asks all nodes for the state of their disks.
    fn disks(&self) -> BoxFuture<'_, ClusterDisks> {
        Box::pin(std::future::ready(ClusterDisks::default()))
    }

    /// Collects the recent statistics of all nodes. Also returns the names of the nodes that did not respond.
    fn history(&self) -> BoxFuture<'_, (Vec<NodeHistory>, Vec<String>)> {
        Box::pin(std::future::ready(Default::default()))
    }

    /// Collects each node's share of the block maintenance work.
    fn maintenance(&self) -> BoxFuture<'_, Vec<MaintenanceReport>> {
        Box::pin(std::future::ready(Vec::new()))
    }
}

/// One node's share of the block maintenance work for one signal.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct MaintenanceReport {
    pub node: String,
    pub signal: String,
    /// Whether this node runs the jobs that apply to the whole signal.
    #[serde(rename = "leader")]
    pub is_leader: bool,
    /// Number of (tenant, day) pairs that this node owns.
    pub days: usize,
    /// Number of jobs that are due, running or have failed.
    pub backlog: usize,
}

/// The disks of all nodes.
#[derive(Clone, Debug, Default, serde::Serialize)]
pub struct ClusterDisks {
    /// Ordered by node.
    pub disks: Vec<DiskReport>,
    /// Names of the nodes that sent no report.
    pub unanswered: Vec<String>,
}

/// The state of one disk. Nodes send these reports to each other.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(default)]
pub struct DiskReport {
    /// Name of the node.
    pub node: String,
    /// `blocks`, or `wal` for a disk that has the write-ahead logs but no blocks.
    pub disk: String,
    /// Free space.
    pub free_bytes: u64,
    /// Size of the disk.
    pub size_bytes: u64,
    /// Whether pushes are rejected.
    pub full: bool,
    /// Estimated time until the disk is full; `None` if unknown or more than a year.
    pub full_in_seconds: Option<i64>,
    /// Set if the operator has to act.
    pub warning: Option<DiskWarning>,
}

impl DiskReport {
    /// Converts the disk's warning into a problem for the status. The text omits sizes, because only administrators may see them.
    pub fn problem(&self) -> Option<Problem> {
        let (kind, state) = if self.full {
            (ProblemKind::DiskFull, "is full, so pushes are rejected")
        } else {
            (ProblemKind::DiskRunningOut, "is running out of space")
        };
        let content = if self.disk == "wal" { "write-ahead log" } else { "stored data" };
        let fix = self.warning.as_ref()?.fix.trim_end_matches('.');
        let text = format!("on {}, the disk of the {content} {state}. {fix}", self.node);
        Some(Problem { node: self.node.clone(), ..Problem::new(kind, &self.disk, text) })
    }
}

/// A warning about a disk, in whole sentences.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct DiskWarning {
    /// The state of the disk, with its free space.
    pub problem: String,
    /// The actions that help.
    pub fix: String,
}

/// One node's response to the operator's confirmation of the current time.
#[derive(Clone, Debug, serde::Serialize)]
pub struct TimeConfirmation {
    /// Name of the node.
    pub name: String,
    /// Why the node's clock was not confirmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// A member on the ring pages.
#[derive(Clone, Debug)]
pub struct MemberInfo {
    /// Name.
    pub name: String,
    /// `JOINING`, `ACTIVE`, `LEAVING` or `UNHEALTHY`.
    pub state: &'static str,
    /// Host and port for requests of other nodes.
    pub address: String,
    /// Availability zone; empty where there are none.
    pub zone: String,
    /// Its roles.
    pub roles: Vec<Role>,
    /// Whether the member accepts no new data.
    pub is_read_only: bool,
    /// Time of joining, Unix nanoseconds.
    pub registered_ns: i64,
    /// Time of the last heartbeat, Unix nanoseconds.
    pub heard_ns: i64,
    /// Its tokens on the ring of ingesters.
    pub tokens: Vec<u32>,
    /// The member's share of the ring, from 0 to 1.
    pub share: f64,
}

/// A join address on the page of members.
#[derive(Clone, Debug)]
pub struct JoinAddressInfo {
    /// Host and port.
    pub address: String,
    /// Name of the node that answered, or the reason why none did.
    pub answer: Result<Arc<str>, Arc<base::Error>>,
    /// Time of the answer, Unix nanoseconds.
    pub at_ns: i64,
}

/// The [`Cluster`] of a standalone process, which has every role.
pub struct SingleProcess;

impl Cluster for SingleProcess {
    fn ready(&self) -> base::Result<()> {
        Ok(())
    }

    fn has_role(&self, _: Role) -> bool {
        true
    }

    fn forward(&self, role: Role, _: Request) -> BoxFuture<'_, Response> {
        Box::pin(std::future::ready(no_member(role)))
    }

    fn is_alone(&self) -> bool {
        true
    }

    fn members(&self) -> Vec<MemberInfo> {
        Vec::new()
    }

    fn join_addresses(&self) -> Vec<JoinAddressInfo> {
        Vec::new()
    }

    fn forget<'a>(&'a self, _: &'a str) -> BoxFuture<'a, base::Result<bool>> {
        Box::pin(std::future::ready(Ok(false)))
    }
}

/// Builds the 503 response for a request that no member with `role` can currently serve.
pub fn no_member(role: Role) -> Response {
    let text = format!("no member with the role {} answers now; try again later", role.name());
    HttpError::new(StatusCode::SERVICE_UNAVAILABLE, text).into_response()
}

/// The request URI as the client sent it. It is saved because nested routers strip the path prefix.
#[derive(Clone)]
struct ReceivedUri(Uri);

/// Keeps the URI of `request` for [`on_role`] and [`ask_owner`].
pub fn keep_uri(request: &mut Request) {
    let uri = request.uri().clone();
    request.extensions_mut().insert(ReceivedUri(uri));
}

/// Forwards requests for `endpoints` to a member with `role` if this process lacks that role or has withdrawn from it.
pub fn on_role<S: Clone + Send + Sync + 'static>(
    cluster: &Arc<dyn Cluster>,
    role: Role,
    endpoints: Router<S>,
) -> Router<S> {
    if cluster.is_alone() && cluster.has_role(role) {
        endpoints
    } else {
        endpoints.route_layer(from_fn_with_state((cluster.clone(), role), forward))
    }
}

/// Forwards requests for `endpoints`, which every role serves, to another member while this process is unfit. An unfit process may have
/// missed revoked tokens or changed documents.
pub fn on_fit_node<S: Clone + Send + Sync + 'static>(
    cluster: &Arc<dyn Cluster>,
    endpoints: Router<S>,
) -> Router<S> {
    if cluster.is_alone() {
        endpoints
    } else {
        endpoints.route_layer(from_fn_with_state(cluster.clone(), forward_if_unfit))
    }
}

/// Whether this process handles `request` itself. If not, the member with `role` that owns the key `work` must handle it.
pub fn is_answered_here(cluster: &dyn Cluster, role: Role, work: &str, request: &Request) -> bool {
    cluster.is_alone() || request.headers().contains_key(&FOR_OWNER) || cluster.owns(role, work)
}

/// Forwards `request` to the member with `role` that owns the key `work`.
pub async fn ask_owner(cluster: &dyn Cluster, role: Role, work: String, mut request: Request) -> Response {
    request.headers_mut().insert(FOR_OWNER, HeaderValue::from_static("1"));
    keep_client(&mut request);
    match restore(&mut request) {
        None => cluster.forward_to_owner(role, work, request).await,
        Some(refusal) => refusal,
    }
}

async fn forward_if_unfit(State(cluster): State<Arc<dyn Cluster>>, request: Request, next: Next) -> Response {
    match Role::ALL.iter().find(|role| cluster.has_withdrawn(**role)) {
        Some(role) => forward(State((cluster, *role)), request, next).await,
        None => next.run(request).await,
    }
}

async fn forward(
    State((cluster, role)): State<(Arc<dyn Cluster>, Role)>,
    mut request: Request,
    next: Next,
) -> Response {
    let has_withdrawn = cluster.has_withdrawn(role);
    if cluster.has_role(role) && !has_withdrawn {
        return next.run(request).await;
    }
    // Do not forward a request that was meant for this node as the owner, because any other member would answer as if it were the
    // owner. The sender learns of the new owner within seconds.
    let is_for_former_owner = has_withdrawn && request.headers().contains_key(&FOR_OWNER);
    if is_for_former_owner || request.headers().contains_key(&FORWARDED) {
        return no_member(role);
    }
    request.headers_mut().insert(FORWARDED, HeaderValue::from_static("1"));
    keep_client(&mut request);
    match restore(&mut request) {
        None => cluster.forward(role, request).await,
        Some(refusal) => refusal,
    }
}

/// Lets the node that answers know who has sent the request.
fn keep_client(request: &mut Request) {
    crate::local_caller::keep_version(request);
    let extensions = std::mem::take(request.extensions_mut());
    client_address::pass_on(&extensions, request.headers_mut());
    *request.extensions_mut() = extensions;
}

/// Restores the URI and the long query that the client sent, before the request is forwarded. Returns an error response if the request
/// cannot be forwarded.
fn restore(request: &mut Request) -> Option<Response> {
    if let Some(ReceivedUri(uri)) = request.extensions_mut().remove() {
        *request.uri_mut() = uri;
    }
    if let Some(query) = take_long_query(request.headers_mut()) {
        if request.method() != Method::GET {
            return Some(HttpError::new(StatusCode::URI_TOO_LONG, "the URL is too long").into_response());
        }
        // The query is too long for a URL, so send it as a form body.
        *request.method_mut() = Method::POST;
        let form = HeaderValue::from_static("application/x-www-form-urlencoded");
        request.headers_mut().insert(header::CONTENT_TYPE, form);
        request.headers_mut().remove(header::CONTENT_LENGTH);
        *request.body_mut() = Body::from(query);
    }
    None
}

/// Restores the original path of a request that another node has forwarded.
pub fn receive(mut request: Request) -> Request {
    if let Some(Ok(uri)) = path_and_query(&request).strip_prefix(POLICY_PATH).map(Uri::try_from) {
        *request.uri_mut() = uri;
        request.extensions_mut().remove::<axum::extract::OriginalUri>();
    }
    request
}

fn path_and_query(request: &Request) -> &str {
    request.uri().path_and_query().map_or("/", http::uri::PathAndQuery::as_str)
}

/// The key that assigns `tenant`'s Alertmanager to one ruler in the cluster.
pub fn work_name(tenant: &model::Tenant) -> String {
    format!("alertmanager;{tenant}")
}
