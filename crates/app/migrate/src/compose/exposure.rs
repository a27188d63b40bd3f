//! Networks and published ports of the new service. Its HTTP port serves the data of all replaced services, so it may be
//! reachable only for clients that could reach all of them.

use super::notes::Notes;
use super::project::{self, text};
use super::source::Source;
use super::variables::Variables;
use super::{Address, names};
use crate::product::Product;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

const LOOPBACK: &str = "127.0.0.1";

/// Whether none of the containers uses the host's network.
pub fn has_own_network(sources: &[Source]) -> bool {
    sources.iter().all(|source| source.service["network_mode"] != "host")
}

fn networks_of(source: &Source) -> BTreeSet<String> {
    let names: BTreeSet<_> =
        project::entries(&source.service["networks"]).into_iter().map(|(name, _)| name).collect();
    match source.service["network_mode"].as_str() {
        Some(mode) => BTreeSet::from([format!("network_mode {mode}")]),
        None if names.is_empty() => BTreeSet::from(["default".to_owned()]),
        None => names,
    }
}

/// Adds the networks of `sources` to `service`. The name of each source becomes an alias unless the source is `proxied`.
pub fn add_networks(
    service: &mut Map<String, Value>,
    sources: &[Source],
    proxied: &[String],
    notes: &mut Notes,
) {
    let all: BTreeSet<_> = sources.iter().flat_map(networks_of).collect();
    for network in &all {
        let (inside, outside): (Vec<_>, Vec<_>) =
            sources.iter().partition(|source| networks_of(source).contains(network));
        if !outside.is_empty() {
            notes.refusals.push(format!(
                "the network `{network}` has {} but not {}, whose data one server would expose there; give these services the same \
                 networks, or leave one as it is with --keep",
                names(inside),
                names(outside)
            ));
        }
    }
    if let Some(mode) = sources.iter().find_map(|source| source.service.get("network_mode")) {
        service.insert("network_mode".to_owned(), mode.clone());
        return;
    }
    for source in
        sources.iter().filter(|source| source.service["networks"].to_string().contains("_address\""))
    {
        notes.attention.push(format!("{}: its fixed IP address is not carried over", source.name));
    }
    let aliases: Vec<_> =
        sources.iter().filter(|source| !proxied.contains(&source.name)).flat_map(Source::hosts).collect();
    service.insert(
        "networks".to_owned(),
        all.into_iter().map(|name| (name, json!({"aliases": aliases}))).collect(),
    );
}

/// An entry of `ports`.
struct PortMapping {
    /// The address and port of the host as they are written; empty for all addresses and for any port.
    host_ip: String,
    host_port: String,
    /// The port of the container, or the first of a range.
    target: Option<u16>,
    written: Value,
}

/// Parses the `ports` of a source, in the long form or the short form `[[IP:]HOST_PORT:]CONTAINER_PORT`.
fn published(source: &Source, variables: &Variables) -> Vec<PortMapping> {
    let parse = |entry: &Value| {
        let short = text(entry);
        // Variables are kept as they are written, unless one of them holds several fields.
        let resolved = variables.interpolate(&short);
        let is_whole = project::fields(&short).len() == project::fields(&resolved).len();
        let [host_ip, host_port, target] = match project::fields(if is_whole { &short } else { &resolved })[..]
        {
            _ if entry.is_object() => ["host_ip", "published", "target"].map(|key| text(&entry[key])),
            [ip, port, target] => [ip, port, target].map(str::to_owned),
            [port, target] => ["", port, target].map(str::to_owned),
            _ => [String::new(), String::new(), resolved.clone()],
        };
        let target =
            variables.interpolate(&target).split(['/', '-']).next().and_then(|port| port.parse().ok());
        let host_ip = if host_ip.contains("::") && !host_ip.contains(['[', '$']) {
            format!("[{host_ip}]")
        } else {
            host_ip
        };
        PortMapping { host_ip, host_port, target, written: entry.clone() }
    };
    project::items(&source.service["ports"]).iter().map(parse).collect()
}

/// The ports on which Tempo receives spans.
fn receiver_ports(source: &Source) -> Vec<u16> {
    let receivers = &source.original["distributor"]["receivers"];
    let endpoints = project::texts(&source.settings["distributor"]["receivers"]);
    let mut ports: Vec<_> =
        endpoints.iter().filter_map(|endpoint| endpoint.rsplit(':').next()?.parse().ok()).collect();
    for (protocol, port) in [("grpc", 4317), ("http", 4318)] {
        let settings = receivers["otlp"]["protocols"].get(protocol);
        ports.extend(settings.filter(|settings| settings["endpoint"].is_null()).map(|_| port));
    }
    if source.product == Product::Tempo { ports } else { Vec::new() }
}

/// Returns the `ports` of the new service. The ports of the host stay the same.
///
/// Ports of span receivers are kept as they are, HTTP ports are mapped to the new HTTP port, and all others
/// are dropped. An HTTP port is restricted to the loopback address unless every replaced service was
/// published on the same address.
pub fn ports(sources: &[Source], address: &Address, variables: &Variables, notes: &mut Notes) -> Vec<Value> {
    let is_published_on = |source: &Source, ip: &str| {
        published(source, variables).iter().any(|port| {
            let own = variables.interpolate(&port.host_ip);
            port.target == Some(source.port) && (["", "0.0.0.0"].contains(&own.as_str()) || own == ip)
        })
    };
    let mut ports = Vec::new();
    let mut open = Vec::new();
    for source in sources {
        let name = &source.name;
        for port in published(source, variables) {
            let shown = variables.interpolate(&text(&port.written));
            if port.target.is_some_and(|target| receiver_ports(source).contains(&target)) {
                ports.push(port.written);
                continue;
            }
            if port.target != Some(source.port) {
                let is_grpc = port.target == Some(source.config.server.grpc_listen_port);
                let (list, reason) = if is_grpc && source.stores_data() {
                    (&mut notes.attention, "gRPC clients use Trefoil's HTTP port for queries")
                } else {
                    (&mut notes.harmless, "no receiver is configured there")
                };
                list.push(format!("{name}: the port {shown} is not published, because {reason}"));
                continue;
            }
            if matches!(source.product, Product::Tempo | Product::Alertmanager) {
                let path = format!("{}/{}", address.prefix, source.product.name());
                notes.attention.push(format!(
                    "{name}: clients that query the port {shown} must add {path} to their URL"
                ));
            }
            let ip = variables.interpolate(&port.host_ip);
            let is_local = ip.starts_with("127.") || ip == "[::1]";
            let hidden = names(sources.iter().filter(|other| !is_local && !is_published_on(other, &ip)));
            if !hidden.is_empty() {
                notes.attention.push(format!(
                    "{name}: the port {shown} is now published only on {LOOPBACK}, because it would also expose {hidden}; if other \
                     hosts need it, protect it with tokens and widen it"
                ));
            } else if !is_local {
                open.push(shown);
            }
            let start =
                match (if hidden.is_empty() { port.host_ip.as_str() } else { LOOPBACK }, port.host_port) {
                    ("", host_port) if host_port.is_empty() => String::new(),
                    ("", host_port) => format!("{host_port}:"),
                    (ip, host_port) => format!("{ip}:{host_port}:"),
                };
            ports.push(format!("{start}{}", address.port).into());
        }
    }
    if !open.is_empty() && sources.iter().all(|source| source.config.trefoil.basic_auth_users.is_empty()) {
        notes.attention.push(format!(
            "other hosts reach the ports {} without a password, as before; each now has the UI and accepts pushes of all signals",
            open.join(", ")
        ));
    }
    ports.dedup();
    ports
}
