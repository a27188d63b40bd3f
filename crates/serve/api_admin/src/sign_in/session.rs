//! `/trefoil/api/v1/session`: describes the caller, signs in with a password or token, and signs out.

use super::{no_sign_in, parse, person_json};
use api_common::authentication::{self, Caller, Evidence};
use api_common::client_address::client_of;
use api_common::context::{Access, Context};
use api_common::cookies::Cookie;
use api_common::error::{HttpError, HttpResult};
use auth::audit::AuditEntry;
use auth::token::{Permission, Rejection, credentials};
use auth::{Principal, Scope};
use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::response::IntoResponse as _;
use base::unit::SECOND_NS;
use config::Config;
use http::request::Parts;
use http::{HeaderMap, StatusCode};
use model::Tenant;
use model::time::rfc3339;
use network::certificate::ServerCertificate;
use serde::Deserialize;
use serde_json::{Value, json};
use sessions::Proof;

/// Body of a sign-in.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct SignInForm {
    user: String,
    password: String,
    token: Option<String>,
}

/// `GET`: the methods of sign-in, and the caller with their permissions. It needs no credentials.
pub async fn get(State(context): State<Context>, mut request: Parts) -> HttpResult {
    let config = context.config();
    let mut warnings = Vec::new();
    let settings = &config.trefoil.sign_in;
    let caller = match authentication::authenticate(&context, &mut request).await {
        Ok(caller) => Some(caller),
        Err(rejection @ Rejection::Unavailable(_)) => return Err(rejection.into()),
        Err(rejection) if rejection == Rejection::Missing || !config.trefoil.require_token => None,
        Err(rejection) => {
            // A tab that was left open keeps polling with its expired session, which is not a sign-in attempt.
            if credentials(&request.headers).is_some() {
                context.access().tokens.record_rejection(client_of(&request), &rejection).await;
            }
            warnings.push(format!("You are not signed in: {rejection}."));
            None
        }
    };
    let mut expires = None;
    let mut can_sign_out =
        config.has_sign_in_form() && Cookie::session(config).get(&request.headers).is_some();
    if let Some(Caller { evidence: Evidence::Person(sign_in, proof), .. }) = &caller {
        can_sign_out &= !matches!(**proof, Proof::Proxy(_));
        if let Proof::Credential(id) = &**proof
            && let Ok((credential, account)) = sign_in.credential(id)
        {
            expires = Some(rfc3339(sign_in.end_ns(&credential)));
            warnings.extend(Some(account.warning.clone()).filter(|warning| !warning.is_empty()));
            warnings.extend(account.status.problem().map(|problem| {
                format!(
                    "You keep the permissions of {}, because {problem}.",
                    rfc3339(account.confirmed_ns / SECOND_NS * SECOND_NS)
                )
            }));
        }
    }
    let principal = caller.as_ref().map(|caller| &*caller.principal);
    let session = json!({
        "sign_in": settings.is_enabled(),
        "require_token": config.trefoil.require_token,
        "form": config.has_sign_in_form(),
        "methods": {
            "oidc": (!settings.oidc.issuer.is_empty()).then_some(&settings.oidc.display_name),
            "password": !context.reloaded_config().trefoil.sign_in.users.is_empty() || !settings.ldap.url.is_empty(),
            "proxy": !settings.proxy.trusted_networks.is_empty(),
        },
        "open_to_network": authentication::is_open_to_network(config),
        "certificate_fingerprint": principal.and_then(|_| fingerprint(config)),
        "authenticated": principal.is_some(),
        "name": principal.map(Principal::name),
        "person": principal.and_then(Principal::person).map(person_json),
        "can_sign_out": can_sign_out && principal.is_some(),
        "expires": expires,
        "warnings": warnings,
        "server_admin": principal.is_some_and(Principal::administers_server),
        "personal_token_max_seconds": settings.personal_token_lifetime.0 / SECOND_NS,
        "tenants": principal.map(tenants_json).unwrap_or_default(),
    });
    Ok(Json(session).into_response())
}

/// Returns the server certificate's fingerprint if it is self-signed. The commands that the UI displays need it.
fn fingerprint(config: &Config) -> Option<String> {
    ServerCertificate::read(&config.server.http_tls_config).ok()?.fingerprint_if_self_signed()
}

/// Lists the caller's permissions, with one row for each tenant and distinct scope. Rows for the tenant `*`
/// apply to all tenants that are not named.
fn tenants_json(principal: &Principal) -> Vec<Value> {
    let named = principal.tenants();
    // Find a tenant name that no binding uses. Its permissions are those that apply to all tenants.
    let mut others = (0..=named.len()).filter_map(|number| Tenant::new(&format!("any-{number}")).ok());
    let other = others.find(|tenant| !named.contains(tenant));
    let mut rows = Vec::new();
    for (name, tenant) in
        named.iter().map(|tenant| (tenant.as_str(), tenant)).chain(other.iter().map(|tenant| ("*", tenant)))
    {
        let mut scopes: Vec<(Scope, Vec<&str>)> = Vec::new();
        for permission in Permission::ALL {
            let Some(scope) = principal.scope(tenant, permission) else { continue };
            match scopes.iter_mut().find(|(known, _)| *known == scope) {
                Some((_, permissions)) => permissions.push(permission.name()),
                None => scopes.push((scope, vec![permission.name()])),
            }
        }
        rows.extend(scopes.iter().map(|(scope, permissions)| {
            let mut row = json!({
                "tenant": name,
                "role": principal.role(tenant),
                "permissions": permissions,
                "folders": scope.folders.names(),
                "selectors": scope.policy.selectors(),
                "hidden": scope.policy.hidden().names().collect::<Vec<_>>(),
            });
            if permissions.contains(&Permission::Rules.name()) {
                row["rule_folders"] = rule_folders_json(principal, tenant);
            }
            row
        }));
    }
    rows
}

/// The folders in which the caller may save rule groups, each with the policy that a new group gets there.
fn rule_folders_json(principal: &Principal, tenant: &Tenant) -> Value {
    let folders = principal.folder_policies(tenant, Permission::Rules).into_iter().map(|(folder, policy)| {
        let hidden = policy.hidden().union(&principal.hidden_fields(tenant));
        let hidden = Vec::from_iter(hidden.names());
        json!({"folder": folder, "selectors": policy.selectors(), "hidden": hidden})
    });
    folders.collect()
}

/// `POST`: signs in with a password, or with a token.
pub async fn sign_in(State(context): State<Context>, request: Parts, body: Bytes) -> HttpResult {
    let cookie = session_cookie(&context, &request.headers)?;
    let client = client_of(&request);
    let SignInForm { user, password, token } = parse(&body)?;
    let mut response = StatusCode::NO_CONTENT.into_response();
    if let Some(token) = token {
        check_token(context.access(), client, token.trim()).await?;
        cookie.set(response.headers_mut(), token.trim(), None);
    } else {
        let sign_in = context.access().sign_in.as_ref().ok_or_else(no_sign_in)?;
        let session = sign_in.sign_in_with_password(&user, &password, &client).await?;
        let session = session.ok_or_else(|| {
            HttpError::new(StatusCode::UNAUTHORIZED, "the user name or the password is wrong")
        })?;
        cookie.set(response.headers_mut(), &session.secret, Some(session.lifetime_ns()));
    }
    Ok(response)
}

fn session_cookie<'a>(context: &'a Context, request: &HeaderMap) -> HttpResult<Cookie<'a>> {
    let config = context.config();
    config.has_sign_in_form().then(|| Cookie::session(config).secured_for(request)).ok_or_else(no_sign_in)
}

async fn check_token(access: &Access, client: String, token: &str) -> HttpResult<()> {
    let mut headers = HeaderMap::new();
    authentication::set_authorization(&mut headers, format!("Bearer {token}"));
    match (authentication::by_header(access, &headers).await, &access.audit) {
        (Ok(caller), Some(audit)) => {
            let details = "signed in with a token".to_owned();
            audit
                .write(AuditEntry { client, details, ..AuditEntry::new("sign-in", Some(&caller.principal)) })
                .await;
        }
        (Ok(_), None) => {}
        (Err(rejection), _) => {
            access.tokens.record_rejection(client, &rejection).await;
            return Err(rejection.into());
        }
    }
    Ok(())
}

/// `DELETE`: ends the session of the cookie, or the personal token in the header. A token in the cookie stays valid.
pub async fn sign_out(State(context): State<Context>, request: Parts) -> HttpResult {
    let cookie = session_cookie(&context, &request.headers)?;
    let headers = &request.headers;
    let of_header = || Proof::of_personal_token(&credentials(headers)?.1);
    let ended =
        match (&context.access().sign_in, cookie.get(headers).map_or_else(of_header, Proof::of_session)) {
            (Some(sign_in), Some(proof)) => sign_in.sign_out(&proof, &client_of(&request)).await,
            _ => Ok(()),
        };
    let mut response = ended.map(|()| StatusCode::NO_CONTENT).map_err(HttpError::from).into_response();
    // The next person at this browser must not find the session, even if the bucket is down.
    cookie.remove(response.headers_mut());
    Ok(response)
}
