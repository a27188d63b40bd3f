//! The endpoints that a provider announces.

use super::settings::protected_url;
use base::{Error, Result};
use serde::Deserialize;

/// The fields of `/.well-known/openid-configuration` that are used here.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Endpoints {
    issuer: String,
    pub authorization_endpoint: String,
    pub token_endpoint: String,
    userinfo_endpoint: Option<String>,
    revocation_endpoint: Option<String>,
    pub jwks_uri: String,
    pub scopes_supported: Vec<String>,
    token_endpoint_auth_methods_supported: Vec<String>,
}

impl Endpoints {
    /// Whether the client secret must be sent in the form body instead of the `Authorization` header.
    pub fn wants_secret_in_form(&self) -> bool {
        let offers =
            |name: &str| self.token_endpoint_auth_methods_supported.iter().any(|method| method == name);
        offers("client_secret_post") && !offers("client_secret_basic")
    }

    /// The userinfo endpoint. Entra's is left out: it has no groups, and rejects access tokens for other APIs than Graph.
    pub fn userinfo(&self) -> Option<&str> {
        self.userinfo_endpoint
            .as_deref()
            .filter(|url| !url.is_empty() && !url.starts_with("https://graph.microsoft."))
    }

    /// The endpoint that revokes tokens (RFC 7009), if a token can be sent there safely.
    pub fn revocation(&self) -> Option<&str> {
        self.revocation_endpoint.as_deref().filter(|url| protected_url(url).is_some())
    }

    /// Whether the provider is Keycloak. Its configuration names no product, but its paths are fixed.
    pub fn is_keycloak(&self) -> bool {
        self.authorization_endpoint.ends_with("/protocol/openid-connect/auth")
    }

    /// Whether the provider is Dex, whose paths are fixed too.
    pub fn is_dex(&self) -> bool {
        let issuer = self.issuer.trim_end_matches('/');
        [(&self.authorization_endpoint, "/auth"), (&self.token_endpoint, "/token"), (&self.jwks_uri, "/keys")]
            .iter()
            .all(|(url, path)| url.strip_prefix(issuer) == Some(path))
    }

    /// Checks that the provider is `issuer`, and that its authorization, token, key and userinfo endpoints
    /// use HTTPS or are on this host.
    pub fn check(&self, issuer: &str) -> Result<()> {
        if self.issuer != issuer {
            let advice = if self.issuer.contains("{tenantid}") {
                "use the address of your own Entra tenant"
            } else {
                "both must be equal, including a slash at the end"
            };
            return Err(Error::unavailable(format!(
                "the provider calls itself {:?}, but trefoil.sign_in.oidc.issuer is {issuer:?}; {advice}",
                self.issuer
            )));
        }
        let urls = [&*self.authorization_endpoint, &self.token_endpoint, &self.jwks_uri];
        match urls.into_iter().chain(self.userinfo()).find(|url| protected_url(url).is_none()) {
            Some(url) => Err(Error::unavailable(format!(
                "the provider names the endpoint {url:?}, which is no https:// URL"
            ))),
            None => Ok(()),
        }
    }
}
