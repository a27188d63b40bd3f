//! The scraper `network`.

use super::files::{Host, numbers, unreadable};
use super::{Measure, Scrape};
use crate::metrics::{Catalog, Resource, Table, counter, sum};
use crate::settings::Filter;
use base::Result;
use config::keys::Keys;
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader};

/// The first four are in the order of the columns of `/proc/net/dev`.
pub const NETWORK: Table = &[
    ("system.network.io", counter("By").by(&["device", "direction"])),
    ("system.network.packets", counter("{packets}").by(&["device", "direction"])),
    ("system.network.errors", counter("{errors}").by(&["device", "direction"])),
    ("system.network.dropped", counter("{packets}").by(&["device", "direction"])),
    ("system.network.connections", sum("{connections}").by(&["protocol", "state"])),
    ("system.network.conntrack.count", sum("{entries}").off()),
    ("system.network.conntrack.max", sum("{entries}").off()),
];

/// States of TCP by their number in the kernel.
const STATES: [&str; 12] = [
    "DELETE",
    "ESTABLISHED",
    "SYN_SENT",
    "SYN_RECV",
    "FIN_WAIT1",
    "FIN_WAIT2",
    "TIME_WAIT",
    "CLOSE",
    "CLOSE_WAIT",
    "LAST_ACK",
    "LISTEN",
    "CLOSING",
];

pub fn network(keys: &Keys, catalog: &mut Catalog) -> Measure {
    let filter = Filter::read(keys, "", "interfaces");
    let wants_connections = catalog.wants("connections");
    let wants_conntrack = catalog.wants("conntrack");
    Box::new(move |host, Scrape { system, .. }| {
        let text = host.read("net/dev")?;
        let devices = text.lines().filter_map(|line| line.trim_start().rsplit_once(':'));
        for (device, counts) in devices.filter(|(device, _)| filter.accepts(device)) {
            // The first eight columns are the receive counters, and the transmit counters follow them.
            let counts = numbers::<12>(counts);
            for (at, (metric, _)) in NETWORK[..4].iter().enumerate() {
                system.int(*metric, &[device, "receive"], counts[at]);
                system.int(*metric, &[device, "transmit"], counts[at + 8]);
            }
        }
        if wants_connections {
            connections(host, system)?;
        }
        if wants_conntrack {
            for name in ["count", "max"] {
                let [entries] = numbers(&host.read(&format!("sys/net/netfilter/nf_conntrack_{name}"))?);
                system.int(format!("system.network.conntrack.{name}"), &[], entries);
            }
        }
        Ok(())
    })
}

fn connections(host: &Host, system: &mut Resource) -> Result<()> {
    // The Collector always sends FIN_WAIT_1 and FIN_WAIT_2 as 0, and counts these sockets under the kernel's spelling.
    let always_sent =
        STATES.into_iter().filter(|state| !state.starts_with("FIN_")).chain(["FIN_WAIT_1", "FIN_WAIT_2"]);
    let mut counts: BTreeMap<_, _> = always_sent.map(|state| (state, 0)).collect();
    for name in ["net/tcp", "net/tcp6"] {
        let path = host.proc.join(name);
        let file = match std::fs::File::open(&path) {
            Ok(file) => file,
            Err(_) if name == "net/tcp6" => continue,
            Err(error) => return Err(unreadable(&path, &error)),
        };
        // A busy host has millions of sockets, so the file is not read whole.
        for line in BufReader::new(file).lines().map_while(std::io::Result::ok) {
            let number =
                line.split_ascii_whitespace().nth(3).and_then(|state| usize::from_str_radix(state, 16).ok());
            if let Some(state) = number.and_then(|number| STATES.get(number)) {
                *counts.entry(state).or_default() += 1;
            }
        }
    }
    for (state, count) in counts {
        system.int("system.network.connections", &["tcp", state], Some(count));
    }
    Ok(())
}
