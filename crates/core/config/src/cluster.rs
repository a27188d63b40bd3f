//! Sections that make one system of several processes.

use crate::storage::Secret;
use base::setting::{list, settings};
use base::{Error, Result};
use serde::{Deserialize, Serialize};

settings! {
    /// How nodes find each other.
    pub struct MemberlistConfig {
        /// Addresses at which a starting node joins the cluster: `HOST:PORT`, `dns+HOST:PORT`, `dnssrv+NAME`, or `bucket` for the member
        /// list in the object store. Every node can have the same list. Empty: the process runs as a single node.
        #[read_with(list)]
        join_members: Vec<String> = Vec::new(),
        /// Port at which other nodes join; 0 picks a free port. All other requests between nodes go to `server.grpc_listen_port`.
        bind_port: u16 = 7946,
        /// Name of the cluster. Nodes with different names reject each other.
        cluster_label: String = String::new(),
        /// Encrypt requests between nodes with mutual TLS, using certificate files. With `trefoil.cluster_secret` no files are needed.
        tls_enabled: bool = false,
        /// PEM file with the certificate of this node, followed by intermediate certificates.
        tls_cert_path: String = String::new(),
        /// PEM file with the private key of the certificate.
        tls_key_path: String = String::new(),
        /// PEM file with the CAs that sign certificates of nodes.
        tls_ca_path: String = String::new(),
        /// Name that the certificates of all nodes have. Empty: the host name or IP address of each node.
        tls_server_name: String = String::new(),
    }
}

settings! {
    /// Identity of this node in the ring.
    pub struct RingConfig {
        /// Unique name of this node. Empty: the host name.
        instance_id: String = String::new(),
        /// Host name or IP address at which other nodes reach this one. Empty: `common.instance_addr`.
        instance_addr: String = String::new(),
        /// Port at which other nodes reach this one; 0 means `server.grpc_listen_port`.
        instance_port: u16 = 0,
        /// Availability zone of this node.
        instance_availability_zone: String = String::new(),
        /// Key-value store through which nodes discover each other.
        kvstore: KvStoreConfig,
    }
}

settings! {
    /// Store of keys and values that has the addresses of all nodes.
    pub struct KvStoreConfig {
        /// `etcd` or `consul`, beside or instead of `memberlist.join_members`. With `memberlist` or `inmemory`, no external store is used.
        store: String = "memberlist".to_owned(),
        /// Prefix of all keys.
        prefix: String = "collectors/".to_owned(),
        /// Servers of etcd.
        etcd: EtcdConfig,
        /// Server of Consul.
        consul: ConsulConfig,
    }
}

settings! {
    /// Servers of etcd.
    pub struct EtcdConfig {
        /// Addresses of the servers, `HOST:PORT`. The first one that answers is used.
        #[read_with(list)]
        endpoints: Vec<String> = Vec::new(),
        /// Use HTTPS.
        tls_enabled: bool = false,
        /// PEM file with CAs to trust in addition to the system's.
        tls_ca_path: String = String::new(),
        /// PEM file with the certificate of this node.
        tls_cert_path: String = String::new(),
        /// PEM file with the private key of the certificate.
        tls_key_path: String = String::new(),
        /// Name that the certificates of the servers must have. Empty: the host in their addresses.
        tls_server_name: String = String::new(),
        /// Accept any certificate. Unsafe outside of tests.
        tls_insecure_skip_verify: bool = false,
        /// User name. Empty: no authentication.
        username: String = String::new(),
        /// Password of the user.
        password: Secret = Secret::default(),
    }
}

settings! {
    /// Server of Consul.
    pub struct ConsulConfig {
        /// Address of the server, `HOST:PORT`, or a URL for HTTPS.
        host: String = "localhost:8500".to_owned(),
        /// Token for requests. Empty: none.
        acl_token: Secret = Secret::default(),
    }
}

impl KvStoreConfig {
    /// Whether nodes find each other in such a store.
    pub fn is_used(&self) -> bool {
        matches!(self.store.as_str(), "etcd" | "consul")
    }
}

/// A task that a process can take on, by the names that Loki uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Receives pushes and hands streams to their ingesters.
    Distributor,
    /// Keeps the write-ahead log and recent rows, and writes blocks.
    Ingester,
    /// Evaluates queries.
    Querier,
    /// Splits queries and gives them to queriers.
    QueryFrontend,
    /// Merges blocks and applies retention.
    Compactor,
    /// Evaluates rules.
    Ruler,
}

/// Names that `target` accepts, each with its roles. A gateway has none: it passes every request on.
const TARGETS: &[(&str, &[Role])] = &[
    ("all", Role::ALL),
    ("write", &[Role::Distributor, Role::Ingester]),
    ("read", &[Role::Querier, Role::QueryFrontend]),
    ("backend", &[Role::Compactor, Role::Ruler]),
    ("distributor", &[Role::Distributor]),
    ("ingester", &[Role::Ingester]),
    ("querier", &[Role::Querier]),
    ("query-frontend", &[Role::QueryFrontend]),
    ("query-scheduler", &[Role::QueryFrontend]),
    ("index-gateway", &[Role::Querier]),
    ("compactor", &[Role::Compactor]),
    ("ruler", &[Role::Ruler]),
    ("gateway", &[]),
    // Names of Mimir and Tempo. The Alertmanager runs with the rules, and the exporter of limits has no counterpart.
    ("scalable-single-binary", Role::ALL),
    ("alertmanager", &[Role::Ruler]),
    ("overrides-exporter", &[]),
];

impl Role {
    /// All roles.
    pub const ALL: &'static [Self] = &[
        Self::Distributor,
        Self::Ingester,
        Self::Querier,
        Self::QueryFrontend,
        Self::Compactor,
        Self::Ruler,
    ];

    /// Name of the role, which is also a value of `target`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Distributor => "distributor",
            Self::Ingester => "ingester",
            Self::Querier => "querier",
            Self::QueryFrontend => "query-frontend",
            Self::Compactor => "compactor",
            Self::Ruler => "ruler",
        }
    }

    /// The roles of a process with this `target`: one name, or several separated by commas.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown name.
    pub fn of_target(target: &str) -> Result<Vec<Self>> {
        let mut roles = Vec::new();
        for name in target.split(',').map(str::trim) {
            let Some((_, of_name)) = TARGETS.iter().find(|(known, _)| *known == name) else {
                let names: Vec<&str> = TARGETS.iter().map(|(name, _)| *name).collect();
                return Err(Error::invalid(format!("target {name:?} is unknown; use {}", names.join(", "))));
            };
            roles.extend_from_slice(of_name);
        }
        roles.sort_unstable();
        roles.dedup();
        Ok(roles)
    }
}

impl crate::Config {
    /// Whether the process looks for other nodes, or needs them for the roles that it lacks.
    pub fn is_cluster_node(&self) -> bool {
        !self.memberlist.join_members.is_empty()
            || self.common.ring.kvstore.is_used()
            || Role::of_target(&self.target).is_ok_and(|roles| roles != Role::ALL)
    }
}

#[cfg(test)]
mod tests;
