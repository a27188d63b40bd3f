//! Changes after which a node or its disk is gone for good, or after which there are more nodes.

use super::cluster::Cluster;
use super::network;
use crate::harness::Random;
use futures_util::future::join_all;
use std::fmt;
use std::fs::File;
use std::path::Path;
use wal::segment::{HEADER_BYTES, Scanner};

/// Nodes that stay at least. With one, its disk is the only copy.
const NODES_MIN: usize = 2;
/// Nodes that come at the same time, at most.
const NEW_MAX: u64 = 2;
/// Bytes that a log loses, at most.
const TORN_BYTES_MAX: u64 = 5000;
/// Logs of a node, below its data directory: of its own rows, and of copies.
const LOGS: [&str; 6] =
    ["wal/logs", "wal/metrics", "wal/traces", "wal/copies/logs", "wal/copies/metrics", "wal/copies/traces"];

/// How nodes go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    /// `SIGTERM`, and time to end.
    Ordered,
    /// `kill -9`.
    Killed,
    /// `kill -9`, and its address gives no answer any more.
    Vanished,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Kind {
    /// The node goes with its disk. One with an empty disk comes at once.
    Replace { name: String, place: usize },
    /// The nodes go with their disks, and nothing comes instead.
    Remove,
    /// A log loses its last bytes while its node is down.
    Tear { log: &'static str, bytes: u64 },
    /// New nodes come.
    Add,
}

/// A change of the cluster.
pub struct Change {
    kind: Kind,
    /// Places of the nodes that go, or that come.
    nodes: Vec<usize>,
    /// Their names.
    names: Vec<String>,
    end: End,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.names.join(", ");
        let verb = match self.end {
            End::Ordered => "ended in order",
            End::Killed => "killed",
            End::Vanished => "killed with its address",
        };
        match &self.kind {
            Kind::Replace { name, place } => {
                write!(
                    f,
                    "{names} is {verb}, its disk is gone; {name} comes with an empty one at place {place}"
                )
            }
            Kind::Remove => write!(f, "{names}: {verb}, and gone for good"),
            Kind::Tear { log, bytes } => {
                write!(f, "{names} is {verb}, loses the last {bytes} bytes of {log}, and comes back")
            }
            Kind::Add => write!(f, "new: {names}"),
        }
    }
}

impl Change {
    /// A random change. `usual` nodes are as many as there should be. `serial` is part of new names.
    pub fn choose(random: &mut Random, cluster: &Cluster, usual: usize, serial: usize) -> Self {
        let mut pick = |from: &mut Vec<usize>| from.remove(random.below(from.len() as u64) as usize);
        let mut running = cluster.running();
        let mut free: Vec<usize> =
            (0..cluster.nodes.len()).filter(|place| !running.contains(place)).collect();
        let count = running.len();
        let node = pick(&mut running);
        free.push(node);
        let place = pick(&mut free);
        free.retain(|place| *place != node);
        let end = [End::Ordered, End::Killed, End::Vanished][random.below(3) as usize];
        let new_name = |number: usize| format!("node-{serial}-{number}");
        let names =
            |places: &[usize]| places.iter().map(|place| cluster.nodes[*place].name.clone()).collect();
        // Far from the usual number, most changes lead back to it.
        let is_small = count < usual && random.below(2) == 0;
        let is_large = count > usual && random.below(2) == 0;
        loop {
            let kind = match random.below(6) {
                _ if is_small => Kind::Add,
                _ if is_large => Kind::Remove,
                0 | 1 => {
                    let name =
                        if random.below(2) == 0 { cluster.nodes[node].name.clone() } else { new_name(0) };
                    Kind::Replace { name, place }
                }
                2 | 3 => Kind::Remove,
                4 => {
                    let log = LOGS[random.below(LOGS.len() as u64) as usize];
                    Kind::Tear { log, bytes: 1 + random.below(TORN_BYTES_MAX) }
                }
                _ => Kind::Add,
            };
            match kind {
                Kind::Add if free.is_empty() => {}
                Kind::Add => {
                    free.truncate(1 + random.below(NEW_MAX) as usize);
                    let names = (0..free.len()).map(new_name).collect();
                    return Self { kind, nodes: free, names, end };
                }
                Kind::Remove if count <= NODES_MIN => {}
                Kind::Remove => {
                    let mut nodes = vec![node];
                    // Only nodes that end in order may go together.
                    if end == End::Ordered {
                        running.truncate(random.below((count - NODES_MIN) as u64) as usize);
                        nodes.append(&mut running);
                    }
                    return Self { kind, names: names(&nodes), nodes, end };
                }
                // A disk loses no bytes when its node ends in order.
                Kind::Tear { .. } => {
                    return Self { kind, nodes: vec![node], names: names(&[node]), end: End::Killed };
                }
                Kind::Replace { .. } => return Self { kind, nodes: vec![node], names: names(&[node]), end },
            }
        }
    }

    /// Whether others learn of the change only when they miss the node.
    pub fn is_sudden(&self) -> bool {
        self.kind != Kind::Add && self.end != End::Ordered
    }

    /// Names of the nodes that go, or that come.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Lets the nodes go.
    pub async fn begin(&self, cluster: &mut Cluster) {
        if self.kind == Kind::Add {
            return;
        }
        if self.end == End::Vanished {
            self.nodes.iter().for_each(|node| network::plug(*node, false));
        }
        let leaving = cluster.nodes.iter_mut().filter(|node| self.nodes.contains(&node.number));
        join_all(leaving.map(async |node| match self.end {
            End::Ordered => node.terminate().await,
            End::Killed | End::Vanished => node.kill(),
        }))
        .await;
        for node in self.nodes.iter().map(|node| &cluster.nodes[*node]) {
            match self.kind {
                Kind::Tear { log, bytes } => tear(&node.data().join(log), bytes),
                _ => node.lose_disk(),
            }
        }
    }

    /// Lets nodes come.
    pub fn end(&self, cluster: &mut Cluster) {
        if self.kind == Kind::Remove && self.is_sudden() {
            cluster.removed.extend(self.names.iter().cloned());
        }
        let coming: Vec<(usize, String)> = match &self.kind {
            Kind::Replace { name, place } => vec![(*place, name.clone())],
            Kind::Remove => Vec::new(),
            Kind::Tear { .. } | Kind::Add => {
                self.nodes.iter().copied().zip(self.names.iter().cloned()).collect()
            }
        };
        for (place, name) in coming {
            network::plug(place, true);
            let node = &mut cluster.nodes[place];
            node.configure(name, &cluster.shared);
            node.spawn();
        }
    }
}

/// Cuts the last `bytes` off the records in the newest segment of the log in `dir`, as a power failure does on a disk that had promised
/// to have them.
fn tear(dir: &Path, bytes: u64) {
    let segments = std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let newest = segments.filter(|path| path.extension().is_some_and(|extension| extension == "wal")).max();
    let Some(newest) = newest else { return };
    let file = File::options().read(true).write(true).open(newest).unwrap();
    let mut scanner = Scanner::new(file.try_clone().unwrap(), None).unwrap();
    while scanner.next().unwrap().is_some() {}
    // Behind the last record there may be bytes of an older segment.
    file.set_len(scanner.valid_end().saturating_sub(bytes).max(HEADER_BYTES as u64)).unwrap();
}
