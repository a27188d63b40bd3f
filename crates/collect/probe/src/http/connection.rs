//! The connection of one request by HTTP, also through a proxy.

use super::{Hop, HttpProbe, PHASES};
use crate::address::Stream;
use crate::{Report, failed};
use base::{Error, Result};
use bytes::Bytes;
use config::client::{ClientOptions, ProxyHeaders};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper::{Request, Response, header};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::{TokioExecutor, TokioIo};
use reqwest::Url;

/// Keeps a connection working until it is dropped.
pub type Connection = task::Group;

/// Sends the only request of `stream`, and waits for the head of the answer.
pub async fn exchange(
    stream: Stream,
    has_http2: bool,
    request: Request<Full<Bytes>>,
) -> Result<(Response<Incoming>, Connection)> {
    let (stream, mut connection) = (TokioIo::new(stream), Connection::new());
    // Errors of the connection reach the request, too.
    let response = if has_http2 {
        let (mut sender, work) =
            http2::handshake(TokioExecutor::new(), stream).await.map_err(failed("HTTP/2"))?;
        connection.spawn_job("probe_connection", async { drop(work.await) });
        sender.send_request(request).await
    } else {
        let handshake = http1::Builder::new().title_case_headers(true).handshake(stream).await;
        let (mut sender, work) = handshake.map_err(failed("HTTP"))?;
        connection.spawn_job("probe_connection", async { drop(work.with_upgrades().await) });
        sender.send_request(request).await
    };
    Ok((response.map_err(failed("no answer"))?, connection))
}

/// The proxies of a module.
pub struct Proxies {
    matcher: Matcher,
    connect_headers: ProxyHeaders,
}

impl Proxies {
    pub fn new(options: &ClientOptions) -> Result<Self> {
        let matcher = match options.proxy_url.as_str() {
            "" if options.proxy_from_environment => Matcher::from_env(),
            "" => Matcher::builder().build(),
            url if url.starts_with("http://") => {
                Matcher::builder().all(url.to_owned()).no(options.no_proxy.clone()).build()
            }
            _ => return Err(Error::invalid("proxy_url of a probe must begin with http://")),
        };
        Ok(Self { matcher, connect_headers: options.proxy_connect_header.clone() })
    }

    /// The proxy for `url`.
    pub fn of(&self, url: &Url) -> Option<Intercept> {
        self.matcher.intercept(&url.origin().ascii_serialization().parse().ok()?)
    }

    /// Has the proxy at `stream` connect to `HOST:PORT`.
    async fn tunnel(&self, stream: Stream, proxy: &Intercept, target: String) -> Result<Stream> {
        let mut request = Request::connect(&target).header(header::HOST, &target);
        if let Some(credentials) = proxy.basic_auth() {
            request = request.header(header::PROXY_AUTHORIZATION, credentials);
        }
        for (name, values) in &self.connect_headers {
            request = values.iter().fold(request, |request, value| request.header(name, value.reveal()));
        }
        let request = request.body(Full::default()).map_err(failed("invalid request"))?;
        let (response, _connection) = exchange(stream, false, request).await?;
        if !response.status().is_success() {
            return Err(Error::unavailable(format!("the proxy answers {}", response.status())));
        }
        Ok(Box::new(TokioIo::new(hyper::upgrade::on(response).await.map_err(failed("proxy"))?)))
    }
}

impl HttpProbe {
    /// Connects to the host of `hop`, or to its proxy.
    pub(super) async fn connect(
        &self,
        hop: &Hop,
        proxy: Option<&Intercept>,
        report: &mut Report,
    ) -> Result<Stream> {
        let (host, port) =
            (hop.url.host_str().unwrap_or_default(), hop.url.port_or_known_default().unwrap_or(80));
        let (peer, peer_port, known) = match proxy.map(Intercept::uri) {
            Some(uri) if uri.scheme_str() != Some("http") => {
                return Err(Error::unavailable("the proxy must begin with http://"));
            }
            Some(uri) => (uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(80), None),
            None => (host, port, hop.address),
        };
        let address = match known {
            Some(address) => address,
            None => report.timed(PHASES, "resolve", self.addresses.look_up(peer)).await?,
        };
        let connecting = async {
            let stream = self.addresses.connect((address, peer_port).into()).await?;
            match proxy.filter(|_| hop.url.scheme() == "https") {
                Some(proxy) => self.proxies.tunnel(stream, proxy, format!("{host}:{port}")).await,
                None => Ok(stream),
            }
        };
        report.timed(PHASES, "connect", connecting).await
    }
}
