//! The settings of the receiver `syslog`.

use super::splitter::{Boundary, SplitState, Splitter};
use super::{filled, is_on};
use agent_config::SyslogConfig;
use base::unit::{DAY_NS, Period};
use config::keys::{Harmless, Keys};
use config::tls::TlsConfig;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::OnceLock;

const PARSER_KEYS: &[&str] = &[
    "protocol",
    "location",
    "enable_octet_counting",
    "allow_skip_pri_header",
    "non_transparent_framing_trailer",
    "max_octets",
    "on_error",
];
const HARMLESS: Harmless = &[("async", "it only sets the number of threads")];
const HARMLESS_TLS: Harmless = &[
    ("ca_file", "only client_ca_file verifies clients"),
    ("ca_pem", "only client_ca_file verifies clients"),
    ("include_system_ca_certs_pool", "only client_ca_file verifies clients"),
    ("reload_interval", "certificates are read again when they change"),
];

/// The port of a receiver, and how it makes records of what arrives.
pub struct SyslogInput {
    /// The settings that ordinary jobs have too.
    pub port: SyslogConfig,
    pub connections_max: Option<usize>,
    splitter: Splitter,
    adds_attributes: bool,
    host_names: OnceLock<BTreeMap<IpAddr, String>>,
}

/// Returns the settings of the operator that parses each message first.
pub(super) fn parser(keys: &Keys) -> Keys {
    let mut settings = keys.renamed(PARSER_KEYS);
    settings.insert("type".to_owned(), "syslog_parser".into());
    settings.insert("id".to_owned(), "syslog_input_internal_parser".into());
    Keys::new("", &settings.into())
}

impl SyslogInput {
    pub(super) fn new(keys: &Keys) -> Self {
        let is_tcp = keys.has("tcp");
        let protocol = if is_tcp { "tcp" } else { "udp" };
        if is_tcp == keys.has("udp") {
            keys.refuse("udp", "set either tcp or udp; use two receivers for both");
        }
        let section = keys.section(protocol);
        let mut port = SyslogConfig { listen_protocol: protocol.to_owned(), ..SyslogConfig::default() };
        match filled(&section, "listen_address") {
            Some(address) => port.listen_address = address,
            None => section.refuse("listen_address", "an address such as 0.0.0.0:514 is required"),
        }
        let mut splitter = Splitter::new(&section);
        let mut connections_max = None;
        if is_tcp {
            port.tls_config = tls(&section.section("tls"));
            let timeout = section.read::<Period>("connection_idle_timeout").filter(|timeout| timeout.0 > 0);
            port.idle_timeout = timeout.unwrap_or(Period(DAY_NS));
            connections_max = section.read("max_connections").filter(|count| *count > 0);
        }
        if is_on(keys, "enable_octet_counting") {
            splitter.boundary = Boundary::OctetCount;
        }
        if is_on(&section, "one_log_per_packet")
            || (!is_tcp && matches!(splitter.boundary, Boundary::Newline))
        {
            splitter.boundary = Boundary::None;
        }
        section.allow(HARMLESS);
        Self {
            port,
            connections_max,
            splitter,
            adds_attributes: is_on(&section, "add_attributes"),
            host_names: OnceLock::new(),
        }
    }

    /// Takes the complete messages from the front of `buffer`. With `is_final`, nothing follows them.
    pub fn take_messages(&self, buffer: &mut Vec<u8>, is_final: bool) -> Vec<String> {
        let mut messages = Vec::new();
        loop {
            let (tokens, used) =
                self.splitter.split(buffer, self.splitter.encoding, is_final, &mut SplitState::default());
            if used == 0 {
                return messages;
            }
            let bodies = tokens.iter().filter(|token| !token.body.is_empty());
            messages.extend(bodies.map(|token| String::from_utf8_lossy(&token.body).into_owned()));
            buffer.drain(..used);
        }
    }

    /// Returns the messages of a datagram, without the control characters at its end.
    pub fn messages_of_datagram(&self, datagram: &[u8]) -> Vec<String> {
        let end = datagram.iter().rposition(|byte| *byte >= b' ').map_or(0, |at| at + 1);
        self.take_messages(&mut datagram[..end].to_vec(), true)
    }

    /// Returns the attributes of messages that `peer` sends to `local`.
    pub fn attributes(&self, peer: SocketAddr, local: SocketAddr) -> Vec<(String, String)> {
        if !self.adds_attributes {
            return Vec::new();
        }
        let mut attributes =
            vec![("net.transport".to_owned(), format!("IP.{}", self.port.listen_protocol.to_uppercase()))];
        for (side, address) in [("peer", peer), ("host", local)] {
            let ip = address.ip().to_canonical();
            let name =
                self.host_names.get_or_init(host_names).get(&ip).cloned().unwrap_or_else(|| ip.to_string());
            let values = [("ip", ip.to_string()), ("port", address.port().to_string()), ("name", name)];
            attributes.extend(values.map(|(key, value)| (format!("net.{side}.{key}"), value)));
        }
        attributes
    }
}

fn tls(keys: &Keys) -> TlsConfig {
    let text = |key: &str| keys.text(key).unwrap_or_default();
    let version = |key: &str| {
        filled(keys, key).map(|version| format!("TLS{}", version.replace('.', ""))).unwrap_or_default()
    };
    keys.allow(HARMLESS_TLS);
    TlsConfig {
        cert_file: filled(keys, "cert_pem_file").unwrap_or_else(|| text("cert_file")),
        key_file: filled(keys, "key_pem_file").unwrap_or_else(|| text("key_file")),
        cert: text("cert_pem"),
        key: keys.read("key_pem").unwrap_or_default(),
        client_ca_file: text("client_ca_file"),
        min_version: version("min_version"),
        max_version: version("max_version"),
        ..TlsConfig::default()
    }
}

/// Reads the first name of each address in `/etc/hosts`. A DNS lookup would let any sender stall the port.
fn host_names() -> BTreeMap<IpAddr, String> {
    let entry = |line: &str| {
        let mut words = line.split('#').next()?.split_whitespace();
        Some((words.next()?.parse().ok()?, words.next()?.to_owned()))
    };
    std::fs::read_to_string("/etc/hosts").unwrap_or_default().lines().rev().filter_map(entry).collect()
}
