//! Finds the nodes behind the addresses and products that error messages and proxies name.

use super::{Node, Role, System};
use crate::observations::{Dependency, Message, Name, Observations, PeerKind};
use peer::address::{ip_of, is_anonymous, is_local, service_label, without_port};
use std::collections::BTreeMap;

/// The name of the node that stands for DNS if no DNS server sends data.
const DNS: &str = "DNS";
/// Phrases which show that the DNS server itself failed. Without one of them, the name may simply not exist.
const RESOLVER_FAILURES: [&str; 6] =
    ["temporary failure", "eai_again", "server misbehaving", "servfail", "timeout", "timed out"];

/// The nodes that an error message may blame.
#[derive(Clone, Debug)]
pub struct Accusation {
    /// The node that the message text names.
    pub named: usize,
    /// Other nodes that may be meant: databases of the same product, or DNS servers. One that has a problem
    /// at the same time is blamed instead.
    pub alike: Vec<usize>,
    /// The node for DNS, if a name could not be resolved.
    pub resolver: Option<usize>,
}

/// Maps process names and scrape addresses to services. The value is `None` if several services share the name or address.
pub struct Directory<'a>(BTreeMap<&'a str, Option<usize>>);

impl<'a> Directory<'a> {
    pub fn new(system: &System<'_>, observations: &'a Observations) -> Self {
        let instances = observations.instances.iter().map(|one| (&one.service, &one.name));
        let measures = observations.measures.iter().filter(|one| !one.is_of_host);
        let mut services = BTreeMap::new();
        for (service, name) in instances.chain(measures.map(|one| (&one.service, &one.instance))) {
            let Some(id) = system.node_id(service) else { continue };
            let host = ip_of(name).filter(|_| !is_local(name)).map(|_| without_port(name));
            for key in host.into_iter().chain([&**name]) {
                let known = services.entry(key).or_insert(Some(id));
                *known = known.filter(|known| *known == id);
            }
        }
        Self(services)
    }

    /// Finds the node behind `address`. It tries a process with that exact name, a service named like the
    /// address, its host or its DNS label, and finally a process on that host.
    pub fn find(&self, system: &System<'_>, address: &str) -> Option<usize> {
        let host = without_port(address);
        let service = |name: &str| system.node_id(name).filter(|id| system.nodes[*id].role != Role::Host);
        let process = |name: &str| self.0.get(name).copied().flatten();
        (process(address).or_else(|| service(address)).or_else(|| service(host)))
            .or_else(|| service_label(address).and_then(service))
            .or_else(|| process(host).filter(|_| !is_local(host)))
    }
}

/// Returns the only service that can be behind a proxy. In small installations, the proxy reaches it through a port on the same host.
fn only_application(system: &System<'_>, proxy: usize) -> Option<usize> {
    let only = |fits: fn(&Node) -> bool| {
        let mut all = system
            .services()
            .filter(|(id, node)| node.role == Role::Service && fits(node) && !system.are_apart(*id, proxy));
        let (id, _) = all.next()?;
        all.next().is_none().then_some(id)
    };
    let upstream = match system.nodes[proxy].outgoing[..] {
        [edge] if system.edges[edge].is_auxiliary => Some(system.edges[edge].server),
        _ => None,
    };
    upstream.or_else(|| only(Node::is_instrumented)).or_else(|| only(Node::has_data))
}

/// Finds the dependency that each message blames, and adds nodes for dependencies that appear only in messages.
pub fn add(system: &mut System<'_>, directory: &Directory<'_>, messages: &[Message]) {
    let of_role = |role| system.services().filter(move |(_, node)| node.role == role).map(|(id, _)| id);
    let databases: Vec<usize> = of_role(Role::Database).collect();
    let resolvers: Vec<usize> = of_role(Role::Resolver).collect();
    let mut blame = |message: &Message| {
        // The addresses in the log of a database are its clients, and those in the log of a DNS server are the queried names.
        // Neither are dependencies.
        let client = system.node_id(&message.service)?;
        let is_server = matches!(system.nodes[client].role, Role::Database | Role::Resolver);
        if is_server || message.is_client_error {
            return None;
        }
        let near =
            |all: &[usize]| Vec::from_iter(all.iter().copied().filter(|id| !system.are_apart(*id, client)));
        let databases = near(&databases);
        let resolvers = near(&resolvers);
        let blamed = match message.dependency.as_ref()? {
            Dependency::Dns(name) => unresolved(system, directory, &resolvers, name, &message.text),
            peer => unanswered(system, directory, &databases, client, peer),
        };
        blamed.filter(|blamed| blamed.named != client)
    };
    system.blamed = messages.iter().map(&mut blame).collect();
}

/// Returns the accusation for a failed DNS lookup of `name`. It names the DNS server if `text` reports a
/// failure of that server or `name` is empty, and otherwise the node for `name`.
fn unresolved(
    system: &mut System<'_>,
    directory: &Directory<'_>,
    resolvers: &[usize],
    name: &Name,
    text: &str,
) -> Option<Accusation> {
    let resolver = resolvers.first().copied().or_else(|| system.add_node(&DNS.into()))?;
    system.nodes[resolver].role = Role::Resolver;
    let text = text.to_ascii_lowercase();
    let named = if name.is_empty() || RESOLVER_FAILURES.iter().any(|words| text.contains(words)) {
        resolver
    } else {
        directory.find(system, name).or_else(|| system.add_node(name))?
    };
    Some(Accusation { named, alike: resolvers.to_vec(), resolver: Some(resolver) })
}

/// Returns the accusation for a failed call from `client` to `peer`, adding a node if the peer is unknown.
/// For an address without a meaningful name, it guesses: the one database that fits, or the one application
/// behind a proxy.
fn unanswered(
    system: &mut System<'_>,
    directory: &Directory<'_>,
    databases: &[usize],
    client: usize,
    peer: &Dependency,
) -> Option<Accusation> {
    let Dependency::Peer { kind, host, port, product } = peer else { return None };
    let address = port.filter(|_| !host.is_empty()).map_or(host.to_string(), |port| format!("{host}:{port}"));
    let is_database = *kind != PeerKind::Service || !product.is_empty();
    let mut alike: Vec<usize> =
        databases.iter().copied().filter(|id| is_database && system.nodes[*id].may_be(product)).collect();
    let is_called = |id: usize| system.calls(client, id);
    // Prefer databases that the client calls, then those of exactly this product, then those with logs.
    alike.sort_by_key(|id| {
        let node = &system.nodes[*id];
        (!is_called(*id), node.product != *product, node.lines.is_empty())
    });
    // An application and its database may share a host, so a database's bare address must not resolve to an
    // instrumented service.
    let found = (directory.find(system, &address).filter(|_| !host.is_empty()))
        .filter(|id| !is_database || !is_anonymous(&address) || !system.nodes[*id].is_instrumented());
    let is_unnamed = host.is_empty() || is_anonymous(&address);
    let named = match found.or_else(|| system.receivers.get(&(client, address.as_str().into())).copied()) {
        Some(id) => id,
        None if is_unnamed && is_database => {
            let is_clear = |id: &usize| {
                let logging = alike.iter().filter(|other| !system.nodes[**other].lines.is_empty());
                is_called(*id) || alike.len() == 1 || logging.count() == 1
            };
            let name = if product.is_empty() { address.as_str().into() } else { product.clone() };
            alike.first().copied().filter(is_clear).or_else(|| system.add_node(&name))?
        }
        None if is_unnamed => {
            let is_proxy = system.nodes[client].role == Role::Proxy;
            only_application(system, client)
                .filter(|_| is_proxy)
                .or_else(|| system.add_node(&address.as_str().into()))?
        }
        None => system.add_node(host)?,
    };
    let node = &mut system.nodes[named];
    if is_database && node.role == Role::Service && !node.is_instrumented() {
        (node.role, node.product) = (Role::Database, product.clone());
    }
    if node.has_data() && found.is_some() {
        alike.clear();
    }
    Some(Accusation { named, alike, resolver: None })
}
