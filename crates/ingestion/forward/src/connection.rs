//! Requests of remote write to one server.

use crate::version::Version;
use base::Result;
use config::scrape::RemoteWriteConfig;
use connect::{HttpClient, IdentityOptions};
use model::BoxFuture;
use outbox::Answer;
use reqwest::header;
use wire::prometheus::encode::v2;

/// Sends requests with the address, credentials and headers of the settings.
#[derive(Clone)]
pub struct Connection {
    config: RemoteWriteConfig,
    client: HttpClient,
}

impl Connection {
    /// Reads the settings. Connects later.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`].
    pub fn new(config: &RemoteWriteConfig) -> Result<Self> {
        let options = config.client_options();
        let identity = IdentityOptions {
            sigv4: config.sigv4.as_ref(),
            azuread: config.azuread.as_ref(),
            google_iam: config.google_iam.as_ref(),
        };
        let client = HttpClient::new(&options, None)?.with_identity(identity.open(&options)?);
        // Only to check the URL and the headers.
        let _ = client.push(&config.url)?;
        Ok(Self { config: config.clone(), client })
    }

    /// Sends a compressed message of `version`.
    ///
    /// # Errors
    /// There is no answer.
    pub fn post(&self, version: Version, body: Vec<u8>) -> BoxFuture<'_, Result<Answer>> {
        Box::pin(async move {
            let (content_type, version) = match version {
                Version::V1 => ("application/x-protobuf", "0.1.0"),
                Version::V2 => (v2::CONTENT_TYPE, "2.0.0"),
            };
            let mut request = self
                .client
                .push(&self.config.url)?
                .header(header::CONTENT_TYPE, content_type)
                .header(header::CONTENT_ENCODING, "snappy")
                .header("X-Prometheus-Remote-Write-Version", version)
                .timeout(self.config.remote_timeout.duration())
                .body(body);
            for (name, value) in &self.config.headers {
                request = request.header(name, value);
            }
            Ok(Answer::read(self.client.send(request).await?).await)
        })
    }
}
