//! Rejects requests without a valid token or session, on every port, where the configuration requires tokens.

use api_common::authentication::authenticate;
use api_common::client_address::{ForwardedFor, ip_text};
use api_common::context::Context;
use api_common::error::{HttpError, json};
use api_common::guard::{Dialect, Guard};
use api_common::response::answer_response;
use api_common::token_watch::TokenWatch;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use config::Config;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use sessions::settings::external_url;
use wire::port::{AnswerFormat, Protocol, grpc};

/// The challenge that makes browsers prompt their user for a tenant and its token.
const CHALLENGE: HeaderValue = HeaderValue::from_static("Basic realm=\"Trefoil\"");

/// A challenge that does not open a login dialog in browsers.
const BEARER_CHALLENGE: HeaderValue = HeaderValue::from_static("Bearer realm=\"Trefoil\"");

/// Middleware that authenticates each request and attaches its caller, from which [`api_common::tenant`] derives the permissions. A request
/// that is still running when its token or session ends is aborted.
pub async fn require_token(State(context): State<Context>, mut request: Request, next: Next) -> Response {
    let config = context.config();
    let tokens = &context.access().tokens;
    let load_balancers = &config.trefoil.sign_in.forwarded_for_networks;
    if let Some(client) = ForwardedFor::of(request.extensions(), request.headers(), load_balancers) {
        request.extensions_mut().insert(client);
    }
    if Guard::of(request.extensions()).is_public(config) {
        return next.run(request).await;
    }
    let client = ClientFormat::of(&request);
    let (mut parts, body) = request.into_parts();
    match authenticate(&context, &mut parts).await {
        Ok(caller) => {
            let watch = TokenWatch::new(tokens.clone(), caller.clone());
            parts.extensions.insert(caller.principal.clone());
            parts.extensions.insert(caller);
            parts.extensions.insert(watch.clone());
            let mut response = tokio::select! {
                response = next.run(Request::from_parts(parts, body)) => response,
                error = watch.clone().ended() => return client.refusal(config, error),
            };
            response.extensions_mut().insert(watch);
            if context.access().sign_in.is_some() || client.headers.contains_key(header::COOKIE) {
                // Shared caches skip requests with `Authorization`, but not those with a cookie.
                response
                    .headers_mut()
                    .entry(header::CACHE_CONTROL)
                    .or_insert(HeaderValue::from_static("private, no-store"));
            }
            response
        }
        Err(rejection) => {
            tokens.record_rejection(ip_text(&parts.extensions, &parts.headers), &rejection).await;
            client.refusal(config, rejection.into())
        }
    }
}

/// The parts of a request that tell in which format its client reads a rejection.
struct ClientFormat {
    dialect: Dialect,
    headers: HeaderMap,
}

impl ClientFormat {
    fn of(request: &Request) -> Self {
        Self { dialect: Guard::of(request.extensions()).dialect, headers: request.headers().clone() }
    }

    /// Chooses the `WWW-Authenticate` header. The default is a Basic challenge, because calendar apps on
    /// phones send their password only after one. Browsers get a Bearer challenge if the UI has a sign-in
    /// form, so that they do not open their own login dialog.
    fn challenge(&self, config: &Config) -> HeaderValue {
        let sign_in = &config.trefoil.sign_in;
        if self.dialect == Dialect::Mcp && !sign_in.oidc.access_token_audiences.is_empty() {
            let text = format!(
                "Bearer resource_metadata=\"{}/.well-known/oauth-protected-resource/mcp\"",
                external_url(config)
            );
            return HeaderValue::try_from(text).unwrap_or(BEARER_CHALLENGE);
        }
        let is_browser = self
            .headers
            .get(header::USER_AGENT)
            .is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"));
        let accepts = |kind: &[u8]| {
            self.headers.get(header::ACCEPT).is_some_and(|types| types.as_bytes().starts_with(kind))
        };
        // Thunderbird has the user agent of a browser, but does not ask for a page or JSON. Without sign-in, pages outside the UI, such
        // as /metrics, keep the browser's dialog.
        let wants_dialog = accepts(b"text/calendar") || !sign_in.is_enabled() && accepts(b"text/html");
        if config.has_sign_in_form() && is_browser && !wants_dialog { BEARER_CHALLENGE } else { CHALLENGE }
    }

    fn refusal(&self, config: &Config, error: HttpError) -> Response {
        let headers = &self.headers;
        let content_type = headers.get(header::CONTENT_TYPE).map_or(&b""[..], HeaderValue::as_bytes);
        if content_type.starts_with(b"application/grpc") {
            return answer_response(grpc::refusal(&error.into()));
        }
        let is_unauthorized = error.status() == StatusCode::UNAUTHORIZED;
        let mut response = match self.dialect {
            Dialect::Telemetry(protocol @ (Protocol::Otlp(_) | Protocol::LokiOtlp)) => {
                answer_response(AnswerFormat::new(protocol, headers).refusal(error.into()))
            }
            _ => json::error_response(headers, error),
        };
        if is_unauthorized {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, self.challenge(config));
        }
        response
    }
}

#[cfg(test)]
mod tests;
