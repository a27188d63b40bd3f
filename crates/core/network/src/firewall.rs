//! A firewall that blocks a tenant's receivers from reaching certain addresses.
//!
//! A host name is resolved once, and the connection goes to one of the addresses that passed the check. Resolving it again could return a
//! different, unchecked address.

use base::{Error, Result};
use config::{Limits, Networks};
use futures_util::future::BoxFuture;
use reqwest::Url;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{fmt, io};
use tokio::net::{TcpStream, lookup_host};

/// Blocked addresses. The default blocks none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Firewall {
    networks: Networks,
    blocks_private: bool,
}

/// The reason for a rejection. It has a type of its own, so that it is found among the causes of a failed
/// request.
#[derive(Debug)]
struct Refusal(String);

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Refusal {}

type Cause = Box<dyn std::error::Error + Send + Sync>;

impl Firewall {
    /// The firewall for the receivers of a tenant with `limits`.
    pub fn of_receivers(limits: &Limits) -> Self {
        Self {
            networks: limits.alertmanager_receivers_firewall_block_cidr_networks.clone(),
            blocks_private: limits.alertmanager_receivers_firewall_block_private_addresses,
        }
    }

    /// Whether any address is blocked.
    pub fn is_active(&self) -> bool {
        self.blocks_private || !self.networks.is_empty()
    }

    /// Checks an address. Opens no connection.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the setting that blocks it.
    pub fn check(&self, address: IpAddr) -> Result<()> {
        let forms = [address, destination(address)];
        let setting = if forms.into_iter().any(|form| self.networks.find(form).is_some()) {
            "alertmanager_receivers_firewall_block_cidr_networks"
        } else if self.blocks_private && forms.into_iter().any(is_private) {
            "alertmanager_receivers_firewall_block_private_addresses"
        } else {
            return Ok(());
        };
        // Tenants see this error, so it omits the address and the network, which would reveal hosts that they may not reach.
        Err(Error::invalid(format!(
            "the firewall blocks the address, because of {setting}; use another address, or have the setting changed for this tenant"
        )))
    }

    /// Connects to `address`, which is `HOST:PORT`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if all addresses of the host are blocked, otherwise [`base::ErrorKind::Unavailable`].
    pub fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, Result<TcpStream>> {
        Box::pin(async move {
            let failed = |error: io::Error| Error::unavailable(error.to_string());
            let allowed = self.allowed(lookup_host(address).await.map_err(failed)?.collect())?;
            TcpStream::connect(allowed.as_slice()).await.map_err(failed)
        })
    }

    /// The allowed addresses of `host`, for the resolver of an HTTP client.
    pub(crate) async fn resolve(&self, host: &str) -> std::result::Result<Vec<SocketAddr>, Cause> {
        let found = lookup_host((host.trim_matches(['[', ']']), 0)).await?.collect();
        self.allowed(found).map_err(|error| Refusal(error.to_string()).into())
    }

    /// Removes the blocked addresses. Fails only if that leaves none.
    fn allowed(&self, mut addresses: Vec<SocketAddr>) -> Result<Vec<SocketAddr>> {
        let mut refusal = None;
        addresses.retain(|address| self.check(address.ip()).map_err(|error| refusal = Some(error)).is_ok());
        refusal.filter(|_| addresses.is_empty()).map_or(Ok(addresses), Err)
    }

    /// Checks the host of `url` if it is an IP address, because HTTP clients connect to IP addresses without calling their
    /// resolver.
    pub(crate) fn check_literal(&self, url: &Url) -> Result<()> {
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        host.parse().map_or(Ok(()), |address| self.check(address))
    }

    /// Checks a host that a proxy will connect to. All its addresses must be allowed, because the proxy may choose any of them. A name that
    /// only the proxy can resolve is allowed.
    pub(crate) async fn check_behind_proxy(&self, url: &Url) -> Result<()> {
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let found = lookup_host((host, 0)).await.into_iter().flatten();
        found.into_iter().try_for_each(|address| self.check(address.ip()))
    }
}

/// The rejection by a firewall among the causes of `error`.
pub(crate) fn refusal_in(error: &reqwest::Error) -> Option<Error> {
    let mut causes = std::iter::successors(std::error::Error::source(error), |cause| cause.source());
    causes.find_map(|cause| cause.downcast_ref::<Refusal>()).map(|blocked| Error::invalid(blocked.0.clone()))
}

/// The address that a connection to `address` really reaches: an unspecified address means this host, and an IPv6 address may embed an IPv4
/// one.
fn destination(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) if address.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(address) if address.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        // The prefix of NAT64, RFC 6052.
        IpAddr::V6(address) if address.segments()[..6] == [0x64, 0xff9b, 0, 0, 0, 0] => {
            Ipv4Addr::from_bits(address.to_bits() as u32).into()
        }
        address => address,
    }
}

/// Whether `address` is private (RFC 1918 or RFC 4193), loopback or link-local.
fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            // The network 0.0.0.0/8, and link-local multicast.
            let is_local = matches!(address.octets(), [0, ..] | [224, 0, 0, _]);
            is_local || address.is_private() || address.is_loopback() || address.is_link_local()
        }
        IpAddr::V6(address) => {
            // Multicast with interface-local or link-local scope. The mask ignores the flag bits.
            let is_local_multicast = matches!(address.segments()[0] & 0xff0f, 0xff01 | 0xff02);
            is_local_multicast
                || address.is_unique_local()
                || address.is_loopback()
                || address.is_unicast_link_local()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn blocks(firewall: &Firewall, address: &str) -> bool {
        firewall.check(address.parse().unwrap()).is_err()
    }

    #[test]
    fn private_addresses_are_blocked_in_all_their_forms() {
        let firewall = Firewall { blocks_private: true, ..Firewall::default() };
        let private = "10.0.0.1 172.16.0.1 172.31.255.255 192.168.1.1 127.0.0.9 169.254.1.1 0.0.0.0 224.0.0.251 \
                       :: ::1 fd00::1 fc00::1 fe80::1 ff02::1 ::ffff:10.0.0.1 ::ffff:0.0.0.0 64:ff9b::a00:1";
        for address in private.split(' ') {
            assert!(blocks(&firewall, address) && !blocks(&Firewall::default(), address), "{address}");
        }
        for address in "172.32.0.1 192.0.2.1 2001:db8::1 ::ffff:192.0.2.1 64:ff9b::c000:201".split(' ') {
            assert!(!blocks(&firewall, address), "{address}");
        }
    }

    #[test]
    fn a_network_is_blocked_however_a_url_writes_its_address() {
        let firewall = Firewall { networks: "127.0.0.0/8".parse().unwrap(), blocks_private: false };
        for host in ["127.0.0.1", "2130706433", "0x7f.1", "0.0.0.0", "[::ffff:127.0.0.1]"] {
            let error = firewall.check_literal(&format!("http://{host}/").parse().unwrap()).unwrap_err();
            assert!(error.message().contains("block_cidr_networks;"), "{error}");
        }
        assert!(!blocks(&firewall, "10.0.0.1"));
    }

    #[test]
    fn only_the_allowed_addresses_of_a_name_are_used() {
        let firewall = Firewall { blocks_private: true, ..Firewall::default() };
        let [private, public]: [SocketAddr; 2] =
            ["10.0.0.1:1", "192.0.2.1:1"].map(|text| text.parse().unwrap());
        assert_eq!(firewall.allowed(vec![private, public]).unwrap(), [public]);
        assert!(firewall.allowed(vec![private]).is_err());
    }
}
