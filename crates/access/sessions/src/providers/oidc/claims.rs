//! Signed tokens and their claims. `jsonwebtoken` verifies signatures; the claims are checked here, against an injected time and with
//! errors that name the values.

use super::claim_path::ClaimValues;
use super::settings::is_google;
use crate::providers::profile::{Failure, Profile};
use base::unit::SECOND_NS;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use config::sign_in::OidcConfig;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation};
use serde::Deserialize as _;
use serde_json::Value;

/// Maximum number of a provider's keys that are used.
const KEYS_MAX: usize = 64;

/// Maximum size of a token.
const TOKEN_BYTES_MAX: usize = 64 << 10;

/// The asymmetric signature algorithms of `jsonwebtoken`.
const ALGORITHMS: [&str; 9] =
    ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA"];

/// Claims that can supply the display name, in order of preference.
const NAME_CLAIMS: [&str; 3] = ["preferred_username", "email", "name"];

const GROUP_OVERAGE: &str = "The identity provider has left out your groups, as Entra does for members of more than 200. Ask an \
    administrator to assign app roles, or to send only the groups that are assigned to this application.";

/// The public keys of a provider, each with its id.
pub struct KeySet(Vec<(Option<String>, DecodingKey)>);

impl KeySet {
    /// Takes the signing keys of a JWK set. Encryption keys and keys of unknown types are skipped.
    pub fn parse(set: &Value) -> Self {
        let parse = |key: &Value| {
            let jwk = Jwk::deserialize(key).ok().filter(|_| key["use"] != "enc")?;
            // Skip symmetric keys: the key set is public, and anyone who can read such a key can sign with it.
            let key = DecodingKey::from_jwk(&jwk).ok().filter(|key| key.family() != AlgorithmFamily::Hmac)?;
            Some((jwk.common.key_id, key))
        };
        Self(set["keys"].as_array().into_iter().flatten().filter_map(parse).take(KEYS_MAX).collect())
    }

    /// Verifies the signature of `token` and returns its claims, which the caller must still check. Returns
    /// `None` if none of the keys has signed the token.
    ///
    /// # Errors
    /// The token is too large, or is not a JWT with an asymmetric signature.
    pub fn verify(&self, token: &str) -> Result<Option<Claims>, Failure> {
        let header =
            (token.len() <= TOKEN_BYTES_MAX).then(|| jsonwebtoken::decode_header(token).ok()).flatten();
        let Some(header) = header.filter(|header| header.alg.family() != AlgorithmFamily::Hmac) else {
            return invalid(match algorithm_of(token) {
                Some(name) if !ALGORITHMS.contains(&name.as_str()) => format!(
                    "the token's signature algorithm {name:?} is not supported; let the provider use one of {}",
                    ALGORITHMS.join(", ")
                ),
                _ => format!("the token is no JWT of at most {TOKEN_BYTES_MAX} bytes"),
            });
        };
        // Verify only the signature here. `Claims::check` checks the expiry time and the audience.
        let mut validation = Validation::new(header.alg);
        validation.required_spec_claims.clear();
        (validation.validate_exp, validation.validate_aud) = (false, false);
        let mut keys = self.0.iter().filter(|(id, key)| {
            key.family() == header.alg.family() && (header.kid.is_none() || header.kid == *id)
        });
        Ok(keys
            .find_map(|(_, key)| jsonwebtoken::decode(token, key, &validation).ok())
            .map(|data| Claims(data.claims)))
    }
}

/// The claims of a token or of the userinfo endpoint.
pub struct Claims(Value);

impl From<Value> for Claims {
    fn from(claims: Value) -> Self {
        Self(claims)
    }
}

impl Claims {
    /// The string claim `name`; empty if it is missing or not a string.
    pub(super) fn text(&self, name: &str) -> &str {
        self.0[name].as_str().unwrap_or_default()
    }

    /// A claim that is a time, in Unix seconds.
    pub(super) fn seconds(&self, name: &str) -> Option<i64> {
        self.0[name].as_f64().map(|seconds| seconds as i64)
    }

    /// The texts of the claim at `path`.
    pub(super) fn texts(&self, path: &str) -> Vec<&str> {
        ClaimValues::read(&self.0, path).texts
    }

    /// The scopes of an access token. Entra and Okta call the claim `scp`.
    pub(super) fn scopes(&self) -> Vec<String> {
        let texts = ["scope", "scp"].into_iter().flat_map(|name| self.texts(name));
        texts.flat_map(str::split_whitespace).map(str::to_owned).collect()
    }

    /// Checks issuer, audience, subject, times and `required_claims`. `now_seconds` is a Unix time.
    ///
    /// # Errors
    /// [`Failure::Unconfirmed`], with the claim that is wrong.
    pub fn check(&self, config: &OidcConfig, audiences: &[String], now_seconds: i64) -> Result<(), Failure> {
        let issuer = self.text("iss");
        // Google documents its issuer both with and without `https://`.
        if issuer != config.issuer && !(is_google(config) && issuer == "accounts.google.com") {
            let is_entra_version_1 =
                issuer.starts_with("https://sts.windows.net/") && config.issuer.ends_with("/v2.0");
            let advice = if is_entra_version_1 {
                "; Microsoft Entra issues access tokens of version 1 by default, so set api.requestedAccessTokenVersion to 2 in the \
                 manifest of the API's app registration"
            } else {
                ""
            };
            return invalid(format!(
                "the token has the issuer {issuer:?} instead of {:?}{advice}",
                config.issuer
            ));
        }
        let named = self.texts("aud");
        if !audiences.iter().any(|audience| named.contains(&audience.as_str())) {
            return invalid(format!("the token has the audience {named:?} instead of {audiences:?}"));
        }
        let Some(expires) = self.seconds("exp").filter(|_| !self.text("sub").is_empty()) else {
            return invalid("the token lacks the claim sub or exp".to_owned());
        };
        let skew = config.clock_skew.0 / SECOND_NS;
        // The token is valid from the later of `nbf` (not before) and `iat` (issued at).
        let begins = self.seconds("nbf").max(self.seconds("iat")).unwrap_or(now_seconds);
        let problem = match (now_seconds.saturating_sub(expires), begins.saturating_sub(now_seconds)) {
            (late, _) if late >= skew => format!("has expired {late} s ago"),
            (_, early) if early > skew => format!("is valid only in {early} s"),
            _ => return self.check_required(config),
        };
        invalid(format!(
            "the token {problem}; trefoil.sign_in.oidc.clock_skew lets the clocks differ by {skew} s"
        ))
    }

    pub(super) fn check_subject(&self, subject: &str) -> Result<(), Failure> {
        if self.text("sub") == subject {
            Ok(())
        } else {
            invalid(format!("the provider describes another subject than {subject:?}"))
        }
    }

    /// Checks `required_claims`. A list claim must contain the required value. Numbers and booleans are compared by their JSON text.
    fn check_required(&self, config: &OidcConfig) -> Result<(), Failure> {
        for (path, required) in &config.required_claims {
            let ClaimValues { texts, others, .. } = ClaimValues::read(&self.0, path);
            let found: Vec<String> =
                texts.into_iter().map(str::to_owned).chain(others.iter().map(ToString::to_string)).collect();
            let problem = match found.first() {
                _ if found.contains(required) => continue,
                Some(other) => format!("has the claim {path} with the value {other:.100}"),
                None => format!("lacks the claim {path}"),
            };
            return invalid(format!(
                "the token {problem}, but trefoil.sign_in.oidc.required_claims requires {required}"
            ));
        }
        Ok(())
    }

    /// Rejects tokens that declare another purpose. ID tokens appear in sign-out URLs, and logout tokens go to every client.
    pub(super) fn check_is_bearer_token(&self) -> Result<(), Failure> {
        let has_other_type = matches!(self.text("typ"), "ID" | "Refresh" | "Offline" | "Logout");
        if has_other_type || self.text("token_use") == "id" || self.0.get("events").is_some() {
            return invalid("the token is not an access token".to_owned());
        }
        // A token with a `cnf` claim is valid only together with proof of possession of its key (RFC 7800).
        if self.0["cnf"].is_null() {
            Ok(())
        } else {
            invalid(
                "the token is bound to a key by DPoP or mutual TLS, which this server does not verify; let the provider issue \
                 bearer tokens to this client"
                    .to_owned(),
            )
        }
    }

    /// Whether the provider vouches for the claim `email`. Many providers let users enter any address, so
    /// `email_verified` is required.
    ///
    /// Google verifies an address only once, so a private Google account can keep the address of a former
    /// employer. With Google, the address must therefore also be hosted by Gmail or by a Workspace domain
    /// (the claim `hd`).
    fn has_trusted_email(&self, config: &OidcConfig) -> bool {
        let is_hosted = !self.text("hd").is_empty() || self.text("email").ends_with("@gmail.com");
        self.0["email_verified"] == true && (is_hosted || !is_google(config))
    }

    /// The entries of `groups_claims` that lead to values other than strings, each with a warning for the log.
    pub fn shape_problems<'a>(&self, config: &'a OidcConfig) -> Vec<(&'a str, String)> {
        let problem_of = |path: &'a String| {
            let shape = ClaimValues::read(&self.0, path).unexpected_shape()?;
            let text = format!(
                "the claim {path} has {shape}, which gives no group; each entry of trefoil.sign_in.oidc.groups_claims must lead to \
                 strings, as groups.name does in a list of objects"
            );
            Some((path.as_str(), text))
        };
        config.groups_claims.iter().filter_map(problem_of).collect()
    }

    /// The person whom the claims describe. The name is empty if they have none.
    pub fn profile(&self, config: &OidcConfig) -> Profile {
        let is_trusted = |path: &&String| *path != "email" || self.has_trusted_email(config);
        let groups = config.groups_claims.iter().filter(is_trusted).flat_map(|path| self.texts(path));
        // Entra sends one of these claims in place of the groups if the person has too many.
        let has_overage = self.0["_claim_names"].get("groups").is_some() || self.0["hasgroups"] == true;
        let name = NAME_CLAIMS.iter().map(|name| self.text(name)).find(|name| !name.is_empty());
        Profile {
            subject: self.text("sub").to_owned(),
            name: name.unwrap_or_default().to_owned(),
            groups: groups.map(str::to_owned).collect(),
            fingerprint: String::new(),
            warning: if has_overage { GROUP_OVERAGE.to_owned() } else { String::new() },
        }
    }
}

/// The name of the algorithm in the header of `token`, truncated to 20 characters.
fn algorithm_of(token: &str) -> Option<String> {
    let header = token.split('.').next().filter(|header| header.len() <= TOKEN_BYTES_MAX)?;
    let header: Value = serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(header).ok()?).ok()?;
    Some(header["alg"].as_str()?.chars().take(20).collect())
}

fn invalid<T>(text: String) -> Result<T, Failure> {
    Err(Failure::Unconfirmed(text))
}
