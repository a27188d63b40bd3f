//! Requests to targets.

use crate::endpoint::Endpoint;
use crate::settings::JobSettings;
use crate::target_settings::TargetSettings;
use crate::{OWN_PROBER, OwnProber};
use base::masked;
use network::proxy::Proxies;
use network::{HttpClient, next_chunk, reason};
use reqwest::header::{ACCEPT, ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderName};
use reqwest::{Method, Url};
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout_at};
use wire::decompress::{Encoding, decompress};
use wire::exposition::ExpositionFormat;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Answer of a target after decompression.
pub struct Answer {
    /// Content.
    pub body: Vec<u8>,
    /// Format of the content.
    pub format: ExpositionFormat,
}

/// Reason why there is no answer.
#[derive(Debug)]
pub struct FetchError {
    /// Text for `/targets`.
    pub text: String,
    /// Whether the answer was too large.
    pub is_too_large: bool,
    /// Whether the connection has failed, so that another host may succeed.
    pub is_unreachable: bool,
}

impl FetchError {
    pub fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_too_large: false, is_unreachable: false }
    }

    fn unreachable(endpoint: &Endpoint, reason: &str) -> Self {
        Self { is_unreachable: true, ..Self::new(format!("Get {:?}: {reason}", masked::urls(&endpoint.url))) }
    }

    fn too_large(limit: u64) -> Self {
        Self {
            is_too_large: true,
            ..Self::new(format!("body size limit exceeded (body_size_limit: {limit} bytes)"))
        }
    }
}

/// Fetches the metrics of a target, and gives up after the target's timeout.
///
/// With `checks_connection`, it also opens a new connection once four fifths of the timeout have passed. If
/// that succeeds, a timeout marks the target as slow rather than unreachable.
///
/// # Errors
/// There is no answer with status 200, or it is too large.
pub async fn fetch(
    TargetSettings { job: settings, endpoint, client, .. }: &TargetSettings,
    prober: Option<&Arc<dyn OwnProber>>,
    checks_connection: bool,
) -> Result<Answer, FetchError> {
    let answer = async {
        match prober.and_then(|prober| Some((prober, Url::parse(&endpoint.url).ok()?))) {
            Some((prober, url)) if url.authority() == OWN_PROBER => probe(&**prober, &url, endpoint).await,
            _ => exchange(settings, endpoint, client).await,
        }
    };
    let timeout = async {
        let deadline = Instant::now() + endpoint.timeout.duration();
        sleep_until(deadline - endpoint.timeout.duration() / 5).await;
        let is_connected = checks_connection
            && matches!(timeout_at(deadline, connect(settings, endpoint)).await, Ok(Some(_)));
        sleep_until(deadline).await;
        let error = FetchError::unreachable(endpoint, "context deadline exceeded");
        FetchError { is_unreachable: !is_connected, ..error }
    };
    tokio::select! {
        biased;
        answer = answer => answer,
        error = timeout => Err(error),
    }
}

/// Opens a new connection to the target or its proxy. The scrape request itself cannot detect a firewall, because it may reuse an existing
/// connection.
async fn connect(settings: &JobSettings, endpoint: &Endpoint) -> Option<TcpStream> {
    let url = Url::parse(&endpoint.url).ok().filter(|url| url.authority() != OWN_PROBER)?;
    let proxies = Proxies::new(&settings.config.client_options()).ok()?;
    let url = proxies.of(&url).unwrap_or(&url);
    TcpStream::connect(format!("{}:{}", url.host_str()?, url.port_or_known_default()?)).await.ok()
}

async fn probe(prober: &dyn OwnProber, url: &Url, endpoint: &Endpoint) -> Result<Answer, FetchError> {
    let [module, target] = ["module", "target"].map(|key| {
        url.query_pairs().find(|(name, _)| name == key).map(|(_, value)| value).unwrap_or_default()
    });
    let text = prober.probe(&module, &target, endpoint.timeout.duration()).await;
    let text = text.map_err(|error| FetchError::new(error.to_string()))?;
    Ok(Answer { body: text.into_bytes(), format: ExpositionFormat::Text })
}

async fn exchange(
    settings: &JobSettings,
    endpoint: &Endpoint,
    client: &HttpClient,
) -> Result<Answer, FetchError> {
    let failed = |reason: String| FetchError::unreachable(endpoint, &reason);
    let encoding = if settings.config.enable_compression { "gzip" } else { "identity" };
    let timeout = endpoint.timeout.duration().as_secs_f64().to_string();
    let request = client.request(Method::GET, &endpoint.url).map_err(|error| failed(error.to_string()))?;
    let request = request
        .header(ACCEPT, &settings.accept)
        .header(ACCEPT_ENCODING, encoding)
        .header("x-prometheus-scrape-timeout-seconds", timeout);
    let mut response = client.send(request).await.map_err(|error| failed(error.to_string()))?;
    if response.status() != reqwest::StatusCode::OK {
        return Err(FetchError::new(format!("server returned HTTP status {}", response.status())));
    }
    let limit = settings.body_bytes_max;
    let mut body = Vec::new();
    while let Some(chunk) = next_chunk(&mut response).await.map_err(|error| failed(reason(error)))? {
        if (body.len() + chunk.len()) as u64 > limit {
            return Err(FetchError::too_large(limit));
        }
        body.extend_from_slice(&chunk);
    }
    let header = |name| text_of(response.headers(), name);
    if header(CONTENT_ENCODING).eq_ignore_ascii_case("gzip") {
        body = decompress(Encoding::Gzip, &body, limit).map_err(|error| match error.error.kind() {
            base::ErrorKind::Limit => FetchError::too_large(limit),
            _ => FetchError::new(error.error.to_string()),
        })?;
    }
    let format =
        ExpositionFormat::from_content_type(header(CONTENT_TYPE)).unwrap_or(settings.fallback_format);
    // Windows programs write a byte order mark, which would become part of the first metric's name.
    if body.starts_with(BYTE_ORDER_MARK) && !header(CONTENT_TYPE).contains("protobuf") {
        body.drain(..BYTE_ORDER_MARK.len());
    }
    Ok(Answer { body, format })
}

fn text_of(headers: &HeaderMap, name: HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
