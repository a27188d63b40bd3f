//! Unary gRPC calls. Their results are mapped to equivalent HTTP responses, so that one retry loop serves
//! both transports.

use ::outbox::Answer;
use agent_config::ClientConfig;
use axum::body::HttpBody as _;
use base::{Error, Result};
use bytes::Bytes;
use config::client::ClientOptions;
use parking_lot::Mutex;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{HeaderMap, RETRY_AFTER};
use reqwest::{RequestBuilder, Url};
use std::pin::Pin;
use std::time::{Duration, Instant};
use wire::protobuf::{FieldReader, FieldValue};

/// Largest message that servers accept by default, before compression.
pub const MESSAGE_BYTES_MAX: usize = 4 << 20;
/// Longest answer that is kept.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// Age at which a connection is replaced, so that new certificates and addresses take effect.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(300);

/// An HTTP/2 connection to one server.
pub struct Channel {
    options: ClientOptions,
    current: Mutex<Option<(Instant, reqwest::Client)>>,
}

/// A DNS resolver that resolves `name`, the configured TLS server name, to the addresses of `host`, the
/// endpoint.
struct Alias {
    name: String,
    host: String,
}

impl Resolve for Alias {
    fn resolve(&self, name: Name) -> Resolving {
        let is_alias = name.as_str().eq_ignore_ascii_case(&self.name);
        let host = if is_alias { self.host.trim_matches(['[', ']']) } else { name.as_str() }.to_owned();
        Box::pin(async move { Ok(Box::new(tokio::net::lookup_host((host, 0)).await?) as Addrs) })
    }
}

impl Channel {
    /// A channel that connects at its first call.
    pub fn new(config: &ClientConfig) -> Self {
        let options =
            ClientOptions { enable_http2: true, follow_redirects: false, ..config.client_options() };
        Self { options, current: Mutex::default() }
    }

    /// Starts a request for the gRPC method at `url`, without headers and body.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for certificates that cannot be used.
    pub fn request(&self, url: &Url) -> Result<RequestBuilder> {
        let mut named = url.clone();
        let name = &self.options.tls_config.server_name;
        // Puts the TLS server name into the URL, because proxies choose the certificate and the backend by
        // it. `Alias` makes the connection still go to the original host.
        if url.scheme() == "https" && !name.is_empty() && name.parse::<std::net::IpAddr>().is_err() {
            named
                .set_host(Some(name))
                .map_err(|_| Error::invalid(format!("invalid server_name {name:?}")))?;
        }
        let mut current = self.current.lock();
        if let Some((_, client)) = current.as_ref().filter(|(made, _)| made.elapsed() < CONNECTION_AGE_MAX) {
            return Ok(client.post(named));
        }
        let alias = Alias { name: name.clone(), host: url.host_str().unwrap_or_default().to_owned() };
        let client =
            network::client_builder(&self.options)?.http2_prior_knowledge().dns_resolver(alias).build();
        let client = client.map_err(|error| Error::invalid(network::reason(error)))?;
        Ok(current.insert((Instant::now(), client)).1.post(named))
    }

    /// Reads the result of a call.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if no status arrives.
    pub async fn answer(&self, response: Result<reqwest::Response>) -> Result<Answer> {
        // Drops the client after any error, because a timeout does not close a dead HTTP/2 connection.
        async { read(response?).await }.await.inspect_err(|_| *self.current.lock() = None)
    }
}

async fn read(response: reqwest::Response) -> Result<Answer> {
    let (mut head, mut body) = axum::http::Response::<reqwest::Body>::from(response).into_parts();
    let mut message = Vec::new();
    while let Some(frame) = std::future::poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        match frame.map_err(|error| Error::unavailable(network::reason(error)))?.into_data() {
            Ok(data) => message.extend(data.iter().take(ANSWER_BYTES_MAX - message.len())),
            Err(frame) => head.headers.extend(frame.into_trailers().unwrap_or_default()),
        }
    }
    as_answer(head.status.as_u16(), head.headers, &message.into())
}

/// Maps a gRPC result to the equivalent HTTP response. `headers` include the trailers.
fn as_answer(http_status: u16, mut headers: HeaderMap, body: &Bytes) -> Result<Answer> {
    let Some(code) = headers.get("grpc-status").and_then(|code| code.to_str().ok()?.parse::<u32>().ok())
    else {
        if http_status == 413 {
            return Ok(Answer { status: http_status, headers, body: body.to_vec() });
        }
        return Err(Error::unavailable(format!(
            "the server answers with HTTP status {http_status} and no gRPC status; check that this is its gRPC port"
        )));
    };
    if code == 0 {
        let body = match wire::port::grpc::unframe(&headers, body) {
            Ok((Some(encoding), message)) => {
                wire::decompress::decompress(encoding, &message, ANSWER_BYTES_MAX as u64).unwrap_or_default()
            }
            Ok((None, message)) => message.to_vec(),
            Err(_) => Vec::new(),
        };
        return Ok(Answer { status: 200, headers, body });
    }
    let text = headers.get("grpc-message").map_or(&[][..], |text| text.as_bytes());
    let text = format!("gRPC status {code}: {}", percent_encoding::percent_decode(text).decode_utf8_lossy());
    let details = headers
        .get("grpc-status-details-bin")
        .and_then(|text| wire::otlp::value::from_base64(text.as_bytes()));
    let pause = details.and_then(|status| retry_seconds(&status));
    let is_too_large =
        ["larger than", "too large", "exceeds maximum size"].iter().any(|words| text.contains(words));
    let status = match code {
        // RESOURCE_EXHAUSTED stands both for a size limit and for a rate limit. Some servers use OUT_OF_RANGE for the first.
        8 | 11 if is_too_large && pause.is_none() => 413,
        8 => 429,
        // CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE and DATA_LOSS are retryable in OTLP.
        1 | 4 | 10 | 11 | 14 | 15 => 503,
        5 => 404,
        7 => 403,
        12 => 501,
        16 => 401,
        _ => 400,
    };
    headers.extend(pause.map(|seconds| (RETRY_AFTER, seconds.into())));
    Ok(Answer { status, headers, body: text.into_bytes() })
}

/// Returns the delay of a `google.rpc.RetryInfo` in the details of `status`, rounded up to whole seconds.
pub fn retry_seconds(status: &[u8]) -> Option<u64> {
    // The field numbers are `Status.details` (3), `Any.type_url` (1), `Any.value` (2) and
    // `RetryInfo.retry_delay` (1).
    let detail =
        messages(status, 3).find(|any| messages(any, 1).any(|url| url.ends_with(b"rpc.RetryInfo")))?;
    let delay = messages(messages(detail, 2).next()?, 1).next()?;
    let number = |field| values(delay, field).find_map(|value| value.varint("delay").ok()).unwrap_or(0);
    // A `Duration` has seconds (1) and nanoseconds (2). Any nanoseconds add one second.
    Some(number(1).saturating_add(number(2).min(1)))
}

fn values(message: &[u8], wanted: u32) -> impl Iterator<Item = FieldValue<'_>> {
    let mut fields = FieldReader::new(message, "status");
    std::iter::from_fn(move || fields.next_field().ok()?)
        .filter_map(move |(number, value)| (number == wanted).then_some(value))
}

fn messages(message: &[u8], wanted: u32) -> impl Iterator<Item = &[u8]> {
    values(message, wanted).filter_map(|value| value.bytes("status").ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::outbox::Verdict;

    #[test]
    fn the_delay_of_a_retry_info_is_the_pause() {
        // 1.5 seconds, in base64 without padding as gRPC sends it.
        let details = "CAgaNgoodHlwZS5nb29nbGVhcGlzLmNvbS9nb29nbGUucnBjLlJldHJ5SW5mbxIKCggIARCAyrXuAQ";
        let mut headers = HeaderMap::new();
        headers.insert("grpc-status", 8.into());
        headers.insert("grpc-status-details-bin", details.parse().unwrap());
        assert_eq!(
            as_answer(200, headers, &Bytes::new()).unwrap().wanted_pause(),
            Some(Duration::from_secs(2))
        );
    }

    #[test]
    fn only_a_status_of_zero_is_a_success() {
        assert!(as_answer(200, HeaderMap::new(), &Bytes::new()).is_err());
        for (code, text, verdict) in [
            (0, "", Verdict::Accepted),
            (3, "", Verdict::Refused),
            (8, "message%20larger than max", Verdict::Refused),
            (8, "rate limit", Verdict::Limited),
            (14, "", Verdict::Busy),
            (16, "", Verdict::Denied),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("grpc-status", code.into());
            headers.insert("grpc-message", text.parse().unwrap());
            assert_eq!(as_answer(200, headers, &Bytes::new()).unwrap().verdict(), verdict, "{code}");
        }
    }
}
