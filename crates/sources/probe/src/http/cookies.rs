//! The cookies of one probe. Pages with a login redirect forever unless they get their cookies back.

use hyper::header::{HeaderMap, SET_COOKIE};
use reqwest::Url;
use std::time::SystemTime;

/// Maximum number of cookies of a probe. Later ones are not kept.
const COOKIES_MAX: usize = 300;

/// Cookies that answers have set (RFC 6265).
#[derive(Default)]
pub struct CookieJar(Vec<Cookie>);

struct Cookie {
    name: String,
    value: String,
    domain: String,
    includes_subdomains: bool,
    path: String,
    needs_tls: bool,
    has_expired: bool,
}

impl CookieJar {
    /// Keeps the cookies of an answer from `url`.
    pub fn store(&mut self, url: &Url, headers: &HeaderMap) {
        for new in
            headers.get_all(SET_COOKIE).iter().filter_map(|line| Cookie::parse(url, line.to_str().ok()?))
        {
            self.0.retain(|old| (&old.name, &old.domain, &old.path) != (&new.name, &new.domain, &new.path));
            if !new.has_expired && self.0.len() < COOKIES_MAX {
                self.0.push(new);
            }
        }
    }

    /// The cookies for a request to `url`, each as `name=value`.
    pub fn pairs(&self, url: &Url) -> Vec<String> {
        let sent = self.0.iter().filter(|cookie| cookie.is_for(url));
        sent.map(|cookie| format!("{}={}", cookie.name, cookie.value)).collect()
    }
}

impl Cookie {
    /// Parses one `Set-Cookie` header of a response from `url`. Returns `None` if it is malformed, or if its
    /// domain does not cover the host of `url`.
    fn parse(url: &Url, line: &str) -> Option<Self> {
        let (name, value) = line.split(';').next()?.split_once('=')?;
        let attribute = |wanted: &str| {
            let mut parts = line.split(';').skip(1).map(|part| part.split_once('=').unwrap_or((part, "")));
            parts.find(|(key, _)| key.trim().eq_ignore_ascii_case(wanted)).map(|(_, value)| value.trim())
        };
        let domain = attribute("domain").map(|name| name.trim_start_matches('.').to_lowercase());
        // The default path is the directory of the request: `/a` for `/a/b`.
        let folder =
            url.path().rsplit_once('/').map(|(folder, _)| folder).filter(|folder| !folder.is_empty());
        let expiry = attribute("expires").and_then(|text| httpdate::parse_http_date(text).ok());
        let cookie = Self {
            name: name.trim().to_owned(),
            value: value.trim().to_owned(),
            includes_subdomains: domain.as_ref().is_some_and(|name| name.contains('.')),
            domain: domain.filter(|name| !name.is_empty()).unwrap_or(url.host_str()?.to_owned()),
            path: attribute("path").filter(|path| path.starts_with('/')).or(folder).unwrap_or("/").to_owned(),
            needs_tls: attribute("secure").is_some(),
            has_expired: match attribute("max-age").and_then(|text| text.parse::<i64>().ok()) {
                Some(seconds) => seconds <= 0,
                None => expiry.is_some_and(|time| time <= SystemTime::now()),
            },
        };
        cookie.is_for_host(url).then_some(cookie)
    }

    /// Whether the host of `url` is the cookie's domain or, if the cookie includes subdomains, one of those.
    fn is_for_host(&self, url: &Url) -> bool {
        let before = url.domain().and_then(|name| name.strip_suffix(self.domain.as_str()));
        url.host_str() == Some(self.domain.as_str())
            || (self.includes_subdomains && before.is_some_and(|before| before.ends_with('.')))
    }

    /// Whether the cookie is sent with a request to `url`. Paths match by whole segments: `/a` covers `/a/b`,
    /// but not `/ab`.
    fn is_for(&self, url: &Url) -> bool {
        let rest = url.path().strip_prefix(self.path.as_str());
        self.is_for_host(url)
            && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || self.path.ends_with('/'))
            && (!self.needs_tls || url.scheme() == "https")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cookies_return_only_to_their_hosts_and_paths() {
        let lines = "a=1|b=1; Domain=.shop.example|c=1; Secure|d=1; Path=/in|e=1; Domain=other.example|f=1; Domain=example|g=1|g=; Max-Age=0";
        let headers: HeaderMap = lines.split('|').map(|line| (SET_COOKIE, line.parse().unwrap())).collect();
        let mut jar = CookieJar::default();
        jar.store(&"https://www.shop.example/login".parse().unwrap(), &headers);
        for (url, expected) in [
            ("https://www.shop.example/in/x", "a=1 b=1 c=1 d=1"),
            ("http://www.shop.example/inside", "a=1 b=1"),
            ("https://id.shop.example/", "b=1"),
            ("https://myshop.example/", ""),
            ("https://other.example/", ""),
        ] {
            assert_eq!(jar.pairs(&url.parse().unwrap()).join(" "), expected, "{url}");
        }
    }
}
