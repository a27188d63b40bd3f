//! The server: accepts connections on all configured addresses and serves HTTP/1 and HTTP/2, with TLS where it is
//! configured. It bounds the connections, their requests and the time that a silent client may take.

mod browser_guard;
mod compress;
mod gate;
mod idle_timeout;
mod middleware;
mod path_escapes;
mod request_metrics;
mod response_headers;
mod tls;

use crate::router::{self, Guards};
use api_common::authentication::Entrance;
use api_common::client_address::ClientAddress;
use api_common::cluster::receive;
use api_common::context::Context;
use api_common::long_query::LongQueryStream;
use api_common::shutdown::{ShutdownSender, ShutdownSignal};
use api_push::jaeger_udp::PacketReceiver;
use api_query::tempo::streaming;
use api_query::zipkin;
use auth::token::TokenRegistry;
use axum::Router;
use base::{ByteBudget, Error, Result};
use config::receivers::ReceiverConfig;
use config::{Config, TenantSource};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
pub(crate) use middleware::with_middleware;
use model::BoxFuture;
use network::{PortTls, listen};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// Largest request line with headers, in bytes; the limit of Go's server.
const HEADERS_BYTES_MAX: usize = 1 << 20;

/// Maximum total header size of an HTTP/2 request, in bytes. This includes the URL, which may take up to 64 KiB.
const HTTP2_HEADERS_BYTES_MAX: u32 = 128 << 10;

/// Concurrent requests on one HTTP/2 connection.
const HTTP2_STREAMS_MAX: u32 = 250;

/// Interval of pings on HTTP/2 connections; a connection without an answer is closed.
const HTTP2_PING_INTERVAL: Duration = Duration::from_secs(60);

/// Pause after a connection could not be accepted, mostly for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Name of the main port's listener.
const MAIN_PORT: &str = "http";

/// A bound address and the service behind it.
struct Listener {
    name: &'static str,
    socket: TcpListener,
    router: Router,
    /// Encrypts the connections; `None` for plain HTTP.
    tls: Option<PortTls>,
}

/// A server with bound addresses. Connections are accepted once [`Server::run`] is called.
pub struct Server {
    listeners: Vec<Listener>,
    /// Sockets for Jaeger's packets over UDP.
    packets: Vec<PacketReceiver>,
    config: Arc<Config>,
    tokens: Arc<TokenRegistry>,
    shutdown: ShutdownSender,
    local_url: String,
}

impl Server {
    /// Binds all configured addresses.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when an address cannot be bound; [`base::ErrorKind::Invalid`] for unusable TLS
    /// settings or tokens.
    pub fn bind(context: Context) -> BoxFuture<'static, Result<Self>> {
        Box::pin(Self::bind_all(context))
    }

    async fn bind_all(context: Context) -> Result<Self> {
        let tokens = context.access().tokens.clone();
        tokens.start().await;
        context.access().sign_in.start().await;
        request_metrics::register(&context);
        response_headers::parse(&context.config().trefoil.response_headers)?;
        browser_guard::query_origins(context.config())?;
        let (shutdown, signal) = ShutdownSender::new();
        let config = &context.config().server;
        let host = config.http_listen_address.as_str();
        let http = listen::address(host, config.http_listen_port);
        let open_tls = |section, tls| tls::open(section, tls, &config.tls_min_version);
        let http_tls = open_tls("server.http_tls_config", &config.http_tls_config)?;
        // OTLP over gRPC is as protected as the main port unless it has settings of its own.
        let grpc_tls =
            open_tls("server.grpc_tls_config", &config.grpc_tls_config)?.or_else(|| http_tls.clone());
        let http_router = http_service(&context, &signal);
        let socket = open_port(&http).await?;
        let address = socket.local_addr().map_err(|error| cannot_listen(&http, error))?;
        let local_url = local_url(address, http_tls.is_some());
        let mut listeners =
            vec![Listener { name: MAIN_PORT, socket, router: http_router.clone(), tls: http_tls.clone() }];
        let receivers = &context.config().distributor.receivers;
        let jaeger = &receivers.jaeger.protocols;
        let at_endpoint = |receiver: &ReceiverConfig| {
            let endpoint = receiver.endpoint.as_str();
            (!endpoint.is_empty()).then(|| with_host(endpoint, host))
        };
        let otlp = &receivers.otlp.protocols;
        // The address of an OTLP port from the `server` section; `None` if the port is 0, or if the
        // receiver's own endpoint already uses it.
        let otlp_port = |receiver: &ReceiverConfig, port: u16| {
            let is_open = port != 0 && port_of(&receiver.endpoint) != Some(port);
            is_open.then(|| listen::address(host, port))
        };
        let otlp_grpc = router::otlp_grpc(&context);
        let otlp_http = router::otlp_http(&context);
        for (name, address, router, tls) in [
            ("otlp-grpc", otlp_port(&otlp.grpc, config.otlp_grpc_port), otlp_grpc.clone(), &grpc_tls),
            ("otlp-grpc", at_endpoint(&otlp.grpc), otlp_grpc.clone(), &grpc_tls),
            ("otlp-http", otlp_port(&otlp.http, config.otlp_http_port), otlp_http.clone(), &http_tls),
            ("otlp-http", at_endpoint(&otlp.http), otlp_http, &http_tls),
            ("jaeger-grpc", at_endpoint(&jaeger.grpc), otlp_grpc, &grpc_tls),
            ("jaeger-http", at_endpoint(&jaeger.thrift_http), router::jaeger_http(&context), &http_tls),
            ("zipkin", at_endpoint(&receivers.zipkin), router::zipkin(&context), &http_tls),
        ] {
            if let Some(address) = address {
                let router = with_middleware(router, Guards::of_pushes(), &context, &signal);
                // Clients also look for queries on some of these ports.
                let router = match name {
                    "otlp-grpc" => router.merge(streaming::forwarded_to(http_router.clone())),
                    "zipkin" => {
                        router.merge(zipkin::forwarded_to(http_router.clone(), &config.http_path_prefix))
                    }
                    _ => router,
                };
                listeners.push(Listener {
                    name,
                    socket: open_port(&address).await?,
                    router,
                    tls: tls.clone(),
                });
            }
        }
        listeners.extend(loki_grpc(&context, host, grpc_tls, &signal).await);
        let packets = packet_receivers(&context, host).await?;
        save_host_token(&context).await;
        Ok(Self { listeners, packets, config: context.config().clone(), tokens, shutdown, local_url })
    }

    /// Bound addresses by the name of their service: `http`, `otlp-grpc`, `otlp-http`, `jaeger-grpc`, `jaeger-http`, `zipkin`,
    /// `loki-grpc`, `jaeger-compact` and `jaeger-binary`.
    pub fn addresses(&self) -> Vec<(&'static str, SocketAddr)> {
        let address = |listener: &Listener| Some((listener.name, listener.socket.local_addr().ok()?));
        let packets = self.packets.iter();
        let packets =
            packets.filter_map(|receiver| Some((receiver.name, receiver.socket.local_addr().ok()?)));
        self.listeners.iter().filter_map(address).chain(packets).collect()
    }

    /// The service of the main port, for requests that other nodes pass on.
    pub fn http_router(&self) -> Router {
        let router = self.listeners.first().map(|listener| listener.router.clone()).unwrap_or_default();
        Router::new().fallback_service(tower::util::MapRequest::new(
            router,
            |mut request: axum::extract::Request| {
                request.extensions_mut().insert(Entrance::Node);
                receive(request)
            },
        ))
    }

    /// URL of the main port for clients on this host, without a slash at the end.
    pub fn local_url(&self) -> &str {
        &self.local_url
    }

    /// The path prefix on the main port, without a trailing slash.
    pub fn path_prefix(&self) -> &str {
        self.config.server.http_path_prefix.trim_end_matches('/')
    }

    /// The host token, by which this process may call its own server; `None` if the server has no tokens.
    pub fn own_token(&self) -> Option<&str> {
        self.tokens.host_secret()
    }

    /// Returns the handle that announces an upcoming shutdown to load balancers while the server keeps serving.
    pub fn shutdown_sender(&self) -> ShutdownSender {
        self.shutdown.clone()
    }

    /// Delay between announcing the shutdown and shutting down.
    pub fn shutdown_delay(&self) -> Duration {
        self.config.shutdown_delay.duration()
    }

    /// Serves until `shutdown` returns, then waits for running requests up to `graceful_shutdown_timeout`.
    pub fn run<'a>(self, shutdown: impl Future<Output = ()> + Send + 'a) -> BoxFuture<'a, ()> {
        self.run_until(Box::pin(shutdown))
    }

    fn run_until(self, shutdown: BoxFuture<'_, ()>) -> BoxFuture<'_, ()> {
        Box::pin(self.serve(shutdown))
    }

    async fn serve(self, shutdown: BoxFuture<'_, ()>) {
        let graceful = GracefulShutdown::new();
        let connections = Arc::new(Semaphore::new(self.config.server.http_listen_conn_limit.max(1)));
        let limits = ConnectionLimits::new(&self.config);
        let accepting =
            self.listeners.iter().map(|listener| accept(listener, connections.clone(), &limits, &graceful));
        let packets = self.packets.iter().map(PacketReceiver::run);
        let receiving = futures_util::future::join_all(packets);
        tokio::select! {
            () = shutdown => {}
            _ = futures_util::future::join_all(accepting) => {}
            // This completes at once if there are no UDP ports, so it must not stop the server.
            () = async { receiving.await; std::future::pending().await } => {}
            () = self.tokens.reload_on_change() => {}
        }
        drop(self.listeners);
        self.shutdown.send();
        let timeout = self.config.server.graceful_shutdown_timeout.duration();
        if tokio::time::timeout(timeout, graceful.shutdown()).await.is_err() {
            tracing::warn!(?timeout, "requests were cut off: they ran longer than graceful_shutdown_timeout");
        }
    }
}

/// Writes the host token to the data directory. The ports must be bound first, so that a second start which fails there leaves the token of
/// the running server alone. A full disk must not stop the start, because only a running server frees space.
async fn save_host_token(context: &Context) {
    let tokens = context.access().tokens.clone();
    let path = context.config().host_token_path();
    if let Err(error) = base::task::run_blocking(move || tokens.save_host_token(&path)).await {
        tracing::warn!(%error, "cannot write the host token, so commands on this host need a token of their own");
    }
}

fn local_url(address: SocketAddr, has_tls: bool) -> String {
    let scheme = if has_tls { "https" } else { "http" };
    if address.ip().is_unspecified() {
        format!("{scheme}://{}", SocketAddr::new(listen::loopback(), address.port()))
    } else {
        format!("{scheme}://{address}")
    }
}

async fn open_port(address: &str) -> Result<TcpListener> {
    listen::tcp(address).await.map_err(|error| cannot_listen(address, error))
}

fn cannot_listen(address: &str, error: std::io::Error) -> Error {
    match error.kind() {
        std::io::ErrorKind::AddrInUse => Error::unavailable(format!(
            "cannot listen on {address}, because another program does; choose other ports with --port, \
             server.otlp_grpc_port and server.otlp_http_port (0 disables one), and distributor.receivers"
        )),
        _ => Error::unavailable(format!("cannot listen on {address}")).with_source(error),
    }
}

/// Returns `endpoint`, with `host` filled in if it has no address.
fn with_host(endpoint: &str, host: &str) -> String {
    match endpoint.strip_prefix(':').and_then(|port| port.parse().ok()) {
        Some(port) => listen::address(host, port),
        None => endpoint.to_owned(),
    }
}

/// The port in `endpoint`.
fn port_of(endpoint: &str) -> Option<u16> {
    endpoint.rsplit_once(':')?.1.parse().ok()
}

/// Binds Loki's gRPC port, unless cluster nodes use it. Failure is not fatal, because another program may hold the port and few clients
/// need it.
async fn loki_grpc(
    context: &Context,
    host: &str,
    tls: Option<PortTls>,
    signal: &ShutdownSignal,
) -> Option<Listener> {
    let config = &context.config().server;
    if config.grpc_listen_port == 0 || !context.cluster().is_alone() {
        return None;
    }
    let host = if config.grpc_listen_address.is_empty() { host } else { &config.grpc_listen_address };
    let address = listen::address(host, config.grpc_listen_port);
    let socket = listen::tcp(&address).await;
    let socket = socket.inspect_err(|error| {
        tracing::warn!(%address, %error, "no lines are received over Loki's port for gRPC; server.grpc_listen_port sets it");
    });
    let router = with_middleware(router::otlp_grpc(context), Guards::of_pushes(), context, signal);
    Some(Listener { name: "loki-grpc", socket: socket.ok()?, router, tls })
}

/// Binds the sockets for Jaeger's packets over UDP.
async fn packet_receivers(context: &Context, host: &str) -> Result<Vec<PacketReceiver>> {
    let protocols = &context.config().distributor.receivers.jaeger.protocols;
    let mut receivers = Vec::new();
    for (name, receiver) in
        [("jaeger-compact", &protocols.thrift_compact), ("jaeger-binary", &protocols.thrift_binary)]
    {
        if receiver.endpoint.is_empty() {
            continue;
        }
        let endpoint = with_host(&receiver.endpoint, host);
        if context.config().tenant_source() != TenantSource::Fixed {
            tracing::warn!(%endpoint, "the port for packets of Jaeger stays closed: they name no tenant");
            continue;
        }
        let socket = listen::udp(&endpoint).await.map_err(|error| cannot_listen(&endpoint, error))?;
        receivers.push(PacketReceiver { name, socket, context: context.clone() });
    }
    Ok(receivers)
}

/// The service of the main port without a socket, for [`Server`] and for tests.
pub fn http_service(context: &Context, shutdown: &ShutdownSignal) -> Router {
    let (router, guards) = router::main_port(context, &context.config().server.http_path_prefix);
    with_middleware(router, guards, context, shutdown)
}

/// Bounds on the time and the memory of connections.
#[derive(Clone)]
struct ConnectionLimits {
    idle_timeout: Duration,
    write_timeout: Duration,
    /// Shared by all connections.
    header_memory: ByteBudget,
}

impl ConnectionLimits {
    fn new(config: &Config) -> Self {
        Self {
            idle_timeout: config.server.http_server_idle_timeout.duration(),
            write_timeout: config.server.http_server_write_timeout.duration(),
            header_memory: ByteBudget::new("header", config.memory_plan().header_bytes),
        }
    }
}

/// Accepts connections while fewer than `http_listen_conn_limit` are open. Never returns.
async fn accept(
    listener: &Listener,
    connections: Arc<Semaphore>,
    limits: &ConnectionLimits,
    graceful: &GracefulShutdown,
) {
    // The semaphore is never closed, so this does not end.
    while let Ok(permit) = connections.clone().acquire_owned().await {
        match listener.socket.accept().await {
            Ok((stream, client)) => {
                let client = listen::canonical(client);
                let tls = listener.tls.clone();
                let router = listener.router.clone();
                let entrance = (listener.name == MAIN_PORT).then_some(Entrance::MainPort);
                let limits = limits.clone();
                let watcher = graceful.watcher();
                base::task::spawn_job("connection", async move {
                    // Otherwise small responses wait for the client's delayed acknowledgement.
                    let _ = stream.set_nodelay(true);
                    let stream: Box<dyn Connection> = match tls {
                        None => Box::new(stream),
                        Some(tls) => match tls.accept(stream).await {
                            Ok(stream) => Box::new(stream),
                            Err(error) => return tracing::debug!(%client, %error, "TLS handshake failed"),
                        },
                    };
                    serve_connection(stream, client, entrance, router, limits, watcher).await;
                    drop(permit);
                });
            }
            Err(error) => {
                tracing::warn!(listener = listener.name, %error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// A plain or TLS connection. Using one trait object means that the HTTP/1 and HTTP/2 servers are compiled only once.
trait Connection: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Connection for T {}

async fn serve_connection(
    stream: Box<dyn Connection>,
    client: SocketAddr,
    entrance: Option<Entrance>,
    router: Router,
    limits: ConnectionLimits,
    watcher: Watcher,
) {
    let service =
        tower::util::MapRequest::new(router, move |mut request: http::Request<hyper::body::Incoming>| {
            request.extensions_mut().insert(ClientAddress(client));
            if let Some(entrance) = entrance {
                request.extensions_mut().insert(entrance);
            }
            if let Some(uri) = path_escapes::resolve(request.uri()) {
                *request.uri_mut() = uri;
            }
            request
        });
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.idle_timeout)
        .max_buf_size(HEADERS_BYTES_MAX)
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(HTTP2_STREAMS_MAX)
        .max_header_list_size(HTTP2_HEADERS_BYTES_MAX)
        .keep_alive_interval(HTTP2_PING_INTERVAL);
    let io = idle_timeout::WriteTimeoutStream::new(stream, limits.write_timeout);
    let io = TokioIo::new(LongQueryStream::new(io, HEADERS_BYTES_MAX).with_memory(&limits.header_memory));
    let connection = builder.serve_connection_with_upgrades(io, TowerToHyperService::new(service));
    if let Err(error) = watcher.watch(connection.into_owned()).await {
        tracing::debug!(%error, "connection ended");
    }
}
