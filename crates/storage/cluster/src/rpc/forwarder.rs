//! Passes HTTP requests of clients on to another node.

use super::security::{Security, Stream};
use super::{CONNECT_TIMEOUT, unreachable};
use axum::body::Body;
use base::Error;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode, Uri, Version, header};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use model::BoxFuture;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

/// Maximum number of idle connections that are kept for each node.
const IDLE_MAX: usize = 64;
/// Hop-by-hop headers, which apply to one connection and are not forwarded.
const CONNECTION_HEADERS: &[HeaderName] =
    &[header::CONNECTION, header::UPGRADE, header::TE, header::TRAILER, header::TRANSFER_ENCODING];

/// Passes requests on over HTTP/1, so that websockets work as well.
#[derive(Clone)]
pub struct Forwarder {
    security: Security,
    idle: Arc<Mutex<HashMap<String, Vec<SendRequest<Body>>>>>,
}

/// A request that could not be forwarded. It can be sent to another node unless a part of it was sent
/// already.
pub struct Unsent {
    /// The request; `None` if a part of it was sent.
    pub request: Option<Request<Body>>,
    /// The reason.
    pub error: Error,
}

impl Forwarder {
    /// A forwarder without connections.
    pub fn new(security: Security) -> Self {
        Self { security, idle: Arc::default() }
    }

    /// Sends `request` to the node at `address` (`host:port`), and returns its response once its headers are there.
    ///
    /// # Errors
    /// The node is not reached.
    pub fn forward<'a>(
        &'a self,
        address: &'a str,
        mut request: Request<Body>,
    ) -> BoxFuture<'a, Result<Response<Body>, Box<Unsent>>> {
        Box::pin(async move {
            let is_upgrade = request.headers().contains_key(header::UPGRADE);
            let client = is_upgrade.then(|| hyper::upgrade::on(&mut request));
            prepare(&mut request, is_upgrade);
            loop {
                let idle = self.idle.lock().get_mut(address).and_then(Vec::pop);
                let is_new = idle.is_none();
                let mut sender = match idle {
                    Some(sender) if !sender.is_ready() => continue,
                    Some(sender) => sender,
                    None => match self.connect(address).await {
                        Ok(sender) => sender,
                        Err(error) => {
                            let error = unreachable(address, error);
                            return Err(Box::new(Unsent { request: Some(request), error }));
                        }
                    },
                };
                let mut failure = match sender.try_send_request(request).await {
                    Ok(response) => {
                        self.keep(address.to_owned(), sender);
                        return Ok(finish(response, client));
                    }
                    Err(failure) => failure,
                };
                match failure.take_message() {
                    // The other node closed the idle connection at this moment.
                    Some(unsent) if !is_new => request = unsent,
                    request => {
                        return Err(Box::new(Unsent {
                            request,
                            error: unreachable(address, failure.into_error()),
                        }));
                    }
                }
            }
        })
    }

    async fn connect(&self, address: &str) -> std::io::Result<SendRequest<Body>> {
        let stream = self.security.connect(address, CONNECT_TIMEOUT).await?;
        let handshake = http1::handshake::<TokioIo<Box<dyn Stream>>, Body>(TokioIo::new(stream));
        let (sender, connection) = handshake.await.map_err(std::io::Error::other)?;
        base::task::spawn_job("forward_connection", async move {
            if let Err(error) = connection.with_upgrades().await {
                tracing::debug!(%error, "connection for forwarded requests ended");
            }
        });
        Ok(sender)
    }

    /// Keeps the connection for further requests once the response has been read.
    fn keep(&self, address: String, mut sender: SendRequest<Body>) {
        let idle = self.idle.clone();
        base::task::spawn_job("forward_keep_alive", async move {
            // Fails when the connection has become a websocket or was closed.
            if sender.ready().await.is_ok() {
                let mut idle = idle.lock();
                idle.retain(|_, senders| {
                    senders.retain(|sender| !sender.is_closed());
                    !senders.is_empty()
                });
                let senders = idle.entry(address).or_default();
                if senders.len() < IDLE_MAX {
                    senders.push(sender);
                }
            }
        });
    }
}

/// Turns a request as it was received into one for another node.
fn prepare(request: &mut Request<Body>, is_upgrade: bool) {
    if let Some(authority) = request.uri().authority()
        && let Ok(host) = HeaderValue::from_str(authority.as_str())
    {
        request.headers_mut().entry(header::HOST).or_insert(host);
    }
    let path = request.uri().path_and_query().cloned();
    *request.uri_mut() = path.map_or_else(|| Uri::from_static("/"), Uri::from);
    *request.version_mut() = Version::HTTP_11;
    if !is_upgrade {
        remove_connection_headers(request.headers_mut());
    }
}

fn remove_connection_headers(headers: &mut HeaderMap) {
    for name in CONNECTION_HEADERS {
        headers.remove(name);
    }
}

/// Turns the response of another node into one for the client, and connects both sides of a websocket.
fn finish(
    mut response: Response<hyper::body::Incoming>,
    client: Option<hyper::upgrade::OnUpgrade>,
) -> Response<Body> {
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        remove_connection_headers(response.headers_mut());
    } else if let Some(client) = client {
        let server = hyper::upgrade::on(&mut response);
        base::task::spawn_job("forward_websocket", async move {
            let (client, server) = match tokio::try_join!(client, server) {
                Ok((client, server)) => (client, server),
                Err(error) => return tracing::debug!(%error, "a forwarded websocket did not open"),
            };
            let mut client = TokioIo::new(client);
            let mut server = TokioIo::new(server);
            // An error means that one side is gone, which ends the other one, too.
            let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
        });
    }
    response.map(Body::new)
}
