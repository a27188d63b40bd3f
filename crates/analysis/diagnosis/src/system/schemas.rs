//! Finds the servers behind calls that name only the schema of a database.

use super::System;
use crate::observations::{Name, PeerKind, Span};
use model::semconv::{DB_NAMESPACE, DB_SYSTEM, Names};
use std::collections::BTreeMap;

/// For each schema, the name of its server by caller; `None` if the server is unknown. The service graph names no product, so its
/// edges take their servers from here too, also on earlier days.
#[derive(Clone, Default)]
pub struct SchemaServers(BTreeMap<Name, BTreeMap<Name, Option<Name>>>);

impl SchemaServers {
    /// Adds the calls in the spans of `system`, unless their caller and schema are known.
    pub fn add_calls(&mut self, system: &System<'_>) {
        for call in system.traces.spans {
            if let Some((PeerKind::Database, schema)) = &call.peer {
                let callers = self.0.entry(schema.clone()).or_default();
                callers
                    .entry(call.source.service.clone())
                    .or_insert_with(|| only_server(system, call, schema));
            }
        }
    }
}

/// The only server of its product that logs.
fn only_server(system: &System<'_>, call: &Span, schema: &str) -> Option<Name> {
    let has = |names: Names, value: &str| {
        call.attributes.iter().any(|one| names.contains(&&*one.0) && *one.1 == *value)
    };
    let mut servers = system.services().map(|(_, node)| node).filter(|node| {
        has(DB_SYSTEM, &node.product)
            && !node.lines.is_empty()
            && !system.are_names_apart(&node.name, &call.source.service)
    });
    servers
        .next()
        .filter(|_| has(DB_NAMESPACE, schema) && servers.next().is_none())
        .map(|node| node.name.clone())
}

/// Adds the node of the `peer` that `caller` names. A caller that the sample of spans lacks gets the server of the other callers,
/// so that one database does not become two nodes.
pub fn add_peer(system: &mut System<'_>, caller: &str, kind: PeerKind, peer: &Name) -> Option<usize> {
    let callers = system.schema_servers.0.get(peer).filter(|_| kind == PeerKind::Database);
    let server = callers.and_then(|callers| {
        let mut near = callers
            .iter()
            .filter(|(other, _)| !system.are_names_apart(other, caller))
            .map(|(_, server)| server);
        let common = || near.next().filter(|first| near.all(|other| other == *first));
        callers.get(caller).or_else(common)?.clone()
    });
    system.add_node(server.as_ref().unwrap_or(peer))
}
