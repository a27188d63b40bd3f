//! Metrics about network devices, protocols and sockets.

use super::{Host, Samples};
use crate::source::kernel::{entries, hexadecimal, number, numbers, word};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The counters that node exporter and its dashboards use, by protocol. `InErrors` is also included for every
/// protocol.
const NETSTAT: [(&str, &str); 9] = [
    ("Icmp", "InMsgs OutMsgs"),
    ("Icmp6", "InMsgs OutMsgs"),
    ("Ip", "Forwarding"),
    ("Ip6", "InOctets OutOctets"),
    ("IpExt", "InOctets OutOctets"),
    ("Tcp", "ActiveOpens PassiveOpens InSegs OutSegs OutRsts RetransSegs CurrEstab InErrs MaxConn"),
    (
        "TcpExt",
        "ListenDrops ListenOverflows SyncookiesFailed SyncookiesRecv SyncookiesSent TCPSynRetrans TCPTimeouts TCPOFOQueue \
         TCPRcvQDrop",
    ),
    ("Udp", UDP_NUMBERS),
    ("Udp6", UDP_NUMBERS),
];
const UDP_NUMBERS: &str = "InDatagrams OutDatagrams NoPorts RcvbufErrors SndbufErrors";

/// Columns of `/proc/net/dev`.
const TRAFFIC: [(&str, [&str; 8]); 2] = [
    ("receive", ["bytes", "packets", "errs", "drop", "fifo", "frame", "compressed", "multicast"]),
    ("transmit", ["bytes", "packets", "errs", "drop", "fifo", "colls", "carrier", "compressed"]),
];

/// Files of a device in `/sys/class/net`, with their metric names without the prefix `node_network_`.
const LINK_FILES: [(&str, &str); 16] = [
    ("addr_assign_type", "address_assign_type"),
    ("carrier", "carrier"),
    ("carrier_changes", "carrier_changes_total"),
    ("carrier_down_count", "carrier_down_changes_total"),
    ("carrier_up_count", "carrier_up_changes_total"),
    ("dev_id", "device_id"),
    ("dormant", "dormant"),
    ("flags", "flags"),
    ("ifindex", "iface_id"),
    ("iflink", "iface_link"),
    ("link_mode", "iface_link_mode"),
    ("mtu", "mtu_bytes"),
    ("name_assign_type", "name_assign_type"),
    ("netdev_group", "net_dev_group"),
    ("tx_queue_len", "transmit_queue_length"),
    ("type", "protocol_type"),
];

/// Names of the TCP states, in the order of the kernel's state numbers, which start at 1.
const TCP_STATES: &str =
    "established syn_sent syn_recv fin_wait1 fin_wait2 time_wait close close_wait last_ack listen closing";

pub fn traffic(samples: &mut Samples, host: &Host) {
    // The two lines of the heading have no colon.
    for (device, rest) in host.paths.network_text("dev").lines().filter_map(|line| line.rsplit_once(':')) {
        let device = device.trim();
        if host.excluded_network_devices.matches(device) {
            continue;
        }
        let columns =
            TRAFFIC.iter().flat_map(|(direction, names)| names.iter().map(move |name| (direction, name)));
        for ((direction, name), value) in columns.zip(numbers(rest)) {
            samples.add(&format!("node_network_{direction}_{name}_total"), &[("device", device)], value);
        }
        let unhandled = number(host.paths.sys.join(format!("class/net/{device}/statistics/rx_nohandler")));
        samples.add_some("node_network_receive_nohandler_total", &[("device", device)], unhandled);
    }
}

fn devices(host: &Host) -> impl Iterator<Item = (String, PathBuf)> {
    let all = entries(host.paths.sys.join("class/net")).into_iter();
    all.filter(|(device, folder)| !host.excluded_network_devices.matches(device) && folder.is_dir())
}

pub fn links(samples: &mut Samples, host: &Host) {
    const BYTES_IN_MEGABIT: f64 = 125_000.0;
    for (device, folder) in devices(host) {
        let labels = [("device", device.as_str())];
        for (file, name) in LINK_FILES {
            samples.add_some(&format!("node_network_{name}"), &labels, number(folder.join(file)));
        }
        let speed = number(folder.join("speed")).map(|megabits| megabits * BYTES_IN_MEGABIT);
        samples.add_some("node_network_speed_bytes", &labels, speed);
        let facts = ["operstate", "address", "broadcast", "duplex", "ifalias"]
            .map(|file| (file, word(folder.join(file))));
        samples.add("node_network_up", &labels, f64::from(facts[0].1 == "up"));
        // Bit 0 of the flags is `IFF_UP`.
        let is_enabled = number(folder.join("flags")).is_some_and(|flags| flags as u64 & 1 == 1);
        let mut labels = vec![labels[0], ("adminstate", if is_enabled { "up" } else { "down" })];
        labels.extend(facts.iter().map(|(name, value)| (*name, value.as_str())));
        samples.add("node_network_info", &labels, 1.0);
    }
}

pub fn bonds(samples: &mut Samples, host: &Host) {
    let folder = host.paths.sys.join("class/net");
    for master in word(folder.join("bonding_masters")).split_whitespace() {
        let members = word(folder.join(master).join("bonding/slaves"));
        let is_up = |member: &&str| word(folder.join(member).join("bonding_slave/mii_status")) == "up";
        let labels = [("master", master)];
        samples.add("node_bonding_slaves", &labels, members.split_whitespace().count() as f64);
        samples.add("node_bonding_active", &labels, members.split_whitespace().filter(is_up).count() as f64);
    }
}

pub fn neighbours(samples: &mut Samples, host: &Host) {
    let text = host.paths.network_text("arp");
    let mut counts = BTreeMap::<&str, f64>::new();
    for device in text.lines().skip(1).filter_map(|line| line.split_whitespace().nth(5)) {
        *counts.entry(device).or_default() += 1.0;
    }
    for (device, count) in counts.iter().filter(|(device, _)| !host.excluded_network_devices.matches(device))
    {
        samples.add("node_arp_entries", &[("device", device)], *count);
    }
}

pub fn protocols(samples: &mut Samples, host: &Host) {
    let mut add = |protocol: &str, name: &str, value: &str| {
        let is_listed =
            |(known, names): &(&str, &str)| *known == protocol && names.split(' ').any(|n| n == name);
        if name == "InErrors" || NETSTAT.iter().any(is_listed) {
            samples.add_some(&format!("node_netstat_{protocol}_{name}"), &[], value.trim().parse().ok());
        }
    };
    for file in ["snmp", "netstat"] {
        // Pairs of lines: `Tcp: NAMES…` and `Tcp: VALUES…`.
        let text = host.paths.network_text(file);
        for (names, values) in text.lines().step_by(2).zip(text.lines().skip(1).step_by(2)) {
            let Some((protocol, names)) = names.split_once(": ") else { continue };
            for (name, value) in names.split_whitespace().zip(values.split_whitespace().skip(1)) {
                add(protocol, name, value);
            }
        }
    }
    // Lines such as `Udp6InErrors 0`.
    for (key, value) in
        host.paths.network_text("snmp6").lines().filter_map(|line| line.split_once([' ', '\t']))
    {
        if let Some((protocol, name)) = key.find('6').map(|at| key.split_at(at + 1)) {
            add(protocol, name, value);
        }
    }
}

pub fn sockets(samples: &mut Samples, host: &Host) {
    let text = host.paths.network_text("sockstat") + &host.paths.network_text("sockstat6");
    for (protocol, rest) in text.lines().filter_map(|line| line.split_once(": ")) {
        let words: Vec<&str> = rest.split_whitespace().collect();
        for [key, count] in words.as_chunks::<2>().0 {
            let name = format!("node_sockstat_{protocol}_{key}");
            let value = count.parse().ok();
            samples.add_some(&name, &[], value);
            if *key == "mem" {
                let bytes = value.map(|pages| pages * rustix::param::page_size() as f64);
                samples.add_some(&format!("{name}_bytes"), &[], bytes);
            }
        }
    }
}

/// Adds the per-CPU packet processing statistics from `/proc/net/softnet_stat`.
pub fn backlogs(samples: &mut Samples, host: &Host) {
    for (at, line) in host.paths.network_text("softnet_stat").lines().enumerate() {
        let values: Vec<f64> = line.split(' ').map_while(hexadecimal).collect();
        // Offline CPUs have no line, so the line number can be wrong. Newer kernels add a column with the
        // CPU's number.
        let cpu = values.get(12).map_or(at, |cpu| *cpu as usize).to_string();
        for (column, name) in [
            (0, "processed_total"),
            (1, "dropped_total"),
            (2, "times_squeezed_total"),
            (8, "cpu_collision_total"),
            (9, "received_rps_total"),
            (10, "flow_limit_count_total"),
            (11, "backlog_len"),
        ] {
            samples.add_some(&format!("node_softnet_{name}"), &[("cpu", &cpu)], values.get(column).copied());
        }
    }
}

pub fn tracked_connections(samples: &mut Samples, host: &Host) {
    let text = host.paths.network_text("stat/nf_conntrack");
    let column = |name: &str| -> Vec<f64> {
        let Some(at) = text.lines().next().and_then(|names| names.split_whitespace().position(|n| n == name))
        else {
            return Vec::new();
        };
        text.lines().skip(1).filter_map(|line| hexadecimal(line.split_whitespace().nth(at)?)).collect()
    };
    let setting = |name: &str| number(host.paths.proc.join("sys/net/netfilter").join(name));
    // `nf_conntrack_count` covers only the reader's network namespace, so it is just a fallback. In the
    // table, each CPU's line repeats the total.
    let own_count = || setting("nf_conntrack_count").filter(|_| !host.paths.is_mounted());
    samples.add_some("node_nf_conntrack_entries", &[], column("entries").first().copied().or_else(own_count));
    samples.add_some("node_nf_conntrack_entries_limit", &[], setting("nf_conntrack_max"));
    for name in
        ["found", "invalid", "ignore", "insert", "insert_failed", "drop", "early_drop", "search_restart"]
    {
        let sum = column(name).into_iter().reduce(|a, b| a + b);
        samples.add_some(&format!("node_nf_conntrack_stat_{name}"), &[], sum);
    }
}

/// Parses a socket table such as `/proc/net/tcp` into the state, the bytes in the send queue and the bytes in
/// the receive queue of each socket.
fn socket_rows(text: &str) -> impl Iterator<Item = (usize, f64, f64)> + '_ {
    text.lines().skip(1).filter_map(|line| {
        let mut words = line.split_whitespace().skip(3);
        let state = words.next()?;
        let (sending, received) = words.next()?.split_once(':')?;
        Some((hexadecimal(state)? as usize, hexadecimal(sending)?, hexadecimal(received)?))
    })
}

pub fn udp_queues(samples: &mut Samples, host: &Host) {
    for (file, version) in [("udp", "v4"), ("udp6", "v6")] {
        let text = host.paths.network_text(file);
        if !text.is_empty() {
            let (tx, rx) = socket_rows(&text).fold((0.0, 0.0), |sum, row| (sum.0 + row.1, sum.1 + row.2));
            samples.add("node_udp_queues", &[("ip", version), ("queue", "tx")], tx);
            samples.add("node_udp_queues", &[("ip", version), ("queue", "rx")], rx);
        }
    }
}

pub fn tcp_states(samples: &mut Samples, host: &Host) {
    let mut counts = BTreeMap::<&str, f64>::new();
    for file in ["tcp", "tcp6"] {
        for (state, sending, received) in socket_rows(&host.paths.network_text(file)) {
            let state = TCP_STATES.split(' ').nth(state.wrapping_sub(1)).unwrap_or("unknown");
            for (name, count) in [(state, 1.0), ("tx_queued_bytes", sending), ("rx_queued_bytes", received)] {
                *counts.entry(name).or_default() += count;
            }
        }
    }
    for (state, count) in counts {
        samples.add("node_tcp_connection_states", &[("state", state)], count);
    }
}
