//! An OpenID Connect relying party: the authorization code flow with PKCE, token refresh, and verification of
//! access tokens from clients.
//!
//! A sign-in sends the browser to `authorization_url`. `redeem` then exchanges the callback's code for
//! tokens, verifies the ID token, and merges its claims with the userinfo response into a `Profile`. It also
//! returns a `Grant`, which the caller stores. With that grant, `renew` later checks that the person still
//! exists and reads their current groups, and `revoke` gives the grant up.

mod claim_path;
mod claims;
mod discovery;
mod endpoints;
mod http;
mod scopes;
mod settings;
mod warnings;

pub use claims::{Claims, KeySet};
pub use settings::{check, is_google};

use crate::providers::profile::{Failure, Profile};
use aws_lc_rs::digest;
use base::unit::SECOND_NS;
use base::{Clock, Error, Result};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use config::sign_in::OidcConfig;
use discovery::{Discovery, Metadata};
use http::{ProviderClient, Userinfo};
use reqwest::Url;
use serde::{Deserialize, Serialize};
use warnings::Warnings;

/// The random values of one sign-in, which the browser keeps between its start and its callback.
#[derive(Clone, Serialize, Deserialize)]
pub struct Challenge {
    /// Ties the callback to the browser.
    pub state: String,
    /// Ties the ID token to this sign-in.
    pub nonce: String,
    /// Ties the code to this sign-in (RFC 7636).
    pub verifier: String,
    #[serde(flatten)]
    pub attempt: Attempt,
}

/// Adjustments to the authorization request, based on the provider's earlier responses during the same sign-in.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Attempt {
    /// Whether the provider should prompt for consent. Some providers issue no refresh token otherwise.
    pub asks_consent: bool,
    /// How many times the provider has responded with `invalid_scope`.
    pub scope_rejections: usize,
}

/// A verified access token.
pub struct AccessToken {
    pub profile: Profile,
    /// The token is rejected from this time onwards, in Unix nanoseconds.
    pub end_ns: i64,
    /// The entries of `access_token_audiences` that it names.
    pub audiences: Vec<String>,
    pub scopes: Vec<String>,
}

/// The tokens with which the provider can later be queried about a person.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Grant {
    /// Empty if the provider has issued none.
    pub refresh_token: String,
    /// Stored only if there is no refresh token.
    access_token: String,
    /// Groups of the last ID token that the userinfo endpoint does not report.
    token_groups: Vec<String>,
    /// Whether the last ID token had any group.
    #[serde(default)]
    token_had_groups: bool,
    /// Expiry time of the last ID token, Unix nanoseconds.
    token_expires_ns: i64,
}

/// A client for one OIDC provider. The provider is contacted only on demand, so the server can start while the provider is down.
pub struct Provider {
    config: OidcConfig,
    redirect_uri: String,
    client: ProviderClient,
    discovery: Discovery,
    warnings: Warnings,
    clock: Clock,
}

impl Provider {
    /// Creates a client for `config`. The provider sends browsers back to `redirect_uri`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for unusable TLS or proxy settings.
    pub fn new(config: &OidcConfig, redirect_uri: String, clock: Clock) -> Result<Self> {
        let client = ProviderClient::new(config)?;
        let discovery = Discovery::new(&config.issuer, client.clone(), clock.clone());
        let warnings = Warnings::new(clock.clone());
        Ok(Self { config: config.clone(), redirect_uri, client, discovery, warnings, clock })
    }

    /// Reads the provider's endpoints and keys, and returns the scopes that other clients need for an access token with groups.
    ///
    /// # Errors
    /// The provider is down, or describes another issuer.
    pub async fn scopes(&self) -> Result<Vec<String>> {
        Ok(scopes::for_other_clients(&self.config, &self.discovery.metadata().await?.endpoints))
    }

    /// The scopes of the sign-in with `challenge`.
    async fn requested_scopes(&self, challenge: &Challenge) -> Result<Vec<String>> {
        let mut attempts = scopes::attempts(&self.config, &self.discovery.metadata().await?.endpoints);
        attempts.truncate(challenge.attempt.scope_rejections + 1);
        Ok(attempts.pop().unwrap_or_default())
    }

    /// Whether a sign-in leaves the person's earlier refresh tokens valid. Dex keeps only one for each person and client.
    ///
    /// # Errors
    /// The provider is down, or describes another issuer.
    pub async fn keeps_several_grants(&self) -> Result<bool> {
        Ok(!self.discovery.metadata().await?.endpoints.is_dex())
    }

    /// Whether the sign-in with `challenge` asks for a refresh token.
    pub async fn asks_for_refresh_token(&self, challenge: &Challenge) -> bool {
        let scopes = self.requested_scopes(challenge).await.unwrap_or_default();
        is_google(&self.config) || scopes.iter().any(|scope| scope == scopes::OFFLINE_ACCESS)
    }

    /// The next attempt, after the provider has answered the sign-in with `challenge` with `invalid_scope`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if no scope can be left out.
    pub async fn attempt_with_fewer_scopes(&self, challenge: &Challenge) -> Result<Attempt> {
        let attempts = scopes::attempts(&self.config, &self.discovery.metadata().await?.endpoints);
        let rejected = self.requested_scopes(challenge).await?.join(" ");
        let problem = format!("the identity provider answers invalid_scope to the scopes {rejected:?}");
        let advice = format!(
            "permit them for the client {:?}, or list only permitted ones in trefoil.sign_in.oidc.scopes",
            self.config.client_id
        );
        let scope_rejections = challenge.attempt.scope_rejections + 1;
        let Some(next) = attempts.get(scope_rejections) else {
            let text = format!("{problem}; {advice}");
            self.warnings.log(&rejected, &text);
            return Err(Error::invalid(text));
        };
        let text = format!("{problem}, so the sign-in goes on with {:?}; {advice}", next.join(" "));
        self.warnings.log(&rejected, &text);
        Ok(Attempt { scope_rejections, ..challenge.attempt })
    }

    /// The page of the provider at which a browser begins the sign-in with `challenge`.
    ///
    /// # Errors
    /// The errors of [`Provider::scopes`].
    pub async fn authorization_url(&self, challenge: &Challenge) -> Result<String> {
        let metadata = self.discovery.metadata().await?;
        let scopes = self.requested_scopes(challenge).await?;
        let mut url = Url::parse(&metadata.endpoints.authorization_endpoint).map_err(|error| {
            Error::unavailable(format!("the provider's authorization_endpoint is invalid: {error}"))
        })?;
        let hash =
            BASE64_URL_SAFE_NO_PAD.encode(digest::digest(&digest::SHA256, challenge.verifier.as_bytes()));
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.config.client_id)
            .append_pair("redirect_uri", &self.redirect_uri)
            .append_pair("scope", &scopes.join(" "))
            .append_pair("state", &challenge.state)
            .append_pair("nonce", &challenge.nonce)
            .append_pair("code_challenge", &hash)
            .append_pair("code_challenge_method", "S256")
            .extend_pairs(challenge.attempt.asks_consent.then_some(("prompt", "consent")))
            // Google uses this parameter instead of the `offline_access` scope.
            .extend_pairs(is_google(&self.config).then_some(("access_type", "offline")));
        Ok(url.into())
    }

    /// Exchanges the `code` of a callback for the person and a grant.
    ///
    /// # Errors
    /// The provider rejects the code or is down, or its ID token is not valid for this sign-in.
    pub async fn redeem(&self, code: &str, challenge: &Challenge) -> Result<(Profile, Grant), Failure> {
        let metadata = self.discovery.metadata().await?;
        let form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &self.redirect_uri),
            ("code_verifier", &challenge.verifier),
        ];
        let response = self.client.tokens(&self.config, &metadata.endpoints, form).await?;
        let claims = self.verify_id_token(&response.id_token).await?;
        if claims.text("nonce") != challenge.nonce {
            return Err(Failure::Unconfirmed("the ID token has the nonce of another sign-in".to_owned()));
        }
        let mut grant = Grant { refresh_token: response.refresh_token, ..Grant::default() };
        let profile = self.profile(&metadata, &claims, &response.access_token, &mut grant).await?;
        if grant.refresh_token.is_empty() {
            grant.access_token = response.access_token;
        }
        Ok((profile, grant))
    }

    /// Checks that the provider responds at all. A provider that hangs may rotate a refresh token after [`Provider::renew`] has timed out,
    /// and the new token would be lost.
    ///
    /// # Errors
    /// The provider is down, or does not answer in time.
    pub async fn check_answers(&self) -> Result<()> {
        self.client.check_answers(&self.discovery.url()).await
    }

    /// Asks whether `subject` still exists, and with which groups. The name in the result is empty if the provider has not repeated it.
    ///
    /// The caller must store `grant` even after an error or a cancellation: the provider may have replaced its refresh token.
    ///
    /// # Errors
    /// See [`Failure`].
    pub async fn renew(&self, subject: &str, grant: &mut Grant) -> Result<Profile, Failure> {
        let metadata = self.discovery.metadata().await?;
        if grant.refresh_token.is_empty() {
            return self.profile_without_id_token(&metadata, subject, &grant.access_token, grant).await;
        }
        let form = vec![("grant_type", "refresh_token"), ("refresh_token", &*grant.refresh_token)];
        let response = self.client.tokens(&self.config, &metadata.endpoints, form).await?;
        if !response.refresh_token.is_empty() {
            grant.refresh_token = response.refresh_token;
        }
        if response.id_token.is_empty() {
            return self.profile_without_id_token(&metadata, subject, &response.access_token, grant).await;
        }
        let claims = self.verify_id_token(&response.id_token).await?;
        claims.check_subject(subject)?;
        self.profile(&metadata, &claims, &response.access_token, grant).await
    }

    /// Tells the provider that `grant` is no longer needed. Some providers then end all grants of that person for this client.
    ///
    /// # Errors
    /// The provider is down, or rejects the request.
    pub async fn revoke(&self, grant: &Grant) -> Result<(), Failure> {
        // Google would also revoke the person's tokens for all other clients of the same project.
        if grant.refresh_token.is_empty() || is_google(&self.config) {
            return Ok(());
        }
        let metadata = self.discovery.metadata().await?;
        self.client.revoke(&self.config, &metadata.endpoints, &grant.refresh_token).await
    }

    /// Verifies an access token in the form of a JWT.
    ///
    /// # Errors
    /// The token is no valid bearer token for `access_token_audiences`, or the provider's keys cannot be read.
    pub async fn verify_access_token(&self, token: &str) -> Result<AccessToken, Failure> {
        let claims = self.verify(token, &self.config.access_token_audiences).await?;
        claims.check_is_bearer_token()?;
        let named = claims.texts("aud");
        let mut audiences = self.config.access_token_audiences.clone();
        audiences.retain(|audience| named.contains(&audience.as_str()));
        Ok(AccessToken {
            profile: self.read_profile(&claims),
            end_ns: self.end_ns(&claims),
            audiences,
            scopes: claims.scopes(),
        })
    }

    /// Builds the profile from `claims`, and logs a warning for each claim whose groups cannot be read.
    fn read_profile(&self, claims: &Claims) -> Profile {
        for (path, problem) in claims.shape_problems(&self.config) {
            self.warnings.log(path, &problem);
        }
        claims.profile(&self.config)
    }

    async fn verify_id_token(&self, token: &str) -> Result<Claims, Failure> {
        let claims = self.verify(token, std::slice::from_ref(&self.config.client_id)).await?;
        let party = claims.text("azp");
        if !party.is_empty() && party != self.config.client_id {
            return Err(Failure::Unconfirmed(format!("the ID token was issued to the client {party:?}")));
        }
        Ok(claims)
    }

    async fn verify(&self, token: &str, audiences: &[String]) -> Result<Claims, Failure> {
        let claims = self.verify_signature(token).await?;
        claims.check(&self.config, audiences, self.clock.now_ns() / SECOND_NS)?;
        Ok(claims)
    }

    async fn verify_signature(&self, token: &str) -> Result<Claims, Failure> {
        let metadata = self.discovery.metadata().await?;
        let claims = match metadata.keys.verify(token)? {
            Some(claims) => Some(claims),
            // The provider may have rotated its keys.
            None => self.discovery.reload().await?.keys.verify(token)?,
        };
        claims.ok_or_else(|| Failure::Unconfirmed("no key of the provider has signed the token".to_owned()))
    }

    /// The time from which a token with `claims` is rejected: its `exp` plus the permitted clock skew, in
    /// Unix nanoseconds.
    fn end_ns(&self, claims: &Claims) -> i64 {
        claims.seconds("exp").unwrap_or(0).saturating_mul(SECOND_NS).saturating_add(self.config.clock_skew.0)
    }

    /// Merges a fresh ID token with the userinfo response. Some providers report the name and the groups only in the userinfo.
    async fn profile(
        &self,
        metadata: &Metadata,
        claims: &Claims,
        access_token: &str,
        grant: &mut Grant,
    ) -> Result<Profile, Failure> {
        let mut profile = self.read_profile(claims);
        let info = match self.userinfo(metadata, &profile.subject, access_token).await {
            Ok(info) => info.unwrap_or_default(),
            Err(failure @ Failure::Unconfirmed(_)) => return Err(failure),
            // Fail only if the groups can come from the userinfo alone. If the previous ID token had groups and this one has
            // none, their removal takes effect even while the userinfo endpoint is down.
            Err(failure @ Failure::Unavailable(_))
                if profile.groups.is_empty() && !grant.token_had_groups =>
            {
                return Err(failure);
            }
            Err(failure) => Profile {
                warning: format!("Some of your groups may be missing: {failure}."),
                ..Profile::default()
            },
        };
        grant.token_had_groups = !profile.groups.is_empty();
        // Remember the groups that only the ID token reports. `profile_without_id_token` reuses them until
        // that token expires.
        profile.groups.retain(|group| !info.groups.contains(group));
        grant.token_groups.clone_from(&profile.groups);
        grant.token_expires_ns = self.end_ns(claims);
        profile.groups.extend(info.groups);
        for (text, other) in [(&mut profile.name, info.name), (&mut profile.warning, info.warning)] {
            if text.is_empty() {
                *text = other;
            }
        }
        Ok(profile)
    }

    /// Queries only the userinfo endpoint. If the profile depends on claims of the last ID token, it is rejected once that token
    /// has expired.
    async fn profile_without_id_token(
        &self,
        metadata: &Metadata,
        subject: &str,
        access_token: &str,
        grant: &Grant,
    ) -> Result<Profile, Failure> {
        let info = self.userinfo(metadata, subject, access_token).await?;
        let needs_token = info.is_none() || !grant.token_groups.is_empty();
        if needs_token && grant.token_expires_ns <= self.clock.now_ns() {
            return Err(Failure::Rejected(
                "the ID token has expired, and the provider does not renew it".to_owned(),
            ));
        }
        let mut profile =
            info.unwrap_or_else(|| Profile { subject: subject.to_owned(), ..Profile::default() });
        profile.groups.extend_from_slice(&grant.token_groups);
        Ok(profile)
    }

    async fn userinfo(
        &self,
        metadata: &Metadata,
        subject: &str,
        access_token: &str,
    ) -> Result<Option<Profile>, Failure> {
        let Some(url) = metadata.endpoints.userinfo() else { return Ok(None) };
        let claims = match self.client.userinfo(url, access_token).await? {
            Userinfo::Plain(claims) => Claims::from(claims),
            // A response that cannot be verified counts as missing, so the ID token still admits the person.
            Userinfo::Signed(token) => {
                self.verify_signature(&token).await.map_err(|failure| match failure {
                    Failure::Unconfirmed(text) => {
                        Failure::Rejected(format!("the provider's signed userinfo cannot be used: {text}"))
                    }
                    other => other,
                })?
            }
        };
        claims.check_subject(subject)?;
        Ok(Some(self.read_profile(&claims)))
    }
}
