//! Rejects unknown parameters on destructive endpoints. A client that sends `dry_run` or `since` expects less to be deleted, so ignoring a
//! parameter is never safe.

use super::effect::Effect;
use api_common::error::{HttpError, HttpResult};
use api_common::long_query::query_of;
use api_common::params::form;
use axum::body::Body;
use axum::extract::Request;
use http::Method;
use quota::ObjectKind;

/// Names of parameters.
pub type Names = &'static [&'static str];

/// Parameters of a cancellation in the APIs of Loki, Cortex and Trefoil.
pub const CANCELLATION: Names = &["request_id", "force"];

/// Parameters that Grafana adds to requests for a data source's rules. It repeats a name from the path as a parameter if the name contains
/// a slash.
pub const RULE_NAMESPACE: Names = &["subtype", "namespace"];
pub const RULE_GROUP: Names = &["subtype", "namespace", "group"];

/// Options that clients of Kubernetes send with a deletion. All but `dryRun` concern objects and delays that do not exist here.
pub const KUBERNETES_DELETION: Names =
    &["dryRun", "gracePeriodSeconds", "orphanDependents", "propagationPolicy", "pretty", "timeout"];

/// Maximum size of a form body, in bytes, for endpoints whose [`Effect`] sets no limit.
const FORM_BYTES_MAX: usize = 64 << 10;

/// An error quotes a parameter name up to this many characters.
const SHOWN_CHARS_MAX: usize = 80;

/// Whether an endpoint is destructive. Such an endpoint accepts only the parameters that its route declares.
pub fn is_destructive(methods: &[Method], effect: Effect) -> bool {
    methods.contains(&Method::DELETE)
        || matches!(effect, Effect::Removes(_) | Effect::Stores(ObjectKind::DeleteRequest))
}

/// Returns `request` if it has only `known` parameters, and has them where handlers read them.
///
/// # Errors
/// 400 for an unknown parameter, for form parameters in a `DELETE`, and for a body that could hide an unread
/// `dry_run`, such as a JSON object.
pub async fn check(request: Request, effect: Effect, known: Names) -> HttpResult<Request> {
    let mut pairs = Vec::new();
    form::decode(query_of(request.uri(), request.headers()), &mut pairs)?;
    let in_url = pairs.len();
    let is_form = api_common::params::is_form(request.headers());
    let (parts, mut body) = request.into_parts();
    let has_dry_run = known.contains(&"dry_run");
    if is_form || has_dry_run {
        let bytes_max = if effect.limits().is_some() { usize::MAX } else { FORM_BYTES_MAX };
        let content = axum::body::to_bytes(body, bytes_max).await;
        let content = content
            .map_err(|error| HttpError::bad_request(format!("cannot read the form in the body: {error}")))?;
        // curl labels every body as a form by default, so a body that looks like JSON is not decoded as one.
        if is_form && !content.trim_ascii_start().starts_with(b"{") {
            form::decode(&content, &mut pairs)?;
        } else if has_dry_run && !matches!(content.trim_ascii(), b"" | b"{}" | b"null") {
            let text = "the body is no form, so nothing was changed; put the parameters into the URL";
            return Err(HttpError::bad_request(text.to_owned()));
        }
        body = Body::from(content);
    }
    let shown = |name: &str| name.chars().take(SHOWN_CHARS_MAX).collect::<String>();
    if let Some((name, _)) = pairs.iter().find(|(name, _)| !known.contains(&name.as_str())) {
        let known =
            if known.is_empty() { "no parameters".to_owned() } else { format!("only {}", known.join(", ")) };
        let text = format!(
            "unknown parameter {:?}; nothing was changed, because this call takes {known}",
            shown(name)
        );
        return Err(HttpError::bad_request(text));
    }
    if let Some((name, _)) = pairs.get(in_url).filter(|_| parts.method == Method::DELETE) {
        let text = format!("DELETE reads no form, so nothing was changed; put {name:?} into the URL");
        return Err(HttpError::bad_request(text));
    }
    Ok(Request::from_parts(parts, body))
}
