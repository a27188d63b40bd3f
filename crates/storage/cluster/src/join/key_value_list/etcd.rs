//! etcd by gRPC. Its JSON gateway is off in some configurations, and rejects client certificates with a common name.

use super::{ADVICE, ANSWER_CHARS_MAX, KeyValueStore, check, unavailable};
use base::{Error, Result};
use config::cluster::EtcdConfig;
use http_body_util::{BodyExt as _, Limited};
use model::BoxFuture;
use prost::Message;

/// Length of the prefix of a gRPC message: a compression flag and the message length.
const PREFIX_BYTES: usize = 5;
/// Largest answer. A member takes about 150 bytes.
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// A cluster of etcd.
pub struct Etcd {
    /// URLs of the servers. The first one that answers is used.
    servers: Vec<String>,
    username: String,
    password: String,
    http: reqwest::Client,
}

/// The protobuf layout that all requests used here share: a key and a value, the start and end of a range, or
/// a user name and a password.
#[derive(Message)]
struct Arguments {
    #[prost(bytes = "vec", tag = "1")]
    first: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    second: Vec<u8>,
}

#[derive(Message)]
struct RangeResponse {
    #[prost(message, repeated, tag = "2")]
    kvs: Vec<KeyValue>,
}

#[derive(Message)]
struct KeyValue {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "5")]
    value: Vec<u8>,
}

#[derive(Message)]
struct AuthenticateResponse {
    #[prost(string, tag = "2")]
    token: String,
}

impl Etcd {
    /// The servers that `config` names. `http` must speak HTTP/2.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if no endpoint is configured.
    pub fn new(config: &EtcdConfig, http: reqwest::Client) -> Result<Self> {
        if config.endpoints.is_empty() {
            return Err(Error::invalid(
                "common.ring.kvstore.store is etcd, but common.ring.kvstore.etcd.endpoints is empty; set it to HOST:PORT",
            ));
        }
        let scheme = if config.tls_enabled { "https" } else { "http" };
        let url = |server: &String| {
            if server.contains("://") {
                server.trim_end_matches('/').to_owned()
            } else {
                format!("{scheme}://{server}")
            }
        };
        let servers = config.endpoints.iter().map(url).collect();
        let username = config.username.clone();
        let password = config.password.reveal().to_owned();
        Ok(Self { servers, username, password, http })
    }

    async fn call<T: Message + Default>(&self, method: &str, first: &[u8], second: &[u8]) -> Result<T> {
        let request = frame(first, second);
        let mut failures = Vec::new();
        for server in &self.servers {
            let answer =
                async { self.send(server, method, request.clone(), self.token(server).await?).await };
            match answer.await {
                Ok(answer) => return Ok(answer),
                Err(error) => failures.push(error.to_string()),
            }
        }
        // All failures are reported, so that a server that is down does not hide another server's rejection.
        Err(Error::unavailable(failures.join("; ")))
    }

    /// Requests a token for the next request; `None` if no user is configured. Tokens expire and requests are
    /// rare, so tokens are not cached.
    async fn token(&self, server: &str) -> Result<Option<String>> {
        if self.username.is_empty() {
            return Ok(None);
        }
        let request = frame(self.username.as_bytes(), self.password.as_bytes());
        Ok(Some(self.send::<AuthenticateResponse>(server, "Auth/Authenticate", request, None).await?.token))
    }

    async fn send<T: Message + Default>(
        &self,
        server: &str,
        method: &str,
        body: Vec<u8>,
        token: Option<String>,
    ) -> Result<T> {
        let request = self.http.post(format!("{server}/etcdserverpb.{method}")).body(body);
        let mut request = request.header("content-type", "application/grpc").header("te", "trailers");
        if let Some(token) = token {
            request = request.header("token", token);
        }
        let response = check(server, request.send().await.map_err(|e| unavailable(server, e))?).await?;
        let (head, body) = http::Response::<reqwest::Body>::from(response).into_parts();
        let other_server = || Error::unavailable(format!("{server} does not answer as etcd; {ADVICE}"));
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await.map_err(|_| other_server())?;
        // A gRPC error without a body has its status in the headers instead of the trailers.
        let trailers = body.trailers().unwrap_or(&head.headers);
        if trailers.get("grpc-status").ok_or_else(other_server)? != "0" {
            let text = trailers.get("grpc-message").and_then(|text| text.to_str().ok()).unwrap_or_default();
            return Err(Error::unavailable(format!("{server} answers: {text:.ANSWER_CHARS_MAX$}; {ADVICE}")));
        }
        let body = body.to_bytes();
        body.get(PREFIX_BYTES..).and_then(|message| T::decode(message).ok()).ok_or_else(other_server)
    }
}

/// The body of a request with these two fields.
fn frame(first: &[u8], second: &[u8]) -> Vec<u8> {
    let message = Arguments { first: first.to_vec(), second: second.to_vec() }.encode_to_vec();
    [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat()
}

/// Returns the exclusive end of the range of keys that begin with `prefix`.
fn end_of(prefix: &str) -> Vec<u8> {
    let mut end = prefix.as_bytes().to_vec();
    // The increment cannot overflow, because 0xFF never occurs in UTF-8.
    end.last_mut().into_iter().for_each(|last| *last += 1);
    end
}

impl KeyValueStore for Etcd {
    fn put<'a>(&'a self, key: &'a str, value: String) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.call("KV/Put", key.as_bytes(), value.as_bytes()).await })
    }

    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<(String, String)>>> {
        Box::pin(async move {
            let range: RangeResponse = self.call("KV/Range", prefix.as_bytes(), &end_of(prefix)).await?;
            let texts =
                |pair: KeyValue| String::from_utf8(pair.key).ok().zip(String::from_utf8(pair.value).ok());
            Ok(range.kvs.into_iter().filter_map(texts).collect())
        })
    }

    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<()>> {
        // A range without an end is a single key.
        Box::pin(self.call("KV/DeleteRange", key.as_bytes(), &[]))
    }
}
