//! The server, and the tenant there that receives each tenant of the bucket.

use crate::retention::Retention;
use base::Result;
use bytes::Bytes;
use futures_util::future::BoxFuture;

/// An HTTP server.
pub trait Server: Send + Sync {
    /// Returns the address without credentials.
    fn address(&self) -> String;

    /// Sends a POST request with `body`, or a GET request without one. Returns the status and text of the response.
    fn request<'a>(
        &'a self,
        tenant: &'a str,
        path: &'a str,
        body: Option<Bytes>,
    ) -> BoxFuture<'a, Result<(u16, String)>>;
}

/// A tenant that the user selects, as `NAME` or `NAME=NEW`.
#[derive(Clone, Debug)]
pub struct TenantChoice {
    pub source: String,
    pub new_name: Option<String>,
}

impl From<&str> for TenantChoice {
    fn from(text: &str) -> Self {
        let (source, new_name) =
            text.split_once('=').map_or((text, None), |(source, new)| (source, Some(new)));
        Self { source: source.to_owned(), new_name: new_name.map(str::to_owned) }
    }
}

/// A tenant in the bucket, and the server tenant into which it is imported.
#[derive(Debug)]
pub struct Target {
    /// Name in the bucket.
    pub source: String,
    /// Name on the server.
    pub name: String,
    /// The server's retention would immediately delete data older than this, in any stream.
    pub oldest_ns: i64,
    pub retention: Retention,
    /// Labels from which the server takes a missing `service_name`.
    pub service_labels: Vec<String>,
    /// Bytes that the server can store for all tenants before it deletes data; `None` if it has no such limit.
    pub room_bytes: Option<u64>,
}
