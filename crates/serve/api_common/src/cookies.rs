//! The cookies of sign-in. Scripts cannot read them, and other sites cannot send them with a request that changes something.

use base::unit::SECOND_NS;
use config::Config;
use http::{HeaderMap, HeaderValue, header};
use sessions::settings::external_url;

/// A new sign-in keeps the cookies from earlier attempts up to this total size. Proxies reject requests with about 8 KiB of cookies.
const FLOW_BYTES_MAX: usize = 3_000;

/// Maximum number of cookies that one response removes.
const REMOVALS_MAX: usize = 16;

/// A cookie of this server.
pub struct Cookie<'a> {
    name: String,
    path: &'a str,
    is_secure: bool,
}

impl<'a> Cookie<'a> {
    /// The session cookie. Its value never changes, so concurrent requests cannot sign each other out.
    pub fn session(config: &'a Config) -> Self {
        Self::new(config, "trefoil_session")
    }

    /// The cookie by which a sign-in finds the personal tokens that this browser has created. It gives no access.
    pub fn browser(config: &'a Config) -> Self {
        Self::new(config, "trefoil_browser")
    }

    /// The cookie for the sign-in flow identified by `state`. Each flow has its own cookie name, because several tabs may sign in at once.
    pub fn flow(config: &'a Config, state: &str) -> Self {
        let id: String = state.chars().filter(char::is_ascii_alphanumeric).take(8).collect();
        Self::new(config, &format!("trefoil_sign_in_{id}"))
    }

    fn new(config: &'a Config, name: &str) -> Self {
        // Without sign-in nothing has checked the external URL, which may be that of Grafana.
        let url = if config.trefoil.sign_in.is_enabled() { external_url(config) } else { "" };
        let (scheme, rest) = url.split_once("://").unwrap_or_default();
        let path = rest.find('/').map_or("/", |at| &rest[at..]);
        let is_secure = scheme == "https" || scheme.is_empty() && config.server.http_tls_config.is_set();
        // With this prefix, browsers let no other host of the domain set the cookie.
        let prefix = if is_secure && path == "/" { "__Host-" } else { "" };
        Self { name: format!("{prefix}{name}"), path, is_secure }
    }

    /// Marks the cookie `Secure` if the page that sent `request` uses HTTPS, for example behind a TLS-terminating proxy.
    pub fn secured_for(self, request: &HeaderMap) -> Self {
        let has_tls =
            request.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
        Self { is_secure: self.is_secure || has_tls, ..self }
    }

    /// The value in a request.
    pub fn get<'h>(&self, headers: &'h HeaderMap) -> Option<&'h str> {
        pairs(headers).find(|(name, _)| *name == self.name).map(|(_, value)| value)
    }

    /// Removes the oldest cookies of unfinished sign-ins beyond [`FLOW_BYTES_MAX`]. Browsers send the oldest first.
    pub fn remove_old_flows(config: &'a Config, request: &HeaderMap, response: &mut HeaderMap) {
        let prefix = Self::flow(config, "").name;
        let mut bytes = 0;
        for (name, value) in pairs(request).rev() {
            let Some(state) = name.strip_prefix(&prefix) else { continue };
            bytes += name.len() + value.len();
            if bytes > FLOW_BYTES_MAX && response.len() < REMOVALS_MAX {
                Self::flow(config, state).remove(response);
            }
        }
    }

    /// Sets the cookie in a response. Without a lifetime it lasts until the browser is closed.
    pub fn set(&self, headers: &mut HeaderMap, value: &str, lifetime_ns: Option<i64>) {
        let Self { name, path, is_secure } = self;
        let secure = if *is_secure { "; Secure" } else { "" };
        let age = lifetime_ns.map_or_else(String::new, |ns| format!("; Max-Age={}", ns / SECOND_NS));
        // Strict would drop the cookie when a link in a notification is opened.
        if let Ok(line) =
            HeaderValue::try_from(format!("{name}={value}; Path={path}; HttpOnly; SameSite=Lax{secure}{age}"))
        {
            headers.append(header::SET_COOKIE, line);
        }
    }

    /// Removes the cookie with a response.
    pub fn remove(&self, headers: &mut HeaderMap) {
        self.set(headers, "", Some(0));
    }
}

/// Names and values of the cookies in a request. Cookies that are not UTF-8, which other applications may
/// have set, are skipped.
fn pairs(headers: &HeaderMap) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    let pairs = headers
        .get_all(header::COOKIE)
        .into_iter()
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='))
}
