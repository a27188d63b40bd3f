//! Recognises databases, DNS servers and proxies, whose role in a system is known even without traces.

use super::System;
use crate::observations::{Level, Message, Name, Observations, PeerKind};
use peer::{Software, SoftwareKind};

/// The job of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    #[default]
    Service,
    /// A database, cache or broker.
    Database,
    /// A DNS server.
    Resolver,
    /// A web server or load balancer, which passes requests on.
    Proxy,
    Host,
    Zone,
}

/// The role and the product that a name suggests.
fn of_name(name: &str) -> Option<(Role, &'static str)> {
    let Software { kind, product, .. } = Software::of_name(name)?;
    let role = match kind {
        SoftwareKind::Database => Role::Database,
        SoftwareKind::Resolver => Role::Resolver,
        SoftwareKind::Proxy => Role::Proxy,
    };
    Some((role, product))
}

/// Whether a message is an entry of a database's log of slow statements.
pub fn is_slow_statement(message: &Message) -> bool {
    let text = message.text.to_ascii_lowercase();
    message.level == Level::Warning
        && (["slow statement", "slow query", "query_time"].iter().any(|words| text.contains(words))
            || text.contains("duration:") && (text.contains("statement:") || text.contains("execute ")))
}

/// Gives the nodes their roles by their names, messages and measures.
pub fn assign(system: &mut System<'_>, observations: &Observations) {
    for node in &mut system.nodes {
        if let Some((role, product)) = of_name(&node.name) {
            (node.role, node.product) = (role, Name::from(product));
        }
    }
    // nginx logs errors with these words, which identify it as a proxy whatever the service is called.
    let is_of_proxy = |text: &str| text.contains(" while ") && text.contains(" upstream");
    for message in observations.messages.iter().filter(|message| is_of_proxy(&message.text)) {
        if let Some(id) = system.node_id(&message.service) {
            system.nodes[id].role = Role::Proxy;
        }
    }
    for measure in &observations.measures {
        let Some(id) = system.node_id(super::owner_of(measure)) else { continue };
        let node = &mut system.nodes[id];
        if measure.is_of_host || measure.service.is_empty() {
            node.role =
                if node.lines.is_empty() || node.role == Role::Service { Role::Host } else { node.role };
        } else if !measure.product.is_empty() && !node.is_instrumented() {
            node.role = of_name(&measure.product).map_or(node.role, |(role, _)| role);
            node.product = measure.product.clone();
        }
    }
}

/// Corrects the roles according to the calls. A node that reports requests is not a database, whatever its name.
pub fn correct(system: &mut System<'_>) {
    for edge in system.edges.iter().filter(|edge| edge.kind == PeerKind::Database) {
        let node = &mut system.nodes[edge.server];
        if node.role != Role::Database {
            node.role = Role::Database;
            node.product = of_name(&node.name).map_or("", |(_, product)| product).into();
        }
    }
    for node in system.nodes.iter_mut().filter(|node| node.is_instrumented()) {
        if matches!(node.role, Role::Database | Role::Host) {
            node.role = Role::Service;
        }
    }
}
