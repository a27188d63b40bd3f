//! Access tokens of the provider, which Grafana, MCP clients and service accounts send as bearer tokens.

use super::{Proof, SignIn, printable, rejection};
use crate::providers::oidc::AccessToken;
use auth::SignInMethod;
use auth::token::{Permission, Permissions, Rejection};
use model::BoxFuture;
use serde::{Deserialize, Serialize};

/// Prefix of the scopes that name a permission, such as `trefoil:read`.
const SCOPE_PREFIX: &str = "trefoil:";

/// The part of its person's permissions that an access token has.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccessTokenLimit {
    /// The audience and scopes that set the limit. Errors and the audit log show them as the name of the token.
    pub(super) name: String,
    pub(super) permissions: Permissions,
}

impl SignIn {
    /// Verifies `token` as an access token of the provider; `None` unless it has the form of a JWT and there is a provider.
    ///
    /// # Errors
    /// 401 for a token that is not valid here, 403 for an unknown scope, 503 if the provider's keys cannot be read.
    pub fn access_token_proof<'a>(
        &'a self,
        token: &'a str,
    ) -> BoxFuture<'a, Result<Option<Proof>, Rejection>> {
        Box::pin(async move {
            let Some(oidc) = self.oidc.as_ref().filter(|_| token.split('.').count() == 3) else {
                return Ok(None);
            };
            if self.settings.oidc.access_token_audiences.is_empty() {
                let text = "this server accepts no access tokens of the provider; set trefoil.sign_in.oidc.access_token_audiences";
                return Err(Rejection::Expired(text.to_owned()));
            }
            let token = oidc.provider.verify_access_token(token).await.map_err(rejection)?;
            let limit = limit_of(&token)?;
            Ok(Some(Proof::AccessToken(self.person(SignInMethod::Oidc, token.profile), token.end_ns, limit)))
        })
    }
}

/// The limit that the token's audience and scopes impose; `None` if the token has all of its owner's permissions.
fn limit_of(token: &AccessToken) -> Result<Option<AccessTokenLimit>, Rejection> {
    // An MCP audience makes the token read-only. Other audiences do not lift this limit, because a provider may add them to every token.
    let mcp = token.audiences.iter().find(|audience| audience.trim_end_matches('/').ends_with("/mcp"));
    let scopes = token.scopes.iter().filter(|scope| scope.starts_with(SCOPE_PREFIX));
    let names: Vec<&str> = mcp.into_iter().chain(scopes.clone()).map(String::as_str).collect();
    if names.is_empty() {
        return Ok(None);
    }
    let named: Permissions = scopes.map(|scope| permission_of(scope)).collect::<Result<_, _>>()?;
    let is_permitted = |permission: &Permission| {
        (mcp.is_none() || *permission == Permission::Read) && (named.is_empty() || named.permit(*permission))
    };
    let permissions = Permission::ALL.into_iter().filter(is_permitted).collect();
    Ok(Some(AccessTokenLimit { name: printable(&names.join(" ")), permissions }))
}

/// Parses a scope such as `trefoil:read`. An unknown name is rejected, because a misspelt scope must not
/// leave a token unlimited.
fn permission_of(scope: &str) -> Result<Permission, Rejection> {
    serde_json::from_value(scope.strip_prefix(SCOPE_PREFIX).into()).map_err(|_| {
        Rejection::Forbidden(format!(
            "the access token has the scope {:?}, but only these words may follow {SCOPE_PREFIX} {}",
            printable(scope),
            Permissions::from(Permission::ALL)
        ))
    })
}
