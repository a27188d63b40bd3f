//! CORS: lets web pages of the configured origins push data from a browser.

use super::Answer;
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use std::sync::Arc;

/// Seconds for which a browser may cache a preflight response. Most browsers cap it at this value anyway.
const MAX_AGE_S: HeaderValue = HeaderValue::from_static("7200");

/// Sites whose pages may send data, such as `https://shop.example`. `*` stands for any text.
#[derive(Clone, Debug, Default)]
pub struct AllowedOrigins(pub Arc<[String]>);

impl AllowedOrigins {
    /// The request's `Origin` header, if that origin is allowed.
    pub fn origin<'h>(&self, headers: &'h HeaderMap) -> Option<&'h HeaderValue> {
        let value = headers.get(header::ORIGIN)?;
        let origin = value.to_str().ok()?.to_ascii_lowercase();
        let is_allowed = |pattern: &String| matches(&pattern.to_ascii_lowercase(), &origin);
        self.0.iter().any(is_allowed).then_some(value)
    }

    /// Answer to a browser's preflight request, which checks whether a page of another site may send data;
    /// `None` if this is not a preflight request, or the page may not send data.
    pub fn preflight(&self, method: &Method, headers: &HeaderMap) -> Option<Answer> {
        let asked = headers.get(header::ACCESS_CONTROL_REQUEST_METHOD)?;
        let is_question = *method == Method::OPTIONS && asked.as_bytes() == b"POST";
        let origin = self.origin(headers).filter(|_| is_question)?;
        let mut answer = Answer::empty(StatusCode::NO_CONTENT);
        allow(&mut answer.headers, origin);
        answer.headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, asked.clone());
        if let Some(names) = headers.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
            answer.headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
        }
        answer.headers.insert(header::ACCESS_CONTROL_MAX_AGE, MAX_AGE_S);
        Some(answer)
    }
}

/// Adds the CORS headers that let pages of `origin` read the response.
pub fn allow(headers: &mut HeaderMap, origin: &HeaderValue) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
    // Credentials must be allowed, because `sendBeacon` sends cookies.
    headers.insert(header::ACCESS_CONTROL_ALLOW_CREDENTIALS, HeaderValue::from_static("true"));
    headers.append(header::VARY, HeaderValue::from_static("origin"));
}

/// Error text for a rejected cross-site request.
pub const OTHER_SITE: &str = "a web page of another site may not use this server";

/// Host and port that the client of a request has asked for.
pub fn host<'r>(uri: &'r Uri, headers: &'r HeaderMap) -> &'r str {
    let authority = uri.authority().map(Authority::as_str);
    authority.or_else(|| text(headers, "host")).unwrap_or_default()
}

fn text<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    headers.get(name)?.to_str().ok()
}

/// Whether a request to `host` was sent by a page of another site. This uses `Sec-Fetch-Site` if it is present. Older browsers and plain
/// HTTP requests have `Origin` instead, or only `Referer` for images and frames.
pub fn is_from_other_site(headers: &HeaderMap, host: &str) -> bool {
    if let Some(site) = text(headers, "sec-fetch-site") {
        return !matches!(site, "same-origin" | "none");
    }
    let Some(origin) = text(headers, "origin").or_else(|| text(headers, "referer")) else { return false };
    let origin_host = origin.split_once("://").map_or(origin, |(_, host)| host);
    let origin_host = origin_host.split('/').next().unwrap_or_default();
    // This header can be trusted: a page cannot set it on a cross-origin request without a preflight, which is not granted here.
    let proxied_host = text(headers, "x-forwarded-host").unwrap_or(host);
    !origin_host.eq_ignore_ascii_case(host) && !origin_host.eq_ignore_ascii_case(proxied_host)
}

/// Whether `pattern`, in which `*` stands for any text, covers `text`.
fn matches(pattern: &str, text: &str) -> bool {
    // Split the pattern into a prefix, the parts between the first and the last `*`, and a suffix. The middle
    // parts are matched from left to right, each at its first occurrence.
    let (start, pattern) =
        pattern.split_once('*').map_or((pattern, None), |(start, rest)| (start, Some(rest)));
    let Some(mut text) = text.strip_prefix(start) else { return false };
    let Some(pattern) = pattern else { return text.is_empty() };
    let (middle, end) = pattern.rsplit_once('*').unwrap_or(("", pattern));
    for part in middle.split('*') {
        let Some((_, rest)) = text.split_once(part) else { return false };
        text = rest;
    }
    text.ends_with(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_named_sites_may_send() {
        let allowed = AllowedOrigins(Arc::new(["https://Shop.example".into(), "http://*.corp:*".into()]));
        let is_allowed = |origin: &str| {
            let headers = HeaderMap::from_iter([(header::ORIGIN, HeaderValue::from_str(origin).unwrap())]);
            allowed.origin(&headers).is_some()
        };
        for origin in ["https://shop.example", "HTTPS://SHOP.EXAMPLE", "http://a.b.corp:80"] {
            assert!(is_allowed(origin), "{origin}");
        }
        for origin in ["http://shop.example", "https://shop.example.org", "http://corp:80", "null", ""] {
            assert!(!is_allowed(origin), "{origin}");
        }
        for (pattern, is_match) in
            [("*", true), ("", false), ("a*b*c", true), ("*b*b*", false), ("a*c*c", false)]
        {
            assert_eq!(matches(pattern, "a-b-c"), is_match, "{pattern}");
        }
    }

    #[test]
    fn browsers_ask_before_they_send() {
        let allowed = AllowedOrigins(Arc::new(["https://shop.example".into()]));
        let mut headers = HeaderMap::new();
        headers.insert(header::ORIGIN, HeaderValue::from_static("https://shop.example"));
        assert!(allowed.preflight(&Method::OPTIONS, &headers).is_none(), "no question");
        headers.insert(header::ACCESS_CONTROL_REQUEST_METHOD, HeaderValue::from_static("POST"));
        headers.insert(header::ACCESS_CONTROL_REQUEST_HEADERS, HeaderValue::from_static("content-type"));
        let answer = allowed.preflight(&Method::OPTIONS, &headers).unwrap();
        assert_eq!(answer.headers[header::ACCESS_CONTROL_ALLOW_ORIGIN], "https://shop.example");
        assert_eq!(answer.headers[header::ACCESS_CONTROL_ALLOW_HEADERS], "content-type");
        assert!(allowed.preflight(&Method::POST, &headers).is_none());
        headers.insert(header::ORIGIN, HeaderValue::from_static("https://news.example"));
        assert!(allowed.preflight(&Method::OPTIONS, &headers).is_none());
    }
}
