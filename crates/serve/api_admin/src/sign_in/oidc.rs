//! The two endpoints that a browser visits during single sign-on, and the metadata that directs MCP clients to the identity provider.

use super::{SignInRequest, field};
use crate::page::escape;
use api_common::cookies::Cookie;
use api_common::error::{HttpError, HttpResult};
use api_common::params::form;
use axum::Json;
use axum::response::{Html, IntoResponse as _, Response};
use config::Config;
use http::{HeaderMap, StatusCode, Uri, header};
use serde_json::json;
use sessions::settings::external_url;
use sessions::{CallbackOutcome, OidcRedirect};

/// `GET /trefoil/api/v1/oidc/start`
pub async fn start(request: SignInRequest, uri: Uri, headers: HeaderMap) -> HttpResult {
    let config = request.context.config();
    let return_to = field(uri.query().unwrap_or_default().as_bytes(), "return_to")?;
    let mut response = match request.sign_in.start_oidc(&return_to).await {
        Ok(redirect) => to_provider(config, redirect),
        Err(error) => failure_page(config, &error.into()),
    };
    Cookie::remove_old_flows(config, &headers, response.headers_mut());
    Ok(response)
}

/// `GET /trefoil/api/v1/oidc/callback`
pub async fn callback(request: SignInRequest, uri: Uri, headers: HeaderMap) -> HttpResult {
    let config = request.context.config();
    let query = uri.query().unwrap_or_default().as_bytes();
    let mut parameters = Vec::new();
    form::decode(query, &mut parameters)?;
    let flow = Cookie::flow(config, &field(query, "state")?);
    let cookie = flow.get(&headers).unwrap_or_default();
    let browser = Cookie::browser(config).get(&headers);
    let outcome = request.sign_in.finish_oidc(&parameters, cookie, browser, &request.client).await;
    let mut response = match outcome {
        Ok(CallbackOutcome::SignedIn { session, return_to, browser }) => {
            let mut response = see_other(return_to);
            Cookie::session(config).set(response.headers_mut(), &session.secret, Some(session.lifetime_ns()));
            // The browser cookie must outlast a personal token that is created at the end of the session.
            let token_ns = config.trefoil.sign_in.personal_token_lifetime.0;
            let lifetime_ns = session.lifetime_ns().saturating_add(token_ns);
            Cookie::browser(config).set(response.headers_mut(), &browser, Some(lifetime_ns));
            response
        }
        Ok(CallbackOutcome::NextAttempt(redirect)) => to_provider(config, redirect),
        Err(error) => failure_page(config, &error.into()),
    };
    flow.remove(response.headers_mut());
    Ok(response)
}

/// `GET /.well-known/oauth-protected-resource`, also with `/mcp` at its end (RFC 9728).
pub async fn resource_metadata(request: SignInRequest, uri: Uri) -> HttpResult {
    let config = request.context.config();
    let oidc = &config.trefoil.sign_in.oidc;
    if oidc.access_token_audiences.is_empty() {
        let text = "this server accepts no access tokens; use a personal token, or set trefoil.sign_in.oidc.access_token_audiences";
        return Err(HttpError::new(StatusCode::NOT_FOUND, text));
    }
    let scopes = request.sign_in.scopes().await;
    let metadata = json!({
        "resource": format!("{}{}", external_url(config), if uri.path().ends_with("/mcp") { "/mcp" } else { "" }),
        "resource_name": "Trefoil",
        "authorization_servers": [oidc.issuer],
        "scopes_supported": scopes,
        "bearer_methods_supported": ["header"],
    });
    Ok(Json(metadata).into_response())
}

fn see_other(location: String) -> Response {
    (StatusCode::SEE_OTHER, [(header::LOCATION, location)]).into_response()
}

fn to_provider(config: &Config, redirect: OidcRedirect) -> Response {
    let mut response = see_other(redirect.url);
    Cookie::flow(config, &redirect.state).set(
        response.headers_mut(),
        &redirect.cookie,
        Some(redirect.lifetime_ns),
    );
    response
}

/// Shows the failure reason on a separate page. If it were a UI parameter, anyone could craft a link that puts text on the sign-in page.
fn failure_page(config: &Config, error: &HttpError) -> Response {
    let page = format!(
        "<!doctype html><html lang=\"en\"><meta name=\"viewport\" content=\"width=device-width\"><title>Sign-in failed</title>\
         <h1>Sign-in failed</h1><p>Reason: {}</p><p><a href=\"{}/ui/\">Back to sign-in</a></p></html>",
        escape(error.text()),
        escape(external_url(config))
    );
    let headers = [
        (header::CONTENT_SECURITY_POLICY, "default-src 'none'; frame-ancestors 'none'"),
        (header::REFERRER_POLICY, "no-referrer"),
    ];
    (error.status(), headers, Html(page)).into_response()
}
