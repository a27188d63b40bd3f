//! Addresses at which a node looks for the others: fixed ones, names that are resolved again and again, and lists that the nodes
//! keep in the bucket, in etcd or in Consul.

mod bucket_list;
mod key_value_list;

use base::{Clock, Error, Result};
use bucket::Bucket;
use bucket_list::BucketList;
use config::cluster::KvStoreConfig;
use key_value_list::KeyValueList;
use model::BoxFuture;
use network::dns::{self, Record, RecordKind};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Port of addresses without one.
const DEFAULT_PORT: u16 = 7946;
/// Time between two warnings about a list of members that cannot be read.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The entries of `memberlist.join_members`.
pub struct JoinAddresses {
    entries: Vec<Entry>,
    /// Whether an entry is a DNS name whose addresses change as nodes are added and removed.
    may_be_outdated: bool,
    lists: Vec<Box<dyn AddressList>>,
    /// The entries as they were written, and the kind and prefix of a key-value store.
    settings: Vec<String>,
    /// Whether a key-value store is the only source of other nodes' addresses.
    needs_store: bool,
    /// Last error of a list, with the time of the last warning; `None` while all lists can be read.
    failure: Mutex<Option<(String, Instant)>>,
}

/// A list in which each node has an entry.
pub trait AddressList: Send + Sync {
    /// Renews this node's entry when that is due, and returns the addresses of the other nodes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the store that holds the list does not answer.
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
    /// An error message for each entry that could not be resolved.
    pub errors: Vec<String>,
    /// Addresses known only from an earlier time, which are used because a list cannot be read. Unrelated
    /// processes may have them by now.
    pub remembered: BTreeSet<String>,
    /// Whether nodes may be running that the entries do not lead to yet.
    pub may_be_outdated: bool,
}

impl JoinAddresses {
    /// Parses the entries. If one of them is `bucket`, the node `own_name` lists itself in `bucket`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an entry that cannot be an address.
    pub fn new(entries: &[String], own_name: &Arc<str>, bucket: &Bucket) -> Result<Self> {
        let settings = entries.to_vec();
        let (lists, entries): (Vec<&String>, Vec<&String>) =
            entries.iter().partition(|entry| *entry == "bucket");
        let may_be_outdated = entries.iter().any(|entry| entry.starts_with("dns"));
        let entries = entries.into_iter().map(|entry| Entry::parse(entry)).collect::<Result<_>>()?;
        let bucket_list = (!lists.is_empty()).then(|| BucketList::new(bucket.clone(), own_name.clone()));
        let lists = bucket_list.into_iter().map(|list| Box::new(list) as Box<dyn AddressList>).collect();
        Ok(Self { entries, may_be_outdated, lists, settings, needs_store: false, failure: Mutex::default() })
    }

    /// Adds the list that `config` names, if it names any. The node called `own_name` has an entry there, too.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for unusable settings.
    pub fn with_key_value_store(
        mut self,
        config: &KvStoreConfig,
        own_name: &Arc<str>,
        clock: Clock,
    ) -> Result<Self> {
        if let Some(list) = KeyValueList::open(config, own_name, clock)? {
            self.lists.push(Box::new(list));
            self.needs_store = self.settings.is_empty();
            self.settings.push(format!("{} {}", config.store, config.prefix));
        }
        Ok(self)
    }

    /// The settings by which this node finds others. Nodes of a cluster usually have the same.
    pub fn settings(&self) -> &[String] {
        &self.settings
    }

    /// Whether a key-value store is the only source of other nodes' addresses.
    pub fn needs_store(&self) -> bool {
        self.needs_store
    }

    /// Returns why a list of members could not be read at the last attempt; `None` if all lists were read.
    pub fn failure(&self) -> Option<String> {
        self.failure.lock().as_ref().map(|(cause, _)| cause.clone())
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

    /// Resolves all entries. `own_address` is written to the lists. The `last_addresses` of members
    /// substitute for a list that cannot be read.
    pub async fn resolve(&self, own_address: &str, last_addresses: &[String]) -> JoinTargets {
        let mut resolved = self.resolve_names().await;
        let mut failure = None;
        for list in &self.lists {
            match list.update(own_address).await {
                Ok(addresses) => resolved.addresses.extend(addresses),
                Err(error) => failure = Some(error.to_string()),
            }
        }
        if let Some(cause) = &failure {
            resolved.errors.push(cause.clone());
            resolved.may_be_outdated = true;
            let unknown = last_addresses.iter().filter(|address| !resolved.addresses.contains(*address));
            resolved.remembered = unknown.cloned().collect();
            resolved.addresses.extend(resolved.remembered.clone());
        }
        self.note_failure(failure);
        resolved
    }

    fn note_failure(&self, cause: Option<String>) {
        let mut failure = self.failure.lock();
        match (cause, failure.take()) {
            (Some(cause), Some((_, warned))) if warned.elapsed() < WARNING_INTERVAL => {
                *failure = Some((cause, warned));
            }
            (Some(cause), _) => {
                tracing::warn!(error = cause, "cannot read the list of members; will try again");
                *failure = Some((cause, Instant::now()));
            }
            (None, Some(_)) => tracing::info!("the list of members can be read again"),
            (None, None) => {}
        }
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
        if host.parse::<Ipv6Addr>().is_ok() {
            return Ok(Self::Host(network::listen::address(host, DEFAULT_PORT)));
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

/// Returns the local IP address from which this host reaches the nodes at `addresses`, or else the address of
/// its default route. Without a network it is the loopback address. No packet is sent: the system only
/// chooses a route.
pub fn local_address<'a>(addresses: impl Iterator<Item = &'a String>) -> IpAddr {
    /// Addresses for documentation (RFC 5737 and RFC 3849), which the default routes lead to.
    const ANYWHERE: [SocketAddr; 2] = [
        SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 9),
        SocketAddr::new(IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)), 9),
    ];
    let targets = addresses.filter_map(|address| address.parse::<SocketAddr>().ok());
    let targets = targets.filter(|target| !target.ip().is_loopback()).chain(ANYWHERE);
    let route = |target: SocketAddr| {
        let any = if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
        let socket = UdpSocket::bind(any).ok()?;
        socket.connect(target).ok()?;
        Some(socket.local_addr().ok()?.ip()).filter(|address| !address.is_unspecified())
    };
    targets.filter_map(route).next().unwrap_or_else(network::listen::loopback)
}

#[cfg(test)]
mod tests;
