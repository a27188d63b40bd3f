//! Requests between nodes over HTTP.
//!
//! A request is `POST /trefoil/1/<operation>` over HTTP/2. Its body holds the encoded parameters, the header
//! `trefoil-timeout-ms` the time until the sender gives up. An answer has status 200 and the encoded result. An error has
//! another status, its kind in the header `trefoil-error`, and its text as body.
//!
//! [`Client`] sends requests, [`Server`] passes them to [`Services`]. The server also answers `grpc.health.v1`, and it passes
//! all other paths to the HTTP API, so that a node can answer what another one received: see [`Forwarder`].

mod arrivals;
mod client;
mod error_kind;
mod forwarder;
mod security;
mod server;

pub use client::Client;
pub use forwarder::{Forwarder, Unsent};
pub use security::Security;
pub use server::{Server, Services};

use base::{Error, ErrorKind};
use std::time::Duration;

/// Start of the path of every operation. The number is the version of the protocol.
const PATH: &str = "/trefoil/1/";
/// Header with the time in milliseconds until the sender gives up.
const TIMEOUT_HEADER: &str = "trefoil-timeout-ms";
/// Header with the kind of an error.
const ERROR_HEADER: &str = "trefoil-error";

/// Time for opening a connection to another node.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// HTTP/2 flow control window of one message.
const WINDOW_BYTES: u32 = 8 << 20;
/// HTTP/2 flow control window of a whole connection.
const CONNECTION_WINDOW_BYTES: u32 = 32 << 20;
/// Maximum size of an HTTP/2 frame.
const FRAME_BYTES: u32 = 256 << 10;
/// Idle time after which the sender of a request sends an HTTP/2 ping. It is shorter than the timeouts of
/// requests, so that a slow response can be distinguished from a broken connection.
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// Time without incoming bytes after which a request is also sent over a new connection. Pings are sent
/// during each request, so this is twice the longest pause on a working connection.
const SILENCE_MIN: Duration = Duration::from_secs(1);
/// When a request times out, its connection is dropped if no bytes have arrived for this long, or for the
/// request's timeout if that is shorter.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// Longest wait for the answer to a ping. A busy host may need a while.
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether `error` says that no process listens at the address. Then it is certain that the request had no effect.
pub fn is_refused(error: &Error) -> bool {
    let mut cause = std::error::Error::source(error);
    while let Some(error) = cause {
        if error.downcast_ref::<std::io::Error>().map(std::io::Error::kind)
            == Some(std::io::ErrorKind::ConnectionRefused)
        {
            return true;
        }
        cause = error.source();
    }
    false
}

/// Whether `error` says that a process answers at the address, but not as a node with the same secret or TLS
/// settings.
pub fn is_rejected(error: &Error) -> bool {
    let mut cause = std::error::Error::source(error);
    let mut is_rejected = false;
    while let Some(error) = cause {
        if let Some(error) = error.downcast_ref::<std::io::Error>() {
            return error.kind() == std::io::ErrorKind::InvalidData;
        }
        if let Some(error) = error.downcast_ref::<hyper::Error>() {
            // These errors mean that the other process is ending, and not that it rejects this node.
            is_rejected = !(error.is_canceled() || error.is_closed() || error.is_incomplete_message());
        }
        cause = error.source();
    }
    is_rejected
}

fn unreachable(address: &str, source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Error {
    Error::new(ErrorKind::Unavailable, format!("cannot reach the node at {address}")).with_source(source)
}

#[cfg(test)]
mod tests;
