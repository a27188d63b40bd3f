//! Requests to a provider, and the meaning of its errors.

use super::endpoints::Endpoints;
use super::settings::client_options;
use crate::providers::profile::Failure;
use base::{Error, Result};
use config::sign_in::OidcConfig;
use network::HttpClient;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::{Method, RequestBuilder, StatusCode, header};
use serde_json::Value;
use std::time::Duration;

/// Timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(8);

/// Maximum size of a response.
const RESPONSE_BYTES_MAX: usize = 512 << 10;

/// Maximum number of characters of a provider's error that are quoted in messages.
const ERROR_CHARS_MAX: usize = 300;

/// Characters that are escaped in the client's credentials (RFC 6749, 2.3.1).
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Errors that concern the provider or this server's registration, and not a person.
const IMPERSONAL_ERRORS: [&str; 5] =
    ["", "invalid_client", "unauthorized_client", "server_error", "temporarily_unavailable"];

const RATE_LIMITED: &str = "the identity provider answers with status 429; raise its rate limit for this client, which sends two \
    requests about every 40 s for each active person";

/// A response of the userinfo endpoint.
pub enum Userinfo {
    Plain(Value),
    /// A JWT whose signature is not verified yet.
    Signed(String),
}

/// A response of the token endpoint. Missing tokens are empty.
pub struct TokenResponse {
    pub id_token: String,
    pub access_token: String,
    pub refresh_token: String,
}

/// The HTTP client for a provider.
#[derive(Clone)]
pub struct ProviderClient(HttpClient);

impl ProviderClient {
    pub fn new(config: &OidcConfig) -> Result<Self> {
        HttpClient::new(&client_options(config), Some(TIMEOUT)).map(Self)
    }

    /// Reads a public JSON object.
    pub async fn document(&self, url: &str) -> Result<Value> {
        match self.send(self.0.request(Method::GET, url)?).await? {
            (StatusCode::OK, body) if body.is_object() => Ok(body),
            (status, _) => Err(Error::unavailable(format!(
                "{url} answers with status {status} instead of a JSON document"
            ))),
        }
    }

    /// Checks that `url` answers in time, with any status but 429.
    pub async fn check_answers(&self, url: &str) -> Result<()> {
        self.send(self.0.request(Method::GET, url)?).await.map(drop)
    }

    /// Sends `form` to the token endpoint.
    pub async fn tokens(
        &self,
        config: &OidcConfig,
        endpoints: &Endpoints,
        form: Vec<(&str, &str)>,
    ) -> Result<TokenResponse, Failure> {
        let (status, body) = self.post(config, endpoints, &endpoints.token_endpoint, form).await?;
        let [id_token, access_token, refresh_token] = ["id_token", "access_token", "refresh_token"]
            .map(|key| body[key].as_str().unwrap_or_default().to_owned());
        if status != StatusCode::OK || (id_token.is_empty() && access_token.is_empty()) {
            return Err(token_failure(status, &body));
        }
        Ok(TokenResponse { id_token, access_token, refresh_token })
    }

    /// Revokes `refresh_token`, if the provider has an endpoint for that.
    pub async fn revoke(
        &self,
        config: &OidcConfig,
        endpoints: &Endpoints,
        refresh_token: &str,
    ) -> Result<(), Failure> {
        let Some(url) = endpoints.revocation() else { return Ok(()) };
        let form = vec![("token", refresh_token), ("token_type_hint", "refresh_token")];
        let (status, body) = self.post(config, endpoints, url, form).await?;
        if status.is_success() { Ok(()) } else { Err(token_failure(status, &body)) }
    }

    /// Reads the claims of the owner of `access_token`.
    pub async fn userinfo(&self, url: &str, access_token: &str) -> Result<Userinfo, Failure> {
        let request = self.0.request(Method::GET, url)?.bearer_auth(access_token);
        let (status, body) = self.send_for_text(request).await?;
        let text = format!("the provider's userinfo endpoint answers with status {status} and no claims");
        match (status.as_u16(), serde_json::from_str::<Value>(&body)) {
            (200, Ok(claims)) if claims.is_object() => Ok(Userinfo::Plain(claims)),
            (200, _) if body.split('.').count() == 3 => Ok(Userinfo::Signed(body.trim().to_owned())),
            (200 | 400 | 401 | 403, _) => Err(Failure::Rejected(text)),
            _ => Err(Failure::Unavailable(text)),
        }
    }

    /// Sends `form` to `url`, with the credentials of this server.
    async fn post(
        &self,
        config: &OidcConfig,
        endpoints: &Endpoints,
        url: &str,
        form: Vec<(&str, &str)>,
    ) -> Result<(StatusCode, Value)> {
        let secret = network::secret(config.client_secret.reveal(), &config.client_secret_file)?;
        let mut request = self.0.request(Method::POST, url)?;
        let mut form = form;
        if secret.is_empty() || endpoints.wants_secret_in_form() {
            form.push(("client_id", &config.client_id));
            form.extend((!secret.is_empty()).then_some(("client_secret", &*secret)));
        } else {
            let [user, password] =
                [&config.client_id, &secret].map(|text| utf8_percent_encode(text, ESCAPED));
            request = request.basic_auth(user, Some(password));
        }
        self.send(request.form(&form)).await
    }

    /// Returns the status and the body, which is null unless it is JSON.
    async fn send(&self, request: RequestBuilder) -> Result<(StatusCode, Value)> {
        let (status, body) = self.send_for_text(request).await?;
        Ok((status, serde_json::from_str(&body).unwrap_or_default()))
    }

    async fn send_for_text(&self, request: RequestBuilder) -> Result<(StatusCode, String)> {
        let failed = |error| Error::unavailable(format!("the identity provider does not answer: {error}"));
        let response =
            self.0.send(request.header(header::ACCEPT, "application/json")).await.map_err(failed)?;
        let status = response.status();
        if status == StatusCode::TOO_MANY_REQUESTS {
            return Err(Error::unavailable(RATE_LIMITED));
        }
        let body = network::read_body(response, RESPONSE_BYTES_MAX).await.map_err(failed)?;
        Ok((status, std::str::from_utf8(&body).unwrap_or_default().to_owned()))
    }
}

fn token_failure(status: StatusCode, body: &Value) -> Failure {
    let [code, description] =
        ["error", "error_description"].map(|key| body[key].as_str().unwrap_or_default());
    let details: String = format!("{code} {description}").chars().take(ERROR_CHARS_MAX).collect();
    let text = format!("the identity provider answers with status {} {details}", status.as_u16())
        .trim_end()
        .to_owned();
    match status.as_u16() {
        400 | 401 | 403 if !IMPERSONAL_ERRORS.contains(&code) => Failure::Rejected(text),
        // Dex returns this error for a removed user, but also while its upstream directory is down.
        500 if matches!(code, "invalid_request" | "invalid_grant") => Failure::Unconfirmed(text),
        _ => Failure::Unavailable(text),
    }
}
