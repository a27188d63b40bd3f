//! Reads addresses such as `cart.shop.svc:8080`, `10.0.0.5` and `/run/app.sock`.

use std::net::IpAddr;

/// Domain parts that mark a host name as internal. The first label of such a name is the service.
const INTERNAL_DOMAINS: [&str; 4] = [".svc", ".local", ".internal", ".consul"];

/// The host of an address such as `node-2:9100`. An IPv6 address without brackets is returned whole, because
/// its last group can look like a port. The exception is `::1` followed by a port.
pub fn without_port(address: &str) -> &str {
    let parts = address.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    parts
        .filter(|(host, _)| !host.contains(':') || host.ends_with(']') || *host == "::1")
        .map_or(address, |(host, _)| host)
}

/// Appends the port, unless it is empty, 80 or 443, or `host` already has a port.
pub fn with_port(host: &str, port: &str) -> String {
    match host.parse() {
        _ if matches!(port, "" | "80" | "443") => host.to_owned(),
        Ok(IpAddr::V6(ip)) => format!("[{ip}]:{port}"),
        _ if without_port(host) != host => host.to_owned(),
        _ => format!("{host}:{port}"),
    }
}

/// The IP address, if the host is one.
pub fn ip_of(address: &str) -> Option<IpAddr> {
    address.parse().ok().or_else(|| without_port(address).trim_matches(['[', ']']).parse().ok())
}

/// Whether the address is on the caller's own host.
pub fn is_local(address: &str) -> bool {
    without_port(address) == "localhost"
        || address.starts_with("unix:")
        || address.starts_with('/')
        || ip_of(address).is_some_and(|ip| ip.is_loopback() || ip.is_unspecified())
}

/// Whether the address is local or a private IPv4 address, and so does not reveal which service it belongs to.
pub fn is_anonymous(address: &str) -> bool {
    is_local(address) || matches!(ip_of(address), Some(IpAddr::V4(ip)) if ip.is_private())
}

/// Extracts the service from an internal host name: `cart` for `cart.shop.svc:8080`. A name is internal if it
/// has at most one dot, or contains one of `INTERNAL_DOMAINS`. Returns `None` for `api.example.com`, for IP
/// addresses and for local addresses.
pub fn service_label(address: &str) -> Option<&str> {
    let host = without_port(address);
    let is_internal = host.matches('.').count() < 2 || INTERNAL_DOMAINS.iter().any(|end| host.contains(end));
    host.split('.').next().filter(|_| is_internal && ip_of(address).is_none() && !is_local(address))
}
