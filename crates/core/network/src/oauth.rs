//! Fetches OAuth 2.0 tokens with the client credentials grant.

use crate::body::read_body;
use crate::connector::Connector;
use crate::expiring::{ANSWER_BYTES_MAX, Expiring, parse_token};
use crate::firewall::Firewall;
use crate::texts::secret;
use base::{Error, Result};
use config::client::{ClientOptions, OAuth2Config};
use futures_util::future::BoxFuture;
use reqwest::{Method, Url};
use std::time::Duration;

/// Timeout of a token request.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Gets tokens, and keeps each while it is valid.
pub struct TokenSource {
    config: OAuth2Config,
    connector: Connector,
    current: Expiring<String>,
}

impl TokenSource {
    /// Tokens for the client in `config`. Sends no request.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for missing keys, and for files and options that cannot be used.
    pub fn new(config: &OAuth2Config) -> Result<Self> {
        Self::behind(&Firewall::default(), config)
    }

    pub(crate) fn behind(firewall: &Firewall, config: &OAuth2Config) -> Result<Self> {
        let connector = Connector::behind(firewall, &Self::options(config)?, Some(TIMEOUT))?;
        Ok(Self { config: config.clone(), connector, current: Expiring::default() })
    }

    pub(crate) fn check(config: &OAuth2Config) -> Result<()> {
        Connector::check(&Self::options(config)?)
    }

    /// Options of the requests for tokens.
    fn options(config: &OAuth2Config) -> Result<ClientOptions> {
        if config.client_id.is_empty() || config.token_url.is_empty() {
            return Err(Error::invalid("oauth2 requires client_id and token_url"));
        }
        Ok(ClientOptions {
            tls_config: config.tls_config.clone(),
            proxy_url: config.proxy_url.clone(),
            no_proxy: config.no_proxy.clone(),
            proxy_from_environment: config.proxy_from_environment,
            proxy_connect_header: config.proxy_connect_header.clone(),
            ..ClientOptions::default()
        })
    }

    /// A valid token.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if the server gives none.
    pub fn token(&self) -> BoxFuture<'_, Result<String>> {
        Box::pin(async move { self.current.get(self.fetch()).await })
    }

    /// Records that a server rejected the token, for example because the server rotated its keys or the token was revoked.
    pub async fn note_refusal(&self) {
        self.current.clear_if_old().await;
    }

    async fn fetch(&self) -> Result<(String, Duration)> {
        let config = &self.config;
        let secret = secret(config.client_secret.reveal(), &config.client_secret_file)?;
        let mut form = vec![("grant_type".to_owned(), "client_credentials".to_owned())];
        if !config.scopes.is_empty() {
            form.push(("scope".to_owned(), config.scopes.join(" ")));
        }
        form.extend(config.endpoint_params.clone());
        let request = || self.connector.request(Method::POST, &config.token_url);
        let failed = |text: String| Error::unavailable(format!("cannot get a token of OAuth 2.0: {text}"));
        // RFC 6749, section 2.3.1 requires the client ID and the secret to be form-encoded.
        let id = escaped(&config.client_id);
        let escaped_secret = escaped(&secret);
        let unsent = |error: Error| Error::new(error.kind(), failed(error.to_string()).message());
        let first = request()?.basic_auth(id, Some(escaped_secret)).form(&form);
        let mut response = self.connector.send(first).await.map_err(unsent)?;
        if response.status().is_client_error() {
            // Some servers want the credentials in the form.
            form.push(("client_id".to_owned(), config.client_id.clone()));
            form.push(("client_secret".to_owned(), secret));
            response = self.connector.send(request()?.form(&form)).await.map_err(unsent)?;
        }
        if !response.status().is_success() {
            return Err(failed(format!("status {}", response.status())));
        }
        let answer =
            read_body(response, ANSWER_BYTES_MAX).await.map_err(|error| failed(error.to_string()))?;
        parse_token(&String::from_utf8_lossy(&answer))
    }
}

/// Form-encodes `text`.
fn escaped(text: &str) -> String {
    let url = Url::parse_with_params("http://form/", [("", text)]).ok();
    url.and_then(|url| Some(url.query()?.strip_prefix('=')?.to_owned())).unwrap_or_default()
}
