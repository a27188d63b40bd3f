//! Addresses at which a node looks for the others: fixed ones, names that are resolved again and again, and lists that the nodes
//! keep in the bucket, in etcd or in Consul.

mod bucket_list;
mod key_value_list;

use base::{Error, Result};
use bucket::Bucket;
use bucket_list::BucketList;
use config::cluster::KvStoreConfig;
use connect::dns::{self, Record, RecordKind};
use key_value_list::KeyValueList;
use model::BoxFuture;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;

/// Port of addresses without one.
const DEFAULT_PORT: u16 = 7946;

/// The entries of `memberlist.join_members`.
pub struct JoinAddresses {
    entries: Vec<Entry>,
    /// Whether an entry is a DNS name whose addresses change as nodes come and go.
    may_be_outdated: bool,
    lists: Vec<Box<dyn AddressList>>,
}

/// A list in which each node has an entry.
pub trait AddressList: Send + Sync {
    /// Renews the own entry when it is time, and returns the addresses of the others.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the place of the list does not answer.
    fn update<'a>(&'a self, own_address: &'a str) -> BoxFuture<'a, Result<Vec<String>>>;
}

#[derive(Debug, PartialEq, Eq)]
enum Entry {
    /// Host name or IP address, with port. A name can lead to several nodes.
    Host(String),
    /// Name of an SRV record.
    Service(String),
}

/// Addresses that the entries lead to at one moment.
#[derive(Debug, Default)]
pub struct JoinTargets {
    /// Addresses (`host:port`), each once.
    pub addresses: BTreeSet<String>,
    /// Entries that led to nothing, with the reason.
    pub errors: Vec<String>,
    /// Whether nodes may be running that the entries do not lead to yet.
    pub may_be_outdated: bool,
}

impl JoinAddresses {
    /// Reads the entries. The node called `own_name` lists itself in `bucket` if one of them asks for it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an entry that cannot be an address.
    pub fn new(entries: &[String], own_name: &Arc<str>, bucket: &Bucket) -> Result<Self> {
        let (lists, entries): (Vec<&String>, Vec<&String>) =
            entries.iter().partition(|entry| *entry == "bucket");
        let may_be_outdated = entries.iter().any(|entry| entry.starts_with("dns"));
        let entries = entries.into_iter().map(|entry| Entry::parse(entry)).collect::<Result<_>>()?;
        let bucket_list = (!lists.is_empty()).then(|| BucketList::new(bucket.clone(), own_name.clone()));
        let lists = bucket_list.into_iter().map(|list| Box::new(list) as Box<dyn AddressList>).collect();
        Ok(Self { entries, may_be_outdated, lists })
    }

    /// Adds the list that `config` names, if it names any. The node called `own_name` has an entry there, too.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for unusable settings.
    pub fn with_key_value_store(mut self, config: &KvStoreConfig, own_name: &Arc<str>) -> Result<Self> {
        self.lists
            .extend(KeyValueList::open(config, own_name)?.map(|list| Box::new(list) as Box<dyn AddressList>));
        Ok(self)
    }

    /// Resolves the entries that are addresses or names.
    pub async fn resolve_names(&self) -> JoinTargets {
        let mut resolved = JoinTargets { may_be_outdated: self.may_be_outdated, ..JoinTargets::default() };
        for entry in &self.entries {
            match entry.resolve().await {
                Ok(addresses) => resolved.addresses.extend(addresses),
                Err(error) => resolved.errors.push(error.to_string()),
            }
        }
        resolved
    }

    /// Resolves all entries. `own_address` is written to the lists.
    pub async fn resolve(&self, own_address: &str) -> JoinTargets {
        let mut resolved = self.resolve_names().await;
        for list in &self.lists {
            match list.update(own_address).await {
                Ok(addresses) => resolved.addresses.extend(addresses),
                Err(error) => {
                    resolved.errors.push(error.to_string());
                    resolved.may_be_outdated = true;
                }
            }
        }
        resolved
    }
}

impl Entry {
    fn parse(text: &str) -> Result<Self> {
        let invalid = || {
            Error::invalid(format!(
                "memberlist.join_members contains {text:?}; use HOST:PORT, dns+HOST:PORT, dnssrv+NAME or bucket"
            ))
        };
        for prefix in ["dnssrv+", "dnssrvnoa+"] {
            if let Some(name) = text.strip_prefix(prefix) {
                return if name.is_empty() { Err(invalid()) } else { Ok(Self::Service(name.to_owned())) };
            }
        }
        let host = text.strip_prefix("dns+").unwrap_or(text);
        if host.is_empty() || host.contains(['/', '+', ' ']) {
            return Err(invalid());
        }
        let has_port = host.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        Ok(Self::Host(if has_port { host.to_owned() } else { format!("{host}:{DEFAULT_PORT}") }))
    }

    async fn resolve(&self) -> Result<Vec<String>> {
        let failed = |name: &str| format!("cannot resolve {name}");
        match self {
            Self::Host(host) => {
                let addresses = tokio::net::lookup_host(host).await;
                let addresses = addresses.map_err(|e| Error::unavailable(failed(host)).with_source(e))?;
                Ok(addresses.map(|address| address.to_string()).collect())
            }
            Self::Service(name) => {
                let records = dns::records(name, RecordKind::Service).await?;
                Ok(records.iter().filter_map(Record::service_address).collect())
            }
        }
    }
}

/// The IP address from which this machine reaches the nodes at `addresses`, or else other machines. Without a network it is
/// the loopback address. Sends nothing: the system only chooses a route.
pub fn local_address<'a>(addresses: impl Iterator<Item = &'a String>) -> IpAddr {
    /// An address for documentation (RFC 5737), which the default route leads to.
    const ANYWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 9);
    let targets = addresses.filter_map(|address| address.parse::<SocketAddr>().ok());
    let targets = targets.filter(|target| !target.ip().is_loopback()).chain([ANYWHERE]);
    let route = |target: SocketAddr| {
        let any = if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
        let socket = UdpSocket::bind(any).ok()?;
        socket.connect(target).ok()?;
        Some(socket.local_addr().ok()?.ip()).filter(|address| !address.is_unspecified())
    };
    targets.filter_map(route).next().unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST))
}

#[cfg(test)]
mod tests;
