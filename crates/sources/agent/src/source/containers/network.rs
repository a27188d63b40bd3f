//! Reads the network traffic of pods and containers. Cgroups do not count traffic, so it is read from
//! `/proc/PID/net/dev` of one of their processes.

use super::hierarchy::{Cgroup, CgroupKind, container_id};
use crate::source::kernel::{KernelPaths, numbered, numbers, text};
use crate::source::series_writer::Samples;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// Columns of `/proc/net/dev`, and their metrics.
const COLUMNS: [(usize, &str); 8] = [
    (0, "container_network_receive_bytes_total"),
    (1, "container_network_receive_packets_total"),
    (2, "container_network_receive_errors_total"),
    (3, "container_network_receive_packets_dropped_total"),
    (8, "container_network_transmit_bytes_total"),
    (9, "container_network_transmit_packets_total"),
    (10, "container_network_transmit_errors_total"),
    (11, "container_network_transmit_packets_dropped_total"),
];

/// Name prefixes of the virtual devices that connect other containers. They are skipped, because a pod in the
/// host's network would list them all.
const INNER_DEVICES: [&str; 5] = ["veth", "docker", "nerdctl", "cali", "lxc"];

/// Reads the traffic of cgroups.
#[derive(Default)]
pub struct NetworkReader {
    /// Maps a container id to the `/proc/PID` folder of one of its processes.
    processes: HashMap<String, PathBuf>,
}

impl NetworkReader {
    /// Forgets processes that are no longer in their container, because PIDs are reused.
    pub fn forget_ended(&mut self) {
        self.processes.retain(|id, process| containers_of(process).contains(id));
    }

    /// Finds processes for each of `cgroups` that has a network. The file `cgroup.procs` is of no use for that, because it hides
    /// processes from a reader in another PID namespace.
    pub fn find_processes(&mut self, paths: &KernelPaths, cgroups: &[Cgroup]) {
        let lacking = cgroups.iter().map(members).filter(|ids| self.process(ids).is_none());
        let mut wanted: HashSet<&String> = lacking.flatten().collect();
        if wanted.is_empty() {
            return;
        }
        for (_, process) in numbered(&paths.proc, "") {
            for id in containers_of(&process) {
                if wanted.remove(&id) {
                    self.processes.insert(id, process.clone());
                }
            }
        }
    }

    fn process(&self, containers: &[String]) -> Option<&PathBuf> {
        containers.iter().find_map(|id| self.processes.get(id))
    }

    /// Adds the traffic of a pod, of a container outside of pods, or of the host.
    pub fn add(&self, samples: &mut Samples, paths: &KernelPaths, cgroup: &Cgroup) {
        let table = match self.process(members(cgroup)) {
            Some(process) => text(process.join("net/dev")),
            None if cgroup.path == "/" => paths.network_text("dev"),
            None => return,
        };
        for (device, rest) in table.lines().filter_map(|line| line.rsplit_once(':')) {
            let device = device.trim();
            if device == "lo" || INNER_DEVICES.iter().any(|beginning| device.starts_with(beginning)) {
                continue;
            }
            let values: Vec<f64> = numbers(rest).collect();
            for (column, name) in COLUMNS {
                samples.add_some(name, &[("interface", device)], values.get(column).copied());
            }
        }
    }
}

/// The containers that use `cgroup`'s network.
fn members(cgroup: &Cgroup) -> &[String] {
    match &cgroup.kind {
        CgroupKind::Pod { containers, .. } => containers,
        CgroupKind::Container { id, is_in_pod: false } => std::slice::from_ref(id),
        _ => &[],
    }
}

/// Returns the ids of the containers that a process is in. Its cgroup paths are relative to the reader's
/// cgroup, so only single path components are examined.
fn containers_of(process: &Path) -> HashSet<String> {
    text(process.join("cgroup")).split(['/', '\n']).filter_map(container_id).map(str::to_owned).collect()
}
