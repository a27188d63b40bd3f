//! The choice of a proxy for a request, by the rules of Prometheus and of Go's package `httpproxy`.

use base::{Error, Result};
use config::client::ClientOptions;
use ipnet::{IpNet, Ipv4Net};
use reqwest::Url;
use std::net::IpAddr;

const SOCKS_PORT: u16 = 1080;

/// The proxies of a client. Requests, probes, buckets and the firewall all consult this type, so that they
/// agree.
#[derive(Clone, Default)]
pub struct Proxies {
    http: Option<Url>,
    https: Option<Url>,
    /// `None` sends every request to the proxy, even one for a loopback address.
    exceptions: Option<Vec<Exception>>,
}

/// An entry of `no_proxy`. `example.com` matches that host and its subdomains, while `.example.com` and
/// `*.example.com` match only the subdomains. An entry can also be `*`, an IP address or a network. Hosts and
/// addresses may have a port.
#[derive(Clone)]
struct Exception {
    hosts: Hosts,
    /// Empty for all ports.
    port: String,
}

#[derive(Clone)]
enum Hosts {
    All,
    Network(IpNet),
    Domain { name: String, includes_itself: bool },
}

impl Proxies {
    /// The proxies that `options` name.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a `proxy_url` that cannot be used.
    pub fn new(options: &ClientOptions) -> Result<Self> {
        match options.proxy_url.as_str() {
            "" if options.proxy_from_environment => Ok(Self::from_environment()),
            "" => Ok(Self::default()),
            text => {
                let url = Some(parse_url("proxy_url", text)?);
                let exceptions = (!options.no_proxy.is_empty()).then(|| exceptions(&options.no_proxy));
                Ok(Self { http: url.clone(), https: url, exceptions })
            }
        }
    }

    /// The proxies in `HTTP_PROXY`, `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    pub fn from_environment() -> Self {
        Self::from_variables(&crate::variable)
    }

    fn from_variables(variable: &dyn Fn(&str) -> String) -> Self {
        static WARNING: std::sync::Once = std::sync::Once::new();
        let value = |name: &str| {
            [variable(name), variable(&name.to_lowercase())].into_iter().find(|value| !value.is_empty())
        };
        let url = |name: &str| {
            let warn =
                |error: Error| WARNING.call_once(|| tracing::warn!(%error, "a proxy variable is ignored"));
            parse_url(name, &value(name)?).map_err(warn).ok()
        };
        // Ignore `HTTP_PROXY` under CGI, where a client can set it through the request header `Proxy`.
        let http = url("HTTP_PROXY").filter(|_| variable("REQUEST_METHOD").is_empty());
        Self {
            http: http.or_else(|| url("ALL_PROXY")),
            https: url("HTTPS_PROXY").or_else(|| url("ALL_PROXY")),
            exceptions: Some(exceptions(&value("NO_PROXY").unwrap_or_default())),
        }
    }

    /// Every proxy that [`Proxies::of`] can return.
    pub fn urls(&self) -> impl Iterator<Item = &Url> {
        self.http.iter().chain(self.https.iter().filter(|url| Some(*url) != self.http.as_ref()))
    }

    /// The proxy for a request to `url`. Its scheme is `http`, `https` or `socks5h`.
    pub fn of(&self, url: &Url) -> Option<&Url> {
        let proxy = match url.scheme() {
            "http" => self.http.as_ref()?,
            "https" => self.https.as_ref()?,
            _ => return None,
        };
        let Some(exceptions) = &self.exceptions else { return Some(proxy) };
        let host = url.host_str()?;
        let port = url.port_or_known_default()?.to_string();
        let address = parse_address(host.trim_matches(['[', ']']));
        let is_local = host == "localhost" || address.is_some_and(|address| address.is_loopback());
        let mut at_port = exceptions.iter().filter(|entry| entry.port.is_empty() || entry.port == port);
        (!is_local && !at_port.any(|entry| entry.hosts.contains(host, address))).then_some(proxy)
    }
}

fn parse_url(setting: &str, text: &str) -> Result<Url> {
    let invalid = || {
        Error::invalid(format!(
            "invalid {setting} {:?}; use http://, https:// or socks5:// with a host",
            config::masked::proxy_url(text)
        ))
    };
    let (scheme, rest) = text.trim().split_once("://").unwrap_or(("http", text.trim()));
    let url = match scheme.to_lowercase().as_str() {
        "http" | "https" => Url::parse(&format!("{scheme}://{rest}")).ok(),
        "socks5" | "socks5h" => parse_socks_url(rest),
        _ => None,
    };
    // Reject a proxy URL that the HTTP library cannot parse, because the library would silently connect directly.
    url.filter(|url| url.as_str().parse::<http::Uri>().is_ok()).ok_or_else(invalid)
}

/// Go lets the proxy resolve names under both schemes of SOCKS 5; the HTTP library does so only under `socks5h`.
fn parse_socks_url(rest: &str) -> Option<Url> {
    let mut url = Url::parse(&format!("socks5h://{rest}")).ok()?;
    // Parse the host as part of an HTTP URL, because only well-known schemes get it normalised, and the firewall must recognise an IP
    // address in any notation.
    url.set_host(Url::parse(&format!("http://{rest}")).ok()?.host_str()).ok()?;
    url.set_port(Some(url.port().unwrap_or(SOCKS_PORT))).ok()?;
    Some(url)
}

fn parse_address(text: &str) -> Option<IpAddr> {
    text.parse::<IpAddr>().ok().map(|address| address.to_canonical())
}

fn exceptions(list: &str) -> Vec<Exception> {
    list.to_lowercase().split(',').filter_map(|entry| Exception::parse(entry.trim())).collect()
}

impl Exception {
    fn parse(entry: &str) -> Option<Self> {
        if entry == "*" {
            return Some(Self { hosts: Hosts::All, port: String::new() });
        }
        if let Ok(network) = entry.parse::<IpNet>() {
            // Convert an IPv4-mapped network such as `::ffff:10.0.0.0/104` to `10.0.0.0/8`, as
            // `parse_address` does for addresses.
            let network = match (network, network.network().to_canonical()) {
                (IpNet::V6(_), IpAddr::V4(mapped)) => {
                    IpNet::V4(Ipv4Net::new(mapped, network.prefix_len().checked_sub(96)?).ok()?)
                }
                _ => network,
            };
            return Some(Self { hosts: Hosts::Network(network), port: String::new() });
        }
        // Split off the port of `[::1]:80` or `host:80`. An entry with several colons and no brackets is an
        // IPv6 address.
        let bracketed = entry.strip_prefix('[').and_then(|rest| rest.split_once("]:"));
        let plain = entry.split_once(':').filter(|(_, port)| !port.contains(':'));
        let (host, port) = bracketed.or(plain).unwrap_or((entry, ""));
        let hosts = match parse_address(host) {
            Some(address) => Hosts::Network(address.into()),
            None if host.is_empty() => return None,
            None => {
                let parent = host.strip_prefix("*.").or_else(|| host.strip_prefix('.'));
                let name = match parent.unwrap_or(host) {
                    name if name.is_ascii() => name.to_owned(),
                    // An internationalised name is converted to Punycode, which is the form that hosts have
                    // in URLs.
                    name if name.contains(['/', '@', ':']) => return None,
                    name => Url::parse(&format!("http://{name}")).ok()?.host_str()?.to_owned(),
                };
                Hosts::Domain { name, includes_itself: parent.is_none() }
            }
        };
        Some(Self { hosts, port: port.to_owned() })
    }
}

impl Hosts {
    fn contains(&self, host: &str, address: Option<IpAddr>) -> bool {
        match (self, address) {
            (Self::All, _) => true,
            (Self::Network(network), Some(address)) => network.contains(&address),
            (Self::Domain { name, includes_itself }, None) => host
                .strip_suffix(name.as_str())
                .is_some_and(|before| before.ends_with('.') || (before.is_empty() && *includes_itself)),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests;
