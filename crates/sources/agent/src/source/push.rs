//! Ports that receive pushes. They accept the same protocols as a server, because both use [`wire::port`] to
//! detect and decode them.

pub mod lines;
pub mod memory;
pub mod retries;
pub mod tls;

use super::job::Job;
use super::stop::Stop;
use axum::body::{Body, Bytes};
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::serve::ListenerExt as _;
use axum::{Extension, Router};
use memory::{PushMemory, Reservation};
use model::Tenant;
use network::{PortTls, listen};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use wire::port::cors::{self, AllowedOrigins};
use wire::port::paths::Paths;
use wire::port::{Answer, AnswerFormat, MessageFormat, Protocol, PushError, PushOutcome};

/// Pause before a port is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Time to wait for requests in flight when the port is closed. Slower requests continue in the background
/// while the process lives.
const END_TIMEOUT: Duration = Duration::from_secs(2);
/// Header in which clients of Loki, Mimir and Tempo name their tenant. An empty value counts as absent.
pub const TENANT_HEADER: &str = "x-scope-orgid";

/// A push whose body was read and decompressed.
pub struct Push {
    /// Protocol, which determines the signal.
    pub protocol: Protocol,
    /// Format of `message`.
    pub format: MessageFormat,
    pub message: Bytes,
    /// Headers of the request.
    pub headers: HeaderMap,
    /// Address of the sender, if it is known.
    pub peer: Option<IpAddr>,
    /// Reserves memory for the message and everything derived from it. It must be held until the rows are on
    /// disk.
    pub memory: Reservation,
}

/// Takes the rows of pushes.
pub trait Receiver: Send + Sync + 'static {
    /// Returns the memory budget that pushes count against.
    fn memory(&self) -> &PushMemory;

    /// Whether the sender may push. It is asked before the body is read.
    fn is_authorized(&self, _headers: &HeaderMap) -> bool {
        true
    }

    /// Returns when the rows are on the disk.
    ///
    /// # Errors
    /// Nothing was stored: the message is invalid, or the agent cannot accept it now.
    fn receive(&self, push: Push) -> impl Future<Output = Result<PushOutcome, PushError>> + Send;
}

impl Push {
    /// The tenant that the request names.
    ///
    /// # Errors
    /// 400 for an invalid name.
    pub fn tenant(&self) -> Result<Option<Tenant>, PushError> {
        let Some(name) = self.headers.get(TENANT_HEADER).filter(|name| !name.is_empty()) else {
            return Ok(None);
        };
        let tenant = Tenant::new(&String::from_utf8_lossy(name.as_bytes()));
        tenant.map(Some).map_err(|error| PushError::bad_request(error.to_string()))
    }
}

/// Address of the sender. Tests call handlers without a connection.
type Peer = Option<Extension<ConnectInfo<SocketAddr>>>;

/// Endpoints that pass pushes on to a receiver.
pub fn endpoints<R: Receiver>(tables: &[Paths]) -> Router<Arc<R>> {
    endpoints_at(tables.iter().copied().flatten().map(|(path, protocol)| ((*path).to_owned(), *protocol)))
}

/// Creates push endpoints at the given paths, which must be distinct and have no wildcards.
pub fn endpoints_at<R: Receiver>(rows: impl IntoIterator<Item = (String, Protocol)>) -> Router<Arc<R>> {
    rows.into_iter().fold(Router::new(), |router, (path, protocol)| {
        let handler = move |State(receiver): State<Arc<R>>, peer: Peer, headers: HeaderMap, body: Body| async move {
            let format = AnswerFormat::new(protocol, &headers);
            let peer = peer.map(|Extension(ConnectInfo(peer))| peer.ip());
            response(format.answer(receive(receiver, protocol, headers, peer, body).await))
        };
        router.route(&path, post(handler))
    })
}

/// Runs `received` to completion even if the client disconnects. Its stages may have released held lines of
/// other clients, which cancelling would lose.
///
/// # Errors
/// The errors of `received`.
pub async fn run_to_end(
    received: impl Future<Output = Result<PushOutcome, PushError>> + Send + 'static,
) -> Result<PushOutcome, PushError> {
    base::task::spawn_job("agent_push", received)
        .await
        .unwrap_or_else(|_| Err(unavailable("the agent cannot take this now")))
}

async fn receive<R: Receiver>(
    receiver: Arc<R>,
    protocol: Protocol,
    headers: HeaderMap,
    peer: Option<IpAddr>,
    body: Body,
) -> Result<PushOutcome, PushError> {
    if !receiver.is_authorized(&headers) {
        return Err(PushError::new(StatusCode::UNAUTHORIZED, "the request has no valid credentials"));
    }
    let mut memory = receiver.memory().reservation();
    let (format, body) = protocol.read(&headers, memory.read(body).await?)?;
    run_to_end(async move {
        let message = memory.unpack(&format, body)?;
        format.message.check_content(protocol.signal(), &message)?;
        receiver.receive(Push { protocol, format: format.message, message, headers, peer, memory }).await
    })
    .await
}

fn response(answer: Answer) -> Response {
    answer.into_response(Body::from, Body::new)
}

/// Asks the client to send the same request again later.
pub fn unavailable(text: &str) -> PushError {
    PushError::new(StatusCode::SERVICE_UNAVAILABLE, text)
}

/// Rejects pushes that web pages send from a browser, except those of `allowed` sites.
async fn refuse_other_sites(State(allowed): State<AllowedOrigins>, request: Request, next: Next) -> Response {
    let headers = request.headers();
    if let Some(answer) = allowed.preflight(request.method(), headers) {
        return response(answer);
    }
    let origin = allowed.origin(headers).cloned();
    let is_push = *request.method() == Method::POST;
    if is_push && origin.is_none() && cors::is_from_other_site(headers, cors::host(request.uri(), headers)) {
        return (StatusCode::FORBIDDEN, cors::OTHER_SITE).into_response();
    }
    let mut response = next.run(request).await;
    if let Some(origin) = origin {
        cors::allow(response.headers_mut(), &origin);
    }
    response
}

/// Serves `router` at `address` until `stop` is set. Pages of the sites in `allowed` may push. Tries again when the port is taken.
pub async fn serve(address: &str, router: Router, allowed: AllowedOrigins, job: &Job, stop: &mut Stop) {
    serve_with_tls(address, None, router, allowed, job, stop).await;
}

/// Returns the address to bind for `address`. `localhost` becomes the loopback address, because clients
/// expect it on IPv4 even if the resolver lists `::1` first.
pub fn bind_address(address: &str) -> String {
    let port = address.strip_prefix("localhost:").and_then(|port| port.parse().ok());
    port.map_or_else(|| address.to_owned(), |port| SocketAddr::new(listen::loopback(), port).to_string())
}

/// Like [`serve`], with TLS if it is given.
pub async fn serve_with_tls(
    address: &str,
    tls: Option<PortTls>,
    router: Router,
    allowed: AllowedOrigins,
    job: &Job,
    stop: &mut Stop,
) {
    let router = router.layer(from_fn_with_state(allowed, refuse_other_sites));
    while !stop.is_set() {
        let served = match job.note_port(address, listen::tcp(&bind_address(address)).await) {
            Ok(listener) => {
                let mut stopped = stop.clone();
                let mut late = stop.clone();
                let stopped = async move { stopped.wait().await };
                let is_late = async move {
                    late.wait().await;
                    tokio::time::sleep(END_TIMEOUT).await;
                };
                let service = router.clone().into_make_service_with_connect_info::<SocketAddr>();
                // The no-op `tap_io` is needed, because only through that adapter does axum give handlers the
                // peer address of a custom listener.
                let listener = tls::PortListener::new(listener, tls.clone()).tap_io(|_| {});
                let server = axum::serve(listener, service).with_graceful_shutdown(stopped);
                tokio::select! {
                    served = server.into_future() => served,
                    () = is_late => Ok(()),
                }
            }
            Err(error) => Err(error),
        };
        if let Err(error) = served {
            tracing::warn!(%address, %error, "cannot receive pushes; trying again");
            job.note_error(address, &error.to_string());
            stop.sleep(RETRY_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outbox::Importance;
    use crate::source::job::JobContext;
    use crate::stage::Pipeline;
    use tokio::io::AsyncWriteExt as _;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_port_closes_although_a_client_has_sent_half_a_request() {
        let dir = tempfile::tempdir().unwrap();
        let job =
            Job::new("test", Pipeline::default(), Importance::Normal, &JobContext::for_test(dir.path()));
        let [port] = testkit::free_ports().unwrap();
        let address = format!("127.0.0.1:{port}");
        let (stopping, mut stop) = Stop::new();
        let use_port = async {
            let mut client = loop {
                match tokio::net::TcpStream::connect(&address).await {
                    Ok(client) => break client,
                    Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
                }
            };
            client.write_all(b"POST /push HTTP/1.1\r\ncontent-le").await.unwrap();
            tokio::time::sleep(Duration::from_millis(100)).await;
            stopping.send_replace(true);
            client
        };
        let served = serve(&address, Router::new(), AllowedOrigins::default(), &job, &mut stop);
        let both = async { tokio::join!(served, use_port) };
        tokio::time::timeout(Duration::from_secs(30), both).await.expect("the port is closed");
    }
}
